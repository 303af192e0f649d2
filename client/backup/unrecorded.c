/* The review of keys without a record, such as a disk's, by the numbered holds and by comparing the
 * vaults' lists.
 *
 * Replicas have one handle. Only the descriptor ties the shares of a split together, but they have
 * one generation, were created at one time, and had one policy. Shares that agree in these are
 * called alike. A restored share stays frozen if all that are alike in the survivors have changed.
 * If only some have, a person must decide. */
#include "client/inventory/health.h"
#include "client/backup/later.h"
#include "client/backup/unrecorded.h"
#include "client/vault_list/list.h"

#include <stdlib.h>
#include <string.h>

enum { HANDLE = 16, SPLIT_S = 120, LIST_BYTES = 1 << 30 };

struct copy {
    uint8_t handle[HANDLE]; /* first, for by_handle() */
    uint8_t policy[32];     /* zeros: the caller may not read it */
    uint64_t policy_version, version, min_version;
    const struct pl_replica *vault;
    bool share, restored, awaits, frozen, deleted;

    bool described; /* the members below are set */
    uint64_t generation;
    int64_t earliest_s, latest_s;
};

struct lists {
    struct pl_hsm *hsm;
    const struct pl_review_order *order;
    const struct pl_later *later;
    const struct pl_wr *recorded;
    struct pl_replica *vault;
    struct pl_wr memory;
    struct copy *copy; /* in `memory`, sorted by handle */
    size_t copies;
};

static void lists_free(struct lists *l)
{
    free(l->vault);
    pl_wr_free(&l->memory);
}

static int by_handle(const void *a, const void *b) { return memcmp(a, b, HANDLE); }

bool pl_review_is_restored(const struct pl_review_order *order, const uint8_t vault_id[static 32])
{
    for (size_t i = 0; i < order->vaults; i++)
        if (memcmp(order->vault[i].vault_id, vault_id, PL_ID_BYTES) == 0)
            return true;
    return false;
}

const char *pl_review_by_survivor(const struct pl_copy *survivor, const struct pl_copy *copy)
{
    if (survivor->state == PL_COPY_DELETED || survivor->state == PL_COPY_ABSENT)
        return "stays frozen, because a surviving vault has deleted it; delete it again";
    if (pl_copy_has_other_policy(copy, survivor->policy))
        return "stays frozen, because a surviving vault has another policy; repeat that change";
    if (copy->min_version && survivor->min_version > copy->min_version)
        return "stays frozen, because a surviving vault has retired versions that it allows";
    return survivor->state == PL_COPY_FROZEN ? "stays frozen, as it is in a surviving vault" : NULL;
}

const char *pl_review_by_record(enum pl_hsm_change state, const uint8_t policy[static 32],
                                uint64_t min_version, const struct pl_copy *copy)
{
    if (pl_is_removal(state))
        return "stays frozen, because the team's record says that it was deleted; delete it again";
    if (pl_copy_has_other_policy(copy, policy))
        return "stays frozen, because the team's record has another policy; repeat that change";
    if (copy->min_version && min_version > copy->min_version)
        return "stays frozen, because the team's record retires versions that it allows";
    return state && state != PL_HSM_UNFREEZE ? "stays frozen, as the team's record says" : NULL;
}

/* ---- Requests -------------------------------------------------------------------------------- */

static void add_copy(struct lists *l, const struct pl_replica *vault,
                     const struct pl_api_key_item *item)
{
    const bool frozen = strcmp(item->state, "frozen") == 0;
    const char *by = item->has_frozen_by ? item->frozen_by : NULL;
    struct copy c = {.policy_version = item->policy_version,
                     .version = item->version,
                     .min_version = item->min_version,
                     .vault = vault,
                     .share = strcmp(item->type, "raw_share") == 0,
                     .restored = pl_review_is_restored(l->order, vault->place.vault_id),
                     .frozen = frozen && (!by || strcmp(by, "request") == 0),
                     .deleted = strcmp(item->state, "deleted") == 0};
    c.awaits = c.restored && frozen && (!by || strcmp(by, "restore") == 0);
    memcpy(c.handle, item->handle, HANDLE);
    if (item->has_policy_common)
        memcpy(c.policy, item->policy_common, sizeof(c.policy));
    const size_t known = l->recorded->n / HANDLE;
    if (!known || !bsearch(c.handle, l->recorded->p, known, HANDLE, by_handle))
        pl_wr_bytes(&l->memory, pl_span(&c, sizeof(c)));
}

static void add_copies(struct lists *l, const struct pl_replica *vault,
                       const struct pl_health_vault *v)
{
    PL_EACH_HELD(held, v)
        add_copy(l, vault, held->item);
    if (v->error == PL_OK)
        return;
    pl_hsm_enter();
    const pl_err e = pl_hsm_explain(v->error, "vault %s", pl_short_id(&vault->place).text);
    l->order->report(l->order->arg, "(keys without a record)", pl_hsm_detail(), e);
}

pl_err pl_review_read_lists(struct pl_health **out, struct pl_hsm *hsm)
{
    const struct pl_roster *roster = pl_anchor_roster(hsm->anchor);
    struct pl_replica *vault PL_CLEANUP(pl_heap_cleanup) = pl_backup_vaults(hsm, roster);
    struct pl_health *h PL_CLEANUP(pl_health_cleanup) = NULL;
    PL_REQUIRE(vault, NO_MEMORY);
    PL_TRY(pl_health_new(&h, hsm, hsm->deadline_ms));
    for (size_t i = 0; i < roster->m.vaults.n; i++) {
        struct pl_health_vault *v;
        PL_TRY(pl_health_vault(&v, h, &vault[i].place));
    }
    PL_TRY(pl_holdings_read(h, h->vaults, PL_FROM_LIST));
    *out = h;
    h = NULL;
    return PL_OK;
}

static pl_err read_copies(struct lists *l, size_t vaults)
{
    struct pl_health *h PL_CLEANUP(pl_health_cleanup) = NULL;
    PL_TRY(pl_review_read_lists(&h, l->hsm));
    for (size_t i = 0; i < vaults; i++) {
        struct pl_health_vault *v;
        PL_TRY(pl_health_vault(&v, h, &l->vault[i].place));
        add_copies(l, &l->vault[i], v);
    }
    return pl_wr_end(&l->memory);
}

static struct pl_replica replica_of(const struct copy *c)
{
    struct pl_replica at = *c->vault;
    pl_key_prefix(at.prefix, c->handle, NULL);
    return at;
}

static pl_err describe(const struct lists *l, struct copy *c)
{
    if (c->described)
        return PL_OK;
    const struct pl_replica at = replica_of(c);
    struct pl_round round PL_CLEANUP(pl_round_free) = {
        .replica = &at, .vaults = 1, .method = "GET", .path = "", .as = PL_AS_OWNER};
    struct pl_parsed memory PL_CLEANUP(pl_parsed_free) = {0};
    struct pl_api_key m;
    PL_TRY(pl_round_run(&round, l->hsm));
    PL_TRY(pl_hsm_explain(round.answer[0]->error, "vault %s", pl_short_id(&at.place).text));
    PL_REQUIRE(pl_parse_answer(&memory, PL_API_key, &m, round.answer[0]) == PL_OK, VAULT_ANSWER);
    c->generation = m.generation;
    c->earliest_s = m.created_earliest;
    c->latest_s = m.created_latest;
    c->described = true;
    return PL_OK;
}

/* ---- Comparing ------------------------------------------------------------------------------- */

static bool policies_differ(const struct copy *a, const struct copy *b)
{
    if (pl_span_zero(PL_ARR(a->policy)) || pl_span_zero(PL_ARR(b->policy)))
        return a->policy_version != b->policy_version;
    return memcmp(a->policy, b->policy, sizeof(a->policy)) != 0;
}

/* What the survivor's copy shows and the restored one lacks, or NULL. */
static const char *change(const struct copy *survivor, const struct copy *c)
{
    if (survivor->deleted)
        return "is deleted";
    if (survivor->frozen)
        return "is frozen";
    if (policies_differ(survivor, c) && (!c->share || survivor->policy_version > c->policy_version))
        return "has another policy";
    return c->min_version && survivor->min_version > c->min_version ? "has retired versions" : NULL;
}

static const struct copy *changed_replica(const struct lists *l, const struct copy *c)
{
    const struct copy *at = c;
    while (at > l->copy && by_handle(at - 1, c) == 0)
        at--;
    for (; at < l->copy + l->copies && by_handle(at, c) == 0; at++)
        if (!at->restored && change(at, c))
            return at;
    return NULL;
}

static bool could_be_alike(const struct copy *survivor, const struct copy *c, bool changed)
{
    if (survivor->restored || !survivor->share)
        return false;
    if (policies_differ(survivor, c) && (!changed || survivor->policy_version == c->policy_version))
        return false;
    return changed == (change(survivor, c) != NULL);
}

/* Finds a survivor's share that is alike, and has changed or not. */
static pl_err find_alike(const struct copy **out, const struct lists *l, struct copy *c,
                         bool changed)
{
    *out = NULL;
    for (struct copy *s = l->copy; !*out && s < l->copy + l->copies; s++) {
        if (!could_be_alike(s, c, changed))
            continue;
        PL_TRY(describe(l, c));
        PL_TRY(describe(l, s));
        if (s->generation == c->generation && s->earliest_s - SPLIT_S <= c->latest_s &&
            c->earliest_s - SPLIT_S <= s->latest_s)
            *out = s;
    }
    return PL_OK;
}

/* What the numbered holds are compared with. */
static struct pl_copy terms_of(const struct copy *c)
{
    struct pl_copy copy = {.version = (uint32_t)c->version,
                           .min_version = (uint32_t)c->min_version};
    memcpy(copy.policy, c->policy, sizeof(copy.policy));
    return copy;
}

/* `survivor` is a copy of the same key in a surviving vault, or NULL. */
static struct pl_api_operation freeze_of(const struct lists *l, const struct copy *c,
                                         const struct copy *survivor)
{
    const struct pl_copy copy = terms_of(c);
    const uint32_t min_version = survivor ? (uint32_t)survivor->min_version : 0;
    return pl_later_freeze(l->later, PL_ARR(c->handle), &copy, min_version);
}

static pl_err keep_frozen(const struct lists *l, const struct copy *c,
                          struct pl_api_operation freeze, const char *name, const char *why)
{
    const struct pl_replica at = replica_of(c);
    PL_TRY(pl_review_freeze(l->hsm, &at, &freeze));
    l->order->report(l->order->arg, name, why, NULL);
    return PL_OK;
}

/* The confirmation leaves this copy frozen, but its vault must know what an unfreeze would undo. */
static pl_err review_frozen(const struct lists *l, const struct copy *c, const char *name)
{
    const struct pl_api_operation freeze = freeze_of(l, c, changed_replica(l, c));
    if (!freeze.has_missed_policy && !freeze.has_missed_min_version)
        return PL_OK;
    return keep_frozen(l, c, freeze, name,
                       "stays frozen, and lacks a later policy or minimum version");
}

static pl_err review_copy(const struct lists *l, struct copy *c, const char *name)
{
    if (!c->awaits)
        return review_frozen(l, c, name);
    const struct copy *changed = changed_replica(l, c), *unchanged = NULL;
    const struct pl_copy copy = terms_of(c);
    char handle[PL_B64U_LEN(HANDLE) + 1], fact[128], note[256];
    const char *why = changed ? NULL : pl_review_by_numbers(l->later, PL_ARR(c->handle), &copy);
    if (why)
        return keep_frozen(l, c, pl_later_freeze(l->later, PL_ARR(c->handle), &copy, 0), name, why);
    if (!changed && c->share) {
        PL_TRY(find_alike(&changed, l, c, true));
        PL_TRY(changed ? find_alike(&unchanged, l, c, false) : PL_OK);
    }
    if (!changed)
        return PL_OK;
    pl_b64u(handle, PL_ARR(changed->handle));
    snprintf(fact, sizeof(fact), "%s %s in the surviving vault %s", handle, change(changed, c),
             pl_short_id(&changed->vault->place).text);
    if (unchanged)
        return pl_hsm_explain(PL_FAIL(KEYS_SOME),
                              "%s, and may be of the same secret; freeze that secret again with "
                              "its disk or descriptor, and then use --force",
                              fact);
    snprintf(note, sizeof(note), "stays frozen, because the %s %s",
             c->share ? "matching share" : "replica", fact);
    return keep_frozen(l, c, freeze_of(l, c, changed), name, note);
}

static void review(const struct lists *l, struct copy *c)
{
    char handle[PL_B64U_LEN(HANDLE) + 1], name[80];
    pl_b64u(handle, PL_ARR(c->handle));
    snprintf(name, sizeof(name), "%s %s in vault %s", c->share ? "share" : "key", handle,
             pl_short_id(&c->vault->place).text);
    pl_hsm_enter();
    const pl_err e = review_copy(l, c, name);
    if (e != PL_OK)
        l->order->report(l->order->arg, name, pl_hsm_detail(), e);
}

pl_err pl_review_unrecorded(struct pl_hsm *hsm, const struct pl_review_order *order,
                            const struct pl_later *later, struct pl_wr *recorded)
{
    const struct pl_roster *roster = pl_anchor_roster(hsm->anchor);
    struct lists l PL_CLEANUP(lists_free) = {.hsm = hsm,
                                             .order = order,
                                             .later = later,
                                             .recorded = recorded,
                                             .vault = pl_backup_vaults(hsm, roster),
                                             .memory = pl_wr_heap(LIST_BYTES)};
    PL_REQUIRE(l.vault, NO_MEMORY);
    PL_TRY(pl_wr_end(recorded));
    if (recorded->n)
        qsort(recorded->p, recorded->n / HANDLE, HANDLE, by_handle);
    PL_TRY(read_copies(&l, roster->m.vaults.n));
    l.copy = (void *)l.memory.p;
    l.copies = l.memory.n / sizeof(*l.copy);
    if (l.copies)
        qsort(l.copy, l.copies, sizeof(*l.copy), by_handle);
    for (size_t i = 0; i < l.copies; i++)
        if (l.copy[i].awaits || (l.copy[i].restored && l.copy[i].frozen))
            review(&l, &l.copy[i]);
    return PL_OK;
}
