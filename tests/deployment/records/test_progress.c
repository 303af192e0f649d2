/* What a command is told of work on many records, and how it estimates the time left. */
#include "client/records/register/parallel.h"
#include "private/progress.h"
#include "test.h"
#include "tools/cli/pace.h"

#include <pthread.h>

enum { ITEMS = 300 };

static struct heard {
    pthread_t caller;
    uint64_t done;
    unsigned counts, ends, wrong;
} heard;

static void watch(void *arg, const char *doing, uint64_t done, uint64_t total)
{
    (void)arg;
    heard.wrong += !pthread_equal(pthread_self(), heard.caller) || heard.ends ||
                   (doing && (total != ITEMS / 3 || done <= heard.done || done > total));
    heard.counts += doing != NULL;
    heard.ends += doing == NULL;
    heard.done = done;
}

static pl_err visit(void *arg, struct pl_register *reg, size_t item)
{
    (void)arg, (void)reg, (void)item;
    return PL_OK;
}

static bool is_third(void *arg, size_t item)
{
    (void)arg;
    return item % 3 == 0;
}

static struct heard heard_of(const char *doing, size_t items, unsigned threads)
{
    struct pl_parallel work = {.visit = visit, .is_due = is_third, .items = items, .doing = doing};
    heard = (struct heard){.caller = pthread_self()};
    pl_progress_watch(watch, NULL);
    CHECK_OK(pl_parallel_run(&work, &(struct pl_register){.threads = threads}));
    pl_progress_watch(NULL, NULL);
    CHECK(heard.wrong == 0);
    return heard;
}

TEST(only_the_calling_thread_hears_of_the_due_items_and_of_the_end)
{
    CHECK(heard_of("copying", ITEMS, 0).counts == ITEMS / 3 && heard.ends == 1);
    CHECK(heard_of("copying", ITEMS, 8).ends == 1);
    CHECK(heard_of("copying", 0, 8).counts == 0 && heard.ends == 0);
    CHECK(heard_of(NULL, ITEMS, 0).counts == 0 && heard.ends == 0);
}

TEST(the_time_left_follows_from_the_pace_of_the_same_work)
{
    static const char copying[] = "copying", reviewing[] = "reviewing";
    static const struct {
        struct tool_pace now;
        uint64_t left_s;
    } rows[] = {
        {{copying, 30, 100, 7000}, 8},  {{copying, 99, 100, 7000}, 1},
        {{copying, 30, 100, 5999}, 0},  {{copying, 10, 100, 7000}, 0},
        {{copying, 100, 100, 7000}, 0}, {{copying, 9, 100, 7000}, 0},
        {{copying, 30, 200, 7000}, 0},  {{reviewing, 30, 100, 7000}, 0},
    };
    for (size_t i = 0; i < sizeof(rows) / sizeof(*rows); i++) {
        struct tool_pace first = {copying, 10, 100, 5000};
        CHECK(tool_seconds_left(&first, rows[i].now) == rows[i].left_s);
    }
    struct tool_pace uncounted = {copying, 10, 0, 5000};
    CHECK(tool_seconds_left(&uncounted, (struct tool_pace){copying, 30, 0, 7000}) == 0);
}

TEST_MAIN()
