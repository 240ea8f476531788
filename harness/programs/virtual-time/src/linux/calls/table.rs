//! How each system call is treated. The dispatch, the `seccomp` filter and the log follow from it.
//!
//! - `handled`: `Name(field: Type, …) { … }` declares a struct for similar calls. Each of its rows
//!   names a call, the fields that its arguments fill in their order, and its handler. Other fields
//!   are 0, null or `AT_FDCWD`, and `number` says which call it is. With `if`, the call stops only
//!   if an argument passes that test, and is native otherwise. Frequent calls come first.
//! - `native`: the kernel executes them without a stop. They neither wait nor show time or chance.
//! - `absent`: they fail with `ENOSYS`, as on older kernels. Programs can do without them.
//!
//! In [containers](super::containers), the calls about users and owners stop, too.
//!
//! Large mappings stop as well, so that the supervisor can [choose their addresses](crate::linux::placement).
//!
//! Any other call fails with `ENOSYS` too, and the report names it as not modelled.

use libc::{
    F_OFD_SETLKW, F_SETLKW, MAP_SHARED, MS_SYNC, POSIX_FADV_DONTNEED, SO_RCVTIMEO, SO_SNDTIMEO,
};
use rustix::io::Errno;
use syscalls::Sysno;
use wrack_tracee::Test::{Having, NoneOf, OneOf};
use wrack_tracee::{Rule, Stops};

use super::arguments::{
    Address, Argument, ClockId, Family, Fd, FutexOperation, Level, LockCommand, LockFlags,
    MapFlags, MessageFlags, Mode, OpenFlags, Path, PathFlags, Protection, Signal, SocketKind, Span,
    TimerFlags, WaitFlags,
};
use super::declare::{self, Arguments, RawCall};
use super::{
    Caller, Outcome, Step, about, children, files, futex, interfaces, linger, listing, names,
    noise, open, poll, proc, signals, socket_options, sockets, stat, syncs, time, timers, times,
    transfer, usage,
};
use crate::linux::memory::Pointer;

declare::table! {
    handled {
        Futex(
            word: Pointer, operation: FutexOperation, value: i32, timeout: Span, other: Pointer,
            third: u32,
        ) {
            futex(word, operation, value, timeout, other, third) => futex::futex;
        }
        /// It stops only for the filter of `linger::stop_at_close`.
        Close(fd: Fd) {
            close(fd) if fd is OneOf(&[]) => linger::close;
        }
        /// `data` is a buffer, an array of `iovec`, a `msghdr` or an array of `mmsghdr`.
        Transfer(
            fd: Fd, data: Pointer, count: u64, offset: u64, flags: MessageFlags,
            to: Address, to_length: u32, from: Pointer, from_length: Pointer, timeout: Span,
        ) {
            read(fd, data, count) => transfer::receive;
            readv(fd, data, count) => transfer::receive;
            recvfrom(fd, data, count, flags, from, from_length) => transfer::receive;
            recvmsg(fd, data, flags) => transfer::receive;
            recvmmsg(fd, data, count, flags, timeout) => transfer::receive;
            write(fd, data, count) => transfer::send;
            writev(fd, data, count) => transfer::send;
            pwrite64(fd, data, count, offset) => transfer::send;
            pwritev(fd, data, count, offset) => transfer::send;
            sendto(fd, data, count, flags, to, to_length) => transfer::send;
            sendmsg(fd, data, flags) => transfer::send;
            sendmmsg(fd, data, count, flags) => transfer::send;
        }
        Splice(from: Fd, from_offset: Pointer, to: Fd, to_offset: Pointer, count: u64, flags: u32) {
            sendfile(to, from, from_offset, count) => noise::splice;
            splice(from, from_offset, to, to_offset, count, flags) => noise::splice;
            copy_file_range(from, from_offset, to, to_offset, count, flags) => files::splice;
        }
        ReadAt(fd: Fd, data: Pointer, count: u64, offset: u64) {
            pread64(fd, data, count, offset) => noise::read_at;
            preadv(fd, data, count, offset) => noise::read_at;
        }

        Epoll(fd: Fd, events: Pointer, count: i32, timeout_ms: i32, mask: Pointer) {
            epoll_wait(fd, events, count, timeout_ms) if timeout_ms is NoneOf(&[0]) => poll::epoll;
            epoll_pwait(fd, events, count, timeout_ms, mask) if timeout_ms is NoneOf(&[0])
                => poll::epoll;
        }
        Poll(entries: Pointer, count: u64, timeout_ms: i32, timeout: Span, mask: Pointer) {
            poll(entries, count, timeout_ms) => poll::poll;
            ppoll(entries, count, timeout, mask) => poll::ppoll;
        }
        Select(
            count: i32, readable: Pointer, writable: Pointer, urgent: Pointer, timeout: Span,
            mask_with_size: Pointer,
        ) {
            select(count, readable, writable, urgent, timeout) => poll::select;
            pselect6(count, readable, writable, urgent, timeout, mask_with_size) => poll::select;
        }

        ReadClock(clock: ClockId, time: Pointer) {
            clock_gettime(clock, time) => time::read_clock;
            gettimeofday(time) => time::read_clock;
            time(time) => time::read_clock;
            clock_settime(clock, time) => time::refuse_to_set;
            settimeofday(time) => time::refuse_to_set;
        }
        Sleep(clock: ClockId, flags: TimerFlags, time: Span, rest: Pointer) {
            nanosleep(time, rest) => time::sleep;
            clock_nanosleep(clock, flags, time, rest) => time::sleep;
            sched_yield() => time::give_way;
        }
        IntervalTimer(which: i32, seconds: u32, new: Pointer, old: Pointer) {
            alarm(seconds) => timers::alarm;
            setitimer(which, new, old) => timers::exchange_interval;
            getitimer(which, old) => timers::exchange_interval;
        }
        CreateTimer(clock: ClockId, event: Pointer, id: Pointer, flags: u32) {
            timer_create(clock, event, id) => timers::create;
            timerfd_create(clock, flags) => timers::create_file;
        }
        UseTimer(id: i32, fd: Fd, flags: TimerFlags, new: Pointer, old: Pointer) {
            timer_settime(id, flags, new, old) => timers::exchange;
            timer_gettime(id, old) => timers::exchange;
            timer_getoverrun(id) => about::succeed;
            timer_delete(id) => timers::delete;
            timerfd_settime(fd, flags, new, old) => timers::exchange_file;
            timerfd_gettime(fd, old) => timers::exchange_file;
        }

        CreateSocket(family: Family, kind: SocketKind, protocol: i32) {
            socket(family, kind, protocol) => sockets::create;
        }
        SetAddress(fd: Fd, address: Address, length: u32, backlog: i32, how: i32) {
            bind(fd, address, length) => sockets::bind;
            listen(fd, backlog) => sockets::listen;
            connect(fd, address, length) => sockets::connect;
            shutdown(fd, how) => sockets::shut;
        }
        GetAddress(fd: Fd, address: Pointer, length: Pointer, flags: SocketKind) {
            accept(fd, address, length) => sockets::accept;
            accept4(fd, address, length, flags) => sockets::accept;
            getsockname(fd, address, length) => sockets::name;
            getpeername(fd, address, length) => sockets::name;
        }
        SocketOption(fd: Fd, level: Level, name: i32, value: Pointer, length: u32, room: Pointer) {
            getsockopt(fd, level, name, value, room) => socket_options::get;
            // Clients set these two before each request, and the kernel keeps them.
            setsockopt(fd, level, name, value, length)
                if name is NoneOf(&[SO_RCVTIMEO, SO_SNDTIMEO]) => socket_options::set;
        }
        Device(fd: Fd, request: i32, argument: Pointer) {
            ioctl(fd, request, argument) if request is OneOf(interfaces::REQUESTS)
                => interfaces::control;
        }

        Open(folder: Fd, path: Path, flags: OpenFlags, mode: Mode) {
            open(path, flags, mode) => open::open;
            openat(folder, path, flags, mode) => open::open;
            creat(path, mode) => open::open;
        }
        ChangeName(
            folder: Fd, path: Path, new_folder: Fd, new_path: Path, mode: Mode, flags: PathFlags,
            target: Path,
        ) {
            mkdir(path, mode) => names::create;
            mkdirat(folder, path, mode) => names::create;
            mknod(path, mode) => names::create;
            mknodat(folder, path, mode) => names::create;
            symlink(target, path) => names::create;
            symlinkat(target, folder, path) => names::create;
            link(path, new_path) => names::link;
            linkat(folder, path, new_folder, new_path, flags) => names::link;
            rmdir(path) => names::remove;
            unlink(path) => names::remove;
            unlinkat(folder, path, flags) => names::remove;
            rename(path, new_path) => names::rename;
            renameat(folder, path, new_folder, new_path) => names::rename;
            renameat2(folder, path, new_folder, new_path, flags) => names::rename;
        }
        /// Without a path, they mean the file of `fd`.
        Touch(fd: Fd, path: Path, times: Pointer, length: u64, mode: Mode, flags: PathFlags) {
            truncate(path, length) => names::truncate;
            utime(path, times) => times::set;
            utimes(path, times) => times::set;
            futimesat(fd, path, times) => times::set;
            utimensat(fd, path, times, flags) => times::set;
            chmod(path, mode) => times::change_status;
            fchmod(fd, mode) => times::change_status;
            fchmodat(fd, path, mode) => times::change_status;
        }
        GetStatus(fd: Fd, path: Path, flags: PathFlags, mask: u32, status: Pointer) {
            stat(path, status) => stat::stat;
            lstat(path, status) => stat::stat;
            fstat(fd, status) => stat::stat;
            newfstatat(fd, path, status, flags) => stat::stat;
            statx(fd, path, flags, mask, status) => stat::stat;
        }
        LookUp(folder: Fd, path: Path, mode: Mode, flags: PathFlags, watcher: Fd) {
            access(path, mode) => proc::look_up;
            faccessat(folder, path, mode) => proc::look_up;
            faccessat2(folder, path, mode, flags) => proc::look_up;
            chdir(path) => proc::look_up;
            statfs(path) => proc::look_up;
            getxattr(path) => proc::look_up;
            lgetxattr(path) => proc::look_up;
            listxattr(path) => proc::look_up;
            llistxattr(path) => proc::look_up;
            inotify_add_watch(watcher, path) => proc::look_up;
        }
        List(fd: Fd, entries: Pointer, room: u32) {
            getdents64(fd, entries, room) => listing::list;
        }
        ReadLink(folder: Fd, path: Path, target: Pointer, room: i32) {
            readlink(path, target, room) => proc::read_link;
            readlinkat(folder, path, target, room) => proc::read_link;
        }
        SyncFiles(fd: Fd, at: Pointer, length: u64, flags: i32) {
            fsync(fd) => syncs::sync_one;
            fdatasync(fd) => syncs::sync_one;
            syncfs(fd) => syncs::sync_all;
            sync() => syncs::sync_all;
            msync(at, length, flags) if flags is Having(MS_SYNC) => syncs::sync_memory;
        }
        Advise(fd: Fd, offset: u64, length: u64, advice: i32) {
            fadvise64(fd, offset, length, advice) if advice is OneOf(&[POSIX_FADV_DONTNEED])
                => syncs::evict;
        }
        Resize(fd: Fd, mode: i32, offset: u64, length: u64) {
            ftruncate(fd, length) => files::resize;
            fallocate(fd, mode, offset, length) => files::resize;
        }
        Map(at: Pointer, length: u64, access: Protection, flags: MapFlags, fd: Fd, offset: u64) {
            mmap(at, length, access, flags, fd, offset) if flags is Having(MAP_SHARED)
                => files::map_shared;
        }
        Lock(fd: Fd, operation: LockFlags, command: LockCommand, range: Pointer) {
            flock(fd, operation) => files::lock_file;
            fcntl(fd, command, range) if command is OneOf(&[F_SETLKW, F_OFD_SETLKW])
                => files::lock_range;
        }
        Semaphores(id: i32, operations: Pointer, count: u64, timeout: Span) {
            semop(id, operations, count) => files::change_semaphores;
            semtimedop(id, operations, count, timeout) => files::change_semaphores;
        }

        /// `target` is a process for `kill` and `rt_sigqueueinfo`, and otherwise a thread.
        Kill(process: i32, target: i32, fd: Fd, signal: Signal) {
            kill(target, signal) => signals::kill;
            tkill(target, signal) => signals::kill;
            tgkill(process, target, signal) => signals::kill;
            rt_sigqueueinfo(target, signal) => signals::kill;
            rt_tgsigqueueinfo(process, target, signal) => signals::kill;
            pidfd_send_signal(fd, signal) => signals::kill;
        }
        AwaitSignal(set: Pointer, info: Pointer, timeout: Span) {
            pause() => signals::suspend;
            rt_sigsuspend(set) => signals::suspend;
            rt_sigtimedwait(set, info, timeout) => signals::await_one_of;
        }
        SignalFile(fd: Fd, set: Pointer) {
            signalfd(fd, set) => signals::create_file;
            signalfd4(fd, set) => signals::create_file;
        }
        AwaitChild(
            kind: i32, id: i32, status: Pointer, info: Pointer, options: WaitFlags, usage: Pointer,
        ) {
            wait4(id, status, options, usage) => children::await_child;
            waitid(kind, id, info, options, usage) => children::await_child;
        }
        Exit(code: i32, word: Pointer) {
            exit(code) => children::exit;
            set_tid_address(word) => children::clear_at_exit;
        }

        Describe(who: i32, length: u64, answer: Pointer, node: Pointer) {
            getrandom(answer, length) => about::random_bytes;
            getrusage(who, answer) => usage::usage;
            times(answer) => usage::times;
            sysinfo(answer) => about::memory_and_load;
            getcpu(answer, node) => about::core;
            sched_getaffinity(who, length, answer) => about::affinity;
            sched_setaffinity(who, length, answer) => about::affinity;
            sched_rr_get_interval(who, answer) => about::time_slice;
            // The groups of the user are none of the host.
            getgroups(length) => about::succeed;
        }
    }

    native {
        // Frequent ones.
        epoll_ctl rt_sigprocmask rt_sigreturn rt_sigaction getpid gettid lseek
        madvise brk munmap mprotect
        // Memory.
        mremap mincore mlock mlock2 munlock mlockall munlockall membarrier memfd_create mbind
        get_mempolicy set_mempolicy shmget shmat shmdt shmctl semget semctl
        // Descriptors.
        dup dup2 dup3 close_range pipe pipe2 socketpair eventfd eventfd2 epoll_create
        epoll_create1 inotify_init inotify_init1 inotify_rm_watch pidfd_open
        // Files.
        getdents getcwd fchdir chroot fchmodat2 chown fchown lchown fchownat umask fstatfs
        readahead sync_file_range fgetxattr setxattr lsetxattr fsetxattr flistxattr removexattr
        lremovexattr fremovexattr mount umount2
        // Processes. Their creation and their new programs are reported as events.
        clone clone3 fork vfork execve execveat exit_group unshare setns set_robust_list
        get_robust_list arch_prctl prctl sigaltstack rt_sigpending getppid getpgid getpgrp setpgid
        getsid setsid getuid geteuid getgid getegid getresuid getresgid setuid setgid
        setreuid setregid setresuid setresgid setfsuid setfsgid setgroups capget capset getrlimit
        setrlimit prlimit64 getpriority setpriority ioprio_get ioprio_set sched_getparam
        sched_setparam sched_getscheduler sched_setscheduler sched_getattr sched_setattr
        sched_get_priority_min sched_get_priority_max uname sethostname clock_getres
    }

    absent {
        rseq io_uring_setup io_setup epoll_pwait2 openat2 preadv2 pwritev2
        futex_waitv perf_event_open bpf userfaultfd seccomp landlock_create_ruleset pkey_alloc
        keyctl name_to_handle_at cachestat map_shadow_stack mseal adjtimex clock_adjtime move_pages
        process_madvise statmount listmount
    }
}
