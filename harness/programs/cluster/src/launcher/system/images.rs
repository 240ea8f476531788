//! What a result says about the images of its system.

use std::collections::BTreeSet;

use wrack_history::SmolStr;
use wrack_history::event::EventKind;
use wrack_nemesis::profile::{Data, FaultProfile};
use wrack_scenario::system::{Container, Mounted};
use wrack_scenario::{Scenario, System};

/// The words for each image, with its digest.
pub(crate) fn digests(system: &System) -> BTreeSet<(SmolStr, SmolStr)> {
    let digest = |it: &Container| {
        Some((it.source.to_string().into(), it.image.as_ref()?.digest.as_str().into()))
    };
    system.containers().filter_map(digest).collect()
}

/// The digests, and words for them.
pub(super) fn events(system: &System) -> Vec<EventKind> {
    let named = |Container { source, image, .. }: &Container| {
        image.as_ref().map(|image| match image.pinned.as_str() {
            "" => format!("{source} has the id {}", image.digest),
            pinned => format!("{source} is {pinned}"),
        })
    };
    let notes = BTreeSet::from_iter(system.containers().filter_map(named));
    let digests = digests(system).into_iter().map(|(path, hash)| EventKind::Program { path, hash });
    digests.chain(notes.into_iter().map(|note| EventKind::Note(note.into()))).collect()
}

/// What the faults of disks cannot meet, if a scenario has any.
pub(super) fn spared(system: &System, scenario: &Scenario) -> Option<EventKind> {
    scenario.faults.iter().find(|entry| {
        let fault = &entry.fault;
        FaultProfile::of(&fault.kind, &fault.settings).data != Data::Intact
    })?;
    let mut spared = BTreeSet::new();
    for (member, name) in system.nodes.iter().enumerate() {
        let Some(container) = &system.kind_of(member).container else { continue };
        let mut has_volume = false;
        for mount in container.all_mounts() {
            let Mounted::Volume(volume) = mount.of else { continue };
            has_volume = true;
            let shared = volume.filter(|volume| system.users_of_volume(volume).len() > 1);
            spared.extend(shared.map(|volume| format!("the shared volume {volume}")));
        }
        let binds =
            container.mounts.iter().any(|it| matches!(it.of, Mounted::Bind(_)) && !it.is_read_only);
        let which =
            if binds { "outside the small folders that it alone binds" } else { "(no volume)" };
        spared.extend((!has_volume).then(|| format!("the files of {name} {which}")));
    }
    let spared = Vec::from_iter(spared).join(", ");
    (!spared.is_empty()).then(|| EventKind::Note(format!("faults of disks spare {spared}").into()))
}
