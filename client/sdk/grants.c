/* The actions on a data owner's grants. A draft or grant is returned as the text of its file. */
#include "client/hsm/data_owner.h"
#include "client/sdk/manage.h"

#include <string.h>

static void put_grant(struct pl_manage_call *c, const struct pl_hsm_result *grant)
{
    pl_jw_put_str(&c->json, "grant", pl_result_span(grant));
}

pl_err pl_manage_grant_draft(struct pl_manage_call *c)
{
    struct pl_hsm_result *draft PL_CLEANUP(pl_result_cleanup) = NULL;
    struct pl_data_grant_spec spec = {.policy = c->in.policy,
                                      .previous = c->in.previous,
                                      .state = c->in.state,
                                      .owner = c->in.owner,
                                      .name = c->in.name,
                                      .type = c->in.type,
                                      .life_s = (int64_t)c->in.life_s};
    if (!spec.previous.n && !spec.owner.n)
        PL_TRY(pl_manage_signer(&spec.key, c));
    PL_TRY(pl_data_grant_draft(&draft, &spec));
    put_grant(c, draft);
    return PL_OK;
}

pl_err pl_manage_grant_show(struct pl_manage_call *c)
{
    return pl_data_grant_describe(&c->result, c->in.grant, c->in.previous);
}

static pl_err check_seen(const struct pl_manage_call *c)
{
    struct pl_data_grant draft PL_CLEANUP(pl_data_grant_free) = {0};
    struct pl_data_statement statement;
    PL_TRY(pl_data_grant_parse(&draft, pl_span_of(c->in.grant), "the draft"));
    PL_TRY(pl_data_owner_statement(&statement, draft.crypto, draft.policy));
    if (strcmp(pl_hex32(statement.sha256).text, c->in.seen) != 0)
        return pl_hsm_explain(
            PL_FAIL(CALL_ARGUMENT),
            "`seen` is not this draft's statement_sha256; read it with grant.show");
    return PL_OK;
}

static pl_err sign(struct pl_hsm_result **out, struct pl_manage_call *c)
{
    struct pl_parsed memory PL_CLEANUP(pl_parsed_free) = {0};
    const struct pl_signing_key *key;
    struct pl_api_assertion m;
    if (!c->in.assertion.n) {
        PL_TRY(pl_manage_signer(&key, c));
        return pl_data_grant_sign(out, c->in.grant, key);
    }
    PL_TRY(pl_hsm_explain(pl_parse(&memory, PL_API_assertion, &m, pl_span_of(c->in.assertion)),
                          "arguments/assertion"));
    const struct pl_passkey_assertion assertion = {
        pl_bytes_of(m.credential_id), pl_bytes_of(m.authenticator_data), pl_bytes_of(m.client_data),
        pl_bytes_of(m.signature)};
    return pl_data_grant_add_passkey(out, c->in.grant, &assertion);
}

pl_err pl_manage_grant_sign(struct pl_manage_call *c)
{
    struct pl_hsm_result *grant PL_CLEANUP(pl_result_cleanup) = NULL;
    PL_TRY(check_seen(c));
    PL_TRY(sign(&grant, c));
    put_grant(c, grant);
    return PL_OK;
}

pl_err pl_manage_grant_apply(struct pl_manage_call *c)
{
    size_t copies;
    PL_TRY(pl_data_grant_apply(c->hsm, c->in.grant, c->in.descriptor, &copies));
    pl_jw_put_u64(&c->json, "copies", copies);
    return PL_OK;
}
