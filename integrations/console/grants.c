/* The keys that data owners own themselves (private/data_owner.h). Each decision is a new grant:
 * the console drafts it, the passkey signs it, and the console stores it and relays it to the
 * vaults.
 */
#include "integrations/console/owners.h"
#include "integrations/console/roster.h"
#include "integrations/console/vaults.h"
#include "platform/input/input.h"
#include "private/cleanup.h"
#include "private/data_owner.h"

#include <stdio.h>
#include <string.h>
#include <unistd.h>

enum {
    FILE_BYTES = 256 * 1024,
    DESCRIPTION_BYTES = 2048,
    DECISION_S = 600,
    CREATION_S = 7 * 86400
};

static pthread_mutex_t storing = PTHREAD_MUTEX_INITIALIZER;

static struct pl_bytes bytes_of(const struct pl_wr *w) { return (struct pl_bytes){w->p, w->n}; }

static struct pl_bytes result_bytes(const struct pl_hsm_result *r)
{
    struct pl_bytes b;
    b.p = pl_hsm_result_bytes(r, &b.n);
    return b;
}

/* A missing file leaves *out empty. An empty one must not pass for that. */
static pl_err read_optional(struct pl_wr *out, const char *path)
{
    const pl_err e = pl_input_read(out, path, FILE_BYTES);
    if (pl_err_code(e) == PL_E_FILE_MISSING)
        return PL_OK;
    return e == PL_OK && !out->n ? PL_FAIL(TRUNCATED) : e;
}

static pl_err read_own(struct pl_wr *out, const struct call *call, const char *suffix)
{
    char path[PATH_MAX];
    person_path(path, call, call->subject, suffix);
    return read_optional(out, path);
}

static pl_err describe(json_t **out, struct pl_bytes document, struct pl_bytes previous)
{
    struct pl_hsm_result *description = NULL;
    PL_TRY(pl_data_grant_describe(&description, document, previous));
    *out = json_of(description);
    return PL_OK;
}

/* The person's newest grant, and the template that waits for their consent. Either may be absent.
 */
struct terms {
    struct pl_wr grant_text, offer_text;
    json_t *grant, *offer;
};

static void terms_free(struct terms *t)
{
    pl_wr_free(&t->grant_text);
    pl_wr_free(&t->offer_text);
    json_decref(t->grant);
    json_decref(t->offer);
}

static pl_err read_offer(struct terms *t, const struct call *call, const char *path)
{
    json_auto_t *offer = NULL;
    PL_TRY(read_optional(&t->offer_text, path));
    if (!t->offer_text.n)
        return PL_OK;
    PL_TRY(describe(&offer, bytes_of(&t->offer_text), bytes_of(&t->grant_text)));
    const char *digest = text_of(offer, "template_sha256");
    if (strcmp(digest, text_of(t->grant, "template_sha256")) == 0)
        return PL_OK;
    PL_REQUIRE(roster_approves(call->console, digest), GRANT_TEMPLATE);
    t->offer = json_incref(offer);
    return PL_OK;
}

static void offer_path(char out[static PATH_MAX], const struct call *call, const char *suffix)
{
    (void)snprintf(out, PATH_MAX, "%s/%s%s", call->console->config->data_owners, call->subject,
                   suffix);
}

/* What the provider says about the offer. A faulty file is only logged, and gives NULL. */
static json_t *read_description(const struct call *call)
{
    struct pl_wr text PL_CLEANUP(pl_wr_free) = {0};
    char path[PATH_MAX];
    offer_path(path, call, DESCRIPTION_SUFFIX);
    pl_err e = pl_input_read(&text, path, DESCRIPTION_BYTES);
    if (e == PL_OK && !pl_utf8_ok(pl_wr_span(&text)))
        e = PL_FAIL(JSON_UTF8);
    if (e != PL_OK && pl_err_code(e) != PL_E_FILE_MISSING)
        pl_event_error("description-unusable", path, e);
    const struct pl_span words = pl_trimmed(pl_wr_span(&text));
    return e == PL_OK && words.n ? json_stringn((const char *)words.p, words.n) : NULL;
}

/* The parts of an offer that can be answered separately, and the files that record a refusal. A
 * refusal of a whole offer goes into the first file. */
static const struct part {
    const char *name, *declined;
} parts[] = {{"application", DECLINED_SUFFIX}, {"vaults", VAULTS_DECLINED_SUFFIX}};
enum { PARTS = sizeof(parts) / sizeof(*parts) };

/* NULL unless `name` is that of a part. */
static const struct part *find_part(const char *name)
{
    for (size_t i = 0; name && i < PARTS; i++)
        if (strcmp(parts[i].name, name) == 0)
            return &parts[i];
    return NULL;
}

static const char *part_named(const struct call *call)
{
    return json_string_value(json_object_get(call->json, "only"));
}

static bool is_separable(const json_t *offer)
{
    return json_is_true(json_object_get(offer, "separable"));
}

static bool has_declined_part(const struct call *call, const json_t *offer, const struct part *p)
{
    struct pl_wr digest PL_CLEANUP(pl_wr_free) = {0};
    return offer && read_own(&digest, call, p->declined) == PL_OK &&
           pl_span_is(pl_trimmed(pl_wr_span(&digest)), text_of(offer, "template_sha256"));
}

/* After one part was accepted, the other is the whole offer. */
static bool has_declined(const struct call *call, const json_t *offer)
{
    return has_declined_part(call, offer, &parts[0]) ||
           (!is_separable(offer) && has_declined_part(call, offer, &parts[1]));
}

static pl_err draft_next(struct pl_hsm_result **out, const struct terms *t, const char *state,
                         const char *only)
{
    return pl_data_grant_draft(
        out, &(struct pl_data_grant_spec){.previous = bytes_of(&t->grant_text),
                                          .state = state,
                                          .only = only,
                                          .policy = state ? (struct pl_bytes){0}
                                                          : bytes_of(&t->offer_text)});
}

/* Describes each part of a separable offer. Any other offer gives an empty array. */
static pl_err list_questions(json_t **out, const struct call *call, const struct terms *t)
{
    *out = json_array();
    for (size_t i = 0; is_separable(t->offer) && i < PARTS; i++) {
        struct pl_hsm_result *text PL_CLEANUP(pl_result_cleanup) = NULL;
        json_t *terms = NULL;
        PL_TRY(draft_next(&text, t, NULL, parts[i].name));
        PL_TRY(describe(&terms, result_bytes(text), bytes_of(&t->grant_text)));
        json_array_append_new(*out,
                              json_pack("{ss,so,sb}", "only", parts[i].name, "terms", terms,
                                        "declined", has_declined_part(call, t->offer, &parts[i])));
    }
    return PL_OK;
}

/* An unusable template does not keep an owner from freezing or deleting their key. */
static pl_err read_terms(struct terms *t, const struct call *call)
{
    char path[PATH_MAX];
    PL_TRY(read_own(&t->grant_text, call, GRANT_SUFFIX));
    if (t->grant_text.n)
        PL_TRY(describe(&t->grant, bytes_of(&t->grant_text), (struct pl_bytes){0}));
    offer_path(path, call, TEMPLATE_SUFFIX);
    const pl_err e = read_offer(t, call, path);
    if (e != PL_OK)
        pl_event_error("template-unusable", path, e);
    if (t->grant || t->offer)
        return PL_OK;
    return e == PL_OK ? PL_FAIL(NAME_UNKNOWN) : e;
}

/* Relaying may be repeated, so each visit completes a decision that a vault has missed. */
struct reply grant_deliver(const struct call *call)
{
    struct terms t PL_CLEANUP(terms_free) = {0};
    struct pl_wr descriptor PL_CLEANUP(pl_wr_free) = {0};
    json_auto_t *questions = NULL;
    size_t copies = 0;
    pl_err e = read_terms(&t, call);
    if (e == PL_OK && list_questions(&questions, call, &t) != PL_OK)
        json_array_clear(questions); /* the whole offer can still be answered */
    if (e == PL_OK)
        e = read_own(&descriptor, call, KEY_SUFFIX);
    if (e == PL_OK && descriptor.n && !t.grant) /* a new grant would be for another key */
        e = PL_FAIL(FILE_MISSING);
    if (e != PL_OK)
        return own_error(call, e);
    if (t.grant) {
        struct handle *handle PL_CLEANUP(handle_release) = handle_take(call->console);
        e = pl_data_grant_apply(handle->hsm, bytes_of(&t.grant_text), bytes_of(&descriptor),
                                &copies);
    }
    const bool created = t.grant && (descriptor.n || pl_err_code(e) != PL_E_DENIED);
    e = created ? e : PL_OK;
    if (e != PL_OK)
        pl_event(PL_LOG_WARN, "grant-undelivered", "data_owner", call->person, "key", call->subject,
                 "error", pl_error_name(e), "detail", pl_hsm_detail(), NULL);
    return reply_ok(json_pack("{sO?,sO?,sO?,sI,so?,sb,sb,ss}", "grant", t.grant, "offer", t.offer,
                              "questions", questions, "copies", (json_int_t)copies, "description",
                              t.offer ? read_description(call) : NULL, "declined",
                              has_declined(call, t.offer), "created", created, "error",
                              e == PL_OK ? "" : pl_error_name(e)));
}

static pl_err draft_first(struct pl_hsm_result **out, const struct call *call,
                          const struct terms *t)
{
    struct pl_wr passkey PL_CLEANUP(pl_wr_free) = {0};
    char path[PATH_MAX];
    person_path(path, call, call->subject, KEY_SUFFIX);
    PL_REQUIRE(access(path, F_OK) != 0, FILE_EXISTS);
    person_path(path, call, "passkey.json", "");
    PL_TRY(pl_input_read(&passkey, path, FILE_BYTES));
    return pl_data_grant_draft(out, &(struct pl_data_grant_spec){.policy = bytes_of(&t->offer_text),
                                                                 .owner = bytes_of(&passkey),
                                                                 .name = call->subject,
                                                                 .life_s = CREATION_S});
}

static struct reply refuse_changed(void)
{
    return reply_refuse(409, "DECISION",
                        "This key or its offer has changed. Reload the page, and choose again.");
}

static bool names_offer(const struct call *call, const struct terms *t)
{
    if (json_object_get(call->json, "only") &&
        !(find_part(part_named(call)) && is_separable(t->offer)))
        return false;
    return json_equal(json_object_get(call->json, "template"),
                      json_object_get(t->offer, "template_sha256"));
}

/* The body has the digest of the `template` that the page has shown, and may name `only` one part.
 * Nothing is signed, and the offer can still be accepted. */
struct reply grant_decline(const struct call *call)
{
    struct terms t PL_CLEANUP(terms_free) = {0};
    char path[PATH_MAX];
    pl_err e = read_terms(&t, call);
    if (e != PL_OK)
        return own_error(call, e);
    if (!names_offer(call, &t))
        return refuse_changed();
    const struct part *part = find_part(part_named(call));
    person_path(path, call, call->subject, part ? part->declined : DECLINED_SUFFIX);
    e = pl_file_write(path, pl_span_str(text_of(t.offer, "template_sha256")), 0644,
                      PL_FILE_REPLACE);
    if (e != PL_OK)
        return own_error(call, e);
    pl_event(PL_LOG_INFO, "decision", "data_owner", call->person, "key", call->subject, "answer",
             "decline", NULL);
    return grant_deliver(call);
}

/* The body has a `state`, or else it is as for a refusal. */
struct reply grant_begin(const struct call *call)
{
    struct terms t PL_CLEANUP(terms_free) = {0};
    struct pl_hsm_result *text PL_CLEANUP(pl_result_cleanup) = NULL;
    const char *state = json_string_value(json_object_get(call->json, "state"));
    json_t *description = NULL;
    char previous[ID_SIZE];
    pl_err e = read_terms(&t, call);
    if (e != PL_OK)
        return own_error(call, e);
    if (state ? !t.grant : !names_offer(call, &t))
        return refuse_changed();
    e = t.grant ? draft_next(&text, &t, state, part_named(call)) : draft_first(&text, call, &t);
    if (e == PL_OK)
        e = describe(&description, result_bytes(text), (struct pl_bytes){0});
    if (e != PL_OK)
        return own_error(call, e);
    console_digest(previous, pl_wr_span(&t.grant_text));
    keep_pending(call, json_pack("{ss,ss?,ss,ss,ss,sI}", "grant", call->subject, "only",
                                 part_named(call), "draft", result_bytes(text).p, "previous",
                                 previous, "answer", state ? state : "consent", "expires",
                                 (json_int_t)console_now() + DECISION_S));
    return reply_ok(description);
}

/* GRANT_OUTDATED unless the file is still the one that the draft follows. */
static pl_err store(const struct call *call, struct pl_bytes grant, const char *previous)
{
    struct pl_wr present PL_CLEANUP(pl_wr_free) = {0};
    char path[PATH_MAX], digest[ID_SIZE];
    person_path(path, call, call->subject, GRANT_SUFFIX);
    PL_TRY(read_optional(&present, path));
    console_digest(digest, pl_wr_span(&present));
    PL_REQUIRE(strcmp(digest, previous) == 0, GRANT_OUTDATED);
    return pl_file_write(path, pl_span(grant.p, grant.n), 0644, PL_FILE_REPLACE);
}

/* `only` is NULL if the whole offer was accepted. */
static void forget_refusal(const struct call *call, const struct part *only)
{
    char path[PATH_MAX];
    for (size_t i = 0; i < PARTS; i++) {
        person_path(path, call, call->subject, parts[i].declined);
        if (!only || only == &parts[i])
            (void)unlink(path); /* there usually is none */
    }
}

/* The grant is stored first, so that no vault has a serial that the next draft would repeat. */
struct reply grant_finish(const struct call *call)
{
    struct pl_hsm_result *grant PL_CLEANUP(pl_result_cleanup) = NULL;
    struct assertion assertion;
    if (!assertion_read(&assertion, call->json))
        return reply_refuse(400, "ASSERTION", "The passkey's answer is not in base64url.");
    json_auto_t *decision = take_pending(call);
    const char *text = text_of(decision, "draft");
    if (strcmp(text_of(decision, "grant"), call->subject) != 0)
        return reply_refuse(409, "DECISION", "No decision on this key has begun. Choose again.");
    pl_err e =
        pl_data_grant_add_passkey(&grant, (struct pl_bytes){text, strlen(text)}, &assertion.parts);
    if (e != PL_OK)
        return reply_error(e, "");
    pthread_mutex_lock(&storing);
    e = store(call, result_bytes(grant), text_of(decision, "previous"));
    pthread_mutex_unlock(&storing);
    if (e != PL_OK)
        return pl_err_code(e) == PL_E_GRANT_OUTDATED ? refuse_changed() : own_error(call, e);
    if (strcmp(text_of(decision, "answer"), "consent") == 0)
        forget_refusal(call, find_part(text_of(decision, "only")));
    pl_event(PL_LOG_INFO, "decision", "data_owner", call->person, "key", call->subject, "answer",
             text_of(decision, "answer"), NULL);
    return grant_deliver(call);
}
