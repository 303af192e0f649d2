/* Adding the replicas that a new key lacks, during its creation or before a later use. */
#include "client/creation/first_replicas.h"
#include "client/creation/new_key.h"
#include "client/shares/tracking.h"

enum { RETRY_MS = 1000 };

static pl_err read_wanted(struct pl_wanted *out, struct pl_crypto **crypto,
                          const struct pl_hsm_key *key, const char *path)
{
    PL_TRY(pl_crypto_new(crypto));
    return pl_wanted_read(out, *crypto, key->hsm->app, key->anchor, path, PL_ARR(key->handle));
}

pl_err pl_custody_announce(const struct pl_hsm_key *key, struct pl_sync *record, const char *path,
                           size_t copies)
{
    struct pl_crypto *crypto PL_CLEANUP(pl_crypto_cleanup) = NULL;
    struct pl_wanted w PL_CLEANUP(pl_wanted_free) = {0};
    PL_TRY(read_wanted(&w, &crypto, key, path));
    w.m.copies = copies;
    w.m.creating = true;
    w.record = record;
    w.precedes_key = true;
    return pl_wanted_write(&w);
}

/* Whether only a replica on its way is missing, and the key already survives the loss of a vault.
 * Its next use or a repair then adds the replica. */
static bool only_awaits_target(const struct pl_plan *p)
{
    const unsigned have = pl_plan_staying(p);
    return pl_plan_awaits_target(p) && have >= 2 && have + 1 == p->copies;
}

static pl_err complete(struct pl_custody *c, size_t copies, struct pl_first_replicas *first,
                       bool is_creation)
{
    if (!c->creating && !c->order.pending)
        return pl_hsm_explain(PL_FAIL(NAME_TAKEN), "%s", c->path);
    c->plan.copies = copies ? (unsigned)copies : c->plan.copies;
    c->creating = true;
    if (pl_plan_staying(&c->plan) >= c->plan.copies)
        return pl_custody_record(c);
    PL_TRY(pl_first_replicas_adopt(c, first));
    if (!c->surveyed)
        return pl_custody_record(c);
    PL_TRY(pl_custody_settle(c));
    return is_creation && only_awaits_target(&c->plan) ? PL_OK : pl_custody_require_replicas(c);
}

static pl_err open_and_complete(struct pl_hsm *hsm, const char *path, size_t copies,
                                enum pl_creation_stage stage, struct pl_first_replicas *first,
                                enum pl_custody_mode mode)
{
    const bool pending = stage == PL_CREATION_PENDING;
    struct pl_run run PL_CLEANUP(pl_run_end) = {0};
    struct pl_custody c PL_CLEANUP(pl_custody_close) = {0};
    const struct pl_custody_order order = {.key = path,
                                           .mode = mode,
                                           .pending = pending,
                                           .goals = PL_GOAL_ALL & ~(unsigned)PL_GOAL_FORMERS,
                                           .insists = true,
                                           .as = PL_AS_OWNER};
    pl_run_begin(&run, hsm);
    PL_TRY(pl_custody_open(&c, &run, &order));
    const pl_err e = complete(&c, copies, first, stage != PL_CREATION_LATER);
    const struct pl_meanwhile describe = {first ? pl_new_key_describe : NULL,
                                          first ? first->key : NULL};
    pl_sync_defer(c.record, false);
    if (e != PL_OK && first && first->has_alternative && !pl_copy_is_known(c.plan.copy))
        return e; /* nobody can use a pending key, so its creator may still abandon it */
    if (pending && !c.record)
        PL_TRY(pl_tracking_add_key(hsm, c.path, pl_wr_span(&c.stored.text), (struct pl_span){}));
    if (pending)
        PL_TRY(pl_hsm_explain(pl_file_move(c.file, c.path), "%s", c.path));
    if (pending)
        PL_TRY(copies ? pl_sync_finish_with(c.record, describe) : pl_sync_keep(c.record));
    return e;
}

pl_err pl_custody_complete(struct pl_hsm *hsm, const char *path, size_t copies,
                           enum pl_creation_stage stage, struct pl_first_replicas *first)
{
    return open_and_complete(hsm, path, copies, stage, first,
                             stage == PL_CREATION_PENDING ? PL_CUSTODY_LOCKED : PL_CUSTODY_PATIENT);
}

/* A record that cannot be read is for the commands that change the key to report. */
void pl_custody_inform(struct pl_hsm_key *key)
{
    struct pl_crypto *crypto PL_CLEANUP(pl_crypto_cleanup) = NULL;
    struct pl_wanted w PL_CLEANUP(pl_wanted_free) = {0};
    if (!key->path)
        return;
    key->incomplete = pl_store_has(key->path, PL_STORE_REPLICATE);
    if (pl_store_has(key->path, PL_STORE_WANTED) &&
        read_wanted(&w, &crypto, key, key->path) == PL_OK) {
        key->incomplete = key->incomplete || w.m.creating;
        if (w.m.versions_due.n < key->replicas)
            pl_hsm_key_saw_version(key, (uint32_t)w.m.version);
    }
    key->incomplete = key->incomplete && pl_hsm_manages(key->hsm);
    pl_hsm_enter();
}

/* The key is used with fewer replicas only while no vault can take another. One that survives the
 * loss of a vault does not wait for another command either, since that may have died. */
pl_err pl_custody_before_use(struct pl_hsm_key *key)
{
    if (!key->incomplete || pl_now_ms() < key->complete_after_ms)
        return PL_OK;
    const bool waits = pl_hsm_key_follow(key, true)->replicas < 2;
    const pl_err e = open_and_complete(key->hsm, key->path, 0, PL_CREATION_LATER, NULL,
                                       waits ? PL_CUSTODY_PATIENT : PL_CUSTODY_LOCKED);
    if (waits && pl_err_code(e) == PL_E_DESCRIPTOR_BUSY)
        return e;
    key->incomplete = e != PL_OK && pl_err_code(e) != PL_E_NAME_TAKEN;
    key->complete_after_ms = pl_now_ms() + RETRY_MS;
    pl_hsm_key_follow(key, true);
    pl_hsm_enter();
    return PL_OK;
}
