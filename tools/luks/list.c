/* pleiad luks list and descriptor: what a header says, unverified. */
#include "platform/platform.h"
#include "tools/luks.h"

#include <string.h>

static const struct {
    const char *word, *advice;
} states[] = {
    [PL_LUKS_BOUND] = {"bound", NULL},
    [PL_LUKS_STALE] = {"stale", "is for another UUID or volume key; if you changed them, run "
                                "pleiad luks bind again"},
    [PL_LUKS_NO_KEYSLOT] = {"no-keyslot", "has lost its keyslot; run pleiad luks bind again"},
    [PL_LUKS_DAMAGED] = {"damaged", "has no readable descriptor; restore a header backup"},
    [PL_LUKS_UNFINISHED] = {"unfinished", "is from an interrupted bind or unbind; repeat that"},
};

pl_err tool_luks_choose(const struct tool *t, const struct tool_disk *d, unsigned *out_token)
{
    const char *name = tool_text(t, "key");
    if (!tool_text(t, "token-id"))
        return pl_luks_find(d->luks, name, out_token);
    *out_token = (unsigned)tool_number(t, "token-id", 0);
    PL_REQUIRE(pl_luks_token_state(d->luks, *out_token) != PL_LUKS_ABSENT, LUKS_TOKEN);
    PL_REQUIRE(!name || strcmp(name, pl_luks_token_name(d->luks, *out_token)) == 0, LUKS_TOKEN);
    return PL_OK;
}

void tool_luks_put_keyslots(struct pl_jw *j, uint32_t keyslots)
{
    pl_jw_open(j, '[');
    for (unsigned i = 0; i < PL_LUKS_KEYSLOTS; i++)
        if (keyslots >> i & 1)
            pl_jw_u64(j, i);
    pl_jw_close(j, ']');
}

/* ---- list ---- */

static uint32_t other_keyslots(const struct pl_luks *luks)
{
    uint32_t keyslots = pl_luks_keyslots(luks);
    for (unsigned i = 0; i < PL_LUKS_TOKENS; i++)
        if (pl_luks_token_state(luks, i) != PL_LUKS_ABSENT)
            keyslots &= ~pl_luks_token_keyslots(luks, i);
    return keyslots;
}

/* Returns NULL if the token has no descriptor. The result is valid until the next call. */
static const struct pl_descriptor_info *info_of(const struct tool_disk *d, unsigned token)
{
    static struct pl_descriptor_info info;
    const struct pl_bytes text = pl_luks_token_descriptor(d->luks, token);
    return text.n && pl_descriptor_info(&info, d->j.app, text.p, text.n) == PL_OK ? &info : NULL;
}

static void put_split(struct pl_jw *j, const struct pl_descriptor_info *info)
{
    pl_jw_put_u64(j, "k", info->k);
    pl_jw_put_open(j, "vaults", '[');
    for (size_t i = 0; i < info->vaults; i++) {
        pl_jw_open(j, '{');
        pl_jw_put_text(j, "endpoint", info->vault[i].place.endpoint);
        pl_jw_put_hex(j, "vault_id", PL_ARR(info->vault[i].place.vault_id));
        pl_jw_close(j, '}');
    }
    pl_jw_close(j, ']');
}

static pl_err print_json(const struct tool *t, const struct tool_disk *d)
{
    struct pl_wr w PL_CLEANUP(pl_wr_free) = pl_wr_heap(TOOL_FILE_MAX);
    struct pl_jw j = pl_jw(&w);
    pl_jw_open(&j, '{');
    pl_jw_put_text(&j, "container", t->args[0]);
    pl_jw_key(&j, "other_keyslots");
    tool_luks_put_keyslots(&j, other_keyslots(d->luks));
    pl_jw_put_open(&j, "tokens", '[');
    for (unsigned i = 0; i < PL_LUKS_TOKENS; i++) {
        const enum pl_luks_state state = pl_luks_token_state(d->luks, i);
        if (state == PL_LUKS_ABSENT)
            continue;
        const struct pl_descriptor_info *info = info_of(d, i);
        pl_jw_open(&j, '{');
        pl_jw_put_u64(&j, "token", i);
        pl_jw_key(&j, "keyslots");
        tool_luks_put_keyslots(&j, pl_luks_token_keyslots(d->luks, i));
        pl_jw_put_text(&j, "name", pl_luks_token_name(d->luks, i));
        pl_jw_put_text(&j, "state", states[state].word);
        if (info)
            put_split(&j, info);
        pl_jw_close(&j, '}');
    }
    pl_jw_close(&j, ']');
    pl_jw_close(&j, '}');
    PL_TRY(pl_wr_end(&w));
    return tool_json(t, pl_wr_span(&w));
}

/* The result is valid until the next call. */
static const char *keyslots_text(uint32_t keyslots)
{
    static char text[3 * PL_LUKS_KEYSLOTS + 1];
    size_t n = 0;
    for (unsigned i = 0; i < PL_LUKS_KEYSLOTS; i++)
        if (keyslots >> i & 1)
            n += (size_t)snprintf(text + n, sizeof(text) - n, "%s%u", n ? "," : "", i);
    return n ? text : "none";
}

static pl_err print_table(const struct tool *t, const struct tool_disk *d)
{
    static const char *const heads[] = {"TOKEN", "KEYSLOT", "KEY", "SPLIT", "STATE"};
    struct tool_table table = tool_table(5, heads);
    for (unsigned i = 0; i < PL_LUKS_TOKENS; i++) {
        const enum pl_luks_state state = pl_luks_token_state(d->luks, i);
        if (state == PL_LUKS_ABSENT)
            continue;
        const struct pl_descriptor_info *info = info_of(d, i);
        tool_cellf(&table, "%u", i);
        tool_cell(&table, keyslots_text(pl_luks_token_keyslots(d->luks, i)));
        tool_cell(&table, pl_luks_token_name(d->luks, i));
        if (info)
            tool_cellf(&table, "%u-of-%zu", info->k, info->vaults);
        else
            tool_cell(&table, "-");
        tool_cell(&table, states[state].word);
        if (states[state].advice)
            tool_note(t, "token %u %s", i, states[state].advice);
    }
    PL_TRY(tool_table_print(t, &table));
    printf("other keyslots: %s\n", keyslots_text(other_keyslots(d->luks)));
    return PL_OK;
}

int tool_luks_list(struct tool *t)
{
    struct tool_disk d PL_CLEANUP(tool_luks_end) = {0};
    const int code = tool_luks_begin_offline(t, &d);
    if (code >= 0)
        return code;
    return tool_luks_done(t, &d, t->json ? print_json(t, &d) : print_table(t, &d));
}

const struct tool_opt tool_luks_list_opts[] = {TOOL_LUKS_HEADER_OPT, {0}};

/* ---- descriptor ---- */

int tool_luks_descriptor(struct tool *t)
{
    struct tool_disk d PL_CLEANUP(tool_luks_end) = {0};
    const char *out = tool_text(t, "out");
    unsigned token = 0;
    const int code = tool_luks_begin_offline(t, &d);
    if (code >= 0)
        return code;
    pl_err e = tool_luks_choose(t, &d, &token);
    const struct pl_bytes text = pl_luks_token_descriptor(d.luks, token);
    if (e != PL_OK || !text.n)
        return tool_luks_done(t, &d, e != PL_OK ? e : PL_FAIL(DESCRIPTOR_FORM));
    e = out ? pl_file_write(out, pl_span(text.p, text.n), 0600, PL_FILE_NEW)
            : tool_out_bytes(pl_span(text.p, text.n), false);
    return e == PL_OK ? TOOL_DONE : tool_fail(t, out ? out : "standard output", e);
}

const struct tool_opt tool_luks_descriptor_opts[] = {
    TOOL_LUKS_KEY_OPT,
    TOOL_LUKS_TOKEN_ID_OPT,
    TOOL_LUKS_HEADER_OPT,
    {.name = "out",
     .arg = TOOL_FILE,
     .meta = "FILE",
     .help = "write it to this new file (default: standard output)"},
    {0},
};
