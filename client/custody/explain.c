/* What the loop has left, in words. */
#include "client/custody/custody.h"

#include <stdio.h>
#include <string.h>

static void explain_obstacle(struct pl_left *out, const struct pl_custody *c, struct pl_action a)
{
    const pl_err seen = pl_location_of(c, a.at)->seen.error;
    const bool silent = a.obstacle == PL_LEFT_SILENT || a.obstacle == PL_LEFT_MACHINE_HIDDEN;
    pl_plan_explain(out, &c->plan, a);
    if (silent && seen && seen != PL_OK)
        out->error = seen;
    const size_t n = strlen(out->text);
    if (a.obstacle == PL_LEFT_SILENT && !pl_err_is_about(out->error, PL_TOPIC_NETWORK))
        snprintf(out->text, sizeof(out->text), "vault %s: %s", pl_short_id_of(a.at->vault_id).text,
                 pl_error_text(out->error));
    else if (a.obstacle == PL_LEFT_SILENT || a.obstacle == PL_LEFT_MEMBER_SILENT)
        snprintf(out->text + n, sizeof(out->text) - n,
                 ", and run `pleiad status` for the cause if that lasts");
}

/* Whether a source has refused a further replica because it counts one at a vault that is away.
 * Whoever asks to replace that vault gets the refusal itself. */
static bool is_outage_of_target(const struct pl_custody *c, pl_err e)
{
    const bool awaits = pl_plan_awaits_target(&c->plan) && (c->creating || !c->plan.insists);
    return (pl_err_code(e) == PL_E_REPLICA_LIMIT && awaits) ||
           (pl_err_code(e) == PL_E_REPLICA_DECLARATION && (awaits || c->creating));
}

static void explain_failure(struct pl_left *out, const struct pl_custody *c, struct pl_action a)
{
    out->failed = a.kind == PL_DO_CHOOSE ? PL_DO_TRANSFER : a.kind;
    const struct pl_failure *f = &c->failure[out->failed];
    out->error = f->error ? f->error : PL_FAIL(KEYS_SOME);
    out->approvable = f->error && f->diagnosis.approvable;
    snprintf(out->text, sizeof(out->text), "%s", f->error ? f->detail : "");
    if (!is_outage_of_target(c, out->error))
        return;
    out->error = c->plan.insists ? PL_FAIL(REPLICA_FEW) : pl_for_now(out->error);
    snprintf(out->text, sizeof(out->text),
             "a vault that was sent a replica does not answer, and only an owner can replace it");
}

/* What the plan would try again, if it did not know of the failures, is what they have left. */
bool pl_custody_left(struct pl_left *out, struct pl_custody *c, enum pl_plan_part part)
{
    struct pl_plan *p = &c->plan;
    PL_EACH_COPY(copy, p) {
        pl_location_of(c, copy)->failed = copy->failed;
        copy->failed = 0;
    }
    const struct pl_action a = pl_plan_part(p, part);
    PL_EACH_COPY(copy, p)
        copy->failed = pl_location_of(c, copy)->failed;
    *out = (struct pl_left){.obstacle = a.obstacle, .at = a.at};
    if (a.kind)
        explain_failure(out, c, a);
    else if (a.obstacle)
        explain_obstacle(out, c, a);
    return a.kind || a.obstacle;
}

pl_err pl_left_fail(const struct pl_left *left)
{
    struct pl_diagnosis diagnosis = pl_failure_diagnosis(left->error);
    diagnosis.approvable = left->approvable;
    return pl_failure_set(left->error, left->text, diagnosis);
}

pl_err pl_custody_outcome(struct pl_custody *c, unsigned parts)
{
    struct pl_left left;
    for (unsigned part = 0; part < PL_PLAN_PARTS; part++)
        if ((parts >> part & 1) && pl_custody_left(&left, c, part))
            return pl_left_fail(&left);
    return PL_OK;
}
