//! The command that starts a program.

use std::fs::File;
use std::io::Read;
use std::path::{Path, PathBuf};

use wrack_scenario::system::Time;
use wrack_scenario::{Secrets, System};

/// What the placeholders of a command stand for.
pub(crate) struct Place<'a> {
    pub host: &'a str,
    pub data: &'a Path,
}

/// Variables that make programs repeatable: sets of Python have the same order in each run.
const REPEATABLE: [(&str, &str); 1] = [("PYTHONHASHSEED", "0")];

// After some messages, the runtimes of Go and JavaScript wait for some seconds before they free memory. Virtual time cannot
// distinguish that from a timer of the program, so it is turned off.

/// Programs in Go collect garbage only if they would need more memory otherwise. Used with virtual time only.
const GO_WITHOUT_TIMER: [(&str, &str); 2] = [("GOGC", "off"), ("GOMEMLIMIT", "128MiB")];
/// The runtime of JavaScript.
const NODE_JS: [&str; 2] = ["node", "nodejs"];
const NO_TIMER: &str = "--no-memory-reducer";
/// The longest first line of a script that Linux reads.
const FIRST_LINE_MAX: u64 = 256;

/// A program with its arguments and environment variables.
#[derive(Debug)]
#[cfg_attr(not(unix), expect(dead_code, reason = "only Unix can start the program"))]
pub(crate) struct Command {
    pub words: Vec<PathBuf>,
    pub environment: Vec<(String, String)>,
    /// The secrets that the program knows.
    pub secrets: Secrets,
}

impl Command {
    /// The command of a system for one of its programs.
    ///
    /// Errors: the command is empty, or a quotation mark is missing.
    pub fn of(system: &System, place: &Place<'_>) -> Result<Self, String> {
        let kind = system.kind_of(0);
        let here = std::path::absolute(system.here()).unwrap_or_else(|_| system.here());
        let fill = |text: &str| {
            let text = text.replace("{host}", place.host);
            let text = text.replace("{data}", &place.data.display().to_string());
            system.secrets.reveal(&text.replace("{here}", &here.display().to_string()))
        };
        let words = shlex::split(&kind.command).filter(|words| !words.is_empty());
        let words = words.ok_or_else(|| format!("`{}` is not a command", kind.command))?;
        let words =
            words.iter().enumerate().map(|(place, word)| located(&here, &fill(word), place == 0));
        let own = kind.environment.iter().map(|(name, value)| (fill(name), fill(value)));
        let is_virtual = system.programs.as_ref().is_some_and(|own| own.time == Time::Virtual);
        let for_go = GO_WITHOUT_TIMER.into_iter().filter(|_| is_virtual);
        let environment =
            REPEATABLE.into_iter().chain(for_go).map(|(name, value)| (name.into(), value.into()));
        Ok(Self {
            words: without_timer(words.collect()),
            environment: environment.chain(own).collect(),
            secrets: system.secrets.clone(),
        })
    }
}

/// The absolute path of a word that names a file in the folder of the description, because the program gets another
/// working folder. A program without a folder is searched in `PATH`.
fn located(here: &Path, word: &str, is_program: bool) -> PathBuf {
    let path = here.join(word);
    let is_file = Path::new(word).is_relative() && path.is_file();
    if is_file && (!is_program || word.contains('/')) { path } else { word.into() }
}

/// The same command, but Node.js has no timers of its own.
fn without_timer(mut words: Vec<PathBuf>) -> Vec<PathBuf> {
    let is = |word: &Path, names: &[&str]| {
        names.iter().any(|name| word.file_name() == Some(name.as_ref()))
    };
    // `/usr/bin/env node` is a usual first line of a script.
    let place_in = |words: &[PathBuf]| {
        let place = words.iter().position(|word| !is(word, &["env"]))?;
        is(&words[place], &NODE_JS).then_some(place + 1)
    };
    let interpreter = interpreter(&words[0]);
    let is_script = place_in(&interpreter).is_some();
    if is_script {
        words.splice(0..0, interpreter);
    }
    if let Some(place) = place_in(&words)
        && (is_script || runs_javascript(&words[place - 1..]))
    {
        words.insert(place, NO_TIMER.into());
    }
    words
}

/// Whether the first of these words is the runtime in `PATH`, or runs a file that looks like JavaScript. A program of the
/// user can be called `node`, too.
fn runs_javascript(words: &[PathBuf]) -> bool {
    let is_javascript = |word: &PathBuf| {
        word.extension().is_some_and(|end| ["js", "mjs", "cjs"].iter().any(|known| end == *known))
    };
    words[0].components().count() == 1 || words.iter().any(is_javascript)
}

/// The words of the first line of a script, after `#!`; none for other files.
fn interpreter(program: &Path) -> Vec<PathBuf> {
    let mut start = Vec::new();
    let _ = File::open(program).and_then(|file| file.take(FIRST_LINE_MAX).read_to_end(&mut start));
    let start = String::from_utf8_lossy(&start);
    let line = start.lines().next().and_then(|line| line.strip_prefix("#!")).unwrap_or_default();
    // With `-S`, `env` splits the rest of the line itself.
    line.split_ascii_whitespace().filter(|word| *word != "-S").map(PathBuf::from).collect()
}

#[cfg(test)]
mod tests {
    use std::path::PathBuf;

    use super::without_timer;

    #[test]
    fn node_js_gets_a_flag_and_other_programs_do_not() {
        let folder = tempfile::tempdir().unwrap();
        let script = folder.path().join("script");
        let script = script.to_str().unwrap();
        let check = |first_line: &str, command: &str, expected: &str| {
            std::fs::write(script, format!("{first_line}\nlet a = 1;\n")).unwrap();
            let words = command.replace("SCRIPT", script);
            let words = without_timer(words.split(' ').map(PathBuf::from).collect());
            let words: Vec<&str> = words.iter().map(|word| word.to_str().unwrap()).collect();
            assert_eq!(words.join(" ").replace(script, "SCRIPT"), expected);
        };
        check("", "node SCRIPT x", "node --no-memory-reducer SCRIPT x");
        check("", "/usr/bin/env node SCRIPT", "/usr/bin/env node --no-memory-reducer SCRIPT");
        let env = "/usr/bin/env node --no-memory-reducer";
        check("#!/usr/bin/env node", "SCRIPT x", &format!("{env} SCRIPT x"));
        check("#!/usr/bin/env -S node --jitless", "SCRIPT", &format!("{env} --jitless SCRIPT"));
        check("#! /opt/nodejs", "SCRIPT", "/opt/nodejs --no-memory-reducer SCRIPT");
        check("#!/usr/bin/env python3", "SCRIPT x", "SCRIPT x");
        check("no script", "SCRIPT", "SCRIPT");
        check("", "/usr/bin/node a.mjs", "/usr/bin/node --no-memory-reducer a.mjs");
        check("", "/home/me/node x", "/home/me/node x");
        check("", "python3 SCRIPT node", "python3 SCRIPT node");
    }
}
