//! The store on turmoil alone, with the load and the faults of `outages.toml` but without a checker: `bare SEEDS`.

#[path = "../platform/turmoil.rs"]
mod platform;
#[path = "../store/mod.rs"]
mod store;

mod io {
    pub use turmoil::net;

    pub mod fs {
        pub use turmoil::fs::shim::tokio::fs::*;
    }
}

use std::cell::Cell;
use std::rc::Rc;
use std::time::Duration;

use hyper::Method;
use store::http::Client;

const HOSTS: [&str; 3] = ["n1", "n2", "n3"];
const CLIENTS: u64 = 4;

async fn client(first: u64, answers: Rc<Cell<u64>>) -> turmoil::Result {
    let mut pace = tokio::time::interval(Duration::from_millis(1000 * CLIENTS / 60));
    pace.set_missed_tick_behavior(tokio::time::MissedTickBehavior::Skip);
    for number in first.. {
        pace.tick().await;
        let (method, path) = match number % 2 {
            0 => (Method::PUT, format!("/keys/k{}/{number}", number % 5)),
            _ => (Method::GET, format!("/keys/k{}", number % 5)),
        };
        let mut client = Client::new(HOSTS[number as usize % HOSTS.len()]);
        let call = client.send(method, &path, String::new());
        if let Ok(Ok((status, _))) = tokio::time::timeout(Duration::from_millis(200), call).await {
            answers.set(answers.get() + u64::from(status.is_success()));
        }
    }
    Ok(())
}

fn run(seed: u64) -> turmoil::Result<u64> {
    let mut sim = turmoil::Builder::new()
        .rng_seed(seed)
        .max_message_latency(Duration::from_millis(1))
        .build();
    for (id, name) in (0..).zip(HOSTS) {
        let bug = store::Bug::named("reference");
        sim.host(name, move || store::run(id, HOSTS.map(String::from).into(), "/", bug));
    }
    let answers = Rc::new(Cell::new(0));
    for number in 0..CLIENTS {
        sim.client(format!("client-{number}"), client(number, Rc::clone(&answers)));
    }
    for millisecond in 0..6_000 {
        match millisecond {
            1_000 => HOSTS[..2].iter().for_each(|other| sim.partition("n3", *other)),
            2_500 => HOSTS[..2].iter().for_each(|other| sim.repair("n3", *other)),
            3_500 => HOSTS.iter().for_each(|host| sim.crash(*host)),
            3_700 => HOSTS.iter().for_each(|host| sim.bounce(*host)),
            _ => {}
        }
        sim.step()?;
    }
    Ok(answers.get())
}

fn main() -> turmoil::Result {
    for seed in 0..std::env::args().nth(1).ok_or("usage: bare SEEDS")?.parse()? {
        println!("seed {seed}: {} successful requests", run(seed)?);
    }
    Ok(())
}
