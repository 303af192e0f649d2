/* The numbers of a development folder's vaults. The file `hosts` has a line
 * "NUMBER VAULT_ID ADDRESS ROLE" for each. A dropped vault keeps its number, and its directory
 * unless it was replaced; the file `dropped` has a line "NUMBER VAULT_ID [REPLACED_BY]" for each.
 * In a folder that is older than `hosts`, the order of `vaults` gives the other numbers. */
#include "platform/platform.h"
#include "tools/client.h"
#include "tools/dev/dev.h"

#include <errno.h>
#include <ftw.h>
#include <stdlib.h>
#include <string.h>

enum { DROPPED_BYTES = 4096, ID_DIGITS = 2 * PL_ID_BYTES, HOSTS_BYTES = 16384 };

static const char *const role_name[TOOL_DEV_ROLES] = {
    [TOOL_DEV_JOINING] = "joining", [TOOL_DEV_SPARE] = "spare", [TOOL_DEV_MEMBER] = "member"};

/* Reads "NUMBER VAULT_ID", and moves *line past it. */
static pl_err read_vault(unsigned *out, struct dev *d, char **line)
{
    const unsigned long i = strtoul(*line, line, 10);
    PL_REQUIRE(i >= 1 && i <= TOOL_DEV_VAULTS_MAX && **line == ' ', DEV_LIST);
    PL_REQUIRE(strspn(*line + 1, "0123456789abcdef") == ID_DIGITS, DEV_LIST);
    snprintf(d->v[i - 1].id, sizeof(d->v->id), "%.*s", ID_DIGITS, *line + 1);
    *line += 1 + ID_DIGITS;
    *out = (unsigned)i;
    d->n = d->n > *out ? d->n : *out;
    return PL_OK;
}

static struct pl_span read_word(char **line)
{
    *line += strspn(*line, " ");
    const struct pl_span word = pl_span(*line, strcspn(*line, " \r\n"));
    *line += word.n;
    return word;
}

static pl_err read_hosts(struct dev *d, const char *path)
{
    struct pl_wr text PL_CLEANUP(pl_wr_free) = {0};
    PL_TRY(tool_read(&text, path, HOSTS_BYTES));
    for (char *line = (char *)text.p; *line; line += strspn(line, " \r\n")) {
        unsigned i = 0, role = 0;
        PL_TRY(read_vault(&i, d, &line));
        const struct pl_span address = read_word(&line), word = read_word(&line);
        while (role < TOOL_DEV_ROLES && !pl_span_is(word, role_name[role]))
            role++;
        PL_REQUIRE(role < TOOL_DEV_ROLES && address.n < sizeof(d->v->endpoint), DEV_LIST);
        snprintf(d->v[i - 1].endpoint, sizeof(d->v->endpoint), "%.*s", (int)address.n,
                 (const char *)address.p);
        d->role[i] = (enum tool_dev_role)role;
    }
    return PL_OK;
}

static pl_err read_dropped(struct dev *d, const char *path)
{
    struct pl_wr text PL_CLEANUP(pl_wr_free) = {0};
    if (!tool_exists(path))
        return PL_OK;
    PL_TRY(tool_read(&text, path, DROPPED_BYTES));
    for (char *line = (char *)text.p; *line; line += strspn(line, "\r\n")) {
        unsigned i = 0;
        PL_TRY(read_vault(&i, d, &line));
        d->dropped[i] = true;
        const unsigned long next = *line == ' ' ? strtoul(line, &line, 10) : 0;
        PL_REQUIRE(next == 0 || (next > i && next <= TOOL_DEV_VAULTS_MAX), DEV_LIST);
        d->replaced_by[i] = (unsigned)next;
    }
    return PL_OK;
}

unsigned tool_dev_number(const struct dev *d, const char *vault_id)
{
    for (unsigned i = 1; i <= d->n; i++)
        if (strcmp(d->v[i - 1].id, vault_id) == 0)
            return i;
    return 0;
}

/* Takes the addresses from `vaults`. Unless the folder is `numbered`, each unknown vault also gets
 * the lowest free number. */
static pl_err read_listed(struct dev *d, const char *path, bool numbered)
{
    struct pl_place listed[PL_VAULTS_MAX];
    size_t n;
    PL_TRY(pl_places_file(listed, PL_VAULTS_MAX, &n, path));
    for (size_t k = 0; k < n; k++) {
        struct tool_vault v;
        PL_TRY(tool_vault_of(&v, &listed[k]));
        unsigned i = tool_dev_number(d, v.id);
        if (!i && !numbered) {
            i = tool_dev_number(d, "");
            PL_REQUIRE(i || d->n < TOOL_VAULTS_MAX, DEV_LIST);
            i = i ? i : ++d->n;
            d->role[i] = TOOL_DEV_MEMBER;
        }
        if (i)
            d->v[i - 1] = v;
    }
    return PL_OK;
}

pl_err tool_dev_members_read(struct dev *d)
{
    char path[PATH_MAX];
    tool_path(path, &d->h, "hosts");
    const bool numbered = tool_exists(path);
    PL_TRY(numbered ? tool_dev_about(d, path, read_hosts(d, path)) : PL_OK);
    tool_path(path, &d->h, "dropped");
    PL_TRY(tool_dev_about(d, path, read_dropped(d, path)));
    tool_path(path, &d->h, "vaults");
    PL_TRY(numbered && !tool_exists(path) ? PL_OK : read_listed(d, path, numbered));
    for (unsigned i = 1; i <= d->n; i++) /* an interrupted command may not have listed it */
        d->n = d->n > d->replaced_by[i] ? d->n : d->replaced_by[i];
    return PL_OK;
}

bool tool_dev_is(const struct dev *d, unsigned i, enum tool_dev_role role)
{
    return !d->dropped[i] && d->role[i] == role;
}

unsigned tool_dev_members(const struct dev *d)
{
    unsigned n = 0;
    for (unsigned i = 1; i <= d->n; i++)
        n += !d->dropped[i] && d->role[i] != TOOL_DEV_SPARE;
    return n;
}

static pl_err write_lines(struct dev *d, const char *name, struct pl_wr *text)
{
    char path[PATH_MAX];
    tool_path(path, &d->h, "%s", name);
    PL_TRY(pl_wr_end(text));
    if (text->n == 0)
        return PL_OK;
    return tool_dev_about(d, path, pl_file_write(path, pl_wr_span(text), 0600, PL_FILE_REPLACE));
}

pl_err tool_dev_hosts_write(struct dev *d)
{
    struct pl_wr text PL_CLEANUP(pl_wr_free) = pl_wr_heap(HOSTS_BYTES);
    char line[256];
    for (unsigned i = 1; i <= d->n; i++) {
        const struct tool_vault *v = &d->v[i - 1];
        snprintf(line, sizeof(line), "%u %s %s %s\n", i, v->id, v->endpoint, role_name[d->role[i]]);
        if (*v->id && *v->endpoint)
            pl_wr_str(&text, line);
    }
    return write_lines(d, "hosts", &text);
}

pl_err tool_dev_dropped_write(struct dev *d)
{
    struct pl_wr text PL_CLEANUP(pl_wr_free) = pl_wr_heap(DROPPED_BYTES);
    char line[128];
    for (unsigned i = 1; i <= d->n; i++) {
        if (d->replaced_by[i])
            snprintf(line, sizeof(line), "%u %s %u\n", i, d->v[i - 1].id, d->replaced_by[i]);
        else
            snprintf(line, sizeof(line), "%u %s\n", i, d->v[i - 1].id);
        if (d->dropped[i] && !d->left[i])
            pl_wr_str(&text, line);
    }
    return write_lines(d, "dropped", &text);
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
        if (!from || !paired || !to || *rest || from == to || d->dropped[to] ||
            d->role[to] == TOOL_DEV_SPARE)
            return tool_usage(d->t, "--successor %s: give the numbers of two vaults, as in 1=5",
                              pair);
        d->dropped[from] = true;
        d->successor[from] = to;
    }
    return 0;
}

unsigned tool_dev_replacement(const struct dev *d, unsigned i)
{
    unsigned next = d->replaced_by[i];
    while (next && next <= d->n && d->dropped[next])
        next = d->replaced_by[next];
    return next;
}

/* The spare vault that `dev lose` has left at the address of vault i, or 0. */
static unsigned spare_for(const struct dev *d, unsigned i)
{
    const unsigned next = tool_dev_replacement(d, i);
    return next && next <= d->n && d->role[next] == TOOL_DEV_SPARE ? next : 0;
}

static void admit_spare(struct dev *d, unsigned i)
{
    const unsigned spare = spare_for(d, i);
    if (spare)
        d->role[spare] = TOOL_DEV_JOINING;
}

/* A change of the members removes every lost vault from the roster, so each needs a successor. */
static int check_lost(const struct dev *d)
{
    for (unsigned i = 1; d->members_change && i <= d->n; i++)
        if (!d->left[i] && !d->successor[i] && d->role[i] != TOOL_DEV_SPARE && spare_for(d, i))
            return tool_usage(
                d->t, "vault %u is lost, and this change would remove it; add --replace %u", i, i);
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
            if (o == 1)
                admit_spare(d, i);
            d->dropped[i] = true;
        }
    const int code = choose_successors(d);
    d->n += added;
    d->members_change = tool_text(d->t, "add") || tool_nth(d->t, "drop", 0) ||
                        tool_nth(d->t, "replace", 0) || tool_nth(d->t, "successor", 0);
    if (code != 0)
        return code;
    if (d->n > TOOL_DEV_VAULTS_MAX)
        return tool_usage(d->t, "a folder runs at most %d vaults", (int)TOOL_DEV_VAULTS_MAX);
    if (d->members_change && tool_dev_members(d) == 0)
        return tool_usage(d->t, "at least one vault must remain");
    return check_lost(d);
}

static int remove_entry(const char *path, const struct stat *st, int kind, struct FTW *at)
{
    (void)st, (void)kind, (void)at;
    return remove(path);
}

pl_err tool_dev_remove(struct dev *d, const char *name)
{
    char path[PATH_MAX];
    tool_path(path, &d->h, "%s", name);
    if (nftw(path, remove_entry, 8, FTW_DEPTH | FTW_PHYS | FTW_MOUNT) == 0 || errno == ENOENT)
        return PL_OK;
    return tool_dev_about(d, path, pl_file_err(errno));
}

pl_err tool_dev_stop_dropped(struct dev *d)
{
    char name[32];
    unsigned stopped = 0;
    for (unsigned i = 1; i <= d->n; i++) {
        if (!d->dropped[i])
            continue;
        PL_TRY(tool_dev_stop(d, TOOL_DEV_VAULT, i, &stopped));
        PL_TRY(tool_dev_stop(d, TOOL_DEV_MACHINE, i, &stopped));
        if (!d->replaced_by[i])
            continue;
        snprintf(name, sizeof(name), "vault-%u", i);
        PL_TRY(tool_dev_remove(d, name));
        snprintf(name, sizeof(name), "machine-%u", i);
        PL_TRY(tool_dev_remove(d, name));
    }
    return PL_OK;
}
