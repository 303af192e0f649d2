/* A customer's folder. It is a sole owner's folder whose anchor is fixed when it joins. */
#include "client/change.h"
#include "client/customers/customer.h"
#include "client/hsm/hsm.h"
#include "client/vault_list/team.h"
#include "platform/input/input.h"
#include "policy/customer.h"
#include "private/cleanup.h"
#include "private/founding.h"

#include <string.h>

bool pl_customer_is_folder(const char *folder)
{
    return folder && pl_hsm_has_file(folder, PL_CUSTOMER_FILE);
}

/* Either may have been reformatted. */
static bool has_typ(struct pl_bytes file, const char *quoted)
{
    struct pl_wr text PL_CLEANUP(pl_wr_free) = pl_wr_heap(file.n + 1);
    pl_wr_bytes(&text, pl_span_of(file));
    pl_input_canonical(&text);
    return pl_span_is(pl_json_member(pl_wr_span(&text), "typ"), quoted);
}

bool pl_is_customer_anchor(struct pl_bytes text) { return has_typ(text, PL_CUSTOMER_ANCHOR_TYP); }

bool pl_is_customer_invitation(struct pl_bytes text)
{
    return has_typ(text, "\"" PL_CUSTOMER_INVITATION_TYP "\"");
}

/* ---- The anchor ------------------------------------------------------------------------------ */

void pl_stored_anchor_free(struct pl_stored_anchor *s)
{
    pl_wr_free(&s->text);
    pl_parsed_free(&s->memory);
}

pl_err pl_stored_anchor_read(struct pl_stored_anchor *out, const char *folder)
{
    struct pl_span line;
    PL_TRY(pl_folder_read_line(&line, &out->text, folder, PL_CUSTOMER_FILE));
    pl_input_canonical(&out->text);
    const pl_err e =
        pl_parse(&out->memory, PL_API_customer_anchor, &out->m, pl_wr_span(&out->text));
    return pl_hsm_explain(e, "%s%s is damaged; restore it from a copy of the anchor", folder,
                          PL_CUSTOMER_FILE);
}

pl_err pl_customer_anchor_text(struct pl_wr *out, const char *folder, unsigned k)
{
    struct pl_stored_anchor s PL_CLEANUP(pl_stored_anchor_free) = {0};
    PL_TRY(pl_stored_anchor_read(&s, folder));
    s.m.has_k |= k > 0;
    s.m.k = k ? k : s.m.k;
    return pl_api_write_customer_anchor(out, &s.m);
}

bool pl_customer_has_recovery_key(const char *folder)
{
    struct pl_stored_anchor s PL_CLEANUP(pl_stored_anchor_free) = {0};
    return pl_stored_anchor_read(&s, folder) == PL_OK && s.m.has_recovery;
}

pl_err pl_customer_folder_list(struct pl_vault_list **out, struct pl_crypto *c, const char *folder)
{
    struct pl_stored_anchor s PL_CLEANUP(pl_stored_anchor_free) = {0};
    char path[PL_HSM_PATH_SIZE];
    PL_TRY(pl_stored_anchor_read(&s, folder));
    PL_TRY(pl_team_chain_path(path, folder, s.m.team));
    return pl_hsm_explain(pl_team_list_load(out, c, s.m.team, path), "%s", path);
}

pl_err pl_customer_policy_parts(const char *folder, struct pl_hsm_result **out)
{
    struct pl_wr w PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_CUSTOMER_ANCHOR_BYTES);
    struct pl_stored_anchor s PL_CLEANUP(pl_stored_anchor_free) = {0};
    struct pl_jw j = pl_jw(&w);
    *out = NULL;
    pl_hsm_enter();
    PL_TRY(pl_stored_anchor_read(&s, folder));
    pl_jw_open(&j, '{');
    pl_jw_put_open(&j, "customer", '{');
    pl_jw_put_raw(&j, "acceptance", s.m.acceptance);
    pl_jw_put_hex(&j, "team", PL_ARR(s.m.team));
    pl_jw_close(&j, '}');
    pl_jw_put_raw(&j, "vault_profiles", s.m.vault_profiles);
    pl_jw_close(&j, '}');
    return pl_result_of(out, &w, 0);
}

pl_err pl_customer_check_policy(const char *folder, struct pl_bytes policy, const char *owner_name)
{
    struct pl_crypto *c PL_CLEANUP(pl_crypto_cleanup) = NULL;
    struct pl_stored_anchor s PL_CLEANUP(pl_stored_anchor_free) = {0};
    pl_hsm_enter();
    PL_TRY(pl_stored_anchor_read(&s, folder));
    PL_TRY(pl_crypto_new(&c));
    return pl_customer_check_template(c, &s.m, pl_span_of(policy), owner_name);
}

pl_err pl_customer_renew_policy(struct pl_wr *policy, const char *folder, const char *owner_name)
{
    struct pl_wr renewed PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_POLICY_BYTES);
    struct pl_stored_anchor s PL_CLEANUP(pl_stored_anchor_free) = {0};
    PL_TRY(pl_customer_check_policy(folder, pl_bytes_of(pl_wr_span(policy)), owner_name));
    PL_TRY(pl_stored_anchor_read(&s, folder));
    PL_TRY(pl_policy_with_acceptance(&renewed, pl_wr_span(policy), s.m.acceptance,
                                     s.m.vault_profiles));
    policy->n = 0;
    pl_wr_bytes(policy, pl_wr_span(&renewed));
    return pl_wr_end(policy);
}
