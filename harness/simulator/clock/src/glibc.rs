//! The replacements for glibc, and how they get into a program.

/// Calls the function of the C library that a replacement hides.
macro_rules! real {
    ($abi:literal, $name:ident($($argument:ident: $type:ty),* $(,)?) -> $result:ty) => {{
        use std::sync::atomic::{AtomicPtr, Ordering::Relaxed};
        static FUNCTION: AtomicPtr<libc::c_void> = AtomicPtr::new(std::ptr::null_mut());
        let mut function = FUNCTION.load(Relaxed);
        if function.is_null() {
            // SAFETY: the name ends with a zero.
            function = unsafe { libc::dlsym(libc::RTLD_NEXT, concat!(stringify!($name), "\0").as_ptr().cast()) };
            FUNCTION.store(function, Relaxed);
        }
        if function.is_null() {
            std::process::abort();
        }
        // SAFETY: this is the signature of that function, and the arguments are those of the replacement's caller.
        unsafe {
            std::mem::transmute::<*mut libc::c_void, unsafe extern $abi fn($($type),*) -> $result>(function)($($argument),*)
        }
    }};
    ($($signature:tt)*) => { real!("C", $($signature)*) };
}

#[path = "glibc/calls.rs"]
mod calls;
#[path = "glibc/counter.rs"]
mod counter;
#[path = "glibc/escapes.rs"]
mod escapes;

pub use counter::find_counter;

#[cfg(target_arch = "x86_64")]
macro_rules! jump {
    () => {
        "jmp"
    };
}

#[cfg(target_arch = "aarch64")]
macro_rules! jump {
    () => {
        "b"
    };
}

/// Defines each of these names as a weak symbol that jumps to its replacement.
macro_rules! define {
    ($($module:ident::$name:ident),* $(,)?) => {$(
        #[allow(named_asm_labels, reason = "`.ifndef` prevents a second definition")]
        // SAFETY: this only defines a function in a section of its own, and executes nothing.
        unsafe {
            std::arch::asm!(
                concat!(".ifndef .Lwrack_", stringify!($name)),
                concat!(".pushsection .text.wrack_", stringify!($name), ",\"ax\",@progbits"),
                ".balign 4",
                concat!(".weak ", stringify!($name)),
                concat!(".type ", stringify!($name), ",@function"),
                concat!(".Lwrack_", stringify!($name), ":"),
                concat!(stringify!($name), ":"),
                concat!(jump!(), " {replacement}"),
                ".popsection",
                ".endif",
                replacement = sym $module::$name,
                options(nomem, nostack, preserves_flags),
            );
        }
    )*};
}

/// Links the replacements into the calling program.
///
/// The symbols are defined where this function is inlined, so a program that merely depends on this crate keeps the C
/// library's functions. They are weak, so that the replacements in madsim or mad-turmoil take precedence instead of failing the link.
#[inline]
pub fn link() {
    define!(
        calls::_Unwind_RaiseException,
        calls::clock_gettime,
        calls::clock_nanosleep,
        calls::getrandom,
        calls::nanosleep,
        calls::pthread_create,
        calls::pthread_setname_np,
        calls::syscall,
        escapes::epoll_create1,
        escapes::exit,
        escapes::fopen,
        escapes::fopen64,
        escapes::fork,
        escapes::getaddrinfo,
        escapes::mkdir,
        escapes::open,
        escapes::open64,
        escapes::openat,
        escapes::openat64,
        escapes::opendir,
        escapes::posix_spawnp,
        escapes::rename,
        escapes::rmdir,
        escapes::socket,
        escapes::statx,
        escapes::unlink,
    );
}

/// The result of a call that fails with this error.
fn fail(error: libc::c_int) -> libc::c_int {
    // SAFETY: the C library returns a valid pointer to this thread's `errno`.
    unsafe { *libc::__errno_location() = error };
    -1
}
