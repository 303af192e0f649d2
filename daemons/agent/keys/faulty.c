/* Members of threshold keys that sent a wrong part. The SDK names them in its I/O thread, which a
 * full log pipe must not hold up, so they are counted there and logged by the main loop. */
#include "daemons/agent/keys/keys.h"
#include "private/places.h"

#include <pthread.h>
#include <stdio.h>
#include <string.h>

enum { REPEAT_MS = 60000 };

struct faulty_vault {
    struct pl_place place;
    char suspects[PL_PLACE_IDS_SIZE]; /* instead of the place, if the vault is not known */
    char key[PL_HSM_NAME_MAX + 1];    /* of the last call */
    uint64_t calls;                   /* since the last event */
    int64_t quiet_until_ms;
};

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER; /* never held during I/O */
static struct faulty_vault vaults[PL_VAULTS_MAX], unknown;

/* The vault's entry, or else one that has nothing left to log. */
static struct faulty_vault *entry_for(const struct pl_place *member)
{
    struct faulty_vault *idle = NULL;
    for (struct faulty_vault *v = vaults; v < vaults + PL_VAULTS_MAX; v++) {
        if (memcmp(v->place.vault_id, member->vault_id, PL_ID_BYTES) == 0)
            return v;
        if (v->calls == 0 && (!idle || v->quiet_until_ms < idle->quiet_until_ms))
            idle = v;
    }
    return idle;
}

void agent_faulty_count(void *unused, const char *key_name, const struct pl_place *member)
{
    (void)unused;
    pthread_mutex_lock(&lock);
    struct faulty_vault *v = entry_for(member);
    if (v) {
        v->place = *member;
        snprintf(v->key, sizeof(v->key), "%s", key_name);
        v->calls++;
    }
    pthread_mutex_unlock(&lock);
}

void agent_suspects_count(void *unused, const char *key_name, const struct pl_place *members,
                          size_t n)
{
    (void)unused;
    pthread_mutex_lock(&lock);
    pl_place_ids(unknown.suspects, members, n);
    snprintf(unknown.key, sizeof(unknown.key), "%s", key_name);
    unknown.calls++;
    pthread_mutex_unlock(&lock);
}

static bool take_due(struct faulty_vault *out, struct faulty_vault *v, int64_t now_ms,
                     bool stopping)
{
    pthread_mutex_lock(&lock);
    const bool due = v->calls > 0 && (stopping || now_ms >= v->quiet_until_ms);
    if (due) {
        *out = *v;
        v->calls = 0;
        v->quiet_until_ms = now_ms + REPEAT_MS;
    }
    pthread_mutex_unlock(&lock);
    return due;
}

void agent_faulty_log(bool stopping)
{
    const int64_t now_ms = pl_clock_mono_ms();
    struct faulty_vault v;
    if (take_due(&v, &unknown, now_ms, stopping))
        pl_event(PL_LOG_ERROR, "suspected-members", "vaults", v.suspects, "key", v.key, "calls",
                 pl_num(v.calls), "text",
                 "one of these vaults sent a wrong part of a threshold key's signature; `pleiad "
                 "drill` can find it unless the key has a quota or needs approval",
                 NULL);
    for (size_t i = 0; i < PL_VAULTS_MAX; i++) {
        char id[2 * PL_ID_BYTES + 1];
        if (!take_due(&v, &vaults[i], now_ms, stopping))
            continue;
        pl_hex(id, PL_ARR(v.place.vault_id));
        pl_event(PL_LOG_ERROR, "faulty-member", "vault", id, "endpoint", v.place.endpoint, "key",
                 v.key, "calls", pl_num(v.calls), "text",
                 "this vault sent a wrong part of a threshold key's result, and was passed over; "
                 "replace it with `pleiad key reshare --replace`",
                 NULL);
    }
}
