// Threads that wait without a system call. Each line has the time at which one got through.
#include <pthread.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdio.h>
#include <time.h>
#include <unistd.h>
#include <x86intrin.h>

static atomic_int is_set, taken;
static pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER;

static void nothing(void) {}
static void take(void) { while (atomic_exchange(&taken, 1)) _mm_pause(); }
static void give(void) { taken = 0; }
static void lock(void) { pthread_mutex_lock(&mutex); }
static void unlock(void) { pthread_mutex_unlock(&mutex); }
static void back_off(void) { for (volatile int round = 0; round < 50; round++) _mm_pause(); }
static void read_counter(void) { __rdtsc(); }
static void read_clock(void) { time(NULL); }
static void ask_kernel(void) { access("/nowhere", F_OK); }

static const struct loop {
    const char *name;
    void (*before)(void), (*after)(void);
} loops[] = {
    {"flag", nothing, nothing},       {"spinlock", take, give},
    {"mutex", lock, unlock},          {"back-off", nothing, back_off},
    {"rdtsc", nothing, read_counter}, {"clock", nothing, read_clock},
    {"access", nothing, ask_kernel},
};

static void tell(const char *name) {
    struct timespec now;
    clock_gettime(CLOCK_MONOTONIC, &now);
    printf("%s %ld.%09ld\n", name, now.tv_sec, now.tv_nsec);
}

static void *spin(void *argument) {
    const struct loop *loop = argument;
    sigset_t all, blocked;
    sigfillset(&all);
    pthread_sigmask(SIG_BLOCK, &all, NULL);
    for (int seen = 0; !seen; loop->after()) {
        loop->before();
        seen = is_set;
    }
    pthread_sigmask(SIG_BLOCK, NULL, &blocked);
    tell(sigismember(&blocked, SIGTRAP) ? loop->name : "its signals have changed");
    return NULL;
}

static void set(int signal) { is_set = signal; }

int main(void) {
    for (unsigned index = 0; index < sizeof loops / sizeof *loops; index++) {
        pthread_t thread;
        is_set = 0;
        pthread_create(&thread, NULL, spin, (void *)&loops[index]);
        usleep(5000);
        loops[index].before();
        is_set = 1;
        loops[index].after();
        pthread_join(thread, NULL);
    }
    is_set = 0;
    signal(SIGALRM, set);
    ualarm(5000, 0);
    while (!is_set) {}
    tell("signal");

    // A long computation is looked at, and takes no time.
    volatile unsigned long sum = 0;
    for (unsigned long step = 0; step < 50000000; step++) sum += step;
    tell(sum == 1249999975000000 ? "sum" : "another sum");
}
