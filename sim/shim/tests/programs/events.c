/* `epoll`, `poll` and `select`, with pipes and counters. */

#include "checks.h"
#include <sys/epoll.h>
#include <sys/eventfd.h>
#include <sys/select.h>

static int epoll, pipes[3][2];
static char bytes[100000];

static int watch(int operation, int pipe, int events) {
    return epoll_ctl(epoll, operation, pipes[pipe][0], &(struct epoll_event){events, {.u32 = pipe + 1}});
}

/* The ready pipes as the digits of a number: 31 is the third, and then the first. */
static long ready_pipes(int most) {
    struct epoll_event events[3];
    long digits = 0;
    for (int i = 0, count = epoll_wait(epoll, events, most, 0); i < count; i++) digits = 10 * digits + events[i].data.u32;
    return digits;
}

static void fill(int pipe) { write(pipes[pipe][1], "x", 1); }

static void check_order(void) {
    for (int i = 0; i < 3; i++) watch(EPOLL_CTL_ADD, i, EPOLLIN);
    show("nothing is ready", ready_pipes(3));
    fill(2), fill(0), fill(1);
    show("order of readiness", ready_pipes(3));
    show("first of three", ready_pipes(1));
    show("what was reported comes last", ready_pipes(3));
    watch(EPOLL_CTL_DEL, 2, 0);
    read(pipes[1][0], bytes, 1);
    show("after a removal and a read", ready_pipes(3));
}

static void check_modes(void) {
    watch(EPOLL_CTL_MOD, 0, EPOLLIN | EPOLLET);
    show("edge", ready_pipes(3));
    show("no second edge", ready_pipes(3));
    fill(0);
    show("edge for more bytes", ready_pipes(3));
    watch(EPOLL_CTL_MOD, 0, EPOLLIN | EPOLLONESHOT);
    show("one shot", ready_pipes(3));
    show("no second shot", ready_pipes(3));
    show_result("second EPOLL_CTL_ADD", watch(EPOLL_CTL_ADD, 1, EPOLLIN));
    show_result("second EPOLL_CTL_DEL", watch(EPOLL_CTL_DEL, 2, 0));
}

static void check_other_descriptors(void) {
    int file = open("/dev/null", O_RDONLY);
    fd_set set;
    show("events of a file", events_now(file));
    close(file);
    show("events of a closed descriptor", events_now(file));
    FD_ZERO(&set);
    FD_SET(pipes[0][0], &set);
    FD_SET(pipes[1][0], &set);
    show_result("select", select(FD_SETSIZE, &set, NULL, NULL, NULL));
    FD_SET(file, &set);
    show_result("select of a closed descriptor", select(file + 1, &set, NULL, NULL, NULL));
    show_result("fsync of a closed descriptor", fsync(file));
}

static void check_pipe_and_counter(void) {
    int counter = eventfd(0, EFD_NONBLOCK), *ends = pipes[1];
    eventfd_t sum;
    show_result("capacity of a pipe", write(ends[1], bytes, sizeof bytes));
    show_result("write to a full pipe", write(ends[1], bytes, 1));
    close(ends[1]);
    show("events without a writer", wait_for(ends[0], POLLIN));
    show_result("bytes without a writer", read(ends[0], bytes, sizeof bytes));
    show_result("end of a pipe", read(ends[0], bytes, 1));
    show_result("empty counter", eventfd_read(counter, &sum));
    eventfd_write(counter, 2);
    eventfd_write(counter, 3);
    eventfd_read(counter, &sum);
    show("sum of a counter", sum);
}

static void run_checks(void) {
    epoll = epoll_create1(0);
    for (int i = 0; i < 3; i++) pipe2(pipes[i], O_NONBLOCK);
    check_order();
    check_modes();
    check_other_descriptors();
    check_pipe_and_counter();
}
