/* How threads and processes wait for each other. */

#include "checks.h"
#include <linux/futex.h>
#include <sys/mman.h>

static pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER;
static pthread_rwlock_t rwlock = PTHREAD_RWLOCK_INITIALIZER;
static pthread_spinlock_t spin;
static pthread_barrier_t barrier;
static sem_t is_holding, may_release;
static int initializations;

static void *hold_all(void *unused) {
    pthread_mutex_lock(&mutex);
    pthread_rwlock_rdlock(&rwlock);
    pthread_spin_lock(&spin);
    sem_post(&is_holding);
    sem_wait(&may_release);
    sleep_ms(2);
    pthread_mutex_unlock(&mutex);
    sleep_ms(2);
    pthread_rwlock_unlock(&rwlock);
    sleep_ms(2);
    pthread_spin_unlock(&spin);
    sleep_ms(2);
    return NULL;
}

static void check_contention(void) {
    pthread_t holder = start(hold_all, NULL);
    sem_wait(&is_holding);
    struct timespec soon = in_ms(CLOCK_REALTIME, 5), late = in_ms(CLOCK_REALTIME, 20000);
    show("trylock of a held mutex", pthread_mutex_trylock(&mutex));
    show("timedlock of a held mutex", pthread_mutex_timedlock(&mutex, &soon));
    show("timed write lock beside a reader", pthread_rwlock_timedwrlock(&rwlock, &soon));
    show("timed join of a waiting thread", pthread_timedjoin_np(holder, NULL, &soon));
    sem_post(&may_release);
    show("timedlock of a mutex that is released", pthread_mutex_timedlock(&mutex, &late));
    show("timed write lock after the reader", pthread_rwlock_timedwrlock(&rwlock, &late));
    show("spin lock that is released", pthread_spin_lock(&spin));
    show("timed join of a thread that ends", pthread_timedjoin_np(holder, NULL, &late));
    show("join of itself", pthread_join(pthread_self(), NULL));
}

static void initialize(void) {
    sleep_ms(2);
    initializations++;
}

static void *meet_after_once(void *unused) {
    static pthread_once_t once = PTHREAD_ONCE_INIT;
    pthread_once(&once, initialize);
    return (void *) (long) pthread_barrier_wait(&barrier);
}

static void check_meeting(void) {
    pthread_barrier_init(&barrier, NULL, 2);
    pthread_t first = start(meet_after_once, NULL), second = start(meet_after_once, NULL);
    show("results of a barrier", join(first) + join(second));
    show("runs of a contended pthread_once", initializations);
}

static void check_timeouts(void) {
    pthread_cond_t never = PTHREAD_COND_INITIALIZER;
    struct timespec until = in_ms(CLOCK_REALTIME, 5);
    int word = 0;
    show("condition that nobody signals", pthread_cond_timedwait(&never, &mutex, &until));
    show("its deadline has passed", time(NULL) + 1 >= until.tv_sec);
    show_result("semaphore that nobody posts", sem_timedwait(&is_holding, &until));
    show_result("futex with another value", syscall(SYS_futex, &word, FUTEX_WAIT_PRIVATE, 1, NULL));
    show_result("futex that nobody wakes", syscall(SYS_futex, &word, FUTEX_WAIT_PRIVATE, 0, &(struct timespec){0, 1000}));
}

static void check_shared_semaphore(void) {
    sem_t *shared = mmap(NULL, sizeof *shared, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
    sem_init(shared, 1, 0);
    if (fork() == 0) _exit(sem_post(shared));
    show_result("semaphore that a child posts", sem_wait(shared));
    wait(NULL);
}

static void run_checks(void) {
    sem_init(&is_holding, 0, 0);
    sem_init(&may_release, 0, 0);
    pthread_spin_init(&spin, 0);
    check_contention();
    check_meeting();
    check_timeouts();
    check_shared_semaphore();
}
