/* The attestation document: a COSE_Sign1 (RFC 9052) around a CBOR map. */
#include "attest/nitro/internal.h"
#include "base/cbor.h"

enum { TAG_COSE_SIGN1 = 0xd2, INDEFINITE_MAP = 0xbf, BREAK = 0xff, CBOR_NULL = 0xf6 };
enum { MEMBERS_MAX = 16 };

/* Consumes the next byte if it is this one. */
static bool accept_byte(struct pl_rd *r, uint8_t byte)
{
    return !r->bad && pl_rd_left(r) > 0 && r->p[0] == byte && pl_rd_u8(r) == byte;
}

static struct pl_span optional_bytes(struct pl_rd *r)
{
    const struct pl_span value = accept_byte(r, CBOR_NULL) ? pl_span(NULL, 0) : pl_cbor_bytes(r);
    r->bad |= value.n > PL_NITRO_FIELD_MAX;
    return value;
}

static void read_pcrs(struct pl_nitro_document *out, struct pl_rd *r)
{
    for (uint64_t left = pl_cbor_head(r, PL_CBOR_MAP); left > 0 && !r->bad; left--) {
        const uint64_t index = pl_cbor_head(r, PL_CBOR_UINT);
        const struct pl_span value = pl_cbor_bytes(r);
        r->bad |= index >= PL_NITRO_PCRS || out->pcr[index].n > 0 || value.n != PL_SHA384_BYTES;
        if (!r->bad)
            out->pcr[index] = value;
    }
}

static void read_bundle(struct pl_nitro_document *out, struct pl_rd *r)
{
    const uint64_t n = pl_cbor_head(r, PL_CBOR_ARRAY);
    r->bad |= n > PL_NITRO_BUNDLE_MAX;
    while (!r->bad && out->bundle_n < n)
        out->bundle[out->bundle_n++] = pl_cbor_bytes(r);
}

static void read_member(struct pl_nitro_document *out, struct pl_rd *r, struct pl_span name)
{
    if (pl_span_is(name, "module_id"))
        out->fields.module_id = pl_cbor_text(r);
    else if (pl_span_is(name, "digest"))
        r->bad |= !pl_span_is(pl_cbor_text(r), "SHA384");
    else if (pl_span_is(name, "timestamp"))
        out->fields.timestamp_ms = pl_cbor_head(r, PL_CBOR_UINT);
    else if (pl_span_is(name, "pcrs") || pl_span_is(name, "nitrotpm_pcrs"))
        read_pcrs(out, r);
    else if (pl_span_is(name, "certificate"))
        out->certificate = pl_cbor_bytes(r);
    else if (pl_span_is(name, "cabundle"))
        read_bundle(out, r);
    else if (pl_span_is(name, "public_key"))
        out->fields.public_key = optional_bytes(r);
    else if (pl_span_is(name, "user_data"))
        out->fields.user_data = optional_bytes(r);
    else if (pl_span_is(name, "nonce"))
        out->fields.nonce = optional_bytes(r);
    else
        pl_cbor_skip(r);
}

static bool among(struct pl_span name, const struct pl_span *names, size_t n)
{
    for (size_t i = 0; i < n; i++)
        if (pl_span_eq(name, names[i]))
            return true;
    return false;
}

/* Recent hypervisors write this map with indefinite length. */
static pl_err read_payload(struct pl_nitro_document *out)
{
    struct pl_rd r = pl_rd(out->payload);
    struct pl_span names[MEMBERS_MAX] = {0};
    const bool indefinite = accept_byte(&r, INDEFINITE_MAP);
    const uint64_t count = indefinite ? 0 : pl_cbor_head(&r, PL_CBOR_MAP);
    size_t n = 0;
    while (indefinite ? !accept_byte(&r, BREAK) : n < count) {
        const struct pl_span name = pl_cbor_text(&r);
        PL_REQUIRE(!r.bad && n < MEMBERS_MAX && !among(name, names, n), NITRO_PAYLOAD);
        names[n++] = name;
        read_member(out, &r, name);
    }
    PL_REQUIRE(pl_rd_end(&r) == PL_OK && among(PL_LIT("digest"), names, n), NITRO_PAYLOAD);
    out->of_instance = among(PL_LIT("nitrotpm_pcrs"), names, n);
    PL_REQUIRE(out->of_instance != among(PL_LIT("pcrs"), names, n), NITRO_PAYLOAD);
    PL_REQUIRE(out->fields.module_id.n && out->fields.timestamp_ms, NITRO_PAYLOAD);
    PL_REQUIRE(out->certificate.n && out->bundle_n, NITRO_PAYLOAD);
    PL_REQUIRE(out->pcr[0].n && out->pcr[1].n && out->pcr[2].n, NITRO_PAYLOAD);
    return PL_OK;
}

pl_err pl_nitro_parse(struct pl_nitro_document *out, struct pl_span document)
{
    struct pl_rd r = pl_rd(document);
    *out = (struct pl_nitro_document){0};
    PL_REQUIRE(document.n <= PL_NITRO_DOCUMENT_MAX, EVIDENCE_SIZE);
    accept_byte(&r, TAG_COSE_SIGN1);
    PL_REQUIRE(pl_cbor_head(&r, PL_CBOR_ARRAY) == 4, NITRO_FORMAT);
    const struct pl_span protected_header = pl_cbor_bytes(&r);
    const uint64_t unprotected = pl_cbor_head(&r, PL_CBOR_MAP);
    out->payload = pl_cbor_bytes(&r);
    out->signature = pl_cbor_bytes(&r);
    PL_REQUIRE(pl_rd_end(&r) == PL_OK && unprotected == 0, NITRO_FORMAT);
    PL_REQUIRE(pl_span_is(protected_header, PL_NITRO_PROTECTED), NITRO_ALGORITHM);
    PL_REQUIRE(out->signature.n == PL_P384_SIG_BYTES, NITRO_FORMAT);
    return read_payload(out);
}

pl_err pl_nitro_fields(struct pl_nitro_fields *out, struct pl_span document)
{
    struct pl_nitro_document parsed;
    *out = (struct pl_nitro_fields){0};
    PL_TRY(pl_nitro_parse(&parsed, document));
    PL_REQUIRE(!parsed.of_instance, NITRO_PAYLOAD);
    *out = parsed.fields;
    return PL_OK;
}
