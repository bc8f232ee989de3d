//! Tells apart commands that have the same name, but come from different code.
//!
//! A key has words that say what it is for, and ids: `shop:lock:17`. The first word alone is not enough, because many
//! services give all keys the same prefix. The whole key is too much, because not every id has a digit. So we learn from a
//! run which positions of a key have only a few different words, and keep those. A handful of users' names are then kept
//! too. That costs a hunt more drills, whereas a lock that is taken for a heartbeat would hide a bug.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

use litemap::LiteMap;
use rustc_hash::FxHashMap;

use crate::log::attempt::{Attempt, constant_part};
use crate::log::trace::{Event, Phase, Record};

/// The most patterns for one command and first word.
const MOST_PATTERNS: usize = 8;

/// The first parts of a pattern are the words of the key, and the last one is [`Attempt::qualifier`].
const PARTS: usize = 7;
const QUALIFIER: usize = PARTS - 1;

/// What similar commands have in common. A part that varies is empty.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub struct Pattern<'a>([&'a str; PARTS]);

/// The patterns of all programs in a run.
#[derive(Clone, Debug, Default)]
pub struct Patterns {
    by_command: FxHashMap<String, Families>,
}

/// The patterns of one command. A family is those with the same first word.
#[derive(Clone, Debug)]
struct Families {
    /// The second words that follow a name, as `cart` does in `ann:cart`.
    after_names: BTreeSet<String>,
    by_first_word: FxHashMap<String, Vocabulary>,
}

/// For each position, the parts that are kept.
type Vocabulary = [BTreeSet<String>; PARTS];

impl Patterns {
    /// Leaves out the commands with which programs check their data after the drill.
    #[must_use]
    pub fn learn(records: &[Record]) -> Self {
        let mut seen = LiteMap::<&str, BTreeSet<Pattern<'_>>>::new();
        for record in records
            .iter()
            .take_while(|record| !record.event.begins(Phase::Audit))
        {
            if let Event::Attempt(attempt) = &record.event
                && attempt.is_progress()
            {
                let of_command = seen.entry(&attempt.command).or_default();
                of_command.insert(Pattern::whole(attempt));
            }
        }
        let by_command = seen
            .into_iter()
            .map(|(command, wholes)| (command.to_owned(), Families::learn(&wholes)))
            .collect();
        Self { by_command }
    }

    /// The attempt may be from another run. Then a word that we have not seen counts as an id, unless it is the first.
    #[must_use]
    pub fn of<'a>(&self, attempt: &'a Attempt) -> Pattern<'a> {
        let whole = Pattern::whole(attempt);
        let Some(families) = self.by_command.get(&*attempt.command) else {
            return whole.family();
        };
        let whole = whole.without_name(&families.after_names);
        let vocabulary = families.by_first_word.get(whole.first_word());
        vocabulary.map_or(whole.family(), |vocabulary| whole.within(vocabulary))
    }
}

impl Families {
    fn learn(wholes: &BTreeSet<Pattern<'_>>) -> Self {
        let after_names = words_after_names(wholes);
        let mut families = LiteMap::<&str, Vec<Pattern<'_>>>::new();
        for whole in wholes {
            let whole = whole.without_name(&after_names);
            families.entry(whole.first_word()).or_default().push(whole);
        }
        let by_first_word = families
            .into_iter()
            .map(|(word, family)| (word.to_owned(), vocabulary_of(&family)))
            .collect();
        Self {
            after_names,
            by_first_word,
        }
    }
}

/// If many first words have the same second word, they are names. That is not so if they have many second words in common,
/// as `cart:ann` and `wishlist:ann` can.
fn words_after_names(wholes: &BTreeSet<Pattern<'_>>) -> BTreeSet<String> {
    let mut first_words = BTreeMap::<&str, BTreeSet<&str>>::new();
    for Pattern([first, second, ..]) in wholes {
        if is_word(second) {
            first_words.entry(second).or_default().insert(first);
        }
    }
    first_words.retain(|_, before| before.len() > MOST_PATTERNS);
    if first_words.len() > MOST_PATTERNS {
        return BTreeSet::new();
    }
    first_words.into_keys().map(str::to_owned).collect()
}

/// The positions with the fewest different parts are kept first, because they are the least likely to have ids.
fn vocabulary_of(family: &[Pattern<'_>]) -> Vocabulary {
    let mut positions: Vec<_> = (1..PARTS)
        .filter_map(|position| Some((position, few(family.iter().map(|whole| whole.0[position]))?)))
        .collect();
    positions.sort_by_key(|(_, parts)| parts.len());
    let mut vocabulary = Vocabulary::default();
    for (position, mut parts) in positions {
        if position != QUALIFIER {
            parts.retain(|part| is_word(part));
        } else if parts.len() == 1 {
            // The digest of the only script would tell a reader nothing.
            continue;
        }
        vocabulary[position] = parts.into_iter().map(str::to_owned).collect();
        if few(family.iter().map(|whole| whole.within(&vocabulary))).is_none() {
            vocabulary[position].clear();
        }
    }
    vocabulary
}

/// The different values; `None` if there are more than [`MOST_PATTERNS`].
fn few<T: Ord>(values: impl Iterator<Item = T>) -> Option<BTreeSet<T>> {
    let mut different = BTreeSet::new();
    for value in values {
        different.insert(value);
        if different.len() > MOST_PATTERNS {
            return None;
        }
    }
    Some(different)
}

fn is_word(part: &str) -> bool {
    !part.is_empty() && constant_part(part) == part
}

/// `job-` for `job-4f1c`, and `job` for `job17`. A mere id, such as `cf17`, stays as it is.
fn stem(part: &str) -> &str {
    let without_number = part.trim_end_matches(|letter: char| letter.is_ascii_digit());
    let mut stems = [constant_part(part), without_number].into_iter();
    let is_hex = |stem: &str| stem.chars().all(|letter| letter.is_ascii_hexdigit());
    stems
        .find(|stem| is_word(stem) && !is_hex(stem))
        .unwrap_or(part)
}

impl<'a> Pattern<'a> {
    /// With its ids.
    fn whole(attempt: &'a Attempt) -> Self {
        let mut parts = [""; PARTS];
        for (part, word) in parts.iter_mut().zip(attempt.key_words()) {
            *part = stem(word);
        }
        parts[0] = attempt.key_word().unwrap_or_default();
        parts[QUALIFIER] = attempt.qualifier.as_deref().unwrap_or_default();
        Self(parts)
    }

    const fn first_word(self) -> &'a str {
        self.0[0]
    }

    /// Only its first word.
    #[must_use]
    pub fn family(mut self) -> Self {
        self.0[1..].fill("");
        self
    }

    fn without_name(mut self, after_names: &BTreeSet<String>) -> Self {
        if after_names.contains(self.0[1]) {
            self.0[0] = "";
        }
        self
    }

    fn within(mut self, vocabulary: &Vocabulary) -> Self {
        for (part, kept) in self.0.iter_mut().zip(vocabulary).skip(1) {
            if !kept.contains(*part) {
                *part = "";
            }
        }
        self
    }
}

/// `user:*:cart`, or `orders (billing)` with a qualifier. Ids at the end are left out.
impl fmt::Display for Pattern<'_> {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        let [words @ .., qualifier] = self.0;
        let words = words.map(|word| if word.is_empty() { "*" } else { word });
        let key = words.join(":");
        match (key.trim_end_matches([':', '*']), qualifier) {
            (key, "") => formatter.write_str(key),
            ("", _) => write!(formatter, "({qualifier})"),
            (key, _) => write!(formatter, "{key} ({qualifier})"),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::log::attempt::Purpose;

    fn set(key: &str) -> Attempt {
        Attempt {
            key: Some(key.into()),
            ..Attempt::new(0, None, Purpose::Work, "SET")
        }
    }

    fn learn(attempts: &[Attempt]) -> Patterns {
        let events = attempts.iter().cloned().map(Box::new).map(Event::Attempt);
        let records: Vec<_> = events.map(|event| Record { at_us: 0, event }).collect();
        Patterns::learn(&records)
    }

    /// The patterns of these keys, with `count` different values for each `NAME` and `ID`.
    fn patterns(keys: &str, count: usize) -> String {
        let mut attempts = Vec::new();
        for (id, letter) in ('a'..='z').take(count).enumerate() {
            let keys = keys
                .replace("NAME", &format!("{letter}nn"))
                .replace("ID", &id.to_string());
            attempts.extend(keys.split(' ').map(set));
        }
        let learned = learn(&attempts);
        let all: BTreeSet<_> = attempts
            .iter()
            .map(|attempt| learned.of(attempt).to_string())
            .collect();
        all.into_iter().collect::<Vec<_>>().join(" ")
    }

    #[test]
    fn words_after_a_prefix_or_an_id_tell_keys_apart() {
        assert_eq!(
            patterns("{shop}:lock {shop}:jobID", 20),
            "shop:job shop:lock"
        );
        assert_eq!(patterns("v2:lock:ID v2:alive", 20), "*:alive *:lock");
        assert_eq!(
            patterns("user:ID:cart user:ID:lock", 3),
            "user:*:cart user:*:lock"
        );
    }

    #[test]
    fn many_names_are_ids_wherever_they_stand() {
        assert_eq!(patterns("cart:NAME", 2), "cart:ann cart:bnn");
        assert_eq!(patterns("cart:NAME", 9), "cart");
        assert_eq!(
            patterns("NAME:cart NAME:lock alive", 9),
            "*:cart *:lock alive"
        );
        assert_eq!(
            patterns("user:NAME:cart user:NAME:lock", 5),
            "user:*:cart user:*:lock"
        );
    }

    #[test]
    fn many_first_words_without_a_common_second_one_stay_apart() {
        assert_eq!(patterns("NAME:ID", 20).split(' ').count(), 20);
    }

    #[test]
    fn a_random_id_that_happens_to_have_no_digit_is_no_pattern() {
        assert_eq!(patterns("order:IDf order:cafe", 20), "order");
    }

    #[test]
    fn the_letters_before_the_digits_of_a_hexadecimal_id_are_no_word() {
        assert_eq!(patterns("board:cfID:all", 1), "board:*:all");
    }

    #[test]
    fn another_run_adds_no_patterns_to_a_family() {
        let learned = learn(&[set("cart:ann")]);
        assert_eq!(learned.of(&set("cart:bob")).to_string(), "cart");
    }
}
