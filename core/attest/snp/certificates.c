/* The key that signs a report, a VCEK or VLEK, and its chain to AMD's root (AMD 57230). */
#include "attest/snp/internal.h"

#include <string.h>

#define AMD_ARC "\x2b\x06\x01\x04\x01\x9c\x78\x01" /* 1.3.6.1.4.1.3704.1 */

/* The text of an IA5String extension; empty when it is absent or malformed. */
static struct pl_span text_extension(const struct pl_cert *cert, struct pl_span oid)
{
    struct pl_span value;
    pl_cert_extension(cert, oid, &value);
    struct pl_rd r = pl_rd(value);
    const struct pl_span text = pl_der(&r, PL_DER_IA5);
    return pl_rd_end(&r) == PL_OK ? text : pl_span(NULL, 0);
}

/* "Milan-B0" names the product and its stepping. */
static const struct pl_snp_product *product_of(const struct pl_cert *leaf)
{
    struct pl_span name = text_extension(leaf, PL_LIT(AMD_ARC "\x02"));
    const uint8_t *dash = name.n ? memchr(name.p, '-', name.n) : NULL;
    if (dash)
        name.n = (size_t)(dash - name.p);
    return pl_snp_product_named(name);
}

static bool is_issuer_name(struct pl_span name, const struct pl_snp_product *product, bool vlek)
{
    char expected[32];
    struct pl_wr w = pl_wr_fixed(expected, sizeof(expected));
    pl_wr_str(&w, vlek ? "SEV-VLEK-" : "SEV-");
    pl_wr_str(&w, product->name);
    return pl_span_eq(pl_name_cn(name), pl_wr_span(&w));
}

/* Old firmware can derive the keys of older TCB versions only, so it is this comparison that makes
 * REPORTED_TCB trustworthy. */
static pl_err check_tcb(const struct pl_cert *leaf, const struct pl_snp_product *product,
                        const uint8_t *reported)
{
    uint8_t oid[] = AMD_ARC "\x03"; /* the component's arc replaces the terminating zero */
    for (size_t i = 0; i < sizeof(product->tcb_arc); i++) {
        struct pl_span value;
        uint64_t certified = 0;
        oid[sizeof(oid) - 1] = product->tcb_arc[i];
        if (product->tcb_arc[i] != 0) {
            pl_cert_extension(leaf, PL_ARR(oid), &value);
            struct pl_rd r = pl_rd(value);
            certified = pl_der_u64(&r);
            PL_REQUIRE(pl_rd_end(&r) == PL_OK, SNP_KEY_CERTIFICATE);
        }
        PL_REQUIRE(certified == reported[i], SNP_TCB);
    }
    return PL_OK;
}

/* The hardware id is raw in some certificates and an OCTET STRING in others. */
static pl_err check_chip(struct pl_snp_key *out, struct pl_span id, struct pl_span reported)
{
    const size_t n = out->product->chip_id_bytes;
    if (id.n == n + 2 && id.p[0] == PL_DER_OCTETS && id.p[1] == n)
        id = pl_span_sub(id, 2, n);
    PL_REQUIRE(id.n == n, SNP_KEY_CERTIFICATE);
    memcpy(out->chip_id, id.p, n);
    PL_REQUIRE(pl_span_zero(reported) || pl_span_eq(reported, PL_ARR(out->chip_id)), SNP_CHIP);
    return PL_OK;
}

pl_err pl_snp_key_match(struct pl_snp_key *out, const struct pl_cert *leaf,
                        const struct pl_snp_report *report)
{
    const struct pl_span chip_id = pl_span(report->bytes + PL_SNP_CHIP_ID, sizeof(out->chip_id));
    struct pl_span hardware_id;
    const bool has_hardware_id = pl_cert_extension(leaf, PL_LIT(AMD_ARC "\x04"), &hardware_id);
    *out = (struct pl_snp_key){.product = product_of(leaf),
                               .csp_id = text_extension(leaf, PL_LIT(AMD_ARC "\x05"))};
    PL_REQUIRE(out->product && (!report->product || report->product == out->product), SNP_PRODUCT);
    PL_REQUIRE(pl_span_is(pl_name_cn(leaf->subject), report->vlek ? "SEV-VLEK" : "SEV-VCEK") &&
                   is_issuer_name(leaf->issuer, out->product, report->vlek) &&
                   pl_spki_is_p384(leaf->spki),
               SNP_KEY_CERTIFICATE);
    PL_REQUIRE(has_hardware_id != report->vlek && (out->csp_id.n > 0) == report->vlek,
               SNP_KEY_CERTIFICATE);
    if (report->vlek)
        memcpy(out->chip_id, chip_id.p, chip_id.n);
    else
        PL_TRY(check_chip(out, hardware_id, chip_id));
    return check_tcb(leaf, out->product, report->bytes + PL_SNP_REPORTED_TCB);
}

/* Replaces the path from position `from` on with the certificates of a file. */
static pl_err load(struct pl_snp_chain *chain, size_t from, struct pl_span file)
{
    struct pl_wr w = pl_wr_fixed(chain->der[from], sizeof(chain->der[from]));
    chain->path.n = from;
    PL_TRY(pl_certs_der(&w, file));
    for (struct pl_rd r = pl_rd(pl_wr_span(&w)); pl_rd_left(&r) > 0;)
        PL_TRY(pl_path_add(&chain->path, pl_certs_next(&r)));
    return PL_OK;
}

/* The verifier may hold the certificates of many machines. Returns why the last one did not fit. */
static pl_err find_leaf(struct pl_snp_chain *chain, const struct pl_verifier *v,
                        const struct pl_snp_report *report)
{
    pl_err e = PL_FAIL(SNP_CERTIFICATES);
    struct pl_snp_key key;
    for (size_t i = 0; i < v->endorsements && e != PL_OK; i++) {
        if (strcmp(v->endorsement[i].name, report->vlek ? "vlek.pem" : "vcek.pem") != 0)
            continue;
        e = load(chain, PL_SNP_LEAF, v->endorsement[i].bytes);
        if (e == PL_OK)
            e = pl_snp_key_match(&key, &chain->path.cert[PL_SNP_LEAF], report);
    }
    return e;
}

/* Continues the path at `role` with the chain file that starts with the issuer of its last link. */
static bool extend(struct pl_snp_chain *chain, size_t role, const struct pl_verifier *v)
{
    const struct pl_cert *cert = chain->path.cert;
    for (size_t i = 0; i < v->endorsements; i++)
        if (strcmp(v->endorsement[i].name, "chain.pem") == 0 &&
            load(chain, role, v->endorsement[i].bytes) == PL_OK &&
            pl_span_eq(cert[role].subject, cert[role - 1].issuer))
            return true;
    return false;
}

static pl_err find_issuers(struct pl_snp_chain *chain, const struct pl_verifier *v)
{
    struct pl_span published[PL_SNP_CHAIN];
    if (extend(chain, PL_SNP_ISSUER, v)) { /* the ARK may be in a file of its own */
        PL_REQUIRE(chain->path.n > PL_SNP_ARK || extend(chain, PL_SNP_ARK, v), SNP_CERTIFICATES);
        return PL_OK;
    }
    for (size_t i = 0; i < v->endorsements; i++)
        PL_REQUIRE(strcmp(v->endorsement[i].name, "chain.pem") != 0, SNP_CERTIFICATES);
    PL_REQUIRE(pl_snp_amd_issuers(published, pl_name_cn(chain->path.cert[PL_SNP_LEAF].issuer)),
               SNP_CERTIFICATES);
    chain->path.n = PL_SNP_ISSUER;
    PL_TRY(pl_path_add(&chain->path, published[PL_SNP_ISSUER]));
    return pl_path_add(&chain->path, published[PL_SNP_ARK]);
}

pl_err pl_snp_chain_find(struct pl_snp_chain *out, const struct pl_verifier *v,
                         const struct pl_snp_report *report, struct pl_span table)
{
    struct pl_span carried[PL_SNP_CHAIN];
    PL_TRY(pl_snp_table_parse(carried, table, report->vlek));
    if (carried[PL_SNP_LEAF].n > 0)
        PL_TRY(load(out, PL_SNP_LEAF, carried[PL_SNP_LEAF]));
    else
        PL_TRY(find_leaf(out, v, report));
    if (carried[PL_SNP_ISSUER].n > 0 && carried[PL_SNP_ARK].n > 0) {
        PL_TRY(load(out, PL_SNP_ISSUER, carried[PL_SNP_ISSUER]));
        PL_TRY(load(out, PL_SNP_ARK, carried[PL_SNP_ARK]));
    } else {
        PL_TRY(find_issuers(out, v));
    }
    const struct pl_cert *ark = &out->path.cert[PL_SNP_ARK];
    PL_REQUIRE(out->path.n == PL_SNP_CHAIN && pl_span_eq(ark->issuer, ark->subject),
               SNP_CERTIFICATES);
    return PL_OK;
}
