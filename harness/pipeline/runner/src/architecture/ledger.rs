//! What has become of one table or external dependency by the end of a run, change by change.
//!
//! Replicas report a change several times, and a failover can take it back. The ledger has each change once, and only if it lasts.

use std::cell::OnceCell;
use std::collections::{BTreeMap, BTreeSet};

use wrack_architecture::{Architecture, DataId, Shape};
use wrack_history::action::own_role;
use wrack_history::fact::{ChangeKind, Changed, Reported, is_exclusive};
use wrack_history::sort::OrderBy;
use wrack_history::{Fact, FactRecord, History, Operation, SmolStr, Value};

use crate::record::Observed;

/// The changes of some data.
pub(super) struct Ledger<'a> {
    pub name: SmolStr,
    /// The changes that the part has at the end, in its own order.
    pub entries: Vec<Entry<'a>>,
    /// The changes that a failover has taken back.
    pub rolled_back: Vec<Entry<'a>>,
}

pub(super) struct Entry<'a> {
    pub change: Changed,
    /// The first report of it.
    pub record: &'a FactRecord,
}

/// All that one request has done to some data.
pub(super) struct Balance<'l, 'a> {
    /// The sum of its amounts.
    pub amount: i64,
    /// Whether a write of it was dropped in favour of a later version.
    pub is_superseded: bool,
    pub entries: Vec<&'l Entry<'a>>,
}

impl Balance<'_, '_> {
    /// Whether the request has made its change, and has not undone it.
    pub fn is_done(&self) -> bool {
        self.amount != 0 || self.is_superseded
    }
}

/// Finds requests by their ids. Behind a backlog, the time of a change says nothing about where its request is in the history.
pub(super) struct Requests<'a> {
    history: &'a History,
    by_id: OnceCell<Vec<(u64, &'a Operation)>>,
}

impl<'a> Requests<'a> {
    pub fn new(history: &'a History) -> Self {
        Self { history, by_id: OnceCell::new() }
    }

    pub fn get(&self, id: u64) -> Option<&'a Operation> {
        let by_id = self.by_id.get_or_init(|| {
            let mut all = Vec::from_iter(self.history.operations.iter().map(|one| (one.id, one)));
            all.order_by(|(id, _)| *id);
            all
        });
        Some(by_id[by_id.binary_search_by_key(&id, |(id, _)| *id).ok()?].1)
    }
}

/// Identifies a change that several replicas report. It includes the value, because one commit can change a row twice.
type Identity = (u64, u64, ChangeKind, Value);

impl<'a> Ledger<'a> {
    pub fn of(architecture: &Architecture, data: DataId, observed: &Observed<'a>) -> Self {
        let part = architecture.part(data.part);
        let requests = Requests::new(observed.history);
        let reader = Reader { architecture, data, name: architecture.data_name(data), requests };
        let mut entries = Vec::<Entry<'a>>::new();
        let mut known = BTreeMap::<Identity, usize>::new();
        let mut logs = vec![BTreeSet::new(); part.nodes.len()];
        let mut primary = 0;
        for record in observed.facts.iter().filter(|record| part.nodes.contains(&record.node)) {
            let node = usize::from(record.node - part.nodes.start);
            match &record.fact {
                Fact::Role { role, .. } if is_exclusive(own_role(role)) => {
                    primary = node;
                }
                Fact::Reported(Reported::Reset) => logs[node].clear(),
                _ => {}
            }
            for change in reader.changes(record) {
                let identity =
                    (change.position, change.operation, change.kind, change.value.clone());
                let index = *known.entry(identity).or_insert(entries.len());
                logs[node].insert(index);
                match entries.get_mut(index) {
                    // An external dependency reports the holder of a lease after the effect itself.
                    Some(entry) => entry.change.holder = entry.change.holder.or(change.holder),
                    None => entries.push(Entry { change, record }),
                }
            }
        }
        // A primary applies a write before its replicas have it, so only the last primary's log counts.
        let can_undo = part.store().is_some_and(|store| store.can_undo_effects());
        let (lasting, lost): (Vec<_>, Vec<_>) =
            (0..).zip(entries).partition(|(index, _)| !can_undo || logs[primary].contains(index));
        let mut entries = Vec::from_iter(lasting.into_iter().map(|(_, entry)| entry));
        if part.store().is_some_and(|store| !store.is_leaderless()) {
            entries.order_by(|entry| entry.change.position);
        }
        let rolled_back = lost.into_iter().map(|(_, entry)| entry).collect();
        Self { name: reader.name, entries, rolled_back }
    }

    /// The balance of each operation that has an entry.
    pub fn balances(&self) -> BTreeMap<u64, Balance<'_, 'a>> {
        let mut balances = BTreeMap::new();
        for entry in &self.entries {
            let empty = Balance { amount: 0, is_superseded: false, entries: Vec::new() };
            let balance = balances.entry(entry.change.operation).or_insert(empty);
            match entry.change.kind {
                ChangeKind::Superseded => balance.is_superseded = true,
                ChangeKind::Applied | ChangeKind::Reverted => balance.amount += entry.change.amount,
            }
            balance.entries.push(entry);
        }
        balances
    }

    /// The entries of each key, in order.
    pub fn by_key(&self) -> BTreeMap<&SmolStr, Vec<&Entry<'a>>> {
        let mut keys = BTreeMap::<_, Vec<_>>::new();
        self.entries
            .iter()
            .for_each(|entry| keys.entry(&entry.change.key).or_default().push(entry));
        keys
    }
}

/// Reads the changes of some data from the facts of its part. A plain write has only the fact that its design reports.
struct Reader<'r> {
    architecture: &'r Architecture,
    data: DataId,
    name: SmolStr,
    requests: Requests<'r>,
}

impl Reader<'_> {
    fn changes(&self, FactRecord { fact, .. }: &FactRecord) -> Vec<Changed> {
        let store = self.architecture.part(self.data.part).store();
        match fact {
            Fact::Changed(change) if change.data == self.name => vec![Changed::clone(change)],
            Fact::Effect { operation, key, position, .. } if store.is_none_or(|it| it.is_plain) => {
                Vec::from_iter(self.plain(*operation, key, *position))
            }
            Fact::Delivered { key, updates, .. } => {
                let position = |origin, sequence| u64::from(origin) << 32 | sequence;
                let changes = updates.iter().filter_map(|update| {
                    self.plain(update.operation, key, position(update.origin, update.sequence))
                });
                changes.collect()
            }
            _ => Vec::new(),
        }
    }

    fn plain(&self, operation: u64, row_key: &str, position: u64) -> Option<Changed> {
        let table = self.architecture.table(self.data);
        let key = table.request_key(row_key)?.into();
        let request = self.requests.get(operation)?;
        let amount = match table.shape {
            Shape::Counter => {
                self.architecture.endpoint(&request.function)?.change_of(self.data)?.amount
            }
            Shape::Register | Shape::Set => 1,
        };
        let data = self.name.clone();
        let value = request.argument.clone();
        Some(Changed { operation, data, key, position, value, amount, ..Changed::default() })
    }
}
