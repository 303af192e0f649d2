/* Keys that the users of an application own; see docs/review/protocols/data-owners.md. */
#include "vault/data_owner.h"
#include "vault/ops/ops.h"

#include "team_world.h"

/* clang-format off */
static const char template[] =
    "{'pleiad_policy':1,'salt':'AAAAAAAAAAAAAAAAAAAAAA','data_owner':{'app':'notes'," OF_TEAM "},"
    "'principals':{'owner':{'user':{'kind':'key','spki_sha256':'" DIGEST("00") "'}},"
    "'managers':{'admins':{'kind':'team'," OF_TEAM ",'group':'admins'}},"
    "'apps':{'one':{'kind':'tee','profiles':['p']}}},'profiles':{'p':{" PROGRAM("aa") "}},"
    "'operations':[{'id':'use','allow':['unwrap'],'to':['apps/one']}],"
    "'mutability':{'transfer':{'by':['managers/admins']}},"
    "'vault_profiles':{'v':{'config_root':'same'," PROGRAM("ab") "}}}";
/* clang-format on */

static struct pl_data_owner terms;
static struct pl_api_create request;
static enum person signer;

/* OUTSIDER is the owner. */
static struct policy_ref *compose(struct pl_span proof)
{
    struct pl_wr text = row_buffer();
    char hex[65];
    pl_hex(hex, PL_ARR(spki_of[OUTSIDER]));
    const struct pl_span owner = pl_span_str(edited(SOME_KEY, DIGEST("11"), hex));
    CHECK_OK(pl_data_owner_compose(&text, policy_from(template)->policy, &terms, owner, proof));
    return policy_from((const char *)text.p);
}

static struct policy_ref *sign_grant(void)
{
    struct pl_data_statement statement;
    CHECK_OK(pl_data_owner_statement(&statement, w.c, compose(PL_LIT("{}"))->policy));
    return compose(pl_json_member(
        signed_text(&key_of[signer], PL_DATA_GRANT_TYP, pl_span_str(statement.text)), "proof"));
}

static void use_grant(void) { set_policy(sign_grant()); }

static void create(void)
{
    terms = (struct pl_data_owner){.app = "notes",
                                   .name = "note",
                                   .serial = 3,
                                   .type = PL_KEY_AES256_GCM,
                                   .state = PL_STATE_ACTIVE,
                                   .nonce = {1},
                                   .accepted_s = EARLIEST,
                                   .create_until_s = LATEST};
    SET(terms.team, roster->team);
    SET(approved_policies[1].sha256, policy_from(template)->common);
    signer = OUTSIDER;
    request = (struct pl_api_create){0};
    t.change.birth.type = terms.type;
    use_grant();
    as(APP);
    asks(PL_OP_CREATE);
}

static void deleted_by(uint64_t serial)
{
    struct record *r = row_memory(sizeof(*r));
    terms.serial = serial;
    terms.state = PL_STATE_DELETED;
    r->policy = sign_grant();
    CHECK_OK(pl_vault_reserve(v, &(struct change){0}, r));
    pl_owned_spend(v, r);
}

static pl_err consent(void)
{
    PL_TRY(pl_owned_consent(&t, &env, &request));
    return pl_owned_check_new(v, &t);
}

TEST(an_approved_build_creates_one_key_from_a_current_grant)
{
    rows_of(create, consent);
    ROW(OK, UNCHANGED);
    ROW(GRANT_OWNER, signer = ADMIN, use_grant());
    ROW(GRANT_OWNER, set_policy(compose(PL_LIT("{}"))));
    ROW(GRANT_OWNER, set_policy(policy_from(template)));
    ROW(SIGNATURE, terms.serial++, set_policy(compose(pl_data_owner_proof(t.policy->policy))));
    ROW(GRANT_TEMPLATE, ALTER(roster->team));
    ROW(GRANT_TEMPLATE, ALTER(approved_policies[1].sha256));
    ROW(GRANT_OTHER, t.change.birth.type = PL_KEY_ED25519);
    ROW(GRANT_PROFILE, as(ADMIN));
    ROW(GRANT_PROFILE, t.facts.is = 0);
    ROW(USE_MEMBER, request.has_exportable = true);
    ROW(USE_MEMBER, request.has_import = true);
    ROW(STATE, terms.state = PL_STATE_FROZEN, use_grant());
    ROW(STATE, terms.state = PL_STATE_DELETED, use_grant());
    ROW(STATEMENT_EXPIRED, env.now.latest_s++);
    ROW(GRANT_USED, add_copy());
    ROW(GRANT_USED, add_copy(), asks(PL_OP_ACTIVATE));
    ROW(OK, copy->state = PL_STATE_PREPARED, add_copy());
    ROW(GRANT_OUTDATED, deleted_by(4));
    ROW(OK, deleted_by(2), config.keys_max = 2);
    ROW(VAULT_FULL, deleted_by(2), config.keys_max = 1);
}

static void deliver_parcel(void)
{
    const struct pl_env source = env_of(PEER);
    create();
    as(ADMIN);
    begin_generations(SELF, 1);
    request = (struct pl_api_create){.has_parcel = true,
                                     .parcel = PL_LIT("parcel"),
                                     .has_source = true,
                                     .source = offer_of(PEER),
                                     .has_voucher = true};
    CHECK_OK(pl_voucher_write(&output, &t, &source, request.parcel));
    request.voucher = pl_wr_span(&output);
    t.received = true;
}

TEST(a_copy_comes_only_from_a_vault_that_the_grant_accepts)
{
    rows_of(deliver_parcel, consent);
    ROW(OK, add_copy(), config.keys_max = 0);
    CHECK(t.arrival.needed);
    ROW(GRANT_OUTDATED, deleted_by(4));
    ROW(CREATE_DENIED, as(CREATOR));
    ROW(PARCEL, request.has_source = false);
    ROW(PARCEL, request.has_voucher = false);
    ROW(PARCEL, request.parcel.n--);
    ROW(PARCEL, ALTER(evidence.pleiad.generation.key));
    ROW(PARCEL, ALTER(evidence.pleiad.config_root), ALTER(config.root));
    ROW(TRANSFER_PROFILE, ALTER(evidence.pleiad.config_root));
    ROW(TRANSFER_PROFILE, unlist(PEER));
    ROW(TRANSFER_PROFILE, SET(evidence.pleiad.unlock, config.unlock_id));
    ROW(TRANSFER_PROFILE, evidence.name[0] ^= 1);
}

static pl_err accepts_vault(void)
{
    return pl_data_owner_accepts_vault(w.c, t.policy->policy, roster, &evidence, env.now);
}

/* A locked vault has the epoch 0, and its evidence lacks the claim `unlock`. */
TEST(a_locked_vault_does_not_pass_for_a_sealed_one)
{
    rows_of(create, accepts_vault);
    ROW(OK, UNCHANGED);
    ROW(GRANT_VAULT, evidence.pleiad.epoch = 0);
    ROW(GRANT_VAULT, SET(evidence.pleiad.unlock, config.unlock_id));
}

static void amend(void)
{
    create();
    terms.serial++;
}

static pl_err relay(void)
{
    pl_err e = pl_prepare_relayed(&t, &env, pl_policy_text(sign_grant()->policy));
    t.answered = t.staged;
    if (e == PL_OK)
        e = pl_decide_relayed(&t);
    pl_policy_put(t.next);
    return e;
}

static void trust_changed_at(int64_t at_s)
{
    t.since[PL_BELIEF_MACHINES] = copy->accepted + 1;
    t.believed_s = at_s;
}

TEST(only_its_owners_later_grant_changes_a_key)
{
    rows_of(amend, relay);
    ROW(OK, UNCHANGED);
    ROW(GRANT_OWNER, signer = ADMIN);
    ROW(GRANT_OTHER, ALTER(terms.nonce));
    ROW(GRANT_OUTDATED, terms.serial = 2);
    ROW(GRANT_OUTDATED, terms.serial = 3, terms.state = PL_STATE_FROZEN);
    ROW(OK, terms.serial = 3);
    ROW(DENIED, copy->state = PL_STATE_DELETED, copy->ends_s = EARLIEST - 1);
    ROW(OK, trust_changed_at(EARLIEST - 1));
    ROW(KEY_ACCEPT, trust_changed_at(EARLIEST));
    ROW(KEY_ACCEPT, trust_changed_at(EARLIEST - 1), terms.serial = 3);
    ROW(OK, trust_changed_at(EARLIEST), terms.state = PL_STATE_DELETED);
    GIVEN(add_hold(PL_API_HOLD_EVERYTHING));
    CHECK(!pl_copy_is_stopped(v, copy));
    for (enum pl_op op = PL_OP_CREATE; op < PL_OP_COUNT; op++)
        if (pl_op_row(op)->changes)
            CHECK((pl_record_fits(copy, op) == PL_OK) == is_among(op, "activate replicate"));
}

static pl_err update_to(const struct policy_ref *next)
{
    t.record = copy;
    t.call.if_match = PL_LIT("1");
    const pl_err e = pl_prepare_update(&t, &env, pl_policy_text(next->policy));
    pl_policy_put(t.next);
    return e;
}

TEST(an_ordinary_update_neither_adds_nor_removes_a_grant)
{
    rows_of(create, NULL);
    GIVEN(CHECK_ERR(update_to(narrower_policy()), GRANT_REQUIRED));
    GIVEN(privately_owned(), CHECK_ERR(update_to(sign_grant()), GRANT_REQUIRED));
    GIVEN(privately_owned(), CHECK_OK(update_to(narrower_policy())));
}
