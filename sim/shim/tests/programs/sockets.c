/* TCP connections: their start, their bytes, and all the ways in which they end. */

#include "checks.h"
#include <sys/ioctl.h>
#include <sys/uio.h>

static int ours, theirs;
static char bytes[64];

static void open_connection(void) {
    struct sockaddr_in to = address_of(listener);
    ours = socket(AF_INET, SOCK_STREAM, 0);
    connect(ours, (void *) &to, sizeof to);
    wait_for(listener, POLLIN);
    theirs = accept(listener, NULL, NULL);
}

static int option(int fd, int level, int name) {
    int value = -1;
    getsockopt(fd, level, name, &value, &(socklen_t){sizeof value});
    return value;
}

static void check_unconnected(void) {
    struct sockaddr_in used = address_of(listener);
    int fd = socket(AF_INET, SOCK_STREAM | SOCK_NONBLOCK, 0);
    show_result("read before connect", read(fd, bytes, 1));
    show_result("write before connect", write(fd, "x", 1));
    show_result("bind to a used port", bind(fd, (void *) &used, sizeof used));
    show_result("accept of nothing", accept(listener, NULL, NULL));
    close(fd);
}

static void *write_slowly(void *unused) {
    write(theirs, "ab", 2);
    sleep_ms(5);
    return (void *) write(theirs, "cd", 2);
}

static void check_transfer(void) {
    struct iovec parts[] = {{"abc", 3}, {"de", 2}};
    int waiting;
    open_connection();
    show("events of a new connection", events_now(ours));
    show_result("read of nothing", recv(ours, bytes, 1, MSG_DONTWAIT));
    show_result("read of 0 bytes", read(ours, bytes, 0));
    show_result("writev", writev(theirs, parts, 2));
    show_result("MSG_PEEK", recv(ours, bytes, 3, MSG_PEEK));
    show_result("MSG_WAITALL", recv(ours, bytes, 4, MSG_WAITALL));
    ioctl(ours, FIONREAD, &waiting);
    show("FIONREAD", waiting);
    pthread_t writer = start(write_slowly, NULL);
    show_result("MSG_WAITALL of three writes", recv(ours, bytes, 5, MSG_WAITALL));
    join(writer);
    setsockopt(ours, SOL_SOCKET, SO_RCVTIMEO, &(struct timeval){0, 5000}, sizeof(struct timeval));
    show_result("SO_RCVTIMEO", read(ours, bytes, 1));
}

static void check_descriptor(void) {
    struct stat status;
    int copy = dup(ours);
    fcntl(copy, F_SETFL, O_NONBLOCK);
    show("a copy shares O_NONBLOCK", !!(fcntl(ours, F_GETFL) & O_NONBLOCK));
    close(ours);
    show_result("a copy outlives the descriptor", write(copy, "x", 1));
    fstat(copy, &status);
    show("fstat says socket", S_ISSOCK(status.st_mode));
    show("SO_TYPE", option(copy, SOL_SOCKET, SO_TYPE));
    close(copy);
    close(theirs);
}

static void check_close(void) {
    open_connection();
    write(theirs, "abc", 3);
    close(theirs);
    wait_for(ours, POLLRDHUP);
    show("events after FIN", events_now(ours));
    show_result("first write after FIN", write(ours, "x", 1));
    wait_for(ours, 0);
    show("events after FIN and RST", events_now(ours));
    show_result("bytes before FIN and RST", read(ours, bytes, sizeof bytes));
    show_result("read after FIN and RST", read(ours, bytes, sizeof bytes));
    show_result("write after FIN and RST", write(ours, "x", 1));
    close(ours);
}

/* A peer that closes with unread bytes sends RST. */
static void open_and_reset(void) {
    open_connection();
    write(ours, "x", 1);
    write(theirs, "abc", 3);
    wait_for(theirs, POLLIN);
    wait_for(ours, POLLIN);
    close(theirs);
    wait_for(ours, 0);
}

static void check_reset(void) {
    open_and_reset();
    show("events after RST", events_now(ours));
    show_result("bytes before RST", read(ours, bytes, sizeof bytes));
    show_result("first read after RST", read(ours, bytes, sizeof bytes));
    show_result("second read after RST", read(ours, bytes, sizeof bytes));
    show("events after the error", events_now(ours));
    close(ours);
    open_and_reset();
    show("SO_ERROR", option(ours, SOL_SOCKET, SO_ERROR));
    show("SO_ERROR again", option(ours, SOL_SOCKET, SO_ERROR));
    close(ours);
    open_and_reset();
    show_result("first write after RST", write(ours, "x", 1));
    show_result("second write after RST", write(ours, "x", 1));
    close(ours);
}

static void check_shutdown(void) {
    open_connection();
    shutdown(ours, SHUT_WR);
    show_result("write after SHUT_WR", write(ours, "x", 1));
    show_result("read of the peer after SHUT_WR", read(theirs, bytes, 1));
    write(theirs, "abc", 3);
    show_result("read after SHUT_WR", read(ours, bytes, sizeof bytes));
    close(theirs);
    wait_for(ours, 0);
    show("events after both FINs", events_now(ours));
    close(ours);
    open_connection();
    shutdown(ours, SHUT_RDWR);
    show_result("read after SHUT_RDWR", read(ours, bytes, 1));
    show_result("write after SHUT_RDWR", write(ours, "x", 1));
    show_result("read of the peer after SHUT_RDWR", read(theirs, bytes, 1));
    close(ours);
    close(theirs);
}

static void run_checks(void) {
    check_unconnected();
    check_transfer();
    check_descriptor();
    check_close();
    check_reset();
    check_shutdown();
}
