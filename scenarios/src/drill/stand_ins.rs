//! Drills that redrill writes get other passwords than those of the user.

use redrill_sim::scenario::passwords;
use toml::{Table, Value};

pub const FIRST: &str = "password-1";
pub const SECOND: &str = "password-2";

/// Replaces the passwords of a drill by `password-1`, `password-2` and so on. Equal ones stay equal, so the same nodes
/// and clients can authenticate as before.
pub fn replace_passwords(drill: &mut Table) {
    replace_in_all([drill]);
}

/// The same for parts that run together, such as a cluster and steps.
pub(crate) fn replace_in_all<'a>(tables: impl IntoIterator<Item = &'a mut Table>) {
    let mut known: Vec<String> = Vec::new();
    let mut stand_in = |password: &str| {
        let index = known.iter().position(|it| it == password);
        let index = index.unwrap_or_else(|| {
            known.push(password.to_owned());
            known.len() - 1
        });
        format!("password-{}", index + 1)
    };
    for table in tables {
        replace_in_table(table, &mut stand_in);
    }
}

fn replace_in_table(table: &mut Table, stand_in: &mut dyn FnMut(&str) -> String) {
    for (key, value) in table {
        replace(key, value, stand_in);
    }
}

fn replace(key: &str, value: &mut Value, stand_in: &mut dyn FnMut(&str) -> String) {
    match value {
        Value::Table(table) => replace_in_table(table, stand_in),
        Value::Array(all) => all.iter_mut().for_each(|it| replace(key, it, stand_in)),
        Value::String(line) if key == "run" => {
            let found = passwords::in_command(line);
            *line = passwords::replace(line, &found, |it| stand_in(&passwords::unquoted(it)));
        }
        Value::String(rules) if key == "user" => {
            let replaced = rules.split(' ').map(|rule| match rule.split_at_checked(1) {
                Some((sign @ (">" | "<"), password)) => format!("{sign}{}", stand_in(password)),
                Some(_) | None => rule.to_owned(),
            });
            *rules = Vec::from_iter(replaced).join(" ");
        }
        _ if !passwords::is_directive(key) => {}
        Value::String(password) if password.is_empty() => {}
        Value::String(password) => *password = stand_in(password),
        Value::Integer(_) | Value::Float(_) | Value::Boolean(_) | Value::Datetime(_) => {
            *value = stand_in(&value.to_string()).into();
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn equal_passwords_get_equal_stand_ins() {
        let drill = |[one, in_command, other]: [&str; 3]| -> Table {
            let config =
                format!("masterauth = {one}\nr1.requirepass = {other}\nr2.requirepass = ''");
            let step = format!("run = \"CONFIG SET requirepass {in_command}\"");
            format!("[config]\n{config}\n[[step]]\n{step}")
                .parse()
                .unwrap()
        };
        let mut replaced = drill(["'a b'", "'a b'", "1234"]);
        replace_passwords(&mut replaced);
        assert_eq!(
            replaced,
            drill(["'password-1'", "password-1", "'password-2'"])
        );
    }
}
