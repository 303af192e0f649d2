/* The collateral that a vault serves, and what a client takes of it. The format is the version,
 * u8 1, and then a vec for each item. Readers skip items of an unknown kind.
 *
 *     u8 1, and a vec for each of Intel's files, in the order of pl_collateral_file
 *     u8 2 to 5, and one of AMD's files: crl.der, chain.pem, vlek.pem or vcek.pem
 */
#include "attest/x509.h"
#include "platform/trust/internal.h"

#include <stdlib.h>
#include <string.h>

enum { VERSION = 1, ITEMS_MAX = PL_TRUST_FOLDERS + PL_TRUST_ENDORSEMENTS };
enum kind { INTEL = 1, AMD_CRL, AMD_CHAIN, AMD_VLEK, AMD_VCEK, KINDS };

static const char *const amd_file[KINDS] = {[AMD_CRL] = "crl.der",
                                            [AMD_CHAIN] = "chain.pem",
                                            [AMD_VLEK] = "vlek.pem",
                                            [AMD_VCEK] = "vcek.pem"};

/* ---- The vault ---- */

/* Returns false, and writes nothing, if an item with so many bytes does not fit. */
static bool begin_item(struct pl_wr *out, enum kind kind, size_t n)
{
    if (4 + 1 + n > out->max - out->n)
        return false;
    pl_wr_be32(out, (uint32_t)(1 + n));
    pl_wr_u8(out, (uint8_t)kind);
    return true;
}

static void write_intel(struct pl_wr *out, const struct pl_trust_entry *e)
{
    size_t n = 0;
    for (unsigned i = 0; i < PL_COLLATERAL_FILES; i++)
        n += 4 + e->file[i].n;
    if (!begin_item(out, INTEL, n))
        return;
    for (unsigned i = 0; i < PL_COLLATERAL_FILES; i++)
        pl_wr_vec(out, pl_wr_span(&e->file[i]));
}

bool pl_trust_has(const struct pl_endorsement *all, size_t n, struct pl_endorsement one)
{
    for (size_t i = 0; i < n; i++)
        if (strcmp(all[i].name, one.name) == 0 && pl_span_eq(all[i].bytes, one.bytes))
            return true;
    return false;
}

/* The folder of each machine may repeat the CRL and the chain. */
static void write_amd(struct pl_wr *out, const struct pl_trust_set *t, enum kind kind)
{
    for (size_t i = 0; i < t->endorsements; i++) {
        const struct pl_endorsement one = t->endorsement[i];
        if (strcmp(one.name, amd_file[kind]) == 0 && !pl_trust_has(t->endorsement, i, one) &&
            begin_item(out, kind, one.bytes.n))
            pl_wr_bytes(out, one.bytes);
    }
}

pl_err pl_trust_serve(struct pl_wr *out, const struct pl_trust_set *t)
{
    pl_wr_u8(out, VERSION);
    for (size_t i = 0; i < t->n; i++)
        write_intel(out, t->in_force[i]);
    for (enum kind kind = AMD_CRL; kind < KINDS; kind++)
        write_amd(out, t, kind);
    return pl_wr_end(out);
}

/* ---- The client ---- */

struct merge {
    struct pl_trust_set *_Atomic *set;
    struct pl_verifier verifier; /* over the set */
    struct pl_span evidence;
    size_t items;
    struct item {
        uint8_t kind;
        struct pl_span bytes;
    } item[ITEMS_MAX];
    /* The set's endorsements, then the served ones that are on trial. */
    size_t endorsements;
    struct pl_endorsement endorsement[PL_TRUST_ENDORSEMENTS];
    struct pl_claims claims;
};

static pl_err read_items(struct merge *m, struct pl_span collateral)
{
    struct pl_rd in = pl_rd(collateral);
    PL_REQUIRE(pl_rd_u8(&in) == VERSION, ENTRY_BODY);
    while (pl_rd_left(&in) > 0) {
        const struct pl_span item = pl_rd_vec(&in, collateral.n);
        PL_REQUIRE(item.n > 0 && m->items < ITEMS_MAX, ENTRY_BODY);
        m->item[m->items++] = (struct item){item.p[0], pl_span_sub(item, 1, item.n - 1)};
    }
    return PL_OK;
}

/* The evidence only tests the collateral, so it does not matter whose it is. */
static pl_err verify_evidence(struct merge *m, const struct pl_verifier *v)
{
    return pl_evidence_verify(v, &m->claims, m->evidence, pl_report_data_unchecked());
}

/* ---- Intel ---- */

/* Whether `c` should replace what the set has for its family. */
static bool is_newer(const struct merge *m, const struct pl_collateral *c)
{
    const struct pl_trust_set *t = *m->set;
    for (size_t i = 0; i < t->n; i++) {
        const struct pl_collateral *own = t->in_force[i]->collateral;
        if (!pl_collateral_same_platform(own, c))
            continue;
        if (pl_collateral_is_older(c, own))
            return false;
        return pl_collateral_period(c).to_s > pl_collateral_period(own).to_s ||
               pl_collateral_is_older(own, c) || pl_collateral_disowned(own, t->lists);
    }
    return true;
}

/* The set's lists of revocations count too. */
static pl_err verify_entry(struct merge *m, struct pl_trust_entry **out, struct pl_span files)
{
    struct pl_verifier v = m->verifier;
    struct pl_rd in = pl_rd(files);
    PL_TRY(pl_trust_entry_read(out, &in, "a vault"));
    PL_TRY(pl_trust_verify_files(*out, v.crypto, v.roots));
    v.collateral = (*out)->collateral;
    v.collateral_n = 1;
    v.lists = (*m->set)->helds ? v.lists : NULL;
    PL_TRY(verify_evidence(m, &v));
    (*out)->crl_verified = true;
    return PL_OK;
}

static pl_err merge_intel(struct merge *m)
{
    const struct pl_trust_set *t = *m->set;
    pl_err why = PL_FAIL(COLLATERAL_MISSING);
    size_t entries = 0;
    for (size_t i = 0; i < m->items; i++) {
        struct pl_trust_entry *e PL_CLEANUP(pl_trust_entry_cleanup) = NULL;
        if (m->item[i].kind != INTEL)
            continue;
        PL_REQUIRE(entries++ < PL_TRUST_FOLDERS, TRUST_FULL);
        why = verify_entry(m, &e, m->item[i].bytes);
        if (why != PL_OK)
            continue;
        if (!is_newer(m, e->collateral))
            return PL_OK;
        return pl_trust_extend(m->set, m->verifier.crypto, e, t->endorsement, t->endorsements,
                               m->verifier.now);
    }
    return why;
}

/* ---- AMD ---- */

static void add(struct merge *m, const struct item *item)
{
    const struct pl_endorsement one = {amd_file[item->kind], item->bytes};
    if (m->endorsements < PL_TRUST_ENDORSEMENTS &&
        !pl_trust_has(m->endorsement, m->endorsements, one))
        m->endorsement[m->endorsements++] = one;
}

/* An expired CRL would stop a client that needs none. */
static void add_crls(struct merge *m)
{
    const struct pl_verifier *v = &m->verifier;
    for (size_t i = 0; i < m->items; i++) {
        struct pl_period valid;
        if (m->item[i].kind != AMD_CRL ||
            pl_root_crl_period(v->crypto, &valid, v->roots, PL_TEE_SNP, m->item[i].bytes) != PL_OK)
            continue;
        valid.to_s += v->grace_s;
        if (pl_period_holds(v->now, valid) == PL_TRUE)
            add(m, &m->item[i]);
    }
}

static void add_chains(struct merge *m)
{
    const struct pl_verifier *v = &m->verifier;
    for (size_t i = 0; i < m->items; i++)
        if (m->item[i].kind == AMD_CHAIN &&
            pl_root_chain_check(v->crypto, v->roots, PL_TEE_SNP, m->item[i].bytes) == PL_OK)
            add(m, &m->item[i]);
}

static pl_err try_endorsements(struct merge *m)
{
    struct pl_verifier v = m->verifier;
    v.endorsement = m->endorsement;
    v.endorsements = m->endorsements;
    return verify_evidence(m, &v);
}

/* Adds the one certificate that the evidence lacks, if it lacks any. */
static pl_err add_leaf(struct merge *m)
{
    const size_t before = m->endorsements;
    pl_err e = try_endorsements(m);
    for (size_t i = 0; e != PL_OK && i < m->items; i++) {
        if (m->item[i].kind != AMD_VLEK && m->item[i].kind != AMD_VCEK)
            continue;
        add(m, &m->item[i]);
        e = try_endorsements(m);
        if (e != PL_OK)
            m->endorsements = before;
    }
    return e;
}

/* Any chain turns off the built-in ones, so chains are added only if the evidence needs them. */
static pl_err merge_amd(struct merge *m)
{
    const struct pl_trust_set *t = *m->set;
    for (; m->endorsements < t->endorsements; m->endorsements++)
        m->endorsement[m->endorsements] = t->endorsement[m->endorsements];
    add_crls(m);
    if (add_leaf(m) != PL_OK) {
        add_chains(m);
        PL_TRY(add_leaf(m));
    }
    if (m->endorsements == t->endorsements)
        return PL_OK;
    return pl_trust_extend(m->set, m->verifier.crypto, NULL, m->endorsement, m->endorsements,
                           m->verifier.now);
}

pl_err pl_trust_merge(struct pl_trust_set *_Atomic *set, struct pl_crypto *c,
                      struct pl_served served, struct pl_interval now, uint32_t grace_s)
{
    struct merge *m PL_CLEANUP(pl_heap_cleanup) = calloc(1, sizeof(*m));
    struct pl_collateral_info wanted;
    PL_REQUIRE(m, NO_MEMORY);
    m->set = set;
    m->evidence = served.evidence;
    m->verifier = pl_trust_verifier(*set, c, NULL, now);
    m->verifier.grace_s = grace_s;
    PL_TRY(read_items(m, served.collateral));
    const bool is_intel = pl_collateral_wanted(&wanted, served.evidence) == PL_OK;
    return is_intel ? merge_intel(m) : merge_amd(m);
}
