/* Listing paths. Vaults know no names, so each pl_kv keeps an index of all entries, and brings it
 * up to date from the vaults' lists of changed records. */
#include "client/kv/wrapped.h"
#include "private/secrets.h"

#include <search.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum {
    NAME_SIZE = PL_KV_ENTRY_NAME + 2 * PL_KV_ID_BYTES + sizeof("--00"),
    LARGE_UPDATES_MAX = 144
};

/* An entry, or a guarded part. */
struct known {
    char name[NAME_SIZE]; /* first */
    uint8_t id[PL_VALUE_ID];
    char policy[PL_POLICY_NAME_SIZE];
    bool removed, has_metadata, needs_tidying;
    char *path;                  /* NULL: it is a part, or unused */
    struct pl_kv_slots in_parts; /* the ids of the values that have guarded parts */
};

/* What one series of listings has shown. */
struct view {
    uint8_t roster[32]; /* whose vaults the cursors are for */
    uint64_t cursor[PL_VAULTS_MAX];
    void *tree;
};

struct pl_kv_index {
    struct view plain, guarded;
    /* Only parts, and the entries that have parts or need tidying. A record that was dropped may
     * stay in it, so it need not start again after each drop, but only now and then. */
    struct view large;
    unsigned large_updates;
};

static int by_name(const void *a, const void *b) { return strcmp(a, b); }

static void known_free(void *k)
{
    free(((struct known *)k)->path);
    free(((struct known *)k)->in_parts.at);
    free(k);
}

void pl_kv_index_free(struct pl_kv_index *index)
{
    if (!index)
        return;
    tdestroy(index->plain.tree, known_free);
    tdestroy(index->guarded.tree, known_free);
    tdestroy(index->large.tree, known_free);
    free(index);
}

static struct known *find(const struct view *view, const char *name)
{
    struct known **node = (struct known **)tfind(name, &view->tree, by_name);
    return node ? *node : NULL;
}

static void forget(struct view *view, const char *name)
{
    struct known *k = find(view, name);
    if (!k)
        return;
    tdelete(k, &view->tree, by_name);
    known_free(k);
}

/* ---- Updating -------------------------------------------------------------------------------- */

struct update {
    struct pl_kv *kv;
    struct view *view;
    struct pl_kv_entry *scratch;
    struct pl_listing listing;
};

static void update_free(struct update *u)
{
    pl_kv_entry_free(u->scratch);
    pl_listing_free(&u->listing);
}

static pl_err describe(struct known *k, const struct pl_kv_entry *e)
{
    k->has_metadata = e->metadata.n > 0;
    k->needs_tidying = pl_kv_entry_awaits_locks(e);
    k->path = strdup(e->path);
    PL_REQUIRE(k->path, NO_MEMORY);
    PL_EACH_SLOT(slot, &e->slots) {
        k->needs_tidying |= !slot->version;
        if (slot->sealed.method == PL_KV_WRAPPED && slot->sealed.parts)
            PL_TRY(pl_kv_slots_add(&k->in_parts, (struct pl_kv_slot){.sealed = slot->sealed}));
    }
    return PL_OK;
}

static pl_err replace(struct known **out, struct update *u, const char *name, const char *policy)
{
    struct pl_kv_index *index = u->kv->index;
    struct view *view = u->view == &index->large ? u->view
                        : *policy                ? &index->guarded
                                                 : &index->plain;
    struct known *k = *out = calloc(1, sizeof(*k));
    PL_REQUIRE(k, NO_MEMORY);
    snprintf(k->name, sizeof(k->name), "%.*s", NAME_SIZE - 1, name);
    memcpy(k->policy, policy, sizeof(k->policy));
    forget(u->view, name);
    forget(view, name);
    if (view == &index->guarded)
        forget(&index->plain, name);
    if (tsearch(k, &view->tree, by_name))
        return PL_OK;
    free(k);
    return PL_FAIL(NO_MEMORY);
}

/* Records the scratch entry, which has been parsed from this cell. */
static pl_err note(struct update *u, const struct pl_cell *cell)
{
    struct known *k;
    PL_TRY(replace(&k, u, cell->name, cell->value.policy));
    k->removed = cell->value.removed;
    PL_TRY(k->removed ? PL_OK : describe(k, u->scratch));
    memcpy(k->id, cell->value.id, sizeof(k->id));
    return PL_OK;
}

/* What fails here is read again below. */
static void take_agreed(void *arg, struct pl_cell *cell)
{
    struct update *u = arg;
    if (pl_kv_name_kind(pl_span_str(cell->name)) == PL_KV_ENTRY && cell->committed &&
        pl_kv_entry_parse(u->scratch, &cell->value) == PL_OK)
        (void)!note(u, cell);
}

/* One malformed entry must not hide all the others. */
static pl_err take_entry(struct update *u, const struct pl_listed *listed)
{
    struct pl_kv_entry *e = u->scratch;
    const struct known *k = find(u->view, listed->name);
    if (k && !listed->doubted && memcmp(k->id, listed->id, sizeof(k->id)) == 0)
        return PL_OK;
    pl_cell_free(&e->cell);
    e->cell = pl_cell_named(listed->name);
    const pl_err error = pl_kv_entry_read(e);
    if (pl_err_code(error) == PL_E_RECORD_ALTERED && e->cell.newest)
        return PL_OK;
    PL_TRY(error);
    return note(u, &e->cell);
}

static pl_err take_listed(struct update *u, const struct pl_listed *listed)
{
    const enum pl_kv_name kind = pl_kv_name_kind(pl_span_str(listed->name));
    const bool only_large = u->view == &u->kv->index->large;
    struct known *k;
    PL_TRY(kind == PL_KV_ENTRY ? take_entry(u, listed) : PL_OK);
    if (kind == PL_KV_PART && only_large) {
        PL_TRY(replace(&k, u, listed->name, listed->policy));
        k->removed = listed->removed;
    }
    k = find(u->view, listed->name);
    if (k && (k->removed || (only_large && k->path && !k->in_parts.n && !k->needs_tidying)))
        forget(u->view, listed->name);
    return PL_OK;
}

/* After a listing from the start, an entry that it lacks has been dropped. */
static pl_err keep_listed(struct update *u)
{
    void *tree = NULL;
    bool whole = true;
    for (size_t i = 0; i < u->listing.names; i++) {
        struct known *k = find(u->view, u->listing.name[i]->name);
        if (k && tsearch(k, &tree, by_name))
            tdelete(k, &u->view->tree, by_name);
        else
            whole &= !k;
    }
    tdestroy(u->view->tree, known_free);
    u->view->tree = tree;
    PL_REQUIRE(whole, NO_MEMORY);
    return PL_OK;
}

static pl_err update(struct pl_kv *kv, struct view *view)
{
    struct update u PL_CLEANUP(update_free) = {.kv = kv, .view = view};
    struct pl_listing *l = &u.listing;
    uint8_t roster[32];
    /* Reading any entry shows whether the roster is outdated. */
    PL_TRY(pl_kv_entry_new(&u.scratch, kv->hsm, "/", NULL));
    u.scratch->reg.waits_for_restore = true;
    PL_TRY(pl_kv_entry_read(u.scratch));
    const struct pl_register *reg = &u.scratch->reg;
    memcpy(roster, reg->by.roster, sizeof(roster));
    const bool resumes = memcmp(view->roster, roster, sizeof(roster)) == 0;
    const bool ignores_drops =
        resumes && view == &kv->index->large && ++kv->index->large_updates % LARGE_UPDATES_MAX;
    if (resumes && (ignores_drops || view != &kv->index->large))
        memcpy(l->cursor, view->cursor, sizeof(l->cursor));
    l->restarted = ignores_drops ? UINT64_MAX : 0;
    l->guarded = view != &kv->index->plain;
    l->agreed = take_agreed;
    l->arg = &u;
    PL_TRY((resumes ? pl_register_list : pl_register_list_kept)(reg, l));
    if (!pl_sets_covered(reg, l->mark.sets, l->vaults))
        return pl_register_few(reg, l->error, "a listing needs a majority");
    for (size_t i = 0; i < l->names; i++)
        PL_TRY(take_listed(&u, l->name[i]));
    PL_TRY(!ignores_drops && l->restarted == l->vaults ? keep_listed(&u) : PL_OK);
    memcpy(view->roster, roster, sizeof(roster));
    memcpy(view->cursor, l->cursor, sizeof(l->cursor));
    return PL_OK;
}

/* ---- Searching ------------------------------------------------------------------------------- */

struct search {
    struct pl_kv *kv;
    enum pl_kv_selection which;
    const char *filter;
    struct pl_wr found;        /* of struct pl_span */
    const char *agents_policy; /* the caller's; may be NULL */
};

static void search_free(struct search *s) { pl_wr_free(&s->found); }

static bool is_leftover(const struct pl_kv_index *index, const struct known *k)
{
    char name[PL_KV_ENTRY_NAME + 1];
    uint8_t id[PL_KV_ID_BYTES];
    if (pl_kv_part_id(id, k->name) != PL_OK)
        return k->needs_tidying;
    snprintf(name, sizeof(name), "%.*s", PL_KV_ENTRY_NAME, k->name);
    const struct known *entry = find(&index->large, name);
    return !entry || !pl_kv_slots_find(&entry->in_parts, id);
}

static struct pl_span match(const struct search *s, const struct known *k)
{
    const size_t skip = strlen(s->filter);
    if (s->which == PL_KV_LEFTOVERS)
        return pl_span_str(
            strcmp(k->policy, s->filter) == 0 && is_leftover(s->kv->index, k) ? k->name : "");
    if (!k->path || strncmp(k->path, s->filter, skip) != 0 ||
        pl_kv_policies_are_apart(s->agents_policy, k->policy))
        return PL_LIT("");
    if (s->which != PL_KV_SEGMENTS)
        return pl_span_str(k->path);
    const size_t n = strcspn(k->path + skip, "/");
    return k->has_metadata ? pl_span(k->path + skip, n + (k->path[skip + n] == '/')) : PL_LIT("");
}

static void visit(const void *node, VISIT when, void *arg)
{
    struct search *s = arg;
    if (when != postorder && when != leaf)
        return;
    const struct pl_span found = match(s, *(const struct known *const *)node);
    if (found.n)
        pl_wr_bytes(&s->found, pl_span(&found, sizeof(found)));
}

static int by_bytes(const void *a, const void *b)
{
    const struct pl_span *x = a, *y = b;
    const int order = memcmp(x->p, y->p, x->n < y->n ? x->n : y->n);
    return order ? order : (x->n > y->n) - (x->n < y->n);
}

static pl_err deliver(struct pl_hsm_result **out, struct pl_span *found, size_t n)
{
    size_t distinct = 0;
    if (n)
        qsort(found, n, sizeof(*found), by_bytes);
    for (size_t i = 0; i < n; i++)
        if (!distinct || !pl_span_eq(found[distinct - 1], found[i]))
            found[distinct++] = found[i];
    struct pl_hsm_result *list = pl_result_list(distinct);
    for (size_t i = 0; i < distinct && i < list->items; i++) {
        list->item[i] = pl_result_new(found[i], 0);
        if (list->item[i]->error != PL_OK)
            list->error = list->item[i]->error;
    }
    return pl_result_deliver(out, list);
}

/* The plain records are listed first, so that one that is being converted is not missed. */
static pl_err search(struct pl_hsm_result **out, struct search *s)
{
    struct pl_kv *kv = s->kv;
    const bool plain = s->which == PL_KV_SEGMENTS || s->which == PL_KV_PLAIN_PATHS;
    if (!kv->index)
        kv->index = calloc(1, sizeof(*kv->index));
    PL_REQUIRE(kv->index, NO_MEMORY);
    PL_TRY(plain ? update(kv, &kv->index->plain) : PL_OK);
    struct view *guarded = s->which == PL_KV_LEFTOVERS ? &kv->index->large : &kv->index->guarded;
    PL_TRY(update(kv, guarded));
    s->agents_policy = pl_kv_agents_policy(kv);
    if (plain)
        twalk_r(kv->index->plain.tree, visit, s);
    if (s->which != PL_KV_PLAIN_PATHS)
        twalk_r(guarded->tree, visit, s);
    PL_TRY(pl_wr_end(&s->found));
    return deliver(out, (void *)s->found.p, s->found.n / sizeof(struct pl_span));
}

pl_err pl_kv_index_select(struct pl_hsm_result **out, struct pl_kv *kv, enum pl_kv_selection which,
                          const char *filter)
{
    struct search s PL_CLEANUP(search_free) = {
        .kv = kv, .which = which, .filter = filter, .found = pl_wr_heap(INT32_MAX)};
    *out = NULL;
    pthread_mutex_lock(&kv->listing);
    const pl_err e = search(out, &s);
    pthread_mutex_unlock(&kv->listing);
    return e;
}

pl_err pl_kv_list(struct pl_hsm_result **out, struct pl_kv *kv, const char *prefix)
{
    pl_hsm_enter();
    return pl_kv_index_select(out, kv, PL_KV_SEGMENTS, prefix);
}

pl_err pl_kv_mount_exists(bool *out, struct pl_kv *kv, const char *path)
{
    struct pl_hsm_result *names PL_CLEANUP(pl_result_cleanup) = NULL;
    struct pl_kv_entry *own PL_CLEANUP(pl_kv_entry_cleanup) = NULL;
    *out = false;
    PL_TRY(pl_kv_mount_entry(&own, kv, path));
    PL_TRY(pl_kv_entry_read(own));
    PL_TRY(pl_kv_list(&names, kv, own->path));
    *out = own->mount.state || own->metadata.n || names->items;
    return PL_OK;
}
