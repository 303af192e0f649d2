#include "tools/approval_show.h"
#include "pleiad/team.h"
#include "policy/params.h"
#include "private/cleanup.h"
#include "tools/policy_diff.h"
#include "tools/seats.h"

#include <string.h>

/* Prints the signed sentence, with each change of policy on a line of its own. */
static void show_display(FILE *out, struct pl_span s)
{
    static const char *const begins[] = {" It WIDENS /", " It takes away /"};
    for (size_t i = 0; i < s.n; i++) {
        bool begin = false;
        for (size_t k = 0; k < 2; k++)
            begin |= s.n - i > strlen(begins[k]) && !memcmp(s.p + i, begins[k], strlen(begins[k]));
        (void)fputs(begin ? "\n " : "", out);
        (void)fputc(s.p[i], out);
    }
    (void)fputc('\n', out);
}

static void show_signature(FILE *out, const struct pl_approval_signature *s)
{
    char hex[65];
    pl_hex(hex, PL_ARR(s->authenticator));
    if (s->error != PL_OK)
        (void)fprintf(out, "approved   NOT PROVED by %s\n", pl_error_name(s->error));
    else if (s->iss[0])
        (void)fprintf(out, "claimed    %s of %s, by a token that the vaults will verify\n", s->sub,
                      s->iss);
    else
        (void)fprintf(out, "approved   %s %.16s%s%s\n", s->form, hex, s->principal[0] ? "  " : "",
                      s->principal);
}

/* Opening the file has verified these lines. */
static void show_items(FILE *out, struct pl_span document)
{
    const struct pl_span items = pl_json_member(document, "items");
    char line[PL_BATCH_LINE];
    struct pl_json j;
    size_t n = 0;
    if (items.n == 0)
        return;
    pl_json_init(&j, items);
    for (pl_json_array(&j); pl_json_item(&j) && pl_json_str(&j, line, sizeof(line), 1, NULL);)
        (void)fprintf(out, "item %-5zu %s\n", ++n, line);
}

static void show_claim(FILE *out, const char *label, const char *text)
{
    if (!*text)
        return;
    (void)fprintf(out, "%-11sthe requester claims: ", label);
    tool_put(out, text);
    (void)fputc('\n', out);
}

/* See pl_hsm_key_check_provenance(). */
static void show_acceptance(FILE *out, const struct pl_approval *a)
{
    const struct pl_approval_target *at = pl_approval_target_at(a, 0);
    if (at && pl_op_of(pl_span_str(pl_approval_about(a)->op)) == PL_OP_UPDATE_POLICY &&
        pl_span_contains(tool_span(at->policy), "\"team\":"))
        (void)fputs("note       agents trust a key whose policy the quorum has changed, even if "
                    "one member planted it\n",
                    out);
}

static void show_losses(FILE *out, const struct pl_approval *a)
{
    struct pl_wr w PL_CLEANUP(pl_wr_free) = pl_wr_heap(TOOL_APPROVAL_JSON);
    if (tool_approval_losses(&w, a) != PL_OK)
        (void)fputs("removes    values that could not be listed\n", out);
    else if (w.n)
        (void)fwrite(w.p, 1, w.n, out);
}

void tool_approval_show_change(FILE *out, const struct pl_approval *a)
{
    const struct pl_approval_info *info = pl_approval_about(a);
    show_display(out, pl_span_str(info->display));
    show_losses(out, a);
    if (info->signs[0])
        (void)fprintf(out, "signs      %s\n", info->signs);
    if (pl_op_is_use(pl_op_of(pl_span_str(info->op))))
        show_items(out, tool_span(info->document));
    if (strcmp(info->op, "revoke") == 0) /* the sentence names the proposal only by its digest */
        (void)fprintf(out, "proposal   %.*s\n", (int)info->document.n,
                      (const char *)info->document.p);
    if (strcmp(info->op, "rotate") == 0 && strstr(info->display, "the versions below"))
        (void)fputs("note       any retired version that is not below this one becomes USABLE "
                    "again\n",
                    out);
    show_acceptance(out, a);
    show_claim(out, "reason", info->reason);
    show_claim(out, "file", info->file_name);
}

void tool_approval_show_signatures(FILE *out, const struct pl_approval *a)
{
    for (size_t i = 0; i < pl_approval_about(a)->signatures; i++)
        show_signature(out, pl_approval_signature_at(a, i));
}

void tool_approval_show(FILE *out, const struct pl_approval *a)
{
    char shown[PL_HSM_NAME_MAX + 1];
    const struct pl_approval_info *info = pl_approval_about(a);
    char hex[65], handle[PL_B64U_LEN(16) + 1];
    tool_approval_show_change(out, a);
    (void)fprintf(out, "code       %s\n", info->code);
    if (*info->known_key)
        (void)fprintf(out, "key        %s, as verified by your folder\n",
                      pl_team_key_name(shown, info->known_key));
    else if (info->targets)
        (void)fprintf(out, "key        %s, as named by the requester; NOT VERIFIED\n",
                      pl_team_key_name(shown, info->key));
    for (size_t i = 0; i < info->targets; i++) {
        const struct pl_approval_target *at = pl_approval_target_at(a, i);
        pl_hex(hex, PL_ARR(at->vault_id));
        pl_b64u(handle, PL_ARR(at->handle));
        (void)fprintf(out, "vault      %.16s  key %s", hex, handle);
        pl_hex(hex, PL_ARR(at->policy_sha256));
        (void)fprintf(out, "  policy %.16s, version %llu\n", hex,
                      (unsigned long long)at->policy_version);
    }
    tool_approval_show_signatures(out, a);
}

/* ---- The policy ------------------------------------------------------------------------------ */

/* At each vault the policy in force, or the one that would replace it. */
struct policies {
    struct pl_crypto *c;
    struct pl_policy *at[PL_VAULTS_MAX];
    size_t n;
};

static void policies_free(struct policies *p)
{
    for (size_t i = 0; i < p->n; i++)
        pl_policy_free(p->at[i]);
    pl_crypto_free(p->c);
}

static void put_loss(struct pl_wr *w, struct pl_span value, const char *pointer)
{
    pl_wr_str(w, "removes    ");
    pl_wr_bytes(w, value); /* canonical, so it has no control characters */
    pl_wr_str(w, " from ");
    pl_wr_str(w, pointer);
    pl_wr_str(w, "\n");
}

static bool has_item(struct pl_span array, struct pl_span item)
{
    struct pl_json j;
    struct pl_span other;
    pl_json_init(&j, array);
    for (pl_json_array(&j); pl_json_item(&j) && pl_json_raw(&j, &other);)
        if (pl_span_eq(other, item))
            return true;
    return false;
}

static void put_losses(void *w, const struct pl_difference *d)
{
    struct pl_json j;
    struct pl_span item;
    if (d->narrows || !d->was.n)
        return;
    if (d->was.p[0] != '[' || !d->is.n) {
        put_loss(w, d->was, d->pointer);
        return;
    }
    pl_json_init(&j, d->was);
    for (pl_json_array(&j); pl_json_item(&j) && pl_json_raw(&j, &item);) {
        if (!has_item(d->is, item))
            put_loss(w, item, d->pointer);
    }
}

pl_err tool_approval_losses(struct pl_wr *out, const struct pl_approval *a)
{
    struct policies p PL_CLEANUP(policies_free) = {.n = 2};
    const struct pl_approval_target *at = pl_approval_target_at(a, 0);
    if (!at || !at->next.n)
        return PL_OK;
    PL_TRY(pl_crypto_new(&p.c));
    PL_TRY(pl_policy_load(&p.at[0], p.c, tool_span(at->policy), NULL));
    PL_TRY(pl_policy_load(&p.at[1], p.c, tool_span(at->next), NULL));
    pl_policy_change(p.at[0], p.at[1], put_losses, out);
    return pl_wr_end(out);
}

/* The number of vaults with the policy of vault i; 0 if an earlier vault has it. */
static size_t count_alike(const struct policies *p, size_t i)
{
    size_t n = 0;
    for (size_t j = 0; j < p->n; j++) {
        const bool same = tool_policy_alike(p->at[i], p->at[j]);
        if (same && j < i)
            return 0;
        n += same;
    }
    return n;
}

pl_err tool_approval_show_policy(FILE *out, const struct pl_approval *a)
{
    struct policies p PL_CLEANUP(policies_free) = {0};
    const struct pl_approval_target *at;
    char hex[65];
    PL_TRY(pl_crypto_new(&p.c));
    for (; (at = pl_approval_target_at(a, p.n)); p.n++)
        PL_TRY(
            pl_policy_load(&p.at[p.n], p.c, tool_span(at->next.n ? at->next : at->policy), NULL));
    for (size_t i = 0; i < p.n; i++) {
        struct pl_wr w PL_CLEANUP(pl_wr_free) = pl_wr_heap(1 << 20);
        const size_t n = count_alike(&p, i);
        if (n == 0)
            continue;
        at = pl_approval_target_at(a, i);
        PL_TRY(pl_policy_render(&w, p.at[i]));
        pl_hex(hex, PL_ARR(at->vault_id));
        (void)fprintf(out, "\nThe policy%s at %zu of %zu vaults, %.16s%s:\n%.*s",
                      at->next.n ? " as it would be" : "", n, p.n, hex, n > 1 ? " and others" : "",
                      (int)w.n, (const char *)w.p);
        if (n > 1)
            (void)fputs("The owners' keys are those at the first of these vaults.\n", out);
    }
    return PL_OK;
}

/* ---- JSON ------------------------------------------------------------------------------------ */

pl_err tool_approval_json(struct pl_jw *j, const struct pl_approval *a, const char *file)
{
    struct pl_hsm_result *r PL_CLEANUP(pl_result_cleanup) = NULL;
    struct pl_wr w PL_CLEANUP(pl_wr_free) = pl_wr_heap(TOOL_APPROVAL_JSON);
    struct pl_jw name = pl_jw(&w);
    PL_TRY(pl_approval_describe(a, &r));
    const struct pl_span object = pl_span_str(pl_hsm_result_bytes(r, NULL));
    pl_wr_bytes(&w, pl_span_sub(object, 0, object.n - 1));
    pl_wr_str(&w, ",\"file\":");
    pl_jw_text(&name, file);
    pl_wr_str(&w, "}");
    PL_TRY(pl_wr_end(&w));
    pl_jw_raw(j, pl_wr_span(&w));
    return PL_OK;
}
