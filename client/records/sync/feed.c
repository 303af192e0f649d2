/* Learning from the vaults' lists which records have not changed, instead of asking about each.
 *
 * A poll asks every vault for the size of its log after its last change, and lists what a vault has
 * changed since the previous poll. It decides nothing about those records. It only notes their
 * names, so that the next use of each asks the vaults. If anything is in doubt, the feed starts
 * over, which has that effect on every name. */
#include "base/message.h"
#include "client/hsm/round.h"
#include "client/records/sync/internal.h"
#include "private/records.h"

#include <stdlib.h>
#include <string.h>

/* Names that share a bucket only cause each other a needless check. */
enum { BUCKETS = 1 << 14 };

/* What a poll has heard. Only the vaults in `answered` have numbers. */
struct positions {
    uint8_t roster[32];
    uint64_t answered;
    uint64_t cursor[PL_VAULTS_MAX];
    /* From the evidence for each vault's TLS key, which it generates at every start. Its count of
     * starts would not do, because an old disk sets that back. */
    uint8_t process[PL_VAULTS_MAX][PL_REPORT_DATA_BYTES];
};

struct pl_record_feed {
    pthread_mutex_t lock;
    struct positions at; /* only the polling thread changes this */
    /* Every change that these vaults have made in this period is noted in changed_ms. */
    int64_t since_ms, until_ms;
    _Atomic int64_t changed_ms[BUCKETS]; /* when a list last had one of the bucket's names */
};

struct pl_record_feed *pl_record_feed_new(void)
{
    struct pl_record_feed *feed = calloc(1, sizeof(*feed));
    if (feed)
        feed->lock = (pthread_mutex_t)PTHREAD_MUTEX_INITIALIZER;
    return feed;
}

void pl_record_feed_free(struct pl_record_feed *feed) { free(feed); }

static size_t bucket_of(const char *name) { return pl_register_name_hash(name) % BUCKETS; }

/* A vault that refuses this question might still answer a read, so only a silent one may be left
 * out. */
static pl_err take_position(struct positions *out, const struct pl_round *round, size_t vault)
{
    const struct pl_hsm_result *answer = round->answer[vault];
    struct pl_parsed memory PL_CLEANUP(pl_parsed_free) = {0};
    struct pl_api_changes m;
    if (pl_code_is_silence(pl_err_code(answer->error)))
        return PL_OK;
    PL_TRY(pl_parse_answer(&memory, PL_API_changes, &m, answer));
    out->answered |= UINT64_C(1) << vault;
    memcpy(out->process[vault], round->claims[vault].report_data, sizeof(*out->process));
    out->cursor[vault] = m.has_keys_changed ? m.keys_changed : m.changed;
    return PL_OK;
}

static pl_err ask_positions(struct positions *out, const struct pl_register *reg)
{
    struct pl_place place[PL_VAULTS_MAX];
    struct pl_claims *claims PL_CLEANUP(pl_heap_cleanup) = calloc(reg->n, sizeof(*claims));
    PL_REQUIRE(claims, NO_MEMORY);
    struct pl_round round PL_CLEANUP(pl_round_free) = {.vaults = pl_first_vaults(reg->n),
                                                       .claims = claims,
                                                       .path = "/v1/team/changes",
                                                       .deadline_ms = reg->deadline_ms};
    memcpy(out->roster, reg->by.roster, sizeof(out->roster));
    for (size_t i = 0; i < reg->n; i++)
        place[i] = pl_register_place(reg, i);
    PL_TRY(pl_round_get(&round, reg->arg, place, reg->n));
    for (size_t i = 0; i < reg->n; i++)
        PL_TRY(take_position(out, &round, i));
    PL_REQUIRE(pl_is_majority(out->answered, reg->n), RECORD_FEW);
    return PL_OK;
}

/* A vault that has restarted may have lost the end of its log, and the cursor with it. */
static bool continues(const struct positions *now, const struct positions *before)
{
    for (size_t i = 0; i < PL_VAULTS_MAX; i++)
        if (now->cursor[i] < before->cursor[i])
            return false;
    return now->answered == before->answered &&
           memcmp(now->process, before->process, sizeof(now->process)) == 0 &&
           memcmp(now->roster, before->roster, sizeof(now->roster)) == 0;
}

static pl_err note_change(struct pl_record_feed *feed, const struct pl_register *reg, size_t vault,
                          const struct pl_api_record_slot *slot)
{
    struct pl_value value PL_CLEANUP(pl_value_free) = {0};
    if (!slot->serial) /* it is only a promise */
        return PL_OK;
    PL_TRY(pl_value_decrypt(&value, reg, vault, slot));
    feed->changed_ms[bucket_of(value.name)] = pl_now_ms();
    return PL_OK;
}

/* Fails unless the page has every change since the cursor. More than a page is not fetched, because
 * the caller may never use those records. */
static pl_err note_page(struct pl_record_feed *feed, const struct pl_register *reg, size_t vault,
                        const struct pl_hsm_result *answer)
{
    struct pl_parsed memory PL_CLEANUP(pl_parsed_free) = {0};
    struct pl_api_record_page m;
    const uint64_t cursor = feed->at.cursor[vault];
    PL_TRY(pl_page_read(&m, &memory, answer));
    PL_REQUIRE(!m.pending, WITNESSES_AWAY);
    PL_REQUIRE(!m.more && cursor > m.dropped && m.next >= cursor, LIST_LONG);
    for (size_t i = 0; i < m.slots.n; i++)
        PL_TRY(note_change(feed, reg, vault, &m.slots.v[i]));
    return PL_OK;
}

static pl_err list_changes(struct pl_record_feed *feed, const struct pl_register *reg,
                           const struct positions *now)
{
    struct pl_asked x PL_CLEANUP(pl_asked_free) = {.op = PL_REGISTER_LIST};
    for (size_t i = 0; i < reg->n; i++) {
        const struct pl_api_record_request m = {.has_from = true, .from = feed->at.cursor[i]};
        if (now->cursor[i] == m.from)
            continue;
        x.vaults |= UINT64_C(1) << i;
        PL_TRY(pl_asked_put(&x, i, &m));
    }
    if (x.vaults)
        PL_TRY(reg->exchange(reg, &x));
    for (size_t i = 0; i < reg->n; i++)
        if (x.vaults >> i & 1)
            PL_TRY(note_page(feed, reg, i, x.answer[i]));
    return PL_OK;
}

/* After a failure, the next poll can still continue from the same cursors. */
void pl_record_feed_poll(struct pl_record_feed *feed, struct pl_hsm *hsm)
{
    struct pl_register reg PL_CLEANUP(pl_register_close) = {0};
    struct positions now = {0};
    const int64_t began_ms = pl_now_ms();
    if (!pl_sync_has_cache(hsm) || pl_register_open(&reg, hsm, 0) != PL_OK || !reg.by.member ||
        ask_positions(&now, &reg) != PL_OK)
        return;
    const bool is_complete = continues(&now, &feed->at) && list_changes(feed, &reg, &now) == PL_OK;
    pthread_mutex_lock(&feed->lock);
    feed->at = now;
    feed->until_ms = began_ms;
    if (!is_complete)
        feed->since_ms = pl_now_ms();
    pthread_mutex_unlock(&feed->lock);
}

int64_t pl_record_feed_covers(struct pl_record_feed *feed, const char *name,
                              const struct pl_remembered *m)
{
    const int64_t read_ms = m->outline.steady_ms;
    pthread_mutex_lock(&feed->lock);
    const bool covers = read_ms > feed->since_ms && read_ms > feed->changed_ms[bucket_of(name)] &&
                        m->outline.vaults == feed->at.answered &&
                        memcmp(m->roster, feed->at.roster, sizeof(m->roster)) == 0;
    const int64_t until_ms = covers ? feed->until_ms : 0;
    pthread_mutex_unlock(&feed->lock);
    return until_ms;
}
