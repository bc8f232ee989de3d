//! Keeps a simulator and its servers on one core. Only one of them runs at a time, and a turn that passes between two cores
//! takes several times as long.

use std::sync::{Mutex, PoisonError};

/// The cores of the simulations that run in this process.
static TAKEN: Mutex<Vec<usize>> = Mutex::new(Vec::new());

/// While it exists, this thread and the processes that it starts run on one core.
pub struct OneCore {
    core: Option<usize>,
    before: libc::cpu_set_t,
}

impl OneCore {
    /// Takes the least used core, and of those the present one. If the kernel refuses, runs are only slower.
    #[must_use]
    pub fn take() -> Self {
        let mut taken = TAKEN.lock().unwrap_or_else(PoisonError::into_inner);
        // SAFETY: a set of zeros is valid, all indexes are below `CPU_SETSIZE`, and the calls get the size of the sets.
        unsafe {
            let (mut before, mut one) = (std::mem::zeroed(), std::mem::zeroed());
            libc::sched_getaffinity(0, size_of::<libc::cpu_set_t>(), &mut before);
            let present = libc::sched_getcpu() as usize;
            let allowed =
                (0..libc::CPU_SETSIZE as usize).filter(|core| libc::CPU_ISSET(*core, &before));
            let users = |core: &usize| taken.iter().filter(|it| *it == core).count();
            let core = allowed.min_by_key(|core| (users(core), *core != present));
            if let Some(core) = core {
                libc::CPU_SET(core, &mut one);
                libc::sched_setaffinity(0, size_of::<libc::cpu_set_t>(), &one);
                taken.push(core);
            }
            Self { core, before }
        }
    }
}

impl Drop for OneCore {
    fn drop(&mut self) {
        let mut taken = TAKEN.lock().unwrap_or_else(PoisonError::into_inner);
        if let Some(index) = taken.iter().position(|core| Some(*core) == self.core) {
            taken.swap_remove(index);
            // SAFETY: the call gets the size of the set.
            unsafe { libc::sched_setaffinity(0, size_of::<libc::cpu_set_t>(), &self.before) };
        }
    }
}
