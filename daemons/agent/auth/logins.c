/* The logins that the team has approved, as a thread follows them, and the tokens that were
 * verified under them. The thread has its own connections, so a silent vault delays no request. */
#include "daemons/agent/auth/auth.h"
#include "platform/marks.h"
#include "private/cleanup.h"
#include "private/expiry.h"
#include "private/holds.h"

#include <pthread.h>
#include <semaphore.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

enum { CHECK_S = 5, UNCONFIRMED_MAX_MS = 60000, SETS = 1024, WAYS = 4 };

struct approved {
    struct pl_logins *logins;
    json_t *document;
    _Atomic unsigned references;
    json_t *verified[SETS][WAYS]; /* under the lock; the newest of a set comes first */
};

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static struct approved *current; /* only the follower replaces it */
static _Atomic int64_t valid_until_ms;

static struct {
    const struct agent_config *config;
    struct pl_app *app;
    struct pl_signing_key *key;
    uint64_t serial; /* of the newest roster so far */
    pthread_t thread;
    sem_t stop;
    bool running;
} follower;

static void put(struct approved **a)
{
    if (!*a || --(*a)->references > 0)
        return;
    for (size_t i = 0; i < (size_t)SETS * WAYS; i++)
        json_decref((*a)->verified[i / WAYS][i % WAYS]);
    json_decref((*a)->document);
    pl_logins_close((*a)->logins);
    free(*a);
}

bool agent_logins_are_confirmed(void) { return pl_clock_mono_ms() < valid_until_ms; }

static pl_err get(struct approved **out)
{
    pthread_mutex_lock(&lock);
    *out = agent_logins_are_confirmed() ? current : NULL;
    if (*out)
        (*out)->references++;
    pthread_mutex_unlock(&lock);
    return agent_explain(*out ? PL_OK : PL_FAIL(ROSTER_UNCONFIRMED),
                         "either the vaults are unreachable, or the team has removed this agent or "
                         "its logins; the event logins-unconfirmed in its log says which");
}

static void replace(struct approved *next)
{
    pthread_mutex_lock(&lock);
    struct approved *old = current;
    current = next;
    pthread_mutex_unlock(&lock);
    put(&old);
}

static int64_t next_expiry_in_role(const json_t *role)
{
    const json_t *ids = json_object_get(role, "secret_ids");
    int64_t next_s = 0;
    for (size_t i = 0; i < json_array_size(ids); i++) {
        const char *text = json_string_value(json_object_get(json_array_get(ids, i), "expires"));
        int64_t at_s = 0;
        if (text && !pl_input_time(&at_s, pl_span_str(text)) && at_s > time(NULL))
            next_s = pl_earlier_expiry(next_s, at_s);
    }
    return next_s;
}

int64_t agent_secret_id_expiry(void)
{
    struct approved *a PL_CLEANUP(put) = NULL;
    json_t *mounts = get(&a) == PL_OK ? json_object_get(a->document, "mounts") : NULL;
    int64_t next_s = 0;
    for (void *m = json_object_iter(mounts); m; m = json_object_iter_next(mounts, m)) {
        json_t *roles = json_object_get(json_object_iter_value(m), "roles");
        for (void *r = json_object_iter(roles); r; r = json_object_iter_next(roles, r))
            next_s = pl_earlier_expiry(next_s, next_expiry_in_role(json_object_iter_value(r)));
    }
    return next_s;
}

/* ---- Following the roster -------------------------------------------------------------------- */

static void log_warning(void *arg, const char *text)
{
    (void)arg;
    pl_event(PL_LOG_WARN, "logins-warning", "name", follower.config->logins, "text", text, NULL);
}

/* Rules match a key's name in the folder, which a denial that was copied from Vault lacks. */
static void warn_of_prefixes(const char *denied)
{
    const struct agent_config *config = follower.config;
    const struct agent_mount *missed = NULL;
    char text[512];
    for (const struct agent_mount *m = config->mount; m < config->mount + config->mounts; m++) {
        if (m->kv_version || !m->prefix || !*m->prefix)
            continue;
        if (strcmp(denied, "*") == 0 || strncmp(denied, m->prefix, strlen(m->prefix)) == 0)
            return;
        missed = m;
    }
    if (!missed)
        return;
    (void)snprintf(text, sizeof(text),
                   "the DENIAL of the key %s does not apply at the mount %.*s, where that key is "
                   "named %s%s",
                   denied, (int)missed->path_n, missed->path, missed->prefix, denied);
    log_warning(NULL, text);
}

static void review_denials(json_t *policies)
{
    for (void *it = json_object_iter(policies); it; it = json_object_iter_next(policies, it)) {
        const json_t *rules = json_object_iter_value(it);
        for (size_t i = 0; i < json_array_size(rules); i++) {
            const json_t *rule = json_array_get(rules, i), *keys = json_object_get(rule, "keys");
            const char *first =
                json_string_value(json_array_get(json_object_get(rule, "operations"), 0));
            const bool denies = first && strcmp(first, PL_LOGIN_DENY) == 0;
            for (size_t k = 0; denies && k < json_array_size(keys); k++)
                warn_of_prefixes(json_string_value(json_array_get(keys, k)));
        }
    }
}

static pl_err adopt(const struct pl_team *team)
{
    struct approved *a PL_CLEANUP(put) = calloc(1, sizeof(*a));
    const char *name = follower.config->logins;
    PL_REQUIRE(a, NO_MEMORY);
    a->references = 1;
    PL_TRY(agent_sdk(pl_logins_open(&a->logins, team, name, follower.key)));
    if (team) {
        const struct pl_bytes text = pl_team_logins(team, name);
        struct pl_wr meant PL_CLEANUP(pl_wr_free) = pl_wr_heap(text.n);
        pl_input_marks_unescape(&meant, pl_span(text.p, text.n));
        PL_TRY(pl_wr_end(&meant));
        a->document = json_loadb((const char *)meant.p, meant.n, 0, NULL);
        PL_REQUIRE(a->document, NO_MEMORY);
        pl_logins_set_warning(a->logins, log_warning, NULL);
        PL_TRY(agent_sdk(pl_logins_review(text, log_warning, NULL)));
        review_denials(json_object_get(a->document, "policies"));
    }
    replace(a);
    a = NULL;
    if (team)
        pl_event(PL_LOG_INFO, "logins", "name", name, "roster", pl_num(follower.serial), NULL);
    return PL_OK;
}

static pl_err check_roster(void)
{
    struct pl_team *team PL_CLEANUP(pl_team_cleanup) = NULL;
    const int64_t began_ms = pl_clock_mono_ms();
    agent_detail_clear();
    PL_TRY(agent_sdk(pl_team_open(&team, follower.app, follower.config->hsm.folder)));
    const struct pl_team_info *info = pl_team_about(team);
    PL_REQUIRE(info->confirmed && info->serial >= follower.serial, ROSTER_UNCONFIRMED);
    follower.serial = info->serial;
    PL_TRY(agent_sdk(pl_team_read_holds(team)));
    const pl_err e = current && pl_logins_current(current->logins, team) ? PL_OK : adopt(team);
    valid_until_ms = e == PL_OK ? began_ms + UNCONFIRMED_MAX_MS : 0;
    return e;
}

static void *follow(void *arg)
{
    for (enum pl_code last = PL_E_OK;;) {
        struct timespec due;
        clock_gettime(CLOCK_MONOTONIC, &due);
        due.tv_sec += CHECK_S;
        if (sem_clockwait(&follower.stop, CLOCK_MONOTONIC, &due) == 0)
            return arg;
        const pl_err e = check_roster();
        if (e != PL_OK && pl_err_code(e) != last)
            pl_event_error("logins-unconfirmed", agent_detail(), e);
        last = pl_err_code(e);
    }
}

pl_err agent_logins_start(const struct agent_config *config)
{
    const char *folder = config->hsm.folder, *identity = config->hsm.app->client_key;
    char own[PL_HSM_PATH_SIZE];
    follower.config = config;
    if (!config->logins) {
        valid_until_ms = INT64_MAX;
        return adopt(NULL);
    }
    PL_TRY(agent_sdk(identity ? PL_OK : pl_folder_key_name(own, folder)));
    PL_TRY(agent_sdk(pl_signing_key_open(&follower.key, identity ? identity : own)));
    PL_TRY(agent_sdk(
        pl_hsm_folder_app(&follower.app, &(struct pl_app_config){.no_tee = true}, folder)));
    const pl_err e = check_roster();
    PL_TRY(pl_err_code(e) == PL_E_ROSTER_UNCONFIRMED ? PL_OK : e); /* the vaults may start later */
    sem_init(&follower.stop, 0, 0);
    follower.running = pthread_create(&follower.thread, NULL, follow, NULL) == 0;
    PL_REQUIRE(follower.running, DAEMON_START);
    return PL_OK;
}

void agent_logins_stop(void)
{
    if (follower.running) {
        sem_post(&follower.stop);
        pthread_join(follower.thread, NULL);
    }
    replace(NULL);
    pl_app_close(follower.app);
    pl_signing_key_close(follower.key);
}

/* ---- Tokens ---------------------------------------------------------------------------------- */

/* A token ends with its signature, which spreads tokens evenly. */
static json_t **set_of(struct approved *a, struct pl_span token)
{
    uint32_t hash = 0;
    for (size_t i = token.n < 8 ? 0 : token.n - 8; i < token.n; i++)
        hash = hash * 31 + token.p[i];
    return a->verified[hash % SETS];
}

static json_t *recall(struct approved *a, struct pl_span token)
{
    json_t **set = set_of(a, token), *found = NULL;
    pthread_mutex_lock(&lock);
    for (size_t i = 0; !found && i < WAYS && set[i]; i++) {
        const json_t *id = json_object_get(set[i], "id");
        if (json_string_length(id) == token.n &&
            pl_ct_eq((const uint8_t *)json_string_value(id), token.p, token.n) &&
            time(NULL) < json_integer_value(json_object_get(set[i], "expires")))
            found = json_incref(set[i]);
    }
    pthread_mutex_unlock(&lock);
    return found;
}

static void remember(struct approved *a, struct pl_span token, json_t *verified)
{
    json_t **set = set_of(a, token);
    pthread_mutex_lock(&lock);
    json_t *oldest = set[WAYS - 1];
    for (size_t i = WAYS - 1; i > 0; i--)
        set[i] = set[i - 1];
    set[0] = json_incref(verified);
    pthread_mutex_unlock(&lock);
    json_decref(oldest);
}

static pl_err add_version(json_t *token, const json_t *document)
{
    json_t *version = json_object_get(document, "pleiad_logins");
    const json_t *mount = json_object_get(json_object_get(document, "mounts"),
                                          json_string_value(json_object_get(token, "mount")));
    PL_REQUIRE(json_object_set(token, "version", version) == 0, NO_MEMORY);
    return json_integer_value(version) > 1 ? agent_rules_check_subject(token, mount) : PL_OK;
}

static pl_err verify(json_t **out, struct approved *a, const char *token)
{
    struct pl_hsm_result *result PL_CLEANUP(pl_result_cleanup) = NULL;
    PL_TRY(agent_sdk(pl_logins_check(a->logins, token, &result)));
    json_auto_t *said = json_loads(pl_hsm_result_bytes(result, NULL), 0, NULL);
    json_auto_t *rules = json_array();
    const json_t *names = json_object_get(said, "policies");
    for (size_t i = 0; i < json_array_size(names); i++) {
        json_t *policy = json_object_get(json_object_get(a->document, "policies"),
                                         json_string_value(json_array_get(names, i)));
        PL_REQUIRE(json_array_extend(rules, policy) == 0, NO_MEMORY);
    }
    PL_REQUIRE(json_object_set(said, "allow", rules) == 0 &&
                   json_object_set_new(said, "id", json_string(token)) == 0,
               NO_MEMORY);
    PL_TRY(names ? add_version(said, a->document) : PL_OK);
    remember(a, pl_span_str(token), said);
    *out = json_incref(said);
    return PL_OK;
}

pl_err agent_token_check(json_t **out, const char *token)
{
    struct approved *a PL_CLEANUP(put) = NULL;
    PL_TRY(get(&a));
    *out = recall(a, pl_span_str(token));
    return *out ? PL_OK : verify(out, a, token);
}

pl_err agent_token_of_login(json_t **out, const char *mount, const char *role,
                            const char *credential)
{
    struct pl_hsm_result *token PL_CLEANUP(pl_result_cleanup) = NULL;
    struct approved *a PL_CLEANUP(put) = NULL;
    PL_TRY(get(&a));
    PL_TRY(agent_sdk(pl_logins_admit(a->logins, mount, role, credential, &token)));
    return verify(out, a, pl_hsm_result_bytes(token, NULL));
}

pl_err agent_token_of_parent(json_t **out, const char *parent, uint32_t ttl_s)
{
    struct pl_hsm_result *token PL_CLEANUP(pl_result_cleanup) = NULL;
    struct approved *a PL_CLEANUP(put) = NULL;
    PL_TRY(get(&a));
    PL_TRY(agent_sdk(pl_logins_child(a->logins, parent, ttl_s, &token)));
    return verify(out, a, pl_hsm_result_bytes(token, NULL));
}
