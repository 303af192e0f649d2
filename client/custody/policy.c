/* The two members of a policy that replication depends on. */
#include "client/custody/custody.h"
#include "policy/transfer.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static pl_err set_replicas(struct pl_wr *out, struct pl_span policy, size_t replicas)
{
    struct pl_wr lifecycle PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_POLICY_BYTES);
    const struct pl_span old = pl_json_member(policy, "lifecycle");
    const struct pl_span stated = pl_json_member(old, "replicas");
    char number[24] = "";
    if (stated.n)
        snprintf(number, sizeof(number), "%.*s", (int)stated.n, (const char *)stated.p);
    if (strtoul(number, NULL, 10) < replicas)
        snprintf(number, sizeof(number), "%zu", replicas);
    PL_TRY(pl_json_with(&lifecycle, old, "replicas", pl_span_str(number)));
    return pl_json_with(out, policy, "lifecycle", pl_wr_span(&lifecycle));
}

/* Adds a vault profile to a canonical policy that does not have it under any name. */
static pl_err add_profile(struct pl_wr *policy, const char *name, const char *text)
{
    struct pl_wr profile PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_POLICY_BYTES);
    struct pl_wr all PL_CLEANUP(pl_wr_free) = pl_wr_heap((size_t)2 * PL_POLICY_BYTES);
    struct pl_wr next PL_CLEANUP(pl_wr_free) = pl_wr_heap((size_t)2 * PL_POLICY_BYTES);
    const struct pl_span old = pl_json_member(pl_wr_span(policy), "vault_profiles");
    PL_TRY(pl_jcs(&profile, pl_span_str(text)));
    if (old.n && memmem(old.p, old.n, profile.p, profile.n))
        return PL_OK;
    PL_TRY(pl_json_with(&all, old, name, pl_wr_span(&profile)));
    PL_TRY(pl_json_with(&next, pl_wr_span(policy), "vault_profiles", pl_wr_span(&all)));
    const struct pl_wr previous = *policy;
    *policy = next;
    next = previous;
    return PL_OK;
}

pl_err pl_policy_with_replicas(struct pl_wr *out, struct pl_span policy,
                               const struct pl_anchor *anchor, size_t replicas, bool keep_profiles)
{
    struct pl_wr w PL_CLEANUP(pl_wr_free) = pl_wr_heap((size_t)2 * PL_POLICY_BYTES);
    PL_TRY(pl_jcs(&w, policy));
    const bool keep =
        keep_profiles && pl_json_member(pl_wr_span(&w), "vault_profiles").n > strlen("{}");
    if (anchor->team && !keep)
        PL_TRY(add_profile(&w, "team", anchor->certificate));
    for (unsigned i = 0; !anchor->team && !keep && i < anchor->profiles; i++) {
        char name[] = "anchor-01234567";
        pl_hex(name + strlen("anchor-"), pl_span(anchor->profile_sha256[i], 4));
        PL_TRY(add_profile(&w, name, anchor->profile_text[i]));
    }
    return set_replicas(out, pl_wr_span(&w), replicas);
}

pl_err pl_policy_permits_replicas(struct pl_span text, const struct pl_policy *policy,
                                  size_t replicas)
{
    const uint32_t stated = pl_policy_lifecycle(policy)->replicas;
    if (pl_json_member(pl_json_member(text, "lifecycle"), "replicas").n && stated < replicas)
        return pl_hsm_explain(PL_FAIL(TRANSFER_REPLICAS),
                              "policy at /lifecycle/replicas: it is %u, and %zu are requested",
                              (unsigned)stated, replicas);
    if (!pl_policy_transfer_entry(text).n || !pl_policy_guard_is_open(policy, PL_GUARD_TRANSFER))
        return pl_hsm_explain(PL_FAIL(POLICY_UNUSABLE),
                              "policy at /mutability: nobody may replicate the key; add "
                              "\"transfer\": {\"by\": [\"owner/*\"]}");
    return PL_OK;
}

/* ---- Following the constellation ------------------------------------------------------------- */

/* Appends the JSON array of the configurations that the anchor lists. */
static pl_err list_configurations(struct pl_wr *out, const struct pl_anchor *anchor)
{
    struct pl_jw j = pl_jw(out);
    char hex[65];
    pl_jw_open(&j, '[');
    for (const struct pl_profile *p = anchor->profile; p < anchor->profile + anchor->profiles; p++)
        for (size_t i = 0; i < p->config_roots; i++) {
            pl_hex(hex, PL_ARR(p->config_root[i]));
            if (!memmem(out->p, out->n, hex, strlen(hex)))
                pl_jw_text(&j, hex);
        }
    pl_jw_close(&j, ']');
    return pl_wr_end(out);
}

/* A build counts as gone only if every listed vault has shown another, and the anchor lacks it. */
static pl_err is_gone(bool *out, struct pl_crypto *c, struct pl_span text, const struct pl_run *run)
{
    struct pl_profile *profile PL_CLEANUP(pl_heap_cleanup) = malloc(sizeof(*profile));
    const struct pl_span build = pl_json_member(text, "measurements");
    struct pl_refusal why;
    PL_REQUIRE(profile, NO_MEMORY);
    *out = pl_profile_load(profile, NULL, c, text, &why) == PL_OK && run->places > 0;
    for (size_t i = 0; *out && i < run->places; i++) {
        const enum pl_code code =
            pl_err_code(pl_profile_match(&run->claims[i], profile, pl_app_now()));
        *out = run->vault[i].answered &&
               (code == PL_E_PROFILE_TEE || code == PL_E_PROFILE_MEASUREMENT);
    }
    for (unsigned i = 0; *out && i < run->anchor->profiles; i++) {
        struct pl_wr listed PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_POLICY_BYTES);
        PL_TRY(pl_jcs(&listed, pl_span_str(run->anchor->profile_text[i])));
        *out = !pl_span_eq(build, pl_json_member(pl_wr_span(&listed), "measurements"));
    }
    return PL_OK;
}

struct following {
    struct pl_crypto *crypto;
    const struct pl_run *run;
    struct pl_wr configurations, kept; /* `kept` is the members of the new object */
    bool removed;
};

static void following_free(struct following *f)
{
    pl_wr_free(&f->configurations);
    pl_wr_free(&f->kept);
}

static pl_err follow_profile(struct following *f, const char *name, struct pl_span text)
{
    struct pl_wr profile PL_CLEANUP(pl_wr_free) = pl_wr_heap((size_t)2 * PL_POLICY_BYTES);
    bool gone;
    if (pl_json_member(text, "config_root").n && f->configurations.n > strlen("[]"))
        PL_TRY(pl_json_with(&profile, text, "config_root", pl_wr_span(&f->configurations)));
    else
        PL_TRY(pl_jcs(&profile, text));
    PL_TRY(is_gone(&gone, f->crypto, pl_wr_span(&profile), f->run));
    if (gone || (f->kept.n && memmem(f->kept.p, f->kept.n, profile.p, profile.n))) {
        f->removed = true;
        return PL_OK;
    }
    pl_wr_str(&f->kept, f->kept.n ? ",\"" : "{\"");
    pl_wr_str(&f->kept, name);
    pl_wr_str(&f->kept, "\":");
    pl_wr_bytes(&f->kept, pl_wr_span(&profile));
    return pl_wr_end(&f->kept);
}

pl_err pl_policy_follow_vaults(struct pl_wr *out, bool *out_removed, struct pl_crypto *c,
                               struct pl_span policy, const struct pl_run *run)
{
    struct following f PL_CLEANUP(following_free) = {
        c, run, pl_wr_heap(PL_POLICY_BYTES), pl_wr_heap((size_t)2 * PL_POLICY_BYTES), false};
    *out_removed = false;
    PL_TRY(list_configurations(&f.configurations, run->anchor));
    PL_EACH_FIELD(profile, pl_json_member(policy, "vault_profiles"))
        PL_TRY(follow_profile(&f, profile.name, profile.value));
    if (!f.kept.n)
        return PL_OK;
    pl_wr_u8(&f.kept, '}');
    PL_TRY(pl_wr_end(&f.kept));
    *out_removed = f.removed;
    return pl_json_with(out, policy, "vault_profiles", pl_wr_span(&f.kept));
}
