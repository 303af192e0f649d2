/* Claims against a profile: plain comparisons, each with its own reason. */
#include "attest/internal.h"

#include <string.h>

void pl_profile_init(struct pl_profile *p) { *p = (struct pl_profile){.tcb = PL_TCB_FLOOR}; }

#define LIST(count, list)                                                                          \
    {                                                                                              \
        offsetof(struct pl_profile, count), offsetof(struct pl_profile, list),                     \
            sizeof(((struct pl_profile *)0)->list[0])                                              \
    }
static const struct {
    size_t count, at, size;
} lists[] = {
    LIST(roots, root_spki_sha256), LIST(measurements, measurement), LIST(minimums, minimum),
    LIST(signers, signer),         LIST(platforms, platform),       LIST(config_roots, config_root),
    LIST(claims, claim),
};
enum {
    HEAD = offsetof(struct pl_profile, root_spki_sha256),
    LISTS = sizeof(lists) / sizeof(*lists)
};

static size_t list_bytes(const struct pl_profile *p, size_t i)
{
    unsigned n;
    memcpy(&n, (const uint8_t *)p + lists[i].count, sizeof(n));
    return n * lists[i].size;
}

void pl_profile_pack(struct pl_wr *out, const struct pl_profile *p)
{
    const uint8_t *bytes = (const uint8_t *)p;
    pl_wr_bytes(out, pl_span(bytes, HEAD));
    for (size_t i = 0; i < LISTS; i++)
        pl_wr_bytes(out, pl_span(bytes + lists[i].at, list_bytes(p, i)));
}

void pl_profile_unpack(struct pl_profile *out, const uint8_t *packed)
{
    memcpy(out, packed, HEAD);
    packed += HEAD;
    for (size_t i = 0; i < LISTS; i++) {
        size_t n = list_bytes(out, i);
        memcpy((uint8_t *)out + lists[i].at, packed, n);
        packed += n;
    }
}

static bool in_list(const uint8_t *list, unsigned n, unsigned max, const uint8_t want[static 32])
{
    for (unsigned i = 0; i < n && i < max; i++)
        if (memcmp(list + (size_t)i * 32, want, 32) == 0)
            return true;
    return false;
}

/* The name carries the kind of trust; a list narrows it further. Only the vendor's own roots give
 * "sgx" (pl_root_find), so an absent list means them. */
static pl_err trust(const struct pl_claims *c, const struct pl_profile *p)
{
    PL_REQUIRE(c->tee != PL_TEE_NONE && c->trust != PL_TRUST_NONE && c->name[0], PROFILE_TEE);
    PL_REQUIRE(strncmp(c->name, p->tee, sizeof(c->name)) == 0, PROFILE_TEE);
    if (p->roots > 0 || c->root_of_roster)
        PL_REQUIRE(
            in_list(p->root_spki_sha256[0], p->roots, PL_PROFILE_ROOTS_MAX, c->root_spki_sha256),
            PROFILE_ROOT);
    return PL_OK;
}

bool pl_profile_add(struct pl_profile *p, enum pl_claim claim, struct pl_span value)
{
    if (p->measurements >= PL_PROFILE_VALUES_MAX || value.n == 0 ||
        value.n > PL_PROFILE_VALUE_BYTES)
        return false;
    struct pl_profile_value *v = &p->measurement[p->measurements++];
    *v = (struct pl_profile_value){.claim = claim, .n = (uint8_t)value.n};
    memcpy(v->want, value.p, value.n);
    return true;
}

bool pl_profile_lists(const struct pl_profile *p, enum pl_claim claim)
{
    for (unsigned i = 0; i < p->measurements && i < PL_PROFILE_VALUES_MAX; i++)
        if (p->measurement[i].claim == claim)
            return true;
    return false;
}

/* Any software can reset PCRs 16 and 23, so they identify nothing. */
static bool lists_a_pcr(const struct pl_profile *p)
{
    for (unsigned i = 0; i < PL_CLAIM_PCRS; i++)
        if (i != 16 && i != 23 && pl_profile_lists(p, (enum pl_claim)(PL_CLAIM_PCR0 + i)))
            return true;
    return false;
}

bool pl_profile_names_program(const struct pl_profile *p, enum pl_tee tee)
{
    if (pl_profile_lists(p, pl_tee_measurement(tee)))
        return true;
    const bool td = pl_profile_lists(p, PL_CLAIM_MRTD) || pl_profile_lists(p, PL_CLAIM_TD_DIGEST);
    /* On Azure the paravisor holds the TPM: PCRs mean nothing unless it is the expected one. */
    const bool enough[PL_TEE_COUNT] = {
        [PL_TEE_SGX] = p->signers > 0,
        [PL_TEE_TDX] = td,
        /* PCR2 covers the application, and PCR1 the kernel that runs it. */
        [PL_TEE_NITRO] =
            (pl_profile_lists(p, PL_CLAIM_PCR1) && pl_profile_lists(p, PL_CLAIM_PCR2)) ||
            pl_profile_lists(p, PL_CLAIM_PCR8),
        [PL_TEE_TPM] = lists_a_pcr(p),
        [PL_TEE_AZURE_SNP] = lists_a_pcr(p) && pl_profile_lists(p, PL_CLAIM_MEASUREMENT),
        [PL_TEE_AZURE_TDX] = lists_a_pcr(p) && td,
    };
    return tee < PL_TEE_COUNT && enough[tee];
}

static bool has_value(const struct pl_claims *c, const struct pl_profile_value *v)
{
    return v->n > 0 && v->n <= sizeof(v->want) &&
           pl_span_eq(pl_claim_get(c, v->claim), pl_span(v->want, v->n));
}

static bool has_signer(const struct pl_claims *c, const struct pl_profile *p)
{
    for (unsigned i = 0; i < p->signers && i < PL_PROFILE_MEASUREMENTS_MAX; i++)
        if (p->signer[i].isv_prod_id == pl_claim_number(c, PL_CLAIM_ISV_PROD_ID) &&
            pl_span_eq(PL_ARR(p->signer[i].mrsigner), pl_claim_get(c, PL_CLAIM_MRSIGNER)))
            return true;
    return false;
}

static pl_err measurement(const struct pl_claims *c, const struct pl_profile *p)
{
    bool listed[PL_CLAIM_COUNT] = {0}, found[PL_CLAIM_COUNT] = {0};
    PL_REQUIRE(p->measurements <= PL_PROFILE_VALUES_MAX && pl_profile_names_program(p, c->tee),
               PROFILE_MEASUREMENT);
    for (const struct pl_profile_value *v = p->measurement; v < p->measurement + p->measurements;
         v++) {
        PL_REQUIRE(v->claim < PL_CLAIM_COUNT, PROFILE_MEASUREMENT);
        listed[v->claim] = true;
        found[v->claim] |= has_value(c, v);
    }
    listed[PL_CLAIM_MRENCLAVE] |= p->signers > 0;
    found[PL_CLAIM_MRENCLAVE] |= has_signer(c, p);
    for (unsigned i = 0; i < PL_CLAIM_COUNT; i++)
        PL_REQUIRE(i == PL_CLAIM_IMAGE || !listed[i] || found[i], PROFILE_MEASUREMENT);
    PL_REQUIRE(!listed[PL_CLAIM_IMAGE] || found[PL_CLAIM_IMAGE], PROFILE_IMAGE);
    return PL_OK;
}

static pl_err minimums(const struct pl_claims *c, const struct pl_profile *p)
{
    const struct pl_profile_minimum *missed;
    PL_REQUIRE(p->minimums <= PL_PROFILE_MINIMUMS_MAX, PROFILE_TCB);
    PL_REQUIRE(pl_minimums_met(&missed, c, p->minimum, p->minimums), PROFILE_TCB);
    return PL_OK;
}

/* `named` are claims whose values were compared already. */
static pl_err opted_in(const struct pl_claims *c, const struct pl_profile_value *named, unsigned n)
{
    for (unsigned i = PL_CLAIM_NONE + 1; i < PL_CLAIM_COUNT; i++) {
        const enum pl_claim claim = (enum pl_claim)i;
        if (pl_claim_info(claim)->use != PL_CLAIM_USE_OPT_IN)
            continue;
        bool ok = pl_span_zero(pl_claim_get(c, claim));
        for (unsigned k = 0; k < n; k++)
            ok |= named[k].claim == claim;
        PL_REQUIRE(ok, PROFILE_OPT_IN);
    }
    return PL_OK;
}

static pl_err platform(const struct pl_claims *c, const struct pl_profile *p)
{
    if (p->any_platform)
        return PL_OK;
    for (unsigned i = 0; i < p->platforms && i < PL_PROFILE_PLATFORMS_MAX; i++)
        if (p->platform[i].n > 0 && p->platform[i].n <= PL_PLATFORM_ID_MAX &&
            pl_span_eq(pl_span(p->platform[i].id, p->platform[i].n),
                       pl_span(c->platform_id, c->platform_id_n)))
            return PL_OK;
    return PL_FAIL(PROFILE_PLATFORM);
}

/* Claims are kept for as long as a connection lives, so what holds them up is looked at each time.
 * An age that the profile names takes the place of the ends of what grows old: TCB info, QE
 * identity, PCK CRL. */
static pl_err collateral(const struct pl_claims *c, const struct pl_profile *p,
                         struct pl_interval now)
{
    const bool aged = p->collateral_max_age_s != 0;
    int64_t until = 0;
    enum pl_tri begun = pl_time_reached(now, c->earliest_s),
                on = pl_time_before(now, aged ? c->firm_s : c->latest_s);
    PL_REQUIRE(begun != PL_FALSE && on != PL_FALSE && (aged || !c->collateral.stale),
               PROFILE_COLLATERAL);
    PL_REQUIRE(begun == PL_TRUE && on == PL_TRUE, EVIDENCE_TIME);
    if (!aged)
        return PL_OK;
    bool overflow = __builtin_add_overflow(c->collateral.issued_s, p->collateral_max_age_s, &until);
    PL_REQUIRE(!overflow && pl_time_before(now, until) == PL_TRUE, PROFILE_COLLATERAL);
    return PL_OK;
}

static pl_err wanted_claims(const struct pl_claims *c, const struct pl_profile *p)
{
    PL_REQUIRE(p->claims <= PL_PROFILE_CLAIMS_MAX, PROFILE_CLAIM);
    for (unsigned i = 0; i < p->claims; i++)
        PL_REQUIRE(has_value(c, &p->claim[i]), PROFILE_CLAIM);
    return opted_in(c, p->claim, p->claims);
}

static pl_err status(const struct pl_claims *c, unsigned accepted)
{
    PL_REQUIRE(c->tcb.status != PL_TCB_NONE, PROFILE_TCB);
    if (c->tcb.status == PL_TCB_NOT_RATED)
        return PL_OK;
    PL_REQUIRE(pl_tcb_nameable(c->tcb.status), PROFILE_REVOKED);
    PL_REQUIRE(accepted & PL_TCB_BIT(c->tcb.status), PROFILE_TCB);
    return PL_OK;
}

pl_err pl_profile_match(const struct pl_claims *c, const struct pl_profile *p,
                        struct pl_interval now)
{
    PL_TRY(trust(c, p));
    PL_TRY(measurement(c, p));
    PL_REQUIRE(c->svn >= p->min_svn, PROFILE_SVN);
    PL_REQUIRE(!c->debug || p->debug, PROFILE_DEBUG);
    PL_TRY(status(c, p->tcb));
    PL_TRY(minimums(c, p));
    PL_TRY(platform(c, p));
    PL_REQUIRE(c->memory == PL_MEMORY_ENCRYPTED ||
                   (c->memory == PL_MEMORY_HOST_READABLE && p->host_readable),
               PROFILE_MEMORY);
    PL_TRY(collateral(c, p, now));
    if (p->config_roots > 0)
        PL_REQUIRE(c->has_pleiad && in_list(p->config_root[0], p->config_roots,
                                            PL_PROFILE_CONFIG_ROOTS_MAX, c->pleiad.config_root),
                   PROFILE_CONFIG_ROOT);
    return wanted_claims(c, p);
}

pl_err pl_accept_default(const struct pl_claims *c)
{
    PL_REQUIRE(c->tee != PL_TEE_NONE, PROFILE_TEE);
    PL_REQUIRE(!c->debug, PROFILE_DEBUG);
    PL_TRY(status(c, PL_TCB_FLOOR));
    PL_REQUIRE(c->memory == PL_MEMORY_ENCRYPTED, PROFILE_MEMORY);
    PL_REQUIRE(!c->collateral.stale, PROFILE_COLLATERAL);
    return opted_in(c, NULL, 0);
}
