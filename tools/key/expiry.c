#include "tools/key/expiry.h"
#include "private/vault_list.h"

#include <string.h>
#include <time.h>

enum {
    /* A running vault renews its 48-hour entry twice a day, so it always has more than this. */
    ENTRY_WARNING_S = 24 * 3600,
    LIST_WARNING_S = 7 * 24 * 3600,
    REGISTRY_MS = 1000, /* for the folder's registry, which the user has not asked about */
};

static void warn_of_list(const struct tool *t, const struct pl_anchor *anchor)
{
    const char *list = pl_anchor_vault_list(anchor);
    char when[PL_TIME_LEN + 1] = "";
    struct pl_json j;
    int64_t not_after_s;
    if (!list)
        return;
    pl_json_init(&j, pl_json_member(pl_json_member(pl_span_str(list), "statement"), "not_after"));
    if (!pl_json_time(&j, &not_after_s) || not_after_s - time(NULL) > LIST_WARNING_S)
        return;
    pl_time_format(when, not_after_s);
    tool_note(t, "the vault list expires at %s; renew it with `pleiad vault-list sign`", when);
}

static void warn_of_entry(const struct tool *t, const struct pl_registry_list *list,
                          const uint8_t vault_id[static PL_ID_BYTES])
{
    static const char remedy[] = "restart it, or move the key with `pleiad key hand-over`, "
                                 "`key replicate --replace` or `key reshare --replace`";
    const struct pl_registry_entry *entry = NULL;
    char id[2 * PL_ID_BYTES + 1], when[PL_TIME_LEN + 1] = "";
    pl_hex(id, pl_span(vault_id, PL_ID_BYTES));
    for (size_t i = 0; i < list->n; i++)
        if (memcmp(list->entry[i].place.vault_id, vault_id, PL_ID_BYTES) == 0)
            entry = &list->entry[i];
    if (!entry) {
        tool_note(t, "vault %.8s has no valid entry in the registry; %s", id, remedy);
    } else if (entry->not_after_s - time(NULL) < ENTRY_WARNING_S) {
        pl_time_format(when, entry->not_after_s);
        tool_note(t, "vault %.8s no longer renews its registry entry, which expires at %s; %s", id,
                  when, remedy);
    }
}

void tool_warn_of_expiry(struct tool *t, const struct tool_job *job)
{
    const struct pl_report *asked = &job->report; /* It names the successors of replaced vaults. */
    uint8_t ids[PL_VAULTS_MAX][PL_ID_BYTES];
    struct pl_registry_list list;
    char own[128] = "";
    const char *given = tool_text(t, "registry");
    warn_of_list(t, job->anchor);
    if (!given && (!job->h.dir[0] || tool_registry_read(&job->h, own) != PL_OK || !own[0]))
        return;
    for (size_t i = 0; i < asked->vaults; i++)
        memcpy(ids[i], asked->vault[i].vault_id, PL_ID_BYTES);
    const struct pl_registry_order order = {
        .url = given ? given : own,
        .vault_id = (const uint8_t(*)[PL_ID_BYTES])ids,
        .vaults = asked->vaults,
        .deadline_ms = given ? (unsigned)tool_number(t, "deadline", 0) : REGISTRY_MS};
    const pl_err e = pl_registry_read(job->app, &order, &list);
    if (e != PL_OK && given)
        tool_note(t, "%s: %s; the vaults' entries were not checked", given, pl_error_text(e));
    for (size_t i = 0; e == PL_OK && i < asked->vaults; i++)
        warn_of_entry(t, &list, ids[i]);
    pl_registry_free(&list);
}
