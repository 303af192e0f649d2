/* The state as a stream of items, for snapshots: u32 length, u8 tag, body. It is read in steps
 * while the state goes on changing. A step is short, and what it takes is of one moment; together
 * they hold all that was done when the first began, and some of what was done since, which replay
 * does again: every entry is applied at most once to what it changes. */
#include "policy/team/annex.h"
#include "vault/data_owner.h"
#include "vault/holds/numbered.h"
#include "vault/internal.h"
#include "vault/team/team.h"

#include <stdlib.h>
#include <string.h>

enum tag {
    TAG_NONE = 0,
    TAG_HEAD,
    TAG_RECORD,
    TAG_SPENT,
    TAG_GRANT,
    TAG_IDEM,
    TAG_USES,
    TAG_PAGE,
    TAG_END,
    TAG_ROSTER,     /* these follow the head */
    TAG_CELL,       /* and these come before the end */
    TAG_MILESTONES, /* may follow the head */
    TAG_RENEWED,    /* may follow a record */
    TAG_COLLATERAL, /* these come before the end */
    TAG_HOLD,       /* these follow the rosters */
    TAG_SUPPLEMENT, /* before a roster, unless the previous roster names it too */
    TAG_RESTRICTED, /* may follow a record */
    TAG_NUMBERED,   /* the last table */
    TAGS
};
enum { STREAM_VERSION = 7, ITEM_HEAD = 5, RECORDS_STEP = 64, PARTS_STEP = 4 };

struct pl_frozen {
    uint64_t boots, applied, until, since[PL_BELIEFS];
    int64_t floor_s, believed_s;
    struct pl_config *config, *next_config;
    struct pl_chain rosters;
    struct holds holds; /* only `at` and `n`, which counts the ended ones too */
    struct milestones milestones;
    struct record *record[RECORDS_STEP]; /* counted */
    size_t records, next;
    uint64_t born;       /* where the next step takes records */
    uint64_t cell;       /* and cells of registers */
    size_t part;         /* where it takes entries of a table */
    uint64_t collateral; /* and items of collateral */
    enum tag at;
    struct pl_wr item; /* being given out */
    size_t given;
};

/* ---- taking ---- */

static pl_err share_holds(struct holds *out, const struct holds *of)
{
    out->at = calloc(of->n + of->ended + 1, sizeof(struct obeyed *));
    PL_REQUIRE(out->at, NO_MEMORY);
    for (; out->n < of->n + of->ended; out->n++) {
        out->at[out->n] = of->at[out->n];
        out->at[out->n]->refs++;
    }
    return PL_OK;
}

pl_err pl_vault_freeze(struct pl_vault *v, struct pl_frozen **out)
{
    struct pl_frozen *f = calloc(1, sizeof(*f));
    *out = f;
    PL_REQUIRE(f, NO_MEMORY);
    f->item = pl_wr_heap(16 * SNAPSHOT_ITEM_MAX);
    f->boots = v->boots;
    f->applied = v->applied;
    memcpy(f->since, v->since, sizeof(f->since));
    f->believed_s = v->believed_s;
    f->milestones = v->milestones;
    f->config = pl_vault_config(v);
    f->next_config = pl_vault_next(v);
    f->at = TAG_HEAD;
    pl_err e = pl_chain_copy(&f->rosters, &v->rosters);
    if (e == PL_OK)
        e = share_holds(&f->holds, &v->holds);
    if (e != PL_OK) {
        pl_frozen_free(f);
        *out = NULL;
    }
    return e;
}

static void put_records(struct pl_frozen *f)
{
    for (size_t i = 0; i < f->records; i++)
        pl_record_put(f->record[i]);
    f->records = f->next = 0;
}

void pl_frozen_free(struct pl_frozen *f)
{
    if (!f)
        return;
    put_records(f);
    pl_wr_free(&f->item);
    pl_config_put(f->config);
    pl_config_put(f->next_config);
    pl_chain_free(&f->rosters);
    pl_holds_free(&f->holds);
    free(f);
}

uint64_t pl_frozen_until(const struct pl_frozen *f) { return f->until; }

/* What an item holds, for both directions. */
static void code_head(struct coder *k, uint64_t *boots, uint64_t *applied, uint64_t *since,
                      int64_t *believed_s, struct pl_span *config)
{
    uint8_t version = STREAM_VERSION;
    pl_code_u8(k, &version);
    pl_code_need(k, version == STREAM_VERSION);
    pl_code_u64(k, boots);
    pl_code_u64(k, applied);
    for (unsigned i = 0; i < PL_BELIEFS; i++)
        pl_code_u64(k, &since[i]);
    pl_code_i64(k, believed_s);
    pl_code_vec(k, &config[0], PL_CONFIG_BYTES);
    pl_code_vec(k, &config[1], PL_CONFIG_BYTES);
}

static void code_end(struct coder *k, uint64_t *until, int64_t *floor_s,
                     struct pl_archived *archived, struct pl_backup *backup)
{
    pl_code_u64(k, until);
    pl_code_i64(k, floor_s);
    pl_code_archived(k, archived);
    pl_code_backup(k, backup);
}

static void code_milestones(struct coder *k, struct milestones *m)
{
    pl_code_u64(k, &m->vault_left);
    pl_code_u64(k, &m->backup.size);
    pl_code_i64(k, &m->backup.date_s);
}

/* What a snapshot without milestones implies. Earlier releases did not note when a vault left, so
 * if any has, it may have done so after each of the snapshot's keys was made. */
static uint64_t assumed_departure(const struct pl_config *config, uint64_t applied)
{
    return config && config->gone ? applied : 0;
}

static const char *state_word(unsigned v) { return pl_state_word((enum pl_state)v); }

/* The policy before the rest, the sealed bytes behind it: the reader needs them so. */
static void code_record(struct coder *k, struct record *r)
{
    unsigned state = pl_code_word(k, r->state, PL_STATE_COUNT, state_word);
    pl_code_need(k, state != PL_STATE_NONE && state < PL_STATE_COUNT);
    if (!k->w)
        r->state = (enum pl_state)state;
    pl_code_bytes(k, r->handle, sizeof(r->handle));
    pl_code_u64(k, &r->version);
    pl_code_u64(k, &r->policy_version);
    pl_code_i64(k, &r->changed_s);
    pl_code_bytes(k, r->creator, sizeof(r->creator));
    pl_code_birth(k, &r->birth);
    pl_code_interval(k, &r->created);
    pl_code_i64(k, &r->ends_s);
    pl_code_u64(k, &r->born);
    pl_code_u64(k, &r->last);
    pl_code_u64(k, &r->accepted);
}

static void code_spent(struct coder *k, void *value) { pl_code_i64(k, value); }

static void code_grant(struct coder *k, void *value)
{
    struct grant_value *g = value;
    pl_code_u64(k, &g->used);
    pl_code_u64(k, &g->last);
    pl_code_i64(k, &g->exp_s);
}

static void code_idem(struct coder *k, void *value)
{
    struct idem_value *i = value;
    pl_code_bytes(k, i->request, sizeof(i->request));
    pl_code_bytes(k, i->caller, sizeof(i->caller));
    pl_code_bytes(k, i->handle, sizeof(i->handle));
    pl_code_u64(k, &i->index);
    pl_code_i64(k, &i->ends_s);
}

static void code_page(struct coder *k, void *value)
{
    struct page *p = value;
    struct pl_span text = pl_span(p->text, p->n);
    pl_code_u64(k, &p->last);
    pl_code_vec(k, &text, sizeof(p->text));
    pl_code_need(k, text.n > 0);
    if (k->w || k->r.bad)
        return;
    p->n = (uint32_t)text.n;
    memcpy(p->text, text.p, text.n);
}

/* The tables, and how a value of each is written. */
static const struct {
    size_t at;
    void (*code)(struct coder *k, void *value);
} tables[TAGS] = {
    [TAG_SPENT] = {offsetof(struct pl_vault, spent), code_spent},
    [TAG_GRANT] = {offsetof(struct pl_vault, grants), code_grant},
    [TAG_IDEM] = {offsetof(struct pl_vault, idem), code_idem},
    [TAG_USES] = {offsetof(struct pl_vault, uses), pl_code_uses},
    [TAG_PAGE] = {offsetof(struct pl_vault, pages), code_page},
    [TAG_NUMBERED] = {offsetof(struct pl_vault, numbered), pl_code_numbered},
};

static struct pl_map *table_of(struct pl_vault *v, enum tag tag)
{
    return (void *)((uint8_t *)v + tables[tag].at);
}

/* One item: its length is known behind it. */
static size_t begin_item(struct pl_wr *w, enum tag tag)
{
    pl_wr_be32(w, 0);
    pl_wr_u8(w, (uint8_t)tag);
    return w->n;
}

static void end_item(struct pl_wr *w, size_t from)
{
    size_t n = w->n - from;
    for (size_t i = 0; !w->bad && i < 4; i++)
        w->p[from - ITEM_HEAD + i] = (uint8_t)(n >> (24 - 8 * i));
}

/* The entries of the next parts of a table; false when that was the last. */
static bool take_parts(struct pl_frozen *f, struct pl_vault *v)
{
    const uint8_t *key;
    void *value;
    struct coder k = {.w = &f->item};
    for (int i = 0; i < PARTS_STEP; i++, f->part++) {
        size_t at = 0;
        while (pl_map_next(table_of(v, f->at), f->part, &at, &key, &value)) {
            size_t from = begin_item(&f->item, f->at);
            pl_wr_bytes(&f->item, pl_span(key, PL_MAP_KEY_BYTES));
            tables[f->at].code(&k, value);
            end_item(&f->item, from);
        }
    }
    if (f->part < PL_MAP_PARTS)
        return true;
    f->part = 0;
    return false;
}

/* Records that were there at the first step: later ones are made by replay. */
static bool take_records(struct pl_frozen *f, struct pl_vault *v)
{
    f->records = pl_order_from(&v->order, f->record, RECORDS_STEP, f->born);
    while (f->records && f->record[f->records - 1]->born >= f->applied)
        f->records--;
    for (size_t i = 0; i < f->records; i++)
        pl_record_get(f->record[i]);
    if (f->records == 0)
        return false;
    f->born = f->record[f->records - 1]->born + 1;
    return true;
}

static bool take_cell(struct pl_frozen *f, const struct pl_vault *v)
{
    const size_t from = begin_item(&f->item, TAG_CELL);
    const bool taken = pl_registers_take(&f->item, v, &f->cell, f->applied);
    if (taken)
        end_item(&f->item, from);
    else
        f->item.n = 0;
    return taken;
}

static bool take_collateral(struct pl_frozen *f, const struct pl_vault *v)
{
    const struct pl_logged_collateral *item = v->collateral;
    while (item && item->index < f->collateral)
        item = item->next;
    if (!item)
        return false;
    const size_t from = begin_item(&f->item, TAG_COLLATERAL);
    pl_wr_be64(&f->item, item->index);
    pl_wr_bytes(&f->item, pl_span(item->bytes, item->n));
    end_item(&f->item, from);
    f->collateral = item->index + 1;
    return true;
}

static struct pl_span text_of(const struct pl_config *config)
{
    return config ? config->text : pl_span(NULL, 0);
}

static void take_milestones(struct pl_frozen *f)
{
    if (!f->milestones.backup.size &&
        f->milestones.vault_left == assumed_departure(f->config, f->applied))
        return;
    const size_t from = begin_item(&f->item, TAG_MILESTONES);
    code_milestones(&(struct coder){.w = &f->item}, &f->milestones);
    end_item(&f->item, from);
}

static void take_supplements(struct pl_frozen *f, size_t at)
{
    const struct pl_roster *r = f->rosters.roster[at];
    for (enum pl_annex_part part = PL_PART_POLICIES; part < PL_ANNEX_PARTS; part++) {
        if (!pl_annex_part_is_new(r, part, at ? f->rosters.roster[at - 1] : NULL))
            continue;
        const size_t from = begin_item(&f->item, TAG_SUPPLEMENT);
        pl_wr_bytes(&f->item, pl_annex_part_text(r, part));
        end_item(&f->item, from);
    }
}

/* The head, and then one roster or hold in each step; false when that was the last. */
static bool take_head(struct pl_frozen *f)
{
    struct coder k = {.w = &f->item};
    struct pl_span config[] = {text_of(f->config), text_of(f->next_config)};
    const bool is_hold = f->part > f->rosters.n;
    const enum tag later = is_hold ? TAG_HOLD : TAG_ROSTER;
    if (f->part && !is_hold)
        take_supplements(f, f->part - 1);
    size_t from = begin_item(&f->item, f->part ? later : TAG_HEAD);
    if (is_hold)
        pl_obeyed_write(&f->item, f->holds.at[f->part - f->rosters.n - 1]);
    else if (f->part)
        pl_wr_bytes(&f->item, f->rosters.roster[f->part - 1]->whole);
    else
        code_head(&k, &f->boots, &f->applied, f->since, &f->believed_s, config);
    end_item(&f->item, from);
    if (!f->part)
        take_milestones(f);
    f->part = f->part < f->rosters.n + f->holds.n ? f->part + 1 : 0;
    return f->part > 0;
}

static void take_end(struct pl_frozen *f, const struct pl_vault *v)
{
    struct coder k = {.w = &f->item};
    size_t from = begin_item(&f->item, TAG_END);
    f->until = v->applied;
    f->floor_s = v->floor_s;
    struct pl_archived archived = v->archived;
    struct pl_backup backup = v->backup;
    code_end(&k, &f->until, &f->floor_s, &archived, &backup);
    end_item(&f->item, from);
}

static enum tag next_tag(enum tag at)
{
    if (at == TAG_PAGE)
        return TAG_NUMBERED;
    if (at == TAG_NUMBERED)
        return TAG_END;
    return at == TAG_END ? TAG_NONE : at + 1;
}

bool pl_frozen_step(struct pl_frozen *f, struct pl_vault *v)
{
    put_records(f);
    f->item.n = f->given = 0;
    bool more = false;
    if (f->at == TAG_NONE)
        return false;
    if (f->at == TAG_END && (take_collateral(f, v) || take_cell(f, v)))
        return true;
    if (f->at == TAG_HEAD)
        more = take_head(f);
    else if (f->at == TAG_RECORD)
        more = take_records(f, v);
    else if (f->at == TAG_END)
        take_end(f, v);
    else
        more = take_parts(f, v);
    f->at = more ? f->at : next_tag(f->at);
    return true;
}

/* ---- writing ---- */

/* Without this item, a record counts as renewed by its last change. That makes no difference in a
 * vault that cannot take backups. */
static void write_renewed(struct pl_frozen *f, const struct record *r)
{
    const struct pl_roster *roster = pl_chain_head(&f->rosters);
    if (r->renewed == r->last || !roster || roster->m.custodians.n == 0)
        return;
    const size_t from = begin_item(&f->item, TAG_RENEWED);
    pl_wr_be64(&f->item, r->renewed);
    end_item(&f->item, from);
}

static void write_restricted(struct pl_frozen *f, const struct record *r)
{
    if (!r->restricted)
        return;
    const size_t from = begin_item(&f->item, TAG_RESTRICTED);
    pl_wr_be64(&f->item, r->restricted);
    end_item(&f->item, from);
}

/* A record taken before becomes bytes here, without the lock. */
static bool next_record(struct pl_frozen *f)
{
    struct coder k = {.w = &f->item};
    if (f->next == f->records)
        return false;
    struct record *r = f->record[f->next++];
    f->item.n = f->given = 0;
    size_t from = begin_item(&f->item, TAG_RECORD);
    pl_wr_vec(&f->item, pl_policy_text(r->policy->policy));
    code_record(&k, r);
    pl_wr_vec(&f->item, pl_span(r->sealed, r->sealed_n));
    pl_wr_vec(&f->item, pl_span(r->sealed + r->sealed_n, r->staged_n));
    struct copies copies = pl_record_copies(r);
    if (pl_copies_known(&copies))
        pl_code_copies(&k, &copies);
    end_item(&f->item, from);
    write_renewed(f, r);
    write_restricted(f, r);
    return true;
}

pl_err pl_frozen_read(struct pl_frozen *f, uint8_t *out, size_t cap, size_t *out_n)
{
    *out_n = 0;
    while (*out_n < cap) {
        if (f->given == f->item.n && !next_record(f))
            return pl_wr_end(&f->item);
        PL_TRY(pl_wr_end(&f->item));
        size_t left = f->item.n - f->given, room = cap - *out_n, n = left < room ? left : room;
        memcpy(out + *out_n, f->item.p + f->given, n);
        f->given += n;
        *out_n += n;
    }
    return PL_OK;
}

/* ---- loading ---- */

static pl_err load_head(struct pl_vault *v, struct pl_crypto *c, struct coder *k)
{
    struct pl_span config[2];
    PL_REQUIRE(!v->config, SNAPSHOT_STATE);
    code_head(k, &v->boots, &v->applied, v->since, &v->believed_s, config);
    PL_REQUIRE(!k->r.bad && (config[0].n || !config[1].n), SNAPSHOT_STATE);
    if (config[0].n)
        PL_TRY(pl_config_load(&v->config, c, config[0], NULL));
    v->milestones.vault_left = assumed_departure(v->config, v->applied);
    return config[1].n ? pl_config_load(&v->next, c, config[1], NULL) : PL_OK;
}

/* Records come in the order of their birth, none from behind the head: the next snapshot would
 * leave it out. On PL_OK the table has r. */
static pl_err place_record(struct pl_vault *v, struct record *r, struct coder *k)
{
    code_record(k, r);
    r->renewed = r->last;
    struct pl_span sealed = pl_rd_vec(&k->r, SEALED_MAX);
    struct pl_span staged = pl_rd_vec(&k->r, STAGED_BYTES);
    struct copies copies = {0};
    if (pl_rd_left(&k->r) > 0)
        pl_code_copies(k, &copies);
    PL_REQUIRE(sealed.n > PL_GCM_TAG_BYTES && pl_rd_end(&k->r) == PL_OK, SNAPSHOT_STATE);
    memcpy(r->sealed, sealed.p, sealed.n);
    r->sealed_n = (uint32_t)sealed.n;
    if (staged.n)
        memcpy(r->sealed + sealed.n, staged.p, staged.n);
    r->staged_n = (uint32_t)staged.n;
    pl_record_set_copies(r, &copies);
    struct record *later;
    bool follows = r->born < v->applied && pl_order_from(&v->order, &later, 1, r->born) == 0;
    PL_REQUIRE(follows && !pl_vault_find(v, r->handle), SNAPSHOT_STATE);
    PL_TRY(pl_vault_reserve(v, &(struct change){0}, r));
    pl_vault_put_record(v, r);
    pl_milestones_note(&v->milestones, r);
    return PL_OK;
}

static pl_err load_record(struct pl_vault *v, struct pl_crypto *c, struct coder *k)
{
    struct pl_span text = pl_rd_vec(&k->r, PL_POLICY_BYTES);
    PL_REQUIRE(!k->r.bad, SNAPSHOT_STATE);
    /* What is kept behind the record is a part of what is left: room enough, and little more. */
    struct record *r = calloc(1, sizeof(*r) + pl_rd_left(&k->r));
    PL_REQUIRE(r, NO_MEMORY);
    r->refs = 1;
    pl_err e = pl_vault_policy_of(v, &r->policy, c, text);
    if (e == PL_OK)
        e = place_record(v, r, k);
    if (e != PL_OK)
        pl_record_put(r);
    return e;
}

static pl_err load_renewed(struct pl_vault *v, struct coder *k)
{
    struct record *r;
    PL_REQUIRE(pl_order_newest(&v->order, &r, 1) == 1, SNAPSHOT_STATE);
    r->renewed = pl_rd_be64(&k->r);
    pl_milestones_note(&v->milestones, r);
    return PL_OK;
}

static pl_err load_restricted(struct pl_vault *v, struct coder *k)
{
    struct record *r;
    PL_REQUIRE(pl_order_newest(&v->order, &r, 1) == 1, SNAPSHOT_STATE);
    r->restricted = pl_rd_be64(&k->r);
    return PL_OK;
}

static pl_err load_collateral(struct pl_vault *v, struct coder *k)
{
    const uint64_t index = pl_rd_be64(&k->r);
    PL_REQUIRE(!k->r.bad && pl_rd_left(&k->r) > 0, SNAPSHOT_STATE);
    return pl_vault_load_collateral(v, index, pl_rd_bytes(&k->r, pl_rd_left(&k->r)));
}

static pl_err load_table(struct pl_vault *v, enum tag tag, struct coder *k)
{
    uint8_t key[PL_MAP_KEY_BYTES];
    pl_code_bytes(k, key, sizeof(key));
    PL_TRY(pl_map_reserve(table_of(v, tag), key, 0));
    void *value = pl_map_put(table_of(v, tag), key);
    tables[tag].code(k, value);
    v->deletions += tag == TAG_SPENT && pl_owned_is_deletion(*(int64_t *)value);
    if (tag != TAG_IDEM)
        return PL_OK;
    const uint8_t *caller = ((struct idem_value *)value)->caller;
    PL_TRY(pl_map_reserve(&v->callers, caller, 0));
    ++*(uint64_t *)pl_map_put(&v->callers, caller);
    return PL_OK;
}

static pl_err load_item(struct pl_vault *v, struct pl_crypto *c, enum tag tag, struct pl_span body)
{
    struct coder k = {.r = pl_rd(body)};
    if (tag == TAG_RECORD)
        return load_record(v, c, &k); /* checks its own end */
    if (tag == TAG_COLLATERAL)
        return load_collateral(v, &k);
    if (tag == TAG_SUPPLEMENT)
        return pl_vault_load_supplement(v, body);
    if (tag == TAG_ROSTER)
        return pl_vault_load_roster(v, c, body, 0);
    if (tag == TAG_HOLD)
        return pl_obeyed_load(v, c, &k.r);
    if (tag == TAG_HEAD)
        PL_TRY(load_head(v, c, &k));
    else if (tag < TAGS && tables[tag].code)
        PL_TRY(load_table(v, tag, &k));
    else if (tag == TAG_CELL)
        PL_TRY(pl_registers_load(v, &k));
    else if (tag == TAG_MILESTONES)
        code_milestones(&k, &v->milestones);
    else if (tag == TAG_RENEWED)
        PL_TRY(load_renewed(v, &k));
    else if (tag == TAG_RESTRICTED)
        PL_TRY(load_restricted(v, &k));
    else if (tag == TAG_END)
        code_end(&k, &v->until, &v->floor_s, &v->archived, &v->backup);
    else
        return PL_FAIL(SNAPSHOT_STATE);
    PL_REQUIRE(pl_rd_end(&k.r) == PL_OK, SNAPSHOT_STATE);
    return PL_OK;
}

/* Items may be cut anywhere between two chunks: what is incomplete waits in v->loading. */
pl_err pl_vault_load(struct pl_vault *v, struct pl_crypto *c, struct pl_span chunk, bool last)
{
    bool ended = false;
    pl_wr_bytes(&v->loading, chunk);
    PL_TRY(pl_wr_end(&v->loading));
    struct pl_rd all = pl_rd(pl_wr_span(&v->loading));
    while (pl_rd_left(&all) >= ITEM_HEAD) {
        struct pl_rd item = all;
        uint32_t n = pl_rd_be32(&item);
        enum tag tag = (enum tag)pl_rd_u8(&item);
        PL_REQUIRE(n <= SNAPSHOT_ITEM_MAX - ITEM_HEAD && !ended, SNAPSHOT_STATE);
        if (n > pl_rd_left(&item))
            break;
        PL_TRY(load_item(v, c, tag, pl_rd_bytes(&item, n)));
        ended = tag == TAG_END;
        all = item;
    }
    size_t left = pl_rd_left(&all);
    if (left > 0)
        memmove(v->loading.p, all.p, left);
    v->loading.n = left;
    PL_REQUIRE(!last || (ended && left == 0), SNAPSHOT_STATE);
    return PL_OK;
}
