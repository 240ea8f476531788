//! A program or library with the sites of its breakpoints, which all its processes share.

use std::collections::{BTreeMap, BTreeSet};

use wrack_history::SmolStr;
use wrack_history::fault::failpoints::FUNCTION;
use wrack_isolated_hosts::Mapping;
use wrack_symbols::{Function, Image, OwnCode};
use wrack_tracee::Tid;

use super::INT3;
use super::role::{Role, file_name};
use crate::{Measured, Setup};

/// The dynamic loader calls it when it has mapped libraries, before they run. Source: `link.h`.
const FOR_DEBUGGERS: &str = "_dl_debug_state";

pub struct File {
    /// Its inode, and the role that its name and its process have suggested.
    key: (u64, Role),
    pub path: String,
    /// Where it is on this machine, if that path is one of a container.
    pub origin: Option<String>,
    /// Those by which it was executed.
    pub names: BTreeSet<String>,
    pub role: Role,
    pub image: Option<Image>,
    is_measured: bool,
    /// Whether a process has not got its breakpoints.
    pub is_incomplete: bool,
    own: Option<OwnCode>,
    /// For each own function.
    is_entered: Vec<bool>,
    /// The breakpoints that no process needs any more, in the order of their first hits.
    pub spent: Vec<Site>,
    /// For each failpoint of the setup, the names of the functions that it can mean.
    pub meanings: Vec<BTreeSet<String>>,
    /// The failpoints at each address.
    pub failpoints: BTreeMap<u64, BTreeSet<SmolStr>>,
    for_debuggers: Option<u64>,
}

/// An instruction that can have a breakpoint.
#[derive(Clone, Copy, PartialEq, Eq)]
pub struct Site {
    /// In the file.
    pub address: u64,
    /// The byte that the breakpoint replaces.
    pub original: u8,
    pub is_failpoint: bool,
    pub is_of_loader: bool,
    /// The position of the own function that begins here.
    function: Option<usize>,
}

impl File {
    pub fn open(tid: Tid, mapping: &Mapping, role: Role, setup: &Setup) -> Self {
        let (root, path) = (format!("/proc/{}/root", tid.0), mapping.path.clone());
        let is_needed = role.is_own() || role == Role::Loader || !setup.failpoints.is_empty();
        let image = is_needed.then(|| Image::open(root.as_ref(), path.as_ref()).ok()).flatten();
        let is_interpreter = role.is_own() && image.as_ref().is_some_and(Image::is_interpreter);
        let (key, role) =
            ((mapping.inode, role), if is_interpreter { Role::Interpreter } else { role });
        let is_measured =
            setup.measures_functions && !matches!(role, Role::Loader | Role::OtherLibrary);
        let own = image.as_ref().filter(|_| is_measured && role.is_own()).and_then(Image::own_code);
        let loader = image.as_ref().filter(|_| role == Role::Loader);
        let mut file = Self {
            key,
            path,
            origin: None,
            names: BTreeSet::new(),
            role,
            is_measured,
            is_incomplete: false,
            is_entered: vec![false; own.as_ref().map_or(0, |own| own.functions.len())],
            own,
            spent: Vec::new(),
            meanings: Vec::new(),
            failpoints: BTreeMap::new(),
            for_debuggers: loader.and_then(|loader| loader.symbol(FOR_DEBUGGERS)),
            image,
        };
        setup.failpoints.iter().for_each(|failpoint| file.add_failpoint(failpoint));
        file
    }

    /// Code of others needs its full name, so that a short one means a function of the system.
    fn add_failpoint(&mut self, failpoint: &SmolStr) {
        let wanted = failpoint.strip_prefix(FUNCTION).unwrap_or(failpoint);
        let image = self.image.as_ref().filter(|_| self.role != Role::Shell);
        let mut found = image.map(|it| it.functions_named(wanted)).unwrap_or_default();
        found.retain(|(name, _)| self.role.is_own() || wanted.starts_with(name));
        let names: BTreeSet<_> = found.iter().map(|(name, _)| name.clone()).collect();
        if let Some(image) = image.filter(|_| names.len() == 1) {
            for (_, function) in &found {
                let here = self.failpoints.entry(image.passed_once_in(function)).or_default();
                here.insert(failpoint.clone());
            }
        }
        self.meanings.push(names);
    }

    pub fn is(&self, mapping: &Mapping, role: Role) -> bool {
        self.key == (mapping.inode, role) && self.path == mapping.path
    }

    /// What a process adds to the addresses of the file. The first page of a mapping can begin
    /// before its segment.
    pub(crate) fn bias_in(&self, mapping: &Mapping) -> Option<u64> {
        let (image, length) =
            (self.image.as_ref()?, mapping.addresses.end - mapping.addresses.start);
        let address = image.address_of_code(mapping.offset..mapping.offset + length)?;
        Some(mapping.addresses.start.wrapping_sub(address))
    }

    fn own_functions(&self) -> &[Function] {
        self.own.as_ref().map_or(&[], |own| &own.functions)
    }

    /// Where a new process gets breakpoints.
    pub fn armed(&self) -> impl Iterator<Item = Site> {
        let functions = self.own_functions().iter().zip(&self.is_entered);
        let entries = functions.filter(|(_, is_entered)| !**is_entered).map(|(it, _)| it.entry);
        let all = entries.chain(self.failpoints.keys().copied()).chain(self.for_debuggers);
        all.filter_map(|address| self.site_at(address))
    }

    /// `None` for a breakpoint of the program itself, and for a system call, which cannot be stepped.
    fn original_at(&self, address: u64) -> Option<u8> {
        match self.image.as_ref()?.bytes_at(address)? {
            [INT3, ..] | [0x0f, 0x05, ..] | [] => None,
            [first, ..] => Some(*first),
        }
    }

    pub(crate) fn site_at(&self, address: u64) -> Option<Site> {
        let function = self.own_functions().binary_search_by_key(&address, |it| it.entry).ok();
        let is_of_loader = self.for_debuggers == Some(address);
        let is_failpoint = self.failpoints.contains_key(&address) && !is_of_loader;
        let site = Site {
            address,
            original: self.original_at(address)?,
            is_failpoint,
            is_of_loader,
            function,
        };
        (function.is_some() || is_failpoint || is_of_loader).then_some(site)
    }

    pub(crate) fn note_entry(&mut self, site: Site) {
        let Some(function) = site.function else { return };
        if !std::mem::replace(&mut self.is_entered[function], true) && !site.is_failpoint {
            self.spent.push(site);
        }
    }

    pub fn name(&self) -> &str {
        file_name(&self.path)
    }

    pub fn measured(&self) -> Option<Measured> {
        let entered = match (self.role, &self.image, &self.own) {
            _ if !self.is_measured => return None,
            (Role::Interpreter, ..) => Err("interpreted: Wrack measures only compiled code"),
            (Role::Shell, ..) => Err("a shell"),
            (_, None, _) => Err("not readable"),
            (.., None) => Err("stripped: it needs its symbols or its debug package"),
            _ if self.is_incomplete => Err("its code cannot get breakpoints"),
            (.., Some(own)) => Ok((own.id(), self.is_entered.clone())),
        };
        // The name of a script says nothing about its interpreter.
        let is_named = self.role == Role::Program && !self.names.is_empty();
        let names =
            if is_named { self.names.iter().cloned().collect() } else { vec![self.name().into()] };
        let path = self.origin.as_ref().unwrap_or(&self.path).clone();
        Some(Measured { path, names, entered: entered.map_err(Into::into) })
    }
}
