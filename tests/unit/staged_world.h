/* A vault with a key whose app's next builds wait to be let in: for tests of the upgrade gate. */
#ifndef STAGED_WORLD_H
#define STAGED_WORLD_H

#include "vault_world.h"
#include "policy/change.h"
#include "vault/internal.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static struct world w;
static struct pl_peer owner, ci, two, manager, old_build, new_build;
static char path[64];
static const char *life = ""; /* `lifecycle` of the next key */

static const char alone[] = "\"profiles\":{\"by\":[\"owner/*\"]},\"narrow\":{\"by\":[\"owner/*\","
                            "\"managers/*\"]}";
static const char with_it[] = "\"profiles\":{\"by\":[\"owner/*\"],\"approvals\":{\"of\":["
                              "\"managers/*\"],\"at_least\":1,\"fresh_for\":\"10m\"}}";

/* A key of the app, whose profile is v1; platforms ci and two, and the owner, may propose. */
static inline void open_key(const char *mutability)
{
    static char principals[512], rules[1024];
    char it[65], one[65], other[65];
    world_open(&w);
    owner = world_peer(&w, &w.owner, NULL);
    manager = world_peer(&w, &w.other, NULL);
    ci = two = owner;
    memset(ci.spki_sha256, 0xc1, 32);
    memset(two.spki_sha256, 0xc2, 32);
    old_build = world_peer(&w, &w.app, &w.app_claims);
    new_build = world_peer(&w, &w.app, &w.changed_claims);
    pl_hex(it, PL_ARR(w.other_spki));
    pl_hex(one, PL_ARR(ci.spki_sha256));
    pl_hex(other, PL_ARR(two.spki_sha256));
    snprintf(principals, sizeof(principals),
             ",\"managers\":{\"it\":{\"kind\":\"key\",\"spki_sha256\":\"%s\"}},\"platforms\":{"
             "\"ci\":{\"kind\":\"key\",\"spki_sha256\":\"%s\"},\"two\":{\"kind\":\"key\","
             "\"spki_sha256\":\"%s\"}}",
             it, one, other);
    snprintf(rules, sizeof(rules),
             "],\"staging\":{\"by\":[\"platforms/*\",\"owner/*\"]},\"mutability\":{%s},%s"
             "\"quotas\":[",
             mutability, life);
    w.principals = principals;
    w.rules = rules;
    snprintf(path, sizeof(path), "%s", world_active(&w, 5, 40));
}

static inline const struct record *record(void)
{
    uint8_t handle[16];
    CHECK_OK(pl_unb64u_exact(handle, 16, pl_span_str(path + strlen("/v1/keys/"))));
    return pl_vault_find(w.vault, handle);
}

/* A staged document: the app's new build under this name, with a note. */
static inline const char *document(const char *name, const char *app, const char *note)
{
    static char text[2048];
    char measurement[65];
    pl_hex(measurement, pl_claim_get(&w.changed_claims, PL_CLAIM_MRENCLAVE));
    snprintf(text, sizeof(text),
             "{\"app\":\"%s\",\"claims\":[\"commits=a1..b2\"],\"name\":\"%s\",\"note\":\"%s\","
             "\"profile\":{\"measurements\":{\"mrenclave\":[\"%s\"]},\"platforms\":\"any\",\"tee\":"
             "\"sim-sgx\"},\"typ\":\"pleiad-staged-1\"}",
             app, name, note, measurement);
    return text;
}

static inline pl_err stage(const struct pl_peer *who, const char *doc)
{
    char body[4096];
    snprintf(body, sizeof(body), "{\"document\":%s}", doc);
    return world_call(&w, who, "POST", world_join(path, "/profiles"), body, NULL);
}

/* "/profiles/ID" + tail of this document; static. */
static inline const char *at(const char *doc, const char *tail)
{
    static char ring[4][96];
    static unsigned next;
    char *out = ring[next++ % 4], id[PL_B64U_LEN(32) + 1];
    uint8_t sha256[32];
    CHECK_OK(pl_sha256_one(w.c, sha256, pl_span_str(doc)));
    pl_b64u(id, PL_ARR(sha256));
    snprintf(out, sizeof(ring[0]), "/profiles/%s%s", id, tail);
    return out;
}

/* For the policy that stands. */
static inline pl_err send(const struct pl_peer *who, const char *method, const char *what,
                          const char *body, const char *idem)
{
    char version[24];
    snprintf(version, sizeof(version), "%llu", (unsigned long long)record()->policy_version);
    w.if_match = version;
    pl_err e = world_call(&w, who, method, world_join(path, what), body, idem);
    w.if_match = NULL;
    return e;
}

static inline pl_err post(const struct pl_peer *who, const char *what, const char *body)
{
    return send(who, "POST", what, body, NULL);
}

static inline bool says(const char *what)
{
    return memmem(w.body.p, w.body.n, what, strlen(what)) != NULL;
}

static inline void same_state(struct pl_vault *a, struct pl_vault *b)
{
    struct pl_span x = world_state(a), y = world_state(b);
    CHECK_BYTES(x, y);
    free((void *)(uintptr_t)x.p), free((void *)(uintptr_t)y.p);
}

/* From the log, and from a snapshot, comes the state that is. */
static inline void comes_back(void)
{
    struct pl_vault *again = world_replay(&w), *loaded = NULL;
    struct pl_span state = world_state(w.vault);
    same_state(w.vault, again);
    CHECK_OK(pl_vault_new(&loaded, &w.self, (const uint8_t[16]){1}));
    CHECK_OK(pl_vault_load(loaded, w.c, state, true));
    same_state(w.vault, loaded);
    free((void *)(uintptr_t)state.p);
    pl_vault_free(again);
    pl_vault_free(loaded);
}

#endif
