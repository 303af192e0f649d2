/* pleiad key rotate. */
#include "private/cleanup.h"
#include "private/pinned.h"
#include "private/replicas.h"
#include "private/rotation.h"
#include "private/team.h"
#include "tools/key/custody.h"

#include <string.h>

/* The key and the result stay in the tool_use, for the printer. */
static pl_err rotate(const struct tool_changing *k)
{
    const struct tool *t = k->each->t;
    const struct pl_hsm_options options =
        PL_HSM_OPTIONS(.min_version = (uint32_t)tool_number(t, "min-version", 0),
                       .fresh = tool_flag(t, "fresh"), .approval = k->approvals->file,
                       .approvals = k->approvals->n);
    const struct pl_hsm_call call = {.op = PL_HSM_ROTATE, .options = &options};
    struct tool_use *u = k->arg;
    tool_use_end(u);
    PL_TRY(pl_hsm_key_open(&u->key, k->each->hsm, k->path));
    (void)pl_hsm_begin_pinning(k->each->hsm);
    if (k->text)
        return pl_hsm_approval_request(u->key, &call, 1, NULL, k->life_s, k->text);
    PL_TRY(tool_note_unsearched(t, pl_hsm_run(u->key, &call, &u->result)));
    const char *lagging = pl_rotation_lagging(u->result);
    if (lagging)
        tool_note(t,
                  "the replica in vault %s lacks the new version; a repair gives it the version "
                  "once its vault serves",
                  lagging);
    if (pl_hsm_result_is_fresh(u->result) && pl_team_is_folder(tool_home_name(t)))
        tool_advise_once(
            t, "no backup has this version yet, and none can derive it; unless the vaults are "
               "sealed, run `pleiad constellation backup` before data depends on it");
    if (strcmp(pl_hsm_result_bytes(u->result, NULL), PL_HSM_CAUGHT_UP) == 0)
        k->key->warning = "an unfinished rotation was completed, and no version was added";
    if (tool_use_row(u)->public_n && !options.min_version)
        tool_advise_once(t, "PKCS#11, SSH and OpenPGP keep the earlier version until it is "
                            "retired; PKCS#11 programs find the new one as LABEL@VERSION");
    else if (tool_use_row(u)->public_n && options.min_version > 1)
        tool_advise_once(t, "PKCS#11 labels, SSH and OpenPGP now mean a version that is not "
                            "retired; give their programs its certificate or public key");
    return PL_OK;
}

static int print(const struct tool_changing *k)
{
    const struct tool *t = k->each->t;
    const struct tool_use *u = k->arg;
    if (k->error != PL_OK)
        return tool_use_fail(t, k->subject, k->error);
    if (t->json)
        return tool_use_print(t, u, NULL, TOOL_OUT_NOTHING);
    tool_put(stdout, TOOL_KEY_SHOWN(pl_hsm_key_name(u->key)));
    printf(" is at version %u", (unsigned)pl_hsm_result_version(u->result));
    const unsigned oldest = (unsigned)tool_number(t, "min-version", 0);
    if (oldest == 1)
        printf("; no version is retired");
    else if (oldest)
        printf("; the versions below %u are retired", oldest);
    if (k->key->warning)
        printf("; %s", k->key->warning);
    k->key->warning = NULL;
    putchar('\n');
    return TOOL_DONE;
}

static pl_err sort(const struct tool_changing *k)
{
    const char *oldest = tool_text(k->each->t, "min-version");
    char text[128] = "Add a version.";
    if (pl_admin_key(k->admin)->k > 1 && !tool_key_is_threshold(k))
        return tool_key_leave_out(k, "a split secret has no versions");
    if (tool_number(k->each->t, "min-version", 0) == 1)
        return tool_change_set(k, TOOL_KEY_PLANNED, "Make all versions usable.");
    if (tool_flag(k->each->t, "fresh") && !oldest)
        return tool_change_set(
            k, TOOL_KEY_PLANNED,
            "Add a version. A key without room drops its oldest retired version for good.");
    if (oldest)
        (void)snprintf(text, sizeof(text),
                       "Retire the versions below %s, and make all others usable.", oldest);
    return tool_change_set(k, TOOL_KEY_PLANNED, text);
}

int tool_key_rotate(struct tool *t)
{
    t->key_traits = TOOL_REWRITES;
    struct tool_each e PL_CLEANUP(tool_each_end) = {0}; /* its hsm outlives the key */
    struct tool_use u PL_CLEANUP(tool_use_end) = {0};
    return tool_change_run(
        &e, t,
        &(struct tool_change){.request = rotate,
                              .apply = rotate,
                              .arg = &u,
                              .caller = TOOL_APP,
                              .one = {NULL, print, NULL},
                              .list = {sort, "Change the versions of these keys?", "changed"},
                              .leaves_no_state = true});
}

const struct tool_opt tool_key_rotate_opts[] = {
    TOOL_KEYS_OPT(true),
    TOOL_MIN_VERSION_OPT,
    {.name = "fresh",
     .arg = TOOL_FLAG,
     .help = "generate material that no earlier version or backup gives"},
    TOOL_CHANGE_OPTS,
    TOOL_YES_OPT,
    TOOL_CALLER_OPTS,
    {0}};
