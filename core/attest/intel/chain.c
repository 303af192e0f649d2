/* The PCK chain of a quote: [leaf, intermediate, root], and the values its SGX extension gives to
 * the TCB comparison. */
#include "attest/intel/intel.h"

#include <string.h>

/* Under 1.2.840.113741.1.13.1. */
static const uint8_t sgx_arc[] = {0x2a, 0x86, 0x48, 0x86, 0xf8, 0x4d, 0x01, 0x0d, 0x01};
static const struct pl_span oid_sgx = {sgx_arc, sizeof(sgx_arc)};

/* The sub-identifiers behind `arc`; 0 when the OID is not of this arc with one more byte. */
static unsigned under(struct pl_span oid, const uint8_t *arc, size_t n)
{
    return oid.n == n + 1 && memcmp(oid.p, arc, n) == 0 && oid.p[n] < 0x80 ? oid.p[n] : 0;
}

static bool octets(struct pl_rd *r, uint8_t *out, size_t n)
{
    struct pl_span s = pl_der(r, PL_DER_OCTETS);
    if (s.n != n)
        return false;
    memcpy(out, s.p, n);
    return true;
}

/* .2: SEQUENCE OF SEQUENCE { OID .2.n, value }: 16 components, PCESVN, CPUSVN, each once. */
static bool tcb_values(struct pl_rd *r, struct pl_pck *out)
{
    uint8_t arc[sizeof(sgx_arc) + 1], cpu_svn[16];
    uint32_t seen = 0;
    memcpy(arc, sgx_arc, sizeof(sgx_arc));
    arc[sizeof(sgx_arc)] = 2;
    for (struct pl_rd list = pl_rd(pl_der(r, PL_DER_SEQ)); pl_rd_left(&list) > 0;) {
        struct pl_rd item = pl_rd(pl_der(&list, PL_DER_SEQ));
        unsigned n = under(pl_der(&item, PL_DER_OID), arc, sizeof(arc));
        uint64_t v = 0;
        if (n == 0 || n > 18 || seen & 1u << n)
            return false;
        seen |= 1u << n;
        if (n == 18 ? !octets(&item, cpu_svn, sizeof(cpu_svn))
                    : (v = pl_der_u64(&item)) > (n == 17 ? UINT16_MAX : UINT8_MAX))
            return false;
        if (n == 17)
            out->pce_svn = (uint16_t)v;
        else if (n < 17)
            out->components[n - 1] = (uint8_t)v;
        if (pl_rd_end(&item) != PL_OK)
            return false;
    }
    return !r->bad && (seen & 0x3fffe) == 0x3fffe; /* .1 to .17 */
}

/* .7: dynamic platform, cached keys, SMT: each a BOOLEAN, each once. Later ones are skipped. */
static bool configuration(struct pl_rd *r, struct pl_pck *out)
{
    uint8_t arc[sizeof(sgx_arc) + 1];
    bool *const to[] = {&out->dynamic_platform, &out->cached_keys, &out->smt};
    unsigned seen = 0;
    memcpy(arc, sgx_arc, sizeof(sgx_arc));
    arc[sizeof(sgx_arc)] = 7;
    for (struct pl_rd list = pl_rd(pl_der(r, PL_DER_SEQ)); pl_rd_left(&list) > 0;) {
        struct pl_rd item = pl_rd(pl_der(&list, PL_DER_SEQ));
        unsigned n = under(pl_der(&item, PL_DER_OID), arc, sizeof(arc));
        if (n > 3)
            continue;
        struct pl_span b = pl_der(&item, PL_DER_BOOL);
        if (n == 0 || seen & 1u << n || b.n != 1 || (b.p[0] != 0 && b.p[0] != 0xff) ||
            pl_rd_end(&item) != PL_OK)
            return false;
        seen |= 1u << n;
        *to[n - 1] = b.p[0] != 0;
    }
    out->has_configuration = seen == 0xe;
    return !r->bad && out->has_configuration;
}

/* One member; unknown ones are Intel's to add. */
static bool member(unsigned n, struct pl_rd *item, struct pl_pck *out)
{
    switch (n) {
    case 1:
        return octets(item, out->ppid, sizeof(out->ppid));
    case 2:
        return tcb_values(item, out);
    case 3:
        return octets(item, out->pce_id, sizeof(out->pce_id));
    case 4:
        return octets(item, out->fmspc, sizeof(out->fmspc));
    case 5: {
        struct pl_span type = pl_der(item, PL_DER_ENUM);
        return type.n == 1 && type.p[0] <= 2;
    }
    case 6:
        out->has_instance_id = true;
        return octets(item, out->instance_id, sizeof(out->instance_id));
    case 7:
        return configuration(item, out);
    default: {
        uint8_t tag;
        pl_der_any(item, &tag, NULL);
        return !item->bad;
    }
    }
}

pl_err pl_pck_extension(struct pl_pck *out, const struct pl_cert *leaf)
{
    struct pl_span value;
    uint32_t seen = 0;
    PL_REQUIRE(pl_cert_extension(leaf, oid_sgx, &value), PCK_EXTENSION);
    struct pl_rd all = pl_rd(value), list = pl_rd(pl_der(&all, PL_DER_SEQ));
    while (pl_rd_left(&list) > 0) {
        struct pl_rd item = pl_rd(pl_der(&list, PL_DER_SEQ));
        unsigned n = under(pl_der(&item, PL_DER_OID), sgx_arc, sizeof(sgx_arc));
        PL_REQUIRE(n < 32 && !(n && seen & 1u << n), PCK_EXTENSION);
        seen |= 1u << n;
        PL_REQUIRE(member(n, &item, out) && pl_rd_end(&item) == PL_OK, PCK_EXTENSION);
    }
    PL_REQUIRE(pl_rd_end(&all) == PL_OK && !list.bad && (seen & 0x3e) == 0x3e, PCK_EXTENSION);
    return PL_OK;
}

static pl_err names(enum pl_trust trust, const struct pl_cert cert[static 3], bool *out_platform)
{
    *out_platform = pl_sgx_name_is(trust, cert[1].subject, "SGX PCK Platform CA");
    PL_REQUIRE(*out_platform || pl_sgx_name_is(trust, cert[1].subject, "SGX PCK Processor CA"),
               PCK_CHAIN_NAMES);
    PL_REQUIRE(pl_sgx_name_is(trust, cert[0].subject, "SGX PCK Certificate") &&
                   pl_sgx_name_is(trust, cert[2].subject, "SGX Root CA"),
               PCK_CHAIN_NAMES);
    PL_REQUIRE(pl_span_eq(cert[0].issuer, cert[1].subject) &&
                   pl_span_eq(cert[1].issuer, cert[2].subject) &&
                   pl_span_eq(cert[2].issuer, cert[2].subject),
               PCK_CHAIN_NAMES);
    return PL_OK;
}

/* Each certificate may do what it did, and did it with the key above it; the root's own is the
 * trusted one. */
static pl_err links(const struct pl_verifier *v, const struct pl_cert cert[static 3],
                    const struct pl_root *root)
{
    for (int i = 0; i < 3; i++) {
        struct pl_pub key;
        PL_REQUIRE(cert[i].alg == PL_SIG_ECDSA_SHA256 &&
                       pl_pub_from_spki(&key, cert[i].spki) == PL_OK && key.type == PL_PUB_P256,
                   X509_KEY);
    }
    PL_TRY(pl_cert_is_leaf(&cert[0]));
    PL_TRY(pl_cert_may_issue(&cert[1], 0));
    PL_TRY(pl_cert_may_issue(&cert[2], 1));
    PL_REQUIRE(pl_cert_signed_by(v->crypto, &cert[2], root->spki) == PL_OK, PCK_CHAIN_SIG);
    PL_REQUIRE(pl_cert_signed_by(v->crypto, &cert[1], root->spki) == PL_OK, PCK_CHAIN_SIG);
    PL_REQUIRE(pl_cert_signed_by(v->crypto, &cert[0], cert[1].spki) == PL_OK, PCK_CHAIN_SIG);
    return PL_OK;
}

/* Neither signer of this collateral. */
static pl_err signers_stand(const struct pl_crl *crl, const struct pl_collateral *c)
{
    const struct pl_serial *tcb = &c->signer[0], *qe = &c->signer[1];
    PL_REQUIRE(!pl_crl_lists(crl, pl_span(tcb->v, tcb->n)), TCB_INFO_SIGNER_REVOKED);
    PL_REQUIRE(!pl_crl_lists(crl, pl_span(qe->v, qe->n)), QE_IDENTITY_SIGNER_REVOKED);
    return PL_OK;
}

static bool disowns(const struct pl_collateral *list, const struct pl_collateral *c)
{
    struct pl_crl crl;
    return memcmp(list->root_spki_sha256, c->root_spki_sha256, PL_SHA256_BYTES) == 0 &&
           pl_crl_parse(&crl, list->root_crl_der) == PL_OK && signers_stand(&crl, c) != PL_OK;
}

bool pl_collateral_disowned(const struct pl_collateral *c, const struct pl_lists *lists)
{
    for (; lists; lists = lists->older)
        for (size_t i = 0; i < lists->n; i++)
            if (disowns(&lists->collateral[i], c))
                return true;
    return false;
}

/* Nobody of whom the own collateral or the platform hangs. The list's signature was checked by
 * pl_collateral_verify. */
static pl_err not_by_root(const struct pl_cert cert[static 3], const struct pl_collateral *c,
                          const struct pl_collateral *own)
{
    struct pl_crl crl;
    PL_TRY(pl_crl_parse(&crl, c->root_crl_der));
    PL_REQUIRE(c != own || pl_span_eq(crl.issuer, cert[1].issuer), ROOT_CRL_ISSUER);
    PL_REQUIRE(!pl_crl_lists(&crl, cert[1].serial), INTERMEDIATE_REVOKED);
    return signers_stand(&crl, own);
}

/* The own one must be there, and good. */
static pl_err not_by_ca(struct pl_crypto *crypto, const struct pl_cert cert[static 3],
                        const struct pl_collateral *c, bool own)
{
    struct pl_crl crl;
    PL_TRY(pl_crl_parse(&crl, c->pck_crl_der));
    const bool listed = pl_crl_lists(&crl, cert[0].serial);
    if (!own && !listed)
        return PL_OK;
    const bool issued = pl_span_eq(crl.issuer, cert[0].issuer),
               is_good = issued && pl_crl_signed_by(crypto, &crl, cert[1].spki) == PL_OK;
    PL_REQUIRE(issued || !own, PCK_CRL_ISSUER);
    PL_REQUIRE(is_good || !own, PCK_CRL_SIG);
    PL_REQUIRE(!is_good || !listed, PCK_REVOKED);
    return PL_OK;
}

/* A list counts for all of its issuer's, whichever collateral it came with. */
static pl_err not_revoked(const struct pl_verifier *v, const struct pl_cert cert[static 3],
                          const struct pl_collateral *own, const struct pl_root *root)
{
    const struct pl_lists alone = {v->collateral, v->collateral_n, 0, NULL};
    const int64_t now_s = v->now.earliest_s, least_s = now_s < 0 ? now_s : now_s - v->grace_s;
    PL_TRY(not_by_root(cert, own, own));
    PL_TRY(not_by_ca(v->crypto, cert, own, true));
    for (const struct pl_lists *l = v->lists ? v->lists : &alone; l; l = l->older)
        for (const struct pl_collateral *c = l->collateral; c < l->collateral + l->n; c++) {
            if (!pl_root_is(c, root) || memcmp(c->id, own->id, sizeof(c->id)) == 0)
                continue;
            PL_TRY(not_by_root(cert, c, own));
            if (c->pck_crl.to_s >= least_s)
                PL_TRY(not_by_ca(v->crypto, cert, c, false));
        }
    return PL_OK;
}

/* The first collateral for this platform that is current, else the first for it, else the first. */
static const struct pl_collateral *choose(const struct pl_verifier *v, enum pl_tee tee,
                                          const struct pl_pck *pck, const struct pl_root *root)
{
    const struct pl_collateral *fits = NULL;
    for (size_t i = 0; i < v->collateral_n; i++) {
        const struct pl_collateral *c = &v->collateral[i];
        if (c->tee != tee || memcmp(c->fmspc, pck->fmspc, sizeof(c->fmspc)) != 0 ||
            memcmp(c->pce_id, pck->pce_id, sizeof(c->pce_id)) != 0 ||
            c->platform_ca != pck->platform_ca || !pl_root_is(c, root))
            continue;
        if (pl_period_holds(v->now, pl_collateral_period(c)) == PL_TRUE)
            return c;
        fits = fits ? fits : c;
    }
    return fits ? fits : &v->collateral[0];
}

static pl_err verify(const struct pl_verifier *v, struct pl_pck *out,
                     const struct pl_collateral **out_coll, enum pl_tee tee, struct pl_span pem)
{
    struct pl_cert cert[3];
    uint8_t der[3][PL_CERT_MAX];
    PL_TRY(pl_chain_parse(cert, der, 3, pem, PL_FAIL(PCK_CHAIN_LEN)));
    const struct pl_root *root = pl_root_find(v->roots, PL_TEE_SGX, cert[2].spki);
    PL_REQUIRE(root, UNTRUSTED_ROOT);
    PL_TRY(names(root->trust, cert, &out->platform_ca));
    PL_TRY(links(v, cert, root));
    PL_TRY(pl_pub_from_spki(&out->key, cert[0].spki));
    PL_TRY(pl_pck_extension(out, &cert[0]));
    const struct pl_collateral *coll = choose(v, tee, out, root);
    PL_REQUIRE(pl_root_is(coll, root), COLLATERAL_ROOTS);
    PL_TRY(not_revoked(v, cert, coll, root));
    out->chain = pl_period_both(cert[0].valid, pl_period_both(cert[1].valid, cert[2].valid));
    *out_coll = coll;
    return PL_OK;
}

/* Of the chain's bytes, all collateral that the caller trusts, and which lists count. */
static pl_err key_of(const struct pl_verifier *v, uint8_t out[static PL_SHA256_BYTES],
                     enum pl_tee tee, struct pl_span pem)
{
    const uint64_t number = v->lists ? v->lists->number : 0;
    const struct pl_span begin[] = {pl_span_str(pl_tee_text(tee)), pl_span(&number, sizeof(number)),
                                    pem};
    PL_TRY(pl_sha256(v->crypto, out, begin, 3));
    for (size_t i = 0; i < v->collateral_n; i++) {
        const struct pl_span both[] = {pl_span(out, PL_SHA256_BYTES), PL_ARR(v->collateral[i].id)};
        PL_TRY(pl_sha256(v->crypto, out, both, 2));
    }
    return PL_OK;
}

struct verdict {
    size_t collateral; /* which one */
    int64_t from_s;    /* at an earlier time, CRLs count that had expired by then */
    struct pl_pck pck;
};
static_assert(sizeof(struct verdict) <= PL_CHAIN_CACHE_BYTES, "it fits a slot of the cache");

pl_err pl_pck_verify(const struct pl_verifier *v, struct pl_pck *out,
                     const struct pl_collateral **out_coll, enum pl_tee tee, struct pl_span pem)
{
    uint8_t key[PL_SHA256_BYTES];
    *out = (struct pl_pck){0};
    PL_REQUIRE(v->collateral_n > 0, COLLATERAL_MISSING);
    PL_REQUIRE(pem.n <= PL_PCK_CHAIN_MAX, X509_SIZE);
    if (!v->cache)
        return verify(v, out, out_coll, tee, pem);
    struct verdict known;
    PL_TRY(key_of(v, key, tee, pem));
    if (pl_cache_get(v->cache, key, &known, sizeof(known)) && known.from_s <= v->now.earliest_s) {
        *out = known.pck;
        *out_coll = &v->collateral[known.collateral];
        return PL_OK;
    }
    PL_TRY(verify(v, out, out_coll, tee, pem));
    known = (struct verdict){(size_t)(*out_coll - v->collateral), v->now.earliest_s, *out};
    pl_cache_put(v->cache, key, &known, sizeof(known));
    return PL_OK;
}

pl_err pl_collateral_wanted(struct pl_collateral_info *out, struct pl_span quote)
{
    struct pl_quote q;
    struct pl_cert cert[3];
    struct pl_pck pck = {0};
    uint8_t der[3][PL_CERT_MAX];
    PL_TRY(pl_quote_parse(&q, quote));
    PL_REQUIRE(q.cert_type == PL_CERT_PCK_CHAIN, QUOTE_CERT_TYPE);
    PL_TRY(pl_chain_parse(cert, der, 3, q.cert_data, PL_FAIL(PCK_CHAIN_LEN)));
    PL_TRY(pl_pck_extension(&pck, &cert[0]));
    *out = (struct pl_collateral_info){.tee = q.tee};
    pl_hex(out->family, PL_ARR(pck.fmspc));
    return names(PL_TRUST_CUSTOM, cert, &out->platform_ca);
}
