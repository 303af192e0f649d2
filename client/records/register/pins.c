#include "client/records/register/pins.h"
#include "client/records/register/abridged.h"
#include "client/records/sync/bundle.h"
#include "client/store/kv_names.h"
#include "client/vault_list/team.h"
#include "policy/backup/backup.h"

#include <stdlib.h>
#include <string.h>

enum { HANDLE_BYTES = 16 };

bool pl_pins_apply(const struct pl_register *reg, const char *name)
{
    return reg->by.pins && *name && pl_kv_name_kind(pl_span_str(name)) == PL_KV_OTHER;
}

void pl_pins_free(struct pl_pins *pins)
{
    pl_value_free(&pins->key[0]);
    pl_value_free(&pins->key[1]);
    *pins = (struct pl_pins){0};
}

pl_err pl_pin_read(struct pl_shown_pin *out, const struct pl_register *reg, size_t vault,
                   const struct pl_api_record_slot *slot)
{
    if (!slot || !slot->pin.n)
        return PL_OK;
    const struct pl_api_record_pin *pin = slot->pin.v;
    struct pl_api_record_slot pinned = *slot;
    *out = (struct pl_shown_pin){.live = pin->has_handle,
                                 .held = pin->held,
                                 .threshold = pin->threshold,
                                 .lifted_n = pin->lifted.n};
    memcpy(out->handle, pin->handle, sizeof(out->handle));
    memcpy(out->by, pin->by, sizeof(out->by));
    memcpy(out->writer, pin->writer, sizeof(out->writer));
    if (pin->lifted.n)
        memcpy(out->lifted, pin->lifted.p, pin->lifted.n);
    pinned.serial = pin->serial;
    pinned.round = pin->round;
    pinned.value = pin->has_value ? pin->value : slot->value;
    pl_err e = out->live ? pl_value_decrypt(&out->value, reg, vault, &pinned) : PL_OK;
    if (e == PL_OK && out->live)
        e = pl_register_check_maker(reg, out->value.name, pin->by);
    if (e != PL_OK)
        pl_value_free(&out->value);
    return pl_err_code(e) == PL_E_RECORD_ALTERED ? PL_OK : e;
}

/* ---- Descriptors ----------------------------------------------------------------------------- */

static bool has_handle(const struct pl_descriptor *d, const uint8_t *handle)
{
    for (size_t i = 0; i < d->m.vaults.n; i++)
        if (memcmp(d->m.vaults.v[i].handle, handle, HANDLE_BYTES) == 0)
            return true;
    return false;
}

static bool has_same_copies(const struct pl_descriptor *a, const struct pl_descriptor *b)
{
    bool same = true;
    for (size_t i = 0; i < a->m.vaults.n; i++)
        same &= has_handle(b, a->m.vaults.v[i].handle);
    for (size_t i = 0; i < b->m.vaults.n; i++)
        same &= has_handle(a, b->m.vaults.v[i].handle);
    return same;
}

static struct pl_span stated(const struct pl_descriptor *d, size_t entry, const char *member)
{
    return pl_json_member(pl_json_member(d->m.vaults.v[entry].statement, "statement"), member);
}

struct pl_span pl_first_public_key(const struct pl_descriptor *d, size_t entry)
{
    return pl_span_is(stated(d, entry, "version"), "1") ? stated(d, entry, "public_key")
                                                        : (struct pl_span){0};
}

/* Nothing certifies the statements in a team's descriptor, so a writer can invent a public key.
 * Clients take that of version 1 from there, so `b` may have only the one that `a` has. */
static bool adds_first_public_key(const struct pl_descriptor *a, const struct pl_descriptor *b)
{
    for (size_t j = 0; j < b->m.vaults.n; j++) {
        if (j < a->m.vaults.n && pl_span_eq(a->m.vaults.v[j].statement, b->m.vaults.v[j].statement))
            continue;
        const struct pl_span key = pl_first_public_key(b, j);
        bool known = !key.n;
        for (size_t i = 0; !known && i < a->m.vaults.n; i++)
            known = pl_span_eq(key, pl_first_public_key(a, i));
        if (!known)
            return true;
    }
    return false;
}

static bool has_same_public_keys(const struct pl_descriptor *a, const struct pl_descriptor *b)
{
    struct pl_span version[PL_VAULTS_MAX], key[PL_VAULTS_MAX];
    if (b->m.vaults.n > PL_VAULTS_MAX || adds_first_public_key(a, b))
        return false;
    for (size_t j = 0; j < b->m.vaults.n; j++) {
        version[j] = stated(b, j, "version");
        key[j] = stated(b, j, "public_key");
    }
    for (size_t i = 0; i < a->m.vaults.n; i++) {
        const struct pl_span own_version = stated(a, i, "version");
        const struct pl_span own_key = stated(a, i, "public_key");
        for (size_t j = 0; j < b->m.vaults.n; j++)
            if (pl_span_eq(own_version, version[j]) && !pl_span_eq(own_key, key[j]))
                return false;
    }
    return true;
}

static struct pl_span signer_of(const struct pl_api_descriptor_vault *v)
{
    return pl_json_member(pl_json_member(v->statement, "proof"), "spki");
}

/* A client refuses a vault that has not signed its statement, so another signer disables a copy. */
static bool has_same_signers(const struct pl_descriptor *a, const struct pl_descriptor *b)
{
    for (size_t i = 0; i < a->m.vaults.n; i++)
        for (size_t j = 0; j < b->m.vaults.n; j++)
            if (memcmp(a->m.vaults.v[i].vault_id, b->m.vaults.v[j].vault_id, PL_ID_BYTES) == 0 &&
                !pl_span_eq(a->m.vaults.v[i].statement, b->m.vaults.v[j].statement) &&
                !pl_span_eq(signer_of(&a->m.vaults.v[i]), signer_of(&b->m.vaults.v[j])))
                return false;
    return true;
}

static bool is_same_but_for_contents(const struct pl_descriptor *a, const struct pl_descriptor *b)
{
    return a->type == b->type && a->prior_versions == b->prior_versions &&
           pl_descriptor_is_joint(a) == pl_descriptor_is_joint(b) && has_same_copies(a, b) &&
           has_same_signers(a, b);
}

static bool is_same(const struct pl_descriptor *a, const struct pl_descriptor *b)
{
    if (!is_same_but_for_contents(a, b))
        return false;
    if (a->type != PL_KEY_RAW_SHARE)
        return has_same_public_keys(a, b);
    return pl_span_eq(a->text, b->text) && memcmp(a->mac, b->mac, sizeof(a->mac)) == 0;
}

bool pl_is_same_key(struct pl_span a, struct pl_span b)
{
    struct pl_descriptor x PL_CLEANUP(pl_descriptor_free) = {0};
    struct pl_descriptor y PL_CLEANUP(pl_descriptor_free) = {0};
    return a.n &&
           (pl_span_eq(a, b) || (pl_descriptor_read(&x, NULL, a) == PL_OK &&
                                 pl_descriptor_read(&y, NULL, b) == PL_OK && is_same(&x, &y)));
}

static void locate(struct pl_pin_order *out, const struct pl_register *reg,
                   const struct pl_descriptor *d)
{
    for (size_t entry = 0; entry < d->m.vaults.n && d->m.vaults.n <= PL_VAULTS_MAX; entry++) {
        const struct pl_api_descriptor_vault *holder = &d->m.vaults.v[entry];
        struct pl_place successor;
        const bool moved = reg->anchor && pl_anchor_locate(&successor, reg->anchor, d, entry);
        const bool awaits = moved && d->type != PL_KEY_RAW_SHARE &&
                            !pl_roster_restored(pl_anchor_roster(reg->anchor), successor.vault_id);
        for (size_t i = 0; i < reg->n; i++)
            if (memcmp(reg->vault_id[i], holder->vault_id, PL_ID_BYTES) == 0 ||
                (moved && memcmp(reg->vault_id[i], successor.vault_id, PL_ID_BYTES) == 0)) {
                out->vaults |= UINT64_C(1) << i;
                out->moved |= (uint64_t)moved << i;
                out->awaiting |= (uint64_t)awaits << i;
                memcpy(out->handle[i], holder->handle, HANDLE_BYTES);
            }
    }
}

void pl_pin_order_of(struct pl_pin_order *out, const struct pl_register *reg,
                     struct pl_span payload)
{
    struct pl_descriptor d PL_CLEANUP(pl_descriptor_free) = {0};
    const struct pl_span text = pl_payload_file(payload, PL_STORE_KEY);
    out->vaults = out->moved = out->awaiting = 0;
    if (text.n && pl_transit_is_complete(payload) && pl_descriptor_read(&d, NULL, text) == PL_OK)
        locate(out, reg, &d);
}

void pl_pin_order_of_listed(struct pl_pin_order *out, const struct pl_register *reg,
                            const struct pl_value *v)
{
    struct pl_descriptor d PL_CLEANUP(pl_descriptor_free) = {0};
    struct pl_abridged rest;
    pl_pin_order_of(out, reg, v->abridged ? (struct pl_span){0} : v->payload);
    if (v->abridged && pl_transit_is_complete(v->payload) &&
        pl_abridged_read(&d, &rest, v->name, pl_payload_file(v->payload, PL_STORE_KEY)) == PL_OK)
        locate(out, reg, &d);
}

/* ---- Judging --------------------------------------------------------------------------------- */

struct judgement {
    const struct pl_register *reg;
    struct pl_cell *cell;
    struct pl_shown_pin *shown;
    struct pl_descriptor d[PL_VAULTS_MAX];
    struct pl_descriptor newest; /* zero unless it had to be compared with the pins */
    uint64_t heard;
    uint64_t counting; /* the vaults whose pins count */
    uint64_t unproven; /* of those: a rival has better evidence for the key's contents */
    size_t chosen;     /* the vault whose pin is cell->pins.key[0] */
};

static void judgement_free(struct judgement **j)
{
    for (size_t i = 0; *j && i < PL_VAULTS_MAX; i++)
        pl_descriptor_free(&(*j)->d[i]);
    if (*j)
        pl_descriptor_free(&(*j)->newest);
    free(*j);
}

static struct pl_span descriptor_of(const struct pl_value *v)
{
    return pl_payload_file(v->payload, PL_STORE_KEY);
}

/* All copies of a typed key have one handle. A reader whose program knows no pins leaves new shares
 * pinned to the share that they replace. */
static bool describes_its_copy(const struct pl_descriptor *d, const struct pl_shown_pin *pin)
{
    for (size_t i = 0; d->type != PL_KEY_RAW_SHARE && i < d->m.vaults.n; i++)
        if (memcmp(d->m.vaults.v[i].handle, pin->handle, HANDLE_BYTES) != 0)
            return false;
    return has_handle(d, pin->handle) ||
           (pin->lifted_n && memcmp(pin->lifted, pin->handle, HANDLE_BYTES) == 0);
}

bool pl_pin_protects(bool *out_same, const struct pl_shown_pin *pin, const struct pl_value *value)
{
    struct pl_descriptor d PL_CLEANUP(pl_descriptor_free) = {0};
    struct pl_descriptor later PL_CLEANUP(pl_descriptor_free) = {0};
    const struct pl_span pinned = descriptor_of(&pin->value);
    *out_same = false;
    if (value->removed || pl_descriptor_read(&d, NULL, pinned) != PL_OK ||
        !describes_its_copy(&d, pin) || !pl_transit_is_kept(pin->value.payload, value->payload))
        return false;
    *out_same = pl_span_eq(pinned, descriptor_of(value));
    if (*out_same || pl_descriptor_read(&later, NULL, descriptor_of(value)) != PL_OK)
        return *out_same;
    *out_same = is_same(&d, &later) && !adds_first_public_key(&later, &d) &&
                (!pin->threshold || pin->threshold == later.m.k);
    return *out_same || (d.type != PL_KEY_RAW_SHARE && is_same_but_for_contents(&d, &later));
}

bool pl_rivals_overlap(const struct pl_pins *pins)
{
    struct pl_descriptor a PL_CLEANUP(pl_descriptor_free) = {0};
    struct pl_descriptor b PL_CLEANUP(pl_descriptor_free) = {0};
    bool overlap = pl_descriptor_read(&a, NULL, descriptor_of(&pins->key[0])) != PL_OK ||
                   pl_descriptor_read(&b, NULL, descriptor_of(&pins->key[1])) != PL_OK;
    for (size_t i = 0; !overlap && i < a.m.vaults.n; i++)
        overlap = has_handle(&b, a.m.vaults.v[i].handle);
    return overlap;
}

/* Whether this vault says that a later write has lifted the pin of one of the descriptor's copies.
 */
static bool reports_lift(const struct pl_shown_pin *other, const struct pl_descriptor *d,
                         struct pl_ballot pinned)
{
    for (struct pl_rd r = pl_rd(pl_span(other->lifted, other->lifted_n));
         pl_rd_left(&r) >= PL_LIFT_BYTES;) {
        const struct pl_span handle = pl_rd_bytes(&r, HANDLE_BYTES);
        const uint64_t serial = pl_rd_be64(&r);
        const struct pl_ballot at = {serial, pl_rd_be64(&r)};
        if (has_handle(d, handle.p) && pl_ballot_compare(pinned, at) < 0)
            return true;
    }
    return false;
}

/* Fewer vaults than could recover the secret must not be able to give its name away. */
static bool is_lifted(const struct judgement *j, size_t vault)
{
    const struct pl_descriptor *d = &j->d[vault];
    uint64_t reports = 0;
    for (size_t i = 0; i < j->reg->n; i++)
        reports += reports_lift(&j->shown[i], d, j->shown[vault].value.ballot);
    return reports >= 2 && reports >= d->m.k;
}

static uint64_t pins_of_key(const struct judgement *j, size_t vault)
{
    uint64_t same = 0;
    for (size_t i = 0; i < j->reg->n; i++)
        if ((j->counting >> i & 1) && has_same_copies(&j->d[i], &j->d[vault]))
            same |= UINT64_C(1) << i;
    return same;
}

/* Only the quorum removes vaults. The name is then free for the shares of a backup. */
static bool is_lost(const struct judgement *j, size_t vault)
{
    const struct pl_descriptor *d = &j->d[vault];
    uint64_t holders = pins_of_key(j, vault);
    for (size_t i = 0; i < j->reg->n; i++)
        for (size_t entry = 0; entry < d->m.vaults.n; entry++)
            if (memcmp(j->reg->vault_id[i], d->m.vaults.v[entry].vault_id, PL_ID_BYTES) == 0)
                holders |= UINT64_C(1) << i;
    return d->type == PL_KEY_RAW_SHARE && (uint64_t)__builtin_popcountll(holders) < d->m.k;
}

static bool verifies(const struct judgement *j, const struct pl_value *v)
{
    return !j->reg->verify || j->reg->verify(j->reg, j->cell->name, descriptor_of(v)) == PL_OK;
}

static pl_err find_counting(struct judgement *j)
{
    uint64_t lost = 0;
    for (size_t i = 0; i < j->reg->n; i++) {
        const struct pl_value *v = &j->shown[i].value;
        if (strcmp(v->name, j->cell->name) != 0)
            continue;
        const pl_err e = pl_descriptor_read(&j->d[i], NULL, descriptor_of(v));
        PL_REQUIRE(pl_err_code(e) != PL_E_NO_MEMORY, NO_MEMORY);
        if (e != PL_OK || !describes_its_copy(&j->d[i], &j->shown[i]))
            continue;
        if (is_lifted(j, i))
            j->cell->pins.lifted |= UINT64_C(1) << i;
        else
            j->counting |= UINT64_C(1) << i;
    }
    for (size_t i = 0; i < j->reg->n; i++)
        lost |= (uint64_t)((j->counting >> i & 1) && is_lost(j, i)) << i;
    j->counting &= ~lost;
    return PL_OK;
}

/* The usual case, which needs no signature to be verified. */
static bool all_have_newest(const struct judgement *j)
{
    for (size_t i = 0; i < j->reg->n; i++)
        if ((j->counting >> i & 1) &&
            !pl_span_eq(descriptor_of(&j->shown[i].value), descriptor_of(&j->cell->value)))
            return false;
    return true;
}

/* Pins that all fail to verify still count, so that they never give way to another key. */
static void ignore_forgeries(struct judgement *j)
{
    uint64_t valid = 0;
    for (size_t i = 0; i < j->reg->n; i++)
        valid |= (uint64_t)((j->counting >> i & 1) && verifies(j, &j->shown[i].value)) << i;
    j->counting = valid ? valid : j->counting;
}

static bool is_refuted(const struct pl_register *reg, struct pl_span descriptor)
{
    const struct pl_entry_verdicts said = pl_register_judge_entries(reg, descriptor);
    return said.refuted && !said.confirmed;
}

/* Only its vaults can tell that a rival describes the copies of another key. */
static void ignore_refuted(struct judgement *j)
{
    uint64_t left = j->counting;
    if (!j->reg->verify || pins_of_key(j, (size_t)__builtin_ctzll(left)) == left)
        return;
    for (size_t i = 0; i < j->reg->n; i++)
        if ((left >> i & 1) && is_refuted(j->reg, descriptor_of(&j->shown[i].value)))
            left &= ~(UINT64_C(1) << i);
    j->counting = left ? left : j->counting;
}

/* Whether a listed vault has signed the same public key as this entry states. */
static bool is_vouched_for(const struct judgement *j, const struct pl_descriptor *d, size_t entry,
                           uint64_t confirmed)
{
    for (size_t i = 0; i < d->m.vaults.n && i < PL_VAULTS_MAX; i++)
        if ((confirmed >> i & 1) &&
            pl_roster_vault(pl_anchor_roster(j->reg->anchor), d->m.vaults.v[i].vault_id) &&
            pl_span_eq(stated(d, i, "version"), stated(d, entry, "version")) &&
            pl_span_eq(stated(d, i, "public_key"), stated(d, entry, "public_key")))
            return true;
    return false;
}

static bool has_unproven_key(const struct judgement *j, size_t vault)
{
    const struct pl_descriptor *d = &j->d[vault];
    const struct pl_entry_verdicts said =
        pl_register_judge_entries(j->reg, descriptor_of(&j->shown[vault].value));
    for (size_t i = 0; i < d->m.vaults.n; i++)
        if (pl_first_public_key(d, i).n && !is_vouched_for(j, d, i, said.confirmed))
            return true;
    return false;
}

/* Under one roster, a vault that has missed a write still accepts an earlier round. So where such
 * pins differ in their public key, the vaults say which is genuine. */
static void find_unproven(struct judgement *j)
{
    for (size_t i = 0; j->reg->verify && i < j->reg->n; i++) {
        const uint64_t own = j->counting >> i & 1 ? pins_of_key(j, i) : 0;
        bool differs = false;
        for (size_t other = 0; other < j->reg->n; other++)
            differs |= (own >> other & 1) &&
                       j->shown[other].value.ballot.serial == j->shown[i].value.ballot.serial &&
                       adds_first_public_key(&j->d[other], &j->d[i]);
        j->unproven |= (uint64_t)(differs && has_unproven_key(j, i)) << i;
    }
}

/* Whether a creator has set the pin. Unlike an administrator, it writes only its own records. */
static bool is_creators(const struct judgement *j, size_t vault)
{
    const struct pl_roster_member *who = pl_register_member(j->reg, j->shown[vault].by);
    return who && who->role == PL_API_ROLE_CREATOR && !pl_member_maintains(who);
}

/* The same goes for a holder that has missed the end of a restore from Vault. No vault can confirm
 * those versions, so the pin of the agent that restored them prevails over an administrator's. */
static void find_unproven_versions(struct judgement *j)
{
    for (size_t i = 0; i < j->reg->n; i++)
        for (size_t other = 0; (j->counting >> i & 1) && other < j->reg->n; other++) {
            const struct pl_value *own = &j->shown[i].value, *rival = &j->shown[other].value;
            if ((j->counting >> other & 1) && rival->ballot.serial == own->ballot.serial &&
                !pl_transit_is_kept(own->payload, rival->payload) &&
                has_same_copies(&j->d[i], &j->d[other]) && is_creators(j, other) &&
                !is_creators(j, i))
                j->unproven |= UINT64_C(1) << i;
        }
}

static bool is_before(const struct judgement *j, size_t a, size_t b)
{
    const struct pl_ballot x = j->shown[a].value.ballot, y = j->shown[b].value.ballot;
    if (x.serial == y.serial && ((j->unproven >> a ^ j->unproven >> b) & 1))
        return j->unproven >> b & 1;
    return pl_ballot_compare(x, y) < 0;
}

static uint64_t holders_of(const struct judgement *j, const struct pl_descriptor *d)
{
    struct pl_pin_order order = {0};
    locate(&order, j->reg, d);
    return order.vaults;
}

/* The vaults that hold the copy which this descriptor expects there, according to their pins. */
static uint64_t confirmed_holders(const struct judgement *j, const struct pl_descriptor *d)
{
    struct pl_pin_order order = {0};
    uint64_t confirmed = 0;
    locate(&order, j->reg, d);
    for (size_t i = 0; i < j->reg->n; i++) {
        const struct pl_shown_pin *pin = &j->shown[i];
        if (pin->held && memcmp(pin->handle, order.handle[i], HANDLE_BYTES) == 0 &&
            (!pin->threshold || pin->threshold == d->m.k))
            confirmed |= UINT64_C(1) << i;
    }
    return confirmed & order.vaults;
}

/* Whoever makes a copy writes its pin, so the newest pin may omit holders too. */
static bool locates_better(const struct judgement *j, size_t a, size_t b)
{
    const int more = __builtin_popcountll(confirmed_holders(j, &j->d[a])) -
                     __builtin_popcountll(confirmed_holders(j, &j->d[b]));
    return more ? more > 0 : is_before(j, b, a);
}

/* Whether readers would take other contents for the key if only the later pin were left. A restore
 * can change the later versions, so those are not compared. */
static bool misleads(const struct judgement *j, size_t oldest, size_t later)
{
    const struct pl_descriptor *a = &j->d[oldest], *b = &j->d[later];
    if (!pl_transit_is_kept(j->shown[oldest].value.payload, j->shown[later].value.payload))
        return true;
    if (a->type == PL_KEY_RAW_SHARE)
        return !is_same(a, b);
    return !is_same_but_for_contents(a, b) || adds_first_public_key(a, b);
}

/* The oldest pin says what the key is and who named it. A later one may know where it is now. */
static void take_key(struct judgement *j, size_t place)
{
    struct pl_pins *pins = &j->cell->pins;
    size_t oldest = (size_t)__builtin_ctzll(j->counting);
    for (size_t i = 0; i < j->reg->n; i++)
        oldest = (j->counting >> i & 1) && is_before(j, i, oldest) ? i : oldest;
    const uint64_t own = pins_of_key(j, oldest);
    size_t best = oldest;
    for (size_t i = 0; i < j->reg->n; i++)
        pins->forged |= (uint64_t)((own >> i & 1) && misleads(j, oldest, i)) << i;
    for (size_t i = 0; i < j->reg->n; i++)
        if ((own >> i & 1) && is_same(&j->d[oldest], &j->d[i]) &&
            pl_transit_is_kept(j->shown[oldest].value.payload, j->shown[i].value.payload) &&
            locates_better(j, i, best))
            best = i;
    j->chosen = place == 0 ? best : j->chosen;
    pins->key[place] = j->shown[best].value;
    j->shown[best].value = (struct pl_value){0};
    memcpy(pins->key[place].maker, j->shown[oldest].by, PL_RECORD_MAKER);
    j->counting &= ~own;
}

/* Copies may move without getting pins, but a writer can also invent a move to hide the key. */
static bool is_invented_move(const struct judgement *j, uint64_t pinned)
{
    const uint64_t holders = holders_of(j, &j->newest);
    if (!j->reg->verify || (holders & pinned))
        return false;
    return !holders || is_refuted(j->reg, descriptor_of(&j->cell->value));
}

/* Whether the newest value leaves the key without a spare copy, although the pinned one finds more.
 * An honest value can omit a holder too, such as one that was replaced while it was down. */
static bool omits_holders(const struct judgement *j)
{
    const uint64_t confirmed = confirmed_holders(j, &j->newest);
    const uint64_t holders = holders_of(j, &j->newest);
    const int pinned = __builtin_popcountll(confirmed_holders(j, &j->d[j->chosen]));
    const int enough = pinned <= (int)j->newest.m.k ? pinned : (int)j->newest.m.k + 1;
    const int found = __builtin_popcountll(confirmed | (holders & ~j->heard));
    int unpinned = __builtin_popcountll(holders & j->cell->pins.vacant);
    if (found >= enough)
        return false;
    if (unpinned && j->reg->verify)
        unpinned -= __builtin_popcountll(
            pl_register_judge_entries(j->reg, descriptor_of(&j->cell->value)).refuted);
    return found + unpinned < enough;
}

/* A restore can lose versions of a threshold key, whose vaults then state other public keys than
 * the pins have. They are believed if they confirm that themselves. */
static bool is_restated(const struct judgement *j)
{
    const struct pl_descriptor *pinned = &j->d[j->chosen];
    if (!j->reg->verify || pinned->type == PL_KEY_RAW_SHARE ||
        !is_same_but_for_contents(pinned, &j->newest))
        return false;
    const struct pl_entry_verdicts said =
        pl_register_judge_entries(j->reg, descriptor_of(&j->cell->value));
    bool vouched = !said.refuted;
    for (size_t i = 0; vouched && i < j->newest.m.vaults.n; i++)
        vouched = is_vouched_for(j, &j->newest, i, said.confirmed);
    return vouched;
}

/* Whether the newest descriptor may replace that of the chosen pin. */
static bool may_follow(struct judgement *j, uint64_t pinned)
{
    if (pl_descriptor_read(&j->newest, NULL, descriptor_of(&j->cell->value)) != PL_OK ||
        !(is_same(&j->d[j->chosen], &j->newest) || is_restated(j)))
        return false;
    return !is_invented_move(j, pinned) && !omits_holders(j) &&
           (verifies(j, &j->cell->value) || !verifies(j, j->cell->pins.key));
}

static enum pl_pin_state conclude(struct judgement *j)
{
    const struct pl_value *newest = &j->cell->value, *pinned = j->cell->pins.key;
    const bool usual = all_have_newest(j);
    if (!usual) {
        ignore_forgeries(j);
        ignore_refuted(j);
        find_unproven(j);
    }
    find_unproven_versions(j);
    const uint64_t counting = j->counting;
    take_key(j, 0);
    if (j->counting) {
        take_key(j, 1);
        return PL_PINS_DISPUTED;
    }
    if (newest->removed || !pl_transit_is_kept(pinned->payload, newest->payload))
        return PL_PINS_CONTESTED;
    return usual || may_follow(j, counting) ? PL_PINS_AGREE : PL_PINS_CONTESTED;
}

pl_err pl_pins_judge(struct pl_cell *cell, const struct pl_register *reg,
                     struct pl_shown_pin *shown, uint64_t heard)
{
    struct pl_pins *pins = &cell->pins;
    pl_pins_free(pins);
    if (!pl_pins_apply(reg, cell->name))
        return PL_OK;
    struct judgement *j PL_CLEANUP(judgement_free) = malloc(sizeof(*j));
    PL_REQUIRE(j, NO_MEMORY);
    *j = (struct judgement){.reg = reg, .cell = cell, .shown = shown, .heard = heard};
    pins->too_few = !pl_is_majority(heard, reg->n);
    pins->vacant = heard;
    for (size_t i = 0; i < reg->n; i++) {
        pins->vacant &= ~((uint64_t)shown[i].live << i);
        if (shown[i].live && ((cell->holders | cell->altered) >> i & 1))
            memcpy(pins->writer, shown[i].writer, sizeof(pins->writer));
    }
    PL_TRY(find_counting(j));
    pins->state = j->counting ? conclude(j) : PL_PINS_NONE;
    return PL_OK;
}

/* ---- For readers ----------------------------------------------------------------------------- */

const struct pl_roster_member *pl_register_member(const struct pl_register *reg,
                                                  const uint8_t maker[static PL_RECORD_MAKER])
{
    const struct pl_roster *roster = reg->anchor ? pl_anchor_roster(reg->anchor) : NULL;
    struct pl_register_caller by;
    /* Agents share a maker, and each counts their records as its own. */
    if (roster && reg->by.member && memcmp(reg->by.maker, maker, sizeof(by.maker)) == 0)
        return pl_anchor_member(reg->anchor, ((const struct pl_hsm *)reg->arg)->app);
    for (size_t i = 0; roster && i < roster->m.members.n; i++)
        if (pl_register_caller(&by, reg->crypto, roster, &roster->member[i]) == PL_OK &&
            memcmp(by.maker, maker, sizeof(by.maker)) == 0)
            return &roster->member[i];
    return NULL;
}

const char *pl_register_name(const struct pl_register *reg,
                             const uint8_t maker[static PL_RECORD_MAKER])
{
    const struct pl_roster_member *member = pl_register_member(reg, maker);
    if (pl_span_zero(pl_span(maker, PL_RECORD_MAKER)))
        return "a member";
    if (pl_maker_is_application(maker))
        return "an application";
    return member ? member->name : "a former member";
}

pl_err pl_pins_choose(const struct pl_value **out, const struct pl_register *reg,
                      const struct pl_cell *cell)
{
    const struct pl_pins *pins = &cell->pins;
    *out = pins->state >= PL_PINS_CONTESTED ? pins->key : &cell->value;
    if (pins->too_few && descriptor_of(*out).n)
        return pl_hsm_explain(PL_FAIL(RECORD_FEW), "a majority must confirm which key is called %s",
                              cell->name);
    if (pins->state != PL_PINS_DISPUTED)
        return PL_OK;
    return pl_hsm_explain(PL_FAIL(RECORD_OTHER_KEY),
                          "%s and %s have given the name %s to different keys; `pleiad status` "
                          "says how to settle that",
                          pl_register_name(reg, pins->key[0].maker),
                          pl_register_name(reg, pins->key[1].maker), cell->name);
}
