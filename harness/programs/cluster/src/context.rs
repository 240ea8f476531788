//! Addresses and folders of the members, and the values of the placeholders that describe them.

use std::ops::Deref;
use std::path::{Path, PathBuf};
use std::sync::atomic::AtomicBool;
use std::sync::{Arc, Mutex, MutexGuard, OnceLock, PoisonError, RwLock, RwLockReadGuard};
use std::time::{Duration, Instant, SystemTime};

use wrack_history::{SmolStr, shell};
use wrack_redaction::Redactor;
use wrack_scenario::placeholder::{fill, restored};
use wrack_scenario::system::is_near;
use wrack_scenario::{Subject, System};
use wrack_sim::NodeId;

use crate::Workload;
use crate::clients::kept::Kept;
use crate::clients::mismatches::Mismatches;
use crate::clients::read_fields::ReadFields;
use crate::clients::standbys::Standbys;
use crate::cluster::log::UnmaskedLogs;
use crate::cluster::net::{Hosting, loopback};
use crate::cluster::roster::Roster;

/// The number of characters of a response that a message shows.
const SHOWN_MAX: usize = 120;
/// The folder for the files that come with a built-in description.
const HELPERS: &str = "here";

/// What all parts of a run know about its system.
#[derive(Clone)]
pub(crate) struct SystemContext(Arc<Inner>);

#[derive(Clone)]
pub(crate) struct Inner {
    pub system: System,
    pub workload: Workload,
    pub names: Vec<SmolStr>,
    /// Where the members listen.
    pub addresses: Vec<String>,
    /// For each member, the addresses at which it reaches all members.
    seen: Vec<Vec<String>>,
    /// The addresses at which any other member reaches a member.
    advertised: Vec<String>,
    /// The public hosts to which clients may send requests.
    allowed: Vec<String>,
    /// The output folder of the command.
    pub out: PathBuf,
    /// Contains the logs.
    pub folder: PathBuf,
    /// Contains the data folders during the run.
    pub work: PathBuf,
    /// Milliseconds since 1970 at the start. They tell the keys and ids of this run from those of earlier ones.
    run: u64,
    /// The secrets of the description, and those that clients have received.
    redactor: Arc<RwLock<Redactor>>,
    pub logs: Arc<UnmaskedLogs>,
    /// When the run began, after all members were ready.
    pub began: Arc<OnceLock<Instant>>,
    /// Absent unless a provider serves HTTPS.
    #[cfg(feature = "tls")]
    pub authority: Option<Arc<crate::cluster::tls::Authority>>,
    /// Whether a client has ever asked for a second page.
    pub has_turned_page: Arc<AtomicBool>,
    /// What the events of a watch have before and after the name of a key. The smoke test shows it.
    pub around_keys: Arc<OnceLock<[String; 2]>>,
    roster: Arc<Mutex<Roster>>,
    kept: Arc<Mutex<Kept>>,
    mismatches: Arc<Mutex<Mismatches>>,
    read_fields: Arc<Mutex<ReadFields>>,
    standbys: Arc<Mutex<Standbys>>,
}

impl Deref for SystemContext {
    type Target = Inner;

    fn deref(&self) -> &Inner {
        &self.0
    }
}

/// A new folder, below this one if possible. Scripts seldom quote `{data}`, so its path must be one word for a shell.
fn work_folder(folder: &Path, now: Duration) -> PathBuf {
    let is_plain = |c: char| c.is_alphanumeric() || "/\\._-@:".contains(c);
    match folder.to_str().is_some_and(|path| path.chars().all(is_plain)) {
        true => folder.join("data"),
        false => {
            std::env::temp_dir().join(format!("wrack-{}-{}", std::process::id(), now.as_nanos()))
        }
    }
}

impl SystemContext {
    pub fn new(subject: &Subject, workload: &Workload, net: &dyn Hosting, folder: &Path) -> Self {
        let system = &subject.system;
        let members = 0..system.nodes.len();
        let address = |one| system.addresses.get(one).cloned().unwrap_or_else(|| net.address(one));
        let addresses: Vec<String> = members.clone().map(address).collect();
        // Members that run already have their own configuration.
        let seen_by = |one| net.seen_by(NodeId(one as u16)).filter(|_| system.addresses.is_empty());
        let (seen, advertised) = match members.clone().map(seen_by).collect() {
            Some(seen) => (seen, members.map(|member| loopback(1, member)).collect()),
            None => (vec![addresses.clone(); addresses.len()], addresses.clone()),
        };
        let folder = std::path::absolute(folder).unwrap_or_else(|_| folder.to_owned());
        let now = SystemTime::UNIX_EPOCH.elapsed().unwrap_or_default();
        Self(Arc::new(Inner {
            system: system.clone(),
            workload: workload.clone(),
            names: system.nodes.clone(),
            addresses,
            seen,
            advertised,
            allowed: subject.allowed.clone(),
            out: subject.folder.clone(),
            work: work_folder(&folder, now),
            folder,
            run: now.as_millis() as u64,
            redactor: Arc::new(RwLock::new(system.secrets.redactor().clone())),
            logs: Arc::default(),
            began: Arc::default(),
            #[cfg(feature = "tls")]
            authority: system
                .tls_providers()
                .next()
                .map(|_| crate::cluster::tls::Authority::new().into()),
            has_turned_page: Arc::default(),
            around_keys: Arc::default(),
            roster: Arc::new(Roster::new(system).into()),
            kept: Arc::default(),
            mismatches: Arc::default(),
            read_fields: Arc::default(),
            standbys: Arc::default(),
        }))
    }

    pub(crate) fn with_workload(&self, workload: &Workload) -> Self {
        Self(Arc::new(Inner { workload: workload.clone(), ..Inner::clone(&self.0) }))
    }

    /// This context as a client sees them: it reaches members through its own proxies, if there are any.
    pub fn seen_by(&self, net: &dyn Hosting, client: NodeId) -> Self {
        let Some(addresses) = net.seen_by(client) else { return self.clone() };
        let seen = vec![addresses.clone(); addresses.len()];
        Self(Arc::new(Inner { addresses, seen, ..Inner::clone(&self.0) }))
    }

    /// Replaces the placeholders of a text with their values for a member, and with the secrets.
    pub fn fill(&self, member: usize, text: &str) -> String {
        restored(&self.system.secrets.reveal(&self.plain(member, text)))
    }

    /// Replaces the placeholders of a text with their values for a member, except secrets.
    pub fn plain(&self, member: usize, text: &str) -> String {
        self.with(member, text, &|_| None)
    }

    /// Replaces placeholders like [`Self::plain`]. Values from `more` take precedence.
    fn with(&self, member: usize, text: &str, more: &dyn Fn(&str) -> Option<String>) -> String {
        let value = |name: &str| more(name).or_else(|| self.value(member, name));
        let each = |template: &str| {
            let members = self.system.kind_of(member).members.clone();
            let members = members.filter(|other| *other == member || self.is_listed(*other));
            let fill = |member: usize| {
                let address =
                    |name: &str| (name == "address").then(|| self.advertised[member].clone());
                self.with(member, template, &address)
            };
            members.map(fill).collect()
        };
        fill(text, &value, &each)
    }

    fn value(&self, member: usize, name: &str) -> Option<String> {
        let kind = self.system.kind_of(member);
        let addresses = |members: &mut dyn Iterator<Item = usize>| {
            let members = members.filter(|other| *other == member || self.is_listed(*other));
            members.map(|other| self.seen[member][other].as_str()).collect::<Vec<_>>().join(" ")
        };
        Some(match name {
            "host" => self.names[member].to_string(),
            "address" => self.addresses[member].clone(),
            "data" => self.folder_of(member).display().to_string(),
            "advertised" => self.advertised[member].clone(),
            "first" => self.seen[member][kind.members.start].clone(),
            "here" => self.here().display().to_string(),
            "peers" => addresses(&mut kind.members.clone().filter(|peer| *peer != member)),
            name => {
                let kind = self.system.kinds.iter().find(|kind| kind.name == name)?;
                addresses(&mut kind.members.clone())
            }
        })
    }

    /// Splits a command into arguments, as a shell does. Paths and secrets are filled in afterwards, so that their spaces
    /// and quotation marks split nothing.
    pub fn argv(&self, member: usize, command: &str) -> Vec<String> {
        self.split(member, command).iter().map(|word| self.fill(member, word)).collect()
    }

    /// The same command for a shell, with placeholders instead of secrets.
    pub(crate) fn command_line(&self, member: usize, command: &str) -> String {
        let shown = |word: &String| shell::word(self.mask(&restored(&self.plain(member, word))));
        Vec::from_iter(self.split(member, command).iter().map(shown)).join(" ")
    }

    fn split(&self, member: usize, command: &str) -> Vec<String> {
        let later = |name: &str| matches!(name, "data" | "here").then(|| format!("{{{name}}}"));
        let text = self.with(member, command, &later);
        let words = shlex::split(&text).filter(|words| !words.is_empty());
        words.unwrap_or_else(|| vec![text])
    }

    /// The member at a host with its port. The host is an address or a name.
    pub(crate) fn member_at(&self, server: &str) -> Option<usize> {
        let host = server.rsplit_once(':').map_or(server, |(host, _)| host);
        let find = |wanted: &str| {
            let mut members = (0..self.names.len()).filter(|member| {
                let provider = self.system.kind_of(*member).provider.as_ref();
                let (address, advertised) = (&self.addresses[*member], &self.advertised[*member]);
                [address, advertised, self.names[*member].as_str()].contains(&wanted)
                    || provider.is_some_and(|provider| provider.host == wanted)
            });
            members.next().filter(|_| members.next().is_none())
        };
        find(server).or_else(|| find(host))
    }

    /// Whether clients may connect to a host that the system names.
    #[cfg_attr(not(feature = "redis"), expect(dead_code, reason = "only Redis names hosts"))]
    pub fn permits(&self, host: &str) -> bool {
        let mut known = self.allowed.iter().map(String::as_str);
        let is_member = !self.is_given() && self.names.iter().any(|name| name == host);
        is_near(host) || is_member || known.any(|known| known == host)
    }

    /// The name of a key in the system. One that already runs must have no data of earlier runs under it.
    pub fn key(&self, key: &str) -> String {
        if self.is_given() { format!("{key}r{}", self.run) } else { key.to_owned() }
    }

    /// The id of a client's operation with this number, in the form of a UUID.
    pub fn id(&self, client: u32, number: u64) -> String {
        let (high, low) = (self.run >> 16, self.run as u16);
        let (client_high, client_low) = (client >> 12 & 0xfff, client & 0xfff);
        format!("{high:08x}-{low:04x}-4{client_high:03x}-8{client_low:03x}-{number:012x}")
    }

    /// Whether the system already runs, so that Wrack does not start its members.
    pub fn is_given(&self) -> bool {
        !self.system.addresses.is_empty()
    }

    pub(crate) fn is_same_run(&self, other: &Self) -> bool {
        Arc::ptr_eq(&self.began, &other.began)
    }

    pub fn here(&self) -> PathBuf {
        let here = self.system.here();
        match self.system.helpers.is_empty() {
            true => std::path::absolute(&here).unwrap_or(here),
            false => self.work.join(HELPERS),
        }
    }

    pub fn folder_of(&self, member: usize) -> PathBuf {
        self.work.join(self.names[member].as_str())
    }

    /// The file with the certificate of the run's authority.
    pub(crate) fn authority_file(&self) -> PathBuf {
        self.work.join("wrack.trust/authority.pem")
    }

    /// That file, if a provider is at this host.
    pub(crate) fn authority_of(&self, host: &str) -> Option<String> {
        self.system.tls_providers().next()?;
        self.system.kind_of(self.member_at(host)?).provider.as_ref()?;
        Some(self.authority_file().display().to_string())
    }

    pub(crate) fn roster(&self) -> MutexGuard<'_, Roster> {
        self.roster.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// What the operations of the run have kept.
    pub fn kept(&self) -> MutexGuard<'_, Kept> {
        self.kept.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub(crate) fn mismatches(&self) -> MutexGuard<'_, Mismatches> {
        self.mismatches.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub fn read_fields(&self) -> MutexGuard<'_, ReadFields> {
        self.read_fields.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub fn standbys(&self) -> MutexGuard<'_, Standbys> {
        self.standbys.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Treats a text as a secret with this name from now on.
    pub fn hide(&self, secret: &str, name: &str) {
        let mut redactor = self.redactor.write().unwrap_or_else(PoisonError::into_inner);
        redactor.hide(secret, &format!("{{{name}}}"));
    }

    pub fn redactor(&self) -> RwLockReadGuard<'_, Redactor> {
        self.redactor.read().unwrap_or_else(PoisonError::into_inner)
    }

    /// Masks a text that is about to be clipped or escaped, or that bypasses the record of the run.
    pub fn mask(&self, text: &str) -> String {
        self.redactor().mask(text)
    }

    /// The beginning of a text that the system wrote. Checks read it, so it is not masked yet.
    pub fn shown(&self, text: &str) -> String {
        self.redactor().beginning(text, SHOWN_MAX).into()
    }
}

#[cfg(test)]
mod tests {
    use crate::tests::{context, context_of};

    #[test]
    fn only_a_system_that_already_runs_has_new_keys_in_each_run() {
        assert_eq!(context("").key("k1"), "k1");
        let given = context_of("members = { n1 = \"127.0.0.1:8080\" }", "").key("k1");
        assert!(given.starts_with("k1r") && given.len() > 10, "{given}");
    }

    #[test]
    fn secrets_stay_one_argument_and_data_folders_are_one_word() {
        let context = context_of("command = \"x\"\nsecrets.word = { secret = \"it's it\" }", "");
        let argv = context.argv(0, "serve {data}/a \"{data}\" {word} {peers}");
        assert!(argv[1].ends_with("/n1/a") && argv[2].ends_with("/n1"));
        assert!(context.folder.ends_with("two words") && !argv[2].contains("two words"));
        assert_eq!(argv[3..], ["it's it", "127.77.0.2", "127.77.0.3"]);
    }

    #[test]
    fn a_sentinel_may_name_only_hosts_that_are_near() {
        let context = context("");
        assert!(context.permits("10.77.0.2") && context.permits("n2"));
        assert!(!context.permits("203.0.113.9") && !context.permits("db.example.com"));
    }
}
