/* The report that a server's thread gets of its creations and rotations; see private/access.h. */
#include "client/custody/custody.h"
#include "private/access.h"

#include <string.h>

static thread_local struct pl_hsm_change_report *current;

void pl_hsm_report_changes(struct pl_hsm_change_report *report) { current = report; }

struct pl_hsm_change_report *pl_change_report(void) { return current; }

void pl_hsm_change_finish(struct pl_hsm_change_report *report)
{
    struct pl_sync *record = report->unfinished;
    pl_sync_close(&record);
    pl_hsm_result_free(report->description);
    *report = (struct pl_hsm_change_report){0};
}

/* Whether another member of a threshold key shows the same versions. */
static bool confirms(const struct pl_hsm_result *answer, const struct pl_api_key *first)
{
    struct pl_parsed memory PL_CLEANUP(pl_parsed_free) = {0};
    struct pl_api_key m;
    bool same = answer->error == PL_OK &&
                pl_parse(&memory, PL_API_key, &m, pl_result_span(answer)) == PL_OK &&
                m.min_version == first->min_version && m.versions.n == first->versions.n &&
                memcmp(m.commitment, first->commitment, sizeof(m.commitment)) == 0;
    for (size_t i = 0; same && i < m.versions.n; i++)
        same = m.versions.v[i].version == first->versions.v[i].version &&
               pl_span_eq(m.versions.v[i].public_key, first->versions.v[i].public_key);
    return same;
}

/* HTTP/2 sends headers before bodies, so a request without a body could overtake a rotation. */
void pl_change_report_describe(struct pl_hsm_key *key, const struct pl_replica *replica)
{
    struct pl_round r PL_CLEANUP(pl_round_free) = {
        .replica = replica,
        .vaults = pl_first_vaults(key->threshold ? key->threshold : 1),
        .method = "GET",
        .path = "?provenance",
        .body = PL_LIT("{}"),
        .deadline_ms = pl_round_ms(key->hsm, 0)};
    struct pl_parsed memory PL_CLEANUP(pl_parsed_free) = {0};
    struct pl_api_key m;
    if (!current || !pl_roster_has_annex(pl_anchor_roster(key->anchor)) ||
        pl_round_run(&r, key->hsm) != PL_OK || r.answer[0]->error != PL_OK)
        return;
    const struct pl_span text = pl_result_span(r.answer[0]);
    if (pl_parse(&memory, PL_API_key, &m, text) != PL_OK || !m.versions.n ||
        memcmp(m.handle, key->handle, sizeof(m.handle)) != 0 ||
        memcmp(m.commitment, key->commitment, sizeof(m.commitment)) != 0)
        return;
    for (size_t i = 1; i < key->threshold; i++)
        if (!confirms(r.answer[i], &m))
            return;
    for (size_t i = 0; i < m.versions.n; i++)
        pl_hsm_learn(key->opened, (uint32_t)m.versions.v[i].version, m.versions.v[i].public_key);
    pl_hsm_result_free(current->description);
    current->description = pl_result_new(text, (uint32_t)m.versions.v[0].version);
}

const struct pl_hsm_result *pl_change_report_of(const struct pl_hsm_key *key)
{
    struct pl_parsed memory PL_CLEANUP(pl_parsed_free) = {0};
    const struct pl_hsm_result *d = current ? current->description : NULL;
    struct pl_api_key m;
    const bool same = d && pl_parse(&memory, PL_API_key, &m, pl_result_span(d)) == PL_OK &&
                      memcmp(m.handle, key->handle, sizeof(m.handle)) == 0;
    return same ? d : NULL;
}
