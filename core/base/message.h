/* How an error and its detail become one message for a person: the cause, then one remedy.
 *
 * An error's text has the form "cause; remedy". A detail is a subject such as a path, a specific
 * cause, or "cause; remedy". It may begin with a place, "at /pointer", or with the vault that gave
 * it, "vault ID ENDPOINT", and may then end with "; request id ID". */
#ifndef PL_BASE_MESSAGE_H
#define PL_BASE_MESSAGE_H

#include "base/err.h"

enum { PL_MESSAGE_SIZE = 1536, PL_OUTAGE_SIZE = 320 };

/* Writes at most size - 1 bytes and a NUL. `detail` may be empty, and must not overlap `out`. */
void pl_message(char *out, size_t size, enum pl_code code, const char *detail);
/* The same for what one vault has said. A caller that the policy does not name gets no reason for a
 * denial, only the request's id to give to the owner. */
void pl_vault_message(char *out, size_t size, enum pl_code code, const char *detail,
                      const char *request_id);

/* The parts of a detail, for laying out a message. Nothing else may be decided by them. */
bool pl_detail_names_vault(const char *detail); /* it begins with the vault that gave it */
bool pl_detail_has_remedy(const char *detail);
bool pl_detail_is_about_policy(const char *detail);     /* it begins with a place in a policy */
size_t pl_detail_before_request_id(const char *detail); /* its length without that end */
/* The JSON pointer in "/a/b", "/a/b: text" or "... at /a/b: text"; empty if there is none. */
struct pl_span pl_detail_pointer(const char *detail);
/* The word KEY in a remedy's "--key KEY", for which a name can be put; NULL if there is none. */
const char *pl_detail_key_placeholder(const char *detail);

/* Why a call failed at all of its vaults. Start with zeros, and add each vault's result. */
struct pl_outage {
    size_t vaults;
    size_t silent;      /* they do not answer */
    size_t unwitnessed; /* they say that they lack witnesses */
    size_t unconfirmed; /* they could not confirm the request in time, for whatever reason */
    char endpoints[PL_OUTAGE_SIZE / 2]; /* of the first silent ones */
    size_t named;                       /* how many those are */
};

bool pl_code_is_silence(enum pl_code code);
void pl_outage_add(struct pl_outage *o, const char *endpoint, enum pl_code code);
/* Writes a detail if several vaults are all silent, or if the silent ones have left the others
 * without a quorum. Otherwise returns false and leaves `out` as it is. */
bool pl_outage_detail(char out[static PL_OUTAGE_SIZE], const struct pl_outage *o);

#endif
