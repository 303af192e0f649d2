/* Known answers of HPKE, BIP-340 and BIP-32. */
#include "crypto/hpke.h"
#include "keys.h"

#include <jansson.h>
#include <stdio.h>
#include <string.h>

static struct pl_span hex_field(const json_t *object, const char *name)
{
    return test_hex(json_string_value(json_object_get(object, name)));
}

static void check_hpke(const json_t *vector)
{
    /* Single-shot HPKE is the encryption with sequence number 0. */
    const json_t *first = json_array_get(json_object_get(vector, "encryptions"), 0);
    const struct pl_hpke_binding binding = {hex_field(vector, "info"), hex_field(first, "aad")};
    const struct pl_span plain = hex_field(first, "pt");
    uint8_t priv[PL_HPKE_PRIV_BYTES], pub[PL_HPKE_PUB_BYTES], sealed[128], opened[128];
    NEED(CHECK(plain.n + PL_HPKE_OVERHEAD <= sizeof(sealed)));
    CHECK_OK(pl_hpke_keypair(crypto(), priv, pub, hex_field(vector, "ikmR").p));
    CHECK_BYTES(PL_ARR(priv), hex_field(vector, "skRm"));
    CHECK_BYTES(PL_ARR(pub), hex_field(vector, "pkRm"));
    CHECK_OK(pl_hpke_seal(crypto(), sealed, pub, hex_field(vector, "ikmE").p, &binding, plain));
    CHECK_BYTES(pl_span(sealed, PL_HPKE_PUB_BYTES), hex_field(vector, "enc"));
    CHECK_BYTES(pl_span(sealed + PL_HPKE_PUB_BYTES, plain.n + PL_GCM_TAG_BYTES),
                hex_field(first, "ct"));
    CHECK_OK(pl_hpke_open(crypto(), opened, priv, &binding,
                          pl_span(sealed, plain.n + PL_HPKE_OVERHEAD)));
    CHECK_BYTES(pl_span(opened, plain.n), plain);
}

TEST(hpke)
{
    const char *path = test_shared("vectors/hpke/base-x25519-hkdfsha256-aes256gcm.json");
    if (!path) {
        test_skip("no ../shared/vectors");
        return;
    }
    json_t *vectors = json_load_file(path, 0, NULL);
    NEED(CHECK(json_array_size(vectors) == 1));
    check_hpke(json_array_get(vectors, 0));
    json_decref(vectors);
}

/* Splits a line in place; missing fields are empty. */
static void split(const char **fields, size_t n, char *line, const char *separator)
{
    line[strcspn(line, "\r\n")] = '\0';
    for (size_t i = 0; i < n; i++)
        fields[i] = line ? strsep(&line, separator) : "";
}

enum { INDEX, SECRET, PUBLIC, AUX, MESSAGE, SIGNATURE, RESULT, COLUMNS };

static void check_bip340(const char *const *row)
{
    TEST_KEY(key);
    uint8_t sig[PL_SIGNATURE_BYTES];
    struct pl_sign_input in = {.data = test_hex(row[MESSAGE]), .scheme = PL_SCHEME_BIP340};
    memcpy(key.material.pub, test_hex(row[PUBLIC]).p, 32); /* BIP-340 ignores Y */
    key.material.pub_n = 64;
    open_key(&key, PL_KEY_SECP256K1);
    const bool valid = pl_type_verify(&key.open, &in, test_hex(row[SIGNATURE])) == PL_OK;
    CHECK(valid == (strcmp(row[RESULT], "TRUE") == 0));
    if (!*row[SECRET])
        return;
    NEED(CHECK_OK(import_key(&key, PL_KEY_SECP256K1, test_hex(row[SECRET]))));
    CHECK_BYTES(pl_span(key.material.pub, 32), test_hex(row[PUBLIC]));
    in.entropy = test_hex(row[AUX]).p;
    CHECK_OK(pl_type_sign(&key.open, sig, &in));
    CHECK_BYTES(PL_ARR(sig), test_hex(row[SIGNATURE]));
}

TEST(bip340)
{
    const char *path = test_shared("vectors/bip340/test-vectors.csv"), *row[COLUMNS];
    char line[1024];
    unsigned rows = 0;
    if (!path) {
        test_skip("no ../shared/vectors");
        return;
    }
    FILE *f = fopen(path, "re");
    NEED(CHECK(f != NULL));
    for (; fgets(line, sizeof(line), f); rows++) {
        split(row, COLUMNS, line, ",");
        if (rows > 0)
            check_bip340(row);
    }
    CHECK(fclose(f) == 0 && rows >= 20);
}

/* `parent` is the key of the previous line, and becomes that of this one. */
static void check_bip32(struct test_key *master, struct test_key *parent, const char *const *row)
{
    TEST_KEY(child);
    char xpub[PL_XPUB_SIZE], step[16];
    uint8_t xprv[PL_KEY_SECRET_MAX];
    struct pl_wr w = pl_wr_fixed(xprv, sizeof(xprv));
    const struct pl_span path = pl_span_str(row[1]);
    CHECK_OK(pl_type_xpub(&master->open, xpub, path));
    CHECK_BYTES(pl_span_str(xpub), pl_span_str(row[2]));
    NEED(CHECK_OK(pl_type_derive(&master->open, &child.material, path, PL_KEY_BIP32_SEED)));
    open_key(&child, PL_KEY_BIP32_SEED);
    CHECK_OK(pl_type_export(&child.open, &w));
    CHECK_BYTES(pl_wr_span(&w), test_hex(row[3]));

    const char *last = strrchr(row[1], '/');
    if (last) { /* one step from the parent, then the same without its secret */
        CHECK(snprintf(step, sizeof(step), "m%s", last) < (int)sizeof(step));
        CHECK_OK(pl_type_xpub(&parent->open, xpub, pl_span_str(step)));
        CHECK_BYTES(pl_span_str(xpub), pl_span_str(row[2]));
        parent->material.secret_n = 0;
        close_key(parent);
        open_key(parent, PL_KEY_BIP32_SEED);
        pl_err e = pl_type_xpub(&parent->open, xpub, pl_span_str(step));
        if (strchr(last, '\''))
            CHECK_ERR(e, KEY_PUBLIC_ONLY);
        else if (CHECK_OK(e))
            CHECK_BYTES(pl_span_str(xpub), pl_span_str(row[2]));
    }
    CHECK_OK(import_key(parent, PL_KEY_BIP32_SEED, test_hex(row[3])));
}

TEST(bip32)
{
    TEST_KEY(master);
    TEST_KEY(parent);
    const char *row[4];
    char line[512];
    unsigned keys = 0, invalid = 0;
    FILE *f = fopen(PL_SOURCE_ROOT "/tests/keytypes/bip32.txt", "re");
    NEED(CHECK(f != NULL));
    while (fgets(line, sizeof(line), f)) {
        split(row, 4, line, " ");
        if (strcmp(row[0], "seed") == 0) {
            CHECK_OK(import_key(&master, PL_KEY_BIP32_SEED, test_hex(row[1])));
        } else if (strcmp(row[0], "key") == 0) {
            check_bip32(&master, &parent, row);
            keys++;
        } else if (strcmp(row[0], "invalid") == 0) {
            CHECK_ERR(import_key(&parent, PL_KEY_BIP32_SEED, test_hex(row[1])), KEY_VALUE);
            invalid++;
        }
    }
    CHECK(fclose(f) == 0 && keys == 17 && invalid == 9);
}

TEST_MAIN()
