/* The summary of many requests, and their details. In those, requests share a group only if they
 * differ in nothing that is signed but their keys, their present policies and their times. */
#include "platform/input/input.h"
#include "private/team.h"
#include "policy/change.h"
#include "tools/approval_show.h"
#include "tools/seats.h"

#include <stdlib.h>
#include <string.h>

enum { TEXT_MAX = 16 << 20 };

static bool shows_details = true;

struct row {
    const struct pl_approval *request;
    bool retired;
    size_t change, policy; /* numbers of groups, from 1 */
    uint8_t change_sha256[32], policy_sha256[32];
};

struct summary {
    FILE *out;
    const struct pl_team *team;
    struct pl_crypto *crypto;
    struct row *row;
    size_t rows, changes, policies;
};

static void summary_free(struct summary *s)
{
    free(s->row);
    pl_crypto_free(s->crypto);
}

/* ---- Grouping -------------------------------------------------------------------------------- */

static void put_field(struct pl_wr *w, struct pl_span value)
{
    pl_wr_be64(w, value.n);
    pl_wr_bytes(w, value);
}

/* The signed sentence names the operation, its parameters and the requester. */
static pl_err digest_change(struct summary *s, struct row *row)
{
    struct pl_wr w PL_CLEANUP(pl_wr_free) = pl_wr_heap(TEXT_MAX);
    const struct pl_approval_info *info = pl_approval_about(row->request);
    PL_REQUIRE(info->targets, APPROVAL_FILE);
    put_field(&w, PL_ARR(info->change_sha256));
    pl_wr_u8(&w, *info->known_key != '\0');
    pl_wr_u8(&w, row->retired);
    PL_TRY(pl_wr_end(&w));
    return pl_sha256_one(s->crypto, row->change_sha256, pl_wr_span(&w));
}

/* Outside a team, one owner has another key at each vault, so those keys are not compared. */
static pl_err digest_policy(struct summary *s, struct row *row)
{
    struct pl_wr w PL_CLEANUP(pl_wr_free) = pl_wr_heap(TEXT_MAX);
    const struct pl_approval_target *at;
    for (size_t i = 0; (at = pl_approval_target_at(row->request, i)); i++) {
        const struct pl_span policy = tool_span(at->next.n ? at->next : at->policy);
        uint8_t common[32];
        PL_TRY(pl_policy_common(s->crypto, common, policy));
        put_field(&w, PL_ARR(common));
        if (s->team)
            put_field(&w, pl_json_member(policy, "principals"));
    }
    PL_TRY(pl_wr_end(&w));
    return pl_sha256_one(s->crypto, row->policy_sha256, pl_wr_span(&w));
}

static pl_err assign_groups(struct summary *s, struct row *row)
{
    PL_TRY(digest_change(s, row));
    PL_TRY(digest_policy(s, row));
    for (const struct row *other = s->row; other < row; other++) {
        if (memcmp(other->change_sha256, row->change_sha256, 32) == 0)
            row->change = other->change;
        if (memcmp(other->policy_sha256, row->policy_sha256, 32) == 0)
            row->policy = other->policy;
    }
    row->change = row->change ? row->change : ++s->changes;
    row->policy = row->policy ? row->policy : ++s->policies;
    return PL_OK;
}

static int by_name(const void *a, const void *b)
{
    const struct row *x = a, *y = b;
    return strcmp(pl_approval_about(x->request)->key, pl_approval_about(y->request)->key);
}

/* ---- Printing -------------------------------------------------------------------------------- */

/* The request of a group that is valid longest, which stands for all *out_n of them. */
static const struct pl_approval *sample_of(size_t *out_n, const struct summary *s, size_t change)
{
    const struct pl_approval *last = NULL;
    *out_n = 0;
    for (const struct row *row = s->row; row < s->row + s->rows; row++) {
        if (row->change != change)
            continue;
        if (++*out_n == 1 ||
            pl_approval_about(row->request)->expires_s > pl_approval_about(last)->expires_s)
            last = row->request;
    }
    return last;
}

static void print_heading(const struct summary *s, size_t change)
{
    size_t n;
    const struct pl_approval_info *info = pl_approval_about(sample_of(&n, s, change));
    const char *member = s->team ? pl_team_member(s->team, info->requester) : NULL;
    char client[17];
    bool retired = false;
    for (const struct row *row = s->row; row < s->row + s->rows; row++)
        retired |= row->change == change && row->retired;
    pl_hex(client, pl_span(info->requester, 8));
    (void)fprintf(
        s->out, "Change %zu: %s, for %zu %s%s%s, requested by %s%s%s\n", change, info->op, n,
        retired ? "set" : "key", n == 1 ? "" : "s", retired ? " of retired shares" : "",
        member ? "" : "the client ", member ? member : client,
        *info->known_key ? "" : "; NAMES NOT VERIFIED, as your folder cannot confirm them");
}

static void print_key(const struct summary *s, const struct row *row)
{
    char shown[PL_HSM_NAME_MAX + 1];
    const struct pl_approval_info *info = pl_approval_about(row->request);
    const struct pl_approval_target *at;
    char vault[9], handle[PL_B64U_LEN(16) + 1];
    (void)fputs(*info->known_key ? "  " : "  claimed to be ", s->out);
    tool_put(s->out, pl_team_key_name(shown, info->key));
    (void)fprintf(s->out, "  (policy %zu, code %s, vaults", row->policy, info->code);
    for (size_t i = 0; (at = pl_approval_target_at(row->request, i)); i++) {
        pl_hex(vault, pl_span(at->vault_id, 4));
        pl_b64u(handle, PL_ARR(at->handle));
        (void)fprintf(s->out, " %s", vault);
        if (!*info->known_key)
            (void)fprintf(s->out, ":%s", handle);
    }
    (void)fputs(")\n", s->out);
}

static void print_change(const struct summary *s, size_t change)
{
    size_t n;
    const struct pl_approval *sample = sample_of(&n, s, change);
    print_heading(s, change);
    tool_approval_show_display(s->out, sample);
    for (const struct row *row = s->row; row < s->row + s->rows; row++)
        if (row->change == change)
            print_key(s, row);
    (void)fputc('\n', s->out);
}

static pl_err show_details(FILE *out, struct pl_approval *const *request, const bool *retired,
                           size_t n, const struct pl_team *team)
{
    struct summary s PL_CLEANUP(summary_free) = {
        .out = out, .team = team, .row = calloc(n, sizeof(*s.row)), .rows = n};
    PL_REQUIRE(s.row, NO_MEMORY);
    PL_TRY(pl_crypto_new(&s.crypto));
    for (size_t i = 0; i < n; i++)
        s.row[i] = (struct row){.request = request[i], .retired = retired[i]};
    qsort(s.row, n, sizeof(*s.row), by_name);
    for (size_t i = 0, shown = 0; i < n; i++) {
        PL_TRY(assign_groups(&s, &s.row[i]));
        if (s.policies == shown)
            continue;
        (void)fprintf(out, "Policy %zu, as in the request %s", ++shown,
                      pl_approval_about(s.row[i].request)->code);
        PL_TRY(tool_approval_show_policy(out, s.row[i].request));
        (void)fputc('\n', out);
    }
    for (size_t change = 1; change <= s.changes; change++)
        print_change(&s, change);
    /* A long list must not push a small group out of sight. */
    (void)fputs("In all:\n", out);
    for (size_t change = 1; change <= s.changes; change++)
        print_heading(&s, change);
    return PL_OK;
}

bool tool_approval_wants_details(const struct tool *t)
{
    return !tool_takes(t, "details") || tool_flag(t, "details");
}

void tool_approval_choose_details(const struct tool *t)
{
    shows_details = tool_approval_wants_details(t);
}

bool tool_approval_shows_details(const FILE *out)
{
    return shows_details || tool_approval_is_for_scripts(out);
}

pl_err tool_approval_show_many(FILE *out, struct pl_approval *const *request, const bool *retired,
                               size_t n, const struct pl_team *team)
{
    const struct pl_summary_spec spec = {.request = request,
                                         .requests = n,
                                         .retired = retired,
                                         .for_scripts = tool_approval_is_for_scripts(out)};
    PL_TRY(tool_approval_summarise(out, &spec));
    if (!tool_approval_shows_details(out))
        return PL_OK;
    (void)fprintf(out, "\n%s\n", "In full:");
    return show_details(out, request, retired, n, team);
}
