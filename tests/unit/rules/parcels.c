/* Where a vault sends a key, and how the source confirms it; see parcels.md and generations.md in
 * docs/review/protocols. */
#include "vault/ops/parcel.h"
#include "vault/team/team.h"

#include "lagging.h"

static void add_holder(enum vault_name vault)
{
    memcpy(copy->sealed + copy->sealed_n + copy->holders_n, ID_OF(vault), HOLDER_BYTES);
    copy->holders_n += HOLDER_BYTES;
}

/* ---- Sending --------------------------------------------------------------------------------- */

static void replicate(void)
{
    as(ADMIN);
    asks(PL_OP_REPLICATE);
    t.change.kind = PL_ENTRY_TRANSFER;
    t.transfer.offer = offer_of(PEER);
}

static pl_err send(void)
{
    PL_TRY(pl_prepare_transfer(&t, &env));
    return pl_check_transfer(v, &t);
}

static void accepts_build_anywhere(void)
{
    set_policy(policy_with(
        "'ours':{", "'any':{" PROGRAM("ab") ",'config_root':['" DIGEST("cc") "']},'ours':{"));
    unlist(PEER);
}

TEST(a_key_goes_only_to_an_accepted_vault)
{
    rows_of(replicate, send);
    ROW(OK, UNCHANGED);
    ROW(TRANSFER_PROFILE, unlist(PEER));
    ROW(TRANSFER_PROFILE, ALTER(evidence.pleiad.config_root));
    ROW(TRANSFER_PROFILE, ALTER(roster->team));
    ROW(TRANSFER_TARGET, SET(evidence.pleiad.vault_id, ID_OF(THIRD)));
    ROW(TRANSFER_TARGET, evidence.pleiad.epoch = 0);
    ROW(TRANSFER_TARGET, env.self = &self_of[PEER]);
    ROW(OK, SET(evidence.pleiad.unlock, config.unlock_id));
    ROW(UNLOCK_POLICY, evidence.pleiad.unlock[31] = 1);
    ROW(OK, env.now.latest_s = EARLIEST + 7 * 24 * HOUR);
    ROW(IMPORT_EXPIRED, env.now.latest_s = EARLIEST + 7 * 24 * HOUR + 1);
    ROW(STATE, copy->accepted = 0);
    ROW(OK, copy->state = PL_STATE_PREPARED);
    ROW(STATE, copy->state = PL_STATE_PREPARED, config.vaults = 0);
    ROW(STATE, copy->state = PL_STATE_PREPARED, without_annex());
    ROW(STATE, copy->state = PL_STATE_PREPARED, jointly_owned());
    ROW(STATE, copy->state = PL_STATE_PREPARED, accepts_build_anywhere());
}

static void replicate_version(void)
{
    replicate();
    copy->birth.typed.replicated = true;
    t.version = 3;
}

/* A vault that has left still has the secret to which such a parcel is bound. */
TEST(a_version_goes_only_to_a_listed_vault)
{
    rows_of(replicate_version, send);
    ROW(OK, UNCHANGED);
    ROW(TRANSFER_TARGET, accepts_build_anywhere());
}

static void rotate_fresh(void)
{
    as(ADMIN);
    asks(PL_OP_ROTATE);
    copy->birth.typed.replicated = t.fresh.generates = true;
}

static pl_err rotate(void) { return pl_prepare_rotate(&t, &env); }

/* This copy has no material, so a request that passes the guard ends with KEY_VERSION. */
TEST(a_teams_key_gets_no_fresh_version_before_the_upgrade)
{
    rows_of(rotate_fresh, rotate);
    ROW(TEAM_UPGRADE, UNCHANGED);
    ROW(KEY_VERSION, roster->safe_defaults = true);
    ROW(KEY_VERSION, privately_owned());
}

TEST(a_key_goes_only_to_the_verified_generation_of_the_present_basis)
{
    struct pl_generation_claim *claim = &evidence.pleiad.generation;
    rows_of(replicate, send);
    ROW(GENERATION_STALE, claim->number = 0);
    ROW(GENERATION_STALE, ALTER(roster->basis));
    ROW(OK, ALTER(claim->basis[0]), SET(claim->basis[3], roster->basis));
    ROW(GENERATION_STALE, ALTER(claim->offer[0]));
    ROW(GENERATION_AWAITED, peer_line.verified = false);
    ROW(GENERATION_AWAITED, ALTER(peer_line.key));
    ROW(OK, peer_line = (struct pl_vault_line){0});
    ROW(GENERATION_ORIGIN, peer_line = (struct pl_vault_line){0}, claim->original = false);
    ROW(OK, claim->original = false);
    ROW(OK, claim->number = 0, without_annex());
    ROW(OK, claim->number = 0, accepts_build_anywhere());
    ROW(GENERATION_STALE, claim->number = 0, accepts_build_anywhere(),
        SET(evidence.pleiad.unlock, config.unlock_id));
}

TEST(a_parcel_is_hybrid_if_the_configuration_says_so)
{
    rows_of(replicate, send);
    ROW(OK, t.transfer.offer = offer_with(PEER, PL_OFFER_X25519));
    if (!pl_has_post_quantum(w.c))
        return;
    ROW(OK, config.post_quantum = true);
    ROW(TRANSFER_DOWNGRADE, config.post_quantum = true,
        t.transfer.offer = offer_with(PEER, PL_OFFER_X25519));
}

TEST(a_key_is_not_handed_over_unless_its_parcel_fits_a_request)
{
    rows_of(replicate, send);
    ROW(OK, make_share(PL_LIT("\1share")), asks(PL_OP_HAND_OVER));
    copy->sealed_n =
        (uint32_t)(PARCEL_BYTES - PARCEL_HEAD_BYTES - CHARGES_BYTES - t.document.n -
                   pl_hpke_overhead(t.transfer.public_key.kem) + pl_hpke_overhead(PL_HPKE_X25519));
    CHECK_OK(pl_check_transfer(v, &t));
    copy->sealed_n++;
    CHECK_ERR(pl_check_transfer(v, &t), TRANSFER_SIZE);
    copy->sealed_n = 0;
}

static bool needs_quorum(void) { return CHECK_OK(send()) && t.facts.beyond_transfer; }

static void hands_over_share(void)
{
    make_share(PL_LIT("\1share"));
    asks(PL_OP_HAND_OVER);
}

TEST(one_member_moves_only_new_keys_and_successors_shares)
{
    answers_of(replicate, needs_quorum);
    NO(copy->created.latest_s = 1);
    NO(as(CREATOR), copy->created.latest_s = EARLIEST - HOUR);
    YES(as(CREATOR), copy->created.latest_s = EARLIEST - HOUR - 1);
    YES(as(CREATOR), asks(PL_OP_HAND_OVER));
    YES(hands_over_share());
    YES(hands_over_share(), succeeds(SELF, THIRD), succeeds(FOURTH, PEER));
    NO(hands_over_share(), succeeds(SELF, PEER));
    YES(hands_over_share(), succeeds(SELF, PEER), t.imitation = true);
    rows_of(replicate, send);
    ROW(OK, as(APP));
    CHECK(t.transfer.by_application);
    ROW(OK, as(APP), asks(PL_OP_HAND_OVER));
    CHECK(!t.transfer.by_application);
    ROW(OK, as(APP), accepts_build_anywhere(), SET(approved_policies[1].sha256, t.policy->common));
    CHECK(!t.transfer.by_application);
}

static void replace_two_holders(void)
{
    static struct pl_span gone[2];
    replicate();
    add_holder(THIRD);
    add_holder(FOURTH);
    gone[0] = PL_ARR(ID_OF(THIRD));
    gone[1] = PL_ARR(ID_OF(FOURTH));
    t.transfer.replaces = (struct pl_spans){gone, 2};
}

TEST(one_member_declares_only_unlisted_replicas_gone)
{
    rows_of(replace_two_holders, send);
    ROW(OK, unlist(THIRD), unlist(FOURTH));
    ROW(REPLICA_DECLARATION, unlist(THIRD));
    ROW(REPLICA_DECLARATION, unlist(FOURTH));
    ROW(REPLICA_DECLARATION, unlist(THIRD), unlist(FOURTH), privately_owned());
    ROW(OK, as_quorum());
    ROW(REPLICA_LIMIT, t.transfer.replaces.n = 0);
}

/* ---- Confirming ------------------------------------------------------------------------------ */

static struct pl_confirm_question question;

/* One vault plays both the source and the target. */
static void stamp(void)
{
    struct parcel parcel = {0};
    CHECK_OK(pl_parcel_stamp(&parcel, &t, &env, copy));
    CHECK_OK(pl_arrival_prepare(&t, &env, &parcel));
    pl_arrival_vouched(&t, ID_OF(PEER));
    pl_confirm_ask(&question, &t.arrival.result, v, &t);
}

void seal_replica(void)
{
    add_holder(PEER);
    SET(t.handle, copy->handle);
    stamp();
}

static pl_err confirm(void)
{
    struct pl_stamp opened;
    PL_TRY(pl_confirm_read(&opened, &env, PL_ARR(question.body)));
    (void)pl_confirm_answer(&output, v, &opened);
    t.arrival.result.verdict = pl_confirm_verdict(&question, pl_wr_span(&output));
    return pl_check_arrival(v, &t);
}

/* A lagging source confirms, because repairs need that. The hold then stops the new copy. */
bool arrives_usable(void)
{
    const bool arrives = confirm() == PL_OK;
    copy->born++;
    return arrives && pl_holds_check(v, &t) == PL_OK;
}

TEST(a_source_confirms_only_an_unchanged_key_within_the_hour)
{
    rows_of(seal_replica, confirm);
    ROW(OK, env.now.latest_s = LATEST + HOUR);
    ROW(PARCEL, env.now.latest_s = LATEST + HOUR + 1);
    ROW(OK, add_hold(PL_API_HOLD_FROZEN));
    ROW(OK, copy->birth.typed.versions++, add_holder(THIRD));
    ROW(PARCEL, copy->state = PL_STATE_FROZEN);
    CHECK(pl_span_zero(pl_span(output.p + 1, 32)));
    ROW(PARCEL, copy->state = PL_STATE_DELETED);
    ROW(PARCEL, copy->policy_version++);
    ROW(PARCEL, copy->birth.typed.min_version++);
    ROW(PARCEL, copy->born++);
    ROW(PARCEL, copy->holders_n = 0);
    ROW(PARCEL, ALTER(copy->handle), stamp());
    ROW(PARCEL, copy->state = PL_STATE_PREPARED, stamp());
    ROW(OK, copy->state = PL_STATE_PREPARED, stamp(), copy->state = PL_STATE_ACTIVE);
    ROW(OK, copy->state = PL_STATE_HANDED_OVER, stamp());
    ROW(PARCEL, copy->state = PL_STATE_HANDED_OVER, stamp(), copy->accepted++);
    ROW(PARCEL, env.stamp_key = spki_of[USER]);
    ROW(PARCEL, ALTER(question.body));
    ROW(PARCEL, ALTER(question.mac));
    GIVEN(CHECK_OK(pl_arrival_prepare(&t, &env, &(struct parcel){0})));
    CHECK_ERR(pl_check_arrival(v, &t), PARCEL);
}

static void searches(enum pl_op op, unsigned times)
{
    asks(op);
    t.record = copy->state == PL_STATE_DELETED ? copy : NULL;
    for (unsigned i = 0; i < times; i++)
        pl_note_search(v, &t);
}

TEST(a_search_for_the_key_voids_an_earlier_confirmation)
{
    rows_of(seal_replica, confirm);
    ROW(TIME_UNKNOWN, searches(PL_OP_DESCRIBE, 1));
    ROW(TIME_UNKNOWN, searches(PL_OP_FREEZE, 1));
    ROW(TIME_UNKNOWN, copy->state = PL_STATE_DELETED, searches(PL_OP_DELETE, 1),
        copy->state = PL_STATE_ACTIVE);
    ROW(TIME_UNKNOWN, searches(PL_OP_DELETE, 1), ALTER(t.call.handle), searches(PL_OP_DELETE, 1));
    ROW(OK, searches(PL_OP_DELETE, 1), stamp());
    ROW(OK, searches(PL_OP_UNWRAP, 1));
    ROW(OK, as(OUTSIDER), searches(PL_OP_DELETE, 1));
    ROW(OK, ALTER(t.call.handle), searches(PL_OP_DELETE, SEARCHES_KEPT));
    ROW(TIME_UNKNOWN, ALTER(t.call.handle), searches(PL_OP_DELETE, SEARCHES_KEPT + 1));
}
