//! Writes results as JUnit XML, so that CI systems can show them.

use std::io;

use quick_xml::events::{BytesDecl, BytesText, Event};
use quick_xml::{ElementWriter, Writer};

type Xml = Writer<Vec<u8>>;

/// One test case: a seed of a drill, or an expectation for all of them.
#[derive(Clone, PartialEq, Debug)]
pub struct Case {
    /// A name that is unique within the suite: `seed 7`, `failover-time p99 < 10s`.
    pub name: String,
    pub outcome: Outcome,
}

/// The result of a test case.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Outcome {
    /// No problem was found.
    Passed,
    Failed {
        /// A summary in one line.
        message: String,
        /// The violations, and the command that reproduces the run.
        detail: String,
    },
    /// It could not be judged. JUnit has no such state, so it is reported as an error.
    Inconclusive {
        /// The reason.
        message: String,
    },
}

/// The report could not be written.
#[derive(Debug, thiserror::Error)]
#[error("the JUnit report cannot be written")]
pub struct JunitError(#[from] io::Error);

/// A check that did not take place, although the verdict is not affected.
pub(crate) struct Skipped {
    pub(crate) name: String,
    pub(crate) why: String,
}

/// Writes the test cases as a JUnit file with one suite. It has no times, so that it is reproducible.
pub(crate) fn report(
    suite: &str,
    cases: &[Case],
    skipped: &[Skipped],
) -> Result<String, JunitError> {
    let count =
        |is_kind: fn(&Outcome) -> bool| cases.iter().filter(|case| is_kind(&case.outcome)).count();
    let counts = [
        ("tests", cases.len() + skipped.len()),
        ("skipped", skipped.len()),
        (
            "failures",
            count(|outcome| matches!(outcome, Outcome::Failed { .. })),
        ),
        (
            "errors",
            count(|outcome| matches!(outcome, Outcome::Inconclusive { .. })),
        ),
    ]
    .map(|(name, count)| (name, count.to_string()));
    let counts = counts
        .each_ref()
        .map(|(name, count)| (*name, count.as_str()));
    let suite = &*legal(suite);
    let write_suite = |xml: &mut Xml| {
        cases
            .iter()
            .try_for_each(|case| write_case(xml, suite, case))?;
        skipped
            .iter()
            .try_for_each(|skipped| write_skipped(xml, suite, skipped))
    };
    let mut xml = Writer::new_with_indent(Vec::new(), ' ', 4);
    xml.write_event(Event::Decl(BytesDecl::new("1.0", Some("UTF-8"), None)))?;
    let all = xml
        .create_element("testsuites")
        .with_attribute(("name", "redrill"));
    all.with_attributes(counts).write_inner_content(|xml| {
        let one = xml
            .create_element("testsuite")
            .with_attribute(("name", suite));
        one.with_attributes(counts)
            .write_inner_content(write_suite)
            .map(drop)
    })?;
    Ok(String::from_utf8_lossy_owned(xml.into_inner()) + "\n")
}

fn write_case(xml: &mut Xml, suite: &str, case: &Case) -> io::Result<()> {
    let test = test_case(xml, suite, &case.name);
    let (element, kind, message, detail) = match &case.outcome {
        Outcome::Passed => return test.write_empty().map(drop),
        Outcome::Failed { message, detail } => ("failure", "invalid", message, Some(detail)),
        Outcome::Inconclusive { message } => ("error", "inconclusive", message, None),
    };
    test.write_inner_content(|xml| {
        let problem = xml
            .create_element(element)
            .with_attributes([("message", &*legal(message)), ("type", kind)]);
        match detail {
            Some(detail) => problem.write_text_content(BytesText::new(&legal(detail))),
            None => problem.write_empty(),
        }
        .map(drop)
    })?;
    Ok(())
}

fn write_skipped(xml: &mut Xml, suite: &str, skipped: &Skipped) -> io::Result<()> {
    test_case(xml, suite, &skipped.name).write_inner_content(|xml| {
        let reason = ("message", &*legal(&skipped.why));
        xml.create_element("skipped")
            .with_attribute(reason)
            .write_empty()
            .map(drop)
    })?;
    Ok(())
}

fn test_case<'a>(xml: &'a mut Xml, suite: &str, name: &str) -> ElementWriter<'a, Vec<u8>> {
    xml.create_element("testcase")
        .with_attributes([("name", &*legal(name)), ("classname", suite)])
}

/// XML has no way to write most control characters, and the output of a program can have colours.
fn legal(text: &str) -> String {
    let is_illegal = |letter: char| letter.is_control() && letter != '\n';
    console::strip_ansi_codes(text).replace(is_illegal, "")
}

#[cfg(test)]
mod tests {
    use super::*;

    fn written() -> String {
        let case = |name: &str, outcome| Case {
            name: name.to_owned(),
            outcome,
        };
        let failed = Outcome::Failed {
            message: "V1 broke".to_owned(),
            detail: "m3 voted twice in epoch 7\u{1b}[0m <&> ]]>".to_owned(),
        };
        let open = Outcome::Inconclusive {
            message: "step 1 affected nothing".to_owned(),
        };
        let cases = [
            case("seed 0", Outcome::Passed),
            case("seed 1", failed),
            case("seed 2", open),
        ];
        report("kill-master", &cases, &[]).unwrap()
    }

    #[test]
    fn an_inconclusive_case_is_an_error() {
        let text = written();
        let document = roxmltree::Document::parse(&text).unwrap();
        let suite = document
            .descendants()
            .find(|node| node.has_tag_name("testsuite"))
            .unwrap();
        assert_eq!(suite.attribute("tests"), Some("3"));
        assert_eq!(suite.attribute("failures"), Some("1"));
        assert_eq!(suite.attribute("errors"), Some("1"));
        let failure = document
            .descendants()
            .find(|node| node.has_tag_name("failure"))
            .unwrap();
        assert_eq!(failure.attribute("message"), Some("V1 broke"));
        assert!(
            failure
                .text()
                .unwrap()
                .contains("m3 voted twice in epoch 7")
        );
    }

    #[test]
    fn the_file_is_reproducible() {
        assert_eq!(written(), written());
        assert!(!written().contains("timestamp"));
    }
}
