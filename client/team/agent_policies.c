/* The texts of the agents' approved policies, in a folder and in the memos of templates. Anybody
 * may have written either, so a text counts only if it has the digest that a roster names. */
#include "private/agent_policies.h"
#include "client/vault_list/agents.h"
#include "client/approvals/approval.h"
#include "client/holds/holds.h"
#include "client/records/kinds/template.h"
#include "client/team/team.h"
#include "platform/input/input.h"
#include "policy/change.h"

#include <stdio.h>
#include <string.h>

enum { TEXT_BYTES = 2 * PL_POLICY_BYTES };

/* NULL if the roster approves no such policy. */
static const uint8_t *digest_in(const struct pl_roster *r, const char *name)
{
    for (size_t i = 0; r && i < r->approved.n; i++)
        if (strcmp(r->approved.v[i].name, name) == 0)
            return r->approved.v[i].sha256;
    return NULL;
}

/* The name of approved policy i if it is the first of that name, and is for agents; or NULL. */
static const char *agents_policy_at(const struct pl_roster *r, size_t i)
{
    const struct pl_api_team_policy *p = &r->approved.v[i];
    const bool counts =
        pl_roster_is_agents_policy(r, p->name) && digest_in(r, p->name) == p->sha256;
    return counts ? p->name : NULL;
}

const char *pl_team_keys_owner(const struct pl_team *team, const char *member)
{
    const struct pl_roster *roster = pl_anchor_roster(team->anchor);
    return pl_roster_keys_owner(roster, pl_roster_named(roster, pl_span_str(member)));
}

bool pl_team_is_agents_group(const struct pl_team *team, const char *group)
{
    return pl_roster_is_agents_group(pl_anchor_roster(team->anchor), group);
}

/* ---- The folder ------------------------------------------------------------------------------ */

static pl_err copy_path(char out[static PL_HSM_PATH_SIZE], const char *folder,
                        const uint8_t digest[static 32])
{
    char name[sizeof("/policy..json") + 16];
    (void)snprintf(name, sizeof(name), "/policy.%.16s.json", pl_hex32(digest).text);
    return pl_hsm_join(out, folder, name);
}

static pl_err keep_copy(const char *folder, const uint8_t digest[static 32], struct pl_span text)
{
    char path[PL_HSM_PATH_SIZE];
    PL_TRY(copy_path(path, folder, digest));
    return pl_hsm_explain(pl_file_write(path, text, 0644, PL_FILE_REPLACE), "%s", path);
}

/* Free *out in any case. */
static bool read_copy(struct pl_wr *out, struct pl_crypto *c, const char *folder,
                      const uint8_t digest[static 32])
{
    char path[PL_HSM_PATH_SIZE];
    *out = pl_wr_heap(TEXT_BYTES);
    return folder && copy_path(path, folder, digest) == PL_OK &&
           pl_file_read(out, path, TEXT_BYTES) == PL_OK &&
           pl_template_has_digest(c, pl_wr_span(out), digest);
}

/* The file policies/NAME.json, from which the folder's user has requested the approval. */
static bool read_original(struct pl_wr *out, const struct pl_team *team, const char *name,
                          const uint8_t digest[static 32])
{
    struct pl_wr file PL_CLEANUP(pl_wr_free) = {0};
    char path[PL_HSM_PATH_SIZE + 32];
    (void)snprintf(path, sizeof(path), "%s/policies/%s.json", team->folder, name);
    pl_wr_free(out);
    *out = pl_wr_heap(TEXT_BYTES);
    return pl_file_there(path) && pl_input_read_document(&file, path, TEXT_BYTES) == PL_OK &&
           pl_team_fill(out, pl_wr_span(&file), team->info.id) == PL_OK &&
           pl_template_has_digest(team->app->crypto, pl_wr_span(out), digest);
}

/* ---- The records ----------------------------------------------------------------------------- */

static pl_err missing(const char *name)
{
    return pl_hsm_explain(PL_FAIL(NAME_UNKNOWN),
                          "the team's records lack the approved policy %s; an administrator who "
                          "has it as policies/%s.json in their folder adds it by repeating `pleiad "
                          "team add` for an agent",
                          name, name);
}

/* With an empty text it only checks that the records have the policy. */
static pl_err store(struct pl_hsm *hsm, const char *name, const uint8_t digest[static 32],
                    struct pl_span text)
{
    struct pl_register reg PL_CLEANUP(pl_register_close) = {0};
    struct pl_cell cell PL_CLEANUP(pl_cell_free) = {0};
    struct pl_template_memo stored;
    PL_TRY(pl_register_open(&reg, hsm, 0));
    if (text.n)
        return pl_template_memo_keep(&reg, text);
    PL_TRY(pl_template_memo_read(&stored, &reg, &cell, digest));
    return stored.policy.n ? PL_OK : missing(name);
}

pl_err pl_repair_agent_policies(struct pl_hsm *hsm)
{
    struct pl_crypto *c PL_CLEANUP(pl_crypto_cleanup) = NULL;
    const struct pl_anchor *anchor = hsm->anchor;
    const struct pl_roster *roster = pl_anchor_roster(anchor);
    if (!pl_anchor_is_administrator(anchor, hsm->app))
        return PL_OK;
    PL_TRY(pl_crypto_new(&c));
    for (size_t i = 0; i < roster->approved.n; i++) {
        struct pl_wr text PL_CLEANUP(pl_wr_free) = {0};
        const char *name = agents_policy_at(roster, i);
        const uint8_t *digest = roster->approved.v[i].sha256;
        if (name && read_copy(&text, c, hsm->folder, digest))
            PL_TRY(store(hsm, name, digest, pl_wr_span(&text)));
    }
    return PL_OK;
}

/* ---- Sharing and fetching -------------------------------------------------------------------- */

/* Opens *hsm when it is first needed. */
static pl_err share(struct pl_hsm **hsm, const struct pl_team *team, const char *name,
                    const uint8_t digest[static 32], struct pl_span text)
{
    PL_TRY(text.n ? keep_copy(team->folder, digest, text) : PL_OK);
    if (!pl_anchor_roster(team->anchor)->m.vaults.n)
        return PL_OK;
    if (!*hsm)
        PL_TRY(pl_hsm_open(hsm, &PL_HSM_CONFIG(.folder = team->folder, .as_owner = true)));
    return store(*hsm, name, digest, text);
}

static pl_err share_requested(struct pl_hsm **hsm, const struct pl_team *team, const char *name,
                              const struct pl_roster_request *r)
{
    const uint8_t *digest = digest_in(r->next, name);
    for (size_t i = 0; digest && i < r->m.policies.n; i++)
        if (pl_template_has_digest(team->app->crypto, r->m.policies.v[i], digest))
            return share(hsm, team, name, digest, r->m.policies.v[i]);
    return PL_OK;
}

static pl_err share_approved(struct pl_hsm **hsm, const struct pl_team *team, const char *name)
{
    struct pl_wr text PL_CLEANUP(pl_wr_free) = {0};
    const uint8_t *digest = digest_in(pl_anchor_roster(team->anchor), name);
    if (!digest)
        return PL_OK;
    const bool found = read_copy(&text, team->app->crypto, team->folder, digest) ||
                       read_original(&text, team, name, digest);
    return share(hsm, team, name, digest, found ? pl_wr_span(&text) : pl_span(NULL, 0));
}

/* It goes on after a failure, so that the folder gets a copy of each. */
pl_err pl_team_share_policies(const struct pl_team *team, const struct pl_approval *request)
{
    struct pl_hsm *hsm PL_CLEANUP(pl_hsm_cleanup) = NULL;
    struct pl_failure failure = {.error = PL_OK};
    const struct pl_roster *roster =
        request ? request->content->roster.next : pl_anchor_roster(team->anchor);
    for (size_t i = 0; roster && i < roster->approved.n; i++) {
        const char *name = agents_policy_at(roster, i);
        if (!name)
            continue;
        pl_hsm_enter();
        const pl_err e = request ? share_requested(&hsm, team, name, &request->content->roster)
                                 : share_approved(&hsm, team, name);
        if (e != PL_OK)
            pl_failure_keep(&failure, e);
    }
    return pl_failure_restore(&failure);
}

pl_err pl_hsm_check_member(const struct pl_hsm *hsm)
{
    pl_hsm_enter();
    PL_REQUIRE(pl_anchor_member(hsm->anchor, hsm->app), TEAM_MEMBER);
    return PL_OK;
}

pl_err pl_hsm_check_standing(struct pl_hsm *hsm, unsigned deadline_ms)
{
    struct pl_hold_set set PL_CLEANUP(pl_hold_set_free) = {0};
    pl_hsm_enter();
    (void)!pl_hsm_holds_within(&set, hsm, deadline_ms, false); /* the set has what is known */
    const struct pl_roster_member *self = pl_anchor_member(hsm->anchor, hsm->app);
    PL_REQUIRE(self, TEAM_MEMBER);
    PL_REQUIRE(!pl_hold_set_suspension(&set, self->name), SUSPENDED);
    for (size_t i = 0; i < set.n; i++)
        PL_REQUIRE(set.at[i]->m.subject != PL_API_HOLD_EVERYTHING, SUSPENDED);
    return PL_OK;
}

/* The copy lets an agent start while the vaults are down. A folder that cannot be written is no
 * error. */
pl_err pl_hsm_approved_policy(struct pl_hsm *hsm, const char *kind, struct pl_hsm_result **out)
{
    char own[2 * PL_POLICY_NAME + 2];
    const char *name = kind;
    struct pl_register reg PL_CLEANUP(pl_register_close) = {0};
    struct pl_cell cell PL_CLEANUP(pl_cell_free) = {0};
    struct pl_wr copy PL_CLEANUP(pl_wr_free) = {0};
    struct pl_template_memo memo;
    *out = NULL;
    pl_hsm_enter();
    PL_TRY(pl_register_open(&reg, hsm, 0));
    const struct pl_roster *roster = pl_anchor_roster(reg.anchor);
    const char *owner = pl_roster_keys_owner(roster, pl_anchor_member(reg.anchor, hsm->app));
    if (owner && strcmp(owner, PL_FIRST_AGENTS) != 0) {
        (void)snprintf(own, sizeof(own), PL_OWN_POLICY, kind, owner);
        name = own;
    }
    const uint8_t *digest = digest_in(roster, name);
    if (!digest)
        return pl_hsm_explain(PL_FAIL(NAME_UNKNOWN),
                              "the team has not approved a policy named %s; it approves one when "
                              "it adds an agent",
                              name);
    if (read_copy(&copy, reg.crypto, hsm->folder, digest))
        return pl_result_of(out, &copy, 0);
    PL_TRY(pl_template_memo_read(&memo, &reg, &cell, digest));
    PL_TRY(memo.policy.n ? PL_OK : missing(name));
    if (hsm->folder)
        (void)!keep_copy(hsm->folder, digest, memo.policy);
    return pl_result_deliver(out, pl_result_new(memo.policy, 0));
}
