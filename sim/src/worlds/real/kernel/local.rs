//! Connections of a client's program that do not lead to a node: to itself, to the conductor, or to a service that the
//! simulation does not have.

use std::net::SocketAddr;

use bytes::BytesMut;
use redrill_process::Role;

use super::errno::{ECONNREFUSED, EMFILE};
use super::objects::{Object, PipeEnd};
use super::{Kernel, ObjectId, Outside};
use crate::worlds::live::Conductor;
use crate::worlds::real::addresses::CONTROL;

/// The connections to the conductor.
#[derive(Default)]
pub(super) struct Control {
    opened: u64,
    /// The number of each, our end, and what we have read from it.
    open: Vec<(u64, ObjectId, BytesMut)>,
}

impl Kernel {
    /// The result of `connect`; `None` if it must use the network.
    pub(super) fn connect_locally(
        &mut self,
        object: ObjectId,
        to: SocketAddr,
        outside: &Outside<'_>,
    ) -> Option<i64> {
        let is_fresh = matches!(self.objects.get(object), Some(Object::Fresh { .. }));
        if self.role == Role::Server || !is_fresh || outside.addresses.is_of_cluster(to) {
            return None;
        }
        let is_own = to.ip().is_loopback() || to.ip().is_unspecified();
        let listener = self.objects.listener_at(to.port()).filter(|_| is_own);
        if listener.is_none() && to != CONTROL {
            self.refuse(format!("connect to {to}"));
            return Some(ECONNREFUSED);
        }
        let end = |other| {
            Object::Pipe(PipeEnd {
                other: Some(other),
                ..PipeEnd::default()
            })
        };
        let Some(other) = self.objects.insert(end(object)) else {
            return Some(EMFILE);
        };
        *self.objects.get_mut(object)? = end(other);
        if let Some(Object::Listener { waiting, .. }) =
            listener.and_then(|it| self.objects.get_mut(it))
        {
            waiting.push_back(other);
        } else {
            self.control.opened += 1;
            self.control
                .open
                .push((self.control.opened, other, BytesMut::new()));
        }
        listener
            .into_iter()
            .chain([object])
            .for_each(|it| self.touch(it));
        Some(0)
    }

    /// Passes the requests of the program to the conductor, and its responses back.
    pub(in crate::worlds::real) fn pass_requests(
        &mut self,
        conductor: &mut dyn Conductor,
        outside: &mut Outside<'_>,
    ) {
        let mut open = std::mem::take(&mut self.control.open);
        open.retain_mut(|(number, ours, request)| {
            let Some(end) = self.objects.pipe_end(*ours) else {
                return false;
            };
            let (arrived, theirs) = (end.received.split(), end.other);
            request.extend_from_slice(&arrived);
            if let Some(theirs) = theirs {
                if !arrived.is_empty() {
                    self.touch(theirs);
                }
                let Some(response) = conductor.respond(*number, request) else {
                    return true;
                };
                if let Some(end) = self.objects.pipe_end(theirs) {
                    end.received.extend_from_slice(&response);
                }
            }
            self.destroy(*ours, outside);
            false
        });
        self.control.open = open;
    }
}
