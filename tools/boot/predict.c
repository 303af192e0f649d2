/* The TPM profile of the next boot: this boot's event log, replayed with other images. */
#include "attest/tpm/tpm.h"
#include "platform/platform.h"
#include "tools/boot/predict.h"
#include "tools/tee/tee.h"
#include "tools/tee/tpm_ca.h"

#include <stdlib.h>
#include <string.h>
#include <strings.h>

#define EVENT_LOG "/sys/kernel/security/tpm0/binary_bios_measurements"

enum { EVIDENCE_TIMEOUT_MS = 30000, PHASES = 4, SYSTEM_PHASE = 2 };

void boot_prediction_end(struct boot_prediction *p)
{
    free(p->event);
    pl_wr_free(&p->log);
    pl_crypto_free(p->crypto);
}

static void close_tpm(struct pl_tee_device **tpm) { pl_tee_close(*tpm); }

/* The number of a measurement such as "pcr4", or -1. */
static int pcr_of(const struct pl_tee_measurement *value)
{
    uint64_t index = 0;
    return pl_undecimal(&index, pl_span_str(value->name + strlen("pcr"))) == PL_OK ? (int)index
                                                                                   : -1;
}

struct values {
    size_t n;
    uint8_t sha256[1 + PHASES + (PHASES - SYSTEM_PHASE)][PL_SHA256_BYTES];
};

/* After a unified kernel image, systemd-pcrphase extends PCR 11 at each phase of the boot without
 * a log entry, beginning in the initramfs if that has it. Disks are opened in any of these phases.
 */
static void list_values(struct boot_prediction *p, struct values *out, int pcr)
{
    static const char *const phase[PHASES] = {"enter-initrd", "leave-initrd", "sysinit", "ready"};
    uint8_t *value = p->pcrs.value[pcr];
    memcpy(out->sha256[0], value, PL_SHA256_BYTES);
    out->n = 1;
    if (pcr != PCR_STUB || p->kind != BOOT_UNIFIED)
        return;
    for (size_t first = 0; first < PHASES; first += SYSTEM_PHASE) {
        for (size_t i = first; i < PHASES; i++) {
            boot_measure(p, PCR_STUB, pl_span_str(phase[i]));
            memcpy(out->sha256[out->n++], value, PL_SHA256_BYTES);
        }
        memcpy(value, out->sha256[0], PL_SHA256_BYTES);
    }
}

/* Sets p->phase. */
static bool is_explained(struct boot_prediction *p, const struct pl_tee_measurement *pcr)
{
    struct values values;
    list_values(p, &values, pcr_of(pcr));
    for (size_t i = 0; i < values.n; i++)
        if (memcmp(values.sha256[i], pcr->bytes, PL_SHA256_BYTES) == 0) {
            p->phase = values.n > 1 ? i : p->phase;
            return true;
        }
    return false;
}

/* Reads the log, and checks that it explains the PCRs. */
static int read_log(struct boot_prediction *p, const struct pl_tee_self *self, unsigned input_pcr)
{
    const char *given = tool_text(p->t, "event-log");
    const char *path = given ? given : EVENT_LOG;
    if (!given && !tool_exists(path))
        return boot_refuse(p, "this boot",
                           "the kernel has no TPM event log, which GRUB's command linux loses "
                           "without Secure Boot; turn that on, or use linuxefi and initrdefi as "
                           "pleiad-unlock(8) describes, and reboot");
    boot_events_read(p, path);
    for (size_t i = 0; i < self->measurements && p->status < 0; i++) {
        const int pcr = pcr_of(&self->measurement[i]);
        if (pcr >= 0 && (unsigned)pcr != input_pcr && !is_explained(p, &self->measurement[i]))
            return tool_fail_with(p->t, path, PL_FAIL(EVENTLOG_MISMATCH), "PCR %d differs", pcr);
    }
    return p->status;
}

/* The PCRs that hold the kernel, the initramfs and the command line must all be in the profile. */
static int check_coverage(struct boot_prediction *p, const struct pl_tee_self *self)
{
    uint32_t missing = 1U << PCR_APPLICATIONS | 1U << PCR_FILES;
    if (p->kind == BOOT_GRUB)
        missing |= 1U << PCR_COMMANDS;
    for (size_t i = 0; i < self->measurements; i++) {
        const int pcr = pcr_of(&self->measurement[i]);
        if (pcr >= 0)
            missing &= ~(1U << pcr);
    }
    if (missing)
        return boot_refuse(p, "PLEIAD_TPM_PCRS",
                           "the profile needs PCR %d to cover the images and the command line; "
                           "add it",
                           __builtin_ctz(missing));
    return -1;
}

static void put_list(struct pl_jw *j, const char *name, const uint8_t *sha256)
{
    pl_jw_put_open(j, name, '[');
    pl_jw_hex(j, pl_span(sha256, PL_SHA256_BYTES));
    pl_jw_close(j, ']');
}

static void put_pcr(struct pl_jw *j, struct boot_prediction *p,
                    const struct pl_tee_measurement *pcr)
{
    struct values values;
    list_values(p, &values, pcr_of(pcr));
    pl_jw_put_open(j, pcr->name, '[');
    for (size_t i = 0; i < values.n; i++)
        pl_jw_hex(j, PL_ARR(values.sha256[i]));
    pl_jw_close(j, ']');
}

static pl_err put_profile(struct pl_wr *out, struct boot_prediction *p, struct pl_tee_device *tpm)
{
    static const uint8_t no_data[PL_TEE_REPORT_DATA_BYTES];
    struct pl_wr evidence PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_TEE_EVIDENCE_MAX);
    struct pl_wr spki PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_RSA_SPKI_MAX);
    const struct pl_tee_self *self = pl_tee_self(tpm);
    uint8_t root[PL_SHA256_BYTES];
    uint8_t platform[PL_SHA256_BYTES];
    bool has_root = false;
    PL_TRY(pl_tee_evidence(tpm, &evidence, no_data, EVIDENCE_TIMEOUT_MS));
    PL_TRY(tool_tpm_ca_of(&has_root, root, pl_wr_span(&evidence)));
    PL_TRY(pl_tee_tpm_key(&spki));
    PL_TRY(pl_sha256_one(p->crypto, platform, pl_wr_span(&spki)));
    struct pl_jw j = pl_jw(out);
    pl_jw_open(&j, '{');
    pl_jw_key(&j, "tee");
    if (has_root) {
        tool_tpm_ca_put_tee(&j, tool_home_name(p->t), root);
        put_list(&j, "roots", root);
    } else {
        pl_jw_text(&j, self->tee);
    }
    pl_jw_put_open(&j, "measurements", '{');
    for (size_t i = 0; i < self->measurements; i++)
        if (pcr_of(&self->measurement[i]) >= 0)
            put_pcr(&j, p, &self->measurement[i]);
    pl_jw_close(&j, '}');
    pl_jw_put_text(&j, "memory", "host_readable");
    if (tool_flag(p->t, "any-machine")) {
        pl_jw_put_text(&j, "platforms", "any");
    } else {
        put_list(&j, "platforms", platform);
    }
    pl_jw_close(&j, '}');
    return pl_wr_end(out);
}

/* What the options ask for. */
struct target {
    unsigned given; /* how many alternatives */
    enum boot_kind kind;
    const char *path; /* NULL for --kernel, --initrd and --cmdline */
};

static struct target read_target(const struct tool *t)
{
    static const char *const option[] = {
        [BOOT_SEPARATE_FILES] = "entry", [BOOT_UNIFIED] = "uki", [BOOT_GRUB] = "grub-config"};
    struct target target = {.given = tool_text(t, "kernel") || tool_text(t, "initrd") ||
                                     tool_text(t, "cmdline")};
    for (enum boot_kind kind = BOOT_SEPARATE_FILES; kind <= BOOT_GRUB; kind++)
        if (tool_text(t, option[kind]))
            target = (struct target){target.given + 1, kind, tool_text(t, option[kind])};
    return target;
}

static int predict_target(struct boot_prediction *p, struct target target)
{
    static const char *const name[] = {[BOOT_SEPARATE_FILES] = "a separate kernel and initramfs",
                                       [BOOT_UNIFIED] = "a unified kernel image",
                                       [BOOT_GRUB] = "GRUB's configuration"};
    char path[PATH_MAX] = "";
    if (boot_check_loaders(p) >= 0 || (!target.given && boot_find_default(p, path) >= 0))
        return p->status;
    if (!target.given) {
        const char *suffix = strrchr(path, '.');
        const bool entry = suffix && strcasecmp(suffix, ".conf") == 0;
        target = (struct target){.kind = p->kind, .path = path};
        if (p->systemd_boot)
            target.kind = entry ? BOOT_SEPARATE_FILES : BOOT_UNIFIED;
    }
    if (target.kind != p->kind)
        return boot_refuse(p, target.path ? target.path : "this boot",
                           "this boot used %s, so one from %s cannot be predicted; name no files "
                           "to use the default, or boot the new way once with the passphrase",
                           name[p->kind], name[target.kind]);
    for (size_t pcr = 1; pcr < PL_TPM_PCRS; pcr++)
        memset(p->pcrs.value[pcr], 0, sizeof(*p->pcrs.value));
    if (p->kind == BOOT_GRUB)
        return boot_predict_grub(p, target.path);
    return p->kind == BOOT_UNIFIED ? boot_predict_unified(p, target.path)
                                   : boot_predict_files(p, target.path);
}

/* The log's own replay needs no knowledge of the boot loader. Only the input PCR can differ in a
 * boot that the vaults unlock. */
static int repeat_this_boot(struct boot_prediction *p, unsigned input_pcr)
{
    memset(p->pcrs.value[input_pcr], 0, sizeof(*p->pcrs.value));
    return p->status;
}

static int check_target(const struct tool *t)
{
    if (read_target(t).given + tool_flag(t, "this-boot") > 1)
        return tool_usage(t, "give only one of --this-boot, --entry, --uki, --grub-config, and the "
                             "group of --kernel, --initrd and --cmdline");
    return -1;
}

/* Opens the TPM, and reads this boot's log. Close *out_tpm in any case. */
static int begin(struct boot_prediction *p, struct pl_tee_device **out_tpm, unsigned *out_input_pcr)
{
    const char *root = tool_text(p->t, "root");
    p->root = root ? root : "";
    *p->images = (struct boot_images){0};
    pl_err e = pl_crypto_new(&p->crypto);
    if (e == PL_OK)
        e = pl_tee_open(out_tpm, "tpm");
    if (e == PL_OK)
        e = pl_tee_tpm_input_pcr(out_input_pcr);
    return e == PL_OK ? read_log(p, pl_tee_self(*out_tpm), *out_input_pcr)
                      : tool_tee_fail(p->t, "this machine", e);
}

static int predict_pcrs(struct boot_prediction *p, unsigned input_pcr)
{
    return tool_flag(p->t, "this-boot") ? repeat_this_boot(p, input_pcr)
                                        : predict_target(p, read_target(p->t));
}

int boot_predict(const struct tool *t, const struct boot_machine *m, struct boot_images *images,
                 struct pl_wr *out)
{
    struct boot_prediction p PL_CLEANUP(boot_prediction_end) = {
        .t = t, .status = -1, .images = images};
    struct pl_tee_device *tpm PL_CLEANUP(close_tpm) = NULL;
    uint8_t input[PL_TEE_DIGEST_BYTES];
    unsigned input_pcr = 0;
    int code = check_target(t);
    if (code >= 0)
        return code;
    pl_err e = boot_machine_input(m, input);
    code = e == PL_OK ? begin(&p, &tpm, &input_pcr) : tool_tee_fail(t, "this machine", e);
    if (code >= 0)
        return code;
    if (check_coverage(&p, pl_tee_self(tpm)) >= 0 || predict_pcrs(&p, input_pcr) >= 0 ||
        boot_extend(&p, input_pcr, input) >= 0)
        return p.status;
    e = put_profile(out, &p, tpm);
    return e == PL_OK ? p.status : tool_tee_fail(t, "this machine", e);
}

/* ---- A vault's build ---- */

/* The vault is taken to start in the present phase, and with the present measured input. */
static pl_err digest_pcrs(uint8_t out[static PL_SHA256_BYTES], struct boot_prediction *p,
                          const struct pl_tee_self *self, unsigned input_pcr)
{
    uint8_t selected[PL_TEE_MEASUREMENTS_MAX][PL_SHA256_BYTES];
    uint32_t mask = 0;
    size_t n = 0;
    for (size_t i = 0; i < self->measurements; i++) {
        const int pcr = pcr_of(&self->measurement[i]);
        struct values values;
        if (pcr < 0)
            continue;
        list_values(p, &values, pcr);
        const uint8_t *next = values.sha256[values.n > 1 ? p->phase : 0];
        memcpy(selected[n++], (unsigned)pcr == input_pcr ? self->measurement[i].bytes : next,
               PL_SHA256_BYTES);
        mask |= 1U << pcr;
    }
    return pl_tpm_pcr_digest(p->crypto, out, PL_TPM_SHA256, mask,
                             pl_span(selected, n * PL_SHA256_BYTES));
}

int boot_predict_vault(const struct tool *t, uint8_t out[static PL_SHA256_BYTES])
{
    struct boot_images images;
    struct boot_prediction p PL_CLEANUP(boot_prediction_end) = {
        .t = t, .status = -1, .images = &images};
    struct pl_tee_device *tpm PL_CLEANUP(close_tpm) = NULL;
    unsigned input_pcr = 0;
    int code = check_target(t);
    if (code < 0)
        code = begin(&p, &tpm, &input_pcr);
    if (code < 0)
        code = predict_pcrs(&p, input_pcr);
    return code >= 0
               ? code
               : boot_check(&p, "this process", digest_pcrs(out, &p, pl_tee_self(tpm), input_pcr));
}
