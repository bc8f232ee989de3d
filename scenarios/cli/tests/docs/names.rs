//! Checks that what the manual names exists: links, files, commands, options and keys.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use crate::support::installed::needs;
use crate::support::redrill;
use crate::support::root;

/// A text file of the manual: a page, or an example that users copy.
struct Page {
    name: String,
    folder: PathBuf,
    text: String,
}

fn pages(endings: &[&str]) -> Vec<Page> {
    let mut folders = vec![root().join("docs")];
    let top = std::fs::read_dir(root()).unwrap();
    let mut files: Vec<PathBuf> = top.map(|entry| entry.unwrap().path()).collect();
    while let Some(folder) = folders.pop() {
        for entry in std::fs::read_dir(folder).unwrap() {
            let path = entry.unwrap().path();
            let skipped = path.ends_with("target") || path.ends_with("node_modules");
            match path.is_dir() {
                true if !skipped => folders.push(path),
                true => {}
                false => files.push(path),
            }
        }
    }
    let crates = [
        "node",
        "node/cluster",
        "node/server",
        "sim",
        "reports",
        "scenarios",
    ];
    let crates = crates
        .iter()
        .chain(&["scenarios/cli", "scenarios/entropy", "scenarios/hooks"]);
    files.extend(crates.map(|name| root().join(name).join("README.md")));
    files.sort();
    files.retain(|path| {
        let name = path.to_str().unwrap();
        endings.iter().any(|ending| name.ends_with(ending))
    });
    assert!(!files.is_empty());
    let page = |path: PathBuf| Page {
        name: path.strip_prefix(root()).unwrap().display().to_string(),
        folder: path.parent().unwrap().to_owned(),
        text: std::fs::read_to_string(&path).unwrap(),
    };
    files.into_iter().map(page).collect()
}

/// The text of a page outside of its code blocks, and the code blocks with their languages.
fn parts(text: &str) -> (String, Vec<(&str, &str)>) {
    let mut prose = String::new();
    let mut blocks = Vec::new();
    for (index, part) in text.split("```").enumerate() {
        match index % 2 {
            0 => prose.push_str(part),
            _ => blocks.push(part.split_once('\n').unwrap()),
        }
    }
    (prose, blocks)
}

/// The code spans of a page.
fn spans(prose: &str) -> impl Iterator<Item = &str> {
    prose.split('`').skip(1).step_by(2)
}

/// The anchors of the headings, as Git hosts make them.
fn anchors(text: &str) -> Vec<String> {
    let headings = text.lines().filter(|line| line.starts_with('#'));
    let anchor = |line: &str| {
        let heading = line.trim_start_matches('#').trim().to_lowercase();
        let kept = heading.replace(' ', "-");
        let is_kept = |char: &char| char.is_alphanumeric() || matches!(char, '-' | '_');
        kept.chars().filter(is_kept).collect()
    };
    headings.map(anchor).collect()
}

#[test]
fn every_link_leads_to_a_file_and_a_heading() {
    let mut broken = Vec::new();
    for page in pages(&[".md"]) {
        let (prose, _) = parts(&page.text);
        for link in prose.split("](").skip(1) {
            let link = link.split(')').next().unwrap();
            if link.contains("://") {
                continue;
            }
            let (file, anchor) = link.split_once('#').unwrap_or((link, ""));
            let text = match file {
                "" => page.text.clone(),
                file if page.folder.join(file).is_dir() => String::new(),
                file => match std::fs::read(page.folder.join(file)) {
                    Ok(bytes) => String::from_utf8_lossy(&bytes).into_owned(),
                    Err(_) => String::new(),
                },
            };
            let exists = file.is_empty() || page.folder.join(file).exists();
            if !exists || !anchor.is_empty() && !anchors(&text).contains(&anchor.to_owned()) {
                broken.push(format!("{}: {link}", page.name));
            }
        }
    }
    assert!(broken.is_empty(), "{broken:#?}");
}

#[test]
fn the_book_has_every_page() {
    let contents = std::fs::read_to_string(root().join("docs/SUMMARY.md")).unwrap();
    for page in pages(&[".md"]) {
        if let Some(name) = page.name.strip_prefix("docs/") {
            let is_listed = name == "SUMMARY.md" || contents.contains(&format!("]({name})"));
            assert!(is_listed, "docs/SUMMARY.md lacks {name}");
        }
    }
}

/// Such links work in the repository, but not in the built book.
#[test]
fn no_link_of_the_book_leaves_it_or_leads_to_a_folder() {
    let book = root().join("docs").canonicalize().unwrap();
    let mut broken = Vec::new();
    for page in pages(&[".md"])
        .iter()
        .filter(|page| page.name.starts_with("docs/"))
    {
        let (prose, _) = parts(&page.text);
        for link in prose.split("](").skip(1) {
            let file = link.split([')', '#']).next().unwrap();
            let target = page.folder.join(file).canonicalize();
            let is_in_book = target.is_ok_and(|path| path.starts_with(&book) && path.is_file());
            if !(is_in_book || file.is_empty() || file.contains("://")) {
                broken.push(format!("{}: {file}", page.name));
            }
        }
    }
    assert!(broken.is_empty(), "{broken:#?}");
}

#[test]
fn every_file_that_a_page_names_exists_and_scripts_can_run() {
    let mut missing = Vec::new();
    for page in pages(&[".md"]) {
        let (prose, blocks) = parts(&page.text);
        let words = blocks.iter().flat_map(|(_, code)| code.split_whitespace());
        for name in spans(&prose).chain(words) {
            let first = name.split('/').next().unwrap();
            let is_path = ["sim", "node", "reports", "scenarios", "docs", ".ci"].contains(&first)
                && name.contains('/')
                && name
                    .chars()
                    .all(|char| char.is_ascii_alphanumeric() || "/._-".contains(char));
            let path = root().join(name);
            let is_script = name.ends_with(".sh") || name.ends_with(".py");
            if is_path && (!path.exists() || is_script && !is_executable(&path)) {
                missing.push(format!("{}: {name}", page.name));
            }
        }
    }
    assert!(missing.is_empty(), "{missing:#?}");
}

fn is_executable(path: &Path) -> bool {
    use std::os::unix::fs::PermissionsExt;
    std::fs::metadata(path).unwrap().permissions().mode() & 0o111 != 0
}

/// The text of a file, or of all files in a folder.
fn source(path: &Path) -> String {
    if path.is_dir() {
        let entries = std::fs::read_dir(path).unwrap();
        let entries = entries.map(|entry| source(&entry.unwrap().path()));
        return entries.collect();
    }
    String::from_utf8_lossy(&std::fs::read(path).unwrap()).into_owned()
}

#[test]
fn the_names_in_a_recipe_are_in_the_files_of_that_step() {
    let text = std::fs::read_to_string(root().join("CONTRIBUTING.md")).unwrap();
    let (_, recipes) = text.split_once("\n## Add").unwrap();
    let mut steps = vec![String::new()];
    for line in recipes.lines() {
        if line.is_empty() || line.starts_with(|first: char| first.is_ascii_digit()) {
            steps.push(String::new());
        }
        steps.last_mut().unwrap().push_str(line);
    }
    let mut missing = Vec::new();
    for step in &steps {
        let paths = spans(step).map(|span| root().join(span));
        let sources: String = paths
            .filter(|path| path.exists())
            .map(|path| source(&path))
            .collect();
        let is_name = |char: char| char.is_ascii_alphanumeric() || "_!".contains(char);
        let names = spans(step).filter(|span| span.chars().all(is_name));
        missing.extend(names.filter(|name| !sources.contains(name)));
    }
    assert!(missing.is_empty(), "{missing:#?}");
}

/// The commands of a text that start `redrill`, split into words.
fn commands(code: &str) -> Vec<Vec<String>> {
    let code = code.replace("\\\n", " ");
    let mut commands = Vec::new();
    for line in code.lines() {
        let is_code = |word: &&str| !word.starts_with('#');
        let words: Vec<&str> = line.split_whitespace().take_while(is_code).collect();
        for (index, _) in words
            .iter()
            .enumerate()
            .filter(|(_, word)| **word == "redrill")
        {
            let ends = |word: &&&str| !["|", "||", "&&", ";", ">"].contains(*word);
            let rest = words[index + 1..].iter().take_while(ends);
            let rest: Vec<String> = rest.map(|word| (*word).to_owned()).collect();
            let is_command = (rest.first())
                .is_some_and(|word| word.chars().all(|char| char.is_ascii_lowercase()));
            if is_command {
                commands.push(rest);
            }
        }
    }
    commands
}

#[test]
fn every_command_and_option_in_the_manual_exists() {
    let mut manual = pages(&[".md", ".yml", ".yaml", ".sh"]);
    // It has the old names, which `--help` does not list.
    manual.retain(|page| page.name != "CHANGELOG.md");
    assert_commands_exist(manual);
}

#[test]
fn every_command_and_option_that_a_message_suggests_exists() {
    let sources = [
        "scenarios/src",
        "scenarios/cli/src",
        "scenarios/operate/src",
        "reports/src",
        "sim/src",
    ]
    .map(|name| {
        let text = crate::support::files(&root().join(name)).replace("\\\n", " ");
        let quoted = text
            .split('`')
            .filter(|span| span.starts_with("redrill ") && !span.contains('\n'));
        Page {
            name: name.to_owned(),
            folder: root().join(name),
            text: quoted.collect::<Vec<_>>().join("\n"),
        }
    });
    assert_commands_exist(sources.into());
}

fn assert_commands_exist(pages: Vec<Page>) {
    let folder = tempfile::tempdir().unwrap();
    let mut helps: BTreeMap<String, String> = BTreeMap::new();
    let mut unknown = Vec::new();
    for page in pages {
        let code = if page.name.ends_with(".md") {
            let (prose, blocks) = parts(&page.text);
            let blocks = blocks.iter().map(|(_, code)| *code);
            let code: Vec<&str> = spans(&prose).chain(blocks).collect();
            code.join("\n")
        } else {
            page.text.clone()
        };
        for command in commands(&code) {
            let name = command[0].clone();
            let help = helps.entry(name.clone()).or_insert_with(|| {
                let done = redrill(folder.path(), &[&name, "--help"]);
                if done.code == 0 {
                    done.out
                } else {
                    String::new()
                }
            });
            let options = command.iter().filter(|word| word.starts_with("--"));
            let lacks = |option: &&String| {
                let option = option.trim_end_matches([')', ',', '.', '"', '\'']);
                let option = option.split('=').next().unwrap();
                !help.contains(&format!("{option} ")) && !help.contains(&format!("{option}\n"))
            };
            if help.is_empty() || options.clone().any(|option| lacks(&option)) {
                unknown.push(format!("{}: redrill {}", page.name, command.join(" ")));
            }
        }
    }
    assert!(helps.len() > 10, "too few commands were found: {helps:?}");
    assert!(unknown.is_empty(), "{unknown:#?}");
}

#[test]
fn every_drill_and_every_bug_in_an_example_exists() {
    let folder = tempfile::tempdir().unwrap();
    let names = |command: &str| {
        let printed = redrill(folder.path(), &[command]).out;
        let names = printed.split_whitespace().map(str::to_owned);
        names.collect::<Vec<String>>()
    };
    let (drills, bugs) = (
        [names("drills"), names("findings")].concat(),
        names("explain"),
    );
    let mut unknown = Vec::new();
    for page in pages(&[".md"]) {
        let (prose, blocks) = parts(&page.text);
        let code = spans(&prose).chain(blocks.iter().map(|(_, code)| *code));
        for command in code.flat_map(commands) {
            let known = match command[0].as_str() {
                "explain" => &bugs,
                "run" | "verify" | "check" | "sweep" | "serve" | "drills" => &drills,
                _ => continue,
            };
            let is_name = |char: char| char.is_ascii_lowercase() || char == '-';
            let name = command.get(1).filter(|word| word.starts_with(is_name));
            if let Some(name) = name
                && name
                    .chars()
                    .all(|char| is_name(char) || char.is_ascii_digit())
                && !name.starts_with('-')
                && !known.contains(name)
            {
                unknown.push(format!("{}: redrill {}", page.name, command.join(" ")));
            }
        }
    }
    assert!(unknown.is_empty(), "{unknown:#?}");
}

#[test]
fn examples_install_the_command_and_name_no_address_of_the_repository() {
    let mut wrong = Vec::new();
    for page in pages(&[".md", ".yml", ".yaml", ".sh", "Dockerfile"]) {
        for line in page.text.lines() {
            let installs = line.contains("cargo install --git") && !line.contains("redrill-cli");
            let names_address = line.contains("github.com/redrill");
            if installs || names_address {
                wrong.push(format!("{}: {line}", page.name));
            }
        }
    }
    assert!(wrong.is_empty(), "{wrong:#?}");
}

#[test]
fn every_example_of_a_drill_is_valid() {
    assert_drills_are_valid(|page| !is_about_real_servers(page), &[]);
}

#[test]
#[ignore = "needs Redis"]
fn every_example_of_a_drill_for_real_servers_is_valid() {
    needs!(RedisServer);
    assert_drills_are_valid(is_about_real_servers, &["--server", "redis-server"]);
}

fn is_about_real_servers(page: &Page) -> bool {
    page.name.ends_with("real-servers.md")
}

fn assert_drills_are_valid(is_meant: fn(&Page) -> bool, options: &[&str]) {
    let folder = tempfile::tempdir().unwrap();
    let mut invalid = Vec::new();
    for page in pages(&[".md"]).into_iter().filter(is_meant) {
        let (_, blocks) = parts(&page.text);
        let drills = blocks.iter().filter(|(language, code)| {
            *language == "toml" && !code.contains("dependencies]") && !code.contains("trace = ")
        });
        for (_, drill) in drills {
            let path = folder.path().join("drill.toml");
            std::fs::write(path, drill).unwrap();
            let arguments = [&["check", "--quiet", "drill.toml"], options].concat();
            let done = redrill(folder.path(), &arguments);
            if done.code != 0 {
                invalid.push(format!("{}:\n{drill}\n{}", page.name, done.err));
            }
        }
    }
    assert!(invalid.is_empty(), "{}", invalid.join("\n"));
}

#[test]
fn the_settings_that_import_asks_for_are_listed() {
    let page = std::fs::read_to_string(root().join("docs/reference/import.md")).unwrap();
    let list = page.split("\nThe settings are ").nth(1).unwrap();
    let list = list.split("\n\n").next().unwrap();
    let listed: Vec<&str> = spans(list).collect();
    assert_eq!(listed, Vec::from_iter(redrill_operate::import::settings()));
}
