//! The names of hosts, as members and clients look them up: each member has its own, that of its kind, that of what it provides, and
//! its aliases. The name servers also know the names that Docker gives. Those are in no file, so a run that does not ask for them
//! is the same in a folder with another name.

use std::collections::{BTreeMap, btree_map};
use std::fs::{self, File};
use std::io::{self, Write};
use std::path::PathBuf;
use std::sync::{Arc, Mutex, PoisonError};

use wrack_isolated_hosts::{DOCKER_NAME_SERVER, OwnNames};
use wrack_sim::NodeId;

use crate::cluster::name_server::{self, Entry, Zone};
use crate::cluster::net::Net;
use crate::cluster::server::Server;
use crate::context::SystemContext;

const OF_CLIENTS: &str = "clients.hosts";

pub(crate) struct Names {
    /// The text of `/etc/hosts` with all names.
    table: String,
    context: SystemContext,
    /// The file of clients. Without it, they still reach members by their addresses.
    of_clients: Option<OwnNames>,
    pub zone: Arc<Mutex<Zone>>,
    /// Those of the hosts with containers.
    servers: Mutex<BTreeMap<NodeId, Server>>,
}

impl Names {
    /// `table` has a line for each host.
    pub fn write(table: String, context: &SystemContext) -> io::Result<Self> {
        let mut names = Self {
            table: String::new(),
            context: context.clone(),
            of_clients: None,
            zone: Arc::default(),
            servers: Mutex::default(),
        };
        names.rewrite(table)?;
        names.of_clients = OwnNames::replace_by(&context.work.join(OF_CLIENTS)).ok();
        Ok(names)
    }

    /// Writes a table of hosts into the files that exist.
    pub fn rewrite(&mut self, mut table: String) -> io::Result<()> {
        let context = &self.context;
        // Jobs have ended, and clients can get their hosts.
        let servers = self.servers.get_mut().unwrap_or_else(PoisonError::into_inner);
        servers.retain(|host, _| host.index() < context.names.len());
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
        self.fill_zone();
        self.hide(&[])
    }

    /// The `/etc/hosts` of a member.
    pub fn file(&self, member: usize) -> PathBuf {
        self.context.work.join(format!("{member}.hosts"))
    }

    /// Gives a host a name server at Docker's address, unless it has one.
    pub fn serve(&self, net: &Net, host: NodeId) -> io::Result<()> {
        let mut servers = self.servers.lock().unwrap_or_else(PoisonError::into_inner);
        if let btree_map::Entry::Vacant(place) = servers.entry(host) {
            place.insert(name_server::start(
                net,
                host,
                DOCKER_NAME_SERVER,
                Arc::clone(&self.zone),
            )?);
        }
        Ok(())
    }

    fn fill_zone(&self) {
        let (system, addresses) = (&self.context.system, &self.context.addresses);
        let entry = |address: &str, name: &str| {
            let member = addresses.iter().position(|known| known == address);
            Some(Entry { name: name.to_lowercase(), address: address.parse().ok()?, member })
        };
        let lines = self.table.lines().filter_map(|line| line.split_once(' '));
        let mut zone = self.zone.lock().unwrap_or_else(PoisonError::into_inner);
        zone.entries = lines.filter_map(|(address, name)| entry(address, name)).collect();
        let Some(compose) = &system.compose_names else { return };
        zone.networks.clone_from(&compose.networks);
        for kind in &system.kinds {
            for (number, address) in (1..).zip(&addresses[kind.members.clone()]) {
                zone.entries
                    .extend(entry(address, &format!("{}-{}-{number}", compose.project, kind.name)));
            }
        }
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
