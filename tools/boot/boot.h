/* pleiad luks unlock, predict and stage: the disks that a machine opens when it boots.
 * Functions that return int give -1 to go on, or an exit code after they printed the error. */
#ifndef PL_TOOLS_BOOT_BOOT_H
#define PL_TOOLS_BOOT_BOOT_H

#include "integrations/luks/plugin/settings.h"
#include "platform/tee/tee.h"
#include "private/inbox.h"
#include "private/luks.h"
#include "tools/client.h"

#include <termios.h>

enum { BOOT_DISKS_MAX = 32 };

/* ---- table.c: FOLDER/lukstab ---- */

struct boot_disk {
    const char *name, *key;
    const char *header; /* NULL unless it is detached */
    char device[PATH_MAX];
    bool initramfs, no_passphrase, nofail;
    unsigned flags;  /* of pl_luks_open */
    int64_t wait_ms; /* negative: without a limit */
};
struct boot_table {
    struct pl_wr text; /* the disks' strings point into it */
    size_t n;
    struct boot_disk disk[BOOT_DISKS_MAX];
};
int boot_table_read(const struct tool *t, struct boot_table *out, const char *path);
/* Keeps the disks that the command's arguments name; without arguments, all of them. */
int boot_table_select(const struct tool *t, struct boot_table *table, bool initramfs_only);

/* ---- machine.c ---- */

struct boot_machine {
    struct plugin_settings settings;
    struct tool_home home;
    struct boot_table table;
    struct pl_app *app;
    struct pl_anchor *anchor;
    bool is_customers; /* its anchor is a customer's, so it takes no passphrase */
    struct pl_place place[PL_VAULTS_MAX];
    size_t places;
};
/* Reads the settings of --dir, PLEIAD_HOME or /etc/pleiad. Free *out in either case. */
int boot_machine_new(const struct tool *t, struct boot_machine **out);
void boot_machine_free(struct boot_machine **m);
int boot_machine_read_table(const struct tool *t, struct boot_machine *m, bool initramfs_only);
bool boot_machine_has_tpm(void);
/* The digest of the files of PLEIAD_MEASURED, which it sets to the anchor if it is empty. */
PL_CHECKED pl_err boot_machine_input(const struct boot_machine *m,
                                     uint8_t out[static PL_TEE_DIGEST_BYTES]);
int boot_machine_open_app(const struct tool *t, struct boot_machine *m, const char *identity);
/* The order for a token of a loaded container, to which it points. */
struct pl_recover_order boot_machine_order(const struct boot_machine *m,
                                           const struct boot_disk *disk, const struct pl_luks *luks,
                                           unsigned token);
/* Reads a disk's header. Free *out in either case. */
PL_CHECKED pl_err boot_disk_load(struct pl_luks **out, struct pl_app *app,
                                 const struct boot_disk *disk);
int boot_disk_fail(const struct tool *t, const struct boot_disk *disk, const struct pl_luks *luks,
                   pl_err e);

/* ---- keyboard.c: standard input, if it is a terminal ---- */

enum boot_input { BOOT_NOTHING, BOOT_PASSPHRASE, BOOT_SHOW_REQUEST, BOOT_PASTED };
struct boot_keyboard {
    bool active, in_string, escaped;
    unsigned depth; /* of the JSON object that is being pasted */
    struct termios saved;
    struct pl_wr pasted;
};
void boot_keyboard_open(struct boot_keyboard *out);
void boot_keyboard_close(struct boot_keyboard *k);
/* Waits for a key or a whole pasted object, which is then in k->pasted. */
enum boot_input boot_keyboard_wait(struct boot_keyboard *k, int ms);

/* ---- approval.c ---- */

struct boot_request {
    const char *name, *key;       /* the disk's */
    struct pl_approval *approval; /* NULL while there is no request */
    char folder[PATH_MAX];
    const struct tool_home *home;
    struct pl_inbox *inbox; /* NULL unless a console has the request */
    int64_t post_ms;        /* when to try to post it; 0: never */
    bool declined;
};
/* Makes and publishes a request if this machine may read a policy that asks for approvals. */
bool boot_request_make(struct tool *t, struct boot_request *r, struct pl_app *app,
                       const struct pl_recover_order *order);
void boot_request_print(const struct boot_request *r);
void boot_request_add(const struct tool *t, struct boot_request *r, struct pl_span signed_copy);
/* Adds the signatures that have arrived. Returns how many the request has now. */
size_t boot_request_collect(const struct tool *t, struct boot_request *r);
void boot_request_end(struct boot_request *r, bool approved);

/* ---- passphrase.c ---- */

/* Asks for a passphrase until it opens the disk, which is mapped unless `mapper` is NULL. */
int boot_ask_passphrase(struct tool *t, const struct boot_disk *disk, const char *mapper);

/* ---- The commands; predict.h has what predict needs besides. ---- */

extern const struct tool_opt boot_unlock_opts[], boot_predict_opts[];
int boot_unlock_command(struct tool *t);
int boot_predict_command(struct tool *t);

#define BOOT_DIR_OPT                                                                               \
    {                                                                                              \
        .name = "dir", .arg = TOOL_DIR, .meta = "DIR",                                             \
        .help = "the machine's folder (default: PLEIAD_HOME, or /etc/pleiad)"                      \
    }

#endif
