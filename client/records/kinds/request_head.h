/* The records of a waiting request. Its head is the record `pleiad.request.SLOT`, and its body is
 * cut into the records `pleiad.request.SLOT.PART`. Each has these contents as the labels file of a
 * bundle without a key, which every release ignores:
 *
 *     head   u8 complete, be64 time of writing, vec signed manifest, (be32 item, vec proof)...
 *     part   the SHA-256 of the body, and up to PL_REQUEST_PART_BYTES of it
 *     body   (u8 plan, vec approval file)...
 *
 * Only the proofs ever change. A head is complete only while all parts are there. */
#ifndef PL_CLIENT_RECORDS_KINDS_REQUEST_HEAD_H
#define PL_CLIENT_RECORDS_KINDS_REQUEST_HEAD_H

#include "client/records/register/register.h"
#include "policy/team/roster.h"
#include "private/requests.h"

#define PL_MANIFEST_TYP "pleiad-waiting-1"

enum { PL_REQUEST_PARTS = 64, PL_REQUEST_PART_BYTES = 160 * 1024 };

struct pl_request_head {
    bool complete;
    int64_t written_s;
    struct pl_span manifest, proofs;
};

/* What a manifest says beyond struct pl_waiting_info. */
struct pl_request_manifest {
    uint8_t body_sha256[32], signer[32];
    size_t body_bytes;
    /* The size of each vault's log after its last change: a JSON object by vault id. */
    struct pl_span marks;
    /* Only a request that gives an application a secret: the digest of the new value's descriptor.
     */
    bool has_descriptor;
    uint8_t descriptor_sha256[32];
};

/* Part 0 is the head. */
void pl_request_record_name(char out[static PL_HSM_NAME_MAX + 1], size_t slot, size_t part);
/* The slot whose head has this name; PL_WAITING_SLOTS if there is none. */
size_t pl_request_slot_of(const char *name);
/* The contents of such a record; empty if it is removed, or belongs to a key of that name. */
struct pl_span pl_request_contents(const struct pl_value *v);
/* Replaces the value that was read into the cell. Empty contents remove the record. */
PL_CHECKED pl_err pl_request_record_write(struct pl_register *reg, struct pl_cell *cell,
                                          struct pl_span contents);
/* Likewise, but every creator may replace the new value. */
PL_CHECKED pl_err pl_request_record_share(struct pl_register *reg, struct pl_cell *cell,
                                          struct pl_span contents);

/* A damaged head is complete and has no manifest, so it counts as a forgery. */
struct pl_request_head pl_request_head_parse(struct pl_span contents);
void pl_request_head_write(struct pl_wr *out, const struct pl_request_head *head);

/* Appends the statement of a manifest. */
void pl_request_manifest_write(struct pl_wr *out, const struct pl_waiting_info *info,
                               const struct pl_request_manifest *m, const uint8_t team[static 32]);
/* Verifies a signed manifest against the roster in force, and sets info->error. `m` borrows. */
void pl_request_manifest_read(struct pl_waiting_info *info, struct pl_request_manifest *m,
                              struct pl_crypto *c, const struct pl_roster *roster,
                              struct pl_span signed_manifest);
/* Sets info->error and info->in_force from the dates and the serial. */
void pl_request_judge(struct pl_waiting_info *info, const struct pl_roster *roster);
/* Whether the request is for a roster, and the chain has gone on with another one. */
bool pl_request_is_overtaken(const struct pl_waiting_info *info, const struct pl_chain *chain);
/* Sets info->error and info->cause, and returns that error with the cause as its detail. */
pl_err pl_request_refuse(struct pl_waiting_info *info, pl_err e, const char *format, ...)
    __attribute__((format(printf, 3, 4)));

#endif
