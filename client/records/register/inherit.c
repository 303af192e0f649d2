/* Records that came with a backup. A vault cannot read them, so it keeps them at its predecessor's
 * addresses and under that vault's key. An administrator's desk writes each again under its name,
 * and drops the originals after the confirmation. Their pins come with them, and decide which value
 * is written. */
#include "client/records/sync/bundle.h"
#include "client/records/register/parallel.h"
#include "client/records/register/pins.h"
#include "client/vault_list/team.h"

#include <stdlib.h>
#include <string.h>

static void wipe_register(struct pl_register *reg) { pl_wipe(reg, sizeof(*reg)); }

/* A slot may have only a pin, whose name *out then gets as a removed value. Free both in any case.
 */
static pl_err open_as(struct pl_value *out, struct pl_shown_pin *out_pin,
                      const struct pl_register *reg, const uint8_t from[static PL_ID_BYTES],
                      const struct pl_api_record_slot *slot)
{
    struct pl_register then PL_CLEANUP(wipe_register) = *reg;
    memcpy(then.vault_id[0], from, PL_ID_BYTES);
    PL_TRY(pl_pin_read(out_pin, &then, 0, slot));
    const pl_err e = pl_value_open(out, &then, 0, slot);
    if (pl_err_code(e) == PL_E_RECORD_ALTERED && *out_pin->value.name) {
        pl_value_free(out);
        *out = (struct pl_value){.removed = true, .ballot = out_pin->value.ballot};
        memcpy(out->name, out_pin->value.name, sizeof(out->name));
        memcpy(out->id, slot->address, sizeof(out->id));
        return PL_OK;
    }
    PL_TRY(e);
    PL_REQUIRE(*out->name, RECORD_ALTERED);
    return PL_OK;
}

pl_err pl_inherited_open(struct pl_inherited *out, const struct pl_register *reg, size_t vault,
                         const struct pl_api_record_slot *slot)
{
    const struct pl_roster *roster = reg->anchor ? pl_anchor_roster(reg->anchor) : NULL;
    for (size_t i = 0; roster && i < roster->m.successors.n; i++) {
        const struct pl_api_succession *s = &roster->m.successors.v[i];
        struct pl_value v PL_CLEANUP(pl_value_free) = {0};
        struct pl_shown_pin pin PL_CLEANUP(pl_shown_pin_free) = {0};
        bool same = false;
        if (memcmp(s->to, reg->vault_id[vault], PL_ID_BYTES) != 0 ||
            open_as(&v, &pin, reg, s->from, slot) != PL_OK)
            continue;
        const bool doubted = pin.live && !(pl_pin_protects(&same, &pin, &v) && same);
        *out = (struct pl_inherited){.vault = vault,
                                     .ballot = v.ballot,
                                     .admin = slot->admin,
                                     .claim = slot->claim,
                                     .removed = v.removed,
                                     .doubted = doubted};
        memcpy(out->from, s->from, sizeof(out->from));
        memcpy(out->name, v.name, sizeof(out->name));
        memcpy(out->address, slot->address, sizeof(out->address));
        memcpy(out->id, v.id, sizeof(out->id));
        memcpy(out->maker, v.maker, sizeof(out->maker));
        return PL_OK;
    }
    return PL_FAIL(RECORD_ALTERED);
}

static int oldest_first(const void *a, const void *b)
{
    const struct pl_inherited *x = a, *y = b;
    const int order = strcmp(x->name, y->name);
    return order ? order : pl_ballot_compare(x->ballot, y->ballot);
}

void pl_inherited_sort(struct pl_listing *l)
{
    if (l->inheritances)
        qsort(l->inherited, l->inheritances, sizeof(*l->inherited), oldest_first);
    for (struct pl_inherited *first = l->inherited, *end;
         l->inheritances && first < l->inherited + l->inheritances; first = end) {
        bool doubted = false;
        for (end = first; end < l->inherited + l->inheritances && !strcmp(end->name, first->name);)
            doubted |= end++->doubted;
        for (struct pl_inherited *each = first; each < end; each++) {
            each->first = first;
            each->end = end;
            each->doubted = doubted;
        }
    }
}

/* A creator can store any value at an unused address, so theirs does not displace another's. */
const struct pl_inherited *pl_inherited_next(const struct pl_listing *l, size_t *at)
{
    const struct pl_inherited *best = &l->inherited[*at];
    for (; *at < l->inheritances && strcmp(l->inherited[*at].name, best->name) == 0; ++*at) {
        const struct pl_inherited *later = &l->inherited[*at];
        if (later->admin || best->claim ||
            memcmp(later->maker, best->maker, sizeof(best->maker)) == 0)
            best = later;
    }
    return best;
}

static pl_err read_one(struct pl_value *out, struct pl_shown_pin *out_pin,
                       const struct pl_register *reg, const struct pl_inherited *record)
{
    struct pl_asked x PL_CLEANUP(pl_asked_free) = {.op = PL_REGISTER_READ,
                                                   .vaults = UINT64_C(1) << record->vault};
    struct pl_parsed memory PL_CLEANUP(pl_parsed_free) = {0};
    struct pl_api_record_request request = {
        .has_address = true, .has_pins = reg->by.pins, .pins = true};
    struct pl_api_record_page m;
    memcpy(request.address, record->address, sizeof(request.address));
    PL_TRY(pl_asked_put(&x, record->vault, &request));
    PL_TRY(reg->exchange(reg, &x));
    PL_TRY(pl_page_read(&m, &memory, x.answer[record->vault]));
    PL_REQUIRE(m.slots.n == 1, RECORD_ALTERED);
    PL_TRY(open_as(out, out_pin, reg, record->from, m.slots.v));
    PL_REQUIRE(strcmp(out->name, record->name) == 0 &&
                   memcmp(out->id, record->id, sizeof(out->id)) == 0,
               RECORD_ALTERED);
    return PL_OK;
}

struct shown {
    struct pl_shown_pin pin[PL_VAULTS_MAX];
};

static void shown_free(struct shown **s)
{
    for (size_t i = 0; *s && i < PL_VAULTS_MAX; i++)
        pl_shown_pin_free(&(*s)->pin[i]);
    free(*s);
}

static pl_err judge(struct pl_cell *cell, const struct pl_register *reg,
                    const struct pl_inherited *record)
{
    struct shown *s PL_CLEANUP(shown_free) = calloc(1, sizeof(*s));
    uint64_t heard = 0;
    PL_REQUIRE(s, NO_MEMORY);
    for (const struct pl_inherited *each = record->first; each < record->end; each++) {
        struct pl_value v PL_CLEANUP(pl_value_free) = {0};
        struct pl_shown_pin *pin = &s->pin[each->vault];
        heard |= UINT64_C(1) << each->vault;
        PL_TRY(pin->live ? PL_OK : read_one(&v, pin, reg, each));
    }
    return pl_pins_judge(cell, reg, s->pin, heard);
}

/* Makes *out a value without its lease, its wanted state and its lists of former copies. */
static pl_err take_lasting(struct pl_value *out, const struct pl_register *reg,
                           const struct pl_value *v)
{
    struct pl_bundle b PL_CLEANUP(pl_bundle_free) = {0};
    *out = *v;
    out->sets = (struct pl_span){0};
    out->plain = pl_wr_heap(PL_LIMIT_RECORD_BYTES);
    PL_TRY(pl_bundle_parse(&b, reg->crypto, v->payload));
    pl_bundle_keep_lasting(&b);
    PL_TRY(pl_bundle_write(&out->plain, &b));
    out->payload = pl_wr_span(&out->plain);
    out->hold_s = pl_bundle_has_key(&b) ? PL_HOLD_FOREVER : v->hold_s;
    return pl_entropy(out->id, sizeof(out->id));
}

/* Such a split may have finished after the backup, so its shares must not count as retired. */
static pl_err lists_unfinished_split(bool *out, const struct pl_register *reg,
                                     const struct pl_cell *cell)
{
    struct pl_bundle b PL_CLEANUP(pl_bundle_free) = {0};
    *out = false;
    PL_TRY(pl_bundle_parse(&b, reg->crypto, cell->value.payload));
    for (size_t i = 0; !pl_bundle_has_key(&b) && i < b.n; i++) {
        struct pl_descriptor d PL_CLEANUP(pl_descriptor_free) = {0};
        *out |= pl_bundled_split(&d, &b.file[i], cell->name);
    }
    return PL_OK;
}

pl_err pl_inherited_read(struct pl_value *out, const struct pl_register *reg,
                         const struct pl_inherited *record)
{
    struct pl_cell cell PL_CLEANUP(pl_cell_free) = pl_cell_named(record->name);
    struct pl_shown_pin pin PL_CLEANUP(pl_shown_pin_free) = {0};
    PL_TRY(read_one(&cell.value, &pin, reg, record));
    PL_TRY(record->doubted ? judge(&cell, reg, record) : PL_OK);
    if (cell.pins.state >= PL_PINS_CONTESTED)
        return take_lasting(out, reg, cell.pins.key);
    bool is_splitting;
    PL_TRY(lists_unfinished_split(&is_splitting, reg, &cell));
    if (is_splitting)
        return take_lasting(out, reg, &cell.value);
    *out = cell.value;
    cell.value = (struct pl_value){0};
    return PL_OK;
}

pl_err pl_inherited_write(const struct pl_register *reg, const struct pl_inherited *record,
                          const struct pl_listed *listed)
{
    struct pl_value value PL_CLEANUP(pl_value_free) = {0};
    struct pl_cell cell PL_CLEANUP(pl_cell_free) =
        listed ? pl_cell_from_listing(reg, listed) : pl_cell_named(record->name);
    if (listed)
        memcpy(cell.value.id, listed->id, sizeof(listed->id));
    PL_TRY(pl_inherited_read(&value, reg, record));
    return pl_register_swap(reg, &cell, &value);
}

bool pl_inherited_counts(const struct pl_listing *l, size_t at)
{
    size_t first = (size_t)(l->inherited[at].first - l->inherited);
    return pl_inherited_next(l, &first) == &l->inherited[at];
}

struct heritage {
    const struct pl_listing *plain, *guarded;
    struct pl_parallel work; /* it counts the written records */
};

static bool is_unwritten(void *arg, size_t item)
{
    const struct heritage *h = arg;
    const struct pl_inherited *record = &h->plain->inherited[item];
    const bool is_converted = pl_listing_find(h->guarded, record->name) != NULL;
    if (is_converted || !pl_inherited_counts(h->plain, item))
        return false;
    const struct pl_listed *listed = pl_listing_find(h->plain, record->name);
    if (listed)
        return record->admin && pl_ballot_compare(listed->ballot, record->ballot) < 0;
    return !record->removed || record->doubted;
}

static pl_err write_one(void *arg, struct pl_register *reg, size_t item)
{
    struct heritage *h = arg;
    const struct pl_inherited *record = &h->plain->inherited[item];
    PL_TRY(pl_inherited_write(reg, record, pl_listing_find(h->plain, record->name)));
    h->work.done++;
    return PL_OK;
}

pl_err pl_register_inherit(size_t *out_n, const struct pl_register *reg, const struct pl_listing *l,
                           const struct pl_listing *guarded)
{
    struct heritage h = {.plain = l,
                         .guarded = guarded,
                         .work = {.visit = write_one,
                                  .is_due = is_unwritten,
                                  .arg = &h,
                                  .items = l->inheritances,
                                  .steps = l->steps,
                                  .doing = "adopting the backup's records"}};
    const pl_err e = pl_parallel_run(&h.work, reg);
    *out_n += h.work.done;
    return e;
}
