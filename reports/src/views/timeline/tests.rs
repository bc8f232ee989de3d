use super::*;
use crate::drawing::checks::{assert_readable, labels};
use crate::sample::large::{Incident, incidents};
use crate::sample::{kill_master, partition_and_stall};

#[test]
fn labels_never_overlap_and_never_leave_the_sheet() {
    let large = incidents().into_iter().map(Incident::trace);
    for trace in [kill_master(), partition_and_stall()]
        .into_iter()
        .chain(large)
    {
        let model = Model::of(&trace);
        for width_px in [640, 900, 1400, 2200] {
            for window in [None, Some(model.run)] {
                let options = Options {
                    width_px,
                    window,
                    ..Options::default()
                };
                let sheet = lay_out(&model, &options);
                assert!(labels(&sheet).len() > 40);
                let name = format!("{}, {width_px} px, {window:?}", trace.header.drill);
                assert_readable(&sheet, &name);
            }
        }
    }
}

#[test]
fn the_same_run_makes_the_same_svg() {
    let trace = kill_master();
    let options = Options {
        width_px: 800,
        overview: false,
        ..Options::default()
    };
    let one = svg(&trace, &options).unwrap();
    assert_eq!(one, svg(&trace, &options).unwrap());
    insta::assert_snapshot!(without_fonts(&one));
}

#[test]
fn an_svg_is_well_formed_and_fetches_nothing() {
    let mut trace = kill_master();
    trace.header.drill = "</title><script>alert(1)</script> & \"'".to_owned();
    let odd = ('\0'..='\u{a0}').chain(['\u{d7ff}', '\u{fffe}', '\u{ffff}', char::MAX]);
    trace.header.drill.extend(odd);
    trace.header.nodes[0].name.push('\u{ffff}');
    trace.header.nodes[1].name = "<image href=x>".to_owned();
    let text = svg(&trace, &Options::default()).unwrap();
    let document = roxmltree::Document::parse(&text).unwrap();
    let names: Vec<&str> = document
        .descendants()
        .map(|node| node.tag_name().name())
        .collect();
    for forbidden in ["script", "image", "use", "a"] {
        assert!(!names.contains(&forbidden), "{forbidden} in the picture");
    }
    let plain = without_fonts(&text);
    assert_eq!(plain.matches("http").count(), 1, "only the namespace");
}

#[test]
fn a_png_has_the_size_that_was_asked_for() {
    let options = Options {
        width_px: 800,
        density: 2,
        ..Options::default()
    };
    let file = png(&kill_master(), &options).unwrap();
    let decoder = ::png::Decoder::new(std::io::Cursor::new(&file));
    let mut reader = decoder.read_info().unwrap();
    let mut pixels = vec![0; reader.output_buffer_size().unwrap()];
    let info = reader.next_frame(&mut pixels).unwrap();
    assert_eq!(info.width, 1600);
    assert!(
        pixels.chunks(4).all(|pixel| pixel[3] == 255),
        "it is opaque"
    );
    let dark = pixels
        .chunks(4)
        .filter(|pixel| pixel[..3].iter().all(|part| *part < 80))
        .count();
    assert!(dark > 5000, "the text is missing");
    let last = pixels.len() - 2;
    assert_eq!(
        (pixels[0], pixels[last]),
        (255, 255),
        "the background covers the whole picture"
    );
}

fn without_fonts(svg: &str) -> String {
    let (head, rest) = svg.split_once("<style>").unwrap();
    let (_, rest) = rest.split_once("</style>").unwrap();
    format!("{head}{rest}")
}

/// Writes the sample pictures to `target/pictures`: `cargo t --lib views::timeline -- --ignored`.
#[test]
#[ignore = "writes files for visual inspection"]
fn write_sample_pictures() {
    let folder = std::path::Path::new(env!("CARGO_MANIFEST_DIR")).join("../target/pictures");
    std::fs::create_dir_all(&folder).unwrap();
    let large = incidents().into_iter().map(Incident::trace);
    for trace in [kill_master(), partition_and_stall()]
        .into_iter()
        .chain(large)
    {
        let name = &trace.header.drill;
        let whole = Options {
            window: Some(Model::of(&trace).run),
            ..Options::default()
        };
        let file = |suffix: &str| folder.join(format!("{name}{suffix}"));
        std::fs::write(file(".svg"), svg(&trace, &Options::default()).unwrap()).unwrap();
        std::fs::write(file(".png"), png(&trace, &Options::default()).unwrap()).unwrap();
        std::fs::write(file("-whole.png"), png(&trace, &whole).unwrap()).unwrap();
    }
}
