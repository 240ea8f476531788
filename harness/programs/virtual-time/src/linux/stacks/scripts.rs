//! The frames that runtimes have shown: those of Python, JavaScript and Java.

use std::ops::Index;

use rustc_hash::FxHashMap;
use wrack_history::SmolStr;
use wrack_sim::chance::Digest;

use super::Site;
use super::origin::Origin;

/// A line of a function. What is not known is empty or 0.
#[derive(Clone, PartialEq, Eq, Hash)]
pub struct Script {
    pub function: SmolStr,
    pub file: SmolStr,
    pub line: u32,
    pub origin: Origin,
}

/// Each of them once, with a digest that does not depend on the folder of its file.
#[derive(Default)]
pub struct Scripts {
    all: Vec<(Script, u64)>,
    positions: FxHashMap<Script, usize>,
}

impl Scripts {
    pub fn site(&mut self, script: Script) -> Site {
        Site::Script(*self.positions.entry(script).or_insert_with_key(|script| {
            let Script { function, file, line, .. } = script;
            let digest = Digest::of(&(function.as_str(), file.rsplit('/').next(), line));
            self.all.push((script.clone(), digest));
            self.all.len() - 1
        }))
    }

    pub fn digest(&self, position: usize) -> u64 {
        self.all[position].1
    }
}

impl Index<usize> for Scripts {
    type Output = Script;

    fn index(&self, position: usize) -> &Script {
        &self.all[position].0
    }
}
