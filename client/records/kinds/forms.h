/* The form of each file that a team's record carries. */
#ifndef PL_CLIENT_RECORDS_KINDS_FORMS_H
#define PL_CLIENT_RECORDS_KINDS_FORMS_H

#include "client/store/store.h"

/* Whether the contents can be parsed as a file of this kind. It verifies no signature. False for a
 * kind that no record carries. */
bool pl_file_is_well_formed(enum pl_store_kind kind, struct pl_span contents);

/* These read DESCRIPTOR.hand-over and DESCRIPTOR.replicate into a wanted state. */
struct pl_api_wanted;
PL_CHECKED pl_err pl_hand_over_journal_parse(struct pl_api_wanted *m, struct pl_span text);
PL_CHECKED pl_err pl_replicate_journal_parse(struct pl_api_wanted *m, struct pl_span text);

#endif
