/* The record of a team's constellation. No desk stores one: it follows from the roster, from the
 * configuration that the roster names, and from the evidence that the vaults show now. That of a
 * sole owner's development folder follows likewise from its vault list and config.json. */
#include "policy/config.h"
#include "tools/constellation/constellation.h"

#include <stdlib.h>
#include <string.h>

enum { LIST_BYTES = 1 << 20 };

static pl_err add_listed(struct constellation *c, const struct tool_vault *vault)
{
    PL_REQUIRE(c->r.members < MEMBERS_MAX, JSON_LENGTH);
    struct member *m = &c->r.member[c->r.members++];
    memcpy(m->endpoint, vault->endpoint, sizeof(m->endpoint));
    pl_err e = member_inspect(m, c->app, true);
    constellation_has_waited(c, e);
    if (e == PL_OK && strcmp(vault->id, m->id) != 0)
        e = PL_FAIL(VAULT_OTHER);
    if (e != PL_OK) {
        m->unseen = e;
        *m->evidence = '\0';
    }
    memcpy(m->id, vault->id, sizeof(m->id));
    m->listed = true;
    m->joins = member_has_root(m, NO_ROOT);
    c->pending |= c->team.team && !m->unseen && !member_has_root(m, c->r.root);
    return PL_OK;
}

static struct tool_vault vault_in(struct pl_span item)
{
    struct tool_vault vault = {0};
    tool_json_text(vault.endpoint, sizeof(vault.endpoint), item, "endpoint");
    tool_json_text(vault.id, sizeof(vault.id), item, "vault_id");
    return vault;
}

static pl_err read_vaults(struct constellation *c)
{
    struct pl_span item;
    struct pl_json j;
    pl_json_init(&j, tool_roster_field(&c->team, "vaults"));
    for (pl_json_array(&j); pl_json_item(&j) && pl_json_raw(&j, &item);) {
        const struct tool_vault vault = vault_in(item);
        PL_TRY(add_listed(c, &vault));
    }
    return pl_json_end(&j);
}

static struct pl_span list_field(const struct pl_wr *list, const char *name)
{
    return pl_json_member(pl_json_member(pl_wr_span(list), "statement"), name);
}

struct pl_span derive_profiles(const struct constellation *c)
{
    return c->team.team ? tool_roster_field(&c->team, "vault_profiles")
                        : list_field(&c->list, "vault_profiles");
}

static pl_err read_tcb(struct constellation *c)
{
    struct pl_span profile;
    struct pl_json j;
    pl_json_init(&j, derive_profiles(c));
    for (pl_json_array(&j); pl_json_item(&j) && pl_json_raw(&j, &profile);) {
        PL_TRY(tcb_read(&c->r, pl_json_member(profile, "tcb")));
        PL_TRY(min_tcb_read(&c->r, pl_json_member(profile, "min_tcb")));
    }
    return PL_OK;
}

pl_err derive_settings(struct record *r, struct pl_span document)
{
    const struct pl_span config = pl_json_member(document, "config");
    struct pl_span item;
    struct pl_json j;
    tool_json_text(r->name, sizeof(r->name), config, "name");
    PL_TRY(record_set_config(r, document));
    r->pin_witnesses =
        !r->no_witnesses && !pl_span_is(pl_json_member(config, "vault_witnesses"), "\"rotating\"");
    pl_json_init(&j, pl_json_member(pl_json_member(config, "create"), "allow"));
    for (pl_json_array(&j); pl_json_item(&j) && pl_json_raw(&j, &item);) {
        PL_REQUIRE(r->creators < CREATORS_MAX, JSON_LENGTH);
        tool_json_text(r->creator[r->creators], HEX_SIZE, item, "spki_sha256");
        r->creators += *r->creator[r->creators] != '\0';
    }
    return PL_OK;
}

/* Adds the vault at a former witness's address, if it is retired and has not heard of it yet. */
static void find_retiree(struct constellation *c, struct pl_span witness, struct pl_span retired)
{
    static const char scheme[] = "https://";
    struct member *m = &c->r.member[c->r.members];
    char url[160], log[512];
    tool_json_text(url, sizeof(url), witness, "url");
    tool_json_text(log, sizeof(log), witness, "log");
    if (!*log || !pl_span_contains(retired, log) || strncmp(url, scheme, strlen(scheme)) != 0)
        return;
    const char *address = url + strlen(scheme);
    *m = (struct member){.leaves = true, .retires = true};
    snprintf(m->endpoint, sizeof(m->endpoint), "%.*s", (int)strcspn(address, "/"), address);
    if (member_inspect(m, c->app, false) == PL_OK &&
        pl_span_contains(pl_span_str(m->evidence), log) && member_has_root(m, c->r.replaces) &&
        member_health(c, m).error == PL_OK) {
        c->r.members++;
        c->pending = true;
    }
}

static void find_retirees(struct constellation *c)
{
    struct pl_wr before PL_CLEANUP(pl_wr_free) = {0};
    const struct pl_span retired = record_setting(&c->r, "retired");
    struct pl_span witness;
    struct pl_json j;
    if (retired.n <= strlen("[]") || !configs_find(&before, c, c->r.replaces))
        return;
    const struct pl_span config = pl_json_member(pl_wr_span(&before), "config");
    pl_json_init(&j, pl_json_member(pl_json_member(config, "witnesses"), "list"));
    for (pl_json_array(&j); pl_json_item(&j) && pl_json_raw(&j, &witness);)
        if (c->r.members < 2 * MEMBERS_MAX)
            find_retiree(c, witness, retired);
}

/* Makes the roster's configuration from the previous one, in a copy of the record. The folder keeps
 * the previous one, which alone has the addresses of the vaults to retire. */
static bool derive_config(struct pl_wr *out, const struct constellation *c)
{
    struct constellation *before = malloc(sizeof(*before));
    if (!before)
        return false;
    *before = *c;
    before->r.config = (struct pl_wr){0};
    const bool found = derive_from_previous(before) == PL_OK && before->r.config.n &&
                       plan_again(out, before, c->r.root);
    if (found)
        (void)!configs_keep(&c->h, pl_wr_span(&before->r.config));
    pl_wr_free(&before->r.config);
    free(before);
    return found;
}

pl_err derive_record(struct constellation *c)
{
    struct pl_wr config PL_CLEANUP(pl_wr_free) = {0};
    snprintf(c->r.name, sizeof(c->r.name), "production");
    tool_json_text(c->r.root, sizeof(c->r.root), tool_roster(&c->team), "config");
    PL_TRY(read_vaults(c));
    PL_TRY(read_tcb(c));
    const bool is_missing = *c->r.root && !configs_find(&config, c, c->r.root);
    c->remade_config = is_missing && derive_config(&config, c);
    c->lacks_config = is_missing && !c->remade_config;
    if (!*c->r.root || c->lacks_config)
        return PL_OK;
    PL_TRY(derive_settings(&c->r, pl_wr_span(&config)));
    find_retirees(c);
    return PL_OK;
}

/* The roster's profiles accept the previous configuration until the change is over. */
pl_err derive_from_previous(struct constellation *c)
{
    struct pl_wr config PL_CLEANUP(pl_wr_free) = {0};
    char root[HEX_SIZE] = "";
    for (const struct member *m = c->r.member; m < c->r.member + c->r.members; m++) {
        if (m->unseen)
            return m->unseen;
        if (!m->joins)
            tool_json_text(root, sizeof(root), pl_span_str(m->evidence), "config_root");
    }
    if (*root) {
        PL_REQUIRE(pl_span_contains(tool_roster_field(&c->team, "vault_profiles"), root) &&
                       configs_find(&config, c, root),
                   CONFIG_OTHER);
        PL_TRY(derive_settings(&c->r, pl_wr_span(&config)));
    }
    return PL_OK;
}

/* ---- A sole owner's development folder ------------------------------------------------------- */

/* The signature is checked when the next list is signed. */
static pl_err read_list(struct pl_wr *out, const struct tool_home *h)
{
    struct pl_wr text PL_CLEANUP(pl_wr_free) = {0};
    char path[PATH_MAX];
    tool_path(path, h, "vault-list.json");
    *out = pl_wr_heap(LIST_BYTES);
    PL_TRY(tool_exists(path) ? tool_read(&text, path, LIST_BYTES) : PL_OK);
    return text.n ? pl_jcs(out, pl_wr_span(&text)) : PL_OK;
}

pl_err derive_owners_vaults(struct tool_vault out[static TOOL_VAULTS_MAX], size_t *out_n,
                            const struct tool_home *h)
{
    struct pl_wr list PL_CLEANUP(pl_wr_free) = {0};
    struct pl_place place[TOOL_VAULTS_MAX];
    char path[PATH_MAX];
    struct pl_span item;
    struct pl_json j;
    *out_n = 0;
    tool_path(path, h, "vaults");
    PL_TRY(tool_exists(path) ? pl_places_file(place, TOOL_VAULTS_MAX, out_n, path) : PL_OK);
    for (size_t i = 0; i < *out_n; i++)
        PL_TRY(tool_vault_of(&out[i], &place[i]));
    PL_TRY(read_list(&list, h));
    pl_json_init(&j, list_field(&list, "vaults"));
    for (pl_json_array(&j); pl_json_item(&j) && pl_json_raw(&j, &item);) {
        const struct tool_vault vault = vault_in(item);
        size_t i = 0;
        while (i < *out_n && strcmp(out[i].id, vault.id) != 0)
            i++;
        PL_REQUIRE(i < TOOL_VAULTS_MAX, DEV_LIST);
        if (i == *out_n)
            out[(*out_n)++] = vault;
    }
    return PL_OK;
}

pl_err derive_owners_terms(struct constellation *c, char failed[static PATH_MAX])
{
    struct pl_span profile;
    struct pl_json j;
    tool_path(failed, &c->h, "vault-list.json");
    PL_TRY(read_list(&c->list, &c->h));
    pl_json_init(&j, derive_profiles(c));
    for (pl_json_array(&j); pl_json_item(&j) && pl_json_raw(&j, &profile);)
        PL_TRY(min_tcb_read(&c->r, pl_json_member(profile, "min_tcb")));
    return PL_OK;
}

pl_err derive_owners_record(struct constellation *c, char failed[static PATH_MAX])
{
    struct pl_wr config PL_CLEANUP(pl_wr_free) = {0};
    struct tool_vault vault[TOOL_VAULTS_MAX];
    size_t n;
    snprintf(c->r.name, sizeof(c->r.name), DEVELOPMENT_NAME);
    tool_path(failed, &c->h, "config.json");
    if (tool_exists(failed)) {
        PL_TRY(tool_read(&config, failed, PL_CONFIG_BYTES));
        PL_TRY(derive_settings(&c->r, pl_wr_span(&config)));
    }
    tool_path(failed, &c->h, "vault-list.json");
    PL_TRY(read_list(&c->list, &c->h));
    PL_TRY(read_tcb(c));
    tool_path(failed, &c->h, "vaults");
    PL_TRY(derive_owners_vaults(vault, &n, &c->h));
    for (size_t i = 0; i < n; i++)
        PL_TRY(add_listed(c, &vault[i]));
    return PL_OK;
}
