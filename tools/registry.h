/* A registry, or a file of entries, as the commands see it. */
#ifndef PL_TOOLS_REGISTRY_H
#define PL_TOOLS_REGISTRY_H

#include "tools/client.h"

#define TOOL_REGISTRY_OPT                                                                          \
    {                                                                                              \
        .name = "registry", .arg = TOOL_TEXT, .meta = "URL",                                       \
        .help =                                                                                    \
            "a registry, https://host:port; its entries are verified, so it need not be trusted"   \
    }

/* Vaults that somebody listed whom a registry cannot speak for: the owner in a grant, a descriptor,
 * the home's file `vaults`. */
enum { TOOL_IDS_MAX = PL_VAULTS_MAX + TOOL_VAULTS_MAX };
struct tool_ids {
    uint8_t id[TOOL_IDS_MAX][PL_ID_BYTES];
    size_t n;
};
void tool_ids_add(struct tool_ids *ids, const uint8_t id[static PL_ID_BYTES]);

/* Reads the registry of --registry, else the file of --file; with the filters of the command. What
 * listed vaults signed last is remembered in the home's `registry.seen`, so that a registry cannot
 * show an older entry; what it leaves out or alters is said on stderr. With `listed` the home's
 * list is added to it and only entries of these vaults are read; without, all that it shows. */
PL_CHECKED pl_err tool_registry(struct tool *t, struct pl_app *app, const struct tool_home *h,
                                struct tool_ids *listed, struct pl_registry_list *out);
/* The vaults of the list that --anchor follows, or of a team's roster. False if there is neither,
 * or with --registry. */
bool tool_places_listed(const struct tool *t, const struct pl_anchor *anchor, struct pl_place *out,
                        size_t *out_n);
/* The home's list of vaults. With --registry: these and those of `listed` that it shows, where it
 * says that they are, else where the home's list does: one that is left out there is not gone by
 * that. FILE_MISSING when there are none of either. Room for TOOL_IDS_MAX. */
PL_CHECKED pl_err tool_places_now(struct tool *t, struct pl_app *app, const struct tool_home *h,
                                  struct tool_ids *listed, struct pl_place *out, size_t *out_n);
/* The same without others than those of the home's list. DEV_LIST when it lists none. */
PL_CHECKED pl_err tool_places_all(struct tool *t, struct pl_app *app, const struct tool_home *h,
                                  struct pl_place *out, size_t *out_n);
/* For a key that has a descriptor, which knows where its vaults were: the home's list, or what a
 * registry shows and no more. One that fails is no reason to stop: it is said, and there are no
 * places. */
void tool_places_newer(struct tool *t, struct pl_app *app, const struct tool_home *h,
                       struct tool_ids *listed, struct pl_place *out, size_t *out_n);
/* The vaults of a descriptor, or of the owner's grant. */
PL_CHECKED pl_err tool_ids_descriptor(struct tool_ids *out, struct pl_app *app,
                                      struct pl_span text);
PL_CHECKED pl_err tool_ids_grant(struct tool_ids *out, struct pl_app *app, struct pl_span text);

#endif
