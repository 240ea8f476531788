//! Finds the Java methods that a process executes, by the counters that HotSpot keeps for its compilers.

use rustc_hash::FxHashMap;
use wrack_history::duration::{MILLISECOND, SECOND};
use wrack_tracee::Watch;

use super::budget::{INSTRUCTION_US, METHOD_US, Task};
use super::sites::{Class, Site};
use super::{Visit, instructions};
use crate::linux::stacks::{Jvm, Loaded, MethodCode, Origin};

/// The time until the next look at all methods doubles between these bounds.
const LOOK_NS_MIN: u64 = 32 * MILLISECOND;
const LOOK_NS_MAX: u64 = 2 * SECOND;

#[derive(Clone)]
pub struct JavaSurvey {
    library: Loaded,
    jvm: Option<Jvm>,
    next_look_ns: u64,
    interval_ns: u64,
    /// The counter of each method at the last look.
    counts: Option<FxHashMap<u64, u64>>,
    /// The sites of compiled code, by its method and its address.
    compiled: FxHashMap<[u64; 2], Vec<Watch>>,
}

impl JavaSurvey {
    pub fn new(library: Loaded) -> Self {
        let (jvm, counts, compiled) = Default::default();
        Self { library, jvm, next_look_ns: 0, interval_ns: 0, counts, compiled }
    }
}

impl Visit<'_> {
    pub(super) fn survey_java(&mut self) {
        let Some(survey) = &mut self.process.java else { return };
        if self.machine.now < survey.next_look_ns || !self.machine.races.work.allows(Task::Runtime)
        {
            return;
        }
        survey.interval_ns = (2 * survey.interval_ns).clamp(LOOK_NS_MIN, LOOK_NS_MAX);
        survey.next_look_ns = self.machine.now + survey.interval_ns;
        survey.jvm = survey.jvm.take().or_else(|| self.machine.read_jvm(self.tid, survey.library));
        let reader = self.machine.unwinder.reader(self.tid);
        let Some(methods) = survey.jvm.as_ref().and_then(|jvm| jvm.methods(reader)) else {
            self.process.java = None;
            return self.note_unsupported("the code of this JVM; Wrack knows HotSpot from Java 11");
        };
        self.machine.races.work.spend(Task::Runtime, methods.len() * METHOD_US);
        let counts = methods.iter().filter(|it| it.count > 0).map(|it| (it.address, it.count));
        let earlier = survey.counts.replace(counts.collect());
        for method in methods {
            let before = earlier.as_ref().map(|all| all.get(&method.address).copied().unwrap_or(0));
            // Compiled code does not count its calls.
            if method.is_compiled || before.is_some_and(|count| count != method.count) {
                let is_own = method.origin == Origin::Own;
                self.process.sites.add(Site::Method(method.address), Class::Script, is_own);
            }
        }
    }

    pub(super) fn arm_method(&mut self, method: u64) {
        let sites = self.sites_of(method).unwrap_or_default();
        let (process, chance) = self.with_chance();
        chance.pick(&sites).into_iter().for_each(|watch| process.watches.add(*watch));
    }

    fn sites_of(&mut self, method: u64) -> Option<Vec<Watch>> {
        let (survey, reader) =
            (self.process.java.as_mut()?, self.machine.unwinder.reader(self.tid));
        let MethodCode { start, bytes, is_compiled } =
            survey.jvm.as_ref()?.code_of(reader, method)?;
        if !is_compiled {
            let sites = (start..).zip(bytes).filter(|(_, byte)| is_site(*byte));
            return Some(sites.map(|(address, _)| Watch::Access { address, length: 1 }).collect());
        }
        let sites = survey.compiled.entry([method, start]).or_insert_with(|| {
            let all = instructions::leading(&bytes, start);
            self.machine.races.work.spend(Task::Runtime, all.len() * INSTRUCTION_US);
            let sites = instructions::sites(&all).filter(|(_, class)| *class != Class::Load);
            sites.map(|(address, _)| Watch::Execution(address)).collect()
        });
        Some(sites.clone())
    }
}

/// Stores to arrays, accesses to fields, calls, `monitorenter`, and HotSpot's fast forms of them. An operand with such a
/// value is one more site. Source: the JVM's specification, chapter 7, and `bytecodes.hpp` of OpenJDK.
fn is_site(opcode: u8) -> bool {
    matches!(opcode, 79..=86 | 178..=185 | 194 | 203..=219 | 227)
}
