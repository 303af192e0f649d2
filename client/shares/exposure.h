/* Which cloud providers have had the shares or members of one key. Every repair, rebuild and
 * hand-over asks this whether its new copy would be the first to give a provider k of them. */
#ifndef PL_CLIENT_SHARES_EXPOSURE_H
#define PL_CLIENT_SHARES_EXPOSURE_H

#include "client/records/kinds/hosts.h"

struct pl_descriptor;

/* A set of providers has one bit for each enum pl_provider, including PL_PROVIDER_NONE. */
struct pl_exposure {
    size_t k, n;
    unsigned had[PL_VAULTS_MAX]; /* for each entry of the descriptor; empty: that is not known */
};

/* Takes the providers of the descriptor's vaults from `hosts`, which may be NULL. A share stays
 * valid in the vault that it has left, so that of the original split counts too. */
void pl_exposure_of(struct pl_exposure *out, const struct pl_hosts *hosts,
                    const struct pl_descriptor *d);
/* The same with the team's memo. It blocks, and fails if the memo cannot be read. */
PL_CHECKED pl_err pl_exposure_read(struct pl_exposure *out, struct pl_hsm *hsm,
                                   const struct pl_descriptor *d);
/* Notes that a vault of this vendor, as by pl_claims_vendor(), has the entry. NULL adds nothing. */
void pl_exposure_add(struct pl_exposure *x, size_t entry, const char *vendor);
bool pl_exposure_has(const struct pl_exposure *x, size_t entry, const char *vendor);
/* Returns the providers that may have k entries, because they have had that many. If one has, and
 * an entry's provider is unknown, that is all of them, so that such a key is still repaired. */
unsigned pl_exposure_tolerated(const struct pl_exposure *x);
/* Returns whether giving the entry to a vault of this vendor exposes the key to its provider. */
bool pl_exposure_grows(const struct pl_exposure *x, size_t entry, const char *vendor);

static inline bool pl_is_provider(const char *vendor)
{
    return vendor && pl_provider_parse(pl_span_str(vendor)) != PL_PROVIDER_NONE;
}

#endif
