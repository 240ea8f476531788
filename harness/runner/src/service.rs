//! Starts a tokio service of the user, whose hosts and clients run on turmoil.

use wrack_engines::thread;
use wrack_tokio_service::Service;

use crate::clients::Cast;
use crate::drive::{Starter, drive};
use crate::order::Order;
use crate::record::Record;

pub(crate) fn execute<S: Service>(order: &Order<'_>) -> Record {
    let start: Starter = |order, start| wrack_tokio_service::start::<S>(start, order.cluster());
    thread::alone(|| drive(order, Cast::of(order, &S::entries(&order.cluster())), start))
}
