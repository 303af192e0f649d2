/* An approval as JSON. */
#include "client/approvals/approval.h"

#include <stdio.h>

enum { JSON_MAX = 16 << 20 };

static void put_signatures(struct pl_jw *j, const struct pl_approval_content *c)
{
    pl_jw_put_open(j, "approvals", '[');
    for (size_t i = 0; i < c->info.signatures; i++) {
        const struct pl_approval_signature *s = &c->signature[i];
        pl_jw_open(j, '{');
        pl_jw_put_hex(j, "authenticator", pl_span(s->authenticator, 32));
        pl_put_text(j, "error", s->error == PL_OK ? "" : pl_error_name(s->error));
        pl_put_text(j, "form", s->form);
        pl_put_text(j, "iss", s->iss[0] ? s->iss : NULL);
        pl_put_text(j, "principal", s->principal[0] ? s->principal : NULL);
        pl_put_text(j, "sub", s->sub[0] ? s->sub : NULL);
        pl_jw_close(j, '}');
    }
    pl_jw_close(j, ']');
}

/* Those that `known` has too are left out. */
static void put_team_passkeys(struct pl_jw *j, const struct pl_roster *r,
                              const struct pl_roster *known)
{
    char name[PL_POLICY_NAME + sizeof("team/")];
    for (size_t i = 0; r && i < r->m.passkeys.n; i++) {
        const struct pl_api_team_passkey *k = &r->m.passkeys.v[i];
        if (known && pl_roster_has_passkey(known, k))
            continue;
        (void)snprintf(name, sizeof(name), "team/%s", k->member);
        pl_jw_open(j, '{');
        pl_jw_put_b64u(j, "credential_id", k->credential_id);
        pl_jw_put_open(j, "origins", '[');
        for (size_t n = 0; n < k->origins.n; n++)
            pl_jw_str(j, k->origins.v[n]);
        pl_jw_close(j, ']');
        pl_put_text(j, "principal", name);
        pl_put_text(j, "rp_id", k->rp_id);
        pl_jw_close(j, '}');
    }
}

/* What a page needs for `rpId` and `allowCredentials`. */
static void put_passkeys(struct pl_jw *j, const struct pl_approval *a)
{
    const struct pl_policy *p = a->content->file.at[0].policy;
    pl_jw_put_open(j, "passkeys", '[');
    if (!p || pl_policy_names_team(p))
        put_team_passkeys(j, a->team, NULL);
    put_team_passkeys(j, a->content->roster.next, a->team);
    for (size_t i = 0; p && i < pl_policy_principals(p); i++) {
        const struct pl_principal *who = pl_policy_principal(p, i);
        if (who->kind != PL_KIND_PASSKEY)
            continue;
        const struct pl_span text = pl_principal_json(p, who);
        pl_jw_open(j, '{');
        pl_put_json(j, "credential_id", pl_bytes_of(pl_json_member(text, "credential_id")));
        pl_put_json(j, "origins", pl_bytes_of(pl_json_member(text, "origins")));
        pl_put_text(j, "principal", pl_principal_ref(who).text);
        pl_put_json(j, "rp_id", pl_bytes_of(pl_json_member(text, "rp_id")));
        pl_jw_close(j, '}');
    }
    pl_jw_close(j, ']');
}

static void put_targets(struct pl_jw *j, const struct pl_approval_content *c)
{
    pl_jw_put_open(j, "vaults", '[');
    for (size_t i = 0; i < c->info.targets; i++) {
        const struct pl_approval_target *t = &c->target[i];
        pl_jw_open(j, '{');
        pl_jw_put_b64u(j, "handle", PL_ARR(t->handle));
        pl_jw_put_hex(j, "policy_sha256", pl_span(t->policy_sha256, 32));
        pl_jw_put_u64(j, "policy_version", t->policy_version);
        pl_jw_put_hex(j, "vault_id", pl_span(t->vault_id, 32));
        pl_jw_close(j, '}');
    }
    pl_jw_close(j, ']');
}

static void put_change(struct pl_jw *j, const struct pl_approval_file *f)
{
    struct pl_transition at[PL_STATEMENT_TARGETS] = {0};
    for (size_t i = 0; i < f->vaults; i++)
        at[i] = (struct pl_transition){f->at[i].act.vault_id, f->at[i].policy, f->at[i].next};
    pl_put_changes(j, at, f->vaults);
    if (f->statement.op == PL_OP_PROMOTE)
        pl_put_current(j, pl_policy_text(f->at[0].policy), f->m.document);
}

pl_err pl_approval_describe(const struct pl_approval *a, struct pl_hsm_result **out)
{
    struct pl_wr w PL_CLEANUP(pl_wr_free) = pl_wr_heap(JSON_MAX);
    const struct pl_approval_content *c = a->content;
    const struct pl_approval_info *info = &c->info;
    struct pl_jw j = pl_jw(&w);
    *out = NULL;
    pl_jw_open(&j, '{');
    put_signatures(&j, c);
    pl_put_text(&j, "challenge", info->nonce);
    put_change(&j, &c->file);
    pl_put_text(&j, "code", info->code);
    pl_put_text(&j, "display", info->display);
    pl_put_json(&j, "document", info->document);
    pl_jw_put_time(&j, "exp", info->expires_s);
    pl_put_text(&j, "known_key", *a->known_key ? a->known_key : NULL);
    pl_put_text(&j, "name", info->key);
    pl_put_text(&j, "op", info->op);
    put_passkeys(&j, a);
    pl_jw_put_hex(&j, "requester", pl_span(info->requester, 32));
    pl_put_text(&j, "reason", *info->reason ? info->reason : NULL);
    pl_put_text(&j, "file_name", *info->file_name ? info->file_name : NULL);
    pl_put_text(&j, "signs", info->signs[0] ? info->signs : NULL);
    pl_put_text(&j, "state", pl_approval_state(a));
    pl_jw_put_hex(&j, "statement_sha256", pl_span(info->challenge, 32));
    put_targets(&j, c);
    pl_jw_close(&j, '}');
    return pl_result_of(out, &w, 0);
}
