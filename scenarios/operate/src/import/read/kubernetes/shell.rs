//! Splits a shell script into its commands. It runs nothing, and expands nothing.
//!
//! `shlex` knows only words. We also need what joins two commands, and which of them depend on a condition. A script that
//! this file cannot split is unknown.

use std::iter::Peekable;
use std::str::Chars;

/// Of `$(...)` within each other.
const MOST_LEVELS: usize = 8;

const OPENING: [&str; 6] = ["if", "while", "until", "for", "case", "{"];
const CONTINUING: [&str; 5] = ["then", "else", "elif", "do", "!"];
const CLOSING: [&str; 4] = ["fi", "done", "esac", "}"];

/// What follows a command.
#[derive(Clone, Copy, PartialEq, Eq, Default)]
pub(super) enum Joint {
    /// `;`, or the end of the line.
    #[default]
    Next,
    And,
    Or,
    Pipe,
    Background,
}

/// It is not `Debug`, because any word can be a password.
#[derive(Clone, Default)]
pub(super) struct Command {
    /// `if`, `then` and the like, before the words.
    pub(super) keywords: Vec<String>,
    /// `NAME=value`, before the words or after `export`.
    pub(super) assignments: Vec<String>,
    /// Without quotes. Variables and `$(...)` stay as they are.
    pub(super) words: Vec<String>,
    /// The file that gets its output.
    pub(super) output: Option<String>,
    /// Whether it is part of a condition, a loop or a function.
    pub(super) is_nested: bool,
    pub(super) joint: Joint,
}

#[derive(Default)]
pub(super) struct Script {
    pub(super) commands: Vec<Command>,
    /// The commands within `$(...)`.
    pub(super) substituted: Vec<Command>,
}

impl Command {
    /// Without its folder. Empty for an assignment.
    pub(super) fn program(&self) -> &str {
        self.words.first().map_or("", |path| base_name(path))
    }

    pub(super) fn texts(&self) -> Vec<&str> {
        self.words.iter().map(String::as_str).collect()
    }
}

pub(super) fn base_name(path: &str) -> &str {
    path.rsplit('/').next().unwrap_or(path)
}

/// The name in `$NAME`, `${NAME}` or, as Kubernetes writes it, `$(NAME)`.
pub(super) fn variable_in(word: &str) -> Option<&str> {
    let name = word.strip_prefix('$')?.trim_matches(['{', '}', '(', ')']);
    is_variable(name).then_some(name)
}

fn is_variable(name: &str) -> bool {
    !name.is_empty()
        && name
            .chars()
            .all(|letter| letter.is_ascii_alphanumeric() || letter == '_')
}

impl Script {
    pub(super) fn parse(text: &str) -> Option<Self> {
        Parser::parse(text, 0)
    }

    /// The script in a word that is only `$(...)`.
    pub(super) fn in_word(word: &str) -> Option<Self> {
        Self::parse(word.strip_prefix("$(")?.strip_suffix(')')?)
    }

    pub(super) fn all(&self) -> impl Iterator<Item = &Command> + Clone {
        self.commands.iter().chain(&self.substituted)
    }

    pub(super) fn calls(&self, programs: &[&str]) -> bool {
        self.all()
            .any(|command| programs.contains(&command.program()))
    }
}

struct Parser<'a> {
    rest: Peekable<Chars<'a>>,
    level: usize,
    /// The conditions, loops and functions that are open.
    blocks: usize,
    /// The last line of a here-document that begins in the next line.
    document_end: Option<String>,
    command: Command,
    script: Script,
}

impl Parser<'_> {
    fn parse(text: &str, level: usize) -> Option<Script> {
        if level > MOST_LEVELS {
            return None;
        }
        let text = text.replace("\\\n", "");
        let mut parser = Parser {
            rest: text.chars().peekable(),
            level,
            blocks: 0,
            document_end: None,
            command: Command::default(),
            script: Script::default(),
        };
        while parser.rest.peek().is_some() {
            parser.step()?;
        }
        parser.end_command(Joint::Next);
        (parser.blocks == 0).then_some(parser.script)
    }

    fn takes(&mut self, letter: char) -> bool {
        self.rest.next_if_eq(&letter).is_some()
    }

    fn step(&mut self) -> Option<()> {
        let Some(sign) = self
            .rest
            .next_if(|letter| ends_word(*letter) || *letter == '#')
        else {
            let word = self.word()?;
            if ["1", "2"].contains(&word.as_str()) && self.takes('>') {
                return self.redirect(word == "1");
            }
            return self.add_word(word);
        };
        match sign {
            '#' => while self.rest.next_if(|letter| *letter != '\n').is_some() {},
            '\n' => {
                self.end_command(Joint::Next);
                self.skip_document()?;
            }
            ';' => self.end_command(Joint::Next),
            '&' if self.takes('&') => self.end_command(Joint::And),
            '&' if self.takes('>') => self.redirect(true)?,
            '&' => self.end_command(Joint::Background),
            '|' if self.takes('|') => self.end_command(Joint::Or),
            '|' => self.end_command(Joint::Pipe),
            '>' => self.redirect(true)?,
            '<' if self.takes('<') && !self.takes('<') => {
                self.takes('-');
                self.document_end = Some(self.word()?);
            }
            '<' => self.redirect(false)?,
            // The head of a function.
            '(' if self.takes(')') => self.end_command(Joint::Next),
            '(' | ')' => return None,
            _ => {}
        }
        Some(())
    }

    fn redirect(&mut self, is_output: bool) -> Option<()> {
        self.takes('>');
        self.takes('&');
        let file = self.word()?;
        if is_output {
            self.command.output = Some(file);
        }
        Some(())
    }

    fn skip_document(&mut self) -> Option<()> {
        while self.document_end.is_some() {
            self.rest.peek()?;
            let line: String = self
                .rest
                .by_ref()
                .take_while(|letter| *letter != '\n')
                .collect();
            self.document_end.take_if(|end| end == line.trim());
        }
        Some(())
    }

    fn add_word(&mut self, word: String) -> Option<()> {
        let command = &mut self.command;
        let text = word.as_str();
        if !command.words.is_empty() {
            command.words.push(word);
        } else if OPENING.contains(&text) || CONTINUING.contains(&text) {
            self.blocks += usize::from(OPENING.contains(&text));
            command.keywords.push(word);
        } else if CLOSING.contains(&text) {
            self.blocks = self.blocks.checked_sub(1)?;
            command.keywords.push(word);
        } else if text
            .split_once('=')
            .is_some_and(|(name, _)| is_variable(name))
        {
            command.assignments.push(word);
        } else if text != "export" {
            command.words.push(word);
        }
        Some(())
    }

    fn end_command(&mut self, joint: Joint) {
        let mut command = std::mem::take(&mut self.command);
        command.joint = joint;
        command.is_nested = self.blocks > 0 || !command.keywords.is_empty();
        let parts = [&command.keywords, &command.assignments, &command.words];
        if parts.iter().any(|part| !part.is_empty()) {
            self.script.commands.push(command);
        }
    }

    fn word(&mut self) -> Option<String> {
        while self.takes(' ') {}
        let mut word = String::new();
        let mut is_quoted = false;
        while let Some(letter) = self.rest.next_if(|letter| is_quoted || !ends_word(*letter)) {
            match letter {
                '"' => is_quoted = !is_quoted,
                '\'' if !is_quoted => word += &self.until('\'')?,
                '\\' if is_quoted && !"$`\"\\".contains(*self.rest.peek()?) => word.push(letter),
                '\\' => word.push(self.rest.next()?),
                '`' => word += &self.substitution('`')?,
                '$' if self.takes('(') => word += &self.substitution(')')?,
                '$' if self.takes('{') => word += &format!("${{{}}}", self.until('}')?),
                // An array of bash.
                '=' if !is_quoted && self.takes('(') => word += &format!("=({})", self.until(')')?),
                _ => word.push(letter),
            }
        }
        (!is_quoted).then_some(word)
    }

    fn substitution(&mut self, end: char) -> Option<String> {
        let text = self.until(end)?;
        let is_arithmetic = text.starts_with('(');
        if !is_arithmetic {
            let inner = Self::parse(&text, self.level + 1)?;
            self.script.substituted.extend(inner.all().cloned());
        }
        Some(format!("$({text})"))
    }

    fn until(&mut self, end: char) -> Option<String> {
        let mut text = String::new();
        let mut open = 0_usize;
        loop {
            let letter = self.rest.next()?;
            if letter == end && open == 0 {
                return Some(text);
            }
            open += usize::from(end == ')' && letter == '(');
            open -= usize::from(letter == end);
            text.push(letter);
        }
    }
}

fn ends_word(letter: char) -> bool {
    " \t\r\n;&|<>()".contains(letter)
}
