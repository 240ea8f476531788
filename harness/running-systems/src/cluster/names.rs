//! The names of hosts, as members and clients look them up: each member has its own, that of its kind, that of what it provides, and
//! its aliases.

use std::fs::{self, File};
use std::io::{self, Write};
use std::path::PathBuf;

use wrack_isolated_hosts::OwnNames;

use crate::context::SystemContext;

const OF_CLIENTS: &str = "clients.hosts";

pub(crate) struct Names {
    /// The text of `/etc/hosts` with all names.
    table: String,
    context: SystemContext,
    /// The file of clients. Without it, they still reach members by their addresses.
    of_clients: Option<OwnNames>,
}

impl Names {
    /// `table` has a line for each host.
    pub fn write(table: String, context: &SystemContext) -> io::Result<Self> {
        let mut names = Self { table: String::new(), context: context.clone(), of_clients: None };
        names.rewrite(table)?;
        names.of_clients = OwnNames::replace_by(&context.work.join(OF_CLIENTS)).ok();
        Ok(names)
    }

    /// Writes a table of hosts into the files that exist.
    pub fn rewrite(&mut self, mut table: String) -> io::Result<()> {
        let context = &self.context;
        for (member, address) in context.addresses.iter().enumerate() {
            let kind = context.system.kind_of(member);
            let shared =
                Some(kind.name.as_str()).filter(|name| !name.is_empty() && kind.members.len() > 1);
            let provided = kind.provider.as_ref().map(|provider| provider.host.as_str());
            let names = shared
                .or(provided)
                .into_iter()
                .chain(kind.start.aliases.iter().map(String::as_str));
            table.extend(names.map(|name| format!("{address} {name}\n")));
        }
        if table == self.table {
            return Ok(());
        }
        fs::write(context.work.join(OF_CLIENTS), &table)?;
        self.table = table;
        self.hide(&[])
    }

    /// The `/etc/hosts` of a member.
    pub fn file(&self, member: usize) -> PathBuf {
        self.context.work.join(format!("{member}.hosts"))
    }

    /// All names of a member.
    pub fn of(&self, member: usize) -> Vec<String> {
        let lines = self.table.lines().filter(|line| self.is_of(member, line));
        lines.filter_map(|line| Some(line.split_once(' ')?.1.to_owned())).collect()
    }

    /// Lets each member find all names but those of these other members.
    pub fn hide(&self, hidden: &[usize]) -> io::Result<()> {
        (0..self.context.names.len()).try_for_each(|member| {
            let is_shown = |line: &&str| {
                !hidden.iter().any(|other| *other != member && self.is_of(*other, line))
            };
            let text = String::from_iter(self.table.split_inclusive('\n').filter(is_shown));
            // The file is mounted, so it cannot be replaced. It is never empty meanwhile.
            let mut file =
                File::options().write(true).create(true).truncate(false).open(self.file(member))?;
            file.write_all(text.as_bytes()).and_then(|()| file.set_len(text.len() as u64))
        })
    }

    fn is_of(&self, member: usize, line: &str) -> bool {
        line.split(' ').next() == Some(&self.context.addresses[member])
    }
}
