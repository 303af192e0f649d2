/* The feed of changes spares an agent the check of a record only if it can have missed nothing. */
#include "client/records/sync/internal.h"
#include "private/records.h"
#include "tests/client/rows.h"

#include <stdio.h>

static struct pl_record_feed *feed;
static struct pl_remembered checked;
static struct pl_api_record_page page;
static const char *changed_name;

static pl_err list(const struct pl_register *reg, struct pl_asked *x)
{
    struct pl_wr *body = client_buffer();
    (void)reg;
    CHECK_OK(pl_api_write_record_page(body, &page));
    AT(x->vaults, x->answer[i] = pl_result_new(pl_wr_span(body), 0));
    return PL_OK;
}

MOCK(bool, pl_sync_has_cache, (const struct pl_hsm *hsm)) { return hsm == &client.hsm; }

MOCK(pl_err, pl_register_open, (struct pl_register * reg, struct pl_hsm *hsm, unsigned deadline_ms))
{
    *reg = (struct pl_register){.n = LISTED,
                                .by = {.member = true, .roster = {client.roster.sha256[0]}},
                                .exchange = list,
                                .arg = hsm,
                                .anchor = hsm->anchor,
                                .deadline_ms = deadline_ms};
    return PL_OK;
}

MOCK(pl_err, pl_value_decrypt,
     (struct pl_value * out, const struct pl_register *reg, size_t vault,
      const struct pl_api_record_slot *slot))
{
    (void)reg, (void)vault;
    PL_REQUIRE(changed_name, RECORD_ALTERED);
    snprintf(out->name, sizeof(out->name), "%s", slot->round ? changed_name : "first");
    return PL_OK;
}

static void log_is(unsigned vaults, uint64_t size)
{
    struct pl_wr *body = client_buffer();
    CHECK_OK(pl_api_write_changes(body, &(struct pl_api_changes){.changed = size}));
    const struct canned answer = {PL_OK, .body = pl_wr_span(body)};
    AT(vaults, client.answer[i] = answer);
}

/* The agent has polled these vaults and then checked the record `db`. Since then, D has changed two
 * other records. */
static void polled(unsigned vaults)
{
    static const struct pl_api_record_slot slots[] = {{.serial = 1}, {.serial = 1, .round = 1}};
    client_reset();
    pl_record_feed_free(feed);
    feed = pl_record_feed_new();
    log_is(vaults, 10);
    pl_record_feed_poll(feed, &client.hsm);
    checked = (struct pl_remembered){.outline = {.vaults = vaults, .steady_ms = NOW_MS + 1}};
    log_is(D, 12);
    page = (struct pl_api_record_page){.serial = 1, .next = 12, .dropped = 9, .slots = {slots, 2}};
    changed_name = "other";
}

static void begin(void) { polled(B | C | D); }

static bool covers(void)
{
    client.now_ms += 2000;
    pl_record_feed_poll(feed, &client.hsm);
    return pl_record_feed_covers(feed, "db", &checked) >= client.now_ms;
}

TEST(any_doubt_makes_the_agent_check_the_record)
{
    ROW(begin(), covers() && pl_record_feed_covers(feed, "db", &checked) == client.now_ms);
    ROW(begin(), changed_name = "db", !covers() && !covers());
    ROW(begin(), changed_name = NULL, !covers() && !covers());
    ROW(begin(), page.more = true, !covers());
    ROW(begin(), page.pending = true, !covers());
    ROW(begin(), page.dropped = 10, !covers());
    ROW(begin(), page.next = 9, !covers());
    ROW(begin(), log_is(D, 9), !covers());
    ROW(begin(), client.answer[3].process = 1, !covers());
    ROW(begin(), client.answer[0].error = PL_FAIL(DENIED), !covers());
    ROW(begin(), client.roster.sha256[0] = checked.roster[0] = 1, !covers());
    ROW(begin(), checked.roster[0] = 1, !covers());
    ROW(begin(), checked.outline.vaults = B | C, !covers());
    ROW(begin(), checked.outline.steady_ms = NOW_MS, !covers());
    ROW(polled(C | D), !covers());
}
