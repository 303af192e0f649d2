/* When a client takes a vault list for the current one. */
#include "client/vault_list/chain.c"  /* NOLINT(bugprone-suspicious-include) */
#include "client/vault_list/obtain.c" /* NOLINT(bugprone-suspicious-include) */
#include "tests/client/rows.h"

enum { OWNER = 20 };

static struct search found;
static struct pl_api_vault_list *const ours = &client.list.m;
static uint64_t followed;

MOCK(pl_err, pl_anchor_follow,
     (struct pl_anchor * a, struct pl_app *app, struct pl_vault_list *list))
{
    (void)a, (void)app;
    followed = list->m.serial;
    pl_vault_list_free(&list);
    return PL_OK;
}

static void shows(size_t vault, uint64_t serial, uint8_t signer)
{
    const struct pl_span profile = PL_LIT("{}");
    struct pl_api_vault_list m = *ours;
    struct pl_wr *text = client_buffer();
    m.serial = serial;
    m.vault_profiles = (struct pl_spans){&profile, 1};
    CHECK_OK(pl_api_write_vault_list(text, &m));
    client.answer[vault] =
        (struct canned){PL_OK, .body = client_sign(signer, PL_VAULT_LIST_TYP, pl_wr_span(text))};
}

/* A sole owner's list with the serial 5, which just enough vaults confirm. */
static void listing(void)
{
    const struct pl_priv owner = numbered_key(OWNER);
    client_reset();
    client.anchor.team = false;
    CHECK_OK(pl_priv_public(client.app.crypto, &client.anchor.owner, &owner));
    ours->serial = 5;
    ours->quorum = 3;
    AT(B | C | D, shows(i, 5, OWNER));
    found = (struct search){.anchor = &client.anchor, .app = &client.app};
    followed = 0;
}

static pl_err confirmed(void)
{
    PL_TRY(confirm(&found));
    return found.why;
}

static void expires_in(int64_t seconds)
{
    ours->has_not_after = true;
    ours->not_after = NOW_S + PL_CLOCK_SKEW_S + seconds;
}

TEST(a_list_is_current_if_its_quorum_knows_no_newer_one)
{
    static const uint8_t other_roster[32] = {[31] = 1};
    ROW(listing(), confirmed() == PL_OK);
    ROW(listing(), client.answer[3] = client.answer[0], FAILS(confirmed(), VAULT_LIST_UNCONFIRMED));
    ROW(listing(), shows(3, 4, OWNER), confirmed() == PL_OK && !followed);
    ROW(listing(), shows(3, 6, OWNER), FAILS(confirmed(), VAULT_LIST_UNCONFIRMED) && followed == 6);
    ROW(listing(), shows(3, 6, OWNER + 1), FAILS(confirmed(), VAULT_LIST_UNCONFIRMED) && !followed);
    ROW(listing(), AT(A | B | C, client.answer[i].error = PL_FAIL(VAULT_LIST_NONE)),
        client.anchor.team = true, FAILS(confirmed(), ROSTER_UNCONFIRMED));
    ROW(listing(), found.terms.min_serial = 5, confirmed() == PL_OK);
    ROW(listing(), found.terms.min_serial = 6, FAILS(confirmed(), VAULT_LIST_OLD));
    ROW(listing(), expires_in(1), confirmed() == PL_OK);
    ROW(listing(), expires_in(-1), FAILS(confirmed(), VAULT_LIST_OLD));
    ROW(listing(), found.terms.roster = client.roster.sha256, confirmed() == PL_OK);
    ROW(listing(), found.terms.roster = other_roster, FAILS(confirmed(), ROSTER_FORK));
}

static pl_err offer(uint64_t serial)
{
    struct pl_vault_list *list PL_CLEANUP(pl_vault_list_free) = NULL;
    shows(0, serial, OWNER);
    PL_TRY(pl_anchor_read_list(&list, client.app.crypto, &client.anchor, client.answer[0].body));
    return consider(&found, &list);
}

TEST(a_file_gives_only_a_newer_list_whose_quorum_is_of_distinct_vaults)
{
    ROW(listing(), ours->quorum = 4, offer(6) == PL_OK && followed == 6);
    ROW(listing(), offer(5) == PL_OK && offer(4) == PL_OK && !followed);
    ROW(listing(), ours->quorum = 5, FAILS(offer(6), VAULT_LIST_FORM));
    ROW(listing(), client.listed[3] = client.listed[0], FAILS(offer(6), VAULT_LIST_FORM));
}

TEST(a_roster_needs_confirmations_from_half_of_its_vaults_rounded_up)
{
    static const uint64_t needed[LISTED + 1] = {0, 1, 1, 2, 2};
    for (size_t n = 1; n <= LISTED; n++) {
        struct pl_vault_list list = {.chain = {&client.head, 1, 1}};
        client_reset();
        client.roster.text = PL_LIT("{}");
        client.roster.m.vaults.n = n;
        CHECK(derive(&list) == PL_OK && list.m.quorum == needed[n]);
        pl_wr_free(&list.text);
        free(list.scratch);
    }
}

/* Whether a vault whose newest roster is the client's sends it to one who gives this tag. */
static bool is_sent(const char *known)
{
    struct pl_wr *answer = client_buffer();
    client.roster.text = PL_LIT("{}");
    CHECK_OK(pl_chain_answer(answer, &client.list.chain, 1, pl_span_str(known), SIZE_MAX));
    CHECK(pl_span_is(pl_wr_span(answer), "{\"rosters\":[{}]}") ||
          pl_span_is(pl_wr_span(answer), "{\"rosters\":[]}"));
    return !pl_span_is(pl_wr_span(answer), "{\"rosters\":[]}");
}

TEST(a_vault_omits_its_roster_only_for_a_client_that_has_that_very_one)
{
    static const char tag[] =
        "\"0000000000000000000000000000000000000000000000000000000000000000\"";
    ROW(client_reset(), !is_sent(tag));
    ROW(client_reset(), is_sent("") && is_sent("*") && is_sent(tag + 1));
    ROW(client_reset(), client.roster.sha256[31] = 1, is_sent(tag)); /* a rival */
    ROW(client_reset(),
        FAILS(pl_chain_answer(client_buffer(), &(struct pl_chain){}, 1, pl_span_str(tag), SIZE_MAX),
              ROSTER_NONE));
}

static void unchanged_at(uint64_t vaults)
{
    client_reset();
    ours->quorum = 2;
    AT(vaults, (client.answer[i] = (struct canned){PL_OK, .body = PL_LIT("{\"rosters\":[]}")}));
    found = (struct search){.anchor = &client.anchor, .app = &client.app};
}

TEST(an_omitted_roster_confirms_the_one_that_the_client_has_named)
{
    ROW(unchanged_at(A | B), confirmed() == PL_OK && found.settled);
    ROW(unchanged_at(A | B), client.roster.refs = 1, found.shuns = true,
        confirmed() == PL_OK && !found.settled);
    ROW(unchanged_at(A), FAILS(confirmed(), ROSTER_UNCONFIRMED) && !found.settled);
}
