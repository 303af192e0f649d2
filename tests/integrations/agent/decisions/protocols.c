/* What the sockets for Kubernetes and PKCS#11 check before data depends on them. */
#include "rows.h"

#include "client/kv/kv.h"
#include "daemons/agent/native/native.h"

#include <unistd.h>

static const struct status_case {
    const char *name;
    const char *identity;
    uint32_t version;
    bool may_unwrap, is_healthy;
    size_t blob_bytes;
} statuses[] =
    {
        {"a key that only encrypts", "a", 1, false, false, 100},
        {"a failure is not remembered", "a", 1, false, false, 100},
        {"the largest blob", "a", 1, true, true, 1024},
        {"a larger one", "a", 1, true, false, 1025},
        {"a success is remembered", "a", 1, false, true, 100},
        {"another version", "a", 10, false, false, 100},
        {"another key with that name", "b", 1, false, false, 100},
},
  *present;

static unsigned deletions;

static pl_err answer_call(struct pl_hsm_result **out, const struct pl_hsm_call *call)
{
    static const uint8_t blob[1025];
    CHECK(pl_span_is(pl_span_of(call->options->context), "kubernetes kms v2"));
    PL_REQUIRE(call->op == PL_HSM_WRAP || present->may_unwrap, DENIED);
    *out = pl_result_new(pl_span(blob, present->blob_bytes), present->version);
    return PL_OK;
}

#define agent_call(out, client, key, call, n) answer_call(out, call)
#define agent_key_identity(key) json_string(present->identity)
#define agent_key_delete(client, key) (deletions++, PL_OK)
#include "daemons/agent/kms/kms.c"       // NOLINT(bugprone-suspicious-include)
#include "daemons/agent/native/labels.c" // NOLINT(bugprone-suspicious-include)

static struct agent_config config = {
    .rule = {{0, "*", true}}, .rules = 1, .hsm.folder = "/nonexistent", .kms_key = "aes256_gcm"};
static const struct agent agent = {.config = &config};

static struct agent_client new_manager(void)
{
    doubles_reset();
    config.rule[0].user = geteuid();
    return (struct agent_client){.agent = &agent, .user = geteuid()};
}

TEST(kubernetes_gets_a_new_key_id_only_after_a_decryption)
{
    struct agent_client c = new_manager();
    for (EACH_ROW(row, statuses)) {
        struct call call = {.client = &c, .response = pl_wr_heap(1024)};
        present = row;
        CHECK_ROW(row, (report_status(&call, NULL) == PL_OK) == row->is_healthy);
        pl_wr_free(&call.response);
        pl_hsm_result_free(call.result);
    }
}

TEST(a_key_is_deleted_only_with_its_last_label)
{
    static const char *const orders[] = {"abc", "acb", "bac", "bca", "cab", "cba"};
    static const struct agent_labels three = {.n = 3, .label = {{1, "a"}, {1, "b"}, {1, "c"}}};
    for (EACH_ROW(order, orders)) {
        const struct agent_client c = new_manager();
        struct agent_key key = {.name = "key"};
        deletions = 0;
        CHECK_OK(agent_labels_write(&agent, key.name, &three));
        for (size_t i = 0; i < 3; i++) {
            if (i > 0)
                CHECK_ERR(agent_labels_remove(&c, &key, pl_span(*order + i - 1, 1)), NAME_UNKNOWN);
            CHECK_OK(agent_labels_remove(&c, &key, pl_span(*order + i, 1)));
            CHECK_NAMED(*order, deletions == (i == 2));
        }
    }
}
