/* The annex of a roster: a public JSON document for whatever is added to the roster's schema.
 *
 * Released programs refuse a roster with unknown members, so that schema never changes. The roster
 * lists the annex's digest as the approved policy `pleiad.annex`, which those programs keep. The
 * digest has a label, so no policy has it.
 *
 * To add a member, give the message `annex` of api.def an optional field, and check its value in
 * pl_annex_follows(). Vaults and signers call that function, and so refuse members that they do not
 * know. Other readers take what they need from roster->annex, and skip the rest.
 *
 * Approved policies and logins that fit neither the roster nor the annex are in *supplements*,
 * which the annex names by digests with the same label. An annex and its supplements are its
 * *parts*, and are stored and served alike.
 *
 * The annex of a new team is built in, and so are the two with which earlier releases began. A
 * roster that names one of them is complete by itself. */
#ifndef PL_POLICY_TEAM_ANNEX_H
#define PL_POLICY_TEAM_ANNEX_H

#include "policy/team/roster.h"

#define PL_ANNEX_POLICY "pleiad.annex"
#define PL_ANNEX_TYP    "pleiad-annex-1"
#define PL_ANNEX_EMPTY  "{\"typ\":\"" PL_ANNEX_TYP "\"}"
#define PL_ANNEX_FIRST                                                                             \
    "{\"holds\":{},\"numbered_holds\":true,\"safe_defaults\":true,\"strict\":true,"                \
    "\"typ\":\"" PL_ANNEX_TYP "\"}"
#define PL_ANNEX_ROUTE  "/v1/team/annexes/"
#define PL_ANNEX_P256   "threshold_p256"
#define PL_ANNEX_NUMBERED "numbered_holds"
#define PL_ANNEX_SAFE   "safe_defaults"
#define PL_ANNEX_CUSTOMERS "customers"
#define PL_ANNEX_LOGINS "logins"
#define PL_ANNEX_LOGINS_BYTES "logins_bytes"
enum {
    PL_ANNEX_BYTES = 64 * 1024,
    PL_SUPPLEMENT_BYTES = PL_LIMIT_LOGINS_BYTES, /* one fits an entry of the log */
    PL_SUPPLEMENTED_BYTES = 960 * 1024,          /* of a roster as it is sent to a vault */
};

/* Whether the team has today's defaults, as a new team has, and an older one after its upgrade. No
 * vault of release 0.6.0 follows such a roster. False for NULL, and while it lacks its annex. */
static inline bool pl_roster_is_upgraded(const struct pl_roster *r)
{
    return r && r->safe_defaults;
}

PL_CHECKED pl_err pl_annex_digest(struct pl_crypto *c, uint8_t out[static 32],
                                  struct pl_span canonical);
/* The annex with this digest if it is built in, and otherwise an empty span. */
PL_CHECKED pl_err pl_annex_known(struct pl_span *out, struct pl_crypto *c,
                                 const uint8_t sha256[static 32]);
/* Whether this annex is built into release 0.6.0 too, so that no request or folder needs it. */
bool pl_annex_is_known(struct pl_span text);
/* The member of an annex that has the digest of this supplement. */
const char *pl_supplement_member(enum pl_annex_part part);

/* The digest of a part; NULL if the roster names none. It names no supplement while it lacks its
 * annex. */
const uint8_t *pl_annex_part_sha256(const struct pl_roster *r, enum pl_annex_part part);
struct pl_span pl_annex_part_text(const struct pl_roster *r, enum pl_annex_part part);
/* Whether the roster names this part, and does not have its text. */
bool pl_annex_lacks(const struct pl_roster *r, enum pl_annex_part part);
bool pl_annex_is_complete(const struct pl_roster *r);
bool pl_annex_has_supplements(const struct pl_roster *r);
/* Whether r->approved may be incomplete. Only a full list continues in a supplement, so that other
 * teams need no annex to know their policies. */
bool pl_roster_lacks_policies(const struct pl_roster *r);
/* The object with all logins documents; empty if there are none, or if a part is lacking. Read it
 * with pl_json_init_wide(). */
struct pl_span pl_roster_logins(const struct pl_roster *r);
/* The length of that object by this annex, which is known without the supplement. */
size_t pl_annex_logins_bytes(struct pl_span annex);

/* Gives the roster a copy of `text`, if that is a part that it names and lacks. Any other text is
 * ignored. No other thread may be using the roster. ROSTER_ANNEX if the part is too large or its
 * policies are malformed; NO_MEMORY. */
PL_CHECKED pl_err pl_annex_offer(struct pl_roster *r, struct pl_crypto *c, struct pl_span text);
/* Offers it the parts of another roster, which may be NULL, up to the `last` one. */
PL_CHECKED pl_err pl_annex_inherit(struct pl_roster *r, struct pl_crypto *c,
                                   const struct pl_roster *other, enum pl_annex_part last);
/* The part with this digest, if a roster of the chain has it; otherwise an empty span. */
struct pl_span pl_annex_find(const struct pl_chain *chain, const uint8_t sha256[static 32]);
/* Whether `other`, which may be NULL, lacks the text of this part of `r`. */
bool pl_annex_part_is_new(const struct pl_roster *r, enum pl_annex_part part,
                          const struct pl_roster *other);

/* Appends the roster with the parts that it has, as it is sent to a vault. */
PL_CHECKED pl_err pl_roster_send(struct pl_wr *out, const struct pl_roster *r);
/* Reads that, and fails like pl_roster_load(). */
PL_CHECKED pl_err pl_roster_receive(struct pl_roster **out, struct pl_crypto *c,
                                    struct pl_span text);

/* What a vault and a signer require of `next` besides pl_roster_follows(): it does not drop the
 * annex, adds one only as a new basis, has all parts of an annex that this program understands, and
 * keeps the manifest and each switch that cannot be undone. `now` and `out_why` may be NULL.
 * ROSTER_ANNEX, NO_MEMORY. */
PL_CHECKED pl_err pl_annex_follows(const struct pl_roster *now, const struct pl_roster *next,
                                   const char **out_why);

#endif
