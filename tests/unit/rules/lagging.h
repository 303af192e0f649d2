/* The cases of other files that lagging.c repeats under each restriction. */
#ifndef PL_TESTS_LAGGING_H
#define PL_TESTS_LAGGING_H

#include "team_world.h"

/* requests.c */
void redeem_ticket(void);
void repeat_use(void);
bool is_answered(void);

/* records.c */
void pin_share(void);
void pin_share_after_approved_export(void);
bool moves_pin(void);
bool reports_lift(void);

/* parcels.c */
void seal_replica(void);
bool arrives_usable(void);

#endif
