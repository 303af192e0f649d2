/* What a holder and the target check in a rebuild; see docs/review/protocols/rebuild.md. */
#include "vault/rebuild/target.c" // NOLINT(bugprone-suspicious-include)

#include "team_world.h"

/* Two of the shares at SELF, PEER, THIRD and UNLISTED suffice. FOURTH succeeds the last. */
enum { LOST = 3, SHARES = 4 };

static struct rebuild run;
static struct cards stored;
static struct pl_span offers[SHARES], offered_keys[SHARES];
static struct pl_claims claims_of[SHARES];

/* offer_of() writes the vault's id in place of a certificate. */
static pl_err find_claims(void *arg, struct pl_claims *out, struct pl_span certificate)
{
    (void)arg;
    for (size_t i = 0; i < SHARES; i++)
        if (pl_span_eq(certificate, PL_ARR(ID_OF(i))))
            *out = claims_of[i];
    return PL_OK;
}

static void open_rebuild(void)
{
    struct pl_wr split = row_buffer();
    stored = (struct cards){.split = {.k = 2, .n = SHARES}};
    for (enum vault_name i = SELF; i <= FOURTH; i++) {
        SET(stored.split.origin[i], ID_OF(i == FOURTH ? UNLISTED : i));
        stored.card[i].x = (uint8_t)(i + 1);
        offered_keys[i] = offer_of(i);
        offers[i] = PL_LIT("{}");
        claims_of[i] = evidence;
        claims_of[i].platform_id[0] = (uint8_t)i;
    }
    SET(stored.holder, stored.split.origin);
    succeeds(UNLISTED, FOURTH);
    config.vaults = 0;
    peer_line.followed = false;
    env.vault_claims = find_claims;
    make_share(PL_LIT("\1share"));
    CHECK_OK(pl_split_commitment(w.c, copy->birth.commitment, &stored.split, SELF));
    pl_split_terms_write(&split, &stored.split);
    run = (struct rebuild){.m = {.step = PL_API_STEP_OPEN,
                                 .has_lost = true,
                                 .lost = LOST,
                                 .helpers = 3,
                                 .split = pl_wr_span(&split),
                                 .evidence = {offered_keys, SHARES},
                                 .offers = {offers, SHARES}}};
    t.rebuild = &run;
    as(ADMIN);
    asks(PL_OP_HAND_OVER);
}

static pl_err step_without_cards(void) { return pl_prepare_rebuild(&t, &env); }

static pl_err step(void)
{
    SET(t.handle, copy->handle);
    CHECK_OK(pl_cards_seal(&t, &env, &stored, PL_LIT("\1share")));
    memcpy(copy->sealed, t.sealed.p, t.sealed.n);
    copy->sealed_n = (uint32_t)t.sealed.n;
    pl_wr_free(&t.sealed);
    return step_without_cards();
}

static void targets_machine_had(unsigned position)
{
    CHECK_OK(pl_sha256_one(w.c, t.transfer.machine, pl_span(claims_of[FOURTH].platform_id, 16)));
    CHECK_OK(pl_cards_add_line(&stored, position, t.transfer.machine));
}

TEST(a_holder_rebuilds_only_a_lost_share_for_its_successor)
{
    rows_of(open_rebuild, step);
    ROW(OK, UNCHANGED);
    CHECK(!run.frozen && !t.facts.beyond_transfer);
    ROW(OK, copy->state = PL_STATE_FROZEN);
    CHECK(run.frozen && !t.facts.beyond_transfer);
    ROW(TURN_AGAIN, copy->state = PL_STATE_FROZEN, as(CREATOR)); /* the policy refuses them */
    CHECK(run.frozen && t.facts.beyond_transfer);
    ROW(STATE, copy->state = PL_STATE_DELETED);
    ROW(STATE, copy->state = PL_STATE_HANDED_OVER);
    ROW(STATE, copy->state = PL_STATE_PREPARED, t.creator = true);
    ROW(STATE, copy->birth.awaits_confirmation = true);
    ROW(SHARE_CARDS, jointly_owned());
    ROW(SHARE_CARDS, copy->birth.consents = 0);
    ROW(SHARE_CARDS, without_annex());
    ROW(SHARE_CARDS, unlist(SELF), succeeds(SELF, PEER));
    ROW(SHARE_CARDS, roster->m.successors.n = 0);
    ROW(SHARE_CARDS, run.m.lost = THIRD, CLEAR(stored.holder[THIRD]));
    ROW(SHARE_CARDS, SET(stored.holder[LOST], ID_OF(FOURTH)));
    ROW(CEREMONY_TERMS, ALTER(copy->birth.commitment));
    ROW(CEREMONY_TERMS, run.m.lost = SHARES);
    ROW(CEREMONY_TERMS, run.m.helpers = 1);
    ROW(CEREMONY_TERMS, run.m.helpers = 7);
    ROW(CEREMONY_TERMS, run.m.helpers = 1 | 1 << LOST);
    ROW(CEREMONY_TERMS, run.m.helpers = 1 | 1 << SHARES);
    ROW(CEREMONY_TERMS, run.m.evidence.n--);
    ROW(TRANSFER_TARGET, offered_keys[THIRD] = offered_keys[PEER]);
    ROW(TRANSFER_TARGET, claims_of[THIRD].pleiad.epoch = 0); /* it is locked */
    ROW(TRANSFER_PROFILE, ALTER(claims_of[PEER].pleiad.config_root));
    ROW(GENERATION_STALE, claims_of[FOURTH].pleiad.generation.number = 0);
    ROW(PLATFORM_TWICE, claims_of[FOURTH].platform_id[0] = THIRD);
    ROW(PLATFORM_TWICE, claims_of[FOURTH].platform_id[0] = SELF);
    ROW(PLATFORM_TWICE, targets_machine_had(PEER));
    CHECK_ERR(pl_cards_check_hand_over(&t), PLATFORM_TWICE);
    ROW(OK, targets_machine_had(LOST));
}

/* The policy's only auditor has approved with a passkey. */
static void approved_by_passkey(const char *more)
{
    const char *key = passkey_principal(&passkey_of[USER], "\"" CONSOLE "\"", more);
    set_policy(policy_with("'managers':{", edited("'auditors':{'a':@},'managers':{", "@", key)));
    as(USER);
    t.facts.approval[t.facts.approvals++].who =
        pl_policy_group(t.policy->policy, PL_GROUP_AUDITORS);
}

/* TURN_AGAIN leaves the refusal to the commit. The new cards are sealed with the open share. */
TEST(a_step_that_will_be_refused_does_not_unseal_the_share)
{
    rows_of(open_rebuild, step);
    ROW(OK, t.stopped = true);
    CHECK(t.sealed.n > 0);
    ROW(TURN_AGAIN, as(USER));
    CHECK(t.sealed.n == 0);
    ROW(TURN_AGAIN, t.suspended = true);
    ROW(TURN_AGAIN, approved_by_passkey(""));
    ROW(OK, approved_by_passkey(",\"strict_counter\":true"));
    rows_of(open_rebuild, step_without_cards);
    ROW(OK, run.m.has_lost = false, as(USER), asks(PL_OP_CEREMONY));
    CHECK(run.cards.card[SELF].x == 1);
    ROW(TURN_AGAIN, run.m.has_lost = false, as(USER), asks(PL_OP_CEREMONY), t.stopped = true);
    CHECK(run.cards.card[SELF].x == 0);
}

static void at_successor(void)
{
    run.m.has_lost = false;
    unlist(SELF);
    succeeds(SELF, PEER);
    env.self = &self_of[PEER];
}

TEST(only_a_genuine_share_gets_a_card)
{
    rows_of(open_rebuild, step_without_cards);
    ROW(SHARE_CARDS, UNCHANGED);
    ROW(OK, run.m.has_lost = false, copy->creator[0] = 1);
    ROW(SHARE_CARDS, run.m.has_lost = false, t.imitation = true);
    ROW(OK, at_successor());
    ROW(SHARE_CARDS, at_successor(), copy->creator[0] = 1);
}

static void offers_share(enum vault_name holder, bool frozen)
{
    const struct pl_env there = env_of(holder);
    struct rebuild theirs = {.m = run.m, .cards = stored, .frozen = frozen};
    struct pl_wr answer = row_buffer();
    theirs.m.step = PL_API_STEP_OPEN;
    theirs.cards.own = (uint8_t)holder;
    t.rebuild = &theirs;
    CHECK_OK(pl_share_terms_digest(&t, &there));
    CHECK_OK(pl_finish_rebuild(&t, &there, &t.permit, &answer));
    t.rebuild = &run;
    offers[holder] = pl_wr_span(&answer);
}

static void states_absence(enum vault_name holder)
{
    SET(t.call.handle, stored.card[holder].handle);
    t.record = NULL;
    offers_share(holder, false);
    t.record = copy;
    SET(t.call.handle, copy->handle);
}

static void deal(void)
{
    open_rebuild();
    for (enum vault_name holder = SELF; holder <= THIRD; holder++)
        offers_share(holder, false);
    run.m.step = PL_API_STEP_DEAL;
}

static void never_had_share(enum vault_name holder)
{
    CLEAR(stored.holder[holder]);
    states_absence(holder);
}

TEST(a_helper_needs_every_holders_current_offer_for_the_same_terms)
{
    rows_of(deal, step);
    ROW(OK, env.now.earliest_s = env.now.latest_s = LATEST + 600);
    ROW(CEREMONY_CLOSED, env.now.earliest_s = env.now.latest_s = LATEST + 601);
    ROW(OK, offers_share(PEER, true));
    CHECK(run.frozen);
    ROW(CEREMONY_SIGNATURE, offers[THIRD] = PL_LIT("{}"));
    ROW(CEREMONY_SIGNATURE, offers[THIRD] = PL_LIT("{}"), CLEAR(stored.holder[THIRD]));
    ROW(CEREMONY_SIGNATURE, offers[THIRD] = offers[PEER]);
    ROW(CEREMONY_SIGNATURE, never_had_share(PEER), offers[THIRD] = offers[PEER],
        offers_share(PEER, false));
    ROW(CEREMONY_TERMS, run.m.offers.n--);
    ROW(CEREMONY_TERMS, run.m.helpers = 5);
    ROW(CEREMONY_TERMS, roster->m.serial++);
    ROW(CEREMONY_TERMS, set_policy(narrower_policy()));
    ROW(CEREMONY_TERMS, stored.card[LOST].x++);
    ROW(SHARE_SPLIT, ALTER(stored.card[SELF].tag));
    ROW(SHARE_POINT, stored.card[LOST].x = stored.card[SELF].x);
    ROW(SHARE_POINT, stored.card[SELF].x = 0, offers_share(SELF, false));
    ROW(OK, never_had_share(THIRD));
    ROW(CEREMONY_TERMS, states_absence(THIRD));
    ROW(CEREMONY_TERMS, never_had_share(PEER));
    ROW(CEREMONY_TERMS, roster->m.serial--, never_had_share(THIRD), roster->m.serial++);
    ROW(CEREMONY_TERMS, ALTER(stored.card[THIRD].handle), never_had_share(THIRD),
        ALTER(stored.card[THIRD].handle));
    ROW(CEREMONY_CLOSED, env.now.latest_s = EARLIEST - 601, never_had_share(THIRD));
    GIVEN(run.cards = stored, claims_of[PEER].pleiad.generation.number = 0);
    CHECK_ERR(pl_share_offer_write(&output, &t, &env), GENERATION_STALE);
    GIVEN(run.cards = stored, offered_keys[PEER] = offer_with(PEER, PL_OFFER_X25519));
    CHECK_OK(pl_share_offer_write(&output, &t, &env));
    config.post_quantum = true;
    CHECK_ERR(pl_share_offer_write(&output, &t, &env), HYBRID_REQUIRED);
}

/* The turn becomes the creation at FOURTH, under the policy that the helpers have salted. */
static void go_to_target(void)
{
    t.policy = policy_from(memcpy(row_memory(t.document.n + 1), t.document.p, t.document.n));
    t.rebuild = NULL;
    t.record = NULL;
    env = env_of(FOURTH);
    stored.own = LOST;
    asks(PL_OP_CREATE);
}

static void deliver_run(void)
{
    deal();
    offers_share(THIRD, true);
    CHECK_OK(step());
    go_to_target();
    run.m.has_helpers = true;
}

static pl_err check_run(void)
{
    struct rebuild arrived = {.had_cards = true, .cards = stored};
    CHECK_OK(pl_api_write_rebuild(&output, &run.m));
    return take_run(&t, &env, &arrived, pl_wr_span(&output));
}

TEST(a_target_compares_the_parcel_with_the_holders_offers)
{
    rows_of(deliver_run, check_run);
    ROW(OK, t.change.copies.holders = PL_ARR(ID_OF(PEER)));
    CHECK(t.change.frozen && t.change.copies.holders.n == 0);
    ROW(PARCEL, without_annex());
    ROW(PARCEL, run.m.has_lost = false);
    ROW(PARCEL, stored.own = THIRD);
    ROW(PARCEL, stored.card[LOST].x++);
    ROW(PARCEL, roster->m.serial++);
    ROW(PARCEL, t.policy = copy->policy);
    ROW(PARCEL, t.policy = narrower_policy());
    ROW(PARCEL, t.change.birth.provenance.by = BY_QUORUM);
    ROW(CEREMONY_SIGNATURE, offers[THIRD] = PL_LIT("{}"));
    ROW(CEREMONY_CLOSED, env.now.earliest_s = env.now.latest_s = LATEST + 601);
}

/* The holders sign an exchange of cards for a split of eight, whose list of origins ends with the
 * values that follow `split` in the terms of a rebuild. The target gets that split without them. */
static void deliver_offers_of_an_exchange(void)
{
    uint8_t cards[32], policy[32];
    open_rebuild();
    struct pl_api_rebuild forged = run.m;
    struct pl_wr split = row_buffer();
    pl_split_terms_write(&split, &(struct pl_split_terms){.k = 2, .n = 8});
    split.n -= sizeof(cards) + sizeof(policy) + 3 * sizeof(uint64_t);
    forged.split = pl_wr_span(&split);
    forged.has_helpers = true;
    CHECK_OK(pl_cards_sha256(w.c, cards, &stored));
    CHECK_OK(pl_policy_shared_sha256(w.c, policy, t.policy->policy, NULL));
    pl_wr_bytes(&split, PL_ARR(cards));
    pl_wr_bytes(&split, PL_ARR(policy));
    pl_wr_be64(&split, roster->m.serial);
    pl_wr_be64(&split, forged.lost);
    pl_wr_be64(&split, forged.helpers);
    run.m = (struct pl_api_rebuild){.split = pl_wr_span(&split)};
    for (enum vault_name holder = SELF; holder <= THIRD; holder++)
        offers_share(holder, false);
    run = (struct rebuild){.m = forged, .cards = stored, .had_cards = true};
    run.cards.own = LOST;
    CHECK_OK(take_offers(&t, &env, &run)); /* the digests are equal */
    t.document = pl_wr_heap(PL_POLICY_BYTES);
    CHECK_OK(pl_policy_relocate(&t.document, t.policy->policy, run.session, NULL,
                                t.act.params.to_owner));
    go_to_target();
}

TEST(offers_for_an_exchange_of_cards_do_not_serve_a_rebuild)
{
    rows_of(deliver_run, check_run);
    ROW(OK, UNCHANGED);
    rows_of(deliver_offers_of_an_exchange, check_run);
    ROW(PARCEL, UNCHANGED);
}

static void add_note(bool frozen, int64_t at_s)
{
    struct pl_wr answer = row_buffer();
    struct pl_env then = env;
    struct pl_api_contribution m;
    then.now.latest_s = at_s;
    run.frozen = frozen;
    CHECK_OK(pl_rebuild_deal(&t, &then, &(struct permit){.record = copy}, &answer));
    struct pl_arena scratch = pl_arena(row_memory(1 << 20), 1 << 20);
    NEED(CHECK_OK(pl_api_read_contribution(
        &m, &(struct pl_api_in){.body = pl_wr_span(&answer), .scratch = &scratch})));
    struct pl_rd in = pl_rd(m.data);
    pl_wr_vec(&output, pl_rd_vec(&in, m.data.n));
}

/* One vault writes the notes of both helpers. The second note is the older one. */
static void deliver_notes(void)
{
    deal();
    CHECK_OK(step());
    add_note(true, LATEST + 1);
    add_note(false, LATEST);
    go_to_target();
}

static pl_err open_notes(void)
{
    struct pl_span share = PL_LIT("\4share");
    struct pl_rd in = pl_rd(pl_wr_span(&output));
    return pl_rebuild_unmask(&share, &stored, &t, &env, &in);
}

TEST(a_helpers_note_serves_one_share_and_policy_for_ten_minutes)
{
    rows_of(deliver_notes, open_notes);
    ROW(OK, env.now.earliest_s = env.now.latest_s = LATEST + 600);
    CHECK(t.change.frozen && stored.lines_n == PL_LINE_BYTES);
    ROW(PARCEL, env.now.earliest_s = env.now.latest_s = LATEST + 601);
    ROW(SHARE_TAG, stored.own = THIRD);
    ROW(SHARE_TAG, ALTER(stored.card[LOST].handle));
    ROW(SHARE_TAG, t.policy = copy->policy);
    ROW(SHARE_TAG, output.n /= 2);
    ROW(SHARE_TAG, output.n++);
}

static void receive_offers(void)
{
    run = (struct rebuild){.holders = 3,
                           .created = {{1, 2}, {1 + HOUR, 2 + HOUR}, {EARLIEST, LATEST}}};
    set_policy(policy_with("'replicas':3", "'expires':'2099-01-01T00:00:00Z'"));
}

static pl_err take_share_state(void)
{
    PL_TRY(check_salt(&t, &run));
    return take_creation(&t, &run);
}

TEST(one_holder_chooses_neither_the_age_nor_the_provenance_of_a_share)
{
    rows_of(receive_offers, take_share_state);
    ROW(OK, run.provenance[0].by = BY_MEMBER);
    CHECK(t.change.created.earliest_s == 1 + HOUR && t.change.created.latest_s == 2 + HOUR);
    ROW(PARCEL, run.provenance[0].by = t.change.birth.provenance.by = BY_QUORUM);
    ROW(PARCEL, run.created[0].earliest_s = 3);
    ROW(PARCEL, run.session[0] = 1);
    ROW(OK, run.holders = 2);
    CHECK(t.change.created.earliest_s == 1);
    ROW(PARCEL, run.holders = 2, run.created[1].earliest_s++);
    ROW(PARCEL, run.holders = 2, run.created[1].latest_s++);
    ROW(PARCEL, run.holders = 2, run.created[0] = run.created[2]);
}

static void receive_share(void)
{
    stored = (struct cards){.split = {.k = 2, .n = SHARES}};
    CHECK_OK(pl_share_tag(w.c, stored.card[0].tag, PL_ARR(stored.split.link_secret),
                          &(struct pl_share_place){0}, (struct pl_share){1, PL_LIT("share")}));
}

static void has_sibling(bool received)
{
    copy->birth.type = PL_KEY_RAW_SHARE;
    copy->birth.received_share = received;
    CHECK_OK(pl_split_commitment(w.c, copy->birth.commitment, &stored.split, LOST));
    add_copy();
}

static pl_err keep_share(void)
{
    CHECK_OK(pl_cards_put(&output, &stored));
    struct pl_rd in = pl_rd(pl_wr_span(&output));
    PL_TRY(pl_receive_with_cards(&t, &env, PL_LIT("\1share"), &in, PL_LIT("")));
    return pl_check_siblings(v, &t);
}

TEST(a_target_keeps_one_share_that_matches_its_card)
{
    rows_of(receive_share, keep_share);
    ROW(OK, has_sibling(false));
    ROW(PLATFORM_TWICE, has_sibling(true));
    ROW(SHARE_TAG, ALTER(stored.card[0].tag));
    ROW(PARCEL, t.change.birth.generation++);
    ROW(PARCEL, stored.own = SHARES);
}
