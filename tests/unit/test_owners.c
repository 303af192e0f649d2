/* Whoever asks a vault whose a key is trusts the answer: "one owner, and no other" is one who
 * agreed. Here somebody who may make keys lays one under the name of an owner who knows nothing of
 * it. */
#include "vault_world.h"
#include "vault/internal.h"

#include <stdio.h>
#include <string.h>

static struct world w;

static const char evidence[] = "\"thief\":{\"kind\":\"tee\",\"profiles\":[\"v1\"]}";

/* An owner who is known by his key. */
static const char *by_key(const char *name, const uint8_t spki[static 32])
{
    static char ring[4][128];
    static unsigned next;
    char *out = ring[next++ % 4], hex[65];
    pl_hex(hex, pl_span(spki, 32));
    snprintf(out, sizeof(ring[0]), "\"%s\":{\"kind\":\"key\",\"spki_sha256\":\"%s\"}", name, hex);
    return out;
}

static int quorum = 1; /* how many of them must agree */

/* A policy with these two owners; the second may be "". */
static const char *policy(const char *one, const char *other)
{
    static char text[2048];
    char app[65];
    pl_hex(app, pl_claim_get(&w.app_claims, PL_CLAIM_MRENCLAVE));
    snprintf(
        text, sizeof(text),
        "{\"pleiad_policy\":1,\"salt\":\"AAAAAAAAAAAAAAAAAAAAAA\",\"principals\":{\"owner\":{%s"
        "%s%s},\"apps\":{\"app\":{\"kind\":\"tee\",\"profiles\":[\"v1\"]}}},\"owner_quorum\":%d,"
        "\"profiles\":{\"v1\":{\"tee\":\"sim-sgx\",\"measurements\":{\"mrenclave\":[\"%s\"]},"
        "\"platforms\":\"any\"}},\"operations\":[{\"id\":\"boot\",\"allow\":[\"export\"],\"to\":["
        "\"apps/app\"]}],\"mutability\":{\"principals.owner\":{\"by\":[\"owner/*\"]}}}",
        one, *other ? "," : "", other, quorum, app);
    return text;
}

static const uint8_t fill[40] = {1};

/* With this approval, or NULL. */
static pl_err create_with(const struct pl_peer *who, const char *under, const char *approval)
{
    char body[8192], share[64], tag[64];
    pl_b64u(share, PL_ARR(fill));
    pl_b64u(tag, pl_span(fill, 32));
    snprintf(body, sizeof(body),
             "{\"commitment\":\"%s\",\"generation\":1,\"policy\":%s,\"share\":\"%s\","
             "\"statements\":[%s],\"tag\":\"%s\",\"type\":\"raw_share\"}",
             tag, under, share, approval ? approval : "", tag);
    return world_call(&w, who, "POST", "/v1/keys", body, NULL);
}

static pl_err create(const struct pl_peer *who, const char *under)
{
    return create_with(who, under, NULL);
}

/* The other owner's approval of a key under this policy, which `requester` asks for. */
static const char *approval_of(const char *under, const uint8_t requester[static 32])
{
    struct pl_act act = world_create_act(&w, 0);
    struct pl_policy *p = NULL;
    memcpy(act.params.commitment, fill, 32);
    memcpy(act.params.tag, fill, 32);
    if (CHECK_OK(pl_policy_load(&p, w.c, pl_span_str(under), NULL)))
        memcpy(act.params.policy_sha256, pl_policy_sha256(p), 32);
    pl_policy_free(p);
    return world_signed(&w, PL_TYP_APPROVAL, &act, requester, &w.other);
}

static bool says(const char *what)
{
    return memmem(w.body.p, w.body.n, what, strlen(what)) != NULL;
}

static pl_err leave(const struct pl_peer *who, const char *path, const char *version,
                    const char *to)
{
    char body[4096];
    snprintf(body, sizeof(body), "{\"policy\":%s}", to);
    w.if_match = version;
    pl_err e = world_call(&w, who, "PUT", world_join(path, "/policy"), body, NULL);
    w.if_match = NULL;
    return e;
}

TEST(a_vault_says_that_there_are_owners_whom_no_key_names)
{
    char alone[128], victim[65];
    world_open(&w);
    struct pl_peer thief = world_peer(&w, &w.owner, &w.app_claims);
    pl_hex(victim, PL_ARR(w.other_spki));
    snprintf(alone, sizeof(alone), "\"owners\":[\"%s\"]", victim);
    CHECK_OK(create(&thief, policy(by_key("me", w.other_spki), evidence)));
    CHECK(says(alone) && says("\"other_owners\":1,"));
    CHECK_OK(create(&thief, policy(by_key("me", w.owner_spki), by_key("you", w.other_spki))));
    CHECK(!says(alone) && says(victim) && !says("other_owners"));
    world_close(&w);
}

TEST(no_key_is_left_to_an_owner_who_did_not_agree)
{
    char path[64];
    world_open(&w);
    struct pl_peer thief = world_peer(&w, &w.owner, &w.app_claims);
    struct pl_peer victim = world_peer(&w, &w.other, NULL);
    CHECK_OK(create(&thief, policy(evidence, "")));
    snprintf(path, sizeof(path), "%s", world_path(&w, ""));
    CHECK_OK(world_call(&w, &thief, "POST", world_join(path, "/activate"), NULL, NULL));
    const char *his = by_key("me", w.other_spki);
    CHECK_ERR(leave(&thief, path, "1", policy(his, "")), OWNER_CONSENT);
    CHECK_OK(leave(&thief, path, "1", policy(his, evidence)));
    CHECK_ERR(leave(&thief, path, "2", policy(his, "")), OWNER_CONSENT);
    CHECK_OK(leave(&victim, path, "2", policy(his, ""))); /* who asks for it himself agrees */
    world_close(&w);
}

/* He is asked once, not again for each step of the birth. */
TEST(an_owner_who_approved_a_birth_agreed_to_it)
{
    char under[2048];
    world_open(&w);
    quorum = 2;
    snprintf(under, sizeof(under), "%s",
             policy(by_key("me", w.owner_spki), by_key("you", w.other_spki)));
    quorum = 1;
    struct pl_peer me = world_peer(&w, &w.owner, NULL);
    CHECK_ERR(create(&me, under), CREATE_CONSENT);
    CHECK_OK(create_with(&me, under, approval_of(under, w.owner_spki)));
    const uint64_t *his = pl_map_get(&w.vault->owners, w.other_spki);
    CHECK(his && *his == 1); /* counted as one of his keys, too */
    CHECK_OK(world_call(&w, &me, "POST", world_path(&w, "/activate"), NULL, NULL));
    world_close(&w);
}

TEST(a_key_counts_against_the_listed_one_who_let_it_be_made)
{
    world_open(&w);
    struct pl_peer tenant = world_peer(&w, &w.owner, &w.app_claims);
    w.vault->config->keys_per_owner = 2;
    CHECK_OK(create(&tenant, policy(by_key("me", w.owner_spki), ""))); /* counts once */
    CHECK_OK(create(&tenant, policy(evidence, "")));
    const char *path = world_path(&w, "");
    CHECK_ERR(create(&tenant, policy(evidence, "")), OWNER_KEYS);
    struct pl_vault *again = world_replay(&w);
    const uint64_t *his = pl_map_get(&again->owners, w.owner_spki);
    CHECK(his && *his == 2);
    pl_vault_free(again);
    CHECK_OK(world_call(&w, &tenant, "DELETE", path, NULL, NULL));
    CHECK_OK(create(&tenant, policy(evidence, "")));
    world_close(&w);
}

TEST_MAIN()
