// Replacements of the functions of the vDSO. `clock.rs` copies them into the shared file, and
// gives the addresses of the fields of its `Reading`.

.pushsection .rodata

.macro exported name
.globl \name
.hidden \name
\name:
.endm

// clock_gettime(clock: edi, time: rsi)
exported wrack_clock
.Lclock_gettime:
    dec qword ptr [{reads_left}]
    js .Lsystem_call
    cmp edi, 7                      // clocks after CLOCK_BOOTTIME
    ja .Lsystem_call
    lea eax, [rdi - 2]              // the two clocks of processor time
    cmp eax, 1
    jbe .Lsystem_call
    mov rax, [{step_ns}]
    dec qword ptr [{short_steps_left}]
    cmovs rax, [{long_step_ns}]
    add rax, [{monotonic_ns}]
    mov [{monotonic_ns}], rax
    test edi, edi                   // CLOCK_REALTIME
    jz .Lwall_clock
    cmp edi, 5                      // CLOCK_REALTIME_COARSE
    jne .Lstore_time
.Lwall_clock:
    add rax, [{offset_ns}]
.Lstore_time:
    xor edx, edx
    mov ecx, 1000000000
    div rcx
    mov [rsi], rax
    mov [rsi + 8], rdx
    xor eax, eax
    ret
.Lsystem_call:
    mov eax, {clock_gettime}
    syscall
    ret

// gettimeofday(time: rdi)
exported wrack_clock_gettimeofday
    test rdi, rdi
    jz .Lreturn_zero
    mov rsi, rdi
    xor edi, edi
    call .Lclock_gettime
    mov rax, [rsi + 8]
    xor edx, edx
    mov ecx, 1000
    div rcx
    mov [rsi + 8], rax
.Lreturn_zero:
    xor eax, eax
    ret

// time(seconds: rdi)
exported wrack_clock_time
    push rdi
    sub rsp, 16
    mov rsi, rsp
    xor edi, edi
    call .Lclock_gettime
    pop rax                         // the seconds
    pop rdi                         // the nanoseconds
    pop rdi
    test rdi, rdi
    jz .Lreturn_seconds
    mov [rdi], rax
.Lreturn_seconds:
    ret

// getcpu(core: rdi, node: rsi)
exported wrack_clock_getcpu
    test rdi, rdi
    jz .Lstore_node
    mov dword ptr [rdi], 0
.Lstore_node:
    test rsi, rsi
    jz .Lreturn_zero
    mov dword ptr [rsi], 0
    jmp .Lreturn_zero

exported wrack_clock_absent
    mov rax, -{enosys}
    ret

exported wrack_clock_end

.purgem exported
.popsection
