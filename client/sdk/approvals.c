/* The actions on approvals. A request travels as the text of its file. */
#include "client/sdk/manage.h"
#include "private/access.h"
#include "private/overtaken.h"
#include "private/signer_checks.h"

#include <string.h>

static void put_approval(struct pl_manage_call *c, const struct pl_approval *a)
{
    pl_jw_put_str(&c->json, "approval", pl_span_of(pl_approval_bytes(a)));
    pl_put_text(&c->json, "code", pl_approval_about(a)->code);
}

pl_err pl_manage_approval_request(struct pl_manage_call *c)
{
    struct pl_approval *a PL_CLEANUP(pl_approval_cleanup) = NULL;
    struct pl_request_spec spec = {.life_s = (int64_t)c->in.life_s, .reason = c->in.reason};
    uint8_t requester[PL_SHA256_BYTES];
    if (c->in.requester) {
        PL_TRY(pl_hsm_explain(pl_unhex(requester, sizeof(requester), pl_span_str(c->in.requester)),
                              "arguments/requester"));
        spec.requester = requester;
    }
    PL_TRY(pl_manage_plan(c, c->in.op));
    spec.op = pl_admin_planned(c->admin) ? NULL : c->in.op;
    PL_TRY(pl_admin_request(c->admin, &spec, &a));
    put_approval(c, a);
    return PL_OK;
}

/* A roster needs checks that only the command makes, such as those of the custodians' keys. */
static pl_err open_request(struct pl_approval **out, const struct pl_manage_call *c)
{
    PL_TRY(pl_approval_open(out, c->in.approval, strlen(c->in.approval)));
    if (pl_approval_about(*out)->targets == 0)
        return pl_hsm_explain(
            PL_FAIL(CALL_ARGUMENT),
            "this request changes the team, not a key; use `pleiad approval sign`");
    return c->hsm->folder ? pl_approval_resolve_key(*out, c->hsm) : PL_OK;
}

pl_err pl_manage_approval_show(struct pl_manage_call *c)
{
    struct pl_approval *a PL_CLEANUP(pl_approval_cleanup) = NULL;
    PL_TRY(open_request(&a, c));
    return pl_approval_describe(a, &c->result);
}

pl_err pl_manage_signer(const struct pl_signing_key **out, struct pl_manage_call *c)
{
    const struct pl_app *app = c->hsm->app; /* only its constant keys are read */
    const struct pl_signing_key *own = app->opened_client ? app->opened_client : app->opened_owner;
    *out = NULL;
    if (c->in.identity)
        PL_TRY(pl_signing_key_open(&c->named, c->in.identity));
    else if (!own)
        return pl_hsm_explain(PL_FAIL(CALL_ARGUMENT),
                              "this caller has no key to sign with; name one in `identity`");
    *out = c->named ? c->named : own;
    return PL_OK;
}

pl_err pl_manage_approval_sign(struct pl_manage_call *c)
{
    struct pl_approval *a PL_CLEANUP(pl_approval_cleanup) = NULL;
    const struct pl_signing_key *key;
    PL_TRY(open_request(&a, c));
    if (strcmp(pl_hex32(pl_approval_about(a)->challenge).text, c->in.seen) != 0)
        return pl_hsm_explain(
            PL_FAIL(APPROVAL_FILE),
            "`seen` is not this request's statement_sha256; read it with approval.show");
    PL_TRY(pl_signer_check(&a, 1, c->hsm, PL_CHECK_ALL));
    PL_TRY(pl_approval_check_overtaken(a, c->hsm));
    PL_TRY(pl_manage_signer(&key, c));
    PL_TRY(pl_approval_sign(a, key));
    put_approval(c, a);
    return PL_OK;
}
