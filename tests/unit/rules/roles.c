/* What the roster lets each role do to the team's keys, beside their policies. */
#include "policy/team/agents.h"
#include "vault/member/ceremony.h"
#include "vault/records/register_state.h"
#include "vault/team/application.h"
#include "vault/team/reserved.h"
#include "vault/team/superseded.h"
#include "vault/team/team.h"

#include "team_world.h"

/* ---- What only the quorum does --------------------------------------------------------------- */

static void as_admin(void) { as(ADMIN); }
static pl_err check_reserved(void) { return pl_reserved_check(&t); }

static void reshares(uint64_t min_version)
{
    static const struct pl_api_participant dealer = {.dealer = 1};
    asks(PL_OP_HAND_OVER);
    t.ceremony = row_memory(sizeof(*t.ceremony));
    t.ceremony->m.step = PL_API_STEP_OPEN;
    t.ceremony->self = &dealer;
    t.ceremony->terms.m.min_version = min_version;
}

TEST(some_acts_are_reserved_for_the_quorum)
{
    rows_of(as_admin, check_reserved);
    ROW(OK, asks(PL_OP_DELETE), roster->strict = true);
    ROW(TEAM_ROLE, asks(PL_OP_DELETE), copy->state = PL_STATE_FROZEN);
    ROW(OK, asks(PL_OP_DELETE), copy->state = PL_STATE_FROZEN, as_quorum());
    ROW(OK, asks(PL_OP_DELETE), copy->state = PL_STATE_FROZEN, without_holds());
    ROW(OK, asks(PL_OP_DELETE), copy->state = PL_STATE_FROZEN, privately_owned());
    ROW(OK, asks(PL_OP_DESTROY));
    ROW(TEAM_ROLE, asks(PL_OP_DESTROY), copy->birth.deleted_frozen = true);
    ROW(TEAM_ROLE, asks(PL_OP_DESTROY), roster->strict = true);
    ROW(OK, t.next = narrower_policy());
    ROW(TEAM_ROLE, t.next = policy_with("'recoverable':true", "'recoverable':false"));
    ROW(TEAM_ROLE, t.next = policy_with(",'audit'", ""));
    ROW(OK, asks(PL_OP_ROTATE), t.version = 1);
    ROW(TEAM_ROLE, roster->strict = true, asks(PL_OP_ROTATE), t.version = 1);
    ROW(OK, roster->strict = true, asks(PL_OP_ROTATE), t.version = 2);
    ROW(OK, roster->strict = true, asks(PL_OP_ROTATE));
    ROW(TEAM_ROLE, roster->strict = true, reshares(1));
    ROW(OK, roster->strict = true, reshares(2));
}

static void deliver_over_deleted_copy(void)
{
    as(MAINTAINER);
    copy->state = PL_STATE_DELETED;
    t.change.birth = copy->birth;
    t.received = t.team_consents = t.arrival.needed = true;
    SET(t.handle, copy->handle);
}

static bool replaces(void) { return pl_replaced_copy(v, &t) != NULL; }

TEST(a_parcel_replaces_only_a_deleted_copy_that_it_contains)
{
    answers_of(deliver_over_deleted_copy, replaces);
    YES(UNCHANGED);
    NO(as(CREATOR));
    NO(t.received = false);
    NO(t.team_consents = false);
    NO(t.arrival.needed = false);
    YES(t.arrival.needed = false, as_quorum());
    NO(copy->state = PL_STATE_FROZEN);
    NO(copy->birth.typed.threshold = true);
    NO(privately_owned());
    NO(reshares(2));
    NO(t.change.birth.type = PL_KEY_ED25519);
    NO(t.change.birth.generation++);
    NO(ALTER(t.change.birth.commitment));
    NO(ALTER(t.change.birth.tag));
    NO(t.change.birth.typed.versions--);
    YES(t.change.birth.typed.versions++);
}

static void widen_frozen_key(void)
{
    as_quorum();
    asks(PL_OP_UPDATE_POLICY);
    copy->state = PL_STATE_FROZEN;
    copy->changed_s = EARLIEST;
    t.next = t.policy;
}

static void as_admin_who_unfreezes(void)
{
    set_policy(policy_with("'lifecycle':{'by':['owner/*']}", "'profiles':{'by':['managers/*']}"));
    as(ADMIN);
}

static pl_err check_update(void) { return pl_check_update(v, &t); }

TEST(a_frozen_policy_is_widened_only_by_those_who_could_unfreeze_it)
{
    rows_of(widen_frozen_key, check_update);
    ROW(OK, signed_by(OTHER_ADMIN, PL_TYP_APPROVAL, EARLIEST + 1));
    ROW(STATEMENT_FROZEN, signed_by(OTHER_ADMIN, PL_TYP_APPROVAL, EARLIEST));
    ROW(OK, signed_by(OTHER_ADMIN, PL_TYP_APPROVAL, EARLIEST),
        t.naming_restrictions = t.requests + t.approvals);
    ROW(STATEMENT_FROZEN, signed_by(OTHER_ADMIN, PL_TYP_APPROVAL, EARLIEST),
        signed_by(ADMIN, PL_TYP_APPROVAL, EARLIEST), t.naming_restrictions = 1);
    ROW(STATE, as(ADMIN));
    ROW(OK, as(ADMIN), t.facts.narrows = true);
    ROW(STATE, privately_owned(), t.facts.narrows = true);
    ROW(STATE, as(CREATOR), t.facts.narrows = true);
    ROW(STATE, as(MAINTAINER), t.facts.narrows = true);
    ROW(OK, as(MAINTAINER), t.facts.narrows = t.facts.restores = true);
    ROW(OK, as_admin_who_unfreezes());
    ROW(STATE, as_admin_who_unfreezes(), copy->accepted = 0);
    ROW(OK, copy->accepted = 0);
}

/* The new owner already owns one key. */
static void give_key_away(void)
{
    privately_owned();
    t.next = add_copy()->policy;
    t.agreed = copy->birth.consents;
    set_policy(policy_from(team_policy));
}

TEST(a_new_owner_must_agree_and_have_room)
{
    rows_of(give_key_away, check_update);
    ROW(OK, config.keys_per_owner = 2);
    ROW(OWNER_KEYS, config.keys_per_owner = 1);
    ROW(OK, config.keys_per_owner = 1, set_policy(t.next));
    ROW(OWNER_CONSENT, t.agreed = 0);
}

/* ---- Creation -------------------------------------------------------------------------------- */

static struct pl_api_create request;

static void create(void)
{
    request = (struct pl_api_create){0};
    as(CREATOR);
    asks(PL_OP_CREATE);
    t.change.birth = copy->birth;
}

static pl_err consent(void) { return pl_team_consent(&t, &env, &request); }
static void withdraw_template(void) { ALTER(approved_policies[1].sha256); }

static void names_only_team(const char *was, const char *is)
{
    const char *text =
        edited(team_policy, ",'apps':{'billing':{'kind':'tee','profiles':['v1']}}", "");
    set_policy(policy_from(edited(edited(text, ",'apps/*'", ""), was, is)));
}

TEST(one_caller_creates_only_under_a_template_or_for_the_team_alone)
{
    rows_of(create, consent);
    ROW(OK, as(APP));
    CHECK(t.change.birth.provenance.by == BY_MEMBER &&
          strcmp(t.change.birth.provenance.policy, "billing") == 0);
    ROW(OK, as(USER));
    ROW(TEAM_CONSENT, as(OUTSIDER));
    ROW(TEAM_CONSENT, as(MAINTAINER));
    ROW(TEAM_CONSENT, withdraw_template());
    ROW(OK, withdraw_template(), as_quorum());
    CHECK(t.change.birth.provenance.by == BY_QUORUM);
    ROW(OK, jointly_owned(), SET(approved_policies[1].sha256, t.policy->common));
    CHECK(!t.team_consents && !t.facts.consent);
    ROW(OK, as(ADMIN));
    ROW(TEAM_CONSENT, as(ADMIN), t.change.birth.typed.exportable = true);
    ROW(TEAM_CONSENT, as(ADMIN), t.change.birth.typed.origin = PL_API_ORIGIN_IMPORTED);
    ROW(TEAM_CONSENT, as(ADMIN), t.change.birth.type = PL_KEY_RAW_SHARE);
    ROW(OK, names_only_team("", ""));
    ROW(TEAM_CONSENT, names_only_team("", ""), as(USER));
    ROW(TEAM_CONSENT, names_only_team("'clients':{", "'clients':{'me':" SOME_KEY ","));
    ROW(TEAM_CONSENT, names_only_team("'narrow'", CREATOR_DELETES));
    ROW(TEAM_CONSENT, names_only_team("'ours':{'team':'7e", "'ours':{'team':'7f"));
}

TEST(a_kv_key_is_a_writers_unexportable_aes_key)
{
    rows_of(create, consent);
    ROW(OK, request.kv = true);
    ROW(TEAM_CONSENT, request.kv = true, as(USER));
    ROW(TEAM_CONSENT, request.kv = true, as(ADMIN));
    ROW(TEAM_CONSENT, request.kv = true, names_only_team("", ""));
    ROW(TEAM_CONSENT, request.kv = true, privately_owned());
    ROW(USE_MEMBER, request.kv = true, t.change.birth.typed.exportable = true);
    ROW(USE_MEMBER, request.kv = true, t.change.birth.typed.origin = PL_API_ORIGIN_IMPORTED);
    ROW(USE_MEMBER, request.kv = true, t.change.birth.type = PL_KEY_ED25519);
}

static void vouched_by(enum vault_name source)
{
    const struct pl_env there = env_of(source);
    struct pl_wr voucher = row_buffer();
    CHECK_OK(pl_voucher_write(&voucher, &t, &there, request.parcel));
    request.has_voucher = voucher.n > 0;
    request.voucher = pl_wr_span(&voucher);
}

static void deliver_parcel(void)
{
    create();
    t.received = true;
    t.change.created = (struct pl_interval){0, EARLIEST - HOUR};
    request.parcel = PL_LIT("parcel");
    vouched_by(PEER);
}

static void follow_generations(void)
{
    begin_generations(SELF, 1);
    SET(peer_line.key, begin_generations(PEER, 1)->claim.key);
}

TEST(a_parcel_needs_a_role_and_a_listed_vaults_voucher)
{
    rows_of(deliver_parcel, consent);
    ROW(OK, UNCHANGED);
    CHECK(t.arrival.needed);
    ROW(TEAM_ROLE, t.change.created.latest_s--);
    ROW(OK, t.change.created.latest_s--, as(ADMIN));
    ROW(OK, t.change.created.latest_s--, as(MAINTAINER));
    ROW(TEAM_CONSENT, as(USER));
    ROW(OK, as(APP));
    ROW(TEAM_CONSENT, as(APP), t.change.created.latest_s--);
    ROW(TEAM_CONSENT, as(APP), t.facts.is = 0);
    ROW(TEAM_CONSENT, as(APP), withdraw_template());
    ROW(TEAM_CONSENT, as(APP), t.change.birth.type = PL_KEY_RAW_SHARE);
    ROW(TEAM_CONSENT, as(APP), t.change.birth.typed.threshold = true);
    ROW(PARCEL, request.has_voucher = false, as(ADMIN));
    ROW(PARCEL, request.parcel.n--);
    ROW(PARCEL, copy->birth.consents = 0, vouched_by(PEER));
    ROW(PARCEL, unlist(PEER));
    ROW(PARCEL, unlist(PEER), succeeds(PEER, THIRD));
    ROW(OK, unlist(PEER), succeeds(PEER, SELF));
    ROW(PARCEL, follow_generations(), vouched_by(PEER), unlist(PEER), succeeds(PEER, SELF));
    ROW(PARCEL, follow_generations());
    ROW(OK, follow_generations(), vouched_by(PEER));
    ROW(GENERATION_AWAITED, follow_generations(), vouched_by(PEER), peer_line.verified = false);
    ROW(GENERATION_AWAITED, follow_generations(), vouched_by(PEER), peer_line.number = 0);
    ROW(GENERATION_STALE, follow_generations(), vouched_by(PEER), peer_line.number = 2);
}

/* ---- Vouchers for an application's policy ---------------------------------------------------- */

static struct pl_span policy_voucher(enum vault_name vault, uint64_t generation)
{
    const struct pl_env there = env_of(vault);
    struct pl_wr text = row_buffer();
    CHECK_OK(pl_policy_voucher_write(&text, &there, t.policy->policy,
                                     (struct pl_vouched){"billing", generation}));
    return pl_wr_span(&text);
}

static void reshare_after_promotion(void)
{
    make_share(PL_LIT("\1share"));
    copy->birth.generation = 4;
    copy->birth.provenance = (struct provenance){BY_MEMBER, "billing"};
    create();
    as(APP);
    withdraw_template();
    roster->strict = true;
    request = (struct pl_api_create){
        .generation = 5, .has_voucher = true, .voucher = policy_voucher(PEER, 4)};
}

static void relies_on(enum vault_name vault, uint64_t generation)
{
    static struct pl_span second;
    second = policy_voucher(vault, generation);
    request.vouchers = (struct pl_spans){&second, 1};
    copy->state = PL_STATE_DELETED;
}

static pl_err confirm_key(void)
{
    PL_TRY(consent());
    return pl_application_confirm_key(v, &t);
}

TEST(one_vaults_word_needs_an_active_share_or_a_second_vault)
{
    rows_of(reshare_after_promotion, confirm_key);
    ROW(OK, UNCHANGED);
    ROW(TEAM_CONSENT, request.generation = 4);
    ROW(TEAM_CONSENT, request.generation = 6);
    ROW(TEAM_CONSENT, t.change.birth.type = PL_KEY_ED25519);
    ROW(TEAM_CONSENT, copy->state = PL_STATE_FROZEN);
    ROW(TEAM_CONSENT, copy->birth.generation--);
    ROW(TEAM_CONSENT, copy->birth.consents = 0);
    ROW(TEAM_CONSENT, copy->policy = narrower_policy());
    ROW(TEAM_CONSENT, copy->birth.provenance = (struct provenance){.by = BY_QUORUM});
    ROW(TEAM_CONSENT, add_hold(PL_API_HOLD_FROZEN));
    ROW(OK, relies_on(THIRD, 4));
    ROW(TEAM_CONSENT, relies_on(THIRD, 3));
    ROW(TEAM_CONSENT, relies_on(PEER, 4));
    ROW(TEAM_CONSENT, relies_on(UNLISTED, 4));
    ROW(TEAM_CONSENT, follow_generations());
    ROW(GENERATION_AWAITED, follow_generations(), peer_line.verified = false);
}

static void record_retirement(const char *application)
{
    struct cell c = {.address = {1}, .value = PL_LIT("record")};
    CHECK_OK(pl_cell_write(v, &w.log, PL_REGISTER_ACCEPT, c, env.now));
    c.address[0]++;
    pl_retirement_maker(c.maker, application, pl_policy_profile_sha256(t.policy->policy, 0));
    CHECK_OK(pl_cell_write(v, &w.log, PL_REGISTER_ACCEPT, c, env.now));
}

static bool gets_voucher(void)
{
    CHECK_OK(pl_policy_voucher_offer(&output, &t, &env));
    return output.n > 0 && !pl_policy_voucher_is_barred(v, &t);
}

static pl_err confirm_writer(void)
{
    struct pl_writer_conditions conditions = {0};
    struct pl_register_call call = {.m = {.policy = pl_policy_text(t.policy->policy),
                                          .has_voucher = request.has_voucher,
                                          .voucher = request.voucher},
                                    .peer = &t.peer,
                                    .retired = v->holds.retired,
                                    .now = env.now};
    PL_TRY(pl_application_check_writer(&conditions, &call, &env, roster));
    return pl_application_confirm_writer(v, &conditions);
}

TEST(a_retired_build_neither_gets_nor_uses_a_voucher)
{
    answers_of(reshare_after_promotion, gets_voucher);
    YES(record_retirement("other"));
    NO(record_retirement("billing"));
    NO(as(USER));
    NO(jointly_owned());
    NO(copy->birth.type = PL_KEY_ED25519);
    NO(copy->birth.provenance = (struct provenance){.by = BY_MEMBER});
    YES(copy->birth.provenance = (struct provenance){.by = BY_QUORUM});
    NO(copy->birth.provenance = (struct provenance){.by = BY_QUORUM}, record_retirement("other"));
    rows_of(reshare_after_promotion, confirm_writer);
    ROW(OK, UNCHANGED);
    ROW(TEAM_CONSENT, record_retirement("billing"));
    ROW(TEAM_CONSENT, add_hold(PL_API_HOLD_BUILD));
    ROW(TEAM_CONSENT, copy->state = PL_STATE_FROZEN);
    ROW(TEAM_CONSENT, request.has_voucher = false);
    ROW(OK, request.has_voucher = false, SET(approved_policies[1].sha256, t.policy->common));
    t.peer.claims = &w.changed_claims;
    CHECK_ERR(confirm_writer(), TEAM_CONSENT);
}

/* ---- Keys that may be planted for agents ----------------------------------------------------- */

static void second_client_is(const char *who) { set_policy(policy_with("'member':'user'", who)); }

static bool reaches_agents(void)
{
    return pl_policy_reaches_agents(t.policy->policy, roster, NULL);
}

TEST(a_policy_reaches_the_agents_that_the_team_adds_later)
{
    answers_of(NULL, reaches_agents);
    NO(UNCHANGED);
    YES(second_client_is("'group':'creators'"));
    YES(second_client_is("'member':'later'"));
    YES(second_client_is("'group':'later'"));
}

/* ---- What a maintainer shows of another vault's copy ----------------------------------------- */

static struct pl_api_key_statement shown;
static enum vault_name shown_signer;

static void challenge_at(int64_t at_s)
{
    CHECK_OK(pl_challenge_make(shown.challenge, &env, copy, at_s));
}

static void describe_peers_copy(void)
{
    shown = (struct pl_api_key_statement){.type = "aes256_gcm",
                                          .has_version = true,
                                          .version = 5,
                                          .has_frozen_at = true,
                                          .frozen_at = EARLIEST,
                                          .has_challenge = true};
    SET(shown.vault_id, ID_OF(PEER));
    SET(shown.handle, copy->handle);
    challenge_at(EARLIEST);
    shown_signer = PEER;
    t.shown_by = key_list_of(PEER);
    t.next_version = 5;
}

static void sign_shown(void)
{
    CHECK_OK(pl_api_write_key_statement(&output, &shown));
    t.shown = signed_text(&keys_of[shown_signer].use[PL_USE_ATTESTATION], "pleiad-key-1",
                          pl_wr_span(&output));
}

static pl_err check_version(void)
{
    sign_shown();
    return pl_check_shown_version(&t, &env);
}

static bool is_shown_frozen(void)
{
    sign_shown();
    return pl_is_shown_frozen(&t, &env, ID_OF(PEER));
}

TEST(a_repair_adds_only_the_version_that_a_listed_vault_has)
{
    rows_of(describe_peers_copy, check_version);
    ROW(OK, UNCHANGED);
    ROW(ROTATE_VERSION, shown.version = 4);
    ROW(ROTATE_VERSION, t.next_version = 0);
    ROW(ROTATE_VERSION, t.has_seed = true);
    ROW(ROTATE_VERSION, ALTER(shown.handle));
    ROW(ROTATE_VERSION, unlist(PEER));
    ROW(ROTATE_VERSION, shown_signer = THIRD);
    ROW(ROTATE_VERSION, copy->birth.typed.replicated = false);
    ROW(ROTATE_VERSION, roster->safe_defaults = true);
    ROW(OK, roster->safe_defaults = true, t.fresh.parcel = PL_LIT("the version"));
}

TEST(a_copy_counts_as_frozen_only_by_a_recent_answer_to_a_challenge)
{
    answers_of(describe_peers_copy, is_shown_frozen);
    YES(shown.frozen_at = EARLIEST - 900);
    CHECK(!pl_is_shown_frozen(&t, &env, ID_OF(THIRD)));
    NO(shown.frozen_at = EARLIEST - 901);
    YES(shown.frozen_at = EARLIEST + 900);
    NO(shown.frozen_at = EARLIEST + 901);
    NO(shown.has_frozen_at = false);
    YES(challenge_at(EARLIEST - 900));
    NO(challenge_at(EARLIEST - 901));
    NO(shown.has_challenge = false);
    NO(ALTER(shown.challenge));
    NO(ALTER(shown.handle));
    NO(shown_signer = THIRD);
    NO(begin_generations(SELF, 1));
}

static pl_err ask_for_changes(void)
{
    return pl_vault_changes(&(struct pl_api_changes){0}, v, &t.peer);
}

TEST(only_members_learn_of_changes)
{
    rows_of(NULL, ask_for_changes);
    ROW(OK, as(USER));
    ROW(DENIED, as(APP));
    ROW(DENIED, t.peer.has_key = false);
}

/* ---- Copies that a reshare or a hand-over has replaced --------------------------------------- */

static bool ends_copy(void) { return pl_ends_superseded_copy(v, &t); }

static void freeze_after_reshare(void)
{
    make_share(PL_LIT("\1share"));
    copy->birth.provenance = (struct provenance){BY_MEMBER, "billing"};
    as(APP);
    asks(PL_OP_FREEZE);
}

static void delete_after_reshare(void)
{
    roster->safe_defaults = true;
    copy->state = PL_STATE_FROZEN;
    copy->birth.superseded = true;
    as(MAINTAINER);
    asks(PL_OP_DELETE);
}

TEST(an_application_freezes_its_old_shares_and_a_repair_deletes_those)
{
    answers_of(freeze_after_reshare, ends_copy);
    YES(UNCHANGED);
    NO(asks(PL_OP_DELETE));
    NO(as(USER));
    NO(record_retirement("billing"));
    NO(copy->birth.provenance = (struct provenance){.by = BY_MEMBER}, withdraw_template());
    NO(copy->birth.type = PL_KEY_ED25519);
    NO(copy->state = PL_STATE_FROZEN);
    answers_of(delete_after_reshare, ends_copy);
    YES(UNCHANGED);
    YES(as(ADMIN));
    NO(as(CREATOR));
    NO(asks(PL_OP_DESTROY));
    NO(copy->birth.superseded = false);
    NO(roster->safe_defaults = false);
    NO(jointly_owned());
}

static void delete_after_hand_over(void)
{
    roster->safe_defaults = true;
    copy->state = PL_STATE_HANDED_OVER;
    as(ADMIN);
    asks(PL_OP_DELETE);
    describe_peers_copy();
    shown.has_active = shown.active = shown.has_commitment = true;
    SET(shown.commitment, copy->birth.commitment);
    shown.has_predecessor = shown.has_predecessor_index = true;
    SET(shown.predecessor, ID_OF(SELF));
    shown.predecessor_index = copy->born;
    memcpy(shown.policy_sha256, pl_policy_sha256(copy->policy->policy),
           sizeof(shown.policy_sha256));
}

static bool ends_shown_copy(void)
{
    sign_shown();
    pl_check_shown_active(&t, &env);
    return ends_copy();
}

TEST(a_source_is_deleted_only_if_its_target_was_active_after_the_hand_over)
{
    answers_of(delete_after_hand_over, ends_shown_copy);
    YES(UNCHANGED);
    NO(as(CREATOR));
    NO(copy->state = PL_STATE_ACTIVE);
    NO(copy->version++);
    NO(shown.has_active = false);
    NO(shown.has_challenge = false);
    NO(shown.has_predecessor = false);
    NO(SET(shown.predecessor, ID_OF(THIRD)));
    NO(shown.predecessor_index++);
    NO(shown.version = 3);
    NO(ALTER(shown.handle));
    NO(ALTER(shown.commitment));
    NO(unlist(PEER));
}
