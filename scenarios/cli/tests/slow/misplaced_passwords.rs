//! If a user types a password in the wrong place, redrill prints it in no message and writes it to no file.
//!
//! Each form of a password goes to each place. The options come from `--help`, so a new one is tried too.

use std::path::Path;

use crate::support::files;
use crate::support::redrill;

const PASSWORD: &str = "swordfish";

/// Where a command connects, the test replaces the port by one of its own.
const URLS: [&str; 6] = [
    "redis://:swordfish@127.0.0.1:1",
    "rediss://me:a/b@swordfish#c@127.0.0.1:1/0",
    "redis://me:swordfish",
    "redis://127.0.0.1:1?password=swordfish",
    "me:swordfish@localhost",
    "swordfish@127.0.0.1:1",
];

const NODES: &str = "d8273e2f4a7c0a59554544c6605cdd8b117848aa 10.0.0.1:6379@16379 myself,master - 0 0 1 connected 0-16383\n";

/// Runs each command in a folder with `nodes.txt` and `given`, which has this text.
#[track_caller]
fn assert_hidden(text: &str, commands: impl IntoIterator<Item = String>) {
    let mut leaks = Vec::new();
    for command in commands {
        let folder = tempfile::tempdir().unwrap();
        std::fs::write(folder.path().join("nodes.txt"), NODES).unwrap();
        std::fs::write(folder.path().join("given"), text).unwrap();
        let done = redrill(folder.path(), &command.split(' ').collect::<Vec<_>>());
        std::fs::remove_file(folder.path().join("given")).unwrap();
        let all = done.out + &done.err + &files(folder.path());
        assert!(!all.is_empty(), "{command} prints nothing");
        if let Some(line) = all.lines().find(|line| line.contains(PASSWORD)) {
            leaks.push(format!("{command}: {line:.200}"));
        }
    }
    assert!(leaks.is_empty(), "{text}\n{}", leaks.join("\n"));
}

fn help(arguments: &[&str]) -> String {
    redrill(Path::new("."), arguments).out
}

#[test]
fn an_error_in_the_command_line_hides_a_url_after_any_option() {
    let overview = help(&["--help"]);
    let indented = overview.lines().filter(|line| line.starts_with("  "));
    let names = indented.filter_map(|line| line.split_whitespace().next());
    let mut commands = Vec::new();
    for name in names.filter(|name| name.bytes().all(|byte| byte.is_ascii_lowercase())) {
        let text = help(&[name, "--help"]);
        let words: Vec<_> = text.split_whitespace().collect();
        let with_value = words
            .windows(2)
            .filter(|pair| pair[0].starts_with("--") && pair[1].starts_with('<'));
        let places = with_value.map(|pair| pair[0]).chain(["--", "x y z"]);
        for (place, url) in places.zip(URLS.iter().cycle().skip(commands.len())) {
            // The first unknown option keeps the command from running.
            let separator = if place.len() % 2 == 0 { ' ' } else { '=' };
            commands.push(match place {
                "--" => format!("--{url} {name}"),
                "x y z" => format!("{name} {place} {url} --no-such-option"),
                _ => format!("{name} {place}{separator}{url} --no-such-option"),
            });
        }
    }
    assert!(commands.len() > 100, "{commands:?}");
    assert_hidden("", commands);
}

#[test]
fn a_url_in_place_of_a_file_or_a_name_is_hidden() {
    let commands = [
        "import nodes.txt --config URL",
        "import nodes.txt --config=URL",
        "import nodes.txt --kubernetes URL",
        "import nodes.txt --name URL",
        "import nodes.txt --zone a=URL",
        "import nodes.txt --user URL",
        "import nodes.txt URL",
        "check kill-master --set engine=URL",
        "run URL",
        "runbook URL",
        "rehearse URL/mine.toml",
        "tune URL/mine.toml/",
        "incident nodes.txt --nodes URL",
        "replay URL",
        "explain URL",
        "URL",
    ];
    let with_url = |url| commands.map(|command| command.replace("URL", url));
    assert_hidden("", URLS.into_iter().flat_map(with_url));
}

#[test]
fn the_url_of_a_cluster_that_hangs_up_is_hidden() {
    let listener = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
    let address = listener.local_addr().unwrap().to_string();
    std::thread::spawn(move || listener.incoming().for_each(drop));
    let commands = [
        "check",
        "tune",
        "lab",
        "hunt",
        "upgrade --to redis-8.0",
        "run kill-master --cluster",
    ];
    let with_url = |url: &str| {
        commands.map(|command| format!("{command} {}", url.replace("127.0.0.1:1", &address)))
    };
    assert_hidden("", URLS.into_iter().flat_map(with_url));
}

#[test]
fn a_password_after_an_option_is_hidden_in_errors_and_reports() {
    let rehearse = "rehearse nodes.txt --no-plan --seeds 1 --set config.cluster-node-timeout=500";
    let commands = [
        "import nodes.txt --askpass swordfish",
        "import nodes.txt --askpass=swordfish",
        "import nodes.txt -a --swordfish",
        "import nodes.txt --password swordfish",
        "run kill-master -aswordfish",
        &format!("{rehearse} -a swordfish --set=config.m1.masterauth=swordfish"),
    ];
    assert_hidden("", commands.map(str::to_owned));
}

#[test]
fn a_password_in_a_file_for_config_is_hidden_wherever_it_stands() {
    let starts = [
        "",
        "appendonly yes ",
        "shutdown-on-sigterm save ",
        "cluster-enabled yes\n",
        "redis-server --appendonly yes ",
        "redis-server --appendonly yes && ",
        "redis-server --appendonly yes;",
        "ExecStart=redis-server --save 60 1 | ",
    ];
    let ends = [
        "redis-cli -a swordfish ping",
        "redis-cli -u redis://:swordfish@127.0.0.1:1 ping",
        "REDIS_PASSWORD=swordfish redis-cli ping",
        "requirepass swordfish",
        "--masterauth swordfish",
        "user default on >swordfish",
    ];
    for (start, end) in starts.iter().flat_map(|start| ends.map(|end| (start, end))) {
        let commands = [
            "import nodes.txt --config given",
            "import given",
            "run given",
        ];
        assert_hidden(&format!("{start}{end}\n"), commands.map(str::to_owned));
    }
}
