//! Reads fields of Kubernetes objects. A field that is missing, or has another type, is empty.

use serde_json::Value;

pub(super) trait Fields {
    /// The field with a path such as `spec.template`.
    fn at(&self, path: &str) -> &Value;

    fn text(&self, path: &str) -> &str {
        self.at(path).as_str().unwrap_or_default()
    }

    fn list(&self, path: &str) -> &[Value] {
        self.at(path).as_array().map_or(&[], Vec::as_slice)
    }

    fn texts(&self, path: &str) -> Vec<&str> {
        self.list(path).iter().filter_map(Value::as_str).collect()
    }

    /// The words of a command. JSON can have a number among them.
    fn words(&self, path: &str) -> Vec<String> {
        let text = |word: &Value| {
            word.as_str()
                .map_or_else(|| word.to_string(), str::to_owned)
        };
        self.list(path).iter().map(text).collect()
    }

    fn has(&self, path: &str) -> bool {
        !self.at(path).is_null()
    }

    /// The numbers of Kubernetes have 32 bits. Some tools write 5 as `5.0`.
    fn number(&self, path: &str) -> Option<u32> {
        let value = self.at(path);
        let number = value.as_f64().or_else(|| value.as_str()?.parse().ok())?;
        let fits = number.fract() == 0.0 && (0.0..=f64::from(u32::MAX)).contains(&number);
        fits.then_some(number as u32)
    }

    fn is_true(&self, path: &str) -> bool {
        self.at(path) == true
            || ["true", "yes", "on"].contains(&self.text(path).to_lowercase().as_str())
    }

    fn is(&self, kind: &str) -> bool {
        self.text("kind") == kind
    }

    fn name(&self) -> &str {
        self.text("metadata.name")
    }

    /// A manifest without one fits every namespace.
    fn is_in(&self, namespace: &str) -> bool {
        let own = self.text("metadata.namespace");
        own == namespace || own.is_empty() || namespace.is_empty()
    }
}

impl Fields for Value {
    fn at(&self, path: &str) -> &Value {
        let names = path.split('.').filter(|it| !it.is_empty());
        names.fold(self, |value, name| &value[name])
    }
}

/// The item of a list that has this `name`.
pub(super) fn named<'a>(list: &'a [Value], name: &str) -> Option<&'a Value> {
    list.iter().find(|it| it.text("name") == name)
}

/// Whether an API server could accept this as a name, or as a part of a label. No other text gets into a drill.
pub(super) fn is_name(text: &str) -> bool {
    text.starts_with(|it: char| it.is_ascii_alphanumeric())
        && (text.chars()).all(|it| it.is_ascii_alphanumeric() || "-_./".contains(it))
}

/// Whether a `LabelSelector` selects an object with these labels. An empty one selects all, a missing one none.
pub(super) fn selects(selector: &Value, labels: &Value) -> bool {
    selector.is_object()
        && has_all(labels, &selector["matchLabels"])
        && selector
            .list("matchExpressions")
            .iter()
            .all(|it| fulfils(labels, it))
}

pub(super) fn has_all(labels: &Value, wanted: &Value) -> bool {
    let mut wanted = wanted.as_object().into_iter().flatten();
    wanted.all(|(key, value)| labels[key] == *value)
}

fn fulfils(labels: &Value, expression: &Value) -> bool {
    let value = labels[expression.text("key")].as_str();
    let values = expression.texts("values");
    let number = |text: Option<&str>| text?.parse::<i64>().ok();
    let numbers = number(value).zip(number(values.first().copied()));
    match expression.text("operator") {
        "In" => value.is_some_and(|it| values.contains(&it)),
        "NotIn" => !value.is_some_and(|it| values.contains(&it)),
        "Exists" => value.is_some(),
        "DoesNotExist" => value.is_none(),
        "Gt" => numbers.is_some_and(|(own, limit)| own > limit),
        "Lt" => numbers.is_some_and(|(own, limit)| own < limit),
        _ => false,
    }
}
