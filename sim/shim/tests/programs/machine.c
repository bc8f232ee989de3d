/* Clocks, ids and names. */

#include "checks.h"
#include <netdb.h>
#include <sys/time.h>

static int is_now(time_t seconds) { return labs(seconds - time(NULL)) < 600; }

static long ms_of(clockid_t clock) {
    struct timespec time = in_ms(clock, 0);
    return time.tv_sec * 1000 + time.tv_nsec / 1000000;
}

static void check_wall_clocks(void) {
    struct timespec time;
    struct timeval day;
    struct stat status;
    gettimeofday(&day, NULL);
    show("gettimeofday agrees with time", is_now(day.tv_sec));
    timespec_get(&time, TIME_UTC);
    show("timespec_get agrees with time", is_now(time.tv_sec));
    syscall(SYS_clock_gettime, CLOCK_REALTIME, &time);
    show("syscall(clock_gettime) agrees with time", is_now(time.tv_sec));
    fstat(open("new", O_CREAT | O_WRONLY, 0600), &status);
    show("the time of a new file agrees with time", is_now(status.st_mtime));
}

static void check_sleep(void) {
    long before_ms = ms_of(CLOCK_MONOTONIC), used_ms = ms_of(CLOCK_THREAD_CPUTIME_ID);
    struct timespec until = in_ms(CLOCK_REALTIME, 100);
    clock_nanosleep(CLOCK_REALTIME, TIMER_ABSTIME, &until, NULL);
    show("a sleep takes its time", ms_of(CLOCK_MONOTONIC) - before_ms >= 99);
    show("a sleep takes processor time", ms_of(CLOCK_THREAD_CPUTIME_ID) - used_ms >= 99);
}

static void check_names(void) {
    struct addrinfo *found;
    show("getaddrinfo without hints", getaddrinfo("127.0.0.1", "80", NULL, &found));
    show("getpid agrees with the system call", getpid() == syscall(SYS_getpid));
    show("/proc can be opened", open("/proc/self/stat", O_RDONLY) >= 0);
}

static void run_checks(void) {
    check_wall_clocks();
    check_sleep();
    check_names();
}
