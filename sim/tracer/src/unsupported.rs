//! The functions of `linux` on other platforms. There is never a [`Tracer`].

use std::convert::Infallible;
use std::io;

use redrill_process::{Ended, Launch};

use crate::{Host, Network, ProgramId, SocketId, Stuck};

pub struct Tracer(Infallible);

impl Tracer {
    pub fn new(_: Host) -> io::Result<Self> {
        let why = "programs run in the simulation only on Linux on x86-64";
        Err(io::Error::new(io::ErrorKind::Unsupported, why))
    }

    pub fn start(&mut self, _: ProgramId, _: &Launch, _: u64) -> io::Result<()> {
        match self.0 {}
    }

    pub fn run(&mut self, _: u64, _: &mut dyn Network) -> Result<(), Stuck> {
        match self.0 {}
    }

    pub fn next_us(&self) -> u64 {
        match self.0 {}
    }

    pub fn notice(&mut self, _: SocketId) {}

    pub fn pause(&mut self, _: ProgramId, _: bool) {}

    pub fn terminate(&mut self, _: ProgramId) {}

    pub fn kill(&mut self, _: ProgramId, _: &mut dyn Network) {}

    pub fn take_output(&mut self, _: ProgramId) -> Vec<u8> {
        match self.0 {}
    }

    pub fn ended(&self, _: ProgramId) -> Option<Ended> {
        match self.0 {}
    }

    pub fn is_stopped(&self, _: ProgramId) -> bool {
        match self.0 {}
    }

    pub fn refused(&self, _: ProgramId) -> &[String] {
        match self.0 {}
    }
}
