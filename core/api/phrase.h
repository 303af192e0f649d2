/* The words that released clients search for in a problem document's `detail`. Vaults must keep
 * sending them, so they are written only through this table. client/hsm/compat/older.c matches them
 * for vaults that lack the feature `causes`; no other code may. */
#ifndef PL_API_PHRASE_H
#define PL_API_PHRASE_H

/* A copy is prepared. */
#define PL_PHRASE_PREPARED "it is prepared"
/* The whole detail of a denial: the copy exists, but its policy excludes this member of the team.
 */
#define PL_PHRASE_HIDDEN "the key's policy does not name you"
/* With the code `state`: clients fail over to another replica. */
#define PL_PHRASE_HANDED_OVER "handed over"
/* With the code `denied`: agents and consoles ask for approvals. */
#define PL_PHRASE_APPROVAL "pleiad approval request"
/* Followed by the first eight hex digits of the culprit's id. */
#define PL_PHRASE_CULPRIT "the cause is vault "
/* The whole detail, under a code on which clients of release 0.2.0 wait or try another vault. */
#define PL_PHRASE_GENERATION_AWAITED "GENERATION_AWAITED"
#define PL_PHRASE_GENERATION_STALE   "GENERATION_STALE"
/* The whole detail of a denial for an absent key. Every other denial of a principal has text. */
#define PL_PHRASE_ABSENT ""

#endif
