/* A profile's `min_tcb`: the lowest firmware versions and the required mitigations of SEV-SNP. */
#include "api/api.h"
#include "attest/attest.h"

#include <string.h>

const char *pl_line_text(enum pl_line line)
{
    static const char *const names[PL_LINE_COUNT] = {[PL_LINE_ALL] = "",
                                                     [PL_LINE_MILAN] = "Milan",
                                                     [PL_LINE_MILAN_X] = "Milan-X",
                                                     [PL_LINE_GENOA] = "Genoa",
                                                     [PL_LINE_GENOA_X] = "Genoa-X",
                                                     [PL_LINE_BERGAMO] = "Bergamo",
                                                     [PL_LINE_TURIN] = "Turin",
                                                     [PL_LINE_TURIN_DENSE] = "Turin-Dense"};
    return names[line < PL_LINE_COUNT ? line : PL_LINE_ALL];
}

/* Returns PL_LINE_COUNT if no line has this name. */
static enum pl_line line_named(struct pl_span name)
{
    enum pl_line line = PL_LINE_ALL + 1;
    while (line < PL_LINE_COUNT && !pl_span_is(name, pl_line_text(line)))
        line++;
    return line;
}

uint64_t pl_minimum_parse(struct pl_profile_minimum *out, struct pl_span name)
{
    const uint8_t *dot = name.n ? memchr(name.p, '.', name.n) : NULL;
    const size_t prefix = dot ? (size_t)(dot - name.p) + 1 : 0;
    out->line = dot ? line_named(pl_span(name.p, prefix - 1)) : PL_LINE_ALL;
    out->claim = pl_claim_parse(pl_span_sub(name, prefix, name.n - prefix));
    if (out->line == PL_LINE_COUNT)
        return 0;
    const enum pl_claim_use use = pl_claim_info(out->claim)->use;
    if (use == PL_CLAIM_USE_BITS)
        return PL_U53_MAX;
    return use == PL_CLAIM_USE_VERSION ? UINT8_MAX : 0;
}

static bool meets(const struct pl_claims *c, const struct pl_profile_minimum *m)
{
    const uint64_t value = pl_claim_number(c, m->claim);
    if (pl_claim_info(m->claim)->use != PL_CLAIM_USE_BITS)
        return value >= m->least;
    return pl_claim_get(c, m->claim).n > 0 && (value & m->least) == m->least;
}

/* A line that nobody has thought of must not escape the minimums of all the others. */
bool pl_minimums_met(const struct pl_profile_minimum **out_missed, const struct pl_claims *c,
                     const struct pl_profile_minimum *minimum, size_t n)
{
    const enum pl_line own = line_named(pl_claim_get(c, PL_CLAIM_LINE));
    bool names_any = false, names_own = false;
    *out_missed = NULL;
    for (const struct pl_profile_minimum *m = minimum; m < minimum + n; m++) {
        names_any |= m->line != PL_LINE_ALL;
        names_own |= m->line == own;
        if ((m->line == PL_LINE_ALL || m->line == own) && !meets(c, m)) {
            *out_missed = m;
            return false;
        }
    }
    return names_own || !names_any;
}
