/* pleiad key replicate. */
#include "private/cleanup.h"
#include "private/replicas.h"
#include "tools/key/custody.h"

enum { JSON_BYTES = 8192 };

void tool_put_replicas(const struct pl_hsm_key *key)
{
    const size_t n = pl_hsm_key_replicas(key);
    fputs(n == 1 ? "vault" : "vaults", stdout);
    for (size_t i = 0; i < n; i++) {
        char id[2 * PL_ID_BYTES + 1];
        pl_hex(id, PL_ARR(pl_hsm_key_replica(key, i)->vault_id));
        printf("%s %.8s", i ? "," : "", id);
    }
}

void tool_replicas_json(struct pl_jw *j, const struct pl_hsm_key *key)
{
    pl_jw_open(j, '[');
    for (size_t i = 0; i < pl_hsm_key_replicas(key); i++)
        pl_jw_hex(j, PL_ARR(pl_hsm_key_replica(key, i)->vault_id));
    pl_jw_close(j, ']');
}

static pl_err print_json(const struct tool *t, const struct pl_hsm_key *key)
{
    struct pl_wr w PL_CLEANUP(pl_wr_free) = pl_wr_heap(JSON_BYTES);
    struct pl_jw j = pl_jw(&w);
    pl_jw_open(&j, '{');
    pl_jw_put_text(&j, "key", TOOL_KEY_SHOWN(pl_hsm_key_name(key)));
    pl_jw_key(&j, "vaults");
    tool_replicas_json(&j, key);
    pl_jw_close(&j, '}');
    PL_TRY(pl_wr_end(&w));
    return tool_json(t, pl_wr_span(&w));
}

static pl_err replicate(const struct tool_changing *k)
{
    struct pl_hsm_key **key = k->arg;
    const struct tool *t = k->each->t;
    const struct pl_replicate_order order = {.replicas = tool_number(t, "replicas", 0),
                                             .to = tool_text(t, "to"),
                                             .replace = tool_text(t, "replace"),
                                             .update_policy = tool_flag(t, "update-policy"),
                                             .approval = k->approvals->file,
                                             .approvals = k->approvals->n,
                                             .life_s = k->life_s};
    if (k->text)
        return pl_hsm_key_replicate_request(k->text, k->each->hsm, k->path, &order);
    pl_hsm_key_close(*key);
    *key = NULL;
    PL_TRY(pl_hsm_key_replicate(key, k->each->hsm, k->path, &order));
    if (order.replace)
        tool_note(t, "vault %.8s keeps its copy until `pleiad repair` can delete it",
                  order.replace);
    return PL_OK;
}

static int print(const struct tool_changing *k)
{
    const struct tool *t = k->each->t;
    const struct pl_hsm_key *key = *(struct pl_hsm_key **)k->arg;
    if (k->error != PL_OK)
        return tool_use_fail(t, k->subject, k->error);
    if (t->json) {
        const pl_err e = print_json(t, key);
        return e == PL_OK ? TOOL_DONE : tool_fail(t, "standard output", e);
    }
    tool_put(stdout, TOOL_KEY_SHOWN(pl_hsm_key_name(key)));
    fputs(" is in ", stdout);
    tool_put_replicas(key);
    putchar('\n');
    return TOOL_DONE;
}

static pl_err sort(const struct tool_changing *k)
{
    const struct tool *t = k->each->t;
    if (pl_admin_key(k->admin)->k > 1)
        return tool_key_leave_out(k, "the key has shares; use `pleiad key reshare`");
    /* The call finds out whether that vault really has its copy. */
    k->key->has_it = tool_key_is_at(k->admin, tool_text(t, "to")) &&
                     !tool_key_is_at(k->admin, tool_text(t, "replace")) &&
                     pl_admin_key(k->admin)->n >= tool_number(t, "replicas", 0);
    return tool_change_set(k, TOOL_KEY_PLANNED, "Make the replicas that they lack.");
}

int tool_key_replicate(struct tool *t)
{
    t->key_traits = TOOL_REWRITES;
    struct tool_each e PL_CLEANUP(tool_each_end) = {0}; /* its hsm outlives the key */
    struct pl_hsm_key *key PL_CLEANUP(pl_hsm_key_cleanup) = NULL;
    return tool_change_run(
        &e, t,
        &(struct tool_change){.request = replicate,
                              .apply = replicate,
                              .arg = &key,
                              .one = {NULL, print, NULL},
                              .list = {sort, "Replicate these keys?", "replicated"},
                              .leaves_no_state = true});
}

const struct tool_opt tool_key_replicate_opts[] = {
    TOOL_KEYS_OPT(true),
    TOOL_REPLICAS_OPT("keep it in this many vaults (default: as its policy says)"),
    {.name = "to",
     .arg = TOOL_TEXT,
     .meta = "VAULT",
     .help = "the vault for the new replica: 8 or more digits of its id (default: any)"},
    {.name = "replace",
     .arg = TOOL_TEXT,
     .meta = "VAULT",
     .help = "take this vault's replica out of the descriptor, and make another"},
    {.name = "update-policy",
     .arg = TOOL_FLAG,
     .help = "first change the key's policy so that it allows these replicas"},
    TOOL_REQUEST_OPTS,
    TOOL_REQUESTS_OUT_OPT,
    TOOL_YES_OPT,
    TOOL_SIGNED_REQUEST_OPT,
    TOOL_OWN_ANCHOR_OPT,
    TOOL_IDENTITY_OPT,
    TOOL_TOKEN_OPT,
    TOOL_CALL_DEADLINE_OPT,
    TOOL_HOME_OPT,
    {0},
};
