#include "tools/team/adopt.h"
#include "platform/platform.h"
#include "private/cleanup.h"
#include "platform/failure.h"
#include "policy/change.h"
#include "private/policy.h"
#include "private/upgrade.h"
#include "tools/constellation/vault_list.h"
#include "tools/cli/each_key.h"
#include "tools/seats.h"
#include "tools/proc.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#define OWNER_FOLDER "former-owner"

static bool has_file(const struct tool_home *h, const char *name)
{
    char path[PATH_MAX];
    tool_path(path, h, "%s", name);
    return tool_exists(path);
}

/* ---- Before anything changes ----------------------------------------------------------------- */

static int check_vault(struct tool *t, struct pl_app *app, const struct pl_anchor *anchor,
                       const struct pl_place *place)
{
    struct pl_answer answer PL_CLEANUP(pl_answer_free) = {0};
    const struct pl_call_order order = {
        .place = place, .anchor = anchor, .method = "GET", .path = "/v1/team/rosters/1"};
    const pl_err e = pl_vault_call(app, &order, &answer, NULL);
    if (pl_err_code(e) == PL_E_ROSTER_NONE)
        return -1;
    if (e == PL_OK)
        return tool_fail_with(t, place->endpoint, PL_FAIL(TEAM_FOLDER),
                              "a team has adopted this vault already; ask it for an invitation");
    return tool_fail_with(t, place->endpoint, e, "every vault must serve during an adoption");
}

static int check_vaults(struct tool *t, const struct tool_home *h)
{
    struct pl_app *app PL_CLEANUP(tool_app_close) = NULL;
    struct pl_anchor *anchor PL_CLEANUP(pl_anchor_cleanup) = NULL;
    struct pl_place place[PL_VAULTS_MAX];
    size_t n = 0;
    pl_err e = pl_hsm_folder_vaults(place, &n, h->dir);
    if (e == PL_OK)
        e = tool_sole_owner(&app, h);
    if (e == PL_OK)
        e = pl_hsm_folder_anchor(&anchor, app, h->dir);
    int code = e == PL_OK ? -1 : tool_app_fail(t, app, h->dir, e);
    for (size_t i = 0; code < 0 && i < n; i++)
        code = check_vault(t, app, anchor, &place[i]);
    return code;
}

int adopt_prepare(struct tool *t, const struct tool_home *h, struct pl_team_spec *spec,
                  uint8_t owner[static PL_PUBLIC_KEY_SPKI_MAX])
{
    char path[PATH_MAX];
    if (!tool_has_owner_key(h) || !has_file(h, "operator.pem") || !has_file(h, "config.json") ||
        !(tool_is_development(h) || has_file(h, "constellation.json")))
        return tool_usage(t,
                          "%s cannot be adopted: that needs owner.pem, operator.pem, and vaults "
                          "that `pleiad constellation` or `pleiad dev up` has set up",
                          h->dir);
    if (has_file(h, "constellation.next.json"))
        return tool_fail(t, h->dir, PL_FAIL(CONSTELLATION_PENDING));
    tool_path(path, h, "owner.pem");
    const pl_err e = pl_public_key_read(owner, &spec->adopted.n, path);
    spec->adopted.p = owner;
    return e == PL_OK ? check_vaults(t, h) : tool_fail(t, path, e);
}

/* ---- The vaults ------------------------------------------------------------------------------ */

/* `dev up` does steps 2 and 3 in a team's folder. */
static int restart_development_vaults(struct tool *t, const struct tool_home *h)
{
    char self[PATH_MAX], log[PATH_MAX];
    const char *const argv[] = {self, "dev", "up", "--dir", h->dir, NULL};
    tool_path(log, h, "log/adoption.log");
    pl_err e = tool_program(self, "pleiad");
    if (e == PL_OK)
        e = tool_proc_wait(argv, NULL, log);
    return e == PL_OK ? -1
                      : tool_fail_with(t, log, e,
                                       "the vaults did not restart; run `pleiad dev up`, and then "
                                       "this command again");
}

/* A sole owner's folder of links, for the keys that the owner keeps. */
static pl_err keep_owners_folder(const struct tool_home *h)
{
    static const char *const names[] = {"owner.pem", "instance",   "vault-list.json", "keys",
                                        "roots",     "collateral", "authority"};
    char path[PATH_MAX], target[32];
    tool_path(path, h, OWNER_FOLDER);
    if (mkdir(path, 0700) != 0 && errno != EEXIST)
        return pl_file_err(errno);
    for (size_t i = 0; i < sizeof(names) / sizeof(*names); i++) {
        tool_path(path, h, OWNER_FOLDER "/%s", names[i]);
        snprintf(target, sizeof(target), "../%s", names[i]);
        if (has_file(h, names[i]) && symlink(target, path) != 0 && errno != EEXIST)
            return pl_file_err(errno);
    }
    return PL_OK;
}

static int adopt_vaults(struct tool *t, struct tool_team *team)
{
    const struct tool_home h = team->h;
    int code = -1;
    if (has_file(&h, "constellation.json"))
        code = constellation_hand_to_team(t);
    else if (!tool_roster_field(team, "config").n)
        code = restart_development_vaults(t, &h);
    if (code >= 0)
        return code;
    tool_team_close(team);
    pl_err e = keep_owners_folder(&h);
    if (e == PL_OK)
        e = tool_team_open(team, &h);
    return e == PL_OK ? tool_team_apply(t, team, NULL) : tool_use_fail(t, h.dir, e);
}

/* ---- The keys -------------------------------------------------------------------------------- */

struct keys {
    struct adoption adoption;
    struct pl_crypto *crypto;
    struct pl_app *owner;
    struct pl_hsm *as_member;
};

static bool is_teams(const struct keys *k, struct pl_bytes policy)
{
    const struct pl_span owners =
        pl_json_member(pl_json_member(tool_span(policy), "principals"), "owner");
    return owners.n && memmem(owners.p, owners.n, k->adoption.team, strlen(k->adoption.team));
}

/* The former owner can no longer read an adopted policy, so the member looks. */
static bool is_adopted(const struct keys *k, const char *name)
{
    struct pl_admin *admin PL_CLEANUP(pl_admin_cleanup) = NULL;
    const struct pl_admin_vault *v;
    bool all =
        pl_admin_open(&admin, k->as_member, name) == PL_OK && pl_admin_read_policy(admin) == PL_OK;
    for (size_t i = 0; all && (v = pl_admin_vault_at(admin, i)); i++)
        all = is_teams(k, v->policy);
    return all;
}

struct target {
    struct pl_wr policy;
    char owner[32];
    uint8_t digest[32]; /* without the salt and the owner's key */
};

static void target_free(struct target *t) { pl_wr_free(&t->policy); }

static pl_err target_at(struct target *out, const struct pl_admin *admin, size_t i,
                        const struct keys *k, enum adoption_step step)
{
    uint8_t key[PL_ID_BYTES];
    char hex[65];
    target_free(out);
    PL_TRY(pl_app_owner_sha256(key, k->owner, pl_admin_key(admin)->vault[i].place.vault_id));
    pl_hex(hex, PL_ARR(key));
    PL_TRY(adopted_policy(&out->policy, out->owner, tool_span(pl_admin_vault_at(admin, i)->policy),
                          hex, &k->adoption, step));
    return pl_policy_common(k->crypto, out->digest, pl_wr_span(&out->policy));
}

/* Every policy that the owner still has must lead to the same one, or that of a lagging vault could
 * spread. In the second step the member connects, and so consents for the team. */
static pl_err change(struct pl_admin *admin, const struct keys *k, enum adoption_step step)
{
    struct target t PL_CLEANUP(target_free) = {0};
    const struct pl_admin_vault *v;
    uint8_t first[32];
    size_t found = 0, due = 0;
    PL_TRY(pl_admin_read_policy(admin));
    for (size_t i = 0; (v = pl_admin_vault_at(admin, i)); i++) {
        if (!v->policy.n || is_teams(k, v->policy))
            continue;
        PL_TRY(target_at(&t, admin, i, k, step));
        PL_REQUIRE(!found++ || memcmp(first, t.digest, sizeof(first)) == 0, POLICY_VERSION);
        memcpy(first, t.digest, sizeof(first));
        due += !pl_span_eq(pl_wr_span(&t.policy), tool_span(v->policy));
    }
    if (!due)
        return found ? PL_OK : PL_FAIL(KEYS_SOME);
    PL_TRY(pl_admin_plan_policy(admin, &(struct pl_policy_spec){.policy = {t.policy.p, t.policy.n},
                                                                .owner_name = t.owner}));
    return pl_admin_apply(admin, &(struct pl_admin_options){.client_key = step == ADOPT_OWNER});
}

/* The owner could not see that the vaults of an earlier run have the change too. */
static void record_as_finished(const struct keys *k, const char *name)
{
    struct pl_admin *admin PL_CLEANUP(pl_admin_cleanup) = NULL;
    if (pl_admin_open(&admin, k->as_member, name) == PL_OK &&
        pl_admin_plan_policy(admin, &(struct pl_policy_spec){.seen = NULL}) == PL_OK)
        (void)!pl_admin_apply(admin, NULL);
}

static bool is_at_owners(const struct pl_key_health *key)
{
    for (size_t i = 0; i < key->holders; i++)
        if (*pl_health_holder(key, i)->state)
            return true;
    return false;
}

static pl_err adopt_key(struct tool_each *e, struct tool_each_key *key, struct pl_admin *admin,
                        void *arg)
{
    const struct keys *k = arg;
    if (!is_at_owners(key->health) && is_adopted(k, key->health->name))
        return tool_each_set(e, key, TOOL_KEY_ALREADY, "");
    pl_err why = change(admin, k, ADOPT_PREPARE);
    if (pl_err_code(why) == PL_E_TEAM_CHANGE)
        return tool_each_set(e, key, TOOL_KEY_SKIPPED,
                             "the policy lets nobody change principals.owner");
    if (why == PL_OK)
        why = change(admin, k, ADOPT_OWNER);
    if (why != PL_OK) {
        PL_TRY(is_adopted(k, key->health->name) ? PL_OK : why);
        record_as_finished(k, key->health->name);
    }
    return tool_each_set(e, key, TOOL_KEY_CHANGED, "");
}

static pl_err connect_twice(struct tool_each *e, struct keys *k, const struct tool_home *h)
{
    char owner[PATH_MAX], member[PL_HSM_PATH_SIZE];
    const struct pl_app_config both = {.owner_key = owner, .client_key = member};
    struct pl_hsm_config config =
        PL_HSM_CONFIG(.folder = h->dir, .as_owner = true, .connections = 1, .give_up = e->give_up,
                      .give_up_arg = e);
    tool_path(owner, h, "owner.pem");
    PL_TRY(pl_folder_key_name(member, h->dir));
    PL_TRY(pl_crypto_new(&k->crypto));
    PL_TRY(tool_sole_owner(&k->owner, h));
    PL_TRY(pl_hsm_open(&k->as_member, &config));
    config.app = &both;
    return pl_hsm_open(&e->hsm, &config);
}

static void keys_end(struct keys *k)
{
    pl_hsm_close(k->as_member);
    tool_app_close(&k->owner);
    pl_crypto_free(k->crypto);
}

static void advise(const struct tool_each *e, const struct tool_home *h)
{
    tool_note(e->t,
              "an application whose descriptor predates a hand-over now needs the current one from "
              "%s/keys, or the team's anchor",
              h->dir);
    tool_note(e->t, "operator.pem has no use any more. Keep owner.pem until every application has "
                    "an anchor from `pleiad team anchor`, and no key is left that it owns; then "
                    "destroy every copy of it");
    tool_note(e->t, "%s stay with owner.pem: administer them with --dir %s/" OWNER_FOLDER,
              tool_each_count(e, TOOL_KEY_SKIPPED)
                  ? "the skipped keys, and those whose descriptors are elsewhere,"
                  : "keys whose descriptors are elsewhere",
              h->dir);
}

static int adopt_keys(struct tool *t, const struct tool_team *team)
{
    struct keys k PL_CLEANUP(keys_end) = {0};
    struct tool_each e PL_CLEANUP(tool_each_end) = {0};
    uint8_t digest[32];
    tool_each_init(&e, t);
    pl_err why = pl_team_require_protected(team->team);
    if (why == PL_OK)
        why = tool_key_digest(digest, team->h.dir);
    if (why == PL_OK)
        why = connect_twice(&e, &k, &team->h);
    if (why != PL_OK)
        return tool_use_fail(t, team->h.dir, why);
    pl_hex(k.adoption.team, PL_ARR(pl_team_about(team->team)->id));
    k.adoption.member = pl_team_member(team->team, digest);
    if (!k.adoption.member)
        return tool_fail(t, team->h.dir, PL_FAIL(TEAM_MEMBER));
    int code = tool_each_list(&e, 0);
    if (code >= 0)
        return code;
    tool_each_run(&e, "adopting keys", TOOL_KEY_OPEN, adopt_key, &k);
    code = tool_each_finish(&e, "adopted");
    why = pl_hsm_sync(k.as_member, NULL);
    if (why != PL_OK)
        return tool_use_fail(t, "the team's records", why);
    if (code == TOOL_DONE)
        advise(&e, &team->h);
    else if (pl_team_about(team->team)->quorum > 1)
        tool_note(t, "a key is adopted only while the team's quorum is 1");
    return code;
}

int adopt(struct tool *t, const struct tool_home *h)
{
    struct tool_team team PL_CLEANUP(tool_team_close) = {0};
    int code = tool_team_begin(t, &team);
    if (code < 0 && !(tool_roster_field(&team, "adopted").n && tool_has_owner_key(h)))
        return tool_usage(t, "%s is a team's folder, and has no sole owner to adopt", h->dir);
    if (code < 0)
        code = adopt_vaults(t, &team);
    if (code >= 0)
        return code;
    tool_team_fill_vaults(t, h);
    return adopt_keys(t, &team);
}
