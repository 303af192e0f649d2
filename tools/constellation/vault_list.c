/* pleiad vault-list: the owner's signed list of vaults, and the anchor that follows it. */
#include "tools/constellation/vault_list.h"
#include "platform/platform.h"
#include "private/cleanup.h"
#include "private/key.h"
#include "tools/team/customers.h"
#include "tools/job.h"
#include "tools/team/team.h"

#include <stdlib.h>
#include <string.h>
#include <strings.h>

enum { FILE_MAX = 1 << 20, DAY_S = 86400, ID_DIGITS_MIN = 8 };

void tool_json_text(char *out, size_t size, struct pl_span object, const char *name)
{
    struct pl_json j;
    pl_json_init(&j, pl_json_member(object, name));
    if (!pl_json_str(&j, out, size, 0, NULL))
        *out = '\0';
}

pl_err tool_sole_owner(struct pl_app **out, const struct tool_home *h)
{
    char key[PATH_MAX];
    tool_path(key, h, "owner.pem");
    PL_TRY(
        pl_hsm_folder_app(out, &(struct pl_app_config){.owner_key = key, .no_tee = true}, h->dir));
    return pl_process_harden();
}

bool tool_has_owner_key(const struct tool_home *h)
{
    char key[PATH_MAX];
    tool_path(key, h, "owner.pem");
    return tool_exists(key);
}

pl_err tool_listed_successions(struct pl_succession out[static TOOL_SUCCESSIONS_MAX], size_t *out_n,
                               const struct tool_home *h)
{
    struct pl_wr text PL_CLEANUP(pl_wr_free) = {0};
    char path[PATH_MAX], from[65], to[65];
    struct pl_span item;
    struct pl_json j;
    *out_n = 0;
    tool_path(path, h, "vault-list.json");
    PL_TRY(tool_exists(path) ? tool_read(&text, path, FILE_MAX) : PL_OK);
    pl_json_init(&j, pl_json_member(pl_json_member(pl_wr_span(&text), "statement"), "successors"));
    for (pl_json_array(&j); pl_json_item(&j) && pl_json_raw(&j, &item); ++*out_n) {
        PL_REQUIRE(*out_n < TOOL_SUCCESSIONS_MAX, VAULT_LIST_FORM);
        tool_json_text(from, sizeof(from), item, "from");
        tool_json_text(to, sizeof(to), item, "to");
        PL_TRY(pl_unhex(out[*out_n].from, PL_ID_BYTES, pl_span_str(from)));
        PL_TRY(pl_unhex(out[*out_n].to, PL_ID_BYTES, pl_span_str(to)));
    }
    return PL_OK;
}

/* ---- anchor ---------------------------------------------------------------------------------- */

static pl_err read_owner(uint8_t spki[static PL_SPKI_MAX], size_t *out_n, const struct tool_home *h)
{
    char path[PATH_MAX];
    struct pl_crypto *c;
    tool_path(path, h, "owner.pem");
    PL_TRY(pl_crypto_new(&c));
    const pl_err e = tool_key_public(c, spki, out_n, path);
    pl_crypto_free(c);
    return e;
}

pl_err tool_following_anchor(char **out_json, struct pl_app *app, const struct tool_home *h,
                             const struct tool_anchor_terms *terms)
{
    struct tool_anchor_terms a = *terms;
    struct tool_vault vault[TOOL_VAULTS_MAX];
    uint8_t spki[PL_SPKI_MAX], instance[PL_ID_BYTES];
    size_t vaults = 0;
    struct pl_anchor_order order = {.owner_spki = spki, .instance_id = instance, .k = a.k};
    if (pl_team_is_folder(h->dir))
        return pl_hsm_folder_anchor_make(out_json, app, h->dir,
                                         &(struct pl_anchor_order){.k = a.k});
    PL_TRY(read_owner(spki, &order.owner_spki_bytes, h));
    PL_TRY(tool_instance(h, instance));
    if (a.sources == 0)
        PL_TRY(tool_vaults_read(h, vault, &vaults));
    for (size_t i = 0; i < vaults && i < TOOL_SOURCES_MAX; i++)
        a.source[a.sources++] = vault[i].endpoint;
    return pl_anchor_make_following(out_json, app, &order, a.source, a.sources, a.min_serial);
}

pl_err tool_keep_anchor(struct pl_app *app, const struct tool_home *h)
{
    char path[PATH_MAX];
    char *json PL_CLEANUP(tool_text_free) = NULL;
    struct pl_wr text PL_CLEANUP(pl_wr_free) = pl_wr_heap(FILE_MAX);
    tool_path(path, h, "anchor.json");
    if (tool_exists(path))
        return PL_OK;
    PL_TRY(tool_following_anchor(&json, app, h, &(struct tool_anchor_terms){0}));
    pl_wr_str(&text, json);
    pl_wr_u8(&text, '\n');
    PL_TRY(pl_wr_end(&text));
    return pl_file_write(path, pl_wr_span(&text), 0644, PL_FILE_NEW);
}

int tool_print_following_anchor(struct tool *t)
{
    struct pl_app *app PL_CLEANUP(tool_app_close) = NULL;
    char *json PL_CLEANUP(tool_text_free) = NULL;
    struct tool_anchor_terms terms = {.k = (unsigned)tool_number(t, "k", 0),
                                      .min_serial = tool_number(t, "min-serial", 0)};
    struct tool_home h;
    if (pl_team_is_folder(tool_home_name(t)))
        return tool_not_for_team(t, "a team has a roster instead; use `pleiad team anchor`");
    if (tool_text(t, "profile"))
        return tool_usage(t, "give either --profile or --follow");
    if (tool_nth(t, "source", TOOL_SOURCES_MAX))
        return tool_usage(t, "at most %d times --source", (int)TOOL_SOURCES_MAX);
    for (; tool_nth(t, "source", (unsigned)terms.sources); terms.sources++)
        terms.source[terms.sources] = tool_nth(t, "source", (unsigned)terms.sources);
    pl_err e = tool_home(&h, t, false);
    if (e == PL_OK)
        e = tool_app(&app, &h, false);
    if (e == PL_OK)
        e = tool_following_anchor(&json, app, &h, &terms);
    return e == PL_OK ? tool_deliver(t, json) : tool_app_fail(t, app, tool_home_name(t), e);
}

/* ---- show ------------------------------------------------------------------------------------ */

/* One row for each object of an array, with two of its members. */
static pl_err print_pairs(const struct tool *t, struct pl_span array, const char *const heads[2],
                          const char *const member[2])
{
    struct tool_table table = tool_table(2, heads);
    struct pl_json j;
    struct pl_span item;
    char text[256];
    pl_json_init(&j, array);
    for (pl_json_array(&j); pl_json_item(&j) && pl_json_raw(&j, &item);)
        for (size_t i = 0; i < 2; i++) {
            tool_json_text(text, sizeof(text), item, member[i]);
            tool_cell(&table, text);
        }
    return tool_table_print(t, &table);
}

static pl_err print_list(const struct tool *t, const char *list)
{
    const struct pl_span m = pl_json_member(pl_span_str(list), "statement");
    const struct pl_span serial = pl_json_member(m, "serial"), quorum = pl_json_member(m, "quorum");
    const struct pl_span successors = pl_json_member(m, "successors");
    char expires[PL_TIME_LEN + 1];
    if (t->json)
        return tool_json(t, pl_span_str(list));
    tool_json_text(expires, sizeof(expires), m, "not_after");
    printf("Vault list %.*s, quorum %.*s, %s%s\n", (int)serial.n, (const char *)serial.p,
           (int)quorum.n, (const char *)quorum.p, *expires ? "expires " : "no expiry", expires);
    PL_TRY(print_pairs(t, pl_json_member(m, "vaults"), (const char *[]){"VAULT", "ENDPOINT"},
                       (const char *[]){"vault_id", "endpoint"}));
    if (pl_span_is(successors, "[]"))
        return PL_OK;
    return print_pairs(t, successors, (const char *[]){"FORMER VAULT", "SUCCESSOR"},
                       (const char *[]){"from", "to"});
}

static pl_err read_anchor(struct pl_anchor **out, struct pl_app *app, const struct tool_home *h,
                          const char *path)
{
    struct pl_wr text PL_CLEANUP(pl_wr_free) = {0};
    if (!path)
        return pl_hsm_folder_anchor(out, app, h->dir);
    PL_TRY(tool_read_anchor(&text, path));
    return pl_anchor_read(out, app, text.p, text.n);
}

int tool_print_signed_list(struct tool *t)
{
    struct pl_app *app PL_CLEANUP(tool_app_close) = NULL;
    struct pl_anchor *a PL_CLEANUP(pl_anchor_cleanup) = NULL;
    const char *path = tool_text(t, "anchor"), *what = path ? path : tool_home_name(t);
    struct tool_home h;
    if (!path && pl_customer_is_folder(what))
        return tool_usage(t, "a customer has no vault list; `pleiad identity anchor` shows its "
                             "vault builds, and `pleiad status` checks its vaults");
    if (!path && pl_team_is_folder(what))
        return tool_not_for_team(t, "a team has a roster instead; use `pleiad team show`");
    pl_err e = tool_home(&h, t, false);
    if (e != PL_OK)
        return tool_fail(t, tool_home_name(t), e);
    e = tool_app(&app, &h, false);
    if (e == PL_OK)
        e = read_anchor(&a, app, &h, path);
    if (e != PL_OK)
        return tool_app_fail(t, app, what, e);
    if (pl_anchor_vault_list(a) &&
        pl_json_member(pl_span_str(pl_anchor_vault_list(a)), "rosters").n)
        return tool_usage(t, "%s follows a team's roster; use `pleiad team show`", path);
    if (!pl_anchor_vault_list(a) && path)
        return tool_usage(t, "%s pins its vaults and follows no list", path);
    e = pl_anchor_vault_list(a) ? print_list(t, pl_anchor_vault_list(a)) : PL_FAIL(VAULT_LIST_NONE);
    return e == PL_OK ? TOOL_DONE : tool_fail(t, what, e);
}

/* ---- sign ------------------------------------------------------------------------------------ */

pl_err tool_update_list(struct pl_app *app, const struct tool_home *h,
                        const struct pl_vault_list_spec *spec, unsigned deadline_ms,
                        struct pl_report *report)
{
    char *list PL_CLEANUP(tool_text_free) = NULL;
    PL_TRY(pl_vault_list_sign_folder(&list, app, h->dir, spec));
    return pl_vault_list_publish(app, list, deadline_ms, report);
}

/* A whole vault id, or the start of exactly one id among the folder's vaults. */
static bool find_id(uint8_t out[static PL_ID_BYTES], const struct tool_home *h, const char *text,
                    size_t digits)
{
    struct tool_vault vault[TOOL_VAULTS_MAX];
    size_t n, matches = 0;
    if (pl_unhex(out, PL_ID_BYTES, pl_span(text, digits)) == PL_OK)
        return true;
    if (digits < ID_DIGITS_MIN || tool_vaults_read(h, vault, &n) != PL_OK)
        return false;
    for (size_t i = 0; i < n; i++)
        matches += strncasecmp(vault[i].id, text, digits) == 0 &&
                   pl_unhex(out, PL_ID_BYTES, pl_span_str(vault[i].id)) == PL_OK;
    return matches == 1;
}

static int publish(struct tool *t, struct pl_app *app, const char *list)
{
    static struct pl_report report;
    pl_err e = tool_flag(t, "offline") ? PL_OK : pl_vault_list_publish(app, list, 0, &report);
    tool_report_failures(t, &report);
    if (e != PL_OK)
        return tool_fail_with(t, "vault list", e, "it is signed; run this again to publish it");
    e = print_list(t, list);
    return e == PL_OK ? TOOL_DONE : tool_fail(t, "standard output", e);
}

static int sign(struct tool *t)
{
    struct pl_app *app PL_CLEANUP(tool_app_close) = NULL;
    char *list PL_CLEANUP(tool_text_free) = NULL;
    struct pl_succession succession[TOOL_VALUES_MAX];
    struct pl_vault_list_spec spec = {.succession = succession,
                                      .quorum = (unsigned)tool_number(t, "quorum", 0)};
    struct tool_home h;
    if (pl_team_is_folder(tool_home_name(t)))
        return tool_not_for_team(t, "a team's roster lists its vaults; change them with `pleiad "
                                    "constellation`, which also signs an adopted owner's list");
    const int64_t days = (int64_t)tool_number(t, "days", 0);
    spec.valid_s = tool_text(t, "days") && days == 0 ? -1 : days * DAY_S;
    pl_err e = tool_home(&h, t, false);
    if (e != PL_OK)
        return tool_fail(t, tool_home_name(t), e);
    for (const char *pair; (pair = tool_nth(t, "successor", (unsigned)spec.successions));) {
        struct pl_succession *s = &succession[spec.successions++];
        const char *to = strchr(pair, '=');
        if (!to || !find_id(s->from, &h, pair, (size_t)(to - pair)) ||
            !find_id(s->to, &h, to + 1, strlen(to + 1)))
            return tool_usage(t, "--successor %s: give OLD=NEW, with 8 or more digits of each id",
                              pair);
    }
    e = tool_caller(&app, &h, true, (struct pl_app_config){0});
    if (e == PL_OK)
        e = pl_vault_list_sign_folder(&list, app, h.dir, &spec);
    return e == PL_OK ? publish(t, app, list) : tool_app_fail(t, app, h.dir, e);
}

static const struct tool_opt sign_opts[] = {
    TOOL_HOME_OPT,
    {.name = "successor",
     .arg = TOOL_TEXT,
     .meta = "OLD=NEW",
     .repeats = true,
     .help = "the keys of vault OLD were handed over to vault NEW; OLD leaves the list"},
    {.name = "days",
     .arg = TOOL_NUMBER,
     .meta = "N",
     .max = 36500,
     .help = "let the list expire after N days, or never with 0 (default: as before)"},
    {.name = "quorum",
     .arg = TOOL_NUMBER,
     .meta = "N",
     .min = 1,
     .max = PL_VAULTS_MAX,
     .help = "vaults that must confirm the list to an application (default: half)"},
    {.name = "offline", .arg = TOOL_FLAG, .help = "write the list, but do not publish it"},
    {0},
};
const struct tool_cmd tool_vault_list[] = {
    {.verb = "sign",
     .summary = "sign the folder's vaults and profiles, and publish the list at the vaults",
     .args = "",
     .opts = sign_opts,
     .example = "pleiad vault-list sign",
     .run = sign},
    {.verb = "accept",
     .summary = "as a customer, accept the vault builds that the operator has announced",
     .args = "",
     .opts = tool_customer_accept_opts,
     .example = "pleiad vault-list accept --build next.profile",
     .run = tool_customer_accept},
    {0},
};
