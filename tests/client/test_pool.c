/* Which idle connection a later call may use. The links are doubles. */
#include "client/hsm/pool.h"
#include "client/identity/signing_key.h"
#include "private/connections.h"
#include "tests/client/rows.h"

#include <stdio.h>
#include <string.h>
#include <unistd.h>

enum { SECOND_MS = 1000, MINUTE_MS = 60 * SECOND_MS, HOUR_MS = 60 * MINUTE_MS };

static struct pl_link {
    const struct pl_link_events *events;
    void *user;
    uint64_t waited_ms;
    bool has_unsent, is_closed_by_peer, is_closing, is_disowned, has_forgotten, is_gone;
} link_double;
static pl_err evidence;
static pid_t process;

/* The app that has made the connection is client.app, and `later` wants one. */
static struct pl_app later;
static struct pl_trust_set trust[2];
static struct pl_priv client_key[2], owner_key[2];
static struct pl_fan making, taking;
static struct pl_vc made, wanted;
static max_align_t device;

MOCK(pl_err, pl_session_match,
     (const struct pl_claims *, struct pl_session_profiles, struct pl_interval, size_t *))
{
    return evidence;
}

MOCK(pid_t, getpid, (void)) { return process; }

MOCK(void, pl_link_hand_over, (struct pl_link * l, const struct pl_link_events *events, void *user))
{
    l->events = events;
    l->user = user;
}

MOCK(void *, pl_link_user, (const struct pl_link *l)) { return l->user; }
MOCK(bool, pl_link_settle, (struct pl_link * l)) { return !l->has_unsent && !l->is_closing; }
MOCK(void, pl_link_move, (struct pl_link *, struct pl_client *, unsigned)) {}
MOCK(void, pl_link_forget_requests, (struct pl_link * l)) { l->has_forgotten = true; }
MOCK(uint64_t, pl_link_waited_ms, (const struct pl_link *l)) { return l->waited_ms; }
MOCK(void, pl_link_close, (struct pl_link * l)) { l->is_closing = true; }
MOCK(void, pl_link_disown, (struct pl_link * l)) { l->is_closing = l->is_disowned = true; }

MOCK(void, pl_link_step, (struct pl_link * l))
{
    l->is_gone = l->is_closing || l->is_closed_by_peer;
    if (l->is_gone)
        l->events->on_closed(l, PL_OK);
}

static void leave(void)
{
    pl_pool_leave(&client.app);
    pl_pool_leave(&later);
}

static void set_up_app(struct pl_app *app, size_t i)
{
    trust[i] = (struct pl_trust_set){
        .roots = {.n = 1, .root = {{PL_TEE_SGX, PL_TRUST_CUSTOM, "lab", PL_LIT("a key")}}}};
    client_key[i] = owner_key[i] = (struct pl_priv){.type = PL_PUB_P256};
    app->crypto = client.app.crypto;
    app->trust = &trust[i];
    app->key = &client_key[i];
}

/* Two apps of one member, the first of which has a bound connection. */
static void begin(void)
{
    leave();
    client_reset();
    client.anchor.profiles = 1;
    client.roster.annex_sha256 = NULL;
    later = (struct pl_app){};
    set_up_app(&client.app, 0);
    set_up_app(&later, 1);
    CHECK_OK(pl_pool_join(&client.app, NULL));
    CHECK_OK(pl_pool_join(&later, &client.app));
    link_double = (struct pl_link){};
    evidence = PL_OK;
    process = 1;
    making = (struct pl_fan){.app = &client.app, .anchor = &client.anchor, .by_client_key = true};
    taking = making;
    taking.app = &later;
    wanted = (struct pl_vc){.fan = &taking, .place = {.vault_id = {1}, .endpoint = "one:1"}};
    made = (struct pl_vc){.fan = &making,
                          .place = wanted.place,
                          .link = &link_double,
                          .born_ms = NOW_MS,
                          .moved_ms = NOW_MS,
                          .state = PL_VC_DONE,
                          .self.vault_id = {1},
                          .session.step = PL_SESSION_BOUND};
    made.session.leaf = made.session.bound =
        (struct pl_claims){.tee = PL_TEE_SGX, .latest_s = NOW_S + ONE_DAY_S};
}

static void put(void)
{
    CHECK_OK(pl_link_terms_set_caller(&made));
    CHECK_OK(pl_link_terms_set_trust(&made.terms, &client.app, made.session.bound.tee));
    pl_pool_put(&made);
}

static bool is_taken(void)
{
    const bool is_found = pl_pool_take(&wanted, NULL);
    CHECK(is_found == (wanted.link == &link_double));
    return is_found;
}

static bool is_passed_on(void)
{
    put();
    return is_taken();
}

TEST(a_later_call_judges_an_idle_connection_again)
{
    static const uint8_t annex[32];
    ROW(begin(), is_passed_on() && wanted.state == PL_VC_BIND && link_double.has_forgotten);
    ROW(begin(), is_passed_on(), wanted.link = NULL, !is_taken());
    ROW(begin(), evidence = PL_FAIL(PROFILE_TEE), !is_passed_on());
    ROW(begin(), client.list.m.vaults.n = 0, !is_passed_on());
    ROW(begin(), client.list.m.vaults.n = 0, taking.accepts_unlisted = true, is_passed_on());
    ROW(begin(), client.roster.annex_sha256 = annex, !is_passed_on());
    ROW(begin(), wanted.repeat = true, wanted.session = made.session, is_passed_on());
    ROW(begin(), wanted.repeat = true, wanted.session.leaf.tee = PL_TEE_SNP, !is_passed_on());
    ROW(begin(), wanted.place.vault_id[0] = 2, !is_passed_on());
    ROW(begin(), wanted.place.endpoint[0] = 'x', !is_passed_on());
}

static void reach_other_vault(void)
{
    begin();
    made.self.vault_id[0] = 2;
}

static bool is_refused_at_once(void) { return pl_pool_known_refusal(&wanted) != PL_OK; }

TEST(a_vault_that_was_just_refused_is_not_connected_to_again_until_it_restarts)
{
    ROW(begin(), put(), !is_refused_at_once());
    ROW(reach_other_vault(), !is_passed_on() && FAILS(pl_pool_known_refusal(&wanted), VAULT_OTHER));
    ROW(begin(), evidence = PL_FAIL(PROFILE_TEE), put(),
        FAILS(pl_pool_known_refusal(&wanted), PROFILE_TEE));
    ROW(reach_other_vault(), put(), client.now_ms += 5L * SECOND_MS - 1, is_refused_at_once());
    ROW(reach_other_vault(), put(), client.now_ms += 5L * SECOND_MS, !is_refused_at_once());
    ROW(reach_other_vault(), put(), link_double.is_closed_by_peer = true, !is_refused_at_once());
    ROW(reach_other_vault(), put(), trust[1].roots.n = 0, !is_refused_at_once());
    ROW(reach_other_vault(), put(), wanted.place.endpoint[0] = 'x', !is_refused_at_once());
    ROW(reach_other_vault(), put(), taking.anchor = NULL, !is_refused_at_once());
}

TEST(a_connection_is_closed_when_it_is_old_or_may_be_broken)
{
    ROW(begin(), put(), client.now_ms += MINUTE_MS - 1, is_taken());
    ROW(begin(), put(), client.now_ms += MINUTE_MS, !is_taken() && link_double.is_gone);
    ROW(begin(), made.born_ms -= 12L * HOUR_MS - 1, is_passed_on());
    ROW(begin(), made.born_ms -= 12L * HOUR_MS, !is_passed_on() && link_double.is_gone);
    ROW(begin(), link_double.has_unsent = true, !is_passed_on() && made.link);
    ROW(begin(), link_double.is_closed_by_peer = true, !is_passed_on());
    ROW(begin(), link_double.waited_ms = SECOND_MS - 1, is_passed_on());
    ROW(begin(), link_double.waited_ms = SECOND_MS, !is_passed_on() && link_double.is_gone);
    ROW(begin(), put(), pl_pool_reaches(&later, "one:1") && !pl_pool_reaches(&later, "two:1"));
    ROW(begin(), put(), pl_pool_drop(&later, "two:1"), is_taken());
    ROW(begin(), put(), pl_pool_drop(&later, "one:1"), link_double.is_gone && !is_taken());
    ROW(begin(), put(), pl_pool_leave(&client.app), is_taken());
    ROW(begin(), put(), leave(), link_double.is_gone && !link_double.is_disowned);
}

/* Puts a second connection like the first, whose session has come this far. */
static bool displaces_the_first(enum pl_session_step step)
{
    static struct pl_link second;
    second = (struct pl_link){};
    made.link = &second;
    made.session.step = step;
    put();
    return link_double.is_gone && !second.is_gone;
}

TEST(unbound_connections_to_a_vault_do_not_pile_up)
{
    ROW(begin(), made.session.step = PL_SESSION_LEAF, put(), displaces_the_first(PL_SESSION_LEAF));
    ROW(begin(), made.session.step = PL_SESSION_LEAF, put(), made.place.endpoint[0] = 'x',
        !displaces_the_first(PL_SESSION_LEAF));
    ROW(begin(), put(), !displaces_the_first(PL_SESSION_LEAF));
    ROW(begin(), put(), !displaces_the_first(PL_SESSION_BOUND));
}

TEST(a_child_of_fork_writes_nothing_on_a_connection_of_its_parent)
{
    ROW(begin(), put(), process = 2, !is_taken() && link_double.is_disowned);
    ROW(begin(), put(), process = 2, leave(), link_double.is_disowned);
}

TEST(an_unfinished_connection_is_resumed_within_five_seconds)
{
    static const enum pl_vc_state states[] = {PL_VC_CONNECTING, PL_VC_BINDING};
    for (size_t i = 0; i < sizeof(states) / sizeof(*states); i++) {
        ROW(begin(), made.state = states[i], put(), client.now_ms += 5L * SECOND_MS - 1,
            is_taken() && wanted.state == states[i] && !link_double.has_forgotten &&
                wanted.moved_ms == NOW_MS);
        ROW(begin(), made.state = states[i], put(), client.now_ms += 5L * SECOND_MS, !is_taken());
        ROW(begin(), made.state = states[i], later.spki_sha256[0] = 1, !is_passed_on());
    }
    ROW(begin(), made.state = PL_VC_BINDING, evidence = PL_FAIL(PROFILE_TEE), !is_passed_on());
}

static void without_client_keys(void)
{
    begin();
    making.by_client_key = taking.by_client_key = false;
}

static void as_owners(void)
{
    without_client_keys();
    client.app.owner = &owner_key[0];
    later.owner = &owner_key[1];
}

static void attested(void)
{
    without_client_keys();
    client.app.tee = later.tee = (void *)&device;
}

static void hold_elsewhere(struct pl_priv *key, struct pl_tls_signer *signer)
{
    *key = (struct pl_priv){.type = PL_PUB_NONE};
    memcpy(key->raw, &(struct pl_key_reference){signer}, sizeof(struct pl_key_reference));
}

TEST(no_call_acts_under_the_identity_of_another)
{
    static uint8_t certificate[] = "a certificate";
    static struct pl_tls_signer signer[2];
    ROW(begin(), later.spki_sha256[31] = 1, !is_passed_on());
    ROW(begin(), later.leaf = pl_wr_fixed(certificate, 1), later.leaf.n = 1, !is_passed_on());
    ROW(begin(), client.app.tee = (void *)&device, !is_passed_on());
    ROW(begin(), later.tee = (void *)&device, !is_passed_on());
    ROW(begin(), taking.by_client_key = false, !is_passed_on());
    ROW(begin(), making.by_client_key = false, !is_passed_on());
    ROW(begin(), hold_elsewhere(client_key, signer), client_key[1] = client_key[0], is_passed_on());
    ROW(begin(), hold_elsewhere(client_key, signer), hold_elsewhere(client_key + 1, signer + 1),
        !is_passed_on());
    ROW(without_client_keys(), is_passed_on());
    ROW(as_owners(), is_passed_on());
    ROW(as_owners(), later.owner_sha256[31] = 1, !is_passed_on());
    ROW(as_owners(), later.owner = NULL, !is_passed_on());
    ROW(as_owners(), client.app.owner = NULL, !is_passed_on());
    ROW(as_owners(), later.is_customers = true, !is_passed_on());
    ROW(attested(), is_passed_on());
    ROW(attested(), later.tee = NULL, !is_passed_on());
}

static void observe(void) { taking.anchor = NULL; }

TEST(an_observer_gets_a_recent_connection_and_shows_no_sole_owners_key_to_a_new_vault)
{
    ROW(begin(), observe(), wanted.place.vault_id[0] = 0,
        is_passed_on() && wanted.place.vault_id[0] == 1);
    ROW(begin(), observe(), made.born_ms -= MINUTE_MS, is_passed_on());
    ROW(begin(), observe(), made.born_ms -= MINUTE_MS, wanted.place.vault_id[0] = 0,
        !is_passed_on());
    ROW(begin(), observe(), made.session.bound.latest_s = NOW_S, !is_passed_on());
    ROW(begin(), making.anchor = NULL, is_passed_on());
    ROW(attested(), making.anchor = NULL, is_passed_on());
    ROW(as_owners(), observe(), is_passed_on());
    ROW(as_owners(), making.anchor = NULL, !is_passed_on() && made.caller.key == PL_KEY_OF_NOBODY);
}

static void observe_without_key(void)
{
    begin();
    taking.by_client_key = false;
    observe();
}

static void leave_unbound(void) { made.session.step = PL_SESSION_LEAF; }

TEST(only_an_observer_without_a_key_borrows_a_connection_and_it_keeps_its_makers_name)
{
    static struct pl_tls_signer signer;
    ROW(observe_without_key(),
        is_passed_on() && memcmp(wanted.terms.caller, made.terms.caller, 32) == 0);
    ROW(observe_without_key(), taking.by_client_key = true, later.spki_sha256[0] = 1,
        !is_passed_on());
    ROW(observe_without_key(), leave_unbound(), is_passed_on());
    ROW(observe_without_key(), client.app.tee = (void *)&device, is_passed_on());
    ROW(observe_without_key(), client.app.tee = (void *)&device, leave_unbound(), !is_passed_on());
    ROW(observe_without_key(), hold_elsewhere(client_key, &signer), leave_unbound(),
        !is_passed_on());
    ROW(observe_without_key(), later.tee = (void *)&device, later.owner = owner_key,
        leave_unbound(), !is_passed_on());
    ROW(observe_without_key(), hold_elsewhere(client_key, &signer), made.state = PL_VC_CONNECTING,
        !is_passed_on());
    ROW(observe_without_key(), trust[1].roots.n = 0, !is_passed_on());
}

static void with_tpm(void)
{
    begin();
    made.session.bound.tee = PL_TEE_TPM;
}

TEST(no_app_relies_on_evidence_that_other_roots_or_collateral_have_verified)
{
    static struct pl_endorsement lists[] = {{"crl.der", {(const uint8_t *)"1", 1}},
                                            {"crl.der", {(const uint8_t *)"2", 1}},
                                            {"crl.der", {(const uint8_t *)"1", 1}}};
    struct pl_root *root = trust[1].roots.root;
    ROW(begin(), trust[1].roots.n = 0, !is_passed_on());
    ROW(begin(), root->spki = PL_LIT("b key"), !is_passed_on());
    ROW(begin(), root->trust = PL_TRUST_DEV, !is_passed_on());
    ROW(begin(), root->tee = PL_TEE_SNP, !is_passed_on());
    ROW(begin(), root->label[0] = 'x', !is_passed_on());
    ROW(begin(), trust[1].endorsement = lists, trust[1].endorsements = 1, !is_passed_on());
    ROW(begin(), trust[1].endorsement = lists, trust[1].revocations = 1, !is_passed_on());
    ROW(begin(), trust[0].endorsement = lists, trust[1].endorsement = lists + 1,
        trust[0].endorsements = trust[1].endorsements = 2, is_passed_on());
    ROW(begin(), put(), taking.app = &client.app, trust[0].endorsement = lists,
        trust[0].endorsements = 1, trust[0].generation++, !is_taken());
    ROW(begin(), later.authorities.n = 1, is_passed_on());
    ROW(with_tpm(), is_passed_on());
    ROW(with_tpm(), later.authorities.n = 1, !is_passed_on());
    ROW(with_tpm(), client.app.authorities.insecure_any = true, !is_passed_on());
    ROW(begin(), trust[1].roots.n = 0, observe(), !is_passed_on());
}

static struct pl_pub attested_key(struct pl_app *app, const char *endpoint, uint8_t vault)
{
    const uint8_t vault_id[32] = {vault};
    uint8_t salt[32];
    struct pl_priv key;
    struct pl_pub pub = {};
    if (CHECK_OK(pl_pool_attested_salt(salt, app, endpoint, vault ? vault_id : NULL)) &&
        CHECK_OK(pl_pool_attested_key(&key, app, salt)))
        CHECK_OK(pl_priv_public(app->crypto, &pub, &key));
    return pub;
}

static bool same(struct pl_pub a, struct pl_pub b) { return memcmp(a.raw, b.raw, 64) == 0; }

TEST(an_attested_caller_has_one_key_at_each_vault)
{
    begin();
    const struct pl_pub first = attested_key(&client.app, "one:1", 0);
    CHECK(same(first, attested_key(&later, "one:1", 1)));
    CHECK(same(first, attested_key(&client.app, "moved:1", 1)));
    CHECK(!same(first, attested_key(&client.app, "two:1", 2)));
    CHECK_OK(pl_pool_join(&later, NULL));
    CHECK(!same(first, attested_key(&later, "one:1", 1)));
}

static void put_when_asked(struct pl_holder *)
{
    if (made.link)
        put();
}

TEST(apps_share_connections_only_in_a_command_and_get_those_of_an_idle_holder)
{
    struct pl_holder holder = {.release = put_when_asked};
    ROW(begin(), pl_pool_join(&later, NULL) == PL_OK && !is_passed_on());
    begin();
    pl_connections_share();
    CHECK(pl_pool_join(&client.app, NULL) == PL_OK && pl_pool_join(&later, NULL) == PL_OK);
    put();
    pl_pool_leave(&client.app);
    pl_connections_end();
    CHECK(is_taken());
    begin();
    pl_pool_add_holder(&client.app, &holder);
    pl_pool_remove_holder(&client.app, &holder);
    CHECK(!is_taken());
    pl_pool_add_holder(&client.app, &holder);
    CHECK(is_taken());
    leave();
}
