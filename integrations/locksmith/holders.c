#include "integrations/locksmith/holders.h"
#include "integrations/locksmith/primitives.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static pl_err add_one(struct pl_ls_holders *holders, struct pl_span *rest)
{
    struct pl_span bytes;
    PL_LS_REQUIRE(holders->n < PL_LS_HOLDERS_MAX, QUORUM_PARAMETERS,
                  "a quorum has at most %d holders", PL_LS_HOLDERS_MAX);
    PL_TRY(pl_pgp_next_cert(&bytes, rest));
    struct pl_ls_holder *h = calloc(1, sizeof(*h));
    PL_REQUIRE(h, NO_MEMORY);
    holders->at[holders->n++] = h;
    h->bytes = pl_wr_heap(bytes.n);
    pl_wr_bytes(&h->bytes, bytes);
    PL_TRY(pl_wr_end(&h->bytes));
    PL_TRY(pl_pgp_cert_load(&h->cert, bytes));
    char name[sizeof(h->name)];
    snprintf(name, sizeof(name), "%s (%s)", h->cert.user_id, h->cert.key[0].fingerprint);
    memcpy(h->name, name, sizeof(name));
    return PL_OK;
}

pl_err pl_ls_holders_add(struct pl_ls_holders *holders, struct pl_span keyring)
{
    struct pl_wr binary PL_CLEANUP(pl_wr_free) = {0};
    PL_TRY(pl_pgp_dearmor(&binary, keyring));
    for (struct pl_span rest = pl_wr_span(&binary); rest.n;) {
        size_t number = holders->n + 1;
        PL_TRY(PL_LS_EXPLAIN(add_one(holders, &rest), "certificate %zu", number));
    }
    return PL_OK;
}

void pl_ls_holders_free(struct pl_ls_holders *holders)
{
    while (holders->n) {
        struct pl_ls_holder *h = holders->at[--holders->n];
        pl_pgp_cert_free(&h->cert);
        pl_wr_free(&h->bytes);
        free(h);
    }
}

struct pl_ls_holder *pl_ls_holders_find(const struct pl_ls_holders *holders,
                                        const char *fingerprint)
{
    for (size_t i = 0; i < holders->n; i++)
        if (strcmp(holders->at[i]->cert.key[0].fingerprint, fingerprint) == 0)
            return holders->at[i];
    return NULL;
}

pl_err pl_ls_holders_refresh(struct pl_ls_holders *holders, struct pl_span keyring)
{
    struct pl_ls_holders newer PL_CLEANUP(pl_ls_holders_free) = {0};
    PL_TRY(pl_ls_holders_add(&newer, keyring));
    for (size_t i = 0; i < newer.n; i++) {
        struct pl_ls_holder *h = pl_ls_holders_find(holders, newer.at[i]->cert.key[0].fingerprint);
        PL_LS_REQUIRE(h, HOLDER_UNKNOWN, "%s", newer.at[i]->name);
        PL_TRY(pl_pgp_cert_load(&h->cert, pl_wr_span(&newer.at[i]->bytes)));
    }
    return PL_OK;
}

pl_err pl_ls_holders_bytes(struct pl_wr *out, const struct pl_ls_holders *holders)
{
    *out = pl_wr_heap(PL_LIMIT_BUNDLE_BYTES);
    for (size_t i = 0; i < holders->n; i++)
        pl_wr_bytes(out, pl_wr_span(&holders->at[i]->bytes));
    return pl_wr_end(out);
}

pl_err pl_ls_holders_digest(uint8_t out[static 32], const struct pl_ls_holders *holders,
                            size_t threshold)
{
    struct pl_wr certs PL_CLEANUP(pl_wr_free) = {0};
    const uint8_t count = (uint8_t)threshold;
    PL_TRY(pl_ls_holders_bytes(&certs, holders));
    const struct pl_span parts[] = {PL_ARR("pleiad locksmith rotation 1"), pl_span(&count, 1),
                                    pl_wr_span(&certs)};
    pl_ls_sha256(out, parts, 3);
    return PL_OK;
}

/* A time before any key's expiry. */
enum { EARLIEST_S = 1 };

const char *pl_ls_holder_defect(const struct pl_ls_holder *holder, int64_t now_s)
{
    now_s = holder->has_passkey ? EARLIEST_S : now_s;
    const struct pl_pgp_cert *cert = &holder->cert;
    bool signs = false, encrypts = false;
    if (cert->key[0].revoked)
        return "is revoked";
    if (!cert->key[0].valid_until_s)
        return "has no valid self-signature";
    if (!pl_pgp_key_valid(cert, 0, now_s))
        return "has expired";
    for (size_t i = 0; i < cert->keys; i++) {
        signs |= cert->key[i].signs && pl_pgp_key_valid(cert, i, now_s);
        encrypts |= cert->key[i].encrypts && pl_pgp_key_valid(cert, i, now_s);
    }
    if (signs && encrypts)
        return NULL;
    if (cert->unsupported_subkeys)
        return signs ? "has an unsupported subkey and no other valid encryption key, which `gpg "
                       "--quick-add-key FINGERPRINT cv25519` adds"
                     : "has an unsupported subkey and no other valid signing key, which `gpg "
                       "--quick-add-key FINGERPRINT ed25519` adds";
    return signs ? "has no valid encryption key" : "has no valid signing key";
}

static bool share_a_key(const struct pl_pgp_cert *a, const struct pl_pgp_cert *b)
{
    for (size_t i = 0; i < a->keys; i++)
        for (size_t j = 0; j < b->keys; j++)
            if (strcmp(a->key[i].grip, b->key[j].grip) == 0)
                return true;
    return false;
}

static void report(struct pl_wr *w, size_t index, const char *name, const char *defect)
{
    pl_wr_str(w, w->n ? "; certificate " : "certificate ");
    pl_wr_decimal(w, index + 1);
    pl_wr_str(w, ", ");
    pl_wr_str(w, name);
    pl_wr_str(w, ", ");
    pl_wr_str(w, defect);
}

pl_err pl_ls_holders_qualify(const struct pl_ls_holders *holders, size_t threshold, int64_t now_s)
{
    struct pl_wr defects PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_LS_KEYRING_MAX);
    for (size_t i = 0; i < holders->n; i++) {
        const struct pl_ls_holder *h = holders->at[i];
        const char *defect = pl_ls_holder_defect(h, h->stays ? EARLIEST_S : now_s);
        for (size_t j = 0; j < i && !defect; j++) {
            if (share_a_key(&h->cert, &holders->at[j]->cert)) {
                report(&defects, i, h->name, "shares a key with certificate ");
                pl_wr_decimal(&defects, j + 1);
                break;
            }
        }
        if (defect)
            report(&defects, i, h->name, defect);
    }
    PL_TRY(pl_wr_end(&defects));
    PL_LS_REQUIRE(!defects.n, HOLDER_CERT, "%.*s; renew or remove it and export the keyring again",
                  (int)defects.n, (const char *)defects.p);
    PL_LS_REQUIRE(threshold >= 1 && threshold <= holders->n, QUORUM_PARAMETERS,
                  "the threshold is %zu, but must be between 1 and the number of holders, %zu",
                  threshold, holders->n);
    return PL_OK;
}

/* For the error message only: the issuer that a signature claims proves nothing. */
static pl_err explain_no_match(const struct pl_ls_holders *holders, const char *id, int64_t now_s)
{
    for (size_t i = 0; i < holders->n; i++) {
        const struct pl_pgp_cert *cert = &holders->at[i]->cert;
        for (size_t j = 0; j < cert->keys; j++)
            PL_LS_REQUIRE(strcmp(pl_pgp_key_id_text(&cert->key[j]), id) != 0 ||
                              pl_pgp_key_valid(cert, j, now_s),
                          HOLDER_SIGNATURE,
                          "it claims to be from the key %s, which has expired or is revoked in "
                          "the enclave's copy of the certificate; if the key has only expired, "
                          "extend it and give the certificate to `pleiad-locksmithd --refresh`",
                          id);
    }
    return PL_LS_FAIL(HOLDER_UNKNOWN,
                      "the signature, which claims to be from the key %s, matches no holder",
                      *id ? id : "(not named)");
}

static bool has_signed(const struct pl_ls_holder *h, size_t key, struct pl_span data,
                       struct pl_span signature)
{
    const struct pl_pgp_key *k = &h->cert.key[key];
    return k->signs && (pl_pgp_verify_detached(&h->cert, key, data, signature) == PL_OK ||
                        (h->has_passkey &&
                         pl_pgp_ed25519_verifies(pl_wr_span(&h->bytes), &k->id, data, signature)));
}

pl_err pl_ls_holders_identify(size_t *index, const struct pl_ls_holders *holders,
                              struct pl_span data, struct pl_span signature, int64_t now_s)
{
    struct pl_wr binary PL_CLEANUP(pl_wr_free) = {0};
    struct pl_pgp_issuer claimed;
    size_t matches = 0, holder = 0, key = 0;
    *index = holders->n;
    PL_TRY(pl_pgp_dearmor(&binary, signature));
    PL_TRY(pl_pgp_issuer(&claimed, pl_wr_span(&binary)));
    for (size_t i = 0; i < holders->n; i++) {
        const struct pl_pgp_cert *cert = &holders->at[i]->cert;
        for (size_t j = 0; j < cert->keys; j++) {
            if (has_signed(holders->at[i], j, data, pl_wr_span(&binary))) {
                matches++;
                holder = i;
                key = j;
                break;
            }
        }
    }
    if (!matches)
        return explain_no_match(holders, claimed.key_id, now_s);
    PL_LS_REQUIRE(matches == 1, HOLDER_SIGNATURE, "%zu holders share the signing key", matches);
    *index = holder;
    const struct pl_ls_holder *h = holders->at[holder];
    PL_LS_REQUIRE(pl_pgp_key_valid(&h->cert, key, h->has_passkey ? EARLIEST_S : now_s),
                  HOLDER_SIGNATURE, "the signing key has expired or is revoked");
    PL_LS_REQUIRE(llabs(now_s - claimed.created_s) <= PL_LIMIT_SHARD_SIGNATURE_AGE_S,
                  HOLDER_SIGNATURE,
                  "its time differs from the enclave's by %lld seconds; check both clocks",
                  llabs(now_s - claimed.created_s));
    return PL_OK;
}
