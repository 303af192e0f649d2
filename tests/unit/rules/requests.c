/* Whole requests to a team's vault, which show that each of them passes through the rules. */
#include "lagging.h"

static const char *method, *path, *body;
static struct pl_span idempotency_key;
static void (*meanwhile)(void); /* runs between the preparation and the decision */

static void posts(const char *tail, const char *json)
{
    char handle[PL_B64U_LEN(PL_HANDLE_BYTES) + 1];
    pl_b64u(handle, PL_ARR(copy->handle));
    method = "POST";
    path = edited(edited("/v1/keys/@$", "$", tail), "@", handle);
    body = json;
}

static void deletes(void)
{
    posts("", "");
    method = "DELETE";
}

static const char *policy_text(const struct policy_ref *policy)
{
    const struct pl_span text = pl_policy_text(policy->policy);
    return memcpy(row_memory(text.n + 1), text.p, text.n);
}

static void creates(const char *fields)
{
    posts("", edited(edited("{'policy':@,$}", "$", fields), "@", policy_text(t.policy)));
    path = "/v1/keys";
}

static pl_err run_turn(void)
{
    uint64_t wait;
    PL_TRY(pl_turn_prepare(w.turn, &env));
    if (meanwhile)
        meanwhile();
    PL_TRY(pl_turn_commit(v, w.turn, &w.log, &wait));
    output.n = 0;
    return pl_turn_finish(w.turn, &env, &output, &w.status);
}

/* Afterwards, `copy` is the vault's newest key. */
static pl_err send(void)
{
    struct pl_call call = {
        .body = with_quotes(body), .if_match = PL_LIT("1"), .idempotency_key = idempotency_key};
    test_fill(env.entropy, sizeof(env.entropy), ++w.seed << 32);
    PL_TRY(pl_call_route(&call, pl_span_str(method), pl_span_str(path)));
    pl_turn_begin(v, w.turn, &call, &t.peer);
    const pl_err e = run_turn();
    pl_turn_end(v, w.turn);
    CHECK(pl_order_newest(&v->order, &copy, 1) == 1);
    return e;
}

bool is_answered(void) { return send() == PL_OK; }
static void done(void) { CHECK_OK(send()); }

static const char *usable_policy(void)
{
    return edited(
        edited(team_policy, "'mac'", "'wrap','unwrap','rotate'"), "'narrow'",
        "'operations':{'by':['owner/*']},'vault_profiles':{'by':['owner/*']}," CREATOR_DELETES);
}

static void creates_under(const char *policy)
{
    t.policy = policy_from(policy);
    SET(approved_policies[1].sha256, t.policy->common);
    creates("'type':'aes256_gcm'");
}

static void create_key(void)
{
    meanwhile = NULL;
    idempotency_key = PL_LIT("");
    roster->m.quorum = 1;
    as(CREATOR);
    creates_under(usable_policy());
}

TEST(a_creation_needs_a_role_room_and_a_policy_that_fits_the_vault)
{
    rows_of(create_key, send);
    ROW(OK, config.keys_max = 2);
    ROW(VAULT_FULL, config.keys_max = 1);
    ROW(OWNER_KEYS, done(), config.keys_per_owner = 1);
    ROW(CREATE_DENIED, as(OUTSIDER));
    ROW(TEAM_ROLE, as(MAINTAINER));
    ROW(CREATE_DENIED, creates_under(edited(team_policy, QUORUM, SOME_KEY)));
    ROW(UNLOCK_POLICY,
        creates_under(edited(team_policy, "'ours':{'team':'7e", "'ours':{'team':'7f")));
    ROW(SUSPENDED, suspend(CREATOR));
    ROW(SUSPENDED, add_hold(PL_API_HOLD_EVERYTHING));
    ROW(OK, as(APP));
    ROW(TEAM_CONSENT, as(APP), add_hold(PL_API_HOLD_BUILD));
    ROW(JSON_MISSING, creates("'type':'raw_share'"));
    ROW(USE_MEMBER, creates("'import':{},'ticket':'AA','type':'aes256_gcm'"));
    ROW(USE_MEMBER, creates("'ceremony':{},'parcel':'AA','type':'aes256_gcm'"));
    ROW(USE_MEMBER, creates("'exportable':true,'parcel':'AA','type':'aes256_gcm'"));
    ROW(TICKET, creates("'ticket':'AA','type':'aes256_gcm'"));
}

static void wraps(void) { posts("/wrap", "{'data':'AA'}"); }

static void use_key(void)
{
    create_key();
    done();
    posts("/activate", "");
    done();
    wraps();
}

void repeat_use(void)
{
    use_key();
    idempotency_key = PL_LIT("once");
    done();
}

static void after(enum person who, const char *tail, const char *json)
{
    as(who);
    posts(tail, json);
    done();
    as(CREATOR);
    wraps();
}

static void suspend_creator(void) { suspend(CREATOR); }
static void retire_build(void) { add_hold(PL_API_HOLD_BUILD); }
static void change_roster(void)
{
    v->rosters.roster[0] = memcpy(row_memory(sizeof(*roster)), roster, sizeof(*roster));
}
static void change_config(void)
{
    v->config = memcpy(row_memory(sizeof(config)), &config, sizeof(config));
}

TEST(a_restriction_counts_even_for_a_request_that_is_already_prepared)
{
    rows_of(use_key, send);
    ROW(OK, as(APP));
    ROW(DENIED, as(APP), retire_build());
    ROW(TURN_AGAIN, as(APP), meanwhile = retire_build);
    ROW(SUSPENDED, meanwhile = suspend_creator);
    ROW(TURN_AGAIN, meanwhile = change_roster);
    ROW(TURN_AGAIN, meanwhile = change_config);
}

static void freeze_again(void)
{
    struct change ch = {
        .kind = PL_ENTRY_FREEZE, .op = PL_OP_FREEZE, .now = env.now, .has_handle = true};
    SET(ch.handle, copy->handle);
    CHECK_OK(pl_vault_make(v, &w.log, &ch, true));
}

static void approve_and_freeze_again(void)
{
    w.turn->statements = 1;
    freeze_again();
}

static void unfreeze_key(void)
{
    use_key();
    roster->numbered_holds = true;
    as(ADMIN);
    posts("/freeze", "");
    done();
    posts("/unfreeze", "");
}

TEST(an_approved_unfreeze_is_judged_again_after_a_further_freeze)
{
    rows_of(unfreeze_key, send);
    ROW(OK, meanwhile = freeze_again);
    ROW(TURN_AGAIN, meanwhile = approve_and_freeze_again);
}

/* The vault unseals a replica's secret to prepare its next version. */
static bool was_unsealed;
static void note_unsealing(void) { was_unsealed = w.turn->sealed.n > 0; }
static void end_suspension(void) { note_unsealing(), v->holds.everything = false; }

static void rotate_replica(void)
{
    use_key();
    copy->birth.typed.replicated = true;
    posts("/rotate", "");
    meanwhile = note_unsealing;
}

TEST(a_hold_keeps_a_rotation_from_unsealing_and_the_commit_decides)
{
    rows_of(rotate_replica, send);
    ROW(OK, UNCHANGED);
    CHECK(was_unsealed);
    ROW(SUSPENDED, suspend(CREATOR));
    CHECK(!was_unsealed);
    ROW(REPLICA_LAGS, add_hold(PL_API_HOLD_FROZEN));
    CHECK(!was_unsealed);
    ROW(SUSPENDED, meanwhile = suspend_creator);
    ROW(TURN_AGAIN, add_hold(PL_API_HOLD_EVERYTHING), meanwhile = end_suspension);
    CHECK(!was_unsealed && copy->birth.typed.versions == 1);
    CHECK_OK(send());
    CHECK(was_unsealed && copy->birth.typed.versions == 2);
}

static void updates(const char *policy)
{
    posts("/policy", edited("{'policy':@}", "@", policy));
    method = "PUT";
}

TEST(holds_and_reserved_acts_follow_a_keys_changes)
{
    rows_of(use_key, send);
    ROW(REPLICA_LAGS, add_hold(PL_API_HOLD_FROZEN));
    ROW(OK, add_hold(PL_API_HOLD_FROZEN), after(ADMIN, "/freeze", ""),
        after(ADMIN, "/unfreeze", ""));
    ROW(OK, deletes(), done(), posts("/destroy", ""));
    ROW(TEAM_ROLE, after(ADMIN, "/freeze", ""), deletes());
    ROW(TEAM_ROLE, after(ADMIN, "/freeze", ""), as(ADMIN), deletes(), done(), as(CREATOR),
        posts("/destroy", ""));
    ROW(STATE, after(ADMIN, "/freeze", ""), posts("/rotate", ""));
    ROW(OK, as(ADMIN), updates(edited(usable_policy(), ",'rotate'", "")));
    ROW(DENIED, as(MAINTAINER), updates(edited(usable_policy(), ",'rotate'", "")));
    ROW(DENIED, as(MAINTAINER), posts("/freeze", ""));
    ROW(UNLOCK_POLICY, as(ADMIN), updates(edited(usable_policy(), "'ours':{" OF_TEAM "}", "")));
}

TEST(a_use_takes_only_the_fields_and_the_connection_that_it_may)
{
    rows_of(use_key, send);
    ROW(OK, config.post_quantum = t.peer.post_quantum = true);
    ROW(TLS_POST_QUANTUM, config.post_quantum = true);
    ROW(OK, copy->birth.typed.wraps = (UINT64_C(1) << 32) / 3 - 1);
    CHECK_ERR(send(), KEY_WRAP_LIMIT);
    ROW(OK, posts("/wrap", "{'data':'AA','raw':true}"));
    ROW(USE_MEMBER, posts("/wrap", "{'data':'AA','iv':'AAAAAAAAAAAAAAAA','raw':true}"));
    ROW(USE_MEMBER, posts("/wrap", "{'data':'AA','iv':'AAAAAAAAAAAAAAAA'}"));
    ROW(USE_MEMBER, posts("/wrap", "{'data':'AA','scheme':'pkcs1'}"));
    ROW(USE_MEMBER, posts("/unwrap", "{'data':'AA','iv':'AA','keep':'wrapped_blob'}"));
    ROW(USE_MEMBER, posts("/sign", "{'data':'AA','digest':'" DIGEST("AA") "'}"));
    ROW(USE_MEMBER, posts("/rotate", "{'min_version':1,'version':2}"));
    ROW(KEY_THRESHOLD, copy->birth.typed.threshold = true);
}

static struct pl_config next;

static void offer_next_config(void)
{
    next = config;
    next.serial++;
    ALTER(next.root);
    SET(next.replaces, config.root);
    roster->m.has_config = true;
    SET(roster->m.config, next.root);
}

static pl_err adopt_config(void) { return pl_vault_may_adopt(&(bool){false}, v, w.c, &next); }

TEST(a_teams_vault_adopts_only_the_configuration_that_its_roster_names)
{
    rows_of(offer_next_config, adopt_config);
    ROW(OK, UNCHANGED);
    ROW(CONFIG_AUTHORITY, ALTER(roster->m.config));
    ROW(CONFIG_AUTHORITY, roster->m.has_config = false);
    ROW(CONFIG_AUTHORITY, ALTER(roster->m.config), v->config = NULL);
    ROW(CONFIG_VAULTS, ALTER(next.witness[SELF].log.pub));
}

/* The creator has derived a child from a new seed, and now asks the vault to keep it. */
/* Replaces the @ by a member of the last answer. */
static const char *with_answer(const char *text, const char *member)
{
    const struct pl_span value = pl_json_member(pl_wr_span(&output), member);
    return edited(text, "@", memcpy(row_memory(value.n + 1), value.p, value.n));
}

void redeem_ticket(void)
{
    create_key();
    creates_under(edited(team_policy, "'mac'", "'derive','keep'"));
    creates("'type':'bip32_seed'");
    done();
    after(CREATOR, "/activate", "");
    after(CREATOR, "/derive", "{'keep':'secp256k1','path':'m/0'}");
    creates(with_answer("'ticket':@,'type':'secp256k1'", "ticket"));
}

static void store_blob(void)
{
    create_key();
    done();
    after(CREATOR, "/activate", "");
    after(CREATOR, "/wrap", "{'data':'AAAA'}");
    after(CREATOR, "/unwrap", with_answer("{'data':@,'keep':'wrapped_blob'}", "data"));
    creates(with_answer("'ticket':@,'type':'wrapped_blob'", "ticket"));
}

TEST(a_ticket_ends_with_any_restriction_of_its_parent)
{
    rows_of(redeem_ticket, send);
    ROW(OK, UNCHANGED);
    ROW(TICKET_PARENT, pl_policy_put(copy->policy), copy->policy = narrower_policy());
    ROW(TICKET_PARENT, copy->state = PL_STATE_FROZEN);
    ROW(TICKET_PARENT, copy->accepted = 0);
    ROW(TICKET_PARENT, add_hold(PL_API_HOLD_FROZEN));
    v->holds.at[0]->freed[0] = copy->born;
    CHECK_OK(send());
    ROW(SUSPENDED, add_hold(PL_API_HOLD_EVERYTHING));
    ROW(SUSPENDED, suspend(CREATOR));
    ROW(REPLICA_LAGS, v->holds.incomplete = true);
    rows_of(store_blob, send);
    ROW(OK, UNCHANGED);
    ROW(TICKET_PARENT, copy->state = PL_STATE_FROZEN);
    ROW(TICKET_PARENT, add_hold(PL_API_HOLD_FROZEN));
}
