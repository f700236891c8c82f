/* Preloaded beneath a program, changes its clocks by the seconds that the file $WRONG_CLOCK holds as two long longs.
   The first one moves the date. The second one moves the timers, but only in the process $OWN_TIMERS. */
#define _GNU_SOURCE
#include <dlfcn.h>
#include <errno.h>
#include <fcntl.h>
#include <linux/futex.h>
#include <stdarg.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

#define SLICE_NS 15000000

static const volatile long long *wrong_s, *skipped_s;

__attribute__((constructor)) static void begin(void) {
    const char *path = getenv("WRONG_CLOCK"), *process = getenv("OWN_TIMERS");
    /* A confined child may not read it, and has the right time. */
    int file = path ? open(path, O_RDONLY | O_CLOEXEC) : -1;
    if (file < 0) return;
    void *at = mmap(NULL, 2 * sizeof *wrong_s, PROT_READ, MAP_SHARED, file, 0);
    close(file);
    if (at == MAP_FAILED) return;
    wrong_s = at;
    if (process && atoi(process) == getpid()) skipped_s = wrong_s + 1;
}

/* Rust's threads wait until a time of the monotonic clock, which the kernel compares with its real one. They wait in slices,
   so that they notice a skip, and repeat the call after EINTR. */
long syscall(long number, ...) {
    static long (*real)(long, ...);
    if (!real) real = dlsym(RTLD_NEXT, "syscall");
    long a[6];
    va_list list;
    va_start(list, number);
    for (int at = 0; at < 6; at++) a[at] = va_arg(list, long);
    va_end(list);
    int has_end = number == SYS_futex && ((int)a[1] & ~FUTEX_PRIVATE_FLAG) == FUTEX_WAIT_BITSET && a[3];
    if (!has_end || !skipped_s || !*skipped_s) return real(number, a[0], a[1], a[2], a[3], a[4], a[5]);

    struct timespec end = *(struct timespec *)a[3], slice;
    end.tv_sec = end.tv_sec > *skipped_s ? end.tv_sec - *skipped_s : 0;
    real(SYS_clock_gettime, CLOCK_MONOTONIC, &slice);
    slice.tv_sec += (slice.tv_nsec + SLICE_NS) / 1000000000;
    slice.tv_nsec = (slice.tv_nsec + SLICE_NS) % 1000000000;
    int is_cut = slice.tv_sec < end.tv_sec || (slice.tv_sec == end.tv_sec && slice.tv_nsec < end.tv_nsec);
    long result = real(number, a[0], a[1], a[2], is_cut ? &slice : &end, a[4], a[5]);
    if (result < 0 && errno == ETIMEDOUT && is_cut) errno = EINTR;
    return result;
}

int clock_gettime(clockid_t clock, struct timespec *now) {
    int failed = syscall(SYS_clock_gettime, clock, now);
    if (!failed && wrong_s && (clock == CLOCK_REALTIME || clock == CLOCK_REALTIME_COARSE)) now->tv_sec += *wrong_s;
    if (!failed && skipped_s && clock == CLOCK_MONOTONIC) now->tv_sec += *skipped_s;
    return failed;
}
