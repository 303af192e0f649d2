/* Which simulated TEE each vault of a development folder runs on. The file `tees` holds the list
 * that --tee gave at the first start; the vaults take its elements in turn. */
#include "platform/platform.h"
#include "tools/dev/dev.h"

#include <string.h>

enum { LIST_MAX = 512 };

/* Fills the TEEs of vaults 1 and up, and returns the length of the list; 0 if it is malformed. */
static unsigned parse(enum pl_sim_tee out[static TOOL_DEV_VAULTS_MAX + 1], const char *list)
{
    unsigned n = 0;
    do {
        list += strspn(list, " ");
        const size_t length = strcspn(list, ", \r\n");
        const enum pl_sim_tee tee = pl_sim_tee_parse(pl_span(list, length));
        if (tee == PL_SIM_TEES || n == TOOL_DEV_VAULTS_MAX)
            return 0;
        out[++n] = tee;
        list += length + strspn(list + length, " \r\n");
    } while (*list == ',' && *++list);
    for (unsigned i = n + 1; i <= TOOL_DEV_VAULTS_MAX; i++)
        out[i] = out[i - n];
    out[0] = out[1];
    return *list ? 0 : n;
}

pl_err tool_dev_tees_read(struct dev *d)
{
    char path[PATH_MAX];
    struct pl_wr text PL_CLEANUP(pl_wr_free) = {0};
    tool_path(path, &d->h, "tees");
    if (!tool_exists(path))
        return PL_OK;
    PL_TRY(tool_dev_about(d, path, tool_read(&text, path, LIST_MAX)));
    return tool_dev_about(d, path,
                          parse(d->tee, (const char *)text.p) ? PL_OK : PL_FAIL(TEE_UNSUPPORTED));
}

static int refuse_change(const struct dev *d)
{
    char list[LIST_MAX] = {0};
    struct pl_wr w = pl_wr_fixed(list, sizeof(list) - 1);
    for (unsigned i = 1; i <= d->n; i++) {
        pl_wr_str(&w, i > 1 ? "," : "");
        pl_wr_str(&w, pl_sim_tees[d->tee[i]].format);
    }
    return tool_usage(d->t, "the vaults in %s run on %s already; use another --dir", d->h.dir,
                      list);
}

int tool_dev_tees_choose(struct dev *d)
{
    enum pl_sim_tee wanted[TOOL_DEV_VAULTS_MAX + 1] = {0};
    char path[PATH_MAX];
    const char *list = tool_text(d->t, "tee");
    if (!list)
        return 0;
    const unsigned n = strlen(list) < LIST_MAX ? parse(wanted, list) : 0;
    if (n == 0)
        return tool_usage(d->t, "--tee takes a list of sgx, tdx, snp and nitro, such as sgx,snp");
    if (n > d->n)
        return tool_usage(d->t, "--tee names %u TEEs; give at least as many --vaults", n);
    tool_path(path, &d->h, "vault-1");
    if (tool_exists(path))
        return memcmp(wanted, d->tee, (d->n + 1) * sizeof(*wanted)) == 0 ? 0 : refuse_change(d);
    memcpy(d->tee, wanted, sizeof(wanted));
    for (unsigned i = 1; i <= n; i++)
        if (!pl_sim_tees[wanted[i]].hardware_seals)
            tool_note(
                d->t,
                "vault-%u: real %s hardware cannot seal, so only a simulated vault runs on it", i,
                pl_sim_tees[wanted[i]].format);
    tool_path(path, &d->h, "tees");
    const pl_err e = pl_file_write(path, pl_span_str(list), 0600, PL_FILE_REPLACE);
    return e == PL_OK ? 0 : tool_fail(d->t, path, e);
}
