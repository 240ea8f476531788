//! CONS: transfers neither create nor destroy money.
//!
//! Valid: a transfer of 3 from a to b, with a read before it and one after it.
//! ```text
//! read = [[a, 10], [b, 0]]   transfer [a, b, 3]   read = [[a, 7], [b, 3]]
//! ```
//! Invalid, because the read observes only one half of the transfer:
//! ```text
//! read = [[a, 10], [b, 0]]   transfer [a, b, 3]   read = [[a, 7], [b, 0]]
//! ```
//! `conservation/expected.rs` determines the accounts and the total that each read must show.
//!
//! Where nodes keep books, the checker judges their entries. Invalid, because the gateway charged
//! the card, but the ledger has no entry for it:
//! ```text
//! gateway  charge 7: settlement +7, card −7
//! ledger   (nothing)
//! ```
//! An account that appears in only one book is not compared.
//!
//! Source: the bank workload of Jepsen; double entry (Pacioli 1494) and reconciliation.

use std::collections::BTreeSet;

use wrack_history::catalogue::{GuaranteeInfo, ParameterInfo, ParameterKind};
use wrack_history::{Conflict, Judgement, Settings, Value};

use crate::explanation::Wording;
use crate::support::anomaly::anomaly_of;
use crate::support::tally::{KeepFirst, Tally};
use crate::support::words::{done_at, list, within};
use crate::{Evidence, Guarantee, Judge};
use expected::Expected;

pub(crate) mod books;
mod expected;

pub(crate) const GUARANTEE: Guarantee = Guarantee {
    info: &GuaranteeInfo {
        code: "CONS",
        name: "conservation of totals",
        doc: "Transfers between accounts neither create nor destroy money: every read of all \
              balances returns the same total.\n\n\
              Every ok read returns a list of `[account, balance]` pairs, or of bare balances whose \
              positions are the accounts. The balances add up to the same total, and none is negative unless `overdraft` \
              allows it. The expected total is `total` if it is set, else the total of the initial \
              value, else the total of the first read. `open` adds an account and its money.\n\n\
              All reads show the same accounts, except that a transfer may create its target: reads \
              may show that account once the transfer was invoked, and must show it after another \
              read did. With `same_accounts=false` any account may come and go.\n\n\
              Where nodes keep books, their entries are judged instead of reads: the amounts of \
              each entry add up to 0, and at the end of the run all books that contain an account \
              agree on every operation.\n\n\
              Typical causes of a violation: a read observes one half of a transfer (read skew); a \
              transfer is applied twice or only in part; two transfers spend the same money (write \
              skew, lost update); one system charges a payment that the other never books.",
        parameters: &[
            ParameterInfo::optional(
                "total",
                ParameterKind::Integer { min: i64::MIN, max: i64::MAX },
                "Expected total of all balances.",
            ),
            ParameterInfo::flag("overdraft", false, "Whether balances may be negative."),
            ParameterInfo::flag(
                "same_accounts",
                true,
                "Whether only `open` and transfers add accounts, and none is removed.",
            ),
        ],
    },
    judge: Judge::Evidence(judge),
};

fn judge(evidence: &Evidence<'_>, settings: &Settings) -> Judgement {
    let mut judgement = Judgement::new(GUARANTEE.info.code);
    if books::are_kept(evidence.facts) {
        books::judge(evidence, &mut judgement);
        return judgement;
    }
    let by_key = evidence.by_key();
    let has_lists = by_key.values().flatten().any(|one| matches!(one.result, Value::List(_)));
    if evidence.model != "bank" && !has_lists {
        judgement.doubt("the design recorded no ledger entries, and no read returned balances");
        return judgement;
    }
    let mut tally = Tally::default();
    let (mut wrong, mut totals) = (0, BTreeSet::new());
    for operations in by_key.values() {
        let mut expected = Expected::new(evidence.initial, settings, operations);
        for read in expected.reads.clone() {
            let why = expected.contradiction(read);
            judgement.examine("reads", 1);
            tally.look(read, why.is_some());
            let Some((kind, why)) = why else {
                continue;
            };
            wrong += 1;
            let client = evidence.names().client(read);
            let at = done_at(read);
            let explanation =
                Wording::new(kind, format!("{client} read {why}{} at {at}", within(read)));
            judgement.keep_first(anomaly_of(read, explanation), Conflict::alone(read));
        }
        totals.extend(expected.total);
    }
    if judgement.examined.is_empty() {
        judgement.doubt("no read of the balances succeeded");
    }
    let totals: Vec<i128> = totals.into_iter().collect();
    judgement.bound = Some(format!("a total of {}", list(&totals)));
    judgement.observed = Some(format!("{wrong} wrong reads"));
    tally.tell(&mut judgement);
    judgement
}

#[cfg(test)]
mod tests {
    use wrack_history::{Setting, Settings};

    use super::GUARANTEE;
    use crate::support::story::value;

    const HISTORY: &str = "p1 read     - - 1..2   [[a,10],[b,0]]
                           p1 transfer - [a,b,3] 3..9
                           p2 read     - - 4..5   [[b,3],[a,7]]";

    #[test]
    fn a_total_that_never_changes_is_valid() {
        GUARANTEE.on("bank", HISTORY).accepts();
        let initial = value("[[a,10],[b,0]]");
        GUARANTEE.on("bank", HISTORY).initial(initial).accepts();
        let total = Settings::default().with("total", Setting::Integer(11));
        GUARANTEE
            .on("bank", HISTORY)
            .settings(total)
            .rejects("Total too low: process 1 read a total of 10 instead of 11 at 0.002 s");
    }

    #[test]
    fn the_total_is_that_of_the_initial_value_if_there_is_one() {
        let initial = value("[[a,3],[b,2]]");
        GUARANTEE
            .on("bank", "p1 read - - 1..2 [[a,5],[b,2]]")
            .initial(initial)
            .rejects("Total too high: process 1 read a total of 7 instead of 5 at 0.002 s");
    }

    #[test]
    fn a_read_of_some_accounts_is_not_compared_with_the_total() {
        let history = "p1 read - [a,b] 1..2 [[a,3],[b,2]]
                       p2 read - [a]   3..4 [[a,3]]";
        GUARANTEE.on("bank", history).accepts();
    }

    #[test]
    fn an_opened_account_raises_the_total() {
        let history = |read: &str| {
            format!(
                "p1 open - [a,5] 1..2
                 p1 open - [b,7] 3..20
                 p2 read - - 10..11 {read}
                 p2 read - - 30..31 [[a,2],[b,10]]"
            )
        };
        GUARANTEE.on("bank", &history("[[a,5]]")).accepts();
        GUARANTEE.on("bank", &history("[[a,5],[b,7]]")).accepts();
        GUARANTEE
            .on("bank", &history("[[a,4]]"))
            .rejects("Total too low: process 2 read a total of 4 instead of 5 at 0.011 s");
        GUARANTEE
            .on("bank", &history("[[a,5],[b,6]]"))
            .rejects("Total too low: process 2 read a total of 11 instead of 12 at 0.011 s");
        GUARANTEE.on("bank", &history("[]")).rejects(
            "Wrong balances: process 2 read no account \"a\", although it existed, at 0.011 s",
        );
    }

    #[test]
    fn a_transfer_may_create_its_target() {
        let history = |early: &str, late: &str| {
            format!(
                "p1 read     - - 1..2 [[a,9]]
                 p1 read     - - 3..4 {early}
                 p2 transfer - [a,n,4] 5..?
                 p1 read     - - 6..7 [[a,9]]
                 p1 read     - - 8..9 [[a,5],[n,4]]
                 p1 read     - - 10..11 {late}"
            )
        };
        let (one, both) = ("[[a,9]]", "[[a,5],[n,4]]");
        GUARANTEE.on("bank", &history(one, both)).accepts();
        let any = || Settings::default().with("same_accounts", Setting::Flag(false));
        for (early, late, why) in [
            (both, both, "the accounts \"a\" and \"n\" instead of \"a\" at 0.004 s"),
            (one, one, "the accounts \"a\" instead of \"a\" and \"n\" at 0.011 s"),
            (one, "[[a,5],[n,4],[x,0]]", "\"n\" and \"x\" instead of \"a\" and \"n\" at 0.011 s"),
        ] {
            let judgement = GUARANTEE.on("bank", &history(early, late)).judge();
            assert!(judgement.anomalies[0].to_string().ends_with(why), "{judgement:?}");
            GUARANTEE.on("bank", &history(early, late)).settings(any()).accepts();
        }
        GUARANTEE
            .on("bank", &history(one, "[[a,9],[n,4]]"))
            .rejects("Total too high: process 1 read a total of 13 instead of 9 at 0.011 s");
    }

    #[test]
    fn the_position_of_a_bare_balance_is_its_account() {
        let history = |read: &str| format!("p1 read - - 1..2 [4,4]\n p1 read - - 3..4 {read}");
        GUARANTEE.on("bank", &history("[[1,3],[0,5]]")).accepts();
        GUARANTEE.on("bank", &history("[9,-1]")).rejects(
            "Wrong balances: process 1 read a negative balance of -1 in account 1 at 0.004 s",
        );
    }

    fn rejected(read: &str, why: &str) {
        let history = format!("{HISTORY}\n p3 read - - 10..11 {read}");
        let explanation = format!("Wrong balances: process 3 read {why} at 0.011 s");
        GUARANTEE.on("bank", &history).rejects(&explanation);
    }

    #[test]
    fn a_read_that_sees_half_a_transfer_is_an_anomaly() {
        GUARANTEE
            .on("bank", &format!("{HISTORY}\n p3 read - - 10..11 [[a,7],[b,0]]"))
            .rejects("Total too low: process 3 read a total of 7 instead of 10 at 0.011 s");
    }

    #[test]
    fn a_negative_balance_is_an_anomaly_unless_overdraft_allows_it() {
        rejected("[[a,11],[b,-1]]", "a negative balance of -1 in account \"b\"");
        let overdraft = Settings::default().with("overdraft", Setting::Flag(true));
        let history = format!("{HISTORY}\n p3 read - - 10..11 [[a,11],[b,-1]]");
        GUARANTEE.on("bank", &history).settings(overdraft).accepts();
    }

    #[test]
    fn a_read_that_misses_an_account_or_a_balance_is_an_anomaly() {
        rejected("[[a,10]]", "the accounts \"a\" instead of \"a\" and \"b\"");
        rejected("[[a,10],[b,-]]", "[\"b\", nil], which is not an account with a balance,");
        rejected("7", "7, which is not a list of balances,");
    }

    #[test]
    fn single_numbers_are_no_balances_outside_of_a_bank() {
        for model in ["counter", "stock", "register"] {
            GUARANTEE
                .on(model, "p1 read k - 1..2 5")
                .doubts("the design recorded no ledger entries, and no read returned balances");
        }
    }

    #[test]
    fn a_history_without_reads_is_unknown() {
        GUARANTEE
            .on("bank", "p1 transfer - [a,b,3] 3..9")
            .doubts("no read of the balances succeeded");
    }
}
