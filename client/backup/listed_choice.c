/* The items that a listed restore brings back, and the backup that has them: see listed.h. */
#include "client/backup/listed.h"
#include "platform/name.h"
#include "private/deletions.h"
#include "vault/team/holdings.h"

#include <stdlib.h>
#include <string.h>

#define OWNERS_SUFFIX " (data owners)"

enum { LABEL_DIGITS = 8 };

void pl_listed_choice_free(struct pl_listed_choice *c)
{
    for (size_t i = 0; i < c->n; i++) {
        pl_value_free(&c->item[i].record);
        for (size_t vault = 0; c->item[i].pins && vault < PL_VAULTS_MAX; vault++)
            pl_shown_pin_free(&c->item[i].pins->at[vault]);
        free(c->item[i].pins);
    }
    free(c->item);
    pl_health_free(c->inventory);
}

/* ---- What the team has ----------------------------------------------------------------------- */

static bool is_lost(const struct pl_health_entry *item)
{
    PL_EACH_PART(e, item)
        if (e->key.verdict == PL_VERDICT_LOST && !e->ended && !e->key.former &&
            !pl_is_removal(e->plan.state))
            return true;
    return false;
}

static bool is_begun(const struct pl_listed_choice *c, const struct pl_health_entry *e)
{
    return pl_listed_count_awaiting(c->vaults, e) > 0;
}

static bool is_living(const struct pl_listed_choice *c, const struct pl_health_entry *e)
{
    const struct pl_tally copies = pl_tally(e);
    return e->key.verdict != PL_VERDICT_LOST && !is_begun(c, e) && !e->ended &&
           (e->parts || e->damaged || copies.possible >= e->need.to_survive);
}

const struct pl_health_entry *pl_listed_living(const struct pl_listed_choice *c,
                                               const uint8_t subject[static 16])
{
    for (size_t i = 0; i < c->inventory->entries; i++) {
        const struct pl_health_entry *e = c->inventory->entry[i];
        if (memcmp(e->lineage.id, subject, sizeof(e->lineage.id)) == 0 && is_living(c, e))
            return e;
    }
    return NULL;
}

static pl_err want(struct pl_listed_choice *c, struct pl_wanted_item item)
{
    struct pl_wanted_item *more = pl_array_grow(c->item, c->n, sizeof(*more));
    PL_REQUIRE(more, NO_MEMORY);
    c->item = more;
    c->item[c->n++] = item;
    return PL_OK;
}

static pl_err add_entry(struct pl_listed_choice *c, const struct pl_health_entry *e)
{
    struct pl_wanted_item item = {.name = e->key.name, .entry = e, .is_begun = is_begun(c, e)};
    memcpy(item.subject, e->lineage.id, sizeof(item.subject));
    if (e->cohort)
        item.application = e->cohort->first->is.terms.app;
    if (e->key.is_path)
        PL_TRY(pl_saved_secret_subject(item.subject, c->inventory->crypto, e->key.name,
                                       e->created_us));
    return want(c, item);
}

static pl_err add_lost(struct pl_listed_choice *c)
{
    for (size_t i = 0; i < c->inventory->entries; i++) {
        const struct pl_health_entry *e = c->inventory->entry[i];
        if (is_lost(e) || is_begun(c, e))
            PL_TRY(add_entry(c, e));
    }
    return PL_OK;
}

static bool has_prefix(const char *name, const char *start, const char *infix)
{
    const size_t n = strlen(start);
    return strncmp(name, start, n) == 0 && strncmp(name + n, infix, strlen(infix)) == 0;
}

/* A key whose name was taken is tracked under a longer one, and an application's disk has a label
 * that ends with an id. */
static bool is_called(const char *label, const char *name)
{
    uint8_t id[LABEL_DIGITS / 2];
    if (strcmp(label, name) == 0 || has_prefix(label, name, PL_DELETED_INFIX))
        return true;
    return strchr(name, '/') && has_prefix(label, name, "-") &&
           pl_unhex(id, sizeof(id), pl_span_str(label + strlen(name) + 1)) == PL_OK;
}

/* A key from Vault has further keys for its older versions. */
static pl_err add_begun(bool *out_any, struct pl_listed_choice *c,
                        const struct pl_wanted_item *item)
{
    for (size_t i = 0; i < c->inventory->entries; i++) {
        const struct pl_health_entry *e = c->inventory->entry[i];
        const bool is_meant = is_called(e->key.name, item->name) &&
                              memcmp(e->lineage.id, item->subject, item->digits / 2) == 0;
        if (!(is_meant || has_prefix(e->key.name, item->name, TRANSIT_OLDER_INFIX)) ||
            !is_begun(c, e))
            continue;
        PL_TRY(add_entry(c, e));
        *out_any |= is_meant;
    }
    return PL_OK;
}

static pl_err add_file(struct pl_listed_choice *c, const struct pl_listed_order *order,
                       const char *path)
{
    struct pl_wr text PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_DESCRIPTOR_MAX);
    struct pl_descriptor d PL_CLEANUP(pl_descriptor_free) = {0};
    struct pl_health_entry *e;
    PL_TRY(pl_hsm_explain(order->read(&text, path), "%s", path));
    PL_TRY(pl_hsm_explain(pl_descriptor_read(&d, NULL, pl_wr_span(&text)), "%s", path));
    PL_TRY(pl_entry_of(&e, c->inventory, &d));
    e->key.name = path;
    PL_TRY(add_entry(c, e));
    c->item[c->n - 1].file = pl_health_keep(c->inventory, pl_wr_span(&text));
    return PL_OK;
}

/* Reads NAME.deleted-ID. */
static bool parse_deleted(struct pl_wanted_item *out, struct pl_health *h, const char *name)
{
    const char *infix = strstr(name, PL_DELETED_INFIX);
    const struct pl_span id = pl_span_str(infix ? infix + strlen(PL_DELETED_INFIX) : "");
    if (id.n != LABEL_DIGITS || pl_unhex(out->subject, id.n / 2, id) != PL_OK)
        return false;
    out->name = pl_health_text(h, "%.*s", (int)(infix - name), name);
    out->digits = id.n;
    return true;
}

static const struct pl_health_entry *find_entry(const struct pl_health *h, const char *name)
{
    for (size_t i = 0; i < h->entries; i++)
        if (!h->entry[i]->key.is_path && strcmp(h->entry[i]->key.name, name) == 0)
            return h->entry[i];
    return NULL;
}

static pl_err add_named(struct pl_listed_choice *c, const struct pl_listed_order *order,
                        const char *name)
{
    const struct pl_health_entry *e = find_entry(c->inventory, name);
    struct pl_wanted_item item = {.name = name};
    bool has_begun = false;
    (void)parse_deleted(&item, c->inventory, name);
    PL_TRY(add_begun(&has_begun, c, &item));
    if (has_begun)
        return PL_OK;
    if (e && (e->cohort || !is_living(c, e)))
        return add_entry(c, e);
    if (!e && strpbrk(name, "./") && pl_file_there(name))
        return add_file(c, order, name);
    const char *suffix = strstr(name, OWNERS_SUFFIX);
    if (suffix)
        item.application = pl_health_text(c->inventory, "%.*s", (int)(suffix - name), name);
    return want(c, item);
}

/* ---- What a backup has ----------------------------------------------------------------------- */

/* A ledger cannot show whether two splits are of one secret. Earlier shares of a secret that works
 * must not return unasked, because they may have an earlier policy. */
static bool may_be_superseded(const struct pl_listed_choice *c, const char *name)
{
    const struct pl_health_entry *holder = find_entry(c->inventory, name);
    return holder && holder->lineage.split && holder->lineage.generation > 0;
}

static bool is_copy_of(const struct pl_saved_material *m, const struct pl_health *h,
                       struct pl_span descriptor)
{
    struct pl_descriptor d PL_CLEANUP(pl_descriptor_free) = {0};
    uint8_t digest[PL_SHA256_BYTES];
    if (*m->name || pl_descriptor_read(&d, NULL, descriptor) != PL_OK)
        return false;
    for (const struct pl_api_descriptor_vault *v = d.m.vaults.v; v < d.m.vaults.v + d.m.vaults.n;
         v++)
        if (pl_holding_digest(h->crypto, digest, v->vault_id, v->handle) == PL_OK &&
            memcmp(digest, m->subject, sizeof(m->subject)) == 0)
            return true;
    return false;
}

static uint32_t newest_lost_value(const struct pl_health_entry *item)
{
    uint32_t version = 0;
    PL_EACH_PART(e, item)
        if (e->key.verdict == PL_VERDICT_LOST && e->value_version > version)
            version = e->value_version;
    return version;
}

static bool restores_entry(const struct pl_saved_material *m, const struct pl_listed_choice *c,
                           const struct pl_wanted_item *item)
{
    const struct pl_health_entry *e = item->entry;
    if (memcmp(m->subject, item->subject, sizeof(m->subject)) == 0)
        return !e->key.is_path || m->newest >= newest_lost_value(e);
    if (item->file.n)
        return is_copy_of(m, c->inventory, item->file);
    return !item->is_begun && !m->newest && strcmp(m->name, item->name) == 0 &&
           may_be_superseded(c, item->name);
}

/* An administrator may have given a name to a tracked key of their own before the backup. That key
 * must not hide the name, which the backup's pins give to another. */
static bool has_survived(const struct pl_listed_choice *c, const struct pl_saved_material *m)
{
    const struct pl_health_entry *e = pl_listed_living(c, m->subject);
    return e && (!e->label || e->has_lost_name || strcmp(e->key.name, m->name) == 0);
}

static bool restores(const struct pl_saved_material *m, const struct pl_listed_choice *c,
                     const struct pl_wanted_item *item)
{
    if (item->was_deleted)
        return false;
    if (item->application)
        return !*m->name;
    if (item->entry)
        return restores_entry(m, c, item);
    if (!is_called(m->name, item->name) || !pl_saved_is_key(m) || has_survived(c, m))
        return false;
    if (item->digits)
        return memcmp(m->subject, item->subject, item->digits / 2) == 0;
    return !may_be_superseded(c, item->name);
}

/* Finds the ledger's entry for an item, and prefers that of the very same shares. */
static bool find_saved(struct pl_saved_material *out, struct pl_span ledger,
                       const struct pl_listed_choice *c, const struct pl_wanted_item *item)
{
    struct pl_saved_material m;
    bool found = false;
    for (struct pl_rd r = pl_rd(ledger); pl_ledger_next(&m, &r);) {
        if ((found && memcmp(m.subject, item->subject, sizeof(m.subject)) != 0) ||
            !restores(&m, c, item))
            continue;
        *out = m;
        found = true;
    }
    return found;
}

static pl_err add_older_versions(struct pl_listed_choice *c, struct pl_span ledger,
                                 const char *name)
{
    struct pl_saved_material m;
    for (struct pl_rd r = pl_rd(ledger); pl_ledger_next(&m, &r);) {
        if (!has_prefix(m.name, name, TRANSIT_OLDER_INFIX) || pl_listed_living(c, m.subject))
            continue;
        struct pl_wanted_item item = {.name = pl_health_text(c->inventory, "%s", m.name),
                                      .is_saved = true};
        memcpy(item.subject, m.subject, sizeof(item.subject));
        PL_TRY(want(c, item));
    }
    return PL_OK;
}

static pl_err take_ledger(struct pl_listed_choice *c, struct pl_span ledger, bool are_named)
{
    for (size_t i = 0, n = c->n; i < n; i++) {
        struct pl_wanted_item *item = &c->item[i];
        struct pl_saved_material m;
        item->is_saved = !ledger.n || find_saved(&m, ledger, c, item);
        if (!ledger.n || !item->is_saved || !*m.name)
            continue;
        memcpy(item->subject, m.subject, sizeof(item->subject));
        item->digits = 0;
        if (are_named)
            PL_TRY(add_older_versions(c, ledger, item->name));
    }
    return PL_OK;
}

/* Once a deleted key's copies have lapsed, its record can look like that of a lost one. Such a key
 * returns only if the user names it. */
static void note_deletions(struct pl_listed_choice *c, struct pl_span ledger)
{
    struct pl_saved_material m;
    for (struct pl_wanted_item *item = c->item; item < c->item + c->n; item++)
        if (!item->is_begun && find_saved(&m, ledger, c, item) && pl_saved_is_deleted(&m))
            item->was_deleted = true;
}

enum worth { USELESS, UNKNOWN, HAS_ITEM, IS_OPEN };

/* The newest backup has data owners' keys too, but not those that a departed vault took along. */
static bool lacks_lost_vaults(const struct pl_listed_choice *c, const struct pl_listed_source *s)
{
    PL_EACH_IN_SET(i, s->vaults)
        if (!pl_roster_vault(c->vaults->roster, s->from[i]))
            return false;
    return true;
}

static enum worth assess(struct pl_wr *out_ledger, struct pl_listed_choice *c, const char *path,
                         bool are_named)
{
    struct pl_listed_source *s PL_CLEANUP(pl_listed_source_free) = NULL;
    struct pl_saved_material m;
    struct pl_index_head head;
    if (pl_listed_source_open(&s, c->vaults->roster, path) != PL_OK || !s->vaults)
        return USELESS;
    const bool is_open = pl_listed_begun(c->vaults, s) != 0;
    if (pl_sealed_read(out_ledger, &head, PL_SEALED_LEDGER, &s->set, c->vaults->hsm) != PL_OK) {
        pl_wr_free(out_ledger);
        return is_open ? IS_OPEN : UNKNOWN;
    }
    if (!are_named)
        note_deletions(c, pl_wr_span(out_ledger));
    for (const struct pl_wanted_item *item = c->item; item < c->item + c->n; item++) {
        const struct pl_health_entry *e = item->entry;
        if (!is_open &&
            (item->is_begun || (e && e->cohort && is_lost(e) && lacks_lost_vaults(c, s))))
            continue;
        if (find_saved(&m, pl_wr_span(out_ledger), c, item))
            return is_open ? IS_OPEN : HAS_ITEM;
    }
    return USELESS;
}

static bool are_all_begun(const struct pl_listed_choice *c)
{
    for (size_t i = 0; i < c->n; i++)
        if (!c->item[i].is_begun)
            return false;
    return true;
}

/* Takes the backup that the custodians have begun to open, or else the newest that has an item. If
 * none is known to have one, it takes the newest that has no ledger. */
static pl_err choose_backup(struct pl_listed_choice *c, const struct pl_listed_order *order)
{
    struct pl_backup_list list PL_CLEANUP(pl_backup_list_free) = {0};
    struct pl_wr chosen PL_CLEANUP(pl_wr_free) = {0};
    char path[PL_HSM_PATH_SIZE];
    enum worth best = are_all_begun(c) ? HAS_ITEM : USELESS;
    bool may_be_open = false;
    PL_EACH_IN_SET(i, c->vaults->answered)
        may_be_open |= c->vaults->at[i].m.shares > 0;
    PL_TRY(pl_backup_list(&list, order->folder));
    for (size_t at = 0; at < list.n && best < (may_be_open ? IS_OPEN : HAS_ITEM); at++) {
        struct pl_wr ledger PL_CLEANUP(pl_wr_free) = {0};
        PL_TRY(pl_backup_list_path(path, &list, at));
        const enum worth worth = assess(&ledger, c, path, order->names > 0);
        if (worth <= best)
            continue;
        best = worth;
        memcpy(c->path, path, sizeof(path));
        pl_wr_free(&chosen);
        chosen = ledger;
        ledger = (struct pl_wr){0};
    }
    pl_hsm_enter();
    return *c->path ? take_ledger(c, pl_wr_span(&chosen), order->names > 0) : PL_OK;
}

/* ---- Other backups of the same name ---------------------------------------------------------- */

struct namesakes {
    struct pl_wr text;
    size_t n;
};

/* The live shares of a split secret do not count, because each reshare gives it another id. */
static void add_namesakes(struct namesakes *all, struct pl_span ledger, const char *path,
                          const struct pl_listed_choice *c, const struct pl_wanted_item *item)
{
    struct pl_saved_material m;
    char id[LABEL_DIGITS + 1];
    for (struct pl_rd r = pl_rd(ledger); pl_ledger_next(&m, &r);) {
        if (!(m.newest || pl_saved_is_deleted(&m)) || !restores(&m, c, item))
            continue;
        pl_hex(id, pl_span(m.subject, LABEL_DIGITS / 2));
        if (pl_span_contains(pl_wr_span(&all->text), id))
            continue;
        pl_wr_str(&all->text,
                  pl_health_text(c->inventory, "%s%s" PL_DELETED_INFIX "%s (last in %s)",
                                 all->n++ ? ", " : "", item->name, id,
                                 strrchr(path, '/') ? strrchr(path, '/') + 1 : path));
    }
}

/* A thief may have created a key under the name of the one that they deleted. */
static pl_err require_one_key(const struct pl_listed_choice *c, const struct pl_backup_list *list,
                              const struct pl_wanted_item *item)
{
    char path[PL_HSM_PATH_SIZE], room[PL_DETAIL_SIZE / 2];
    struct namesakes all = {.text = pl_wr_fixed(room, sizeof(room))};
    if (item->application && list->n > 1 && !item->is_begun &&
        !(item->entry && is_lost(item->entry)))
        return pl_hsm_explain(PL_FAIL(CALL_ARGUMENT),
                              "no backup's ledger names data owners' keys; name the last backup "
                              "from before they ended, instead of the folder");
    for (size_t at = 0; !item->entry && !item->application && at < list->n; at++) {
        struct pl_wr ledger PL_CLEANUP(pl_wr_free) = {0};
        pl_ledger_read(&ledger, path, c->vaults->hsm, list, at);
        add_namesakes(&all, pl_wr_span(&ledger), path, c, item);
    }
    if (all.n < 2)
        return PL_OK;
    return pl_hsm_explain(PL_FAIL(CALL_ARGUMENT),
                          "several keys have had this name; choose one of %.*s", (int)all.text.n,
                          room);
}

static pl_err require_clear_names(const struct pl_listed_choice *c, const char *folder)
{
    struct pl_backup_list list PL_CLEANUP(pl_backup_list_free) = {0};
    PL_TRY(pl_backup_list(&list, folder));
    for (size_t i = 0; i < c->n; i++)
        PL_TRY(require_one_key(c, &list, &c->item[i]));
    return PL_OK;
}

bool pl_listed_has_later(char out[static PL_HSM_PATH_SIZE], const struct pl_listed_choice *c,
                         const struct pl_wanted_item *item)
{
    struct pl_backup_list list PL_CLEANUP(pl_backup_list_free) = {0};
    struct pl_saved_material m;
    char folder[PL_HSM_PATH_SIZE];
    if (item->application || pl_hsm_join(folder, c->path, "/..") != PL_OK ||
        pl_backup_list(&list, folder) != PL_OK)
        return false;
    for (size_t at = 0; at < list.n; at++) {
        struct pl_wr ledger PL_CLEANUP(pl_wr_free) = {0};
        pl_ledger_read(&ledger, out, c->vaults->hsm, &list, at);
        for (struct pl_rd r = pl_rd(pl_wr_span(&ledger)); pl_ledger_next(&m, &r);)
            if (memcmp(m.subject, item->subject, sizeof(m.subject)) == 0)
                return pl_backup_is_later(out, c->path);
    }
    return false;
}

/* ---- The choice ------------------------------------------------------------------------------ */

pl_err pl_listed_choose(struct pl_listed_choice *c, const struct pl_listed_order *order)
{
    if (!order->names)
        PL_TRY(add_lost(c));
    for (size_t i = 0; i < order->names; i++)
        PL_TRY(add_named(c, order, order->name[i]));
    if (order->names)
        PL_TRY(require_clear_names(c, order->folder));
    if (c->n)
        PL_TRY(choose_backup(c, order));
    PL_REQUIRE(!c->inventory->no_memory, NO_MEMORY);
    return PL_OK;
}

pl_err pl_listed_explain_missing(const struct pl_listed_choice *c,
                                 const struct pl_wanted_item *item)
{
    const struct pl_health_entry *holder = find_entry(c->inventory, item->name);
    if (item->entry)
        return pl_hsm_explain(
            PL_FAIL(BACKUP_SUCCESSOR),
            "%s is %s, but no backup there has it; name a backup from before that",
            PL_NAME_SHOWN(item->name), is_lost(item->entry) ? "lost" : "deleted");
    if (holder && !item->digits)
        return pl_hsm_explain(PL_FAIL(STATE),
                              "%s is neither deleted nor lost, so nothing was restored",
                              PL_NAME_SHOWN(item->name));
    return pl_hsm_explain(PL_FAIL(NAME_UNKNOWN),
                          "no backup there has %s; check the name, or name older backups",
                          PL_NAME_SHOWN(item->name));
}
