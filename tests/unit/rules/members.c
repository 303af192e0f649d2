/* Which reshares a member of a team's threshold key takes part in, and which of them need the
 * quorum; see docs/review/protocols/threshold.md. */
#include "vault/member/certify.c" // NOLINT(bugprone-suspicious-include)
#include "vault/member/open.c"    // NOLINT(bugprone-suspicious-include)

#include "team_world.h"

static struct ceremony ceremony;
static struct pl_api_participant participants[VAULTS];
static struct pl_terms *const asked = &ceremony.terms;
static struct pl_membership *const present = &ceremony.member.of;
static struct pl_span absent[VAULTS];
static uint8_t member_ids[UNLISTED][32];

/* Two of the four listed vaults sign, and all four deal new shares to themselves. */
static void refresh(void)
{
    ceremony =
        (struct ceremony){.self = participants, .member.number = 1, .m.step = PL_API_STEP_OPEN};
    *present = (struct pl_membership){.type = PL_KEY_ED25519,
                                      .k = 2,
                                      .n = 4,
                                      .epochs = 1,
                                      .generation = 3,
                                      .ids = PL_ARR(member_ids),
                                      .ranges = PL_LIT("\0\1\0\4")};
    *asked = (struct pl_terms){.type = PL_KEY_ED25519,
                               .k = 2,
                               .n = 4,
                               .present = 4,
                               .dealers = 15,
                               .m = {.kind = PL_API_CEREMONY_RESHARE,
                                     .votes = 3,
                                     .min_version = 2,
                                     .has_latest = true,
                                     .latest = 4,
                                     .participants = {participants, 4},
                                     .absent = {absent, 0}}};
    present->format = pl_terms_format(asked);
    for (unsigned i = 0; i < UNLISTED; i++) {
        participants[i] = (struct pl_api_participant){.dealer = i + 1, .member = i + 1};
        SET(participants[i].vault_id, ID_OF(i));
        SET(member_ids[i], ID_OF(i));
        asked->member_at[i] = asked->dealer_at[i] = (uint8_t)i;
    }
    ceremony.old = *present;
    t.ceremony = &ceremony;
    as(ADMIN);
    asks(PL_OP_HAND_OVER);
}

/* The member does not deal, and UNLISTED takes its place. */
static void replaces(enum vault_name member)
{
    asked->dealers &= (pl_member_set)~pl_member(member + 1);
    participants[member].dealer = 0;
    SET(participants[member].vault_id, ID_OF(UNLISTED));
}

static void omits(enum vault_name member)
{
    replaces(member);
    asked->m.has_absent = true;
    asked->m.votes = 2;
    absent[asked->m.absent.n++] = PL_ARR(ID_OF(member));
}

static pl_err deal(void) { return check_as_dealer(&t, PL_TIME_UNKNOWN); }

TEST(a_dealer_compares_the_terms_with_its_own_state)
{
    rows_of(refresh, deal);
    ROW(OK, UNCHANGED);
    ROW(NOT_A_MEMBER, ceremony.member.number = 0);
    ROW(CEREMONY_STATE, ceremony.member.number = 2);
    ROW(CEREMONY_STATE, ALTER(asked->m.previous));
    ROW(CEREMONY_STATE, asked->m.min_version--);
    ROW(CEREMONY_STATE, asked->m.min_version++);
    ROW(CEREMONY_STATE, copy->birth.typed.versions++);
    ROW(RESHARE_UNFINISHED, ceremony.member.voted = true);
    ROW(RESHARE_QUORUM, asked->m.votes = 2);
    ROW(CEREMONY_TERMS, asked->type = PL_KEY_P256);
    ROW(CEREMONY_TERMS, asked->dealers = 31);
    ROW(CEREMONY_TERMS, present->vendors = 2);
    ROW(CEREMONY_TERMS, ALTER(participants[FOURTH].vault_id));
    ROW(CEREMONY_TERMS, omits(FOURTH), replaces(THIRD));
    ROW(CEREMONY_TERMS, omits(FOURTH), omits(FOURTH));
    ROW(SUBKEY_RESHARE, present->encrypts = true, asked->k++);
    ROW(CEREMONY_TERMS, present->encrypts = true, participants[FOURTH].member = 1);
}

static void lag(unsigned dealers)
{
    for (unsigned i = 0; i < dealers; i++)
        participants[FOURTH - i].has_policy = true;
}

TEST(new_members_get_only_a_policy_that_enough_dealers_have)
{
    rows_of(refresh, deal);
    ROW(OK, lag(2));
    ROW(CEREMONY_POLICY, lag(3));
    ROW(CEREMONY_POLICY, lag(2), replaces(PEER));
    ROW(OK, asked->k--);
    ROW(CEREMONY_POLICY, lag(1), asked->k--);
}

static pl_err check_ceremony(void) { return pl_check_ceremony(v, &t); }

static void skips_versions(void)
{
    asks(PL_OP_ROTATE);
    asked->m.has_first = true;
}

TEST(only_the_owners_force_a_reshare_or_skip_counted_versions)
{
    rows_of(refresh, check_ceremony);
    ROW(RESHARE_OWNERS, ceremony.forced = true);
    ROW(OK, ceremony.forced = true, as_quorum());
    ROW(OK, skips_versions());
    ROW(RESHARE_OWNERS, skips_versions(), t.counted = 1);
    ROW(OK, skips_versions(), t.counted = 1, as_quorum());
}

static bool needs_quorum(void) { return CHECK_OK(deal()) && t.facts.beyond_transfer; }

TEST(one_administrator_only_refreshes_or_follows_the_roster)
{
    answers_of(refresh, needs_quorum);
    NO(UNCHANGED);
    YES(as(CREATOR));
    YES(asked->k = 3);
    YES(present->k = 3,
        asked->m.votes = pl_reshare_quorum(&(struct pl_threshold_key){.k = 3, .n = 4}));
    YES(asked->n = 3);
    YES(asked->n = 5);
    YES(present->vendors = 3, asked->m.has_vendors = true, asked->m.vendors = 2);
    YES(replaces(PEER));
    YES(replaces(FOURTH));
    NO(replaces(FOURTH), succeeds(FOURTH, UNLISTED));
    NO(replaces(FOURTH), unlist(FOURTH));
    YES(replaces(FOURTH), unlist(FOURTH), present->encrypts = true);
}

static void lose_two_members(void)
{
    refresh();
    for (enum vault_name member = THIRD; member <= FOURTH; member++) {
        omits(member);
        unlist(member);
    }
}

static bool is_forced(void) { return needs_quorum() && ceremony.forced; }

TEST(absent_members_need_the_owners_unless_the_roster_has_given_them_up)
{
    answers_of(lose_two_members, is_forced);
    NO(UNCHANGED);
    YES(SET(listed_vaults[THIRD].vault_id, ID_OF(THIRD)));
    YES(SET(listed_vaults[FOURTH].vault_id, ID_OF(FOURTH)));
    YES(jointly_owned());
    YES(ceremony.member.voted = true);
    YES(copy->birth.typed.versions++);
    YES(refresh(), omits(FOURTH));
    NO(roster->m.vaults.n++, succeeds(FOURTH, UNLISTED));
    ALTER(participants[THIRD].vault_id);
    ALTER(participants[FOURTH].vault_id);
    CHECK(is_forced());
}

static pl_err certify(void) { return check_against_own(&t); }

TEST(a_member_gives_up_its_share_only_for_a_later_sharing_of_the_same_key)
{
    rows_of(refresh, certify);
    ROW(OK, ceremony.old.generation++);
    ROW(CEREMONY_STATE, ALTER(ceremony.old.origin));
    ROW(CEREMONY_STATE, ALTER(asked->m.previous));
    ROW(CEREMONY_STATE, ceremony.old.generation--);
    ROW(CEREMONY_STATE, ceremony.old.epochs--);
    ROW(RESHARE_QUORUM, ceremony.old.generation++, asked->dealers = 1);
    ROW(OK, ceremony.round.forced = true, ceremony.old.generation--, asked->dealers = 3);
    ROW(CEREMONY_STATE, ceremony.round.forced = true, ceremony.old.generation--,
        asked->dealers = 1);
    ROW(CEREMONY_STATE, ceremony.round.forced = true, ALTER(ceremony.old.origin));
}

static void meet_peer(void)
{
    static struct pl_span offers[2];
    static uint8_t spki[PL_SPKI_MAX];
    refresh();
    begin_generations(SELF, 1);
    offers[PEER] = offer_of(PEER);
    ceremony.m.evidence = (struct pl_spans){offers, 2};
    participants[PEER].key =
        pl_span(spki, pl_pub_to_spki(spki, &self_of[PEER].use[PL_USE_ATTESTATION]));
    CHECK_OK(pl_sha256_one(w.c, participants[PEER].machine, pl_span(evidence.platform_id, 16)));
}

static pl_err check_peer(void)
{
    uint8_t key[PL_P256_PUB_BYTES];
    const char *vendor;
    return check_participant(key, &vendor, &t, &env, PEER);
}

TEST(a_participant_is_checked_like_the_target_of_a_parcel)
{
    rows_of(meet_peer, check_peer);
    ROW(OK, UNCHANGED);
    ROW(TRANSFER_TARGET, participants[PEER].key.n--);
    ROW(TRANSFER_TARGET, ALTER(participants[PEER].machine));
    ROW(TRANSFER_PROFILE, unlist(PEER));
    ROW(TRANSFER_PROFILE, unlist(PEER), asked->m.kind = PL_API_CEREMONY_ROTATE);
    ROW(UNLOCK_POLICY, ALTER(evidence.pleiad.unlock));
    ROW(GENERATION_AWAITED, peer_line.verified = false);
}

static void refresh_frozen(void)
{
    refresh();
    copy->state = PL_STATE_FROZEN;
    asked->m.frozen = true;
}

static pl_err check_freeze(void) { return pl_ceremony_check_freeze(&t); }

TEST(only_a_teams_confirmed_frozen_key_is_reshared)
{
    rows_of(refresh_frozen, check_freeze);
    ROW(OK, UNCHANGED);
    ROW(STATE, copy->accepted = 0);
    ROW(STATE, jointly_owned());
    ROW(STATE, asked->m.kind = PL_API_CEREMONY_ROTATE);
    ROW(STATE, asked->m.frozen = false, ceremony.m.step = PL_API_STEP_DEAL);
    ROW(STATE, asked->k--);
    ROW(STATE, asked->n++);
    ROW(OK, copy->state = PL_STATE_ACTIVE);
    ROW(STATE, copy->state = PL_STATE_ACTIVE, replaces(SELF));
    ROW(OK, replaces(SELF), ceremony.m.step = PL_API_STEP_VOTE);
    copy->state = PL_STATE_ACTIVE;
    CHECK_ERR(check_freeze(), CEREMONY_CLOSED);
}

static void freeze_after_dealing(void)
{
    refresh();
    copy->state = PL_STATE_FROZEN;
}

static pl_err check_members(void) { return pl_ceremony_check_members_frozen(&t, &env); }

TEST(a_frozen_dealer_does_not_vote_for_usable_new_shares)
{
    rows_of(freeze_after_dealing, check_members);
    ROW(OK, UNCHANGED);
    ROW(STATE, asked->k--);
    ROW(STATE, replaces(FOURTH));
    ROW(OK, replaces(FOURTH), asked->m.frozen = true);
    ROW(OK, replaces(FOURTH), copy->state = PL_STATE_ACTIVE);
}
