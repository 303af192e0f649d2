/* bip32_seed: an extended private key of BIP-32, master or child, on secp256k1. */
#include "key/bip32_text.h"
#include "key/internal.h"

#include <string.h>

#define XPRV_VERSION PL_LIT("\x04\x88\xad\xe4")
#define XPUB_VERSION PL_LIT("\x04\x88\xb2\x1e")
enum { SEED_MIN = 16, SEED_MAX = 64, SCALAR = 32, COMPRESSED = 33, DEPTH_MAX = 255 };

/* Stored after the scalar in the secret, and after the point in the public bytes. */
struct node {
    uint8_t chain_code[32], depth, parent_fingerprint[4], child_number[4];
};
static_assert(sizeof(struct node) == 41, "a node is stored as it is laid out");

struct extended_key {
    uint8_t has_priv, has_pub; /* a point costs a multiplication, so it is computed on demand */
    uint8_t priv[SCALAR], pub[PL_SECP256K1_PUB_BYTES];
    struct node node;
};

/* The child of the last path, since a batch usually repeats it. */
struct cache {
    uint8_t ready, path_n, path[PL_PATH_TEXT_MAX];
    struct extended_key child;
    struct pl_bip340_cache bip340;
};
static_assert(PL_PATH_TEXT_MAX <= UINT8_MAX, "path_n is a byte");

static void compress(uint8_t out[static COMPRESSED], const uint8_t *pub)
{
    out[0] = 2 | (pub[PL_SECP256K1_PUB_BYTES - 1] & 1);
    memcpy(out + 1, pub, COMPRESSED - 1);
}

static pl_err compute_public(struct pl_crypto *c, struct extended_key *key)
{
    if (!key->has_pub)
        PL_TRY(pl_secp256k1_public(c, key->pub, key->priv));
    key->has_pub = 1;
    return PL_OK;
}

static void store(struct pl_key_material *out, const struct extended_key *key, bool with_node)
{
    pl_material_set(out, PL_ARR(key->priv), PL_ARR(key->pub));
    if (!with_node)
        return;
    memcpy(out->secret + out->secret_n, &key->node, sizeof(key->node));
    memcpy(out->pub + out->pub_n, &key->node, sizeof(key->node));
    out->secret_n += sizeof(key->node);
    out->pub_n += sizeof(key->node);
}

static void load(struct extended_key *out, const struct pl_open_key *k)
{
    PL_ASSERT(k->pub.n == sizeof(out->pub) + sizeof(out->node));
    PL_ASSERT(k->secret.n == 0 || k->secret.n == SCALAR + sizeof(out->node));
    *out = (struct extended_key){.has_priv = k->secret.n > 0, .has_pub = 1};
    memcpy(out->pub, k->pub.p, sizeof(out->pub));
    memcpy(&out->node, out->has_priv ? k->secret.p + SCALAR : k->pub.p + sizeof(out->pub),
           sizeof(out->node));
    if (out->has_priv)
        memcpy(out->priv, k->secret.p, SCALAR);
}

/* ---- Import and export ---------------------------------------------------------------------- */

static void wipe_key(struct extended_key *key) { pl_wipe(key, sizeof(*key)); }
static void wipe_hash(uint8_t (*hash)[PL_SHA512_BYTES]) { pl_wipe(*hash, sizeof(*hash)); }

static pl_err master_key(struct extended_key *out, struct pl_span seed)
{
    uint8_t hash[PL_SHA512_BYTES] PL_CLEANUP(wipe_hash) = {0};
    PL_REQUIRE(seed.n >= SEED_MIN && seed.n <= SEED_MAX, KEY_SIZE);
    PL_TRY(pl_hmac_sha512(hash, PL_LIT("Bitcoin seed"), seed));
    memcpy(out->priv, hash, SCALAR);
    memcpy(out->node.chain_code, hash + SCALAR, sizeof(out->node.chain_code));
    return PL_OK;
}

static pl_err read_xprv(struct extended_key *out, struct pl_span xprv)
{
    struct node *node = &out->node;
    struct pl_rd r = pl_rd(xprv);
    PL_REQUIRE(pl_span_eq(pl_rd_bytes(&r, XPRV_VERSION.n), XPRV_VERSION), KEY_VALUE);
    node->depth = pl_rd_u8(&r);
    pl_rd_copy(&r, node->parent_fingerprint, sizeof(node->parent_fingerprint));
    pl_rd_copy(&r, node->child_number, sizeof(node->child_number));
    pl_rd_copy(&r, node->chain_code, sizeof(node->chain_code));
    PL_REQUIRE(pl_rd_u8(&r) == 0, KEY_VALUE);
    pl_rd_copy(&r, out->priv, SCALAR);
    PL_REQUIRE(node->depth > 0 || (pl_span_zero(PL_ARR(node->parent_fingerprint)) &&
                                   pl_span_zero(PL_ARR(node->child_number))),
               KEY_VALUE);
    return pl_rd_end(&r);
}

/* Serialization up to the key data. */
static void write_node(struct pl_wr *w, struct pl_span version, const struct node *node)
{
    pl_wr_bytes(w, version);
    pl_wr_u8(w, node->depth);
    pl_wr_bytes(w, PL_ARR(node->parent_fingerprint));
    pl_wr_bytes(w, PL_ARR(node->child_number));
    pl_wr_bytes(w, PL_ARR(node->chain_code));
}

static pl_err import(struct pl_crypto *c, struct pl_key_material *out, struct pl_span raw)
{
    struct extended_key key PL_CLEANUP(wipe_key) = {.has_priv = 1};
    PL_TRY(raw.n == PL_BIP32_SERIALIZED_BYTES ? read_xprv(&key, raw) : master_key(&key, raw));
    PL_TRY(compute_public(c, &key));
    store(out, &key, true);
    return PL_OK;
}

static pl_err generate(struct pl_crypto *c, struct pl_key_material *out, const uint8_t *entropy)
{
    return import(c, out, pl_span(entropy, PL_KEY_ENTROPY_BYTES));
}

static pl_err export_xprv(struct pl_open_key *k, struct pl_wr *out)
{
    struct extended_key key PL_CLEANUP(wipe_key) = {0};
    load(&key, k);
    write_node(out, XPRV_VERSION, &key.node);
    pl_wr_u8(out, 0);
    pl_wr_bytes(out, PL_ARR(key.priv));
    return pl_wr_end(out);
}

/* ---- Derivation ----------------------------------------------------------------------------- */

/* CKDpriv, or CKDpub without the private key. Leaves the parent fingerprint to the caller. An index
 * without a valid child (probability below 2^-127) is an error, not skipped. */
static pl_err descend(struct pl_crypto *c, struct extended_key *key, uint32_t index)
{
    uint8_t data[PL_SHA512_BYTES] PL_CLEANUP(wipe_hash) = {0};
    uint8_t hash[PL_SHA512_BYTES] PL_CLEANUP(wipe_hash) = {0};
    struct node *node = &key->node;
    if (index & PL_BIP32_HARDENED) {
        PL_REQUIRE(key->has_priv, KEY_PUBLIC_ONLY);
        memcpy(data + 1, key->priv, SCALAR);
    } else {
        PL_TRY(compute_public(c, key));
        compress(data, key->pub);
    }
    struct pl_wr number = pl_wr_fixed(node->child_number, sizeof(node->child_number));
    pl_wr_be32(&number, index);
    memcpy(data + COMPRESSED, number.p, number.n);
    PL_TRY(pl_hmac_sha512(hash, PL_ARR(node->chain_code), pl_span(data, COMPRESSED + number.n)));
    memcpy(node->chain_code, hash + SCALAR, sizeof(node->chain_code));
    node->depth++;
    key->has_pub = !key->has_priv;
    return key->has_priv ? pl_secp256k1_add_private(key->priv, hash)
                         : pl_secp256k1_add_public(key->pub, hash);
}

/* Records `key` as the parent of the child that it is about to become. */
static pl_err set_parent_fingerprint(struct pl_crypto *c, struct extended_key *key)
{
    uint8_t point[COMPRESSED], hash[PL_HASH160_BYTES];
    PL_TRY(compute_public(c, key));
    compress(point, key->pub);
    PL_TRY(pl_hash160(c, hash, PL_ARR(point)));
    memcpy(key->node.parent_fingerprint, hash, sizeof(key->node.parent_fingerprint));
    return PL_OK;
}

/* Puts the key at `text` into the cache. Its point may be missing still. */
static pl_err walk(struct pl_open_key *k, struct cache *cache, struct pl_span text)
{
    struct pl_bip32_path path;
    if (cache->ready && pl_span_eq(text, pl_span(cache->path, cache->path_n)))
        return PL_OK;
    pl_wipe(cache, sizeof(*cache));
    PL_TRY(pl_bip32_parse_path(&path, text));
    load(&cache->child, k);
    PL_REQUIRE(cache->child.node.depth + path.n <= DEPTH_MAX, KEY_PATH);
    for (size_t i = 0; i < path.n; i++) {
        if (i + 1 == path.n)
            PL_TRY(set_parent_fingerprint(k->crypto, &cache->child));
        PL_TRY(descend(k->crypto, &cache->child, path.index[i]));
    }
    if (text.n > 0)
        memcpy(cache->path, text.p, text.n);
    cache->path_n = (uint8_t)text.n;
    cache->ready = 1;
    return PL_OK;
}

static pl_err derive(struct pl_open_key *k, struct pl_key_material *out, struct pl_span path,
                     enum pl_key_type as)
{
    struct cache *cache = PL_KEY_CACHE(struct cache, k);
    PL_REQUIRE(as == PL_KEY_BIP32_SEED || as == PL_KEY_SECP256K1, KEY_TYPE_OP);
    PL_TRY(walk(k, cache, path));
    PL_TRY(compute_public(k->crypto, &cache->child));
    store(out, &cache->child, as == PL_KEY_BIP32_SEED);
    return PL_OK;
}

static pl_err xpub(struct pl_open_key *k, char *out, struct pl_span path)
{
    struct cache *cache = PL_KEY_CACHE(struct cache, k);
    uint8_t serialized[PL_BIP32_SERIALIZED_BYTES];
    struct pl_wr w = pl_wr_fixed(serialized, sizeof(serialized) - COMPRESSED);
    PL_TRY(walk(k, cache, path));
    PL_TRY(compute_public(k->crypto, &cache->child));
    write_node(&w, XPUB_VERSION, &cache->child.node);
    PL_TRY(pl_wr_end(&w));
    compress(serialized + w.n, cache->child.pub);
    pl_ct_declassify(serialized, sizeof(serialized)); /* the result */
    return pl_bip32_base58_vartime(k->crypto, out, serialized);
}

static pl_err sign(struct pl_open_key *k, uint8_t *out, const struct pl_sign_input *in)
{
    struct cache *cache = PL_KEY_CACHE(struct cache, k);
    PL_TRY(walk(k, cache, in->path));
    return pl_secp256k1_sign_input(k->crypto, out, cache->child.priv, &cache->bip340, in);
}

static pl_err verify(struct pl_open_key *k, const struct pl_sign_input *in, const uint8_t *sig)
{
    struct cache *cache = PL_KEY_CACHE(struct cache, k);
    PL_TRY(walk(k, cache, in->path));
    PL_TRY(compute_public(k->crypto, &cache->child));
    return pl_secp256k1_verify_input(k->crypto, cache->child.pub, in, sig);
}

const struct pl_type_functions pl_functions_BIP32_SEED = {
    .generate = generate,
    .import = import,
    .export = export_xprv,
    .sign = sign,
    .verify = verify,
    .derive = derive,
    .xpub = xpub,
};
