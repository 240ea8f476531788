//! Logs a client in, and tells when it has to do so again.

use std::collections::BTreeMap;
use std::mem;

use hyper::header::COOKIE;
use wrack_scenario::system::{Call, LOGIN, Procedure};

use super::{Attempt, End};
use crate::clients::ask::{Answer, Gap, Question};
use crate::clients::cookies::CookieJar;
use crate::clients::protocol::RequestError;
use crate::clients::values::Data;

/// What web frameworks answer without a session: a redirect to their form, or a refusal of the user or of the CSRF token.
const WITHOUT_SESSION: [&str; 6] = ["302", "303", "307", "403", "419", "422"];

/// What `login` has kept.
#[derive(Clone, Default)]
pub(super) struct Login {
    pub data: Data,
    pub cookie_names: CookieNames,
}

/// The name of the cookie for each placeholder that was kept from one.
pub(super) type CookieNames = BTreeMap<String, String>;

impl<'a> Attempt<'a> {
    /// Errors: the outcome of the operation that needs the login.
    pub(super) fn log_in(
        &mut self,
        login: &'a Procedure,
        question: Question<'_>,
    ) -> Result<Login, Answer> {
        let question = Question { function: LOGIN, ..question };
        *self.cookies = CookieJar::default();
        self.data.insert("id".into(), format!("{}-{LOGIN}-{}", question.id, self.member).into());
        let done = self.steps(login, question);
        self.data.remove("id");
        // Whatever a login changes, the operation has not begun.
        let done = self.finish(done);
        self.has_effect = false;
        done.map_err(|end| match self.ended(end, question) {
            Answer::Unexplained(gap) => Answer::Unexplained(Gap { function: Some(LOGIN), ..gap }),
            other => {
                let why = other.result().err().unwrap_or_default();
                Answer::NotSent(format!("{LOGIN}: {why}").into())
            }
        })?;
        Ok(Login {
            data: mem::take(&mut self.data),
            cookie_names: mem::take(&mut self.cookie_names),
        })
    }

    /// Makes the placeholders of cookies agree with the cookies that this request gets from the jar.
    pub(super) fn refresh_placeholders(&mut self, call: &Call) {
        if self.cookie_names.is_empty() || call.headers.contains_key(COOKIE.as_str()) {
            return;
        }
        let cookies = self.cookies.values();
        for (placeholder, name) in &self.cookie_names {
            self.data
                .extend(cookies.get(name).map(|now| (placeholder.clone(), now.as_str().into())));
        }
    }

    /// Whether the server may have lost or ended the session that a cookie stands for.
    pub(super) fn may_be_logged_out(&self, end: &End<'_>) -> bool {
        let End::Error(call, RequestError::Code(code, ..)) = end else { return false };
        let is_result = [&call.absent, &call.mismatch].into_iter().flatten().any(|it| it == code);
        self.cookies.is_used() && !is_result && WITHOUT_SESSION.contains(&code.as_str())
    }
}
