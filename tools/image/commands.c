/* pleiad image: the verbs. */
#include "attest/path.h"
#include "attest/snp/snp.h"
#include "private/team.h"
#include "tools/config.h"
#include "tools/image/image.h"
#include "tools/tee/tpm_ca.h"

enum { HOSTS_MAX = 32, HEX_SIZE = 2 * PL_SHA256_BYTES + 1 };

/* Creates the authority unless the folder has its certificate. */
static pl_err authority_digest(char out[static HEX_SIZE], const struct tool_home *h,
                               const char *path)
{
    struct pl_wr pem PL_CLEANUP(pl_wr_free) = {0};
    struct pl_wr der PL_CLEANUP(pl_wr_free) = pl_wr_heap(IMAGE_DOCUMENT_BYTES);
    struct pl_path chain = {0};
    struct pl_crypto *c = NULL;
    uint8_t digest[PL_SHA256_BYTES] = {0};
    bool created = false;
    if (!tool_exists(path))
        PL_TRY(tool_tpm_ca_open(h, &created));
    PL_TRY(tool_read(&pem, path, IMAGE_DOCUMENT_BYTES));
    PL_TRY(pl_certs_der(&der, pl_wr_span(&pem)));
    PL_TRY(pl_path_add(&chain, pl_wr_span(&der)));
    PL_TRY(pl_crypto_new(&c));
    const pl_err e = pl_sha256_one(c, digest, chain.cert[0].spki);
    pl_crypto_free(c);
    pl_hex(out, PL_ARR(digest));
    return e;
}

static int settings(struct tool *t)
{
    char operator_id[HEX_SIZE];
    char authority[HEX_SIZE];
    char path[PATH_MAX] = "";
    struct tool_home h;
    pl_err e = tool_home(&h, t, false);
    if (e != PL_OK)
        return tool_fail(t, tool_home_name(t), e);
    e = tool_operator(operator_id, &h, NULL, path);
    if (e == PL_OK && pl_team_is_folder(h.dir))
        e = tool_operator_unlockable(operator_id);
    if (e != PL_OK)
        return tool_fail(t, *path ? path : h.dir, e);
    tool_path(path, &h, TOOL_TPM_CA);
    e = authority_digest(authority, &h, path);
    if (e != PL_OK)
        return tool_fail(t, path, e);
    printf(t->json ? "{\"operator\":\"%s\",\"authority\":\"%s\"}\n"
                   : "operator = %s\nauthority = %s\n",
           operator_id, authority);
    return TOOL_DONE;
}

static const struct tool_opt settings_opts[] = {TOOL_HOME_OPT, {0}};
static const struct tool_opt enrol_opts[] = {
    {.name = "fingerprint",
     .arg = TOOL_TEXT,
     .meta = "HEX",
     .help = "trust the key that a console shows; required without --issuer or a provider",
     .repeats = true},
    {.name = "issuer",
     .arg = TOOL_FILE,
     .meta = "FILE",
     .help = "trust every TPM whose endorsement certificate this authority issued",
     .repeats = true},
    {.name = "aws",
     .arg = TOOL_TEXT,
     .meta = "INSTANCE",
     .help = "trust this EC2 instance, by AWS's proof",
     .repeats = true},
    {.name = "google",
     .arg = TOOL_TEXT,
     .meta = "PROJECT/ID",
     .help = "trust this Compute Engine instance, by Google's proof",
     .repeats = true},
    {.name = "azure",
     .arg = TOOL_TEXT,
     .meta = "VM_ID",
     .help = "trust this confidential VM, by Azure's proof",
     .repeats = true},
    {.name = "image",
     .arg = TOOL_FILE,
     .meta = "FILE",
     .help = "the vault.efi that a provider's proof must show"},
    IMAGE_BOOT_OPTS,
    {.name = "roots",
     .arg = TOOL_DIR,
     .meta = "DIR",
     .help = "trust these root certificates (*.pem) instead of the provider's"},
    {.name = "url",
     .arg = TOOL_TEXT,
     .meta = "URL",
     .help = "fetch the provider's intermediate certificates from this mirror"},
    {.name = "wait",
     .arg = TOOL_NUMBER,
     .meta = "SECONDS",
     .help = "how long to wait for a machine to boot (default 120)",
     .max = 3600},
    TOOL_HOME_OPT,
    {0}};
static const struct tool_opt predict_opts[] = {
    IMAGE_BOOT_OPTS,
    {.name = "firmware",
     .arg = TOOL_FILE,
     .meta = "FILE",
     .help = "predict for SEV-SNP with this OVMF image, instead of a TPM"},
    {.name = "initrd",
     .arg = TOOL_FILE,
     .meta = "FILE",
     .help = "for SEV-SNP, the file of -initrd"},
    {.name = "cmdline",
     .arg = TOOL_TEXT,
     .meta = "TEXT",
     .help = "for SEV-SNP, the text of -append"},
    {.name = "vcpus",
     .arg = TOOL_NUMBER,
     .meta = "N",
     .help = "for SEV-SNP, the number of virtual processors",
     .min = 1,
     .max = PL_SNP_VCPUS_MAX},
    {.name = "cpu",
     .arg = TOOL_TEXT,
     .meta = "MODEL",
     .help = "for SEV-SNP, the model of -cpu, or its CPUID signature"},
    {.name = "features",
     .arg = TOOL_TEXT,
     .meta = "MASK",
     .help = "the guest's SEV features (default 0x1)"},
    {.name = "out", .arg = TOOL_FILE, .meta = "FILE", .help = "write to a new file"},
    {0}};

const struct tool_cmd tool_image[] = {
    {"settings", "print the lines of vault.conf that tie an image to this team", "", 0, 0,
     settings_opts, "pleiad image settings", settings},
    {"enrol", "certify the TPMs of running images over the network", "ADDRESS...", 1, HOSTS_MAX,
     enrol_opts, "pleiad image enrol --issuer issuercert.pem host1 host2", image_enrol},
    {"predict", "print the profile that the evidence of an image or an SEV-SNP kernel will satisfy",
     "IMAGE", 1, 1, predict_opts, "pleiad image predict --out tpm.profile vault.efi",
     image_predict},
    {0},
};
