/* What runs when a thread or a process ends can still make calls, also blocking ones. */

#include "checks.h"

/* C++ and Rust register the destructors of thread-local variables with this function. */
int __cxa_thread_atexit_impl(void (*destructor)(void *), void *argument, void *library);
extern void *__dso_handle;

static int report[2];
static pthread_key_t key, stubborn_key;
static pthread_mutex_t mutex = PTHREAD_ERRORCHECK_MUTEX_INITIALIZER_NP;
static sem_t is_ready;

static void say_goodbye(void *unused) {
    sleep_ms(1);
    write(report[1], "x", 1);
}

static long goodbyes(void) {
    char bytes[256];
    long count = read(report[0], bytes, sizeof bytes);
    return count < 0 ? 0 : count;
}

static void come_again(void *unused) {
    say_goodbye(NULL);
    pthread_setspecific(stubborn_key, "");
}

static void *set_key(void *which) {
    pthread_setspecific(*(pthread_key_t *) which, "");
    return NULL;
}

static void *set_variable(void *unused) {
    __cxa_thread_atexit_impl(say_goodbye, NULL, &__dso_handle);
    return NULL;
}

static void *exit_early(void *unused) {
    set_key(&key);
    set_variable(NULL);
    pthread_cleanup_push(say_goodbye, NULL);
    pthread_exit((void *) 7);
    pthread_cleanup_pop(0);
}

static void check_destructors(void) {
    for (int i = 0; i < 50; i++) join(start(set_key, &key));
    show("destructors of a key in 50 threads", goodbyes());
    join(start(set_key, &stubborn_key));
    show("rounds of a destructor that sets its key again", goodbyes());
    join(start(set_variable, NULL));
    show("destructor of a thread-local variable", goodbyes());
    show("result of pthread_exit", join(start(exit_early, NULL)));
    show("handlers and destructors after pthread_exit", goodbyes());
    pthread_detach(start(set_key, &key));
    wait_for(report[0], POLLIN);
    show("destructor of a detached thread", goodbyes());
}

static void *sleep_long(void *unused) {
    set_key(&key);
    pthread_cleanup_push(say_goodbye, NULL);
    sem_post(&is_ready);
    sleep(100);
    pthread_cleanup_pop(0);
    return NULL;
}

static void unlock(void *result) { *(int *) result = pthread_mutex_unlock(&mutex); }

static void *wait_forever(void *result) {
    static pthread_cond_t never = PTHREAD_COND_INITIALIZER;
    pthread_mutex_lock(&mutex);
    pthread_cleanup_push(unlock, result);
    sem_post(&is_ready);
    for (;;) pthread_cond_wait(&never, &mutex);
    pthread_cleanup_pop(0);
}

static void *resist(void *unused) {
    pthread_setcancelstate(PTHREAD_CANCEL_DISABLE, NULL);
    sem_post(&is_ready);
    return (void *) (long) usleep(20000);
}

static long cancel(pthread_t thread) {
    sem_wait(&is_ready);
    pthread_cancel(thread);
    return join(thread);
}

static void check_cancellation(void) {
    int unlocked = -1;
    show("result of a cancelled thread", cancel(start(sleep_long, NULL)));
    show("its handler and destructor", goodbyes());
    cancel(start(wait_forever, &unlocked));
    show("a handler unlocks the mutex of a cancelled wait", unlocked);
    show("sleep of a thread that cannot be cancelled", cancel(start(resist, NULL)));
}

static void at_exit(void) { say_goodbye(NULL); }

static ssize_t flush_late(void *cookie, const char *bytes, size_t length) {
    say_goodbye(NULL);
    return length;
}

/* Streams are flushed after all exit handlers. */
static void check_exit(void) {
    int status;
    if (fork() == 0) {
        atexit(at_exit);
        fputs("x", fopencookie(NULL, "w", (cookie_io_functions_t){.write = flush_late}));
        exit(3);
    }
    wait(&status);
    show("exit code", WEXITSTATUS(status));
    show("exit handler and last flush", goodbyes());
}

static void run_checks(void) {
    pipe2(report, O_NONBLOCK);
    sem_init(&is_ready, 0, 0);
    pthread_key_create(&key, say_goodbye);
    pthread_key_create(&stubborn_key, come_again);
    check_destructors();
    check_cancellation();
    check_exit();
}
