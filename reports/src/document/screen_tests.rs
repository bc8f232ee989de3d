use super::{Screen, View};
use crate::diagnostics::*;

fn numbered(severity: Severity, number: usize) -> Diagnostic {
    Diagnostic::new(severity, codes::NO_REPLICA, format!("title {number}"))
}

fn text(diagnostics: Vec<Diagnostic>, details: bool) -> String {
    let view = View {
        details,
        color: false,
    };
    Screen::new(Answer::new(diagnostics, "Nothing failed", "Simulated.")).text(view)
}

#[test]
fn a_question_is_never_the_headline() {
    let question = numbered(Severity::Question, 1);
    let headline = |all| Answer::new(all, "Nothing failed", "").headline().to_owned();
    assert_eq!(headline(vec![question.clone()]), "Nothing failed");
    let problem = numbered(Severity::Problem, 2);
    assert_eq!(headline(vec![question, problem]), "title 2");
}

#[test]
fn no_caution_is_left_out_however_long_the_list_is() {
    for severity in [
        Severity::Down,
        Severity::Warning,
        Severity::Question,
        Severity::Note,
    ] {
        let caution = |number| format!("Keep file {number}.");
        let all = (0..20).map(|number| numbered(severity, number).cautions([caution(number)]));
        let text = text(all.collect(), false);
        assert!(
            (0..20).all(|number| text.contains(&caution(number))),
            "{text}"
        );
    }
}

#[test]
fn details_have_what_the_short_form_counts_or_leaves_out() {
    let evidence = (0..9).map(|number| format!("line {number}"));
    let problem = numbered(Severity::Problem, 1).evidence(evidence);
    let all = vec![problem.details(["A remark."]), numbered(Severity::Note, 2)];
    let [short, long] = [false, true].map(|details| text(all.clone(), details));
    assert!(short.contains("line 3\n  and 5 more\n"), "{short}");
    for part in ["line 8", "A remark.", "title 2"] {
        assert!(long.contains(part) && !short.contains(part), "{part}");
    }
}

#[test]
fn open_questions_share_the_command_that_answers_most_of_them() {
    let ask = |command| numbered(Severity::Question, 0).next(NextStep::new("Ask").command(command));
    let text = text(vec![ask("rare"), ask("common"), ask("common")], false);
    assert!(
        text.contains("For 2 of these: Ask.\n    $ common\n"),
        "{text}"
    );
    assert!(!text.contains("rare"), "{text}");
}

#[test]
fn long_sentences_are_wrapped_but_commands_are_not() {
    let long = ["word"; 50].join(" ");
    let problem = Diagnostic::new(Severity::Down, codes::NO_REPLICA, &long)
        .evidence([&long])
        .cautions([&long])
        .next(NextStep::new(&long).command(&long));
    let text = text(vec![problem], false);
    let too_wide: Vec<_> = text.lines().filter(|line| line.len() > 80).collect();
    assert_eq!(too_wide, [format!("    $ {long}")]);
}

fn real_names() -> RealNames {
    let node = |name: &str, pod: &str| naming::Identity {
        name: name.to_owned(),
        pod: Some(pod.to_owned()),
        ..naming::Identity::default()
    };
    RealNames::new(&[node("m1", "10.0.0.1:1"), node("r1", "db")])
}

#[test]
fn only_a_node_gets_a_real_name_whatever_the_words_around_it_are() {
    let (zone, nodes) = ("r1", Sentence::nodes(["m1", "r1", "r2"]));
    let sentence = sentence!(
        "Zone {zone} has {}; look in {}.",
        nodes,
        Sentence::node("r1")
    );
    assert_eq!(
        sentence.shown(&real_names()),
        "Zone r1 has 10.0.0.1:1, db and r2; look in db."
    );
    let json = serde_json::to_string(&sentence).unwrap();
    assert_eq!(json, "\"Zone r1 has m1, r1 and r2; look in r1.\"");
    assert_eq!(serde_json::from_str::<Sentence>(&json).unwrap(), sentence);
}

#[test]
fn a_node_does_not_get_its_address_twice() {
    let shown =
        |name, address: &str| Sentence::node_at(name, address.to_owned()).shown(&real_names());
    assert_eq!(shown("m1", "10.0.0.1:1"), "10.0.0.1:1");
    assert_eq!(shown("r1", "10.0.0.2:1"), "db (10.0.0.2:1)");
}

#[test]
fn the_words_of_a_run_do_not_show_a_hidden_name() {
    let quote = Sentence::quote("r1 stalls".to_owned(), "db stalls".to_owned());
    let mut names = real_names();
    assert_eq!(quote.shown(&names), "db stalls");
    names.retain(|real| real != "db");
    assert_eq!(quote.shown(&names), "r1 stalls");
}
