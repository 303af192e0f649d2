/* Messages of the ssh-agent protocol and of the agent's own, and certificate files. */
#include "fuzz.h"

#include "daemons/agent/ssh/ssh.h"

#include <string.h>

/* What is read must be written as the same bytes. */
static void native(struct pl_span in)
{
    struct pl_wr request PL_CLEANUP(pl_wr_free) = pl_wr_heap(in.n + 4);
    struct pl_wr response PL_CLEANUP(pl_wr_free) = pl_wr_heap(in.n + 4);
    struct pl_wr listing PL_CLEANUP(pl_wr_free) = pl_wr_heap(in.n + 4);
    struct pl_agent_request asked;
    struct pl_agent_response answered;
    struct pl_agent_key key;
    struct pl_rd r = pl_rd(in);
    char name[PL_HSM_NAME_MAX + 1];
    uint8_t digest[PL_SHA384_BYTES];
    if (pl_agent_request_read(&asked, in) == PL_OK) {
        pl_agent_request_write(&request, &asked);
        FUZZ_CHECK(pl_span_eq(pl_span_sub(pl_wr_span(&request), 4, in.n), in));
        if (agent_name_read(name, asked.name) == PL_OK)
            FUZZ_CHECK(strlen(name) == asked.name.n && !strchr(name, '/'));
        if (agent_ecdsa_digest(digest, sizeof(digest), asked.data) == PL_OK)
            FUZZ_CHECK(memchr(digest, asked.data.p[0], sizeof(digest)));
    }
    if (pl_agent_response_read(&answered, in) == PL_OK) {
        pl_agent_response_write(&response, &answered);
        FUZZ_CHECK(pl_span_eq(pl_span_sub(pl_wr_span(&response), 4, in.n), in));
    }
    while (pl_agent_key_read(&key, &r))
        pl_agent_key_write(&listing, &key);
    FUZZ_CHECK(r.bad || pl_span_eq(pl_wr_span(&listing), in));
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    const struct pl_span in = pl_span(data, size);
    struct pl_wr chain PL_CLEANUP(pl_wr_free) = pl_wr_heap(size + 4);
    struct pl_wr file PL_CLEANUP(pl_wr_free) = pl_wr_heap(4 * size + 256);
    struct pl_wr plain PL_CLEANUP(pl_wr_free) = pl_wr_heap(size + 16);
    struct agent_ssh_request ssh;
    struct agent_labels labels;
    native(in);
    if (agent_ssh_read(&ssh, in) == PL_OK && ssh.kind == AGENT_SSH_SIGN)
        FUZZ_CHECK(ssh.key.n + ssh.data.n + 13 == size);
    agent_ssh_plain_key(&plain, in);
    FUZZ_CHECK(!plain.bad);
    if (agent_labels_parse(&labels, in) == PL_OK)
        FUZZ_CHECK(labels.n > 0 && labels.label[labels.n - 1].n <= PL_AGENT_LABEL_MAX);
    pl_wr_bytes(&file, in);
    if (agent_certificates_parse(&chain, &file) == PL_OK)
        FUZZ_CHECK(!chain.bad && (chain.n > 0 || size == 0));
    return 0;
}
