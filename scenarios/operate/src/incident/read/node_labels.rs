//! Whose line it is, according to a collector: a pod, a container, a host or a file.

use std::borrow::Cow;

use super::dates;
use super::open_files::without_rotation;

/// The fields that name a node, each with the names that collectors use for it. Names are in lower case and have only
/// letters. The first ones alone name a node, and the others only together.
const FIELDS: [&[&str]; 6] = [
    &["podname", "pod", "kubepodname"],
    &["logstreamname", "logstream"],
    &[
        "filename",
        "logfilepath",
        "filepath",
        "file",
        "path",
        "logname",
    ],
    &["systemdunit", "unit"],
    &["containername", "container", "containerid"],
    &[
        "hostname",
        "host",
        "instance",
        "instanceid",
        "nodename",
        "node",
    ],
];

/// So many of [`FIELDS`] name a node alone.
const UNIQUE_FIELDS: usize = 2;

/// The name of a log within a file.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug, Default)]
pub(super) struct Label {
    /// Its parts are separated by `/`, and the last one says most. May be empty.
    pub(super) name: String,
    /// Whether it means the same node in all files.
    pub(super) is_unique: bool,
}

/// The fields of a record that may name its node.
#[derive(Clone, Debug, Default)]
pub(super) struct Fields<'a> {
    /// `--node-field`
    wanted: Option<&'a str>,
    chosen: Option<Cow<'a, str>>,
    /// What stands before the record.
    prefix: Label,
    usual: [Option<Cow<'a, str>>; FIELDS.len()],
}

impl<'a> Fields<'a> {
    pub(super) fn new(wanted: Option<&'a str>) -> Self {
        Self {
            wanted,
            ..Self::default()
        }
    }

    /// `parent` is the key of the object that has this field.
    pub(super) fn add(&mut self, parent: &str, key: &str, value: Cow<'a, str>) {
        if value.is_empty() {
            return;
        }
        if let Some(wanted) = self.wanted {
            let before = wanted.strip_suffix(key).map(|it| it.trim_end_matches('.'));
            if before.is_some_and(|it| it.is_empty() || !parent.is_empty() && it.ends_with(parent))
            {
                self.chosen = Some(value);
            }
            return;
        }
        // `kubernetes.pod.name`, `k8s.pod.name` and `{"pod": {"name": ...}}` are the same.
        let mut parts = key.rsplit(['.', '/']);
        let last = parts.next().unwrap_or(key);
        let before = if last == "name" {
            parts.next().unwrap_or(parent)
        } else {
            ""
        };
        let letters = || (before.bytes().chain(last.bytes())).filter(u8::is_ascii_alphabetic);
        let is_key = |name: &&str| letters().map(|it| it.to_ascii_lowercase()).eq(name.bytes());
        // For Splunk, the source is the file. For others it is `stdout`, or the kind of program.
        let is_file = key == "source" && value.contains('/');
        let index = FIELDS.iter().position(|names| names.iter().any(is_key));
        if let Some(index) = index.or(is_file.then_some(UNIQUE_FIELDS)) {
            self.usual[index].get_or_insert(value);
        }
    }

    /// This label counts if no field names the node.
    pub(super) fn inherit(&mut self, prefix: Label) {
        if !prefix.name.is_empty() {
            self.prefix = prefix;
        }
    }

    pub(super) fn label(&self) -> Label {
        if self.chosen.is_none() && self.usual.iter().all(Option::is_none) {
            return self.prefix.clone();
        }
        let (unique, others) = self.usual.split_at(UNIQUE_FIELDS);
        let unique = self.chosen.iter().chain(unique.iter().flatten()).next();
        let parts = others.iter().flatten().map(|it| without_rotation(it));
        Label {
            name: unique.map_or_else(|| parts.collect::<Vec<_>>().join("/"), ToString::to_string),
            is_unique: unique.is_some(),
        }
    }
}

impl Label {
    /// The label in the text before a line: a `key=value` that names a node, or else the first word that can be a name.
    pub(super) fn of_prefix(prefix: &[u8], wanted: Option<&str>) -> Self {
        let prefix = String::from_utf8_lossy(prefix);
        if prefix.contains('=') {
            let mut fields = Fields::new(wanted);
            for pair in prefix.split([',', '{', '}', ' ']) {
                if let Some((key, value)) = pair.split_once('=') {
                    fields.add("", key, value.trim_matches('"').into());
                }
            }
            let label = fields.label();
            if !label.name.is_empty() {
                return label;
            }
        }
        // A quoted value follows a bare `key=`. After its date, klog names the code that wrote the line.
        let is_end = |word: &str| word.ends_with('=') || dates::is_of_klog(word.as_bytes());
        let mut words = prefix
            .split([' ', '\t', '|', '"'])
            .take_while(|word| !is_end(word));
        let word = words
            .find(|word| is_name(word) && !is_zone(word, &prefix) && !is_date_with_clock(word));
        let word = word.unwrap_or_default();
        let word = without_date(word).trim_matches(['[', ']']);
        // `kubectl logs --prefix` writes pod/NAME/CONTAINER.
        let pod = word
            .strip_prefix("pod/")
            .and_then(|it| it.split('/').next());
        Self {
            name: pod
                .unwrap_or_else(|| without_rotation(file_of_grep(word)))
                .to_owned(),
            is_unique: pod.is_some(),
        }
    }
}

/// `grep` puts no space between its `FILE:` and the time of a collector.
fn without_date(word: &str) -> &str {
    let mut ends = word.match_indices([':', '-']).map(|(index, _)| index + 1);
    let end = ends.find(|end| dates::parse(&word.as_bytes()[*end..]).is_some());
    &word[..end.unwrap_or(word.len())]
}

/// `grep` writes `FILE:` or `FILE:LINE:`, and `FILE-` or `FILE-LINE-` before the lines around a match.
fn file_of_grep(word: &str) -> &str {
    let Some(end @ (':' | '-')) = word.chars().next_back() else {
        return word;
    };
    let word = &word[..word.len() - 1];
    let file = word.trim_end_matches(|letter: char| letter.is_ascii_digit());
    file.strip_suffix(end).unwrap_or(word)
}

/// What changes from line to line is no name: a time, a counter, a level, a stream or a field.
fn is_name(word: &str) -> bool {
    const NO_NAMES: &str = "Jan Feb Mar Apr May Jun Jul Aug Sep Oct Nov Dec Mon Tue Wed Thu Fri Sat Sun AM PM UTC F P stdout stderr \
                            debug info notice warn warning error";
    let is_address = word.matches('.').count() == 3;
    let is_field = word
        .split_once('=')
        .is_some_and(|(key, _)| !key.contains('/'));
    let has_letter = word.starts_with(char::is_alphabetic)
        || word.contains(|letter: char| letter.is_alphabetic() && !"TZ".contains(letter));
    let bare = word.trim_matches(|letter: char| !letter.is_alphanumeric());
    let mut others = NO_NAMES.split(' ');
    (is_address || has_letter)
        && !is_field
        && !others.any(|other| other.len() > 1 && other.eq_ignore_ascii_case(bare) || other == bare)
}

/// Web servers write both as one word, which has the letters of the month: `[10/Jan/2027:00:02:30`.
fn is_date_with_clock(word: &str) -> bool {
    jiff::civil::DateTime::strptime("%d/%b/%Y:%T", word.trim_prefix('[')).is_ok()
}

/// Such as CET or PDT after a time of day. Elsewhere, WEST is a host, and so it is after the date of syslog, which has no zone.
fn is_zone(word: &str, prefix: &str) -> bool {
    let word = word.trim_suffix(']');
    let is_abbreviation = (3..=4).contains(&word.len())
        && word.ends_with('T')
        && word.bytes().all(|byte| byte.is_ascii_uppercase());
    let Some(place) = prefix.substr_range(word).filter(|_| is_abbreviation) else {
        return false;
    };
    let before = prefix[..place.start].trim_end();
    // Go writes the offset and then the name of the zone.
    let before = match before.rsplit_once(' ') {
        Some((time, offset)) if offset.len() == 5 && offset.starts_with(['+', '-']) => time,
        Some(_) | None => before.trim_suffix(" AM").trim_suffix(" PM"),
    };
    let last = before.rsplit([' ', '[']).next().unwrap_or(before);
    let is_clock = last.contains(':')
        && last.ends_with(|letter: char| letter.is_ascii_digit())
        && last.bytes().all(|byte| b"0123456789:.,".contains(&byte));
    is_clock && dates::without_year(before.as_bytes(), 0).is_none()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_node_is_found_in_whatever_a_collector_writes_before_a_line() {
        for (prefix, name) in [
            ("", ""),
            (
                "[pod/redis-0/redis] 2026-12-24T05:00:36.374999Z ",
                "redis-0",
            ),
            ("redis-node-1-1  | ", "redis-node-1-1"),
            ("Dec 24 05:00:36 cache1 redis-server[20867]: ", "cache1"),
            (
                "2026-12-24T05:00:36+0000 10.0.0.1 redis-server[20867]: ",
                "10.0.0.1",
            ),
            ("2026-12-24T05:00:36.374999Z stdout F ", ""),
            (
                "2026-12-24T05:00:36Z {app=\"redis\", pod=\"redis-0\"} ",
                "redis-0",
            ),
            ("n0.log.1:", "n0.log"),
            ("logs/n0.log:31:", "logs/n0.log"),
            ("logs/n0.log-30-", "logs/n0.log"),
            ("31:", ""),
            (" 57  I0304 11:20:10.294825 7 main.go:55] ", ""),
            ("n1 | W0304 11:20:10.294825 ", "n1"),
            ("#12 2026/03/04 11:20:10 PM [WARN] n1: ", "n1"),
            ("logs/env=prod/n1.log:", "logs/env=prod/n1.log"),
            ("app=kv n1 | ", "n1"),
            ("T1 | ", "T1"),
            (
                "pods/kv-5/0.log:2027-01-09T14:34:36.610000123Z stdout F ",
                "pods/kv-5/0.log",
            ),
            (
                "Sat 2027-01-09 14:34:36 CET host0 redis-server[7]: ",
                "host0",
            ),
            ("2027-01-09 14:34:36 +0100 CET n1 ", "n1"),
            ("[10/Jan/2027:00:02:30 +0000] n1 ", "n1"),
            (
                "Sat 2027-07-10 14:34:36 WEST EAST redis-server[7]: ",
                "EAST",
            ),
            ("[2027/01/09 02:34:36 PM PST] n1: ", "n1"),
            ("Jan  9 14:34:36 WEST redis-server[7]: ", "WEST"),
            ("2027-01-09T14:34:36+01:00 TEST redis-server[7]: ", "TEST"),
            ("EAST  | ", "EAST"),
            ("level=info host=n1 msg=", "n1"),
            ("n1 | level=info msg=\"", "n1"),
        ] {
            assert_eq!(
                Label::of_prefix(prefix.as_bytes(), None).name,
                name,
                "{prefix}"
            );
        }
    }
}
