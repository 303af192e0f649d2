/* pleiad secret status, derive and exec, which run inside the enclave. */
#include "tools/secret/internal.h"

#include <string.h>
#include <unistd.h>

enum { ANSWER_MS = 30000 };

static pl_err ask(struct pl_ls_reply *reply, const struct tool *t,
                  const struct pl_ls_key_request *request)
{
    const char *path = secret_option(t, "socket", PL_LS_KEY_SOCKET);
    return PL_LS_EXPLAIN(pl_ls_ask(reply, path, request, request->wait ? PL_LS_FOREVER : ANSWER_MS),
                         "%s", path);
}

static const char *text_of(const json_t *object, const char *name)
{
    const char *text = json_string_value(json_object_get(object, name));
    return text ? text : "-";
}

pl_err secret_status(struct tool *t)
{
    struct pl_ls_reply reply PL_CLEANUP(pl_ls_reply_free) = {0};
    json_t *status PL_CLEANUP(pl_ls_json_free) = NULL;
    PL_TRY(ask(&reply, t, &(struct pl_ls_key_request){.status = true}));
    if (t->json)
        return tool_json(t, pl_wr_span(&reply.bytes));
    PL_TRY(pl_ls_json_parse(&status, pl_wr_span(&reply.bytes)));
    const json_t *holders = json_object_get(status, "holders");
    json_int_t remaining = json_integer_value(json_object_get(status, "remaining"));
    tool_put(stdout, text_of(status, "state"));
    if (remaining)
        printf("; shards missing: %lld", remaining);
    putchar('\n');
    struct tool_table table =
        tool_table(4, (const char *const[]){"fingerprint", "holder", "shard", "time"});
    for (size_t i = 0; i < json_array_size(holders); i++) {
        const json_t *holder = json_array_get(holders, i);
        tool_cell(&table, text_of(holder, "fingerprint"));
        tool_cell(&table, text_of(holder, "user_id"));
        tool_cell(&table, text_of(holder, "shard"));
        tool_cell(&table, text_of(holder, "time"));
    }
    return tool_table_print(t, &table);
}

pl_err secret_derive(struct tool *t)
{
    struct pl_ls_reply reply PL_CLEANUP(pl_ls_reply_free) = {0};
    struct pl_wr out PL_CLEANUP(pl_wr_free) = pl_wr_heap(512);
    struct pl_ls_key_request request = {.wait = tool_flag(t, "wait")};
    struct pl_ls_path path;
    const char *text = tool_text(t, "path");
    PL_TRY(PL_LS_EXPLAIN(pl_ls_path_parse(&path, pl_span_str(text)), "%s", text));
    snprintf(request.path, sizeof(request.path), "%s", text);
    PL_TRY(ask(&reply, t, &request));
    if (t->json) {
        struct pl_jw j = pl_jw(&out);
        pl_jw_open(&j, '{');
        pl_jw_put_hex(&j, "key", PL_ARR(reply.node.key));
        pl_jw_put_hex(&j, "chain_code", PL_ARR(reply.node.chain_code));
        pl_jw_close(&j, '}');
    } else {
        char *hex = (char *)pl_wr_take(&out, 2 * sizeof(reply.node.key) + 1);
        PL_REQUIRE(hex, NO_MEMORY);
        pl_hex(hex, PL_ARR(reply.node.key));
        out.n--;
    }
    pl_wr_u8(&out, '\n');
    PL_TRY(pl_wr_end(&out));
    return tool_out_bytes(pl_wr_span(&out), true);
}

pl_err secret_exec(struct tool *t)
{
    static const char in_image[] = "/etc/caution/secrets";
    struct pl_ls_variables list PL_CLEANUP(pl_ls_variables_free) = {0};
    int timeout_s = (int)tool_number(t, "timeout", 0);
    const struct pl_ls_start start = {
        .environment = tool_text(t, "environment"),
        .secrets =
            secret_option(t, "secrets", access(in_image, F_OK) == 0 ? in_image : SECRETS_DIR),
        .socket = secret_option(t, "socket", PL_LS_KEY_SOCKET),
        .timeout_ms = timeout_s ? 1000 * timeout_s : PL_LS_FOREVER,
    };
    PL_TRY(pl_ls_start_load(&list, &start));
    return pl_ls_start_exec(&list, t->args);
}
