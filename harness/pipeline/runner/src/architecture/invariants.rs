//! The invariants of stores that are judged fact by fact. Each store has its own checker, which sees only that store.

use std::sync::Arc;

use wrack_architecture::{Architecture, PartId};
use wrack_checkers::Invariant;
use wrack_history::{FactRecord, Judgement, Settings, SmolStr};

use super::promises::{judge_part, merge};
use super::view::inside;

struct OfStores {
    architecture: Arc<Architecture>,
    code: SmolStr,
    checkers: Vec<(PartId, Box<dyn Invariant>)>,
}

/// One invariant for all stores that have this one; `None` if no store has it.
pub(crate) fn of_stores(
    architecture: &Arc<Architecture>,
    code: &str,
    make: fn() -> Box<dyn Invariant>,
) -> Option<Box<dyn Invariant>> {
    let has_it = |id: &PartId| {
        architecture
            .part(*id)
            .store()
            .is_some_and(|store| store.invariants().any(|one| one == code))
    };
    let stores = (0..architecture.parts.len()).map(PartId).filter(has_it);
    let checkers = Vec::from_iter(stores.map(|id| (id, make())));
    if checkers.is_empty() {
        return None;
    }
    Some(Box::new(OfStores { architecture: Arc::clone(architecture), code: code.into(), checkers }))
}

impl Invariant for OfStores {
    fn observe(&mut self, record: &FactRecord) {
        for (id, checker) in &mut self.checkers {
            if let Some(record) = inside(self.architecture.part(*id), record) {
                checker.observe(&record);
            }
        }
    }

    fn configure(&mut self, settings: &Settings) {
        self.checkers.iter_mut().for_each(|(_, checker)| checker.configure(settings));
    }

    fn judgement(&mut self, nodes: &[SmolStr]) -> Judgement {
        let judgements = self.checkers.iter_mut().map(|(id, checker)| {
            let part = self.architecture.part(*id);
            let check = || checker.judgement(&nodes[part.nodes.start.into()..]);
            let judgement =
                judge_part(&self.architecture, part, &format!("`{}`", part.name), check);
            (part.name.to_string(), judgement)
        });
        merge(&self.code, judgements.collect())
    }
}
