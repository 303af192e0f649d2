/* The owner's commands that set up a console for a team, which does not have the owner's key. */
#include "integrations/console/changes.h"
#include "platform/input/input.h"
#include "private/cleanup.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { PRINCIPAL_MAX = 16384 };

static const char group[] = "auditors", name[] = "console", reference[] = "auditors/console";

/* Prints a path so that a shell reads it as one word. */
static void print_word(const char *before, const char *word, const char *after)
{
    struct pl_wr text PL_CLEANUP(pl_wr_free) = pl_wr_heap(4 * strlen(word) + 2);
    console_shell_word(&text, word);
    printf("%s%.*s%s", before, (int)text.n, text.n ? (const char *)text.p : "", after);
}

static pl_err print_json(json_t *json)
{
    json_auto_t *owned = json;
    PL_REQUIRE(json_dumpf(owned, stdout, JSON_COMPACT) == 0 && putchar('\n') != EOF, FILE_IO);
    return PL_OK;
}

pl_err team_export(struct console *c)
{
    struct handle *handle PL_CLEANUP(handle_release) = handle_take(c);
    const char *folder = c->config->export;
    const struct console_config config = {.hsm = {.folder = folder}};
    struct console team = {.config = &config};
    char path[PATH_MAX];
    PL_TRY(pl_hsm_folder_export(handle->hsm, folder));
    PL_TRY(state_open(&team));
    PL_TRY(state_make_identity(path, &team));
    snprintf(path, sizeof(path), "%s/principal.json", team.state);
    if (c->config->json)
        return print_json(json_pack("{ss,ss}", "folder", folder, "principal", path));
    print_word("", folder,
               " now has this folder's public files, and a key of its own for the console.\n"
               "Let that key read, and optionally freeze, every key of this folder:\n\n");
    print_word("  pleiad console --dir ", c->config->hsm.folder, "");
    print_word(" --add-auditor ", path, " --allow-freeze\n\n");
    printf("Then serve the copy, on another host or as another user:\n\n");
    print_word("  pleiad console --dir ", folder, " --url https://HOST\n\n");
    printf("Export again after you have added keys or vaults.\n");
    return PL_OK;
}

/* ---- Listing the console in policies --------------------------------------------------------- */

static bool lists(const json_t *array, const char *text)
{
    for (size_t i = 0; i < json_array_size(array); i++) {
        const char *item = json_string_value(json_array_get(array, i));
        if (item && strcmp(item, text) == 0)
            return true;
    }
    return false;
}

static bool covers(const json_t *principals)
{
    return lists(principals, reference) || lists(principals, "auditors/*") ||
           lists(principals, "*");
}

static bool allows(const json_t *rules, const char *op)
{
    for (size_t i = 0; i < json_array_size(rules); i++) {
        const json_t *rule = json_array_get(rules, i);
        if (covers(json_object_get(rule, "to")) && lists(json_object_get(rule, "allow"), op) &&
            !json_object_get(rule, "when"))
            return true;
    }
    return false;
}

static void allow_reading(json_t *rules)
{
    static const char *const ops[] = {"describe", "list", "read_policy", "audit"};
    json_auto_t *missing = json_array();
    for (size_t i = 0; i < sizeof(ops) / sizeof(ops[0]); i++)
        if (!allows(rules, ops[i]))
            json_array_append_new(missing, json_string(ops[i]));
    if (json_array_size(missing) > 0)
        json_array_append_new(rules, json_pack("{ss,sO,s[s]}", "id", "console-reads", "allow",
                                               missing, "to", reference));
}

/* Returns the vault's policy with the console in it; NULL if that changes nothing. */
static json_t *edited(const struct console *c, const struct pl_admin_vault *vault,
                      json_t *principal)
{
    json_auto_t *old = json_loadb(vault->policy.p, vault->policy.n, 0, NULL);
    json_auto_t *policy = json_deep_copy(old);
    if (!policy || policy_add(policy, group, name, principal) != PL_OK)
        return NULL;
    allow_reading(json_object_get(policy, "operations"));
    json_t *narrow = json_object_get(json_object_get(policy, "mutability"), "narrow");
    if (c->config->allow_freeze && !covers(json_object_get(narrow, "by")))
        json_array_append_new(json_object_get(narrow, "by"), json_string(reference));
    return json_equal(old, policy) ? NULL : json_incref(policy);
}

/* Saves the policy, and returns the commands that get it approved and set. */
static json_t *approval_commands(const char *key, const json_t *policy, const char *seen)
{
    char file[PL_HSM_NAME_MAX + 32];
    const char *owner = policy_owner(policy);
    char *text = json_dumps(policy, JSON_INDENT(2));
    snprintf(file, sizeof(file), "%s.console.json", key);
    const pl_err e =
        text ? pl_file_write(file, pl_span_str(text), 0600, PL_FILE_REPLACE) : PL_FAIL(NO_MEMORY);
    free(text);
    if (e != PL_OK)
        return json_sprintf("needs approvals, and %s cannot be written: %s", file,
                            pl_error_text(e));
    return json_sprintf(
        "needs approvals. With this folder, and the console's URL and token, run:\n"
        "  pleiad approval request --op update-policy --key %s --owner %s --policy %s "
        "--to URL --to-token TOKEN --out %s.approved.json\n"
        "  pleiad policy set --key %s --owner %s --seen %s --approval %s.approved.json %s",
        key, owner, file, key, key, owner, seen, key, file);
}

/* Whether the policies that were read leave freezing to the owners by default. */
static bool lacks_narrow(const struct pl_admin *admin)
{
    const struct pl_admin_vault *vault;
    bool lacks = false;
    for (size_t i = 0; (vault = pl_admin_vault_at(admin, i)); i++) {
        json_auto_t *policy = json_loadb(vault->policy.p, vault->policy.n, 0, NULL);
        lacks |= policy && !json_object_get(json_object_get(policy, "mutability"), "narrow");
    }
    return lacks;
}

/* Returns what is left to do as a JSON string, or NULL if every vault lists the console. */
static json_t *add_to_key(struct console *c, const char *key_name, json_t *principal)
{
    struct key key PL_CLEANUP(key_close) = {0};
    const struct pl_admin_vault *vault = NULL;
    json_auto_t *policy = NULL, *change = json_object();
    char seen[ID_SIZE] = "";
    pl_err e = key_open(&key, c, key_name);
    if (e != PL_OK)
        return json_string(pl_error_text(e));
    e = pl_admin_read_policy(key.admin);
    for (size_t i = 0; !policy && (vault = pl_admin_vault_at(key.admin, i)); i++)
        policy = edited(c, vault, principal);
    if (policy) {
        memcpy(seen, vault->seen, sizeof(seen));
        e = policy_plan(key.admin, policy, vault);
    }
    if (e != PL_OK)
        return json_string(pl_error_message(e, pl_hsm_detail()));
    struct outcome o PL_CLEANUP(outcome_free) =
        policy ? change_apply(&key, change, PL_OK, "") : outcome_of_reading(key.admin);
    if (o.lacks_approvals)
        return approval_commands(key_name, policy, seen);
    if (json_object_size(o.lagging) > 0)
        return lagging_note(c, o.vaults, o.lagging);
    if (c->config->allow_freeze && lacks_narrow(key.admin))
        return json_string("lists auditors/console, which cannot freeze it: the policy has no "
                           "mutability.narrow");
    return NULL;
}

static pl_err read_principal(json_t **out, const char *path)
{
    struct pl_wr text PL_CLEANUP(pl_wr_free) = {0};
    PL_TRY(pl_hsm_explain(pl_input_read(&text, path, PRINCIPAL_MAX), "%s", path));
    *out = json_loadb((const char *)text.p, text.n, JSON_REJECT_DUPLICATES, NULL);
    if (!*text_of(*out, "kind"))
        return pl_hsm_explain(PL_FAIL(CALL_ARGUMENT),
                              "%s is not a principal; give the file console/principal.json that "
                              "--export wrote",
                              path);
    return PL_OK;
}

pl_err team_add_auditor(struct console *c)
{
    struct pl_hsm_result *keys PL_CLEANUP(pl_result_cleanup) = NULL;
    json_auto_t *principal = NULL, *report = json_object();
    size_t failed = 0;
    PL_TRY(read_principal(&principal, c->config->add_auditor));
    PL_TRY(pl_hsm_folder_list(&keys, c->config->hsm.folder));
    for (size_t i = 0; i < pl_hsm_result_count(keys); i++) {
        const char *key = pl_hsm_result_bytes(pl_hsm_result_item(keys, i), NULL);
        json_auto_t *left = add_to_key(c, key, principal);
        failed += left != NULL;
        json_object_set_new(report, key, json_pack("{sb,sO*}", "listed", !left, "note", left));
        if (!c->config->json)
            printf("%s: %s\n", key, left ? json_string_value(left) : "lists auditors/console");
    }
    if (c->config->json)
        PL_TRY(print_json(json_pack("{sO}", "keys", report)));
    return pl_hsm_explain(failed ? PL_FAIL(KEYS_SOME) : PL_OK,
                          "%zu of %zu keys are not set up completely", failed,
                          pl_hsm_result_count(keys));
}
