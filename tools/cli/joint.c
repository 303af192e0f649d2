#include "tools/cli/joint.h"
#include "platform/failure.h"
#include "platform/platform.h"
#include "private/cleanup.h"
#include "private/explain.h"
#include "private/summary.h"
#include "tools/home.h"

#include <errno.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

enum { ID_DIGITS = 2 * PL_SHA256_BYTES };

/* The member's waiting changes of the team, the oldest first. A set has a bit for each. */
struct changes {
    struct tool_requests *r;
    struct pl_waiting *at[PL_WAITING_SLOTS];
    size_t n;
    uint32_t shown; /* by this command */
};

/* ---- The folder's own requests --------------------------------------------------------------- */

/* A signature stays valid after a withdrawal, and whoever writes records can put the request back.
 * The folder therefore has an empty file own-requests/ID for each change that it still asks for.
 * Without an id, this is the path of that directory. */
static pl_err path_of(char out[static PATH_MAX], const struct tool_requests *r, const uint8_t *id)
{
    char name[ID_DIGITS + 1] = "";
    if (id)
        pl_hex(name, pl_span(id, PL_SHA256_BYTES));
    const int n = snprintf(out, PATH_MAX, "%s/own-requests/%s", tool_home_name(r->t), name);
    PL_REQUIRE(n > 0 && n < PATH_MAX, NO_SPACE);
    return PL_OK;
}

static pl_err remember(const struct tool_requests *r, const struct pl_waiting_info *info)
{
    char path[PATH_MAX];
    PL_TRY(path_of(path, r, NULL));
    (void)mkdir(path, 0700); /* writing the file shows a failure */
    PL_TRY(path_of(path, r, info->id));
    return pl_file_write(path, PL_LIT(""), 0600, PL_FILE_REPLACE);
}

static bool is_remembered(const struct tool_requests *r, const struct pl_waiting_info *info)
{
    char path[PATH_MAX];
    return path_of(path, r, info->id) == PL_OK && tool_exists(path);
}

static pl_err forget(const struct tool_requests *r, const uint8_t *id)
{
    char path[PATH_MAX];
    PL_TRY(path_of(path, r, id));
    if (unlink(path) == 0)
        return pl_folder_sync(path);
    return errno == ENOENT ? PL_OK : pl_hsm_explain(PL_FAIL(FILE_IO), "%s", path);
}

pl_err tool_never_join(const struct tool_requests *r, const struct pl_waiting_info *info)
{
    for (size_t i = 0; i < info->parts; i++)
        PL_TRY(forget(r, info->part[i]));
    return forget(r, info->id);
}

static pl_err forget_ended(const struct tool_requests *r, const struct pl_waiting_list *all)
{
    char path[PATH_MAX];
    uint8_t id[PL_SHA256_BYTES];
    PL_TRY(path_of(path, r, NULL));
    DIR *dir PL_CLEANUP(pl_dir_cleanup) = opendir(path);
    for (const struct dirent *file; dir && (file = readdir(dir));) {
        if (strlen(file->d_name) != ID_DIGITS ||
            pl_unhex(id, sizeof(id), pl_span_str(file->d_name)) != PL_OK)
            continue;
        bool waits = false;
        for (size_t i = 0; i < all->n; i++)
            waits |= memcmp(pl_waiting_about(all->at[i])->id, id, sizeof(id)) == 0;
        if (!waits)
            PL_TRY(forget(r, id));
    }
    return PL_OK;
}

/* ---- Joining --------------------------------------------------------------------------------- */

static bool is_own(struct tool_requests *r, const struct pl_waiting_info *info)
{
    return info->error == PL_OK && !info->in_force && !info->keys &&
           strcmp(info->requester, tool_requests_member(r)) == 0;
}

/* *out is NULL if the changes cannot go together. */
static pl_err draft(struct pl_approval **out, const struct changes *c, uint32_t set)
{
    struct pl_approval *roster[PL_WAITING_SLOTS];
    size_t n = 0;
    for (size_t i = 0; i < c->n; i++)
        if (set >> i & 1)
            roster[n++] = pl_waiting_roster(c->at[i]);
    const pl_err e = pl_team_redraft(out, c->r->team, roster, n);
    if (pl_err_code(e) != PL_E_TEAM_CHANGE && pl_err_code(e) != PL_E_CHANGE_OVERTAKEN)
        return e;
    pl_approval_close(*out);
    *out = NULL;
    return PL_OK;
}

/* Where two changes conflict, the later one is taken. */
static pl_err choose(uint32_t *out, const struct changes *c)
{
    *out = 0;
    for (size_t i = c->n; i-- > 0;) {
        struct pl_approval *trial PL_CLEANUP(pl_approval_cleanup) = NULL;
        PL_TRY(draft(&trial, c, *out | 1U << i));
        *out |= (uint32_t)(trial != NULL) << i;
    }
    return PL_OK;
}

static bool has_line(const char *text, const char *line, size_t n)
{
    for (; (text = strchr(text, '\n')); text++)
        if (strncmp(text + 1, line, n) == 0 && (!text[1 + n] || text[1 + n] == '\n'))
            return true;
    return false;
}

static pl_err show_parts(struct changes *c, uint32_t set)
{
    for (size_t i = 0; i < c->n; i++) {
        struct pl_hsm_result *text PL_CLEANUP(pl_result_cleanup) = NULL;
        size_t n = 0;
        if (!((set & ~c->shown) >> i & 1))
            continue;
        PL_TRY(pl_roster_change_summary(&text, pl_waiting_roster(c->at[i])));
        const char *lines = pl_hsm_result_bytes(text, &n);
        (void)fprintf(stderr,
                      "You also sign a joint request that includes your request %s:\n%.*s\n",
                      pl_waiting_about(c->at[i])->code, (int)n, lines);
    }
    c->shown |= set;
    return PL_OK;
}

/* Shows what the combination of the changes adds to them. */
static void show_unseen(const struct changes *c, uint32_t set, const struct pl_approval *joint)
{
    bool is_first = true;
    for (const char *at = pl_approval_about(joint)->display; (at = strchr(at, '\n'));) {
        const size_t n = strcspn(++at, "\n");
        bool seen = false;
        for (size_t i = 0; !seen && i < c->n; i++)
            seen = (set >> i & 1) &&
                   has_line(pl_approval_about(pl_waiting_roster(c->at[i]))->display, at, n);
        if (!seen)
            (void)fprintf(stderr, "%s%.*s\n",
                          is_first ? "Together, your waiting changes also do this:\n" : "", (int)n,
                          at);
        is_first &= seen;
    }
}

static pl_err post(struct changes *c, uint32_t set)
{
    struct pl_approval *roster PL_CLEANUP(pl_approval_cleanup) = NULL;
    struct pl_waiting *joint PL_CLEANUP(pl_waiting_cleanup) = NULL;
    struct tool_requests *r = c->r;
    PL_TRY(draft(&roster, c, set));
    if (!roster)
        return PL_OK;
    PL_TRY(show_parts(c, set));
    show_unseen(c, set, roster);
    PL_TRY(tool_requests_sign_roster(r, roster));
    PL_TRY(pl_waiting_add(&joint, roster, NULL, false));
    for (size_t i = 0; i < c->n; i++)
        if (set >> i & 1)
            pl_waiting_join(joint, c->at[i]);
    PL_TRY(pl_waiting_seal(joint, r->keys.hsm, r->key));
    return pl_waiting_post(joint, r->keys.hsm);
}

/* Empty if the joint request has any other part. */
static uint32_t set_of(const struct changes *c, const struct pl_waiting_info *joint)
{
    uint32_t set = 0;
    for (size_t i = 0; i < c->n; i++)
        set |= (uint32_t)pl_waiting_joins(joint, pl_waiting_about(c->at[i])) << i;
    return (size_t)__builtin_popcount(set) == joint->parts ? set : 0;
}

static pl_err post_unless_there(struct changes *c, const struct pl_waiting_list *all, uint32_t set)
{
    for (size_t i = 0; i < all->n; i++)
        if (is_own(c->r, pl_waiting_about(all->at[i])) &&
            set_of(c, pl_waiting_about(all->at[i])) == set)
            return PL_OK;
    return __builtin_popcount(set) > 1 ? post(c, set) : PL_OK;
}

/* A creator's copy does not count, since the request may have been withdrawn from elsewhere. */
static void find_changes(struct changes *c, const struct pl_waiting_list *all,
                         const struct pl_waiting *made)
{
    struct tool_requests *r = c->r;
    const char *member = tool_requests_member(r);
    for (size_t i = 0; i < all->n; i++) {
        const struct pl_waiting_info *info = pl_waiting_about(all->at[i]);
        if (!is_own(r, info) || info->parts || !info->vouched || !is_remembered(r, info) ||
            pl_waiting_load(all->at[i], r->keys.hsm, r->team) != PL_OK ||
            !pl_waiting_has_signed(all->at[i], member))
            continue;
        if (made && memcmp(pl_waiting_about(made)->id, info->id, sizeof(info->id)) == 0)
            c->shown |= 1U << c->n;
        c->at[c->n++] = all->at[i];
    }
}

static pl_err join(struct tool_requests *r, const struct pl_waiting *made)
{
    struct pl_waiting_list all PL_CLEANUP(pl_waiting_list_free) = {0};
    struct changes c = {.r = r};
    uint32_t whole = 0;
    if (made)
        PL_TRY(remember(r, pl_waiting_about(made)));
    PL_TRY(pl_waiting_list_all(&all, r->keys.hsm));
    PL_TRY(forget_ended(r, &all));
    find_changes(&c, &all, made);
    if (c.n < 2)
        return PL_OK;
    if (c.n > PL_WAITING_PARTS)
        return pl_hsm_explain(PL_FAIL(LIST_LONG), "one approval covers at most %d of them",
                              PL_WAITING_PARTS);
    PL_TRY(choose(&whole, &c));
    PL_TRY(post_unless_there(&c, &all, whole));
    for (size_t i = 0; i < all.n; i++) {
        const struct pl_waiting_info *info = pl_waiting_about(all.at[i]);
        const uint32_t set = set_of(&c, info);
        const bool is_needed = !(set & ~whole) && __builtin_popcount(whole & ~set) <= 1;
        if (is_own(r, info) && info->parts && !is_needed)
            PL_TRY(pl_waiting_remove_alone(all.at[i], r->keys.hsm));
    }
    for (size_t i = 0; i < c.n; i++)
        if (whole >> i & 1)
            PL_TRY(post_unless_there(&c, &all, whole & ~(1U << i)));
    return PL_OK;
}

void tool_join_requests(struct tool_requests *r, const struct pl_waiting *made)
{
    const pl_err e = join(r, made);
    if (e != PL_OK)
        tool_note(r->t, "warning: your waiting changes may need an approval each: %s [%s]",
                  *pl_hsm_detail() ? pl_hsm_detail() : pl_error_text(e), pl_error_name(e));
    pl_failure_clear();
}
