/* pleiad tee: the TEE that this process runs in. */
#include "tools/tee/tee.h"

#include "attest/attest.h"
#include "attest/runtime.h"
#include "attest/snp/snp.h"
#include "platform/input/input.h"
#include "platform/platform.h"
#include "platform/tee/container.h"
#include "policy/config.h"
#include "tools/cli/container.h"
#include "tools/client.h"
#include "tools/tee/tpm_ca.h"

#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <unistd.h>

enum { EVIDENCE_TIMEOUT_MS = 30000, TEXT_BYTES = 8192, IMAGE_BYTES = 1 << 30 };

int tool_tee_fail(const struct tool *t, const char *what, pl_err e)
{
    const char *detail = pl_tee_detail();
    return *detail ? tool_fail_with(t, what, e, "%s", detail) : tool_fail(t, what, e);
}

pl_err tool_tee_digest(const struct tool *t, uint8_t out[static PL_TEE_DIGEST_BYTES])
{
    struct pl_tee_files files PL_CLEANUP(pl_tee_files_free) = {
        .mem = pl_wr_heap(PL_TEE_FILES_BYTES_MAX)};
    for (unsigned i = 0; i < t->n_args; i++)
        PL_TRY(pl_tee_files_add(&files, t->args[i]));
    return pl_tee_files_digest(&files, out);
}

static int digest(struct tool *t)
{
    uint8_t bytes[PL_TEE_DIGEST_BYTES];
    char hex[2 * PL_TEE_DIGEST_BYTES + 1];
    pl_err e = tool_tee_digest(t, bytes);
    if (e != PL_OK)
        return tool_tee_fail(t, "measured input", e);
    pl_hex(hex, PL_ARR(bytes));
    printf(t->json ? "{\"digest\":\"%s\"}\n" : "%s\n", hex);
    return TOOL_DONE;
}

/* The open device, with its measured input checked. */
struct machine {
    struct pl_tee_device *tee;
    const struct pl_tee_self *self;
    struct pl_tee_files files;
};

static void machine_close(struct machine *m)
{
    pl_tee_files_free(&m->files);
    pl_tee_close(m->tee);
}

static int with_machine(struct tool *t, int (*run)(struct tool *t, const struct machine *m))
{
    struct machine m PL_CLEANUP(machine_close) = {0};
    const char *name = tool_text(t, "tee");
    pl_err e = pl_tee_open(&m.tee, name);
    if (e == PL_OK)
        e = pl_tee_measured(m.tee, &m.files);
    if (e != PL_OK)
        return tool_tee_fail(t, name ? name : "this machine", e);
    m.self = pl_tee_self(m.tee);
    return run(t, &m);
}

/* ---- show ---- */

static const char *memory_of(const struct pl_tee_self *self)
{
    return self->host_readable ? "host_readable" : "encrypted";
}

static pl_err show_json(const struct tool *t, const struct machine *m)
{
    struct pl_wr w PL_CLEANUP(pl_wr_free) = pl_wr_heap(TEXT_BYTES);
    struct pl_jw j = pl_jw(&w);
    pl_jw_open(&j, '{');
    pl_jw_put_text(&j, "tee", m->self->tee);
    pl_jw_put_text(&j, "memory", memory_of(m->self));
    pl_jw_put_bool(&j, "debug", m->self->debug);
    pl_jw_put_bool(&j, "seals", m->self->seals);
    pl_jw_put_open(&j, "measurements", '{');
    for (size_t i = 0; i < m->self->measurements; i++) {
        const struct pl_tee_measurement *value = &m->self->measurement[i];
        pl_jw_put_hex(&j, value->name, pl_span(value->bytes, value->n));
    }
    pl_jw_close(&j, '}');
    pl_jw_put_open(&j, "measured_input", '[');
    for (size_t i = 0; i < m->files.n; i++)
        pl_jw_text(&j, m->files.file[i].name);
    pl_jw_close(&j, ']');
    pl_jw_close(&j, '}');
    PL_TRY(pl_wr_end(&w));
    return tool_json(t, pl_wr_span(&w));
}

static void row(struct tool_table *table, const char *name, const char *value)
{
    tool_cell(table, name);
    tool_cell(table, value);
}

static const char *fitness_for_vault(const struct machine *m)
{
    if (!m->self->seals)
        return "no: it has no sealing key";
    return pl_err_code(pl_tee_check_sealing(m->tee)) == PL_E_TEE_WEAK_SEALING
               ? "no: another system could derive its sealing key [TEE_WEAK_SEALING]"
               : "yes";
}

static pl_err show_table(const struct tool *t, const struct machine *m)
{
    const char *const heads[] = {"TEE", m->self->tee};
    struct tool_table table = tool_table(2, heads);
    row(&table, "memory", memory_of(m->self));
    row(&table, "debug", m->self->debug ? "yes" : "no");
    row(&table, "can run a vault", fitness_for_vault(m));
    for (size_t i = 0; i < m->self->measurements; i++) {
        const struct pl_tee_measurement *value = &m->self->measurement[i];
        char hex[2 * sizeof(value->bytes) + 1];
        pl_hex(hex, pl_span(value->bytes, value->n));
        row(&table, value->name, hex);
    }
    for (size_t i = 0; i < m->files.n; i++)
        row(&table, "measured input", m->files.file[i].name);
    return tool_table_print(t, &table);
}

static int write_evidence(struct tool *t, const struct machine *m)
{
    struct pl_wr w PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_TEE_EVIDENCE_MAX);
    uint8_t data[PL_TEE_REPORT_DATA_BYTES] = {0};
    const struct pl_span hex = pl_span_str(tool_text(t, "report-data"));
    const char *path = tool_text(t, "evidence");
    if (hex.n > 2 * sizeof(data) || (hex.n && pl_unhex(data, hex.n / 2, hex) != PL_OK))
        return tool_usage(t, "--report-data takes at most %zu bytes in hex", sizeof(data));
    pl_err e = pl_tee_evidence(m->tee, &w, data, EVIDENCE_TIMEOUT_MS);
    if (pl_err_code(e) == PL_E_SNP_CERTIFICATES) {
        tool_note(t, "this machine has no VCEK; `pleiad collateral fetch --evidence %s` gets it",
                  path);
        e = pl_tee_snp_report(&w, data);
    }
    if (e != PL_OK)
        return tool_tee_fail(t, m->self->tee, e);
    e = pl_file_write(path, pl_wr_span(&w), 0644, PL_FILE_REPLACE);
    return e == PL_OK ? TOOL_DONE : tool_fail(t, path, e);
}

static int show_machine(struct tool *t, const struct machine *m)
{
    const int code = tool_text(t, "evidence") ? write_evidence(t, m) : TOOL_DONE;
    if (code != TOOL_DONE)
        return code;
    pl_err e = t->json ? show_json(t, m) : show_table(t, m);
    return e == PL_OK ? TOOL_DONE : tool_fail(t, "standard output", e);
}

static int show(struct tool *t)
{
    if (tool_text(t, "report-data") && !tool_text(t, "evidence"))
        return tool_usage(t, "--report-data goes with --evidence");
    return with_machine(t, show_machine);
}

/* ---- profile ---- */

struct pins {
    bool has_root, has_config;
    uint8_t root[PL_SHA256_BYTES], config[PL_SHA256_BYTES], image[TOOL_IMAGE_BYTES];
    enum pl_claim runtime; /* the register that the image replaces */
};

static pl_err read_config_root(struct pins *pins, const char *path)
{
    struct pl_wr text PL_CLEANUP(pl_wr_free) = {0};
    struct pl_crypto *c = NULL;
    struct pl_config *config = NULL;
    PL_TRY(tool_read(&text, path, PL_CONFIG_BYTES));
    PL_TRY(pl_crypto_new(&c));
    pl_err e = pl_config_load(&config, c, pl_wr_span(&text), NULL);
    pins->has_config = e == PL_OK;
    if (e == PL_OK)
        memcpy(pins->config, config->root, sizeof(pins->config));
    pl_config_put(config);
    pl_crypto_free(c);
    return e;
}

static pl_err find_tpm_authority(struct pins *pins, const struct machine *m)
{
    static const uint8_t no_data[PL_TEE_REPORT_DATA_BYTES];
    struct pl_wr w PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_TEE_EVIDENCE_MAX);
    if (strcmp(m->self->tee, "tpm") != 0)
        return PL_OK;
    PL_TRY(pl_tee_evidence(m->tee, &w, no_data, EVIDENCE_TIMEOUT_MS));
    return tool_tpm_ca_of(&pins->has_root, pins->root, pl_wr_span(&w));
}

/* Registers are listed in place of their digest, so that a refusal can name the one that differs.
 */
static void put_profile(struct pl_jw *j, const struct pl_tee_self *self, const struct pins *pins,
                        const char *folder)
{
    pl_jw_open(j, '{');
    pl_jw_key(j, "tee");
    if (pins->has_root) {
        tool_tpm_ca_put_tee(j, folder, pins->root);
        pl_jw_put_hex_list(j, "roots", PL_ARR(pins->root));
    } else {
        pl_jw_text(j, self->tee);
    }
    pl_jw_put_open(j, "measurements", '{');
    for (size_t i = 0; i < self->measurements; i++) {
        const struct pl_tee_measurement *value = &self->measurement[i];
        const enum pl_claim claim = pl_claim_parse(pl_span_str(value->name));
        if (pl_claim_is_measurement(claim) && claim != PL_CLAIM_PCR_DIGEST &&
            claim != PL_CLAIM_TD_DIGEST && claim != pins->runtime)
            pl_jw_put_hex_list(j, value->name, pl_span(value->bytes, value->n));
    }
    pl_jw_close(j, '}');
    if (pins->runtime)
        tool_image_put(j, pins->image);
    if (self->host_readable)
        pl_jw_put_text(j, "memory", memory_of(self));
    pl_jw_put_text(j, "platforms", "any");
    if (pins->has_config)
        pl_jw_put_hex_list(j, "config_root", PL_ARR(pins->config));
    pl_jw_close(j, '}');
}

static bool pin_image(struct tool *t, struct pins *pins, const struct pl_tee_self *self)
{
    const char *image = tool_text(t, "image");
    if (!image) {
        if (access(pl_tee_runtime_log(), F_OK) == 0)
            tool_note(t,
                      "this machine runs a container, which the profile names only with --image");
        return true;
    }
    pins->runtime = pl_runtime_register(pl_tee_parse(pl_span_str(self->format)));
    if (!pins->runtime)
        tool_usage(t, "the evidence of %s covers no container; omit --image", self->tee);
    return pins->runtime && tool_image_read(t, pins->image, image);
}

static int write_profile(struct tool *t, const struct machine *m)
{
    struct pl_wr w PL_CLEANUP(pl_wr_free) = pl_wr_heap(TEXT_BYTES);
    struct pl_jw j = pl_jw(&w);
    struct pins pins = {0};
    const char *config = tool_text(t, "config");
    if (!pin_image(t, &pins, m->self))
        return TOOL_USAGE;
    pl_err e = config ? read_config_root(&pins, config) : PL_OK;
    if (e != PL_OK)
        return tool_fail(t, config, e);
    e = find_tpm_authority(&pins, m);
    if (e != PL_OK)
        return tool_tee_fail(t, m->self->tee, e);
    put_profile(&j, m->self, &pins, tool_home_name(t));
    pl_wr_u8(&w, 0);
    e = pl_wr_end(&w);
    if (e != PL_OK)
        return tool_fail(t, "profile", e);
    if (m->self->debug)
        tool_note(t, "this TEE runs in debug mode, which the profile does not accept");
    if (m->self->host_readable)
        tool_note(t, "this profile accepts machines whose host can read their memory");
    if (m->self->host_readable && pl_tee_check_sealing(m->tee) != PL_OK)
        tool_note(t, "this profile may be useless: %s", pl_tee_detail());
    return tool_deliver(t, (const char *)w.p);
}

static int profile(struct tool *t) { return with_machine(t, write_profile); }

/* ---- launch ---- */

static int launch_on(struct tool *t, const struct machine *m)
{
    return tool_tee_launch(t, m->self, &m->files);
}

static int launch(struct tool *t) { return with_machine(t, launch_on); }

/* ---- the launch measurement of SEV-SNP ---- */

/* Reads "0x" and 1 to `digits` hexadecimal digits. Returns 0 for anything else. */
static uint64_t hex_number(const char *text, size_t digits)
{
    const size_t n = strncasecmp(text, "0x", 2) == 0 ? strlen(text + 2) : 0;
    const bool valid = n > 0 && n <= digits && strspn(text + 2, "0123456789abcdefABCDEF") == n;
    return valid ? strtoull(text, NULL, 16) : 0;
}

/* The CPUID signature of one of QEMU's models, which all its versions share; 0 if it is unknown. */
static uint32_t cpu_signature(const char *name)
{
    static const struct {
        const char *name;
        uint32_t signature;
    } models[] = {{"EPYC", 0x800f12},
                  {"EPYC-Rome", 0x830f10},
                  {"EPYC-Milan", 0xa00f11},
                  {"EPYC-Genoa", 0xa10f10},
                  {"EPYC-Turin", 0xb00f00}};
    const char *version = strrchr(name, '-');
    uint64_t number = 0;
    const bool versioned =
        version && version[1] == 'v' && pl_undecimal(&number, pl_span_str(version + 2)) == PL_OK;
    const size_t n = versioned ? (size_t)(version - name) : strlen(name);
    for (size_t i = 0; i < sizeof(models) / sizeof(*models); i++)
        if (strlen(models[i].name) == n && strncasecmp(models[i].name, name, n) == 0)
            return models[i].signature;
    return (uint32_t)hex_number(name, 8);
}

/* Reads the kernel and initramfs of `paths` into `launch`. *out_failed is the path that an error is
 * about. */
static pl_err measure_launch(const struct tool *t, uint8_t out[static PL_SHA384_BYTES],
                             struct pl_snp_launch launch, const char *const paths[static 2],
                             const char **out_failed)
{
    struct pl_wr image PL_CLEANUP(pl_wr_free) = {0};
    struct pl_wr kernel PL_CLEANUP(pl_wr_free) = {0};
    struct pl_wr initrd PL_CLEANUP(pl_wr_free) = {0};
    struct pl_snp_firmware firmware;
    struct pl_crypto *c = NULL;
    *out_failed = paths[0];
    PL_TRY(pl_input_read_bytes(&kernel, *out_failed, IMAGE_BYTES));
    *out_failed = paths[1];
    if (*out_failed)
        PL_TRY(pl_input_read_bytes(&initrd, *out_failed, IMAGE_BYTES));
    *out_failed = tool_text(t, "firmware");
    PL_TRY(pl_input_read_bytes(&image, *out_failed, PL_SNP_FIRMWARE_MAX));
    launch.kernel = pl_wr_span(&kernel);
    launch.initrd = pl_wr_span(&initrd);
    PL_TRY(pl_crypto_new(&c));
    pl_err e = pl_snp_firmware_read(c, &firmware, pl_wr_span(&image));
    if (e == PL_OK)
        e = pl_snp_launch_digest(c, out, &firmware, &launch);
    pl_crypto_free(c);
    return e;
}

int tool_snp_predict(const struct tool *t, uint8_t out[static PL_SHA384_BYTES], const char *kernel,
                     const char *initrd, const char *cmdline)
{
    const char *features = tool_text(t, "features");
    const struct pl_snp_launch launch = {.cmdline = pl_span_str(cmdline),
                                         .vcpus = (unsigned)tool_number(t, "vcpus", 1),
                                         .cpu_signature = cpu_signature(tool_text(t, "cpu")),
                                         .features = features ? hex_number(features, 16) : 1};
    const char *const paths[] = {kernel, initrd};
    const char *failed = NULL;
    if (!launch.cpu_signature)
        return tool_usage(t, "--cpu takes EPYC, EPYC-Rome, EPYC-Milan, EPYC-Genoa or EPYC-Turin, "
                             "or a CPUID signature such as 0xa10f11");
    if (!(launch.features & 1))
        return tool_usage(t, "--features takes a mask that has bit 0 for SNP, such as 0x21");
    const pl_err e = measure_launch(t, out, launch, paths, &failed);
    return e == PL_OK ? -1 : tool_fail(t, failed, e);
}

#define TEE_OPT                                                                                    \
    {                                                                                              \
        .name = "tee", .arg = TOOL_TEXT, .meta = "NAME",                                           \
        .help = "gramine, tdx, snp, nitro or tpm (default: the first that is present)"             \
    }

static const struct tool_opt show_opts[] = {
    {.name = "evidence",
     .arg = TOOL_FILE,
     .meta = "FILE",
     .help = "also write fresh evidence from this machine to this file"},
    {.name = "report-data",
     .arg = TOOL_TEXT,
     .meta = "HEX",
     .help = "up to 64 bytes for the evidence to cover, padded with zeros"},
    TEE_OPT,
    {0}};
static const struct tool_opt profile_opts[] = {
    {.name = "config",
     .arg = TOOL_FILE,
     .meta = "FILE",
     .help = "for a vault's profile: also pin this signed configuration"},
    {.name = "out", .arg = TOOL_FILE, .meta = "FILE", .help = "write to a new file"},
    {.name = "image",
     .arg = TOOL_TEXT,
     .meta = "IMAGE",
     .help = "accept it only with the container of this digest, [NAME@]sha256:HEX"},
    TEE_OPT,
    {0}};
static const struct tool_opt launch_opts[] = {
    {.name = "env",
     .arg = TOOL_TEXT,
     .meta = "NAME[=VALUE]",
     .repeats = true,
     .help = "a variable for the container"},
    {.name = "volume",
     .arg = TOOL_TEXT,
     .meta = "FROM:TO",
     .repeats = true,
     .help = "a file or folder for the container"},
    {.name = "store",
     .arg = TOOL_DIR,
     .meta = "DIR",
     .help = "a folder in memory for the image (default: /run/pleiad-container)"},
    TEE_OPT,
    {0}};

const struct tool_cmd tool_tee[] = {
    {"show", "print this machine's TEE and its measurements, and write its evidence", "", 0, 0,
     show_opts, "pleiad tee show", show},
    {"profile", "draft a profile that accepts this machine as it is now", "", 0, 0, profile_opts,
     "pleiad tee profile --out app.profile", profile},
    {"launch", "put a container's digest into the evidence, and run that container",
     "NAME@sha256:HEX", 1, 1, launch_opts, "pleiad tee launch registry.example.com/billing@$DIGEST",
     launch},
    {"digest", "print the digest under which files become measured input", "FILE...", 1,
     PL_TEE_MEASURED_MAX, NULL, "pleiad tee digest anchor.json", digest},
    {0},
};
