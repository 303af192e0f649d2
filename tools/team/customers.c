#include "tools/team/customers.h"

#include "private/cleanup.h"

#include <string.h>

/* ---- Inviting and joining -------------------------------------------------------------------- */

static bool is_numeric(const char *endpoint)
{
    return *endpoint == '[' || endpoint[strspn(endpoint, "0123456789.:")] == '\0';
}

static bool names_numeric_source(struct pl_span invitation)
{
    char endpoint[256];
    struct pl_json j;
    pl_json_init(&j, pl_json_member(invitation, "sources"));
    for (pl_json_array(&j);
         pl_json_item(&j) && pl_json_str(&j, endpoint, sizeof(endpoint), 1, NULL);)
        if (is_numeric(endpoint))
            return true;
    return false;
}

int tool_customer_invite(struct tool *t, const struct tool_team *team,
                         const struct tool_hosts *hosts)
{
    struct pl_hsm_result *result PL_CLEANUP(pl_result_cleanup) = NULL;
    const pl_err e = pl_customer_invite(team->team, hosts->list, hosts->n, &result);
    if (e != PL_OK)
        return tool_use_fail(t, team->h.dir, e);
    const char *text = pl_hsm_result_bytes(result, NULL);
    if (names_numeric_source(pl_span_str(text)))
        tool_note(t, "warning: the customer's machines will know only the invitation's addresses, "
                     "and some are numeric; keep a vault at one of them for good, or give --hosts "
                     "with DNS names that pass to replacement hosts");
    return tool_deliver(t, text);
}

static pl_err print_joined(const struct tool *t, const struct pl_reply_info *reply,
                           struct pl_span builds)
{
    struct pl_wr w PL_CLEANUP(pl_wr_free) = pl_wr_heap(builds.n + 1024);
    struct pl_jw j = pl_jw(&w);
    pl_jw_open(&j, '{');
    pl_jw_put_text(&j, "customer", reply->name);
    pl_jw_put_hex(&j, "spki_sha256", PL_ARR(reply->key_sha256));
    pl_jw_put_hex(&j, "team", PL_ARR(reply->team));
    pl_jw_put_raw(&j, "vault_profiles", builds);
    pl_jw_close(&j, '}');
    PL_TRY(pl_wr_end(&w));
    return tool_json(t, pl_wr_span(&w));
}

void tool_print_builds(FILE *to, struct pl_span builds)
{
    struct pl_span name, profile;
    struct pl_json j;
    pl_json_init(&j, builds);
    for (pl_json_object(&j); pl_json_key(&j, &name) && pl_json_raw(&j, &profile);) {
        char text[256];
        (void)fputs("build   ", to);
        for (size_t at = 0; at < profile.n; at += strlen(text)) { /* all of it will be signed */
            (void)snprintf(text, sizeof(text), "%.*s", (int)(profile.n - at),
                           (const char *)profile.p + at);
            tool_put(to, text);
        }
        (void)fputc('\n', to);
    }
}

int tool_customer_tell_joined(struct tool *t, const struct tool_home *h,
                              const struct pl_reply *reply)
{
    struct pl_hsm_result *parts PL_CLEANUP(pl_result_cleanup) = NULL;
    const struct pl_reply_info *about = pl_reply_about(reply);
    char team[2 * PL_ID_BYTES + 1];
    pl_err e = pl_customer_policy_parts(h->dir, &parts);
    if (e != PL_OK)
        return tool_use_fail(t, h->dir, e);
    const struct pl_span builds =
        pl_json_member(pl_span_str(pl_hsm_result_bytes(parts, NULL)), "vault_profiles");
    if (t->json) {
        e = print_joined(t, about, builds);
    } else {
        pl_hex(team, PL_ARR(about->team));
        printf("team    %s\nreply   ", team);
        tool_reply_print(stdout, reply);
        tool_print_builds(stdout, builds);
    }
    if (pl_span_contains(builds, "\"sim-"))
        tool_note(t, "warning: these vaults run on SIMULATED hardware, so the operator can read "
                     "every secret; use this folder only for trials");
    if (pl_customer_has_recovery_key(h->dir))
        tool_note(t, "the recovery key opens each of your secrets without any vault, so keep its "
                     "file offline");
    tool_note(t, "these vault builds could read their shares of your secrets, so compare each "
                 "measurement with that of a build that you trust, and check any min_tcb; then "
                 "send the reply to the operator, and keep a copy of this folder");
    return e == PL_OK ? TOOL_DONE : tool_fail(t, "standard output", e);
}

/* ---- The team's list ------------------------------------------------------------------------- */

bool tool_is_customer(const struct tool_team *team, const char *name)
{
    struct pl_listed_customer c;
    for (size_t i = 0; pl_team_customer(team->team, i, &c); i++)
        if (strcmp(c.name, name) == 0)
            return true;
    return false;
}

int tool_customer_remove(struct tool *t, struct tool_team *team, const char *name)
{
    const pl_err e = pl_team_remove_customer(team->team, name);
    return e == PL_OK ? -1 : tool_use_fail(t, name, e);
}

void tool_customers_print(const struct pl_team *team)
{
    struct pl_listed_customer c;
    char key[2 * sizeof(c.key_sha256) + 1];
    for (size_t i = 0; pl_team_customer(team, i, &c); i++) {
        pl_hex(key, PL_ARR(c.key_sha256));
        printf("customer %s has the key %s\n", c.name, key);
    }
}

void tool_customers_put(struct pl_jw *j, const struct pl_team *team)
{
    struct pl_listed_customer c;
    if (!pl_team_has_customers(team))
        return;
    pl_jw_put_open(j, "customers", '[');
    for (size_t i = 0; pl_team_customer(team, i, &c); i++) {
        pl_jw_open(j, '{');
        pl_jw_put_text(j, "name", c.name);
        pl_jw_put_hex(j, "spki_sha256", PL_ARR(c.key_sha256));
        pl_jw_close(j, '}');
    }
    pl_jw_close(j, ']');
}
