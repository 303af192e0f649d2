/* Digests of who made a connection and of what verified it, by which one app tells whether it would
 * have made the same connection as another. */
#include "client/hsm/pool.h"
#include "client/identity/signing_key.h"

#include <stdlib.h>
#include <string.h>

enum { TRUST_BYTES = 1 << 20 };

static pl_err digest_caller(struct pl_link_terms *out, const struct pl_app *app,
                            const struct pl_link_key *caller)
{
    const struct pl_tls_signer *signer = NULL;
    struct pl_span key = {}, certificates = {};
    if (caller->key == PL_KEY_OF_CLIENT) {
        signer = pl_signer_of(app->key);
        key = PL_ARR(app->spki_sha256);
        certificates = pl_wr_span(&app->leaf);
    } else if (caller->key == PL_KEY_OF_OWNER) {
        key = PL_ARR(app->owner_sha256);
    }
    /* An unfinished handshake may still call its signer, so the taker must have that one open. */
    const uintptr_t head[] = {caller->key, app->tee != NULL, (uintptr_t)signer};
    const struct pl_span parts[] = {pl_span(head, sizeof(head)), PL_ARR(caller->salt), key,
                                    certificates};
    out->needs_maker = signer || app->tee;
    return pl_sha256(app->crypto, out->caller, parts, sizeof(parts) / sizeof(*parts));
}

/* A sole owner has another key at each vault, and so has none for a vault that is not known yet. */
static pl_err choose_caller(struct pl_link_key *out, const struct pl_vc *vc)
{
    struct pl_app *app = vc->fan->app;
    const uint8_t *vault_id = vc->fan->anchor ? vc->place.vault_id : NULL;
    *out = (struct pl_link_key){.key = PL_KEY_OF_NOBODY};
    if (vc->fan->by_client_key || app->presents_key) {
        out->key = PL_KEY_OF_CLIENT;
    } else if (app->owner && app->is_customers) {
        out->key = PL_KEY_OF_OWNER;
    } else if (app->owner && vault_id) {
        out->key = PL_KEY_OF_OWNER;
        memcpy(out->salt, vault_id, sizeof(out->salt));
    } else if (app->tee && !app->owner) {
        out->key = PL_KEY_OF_ATTESTED;
        return pl_pool_attested_salt(out->salt, app, vc->place.endpoint, vault_id);
    }
    return PL_OK;
}

pl_err pl_link_terms_set_caller(struct pl_vc *vc)
{
    PL_TRY(choose_caller(&vc->caller, vc));
    return digest_caller(&vc->terms, vc->fan->app, &vc->caller);
}

static pl_err append_digest(struct pl_wr *out, struct pl_crypto *c, struct pl_span kind,
                            struct pl_span name, struct pl_span content)
{
    const uint8_t name_n = (uint8_t)name.n;
    const struct pl_span parts[] = {kind, pl_span(&name_n, 1), name, content};
    uint8_t *digest = pl_wr_take(out, PL_SHA256_BYTES);
    PL_REQUIRE(digest, NO_MEMORY);
    return pl_sha256(c, digest, parts, sizeof(parts) / sizeof(*parts));
}

static int compare_digests(const void *a, const void *b) { return memcmp(a, b, PL_SHA256_BYTES); }

/* The order does not count, because a customer gets collateral in that of the vaults' answers. */
static pl_err digest_trust(uint8_t out[static 32], struct pl_crypto *c,
                           const struct pl_trust_set *t)
{
    struct pl_wr all PL_CLEANUP(pl_wr_free) = pl_wr_heap(TRUST_BYTES);
    for (const struct pl_root *r = t->roots.root; r < t->roots.root + t->roots.n; r++) {
        const uint8_t kind[] = {'r', (uint8_t)r->tee, (uint8_t)r->trust};
        PL_TRY(append_digest(&all, c, PL_ARR(kind), pl_span_str(r->label), r->spki));
    }
    for (size_t i = 0; i < t->n + t->helds; i++) {
        const struct pl_trust_entry *entry = i < t->n ? t->in_force[i] : t->held[i - t->n];
        const struct pl_collateral_info info = pl_collateral_info(pl_trust_entry_collateral(entry));
        PL_TRY(append_digest(&all, c, PL_LIT("c"), i < t->n ? PL_LIT("in force") : PL_LIT("held"),
                             PL_ARR(info.id)));
    }
    for (size_t i = 0; i < t->endorsements + t->revocations; i++)
        PL_TRY(append_digest(&all, c, PL_LIT("e"), pl_span_str(t->endorsement[i].name),
                             t->endorsement[i].bytes));
    if (all.n)
        qsort(all.p, all.n / PL_SHA256_BYTES, PL_SHA256_BYTES, compare_digests);
    return pl_sha256_one(c, out, pl_wr_span(&all));
}

static pl_err digest_with_authorities(uint8_t out[static 32], const struct pl_app *app)
{
    struct pl_wr all PL_CLEANUP(pl_wr_free) = pl_wr_heap(TRUST_BYTES);
    const struct pl_authorities *set = &app->authorities;
    for (const struct pl_authority *a = set->one; a < set->one + set->n; a++)
        PL_TRY(append_digest(&all, app->crypto, PL_LIT("a"), pl_span_str(a->label),
                             PL_ARR(a->spki_sha256)));
    pl_wr_u8(&all, set->insecure_any);
    pl_wr_bytes(&all, PL_ARR(app->trust_sha256));
    PL_TRY(pl_wr_end(&all));
    return pl_sha256_one(app->crypto, out, pl_wr_span(&all));
}

pl_err pl_link_terms_set_trust(struct pl_link_terms *terms, struct pl_app *app, enum pl_tee tee)
{
    const struct pl_trust_set *trust = app->trust;
    if (app->trust_digested != trust->generation + 1) {
        PL_TRY(digest_trust(app->trust_sha256, app->crypto, trust));
        app->trust_digested = trust->generation + 1;
    }
    if (tee == PL_TEE_TPM)
        return digest_with_authorities(terms->trust, app);
    memcpy(terms->trust, app->trust_sha256, sizeof(terms->trust));
    return PL_OK;
}

bool pl_link_terms_have_trust(const struct pl_link_terms *terms, struct pl_app *app,
                              enum pl_tee tee)
{
    struct pl_link_terms now;
    return pl_link_terms_set_trust(&now, app, tee) == PL_OK &&
           memcmp(now.trust, terms->trust, sizeof(now.trust)) == 0;
}
