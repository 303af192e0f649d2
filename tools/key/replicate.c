/* pleiad key replicate. */
#include "pleiad/replicas.h"
#include "tools/cli/keys.h"
#include "tools/key/custody.h"
#include "tools/cli/each_change.h"
#include "tools/use/use.h"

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

int tool_key_replicate(struct tool *t)
{
    struct tool_use u PL_CLEANUP(tool_use_end) = {0};
    const char *key = tool_text(t, "key");
    if (tool_many_keys(t))
        return tool_keys_replicate(t);
    const int code = tool_use_connect(t, &u, !tool_text(t, "identity"), tool_text(t, "identity"));
    if (code >= 0)
        return code;
    const struct pl_replicate_order order =
        PL_REPLICATE_ORDER(.replicas = tool_number(t, "replicas", 0), .to = tool_text(t, "to"),
                           .replace = tool_text(t, "replace"),
                           .update_policy = tool_flag(t, "update-policy"),
                           .approval = u.approvals.file, .approvals = u.approvals.n,
                           .life_s = 60 * (int64_t)tool_number(t, "minutes", 0));
    if (tool_text(t, "request"))
        return tool_hand_over_requested(
            t, &u, key, pl_hsm_key_replicate_request(&u.result, u.hsm, key, &order));
    pl_err e = pl_hsm_key_replicate(&u.key, u.hsm, key, &order);
    if (e != PL_OK)
        return tool_use_fail(t, key, e);
    if (order.replace)
        tool_note(t, "vault %.8s keeps its copy until `pleiad repair` can delete it",
                  order.replace);
    if (t->json) {
        e = print_json(t, u.key);
        return e == PL_OK ? TOOL_DONE : tool_fail(t, "standard output", e);
    }
    tool_put(stdout, TOOL_KEY_SHOWN(pl_hsm_key_name(u.key)));
    fputs(" is in ", stdout);
    tool_put_replicas(u.key);
    putchar('\n');
    return TOOL_DONE;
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
    {.name = "request",
     .arg = TOOL_FILE,
     .meta = "FILE",
     .help = "change nothing, and write the approval request for --to to a new file"},
    {.name = "minutes",
     .arg = TOOL_NUMBER,
     .meta = "N",
     .min = 1,
     .max = 55,
     .help = "how long that request is valid (default 5)"},
    TOOL_CLAIM_OPTS,
    TOOL_REQUESTS_OUT_OPT,
    TOOL_YES_OPT,
    {.name = "approval",
     .arg = TOOL_FILE,
     .meta = "FILE",
     .repeats = true,
     .help = "that request, signed by its approvers"},
    TOOL_OWN_ANCHOR_OPT,
    TOOL_IDENTITY_OPT,
    TOOL_TOKEN_OPT,
    TOOL_CALL_DEADLINE_OPT,
    TOOL_HOME_OPT,
    {0},
};
