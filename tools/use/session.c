/* Opening the constellation and the key, and printing results. */
#include "private/inventory.h"
#include "private/tracking.h"
#include "tools/cli/keys.h"
#include "tools/cli/screen.h"
#include "tools/cli/tracking.h"
#include "tools/use/use.h"

#include <stdlib.h>
#include <string.h>
#include <unistd.h>

enum { OUTPUT_MAX = 1 << 20 };

int tool_use_connect(struct tool *t, struct tool_use *u, bool as_owner, const char *identity)
{
    const int code = tool_connect(&u->hsm, t, PL_HSM_CONFIG(.as_owner = as_owner), identity);
    return code < 0 && tool_takes(t, "approval") ? tool_approvals_read(t, &u->approvals) : code;
}

int tool_use_open_key(struct tool *t, struct tool_use *u, const char *given)
{
    u->subject = given;
    const int code = tool_key_find(&u->found, t, u->hsm, given);
    if (code >= 0)
        return code;
    const pl_err e = pl_hsm_key_open(&u->key, u->hsm, tool_key_locator(&u->found));
    return e == PL_OK ? -1 : tool_use_fail(t, given, e);
}

int tool_use_begin(struct tool *t, struct tool_use *u)
{
    const bool as_owner = tool_job_who(t, TOOL_APP) == TOOL_OWNER;
    const int code = tool_use_connect(t, u, as_owner, tool_text(t, "identity"));
    return code >= 0 ? code : tool_use_open_key(t, u, tool_text(t, "key"));
}

const struct pl_type_row *tool_use_row(const struct tool_use *u)
{
    return pl_type_row(pl_key_type_of(pl_span_str(pl_hsm_key_type(u->key))));
}

void tool_use_end(struct tool_use *u)
{
    pl_hsm_result_free(u->result);
    pl_hsm_message_free(u->message);
    pl_hsm_key_close(u->key);
    pl_hsm_close(u->hsm);
    pl_wr_free(&u->input);
    openpgp_free(&u->openpgp);
    if (u->clear_text)
        fclose(u->clear_text);
    tool_approvals_end(&u->approvals);
    *u = (struct tool_use){0};
}

/* ---- Output ---------------------------------------------------------------------------------- */

int tool_use_check_output(const struct tool *t, enum tool_output how)
{
    if (how != TOOL_OUT_BYTES || t->json || !isatty(STDOUT_FILENO))
        return -1;
    return tool_usage(t, "the output is binary: redirect it to a file or a program");
}

static void write_json(struct pl_wr *w, const struct tool_use *u, const char *field,
                       enum tool_output how, struct pl_span bytes)
{
    struct pl_jw j = pl_jw(w);
    pl_jw_open(&j, '{');
    pl_jw_put_text(&j, "key", TOOL_KEY_SHOWN(pl_hsm_key_name(u->key)));
    if (field)
        pl_jw_key(&j, field);
    if (how == TOOL_OUT_TEXT)
        pl_jw_str(&j, bytes);
    else if (how == TOOL_OUT_HEX)
        pl_jw_hex(&j, bytes);
    else if (how == TOOL_OUT_BYTES)
        pl_jw_b64u(&j, bytes);
    else if (field)
        pl_jw_bool(&j, true);
    pl_jw_put_u64(&j, "version", pl_hsm_result_version(u->result));
    pl_jw_close(&j, '}');
}

int tool_use_print(const struct tool *t, const struct tool_use *u, const char *field,
                   enum tool_output how)
{
    struct pl_span bytes;
    bytes.p = pl_hsm_result_bytes(u->result, &bytes.n);
    return tool_use_print_bytes(t, u, field, how, bytes);
}

int tool_use_print_bytes(const struct tool *t, const struct tool_use *u, const char *field,
                         enum tool_output how, struct pl_span bytes)
{
    struct pl_wr w PL_CLEANUP(pl_wr_free) = pl_wr_heap(OUTPUT_MAX);
    char hex[2 * sizeof(u->tag) + 1];
    if (how == TOOL_OUT_TEXT && bytes.n && bytes.p[bytes.n - 1] == '\n')
        bytes.n--;
    if (t->json) {
        write_json(&w, u, field, how, bytes);
    } else if (how == TOOL_OUT_HEX) {
        PL_ASSERT(bytes.n <= sizeof(u->tag));
        pl_hex(hex, bytes);
        pl_wr_str(&w, hex);
    } else {
        pl_wr_bytes(&w, bytes);
    }
    if (t->json || how != TOOL_OUT_BYTES)
        pl_wr_u8(&w, '\n');
    pl_err e = pl_wr_end(&w);
    if (e == PL_OK)
        e = tool_out_bytes(pl_wr_span(&w), false);
    return e == PL_OK ? TOOL_DONE : tool_fail(t, "standard output", e);
}

/* A team's vaults keep the descriptor, whereas a sole owner has to know its file. */
static void print_briefly(const struct tool *t, const struct pl_hsm_key *key,
                          const struct pl_descriptor_info *info, const char *path)
{
    char custody[64];
    const bool names_file = !pl_team_is_folder(tool_home_name(t));
    if (pl_hsm_key_threshold(key))
        (void)snprintf(custody, sizeof(custody), "as a %u-of-%u threshold key", info->k, info->n);
    else
        (void)snprintf(custody, sizeof(custody), "in %zu vault%s", info->vaults,
                       info->vaults == 1 ? "" : "s");
    tool_line_end(tool_line(0), "created the %s key %s %s%s%s", pl_hsm_key_type(key),
                  TOOL_KEY_SHOWN(pl_hsm_key_name(key)), custody,
                  names_file ? "; its descriptor is " : "", names_file ? path : "");
}

static pl_err print_created(const struct tool *t, const struct pl_hsm_key *key,
                            const char *descriptor)
{
    static struct pl_descriptor_info info;
    struct pl_wr w PL_CLEANUP(pl_wr_free) = pl_wr_heap(OUTPUT_MAX);
    struct pl_jw j = pl_jw(&w);
    char path[PL_HSM_PATH_SIZE], vault[2 * PL_ID_BYTES + 1];
    bool named;
    size_t n;
    const void *text = pl_hsm_key_descriptor(key, &n);
    PL_TRY(pl_descriptor_info(&info, NULL, text, n));
    PL_TRY(pl_hsm_folder_find(path, &named, descriptor ? NULL : tool_home_name(t),
                              descriptor ? descriptor : pl_hsm_key_name(key)));
    pl_hex(vault, PL_ARR(info.vault[0].place.vault_id));
    if (tool_is_brief(t)) {
        print_briefly(t, key, &info, path);
        return PL_OK;
    }
    if (!t->json) {
        printf("created the %s key %s ", pl_hsm_key_type(key),
               TOOL_KEY_SHOWN(pl_hsm_key_name(key)));
        if (pl_hsm_key_threshold(key))
            printf("as a %u-of-%u threshold key ", info.k, info.n);
        fputs("in ", stdout);
        tool_put_replicas(key);
        fputs("; its descriptor is ", stdout);
        tool_put(stdout, path);
        putchar('\n');
        return PL_OK;
    }
    pl_jw_open(&j, '{');
    pl_jw_put_text(&j, "descriptor", path);
    pl_jw_put_b64u(&j, "handle", PL_ARR(info.vault[0].handle));
    pl_jw_put_text(&j, "name", TOOL_KEY_SHOWN(pl_hsm_key_name(key)));
    if (pl_hsm_key_threshold(key))
        pl_jw_put_u64(&j, "threshold", info.k);
    pl_jw_put_text(&j, "type", pl_hsm_key_type(key));
    pl_jw_put_text(&j, "vault_id", vault);
    pl_jw_key(&j, "vaults");
    tool_replicas_json(&j, key);
    pl_jw_close(&j, '}');
    PL_TRY(pl_wr_end(&w));
    return tool_json(t, pl_wr_span(&w));
}

/* The key exists by now, so a failure here is not the command's. */
void tool_use_print_custody(const struct tool *t, struct pl_hsm_key *key,
                            const struct pl_hsm_key_spec *spec)
{
    struct pl_hsm_result *line;
    fflush(stdout);
    if (pl_hsm_key_caveat(key, spec, &line) == PL_OK && line)
        tool_note(t, "warning: %s", (const char *)pl_hsm_result_bytes(line, NULL));
    pl_hsm_result_free(line);
    if (pl_hsm_key_threshold(key) &&
        pl_op_fits(PL_OP_SIGN, pl_key_type_of(pl_span_str(pl_hsm_key_type(key)))))
        tool_note_unused(t, "fault-check", "on a threshold key, whose results the client verifies");
    if (pl_key_own_vendors(key, &line) == PL_OK && line)
        tool_note(t, "vendors: %s", (const char *)pl_hsm_result_bytes(line, NULL));
    pl_hsm_result_free(line);
}

int tool_use_print_created(const struct tool *t, struct pl_hsm_key *key,
                           const struct pl_hsm_key_spec *spec)
{
    const char *descriptor = spec ? spec->descriptor : NULL;
    const pl_err e = print_created(t, key, descriptor);
    tool_use_print_custody(t, key, spec);
    if (!pl_hsm_key_is_tracked(key))
        tool_advise_tracking(t, descriptor);
    return e == PL_OK ? TOOL_DONE : tool_fail(t, TOOL_KEY_SHOWN(pl_hsm_key_name(key)), e);
}
