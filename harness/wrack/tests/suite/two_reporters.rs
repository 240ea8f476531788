//! The law: if two kinds of nodes report effects for the same orders, no lost mail passes, and no order is a false duplicate.

use std::cell::Cell;
use std::sync::Arc;

use wrack::Verdict::{self, Invalid, Unknown, Valid};
use wrack::kit::database::{Commits, Database};
use wrack::kit::external::{self, Perform};
use wrack::kit::{Node, crash_recovery, design, is_read};

use crate::program::write_scenario;

design! {
    /// A database that sends a mail for each order. Both report effects, and they number them alike.
    pub struct Shop = DesignInfo {
        name: "shop",
        functions: &["add", "read"],
        guarantees: &["linearizable", "no-duplicate-effects", "no-lost-writes", "no-missing-effects"],
        tolerates: crash_recovery!(),
        ..DesignInfo::BLANK
    };
    variants {
        /// It sends no mail.
        LosesAll = "loses_all",
        /// It skips one mail.
        LosesOne = "loses_one",
        /// It stops sending mails.
        LosesTheRest = "loses_the_rest",
        /// It sends one mail three times.
        Repeats = "repeats",
        /// It skips one mail, and the mail service is not the kit's.
        OwnMailer = "own_mailer",
        /// Only the mail service reports effects.
        Queued = "queued",
        /// Only the mail service reports effects, and one mail is skipped.
        QueuedLosesOne = "queued_loses_one",
    }
    nodes { ORDERS = "orders" => orders, MAIL = "mail" => mail }
    clients = ORDERS;
}

async fn orders(node: &Node, Rules { variant, .. }: Rules) {
    let is_queued = matches!(variant, Variant::Queued | Variant::QueuedLosesOne);
    let commits = if is_queued { Commits::AreQueued } else { Commits::AreEffects };
    let database = Database::recover(node, commits);
    let count = Cell::new(0);
    node.serve(async |order| {
        let reply = database.execute(Arc::clone(&order)).await?;
        if is_read(&order.function) {
            return Some(reply);
        }
        count.set(count.get() + 1);
        let mails = match (variant, count.get()) {
            (Variant::LosesAll, _) | (Variant::LosesTheRest, 20..) => 0,
            (Variant::LosesOne | Variant::OwnMailer | Variant::QueuedLosesOne, 20) => 0,
            (Variant::Repeats, 20) => 3,
            _ => 1,
        };
        for copy in 0..mails {
            let key = format!("{} {copy}", order.tag.operation());
            node.insist(MAIL, Perform { commands: vec![(key.into(), Arc::clone(&order))] }).await;
        }
        Some(reply)
    })
    .await;
}

async fn mail(node: &Node, rules: Rules) {
    if rules.variant != Variant::OwnMailer {
        return external::run(node, rules).await;
    }
    let sent = Cell::new(0);
    node.on(async |Perform { commands }, _| {
        for (_, order) in commands {
            sent.set(sent.get() + 1);
            node.effect(order.tag, &order.key, &order.argument, sent.get());
        }
        Some(())
    })
    .await;
}

/// Checks the verdicts of `no-missing-effects` and `no-duplicate-effects`. The database itself is always correct.
#[track_caller]
fn check(variant: &str, missing: Verdict, duplicate: Verdict) {
    let folder = tempfile::tempdir().unwrap();
    let sections = format!(
        "design.name = 'shop'\nvariants.{variant}.expect = 'valid'\nphases = {{ faults = '2s', quiet = '1s' }}\n\
         workload = {{ name = 'append-set', rate = '100/s', mix = {{ add = 2, read = 1 }} }}"
    );
    let path = write_scenario(&folder, "shop.toml", &sections);
    for run in wrack::scenario(path).design::<Shop>().variant(variant).seeds(0..3).runs() {
        let judgement = |code: &str| run.judgements.iter().find(|one| one.code == code).unwrap();
        let verdicts = ["MISS", "DUP", "LIN", "LOST"].map(|code| judgement(code).verdict);
        assert_eq!(verdicts, [missing, duplicate, Valid, Valid], "{variant}, seed {}", run.seed);
        if missing == Unknown {
            assert!(judgement("MISS").reason.as_ref().unwrap().contains("Commits::AreQueued"));
        }
    }
}

#[test]
#[ignore = "slow"]
fn effects_at_two_kinds_of_nodes_are_unknown_whether_or_not_mails_are_lost() {
    for variant in ["reference", "loses_all", "loses_one", "loses_the_rest", "own_mailer"] {
        check(variant, Unknown, Unknown);
    }
}

#[test]
#[ignore = "slow"]
fn a_mail_that_is_repeated_is_still_a_duplicate() {
    check("repeats", Unknown, Invalid);
}

#[test]
#[ignore = "slow"]
fn queued_commits_let_the_checkers_decide() {
    check("queued", Valid, Valid);
    check("queued_loses_one", Invalid, Valid);
}
