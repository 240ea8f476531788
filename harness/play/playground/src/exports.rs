//! The functions that `web/simulator.js` calls. It writes a call into the buffer, and then reads the answer from it.

#![expect(unsafe_code, reason = "exports need `no_mangle`; there is no unsafe block")]

use std::cell::RefCell;
use std::panic;

use crate::calls::Playground;

thread_local! {
    static BUFFER: RefCell<Vec<u8>> = RefCell::default();
    static PLAYGROUND: RefCell<Playground> = RefCell::default();
}

/// Makes room for a call of this many bytes.
#[unsafe(no_mangle)]
extern "C" fn wrack_resize(length: usize) {
    BUFFER.set(vec![0; length]);
}

#[unsafe(no_mangle)]
extern "C" fn wrack_address() -> *mut u8 {
    BUFFER.with_borrow_mut(|buffer| buffer.as_mut_ptr())
}

#[unsafe(no_mangle)]
extern "C" fn wrack_length() -> usize {
    BUFFER.with_borrow(Vec::len)
}

/// Replaces the call in the buffer with its answer. A panic aborts the instance, and leaves its message there instead.
#[unsafe(no_mangle)]
extern "C" fn wrack_call() {
    panic::set_hook(Box::new(|panic| BUFFER.set(panic.to_string().into_bytes())));
    let call = BUFFER.take();
    let answer = PLAYGROUND.with_borrow_mut(|playground| playground.answer(&call));
    BUFFER.set(answer.into_bytes());
}
