#include "client/base/ssh.h"
#include "client/use_document.h"

#include <stdio.h>
#include <string.h>

enum { MESSAGE_MAX = 512 };

bool pl_use_document_allowed(enum pl_op op)
{
    const enum pl_binds binds = pl_op_row(op)->binds;
    return binds == PL_BINDS_USE || binds == PL_BINDS_VERSION || binds == PL_BINDS_TARGET;
}

static bool is_printable(struct pl_span text)
{
    for (size_t i = 0; i < text.n; i++)
        if (text.p[i] < ' ' || text.p[i] > '~' || text.p[i] == '"' || text.p[i] == '\\')
            return false;
    return true;
}

static bool read_ssh(struct pl_sshsig *out, struct pl_span *out_hash, struct pl_span message)
{
    return pl_sshsig_read_signed(out, out_hash, message) && is_printable(out->name_space);
}

static pl_err write_lines(struct pl_jw *j, struct pl_crypto *c, const struct pl_api_use *items,
                          size_t n)
{
    pl_jw_put_open(j, "items", '[');
    for (size_t i = 0; i < n; i++) {
        char line[PL_BATCH_LINE];
        PL_TRY(pl_batch_line(c, line, &items[i]));
        pl_jw_text(j, line);
    }
    pl_jw_close(j, ']');
    return PL_OK;
}

pl_err pl_use_document_write(struct pl_wr *out, struct pl_crypto *c, enum pl_op op,
                             const struct pl_params *params, const struct pl_api_use *items,
                             size_t n)
{
    const struct pl_span message = op == PL_OP_SIGN && n == 1 ? items->data : (struct pl_span){0};
    struct pl_sshsig ssh;
    struct pl_span hash;
    struct pl_jw j = pl_jw(out);
    pl_jw_open(&j, '{');
    if (n > 1)
        PL_TRY(write_lines(&j, c, items, n));
    if (read_ssh(&ssh, &hash, message))
        pl_jw_put_b64u(&j, "message", message);
    pl_jw_put_hex(&j, "parameters_sha256", PL_ARR(params->document_sha256));
    pl_jw_put_text(&j, "summary", params->summary);
    pl_jw_close(&j, '}');
    return pl_wr_end(out);
}

pl_err pl_target_document_write(struct pl_wr *out, const struct pl_params *params)
{
    struct pl_jw j = pl_jw(out);
    pl_jw_open(&j, '{');
    pl_jw_put_hex(&j, "owner", PL_ARR(params->to_owner));
    pl_jw_put_hex(&j, "vault_id", PL_ARR(params->to_vault));
    pl_jw_close(&j, '}');
    return pl_wr_end(out);
}

static pl_err read_target(struct pl_params *out, struct pl_span document)
{
    unsigned required = 0;
    struct pl_json j;
    struct pl_span key;
    pl_json_init(&j, document);
    for (pl_json_object(&j); pl_json_key(&j, &key);) {
        if (pl_span_is(key, "owner"))
            required += pl_json_hex_exact(&j, out->to_owner, sizeof(out->to_owner));
        else if (pl_span_is(key, "vault_id"))
            required += pl_json_hex_exact(&j, out->to_vault, sizeof(out->to_vault));
        else
            pl_json_refuse(&j, PL_FAIL(JSON_UNKNOWN));
    }
    PL_REQUIRE(pl_json_end(&j) == PL_OK && required == 2, APPROVAL_FILE);
    return PL_OK;
}

/* The summary of one use starts with the hash of its data, followed by a comma. */
static pl_err describe_message(char note[static PL_USE_NOTE_SIZE], struct pl_crypto *c,
                               const char *summary, struct pl_span message)
{
    const struct pl_api_use use = {.has_data = true, .data = message};
    struct pl_params expected = {0};
    struct pl_sshsig ssh;
    struct pl_span hash;
    char hex[2 * PL_SHA512_BYTES + 1];
    PL_TRY(pl_params_of_use(c, &expected, &use, 1));
    PL_REQUIRE(strncmp(summary, expected.summary, strcspn(expected.summary, ",") + 1) == 0,
               APPROVAL_FILE);
    PL_REQUIRE(read_ssh(&ssh, &hash, message), APPROVAL_FILE);
    pl_hex(hex, hash);
    snprintf(note, PL_USE_NOTE_SIZE, "the file with SHA-%s %s, in the SSH namespace \"%.*s\"",
             ssh.sha512 ? "512" : "256", hex, (int)ssh.name_space.n,
             (const char *)ssh.name_space.p);
    return PL_OK;
}

static pl_err check_lines(struct pl_crypto *c, const struct pl_params *params, struct pl_span lines)
{
    struct pl_params expected = *params;
    struct pl_batch_list list = {.n = 0};
    struct pl_json j;
    char line[PL_BATCH_LINE];
    pl_json_init(&j, lines);
    for (pl_json_array(&j); pl_json_item(&j) && pl_json_str(&j, line, sizeof(line), 1, NULL);) {
        PL_REQUIRE(is_printable(pl_span_str(line)), APPROVAL_FILE);
        PL_TRY(pl_batch_list_add(c, &list, line));
    }
    PL_REQUIRE(pl_json_end(&j) == PL_OK, APPROVAL_FILE);
    PL_TRY(pl_batch_summarize(&expected, &list));
    PL_REQUIRE(strcmp(expected.summary, params->summary) == 0, APPROVAL_FILE);
    return PL_OK;
}

bool pl_use_document_is_joint(struct pl_span document)
{
    const struct pl_span items = pl_json_member(document, "items");
    return pl_use_line_is_joint(items.n ? items : pl_json_member(document, "summary"));
}

bool pl_use_document_unlisted(const struct pl_params *params, struct pl_span document)
{
    return pl_params_are_batch(params) && pl_json_member(document, "items").n == 0;
}

pl_err pl_use_document_read(struct pl_params *out, char note[static PL_USE_NOTE_SIZE],
                            struct pl_crypto *c, struct pl_span document)
{
    uint8_t message[MESSAGE_MAX];
    size_t message_n = 0;
    unsigned required = 0;
    struct pl_json j;
    struct pl_span key, lines = {0};
    note[0] = '\0';
    if (pl_json_member(document, "vault_id").n)
        return read_target(out, document);
    pl_json_init(&j, document);
    for (pl_json_object(&j); pl_json_key(&j, &key);) {
        if (pl_span_is(key, "items"))
            pl_json_raw(&j, &lines);
        else if (pl_span_is(key, "message"))
            pl_json_b64u(&j, message, sizeof(message), &message_n);
        else if (pl_span_is(key, "parameters_sha256"))
            required += pl_json_hex_exact(&j, out->document_sha256, sizeof(out->document_sha256));
        else if (pl_span_is(key, "summary"))
            required += pl_json_str(&j, out->summary, sizeof(out->summary), 1, NULL);
        else
            pl_json_refuse(&j, PL_FAIL(JSON_UNKNOWN));
    }
    PL_REQUIRE(pl_json_end(&j) == PL_OK && required == 2, APPROVAL_FILE);
    PL_REQUIRE(is_printable(pl_span_str(out->summary)), APPROVAL_FILE);
    if (lines.n)
        PL_TRY(check_lines(c, out, lines));
    return message_n ? describe_message(note, c, out->summary, pl_span(message, message_n)) : PL_OK;
}
