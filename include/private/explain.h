/* Adding words to an error, in the record that pl_hsm_detail() reads. */
#ifndef PL_PRIVATE_EXPLAIN_H
#define PL_PRIVATE_EXPLAIN_H

#include "private/key.h"

/* Sets the thread's detail unless `e` is success, and returns `e`. If that is the thread's failure
 * already, only its words change, and its diagnosis stays. */
pl_err pl_hsm_explain(pl_err e, const char *format, ...) __attribute__((format(printf, 2, 3)));

#endif
