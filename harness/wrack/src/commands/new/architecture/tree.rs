//! Connects spans to their parents and children.

use std::collections::{BTreeMap, BTreeSet};

use super::spans::{Span, SpanId, SpanKind};

/// A trace that is deeper has a cycle.
const DEPTH_MAX: usize = 1_000;

pub struct Tree {
    pub spans: Vec<Span>,
    by_id: BTreeMap<SpanId, usize>,
    by_parent: BTreeMap<SpanId, Vec<usize>>,
}

impl Tree {
    pub fn new(mut spans: Vec<Span>) -> Self {
        separate_shared_ids(&mut spans);
        // Exports that overlap contain a span twice.
        spans.sort_by(|one, other| one.id.cmp(&other.id));
        spans.dedup_by(|one, other| one.id == other.id);
        cut_follow_ups(&mut spans);
        let by_id = (0..).zip(&spans).map(|(position, span)| (span.id.clone(), position)).collect();
        let mut by_parent = BTreeMap::<_, Vec<_>>::new();
        for (position, span) in spans.iter().enumerate() {
            span.parent
                .iter()
                .for_each(|parent| by_parent.entry(parent.clone()).or_default().push(position));
        }
        Self { spans, by_id, by_parent }
    }

    pub fn get(&self, id: &SpanId) -> Option<&Span> {
        Some(&self.spans[*self.by_id.get(id)?])
    }

    pub fn parent(&self, span: &Span) -> Option<&Span> {
        self.get(span.parent.as_ref()?)
    }

    /// The nearest first.
    pub fn ancestors<'a>(&'a self, span: &Span) -> impl Iterator<Item = &'a Span> + use<'a> {
        std::iter::successors(self.parent(span), |span| self.parent(span)).take(DEPTH_MAX)
    }

    pub fn children<'a>(&'a self, span: &Span) -> impl Iterator<Item = &'a Span> + use<'a> {
        self.by_parent.get(&span.id).into_iter().flatten().map(|position| &self.spans[*position])
    }

    /// The spans below this one. It does not look below those for which `is_leaf` holds.
    pub fn below(&self, span: &Span, is_leaf: impl Fn(&Span) -> bool) -> Vec<&Span> {
        let mut found = Vec::from_iter(self.children(span));
        let mut next = 0;
        while let Some(&one) = found.get(next) {
            next += 1;
            if !is_leaf(one) && one.id != span.id {
                found.extend(self.children(one));
            }
        }
        found
    }
}

/// With Zipkin's tracers, both sides of a call have the same id. The server's side becomes a child of the client's.
fn separate_shared_ids(spans: &mut [Span]) {
    let is_sending = |span: &&Span| matches!(span.kind, SpanKind::Client | SpanKind::Producer);
    let senders = BTreeSet::from_iter(spans.iter().filter(is_sending).map(|span| span.id.clone()));
    let own_id = |id: &SpanId, service: &str| SpanId {
        trace: id.trace.clone(),
        span: format!("{} in {service}", id.span),
    };
    let is_shared = |span: &Span| {
        matches!(span.kind, SpanKind::Server | SpanKind::Consumer) && senders.contains(&span.id)
    };
    let receivers = BTreeSet::from_iter(
        spans.iter().filter(|span| is_shared(span)).map(|span| own_id(&span.id, &span.service)),
    );
    for span in spans.iter_mut().filter(|_| !receivers.is_empty()) {
        if is_shared(span) {
            let id = own_id(&span.id, &span.service);
            span.parent = Some(std::mem::replace(&mut span.id, id));
        } else if let Some(parent) =
            span.parent.as_ref().map(|parent| own_id(parent, &span.service))
            && receivers.contains(&parent)
        {
            span.parent = Some(parent);
        }
    }
}

/// A browser's next request can continue the trace of the last one. It becomes a root. `spans` are sorted by their ids.
fn cut_follow_ups(spans: &mut [Span]) {
    for position in 0..spans.len() {
        let span = &spans[position];
        let parent = span
            .parent
            .as_ref()
            .and_then(|id| spans.binary_search_by(|other| other.id.cmp(id)).ok());
        let follows = |parent: &Span| {
            parent.kind == SpanKind::Server
                && parent.service == span.service
                && parent.end_ns < span.start_ns
        };
        if span.kind == SpanKind::Server && parent.is_some_and(|parent| follows(&spans[parent])) {
            spans[position].parent = None;
        }
    }
}
