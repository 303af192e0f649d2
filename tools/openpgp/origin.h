/* An imported OpenPGP key keeps its fingerprint only if it keeps its time of creation. Both are
 * stored among the key's settings, in NAME.transit beside NAME.key: a team's record carries that
 * file, and released programs preserve members that they do not know.
 *
 * Both functions return -1 to go on, or the exit code after reporting the error. */
#ifndef PL_TOOLS_OPENPGP_ORIGIN_H
#define PL_TOOLS_OPENPGP_ORIGIN_H

#include "private/import.h"
#include "tools/use/use.h"

/* Call it before the import, so that the key never exists without the file. It leaves the file of
 * an existing key alone. */
int openpgp_origin_write(struct tool *t, struct tool_use *u, const struct pl_hsm_key_spec *spec,
                         const struct pl_import_openpgp *origin);
/* Leaves *out as it is for a key that has none. */
int openpgp_origin_read(struct tool *t, struct tool_use *u, struct pl_import_openpgp *out);

#endif
