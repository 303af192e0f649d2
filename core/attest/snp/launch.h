/* The launch measurement of an SEV-SNP guest that QEMU 9.1 or later starts on KVM, with OVMF and
 * kernel-hashes=on. The digest is that of SNP_LAUNCH_UPDATE (AMD 56860). */
#ifndef PL_ATTEST_SNP_LAUNCH_H
#define PL_ATTEST_SNP_LAUNCH_H

#include "crypto/crypto.h"

enum { PL_SNP_FIRMWARE_MAX = 16 << 20, PL_SNP_SECTIONS_MAX = 32, PL_SNP_VCPUS_MAX = 4096 };

/* What a firmware image contributes to a launch. Addresses are guest-physical. */
struct pl_snp_firmware {
    uint8_t digest[PL_SHA384_BYTES]; /* the launch digest after the image's own pages */
    uint32_t reset_address;          /* where processors other than the first start */
    uint32_t hashes_address;         /* of the table with the kernel's hashes */
    size_t sections;
    struct pl_snp_section {
        uint32_t address, bytes, type;
    } section[PL_SNP_SECTIONS_MAX];
};

/* Reads an OVMF image. Returns SNP_FIRMWARE if its SEV metadata is missing or malformed, or has no
 * place for the kernel's hashes, so that its measurement would not cover a kernel. */
PL_CHECKED pl_err pl_snp_firmware_read(struct pl_crypto *c, struct pl_snp_firmware *out,
                                       struct pl_span image);

struct pl_snp_launch {
    struct pl_span kernel, initrd; /* whole files; the second may be empty */
    struct pl_span cmdline;        /* without a NUL; may be empty */
    unsigned vcpus;                /* 1 to PL_SNP_VCPUS_MAX */
    uint32_t cpu_signature;        /* EAX of CPUID leaf 1 */
    uint64_t features;             /* SEV_FEATURES; 1 unless the host enables more than SNP */
};

/* `firmware` must come from pl_snp_firmware_read. */
PL_CHECKED pl_err pl_snp_launch_digest(struct pl_crypto *c, uint8_t out[static PL_SHA384_BYTES],
                                       const struct pl_snp_firmware *firmware,
                                       const struct pl_snp_launch *launch);

#endif
