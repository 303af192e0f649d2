/* Attestation: evidence of a TEE in, claims or one precise error out.
 *
 * Pure: bytes, collateral, trusted roots and a time interval are arguments; no clock, network,
 * file or allocation. Three answers that are never folded into one:
 *   authentic  pl_evidence_verify: PL_OK, or the error of the first check that failed
 *   tcb        claims.tcb.status, advisories, dates, as the vendor publishes them
 *   accepted   pl_profile_match / pl_accept_default: PL_OK, or the reason
 * Nothing is accepted by the absence of an expectation: a profile with no measurement matches
 * nothing, and the caller of pl_evidence_verify states which report data it expects or says in
 * words that it does not check (pl_report_data_unchecked).
 *
 *     struct pl_collateral *coll = malloc(pl_collateral_size());      Intel only
 *     PL_TRY(pl_collateral_verify(crypto, &roots, coll, &files));      once per collateral
 *     struct pl_verifier v = {.crypto = crypto, .roots = &roots, .collateral = coll,
 *                             .collateral_n = 1, .cache = &cache, .now = now};
 *     PL_TRY(pl_evidence_verify(&v, &claims, quote, pl_report_data(expected)));
 *     PL_TRY(pl_profile_match(&claims, &profile, now));
 *
 * Errors: class INVALID malformed, PEER not proven (signature, root, revoked, expired, mismatch),
 * AGAIN when the time interval does not decide (EVIDENCE_TIME), DENIED from profiles. Outputs are
 * zeroed on error, and zeroed claims match no profile. Distinct objects may be used from any
 * thread; const objects may be shared. Each vendor's formats are private to its folder.
 * Certificates that carry evidence are in attest/ratls.h, session bindings in attest/session.h. */
#ifndef PL_ATTEST_ATTEST_H
#define PL_ATTEST_ATTEST_H

#include "crypto/crypto.h"

enum {
    PL_EVIDENCE_MAX = 64 * 1024,
    PL_PCK_CHAIN_MAX = 32 * 1024, /* PEM */
    PL_CERT_MAX = 4 * 1024,       /* a vendor's certificate, DER; RA-TLS leaves: PL_RATLS_MAX */
    PL_CRL_MAX = 1024 * 1024,
    PL_COLLATERAL_JSON_MAX = 256 * 1024,
    PL_TCB_LEVELS_MAX = 64,
    PL_ADVISORIES_MAX = 64,
    PL_ADVISORY_BYTES = 32,
    PL_ROOTS_MAX = 33,    /* 8 are compiled in */
    PL_LABEL_MAX = 32,    /* a root's label: a-z 0-9 - . _ */
    PL_TEE_NAME_MAX = 47, /* "custom-" and a label fit */
    PL_REPORT_DATA_BYTES = 64,
    PL_PLATFORM_ID_MAX = 64,
};

/* ---- Names ---------------------------------------------------------------------------------- */

enum pl_tee {
    PL_TEE_NONE = 0,
#define PL_TEE_ROW(name, text, vendor, verifier, main) PL_TEE_##name,
#include "attest/tee.def"
#undef PL_TEE_ROW
    PL_TEE_COUNT
};
/* "sgx"; "none" for anything else. The name of the technology, not of the trust: see claims. */
const char *pl_tee_text(enum pl_tee tee);
enum pl_tee pl_tee_parse(struct pl_span text); /* NONE when unknown */
const char *pl_tee_vendor(enum pl_tee tee);    /* "intel" */
bool pl_tee_supported(enum pl_tee tee);        /* this build verifies it */
/* The TEE behind a name in claims or profiles: "tdx" or "sim-tdx". NONE for "custom-<label>". */
enum pl_tee pl_tee_of_name(struct pl_span name);

/* TCB status. Sets of them are masks of PL_TCB_BIT. */
enum pl_tcb {
    PL_TCB_NONE = 0,
#define PL_TCB_ROW(name, text, floor, nameable) PL_TCB_##name,
#include "attest/tcb.def"
#undef PL_TCB_ROW
    PL_TCB_COUNT
};
#define PL_TCB_BIT(status) (1u << (unsigned)(status))
/* UpToDate and SWHardeningNeeded: accepted when nobody says otherwise. */
#define PL_TCB_FLOOR (PL_TCB_BIT(PL_TCB_UP_TO_DATE) | PL_TCB_BIT(PL_TCB_SW_HARDENING))
const char *pl_tcb_text(enum pl_tcb status);   /* "UpToDate"; "none" otherwise */
enum pl_tcb pl_tcb_parse(struct pl_span text); /* NONE when unknown */
bool pl_tcb_nameable(enum pl_tcb status);      /* false for Revoked and NotRated */

/* ---- Trusted roots -------------------------------------------------------------------------- */

/* How a root came to be trusted. Only the keys compiled in are VENDOR. */
enum pl_trust {
    PL_TRUST_NONE = 0,
    PL_TRUST_VENDOR, /* claims.name is "sgx" */
    PL_TRUST_DEV,    /* a development root of simulated hardware: "sim-sgx" */
    PL_TRUST_CUSTOM, /* any other the operator supplied: "custom-<label>" */
};

/* A root serves every TEE of its vendor (Intel's serves SGX and TDX). A development root serves
 * every TEE. Its key is RSA, P-256, P-384 or P-521. */
struct pl_root {
    enum pl_tee tee;
    enum pl_trust trust;
    char label[PL_LABEL_MAX + 1];
    struct pl_span spki; /* DER SubjectPublicKeyInfo, borrowed; the verifier uses this key itself */
};
struct pl_roots {
    size_t n;
    struct pl_root root[PL_ROOTS_MAX];
};

/* The vendor keys compiled in, of every TEE this build verifies. */
const struct pl_roots *pl_roots_builtin(void);
/* Adds a root; spki is borrowed. A key that is compiled in becomes VENDOR whatever is asked, and
 * VENDOR asked for any other key is refused (ROOT_NOT_VENDOR). ROOT_LABEL for a bad label or one
 * that another key has, ROOTS_FULL past PL_ROOTS_MAX. A root that is there already stays as it is.
 * The exception is Google's "EK/AK CA Root", which stays CUSTOM if it is added as that. */
PL_CHECKED pl_err pl_roots_add(struct pl_roots *roots, enum pl_tee tee, enum pl_trust trust,
                               const char *label, struct pl_span spki);
/* The same from a root certificate (DER), whose own signature and form are checked. */
PL_CHECKED pl_err pl_roots_add_cert(struct pl_crypto *c, struct pl_roots *roots, enum pl_tee tee,
                                    enum pl_trust trust, const char *label, struct pl_span der);

/* ---- Collateral ----------------------------------------------------------------------------- */

/* Intel's collateral as its service sends it, for `tee` SGX or TDX: TCB info and QE identity (the
 * exact bytes received), the PEM chains of their signers, both CRLs in DER. Borrowed. */
struct pl_collateral_in {
    enum pl_tee tee;
    struct pl_span tcb_info, tcb_info_chain;       /* JSON; PEM [signer, root] */
    struct pl_span qe_identity, qe_identity_chain; /* JSON; PEM [signer, root] */
    struct pl_span pck_crl, root_crl;              /* DER */
};

/* The files of a folder of Intel collateral, in the order of the members above, and how large they
 * may be. */
enum { PL_COLLATERAL_FILES = 6 };
struct pl_collateral_file {
    const char *name;
    size_t max;
};
extern const struct pl_collateral_file pl_collateral_file[PL_COLLATERAL_FILES];
/* `tee` is TDX when both documents say so, else SGX. */
struct pl_collateral_in pl_collateral_of(const struct pl_span file[static PL_COLLATERAL_FILES]);

/* From when to when something says it holds, seconds since 1970, both ends included. */
struct pl_period {
    int64_t from_s, to_s;
};

struct pl_collateral_numbers {
    uint32_t tcb_eval, qe_eval; /* tcbEvaluationDataNumber */
    uint64_t root_crl, pck_crl; /* CRL numbers; 0 where it has none */
};

/* Intel collateral whose signatures lead to a trusted root. Immutable. Its periods are checked at
 * each verification, so it can be kept as long as its root is trusted. It borrows tcb_info,
 * qe_identity and both CRLs of its input, which must outlive it. The caller provides
 * pl_collateral_size() bytes with the alignment of malloc, and may copy them. */
struct pl_collateral;
size_t pl_collateral_size(void);

/* What may be known of verified collateral outside its vendor's folder. */
struct pl_collateral_info {
    uint8_t id[PL_SHA256_BYTES]; /* digest of all input bytes */
    enum pl_tee tee;
    char family[16];  /* the FMSPC in hex */
    bool platform_ca; /* the PCK CRL is the Platform CA's, else the Processor CA's */
    struct pl_collateral_numbers numbers;
    int64_t issued_s; /* of the TCB info */
};
struct pl_collateral_info pl_collateral_info(const struct pl_collateral *coll);
/* Sets tee, family and platform_ca to those of the collateral that a quote needs. Verifies nothing.
 * QUOTE_CERT_TYPE when the quote carries no certificates. */
PL_CHECKED pl_err pl_collateral_wanted(struct pl_collateral_info *out, struct pl_span quote);

/* Every signature of the collateral except the PCK CRL's (its key stands in the evidence's chain).
 * No time: periods are checked at each use. */
PL_CHECKED pl_err pl_collateral_verify(struct pl_crypto *c, const struct pl_roots *roots,
                                       struct pl_collateral *out,
                                       const struct pl_collateral_in *in);
/* From the earliest to the latest second at which all of it holds (without the PCK chain). */
struct pl_period pl_collateral_period(const struct pl_collateral *coll);
/* Are both for one TEE and platform family, under one root? */
bool pl_collateral_same_platform(const struct pl_collateral *a, const struct pl_collateral *b);
/* A document of it has a lower evaluation number and was not issued later. A lower number that was
 * issued later is not older: Intel's `standard` stream follows its `early` stream by weeks. */
bool pl_collateral_is_older(const struct pl_collateral *c, const struct pl_collateral *than);
/* Whether the first certificate of this PEM chain is a CA under the collateral's root and signed
 * its PCK CRL. */
bool pl_collateral_crl_verifies(struct pl_crypto *c, const struct pl_collateral *coll,
                                struct pl_span issuer_pem);
/* Whether the root CRL, or the PCK CRL, of `old` revokes nothing beyond that of `by`. A PCK CRL
 * that expired before since_s revokes nothing. One that is not `by_verified` covers only a copy. */
bool pl_collateral_root_crl_covers(const struct pl_collateral *by, const struct pl_collateral *old);
bool pl_collateral_pck_crl_covers(const struct pl_collateral *by, bool by_verified,
                                  const struct pl_collateral *old, int64_t since_s);

/* ---- Verification --------------------------------------------------------------------------- */

enum { PL_CHAIN_CACHE_SLOTS = 64, PL_CHAIN_CACHE_BYTES = 192 };
/* Results of verifying certificate chains, keyed by a digest of all that they depend on. Zeroed:
 * empty. One thread at a time. Dates are checked at each use. */
struct pl_chain_cache {
    unsigned next;
    struct pl_chain_slot {
        bool used;
        uint8_t key[PL_SHA256_BYTES];
        uint8_t value[PL_CHAIN_CACHE_BYTES];
    } slot[PL_CHAIN_CACHE_SLOTS];
};

/* A certificate, chain or CRL from the collateral folder, under its file name: "vcek.pem",
 * "vlek.pem", "chain.pem", "crl.der". Unverified. Names repeat, once for each sub-folder. */
struct pl_endorsement {
    const char *name;
    struct pl_span bytes;
};

/* The validity of a CRL (DER) that a trusted root of this TEE signed. CRL_FORMAT, ROOT_CRL_SIG. */
PL_CHECKED pl_err pl_root_crl_period(struct pl_crypto *c, struct pl_period *out,
                                     const struct pl_roots *roots, enum pl_tee tee,
                                     struct pl_span crl);
/* Checks a PEM file of [CA, root], as AMD serves it: the root is trusted and signed the CA. */
PL_CHECKED pl_err pl_root_chain_check(struct pl_crypto *c, const struct pl_roots *roots,
                                      enum pl_tee tee, struct pl_span pem);

/* Collateral whose lists count: whom a root revoked for ever, whom a CA revoked until the list
 * ends. */
struct pl_lists {
    const struct pl_collateral *collateral;
    size_t n;
    uint64_t number; /* another for each */
    const struct pl_lists *older;
};
/* A list of its root names who signed it. */
bool pl_collateral_disowned(const struct pl_collateral *c, const struct pl_lists *lists);

struct pl_verifier {
    struct pl_crypto *crypto;
    const struct pl_roots *roots;
    const struct pl_collateral *collateral; /* array, newest first: the first that fits the platform
                                             * and is current is used. Who is on any list of his CA,
                                             * or his CA on one of the root, is revoked. */
    size_t collateral_n;
    const struct pl_lists *lists; /* NULL: those of `collateral` */
    struct pl_chain_cache *cache; /* NULL: none */
    struct pl_interval now;       /* checks need both ends to hold */
    /* TCB info, QE identity and PCK CRL are taken this long after their end, and claims.collateral
     * says so; profiles refuse that unless they name an age. Never certificates or the root CRL. */
    uint32_t grace_s;
    struct pl_span pck_chain; /* PEM, for quotes that carry no chain; empty: such are refused */
    const struct pl_endorsement *endorsement; /* for evidence that does not carry its own */
    size_t endorsements;
    const struct pl_authorities *authorities; /* see tpm/authority.h; NULL: only `roots` count */
};

/* What the caller demands of the 64 bytes of report data. Zeroed: nothing passes. */
struct pl_report_data {
    bool unchecked;      /* only to print claims, or when the caller compares them itself */
    const uint8_t *want; /* 64 bytes, borrowed */
};
struct pl_report_data pl_report_data(const uint8_t want[static PL_REPORT_DATA_BYTES]);
struct pl_report_data pl_report_data_unchecked(void);

/* `host_readable`: the machine's host can read or fork its memory. A profile must name it. */
enum pl_memory { PL_MEMORY_NONE = 0, PL_MEMORY_ENCRYPTED, PL_MEMORY_HOST_READABLE };

enum pl_claim {
    PL_CLAIM_NONE = 0,
#define PL_CLAIM_ROW(name, text, tees, type, least, most, uses) PL_CLAIM_##name,
#include "attest/claim.def"
#undef PL_CLAIM_ROW
    PL_CLAIM_COUNT
};
enum { PL_CLAIM_PCRS = 24, PL_CLAIM_LIST_BYTES = 3584 };

/* The named values of one piece of evidence. Flat; zeroed it is empty. Use pl_claim_get and
 * pl_claim_put. */
struct pl_claim_list {
    uint16_t used;
    struct {
        uint16_t at, n;
    } entry[PL_CLAIM_COUNT];
    uint8_t bytes[PL_CLAIM_LIST_BYTES];
};

/* The entry `generation`: a secret that this very program generated and sealed, after it had
 * verified a team's rosters. policy/team/generation.h says what that proves. */
enum { PL_GENERATION_BASES = 4 };
struct pl_generation_claim {
    uint64_t number; /* 0: the evidence has no such entry */
    bool original;   /* this program also generated the vault's root */
    uint8_t key[PL_P256_PUB_BYTES];
    uint8_t basis[PL_GENERATION_BASES][32]; /* its own basis, then the ones before it, or zeros */
    uint8_t offer[2][32]; /* pl_offer_digest() of the X25519 and the hybrid import key, or zeros */
};

/* Configuration of a vault or app inside its evidence: the `pleiad` entry of the signed claims. */
struct pl_pleiad_claims {
    uint8_t config_root[32];
    uint8_t vault_id[32];
    uint64_t epoch;
    int64_t not_before_s, not_after_s;
    /* The entry `unlock` beside it: the operator of a vault that a team can open. Zeros: none. */
    uint8_t unlock[32];
    struct pl_generation_claim generation;
};

struct pl_claims {
    enum pl_tee tee;
    enum pl_trust trust;
    char name[PL_TEE_NAME_MAX + 1]; /* "sgx", "sim-sgx", "custom-<label>": what profiles name */
    char root_label[PL_LABEL_MAX + 1];
    bool root_of_roster; /* a roster named the root, so a profile must pin its key */
    uint8_t root_spki_sha256[PL_SHA256_BYTES];
    bool debug;
    uint32_t svn; /* of the program: SGX ISVSVN, SNP GUEST_SVN; else 0 */
    enum pl_memory memory;
    uint8_t report_data[PL_REPORT_DATA_BYTES];
    /* Equal for evidence of one machine. Intel: the PPID. SNP: the chip id. Never empty. */
    size_t platform_id_n;
    uint8_t platform_id[PL_PLATFORM_ID_MAX];
    struct {
        enum pl_tcb status;       /* converged: the worst of the parts */
        enum pl_tcb platform, qe; /* each by itself; Intel only */
        int64_t date_s;           /* the oldest of the parts */
        unsigned advisories;      /* sorted, each once */
        char advisory[PL_ADVISORIES_MAX][PL_ADVISORY_BYTES + 1];
    } tcb;
    struct {
        int64_t issued_s;      /* the oldest of TCB info, QE identity, PCK CRL */
        int64_t next_update_s; /* the earliest end of these */
        bool stale;            /* past next_update_s, accepted only by grace_s */
        bool crl_stale;        /* the PCK CRL among them */
        struct pl_collateral_numbers numbers;
    } collateral;
    int64_t earliest_s, latest_s; /* all of it holds in between (without grace) */
    int64_t firm_s; /* so long does that for which there is no grace: certificates, root CRL */
    int64_t certified_s; /* when the machine's own certificate or an issuer expires; 0: none does */
    struct pl_claim_list list;
    bool has_pleiad; /* set only by attest/ratls.h: covered by report_data */
    struct pl_pleiad_claims pleiad;
};

/* Which TEE's format this is, by magic values alone; NONE when unknown. */
enum pl_tee pl_evidence_tee(struct pl_span evidence);
/* What claims stand on holds in this period only, and until firm_s what no grace makes longer. */
void pl_claims_narrow(struct pl_claims *c, struct pl_period period, int64_t firm_s);
/* A quote may be followed by zeros, nothing else. */
PL_CHECKED pl_err pl_evidence_verify(const struct pl_verifier *v, struct pl_claims *out,
                                     struct pl_span evidence, struct pl_report_data expected);
/* The claims as the evidence states them, with NOTHING verified: tee, debug, report data and the
 * values that need no certificate. `trust` stays NONE, so they match no profile. */
PL_CHECKED pl_err pl_evidence_stated(struct pl_crypto *c, struct pl_claims *out,
                                     struct pl_span evidence);
/* A locked vault has the epoch 0. Its evidence repeats whatever id is on its disk, and does not say
 * who can open it, so that evidence must never pass for a sealed vault's. */
static inline bool pl_claims_are_of_open_vault(const struct pl_claims *c)
{
    return c->has_pleiad && c->pleiad.epoch > 0;
}

/* The same program on the same kind of trust: TEE, root, measurement, debug, svn, platform. For the
 * session's evidence beside the certificate's. */
bool pl_claims_same_instance(const struct pl_claims *a, const struct pl_claims *b);

/* ---- Named claims ---------------------------------------------------------------------------- */

enum pl_claim_type {
    PL_CLAIM_BYTES = 0, /* hex in JSON */
    PL_CLAIM_NUMBER,    /* 8 bytes, big endian */
    PL_CLAIM_FLAG,      /* one byte, 0 or 1 */
    PL_CLAIM_TEXT,      /* printable ASCII */
};
enum pl_claim_use {
    PL_CLAIM_USE_NONE = 0,
    PL_CLAIM_USE_INSTANCE = 1, /* constant while a program runs: see pl_claims_same_instance */
    /* The next two may be listed under a profile's `measurements`, and enter the log's digest. */
    PL_CLAIM_USE_REGISTER,
    PL_CLAIM_USE_PROGRAM, /* enough by itself to name a program */
    PL_CLAIM_USE_OPT_IN,  /* weakens isolation unless zero: a profile must name any other value */
    PL_CLAIM_USE_VERSION, /* a component of the TCB, for a profile's `min_tcb` */
    PL_CLAIM_USE_BITS,    /* mitigations, of which a profile's `min_tcb` can require some */
};
struct pl_claim_info {
    const char *text;
    unsigned tees; /* mask of PL_TEE_BIT */
    enum pl_claim_type type;
    size_t least, most; /* bytes */
    enum pl_claim_use use;
};
#define PL_TEE_BIT(tee) (1u << (unsigned)(tee))
/* The row of claim.def; for an unknown claim one named "none" that no TEE has. */
const struct pl_claim_info *pl_claim_info(enum pl_claim claim);
enum pl_claim pl_claim_parse(struct pl_span text); /* NONE when unknown */
const char *pl_claim_text(enum pl_claim claim);
bool pl_claim_is_measurement(enum pl_claim claim); /* REGISTER or PROGRAM */

/* The value, borrowed; empty when the evidence has none. */
struct pl_span pl_claim_get(const struct pl_claims *claims, enum pl_claim claim);
/* The value of a NUMBER or FLAG; 0 when the evidence has none. */
uint64_t pl_claim_number(const struct pl_claims *claims, enum pl_claim claim);
/* Sets or replaces a value. CLAIM_VALUE when its length or text is outside the row's bounds or the
 * list is full. */
PL_CHECKED pl_err pl_claim_put(struct pl_claims *claims, enum pl_claim claim, struct pl_span value);
PL_CHECKED pl_err pl_claim_put_number(struct pl_claims *claims, enum pl_claim claim,
                                      uint64_t value);
/* Writes one value, or every claim but report_data as members of the open object. */
void pl_claim_write(struct pl_jw *w, enum pl_claim claim, struct pl_span value);
void pl_claims_write(struct pl_jw *w, const struct pl_claims *claims);

/* The claim that tells builds of this TEE apart (tee.def), and its value: 32 to 64 bytes in
 * verified claims. */
enum pl_claim pl_tee_measurement(enum pl_tee tee);
struct pl_span pl_claims_measurement(const struct pl_claims *claims);
/* The party that could break this machine's isolation, as a static string: the provider that its
 * enrolment certificate names, or else the vendor of its TEE. Rules of diversity count these. */
const char *pl_claims_vendor(const struct pl_claims *claims);
/* A digest of trust, platform and every measurement, as a vault's log records a caller. */
PL_CHECKED pl_err pl_claims_digest(struct pl_crypto *c, uint8_t out[static PL_SHA256_BYTES],
                                   const struct pl_claims *claims);

/* ---- Acceptance ----------------------------------------------------------------------------- */

enum {
    PL_PROFILE_MEASUREMENTS_MAX = 32, /* values of one measurement */
    PL_PROFILE_VALUES_MAX = 96,       /* values of all measurements and images together */
    PL_PROFILE_VALUE_BYTES = 64,
    PL_PROFILE_MINIMUMS_MAX = 56, /* each VERSION and BITS claim, for each enum pl_line */
    PL_PROFILE_PLATFORMS_MAX = 32,
    PL_PROFILE_ROOTS_MAX = 4,
    PL_PROFILE_CONFIG_ROOTS_MAX = 8,
    PL_PROFILE_CLAIMS_MAX = 16,
};

/* AMD's processor lines. Each numbers its microcode by itself, although several are one product
 * with one signing key. Bergamo includes Siena. */
enum pl_line {
    PL_LINE_ALL = 0,
    PL_LINE_MILAN,
    PL_LINE_MILAN_X,
    PL_LINE_GENOA,
    PL_LINE_GENOA_X,
    PL_LINE_BERGAMO,
    PL_LINE_TURIN,
    PL_LINE_TURIN_DENSE,
    PL_LINE_COUNT
};
const char *pl_line_text(enum pl_line line); /* "Milan"; empty for ALL */

/* One field of a profile's `min_tcb`. */
struct pl_profile_minimum {
    enum pl_claim claim;
    enum pl_line line; /* the processors that it applies to */
    uint64_t least;    /* the lowest version, or the bits that must be set */
};
#define PL_MINIMUM_NAMES                                                                           \
    "tcb_bootloader, tcb_tee, tcb_snp, tcb_microcode, tcb_fmc, launch_mitigations or "             \
    "current_mitigations"
/* Sets `claim` and `line` from a name such as "tcb_snp" or "Milan.tcb_microcode", and returns the
 * highest value that `least` may have. Returns 0 if the name is unknown. */
uint64_t pl_minimum_parse(struct pl_profile_minimum *out, struct pl_span name);
/* Whether the claims meet all of these n minimums that apply to their processor. If any minimum
 * names a line, one must name the processor's. Otherwise *out_missed is the first minimum that they
 * miss, or NULL if the line is the cause. */
bool pl_minimums_met(const struct pl_profile_minimum **out_missed, const struct pl_claims *c,
                     const struct pl_profile_minimum *minimum, size_t n);

/* Which evidence is good enough. Flat, no pointers, about 12 KiB; copy freely. Zeroed it matches
 * nothing; pl_profile_init gives the defaults of an absent field (floor TCB, no debug, any platform
 * is NOT a default: say it). All that is listed must hold. */
struct pl_profile {
    char tee[PL_TEE_NAME_MAX + 1]; /* compared with claims.name */
    unsigned roots;                /* 0: for "sgx" the vendor's, else any of that name */
    /* Each name among the measurements must have one of its listed values, and together they must
     * name a program (pl_profile_names_program). An SGX signer may stand in for the mrenclave. */
    unsigned measurements, signers;
    unsigned minimums; /* lowest TCB components */
    uint32_t min_svn;
    unsigned tcb; /* mask of PL_TCB_BIT; Revoked never passes, NotRated always */
    bool debug;   /* accept debug programs too */
    bool any_platform;
    bool host_readable; /* accept memory that the host can read */
    unsigned platforms;
    /* 0: collateral must be current. Else: claims.collateral.issued_s is at most this long
     * ago, whatever its own end; unknown time refuses. */
    uint32_t collateral_max_age_s;
    unsigned config_roots; /* 0: not asked. Else claims.pleiad.config_root is one of them */
    unsigned claims;
    /* The lists; everything before them is of one size. */
    uint8_t root_spki_sha256[PL_PROFILE_ROOTS_MAX][PL_SHA256_BYTES];
    struct pl_profile_value {
        enum pl_claim claim;
        uint8_t n, want[PL_PROFILE_VALUE_BYTES];
    } measurement[PL_PROFILE_VALUES_MAX];
    struct pl_profile_minimum minimum[PL_PROFILE_MINIMUMS_MAX];
    struct pl_profile_signer {
        uint8_t mrsigner[32];
        uint16_t isv_prod_id;
    } signer[PL_PROFILE_MEASUREMENTS_MAX];
    struct pl_profile_platform {
        size_t n;
        uint8_t id[PL_PLATFORM_ID_MAX];
    } platform[PL_PROFILE_PLATFORMS_MAX];
    uint8_t config_root[PL_PROFILE_CONFIG_ROOTS_MAX][32];
    struct pl_profile_value claim[PL_PROFILE_CLAIMS_MAX];
};

void pl_profile_init(struct pl_profile *p);
/* Adds an accepted value of a measurement or of `image`; false when it does not fit. */
bool pl_profile_add(struct pl_profile *p, enum pl_claim claim, struct pl_span value);
bool pl_profile_lists(const struct pl_profile *p, enum pl_claim claim); /* as a measurement */
/* Whether its measurements identify a program of this TEE. SGX needs mrenclave or a signer, TDX
 * mrtd or td_digest, SNP its measurement, Nitro pcr0, pcr8, or pcr1 with pcr2, a TPM pcr_digest or
 * any PCR but 16 and 23. Azure needs pcr_digest, or a PCR together with the launch measurement of
 * the paravisor. */
bool pl_profile_names_program(const struct pl_profile *p, enum pl_tee tee);
/* The same without the room that its lists do not use: for policies, of which a vault holds many.
 * In memory only; the form is this build's. */
void pl_profile_pack(struct pl_wr *out, const struct pl_profile *p);
/* Of bytes that pl_profile_pack wrote; allocates nothing. Past the end of a list *out is
 * undefined. */
void pl_profile_unpack(struct pl_profile *out, const uint8_t *packed);
/* PL_OK or the first reason of: PROFILE_TEE, PROFILE_ROOT, PROFILE_MEASUREMENT, PROFILE_IMAGE,
 * PROFILE_SVN, PROFILE_DEBUG, PROFILE_REVOKED, PROFILE_TCB, PROFILE_PLATFORM, PROFILE_MEMORY,
 * PROFILE_COLLATERAL, PROFILE_CONFIG_ROOT, PROFILE_CLAIM, PROFILE_OPT_IN. */
PL_CHECKED pl_err pl_profile_match(const struct pl_claims *claims, const struct pl_profile *p,
                                   struct pl_interval now);
/* What is refused whoever asks, without a word on measurements: debug, a status outside the floor,
 * host-readable memory, stale collateral, OPT_IN claims. For display: it is no permission. */
PL_CHECKED pl_err pl_accept_default(const struct pl_claims *claims);

#endif
