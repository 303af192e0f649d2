/* Reading and writing a team's state. A restore file is canonical JSON:
 *
 *     {"anchor": {"instance_id": B64U, "team": HEX}, "backup": {...}, "chain": roster_chain,
 *      "files": [{"content": B64U, "path": "/configs/ROOT.json"}], "request": B64U,
 *      "typ": "pleiad-restore-1"}
 *
 * `instance_id`, `backup` and `request` are optional. An invitation has the same form. */
#include "client/team/state.h"
#include "client/approvals/approval.h"
#include "client/holds/holds.h"
#include "client/vault_list/chain.h"
#include "platform/input/input.h"

#include <dirent.h>
#include <fnmatch.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#define RESTORE_TYP "pleiad-restore-1"
enum { FILE_PATH_SIZE = 512 };

static pl_err state_new(struct pl_team_state **out)
{
    struct pl_team_state *s = *out = calloc(1, sizeof(*s));
    pl_hsm_enter();
    PL_REQUIRE(s, NO_MEMORY);
    s->files = pl_wr_heap(PL_TEAM_STATE_BYTES);
    s->text = pl_wr_heap(PL_TEAM_STATE_BYTES);
    return pl_crypto_new(&s->crypto);
}

void pl_team_state_free(struct pl_team_state **state)
{
    struct pl_team_state *s = *state;
    if (!s)
        return;
    pl_approval_close(s->info.request);
    pl_vault_list_free(&s->list);
    pl_wr_free(&s->files);
    pl_wr_free(&s->text);
    pl_crypto_free(s->crypto);
    free(s);
    *state = NULL;
}

const struct pl_team_state_info *pl_team_state_about(const struct pl_team_state *state)
{
    return &state->info;
}

static pl_err add_file(struct pl_team_state *s, const char *path, struct pl_span content)
{
    pl_wr_vec(&s->files, pl_span(path, strlen(path) + 1));
    pl_wr_vec(&s->files, content);
    return pl_wr_end(&s->files);
}

bool pl_state_next_file(struct pl_state_file *out, struct pl_rd *files)
{
    if (!pl_rd_left(files))
        return false;
    out->path = (const char *)pl_rd_vec(files, PL_TEAM_STATE_BYTES).p;
    out->content = pl_rd_vec(files, PL_TEAM_STATE_BYTES);
    return true;
}

struct pl_span pl_state_find_file(const struct pl_team_state *s, const char *path)
{
    struct pl_state_file file;
    for (struct pl_rd files = pl_rd(pl_wr_span(&s->files)); pl_state_next_file(&file, &files);)
        if (strcmp(file.path, path) == 0)
            return file.content;
    return (struct pl_span){0};
}

bool pl_is_collateral_path(const char *path)
{
    return pl_folder_is_trusted_path(path) && (fnmatch("/collateral/*", path, 0) == 0 ||
                                               fnmatch("/authority/collateral/*", path, 0) == 0);
}

static bool take_anchor(struct pl_team_state *s, struct pl_span anchor)
{
    const struct pl_span instance = pl_json_member(anchor, "instance_id");
    struct pl_json j;
    pl_json_init(&j, instance);
    s->has_instance = instance.n > 0;
    if (s->has_instance && !pl_json_b64u_exact(&j, s->instance, sizeof(s->instance)))
        return false;
    return pl_json_hex_exact(pl_json_at(&j, anchor, "team"), s->info.team, sizeof(s->info.team));
}

static pl_err take_chain(struct pl_team_state *s, struct pl_span text)
{
    PL_TRY(pl_team_list_read(&s->list, s->crypto, s->info.team, NULL, text));
    const struct pl_roster *head = pl_chain_head(&s->list->chain);
    s->info.serial = head->m.serial;
    memcpy(s->info.roster_sha256, head->sha256, sizeof(head->sha256));
    return PL_OK;
}

/* ---- From a file ----------------------------------------------------------------------------- */

bool pl_is_restore_file(struct pl_span text)
{
    return pl_span_is(pl_json_member(text, "typ"), "\"" RESTORE_TYP "\"");
}

static pl_err damaged(const char *member)
{
    return pl_hsm_explain(PL_FAIL(TEAM_INVITATION),
                          "its member \"%s\" is missing or damaged; get the file again from the "
                          "colleague who sent it",
                          member);
}

static bool decode(struct pl_wr *out, struct pl_span string)
{
    struct pl_json j;
    *out = pl_wr_heap(string.n + 1);
    uint8_t *bytes = pl_wr_take(out, string.n + 1);
    pl_json_init(&j, string);
    return bytes && pl_json_b64u(&j, bytes, string.n, &out->n);
}

static pl_err parse_files(struct pl_team_state *s, struct pl_span list)
{
    char path[FILE_PATH_SIZE];
    struct pl_json j, name;
    struct pl_span item;
    pl_json_init(&j, list);
    for (pl_json_array(&j); pl_json_item(&j) && pl_json_raw(&j, &item);) {
        struct pl_wr content PL_CLEANUP(pl_wr_free) = {0};
        if (!pl_json_str(pl_json_at(&name, item, "path"), path, sizeof(path), 1, NULL) ||
            !decode(&content, pl_json_member(item, "content")))
            return damaged("files");
        PL_TRY(add_file(s, path, pl_wr_span(&content)));
    }
    return pl_json_end(&j) == PL_OK ? PL_OK : damaged("files");
}

static bool is_next(const struct pl_approval *request, const struct pl_team_state *s)
{
    const struct pl_roster *replaced = request ? request->content->roster.current : NULL;
    return replaced && memcmp(replaced->sha256, s->info.roster_sha256, 32) == 0;
}

static pl_err parse_request(struct pl_team_state *s, struct pl_span string)
{
    struct pl_wr text PL_CLEANUP(pl_wr_free) = {0};
    if (string.n &&
        (!decode(&text, string) || pl_approval_open(&s->info.request, text.p, text.n) != PL_OK ||
         !is_next(s->info.request, s)))
        return damaged("request");
    return PL_OK;
}

pl_err pl_team_state_parse(struct pl_team_state **out, struct pl_span text)
{
    PL_TRY(state_new(out));
    struct pl_team_state *s = *out;
    pl_wr_bytes(&s->text, text);
    pl_input_canonical(&s->text);
    PL_TRY(pl_wr_end(&s->text));
    const struct pl_span file = pl_wr_span(&s->text);
    s->info.is_restore_file = pl_is_restore_file(file);
    s->info.backup = pl_bytes_of(pl_json_member(file, "backup"));
    if (!s->info.is_restore_file &&
        !pl_span_is(pl_json_member(file, "typ"), "\"pleiad-invitation-1\""))
        return pl_hsm_explain(PL_FAIL(TEAM_INVITATION),
                              "this is neither a whole restore file nor an invitation; get it "
                              "again from the colleague who sent it");
    PL_TRY(take_anchor(s, pl_json_member(file, "anchor")) ? PL_OK : damaged("anchor"));
    PL_TRY(parse_files(s, pl_json_member(file, "files")));
    PL_TRY(take_chain(s, pl_json_member(file, "chain")));
    return parse_request(s, pl_json_member(file, "request"));
}

/* ---- From a folder or a backup --------------------------------------------------------------- */

/* Another source may have a document that this one lacks. */
static pl_err read_document(struct pl_team_state *s, const char *folder, const char *name)
{
    struct pl_wr text PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_TEAM_STATE_BYTES);
    char path[PL_HSM_PATH_SIZE];
    PL_TRY(pl_hsm_join(path, folder, name));
    if (!pl_file_there(path))
        return PL_OK;
    PL_TRY(pl_hsm_explain(pl_file_read(&text, path, PL_TEAM_STATE_BYTES), "%s", path));
    pl_input_text(&text);
    return add_file(s, name, pl_wr_span(&text));
}

/* The roster names its supplements only once it has its annex. */
static pl_err read_annex(struct pl_team_state *s, const char *folder, struct pl_roster *of)
{
    char name[PL_DOCUMENT_NAME_SIZE];
    for (enum pl_annex_part part = 0; part < PL_ANNEX_PARTS; part++) {
        if (!pl_annex_part_sha256(of, part))
            continue;
        pl_annex_file_name(name, pl_annex_part_sha256(of, part));
        PL_TRY(pl_state_find_file(s, name).n ? PL_OK : read_document(s, folder, name));
        PL_TRY(pl_annex_offer(of, s->crypto, pl_state_find_file(s, name)));
    }
    return PL_OK;
}

static pl_err read_holds(struct pl_team_state *s, const char *folder)
{
    char path[PL_HSM_PATH_SIZE];
    PL_TRY(pl_hsm_join(path, folder, PL_HOLDS_DIRECTORY));
    DIR *dir PL_CLEANUP(pl_dir_cleanup) = opendir(path);
    for (const struct dirent *file; dir && (file = readdir(dir));) {
        PL_TRY(pl_hsm_join(path, PL_HOLDS_DIRECTORY "/", file->d_name));
        PL_TRY(fnmatch("*.jsonl", path, 0) == 0 ? read_document(s, folder, path) : PL_OK);
    }
    return PL_OK;
}

static pl_err add_collateral(void *state, const char *path, struct pl_span content)
{
    return pl_is_collateral_path(path) ? add_file(state, path, content) : PL_OK;
}

static pl_err read_directory(struct pl_team_state *s, const char *folder, const uint8_t *team)
{
    struct pl_wr anchor PL_CLEANUP(pl_wr_free) = {0};
    char path[PL_HSM_PATH_SIZE];
    if (team && !pl_team_is_folder(folder)) {
        memcpy(s->info.team, team, sizeof(s->info.team));
    } else {
        PL_TRY(pl_team_anchor_text(&anchor, folder));
        if (!take_anchor(s, pl_wr_span(&anchor)))
            return pl_hsm_explain(PL_FAIL(ANCHOR_FORM), "%s%s", folder, PL_TEAM_FILE);
    }
    PL_TRY(pl_team_chain_path(path, folder, s->info.team));
    PL_TRY(pl_hsm_explain(pl_chain_file_read(&s->text, path), "%s", path));
    PL_TRY(pl_hsm_explain(take_chain(s, pl_wr_span(&s->text)), "%s", path));
    for (size_t i = 0; i < s->list->chain.n; i++) {
        pl_config_file_name(path, s->list->chain.roster[i]);
        PL_TRY(read_document(s, folder, path));
        PL_TRY(read_annex(s, folder, s->list->chain.roster[i]));
    }
    PL_TRY(read_holds(s, folder));
    return pl_folder_each_trusted(folder, add_collateral, s);
}

pl_err pl_team_state_read(struct pl_team_state **out, const char *path, const uint8_t *team)
{
    struct pl_wr text PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_TEAM_STATE_BYTES);
    struct stat st;
    pl_hsm_enter();
    if (stat(path, &st) == 0 && S_ISDIR(st.st_mode)) {
        PL_TRY(state_new(out));
        PL_TRY(read_directory(*out, path, team));
    } else {
        PL_TRY(pl_file_read(&text, path, PL_TEAM_STATE_BYTES));
        PL_TRY(pl_team_state_parse(out, pl_wr_span(&text)));
    }
    PL_REQUIRE(!team || memcmp((*out)->info.team, team, 32) == 0, ROSTER_TEAM);
    return PL_OK;
}

/* ---- Writing --------------------------------------------------------------------------------- */

pl_err pl_team_state_write(struct pl_wr *out, const struct pl_team_state *state,
                           const struct pl_approval *request, struct pl_span backup,
                           bool for_members)
{
    struct pl_jw j = pl_jw(out);
    struct pl_state_file file;
    PL_REQUIRE(!request || is_next(request, state), ROSTER_STALE);
    pl_jw_open(&j, '{');
    pl_jw_put_open(&j, "anchor", '{');
    if (for_members && state->has_instance)
        pl_jw_put_b64u(&j, "instance_id", PL_ARR(state->instance));
    pl_jw_put_hex(&j, "team", PL_ARR(state->info.team));
    pl_jw_close(&j, '}');
    if (backup.n)
        pl_jw_put_raw(&j, "backup", backup);
    pl_jw_put_raw(&j, "chain", pl_wr_span(&state->list->text));
    pl_jw_put_open(&j, "files", '[');
    for (struct pl_rd files = pl_rd(pl_wr_span(&state->files));
         pl_state_next_file(&file, &files);) {
        pl_jw_open(&j, '{');
        pl_jw_put_b64u(&j, "content", file.content);
        pl_jw_put_text(&j, "path", file.path);
        pl_jw_close(&j, '}');
    }
    pl_jw_close(&j, ']');
    if (request)
        pl_jw_put_b64u(&j, "request", pl_span_of(pl_approval_bytes(request)));
    pl_jw_put_text(&j, "typ", RESTORE_TYP);
    pl_jw_close(&j, '}');
    pl_wr_u8(out, '\n');
    return pl_wr_end(out);
}
