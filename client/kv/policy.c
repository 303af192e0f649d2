/* Finding the text of a KV policy, of which the roster has only the digest. */
#include "client/kv/wrapped.h"
#include "client/vault_list/agents.h"
#include "client/vault_list/team.h"
#include "policy/team/annex.h"
#include "private/secrets.h"

#include <stdio.h>
#include <string.h>

#define TEAM  "\"team\":\"0000000000000000000000000000000000000000000000000000000000000000\""
#define OWNER "{\"by\":[\"owner/*\"]}"

enum { TEXT_BYTES = 4096 };

/* What `pleiad policy new kv` writes for one client. Teams have approved this very text, so it must
 * stay if that command changes. */
static void write_usual(char out[static TEXT_BYTES], const char *kind, const char *client,
                        bool auditors)
{
    snprintf(out, TEXT_BYTES,
             "{\"pleiad_policy\":1,\"salt\":\"AAAAAAAAAAAAAAAAAAAAAA\",\"owner_quorum\":1,"
             "\"principals\":{\"owner\":{\"team\":{\"kind\":\"team\"," TEAM "}},"
             "\"auditors\":{%s\"admins\":{\"kind\":\"team\",\"group\":\"admins\"," TEAM "}},"
             "\"clients\":{\"%s\":{\"kind\":\"team\",\"%s\":\"%s\"," TEAM "}}},"
             "\"vault_profiles\":{\"team\":{" TEAM "}},\"lifecycle\":{\"recoverable\":true},"
             "\"operations\":[{\"id\":\"use\",\"allow\":[\"export\"],\"to\":[\"clients/*\"]},"
             "{\"id\":\"find\",\"allow\":[\"describe\",\"read_policy\"],\"to\":[\"clients/*\"]},"
             "{\"id\":\"inspect\",\"allow\":[\"describe\",\"read_policy\",\"audit\"],"
             "\"to\":[\"owner/*\",\"auditors/%s\"]}],"
             "\"staging\":{\"by\":[\"owner/*\",\"auditors/admins\"]},"
             "\"mutability\":{\"principals.owner\":" OWNER ",\"principals.managers\":" OWNER ","
             "\"principals.auditors\":" OWNER ",\"principals.apps\":" OWNER ","
             "\"principals.clients\":" OWNER ",\"principals.platforms\":" OWNER ","
             "\"owner_quorum\":" OWNER ",\"profiles\":" OWNER ",\"vault_profiles\":" OWNER ","
             "\"operations\":" OWNER ",\"staging\":" OWNER ",\"quotas\":" OWNER ","
             "\"lifecycle\":" OWNER ",\"mutability\":" OWNER ","
             "\"lifecycle_acts\":{\"by\":[\"owner/*\",\"clients/*\"]},"
             "\"transfer\":{\"by\":[\"auditors/admins\"]},"
             "\"narrow\":{\"by\":[\"owner/*\",\"auditors/admins\"]}}}",
             auditors ? "\"auditors\":{\"kind\":\"team\",\"group\":\"auditors\"," TEAM "}," : "",
             client, kind, client, auditors ? "*" : "admins");
}

/* The policy's name in the roster, or NULL unless the caller can write under it. */
static const char *usable_as(struct pl_kv *kv, struct pl_span text)
{
    struct pl_kv_policy policy PL_CLEANUP(pl_kv_policy_free) = {0};
    struct pl_kv_writer w;
    pl_kv_policy_read(&policy, kv->hsm, text);
    const bool usable =
        pl_kv_writer_open(&w, kv, &policy) == PL_OK && pl_kv_writer_check(&w) == PL_OK;
    return usable ? w.as.name : NULL;
}

/* Counts the usable policies for this client, and leaves the last one in `out`. */
static size_t try_client(char out[static TEXT_BYTES], struct pl_kv *kv, const char *kind,
                         const char *client)
{
    char text[TEXT_BYTES];
    size_t found = 0;
    for (int auditors = 0; auditors < 2; auditors++) {
        write_usual(text, kind, client, auditors);
        if (!usable_as(kv, pl_span_str(text)))
            continue;
        write_usual(out, kind, client, auditors);
        found++;
    }
    return found;
}

/* The same for the caller and for every group. */
static size_t try_caller(char out[static TEXT_BYTES], struct pl_kv *kv)
{
    const struct pl_anchor *anchor = kv->hsm->anchor;
    const struct pl_api_roster *roster = &pl_anchor_roster(anchor)->m;
    const struct pl_roster_member *member = pl_anchor_member(anchor, kv->hsm->app);
    size_t found = member ? try_client(out, kv, "member", member->name) : 0;
    for (size_t i = 0; i < roster->groups.n; i++)
        found += try_client(out, kv, "group", roster->groups.v[i].name);
    return found;
}

/* ---- Other policies that the caller's secrets may have ----------------------------------------
 */

struct rivals {
    struct pl_listing listing;
    struct pl_kv_entry *reader;
    const char *mount; /* with its slash */
    bool has_old_values;
};

static void rivals_free(struct rivals *r)
{
    pl_listing_free(&r->listing);
    pl_kv_entry_free(r->reader);
}

static void note_old_values(void *arg, const struct pl_value *v)
{
    struct rivals *r = arg;
    r->has_old_values |= !*v->policy && pl_kv_name_kind(pl_span_str(v->name)) == PL_KV_ENTRY &&
                         pl_kv_entry_parse(r->reader, v) == PL_OK && r->reader->slots.n &&
                         strncmp(r->reader->path, r->mount, strlen(r->mount)) == 0;
}

/* Whether the policy has a KV key that the vaults do not deny to the caller. */
static bool may_use(struct pl_kv *kv, const struct pl_listing *l,
                    const struct pl_api_team_policy *policy)
{
    char prefix[PL_KV_PREFIX_SIZE];
    pl_kv_key_prefix(prefix, policy->name, policy->sha256);
    for (size_t i = 0; i < l->names; i++) {
        struct pl_hsm_key *key PL_CLEANUP(pl_hsm_key_cleanup) = NULL;
        const char *name = l->name[i]->name;
        if (l->name[i]->removed || strncmp(name, prefix, strlen(prefix)) != 0)
            continue;
        const enum pl_code code =
            pl_err_code(pl_kv_key_open(&key, kv, pl_span_str(name), policy->name));
        if (code != PL_E_DENIED && code != PL_E_RESTORE_LOST)
            return true;
    }
    return false;
}

/* Agents with keys of their own share mounts with the others, but no secret. */
static bool are_of_other_agents(const struct pl_kv *kv, const char *one, const char *other)
{
    const struct pl_roster *roster = pl_anchor_roster(kv->hsm->anchor);
    return pl_roster_is_agents_policy(roster, one) && pl_roster_is_agents_policy(roster, other) &&
           (pl_roster_policy_agent(roster, one) || pl_roster_policy_agent(roster, other));
}

/* The roster does not say whom its other policies name, but the secrets under them leave traces. */
static pl_err require_no_rival(struct pl_kv *kv, const char *mount, const char *usual)
{
    struct rivals r PL_CLEANUP(rivals_free) = {.listing = {.newer = note_old_values, .arg = &r},
                                               .mount = mount};
    PL_TRY(pl_kv_entry_new(&r.reader, kv->hsm, NULL, ""));
    const struct pl_register *reg = &r.reader->reg;
    const struct pl_roster *roster = pl_anchor_roster(reg->anchor);
    PL_TRY(pl_register_list(reg, &r.listing));
    if (!pl_sets_covered(reg, r.listing.mark.sets, r.listing.vaults))
        return pl_register_few(reg, r.listing.error, "a listing needs a majority");
    for (size_t i = 0; i < roster->approved.n; i++) {
        const struct pl_api_team_policy *other = &roster->approved.v[i];
        if (strcmp(other->name, usual) == 0 || strcmp(other->name, PL_ANNEX_POLICY) == 0 ||
            are_of_other_agents(kv, other->name, usual))
            continue;
        if (r.has_old_values)
            return pl_hsm_explain(PL_FAIL(TEAM_CONSENT),
                                  "the mount has secrets in the old format, whose policy may not "
                                  "be %s; give the approved policy's file",
                                  usual);
        if (may_use(kv, &r.listing, other))
            return pl_hsm_explain(
                PL_FAIL(TEAM_CONSENT),
                "your secrets may have the policy %s or %s; give the approved policy's file", usual,
                other->name);
    }
    pl_hsm_enter();
    return PL_OK;
}

/* ---- Choosing -------------------------------------------------------------------------------- */

/* A writer of any policy can have claimed the mount, so its record never decides who reads a value.
 */
static pl_err find(struct pl_hsm_result **out, struct pl_kv *kv, const char *path, bool for_values)
{
    struct pl_kv_entry *e PL_CLEANUP(pl_kv_entry_cleanup) = NULL;
    char text[TEXT_BYTES] = "";
    *out = NULL;
    pl_hsm_enter();
    PL_TRY(pl_kv_mount_entry(&e, kv, path));
    PL_TRY(pl_kv_entry_read(e));
    const bool writes_mount = e->mount.state && usable_as(kv, e->mount.policy);
    if (writes_mount && !for_values)
        return pl_result_deliver(out, pl_result_new(e->mount.policy, 0));
    const size_t found = try_caller(text, kv);
    const char *name = found == 1 ? usable_as(kv, pl_span_str(text)) : NULL;
    pl_hsm_enter();
    PL_REQUIRE(found || writes_mount || !e->mount.state, RECORD_WRITER);
    if (name && e->mount.state && strcmp(name, e->policy) != 0 &&
        !pl_kv_has_own_settings(kv, e->policy))
        return pl_hsm_explain(PL_FAIL(TEAM_CONSENT),
                              "the mount has the policy %s, which is not your usual one; give the "
                              "approved policy's file",
                              e->policy);
    if (!name)
        return pl_hsm_explain(PL_FAIL(TEAM_CONSENT),
                              "%s known to name you as a client; give the approved policy's file",
                              found ? "several KV policies are" : "no KV policy is");
    /* The mount's own path stands for a migration, which checks the policy of each value. */
    PL_TRY(for_values && strcmp(path, e->path) != 0 ? require_no_rival(kv, e->path, name) : PL_OK);
    return pl_result_deliver(out, pl_result_new(pl_span_str(text), 0));
}

pl_err pl_kv_find_policy(struct pl_hsm_result **out, struct pl_kv *kv, const char *path)
{
    return find(out, kv, path, true);
}

pl_err pl_kv_find_edit_policy(struct pl_hsm_result **out, struct pl_kv *kv, const char *path)
{
    return find(out, kv, path, false);
}

bool pl_kv_caller_is_administrator(const struct pl_kv *kv)
{
    const struct pl_roster_member *member = pl_anchor_member(kv->hsm->anchor, kv->hsm->app);
    return member && member->role == PL_API_ROLE_ADMIN;
}
