//! Finds the lines of servers in a file: plain text, or the JSON or CSV that a log service exports.
//!
//! Services wrap lines in many ways, and change them. So we know no schema: any text in a record that is the line of a
//! server counts, and the fields around it name the node.

use std::borrow::Cow;
use std::collections::BTreeMap;
use std::io::{self, BufRead, BufReader, Read};

use memchr::memchr_iter;
use memchr::memmem::find;
use redrill::internal::check_text;
use serde_json::{Map, Value};

use super::csv_columns::{self, Layout, Naming};
use super::line_prefixes::{Entry, Role};
use super::node_labels::{Fields, Label};
use super::other_text::Collector;
use super::{dates, json_records};

/// Reads one file.
pub(super) struct Scanner<'a, F> {
    /// `--node-field`
    pub(super) node_field: Option<&'a str>,
    /// See [`Entry::parse`].
    pub(super) latest_ms: i64,
    /// Gets each line of a server with its number, counted from 1.
    pub(super) found: F,
    /// The name of the log that follows, by label, if `tail` has put several into one.
    pub(super) headings: BTreeMap<Label, String>,
    pub(super) other: &'a mut Collector,
}

/// The format of a file is decided by its first bytes.
const HEAD: u64 = 1 << 18;

/// In bytes. A line must fit into memory.
const LONGEST_LINE: u64 = 500_000_000;

impl<F: FnMut(u32, Label, &Entry<'_>)> Scanner<'_, F> {
    /// For a table, returns which of its columns names the node.
    pub(super) fn scan(&mut self, mut file: impl Read) -> io::Result<Naming> {
        let mut head = Vec::new();
        (&mut file).take(HEAD).read_to_end(&mut head)?;
        check_text(&head)?;
        let file = BufReader::with_capacity(HEAD as usize, head.as_slice().chain(file));
        let mut naming = Naming::Known;
        if begins_document(&head) {
            let before = &head[..head.len() - head.trim_ascii_start().len()];
            self.document(1 + memchr_iter(b'\n', before).count() as u32, file)?;
        } else if let Some(layout) = Layout::of(&head, self.node_field) {
            self.table(file, &layout)?;
            naming = layout.naming;
        } else {
            return self.lines(file).map(|()| naming);
        }
        if self.other.kept.log_lines == 0 {
            self.other
                .instead_of_export(&head, (head.len() as u64) < HEAD);
        }
        Ok(naming)
    }

    fn entry(&mut self, number: u32, label: Label, entry: &Entry<'_>) {
        self.other.log_line(entry.is_notice);
        (self.found)(number, label, entry);
    }

    fn lines(&mut self, mut file: impl BufRead) -> io::Result<()> {
        let (mut line, mut number) = (Vec::new(), 0_u32);
        while (&mut file)
            .take(LONGEST_LINE)
            .read_until(b'\n', &mut line)?
            > 0
        {
            number = number.saturating_add(1);
            let before = self.other.kept.log_lines;
            self.line(number, &line, &Fields::new(self.node_field));
            if self.other.kept.log_lines == before {
                self.other.other_line(number, &line);
            }
            line.clear();
        }
        Ok(())
    }

    /// JSON of several lines, or of a very long one. Its parts have the number of the line in which it begins.
    fn document(&mut self, number: u32, file: impl Read) -> io::Result<()> {
        Ok(json_records::read(file, |value, is_whole| {
            let mut fields = Fields::new(self.node_field);
            collect(&mut fields, "", value);
            let is_complete = is_whole || fields.label().is_unique;
            if is_complete {
                self.texts(number, value, &fields);
            }
            is_complete
        })?)
    }

    fn table(&mut self, file: impl Read, layout: &Layout) -> io::Result<()> {
        let node_field = match &layout.naming {
            Naming::Inferred(title) => Some(title.as_str()),
            Naming::Known | Naming::Unknown(_) => self.node_field,
        };
        for row in csv_columns::reader(file, layout.delimiter).byte_records() {
            let row = row?;
            let cells = layout.titles.iter().zip(&row).map(|(title, cell)| {
                // Labels and attributes are often JSON.
                let json = cell
                    .starts_with(b"{")
                    .then(|| serde_json::from_slice(cell).ok());
                let cell = json
                    .flatten()
                    .unwrap_or_else(|| String::from_utf8_lossy(cell).into());
                (title.clone(), cell)
            });
            let number = row.position().map_or(0, |it| it.line() as u32);
            self.value(
                number,
                &Value::Object(cells.collect()),
                &Fields::new(node_field),
            );
        }
        Ok(())
    }

    /// `around` are the fields of the record that has this line.
    fn line(&mut self, number: u32, line: &[u8], around: &Fields<'_>) {
        let line = without_markdown(with_plain_spaces(without_colours(line)));
        // A crash report has lines without a text.
        let may_be_cut = !self.other.is_in_crash_report;
        if let Some(start) = start_of_json(&line)
            && let Ok(value) = serde_json::from_slice(&line[start..])
        {
            let mut fields = around.clone();
            fields.inherit(Label::of_prefix(&line[..start], self.node_field));
            self.value(number, &value, &fields);
        } else if let Some(entry) = Entry::parse(&line, self.latest_ms)
            .or_else(|| Entry::without_text(&line).filter(|_| may_be_cut))
        {
            let label = self.with_heading(self.label(entry.prefix, around));
            self.entry(number, label, &entry);
        } else if let Some(start) = find(&line, b"==> ")
            && let Some(name) = line[start + 4..].trim_ascii_end().strip_suffix(b" <==")
        {
            let label = self.label(&line[..start], around);
            self.headings
                .insert(label, String::from_utf8_lossy(name).into());
        }
    }

    fn label(&self, prefix: &[u8], around: &Fields<'_>) -> Label {
        let label = around.label();
        match label.name.is_empty() && !prefix.is_empty() {
            true => Label::of_prefix(prefix, self.node_field),
            false => label,
        }
    }

    fn with_heading(&self, mut label: Label) -> Label {
        if let Some(heading) = self.headings.get(&label) {
            label.name = format!("{}/{heading}", label.name);
        }
        label
    }

    fn value<'v>(&mut self, number: u32, value: &'v Value, around: &Fields<'v>) {
        let mut fields = around.clone();
        collect(&mut fields, "", value);
        self.texts(number, value, &fields);
    }

    fn texts<'v>(&mut self, number: u32, value: &'v Value, fields: &Fields<'v>) {
        match value {
            Value::String(text) => text
                .lines()
                .for_each(|it| self.line(number, it.as_bytes(), fields)),
            Value::Array(all) => all.iter().for_each(|it| self.value(number, it, fields)),
            Value::Object(object) => {
                match of_valkey(object).or_else(|| of_journal(object, self.latest_ms)) {
                    Some(entry) => self.entry(number, fields.label(), &entry),
                    None => object
                        .values()
                        .for_each(|it| self.texts(number, it, fields)),
                }
            }
            Value::Null | Value::Bool(_) | Value::Number(_) => {}
        }
    }
}

/// Adds the fields of a record, but not those of the records in it.
fn collect<'v>(fields: &mut Fields<'v>, parent: &str, value: &'v Value) {
    if let Value::Object(object) = value {
        for (key, value) in object {
            match value {
                // In a table, the tags of Datadog are one text.
                Value::String(tags) if is_tags(key) => {
                    tags.split(',').for_each(|tag| add_tag(fields, tag))
                }
                Value::String(text) => fields.add(parent, key, text.into()),
                Value::Number(number) => fields.add(parent, key, number.to_string().into()),
                _ => collect(fields, key, value),
            }
        }
    }
    for item in value.as_array().into_iter().flatten() {
        // CloudWatch Logs Insights has a list of fields for each record.
        if let (Some(key), Some(text)) = (item["field"].as_str(), item["value"].as_str()) {
            fields.add("", key, text.into());
        } else if let Some(tag) = item.as_str().filter(|_| is_tags(parent)) {
            add_tag(fields, tag);
        }
    }
}

fn is_tags(key: &str) -> bool {
    key.eq_ignore_ascii_case("tags") || key == "ddtags"
}

/// `pod_name:redis-0`
fn add_tag<'v>(fields: &mut Fields<'v>, tag: &'v str) {
    if let Some((key, value)) = tag.split_once(':') {
        fields.add("", key.trim(), value.into());
    }
}

/// `log-format json`
fn of_valkey(object: &Map<String, Value>) -> Option<Entry<'_>> {
    let text = |key| Some(object.get(key)?.as_str()?.as_bytes());
    let pid = u32::try_from(object.get("pid")?.as_u64()?).ok()?;
    let time = object.get("timestamp")?;
    let at_ms = time.as_u64().map(|ms| ms.to_string());
    let (at_ms, _) = dates::parse(at_ms.as_deref().or(time.as_str())?.as_bytes())?;
    Some(Entry {
        zone: text("timestamp").map_or(b"Z", |date| dates::zone(date, &[])),
        role: Role::named(text("role")?),
        is_notice: text("level") != Some(b"warning"),
        ..Entry::bare(pid, at_ms, text("message")?)
    })
}

/// `journalctl -o json` of a server with `syslog-enabled`, whose messages have no time and no role.
fn of_journal(object: &Map<String, Value>, latest_ms: i64) -> Option<Entry<'_>> {
    let text = |key| object.get(key)?.as_str();
    let at_us = text("__REALTIME_TIMESTAMP")?;
    let (at_ms, _) = dates::parse(at_us.as_bytes().get(..13)?)?;
    let message = text("MESSAGE")?.as_bytes();
    let program = text("SYSLOG_IDENTIFIER")?;
    let is_bare = Entry::parse(message, latest_ms).is_none() && !message.starts_with(b"{");
    let from = format!("{program}[{}]", text("_PID").unwrap_or_default());
    // The raw lines of a crash report come from standard output.
    let is_syslog = text("_TRANSPORT") != Some("stdout");
    Entry::of_program(from.as_bytes(), at_ms, message).filter(|_| is_bare && is_syslog)
}

fn without_colours(line: &[u8]) -> Cow<'_, [u8]> {
    match memchr::memchr(0x1b, line) {
        Some(_) => console::strip_ansi_codes(&String::from_utf8_lossy(line))
            .as_bytes()
            .to_vec()
            .into(),
        None => line.into(),
    }
}

/// Web pages and chats replace spaces by no-break spaces.
fn with_plain_spaces(line: Cow<'_, [u8]>) -> Cow<'_, [u8]> {
    if line.is_ascii() {
        return line;
    }
    let text = String::from_utf8_lossy(&line);
    let is_unusual = |letter: char| letter.is_whitespace() && !letter.is_ascii();
    text.replace(is_unusual, " ")
        .replace('\u{200b}', "")
        .into_bytes()
        .into()
}

/// In a ticket, important lines are bold, and the `*` of the log level is escaped.
fn without_markdown(line: Cow<'_, [u8]>) -> Cow<'_, [u8]> {
    let has_escape = memchr_iter(b'\\', &line).any(|index| line[index..].starts_with(b"\\* "));
    if !has_escape && !line.starts_with(b"**") {
        return line;
    }
    let text = String::from_utf8_lossy(&line);
    let plain = text
        .trim_end()
        .trim_start_matches("**")
        .trim_end_matches("**");
    plain.replacen(" \\* ", " * ", 1).into_bytes().into()
}

fn start_of_json(line: &[u8]) -> Option<usize> {
    let line = line.trim_ascii_end();
    match (line.first()?, line.last()?) {
        (b'[', b']') | (b'{', b'}') => Some(0),
        (_, b'}') => find(line, b"{\""),
        _ => None,
    }
}

/// Whether the first line is the start of JSON that goes on after it, or after `head`.
fn begins_document(head: &[u8]) -> bool {
    let mut lines = head.trim_ascii_start().split(|byte| *byte == b'\n');
    let line = lines.next().unwrap_or_default();
    let rest = line.iter().find(|byte| !b"[{ \t\r".contains(byte));
    let begins = matches!(line, [b'[' | b'{', ..]) && matches!(rest, None | Some(b'"'));
    let is_cut = head.len() as u64 == HEAD && lines.next().is_none();
    begins
        && serde_json::from_slice::<serde::de::IgnoredAny>(line)
            .is_err_and(|it| it.is_eof() || is_cut)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns the label and the text of each log line. In the samples, `LINE` is a placeholder for a log line.
    fn found(text: &str, node_field: Option<&str>) -> Vec<String> {
        let text = text.replace("LINE", "1:M 24 Dec 2026 05:00:36.374 * Text");
        let mut all = Vec::new();
        let mut scanner = Scanner {
            node_field,
            latest_ms: 0,
            found: |_, label: Label, entry: &Entry<'_>| {
                assert_eq!(entry.at_ms, 1_798_088_436_374);
                all.push(format!(
                    "{} {}",
                    label.name,
                    String::from_utf8_lossy(entry.text)
                ));
            },
            headings: BTreeMap::new(),
            other: &mut Collector::default(),
        };
        scanner.scan(text.as_bytes()).unwrap();
        all
    }

    #[test]
    fn the_exports_of_log_services_have_the_line_and_its_node() {
        for export in [
            // Loki: its API, `logcli -o jsonl`, and Grafana
            r#"{"data":{"result":[{"stream":{"pod":"n1"},"values":[["1798088436374000000","LINE"]]}]}}"#,
            r#"{"labels":{"app":"redis","pod":"n1"},"line":"LINE","timestamp":"2026-12-24T05:00:36Z"}"#,
            "\"labels\",\"Time\",\"Line\"\n\"{\"\"pod\"\":\"\"n1\"\"}\",1798088436374,LINE",
            // CloudWatch: `filter-log-events`, and Logs Insights
            "{\n  \"events\": [\n    {\"logStreamName\": \"n1\", \"message\": \"LINE\"}\n  ]\n}",
            r#"{"results":[[{"field":"@logStream","value":"n1"},{"field":"@message","value":"LINE"}]]}"#,
            "@timestamp,@message,@logStream\n2026-12-24 05:00:36.374,\"{\"\"log\"\":\"\"LINE\"\"}\",n1",
            // Datadog
            r#"{"data":[{"attributes":{"host":"h","message":"LINE","tags":["env:prod","pod_name:n1"]}}]}"#,
            "Date,Host,Service,Content\n2026-12-24T05:00:36.374Z,n1,redis,LINE",
            // Splunk
            r#"{"preview":false,"result":{"_raw":"LINE","host":"n1","source":"stdout"}}"#,
            "\"_raw\";host\nLINE;n1",
            // Google Cloud
            "[\n{\"resource\":{\"labels\":{\"container_name\":\"redis\",\"pod_name\":\"n1\"}},\n\"textPayload\":\"LINE\"}]",
            "resource.labels.pod_name,textPayload\nn1,LINE",
            // journalctl
            r#"{"_HOSTNAME":"n1","MESSAGE":"LINE","__REALTIME_TIMESTAMP":"1798088499000000","SYSLOG_IDENTIFIER":"redis"}"#,
            r#"{"_HOSTNAME":"n1","_PID":"7","MESSAGE":"Text","__REALTIME_TIMESTAMP":"1798088436374000","SYSLOG_IDENTIFIER":"redis"}"#,
            // Valkey behind a collector, and colours
            r#"[pod/n1/valkey] {"pid":1,"role":"primary","timestamp":"24 Dec 2026 05:00:36.374","message":"Text"}"#,
            "\u{1b}[36mn1  | \u{1b}[0m1:M 24 Dec 2026 05:00:36.374 * \u{1b}[01;31m\u{1b}[KText\u{1b}[m\u{1b}[K",
        ] {
            assert_eq!(found(export, None), ["n1 Text"], "{export}");
        }
    }

    #[test]
    fn a_table_may_have_any_titles_and_lines_before_them() {
        let rows = "5,n1,LINE\n6,n2,LINE\n7,n1,\"LINE\"\n8,n2,LINE\n";
        for start in [
            "time,host,message\n",
            "sep=,\ntime,host,message\n",
            "Export of Monday,,\n\nby ops, for you\nZeit,Rechner,Meldung\n",
            "Export,log,\ntime,host,message\n",
            ",source,event\n",
            "",
        ] {
            for (delimiter, end) in [(",", "\n"), (";", "\r\n")] {
                let table = format!("{start}{rows}")
                    .replace(',', delimiter)
                    .replace('\n', end);
                assert_eq!(
                    found(&table, None),
                    ["n1 Text", "n2 Text"].repeat(2),
                    "{table:?}"
                );
            }
        }
    }

    #[test]
    fn a_plain_log_with_commas_is_no_table() {
        let log = "Hello, here is my log\nn1 | LINE, more\nn1 | LINE\nn1 | LINE\n";
        assert_eq!(found(log, None), ["n1 Text, more", "n1 Text", "n1 Text"]);
        for log in [
            "n1 | Starting\nn1 | LINE",
            "n1\tStarting\nn1\tLINE",
            "n1 {\"a\":\"b\",\"log\":\"Starting\"}\nn1 {\"a\":\"c\",\"log\":\"LINE\"}",
            r#"[{"pod":"n1","values":[["1","LINE"]]}]"#,
        ] {
            assert_eq!(found(log, None), ["n1 Text"], "{log}");
        }
    }

    #[test]
    fn the_items_of_a_long_list_get_a_node_that_is_named_after_it() {
        let values = vec![r#"["1798088436374000000","LINE"]"#; 5000].join(",");
        let export = format!(r#"{{"result":[{{"values":[{values}],"stream":{{"pod":"n1"}}}}]}}"#);
        assert_eq!(found(&export, None), vec!["n1 Text"; 5000]);
    }

    #[test]
    fn the_user_can_name_the_field_of_the_node() {
        let record = r#"{"host":"h","meta":{"member":"n1"},"log":"LINE"}"#;
        for field in ["member", "meta.member"] {
            assert_eq!(found(record, Some(field)), ["n1 Text"]);
        }
    }
}
