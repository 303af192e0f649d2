/* The hardware back ends against the doubles of devices.h. */
#include "test.h"
#include "attest/runtime.h"
#include "attest/snp/snp.h"
#include "attest/path.h"
#include "platform/platform.h"
#include "platform/tee/container.h"
#include "platform/tee/tee.h"
#include "machines/tee/devices.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#define CHECK_DETAIL(text) CHECK(strstr(pl_tee_detail(), text) != NULL)
#define NEED_VECTORS()                                                                             \
    do {                                                                                           \
        if (!test_shared("vectors")) {                                                             \
            test_skip("no ../shared/vectors");                                                     \
            return;                                                                                \
        }                                                                                          \
    } while (0)

/* printf 'the anchor' > anchor.json; : > empty; sha256sum anchor.json empty | sha256sum */
#define DIGEST "09e9a90630ea9dbcb8ab4f63665def309c450e5ae6e869e63ec398b4ad4825d5"

static const uint8_t report_data[PL_TEE_REPORT_DATA_BYTES] = {1, 2, 3, [63] = 64};
static struct pl_tee_device *tee;
static struct pl_wr out;
static char folder[] = "/tmp/pleiad-test.XXXXXX";

static void close_tee(void)
{
    pl_tee_close(tee);
    tee = NULL;
    pl_wr_free(&out);
    out = pl_wr_heap(2 * (size_t)PL_TEE_EVIDENCE_MAX);
}

static pl_err reopen(const char *name)
{
    close_tee();
    return pl_tee_open(&tee, name);
}

static pl_err start(enum device_kind kind)
{
    device = (struct device){.kind = kind, .chip = 1, .measurement = 0x11};
    return reopen(NULL);
}

/* The name of the key for new data. */
static const char *sealer(void)
{
    static char name[PL_TEE_SEALER_SIZE];
    pl_tee_sealer(tee, name, "");
    return name;
}

static void fail_on(const char *path, int error, unsigned times)
{
    device.failing = path;
    device.error = error;
    device.failures = times;
}

static pl_err evidence(unsigned timeout_ms)
{
    out.n = 0;
    return pl_tee_evidence(tee, &out, report_data, timeout_ms);
}

static void set(const char *variable, const char *value)
{
    PL_ASSERT(setenv(variable, value, 1) == 0);
}

static void write_file(const char *path, const char *text)
{
    PL_ASSERT(pl_file_write(path, pl_span_str(text), 0600, PL_FILE_REPLACE) == PL_OK);
}

static void free_span(struct pl_span *s)
{
    free((void *)(uintptr_t)s->p); // NOLINT(performance-no-int-to-ptr): drops const
}

static bool measures(const char *name, uint8_t byte, size_t n)
{
    const struct pl_tee_self *self = pl_tee_self(tee);
    for (size_t i = 0; i < self->measurements; i++)
        if (strcmp(self->measurement[i].name, name) == 0)
            return self->measurement[i].n == n && self->measurement[i].bytes[0] == byte &&
                   self->measurement[i].bytes[n - 1] == byte;
    return false;
}

TEST(each_machine_is_detected_and_describes_itself)
{
    static const struct {
        const char *tee, *main, *measurement;
        size_t n;
        enum device_kind kind;
        bool seals;
    } rows[] = {{"sgx", "mrenclave", "mrenclave", 32, DEVICE_GRAMINE, true},
                {"tdx", "td_digest", "mrtd", 48, DEVICE_TDX, false},
                {"snp", "measurement", "measurement", 48, DEVICE_SNP, true},
                {"nitro", "pcr0", "pcr0", 48, DEVICE_NITRO, false}};
    uint8_t key[PL_TEE_SEAL_KEY_BYTES];
    CHECK_ERR(start(DEVICE_NONE), TEE_NONE);
    for (size_t i = 0; i < sizeof(rows) / sizeof(*rows); i++) {
        NEED(CHECK_OK(start(rows[i].kind)));
        const struct pl_tee_self *self = pl_tee_self(tee);
        CHECK(strcmp(self->tee, rows[i].tee) == 0 && !self->debug && !self->host_readable);
        CHECK(strcmp(self->measurement[0].name, rows[i].main) == 0);
        CHECK(measures(rows[i].measurement, 0x11, rows[i].n) && self->seals == rows[i].seals);
        if (!self->seals)
            CHECK_ERR(pl_tee_seal_key(tee, key, PL_LIT("root"), sealer()), TEE_NO_SEALING);
        device.debug = true;
        NEED(CHECK_OK(reopen(NULL)));
        CHECK(pl_tee_self(tee)->debug);
    }
    NEED(CHECK_OK(start(DEVICE_TDX)));
    CHECK(measures("rtmr0", 0xa0, 48) && measures("rtmr3", 0xa3, 48));
}

static bool seals_like(const uint8_t *expected, const char *label)
{
    uint8_t key[PL_TEE_SEAL_KEY_BYTES];
    return CHECK_OK(reopen(NULL)) &&
           CHECK_OK(pl_tee_seal_key(tee, key, pl_span_str(label), sealer())) &&
           memcmp(key, expected, sizeof(key)) == 0;
}

TEST(a_sealing_key_belongs_to_chip_measurement_and_label)
{
    static const enum device_kind kinds[] = {DEVICE_GRAMINE, DEVICE_SNP};
    uint8_t key[PL_TEE_SEAL_KEY_BYTES];
    for (size_t i = 0; i < sizeof(kinds) / sizeof(*kinds); i++) {
        NEED(CHECK_OK(start(kinds[i])));
        NEED(CHECK_OK(pl_tee_seal_key(tee, key, PL_LIT("root"), sealer())));
        CHECK(seals_like(key, "root") && !seals_like(key, "other"));
        device.chip = 2;
        CHECK(!seals_like(key, "root"));
        device.chip = 1;
        device.measurement = 0x12;
        CHECK(!seals_like(key, "root"));
    }
    device.measurement = 0x11;
    CHECK(seals_like(key, "root"));
    device.debug = true; /* SEV-SNP does not measure the policy */
    CHECK(!seals_like(key, "root"));
    device.key_status = 0x16;
    CHECK_ERR(pl_tee_seal_key(tee, key, PL_LIT("root"), sealer()), TEE_DEVICE);
    CHECK_DETAIL("0x16");
}

/* Sealed vaults depend on it. HKDF-SHA-256 with the salt "pleiad seal key 1", computed in Python.
 */
TEST(the_derivation_of_a_sealing_key_stays_the_same)
{
    NEED(CHECK_OK(start(DEVICE_GRAMINE)));
    CHECK(seals_like(test_hex("7e0fd9e6ffe1722e907dd30ed5f29a0a3bb5d6ba21faa829473d06d1d7614f38").p,
                     "root"));
}

static bool unseals(const uint8_t *expected, const char *name)
{
    uint8_t key[PL_TEE_SEAL_KEY_BYTES];
    return CHECK_OK(reopen(NULL)) && CHECK_OK(pl_tee_seal_key(tee, key, PL_LIT("root"), name)) &&
           memcmp(key, expected, sizeof(key)) == 0;
}

static bool moves_to(const char *previous, const char *expected)
{
    char name[PL_TEE_SEALER_SIZE];
    pl_tee_sealer(tee, name, previous);
    return strcmp(name, expected) == 0;
}

TEST(an_snp_key_survives_an_update_but_no_downgrade)
{
    static const char first[] = "snp:AwAAAAAACHM", updated[] = "snp:AwAAAAAAGHM";
    uint8_t key[PL_TEE_SEAL_KEY_BYTES];
    device = (struct device){
        .kind = DEVICE_SNP, .chip = 1, .tcb = {3, [6] = 8, 115}, .no_key_sel = true};
    NEED(CHECK_OK(reopen(NULL)));
    CHECK(moves_to("", first) && moves_to("snp", first) && moves_to(first, first));
    NEED(CHECK_OK(pl_tee_seal_key(tee, key, PL_LIT("root"), first)));
    device.tcb[6] = 24;
    device.no_key_sel = false;
    CHECK(unseals(key, first) && moves_to(first, updated) && !unseals(key, updated));
    set("PLEIAD_SNP_MIN_TCB", "0300000000001800");
    CHECK_OK(pl_tee_seal_key(tee, key, PL_LIT("root"), updated));
    CHECK_ERR(pl_tee_seal_key(tee, key, PL_LIT("root"), first), TEE_WEAK_SEALING);
    set("PLEIAD_SNP_MIN_TCB", "24");
    CHECK_ERR(pl_tee_seal_key(tee, key, PL_LIT("root"), updated), TEE_SETUP);
    CHECK(unsetenv("PLEIAD_SNP_MIN_TCB") == 0);
    device.tcb[0] = 4; /* one newer component does not make up for an older one */
    device.tcb[6] = 23;
    NEED(CHECK_OK(reopen(NULL)));
    CHECK_ERR(pl_tee_seal_key(tee, key, PL_LIT("root"), updated), TEE_DOWNGRADED);
    CHECK_DETAIL("0300000000001873");
}

TEST(a_vlek_never_replaces_the_chips_key)
{
    static const char name[] = "snp:AAAAAAAAAAA";
    uint8_t key[PL_TEE_SEAL_KEY_BYTES];
    uint8_t later[PL_TEE_SEAL_KEY_BYTES];
    NEED(CHECK_OK(start(DEVICE_SNP)));
    NEED(CHECK_OK(pl_tee_seal_key(tee, key, PL_LIT("root"), name)));
    device.vlek = true; /* after the report was read */
    CHECK_OK(pl_tee_seal_key(tee, later, PL_LIT("root"), name));
    CHECK_BYTES(PL_ARR(later), PL_ARR(key));
    CHECK(unseals(key, name) && moves_to(name, name) && moves_to("snp", "snp"));
}

TEST(snp_reports_a_key_that_others_could_derive)
{
    static const struct {
        struct device host;
        const char *cause;
    } rows[] = {{{.vendor = "Supermicro\n"}, NULL},
                {{.disk = "CRYPT-VERITY-0123-root\n"}, NULL},
                {{.vlek = true}, "VLEK"},
                {{.vendor = "Google\n"}, "Google measures"},
                {{.vendor = "Amazon EC2\n"}, "Amazon EC2 measures"},
                {{.migratable = true}, "migration agent"},
                {{.disk = ""}, "the host can edit"},
                {{.disk = "CRYPT-LUKS2-0123-root\n"}, "the host can edit"}};
    for (size_t i = 0; i < sizeof(rows) / sizeof(*rows); i++) {
        device = rows[i].host;
        device.kind = DEVICE_SNP;
        NEED(CHECK_OK(reopen(NULL)));
        if (rows[i].cause && CHECK_ERR(pl_tee_check_sealing(tee), TEE_WEAK_SEALING))
            CHECK_DETAIL(rows[i].cause);
        if (!rows[i].cause)
            CHECK_OK(pl_tee_check_sealing(tee));
    }
}

TEST(gramine_quotes_and_reports_its_failures)
{
    NEED(CHECK_OK(start(DEVICE_GRAMINE)));
    CHECK(pl_tee_self(tee)->svn == 3 && measures("mrsigner", 0x51, 32));
    CHECK_OK(evidence(100));
    CHECK_BYTES(pl_wr_span(&out), PL_ARR(report_data));
    fail_on("quote", EACCES, 1);
    CHECK_ERR(evidence(100), TEE_DEVICE);
    CHECK_DETAIL("aesmd");
    CHECK_OK(evidence(100));
    device.type = "none";
    CHECK_ERR(reopen("gramine"), TEE_SETUP);
    CHECK_DETAIL("sgx.remote_attestation");
}

TEST(tsm_retries_while_throttled_and_always_removes_its_directory)
{
    NEED(CHECK_OK(start(DEVICE_TDX)));
    fail_on("outblob", EBUSY, 2);
    CHECK_OK(evidence(30000));
    CHECK_BYTES(pl_wr_span(&out), PL_ARR(report_data));
    fail_on("outblob", EBUSY, 1000);
    CHECK_ERR(evidence(20), TEE_BUSY);
    fail_on("outblob", ETIMEDOUT, 1);
    CHECK_ERR(evidence(100), TEE_DEVICE);
    CHECK_DETAIL("outblob");
    fail_on("pleiad-", ENXIO, 1); /* mkdir, when no provider is registered */
    CHECK_ERR(evidence(100), TEE_SETUP);
    CHECK(device.entries == 0 && out.n == 0);
}

TEST(tsm_refuses_a_report_that_may_not_be_its_own)
{
    static const uint8_t huge[PL_TEE_EVIDENCE_MAX + 1];
    NEED(CHECK_OK(start(DEVICE_TDX)));
    device.second_writer = true;
    CHECK_ERR(evidence(100), TEE_DEVICE);
    CHECK_DETAIL("generation");
    device.second_writer = false;
    device.loses_inblob = true;
    CHECK_ERR(evidence(100), TEE_DEVICE);
    device.loses_inblob = false;
    device.evidence = pl_span(huge, 0);
    CHECK_ERR(evidence(100), TEE_DEVICE);
    CHECK_DETAIL("quote generation service");
    device.evidence = PL_ARR(huge);
    CHECK_ERR(evidence(100), TEE_DEVICE);
    device.type = "arm_cca_guest\n";
    CHECK_ERR(evidence(100), TEE_SETUP);
    CHECK(device.entries == 0 && out.n == 0);
    device = (struct device){.kind = DEVICE_SNP, .evidence = pl_span(huge, 1183)};
    CHECK_ERR(reopen("snp"), TEE_DEVICE);
}

TEST(an_unusable_device_is_an_error_only_when_it_is_named)
{
    device = (struct device){.kind = DEVICE_SNP};
    fail_on("tsm/report", EACCES, 2);
    CHECK_ERR(reopen(NULL), TEE_NONE);
    CHECK_DETAIL("Permission denied");
    CHECK_ERR(reopen("snp"), TEE_ACCESS);
    fail_on("tsm/report", ENOENT, 1);
    CHECK_ERR(reopen("snp"), TEE_SETUP);
    CHECK_DETAIL("Linux 6.7");
    CHECK_ERR(reopen("tdx"), TEE_NONE);
    CHECK_DETAIL("/dev/tdx_guest");
}

TEST(snp_runs_below_a_paravisor)
{
    uint8_t key[PL_TEE_SEAL_KEY_BYTES];
    device = (struct device){.kind = DEVICE_SNP, .chip = 1, .vmpl = 2};
    NEED(CHECK_OK(reopen(NULL)));
    CHECK_OK(pl_tee_seal_key(tee, key, PL_LIT("root"), sealer()));
}

TEST(snp_takes_certificates_from_the_host_or_a_file)
{
    NEED_VECTORS();
    struct pl_span report PL_CLEANUP(free_span) =
        test_file(test_shared("vectors/snp/milan-v3-oak/report.bin"));
    struct pl_wr pem PL_CLEANUP(pl_wr_free) = pl_wr_heap(1 << 16);
    struct pl_wr first PL_CLEANUP(pl_wr_free) = pl_wr_heap(1 << 16);
    CHECK_OK(pl_file_read(&pem, test_shared("vectors/snp/milan-v3-oak/chain.pem"), 1 << 15));
    CHECK_OK(pl_file_read(&pem, test_shared("vectors/snp/milan-v3-oak/vcek.pem"), 1 << 15));
    device = (struct device){.kind = DEVICE_SNP, .evidence = report};
    NEED(CHECK_OK(reopen(NULL)));
    CHECK_ERR(evidence(100), SNP_CERTIFICATES);
    CHECK_DETAIL("snp.pem");
    CHECK_OK(pl_file_write("snp.pem", pl_wr_span(&pem), 0600, PL_FILE_NEW));
    NEED(CHECK_OK(evidence(100)));
    CHECK_BYTES(pl_span(out.p, report.n), report);
    CHECK_BYTES(PL_ARR(device.report_data), PL_ARR(report_data));
    CHECK(unlink("snp.pem") == 0);
    pl_wr_bytes(&first, pl_wr_span(&out));
    device.certificates = pl_span(first.p + report.n, first.n - report.n);
    CHECK_OK(evidence(100));
    CHECK_BYTES(pl_wr_span(&out), pl_wr_span(&first));
}

TEST(snp_gives_a_bare_report_and_finds_the_vcek_fetched_for_it)
{
    NEED_VECTORS();
    /* tests/e2e/collateral.py expects `collateral fetch` to write the same folder. */
    static const char fetched[] = "snp-Genoa-140d5ad4162427f1";
    struct pl_span report PL_CLEANUP(free_span) =
        test_file(test_shared("vectors/snp/genoa-v5-oak/report.bin"));
    struct pl_span vcek PL_CLEANUP(free_span) =
        test_file(test_shared("vectors/snp/genoa-v5-oak/vcek.pem"));
    struct pl_span stale PL_CLEANUP(free_span) =
        test_file(test_shared("vectors/snp/genoa-v3-veraison/vcek.pem"));
    struct pl_wr der PL_CLEANUP(pl_wr_free) = pl_wr_heap(1 << 16);
    char path[128];
    device = (struct device){.kind = DEVICE_SNP, .evidence = report};
    NEED(CHECK_OK(reopen(NULL)));
    CHECK_OK(pl_tee_snp_report(&out, report_data));
    CHECK_BYTES(pl_wr_span(&out), report);
    (void)snprintf(path, sizeof(path), "%s/vcek.pem", fetched);
    CHECK(mkdir(fetched, 0700) == 0);
    CHECK_OK(pl_file_write(path, vcek, 0600, PL_FILE_NEW));
    CHECK_OK(pl_file_write("snp.pem", stale, 0600, PL_FILE_NEW));
    CHECK_OK(evidence(100));
    CHECK_OK(pl_certs_der(&der, vcek));
    CHECK(memmem(out.p, out.n, der.p, der.n) != NULL);
    CHECK(unlink(path) == 0 && rmdir(fetched) == 0);
    CHECK_ERR(evidence(100), SNP_CERTIFICATES);
    CHECK_DETAIL("https://kdsintf.amd.com/vcek/v1/Genoa/");
    CHECK(unlink("snp.pem") == 0);
}

TEST(snp_refuses_the_vcek_of_earlier_firmware)
{
    NEED_VECTORS();
    enum { REPORTED_MICROCODE = 0x187 };
    struct pl_wr report PL_CLEANUP(pl_wr_free) = pl_wr_heap(1 << 16);
    struct pl_wr pem PL_CLEANUP(pl_wr_free) = pl_wr_heap(1 << 16);
    CHECK_OK(pl_file_read(&report, test_shared("vectors/snp/genoa-v5-oak/report.bin"), 1 << 15));
    CHECK_OK(pl_file_read(&pem, test_shared("vectors/snp/genoa-v3-veraison/vcek.pem"), 1 << 15));
    CHECK_OK(pl_file_read(&pem, test_shared("vectors/snp/genoa-v5-oak/vcek.pem"), 1 << 15));
    CHECK_OK(pl_file_write("snp.pem", pl_wr_span(&pem), 0600, PL_FILE_NEW));
    device = (struct device){.kind = DEVICE_SNP, .evidence = pl_wr_span(&report)};
    NEED(CHECK_OK(reopen(NULL)));
    CHECK_OK(evidence(100)); /* with the second certificate */
    report.p[REPORTED_MICROCODE] = 255;
    CHECK_ERR(evidence(100), SNP_CERTIFICATES);
    CHECK_DETAIL("ucodeSPL=255");
    CHECK(unlink("snp.pem") == 0);
}

TEST(nitro_sends_the_documented_request)
{
    static const uint8_t long_key[PL_TEE_PUBLIC_KEY_MAX + 1];
    NEED(CHECK_OK(start(DEVICE_NITRO)));
    device.evidence = PL_LIT("a document");
    struct pl_tee_fields fields = {.nonce = PL_LIT("N"), .public_key = PL_LIT("PK")};
    CHECK_OK(pl_tee_evidence_fields(tee, &out, &fields, 100));
    CHECK_BYTES(pl_wr_span(&out), device.evidence);
    CHECK_BYTES(pl_span(device.request, device.request_n),
                PL_LIT("\241\153Attestation\243\151user_data\366\145nonce\101N"
                       "\152public_key\102PK"));
    CHECK_OK(evidence(100));
    CHECK(memmem(device.request, device.request_n, report_data, sizeof(report_data)) != NULL);
    fields.public_key = PL_ARR(long_key);
    CHECK_ERR(pl_tee_evidence_fields(tee, &out, &fields, 100), TEE_REFUSED);
    NEED(CHECK_OK(start(DEVICE_TDX)));
    CHECK_ERR(pl_tee_evidence_fields(tee, &out, &fields, 100), TEE_NONE);
}

TEST(nitro_reports_errors_and_malformed_responses)
{
    const struct pl_span whole = PL_LIT("\241\153Attestation\241\150document\103abc");
    NEED(CHECK_OK(start(DEVICE_NITRO)));
    device.response = PL_LIT("\241\145Error\155InputTooLarge");
    CHECK_ERR(evidence(100), TEE_DEVICE);
    CHECK_DETAIL("InputTooLarge");
    for (size_t n = 0; n < whole.n; n++) {
        device.response = pl_span(whole.p, n);
        CHECK_ERR(evidence(100), TEE_DEVICE);
    }
    device.response = whole;
    CHECK_OK(evidence(100));
    fail_on("nsm", EACCES, 1);
    CHECK_ERR(evidence(100), TEE_ACCESS);
}

TEST(a_runtime_log_precedes_the_evidence)
{
    struct pl_span log;
    NEED(CHECK_OK(start(DEVICE_TDX)));
    write_file("runtime.log", "started\n");
    CHECK_OK(evidence(100));
    CHECK_BYTES(pl_runtime_split(pl_wr_span(&out), &log), PL_ARR(report_data));
    CHECK(pl_span_is(log, "started\n") && unlink("runtime.log") == 0);
}

static pl_err record_image(uint8_t first_byte)
{
    const uint8_t image[PL_TEE_DIGEST_BYTES] = {first_byte};
    return pl_tee_record_image(pl_tee_self(tee), image);
}

/* The digests in these two tests are from Python's hashlib. */
TEST(tdx_records_one_image_once)
{
    NEED(CHECK_OK(start(DEVICE_TDX)));
    CHECK_OK(record_image(1));
    CHECK_BYTES(PL_ARR(device.extended),
                test_hex("144acc1bec5b251131fe946e7710babb20d81e293abbcd1f80f0ac6c45bb50bbc32479711"
                         "542695ab76781d1c92e1af8"));
    device = (struct device){.kind = DEVICE_TDX};
    memcpy(device.rtmr3,
           test_hex("7593f633eddfa095a0d128ab4d81444b3560cb825850568958194df31cc23e330538e6cd7508af"
                    "05fcddf117fec9f959")
               .p,
           sizeof(device.rtmr3));
    CHECK_OK(record_image(1));
    CHECK(unlink("runtime.log") == 0);
    CHECK_ERR(record_image(2), TEE_SETUP);
    CHECK(pl_span_zero(PL_ARR(device.extended)) && access("runtime.log", F_OK) != 0);
}

TEST(snp_accepts_only_the_image_of_its_launch)
{
    NEED(CHECK_OK(start(DEVICE_SNP)));
    memcpy(device.launch_data,
           test_hex("9f39fef7b6650482367e2d6c4d6878266f027e6d1ce2b5545776eee0e6eb9680").p,
           PL_TEE_DIGEST_BYTES);
    NEED(CHECK_OK(reopen(NULL)));
    CHECK_ERR(record_image(2), TEE_SETUP);
    CHECK_OK(record_image(1));
    CHECK(unlink("runtime.log") == 0);
    NEED(CHECK_OK(start(DEVICE_NITRO)));
    CHECK_ERR(record_image(1), TEE_NONE);
}

static pl_err measured(void)
{
    struct pl_tee_files files PL_CLEANUP(pl_tee_files_free) = {0};
    PL_TRY(reopen(NULL));
    PL_TRY(pl_tee_measured(tee, &files));
    CHECK(files.n == 2 && pl_span_is(pl_tee_file(&files, "anchor.json"), "the anchor"));
    CHECK(pl_tee_file(&files, "empty").p != NULL);
    return PL_OK;
}

TEST(input_counts_as_measured_only_under_its_digest)
{
    write_file("empty", "");
    set("PLEIAD_MEASURED", "./anchor.json:empty:");
    for (enum device_kind kind = DEVICE_GRAMINE; kind <= DEVICE_NITRO; kind++) {
        const bool has_register = kind == DEVICE_TDX || kind == DEVICE_SNP;
        write_file("anchor.json", "the anchor");
        device = (struct device){.kind = kind};
        set("PLEIAD_MEASURED_DIGEST", has_register ? DIGEST : ""); /* ignored beside a register */
        CHECK_ERR(measured(), TEE_UNMEASURED);
        CHECK_DETAIL(DIGEST);
        set("PLEIAD_MEASURED_DIGEST", has_register ? "" : DIGEST);
        memcpy(device.launch_data, test_hex(DIGEST).p, PL_TEE_DIGEST_BYTES);
        CHECK_OK(measured());
        device.launch_data[47] = 1;
        if (kind == DEVICE_TDX)
            CHECK_ERR(measured(), TEE_UNMEASURED);
        device.launch_data[47] = 0;
        write_file("anchor.json", "the anchor\n");
        CHECK_ERR(measured(), TEE_UNMEASURED);
    }
    set("PLEIAD_MEASURED", "anchor.json:./anchor.json");
    CHECK_ERR(measured(), TEE_SETUP);
    set("PLEIAD_MEASURED", "absent");
    CHECK_ERR(measured(), FILE_MISSING);
    CHECK_DETAIL("absent");
    set("PLEIAD_MEASURED", "/dev/zero");
    CHECK_ERR(measured(), FILE_SIZE);
    CHECK(unlink("anchor.json") == 0 && unlink("empty") == 0 && unsetenv("PLEIAD_MEASURED") == 0);
}

int main(int argc, char **argv)
{
    if (!mkdtemp(folder) || chdir(folder) != 0)
        return 1;
    set("PLEIAD_SNP_CERTIFICATES", "snp.pem");
    set("PLEIAD_SNP_COLLATERAL", ".");
    set("PLEIAD_RUNTIME_LOG", "runtime.log");
    const int status = test_main(argc, argv);
    close_tee();
    return rmdir(folder) == 0 ? status : 1;
}
