//! A store on axum behind a front end with hyper's client, both written as they are for production.

use std::io;
use std::sync::{Arc, Mutex};

use axum::routing::post;
use http_body_util::BodyExt;
use hyper_util::client::legacy::Client;
use hyper_util::rt::TokioExecutor;
use wrack::Host;
use wrack_io::tcp::{HttpConnector, TcpListener};

use crate::store::{self, Scenario, Sets, service};

service!(hosts: ["store", "front"], variants: []);

async fn start(host: Host) -> io::Result<()> {
    if host.name == "store" {
        let sets = Arc::new(Mutex::new(Sets::default()));
        let execute = async move |line: String| sets.lock().unwrap().execute(&line);
        let router = axum::Router::new().route("/", post(execute));
        return axum::serve(TcpListener::bind("0.0.0.0:80").await?, router).await;
    }
    let client = Client::builder(TokioExecutor::new()).build(HttpConnector::new());
    store::serve(async move |line| {
        let request = hyper::Request::post("http://store/").body(line).unwrap();
        let body = client.request(request).await.unwrap().into_body().collect().await.unwrap();
        String::from_utf8_lossy(&body.to_bytes()).into_owned()
    })
    .await
}

#[test]
fn axum_and_hyper_need_no_adapters() {
    let pause = "fault = [{ kind = 'pause', target = 'store', at = '200ms', for = '80ms' }]";
    Scenario::new("reference", pause).trial::<Tested>().seeds(0..6).assert_ok();
}
