//! Reads YAML into the values of JSON. All scalars become texts, because the reader of a field knows its type.
//!
//! We build the values from the parser's events, so that we can limit the depth and the copies that aliases make.

use rustc_hash::FxHashMap;
use saphyr_parser::{Event, Parser, ScalarStyle};
use serde_json::{Map, Value};

/// The limit of `serde_json`. Dropping a value recurses.
const MOST_DEPTH: usize = 128;

/// For all copies of anchored values.
const MOST_COPIED_BYTES: usize = 20_000_000;

/// It quotes nothing of the text.
pub(super) struct BadYaml {
    pub(super) line: usize,
    pub(super) problem: String,
}

#[derive(Clone)]
struct Measured {
    value: Value,
    bytes: usize,
    depth: usize,
}

/// A list or a map whose end has not come yet.
struct Open {
    so_far: Measured,
    anchor: usize,
    key: Option<String>,
}

#[derive(Default)]
struct Builder {
    documents: Vec<Value>,
    open: Vec<Open>,
    anchors: FxHashMap<usize, Measured>,
    copied_bytes: usize,
}

pub(super) fn documents(text: &str) -> Result<Vec<Value>, BadYaml> {
    let mut builder = Builder::default();
    for event in Parser::new_from_str(text) {
        let (event, span) = event.map_err(|error| BadYaml {
            line: error.marker().line(),
            problem: error
                .info()
                .split(": `")
                .next()
                .unwrap_or_default()
                .to_owned(),
        })?;
        builder.take(event).map_err(|problem| BadYaml {
            line: span.start.line(),
            problem: problem.to_owned(),
        })?;
    }
    Ok(builder.documents)
}

impl Measured {
    fn new(value: Value) -> Self {
        let bytes = size_of::<Value>() + value.as_str().map_or(0, str::len);
        Self {
            value,
            bytes,
            depth: 0,
        }
    }
}

impl Builder {
    fn take(&mut self, event: Event<'_>) -> Result<(), &'static str> {
        match event {
            Event::Scalar(text, style, anchor, _) => {
                let is_null = style == ScalarStyle::Plain && ["", "~", "null"].contains(&&*text);
                let value = if is_null { Value::Null } else { text.into() };
                self.add(Measured::new(value), anchor)
            }
            Event::Alias(anchor) => {
                let copy = self.anchors.get(&anchor).cloned();
                let copy = copy.ok_or("an alias is inside its own anchor")?;
                self.count_copy(&copy)?;
                self.add(copy, 0)
            }
            Event::SequenceStart(anchor, _) => self.begin(Value::Array(Vec::new()), anchor),
            Event::MappingStart(anchor, _) => self.begin(Map::new().into(), anchor),
            Event::SequenceEnd | Event::MappingEnd => {
                (self.open.pop()).map_or(Ok(()), |it| self.add(it.so_far, it.anchor))
            }
            Event::Nothing
            | Event::StreamStart
            | Event::StreamEnd
            | Event::DocumentStart(_)
            | Event::DocumentEnd => Ok(()),
        }
    }

    fn count_copy(&mut self, copy: &Measured) -> Result<(), &'static str> {
        self.copied_bytes += copy.bytes;
        (self.copied_bytes <= MOST_COPIED_BYTES)
            .then_some(())
            .ok_or("its aliases make more than 20 MB of copies")
    }

    fn check_depth(&self, more: usize) -> Result<(), &'static str> {
        (self.open.len() + more <= MOST_DEPTH)
            .then_some(())
            .ok_or("it is nested too deeply")
    }

    fn begin(&mut self, empty: Value, anchor: usize) -> Result<(), &'static str> {
        let so_far = Measured::new(empty);
        self.open.push(Open {
            so_far,
            anchor,
            key: None,
        });
        self.check_depth(0)
    }

    fn add(&mut self, new: Measured, anchor: usize) -> Result<(), &'static str> {
        self.check_depth(new.depth)?;
        if anchor > 0 {
            self.count_copy(&new)?;
            self.anchors.insert(anchor, new.clone());
        }
        let Some(Open { so_far, key, .. }) = self.open.last_mut() else {
            self.documents.push(new.value);
            return Ok(());
        };
        so_far.bytes += new.bytes;
        so_far.depth = so_far.depth.max(new.depth + 1);
        match (&mut so_far.value, key.take()) {
            (Value::Array(items), _) => items.push(new.value),
            (Value::Object(map), Some(key)) if key == "<<" => merge(map, new.value),
            (Value::Object(map), Some(key)) => _ = map.insert(key, new.value),
            _ => *key = Some(new.value.as_str().unwrap_or_default().to_owned()),
        }
        Ok(())
    }
}

/// `<<: *defaults`, or a list of them.
fn merge(map: &mut Map<String, Value>, defaults: Value) {
    if let Value::Array(each) = defaults {
        each.into_iter().for_each(|it| merge(map, it));
    } else if let Value::Object(defaults) = defaults {
        for (key, value) in defaults {
            map.entry(key).or_insert(value);
        }
    }
}
