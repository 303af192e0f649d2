/* --ssh: reaching the vaults' hosts through the user's own ssh, with its configuration and its
 * checks of host keys. The user must be root there.
 *
 * A command that has SSH_OPT among its options needs nothing else: constellation_open() calls
 * ssh_prepare(), and plan_additions() calls ssh_enrol() and ssh_confirm().
 *
 * A folder follows the roster's enrolment authorities only if it trusts some authority already. An
 * invitation that is written before the first enrolment therefore needs tool_tpm_ca_open() first.
 */
#ifndef PL_TOOLS_CONSTELLATION_SSH_H
#define PL_TOOLS_CONSTELLATION_SSH_H

#include "tools/constellation/constellation.h"

#define SSH_OPT                                                                                    \
    {                                                                                              \
        .name = "ssh", .arg = TOOL_FLAG,                                                           \
        .help = "enrol each host's TPM, start its vault and measure it, as root through your ssh"  \
    }

/* What a host has reported through ssh. Both values are in hex. */
struct ssh_host {
    char endpoint[128];
    char tpm[HEX_SIZE]; /* the digest of its attestation key */
    char measurement[HEX_SIZE];
};
struct ssh_hosts {
    struct ssh_host host[MEMBERS_MAX];
    size_t n;
};

bool ssh_is_wanted(const struct tool *t);
/* Whether the host of an endpoint is a name or address that ssh cannot take for anything else. */
bool ssh_takes(const char *endpoint);

/* The following return -1 to go on, or else the exit code of an error that they have reported. */

/* Creates the folder's enrolment authority, which must happen before its roots are loaded. */
int ssh_prepare(struct tool *t, const struct tool_home *h);
/* Enrols, starts and measures the hosts of these addresses. It only measures a host whose vault
 * answers, and it replaces no certificate and no vault on any host, so it can be repeated. */
int ssh_enrol(struct ssh_hosts *out, const struct constellation *c, const char *const *address,
              size_t n);
/* Refuses unless the member's evidence shows the TPM and measurement that its host has reported. */
int ssh_confirm(const struct constellation *c, const struct ssh_hosts *hosts,
                const struct member *m);
/* Reads the digest of the attestation key from the host of an endpoint, which may be untrusted
 * text. It changes nothing on that host. */
int ssh_read_tpm(char out[static HEX_SIZE], const struct tool *t, const char *endpoint);

#endif
