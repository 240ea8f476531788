//! The names of hosts, as members and clients look them up: each member has its own, and that of its kind.

use std::path::PathBuf;
use std::{fs, io};

use wrack_isolated_hosts::OwnNames;

use crate::places::Places;

pub(crate) struct Names {
    /// The `/etc/hosts` of all members.
    pub file: PathBuf,
    /// That of clients. Without it, they still reach members by their addresses.
    _of_clients: Option<OwnNames>,
}

impl Names {
    /// `table` has a line for each host.
    pub fn write(table: String, places: &Places) -> io::Result<Self> {
        let kinds = places.system.kinds.iter();
        let shared = kinds.filter(|kind| kind.members.len() > 1 && !kind.name.is_empty());
        let lines = shared.flat_map(|kind| {
            kind.members
                .clone()
                .map(|member| format!("{} {}\n", places.addresses[member], kind.name))
        });
        let table = table + &String::from_iter(lines);
        let [file, of_clients] =
            ["members.hosts", "clients.hosts"].map(|name| places.work.join(name));
        fs::write(&file, &table).and_then(|()| fs::write(&of_clients, &table))?;
        Ok(Self { file, _of_clients: OwnNames::replace_by(&of_clients).ok() })
    }
}
