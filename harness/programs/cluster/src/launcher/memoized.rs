//! Computes a function of a text once for each text. The stacks of a run repeat a few names many times.

use std::cell::RefCell;
use std::collections::BTreeMap;

pub(crate) fn memoized(change: impl Fn(&str) -> String) -> impl Fn(&str) -> String {
    let known = RefCell::new(BTreeMap::<String, String>::new());
    move |text: &str| known.borrow_mut().entry(text.into()).or_insert_with(|| change(text)).clone()
}
