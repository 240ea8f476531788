//! Checkers: one guarantee per file, in folders by subject.
//!
//! A checker reads only a recorded history and recorded facts, never the state of the simulator. So
//! it judges runs of Wrack and histories recorded elsewhere in the same way. It uses no clock, no
//! randomness and no environment: the same evidence gives the same judgement.
//!
//! [`by_code`] finds a guarantee, and [`judge_together`] judges a run by several. An [`Invariant`] can
//! also receive facts one by one during a run.
#![cfg_attr(
    not(feature = "all"),
    allow(dead_code, unused_imports, reason = "the other checkers use them")
)]

#[cfg(feature = "all")]
mod application;
pub mod blind_writes;
#[cfg(feature = "all")]
mod commit;
mod consistency;
#[cfg(feature = "all")]
mod effects;
mod evidence;
#[cfg(feature = "all")]
pub mod extent;
#[cfg(feature = "all")]
pub mod guards;
#[cfg(feature = "all")]
mod health;
#[cfg(feature = "all")]
mod isolation;
mod names;
#[cfg(feature = "all")]
mod objects;
#[cfg(all(test, feature = "all"))]
mod prefixes;
#[cfg(feature = "all")]
mod replication;
#[cfg(feature = "all")]
mod sessions;
mod support;
pub mod vacuity;

pub use consistency::linearizability::{KeyVerdict, Witness, is_linearizable, verdicts, witnesses};
pub use evidence::{Derived, Evidence, STATES_MAX};
#[cfg(feature = "all")]
pub use health::liveness::{COLLAPSE_RULE, judge_late_progress};
pub use names::Names;
pub use wrack_guarantees::{
    Code, EXCESSES, EXIT, LOST_WRITES, UNLISTED_ANOMALIES, UNVERIFIED_WRITES, VIOLATIONS, WATCH,
    code_of, explanation, is_transactional, judges_siblings, knows_model, names, phrase, profile,
};
use wrack_history::catalogue::{GuaranteeInfo, defaults};
use wrack_history::{FactRecord, History, Judgement, Operation, Settings, SmolStr};

#[cfg(feature = "all")]
pub use self::{
    application::audit::{AUDITED, entries as audit_entries},
    application::orphans::{ORPHANS, orphans},
    application::revocation::{UNAUTHORISED, attempts as attempts_after_revocation},
    consistency::damage::{DAMAGED, judge_damage, last_change},
    consistency::staleness::{StalenessSeries, UNCERTAIN_SUMS, over_time as staleness_over_time},
    consistency::tiers::over_time as tier_over_time,
    consistency::timing::Timing,
    effects::missing::owing_an_effect,
    isolation::anomalies::ANOMALIES,
    isolation::names::level_named,
    isolation::{Levels, level_names, levels, levels_beside},
    objects::watch::{has_watched_change, is_watch_behind},
    replication::replica_value::replica_value,
    sessions::is_one as is_of_sessions,
};

/// Tests use the random histories and the reference of `examples/exhaustive`.
#[cfg(test)]
#[path = "../examples/exhaustive"]
mod exhaustive {
    pub mod objects;
    pub mod random;

    use std::ops::Range;

    use proptest::prelude::*;

    use self::random::{Random, XorShift};

    /// Random histories of an object that starts at nil.
    pub fn histories(model: &str, operations: Range<u64>) -> impl Strategy<Value = Random> {
        let object = objects::ALL.iter().find(|object| object.model == model).unwrap();
        let made = (operations, any::<u64>())
            .prop_map(|(count, seed)| Random::of(object, count, &mut XorShift::new(seed)));
        made.prop_filter("another start", |random| random.initial.is_nil())
    }
}
#[cfg(test)]
extern crate self as wrack_checkers;

/// The number of anomalies of a guarantee that are described. Further ones are only counted.
pub const ANOMALIES_MAX: usize = 10;

fn doubted(mut judgement: Judgement, reason: impl Into<String>) -> Judgement {
    judgement.doubt(reason);
    judgement
}

/// A guarantee about the internal state of a design, judged fact by fact during a run.
pub trait Invariant {
    /// Processes the next fact.
    fn observe(&mut self, record: &FactRecord);
    /// Processes the next facts, in order.
    fn observe_all(&mut self, records: &[FactRecord]) {
        records.iter().for_each(|record| self.observe(record));
    }
    /// Receives the settings of the guarantee, before the judgement. Most invariants have none.
    fn configure(&mut self, _settings: &Settings) {}
    /// Judges all facts that it has processed. `nodes` contains the names of the nodes by index.
    fn judgement(&mut self, nodes: &[SmolStr]) -> Judgement;
    /// Like [`Self::judgement`], for invariants whose anomalies name the operations of `history`.
    fn judgement_with_history(&mut self, nodes: &[SmolStr], _history: &History) -> Judgement {
        self.judgement(nodes)
    }
}

/// How a guarantee is judged.
#[derive(Clone, Copy)]
pub enum Judge {
    /// From the whole evidence, after the run.
    Evidence(fn(&Evidence<'_>, &Settings) -> Judgement),
    /// Fact by fact.
    Facts(fn() -> Box<dyn Invariant>),
}

/// A guarantee and its checker.
pub struct Guarantee {
    /// Name, definition and parameters.
    pub info: &'static GuaranteeInfo,
    pub judge: Judge,
}

impl Guarantee {
    /// Whether the guarantee is meaningful for a history of this model with these functions. For
    /// example, plain reads and writes contain no updates, only some models return written values
    /// unchanged, only some have versions, and some guarantees concern a single model.
    ///
    /// A scenario is judged only by the guarantees that its design or the scenario itself lists.
    pub fn applies(&self, model: &str, functions: &[&str]) -> bool {
        profile(self.info.code).applies_to(model, functions)
    }

    /// Judges a completed run. Missing settings take their defaults.
    pub fn judge(&self, evidence: &Evidence<'_>, settings: &Settings) -> Judgement {
        let mut all = defaults(self.info.parameters);
        all.0.extend(settings.0.clone());
        match self.judge {
            Judge::Evidence(judge) => judge(evidence, &all),
            Judge::Facts(new) => {
                let mut invariant = new();
                for record in evidence.facts {
                    invariant.observe(record);
                }
                invariant.configure(&all);
                invariant.judgement_with_history(evidence.nodes, evidence.history)
            }
        }
    }
}

/// Lists the guarantees: modules, and levels of isolation.
macro_rules! guarantees {
    (@guarantee isolation $level:ident) => { isolation::$level };
    (@guarantee $folder:ident $module:ident) => { $folder::$module::GUARANTEE };
    ($($folder:ident :: $entry:ident,)*) => {
        /// Every guarantee, sorted by code.
        pub const ALL: &[Guarantee] = &[$(guarantees!(@guarantee $folder $entry)),*];
    };
}

#[cfg(not(feature = "all"))]
guarantees![consistency::linearizability,];

#[cfg(feature = "all")]
guarantees![
    replication::agreement,
    health::assertion,
    commit::atomicity,
    application::audit,
    application::revocation,
    commit::blocking,
    consistency::causal,
    isolation::CAUSAL,
    application::conservation,
    replication::convergence,
    replication::replicated_value,
    consistency::delta_atomicity,
    replication::drift,
    effects::duplicate,
    health::exits,
    consistency::version_lag,
    consistency::linearizability,
    health::liveness,
    objects::log,
    effects::lost,
    effects::lost_update,
    effects::missing,
    replication::monotone_versions,
    sessions::monotonic_reads,
    sessions::monotonic_writes,
    effects::order,
    application::orphans,
    application::oversell,
    isolation::PREFIX,
    consistency::phantom,
    isolation::PARALLEL_SNAPSHOT_ISOLATION,
    objects::queue,
    isolation::READ_ATOMIC,
    replication::raft,
    isolation::READ_COMMITTED,
    isolation::READ_COMMITTED_AXIOMATIC,
    health::goodput,
    isolation::REPEATABLE_READ,
    isolation::READ_UNCOMMITTED,
    sessions::read_your_writes,
    commit::saga,
    replication::strong_convergence,
    consistency::sequential,
    isolation::SERIALIZABLE,
    objects::set_full,
    isolation::SNAPSHOT_ISOLATION,
    replication::fencing,
    isolation::STRICT_SERIALIZABLE,
    isolation::STRONG_SESSION_SERIALIZABLE,
    isolation::STRONG_SESSION_SNAPSHOT_ISOLATION,
    consistency::staleness,
    isolation::STRONG_SNAPSHOT_ISOLATION,
    objects::counter_bounds,
    consistency::tiers,
    objects::unique_ids,
    objects::watch,
    sessions::writes_follow_reads,
];

/// Whether an operation only changes its object, is always permitted, and returned no result.
pub(crate) fn learns_nothing(operation: &Operation) -> bool {
    let changes = matches!(
        operation.function.as_str(),
        "write"
            | "add"
            | "increment"
            | "append"
            | "enqueue"
            | "push"
            | "insert"
            | "remove"
            | "delete"
    );
    changes && operation.result.is_nil()
}

pub fn by_code(code: &str) -> Option<&'static Guarantee> {
    ALL.iter().find(|guarantee| guarantee.info.code == code)
}

/// Judges a completed run by several guarantees. The judgements are in the order of `asked`. It
/// judges the session guarantees together, because one order of versions must satisfy all of them.
#[cfg(feature = "all")]
pub fn judge_together(
    evidence: &Evidence<'_>,
    asked: &[(&Guarantee, Settings)],
) -> impl Iterator<Item = Judgement> {
    let is_session = |guarantee: &Guarantee| sessions::is_one(guarantee.info.code);
    let of_sessions = move || {
        let asked = asked.iter().filter(|(guarantee, _)| is_session(guarantee));
        let asked = asked.map(|(guarantee, settings)| (guarantee.info.code, settings));
        sessions::judge_together(evidence, &asked.collect::<Vec<_>>()).into_iter()
    };
    let mut together = None;
    asked.iter().map(move |(guarantee, settings)| match is_session(guarantee) {
        true => together.get_or_insert_with(of_sessions).next().expect("each has its judgement"),
        false => guarantee.judge(evidence, settings),
    })
}

/// The number of proptest cases: a tenth of `all`, which takes seconds, or all of them if the
/// environment contains `WRACK_ALL_CASES`.
#[cfg(test)]
fn cases(all: u32) -> proptest::prelude::ProptestConfig {
    use proptest::prelude::ProptestConfig;
    let share = if std::env::var_os("WRACK_ALL_CASES").is_some() { 1 } else { 10 };
    // Some tests discard half of their cases.
    let usual = ProptestConfig::with_cases(all / share);
    ProptestConfig { failure_persistence: None, max_global_rejects: 1_024 + 10 * all, ..usual }
}

#[cfg(test)]
mod tests {
    use super::{ALL, by_code};

    #[test]
    fn guarantees_are_sorted_by_code_and_found_by_it() {
        assert!(ALL.is_sorted_by_key(|guarantee| guarantee.info.code));
        assert!(ALL.iter().all(|guarantee| by_code(guarantee.info.code).is_some()));
        assert!(by_code("NONE").is_none());
    }

    #[test]
    fn each_guarantee_has_a_profile() {
        let checked = Vec::from_iter(ALL.iter().map(|guarantee| guarantee.info.code));
        let profiled =
            Vec::from_iter(wrack_guarantees::PROFILES.iter().map(|profile| profile.code));
        assert_eq!(checked, profiled, "update harness/data/guarantees/src/profiles.rs");
        for (name, code) in super::level_names() {
            assert_eq!(super::profile(code).name, name);
        }
    }

    #[test]
    fn session_guarantees_judge_siblings() {
        let codes = ALL.iter().map(|guarantee| guarantee.info.code);
        for code in codes.filter(|code| crate::sessions::is_one(code)) {
            assert!(wrack_guarantees::judges_siblings(code), "{code}");
        }
    }

    #[test]
    fn each_model_has_its_applicable_guarantees() {
        let codes = |model, functions: &[&str]| -> Vec<&str> {
            let applies = ALL.iter().filter(|guarantee| guarantee.applies(model, functions));
            let codes = applies.map(|guarantee| guarantee.info.code);
            codes
                .filter(|code| {
                    ![
                        "AGREE", "ASSERT", "ATOM", "AUD", "BLOCK", "DUP", "EXIT", "LIN", "LIVE",
                        "LOST", "MISS", "ORPH", "RETRY", "SAGA", "WATCH",
                    ]
                    .contains(code)
                })
                .collect()
        };
        let register = [
            "CAUS", "CONV", "CRDT", "DELTA", "DRIFT", "KST", "MONO", "MR", "MW", "ORD", "PHANTOM",
            "RAFT", "RYW", "SEC", "SEQ", "SPLIT", "STALE", "WFR",
        ];
        assert_eq!(codes("register", &["read", "write"]), register);
        let set = [
            "CONV", "CRDT", "DELTA", "MONO", "MR", "MW", "ORD", "PHANTOM", "RAFT", "RYW", "SEC",
            "SEQ", "SETFULL", "SPLIT", "STALE", "WFR",
        ];
        assert_eq!(codes("g-set", &["read", "add"]), set);
        let log = ["LOG", "MONO", "ORD", "RAFT", "SEC", "SEQ", "SPLIT"];
        assert_eq!(codes("log", &["append", "poll"]), log);
        let ids = ["MONO", "ORD", "RAFT", "SEC", "SEQ", "SPLIT", "UNIQ"];
        assert_eq!(codes("unique-ids", &["generate"]), ids);
    }

    #[test]
    fn each_name_belongs_to_one_guarantee() {
        let names: std::collections::BTreeSet<&str> =
            super::names().map(|(name, _)| name).collect();
        assert_eq!(names.len(), super::names().count());
        assert!(names.iter().all(|name| !name.is_empty() && by_code(name).is_none()));
        let codes =
            ["linearizability", "causal", "external-consistency", "LOST"].map(super::code_of);
        assert_eq!(codes, ["LIN", "CC", "SSER", "LOST"]);
    }

    #[test]
    fn every_guarantee_has_an_explanation_of_its_own_and_explains_its_parameters() {
        let mut docs = std::collections::BTreeSet::new();
        for info in ALL.iter().map(|guarantee| guarantee.info) {
            assert!(info.doc.len() > 100 && info.doc.ends_with('.'), "{}", info.code);
            assert!(docs.insert(info.doc), "{} repeats another explanation", info.code);
            assert!(info.parameters.iter().all(|one| one.doc.contains(' ')), "{}", info.code);
        }
    }
}
