/* Generations in a vault's directory: on a disk that fails, and against a host that knows the
 * earlier secrets. */
#include "fault/memdisk.h"
#include "fault/toy.h"
#include "test.h"

#include <stdio.h>
#include <string.h>

static struct toy toy, forger;
static struct pl_store_place place;

static void write_entries(struct toy *t, unsigned n)
{
    for (unsigned i = 0; i < n && toy_append(t, 100); i++)
        toy_turn(t);
}

static struct md_disk *start(void)
{
    struct md_disk *d = md_new(1);
    toy_init(&toy, md_io(d), "vault");
    CHECK_OK(toy_up(&toy, &place));
    write_entries(&toy, 2);
    return d;
}

static void stop(struct md_disk *d)
{
    toy_down(&toy);
    CHECK(!toy.broken);
    md_free(d);
}

static void copy_file(struct md_disk *to, struct md_disk *from, const char *name)
{
    const struct pl_io *io = md_io(to);
    size_t n = 0;
    const uint8_t *bytes = md_file(from, name, &n);
    NEED(CHECK(bytes != NULL));
    const int dir = io->dir(io->ctx, "vault", 0), fd = io->open(io->ctx, dir, name, PL_IO_CREATE);
    CHECK(io->pwrite(io->ctx, fd, bytes, n, 0) == (ssize_t)n);
    io->close(io->ctx, fd);
    io->close(io->ctx, dir);
}

static const char *snapshot_name(uint64_t index)
{
    static char name[32];
    snprintf(name, sizeof(name), "snapshot.%016llx", (unsigned long long)index);
    return name;
}

/* Returns false once the fault comes after the last call. */
static bool survives(struct md_plan plan, enum md_loss loss)
{
    struct toy_history history;
    struct md_disk *d = start();
    CHECK_OK(toy_generation(&toy));
    md_plan(d, plan);
    const bool began = toy_generation(&toy) == PL_OK;
    write_entries(&toy, 2);
    const bool reached = md_calls(d) > plan.from;
    toy_down(&toy);
    md_restart(d, true, loss, plan.from);
    if (CHECK_OK(toy_up(&toy, &place))) {
        CHECK(toy.root.generation.number == 2 || (!began && toy.root.generation.number == 1));
        CHECK_OK(toy_generation(&toy));
        CHECK_OK(toy_history(&toy, &history, 0, 0));
        CHECK(history.entries == toy.count);
    }
    stop(d);
    return reached;
}

TEST(a_fault_at_any_call_of_a_generation_loses_nothing)
{
    static const struct {
        enum md_fault fault;
        enum md_loss loss;
    } rows[] = {{MD_CRASH, MD_LOSE_ALL},
                {MD_CRASH, MD_KEEP_ALL},
                {MD_CRASH, MD_LOSE_SOME},
                {MD_EIO, MD_LOSE_ALL},
                {MD_ENOSPC, MD_KEEP_ALL}};
    for (size_t i = 0; i < sizeof(rows) / sizeof(*rows); i++) {
        struct md_plan plan = {.fault = rows[i].fault, .calls = 1};
        while (survives(plan, rows[i].loss))
            plan.from++;
        CHECK(plan.from > 20);
    }
}

TEST(the_earlier_root_opens_nothing_that_was_written_later)
{
    struct md_disk *d = start(), *old = md_copy(d);
    CHECK_OK(toy_generation(&toy));
    write_entries(&toy, 1);
    toy_down(&toy);
    copy_file(d, old, "root.sealed");
    CHECK_ERR(toy_up(&toy, &place), SNAPSHOT_SEAL);
    md_resize(d, snapshot_name(3), 0);
    CHECK_ERR(toy_up(&toy, &place), FRAME_SEAL);
    md_free(old);
    stop(d);
}

/* The toy's entropy repeats, so the forger's log is the vault's, with more frames at its end. */
TEST(the_new_root_loads_nothing_that_the_earlier_secret_could_forge)
{
    struct md_disk *d = start(), *forged = md_new(1);
    toy_init(&forger, md_io(forged), "vault");
    CHECK_OK(toy_up(&forger, &place));
    write_entries(&forger, 2);
    CHECK(toy_append(&forger, 8));
    toy_turn(&forger);
    write_entries(&forger, 1);
    CHECK_OK(toy_snapshot(&forger));
    toy_down(&forger);
    CHECK_OK(toy_generation(&toy));
    toy_down(&toy);

    copy_file(d, forged, "log.0000000000000001");
    CHECK_ERR(toy_up(&toy, &place), FRAME_ORDER);
    copy_file(d, forged, snapshot_name(4));
    CHECK_ERR(toy_up(&toy, &place), SNAPSHOT_SEAL);
    md_resize(d, snapshot_name(4), 0);
    md_resize(d, snapshot_name(3), 0);
    CHECK_ERR(toy_up(&toy, &place), GENERATION_SNAPSHOT);
    md_free(forged);
    stop(d);
}

TEST(a_root_that_is_full_of_secrets_still_gets_a_new_one)
{
    struct md_disk *d = start();
    for (size_t i = 1; i < PL_LOG_SECRETS_MAX; i++)
        toy.root.log[i] = toy.root.log[0];
    CHECK_OK(toy_generation(&toy));
    write_entries(&toy, 1);
    toy_down(&toy);
    CHECK_OK(toy_up(&toy, &place));
    CHECK(pl_root_blob_bytes(&toy.root) == PL_ROOT_BLOB_MAX && toy.count == 4);
    CHECK(memcmp(toy.root.log[0].secret, toy.root.log[1].secret, PL_ROOT_KEY_BYTES) != 0);
    stop(d);
}

TEST_MAIN()
