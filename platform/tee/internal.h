/* What the hardware back ends share. */
#ifndef PL_PLATFORM_TEE_INTERNAL_H
#define PL_PLATFORM_TEE_INTERNAL_H

#include "platform/tee/tee.h"

/* Sets the text that pl_tee_detail returns, and returns `e`. */
pl_err pl_tee_explain(pl_err e, const char *format, ...) __attribute__((format(printf, 2, 3)));
/* The error for a failed call on a device file: TEE_ACCESS, TEE_BUSY, TEE_SETUP if the file is
 * missing, or TEE_DEVICE. The detail names the path and the errno. */
pl_err pl_tee_os_error(const char *path, int error);
/* TEE_NONE if there is no such file. If a sandbox or a folder's mode denies even that question, the
 * error is pl_tee_os_error's. */
PL_CHECKED pl_err pl_tee_present(const char *path);

/* Appends a whole device file of at most max_bytes to `out`. */
PL_CHECKED pl_err pl_tee_read(struct pl_wr *out, const char *path, size_t max_bytes);
/* Reads a device file that must have exactly n bytes. */
PL_CHECKED pl_err pl_tee_read_exact(uint8_t *out, size_t n, const char *path);
/* Writes an existing device file with a single write(2), as these interfaces require. */
PL_CHECKED pl_err pl_tee_write(const char *path, struct pl_span bytes);
/* Opens a device, issues one ioctl and closes it. */
PL_CHECKED pl_err pl_tee_ioctl(const char *path, unsigned long request, void *argument);

/* The value of an environment variable, or `otherwise` if it is unset or empty. */
const char *pl_tee_setting(const char *variable, const char *otherwise);

/* Appends a measurement of at most 64 bytes to `self`. `name` must be static. */
void pl_tee_add_measurement(struct pl_tee_self *self, const char *name, struct pl_span value);

/* Appends the VM launcher's runtime log (attest/runtime.h), if there is one. Evidence follows. */
PL_CHECKED pl_err pl_tee_attach_runtime_log(struct pl_wr *out);
/* pl_tee_tpm_measure for the runtime register. */
PL_CHECKED pl_err pl_tee_tpm_measure_runtime(const uint8_t digest[static PL_TEE_DIGEST_BYTES]);
#define PL_TEE_ONE_IMAGE "each boot runs one image, so reboot, and let nothing else extend it"

/* Derives the PL_TEE_SEAL_KEY_BYTES of a label's sealing key from a device's secret. */
PL_CHECKED pl_err pl_tee_derive(uint8_t *out, struct pl_span secret, struct pl_span label);

/* The name of the public cloud whose firmware booted this VM, as the host reports it; else NULL. */
const char *pl_tee_cloud(void);
/* Whether the root file system and this program are in memory or on dm-verity, so that the
 * measurement of a boot can cover them. */
bool pl_tee_system_is_verified(void);

/* Reads the files that PLEIAD_MEASURED lists into `out` and computes their digest. The caller
 * must compare it with what the TEE measured, unless out->n is 0. */
PL_CHECKED pl_err pl_tee_files_listed(struct pl_tee_files *out,
                                      uint8_t out_digest[static PL_TEE_DIGEST_BYTES]);
/* pl_tee_files_listed, then TEE_UNMEASURED unless `launched` is the digest followed by any number
 * of zeros. `where` names the origin of `launched` for the error's detail. */
PL_CHECKED pl_err pl_tee_files_check(struct pl_tee_files *out, struct pl_span launched,
                                     const char *where);
/* The `measured` function of TEEs whose measurement covers the environment. It compares with
 * PLEIAD_MEASURED_DIGEST. */
PL_CHECKED pl_err pl_tee_measured_by_environment(void *dev, struct pl_tee_files *out);

/* A way to reach AWS's Nitro Secure Module. `exchange` writes the response into an empty writer. */
struct pl_nsm_channel {
    const char *name; /* for messages */
    pl_err (*exchange)(struct pl_wr *out, struct pl_span request);
};
/* Appends an attestation document whose user data is the report data. */
PL_CHECKED pl_err pl_nsm_document(struct pl_wr *out, const struct pl_nsm_channel *channel,
                                  const uint8_t *report_data);
/* The same, through the TPM of an EC2 instance. TEE_NONE on another TPM. */
PL_CHECKED pl_err pl_nitro_tpm_document(struct pl_wr *out, const uint8_t *report_data);

/* A request to Linux's configfs-tsm (Documentation/ABI/testing/configfs-tsm-report). */
struct pl_tsm_request {
    const char *provider; /* the driver that must answer: "tdx_guest" or "sev_guest" */
    const uint8_t *report_data;
    bool has_privilege_levels; /* SEV-SNP: ask for the most privileged level that is permitted */
    unsigned timeout_ms;       /* for retries while the host throttles requests */
};
/* Appends the report to `out` and, unless out_auxiliary is NULL, the auxiliary blob to that. */
PL_CHECKED pl_err pl_tsm_report(struct pl_wr *out, struct pl_wr *out_auxiliary,
                                const struct pl_tsm_request *request);
/* TEE_SETUP or TEE_ACCESS unless this process can create requests. */
PL_CHECKED pl_err pl_tsm_available(void);

#endif
