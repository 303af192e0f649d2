/* What a vault takes as a key, from an import or a parcel, and as the peer of an agreement. The
 * first byte is the type. A key that imports has an export that imports as the same key. */
#include "fuzz.h"
#include "key/type.h"

static struct pl_crypto *c;

static void check_import(enum pl_key_type type, struct pl_span raw)
{
    struct pl_key_material key, again;
    struct pl_open_key open;
    uint8_t mem[PL_KEY_SECRET_MAX];
    struct pl_wr w = pl_wr_fixed(mem, sizeof(mem));
    if (pl_type_import(c, &key, type, raw) != PL_OK)
        return;
    const struct pl_span secret = pl_span(key.secret, key.secret_n),
                         pub = pl_span(key.pub, key.pub_n);
    pl_type_open(&open, c, type, secret, pub);
    FUZZ_CHECK((secret.n ? pl_type_export(&open, &w) : pl_public_to_spki(&w, key.row, pub)) ==
               PL_OK);
    pl_type_close(&open);
    FUZZ_CHECK(pl_type_import(c, &again, type, pl_wr_span(&w)) == PL_OK);
    FUZZ_CHECK(pl_span_eq(secret, pl_span(again.secret, again.secret_n)) &&
               pl_span_eq(pub, pl_span(again.pub, again.pub_n)));
}

/* Also for a type that this OpenSSL lacks. */
static void check_spki(const struct pl_type_row *row, struct pl_span spki)
{
    uint8_t pub[PL_KEY_PUBLIC_MAX], mem[PL_KEY_SPKI_MAX];
    struct pl_wr w = pl_wr_fixed(mem, sizeof(mem));
    if (pl_public_from_spki(pub, row, spki) == PL_OK)
        FUZZ_CHECK(pl_public_to_spki(&w, row, pl_span(pub, row->public_n)) == PL_OK &&
                   pl_span_eq(pl_wr_span(&w), spki));
}

static void check_peer(const struct pl_type_row *row, struct pl_span peer)
{
    static const uint8_t scalar[PL_P384_PRIV_BYTES] = {1, 2, 3};
    uint8_t shared[PL_P384_PRIV_BYTES];
    struct pl_open_key open;
    pl_type_open(&open, c, row->type, pl_span(scalar, row->raw_max), pl_span(NULL, 0));
    const pl_err e = pl_type_agree(&open, shared, peer);
    pl_type_close(&open);
    FUZZ_CHECK(e == PL_OK || pl_err_code(e) == PL_E_AGREE_PEER);
    FUZZ_CHECK(e != PL_OK || row->family == PL_FAMILY_EC ||
               !pl_span_zero(pl_span(shared, row->raw_max)));
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    if (!c)
        FUZZ_CHECK(pl_crypto_new(&c) == PL_OK);
    if (size == 0)
        return 0;
    const struct pl_type_row *row = pl_type_row((enum pl_key_type)(data[0] % PL_KEY_TYPE_COUNT));
    const struct pl_span rest = pl_span(data + 1, size - 1);
    check_import(row->type, rest);
    check_spki(row, rest);
    if (pl_type_has(row, PL_OP_AGREE))
        check_peer(row, rest);
    return 0;
}
