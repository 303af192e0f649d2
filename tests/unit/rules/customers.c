/* What the vaults refuse to an operator and to other customers, in whole requests; see
 * docs/review/protocols/customers.md. */
#include "vault/ops/parcel.h"
#include "vault/rebuild/run.h"

#include "customer_world.h"

/* Two of the shares at SELF, PEER, THIRD and FOURTH suffice. TARGET replaces the last vault. */
enum { SHARES = 4, LOST = FOURTH };
#define TARGET UNLISTED

static struct pl_split_terms terms;
static uint8_t share_at[SHARES][1 + 32];
static struct pl_api_descriptor_vault entry_at[SHARES];
static struct pl_api_descriptor descriptor;
static struct pl_span offers[SHARES], offered_keys[SHARES], grant;
static struct pl_api_rebuild run;
static struct pl_api_create creation;
static const char *policy;
static enum person caller;

static struct pl_api_in last_answer(void)
{
    struct pl_arena *scratch = row_memory(sizeof(*scratch));
    *scratch = pl_arena(row_memory(1 << 18), 1 << 18);
    return (struct pl_api_in){.body = answer, .scratch = scratch};
}

static const char *base64(struct pl_span bytes)
{
    char *text = row_memory(PL_B64U_LEN(bytes.n) + 1);
    pl_b64u(text, bytes);
    return text;
}

/* The share's handle, qualified with that customer's key. */
static const char *path_for(enum person owner, unsigned position, const char *rest)
{
    const char *path = edited("/$~$$", "$", base64(PL_ARR(entry_at[position].handle)));
    return edited(edited(path, "$", base64(pl_span(spki_of[owner], PL_HANDLE_BYTES))), "$", rest);
}

static pl_err post(enum vault_name at, enum person who, const char *rest, const char *body)
{
    return request_at(at, who, "POST", path_for(BANK, at == TARGET ? LOST : at, rest),
                      with_quotes(body));
}

/* ---- Creating -------------------------------------------------------------------------------- */

static void split_secret(void)
{
    const struct pl_split points = {.k = 2, .n = SHARES, .x = {1, 2, 3, 4}};
    uint8_t secret[32], coefficients[32], y[SHARES][32];
    start_vaults();
    test_fill(secret, sizeof(secret), 1);
    test_fill(coefficients, sizeof(coefficients), 2);
    CHECK_OK(
        pl_shamir_split((uint8_t *)y, &points, PL_ARR(secret), PL_ARR(coefficients), &w.secrets));
    terms = (struct pl_split_terms){.k = 2, .n = SHARES, .generation = 1, .key_id = {1}};
    for (unsigned i = 0; i < SHARES; i++) {
        SET(terms.origin[i], ID_OF(i));
        share_at[i][0] = points.x[i];
        memcpy(share_at[i] + 1, y[i], sizeof(y[i]));
    }
    policy = banks_policy("", "");
    caller = BANK;
    creation = (struct pl_api_create){.type = "raw_share", .has_share = true};
}

static pl_err create_at(enum vault_name at)
{
    struct pl_api_create m = creation;
    struct pl_share_place place = {.generation = terms.generation};
    struct pl_wr body = row_buffer();
    m.policy = pl_policy_text(policy_from(policy)->policy);
    m.share = m.share.n ? m.share : PL_ARR(share_at[at]);
    m.has_commitment = m.has_generation = m.has_tag = m.has_share;
    m.generation = terms.generation;
    SET(place.vault_id, ID_OF(at));
    CHECK_OK(pl_split_commitment(w.c, m.commitment, &terms, at));
    CHECK_OK(pl_share_tag(w.c, m.tag, PL_ARR(terms.link_secret), &place,
                          (struct pl_share){m.share.p[0], pl_span_sub(m.share, 1, m.share.n - 1)}));
    CHECK_OK(pl_api_write_create(&body, &m));
    PL_TRY(request_at(at, caller, "POST", "", pl_wr_span(&body)));
    const uint8_t *text = memmem(answer.p, answer.n, "\"handle\":\"", 10);
    PL_ASSERT(text);
    return pl_unb64u_exact(entry_at[at].handle, PL_HANDLE_BYTES, pl_span(text + 10, 22));
}

static pl_err create(void) { return create_at(SELF); }

/* APP is to create the share, with a grant that names no vault. */
static void granted_by(enum person signer)
{
    const struct pl_policy *p = policy_from(policy)->policy;
    uint8_t target[1][32], fill[PL_STATEMENT_FILL];
    struct pl_act act = {.op = PL_OP_CREATE, .params.type = PL_KEY_RAW_SHARE};
    struct pl_statement_draft d = {.typ = PL_TYP_GRANT,
                                   .op = PL_OP_CREATE,
                                   .params = &act.params,
                                   .profile_sha256 = pl_policy_profile_sha256(p, 0),
                                   .target = (const uint8_t(*)[32])target,
                                   .targets = 1,
                                   .iat_s = EARLIEST - HOUR,
                                   .exp_s = LATEST + HOUR,
                                   .count = 1};
    struct pl_wr statement = row_buffer();
    test_fill(fill, sizeof(fill), 3);
    SET(d.owner, spki_of[signer]);
    SET(act.params.policy_sha256, pl_policy_sha256(p));
    CHECK_OK(pl_target(w.c, target[0], d.typ, d.nonce, &act));
    CHECK_OK(pl_statement_build(&statement, w.c, &d, fill));
    grant = signed_text(&key_of[signer], pl_typ_word(d.typ), pl_wr_span(&statement));
    creation.has_statements = true;
    creation.statements = (struct pl_spans){&grant, 1};
    caller = APP;
}

static const char *without_customer(void)
{
    const char *text = edited(customer_policy, "'customer':{'acceptance':%," OF_TEAM "},", "");
    text = edited(text, "'v':{", "'v':{'config_root':['" DIGEST("cc") "'],");
    return edited(text, "$", hex_of(BANK));
}

static void of_type(const char *type) { creation = (struct pl_api_create){.type = type}; }

static void of_bytes(size_t n) { creation.share = pl_span(memset(row_memory(n), 1, n), n); }

static void remove_bank(void) { admit(DIGEST("11"), hex_of(CLINIC)); }

static void has_shares(enum vault_name at, enum person customer, uint64_t n)
{
    config.keys_per_owner = 2 * PL_LIMIT_CUSTOMER_SHARES;
    CHECK_OK(pl_map_reserve(&vault_at[at]->owners, spki_of[customer], 0));
    *(uint64_t *)pl_map_put(&vault_at[at]->owners, spki_of[customer]) = n;
}

TEST(a_listed_customer_creates_only_small_shares_under_its_own_policy)
{
    const size_t largest = 1 + pl_packed_bytes(PL_LIMIT_CUSTOMER_SECRET_BYTES);
    rows_of(split_secret, create);
    ROW(OK, UNCHANGED);
    ROW(CREATE_CONSENT, caller = ADMIN);
    ROW(CREATE_CONSENT, caller = CLINIC);
    ROW(CREATE_CONSENT, caller = APP);
    ROW(CREATE_DENIED, remove_bank());
    ROW(CREATE_DENIED, remove_bank(), config.anyone = true);
    ROW(CREATE_DENIED, ALTER(roster->team));
    ROW(CREATE_DENIED, of_type("aes256_gcm"));
    CHECK(refusal_says("only split secrets"));
    ROW(CREATE_DENIED, of_type("aes256_gcm"), policy = without_customer());
    CHECK(refusal_says("only split secrets"));
    ROW(CREATE_DENIED, policy = without_customer());
    CHECK(refusal_says("under a policy with `customer`"));
    ROW(POLICY_WEAK, policy = policy_signed_by(CLINIC, BANK, customer_policy));
    ROW(POLICY_WEAK, policy = banks_policy("'read_policy']", "'export']"));
    ROW(UNLOCK_POLICY, SET(vault_at[SELF]->self.operator_id, config.unlock_id));
    ROW(OK, of_bytes(largest));
    ROW(CREATE_DENIED, of_bytes(largest + 1));
    ROW(OK, has_shares(SELF, BANK, PL_LIMIT_CUSTOMER_SHARES - 1));
    ROW(OWNER_KEYS, has_shares(SELF, BANK, PL_LIMIT_CUSTOMER_SHARES));
    ROW(OK, has_shares(SELF, CLINIC, PL_LIMIT_CUSTOMER_SHARES));
}

TEST(a_customers_grant_serves_one_build_at_any_vault)
{
    rows_of(split_secret, create);
    ROW(OK, granted_by(BANK));
    CHECK_OK(create_at(PEER));
    CHECK_ERR(create_at(PEER), GRANT_USED);
    ROW(GRANT_PROFILE, granted_by(BANK), apps_build = &w.changed_claims);
    ROW(GRANT_PROFILE, granted_by(BANK), apps_build = NULL);
    ROW(GRANT_PROFILE, granted_by(BANK), caller = ADMIN);
    ROW(GRANT_OWNER, granted_by(CLINIC));
    ROW(STATEMENT_TARGET, granted_by(BANK), policy = banks_policy("'use'", "'other'"));
    ROW(STATEMENT_TARGET, policy = without_customer(), granted_by(BANK));
    ROW(CREATE_DENIED, granted_by(BANK), remove_bank());
}

/* ---- The first exchange of cards ------------------------------------------------------------- */

static void describe_shares(void)
{
    struct pl_wr inner = row_buffer(), file = row_buffer();
    CHECK_OK(pl_api_write_descriptor(&inner, &descriptor));
    CHECK_OK(pl_api_write_descriptor_file(
        &file, &(struct pl_api_descriptor_file){.descriptor = pl_wr_span(&inner)}));
    run.descriptor = pl_wr_span(&file);
}

static struct pl_span mark_of(enum person customer)
{
    return with_quotes(pl_customer_mark(spki_of[customer]).text);
}

static void create_shares(void)
{
    static const struct pl_span endpoint = {(const uint8_t *)"vault.invalid:1", 15};
    struct pl_wr split = row_buffer();
    for (enum vault_name i = SELF; i <= FOURTH; i++) {
        entry_at[i] = (struct pl_api_descriptor_vault){
            .certificate = mark_of(BANK), .endpoints = {&endpoint, 1}, .statement = PL_LIT("{}")};
        SET(entry_at[i].vault_id, ID_OF(i));
        CHECK_OK(create_at(i));
        offered_keys[i] = import_offer_at[i];
        offers[i] = PL_LIT("{}");
    }
    descriptor = (struct pl_api_descriptor){.k = terms.k,
                                            .n = SHARES,
                                            .generation = 1,
                                            .key_id = {1},
                                            .name = "data",
                                            .vaults = {entry_at, SHARES}};
    pl_split_terms_write(&split, &terms);
    run = (struct pl_api_rebuild){.split = pl_wr_span(&split),
                                  .has_descriptor = true,
                                  .evidence = {offered_keys, SHARES},
                                  .offers = {offers, SHARES}};
    describe_shares();
}

static pl_err step_at(enum vault_name at, enum pl_api_step step)
{
    struct pl_wr body = row_buffer();
    run.step = step;
    CHECK_OK(pl_api_write_rebuild(&body, &run));
    PL_TRY(request_at(at, caller, "POST", path_for(BANK, at, "/rebuild"), pl_wr_span(&body)));
    if (step == PL_API_STEP_OPEN)
        offers[at] = answer;
    return PL_OK;
}

static void collect_offers(void)
{
    for (enum vault_name i = SELF; i < (run.has_lost ? FOURTH : UNLISTED); i++)
        CHECK_OK(step_at(i, PL_API_STEP_OPEN));
}

static void open_exchange(void)
{
    split_secret();
    create_shares();
    collect_offers();
}

static void change_descriptor(void)
{
    describe_shares();
    collect_offers();
}

static pl_err certify(void) { return step_at(SELF, PL_API_STEP_CERTIFY); }

static pl_err certify_and_activate(void)
{
    PL_TRY(certify());
    return post(SELF, BANK, "/activate", "");
}

static void runs_another_build(struct pl_claims *vault)
{
    struct pl_claims other = w.app_claims;
    other.has_pleiad = true;
    other.pleiad = vault->pleiad;
    SET(other.platform_id, vault->platform_id);
    *vault = other;
}

static void has_operators_root(struct pl_claims *vault)
{
    vault->trust = PL_TRUST_CUSTOM;
    memcpy(vault->name, "custom-ours", sizeof("custom-ours"));
}

/* The first row would fail if the roster decided, since its profile names the configuration. */
static void check_refuses_other_evidence(enum vault_name vault)
{
    struct pl_claims *claims = &claims_at[vault];
    ROW(OK, ALTER(claims->pleiad.config_root));
    ROW(TRANSFER_PROFILE, runs_another_build(claims));
    ROW(TRANSFER_PROFILE, claims->debug = true);
    ROW(TRANSFER_PROFILE, claims->root_of_roster = true);
    ROW(TRANSFER_PROFILE, has_operators_root(claims));
    ROW(TRANSFER_TARGET, claims->pleiad.epoch = 0);
}

static void check_refuses_unaccepted(enum vault_name vault)
{
    check_refuses_other_evidence(vault);
    ROW(TRANSFER_PROFILE, SET(claims_at[vault].pleiad.unlock, config.unlock_id));
}

TEST(a_new_share_is_activated_only_with_its_descriptor_and_accepted_holders)
{
    rows_of(open_exchange, certify_and_activate);
    ROW(OK, UNCHANGED);
    CHECK_OK(request_at(SELF, ADMIN, "GET", path_for(BANK, SELF, "?descriptor"), PL_LIT("")));
    CHECK_BYTES(answer, run.descriptor);
    CHECK_ERR(post(PEER, BANK, "/activate", ""), SHARE_CARDS);
    check_refuses_unaccepted(FOURTH);
    ROW(CEREMONY_SIGNATURE, SET(claims_at[PEER].pleiad.generation.key, peer_line.key));
    ROW(SHARE_CARDS, run.has_descriptor = false, collect_offers());
    ROW(OK, descriptor.name = "other", change_descriptor());
    ROW(CEREMONY_TERMS, descriptor.name = "other", describe_shares(),
        CHECK_OK(step_at(SELF, PL_API_STEP_OPEN)));
    ROW(SHARE_CARDS, ALTER(descriptor.key_id), change_descriptor());
    ROW(SHARE_CARDS, ALTER(descriptor.bound), change_descriptor());
    ROW(SHARE_CARDS, descriptor.k++, change_descriptor());
    ROW(SHARE_CARDS, ALTER(entry_at[FOURTH].vault_id), change_descriptor());
    ROW(SHARE_CARDS, ALTER(entry_at[FOURTH].handle), describe_shares(),
        ALTER(entry_at[FOURTH].handle), collect_offers());
    ROW(SHARE_CARDS, entry_at[FOURTH].certificate = mark_of(CLINIC), change_descriptor());
    rows_of(split_secret, certify);
    ROW(OK, terms.k = SHARES - 1, create_shares(), collect_offers());
    ROW(SHARE_CARDS, terms.k = SHARES, create_shares(), collect_offers());
}

/* ---- An active share ------------------------------------------------------------------------- */

static void activate_shares(void)
{
    open_exchange();
    for (enum vault_name i = SELF; i <= FOURTH; i++) {
        CHECK_OK(step_at(i, PL_API_STEP_CERTIFY));
        CHECK_OK(post(i, BANK, "/activate", ""));
    }
}

static pl_err get(enum person who, const char *path)
{
    return request_at(SELF, who, "GET", path, PL_LIT(""));
}

TEST(a_later_exchange_keeps_the_descriptor)
{
    rows_of(activate_shares, certify);
    begin_row();
    const struct pl_span first = run.descriptor;
    caller = ADMIN;
    descriptor.name = "other";
    change_descriptor();
    CHECK_OK(certify());
    CHECK_OK(get(BANK, path_for(BANK, SELF, "?descriptor")));
    CHECK_BYTES(answer, first);
}

static bool is_listed_for(enum person who)
{
    return CHECK_OK(get(who, "")) &&
           pl_span_contains(answer, base64(PL_ARR(entry_at[SELF].handle)));
}

static pl_err hand_over(enum person who)
{
    struct pl_api_transfer m = {.offer = import_offer_at[TARGET]};
    struct pl_wr body = row_buffer();
    SET(m.vault_id, ID_OF(TARGET));
    CHECK_OK(pl_api_write_transfer(&body, &m));
    return request_at(SELF, who, "POST", path_for(BANK, SELF, "/hand_over"), pl_wr_span(&body));
}

TEST(only_the_customer_and_its_build_get_a_share)
{
    rows_of(activate_shares, NULL);
    begin_row();
    for (enum person who = ADMIN; who < PEOPLE; who++) {
        const bool reads = who == BANK || who == APP;
        const bool inspects = reads || who == ADMIN || who == OTHER_ADMIN || who == MAINTAINER;
        CHECK(pl_err_code(post(SELF, who, "/export", "")) == (reads ? PL_E_OK : PL_E_DENIED));
        CHECK(pl_err_code(get(who, path_for(BANK, SELF, "?descriptor"))) ==
              (inspects ? PL_E_OK : PL_E_DENIED));
        CHECK(is_listed_for(who) == inspects);
    }
    CHECK_ERR(request_at(SELF, ADMIN, "DELETE", path_for(BANK, SELF, ""), PL_LIT("")), DENIED);
    CHECK_ERR(post(SELF, ADMIN, "/freeze", ""), DENIED);
    SET(listed_vaults[FOURTH].vault_id, ID_OF(TARGET));
    CHECK_ERR(hand_over(ADMIN), DENIED);
    CHECK_ERR(hand_over(BANK), TRANSFER_PROFILE);
    succeeds(SELF, TARGET);
    CHECK_ERR(hand_over(ADMIN), TRANSFER_PROFILE);
    CHECK(refusal_says("never handed over"));
    remove_bank();
    CHECK_OK(post(SELF, APP, "/export", ""));
}

/* It skips the exchange of cards. */
static void create_active_share(void)
{
    NEED(CHECK_OK(create()));
    pl_vault_find(vault_at[SELF], entry_at[SELF].handle)->state = PL_STATE_ACTIVE;
}

/* ADMIN may describe each of these shares. */
static pl_err find_as_banks(void)
{
    create_active_share();
    CHECK_OK(get(ADMIN, edited("/$", "$", base64(PL_ARR(entry_at[SELF].handle)))));
    return get(ADMIN, path_for(BANK, SELF, ""));
}

static const char *teams_own_policy(void)
{
    const char *text = edited(team_policy, ",'apps/*'", "");
    text = edited(text, "'recoverable':true,'replicas':3", "");
    return edited(
        text,
        ",'apps':{'billing':{'kind':'tee','profiles':['v1']}}},'profiles':{'v1':{" PROGRAM(
            "aa") "}}",
        "}");
}

static void anybody_creates(void)
{
    config.anyone = true;
    config.anyone_keys = 10;
}

TEST(a_qualified_handle_finds_only_that_customers_share)
{
    rows_of(split_secret, find_as_banks);
    ROW(OK, UNCHANGED);
    ROW(OK, granted_by(BANK));
    ROW(DENIED, caller = CLINIC, policy = policy_signed_by(CLINIC, CLINIC, customer_policy));
    CHECK_OK(get(ADMIN, path_for(CLINIC, SELF, "")));
    ROW(DENIED, caller = ADMIN, policy = teams_own_policy());
    ROW(DENIED, anybody_creates(), policy = without_customer());
}

static pl_err stage(const char *app, const char *profile)
{
    const char *body = "{'document':{'app':'$','name':'v2','profile':{$},'typ':'pleiad-staged-1'}}";
    struct pl_wr canonical = row_buffer();
    CHECK_OK(pl_jcs(&canonical, with_quotes(edited(edited(body, "$", app), "$", profile))));
    CHECK_OK(pl_sha256_one(w.c, t.call.staged, pl_json_member(pl_wr_span(&canonical), "document")));
    return request_at(SELF, ADMIN, "POST", path_for(BANK, SELF, "/profiles"),
                      pl_wr_span(&canonical));
}

static pl_err promote(enum person who)
{
    return post(SELF, who, edited("/profiles/$/promote", "$", base64(PL_ARR(t.call.staged))), "");
}

TEST(the_operator_only_stages_an_applications_sound_build)
{
    rows_of(activate_shares, NULL);
    begin_row();
    CHECK_ERR(stage("@vault", PROGRAM("ac")), POLICY_WEAK);
    CHECK(refusal_says("that the owner has accepted"));
    CHECK_ERR(stage("db", PROGRAM("ab") ",'debug':true"), POLICY_WEAK);
    CHECK(refusal_says("debug mode"));
    CHECK_OK(stage("db", PROGRAM("ab")));
    apps_build = &w.changed_claims;
    CHECK_ERR(promote(ADMIN), DENIED);
    CHECK_ERR(promote(MAINTAINER), DENIED);
    CHECK_ERR(post(SELF, APP, "/export", ""), DENIED);
    CHECK_OK(promote(BANK));
    CHECK_OK(post(SELF, APP, "/export", ""));
}

static pl_err update(void)
{
    struct pl_wr body = row_buffer();
    const struct pl_api_update m = {.policy = pl_policy_text(policy_from(policy)->policy)};
    CHECK_OK(pl_api_write_update(&body, &m));
    return request_at(SELF, caller, "PUT", path_for(BANK, SELF, "/policy"), pl_wr_span(&body));
}

static void create_private_share(void)
{
    split_secret();
    anybody_creates();
    policy = without_customer();
    create_active_share();
}

static pl_err update_private_share(void)
{
    const char *path = edited("/$/policy", "$", base64(PL_ARR(entry_at[SELF].handle)));
    return request_at(SELF, BANK, "PUT", path, with_quotes(edited("{'policy':$}", "$", policy)));
}

TEST(no_update_changes_whose_share_it_is)
{
    const char *other_team = "'team':'" DIGEST("7f") "'";
    rows_of(activate_shares, update);
    ROW(OK, policy = banks_policy("'use'", "'other'"));
    ROW(DENIED, policy = banks_policy("'use'", "'other'"), caller = ADMIN);
    ROW(DENIED, policy = policy_signed_by(CLINIC, BANK, customer_policy), caller = CLINIC);
    ROW(POLICY_WEAK, policy = policy_signed_by(CLINIC, BANK, customer_policy));
    ROW(POLICY_WEAK, policy = banks_policy("'transfer':{'by':['auditors/operator']",
                                           "'transfer':{'by':['owner/*']"));
    CHECK(refusal_says("no lost share could be rebuilt"));
    ROW(OWNER_CONSENT, policy = policy_signed_by(CLINIC, CLINIC, customer_policy));
    ROW(POLICY_WEAK, policy = without_customer());
    CHECK(refusal_says("adds or removes `customer`"));
    ROW(POLICY_WEAK,
        policy = policy_signed_by(
            BANK, BANK, edited(edited(customer_policy, OF_TEAM, other_team), OF_TEAM, other_team)));
    ROW(POLICY_WEAK, policy = banks_policy("'read_policy']", "'read_policy','export']"));
    ROW(POLICY_WEAK, policy = edited(policy, DIGEST("ab"), DIGEST("ac")));
    rows_of(create_private_share, update_private_share);
    ROW(OK, policy = edited(policy, "'use'", "'other'"));
    ROW(POLICY_WEAK, policy = banks_policy("", ""));
}

/* ---- Rebuilding ------------------------------------------------------------------------------ */

static void replace_vault(void)
{
    activate_shares();
    SET(listed_vaults[FOURTH].vault_id, ID_OF(TARGET));
    succeeds(FOURTH, TARGET);
    offered_keys[LOST] = import_offer_at[TARGET];
    offers[LOST] = PL_LIT("{}");
    run.has_descriptor = false;
    run.has_lost = run.has_helpers = true;
    run.lost = LOST;
    run.helpers = 1 << SELF | 1 << PEER;
    caller = MAINTAINER;
}

static pl_err open_rebuild(void) { return step_at(SELF, PL_API_STEP_OPEN); }

static void offer_shares(void)
{
    replace_vault();
    collect_offers();
}

static pl_err deal(void) { return step_at(PEER, PL_API_STEP_DEAL); }

/* The share gets this policy without any check, as if its vault were broken. */
static void hold_under(enum vault_name at, const char *text)
{
    struct policy_ref *held = pl_vault_find(vault_at[at], entry_at[at].handle)->policy;
    struct policy_ref *other = policy_from(text);
    struct pl_policy *was = held->policy;
    held->policy = other->policy;
    other->policy = was;
}

TEST(a_holder_rebuilds_only_among_vaults_that_the_customer_accepts)
{
    rows_of(replace_vault, open_rebuild);
    check_refuses_unaccepted(TARGET);
    check_refuses_unaccepted(PEER);
    check_refuses_unaccepted(THIRD);
    ROW(OK, caller = ADMIN);
    ROW(DENIED, caller = CLINIC);
    ROW(SHARE_CARDS, remove_bank());
    rows_of(offer_shares, deal);
    check_refuses_other_evidence(TARGET);
    ROW(UNLOCK_POLICY, SET(claims_at[TARGET].pleiad.unlock, config.unlock_id));
    check_refuses_unaccepted(SELF);
    check_refuses_unaccepted(THIRD);
}

/* TARGET has no share yet, and the other holders only bring their cards up to date. */
static void open_exchange_with_successor(void)
{
    replace_vault();
    run.has_lost = run.has_helpers = false;
    for (enum vault_name i = SELF; i <= THIRD; i++)
        CHECK_OK(step_at(i, PL_API_STEP_OPEN));
}

TEST(only_its_verified_evidence_leaves_a_successor_out_of_a_run)
{
    rows_of(open_exchange_with_successor, certify);
    ROW(OK, UNCHANGED);
    ROW(OK, runs_another_build(&claims_at[TARGET]));
    ROW(TRANSFER_TARGET, offered_keys[LOST] = PL_LIT("{}"));
    ROW(TRANSFER_TARGET, offered_keys[LOST] = import_offer_at[THIRD]);
    ROW(TRANSFER_PROFILE, runs_another_build(&claims_at[THIRD]));
}

/* With `error`, the first helper contributes a wrong value. */
static void make_parcel(uint8_t error)
{
    struct pl_api_contribution first;
    struct pl_api_transferred last;
    NEED(CHECK_OK(deal()));
    struct pl_api_in in = last_answer();
    NEED(CHECK_OK(pl_api_read_contribution(&first, &in)));
    uint8_t *data = memcpy(row_memory(first.data.n), first.data.p, first.data.n);
    run.notes = pl_span(data, first.data.n - 32);
    run.sum = pl_span(data + run.notes.n, 32);
    data[run.notes.n] ^= error;
    run.has_sum = run.has_notes = true;
    NEED(CHECK_OK(step_at(SELF, PL_API_STEP_DEAL)));
    run.has_sum = run.has_notes = false;
    in = last_answer();
    NEED(CHECK_OK(pl_api_read_transferred(&last, &in)));
    creation = (struct pl_api_create){.has_ceremony = true,
                                      .has_parcel = true,
                                      .parcel = last.parcel,
                                      .policy = last.policy,
                                      .has_source = true,
                                      .source = import_offer_at[SELF],
                                      .type = last.type,
                                      .has_voucher = last.has_voucher,
                                      .voucher = last.voucher};
}

static void seal_parcel(void)
{
    offer_shares();
    make_parcel(0);
}

static void all_hold_under(const char *text)
{
    for (enum vault_name i = SELF; i <= THIRD; i++)
        hold_under(i, text);
    collect_offers();
    make_parcel(0);
}

static pl_err deliver(void)
{
    struct pl_wr ceremony = row_buffer(), body = row_buffer();
    CHECK_OK(pl_api_write_rebuild(&ceremony, &run));
    creation.ceremony = pl_wr_span(&ceremony);
    CHECK_OK(pl_api_write_create(&body, &creation));
    return request_at(TARGET, caller, "POST", "", pl_wr_span(&body));
}

TEST(a_target_takes_only_what_accepted_holders_have_rebuilt)
{
    rows_of(seal_parcel, deliver);
    ROW(OK, UNCHANGED);
    CHECK_OK(post(TARGET, APP, "/export", ""));
    CHECK(pl_span_contains(answer, base64(PL_ARR(share_at[LOST]))));
    CHECK_OK(request_at(TARGET, BANK, "GET", path_for(BANK, LOST, "?descriptor"), PL_LIT("")));
    CHECK_BYTES(answer, run.descriptor);
    check_refuses_unaccepted(SELF);
    check_refuses_unaccepted(PEER);
    check_refuses_unaccepted(THIRD);
    ROW(OK, has_shares(TARGET, BANK, PL_LIMIT_CUSTOMER_SHARES));
    ROW(UNLOCK_POLICY, SET(vault_at[TARGET]->self.operator_id, config.unlock_id));
    ROW(CREATE_DENIED, remove_bank());
    ROW(CREATE_DENIED, caller = CLINIC);
    ROW(PARCEL, creation.has_ceremony = false);
    ROW(PARCEL, creation.has_source = false);
    ROW(PARCEL, creation.has_voucher = false);
    ROW(CEREMONY_SIGNATURE, offers[THIRD] = PL_LIT("{}"));
    ROW(SHARE_TAG, make_parcel(1));
    ROW(OK, all_hold_under(banks_policy("'use'", "'other'")));
    ROW(POLICY_WEAK, all_hold_under(policy_signed_by(CLINIC, BANK, customer_policy)));
    ROW(POLICY_WEAK, all_hold_under(edited(edited(customer_policy, "%", "{}"), "$", hex_of(BANK))));
    ROW(PARCEL, hold_under(THIRD, banks_policy("'use'", "'other'")),
        CHECK_OK(step_at(THIRD, PL_API_STEP_OPEN)));
}

/* ---- Forged parcels -------------------------------------------------------------------------- */

static struct pl_wr contents; /* of the last helper's parcel */

static void open_parcel(void)
{
    seal_parcel();
    const struct pl_env there = env_of(TARGET);
    struct pl_rd in = pl_rd(creation.parcel);
    struct parcel_binding bound;
    struct pl_span plain;
    uint8_t digest[PL_SHA256_BYTES];
    CHECK_OK(pl_sha256_one(w.c, digest, creation.policy));
    pl_parcel_bind(&bound, ID_OF(TARGET), digest);
    struct sealed_import import = {.kem = PL_HPKE_X25519, .binding = bound.hpke};
    import.not_after_s = (int64_t)pl_rd_be64(&in);
    import.sealed = pl_rd_bytes(&in, pl_rd_left(&in));
    contents = row_buffer();
    NEED(CHECK_OK(pl_import_unseal(&plain, &t, &there, &import)));
    pl_wr_bytes(&contents, plain);
    pl_arena_release(&w.secrets, 0);
    policy = memcpy(row_memory(creation.policy.n + 1), creation.policy.p, creation.policy.n);
}

static void replace_all(const char *was, const char *is)
{
    PL_ASSERT(strlen(was) == strlen(is) && pl_span_contains(pl_wr_span(&contents), was));
    for (uint8_t *at; (at = memmem(contents.p, contents.n, was, strlen(was)));)
        memcpy(at, is, strlen(was));
}

/* What remains is the parcel of an ordinary hand-over. */
static void omit_cards(void)
{
    struct coder k = {.r = pl_rd(pl_wr_span(&contents))};
    pl_code_parcel(&k, &(struct parcel){.frozen = false});
    pl_code_parcel_version(&k, &(struct parcel_version){.number = 0});
    contents.n -= pl_rd_left(&k.r);
    creation.has_ceremony = false;
}

/* SELF seals the contents again under `policy`, and vouches for them as a broken vault would. */
static pl_err deliver_forgery(void)
{
    struct pl_api_transferred forged;
    t.record = pl_vault_find(vault_at[SELF], entry_at[SELF].handle);
    t.policy = t.record->policy;
    t.transfer.offer = import_offer_at[TARGET];
    t.document = row_buffer();
    pl_wr_bytes(&t.document, pl_policy_text(policy_from(policy)->policy));
    SET(t.act.params.to_vault, ID_OF(TARGET));
    PL_TRY(pl_transfer_verify_target(&t, &env));
    PL_TRY(pl_parcel_send(&t, &env, &(struct permit){.record = t.record}, pl_wr_span(&contents),
                          &output));
    answer = pl_wr_span(&output);
    struct pl_api_in in = last_answer();
    PL_TRY(pl_api_read_transferred(&forged, &in));
    creation.parcel = forged.parcel;
    creation.policy = forged.policy;
    creation.voucher = forged.voucher;
    return deliver();
}

static void claimed_by_clinic(void)
{
    policy = policy_signed_by(CLINIC, CLINIC, customer_policy);
    caller = CLINIC;
}

TEST(a_target_refuses_a_parcel_that_differs_from_the_offers)
{
    rows_of(open_parcel, deliver_forgery);
    ROW(OK, UNCHANGED);
    ROW(PARCEL, replace_all("\"data\"", "\"logs\""));
    CHECK(refusal_says("does not match the holders' offers"));
    ROW(PARCEL, policy = edited(policy, DIGEST("aa"), DIGEST("ab")));
    CHECK(refusal_says("does not match the holders' offers"));
    ROW(PARCEL, omit_cards());
    CHECK(refusal_says("only by a rebuild"));
    ROW(PARCEL, omit_cards(), creation.has_ceremony = true);
}

TEST(another_customer_cannot_take_a_shares_handle_with_a_parcel)
{
    rows_of(open_parcel, deliver_forgery);
    ROW(PARCEL, claimed_by_clinic());
    ROW(PARCEL, claimed_by_clinic(), replace_all(hex_of(BANK), hex_of(CLINIC)));
    CHECK(refusal_says("does not match the holders' offers"));
    ROW(PARCEL, claimed_by_clinic(), omit_cards());
    CHECK(refusal_says("only by a rebuild"));
    ROW(CREATE_DENIED, caller = CLINIC, omit_cards(),
        policy = edited(without_customer(), hex_of(BANK), hex_of(CLINIC)));
}

static void replace_vaults_builds(void)
{
    replace_vault();
    for (enum vault_name i = SELF; i < VAULTS; i++)
        runs_another_build(&claims_at[i]);
}

TEST(an_acceptance_serves_only_the_builds_that_it_names)
{
    const char *other = PROGRAM("aa");
    rows_of(replace_vaults_builds, deliver);
    ROW(OK, all_hold_under(banks_policy(PROGRAM("ab"), other)));
    ROW(POLICY_WEAK, all_hold_under(edited(banks_policy("", ""), PROGRAM("ab"), other)));
}
