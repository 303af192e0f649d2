/* pleiad vault config: one document for all vaults of an operator, in which they are each other's
 * witnesses. They are asked before they are born: then they show their keys, and nothing else. */
#include "private/team.h"
#include "policy/backup/unlock.h"
#include "tools/config.h"

#include <stdio.h>
#include <string.h>

/* --witness: "name+id+key@https://..." */
static pl_err add_outside(struct tool_witnesses *ws, const char *text)
{
    struct tool_witness *w = &ws->of[ws->n];
    const char *url = strstr(text, "@https://");
    PL_REQUIRE(ws->n < PL_WITNESSES_MAX && url, NOTE_KEY);
    const size_t n = (size_t)(url - text);
    PL_REQUIRE(n < sizeof(w->key) && strlen(url + 1) < sizeof(w->at), NOTE_KEY);
    *w = (struct tool_witness){.at = ""};
    memcpy(w->key, text, n);
    memcpy(w->at, url + 1, strlen(url + 1) + 1);
    ws->n++;
    return PL_OK;
}

/* -1, or an exit code. */
static int ask_all(struct tool *t, const struct tool_home *h, struct tool_witnesses *ws)
{
    struct tool_vault listed[TOOL_VAULTS_MAX];
    struct pl_app *app PL_CLEANUP(tool_app_close) = NULL;
    const bool next = tool_text(t, "replaces") || tool_text(t, "sign");
    size_t n = t->n_args;
    if (n == 0 && next)
        return -1;
    pl_err e = n ? PL_OK : tool_vaults_read(h, listed, &n);
    if (e == PL_OK)
        e = tool_app(&app, h, false);
    if (e != PL_OK)
        return tool_app_fail(t, NULL, h->dir, e);
    for (size_t i = 0; i < n; i++) {
        const char *at = t->n_args ? t->args[i] : listed[i].endpoint;
        e = tool_witness_ask(ws, app, at, next);
        if (e == PL_OK && !t->n_args && *listed[i].id && strcmp(ws->of[i].id, listed[i].id) != 0)
            e = PL_FAIL(VAULT_OTHER);
        if (e != PL_OK)
            return tool_app_fail(t, app, at, e);
    }
    return -1;
}

static bool named(const struct tool *t, const char *program)
{
    const char *one;
    for (unsigned i = 0; (one = tool_nth(t, "measurement", i)); i++)
        if (strcmp(one, program) == 0)
            return true;
    return false;
}

/* Any program can say that it is a vault, and was made for this operator. The first that is not one
 * of those meant, or, where none are named, not that of the others; NULL: all are. */
static const struct tool_witness *odd(const struct tool *t, const struct tool_witnesses *ws)
{
    for (unsigned i = 0; i < ws->vaults; i++)
        if (tool_nth(t, "measurement", 0) ? !named(t, ws->of[i].program)
                                          : strcmp(ws->of[i].program, ws->of[0].program) != 0)
            return &ws->of[i];
    return NULL;
}

/* What these witnesses can do, and what they are. */
static void tell(const struct tool *t, const struct tool_witnesses *ws)
{
    char text[128];
    struct pl_wr w = pl_wr_fixed(text, sizeof(text) - 1);
    pl_quorum_say(&w, &ws->quorum);
    text[w.n] = 0;
    tool_note(t, "%u vaults; the log of each has %s", ws->vaults, text);
    if (*ws->of[0].program && !tool_nth(t, "measurement", 0))
        tool_note(t, "their measurement, to compare with the build that you trust: %s",
                  ws->of[0].program);
}

/* -1, or an exit code: what would be passed over is refused. */
static int misuse(const struct tool *t)
{
    const bool listed = t->n_args > 0, next = tool_text(t, "replaces"), sign = tool_text(t, "sign"),
               witnesses = tool_nth(t, "witness", 0) || tool_text(t, "liars");
    if (sign && (listed || witnesses || tool_text(t, "with") || tool_nth(t, "label", 0) ||
                 tool_nth(t, "retire", 0)))
        return tool_usage(t, "give --sign alone, or with --replaces");
    if (tool_nth(t, "retire", 0) && !next)
        return tool_usage(t, "--retire needs --replaces");
    if (tool_text(t, "with") && !next)
        return tool_usage(t, "--with needs --replaces");
    if (next && witnesses && !listed)
        return tool_usage(t, "name the vaults too, because the list of witnesses is rebuilt");
    return -1;
}

pl_err tool_operator_unlockable(char hex[static 65])
{
    struct pl_crypto *c;
    uint8_t sealed[32], unlockable[32];
    PL_TRY(pl_unhex(sealed, sizeof(sealed), pl_span_str(hex)));
    PL_TRY(pl_crypto_new(&c));
    const pl_err e = pl_unlock_operator(c, unlockable, sealed);
    pl_crypto_free(c);
    PL_TRY(e);
    pl_hex(hex, PL_ARR(unlockable));
    return PL_OK;
}

bool tool_operator_fits(const char *shown, const char authority[static 65])
{
    char other[65];
    memcpy(other, authority, sizeof(other));
    return strcmp(shown, authority) == 0 ||
           (tool_operator_unlockable(other) == PL_OK && strcmp(shown, other) == 0);
}

int tool_vault_operator(struct tool *t)
{
    char failed[PATH_MAX] = "", digest[65];
    struct tool_home h;
    pl_err e = tool_home(&h, t, true);
    if (e != PL_OK)
        return tool_fail(t, tool_home_name(t), e);
    e = tool_operator(digest, &h, tool_text(t, "config"), failed);
    if (e == PL_OK && pl_team_is_folder(h.dir) && !tool_text(t, "config") &&
        !tool_flag(t, "sealed"))
        e = tool_operator_unlockable(digest);
    if (e != PL_OK)
        return tool_fail(t, failed, e);
    printf(t->json ? "{\"operator\":\"%s\"}\n" : "%s\n", digest);
    return TOOL_DONE;
}

int tool_vault_config(struct tool *t)
{
    static struct tool_witnesses ws;
    char failed[PATH_MAX] = "";
    struct tool_home h;
    struct pl_wr out PL_CLEANUP(pl_wr_free) = pl_wr_heap(1 << 20);
    const char *value;
    int code = misuse(t);
    if (code >= 0)
        return code;
    pl_err e = tool_home(&h, t, true);
    if (e != PL_OK)
        return tool_fail(t, tool_home_name(t), e);
    code = ask_all(t, &h, &ws);
    if (code >= 0)
        return code;
    const struct tool_witness *other = odd(t, &ws);
    if (other)
        return tool_fail_with(t, other->at, PL_FAIL(CONFIG_PROGRAM), "it runs %s", other->program);
    for (unsigned i = 0; (value = tool_nth(t, "witness", i)); i++)
        if ((e = add_outside(&ws, value)) != PL_OK)
            return tool_fail(t, value, e);
    e = tool_witnesses_count(&ws, (int)tool_number(t, "liars", UINT64_MAX));
    if (e != PL_OK)
        return tool_fail_with(t, "witnesses", e, "%u others cosign each log", ws.quorum.n);
    const struct tool_config_files files = {.replaces = tool_text(t, "replaces"),
                                            .with = tool_text(t, "with"),
                                            .sign = tool_text(t, "sign")};
    e = tool_config_make(t, &h, &ws, &files, &out, failed);
    if (e != PL_OK)
        return tool_fail(t, failed, e);
    if (ws.n)
        tell(t, &ws);
    pl_wr_u8(&out, 0);
    return tool_deliver(t, (const char *)out.p);
}
