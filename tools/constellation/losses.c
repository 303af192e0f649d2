/* What a removal would lose and what a restart interrupts, according to the inventory. */
#include "tools/constellation/constellation.h"
#include "private/customers.h"
#include "private/deletions.h"
#include "private/holds.h"
#include "private/inventory.h"
#include "private/owners.h"
#include "private/places.h"
#include "private/signer_checks.h"
#include "tools/cli/pins.h"
#include "tools/constellation/others.h"
#include "tools/constellation/survey.h"
#include "tools/team/leaving.h"

#include <stdlib.h>
#include <string.h>

#define KEEP_DELETED "first restore it with `pleiad key restore`, and run `pleiad repair --all`"

/* Without a quorum no vault serves, so silence says nothing about the survivors' copies. */
static struct pl_judgement judge(const struct survey *s, const struct pl_key_health *item)
{
    return pl_inventory_judge(s->health, item, s->without, s->n, !s->c->quorum_lost);
}

/* Whether a maintainer will restore the item's lost copy, so that nobody else has to. */
static bool is_maintained(const struct survey *s, const struct pl_key_health *item)
{
    return s->c->order.maintained && !pl_inventory_is_users(item) &&
           (item->threshold || item->whole || pl_inventory_is_rebuildable(item));
}

/* Names the items that stop working `when`, and returns how many others lack a copy then. With
 * `for_good`, it leaves out those that are lost. */
static size_t name_interrupted(const struct survey *s, const char *when, bool for_good)
{
    const struct pl_key_health *item;
    size_t stopped = 0, weakened = 0;
    for (size_t i = 0; (item = pl_health_key(s->health, i)); i++) {
        const struct pl_judgement j = judge(s, item);
        if (!j.affected || item->verdict == PL_VERDICT_LOST || (j.loses && for_good))
            continue;
        if (!j.loses && j.verdict != PL_VERDICT_UNAVAILABLE)
            weakened += !is_maintained(s, item);
        else if (stopped++ < NAMED_MAX)
            tool_note(s->c->t, "%s will be unavailable%s %s", item->name,
                      j.only_unwraps ? " for wrapping" : "", when);
    }
    if (stopped > NAMED_MAX)
        tool_note(s->c->t, "%zu more will be unavailable %s", stopped - NAMED_MAX, when);
    return weakened;
}

void losses_tell_restart(const struct constellation *c, const struct member *m)
{
    struct survey s PL_CLEANUP(survey_free) = {.c = c};
    char when[sizeof(m->endpoint) + 32];
    snprintf(when, sizeof(when), "while %s restarts", m->endpoint);
    pl_err e = survey_leave_out(&s, m);
    if (e == PL_OK)
        e = survey_take(&s, false);
    if (e == PL_OK)
        (void)name_interrupted(&s, when, false);
    else
        tool_note(c->t, "it is unknown what will be unavailable %s [%s]", when, pl_error_name(e));
}

/* ---- Owners of one issuer -------------------------------------------------------------------- */

/* ---- Removal --------------------------------------------------------------------------------- */

/* Whether none of the vaults that leave lists its copies. */
static bool only_silent_leave(const struct survey *s)
{
    const struct pl_inventory_summary *summary = pl_inventory_summary(s->health);
    for (size_t i = 0; i < summary->vaults; i++)
        if (summary->vault[i]->listed &&
            pl_place_find(s->without, s->n, summary->vault[i]->place->vault_id))
            return false;
    return true;
}

/* A vault that does not answer shows no pin, so a missing one is no worse without it. */
static bool endangers_names(const struct survey *s)
{
    return !only_silent_leave(s) || pl_inventory_has_wrong_pin(s->health);
}

/* Nobody has relied on such a split, and a dead host cannot hand its share over. */
static bool gives_up_unfinished(const struct survey *s, const struct pl_key_health *item)
{
    if (!pl_inventory_is_unfinished_split(item) || !only_silent_leave(s))
        return false;
    tool_note(s->c->t,
              "warning: %s is lost with this change; its record says that its split has never "
              "finished, so stop here if it is in use all the same",
              item->name);
    return true;
}

/* A loss that goes ahead is always named, however many there are. */
static void name_loss(struct survey *s, const struct pl_key_health *item, size_t owners_lost)
{
    const struct constellation *c = s->c;
    if (s->lost++ == 0)
        s->first_lost = item->name;
    s->owners_lost += owners_lost;
    if (owners_lost)
        tool_note(c->t, "%s: this change loses the last current copy of %zu of these keys",
                  item->name, owners_lost);
    else if (pl_inventory_is_customers(item) && (survey_accepts_losses(c) || s->lost <= NAMED_MAX))
        tool_note(c->t, "%s: this change %s", item->name,
                  pl_inventory_has_recovery_copy(item)
                      ? "leaves this secret to its customer's recovery key"
                      : "loses this customer's secret for good");
    else if (survey_accepts_losses(c))
        tool_note(c->t, "%s is lost with this change%s", item->name,
                  c->team.team ? ", unless a backup has it" : "");
    else if (s->lost <= NAMED_MAX)
        tool_note(c->t, "%s would be lost%s", item->name,
                  pl_inventory_is_users(item)
                      ? "; give it new copies where it is used, and track it again"
                      : "");
}

static void name_lost(struct survey *s)
{
    const struct pl_key_health *item;
    for (size_t i = 0; (item = pl_health_key(s->health, i)); i++) {
        const struct pl_judgement j = judge(s, item);
        if (j.loses && !gives_up_unfinished(s, item))
            name_loss(s, item, j.owners_lost);
        else if (!j.loses && j.affected && j.verdict == PL_VERDICT_UNKNOWN &&
                 s->doubts++ < NAMED_MAX)
            tool_note(s->c->t, "it is unknown whether %s keeps enough copies", item->name);
    }
}

/* These are meant to end, so they prevent no removal. */
static void name_superseded(const struct survey *s)
{
    const struct pl_key_health *item;
    for (size_t i = 0; (item = pl_health_key(s->health, i)); i++) {
        const struct pl_judgement j = judge(s, item);
        if (item->verdict == PL_VERDICT_SUSPENDED && j.verdict == PL_VERDICT_LOST && !j.loses)
            tool_note(s->c->t,
                      "%s, the frozen shares from before a reshare, cannot be used again after "
                      "this change",
                      item->name);
    }
}

static void warn_of_deleted(void *survey, const char *name, bool is_avoidable)
{
    const struct survey *s = survey;
    tool_note(s->c->t, "warning: the deleted key %s may not be restorable after this change%s",
              name, is_avoidable ? "; to keep it, " KEEP_DELETED : "");
}

static void count_deleted(void *survey, const char *name, bool is_avoidable)
{
    struct survey *s = survey;
    if (!is_avoidable) {
        warn_of_deleted(s, name, false);
        return;
    }
    if (s->lost++ == 0)
        s->first_lost = name;
    s->deleted++;
    if (survey_accepts_losses(s->c))
        tool_note(s->c->t, "the deleted key %s is lost with this change", name);
    else if (s->deleted <= NAMED_MAX)
        tool_note(s->c->t, "the deleted key %s could no longer be restored", name);
}

/* A vault that is being retired has left already, so keeping it would save no deleted key. A sole
 * owner gets only a warning. */
static void name_deleted(struct survey *s, bool retiring)
{
    const struct pl_team *team = s->c->team.team;
    const bool refuses = !retiring && team;
    pl_inventory_each_unrestorable(s->health, s->without, s->n,
                                   refuses ? count_deleted : warn_of_deleted, s);
}

/* A vault that is down or locked cannot say what it holds, so the other vaults speak for it. */
static void name_unaccounted(struct survey *s, const struct member *m)
{
    const struct pl_inventory_vault *v = survey_find_vault(s, m);
    const size_t n = pl_unaccounted_at_stake(pl_inventory_summary(s->health), v);
    const char *copies = n == 1 ? "copy" : "copies";
    const struct tool *t = s->c->t;
    const bool is_listed = v && v->listed;
    s->doubts += n || (!is_listed && m->retires);
    if (!is_listed && m->retires)
        tool_note(t, "%s does not list its copies, so it may hold some that nobody tracks",
                  m->endpoint);
    else if (!is_listed && n)
        tool_note(t, "%s %s, and the other vaults hold %zu unaccounted %s that may depend on it",
                  m->endpoint,
                  v && pl_err_code(v->error) == PL_E_VAULT_LOCKED ? "is locked" : "does not answer",
                  n, copies);
    else if (n)
        tool_note(t, "%s holds %zu unaccounted %s, which may belong to disks or applications",
                  m->endpoint, n, copies);
    else if (is_listed && !v->complete)
        tool_note(t, "%s may hold further copies that it does not show you", m->endpoint);
}

/* The vaults that stay would show what is lost or unaccounted, so nothing is known without them. */
static bool awaits_vault(const struct survey *s)
{
    const struct constellation *c = s->c;
    const struct pl_inventory_summary *summary = pl_inventory_summary(s->health);
    for (size_t i = 0; i < summary->members; i++)
        if (!summary->vault[i]->listed &&
            !pl_place_find(s->without, s->n, summary->vault[i]->place->vault_id))
            return true;
    for (const struct member *m = c->r.member; m < c->r.member + c->r.members; m++) {
        const struct pl_inventory_vault *v = survey_find_vault(s, m);
        if (v && !v->listed && m->retires)
            return true;
    }
    return false;
}

static void report_loss(const struct survey *s, pl_err e)
{
    if (s->lost == s->deleted)
        tool_fail_as(s->c->t, NULL, e,
                     "nothing was changed, because %zu deleted %s would be lost; to keep such a "
                     "key, " KEEP_DELETED "; otherwise wait until it is destroyed, or give --force",
                     s->lost, s->lost == 1 ? "key" : "keys");
    else
        tool_fail_as(s->c->t, NULL, e,
                     "nothing was changed, because %zu %s would be lost; first do what `pleiad "
                     "status` advises or hand the copies over, or else give --force",
                     s->lost, s->lost == 1 ? "key or secret" : "keys or secrets");
}

static int refuse(const struct survey *s, bool retiring)
{
    const struct constellation *c = s->c;
    const pl_err e = PL_FAIL(CONSTELLATION_MEMBER);
    const char *outcome = retiring ? "the old vault was not retired" : "nothing was changed";
    const char *give = retiring ? "run `pleiad constellation resume` with" : "give";
    if (!s->lost && awaits_vault(s)) {
        tool_fail_as(c->t, NULL, e,
                     "%s, because a vault does not list its copies; once `pleiad status` shows "
                     "that it serves, %s; if it never will, %s --accept-unaccounted",
                     outcome, retiring ? "run `pleiad constellation resume`" : "repeat the command",
                     give);
        return TOOL_UNREACHABLE;
    }
    if (s->lost && retiring)
        tool_fail_as(
            c->t, NULL, e,
            "%s, because the vaults that stay and answer have too few copies; start any that is "
            "down and run `pleiad constellation resume`, or accept the loss with --force",
            outcome);
    else if (s->lost && awaits_vault(s))
        tool_fail_as(c->t, NULL, e,
                     "%s, because a vault that stays does not serve, and %zu %s would be lost "
                     "without it; repeat the command once `pleiad status` shows that it serves",
                     outcome, s->lost, s->lost == 1 ? "key or secret" : "keys or secrets");
    else if (s->lost)
        report_loss(s, e);
    else
        tool_fail_as(c->t, NULL, e,
                     "%s, because not every copy is accounted for; name each disk and descriptor "
                     "with `pleiad key track FILE`, wait for any `pleiad key split` that is under "
                     "way, or else %s --accept-unaccounted",
                     outcome, give);
    return awaits_vault(s) ? TOOL_UNREACHABLE : TOOL_REFUSED;
}

static int without_inventory(const struct constellation *c, pl_err e)
{
    return survey_stop_unchecked(c, e, survey_accepts_losses(c), "what would be lost");
}

static int without_records(const struct survey *s, const char *effect)
{
    const struct pl_inventory_summary *summary = pl_inventory_summary(s->health);
    tool_fail_as(s->c->t, NULL, PL_FAIL(CONSTELLATION_MEMBER),
                 "it is unknown %s, because %s; repeat this in a member's "
                 "folder once `pleiad status` there shows all items, or give --force",
                 effect, summary->unreadable);
    const bool may_pass = *summary->member && !pl_inventory_has_lost_records(s->health) &&
                          2 * summary->serving > summary->members;
    return may_pass || awaits_vault(s) ? TOOL_UNREACHABLE : TOOL_REFUSED;
}

static int check(struct survey *s, bool retiring)
{
    const struct constellation *c = s->c;
    const struct member *const end = c->r.member + c->r.members;
    pl_err e = PL_OK;
    for (const struct member *m = c->r.member; e == PL_OK && m < end; m++)
        e = m->leaves ? survey_leave_out(s, m) : PL_OK;
    if (e == PL_OK)
        e = survey_take(s, retiring);
    if (e != PL_OK)
        return without_inventory(c, e);
    name_lost(s);
    name_superseded(s);
    name_deleted(s, retiring);
    if (!retiring && endangers_names(s))
        tool_warn_of_names(c->t, s->health, TOOL_PINS_LEAVE);
    const struct pl_inventory_summary *summary = pl_inventory_summary(s->health);
    const char *unreadable = summary->unreadable;
    if (summary->records_unread && !survey_accepts_losses(c))
        return without_records(s, "what would be lost");
    if (*unreadable) {
        s->doubts += !survey_accepts_losses(c);
        tool_note(c->t, "the inventory is incomplete: %s", unreadable);
    }
    for (const struct member *m = c->r.member; m < end; m++)
        if (retiring ? m->retires && !c->order.accept_unaccounted : m->leaves)
            name_unaccounted(s, m);
    return -1;
}

static int conclude(const struct survey *s, bool retiring)
{
    if (s->lost && !survey_accepts_losses(s->c))
        return refuse(s, retiring);
    if (s->doubts && !s->c->order.accept_unaccounted && !s->c->quorum_lost) {
        struct survey accepted = *s;
        accepted.lost = 0;
        return refuse(&accepted, retiring);
    }
    if (retiring || !s->health || !s->n || s->c->quorum_lost || !endangers_names(s))
        return -1;
    return tool_check_pins(s->c->t, NULL, s->health, s->c->order.force);
}

static void warn_signers(struct constellation *c, const struct survey *s)
{
    static char caveat[256];
    (void)snprintf(
        caveat, sizeof(caveat),
        "This change LOSES %zu of the team's keys, secrets and disks, starting with %.*s.", s->lost,
        survey_printable_length(s->first_lost), s->first_lost);
    c->team.caveat = caveat;
}

int losses_check_removal(struct constellation *c)
{
    struct survey s PL_CLEANUP(survey_free) = {.c = c};
    int code = check(&s, false);
    if (code < 0)
        code = owners_check(&s);
    if (code < 0)
        code = conclude(&s, false);
    if (code < 0 && s.lost && !c->team.caveat)
        warn_signers(c, &s);
    if (code < 0)
        owners_tell_signers(c, &s);
    c->losses_named = survey_accepts_losses(c);
    if (code >= 0 || !s.health || c->quorum_lost)
        return code;
    const size_t weakened = name_interrupted(&s, "until it has been repaired", true);
    if (weakened)
        tool_note(c->t, "%zu %s will lack a copy; afterwards, `pleiad status` names the remedy",
                  weakened, weakened == 1 ? "key or secret" : "keys or secrets");
    return -1;
}

int losses_check_retirement(const struct constellation *c)
{
    struct survey s PL_CLEANUP(survey_free) = {.c = c};
    bool retires = false;
    for (const struct member *m = c->r.member; m < c->r.member + c->r.members; m++)
        retires |= m->retires && member_health(c, m).error == PL_OK;
    if (!retires || c->r.no_witnesses || c->losses_named)
        return -1;
    const int code = check(&s, true);
    return code < 0 ? conclude(&s, true) : code;
}

/* ---- Update ---------------------------------------------------------------------------------- */

#define UPDATE_EFFECT \
    "whether all data owners accept the new build, and whether the owners of each key keep their " \
    "quorum"

struct updating {
    const struct builds *builds;
    unsigned vaults;
};

static unsigned count_updated(const void *arg, const char *profiles, bool sealed)
{
    const struct updating *u = arg;
    bool accepted = !sealed;
    for (size_t i = 0; i < u->builds->n && !owners_follow_roster(profiles); i++)
        accepted &= profiles_list(pl_span_str(profiles), &u->builds->build[i]);
    return accepted ? u->vaults : 0;
}

/* Any member can damage a record, so that gets only a warning. */
static int check_complete(const struct survey *s)
{
    const struct pl_inventory_summary *summary = pl_inventory_summary(s->health);
    const bool forced = s->c->order.force;
    if (summary->records_unread && !forced)
        return without_records(s, UPDATE_EFFECT);
    if (*summary->unreadable)
        tool_note(s->c->t, "it is unknown " UPDATE_EFFECT ": %s", summary->unreadable);
    if (summary->serving < summary->members)
        return survey_stop_unchecked(s->c, PL_FAIL_FOR_NOW(UNLOCK_UNSAFE), forced, UPDATE_EFFECT);
    return -1;
}

int losses_check_update(struct constellation *c, uint64_t due, const struct builds *builds)
{
    struct survey s PL_CLEANUP(survey_free) = {.c = c};
    pl_err e = PL_OK;
    for (size_t i = 0; e == PL_OK && i < c->r.members; i++)
        e = due >> i & 1 ? survey_leave_out(&s, &c->r.member[i]) : PL_OK;
    if (e == PL_OK)
        e = survey_take(&s, false);
    others_tell_update(c, s.health);
    if (e != PL_OK)
        return survey_stop_unchecked(c, e, c->order.force, UPDATE_EFFECT);
    const struct updating u = {builds, (unsigned)s.n};
    const struct pl_vaults_change change = {
        .joining = u.vaults, .accepted = count_updated, .arg = &u};
    const size_t stranded = owners_name_stranded(&s, change);
    if (stranded && !c->order.force)
        return owners_refuse_stranding(c);
    others_tell_stranded(c, stranded);
    return check_complete(&s);
}

/* ---- A request that was signed later --------------------------------------------------------- */

int tool_check_losses(struct tool *t, const struct tool_team *team,
                      const struct pl_approval *request)
{
    struct constellation *c PL_CLEANUP(pl_heap_cleanup) = calloc(1, sizeof(*c));
    struct survey s PL_CLEANUP(survey_free) = {.c = c};
    const struct pl_span next = tool_next_roster(request);
    struct pl_place listed[PL_VAULTS_MAX];
    size_t n = 0;
    if (!c)
        return tool_fail(t, NULL, PL_FAIL(NO_MEMORY));
    c->t = t;
    c->h = team->h;
    c->team = *team;
    c->order.force = tool_takes(t, "force") && tool_flag(t, "force");
    c->order.accept_unaccounted =
        tool_takes(t, "accept-unaccounted") && tool_flag(t, "accept-unaccounted");
    pl_err e = next.n ? pl_hsm_folder_vaults(listed, &n, c->h.dir) : PL_OK;
    for (size_t i = 0; e == PL_OK && i < n; i++) {
        struct member *m = &c->r.member[c->r.members];
        pl_hex(m->id, PL_ARR(listed[i].vault_id));
        memcpy(m->endpoint, listed[i].endpoint, sizeof(m->endpoint));
        m->leaves = tool_roster_removes(next, m->id);
        c->r.members += m->leaves;
    }
    if (e != PL_OK)
        return without_inventory(c, e);
    int code = c->r.members ? check(&s, false) : -1;
    if (code < 0)
        code = owners_recheck(c, &s, next);
    return code < 0 ? conclude(&s, false) : code;
}
