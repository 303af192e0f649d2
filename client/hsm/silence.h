/* Which vaults do not answer. A vault is silent from an attempt to reach it until any answer, and
 * is probed meanwhile. A request of a round fails once the silence has lasted for its own timeout,
 * so such a vault is waited for once and not in every round. Only the I/O thread changes this. */
#ifndef PL_CLIENT_HSM_SILENCE_H
#define PL_CLIENT_HSM_SILENCE_H

#include "api/api.h"
#include "client/hsm/hsm.h"

struct pl_silence {
    struct pl_silence *next;
    const struct pl_hsm *hsm;
    char endpoint[sizeof(((struct pl_place *)NULL)->endpoint)];
    _Atomic pl_err down;       /* what pl_hsm_unreachable() reports; NULL: nothing */
    _Atomic int64_t failed_ms; /* since when each attempt to connect has failed; 0: not so */
    _Atomic int64_t until_ms;  /* when it is no longer watched */
    int64_t since_ms;          /* 0: it is not silent */
    int64_t patience_ms;       /* that of the pl_hsm, or more for a slow vault; 0: no limit */
    int64_t measured_ms;       /* when that was adjusted */
    int64_t probe_ms;          /* the time that a probe gets */
};

/* Finds or adds the entry in hsm->silence. NULL without memory. */
struct pl_silence *pl_silence_of(struct pl_hsm *hsm, const struct pl_place *place);
void pl_silence_free(struct pl_hsm *hsm);
/* Whether pl_hsm_unreachable() would report the vault. Any thread may ask. */
bool pl_silence_is_down(const struct pl_hsm *hsm, const struct pl_place *place);
/* Since when each attempt to connect to it has failed, or 0. Any thread may ask. */
int64_t pl_silence_failed_ms(const struct pl_hsm *hsm, const struct pl_place *place);
/* Whether that is longer than a call's deadline, so that no further call need wait for it. */
bool pl_silence_has_lasted(const struct pl_hsm *hsm, const struct pl_place *place);

/* Watches the vault for a request of a round. */
void pl_silence_watch(struct pl_silence *s, unsigned timeout_ms);
/* For how long such a request tolerates silence. */
int64_t pl_silence_limit_ms(const struct pl_silence *s, unsigned timeout_ms);
/* Whether it is to fail now. */
bool pl_silence_too_long(struct pl_silence *s, unsigned timeout_ms);
/* Whether the vault is silent or down, and still watched. */
bool pl_silence_lasts(struct pl_silence *s);

void pl_silence_begin(struct pl_silence *s); /* unless it has begun, or nobody watches */
void pl_silence_end(struct pl_silence *s);
/* Records the end of an attempt to connect; `why` is NULL if it succeeded. */
void pl_silence_connected(struct pl_silence *s, int64_t begun_ms, pl_err why);

#endif
