//! Writes results as JUnit XML, so that CI systems can show them.

use std::time::Duration;

use quick_junit::{NonSuccessKind, Report, TestCase, TestCaseStatus, TestSuite};

/// One test case: a seed of a drill, or an expectation for all of them.
#[derive(Clone, PartialEq, Debug)]
pub struct Case {
    /// A name that is unique within the suite: `seed 7`, `failover-time p99 < 10s`.
    pub name: String,
    /// Duration on this machine. Use `None` if the file must be reproducible.
    pub wall_time: Option<Duration>,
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
pub struct JunitError(#[from] quick_junit::SerializeError);

/// Writes the test cases as a JUnit file with one suite.
///
/// # Errors
/// [`JunitError`] if the XML cannot be written.
pub fn report(suite: &str, cases: &[Case]) -> Result<String, JunitError> {
    report_with_skipped(suite, cases, &[])
}

/// A check that did not take place, although the verdict is not affected.
pub(crate) struct Skipped {
    pub(crate) name: String,
    pub(crate) why: String,
}

pub(crate) fn report_with_skipped(
    suite: &str,
    cases: &[Case],
    skipped: &[Skipped],
) -> Result<String, JunitError> {
    let mut tests = TestSuite::new(suite);
    for case in cases {
        let status = match &case.outcome {
            Outcome::Passed => TestCaseStatus::success(),
            Outcome::Failed { message, detail } => {
                let mut status = TestCaseStatus::non_success(NonSuccessKind::Failure);
                status.set_message(message.as_str());
                status.set_type("invalid");
                status.set_description(detail.as_str());
                status
            }
            Outcome::Inconclusive { message } => {
                let mut status = TestCaseStatus::non_success(NonSuccessKind::Error);
                status.set_message(message.as_str());
                status.set_type("inconclusive");
                status
            }
        };
        let mut test = TestCase::new(case.name.as_str(), status);
        test.set_classname(suite);
        if let Some(wall_time) = case.wall_time {
            test.set_time(wall_time);
        }
        tests.add_test_case(test);
    }
    for Skipped { name, why } in skipped {
        let mut status = TestCaseStatus::skipped();
        status.set_message(why.as_str());
        let mut test = TestCase::new(name.as_str(), status);
        test.set_classname(suite);
        tests.add_test_case(test);
    }
    let mut report = Report::new("redrill");
    report.add_test_suite(tests);
    Ok(report.to_string()?)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn written() -> String {
        let case = |name: &str, outcome| Case {
            name: name.to_owned(),
            wall_time: None,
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
        report("kill-master", &cases).unwrap()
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
