/* The passes in which a backup follows the vaults' writers. */
#include "shelf.h"

#include <poll.h>

static struct writers {
    unsigned unsettled; /* so many judgements find an item that is changing */
    unsigned down;      /* a bit for each vault */
    bool fails_midway, never_ends;
    /* What has happened. */
    unsigned judgements, patient, requests;
    uint64_t vaults, indexed;
    bool is_lacking;
    struct pl_api_backup_request request[6]; /* the first ones to the last vault */
} given;

static pl_err judge_saved(struct pl_saved *saved, const struct pl_saved_order *order)
{
    (void)saved;
    const bool changes = given.judgements++ < given.unsettled;
    given.patient += order->awaits_reshares;
    CHECK(order->vaults == (15 & ~given.down));
    order->each(order->arg,
                &(struct pl_backup_item){.name = "key",
                                         .record = "",
                                         .lack = changes ? PL_LACK_CHANGING : PL_LACK_NONE});
    return PL_OK;
}

#define pl_saved_new(out, ...) (*(out) = (void *)&given, PL_OK)
#define pl_saved_free(saved)   ((void)0)
#define pl_saved_add(...)      PL_OK
#define pl_saved_judge         judge_saved
#define poll(...)              ((void)0)
#include "client/backup/fetch.c" // NOLINT(bugprone-suspicious-include)

/* The n-th response tells the client to continue at 2000 + n for keys and 3000 + n for records. */
static pl_err respond(struct pl_wr *out, struct pl_round *round, size_t i)
{
    struct pl_parsed memory PL_CLEANUP(pl_parsed_free) = {0};
    struct fetching *f = round->user;
    struct pl_api_backup_batch m = {.has_contents = true,
                                    .contents = PL_LIT("{}"),
                                    .has_parts = f->pass == FIRST,
                                    .parts = PL_LIT("{}")};
    PL_REQUIRE(!(given.down >> i & 1), NET_DEADLINE);
    if (f->pass == FIRST)
        pl_wr_str(&f->d->file[i].header, "{}");
    if (i == SHELF_VAULTS - 1) {
        PL_REQUIRE(!given.fails_midway || f->pass == FIRST, NET_DEADLINE);
        if (given.requests < 6)
            PL_TRY(pl_parse(&memory, PL_API_backup_request, &given.request[given.requests],
                            round->each[i].body));
        m.has_keys_from = true;
        m.has_records_from = f->pass == CHANGES;
        m.keys_from = 2000 + given.requests;
        m.records_from = 3000 + given.requests++;
        m.has_more = m.more = given.never_ends && f->pass == CHANGES && given.requests < 1000;
    }
    return pl_api_write_backup_batch(out, &m);
}

static void fetch(struct writers facts)
{
    given = facts;
    SHELF({0});
    shelf.answer = respond;
    struct pl_backup_draft d = {.hsm = &shelf.hsm,
                                .crypto = shelf.team.app->crypto,
                                .roster = &shelf.roster,
                                .vault = pl_backup_vaults(&shelf.hsm, &shelf.roster),
                                .path = "backups"};
    CHECK_OK(pl_backup_fetch(&d));
    given.vaults = d.vaults;
    given.indexed = d.index.vaults;
    given.is_lacking = d.index.lacking;
    for (size_t i = 0; i < SHELF_VAULTS; i++) {
        pl_wr_free(&d.file[i].parts);
        pl_wr_free(&d.file[i].header);
    }
    pl_wr_free(&d.index.plain);
    free(d.vault);
}
#define AFTER(outcome, ...) (fetch((struct writers){__VA_ARGS__}), CHECK(outcome))

TEST(a_changing_item_gets_eight_attempts)
{
    AFTER(given.judgements == 1 && given.requests == 4 && given.indexed == 15, .unsettled = 0);
    AFTER(given.judgements == 8 && !given.is_lacking, .unsettled = 7);
    AFTER(given.judgements == 8 && given.is_lacking && given.patient == 5, .unsettled = 8);
}

TEST(no_pass_skips_a_change)
{
    const struct pl_api_backup_request *r = given.request;
    AFTER(r[0].has_manifest && r[0].has_open && !r[5].has_open, .unsettled = 1);
    CHECK(r[1].keys_from == 1000 && r[1].records_from == 1000);
    CHECK(r[2].keys_from == 2001 && !r[2].has_records_from);
    CHECK(r[3].keys_from == 2001 && r[3].records_from == 3001);
}

TEST(a_backup_that_may_lack_any_record_has_no_index)
{
    AFTER(given.vaults == 12 && given.indexed == 12, .down = 3);
    AFTER(given.vaults == 8 && !given.indexed, .down = 7);
    AFTER(given.vaults == 7 && !given.indexed, .fails_midway = true);
    AFTER(given.vaults == 7 && !given.indexed && given.requests == 512, .never_ends = true);
}
