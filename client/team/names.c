#include "client/team/team.h"
#include "client/vault_list/documents.h"
#include "policy/team/builds.h"
#include "private/team_names.h"

#include <string.h>

static void each_application(const struct pl_build_lists *listed, void (*each)(const char *name))
{
    for (size_t i = 0; i < listed->n; i++) {
        size_t first = 0;
        while (strcmp(listed->at[first].id.application, listed->at[i].id.application) != 0)
            first++;
        if (first == i)
            each(listed->at[i].id.application);
    }
}

pl_err pl_team_each_name(const char *folder, unsigned kinds, void (*each)(const char *name))
{
    static const struct pl_api_roster no_vaults;
    struct pl_crypto *c PL_CLEANUP(pl_crypto_cleanup) = NULL;
    struct pl_vault_list *list PL_CLEANUP(pl_vault_list_free) = NULL;
    PL_TRY(pl_crypto_new(&c));
    PL_TRY(pl_team_folder_list(&list, c, folder));
    struct pl_roster *r = pl_chain_head(&list->chain);
    for (size_t i = 0; kinds & PL_NAMES_MEMBERS && i < r->m.members.n; i++)
        each(r->m.members.v[i].name);
    for (size_t i = 0; kinds & PL_NAMES_GROUPS && i < r->m.groups.n; i++)
        if (!pl_span_starts(pl_span_str(r->m.groups.v[i].name), "pleiad."))
            each(r->m.groups.v[i].name);
    if (!(kinds & PL_NAMES_APPLICATIONS))
        return PL_OK;
    const struct pl_document_sources from = {
        .app = &(struct pl_app){.crypto = c}, .folder = folder, .vaults = &no_vaults};
    PL_TRY(pl_annex_complete(r, from, PL_PART_ANNEX));
    each_application(&r->listed, each);
    return PL_OK;
}
