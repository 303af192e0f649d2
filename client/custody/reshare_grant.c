/* New shares get the policy of the grant. Grants cannot be revoked and reach an application through
 * its host, so one with another policy than the key's would let that host undo a restriction. */
#include "client/ask.h"
#include "client/custody/reshare.h"
#include "client/hsm/hsm.h"
#include "policy/change.h"

#include <stdlib.h>
#include <string.h>

struct comparison {
    struct pl_grant_file grant;
    struct pl_answer answer[PL_VAULTS_MAX];
    unsigned described, denied;
    uint64_t newest;  /* the highest policy version at a vault that stays */
    uint64_t matched; /* the highest at a vault that has the grant's policy */
};

static pl_err outdated(const struct pl_reshare *r)
{
    pl_app_say(r->app, "",
               "the grant does not have the key's present policy; the owner must issue one from "
               "the policy that `pleiad policy render --json` prints");
    return PL_FAIL(POLICY_VERSION);
}

/* A digest covers the vault's salt. The grant knows that salt if it created the share, or if it was
 * issued from this vault's copy of the policy. */
static pl_err has_digest(bool *out, struct pl_crypto *c, const struct pl_grant_file *g,
                         const uint8_t vault_id[static PL_ID_BYTES],
                         const uint8_t wanted[static 32])
{
    struct pl_wr policy PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_POLICY_BYTES);
    uint8_t digest[32];
    PL_TRY(pl_sha256_one(c, digest, g->policy));
    *out = memcmp(digest, wanted, sizeof(digest)) == 0;
    for (size_t i = 0; i < g->candidates && !*out; i++) {
        const struct pl_grant_candidate *at = &g->candidate[i];
        if (memcmp(at->vault_id, vault_id, PL_ID_BYTES) != 0)
            continue;
        PL_TRY(pl_grant_policy(&policy, g->policy, g->owner_name, at->salt, at->owner_sha256));
        PL_TRY(pl_sha256_one(c, digest, pl_wr_span(&policy)));
        *out = memcmp(digest, wanted, sizeof(digest)) == 0;
    }
    return PL_OK;
}

static pl_err observe(struct comparison *c, const struct pl_reshare *r, size_t i)
{
    struct pl_parsed parsed PL_CLEANUP(pl_parsed_free) = {0};
    const struct pl_report_vault *v = &r->report.vault[i];
    struct pl_api_key m;
    bool same;
    c->denied += v->why && pl_err_code(v->why) == PL_E_DENIED;
    if (v->why ||
        pl_parse(&parsed, PL_API_key, &m, pl_span(c->answer[i].body, c->answer[i].n)) != PL_OK)
        return PL_OK;
    c->described++;
    PL_TRY(has_digest(&same, r->app->crypto, &c->grant, v->vault_id, m.policy_sha256));
    if (!pl_reshare_replaces(r, v->vault_id) && m.policy_version > c->newest)
        c->newest = m.policy_version;
    /* A hand-over restarts the count of versions. */
    const uint64_t version = m.origin == PL_API_ORIGIN_HANDED_OVER ? UINT64_MAX : m.policy_version;
    if (same && version > c->matched)
        c->matched = version;
    return PL_OK;
}

/* For a caller who may not read the policy. One who may not describe the key cannot compare. */
static pl_err compare_digests(struct comparison *c, struct pl_reshare *r, struct pl_span descriptor)
{
    static const struct pl_ask describe = {.method = "GET", .rest = ""};
    const struct pl_recover_order key = pl_reshare_key(r, descriptor);
    const pl_err e = pl_ask_each(r->app, &key, &describe, c->answer, &r->report);
    if (pl_err_code(e) != PL_E_KEYS_SOME)
        PL_TRY(e);
    for (size_t i = 0; i < r->report.vaults; i++)
        PL_TRY(observe(c, r, i));
    if (c->described == 0 && c->denied >= r->c->stored.d.m.k)
        return PL_OK;
    PL_REQUIRE(c->described >= r->c->stored.d.m.k, RECOVER_FEW);
    return c->matched > 0 && c->matched >= c->newest ? PL_OK : outdated(r);
}

static pl_err compare(struct comparison *c, struct pl_reshare *r, struct pl_span descriptor)
{
    struct pl_agreed_policy policy PL_CLEANUP(pl_agreed_policy_free) = {0};
    uint8_t digest[32];
    PL_TRY(pl_grant_read(r->app->crypto, &c->grant, pl_span(r->o.grant, r->o.grant_bytes)));
    const pl_err e = pl_agreed_policy_read(&policy, r, descriptor, &r->report);
    if (pl_err_code(e) == PL_E_CHANGE_ALONE)
        return e;
    pl_app_say(r->app, "", "");
    if (e != PL_OK)
        return compare_digests(c, r, descriptor);
    PL_TRY(pl_policy_common(r->app->crypto, digest, c->grant.policy));
    return memcmp(digest, policy.common_sha256, sizeof(digest)) == 0 ? PL_OK : outdated(r);
}

pl_err pl_reshare_check_grant(struct pl_reshare *r, struct pl_span descriptor)
{
    struct comparison *c = calloc(1, sizeof(*c));
    PL_REQUIRE(c, NO_MEMORY);
    const pl_err e = compare(c, r, descriptor);
    for (size_t i = 0; i < PL_VAULTS_MAX; i++)
        pl_answer_free(&c->answer[i]);
    free(c);
    return e;
}
