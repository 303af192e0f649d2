/* DNSSEC keys in BIND's private files, whose lines have the form "Name: value". */
#include "client/base/material.h"

#include <stdio.h>
#include <string.h>

enum { MODULUS, EXPONENT, PRIVATE_EXPONENT, PRIME1, PRIME2, SCALAR, ALGORITHM, ENGINE, FIELDS };
static const char *const field_names[FIELDS] = {"Modulus",   "PublicExponent", "PrivateExponent",
                                                "Prime1",    "Prime2",         "PrivateKey",
                                                "Algorithm", "Label"};
static const char source[] = "a BIND private key";

static pl_err unreadable(const char *why)
{
    return pl_hsm_explain(PL_FAIL(IMPORT_KEY_FILE), "%s", why);
}

static pl_err damaged(void)
{
    return unreadable("the BIND private key is incomplete or damaged; copy its file again");
}

/* The format's version, and the numbers that follow from the primes. */
static bool is_implied(struct pl_span name)
{
    return pl_span_is(name, "Private-key-format") || pl_span_is(name, "Exponent1") ||
           pl_span_is(name, "Exponent2") || pl_span_is(name, "Coefficient");
}

static pl_err read_line(struct pl_span field[static FIELDS], struct pl_import_key *key,
                        struct pl_span line)
{
    const struct pl_span rest = pl_text_from(line, ":");
    const struct pl_span name = pl_trimmed(pl_span_sub(line, 0, line.n - rest.n));
    if (!line.n || strchr(";#`", line.p[0]))
        return PL_OK;
    if (!rest.n)
        return damaged();
    for (size_t i = 0; i < FIELDS; i++) {
        if (!pl_span_is(name, field_names[i]))
            continue;
        if (field[i].p)
            return pl_material_several();
        field[i] = pl_trimmed(pl_span_sub(rest, 1, rest.n - 1));
        return PL_OK;
    }
    if (!is_implied(name))
        pl_material_leave_out(key, "the field", name);
    return PL_OK;
}

static pl_err read_fields(struct pl_span field[static FIELDS], struct pl_import_key *key,
                          struct pl_span text)
{
    for (size_t start = 0, end = 0; start < text.n; start = ++end) {
        while (end < text.n && text.p[end] != '\n' && text.p[end] != '\r')
            end++;
        PL_TRY(read_line(field, key, pl_trimmed(pl_span_sub(text, start, end - start))));
    }
    return PL_OK;
}

static pl_err read_rsa(struct pl_import_key *key, const struct pl_span field[static FIELDS])
{
    struct pl_wr bytes PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_IMPORT_KEY_FILE_MAX);
    struct pl_span v[PRIME2 + 1];
    PL_REQUIRE(pl_wr_take(&bytes, PL_IMPORT_KEY_FILE_MAX), NO_MEMORY);
    for (size_t i = 0, at = 0; i <= PRIME2; at += v[i++].n) {
        struct pl_wr number = pl_wr_fixed(bytes.p + at, bytes.n - at);
        if (!pl_decode_base64(&number, field[i]) || !number.n)
            return damaged();
        v[i] = pl_wr_span(&number);
    }
    return pl_material_store_rsa(key, &(struct pl_rsa_numbers){v[0], v[1], v[2], v[3], v[4]},
                                 source);
}

/* The file has no public key that would reveal a shortened value, and some programs drop a scalar's
 * leading zeros, so only that much may be missing. */
static pl_err read_curve(struct pl_import_key *key, struct pl_span value, const char *type)
{
    struct pl_wr bytes PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_IMPORT_KEY_FILE_MAX);
    const size_t slack = key->row->family == PL_FAMILY_EC ? 2 : 0;
    PL_TRY(pl_material_expect(key, type));
    if (value.n % 4 || !pl_decode_base64(&bytes, value) || bytes.n + slack < key->row->raw_max)
        return damaged();
    return pl_material_store_scalar(key, pl_wr_span(&bytes), source);
}

/* The numbers are those of IANA's registry of DNSSEC algorithms, and BIND's own for HMAC. */
pl_err pl_bind_read(struct pl_import_key *key, struct pl_span text)
{
    struct pl_span field[FIELDS] = {0};
    char found[48];
    unsigned algorithm = 0;
    PL_TRY(read_fields(field, key, text));
    if (field[ENGINE].n)
        return unreadable("it is a BIND file that only names a key in a token; use --from-pkcs11");
    const struct pl_span digits = field[ALGORITHM];
    for (size_t i = 0; i < digits.n && i < 3 && digits.p[i] >= '0' && digits.p[i] <= '9'; i++)
        algorithm = 10 * algorithm + (unsigned)(digits.p[i] - '0');
    switch (algorithm) {
    case 0:
        return damaged();
    case 5:
    case 7:
    case 8:
    case 10:
        return read_rsa(key, field);
    case 13:
        return read_curve(key, field[SCALAR], "p256");
    case 14:
        return read_curve(key, field[SCALAR], "p384");
    case 15:
        return read_curve(key, field[SCALAR], "ed25519");
    case 163:
        return unreadable("it is a BIND key for HMAC-SHA256; give only the value of its field Key, "
                          "with --format base64");
    default:
        snprintf(found, sizeof(found), "a BIND key of algorithm %u", algorithm);
        return pl_material_unsupported(key, found);
    }
}
