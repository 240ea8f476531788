//! What code a process has at which address.

use std::cell::OnceCell;

use rustc_hash::{FxHashMap, FxHashSet};
use wrack_isolated_hosts::Mapping;
use wrack_tracee::Tid;

use super::Site;
use super::jvm::{Blob, Jvm};
use super::module::Modules;
use super::node::PerfMap;

/// What walks have learned about a process.
#[derive(Default)]
pub struct Space {
    /// Those that it can execute, in the order of their addresses.
    regions: Vec<Region>,
    /// Return addresses that are in none of them. The first walk that met one has looked again.
    strays: FxHashSet<u64>,
    /// By the address of a Python code object or a Java method, and a position in its code.
    pub sites: FxHashMap<(u64, u64), Site>,
    /// The generated code of a JVM, by return addresses in it.
    pub blobs: FxHashMap<u64, Blob>,
    pub jvm: OnceCell<Option<Jvm>>,
    pub perf_map: PerfMap,
}

struct Region {
    mapping: Mapping,
    /// Its file, once a walk has needed that.
    file: OnceCell<Option<Loaded>>,
}

/// A file in a process.
#[derive(Clone, Copy, PartialEq, Eq)]
pub struct Loaded {
    /// Its position in [`Modules`].
    pub module: usize,
    /// What its addresses in the process have more than those in the file, modulo 2⁶⁴.
    pub bias: u64,
}

pub enum Code {
    File(Loaded),
    /// The process has made it, or its file is gone.
    Generated,
}

impl Space {
    /// Forgets what the process may have replaced.
    pub fn forget(&mut self) {
        self.regions.clear();
        self.strays.clear();
        self.sites.clear();
        self.blobs.clear();
    }

    pub(crate) fn code_at(
        &mut self,
        address: u64,
        tid: Tid,
        modules: &mut Modules,
    ) -> Option<Code> {
        if self.region_at(address).is_none() && !self.strays.contains(&address) {
            let code = Mapping::all_of(tid.0).ok()?.into_iter().filter(|it| it.is_code);
            self.regions = code.map(|mapping| Region { mapping, file: OnceCell::new() }).collect();
        }
        let Some(region) = self.region_at(address) else {
            self.strays.insert(address);
            return None;
        };
        Some(region.file(tid, modules).map_or(Code::Generated, Code::File))
    }

    /// The library with this name, if the process has loaded it.
    pub fn library(&self, name: &str, tid: Tid, modules: &mut Modules) -> Option<Loaded> {
        self.regions.iter().find(|region| region.mapping.file_name() == name)?.file(tid, modules)
    }

    fn region_at(&self, address: u64) -> Option<&Region> {
        let before = self.regions.partition_point(|it| it.mapping.addresses.end <= address);
        self.regions.get(before).filter(|region| region.mapping.addresses.contains(&address))
    }
}

impl Region {
    fn file(&self, tid: Tid, modules: &mut Modules) -> Option<Loaded> {
        *self.file.get_or_init(|| {
            let Mapping { addresses, offset, path, .. } = &self.mapping;
            let module = path.starts_with('/').then(|| modules.open(tid, &self.mapping))??;
            // The first and the last page can have bytes of other segments, or of none.
            let middle = (addresses.end - addresses.start) / 2;
            let mut near = (0..=middle).rev().step_by(16).chain(middle..2 * middle);
            let bias = near.find_map(|distance| {
                let address = modules[module].image.address_of(offset + distance)?;
                Some((addresses.start + distance).wrapping_sub(address))
            })?;
            Some(Loaded { module, bias })
        })
    }
}
