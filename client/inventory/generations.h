/* Which vaults refuse each other's generations (core/vault/team/lines.h). The vaults do not sign
 * this part of their reports, so it only explains a failure, and never allows anything. */
#ifndef PL_CLIENT_INVENTORY_GENERATIONS_H
#define PL_CLIENT_INVENTORY_GENERATIONS_H

#include "client/hsm/round.h"

/* The nonce matters only to a reader who verifies the report's signature. */
#define PL_GENERATION_REPORT "/v1/team/generation/00000000000000000000000000000000"

struct pl_peer_refusal {
    unsigned peers; /* how many refuse the vault; the rest is about the first of them */
    enum pl_code code;
    char by[sizeof(((struct pl_place *)0)->endpoint)];
};

/* False for success, for a vault that does not answer, and for what passes by itself. */
bool pl_code_refuses_peer(enum pl_code code);
/* What the answers to a round of PL_GENERATION_REPORT say about one vault. */
void pl_peer_refusal_read(struct pl_peer_refusal *out, const struct pl_round *r,
                          const uint8_t vault_id[static PL_ID_BYTES]);
/* The cause and the remedy. The text does not name the refused vault. */
void pl_peer_refusal_text(char out[static PL_DETAIL_SIZE], const struct pl_peer_refusal *refusal);

#endif
