/* The certificate table (AMD 56421): entries {GUID, offset, length} up to one that is all zero. The
 * host writes it, so nothing in it is trusted. */
#include "attest/snp/internal.h"

#include <string.h>

enum { GUID_BYTES = 16, ENTRY_BYTES = 24, ENTRIES_MAX = 16 };

static struct pl_span guid(size_t role, bool vlek)
{
    static const char *const guids[] = {
        [PL_SNP_LEAF] = "\x63\xda\x75\x8d\xe6\x64\x45\x64\xad\xc5\xf4\xb9\x3b\xe8\xac\xcd",
        [PL_SNP_ISSUER] = "\x4a\xb7\xb3\x79\xbb\xac\x4f\xe4\xa0\x2f\x05\xae\xf3\x27\xc7\x82",
        [PL_SNP_ARK] = "\xc0\xb4\x06\xa4\xa8\x03\x49\x52\x97\x43\x3f\xb6\x01\x4c\xd0\xae",
    };
    if (role == PL_SNP_LEAF && vlek)
        return PL_LIT("\xa8\x07\x4b\xc2\xa2\x5a\x48\x3e\xaa\xe6\x39\xc0\x45\xa0\xb8\xa1");
    return pl_span(guids[role], GUID_BYTES);
}

pl_err pl_snp_table_parse(struct pl_span out[static PL_SNP_CHAIN], struct pl_span table, bool vlek)
{
    struct pl_rd r = pl_rd(table);
    size_t end = 0;
    memset(out, 0, PL_SNP_CHAIN * sizeof(*out));
    if (pl_span_zero(table))
        return PL_OK;
    for (unsigned entries = 0;; entries++) {
        const struct pl_span id = pl_rd_bytes(&r, GUID_BYTES);
        const size_t offset = pl_rd_le32(&r), n = pl_rd_le32(&r);
        PL_REQUIRE(!r.bad && entries <= ENTRIES_MAX, SNP_TABLE);
        if (pl_span_zero(id) && offset == 0 && n == 0)
            break;
        PL_REQUIRE(offset <= table.n && n <= table.n - offset, SNP_TABLE);
        end = offset + n > end ? offset + n : end;
        for (size_t role = 0; role < PL_SNP_CHAIN; role++) {
            if (!pl_span_eq(id, guid(role, vlek)))
                continue;
            PL_REQUIRE(out[role].n == 0, SNP_TABLE);
            out[role] = pl_span_sub(table, offset, n);
        }
    }
    PL_REQUIRE(pl_span_zero(pl_span_sub(table, end, table.n - end)), SNP_TABLE);
    return PL_OK;
}

static bool is_of_another_tcb_or_chip(const struct pl_cert *leaf,
                                      const struct pl_snp_report *report)
{
    struct pl_snp_key key;
    const enum pl_code code = pl_err_code(pl_snp_key_match(&key, leaf, report));
    return code == PL_E_SNP_TCB || code == PL_E_SNP_CHIP;
}

bool pl_snp_evidence_is_stale(struct pl_span evidence)
{
    struct pl_span chain[PL_SNP_CHAIN];
    struct pl_snp_report report;
    struct pl_cert leaf;
    if (pl_snp_report_parse(&report, evidence) != PL_OK)
        return false;
    const struct pl_span table =
        pl_span_sub(evidence, PL_SNP_REPORT_BYTES, evidence.n - PL_SNP_REPORT_BYTES);
    return pl_snp_table_parse(chain, table, report.vlek) == PL_OK &&
           pl_cert_parse(&leaf, chain[PL_SNP_LEAF], PL_CERT_MAX, NULL, 0) == PL_OK &&
           is_of_another_tcb_or_chip(&leaf, &report);
}

/* Picks each link by its name, and prefers a leaf for the report's chip and TCB version. AMD's
 * published issuers complete a pool that has no root. */
static pl_err pick_chain(struct pl_span out[static PL_SNP_CHAIN], struct pl_span pool,
                         const struct pl_snp_report *report)
{
    struct pl_span wanted = report->vlek ? PL_LIT("SEV-VLEK") : PL_LIT("SEV-VCEK");
    bool has_root = false;
    for (size_t role = 0; role < PL_SNP_CHAIN; role++) {
        struct pl_cert cert, found = {0};
        for (struct pl_rd r = pl_rd(pool); pl_rd_left(&r) > 0;) {
            PL_TRY(pl_cert_parse(&cert, pl_certs_next(&r), PL_CERT_MAX, NULL, 0));
            has_root |= cert.ca && pl_span_eq(cert.subject, cert.issuer);
            if (pl_span_eq(pl_name_cn(cert.subject), wanted) &&
                (found.der.n == 0 || is_of_another_tcb_or_chip(&found, report)))
                found = cert;
        }
        PL_REQUIRE(found.der.n > 0, SNP_CERTIFICATES);
        out[role] = found.der;
        wanted = pl_name_cn(found.issuer);
        if (!has_root && pl_snp_amd_issuers(out, wanted))
            break;
    }
    return PL_OK;
}

pl_err pl_snp_evidence(struct pl_wr *out, struct pl_span report, struct pl_span table,
                       const struct pl_span *files, size_t n)
{
    struct pl_wr pool PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_EVIDENCE_MAX);
    struct pl_span chain[PL_SNP_CHAIN];
    struct pl_snp_report parsed;
    PL_REQUIRE(report.n == PL_SNP_REPORT_BYTES, SNP_FORMAT);
    PL_TRY(pl_snp_report_parse(&parsed, report));
    PL_TRY(pl_snp_table_parse(chain, table, parsed.vlek));
    for (size_t i = 0; i < PL_SNP_CHAIN + n; i++) {
        const struct pl_span source = i < PL_SNP_CHAIN ? chain[i] : files[i - PL_SNP_CHAIN];
        if (source.n > 0)
            PL_TRY(pl_certs_der(&pool, source));
    }
    PL_TRY(pick_chain(chain, pl_wr_span(&pool), &parsed));
    pl_wr_bytes(out, report);
    size_t offset = (size_t)(PL_SNP_CHAIN + 1) * ENTRY_BYTES;
    for (size_t role = 0; role < PL_SNP_CHAIN; offset += chain[role++].n) {
        pl_wr_bytes(out, guid(role, parsed.vlek));
        pl_wr_le32(out, (uint32_t)offset);
        pl_wr_le32(out, (uint32_t)chain[role].n);
    }
    pl_wr_zeros(out, ENTRY_BYTES);
    for (size_t role = 0; role < PL_SNP_CHAIN; role++)
        pl_wr_bytes(out, chain[role]);
    return pl_wr_end(out);
}
