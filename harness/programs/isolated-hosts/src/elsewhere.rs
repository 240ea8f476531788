//! The interface of this crate on systems without namespaces: every call returns an error that names alternatives.

use std::convert::Infallible;
use std::io;
use std::net::{Ipv4Addr, SocketAddrV4};
use std::path::{Path, PathBuf};
use std::process::{Command, ExitStatus, Stdio};

use wrack_history::SmolStr;
use wrack_history::load::Environment;
use wrack_sim::NodeId;
use wrack_sim::network::{FaultHandle, LinkRule, RuleId};

use crate::{Container, Health, Program};

fn unsupported<T>() -> io::Result<T> {
    let text = "isolated hosts need Linux; test a cluster that already runs, or start Wrack in a \
                virtual machine or in a container with `--privileged`";
    Err(io::Error::new(io::ErrorKind::Unsupported, text))
}

/// Does nothing on this system.
pub fn begin() {}

/// Returns `false`.
pub fn is_inside() -> bool {
    false
}

/// Returns an error that names alternatives.
pub fn contain() -> io::Result<Option<u8>> {
    unsupported()
}

/// Never called, because only a program inside [`contain`] starts a deputy.
pub fn deputy() -> Command {
    unreachable!("`contain` fails on this system")
}

/// Returns an error that names alternatives.
pub fn check_clocks() -> io::Result<()> {
    unsupported()
}

/// Returns an error that names alternatives.
pub fn overlay(_: &Path, _: &Path) -> io::Result<PathBuf> {
    unsupported()
}

/// Cannot be created on this system.
pub struct Hosts(Infallible);

impl Hosts {
    pub fn new(_: u64, _: &[SmolStr], _: usize, _: &Environment) -> io::Result<Self> {
        unsupported()
    }

    pub fn unwired(_: &[SmolStr], _: usize) -> io::Result<Self> {
        unsupported()
    }

    pub fn set_clients(&mut self, _: &[SmolStr]) -> io::Result<()> {
        match self.0 {}
    }

    pub fn names(&self) -> &[SmolStr] {
        match self.0 {}
    }

    pub fn address(&self, _: NodeId) -> Ipv4Addr {
        match self.0 {}
    }

    pub fn table(&self) -> String {
        match self.0 {}
    }

    pub fn enter(&self, _: NodeId) -> io::Result<()> {
        match self.0 {}
    }

    pub fn add_rule(&self, _: FaultHandle, _: LinkRule) -> RuleId {
        match self.0 {}
    }

    pub fn add_port_rule(&self, _: FaultHandle, _: LinkRule, _: Option<u16>) -> RuleId {
        match self.0 {}
    }

    pub fn refuse(&self, _: RuleId) {
        match self.0 {}
    }

    pub fn remove_rule(&self, _: RuleId) {
        match self.0 {}
    }

    pub fn divert(&self, _: NodeId, _: u16) -> io::Result<()> {
        match self.0 {}
    }

    pub fn meant_port(&self, _: NodeId, _: SocketAddrV4) -> Option<u16> {
        match self.0 {}
    }

    pub fn hairpin(&self, _: u16, _: [SocketAddrV4; 2]) -> io::Result<()> {
        match self.0 {}
    }

    pub fn touched(&self, _: FaultHandle) -> u64 {
        match self.0 {}
    }

    pub fn read_only(&self) -> Vec<PathBuf> {
        match self.0 {}
    }

    pub fn tap(&self) -> Vec<crate::Tapped> {
        match self.0 {}
    }

    pub fn monitor(&self, _: Option<NodeId>) -> Option<crate::Traffic> {
        match self.0 {}
    }

    pub fn broken_connections(&self) -> crate::BrokenConnections {
        match self.0 {}
    }

    pub fn health(&self) -> Health {
        match self.0 {}
    }
}

/// Cannot be created on this system.
pub struct Disk(Infallible);

impl Disk {
    pub fn mount(_: &Path) -> io::Result<Self> {
        unsupported()
    }

    pub fn fill(&self, _: u64) -> io::Result<()> {
        match self.0 {}
    }

    pub fn restore(&self) -> io::Result<()> {
        match self.0 {}
    }

    pub fn is_full(&self) -> bool {
        match self.0 {}
    }
}

/// Cannot be created on this system.
pub struct Process(Infallible);

impl Process {
    pub fn start(hosts: &Hosts, _: NodeId, _: &Program, _: impl Into<Stdio>) -> io::Result<Self> {
        match hosts.0 {}
    }

    pub fn start_in(
        hosts: &Hosts,
        _: NodeId,
        _: Container,
        _: impl Into<Stdio>,
    ) -> io::Result<Self> {
        match hosts.0 {}
    }

    pub fn check(&mut self) -> io::Result<Option<crate::Checked>> {
        match self.0 {}
    }

    pub fn cancel_check(&mut self) -> io::Result<()> {
        match self.0 {}
    }

    pub fn kill(&mut self) -> io::Result<()> {
        match self.0 {}
    }

    pub fn pause(&mut self) -> io::Result<()> {
        match self.0 {}
    }

    pub fn resume(&mut self) -> io::Result<()> {
        match self.0 {}
    }

    pub fn shift_clock(&mut self, _: i64) -> io::Result<()> {
        match self.0 {}
    }

    pub fn signal(&mut self, _: i32) -> io::Result<()> {
        match self.0 {}
    }

    pub fn is_running(&mut self) -> bool {
        match self.0 {}
    }

    pub fn exit_status(&mut self) -> io::Result<Option<ExitStatus>> {
        match self.0 {}
    }

    pub fn wait(&mut self) -> io::Result<ExitStatus> {
        match self.0 {}
    }
}
