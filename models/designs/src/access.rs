//! Access control: APIs check signed tokens themselves, and still honour a revocation.
//!
//! ```text
//!   client ── add, remove ──▶ browser ──▶ directory { principal: granted, secret } ── Feed ──▶ api
//!          ── contains ─────▶ browser: Login if it has no token; Use(token) ─────────────────▶ api
//! ```
//! A token is signed with the secret of its principal, and a revocation replaces that secret.
//!
//! | rule | without it |
//! |---|---|
//! | an API compares a token with the current secret | `no_revocation` |
//! | a short life of tokens does not replace that check | `skewed_expiry` |
//! | only the current secret counts | `old_secret_accepted` |
//! | an API whose copy of the directory is old refuses everyone | `cached_acl` |
//!
//! # Limits
//! The node `browser` stands for the devices of all principals. The access that finds a token expired is refused.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::sync::Arc;

use serde::{Deserialize, Serialize};
use wrack_design_kit::database::{self, Commit, Read, Row, Transaction};
use wrack_design_kit::{DONE, Mirror, Node, SECOND, calls, crash_recovery, design, join};
use wrack_history::catalogue::NamedDoc;
use wrack_history::{SmolStr, Value};
use wrack_sim::{Reply, Request};

design! {
    pub struct Access = DesignInfo {
        name: "access",
        codes: &["P32", "P43"],
        title: "Access control: a revoked token stops working within two seconds",
        doc: "A directory has a secret for each principal, and replaces it when access is revoked. \
              Principals log in, and keep their token for an hour. Each API has a copy of the directory. \
              It accepts a token that is signed with the current secret, if the copy was current a \
              second ago, and refuses all others.\n\n\
              The guarantee: no access later than two seconds after a revocation. It holds through \
              crashes, pauses, clock steps, gaps in the watch and any network fault, as long as clocks \
              go on and are at most 40% slow.",
        roles: &["api"],
        failpoints: &[database::COMMITTED],
        messages: &NamedDoc::all([("feed", "the watch of an API")]),
        controls: &[database::WATCH_GAP],
        functions: &["add", "remove", "contains"],
        guarantees: &["ASSERT", "AUTHZ", "LIVE"],
        tolerates: crash_recovery!(
            "watch-gap", "not pause.clock=stops", "not failpoint.clock=stops", "not drift.ppm<-400000",
        ),
        sources: &["RFC 7009: OAuth 2.0 Token Revocation, section 3"],
        ..DesignInfo::BLANK
    };
    variants {
        /// An API server that cannot reach the directory keeps using its cached permissions,
        /// however old they are.
        CachedAcl = "cached_acl",
        /// An API checks only the signature of a token. A revoked one works until it expires.
        NoRevocation = "no_revocation",
        /// An API also accepts the previous secret, so that a rotation disturbs no client. That grace never ends.
        OldSecretAccepted = "old_secret_accepted",
        /// Tokens expire after a second, so an API checks no revocation. An API whose clock is behind accepts them for longer.
        SkewedExpiry = "skewed_expiry",
    }
    parameters {
        /// number of APIs, named api-1, api-2 …
        apis: usize = integer((1, 100), 2).drawn_from(1, 3),
    }
    nodes { BROWSER = "browser" => browser, APIS = "api" * apis => api, DIRECTORY = "directory" => database::run }
    clients = BROWSER;
}

calls! {
    /// Whether the access is allowed; `None` if the API cannot tell.
    Use { request: Arc<Request>, token: Token } -> Option<bool>;
}

#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
struct Token {
    /// The number of the secret that signed it.
    secret: i64,
    issued_ns: u64,
}

fn principal(request: &Request) -> SmolStr {
    format!("{}/{}", request.key, request.argument).into()
}

/// Whether a principal is granted access, and the number of its secret. At first all are.
fn entry(row: &Row) -> (bool, i64) {
    match row.value.as_pair() {
        Some((Value::Bool(is_granted), Value::Integer(secret))) => (*is_granted, *secret),
        _ => (true, 0),
    }
}

async fn browser(node: &Node, _: Rules) {
    let (tokens, apis) = (RefCell::new(BTreeMap::new()), node.all(APIS));
    let look_up =
        async |name: &SmolStr| node.call(DIRECTORY, Read { keys: vec![name.clone()] }).await?.pop();
    let access = async |request: Arc<Request>| {
        let name = principal(&request);
        let (known, issued_ns) = (tokens.borrow().get(&name).copied(), node.wall());
        let token = match known {
            Some(token) => token,
            None => match entry(&look_up(&name).await?) {
                (true, secret) => Token { secret, issued_ns },
                (false, _) => return Some(Reply::Ok(false.into())),
            },
        };
        let api = node.random(|stream| stream.pick(&apis).copied())?;
        let Some(is_allowed) = node.call(api, Use { request, token }).await? else {
            return Some(Reply::Unknown("the API cannot reach the directory".into()));
        };
        match is_allowed {
            true => tokens.borrow_mut().insert(name, token),
            false => tokens.borrow_mut().remove(&name),
        };
        Some(Reply::Ok(is_allowed.into()))
    };
    node.serve(async |request| {
        if request.function == "contains" {
            return access(request).await;
        }
        let (name, grants) = (principal(&request), request.function == "add");
        let row = look_up(&name).await?;
        let changed = Value::pair(grants.into(), (entry(&row).1 + i64::from(!grants)).into());
        let transaction = Transaction::answering(request, DONE)
            .when(name.clone(), row.version)
            .write(name, changed);
        let reply = node.call(DIRECTORY, Commit { transaction }).await?;
        Some(reply.unwrap_or(Reply::Unknown("the principal has changed".into())))
    })
    .await;
}

async fn api(node: &Node, Rules { variant, .. }: Rules) {
    let directory = Mirror::default();
    let age_ns = if variant == Variant::CachedAcl { u64::MAX } else { SECOND };
    let life_ns = if variant == Variant::SkewedExpiry { SECOND } else { 3_600 * SECOND };
    node.role("api", 0);
    join!(
        directory.replicate(node, DIRECTORY),
        node.on(async |Use { request, token }, _| {
            let (_, secret) = entry(&directory.row(&principal(&request)));
            let is_accepted = match variant {
                Variant::NoRevocation | Variant::SkewedExpiry => true,
                Variant::OldSecretAccepted => token.secret + 1 >= secret,
                _ => token.secret >= secret,
            };
            let is_alive = node.wall() < token.issued_ns + life_ns;
            Some(directory.is_within(node, age_ns).then_some(is_accepted && is_alive))
        }),
    );
}
