/* Which vaults a development folder still has. A dropped vault keeps its number, and its directory
 * unless it was replaced. The file `dropped` has a line "NUMBER VAULT_ID [REPLACED_BY]" for each,
 * and `vaults` lists the others in order. */
#include "platform/platform.h"
#include "policy/config.h"
#include "tools/constellation/vault_list.h"
#include "tools/dev.h"
#include "tools/team/team.h"

#include <errno.h>
#include <ftw.h>
#include <stdlib.h>
#include <string.h>

enum { DROPPED_BYTES = 4096, ID_DIGITS = 2 * PL_ID_BYTES, PUBLISH_MS = 3000 };

static pl_err read_dropped(struct dev *d, const char *path)
{
    struct pl_wr text PL_CLEANUP(pl_wr_free) = {0};
    if (!tool_exists(path))
        return PL_OK;
    PL_TRY(tool_read(&text, path, DROPPED_BYTES));
    for (char *line = (char *)text.p; *line; line += strspn(line, "\r\n")) {
        const unsigned long i = strtoul(line, &line, 10);
        PL_REQUIRE(i >= 1 && i <= TOOL_DEV_VAULTS_MAX && *line == ' ', DEV_LIST);
        PL_REQUIRE(strspn(line + 1, "0123456789abcdef") == ID_DIGITS, DEV_LIST);
        snprintf(d->v[i - 1].id, sizeof(d->v->id), "%.*s", ID_DIGITS, line + 1);
        d->dropped[i] = true;
        d->n = d->n > i ? d->n : (unsigned)i;
        line += 1 + ID_DIGITS;
        const unsigned long next = *line == ' ' ? strtoul(line, &line, 10) : 0;
        PL_REQUIRE(next == 0 || (next > i && next <= TOOL_DEV_VAULTS_MAX), DEV_LIST);
        d->replaced_by[i] = (unsigned)next;
    }
    return PL_OK;
}

pl_err tool_dev_members_read(struct dev *d)
{
    struct pl_place listed[PL_VAULTS_MAX];
    char path[PATH_MAX];
    size_t n;
    unsigned number = 0;
    tool_path(path, &d->h, "vaults"); /* its order gives the numbers */
    PL_TRY(pl_places_file(listed, PL_VAULTS_MAX, &n, path));
    tool_path(path, &d->h, "dropped");
    PL_TRY(tool_dev_about(d, path, read_dropped(d, path)));
    for (size_t k = 0; k < n; k++) {
        struct tool_vault v;
        PL_TRY(tool_vault_of(&v, &listed[k]));
        unsigned i = 1; /* `vaults` still names a dropped vault if that command was interrupted */
        while (i <= d->n && !(d->dropped[i] && strcmp(d->v[i - 1].id, v.id) == 0))
            i++;
        if (i > d->n) {
            for (i = number + 1; i <= d->n && d->dropped[i];)
                i++;
            number = i;
        }
        PL_REQUIRE(i <= TOOL_VAULTS_MAX, DEV_LIST);
        d->v[i - 1] = v;
        d->n = d->n > i ? d->n : i;
    }
    for (unsigned i = 1; i <= d->n; i++) /* an interrupted command may not have listed it */
        d->n = d->n > d->replaced_by[i] ? d->n : d->replaced_by[i];
    return PL_OK;
}

unsigned tool_dev_members(const struct dev *d)
{
    unsigned n = 0;
    for (unsigned i = 1; i <= d->n; i++)
        n += !d->dropped[i];
    return n;
}

pl_err tool_dev_members_write(struct dev *d)
{
    struct tool_vault listed[TOOL_VAULTS_MAX];
    struct pl_wr text PL_CLEANUP(pl_wr_free) = pl_wr_heap(DROPPED_BYTES);
    char path[PATH_MAX], line[128];
    size_t n = 0;
    for (unsigned i = 1; i <= d->n; i++) {
        if (d->replaced_by[i])
            snprintf(line, sizeof(line), "%u %s %u\n", i, d->v[i - 1].id, d->replaced_by[i]);
        else
            snprintf(line, sizeof(line), "%u %s\n", i, d->v[i - 1].id);
        if (d->dropped[i])
            pl_wr_str(&text, line);
        else
            listed[n++] = d->v[i - 1];
    }
    tool_path(path, &d->h, "dropped");
    PL_TRY(pl_wr_end(&text));
    if (text.n)
        PL_TRY(
            tool_dev_about(d, path, pl_file_write(path, pl_wr_span(&text), 0600, PL_FILE_REPLACE)));
    return tool_vaults_write(&d->h, listed, n);
}

/* ---- --drop, --replace and --successor ---- */

/* The number of an existing vault at the start of *text, or 0. */
static unsigned take_number(const struct dev *d, const char **text)
{
    char *end;
    const unsigned long i = strtoul(*text, &end, 10);
    *text = end;
    return i >= 1 && i <= d->n && *d->v[i - 1].id ? (unsigned)i : 0;
}

static int choose_successors(struct dev *d)
{
    const char *pair;
    for (unsigned k = 0; (pair = tool_nth(d->t, "successor", k)); k++) {
        const char *rest = pair;
        const unsigned from = take_number(d, &rest);
        const bool paired = *rest == '=';
        rest += paired;
        const unsigned to = take_number(d, &rest);
        if (!from || !paired || !to || *rest || from == to || d->dropped[to])
            return tool_usage(d->t, "--successor %s: give the numbers of two vaults, as in 1=5",
                              pair);
        d->dropped[from] = true;
        d->successor[from] = to;
    }
    return 0;
}

int tool_dev_members_choose(struct dev *d)
{
    static const char *const options[] = {"drop", "replace"};
    unsigned added = 0;
    for (size_t o = 0; o < 2; o++)
        for (unsigned k = 0; tool_nth(d->t, options[o], k); k++) {
            const char *value = tool_nth(d->t, options[o], k), *rest = value;
            const unsigned i = take_number(d, &rest);
            if (!i || *rest)
                return tool_usage(d->t, "--%s %s: there is no such vault", options[o], value);
            if (o == 1 && !d->dropped[i])
                d->replaced_by[i] = d->n + ++added;
            d->dropped[i] = true;
        }
    const int code = choose_successors(d);
    d->n += added;
    d->members_change = tool_text(d->t, "add") || tool_nth(d->t, "drop", 0) ||
                        tool_nth(d->t, "replace", 0) || tool_nth(d->t, "successor", 0);
    if (code == 0 && d->n > TOOL_DEV_VAULTS_MAX)
        return tool_usage(d->t, "a folder runs at most %d vaults", (int)TOOL_DEV_VAULTS_MAX);
    if (code == 0 && tool_dev_members(d) == 0)
        return tool_usage(d->t, "at least one vault must remain");
    return code;
}

static int remove_entry(const char *path, const struct stat *st, int kind, struct FTW *at)
{
    (void)st, (void)kind, (void)at;
    return remove(path);
}

static pl_err remove_folder(struct dev *d, const char *kind, unsigned i)
{
    char path[PATH_MAX];
    tool_path(path, &d->h, "%s-%u", kind, i);
    if (nftw(path, remove_entry, 8, FTW_DEPTH | FTW_PHYS | FTW_MOUNT) == 0 || errno == ENOENT)
        return PL_OK;
    return tool_dev_about(d, path, pl_file_err(errno));
}

pl_err tool_dev_stop_dropped(struct dev *d)
{
    unsigned stopped = 0;
    for (unsigned i = 1; i <= d->n; i++) {
        if (!d->dropped[i])
            continue;
        PL_TRY(tool_dev_stop(d, TOOL_DEV_VAULT, i, &stopped));
        PL_TRY(tool_dev_stop(d, TOOL_DEV_MACHINE, i, &stopped));
        if (!d->replaced_by[i])
            continue;
        PL_TRY(remove_folder(d, "vault", i));
        PL_TRY(remove_folder(d, "machine", i));
    }
    return PL_OK;
}

/* ---- a lost quorum ---- */

static bool is_running(const struct dev *d, unsigned i)
{
    char pid[PATH_MAX];
    tool_dev_pid(pid, d, "vault", i);
    return tool_proc_find(pid).pid != 0;
}

/* How many other vaults must cosign a vault's log. */
static pl_err witnesses_needed(struct dev *d, unsigned *out)
{
    struct pl_wr text PL_CLEANUP(pl_wr_free) = {0};
    struct pl_config *config;
    char path[PATH_MAX];
    tool_path(path, &d->h, "config.json");
    PL_TRY(tool_dev_about(d, path, tool_read(&text, path, PL_CONFIG_BYTES)));
    PL_TRY(tool_dev_about(d, path, pl_config_load(&config, d->c, pl_wr_span(&text), NULL)));
    *out = config->quorum.w;
    pl_config_put(config);
    return PL_OK;
}

/* A dropped vault still has its address until the command that drops it has listed the others. */
pl_err tool_dev_find_lost(struct dev *d)
{
    unsigned alive = 0, lost = 0, needed = 0;
    for (unsigned i = 1; d->team && i <= d->n; i++) {
        if (!*d->v[i - 1].endpoint)
            continue;
        *(d->dropped[i] && !is_running(d, i) ? &lost : &alive) += 1;
    }
    if (lost == 0)
        return PL_OK;
    PL_TRY(witnesses_needed(d, &needed));
    d->quorum_lost = alive <= lost || alive <= needed;
    for (unsigned i = 1; d->quorum_lost && i <= d->n; i++)
        if (d->replaced_by[i] && !*d->v[d->replaced_by[i] - 1].endpoint && !is_running(d, i))
            memcpy(d->v[d->replaced_by[i] - 1].endpoint, d->v[i - 1].endpoint,
                   sizeof(d->v->endpoint));
    if (d->quorum_lost)
        tool_note(d->t,
                  "%u of %u vaults are lost, and with them the quorum; the roster declares that",
                  lost, alive + lost);
    return PL_OK;
}

pl_err tool_dev_survivors(struct dev *d, struct pl_wr *out)
{
    struct pl_app *app PL_CLEANUP(tool_app_close) = NULL;
    char *json PL_CLEANUP(tool_text_free) = NULL;
    struct pl_place place[TOOL_DEV_VAULTS_MAX] = {0};
    size_t n = 0;
    for (unsigned i = 1; i <= d->n; i++) {
        if (d->dropped[i] || d->unconfigured[i])
            continue;
        PL_TRY(pl_unhex(place[n].vault_id, PL_ID_BYTES, pl_span_str(d->v[i - 1].id)));
        snprintf(place[n++].endpoint, sizeof(place->endpoint), "%s", d->v[i - 1].endpoint);
    }
    PL_TRY(tool_app(&app, &d->h, false));
    const pl_err e = pl_team_survivors(app, place, n, &json);
    PL_TRY(tool_dev_about(d, *pl_hsm_detail() ? pl_hsm_detail() : "the surviving vaults", e));
    pl_wr_str(out, "{\"survivors\":");
    pl_wr_str(out, json);
    pl_wr_u8(out, '}');
    return pl_wr_end(out);
}

/* ---- the vault list ---- */

/* A replacement is stated at every `up`, in case the command that made it was interrupted. */
static unsigned successor_of(const struct dev *d, unsigned i)
{
    unsigned next = d->replaced_by[i];
    while (next && d->dropped[next])
        next = d->replaced_by[next];
    return d->successor[i] ? d->successor[i] : next;
}

static pl_err add_successions(struct pl_succession *succession, size_t *n, const struct dev *d)
{
    for (unsigned i = 1; i <= d->n; i++)
        if (successor_of(d, i)) {
            struct pl_succession *s = &succession[(*n)++];
            PL_TRY(pl_unhex(s->from, PL_ID_BYTES, pl_span_str(d->v[i - 1].id)));
            PL_TRY(pl_unhex(s->to, PL_ID_BYTES, pl_span_str(d->v[successor_of(d, i) - 1].id)));
        }
    return PL_OK;
}

/* Until the `final` roster, those that leave stay listed: they witness the change. */
static pl_err add_places(struct pl_place *place, size_t *n, const struct dev *d, bool final)
{
    struct pl_place listed[PL_VAULTS_MAX];
    size_t count;
    PL_TRY(pl_hsm_folder_vaults(listed, &count, d->h.dir));
    for (unsigned i = 1; i <= d->n; i++) {
        struct pl_place *p = &place[*n];
        PL_TRY(pl_unhex(p->vault_id, PL_ID_BYTES, pl_span_str(d->v[i - 1].id)));
        snprintf(p->endpoint, sizeof(p->endpoint), "%s", d->v[i - 1].endpoint);
        *n += !d->dropped[i];
        for (size_t k = 0; d->dropped[i] && !final && k < count; k++)
            if (memcmp(listed[k].vault_id, p->vault_id, PL_ID_BYTES) == 0) {
                place[(*n)++] = listed[k];
                break;
            }
    }
    return PL_OK;
}

pl_err tool_dev_sign_roster(struct dev *d, bool final, struct pl_span config,
                            struct pl_span previous)
{
    struct tool_team team PL_CLEANUP(tool_team_close) = {0};
    struct pl_succession succession[TOOL_DEV_VAULTS_MAX];
    struct pl_place place[PL_VAULTS_MAX];
    struct pl_vault_list_spec spec = PL_VAULT_LIST_SPEC(.succession = succession, .place = place);
    const struct pl_team_change change =
        PL_TEAM_CHANGE(.vaults = &spec, .config = {config.p, config.n},
                       .replaced_config = {previous.p, previous.n},
                       .replicas = (unsigned)tool_number(d->t, "replicas", 0),
                       .threshold = (unsigned)tool_number(d->t, "threshold", 0),
                       .quorum_lost = d->quorum_lost);
    final |= d->quorum_lost; /* the lost vaults witness nothing */
    PL_TRY(final ? add_successions(succession, &spec.successions, d) : PL_OK);
    PL_TRY(add_places(place, &spec.places, d, final));
    pl_err e = tool_team_open(&team, &d->h);
    if (e == PL_OK)
        e = pl_team_change(team.team, &change);
    if (e == PL_OK)
        e = tool_team_commit_now(d->t, &team);
    if (e == PL_OK)
        e = tool_keep_anchor(team.app, &d->h);
    if (pl_err_code(e) == PL_E_ROSTER_QUORUM)
        return tool_dev_about(d, "roster (give --sign-with for each further administrator)", e);
    return tool_dev_about(d, *pl_hsm_detail() ? pl_hsm_detail() : "roster", e);
}

pl_err tool_dev_sign_list(struct dev *d, bool final)
{
    struct pl_app *app PL_CLEANUP(tool_app_close) = NULL;
    struct pl_succession succession[TOOL_DEV_VAULTS_MAX];
    struct pl_vault_list_spec spec = PL_VAULT_LIST_SPEC(.succession = succession);
    PL_TRY(final ? add_successions(succession, &spec.successions, d) : PL_OK);
    if (d->team && !tool_has_owner_key(&d->h)) /* only an adopted owner has a list */
        return PL_OK;
    pl_err e = tool_sole_owner(&app, &d->h);
    if (e == PL_OK)
        e = tool_keep_anchor(app, &d->h);
    if (e == PL_OK)
        e = tool_update_list(app, &d->h, &spec, PUBLISH_MS, NULL);
    /* Vaults of a build that the owner has not accepted are not sent the list. */
    if (pl_err_code(e) == PL_E_VAULT_LIST_UNCONFIRMED)
        return PL_OK;
    return tool_dev_about(d, *pl_app_detail(app) ? pl_app_detail(app) : "vault list", e);
}
