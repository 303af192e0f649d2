/* A chain of rosters in the form of a vault list, so that whatever finds vaults serves teams too.
 */
#include "client/vault_list/chain.h"
#include "platform/input/input.h"
#include "policy/backup/unlock.h"
#include "policy/team/annex.h"
#include "policy/team/closing.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

const struct pl_roster *pl_anchor_hosts(const struct pl_anchor *a)
{
    return a->list ? pl_chain_head(&a->list->chain) : NULL;
}

const struct pl_roster *pl_anchor_roster(const struct pl_anchor *a)
{
    return a->customer ? NULL : pl_anchor_hosts(a);
}

const struct pl_roster_member *pl_anchor_member(const struct pl_anchor *a, const struct pl_app *app)
{
    return app->own_key ? pl_roster_by_key(pl_anchor_roster(a), app->spki_sha256) : NULL;
}

bool pl_anchor_is_administrator(const struct pl_anchor *a, const struct pl_app *app)
{
    const struct pl_roster_member *member = pl_anchor_member(a, app);
    return member && member->admin_bit;
}

bool pl_manages(const struct pl_anchor *a, const struct pl_app *app)
{
    if (!a->team)
        return app->owner != NULL;
    const struct pl_roster_member *member = pl_anchor_member(a, app);
    return pl_member_creates(member) || pl_member_maintains(member);
}

static pl_err derive(struct pl_vault_list *list)
{
    const struct pl_roster *r = pl_chain_head(&list->chain);
    PL_REQUIRE(r, ROSTER_NONE);
    struct pl_api_listed_vault *vault = calloc(r->m.vaults.n + 1, sizeof(*vault));
    list->scratch = vault;
    PL_REQUIRE(vault, NO_MEMORY);
    for (size_t i = 0; i < r->m.vaults.n; i++) {
        vault[i].endpoint = r->m.vaults.v[i].endpoint;
        memcpy(vault[i].owner, r->team, sizeof(r->team));
        memcpy(vault[i].vault_id, r->m.vaults.v[i].vault_id, PL_ID_BYTES);
    }
    list->m = (struct pl_api_vault_list){.quorum = (r->m.vaults.n + 1) / 2,
                                         .serial = r->m.serial,
                                         .successors = {r->m.successors.v, r->m.successors.n},
                                         .vault_profiles = r->m.vault_profiles,
                                         .vaults = {vault, r->m.vaults.n}};
    list->text = pl_wr_heap(PL_CHAIN_BYTES);
    PL_TRY(pl_chain_write(&list->text, &list->chain, 0, SIZE_MAX));
    pl_wr_u8(&list->text, 0);
    PL_TRY(pl_wr_end(&list->text));
    list->text.n--;
    return PL_OK;
}

static pl_err begin(struct pl_vault_list **out, const struct pl_vault_list *known)
{
    *out = calloc(1, sizeof(**out));
    PL_REQUIRE(*out, NO_MEMORY);
    return known ? pl_chain_copy(&(*out)->chain, &known->chain) : PL_OK;
}

static pl_err finish(struct pl_vault_list **out, struct pl_vault_list **list)
{
    PL_TRY(derive(*list));
    *out = *list;
    *list = NULL;
    return PL_OK;
}

static pl_err add(struct pl_chain *chain, struct pl_crypto *c, const uint8_t *team,
                  struct pl_span text)
{
    struct pl_roster *r PL_CLEANUP(pl_roster_cleanup) = NULL;
    for (size_t i = 0; i < chain->n; i++)
        if (pl_span_eq(text, chain->roster[i]->text))
            return PL_OK;
    PL_TRY(pl_roster_load(&r, c, text, NULL));
    PL_REQUIRE(memcmp(r->team, team, sizeof(r->team)) == 0, ROSTER_TEAM);
    return chain->n && r->m.serial < pl_chain_head(chain)->m.serial ? PL_OK
                                                                    : pl_chain_extend(chain, r);
}

pl_err pl_team_list_read(struct pl_vault_list **out, struct pl_crypto *c,
                         const uint8_t team[static 32], const struct pl_vault_list *known,
                         struct pl_span text)
{
    struct pl_vault_list *list PL_CLEANUP(pl_vault_list_free) = NULL;
    struct pl_parsed parsed PL_CLEANUP(pl_parsed_free) = {0};
    struct pl_wr canonical PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_CHAIN_BYTES);
    struct pl_api_roster_chain m;
    *out = NULL;
    PL_REQUIRE(pl_jcs(&canonical, pl_without_bom(text)) == PL_OK &&
                   pl_parse(&parsed, PL_API_roster_chain, &m, pl_wr_span(&canonical)) == PL_OK,
               ROSTER_FORM);
    PL_TRY(begin(&list, known));
    for (size_t i = 0; i < m.rosters.n; i++)
        PL_TRY(add(&list->chain, c, team, m.rosters.v[i]));
    return finish(out, &list);
}

pl_err pl_team_list_extend(struct pl_vault_list **out, const struct pl_vault_list *known,
                           struct pl_roster *next)
{
    struct pl_vault_list *list PL_CLEANUP(pl_vault_list_free) = NULL;
    *out = NULL;
    PL_TRY(begin(&list, known));
    PL_TRY(pl_chain_extend(&list->chain, next));
    return finish(out, &list);
}

static uint64_t rank(uint64_t serial, const struct pl_chain *chain)
{
    return (2 * serial) - pl_chain_ends_closing(chain);
}

uint64_t pl_chain_rank(const struct pl_chain *chain)
{
    return rank(pl_chain_head(chain)->m.serial, chain);
}

uint64_t pl_list_rank(const struct pl_vault_list *list)
{
    return list ? rank(list->m.serial, &list->chain) : 0;
}

/* ---- Files ----------------------------------------------------------------------------------- */

pl_err pl_team_chain_path(char out[static PL_HSM_PATH_SIZE], const char *folder,
                          const uint8_t team[static 32])
{
    char name[48];
    snprintf(name, sizeof(name), "/rosters.%.16s.json", pl_hex32(team).text);
    return pl_hsm_join(out, folder, name);
}

#define CLOSING_SUFFIX ".closing"

/* Whether the second chain is the first one with further rosters. */
static bool continues(struct pl_span chain, struct pl_span longer)
{
    const size_t end = strlen("]}");
    return chain.n > end && longer.n > chain.n && memcmp(chain.p, longer.p, chain.n - end) == 0 &&
           longer.p[chain.n - end] == ',';
}

pl_err pl_chain_file_read(struct pl_wr *out, const char *path)
{
    struct pl_wr whole PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_CHAIN_BYTES);
    char closing[PL_HSM_PATH_SIZE];
    PL_TRY(pl_file_read(out, path, PL_CHAIN_BYTES));
    PL_TRY(pl_hsm_join(closing, path, CLOSING_SUFFIX));
    if (pl_file_there(closing))
        PL_TRY(pl_file_read(&whole, closing, PL_CHAIN_BYTES));
    if (continues(pl_wr_span(out), pl_wr_span(&whole))) {
        out->n = 0;
        pl_wr_bytes(out, pl_wr_span(&whole));
    }
    pl_input_text(out);
    return pl_wr_end(out);
}

pl_err pl_chain_file_write(const char *path, const struct pl_vault_list *list)
{
    struct pl_wr text PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_CHAIN_BYTES);
    struct pl_chain decided = list->chain;
    char closing[PL_HSM_PATH_SIZE];
    PL_TRY(pl_hsm_join(closing, path, CLOSING_SUFFIX));
    decided.n = pl_chain_decided(&list->chain);
    if (!pl_chain_ends_closing(&list->chain) || pl_roster_is_upgraded(decided.roster[0])) {
        PL_TRY(pl_file_write(path, pl_wr_span(&list->text), 0644, PL_FILE_REPLACE));
        (void)unlink(closing);
        return PL_OK;
    }
    PL_TRY(pl_chain_write(&text, &decided, 0, SIZE_MAX));
    PL_TRY(pl_file_write(closing, pl_wr_span(&list->text), 0644, PL_FILE_REPLACE));
    return pl_file_write(path, pl_wr_span(&text), 0644, PL_FILE_REPLACE);
}

pl_err pl_team_list_load(struct pl_vault_list **out, struct pl_crypto *c, const uint8_t *team,
                         const char *path)
{
    struct pl_wr text PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_CHAIN_BYTES);
    PL_TRY(pl_chain_file_read(&text, path));
    return pl_team_list_read(out, c, team, NULL, pl_wr_span(&text));
}

pl_err pl_team_list_save(const struct pl_vault_list *list, struct pl_crypto *c, const char *folder)
{
    struct pl_vault_list *stored PL_CLEANUP(pl_vault_list_free) = NULL;
    const uint8_t *team = pl_chain_head(&list->chain)->team;
    char path[PL_HSM_PATH_SIZE];
    PL_TRY(pl_team_chain_path(path, folder, team));
    if (pl_team_list_load(&stored, c, team, path) == PL_OK &&
        pl_list_rank(stored) >= pl_list_rank(list))
        return PL_OK;
    return pl_chain_file_write(path, list);
}

pl_err pl_team_anchor_text(struct pl_wr *out, const char *folder)
{
    struct pl_span trimmed;
    PL_TRY(pl_folder_read_line(&trimmed, out, folder, PL_TEAM_FILE));
    return pl_wr_end(out);
}

pl_err pl_team_folder_list(struct pl_vault_list **out, struct pl_crypto *c, const char *folder)
{
    struct pl_wr text PL_CLEANUP(pl_wr_free) = {0};
    struct pl_parsed parsed PL_CLEANUP(pl_parsed_free) = {0};
    struct pl_api_team_anchor m;
    char path[PL_HSM_PATH_SIZE];
    PL_TRY(pl_team_anchor_text(&text, folder));
    PL_TRY(pl_hsm_explain(pl_parse(&parsed, PL_API_team_anchor, &m, pl_wr_span(&text)), "%s%s",
                          folder, PL_TEAM_FILE));
    PL_TRY(pl_team_chain_path(path, folder, m.team));
    return pl_hsm_explain(pl_team_list_load(out, c, m.team, path), "%s", path);
}

unsigned pl_opened_by_peers(const struct pl_anchor *a, struct pl_crypto *c,
                            const uint8_t operator_id[static 32])
{
    const struct pl_roster *roster = a ? pl_anchor_roster(a) : NULL;
    if (!roster || !pl_team_unlocks(c, roster->team, operator_id))
        return 0;
    return pl_peer_quorum(roster->m.vaults.n);
}

const struct pl_api_team_custodian *pl_roster_custodian(const struct pl_api_roster *roster,
                                                        const char *fingerprint)
{
    for (size_t i = 0; i < roster->custodians.n; i++)
        if (strcmp(roster->custodians.v[i].fingerprint, fingerprint) == 0)
            return &roster->custodians.v[i];
    return NULL;
}

const struct pl_api_team_member *pl_roster_entry(const struct pl_roster *r, const char *name)
{
    const struct pl_roster_member *who = pl_roster_named(r, pl_span_str(name));
    return who ? &r->m.members.v[who - r->member] : NULL;
}

size_t pl_approved_find(struct pl_approved_policies all, const struct pl_api_team_policy *one)
{
    size_t i = 0;
    while (i < all.n && (strcmp(all.v[i].name, one->name) != 0 ||
                         memcmp(all.v[i].sha256, one->sha256, sizeof(one->sha256)) != 0))
        i++;
    return i;
}

size_t pl_approved_count(struct pl_approved_policies all, const char *name)
{
    size_t n = 0;
    for (size_t i = 0; i < all.n; i++)
        n += strcmp(all.v[i].name, name) == 0;
    return n;
}
