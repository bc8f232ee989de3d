/* Signals within a process, and between a process and its children. */

#include "checks.h"

static pthread_t reader;
static int channel[2];
static volatile int handled, has_returned;

static void count(int signal) { handled++; }

static void handle(int signal, void (*handler)(int), int flags) {
    handled = 0;
    sigaction(signal, &(struct sigaction){.sa_handler = handler, .sa_flags = flags}, NULL);
}

static void mask(int how, int signal) {
    sigset_t set;
    sigemptyset(&set);
    sigaddset(&set, signal);
    pthread_sigmask(how, &set, NULL);
}

static void *disturb_then_write(void *times) {
    for (long i = 0; i < (long) times && !has_returned; i++) {
        sleep_ms(2);
        pthread_kill(reader, SIGUSR2);
    }
    sleep_ms(2);
    write(channel[1], "x", 1);
    return NULL;
}

static void show_disturbed_read(const char *question, long times) {
    char byte;
    (reader = pthread_self(), has_returned = 0);
    pipe(channel);
    pthread_t other = start(disturb_then_write, (void *) times);
    show_result(question, read(channel[0], &byte, 1));
    has_returned = 1;
    join(other);
}

static void check_interruptions(void) {
    handle(SIGUSR2, count, 0);
    show_disturbed_read("read with a handler", 10000);
    handle(SIGUSR2, count, SA_RESTART);
    show_disturbed_read("read with SA_RESTART", 2);
    handle(SIGUSR2, SIG_IGN, 0);
    show_disturbed_read("read with an ignored signal", 2);
    handle(SIGUSR2, count, 0);
    mask(SIG_BLOCK, SIGUSR2);
    show_disturbed_read("read with a blocked signal", 2);
    show("handlers while it is blocked", handled);
    mask(SIG_UNBLOCK, SIGUSR2);
    show("handlers afterwards", handled);
}

static void check_broken_pipe(void) {
    handle(SIGPIPE, count, 0);
    pipe(channel);
    close(channel[0]);
    show_result("write without a reader", write(channel[1], "x", 1));
    show("its SIGPIPE", handled);
    handle(SIGPIPE, SIG_IGN, 0);
}

static void sleep_long(void) { sleep(20); }

static void raise_twice(void) {
    handle(SIGUSR2, count, 0);
    raise(SIGUSR2);
    raise(SIGUSR2);
    _exit(handled);
}

static void abort_quietly(void) {
    handle(SIGABRT, SIG_DFL, 0);
    abort();
}

/* Shows the status of a child that gets a signal at once. Whether it has dumped core depends on the machine. */
static void show_child(const char *question, void (*work)(void), int signal) {
    int status, child = fork();
    if (child == 0) {
        work();
        _exit(0);
    }
    kill(child, signal);
    waitpid(child, &status, 0);
    show(question, status & ~WCOREFLAG);
}

static void check_children(void) {
    handle(SIGUSR2, SIG_DFL, 0);
    show_child("child that is killed", sleep_long, SIGKILL);
    show_child("child that gets a signal before it has run", sleep_long, SIGUSR2);
    show_child("child that signals itself", raise_twice, 0);
    show_child("child that aborts", abort_quietly, 0);
    show_result("wait without a child", waitpid(-1, NULL, WNOHANG));
}

static void run_checks(void) {
    check_interruptions();
    check_broken_pipe();
    check_children();
}
