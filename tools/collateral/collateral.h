/* What the files of `pleiad collateral` share. */
#ifndef PL_TOOLS_COLLATERAL_COLLATERAL_H
#define PL_TOOLS_COLLATERAL_COLLATERAL_H

#include "platform/trust/trust.h"
#include "tools/cli/fetch.h"
#include "tools/roots.h"

enum { AMD_PRODUCTS = 3 };
extern const char *const amd_products[AMD_PRODUCTS];

/* One run of a command over a collateral folder. */
struct collateral_job {
    struct tool *t;
    struct pl_crypto *crypto;
    struct tool_root_set intel, amd;
    char dir[PATH_MAX];
    struct pl_trust_set *stored; /* what the folder held at the start */
    int64_t now_s;
    struct tool_fetcher fetcher;        /* its `http` is one of the next two */
    struct pl_http *http, *system_http; /* the second ignores --tls-ca */
    bool intel_renewed[PL_TRUST_FOLDERS], amd_renewed[AMD_PRODUCTS]; /* by this run */
    bool lacks_vcek;       /* this run has failed to get one, so it notes no renewal for AMD */
    char failed[PATH_MAX]; /* the URL or path that an error is about */
};

struct collateral_file {
    const char *name;
    struct pl_span bytes;
};
/* dir/name; FILE_KIND when that is too long. */
PL_CHECKED pl_err collateral_path(char out[static PATH_MAX], const char *dir, const char *name);
enum collateral_vendor { VENDOR_INTEL, VENDOR_AMD };
/* The cache that an option names for this vendor, or NULL. */
const char *collateral_cache(const struct collateral_job *j, enum collateral_vendor vendor);
/* GETs base + path. The vendor's cache, if there is one, replaces `base`. */
PL_CHECKED pl_err collateral_get(struct collateral_job *j, enum collateral_vendor vendor,
                                 const char *base, const char *path, struct pl_http_call request);
/* Writes files into a folder. A new folder appears complete; in an existing one each file is
 * replaced atomically. */
PL_CHECKED pl_err collateral_store(struct collateral_job *j, const char *folder,
                                   const struct collateral_file *files, size_t n);
/* Records that a family's folder has been renewed now. */
PL_CHECKED pl_err collateral_note_renewal(struct collateral_job *j, const char *folder);

/* Each fetches, verifies and only then stores. */
PL_CHECKED pl_err collateral_fetch_intel(struct collateral_job *j,
                                         const struct pl_collateral_info *want);
/* The product's chain and CRL; with a report (else empty) its VCEK too. With a report of version 3
 * or later, product may be NULL. */
PL_CHECKED pl_err collateral_fetch_amd(struct collateral_job *j, const char *product,
                                       struct pl_span report);

struct collateral_rating {
    enum pl_tcb status; /* NONE: the evidence is refused outright, with this error */
    pl_err error;
};
/* Rates a quote by one of Intel's streams, "standard" or "early", and stores nothing. */
PL_CHECKED pl_err collateral_rate_intel(struct collateral_job *j, struct collateral_rating *out,
                                        struct pl_span quote, const char *update);

/* `origin` is a vault's address, or else a path. *out is the quote or report inside *file, which
 * the caller frees. Returns -1, or the exit code of an error that it has reported. */
int collateral_read_evidence(struct collateral_job *j, struct pl_span *out, struct pl_wr *file,
                             const char *origin, bool is_vault);
/* Reports an error about j->failed, if there is one, and returns the exit code. */
int collateral_outcome(const struct collateral_job *j, pl_err e);

/* Appends the DER certificate that the vault at host:port presents, without verifying it. */
PL_CHECKED pl_err collateral_vault_certificate(struct collateral_job *j, struct pl_wr *out,
                                               const char *endpoint, unsigned timeout_ms);

/* Prints what j->stored holds. TOOL_REFUSED when something is not valid for margin_s more seconds.
 */
int collateral_status(struct collateral_job *j, int64_t margin_s);

/* Prints how Intel rates the vaults now and next. TOOL_REFUSED if clients will refuse one. */
int collateral_preview(struct collateral_job *j);

#endif
