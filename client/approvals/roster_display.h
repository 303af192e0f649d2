/* The parts of pl_roster_difference(). Errors show in the writer. */
#ifndef PL_CLIENT_APPROVALS_ROSTER_DISPLAY_H
#define PL_CLIENT_APPROVALS_ROSTER_DISPLAY_H

#include "api/api.h"

struct pl_crypto;
struct pl_roster;
struct pl_roster_request;

/* ---- roster_paths.c -------------------------------------------------------------------------- */

/* Appends text with every byte but printable ASCII escaped, so that it can neither begin a line nor
 * steer a terminal. */
void pl_display_text(struct pl_wr *w, struct pl_span text);
/* Starts a line, which is escaped likewise. */
__attribute__((format(printf, 2, 3))) void pl_display_line(struct pl_wr *w, const char *format,
                                                           ...);

/* Writes a line for each path at which two JSON documents differ. Either may be empty.
 *
 * An element of an array is identified by a member such as its name, or else by its whole value. If
 * two have the same identity, their order may matter, so that array is always printed whole.
 *
 * `explained` lists the paths that the caller has put into words, and ends with NULL; it may be
 * NULL. "[]" stands for any element, as in "/members[]/role". A path that starts with "+" or "-"
 * applies only where the value is added or removed. A path covers everything below it. */
void pl_display_paths(struct pl_wr *w, struct pl_span was, struct pl_span is,
                      const char *const *explained);

/* Appends a name, in quotes unless it is one plain word. */
void pl_display_word(struct pl_wr *w, struct pl_span name);
/* Appends every field and element of a JSON value in words, as in "keys a, b; ttl 20m". */
void pl_display_value(struct pl_wr *w, struct pl_span value);
/* Writes all of a profile, with a line of its own for each unusual field. */
void pl_display_profile(struct pl_wr *w, struct pl_span profile, int indent);

/* A place in a document: the names of the fields and the identities of the elements that lead
 * there. An element without an identity has an empty step. */
struct pl_json_place {
    struct pl_span at[PL_JSON_DEPTH_MAX + 1];
    size_t n;
};
enum pl_manner { PL_TELL_WHOLE, PL_TELL_PARTS, PL_TELL_NOTHING };
/* How to speak of one kind of document. */
struct pl_wording {
    /* Decides about a value that is added. */
    enum pl_manner (*manner)(const struct pl_json_place *place, struct pl_span value);
    /* Appends a phrase for the first steps, such as "the role x", and returns their number. */
    size_t (*subject)(struct pl_wr *w, const struct pl_json_place *place);
    /* May be NULL. The words before and after the subject, if a new value has its own sentence. */
    const char *const *(*phrase)(const struct pl_json_place *place);
    bool is_flush; /* the lines have no heading, and are not indented */
};
/* pl_display_paths() with a sentence for each difference. `wording` may be NULL. */
void pl_display_changes(struct pl_wr *w, struct pl_span was, struct pl_span is,
                        const char *const *explained, const struct pl_wording *wording);

/* ---- roster_losses.c ------------------------------------------------------------------------- */

/* The loss report among a request's documents; empty if there is none. */
struct pl_span pl_losses_among(struct pl_spans documents);
/* Writes a report with at most so many items. JSON_*. */
PL_CHECKED pl_err pl_display_losses(struct pl_wr *w, struct pl_span report, size_t items);
void pl_display_loss(struct pl_wr *w, const struct pl_api_loss_item *item);

/* ---- roster_customers.c ---------------------------------------------------------------------- */

void pl_display_customers(struct pl_wr *w, const struct pl_roster *was, const struct pl_roster *is);

/* ---- roster_rules.c -------------------------------------------------------------------------- */

/* Writes which rules the next roster turns on. */
void pl_display_rules(struct pl_wr *w, const struct pl_roster *was, const struct pl_roster *is);

/* ---- roster_logins.c ------------------------------------------------------------------------- */

/* Writes every difference between the logins in words. */
void pl_display_login_changes(struct pl_wr *w, const struct pl_roster *was,
                              const struct pl_roster *is);
/* The first warns of what changed logins allow, and the second names who newly issues tokens. */
void pl_display_logins(struct pl_wr *w, const struct pl_roster *was, const struct pl_roster *is);
void pl_display_issuers(struct pl_wr *w, const struct pl_roster *was, const struct pl_roster *is);

/* ---- roster_whole.c: the parts of a whole roster's summary ----------------------------------- */

/* The SHA-256 of the bytes. It writes nothing to `w`, which only takes a failure. */
struct pl_hex32 pl_display_digest(struct pl_wr *w, struct pl_crypto *c, struct pl_span bytes);
void pl_display_member(struct pl_wr *w, struct pl_crypto *c, const struct pl_roster *r, size_t i,
                       const char *role);
void pl_display_vaults(struct pl_wr *w, const struct pl_roster *r);

/* ---- providers.c ----------------------------------------------------------------------------- */

/* Warns of the shares that the check of providers cannot count. */
void pl_display_providers(struct pl_wr *w, const struct pl_roster_request *r);

#endif
