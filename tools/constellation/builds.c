/* The builds that a roster accepts, as sets of measurements. */
#include "attest/tpm/eventlog.h"
#include "attest/tpm/tpm.h"
#include "tools/constellation/terms.h"

#include <ctype.h>
#include <stdlib.h>
#include <string.h>

enum { TEXT_BYTES = 16 * 1024, FILE_BYTES = 256 * 1024 };

bool builds_have(const struct builds *set, const struct build *one)
{
    for (size_t i = 0; i < set->n; i++)
        if (set->build[i].kind == one->kind &&
            memcmp(set->build[i].value, one->value, sizeof(one->value)) == 0)
            return true;
    return false;
}

bool builds_have_kind(const struct builds *set, const struct kind *kind)
{
    for (size_t i = 0; i < set->n; i++)
        if (set->build[i].kind == kind)
            return true;
    return false;
}

pl_err builds_add(struct builds *set, const struct build *one)
{
    if (builds_have(set, one))
        return PL_OK;
    PL_REQUIRE(set->n < BUILDS_MAX, JSON_LENGTH);
    set->build[set->n++] = *one;
    return PL_OK;
}

bool build_set_value(struct build *out, size_t claim, struct pl_span hex)
{
    memset(out->value[claim], 0, sizeof(out->value[claim]));
    for (size_t i = 0; i < hex.n; i++) {
        if (i == sizeof(out->value[claim]) - 1 || !isxdigit(hex.p[i]))
            return false;
        out->value[claim][i] = (char)tolower(hex.p[i]);
    }
    return hex.n >= HEX_SIZE - 1;
}

/* Element i of an array of strings, or its last one; a string counts as an array of itself. Returns
 * whether there are more. */
static bool nth_value(struct pl_span *out, struct pl_span values, size_t i)
{
    struct pl_json j;
    size_t n = 0;
    pl_json_init(&j, values);
    *out = (struct pl_span){0};
    if (values.n && values.p[0] != '[') {
        pl_json_plain(&j, out);
        return false;
    }
    for (pl_json_array(&j); pl_json_item(&j); n++)
        if (n <= i)
            pl_json_plain(&j, out);
        else
            return true;
    return false;
}

pl_err builds_read(struct builds *set, struct pl_span object)
{
    const struct kind *kind = kind_in(object);
    bool more = true;
    PL_REQUIRE(kind, JSON_MISSING);
    for (size_t i = 0; more; i++) {
        struct build one;
        struct pl_span hex;
        memset(&one, 0, sizeof(one));
        one.kind = kind;
        more = false;
        for (size_t k = 0; k < CLAIMS_MAX && kind->claim[k]; k++) {
            more |= nth_value(&hex, pl_json_member(object, kind->claim[k]), i);
            PL_REQUIRE(build_set_value(&one, k, hex), JSON_VALUE);
        }
        PL_TRY(builds_add(set, &one));
    }
    return PL_OK;
}

/* The registers that a TPM's profile lists, with one value each. 0: it lists none, or otherwise. */
static uint32_t read_registers(struct pl_wr *values, struct pl_span measurements)
{
    uint32_t mask = 0;
    for (unsigned i = 0; i < PL_TPM_PCRS; i++) {
        uint8_t value[PL_SHA256_BYTES];
        struct pl_span hex;
        char name[8];
        snprintf(name, sizeof(name), "pcr%u", i);
        const struct pl_span listed = pl_json_member(measurements, name);
        if (listed.n == 0)
            continue;
        if (nth_value(&hex, listed, 0) || pl_unhex(value, sizeof(value), hex) != PL_OK)
            return 0;
        pl_wr_bytes(values, PL_ARR(value));
        mask |= UINT32_C(1) << i;
    }
    return mask;
}

pl_err builds_read_profile(struct builds *set, struct pl_span profile)
{
    uint8_t memory[PL_TPM_PCRS * PL_SHA256_BYTES], digest[PL_SHA256_BYTES];
    char hex[HEX_SIZE], object[HEX_SIZE + 32];
    struct pl_wr values = pl_wr_fixed(memory, sizeof(memory));
    const struct pl_span measurements = pl_json_member(profile, "measurements");
    const uint32_t mask = read_registers(&values, measurements);
    if (!mask || pl_json_member(measurements, "pcr_digest").n)
        return builds_read(set, measurements);
    struct pl_crypto *c;
    PL_TRY(pl_crypto_new(&c));
    const pl_err e = pl_tpm_pcr_digest(c, digest, PL_TPM_SHA256, mask, pl_wr_span(&values));
    pl_crypto_free(c);
    PL_TRY(e);
    pl_hex(hex, PL_ARR(digest));
    snprintf(object, sizeof(object), "{\"pcr_digest\":\"%s\"}", hex);
    return builds_read(set, pl_span_str(object));
}

/* A profile, or an array of them. */
static pl_err read_build(struct builds *out, const struct tool *t, const char *path)
{
    struct pl_wr file PL_CLEANUP(pl_wr_free) = {0};
    struct pl_wr canonical PL_CLEANUP(pl_wr_free) = pl_wr_heap(FILE_BYTES);
    struct pl_span profile;
    struct pl_json j;
    PL_TRY(tool_read(&file, path, FILE_BYTES));
    PL_TRY(pl_jcs(&canonical, pl_wr_span(&file)));
    PL_REQUIRE(!pl_span_is(pl_wr_span(&canonical), "[]"), JSON_MISSING);
    if (pl_span_contains(pl_wr_span(&canonical), "\"min_tcb\":"))
        tool_note(t,
                  "%s: only its measurements are used; set a minimum with `pleiad constellation "
                  "set --min-tcb`",
                  path);
    if (canonical.p[0] != '[')
        return builds_read_profile(out, pl_wr_span(&canonical));
    pl_json_init(&j, pl_wr_span(&canonical));
    for (pl_json_array(&j); pl_json_item(&j) && pl_json_raw(&j, &profile);)
        PL_TRY(builds_read_profile(out, profile));
    return PL_OK;
}

int builds_given(struct builds *out, const struct tool *t)
{
    const char *given;
    for (unsigned i = 0; (given = tool_nth_if_taken(t, "build", i)); i++) {
        const pl_err e = read_build(out, t, given);
        if (pl_err_code(e) == PL_E_JSON_MISSING || pl_err_code(e) == PL_E_JSON_VALUE)
            return tool_usage(t,
                              "%s: /measurements does not name a vault's build; give a profile "
                              "with a TPM's registers, pcr_digest, mrenclave or measurement",
                              given);
        if (e != PL_OK)
            return tool_fail(t, given, e);
    }
    return -1;
}

static bool lists(struct pl_span values, const char *hex)
{
    return values.n && memmem(values.p, values.n, hex, strlen(hex));
}

static bool profile_lists(struct pl_span profile, const struct build *one)
{
    const struct pl_span measurements = pl_json_member(profile, "measurements");
    for (size_t k = 0; k < CLAIMS_MAX && one->kind->claim[k]; k++)
        if (!lists(pl_json_member(measurements, one->kind->claim[k]), one->value[k]))
            return false;
    return true;
}

bool profiles_list(struct pl_span array, const struct build *one)
{
    struct pl_span profile;
    struct pl_json j;
    pl_json_init(&j, array);
    for (pl_json_array(&j); pl_json_item(&j) && pl_json_raw(&j, &profile);)
        if (profile_lists(profile, one))
            return true;
    return false;
}

static bool is_used(const struct builds *set, const struct kind *kind, size_t claim,
                    struct pl_span hex)
{
    for (size_t i = 0; i < set->n; i++)
        if (set->build[i].kind == kind && pl_span_is(hex, set->build[i].value[claim]))
            return true;
    return false;
}

/* Values keep their order, so that an unchanged set is an unchanged roster. */
static size_t put_values(struct pl_wr *out, struct pl_span old, const struct builds *set,
                         const struct kind *kind, size_t claim, bool only)
{
    struct pl_jw w = pl_jw(out);
    struct pl_span hex;
    size_t n = 0;
    pl_jw_open(&w, '[');
    for (bool more = true; more; n++) {
        char text[sizeof(set->build->value[0])];
        more = nth_value(&hex, old, n);
        snprintf(text, sizeof(text), "%.*s", (int)hex.n, (const char *)hex.p);
        if (!only || is_used(set, kind, claim, hex))
            pl_jw_text(&w, text);
    }
    for (const struct build *b = set->build; b < set->build + set->n; b++)
        if (b->kind == kind && !lists(pl_wr_span(out), b->value[claim]))
            pl_jw_text(&w, b->value[claim]);
    pl_jw_close(&w, ']');
    return out->n - strlen("[]");
}

/* Appends nothing if no build of the profile's kind is left. */
static pl_err rewrite(struct pl_wr *out, struct pl_span profile, const struct builds *set,
                      bool only)
{
    struct pl_wr now PL_CLEANUP(pl_wr_free) = pl_wr_heap(TEXT_BYTES);
    pl_wr_bytes(&now, pl_json_member(profile, "measurements"));
    const struct kind *kind = kind_in(pl_wr_span(&now));
    if (!kind) {
        pl_wr_bytes(out, profile);
        return pl_wr_end(out);
    }
    for (size_t k = 0; k < CLAIMS_MAX && kind->claim[k]; k++) {
        struct pl_wr values PL_CLEANUP(pl_wr_free) = pl_wr_heap(TEXT_BYTES);
        struct pl_wr next PL_CLEANUP(pl_wr_free) = pl_wr_heap(TEXT_BYTES);
        const struct pl_span old = pl_json_member(pl_wr_span(&now), kind->claim[k]);
        if (old.n == 0) /* the profile accepts any value */
            continue;
        if (put_values(&values, old, set, kind, k, only) == 0)
            return PL_OK;
        PL_TRY(pl_wr_end(&values));
        put_replaced(&next, pl_wr_span(&now), old, pl_wr_span(&values));
        PL_TRY(pl_wr_end(&next));
        now.n = 0;
        pl_wr_bytes(&now, pl_wr_span(&next));
    }
    put_replaced(out, profile, pl_json_member(profile, "measurements"), pl_wr_span(&now));
    return pl_wr_end(out);
}

static pl_err add_rewritten(struct profiles *out, struct pl_span profile, const struct builds *set,
                            bool only)
{
    struct pl_wr text PL_CLEANUP(pl_wr_free) = pl_wr_heap(TEXT_BYTES);
    PL_TRY(rewrite(&text, profile, set, only));
    return text.n ? profiles_add_once(out, pl_wr_span(&text)) : PL_OK;
}

static void builds_free(struct builds **sets) { free(*sets); }

/* The builds that it lists keep the profile, and the others get a copy without debug mode. */
static pl_err split_debug_profile(struct profiles *out, struct pl_span profile,
                                  const struct builds *set, bool only)
{
    struct builds *part PL_CLEANUP(builds_free) = calloc(2, sizeof(*part));
    struct pl_wr plain PL_CLEANUP(pl_wr_free) = pl_wr_heap(TEXT_BYTES);
    PL_REQUIRE(part, NO_MEMORY);
    for (const struct build *b = set->build; b < set->build + set->n; b++)
        PL_TRY(builds_add(&part[profile_lists(profile, b)], b));
    PL_TRY(add_rewritten(out, profile, &part[1], only));
    PL_TRY(terms_without_debug(&plain, profile));
    return add_rewritten(out, pl_wr_span(&plain), &part[0], true);
}

pl_err profiles_with_builds(struct profiles *out, struct pl_span array, const struct builds *set,
                            bool only)
{
    struct pl_span profile;
    struct pl_json j;
    pl_json_init(&j, array);
    for (pl_json_array(&j); pl_json_item(&j) && pl_json_raw(&j, &profile);) {
        if (pl_span_is(pl_json_member(profile, "debug"), "true"))
            PL_TRY(split_debug_profile(out, profile, set, only));
        else
            PL_TRY(add_rewritten(out, profile, set, only));
    }
    return pl_json_end(&j);
}
