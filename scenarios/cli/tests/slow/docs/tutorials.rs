//! Follows the tutorials as a reader does, and compares the output that they show.
//!
//! - A `toml` block that begins with `# NAME` is saved under that name.
//! - An `sh` block is run. It must succeed, unless `<!-- exit code 100 -->` precedes it.
//! - A `text` block is an [excerpt](super::excerpts) of the output of the last `sh` block.
//! - Other blocks, such as `console`, are only for the reader.

use std::fs::{self, File};
use std::path::Path;
use std::process::{Command, Stdio};
use std::sync::{Mutex, PoisonError};

use super::excerpts::{Numbers, Page};
use crate::support::installed::needs;
use crate::support::redrill;
use crate::support::root;

/// The servers of the tutorial have the six ports after this one.
const BASE_PORT: u16 = 11_000;

/// An empty folder in which commands run. Servers that they leave behind end with it.
struct Terminal {
    folder: tempfile::TempDir,
    base_port: u16,
}

impl Terminal {
    fn new() -> Self {
        Self {
            folder: tempfile::tempdir().unwrap(),
            base_port: BASE_PORT,
        }
    }

    fn with_free_ports() -> Self {
        let mut terminal = Self::new();
        terminal.base_port = redrill_testing::free_port();
        terminal
    }

    /// Servers would draw their node ids, which change the course of a simulated run.
    fn fix_node_ids(&self) {
        for node in 1..=6 {
            let folder = self.folder.path().join((self.base_port + node).to_string());
            let id = node.to_string().repeat(40);
            let myself = format!("{id} :0@0 myself,master - 0 0 0 connected\n");
            fs::create_dir(&folder).unwrap();
            fs::write(folder.join("nodes.conf"), myself).unwrap();
        }
    }

    /// The output goes to a file, because a server in the background would keep a pipe open.
    fn run(&self, script: &str, exit_code: i32) -> String {
        let log = tempfile::NamedTempFile::new().unwrap();
        let output = File::create(&log).unwrap();
        let programs = Path::new(env!("CARGO_BIN_EXE_redrill")).parent().unwrap();
        let path = format!("{}:{}", programs.display(), std::env::var("PATH").unwrap());
        let status = Command::new("timeout")
            .args(["--foreground", "400", "sh", "-ec"])
            .arg(move_ports(script, BASE_PORT, self.base_port))
            .current_dir(&self.folder)
            .env("PATH", path)
            .env("NO_COLOR", "1")
            .env_remove("REDISCLI_AUTH")
            .stdin(Stdio::null())
            .stderr(output.try_clone().unwrap())
            .stdout(output)
            .status()
            .unwrap();
        let printed = fs::read_to_string(&log).unwrap();
        assert_eq!(status.code(), Some(exit_code), "{script}\n{printed}");
        move_ports(&printed, self.base_port, BASE_PORT)
    }
}

impl Drop for Terminal {
    fn drop(&mut self) {
        for entry in fs::read_dir(&self.folder).unwrap().flatten() {
            if let Ok(process) = fs::read_to_string(entry.path().join("redis.pid")) {
                let kill = format!("kill -9 {process}");
                let _ = Command::new("sh").args(["-c", &kill]).output();
            }
        }
    }
}

fn move_ports(text: &str, from: u16, to: u16) -> String {
    (1..=6).fold(text.to_owned(), |text, node| {
        text.replace(&(from + node).to_string(), &(to + node).to_string())
    })
}

fn follow(name: &str, terminal: &Terminal, numbers: Numbers) {
    let mut page = Page::read(name);
    let mut printed = String::new();
    for block in &mut page.blocks {
        match block.language.as_str() {
            "toml" => {
                if let Some(file) = block.code.lines().next().unwrap().strip_prefix("# ") {
                    fs::write(terminal.folder.path().join(file), &block.code).unwrap();
                }
            }
            "sh" => {
                let exit_code = block.comment("exit code").unwrap_or("0");
                printed = terminal.run(&block.code, exit_code.parse().unwrap());
            }
            "text" => block.assert_excerpt("output:", &printed, numbers),
            _ => {}
        }
    }
    assert!(page.text().contains("```text"), "{name} shows no output");
    page.save_if_asked();
    for quoting in ["README.md", "docs/guides/rehearsals.md"] {
        assert_quotes(quoting, name, &page.text());
    }
}

/// Other pages quote the tutorials, so that no command has to run twice. Their comments name the tutorial.
fn assert_quotes(quoting: &str, name: &str, tutorial: &str) {
    static REWRITING: Mutex<()> = Mutex::new(());
    let _lock = REWRITING.lock().unwrap_or_else(PoisonError::into_inner);
    let label = format!("{name}:");
    let mut page = Page::read(quoting);
    for block in &mut page.blocks {
        if block.comment(&label).is_some() {
            block.assert_excerpt(&label, tutorial, Numbers::Exact);
        }
    }
    page.save_if_asked();
}

#[test]
fn the_test_for_ci_fails_and_then_passes() {
    follow("docs/tutorials/ci.md", &Terminal::new(), Numbers::Exact);
}

/// The times depend on the version of the installed server.
#[test]
fn the_rehearsal_mends_six_real_servers() {
    needs!(RedisServer, RedisCli);
    let terminal = Terminal::with_free_ports();
    terminal.fix_node_ids();
    follow("docs/tutorials/rehearsal.md", &terminal, Numbers::MayDiffer);
}

#[test]
#[ignore = "long"]
fn the_sweep_chooses_a_node_timeout() {
    follow(
        "docs/tutorials/node-timeout.md",
        &Terminal::new(),
        Numbers::Exact,
    );
}

#[test]
fn the_guide_finds_the_longest_harmless_pause() {
    follow(
        "docs/guides/breaking-points.md",
        &Terminal::new(),
        Numbers::Exact,
    );
}

#[test]
fn the_guide_shows_what_helps() {
    follow(
        "docs/guides/what-helps.md",
        &Terminal::new(),
        Numbers::Exact,
    );
}

#[test]
fn the_guide_for_kubernetes_shows_a_real_result() {
    let terminal = Terminal::new();
    let link = terminal.folder.path().join("scenarios");
    std::os::unix::fs::symlink(root().join("scenarios"), link).unwrap();
    follow("docs/guides/kubernetes.md", &terminal, Numbers::Exact);
}

#[test]
fn the_page_about_results_shows_a_real_one() {
    follow(
        "docs/reference/results.md",
        &Terminal::new(),
        Numbers::Exact,
    );
}

#[test]
fn each_recipe_is_a_drill_that_passes_without_a_warning() {
    let folder = tempfile::tempdir().unwrap();
    let page = Page::read("docs/guides/recipes.md");
    for recipe in page.blocks.iter().filter(|block| block.language == "toml") {
        fs::write(folder.path().join("drill.toml"), &recipe.code).unwrap();
        let done = redrill(folder.path(), &["run", "drill.toml", "--seeds", "2"]);
        let passes = done.code == 0 && !done.err.contains("warning: ");
        assert!(passes, "{}\n{}{}", recipe.code, done.err, done.out);
    }
}

/// The example crate compiles and runs these tests.
#[test]
fn the_rust_tests_of_the_manual_are_those_of_the_example() {
    let example = root().join("docs/examples/your-service");
    let read = |name| fs::read_to_string(example.join(name)).unwrap();
    let tests = read("tests/tutorial.rs") + &read("tests/guides.rs");
    let pages = [
        "README.md",
        "scenarios/README.md",
        "docs/tutorials/rust.md",
        "docs/guides/breaking-points.md",
        "docs/guides/clients.md",
        "docs/guides/hunt.md",
        "docs/guides/rust.md",
    ];
    for block in pages.into_iter().flat_map(|name| Page::read(name).blocks) {
        if block.code.starts_with("# cluster.toml") {
            assert_eq!(block.code, read("cluster.toml"));
        } else if block.code.starts_with("# pause.toml") {
            assert_eq!(block.code, read("pause.toml"));
        } else if block.language == "rust" {
            let mut lines = block.code.lines().filter(|line| !line.starts_with("use "));
            assert_eq!(lines.find(|line| !tests.contains(line.trim())), None);
        }
    }
}
