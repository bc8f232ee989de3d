//! JUnit, Markdown, the message of a failed test and the page agree with the JSON.

use std::sync::OnceLock;

use redrill_reports::saved;

use crate::result::{list, text};
use crate::run::Run;
use crate::sentences;

pub(crate) fn check(run: &Run) {
    let outcome = text(&run.json["outcome"]);
    let code = match outcome {
        "pass" => 0,
        "expectation-missed" => 100,
        "invariant-broken" => 102,
        _ => 103,
    };
    let fits =
        run.outcome.summary.outcome.exit_code() == code && run.outcome.passed() == (code == 0);
    require!(run, fits, "the exit code does not fit the outcome", outcome);
    let markdown = run.outcome.summary.markdown().replace('\\', "");
    let title = markdown.lines().next().unwrap();
    let fits = title.contains("passed") == (outcome == "pass")
        && title.contains("inconclusive") == (outcome == "inconclusive")
        && title.contains("broken") == (outcome == "invariant-broken");
    require!(run, fits, "Markdown has another outcome", title, outcome);
    for sentence in list(&run.json["explanations"]) {
        require!(
            run,
            shows(&markdown, text(sentence)),
            "Markdown omits a sentence",
            sentence
        );
    }
    check_saved(run);
    check_failures(run, &markdown);
    check_answers(run, &markdown.replace("**", ""));
    let answer = markdown.split("<details>").next().unwrap();
    check_answer(run, answer);
    check_answer(run, &run.outcome.to_string());
}

fn check_saved(run: &Run) {
    let again = saved::summary(run.json.clone()).unwrap().markdown();
    let fits = again == run.outcome.summary.markdown();
    require!(run, fits, "the saved result gives another answer", again);
}

/// What a reader sees first has the verdict, all lost writes, and an outage that is as bad as any.
fn check_answer(run: &Run, answer: &str) {
    let answer = answer.split_whitespace().collect::<Vec<_>>().join(" ");
    let word = match text(&run.json["outcome"]) {
        "pass" => "PASS",
        "inconclusive" => "INCONCLUSIVE",
        "invariant-broken" => "BROKEN",
        _ => "MISSED",
    };
    require!(
        run,
        answer.contains(word),
        "the answer has another verdict",
        answer
    );
    let lost = run.result.lost_acked_writes;
    let fits = sentences::lost_writes(&answer).unwrap_or(0) == lost
        && (lost == 0 && !run.is_lower_bound("lost-acked-writes")
            || !sentences::says_no_loss(&answer));
    require!(run, fits, "the answer is wrong about lost writes", answer);
    let told: Vec<_> = run
        .stories()
        .iter()
        .filter(|story| !story.outages.is_empty())
        .collect();
    let fits = told.is_empty() || told.iter().any(|story| shows(&answer, &story.title));
    require!(run, fits, "the answer omits the outage", answer);
    for failure in list(&run.json["failures"]).iter().take(1) {
        require!(
            run,
            shows(&answer, text(&failure["repeat"])),
            "the answer lacks the command that repeats it",
            answer
        );
    }
}

fn check_answers(run: &Run, document: &str) {
    let elections = sentences::answer(document, "Elections correct?");
    let fits = match run.log.wins.len() {
        _ if elections.starts_with("no:") => !list(run.field("violations")).is_empty(),
        _ if elections == "unknown" => !list(run.field("unknowns")).is_empty(),
        0 => elections.starts_with("no failover"),
        wins => elections.starts_with("yes") && elections.contains(&format!(": {wins} failover")),
    };
    require!(run, fits, "the answer about elections is wrong", elections);

    let slots = sentences::answer(document, "All slots served?");
    let is_open = run.is_lower_bound("coverage-gap");
    let fits = match run.result.coverage_gap_ms {
        0.0 => slots.starts_with(if is_open { "unknown" } else { "yes" }),
        longest => {
            slots.starts_with("no:")
                && sentences::time(slots).is_some_and(|time| time.contains(longest))
                && slots.contains("lasted at least") == is_open
        }
    };
    require!(run, fits, "the answer about slots is wrong", slots);

    let writes = sentences::answer(document, "Writes lost?").replace(',', "");
    let fits = match run.result.lost_acked_writes {
        _ if !list(run.field("lost_shards")).is_empty() => writes.starts_with("yes"),
        0 if run.is_lower_bound("lost-acked-writes") => writes.starts_with("unknown"),
        0 => writes.starts_with("no"),
        lost => writes.starts_with("yes") && writes.contains(&format!(" {lost} ")),
    };
    require!(run, fits, "the answer about lost writes is wrong", writes);
}

fn check_failures(run: &Run, markdown: &str) {
    let junit = run.outcome.summary.junit().unwrap();
    for failure in list(&run.json["failures"]) {
        let words = text(&failure["words"]);
        require!(
            run,
            shows(markdown, words),
            "Markdown omits a failure",
            words
        );
        // A failure without a seed is that of a limit, which has a test case of its own.
        require!(
            run,
            failure["seed"].is_null() || shows(&unescape(&junit), words),
            "JUnit omits a failure",
            words
        );
    }
    check_junit(run, &junit);
}

/// Formats may wrap lines, and begin a sentence with a capital.
fn shows(document: &str, words: &str) -> bool {
    let plain = |text: &str| text.split_whitespace().collect::<String>().to_lowercase();
    plain(document).contains(&plain(words))
}

fn unescape(markup: &str) -> String {
    let entities = [
        ("&lt;", "<"),
        ("&gt;", ">"),
        ("&quot;", "\""),
        ("&apos;", "'"),
        ("&amp;", "&"),
    ];
    entities
        .iter()
        .fold(markup.to_owned(), |text, (entity, letter)| {
            text.replace(entity, letter)
        })
}

/// The worst result in a part of a JUnit file, named as that of an expectation.
fn junit_result(xml: &str) -> &'static str {
    if xml.contains("<failure") {
        "missed"
    } else if xml.contains("<error") {
        "not-enough-data"
    } else {
        "met"
    }
}

fn check_junit(run: &Run, junit: &str) {
    let expected = match text(&run.json["outcome"]) {
        "pass" => "met",
        "inconclusive" => "not-enough-data",
        _ => "missed",
    };
    require!(
        run,
        junit_result(junit) == expected,
        "JUnit has another outcome",
        junit
    );
    for limit in list(&run.json["expectations"]) {
        let name = format!("name=\"{}\"", text(&limit["text"]));
        let case = junit
            .split("<testcase ")
            .find(|case| unescape(case).starts_with(&name));
        let fits = case.map(junit_result) == limit["outcome"].as_str();
        require!(run, fits, "JUnit misjudges a limit", name, case);
    }
}

pub(crate) fn check_page(run: &Run) {
    let html = OnceLock::new();
    let _ = redrill::internal::replay(&run.trace, "redrill replay", &|finished| {
        html.set(finished.report().unwrap()).unwrap();
    });
    let pieces = html
        .get()
        .unwrap()
        .split('<')
        .filter_map(|piece| piece.split_once('>'));
    let visible = pieces.filter(|(tag, _)| !tag.starts_with("script") && !tag.starts_with("style"));
    let page = unescape(&visible.map(|(_, text)| text).collect::<String>()).replace('`', "");
    let badge = match text(&run.json["outcome"]) {
        "pass" => "✓ pass",
        "inconclusive" => "? inconclusive",
        "invariant-broken" => "✗ broken",
        _ => "✗",
    };
    require!(
        run,
        shows(&page, badge),
        "the page has another outcome",
        badge
    );
    for story in run.stories().iter().take(20) {
        let fits = shows(&page, &story.title.replace('`', ""))
            && story
                .events
                .iter()
                .all(|event| shows(&page, &event.text.replace('`', "")));
        require!(run, fits, "the page omits a story", story.title);
    }
    let fits = run.result.coverage_gap_ms == 0.0 || !sentences::says_no_outage(&page);
    require!(run, fits, "the page denies an outage");
    let may_have_lost = run.result.lost_acked_writes > 0 || run.is_lower_bound("lost-acked-writes");
    require!(
        run,
        !may_have_lost || !sentences::says_no_loss(&page),
        "the page denies a loss"
    );
}
