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
 * Every program knows the empty annex, and those that support holds know the one of a new team. A
 * roster that names either is complete by itself. */
#ifndef PL_POLICY_ANNEX_H
#define PL_POLICY_ANNEX_H

#include "policy/roster.h"

#define PL_ANNEX_POLICY "pleiad.annex"
#define PL_ANNEX_TYP    "pleiad-annex-1"
#define PL_ANNEX_EMPTY  "{\"typ\":\"" PL_ANNEX_TYP "\"}"
#define PL_ANNEX_FIRST  "{\"holds\":{},\"typ\":\"" PL_ANNEX_TYP "\"}"
#define PL_ANNEX_ROUTE  "/v1/team/annexes/"
enum { PL_ANNEX_BYTES = 64 * 1024 };

PL_CHECKED pl_err pl_annex_digest(struct pl_crypto *c, uint8_t out[static 32],
                                  struct pl_span canonical);
/* The annex with this digest if it is one of those two, and otherwise an empty span. */
PL_CHECKED pl_err pl_annex_known(struct pl_span *out, struct pl_crypto *c,
                                 const uint8_t sha256[static 32]);
bool pl_annex_is_known(struct pl_span text);
/* Gives the roster a copy of `text`, if that is the annex that it names and lacks. Any other text
 * is ignored. No other thread may be using the roster. ROSTER_ANNEX if both together are too
 * large; NO_MEMORY. */
PL_CHECKED pl_err pl_annex_offer(struct pl_roster *r, struct pl_crypto *c, struct pl_span text);
/* The annex with this digest, if a roster of the chain has it; otherwise an empty span. */
struct pl_span pl_annex_find(const struct pl_chain *chain, const uint8_t sha256[static 32]);
/* What a vault and a signer require of `next` besides pl_roster_follows(): it does not drop the
 * annex, adds one only as a new basis, has the text of an annex that this program understands, and
 * keeps the manifest and the strict rules. `now` and `out_why` may be NULL. ROSTER_ANNEX,
 * NO_MEMORY. */
PL_CHECKED pl_err pl_annex_follows(const struct pl_roster *now, const struct pl_roster *next,
                                   const char **out_why);

#endif
