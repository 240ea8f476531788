//! A fleet of devices: each reaches the desired configuration, also after it was offline, and never goes back.
//!
//! ```text
//!   client ── write ──▶ hub { desired } ── Desired, repeated until Applied ──▶ device { configuration }
//!                                       ◀── Report, now and then; the answer is a newer configuration ──
//! ```
//! | rule | without it |
//! |---|---|
//! | a device applies only a later version | `unversioned` |
//! | what a device reports is never taken for what is desired | `reported_overwrites` |
//!
//! # Limits
//! All devices have the same configuration. Clients talk to the hub only.

use std::cell::{Cell, RefCell};
use std::collections::BTreeMap;
use std::rc::Rc;

use wrack_design_kit::database::{self, Commits, Database, Rows, Transaction};
use wrack_design_kit::{
    Durable, MILLISECOND, Node, SECOND, State, calls, crash_recovery, design, join,
};
use wrack_history::Fact;
use wrack_history::catalogue::NamedDoc;

design! {
    pub struct Fleet = DesignInfo {
        name: "fleet",
        codes: &["P36"],
        title: "Device fleet: a desired configuration with a version, for devices that are often offline",
        doc: "Clients change the desired configuration at a hub. The hub sends it to all devices, and \
              repeats a message until its device confirms it. Devices also report to the hub, and get \
              the current configuration if theirs is older. A device stores a configuration only if \
              its version is later.\n\n\
              The guarantees: the configuration of a device never goes back, and only clients change \
              the desired one. They hold through offline devices, crashes, pauses and any network \
              fault. The metric `propagation` is the time until the fleet has converged on a change.",
        failpoints: &[database::COMMITTED],
        roles: &["device"],
        situations: &NamedDoc::all([("an old configuration arrives", "The device has a later one.")]),
        functions: &["read", "write"],
        guarantees: &["ASSERT", "LIN", "LIVE", "MONO", "PHANTOM"],
        tolerates: crash_recovery!("offline"),
        sources: &["AWS IoT Core Developer Guide: the Device Shadow service (message order, versions)"],
        ..DesignInfo::BLANK
    };
    variants {
        /// The hub has one document for both directions. A device that returns writes its old configuration into it.
        ReportedOverwrites = "reported_overwrites",
        /// A device applies whatever arrives. After it was offline, a repeated message takes it back to an old configuration.
        Unversioned = "unversioned",
    }
    parameters {
        /// number of devices, named device-1, device-2 …
        devices: usize = integer((1, 10_000), 10).drawn_from(2, 6),
    }
    nodes { HUB = "hub" => hub, DEVICES = "device" * devices => device }
    clients = HUB;
}

calls! {
    Desired { version: u64, rows: Rows } -> ();
    Applied { version: u64 } -> ();
    /// A device that was offline also sends its rows.
    Report { version: u64, rows: Rows } -> Option<Desired>;
}

async fn hub(node: &Node, rules: Rules) {
    let database = Database::recover(node, Commits::AreEffects);
    let desired = || {
        let (version, rows) = database.scan();
        Desired { version, rows }
    };
    // For each device, the first message that it has not confirmed.
    let unconfirmed = RefCell::new(BTreeMap::new());
    let sent = Cell::new(database.version());
    let send = async || {
        (sent.replace(database.version()) < database.version()).then_some(())?;
        let message = Rc::new(desired());
        for device in node.all(DEVICES) {
            node.tell(device, &*message);
            unconfirmed.borrow_mut().entry(device).or_insert_with(|| Rc::clone(&message));
        }
        Some(())
    };
    let repeat = async || {
        unconfirmed.borrow().iter().for_each(|(device, message)| node.tell(*device, &**message))
    };
    let confirm = async |Applied { version }, device| {
        let unconfirmed = &mut *unconfirmed.borrow_mut();
        (unconfirmed.get(&device)?.version == version).then(|| drop(unconfirmed.remove(&device)))
    };
    let compare = async |Report { version, rows }, _| {
        if rules.variant == Variant::ReportedOverwrites && !rows.is_empty() {
            let all = rows
                .into_iter()
                .fold(Transaction::default(), |all, (key, row)| all.write(key, row.value));
            database.commit(all).await;
        }
        Some((version < database.version()).then(desired))
    };
    join!(
        database.serve(),
        node.every(500 * MILLISECOND, send),
        node.every(2 * SECOND, repeat),
        node.on(confirm),
        node.on(compare),
    );
}

impl State for Desired {
    type Record = Self;
    type Outcome = ();

    fn apply(&mut self, later: Self, _: &Node) {
        *self = later;
    }
}

async fn device(node: &Node, rules: Rules) {
    node.role("device", 0);
    let stored = Durable::recover(node, Desired { version: 0, rows: Rows::new() });
    let note = || {
        let version = stored.get().version;
        node.note(Fact::Durable { resource: "the configuration".into(), version });
        node.note(Fact::Replicated { position: version });
    };
    note();
    let apply = async |desired: Desired| {
        let (turn, version) = (stored.turn().await, desired.version);
        if version < stored.get().version {
            node.sometimes("an old configuration arrives");
        }
        if version > stored.get().version || rules.variant == Variant::Unversioned {
            turn.write(desired).await?;
            note();
        }
        Some(version)
    };
    let mut was_offline = false;
    let report = async || {
        let version = stored.get().version;
        let rows = if was_offline { stored.get().rows.clone() } else { Rows::new() };
        let answer = node.call(HUB, Report { version, rows }).await;
        was_offline = answer.is_none();
        apply(answer??).await
    };
    let receive = async |desired, _| {
        node.tell(HUB, &Applied { version: apply(desired).await? });
        None::<()>
    };
    join!(node.on::<Desired>(receive), node.every(SECOND, report));
}
