//! `wrack play`: serves a sandbox or an exercise. The crate `wrack-play` has the game itself.

mod day;
mod guard;
mod server;
mod session;

use std::net::{Ipv4Addr, SocketAddr, TcpListener};

use wrack_play::{Role, Sandbox};
use wrack_runner::Catalogue;
use wrack_scenario::Given;

use super::{files, run};
use crate::cli::Play;
use crate::commands::work::with_progress;
use crate::exit::{Exit, Failure};
use crate::output::{browser, print};
use crate::source::Source;
use guard::Guard;
use session::{Game, Session};

/// Serves the page until the process is ended.
pub fn play(designs: &Catalogue, options: &Play) -> Result<Exit, Failure> {
    let source = files::one(&options.file, &designs.names())?;
    let (game, folder) = if options.generate {
        day::generated(designs, source, options)?
    } else if files::is_gameday(&source)? {
        day::written(designs, &source, options)?
    } else {
        sandbox(designs, source, options)?
    };
    let mut session = Session::open(game, &options.out.join(folder), options.fresh)?;
    let listener = listen(options.listen, session.port())?;
    let address = listener.local_addr().map_err(|error| Failure::file("the socket", error))?;
    session.set_port(address.port())?;
    let guard = Guard::new(address, &options.allow_host, session.tokens());
    let urls = guard.urls();
    let line = |(role, url): &(Role, String)| match role {
        Role::Sandbox => format!("sandbox: {url}\n"),
        Role::Team => format!("team:        {url}\n"),
        Role::Facilitator => format!("facilitator: {url}\n"),
    };
    print(String::from_iter(urls.iter().map(line)))?;
    if !address.ip().is_loopback() {
        errln!(
            "warning: other machines can connect, without encryption; anybody who has a URL can use it"
        );
    }
    errln!("Press Ctrl-C to stop. The session is stored in {}.", session.path().display());
    if options.open {
        browser::open_address(urls[0].1.as_ref(), "the page");
    }
    server::serve(listener, guard, session).map_err(|error| Failure::file("the socket", error))?;
    Ok(Exit::AsExpected)
}

/// A sandbox, and the name of its session's folder.
fn sandbox(designs: &Catalogue, source: Source, options: &Play) -> Result<(Game, String), Failure> {
    if options.system.is_some() || options.time.is_some() || options.practice {
        return Err(Failure::usage(wrack_history::shell::named(
            "--system, --time and --practice apply to a game day: create one with `wrack new --gameday NAME`, and make this scenario a step",
        )));
    }
    let mut scenarios =
        files::read_for(vec![source], &designs.names(), Given::default(), &options.set.single()?)?;
    let seed = scenarios[0].start_with(options.seed.as_ref());
    let scenario = &scenarios[0];
    let refuse = |why: &str| Failure::input(format!("{}: {why}", scenario.path));
    if scenario.subject.is_some() {
        return Err(refuse(wrack_play::ONLY_DESIGNS));
    }
    let only = (scenario.variants.len() == 1).then(|| scenario.variants[0].variant.as_str());
    let [case] = run::cases(
        designs,
        &scenarios,
        options.variant.as_deref().or(only).unwrap_or("reference"),
    )?[..] else {
        return Err(Failure::usage(
            "--variant all: a sandbox has one variant, and a slider to change it",
        ));
    };
    let sandbox =
        with_progress("preparing the sandbox", || Sandbox::new(case, designs.names(), seed));
    let sandbox = sandbox.map_err(|why| refuse(&why))?;
    let identity =
        format!("{} {} {}", scenario.hash, case.variant.variant, scenario.whole_seed(seed));
    Ok((Game::Sandbox(Box::new(sandbox)), folder(&scenario.name, &identity)))
}

/// A changed file gets another session, because the stored moves might no longer fit it.
fn folder(name: &str, identity: &str) -> String {
    format!("{}-{}", short_name(name), &blake3::hash(identity.as_bytes()).to_hex()[..8])
}

fn short_name(name: &str) -> &str {
    name.rsplit('/').next().unwrap_or(name)
}

/// Without an address, the port of the stored session is tried first, so that open pages continue.
fn listen(chosen: Option<SocketAddr>, stored_port: u16) -> Result<TcpListener, Failure> {
    let address = chosen.unwrap_or((Ipv4Addr::LOCALHOST, 0).into());
    if address.port() == 0
        && let Ok(listener) = TcpListener::bind((address.ip(), stored_port))
    {
        return Ok(listener);
    }
    TcpListener::bind(address)
        .map_err(|error| Failure::file(format!("cannot listen on {address}"), error))
}
