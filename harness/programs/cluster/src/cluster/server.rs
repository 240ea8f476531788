//! A server of Wrack on the host of a member. It has ordinary sockets, so it works in both times.

use std::io;
use std::thread::{self, JoinHandle};

use tokio::sync::oneshot;
use wrack_sim::NodeId;

use crate::clients::protocol::runtime;
use crate::cluster::net::Net;

/// When it is dropped, its sockets close.
pub(crate) struct Server {
    stop: Option<oneshot::Sender<()>>,
    thread: Option<JoinHandle<()>>,
}

impl Server {
    /// Runs a future, and those that it spawns, in a thread on this host. Sockets that it opens belong to that host.
    pub fn start(
        net: &Net,
        host: NodeId,
        serve: impl Future<Output = io::Result<()>> + Send + 'static,
    ) -> Self {
        let (net, (stop, stopped)) = (Net::clone(net), oneshot::channel());
        let thread = thread::spawn(move || {
            net.enter(host).expect("the hosts exist until the run ends");
            let runtime = runtime();
            runtime.spawn(serve);
            let _ = runtime.block_on(stopped);
        });
        Self { stop: Some(stop), thread: Some(thread) }
    }
}

impl Drop for Server {
    fn drop(&mut self) {
        self.stop = None;
        let _ = self.thread.take().map(JoinHandle::join);
    }
}
