//! Starts a tokio service of the user, whose hosts and clients run on turmoil.

use wrack_engines::thread;
use wrack_tokio_service::Service;

use crate::clients::ClientSet;
use crate::drive::{Starter, drive};
use crate::record::Record;
use crate::request::RunRequest;

pub(crate) fn execute<S: Service>(request: &RunRequest<'_>) -> Record {
    let start: Starter = |request, start| wrack_tokio_service::start::<S>(start, request.cluster());
    thread::alone(|| {
        drive(request, ClientSet::new(request, &S::entries(&request.cluster())), start)
    })
}
