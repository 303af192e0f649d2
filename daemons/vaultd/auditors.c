#include "auditors.h"

#include "vault/team/team.h"

#include <string.h>

enum { PATIENCE_MS = 10000 };

struct scan {
    struct auditor *auditor;
    struct pl_crypto *crypto;
    struct pl_roster *roster;
    pl_err error;
};

void auditors_free(struct auditors *all)
{
    for (size_t i = 0; i < AUDITORS; i++)
        pl_auditable_free(all->at[i].keys);
}

/* An unfinished scan stays while its caller goes on asking. Otherwise callers who outnumber the
 * places would each make another begin again, and none would get a page. */
static bool may_replace(const struct auditor *a, uint64_t roster)
{
    return !a->keys || a->served || a->roster != roster ||
           pl_clock_mono_ms() - a->asked_ms > PATIENCE_MS;
}

/* A new caller replaces the one who has not asked for the longest time. NULL: they must wait. */
static pl_err find(struct auditor **out, struct auditors *all, const struct job *job,
                   uint64_t roster)
{
    struct auditor *idlest = NULL;
    uint64_t seed[2];
    for (struct auditor *a = all->at; a < all->at + AUDITORS; a++) {
        *out = a;
        if (a->keys && a->roster == roster && memcmp(a->caller, job->auditor, 32) == 0)
            return PL_OK;
        if (may_replace(a, roster) && (!idlest || a->asked_ms < idlest->asked_ms))
            idlest = a;
    }
    *out = idlest;
    if (!idlest)
        return PL_OK;
    pl_auditable_free(idlest->keys);
    *idlest = (struct auditor){.roster = roster};
    memcpy(idlest->caller, job->auditor, sizeof(idlest->caller));
    PL_TRY(pl_entropy(seed, sizeof(seed)));
    return pl_auditable_new(&idlest->keys, job->auditor, seed);
}

static bool take(void *arg, const struct pl_epoch *epoch, const struct pl_entry *entry)
{
    struct scan *s = arg;
    (void)epoch;
    s->error = pl_auditable_take(s->auditor->keys, s->crypto, s->roster, entry);
    return s->error == PL_OK;
}

static pl_err read_file(struct scan *s, struct auditors *all, struct vaultd *vd,
                        const struct job *job)
{
    PL_TRY(find(&s->auditor, all, job, s->roster->m.serial));
    if (!s->auditor)
        return PL_OK;
    PL_TRY(pl_store_read(vd->store, s->crypto, &s->auditor->next, take, s));
    s->auditor->asked_ms = pl_clock_mono_ms();
    s->auditor->served = s->auditor->next >= job->on.size;
    return s->error;
}

pl_err auditors_find(struct auditor **out, struct auditors *all, struct vaultd *vd,
                     struct pl_crypto *c, const struct job *job)
{
    struct scan s = {.crypto = c, .error = PL_OK};
    pthread_mutex_lock(&vd->mutex);
    s.roster = pl_chain_head(pl_vault_rosters(vd->vault));
    s.roster->refs++; /* there is one, since the caller is a member */
    pthread_mutex_unlock(&vd->mutex);
    const pl_err e = read_file(&s, all, vd, job);
    pthread_mutex_lock(&vd->mutex);
    pl_roster_put(s.roster);
    pthread_mutex_unlock(&vd->mutex);
    *out = e == PL_OK && s.auditor && s.auditor->served ? s.auditor : NULL;
    return e;
}
