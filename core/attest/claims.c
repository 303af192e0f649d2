/* The named values of claims: their table, storage, comparison, digest and JSON. */
#include "api/api.h"
#include "attest/internal.h"

#include <string.h>

/* The TEE column of claim.def. Azure's evidence has the claims of its hardware and of a TPM. */
enum {
    SGX = PL_TEE_BIT(PL_TEE_SGX),
    TDX = PL_TEE_BIT(PL_TEE_TDX) | PL_TEE_BIT(PL_TEE_AZURE_TDX),
    SNP = PL_TEE_BIT(PL_TEE_SNP) | PL_TEE_BIT(PL_TEE_AZURE_SNP),
    NITRO = PL_TEE_BIT(PL_TEE_NITRO) | PL_TEE_BIT(PL_TEE_NITRO_TPM),
    TPM = PL_TEE_BIT(PL_TEE_TPM) | PL_TEE_BIT(PL_TEE_AZURE_SNP) | PL_TEE_BIT(PL_TEE_AZURE_TDX),
    INTEL = SGX | TDX,
    VM = TDX | SNP | NITRO | TPM,
    ALL = SGX | VM,
};

static const struct pl_claim_info rows[PL_CLAIM_COUNT] = {
    [PL_CLAIM_NONE] = {.text = "none"},
#define PL_CLAIM_ROW(name, text, tees, type, least, most, use)                                     \
    [PL_CLAIM_##name] = {text, tees, PL_CLAIM_##type, least, most, PL_CLAIM_USE_##use},
#include "attest/claim.def"
#undef PL_CLAIM_ROW
};

static bool known(enum pl_claim c) { return c > PL_CLAIM_NONE && c < PL_CLAIM_COUNT; }

const struct pl_claim_info *pl_claim_info(enum pl_claim claim)
{
    return &rows[known(claim) ? claim : PL_CLAIM_NONE];
}

const char *pl_claim_text(enum pl_claim claim) { return pl_claim_info(claim)->text; }

enum pl_claim pl_claim_parse(struct pl_span text)
{
    for (unsigned i = PL_CLAIM_NONE + 1; i < PL_CLAIM_COUNT; i++)
        if (pl_span_is(text, rows[i].text))
            return (enum pl_claim)i;
    return PL_CLAIM_NONE;
}

bool pl_claim_is_measurement(enum pl_claim claim)
{
    const enum pl_claim_use use = pl_claim_info(claim)->use;
    return use == PL_CLAIM_USE_REGISTER || use == PL_CLAIM_USE_PROGRAM;
}

struct pl_span pl_claim_get(const struct pl_claims *claims, enum pl_claim claim)
{
    const struct pl_claim_list *l = &claims->list;
    if (!known(claim))
        return pl_span(NULL, 0);
    if (claim == PL_CLAIM_REPORT_DATA && claims->tee != PL_TEE_NONE)
        return PL_ARR(claims->report_data);
    return pl_span(l->bytes + l->entry[claim].at, l->entry[claim].n);
}

static uint64_t number_of(struct pl_span value)
{
    uint64_t n = 0;
    for (size_t i = 0; i < value.n; i++)
        n = n << 8 | value.p[i];
    return n;
}

uint64_t pl_claim_number(const struct pl_claims *claims, enum pl_claim claim)
{
    return number_of(pl_claim_get(claims, claim));
}

pl_err pl_claim_put(struct pl_claims *claims, enum pl_claim claim, struct pl_span value)
{
    struct pl_claim_list *l = &claims->list;
    PL_ASSERT(known(claim) && claim != PL_CLAIM_REPORT_DATA);
    PL_REQUIRE(value.n >= rows[claim].least && value.n <= rows[claim].most, CLAIM_VALUE);
    for (size_t i = 0; rows[claim].type == PL_CLAIM_TEXT && i < value.n; i++)
        PL_REQUIRE(value.p[i] >= ' ' && value.p[i] <= '~', CLAIM_VALUE);
    if (l->entry[claim].n != value.n) {
        PL_REQUIRE(value.n <= sizeof(l->bytes) - l->used, CLAIM_VALUE);
        l->entry[claim].at = l->used;
        l->entry[claim].n = (uint16_t)value.n;
        l->used = (uint16_t)(l->used + value.n);
    }
    memmove(l->bytes + l->entry[claim].at, value.p, value.n);
    return PL_OK;
}

pl_err pl_claim_put_number(struct pl_claims *claims, enum pl_claim claim, uint64_t value)
{
    uint8_t bytes[8];
    struct pl_wr w = pl_wr_fixed(bytes, sizeof(bytes));
    PL_REQUIRE(value <= PL_U53_MAX, CLAIM_VALUE); /* it must be exact in JSON */
    if (pl_claim_info(claim)->type == PL_CLAIM_FLAG)
        pl_wr_u8(&w, value != 0);
    else
        pl_wr_be64(&w, value);
    return pl_claim_put(claims, claim, pl_wr_span(&w));
}

void pl_claim_write(struct pl_jw *w, enum pl_claim claim, struct pl_span value)
{
    const enum pl_claim_type type = pl_claim_info(claim)->type;
    if (type == PL_CLAIM_NUMBER)
        pl_jw_u64(w, number_of(value));
    else if (type == PL_CLAIM_FLAG)
        pl_jw_bool(w, number_of(value) != 0);
    else if (type == PL_CLAIM_TEXT)
        pl_jw_str(w, value);
    else
        pl_jw_hex(w, value);
}

void pl_claims_write(struct pl_jw *w, const struct pl_claims *claims)
{
    for (unsigned i = PL_CLAIM_REPORT_DATA + 1; i < PL_CLAIM_COUNT; i++) {
        const struct pl_span value = pl_claim_get(claims, (enum pl_claim)i);
        if (value.n == 0)
            continue;
        pl_jw_key(w, rows[i].text);
        pl_claim_write(w, (enum pl_claim)i, value);
    }
}

struct pl_span pl_claims_measurement(const struct pl_claims *claims)
{
    return pl_claim_get(claims, pl_tee_measurement(claims->tee));
}

/* Released logs hold this form, so it must not change. */
static pl_err sgx_digest(struct pl_crypto *c, uint8_t *out, const struct pl_claims *claims)
{
    const struct pl_span parts[] = {
        PL_LIT("pleiad claims 1"),
        pl_span_str(claims->name),
        PL_ARR(claims->root_spki_sha256),
        pl_span(claims->platform_id, claims->platform_id_n),
        pl_claim_get(claims, PL_CLAIM_MRENCLAVE),
        pl_claim_get(claims, PL_CLAIM_MRSIGNER),
    };
    return pl_sha256(c, out, parts, sizeof(parts) / sizeof(*parts));
}

static void put_field(struct pl_wr *w, struct pl_span s)
{
    pl_wr_be16(w, (uint16_t)s.n);
    pl_wr_bytes(w, s);
}

pl_err pl_claims_digest(struct pl_crypto *c, uint8_t out[static PL_SHA256_BYTES],
                        const struct pl_claims *claims)
{
    if (claims->tee == PL_TEE_SGX)
        return sgx_digest(c, out, claims);
    uint8_t all[PL_CLAIM_LIST_BYTES + 2048];
    struct pl_wr w = pl_wr_fixed(all, sizeof(all));
    pl_wr_str(&w, "pleiad claims 2");
    put_field(&w, pl_span_str(claims->name));
    put_field(&w, PL_ARR(claims->root_spki_sha256));
    put_field(&w, pl_span(claims->platform_id, claims->platform_id_n));
    for (unsigned i = PL_CLAIM_NONE + 1; i < PL_CLAIM_COUNT; i++) {
        const struct pl_span value = pl_claim_get(claims, (enum pl_claim)i);
        if (value.n == 0 || !pl_claim_is_measurement((enum pl_claim)i))
            continue;
        put_field(&w, pl_span_str(rows[i].text));
        put_field(&w, value);
    }
    PL_TRY(pl_wr_end(&w));
    return pl_sha256_one(c, out, pl_wr_span(&w));
}

void pl_claims_narrow(struct pl_claims *c, struct pl_period period, int64_t firm_s)
{
    c->earliest_s = period.from_s > c->earliest_s ? period.from_s : c->earliest_s;
    c->latest_s = period.to_s < c->latest_s ? period.to_s : c->latest_s;
    c->firm_s = firm_s < c->firm_s ? firm_s : c->firm_s;
}

/* An update of the firmware may change versions and mitigations while a program runs. */
static bool is_constant(enum pl_claim_use use)
{
    return use != PL_CLAIM_USE_NONE && use != PL_CLAIM_USE_VERSION && use != PL_CLAIM_USE_BITS;
}

bool pl_claims_same_instance(const struct pl_claims *a, const struct pl_claims *b)
{
    bool same = a->tee != PL_TEE_NONE && a->tee == b->tee && a->trust == b->trust &&
                a->debug == b->debug && a->svn == b->svn && strcmp(a->name, b->name) == 0 &&
                memcmp(a->root_spki_sha256, b->root_spki_sha256, PL_SHA256_BYTES) == 0 &&
                pl_span_eq(pl_span(a->platform_id, a->platform_id_n),
                           pl_span(b->platform_id, b->platform_id_n));
    for (unsigned i = PL_CLAIM_NONE + 1; same && i < PL_CLAIM_COUNT; i++)
        if (is_constant(rows[i].use))
            same = pl_span_eq(pl_claim_get(a, (enum pl_claim)i), pl_claim_get(b, (enum pl_claim)i));
    return same;
}
