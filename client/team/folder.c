/* A member's folder: founding a team, inviting to it, and joining it. */
#include "attest/x509.h"
#include "client/holds/holds.h"
#include "client/team/state.h"
#include "platform/input/input.h"
#include "private/customers.h"
#include "private/founding.h"
#include "private/new_name.h"
#include "private/creation.h"

#include <stdlib.h>
#include <string.h>
#include <unistd.h>

enum { TEXT_BYTES = 64 * 1024 };

pl_err pl_folder_write_line(const char *folder, const char *name, struct pl_span text)
{
    struct pl_wr w PL_CLEANUP(pl_wr_free) = pl_wr_heap(TEXT_BYTES);
    char path[PL_HSM_PATH_SIZE];
    pl_wr_bytes(&w, text);
    pl_wr_u8(&w, '\n');
    PL_TRY(pl_wr_end(&w));
    PL_TRY(pl_hsm_join(path, folder, name));
    return pl_hsm_explain(pl_file_write(path, pl_wr_span(&w), 0600, PL_FILE_REPLACE), "%s", path);
}

pl_err pl_team_set_identity(const char *folder, const char *key_name)
{
    char path[PL_HSM_PATH_SIZE];
    pl_hsm_enter();
    if (key_name)
        return pl_folder_write_line(folder, "/identity", pl_span_str(key_name));
    PL_TRY(pl_hsm_join(path, folder, "/identity"));
    return pl_file_there(path) && unlink(path) != 0 ? PL_FAIL(FILE_KIND) : PL_OK;
}

/* ---- Founding -------------------------------------------------------------------------------- */

static pl_err first_roster(struct pl_roster **out, struct pl_crypto *c,
                           const struct pl_team_spec *s)
{
    struct pl_wr text PL_CLEANUP(pl_wr_free) = pl_wr_heap(TEXT_BYTES);
    struct pl_wr whole PL_CLEANUP(pl_wr_free) = pl_wr_heap(TEXT_BYTES);
    const struct pl_api_team_member admin = {
        .has_key = true, .key = pl_span_of(s->key), .name = s->member, .role = PL_API_ROLE_ADMIN};
    struct pl_api_team_policy annex = {.name = PL_ANNEX_POLICY};
    struct pl_api_roster m = {.has_adopted = s->adopted.n > 0,
                              .adopted = pl_span_of(s->adopted),
                              .members = {&admin, 1},
                              .name = s->name,
                              .new_basis = true,
                              .has_nonce = true,
                              .policies = {&annex, 1},
                              .quorum = 1,
                              .replicas = s->replicas ? s->replicas : PL_DEFAULT_REPLICAS,
                              .serial = 1,
                              .has_threshold = s->threshold > 1,
                              .threshold = s->threshold};
    struct pl_refusal why;
    PL_REQUIRE(s->name && s->member, CALL_ARGUMENT);
    if (!pl_is_policy_name(pl_span_str(s->member)))
        return pl_hsm_explain(PL_FAIL(ROSTER_FORM),
                              "the member's name is not a valid name: policies refer to it like a "
                              "login name, so use 1 to 31 of a-z A-Z 0-9 - _ .");
    PL_TRY(pl_check_new_name(s->member));
    PL_TRY(pl_annex_digest(c, annex.sha256, PL_LIT(PL_ANNEX_FIRST)));
    PL_TRY(pl_clock_wall(&m.date));
    PL_TRY(pl_entropy(m.nonce, sizeof(m.nonce)));
    if (pl_api_write_roster(&text, &m) != PL_OK)
        return pl_hsm_explain(PL_FAIL(ROSTER_FORM),
                              "a team's name has 1 to 63 bytes, a member's 1 "
                              "to 31, and a key has at most 16 replicas or members");
    PL_TRY(pl_api_write_signed_roster(&whole,
                                      &(struct pl_api_signed_roster){.roster = pl_wr_span(&text)}));
    const pl_err e = pl_roster_load(out, c, pl_wr_span(&whole), &why);
    return pl_hsm_explain(e, "%s", why.text);
}

/* Other changes depend on the team's id, which is the digest of this roster. */
static pl_err change_people(struct pl_team *team, const struct pl_team_change *given)
{
    struct pl_team_change c = PL_OR_DEFAULTS(given);
    if (c.policy_name || c.vaults || c.config.n || c.renew_custodian || c.restores)
        return pl_hsm_explain(PL_FAIL(CALL_ARGUMENT),
                              "a first roster has only people and defaults");
    return pl_team_change(team, &c);
}

/* Drafts the changes for a team that exists only in memory, and replaces *r by the result. */
static pl_err add_founders(struct pl_roster **r, struct pl_crypto *c, const struct pl_team_spec *s)
{
    struct pl_vault_list *list PL_CLEANUP(pl_vault_list_free) = NULL;
    PL_TRY(pl_team_list_extend(&list, NULL, *r));
    struct pl_team team = {.app = &(struct pl_app){.crypto = c},
                           .anchor = &(struct pl_anchor){.list = list}};
    pl_err e = PL_OK;
    for (size_t i = 0; e == PL_OK && i < s->changes; i++)
        e = change_people(&team, s->change[i]);
    if (e == PL_OK)
        e = pl_roster_draft_load(r, &team);
    pl_roster_draft_free(&team.draft);
    return e;
}

static pl_err choose_instance(uint8_t out[static 32], const char *folder)
{
    struct pl_wr text PL_CLEANUP(pl_wr_free) = {0};
    struct pl_span line;
    if (!pl_hsm_has_file(folder, "/instance"))
        return pl_entropy(out, 32);
    PL_TRY(pl_folder_read_line(&line, &text, folder, "/instance"));
    return pl_hsm_explain(pl_unhex(out, 32, line), "%s/instance", folder);
}

/* team.json comes last, since it makes the folder a team's. */
pl_err pl_team_create(const char *folder, const struct pl_team_spec *given)
{
    struct pl_crypto *c PL_CLEANUP(pl_crypto_cleanup) = NULL;
    struct pl_roster *r PL_CLEANUP(pl_roster_cleanup) = NULL;
    struct pl_vault_list *list PL_CLEANUP(pl_vault_list_free) = NULL;
    struct pl_wr text PL_CLEANUP(pl_wr_free) = pl_wr_heap(TEXT_BYTES);
    struct pl_api_team_anchor anchor = {.has_instance_id = true};
    struct pl_team_spec spec = PL_OR_DEFAULTS(given);
    pl_hsm_enter();
    if (pl_team_is_folder(folder))
        return pl_hsm_explain(PL_FAIL(TEAM_FOLDER), "%s belongs to a team already", folder);
    if (pl_customer_is_folder(folder))
        return pl_hsm_explain(PL_FAIL(TEAM_FOLDER), "%s is a customer's folder", folder);
    PL_TRY(spec.replicas ? PL_OK : pl_hsm_folder_number(&spec.replicas, folder, "/replicas"));
    PL_TRY(spec.threshold ? PL_OK : pl_hsm_folder_number(&spec.threshold, folder, "/threshold"));
    if (!spec.threshold)
        spec.threshold = PL_DEFAULT_THRESHOLD;
    PL_TRY(pl_crypto_new(&c));
    PL_TRY(first_roster(&r, c, &spec));
    PL_TRY(spec.changes ? add_founders(&r, c, &spec) : PL_OK);
    PL_ASSERT(r);
    PL_TRY(choose_instance(anchor.instance_id, folder));
    PL_TRY(pl_team_list_extend(&list, NULL, r));
    PL_TRY(pl_hsm_explain(pl_team_list_save(list, c, folder), "%s", folder));
    memcpy(anchor.team, r->team, sizeof(anchor.team));
    PL_TRY(pl_api_write_team_anchor(&text, &anchor));
    return pl_folder_write_line(folder, PL_TEAM_FILE, pl_wr_span(&text));
}

pl_err pl_team_set_hosts(const char *folder, const char *const *endpoint, size_t n)
{
    struct pl_wr before PL_CLEANUP(pl_wr_free) = {0};
    struct pl_wr after PL_CLEANUP(pl_wr_free) = pl_wr_heap(TEXT_BYTES);
    struct pl_parsed memory PL_CLEANUP(pl_parsed_free) = {0};
    struct pl_span source[PL_HOSTS_MAX];
    struct pl_api_team_anchor anchor;
    pl_hsm_enter();
    PL_REQUIRE(n <= PL_HOSTS_MAX, CALL_ARGUMENT);
    PL_TRY(pl_team_anchor_text(&before, folder));
    PL_TRY(pl_parse(&memory, PL_API_team_anchor, &anchor, pl_wr_span(&before)));
    for (size_t i = 0; i < n; i++)
        source[i] = pl_span_str(endpoint[i]);
    anchor.sources = (struct pl_spans){source, n};
    PL_TRY(pl_api_write_team_anchor(&after, &anchor));
    return pl_folder_write_line(folder, PL_TEAM_FILE, pl_wr_span(&after));
}

/* ---- Opening --------------------------------------------------------------------------------- */

pl_err pl_team_inform(struct pl_team *team)
{
    const struct pl_roster *r = pl_anchor_roster(team->anchor);
    team->info = (struct pl_team_info){.name = r->m.name,
                                       .serial = r->m.serial,
                                       .quorum = (unsigned)r->m.quorum,
                                       .confirmed = !team->anchor->unconfirmed,
                                       .roster = {r->statement.p, r->statement.n},
                                       .has_annex = pl_roster_has_annex(r)};
    memcpy(team->info.id, r->team, sizeof(r->team));
    memcpy(team->info.roster_sha256, r->sha256, sizeof(r->sha256));
    return pl_team_operator(team->app->crypto, team->info.operator_id, r->team);
}

static pl_err open_team(struct pl_team *team, const char *folder)
{
    if (!pl_team_is_folder(folder))
        return pl_hsm_explain(
            PL_FAIL(TEAM_FOLDER),
            "%s is not a team's folder; `pleiad team init` or `pleiad join` makes one", folder);
    PL_TRY(pl_hsm_join(team->folder, folder, ""));
    const pl_err e = pl_hsm_folder_anchor(&team->anchor, team->app, folder);
    PL_TRY(*team->app->detail ? pl_hsm_explain(e, "%s", team->app->detail) : e);
    PL_TRY(pl_team_keep_annexes(team));
    return pl_team_inform(team);
}

pl_err pl_team_open(struct pl_team **out, struct pl_app *app, const char *folder)
{
    struct pl_team *team PL_CLEANUP(pl_team_cleanup) = calloc(1, sizeof(*team));
    *out = NULL;
    pl_hsm_enter();
    PL_REQUIRE(team, NO_MEMORY);
    team->app = app;
    team->holds = calloc(1, sizeof(*team->holds));
    PL_REQUIRE(team->holds, NO_MEMORY);
    PL_TRY(open_team(team, folder));
    *out = team;
    team = NULL;
    return PL_OK;
}

void pl_team_close(struct pl_team *team)
{
    if (!team)
        return;
    pl_roster_draft_free(&team->draft);
    if (team->holds)
        pl_hold_set_free(team->holds);
    free(team->holds);
    pl_anchor_free(team->anchor);
    free(team);
}

const struct pl_team_info *pl_team_about(const struct pl_team *team) { return &team->info; }

const char *pl_team_member(const struct pl_team *team, const uint8_t spki_sha256[32])
{
    const struct pl_roster_member *who =
        pl_roster_by_key(pl_anchor_roster(team->anchor), spki_sha256);
    return who ? who->name : NULL;
}

/* ---- Invitations ----------------------------------------------------------------------------- */

pl_err pl_team_anchor(const struct pl_team *team, unsigned k, struct pl_hsm_result **out)
{
    struct pl_wr w PL_CLEANUP(pl_wr_free) = pl_wr_heap(TEXT_BYTES);
    *out = NULL;
    pl_hsm_enter();
    PL_TRY(pl_team_require_instance(team->folder));
    PL_TRY(pl_team_anchor_write(&w, team->anchor, k));
    return pl_result_of(out, &w, 0);
}

pl_err pl_invitation_put_file(void *arg, const char *relative, struct pl_span content)
{
    struct pl_wr *files = arg;
    pl_wr_str(files, files->n > 1 ? "," : "");
    return pl_api_write_invitation_file(
        files, &(struct pl_api_invitation_file){.content = content, .path = relative});
}

/* Before there are vaults, only the folder's own anchor says where they will be. */
static pl_err put_anchor(struct pl_wr *out, const struct pl_team *team)
{
    struct pl_wr own PL_CLEANUP(pl_wr_free) = {0};
    if (pl_anchor_roster(team->anchor)->m.vaults.n)
        return pl_team_anchor_write(out, team->anchor, team->anchor->k);
    PL_TRY(pl_team_anchor_text(&own, team->folder));
    return pl_jcs(out, pl_wr_span(&own));
}

pl_err pl_team_invite(const struct pl_team *team, struct pl_hsm_result **out)
{
    struct pl_wr w PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_INVITATION_BYTES);
    struct pl_wr files PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_INVITATION_BYTES);
    *out = NULL;
    pl_hsm_enter();
    PL_TRY(pl_folder_each_trusted(team->folder, pl_invitation_put_file, &files));
    pl_wr_str(&w, "{\"anchor\":");
    PL_TRY(put_anchor(&w, team));
    pl_wr_str(&w, ",\"chain\":");
    pl_wr_bytes(&w, pl_wr_span(&team->anchor->list->text));
    pl_wr_str(&w, ",\"files\":[");
    pl_wr_bytes(&w, pl_wr_span(&files));
    pl_wr_str(&w, "],\"typ\":\"pleiad-invitation-1\"}");
    return pl_result_of(out, &w, 0);
}

struct invitation {
    struct pl_wr text;
    struct pl_parsed memory, anchor_memory;
    struct pl_api_invitation m;
    struct pl_api_team_anchor anchor;
    struct pl_vault_list *known, *list;
};

static void invitation_free(struct invitation *i)
{
    pl_wr_free(&i->text);
    pl_parsed_free(&i->memory);
    pl_parsed_free(&i->anchor_memory);
    pl_vault_list_free(&i->known);
    pl_vault_list_free(&i->list);
}

static pl_err read_invitation(struct invitation *i, struct pl_bytes text)
{
    i->text = pl_wr_heap(PL_INVITATION_BYTES);
    pl_wr_bytes(&i->text, pl_span_of(text));
    pl_input_canonical(&i->text);
    if (pl_wr_end(&i->text) != PL_OK ||
        pl_parse(&i->memory, PL_API_invitation, &i->m, pl_wr_span(&i->text)) != PL_OK ||
        pl_parse(&i->anchor_memory, PL_API_team_anchor, &i->anchor, i->m.anchor) != PL_OK)
        return PL_FAIL(TEAM_INVITATION);
    for (size_t n = 0; n < i->m.files.n; n++)
        PL_REQUIRE(pl_folder_is_trusted_path(i->m.files.v[n].path), TEAM_INVITATION);
    return PL_OK;
}

/* When Intel's TCB info or AMD's CRL was issued; 0 for any other file. */
static int64_t issue_date(const char *name, struct pl_span content)
{
    struct pl_crl crl;
    struct pl_json j;
    int64_t issued_s = 0;
    if (strcmp(name, "/crl.der") == 0)
        return pl_crl_parse(&crl, content) == PL_OK ? crl.valid.from_s : 0;
    if (strcmp(name, "/tcb_info.json") != 0)
        return 0;
    pl_json_init(&j, pl_json_member_wide(pl_json_member_wide(content, "tcbInfo"), "issueDate"));
    return pl_json_time(&j, &issued_s) ? issued_s : 0;
}

static bool is_sibling(const char *file, const char *other)
{
    const size_t directory_n = (size_t)(strrchr(file, '/') - file) + 1;
    return strncmp(file, other, directory_n) == 0 && !strchr(other + directory_n, '/');
}

/* Marks the invitation's files of the collateral that the folder has renewed. The files of one
 * directory verify only together, so the date of the first that has one decides for all. */
static void find_outdated(bool *out, const char *folder, const struct pl_api_invitation_file *files,
                          size_t count)
{
    for (size_t n = count; n-- > 0;) {
        struct pl_wr own PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_INVITATION_BYTES);
        char path[PL_HSM_PATH_SIZE];
        const char *file = files[n].path, *name = strrchr(file, '/');
        if (!pl_is_collateral_path(file))
            continue;
        const int64_t issued_s = issue_date(name, files[n].content);
        if (!issued_s || pl_hsm_join(path, folder, file) != PL_OK ||
            pl_file_read(&own, path, own.max) != PL_OK)
            continue;
        const bool is_renewed = issue_date(name, pl_wr_span(&own)) > issued_s;
        for (size_t other = 0; other < count; other++)
            if (is_sibling(file, files[other].path))
                out[other] = is_renewed;
    }
}

pl_err pl_invitation_write_files(const char *folder, const struct pl_api_invitation_file *files,
                                 size_t count)
{
    bool *outdated PL_CLEANUP(pl_heap_cleanup) = calloc(count + 1, sizeof(*outdated));
    PL_REQUIRE(outdated, NO_MEMORY);
    find_outdated(outdated, folder, files, count);
    for (size_t n = 0; n < count; n++)
        if (!outdated[n])
            PL_TRY(pl_folder_write_trusted(folder, files[n].path, files[n].content));
    return PL_OK;
}

/* A folder that has the team already accepts only an invitation with the same history. */
pl_err pl_team_join(const char *folder, struct pl_bytes invitation)
{
    struct pl_crypto *c PL_CLEANUP(pl_crypto_cleanup) = NULL;
    struct invitation i PL_CLEANUP(invitation_free) = {0};
    pl_hsm_enter();
    PL_TRY(pl_crypto_new(&c));
    PL_TRY(read_invitation(&i, invitation));
    if (!pl_team_is_folder(folder) && pl_hsm_has_file(folder, "/owner.pem"))
        return pl_hsm_explain(PL_FAIL(TEAM_FOLDER), "%s is a sole owner's or a customer's folder",
                              folder);
    if (pl_team_is_folder(folder) && pl_team_folder_list(&i.known, c, folder) == PL_OK &&
        memcmp(pl_chain_head(&i.known->chain)->team, i.anchor.team, 32) != 0)
        return pl_hsm_explain(PL_FAIL(TEAM_FOLDER), "%s belongs to another team", folder);
    pl_hsm_enter();
    PL_TRY(pl_team_list_read(&i.list, c, i.anchor.team, NULL, i.m.chain));
    PL_TRY(i.known ? pl_chains_agree(&i.known->chain, &i.list->chain) : PL_OK);
    PL_TRY(pl_invitation_write_files(folder, i.m.files.v, i.m.files.n));
    PL_TRY(pl_hsm_explain(pl_team_list_save(i.list, c, folder), "%s", folder));
    return pl_folder_write_line(folder, PL_TEAM_FILE, i.m.anchor);
}
