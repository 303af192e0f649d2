/* Why the calling thread's last call failed: a sentence for people, and data for programs.
 *
 * A pl_err says only what kind of thing went wrong. The rest is kept here, for each thread, until
 * the next failure or pl_failure_clear(). Programs decide by the error and the diagnosis, and never
 * by the words of the detail. */
#ifndef PL_PLATFORM_FAILURE_H
#define PL_PLATFORM_FAILURE_H

#include "api/api.h"

enum { PL_DETAIL_SIZE = 1024 };

/* What a change has left undone, although the call may have succeeded. */
enum pl_caveat {
    PL_CAVEAT_NONE = 0,
    PL_CAVEAT_UNSEARCHED, /* a vault or the records could not be asked for further copies */
    PL_CAVEAT_UNRECORDED, /* a vault has missed it, and no repair will know */
    PL_CAVEAT_HELD,       /* a vault has missed it, and the others pass it on */
};

/* What is known of a failure, usually at one vault. Zero means that nothing is. */
struct pl_diagnosis {
    bool at_vault; /* `vault_id` is set; the vault has refused, or could not be reached */
    uint8_t vault_id[32];
    char request_id[24];     /* of its problem document; "": none */
    enum pl_api_cause cause; /* 0: none */
    bool approvable;         /* approvals alone would allow the request */
    bool has_culprit;
    uint8_t culprit[32]; /* the participant of a ceremony whom the vault blames */
    enum pl_caveat caveat;
};

struct pl_failure {
    pl_err error; /* NULL: none */
    char detail[PL_DETAIL_SIZE];
    struct pl_diagnosis diagnosis;
};

/* The thread's failure. It is never NULL. */
const struct pl_failure *pl_failure_last(void);
/* Its detail if it is the failure of `e`, and otherwise "". */
const char *pl_failure_detail(pl_err e);
/* Its diagnosis if it is the failure of `e`, and otherwise zeros. */
struct pl_diagnosis pl_failure_diagnosis(pl_err e);
void pl_failure_clear(void);
/* Makes this the thread's failure unless `e` is success, and returns `e`. `detail` is cut to fit,
 * and may be the present one. */
pl_err pl_failure_set(pl_err e, const char *detail, struct pl_diagnosis diagnosis);
/* Copies the thread's detail and diagnosis into *out, as those of `e`. */
void pl_failure_keep(struct pl_failure *out, pl_err e);
/* pl_failure_set() for a failure that was kept. */
pl_err pl_failure_restore(const struct pl_failure *kept);

/* Adds a caveat to the thread's failure. */
void pl_failure_qualify(enum pl_caveat caveat);

/* What a call has left undone although it has succeeded. Internal functions return it through an
 * argument, because any later step may overwrite the thread's failure. Zero means no warning. */
struct pl_warning {
    char text[PL_DETAIL_SIZE];
    enum pl_caveat caveat;
};

/* Appends a clause to the text, after a semicolon if there is one already, and cuts the text to
 * fit. The warning keeps the first caveat that it is given. */
void pl_warning_add(struct pl_warning *w, enum pl_caveat caveat, const char *format, ...)
    __attribute__((format(printf, 3, 4)));
/* Ends a public function whose outcome is `e`, and returns `e`. After a success, the thread has the
 * warning's text and caveat, and nothing of a failure that was handled. A failure stays as it is.
 */
pl_err pl_warning_publish(const struct pl_warning *w, pl_err e);

/* Whether the diagnosis blames the vault with this id. */
bool pl_diagnosis_blames(const struct pl_diagnosis *d, const uint8_t vault_id[static 32]);

#endif
