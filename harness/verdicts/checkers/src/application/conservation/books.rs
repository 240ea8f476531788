//! Conservation between books: all books agree on the amounts that they share.
//!
//! ```text
//! gateway   charge 7    settlement +7   card −7
//! ledger    charge 7    settlement +7   sales −7        the two settlements agree
//! ```

use std::cell::LazyCell;
use std::collections::{BTreeMap, BTreeSet};

use rustc_hash::{FxHashMap, FxHashSet};
use wrack_history::{Anomaly, Conflict, Fact, FactRecord, Judgement, Operation, SmolStr};

use crate::Evidence;
use crate::explanation::Wording;
use crate::phrase::request;
use crate::support::tally::KeepFirst;
use crate::support::words::list;

type Amounts<'a> = &'a [(SmolStr, i64)];

/// The entries of all books, without duplicates, by book and number of the entry.
pub(crate) struct Books<'a>(BTreeMap<(&'a SmolStr, u64), (u64, Amounts<'a>)>);

/// The amount in each book, for one account and one operation.
type AmountByBook<'a> = BTreeMap<&'a SmolStr, i64>;

impl<'a> Books<'a> {
    pub(crate) fn of(facts: &'a [FactRecord]) -> Self {
        let entries = facts.iter().filter_map(|record| match &record.fact {
            Fact::Posted { book, entry, operation, amounts } => {
                Some(((book, *entry), (*operation, amounts.as_slice())))
            }
            _ => None,
        });
        Self(entries.collect())
    }

    fn names(&self) -> BTreeSet<&'a SmolStr> {
        self.0.keys().map(|(book, _)| *book).collect()
    }

    /// The accounts that several books contain, with these books.
    pub(crate) fn keepers(&self) -> BTreeMap<&'a SmolStr, BTreeSet<&'a SmolStr>> {
        let mut keepers = BTreeMap::<&SmolStr, BTreeSet<&SmolStr>>::new();
        for ((book, _), (_, amounts)) in &self.0 {
            for (account, _) in *amounts {
                keepers.entry(account).or_default().insert(book);
            }
        }
        keepers.retain(|_, books| books.len() > 1);
        keepers
    }

    /// For each account that several books contain, the amounts of each operation by book.
    fn shared(&self) -> BTreeMap<&'a SmolStr, BTreeMap<u64, AmountByBook<'a>>> {
        let keepers = self.keepers();
        let mut shared = BTreeMap::<_, BTreeMap<u64, AmountByBook<'_>>>::new();
        for ((book, _), (operation, amounts)) in &self.0 {
            for (account, amount) in *amounts {
                let Some(books) = keepers.get(account) else {
                    continue;
                };
                let by_book = shared.entry(account).or_default().entry(*operation).or_default();
                for book in books {
                    by_book.entry(book).or_default();
                }
                *by_book.entry(book).or_default() += amount;
            }
        }
        shared
    }
}

/// Whether any node recorded an entry of a book.
pub(super) fn are_kept(facts: &[FactRecord]) -> bool {
    facts.iter().any(|record| matches!(record.fact, Fact::Posted { .. }))
}

/// Judges the books in their state at the end of the run.
pub(super) fn judge(evidence: &Evidence<'_>, judgement: &mut Judgement) {
    let books = Books::of(evidence.facts);
    let operations: FxHashMap<u64, &Operation> =
        evidence.history.operations.iter().map(|one| (one.id, one)).collect();
    judgement.examine("entries", books.0.len() as u64);
    judgement.bound = Some("each entry adds up to 0, and all books agree".to_owned());
    let postings = LazyCell::new(|| postings(evidence.facts));
    let mut wrong = 0;
    for ((book, entry), (operation, amounts)) in &books.0 {
        let sum: i128 = amounts.iter().map(|(_, amount)| i128::from(*amount)).sum();
        if sum != 0 {
            wrong += 1;
            let why = Wording::new(
                "Unbalanced entry",
                format!(
                    "entry {entry} of the {book} for {} adds up to {sum}, not 0",
                    name(&operations, *operation)
                ),
            );
            let record = postings[operation]
                .iter()
                .find(|posting| (posting.book, posting.entry) == (*book, *entry));
            let conflict =
                record.map(|posting| Conflict::alone(posting.record)).unwrap_or_default();
            contradict(judgement, *operation, why, conflict);
        }
    }
    for (account, by_book) in books.shared() {
        for (operation, by_book) in by_book {
            if by_book.values().collect::<BTreeSet<_>>().len() > 1 {
                wrong += 1;
                let amounts: Vec<String> = by_book
                    .iter()
                    .map(|(book, amount)| format!("{amount} in the {book}"))
                    .collect();
                let why = Wording::new(
                    "Books disagree",
                    format!(
                        "account {account} ended with different amounts for {}: {}",
                        name(&operations, operation),
                        list(&amounts)
                    ),
                );
                contradict(
                    judgement,
                    operation,
                    why,
                    disagreement(&postings[&operation], account, by_book.len()),
                );
            }
        }
    }
    let names: Vec<&SmolStr> = books.names().into_iter().collect();
    if names.len() < 2 {
        judgement.doubt("there is only one book, so there is nothing to compare");
    }
    judgement.observed = Some(format!("{wrong} wrong entries in the books of {}", list(&names)));
}

/// An entry of a book, with the fact that first reported it.
struct Posting<'a> {
    book: &'a SmolStr,
    entry: u64,
    amounts: Amounts<'a>,
    record: &'a FactRecord,
}

/// The entries of each operation, in order of time.
fn postings(facts: &[FactRecord]) -> FxHashMap<u64, Vec<Posting<'_>>> {
    let mut seen = FxHashSet::default();
    let mut postings = FxHashMap::<u64, Vec<Posting<'_>>>::default();
    for record in facts {
        if let Fact::Posted { book, entry, operation, amounts } = &record.fact
            && seen.insert((book, entry, operation, amounts))
        {
            postings.entry(*operation).or_default().push(Posting {
                book,
                entry: *entry,
                amounts,
                record,
            });
        }
    }
    postings
}

/// The conflict among an operation's entries for an account, which `book_count` books should agree on.
fn disagreement(postings: &[Posting<'_>], account: &SmolStr, book_count: usize) -> Conflict {
    let has_account =
        |posting: &&Posting<'_>| posting.amounts.iter().any(|(other, _)| other == account);
    let postings = Vec::from_iter(postings.iter().filter(has_account));
    let last = postings[postings.len() - 1];
    let mut books = FxHashMap::default();
    for posting in &postings {
        let first: &Posting<'_> = books.entry(posting.book).or_insert(*posting);
        if first.entry != posting.entry && first.amounts == posting.amounts {
            return Conflict::between(posting.record, first.record);
        }
    }
    if books.len() < book_count {
        return Conflict::unmet(postings[0].record);
    }
    let other = postings.iter().rfind(|posting| posting.book != last.book);
    Conflict::new(last.record, other.map(|posting| posting.record)).mutual()
}

fn name(operations: &FxHashMap<u64, &Operation>, operation: u64) -> String {
    match operations.get(&operation) {
        Some(operation) => request(operation),
        None => "an operation that no client invoked".to_owned(),
    }
}

fn contradict(judgement: &mut Judgement, operation: u64, explanation: Wording, conflict: Conflict) {
    let operations = vec![operation];
    judgement.keep_first(Anomaly { operations, ..explanation.into() }, conflict);
}

#[cfg(test)]
mod tests {
    use wrack_history::{Fact, FactRecord};

    use crate::application::conservation::GUARANTEE;
    use crate::support::story::Case;

    const HISTORY: &str = "p1 charge k 7 10..20
                           p2 charge k 5 30..?";

    /// Entries: book, number of the entry, operation, amounts in the shared and the own account.
    fn case(entries: &[(&str, u64, u64, i64, i64)]) -> Case<'static> {
        let fact = |&(book, entry, operation, shared, own): &(&str, u64, u64, i64, i64)| {
            let amounts = vec![("settlement".into(), shared), (format!("own {book}").into(), own)];
            let fact = Fact::Posted { book: book.into(), entry, operation, amounts };
            FactRecord { ns: 0, node: 0, fact }
        };
        GUARANTEE.on("counter", HISTORY).facts(entries.iter().map(fact).collect())
    }

    #[test]
    fn books_with_equal_entries_agree_in_any_order_and_with_repeated_records() {
        let both = [("gateway", 1, 0, 7, -7), ("gateway", 2, 1, 5, -5)];
        let ledger = [("ledger", 1, 1, 5, -5), ("ledger", 2, 0, 7, -7), ("ledger", 2, 0, 7, -7)];
        case(&[&both[..], &ledger].concat()).accepts();
    }

    #[test]
    fn an_entry_that_is_missing_in_one_book_is_an_anomaly() {
        let entries = [("gateway", 1, 0, 7, -7), ("gateway", 2, 1, 5, -5), ("ledger", 1, 1, 5, -5)];
        case(&entries).rejects(
            "Books disagree: account settlement ended with different amounts for charge(7) on k: \
             7 in the gateway and 0 in the ledger",
        );
    }

    #[test]
    fn an_operation_booked_twice_is_an_anomaly() {
        let entries = [("gateway", 1, 0, 7, -7), ("ledger", 1, 0, 7, -7), ("ledger", 2, 0, 7, -7)];
        case(&entries).rejects(
            "Books disagree: account settlement ended with different amounts for charge(7) on k: \
             7 in the gateway and 14 in the ledger",
        );
    }

    #[test]
    fn an_entry_that_does_not_add_up_is_an_anomaly() {
        let entries = [("gateway", 1, 0, 7, -7), ("ledger", 1, 0, 7, -6)];
        case(&entries).rejects(
            "Unbalanced entry: entry 1 of the ledger for charge(7) on k adds up to 1, not 0",
        );
    }

    #[test]
    fn a_single_book_is_unknown() {
        case(&[("gateway", 1, 0, 7, -7)])
            .doubts("there is only one book, so there is nothing to compare");
    }
}
