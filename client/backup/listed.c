/* The leader's steps of a listed restore: see listed.h. */
#include "client/backup/listed.h"
#include "client/hsm/round.h"
#include "client/inventory/owners.h"
#include "client/records/kinds/deleted.h"
#include "client/records/kinds/naming.h"
#include "client/store/kv_names.h"
#include "platform/name.h"
#include "private/aftermath.h"
#include "private/team.h"

#include <stdlib.h>
#include <string.h>

enum { HANDLES_BYTES = 1 << 28 };

/* Which record describes a key best. */
enum rank { MEMO = 1, TRACKED, NAMED };

struct listing {
    struct pl_hsm *hsm;
    const struct pl_listed_order *order;
    struct pl_listed_vaults *vaults;
    struct pl_listed_choice choice;
    struct pl_listed_source *source;
    uint64_t targets;
    struct pl_wr handles;
    struct pl_wr withheld; /* the handles of shares whose vault has another share already */
};

static void listing_free(struct listing *l)
{
    pl_wr_free(&l->handles);
    pl_wr_free(&l->withheld);
    pl_listed_source_free(&l->source);
    pl_listed_choice_free(&l->choice);
    pl_listed_vaults_free(&l->vaults);
}

/* NOLINTBEGIN(bugprone-macro-parentheses): the first argument is declared here. */
#define EACH_ITEM(item, l)                                                                         \
    for (struct pl_wanted_item *item = (l)->choice.item;                                           \
         (item) && (item) < (l)->choice.item + (l)->choice.n; (item)++)
/* NOLINTEND(bugprone-macro-parentheses) */

static void tell(const struct listing *l, const char *name, const char *text)
{
    l->order->tell(l->order->arg, name, text);
}

/* ---- The backup's records -------------------------------------------------------------------- */

/* A record that describes a key. It borrows from the value. */
struct saved {
    struct pl_bundle files;
    struct pl_tracked tracked;
    struct pl_span text;
    struct pl_descriptor d;
    enum rank rank; /* 0: it describes none */
};

static void saved_free(struct saved *s)
{
    pl_descriptor_free(&s->d);
    pl_bundle_free(&s->files);
}

static pl_err read_saved(struct saved *out, struct pl_crypto *c, const struct pl_value *v)
{
    enum rank rank = TRACKED;
    if (!*v->name || pl_kv_name_kind(pl_span_str(v->name)) != PL_KV_OTHER)
        return PL_OK;
    if (pl_tracked_parse(&out->tracked, v->payload)) {
        out->text = out->tracked.descriptor;
    } else {
        PL_TRY(pl_bundle_parse(&out->files, c, v->payload));
        rank = pl_bundle_file(&out->files, PL_STORE_KEY) ? NAMED : MEMO;
        out->text = rank == NAMED ? pl_bundle_contents(&out->files, PL_STORE_KEY)
                                  : pl_deleted_descriptor(v->name, &out->files);
    }
    if (out->text.n && pl_descriptor_read(&out->d, NULL, out->text) == PL_OK &&
        (rank != NAMED || strcmp(out->d.m.name, v->name) == 0))
        out->rank = rank;
    return PL_OK;
}

static bool describes(const struct listing *l, const struct saved *s,
                      const struct pl_wanted_item *item)
{
    char shown[PL_HSM_NAME_MAX + 1];
    const struct pl_descent lineage = pl_descent_of(&s->d);
    if (!item->is_saved || item->application)
        return false;
    if (!item->digits && !pl_span_zero(PL_ARR(item->subject)))
        return memcmp(lineage.id, item->subject, sizeof(lineage.id)) == 0;
    const struct pl_span name =
        s->rank == TRACKED ? s->tracked.label : pl_span_str(pl_team_key_name(shown, s->d.m.name));
    return pl_span_is(name, item->name) &&
           memcmp(lineage.id, item->subject, item->digits / 2) == 0 &&
           !pl_listed_living(&l->choice, lineage.id);
}

static pl_err take_record(void *listing, struct pl_value *v)
{
    struct listing *l = listing;
    struct saved s PL_CLEANUP(saved_free) = {0};
    PL_TRY(read_saved(&s, l->choice.inventory->crypto, v));
    EACH_ITEM(item, l)
    {
        if (!s.rank || s.rank < item->rank || !describes(l, &s, item))
            continue;
        if (s.rank == item->rank && pl_ballot_compare(v->ballot, item->record.ballot) <= 0)
            continue;
        pl_value_free(&item->record);
        item->record = *v;
        item->rank = s.rank;
        *v = (struct pl_value){0};
        break;
    }
    return PL_OK;
}

static pl_err take_pin(void *listing, size_t vault, const char *name, struct pl_shown_pin *pin)
{
    struct listing *l = listing;
    char shown[PL_HSM_NAME_MAX + 1];
    EACH_ITEM(item, l)
    {
        if (strcmp(pl_team_key_name(shown, name), item->name) != 0)
            continue;
        if (!item->pins)
            item->pins = calloc(1, sizeof(*item->pins));
        PL_REQUIRE(item->pins, NO_MEMORY);
        (void)snprintf(item->pins->name, sizeof(item->pins->name), "%s", name);
        pl_shown_pin_free(&item->pins->at[vault]);
        item->pins->at[vault] = *pin;
        *pin = (struct pl_shown_pin){0};
        break;
    }
    return PL_OK;
}

/* Any administrator may have written the backup's record, so its pins decide which key had the
 * name. The vaults cannot confirm copies that they no longer have, and so are not asked. */
static pl_err judge_pins(struct listing *l, struct pl_wanted_item *item)
{
    struct pl_register then PL_CLEANUP(pl_register_close) = {0};
    struct pl_cell cell PL_CLEANUP(pl_cell_free) = pl_cell_named(item->pins->name);
    PL_TRY(pl_register_open(&then, l->hsm, 0));
    then.verify = NULL;
    then.n = l->vaults->roster->m.vaults.n;
    PL_EACH_IN_SET(i, l->source->vaults)
        memcpy(then.vault_id[i], l->source->from[i], PL_ID_BYTES);
    cell.value.payload = item->record.payload;
    PL_TRY(pl_pins_judge(&cell, &then, item->pins->at, l->targets));
    if (cell.pins.state == PL_PINS_DISPUTED)
        return pl_hsm_explain(PL_FAIL(RECORD_OTHER_KEY),
                              "%s is pinned to several keys in %s; name another backup",
                              PL_NAME_SHOWN(item->name), l->choice.path);
    if (cell.pins.state != PL_PINS_CONTESTED)
        return PL_OK;
    pl_value_free(&item->record);
    item->rank = 0;
    if (!item->entry && !item->digits) /* the ledger may name the other key too */
        pl_wipe(item->subject, sizeof(item->subject));
    return take_record(l, &cell.pins.key[0]);
}

/* ---- The list -------------------------------------------------------------------------------- */

static bool has_handle(const struct pl_wr *handles, const uint8_t *handle)
{
    for (size_t at = 0; at < handles->n; at += PL_HANDLE_BYTES)
        if (memcmp(handles->p + at, handle, PL_HANDLE_BYTES) == 0)
            return true;
    return false;
}

/* Whether these are earlier shares of a secret that the team still has. */
static bool is_superseded(const struct listing *l, const struct saved *s)
{
    const struct pl_descent lineage = pl_descent_of(&s->d);
    for (size_t i = 0; i < l->choice.inventory->entries; i++) {
        const struct pl_health_entry *e = l->choice.inventory->entry[i];
        if (!e->key.outside && pl_kinship(&lineage, &e->lineage) == PL_KIN_LATER &&
            pl_listed_living(&l->choice, e->lineage.id))
            return true;
    }
    return false;
}

/* A lost secret is brought back only by its own earlier shares, and not by a namesake's. */
static bool is_of_entry(const struct saved *s, const struct pl_health_entry *e)
{
    const struct pl_descent lineage = pl_descent_of(&s->d);
    return pl_kin_continues(pl_kinship(&lineage, &e->lineage));
}

/* Sets *out to whether the vault that would get this share has another one of the split. A vault
 * knows that by itself only from the shares' cards. */
static pl_err meets_sibling(bool *out, const struct listing *l, const struct pl_descriptor *d,
                            size_t share)
{
    const struct pl_health *h = l->choice.inventory;
    struct pl_place place;
    *out = false;
    (void)pl_anchor_locate(&place, l->hsm->anchor, d, share);
    const struct pl_health_vault *v = pl_health_vault_of(h, place.vault_id);
    for (size_t i = 0; v && d->type == PL_KEY_RAW_SHARE && i < d->m.vaults.n; i++) {
        struct pl_held *held;
        PL_TRY(pl_held_find(&held, h, v, d->m.vaults.v[i].handle));
        *out |= held && i != share;
    }
    return PL_OK;
}

/* Lists the handles of the descriptor, except for shares that would meet another. */
static pl_err list_handles(struct listing *l, const struct pl_descriptor *d)
{
    for (size_t i = 0; i < d->m.vaults.n; i++) {
        bool is_second;
        PL_TRY(meets_sibling(&is_second, l, d, i));
        pl_wr_bytes(is_second ? &l->withheld : &l->handles, PL_ARR(d->m.vaults.v[i].handle));
    }
    return pl_wr_end(&l->withheld);
}

static pl_err list_item(struct listing *l, struct pl_wanted_item *item)
{
    struct saved s PL_CLEANUP(saved_free) = {0};
    PL_TRY(read_saved(&s, l->choice.inventory->crypto, &item->record));
    if (s.rank && (is_superseded(l, &s) || (item->entry && !is_of_entry(&s, item->entry))))
        item->rank = s.rank = 0;
    if (s.rank)
        PL_TRY(pl_hsm_explain(pl_tracked_verify(l->hsm, pl_bytes_of(s.text)),
                              "the backup's descriptor of %s", item->name));
    if (s.rank)
        PL_TRY(list_handles(l, &s.d));
    if (!item->entry || item->application || !item->is_saved)
        return PL_OK;
    PL_EACH_PART(e, item->entry) {
        if (e != item->entry && e->key.verdict != PL_VERDICT_LOST)
            continue;
        PL_EACH_HOLDER(c, e)
            if (!has_handle(&l->withheld, c->holder.handle))
                pl_wr_bytes(&l->handles, PL_ARR(c->holder.handle));
    }
    return PL_OK;
}

static pl_err send_lists(struct listing *l)
{
    struct pl_listed_pass pass = {.vaults = l->targets};
    for (struct pl_rd rest = pl_rd(pl_wr_span(&l->handles)); pl_rd_left(&rest);) {
        const size_t left = pl_rd_left(&rest);
        pass.handles =
            pl_rd_bytes(&rest, left < PL_LISTED_PASS_BYTES ? left : PL_LISTED_PASS_BYTES);
        PL_TRY(pl_listed_run(l->vaults, l->source, &pass));
    }
    EACH_ITEM(item, l)
    {
        pass = (struct pl_listed_pass){.vaults = l->targets, .application = item->application};
        if (pass.application && item->is_saved)
            PL_TRY(pl_listed_run(l->vaults, l->source, &pass));
    }
    return PL_OK;
}

/* ---- Names ----------------------------------------------------------------------------------- */

static pl_err track_again(struct listing *l, const struct saved *s)
{
    struct pl_register reg PL_CLEANUP(pl_register_close) = {0};
    struct pl_cell cell PL_CLEANUP(pl_cell_free) = {0};
    struct pl_tracked present;
    PL_TRY(pl_register_open(&reg, l->hsm, 0));
    pl_tracked_name(cell.name, &s->d);
    PL_TRY(pl_tracked_read(&present, &reg, &cell));
    return present.label.n ? PL_OK : pl_tracked_write(&reg, &cell, &s->tracked);
}

static pl_err give_name(struct listing *l, const struct pl_wanted_item *item)
{
    struct saved s PL_CLEANUP(saved_free) = {0};
    PL_TRY(read_saved(&s, l->choice.inventory->crypto, &item->record));
    if (s.rank == TRACKED)
        return track_again(l, &s);
    const struct pl_claimant claimant = {.descriptor = s.text,
                                         .files = &s.files,
                                         .maker = item->record.maker,
                                         .outlasts_holder = item->entry != NULL};
    const pl_err e = pl_name_give(l->hsm, &claimant);
    if (pl_err_code(e) != PL_E_NAME_TAKEN)
        return e;
    tell(l, NULL, pl_hsm_detail());
    return pl_deleted_store(l->hsm, s.text, &s.files, item->record.maker);
}

/* ---- Copies that nobody has asked for -------------------------------------------------------- */

/* The confirmation covers every copy that awaits one, also those of an abandoned restore. A data
 * owner's key is not among a vault's `held`, and only its owner can freeze it. */
static pl_err hold_back_others(struct listing *l)
{
    const struct pl_health *h = l->choice.inventory;
    size_t n = 0;
    PL_EACH_IN_SET(i, l->vaults->answered) {
        const struct pl_place *place = &l->vaults->replica[i].place;
        const struct pl_health_vault *v = pl_health_vault_of(h, place->vault_id);
        struct pl_rd rest = pl_rd(l->vaults->at[i].m.awaiting);
        while (v && pl_rd_left(&rest) >= PL_HANDLE_BYTES) {
            const uint8_t *handle = pl_rd_bytes(&rest, PL_HANDLE_BYTES).p;
            struct pl_held *held;
            PL_TRY(pl_held_find(&held, h, v, handle));
            if (!held || has_handle(&l->handles, handle))
                continue;
            PL_TRY(pl_listed_hold_back(l->hsm, place, handle, NULL));
            n++;
        }
    }
    if (n)
        tell(l, NULL,
             "the keys of an earlier restore that was never confirmed stay frozen, and those that "
             "had been deleted lapse seven days after it; `pleiad key list` shows them, and the "
             "quorum can unfreeze or delete them");
    return PL_OK;
}

/* ---- The steps ------------------------------------------------------------------------------- */

static bool awaits_anywhere(const struct pl_listed_vaults *all, const struct pl_descriptor *d)
{
    PL_EACH_IN_SET(i, all->answered)
        for (size_t n = 0; n < d->m.vaults.n; n++)
            if (pl_listed_awaits(all, all->replica[i].place.vault_id, d->m.vaults.v[n].handle))
                return true;
    return false;
}

/* No request names these items, so the leader would take them for working. */
static pl_err tell_frozen(struct listing *l)
{
    struct pl_listed_vaults *now PL_CLEANUP(pl_listed_vaults_free) = NULL;
    PL_TRY(pl_listed_ask(&now, l->hsm));
    EACH_ITEM(item, l)
    {
        struct saved s PL_CLEANUP(saved_free) = {0};
        PL_TRY(read_saved(&s, l->choice.inventory->crypto, &item->record));
        if (item->rank && !awaits_anywhere(now, &s.d))
            tell(l, item->name,
                 "does not work yet, because it was frozen or the team does not own it alone; its "
                 "owners can run `pleiad key unfreeze`, and must do so within seven days if it had "
                 "been deleted");
    }
    return PL_OK;
}

static pl_err list_items(struct listing *l)
{
    bool has_any = false;
    EACH_ITEM(item, l)
    {
        item->is_saved |= item->is_begun;
        if (item->pins && (item->rank == NAMED || !item->rank))
            PL_TRY(judge_pins(l, item));
        PL_TRY(list_item(l, item));
        if (item->rank || ((item->entry || item->application) && item->is_saved))
            has_any = true;
        else if (!item->was_deleted)
            tell(l, item->name, "is not in this backup; repeat the command for it afterwards");
    }
    if (has_any)
        return pl_wr_end(&l->handles);
    pl_listed_close_all(l->vaults);
    return pl_hsm_explain(PL_FAIL(NAME_UNKNOWN),
                          "%s has nothing to bring back; name another backup", l->choice.path);
}

static pl_err bring_back(struct listing *l)
{
    if (l->targets)
        PL_TRY(pl_listed_run(
            l->vaults, l->source,
            &(struct pl_listed_pass){
                .vaults = l->targets, .record = take_record, .pin = take_pin, .arg = l}));
    PL_TRY(list_items(l));
    if (l->targets)
        PL_TRY(send_lists(l));
    EACH_ITEM(item, l)
    if (item->rank)
        PL_TRY(give_name(l, item));
    if (l->order->names)
        PL_TRY(hold_back_others(l));
    pl_listed_close_all(l->vaults);
    return tell_frozen(l);
}

static unsigned count_missing(const struct listing *l)
{
    const uint64_t begun = pl_listed_begun(l->vaults, l->source);
    uint64_t missing = 0;
    PL_EACH_IN_SET(i, l->targets) {
        const uint64_t quorum = l->source->parts[i].m.custodian_quorum;
        const uint64_t shares = begun >> i & 1 ? l->vaults->at[i].m.shares : 0;
        if (quorum > shares + missing)
            missing = quorum - shares;
    }
    return (unsigned)missing;
}

/* The plan's JSON is {"listed": [signed_parts, ...]}. */
static pl_err write_plan(struct pl_wr *out, const struct listing *l)
{
    out->n = 0;
    struct pl_jw j = pl_jw(out);
    pl_jw_open(&j, '{');
    pl_jw_put_open(&j, "listed", '[');
    PL_EACH_IN_SET(i, l->targets)
        pl_jw_raw(&j, l->source->parts[i].text);
    pl_jw_close(&j, ']');
    pl_jw_close(&j, '}');
    return pl_wr_end(out);
}

/* Nobody asks the custodians for a backup that will not open. */
static pl_err open_source(struct listing *l)
{
    struct pl_backup_event file;
    PL_TRY(pl_listed_source_open(&l->source, l->vaults->roster, l->choice.path));
    if (!l->order->force)
        PL_TRY(pl_listed_require(l->vaults, l->source->vaults));
    PL_EACH_IN_SET(i, l->source->vaults & l->vaults->answered) {
        const pl_err e = pl_backup_check(&file, &l->source->set, l->source->from[i]);
        if (e != PL_OK && !l->order->force)
            return e;
        l->targets |= (uint64_t)(e == PL_OK) << i;
    }
    return l->targets ? PL_OK : pl_hsm_explain(PL_FAIL(BACKUP_PARTIAL), "%s", l->choice.path);
}

static bool has_begun_item(const struct listing *l)
{
    EACH_ITEM(item, l)
    if (item->is_begun)
        return true;
    return false;
}

static void warn_of_later(const struct listing *l)
{
    char path[PL_HSM_PATH_SIZE], text[PL_HSM_PATH_SIZE + 200];
    if (!l->order->names)
        return;
    EACH_ITEM(item, l)
    {
        if (!pl_listed_has_later(path, &l->choice, item))
            continue;
        (void)snprintf(
            text, sizeof(text),
            "is also in the later backup %s. WARNING: this one lacks each version, freeze and "
            "change of policy since; give the folder of backups instead",
            strrchr(path, '/') + 1);
        tell(l, item->name, text);
    }
}

/* The first item that no backup has, apart from those that were deleted on purpose. */
static pl_err explain_missing(const struct listing *l)
{
    EACH_ITEM(item, l)
    if (!item->was_deleted)
        return pl_listed_explain_missing(&l->choice, item);
    return PL_OK;
}

/* The backups beside the chosen one know what was restricted after it. */
static pl_err keep_later_holds(const struct listing *l)
{
    char backups[PL_HSM_PATH_SIZE];
    PL_TRY(pl_hsm_join(backups, l->choice.path, "/.."));
    return pl_hsm_keep_holds_of(l->hsm, backups);
}

static pl_err take_steps(struct pl_listed_outcome *out, struct listing *l)
{
    const bool has_begun = has_begun_item(l);
    if (!*l->choice.path && !has_begun)
        return explain_missing(l);
    memcpy(out->path, l->choice.path, sizeof(out->path));
    if (*l->choice.path) {
        PL_TRY(open_source(l));
        PL_TRY(keep_later_holds(l));
        PL_TRY(write_plan(out->plan, l));
        out->missing = count_missing(l);
    }
    out->next = out->missing && !has_begun ? PL_LISTED_OPEN : PL_LISTED_CONFIRM;
    if (out->next == PL_LISTED_OPEN) {
        warn_of_later(l);
        return PL_OK;
    }
    if (out->missing) /* the copies that have come are confirmed first */
        l->targets = 0;
    return bring_back(l);
}

/* Finds the backup of a whole restore that has begun, and that no roster confirms. */
static pl_err find_whole(struct pl_listed_outcome *out, const struct listing *l)
{
    const struct pl_listed_vaults *all = l->vaults;
    struct pl_round r PL_CLEANUP(pl_round_free) = {
        .replica = all->replica, .vaults = all->answered, .method = "GET", .path = "/v1/restore"};
    if (r.vaults)
        PL_TRY(pl_round_run(&r, l->hsm));
    PL_EACH_IN_SET(i, r.vaults) {
        struct pl_parsed memory PL_CLEANUP(pl_parsed_free) = {0};
        struct pl_api_restore_status m;
        if (r.answer[i]->error != PL_OK ||
            pl_parse_answer(&memory, PL_API_restore_status, &m, r.answer[i]) != PL_OK ||
            !m.has_date || m.confirmed)
            continue;
        if (l->order->names)
            return pl_hsm_explain(PL_FAIL(BACKUP_UNRESTORED),
                                  "the vault at %s has begun to restore a whole backup; finish "
                                  "that first, with `pleiad restore`",
                                  all->replica[i].place.endpoint);
        out->next = PL_LISTED_WHOLE;
    }
    return PL_OK;
}

pl_err pl_restore_listed(struct pl_listed_outcome *out, struct pl_hsm *hsm,
                         const struct pl_listed_order *order)
{
    struct listing l PL_CLEANUP(listing_free) = {.hsm = hsm,
                                                 .order = order,
                                                 .handles = pl_wr_heap(HANDLES_BYTES),
                                                 .withheld = pl_wr_heap(HANDLES_BYTES)};
    *out = (struct pl_listed_outcome){.plan = out->plan};
    pl_hsm_enter();
    PL_TRY(pl_restore_require_admin(hsm));
    PL_TRY(pl_inventory_take(&l.choice.inventory, hsm, NULL));
    PL_REQUIRE(!l.choice.inventory->summary.records_unread, RECORD_FEW);
    PL_TRY(pl_listed_ask(&l.vaults, hsm));
    PL_TRY(find_whole(out, &l));
    if (out->next == PL_LISTED_WHOLE)
        return PL_OK;
    l.choice.vaults = l.vaults;
    PL_TRY(pl_listed_choose(&l.choice, order));
    return take_steps(out, &l);
}
