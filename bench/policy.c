/* P13: a decision of 20 rules, the last of which asks for three approvals that are verified
 * already. P14: a passkey's assertion verified; libfido2 beside, whose part is the authenticator's
 * data and the signature alone; one P-256 signature by the library is the floor.
 *
 *     bench_policy policy|passkey */
#include "bench/bench.h"
#include "bench/kit.h"
#include "policy/policy.h"
#include "tests/fixture/authenticator.h"

#include <fido.h>
#include <fido/es256.h>
#include <stdio.h>
#include <string.h>

#define ORIGIN "https://vault.example"
enum { RULES = 20, APPROVALS = 3, NOW = 1767600000 };

static struct {
    struct pl_crypto *c;
    struct pl_policy *policy;
    uint8_t key[APPROVALS + 2][32]; /* the owner's, managers', caller's */
    struct pl_signer approval[APPROVALS];
    struct pl_caller who;
    struct pl_facts facts;
    struct passkey passkey;
    struct assertion assertion;
    uint8_t challenge[32];
    fido_assert_t *fido;
    es256_pk_t *fido_key;
} g;

/* ---- P13 ------------------------------------------------------------------------------------ */

static void put_key(struct pl_wr *w, const char *name, const uint8_t key[static 32])
{
    char hex[65];
    pl_hex(hex, pl_span(key, 32));
    const char *parts[] = {"\"", name, "\":{\"kind\":\"key\",\"spki_sha256\":\"", hex, "\"}"};
    for (size_t i = 0; i < sizeof(parts) / sizeof(parts[0]); i++)
        pl_wr_str(w, parts[i]);
}

static void open_policy(void)
{
    struct pl_wr w PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_POLICY_BYTES);
    struct pl_refusal why;
    for (size_t i = 0; i < APPROVALS + 2; i++)
        memset(g.key[i], (int)i + 1, 32);
    pl_wr_str(
        &w, "{\"pleiad_policy\":1,\"salt\":\"AAAAAAAAAAAAAAAAAAAAAA\",\"principals\":{\"owner\":{");
    put_key(&w, "me", g.key[0]);
    pl_wr_str(&w, "},\"managers\":{");
    for (size_t i = 0; i < APPROVALS; i++) {
        pl_wr_str(&w, i == 0 ? "" : ",");
        put_key(&w, (const char *[]){"ann", "bob", "eve"}[i], g.key[i + 1]);
    }
    pl_wr_str(&w, "},\"clients\":{");
    put_key(&w, "ci", g.key[APPROVALS + 1]);
    pl_wr_str(&w, "}},\"operations\":[");
    for (unsigned i = 0; i < RULES; i++) {
        char rule[400];
        snprintf(
            rule, sizeof(rule),
            "%s{\"id\":\"r%u\",\"allow\":[\"sign\"],\"to\":[\"%s\"],\"when\":{\"all\":[{\"time\":{"
            "\"hours\":\"00:00-24:00\",\"days\":\"mon-sun\"}},{\"approvals\":{\"of\":[\"managers/"
            "*\"],"
            "\"at_least\":3,\"fresh_for\":\"5m\"}}]}}",
            i == 0 ? "" : ",", i, i + 1 < RULES ? "owner/*" : "clients/ci");
        pl_wr_str(&w, rule);
    }
    pl_wr_str(&w, "]}");
    if (pl_policy_load(&g.policy, g.c, pl_wr_span(&w), &why) != PL_OK)
        kit_need(false, why.text);
    for (size_t i = 0; i < APPROVALS; i++) {
        g.approval[i] = (struct pl_signer){.form = PL_PROOF_JWS, .iat_s = NOW - 60};
        memcpy(g.approval[i].authenticator, g.key[i + 1], 32);
        memcpy(g.approval[i].issuer, g.key[i + 1], 32);
    }
    g.who = (struct pl_caller){.client_spki_sha256 = g.key[APPROVALS + 1],
                               .approval = g.approval,
                               .approvals = APPROVALS,
                               .now = {NOW - 1, NOW + 1}};
}

static void find_facts(void *arg)
{
    (void)arg;
    pl_policy_facts(&g.facts, g.policy, &g.who);
    memset(g.facts.room_is, 0xff, sizeof(g.facts.room_is));
    g.facts.op = PL_OP_SIGN;
}

static void decide(void *arg)
{
    (void)arg;
    kit_need(pl_policy_evaluate(g.policy, &g.facts, NULL).verdict == PL_ALLOW, "allowed");
}

static void both(void *arg)
{
    find_facts(arg);
    decide(arg);
}

/* ---- P14 ------------------------------------------------------------------------------------ */

static void open_passkey(void)
{
    uint8_t client[32];
    MUST(passkey_make(g.c, &g.passkey, PL_SIG_ECDSA_SHA256, "vault.example", 1));
    MUST(assertion_fill(g.c, &g.assertion, &g.passkey, ORIGIN, g.challenge));
    MUST(assertion_sign(g.c, &g.assertion, &g.passkey));
    const struct pl_passkey_proof *p = &g.assertion.proof;
    MUST(pl_sha256_one(g.c, client, p->client_data));
    fido_init(0);
    g.fido = fido_assert_new();
    g.fido_key = es256_pk_new();
    const uint8_t *cose = g.passkey.cose; /* x behind 10 bytes, y behind 3 more */
    uint8_t point[64];
    memcpy(point, cose + 10, 32);
    memcpy(point + 32, cose + 45, 32);
    kit_need(g.fido && g.fido_key && es256_pk_from_ptr(g.fido_key, point, 64) == FIDO_OK &&
                 fido_assert_set_count(g.fido, 1) == FIDO_OK &&
                 fido_assert_set_clientdata_hash(g.fido, client, 32) == FIDO_OK &&
                 fido_assert_set_rp(g.fido, "vault.example") == FIDO_OK &&
                 fido_assert_set_up(g.fido, FIDO_OPT_TRUE) == FIDO_OK &&
                 fido_assert_set_uv(g.fido, FIDO_OPT_TRUE) == FIDO_OK &&
                 fido_assert_set_authdata_raw(g.fido, 0, p->authenticator_data.p,
                                              p->authenticator_data.n) == FIDO_OK &&
                 fido_assert_set_sig(g.fido, 0, p->signature.p, p->signature.n) == FIDO_OK,
             "libfido2");
}

static void verify(void *arg)
{
    struct pl_signer who;
    (void)arg;
    MUST(pl_webauthn_verify(g.c, &who, &g.assertion.proof, g.challenge));
}

static void peer(void *arg)
{
    (void)arg;
    kit_need(fido_assert_verify(g.fido, 0, COSE_ES256, g.fido_key) == FIDO_OK,
             "fido_assert_verify");
}

int main(int argc, char **argv)
{
    unsigned one = 1;
    if (argc != 2)
        return 2;
    MUST(pl_crypto_new(&g.c));
    const struct bench_contender decision[] = {{"pleiad", decide, NULL},
                                               {"pleiad, who it is found too", both, NULL}};
    const struct bench_contender assertion[] = {{"pleiad", verify, NULL},
                                                {"libfido2", peer, NULL},
                                                {"floor: 1 P-256 signature", kit_verify, &one}};
    if (strcmp(argv[1], "policy") == 0) {
        open_policy();
        find_facts(NULL);
        bench_run("policy", "20 rules, 3 approvals", 0, decision, 2);
    } else {
        open_passkey();
        bench_run("passkey", "passkey assertion, ES256", 0, assertion, 3);
    }
    return 0;
}
