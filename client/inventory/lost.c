#include "client/inventory/lost.h"
#include "client/inventory/problem.h"
#include "client/inventory/sources.h"
#include "client/records/kinds/losses.h"
#include "client/place.h"
#include "client/store/app_names.h"
#include "client/store/kv_names.h"
#include "client/vault_list/team.h"
#include "private/team.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define FROM_BACKUP " for `pleiad key restore --key NAME --from BACKUPS`"

enum { HOSTS_SHOWN = 4 };

/* A key or secret on which a call has failed. */
struct suspect {
    struct pl_hsm *hsm;
    struct pl_descriptor d;
    char name[PL_DETAIL_SIZE / 2];
    char hosts[PL_LOST_HOSTS_SIZE];
    size_t remaining; /* of its vaults, in the roster */
};

static void suspect_free(struct suspect *s) { pl_descriptor_free(&s->d); }

static const struct pl_roster *roster_of(const struct pl_hsm *hsm)
{
    return pl_register_exists(hsm) ? pl_anchor_roster(hsm->anchor) : NULL;
}

static int by_endpoint(const void *a, const void *b)
{
    return strcmp(((const struct pl_place *)a)->endpoint, ((const struct pl_place *)b)->endpoint);
}

size_t pl_lost_hosts(char out[static PL_LOST_HOSTS_SIZE], const struct pl_hsm *hsm,
                     const struct pl_descriptor *d)
{
    struct pl_wr w = pl_wr_fixed(out, PL_LOST_HOSTS_SIZE - 1);
    struct pl_place host[PL_VAULTS_MAX];
    size_t n = 0;
    for (size_t i = 0; i < d->m.vaults.n && n < PL_VAULTS_MAX; i++)
        if (!pl_roster_vault(roster_of(hsm), d->m.vaults.v[i].vault_id))
            pl_place_of(&host[n++], &d->m.vaults.v[i]);
    qsort(host, n, sizeof(*host), by_endpoint);
    for (size_t i = 0; i < n && i <= HOSTS_SHOWN; i++) {
        pl_wr_str(&w, i == 0 ? "" : i == n - 1 || i == HOSTS_SHOWN ? " and " : ", ");
        pl_wr_str(&w, i == HOSTS_SHOWN && i < n - 1 ? "others" : host[i].endpoint);
    }
    out[w.n] = '\0';
    return n;
}

static bool suspect_read(struct suspect *s, struct pl_span descriptor, const char *name)
{
    if (!roster_of(s->hsm) || pl_descriptor_read(&s->d, NULL, descriptor) != PL_OK)
        return false;
    (void)snprintf(s->name, sizeof(s->name), "%s", name ? name : PL_KEY_SHOWN(s->d.m.name));
    s->remaining = s->d.m.vaults.n - pl_lost_hosts(s->hosts, s->hsm, &s->d);
    return true;
}

/* ---- Asking the vaults ----------------------------------------------------------------------- */

/* The folder may have later shares of it, and knows whether it was deleted on request. */
static struct pl_health_entry *named_entry(struct pl_health *h, const struct pl_descriptor *d)
{
    const struct pl_descent lineage = pl_descent_of(d);
    struct pl_health_entry *e;
    if (!h->hsm->folder || pl_entry_from_file(&e, h, d->m.name, NULL) != PL_OK || !e || e->damaged)
        return NULL;
    return pl_kin_continues(pl_kinship(&lineage, &e->lineage)) ? e : NULL;
}

bool pl_entry_is_proven_lost(const struct pl_hsm *hsm, const struct pl_health_entry *e,
                             bool of_team)
{
    PL_EACH_HOLDER(c, e)
        if (pl_holder_is_absent(c) && pl_roster_vault(roster_of(hsm), c->vault->place.vault_id) &&
            !(of_team ? pl_vault_hides_nothing(c->vault) : c->vault->shown.complete))
            return false;
    return e->key.verdict == PL_VERDICT_LOST;
}

static enum pl_fate fate_of_entry(const struct pl_health *h, const struct pl_health_entry *e,
                                  bool of_team)
{
    if (e->key.verdict == PL_VERDICT_LOST)
        return pl_entry_is_proven_lost(h->hsm, e, of_team) ? PL_FATE_LOST : PL_FATE_UNKNOWN;
    return pl_inventory_judge(h, &e->key, NULL, 0, true).verdict == PL_VERDICT_LOST
               ? PL_FATE_SILENT
               : PL_FATE_NOT_LOST;
}

static pl_err add_all_vaults(struct pl_health *h)
{
    const struct pl_api_roster *roster = &roster_of(h->hsm)->m;
    for (size_t i = 0; i < roster->vaults.n; i++) {
        struct pl_health_vault *v;
        const struct pl_place place = pl_roster_place(&roster->vaults.v[i]);
        PL_TRY(pl_health_vault(&v, h, &place));
    }
    return PL_OK;
}

/* A descriptor outside the records may be outdated, and a copy keeps its handle when it moves. */
static pl_err search_others(enum pl_fate *fate, const struct pl_health *h,
                            const struct pl_health_entry *e)
{
    for (size_t i = 0; i < h->vaults && *fate != PL_FATE_NOT_LOST; i++) {
        const struct pl_health_vault *v = h->vault[i];
        if (pl_roster_vault(roster_of(h->hsm), v->place.vault_id) && !v->shown.listed)
            *fate = PL_FATE_SILENT;
        PL_EACH_HOLDER(c, e) {
            struct pl_held *held;
            PL_TRY(pl_held_find(&held, h, v, c->holder.handle));
            if (held && held->live && !held->explained)
                *fate = PL_FATE_NOT_LOST;
        }
    }
    return PL_OK;
}

static pl_err ask_vaults(enum pl_fate *out, const struct suspect *s)
{
    struct pl_health *h PL_CLEANUP(pl_health_cleanup) = NULL;
    PL_TRY(pl_health_new(&h, s->hsm, pl_round_ms(s->hsm, 0)));
    struct pl_health_entry *e = named_entry(h, &s->d);
    const bool of_team = e || pl_kv_name_kind(pl_span_str(s->d.m.name)) != PL_KV_OTHER;
    PL_TRY(e ? PL_OK : pl_entry_of(&e, h, &s->d));
    PL_TRY(of_team ? PL_OK : add_all_vaults(h));
    PL_TRY(pl_health_check_vaults(h));
    PL_TRY(pl_holdings_read(h, h->vaults, PL_FROM_HOLDINGS));
    PL_TRY(pl_holdings_match(h, e));
    pl_entry_assess(h, e);
    PL_REQUIRE(!h->no_memory, NO_MEMORY);
    enum pl_fate fate = fate_of_entry(h, e, of_team);
    PL_TRY(fate == PL_FATE_LOST && !of_team ? search_others(&fate, h, e) : PL_OK);
    *out = fate;
    return PL_OK;
}

static enum pl_fate fate_of(const struct suspect *s)
{
    const struct pl_descent lineage = pl_descent_of(&s->d);
    enum pl_fate fate = PL_FATE_UNKNOWN;
    if (s->remaining >= s->d.m.k)
        return PL_FATE_NOT_LOST;
    if (pl_engine_is_current(s->hsm->engine) || pl_span_zero(PL_ARR(lineage.id)) ||
        !pl_anchor_member(s->hsm->anchor, s->hsm->app))
        return fate;
    if (!pl_fate_recall(&fate, s->hsm, lineage.id) && ask_vaults(&fate, s) == PL_OK)
        pl_fate_remember(s->hsm, lineage.id, fate);
    return fate;
}

/* ---- Messages -------------------------------------------------------------------------------- */

void pl_lost_problem(struct pl_problem *p, const struct pl_health_entry *e)
{
    char version[32] = "";
    if (e->value_version)
        (void)snprintf(version, sizeof(version), "version %u is ", (unsigned)e->value_version);
    if (e->earlier)
        say(p, "",
            "its present shares are lost, but the earlier ones remain as %s%s; its user "
            "must go back to the descriptor that the reshare kept in a file *.retired-ID%s",
            e->earlier->key.name,
            pl_tally(e->earlier).suspended ? ", which the quorum must unfreeze" : "",
            e->key.item_class == PL_ITEM_DISK ? ", with `pleiad luks set-descriptor DISK FILE`"
                                              : "");
    else if (!e->key.holders)
        say(p, "", "%slost, because %s; a backup may have it", version,
            e->lost_because ? e->lost_because : "its descriptor is gone");
    else
        say(p, "", "%slost, with %u of %u %s left and %u needed; a backup may have it", version,
            pl_tally(e).possible, e->total, pl_kind_row(e->kind)->copies, e->need.to_survive);
}

/* Whether the item may still come back, as far as the inventory shows. */
static bool may_return(const struct pl_health *h, const struct pl_health_entry *e)
{
    const struct pl_inventory_summary *s = &h->summary;
    if (e->has_former || s->unaccounted || s->serving < s->members)
        return true;
    return !e->key.unrecoverable && (s->backup_s || s->backup_unknown || *s->losses);
}

/* Only the quorum may delete the copies that are left. Giving up an item without any deletes
 * nothing, so it needs only the lack of a known backup. */
const char *pl_lost_remedy(const struct pl_health *h, const struct pl_hsm *hsm,
                           const struct pl_health_entry *e)
{
    if (e->key.verdict != PL_VERDICT_LOST || !e->key.maker || !e->key.holders || e->value_version ||
        e->key.former || e->overlaps || e->kv_key || pl_roster_awaits_restore(roster_of(hsm)))
        return "";
    if (e->history.stage == PL_SPLIT_ABANDONED && pl_tally(e).possible) /* its problem has one */
        return "";
    if (e->earlier) /* a deletion would take the earlier shares along */
        return "; then `pleiad repair --give-up --key NAME` gives up the lost shares";
    if (pl_tally(e).possible ? may_return(h, e) : h->summary.backup_s != 0)
        return FROM_BACKUP "; pleiad-status(1) says what to do if nothing brings it back";
    if (pl_tally(e).possible)
        return FROM_BACKUP ", and only if none has it, the quorum deletes the rest with `pleiad "
                           "key delete --key NAME`";
    return FROM_BACKUP
        ", and only if none has it, `pleiad repair --give-up --key NAME` gives it up";
}

static pl_err say_lost(const struct suspect *s)
{
    const struct pl_losses *l = pl_losses_confirmed(s->hsm);
    if (!pl_losses_find(l, s->d.m.name, false, 0))
        return pl_hsm_explain(PL_FAIL(RESTORE_LOST), "%s was lost with %s; a backup may have it%s",
                              s->name, s->hosts,
                              pl_roster_awaits_restore(roster_of(s->hsm))
                                  ? ", and `pleiad status` says how to restore that"
                                  : "");
    return pl_hsm_explain(PL_FAIL(RESTORE_LOST),
                          "%s was lost with the vaults before %s, at %s; %s backup may have it",
                          s->name, pl_date(l->m.date).text, s->hosts,
                          l->m.has_backup ? "another" : "a");
}

/* The errors are those of pl_descriptor_check_lost(). The report knows only names, and another key
 * may have taken one since, so it decides only if the vaults do not. */
static pl_err check(const struct suspect *s)
{
    const enum pl_fate fate = fate_of(s);
    if (fate == PL_FATE_NOT_LOST)
        return PL_OK;
    if (fate == PL_FATE_LOST)
        return say_lost(s);
    if (pl_hsm_awaits_restore(s->hsm))
        return pl_hsm_explain(PL_FAIL(RESTORE_AWAITED),
                              "the vaults of %s at %s were lost, and a backup may have it; `pleiad "
                              "status` says how to restore that",
                              s->name, s->hosts);
    if (fate == PL_FATE_SILENT)
        return pl_hsm_explain(PL_FAIL(DENIED),
                              "either %s was lost with %s, or a vault that does not answer has it; "
                              "`pleiad status` names that vault",
                              s->name, s->hosts);
    const struct pl_api_loss_item *item =
        pl_losses_find(pl_losses_confirmed(s->hsm), s->d.m.name, false, 0);
    if (item && !item->first)
        return say_lost(s);
    return pl_hsm_explain(PL_FAIL(DENIED),
                          "either %s was lost with %s, and a backup may have it, or this caller is "
                          "refused; an administrator's `pleiad policy render` tells which",
                          s->name, s->hosts);
}

pl_err pl_descriptor_check_lost(struct pl_app *app, const struct pl_anchor *anchor,
                                const char *folder, struct pl_bytes descriptor, const char *name)
{
    struct pl_hsm *hsm PL_CLEANUP(pl_hsm_cleanup) = NULL;
    struct suspect s PL_CLEANUP(suspect_free) = {0};
    pl_hsm_enter();
    if (!anchor->team || pl_hsm_borrow(&hsm, app, anchor, NULL, 0) != PL_OK)
        return PL_OK;
    hsm->folder = folder ? realpath(folder, NULL) : NULL;
    s.hsm = hsm;
    return suspect_read(&s, pl_span_of(descriptor), name) ? check(&s) : PL_OK;
}

/* ---- Failed calls ---------------------------------------------------------------------------- */

/* Only a proven loss changes the error, apart from a denial while the team awaits a restore. */
static pl_err explain(pl_err e, const struct suspect *s, const char *detail)
{
    const pl_err why = check(s);
    if (pl_err_code(why) == PL_E_RESTORE_LOST ||
        (pl_err_code(why) == PL_E_RESTORE_AWAITED && pl_err_code(e) == PL_E_DENIED))
        return why;
    const bool helps = pl_err_code(why) == PL_E_RESTORE_AWAITED
                           ? pl_err_code(e) != PL_E_STATE
                           : why != PL_OK && pl_err_code(e) == PL_E_DENIED;
    if (helps && pl_err_code(why) == PL_E_DENIED && *detail)
        return pl_hsm_explain(e, "%s (%s)", pl_hsm_detail(), detail);
    return pl_hsm_explain(e, "%s", helps ? pl_hsm_detail() : detail);
}

pl_err pl_lost_explain_secret(pl_err e, struct pl_hsm *hsm, struct pl_span descriptor,
                              const char *name)
{
    struct suspect s PL_CLEANUP(suspect_free) = {.hsm = hsm};
    char detail[PL_DETAIL_SIZE];
    (void)snprintf(detail, sizeof(detail), "%s", pl_hsm_detail());
    return e != PL_OK && suspect_read(&s, descriptor, name) ? explain(e, &s, detail) : e;
}

/* No report names a data owner's key, and its name may also be that of one of the team's. */
static pl_err explain_owned(pl_err e, const struct pl_hsm_key *key, const char *detail)
{
    if (!pl_hsm_awaits_restore(key->hsm))
        return pl_hsm_explain(
            e,
            "the key's first vaults have left the team, and either it was lost with them or this "
            "caller is refused; `pleiad grant apply` tells whether a copy remains (%.600s)",
            detail);
    return pl_hsm_explain(e,
                          "the vaults of %s were lost, and a backup may have it; `pleiad status` "
                          "says how to restore that",
                          PL_KEY_SHOWN(key->name));
}

/* Whether too few of the vaults that its descriptor names remain to use the key. */
static bool has_lost_its_vaults(const struct pl_hsm_key *now, bool wraps)
{
    unsigned remaining = 0;
    for (size_t i = 0; i < now->replicas; i++)
        remaining += !now->replica[i].successor &&
                     pl_roster_vault(roster_of(now->hsm), now->replica[i].place.vault_id);
    return remaining < (now->threshold ? now->threshold + wraps : 1);
}

static pl_err explain_version(pl_err e, const struct pl_hsm_key *key, const char *detail)
{
    const struct pl_losses *l = pl_losses_confirmed(key->hsm);
    const struct pl_api_loss_item *item = pl_losses_find(l, key->name, false, 0);
    return item && item->first ? pl_losses_say(e, l, item) : pl_hsm_explain(e, "%s", detail);
}

static bool may_lack_key(pl_err e)
{
    const enum pl_code code = pl_err_code(e);
    return code == PL_E_DENIED || code == PL_E_STATE || code == PL_E_NOT_A_MEMBER ||
           code == PL_E_VAULT_UNLISTED || code == PL_E_REPLICA_FEW ||
           pl_err_class(e) == PL_C_NOT_FOUND;
}

pl_err pl_lost_explain_key(pl_err e, const struct pl_hsm_key *key)
{
    struct suspect s PL_CLEANUP(suspect_free) = {.hsm = key->hsm};
    const enum pl_code code = pl_err_code(e);
    char detail[PL_DETAIL_SIZE];
    if (e == PL_OK || !roster_of(key->hsm))
        return e;
    (void)snprintf(detail, sizeof(detail), "%s", pl_hsm_detail());
    if (!key->grant &&
        (code == PL_E_KEY_VERSION || code == PL_E_BLOB_CONTEXT || code == PL_E_SIGNATURE))
        return explain_version(e, key, detail);
    const struct pl_hsm_key *now = key->opened->newer ? key->opened->newer : key->opened;
    if (!(key->grant ? code == PL_E_DENIED : may_lack_key(e)) ||
        !has_lost_its_vaults(now, code == PL_E_NOT_A_MEMBER))
        return e;
    if (key->hsm->waits_for_restore && pl_hsm_awaits_restore(key->hsm))
        return pl_hsm_explain(PL_FAIL(RESTORE_AWAITED), "the key %s needs that restore", key->name);
    if (key->grant)
        return explain_owned(e, key, detail);
    return suspect_read(&s, pl_wr_span(&now->descriptor), NULL) ? explain(e, &s, detail) : e;
}
