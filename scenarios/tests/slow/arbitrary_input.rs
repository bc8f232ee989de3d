//! Parses arbitrary drills. The result must be a scenario or errors, never a panic.

use std::fs;
use std::path::Path;

use proptest::prelude::*;
use redrill::internal::{TextStyle, parse};
use redrill_operate::import::RealCluster;

fn text(name: &str) -> String {
    let path = Path::new(env!("CARGO_MANIFEST_DIR")).join(name);
    fs::read_to_string(path).unwrap()
}

/// Parses a drill and formats the result as for a user.
fn read(text: &str, overrides: &[String]) -> usize {
    match parse("drill.toml", "drill", text, overrides) {
        Ok(loaded) => {
            let style = TextStyle::default();
            let warnings = loaded.warnings.iter();
            warnings.map(|warning| warning.render(style).len()).sum()
        }
        Err(bad) => {
            assert!(!bad.errors.is_empty());
            bad.render(TextStyle::default()).len()
        }
    }
}

/// Valid and invalid values.
fn value() -> impl Strategy<Value = String> {
    let written = [
        "0",
        "-1",
        "3",
        "9223372036854775807",
        "1e308",
        "true",
        "[]",
        "{}",
        "[[]]",
        "1979-05-27",
        "\"\"",
        "\" \"",
        "\"m1\"",
        "\"µs\"",
        "\"1µ\"",
        "\"-\"",
        "\"(\"",
        "\")(\"",
        "\"zone:\"",
        "\"one:one:one\"",
        "\"master-of:\"",
        "\"replica-of:slot:\"",
        "\"1e9h\"",
        "\"p(\"",
        "\"< 3\"",
        "\"max <\"",
        "\"normal(,)\"",
        "\"zipf(1e99, 1)\"",
        "\"é:é\"",
        "'''\nx'''",
        "{ from = \"m1\" }",
        "{ count = 3 }",
        "[\"a\", \"a\"]",
        "[1, \"rest\"]",
    ];
    prop_oneof![
        proptest::sample::select(written.to_vec()).prop_map(str::to_owned),
        "\\PC{0,12}".prop_map(|text| format!("{text:?}")),
    ]
}

proptest! {
    #[test]
    fn a_truncated_drill_does_not_panic(cut in 0_usize..5000) {
        let whole = text("tests/good/every-verb.toml");
        read(&whole[..whole.floor_char_boundary(cut)], &[]);
    }

    #[test]
    fn a_drill_with_an_arbitrary_value_does_not_panic(line in 0_usize..150, value in value()) {
        let whole = text("tests/good/every-verb.toml");
        let changed: Vec<String> = (whole.lines().enumerate())
            .map(|(number, text)| match text.split_once('=') {
                Some((key, _)) if number == line => format!("{key}= {value}"),
                _ => text.to_owned(),
            })
            .collect();
        read(&changed.join("\n"), &[]);
    }

    #[test]
    fn an_arbitrary_override_does_not_panic(
        path in "(config|cluster|step|workload|expect|network)?(\\.[a-z0-9-]{0,9}){0,3}",
        value in value(),
    ) {
        read(&text("tests/good/every-verb.toml"), &[format!("{path}={value}")]);
    }

    #[test]
    fn arbitrary_text_does_not_panic(text in "\\PC{0,200}", set in "\\PC{0,30}") {
        read(&text, &[set]);
    }

    #[test]
    fn a_damaged_state_file_does_not_panic(cut in 0_usize..900, byte: u8) {
        let mut bytes = redrill_cluster::fixtures::NODES_CONF.to_vec();
        let cut = cut % bytes.len();
        bytes[cut] = byte;
        for text in [&bytes[..], &bytes[..cut]] {
            let text = String::from_utf8_lossy(text);
            for parse in [RealCluster::parse, RealCluster::parse_state_file] {
                let drill = parse(&text, "a file").and_then(|real| real.drill("imported", &[]));
                if let Ok(drill) = drill {
                    read(&drill.text, &[]);
                }
            }
        }
    }
}
