/* pleiad-init, the first process of the vault image. It prepares the machine and runs the vault.
 *
 * The host controls both disks, so nothing on them is executed, and no setting can weaken the
 * vault. A function that returns false has logged the reason, unless the machine is stopping. */
#ifndef PL_DAEMONS_IMAGE_INIT_H
#define PL_DAEMONS_IMAGE_INIT_H

#include "daemons/common/daemon.h"
#include "daemons/image/helpers/lease.h"

#include <netinet/in.h>

#define SETTINGS_FILE   "/etc/pleiad/vault.conf"
#define VAULT_DIRECTORY "/data/vault"
#define TPM_DIRECTORY   "/data/tpm"
#define TPM_CERTIFICATE TPM_DIRECTORY "/tpm.pem"
#define EVENT_LOG       "/etc/pleiad/events.bin"
#define BOOT_DISK       "pleiad-boot"
#define DATA_DISK       "pleiad-data"
#define NETWORK_CARD    "eth0"

enum { VAULT_USER = 100, DHCP_USER = 101, FETCH_USER = 102 }; /* each is also a group */
enum { ADDRESSES_MAX = 3, VAULT_OPTIONS_MAX = 32, DEVICE_SIZE = 48, TICK_MS = 10000 };
enum role { ROLE_VAULT, ROLE_SNP_VAULT, ROLE_DHCP, ROLE_FETCH };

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
    unsigned mtu; /* 0 if it is not set */
    unsigned log_port;
    bool has_metrics, dhcp;
    const char *vault_options[VAULT_OPTIONS_MAX]; /* for pleiad-vaultd; ended by NULL */
};

struct dhcp {
    bool started;
    int pipe[2];
    pid_t client; /* -1 until it is restarted */
    int64_t restart_at_ms;
    struct lease lease; /* the one in effect */
    char address[INET_ADDRSTRLEN];
};

struct machine {
    struct settings settings;
    struct dhcp dhcp;
    const char *provider; /* the name of its cloud, or NULL */
    char boot_disk[DEVICE_SIZE];
    int64_t renew_at_ms; /* when to copy the collateral again; 0 if it had none at boot */
    bool snp;
    int signals, button; /* descriptors */
    bool stopping;       /* the host has asked for a shutdown */
};

/* ---- machine.c ---- */

/* The warning to repeat while something is missing. */
struct patience {
    const char *event, *text;
    unsigned looks;
};

/* Waits for at most this long, or until something happens. */
void machine_wait(struct machine *m, int64_t ms);
/* These wait for the whole time, or until the next look. They return false at a shutdown. */
bool machine_pause(struct machine *m, int64_t ms);
bool machine_wait_more(struct machine *m, struct patience *p);
/* As system_spawn, but waits for the end. Returns the exit status, or -1 if there is none. */
int machine_run(struct machine *m, const char *const *argv, enum role role, int output);

/* ---- configure.c ---- */

bool configure(struct machine *m);

/* ---- provider.c ---- */

struct provider {
    const char *name;                   /* NULL outside the clouds */
    const char *metadata, *wire_server; /* ADDRESS:PORT; only Azure has the second */
};

bool provider_find(struct provider *out);

/* ---- settings.c ---- */

/* Returns -1 to go on, or an exit code after it printed the error. Call it once, with out->dhcp
 * set if DHCP already runs. */
int settings_read(struct settings *out, int argc, char **argv);

/* ---- system.c ---- */

/* Logs an error event with errno's text and a remedy, which may be NULL. Returns false. */
bool failed(const char *event, const char *what, const char *remedy);
bool put_file(const char *path, struct pl_span text);
/* Whether a small file has this text from `offset` on, apart from white space around it. */
bool file_says(const char *path, size_t offset, const char *text);
/* Mounts the kernel's file systems, and loads the image's modules. */
bool system_prepare(void);
/* Makes the root read-only. */
bool system_close(void);
int system_power_button(void); /* a descriptor of its events, or -1 */
/* Gives a device to a user, if it exists. */
bool system_give(const char *device, uid_t user);

/* ---- spawn.c ---- */

/* Starts a program with the rights of a role. Returns its process id, or -1. The vault keeps the
 * console; for the other roles, the descriptor `output` is the only way to report. */
pid_t system_spawn(const char *const *argv, enum role role, int output);

/* ---- volumes.c ---- */

/* Waits for BOOT_DISK or DATA_DISK, which a provider may attach late, and gives its device. */
bool volume_find(struct machine *m, char out[static DEVICE_SIZE], const char *name);

/* ---- disks.c ---- */

/* Copies the settings and the collateral from the boot disk into /etc/pleiad. */
bool disks_copy_settings(struct machine *m);
/* Copies the collateral again, if that is due. */
void disks_renew_collateral(struct machine *m);
bool disks_mount_data(struct machine *m);

/* ---- network.c ---- */

bool network_bring_up(void);
bool network_apply_settings(const struct settings *s);
/* Replaces the previous lease. The settings' MTU and name servers take precedence. */
bool network_apply_lease(const struct lease *lease, const struct settings *s);
unsigned network_mtu(void);

/* ---- dhcp.c ---- */

bool dhcp_start(struct dhcp *d);
/* Applies a lease that has arrived, and restarts a client that has ended. It does not block. */
void dhcp_step(struct dhcp *d, const struct settings *s);

/* ---- relay.c ---- */

/* From now on, each line of standard error goes to the console and to the syslog servers. */
bool relay_start(const struct settings *s, const char *address);
/* Sends what is left. No child may be running. */
void relay_stop(void);

/* ---- clock.c ---- */

void clock_follow_host(void);

#endif
