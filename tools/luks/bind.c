/* pleiad luks bind and unbind. */
#include "private/customers.h"
#include "tools/cli/tracking.h"
#include "tools/luks.h"
#include "tools/registry.h"

#include <string.h>

/* `how` is the JSON member "bind", or NULL after an unbind. */
static pl_err print_json(const struct tool *t, unsigned token, uint32_t keyslots, const char *how)
{
    struct pl_wr w PL_CLEANUP(pl_wr_free) = pl_wr_heap(8 * (size_t)PATH_MAX);
    struct pl_jw j = pl_jw(&w);
    pl_jw_open(&j, '{');
    if (how)
        pl_jw_put_text(&j, "bind", how);
    pl_jw_put_text(&j, "container", t->args[0]);
    pl_jw_key(&j, "keyslots");
    tool_luks_put_keyslots(&j, keyslots);
    pl_jw_put_u64(&j, "token", token);
    pl_jw_close(&j, '}');
    PL_TRY(pl_wr_end(&w));
    return tool_json(t, pl_wr_span(&w));
}

/* ---- bind ---- */

/* Another owner's key may have the same name, so the token is found with the anchor. */
static unsigned bound_token(const struct tool_disk *d, const struct pl_split_order *o)
{
    static struct pl_descriptor_info info;
    unsigned token = 0;
    for (; token < PL_LUKS_TOKENS - 1; token++) {
        const struct pl_bytes text = pl_luks_token_descriptor(d->luks, token);
        const struct pl_recover_order order = {
            .descriptor = text.p, .descriptor_bytes = text.n, .anchor = o->anchor, .name = o->name};
        if (pl_luks_token_state(d->luks, token) == PL_LUKS_BOUND &&
            pl_descriptor_verify(&info, d->j.app, &order) == PL_OK)
            break;
    }
    return token;
}

static pl_err do_bind(struct tool *t, struct tool_disk *d, struct pl_secret *passphrase)
{
    struct pl_split_order o;
    enum pl_resumed how = PL_RESUMED_NOTHING;
    PL_TRY(tool_luks_split_order(t, d, &o));
    pl_err e = pl_luks_bind(d->luks, &o, passphrase, &how, &d->j.report);
    /* The file may hold a passphrase that is normally typed. */
    if (pl_err_code(e) == PL_E_LUKS_PASSPHRASE && tool_luks_trim(passphrase))
        e = pl_luks_bind(d->luks, &o, passphrase, &how, &d->j.report);
    PL_TRY(e);
    tool_advise_tracking_split(t, &d->j,
                               tool_text(t, "header") ? tool_text(t, "header") : t->args[0]);
    const unsigned token = bound_token(d, &o);
    const uint32_t keyslots = pl_luks_token_keyslots(d->luks, token);
    if (how == PL_RESUMED_DONE)
        tool_note(t, "an earlier bind had split a key of this name, with its own grant, -k and -n; "
                     "to replace that key, unbind first");
    if (t->json)
        return print_json(t, token, keyslots, tool_resumed_word(how));
    tool_put(stdout, t->args[0]);
    printf(" is bound: token %u, keyslot %d", token, __builtin_ffs((int)keyslots) - 1);
    if (how != PL_RESUMED_DONE)
        printf(", key split %u-of-%u", o.k, o.n);
    putchar('\n');
    return PL_OK;
}

int tool_luks_bind(struct tool *t)
{
    struct tool_disk d PL_CLEANUP(tool_luks_end) = {0};
    struct pl_secret passphrase PL_CLEANUP(pl_secret_free) = {0};
    int code = tool_luks_begin(t, &d, TOOL_APP_STRICT);
    if (code >= 0)
        return code;
    pl_err e = pl_luks_check_passphrases(d.j.anchor);
    if (e == PL_OK)
        e = pl_luks_load(d.luks); /* nobody types a passphrase for the wrong file */
    if (e != PL_OK)
        return tool_luks_done(t, &d, e);
    code = tool_luks_read_passphrase(t, &passphrase);
    return code >= 0 ? code : tool_luks_done(t, &d, do_bind(t, &d, &passphrase));
}

const struct tool_opt tool_luks_bind_opts[] = {
    TOOL_ANCHOR_OPT,
    TOOL_LUKS_INSECURE_OPT,
    TOOL_GRANT_OPT(true),
    {.name = "key-file",
     .arg = TOOL_FILE,
     .meta = "FILE",
     .help = "read an existing passphrase from this file, or - for standard input (default: ask)"},
    TOOL_LUKS_HEADER_OPT,
    {.name = "name", .arg = TOOL_TEXT, .meta = "NAME", .help = "the key's name (default: disk)"},
    TOOL_K_OPT,
    TOOL_N_OPT,
    TOOL_MIN_VAULTS_OPT,
    TOOL_ANEW_OPT,
    TOOL_DIVERSITY_OPT,
    {.name = "descriptor",
     .arg = TOOL_FILE,
     .meta = "FILE",
     .help = "keep a copy of the descriptor in this new file"},
    TOOL_DEADLINE_OPT,
    TOOL_REPORT_OPT,
    TOOL_REGISTRY_OPT,
    TOOL_HOME_OPT,
    {0},
};

/* ---- unbind ---- */

static pl_err do_unbind(struct tool *t, struct tool_disk *d)
{
    unsigned token = 0;
    const uint32_t before = pl_luks_keyslots(d->luks);
    PL_TRY(tool_luks_choose(t, d, &token));
    PL_TRY(pl_luks_unbind(d->luks, token, tool_flag(t, "force") ? PL_LUKS_FORCE : 0));
    if (t->json)
        return print_json(t, token, before & ~pl_luks_keyslots(d->luks), NULL);
    printf("token %u was removed from ", token);
    tool_put(stdout, t->args[0]);
    putchar('\n');
    tool_note(t, "its key stays at the vaults, and opens older copies of the header until the "
                 "owner deletes it");
    return PL_OK;
}

static unsigned count_tokens(const struct pl_luks *luks, const char *name)
{
    unsigned n = 0;
    for (unsigned i = 0; i < PL_LUKS_TOKENS; i++)
        n += pl_luks_token_state(luks, i) != PL_LUKS_ABSENT &&
             (!name || strcmp(name, pl_luks_token_name(luks, i)) == 0);
    return n;
}

int tool_luks_unbind(struct tool *t)
{
    struct tool_disk d PL_CLEANUP(tool_luks_end) = {0};
    const int code = tool_luks_begin_offline(t, &d);
    if (code >= 0)
        return code;
    /* Other commands prefer the token that works, which is the wrong one to remove by default. */
    const unsigned matches = count_tokens(d.luks, tool_text(t, "key"));
    if (matches > 1 && !tool_text(t, "token-id"))
        return tool_fail_with(t, t->args[0], PL_FAIL(LUKS_TOKEN),
                              "%u tokens match: choose one with --key or --token-id", matches);
    return tool_luks_done(t, &d, do_unbind(t, &d));
}

const struct tool_opt tool_luks_unbind_opts[] = {
    TOOL_LUKS_KEY_OPT,
    TOOL_LUKS_TOKEN_ID_OPT,
    TOOL_LUKS_HEADER_OPT,
    {.name = "force", .arg = TOOL_FLAG, .help = "also remove the last way to open the container"},
    {0},
};
