#include "client/hsm/pool.h"
#include "client/vault_list/team.h"
#include "policy/team/generation.h"
#include "private/connections.h"

#include <pthread.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

enum { REFUSAL_MS = 5000 }; /* for which a connection shows which vault a new one would reach */

struct idle {
    struct idle *next;
    struct pl_link *link; /* NULL: it has closed */
    struct pl_place place;
    struct pl_link_terms terms;
    enum pl_vc_state state; /* CONNECTING, BINDING, or BIND, which includes a bound session */
    struct pl_session_state session;
    struct pl_vault_self self;
    int64_t born_ms, until_ms;
    pid_t process;
};

struct salt {
    struct salt *next;
    uint8_t vault_id[PL_ID_BYTES], salt[32];
};

struct pl_pool {
    pthread_rwlock_t holders_lock; /* is taken before `lock` */
    struct pl_holder *holders;

    pthread_mutex_t lock; /* guards the members below */
    unsigned references;
    struct pl_client *loop; /* of the idle links, which nobody watches; NULL until there is one */
    struct idle *first;     /* the one that was used last */
    struct pl_locked root;  /* the struct pl_priv of pl_pool_attested_key(), once it is needed */
    struct salt *salts;
};

static struct pl_pool *_Atomic of_process;

/* ---- Pools ----------------------------------------------------------------------------------- */

static struct pl_pool *pool_new(void)
{
    struct pl_pool *pool = malloc(sizeof(*pool));
    if (pool)
        *pool = (struct pl_pool){.holders_lock = PTHREAD_RWLOCK_INITIALIZER,
                                 .lock = PTHREAD_MUTEX_INITIALIZER,
                                 .references = 1};
    return pool;
}

/* A child of fork() must not write on its parent's connection, which would repeat a nonce. */
static void discard(struct idle **at)
{
    struct idle *gone = *at;
    *at = gone->next;
    if (gone->link) {
        if (gone->process == getpid())
            pl_link_close(gone->link);
        else
            pl_link_disown(gone->link);
        pl_link_step(gone->link);
    }
    free(gone);
}

static void pool_put_reference(struct pl_pool *pool)
{
    if (!pool)
        return;
    pthread_mutex_lock(&pool->lock);
    const bool is_last = --pool->references == 0;
    pthread_mutex_unlock(&pool->lock);
    if (!is_last)
        return;
    while (pool->first)
        discard(&pool->first);
    for (struct salt *next; pool->salts; pool->salts = next) {
        next = pool->salts->next;
        free(pool->salts);
    }
    pl_client_free(pool->loop);
    pl_locked_unmap(&pool->root);
    free(pool);
}

pl_err pl_pool_join(struct pl_app *app, const struct pl_app *other)
{
    struct pl_pool *pool = other ? other->pool : of_process;
    if (pool) {
        pthread_mutex_lock(&pool->lock);
        pool->references++;
        pthread_mutex_unlock(&pool->lock);
    }
    pool_put_reference(app->pool);
    app->pool = pool ? pool : pool_new();
    PL_REQUIRE(app->pool, NO_MEMORY);
    return PL_OK;
}

void pl_pool_leave(struct pl_app *app)
{
    pool_put_reference(app->pool);
    app->pool = NULL;
}

/* Without memory for it, each app has a pool of its own. */
void pl_connections_share(void) { of_process = pool_new(); }

void pl_connections_end(void)
{
    struct pl_pool *pool = of_process;
    of_process = NULL;
    pool_put_reference(pool);
}

void pl_pool_add_holder(struct pl_app *app, struct pl_holder *holder)
{
    pthread_rwlock_wrlock(&app->pool->holders_lock);
    holder->next = app->pool->holders;
    app->pool->holders = holder;
    pthread_rwlock_unlock(&app->pool->holders_lock);
}

void pl_pool_remove_holder(struct pl_app *app, struct pl_holder *holder)
{
    pthread_rwlock_wrlock(&app->pool->holders_lock);
    struct pl_holder **at = &app->pool->holders;
    while (*at != holder)
        at = &(*at)->next;
    *at = holder->next;
    pthread_rwlock_unlock(&app->pool->holders_lock);
}

static pl_err keep_first_salt(uint8_t salt[static 32], struct pl_pool *pool,
                              const uint8_t *vault_id)
{
    struct salt *s = pool->salts;
    while (s && memcmp(s->vault_id, vault_id, sizeof(s->vault_id)) != 0)
        s = s->next;
    if (s) {
        memcpy(salt, s->salt, sizeof(s->salt));
        return PL_OK;
    }
    s = malloc(sizeof(*s));
    PL_REQUIRE(s, NO_MEMORY);
    s->next = pool->salts;
    memcpy(s->vault_id, vault_id, sizeof(s->vault_id));
    memcpy(s->salt, salt, sizeof(s->salt));
    pool->salts = s;
    return PL_OK;
}

pl_err pl_pool_attested_salt(uint8_t out[static 32], struct pl_app *app, const char *endpoint,
                             const uint8_t *vault_id)
{
    PL_TRY(pl_sha256_one(app->crypto, out, pl_span_str(endpoint)));
    if (!vault_id)
        return PL_OK;
    pthread_mutex_lock(&app->pool->lock);
    const pl_err e = keep_first_salt(out, app->pool, vault_id);
    pthread_mutex_unlock(&app->pool->lock);
    return e;
}

static pl_err derive_attested_key(struct pl_priv *out, struct pl_app *app, const uint8_t *salt)
{
    struct pl_locked *memory = &app->pool->root;
    if (!memory->base)
        PL_TRY(pl_locked_map(memory, sizeof(struct pl_priv)));
    struct pl_priv *root = (struct pl_priv *)(void *)memory->base;
    if (root->type == PL_PUB_NONE)
        PL_TRY(pl_app_make_key(app, root));
    return pl_owner_derive(app->crypto, out, root, salt);
}

pl_err pl_pool_attested_key(struct pl_priv *out, struct pl_app *app, const uint8_t salt[static 32])
{
    pthread_mutex_lock(&app->pool->lock);
    const pl_err e = derive_attested_key(out, app, salt);
    pthread_mutex_unlock(&app->pool->lock);
    return e;
}

/* ---- Putting --------------------------------------------------------------------------------- */

static void on_closed(struct pl_link *link, pl_err)
{
    struct idle *idle = pl_link_user(link);
    idle->link = NULL;
}

/* Closes what has expired, and all connections to `endpoint` unless that is NULL. */
static void sweep(struct pl_pool *pool, const char *endpoint)
{
    const int64_t now_ms = pl_now_ms();
    const pid_t process = pool->first ? getpid() : 0;
    for (struct idle **at = &pool->first; *at;) {
        const struct idle *idle = *at;
        if (!idle->link || idle->process != process || now_ms >= idle->until_ms ||
            now_ms >= idle->born_ms + PL_KEPT_LIFE_MS ||
            (endpoint && strcmp(idle->place.endpoint, endpoint) == 0))
            discard(at);
        else
            at = &(*at)->next;
    }
}

/* A connection that is still CONNECTING may have the session of the one that it replaces. */
static bool is_bound(const struct idle *idle)
{
    return idle->state == PL_VC_BIND && pl_session_bound(&idle->session) == PL_OK;
}

static bool is_unbound(const struct idle *idle)
{
    return idle->state == PL_VC_BIND && !is_bound(idle);
}

/* Each probe of a vault that is refused would otherwise leave one more connection behind. */
static void drop_earlier_unbound(struct idle *newest)
{
    for (struct idle **at = &newest->next; *at;)
        if (is_unbound(*at) && strcmp((*at)->place.endpoint, newest->place.endpoint) == 0)
            discard(at);
        else
            at = &(*at)->next;
}

void pl_pool_put(struct pl_vc *vc)
{
    static const struct pl_link_events events = {.on_closed = on_closed};
    const bool is_unfinished = vc->state == PL_VC_CONNECTING || vc->state == PL_VC_BINDING;
    if (!vc->link || !pl_link_settle(vc->link))
        return;
    struct pl_pool *pool = vc->fan->app->pool;
    struct idle *idle = malloc(sizeof(*idle));
    pthread_mutex_lock(&pool->lock);
    sweep(pool, NULL);
    if (idle && (pool->loop || pl_client_new(&pool->loop, NULL) == PL_OK)) {
        *idle = (struct idle){.next = pool->first,
                              .link = vc->link,
                              .place = vc->place,
                              .terms = vc->terms,
                              .state = is_unfinished ? vc->state : PL_VC_BIND,
                              .session = vc->session,
                              .self = vc->self,
                              .born_ms = vc->born_ms,
                              .until_ms = is_unfinished ? vc->moved_ms + PL_NET_HANDSHAKE_MS
                                                        : pl_now_ms() + PL_KEPT_MS,
                              .process = getpid()};
        if (idle->state != PL_VC_CONNECTING) /* it may not be the vault that was wanted */
            memcpy(idle->place.vault_id, vc->self.vault_id, PL_ID_BYTES);
        pl_link_hand_over(idle->link, &events, idle);
        if (!is_unfinished)
            pl_link_forget_requests(idle->link);
        pl_link_move(idle->link, pool->loop, 0);
        pool->first = idle;
        if (is_unbound(idle))
            drop_earlier_unbound(idle);
        idle = NULL;
        vc->link = NULL;
    }
    pthread_mutex_unlock(&pool->lock);
    free(idle);
}

void pl_pool_drop(struct pl_app *app, const char *endpoint)
{
    pthread_mutex_lock(&app->pool->lock);
    sweep(app->pool, endpoint);
    pthread_mutex_unlock(&app->pool->lock);
}

/* ---- Taking ---------------------------------------------------------------------------------- */

/* An observer asks only for what is public. One without a key, such as a sole owner who does not
 * know the vault yet, may therefore use any connection that it can complete. */
static bool has_identity(const struct idle *idle, const struct pl_vc *vc)
{
    if (memcmp(idle->terms.caller, vc->terms.caller, sizeof(vc->terms.caller)) == 0)
        return true;
    return !vc->fan->anchor && vc->caller.key == PL_KEY_OF_NOBODY &&
           (is_bound(idle) || !(idle->terms.needs_maker || vc->terms.needs_maker));
}

/* An address may have passed to another vault, so only a recent connection tells who is there. No
 * profile gives an observer a grace for expired collateral. */
static bool suits_observer(const struct idle *idle, const struct pl_claims *claims,
                           bool is_same_vault)
{
    return (is_same_vault || pl_now_ms() < idle->born_ms + PL_KEPT_MS) &&
           pl_time_before(pl_app_now(), claims->latest_s) == PL_TRUE;
}

/* Whether verifying the connection now would give `vc` the same result, and it would accept that.
 * Evidence of an earlier generation calls for a new connection, on which the vault has a new one.
 */
static bool is_acceptable(const struct idle *idle, struct pl_vc *vc)
{
    const struct pl_anchor *anchor = vc->fan->anchor;
    const struct pl_claims *claims = pl_session_claims(&idle->session);
    const bool is_same_vault = memcmp(idle->place.vault_id, vc->place.vault_id, PL_ID_BYTES) == 0;
    if (!claims)
        claims = &idle->session.leaf;
    if (!pl_link_terms_have_trust(&idle->terms, vc->fan->app, claims->tee))
        return false;
    if (vc->repeat && !pl_claims_same_instance(&vc->session.leaf, &idle->session.leaf))
        return false;
    if (!anchor)
        return suits_observer(idle, claims, is_same_vault);
    return is_same_vault && pl_vc_accept(vc, claims) == PL_OK &&
           pl_roster_accepts_generation(pl_anchor_roster(anchor), &idle->session.leaf) == PL_OK;
}

/* Reads what has arrived meanwhile. A vault that leaves a request unanswered may be gone. */
static bool is_alive(struct idle *idle)
{
    if (idle->state != PL_VC_BIND)
        return true;
    pl_link_step(idle->link);
    if (idle->link && pl_link_waited_ms(idle->link) >= PL_SILENT_MS) {
        pl_link_close(idle->link);
        pl_link_step(idle->link);
    }
    return idle->link && pl_link_settle(idle->link);
}

static bool fits(struct idle *idle, struct pl_vc *vc)
{
    const bool is_verified_later = idle->state == PL_VC_CONNECTING || vc->fan->verifies_later;
    return strcmp(idle->place.endpoint, vc->place.endpoint) == 0 && has_identity(idle, vc) &&
           (is_verified_later || is_acceptable(idle, vc)) && is_alive(idle);
}

static void resume(struct pl_vc *vc, const struct idle *idle, const struct pl_link_events *events)
{
    const int64_t left_ms = vc->fan->deadline_ms - pl_now_ms();
    if (idle->state != PL_VC_CONNECTING) {
        vc->place = idle->place;
        vc->session = idle->session;
        vc->self = idle->self;
    }
    vc->link = idle->link;
    vc->terms = idle->terms;
    vc->state = idle->state;
    vc->born_ms = idle->born_ms;
    /* Resuming an unfinished connection does not lengthen its life in the pool. */
    vc->moved_ms = idle->state == PL_VC_BIND ? pl_now_ms() : idle->until_ms - PL_NET_HANDSHAKE_MS;
    vc->kept = true;
    pl_link_hand_over(vc->link, events, vc);
    pl_link_move(vc->link, vc->fan->app->loop, left_ms > 1 ? (unsigned)left_ms : 1);
}

static bool take(struct pl_pool *pool, struct pl_vc *vc, const struct pl_link_events *events)
{
    pthread_mutex_lock(&pool->lock);
    sweep(pool, NULL);
    struct idle **at = &pool->first;
    while (*at && !fits(*at, vc))
        at = &(*at)->next;
    struct idle *found = *at;
    if (found) {
        *at = found->next;
        resume(vc, found, events);
    }
    pthread_mutex_unlock(&pool->lock);
    const bool is_found = found != NULL;
    free(found);
    return is_found;
}

static void ask_holders(struct pl_pool *pool)
{
    pthread_rwlock_rdlock(&pool->holders_lock);
    for (struct pl_holder *holder = pool->holders; holder; holder = holder->next)
        holder->release(holder);
    pthread_rwlock_unlock(&pool->holders_lock);
}

bool pl_pool_take(struct pl_vc *vc, const struct pl_link_events *events)
{
    struct pl_pool *pool = vc->fan->app->pool;
    if (pl_link_terms_set_caller(vc) != PL_OK)
        return false;
    if (take(pool, vc, events))
        return true;
    ask_holders(pool);
    return take(pool, vc, events);
}

static pl_err refusal_of(struct idle *idle, struct pl_vc *vc)
{
    if (strcmp(idle->place.endpoint, vc->place.endpoint) != 0 || idle->state != PL_VC_BIND ||
        pl_now_ms() >= idle->born_ms + REFUSAL_MS ||
        !pl_link_terms_have_trust(&idle->terms, vc->fan->app, idle->session.leaf.tee) ||
        !is_alive(idle))
        return PL_OK;
    PL_REQUIRE(memcmp(idle->place.vault_id, vc->place.vault_id, PL_ID_BYTES) == 0, VAULT_OTHER);
    return pl_vc_accept(vc, &idle->session.leaf);
}

pl_err pl_pool_known_refusal(struct pl_vc *vc)
{
    struct pl_pool *pool = vc->fan->app->pool;
    pl_err e = PL_OK;
    pthread_mutex_lock(&pool->lock);
    sweep(pool, NULL);
    for (struct idle *idle = pool->first; vc->fan->anchor && idle && e == PL_OK; idle = idle->next)
        e = refusal_of(idle, vc);
    pthread_mutex_unlock(&pool->lock);
    return e;
}

bool pl_pool_reaches(struct pl_app *app, const char *endpoint)
{
    struct pl_pool *pool = app->pool;
    ask_holders(pool);
    pthread_mutex_lock(&pool->lock);
    sweep(pool, NULL);
    const struct idle *idle = pool->first;
    while (idle && strcmp(idle->place.endpoint, endpoint) != 0)
        idle = idle->next;
    pthread_mutex_unlock(&pool->lock);
    return idle != NULL;
}
