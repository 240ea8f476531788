//! Opens the stream of a watch, after a login of its own.

use serde_json::Value as Json;
use wrack_scenario::system::LOGIN;
use wrack_scenario::system::watch::{NEXT_POSITION, POSITION, RESUME, WATCH};

use super::Attempt;
use crate::clients::ask::Question;
use crate::clients::protocol::{RequestError, Sending};
use crate::clients::shapes::whole;
use crate::clients::values::Values;
use crate::clients::watch::stream::Stream;

impl Attempt<'_> {
    pub(super) fn subscribe(
        mut self,
        question: Question<'_>,
        position: Option<&Json>,
    ) -> Result<Stream, String> {
        let client = &self.context.system.client;
        if let Some(login) = client.procedure(LOGIN) {
            let kept = self.log_in(login, question);
            self.data = kept.map_err(|answer| answer.result().err().unwrap_or_default())?.data;
        }
        self.know(question);
        let next = position.and_then(whole).map(|number| number.saturating_add(1));
        self.data.insert(POSITION.into(), position.cloned().into());
        self.data.insert(NEXT_POSITION.into(), next.into());
        let procedure = client.procedure(if position.is_some() { RESUME } else { WATCH });
        let call = &procedure.expect("a watch with positions can resume").steps[0];
        let Self { context, member, until, transcript, cookies, connections, data, .. } = self;
        let values = Values { context, member, data: &data };
        let protocol = connections.to(call, values).map_err(RequestError::text)?;
        protocol.subscribe(&mut Sending { call, values, until, transcript, cookies: Some(cookies) })
    }
}
