#include "client/hsm/attempts.h"
#include "client/hsm/verdict.h"
#include "client/vault_list/roster_round.h"
#include "client/vault_list/list.h"
#include "client/vault_list/team.h"
#include "platform/input/input.h"

#include <dirent.h>
#include <fnmatch.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

enum { FILE_BYTES = 4 * PL_SUPPLEMENT_BYTES }; /* an editor may have indented it */

pl_err pl_roster_round_new(struct pl_roster_round **out, struct pl_document_sources from,
                           const char *route)
{
    const struct pl_api_roster *m = from.vaults;
    struct pl_roster_round *r = *out = calloc(1, sizeof(*r));
    PL_REQUIRE(r, NO_MEMORY);
    for (size_t i = 0; i < m->vaults.n; i++)
        r->vault[i].place = pl_roster_place(&m->vaults.v[i]);
    r->round = (struct pl_round){.replica = r->vault,
                                 .vaults = pl_first_vaults(m->vaults.n),
                                 .method = "GET",
                                 .path = route,
                                 .deadline_ms = from.deadline_ms ? from.deadline_ms : PL_RECOVER_MS,
                                 .as = from.anchor ? PL_AS_CALLER : PL_AS_INSPECTOR,
                                 .repeatable = true};
    return PL_OK;
}

pl_err pl_roster_round_run(struct pl_roster_round *r, struct pl_document_sources from)
{
    pl_round_free(&r->round);
    return r->round.vaults ? pl_round_run_as(&r->round, from.app, from.anchor) : PL_OK;
}

void pl_roster_round_free(struct pl_roster_round **r)
{
    if (*r)
        pl_round_free(&(*r)->round);
    free(*r);
}

/* ---- Finding a document ---------------------------------------------------------------------- */

static bool is_wanted(const struct pl_named_document *w, struct pl_crypto *c, struct pl_span text)
{
    uint8_t digest[32];
    if (!w->annex_sha256)
        return w->is_named(w->by, c, text);
    return pl_annex_digest(c, digest, text) == PL_OK &&
           memcmp(digest, w->annex_sha256, sizeof(digest)) == 0;
}

struct search {
    struct pl_wr *out;
    struct pl_crypto *crypto;
    const struct pl_named_document *wanted;
};

static void consider(const struct search *s, struct pl_span found)
{
    const struct pl_span text =
        s->wanted->member ? pl_json_member(found, s->wanted->member) : found;
    if (!s->out->n && is_wanted(s->wanted, s->crypto, text))
        pl_wr_bytes(s->out, text);
}

/* The first copy ends the round, since its digest proves it. */
static bool answered(struct pl_round *r, size_t i)
{
    const struct search *s = r->user;
    if (r->answer[i]->error == PL_OK)
        consider(s, pl_result_span(r->answer[i]));
    r->stop = s->out->n > 0;
    return false;
}

static pl_err consider_file(const struct search *s, const char *folder)
{
    struct pl_wr file PL_CLEANUP(pl_wr_free) = pl_wr_heap(FILE_BYTES);
    char path[PL_HSM_PATH_SIZE];
    PL_TRY(pl_hsm_join(path, folder, s->wanted->file));
    if (pl_file_read(&file, path, FILE_BYTES) == PL_OK) {
        pl_input_canonical(&file);
        consider(s, pl_wr_span(&file));
    }
    return PL_OK;
}

pl_err pl_document_obtain(struct pl_wr *out, struct pl_document_sources from,
                          const struct pl_named_document *wanted)
{
    struct pl_roster_round *r PL_CLEANUP(pl_roster_round_free) = NULL;
    struct search search = {out, from.app->crypto, wanted};
    PL_TRY(from.folder ? consider_file(&search, from.folder) : PL_OK);
    if (out->n)
        return pl_wr_end(out);
    PL_TRY(pl_roster_round_new(&r, from, wanted->route));
    r->round.answered = answered;
    r->round.user = &search;
    PL_TRY(pl_roster_round_run(r, from));
    PL_TRY(pl_wr_end(out));
    if (out->n)
        return PL_OK;
    /* Any one vault may have the document, so it is missing only if each has said so. */
    struct pl_standings answers = {.of_team = false};
    for (size_t i = 0; i < from.vaults->vaults.n; i++) {
        const pl_err e = r->round.answer[i]->error;
        pl_standings_add(&answers, pl_judge(e == PL_OK ? PL_FAIL(VAULT_ANSWER) : e, 0, false));
    }
    const struct pl_round_verdict v = pl_verdict_of(&answers, 1);
    if (v.error == PL_OK || pl_err_outlook(v.error) == PL_OUTLOOK_FINAL)
        return PL_OK;
    return pl_verdict_fail(v, r->round.answer[v.at]);
}

/* ---- Annexes --------------------------------------------------------------------------------- */

const char *pl_annex_route(char out[static PL_DOCUMENT_ROUTE_SIZE], const uint8_t sha256[static 32])
{
    snprintf(out, PL_DOCUMENT_ROUTE_SIZE, PL_ANNEX_ROUTE "%s", pl_hex32(sha256).text);
    return out;
}

void pl_annex_file_name(char out[static PL_DOCUMENT_NAME_SIZE], const uint8_t sha256[static 32])
{
    snprintf(out, PL_DOCUMENT_NAME_SIZE, "/annex.%s.json", pl_hex32(sha256).text);
}

static pl_err obtain_part(struct pl_wr *out, struct pl_document_sources from,
                          const uint8_t sha256[static 32])
{
    struct pl_named_document w = {.annex_sha256 = sha256};
    pl_annex_file_name(w.file, sha256);
    pl_annex_route(w.route, sha256);
    PL_TRY(pl_document_obtain(out, from, &w));
    PL_REQUIRE(out->n, ROSTER_ANNEX);
    return PL_OK;
}

pl_err pl_annex_obtain(struct pl_wr *out, struct pl_document_sources from,
                       const struct pl_roster *of)
{
    struct pl_span known;
    *out = pl_wr_heap(PL_ANNEX_BYTES);
    PL_TRY(pl_annex_known(&known, from.app->crypto, of->annex_sha256));
    pl_wr_bytes(out, known.n ? known : of->annex);
    return out->n ? pl_wr_end(out) : obtain_part(out, from, of->annex_sha256);
}

pl_err pl_annex_complete(struct pl_roster *r, struct pl_document_sources from,
                         enum pl_annex_part last)
{
    for (enum pl_annex_part part = 0; part <= last; part++) {
        struct pl_wr text PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_SUPPLEMENT_BYTES);
        if (!pl_annex_lacks(r, part))
            continue;
        PL_TRY(obtain_part(&text, from, pl_annex_part_sha256(r, part)));
        PL_TRY(pl_annex_offer(r, from.app->crypto, pl_wr_span(&text)));
    }
    return PL_OK;
}

/* ---- The copies in a folder ------------------------------------------------------------------ */

/* Sources that have no vaults. */
static struct pl_document_sources only_folder(struct pl_app *app, const char *folder)
{
    static const struct pl_api_roster none;
    return (struct pl_document_sources){.app = app, .folder = folder, .vaults = &none};
}

/* Appends the names of the files of a roster's parts. The roster itself may lack its annex. */
static pl_err list_files(struct pl_wr *out, const struct pl_roster *r, struct pl_crypto *c,
                         const char *folder)
{
    struct pl_roster *copy PL_CLEANUP(pl_roster_cleanup) = NULL;
    char name[PL_DOCUMENT_NAME_SIZE];
    if (pl_annex_lacks(r, PL_PART_ANNEX)) {
        PL_TRY(pl_roster_load(&copy, c, r->text, NULL));
        const pl_err e = pl_annex_complete(copy, only_folder(&(struct pl_app){.crypto = c}, folder),
                                           PL_PART_ANNEX);
        PL_TRY(pl_err_code(e) == PL_E_ROSTER_ANNEX ? PL_OK : e);
        r = copy;
    }
    for (enum pl_annex_part part = 0; part < PL_ANNEX_PARTS; part++) {
        if (!pl_annex_part_sha256(r, part))
            continue;
        pl_annex_file_name(name, pl_annex_part_sha256(r, part));
        pl_wr_str(out, name);
    }
    return pl_wr_end(out);
}

static bool has_other_team(const char *folder, const char *own_path)
{
    DIR *dir PL_CLEANUP(pl_dir_cleanup) = opendir(folder);
    for (const struct dirent *file; dir && (file = readdir(dir));)
        if (fnmatch("rosters.*.json", file->d_name, 0) == 0 &&
            strcmp(file->d_name, strrchr(own_path, '/') + 1) != 0)
            return true;
    return false;
}

/* The folder's stored rosters may be older or newer than `chain`, and a restore would need their
 * parts. Nothing is removed if they cannot be read, or if the folder also serves another team. */
static pl_err remove_unnamed(const struct pl_chain *chain, struct pl_crypto *c, const char *folder)
{
    struct pl_vault_list *stored PL_CLEANUP(pl_vault_list_free) = NULL;
    char name[PL_DOCUMENT_NAME_SIZE], path[PL_HSM_PATH_SIZE];
    PL_TRY(pl_team_chain_path(path, folder, pl_chain_head(chain)->team));
    if (has_other_team(folder, path))
        return PL_OK;
    PL_TRY(pl_team_list_load(&stored, c, pl_chain_head(chain)->team, path));
    struct pl_wr named PL_CLEANUP(pl_wr_free) =
        pl_wr_heap((chain->n + stored->chain.n) * PL_ANNEX_PARTS * PL_DOCUMENT_NAME_SIZE);
    for (size_t i = 0; i < chain->n; i++)
        PL_TRY(list_files(&named, chain->roster[i], c, folder));
    for (size_t i = 0; i < stored->chain.n; i++)
        PL_TRY(list_files(&named, stored->chain.roster[i], c, folder));
    pl_annex_file_name(name, pl_chain_head(chain)->sha256); /* which shows the length of a name */
    DIR *dir PL_CLEANUP(pl_dir_cleanup) = opendir(folder);
    for (const struct dirent *file; dir && (file = readdir(dir));)
        if (strlen(file->d_name) == strlen(name + 1) &&
            fnmatch("annex.*.json", file->d_name, 0) == 0 &&
            !pl_span_contains(pl_wr_span(&named), file->d_name))
            (void)unlinkat(dirfd(dir), file->d_name, 0);
    return PL_OK;
}

/* Returns whether it has written a file. */
static bool keep_part(const struct pl_roster *r, enum pl_annex_part part, const char *folder)
{
    const struct pl_span text = pl_annex_part_text(r, part);
    char name[PL_DOCUMENT_NAME_SIZE], path[PL_HSM_PATH_SIZE];
    if (!text.n || pl_annex_is_known(text))
        return false;
    pl_annex_file_name(name, pl_annex_part_sha256(r, part));
    return pl_hsm_join(path, folder, name) == PL_OK && !pl_file_there(path) &&
           pl_file_write(path, text, 0644, PL_FILE_REPLACE) == PL_OK;
}

void pl_annexes_keep(const struct pl_chain *chain, struct pl_crypto *c, const char *folder)
{
    bool has_grown = false;
    for (size_t i = 0; folder && i < chain->n; i++)
        for (enum pl_annex_part part = 0; part < PL_ANNEX_PARTS; part++)
            has_grown |= keep_part(chain->roster[i], part, folder) && part != PL_PART_ANNEX;
    if (has_grown)
        (void)!remove_unnamed(chain, c, folder);
}

/* ---- Approved policies ----------------------------------------------------------------------- */

static pl_err complete_up_to(struct pl_roster *r, struct pl_document_sources from,
                             const struct pl_chain *known, enum pl_annex_part last)
{
    for (size_t i = known ? known->n : 0; i-- > 0;)
        PL_TRY(pl_annex_inherit(r, from.app->crypto, known->roster[i], last));
    return pl_annex_complete(r, from, last);
}

/* The annex says whether the team is upgraded, and so what its vaults expect of a client. Most
 * calls work without it, so a failure is no error. Returns whether the roster has just got it. */
static bool add_annex(struct pl_roster *r, struct pl_document_sources from,
                      const struct pl_chain *known)
{
    if (!r || !pl_annex_lacks(r, PL_PART_ANNEX))
        return false;
    if (complete_up_to(r, from, known, PL_PART_ANNEX) == PL_OK)
        return true;
    pl_failure_clear();
    return false;
}

/* Unless the vaults have confirmed the roster, too few of them serve for any use of an approved
 * policy. An older roster whose parts no vault has is one that their chains have dropped. */
pl_err pl_anchor_complete_policies(struct pl_anchor *a, struct pl_app *app,
                                   const struct pl_chain *known, bool is_confirmed)
{
    const struct pl_chain *chain = &a->list->chain;
    struct pl_document_sources from = only_folder(app, app->list_folder);
    bool has_any = false;
    if (is_confirmed && chain->n) {
        from.vaults = &pl_chain_head(chain)->m;
        from.anchor = a;
    }
    for (size_t i = 0; i < chain->n; i++) {
        if (!pl_roster_lacks_policies(chain->roster[i]))
            continue;
        const pl_err e = complete_up_to(chain->roster[i], from, known, PL_PART_POLICIES);
        const bool is_required = is_confirmed && i == chain->n - 1;
        PL_TRY(pl_err_code(e) == PL_E_ROSTER_ANNEX && !is_required ? PL_OK : e);
        has_any = true;
    }
    has_any |= add_annex(pl_chain_head(chain), from, known);
    if (has_any && is_confirmed)
        pl_annexes_keep(chain, app->crypto, app->list_folder);
    return PL_OK;
}
