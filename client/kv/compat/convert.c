/* Putting all values of one path under a KV key. They are encrypted first, and then replace the old
 * ones in one swap. If a write has added a value meanwhile, only that one is still to be done. */
#include "client/hsm/round.h"
#include "client/keys/keys.h"
#include "client/kv/wrapped.h"
#include "client/records/sync/sync.h"
#include "client/records/kinds/application.h"
#include "client/vault_list/team.h"
#include "policy/change.h"

#include <stdlib.h>
#include <string.h>
#include <time.h>

enum { ATTEMPTS = 64 };

struct converted {
    struct converted *next;
    uint8_t from[PL_KV_ID_BYTES];
    struct pl_kv_boxing to;
};

struct conversion {
    const struct pl_kv_writer *writer;
    struct pl_hsm_key *key;
    struct pl_kv_entry *entry, *written;
    struct converted *done;
    size_t inline_bytes;
};

static void conversion_free(struct conversion *c)
{
    for (struct converted *v; (v = c->done); free(v)) {
        c->done = v->next;
        pl_kv_boxing_free(&v->to);
    }
    pl_kv_entry_free(c->entry);
    pl_kv_entry_free(c->written);
}

static bool is_due(const struct conversion *c, const struct pl_kv_slot *slot)
{
    return slot->version && (!pl_span_is(slot->key, c->key->name) ||
                             slot->key_version < pl_hsm_key_newest_version(c->key));
}

static const struct pl_kv_slot *replacement(const struct conversion *c,
                                            const struct pl_kv_slot *slot)
{
    for (const struct converted *v = c->done; v; v = v->next)
        if (memcmp(v->from, slot->sealed.id, sizeof(v->from)) == 0)
            return &v->to.slot;
    return NULL;
}

/* ---- The policy of a split value ------------------------------------------------------------- */

static pl_err another_policy(const struct conversion *c)
{
    return pl_hsm_explain(PL_FAIL(RECORD_WRITER),
                          "it has another policy than %s; migrate it with that --policy, or remove "
                          "it",
                          c->writer->as.name);
}

/* The quorum may have replaced the policy under its name since the value was written. */
static bool was_approved(const struct conversion *c, const struct pl_hsm_result *answer)
{
    const struct pl_chain *chain = &c->entry->reg.anchor->list->chain;
    const struct pl_span policy = pl_json_member(pl_result_span(answer), "policy");
    uint8_t digest[PL_SHA256_BYTES];
    return pl_policy_common(c->entry->reg.crypto, digest, policy) == PL_OK &&
           pl_chain_has_approved(chain, digest, c->writer->as.name);
}

static pl_err check_policy(const struct conversion *c, const struct pl_sealed *s, unsigned part)
{
    struct pl_wr text PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_DESCRIPTOR_MAX);
    struct pl_descriptor d PL_CLEANUP(pl_descriptor_free) = {0};
    struct pl_replica *holder PL_CLEANUP(pl_heap_cleanup) = calloc(PL_VAULTS_MAX, sizeof(*holder));
    struct pl_round round PL_CLEANUP(pl_round_free) = {
        .replica = holder, .method = "GET", .path = "/policy"};
    char name[PL_HSM_NAME_MAX + 1];
    size_t agreeing = 0;
    PL_REQUIRE(holder, NO_MEMORY);
    pl_kv_part_name(name, c->entry->cell.name, s->id, part);
    PL_TRY(pl_sync_fetch(&text, c->entry->hsm, name));
    PL_TRY(pl_descriptor_read(&d, NULL, pl_wr_span(&text)));
    for (size_t i = 0; i < d.m.vaults.n; i++)
        pl_hsm_locate(&holder[i], c->entry->hsm, &d, i);
    round.vaults = pl_first_vaults(d.m.vaults.n);
    round.need = d.m.k;
    PL_TRY(pl_round_run(&round, c->entry->hsm));
    for (size_t i = 0; i < d.m.vaults.n; i++)
        agreeing +=
            round.answer[i] && round.answer[i]->error == PL_OK && was_approved(c, round.answer[i]);
    return agreeing >= d.m.k ? PL_OK : another_policy(c);
}

/* ---- One value ------------------------------------------------------------------------------- */

static pl_err announce(void *slot, struct pl_kv_entry *entry)
{
    PL_REQUIRE(*entry->policy, NAME_UNKNOWN);
    return pl_kv_entry_announce(entry, &((const struct pl_kv_slot *)slot)->sealed);
}

static pl_err move_to_parts(struct conversion *c, struct pl_kv_boxing *b)
{
    pl_kv_box_use_parts(b);
    if (*c->entry->policy)
        PL_TRY(pl_kv_update(c->writer, c->written,
                            (struct pl_kv_update){.step = announce, .arg = &b->slot}));
    PL_TRY(pl_kv_parts_write(c->writer, c->written, &b->slot.sealed, pl_wr_span(&b->box)));
    pl_wr_free(&b->box);
    return PL_OK;
}

static pl_err convert_value(struct conversion *c, const struct pl_kv_slot *slot)
{
    struct pl_hsm_result *old PL_CLEANUP(pl_result_cleanup) = NULL;
    struct pl_wr again PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_KV_VALUE_MAX);
    PL_TRY(pl_kv_value(&old, c->entry, slot->version));
    for (unsigned i = 0; slot->sealed.method == PL_KV_SPLIT && i < slot->sealed.parts; i++)
        PL_TRY(pl_kv_unless_dropped(check_policy(c, &slot->sealed, i), c->entry, &slot->sealed));
    struct converted *v = calloc(1, sizeof(*v));
    PL_REQUIRE(v, NO_MEMORY);
    v->next = c->done;
    c->done = v;
    PL_TRY(pl_entropy(v->to.slot.sealed.id, PL_KV_ID_BYTES));
    memcpy(v->to.slot.sealed.id, slot->sealed.id, PL_KV_KEPT_ID_BYTES);
    PL_TRY(pl_kv_box_start(&v->to, c->entry, c->key, pl_result_span(old)));
    PL_TRY(pl_kv_box_finish(&v->to));
    PL_TRY(pl_kv_unbox(&again, c->entry, &v->to.slot, c->writer->as.name));
    PL_REQUIRE(again.n == old->n && pl_ct_eq(again.p, old->bytes, old->n), VAULT_ANSWER);
    if (c->inline_bytes + v->to.box.n > PL_KV_INLINE_BYTES)
        PL_TRY(move_to_parts(c, &v->to));
    c->inline_bytes += v->to.slot.box.n;
    memcpy(v->from, slot->sealed.id, sizeof(v->from));
    return PL_OK;
}

/* ---- The swap -------------------------------------------------------------------------------- */

/* Split values, announced ones included, stay in the entry until their shares are destroyed. */
static pl_err replace_values(void *arg, struct pl_kv_entry *entry)
{
    struct conversion *c = arg;
    for (size_t i = entry->slots.n; i-- > 0;) {
        struct pl_kv_slot *slot = &entry->slots.at[i];
        if (slot->sealed.method == PL_KV_SPLIT)
            slot->until_s = 0;
        if (!is_due(c, slot))
            continue;
        const struct pl_kv_slot *made = replacement(c, slot);
        PL_REQUIRE(made, NAME_UNKNOWN);
        struct pl_kv_slot next = *made,
                          *announced = pl_kv_slots_find(&entry->slots, next.sealed.id);
        if (next.sealed.parts && *entry->policy && !announced)
            return pl_hsm_explain(PL_FAIL(RECORD_FEW), "it took too long; repeat the command");
        next.version = slot->version;
        entry->added_s = time(NULL);
        *slot = (struct pl_kv_slot){.sealed = slot->sealed};
        if (announced)
            *announced = next;
        else
            PL_TRY(pl_kv_slots_add(&entry->slots, next));
    }
    pl_kv_entry_expire_parts(entry);
    return PL_OK;
}

static int newest_first(const void *a, const void *b)
{
    const struct pl_kv_slot *x = a, *y = b;
    return (x->version < y->version) - (x->version > y->version);
}

/* NAME_UNKNOWN if a write was in the way. */
static pl_err attempt(bool *out_changed, struct conversion *c)
{
    struct pl_kv_entry *e = c->entry;
    PL_TRY(pl_kv_entry_read(e));
    if (e->cell.value.removed || (*e->policy && strcmp(e->policy, c->writer->as.name) != 0))
        return PL_OK;
    bool due = !*e->policy;
    if (e->slots.n)
        qsort(e->slots.at, e->slots.n, sizeof(*e->slots.at), newest_first);
    PL_EACH_SLOT(slot, &e->slots) {
        due |= is_due(c, slot);
        PL_TRY(is_due(c, slot) && !replacement(c, slot) ? convert_value(c, slot) : PL_OK);
    }
    if (due)
        PL_TRY(pl_kv_update(c->writer, e, (struct pl_kv_update){.step = replace_values, .arg = c}));
    *out_changed = due;
    (void)!pl_kv_tidy_entry(c->writer, e); /* an agent repeats what fails here */
    return PL_OK;
}

pl_err pl_kv_convert(bool *out_changed, const struct pl_kv_writer *w, struct pl_hsm_key *key,
                     const char *path)
{
    struct conversion c PL_CLEANUP(conversion_free) = {.writer = w, .key = key};
    *out_changed = false;
    PL_TRY(pl_kv_entry_open(&c.entry, w->kv, path, NULL));
    PL_TRY(pl_kv_entry_open(&c.written, w->kv, path, NULL));
    for (unsigned i = 0; i < ATTEMPTS; i++) {
        const pl_err e = attempt(out_changed, &c);
        if (pl_err_code(e) == PL_E_RECORD_DENIED)
            return pl_hsm_explain(e, "another member first wrote it; run the command as them too, "
                                     "or as a new member with their name if they have left");
        if (pl_err_code(e) != PL_E_NAME_UNKNOWN && pl_err_code(e) != PL_E_RECORD_OUTCOME)
            return e;
    }
    return pl_hsm_explain(PL_FAIL(RECORD_FEW), "other writers were always in the way");
}
