/* The public state of a threshold key, on which its members agree by its SHA-256. Every ceremony
 * replaces it.
 *
 *     head  u8 format, the kind, flag imported, u8 k, u8 n, be64 generation, 32 origin,
 *           32 transcript, n vault ids, vec lines
 *           from format 2 on also: u8 vacancies, u8 vendors, flag reshared, vec ranges
 *     body  for each epoch, oldest first: be64 time of creation, and its public bytes
 *
 * An epoch is the material of one ceremony. Its range is its first and its last version, as two
 * be16. The first version is that material, and later ones are derived from it (derive.h). Members
 * add versions to the newest epoch without a ceremony, so its range may be outdated. In format
 * 3 the oldest epochs have been dropped, and only there does the first range begin above 1.
 *
 * The kind is a vec of the type's name. In format 1 it is a flag that is set for an AES key, and
 * epoch i has only version i. The public bytes are the k commitments of a signing key, or the hash
 * of each subkey. Those of an RSA key end with such hashes (rsa.h). */
#ifndef PL_THRESHOLD_MEMBERSHIP_H
#define PL_THRESHOLD_MEMBERSHIP_H

#include "key/key.h"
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
    unsigned format;
    enum pl_key_type type;
    bool encrypts; /* it has subkeys, and otherwise shares; this follows from the type */
    /* The last ceremony was a reshare that did more than fill vacancies; in format 1, any was. */
    bool reshared;
    bool imported; /* version 1 was dealt by a machine that had it whole */
    unsigned k, n;
    unsigned vacancies;     /* the last members, who have never had a share */
    unsigned vendors;       /* that the members must have among them; 0: there is no such rule */
    uint64_t generation;    /* counts its ceremonies */
    uint8_t origin[32];     /* the first one's id; blobs are bound to it */
    uint8_t transcript[32]; /* covers the last one's terms, offers and dealings */
    struct pl_span ids, lines, ranges;
    struct pl_span head, body;
    uint32_t epochs;  /* 0 for format 1 without its body */
    uint32_t skipped; /* by pl_membership_drop() */
};

void pl_membership_write_head(struct pl_wr *w, const struct pl_membership *m);
/* The body may be empty. CEREMONY_STATE. */
PL_CHECKED pl_err pl_membership_read(struct pl_membership *out, struct pl_span in);

/* Epochs are counted from 1. */
size_t pl_membership_public_bytes(const struct pl_membership *m); /* of one epoch */
struct pl_public_version {
    int64_t created_s;
    struct pl_span pub;
};
/* The first version of an epoch. This needs the body. */
struct pl_public_version pl_membership_version(const struct pl_membership *m, uint32_t epoch);

enum { PL_RANGE_BYTES = 4 };
struct pl_version_range {
    uint32_t first, last;
};
struct pl_version_range pl_membership_range(const struct pl_membership *m, uint32_t epoch);
/* The last epoch that begins at or before this version, which is at least 1. */
uint32_t pl_membership_epoch_of(const struct pl_membership *m, uint32_t version);
/* Whether versions may be derived from this epoch. Those of an imported one would be known to
 * whoever has the imported file. */
bool pl_membership_derives(const struct pl_membership *m, uint32_t epoch);
/* Leaves the epochs below this version out of *m, and counts the others from 1. m->head stays. */
void pl_membership_drop(struct pl_membership *m, uint32_t oldest);

static inline uint32_t pl_membership_oldest(const struct pl_membership *m)
{
    return pl_membership_range(m, 1).first;
}
static inline unsigned pl_membership_present(const struct pl_membership *m)
{
    return m->n - m->vacancies;
}
static inline const uint8_t *pl_membership_id(const struct pl_membership *m, unsigned number)
{
    return m->ids.p + (size_t)32 * (number - 1);
}

#endif
