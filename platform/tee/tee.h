/* The TEE this process runs in, whatever it is: evidence, sealing keys, own measurement.
 *
 * A back end is a row of functions. Which rows a program has is decided when it is linked, by one
 * of two objects that define pl_tee_table: table.c (hardware only) or platform/sim/table.c (the
 * same and simulated hardware). Nothing else differs, and nothing in tee.c or table.c names the
 * simulation.
 *
 * Every call may block for as long as the device does (5 ms to seconds): call from a thread that
 * has nothing else to do. One thread at a time per handle. The host answers these calls, so what
 * comes back is data: evidence is judged by whoever verifies it, not by whoever fetched it.
 *
 * Errors: TEE_NONE (this build has no such back end, or there is no such device here), TEE_DEVICE
 * (the device answers wrongly or not at all: the handle is spent, open again), TEE_BUSY (its queue
 * is full: try again), TEE_REFUSED (the device will not serve this process), TEE_ACCESS (no
 * permission on the device), TEE_SETUP (a driver, setting or certificate is missing or wrong),
 * NO_MEMORY. pl_tee_detail says more.
 */
#ifndef PL_PLATFORM_TEE_TEE_H
#define PL_PLATFORM_TEE_TEE_H

#include "base/base.h"
#include "platform/failure.h"

enum {
    PL_TEE_REPORT_DATA_BYTES = 64,
    PL_TEE_SEAL_KEY_BYTES = 32,
    PL_TEE_LABEL_MAX = 64,           /* of a sealing key */
    PL_TEE_SEALER_SIZE = 17,         /* of a sealer's name, with its NUL */
    PL_TEE_EVIDENCE_MAX = 64 * 1024, /* as on the wire (20-api: evidence) */
    PL_TEE_MEASUREMENTS_MAX = 17,    /* a TPM's digest and 16 PCRs */
    PL_TEE_DIGEST_BYTES = 32,        /* of a set of measured files */
    PL_TEE_MEASURED_MAX = 8,         /* measured files of one process */
    PL_TEE_FILES_MAX = 16,           /* in one struct pl_tee_files */
    PL_TEE_FILE_NAME_MAX = 63,
    PL_TEE_FILES_BYTES_MAX = 2 * 1024 * 1024, /* all files of one set together */
};

/* One measurement, named as in a profile: "mrenclave", "mrtd", "pcr7". */
struct pl_tee_measurement {
    const char *name; /* static */
    uint8_t bytes[64];
    size_t n;
};

/* What this device and this process are. Informative: the same facts stand in the evidence, where
 * they are signed. Use it to print a profile or to choose a form of evidence. */
struct pl_tee_self {
    const char *tee; /* as a profile names it: "sgx", "tdx", ...; static */
    const char
        *format; /* the evidence's format: "sgx" also when tee is not a vendor's own; static */
    bool trusted_timer;  /* the host cannot slow this process's timers; false: assume it can */
    bool debug;          /* the host can read this process: evidence will say so */
    bool seals;          /* pl_tee_seal_key works; a vault needs it */
    bool host_readable;  /* memory is not encrypted: whoever runs the machine can read it (TPM) */
    uint64_t svn;        /* security version of the code; 0 where there is none */
    size_t measurements; /* the first one identifies the program */
    struct pl_tee_measurement measurement[PL_TEE_MEASUREMENTS_MAX];
    const char *provider; /* the cloud that a TPM's certificate names, or NULL; static */
};

/* Named files that were measured. Names and bytes live in `mem` until freed. */
struct pl_tee_files {
    size_t n;
    struct {
        char name[PL_TEE_FILE_NAME_MAX + 1]; /* a base name: no slash, never empty */
        struct pl_span bytes;
    } file[PL_TEE_FILES_MAX];
    struct pl_wr mem;
};
void pl_tee_files_free(struct pl_tee_files *f); /* NULL and a zeroed one are allowed */
/* The bytes of the file of this name; .p NULL when there is none. */
struct pl_span pl_tee_file(const struct pl_tee_files *f, const char *name);
/* Reads a file into a set that started as {.mem = pl_wr_heap(PL_TEE_FILES_BYTES_MAX)}, under its
 * base name. After an error the set can only be freed. */
PL_CHECKED pl_err pl_tee_files_add(struct pl_tee_files *f, const char *path);
/* The digest that hardware measures for a set: what `sha256sum NAME... | sha256sum` prints. */
PL_CHECKED pl_err pl_tee_files_digest(const struct pl_tee_files *f,
                                      uint8_t out[static PL_TEE_DIGEST_BYTES]);

/* Right after a call has failed: the file, setting or command that it concerned, or "". For an
 * error that may have another origin, use pl_failure_detail(). */
const char *pl_tee_detail(void);

struct pl_tee_device;

/* Opens the back end of this name, or with NULL the first of this build whose device is here.
 * Call once, early, before other threads exist: a device may measure the process at this moment,
 * and mappings of code that come later are not in its measurement. Wiped and closed by
 * pl_tee_close. TEE_NONE also when `name` is not in this build; pl_tee_names() says what is. */
PL_CHECKED pl_err pl_tee_open(struct pl_tee_device **out, const char *name);
void pl_tee_close(struct pl_tee_device *t); /* NULL allowed */
/* The back ends of this build, "a, b", for messages: "none" when the table is empty. Static. */
const char *pl_tee_names(void);

const struct pl_tee_self *pl_tee_self(const struct pl_tee_device *t); /* valid until close */

/* Evidence over 64 bytes of report data, appended to out (at most PL_TEE_EVIDENCE_MAX bytes, all or
 * nothing): a quote, report or document in the vendor's own format. timeout_ms bounds the wait. */
PL_CHECKED pl_err pl_tee_evidence(struct pl_tee_device *t, struct pl_wr *out,
                                  const uint8_t report_data[static PL_TEE_REPORT_DATA_BYTES],
                                  unsigned timeout_ms);

/* The three fields that an AWS Nitro attestation document signs separately. A field whose .p is
 * NULL is absent, and is null in the document. */
struct pl_tee_fields {
    struct pl_span nonce;      /* at most PL_TEE_NONCE_MAX bytes */
    struct pl_span user_data;  /* at most PL_TEE_USER_DATA_MAX bytes */
    struct pl_span public_key; /* at most PL_TEE_PUBLIC_KEY_MAX bytes */
};
enum { PL_TEE_NONCE_MAX = 512, PL_TEE_USER_DATA_MAX = 512, PL_TEE_PUBLIC_KEY_MAX = 1024 };

/* Appends an attestation document with these fields to `out`, completely or not at all. On Nitro,
 * pl_tee_evidence is this call with the report data as user_data and no other field. Returns
 * TEE_NONE if the device's evidence has no such fields (any TEE but Nitro), and TEE_REFUSED if a
 * field is too long. */
PL_CHECKED pl_err pl_tee_evidence_fields(struct pl_tee_device *t, struct pl_wr *out,
                                         const struct pl_tee_fields *fields, unsigned timeout_ms);

/* A key that this device gives to this measurement alone, one per label (1 to PL_TEE_LABEL_MAX
 * bytes): another machine, another measurement or another label has another key. The caller wipes
 * it. `sealer` is a name from pl_tee_sealer, now or in an earlier run, and need not be trusted. It
 * selects among the device's keys; only SEV-SNP has several, one for each firmware version.
 * TEE_NO_SEALING where the hardware has none, TEE_DOWNGRADED if that version is newer. */
PL_CHECKED pl_err pl_tee_seal_key(struct pl_tee_device *t,
                                  uint8_t out[static PL_TEE_SEAL_KEY_BYTES], struct pl_span label,
                                  const char *sealer);
/* The name of the key to seal with. Store it in clear beside the sealed data. `previous` is the
 * name under which that data was just opened, or "" for new data. If the two differ, seal the data
 * again: the new key is never a weaker one. */
void pl_tee_sealer(const struct pl_tee_device *t, char out[static PL_TEE_SEALER_SIZE],
                   const char *previous);
/* Whether data sealed now is safe, as far as this machine can tell. It catches mistakes, not a host
 * that lies. Returns TEE_WEAK_SEALING if others could derive the key, and TEE_UNREPEATABLE if a
 * later boot may not derive it. */
PL_CHECKED pl_err pl_tee_check_sealing(struct pl_tee_device *t);

/* The files that are part of this process's measurement, as they were when it was measured: read
 * these bytes, never the path again. An empty set where there are none. Free it. */
PL_CHECKED pl_err pl_tee_measured(struct pl_tee_device *t, struct pl_tee_files *out);

/* Appends SEV-SNP evidence without certificates, from which a missing VCEK can be fetched. */
PL_CHECKED pl_err pl_tee_snp_report(struct pl_wr *out,
                                    const uint8_t report_data[static PL_TEE_REPORT_DATA_BYTES]);

/* --- TPM enrolment; no call needs a certificate or an open device --- */

/* Appends the TPM's attestation key as a DER SubjectPublicKeyInfo. */
PL_CHECKED pl_err pl_tee_tpm_key(struct pl_wr *out_spki);
/* Appends the same key as a TPMT_PUBLIC. */
PL_CHECKED pl_err pl_tee_tpm_public(struct pl_wr *out);
/* Appends the certificate of the RSA 2048 endorsement key as the TPM stores it. */
PL_CHECKED pl_err pl_tee_tpm_endorsement(struct pl_wr *out);
/* Appends the secret of a TPM2B_ID_OBJECT and a TPM2B_ENCRYPTED_SECRET that were made for that
 * endorsement key and the attestation key. TPM_FORMAT, or TEE_DEVICE if they are for others. */
PL_CHECKED pl_err pl_tee_tpm_activate(struct pl_wr *out, struct pl_span credential);
/* Appends a cloud provider's proof of the attestation key, for a request of attest/tpm/provider.h.
 */
PL_CHECKED pl_err pl_tee_tpm_proof(struct pl_wr *out, struct pl_span request);
/* Extends the PCR for measured input with a digest of pl_tee_files_digest, unless it already holds
 * that digest. Returns TEE_SETUP and leaves the PCR alone if it holds anything else. */
PL_CHECKED pl_err pl_tee_tpm_measure(const uint8_t digest[static PL_TEE_DIGEST_BYTES]);
/* Extends that PCR with a random value, so that no earlier profile matches until the next boot. */
PL_CHECKED pl_err pl_tee_tpm_invalidate(void);
PL_CHECKED pl_err pl_tee_tpm_input_pcr(unsigned *out); /* that PCR's number */
/* The digest of the files that PLEIAD_MEASURED lists; zeros if it lists none. */
PL_CHECKED pl_err pl_tee_tpm_input(uint8_t out[static PL_TEE_DIGEST_BYTES]);

/* --- for back ends --- */

struct pl_tee_backend {
    const char *name;
    const char *if_absent; /* the detail when it is opened by name and is not here; may be NULL */
    /* The device can be present although nobody chose it. Unless it is opened by name, it then
     * counts as absent if it is inaccessible or not set up. */
    bool ambient;
    /* Fills *self and *out_dev. TEE_NONE when its device is not here (open tries the next). */
    pl_err (*open)(void **out_dev, struct pl_tee_self *self);
    void (*close)(void *dev);
    pl_err (*evidence)(void *dev, struct pl_wr *out, const uint8_t *report_data,
                       unsigned timeout_ms);
    /* NULL: no sealing. */
    pl_err (*seal_key)(void *dev, uint8_t *out, struct pl_span label, const char *sealer);
    /* NULL: there is one key, which is named after the TEE. */
    void (*sealer)(const void *dev, char *out, const char *previous);
    pl_err (*check_sealing)(void *dev);                      /* NULL: nothing to check */
    pl_err (*measured)(void *dev, struct pl_tee_files *out); /* NULL: none */
    /* NULL where evidence has no separate fields. Their lengths have been checked. */
    pl_err (*evidence_fields)(void *dev, struct pl_wr *out, const struct pl_tee_fields *fields,
                              unsigned timeout_ms);
};

extern const struct pl_tee_backend pl_backend_gramine, pl_backend_tdx, pl_backend_snp,
    pl_backend_nitro, pl_backend_tpm;
/* The hardware back ends that follow Gramine's, in order of preference. */
#define PL_TEE_AFTER_GRAMINE &pl_backend_tdx, &pl_backend_snp, &pl_backend_nitro, &pl_backend_tpm

/* Ended by NULL. Defined by table.c or platform/sim/table.c, one of which each program links. */
extern const struct pl_tee_backend *const pl_tee_table[];

#endif
