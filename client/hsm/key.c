/* Key handles: a verified descriptor, and the public keys seen so far. */
#include "client/hsm/data_owner.h"
#include "client/hsm/recipients.h"
#include "client/store/app_names.h"
#include "client/vault_list/team.h"
#include "platform/stamp.h"

#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

enum { RECHECK_MS = 100 };

static void key_free(struct pl_hsm_key *key)
{
    pthread_mutex_destroy(&key->lock);
    pl_wr_free(&key->descriptor);
    pl_policy_free(key->grant);
    free(key->path);
    free(key->import_warning);
    free(key->replica);
    free(key->known);
    free(key->spread);
    free(key->busy_use);
    free(key);
}

void pl_hsm_key_close(struct pl_hsm_key *key)
{
    if (!key || --key->references > 0)
        return;
    for (struct pl_hsm_key *k = key->newer, *older; k; k = older) {
        older = k->older;
        key_free(k);
    }
    key_free(key);
}

const char *pl_hsm_key_name(const struct pl_hsm_key *key)
{
    const char *own = pl_app_name_split(NULL, key->name);
    return own && pl_hsm_attested(key->hsm) ? own : key->name;
}

const char *pl_hsm_key_type(const struct pl_hsm_key *key) { return pl_key_type_word(key->type); }

const void *pl_hsm_key_descriptor(const struct pl_hsm_key *key, size_t *out_n)
{
    *out_n = key->descriptor.n;
    return key->descriptor.p;
}

uint32_t pl_hsm_key_newest_version(const struct pl_hsm_key *key)
{
    return key->opened->newest_version;
}

void pl_hsm_key_saw_version(struct pl_hsm_key *key, uint32_t version)
{
    _Atomic uint32_t *newest = &key->opened->newest_version;
    uint32_t known = *newest;
    while (known < version && !atomic_compare_exchange_weak(newest, &known, version))
        continue;
}

static struct pl_recover_order order_of(const struct pl_hsm_key *key,
                                        const struct pl_hsm_options *o)
{
    return (struct pl_recover_order){
        .descriptor = key->descriptor.p,
        .descriptor_bytes = key->descriptor.n,
        .anchor = key->hsm->anchor,
        .place = key->hsm->place,
        .places = key->hsm->places,
        .deadline_ms = o->deadline_ms ? o->deadline_ms : key->hsm->deadline_ms,
        .approval = o->approval,
        .approvals = o->approvals,
    };
}

struct pl_recover_order pl_hsm_order(const struct pl_hsm_key *key, const struct pl_hsm_options *o)
{
    pl_hsm_refresh(key->hsm);
    return order_of(pl_hsm_key_follow(key, true), o);
}

/* ---- Opening --------------------------------------------------------------------------------- */

bool pl_hsm_locate(struct pl_replica *out, const struct pl_hsm *hsm, const struct pl_descriptor *d,
                   size_t at)
{
    const struct pl_api_listed_vault *successor = pl_anchor_locate(&out->place, hsm->anchor, d, at);
    out->place = pl_newest_place(out->place, hsm->place, hsm->places);
    pl_holder_prefix(out->prefix, hsm->anchor, d, d->m.vaults.v[at].handle, successor);
    out->successor = successor != NULL;
    return out->successor;
}

pl_err pl_key_statement_read(struct pl_api_key_statement *out, struct pl_parsed *memory,
                             struct pl_pub *out_signer, struct pl_crypto *c,
                             struct pl_span envelope)
{
    struct pl_span text;
    struct pl_pub signer;
    PL_TRY(pl_signed_read(c, &text, out_signer ? out_signer : &signer, "pleiad-key-1", envelope));
    return pl_parse(memory, PL_API_key_statement, out, text);
}

static pl_err add_replica(struct pl_hsm_key *key, struct pl_crypto *c,
                          const struct pl_descriptor *d, size_t at)
{
    const struct pl_api_descriptor_vault *v = &d->m.vaults.v[at];
    struct pl_replica *replica = &key->replica[key->replicas++];
    struct pl_parsed parsed PL_CLEANUP(pl_parsed_free) = {0};
    struct pl_api_key_statement m;
    /* No owner certifies the entries of a team's key, and a check of one vouches for the others. */
    if (key->hsm->anchor->team && memcmp(v->handle, key->handle, sizeof(key->handle)) != 0)
        return pl_hsm_explain(PL_FAIL(ANCHOR_STATEMENT), "its entries are of different keys");
    const bool successor = pl_hsm_locate(replica, key->hsm, d, at);
    PL_TRY(pl_key_statement_read(&m, &parsed, &replica->signer, c, v->statement));
    if (successor) /* the statement is its predecessor's */
        replica->signer.type = PL_PUB_NONE;
    if (successor && key->threshold && key->anchor->list)
        replica->has_share = pl_successor_has_share(&key->anchor->list->chain, v->vault_id,
                                                    replica->place.vault_id, m.created_earliest);
    /* A pin vouches for the first public key. A writer of the record could invent later ones. */
    if (m.has_public_key && m.has_version &&
        (m.version == 1 || !pl_roster_has_annex(pl_anchor_roster(key->hsm->anchor))))
        pl_hsm_learn(key, (uint32_t)m.version, m.public_key);
    key->exportable = m.exportable;
    key->fault_check = m.fault_check;
    return PL_OK;
}

pl_err pl_descriptor_check(struct pl_app *app, const struct pl_recover_order *order)
{
    struct pl_descriptor_info *info PL_CLEANUP(pl_heap_cleanup) = malloc(sizeof(*info));
    PL_REQUIRE(info, NO_MEMORY);
    return pl_descriptor_verify(info, app, order);
}

static pl_err verify_descriptor(struct pl_hsm_key *key, struct pl_app *app, const char *name)
{
    struct pl_recover_order order = order_of(key, &PL_HSM_OPTIONS());
    order.name = name;
    return pl_descriptor_check(app, &order);
}

static pl_err load(struct pl_hsm_key *key, struct pl_app *app, const char *name)
{
    struct pl_descriptor d PL_CLEANUP(pl_descriptor_free) = {0};
    PL_TRY(pl_wr_end(&key->descriptor));
    PL_TRY(pl_descriptor_read(&d, app, pl_wr_span(&key->descriptor)));
    if (d.type == PL_KEY_RAW_SHARE)
        return pl_hsm_explain(PL_FAIL(DESCRIPTOR_KIND), "it is a split key, which is recovered");
    PL_TRY(verify_descriptor(key, app, name));
    snprintf(key->name, sizeof(key->name), "%s", d.m.name);
    key->type = d.type;
    key->threshold = pl_descriptor_is_joint(&d) ? (unsigned)d.m.k : 0;
    key->vacancies = d.vacancies;
    memcpy(key->handle, d.m.vaults.v->handle, sizeof(key->handle));
    PL_TRY(pl_name_commitment(app->crypto, key->commitment, d.m.key_id));
    key->replica = calloc(d.m.vaults.n, sizeof(*key->replica));
    PL_REQUIRE(key->replica, NO_MEMORY);
    for (size_t i = 0; i < d.m.vaults.n; i++)
        PL_TRY(add_replica(key, app->crypto, &d, i));
    return PL_OK;
}

/* The I/O thread has an app of its own, and never waits for the lock. */
pl_err pl_hsm_key_new(struct pl_hsm_key **out, struct pl_hsm *hsm, struct pl_span descriptor,
                      const char *name, struct pl_span grant)
{
    PL_REQUIRE(descriptor.n <= PL_DESCRIPTOR_MAX, DESCRIPTOR_FORM);
    struct pl_hsm_key *key = calloc(1, sizeof(*key));
    PL_REQUIRE(key, NO_MEMORY);
    key->hsm = hsm;
    key->opened = key;
    key->anchor = hsm->anchor;
    key->references = 1;
    key->descriptor = pl_wr_heap(PL_DESCRIPTOR_MAX);
    pthread_mutex_init(&key->lock, NULL);
    pl_wr_bytes(&key->descriptor, descriptor);
    const pl_err e = grant.n ? pl_owned_key_load(key, grant, name)
                     : pl_engine_is_current(hsm->engine)
                         ? load(key, hsm->io_app, name)
                         : pl_hsm_unlock(hsm, load(key, pl_hsm_lock(hsm), name));
    if (e == PL_OK)
        *out = key;
    else
        key_free(key);
    return e;
}

pl_err pl_hsm_key_load(struct pl_hsm_key **out, struct pl_hsm *hsm, const void *descriptor,
                       size_t n, const char *name)
{
    *out = NULL;
    pl_hsm_enter();
    return pl_hsm_key_new(out, hsm, pl_span(descriptor, n), name, pl_wr_span(&hsm->grant));
}

void pl_hsm_key_watch(struct pl_hsm_key *key, const char *path)
{
    char here[PL_HSM_PATH_SIZE] = "", named[PL_HSM_PATH_SIZE];
    bool found = false;
    if (key->grant) /* its descriptor never changes, and has no record */
        return;
    if (!path &&
        (pl_hsm_folder_find(named, &found, key->hsm->folder, key->name) != PL_OK || !found))
        return;
    path = path ? path : named;
    if (key->path || (*path != '/' && !getcwd(here, sizeof(here))) ||
        asprintf(&key->path, "%s%s%s", here, *here ? "/" : "", path) >= 0)
        return;
    key->path = NULL;
}

const char *pl_hsm_descriptor_type(const void *descriptor, size_t n)
{
    struct pl_descriptor d PL_CLEANUP(pl_descriptor_free) = {0};
    const pl_err e = pl_descriptor_read(&d, NULL, pl_span(descriptor, n));
    return e == PL_OK ? pl_key_type_word(d.type) : NULL;
}

/* ---- Following ------------------------------------------------------------------------------- */

static bool file_has_changed(struct pl_hsm_key *key, bool now)
{
    const int64_t now_ms = pl_now_ms();
    pthread_mutex_lock(&key->lock);
    const bool due = key->path && (now || now_ms >= key->recheck_ms);
    const uint64_t stamp = due ? pl_file_stamp(key->path) : 0;
    const bool changed = stamp && stamp != key->file_stamp;
    if (due)
        key->recheck_ms = now_ms + RECHECK_MS;
    if (changed)
        key->file_stamp = stamp;
    pthread_mutex_unlock(&key->lock);
    return changed;
}

/* A file that is damaged, or that describes another key of the same name, is ignored. */
static struct pl_hsm_key *reload(const struct pl_hsm_key *key, struct pl_span descriptor)
{
    struct pl_hsm_key *k = NULL;
    const struct pl_span grant = key->grant ? pl_policy_text(key->grant) : PL_LIT("");
    if (pl_hsm_key_new(&k, key->hsm, descriptor, key->name, grant) == PL_OK &&
        memcmp(k->handle, key->handle, sizeof(k->handle)) == 0)
        return k;
    pl_hsm_key_close(k);
    return NULL;
}

static void supersede(struct pl_hsm_key *key, const struct pl_hsm_key *older,
                      struct pl_hsm_key *next)
{
    next->opened = key;
    pthread_mutex_lock(&key->lock);
    if (key->newer != older) /* another thread was first, perhaps with an older file */
        key->file_stamp = 0;
    next->older = key->newer;
    key->newer = next;
    pthread_mutex_unlock(&key->lock);
}

void pl_hsm_key_offer(struct pl_hsm_key *key, struct pl_span descriptor)
{
    const struct pl_hsm_key *older = key->newer, *current = older ? older : key;
    struct pl_hsm_key *next =
        pl_span_eq(descriptor, pl_wr_span(&current->descriptor)) ? NULL : reload(key, descriptor);
    if (next)
        supersede(key, older, next);
}

struct pl_hsm_key *pl_hsm_key_follow(const struct pl_hsm_key *any, bool now)
{
    struct pl_hsm_key *key = any->opened;
    struct pl_wr text PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_DESCRIPTOR_MAX);
    struct pl_hsm_key *older = key->newer, *current = older ? older : key, *next = NULL;
    if (file_has_changed(key, now) && pl_file_read(&text, key->path, PL_DESCRIPTOR_MAX) == PL_OK &&
        !pl_span_eq(pl_wr_span(&text), pl_wr_span(&current->descriptor)))
        next = reload(key, pl_wr_span(&text));
    if (!next && current->anchor != key->hsm->anchor)
        next = reload(key, pl_wr_span(&current->descriptor));
    if (next)
        supersede(key, older, next);
    return next ? next : current;
}

/* ---- Public keys ----------------------------------------------------------------------------- */

static size_t known_bytes(const struct pl_hsm_key *key)
{
    return offsetof(struct pl_known_version, pub) + pl_hsm_row(key)->public_n;
}

/* The caller holds the lock. */
static const uint8_t *lookup(const struct pl_hsm_key *key, const struct pl_known_version *want,
                             bool by_point)
{
    for (size_t i = 0; i < key->known_n; i++) {
        const uint8_t *k = key->known + i * known_bytes(key);
        const uint8_t *version = k + offsetof(struct pl_known_version, version);
        const uint8_t *pub = k + offsetof(struct pl_known_version, pub);
        if (by_point ? memcmp(pub, want->pub, pl_hsm_row(key)->public_n) == 0
                     : memcmp(version, &want->version, sizeof(want->version)) == 0)
            return k;
    }
    return NULL;
}

void pl_hsm_learn(struct pl_hsm_key *key, uint32_t version, struct pl_span pub)
{
    struct pl_known_version seen = {.version = version};
    const size_t n = known_bytes(key);
    if (pub.n != pl_hsm_row(key)->public_n)
        return;
    if (pub.n) /* a symmetric key has no public part */
        memcpy(seen.pub, pub.p, pub.n);
    pthread_mutex_lock(&key->lock);
    uint8_t *more =
        lookup(key, &seen, false) ? NULL : reallocarray(key->known, key->known_n + 1, n);
    if (more) {
        key->known = more;
        memcpy(more + n * key->known_n++, &seen, n);
    }
    pthread_mutex_unlock(&key->lock);
}

bool pl_hsm_recall(struct pl_hsm_key *key, struct pl_known_version *out, bool by_point)
{
    pthread_mutex_lock(&key->lock);
    const uint8_t *k = lookup(key, out, by_point);
    if (k)
        memcpy(out, k, known_bytes(key));
    pthread_mutex_unlock(&key->lock);
    return k != NULL;
}

bool pl_hsm_contradicts(struct pl_hsm_key *key, uint32_t version, struct pl_span pub)
{
    struct pl_known_version known = {.version = version};
    return pl_hsm_recall(key, &known, false) &&
           !pl_span_eq(pub, pl_span(known.pub, pl_hsm_row(key)->public_n));
}
