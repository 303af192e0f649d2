/* A use of a key gets the settings that the team's record has now. If the key has been idle, the
 * record is checked while the vaults perform the use. The result is then withheld, and the use is
 * repeated, only if something has changed that it depends on. */
#include "daemons/agent/transit/transit.h"

#include <stdio.h>

struct early_use {
    struct transit_exchange *x;
    struct agent_key *key;
    bool has_run;
    pl_err outcome;
    char detail[AGENT_DETAIL_SIZE];
    /* What it has relied on. */
    json_t *settings;
    uint32_t oldest, newest;
    unsigned restrictions;
};

static void early_use_free(struct early_use *u) { json_decref(u->settings); }

static bool read_restrictions(const struct early_use *u)
{
    return agent_key_check_restriction(u->x->client->agent, u->key, 0) == PL_OK;
}

/* A scheduled rotation and the creation of an HMAC key could not be taken back. */
static void use_early(void *arg)
{
    struct early_use *u = arg;
    struct transit_exchange *x = u->x;
    if (transit_settings_open(x, u->key) != PL_OK || x->settings.rotation_period_s ||
        transit_hmac_is_wanted(x) || !read_restrictions(u))
        return;
    u->has_run = true;
    u->settings = json_incref(x->settings.file);
    u->oldest = u->key->oldest;
    u->restrictions = u->key->restrictions;
    u->newest = pl_hsm_key_newest_version(u->key->handle) ?: 1;
    u->outcome = transit_use_key(x, u->key);
    (void)snprintf(u->detail, sizeof(u->detail), "%s", agent_detail());
}

/* Whether the use would have the same outcome now. Another request may have fetched the record, so
 * this is asked even if the vaults have shown no change. */
static bool is_valid(const struct early_use *u)
{
    const json_t *settings = u->x->settings.file;
    const enum transit_op op = u->x->request.op;
    const bool needs_newest =
        u->outcome != PL_OK || (op != TRANSIT_DECRYPT && op != TRANSIT_VERIFY);
    if (needs_newest && pl_hsm_key_newest_version(u->key->handle) > u->newest)
        return false;
    return (settings == u->settings || json_equal(settings, u->settings)) &&
           u->key->oldest == u->oldest && read_restrictions(u) &&
           u->key->restrictions == u->restrictions;
}

static pl_err discard_result(struct transit_exchange *x)
{
    json_decref(x->data);
    json_decref(x->request.body);
    x->data = x->request.body = NULL;
    x->status = 0;
    agent_detail_clear();
    return transit_body_read(&x->request, x->http->body);
}

static pl_err use_current(struct early_use *u)
{
    PL_TRY(transit_settings_open(u->x, u->key));
    if (u->has_run && is_valid(u))
        return agent_explain(u->outcome, "%s", u->detail);
    PL_TRY(u->has_run ? discard_result(u->x) : PL_OK);
    return transit_use_key(u->x, u->key);
}

pl_err transit_use(struct transit_exchange *x)
{
    struct agent_key *key PL_CLEANUP(agent_key_put) = NULL;
    pl_err e = transit_key_find(&key, x);
    if (e == PL_OK) {
        struct early_use u PL_CLEANUP(early_use_free) = {.x = x, .key = key};
        agent_key_sync_beside(x->client, key, use_early, &u);
        if (!key->displaced)
            return use_current(&u);
        PL_TRY(u.has_run ? discard_result(x) : PL_OK);
        agent_key_put(&key);
        e = transit_key_open(&key, x);
    }
    if (e == PL_OK)
        return transit_use_key(x, key);
    /* As in Vault, encrypting creates a missing key for a caller who may create it. */
    if (agent_status(e) != PL_AGENT_NO_KEY || x->request.op != TRANSIT_ENCRYPT)
        return e;
    PL_TRY(transit_key_ensure(&key, x));
    return transit_use_key(x, key);
}
