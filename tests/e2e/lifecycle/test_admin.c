/* The SDK's lifecycle against the two vaults of PLEIAD_HOME, which lifecycle.sh starts. */
#include "client/hsm/silence.h"
#include "client/identity/identity.h"
#include "crypto/crypto.h"
#include "fixture/pause.h"
#include "private/approval.h"
#include "private/audit.h"
#include "private/policy.h"
#include "test.h"

#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

enum { PATIENCE_MS = 60000, TEXT_MAX = 4096 };

#define DIGEST "1111111111111111111111111111111111111111111111111111111111111111"
#define PROFILE(digest)                                                                            \
    "{\"tee\":\"sim-sgx\",\"measurements\":{\"mrenclave\":[\"" digest                              \
    "\"]},\"tcb\":[\"UpToDate\"],\"platforms\":\"any\"}"
#define TWO_MANAGERS "{\"of\":[\"managers/*\"],\"at_least\":2,\"fresh_for\":\"1h\"}"

struct person {
    struct pl_priv priv;
    struct pl_pub pub;
    struct pl_signing_key *key;
};

static pl_err person_new(struct person *person, struct pl_crypto *c, uint8_t seed)
{
    person->priv.type = PL_PUB_P256;
    memset(person->priv.raw, seed, sizeof(person->priv.raw));
    PL_TRY(pl_priv_public(c, &person->pub, &person->priv));
    return pl_identity_adopt(&person->key, c, &person->priv, PL_ARR(person->priv.raw));
}

struct fixture {
    struct pl_crypto *c;
    struct person owner, ann, passkey;
    char policy[TEXT_MAX];
    const uint8_t *bound; /* of the split secret */
    struct pl_hsm *hsm;
    struct pl_admin *admin;
    struct pl_approval *approval;
    struct pl_bytes signed_file;
    struct pl_hsm_result *json;
};

static void fixture_end(struct fixture *f)
{
    pl_hsm_result_free(f->json);
    pl_approval_close(f->approval);
    pl_admin_close(f->admin);
    pl_hsm_close(f->hsm);
    pl_signing_key_close(f->owner.key);
    pl_signing_key_close(f->ann.key);
    pl_signing_key_close(f->passkey.key);
    pl_crypto_free(f->c);
}

/* `guarded` and promotions need both managers: ann's key and bob's passkey. */
static void write_policy(struct fixture *f, const char *guarded)
{
    uint8_t cose[77] = {0xa5, 1, 2, 3, 0x26, 0x20, 1, 0x21, 0x58, 32, [42] = 0x22, 0x58, 32};
    char ann[65], bob[PL_B64U_LEN(sizeof(cose)) + 1];
    memcpy(cose + 10, f->passkey.pub.raw, 32);
    memcpy(cose + 45, f->passkey.pub.raw + 32, 32);
    pl_b64u(bob, PL_ARR(cose));
    pl_hex(ann, pl_span(pl_signing_key_sha256(f->ann.key), 32));
    (void)snprintf(
        f->policy, sizeof(f->policy),
        "{\"pleiad_policy\":1,\"salt\":\"AAAAAAAAAAAAAAAAAAAAAA\",\"owner_quorum\":1,"
        "\"principals\":{\"owner\":{\"me\":{\"kind\":\"key\",\"spki_sha256\":\"%064d\"}},"
        "\"managers\":{\"ann\":{\"kind\":\"key\",\"spki_sha256\":\"%s\"},"
        "\"bob\":{\"kind\":\"passkey\",\"rp_id\":\"vault.example\",\"public_key\":\"%s\","
        "\"origins\":[\"https://vault.example\"],\"credential_id\":\"Ym9iJ3MgY3JlZGVudGlhbA\"}},"
        "\"apps\":{\"app\":{\"kind\":\"tee\",\"profiles\":[\"v1\"]}}},"
        "\"profiles\":{\"v1\":" PROFILE(
            DIGEST) "},\"staging\":{\"by\":[\"owner/*\"]},"
                    "\"operations\":[{\"id\":\"use\",\"allow\":[\"%s\"],\"to\":[\"owner/*\",\"apps/"
                    "app\"],"
                    "\"when\":{\"approvals\":" TWO_MANAGERS
                    "}},{\"id\":\"look\",\"to\":[\"owner/*\"],"
                    "\"allow\":[\"describe\",\"read_policy\",\"audit\"]}],"
                    "\"mutability\":{\"profiles\":{\"by\":[\"owner/*\"],\"approvals\":" TWO_MANAGERS
                    "},"
                    "\"operations\":{\"by\":[\"owner/*\"],\"approvals\":" TWO_MANAGERS "},"
                    "\"narrow\":{\"by\":[\"owner/*\"]}}}",
        0, ann, bob, guarded);
}

static pl_err open_hsm(struct fixture *f, const char *client_key)
{
    const struct pl_app_config app = {.client_key = client_key};
    pl_hsm_close(f->hsm);
    return pl_hsm_open_as(
        &f->hsm,
        &PL_HSM_CONFIG(.folder = getenv("PLEIAD_HOME"), .app = &app, .deadline_ms = PATIENCE_MS),
        f->owner.key);
}

static pl_err begin(struct fixture *f, const char *guarded)
{
    PL_TRY(pl_crypto_new(&f->c));
    PL_TRY(person_new(&f->owner, f->c, 1));
    PL_TRY(person_new(&f->ann, f->c, 2));
    PL_TRY(person_new(&f->passkey, f->c, 3));
    write_policy(f, guarded);
    return open_hsm(f, NULL);
}

static void close_app(struct pl_app **app) { pl_app_close(*app); }
static void free_anchor(struct pl_anchor **anchor) { pl_anchor_free(*anchor); }

/* Splits a secret of zeros over both vaults, and opens it for an owner who has a client key too. */
static pl_err begin_split(struct fixture *f, const char *name)
{
    struct pl_app *app PL_CLEANUP(close_app) = NULL;
    struct pl_anchor *anchor PL_CLEANUP(free_anchor) = NULL;
    struct pl_secret secret PL_CLEANUP(pl_secret_free) = {0};
    const char *home = getenv("PLEIAD_HOME");
    PL_TRY(begin(f, "export"));
    const struct pl_place place[] = {*pl_hsm_vault_at(f->hsm, 0), *pl_hsm_vault_at(f->hsm, 1)};
    PL_TRY(pl_hsm_folder_app(&app, &(struct pl_app_config){.no_tee = true}, home));
    PL_TRY(pl_app_set_owner(app, f->owner.key));
    PL_TRY(pl_hsm_folder_anchor(&anchor, app, home));
    PL_TRY(pl_secret_new(&secret, 32));
    const struct pl_split_order order = {.name = name,
                                         .k = 2,
                                         .n = 2,
                                         .secret = &secret,
                                         .bound = f->bound,
                                         .descriptor = name,
                                         .anchor = anchor,
                                         .policy = f->policy,
                                         .policy_bytes = strlen(f->policy),
                                         .owner_name = "me",
                                         .place = place,
                                         .places = 2,
                                         .deadline_ms = PATIENCE_MS};
    PL_TRY(pl_split(app, &order, NULL));
    PL_TRY(open_hsm(f, "provider.pem"));
    return pl_admin_open(&f->admin, f->hsm, name);
}

/* Adds what an authenticator returns for this challenge. */
static pl_err tap(struct fixture *f, const char *challenge, const char *credential)
{
    uint8_t message[37 + 32] = {[32] = 0x05}, raw[64], der[80];
    struct pl_wr signature = pl_wr_fixed(der, sizeof(der));
    char client[256];
    (void)snprintf(
        client, sizeof(client),
        "{\"type\":\"webauthn.get\",\"challenge\":\"%s\",\"origin\":\"https://vault.example\"}",
        challenge);
    PL_TRY(pl_sha256_one(f->c, message, PL_LIT("vault.example")));
    PL_TRY(pl_sha256_one(f->c, message + 37, pl_span_str(client)));
    PL_TRY(pl_priv_sign(f->c, raw, &f->passkey.priv, PL_ARR(message)));
    pl_p256_sig_to_der(&signature, raw);
    const struct pl_passkey_assertion assertion = {{credential, strlen(credential)},
                                                   {message, 37},
                                                   {client, strlen(client)},
                                                   {der, signature.n}};
    return pl_approval_add_passkey(f->approval, &assertion);
}

static pl_err bob_approves(struct fixture *f)
{
    PL_TRY(tap(f, pl_approval_about(f->approval)->nonce, "bob's credential"));
    f->signed_file = pl_approval_bytes(f->approval);
    return PL_OK;
}

static bool says(const struct fixture *f, const char *text)
{
    return f->json && strstr(pl_hsm_result_bytes(f->json, NULL), text);
}

static pl_err sign_wrongly(void *, uint8_t out[static 64], struct pl_span)
{
    memset(out, 1, 64);
    return PL_OK;
}

static void hold_in_faulty_token(struct pl_signing_key *key)
{
    struct pl_priv *held = (struct pl_priv *)(void *)key->locked.base;
    *held = (struct pl_priv){.type = PL_PUB_NONE};
    memcpy(held->raw, &(struct pl_key_reference){&key->signer}, sizeof(struct pl_key_reference));
    key->holder = (struct pl_key_holder){.sign = sign_wrongly};
}

static void check_refused_signatures(struct fixture *f)
{
    CHECK_ERR(pl_approval_sign(f->approval, f->ann.key), APPROVAL_TWICE);
    CHECK_ERR(tap(f, "AAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA", "bob's credential"),
              PASSKEY_CHALLENGE);
    CHECK_ERR(tap(f, pl_approval_about(f->approval)->nonce, "eve's credential"), FIDO2_PERSON);
    hold_in_faulty_token(f->passkey.key);
    CHECK_ERR(pl_approval_sign(f->approval, f->passkey.key), SIGNATURE);
    CHECK(pl_approval_about(f->approval)->signatures == 1);
}

static pl_err recover_approved(struct fixture *f, struct pl_hsm_result **out)
{
    struct pl_wr descriptor PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_DESCRIPTOR_MAX);
    PL_TRY(pl_file_read(&descriptor, "recovered", PL_DESCRIPTOR_MAX));
    return pl_hsm_secret_recover(f->hsm, "recovered",
                                 &PL_HSM_SECRET_OPTIONS(.descriptor = {descriptor.p, descriptor.n},
                                                        .approval = &f->signed_file, .approvals = 1,
                                                        .bound = f->bound),
                                 out);
}

TEST(a_split_key_is_recovered_once_with_both_approvals)
{
    struct fixture f PL_CLEANUP(fixture_end) = {0};
    struct pl_hsm_result *secret = NULL, *none;
    struct pl_span bytes;
    static const uint8_t bound[32] = {7};
    f.bound = bound;
    NEED(CHECK_OK(begin_split(&f, "recovered")));
    NEED(CHECK_OK(
        pl_admin_request(f.admin, &(struct pl_request_spec){.op = "export"}, &f.approval)));
    CHECK(strcmp(pl_approval_state(f.approval), "asked") == 0);
    NEED(CHECK_OK(pl_approval_sign(f.approval, f.ann.key)));
    check_refused_signatures(&f);
    f.signed_file = pl_approval_bytes(f.approval);
    CHECK_ERR(recover_approved(&f, &none), DENIED);
    NEED(CHECK_OK(bob_approves(&f)));
    CHECK(strcmp(pl_approval_signature_at(f.approval, 1)->principal, "managers/bob") == 0);
    CHECK_OK(pl_approval_describe(f.approval, &f.json));
    CHECK(says(&f, "\"principal\":\"managers/ann\"") && says(&f, "\"rp_id\":\"vault.example\""));
    f.bound = NULL;
    CHECK_ERR(recover_approved(&f, &none), ANCHOR_BOUND);
    f.bound = bound;
    NEED(CHECK_OK(recover_approved(&f, &secret)));
    bytes.p = pl_hsm_result_bytes(secret, &bytes.n);
    CHECK(bytes.n == 32 && pl_span_zero(bytes));
    pl_hsm_result_free(secret);
    CHECK_ERR(recover_approved(&f, &none), STATEMENT_SPENT);
}

static bool everywhere(const struct fixture *f, enum pl_admin_outcome outcome)
{
    return pl_admin_vault_at(f->admin, 0)->outcome == outcome &&
           pl_admin_vault_at(f->admin, 1)->outcome == outcome && !pl_admin_vault_at(f->admin, 2);
}

TEST(a_promotion_needs_its_approvals)
{
    static const char v2[] =
        PROFILE("2222222222222222222222222222222222222222222222222222222222222222");
    struct fixture f PL_CLEANUP(fixture_end) = {0};
    char id[65];
    NEED(CHECK_OK(begin_split(&f, "upgraded")));
    NEED(CHECK_OK(pl_admin_stage(
        f.admin,
        &(struct pl_stage_spec){.app = "app", .name = "v2", .profile = {v2, sizeof(v2) - 1}}, id)));
    NEED(CHECK_OK(pl_admin_plan_promote(f.admin, id)));
    CHECK_ERR(pl_admin_apply(f.admin, NULL), KEYS_SOME);
    CHECK_ERR(pl_admin_apply(f.admin, NULL), CALL_ARGUMENT);
    NEED(CHECK_OK(pl_admin_plan_promote(f.admin, "v2")));
    NEED(CHECK_OK(pl_admin_request(f.admin, NULL, &f.approval)));
    CHECK_OK(pl_approval_sign(f.approval, f.ann.key));
    CHECK_OK(bob_approves(&f));
    CHECK_OK(pl_admin_apply(
        f.admin, &(struct pl_admin_options){.approval = &f.signed_file, .approvals = 1}));
    CHECK(everywhere(&f, PL_ADMIN_PROMOTED));
    CHECK_OK(pl_admin_plan_retire(f.admin, "v1"));
    CHECK_OK(pl_admin_apply(f.admin, NULL));
    CHECK_OK(pl_admin_read_policy(f.admin));
    CHECK_OK(pl_admin_describe(f.admin, &f.json));
    CHECK(says(&f, "\"profiles\":[\"v2\"]") && !says(&f, DIGEST));
}

TEST(a_policy_changes_and_the_history_shows_it)
{
    struct fixture f PL_CLEANUP(fixture_end) = {0};
    NEED(CHECK_OK(begin_split(&f, "narrowed")));
    char *removed = strstr(f.policy, "\"describe\",");
    NEED(removed != NULL);
    memset(removed, ' ', strlen("\"describe\","));
    struct pl_policy_spec spec = {.policy = {f.policy, strlen(f.policy)}, .seen = DIGEST};
    CHECK_ERR(pl_admin_plan_policy(f.admin, &spec), POLICY_VERSION);
    spec.seen = NULL;
    CHECK_OK(pl_admin_plan_policy(f.admin, &spec));
    CHECK_OK(pl_admin_apply(f.admin, NULL));
    CHECK(everywhere(&f, PL_ADMIN_CHANGED));
    CHECK_ERR(pl_admin_status(f.admin), RECOVER_FEW);
    CHECK_OK(pl_admin_history(f.admin, 3, &f.json));
    CHECK(says(&f, "\"op\":\"update_policy\"") && says(&f, "\"error\":\"DENIED\""));
    CHECK(!says(&f, "\"op\":\"create\"") && !says(&f, "\"omitted\":0"));
    CHECK_OK(pl_admin_change(f.admin, PL_HSM_FREEZE, NULL));
    CHECK(strcmp(pl_admin_report(f.admin)->vault[1].state, "frozen") == 0);
}

static void close_key(struct pl_hsm_key **key) { pl_hsm_key_close(*key); }

TEST(a_typed_key_signs_with_approvals)
{
    struct fixture f PL_CLEANUP(fixture_end) = {0};
    struct pl_hsm_key *key PL_CLEANUP(close_key) = NULL;
    const struct pl_hsm_options with = PL_HSM_OPTIONS(.approval = &f.signed_file, .approvals = 1);
    struct pl_hsm_call call = {.op = PL_HSM_SIGN, .data = {"release", 7}};
    size_t n;
    NEED(CHECK_OK(begin(&f, "sign")));
    NEED(CHECK_OK(
        pl_hsm_key_create(&key, f.hsm,
                          &PL_HSM_KEY_SPEC(.name = "typed", .type = "ed25519", .replicas = 1,
                                           .policy = {f.policy, strlen(f.policy)}))));
    CHECK_ERR(pl_hsm_run(key, &call, NULL), DENIED);
    NEED(CHECK_OK(pl_hsm_approval_request(key, &call, 1, NULL, 0, &f.json)));
    const void *text = pl_hsm_result_bytes(f.json, &n);
    NEED(CHECK_OK(pl_approval_open(&f.approval, text, n)));
    CHECK_OK(pl_approval_sign(f.approval, f.ann.key));
    CHECK_OK(bob_approves(&f));
    call.options = &with;
    CHECK_OK(pl_hsm_run(key, &call, NULL));
}

/* Makes the request that a requester would write whose clock is ahead. */
static pl_err request_ahead(struct fixture *f, const char *op, int ahead_s)
{
    char date[PL_TIME_LEN + 1];
    pl_approval_close(f->approval);
    PL_TRY(pl_admin_request(f->admin, &(struct pl_request_spec){.op = op}, &f->approval));
    char *text PL_CLEANUP(pl_heap_cleanup) = strdup(pl_approval_bytes(f->approval).p);
    char *iat = text ? strstr(text, "\"iat\":\"") : NULL;
    PL_REQUIRE(iat, APPROVAL_FILE);
    pl_time_format(date, time(NULL) + ahead_s);
    memcpy(iat + strlen("\"iat\":\""), date, PL_TIME_LEN);
    pl_approval_close(f->approval);
    return pl_approval_open(&f->approval, text, strlen(text));
}

TEST(nobody_approves_a_change_before_its_date)
{
    struct fixture f PL_CLEANUP(fixture_end) = {0};
    NEED(CHECK_OK(begin_split(&f, "dated")));
    NEED(CHECK_OK(request_ahead(&f, "unfreeze", 55)));
    CHECK_OK(pl_approval_current(f.approval));
    CHECK_ERR(bob_approves(&f), STATEMENT_EARLY);
    CHECK_ERR(pl_approval_add_token(f.approval, (struct pl_bytes){"a.b.c", 5}), STATEMENT_EARLY);

    NEED(CHECK_OK(request_ahead(&f, "unfreeze", 2)));
    CHECK_OK(pl_approval_sign(f.approval, f.ann.key));
    struct timespec now;
    CHECK(clock_gettime(CLOCK_REALTIME, &now) == 0 &&
          now.tv_sec >= pl_approval_about(f.approval)->issued_s);
    CHECK_OK(bob_approves(&f));

    /* A use cannot undo a restriction, so its requester's clock may be a little ahead. */
    NEED(CHECK_OK(request_ahead(&f, "export", 55)));
    CHECK_OK(pl_approval_sign(f.approval, f.ann.key));
}

TEST(a_vault_is_trusted_only_under_its_own_id)
{
    struct fixture f PL_CLEANUP(fixture_end) = {0};
    NEED(CHECK_OK(begin(&f, "sign")));
    struct pl_place vault = *pl_hsm_vault_at(f.hsm, 0);
    CHECK_OK(pl_hsm_vault_status(f.hsm, &vault, &f.json));
    CHECK(says(&f, "\"trusted\":true") && says(&f, "\"tee\":\"sim-sgx\""));
    pl_hsm_result_free(f.json);
    vault.vault_id[0] ^= 1;
    CHECK_OK(pl_hsm_vault_status(f.hsm, &vault, &f.json));
    CHECK(says(&f, "\"trusted\":false"));
}

static size_t count_errors(const struct pl_report *report, enum pl_code code)
{
    size_t n = 0;
    for (size_t i = 0; i < report->vaults; i++)
        n += report->vault[i].why && pl_err_code(report->vault[i].why) == code;
    return n;
}

/* The test would exceed its time limit if every call waited for its deadline. */
TEST(a_silent_vault_is_waited_for_once_and_used_again_when_it_answers)
{
    struct fixture f PL_CLEANUP(fixture_end) = {0};
    struct pl_report down;
    const char *pid = getenv("SECOND_VAULT");
    const pid_t vault = pid ? (pid_t)strtol(pid, NULL, 10) : 0;
    NEED(CHECK(vault > 1) && CHECK_OK(begin_split(&f, "silent")));
    pl_admin_close(f.admin);
    pl_hsm_close(f.hsm);
    f.admin = NULL;
    NEED(CHECK_OK(
        pl_hsm_open_as(&f.hsm, &PL_HSM_CONFIG(.folder = getenv("PLEIAD_HOME"), .deadline_ms = 3000),
                       f.owner.key)));
    NEED(CHECK_OK(pl_admin_open(&f.admin, f.hsm, "./silent")));
    CHECK_OK(pl_admin_status(f.admin));
    NEED(CHECK(pause_process(vault)));
    size_t without = 0;
    for (size_t i = 0; i < 300; i++)
        without += pl_admin_status(f.admin) == PL_OK &&
                   count_errors(pl_admin_report(f.admin), PL_E_NET_DEADLINE) == 1;
    pl_hsm_unreachable(f.hsm, &down);
    NEED(CHECK(kill(vault, SIGCONT) == 0));
    CHECK(without == 300 && down.vaults == 1 && count_errors(&down, PL_E_NET_DEADLINE) == 1);
    CHECK(strcmp(down.vault[0].endpoint, pl_hsm_vault_at(f.hsm, 1)->endpoint) == 0);
    for (int waited_ms = 0; down.vaults && waited_ms < PATIENCE_MS; waited_ms += 10) {
        poll(NULL, 0, 10);
        pl_hsm_unreachable(f.hsm, &down);
    }
    CHECK_OK(pl_admin_change(f.admin, PL_HSM_FREEZE, NULL));
}

TEST(a_vault_stays_silent_when_its_probe_times_out)
{
    static const struct pl_hsm hsm;
    const int64_t begun_ms = pl_now_ms() - 5000;
    struct pl_silence s = {.hsm = &hsm, .since_ms = begun_ms};
    pl_silence_connected(&s, begun_ms, PL_FAIL(NET_CONNECT_TIME));
    CHECK(pl_silence_too_long(&s, 5000));
}

TEST(a_vault_that_closes_a_connection_before_its_time_limit_is_not_silent)
{
    static const struct pl_hsm hsm;
    struct pl_silence s = {.hsm = &hsm, .since_ms = pl_now_ms() - 5000};
    pl_silence_connected(&s, pl_now_ms() - 1500, PL_FAIL(NET_CLOSED));
    CHECK(!pl_silence_too_long(&s, 5000));
}

TEST_MAIN()
