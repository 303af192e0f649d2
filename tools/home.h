/* The folder of a constellation: where keys, lists and the development machines live.
 *
 *     authority/   the development authority: its root and collateral
 *     machine-N/   one simulated machine; vault-N/ the vault on it
 *     owner.pem  instance   the owner's root key; the id under which the keys of apps are named
 *     operator.pem          the configuration authority
 *     config.json           the signed configuration, vaults.profile what the vaults must be
 *     tees                  the vaults' TEEs, if chosen; vaults-TEE.profile for each but the first
 *     vaults                one line a vault: vault_id@host:port
 *     vault-list.json       the owner's signed list of those; anchor.json follows it
 *     replicas              how many vaults hold each new typed key, if that is set
 *     threshold             how many members use each new threshold key, if those are the default
 *     registry              host:port of the development registry; registryd/ its database
 *     registry.seen         entries of these vaults as a registry showed them last
 *     keys/NAME.key         the descriptor of each named key
 *     run/  log/            pid files and logs
 */
#ifndef PL_TOOLS_HOME_H
#define PL_TOOLS_HOME_H

#include "crypto/crypto.h"
#include "private/signer.h"
#include "tools/tool.h"

#include <limits.h>

enum { TOOL_VAULTS_MAX = 64 };

struct tool_home {
    char dir[PATH_MAX]; /* absolute when it exists */
};
struct tool_vault {
    char id[65];        /* hex; "" while unknown */
    char endpoint[128]; /* host:port */
};

/* --dir, else PLEIAD_HOME, else ./.pleiad. With `make` the folder is made, mode 0700; without,
 * DEV_NONE when there is none. */
PL_CHECKED pl_err tool_home(struct tool_home *out, const struct tool *t, bool make);
const char *tool_home_name(const struct tool *t); /* the path before it was looked at */
#define TOOL_HOME_OPT                                                                              \
    {                                                                                              \
        .name = "dir", .arg = TOOL_DIR, .meta = "DIR",                                             \
        .help = "the constellation's folder (default: PLEIAD_HOME, or ./.pleiad)"                  \
    }

/* Waits until no other command changes the constellation. The caller closes *fd, unless it is -1.
 */
PL_CHECKED pl_err tool_home_lock(int *fd, const struct tool_home *h);

/* A path in it. Ends the process when it does not fit: no folder is that deep. */
void tool_path(char out[static PATH_MAX], const struct tool_home *h, const char *format, ...)
    __attribute__((format(printf, 3, 4)));
bool tool_exists(const char *path);
/* A writer with the whole text file, without a byte order mark, and a NUL that is not counted. */
PL_CHECKED pl_err tool_read(struct pl_wr *out, const char *path, size_t max);

/* Creates an unencrypted key file, without a public one beside it. */
PL_CHECKED pl_err tool_key_new(const char *path);
/* Reads an owner's or operator's key, which must be a private key file. */
PL_CHECKED pl_err tool_key_read(struct pl_crypto *c, struct pl_priv *out, const char *path);
/* The SPKI of its public half, at most PL_SPKI_MAX bytes; the private key leaves locked memory only
 * into it. */
PL_CHECKED pl_err tool_key_public(struct pl_crypto *c, uint8_t *spki, size_t *out_n,
                                  const char *path);
/* The SHA-256 of what pl_public_key_read() finds, or of the owner's key if `name` is a folder. */
PL_CHECKED pl_err tool_key_digest(uint8_t out[static 32], const char *name);

/* Creates the file `instance` if it is missing; the second also creates owner.pem. */
PL_CHECKED pl_err tool_instance_ensure(const struct tool_home *h);
PL_CHECKED pl_err tool_owner_ensure(const struct tool_home *h);

/* Stores the options --replicas and --threshold, if they are given, as the folder's defaults. */
PL_CHECKED pl_err tool_defaults_write(const struct tool_home *h, const struct tool *t);
#define TOOL_DEFAULT_REPLICAS_OPT                                                                  \
    {                                                                                              \
        .name = "replicas", .arg = TOOL_NUMBER, .meta = "N", .min = 1, .max = PL_HSM_REPLICAS_MAX, \
        .help = "keep each new typed key in this many vaults, unless its creator says otherwise"   \
    }
/* Above 4, an aes256_gcm key with the default number of members would have too many subkeys. */
#define TOOL_DEFAULT_THRESHOLD_OPT                                                                 \
    {                                                                                              \
        .name = "threshold", .arg = TOOL_NUMBER, .meta = "K", .min = 1, .max = 4,                  \
        .help = "so many vaults use a new ed25519, x25519 or AES key (default 2; 1: it is whole)" \
    }
/* -1 if so many vaults satisfy --replicas and --threshold, or there are none yet; else an exit
 * code. */
int tool_defaults_check(const struct tool *t, size_t vaults);
/* Prints a line if new keys are threshold keys. */
void tool_default_threshold_print(unsigned threshold, size_t vaults);

PL_CHECKED pl_err tool_vault_of(struct tool_vault *out, const struct pl_place *place);
/* pl_hsm_folder_vaults(), as text. */
PL_CHECKED pl_err tool_vaults_read(const struct tool_home *h,
                                   struct tool_vault out[static TOOL_VAULTS_MAX], size_t *out_n);
/* Writes the file `vaults`. */
PL_CHECKED pl_err tool_vaults_write(const struct tool_home *h, const struct tool_vault *v,
                                    size_t n);

/* Whether `pleiad dev up` has set up the folder. */
bool tool_is_development(const struct tool_home *h);

/* The file `registry`: host:port; "" when there is none. */
PL_CHECKED pl_err tool_registry_read(const struct tool_home *h, char out[static 128]);

#endif
