/* The terms of a vault profile: what it requires beyond a build and a configuration, such as
 * `platforms`, `min_svn` or further measurements. Each change drafts the profiles again, and these
 * functions give a draft the terms of the profiles in force. */
#ifndef PL_TOOLS_CONSTELLATION_TERMS_H
#define PL_TOOLS_CONSTELLATION_TERMS_H

#include "tools/constellation/constellation.h"

/* Appends one profile, with the terms of the first one in force that has one of its builds, or else
 * its TEE. */
PL_CHECKED pl_err terms_keep(struct pl_wr *out, const struct constellation *c,
                             struct pl_span draft);
/* Divides each draft among the profiles in force, so that every build keeps its own terms. A new
 * build joins each profile of its TEE. */
PL_CHECKED pl_err terms_keep_each(struct profiles *out, const struct constellation *c,
                                  const struct profiles *drafts);

PL_CHECKED pl_err terms_without_debug(struct pl_wr *out, struct pl_span profile);
/* Whether a vault runs one of the profile's builds in debug mode, or may while it is silent. */
bool terms_need_debug(const struct constellation *c, struct pl_span profile, bool with_retirees);
/* Whether no vault stays on this machine of a profile. While the evidence of a vault that stays is
 * unknown, that holds only for the machine of one that leaves, or if `is_marked` as replaced. */
bool terms_is_vacated(const struct constellation *c, struct pl_span machine, bool is_marked);
/* Appends the profile without what no vault needs any more: `debug`, and machines under
 * `platforms`. A running vault that leaves still counts if `with_retirees`. Nothing is withdrawn
 * while the evidence of a vault that stays is unknown, or from a list that would become empty. */
PL_CHECKED pl_err terms_narrow(struct pl_wr *out, const struct constellation *c,
                               struct pl_span profile, bool with_retirees);
/* Does the same to a roster's profiles, and leaves out those that have no machine left.
 * CONSTELLATION_MEMBER if it would leave out all: a change without profiles takes the folder's. */
PL_CHECKED pl_err terms_narrow_each(struct profiles *out, const struct constellation *c,
                                    const struct profiles *profiles);

/* Whether a canonical JSON array of strings has this one, which is given with its quotes. */
bool array_lists(struct pl_span array, struct pl_span quoted);

#endif
