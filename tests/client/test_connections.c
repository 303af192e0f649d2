/* Which vault gets a request, and for how long a connection or an answer is used. */
#include "client/hsm/channel.c" /* NOLINT(bugprone-suspicious-include) */
#include "tests/client/rows.h"

#include <stdatomic.h>

enum { MINUTE_MS = 60000, HOUR_MS = 60 * MINUTE_MS, MARK = 7 };

static struct pl_channels channels;
static struct pl_channel channel[2];
static struct connection connection[2];
static struct pl_replica copy[2];
static struct pl_exchange call;
static struct pl_spread spread;
static struct pl_fan opening;
static pl_err evidence, outcome;
static bool refreshes, has_new_collateral, has_dropped;

MOCK(pl_err, pl_session_match,
     (const struct pl_claims *claims, struct pl_session_profiles any, struct pl_interval now,
      size_t *out_which))
{
    (void)claims, (void)now, (void)out_which;
    return any.n ? evidence : PL_OK;
}

MOCK(void, pl_hsm_refresh_start, (struct pl_hsm * hsm, bool urgent))
{
    (void)hsm, (void)urgent;
    refreshes = true;
}

MOCK(void, pl_app_renew, (struct pl_app * app))
{
    static max_align_t renewed;
    app->trust = has_new_collateral ? (void *)&renewed : NULL;
}

MOCK(void, pl_pool_drop, (struct pl_app *, const char *)) { has_dropped = true; }

static void on_done(struct pl_exchange *x, pl_err e, struct pl_api_in *in, const char *detail)
{
    (void)x, (void)in, (void)detail;
    outcome = e;
}

/* A call of a key with two replicas, each of which has a new connection. */
static void begin(void)
{
    client_reset();
    client.anchor.profiles = 1;
    client.hsm.attempted_ms = client.hsm.refreshed_ms = NOW_MS;
    channels = (struct pl_channels){.app = &client.app, .hsm = &client.hsm, .first = channel};
    for (size_t i = 0; i < 2; i++) {
        copy[i] = (struct pl_replica){.place.vault_id = {(uint8_t)(i + 1)}};
        channel[i] =
            (struct pl_channel){.all = &channels, .place = copy[i].place, .first = &connection[i]};
        pl_reuse_forget(&connection[i]);
        connection[i] =
            (struct connection){.channel = &channel[i], .opened_ms = NOW_MS, .used_ms = NOW_MS};
    }
    channel[0].next = &channel[1];
    call = (struct pl_exchange){.replica = copy,
                                .replicas = 2,
                                .path = "/v1/status",
                                .deadline_ms = NOW_MS + MINUTE_MS,
                                .sent_ms = NOW_MS,
                                .done = on_done};
    opening = (struct pl_fan){.app = &client.app, .anchor = &client.anchor};
    evidence = PL_OK;
    outcome = NULL;
    refreshes = has_new_collateral = has_dropped = false;
}

static pl_err accepts(void)
{
    return pl_vc_accept(&(struct pl_vc){.fan = &opening, .place = copy[1].place}, NULL);
}

static bool is_kept(void)
{
    audit(&channels, NOW_MS);
    return !connection[1].retired;
}

TEST(a_vault_must_be_listed_and_satisfy_a_profile_for_as_long_as_it_is_used)
{
    ROW(begin(), accepts() == PL_OK && is_kept() && !refreshes);
    ROW(begin(), client.list.m.vaults.n = 1, FAILS(accepts(), VAULT_UNLISTED) && !is_kept());
    ROW(begin(), client.list.m.vaults.n = 1, opening.accepts_unlisted = true, accepts() == PL_OK);
    ROW(begin(), evidence = PL_FAIL(PROFILE_TEE), opening.accepts_unlisted = true,
        FAILS(accepts(), PROFILE_TEE) && !is_kept());
    ROW(begin(), evidence = PL_FAIL(PROFILE_TEE), channel[1].as = PL_AS_SURVEYOR, !is_kept());
    ROW(begin(), client.anchor.profiles = 0, FAILS(accepts(), ANCHOR_FORM));
    ROW(begin(), has_new_collateral = true, !is_kept());
    ROW(begin(), connection[1].used_ms -= MINUTE_MS - 1, is_kept());
    ROW(begin(), connection[1].used_ms -= MINUTE_MS, !is_kept());
    ROW(begin(), connection[1].opened_ms -= 12L * HOUR_MS - 1, is_kept());
    ROW(begin(), connection[1].opened_ms -= 12L * HOUR_MS, !is_kept());
}

TEST(the_list_is_read_every_hour_or_if_watched_every_eight_seconds)
{
    ROW(begin(), atomic_fetch_sub(&client.hsm.refreshed_ms, HOUR_MS - 1), is_kept() && !refreshes);
    ROW(begin(), atomic_fetch_sub(&client.hsm.refreshed_ms, HOUR_MS), is_kept() && refreshes);
    ROW(begin(), atomic_store(&channels.watches_list, true),
        atomic_fetch_sub(&client.hsm.attempted_ms, 7999), is_kept() && !refreshes);
    ROW(begin(), atomic_store(&channels.watches_list, true),
        atomic_fetch_sub(&client.hsm.attempted_ms, 8000), is_kept() && refreshes);
}

/* The vault's evidence names no generation. */
TEST(an_old_disk_or_another_signer_gets_no_request_about_a_key)
{
    static const char *const paths[] = {
        "/v1/keys",         "/v1/keys/AA/export", "/v1/holdings", "/v1/team/records/accept",
        "/v1/team/changes", "/v1/import",         "/v1/"};
    for (size_t i = 0; i < sizeof(paths) / sizeof(*paths); i++)
        ROW(begin(), call.method = "POST", call.path = paths[i],
            FAILS(send_request(connection, &call, NOW_MS), GENERATION_STALE));
    CHECK_OK(pl_anchor_accepts_request(&client.anchor, &connection->session, PL_LIT("/v1/status")));
    begin();
    copy->signer.type = connection->self.use[PL_USE_ATTESTATION].type = PL_PUB_ED25519;
    CHECK_OK(send_request(connection, &call, NOW_MS));
    copy->signer.raw[31] = 1;
    CHECK_ERR(send_request(connection, &call, NOW_MS), ANCHOR_STATEMENT);
}

static bool goes_on_after(pl_err refusal)
{
    on_refusal(channel, &call, &(struct pl_report_vault){.why = refusal});
    CHECK(channel[1].waiting.n == (outcome ? 0 : 1));
    return !outcome;
}

static bool is_sent_again(void)
{
    on_lost(connection, &call, PL_FAIL(NET_CLOSED));
    return !outcome;
}

TEST(a_replicas_refusal_is_final_and_no_request_acts_twice)
{
    for (enum pl_code code = PL_E_OK + 1; code < PL_E_COUNT; code++)
        if (pl_code_class(code) == PL_C_DENIED || pl_code_class(code) == PL_C_LIMIT)
            ROW(begin(), call.repeatable = true, !goes_on_after(pl_told_err(code)));
    ROW(begin(), !goes_on_after(PL_FAIL(STATE)));
    ROW(begin(), copy->successor = true, !goes_on_after(PL_FAIL(STATE)));
    ROW(begin(), copy->successor = true, goes_on_after(PL_FAIL(DENIED)));
    ROW(begin(), call.diagnosis.cause = PL_API_CAUSE_HANDED_OVER, goes_on_after(PL_FAIL(STATE)));
    ROW(begin(), goes_on_after(PL_FAIL(VAULT_LOCKED)));
    ROW(begin(), goes_on_after(PL_FAIL(REPLICA_LAGS)));
    ROW(begin(), !goes_on_after(PL_FAIL(OUTCOME_UNKNOWN)));
    ROW(begin(), call.repeatable = true, goes_on_after(PL_FAIL(OUTCOME_UNKNOWN)));
    ROW(begin(), !is_sent_again() && !can_move(&call));
    ROW(begin(), call.repeatable = true, is_sent_again() && can_move(&call));
    ROW(begin(), call.repeatable = true, call.repeats = 3, !is_sent_again());
    ROW(begin(), !await_room(&channels, &call, PL_FAIL(NET_UNANSWERED)));
}

/* The call is cancelled when the vault has been silent for this long. */
static bool outlasts_cancelled_call(int64_t silent_ms)
{
    call.cancelled = true;
    connection->stream[connection->streams++].exchange = &call;
    connection->heard_ms = NOW_MS - silent_ms;
    review_streams(connection, NOW_MS);
    CHECK(FAILS(outcome, NET_DEADLINE) && has_dropped == connection->retired);
    return is_idle(connection);
}

TEST(only_a_broken_connection_is_given_up_and_the_idle_ones_to_that_vault_with_it)
{
    static struct pl_silence silence;
    ROW(begin(), channel->silence = &silence, outlasts_cancelled_call(999));
    review_streams(connection, NOW_MS + 1);
    CHECK(connection->retired && has_dropped);
    ROW(begin(), channel->silence = &silence, !outlasts_cancelled_call(1000));
    ROW(begin(), !is_sent_again() && connection->retired && has_dropped);
    ROW(begin(), connection->stream[connection->streams++].exchange = &call, !is_idle(connection));
}

static void busy(void)
{
    begin();
    spread = (struct pl_spread){.mark = MARK, .calls = 64, .asked_ms = NOW_MS - 249};
    call.spread = &spread;
}

static bool is_diverted(void)
{
    pl_spread_choose(&channels, &call);
    return call.at == 1;
}

static bool delivers(int status, uint32_t mark)
{
    return pl_spread_accepts(&channel[call.at], &call,
                             &(struct pl_response){.status = status, .spread = mark});
}

TEST(another_replica_serves_only_while_it_agrees_with_the_preferred_one)
{
    ROW(busy(), is_diverted() && delivers(200, MARK) && spread.asked_ms == NOW_MS - 249);
    ROW(busy(), is_diverted() && !delivers(200, MARK + 1) && spread.excluded == B);
    ROW(busy(), is_diverted() && !delivers(403, MARK));
    ROW(busy(), is_diverted(), spread.mark = 0, !delivers(200, 0));
    ROW(busy(), delivers(403, MARK) && !is_diverted());
    ROW(busy(), delivers(200, 0) && !is_diverted());
    ROW(busy(), client.now_ms++, !is_diverted());
    ROW(busy(), client.now_ms += 251, !is_diverted() && !spread.mark);
    ROW(busy(), spread.preferred = 1, !is_diverted());
    ROW(busy(), spread.excluded = B, spread.excluded_until_ms = NOW_MS + 1, !is_diverted());
    ROW(busy(), copy[1].successor = true, !is_diverted());
    ROW(busy(), call.avoid = B, !is_diverted());
    ROW(busy(), call.routed = true, !is_diverted());
}

static void answered(void)
{
    begin();
    call.reusable = true;
    pl_reuse_keep(connection, &call, PL_LIT("{}"));
}

static bool is_reused(int64_t age_ms)
{
    return pl_reuse_answers(connection, &call, NOW_MS + age_ms);
}

TEST(a_status_is_reused_for_a_second_in_which_nothing_has_changed)
{
    ROW(answered(), is_reused(999) && !is_reused(1000));
    ROW(answered(), call.reusable = false, !is_reused(0));
    ROW(answered(), call.path = "/v1/identity", !is_reused(0));
    ROW(answered(), atomic_store(&client.hsm.changed_ms, NOW_MS), !is_reused(0));
    ROW(answered(), atomic_store(&client.app.setback_ms, NOW_MS), !is_reused(0));
}
