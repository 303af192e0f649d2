/* Listing paths. Vaults know no names, so each pl_kv keeps an index of all entries, and brings it
 * up to date from the vaults' lists of changed records. */
#include "client/kv/kv.h"

#include <search.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

struct known {
    char name[PL_KV_ENTRY_NAME + 1]; /* first */
    uint8_t id[PL_VALUE_ID];
    char *path; /* NULL: it is unused */
};

struct pl_kv_index {
    uint8_t roster[32]; /* whose vaults the cursors are for */
    uint64_t cursor[PL_VAULTS_MAX];
    void *tree;
};

static int by_name(const void *a, const void *b) { return strcmp(a, b); }

static void known_free(void *k)
{
    free(((struct known *)k)->path);
    free(k);
}

void pl_kv_index_free(struct pl_kv_index *index)
{
    if (index)
        tdestroy(index->tree, known_free);
    free(index);
}

static struct known *find(const struct pl_kv_index *index, const char *name)
{
    struct known **node = (struct known **)tfind(name, &index->tree, by_name);
    return node ? *node : NULL;
}

/* ---- Updating -------------------------------------------------------------------------------- */

struct update {
    struct pl_kv_index *index;
    struct pl_kv_entry *scratch;
    struct pl_listing listing;
};

static void update_free(struct update *u)
{
    pl_kv_entry_free(u->scratch);
    pl_listing_free(&u->listing);
}

/* Records the scratch entry under this name. */
static pl_err note(struct update *u, const char *name, const uint8_t id[static PL_VALUE_ID])
{
    struct known *k = find(u->index, name);
    if (!k) {
        k = calloc(1, sizeof(*k));
        PL_REQUIRE(k, NO_MEMORY);
        snprintf(k->name, sizeof(k->name), "%.*s", PL_KV_ENTRY_NAME, name);
        if (!tsearch(k, &u->index->tree, by_name)) {
            free(k);
            return PL_FAIL(NO_MEMORY);
        }
    }
    char *path = u->scratch->metadata.n ? strdup(u->scratch->path) : NULL;
    PL_REQUIRE(path || !u->scratch->metadata.n, NO_MEMORY);
    free(k->path);
    k->path = path;
    memcpy(k->id, id, sizeof(k->id));
    return PL_OK;
}

/* What fails here is read again below. */
static void take_agreed(void *arg, struct pl_cell *cell)
{
    struct update *u = arg;
    if (pl_kv_name_kind(pl_span_str(cell->name)) == PL_KV_ENTRY && cell->committed &&
        pl_kv_entry_parse(u->scratch, &cell->value) == PL_OK)
        (void)!note(u, cell->name, cell->value.id);
}

/* One malformed entry must not hide all the others. */
static pl_err take_listed(struct update *u, const struct pl_listed *listed)
{
    struct pl_kv_entry *e = u->scratch;
    const struct known *k = find(u->index, listed->name);
    if (pl_kv_name_kind(pl_span_str(listed->name)) != PL_KV_ENTRY ||
        (k && memcmp(k->id, listed->id, sizeof(k->id)) == 0))
        return PL_OK;
    pl_cell_free(&e->cell);
    e->cell = (struct pl_cell){0};
    memcpy(e->cell.name, listed->name, sizeof(e->cell.name));
    const pl_err error = pl_kv_entry_load(e);
    if (pl_err_code(error) == PL_E_RECORD_ALTERED && e->cell.newest)
        return PL_OK;
    PL_TRY(error);
    return note(u, listed->name, e->cell.value.id);
}

/* After a listing from the start, an entry that it lacks has been dropped. */
static pl_err keep_listed(struct update *u)
{
    void *tree = NULL;
    bool whole = true;
    for (size_t i = 0; i < u->listing.names; i++) {
        struct known *k = find(u->index, u->listing.name[i]->name);
        if (k && tsearch(k, &tree, by_name))
            tdelete(k, &u->index->tree, by_name);
        else
            whole &= !k;
    }
    tdestroy(u->index->tree, known_free);
    u->index->tree = tree;
    PL_REQUIRE(whole, NO_MEMORY);
    return PL_OK;
}

static pl_err update(struct pl_kv *kv)
{
    struct update u PL_CLEANUP(update_free) = {.index = kv->index};
    struct pl_listing *l = &u.listing;
    uint8_t roster[32];
    /* Reading any entry shows whether the roster is outdated. */
    PL_TRY(pl_kv_entry_new(&u.scratch, kv->hsm, "/", NULL));
    PL_TRY(pl_kv_entry_load(u.scratch));
    const struct pl_register *reg = &u.scratch->reg;
    memcpy(roster, reg->by.roster, sizeof(roster));
    if (memcmp(u.index->roster, roster, sizeof(roster)) == 0)
        memcpy(l->cursor, u.index->cursor, sizeof(l->cursor));
    l->agreed = take_agreed;
    l->arg = &u;
    PL_TRY(pl_register_list(reg, l));
    if (!pl_sets_covered(reg, l->mark.sets, l->vaults))
        return pl_register_few(reg, l->error, "a listing needs a majority");
    for (size_t i = 0; i < l->names; i++)
        PL_TRY(take_listed(&u, l->name[i]));
    PL_TRY(l->restarted == l->vaults ? keep_listed(&u) : PL_OK);
    memcpy(u.index->roster, roster, sizeof(roster));
    memcpy(u.index->cursor, l->cursor, sizeof(l->cursor));
    return PL_OK;
}

/* ---- Searching ------------------------------------------------------------------------------- */

struct search {
    const char *prefix;
    struct pl_span *found; /* NULL: only count them */
    size_t n;
};

static void visit(const void *node, VISIT when, void *arg)
{
    struct search *s = arg;
    const char *path = (*(const struct known *const *)node)->path;
    const size_t skip = strlen(s->prefix);
    if ((when != postorder && when != leaf) || !path || strncmp(path, s->prefix, skip) != 0 ||
        !path[skip])
        return;
    const size_t n = strcspn(path + skip, "/");
    if (s->found)
        s->found[s->n] = pl_span(path + skip, n + (path[skip + n] == '/'));
    s->n++;
}

static int by_bytes(const void *a, const void *b)
{
    const struct pl_span *x = a, *y = b;
    const int order = memcmp(x->p, y->p, x->n < y->n ? x->n : y->n);
    return order ? order : (x->n > y->n) - (x->n < y->n);
}

static pl_err search(struct pl_hsm_result **out, const struct pl_kv_index *index,
                     const char *prefix)
{
    struct search s = {.prefix = prefix};
    size_t distinct = 0;
    twalk_r(index->tree, visit, &s);
    s = (struct search){.prefix = prefix, .found = calloc(s.n + 1, sizeof(*s.found))};
    PL_REQUIRE(s.found, NO_MEMORY);
    twalk_r(index->tree, visit, &s);
    qsort(s.found, s.n, sizeof(*s.found), by_bytes);
    for (size_t i = 0; i < s.n; i++)
        if (!distinct || !pl_span_eq(s.found[distinct - 1], s.found[i]))
            s.found[distinct++] = s.found[i];
    struct pl_hsm_result *list = pl_result_list(distinct);
    for (size_t i = 0; i < list->items; i++) {
        list->item[i] = pl_result_new(s.found[i], 0);
        if (list->item[i]->error != PL_OK)
            list->error = list->item[i]->error;
    }
    free(s.found);
    return pl_result_deliver(out, list);
}

pl_err pl_kv_list(struct pl_hsm_result **out, struct pl_kv *kv, const char *prefix)
{
    *out = NULL;
    pl_hsm_enter();
    pthread_mutex_lock(&kv->listing);
    if (!kv->index)
        kv->index = calloc(1, sizeof(*kv->index));
    pl_err e = kv->index ? update(kv) : PL_FAIL(NO_MEMORY);
    if (e == PL_OK)
        e = search(out, kv->index, prefix);
    pthread_mutex_unlock(&kv->listing);
    return e;
}
