#include "base/message.h"
#include "base/span.h"

#include <string.h>

/* What a detail that states a cause does to the error's own text. */
enum use {
    ADDS = 0,       /* it follows the error's cause */
    REPLACES_CAUSE, /* that cause only names a category */
    REPLACES_ALL,   /* and that remedy only refers to the manual */
    MAY_REPLACE,    /* it stands alone if it has a remedy */
};

static const enum use uses[PL_E_COUNT] = {
    [PL_E_CALL_ARGUMENT] = REPLACES_ALL,     [PL_E_INPUT_SIZE] = REPLACES_ALL,
    [PL_E_DESCRIPTOR_KIND] = REPLACES_CAUSE, [PL_E_IMPORT_KEY_TYPE] = REPLACES_CAUSE,
    [PL_E_POLICY_NAME] = REPLACES_CAUSE,     [PL_E_RESTORE_LOST] = REPLACES_CAUSE,
    [PL_E_STATE] = REPLACES_CAUSE,           [PL_E_TEAM_FOLDER] = REPLACES_CAUSE,
    [PL_E_TEAM_ROLE] = REPLACES_CAUSE,       [PL_E_DESCRIPTOR_BUSY] = MAY_REPLACE,
    [PL_E_DEV_NONE] = MAY_REPLACE,           [PL_E_JSON_TYPE] = MAY_REPLACE,
    [PL_E_NAME_UNKNOWN] = MAY_REPLACE,       [PL_E_NET_CLOSED] = MAY_REPLACE,
    [PL_E_NET_CONNECT] = MAY_REPLACE,        [PL_E_NET_CONNECT_TIME] = MAY_REPLACE,
    [PL_E_NET_DEADLINE] = MAY_REPLACE,       [PL_E_OUTCOME_UNKNOWN] = MAY_REPLACE,
    [PL_E_RECOVER_FEW] = MAY_REPLACE,        [PL_E_REPLICA_FEW] = MAY_REPLACE,
    [PL_E_SPLIT_FEW] = MAY_REPLACE,          [PL_E_VAULT_LIST_NONE] = MAY_REPLACE,
    [PL_E_WITNESSES_AWAITED] = MAY_REPLACE,  [PL_E_WITNESSES_AWAY] = MAY_REPLACE,
    [PL_E_BACKUP_PARTIAL] = MAY_REPLACE,     [PL_E_GNUPG] = MAY_REPLACE,
    [PL_E_KEY_THRESHOLD] = MAY_REPLACE,      [PL_E_THRESHOLD_TYPE] = MAY_REPLACE,
    [PL_E_RECORD_FEW] = MAY_REPLACE,         [PL_E_TEAM_CHANGE] = REPLACES_CAUSE,
    [PL_E_TEAM_CONSENT] = MAY_REPLACE,       [PL_E_CREATE_DENIED] = MAY_REPLACE,
    [PL_E_ROSTER_FORK] = MAY_REPLACE,        [PL_E_HOME_OTHERS] = MAY_REPLACE,
    [PL_E_RECORD_ALTERED] = MAY_REPLACE,
};

/* The offset of the first `mark` in `s`, or s.n. */
static size_t find(struct pl_span s, const char *mark)
{
    const size_t n = strlen(mark);
    for (size_t at = 0; at + n <= s.n; at++)
        if (memcmp(s.p + at, mark, n) == 0)
            return at;
    return s.n;
}

static bool has(struct pl_span s, const char *mark) { return find(s, mark) < s.n; }
static bool starts(struct pl_span s, const char *mark) { return s.n > 0 && find(s, mark) == 0; }
static struct pl_span from(struct pl_span s, size_t at) { return pl_span(s.p + at, s.n - at); }

/* Appends as much as fits. */
static void put(struct pl_wr *w, struct pl_span s)
{
    const size_t room = w->cap - w->n;
    pl_wr_bytes(w, pl_span(s.p, s.n < room ? s.n : room));
}

static void say(struct pl_wr *w, const char *text) { put(w, pl_span_str(text)); }

static void say_number(struct pl_wr *w, size_t n)
{
    char digits[20];
    size_t at = sizeof(digits);
    do
        digits[--at] = (char)('0' + n % 10);
    while (n /= 10);
    put(w, pl_span(digits + at, sizeof(digits) - at));
}

/* ---- Messages -------------------------------------------------------------------------------- */

struct detail {
    struct pl_span words, vault, request;
};

static struct detail split(struct pl_span s)
{
    static const char request[] = "; request id ";
    const size_t endpoint = strlen("vault 01234567 ");
    if (!starts(s, "vault ") || s.n <= endpoint || s.p[endpoint - 1] != ' ')
        return (struct detail){.words = s};
    const size_t end = find(s, request), colon = find(pl_span(s.p, end), ": ");
    if (has(pl_span(s.p + endpoint, colon > endpoint ? colon - endpoint : 0), " "))
        return (struct detail){.words = s};
    return (struct detail){
        .vault = pl_span(s.p, colon),
        .words = from(pl_span(s.p, end), colon < end ? colon + strlen(": ") : end),
        .request = from(s, end < s.n ? end + strlen(request) : end),
    };
}

/* A place with its own cause says everything. Only POLICY_MIGRATES has a remedy to add. */
static void put_at_place(struct pl_wr *w, enum pl_code code, struct pl_span words)
{
    const struct pl_span text = pl_span_str(pl_code_text(code));
    const size_t remedy = find(text, "; ");
    const bool has_cause = has(words, ": ");
    if (!has_cause)
        put(w, pl_span(text.p, remedy));
    if (has_cause || has(words, "/")) {
        say(w, has_cause ? "" : " ");
        put(w, words);
    }
    if (!has_cause || code == PL_E_POLICY_MIGRATES)
        put(w, from(text, remedy));
}

static void put_joined(struct pl_wr *w, enum pl_code code, struct pl_span words)
{
    const struct pl_span text = pl_span_str(pl_code_text(code));
    const size_t remedy = find(text, "; ");
    const bool has_remedy = has(words, "; ");
    enum use use = (unsigned)code < PL_E_COUNT && has(words, " ") ? uses[code] : ADDS;
    if (use == MAY_REPLACE && !has_remedy)
        use = ADDS;
    if (use == ADDS) {
        put(w, pl_span(text.p, remedy));
        say(w, words.n ? ": " : "");
    }
    put(w, words);
    if (!has_remedy && use != REPLACES_ALL)
        put(w, from(text, remedy));
}

/* A client checks types and fields before it sends them, so the usual remedy would not help. */
static bool is_unknown_to_vault(enum pl_code code, const struct detail *d)
{
    return d->vault.n && (code == PL_E_KEY_TYPE || code == PL_E_JSON_UNKNOWN);
}

/* A successor that lacks a key answers DENIED. Callers rely on that code, but once the client has
 * found that the key is lost, the word would mislead a person. */
static bool is_loss(enum pl_code code, const struct detail *d)
{
    return code == PL_E_DENIED && (has(d->words, " was lost") || has(d->words, " were lost"));
}

void pl_message(char *out, size_t size, enum pl_code code, const char *detail)
{
    PL_ASSERT(size > 0);
    struct pl_wr w = pl_wr_fixed(out, size - 1);
    const struct detail d = split(pl_span_str(detail));
    if (is_unknown_to_vault(code, &d)) {
        say(&w, "the vault's build does not know ");
        say(&w, code == PL_E_KEY_TYPE ? "this type of key" : "a field of the request");
        say(&w, d.words.n ? ": " : "");
        put(&w, d.words);
        say(&w, "; update the vault, or do without this feature");
    } else if (starts(d.words, "at /") || starts(d.words, "at the document"))
        put_at_place(&w, code, d.words);
    else if (is_loss(code, &d))
        put(&w, d.words);
    else
        put_joined(&w, code, d.words);
    if (code == PL_E_DENIED && !d.words.n && d.request.n)
        say(&w, ": a vault gives no reason to a caller that the key's policy does not name; the "
                "key's owner can see why with `pleiad policy explain --refused ID --key KEY`");
    if (d.vault.n) {
        say(&w, " (");
        put(&w, d.vault);
        say(&w, d.request.n ? ", request id " : "");
        put(&w, d.request);
        say(&w, ")");
    }
    out[w.n] = '\0';
}

void pl_vault_message(char *out, size_t size, enum pl_code code, const char *detail,
                      const char *request_id)
{
    PL_ASSERT(size > 0);
    if (code != PL_E_DENIED || *detail || !*request_id) {
        pl_message(out, size, code, detail);
        return;
    }
    struct pl_wr w = pl_wr_fixed(out, size - 1);
    say(&w, "denied; the key's owner can see why with pleiad policy explain --refused ");
    say(&w, request_id);
    say(&w, " --key KEY");
    out[w.n] = '\0';
}

/* ---- Parts of a detail ----------------------------------------------------------------------- */

bool pl_detail_names_vault(const char *detail) { return starts(pl_span_str(detail), "vault "); }
bool pl_detail_has_remedy(const char *detail) { return has(pl_span_str(detail), "; "); }
bool pl_detail_is_about_policy(const char *detail) { return starts(pl_span_str(detail), "policy"); }

size_t pl_detail_before_request_id(const char *detail)
{
    return find(pl_span_str(detail), "; request id ");
}

struct pl_span pl_detail_pointer(const char *detail)
{
    struct pl_span s = pl_span_str(detail);
    const size_t at = find(s, "at /");
    if (!starts(s, "/"))
        s = from(s, at < s.n ? at + strlen("at ") : s.n);
    const size_t colon = find(s, ":"), space = find(s, " ");
    return pl_span(s.p, colon < space ? colon : space);
}

const char *pl_detail_key_placeholder(const char *detail)
{
    const struct pl_span s = pl_span_str(detail);
    const size_t at = find(s, "--key KEY");
    return at < s.n ? detail + at + strlen("--key ") : NULL;
}

/* ---- Outages --------------------------------------------------------------------------------- */

bool pl_code_is_silence(enum pl_code code)
{
    return code == PL_E_NET_CONNECT || code == PL_E_NET_CONNECT_TIME || code == PL_E_NET_CLOSED ||
           code == PL_E_NET_DEADLINE;
}

void pl_outage_add(struct pl_outage *o, const char *endpoint, enum pl_code code)
{
    o->vaults++;
    o->unwitnessed += code == PL_E_WITNESSES_AWAY || code == PL_E_WITNESSES_AWAITED;
    o->unconfirmed += code == PL_E_OUTCOME_UNKNOWN;
    if (!pl_code_is_silence(code))
        return;
    o->silent++;
    const size_t n = strlen(o->endpoints);
    if (n + strlen(", ") + strlen(endpoint) >= sizeof(o->endpoints))
        return;
    struct pl_wr w = pl_wr_fixed(o->endpoints + n, sizeof(o->endpoints) - n);
    say(&w, o->named++ ? ", " : "");
    say(&w, endpoint);
    pl_wr_u8(&w, 0);
}

bool pl_outage_detail(char out[static PL_OUTAGE_SIZE], const struct pl_outage *o)
{
    const size_t answering = o->vaults - o->silent;
    if (o->vaults < 2 || o->silent == 0 || o->unwitnessed + o->unconfirmed < answering)
        return false;
    struct pl_wr w = pl_wr_fixed(out, PL_OUTAGE_SIZE - 1);
    if (answering == 0) {
        say(&w, "none of the ");
        say_number(&w, o->vaults);
        say(&w, " vaults answers");
    } else {
        say(&w, o->unwitnessed ? "the vaults have" : "the vaults seem to have");
        say(&w, " lost their quorum, with only ");
        say_number(&w, answering);
        say(&w, " of ");
        say_number(&w, o->vaults);
        say(&w, " answering");
    }
    say(&w, "; start ");
    say(&w, o->endpoints);
    say(&w, o->named == o->silent ? "" : o->named ? " and the others" : "those that are down");
    say(&w, ", or check the network");
    out[w.n] = '\0';
    return true;
}
