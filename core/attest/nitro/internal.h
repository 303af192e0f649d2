/* Shared inside core/attest/nitro only. */
#ifndef PL_ATTEST_NITRO_INTERNAL_H
#define PL_ATTEST_NITRO_INTERNAL_H

#include "attest/nitro/nitro.h"
#include "attest/path.h"

enum { PL_NITRO_PCRS = 32, PL_NITRO_BUNDLE_MAX = PL_PATH_CERTS_MAX - 1 };

#define PL_NITRO_PROTECTED "\xa1\x01\x38\x22" /* {alg: ES384} */

/* All spans borrow from the document. */
struct pl_nitro_document {
    struct pl_span payload, signature;
    struct pl_nitro_fields fields;
    struct pl_span pcr[PL_NITRO_PCRS]; /* empty when absent */
    bool of_instance; /* the PCRs are those of an EC2 instance's NitroTPM, not an enclave's */
    struct pl_span certificate;
    size_t bundle_n;
    struct pl_span bundle[PL_NITRO_BUNDLE_MAX]; /* root first */
};
PL_CHECKED pl_err pl_nitro_parse(struct pl_nitro_document *out, struct pl_span document);

#endif
