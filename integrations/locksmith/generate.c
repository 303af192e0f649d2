/* The keymaker: a root secret, its shards and its public key, as a bundle. */
#include "integrations/locksmith/binding.h"
#include "integrations/locksmith/bundle.h"
#include "integrations/locksmith/primitives.h"

#include <string.h>

static pl_err set(json_t *object, const char *name, json_t *value)
{
    PL_REQUIRE(json_object_set_new(object, name, value) == 0, NO_MEMORY);
    return PL_OK;
}

static pl_err set_text(json_t *object, const char *name, struct pl_span text)
{
    return set(object, name, json_stringn((const char *)text.p, text.n));
}

static pl_err armor_certs(struct pl_wr *out, struct pl_span certs)
{
    *out = pl_wr_heap(PL_LIMIT_BUNDLE_BYTES);
    return pl_pgp_armor(out, certs, "public key", PL_LIT(""));
}

pl_err pl_ls_request_new(json_t **out, const struct pl_ls_quorum *quorum, json_t *label)
{
    uint8_t id[PL_LS_BUNDLE_ID_BYTES];
    PL_TRY(pl_entropy(id, sizeof(id)));
    id[6] = (id[6] & 0x0f) | 0x40; /* a version 4 UUID */
    id[8] = (id[8] & 0x3f) | 0x80;
    *out = json_pack("{ss so sO si si s[]}", "version", "V1", "bundle_id",
                     pl_ls_json_from_bytes(PL_ARR(id)), "label", label, "threshold",
                     (int)quorum->threshold, "max", (int)quorum->holders->n, "keyring");
    PL_REQUIRE(*out, NO_MEMORY);
    for (size_t i = 0; i < quorum->holders->n; i++) {
        struct pl_wr armor PL_CLEANUP(pl_wr_free) = {0};
        PL_TRY(armor_certs(&armor, pl_wr_span(&quorum->holders->at[i]->bytes)));
        json_t *entry = json_pack("{s{ss%}}", "OpenPGP", "cert", armor.p, armor.n);
        PL_REQUIRE(json_array_append_new(json_object_get(*out, "keyring"), entry) == 0, NO_MEMORY);
    }
    return PL_OK;
}

static pl_err set_public_key(json_t *data, const uint8_t *root)
{
    struct pl_ls_node account PL_CLEANUP(pl_ls_node_wipe) = {0};
    struct pl_wr cert PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_PGP_DERIVED_MAX);
    struct pl_wr armor PL_CLEANUP(pl_wr_free) = {0};
    PL_TRY(pl_ls_quorum_node(&account, root));
    PL_TRY(pl_pgp_derived_key(&cert, &account, PL_PGP_QUORUM_KEY, false));
    PL_TRY(armor_certs(&armor, pl_wr_span(&cert)));
    return set_text(data, "public_key", pl_wr_span(&armor));
}

static pl_err set_shards_and_key(json_t *data, const struct pl_ls_recipe *recipe)
{
    struct pl_locked fresh PL_CLEANUP(pl_locked_unmap) = {0};
    struct pl_wr shardfile PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_LIMIT_BUNDLE_BYTES);
    const uint8_t *root = recipe->root;
    if (!root) {
        PL_TRY(pl_locked_map(&fresh, PL_LS_ROOT_BYTES));
        PL_TRY(pl_entropy(fresh.base, PL_LS_ROOT_BYTES));
        root = fresh.base;
    }
    PL_TRY(pl_ls_shardfile_write(&shardfile, &recipe->quorum, root));
    PL_TRY(set_text(data, "shardfile", pl_wr_span(&shardfile)));
    return recipe->public_key.n ? set_text(data, "public_key", recipe->public_key)
                                : set_public_key(data, root);
}

static pl_err make_v0(json_t *document, const struct pl_ls_recipe *recipe)
{
    struct pl_wr certs PL_CLEANUP(pl_wr_free) = {0}, armor PL_CLEANUP(pl_wr_free) = {0};
    uint8_t hash[32];
    PL_TRY(pl_ls_holders_bytes(&certs, recipe->quorum.holders));
    PL_TRY(armor_certs(&armor, pl_wr_span(&certs)));
    const struct pl_span keyring = pl_wr_span(&armor);
    pl_ls_sha256(hash, &keyring, 1);
    PL_TRY(set(document, "label", json_incref(recipe->label)));
    PL_TRY(set_text(document, "keyring", keyring));
    PL_TRY(set(document, "keyring_hash", pl_ls_json_from_bytes(PL_ARR(hash))));
    PL_TRY(set_shards_and_key(document, recipe));
    return set(document, "necroproof", json_array());
}

static pl_err make_v1(json_t *document, const struct pl_ls_recipe *recipe)
{
    struct pl_wr proof PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_TEE_EVIDENCE_MAX);
    struct pl_ls_binding binding;
    uint8_t hash[32];
    bool nitro = false;
    json_t *data = json_deep_copy(recipe->request);
    PL_TRY(set(document, "data", data));
    PL_TRY(set_shards_and_key(data, recipe));
    PL_TRY(pl_ls_cbor_hash(hash, data));
    pl_ls_bind_bundle(&binding, hash);
    PL_TRY(pl_ls_attest(&proof, &nitro, recipe->tee, &binding));
    return set(document, "necroproof", pl_ls_json_from_bytes(pl_wr_span(&proof)));
}

pl_err pl_ls_bundle_generate(struct pl_wr *out, const struct pl_ls_recipe *recipe)
{
    const struct pl_ls_quorum *q = &recipe->quorum;
    json_t *document PL_CLEANUP(pl_ls_json_free) = json_object();
    *out = pl_wr_heap(PL_LIMIT_BUNDLE_BYTES);
    PL_TRY(pl_ls_holders_qualify(q->holders, q->threshold, q->now_s));
    PL_TRY(recipe->request ? make_v1(document, recipe) : make_v0(document, recipe));
    return pl_ls_json_dump(out, document);
}
