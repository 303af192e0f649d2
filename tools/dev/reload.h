/* What the constellation engine needs of a development folder's hosts. */
#ifndef PL_TOOLS_DEV_RELOAD_H
#define PL_TOOLS_DEV_RELOAD_H

#include "tools/home.h"

/* Restarts the vault with this id, so that it reads config.json again. CONFIG_FROM_FILE if
 * `pleiad dev up` did not start it. */
PL_CHECKED pl_err tool_dev_reload(const struct tool_home *h, const char *vault_id);

#endif
