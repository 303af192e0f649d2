#include "attest/internal.h"
#include "attest/runtime.h"

#include <string.h>

static const struct {
    const char *text, *vendor;
    const struct pl_tee_ops *ops;
    enum pl_claim main;
} tees[PL_TEE_COUNT] = {
#define PL_TEE_ROW(name, text, vendor, ops, main)                                                  \
    [PL_TEE_##name] = {text, vendor, ops, PL_CLAIM_##main},
#include "attest/tee.def"
#undef PL_TEE_ROW
};

static const struct {
    const char *text;
    bool nameable;
} tcbs[PL_TCB_COUNT] = {
#define PL_TCB_ROW(name, text, floor, nameable) [PL_TCB_##name] = {text, nameable},
#include "attest/tcb.def"
#undef PL_TCB_ROW
};

#define PL_TCB_ROW(name, text, floor, nameable) +((floor) ? 1u << PL_TCB_##name : 0u)
_Static_assert(PL_TCB_FLOOR == (0
#include "attest/tcb.def"
                                ),
               "tcb.def and PL_TCB_FLOOR say the same");
#undef PL_TCB_ROW

static bool known_tee(enum pl_tee t) { return t > PL_TEE_NONE && t < PL_TEE_COUNT; }
static bool known_tcb(enum pl_tcb s) { return s > PL_TCB_NONE && s < PL_TCB_COUNT; }

const char *pl_tee_text(enum pl_tee tee) { return known_tee(tee) ? tees[tee].text : "none"; }
const char *pl_tee_vendor(enum pl_tee tee) { return known_tee(tee) ? tees[tee].vendor : "none"; }
bool pl_tee_supported(enum pl_tee tee) { return pl_tee_ops(tee) != NULL; }
const struct pl_tee_ops *pl_tee_ops(enum pl_tee t) { return known_tee(t) ? tees[t].ops : NULL; }
const char *pl_tcb_text(enum pl_tcb s) { return known_tcb(s) ? tcbs[s].text : "none"; }
enum pl_tee pl_tee_parse(struct pl_span text)
{
    for (unsigned i = PL_TEE_NONE + 1; i < PL_TEE_COUNT; i++)
        if (pl_span_is(text, tees[i].text))
            return (enum pl_tee)i;
    return PL_TEE_NONE;
}

enum pl_tee pl_tee_of_name(struct pl_span name)
{
    const bool sim = name.n > 4 && memcmp(name.p, "sim-", 4) == 0;
    return pl_tee_parse(sim ? pl_span_sub(name, 4, name.n - 4) : name);
}

enum pl_claim pl_tee_measurement(enum pl_tee tee)
{
    return known_tee(tee) ? tees[tee].main : PL_CLAIM_NONE;
}

bool pl_tcb_nameable(enum pl_tcb s) { return known_tcb(s) && tcbs[s].nameable; }

enum pl_tcb pl_tcb_parse(struct pl_span text)
{
    for (unsigned i = PL_TCB_NONE + 1; i < PL_TCB_COUNT; i++)
        if (pl_span_is(text, tcbs[i].text))
            return (enum pl_tcb)i;
    return PL_TCB_NONE;
}

/* ---- Evidence of any TEE ---- */

struct pl_report_data pl_report_data(const uint8_t want[static PL_REPORT_DATA_BYTES])
{
    return (struct pl_report_data){.want = want};
}

struct pl_report_data pl_report_data_unchecked(void)
{
    return (struct pl_report_data){.unchecked = true};
}

enum pl_tee pl_evidence_tee(struct pl_span evidence)
{
    evidence = pl_runtime_split(evidence, NULL);
    for (unsigned t = PL_TEE_NONE + 1; t < PL_TEE_COUNT; t++)
        if (tees[t].ops && tees[t].ops->is_mine(evidence))
            return (enum pl_tee)t;
    return PL_TEE_NONE;
}

static pl_err find_tee(enum pl_tee *out, struct pl_span evidence)
{
    *out = pl_evidence_tee(evidence);
    PL_REQUIRE(*out != PL_TEE_NONE && evidence.n <= PL_EVIDENCE_MAX, EVIDENCE_UNKNOWN);
    PL_REQUIRE(pl_tee_ops(*out), TEE_UNSUPPORTED);
    return PL_OK;
}

pl_err pl_evidence_stated(struct pl_crypto *c, struct pl_claims *out, struct pl_span evidence)
{
    enum pl_tee tee;
    *out = (struct pl_claims){0};
    PL_TRY(find_tee(&tee, evidence));
    pl_err e = pl_tee_ops(tee)->stated(c, out, pl_runtime_split(evidence, NULL));
    out->tee = tee;
    if (e != PL_OK)
        *out = (struct pl_claims){0};
    return e;
}

static pl_err verify(const struct pl_verifier *v, struct pl_claims *out, struct pl_span evidence,
                     struct pl_report_data expected)
{
    enum pl_tee tee;
    struct pl_span log;
    PL_TRY(find_tee(&tee, evidence));
    PL_TRY(pl_tee_ops(tee)->verify(v, out, pl_runtime_split(evidence, &log)));
    /* Without these, all builds or all machines would look alike. */
    PL_REQUIRE(out->tee == tee && pl_claims_measurement(out).n > 0 && out->platform_id_n > 0,
               CLAIM_VALUE);
    if (log.n > 0)
        PL_TRY(pl_runtime_replay(v->crypto, out, log));
    if (!expected.unchecked)
        PL_REQUIRE(expected.want &&
                       memcmp(expected.want, out->report_data, PL_REPORT_DATA_BYTES) == 0,
                   REPORT_DATA);
    return PL_OK;
}

pl_err pl_evidence_verify(const struct pl_verifier *v, struct pl_claims *out,
                          struct pl_span evidence, struct pl_report_data expected)
{
    *out = (struct pl_claims){0};
    pl_err e = verify(v, out, evidence, expected);
    if (e != PL_OK)
        *out = (struct pl_claims){0};
    return e;
}

/* ---- The cache of chains ---- */

static unsigned slot_of(const struct pl_chain_cache *cache, const uint8_t *key)
{
    unsigned i = 0;
    while (i < PL_CHAIN_CACHE_SLOTS &&
           !(cache->slot[i].used && memcmp(cache->slot[i].key, key, PL_SHA256_BYTES) == 0))
        i++;
    return i;
}

bool pl_cache_get(const struct pl_chain_cache *cache, const uint8_t key[static PL_SHA256_BYTES],
                  void *out, size_t n)
{
    PL_ASSERT(n <= PL_CHAIN_CACHE_BYTES);
    const unsigned i = cache ? slot_of(cache, key) : PL_CHAIN_CACHE_SLOTS;
    if (i < PL_CHAIN_CACHE_SLOTS && n > 0)
        memcpy(out, cache->slot[i].value, n);
    return i < PL_CHAIN_CACHE_SLOTS;
}

void pl_cache_put(struct pl_chain_cache *cache, const uint8_t key[static PL_SHA256_BYTES],
                  const void *value, size_t n)
{
    PL_ASSERT(n <= PL_CHAIN_CACHE_BYTES);
    if (!cache)
        return;
    unsigned i = slot_of(cache, key);
    if (i == PL_CHAIN_CACHE_SLOTS) {
        i = cache->next;
        cache->next = (cache->next + 1) % PL_CHAIN_CACHE_SLOTS;
    }
    cache->slot[i] = (struct pl_chain_slot){.used = true};
    memcpy(cache->slot[i].key, key, PL_SHA256_BYTES);
    if (n > 0)
        memcpy(cache->slot[i].value, value, n);
}
