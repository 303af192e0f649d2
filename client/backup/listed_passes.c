/* The requests of a listed restore: see listed.h. */
#include "client/backup/listed.h"
#include "client/hsm/round.h"
#include "client/vault_list/team.h"

#include <stdlib.h>
#include <string.h>

static struct pl_round round_of(const struct pl_listed_vaults *all, uint64_t vaults)
{
    return (struct pl_round){.replica = all->replica,
                             .vaults = vaults,
                             .method = "POST",
                             .path = "/v1/restore/listed",
                             .deadline_ms = PL_BACKUP_REQUEST_MS,
                             .as = PL_AS_OWNER};
}

/* ---- The status ------------------------------------------------------------------------------ */

void pl_listed_vaults_free(struct pl_listed_vaults **all)
{
    if (!*all)
        return;
    for (size_t i = 0; i < PL_VAULTS_MAX; i++) {
        pl_parsed_free(&(*all)->at[i].memory);
        pl_hsm_result_free((*all)->at[i].answer);
    }
    free((*all)->replica);
    free(*all);
    *all = NULL;
}

pl_err pl_listed_ask(struct pl_listed_vaults **out, struct pl_hsm *hsm)
{
    struct pl_listed_vaults *all = *out = calloc(1, sizeof(*all));
    PL_REQUIRE(all, NO_MEMORY);
    all->hsm = hsm;
    all->roster = pl_anchor_roster(hsm->anchor);
    PL_REQUIRE(all->roster, TEAM_FOLDER);
    all->replica = pl_backup_vaults(hsm, all->roster);
    PL_REQUIRE(all->replica, NO_MEMORY);
    struct pl_round r PL_CLEANUP(pl_round_free) =
        round_of(all, pl_first_vaults(all->roster->m.vaults.n));
    r.body = PL_LIT("{}");
    r.repeatable = true;
    if (r.vaults)
        PL_TRY(pl_round_run(&r, hsm));
    PL_EACH_IN_SET(i, r.vaults) {
        struct pl_listed_vault *v = &all->at[i];
        v->answer = r.answer[i];
        r.answer[i] = NULL;
        if (v->answer->error != PL_OK)
            continue;
        PL_REQUIRE(pl_parse_answer(&v->memory, PL_API_listed_status, &v->m, v->answer) == PL_OK,
                   VAULT_ANSWER);
        all->answered |= UINT64_C(1) << i;
    }
    pl_hsm_enter();
    return PL_OK;
}

pl_err pl_listed_require(const struct pl_listed_vaults *all, uint64_t vaults)
{
    PL_EACH_IN_SET(i, vaults & ~all->answered)
        return pl_hsm_explain(
            all->at[i].answer->error,
            "the vault at %s must take part; start or replace it, or give --force",
            all->replica[i].place.endpoint);
    return PL_OK;
}

bool pl_listed_awaits(const struct pl_listed_vaults *all, const uint8_t vault_id[static 32],
                      const uint8_t handle[static 16])
{
    const struct pl_api_team_vault *v = pl_roster_vault(all->roster, vault_id);
    if (!v)
        return false;
    const struct pl_span awaiting = all->at[v - all->roster->m.vaults.v].m.awaiting;
    for (size_t at = 0; at + PL_HANDLE_BYTES <= awaiting.n; at += PL_HANDLE_BYTES)
        if (memcmp(awaiting.p + at, handle, PL_HANDLE_BYTES) == 0)
            return true;
    return false;
}

void pl_listed_close_all(const struct pl_listed_vaults *all)
{
    struct pl_round r PL_CLEANUP(pl_round_free) = round_of(all, 0);
    PL_EACH_IN_SET(i, all->answered)
        r.vaults |= (uint64_t)all->at[i].m.opened << i;
    r.body = PL_LIT("{\"close\":true}");
    r.repeatable = true;
    if (r.vaults)
        (void)!pl_round_run(&r, all->hsm);
}

/* ---- The backup ------------------------------------------------------------------------------ */

void pl_listed_source_free(struct pl_listed_source **source)
{
    if (!*source)
        return;
    for (size_t i = 0; i < PL_VAULTS_MAX; i++)
        pl_parts_free(&(*source)->parts[i]);
    pl_backup_close(&(*source)->set);
    free(*source);
    *source = NULL;
}

static const uint8_t *file_for(const struct pl_backup_set *set, const struct pl_roster *roster,
                               const uint8_t *vault_id)
{
    if (pl_backup_has_vault(set->path, vault_id))
        return vault_id;
    for (size_t i = 0; i < set->roster->m.vaults.n; i++) {
        const uint8_t *id = set->roster->m.vaults.v[i].vault_id;
        if (!pl_roster_vault(roster, id) && pl_roster_succeeds(roster, id, vault_id) &&
            pl_backup_has_vault(set->path, id))
            return id;
    }
    return NULL;
}

pl_err pl_listed_source_open(struct pl_listed_source **out, const struct pl_roster *roster,
                             const char *path)
{
    struct pl_listed_source *s = *out = calloc(1, sizeof(*s));
    PL_REQUIRE(s, NO_MEMORY);
    PL_TRY(pl_backup_open(&s->set, path));
    for (size_t i = 0; i < roster->m.vaults.n; i++) {
        struct pl_backup_reader file PL_CLEANUP(pl_backup_reader_close) = {0};
        s->from[i] = file_for(&s->set, roster, roster->m.vaults.v[i].vault_id);
        if (!s->from[i])
            continue;
        PL_TRY(pl_backup_reader_open(&file, &s->set, s->from[i]));
        PL_TRY(pl_parts_load(&s->parts[i], s->set.crypto, file.parts.text));
        s->vaults |= UINT64_C(1) << i;
    }
    return PL_OK;
}

uint64_t pl_listed_begun(const struct pl_listed_vaults *all, const struct pl_listed_source *source)
{
    uint64_t begun = 0;
    PL_EACH_IN_SET(i, source->vaults & all->answered) {
        const struct pl_api_listed_status *m = &all->at[i].m;
        if (m->shares && memcmp(m->parts, source->parts[i].sha256, sizeof(m->parts)) == 0)
            begun |= UINT64_C(1) << i;
    }
    return begun;
}

/* ---- A pass ---------------------------------------------------------------------------------- */

struct passing {
    const struct pl_listed_vaults *all;
    const struct pl_listed_source *source;
    const struct pl_listed_pass *pass;
    struct pl_register reg; /* its first vault is the one whose record is being opened */
    struct pl_backup_reader file[PL_VAULTS_MAX];
    struct pl_wr request[PL_VAULTS_MAX];
    struct pl_round_request each[PL_VAULTS_MAX];
    pl_err failure;
    char detail[PL_DETAIL_SIZE];
};

static void passing_free(struct passing **p)
{
    if (!*p)
        return;
    for (size_t i = 0; i < PL_VAULTS_MAX; i++) {
        pl_backup_reader_close(&(*p)->file[i]);
        pl_wr_free(&(*p)->request[i]);
    }
    pl_register_close(&(*p)->reg);
    free(*p);
}

static pl_err set_request(struct passing *p, size_t i, const struct pl_api_listed_request *m)
{
    pl_wr_free(&p->request[i]);
    p->request[i] = pl_wr_heap(PL_LIMIT_BODY_BYTES);
    PL_TRY(pl_api_write_listed_request(&p->request[i], m));
    p->each[i].body = pl_wr_span(&p->request[i]);
    return PL_OK;
}

static pl_err take_records(struct passing *p, size_t i, struct pl_span contents)
{
    struct pl_parsed memory PL_CLEANUP(pl_parsed_free) = {0};
    struct pl_api_backup_contents m;
    PL_REQUIRE(pl_parse(&memory, PL_API_backup_contents, &m, contents) == PL_OK, VAULT_ANSWER);
    memcpy(p->reg.vault_id[0], p->source->from[i], PL_ID_BYTES);
    for (size_t n = 0; n < m.records.n; n++) {
        struct pl_value value PL_CLEANUP(pl_value_free) = {0};
        struct pl_shown_pin pin PL_CLEANUP(pl_shown_pin_free) = {0};
        const bool opens = pl_value_open(&value, &p->reg, 0, &m.records.v[n]) == PL_OK;
        PL_TRY(pl_pin_read(&pin, &p->reg, 0, &m.records.v[n]));
        if (m.records.v[n].pin.n && (opens || *pin.value.name))
            PL_TRY(p->pass->pin(p->pass->arg, i, opens ? value.name : pin.value.name, &pin));
        if (opens && !value.removed)
            PL_TRY(p->pass->record(p->pass->arg, &value));
    }
    return PL_OK;
}

static pl_err take_answer(bool *out_more, struct passing *p, size_t i,
                          const struct pl_hsm_result *answer)
{
    struct pl_parsed memory PL_CLEANUP(pl_parsed_free) = {0};
    struct pl_api_listed_status m;
    PL_TRY(pl_hsm_explain(answer->error, "the vault at %s; repeat the command",
                          p->all->replica[i].place.endpoint));
    PL_REQUIRE(pl_parse_answer(&memory, PL_API_listed_status, &m, answer) == PL_OK, VAULT_ANSWER);
    if (m.has_contents && p->pass->record)
        PL_TRY(take_records(p, i, m.contents));
    *out_more = !p->file[i].chain.complete;
    if (!*out_more)
        return PL_OK;
    PL_TRY(pl_backup_reader_next(&p->file[i]));
    return set_request(p, i,
                       &(struct pl_api_listed_request){.has_page = true, .page = p->file[i].line});
}

static bool answered(struct pl_round *r, size_t i)
{
    struct passing *p = r->user;
    bool more = false;
    if (r->stop)
        return false;
    pl_hsm_enter();
    p->failure = take_answer(&more, p, i, r->answer[i]);
    r->stop = p->failure != PL_OK;
    if (r->stop)
        (void)snprintf(p->detail, sizeof(p->detail), "%s", pl_hsm_detail());
    return more && !r->stop;
}

pl_err pl_listed_run(const struct pl_listed_vaults *all, const struct pl_listed_source *source,
                     const struct pl_listed_pass *pass)
{
    struct passing *p PL_CLEANUP(passing_free) = calloc(1, sizeof(*p));
    struct pl_round r PL_CLEANUP(pl_round_free) = round_of(all, pass->vaults);
    const struct pl_api_listed_request begin = {.has_application = pass->application != NULL,
                                                .application = pass->application,
                                                .has_begin = true,
                                                .begin = true,
                                                .has_handles = pass->handles.n > 0,
                                                .handles = pass->handles};
    PL_REQUIRE(p, NO_MEMORY);
    p->all = all;
    p->source = source;
    p->pass = pass;
    p->failure = PL_OK;
    PL_TRY(pl_register_open(&p->reg, all->hsm, 0));
    PL_EACH_IN_SET(i, pass->vaults) {
        PL_TRY(pl_backup_reader_open(&p->file[i], &source->set, source->from[i]));
        PL_TRY(set_request(p, i, &begin));
    }
    r.each = p->each;
    r.once = true;
    r.answered = answered;
    r.user = p;
    PL_TRY(pl_round_run(&r, all->hsm));
    return p->failure == PL_OK ? PL_OK : pl_hsm_explain(p->failure, "%s", p->detail);
}
