/* The summary of requests. Requests for keys share a paragraph only if everything that it says,
 * apart from the keys' names and the times, is the same for each of them. */
#include "private/summary.h"
#include "client/approvals/approval.h"
#include "client/approvals/roster_display.h"
#include "client/approvals/summary_policy.h"
#include "client/shares/given.h"
#include "platform/name.h"
#include "policy/params.h"
#include "private/roster_warnings.h"

#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { TEXT_MAX = 64 << 20, LABEL_COLUMNS = 11, LINE_COLUMNS = 100, LONG_LIST = 50 };

struct row {
    const struct pl_approval *request;
    bool retired, for_scripts;
    size_t index;       /* in the caller's list */
    uint8_t digest[32]; /* of its paragraph */
};

/* The rows that share a paragraph. */
struct group {
    const struct row *row;
    size_t n;
};

static const struct pl_approval_info *info_of(const struct row *row)
{
    return &row->request->content->info;
}

/* ---- Operations ------------------------------------------------------------------------------ */

/* An operation without a row is shown in the words of the signed display. */
static const struct {
    const char *verb, *effect;
} acts[PL_OP_COUNT] = {
    [PL_OP_EXPORT] = {"export", "The requester would then have the secret itself, for good."},
    [PL_OP_SIGN] = {"sign with", NULL},
    [PL_OP_VERIFY] = {"verify a signature with", NULL},
    [PL_OP_WRAP] = {"encrypt with", NULL},
    [PL_OP_UNWRAP] = {"decrypt with", "The requester would then have the plaintext."},
    [PL_OP_MAC] = {"compute a MAC with", NULL},
    [PL_OP_MAC_VERIFY] = {"verify a MAC with", NULL},
    [PL_OP_DERIVE] = {"derive a key from", NULL},
    [PL_OP_AGREE] = {"agree on a secret with", "The requester would then have the shared secret."},
    [PL_OP_DESCRIBE] = {"read the metadata of", NULL},
    [PL_OP_READ_POLICY] = {"read the policy of", NULL},
    [PL_OP_UPDATE_POLICY] = {"change the policy of", NULL},
    [PL_OP_PROMOTE] = {"admit a new build to", NULL},
    [PL_OP_RETIRE] = {"retire a build of", NULL},
    [PL_OP_ROTATE] = {"rotate", NULL},
    [PL_OP_REPLICATE] = {"replicate", "Another vault would then have a copy."},
    [PL_OP_HAND_OVER] = {"hand over", "Other vaults could then have copies or shares."},
    [PL_OP_FREEZE] = {"freeze", "Nobody can use a frozen key until it is unfrozen."},
    [PL_OP_UNFREEZE] = {"unfreeze", NULL},
    [PL_OP_DELETE] = {"delete", "Nobody can use a deleted key. It can be restored for seven days."},
    [PL_OP_RESTORE] = {"restore", "A restored key is frozen, and can then be unfrozen."},
    [PL_OP_DESTROY] = {"destroy", "This CANNOT BE UNDONE."},
};

/* The mark that the request adds at any vault. The statement signs it, so it confirms the name. */
static enum pl_given_mark added_mark(const struct pl_approval *a)
{
    const struct pl_approval_file *f = &a->content->file;
    enum pl_given_mark worst = PL_GIVEN_UNMARKED;
    for (size_t i = 0; i < f->vaults; i++) {
        const enum pl_given_mark mark =
            pl_given_mark_added(a->crypto, f->at[i].policy, f->at[i].next, a->content->info.key);
        worst = mark > worst ? mark : worst;
    }
    return worst;
}

static void put_gift(struct pl_wr *w, const struct pl_approval *a)
{
    const enum pl_given_mark mark = added_mark(a);
    if (mark == PL_GIVEN_THIS)
        pl_display_line(w, "  The application would then trust it. Whoever stored it knows its "
                           "value, which you cannot check.");
    if (mark == PL_GIVEN_OTHER)
        pl_display_line(w, "  WARNING: an application would then take it for a secret of ANOTHER "
                           "NAME, which this request does not show.");
}

/* Whether the request gives the secret its standard policy at every vault. */
static bool is_standard_gift(const struct pl_approval *a)
{
    const struct pl_approval_file *f = &a->content->file;
    if (added_mark(a) != PL_GIVEN_THIS)
        return false;
    for (size_t i = 0; i < f->vaults; i++)
        if (!f->at[i].next ||
            !pl_given_is_standard(a->crypto, a->team, f->at[i].next, a->content->info.key))
            return false;
    return true;
}

static void put_effect_at(struct pl_wr *w, const struct row *row, size_t vault)
{
    const struct pl_approval *a = row->request;
    const struct pl_approval_seat *at = &a->content->file.at[vault];
    const bool is_promotion = at->next && at->act.op == PL_OP_PROMOTE;
    if (is_promotion && !row->for_scripts && pl_summarise_promotion(w, at->policy, at->next))
        return;
    if (at->next && !row->for_scripts)
        pl_warn_of_key_loss(w, at->policy, at->next);
    if (at->next)
        pl_summarise_change(w, at->policy, at->next, a->team, !row->for_scripts);
    else if (at->act.op == PL_OP_UNFREEZE)
        pl_summarise_thaw(w, at->policy, a->team, !row->for_scripts);
}

/* The vaults' policies may differ where the signed display is silent, so each one is read. */
static void put_effects(struct pl_wr *w, const struct row *row)
{
    const struct pl_approval_file *f = &row->request->content->file;
    struct pl_wr text[PL_STATEMENT_TARGETS] = {0};
    size_t first[PL_STATEMENT_TARGETS] = {0}; /* the first vault with the same effect */
    bool differ = false;
    for (size_t i = 0; i < f->vaults; i++) {
        text[i] = pl_wr_heap(TEXT_MAX);
        put_effect_at(&text[i], row, i);
        w->bad |= text[i].bad;
        while (!pl_span_eq(pl_wr_span(&text[first[i]]), pl_wr_span(&text[i])))
            first[i]++;
        differ |= first[i] != 0;
    }
    for (size_t i = 0; i < f->vaults; i++) {
        if (first[i] == i && text[i].n) {
            if (differ)
                pl_display_line(w, "The vaults' policies DIFFER. At %.16s and those like it:",
                                pl_hex32(f->at[i].act.vault_id).text);
            pl_wr_u8(w, '\n');
            pl_wr_bytes(w, pl_wr_span(&text[i]));
        }
        pl_wr_free(&text[i]);
    }
}

/* Opening the file has verified these lines. */
static void put_items(struct pl_wr *w, struct pl_span document)
{
    char line[PL_BATCH_LINE];
    struct pl_json j;
    size_t n = 0;
    pl_json_at(&j, document, "items");
    for (pl_json_array(&j); pl_json_item(&j) && pl_json_str(&j, line, sizeof(line), 1, NULL);)
        pl_display_line(w, "item %-5zu %s", ++n, line);
}

/* The oldest usable version if the request only sets that, and otherwise NULL. */
static const char *oldest_version(const struct row *row)
{
    static const char start[] = "retire the versions below ";
    const struct pl_act *act = &row->request->content->file.at[0].act;
    if (row->for_scripts || act->op != PL_OP_ROTATE ||
        strncmp(act->params.summary, start, strlen(start)) != 0)
        return NULL;
    const char *number = act->params.summary + strlen(start);
    return *number && !number[strspn(number, "0123456789")] ? number : NULL;
}

/* A reshare needs the permission for a hand-over, so only its parameters tell the two apart. */
static bool is_reshare(const struct row *row)
{
    const struct pl_act *act = &row->request->content->file.at[0].act;
    return !row->for_scripts && act->op == PL_OP_HAND_OVER && pl_params_are_reshare(&act->params);
}

/* The length of the parameters without the digests at their end, which only programs can check. */
static int readable_length(const struct pl_act *act)
{
    static const char label[] = ", parameter digest ";
    const char *text = act->params.summary;
    const size_t n = strlen(text), tail = strlen(label) + 2 * sizeof(act->params.document_sha256);
    if (pl_op_is_use(act->op) && pl_params_are_batch(&act->params))
        return (int)strcspn(text, ",");
    return (int)(n > tail && strncmp(text + n - tail, label, strlen(label)) == 0 ? n - tail : n);
}

static void put_parameters(struct pl_wr *w, const struct row *row)
{
    const struct pl_approval_content *c = row->request->content;
    const struct pl_act *act = &c->file.at[0].act;
    const struct pl_span document = pl_span_of(c->info.document);
    if (oldest_version(row))
        return;
    if (*act->params.summary)
        pl_display_line(w, "with       %.*s", row->for_scripts ? INT_MAX : readable_length(act),
                        act->params.summary);
    else if (pl_op_row(act->op)->binds == PL_BINDS_TARGET)
        pl_display_line(w, "goes       to vault %s", pl_hex32(act->params.to_vault).text);
    if (*c->info.signs)
        pl_display_line(w, "signs      %s", c->info.signs);
    if (pl_op_is_use(act->op))
        put_items(w, document);
    if (act->op == PL_OP_REVOKE) /* the display names the proposal only by its digest */
        pl_display_line(w, "proposal   %.*s", (int)document.n, (const char *)document.p);
    if (act->op == PL_OP_ROTATE && strstr(act->params.summary, "the versions below"))
        pl_display_line(w, "note       any retired version that is not below this one becomes "
                           "USABLE again");
    /* See pl_hsm_key_check_provenance(). */
    if (act->op == PL_OP_UPDATE_POLICY && pl_policy_names_team(c->file.at[0].policy))
        pl_display_line(w, "note       %s",
                        row->for_scripts ? "agents take this approval as the quorum's acceptance "
                                           "of the key, whoever created it"
                                         : "agents will then trust this key, even if one member "
                                           "created it alone");
}

/* Appends " sign with and rotate". Reading metadata is named only if it is all. */
static bool put_verbs(struct pl_wr *w, uint64_t ops)
{
    for (enum pl_op op = PL_OP_NONE + 1; op < PL_OP_COUNT; op++)
        ops &= pl_op_row(op)->event == PL_EVENT_LOOK ? ~PL_OP_BIT(op) : UINT64_MAX;
    pl_wr_str(w, ops ? " " : " inspect");
    for (enum pl_op op = PL_OP_NONE + 1; op < PL_OP_COUNT; op++) {
        if (!(ops & PL_OP_BIT(op)))
            continue;
        if (!acts[op].verb)
            return false;
        ops &= ~PL_OP_BIT(op);
        pl_wr_str(w, acts[op].verb);
        pl_wr_str(w, !ops ? "" : ops & (ops - 1) ? ", " : " and ");
    }
    return true;
}

/* Appends "let ci sign with" if the request only gives one right, and the same at every vault. */
static bool put_grant(struct pl_wr *w, const struct pl_approval *a)
{
    const struct pl_approval_file *f = &a->content->file;
    struct pl_wr first PL_CLEANUP(pl_wr_free) = pl_wr_heap(TEXT_MAX);
    for (size_t i = 0; i < f->vaults; i++) {
        struct pl_wr other PL_CLEANUP(pl_wr_free) = pl_wr_heap(TEXT_MAX),
                           *out = i ? &other : &first;
        pl_wr_str(out, "let ");
        const uint64_t ops =
            f->at[i].next ? pl_put_grantees(out, f->at[i].policy, f->at[i].next, a->team) : 0;
        if (!ops || !put_verbs(out, ops) || out->bad ||
            !pl_span_eq(pl_wr_span(out), pl_wr_span(&first)))
            return false;
    }
    pl_wr_bytes(w, pl_wr_span(&first));
    return true;
}

/* The words between the requester and the keys. */
static void put_wish(struct pl_wr *w, const struct row *row)
{
    const enum pl_op op = row->request->content->file.statement.op;
    const char *oldest = oldest_version(row);
    if (!acts[op].verb) {
        pl_wr_all(w, (const char *const[]){" asks for `", info_of(row)->op, "` on ", NULL});
        return;
    }
    pl_wr_str(w, " asks to ");
    if (oldest && strcmp(oldest, "1") == 0)
        pl_wr_str(w, "REVIVE all retired versions of");
    else if (oldest)
        pl_wr_all(w, (const char *const[]){"retire the versions below ", oldest,
                                           ", and to revive any other retired ones, of", NULL});
    else if (is_reshare(row))
        pl_wr_str(w, "reshare");
    else if (row->for_scripts || op != PL_OP_UPDATE_POLICY || !put_grant(w, row->request))
        pl_wr_str(w, acts[op].verb);
    pl_wr_u8(w, ' ');
}

/* ---- People and their claims ----------------------------------------------------------------- */

static void put_client(struct pl_wr *w, const uint8_t spki_sha256[static 32])
{
    pl_wr_str(w, "The client with key ");
    pl_wr_str(w, pl_hex32(spki_sha256).text);
}

static void put_requester(struct pl_wr *w, const struct pl_approval *a)
{
    const uint8_t *key = a->content->info.requester;
    const struct pl_roster_member *member = pl_roster_by_key(a->team, key);
    if (member)
        pl_wr_str(w, member->name);
    else
        put_client(w, key);
}

/* With a roster, a member has the name that it gives them. */
static void put_signature(struct pl_wr *w, const struct pl_approval_signature *s,
                          const struct pl_roster *roster)
{
    const struct pl_roster_member *who =
        roster ? pl_roster_by_credential(roster, s->authenticator) : NULL;
    const char *name = who ? who->name : s->principal;
    if (s->error != PL_OK)
        pl_display_line(w, "approved   NOT PROVED by %s", pl_error_name(s->error));
    else if (s->iss[0])
        pl_display_line(w, "claimed    %s of %s, by a token that the vaults will verify", s->sub,
                        s->iss);
    else
        pl_display_line(w, "approved   %s %.16s%s%s", s->form, pl_hex32(s->authenticator).text,
                        *name ? "  " : "", name);
}

static void put_claim(struct pl_wr *w, const char *label, const char *text)
{
    if (!*text)
        return;
    pl_display_line(w, "%-11sthe requester claims: ", label);
    pl_put_safe_text(w, text);
}

static void put_claims_and_signatures(struct pl_wr *w, const struct row *row)
{
    const struct pl_approval_content *c = row->request->content;
    put_claim(w, "reason", c->info.reason);
    put_claim(w, "file", c->info.file_name);
    for (size_t i = 0; i < c->info.signatures; i++)
        put_signature(w, &c->signature[i], row->for_scripts ? NULL : row->request->team);
}

/* ---- Rosters --------------------------------------------------------------------------------- */

/* Only the roster in force names the first signer, since the new one could give a stranger any
 * name. */
static void put_first_signer(struct pl_wr *w, const struct pl_approval *a)
{
    const struct pl_roster_request *r = &a->content->roster;
    const bool is_signed = a->content->info.signatures > 0;
    const struct pl_roster_member *who = is_signed ? pl_roster_signer(r->next, 0, a->team) : NULL;
    if (who)
        pl_wr_str(w, who->name);
    else if (is_signed)
        put_client(w, a->content->signature[0].authenticator);
    else
        pl_wr_str(w, "Somebody who has NOT SIGNED the request");
}

static bool has_seen_the_rest(const struct pl_approval *a, const uint8_t *reader)
{
    const struct pl_roster_member *who = reader ? pl_roster_by_key(a->team, reader) : NULL;
    return who && who->admin_bit;
}

static void put_intention(struct pl_wr *w, const struct pl_approval *a, const uint8_t *reader)
{
    put_first_signer(w, a);
    pl_wr_str(w, " asks");
    w->bad |= pl_roster_intention(w, a->crypto, &a->content->roster,
                                  has_seen_the_rest(a, reader)) != PL_OK;
}

/* The first line of the summary. */
static void put_roster_heading(struct pl_wr *w, const struct row *row)
{
    const size_t start = w->n;
    if (row->for_scripts) {
        put_first_signer(w, row->request);
        pl_wr_str(w, " asks to change the team's roster.");
        return;
    }
    put_intention(w, row->request, NULL);
    const uint8_t *end = w->bad ? NULL : memchr(w->p + start, '\n', w->n - start);
    if (end)
        w->n = (size_t)(end - w->p);
}

/* A signer whom neither roster knows is named by their key. */
static void put_roster_signers(struct pl_wr *w, const struct pl_approval_content *c)
{
    for (size_t i = 0; i < c->info.signatures; i++) {
        const struct pl_approval_signature *s = &c->signature[i];
        const char *slash = strchr(s->principal, '/');
        pl_wr_str(w, i ? ", " : "; signed so far by ");
        if (slash)
            pl_display_text(w, pl_span_str(slash + 1));
        else
            pl_wr_all(w, (const char *const[]){"the ", s->form, " ",
                                               pl_short_id_of(s->authenticator).text, NULL});
        pl_wr_str(w, s->error == PL_OK ? "" : " (NOT PROVED)");
    }
}

static void put_roster(struct pl_wr *w, const struct pl_approval *a, const uint8_t *reader)
{
    const struct pl_roster_request *r = &a->content->roster;
    put_intention(w, a, reader);
    pl_roster_warnings(w, a, reader);
    put_claim(w, "reason", a->content->info.reason);
    pl_display_line(w, "roster     %llu of the team %s (%.16s), proposed at %s",
                    (unsigned long long)r->next->m.serial, r->current->m.name,
                    pl_hex32(r->current->team).text, pl_date(r->next->m.date).text);
    put_roster_signers(w, a->content);
    pl_display_line(w, "code       %s", a->content->info.code);
}

static void put_roster_for_scripts(struct pl_wr *w, const struct row *row, const uint8_t *reader)
{
    const struct pl_approval *a = row->request;
    put_roster_heading(w, row);
    w->bad |=
        pl_roster_summary(w, a->crypto, &a->content->roster, has_seen_the_rest(a, reader)) != PL_OK;
    pl_roster_warnings(w, a, reader);
    put_claims_and_signatures(w, row);
    pl_display_line(w, "code       %s", a->content->info.code);
}

pl_err pl_roster_change_summary(struct pl_hsm_result **out, const struct pl_approval *request)
{
    struct pl_wr w PL_CLEANUP(pl_wr_free) = pl_wr_heap(TEXT_MAX);
    *out = NULL;
    pl_wr_str(&w, "You ask");
    PL_TRY(pl_roster_intention(&w, request->crypto, &request->content->roster, true));
    return pl_result_of(out, &w, 0);
}

/* ---- Paragraphs ------------------------------------------------------------------------------ */

static bool is_gift(struct group g)
{
    return g.n == 1 && added_mark(g.row->request) == PL_GIVEN_THIS;
}

static void put_heading(struct pl_wr *w, struct group g)
{
    char text[PL_HSM_NAME_MAX + 64], name[PL_HSM_NAME_MAX + 1];
    const struct pl_approval *a = g.row->request;
    const char *plural = g.n == 1 ? "" : "s";
    if (a->content->roster.next) {
        put_roster_heading(w, g.row);
        return;
    }
    put_requester(w, a);
    if (is_gift(g)) {
        const char *full = pl_team_key_name(name, info_of(g.row)->key), *slash = strchr(full, '/');
        (void)snprintf(text, sizeof(text), " asks to give the application %.*s the secret %s.",
                       (int)(slash - full), full, slash + 1);
        pl_put_safe_text(w, text);
        return;
    }
    put_wish(w, g.row);
    if (g.row->retired)
        (void)snprintf(text, sizeof(text), "%zu set%s of retired shares.", g.n, plural);
    else if (!*a->known_key)
        (void)snprintf(text, sizeof(text), "%zu key%s whose name%s NOT VERIFIED.", g.n, plural,
                       g.n == 1 ? " is" : "s are");
    else if (g.n == 1)
        (void)snprintf(text, sizeof(text), "the key %s.", pl_team_key_name(name, a->known_key));
    else
        (void)snprintf(text, sizeof(text), "%zu keys.", g.n);
    pl_put_safe_text(w, text);
}

/* An unverified name is any text, so it is quoted and cannot end its quotation. */
static void put_name(struct pl_wr *w, const struct row *row)
{
    char buffer[PL_HSM_NAME_MAX + 1];
    const struct pl_approval_info *info = info_of(row);
    const char *quote = *info->known_key ? "" : "\"";
    pl_wr_str(w, quote);
    const size_t start = w->n;
    pl_put_safe_text(w, pl_team_key_name(buffer, *info->known_key ? info->known_key : info->key));
    for (size_t i = start; i < w->n; i++)
        w->p[i] = w->p[i] == '"' ? '\'' : w->p[i];
    pl_wr_str(w, quote);
}

static void put_names(struct pl_wr *w, struct group g)
{
    pl_display_line(w, "%-*s", LABEL_COLUMNS, g.n == 1 ? "key" : "keys");
    for (size_t i = 0, line = w->n; i < g.n; i++) {
        if (i && LABEL_COLUMNS + w->n - line + strlen(info_of(&g.row[i])->key) > LINE_COLUMNS) {
            pl_display_line(w, "%*s", LABEL_COLUMNS, "");
            line = w->n;
        } else if (i) {
            pl_wr_u8(w, ' ');
        }
        put_name(w, &g.row[i]);
        pl_wr_u8(w, ',');
    }
    pl_wr_str(w, *info_of(g.row)->known_key ? " as verified by your folder"
                                            : " as named by the requester; NOT VERIFIED");
}

static void put_body(struct pl_wr *w, const struct row *row)
{
    const struct pl_approval *a = row->request;
    const enum pl_op op = a->content->file.statement.op;
    if (!acts[op].verb)
        pl_display_line(w, "  %s", a->content->info.display);
    if (is_reshare(row))
        pl_display_line(w, "  The vaults below would then have new shares of the same key.");
    else if (acts[op].effect)
        pl_display_line(w, "  %s", acts[op].effect);
    put_gift(w, a);
    if (!row->for_scripts && is_standard_gift(a))
        pl_display_line(w, "  Only that application's listed builds could then read it, under the "
                           "standard policy for a given secret.");
    else
        put_effects(w, row);
    put_parameters(w, row);
    put_claims_and_signatures(w, row);
}

static void put_paragraph(struct pl_wr *w, struct group g, const struct pl_summary_spec *spec)
{
    int64_t expires_s = 0;
    if (g.row->request->content->roster.next) {
        if (spec->for_scripts)
            put_roster_for_scripts(w, g.row, spec->reader);
        else
            put_roster(w, g.row->request, spec->reader);
        return;
    }
    put_heading(w, g);
    if (!is_gift(g))
        put_names(w, g);
    put_body(w, g.row);
    for (const struct row *row = g.row; row < g.row + g.n; row++)
        expires_s = info_of(row)->expires_s > expires_s ? info_of(row)->expires_s : expires_s;
    pl_display_line(w, "expires    %s", pl_date(expires_s).text);
    if (spec->requests == 1)
        pl_display_line(w, "code       %s", info_of(g.row)->code);
}

/* ---- Grouping -------------------------------------------------------------------------------- */

static pl_err digest_paragraph(struct row *row)
{
    struct pl_wr w PL_CLEANUP(pl_wr_free) = pl_wr_heap(TEXT_MAX);
    const struct pl_approval *a = row->request;
    const struct pl_approval_info *info = info_of(row);
    pl_wr_bytes(&w, a->content->roster.next ? PL_ARR(info->challenge) : PL_ARR(info->requester));
    pl_wr_u8(&w, (uint8_t)a->content->file.statement.op);
    pl_wr_u8(&w, *info->known_key != '\0');
    pl_wr_u8(&w, row->retired);
    if (a->content->roster.next) {
        pl_wr_be64(&w, row->index); /* it shares its paragraph with no other */
    } else {
        pl_wr_str(&w, a->content->file.at[0].act.params.summary);
        put_wish(&w, row);
        put_body(&w, row);
    }
    PL_TRY(pl_wr_end(&w));
    return pl_sha256_one(a->crypto, row->digest, pl_wr_span(&w));
}

static int by_paragraph_and_name(const void *a, const void *b)
{
    const struct row *x = a, *y = b;
    const int order = memcmp(x->digest, y->digest, sizeof(x->digest));
    return order ? order : strcmp(info_of(x)->key, info_of(y)->key);
}

/* The smallest groups come last, where they stay on the screen. */
static int by_size(const void *a, const void *b)
{
    const struct group *x = a, *y = b;
    if (x->n != y->n)
        return x->n > y->n ? -1 : 1;
    return (x->row->index > y->row->index) - (x->row->index < y->row->index);
}

/* Returns the number of groups. */
static size_t divide(struct group *out, struct row *row, size_t rows)
{
    size_t n = 0;
    qsort(row, rows, sizeof(*row), by_paragraph_and_name);
    for (size_t i = 0; i < rows; i++) {
        if (i == 0 || memcmp(row[i].digest, row[i - 1].digest, sizeof(row->digest)) != 0)
            out[n++].row = &row[i];
        out[n - 1].n++;
    }
    qsort(out, n, sizeof(*out), by_size);
    return n;
}

pl_err pl_approvals_summary(struct pl_hsm_result **out, const struct pl_summary_spec *spec)
{
    struct pl_wr w PL_CLEANUP(pl_wr_free) = pl_wr_heap(TEXT_MAX);
    struct row *row PL_CLEANUP(pl_heap_cleanup) = calloc(spec->requests + 1, sizeof(*row));
    struct group *group PL_CLEANUP(pl_heap_cleanup) = calloc(spec->requests + 1, sizeof(*group));
    *out = NULL;
    PL_REQUIRE(row && group, NO_MEMORY);
    for (size_t i = 0; i < spec->requests; i++) {
        row[i] = (struct row){.request = spec->request[i],
                              .retired = spec->retired && spec->retired[i],
                              .for_scripts = spec->for_scripts,
                              .index = i};
        PL_TRY(digest_paragraph(&row[i]));
    }
    const size_t groups = divide(group, row, spec->requests);
    for (size_t i = 0; i < groups; i++) {
        pl_wr_str(&w, i ? "\n" : "");
        put_paragraph(&w, group[i], spec);
        pl_wr_u8(&w, '\n');
    }
    const bool recaps = groups > 1 || spec->requests > LONG_LIST;
    if (recaps)
        pl_display_line(&w, "In short:");
    for (size_t i = 0; recaps && i < groups; i++) {
        pl_wr_u8(&w, '\n');
        put_heading(&w, group[i]);
    }
    pl_wr_str(&w, recaps ? "\n" : "");
    return pl_result_of(out, &w, 0);
}
