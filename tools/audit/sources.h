/* The keys whose logs `pleiad audit read` and `follow` merge. */
#ifndef PL_TOOLS_AUDIT_SOURCES_H
#define PL_TOOLS_AUDIT_SOURCES_H

#include "tools/audit/acts.h"
#include "tools/audit_key.h"
#include "tools/cli/keys.h"
#include "tools/cli/retired.h"

/* One descriptor. A key that has moved has two, until its former copies have been read. */
struct audit_source {
    char *name;
    struct pl_wr descriptor;
    pl_err error;       /* why it has no descriptor */
    bool named;         /* the descriptor must have this name */
    bool retired;       /* a reshare or a move has replaced these copies */
    uint8_t key_id[32]; /* this and the generation are set once it has been opened */
    uint64_t generation;
    bool listed;      /* the last listing found it */
    int64_t listed_s; /* when a listing last did */
    bool finished;    /* it is no longer listed, and has been read to the end */
    struct pl_audit_events held;
};

struct audit_sources {
    struct tool_key_items items; /* none with --all */
    struct tool_retired retired;
    struct audit_source *source;
    size_t n;
    size_t secrets;              /* KV secrets, which --all leaves out */
    struct pl_health *inventory; /* of the last listing with --all; otherwise NULL */
};

/* Drops the finished sources, and adds those that the command line selects now. After an error,
 * the list may lack some keys but can be used. */
PL_CHECKED pl_err audit_sources_update(struct audit_sources *s, const struct tool *t,
                                       struct pl_hsm *hsm);
void audit_sources_free(struct audit_sources *s);

/* The name under which a descriptor is shown. Freezing or deleting retired shares does not affect
 * the secret, so those are NAME@GENERATION. */
void audit_name_generation(char out[static AUDIT_WORDS], const char *name,
                           const struct pl_descriptor_info *key, bool retired);

#endif
