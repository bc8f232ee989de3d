/* Each program here asks the kernel some questions, and prints "check: QUESTION: ANSWER" for each.
 *
 * It runs twice: as a program on Linux, and as a command of a module in a simulated server. The answers must be the same.
 * The comparison needs the whole simulator, so it is in `scenarios/cli/tests/slow/real_servers/linux.rs`. No answer may depend on
 * how fast the real machine is. */

#define _GNU_SOURCE
#include <arpa/inet.h>
#include <errno.h>
#include <fcntl.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <pthread.h>
#include <semaphore.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

static void run_checks(void);

/* A listening TCP socket that nobody else uses during the checks. */
static int listener;

static void show(const char *question, long answer) {
    printf("check: %s: %ld\n", question, answer);
    fflush(stdout);
}

/* For a call that sets `errno`, which is shown as a negative number. */
static void show_result(const char *question, long result) { show(question, result < 0 ? -errno : result); }

static void sleep_ms(int ms) { usleep(ms * 1000); }

static struct timespec in_ms(clockid_t clock, long ms) {
    struct timespec time;
    clock_gettime(clock, &time);
    long ns = time.tv_nsec + ms * 1000000;
    return (struct timespec){time.tv_sec + ns / 1000000000, ns % 1000000000};
}

/* Waits until a descriptor has one of these events, and returns those that it has. */
static int wait_for(int fd, int events) {
    struct pollfd asked = {fd, events};
    poll(&asked, 1, 20000);
    return asked.revents;
}

static int events_now(int fd) {
    struct pollfd asked = {fd, POLLIN | POLLOUT | POLLRDHUP};
    poll(&asked, 1, 0);
    return asked.revents;
}

static pthread_t start(void *(*function)(void *), void *argument) {
    pthread_t thread;
    pthread_create(&thread, NULL, function, argument);
    return thread;
}

static long join(pthread_t thread) {
    void *result;
    pthread_join(thread, &result);
    return (long) result;
}

static struct sockaddr_in address_of(int fd) {
    struct sockaddr_in address = {0};
    getsockname(fd, (void *) &address, &(socklen_t){sizeof address});
    address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    return address;
}

static void *run_in_thread(void *unused) {
    run_checks();
    show("end", 0);
    return NULL;
}

#ifndef MODULE

int main(void) {
    struct sockaddr_in any_port = {AF_INET, 0, {htonl(INADDR_LOOPBACK)}};
    listener = socket(AF_INET, SOCK_STREAM | SOCK_NONBLOCK, 0);
    if (bind(listener, (void *) &any_port, sizeof any_port) || listen(listener, 16)) return 1;
    /* As every server does. */
    signal(SIGPIPE, SIG_IGN);
    return join(start(run_in_thread, NULL));
}

#else

static int (*get_api)(const char *, void *);

static void *api(const char *name) {
    void *function = NULL;
    get_api(name, &function);
    return function;
}

/* The first listener of a server is that for clients. */
static int is_listener(int fd) {
    struct sockaddr_in peer;
    return address_of(fd).sin_port && getpeername(fd, (void *) &peer, &(socklen_t){sizeof peer}) < 0;
}

/* The checks have a thread of their own, because the simulator takes a main thread in `epoll_wait` for an idle server. */
static int command(void *context, void **words, int count) {
    int (*reply)(void *, long long) = api("RedisModule_ReplyWithLongLong");
    while (!is_listener(listener)) listener++;
    return reply(context, join(start(run_in_thread, NULL)));
}

int RedisModule_OnLoad(void *context) {
    get_api = *(void **) context;
    void (*name)(void *, const char *, int, int) = api("RedisModule_SetModuleAttribs");
    int (*add_command)(void *, const char *, void *, const char *, int, int, int) = api("RedisModule_CreateCommand");
    name(context, "checks", 1, 1);
    return add_command(context, "checks.run", command, "", 0, 0, 0);
}

#endif
