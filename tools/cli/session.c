#include "tools/cli/session.h"
#include "platform/platform.h"
#include "private/places.h"
#include "private/restore.h"
#include "private/threshold.h"

const char *tool_use_option(const struct tool *t, const char *name)
{
    return tool_takes(t, name) ? tool_text(t, name) : NULL;
}

static void name_faulty(void *arg, const char *key_name, const struct pl_place *member)
{
    char id[2 * PL_ID_BYTES + 1];
    pl_hex(id, PL_ARR(member->vault_id));
    tool_note(arg,
              "WARNING: vault %.8s sent a wrong part of %s, and was passed over; replace it with "
              "`pleiad key reshare --replace`",
              id, key_name);
}

static void name_suspects(void *arg, const char *key_name, const struct pl_place *members, size_t n)
{
    char vaults[PL_PLACE_IDS_SIZE];
    tool_note(arg,
              "WARNING: one of the vaults %s sent a wrong part of %s; the signature is correct, "
              "and `pleiad drill` can find that vault unless the key has a quota or needs approval",
              pl_place_ids(vaults, members, n), key_name);
}

int tool_connect(struct pl_hsm **out, struct tool *t, struct pl_hsm_config config,
                 const char *identity)
{
    const char *folder = tool_home_name(t), *anchor = tool_text(t, "anchor");
    const struct pl_app_config app = {.client_key = identity,
                                      .token = tool_nth_if_taken(t, "token", 0)};
    /* An application needs only an anchor and a descriptor. */
    const bool needs_folder =
        config.as_owner || !anchor || tool_text(t, "dir") || tool_exists(folder);
    config.folder = needs_folder ? folder : NULL;
    config.anchor = anchor;
    config.app = &app;
    config.connections = 1;
    config.deadline_ms = (unsigned)tool_number(t, "deadline", 0);
    pl_err e = pl_hsm_open(out, &config);
    if (e == PL_OK)
        e = pl_process_harden(); /* after the TEE has measured this process */
    if (e != PL_OK)
        return tool_use_fail(t, NULL, e);
    pl_hsm_on_faulty(*out, name_faulty, t);
    pl_hsm_on_suspected(*out, name_suspects, t);
    if (pl_hsm_awaits_restore(*out))
        tool_note(t, "WARNING: the team awaits a restore, so keys are missing, and a new key or "
                     "replica may take the place of one in the backup");
    if (anchor && pl_hsm_attested(*out) && !pl_hsm_anchor_measured(*out))
        tool_note(t, "%s is not measured input of this process: trusted as a file", anchor);
    return -1;
}
