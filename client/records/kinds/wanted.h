/* A key's wanted state, in DESCRIPTOR.wanted: the one record of what commands have intended.
 *
 * The owner signs it. Anybody else can record only a change of policy, which a person reviews
 * before it is finished, and never replaces a signed record. Whoever writes it holds the lock of
 * the descriptor. */
#ifndef PL_CLIENT_RECORDS_KINDS_WANTED_H
#define PL_CLIENT_RECORDS_KINDS_WANTED_H

#include "client/hsm/hsm.h"
#include "client/records/kinds/derived.h"
#include "client/records/kinds/fresh.h"

struct pl_sync;

enum { PL_WANTED_COUNTER_BITS = 13 }; /* the low bits of the serial, which count the changes */

struct pl_wanted {
    /* Set by pl_wanted_read(). */
    struct pl_crypto *crypto;
    const struct pl_priv *owner; /* NULL: the caller is not the anchor's owner */
    bool manages;                /* the caller is that owner, or a creator of the anchor's team */
    const char *descriptor;
    bool exists, is_signed;
    bool restorable;                     /* the team has custodians */
    struct pl_api_wanted m;              /* zero, apart from its id, if there is no record */
    struct pl_api_change_journal change; /* m.change, parsed */

    /* For pl_wanted_write(), set by the caller. */
    struct pl_sync *record; /* the team's record, which gets each change; may be NULL */
    bool urgent;            /* the file is written even if the record cannot be */
    bool precedes_key; /* the caller writes DESCRIPTOR.pending next, and then keeps the record */
    bool has_hints;    /* the loop finds the former and incoming copies without this file */

    bool has_old_journal; /* `change` is from DESCRIPTOR.change */
    struct pl_wr text, change_text, written;
    struct pl_parsed file_memory, memory, change_memory;
};

/* What ties a record to its key, since a name may be used again. */
static inline const uint8_t *pl_wanted_id(const struct pl_descriptor *d)
{
    return d->type == PL_KEY_RAW_SHARE ? d->m.split_id : d->m.vaults.v->handle;
}
/* Reads the record of the key whose id is the first 16 bytes of `ids`; the others are those of its
 * earlier splits. A record of any other key counts as none. Only constant members of `app` are
 * used. `c` and `descriptor` must outlive *out; free it in any case. JOURNAL_FORM, FILE_*. */
PL_CHECKED pl_err pl_wanted_read(struct pl_wanted *out, struct pl_crypto *c,
                                 const struct pl_app *app, const struct pl_anchor *anchor,
                                 const char *descriptor, struct pl_span ids);
/* Sets m.change and `change` from a change_journal, or clears them if the text is empty. */
PL_CHECKED pl_err pl_wanted_set_change(struct pl_wanted *w, struct pl_span text);
static inline bool pl_wanted_is_writable(const struct pl_wanted *w)
{
    return w->manages || !w->is_signed;
}
/* Stores w->m durably, unless it is stored already or the caller may not replace the record. A key
 * of which nothing is wanted beyond its descriptor has no file, unless a restore may need it. */
PL_CHECKED pl_err pl_wanted_write(struct pl_wanted *w);
void pl_wanted_free(struct pl_wanted *w);

/* sync/trust.c: the wanted state among the files of a team's record. */
struct pl_bundle;
struct pl_bundled_wanted {
    struct pl_api_wanted m;
    struct pl_parsed file_memory, memory;
};
void pl_bundled_wanted_free(struct pl_bundled_wanted *w);
/* Returns whether the bundle has a readable one. Free a zeroed *out in any case. */
bool pl_bundle_wanted(struct pl_bundled_wanted *out, const struct pl_bundle *b);
PL_CHECKED pl_err pl_bundle_put_wanted(struct pl_bundle *b, struct pl_crypto *c,
                                       struct pl_api_wanted m);

/* What the change of policy notes of the key at this vault; NULL: nothing. */
const struct pl_api_change_vault *pl_change_noted(const struct pl_api_change_journal *m,
                                                  const uint8_t *vault_id, const uint8_t *handle);
/* Whether a vault has the very policy that the change was to replace there. */
bool pl_change_replaces(const struct pl_api_change_journal *m,
                        const struct pl_api_change_vault *noted, uint64_t policy_version,
                        const uint8_t common_sha256[static 32]);

/* Released programs refuse further fields and files but keep the serial without reading it. The
 * derived versions are therefore stored in its high bits. */
struct pl_derived pl_wanted_derived(const struct pl_api_wanted *m);
void pl_wanted_set_derived(struct pl_api_wanted *m, struct pl_derived derived);
struct pl_fresh pl_wanted_fresh(const struct pl_api_wanted *m);
void pl_wanted_set_fresh(struct pl_api_wanted *m, const struct pl_fresh *fresh);
/* Whether `m` has counted more decisions. The counter wraps, so it is compared as in RFC 1982. */
static inline bool pl_wanted_is_later(const struct pl_api_wanted *m,
                                      const struct pl_api_wanted *than)
{
    const unsigned counts = 1U << (PL_WANTED_COUNTER_BITS - 1);
    const uint64_t ahead = (m->serial - than->serial) % counts;
    return ahead > 0 && ahead < counts / 2;
}

#endif
