/* Intel DCAP, for SGX and TDX: quotes, PCK certificates and PCS v4 collateral. Private to this
 * folder and its tests. */
#ifndef PL_ATTEST_INTEL_INTEL_H
#define PL_ATTEST_INTEL_INTEL_H

#include "attest/internal.h"

/* Reached by a platform, or an enclave, whose versions are each at least these. */
struct pl_tcb_level {
    uint8_t svn[16];     /* of the platform's components; zeros for an enclave */
    uint16_t isvsvn;     /* of the enclave; for a platform that of its PCE */
    uint8_t tdx_svn[16]; /* of TEE_TCB_SVN; zeros but for a TDX platform */
    bool has_tdx_svn;
    enum pl_tcb status;
    int64_t date_s;
    struct pl_span advisories; /* JSON array, borrowed from the signed bytes; may be empty */
};
struct pl_tcb_levels {
    unsigned n;
    struct pl_tcb_level level[PL_TCB_LEVELS_MAX]; /* descending */
};

/* A TDX module that Intel signed. Its levels stay JSON until a quote needs them. */
struct pl_tdx_module {
    uint8_t major; /* TEE_TCB_SVN[1]; 0 is the `tdxModule` member, which has no levels */
    uint8_t mrsigner[48], attributes[8];
    struct pl_span levels; /* JSON array, borrowed from the signed bytes */
};
enum { PL_TDX_MODULES_MAX = 16 };

/* Only pl_collateral_verify writes these fields. */
struct pl_collateral {
    uint8_t id[PL_SHA256_BYTES]; /* digest of all input bytes: the key for a cache */
    enum pl_tee tee;
    enum pl_trust trust;
    char root_label[PL_LABEL_MAX + 1];
    struct pl_pub root_key;
    uint8_t root_spki_sha256[PL_SHA256_BYTES];
    struct pl_collateral_numbers numbers;
    struct pl_period tcb_info_chain, qe_identity_chain; /* certificates */
    struct pl_period tcb_info, qe_identity, root_crl, pck_crl;
    struct pl_span root_crl_der, pck_crl_der;
    bool platform_ca; /* the PCK CRL is that of the Platform CA, else of the Processor CA */
    uint8_t fmspc[6], pce_id[2];
    struct pl_tcb_levels tcb, qe_tcb;
    unsigned modules;
    struct pl_tdx_module module[PL_TDX_MODULES_MAX];
    uint8_t qe_misc_select[4], qe_misc_mask[4];
    uint8_t qe_attributes[16], qe_attributes_mask[16];
    uint8_t qe_mrsigner[32];
    uint16_t qe_prod_id;
    struct pl_serial {
        uint8_t n, v[20];
    } signer[2]; /* of TCB info and QE identity */
};

/* What a PCK chain said, after it was verified against one collateral. */
struct pl_pck {
    struct pl_pub key;
    struct pl_period chain; /* all three certificates */
    bool platform_ca;       /* else Processor CA */
    bool has_instance_id, has_configuration;
    bool dynamic_platform, cached_keys, smt;
    uint8_t ppid[16], instance_id[16], fmspc[6], pce_id[2], components[16];
    uint16_t pce_svn;
};

/* The common name is "Intel <want>"; under roots other than Intel's, another word may stand first.
 */
bool pl_sgx_name_is(enum pl_trust trust, struct pl_span name, const char *want);
/* Is it the root that this collateral leads to? By key. */
bool pl_root_is(const struct pl_collateral *coll, const struct pl_root *root);

/* A DCAP quote in its parts; spans borrow. */
struct pl_quote {
    unsigned version;
    enum pl_tee tee;
    struct pl_span report; /* of the enclave (384 bytes) or the TD (584, 648 or 885) */
    struct pl_span signed_part;
    struct pl_span sig, ak;   /* 64 bytes each */
    struct pl_span qe_report; /* 384 */
    struct pl_span qe_sig, qe_auth;
    unsigned cert_type;
    struct pl_span cert_data;
};
enum { PL_CERT_PCK_CHAIN = 5, PL_CERT_QE_REPORT = 6 };
PL_CHECKED pl_err pl_quote_parse(struct pl_quote *out, struct pl_span in);
/* SGX or TDX by magic values alone; NONE for what is no quote. */
enum pl_tee pl_quote_tee(struct pl_span in);

/* Fields of an SGX report (384 bytes) by their offsets; source: Intel SDM 38.15. */
enum {
    PL_REPORT_CPU_SVN = 0,
    PL_REPORT_MISC_SELECT = 16,
    PL_REPORT_EXT_PROD_ID = 32,
    PL_REPORT_ATTRIBUTES = 48,
    PL_REPORT_MRENCLAVE = 64,
    PL_REPORT_MRSIGNER = 128,
    PL_REPORT_CONFIG_ID = 192,
    PL_REPORT_PROD_ID = 256,
    PL_REPORT_SVN = 258,
    PL_REPORT_CONFIG_SVN = 260,
    PL_REPORT_FAMILY_ID = 304,
    PL_REPORT_DATA = 320,
    PL_REPORT_BYTES = 384,
};

/* Fields of a TD quote body by their offsets; source: Intel TDX DCAP Quoting Library API, A.3. */
enum {
    PL_TD_TCB_SVN = 0,
    PL_TD_MR_SEAM = 16,
    PL_TD_SEAM_SIGNER = 64,
    PL_TD_SEAM_ATTRIBUTES = 112,
    PL_TD_ATTRIBUTES = 120,
    PL_TD_XFAM = 128,
    PL_TD_MRTD = 136,
    PL_TD_MR_CONFIG_ID = 184,
    PL_TD_MR_OWNER = 232,
    PL_TD_MR_OWNER_CONFIG = 280,
    PL_TD_RTMR = 328,
    PL_TD_REPORT_DATA = 520,
    PL_TD_TCB_SVN2 = 584,
    PL_TD_MR_SERVICE_TD = 600,
    PL_TD_10_BYTES = 584,
    PL_TD_15_BYTES = 648,
    PL_TD_15_EX_BYTES = 885,
};

/* The claims of the quote's body, and its TEE. */
PL_CHECKED pl_err pl_quote_claims(struct pl_crypto *c, struct pl_claims *out,
                                  const struct pl_quote *q);
PL_CHECKED pl_err pl_pck_claims(struct pl_claims *out, const struct pl_pck *pck);
/* Sets out->tcb from the levels that platform, QE and TDX module reach. */
PL_CHECKED pl_err pl_quote_tcb(struct pl_claims *out, const struct pl_collateral *c,
                               const struct pl_pck *pck, const struct pl_quote *q);
static inline uint16_t pl_report_u16(struct pl_span report, size_t at)
{
    return (uint16_t)(report.p[at] | report.p[at + 1] << 8);
}

/* The levels of a TDX module, descending. */
PL_CHECKED pl_err pl_module_levels(struct pl_tcb_levels *out, const struct pl_tdx_module *module);
/* The signed JSON of a collateral into its fields; `inner` are the bytes the signature covers.
 * out->tee says which TEE the document must be for. */
PL_CHECKED pl_err pl_tcb_info_parse(struct pl_collateral *out, struct pl_span inner);
PL_CHECKED pl_err pl_qe_identity_parse(struct pl_collateral *out, struct pl_span inner);
/* {"<name>": <object>, "signature": "<128 hex>"} with nothing else. */
PL_CHECKED pl_err pl_signed_json(struct pl_span in, const char *name, struct pl_span *out_inner,
                                 uint8_t out_sig[static PL_P256_SIG_BYTES]);
/* Adds the ids of a JSON array to the claims: sorted, each once. */
PL_CHECKED pl_err pl_advisories_add(struct pl_claims *out, struct pl_span array);

/* The PCK leaf's SGX extension. */
PL_CHECKED pl_err pl_pck_extension(struct pl_pck *out, const struct pl_cert *leaf);
/* The chain of a quote against a collateral, through the cache. *out_coll: the one that was used.
 */
PL_CHECKED pl_err pl_pck_verify(const struct pl_verifier *v, struct pl_pck *out,
                                const struct pl_collateral **out_coll, enum pl_tee tee,
                                struct pl_span pem);

#endif
