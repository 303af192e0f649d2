#include "client/hsm/compat/older.h"
#include "api/api.h"

#include <string.h>

enum { SHORT_ID_BYTES = 4, SHORT_ID_DIGITS = 2 * SHORT_ID_BYTES };

static enum pl_api_cause cause_in(enum pl_code code, const char *detail, bool has_pointer)
{
    if (strcmp(detail, PL_PHRASE_GENERATION_AWAITED) == 0)
        return PL_API_CAUSE_GENERATION_AWAITED;
    if (strcmp(detail, PL_PHRASE_GENERATION_STALE) == 0)
        return PL_API_CAUSE_GENERATION_STALE;
    if (code != PL_E_STATE && code != PL_E_DENIED)
        return 0;
    if (strncmp(detail, PL_PHRASE_PREPARED, strlen(PL_PHRASE_PREPARED)) == 0)
        return PL_API_CAUSE_PREPARED;
    if (code == PL_E_STATE)
        return strstr(detail, PL_PHRASE_HANDED_OVER) ? PL_API_CAUSE_HANDED_OVER : 0;
    if (strcmp(detail, PL_PHRASE_HIDDEN) == 0)
        return PL_API_CAUSE_HIDDEN;
    return strcmp(detail, PL_PHRASE_ABSENT) == 0 && !has_pointer ? PL_API_CAUSE_ABSENT : 0;
}

static void find_culprit(struct pl_diagnosis *out, const char *detail)
{
    const char *phrase = strstr(detail, PL_PHRASE_CULPRIT);
    const char *id = phrase ? phrase + strlen(PL_PHRASE_CULPRIT) : "";
    const struct pl_span digits = pl_span(id, strnlen(id, SHORT_ID_DIGITS));
    const bool named =
        digits.n == SHORT_ID_DIGITS && pl_unhex(out->culprit, SHORT_ID_BYTES, digits) == PL_OK;
    out->culprit_bytes = named ? SHORT_ID_BYTES : 0;
}

/* Such a vault names only the first unmet condition, so approvals that come later are missed. */
void pl_older_diagnose(struct pl_diagnosis *out, const struct pl_api_problem *p)
{
    const enum pl_code code = pl_api_code_of(pl_span_str(p->code));
    const char *detail = p->has_detail ? p->detail : "";
    out->cause = cause_in(code, detail, p->has_pointer && *p->pointer);
    out->approvable = code == PL_E_DENIED && strstr(detail, PL_PHRASE_APPROVAL);
    out->predates_route = code == PL_E_NO_ROUTE;
    find_culprit(out, detail);
}

bool pl_older_lacks(pl_err e, enum pl_novelty novelty)
{
    static const enum pl_code refusal[] = {[PL_NEW_MEMBER] = PL_E_JSON_UNKNOWN,
                                           [PL_NEW_LENGTH] = PL_E_JSON_LENGTH,
                                           [PL_NEW_QUERY] = PL_E_PATH_QUERY,
                                           [PL_NEW_ROUTE] = PL_E_NO_ROUTE,
                                           [PL_NEW_CALLER] = PL_E_DENIED};
    return pl_err_code(e) == refusal[novelty];
}
