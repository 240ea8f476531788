//! The paths and variables that programs get in virtual time. They are the same for every user and in every folder, because
//! their lengths and contents decide which system calls a program makes.

use std::collections::BTreeSet;
use std::ffi::OsString;
use std::path::PathBuf;
use std::process::Command;
use std::{env, io};

use serde::{Deserialize, Serialize};
use wrack_history::rewrite::Rewrite;
use wrack_isolated_hosts::{Alias, Surroundings};
use wrack_runner::Record;
use wrack_scenario::System;
use wrack_virtual_time::{FOLDER, HERE, NO_CACHE, SNAPSHOT_MB, STRACE, WORKING};

use super::search_path::SearchPath;
use super::{commands, library_path};

/// The number of folders above that of the description, and above the working folder, which `..` reaches.
const ABOVE: usize = 6;
/// Where client programs see the home of the user.
const HOME: &str = "/dev/shm/wrack/home";
/// All programs have these values.
const FIXED: [(&str, &str); 3] = [("LANG", "C.UTF-8"), ("TZ", "UTC"), NO_CACHE];
/// Programs inherit no variable that begins like this: it belongs to a shell, or has a fixed value.
const OF_SESSION: [&str; 9] =
    ["_", "LANG", "LC_", "OLDPWD", "PWD", "SHLVL", "TMPDIR", SNAPSHOT_MB, STRACE];
/// Client programs inherit these, too. They say where libraries and certificates are.
const OF_LIBRARIES: [&str; 9] = [
    "CLASSPATH",
    "GEM_HOME",
    "GEM_PATH",
    "NODE_PATH",
    "PERL5LIB",
    "PYTHONPATH",
    "RUBYLIB",
    "SSL_CERT_DIR",
    "SSL_CERT_FILE",
];

type Variables = Vec<(String, OsString)>;

#[derive(Default, Serialize, Deserialize)]
pub(super) struct Layout {
    /// The value of `{here}`, unless that stays as it is.
    pub here: Option<PathBuf>,
    /// The working folder of client programs, unless that stays as it is.
    working: Option<PathBuf>,
    aliases: Vec<Alias>,
    search: SearchPath,
    of_members: Variables,
    /// The director has them, and passes them on.
    of_clients: Variables,
}

impl Layout {
    /// `wanted` has the names of programs of `PATH` that the run is known to execute.
    pub fn new(system: &System, wanted: &BTreeSet<String>) -> Self {
        let fixed = FIXED.into_iter().chain(wrack_virtual_time::without_processor_chance());
        let mut fixed: Variables = fixed.map(|(name, value)| (name.into(), value.into())).collect();
        // Their commands contain paths of this machine.
        if system.programs.is_some() {
            fixed.retain(|(name, _)| name != "LANG" && name != "TZ");
            let of_clients = variables(|name| !["_", "OLDPWD", "SHLVL"].contains(&name));
            return Self { of_clients: [of_clients, fixed].concat(), ..Self::default() };
        }
        let here =
            system.helpers.is_empty().then(|| Alias::new(&system.here(), HERE.as_ref(), ABOVE));
        let working = Alias::new(".".as_ref(), WORKING.as_ref(), ABOVE);
        let home = Alias::new(&env::home_dir().unwrap_or_default(), HOME.as_ref(), 0);
        let search = SearchPath::new(wanted, here.as_ref());
        fixed.push(("PATH".into(), search.value.clone()));
        let user = [("HOME", home.shown.as_path()), ("USER", "root".as_ref())];
        let user = user.map(|(name, value)| (name.to_owned(), value.into())).into();
        let named = commands::words_of_clients(system);
        let named = inherited(|name| OF_LIBRARIES.contains(&name) || named.contains(name));
        let of_members = [installed(), fixed].concat();
        Self {
            here: here.as_ref().map(|here| here.shown.clone()),
            working: Some(working.shown.clone()),
            aliases: here.into_iter().chain([working, home]).chain(search.tools.clone()).collect(),
            search,
            // The last value of a name counts.
            of_clients: [named, user, of_members.clone()].concat(),
            of_members,
        }
    }

    /// Creates its folders in the namespace of the supervisor, and gives the director its variables and its working folder.
    /// Returns the surroundings of members.
    pub fn build(self, director: &mut Command) -> io::Result<Surroundings> {
        let mut surroundings = Surroundings::survey()?;
        self.aliases.iter().try_for_each(Alias::mount)?;
        self.search.create_links()?;
        // Its own variable tells it that it is inside.
        let own: Vec<_> = director.get_envs().map(|(name, _)| name.to_owned()).collect();
        director.envs(self.of_clients.into_iter().filter(|(name, _)| !own.contains(&name.into())));
        if let Some(working) = self.working {
            director.current_dir(working);
        }
        (surroundings.aliases, surroundings.variables) = (self.aliases, self.of_members);
        Ok(surroundings)
    }

    /// A text of the run with the paths of this machine.
    pub fn recognisable(&self, text: &str) -> String {
        let levels = self.aliases.iter().flat_map(Alias::levels);
        levels.fold(text.to_owned(), |text, level| {
            let shown = level.shown.display().to_string();
            let real = level.real.display().to_string();
            let folder = format!("{}/", real.trim_end_matches('/'));
            text.replace(&format!("{shown}/"), &folder).replace(&shown, &real)
        })
    }

    /// Applies [`Self::recognisable`] to all texts of a record but those of its history and its trace.
    pub(crate) fn make_recognisable(&self, record: &mut Record) {
        // Few texts have such a path.
        let change =
            |text: &str| if text.contains(FOLDER) { self.recognisable(text) } else { text.into() };
        record.doubts.iter_mut().for_each(|doubt| doubt.change_texts(change));
        record.recording.facts.iter_mut().for_each(|record| record.fact.rewrite(&change));
        record.events.rewrite(&change);
        record.logs.rewrite(&change);
    }
}

/// The variables of the user that members inherit. They say where programs are installed.
pub(super) fn installed() -> Variables {
    let passed: Vec<_> = wrack_isolated_hosts::inherited().map(|(name, _)| name).collect();
    inherited(|name| passed.contains(&name) && !["PATH", "TZ"].contains(&name))
}

/// The wanted variables of the user that programs may inherit.
pub(super) fn inherited(is_wanted: impl Fn(&str) -> bool) -> Variables {
    variables(|name| is_wanted(name) && !OF_SESSION.iter().any(|start| name.starts_with(start)))
}

fn variables(is_wanted: impl Fn(&str) -> bool) -> Variables {
    let all = env::vars_os().filter_map(|(name, mut value)| {
        if name == library_path::VARIABLE {
            value = library_path::set_by_user(value)?;
        }
        Some((name.into_string().ok()?, value))
    });
    all.filter(|(name, _)| is_wanted(name)).collect()
}

#[cfg(all(test, unix))]
mod tests {
    use wrack_isolated_hosts::Alias;

    use super::Layout;

    #[test]
    fn messages_get_the_paths_of_the_machine_back() {
        let alias = Alias { real: "/a \"b\"/c".into(), shown: "/dev/shm/wrack/here/_/_/_".into() };
        let layout = Layout { aliases: vec![alias], ..Layout::default() };
        let texts = ["/_/_/_/s.py:3", "/_/_/_'", "/_/_/lib", "/_/opt"]
            .map(|rest| layout.recognisable(&format!("/dev/shm/wrack/here{rest}")));
        assert_eq!(texts, ["/a \"b\"/c/s.py:3", "/a \"b\"/c'", "/a \"b\"/lib", "/opt"]);
    }
}
