/* Evidence of SEV-SNP and Nitro hardware that does not exist, under the root of a pl_fx_world.
 *
 * As in fixture.h, `init` fills in a specification whose evidence verifies, and a test changes one
 * field to get one defect. Reports and documents have the vendor's layout and are signed with
 * P-384; the CAs above them use P-256. A specification points into itself and into its world, so it
 * must not be copied. */
#ifndef PL_SIMD_FX_VENDORS_H
#define PL_SIMD_FX_VENDORS_H

#include "attest/snp/snp.h"
#include "daemons/simd/fixture.h"
#include "platform/tee/tee.h"

/* An intermediate CA under the world's root, and the P-384 key that it certifies. */
struct pl_fx_chain {
    struct pl_fx_key ca_key;
    uint8_t seed[PL_P384_SEED_BYTES], spki[PL_P384_SPKI_BYTES];
    struct pl_fx_cert ca, leaf;
    struct pl_fx_der ca_der, leaf_der;
};
PL_CHECKED pl_err pl_fx_chain_init(struct pl_fx_world *w, struct pl_fx_chain *out,
                                   const char *ca_name, const char *leaf_name);
/* Makes both certificates from their specifications. */
PL_CHECKED pl_err pl_fx_chain_certify(struct pl_fx_world *w, struct pl_fx_chain *chain);

/* A Genoa processor. */
struct pl_fx_snp {
    struct pl_fx_chain chain;
    struct {                          /* the extensions of the VCEK */
        const char *product, *csp_id; /* with a CSP id it has no chip id, like a VLEK */
        uint8_t chip_id[64], tcb[8];
    } certified;
    uint32_t version, guest_svn, policy, vmpl, key_info;
    uint8_t report_data[64], measurement[48], host_data[32], report_id[32], chip_id[64], tcb[8];
    uint8_t cpuid[3];                          /* family, model and stepping */
    uint8_t mitigations[2][8], extended[0x60]; /* at launch and now; the fields of version 6 */
};
enum { PL_FX_SNP_MIGRATE = 1 << 18, PL_FX_SNP_DEBUG = 1 << 19, PL_FX_SNP_VLEK = 1 << 2 };

/* The chip id and the TCB version follow from w->platform. */
PL_CHECKED pl_err pl_fx_snp_init(struct pl_fx_world *w, struct pl_fx_snp *out);
PL_CHECKED pl_err pl_fx_snp_certify(struct pl_fx_world *w, struct pl_fx_snp *snp);
PL_CHECKED pl_err pl_fx_snp_report(struct pl_fx_world *w, uint8_t out[static PL_SNP_REPORT_BYTES],
                                   const struct pl_fx_snp *snp);
/* The report and its certificate table. */
PL_CHECKED pl_err pl_fx_snp_evidence(struct pl_fx_world *w, struct pl_wr *out,
                                     const struct pl_fx_snp *snp);

struct pl_fx_nitro {
    struct pl_fx_chain chain;
    char module_id[48];
    uint64_t timestamp_ms;
    uint8_t pcr[16][48];
    struct pl_tee_fields fields;
    const char *extra; /* the name of one more member, with a null value; NULL: none */
};
/* The instance id follows from w->platform. Certify `chain` before making a document. */
PL_CHECKED pl_err pl_fx_nitro_init(struct pl_fx_world *w, struct pl_fx_nitro *out);
PL_CHECKED pl_err pl_fx_nitro_document(struct pl_fx_world *w, struct pl_wr *out,
                                       const struct pl_fx_nitro *nitro);

#endif
