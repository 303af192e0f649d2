/* Finding, verifying and creating KV keys (vault/records/kv_key.h). */
#include "client/creation/create.h"
#include "client/keys/keys.h"
#include "client/kv/wrapped.h"
#include "client/records/sync/sync.h"
#include "client/vault_list/team.h"
#include "private/restore.h"
#include "private/threshold.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { NAMES_TRIED = 16, THRESHOLD = 2 };

/* The policy under which the vaults generated a key. */
struct origin {
    uint8_t digest[PL_KV_POLICY_ID];
    char name[PL_POLICY_NAME + 1]; /* from the key's name; empty if that has another digest */
};

struct pl_kv_key {
    struct pl_kv_key *next;
    struct pl_hsm_key *key;
    struct origin policy;
    uint64_t era;
};

/* ---- The cache ------------------------------------------------------------------------------- */

uint64_t pl_kv_era(const struct pl_anchor *anchor)
{
    return pl_anchor_has_losses(anchor) ? pl_anchor_roster(anchor)->m.serial : 0;
}

static struct pl_hsm_key *recall(struct origin *out_policy, struct pl_kv *kv, struct pl_span name)
{
    pthread_mutex_lock(&kv->caches);
    const struct pl_kv_key *k = kv->keys;
    while (k && (!pl_span_is(name, k->key->name) || k->era != pl_kv_era(kv->hsm->anchor)))
        k = k->next;
    struct pl_hsm_key *key = k ? k->key : NULL;
    if (k) {
        key->references++;
        *out_policy = k->policy;
    }
    pthread_mutex_unlock(&kv->caches);
    return key;
}

void pl_kv_key_forget(struct pl_kv *kv, const struct pl_hsm_key *key)
{
    pthread_mutex_lock(&kv->caches);
    for (struct pl_kv_key **at = &kv->keys, *k; (k = *at);) {
        if (key && strcmp(k->key->name, key->name) != 0) {
            at = &k->next;
            continue;
        }
        *at = k->next;
        pl_hsm_key_close(k->key);
        free(k);
    }
    pthread_mutex_unlock(&kv->caches);
}

static pl_err remember(struct pl_kv *kv, struct pl_hsm_key *key, const struct origin *policy)
{
    struct pl_kv_key *k = calloc(1, sizeof(*k));
    PL_REQUIRE(k, NO_MEMORY);
    k->policy = *policy;
    k->era = pl_kv_era(key->anchor);
    k->key = key;
    key->references++;
    pl_kv_key_forget(kv, key);
    pthread_mutex_lock(&kv->caches);
    k->next = kv->keys;
    kv->keys = k;
    pthread_mutex_unlock(&kv->caches);
    return PL_OK;
}

/* ---- Opening and creating -------------------------------------------------------------------- */

static pl_err read_origin(struct origin *out, struct pl_hsm_key *key)
{
    const size_t skip = strlen(PL_KV_KEY_PREFIX);
    const char *dot = strrchr(key->name, '.');
    char prefix[PL_KV_PREFIX_SIZE];
    PL_TRY(pl_hsm_key_kv_policy(out->digest, key));
    PL_REQUIRE(dot && dot > key->name + skip, ANCHOR_KEY);
    snprintf(out->name, sizeof(out->name), "%.*s", (int)(dot - (key->name + skip)),
             key->name + skip);
    pl_kv_key_prefix(prefix, out->name, out->digest);
    if (strncmp(key->name, prefix, strlen(prefix)) != 0)
        *out->name = '\0';
    return PL_OK;
}

static pl_err open_any(struct pl_hsm_key **out, struct origin *out_policy, struct pl_kv *kv,
                       struct pl_span name)
{
    struct pl_wr descriptor PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_DESCRIPTOR_MAX);
    struct pl_hsm_key *key PL_CLEANUP(pl_hsm_key_cleanup) = NULL;
    char text[PL_HSM_NAME_MAX + 1];
    *out = recall(out_policy, kv, name);
    if (*out)
        return PL_OK;
    snprintf(text, sizeof(text), "%.*s", (int)name.n, (const char *)name.p);
    PL_TRY(pl_sync_fetch(&descriptor, kv->hsm, text));
    const pl_err e = pl_hsm_key_load(&key, kv->hsm, descriptor.p, descriptor.n, text);
    PL_TRY(pl_err_code(e) == PL_E_DESCRIPTOR_KIND ? PL_FAIL(ANCHOR_KEY) : e);
    key->fetched = true;
    PL_TRY(read_origin(out_policy, key));
    PL_TRY(remember(kv, key, out_policy));
    *out = key;
    key = NULL;
    return PL_OK;
}

void pl_kv_key_prefix(char out[static PL_KV_PREFIX_SIZE], const char *policy, const uint8_t *digest)
{
    char digits[9];
    pl_hex(digits, pl_span(digest, sizeof(digits) / 2));
    snprintf(out, PL_KV_PREFIX_SIZE, PL_KV_KEY_PREFIX "%s.%s-", policy, digits);
}

static pl_err refuse(struct pl_hsm_key **key, const char *policy)
{
    struct pl_hsm_key *other PL_CLEANUP(pl_hsm_key_cleanup) = *key;
    *key = NULL;
    return pl_hsm_explain(PL_FAIL(ANCHOR_KEY), "%s was not generated for the policy %s",
                          other->name, policy);
}

pl_err pl_kv_key_open(struct pl_hsm_key **out, struct pl_kv *kv, struct pl_span name,
                      const char *policy)
{
    struct origin origin;
    PL_TRY(open_any(out, &origin, kv, name));
    return *origin.name && strcmp(origin.name, policy) == 0 ? PL_OK : refuse(out, policy);
}

/* The clients of an earlier policy with this name must not be able to read new values. */
pl_err pl_kv_key_open_own(struct pl_hsm_key **out, const struct pl_kv_writer *w, const char *name)
{
    struct origin origin;
    PL_TRY(open_any(out, &origin, w->kv, pl_span_str(name)));
    return memcmp(origin.digest, w->policy->digest, sizeof(origin.digest)) == 0
               ? PL_OK
               : refuse(out, w->as.name);
}

static struct pl_hsm_key_spec spec_of(const struct pl_kv_writer *w, const char *name)
{
    const struct pl_hsm *hsm = w->kv->hsm;
    const size_t vaults = hsm->places, wanted = hsm->default_threshold;
    const size_t k = wanted > THRESHOLD && wanted < vaults ? wanted : THRESHOLD;
    return PL_HSM_KEY_SPEC(.name = name, .type = "aes256_gcm",
                           .policy = {w->as.policy.p, w->as.policy.n}, .auto_migrate = true,
                           .threshold = vaults > k ? k : 1, .replicas = vaults > k ? 0 : vaults);
}

bool pl_kv_key_suits(const struct pl_hsm_key *key, const struct pl_kv_writer *w)
{
    const struct pl_hsm_key_spec spec = spec_of(w, key->name);
    if (spec.replicas)
        return !key->threshold && key->replicas == spec.replicas;
    return key->threshold == spec.threshold &&
           key->replicas + key->vacancies == pl_threshold_members(key->hsm, &spec);
}

/* A folder may have given the team the descriptor of a key that no backup has brought back. */
static pl_err refuse_if_lost(struct pl_hsm_key **key)
{
    bool moved = false;
    for (size_t i = 0; i < (*key)->replicas; i++)
        moved |= (*key)->replica[i].successor;
    if (!moved || !pl_anchor_has_losses((*key)->anchor))
        return PL_OK;
    const pl_err e = pl_hsm_run(*key, &(struct pl_hsm_call){.op = PL_HSM_DESCRIBE}, NULL);
    if (pl_err_code(e) != PL_E_DENIED && pl_err_code(e) != PL_E_RESTORE_LOST)
        return PL_OK;
    pl_hsm_key_close(*key);
    *key = NULL;
    return PL_FAIL(DENIED);
}

static pl_err open_or_create(struct pl_hsm_key **out, const struct pl_kv_writer *w,
                             const char *name)
{
    struct pl_hsm_key *created PL_CLEANUP(pl_hsm_key_cleanup) = NULL;
    pl_err e = pl_kv_key_open_own(out, w, name);
    if (pl_err_code(e) != PL_E_NAME_UNKNOWN)
        return e == PL_OK && *out ? refuse_if_lost(out) : e;
    const struct pl_hsm_key_spec spec = spec_of(w, name);
    if (spec.replicas && pl_hsm_prefers_threshold(w->kv->hsm))
        return pl_hsm_explain(PL_FAIL(KEY_THRESHOLD),
                              "the key of the KV secrets would be whole in each vault, because "
                              "threshold keys need three vaults; add vaults, or accept that with "
                              "`pleiad team set --threshold 1`");
    e = pl_hsm_key_create(&created, w->kv->hsm, &spec);
    PL_TRY(pl_err_code(e) == PL_E_NAME_TAKEN ? PL_OK : e);
    return pl_kv_key_open_own(out, w, name);
}

/* Any creator can take a name first, so the next one is tried then. */
static bool is_occupied(pl_err e)
{
    const enum pl_code code = pl_err_code(e);
    return code == PL_E_ANCHOR_KEY || code == PL_E_DENIED || code == PL_E_NAME_UNKNOWN ||
           code == PL_E_RESTORE_LOST;
}

pl_err pl_kv_key_find(struct pl_hsm_key **out, const struct pl_kv_writer *w,
                      const struct pl_hsm_key *after)
{
    char name[PL_HSM_NAME_MAX + 1];
    const unsigned last = after ? (unsigned)strtoul(strrchr(after->name, '-') + 1, NULL, 10) : 0;
    pl_err e = PL_FAIL(NAME_UNKNOWN);
    pthread_mutex_lock(&w->kv->creating);
    for (unsigned i = 1; i <= NAMES_TRIED && is_occupied(e); i++) {
        snprintf(name, sizeof(name), "%s%u", w->key_prefix, last + i);
        e = open_or_create(out, w, name);
    }
    pthread_mutex_unlock(&w->kv->creating);
    return e;
}
