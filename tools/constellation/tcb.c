/* The TCB statuses that a constellation accepts for its vaults. Intel rates a platform again with
 * each TCB recovery, so a member's status changes although nothing on its host has. AMD publishes
 * no status, so SEV-SNP vaults are held to a minimum version of each component instead. */
#include "attest/attest.h"
#include "tools/constellation/constellation.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

bool tcb_accepted(const struct record *r, const char *status)
{
    const enum pl_tcb tcb = pl_tcb_parse(pl_span_str(status));
    return tcb == PL_TCB_NOT_RATED || ((PL_TCB_FLOOR | r->tcb) & PL_TCB_BIT(tcb));
}

pl_err tcb_read(struct record *r, struct pl_span list)
{
    struct pl_json j;
    struct pl_span text;
    if (list.n == 0)
        return PL_OK;
    pl_json_init(&j, list);
    for (pl_json_array(&j); pl_json_item(&j) && pl_json_plain(&j, &text);) {
        PL_REQUIRE(pl_tcb_nameable(pl_tcb_parse(text)), POLICY_NAME);
        r->tcb |= PL_TCB_BIT(pl_tcb_parse(text)) & ~PL_TCB_FLOOR;
    }
    return pl_json_end(&j);
}

void tcb_put(struct pl_jw *j, const struct record *r)
{
    if (!r->tcb)
        return;
    pl_jw_put_open(j, "tcb", '[');
    for (unsigned tcb = 0; tcb < PL_TCB_COUNT; tcb++)
        if ((PL_TCB_FLOOR | r->tcb) & PL_TCB_BIT(tcb))
            pl_jw_text(j, pl_tcb_text((enum pl_tcb)tcb));
    pl_jw_close(j, ']');
}

static bool is_bits(enum pl_claim claim) { return pl_claim_info(claim)->use == PL_CLAIM_USE_BITS; }

pl_err min_tcb_read(struct record *r, struct pl_span object)
{
    struct pl_json j;
    struct pl_span name;
    if (object.n == 0)
        return PL_OK;
    pl_json_init(&j, object);
    for (pl_json_object(&j); pl_json_key(&j, &name);) {
        struct pl_profile_minimum m = {0};
        const uint64_t most = pl_minimum_parse(&m, name);
        PL_REQUIRE(most > 0, POLICY_NAME);
        uint64_t *least = &r->min_tcb[m.line][m.claim];
        if (!pl_json_u53(&j, most, &m.least))
            break;
        if (is_bits(m.claim))
            *least |= m.least;
        else if (m.least > *least)
            *least = m.least;
    }
    return pl_json_end(&j);
}

struct minimums {
    size_t n;
    struct pl_profile_minimum at[PL_PROFILE_MINIMUMS_MAX];
};

static struct minimums minimums_of(const struct record *r)
{
    struct minimums all = {0};
    for (enum pl_line line = PL_LINE_ALL; line < PL_LINE_COUNT; line++)
        for (enum pl_claim claim = PL_CLAIM_NONE; claim < PL_CLAIM_COUNT; claim++)
            if (r->min_tcb[line][claim])
                all.at[all.n++] = (struct pl_profile_minimum){claim, line, r->min_tcb[line][claim]};
    return all;
}

void min_tcb_put(struct pl_jw *j, const struct record *r)
{
    const struct minimums all = minimums_of(r);
    char name[64];
    if (all.n == 0)
        return;
    pl_jw_put_open(j, "min_tcb", '{');
    for (const struct pl_profile_minimum *m = all.at; m < all.at + all.n; m++) {
        snprintf(name, sizeof(name), "%s%s%s", pl_line_text(m->line),
                 m->line == PL_LINE_ALL ? "" : ".", pl_claim_text(m->claim));
        pl_jw_put_u64(j, name, m->least);
    }
    pl_jw_close(j, '}');
}

bool min_tcb_applies(const char *evidence)
{
    return pl_json_member(pl_span_str(evidence), "measurement").n != 0;
}

/* Reads the claims that these minimums are about. One that cannot be read counts as absent. */
static void read_claims(struct pl_claims *out, const struct minimums *all, struct pl_span evidence)
{
    char line[32];
    tool_json_text(line, sizeof(line), evidence, pl_claim_text(PL_CLAIM_LINE));
    if (*line)
        (void)!pl_claim_put(out, PL_CLAIM_LINE, pl_span_str(line));
    for (const struct pl_profile_minimum *m = all->at; m < all->at + all->n; m++) {
        uint64_t value = 0;
        if (pl_undecimal(&value, pl_json_member(evidence, pl_claim_text(m->claim))) == PL_OK)
            (void)!pl_claim_put_number(out, m->claim, value);
    }
}

bool min_tcb_missed(char out[static MISSED_SIZE], const struct record *r, const char *evidence)
{
    const struct minimums all = minimums_of(r);
    const struct pl_profile_minimum *m = NULL;
    struct pl_claims claims = {0};
    read_claims(&claims, &all, pl_span_str(evidence));
    if (!min_tcb_applies(evidence) || pl_minimums_met(&m, &claims, all.at, all.n))
        return false;
    const struct pl_span line = pl_claim_get(&claims, PL_CLAIM_LINE);
    if (m)
        snprintf(out, MISSED_SIZE, "%s=%" PRIu64 ", %s %" PRIu64, pl_claim_text(m->claim),
                 pl_claim_number(&claims, m->claim),
                 is_bits(m->claim) ? "without all bits of" : "below the minimum of", m->least);
    else if (line.n)
        snprintf(out, MISSED_SIZE, "a %.*s processor, and --min-tcb names only other lines",
                 (int)line.n, (const char *)line.p);
    else
        snprintf(out, MISSED_SIZE, "firmware that does not report its processor line");
    return true;
}

/* AMD's bulletins give mitigations in hexadecimal. */
static bool read_number(uint64_t *out, const char *text)
{
    if (strncmp(text, "0x", 2) != 0)
        return pl_undecimal(out, pl_span_str(text)) == PL_OK;
    *out = strtoull(text, NULL, 16);
    return text[2] && !text[2 + strspn(text + 2, "0123456789abcdefABCDEF")];
}

static int choose_minimum(struct constellation *c)
{
    const char *given;
    for (unsigned i = 0; (given = tool_nth_if_taken(c->t, "min-tcb", i)); i++) {
        const size_t n = strcspn(given, "=");
        struct pl_profile_minimum m = {0};
        const uint64_t most = pl_minimum_parse(&m, pl_span(given, n));
        if (most == 0 || !given[n] || !read_number(&m.least, given + n + 1) || m.least > most)
            return tool_usage(c->t, "--min-tcb takes " PL_MINIMUM_NAMES
                                    ", as in tcb_snp=24, or Milan.tcb_snp=24 for one processor "
                                    "line; a version is 0 to 255");
        c->r.min_tcb[m.line][m.claim] = m.least;
    }
    return -1;
}

int tcb_choose(struct constellation *c)
{
    const char *status;
    for (unsigned i = 0; tool_takes(c->t, "tcb") && (status = tool_nth(c->t, "tcb", i)); i++) {
        const enum pl_tcb tcb = pl_tcb_parse(pl_span_str(status));
        if (!pl_tcb_nameable(tcb))
            return tool_usage(c->t, "--tcb takes a status other than Revoked, such as OutOfDate");
        c->r.tcb = (i ? c->r.tcb : 0) | (PL_TCB_BIT(tcb) & ~PL_TCB_FLOOR);
    }
    return choose_minimum(c);
}

static const char *command_for_tcb(const struct tool *t)
{
    return tool_takes(t, "tcb") ? "this command" : "`pleiad constellation set`";
}

/* --tcb replaces the earlier choice, so the remedy names every status that a vault needs. */
static int refuse_status(const struct constellation *c, const struct member *refused,
                         const char *status)
{
    char options[512] = "";
    struct pl_wr w = pl_wr_fixed(options, sizeof(options) - 1);
    unsigned needed = c->r.tcb;
    for (const struct member *m = c->r.member; m < c->r.member + c->r.members; m++) {
        const struct health h = member_health(c, m);
        if (!m->leaves && h.error == PL_OK)
            needed |= PL_TCB_BIT(pl_tcb_parse(pl_span_str(h.tcb)));
    }
    for (enum pl_tcb tcb = PL_TCB_NONE; tcb < PL_TCB_COUNT; tcb++)
        if (needed & ~PL_TCB_FLOOR & PL_TCB_BIT(tcb) && pl_tcb_nameable(tcb)) {
            pl_wr_str(&w, " --tcb ");
            pl_wr_str(&w, pl_tcb_text(tcb));
        }
    return tool_fail_with(c->t, refused->endpoint, PL_FAIL(PROFILE_TCB),
                          "it is %s; to accept this vault, give%s to %s", status, options,
                          command_for_tcb(c->t));
}

int tcb_check(const struct constellation *c)
{
    bool has_snp = false;
    char missed[MISSED_SIZE];
    for (const struct member *m = c->r.member; m < c->r.member + c->r.members; m++) {
        if (m->leaves)
            continue;
        const struct health h = member_health(c, m);
        has_snp |= m->unseen || min_tcb_applies(m->evidence);
        if (min_tcb_missed(missed, &c->r, h.evidence)) {
            tool_fail_as(c->t, m->endpoint, PL_FAIL(PROFILE_TCB),
                         "it has %s; update its host's firmware, or give another --min-tcb to %s",
                         missed, command_for_tcb(c->t));
            return tool_exit_of(PL_E_PROFILE_TCB);
        }
        if (h.error != PL_OK || tcb_accepted(&c->r, h.tcb))
            continue;
        if (!pl_tcb_nameable(pl_tcb_parse(pl_span_str(h.tcb))))
            return tool_fail(c->t, m->endpoint, PL_FAIL(PROFILE_REVOKED));
        return refuse_status(c, m, h.tcb);
    }
    if (!has_snp && minimums_of(&c->r).n > 0 && tool_nth_if_taken(c->t, "min-tcb", 0))
        return tool_usage(c->t, "--min-tcb is for SEV-SNP, and no vault runs on it");
    return -1;
}
