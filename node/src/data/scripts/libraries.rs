//! Libraries of functions. Unlike scripts, they are data: snapshots and replicas have them.

use std::rc::Rc;

use redrill_cluster::LogLevel;

use super::{Script, shebang};
use crate::data::Data;
use crate::lua::{Kind, Progress, Registered, Request, STEPS_PER_MS};
use crate::word::Word;

/// How long the code of a library may run (`LOAD_TIMEOUT_MS`).
const LOAD_TIMEOUT_MS: i64 = 500;

#[derive(Debug)]
pub(crate) struct Library {
    pub(crate) name: String,
    pub(crate) source: Word,
    pub(crate) functions: Vec<Registered>,
}

/// In the order in which they were loaded.
#[derive(Clone, Debug, Default)]
pub(crate) struct Libraries(Vec<Rc<Library>>);

impl Library {
    /// Runs the code of a library, to learn its functions.
    pub(crate) fn new(data: &mut Data, source: &Word) -> Result<Self, String> {
        let (name, body) = shebang::of_library(source)?;
        let interpreter = data
            .scripts
            .interpreter(Kind::Function, data.config.engine)?;
        let code = (interpreter.compile(body))
            .map_err(|error| format!("Error compiling function: {error}"))?;
        let mut job = interpreter.load(code);
        job.grant(LOAD_TIMEOUT_MS * STEPS_PER_MS);
        let functions = loop {
            match job.resume(None) {
                Progress::Ended(result) => break result,
                Progress::Asks(Request::Log(level, line)) => data.log(level, line),
                // Such code cannot call commands.
                Progress::Asks(_) => job.stop("FUNCTION LOAD timeout"),
            }
        };
        let functions =
            functions.map_err(|error| format!("Error registering functions: {error}"))?;
        if functions.is_empty() {
            return Err("No functions registered".to_owned());
        }
        let source = source.clone();
        Ok(Self {
            name,
            source,
            functions,
        })
    }

    pub(crate) fn name_in(source: &[u8]) -> Result<String, String> {
        shebang::of_library(source).map(|(name, _)| name)
    }

    fn function(&self, name: &[u8]) -> Option<&Registered> {
        (self.functions.iter()).find(|function| name.eq_ignore_ascii_case(function.name.as_bytes()))
    }
}

impl Libraries {
    pub(crate) fn iter(&self) -> impl ExactSizeIterator<Item = &Library> {
        self.0.iter().map(|library| &**library)
    }

    pub(crate) fn sources(&self) -> Vec<Word> {
        self.iter().map(|library| library.source.clone()).collect()
    }

    pub(crate) fn function_count(&self) -> usize {
        self.iter().map(|library| library.functions.len()).sum()
    }

    pub(crate) fn function(&self, name: &[u8]) -> Option<Script> {
        let function = self.iter().find_map(|library| library.function(name))?;
        Some(Script {
            kind: Kind::Function,
            name: function.name.clone(),
            flags: Some(function.flags),
            code: function.code.clone(),
        })
    }

    /// Returns whether there was such a library.
    pub(crate) fn remove(&mut self, name: &[u8]) -> bool {
        let index = self
            .iter()
            .position(|library| library.name.as_bytes() == name);
        index.map(|index| self.0.remove(index)).is_some()
    }

    pub(crate) fn add(&mut self, new: Library) -> Result<(), String> {
        if self.iter().any(|library| library.name == new.name) {
            return Err(format!("Library {} already exists", new.name));
        }
        let mut names = new.functions.iter().map(|function| &function.name);
        if let Some(name) = names.find(|name| self.function(name.as_bytes()).is_some()) {
            return Err(format!("Function {name} already exists"));
        }
        self.0.push(Rc::new(new));
        Ok(())
    }
}

/// Replaces all libraries with those of a snapshot. If one does not run here, we keep its source
/// without functions, so that the next snapshot still has it.
pub(crate) fn load_libraries(data: &mut Data, sources: &[Word]) {
    data.scripts.libraries.0.clear();
    for source in sources {
        let library = Library::new(data, source).unwrap_or_else(|error| {
            let name = Library::name_in(source).unwrap_or_default();
            let line =
                format!("Failed loading library '{name}', so its functions are missing: {error}");
            data.log(LogLevel::Warning, line);
            Library {
                name,
                source: source.clone(),
                functions: Vec::new(),
            }
        });
        data.scripts.libraries.0.push(Rc::new(library));
    }
}
