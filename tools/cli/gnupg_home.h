/* Lets GnuPG work in a home that is too deep for its sockets. A file in place of each socket
 * redirects GnuPG to a socket in the same home, which it names by a short path (see
 * platform/short_path.h). The redirection lasts while any command has the home open, or while the
 * home is kept. Whoever ends it also stops the daemons that it served. */
#ifndef PL_TOOLS_CLI_GNUPG_HOME_H
#define PL_TOOLS_CLI_GNUPG_HOME_H

#include "platform/short_path.h"

#include <limits.h>

struct tool_gnupg_home {
    char path[PATH_MAX];
    struct pl_short_path short_path; /* without a link if the home is not redirected */
    int folder;                      /* locked while the redirection is made or ended */
    int record;                      /* each command that has the home open has a shared lock */
};

/* `path` is the absolute path of the folder in which GnuPG looks for its sockets. Does nothing if
 * the sockets fit there, if the folder is missing or another user's, or if the user reaches an
 * agent there in a way of their own. Returns the errors of pl_file_err. *h must be zeroed; close it
 * after an error too. */
PL_CHECKED pl_err tool_gnupg_home_open(struct tool_gnupg_home *h, const char *path);
void tool_gnupg_home_close(struct tool_gnupg_home *h);

/* Makes the redirection outlast this command, so that the user can run gpg in the home. */
PL_CHECKED pl_err tool_gnupg_home_keep(const char *path);
/* Undoes tool_gnupg_home_keep, if it was called. */
void tool_gnupg_home_release(const char *path);

#endif
