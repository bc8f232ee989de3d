//! The functions of `linux` on other platforms. There is never a [`Process`].

use std::convert::Infallible;
use std::io;
use std::path::PathBuf;

use redrill_shim::Shared;

use crate::{Ended, Launch, Turn};

pub fn output_of(_: &Launch) -> io::Result<Vec<u8>> {
    Err(io::ErrorKind::Unsupported.into())
}

pub struct OneCore;

impl OneCore {
    #[must_use]
    pub fn take() -> Self {
        Self
    }
}

pub struct Process(Infallible);

impl Process {
    pub fn start(_: &Launch, _: &[u8], _: impl FnOnce(&Shared)) -> io::Result<Self> {
        Err(io::ErrorKind::Unsupported.into())
    }

    pub fn id(&self) -> u32 {
        match self.0 {}
    }

    pub fn shared(&self) -> &Shared {
        match self.0 {}
    }

    pub fn give_turn(&self, _: usize) {}

    pub fn wait_for_turn(&self, _: u32) -> Turn {
        match self.0 {}
    }

    pub fn kill_child(&self, _: u32) {}

    pub fn signal(&self, _: u32, _: u32, _: i32) -> bool {
        match self.0 {}
    }

    pub fn file_of(&self, _: u32, _: i32) -> PathBuf {
        match self.0 {}
    }

    pub fn read_output(&mut self, _: &mut Vec<u8>) {}

    pub fn end(&mut self) -> Ended {
        match self.0 {}
    }
}
