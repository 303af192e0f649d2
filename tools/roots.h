/* Root certificates that an operator supplies as files. */
#ifndef PL_TOOLS_ROOTS_H
#define PL_TOOLS_ROOTS_H

#include "attest/attest.h"
#include "tools/home.h"
#include "tools/tool.h"

enum { TOOL_ROOTS_MAX = 16 };

struct tool_roots {
    size_t n;
    struct tool_root {
        char path[PATH_MAX];
        char label[PL_LABEL_MAX + 1]; /* "Test Root.pem" is labelled "test-root" */
        enum pl_tee tee;
    } root[TOOL_ROOTS_MAX];
};

/* Appends the *.pem files of a folder, by name, as roots of this TEE. FILE_MISSING, ROOTS_FULL. */
PL_CHECKED pl_err tool_roots_add(struct tool_roots *roots, const char *dir, enum pl_tee tee);
/* The home's custom roots, roots/TEE/LABEL.pem. Mostly there are none. */
PL_CHECKED pl_err tool_roots_of_home(struct tool_roots *out, const struct tool_home *h);
/* The DER of a root's file, in a new writer. X509_FORMAT unless it holds exactly one certificate:
 * a chain that lies beside evidence must not become trusted. */
PL_CHECKED pl_err tool_root_read(struct pl_wr *out, const char *path);

/* Trusted roots, with the memory that they borrow. */
struct tool_root_set {
    struct pl_roots roots;
    struct pl_wr der[TOOL_ROOTS_MAX];
};
/* The roots in the folder of the option --roots, for this TEE; without it, those compiled in. Files
 * that are no root are skipped with a note. Returns an exit code, and reports its own errors. */
int tool_root_set_load(const struct tool *t, struct tool_root_set *out, struct pl_crypto *c,
                       enum pl_tee tee);
void tool_root_set_free(struct tool_root_set *set);

#endif
