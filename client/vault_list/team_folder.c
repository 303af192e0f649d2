/* What a member's folder says about the caller's key and the team's anchor. */
#include "client/vault_list/team.h"
#include "platform/input/input.h"

#include <string.h>

enum { TEXT_BYTES = 64 * 1024, SOURCES_MAX = 16 };

pl_err pl_folder_read_line(struct pl_span *out_line, struct pl_wr *out, const char *folder,
                           const char *name)
{
    char path[PL_HSM_PATH_SIZE];
    *out = pl_wr_heap(TEXT_BYTES);
    PL_TRY(pl_hsm_join(path, folder, name));
    PL_TRY(pl_hsm_explain(pl_file_read(out, path, TEXT_BYTES), "%s", path));
    pl_input_text(out);
    *out_line = pl_trimmed(pl_wr_span(out));
    return PL_OK;
}

bool pl_team_is_folder(const char *folder)
{
    return folder && pl_hsm_has_file(folder, PL_TEAM_FILE);
}

pl_err pl_folder_key_name(char out[PL_HSM_PATH_SIZE], const char *folder)
{
    struct pl_wr text PL_CLEANUP(pl_wr_free) = {0};
    struct pl_span line;
    if (!pl_team_is_folder(folder))
        return pl_hsm_join(out, folder, "/owner.pem");
    if (!pl_hsm_has_file(folder, "/identity"))
        return pl_hsm_join(out, folder, "/identity.pem");
    PL_TRY(pl_folder_read_line(&line, &text, folder, "/identity"));
    if (line.n == 0 || line.n >= PL_HSM_PATH_SIZE || memchr(line.p, '\n', line.n))
        return pl_hsm_explain(PL_FAIL(FILE_KIND), "%s/identity must name a key in one line",
                              folder);
    memcpy(out, line.p, line.n);
    out[line.n] = '\0';
    return PL_OK;
}

pl_err pl_team_anchor_write(struct pl_wr *out, const struct pl_anchor *a, unsigned k)
{
    const struct pl_roster *r = pl_anchor_roster(a);
    struct pl_span source[SOURCES_MAX];
    struct pl_api_team_anchor m = {.has_instance_id = a->has_instance,
                                   .has_k = k > 0,
                                   .k = k,
                                   .has_key_id = !a->has_instance,
                                   .has_roster = true,
                                   .sources = {source, 0}};
    for (; m.sources.n < r->m.vaults.n && m.sources.n < SOURCES_MAX; m.sources.n++)
        source[m.sources.n] = pl_span_str(r->m.vaults.v[m.sources.n].endpoint);
    memcpy(m.instance_id, a->id, sizeof(a->id));
    memcpy(m.key_id, a->id, sizeof(a->id));
    memcpy(m.roster, r->basis, sizeof(r->basis));
    memcpy(m.team, r->team, sizeof(r->team));
    return pl_api_write_team_anchor(out, &m);
}
