#include "client/hsm/attempts.h"
#include "client/vault_list/roster_round.h"
#include "platform/input/input.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

pl_err pl_roster_round_new(struct pl_roster_round **out, struct pl_document_sources from,
                           const char *route)
{
    const struct pl_api_roster *m = from.vaults;
    struct pl_roster_round *r = *out = calloc(1, sizeof(*r));
    PL_REQUIRE(r, NO_MEMORY);
    for (size_t i = 0; i < m->vaults.n; i++) {
        struct pl_place *place = &r->vault[i].place;
        memcpy(place->vault_id, m->vaults.v[i].vault_id, PL_ID_BYTES);
        snprintf(place->endpoint, sizeof(place->endpoint), "%s", m->vaults.v[i].endpoint);
    }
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

static void consider(struct pl_wr *out, struct pl_crypto *c, const struct pl_named_document *w,
                     struct pl_span found)
{
    const struct pl_span text = w->member ? pl_json_member(found, w->member) : found;
    if (!out->n && w->is_named(w->by, c, text))
        pl_wr_bytes(out, text);
}

static pl_err consider_file(struct pl_wr *out, struct pl_document_sources from,
                            const struct pl_named_document *w)
{
    struct pl_wr file PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_LIMIT_CONFIG_BYTES);
    char path[PL_HSM_PATH_SIZE];
    PL_TRY(pl_hsm_join(path, from.folder, w->file));
    if (pl_file_read(&file, path, PL_LIMIT_CONFIG_BYTES) == PL_OK) {
        pl_input_canonical(&file);
        consider(out, from.app->crypto, w, pl_wr_span(&file));
    }
    return PL_OK;
}

pl_err pl_document_obtain(struct pl_wr *out, struct pl_document_sources from,
                          const struct pl_named_document *wanted)
{
    struct pl_roster_round *r PL_CLEANUP(pl_roster_round_free) = NULL;
    PL_TRY(from.folder ? consider_file(out, from, wanted) : PL_OK);
    if (out->n)
        return pl_wr_end(out);
    PL_TRY(pl_roster_round_new(&r, from, wanted->route));
    PL_TRY(pl_roster_round_run(r, from));
    const struct pl_hsm_result *failed = NULL;
    for (size_t i = 0; i < from.vaults->vaults.n; i++) {
        const struct pl_hsm_result *answer = r->round.answer[i];
        if (answer->error == PL_OK)
            consider(out, from.app->crypto, wanted, pl_span(answer->bytes, answer->n));
        else if (!failed || pl_more_hopeful(failed->error, answer->error) == answer->error)
            failed = answer;
    }
    PL_TRY(pl_wr_end(out));
    if (out->n || !failed || pl_err_outlook(failed->error) == PL_OUTLOOK_FINAL)
        return PL_OK;
    return pl_result_check(failed);
}

/* ---- Annexes --------------------------------------------------------------------------------- */

const char *pl_annex_route(char out[static PL_DOCUMENT_ROUTE_SIZE], const uint8_t sha256[static 32])
{
    char hex[65];
    pl_hex(hex, pl_span(sha256, 32));
    snprintf(out, PL_DOCUMENT_ROUTE_SIZE, PL_ANNEX_ROUTE "%s", hex);
    return out;
}

void pl_annex_file_name(char out[static PL_DOCUMENT_NAME_SIZE], const uint8_t sha256[static 32])
{
    char hex[65];
    pl_hex(hex, pl_span(sha256, 32));
    snprintf(out, PL_DOCUMENT_NAME_SIZE, "/annex.%s.json", hex);
}

static bool names_annex(const struct pl_roster *r, struct pl_crypto *c, struct pl_span text)
{
    uint8_t digest[32];
    return pl_annex_digest(c, digest, text) == PL_OK && memcmp(digest, r->annex_sha256, 32) == 0;
}

pl_err pl_annex_obtain(struct pl_wr *out, struct pl_document_sources from,
                       const struct pl_roster *of)
{
    struct pl_named_document w = {.by = of, .is_named = names_annex};
    struct pl_span known;
    *out = pl_wr_heap(PL_ANNEX_BYTES);
    PL_TRY(pl_annex_known(&known, from.app->crypto, of->annex_sha256));
    pl_wr_bytes(out, known.n ? known : of->annex);
    if (out->n)
        return pl_wr_end(out);
    pl_annex_file_name(w.file, of->annex_sha256);
    pl_annex_route(w.route, of->annex_sha256);
    PL_TRY(pl_document_obtain(out, from, &w));
    PL_REQUIRE(out->n, ROSTER_ANNEX);
    return PL_OK;
}
