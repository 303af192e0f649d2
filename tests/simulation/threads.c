/* Threads, locks, conditions and semaphores. A lock is only ever tried, so the kernel never blocks
 * the holder of the baton. */
#include "preload.h"

#include <pthread.h>
#include <semaphore.h>
#include <stdlib.h>

enum { LOCKS_PER_YIELD = 50, DESTRUCTOR_ROUNDS = 3 };

struct start {
    void *(*run)(void *), *argument;
    struct thread *thread;
    uint64_t mask;
};

static pthread_key_t farewell;
static bool has_farewell;

/* Leaves the schedule. As a key's destructor it puts itself off until other keys' have run. */
static void leave(void *round)
{
    if ((uintptr_t)round < DESTRUCTOR_ROUNDS) {
        pthread_setspecific(farewell, (char *)round + 1);
        return;
    }
    block_signals();
    wake((void *)me->handle, THREADS_MAX);
    world->leaving_pid = me->pid;
    world->leaving_tid = me->tid;
    me->is_live = false;
    me = NULL;
    hand_to(choose());
}

static void *begin(void *argument)
{
    const struct start start = *(struct start *)argument;
    me = start.thread;
    await_baton();
    me->tid = (int)RAW(gettid, 0);
    free(argument);
    pthread_setspecific(farewell, (void *)1);
    set_signals(start.mask);
    return start.run(start.argument);
}

EXPORT int pthread_create(pthread_t *out, const pthread_attr_t *attributes, void *(*run)(void *),
                          void *argument)
{
    has_farewell = has_farewell || pthread_key_create(&farewell, leave) == 0;
    struct start *start = has_farewell ? malloc(sizeof(*start)) : NULL;
    if (!start)
        return EAGAIN;
    struct thread *thread = new_thread();
    const uint64_t mask = block_signals();
    *start = (struct start){run, argument, thread, mask};
    const int error = REAL(pthread_create)(out, attributes, begin, start);
    if (error)
        free(start);
    else
        thread->handle = *out;
    thread->is_live = !error;
    set_signals(mask);
    return error;
}

EXPORT int pthread_join(pthread_t thread, void **out)
{
    int error = 0;
    while ((error = pthread_tryjoin_np(thread, out)) == EBUSY)
        wait_on((void *)thread, NEVER);
    return error;
}

/* glibc sets the lowest bit while another thread runs the function. */
EXPORT int pthread_once(pthread_once_t *once, void (*run)(void))
{
    while (*(volatile int *)once & 1)
        wait_until(world->now + 100 * US, "waits for an initialisation");
    return REAL(pthread_once)(once, run);
}

EXPORT int pthread_mutex_lock(pthread_mutex_t *mutex)
{
    int error = 0;
    sometimes_yield(LOCKS_PER_YIELD);
    while ((error = pthread_mutex_trylock(mutex)) == EBUSY)
        wait_on(mutex, NEVER);
    return error;
}

EXPORT int pthread_mutex_unlock(pthread_mutex_t *mutex)
{
    wake(mutex, THREADS_MAX);
    return REAL(pthread_mutex_unlock)(mutex);
}

/* OpenSSL takes these locks all the time, so an unlock looks for waiters only if there are any. */
static int rwlock_waiters;

static int take_rwlock(pthread_rwlock_t *lock, int (*attempt)(pthread_rwlock_t *))
{
    int error = 0;
    while ((error = attempt(lock)) == EBUSY) {
        rwlock_waiters++;
        wait_on(lock, NEVER);
        rwlock_waiters--;
    }
    return error;
}

EXPORT int pthread_rwlock_rdlock(pthread_rwlock_t *lock)
{
    return take_rwlock(lock, pthread_rwlock_tryrdlock);
}

EXPORT int pthread_rwlock_wrlock(pthread_rwlock_t *lock)
{
    return take_rwlock(lock, pthread_rwlock_trywrlock);
}

EXPORT int pthread_rwlock_unlock(pthread_rwlock_t *lock)
{
    if (rwlock_waiters)
        wake(lock, THREADS_MAX);
    return REAL(pthread_rwlock_unlock)(lock);
}

static int await_condition(pthread_cond_t *condition, pthread_mutex_t *mutex, int64_t until)
{
    pthread_mutex_unlock(mutex);
    do
        wait_on(condition, until);
    while (!me->is_woken && world->now < until);
    const int error = me->is_woken ? 0 : ETIMEDOUT;
    pthread_mutex_lock(mutex);
    return error;
}

EXPORT int pthread_cond_wait(pthread_cond_t *condition, pthread_mutex_t *mutex)
{
    return await_condition(condition, mutex, NEVER);
}

EXPORT int pthread_cond_clockwait(pthread_cond_t *condition, pthread_mutex_t *mutex,
                                  clockid_t clock, const struct timespec *deadline)
{
    return await_condition(condition, mutex, time_at(clock, deadline));
}

/* glibc keeps the condition's clock in this bit. */
EXPORT int pthread_cond_timedwait(pthread_cond_t *condition, pthread_mutex_t *mutex,
                                  const struct timespec *deadline)
{
    const clockid_t clock = condition->__data.__wrefs & 2 ? CLOCK_MONOTONIC : CLOCK_REALTIME;
    return pthread_cond_clockwait(condition, mutex, clock, deadline);
}

EXPORT int pthread_cond_signal(pthread_cond_t *condition)
{
    wake(condition, 1);
    return 0;
}

EXPORT int pthread_cond_broadcast(pthread_cond_t *condition)
{
    wake(condition, THREADS_MAX);
    return 0;
}

static int await_semaphore(sem_t *semaphore, int64_t until)
{
    attach();
    while (sem_trywait(semaphore) != 0) {
        if (world->now >= until)
            return status(-ETIMEDOUT);
        if (wait_on(semaphore, until) & INTERRUPTS)
            return status(-EINTR);
    }
    return 0;
}

EXPORT int sem_wait(sem_t *semaphore) { return await_semaphore(semaphore, NEVER); }

EXPORT int sem_clockwait(sem_t *semaphore, clockid_t clock, const struct timespec *deadline)
{
    return await_semaphore(semaphore, time_at(clock, deadline));
}

EXPORT int sem_timedwait(sem_t *semaphore, const struct timespec *deadline)
{
    return sem_clockwait(semaphore, CLOCK_REALTIME, deadline);
}

EXPORT int sem_post(sem_t *semaphore)
{
    wake(semaphore, THREADS_MAX);
    return REAL(sem_post)(semaphore);
}
