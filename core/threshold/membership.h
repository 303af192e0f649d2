/* The public state of a threshold key, on which its members agree by its SHA-256. Every ceremony
 * replaces it.
 *
 *     head  u8 1, flag encrypts, flag imported, u8 k, u8 n, be64 generation, 32 origin,
 *           32 transcript, n vault ids, vec lines
 *     body  for each version, oldest first: be64 time of creation, and its public bytes
 *
 * The public bytes are the k commitments of a signing key, or the hash of each subkey. */
#ifndef PL_THRESHOLD_MEMBERSHIP_H
#define PL_THRESHOLD_MEMBERSHIP_H

#include "threshold/subkeys.h"

/* Subkeys cannot be refreshed, so a machine that has had one member's subkeys must never get
 * another's. A line records that: the member's number, and the start of the machine's digest. */
enum { PL_LINE_BYTES = 1 + 16, PL_LINES_MAX = 1024, PL_PROMISED_LINES_MAX = 32 };
/* Appends a line unless `lines` has it. */
void pl_lines_add(struct pl_wr *lines, const uint8_t line[static PL_LINE_BYTES]);
bool pl_lines_have(struct pl_span lines, const uint8_t line[static PL_LINE_BYTES]);
/* Whether they give this line's machine another number. */
bool pl_lines_cross(struct pl_span lines, const uint8_t line[static PL_LINE_BYTES]);

/* Spans borrow the encoding. */
struct pl_membership {
    bool encrypts; /* it has subkeys, and otherwise Ed25519 shares */
    bool imported; /* version 1 was dealt by a machine that had it whole */
    unsigned k, n;
    uint64_t generation;    /* counts its ceremonies */
    uint8_t origin[32];     /* the first one's id; blobs are bound to it */
    uint8_t transcript[32]; /* covers the last one's terms, offers and dealings */
    struct pl_span ids, lines;
    struct pl_span head, body;
    uint32_t versions; /* in `body` */
};

void pl_membership_write_head(struct pl_wr *w, const struct pl_membership *m);
/* The body may be empty. CEREMONY_STATE. */
PL_CHECKED pl_err pl_membership_read(struct pl_membership *out, struct pl_span in);

size_t pl_membership_public_bytes(const struct pl_membership *m); /* of one version */
struct pl_public_version {
    int64_t created_s;
    struct pl_span pub;
};
struct pl_public_version pl_membership_version(const struct pl_membership *m, uint32_t number);
static inline const uint8_t *pl_membership_id(const struct pl_membership *m, unsigned number)
{
    return m->ids.p + (size_t)32 * (number - 1);
}

#endif
