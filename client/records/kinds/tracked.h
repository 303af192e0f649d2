/* Tracked descriptors. Each has its own record, or in a sole owner's folder a file NAME.tracked.
 * NAME is `tracked-` and the id of the split or key, and the contents are
 *
 *     32 zeros, vec "tracked", vec label, vec descriptor [, u8 stage, origin, replaces, be64 time]
 *
 * That starts like a bundle with an unknown file, which every release takes for an empty one. A
 * repair never reshares a tracked secret. It changes the descriptor of a typed key only if the key
 * has lost its name, or if its user follows the record. */
#ifndef PL_CLIENT_RECORDS_KINDS_TRACKED_H
#define PL_CLIENT_RECORDS_KINDS_TRACKED_H

#include "client/records/register/register.h"

/* A key whose name another key has is tracked under that name and one of these. */
#define PL_RENAMED_SUFFIX   "@restored"  /* it has come back from a backup */
#define PL_DISPLACED_SUFFIX "@displaced" /* it has given the name back to a key from a backup */

enum { PL_TRACKED_LABEL_MAX = 255, PL_TRACKED_ID = 16 };

enum pl_split_stage {
    PL_SPLIT_IN_USE = 0,
    PL_SPLIT_UNFINISHED, /* its shares may be only prepared, and its user may not have stored it */
    PL_SPLIT_ABANDONED,  /* its user has kept the earlier shares, or has made another key */
};

/* What the maker of a split says about it. It is all zeros if somebody else tracked the split. */
struct pl_split_history {
    enum pl_split_stage stage;
    uint8_t origin[PL_TRACKED_ID];   /* the secret's first split; zeros: not known */
    uint8_t replaces[PL_TRACKED_ID]; /* the split that was reshared; zeros: none */
    int64_t recorded_s;
};

struct pl_tracked {
    struct pl_span label, descriptor;
    struct pl_split_history history;
};

bool pl_tracked_is_label(struct pl_span label);
void pl_tracked_name(char out[static PL_HSM_NAME_MAX + 1], const struct pl_descriptor *d);
/* Splits a record's payload or a NAME.tracked. False if it is no tracked descriptor. */
bool pl_tracked_parse(struct pl_tracked *out, struct pl_span text);
/* Whether it is a typed key that was given up during its creation, and so has never been used. */
bool pl_tracked_is_abandoned_key(const struct pl_tracked *t);
/* Whether the label shows that the key has lost its name. No user then keeps its descriptor, so a
 * repair may replace the one in the record. */
bool pl_tracked_has_lost_name(struct pl_span label, const struct pl_descriptor *d);
/* Whether it is a typed key whose user follows the record, so that a repair may change the
 * descriptor there. Releases up to 0.6.0 tracked such keys without a time, and did not follow. */
bool pl_tracked_is_followed(const struct pl_tracked *t, const struct pl_descriptor *d);
/* Appends NAME.deleted-ID. */
void pl_tracked_deleted_label(struct pl_wr *out, const char *name,
                              const uint8_t id[static PL_TRACKED_ID]);
bool pl_tracked_may_become(const struct pl_tracked *t, enum pl_split_stage stage);
PL_CHECKED pl_err pl_tracked_format(struct pl_wr *out, const struct pl_tracked *t);

/* Reads the record of cell->name. *out borrows from the cell, and is zeroed if there is no record.
 * NAME_TAKEN if the record is of another kind. */
PL_CHECKED pl_err pl_tracked_read(struct pl_tracked *out, struct pl_register *reg,
                                  struct pl_cell *cell);
/* Replaces the value that was read into the cell. NULL removes the record. */
PL_CHECKED pl_err pl_tracked_write(struct pl_register *reg, struct pl_cell *cell,
                                   const struct pl_tracked *t);

/* A memo is a record like this one, which describes no named key. These begin one, and store it for
 * good. Empty contents remove the record. */
void pl_memo_begin(struct pl_wr *out, const char *kind);
bool pl_memo_begins(struct pl_rd *r, const char *kind);
/* Any creator may replace this one after `hold_s`. */
PL_CHECKED pl_err pl_memo_store_for(struct pl_register *reg, struct pl_cell *cell,
                                    struct pl_span contents, uint32_t hold_s);
PL_CHECKED pl_err pl_memo_store(struct pl_register *reg, struct pl_cell *cell,
                                struct pl_span contents);

#endif
