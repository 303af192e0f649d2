/* A signer's check of the custodians' signatures in a request for a roster. */
#include "platform/platform.h"
#include "tools/custodian/custodian.h"

#include <errno.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

/* The command starts again in pleiad-secret, which could not read a pipe a second time. */
static pl_err keep_input(struct tool *t, struct pl_bytes request)
{
    static char path[32];
    struct stat st;
    if (!t->n_args || stat(t->args[0], &st) != 0 || S_ISREG(st.st_mode))
        return PL_OK;
    const int inherited = memfd_create("request", 0);
    if (inherited < 0 || write(inherited, request.p, request.n) != (ssize_t)request.n)
        return pl_file_err(errno);
    snprintf(path, sizeof(path), "/dev/fd/%d", inherited);
    t->args[0] = path;
    return PL_OK;
}

int tool_custodians_verify(struct tool *t, const struct pl_approval *request)
{
    struct tool_pgp *pgp PL_CLEANUP(tool_pgp_close) = NULL;
    if (!tool_text(t, "custodians") &&
        pl_custodian_verify_request(request, (struct pl_bytes){0}, NULL) == PL_OK)
        return -1;
    const pl_err e = keep_input(t, pl_approval_bytes(request));
    if (e != PL_OK)
        return tool_fail(t, t->args[0], e);
    const int code = tool_pgp_open(&pgp, t);
    return code >= 0 ? code : pgp->verify_request(pgp, request);
}
