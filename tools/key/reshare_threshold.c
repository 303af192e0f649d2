/* pleiad key reshare, for a threshold key. */
#include "private/cleanup.h"
#include "private/team.h"
#include "tools/key/custody.h"

#include <inttypes.h>
#include <string.h>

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

int tool_threshold_print(const struct tool_changing *k)
{
    const struct pl_threshold_outcome *o = &((const struct tool_reshare *)k->arg)->of_threshold;
    if (k->error != PL_OK)
        return tool_use_fail(k->each->t, k->subject, k->error);
    if (k->each->t->json)
        print_json(o);
    else
        printf("the key is %s a %zu-of-%zu threshold key, generation %" PRIu64 "\n",
               o->changed ? "now" : "still", o->threshold, o->members, o->generation);
    return TOOL_DONE;
}

static void advise(const struct tool *t, const struct pl_threshold_outcome *o, const char *type)
{
    const bool encrypts = strcmp(type, "aes256_gcm") == 0 || strncmp(type, "rsa", 3) == 0;
    char id[2 * PL_ID_BYTES + 1];
    if (o->resumed)
        tool_note(t, "an interrupted reshare was completed");
    if (encrypts && !o->changed && !o->resumed)
        tool_note(t, "subkeys cannot be refreshed; `pleiad key rotate --fresh` generates new ones");
    if (!tool_text(t, "replace") && !o->resumed)
        tool_advise_once(
            t, "this does not shut out whoever once broke into a member; for that, replace "
               "the member by a new vault, rotate, and retire the old versions");
    for (size_t i = 0; i < o->absent; i++) {
        pl_hex(id, PL_ARR(o->absent_id[i]));
        tool_note(t, "vault %.8s took no part, and may still have its old share", id);
    }
    if (o->forced)
        tool_note(t, "WARNING: enough of those vaults could still use the key together; erase "
                     "their disks and backups");
    if (o->changed && !encrypts && pl_team_is_folder(tool_home_name(t)))
        tool_advise_once(
            t, "earlier backups have only the old shares; take a new one, and erase those");
}

pl_err tool_threshold_reshare(const struct tool_changing *k)
{
    struct pl_hsm_key *key PL_CLEANUP(pl_hsm_key_cleanup) = NULL;
    struct pl_threshold_outcome *o = &((struct tool_reshare *)k->arg)->of_threshold;
    const struct pl_reshare_order *given = &((struct tool_reshare *)k->arg)->order;
    const struct pl_threshold_order order = {.threshold = given->k,
                                             .members = given->n,
                                             .replace = given->replace,
                                             .replaced = given->replaced,
                                             .add = given->add,
                                             .added = given->added,
                                             .vendors = given->vendors,
                                             .force = tool_flag(k->each->t, "force"),
                                             .approval = k->approvals->file,
                                             .approvals = k->approvals->n,
                                             .life_s = k->life_s};
    if (k->text)
        return pl_hsm_key_reshare_request(k->text, k->each->hsm, k->path, &order);
    *o = (struct pl_threshold_outcome){};
    PL_TRY(pl_hsm_key_open(&key, k->each->hsm, k->path));
    PL_TRY(pl_hsm_key_reshare(o, k->each->hsm, k->path, &order));
    advise(k->each->t, o, pl_hsm_key_type(key));
    return o->changed ? PL_OK : tool_change_set(k, TOOL_KEY_ALREADY, "");
}
