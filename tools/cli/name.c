#include "tools/cli/name.h"
#include "platform/sim/sim.h"
#include "platform/tee/tee.h"
#include "private/customers.h"
#include "private/deletions.h"
#include "tools/cli/keys.h"
#include "tools/cli/tracked.h"

#include <glob.h>
#include <stdlib.h>
#include <string.h>

enum { INVENTORY_MS = 5000 };

void tool_finder_end(struct tool_finder *f) { pl_health_free(f->tracked); }

pl_err tool_finder_read_tracked(struct tool_finder *f)
{
    if (f->tracked)
        return PL_OK;
    return !f->job ? pl_inventory_of_keys(&f->tracked, f->hsm, INVENTORY_MS)
                   : tool_tracked_inventory(&f->tracked, f->t, 0);
}

/* Another member may have reshared or moved a key since this folder fetched its descriptor. A
 * command that would change the key fails later if its record cannot be followed. */
static void refresh(const struct tool_found *key, const struct tool_finder *f)
{
    pl_err e = !f->job ? PL_OK : pl_descriptor_sync(f->job->app, f->job->anchor, key->path);
    if (!f->job && key->form == TOOL_FORM_NAME)
        e = pl_hsm_sync(f->hsm, key->given);
    if (e != PL_OK) /* only a list refreshes through an hsm, so it names the key */
        tool_note(f->t, "%s%sthe folder's descriptor is used: %s", !f->job ? key->given : "",
                  !f->job ? ": " : "",
                  pl_error_message(e, !f->job ? pl_hsm_detail() : pl_app_detail(f->job->app)));
}

static pl_err take_file(struct tool_found *key, const struct tool_finder *f, bool named)
{
    key->form = named ? TOOL_FORM_NAME : TOOL_FORM_FILE;
    if (!named && pl_luks_is_container(key->path)) {
        key->form = TOOL_FORM_DISK;
        PL_TRY(tool_container_copy(key, f->t));
    }
    if (f->refreshes || !tool_exists(key->path))
        refresh(key, f);
    return PL_OK;
}

static pl_err fetch_record(struct tool_found *key, const struct tool_finder *f)
{
    const char *folder = tool_home_name(f->t);
    bool named;
    if (!f->job)
        return pl_hsm_key_find(key->path, &named, f->hsm, key->given);
    PL_REQUIRE(pl_hsm_folder_file(key->path, folder, key->given, "key") == PL_OK, NAME_UNKNOWN);
    PL_TRY(pl_descriptor_sync(f->job->app, f->job->anchor, key->path));
    return pl_hsm_folder_find(key->path, &named, folder, key->given);
}

/* The name may omit the id, if only one deleted secret fits then. */
static bool find_customers_deleted(struct tool_found *key, const struct tool *t)
{
    char pattern[PATH_MAX];
    glob_t found;
    (void)snprintf(pattern, sizeof(pattern), "%s/" PL_CUSTOMER_DELETED "%s{,-????????}.key",
                   tool_home_name(t), key->given);
    const bool is_one = glob(pattern, GLOB_BRACE, NULL, &found) == 0 && found.gl_pathc == 1;
    if (is_one) {
        (void)snprintf(key->path, sizeof(key->path), "%s", found.gl_pathv[0]);
        key->form = TOOL_FORM_TRACKED;
    }
    globfree(&found);
    return is_one;
}

static pl_err fetch_tracked(struct tool_found *key, struct tool_finder *f)
{
    PL_REQUIRE(!f->no_inventory && tool_follows_rosters(f->t), NAME_UNKNOWN);
    PL_TRY(tool_finder_read_tracked(f));
    const struct pl_bytes deleted = pl_inventory_deleted(f->tracked, key->given);
    if (deleted.n && tool_takes_tracked(f->t)) {
        key->form = TOOL_FORM_TRACKED;
        return tool_copy_store(key->path, f->t, key->given, pl_span(deleted.p, deleted.n));
    }
    const struct pl_key_health *item = tool_tracked_find(f->t, f->tracked, key->given);
    if (item && !tool_takes_tracked(f->t))
        tool_note(f->t,
                  "this folder has only a copy of the descriptor of %s, and this command would "
                  "rewrite it; give the original file, or use `pleiad luks` for a disk",
                  item->name);
    if (!item && tool_has_trait(f->t, TOOL_NEEDS_DELETED) && find_customers_deleted(key, f->t))
        return PL_OK;
    if (!item && tool_has_trait(f->t, TOOL_NEEDS_DELETED))
        tool_note(
            f->t,
            "a deleted disk or outside secret has no name; give --key its image or descriptor");
    PL_REQUIRE(item && tool_takes_tracked(f->t), NAME_UNKNOWN);
    key->form = TOOL_FORM_TRACKED;
    key->item = item;
    return tool_tracked_store(key->path, f->t, item, item->former);
}

pl_err tool_key_resolve(struct tool_found *out, struct tool_finder *f, const char *given)
{
    bool named;
    *out = (struct tool_found){.given = given};
    pl_err e = pl_hsm_folder_find(out->path, &named, tool_home_name(f->t), given);
    if (e == PL_OK) {
        PL_TRY(take_file(out, f, named));
        if (!named || tool_exists(out->path))
            return PL_OK;
        *out = (struct tool_found){.given = given}; /* another member has freed the name */
    } else if (pl_err_code(e) != PL_E_NAME_UNKNOWN) {
        return e;
    }
    if (tool_key_is_pattern(given))
        tool_note(f->t, "this command takes one key, and no pattern");
    e = fetch_record(out, f);
    if (pl_err_code(e) == PL_E_NAME_UNKNOWN)
        return fetch_tracked(out, f);
    if (e == PL_OK)
        out->form = TOOL_FORM_NAME;
    else
        (void)snprintf(out->detail, sizeof(out->detail), "%s",
                       !f->job ? pl_hsm_detail() : pl_app_detail(f->job->app));
    return e;
}

int tool_key_fail(const struct tool *t, const struct tool_found *key, pl_err e)
{
    return *key->detail ? tool_fail_with(t, key->given, e, "%s", key->detail)
                        : tool_fail(t, key->given, e);
}

int tool_key_find(struct tool_found *out, const struct tool *t, struct pl_hsm *hsm,
                  const char *given)
{
    struct tool_finder f PL_CLEANUP(tool_finder_end) = {.t = t, .hsm = hsm};
    const pl_err e = tool_key_resolve(out, &f, given);
    out->item = NULL;
    return e == PL_OK || (!out->form && tool_exit_for(e) == TOOL_REFUSED)
               ? -1
               : tool_key_fail(t, out, e);
}

const char *tool_key_locator(const struct tool_found *key)
{
    return key->form == TOOL_FORM_DISK || key->form == TOOL_FORM_TRACKED ? key->path : key->given;
}

/* ---- The one key of a command that reads --descriptor ---------------------------------------- */

static struct tool_found the_key; /* the option's value is its `path` */

const char *tool_key_given(const struct tool *t)
{
    if (tool_nth_if_taken(t, "key", 0))
        return tool_text(t, "key");
    return the_key.form == TOOL_FORM_DISK ? the_key.given : tool_text(t, "descriptor");
}

static int fail_to_find(const struct tool *t, const char *name, pl_err e)
{
    if (pl_err_code(e) != PL_E_NAME_UNKNOWN || tool_exists(tool_home_name(t)))
        return tool_fail(t, name, e);
    return tool_fail_with(
        t, name, e,
        "there is no such descriptor file, and no folder %s with named keys; name "
        "the constellation's folder with --dir or PLEIAD_HOME",
        tool_home_name(t));
}

bool tool_is_in_tee(void)
{
    struct pl_tee_device *tee;
    if (getenv(PL_SIM_FD_ENV)) /* that connection can be opened only once */
        return true;
    const pl_err e = pl_tee_open(&tee, NULL);
    pl_tee_close(tee);
    return pl_err_code(e) != PL_E_TEE_NONE;
}

/* An application's folder need not have joined the team, since its anchor names that. */
static bool may_have_records(const struct tool *t)
{
    return tool_follows_rosters(t) || (tool_nth_if_taken(t, "anchor", 0) &&
                                       tool_exists(tool_home_name(t)) && tool_is_in_tee());
}

/* Commands that write a new descriptor have no --key. */
int tool_key_expect(struct tool *t)
{
    if (!tool_takes(t, "key") || !tool_takes(t, "descriptor"))
        return -1;
    const char *name = tool_text(t, "key"), *file = tool_text(t, "descriptor");
    const char *given = name ? name : file;
    bool named;
    if (name && file)
        return tool_usage(t, "give --key or --descriptor, not both");
    if (!given || tool_many_keys(t))
        return -1;
    the_key.given = given;
    const pl_err e =
        name ? pl_hsm_folder_find(the_key.path, &named, tool_home_name(t), name) : PL_OK;
    if (e != PL_OK && (pl_err_code(e) != PL_E_NAME_UNKNOWN || !may_have_records(t)))
        return fail_to_find(t, name, e);
    if (!*the_key.path)
        (void)snprintf(the_key.path, sizeof(the_key.path), "%s", the_key.given);
    for (unsigned i = 0; i < t->n_given; i++)
        if (t->given[i].value == file)
            t->given[i].value = the_key.path;
    return tool_default(t, "descriptor", the_key.path);
}

int tool_key_settle(const struct tool *t, const struct tool_job *j, enum tool_who who)
{
    struct tool_finder f PL_CLEANUP(tool_finder_end) = {
        .t = t, .job = j, .refreshes = !j->cached, .no_inventory = who != TOOL_OWNER};
    if (!the_key.given || the_key.form)
        return -1;
    const pl_err e = tool_text(t, "key") ? tool_key_resolve(&the_key, &f, the_key.given)
                                         : take_file(&the_key, &f, false);
    the_key.item = NULL;
    return e == PL_OK ? -1 : tool_key_fail(t, &the_key, e);
}
