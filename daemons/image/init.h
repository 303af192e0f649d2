/* pleiad-init, the first process of the vault image. It prepares the machine and runs the vault.
 *
 * The host controls both disks, so nothing on them is executed, and no setting can weaken the
 * vault. A function that returns false has logged the reason. */
#ifndef PL_DAEMONS_IMAGE_INIT_H
#define PL_DAEMONS_IMAGE_INIT_H

#include "daemons/common/daemon.h"

#include <netinet/in.h>

#define SETTINGS_FILE   "/etc/pleiad/vault.conf"
#define VAULT_DIRECTORY "/data/vault"
#define TPM_DIRECTORY   "/data/tpm"
#define TPM_CERTIFICATE TPM_DIRECTORY "/tpm.pem"

enum { VAULT_USER = 100, ADDRESSES_MAX = 3, VAULT_OPTIONS_MAX = 32 };

struct address {
    int family;
    union {
        struct in_addr v4;
        struct in6_addr v6;
    };
    unsigned prefix;
    char text[INET6_ADDRSTRLEN];
};

struct addresses {
    size_t n;
    struct address at[ADDRESSES_MAX];
};

struct settings {
    const char *authority; /* NULL if it is not set */
    struct addresses own, gateways, dns, log;
    unsigned mtu, log_port;
    bool has_metrics;
    const char *vault_options[VAULT_OPTIONS_MAX]; /* for pleiad-vaultd; ended by NULL */
};

/* ---- settings.c ---- */

/* Returns -1 to go on, or an exit code after it printed the error. Call it once. */
int settings_read(struct settings *out, int argc, char **argv);

/* ---- system.c ---- */

/* Logs an error event with errno's text and a remedy, which may be NULL. Returns false. */
bool failed(const char *event, const char *what, const char *remedy);
bool put_file(const char *path, struct pl_span text);
/* Mounts the kernel's file systems, and loads the image's modules. */
bool system_prepare(void);
/* Makes the root read-only. */
bool system_close(void);
int system_power_button(void); /* a descriptor of its events, or -1 */
/* Starts a program as VAULT_USER. Returns its process id, or -1. */
pid_t system_spawn(char *const *argv, bool snp);

/* ---- disks.c ---- */

/* Copies the settings and the collateral from the boot disk into /etc/pleiad. */
bool disks_copy_settings(void);
bool disks_mount_data(void);

/* ---- network.c ---- */

bool network_start(const struct settings *s);

/* ---- relay.c ---- */

/* From now on, each line of standard error goes to the console and to the syslog servers. */
bool relay_start(const struct settings *s);
/* Sends what is left. No child may be running. */
void relay_stop(void);

/* ---- clock.c ---- */

void clock_follow_host(void);

#endif
