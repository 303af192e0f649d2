/* The manifest of the next roster: which holds it keeps, and which it ends.
 *
 * It keeps every hold that can be found and is not to end, so that a hold outlasts its signer and
 * reaches new vaults. If enough vaults list theirs, it also raises the floor, below which nothing
 * else is in force. A team without holds never changes its annex for this. */
#include "client/change.h"
#include "client/team/builds.h"
#include "client/team/documents.h"
#include "client/vault_list/roster_round.h"
#include "private/holds.h"
#include "private/upgrade.h"

#include <string.h>

enum { LISTS_MS = 3000, ID_TEXT_BYTES = PL_B64U_LEN(PL_HOLD_ID), MANIFEST_FRAME_BYTES = 96 };

struct drafting {
    struct pl_team *team;
    const struct pl_roster *now, *next;
    struct pl_hold_set set;
    struct pl_hold_list list[PL_VAULTS_MAX];
    size_t lists;
    struct pl_wr text[PL_VAULTS_MAX]; /* from which the lists borrow */
    uint32_t flooding;                /* the administrators who have too many holds */
    size_t room;                      /* for ids in the annex */
    struct pl_wr kept, lifted;
    struct pl_template_texts templates;
    const struct pl_hold *ending[PL_ENDED_RETIREMENTS]; /* of those on builds */
    size_t endings;
    bool resumes; /* it ends a hold because that was asked for */
};

static void drafting_free(struct drafting *d)
{
    pl_template_texts_free(&d->templates);
    pl_hold_set_free(&d->set);
    for (size_t i = 0; i < d->lists; i++)
        pl_hold_list_free(&d->list[i]);
    for (size_t i = 0; i < PL_VAULTS_MAX; i++)
        pl_wr_free(&d->text[i]);
    pl_wr_free(&d->kept);
    pl_wr_free(&d->lifted);
}

/* ---- What the vaults have -------------------------------------------------------------------- */

/* Appends each valid list to `documents` as a vec. */
static pl_err ask_for_lists(struct drafting *d, struct pl_wr *documents,
                            struct pl_document_sources from)
{
    struct pl_roster_round *r PL_CLEANUP(pl_roster_round_free) = NULL;
    PL_TRY(pl_roster_round_new(&r, from, PL_HOLDS_ROUTE));
    r->round.idempotent = true;
    PL_TRY(pl_roster_round_run(r, from));
    for (size_t i = 0; i < d->now->m.vaults.n; i++) {
        const struct pl_hsm_result *answer = r->round.answer[i];
        struct pl_hold_list *list = &d->list[d->lists];
        /* A faulty vault could pad its answer beyond what a request may carry. */
        struct pl_wr *canonical = &d->text[i];
        *canonical = pl_wr_heap((size_t)2 * PL_CARRIER_MAX);
        const bool has_text =
            answer->error == PL_OK && pl_jcs(canonical, pl_result_span(answer)) == PL_OK;
        const struct pl_span text = pl_wr_span(canonical);
        if (has_text && pl_is_hold_list(text) &&
            pl_hold_list_read(list, from.app->crypto, d->now, text) == PL_OK &&
            memcmp(list->m.vault_id, r->vault[i].place.vault_id, PL_ID_BYTES) == 0) {
            pl_wr_vec(documents, text);
            d->lists++;
        } else {
            pl_hold_list_free(list);
        }
    }
    return pl_wr_end(documents);
}

/* A faulty vault may invent a hold, and an honest one may have stopped since it gave its list. */
static bool has_all_listed(const struct drafting *d)
{
    for (const struct pl_hold_list *list = d->list; list < d->list + d->lists; list++)
        for (size_t i = 0; i < pl_hold_list_items(list); i++)
            if (!pl_hold_set_find(&d->set, pl_hold_list_item(list, d->now, i).id))
                return false;
    return true;
}

static pl_err gather(struct drafting *d, struct pl_wr *documents)
{
    struct pl_document_sources from = pl_team_sources(d->team);
    from.deadline_ms = LISTS_MS;
    PL_TRY(pl_hold_set_open(&d->set, from, d->now));
    PL_TRY(d->set.n ? pl_hold_set_exchange(&d->set, from) : PL_OK);
    PL_TRY(ask_for_lists(d, documents, from));
    const bool is_whole = has_all_listed(d) && pl_hold_lists_suffice(d->list, d->lists, d->now) &&
                          !pl_hold_lists_omit(d->list, d->lists, 1);
    PL_TRY(is_whole ? PL_OK : pl_hold_set_exchange(&d->set, from));
    /* One vault's word is not enough. */
    d->flooding = pl_hold_set_flooding(&d->set) | pl_hold_lists_omit(d->list, d->lists, 2);
    return PL_OK;
}

/* ---- Which holds end ------------------------------------------------------------------------- */

/* Copies that have not come back yet may have missed a change, and a backup may have further holds.
 */
static bool is_restoring(const struct drafting *d)
{
    return pl_roster_awaits_restore(d->now) || pl_roster_awaits_restore(d->next) ||
           d->next->m.lost.n > 0;
}

static bool is_resumed(const struct drafting *d, const struct pl_hold *hold)
{
    const struct pl_resumption *asked = &d->team->resumed;
    const struct pl_roster_member *member = pl_hold_member(hold, d->now);
    struct pl_build_id build;
    for (size_t i = 0; i < asked->ids; i++)
        if (memcmp(asked->id[i], hold->id, PL_HOLD_ID) == 0)
            return true;
    if (pl_hold_retires(&build, hold))
        return pl_team_readmits(d->team, &build);
    if (hold->m.subject == PL_API_HOLD_MEMBER)
        return member && asked->member[member - d->now->member];
    return hold->m.subject == PL_API_HOLD_EVERYTHING ? asked->all : asked->keys;
}

static bool is_needless(const struct drafting *d, const struct pl_hold *hold)
{
    if (hold->m.subject == PL_API_HOLD_MEMBER)
        return !pl_hold_member(hold, d->next);
    return pl_subject_is_keys(hold->m.subject) && !is_restoring(d) &&
           pl_hold_lists_show_obeyed(d->list, d->lists, d->now, d->next, hold->id);
}

/* The request carries each retirement that ends, so that its signers see the build. */
static pl_err end_retirement(struct drafting *d, struct pl_wr *documents,
                             const struct pl_hold *hold)
{
    struct pl_wr canonical PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_ANNEX_BYTES);
    if (d->endings == PL_ENDED_RETIREMENTS)
        return PL_OK;
    PL_TRY(pl_jcs(&canonical, hold->text));
    pl_wr_vec(documents, pl_wr_span(&canonical));
    d->ending[d->endings++] = hold;
    return pl_wr_end(documents);
}

/* The draft's list no longer has a retired build, so only literal profiles need its hold. */
static pl_err choose_retirements(struct drafting *d, struct pl_wr *documents)
{
    struct pl_build_id build;
    size_t retirements = 0;
    for (size_t i = 0; i < d->set.n; i++) {
        const bool retires = d->set.at[i]->m.subject == PL_API_HOLD_BUILD;
        retirements += retires;
        if (retires && is_resumed(d, d->set.at[i]))
            PL_TRY(end_retirement(d, documents, d->set.at[i]));
    }
    for (size_t i = 0; i < d->set.n && retirements - d->endings > PL_RETIREMENTS_KEPT; i++) {
        const struct pl_hold *hold = d->set.at[i];
        if (pl_hold_retires(&build, hold) && !is_resumed(d, hold) && !is_restoring(d) &&
            pl_retirement_may_lapse(hold, d->list, d->lists, d->now) &&
            !pl_templates_may_admit(&d->templates, &build))
            PL_TRY(end_retirement(d, documents, hold));
    }
    return PL_OK;
}

static bool is_ending_retirement(const struct drafting *d, const struct pl_hold *hold)
{
    for (size_t i = 0; i < d->endings; i++)
        if (d->ending[i] == hold)
            return true;
    return false;
}

/* Whoever has flooded the vaults has stopped everything, and that ends only with all their holds.
 */
static bool is_dropped_unread(const struct drafting *d, const struct pl_hold *hold)
{
    const struct pl_roster_member *signer = pl_hold_signer(hold, d->now);
    return !pl_hold_is_kept(hold, d->now) && (signer->admin_bit & d->flooding) &&
           (d->team->resumed.all || !pl_hold_signer(hold, d->next));
}

/* ---- The manifest ---------------------------------------------------------------------------- */

/* How many ids fit into the annex beside its other members. */
static size_t count_room(struct pl_span annex)
{
    const size_t others = annex.n - pl_json_member(annex, "holds").n + MANIFEST_FRAME_BYTES;
    return others < PL_ANNEX_BYTES ? (PL_ANNEX_BYTES - others) / ID_TEXT_BYTES : 0;
}

/* False if there is no room. */
static bool add_id(struct drafting *d, struct pl_wr *ids, const uint8_t *id)
{
    if (ids->n / PL_HOLD_ID >= PL_MANIFEST_IDS || (d->kept.n + d->lifted.n) / PL_HOLD_ID >= d->room)
        return false;
    pl_wr_bytes(ids, pl_span(id, PL_HOLD_ID));
    return true;
}

/* A kept hold that nobody has stops every vault, until it is found or `--all` is resumed. */
static void carry_over(struct drafting *d, uint64_t floor)
{
    const struct pl_manifest *was = &d->now->manifest;
    for (size_t at = 0; at < was->kept.n; at += PL_HOLD_ID) {
        if (pl_hold_set_find(&d->set, was->kept.p + at))
            continue;
        d->resumes |= d->team->resumed.all;
        if (!d->team->resumed.all)
            (void)add_id(d, &d->kept, was->kept.p + at);
        else if (floor < d->now->m.serial)
            (void)add_id(d, &d->lifted, was->kept.p + at);
    }
    for (size_t at = 0; floor < d->now->m.serial && at < was->lifted.n; at += PL_HOLD_ID)
        (void)add_id(d, &d->lifted, was->lifted.p + at);
}

static bool ends(const struct drafting *d, const struct pl_hold *hold)
{
    if (hold->m.subject == PL_API_HOLD_BUILD)
        return is_ending_retirement(d, hold) || is_dropped_unread(d, hold);
    return is_resumed(d, hold) || is_needless(d, hold) || is_dropped_unread(d, hold);
}

/* Fills the two lists for this floor. Returns false if a hold that should stay in force would end
 * only because the floor passes it. Where room runs out, lifts come first, so that nobody can lock
 * the quorum out. Then come the holds that need the manifest, and last those that would stay in
 * force without it. */
static bool choose(struct drafting *d, uint64_t floor)
{
    bool fits = true;
    d->kept.n = d->lifted.n = 0;
    carry_over(d, floor);
    for (unsigned pass = 0; pass < 3; pass++)
        for (size_t i = 0; i < d->set.n; i++) {
            const struct pl_hold *hold = d->set.at[i];
            const bool by_admin = pl_hold_signer(hold, d->next) != NULL;
            const bool lasts = by_admin && hold->m.serial >= floor;
            if (pass == 0 && ends(d, hold)) {
                d->resumes |= is_resumed(d, hold) || is_dropped_unread(d, hold) ||
                              (d->team->resumed.undone && pl_subject_is_keys(hold->m.subject));
                (void)(lasts && add_id(d, &d->lifted, hold->id));
            } else if (pass == 1U + lasts && !ends(d, hold) && !add_id(d, &d->kept, hold->id)) {
                fits &= lasts || !by_admin;
            }
        }
    return fits;
}

static pl_err write_annex(struct drafting *d, uint64_t floor)
{
    struct pl_wr manifest PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_ANNEX_BYTES);
    struct pl_wr annex PL_CLEANUP(pl_wr_free) = pl_wr_heap((size_t)2 * PL_ANNEX_BYTES);
    pl_ascending_make(&d->kept, PL_HOLD_ID);
    pl_ascending_make(&d->lifted, PL_HOLD_ID);
    PL_TRY(pl_wr_end(&d->kept));
    PL_TRY(pl_wr_end(&d->lifted));
    PL_TRY(pl_api_write_hold_manifest(
        &manifest, &(struct pl_api_hold_manifest){.has_floor = floor > 0,
                                                  .floor = floor,
                                                  .has_kept = d->kept.n > 0,
                                                  .kept = pl_wr_span(&d->kept),
                                                  .has_lifted = d->lifted.n > 0,
                                                  .lifted = pl_wr_span(&d->lifted)}));
    PL_TRY(pl_json_with(&annex, pl_team_draft_annex(d->team), "holds", pl_wr_span(&manifest)));
    return pl_team_draft_set_annex(d->team, pl_wr_span(&annex));
}

pl_err pl_team_draft_manifest(bool *out_resumes, struct pl_wr *documents, struct pl_team *team,
                              const struct pl_roster *next)
{
    struct drafting d PL_CLEANUP(drafting_free) = {
        .team = team,
        .now = pl_anchor_roster(team->anchor),
        .next = next,
        .templates = {.team = team, .next = next},
        .kept = pl_wr_heap((size_t)PL_MANIFEST_IDS * PL_HOLD_ID),
        .lifted = pl_wr_heap((size_t)PL_MANIFEST_IDS * PL_HOLD_ID)};
    const struct pl_manifest *was = &d.now->manifest;
    *out_resumes = false;
    if (!was->exists)
        return PL_OK;
    PL_TRY(gather(&d, documents));
    PL_TRY(pl_team_drop_retired(team, &d.set));
    PL_TRY(pl_templates_drop_retired(&d.templates, &d.set));
    PL_TRY(choose_retirements(&d, documents));
    d.room = count_room(pl_team_draft_annex(team));
    if (!d.set.n && !was->kept.n && !was->lifted.n)
        return PL_OK;
    const bool raises = !is_restoring(&d) && has_all_listed(&d) &&
                        pl_hold_lists_suffice(d.list, d.lists, d.now) &&
                        choose(&d, d.now->m.serial);
    if (!raises)
        (void)choose(&d, was->floor);
    *out_resumes = d.resumes;
    return write_annex(&d, raises ? d.now->m.serial : was->floor);
}

/* ---- What the commands ask for --------------------------------------------------------------- */

pl_err pl_team_resume(struct pl_team *team, enum pl_resume_scope what, const char *member)
{
    const struct pl_roster *now = pl_anchor_roster(team->anchor);
    const struct pl_roster_member *who = member ? pl_roster_named(now, pl_span_str(member)) : NULL;
    pl_hsm_enter();
    PL_TRY(pl_team_require_protected(team));
    if (what == PL_RESUME_MEMBER && !who)
        return pl_hsm_explain(PL_FAIL(TEAM_CHANGE),
                              "the team has no such member; `pleiad status` names the suspended");
    if (who)
        team->resumed.member[who - now->member] = true;
    team->resumed.all |= what == PL_RESUME_ALL;
    team->resumed.keys |= what == PL_RESUME_KEYS;
    team->resumed.any = true;
    return PL_OK;
}

static bool names_target(const struct pl_hold *hold, const struct pl_approval *request)
{
    const struct pl_approval_target *target;
    for (size_t i = 0; (target = pl_approval_target_at(request, i)); i++)
        if (pl_subject_is_keys(hold->m.subject) && pl_hold_find(hold, target->handle) >= 0)
            return true;
    return false;
}

pl_err pl_team_end_holds_on(bool *out_any, struct pl_team *team, struct pl_approval *const *request,
                            size_t n)
{
    *out_any = false;
    PL_TRY(pl_team_read_holds(team));
    for (size_t h = 0; h < team->holds->n; h++) {
        *out_any |= !n && pl_subject_is_keys(team->holds->at[h]->m.subject);
        for (size_t i = 0; i < n; i++)
            *out_any |= names_target(team->holds->at[h], request[i]);
    }
    team->resumed.undone |= *out_any;
    team->resumed.any |= *out_any;
    return PL_OK;
}

pl_err pl_team_give_holds(struct pl_hold_set *out, const struct pl_team *team, const char *backup)
{
    const struct pl_roster *now = pl_anchor_roster(team->anchor);
    struct pl_document_sources from = pl_team_sources(team);
    from.deadline_ms = LISTS_MS;
    if (!pl_roster_takes_holds(now))
        return PL_OK;
    PL_TRY(pl_hold_set_open(out, from, now));
    PL_TRY(pl_hold_set_read(out, from.app->crypto, backup));
    pl_hold_set_keep(out, backup ? from.folder : NULL);
    return out->n || now->manifest.kept.n ? pl_hold_set_exchange(out, from) : PL_OK;
}

pl_err pl_team_read_holds(const struct pl_team *team)
{
    const struct pl_roster *now = pl_anchor_roster(team->anchor);
    struct pl_document_sources from = pl_team_sources(team);
    struct pl_hold_set *set = team->holds;
    from.deadline_ms = LISTS_MS;
    if (!set->roster || set->roster->m.serial != now->m.serial) {
        pl_hold_set_free(set);
        PL_TRY(pl_hold_set_open(set, from, now));
        PL_TRY(team->info.confirmed ? pl_hold_set_exchange(set, from) : PL_OK);
    }
    /* A suspension has succeeded only if most vaults have it. */
    PL_REQUIRE(!set->roster || 2 * set->answered >= now->m.vaults.n, ROSTER_UNCONFIRMED);
    return PL_OK;
}

const char *pl_team_suspension(char out[static PL_HOLD_TEXT_SIZE], const struct pl_team *team,
                               const char *member)
{
    const struct pl_hold_set *set = team->holds;
    const struct pl_hold *hold = member && set->n ? pl_hold_set_suspension(set, member) : NULL;
    for (size_t i = 0; !member && i < set->n; i++)
        if (set->at[i]->m.subject == PL_API_HOLD_EVERYTHING)
            hold = set->at[i];
    return hold ? pl_hold_describe(out, hold, set->roster) : NULL;
}

bool pl_team_has_retired(const struct pl_team *team, size_t i)
{
    const struct pl_build_id *listed = &pl_anchor_roster(team->anchor)->listed.at[i].id;
    return pl_hold_set_retirement(team->holds, listed) != NULL;
}
