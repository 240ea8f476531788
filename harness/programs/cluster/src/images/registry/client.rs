//! Requests to one repository of a registry, with Basic authentication or tokens.

use std::cell::RefCell;
use std::io;
use std::net::IpAddr;
use std::time::Duration;

use docker_credential::{CredentialRetrievalError, DockerCredential};
use http_auth::{ChallengeParser, ChallengeRef};
use oci_spec::distribution::Reference;
use reqwest::header::{ACCEPT, WWW_AUTHENTICATE};
use reqwest::{RequestBuilder, Response, StatusCode, Url};
use serde_json::Value as Json;

use super::retry::{Failure, retry_after};
use crate::images::manifest::DOCUMENT_MAX;
use crate::images::refused;

const SILENCE_MAX: Duration = Duration::from_secs(30);

#[derive(Clone)]
enum Credentials {
    Basic { user: String, password: String },
    Bearer(String),
}

pub struct Client {
    http: reqwest::Client,
    /// That of the repository, with a final slash.
    url: Url,
    scope: String,
    login: Option<Credentials>,
    /// The answer to the last challenge.
    current: RefCell<Option<Credentials>>,
}

impl Client {
    pub fn new(reference: &Reference, tell: &dyn Fn(&str)) -> io::Result<Self> {
        // Another part of the program can have installed it.
        #[expect(deprecated, reason = "the other provider takes minutes to build")]
        let _ = tokio_rustls::rustls::crypto::ring::default_provider().install_default();
        let http = reqwest::Client::builder()
            .user_agent(concat!("wrack/", env!("CARGO_PKG_VERSION")))
            .connect_timeout(SILENCE_MAX)
            .read_timeout(SILENCE_MAX);
        let (host, repository) = (reference.resolve_registry(), reference.repository());
        let scheme = if is_loopback(host) { "http" } else { "https" };
        let url = Url::parse(&format!("{scheme}://{host}/v2/{repository}/"));
        Ok(Self {
            http: http
                .build()
                .map_err(|why| io::Error::other(format!("cannot set up TLS: {why:?}")))?,
            url: url.map_err(|why| refused(format!("not the name of a registry: {why}")))?,
            scope: format!("repository:{repository}:pull"),
            login: login(reference.registry(), tell),
            current: RefCell::default(),
        })
    }

    /// A successful response. Any request can be challenged, because tokens expire.
    pub async fn get(&self, path: &str, accept: &str) -> Result<Response, Failure> {
        let send = || {
            let request = self.http.get(format!("{}{path}", self.url)).header(ACCEPT, accept);
            authorized(request, self.current.borrow().as_ref()).send()
        };
        let mut response = send().await?;
        // The target of a redirect must not choose who gets the login.
        let is_own = response.url().origin() == self.url.origin();
        if response.status() == StatusCode::UNAUTHORIZED && is_own {
            self.current.replace(self.answer(&response).await?);
            response = send().await?;
        }
        successful(response).await
    }

    async fn answer(&self, challenged: &Response) -> Result<Option<Credentials>, Failure> {
        let fields = challenged.headers().get_all(WWW_AUTHENTICATE).iter();
        let mut challenges =
            fields.flat_map(|it| it.to_str()).flat_map(ChallengeParser::new).flatten();
        match challenges.find(|it| it.scheme.eq_ignore_ascii_case("bearer")) {
            Some(challenge) => Ok(Some(Credentials::Bearer(self.token(&challenge).await?))),
            None => Ok(self.login.clone()),
        }
    }

    async fn token(&self, challenge: &ChallengeRef<'_>) -> Result<String, Failure> {
        let parameter = |name| {
            let found = challenge.params.iter().find(|(it, _)| it.eq_ignore_ascii_case(name));
            found.map(|(_, value)| value.to_unescaped())
        };
        let query = [("scope", Some(self.scope.clone())), ("service", parameter("service"))];
        let request = self.http.get(parameter("realm").unwrap_or_default()).query(&query);
        let response = successful(authorized(request, self.login.as_ref()).send().await?).await?;
        let body: Json = serde_json::from_slice(&document(response).await?).unwrap_or_default();
        let token = body["token"].as_str().or(body["access_token"].as_str());
        Ok(token.ok_or_else(|| io::Error::other("the registry gives no token"))?.into())
    }
}

fn authorized(request: RequestBuilder, credentials: Option<&Credentials>) -> RequestBuilder {
    match credentials {
        Some(Credentials::Basic { user, password }) => request.basic_auth(user, Some(password)),
        Some(Credentials::Bearer(token)) => request.bearer_auth(token),
        None => request,
    }
}

async fn successful(response: Response) -> Result<Response, Failure> {
    let (status, wait) = (response.status(), retry_after(&response));
    if status.is_success() {
        return Ok(response);
    }
    let body = document(response).await.unwrap_or_default();
    let body: Json = serde_json::from_slice(&body).unwrap_or_default();
    let message = body["errors"][0]["message"].as_str().map(|text| format!(" ({text:.300})"));
    let message = message.unwrap_or_default();
    let why = format!("the registry answers {status}{message}");
    Err(match status.as_u16() {
        408 | 429 | 500.. => Failure::Transient { why, wait },
        401 | 403 => {
            let advice = "check the name, or use `docker login`";
            refused(format!("the registry denies access{message}: {advice}")).into()
        }
        400 | 404 => refused(why).into(),
        _ => io::Error::other(why).into(),
    })
}

/// A body that is small enough for memory.
pub async fn document(mut response: Response) -> Result<Vec<u8>, Failure> {
    let mut body = Vec::new();
    while let Some(bytes) = response.chunk().await? {
        body.extend_from_slice(&bytes);
        if body.len() as u64 > DOCUMENT_MAX {
            return Err(io::Error::other("the registry sends too large a document").into());
        }
    }
    Ok(body)
}

/// As for Docker, only such a registry needs no TLS.
fn is_loopback(host: &str) -> bool {
    let name = host.rsplit_once(':').map_or(host, |(name, _)| name);
    name == "localhost" || name.parse().is_ok_and(|address: IpAddr| address.is_loopback())
}

/// Public images need none, so a login that cannot be used is no error.
fn login(host: &str, tell: &dyn Fn(&str)) -> Option<Credentials> {
    use CredentialRetrievalError::{HelperCommunicationError, MalformedHelperResponse};
    // Docker stores the login for its own registry under this name.
    let key = if host == "docker.io" { "https://index.docker.io/v1/" } else { host };
    let of_podman = |why| docker_credential::get_podman_credential(host).map_err(|_| why);
    match docker_credential::get_credential(key).or_else(of_podman) {
        Ok(DockerCredential::UsernamePassword(user, password)) => {
            return Some(Credentials::Basic { user, password });
        }
        Ok(DockerCredential::IdentityToken(_)) => {
            tell("the stored login is an identity token, which only `docker pull` can use")
        }
        Err(HelperCommunicationError | MalformedHelperResponse) => {
            tell("the credential helper of Docker does not answer; trying without a login")
        }
        Err(_) => {}
    }
    None
}
