/* The container of TPM evidence. It has one encoding: members in order, none empty. */
#include "attest/tpm/internal.h"
#include "base/cbor.h"

#include <string.h>

#define MEMBER(name) #name, offsetof(struct pl_tpm_parts, name)
static const struct {
    const char *name;
    size_t offset;
} members[] = {
    {MEMBER(quote)},       {MEMBER(signature)},    {MEMBER(pcrs)},
    {MEMBER(report_data)}, {MEMBER(ak)},           {MEMBER(certificates)},
    {MEMBER(event_log)},   {MEMBER(runtime_data)}, {MEMBER(hardware)},
};
enum { MEMBERS = sizeof(members) / sizeof(*members) };

static struct pl_span member(const struct pl_tpm_parts *parts, size_t i)
{
    struct pl_span value;
    memcpy(&value, (const uint8_t *)parts + members[i].offset, sizeof(value));
    return value;
}

pl_err pl_tpm_evidence(struct pl_wr *out, const struct pl_tpm_parts *parts)
{
    enum { FRAMING_MAX = 256 };
    size_t present = 0, bytes = FRAMING_MAX;
    for (size_t i = 0; i < MEMBERS; i++) {
        present += member(parts, i).n > 0;
        bytes += member(parts, i).n;
    }
    PL_REQUIRE(bytes <= PL_EVIDENCE_MAX, EVIDENCE_SIZE);
    pl_wr_bytes(out, PL_LIT(PL_TPM_MAGIC));
    pl_cbor_put(out, PL_CBOR_MAP, present);
    for (size_t i = 0; i < MEMBERS; i++) {
        if (member(parts, i).n == 0)
            continue;
        pl_cbor_put_text(out, members[i].name);
        pl_cbor_put_bytes(out, member(parts, i));
    }
    return pl_wr_end(out);
}

pl_err pl_tpm_parts_parse(struct pl_tpm_parts *out, struct pl_span evidence)
{
    struct pl_rd r = pl_rd(evidence);
    size_t i = 0;
    *out = (struct pl_tpm_parts){0};
    PL_REQUIRE(pl_span_is(pl_rd_bytes(&r, sizeof(PL_TPM_MAGIC) - 1), PL_TPM_MAGIC), TPM_FORMAT);
    for (uint64_t left = pl_cbor_head(&r, PL_CBOR_MAP); left > 0; left--, i++) {
        const struct pl_span name = pl_cbor_text(&r), value = pl_cbor_bytes(&r);
        while (i < MEMBERS && !pl_span_is(name, members[i].name))
            i++;
        PL_REQUIRE(i < MEMBERS && value.n > 0, TPM_FORMAT);
        memcpy((uint8_t *)out + members[i].offset, &value, sizeof(value));
    }
    PL_REQUIRE(pl_rd_end(&r) == PL_OK && out->quote.n && out->signature.n && out->pcrs.n,
               TPM_FORMAT);
    PL_REQUIRE(out->report_data.n == 0 || out->report_data.n == PL_REPORT_DATA_BYTES, TPM_FORMAT);
    PL_REQUIRE((out->runtime_data.n == 0) == (out->hardware.n == 0), TPM_FORMAT);
    return PL_OK;
}

pl_err pl_tpm_qualifying_data(struct pl_crypto *c, uint8_t out[static PL_SHA256_BYTES],
                              const uint8_t report_data[static PL_REPORT_DATA_BYTES])
{
    const struct pl_span parts[] = {PL_LIT("pleiad tpm report data 1\0"),
                                    pl_span(report_data, PL_REPORT_DATA_BYTES)};
    return pl_sha256(c, out, parts, 2);
}

pl_err pl_tpm_pcr_digest(struct pl_crypto *c, uint8_t out[static PL_SHA256_BYTES], uint16_t bank,
                         uint32_t mask, struct pl_span values)
{
    uint8_t selection[6];
    struct pl_wr w = pl_wr_fixed(selection, sizeof(selection));
    pl_wr_be16(&w, bank);
    pl_wr_be32(&w, mask);
    const struct pl_span parts[] = {PL_ARR(selection), values};
    return pl_sha256(c, out, parts, 2);
}
