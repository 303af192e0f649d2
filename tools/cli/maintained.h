/* What a maintainer's folder of backups has, for the commands that share it. */
#ifndef PL_TOOLS_CLI_MAINTAINED_H
#define PL_TOOLS_CLI_MAINTAINED_H

/* It names the last backup that pleiad maintain has finished. */
#define TOOL_MAINTAINED_FILE "/.maintained"
enum { TOOL_MAINTAINED_DAYS = 30 }; /* one backup of each stays */

#endif
