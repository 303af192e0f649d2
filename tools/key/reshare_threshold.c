/* pleiad key reshare, for a threshold key. */
#include "pleiad/team.h"
#include "pleiad/threshold.h"
#include "tools/key/custody.h"

#include <inttypes.h>
#include <string.h>

bool tool_is_threshold_key(const char *descriptor)
{
    static struct pl_descriptor_info info;
    struct pl_wr text PL_CLEANUP(pl_wr_free) = {0};
    return descriptor && tool_read(&text, descriptor, TOOL_FILE_MAX) == PL_OK &&
           pl_descriptor_info(&info, NULL, text.p, text.n) == PL_OK && info.k > 1 &&
           strcmp(pl_hsm_descriptor_type(text.p, text.n), "raw_share") != 0;
}

static void print_json(const struct pl_threshold_outcome *o)
{
    char id[2 * PL_ID_BYTES + 1];
    fputs("{\"absent\":[", stdout);
    for (size_t i = 0; i < o->absent; i++) {
        pl_hex(id, PL_ARR(o->absent_id[i]));
        printf("%s\"%s\"", i ? "," : "", id);
    }
    printf("],\"changed\":%s,\"forced\":%s,\"generation\":%" PRIu64
           ",\"k\":%zu,\"n\":%zu,\"resumed\":%s}\n",
           o->changed ? "true" : "false", o->forced ? "true" : "false", o->generation, o->threshold,
           o->members, o->resumed ? "true" : "false");
}

void tool_threshold_warn(const struct tool *t, const struct pl_threshold_outcome *o)
{
    char id[2 * PL_ID_BYTES + 1];
    for (size_t i = 0; i < o->absent; i++) {
        pl_hex(id, PL_ARR(o->absent_id[i]));
        tool_note(t, "vault %.8s took no part, and may still have its old share", id);
    }
    if (o->forced)
        tool_note(t, "WARNING: enough of those vaults could still use the key together; erase "
                     "their disks and backups");
}

static void print_outcome(struct tool *t, const struct pl_threshold_outcome *o, bool encrypts)
{
    if (t->json)
        print_json(o);
    else
        printf("the key is %s a %zu-of-%zu threshold key, generation %" PRIu64 "\n",
               o->changed ? "now" : "still", o->threshold, o->members, o->generation);
    if (o->resumed)
        tool_note(t, "an interrupted reshare was completed");
    if (encrypts && !o->changed && !o->resumed)
        tool_note(t, "subkeys cannot be refreshed; `pleiad key rotate --fresh` generates new ones");
    if (!tool_text(t, "replace") && !o->resumed)
        tool_note(t, "this does not shut out whoever once broke into a member; for that, replace "
                     "the member by a new vault, rotate, and retire the old versions");
    tool_threshold_warn(t, o);
    if (o->changed && !encrypts && pl_team_is_folder(tool_home_name(t)))
        tool_note(t, "earlier backups have only the old shares; take a new one, and erase those");
}

int tool_threshold_reshare(struct tool *t, const char *descriptor)
{
    struct tool_use u PL_CLEANUP(tool_use_end) = {0};
    struct pl_threshold_outcome outcome = PL_THRESHOLD_OUTCOME();
    const char *replace[TOOL_VALUES_MAX], *add[TOOL_VALUES_MAX];
    unsigned vendors;
    if (tool_flag(t, "retire") || tool_text(t, "grant"))
        return tool_usage(t, "--retire and --grant are for split keys; `pleiad repair` removes "
                             "what former members have left");
    if (tool_number(t, "k", 0) && tool_number(t, "threshold", 0))
        return tool_usage(t, "give -k or --threshold, not both");
    if (!tool_diversity(t, &vendors))
        return TOOL_USAGE;
    int code = tool_use_connect(t, &u, true, tool_text(t, "identity"));
    if (code < 0)
        code = tool_use_open_key(t, &u, descriptor);
    if (code >= 0)
        return code;
    const struct pl_threshold_order order =
        PL_THRESHOLD_ORDER(.threshold = tool_number(t, "threshold", tool_number(t, "k", 0)),
                           .members = tool_number(t, "n", 0), .replace = replace,
                           .replaced = tool_collect(t, "replace", replace), .add = add,
                           .added = tool_collect(t, "to", add), .vendors = vendors,
                           .force = tool_flag(t, "force"), .approval = u.approvals.file,
                           .approvals = u.approvals.n,
                           .life_s = (int64_t)tool_number(t, "minutes", 5) * 60);
    if (tool_text(t, "request"))
        return tool_hand_over_requested(
            t, &u, tool_key_given(t),
            pl_hsm_key_reshare_request(&u.result, u.hsm, descriptor, &order));
    const pl_err e = pl_hsm_key_reshare(&outcome, u.hsm, descriptor, &order);
    if (e != PL_OK)
        return tool_use_fail(t, tool_key_given(t), e);
    print_outcome(t, &outcome,
                  strcmp(pl_hsm_key_type(u.key), "ed25519") != 0 &&
                      strcmp(pl_hsm_key_type(u.key), "x25519") != 0);
    return TOOL_DONE;
}
