/* Which holds a vault adopts and keeps, and what it tells others about them. */
#include "team_world.h"

static enum person signer;
static enum pl_hold_from origin;

static void draft_freeze(void)
{
    draft_hold(PL_API_HOLD_FROZEN);
    signer = ADMIN;
    origin = PL_HOLD_FROM_EXCHANGE;
}

static void drafted_by(enum person who)
{
    signer = who;
    SET(draft.signer, spki_of[who]);
}

static struct pl_span draft_id(void)
{
    struct pl_hold *hold PL_CLEANUP(pl_hold_cleanup) = NULL;
    PL_ASSERT(sign_draft(&hold, signer) == PL_OK);
    return pl_span(memcpy(row_memory(PL_HOLD_ID), hold->id, PL_HOLD_ID), PL_HOLD_ID);
}

static pl_err adopt(void)
{
    struct pl_hold *hold PL_CLEANUP(pl_hold_cleanup) = NULL;
    PL_TRY(sign_draft(&hold, signer));
    return pl_vault_adopt_hold(v, &w.log, &hold, origin, env.now);
}

TEST(a_hold_needs_an_administrator_and_a_recent_roster)
{
    rows_of(draft_freeze, adopt);
    ROW(OK, UNCHANGED);
    CHECK(pl_vault_holds_wait(v) == w.entries && pl_vault_holds_mark(v) == 2);
    for (enum person who = CREATOR; who <= OUTSIDER; who++)
        ROW(HOLD_FORGED, drafted_by(who));
    ROW(HOLD_FORGED, signer = USER);
    ROW(HOLD_FORGED, ALTER(draft.team));
    ROW(ROSTER_ANNEX, without_holds());
    ROW(OK, draft.serial = SERIAL - 1);
    ROW(HOLD_STALE, draft.serial = SERIAL - 2);
    ROW(HOLD_STALE, draft.serial = SERIAL + 1);
    ROW(HOLD_STALE, draft.serial = SERIAL - 1, origin = PL_HOLD_FROM_SIGNER);
    ROW(HOLD_STALE, roster->manifest.lifted = draft_id());
    ROW(OK, draft.serial = 1, drafted_by(OUTSIDER), roster->manifest.kept = draft_id());
    ROW(LOG_LOCKED, w.room = PL_FAIL(LOG_LOCKED));
    ROW(HOLD_FORM, draft.has_keys = false);
    ROW(HOLD_FORM, draft.has_policy = true);
    ROW(HOLD_FORM, draft.has_min_version = true);
    ROW(HOLD_FORM, draft.has_profile = true);
    ROW(HOLD_FORM, draft.keys = PL_LIT("bbbbbbbbaaaaaaaa"));
    ROW(HOLD_FORM, draft.keys = PL_LIT("aaaaaaaaaaaaaaaa"));
    ROW(HOLD_FORM, draft.keys = PL_LIT("aaaaaaaab"));
    ROW(HOLD_FORM, draft_hold(PL_API_HOLD_MEMBER), draft.credentials.n = 0);
    ROW(HOLD_FORM, draft_hold(PL_API_HOLD_BUILD), draft.has_profile = false);
    ROW(HOLD_FORM, draft_hold(PL_API_HOLD_BUILD), draft.build = "a b");
}

static struct passkey passkey;
static const char *page;

static void tapped_by(enum person who)
{
    passkey = passkey_of[who];
    CHECK_OK(pl_cose_spki(w.c, draft.signer, pl_span(passkey.cose, passkey.cose_n)));
}

static void retire_at_console(void)
{
    draft_hold(PL_API_HOLD_BUILD);
    tapped_by(ADMIN);
    page = CONSOLE;
}

static pl_err adopt_tapped(void)
{
    struct pl_hold *hold PL_CLEANUP(pl_hold_cleanup) = NULL;
    CHECK_OK(pl_api_write_hold(&output, &draft));
    const char *text = assertion_of(w.c, &passkey, page, (const char *)output.p, 1);
    PL_TRY(pl_hold_load(&hold, w.c, pl_span_str(text)));
    return pl_vault_adopt_hold(v, &w.log, &hold, PL_HOLD_FROM_SIGNER, env.now);
}

TEST(an_administrators_passkey_only_retires_a_build)
{
    rows_of(retire_at_console, adopt_tapped);
    ROW(OK, UNCHANGED);
    ROW(HOLD_FORGED, draft_hold(PL_API_HOLD_EVERYTHING), tapped_by(ADMIN));
    ROW(HOLD_FORGED, draft_hold(PL_API_HOLD_MEMBER), tapped_by(ADMIN));
    ROW(HOLD_FORGED, draft_hold(PL_API_HOLD_DELETED), tapped_by(ADMIN));
    ROW(HOLD_FORGED, tapped_by(USER));
    ROW(HOLD_FORGED, tapped_by(OUTSIDER));
    ROW(HOLD_FORGED, ALTER(draft.signer));
    ROW(HOLD_FORGED, passkey.priv = passkey_of[USER].priv);
    ROW(HOLD_FORGED, ALTER(passkey.credential_id));
    ROW(HOLD_FORGED, passkey.rp_id = "invalid");
    ROW(HOLD_FORGED, page = "https://other.console.invalid");
}

TEST(too_many_holds_of_one_administrator_stop_everything)
{
    rows_of(draft_freeze, adopt);
    ROW(OK, origin = PL_HOLD_FROM_SIGNER, v->holds.unkept[0] = 255);
    ROW(HOLD_LIMIT, origin = PL_HOLD_FROM_SIGNER, v->holds.unkept[0] = 256);
    ROW(OK, v->holds.unkept[0] = 319);
    CHECK(!v->holds.everything);
    ROW(OK, v->holds.unkept[0] = 320);
    CHECK(v->holds.everything && v->holds.flooded == 1);
    ROW(HOLD_LIMIT, v->holds.unkept[0] = 321);
    ROW(OK, v->holds.unkept[0] = 321, drafted_by(OTHER_ADMIN));
    ROW(OK, v->holds.unkept[0] = 321, roster->manifest.kept = draft_id());
}

static void follow(void) { pl_holds_follow(v, EARLIEST); }

TEST(a_vault_is_incomplete_while_it_lacks_any_kept_hold)
{
    rows_of(draft_freeze, NULL);
    for (int64_t first = 1; first <= 2; first++) {
        GIVEN(UNCHANGED);
        for (draft.date = 1; draft.date <= 2; draft.date++)
            pl_wr_bytes(&output, draft_id());
        pl_ascending_make(&output, PL_HOLD_ID);
        roster->manifest.kept = pl_wr_span(&output);
        follow();
        CHECK(v->holds.incomplete);
        draft.date = first;
        CHECK(adopt() == PL_OK && v->holds.incomplete);
        draft.date = 3 - first;
        CHECK(adopt() == PL_OK && !v->holds.incomplete);
    }
}

TEST(lifting_one_hold_leaves_the_others_in_force)
{
    static const enum pl_api_hold_subject subjects[] = {PL_API_HOLD_EVERYTHING, PL_API_HOLD_MEMBER,
                                                        PL_API_HOLD_FROZEN, PL_API_HOLD_BUILD,
                                                        PL_API_HOLD_BUILD};
    rows_of(draft_freeze, NULL);
    for (size_t lifted = 0; lifted < 5; lifted++) {
        struct pl_span id[5];
        GIVEN(UNCHANGED);
        for (size_t i = 0; i < 5; i++) {
            add_hold(subjects[i]);
            id[i] = draft_id();
        }
        CHECK(v->holds.retired->n == 2);
        roster->manifest.lifted = id[lifted];
        follow();
        CHECK(v->holds.everything == (lifted != 0));
        CHECK(pl_peer_is_suspended(v, &t.peer) == (lifted != 1));
        CHECK(pl_copy_lags(v, copy) == (lifted != 2));
        CHECK(v->holds.retired->n == (lifted < 3 ? 2 : 1) && pl_vault_holds_mark(v) == 6);
    }
}

static void forget_holds(void)
{
    pl_holds_free(&v->holds);
    v->holds = (struct holds){0};
}

TEST(the_log_and_a_snapshot_keep_a_holds_date_and_its_free_copies)
{
    struct change ch;
    rows_of(draft_freeze, adopt);
    ROW(OK, draft.date = LATEST + HOUR, copy->state = PL_STATE_FROZEN);
    CHECK_OK(pl_holds_note_freed(v, &w.log, copy, env.now));
    forget_holds();
    for (size_t i = w.entries - 2; i < w.entries; i++) {
        CHECK_OK(pl_change_read(
            &ch, &(struct pl_entry){.kind = w.entry[i].kind, .body = w.entry[i].body}));
        NEED(CHECK_OK(pl_holds_replay(v, w.c, &ch)));
    }
    PL_ASSERT(v->holds.n > 0);
    pl_obeyed_write(&output, v->holds.at[0]);
    forget_holds();
    struct pl_rd in = pl_rd(pl_wr_span(&output));
    NEED(CHECK_OK(pl_obeyed_load(v, w.c, &in)));
    CHECK(v->holds.n == 1 && v->holds.at[0]->since_s == LATEST &&
          v->holds.at[0]->freed[0] == copy->born);
}

static uint8_t claimed_before[32];

static void claim_one_hold(void)
{
    suspend(USER);
    CHECK_OK(pl_vault_claimed(claimed_before, v, w.c));
}

static bool claims_the_same(void)
{
    uint8_t claimed[32];
    CHECK_OK(pl_vault_claimed(claimed, v, w.c));
    return memcmp(claimed, claimed_before, sizeof(claimed)) == 0;
}

TEST(witnesses_compare_the_roster_and_every_hold)
{
    answers_of(claim_one_hold, claims_the_same);
    YES(follow());
    NO(ALTER(roster->sha256), follow());
    for (enum pl_api_hold_subject subject = 1; subject < PL_API_hold_subject_end; subject++)
        NO(add_hold(subject));
    NO(follow(), v->holds.flooded = 2);
}

TEST(every_quorum_of_witnesses_meets_an_honest_acknowledgement)
{
    static const struct {
        unsigned vaults, witnesses, quorum, enough;
    } rows[] = {{4, 4, 2, 3}, {4, 4, 3, 3}, {4, 4, 1, 4}, {4, 5, 2, 4},
                {4, 0, 0, 4}, {5, 5, 3, 4}, {3, 3, 2, 3}, {1, 0, 0, 1}};
    rows_of(NULL, NULL);
    for (size_t i = 0; i < sizeof(rows) / sizeof(*rows); i++) {
        GIVEN(roster->m.vaults.n = rows[i].vaults, config.witnesses = rows[i].witnesses,
              config.quorum.w = rows[i].quorum);
        CHECK(pl_vault_holds_enough(v) == rows[i].enough);
    }
}

static struct pl_hold_list list;
static enum vault_name list_signer;

static void take_list(void)
{
    size_t steps;
    CHECK_OK(pl_vault_list_holds(&list.m, &output, &steps, v));
    list_signer = SELF;
}

static bool is_listed_as_lagging(void)
{
    take_list();
    return CHECK(pl_hold_list_items(&list) == 1) && pl_hold_list_item(&list, roster, 0).lagging > 0;
}

static void add_many_copies(void)
{
    for (int i = 0; i < 300; i++)
        copy = add_copy();
}

TEST(a_list_counts_every_copy_that_still_needs_a_hold)
{
    answers_of(NULL, is_listed_as_lagging);
    YES(add_hold(PL_API_HOLD_FROZEN));
    YES(add_many_copies(), add_hold(PL_API_HOLD_FROZEN));
    YES(add_hold(PL_API_HOLD_FROZEN), copy->state = PL_STATE_PREPARED);
    YES(add_hold(PL_API_HOLD_FROZEN), copy->state = PL_STATE_HANDED_OVER);
    NO(add_hold(PL_API_HOLD_FROZEN), copy->state = PL_STATE_FROZEN);
    YES(add_hold(PL_API_HOLD_POLICY), copy->state = PL_STATE_FROZEN);
    YES(add_hold(PL_API_HOLD_BUILD));
    YES(add_hold(PL_API_HOLD_BUILD), copy->state = PL_STATE_DELETED);
    NO(add_hold(PL_API_HOLD_BUILD), privately_owned());
}

static pl_err read_list(void)
{
    struct pl_hold_list read PL_CLEANUP(pl_hold_list_free) = {0};
    struct pl_wr statement = row_buffer(), text = row_buffer();
    CHECK_OK(pl_api_write_hold_list(&statement, &list.m));
    const struct pl_api_signed_hold_list m = {
        key_list_of(SELF), signed_text(&keys_of[list_signer].use[PL_USE_ATTESTATION],
                                       PL_HOLD_LIST_TYP, pl_wr_span(&statement))};
    CHECK_OK(pl_api_write_signed_hold_list(&text, &m));
    return pl_hold_list_read(&read, w.c, roster, pl_wr_span(&text));
}

TEST(a_list_counts_only_from_a_listed_vault_with_this_roster)
{
    rows_of(take_list, read_list);
    ROW(OK, UNCHANGED);
    ROW(HOLD_FORGED, unlist(SELF));
    ROW(HOLD_FORGED, list_signer = PEER);
    ROW(HOLD_FORGED, SET(list.m.vault_id, ID_OF(PEER)));
    ROW(HOLD_STALE, ALTER(list.m.roster));
    ROW(HOLD_FORM, list.m.holds = PL_LIT("short"));
}

static struct pl_hold_list lists[UNLISTED];
static size_t list_count;
static struct pl_roster next;

static void lags_at(enum vault_name vault, unsigned copies)
{
    struct pl_wr items = row_buffer();
    pl_hold_item_write(&items, v->holds.at[0]->hold, roster, copies);
    lists[vault].m = (struct pl_api_hold_list){.enough = 3, .holds = pl_wr_span(&items)};
    SET(lists[vault].m.vault_id, ID_OF(vault));
}

static void list_everywhere(void)
{
    add_hold(PL_API_HOLD_FROZEN);
    next = *roster;
    for (list_count = 0; list_count < UNLISTED; list_count++)
        lags_at((enum vault_name)list_count, 0);
}

static bool suffice(void) { return pl_hold_lists_suffice(lists, list_count, roster); }
static bool show_obeyed(void)
{
    return pl_hold_lists_show_obeyed(lists, list_count, roster, &next, v->holds.at[0]->hold->id);
}

TEST(a_hold_is_lifted_only_once_every_vault_obeys_it)
{
    answers_of(list_everywhere, show_obeyed);
    YES(UNCHANGED);
    NO(lags_at(SELF, 1));
    NO(lags_at(FOURTH, 65536));
    NO(lists[PEER].m.holds.n = 0);
    NO(list_count = 3);
    YES(list_count = next.m.vaults.n = 3);
    NO(next.m.vaults.n = 3, lags_at(FOURTH, 1));
    NO(list_count = next.m.vaults.n = 2);
    answers_of(list_everywhere, suffice);
    YES(list_count = 3);
    NO(list_count = 3, lists[PEER].m.enough = 4);
    YES(list_count = 3, lists[PEER].m.enough = 5);
    NO(list_count = 2, lists[SELF].m.enough = lists[PEER].m.enough = 1);
}
