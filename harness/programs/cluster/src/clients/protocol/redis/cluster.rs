//! The redirections of Redis Cluster. A server that answers `MOVED` or `ASK` has not executed the command.
//!
//! The client remembers no slots. Each operation begins at the member that it is meant for, so that a member which wrongly
//! considers itself the owner of a slot is still asked.
//!
//! Source: redis.io, "Redis cluster specification", section "Redirection and resharding".

use serde_json::Value as Json;
use wrack_scenario::system::UrlParts;

use super::{Command, Redis, Server};
use crate::clients::protocol::{ErrorCategory, RequestError, Sending};

const MOVED: &str = "MOVED";
/// Redirects one command, or one transaction, to the server that imports a slot.
const ASK: &str = "ASK";
/// Servers that disagree about a slot redirect to each other.
const REDIRECTIONS_MAX: usize = 5;

impl Redis {
    /// Sends a command, and follows its redirections. The rest of the operation goes to the server that it has reached.
    pub(super) fn reach_owner(
        &mut self,
        command: &Command,
        sending: &Sending<'_>,
    ) -> Result<Json, RequestError> {
        let mut reply = self.server.command(&command.words, sending);
        // Another server would not know what this one watches, and after `EXEC` nothing is queued.
        let may_follow = !self.is_watching && command.verb != "EXEC";
        for followed in 0.. {
            match reply {
                Err(RequestError::Code(code, why, _)) if code == MOVED || code == ASK => {
                    if !may_follow || followed == REDIRECTIONS_MAX {
                        return Err(RequestError::Code(code, why, ErrorCategory::Undone));
                    }
                    self.move_to(why.rsplit(' ').next().unwrap_or_default(), sending)?;
                    self.begin_anew(code == ASK, sending).map_err(RequestError::undone)?;
                    reply = self.server.command(&command.words, sending);
                }
                _ => break,
            }
        }
        reply
    }

    /// `endpoint` is a host and a port. Without a host, it is on that of the present server.
    fn move_to(&mut self, endpoint: &str, sending: &Sending<'_>) -> Result<(), RequestError> {
        let UrlParts { user, address: present, .. } = UrlParts::new(&self.server.url);
        let (host, port) = endpoint.rsplit_once(':').unwrap_or((endpoint, ""));
        let host = match host {
            "" => present.rsplit_once(':').map_or(present, |(host, _)| host).to_owned(),
            host if !sending.values.context.permits(host) => {
                let why = format!("the cluster names {host}, which needs --allow {host}");
                return Err(RequestError::NotSent(why));
            }
            host if host.contains(':') => format!("[{host}]"),
            host => host.to_owned(),
        };
        let Ok(port) = port.parse::<u16>() else {
            return Err(RequestError::NotSent(format!(
                "the cluster names {endpoint}, which has no port"
            )));
        };
        let user = user.map(|user| format!("{user}@")).unwrap_or_default();
        if self.queued.is_some() {
            self.server.connection = None;
        }
        self.switch_to(format!("redis://{user}{host}:{port}"));
        Ok(())
    }

    /// Tells the new server what the old one had been told.
    fn begin_anew(&mut self, is_asking: bool, sending: &Sending<'_>) -> Result<(), RequestError> {
        if is_asking {
            self.server.command(&["ASKING"], sending)?;
        }
        let Some(queued) = &self.queued else { return Ok(()) };
        self.server.command(&["MULTI"], sending)?;
        queued.iter().try_for_each(|one| self.server.command(&one.words, sending).map(drop))
    }

    fn switch_to(&mut self, url: String) {
        if url == self.server.url {
            return;
        }
        let connection = self.others.remove(&url).flatten();
        let old = std::mem::replace(&mut self.server, Server { url, connection });
        self.home.get_or_insert_with(|| old.url.clone());
        self.others.insert(old.url, old.connection);
    }

    /// Ends the redirections of an operation.
    pub(super) fn return_home(&mut self) {
        if let Some(url) = self.home.clone() {
            self.switch_to(url);
            self.home = None;
        }
    }
}
