//! A game with its tokens, stored after each change so that a restarted server continues it.

use std::fs;
use std::path::{Path, PathBuf};
use std::time::{SystemTime, UNIX_EPOCH};

use serde::{Deserialize, Serialize};
use wrack_play::{Day, DayRecord, Mode, Postmortem, Request, Role, Sandbox, SandboxRecord};

use crate::commands::files;
use crate::commands::work::with_progress;
use crate::exit::Failure;
use crate::output::{self, Kind};

const FILE: &str = "session.json";
const FORMAT: &str = "wrack-session-1";

pub enum Game {
    Sandbox(Box<Sandbox>),
    Day(Box<Day>),
}

pub struct Session {
    game: Game,
    path: PathBuf,
    access: Access,
    /// The content of the file.
    stored: String,
}

/// What makes the URLs of a session.
#[derive(Clone, Serialize, Deserialize)]
struct Access {
    port: u16,
    /// Of the sandbox or the team.
    token: String,
    facilitator_token: String,
}

#[derive(Serialize, Deserialize)]
struct Stored {
    format: String,
    access: Access,
    game: Record,
}

#[derive(Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
enum Record {
    Sandbox(SandboxRecord),
    Day(DayRecord),
}

impl Session {
    /// Continues the session in a folder, or starts one.
    pub fn open(game: Game, folder: &Path, is_fresh: bool) -> Result<Self, Failure> {
        output::lock_folder(folder)?;
        // The file contains the tokens. Some file systems have no permissions.
        #[cfg(unix)]
        let _ = fs::set_permissions(folder, std::os::unix::fs::PermissionsExt::from_mode(0o700));
        #[cfg(windows)]
        notice!("note: anyone who can read {} can read this session's tokens", folder.display());
        let access = Access { port: 0, token: token()?, facilitator_token: token()? };
        let mut session = Self { game, path: folder.join(FILE), access, stored: String::new() };
        if is_fresh && session.path.exists() {
            session.set_aside()?;
        }
        let stored = Some(session.path.clone()).filter(|path| path.exists());
        if let Some(path) = stored.or_else(|| released_session(folder).filter(|_| !is_fresh)) {
            session.restore(&path)?;
            errln!("Continuing the session in {}. To start again, add --fresh.", path.display());
        } else if let Game::Day(day) = &mut session.game {
            for (number, flaw) in
                with_progress("checking the steps", || day.check()).map_err(Failure::input)?
            {
                errln!("warning: in step {number}, {flaw}");
            }
        }
        Ok(session)
    }

    pub fn path(&self) -> &Path {
        &self.path
    }

    /// The port of its earlier server, or 0.
    pub fn port(&self) -> u16 {
        self.access.port
    }

    pub fn set_port(&mut self, port: u16) -> Result<(), Failure> {
        self.access.port = port;
        self.store()
    }

    pub fn tokens(&self) -> Vec<(Role, String)> {
        let Access { token, facilitator_token, .. } = self.access.clone();
        match self.game {
            Game::Sandbox(_) => vec![(Role::Sandbox, token)],
            Game::Day(_) => vec![(Role::Team, token), (Role::Facilitator, facilitator_token)],
        }
    }

    /// The response as JSON.
    pub fn answer(&mut self, role: Role, request: Request) -> String {
        let mut response = match &mut self.game {
            Game::Sandbox(sandbox) => sandbox.answer(request, real_ms()),
            Game::Day(day) => day.answer(role, request, real_ms()),
        };
        if let Err(failure) = self.store() {
            files::print_once(format_args!("warning: {}", failure.message));
            response.problem.get_or_insert("The server could not store the session, so a restart would lose it. Its terminal says why.".into());
        }
        serde_json::to_string(&response).expect("a response is plain data")
    }

    pub fn postmortem(&mut self) -> Result<Postmortem, String> {
        match &mut self.game {
            Game::Sandbox(_) => Err("A sandbox has no post-mortem.".into()),
            Game::Day(day) => day.postmortem(),
        }
    }

    /// Also writes it beside the session, with its charts.
    pub fn postmortem_as_markdown(&mut self) -> Result<String, String> {
        let page = self.postmortem()?.markdown();
        let path = self.path.with_file_name("postmortem.md");
        match output::write_illustrated(&path, Kind::Export, &page) {
            Ok(()) => errln!("The post-mortem is in {}, beside its charts.", path.display()),
            Err(failure) => errln!("warning: {}", failure.message),
        }
        Ok(page.text)
    }

    fn store(&mut self) -> Result<(), Failure> {
        let game = match &self.game {
            Game::Sandbox(sandbox) => Record::Sandbox(sandbox.record()),
            Game::Day(day) => Record::Day(day.record()),
        };
        let stored = Stored { format: FORMAT.into(), access: self.access.clone(), game };
        let text = serde_json::to_string_pretty(&stored).expect("a session is plain data") + "\n";
        if text != self.stored {
            output::write(&self.path, Kind::Session, &text)?;
            self.stored = text;
        }
        Ok(())
    }

    fn restore(&mut self, path: &Path) -> Result<(), Failure> {
        let shown = path.display();
        let refuse = |place: String, why: &dyn std::fmt::Display| {
            Failure::input(format!(
                "{shown}{place}: this session cannot be continued: {why}\nadd --fresh to start a new one; this file is kept"
            ))
        };
        let stored: Stored = serde_json::from_str(&output::read_text(path)?)
            .map_err(|error| refuse(format!(":{}:{}", error.line(), error.column()), &error))?;
        let is_token = |token: &String| {
            token.len() >= 32 && token.bytes().all(|byte| byte.is_ascii_hexdigit())
        };
        let restored = match (&mut self.game, stored.game) {
            _ if stored.format != FORMAT => {
                Err(format!("its format `{}` is unknown", stored.format))
            }
            _ if ![&stored.access.token, &stored.access.facilitator_token]
                .into_iter()
                .all(is_token) =>
            {
                Err("a token is damaged".into())
            }
            (Game::Sandbox(sandbox), Record::Sandbox(record)) => {
                with_progress("repeating the moves", || sandbox.restore(record))
                    .map(|()| Vec::new())
            }
            (Game::Day(day), Record::Day(record)) => {
                let asked = day.mode();
                with_progress("repeating the moves", || day.restore(record)).inspect(|_| match day
                    .mode()
                {
                    mode if mode == asked => {}
                    Mode::Practice => {
                        errln!("note: this session began in practice mode, and stays in it")
                    }
                    Mode::Exercise => {
                        errln!("note: this session began as an exercise, and stays one")
                    }
                })
            }
            _ => Err("it belongs to another file".into()),
        };
        for number in restored.map_err(|why| refuse(String::new(), &why))? {
            errln!(
                "warning: step {number} now runs differently than when it was played, because the program has changed; its results are those of the new run"
            );
        }
        self.access = stored.access;
        Ok(())
    }

    fn set_aside(&self) -> Result<(), Failure> {
        let mut names =
            (1..).map(|number| self.path.with_file_name(format!("session-{number}.json")));
        let free = names.find(|path| !path.exists()).expect("the numbers do not end");
        fs::rename(&self.path, &free).map_err(|error| Failure::file(self.path.display(), error))?;
        errln!("The earlier session is now {}.", free.display());
        Ok(())
    }
}

/// The latest session that release 0.4.0 stored for the built-in day after which this folder is named. That release
/// added a hash to the folder's name, and stored no mode. Its file is only read.
fn released_session(folder: &Path) -> Option<PathBuf> {
    let prefix = format!("{}-", folder.file_name()?.to_str()?);
    let is_hash = |text: &str| text.len() == 8 && text.bytes().all(|byte| byte.is_ascii_hexdigit());
    let candidate = |entry: fs::DirEntry| {
        entry.file_name().to_str()?.strip_prefix(&prefix).filter(|rest| is_hash(rest))?;
        let path = entry.path().join(FILE);
        let stored: serde_json::Value = serde_json::from_slice(&fs::read(&path).ok()?).ok()?;
        stored.pointer("/game/day").filter(|day| day.get("mode").is_none())?;
        Some((path.metadata().ok()?.modified().ok()?, path))
    };
    let (_, path) = fs::read_dir(folder.parent()?).ok()?.flatten().filter_map(candidate).max()?;
    Some(path)
}

/// 128 random bits from the operating system.
fn token() -> Result<String, Failure> {
    let mut bytes = [0; 16];
    getrandom::fill(&mut bytes)
        .map_err(|error| Failure::file("random numbers for a token", error))?;
    Ok(format!("{:032x}", u128::from_le_bytes(bytes)))
}

#[expect(clippy::disallowed_methods, reason = "people play in real time; no run reads it")]
fn real_ms() -> u64 {
    SystemTime::now().duration_since(UNIX_EPOCH).map_or(0, |since| since.as_millis() as u64)
}
