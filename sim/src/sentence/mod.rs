//! Text in which each node is a part of its own, and gets its name only when the text is printed.
//!
//! An import names nodes by their roles, so `r1` is another node after a failover. Drills and JSON need these names, and
//! people need the real ones. A [`Sentence`] has no `Display`, so that `format!` cannot choose between them by accident.

pub mod naming;
mod real_names;

use std::borrow::Cow;
use std::cell::RefCell;
use std::fmt::{self, Display, Write};
use std::hash::{Hash, Hasher};
use std::ops::{Add, AddAssign};

use serde::{Deserialize, Deserializer, Serialize, Serializer};

pub use self::real_names::RealNames;

/// It can also be a part of a sentence, or several. JSON has it as a string with the names of the drill. Two are equal
/// if these strings are, so one that was read from JSON equals the one that was written.
#[derive(Clone, Default)]
pub struct Sentence(Vec<Part>);

#[derive(Clone)]
enum Part {
    Text(String),
    Toned(Tone, String),
    /// By its name in the drill.
    Node(String),
    /// It follows its node in brackets, unless it is the name of that node.
    Address {
        node: String,
        address: String,
    },
    /// The words of a run, once for each kind of names.
    Quote {
        in_drill: String,
        real: String,
    },
}

/// How some words stand out. It is a colour in terminals and on pages.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Tone {
    Strong,
    Good,
    Doubt,
    Bad,
}

/// Like `format!`, but the arguments after the template can be [`Sentence`]s. A variable that the template names, as in
/// `{count}`, is always plain text.
#[macro_export]
macro_rules! sentence {
    ($template:literal $(, $argument:expr)* $(,)?) => {{
        let draft = $crate::sentence::Draft::default();
        draft.write(format_args!($template $(, draft.argument(&$argument))*));
        draft.finish()
    }};
}
pub use sentence;

impl Sentence {
    /// `name` is that in the drill.
    #[must_use]
    pub fn node(name: impl AsRef<str>) -> Self {
        Self(vec![Part::Node(name.as_ref().to_owned())])
    }

    #[must_use]
    pub fn toned(tone: Tone, words: impl Into<String>) -> Self {
        Self(vec![Part::Toned(tone, words.into())])
    }

    /// That of its first words.
    pub fn tone(&self) -> Option<Tone> {
        self.0.first()?.tone()
    }

    /// Such as `m1, m2 and m3`.
    #[must_use]
    pub fn nodes(names: impl IntoIterator<Item = impl AsRef<str>>) -> Self {
        Self::list(names.into_iter().map(Self::node))
    }

    /// Such as `m1 (192.0.2.1:6379)`. A node whose real name is its address does not get that twice.
    #[must_use]
    pub fn node_at(name: &str, address: String) -> Self {
        let node = name.to_owned();
        Self(vec![
            Part::Node(node.clone()),
            Part::Address { node, address },
        ])
    }

    /// For what checkers and stories have written as text: about the log as it is, and about the log with all real names.
    #[must_use]
    pub fn quote(in_drill: String, real: String) -> Self {
        Self(vec![Part::Quote { in_drill, real }])
    }

    #[must_use]
    pub fn join(items: impl IntoIterator<Item = impl Into<Self>>, separator: &str) -> Self {
        let items = items.into_iter().map(Into::<Self>::into);
        let joined = items.reduce(|joined, next| joined + separator + next);
        joined.unwrap_or_default()
    }

    /// With commas, and "and" before the last item.
    #[must_use]
    pub fn list(items: impl IntoIterator<Item = impl Into<Self>>) -> Self {
        let mut items: Vec<Self> = items.into_iter().map(Into::into).collect();
        let last = items.pop().unwrap_or_default();
        if items.is_empty() {
            return last;
        }
        Self::join(items, ", ") + " and " + last
    }

    /// For people.
    #[must_use]
    pub fn shown(&self, names: &RealNames) -> String {
        self.0.iter().map(|part| part.shown(names)).collect()
    }

    /// The same in pieces of one tone each.
    pub fn spans(&self, names: &RealNames) -> impl Iterator<Item = (Option<Tone>, String)> {
        let spans = self.0.chunk_by(|one, next| one.tone() == next.tone());
        spans.map(|parts| {
            let words = parts.iter().map(|part| part.shown(names));
            (parts[0].tone(), words.collect())
        })
    }

    /// With the names of the drill: for drills and JSON.
    #[must_use]
    pub fn in_drill(&self) -> String {
        self.shown(&RealNames::default())
    }

    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.in_drill().is_empty()
    }

    /// Gives the nodes that `names` has their real names for good, also in JSON. The others stay nodes.
    pub fn fix_names(&mut self, names: &RealNames) {
        for part in &mut self.0 {
            if let Part::Node(name) = part
                && names.of(name) != name
            {
                *part = Part::Text(names.of(name).to_owned());
            }
        }
    }

    /// In each part by itself.
    pub fn replace(&mut self, old: &str, new: &str) {
        for text in self.0.iter_mut().flat_map(Part::texts_mut) {
            *text = text.replace(old, new);
        }
    }

    #[must_use]
    pub fn without_full_stop(mut self) -> Self {
        if let Some(last @ (Part::Text(_) | Part::Quote { .. })) = self.0.last_mut() {
            for text in last.texts_mut() {
                text.truncate(text.trim_end_matches('.').len());
            }
        }
        self
    }
}

impl Part {
    fn shown<'a>(&'a self, names: &'a RealNames) -> Cow<'a, str> {
        match self {
            Self::Text(text) | Self::Toned(_, text) => text.into(),
            Self::Node(name) => names.of(name).into(),
            Self::Address { node, address } if names.of(node) == address => "".into(),
            Self::Address { address, .. } => format!(" ({address})").into(),
            Self::Quote { real, .. } if names.shows_all() => real.into(),
            Self::Quote { in_drill, .. } => in_drill.into(),
        }
    }

    const fn tone(&self) -> Option<Tone> {
        let Self::Toned(tone, _) = self else {
            return None;
        };
        Some(*tone)
    }

    fn texts_mut(&mut self) -> Vec<&mut String> {
        match self {
            Self::Text(text) | Self::Toned(_, text) | Self::Node(text) => vec![text],
            Self::Address { node, address } => vec![node, address],
            Self::Quote { in_drill, real } => vec![in_drill, real],
        }
    }
}

impl From<String> for Sentence {
    fn from(text: String) -> Self {
        Self(Vec::from_iter(
            (!text.is_empty()).then_some(Part::Text(text)),
        ))
    }
}

impl From<&String> for Sentence {
    fn from(text: &String) -> Self {
        text.clone().into()
    }
}

impl From<&str> for Sentence {
    fn from(text: &str) -> Self {
        text.to_owned().into()
    }
}

impl From<&Self> for Sentence {
    fn from(sentence: &Self) -> Self {
        sentence.clone()
    }
}

impl<T: Into<Self>> AddAssign<T> for Sentence {
    fn add_assign(&mut self, more: T) {
        for part in more.into().0 {
            match (self.0.last_mut(), part) {
                (Some(Part::Text(last)), Part::Text(text)) => *last += &text,
                (_, part) => self.0.push(part),
            }
        }
    }
}

impl<T: Into<Self>> Add<T> for Sentence {
    type Output = Self;

    fn add(mut self, more: T) -> Self {
        self += more;
        self
    }
}

impl<T: Into<Self>> Extend<T> for Sentence {
    fn extend<I: IntoIterator<Item = T>>(&mut self, items: I) {
        items.into_iter().for_each(|more| *self += more);
    }
}

impl PartialEq for Sentence {
    fn eq(&self, other: &Self) -> bool {
        self.in_drill() == other.in_drill()
    }
}

impl Eq for Sentence {}

impl PartialEq<&str> for Sentence {
    fn eq(&self, text: &&str) -> bool {
        self.in_drill() == *text
    }
}

impl Hash for Sentence {
    fn hash<H: Hasher>(&self, hasher: &mut H) {
        self.in_drill().hash(hasher);
    }
}

impl fmt::Debug for Sentence {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Debug::fmt(&self.in_drill(), formatter)
    }
}

impl Serialize for Sentence {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.serialize_str(&self.in_drill())
    }
}

/// The result is plain text.
impl<'de> Deserialize<'de> for Sentence {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        String::deserialize(deserializer).map(Self::from)
    }
}

/// What [`sentence!`] writes into. `format_args!` checks the template and writes its text. Each argument writes no text
/// when its turn comes, and appends its parts instead.
#[derive(Default)]
pub struct Draft(RefCell<Sentence>);

struct Slot<'a> {
    draft: &'a Draft,
    parts: Sentence,
}

/// An argument of [`sentence!`].
pub trait Argument {
    fn to_sentence(&self) -> Sentence;
}

impl<T: Display + ?Sized> Argument for T {
    fn to_sentence(&self) -> Sentence {
        self.to_string().into()
    }
}

impl Argument for Sentence {
    fn to_sentence(&self) -> Sentence {
        self.clone()
    }
}

impl Argument for &Sentence {
    fn to_sentence(&self) -> Sentence {
        (*self).clone()
    }
}

impl Draft {
    pub fn argument(&self, argument: &(impl Argument + ?Sized)) -> impl Display {
        Slot {
            draft: self,
            parts: argument.to_sentence(),
        }
    }

    pub fn write(mut self: &Self, template: fmt::Arguments<'_>) {
        // Neither we nor our arguments return an error.
        let _ = self.write_fmt(template);
    }

    #[must_use]
    pub fn finish(&self) -> Sentence {
        self.0.take()
    }
}

impl Display for Slot<'_> {
    fn fmt(&self, _: &mut fmt::Formatter<'_>) -> fmt::Result {
        *self.draft.0.borrow_mut() += &self.parts;
        Ok(())
    }
}

impl Write for &Draft {
    fn write_str(&mut self, text: &str) -> fmt::Result {
        *self.0.borrow_mut() += text;
        Ok(())
    }
}
