/* guarded_desk FOLDER POLICY_NAME put|get|sweep COUNT TEXT: works on the guarded records r0, r1 and
 * so on, with the policy from standard input. `get` fails unless each has TEXT; an empty TEXT
 * removes them. It prints the name of the first error, or else the room that is left. If
 * $PAUSE is set, `put` makes that folder after its prepare, and goes on once it is removed.
 * $RECORD names another record to work on.
 * The action `declare` gives every vault the mark of completeness, without copying any record. */
#include "client/records/guarded/guarded.h"
#include "client/vault_list/team.h"

#include <poll.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

enum { THREADS = 48 };

static struct pl_hsm *hsm;
static struct pl_writer writer;
static const char *action;
static struct pl_span text;
static size_t count;
static atomic_size_t next;
static atomic_bool failed;

static pl_err set_text(void *arg, struct pl_wr *out, const struct pl_value *now, unsigned attempt)
{
    (void)arg, (void)now;
    const char *pause = attempt == 0 ? getenv("PAUSE") : NULL;
    if (pause && mkdir(pause, 0700) == 0)
        while (access(pause, F_OK) == 0)
            (void)poll(NULL, 0, 20);
    pl_wr_bytes(out, text);
    return PL_OK;
}

static pl_err declare_complete(const struct pl_register *reg)
{
    struct pl_wr sets PL_CLEANUP(pl_wr_free) = {0};
    struct pl_value mark PL_CLEANUP(pl_value_free) = {0};
    struct pl_asked x PL_CLEANUP(pl_asked_free) = {.vaults = (UINT64_C(1) << reg->n) - 1};
    PL_TRY(pl_sets_join(&sets, reg, (struct pl_span){0}, 0));
    PL_TRY(pl_value_make(&mark, &(struct pl_value){.removed = true}, "", pl_wr_span(&sets),
                         (struct pl_ballot){reg->by.serial, 1}));
    PL_TRY(pl_value_send(&x, reg, &mark));
    for (size_t i = 0; i < reg->n; i++)
        PL_TRY(x.answer[i]->error);
    return PL_OK;
}

static pl_err act(struct pl_register *reg, size_t i)
{
    struct pl_cell cell PL_CLEANUP(pl_cell_free) = {0};
    (void)snprintf(cell.name, sizeof(cell.name), "r%zu", i);
    if (getenv("RECORD"))
        (void)snprintf(cell.name, sizeof(cell.name), "%s", getenv("RECORD"));
    PL_TRY(pl_register_open(reg, hsm, 0));
    if (strcmp(action, "put") == 0)
        return pl_guarded_edit(reg, &cell, &(struct pl_edit){.writer = writer, .apply = set_text});
    if (strcmp(action, "declare") == 0)
        return declare_complete(reg);
    if (strcmp(action, "sweep") == 0)
        return pl_guarded_sweep(&(struct pl_sweep){0}, reg, &writer);
    PL_TRY(pl_guarded_read(reg, &cell, NULL));
    PL_REQUIRE(pl_span_eq(cell.value.payload, text), NAME_UNKNOWN);
    return PL_OK;
}

static void check(pl_err e)
{
    if (e != PL_OK && !atomic_exchange(&failed, true))
        printf("%s %s\n", pl_error_name(e), pl_hsm_detail());
}

static void *work(void *arg)
{
    struct pl_register reg PL_CLEANUP(pl_register_close) = {0};
    for (size_t i; !failed && (i = next++) < count;)
        check(act(&reg, i));
    return arg;
}

static pl_err print_room(void)
{
    struct pl_register reg PL_CLEANUP(pl_register_close) = {0};
    struct pl_guarded_room room;
    PL_TRY(pl_register_open(&reg, hsm, 0));
    PL_TRY(pl_guarded_room(&room, &reg));
    printf("%llu %llu\n", (unsigned long long)room.records, (unsigned long long)room.bytes);
    return PL_OK;
}

int main(int argc, char **argv)
{
    static uint8_t policy[PL_LIMIT_BODY_BYTES];
    pthread_t thread[THREADS];
    size_t started = 0;
    if (argc != 6 ||
        pl_hsm_open(&hsm, &PL_HSM_CONFIG(.folder = argv[1], .as_owner = true)) != PL_OK)
        return 2;
    struct pl_wr filled PL_CLEANUP(pl_wr_free) = pl_wr_heap(sizeof(policy));
    check(pl_team_fill(&filled, pl_span(policy, fread(policy, 1, sizeof(policy), stdin)),
                       hsm->anchor->owner_sha256));
    writer = (struct pl_writer){argv[2], pl_wr_span(&filled)};
    action = argv[3];
    count = strtoull(argv[4], NULL, 10);
    text = pl_span_str(argv[5]);
    while (started < THREADS && started < count / 4 &&
           pthread_create(&thread[started], NULL, work, NULL) == 0)
        started++;
    work(NULL);
    while (started)
        pthread_join(thread[--started], NULL);
    check(failed ? PL_OK : print_room());
    pl_hsm_close(hsm);
    return failed;
}
