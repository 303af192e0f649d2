/* Requests about a team's key that a later freeze, deletion or minimum version has overtaken. The
 * vaults refuse such a request only if it names the restrictions of its copies, and cannot say why.
 * Every program that signs or presents one therefore asks first. */
#ifndef PL_CLIENT_ADMIN_OVERTAKEN_H
#define PL_CLIENT_ADMIN_OVERTAKEN_H

#include "client/admin/admin.h"
#include "private/overtaken.h"

enum { PL_LOG_MARKS_BYTES = 8192 };

/* Appends a JSON object with the size of each vault's log after its last change. A vault that does
 * not answer gets no mark, and is later not asked what has happened since. */
PL_CHECKED pl_err pl_log_marks_write(struct pl_wr *out, struct pl_hsm *hsm);

/* The sets are of the descriptor's vaults. */
struct pl_log_question {
    uint64_t vaults;       /* whose logs are read */
    uint64_t unrestricted; /* that are known to have had no restriction */
    struct pl_span marks;
};
/* No restriction overtakes such a request, or a thief could block their removal by freezing. */
bool pl_approval_narrows(const struct pl_approval *a);
bool pl_approval_sets_min_version(const struct pl_approval *a);
/* CHANGE_OVERTAKEN if a restriction follows the marks. Its detail lacks the key's name. */
PL_CHECKED pl_err pl_admin_check_since_marks(struct pl_admin *key,
                                             const struct pl_approval *request,
                                             struct pl_log_question q);
bool pl_approval_names_restrictions(const struct pl_approval *a);
/* The same for such a request, whose numbers are compared at q.vaults. */
PL_CHECKED pl_err pl_admin_check_restrictions(struct pl_admin *key,
                                              const struct pl_approval *request,
                                              struct pl_log_question q);
/* Adds that name and the remedy to the detail of CHANGE_OVERTAKEN, and returns `e`. */
PL_CHECKED pl_err pl_overtaken_name_key(pl_err e, const char *key);
/* For a call that is about to present these files. CHANGE_OVERTAKEN. */
PL_CHECKED pl_err pl_admin_check_approvals(struct pl_admin *key, struct pl_hsm *hsm,
                                           const struct pl_bytes *approval, size_t n);

#endif
