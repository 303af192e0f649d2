/* All of a team's records: listing them, filling new vaults, and dropping removed ones. */
#include "client/records/register/mark.h"
#include "client/hsm/round.h"
#include "client/records/sync/bundle.h"
#include "client/records/register/given_up.h"
#include "client/records/guarded/internal.h"
#include "client/records/register/parallel.h"
#include "client/records/register/pins.h"
#include "client/vault_list/team.h"
#include "policy/backup/backup.h"

#include <search.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { PAGES_MAX = 8192 };

static int by_name(const void *a, const void *b) { return strcmp(a, b); }

static int by_listed(const void *a, const void *b)
{
    return strcmp((*(struct pl_listed *const *)a)->name, (*(struct pl_listed *const *)b)->name);
}

const struct pl_listed *pl_listing_find(const struct pl_listing *l, const char *name)
{
    struct pl_listed **node = (struct pl_listed **)tfind(name, &l->tree, by_name);
    return node ? *node : NULL;
}

void pl_listing_free(struct pl_listing *l)
{
    tdestroy(l->tree, free);
    free((void *)l->name);
    free(l->stray);
    free(l->inherited);
    pl_value_free(&l->mark);
}

/* ---- Listing --------------------------------------------------------------------------------- */

static pl_err find_or_add(struct pl_listed **out, struct pl_listing *l, const char *name)
{
    struct pl_listed **node = (struct pl_listed **)tfind(name, &l->tree, by_name);
    *out = node ? *node : NULL;
    if (node)
        return PL_OK;
    void *more = pl_array_grow((void *)l->name, l->names, sizeof(struct pl_listed *));
    PL_REQUIRE(more, NO_MEMORY);
    l->name = (struct pl_listed **)more;
    struct pl_listed *listed = calloc(1, sizeof(*listed));
    PL_REQUIRE(listed, NO_MEMORY);
    snprintf(listed->name, sizeof(listed->name), "%s", name);
    if (!tsearch(listed, &l->tree, by_name)) {
        free(listed);
        return PL_FAIL(NO_MEMORY);
    }
    *out = l->name[l->names++] = listed;
    pl_steps_count(l->steps, "fetching records");
    return PL_OK;
}

static pl_err add_stray(struct pl_listing *l, size_t vault, const uint8_t address[static 32],
                        uint64_t promised, bool altered)
{
    struct pl_stray *more = pl_array_grow(l->stray, l->strays, sizeof(*more));
    PL_REQUIRE(more, NO_MEMORY);
    l->stray = more;
    struct pl_stray *s = &l->stray[l->strays++];
    *s = (struct pl_stray){.vault = vault, .promised = promised, .altered = altered};
    memcpy(s->address, address, sizeof(s->address));
    return PL_OK;
}

/* A record from a backup stays until the restore is confirmed, since the review reads it. */
pl_err pl_listing_add_inherited(struct pl_listing *l, const struct pl_register *reg,
                                const struct pl_inherited *record, uint64_t promised)
{
    struct pl_inherited *more = pl_array_grow(l->inherited, l->inheritances, sizeof(*more));
    PL_REQUIRE(more, NO_MEMORY);
    l->inherited = more;
    l->inherited[l->inheritances++] = *record;
    if (!pl_roster_restored(pl_anchor_roster(reg->anchor), reg->vault_id[record->vault]))
        return PL_OK;
    return add_stray(l, record->vault, record->address, promised, false);
}

/* The holders of a key usually show the same pin and value, so the last judgement is kept. */
static pl_err judge_pin(struct pl_pin_verdict *last, const struct pl_register *reg,
                        const struct pl_shown_pin *pin, const struct pl_value *value)
{
    const uint64_t numbers[] = {pin->threshold, pin->lifted_n, pin->value.payload.n,
                                value->removed};
    const struct pl_span inputs[] = {PL_ARR(numbers), PL_ARR(pin->handle),
                                     pl_span(pin->lifted, pin->lifted_n), pin->value.payload,
                                     value->payload};
    uint8_t digest[sizeof(last->inputs)];
    struct pl_pin_order order;
    PL_TRY(pl_sha256(reg->crypto, digest, inputs, sizeof(inputs) / sizeof(*inputs)));
    if (memcmp(digest, last->inputs, sizeof(digest)) == 0)
        return PL_OK;
    memcpy(last->inputs, digest, sizeof(digest));
    last->protects = pl_pin_protects(&last->same, pin, value);
    pl_pin_order_of(&order, reg, value->payload);
    last->holders = order.vaults;
    return PL_OK;
}

/* A pin keeps its name listed even if the value is unreadable or dropped. */
static pl_err take_pin(struct pl_slot_facts *facts, struct pl_listing *l,
                       const struct pl_register *reg, size_t vault,
                       const struct pl_api_record_slot *slot)
{
    struct pl_shown_pin pin PL_CLEANUP(pl_shown_pin_free) = {0};
    const struct pl_value *value = facts->value;
    struct pl_listed *listed;
    PL_TRY(pl_pin_read(&pin, reg, vault, slot));
    const char *name = value ? value->name : pin.value.name;
    if (!pin.live || !pl_pins_apply(reg, name))
        return PL_OK;
    PL_TRY(find_or_add(&listed, l, name));
    if (!value) {
        listed->doubted = true;
        return PL_OK;
    }
    const struct pl_pin_verdict *verdict = &listed->pin;
    PL_TRY(judge_pin(&listed->pin, reg, &pin, value));
    facts->pinned = verdict->protects;
    facts->doubted = !verdict->protects || !verdict->same || !(verdict->holders >> vault & 1);
    return PL_OK;
}

static void take_newer(struct pl_listing *l, struct pl_listed *listed,
                       const struct pl_register *reg, const struct pl_value *v)
{
    struct pl_pin_order order;
    listed->restoring = pl_pins_apply(reg, v->name) && !pl_transit_is_complete(v->payload);
    if (l->fenced && pl_pins_apply(reg, v->name)) {
        pl_pin_order_of_listed(&order, reg, v);
        listed->to_pin = order.vaults & ~(l->before_repair ? order.awaiting : 0);
    }
    if (l->newer)
        l->newer(l->arg, v);
}

static pl_err digest_descriptor(struct pl_slot_facts *facts, const struct pl_register *reg)
{
    const struct pl_value *v = facts->value;
    if (!v || !pl_pins_apply(reg, v->name))
        return PL_OK;
    const struct pl_span files[] = {pl_payload_file(v->payload, PL_STORE_KEY), PL_LIT("\0"),
                                    pl_payload_file(v->payload, PL_STORE_TRANSIT)};
    return pl_sha256(reg->crypto, facts->digest, files, 3);
}

/* A writer can send different values under one ballot, so the descriptors are compared too. */
static void compare_descriptors(struct pl_listed *listed, const struct pl_slot_facts *facts,
                                int order)
{
    if (*facts->value->policy)
        return;
    listed->doubted |=
        order == 0 && memcmp(facts->digest, listed->descriptor, sizeof(facts->digest)) != 0;
    memcpy(listed->descriptor, facts->digest, sizeof(facts->digest));
}

/* A guarded value with a wrong MAC, or of another policy, is left to a read, which can judge it. */
static void take_judgement(struct pl_listed *listed, uint64_t vaults,
                           const struct pl_slot_facts *facts)
{
    const struct pl_value *v = facts->value;
    listed->pinned |= facts->pinned ? vaults : 0;
    listed->doubted |=
        facts->doubted || (*v->policy && *listed->policy && strcmp(listed->policy, v->policy) != 0);
    if (*v->policy && pl_ballot_compare(v->ballot, listed->ballot) > 0) {
        memcpy(listed->policy, v->policy, sizeof(listed->policy));
        listed->body_bytes = facts->body_bytes;
        memcpy(listed->descriptor, facts->digest, sizeof(facts->digest));
    }
}

pl_err pl_listing_add_facts(struct pl_listing *l, const struct pl_register *reg, uint64_t vaults,
                            const struct pl_slot_facts *facts, uint64_t promised)
{
    const struct pl_value *v = facts->value;
    struct pl_cell cell = {.value = *v}; /* it only borrows the value */
    struct pl_listed *listed;
    PL_TRY(find_or_add(&listed, l, v->name));
    const int order = pl_ballot_compare(v->ballot, listed->ballot);
    if (l->different &&
        (order != 0 || memcmp(facts->digest, listed->descriptor, sizeof(facts->digest)) != 0))
        l->different(l->arg, listed, v);
    take_judgement(listed, vaults, facts);
    listed->has_key |= !l->guarded && pl_payload_has_key(v->payload);
    listed->promised = promised > listed->promised ? promised : listed->promised;
    if (order < 0)
        return PL_OK;
    listed->holders = (order > 0 ? 0 : listed->holders) | vaults;
    listed->ballot = v->ballot;
    struct pl_rd payload = pl_rd(v->payload);
    listed->removed = v->removed && pl_rd_be64(&payload) < PL_VERSION_GIVEN_UP;
    listed->joint = !pl_sets_are_current(reg, v->sets);
    memcpy(listed->id, v->id, sizeof(listed->id));
    memcpy(cell.name, v->name, sizeof(cell.name));
    cell.newest = cell.committed = pl_sets_covered(reg, v->sets, listed->holders);
    cell.pins.too_few = pl_pins_apply(reg, v->name) && !pl_is_majority(l->vaults, reg->n);
    compare_descriptors(listed, facts, order);
    if (order > 0)
        take_newer(l, listed, reg, v);
    if (l->agreed && listed->holders == l->vaults && !listed->doubted)
        l->agreed(l->arg, &cell);
    return PL_OK;
}

static pl_err open_guarded(struct pl_slot_facts *facts, struct pl_value *value,
                           const struct pl_register *reg, const struct pl_api_record_slot *slot)
{
    struct pl_vote vote;
    bool authentic;
    const pl_err e = pl_guarded_open(value, &vote, &authentic, reg, slot);
    if (e != PL_OK)
        return pl_err_code(e) == PL_E_RECORD_ALTERED ? PL_OK : e;
    *facts = (struct pl_slot_facts){
        .value = value, .body_bytes = (uint32_t)value->body.n, .doubted = !authentic};
    memcpy(facts->digest, vote.digest, sizeof(vote.digest));
    return PL_OK;
}

static pl_err open_plain(struct pl_slot_facts *facts, struct pl_value *value, struct pl_listing *l,
                         const struct pl_register *reg, size_t vault,
                         const struct pl_api_record_slot *slot)
{
    const pl_err e = pl_value_open(value, reg, vault, slot);
    PL_TRY(pl_err_code(e) == PL_E_RECORD_ALTERED ? PL_OK : e);
    facts->value = e == PL_OK ? value : NULL;
    PL_TRY(take_pin(facts, l, reg, vault, slot));
    facts->value = *value->name ? facts->value : NULL;
    return digest_descriptor(facts, reg);
}

pl_err pl_listing_add(struct pl_listing *l, const struct pl_register *reg, size_t vault,
                      const struct pl_api_record_slot *slot)
{
    struct pl_value value PL_CLEANUP(pl_value_free) = {0};
    struct pl_slot_facts facts = {0};
    struct pl_inherited inherited = {0};
    if (l->guarded)
        PL_TRY(open_guarded(&facts, &value, reg, slot));
    else
        PL_TRY(open_plain(&facts, &value, l, reg, vault, slot));
    if (!facts.value && !l->guarded && pl_inherited_open(&inherited, reg, vault, slot) == PL_OK)
        facts.inherited = &inherited;
    if (l->watcher)
        l->watcher->slot(l->watcher, vault, slot, &facts);
    if (facts.value)
        return pl_listing_add_facts(l, reg, UINT64_C(1) << vault, &facts, slot->promised);
    if (facts.inherited)
        return pl_listing_add_inherited(l, reg, &inherited, slot->promised);
    return add_stray(l, vault, slot->address, slot->promised, slot->serial > 0);
}

static pl_err take_mark(struct pl_listing *l, const struct pl_register *reg, size_t vault,
                        const struct pl_api_record_slot *slot)
{
    struct pl_value mark PL_CLEANUP(pl_value_free) = {0};
    PL_TRY(pl_mark_result(pl_value_open(&mark, reg, vault, slot)));
    PL_REQUIRE(!*mark.name, RECORD_ALTERED);
    const int order = pl_ballot_compare(mark.ballot, l->mark.ballot);
    if (order >= 0)
        l->marked = (order > 0 ? 0 : l->marked) | UINT64_C(1) << vault;
    if (order > 0) {
        const struct pl_value older = l->mark;
        l->mark = mark;
        mark = older;
    }
    return PL_OK;
}

/* Sets *out_more if the vault has a further page. */
static pl_err take_page(bool *out_more, struct pl_listing *l, const struct pl_register *reg,
                        size_t vault, const struct pl_hsm_result *answer)
{
    struct pl_parsed memory PL_CLEANUP(pl_parsed_free) = {0};
    struct pl_api_record_page m;
    uint64_t *cursor = &l->cursor[vault];
    PL_TRY(pl_page_read(&m, &memory, answer));
    PL_REQUIRE(!l->fenced || !m.pending, WITNESSES_AWAY);
    PL_REQUIRE(!l->fenced || m.serial == reg->by.serial, RECORD_ROSTER);
    l->has_roster |= (uint64_t)l->fenced << vault;
    if (!(l->restarted >> vault & 1) && (*cursor <= m.dropped || m.next < *cursor)) {
        l->restarted |= UINT64_C(1) << vault;
        *cursor = 0;
        *out_more = true;
        return PL_OK;
    }
    if (l->watcher && l->watcher->page)
        l->watcher->page(l->watcher, vault, *cursor, &m);
    PL_TRY(m.mark.n ? take_mark(l, reg, vault, m.mark.v) : PL_OK);
    for (size_t i = 0; i < m.slots.n; i++)
        PL_TRY(pl_listing_add(l, reg, vault, &m.slots.v[i]));
    *out_more = m.more;
    if (!m.pending || m.more) /* what may still be undone is listed again */
        *cursor = m.next;
    return PL_OK;
}

void pl_listing_lose(struct pl_listing *l, const struct pl_register *reg, size_t vault, pl_err e)
{
    l->vaults &= ~(UINT64_C(1) << vault);
    l->error[vault] = e;
    if (l->failure && pl_err_class(e) != PL_C_DENIED && pl_err_code(e) != PL_E_RECORD_ROSTER)
        return;
    l->failure = e;
    snprintf(l->detail, sizeof(l->detail), "vault %s", pl_short_id_of(reg->vault_id[vault]).text);
}

/* A plain listing sends the field `guarded` only to the vaults that ask for it.
 * Returns whether to ask the vault again. */
static bool take_refusal(struct pl_listing *l, const struct pl_register *reg, size_t vault,
                         pl_err e)
{
    const uint64_t bit = UINT64_C(1) << vault;
    if (pl_err_code(e) == PL_E_RECORD_GUARDED && !(l->guarding & bit)) {
        l->guarding |= bit;
        return true;
    }
    pl_listing_lose(l, reg, vault, e);
    return false;
}

/* Takes a page from each of *open, and leaves those that have more. A vault that has shown the
 * roster takes no write of an earlier one, so only its first page waits for that to be witnessed.
 */
static pl_err list_pages(uint64_t *open, const struct pl_register *reg, struct pl_listing *l)
{
    struct pl_asked x PL_CLEANUP(pl_asked_free) = {.op = PL_REGISTER_LIST, .vaults = *open};
    struct pl_api_record_request m = {.has_from = true, .has_pins = reg->by.pins, .pins = true};
    memcpy(m.roster, reg->by.roster, sizeof(m.roster));
    for (size_t i = 0; i < reg->n; i++) {
        m.from = l->cursor[i];
        m.has_roster = l->fenced && !(l->has_roster >> i & 1);
        m.has_guarded = l->guarded || (l->guarding >> i & 1);
        m.guarded = l->guarded;
        PL_TRY(pl_asked_put(&x, i, &m));
    }
    PL_TRY(reg->exchange(reg, &x));
    *open = 0;
    for (size_t i = 0; i < reg->n; i++)
        if (x.answer[i] && x.answer[i]->error != PL_OK)
            *open |= (uint64_t)take_refusal(l, reg, i, x.answer[i]->error) << i;
    for (size_t i = 0; i < reg->n; i++) {
        bool more = false;
        const pl_err e = x.answer[i] && x.answer[i]->error == PL_OK
                             ? take_page(&more, l, reg, i, x.answer[i])
                             : PL_OK;
        if (e != PL_OK)
            pl_listing_lose(l, reg, i, e);
        *open |= (uint64_t)more << i;
    }
    return PL_OK;
}

static pl_err listing_failure(const struct pl_listing *l, const struct pl_register *reg)
{
    const enum pl_code code = l->failure ? pl_err_code(l->failure) : PL_E_RECORD_FEW;
    PL_TRY(pl_marks_check_instance(reg, l->error, l->vaults));
    if (code == PL_E_DENIED || code == PL_E_RECORD_ROSTER || code == PL_E_RECORD_ALTERED)
        return pl_hsm_explain(l->failure, "%s", l->detail);
    char count[32];
    snprintf(count, sizeof(count), "%d of %zu answer", __builtin_popcountll(l->vaults), reg->n);
    return pl_register_few(reg, l->error, count);
}

pl_err pl_listing_finish(struct pl_listing *l, const struct pl_register *reg)
{
    l->restarted &= l->vaults;
    if (l->names)
        qsort((void *)l->name, l->names, sizeof(struct pl_listed *), by_listed);
    pl_inherited_sort(l);
    return l->vaults ? PL_OK : listing_failure(l, reg);
}

pl_err pl_register_list(const struct pl_register *reg, struct pl_listing *l)
{
    uint64_t open = l->vaults = pl_first_vaults(reg->n);
    for (size_t i = 0; i < reg->n; i++) {
        l->restarted |= (uint64_t)(l->cursor[i] == 0) << i;
        l->error[i] = PL_OK;
    }
    for (unsigned page = 0; open && page < PAGES_MAX; page++)
        PL_TRY(list_pages(&open, reg, l));
    l->vaults &= ~open;
    return pl_listing_finish(l, reg);
}

/* ---- Filling --------------------------------------------------------------------------------- */

struct fill {
    const struct pl_register *reg;
    const struct pl_listing *l, *guarded;
    struct pl_filled *out;
    struct pl_parallel work;   /* it counts the copied records */
    _Atomic uint64_t complete; /* the vaults that have every record */
    atomic_size_t dropped, unreadable;
    bool garbage; /* something can be dropped */
};

static bool needs_copy(void *arg, size_t item)
{
    const struct fill *f = arg;
    const struct pl_listed *listed = f->l->name[item];
    const struct pl_listed *converted = pl_listing_find(f->guarded, listed->name);
    if (converted && *converted->policy)
        return false;
    /* Without holders it has only a pin, from which it is written again afterwards. */
    return listed->holders && (listed->joint || (f->l->vaults & ~listed->holders));
}

static bool is_garbage(const struct fill *f, const struct pl_listed *listed)
{
    return listed->removed && !listed->pinned && !listed->doubted && !listed->joint &&
           listed->holders == pl_first_vaults(f->reg->n) && listed->promised <= PL_ROUND_DROPPED;
}

static pl_err spread(struct fill *f, const struct pl_register *reg, const struct pl_listed *listed)
{
    struct pl_cell cell PL_CLEANUP(pl_cell_free) = pl_cell_named(listed->name);
    for (size_t i = 0; i < reg->n; i++)
        cell.promised[i] = listed->promised;
    PL_TRY(pl_register_swap(reg, &cell, NULL));
    if (!pl_sets_are_current(reg, cell.value.sets))
        return pl_hsm_explain(PL_FAIL(RECORD_FEW), "a vault has stopped answering");
    f->complete &= cell.holders;
    return PL_OK;
}

static pl_err spread_one(void *arg, struct pl_register *reg, size_t item)
{
    struct fill *f = arg;
    const struct pl_listed *listed = f->l->name[item];
    const pl_err e = spread(f, reg, listed);
    f->work.done += e == PL_OK;
    return pl_hsm_explain(e, "key %.128s: %.100s", listed->name, pl_hsm_detail());
}

static pl_err spread_all(struct fill *f)
{
    f->work = (struct pl_parallel){.visit = spread_one,
                                   .is_due = needs_copy,
                                   .arg = f,
                                   .items = f->l->names,
                                   .steps = f->l->steps,
                                   .doing = "copying records"};
    const pl_err e = pl_parallel_run(&f->work, f->reg);
    f->out->copied += f->work.done;
    for (size_t i = 0; i < f->l->names; i++)
        f->garbage |= is_garbage(f, f->l->name[i]);
    return e;
}

static uint64_t granted_by(const struct pl_asked *x)
{
    uint64_t granted = 0;
    for (size_t i = 0; i < PL_VAULTS_MAX; i++) {
        struct pl_parsed memory PL_CLEANUP(pl_parsed_free) = {0};
        struct pl_api_record_page m;
        if (x->answer[i] && pl_page_read(&m, &memory, x->answer[i]) == PL_OK && m.granted)
            granted |= UINT64_C(1) << i;
    }
    return granted;
}

/* Round 0 has the joint sets, and round 1 the roster's alone. */
static pl_err send_mark(struct fill *f, struct pl_span sets)
{
    struct pl_asked x PL_CLEANUP(pl_asked_free) = {.vaults = f->complete};
    struct pl_value mark PL_CLEANUP(pl_value_free) = {0};
    const struct pl_ballot ballot = {f->reg->by.serial, pl_sets_are_current(f->reg, sets)};
    PL_TRY(pl_value_make(&mark, &(struct pl_value){.removed = true}, "", sets, ballot));
    PL_TRY(pl_value_send(&x, f->reg, &mark));
    f->complete = granted_by(&x);
    if (!pl_sets_covered(f->reg, sets, f->complete))
        return pl_hsm_explain(PL_FAIL(RECORD_FEW), "%d of %zu have every record",
                              __builtin_popcountll(f->complete), f->reg->n);
    return PL_OK;
}

static pl_err mark(struct fill *f, struct pl_span sets)
{
    struct pl_wr current PL_CLEANUP(pl_wr_free) = {0};
    PL_TRY(pl_sets_join(&current, f->reg, (struct pl_span){0}, 0));
    PL_TRY(pl_sets_are_current(f->reg, sets) ? PL_OK : send_mark(f, sets));
    return send_mark(f, pl_wr_span(&current));
}

/* ---- Dropping -------------------------------------------------------------------------------- */

static struct pl_api_record_request drop_request(const struct pl_register *reg, uint64_t promised)
{
    struct pl_api_record_request m = {
        .has_address = true, .has_roster = true, .has_round = true, .round = promised};
    memcpy(m.roster, reg->by.roster, sizeof(m.roster));
    return m;
}

/* No vault may have accepted anything since it was listed, so each is held to the promise that its
 * removal made. A later promise keeps the record until the next time. */
static pl_err drop_removed(struct fill *f, const struct pl_register *reg,
                           const struct pl_listed *listed)
{
    struct pl_asked x PL_CLEANUP(pl_asked_free) = {.op = PL_REGISTER_DROP,
                                                   .vaults = pl_first_vaults(reg->n)};
    const uint64_t promised = pl_promise_of_accept(reg, listed->ballot);
    if (listed->promised > promised) {
        PL_TRY(spread(f, reg, listed));
        f->work.done++;
        return PL_OK;
    }
    PL_TRY(
        pl_asked_about(&x, reg, listed->name, drop_request(reg, promised), (struct pl_ballot){0}));
    PL_TRY(reg->exchange(reg, &x));
    f->dropped += granted_by(&x) != 0;
    return PL_OK;
}

/* Whether it is at the address of a record that has been copied over it. */
static bool is_replaced(const struct fill *f, const struct pl_register *reg,
                        const struct pl_stray *s)
{
    uint8_t address[32];
    for (size_t i = 0; i < f->l->names; i++)
        if (f->l->name[i]->holders && !(f->l->name[i]->holders >> s->vault & 1) &&
            pl_register_address(address, reg, s->vault, f->l->name[i]->name) == PL_OK &&
            memcmp(address, s->address, sizeof(address)) == 0)
            return true;
    return false;
}

static pl_err drop_stray(struct fill *f, const struct pl_register *reg, const struct pl_stray *s)
{
    struct pl_asked x PL_CLEANUP(pl_asked_free) = {.op = PL_REGISTER_DROP,
                                                   .vaults = UINT64_C(1) << s->vault};
    struct pl_api_record_request m = drop_request(reg, s->promised);
    if (s->altered && is_replaced(f, reg, s))
        return PL_OK;
    if (s->promised > PL_ROUND_DROPPED ||
        (s->altered && (!reg->accept_loss || reg->keeps_unreadable))) {
        f->unreadable += s->altered;
        return PL_OK;
    }
    memcpy(m.address, s->address, sizeof(m.address));
    PL_TRY(pl_asked_put(&x, s->vault, &m));
    return reg->exchange(reg, &x);
}

/* The items are the names, and then the strays. */
static bool may_drop(void *arg, size_t item)
{
    const struct fill *f = arg;
    return item >= f->l->names || is_garbage(f, f->l->name[item]);
}

static pl_err drop_one(void *arg, struct pl_register *reg, size_t item)
{
    struct fill *f = arg;
    if (item < f->l->names)
        return drop_removed(f, reg, f->l->name[item]);
    return drop_stray(f, reg, &f->l->stray[item - f->l->names]);
}

static pl_err drop_garbage(struct fill *f)
{
    f->work = (struct pl_parallel){.visit = drop_one,
                                   .is_due = may_drop,
                                   .arg = f,
                                   .items = f->l->names + f->l->strays,
                                   .steps = f->l->steps,
                                   .doing = "dropping unused records"};
    const pl_err e = pl_parallel_run(&f->work, f->reg);
    f->out->copied += f->work.done;
    f->out->dropped += f->dropped;
    f->out->unreadable += f->unreadable;
    return e;
}

static pl_err check_founding(const struct pl_register *reg, const struct pl_listing *l,
                             enum pl_founding founding)
{
    const bool all = l->vaults == pl_first_vaults(reg->n);
    if (l->mark.ballot.serial || founding == PL_FOUND_NOW || (all && reg->accept_loss))
        return PL_OK;
    if (!all)
        return pl_hsm_explain(PL_FAIL(RECORD_UNFILLED), "%s%s", l->detail,
                              l->failure ? " is unavailable" : "");
    if (founding != PL_FOUND_NEVER && !l->names && !l->guarding)
        return PL_OK;
    return pl_hsm_explain(PL_FAIL(RECORD_LOST), "%s", reg->by.awaiting ? PL_FINISH_RESTORE : "");
}

/* Copies the records of both kinds, and computes the sets of the next mark. A guarded record that
 * fails does not hold up the plain ones. */
static pl_err spread_both(struct pl_wr *out_sets, struct fill *f, struct pl_listing *guarded)
{
    const struct pl_register *reg = f->reg;
    uint64_t complete = f->complete;
    struct pl_failure first;
    const pl_err e = f->l->guarding ? pl_guarded_spread(f->out, &complete, reg, guarded) : PL_OK;
    f->complete = complete;
    pl_failure_keep(&first, e);
    const pl_err plain = spread_all(f);
    PL_TRY(pl_hsm_explain(first.error, "%s", first.detail));
    PL_TRY(plain);
    PL_TRY(pl_sets_join(out_sets, reg, f->l->mark.sets, f->l->vaults));
    if (!pl_sets_covered(reg, pl_wr_span(out_sets), f->l->vaults))
        return listing_failure(f->l, reg);
    if (f->l->guarding &&
        !pl_sets_covered(reg, pl_wr_span(out_sets), f->l->vaults & guarded->vaults))
        return listing_failure(guarded, reg);
    return PL_OK;
}

pl_err pl_register_fill(struct pl_filled *out, const struct pl_register *reg,
                        const struct pl_listing *l, enum pl_founding founding)
{
    struct pl_wr sets PL_CLEANUP(pl_wr_free) = {0};
    struct pl_listing guarded PL_CLEANUP(pl_listing_free) = {
        .fenced = true, .guarded = true, .steps = l->steps};
    struct fill f = {.reg = reg, .l = l, .guarded = &guarded, .out = out, .complete = l->vaults};
    const uint64_t all = pl_first_vaults(reg->n);
    *out = (struct pl_filled){0};
    PL_REQUIRE(l->fenced && l->restarted == l->vaults, BUG);
    if (!pl_is_majority(l->vaults, reg->n))
        return listing_failure(l, reg);
    PL_TRY(check_founding(reg, l, founding));
    PL_TRY(spread_both(&sets, &f, &guarded));
    const bool drops = f.complete == all && !reg->by.awaiting && (f.garbage || l->strays);
    out->marked = !pl_sets_are_current(reg, l->mark.sets) || (f.complete & ~l->marked);
    if (out->marked || (drops && l->mark.ballot.serial != reg->by.serial))
        PL_TRY(mark(&f, pl_wr_span(&sets)));
    PL_TRY(pl_register_inherit(&out->inherited, reg, l, &guarded));
    return drops && f.complete == all ? drop_garbage(&f) : PL_OK;
}
