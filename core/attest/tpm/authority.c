#include "attest/tpm/authority.h"
#include "attest/internal.h"
#include "base/json.h"

#include <string.h>

const struct pl_authority *pl_authorities_find(const struct pl_authorities *set,
                                               const uint8_t spki_sha256[static 32])
{
    for (size_t i = 0; i < set->n; i++)
        if (memcmp(set->one[i].spki_sha256, spki_sha256, PL_SHA256_BYTES) == 0)
            return &set->one[i];
    return NULL;
}

void pl_authorities_add(struct pl_authorities *set, const struct pl_authority *one)
{
    const struct pl_authority *known = pl_authorities_find(set, one->spki_sha256);
    if (!known && set->n == PL_ROOTS_MAX)
        memmove(set->one, set->one + 1, --set->n * sizeof(*set->one));
    set->one[known ? (size_t)(known - set->one) : set->n++] = *one;
}

static void add_of_profile(struct pl_authorities *set, struct pl_span profile)
{
    const size_t prefix = strlen(PL_CUSTOM_TEE);
    struct pl_authority one = {0};
    struct pl_span text;
    struct pl_json j;
    pl_json_init(&j, pl_json_member(profile, "tee"));
    if (!pl_json_plain(&j, &text) || text.n <= prefix || text.n > prefix + PL_LABEL_MAX ||
        memcmp(text.p, PL_CUSTOM_TEE, prefix) != 0 ||
        !pl_json_member(pl_json_member(profile, "measurements"), "pcr_digest").n)
        return;
    memcpy(one.label, text.p + prefix, text.n - prefix);
    pl_json_init(&j, pl_json_member(profile, "roots"));
    for (pl_json_array(&j); pl_json_item(&j) && pl_json_plain(&j, &text);)
        if (pl_unhex(one.spki_sha256, sizeof(one.spki_sha256), text) == PL_OK)
            pl_authorities_add(set, &one);
}

void pl_authorities_of_roster(struct pl_authorities *set, struct pl_span statement)
{
    struct pl_span profile;
    struct pl_json j;
    pl_json_init(&j, pl_json_member(statement, "vault_profiles"));
    for (pl_json_array(&j); pl_json_item(&j) && pl_json_raw(&j, &profile);)
        add_of_profile(set, profile);
}

static bool has_authority(const struct pl_roots *roots)
{
    for (size_t i = 0; i < roots->n; i++)
        if (roots->root[i].tee == PL_TEE_TPM && roots->root[i].trust == PL_TRUST_CUSTOM)
            return true;
    return false;
}

bool pl_authority_root(struct pl_root *out, const struct pl_verifier *v, struct pl_span spki)
{
    uint8_t digest[PL_SHA256_BYTES];
    if (!v->authorities || !has_authority(v->roots) || !pl_spki_known(spki) ||
        pl_sha256_one(v->crypto, digest, spki) != PL_OK)
        return false;
    const struct pl_root *own = pl_root_find(v->roots, PL_TEE_TPM, spki);
    const struct pl_authority *named = pl_authorities_find(v->authorities, digest);
    *out = (struct pl_root){PL_TEE_TPM, PL_TRUST_CUSTOM, "unverified", spki};
    if (!named)
        return !own && v->authorities->insecure_any;
    memcpy(out->label, named->label, sizeof(out->label));
    return !own || (own->trust == PL_TRUST_CUSTOM && strcmp(own->label, named->label) != 0);
}
