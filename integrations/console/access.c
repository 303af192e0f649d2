/* Who may use the console. Requesters share one token. A person opens a one-time link, which the
 * page exchanges for a session. Links and sessions are stored under the SHA-256 of their secret. */
#include "integrations/console/internal.h"
#include "platform/input/input.h"

#include <qrencode.h>
#include <stdio.h>
#include <string.h>

enum {
    INVITATION_S = 24 * 3600,
    SESSION_S = 30 * 24 * 3600,
    TOKEN_MIN = 32,
    TOKEN_MAX = 256,
};

static pl_err new_secret(char out[static SECRET_SIZE])
{
    uint8_t bytes[32];
    PL_TRY(pl_entropy(bytes, sizeof(bytes)));
    pl_b64u(out, PL_ARR(bytes));
    pl_wipe(bytes, sizeof(bytes));
    return PL_OK;
}

static const char *const role_names[] = {[ROLE_DATA_OWNER] = "data-owner",
                                         [ROLE_APPROVER] = "approver",
                                         [ROLE_ADMINISTRATOR] = "administrator"};

static enum role role_named(const char *name)
{
    for (enum role role = ROLE_DATA_OWNER; role <= ROLE_ADMINISTRATOR; role++)
        if (strcmp(name, role_names[role]) == 0)
            return role;
    return ROLE_NONE;
}

/* A data owner's name selects their directory, and an approver's the passkeys that they may
 * register. Only an administrator needs none. */
static bool fits_role(const char *name, const char *role)
{
    return console_is_person(name) || (!*name && role_named(role) == ROLE_ADMINISTRATOR);
}

static bool is_current(const json_t *record)
{
    return json_integer_value(json_object_get(record, "expires")) > console_now();
}

static void prune(const struct console *c, const char *kind, bool all)
{
    json_auto_t *records = record_list(c, kind);
    const char *name;
    json_t *record;
    json_object_foreach(records, name, record)
    {
        if (all || !is_current(record))
            record_remove(c, kind, name);
    }
}

void access_end_all(const struct console *c)
{
    prune(c, "invitations", true);
    prune(c, "sessions", true);
}

static pl_err read_token(struct console *c, const char *path)
{
    struct pl_wr token PL_CLEANUP(pl_wr_free) = {0};
    char secret[SECRET_SIZE];
    PL_TRY(new_secret(secret));
    const pl_err e = pl_file_write(path, pl_span_str(secret), 0600, PL_FILE_NEW);
    if (pl_err_code(e) != PL_E_FILE_EXISTS)
        PL_TRY(e);
    PL_TRY(pl_input_read_token(&token, path, TOKEN_MAX));
    PL_REQUIRE(token.n >= TOKEN_MIN, TRUNCATED);
    console_digest(c->token_id, pl_wr_span(&token));
    return PL_OK;
}

pl_err access_start(struct console *c)
{
    char path[PATH_MAX];
    snprintf(path, sizeof(path), "%s/token", c->state);
    return pl_hsm_explain(read_token(c, path), "%s; remove it to get a new token", path);
}

enum role access_role(char out_person[static PERSON_SIZE], const struct console *c,
                      const char *secret)
{
    char id[ID_SIZE];
    out_person[0] = '\0';
    if (!*secret)
        return ROLE_NONE;
    console_digest(id, pl_span_str(secret));
    if (pl_ct_eq((const uint8_t *)id, (const uint8_t *)c->token_id, ID_SIZE))
        return ROLE_REQUESTER;
    json_auto_t *session = record_read(c, "sessions", id);
    const char *name = text_of(session, "name"), *role = text_of(session, "role");
    if (!is_current(session) || !fits_role(name, role))
        return ROLE_NONE;
    snprintf(out_person, PERSON_SIZE, "%s", name);
    return role_named(role);
}

json_t *access_inviter(const struct console *c, const char *secret)
{
    char id[ID_SIZE];
    console_digest(id, pl_span_str(secret));
    json_auto_t *session = record_read(c, "sessions", id);
    return json_incref(json_object_get(session, "invited_by"));
}

/* `record` has the person's `role`, `name` and `invited_by`. */
static pl_err issue(char out[static SECRET_SIZE], const struct console *c, const char *kind,
                    json_t *record, int64_t life_s)
{
    char id[ID_SIZE];
    PL_REQUIRE(json_object_set_new(record, "expires", json_integer(console_now() + life_s)) == 0,
               NO_MEMORY);
    prune(c, kind, false);
    PL_TRY(new_secret(out));
    console_digest(id, pl_span_str(out));
    return record_write(c, kind, id, record);
}

/* The secret is in the fragment, which browsers send neither to a proxy nor as a referrer. */
pl_err access_invite(char out_link[static LINK_SIZE], const struct console *c, const char *role,
                     const char *name, const char *inviter)
{
    char secret[SECRET_SIZE];
    if (!fits_role(name, role))
        return pl_hsm_explain(PL_FAIL(CALL_ARGUMENT),
                              "the person needs a name of at most %d lower-case letters, digits, "
                              "hyphens and underscores",
                              PERSON_SIZE - 1);
    json_auto_t *record =
        json_pack("{ss,ss,ss}", "role", role, "name", name, "invited_by", inviter);
    PL_TRY(issue(secret, c, "invitations", record, INVITATION_S));
    snprintf(out_link, LINK_SIZE, "%s/#/enter/%s", c->url, secret);
    return PL_OK;
}

struct reply session_create(const struct call *call)
{
    char id[ID_SIZE], secret[SECRET_SIZE];
    console_digest(id, pl_span_str(text_of(call->json, "invitation")));
    json_auto_t *invitation = record_read(call->console, "invitations", id);
    /* Of two that arrive at once, only one removes the file. */
    if (!is_current(invitation) || !record_remove(call->console, "invitations", id))
        return reply_refuse(403, "LINK_USED",
                            "This link has been used or has expired. Ask for a new one.");
    const pl_err e = issue(secret, call->console, "sessions", invitation, SESSION_S);
    if (e != PL_OK)
        return reply_error(e, "");
    pl_event(PL_LOG_INFO, "signed-in", "role", text_of(invitation, "role"), "name",
             text_of(invitation, "name"), NULL);
    return reply_ok(json_pack("{ss}", "session", secret));
}

struct reply session_show(const struct call *call)
{
    return reply_ok(json_pack("{ss,ss,sb,sb,sb}", "role", role_names[call->role], "name",
                              call->person, "team", call->console->roster != NULL, "data_owners",
                              call->console->config->data_owners != NULL, "owner",
                              call->console->config->hsm.as_owner));
}

struct reply session_end(const struct call *call)
{
    char id[ID_SIZE];
    console_digest(id, pl_span_str(call->secret));
    record_remove(call->console, "sessions", id);
    return reply_ok(json_object());
}

/* One string for each row, with "1" for a dark module. */
static json_t *qr_rows(const char *text)
{
    json_t *rows = json_array();
    QRcode *code = QRcode_encodeString8bit(text, 0, QR_ECLEVEL_L);
    const size_t width = code ? (size_t)code->width : 0;
    for (size_t y = 0; y < width; y++) {
        unsigned char *row = code->data + y * width;
        for (size_t x = 0; x < width; x++)
            row[x] = row[x] & 1 ? '1' : '0';
        json_array_append_new(rows, json_stringn((const char *)row, width));
    }
    QRcode_free(code);
    return rows;
}

struct reply invitation_create(const struct call *call)
{
    char link[LINK_SIZE];
    const char *role = text_of(call->json, "role");
    if (role_named(role) == ROLE_NONE)
        return reply_refuse(400, "ROLE", "The role must be data-owner, approver or administrator.");
    const char *name = text_of(call->json, "name");
    const char *inviter = *call->person ? call->person : "an unnamed administrator";
    const pl_err e = access_invite(link, call->console, role, name, inviter);
    if (e != PL_OK)
        return reply_error(e, pl_hsm_detail());
    pl_event(PL_LOG_INFO, "invited", "role", role, "name", name, "by", inviter, NULL);
    return reply_ok(json_pack("{ss,so}", "link", link, "qr", qr_rows(link)));
}
