/* Input as people bring it, rewritten to the one form that the strict readers take.
 *
 * Every reader of a file or argument that a person supplies calls this first. A function that
 * rewrites a file does so in place, and leaves it unchanged when it does not recognise the form, so
 * that the strict reader reports the error. Out of memory, it sets the writer's error. Nothing here
 * verifies anything. Scratch memory is wiped. Any thread may call these functions.
 */
#ifndef PL_PLATFORM_INPUT_INPUT_H
#define PL_PLATFORM_INPUT_INPUT_H

#include "base/base.h"

/* ---- Files, and the file that an error is about ---- */

/* Sets *out to the file after pl_input_text(), followed by a NUL that out->n does not count. `max`
 * limits the converted text. The caller frees *out, also after an error. FILE_*, with a fault. */
PL_CHECKED pl_err pl_input_read(struct pl_wr *out, const char *path, size_t max);
/* The same without any conversion, for a file that may be binary. */
PL_CHECKED pl_err pl_input_read_bytes(struct pl_wr *out, const char *path, size_t max);
/* pl_input_read() of a checkpoint or receipt, which must end in exactly one line feed. */
PL_CHECKED pl_err pl_input_read_lines(struct pl_wr *out, const char *path, size_t max);
/* pl_input_read(), then pl_input_document(). */
PL_CHECKED pl_err pl_input_read_document(struct pl_wr *out, const char *path, size_t max);
/* pl_input_read() of bearer tokens, without white space at either end. One token may be quoted,
 * follow "Bearer", or be in a token endpoint's JSON response; JWT_FORM if that has two or none. */
PL_CHECKED pl_err pl_input_read_token(struct pl_wr *out, const char *path, size_t max);

struct pl_input_place {
    unsigned line, column; /* from 1, in characters; 0 when unknown */
};

struct pl_input_fault {
    char where[4096 + 32]; /* "FILE" or "FILE:LINE:COLUMN" */
    char cause[1536];      /* may be empty */
};

/* Records for this thread that `e` is about a place in this file, and returns `e`. The command line
 * then names that place, whatever its caller thought that the error was about. */
PL_CHECKED pl_err pl_input_blame(pl_err e, const char *path, struct pl_input_place place,
                                 const char *cause);
/* The same for the value at a JSON pointer in `text`, which is the file as it was written. */
PL_CHECKED pl_err pl_input_blame_at(pl_err e, const char *path, struct pl_span text,
                                    const char *pointer, const char *cause);
/* What this thread recorded last, if it was for this very error value; otherwise NULL. */
const struct pl_input_fault *pl_input_fault(pl_err e);

/* ---- Text ---- */

/* Converts UTF-16 and UTF-32 to UTF-8 and CRLF and CR to LF. Removes a byte order mark, and NULs
 * and Ctrl-Z at the end. A binary file stays as it is. */
void pl_input_text(struct pl_wr *file);
/* Replaces the no-break spaces of a text file by ordinary ones. Use it only where no value can have
 * one, as in PEM. */
void pl_input_spaces(struct pl_wr *file);
/* Whether it has no control characters other than white space. */
bool pl_input_is_text(struct pl_span bytes);
/* The text without white space at either end. */
struct pl_span pl_trimmed(struct pl_span text);
/* The text from the first occurrence of `word`; empty when there is none. */
struct pl_span pl_text_from(struct pl_span text, const char *word);
/* Takes the next item, which may be empty, from a list whose items end at any of the `separators`.
 * *list becomes NULL with the last item. False if it is NULL already. */
bool pl_text_item(struct pl_span *out, const char **list, const char *separators);

/* ---- Binary data as text ---- */

/* Each appends the decoded bytes and returns true, or returns false. White space is skipped. Hex
 * may start with 0x and contain colons; base64 may use either alphabet and lack its padding. */
bool pl_decode_hex(struct pl_wr *out, struct pl_span text);
bool pl_decode_base64(struct pl_wr *out, struct pl_span text);

/* The same for Bech32 in either case, which must have this prefix and no white space. */
bool pl_decode_bech32_vartime(struct pl_wr *out, const char *prefix, struct pl_span text);
/* Appends Bech32, in upper case if the prefix is. */
void pl_encode_bech32(struct pl_wr *out, const char *prefix, struct pl_span bytes);

/* Decodes data that was saved as PEM, hex, base64, percent-encoding, a JSON string, a JSON array of
 * bytes, or the evidence member of an SDK's JSON response, also nested. A terminator behind DER is
 * removed, and so is Open Enclave's header before a quote. Use it only for data whose own form is
 * never text, such as DER and evidence. */
void pl_input_binary(struct pl_wr *file);
/* The same without removing anything from the decoded bytes, for a signature. */
void pl_input_decoded(struct pl_wr *file);
/* Whether the bytes are one whole DER sequence, apart from NULs or white space behind it. */
bool pl_input_is_der(struct pl_span bytes);
/* Rewrites the file as plain PEM blocks with this label. It takes DER in every form of
 * pl_input_binary(), and PEM that is indented, on one line, quoted, percent-encoded, or among other
 * text and other blocks. */
void pl_input_pem(struct pl_wr *file, const char *label);

/* ---- Values ---- */

/* Each of these returns NULL, or a constant sentence that says why the text was refused. */

/* RFC 3339 with any offset, ISO 8601's basic form, what date(1), HTTP and OpenSSL print in UTC, or
 * @SECONDS. A fraction of a second is dropped. A time without a zone is refused. */
const char *pl_input_time(int64_t *out_s, struct pl_span text);
/* Such as 90s, 1h30m, 1.5h, "2 weeks", 250ms or PT1H30M. Months and years are refused. */
const char *pl_input_duration(uint64_t *out_ms, struct pl_span text);
/* Appends the lower-case digits of hex in either case, with 0x, colons, spaces or a prefix such as
 * sha256:, or of a line that sha256sum or `openssl dgst` printed. Their number may be odd or 0. */
const char *pl_input_digest(struct pl_wr *out, struct pl_span text);

/* ---- What mail and chat programs do ---- */

/* Takes one of Pleiad's JSON documents out of a message: it removes the text above and below, a
 * prefix such as "> " and a Markdown fence. It also joins the lines of a signed document that was
 * cut at a fixed width. pl_input_json_check() names the damage that is left. */
void pl_input_mail(struct pl_wr *file);

struct pl_input_damage {
    const char *remedy; /* a constant clause; NULL if nothing was found */
    struct pl_input_place place;
    bool is_fatal; /* no reader takes such a file, so this is why it was refused */
};
/* Finds a missing end, a quotation, a Markdown fence or a no-break space in a file that a reader
 * has refused. JSON that is well formed has none of them. */
struct pl_input_damage pl_input_damage(struct pl_span text);

/* Appends an id or code without line ends and invisible characters, without the spaces and quotes
 * around it, and with hyphens for typographic dashes. */
void pl_input_id(struct pl_wr *out, struct pl_span text);
/* Appends the trimmed text with one space for each line end or tab and the white space after it. */
void pl_input_one_line(struct pl_wr *out, struct pl_span text);
/* If *text begins with a typographic dash, space or quote, or an invisible character, moves behind
 * that and returns its ASCII form, which may be "". Otherwise returns NULL. */
const char *pl_input_plain(struct pl_span *text);

/* ---- The word that somebody probably meant by one that is unknown ---- */

/* Set `typed`, leave the rest zero, and offer every valid word. */
struct pl_nearest {
    struct pl_span typed;
    struct pl_span best; /* empty while no word is near enough; it borrows from that word */
    size_t distance;
    char hint[96];
};

/* Keeps the word if it is the first of the nearest. It is near enough if `typed` is its beginning,
 * or differs by one slip of the fingers, or by two in a long word. Case does not count. */
void pl_nearest_offer(struct pl_nearest *n, struct pl_span word);
/* Returns " (did you mean PREFIXWORD?)" in n->hint, or "" if no word was near enough. */
const char *pl_nearest_hint(struct pl_nearest *n, const char *prefix);

/* ---- JSON ---- */

enum pl_input_kind {
    PL_INPUT_UNKNOWN = 0,
    PL_INPUT_OTHER, /* a document of Pleiad's that has no value below */
    PL_INPUT_INVITATION,
    PL_INPUT_REPLY,
    PL_INPUT_REQUEST,
    PL_INPUT_RESTORE,
    PL_INPUT_ANCHOR,
    PL_INPUT_POLICY,
    PL_INPUT_GRANT,
    PL_INPUT_PROFILE,
    PL_INPUT_DESCRIPTOR,
    PL_INPUT_PUBLIC_KEY,
    PL_INPUT_PRIVATE_KEY,
};
/* What a file claims to be. */
enum pl_input_kind pl_input_kind_of(struct pl_span text);
/* Whether the text, which need not be JSON, has the type of one of Pleiad's documents in it. */
bool pl_input_mentions_type(struct pl_span text);

/* All that a JSON file needs: pl_input_text(), pl_input_mail() and pl_input_json_check(), then
 * pl_input_values() for a policy, profile, anchor or scenario, or pl_input_canonical() for a
 * descriptor, a grant or a document whose "typ" starts with "pleiad-". An error has a fault with
 * line and column. */
PL_CHECKED pl_err pl_input_document(struct pl_wr *file, const char *path);
/* Whether it is a document that a program wrote and signed, such as a descriptor or a grant. */
bool pl_input_is_signed(struct pl_span json);
/* JSON_* unless `text`, which was read from `path`, is one JSON value; records a fault. */
PL_CHECKED pl_err pl_input_json_check(struct pl_span text, const char *path);
/* The same with the reader of pl_json_init_wide(). */
PL_CHECKED pl_err pl_input_json_check_wide(struct pl_span text, const char *path);
/* The error of pl_jcs_wide() for text that has passed one of those checks, such as a fraction, with
 * a fault at that value. */
PL_CHECKED pl_err pl_input_json_strict(struct pl_span text, const char *path);
/* Where the value at this JSON pointer is, or else its nearest ancestor. A member's place is that
 * of its value. */
struct pl_input_place pl_input_locate(struct pl_span text, const char *pointer);
/* pl_input_text() and pl_input_mail(), then the canonical form of RFC 8785 or, if there is none,
 * pl_input_compact(). It undoes reformatting. */
void pl_input_canonical(struct pl_wr *file);
/* Removes the white space between tokens, and keeps order and escapes. */
void pl_input_compact(struct pl_wr *file);

struct pl_input_refusal {
    char pointer[PL_JSON_POINTER_MAX];
    const char *cause;
};
/* Rewrites the times, durations, hours and digests of a policy, profile, anchor or scenario, and
 * adds placeholders for a policy's salt and its owner's hash. A document that needs none of this
 * keeps its bytes. TIME_FORMAT or POLICY_VALUE, with *why, for a value that is ambiguous. */
PL_CHECKED pl_err pl_input_values(struct pl_wr *file, struct pl_input_refusal *why);

#endif
