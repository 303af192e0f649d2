#include "client/plan/explain.h"
#include "client/hsm/hsm.h"
#include "client/plan/shared.h"

#include <stdio.h>

static const struct {
    const char *word, *verb, *text;
} actions[PL_DO_KINDS] = {
    [PL_DO_NOTHING] = {"", "", ""},
    [PL_DO_FREEZE] = {"freeze", "freeze a copy", "freeze the %scopy in vault %s"},
    [PL_DO_UNFREEZE] = {"unfreeze", "unfreeze a copy", "unfreeze the %scopy in vault %s"},
    [PL_DO_DELETE] = {"delete", "delete a copy", "delete the %scopy in vault %s"},
    [PL_DO_RESTORE] = {"restore", "restore a copy", "restore the %scopy in vault %s"},
    [PL_DO_DESTROY] = {"destroy", "destroy a copy", "destroy the %scopy in vault %s"},
    [PL_DO_SET_POLICY] = {"set_policy", "change the policy",
                          "give the %scopy in vault %s the current policy"},
    [PL_DO_UPDATE_PROFILES] = {"update_profiles", "update the vault profiles",
                               "bring the policy's vault profiles up to date"},
    [PL_DO_ROTATE] = {"rotate", "add a version", "add a missing version to the %scopy in vault %s"},
    [PL_DO_SET_MIN_VERSION] = {"set_min_version", "retire versions",
                               "set the oldest version of the %scopy in vault %s"},
    [PL_DO_CHOOSE] = {"transfer", "copy the key", "make a %scopy in vault %s"},
    [PL_DO_TRANSFER] = {"transfer", "copy the key", "make a %scopy in vault %s"},
    [PL_DO_ADOPT] = {"adopt", "accept the new copy",
                     "name the %scopy in vault %s in the descriptor"},
    [PL_DO_ABANDON] = {"abandon", "give up a transfer",
                       "give up the unfinished %scopy in vault %s"},
    [PL_DO_RELEASE] = {"release", "remove a holder",
                       "take the %scopy in vault %s out of the descriptor"},
    [PL_DO_RESHARE] = {"reshare", "reshare the key",
                       "reshare the key, with new shares in place of lost ones"},
    [PL_DO_ACTIVATE] = {"activate", "finish the key's creation",
                        "activate the %sshare that an interrupted creation left in vault %s"},
    [PL_DO_DROP] = {"delete", "finish the key's creation",
                    "drop the %sshare that an interrupted creation left in vault %s"},
    [PL_DO_REBUILD] = {"rebuild", "rebuild a share", "rebuild the lost %sshare in vault %s"},
};

/* Each text takes the vault's id once or twice. */
static const struct {
    enum pl_code code;
    const char *text;
} obstacles[PL_LEFT_KINDS] = {
    [PL_LEFT_SILENT] = {PL_E_NET_DEADLINE, "vault %s does not answer; try again when it does"},
    [PL_LEFT_MEMBER_SILENT] =
        {PL_E_NET_CONNECT,
         "every new member must take part, and vault %s does not answer; try again when it does"},
    [PL_LEFT_NO_MEMBER] =
        {PL_E_SPLIT_FEW, "the key needs a separate vault and machine for each of its shares, "
                         "and too few can take one; for each missing share, start or add a vault"},
    [PL_LEFT_QUORUM] =
        {PL_E_DENIED,
         "vault %s has no successor, and only the quorum gives its place to another vault"},
    [PL_LEFT_HIDDEN] = {PL_E_DENIED, "vault %s does not let this caller describe the key and read "
                                     "its policy; the key's owner can allow that"},
    [PL_LEFT_PENDING] = {PL_E_KEYS_PENDING, "the last change in vault %s is not yet durable and "
                                            "witnessed; repeat the command"},
    [PL_LEFT_PREPARED] = {PL_E_STATE, PL_NEVER_ACTIVATED},
    [PL_LEFT_MISSING] = {PL_E_REPLICA_DIFFERS,
                         "vault %s no longer has the key; if it was not destroyed on purpose, run "
                         "`pleiad key replicate` or `key reshare` with `--key KEY --replace %s`"},
    [PL_LEFT_STATE] = {PL_E_REPLICA_LAGS,
                       "the key's state differs in vault %s from the other vaults or the record; "
                       "decide with `pleiad key freeze`, `unfreeze`, `delete` or `restore`"},
    [PL_LEFT_POLICY] = {PL_E_REPLICA_LAGS,
                        "the key's policy differs in vault %s from the other vaults or the record; "
                        "compare with `pleiad policy render`, and decide with `pleiad policy set`"},
    [PL_LEFT_MIN_VERSION] = {PL_E_REPLICA_LAGS, "the key's minimum version differs in vault %s; "
                                                "decide with `pleiad key rotate --min-version`"},
    [PL_LEFT_MATERIAL] = {PL_E_REPLICA_DIFFERS,
                          "vault %s and another have different material for one version; replace "
                          "the wrong one with `pleiad key replicate --replace`"},
    [PL_LEFT_AHEAD] = {PL_E_REPLICA_LAGS,
                       "only vault %s has the newest version; `pleiad key rotate "
                       "--key KEY` gives it to the others"},
    [PL_LEFT_VERSION_LOST] =
        {PL_E_REPLICA_LAGS, "vault %s and the other holders lack the key's last version; restore a "
                            "newer backup, or make a new version with `pleiad key rotate --fresh`"},
    [PL_LEFT_BEHIND] = {PL_E_REPLICA_LAGS,
                        "vault %s missed a rotation, and can catch up only while "
                        "the key is active; unfreeze it"},
    [PL_LEFT_UNREVIEWED] = {PL_E_KEYS_SOME,
                            "a change of policy is unfinished; review and finish it "
                            "with `pleiad policy set --key KEY --resume`"},
    [PL_LEFT_NOT_OWNER] = {PL_E_DENIED,
                           "copies are missing, and only the key's owner can make them"},
    [PL_LEFT_INACTIVE] = {PL_E_STATE,
                          "the key is frozen or deleted at vault %s, and gets new copies only once "
                          "it is unfrozen; if somebody reshared or moved it, use their descriptor, "
                          "and otherwise unfreeze or restore it first"},
    [PL_LEFT_LOST] =
        {PL_E_RECOVER_FEW,
         "too few copies remain; start a vault that held the key, or restore a backup with `pleiad "
         "restore`; otherwise it is lost: move its files out of keys/, or in a team run `pleiad "
         "repair --key KEY --give-up` once the quorum has deleted any copies that remain"},
    [PL_LEFT_LIMIT] = {PL_E_TRANSFER_REPLICAS,
                       "the policy allows fewer replicas than are wanted; run "
                       "`pleiad key replicate --key KEY --update-policy`"},
    [PL_LEFT_NO_VAULT] = {PL_E_REPLICA_FEW, "no other vault can take a copy; start or add one"},
    [PL_LEFT_NOT_ACCEPTED] = {PL_E_TRANSFER_PROFILE,
                              "the policy does not accept the build of vault %s; its owner can run "
                              "`pleiad profile stage --vault` and `pleiad profile promote`, or "
                              "`pleiad key replicate --update-policy`"},
    [PL_LEFT_MACHINE] = {PL_E_PLATFORM_TWICE,
                         "vault %s holds another share on the target's machine; choose another "
                         "target, or use `pleiad key reshare` instead"},
    [PL_LEFT_MACHINE_HIDDEN] = {PL_E_NET_DEADLINE,
                                "vault %s holds another share, and may be on the target's machine; "
                                "try again when it answers, and only if it is lost for good, "
                                "reshare without it or give --allow-unreachable"},
    [PL_LEFT_RECEIVED] = {PL_E_KEY_EXISTS,
                          "the target has received the key; repeat the hand-over to finish"},
    [PL_LEFT_TARGET_GONE] =
        {PL_E_NET_CONNECT,
         "the target of a hand-over, vault %s, has left the constellation; repeat "
         "`pleiad key hand-over` with --abort"},
    [PL_LEFT_FORMER] = {PL_E_STATE,
                        "vault %s keeps a former copy, since too few holders confirm all that it "
                        "contains; repair again when all holders serve, and only if it then "
                        "remains, have the owner remove it with `pleiad key hand-over "
                        "--destroy-source` or `pleiad key reshare --retire`"},
    [PL_LEFT_BLOB] =
        {PL_E_STATE,
         "vault %s keeps a former copy, since a wrapped_blob there may need it; hand "
         "the blob over, or remove the copy with `pleiad key hand-over --destroy-source`"},
    [PL_LEFT_STRAY] =
        {PL_E_KEY_EXISTS,
         "vault %s holds a copy that this descriptor does not name; use the newest "
         "descriptor, and only if there is none and no other command is changing the key, run "
         "`pleiad key hand-over --key KEY --from %s --to %s --destroy-source`"},
};

const char *pl_action_verb(enum pl_action_kind kind) { return actions[kind].verb; }

const char *pl_action_word(enum pl_action_kind kind) { return actions[kind].word; }

void pl_action_text(char out[static PL_DETAIL_SIZE], struct pl_action a)
{
    snprintf(out, PL_DETAIL_SIZE, actions[a.kind].text,
             a.at->role == PL_ROLE_FORMER ? "former " : "", pl_short_id_of(a.at->vault_id).text);
}

/* ---- Holders of a team's key that differ ----------------------------------------------------- */

static bool has_change(const struct pl_plan *p, const struct pl_copy *copy,
                       enum pl_obstacle obstacle)
{
    if (obstacle == PL_LEFT_STATE)
        return pl_copy_exists(copy) && pl_copy_has_state(copy, p->state);
    if (obstacle == PL_LEFT_POLICY)
        return p->reviewed && equal(copy->policy, p->policy);
    return p->min_version && copy->min_version == p->min_version;
}

/* A holder that lacks a recorded change which another has made; NULL if there is none. */
static const struct pl_copy *find_lagging(const struct pl_plan *p, enum pl_obstacle obstacle)
{
    const struct pl_copy *lagging = NULL;
    bool begun = false;
    PL_EACH_COPY(copy, p) {
        const bool due[PL_LEFT_KINDS] = {[PL_LEFT_STATE] = copy->state_due,
                                         [PL_LEFT_POLICY] = copy->policy_due,
                                         [PL_LEFT_MIN_VERSION] = copy->versions_due};
        if (!is_holder(copy) || !pl_copy_exists(copy))
            continue;
        if (has_change(p, copy, obstacle))
            begun = true;
        else if (due[obstacle])
            lagging = copy;
        else
            return NULL;
    }
    return begun ? lagging : NULL;
}

static void explain_lag(struct pl_left *out, const struct pl_plan *p, const struct pl_copy *lagging)
{
    char change[64] = "a change of the key's policy";
    const bool is_state = out->obstacle == PL_LEFT_STATE;
    const bool repairs = p->maintains && (!is_state || p->state == PL_HSM_FREEZE);
    if (is_state)
        snprintf(change, sizeof(change), "`pleiad key %s`",
                 pl_action_word((enum pl_action_kind)p->state));
    else if (out->obstacle == PL_LEFT_MIN_VERSION)
        snprintf(change, sizeof(change), "`pleiad key rotate --min-version %u`",
                 (unsigned)p->min_version);
    out->at = lagging;
    snprintf(out->text, sizeof(out->text), "vault %s has missed %s; %s",
             pl_short_id_of(lagging->vault_id).text, change,
             repairs ? "an administrator's `pleiad repair --all` finishes that"
                     : "repeat that command, and have it approved if it needs the quorum");
}

/* Says what the quorum or a person must do about a deletion. Returns false if there is none. */
static bool explain_deletion(struct pl_left *out, const struct pl_plan *p)
{
    bool is_begun = false;
    PL_EACH_COPY(copy, p)
        is_begun |= is_holder(copy) && copy->state == PL_COPY_DELETED;
    if (is_begun)
        snprintf(out->text, sizeof(out->text), "%s", PL_DELETED_IN_PART);
    else if (pl_is_removal(p->state))
        snprintf(out->text, sizeof(out->text),
                 "its record has a deletion that no vault has made; repeat that command if it was "
                 "meant, and otherwise run `pleiad key unfreeze`");
    return is_begun || pl_is_removal(p->state);
}

/* Returns whether there is a better explanation than that somebody must decide. */
static bool explain_difference(struct pl_left *out, const struct pl_plan *p)
{
    if (!p->of_team || !pl_is_disagreement(out->obstacle))
        return false;
    const struct pl_copy *lagging = find_lagging(p, out->obstacle);
    if (lagging) {
        explain_lag(out, p, lagging);
        return true;
    }
    if (out->obstacle != PL_LEFT_STATE || p->insists)
        return false;
    if (explain_deletion(out, p))
        return true;
    /* A freeze reaches the vaults before its record, and a repair may have read the record before
     * an unfreeze. */
    out->error = PL_FAIL_FOR_NOW(DESCRIPTOR_BUSY);
    snprintf(out->text, sizeof(out->text),
             "the vaults and the record differ on whether the key is frozen; unless a freeze or "
             "unfreeze is still running, run `pleiad key freeze` or `pleiad key unfreeze`");
    return true;
}

/* A repair reports these obstacles as a reshare that has failed. */
static bool prevents_ceremony(enum pl_obstacle obstacle)
{
    return obstacle == PL_LEFT_MEMBER_SILENT || obstacle == PL_LEFT_NO_MEMBER ||
           obstacle == PL_LEFT_QUORUM;
}

void pl_plan_explain(struct pl_left *out, const struct pl_plan *p, struct pl_action a)
{
    const struct pl_copy *holder = pl_plan_find(p, PL_ROLE_HOLDER);
    const struct pl_short_id id = pl_short_id_of(a.at->vault_id);
    PL_EACH_COPY(copy, p)
        if (pl_copy_stays(copy) && same_handle(copy, a.at))
            holder = copy;
    *out = (struct pl_left){.error = pl_told_err(obstacles[a.obstacle].code),
                            .obstacle = a.obstacle,
                            .failed = prevents_ceremony(a.obstacle) ? PL_DO_RESHARE : PL_DO_NOTHING,
                            .at = a.at};
    if (explain_difference(out, p))
        return;
    if (a.obstacle == PL_LEFT_HIDDEN && a.at->prepared)
        snprintf(out->text, sizeof(out->text),
                 "the key's creation has not finished in vault %s; try again, and run `pleiad "
                 "repair` if that lasts",
                 id.text);
    else
        snprintf(out->text, sizeof(out->text), obstacles[a.obstacle].text, id.text, id.text,
                 pl_short_id_of((holder ? holder : a.at)->vault_id).text);
}
