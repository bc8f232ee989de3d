//! The kinds of sentences, as the source has them, and which of them a text contains.

use std::fmt;

/// The most sentences of one kind.
const MOST_SENTENCES: usize = 4;

pub(super) struct Templates(Vec<Template>);

struct Template {
    file: String,
    text: String,
    parts: Vec<Part>,
    /// With the name of its drill.
    example: Option<(String, String)>,
}

enum Part {
    Words(String),
    /// A name or a figure, within one sentence.
    Value,
    /// `{words}` is a quote, and may have several sentences.
    Quote,
}

impl Templates {
    pub(super) fn read(folder: &str) -> Self {
        let mut paths: Vec<_> = std::fs::read_dir(folder)
            .unwrap()
            .map(|entry| entry.unwrap().path())
            .collect();
        paths.sort();
        let each = paths.iter().flat_map(|path| {
            let file = path.file_stem().unwrap().to_str().unwrap();
            let source = std::fs::read_to_string(path).unwrap().replace("\\\"", "\0");
            let calls = source.split("say!(").skip(1);
            let texts = calls.map(|call| call.split('"').nth(1).unwrap().replace('\0', "\""));
            texts
                .map(|text| Template::new(file, text))
                .collect::<Vec<_>>()
        });
        Self(each.collect())
    }

    /// Each sentence counts for the template that has most of its words.
    pub(super) fn find_examples(&mut self, text: &str, drill: &str) {
        let sentences: Vec<&str> = text.split_inclusive(". ").collect();
        let mut rest = &sentences[..];
        while !rest.is_empty() {
            let candidates: Vec<String> = (1..=rest.len().min(MOST_SENTENCES))
                .map(|count| rest[..count].concat())
                .collect();
            let fitting = self.0.iter_mut().filter_map(|template| {
                let index = candidates
                    .iter()
                    .position(|candidate| fits(&template.parts, candidate.trim_end()))?;
                Some((template, index))
            });
            let best = fitting.max_by_key(|(template, _)| template.letters());
            let last = best.map_or(0, |(template, index)| {
                template
                    .example
                    .get_or_insert((candidates[index].trim_end().to_owned(), drill.to_owned()));
                index
            });
            rest = &rest[last + 1..];
        }
    }

    pub(super) fn without_example(&self) -> Vec<&str> {
        let missing = self.0.iter().filter(|template| template.example.is_none());
        missing.map(|template| template.text.as_str()).collect()
    }
}

impl Template {
    fn new(file: &str, text: String) -> Self {
        let mut parts = Vec::new();
        for piece in text.split_inclusive('}') {
            let (words, value) = piece
                .split_once('{')
                .map_or((piece, None), |(words, value)| (words, Some(value)));
            parts.push(Part::Words(words.to_owned()));
            parts.extend(value.map(|name| {
                if name == "words}" {
                    Part::Quote
                } else {
                    Part::Value
                }
            }));
        }
        Self {
            file: file.to_owned(),
            text,
            parts,
            example: None,
        }
    }

    fn letters(&self) -> usize {
        self.parts
            .iter()
            .map(|part| {
                if let Part::Words(words) = part {
                    words.len()
                } else {
                    0
                }
            })
            .sum()
    }
}

fn fits(parts: &[Part], text: &str) -> bool {
    let Some((first, later)) = parts.split_first() else {
        return text.is_empty();
    };
    let longest = match first {
        Part::Words(words) => {
            return text
                .strip_prefix(words)
                .is_some_and(|rest| fits(later, rest));
        }
        Part::Value => text.find(". ").unwrap_or(text.len()),
        Part::Quote => text.len(),
    };
    (0..=longest).any(|end| text.get(end..).is_some_and(|rest| fits(later, rest)))
}

impl fmt::Display for Templates {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        for own in self.0.chunk_by(|one, next| one.file == next.file) {
            writeln!(out, "# {}\n", own[0].file)?;
            for (sentence, drill) in own.iter().flat_map(|template| &template.example) {
                writeln!(out, "{sentence}  [{drill}]")?;
            }
            writeln!(out)?;
        }
        Ok(())
    }
}

#[test]
fn a_sentence_counts_only_for_its_own_kind() {
    let all = [
        "{who} {is} down.",
        "{who} shut{s} down.",
        "{} took over. It serves.",
    ];
    let mut templates = Templates(all.map(|text| Template::new("", text.to_owned())).into());
    templates.find_examples("m1 shuts down. r1 took over.", "drill");
    assert_eq!(templates.without_example(), [all[0], all[2]]);
}
