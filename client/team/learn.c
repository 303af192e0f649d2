/* Bringing a member's folder up to date from a team's state, without the vaults. */
#include "client/approvals/approval.h"
#include "client/approvals/roster_display.h"
#include "client/holds/holds.h"
#include "client/team/state.h"
#include "client/vault_list/chain.h"
#include "platform/input/input.h"
#include "policy/config.h"

#include <fnmatch.h>
#include <stdio.h>
#include <string.h>

enum { TEXT_BYTES = 64 * 1024 };

/* ---- The anchor ------------------------------------------------------------------------------ */

/* Until a folder has the instance id, its anchor has a key id of zeros, which names no key. */
struct anchor {
    struct pl_wr text;
    struct pl_parsed memory;
    struct pl_api_team_anchor m;
};

static void anchor_free(struct anchor *a)
{
    pl_wr_free(&a->text);
    pl_parsed_free(&a->memory);
}

static pl_err read_anchor(struct anchor *out, const char *folder)
{
    PL_TRY(pl_team_anchor_text(&out->text, folder));
    return pl_hsm_explain(
        pl_parse(&out->memory, PL_API_team_anchor, &out->m, pl_wr_span(&out->text)), "%s%s", folder,
        PL_TEAM_FILE);
}

static pl_err write_anchor(const char *folder, const struct pl_api_team_anchor *m)
{
    struct pl_wr text PL_CLEANUP(pl_wr_free) = pl_wr_heap(TEXT_BYTES);
    PL_TRY(pl_api_write_team_anchor(&text, m));
    pl_wr_u8(&text, '\n');
    PL_TRY(pl_wr_end(&text));
    return pl_folder_write_trusted(folder, PL_TEAM_FILE, pl_wr_span(&text));
}

static bool lacks_instance(const char *folder)
{
    struct anchor a PL_CLEANUP(anchor_free) = {0};
    return pl_team_is_folder(folder) && read_anchor(&a, folder) == PL_OK && a.m.has_key_id &&
           pl_span_zero(PL_ARR(a.m.key_id));
}

pl_err pl_team_require_instance(const char *folder)
{
    if (!lacks_instance(folder))
        return PL_OK;
    return pl_hsm_explain(PL_FAIL(TEAM_FOLDER),
                          "this folder was made from a backup, and lacks the team's instance id; "
                          "give `pleiad join` the restore file that a custodian has opened, or any "
                          "member's invitation");
}

pl_err pl_team_set_instance(const char *folder, const uint8_t instance[static 32])
{
    struct anchor a PL_CLEANUP(anchor_free) = {0};
    if (!lacks_instance(folder))
        return PL_OK;
    PL_TRY(read_anchor(&a, folder));
    a.m.has_key_id = false;
    a.m.has_instance_id = true;
    memcpy(a.m.instance_id, instance, sizeof(a.m.instance_id));
    return write_anchor(folder, &a.m);
}

static pl_err check_instance(const char *folder, const struct pl_team_state *s)
{
    struct anchor a PL_CLEANUP(anchor_free) = {0};
    PL_TRY(read_anchor(&a, folder));
    if (!s->has_instance || !a.m.has_instance_id ||
        pl_ct_eq(a.m.instance_id, s->instance, sizeof(s->instance)))
        return PL_OK;
    return pl_hsm_explain(
        PL_FAIL(TEAM_FOLDER),
        "it has another instance id than your folder, so one is false; " PL_INSTANCE_REMEDY);
}

/* ---- Histories ------------------------------------------------------------------------------- */

pl_err pl_chains_agree(const struct pl_chain *a, const struct pl_chain *b)
{
    struct pl_chain older PL_CLEANUP(pl_chain_free) = {0};
    const struct pl_chain *newer = pl_chain_rank(a) > pl_chain_rank(b) ? a : b;
    PL_TRY(pl_chain_copy(&older, newer == a ? b : a));
    for (size_t i = pl_chain_from(newer, pl_chain_head(&older)->m.serial); i < newer->n; i++) {
        const pl_err e = pl_chain_extend(&older, newer->roster[i]);
        PL_TRY(e == PL_OK || pl_err_code(e) == PL_E_NO_MEMORY ? e : PL_FAIL(ROSTER_FORK));
    }
    return PL_OK;
}

/* The state's rosters with that of its request, if the quorum has signed, since the vaults may then
 * have it. */
static pl_err signed_rosters(struct pl_vault_list **out, const struct pl_team_state *s)
{
    const struct pl_approval *request = s->info.request;
    return pl_team_list_extend(out, s->list,
                               request && !pl_team_missing(request, NULL)
                                   ? request->content->roster.next
                                   : pl_chain_head(&s->list->chain));
}

static pl_err read_own(struct pl_vault_list **out, const char *folder,
                       const struct pl_team_state *s)
{
    PL_TRY(pl_team_folder_list(out, s->crypto, folder));
    if (memcmp(pl_chain_head(&(*out)->chain)->team, s->info.team, sizeof(s->info.team)) != 0)
        return pl_hsm_explain(PL_FAIL(TEAM_FOLDER), "%s belongs to another team", folder);
    return PL_OK;
}

static pl_err check_history(const char *folder, const struct pl_team_state *s)
{
    struct pl_vault_list *own PL_CLEANUP(pl_vault_list_free) = NULL;
    struct pl_vault_list *other PL_CLEANUP(pl_vault_list_free) = NULL;
    PL_TRY(read_own(&own, folder, s));
    PL_TRY(check_instance(folder, s));
    PL_TRY(signed_rosters(&other, s));
    return pl_chains_agree(&own->chain, &other->chain);
}

pl_err pl_team_keep_rosters(const struct pl_team *team)
{
    return pl_hsm_explain(pl_team_list_save(team->anchor->list, team->app->crypto, team->folder),
                          "%s", team->folder);
}

/* ---- Documents ------------------------------------------------------------------------------- */

/* Empty unless the state has the configuration that this roster names. */
static struct pl_span find_config(const struct pl_team_state *s, const struct pl_roster *of)
{
    char name[PL_DOCUMENT_NAME_SIZE];
    pl_config_file_name(name, of);
    const struct pl_span config = pl_json_member(pl_state_find_file(s, name), "config");
    return config.n && pl_roster_names_config(of, s->crypto, config) ? config : (struct pl_span){0};
}

static pl_err offer_annex(const struct pl_team_state *s, struct pl_roster *to)
{
    char name[PL_DOCUMENT_NAME_SIZE];
    for (enum pl_annex_part part = 0; part < PL_ANNEX_PARTS; part++) {
        if (!pl_annex_lacks(to, part))
            continue;
        pl_annex_file_name(name, pl_annex_part_sha256(to, part));
        PL_TRY(pl_annex_offer(to, s->crypto, pl_state_find_file(s, name)));
    }
    return PL_OK;
}

static pl_err keep_documents(const char *folder, const struct pl_team_state *s,
                             struct pl_roster *of)
{
    struct pl_wr document PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_CONFIG_BYTES);
    const struct pl_span config = find_config(s, of);
    char name[PL_DOCUMENT_NAME_SIZE];
    pl_wr_str(&document, "{\"config\":");
    pl_wr_bytes(&document, config);
    pl_wr_str(&document, ",\"signatures\":[]}");
    PL_TRY(pl_wr_end(&document));
    pl_config_file_name(name, of);
    if (config.n && !pl_hsm_has_file(folder, name))
        PL_TRY(pl_folder_write_trusted(folder, name, pl_wr_span(&document)));
    PL_TRY(offer_annex(s, of));
    for (enum pl_annex_part part = 0; part < PL_ANNEX_PARTS; part++) {
        const struct pl_span text = pl_annex_part_text(of, part);
        if (!text.n || pl_annex_is_known(text))
            continue;
        pl_annex_file_name(name, pl_annex_part_sha256(of, part));
        PL_TRY(pl_folder_write_trusted(folder, name, text));
    }
    return PL_OK;
}

/* Whether a hold is in force is decided whenever the folder's holds are read. */
static void keep_holds(const char *folder, struct pl_crypto *c, struct pl_span lines)
{
    while (lines.n) {
        struct pl_hold *hold PL_CLEANUP(pl_hold_cleanup) = NULL;
        const uint8_t *end = memchr(lines.p, '\n', lines.n);
        const size_t n = end ? (size_t)(end - lines.p) + 1 : lines.n;
        if (pl_hold_load(&hold, c, pl_trimmed(pl_span(lines.p, n))) == PL_OK)
            pl_hold_keep(folder, hold);
        lines = pl_span_sub(lines, n, lines.n - n);
    }
}

/* ---- Roots of trust -------------------------------------------------------------------------- */

static struct pl_span word_of(struct pl_span object, const char *name)
{
    struct pl_span word = PL_LIT("");
    struct pl_json j;
    return pl_json_plain(pl_json_at(&j, object, name), &word) ? word : PL_LIT("");
}

static pl_err set_root(const char *folder, struct pl_span root, bool trusted)
{
    struct pl_wr pem PL_CLEANUP(pl_wr_free) = pl_wr_heap(TEXT_BYTES);
    const struct pl_span tee = word_of(root, "tee"), label = word_of(root, "label");
    char path[256] = "/authority/root.pem", file[PL_HSM_PATH_SIZE];
    uint8_t der[PL_CERT_MAX];
    struct pl_json j;
    size_t n = 0;
    if (!pl_span_is(word_of(root, "trust"), "dev"))
        (void)snprintf(path, sizeof(path), "/roots/%.*s/%.*s.pem", (int)tee.n, (const char *)tee.p,
                       (int)label.n, (const char *)label.p);
    pl_json_init(&j, pl_json_member(root, "cert"));
    PL_REQUIRE(pl_json_b64u(&j, der, sizeof(der), &n) && pl_folder_is_trusted_path(path),
               CONFIG_VALUE);
    PL_TRY(pl_hsm_join(file, folder, path));
    if (!trusted)
        return pl_hsm_explain(pl_remove_file(file), "%s", file);
    pl_wr_pem(&pem, pl_span(der, n), "CERTIFICATE");
    PL_TRY(pl_wr_end(&pem));
    return pl_folder_write_trusted(folder, path, pl_wr_span(&pem));
}

static pl_err set_roots(const char *folder, struct pl_span config, bool trusted)
{
    PL_EACH_ELEMENT(root, pl_json_member(config, "roots"))
        PL_TRY(set_root(folder, root.value, trusted));
    return PL_OK;
}

static struct pl_span newest_config(const struct pl_team_state *s)
{
    struct pl_span config = {0};
    for (size_t i = s->list->chain.n; !config.n && i-- > 0;)
        config = find_config(s, s->list->chain.roster[i]);
    return config;
}

/* The loose roots in a backup are only the word of whoever took it, whereas the quorum has signed
 * those of the configuration. Collateral is verified under a root when it is used. */
static pl_err trust_hardware(const char *folder, const struct pl_team_state *s)
{
    struct pl_state_file file;
    PL_TRY(set_roots(folder, newest_config(s), true));
    for (struct pl_rd files = pl_rd(pl_wr_span(&s->files)); pl_state_next_file(&file, &files);)
        if (pl_is_collateral_path(file.path))
            PL_TRY(pl_folder_write_trusted(folder, file.path, file.content));
    return PL_OK;
}

/* A folder that is still being made from such states takes the roots of each newer one instead. */
static pl_err renew_trust(const char *folder, const struct pl_team_state *s)
{
    struct pl_team_state *own PL_CLEANUP(pl_team_state_free) = NULL;
    if (!lacks_instance(folder) || !find_config(s, pl_chain_head(&s->list->chain)).n)
        return PL_OK;
    PL_TRY(pl_team_state_read(&own, folder, NULL));
    if (s->info.serial <= own->info.serial && pl_hsm_has_file(folder, "/configs"))
        return PL_OK;
    PL_TRY(set_roots(folder, newest_config(own), false));
    return trust_hardware(folder, s);
}

/* ---- The whole ------------------------------------------------------------------------------- */

static pl_err keep_files(const char *folder, const struct pl_team_state *s)
{
    struct pl_state_file file;
    for (size_t i = 0; i < s->list->chain.n; i++)
        PL_TRY(keep_documents(folder, s, s->list->chain.roster[i]));
    for (struct pl_rd files = pl_rd(pl_wr_span(&s->files)); pl_state_next_file(&file, &files);)
        if (fnmatch(PL_HOLDS_DIRECTORY "/*", file.path, 0) == 0)
            keep_holds(folder, s->crypto, file.content);
    return pl_hsm_explain(pl_team_list_save(s->list, s->crypto, folder), "%s", folder);
}

/* team.json comes last, since it makes the folder a team's. */
pl_err pl_team_state_learn(const char *folder, const struct pl_team_state *state)
{
    struct pl_api_team_anchor first = {.has_key_id = true};
    const bool is_new = !pl_team_is_folder(folder);
    pl_hsm_enter();
    if (is_new && pl_hsm_has_file(folder, "/owner.pem"))
        return pl_hsm_explain(PL_FAIL(TEAM_FOLDER), "%s is a sole owner's folder", folder);
    PL_TRY(is_new ? PL_OK : check_history(folder, state));
    PL_TRY(is_new ? trust_hardware(folder, state) : renew_trust(folder, state));
    PL_TRY(keep_files(folder, state));
    memcpy(first.team, state->info.team, sizeof(first.team));
    PL_TRY(is_new ? write_anchor(folder, &first) : PL_OK);
    return state->has_instance ? pl_team_set_instance(folder, state->instance) : PL_OK;
}

/* A member's folder has one hold in each file. */
static void tell_ended_holds(struct pl_wr *out, const struct pl_team_state *own,
                             const struct pl_roster *was, const struct pl_roster *is)
{
    struct pl_state_file file;
    size_t ended = 0;
    for (struct pl_rd files = pl_rd(pl_wr_span(&own->files)); pl_state_next_file(&file, &files);) {
        struct pl_hold *hold PL_CLEANUP(pl_hold_cleanup) = NULL;
        ended += pl_hold_load(&hold, own->crypto, pl_trimmed(file.content)) == PL_OK &&
                 pl_hold_check(hold, was) == PL_OK && pl_hold_check(hold, is) != PL_OK;
    }
    if (ended)
        pl_display_line(out,
                        "It may END %zu of the suspensions, freezes and retirements that your "
                        "folder knows. Check them with `pleiad status` afterwards.",
                        ended);
}

pl_err pl_team_state_compare(struct pl_wr *out, const struct pl_team_state *own,
                             const struct pl_team_state *other)
{
    struct pl_vault_list *list PL_CLEANUP(pl_vault_list_free) = NULL;
    PL_TRY(signed_rosters(&list, other));
    struct pl_roster *was = pl_chain_head(&own->list->chain), *is = pl_chain_head(&list->chain);
    PL_TRY(offer_annex(own, was));
    PL_TRY(offer_annex(own, is));
    PL_TRY(offer_annex(other, is));
    pl_display_line(out, "Going from your roster %llu (%.16s) to roster %llu (%.16s) does this:",
                    (unsigned long long)was->m.serial, pl_hex32(was->sha256).text,
                    (unsigned long long)is->m.serial, pl_hex32(is->sha256).text);
    PL_TRY(pl_roster_compare(out, own->crypto, was, is, false));
    if (pl_roster_has_annex(was) &&
        (!pl_roster_has_annex(is) || memcmp(was->annex_sha256, is->annex_sha256, 32) != 0))
        pl_display_line(out,
                        "Replace the suspensions, lists of builds and logins by that roster's.");
    tell_ended_holds(out, own, was, is);
    return pl_wr_end(out);
}

/* The rosters come last, so that an interrupted command still finds the fork. */
pl_err pl_team_state_abandon(const char *folder, const struct pl_team_state *state)
{
    struct pl_vault_list *own PL_CLEANUP(pl_vault_list_free) = NULL;
    struct anchor a PL_CLEANUP(anchor_free) = {0};
    char path[PL_HSM_PATH_SIZE];
    pl_hsm_enter();
    PL_TRY(read_own(&own, folder, state));
    (void)snprintf(path, sizeof(path), "/abandoned.%.16s.json",
                   pl_hex32(pl_chain_head(&own->chain)->sha256).text);
    PL_TRY(pl_folder_write_trusted(folder, path, pl_wr_span(&own->text)));
    PL_TRY(read_anchor(&a, folder));
    a.m.has_roster = false;
    PL_TRY(write_anchor(folder, &a.m));
    PL_TRY(pl_team_chain_path(path, folder, state->info.team));
    return pl_hsm_explain(pl_chain_file_write(path, state->list), "%s", path);
}
