/* Root certificates that an operator supplies as files. */
#ifndef PL_TOOLS_ROOTS_H
#define PL_TOOLS_ROOTS_H

#include "platform/trust/trust.h"
#include "tools/home.h"
#include "tools/tool.h"

/* The DER of a root's file, in a new writer. X509_FORMAT unless it holds exactly one certificate:
 * a chain that lies beside evidence must not become trusted. */
PL_CHECKED pl_err tool_root_read(struct pl_wr *out, const char *path);

/* Trusted roots, with the memory that they borrow. */
struct tool_root_set {
    struct pl_roots roots;
    struct pl_wr der[PL_ROOTS_MAX];
};
/* The roots in the folder of the option --roots, for this TEE; without it, those compiled in. Files
 * that are no root are skipped with a note. Returns an exit code, and reports its own errors. */
int tool_root_set_load(const struct tool *t, struct tool_root_set *out, struct pl_crypto *c,
                       enum pl_tee tee);
void tool_root_set_free(struct tool_root_set *set);

#endif
