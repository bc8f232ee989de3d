//! Checks the page about invariants: it has every invariant, its examples print what it shows, and its
//! advice helps.

use crate::support::root;
use crate::support::{one_line, redrill};
use redrill_sim::checkers::{Check, Invariant, LossCause};

fn page() -> String {
    std::fs::read_to_string(root().join("docs/reference/invariants.md")).unwrap()
}

/// The code blocks of a language.
fn blocks<'a>(section: &'a str, language: &str) -> Vec<&'a str> {
    let parts = section.split("```").skip(1).step_by(2);
    parts
        .filter_map(|block| block.strip_prefix(language)?.strip_prefix('\n'))
        .collect()
}

fn explained(name: &str) -> String {
    let folder = tempfile::tempdir().unwrap();
    let done = redrill(folder.path(), &["explain", name]);
    assert_eq!(done.code, 0, "{}", done.err);
    done.out
}

/// What a run of a drill prints, as one line.
fn run(drill: &str, options: &[&str]) -> String {
    let folder = tempfile::tempdir().unwrap();
    std::fs::write(folder.path().join("drill.toml"), drill).unwrap();
    let done = redrill(
        folder.path(),
        &[&["run", "drill.toml", "--seeds", "1", "--details"], options].concat(),
    );
    assert!([0, 102].contains(&done.code), "{}", done.err);
    one_line(&done.out)
}

fn lost_writes(printed: &str) -> u64 {
    let (_, count) = printed.split_once("acknowledged writes lost: ").unwrap();
    let count = count.split(' ').next().unwrap().replace(',', "");
    count.parse().unwrap()
}

#[test]
fn the_page_has_every_rule_and_every_cause_that_redrill_allows() {
    for invariant in Invariant::ALL {
        let section = one_line(&explained(invariant.name()));
        assert_eq!(section, one_line(&explained(invariant.label())));
        let rule = format!("Rule: {}.", invariant.rule());
        assert!(section.contains(&rule), "{invariant}: {section}");
    }
    let causes = LossCause::ALL.iter().map(|cause| cause.code());
    for code in causes.filter(|code| code.starts_with('A')) {
        assert!(explained(code).starts_with(LossCause::label_of(code)));
        assert_eq!(explained(code), explained(LossCause::label_of(code)));
    }
    let letters = Invariant::ALL.len();
    assert_eq!(page().matches("\nRule: ").count(), letters);
}

#[test]
fn a_section_fits_a_terminal_and_has_no_markup() {
    let names = Invariant::ALL.iter().map(|it| it.name());
    for name in names.chain(["A1", "A2", "A3", "A4", "A5"]) {
        let text = explained(name);
        assert!(text.lines().all(|it| it.chars().count() <= 80), "{text}");
        assert!(!text.contains("```") && !text.contains("]("), "{text}");
    }
    let recovery = one_line(&explained("recovery"));
    assert!(recovery.contains("a repair (docs/reference/results.md)"));
    assert!(one_line(&explained("failover-speed")).contains("(docs/guides/hunt.md)"));
}

#[test]
fn each_check_judges_a_promise() {
    let page = std::fs::read_to_string(root().join("docs/reference/promises.md")).unwrap();
    for check in Check::ALL {
        let (name, code) = (serde_json::json!(check), check.invariant().label());
        let mut rows = page
            .lines()
            .map(|row| Vec::from_iter(row.split('|').skip(2)));
        let has_it = |row: Vec<&str>| matches!(row[..], [codes, checks, _] if codes.contains(code) && checks.contains(name.as_str().unwrap()));
        assert!(rows.any(has_it), "{name}");
    }
}

#[test]
fn the_page_shows_what_redrill_prints() {
    let page = page();
    for example in blocks(&page, "console") {
        let (command, shown) = example.split_once('\n').unwrap();
        let bug = command.strip_prefix("$ redrill explain ").unwrap();
        let printed = one_line(&explained(bug));
        assert!(printed.contains(&one_line(shown)), "{command}: {printed}");
    }
    for section in page.split("\n## ").skip(1) {
        for (drill, shown) in blocks(section, "toml").iter().zip(blocks(section, "text")) {
            let printed = run(drill, &[]);
            assert!(printed.contains(&one_line(shown)), "{drill}: {printed}");
        }
    }
}

#[test]
fn its_advice_saves_writes() {
    let page = page();
    let mut tried = 0;
    for section in page
        .split_once("\n## Lost writes")
        .unwrap()
        .1
        .split("\n## ")
        .skip(1)
    {
        let drill = blocks(section, "toml")[0];
        let lost = lost_writes(&run(drill, &[]));
        for advice in section.split("`--set ").skip(1) {
            let change = advice.split('`').next().unwrap().trim_matches('"');
            let still_lost = lost_writes(&run(drill, &["--set", change]));
            assert!(still_lost < lost, "{change}: {still_lost} of {lost}");
            tried += 1;
        }
    }
    assert!(tried >= 5, "{tried}");
}
