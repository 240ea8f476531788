//! Lets the root of a container become other users, although the kernel gives an ordinary user only one id.
//!
//! To the kernel, its programs stay root and own all files. A tracer answers the calls that read or change ids, and shows each
//! file as one of the user who asks. `chown` succeeds without an effect. Source: credentials(7).

use nix::libc::{self, EFAULT, EINVAL, EPERM};
use syscalls::Sysno;
use wrack_tracee::{CODE_64, Registers, Rule, Stops, Test, Tid};

/// An argument with this value leaves an id as it is.
const UNCHANGED: u32 = u32::MAX;
const GROUPS_MAX: usize = 65_536;
/// The calls that always stop.
const CALLS: &str = "newfstatat fstat statx stat lstat getuid geteuid getgid getegid getresuid \
    getresgid getgroups setuid setgid setreuid setregid setresuid setresgid setfsuid setfsgid \
    setgroups chown fchown lchown fchownat";

/// The users and groups that a thread sees as its own. The default is root.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Identity {
    users: Ids,
    groups: Ids,
    further_groups: Vec<u32>,
    /// Whether it has asked to keep the rights of root until its next program.
    keeps_rights: bool,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
struct Ids {
    real: u32,
    effective: u32,
    saved: u32,
}

/// What becomes of a system call.
#[derive(Debug, PartialEq, Eq)]
pub enum Treatment {
    /// The kernel executes it.
    Kernel,
    /// It returns this; a negative number is an error.
    Return(i64),
    /// The kernel executes it with these arguments. If it succeeds, [`Identity::complete`] follows.
    Execute([u64; 6]),
}

impl Identity {
    /// The calls that need a [`Treatment`].
    pub fn rules() -> Vec<Rule> {
        let always = CALLS.split(' ').map(|name| (name.parse().expect("it exists"), Stops::Always));
        let some = [
            (Sysno::prctl, Stops::If(0, Test::OneOf(&[libc::PR_SET_KEEPCAPS]))),
            (Sysno::getsockopt, Stops::If(2, Test::OneOf(&[libc::SO_PEERCRED]))),
        ];
        always.chain(some).map(|(call, stops)| Rule { number: call as u32, stops }).collect()
    }

    /// The user and the group to which all files seem to belong.
    pub fn owner(&self) -> [u32; 2] {
        [self.users.effective, self.groups.effective]
    }

    /// The thread has replaced its program.
    pub fn begin_program(&mut self) {
        self.keeps_rights = false;
        self.users.saved = self.users.effective;
        self.groups.saved = self.groups.effective;
    }

    /// Decides the call before which a thread has stopped with these registers.
    pub fn treat(&mut self, tid: Tid, registers: &Registers) -> Treatment {
        let Some((call, mut arguments)) = call_of(registers) else { return Treatment::Kernel };
        let [first, second, third] = [0, 1, 2].map(|place| arguments[place] as u32);
        let is_root = self.users.effective == 0 || self.keeps_rights;
        let (users, groups) = (&mut self.users, &mut self.groups);
        let result = match call {
            Sysno::getuid => Ok(users.real),
            Sysno::getgid => Ok(groups.real),
            Sysno::geteuid | Sysno::setfsuid => Ok(users.effective),
            Sysno::getegid | Sysno::setfsgid => Ok(groups.effective),
            Sysno::getresuid => users.tell(tid, &arguments),
            Sysno::getresgid => groups.tell(tid, &arguments),
            Sysno::setuid => users.set_all(first, is_root),
            Sysno::setgid => groups.set_all(first, is_root),
            Sysno::setreuid => users.set_two([first, second], is_root),
            Sysno::setregid => groups.set_two([first, second], is_root),
            Sysno::setresuid => users.set([first, second, third], is_root),
            Sysno::setresgid => groups.set([first, second, third], is_root),
            Sysno::getgroups => self.tell_groups(tid, first as usize, arguments[1]),
            Sysno::setgroups if is_root => self.set_groups(tid, first as usize, arguments[1]),
            Sysno::setgroups => Err(EPERM),
            Sysno::chown | Sysno::fchown | Sysno::lchown | Sysno::fchownat => {
                // The kernel still says whether the file exists.
                let user = if call == Sysno::fchownat { 2 } else { 1 };
                arguments[user..][..2].fill(UNCHANGED.into());
                return Treatment::Execute(arguments);
            }
            Sysno::prctl if first.cast_signed() == libc::PR_SET_KEEPCAPS => {
                // The rights that it has kept already stay.
                self.keeps_rights = is_root && (second != 0 || users.effective != 0);
                return Treatment::Kernel;
            }
            _ if asks_for_peer(call, &arguments) => return Treatment::Execute(arguments),
            _ if place_of_owner(call, &arguments).is_some() && self.owner() != [0, 0] => {
                return Treatment::Execute(arguments);
            }
            _ => return Treatment::Kernel,
        };
        Treatment::Return(result.map_or_else(|error| -i64::from(error), i64::from))
    }

    /// Corrects the answer of a call that has succeeded. `owner_of` gives the [`Self::owner`] of a process, by its id as the
    /// thread knows it.
    pub fn complete(
        &self,
        tid: Tid,
        registers: &Registers,
        owner_of: impl FnOnce(i32) -> Option<[u32; 2]>,
    ) {
        let Some((call, arguments)) = call_of(registers) else { return };
        // The kernel has just written there, so that can only fail if the thread is being killed.
        if let Some(place) = place_of_owner(call, &arguments) {
            let _ = put(tid, place, &self.owner());
        } else if asks_for_peer(call, &arguments)
            && get(tid, arguments[4], 1).is_ok_and(|length| length == [12])
            && let Some(owner) = get(tid, arguments[3], 1).ok().and_then(|id| owner_of(id[0] as _))
        {
            let _ = put(tid, arguments[3] + 4, &owner);
        }
    }

    fn tell_groups(&self, tid: Tid, room: usize, place: u64) -> Result<u32, i32> {
        match room {
            0 => {}
            _ if room < self.further_groups.len() => return Err(EINVAL),
            _ => put(tid, place, &self.further_groups)?,
        }
        Ok(self.further_groups.len() as u32)
    }

    fn set_groups(&mut self, tid: Tid, count: usize, place: u64) -> Result<u32, i32> {
        self.further_groups =
            if count > GROUPS_MAX { Err(EINVAL) } else { get(tid, place, count) }?;
        Ok(0)
    }
}

impl Ids {
    fn all(self) -> [u32; 3] {
        [self.real, self.effective, self.saved]
    }

    fn tell(self, tid: Tid, places: &[u64]) -> Result<u32, i32> {
        self.all().iter().zip(places).try_for_each(|(id, at)| put(tid, *at, &[*id])).and(Ok(0))
    }

    /// Without the rights of root, a thread can only take ids that it has.
    fn set(&mut self, new: [u32; 3], is_root: bool) -> Result<u32, i32> {
        let old = self.all();
        if !is_root && new.iter().any(|id| *id != UNCHANGED && !old.contains(id)) {
            return Err(EPERM);
        }
        [self.real, self.effective, self.saved] =
            [0, 1, 2].map(|place| if new[place] == UNCHANGED { old[place] } else { new[place] });
        Ok(0)
    }

    fn set_all(&mut self, id: u32, is_root: bool) -> Result<u32, i32> {
        match id {
            UNCHANGED => Err(EINVAL),
            _ if is_root => self.set([id; 3], true),
            _ if [self.real, self.saved].contains(&id) => {
                self.set([UNCHANGED, id, UNCHANGED], true)
            }
            _ => Err(EPERM),
        }
    }

    fn set_two(&mut self, [real, effective]: [u32; 2], is_root: bool) -> Result<u32, i32> {
        if !is_root && ![UNCHANGED, self.real, self.effective].contains(&real) {
            return Err(EPERM);
        }
        let is_saved = real != UNCHANGED || ![UNCHANGED, self.real].contains(&effective);
        self.set([real, effective, UNCHANGED], is_root)?;
        self.set([UNCHANGED, UNCHANGED, if is_saved { self.effective } else { UNCHANGED }], true)
    }
}

fn call_of(it: &Registers) -> Option<(Sysno, [u64; 6])> {
    let call = Sysno::new(it.orig_rax as usize).filter(|_| it.cs == CODE_64)?;
    Some((call, [it.rdi, it.rsi, it.rdx, it.r10, it.r8, it.r9]))
}

/// Where a call of the family of `stat` stores the user, and behind it the group.
fn place_of_owner(call: Sysno, arguments: &[u64; 6]) -> Option<u64> {
    let (status, offset) = match call {
        Sysno::stat | Sysno::lstat | Sysno::fstat => (arguments[1], 28),
        Sysno::newfstatat => (arguments[2], 28),
        Sysno::statx => (arguments[4], 20),
        _ => return None,
    };
    status.checked_add(offset)
}

fn asks_for_peer(call: Sysno, [_, level, name, ..]: &[u64; 6]) -> bool {
    (call, *level as i32, *name as i32) == (Sysno::getsockopt, libc::SOL_SOCKET, libc::SO_PEERCRED)
}

fn put(tid: Tid, place: u64, ids: &[u32]) -> Result<(), i32> {
    tid.write(place, &Vec::from_iter(ids.iter().flat_map(|id| id.to_ne_bytes()))).or(Err(EFAULT))
}

fn get(tid: Tid, place: u64, count: usize) -> Result<Vec<u32>, i32> {
    let mut bytes = vec![0; 4 * count];
    tid.read(place, &mut bytes).ok().filter(|read| *read == 4 * count).ok_or(EFAULT)?;
    Ok(bytes.as_chunks().0.iter().map(|id| u32::from_ne_bytes(*id)).collect())
}
