//! Records where requests wait inside a node, in the time windows that an explanation asks for.

use wrack_history::call_graph::{RequestId, TaskSpan};
use wrack_history::waterfall::WaitKind;
use wrack_sim::{NodeId, Request};

use crate::Deployment;
use crate::process::Process;

/// A wait that ends when this is dropped, also in a timeout or a crash.
pub struct OpenSpan<'a> {
    deployment: &'a Deployment,
    span: TaskSpan,
}

impl Drop for OpenSpan<'_> {
    fn drop(&mut self) {
        let Self { deployment, span } = self;
        span.to_ns = deployment.true_ns.get();
        let mut windows = deployment.site.traced_windows.iter();
        if windows.any(|(from_ns, to_ns)| span.from_ns <= *to_ns && *from_ns <= span.to_ns) {
            deployment.spans.borrow_mut().push(span.clone());
        }
    }
}

/// The attempt that a request is.
pub fn id_of(request: &Request) -> RequestId {
    (request.client.0, request.number)
}

impl<'a> Process<'a> {
    /// Begins a wait of the request that is `served`. The box keeps the tasks of ordinary runs small.
    pub fn span(
        &self,
        served: RequestId,
        peer: NodeId,
        kind: impl FnOnce() -> WaitKind,
    ) -> Option<Box<OpenSpan<'a>>> {
        let deployment = self.deployment;
        if deployment.site.traced_windows.is_empty() {
            return None;
        }
        let now_ns = deployment.true_ns.get();
        let span = TaskSpan {
            served,
            wait: kind().between(self.id().0, peer.0),
            number: self.next_number.get(),
            from_ns: now_ns,
            to_ns: now_ns,
        };
        Some(Box::new(OpenSpan { deployment, span }))
    }
}
