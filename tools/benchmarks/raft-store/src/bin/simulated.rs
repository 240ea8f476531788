//! Wrack's command line with the store as a service: on turmoil, or on madsim in a build with `--cfg madsim`.

#[cfg_attr(madsim, path = "../platform/madsim.rs")]
#[cfg_attr(not(madsim), path = "../platform/turmoil.rs")]
mod platform;
#[path = "../store/mod.rs"]
mod store;

use std::error::Error;
use std::sync::Arc;

use hyper::{Method, StatusCode};
use store::http::Client;
use wrack::{
    Catalogue, DesignInfo, Host, Reply, Request, Service, SmolStr, Tolerance, Value, VariantInfo,
};
use wrack_io as io;

const HOSTS: [&str; 3] = ["n1", "n2", "n3"];

struct Store;

impl Service for Store {
    const INFO: &'static DesignInfo = &DesignInfo {
        name: "raft-store",
        title: "A register store on axum and openraft",
        variants: &[
            VariantInfo { name: "reference", doc: "As described.", broken: false },
            VariantInfo::broken("stale_read", "The leader reads without a quorum."),
            VariantInfo::broken("skips_sync", "The log is never synced."),
            VariantInfo::broken("early_answer", "A slow write is answered before its commit."),
        ],
        functions: &["read", "write"],
        guarantees: &["assertions", "linearizable", "liveness"],
        roles: &["leader", "follower"],
        tolerates: &Tolerance::any(["crash", "partition"]),
        nodes: |_| HOSTS.map(SmolStr::from).into(),
        ..DesignInfo::BLANK
    };
    const LOG: &'static str = "info,openraft=off";

    async fn start(host: Host) -> Result<(), Box<dyn Error>> {
        let id = HOSTS.iter().position(|name| *name == host.name).ok_or("unknown host")?;
        let bug = store::Bug::named(&host.cluster.variant);
        store::run(id as u64, HOSTS.map(String::from).into(), "/", bug).await
    }

    async fn call(host: SmolStr, request: Arc<Request>) -> std::io::Result<Reply> {
        let (method, path) = match request.function.as_str() {
            "write" => (Method::PUT, format!("/keys/{}/{}", request.key, request.argument)),
            _ => (Method::GET, format!("/keys/{}", request.key)),
        };
        Ok(match Client::new(&host).send(method, &path, String::new()).await? {
            (StatusCode::OK | StatusCode::NOT_FOUND, body) => {
                Reply::Ok(body.parse().map_or(Value::Nil, Value::Integer))
            }
            (StatusCode::SERVICE_UNAVAILABLE, _) => Reply::Redirect(None),
            (_, reason) => Reply::Unknown(reason.into()),
        })
    }

    async fn role(host: SmolStr) -> Option<(SmolStr, u64)> {
        let (_, body) = Client::new(&host).send(Method::GET, "/role", String::new()).await.ok()?;
        let state: serde_json::Value = serde_json::from_str(&body).ok()?;
        Some((state["role"].as_str()?.into(), state["term"].as_u64()?))
    }
}

fn main() -> std::process::ExitCode {
    #[cfg(madsim)]
    let catalogue = Catalogue::builtin().madsim_service::<Store>();
    #[cfg(not(madsim))]
    let catalogue = Catalogue::builtin().service::<Store>();
    wrack::main(catalogue)
}
