/* The roster of the team whose folder the console serves. The overview's thread reads it again, so
 * that no page and no requester waits for a vault. */
#include "integrations/console/roster.h"
#include "private/cleanup.h"
#include "private/custodian.h"
#include "private/templates.h"

#include <stdlib.h>
#include <string.h>

/* How old the roster may become while somebody looks at it or waits for it, and otherwise. */
enum { WATCHED_S = 2, IDLE_S = 60 };

struct roster {
    pthread_mutex_t lock;   /* of `now`; it may be taken under the inbox's */
    pthread_mutex_t asking; /* held while the vaults are asked */
    struct reading now;
    char own_key[PL_B64U_LEN(PL_PUBLIC_KEY_SPKI_MAX) + 1]; /* the folder's, as a roster has it */
    _Atomic int64_t read_ms;
    _Atomic bool watched;
};

bool is_roster_request(const struct pl_approval *request)
{
    return strcmp(pl_approval_about(request)->op, "roster") == 0;
}

bool is_roster_record(const json_t *record)
{
    return strcmp(text_of(json_object_get(record, "summary"), "op"), "roster") == 0;
}

/* ---- Following ------------------------------------------------------------------------------- */

void reading_close(struct reading *r)
{
    pl_team_close(r->team);
    pl_app_close(r->app);
}

pl_err reading_open(struct reading *out, const struct console *c)
{
    const char *folder = c->config->hsm.folder;
    PL_TRY(pl_hsm_folder_app(&out->app, &(struct pl_app_config){.no_tee = true}, folder));
    return pl_team_open(&out->team, out->app, folder);
}

/* Exchanges *fresh for the present reading, unless it is older. `asking` is held. */
static void adopt(struct console *c, struct reading *fresh)
{
    struct roster *r = c->roster;
    const struct reading old = r->now;
    const uint64_t was = pl_team_about(old.team)->serial, is = pl_team_about(fresh->team)->serial;
    if (is < was)
        return;
    pthread_mutex_lock(&r->lock);
    r->now = *fresh;
    pthread_mutex_unlock(&r->lock);
    *fresh = old;
    if (is == was)
        return;
    pl_event(PL_LOG_INFO, "roster", "serial", pl_num(is), NULL);
    inbox_follow_roster(c);
    overview_refresh(c);
}

void roster_renew(struct console *c)
{
    struct reading fresh PL_CLEANUP(reading_close) = {0};
    pthread_mutex_lock(&c->roster->asking);
    c->roster->watched = false;
    const pl_err e = reading_open(&fresh, c);
    if (e == PL_OK)
        adopt(c, &fresh);
    else
        pl_event_error("folder-unusable", pl_hsm_detail(), e);
    c->roster->read_ms = pl_clock_mono_ms();
    pthread_mutex_unlock(&c->roster->asking);
}

bool roster_follow(struct console *c)
{
    const struct roster *r = c->roster;
    if (r && (pl_clock_mono_ms() - r->read_ms) / 1000 >= (r->watched ? WATCHED_S : IDLE_S))
        roster_renew(c);
    return r != NULL;
}

void roster_watch(const struct console *c)
{
    if (c->roster)
        c->roster->watched = true;
}

/* ---- The page -------------------------------------------------------------------------------- */

static void add_key_digest(json_t *member)
{
    uint8_t spki[PL_PUBLIC_KEY_SPKI_MAX];
    char digest[ID_SIZE];
    size_t n = 0;
    if (pl_unb64u(spki, sizeof(spki), &n, pl_span_str(text_of(member, "key"))) != PL_OK || n == 0)
        return;
    console_digest(digest, pl_span(spki, n));
    json_object_set_new(member, "spki_sha256", json_string(digest));
}

static json_t *find_own(const struct roster *r, const json_t *roster)
{
    json_t *member;
    size_t i;
    json_array_foreach(json_object_get(roster, "members"), i, member)
    {
        if (strcmp(text_of(member, "key"), r->own_key) == 0)
            return json_incref(member);
    }
    return NULL;
}

json_t *roster_own(const struct console *c, const struct reading *r)
{
    const struct pl_bytes text = pl_team_about(r->team)->roster;
    json_auto_t *roster = json_loadb(text.p, text.n, 0, NULL);
    return find_own(c->roster, roster);
}

/* With --identity, the folder does not say who the console is to the vaults. */
enum rights roster_rights(const struct console *c, const struct reading *r)
{
    const struct pl_hsm_config *config = &c->config->hsm;
    json_auto_t *own = config->app->client_key ? NULL : roster_own(c, r);
    if (strcmp(text_of(own, "role"), "creator") == 0)
        return RIGHTS_CREATOR;
    const bool is_administrator = strcmp(text_of(own, "role"), "admin") == 0;
    return is_administrator && config->as_owner ? RIGHTS_ADMINISTRATOR : RIGHTS_READER;
}

static json_t *approved_policies(const struct pl_team *team)
{
    json_t *all = json_array();
    struct pl_template policy;
    char digest[ID_SIZE];
    for (size_t i = 0; pl_team_approved(team, i, &policy); i++) {
        pl_hex(digest, PL_ARR(policy.sha256));
        json_array_append_new(all, json_pack("{ss,ss}", "name", policy.name, "sha256", digest));
    }
    return all;
}

/* `own` is the member whose folder this is, unless the roster does not list its key. */
static json_t *describe(struct roster *r)
{
    char id[ID_SIZE], digest[ID_SIZE];
    json_t *member;
    size_t i;
    pthread_mutex_lock(&r->lock);
    const struct pl_team_info *info = pl_team_about(r->now.team);
    json_t *roster = json_loadb(info->roster.p, info->roster.n, 0, NULL);
    json_object_set_new(roster, "policies", approved_policies(r->now.team));
    pl_hex(id, PL_ARR(info->id));
    pl_hex(digest, PL_ARR(info->roster_sha256));
    json_t *team = json_pack("{ss,ss,sb,so}", "id", id, "roster_sha256", digest, "confirmed",
                             info->confirmed, "roster", roster);
    pthread_mutex_unlock(&r->lock);
    json_array_foreach(json_object_get(json_object_get(team, "roster"), "members"), i, member)
    {
        add_key_digest(member);
    }
    json_object_set_new(team, "own", find_own(r, json_object_get(team, "roster")));
    return team;
}

struct reply roster_show(const struct call *call)
{
    if (!call->console->roster)
        return reply_refuse(404, "NOT_FOUND", "This console's folder belongs to no team.");
    roster_watch(call->console);
    return reply_ok(describe(call->console->roster));
}

static bool lists_policy(struct roster *r, const char *digest)
{
    json_auto_t *team = describe(r);
    const json_t *policies = json_object_get(json_object_get(team, "roster"), "policies");
    for (size_t i = 0; i < json_array_size(policies); i++)
        if (strcmp(text_of(json_array_get(policies, i), "sha256"), digest) == 0)
            return true;
    return false;
}

bool roster_approves(struct console *c, const char *policy)
{
    if (!c->roster)
        return false;
    roster_watch(c);
    if (lists_policy(c->roster, policy))
        return true;
    roster_renew(c);
    return lists_policy(c->roster, policy);
}

/* ---- Start and end --------------------------------------------------------------------------- */

/* Whoever takes over the process can read the folder's key, whether or not the console uses it. */
static pl_err check_exposure(const struct console *c)
{
    json_auto_t *team = describe(c->roster);
    const json_t *own = json_object_get(team, "own");
    if (!own)
        pl_event(PL_LOG_WARN, "not-a-member", "folder", c->config->hsm.folder, NULL);
    if (!c->config->url || c->config->hsm.as_owner || strcmp(text_of(own, "role"), "admin") != 0)
        return PL_OK;
    return pl_hsm_explain(PL_FAIL(TEAM_FOLDER),
                          "%s has the key of the administrator %s; give the console a folder of "
                          "its own with `pleiad join`, or add --as-owner to let it act as %s",
                          c->config->hsm.folder, text_of(own, "name"), text_of(own, "name"));
}

static pl_err read_own_key(struct roster *r, const char *folder)
{
    char name[PL_HSM_PATH_SIZE];
    uint8_t spki[PL_PUBLIC_KEY_SPKI_MAX];
    size_t n = 0;
    PL_TRY(pl_folder_key_name(name, folder));
    PL_TRY(pl_public_key_read(spki, &n, name));
    pl_b64u(r->own_key, pl_span(spki, n));
    return PL_OK;
}

pl_err roster_start(struct console *c)
{
    const char *folder = c->config->hsm.folder;
    if (!pl_team_is_folder(folder))
        return PL_OK;
    struct roster *r = c->roster = calloc(1, sizeof(*r));
    PL_REQUIRE(r, NO_MEMORY);
    pthread_mutex_init(&r->lock, NULL);
    pthread_mutex_init(&r->asking, NULL);
    pl_err e = read_own_key(r, folder);
    if (e == PL_OK)
        e = reading_open(&r->now, c);
    PL_TRY(pl_hsm_explain(e, "%s", *pl_hsm_detail() ? pl_hsm_detail() : folder));
    r->read_ms = pl_clock_mono_ms();
    inbox_follow_roster(c);
    return check_exposure(c);
}

void roster_stop(struct console *c)
{
    if (c->roster)
        reading_close(&c->roster->now);
    free(c->roster);
}

/* ---- Requests -------------------------------------------------------------------------------- */

/* A console that is built without OpenPGP refuses a request with a new custodian's signature. */
extern pl_keyring_verify_fn pl_ls_custodian_verify __attribute__((weak));

pl_err roster_check_custodians(const struct pl_approval *request)
{
    return pl_custodian_verify_request(request, (struct pl_bytes){0}, pl_ls_custodian_verify);
}

pl_err roster_check(const struct console *c, struct pl_approval *request)
{
    struct roster *r = c->roster;
    if (!r)
        return is_roster_request(request) ? PL_FAIL(ROSTER_TEAM) : PL_OK;
    pthread_mutex_lock(&r->lock);
    pl_err e = pl_team_check(r->now.team, request);
    if (e == PL_OK)
        e = roster_check_custodians(request);
    pthread_mutex_unlock(&r->lock);
    return e;
}

json_t *roster_text(const struct console *c, struct pl_approval *request)
{
    struct roster *r = c->roster;
    if (!r)
        return request_text(&request, 1);
    pthread_mutex_lock(&r->lock);
    json_t *text = pl_team_check(r->now.team, request) == PL_OK ? request_text(&request, 1) : NULL;
    pthread_mutex_unlock(&r->lock);
    return text;
}

pl_err roster_admit(struct console *c, struct pl_approval *request)
{
    const pl_err e = roster_check(c, request);
    roster_watch(c);
    if (pl_err_code(e) != PL_E_ROSTER_FORK)
        return e;
    roster_renew(c);
    return roster_check(c, request);
}

bool roster_is(const struct console *c, const char *id)
{
    char digest[ID_SIZE];
    if (!c->roster)
        return false;
    pthread_mutex_lock(&c->roster->lock);
    pl_hex(digest, PL_ARR(pl_team_about(c->roster->now.team)->roster_sha256));
    pthread_mutex_unlock(&c->roster->lock);
    return strcmp(digest, id) == 0;
}

json_t *roster_member(const struct console *c, const uint8_t spki_sha256[static 32])
{
    if (!c->roster)
        return NULL;
    pthread_mutex_lock(&c->roster->lock);
    json_t *name = json_string(pl_team_member(c->roster->now.team, spki_sha256));
    pthread_mutex_unlock(&c->roster->lock);
    return name;
}

/* A vault's removal is left to the command that waits for it, which first checks what it would lose
 * now. */
static pl_err publish(struct reading *fresh, const struct console *c, const char *file)
{
    struct pl_approval *request PL_CLEANUP(pl_approval_cleanup) = NULL;
    PL_TRY(reading_open(fresh, c));
    PL_TRY(pl_approval_open(&request, file, strlen(file)));
    return roster_removes_vault(request) ? PL_OK : pl_team_apply(fresh->team, request, NULL);
}

/* Adopting the new roster closes the request. */
void roster_continue(struct console *c, const char *id)
{
    struct reading fresh PL_CLEANUP(reading_close) = {0};
    if (!c->roster)
        return;
    pthread_mutex_lock(&c->roster->asking);
    json_auto_t *record = inbox_get(c, id);
    const bool waits = strcmp(text_of(record, "state"), "waiting") == 0;
    const pl_err e = waits ? publish(&fresh, c, text_of(record, "file")) : PL_OK;
    json_auto_t *refusal = e == PL_OK ? NULL : reply_error(e, pl_hsm_detail()).body;
    if (fresh.team)
        adopt(c, &fresh);
    if (refusal)
        json_decref(inbox_settle(c, id, "waiting", text_of(refusal, "message")).body);
    pthread_mutex_unlock(&c->roster->asking);
}
