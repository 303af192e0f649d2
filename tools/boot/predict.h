/* The prediction of the next boot's PCRs from this boot's event log and the files on disk.
 * Functions that return int give -1 to go on, or an exit code after they printed the error. */
#ifndef PL_TOOLS_BOOT_PREDICT_H
#define PL_TOOLS_BOOT_PREDICT_H

#include "attest/tpm/eventlog.h"
#include "tools/boot/boot.h"

/* The remedy for a boot loader that cannot be predicted. */
#define BOOT_APPROVE_AFTERWARDS                                                                    \
    "boot it with the passphrase, and run `pleiad luks predict --this-boot`"

#define EV_EFI_BOOT_SERVICES_APPLICATION 0x80000003U

enum { BOOT_IMAGE_MAX = 1 << 30, BOOT_INITRDS_MAX = 8 };
enum { PCR_APPLICATIONS = 4, PCR_COMMANDS = 8, PCR_FILES = 9, PCR_STUB = 11, PCR_OPTIONS = 12 };

/* The next boot's images. Those that were not given stay as they are. */
struct boot_images {
    struct boot_digest {
        bool given;
        union {
            uint8_t sha256[PL_SHA256_BYTES];
            uint8_t bytes[PL_SHA384_BYTES]; /* in the prediction's bank */
        };
    } unified, kernel, initrd, cmdline;
    char cmdline_text[4096];
};

enum boot_kind { BOOT_SEPARATE_FILES, BOOT_UNIFIED, BOOT_GRUB };

struct boot_prediction {
    const struct tool *t;
    struct pl_crypto *crypto;
    const char *root; /* the prefix of /boot and /sys */
    int status;       /* -1 until the first error, which is the only one that is printed */
    bool sha384;      /* the bank; only a vault image is predicted in another than SHA-256 */
    /* This boot. */
    struct pl_wr log;
    struct pl_event *event; /* those that extended a PCR */
    size_t events;
    enum boot_kind kind;
    bool systemd_boot;
    size_t phase;                 /* which of the stub's PCR's possible values it has now */
    const struct pl_event *image; /* the last application before the stub or GRUB began */
    struct pl_span kernel, initrd, cmdline; /* their digests; empty if they were not measured */
    /* The next boot. */
    struct boot_images *images;
    struct pl_replay pcrs;
};

static inline uint16_t boot_bank(const struct boot_prediction *p)
{
    return p->sha384 ? PL_TPM_SHA384 : PL_TPM_SHA256;
}

/* ---- predict.c ---- */

/* Appends the profile of the boot that the options describe, or else of the default entry. */
int boot_predict(const struct tool *t, const struct boot_machine *m, struct boot_images *images,
                 struct pl_wr *out);

/* The pcr_digest that a vault on this machine will have in that boot. */
int boot_predict_vault(const struct tool *t, uint8_t out[static PL_SHA256_BYTES]);

/* ---- events.c: after an error, these do nothing, and all return p->status ---- */

int boot_refuse(struct boot_prediction *p, const char *subject, const char *format, ...)
    __attribute__((format(printf, 3, 4)));
int boot_check(struct boot_prediction *p, const char *subject, pl_err e);
/* Free *out in either case. */
int boot_read(struct boot_prediction *p, struct pl_wr *out, const char *path, size_t max);
int boot_digest(struct boot_prediction *p, struct boot_digest *out, struct pl_span data);
/* Extends a PCR of the next boot with a digest, or with the digest of the data. */
int boot_extend(struct boot_prediction *p, uint32_t pcr, const uint8_t *digest);
int boot_measure(struct boot_prediction *p, uint32_t pcr, struct pl_span data);
/* Extends with an event of this boot, in which p->images replace this boot's images. */
int boot_repeat(struct boot_prediction *p, const struct pl_event *event);
/* Reads a log into p->log and p->event, and replays it into *out. */
int boot_events_list(struct boot_prediction *p, struct pl_replay *out, const char *path);
/* Reads the log, and sets the members that describe this boot. p->pcrs is its replay. */
int boot_events_read(struct boot_prediction *p, const char *path);
bool boot_is_application(const struct pl_event *event);

/* ---- pe.c: 64-bit EFI applications ---- */

int boot_authenticode(struct boot_prediction *p, struct boot_digest *out, struct pl_span file,
                      const char *path);
/* The contents of a section; empty if the file has none of that name, or not all of its bytes. */
struct pl_span boot_pe_section(struct pl_span file, const char *name);

/* ---- images.c ---- */

/* Each sets members of p->images. */
int boot_digest_kernel(struct boot_prediction *p, const char *path);
int boot_digest_cmdline(struct boot_prediction *p);
/* Predicts from a systemd-boot entry or, if that is NULL, from --kernel, --initrd and --cmdline. */
int boot_predict_files(struct boot_prediction *p, const char *entry);

/* ---- unified.c ---- */

int boot_predict_unified(struct boot_prediction *p, const char *path);
/* Sets p->images, and extends the stub's PCR. */
int boot_digest_unified(struct boot_prediction *p, const char *path);

/* ---- grub/replay.c ---- */

int boot_predict_grub(struct boot_prediction *p, const char *config);

/* ---- firmware.c ---- */

/* Finds a file of the EFI system partition at one of its usual mount points. */
bool boot_find_in_esp(const struct boot_prediction *p, char out[static PATH_MAX], const char *name);
/* Refuses if an application that ran before the kernel has been replaced. */
int boot_check_loaders(struct boot_prediction *p);
/* The major version of the systemd-boot that ran, or 0 if it is unknown. */
unsigned long boot_systemd_boot_version(const struct boot_prediction *p);
/* The file that the next boot starts from: a boot entry, a unified kernel image or grub.cfg. */
int boot_find_default(struct boot_prediction *p, char out[static PATH_MAX]);
void boot_prediction_end(struct boot_prediction *p);

#endif
