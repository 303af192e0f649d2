/* Relaying the steps by which vaults exchange the cards of a split secret and rebuild a lost share.
 * core/vault/rebuild/rebuild.h describes them. Nothing here sees a share or writes a file, and
 * every call may be interrupted or repeated. */
#ifndef PL_CLIENT_SHARES_REBUILD_H
#define PL_CLIENT_SHARES_REBUILD_H

#include "client/hsm/hsm.h"

#define PL_EVIDENCE_PATH "/v1/import-key?hybrid"

/* What the vaults have answered so far, by position. */
struct pl_share_relay {
    struct pl_split_terms terms;
    struct pl_wr evidence[PL_CARDS_MAX], offer[PL_CARDS_MAX];
    bool of_customer;        /* its holders take each other's keys from evidence in every step */
    struct pl_wr descriptor; /* only for a customer's first exchange */
};
void pl_share_relay_free(struct pl_share_relay *r);
/* Replaces one of its answers. */
PL_CHECKED pl_err pl_share_relay_keep(struct pl_wr *slot, struct pl_span answer);
/* Appends the request `m`, with the terms and the answers that its step needs. */
PL_CHECKED pl_err pl_share_relay_request(struct pl_wr *out, const struct pl_share_relay *r,
                                         struct pl_api_rebuild m);
/* For the splitter: SHARE_POINT unless the offer has this position and x. */
PL_CHECKED pl_err pl_share_offer_check(struct pl_span answer, unsigned position, uint8_t x);

/* Whether a split with n shares can have cards under this anchor. */
bool pl_cards_are_possible(const struct pl_anchor *a, size_t n);
/* The same for a descriptor, which must not be unlinkable. Each share must also be where it was
 * created, or at that successor. */
bool pl_descriptor_takes_cards(const struct pl_anchor *a, const struct pl_descriptor *d);

/* Both fail with SHARE_CARDS if only a reshare can help.
 * Has the holders store each other's cards and machines. The first time, it needs all of them. */
PL_CHECKED pl_err pl_shares_exchange_cards(struct pl_hsm *hsm, const struct pl_descriptor *d);
/* Rebuilds the share with this handle at its vault's successor. After a wrong contribution it tries
 * other helpers. Those that failed are named in *out if it then succeeds, or else in the detail. */
PL_CHECKED pl_err pl_share_rebuild(struct pl_warning *out, struct pl_hsm *hsm,
                                   const struct pl_descriptor *d, const uint8_t handle[static 16]);

#endif
