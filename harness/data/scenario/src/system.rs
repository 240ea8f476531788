//! A running system under test: how its members are started, and how clients send operations to it.

mod client;
mod container;
mod date;
mod delete;
mod functions;
mod health;
mod normalised;
mod operator;
pub mod own;
mod portable;
mod programs;
mod provider;
mod reach;
pub(crate) mod reference;
mod search;
mod services;
mod start;
mod test_suite;
mod untested;
mod url;
mod variables;
pub mod watch;

use std::collections::BTreeMap;
use std::ops::Range;
use std::path::{Path, PathBuf};

pub(crate) use client::uses;
pub use client::{
    ACKNOWLEDGE, Access, Call, Carrier, Condition, ISOLATIONS, Invariant, LEADER, LOGIN, Leader,
    NO_TRANSACTION, NextPage, PREPARE, PROTOCOLS, Procedure, TRANSACTION, protocol,
};
pub(crate) use container::STOP_SIGNALS;
pub use container::{
    Build, Container, Image, ImageSource, Mount, Mounted, PullPolicy, STOP_SIGNAL,
};
pub use date::Date;
pub use delete::DELETE;
use functions::PROMISED;
pub use functions::{SETTINGS, Shape, parts, promised};
pub use health::Health;
pub use operator::{BACKGROUND, JOIN, Join, LEAVE, OPERATION, PEER, ROLLBACK};
pub use portable::path_between;
pub(crate) use programs::ANSWERS_WITHIN_NS;
pub use programs::{CONNECTED, Programs, RECOVERS_WITHIN_NS, Requests, TOPOLOGIES, Time};
pub use provider::{KeyPlace, Provider, matches};
pub use reach::is_near;
pub use search::SearchLimits;
use serde::{Deserialize, Serialize};
pub use services::ComposeNames;
pub(crate) use services::{Service, Services, is_host_name};
pub(crate) use start::ordered;
pub use start::{Lifecycle, RestartPolicy, Start, Step};
pub use test_suite::{ControlRun, DuringFaults, JUNIT, SteadyLoad, TestSuite};
pub use untested::Untested;
pub use url::UrlParts;
use wrack_guarantees::Code;
use wrack_history::catalogue::{DesignInfo, Extent, NamedDoc, Tolerance};
use wrack_history::event::ExitPolicy;
use wrack_history::fault::failpoints::{
    FUNCTION, KNOWN_PLACE, NEW_PLACE, PLACE, SENDING, SENT, SYNCED,
};
pub use wrack_history::fault_kind::{UPGRADE, WITHHOLD};
use wrack_history::{Catalogue, FaultKind, SmolStr, shell};

use crate::abilities::Isolation;
pub use crate::abilities::{
    CONNECTION_RESET, DNS_FAILURE, EXTERNAL_API, GRACEFUL_STOP, HTTP_FAILURE, IDLE_PERIOD,
};
use crate::diagnostic::Diagnostics;
use crate::fault_support::{FaultLayer, Searched};
use crate::parse_error::ParseError;
use crate::reader::{File, read_overridden};
use crate::secret::Secrets;
use crate::sections;

/// The value of `here` for the helpers of the built-in systems.
pub const BUILT_IN: &str = "built-in";

/// The entry of `forbidden` that stands for every error.
pub const ANY_ERROR: &str = "*";

/// The name of the assertion that an entry of `forbidden` stands for.
pub fn forbidden_assertion(text: &str) -> SmolStr {
    if text == ANY_ERROR { "no error occurs".into() } else { format!("{text} never occurs").into() }
}

/// More members than this do not fit on one machine.
pub(crate) const NODES_MAX: i64 = 25;
/// The value of `restart` for members that stay down when they exit by themselves.
pub(crate) const NO_RESTART: &str = "no";

/// A system that replaces the design of a scenario.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Subject {
    pub system: System,
    /// Whether each member gets an isolated host, if Wrack starts them.
    pub is_isolated: bool,
    /// Whether the command line asks for real time, whatever the description says.
    pub is_kept_real: bool,
    /// The public hosts to which clients may send requests.
    pub allowed: Vec<String>,
    /// The folder for the data and the logs of its members.
    pub folder: PathBuf,
    /// Parts of the scenario that do not apply to a running system, one line each.
    pub left_out: Vec<String>,
    /// Those of them without which a run cannot be valid.
    pub missed: Vec<String>,
    /// Whether the scenario itself asks for stalls in memory, so that a run cannot be valid if some code gets none.
    pub demands_races: bool,
    /// In virtual time: from this time of the run on, threads stall only at failpoints. It tests whether an anomaly needs a stall.
    #[serde(skip)]
    pub stalls_until_ns: Option<u64>,
}

impl Subject {
    /// A system on isolated hosts, for which nothing is left out.
    pub fn new(system: System, folder: PathBuf) -> Self {
        Self {
            system,
            is_isolated: true,
            is_kept_real: false,
            allowed: Vec::new(),
            folder,
            left_out: Vec::new(),
            missed: Vec::new(),
            demands_races: false,
            stalls_until_ns: None,
        }
    }

    /// Whether each member gets an isolated host.
    pub fn has_isolated_hosts(&self) -> bool {
        self.is_isolated
            && self.system.addresses.is_empty()
            && self.system.abilities().isolation != Isolation::None
    }

    /// The options that run a scenario on this system again, each after a space.
    pub fn flags(&self) -> String {
        let Self { system, .. } = self;
        let file = format!(" --system {}", shell::word(system.path.display()));
        let flags = [
            (!system.source.is_empty(), file.as_str()),
            (system.is_supervised && system.programs.is_none(), " --time virtual"),
            (self.is_kept_real, " --time real"),
            (!self.is_isolated, " --no-isolation"),
        ];
        let allowed = self.allowed.iter().map(|host| format!(" --allow {}", shell::word(host)));
        let flags = flags.into_iter().filter(|(is_set, _)| *is_set);
        flags.map(|(_, flag)| flag.to_owned()).chain(allowed).collect()
    }
}

/// The contents of `[system]`.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct System {
    /// The key `name`, or the name of the file without its extension.
    pub name: SmolStr,
    /// A description in one line; empty if the file has none.
    pub title: String,
    /// The Debian package that contains its programs.
    pub package: Option<String>,
    /// The anomaly that runs are expected to find; `None` if runs must be valid.
    pub expect: Option<SmolStr>,
    /// The path of its file, as the caller passed it.
    pub path: PathBuf,
    /// The folder that `{here}` stands for, if that is not the folder of its file.
    pub here: Option<PathBuf>,
    /// Whether its programs run under a supervisor, in virtual time.
    pub is_supervised: bool,
    /// The wall clock at its start in virtual time, if it states one.
    pub date: Option<Date>,
    /// The number of processors that each host has in virtual time, if it states one.
    pub processors: Option<u32>,
    /// The names of its compose project.
    pub compose_names: Option<ComposeNames>,
    /// The names of its members.
    pub nodes: Vec<SmolStr>,
    /// The members by the way in which they are started. Every member belongs to one kind.
    pub kinds: Vec<Kind>,
    /// The commands that run once during the start. Each has the placeholders of its only member, and the host unless it is a service.
    pub jobs: Vec<Kind>,
    /// The addresses of its members if it already runs; empty if Wrack starts them.
    pub addresses: Vec<String>,
    /// The TCP proxies between members that already run. If absent, there are none between clients and members either.
    pub proxies: Option<Vec<Proxy>>,
    /// The commands of its own faults, and of crashes, partitions and pauses if it already runs, by name.
    pub faults: BTreeMap<SmolStr, Commands>,
    /// A command that runs once, on the first member's host, before clients send operations.
    pub setup: Option<String>,
    /// The longest time that the start may take, in nanoseconds.
    pub starts_within_ns: u64,
    /// The longest time that its work in the background may take after the clients have stopped, if it states one.
    pub settles_within_ns: Option<u64>,
    /// Texts that no line of a log and no error of an answer may contain.
    pub forbidden: Vec<String>,
    /// What may stay untested in a valid run.
    pub accepted_untested: Vec<Untested>,
    /// How to find out which member is the leader.
    pub leader: Option<Leader>,
    /// What its data must satisfy.
    pub invariants: Vec<Invariant>,
    /// Its own test suite.
    pub tests: Option<TestSuite>,
    /// The codes of its guarantees; if absent, the default guarantees that clients' observations can decide.
    pub promises: Option<Vec<SmolStr>>,
    /// What narrows the faults that are drawn for it.
    pub search: SearchLimits,
    /// How clients send operations.
    pub client: Access,
    /// Set if its members are programs that speak Maelstrom's protocol, as nodes of a simulated network.
    pub programs: Option<Programs>,
    /// The parts of its compose files that no run has, one line for each reason.
    pub left_out: Vec<String>,
    /// The secrets in its description. All its other fields contain their placeholders.
    pub secrets: Secrets,
    /// The paths and texts of the files that `{here}` contains, if the description is not in a folder.
    #[serde(deserialize_with = "leaked")]
    pub helpers: Helpers,
    /// The text of its own file, without secrets; empty if a scenario contains the description.
    pub source: String,
}

type Helpers = &'static [(&'static str, &'static str)];

fn leaked<'de, D: serde::Deserializer<'de>>(from: D) -> Result<Helpers, D::Error> {
    let files = Vec::<(String, String)>::deserialize(from)?.into_iter();
    Ok(files.map(|(path, text)| (&*path.leak(), &*text.leak())).collect::<Vec<_>>().leak())
}

/// Members that are started in the same way.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Kind {
    /// Its name; empty if the system has only one kind.
    pub name: SmolStr,
    /// Its members, as positions in [`System::nodes`].
    pub members: Range<usize>,
    /// The command that starts a member; empty if the system already runs, or if it is that of the image.
    pub command: String,
    /// The command that restarts a member after a crash; `command` if absent. See also [`Self::is_restarted`].
    pub restart: Option<String>,
    /// The command of the version to which the fault [`UPGRADE`] changes a member.
    pub upgrade: Option<String>,
    /// The TCP ports at which clients and other members reach a member. Without isolated hosts, proxies carry them.
    pub ports: Vec<u16>,
    pub environment: BTreeMap<String, String>,
    /// Files that are written before a member starts, by their paths.
    pub files: BTreeMap<String, String>,
    /// A URL that a member serves as soon as it is ready; optional.
    pub ready: Option<String>,
    /// The faults of disks that a search may draw for these members.
    pub tolerates: Vec<SmolStr>,
    /// What the members need for their start.
    pub start: Start,
    /// Set if its only member is no program, but a server of Wrack.
    pub provider: Option<Provider>,
    /// Set if its programs come from an image.
    pub container: Option<Container>,
    /// What it means if a member exits by itself.
    pub exits: ExitPolicy,
    /// How a member joins the running system.
    pub join: Option<Join>,
    /// The command that removes a member from the running system.
    pub leave: Option<String>,
}

impl Kind {
    /// Whether a member that exits by itself is started again. If not, `restart` is no command.
    pub fn is_restarted(&self) -> bool {
        self.restart.as_deref() != Some(NO_RESTART)
    }
}

/// A TCP proxy through which members reach another member. Members are positions in [`System::nodes`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Proxy {
    /// The address at which Wrack listens.
    pub at: String,
    /// The member that connects to it; any other member if absent.
    pub from: Option<usize>,
    /// The member that it reaches.
    pub to: usize,
    /// The address to which Wrack forwards; the address of the member `to` if absent.
    pub target: Option<String>,
}

/// The commands that inject and heal a fault.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Commands {
    /// Injects the fault into a member.
    pub inject: String,
    /// Heals the fault; absent if it has no duration.
    pub heal: Option<String>,
}

impl System {
    /// The description of the system, in the form that designs use. Its memory is never freed.
    pub fn info(&self) -> &'static DesignInfo {
        fn leak<'a>(names: impl IntoIterator<Item = &'a SmolStr>) -> &'static [&'static str] {
            let names = names.into_iter().map(|name| &*name.to_string().leak());
            names.collect::<Vec<&'static str>>().leak()
        }
        if let Some(programs) = &self.programs {
            let info = programs.info();
            // A single node agrees with itself.
            let is_compared = |code: &&&'static str| self.nodes.len() > 1 || **code != Code::Conv;
            let usual = info.guarantees.iter().filter(is_compared).copied().collect::<Vec<_>>();
            let guarantees = self.promises.as_ref().map_or(&*usual.leak(), leak);
            let (name, title) = (self.name.to_string().leak(), self.title.clone().leak());
            return Box::leak(Box::new(DesignInfo { name, title, guarantees, ..info }));
        }
        let faults = self.injected().into_iter().filter(|fault| !Searched::Never.includes(fault));
        let faults =
            faults.filter(|fault| !FaultLayer::File.includes(fault) || self.tolerates(fault));
        let faults = faults.chain(leak(&self.own_faults()).iter().copied());
        let mut failpoints = self.failpoints();
        // A member that is alone sends only to clients.
        failpoints.retain(|name| {
            self.nodes.len() > 1 || !name.ends_with(&format!(".{}", self.kind_name(0)))
        });
        let failpoints = leak(&failpoints).iter().map(|name| NamedDoc::new(name, ""));
        let tolerates = faults.map(|fault| Tolerance { fault, nodes: Extent::Any });
        Box::leak(Box::new(DesignInfo {
            name: self.name.to_string().leak(),
            title: self.title.clone().leak(),
            roles: if self.tells_leader() { &["leader", "follower"] } else { &[] },
            controls: Vec::from_iter(
                FaultLayer::Application
                    .faults()
                    .chain([CONNECTION_RESET, IDLE_PERIOD])
                    .map(|name| NamedDoc::new(name, "")),
            )
            .leak(),
            failpoints: failpoints.collect::<Vec<_>>().leak(),
            functions: leak(self.functions().iter().chain(self.client.own.keys())),
            guarantees: self.promises.as_ref().map_or(&PROMISED, leak),
            tolerates: tolerates.collect::<Vec<_>>().leak(),
            ..DesignInfo::BLANK
        }))
    }

    /// Whether `tolerates` of some kind of members lists this fault.
    pub fn tolerates(&self, fault: &str) -> bool {
        self.kinds.iter().flat_map(|kind| &kind.tolerates).any(|listed| listed == fault)
    }

    /// Whether its members are processes that Wrack starts, and restarts when they exit.
    pub fn starts_members(&self) -> bool {
        self.addresses.is_empty() && self.programs.is_none()
    }

    /// Takes the time that a command line or a result asks for. Returns false if only its description can set the time.
    pub fn take_time(&mut self, time: Time) -> bool {
        if self.programs.is_none() {
            self.is_supervised = time == Time::Virtual;
        }
        self.programs.is_none()
    }

    /// The name by which failpoints refer to the members of a kind, or to clients.
    pub fn kind_name(&self, member: usize) -> SmolStr {
        let kind = self.kinds.iter().find(|kind| kind.members.contains(&member));
        kind.map_or("clients".into(), |kind| {
            if kind.name.is_empty() { "peers".into() } else { kind.name.clone() }
        })
    }

    /// The failpoints that its members have in virtual time.
    pub fn failpoints(&self) -> Vec<SmolStr> {
        let firsts = self.kinds.iter().map(|kind| kind.members.start).chain([self.nodes.len()]);
        let sends = firsts.flat_map(|member| {
            [SENDING, SENT].map(|when| format!("{when}{}", self.kind_name(member)).into())
        });
        let all = sends.chain([SYNCED.into(), NEW_PLACE.into()]);
        all.filter(|_| self.abilities().injects(FaultKind::Failpoint.name())).collect()
    }

    /// Whether that list has this name, or the name is that of a place or a function.
    pub fn has_failpoint(&self, name: &str) -> bool {
        let is_id =
            |id: &str| id.len() == 8 && id.bytes().all(|c| matches!(c, b'0'..=b'9' | b'a'..=b'f'));
        let is_place = name.strip_prefix(PLACE).is_some_and(is_id)
            || name.strip_prefix(KNOWN_PLACE).is_some_and(|turn| turn.parse::<u64>().is_ok());
        let is_function = name.strip_prefix(FUNCTION).is_some_and(|name| !name.trim().is_empty());
        self.failpoints().iter().any(|known| is_place || is_function || known == name)
    }

    /// The value of `{here}`.
    pub fn here(&self) -> PathBuf {
        let folder = self.path.parent().filter(|folder| !folder.as_os_str().is_empty());
        let folder = folder.unwrap_or(Path::new("."));
        self.here.as_ref().map_or(folder.into(), |here| folder.join(here))
    }

    /// Whether TCP proxies carry its links if its members have no isolated hosts.
    pub fn is_proxied(&self) -> bool {
        let is_started = self.addresses.is_empty();
        self.proxies.is_some()
            || (is_started && self.kinds.iter().all(|kind| !kind.ports.is_empty()))
    }

    pub fn kind_of(&self, member: usize) -> &Kind {
        let kind = self.kinds.iter().find(|kind| kind.members.contains(&member));
        kind.expect("every member has a kind")
    }

    /// The URLs of clients and of queries. They contain placeholders, and the secrets that are marked in them.
    pub fn urls(&self) -> Vec<String> {
        let queries = self.invariants.iter().flat_map(|one| one.equals.iter().chain([&one.query]));
        let calls = self
            .client
            .calls()
            .chain(queries)
            .chain(self.leader.as_ref().map(|leader| &leader.call));
        // A request without a URL contains the whole one.
        let calls = calls.filter(|call| !call.is_program).map(|call| match call.url.as_str() {
            "" => call.request.split_once(' ').map_or("", |(_, url)| url),
            url => url,
        });
        let urls = calls.chain(self.kinds.iter().filter_map(|kind| kind.ready.as_deref()));
        urls.map(|url| self.secrets.reveal_marked(url)).collect()
    }

    /// Whether its clients support a function, or one of the requests beside them.
    pub fn has(&self, name: &str) -> bool {
        self.client.has(name)
    }

    /// Whether its members can report that they are the leader.
    pub fn tells_leader(&self) -> bool {
        self.has(LEADER) || self.leader.is_some()
    }

    /// The functions of workloads that its clients support.
    pub fn functions(&self) -> Vec<SmolStr> {
        match &self.client.by {
            Carrier::Requests { .. } | Carrier::Command { .. } => self.client.functions(),
            Carrier::Messages => {
                let functions = self.info().functions.iter();
                functions.map(|name| SmolStr::new_static(name)).collect()
            }
        }
    }
}

/// Reads a file that contains only the section `[system]`. Its path gives the default name and `{here}`.
///
/// Errors: all mistakes in the file, each with its position.
pub fn read_system(path: &str, text: &str, catalogue: &Catalogue) -> Result<System, Diagnostics> {
    let File { content: system, source, secrets, .. } =
        read_overridden(path, text, false, |mut root| {
            let system = sections::system::read(&mut root, path, catalogue);
            if let Some(client) = root.get("client") {
                let mistake = ParseError::new(
                    client.span(),
                    "`[client]` belongs in a scenario",
                    "unknown here",
                );
                root.report(
                    mistake.help("describe how clients send operations in `[system.client]`"),
                );
            }
            root.finish();
            system
        })?;
    Ok(System { secrets: secrets.with_names_of(&system.secrets), source, ..system })
}

#[cfg(test)]
mod tests {
    use super::{Call, System, read_system};
    use crate::testing::catalogue;

    const SHOP: &str = r#"
[system]
command = "node {here}/shop.js {address} {peers}"
[system.client]
url = "http://{address}:8080"
read = { request = "GET /kv/{key}", value = "value", absent = 404 }
write = { request = "PUT /kv/{key}", body = '{"value": {value}}' }
"#;

    fn read(text: &str) -> Result<System, String> {
        let system = read_system("systems/shop.toml", text, &catalogue());
        system.map_err(|diagnostics| diagnostics.to_string())
    }

    fn call<'a>(system: &'a System, function: &str) -> &'a Call {
        system.client.procedure(function).unwrap().steps.last().unwrap()
    }

    #[test]
    fn a_request_knows_the_parts_of_its_function_and_what_was_kept_before_it() {
        let steps = r#"
headers = { Authorization = "Bearer {token}", Accept = "*/*" }
login = { request = "POST /login", keep = { token = "token" } }
cas.steps = [
  { request = "GET /{key}", is = "{expected}", keep = { tag = "header:ETag" } },
  { request = "PUT /{key}", headers = { If-Match = "{tag}" } },
]"#;
        let system = read(&format!("{SHOP}{steps}")).unwrap();
        let headers = |name| call(&system, name).headers.keys().cloned().collect::<Vec<_>>();
        assert_eq!(headers("cas"), ["accept", "authorization", "if-match"]);
        assert_eq!(headers("login"), ["accept"]);
        assert_eq!(system.functions(), ["cas", "read", "write"]);
        for (from, to) in [
            ("GET /{key}\", is", "GET /{tag}\", is"),
            ("PUT /kv/{key}", "PUT /kv/{expected}"),
            ("PUT /kv/{key}", "PUT /kv/{Key}"),
            ("POST /login", "POST /{token}"),
        ] {
            let told = read(&format!("{SHOP}{steps}").replace(from, to)).unwrap_err();
            assert!(told.contains("unknown placeholder"), "{to}: {told}");
        }
    }

    #[test]
    fn ten_lines_describe_a_service() {
        let system = read(SHOP).unwrap();
        assert_eq!((system.name.as_str(), system.here()), ("shop", "systems".into()));
        assert_eq!(system.nodes, ["n1", "n2", "n3"]);
        assert_eq!(system.functions(), ["read", "write"]);
        assert_eq!(call(&system, "read").absent.as_deref(), Some("404"));
        assert_eq!(call(&system, "write").body.as_deref(), Some(r#"{"value": {value}}"#));
    }

    #[test]
    fn mistakes_have_their_place_and_what_was_meant() {
        let check = |from: &str, to: &str, expected: &[&str]| {
            let told = read(&SHOP.replace(from, to)).unwrap_err();
            for expected in expected {
                assert!(told.contains(expected), "{expected}\nis not in\n{told}");
            }
        };
        let placeholder = ["systems/shop.toml:3:", "`{addres}`", "did you mean `address`?"];
        check("{address} {peers}", "{addres}", &placeholder);
        check("write =", "wirte =", &["unknown key or function `wirte`", "did you mean `write`?"]);
        check("GET /kv/{key}", "/kv/{key}", &["not a request", "\"GET /kv/{key}\""]);
        check("[system.client]", "[client]", &["`[system.client]`"]);
        let with = |line: &str| format!("[system]\n{line}");
        check("[system]", &with("tolerates = ['bitrot']"), &[":3:", "did you mean `bit-rot`?"]);
        check("[system]", &with("restart = 'always'"), &[":3:", "is not a command", "\"no\""]);
        check("command", "comand", &["missing key `command` in `system`"]);
    }

    #[test]
    fn kinds_of_members_have_their_own_commands() {
        let system = read(
            r#"
[system]
[system.kinds.database]
nodes = 1
command = "postgres -h {address}"
[system.kinds.shop]
nodes = 2
command = "shop {address} {peers} {database}"
[system.client]
to = "shop"
url = "http://{address}"
write = { request = "PUT /{key}/{value}" }
read = { url = "postgresql://{database}/shop", request = "select v from kv where k = '{key}'" }
"#,
        )
        .unwrap();
        assert_eq!(system.nodes, ["database", "shop-1", "shop-2"]);
        assert_eq!((&system.kind_of(2).name[..], system.client.to.clone()), ("shop", vec![1, 2]));
        assert_eq!(call(&system, "write").url, "http://{address}");
    }

    #[test]
    fn members_that_run_already_can_have_proxies() {
        let text = SHOP.replace(
            r#"command = "node {here}/shop.js {address} {peers}""#,
            r#"members = { a = "127.0.0.1:1", b = "127.0.0.1:2" }
proxies = [{ at = "127.0.0.1:12", from = "a", to = "b" }]"#,
        );
        let proxies = read(&text).unwrap().proxies.unwrap();
        assert_eq!((proxies[0].from, proxies[0].to), (Some(0), 1));
        let told = read(&text.replace("from = \"a\"", "from = \"c\"")).unwrap_err();
        assert!(told.contains("unknown member `c`"), "{told}");
        let told = read(&text.replace("members = {", "command = \"x\"\n#")).unwrap_err();
        assert!(told.contains("`proxies` needs `members`"), "{told}");
    }
}
