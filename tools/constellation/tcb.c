/* The TCB statuses that a constellation accepts for its vaults. Intel rates a platform again with
 * each TCB recovery, so a member's status changes although nothing on its host has. AMD publishes
 * no status, so SEV-SNP vaults are held to a minimum version of each component instead. */
#include "attest/attest.h"
#include "tools/constellation/constellation.h"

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

pl_err min_tcb_read(struct record *r, struct pl_span object)
{
    struct pl_json j;
    struct pl_span name;
    if (object.n == 0)
        return PL_OK;
    pl_json_init(&j, object);
    for (pl_json_object(&j); pl_json_key(&j, &name);) {
        const enum pl_claim claim = pl_claim_parse(name);
        uint64_t least = 0;
        PL_REQUIRE(pl_claim_info(claim)->use == PL_CLAIM_USE_VERSION, POLICY_NAME);
        if (pl_json_u53(&j, UINT8_MAX, &least) && least > r->min_tcb[claim])
            r->min_tcb[claim] = (uint8_t)least;
    }
    return pl_json_end(&j);
}

static bool has_minimum(const struct record *r)
{
    static const uint8_t none[sizeof(r->min_tcb)];
    return memcmp(r->min_tcb, none, sizeof(none)) != 0;
}

void min_tcb_put(struct pl_jw *j, const struct record *r)
{
    if (!has_minimum(r))
        return;
    pl_jw_put_open(j, "min_tcb", '{');
    for (enum pl_claim claim = PL_CLAIM_NONE; claim < PL_CLAIM_COUNT; claim++)
        if (r->min_tcb[claim])
            pl_jw_put_u64(j, pl_claim_text(claim), r->min_tcb[claim]);
    pl_jw_close(j, '}');
}

bool min_tcb_applies(const char *evidence)
{
    return pl_json_member(pl_span_str(evidence), "measurement").n != 0;
}

bool min_tcb_missed(char out[static 64], const struct record *r, const char *evidence)
{
    if (!min_tcb_applies(evidence))
        return false;
    for (enum pl_claim claim = PL_CLAIM_NONE; claim < PL_CLAIM_COUNT; claim++) {
        const char *name = pl_claim_text(claim);
        uint64_t version = 0;
        if (!r->min_tcb[claim])
            continue;
        (void)!pl_undecimal(&version, pl_json_member(pl_span_str(evidence), name));
        if (version < r->min_tcb[claim]) {
            snprintf(out, 64, "%s=%u, below the minimum of %u", name, (unsigned)version,
                     r->min_tcb[claim]);
            return true;
        }
    }
    return false;
}

static int choose_minimum(struct constellation *c)
{
    const char *given;
    for (unsigned i = 0; (given = tool_nth_if_taken(c->t, "min-tcb", i)); i++) {
        const size_t n = strcspn(given, "=");
        const enum pl_claim claim = pl_claim_parse(pl_span(given, n));
        uint64_t least = 0;
        if (pl_claim_info(claim)->use != PL_CLAIM_USE_VERSION || !given[n] ||
            pl_undecimal(&least, pl_span_str(given + n + 1)) != PL_OK || least > UINT8_MAX)
            return tool_usage(c->t, "--min-tcb takes tcb_bootloader, tcb_tee, tcb_snp, "
                                    "tcb_microcode or tcb_fmc with 0 to 255, as in tcb_snp=24");
        c->r.min_tcb[claim] = (uint8_t)least;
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
    char missed[64];
    for (const struct member *m = c->r.member; m < c->r.member + c->r.members; m++) {
        if (m->leaves)
            continue;
        const struct health h = member_health(c, m);
        has_snp |= m->unseen || min_tcb_applies(m->evidence);
        if (min_tcb_missed(missed, &c->r, h.evidence)) {
            tool_fail_as(c->t, m->endpoint, PL_FAIL(PROFILE_TCB),
                         "it has %s; update its host's firmware, or give a lower --min-tcb to %s",
                         missed, command_for_tcb(c->t));
            return tool_exit_of(PL_E_PROFILE_TCB);
        }
        if (h.error != PL_OK || tcb_accepted(&c->r, h.tcb))
            continue;
        if (!pl_tcb_nameable(pl_tcb_parse(pl_span_str(h.tcb))))
            return tool_fail(c->t, m->endpoint, PL_FAIL(PROFILE_REVOKED));
        return refuse_status(c, m, h.tcb);
    }
    if (!has_snp && has_minimum(&c->r) && tool_nth_if_taken(c->t, "min-tcb", 0))
        return tool_usage(c->t, "--min-tcb is for SEV-SNP, and no vault runs on it");
    return -1;
}
