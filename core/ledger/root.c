#include "ledger/internal.h"

static const char magic[4][8] = {{'P', 'L', 'R', 'O', 'O', 'T', '0', '1'},
                                 {'P', 'L', 'R', 'O', 'O', 'T', '0', '2'},
                                 {'P', 'L', 'R', 'O', 'O', 'T', '0', '3'},
                                 {'P', 'L', 'R', 'O', 'O', 'T', '0', '4'}};
enum {
    CLEAR = sizeof(magic[0]) + PL_SEALER_BYTES + PL_EPOCH_SALT_BYTES,
    PLAIN_MAX = PL_ROOT_BLOB_MAX - CLEAR - PL_GCM_TAG_BYTES,
};

static bool has_roster(size_t blob_bytes)
{
    return blob_bytes > PL_ROOT_BLOB_BYTES &&
           (blob_bytes - PL_ROOT_BLOB_BYTES) % PL_ROOT_SECRET_BYTES == PL_ROOT_ROSTER_BYTES;
}

/* The size of the same blob without its generation, if it has one. */
static size_t without_generation(size_t n)
{
    _Static_assert((PL_ROOT_ROSTER_BYTES + PL_ROOT_GENERATION_BYTES) % PL_ROOT_SECRET_BYTES == 8,
                   "the size tells the formats apart");
    return n > PL_ROOT_GENERATION_BYTES && has_roster(n - PL_ROOT_GENERATION_BYTES)
               ? n - PL_ROOT_GENERATION_BYTES
               : n;
}

static struct pl_span magic_of(size_t blob_bytes)
{
    if (without_generation(blob_bytes) != blob_bytes)
        return PL_ARR(magic[3]);
    return PL_ARR(magic[has_roster(blob_bytes) ? 2 : blob_bytes > PL_ROOT_BLOB_BYTES]);
}

/* The places for secrets in a blob of this size; 0: no blob has it. */
static size_t places_in(size_t n)
{
    n = without_generation(n);
    if (n < PL_ROOT_BLOB_BYTES || n > PL_ROOT_BLOB_MAX - PL_ROOT_GENERATION_BYTES ||
        ((n - PL_ROOT_BLOB_BYTES) % PL_ROOT_SECRET_BYTES != 0 && !has_roster(n)))
        return 0;
    return 2 + (n - PL_ROOT_BLOB_BYTES) / PL_ROOT_SECRET_BYTES;
}

size_t pl_root_blob_bytes(const struct pl_vault_root *root)
{
    size_t n = PL_ROOT_BLOB_BYTES + (root->roster_serial ? PL_ROOT_ROSTER_BYTES : 0);
    for (size_t i = 2; i < PL_LOG_SECRETS_MAX && root->log[i].from != 0; i++)
        n += PL_ROOT_SECRET_BYTES;
    return n + (root->roster_serial && root->generation.number ? PL_ROOT_GENERATION_BYTES : 0);
}

/* The nonce is zero: the salt, and so the key, is fresh for every blob. */
static const uint8_t nonce[PL_GCM_IV_BYTES];

static pl_err derive(struct pl_crypto *c, uint8_t out[static PL_AES_KEY_BYTES], const uint8_t *blob,
                     const uint8_t *seal_key)
{
    struct pl_span salt = pl_span(blob + CLEAR - PL_EPOCH_SALT_BYTES, PL_EPOCH_SALT_BYTES);
    return pl_hkdf(c, out, PL_AES_KEY_BYTES, pl_span(seal_key, PL_AES_KEY_BYTES), salt,
                   PL_LIT("pleiad sealed root 1"));
}

const uint8_t *pl_root_secret(const struct pl_vault_root *r, uint64_t epoch)
{
    for (size_t i = 0; i < PL_LOG_SECRETS_MAX && r->log[i].from != 0; i++)
        if (r->log[i].from <= epoch)
            return r->log[i].secret;
    return NULL;
}

static void write_plain(struct pl_wr *w, const struct pl_vault_root *r, size_t places)
{
    pl_wr_bytes(w, PL_ARR(r->key));
    pl_wr_bytes(w, PL_ARR(r->operator_id));
    pl_wr_be64(w, r->lives);
    for (size_t i = 0; i < places; i++) {
        pl_wr_be64(w, r->log[i].from);
        pl_wr_be64(w, (uint64_t)r->log[i].made_s);
        pl_wr_bytes(w, PL_ARR(r->log[i].secret));
    }
    if (!r->roster_serial)
        return;
    pl_wr_be64(w, r->roster_serial);
    pl_wr_bytes(w, PL_ARR(r->roster_basis));
    if (!r->generation.number)
        return;
    pl_wr_be64(w, r->generation.number);
    pl_wr_be64(w, r->generation.flags);
    pl_wr_be64(w, r->generation.index);
    pl_wr_be64(w, r->generation.epoch);
    pl_wr_bytes(w, PL_ARR(r->generation.secret));
}

static void read_plain(struct pl_vault_root *out, struct pl_span in, size_t places)
{
    struct pl_rd r = pl_rd(in);
    pl_rd_copy(&r, out->key, sizeof(out->key));
    pl_rd_copy(&r, out->operator_id, sizeof(out->operator_id));
    out->lives = pl_rd_be64(&r);
    for (size_t i = 0; i < places; i++) {
        out->log[i].from = pl_rd_be64(&r);
        out->log[i].made_s = (int64_t)pl_rd_be64(&r);
        pl_rd_copy(&r, out->log[i].secret, sizeof(out->log[i].secret));
    }
    if (pl_rd_left(&r) == 0)
        return;
    out->roster_serial = pl_rd_be64(&r);
    pl_rd_copy(&r, out->roster_basis, sizeof(out->roster_basis));
    if (pl_rd_left(&r) == 0)
        return;
    out->generation.number = pl_rd_be64(&r);
    out->generation.flags = pl_rd_be64(&r);
    out->generation.index = pl_rd_be64(&r);
    out->generation.epoch = pl_rd_be64(&r);
    pl_rd_copy(&r, (uint8_t *)out->generation.secret, sizeof(out->generation.secret));
}

pl_err pl_root_seal(struct pl_crypto *c, uint8_t *out, const struct pl_vault_root *root,
                    const uint8_t seal_key[static PL_AES_KEY_BYTES],
                    const uint8_t salt[static PL_EPOCH_SALT_BYTES], const char *sealer)
{
    struct pl_span name = pl_span_str(sealer);
    PL_ASSERT(name.n <= PL_SEALER_BYTES);
    const size_t n = pl_root_blob_bytes(root);
    struct pl_wr w = pl_wr_fixed(out, n);
    pl_wr_bytes(&w, magic_of(n));
    pl_wr_bytes(&w, name);
    pl_wr_zeros(&w, PL_SEALER_BYTES - name.n);
    pl_wr_bytes(&w, pl_span(salt, PL_EPOCH_SALT_BYTES));
    uint8_t key[PL_AES_KEY_BYTES], plain[PLAIN_MAX];
    struct pl_wr p = pl_wr_fixed(plain, sizeof(plain));
    write_plain(&p, root, places_in(n));
    pl_err e = derive(c, key, out, seal_key);
    if (e == PL_OK)
        e = pl_gcm_seal(c, out + CLEAR, key, nonce, pl_span(out, CLEAR), pl_wr_span(&p));
    pl_wipe(key, sizeof(key));
    pl_wipe(plain, sizeof(plain));
    return e;
}

pl_err pl_root_open(struct pl_crypto *c, struct pl_vault_root *out, struct pl_span blob,
                    const uint8_t seal_key[static PL_AES_KEY_BYTES])
{
    pl_wipe(out, sizeof(*out));
    PL_REQUIRE(places_in(blob.n) > 0, ROOT_FORMAT);
    PL_REQUIRE(pl_span_eq(pl_span_sub(blob, 0, sizeof(magic[0])), magic_of(blob.n)), ROOT_FORMAT);
    uint8_t key[PL_AES_KEY_BYTES], plain[PLAIN_MAX];
    pl_err e = derive(c, key, blob.p, seal_key);
    if (e == PL_OK)
        e = pl_gcm_open(c, plain, key, nonce, pl_span_sub(blob, 0, CLEAR),
                        pl_span_sub(blob, CLEAR, blob.n - CLEAR));
    if (e == PL_OK)
        read_plain(out, pl_span(plain, blob.n - CLEAR - PL_GCM_TAG_BYTES), places_in(blob.n));
    pl_wipe(key, sizeof(key));
    pl_wipe(plain, sizeof(plain));
    PL_REQUIRE(pl_err_code(e) != PL_E_DECRYPT, ROOT_SEAL);
    return e;
}

void pl_root_sealer(char out[static PL_SEALER_BYTES + 1], struct pl_span blob)
{
    memset(out, 0, PL_SEALER_BYTES + 1);
    if (places_in(blob.n) == 0)
        return;
    for (size_t i = 0; i < PL_SEALER_BYTES && blob.p[sizeof(magic[0]) + i]; i++) {
        uint8_t ch = blob.p[sizeof(magic[0]) + i];
        if (ch <= ' ' || ch > '~') {
            memset(out, 0, PL_SEALER_BYTES + 1);
            return;
        }
        out[i] = (char)ch;
    }
}
