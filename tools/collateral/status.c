/* What a collateral folder holds, and until when it is valid. */
#include "tools/collateral/collateral.h"

#include "platform/platform.h"

#include <string.h>

enum { JSON_MAX = 1024 * 1024, ROWS_MAX = PL_TRUST_FOLDERS + AMD_PRODUCTS };

struct row {
    enum pl_tee tee;
    char family[16];
    const char *ca;      /* Intel only */
    uint32_t evaluation; /* Intel only */
    struct pl_period valid;
    const char *state;
};

struct rows {
    size_t n, vceks;
    struct row row[ROWS_MAX];
};

static const char valid[] = "valid";

static const char *state_of(struct pl_period p, int64_t now_s, int64_t margin_s)
{
    if (now_s > p.to_s)
        return "expired";
    if (now_s < p.from_s)
        return "not yet valid";
    return now_s + margin_s > p.to_s ? "expiring" : valid;
}

static void add_intel(struct rows *out, const struct collateral_job *j)
{
    for (size_t i = 0; i < j->stored->n; i++) {
        const struct pl_collateral *c = pl_trust_entry_collateral(j->stored->read[i]);
        const struct pl_collateral_info info = pl_collateral_info(c);
        struct row *r = &out->row[out->n++];
        *r = (struct row){.tee = info.tee,
                          .ca = info.platform_ca ? "platform" : "processor",
                          .evaluation = info.numbers.tcb_eval,
                          .valid = pl_collateral_period(c)};
        memcpy(r->family, info.family, sizeof(r->family));
        if (pl_collateral_disowned(c, j->stored->lists))
            r->state = "signer revoked";
    }
}

/* AMD's certificates last for years. The CRL is what needs renewing. */
static pl_err add_amd(struct rows *out, struct collateral_job *j, const char *product)
{
    struct pl_wr crl PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_CRL_MAX);
    char name[32];
    snprintf(name, sizeof(name), "snp-%s/crl.der", product);
    PL_TRY(collateral_path(j->failed, j->dir, name));
    if (!tool_exists(j->failed))
        return PL_OK;
    PL_TRY(pl_file_read(&crl, j->failed, PL_CRL_MAX));
    pl_collateral_normalise(&crl, name);
    struct row *r = &out->row[out->n++];
    *r = (struct row){.tee = PL_TEE_SNP};
    snprintf(r->family, sizeof(r->family), "%s", product);
    return pl_root_crl_period(j->crypto, &r->valid, &j->amd.roots, PL_TEE_SNP, pl_wr_span(&crl));
}

static pl_err print_json(const struct tool *t, const struct rows *rows)
{
    struct pl_wr out PL_CLEANUP(pl_wr_free) = pl_wr_heap(JSON_MAX);
    struct pl_jw w = pl_jw(&out);
    pl_jw_open(&w, '{');
    pl_jw_put_open(&w, "collateral", '[');
    for (const struct row *r = rows->row; r < rows->row + rows->n; r++) {
        pl_jw_open(&w, '{');
        pl_jw_put_text(&w, "tee", pl_tee_text(r->tee));
        pl_jw_put_text(&w, "family", r->family);
        if (r->ca) {
            pl_jw_put_text(&w, "ca", r->ca);
            pl_jw_put_u64(&w, "tcb_evaluation_data_number", r->evaluation);
        }
        pl_jw_put_time(&w, "valid_from", r->valid.from_s);
        pl_jw_put_time(&w, "valid_to", r->valid.to_s);
        pl_jw_put_time(&w, "warning_from", pl_trust_warning(r->tee, r->valid.to_s));
        pl_jw_put_text(&w, "state", r->state);
        pl_jw_close(&w, '}');
    }
    pl_jw_close(&w, ']');
    pl_jw_put_u64(&w, "vceks", rows->vceks);
    pl_jw_close(&w, '}');
    PL_TRY(pl_wr_end(&out));
    return tool_json(t, pl_wr_span(&out));
}

static pl_err print_table(const struct tool *t, const struct rows *rows)
{
    struct tool_table tab = tool_table(
        6, (const char *const[]){"tee", "family", "ca", "evaluation", "valid until", "state"});
    char until[PL_TIME_LEN + 1];
    for (const struct row *r = rows->row; r < rows->row + rows->n; r++) {
        tool_cell(&tab, pl_tee_text(r->tee));
        tool_cell(&tab, r->family);
        tool_cell(&tab, r->ca ? r->ca : "-");
        if (r->ca)
            tool_cellf(&tab, "%u", r->evaluation);
        else
            tool_cell(&tab, "-");
        pl_time_format(until, r->valid.to_s);
        tool_cell(&tab, until);
        tool_cell(&tab, r->state);
    }
    PL_TRY(tool_table_print(t, &tab));
    if (rows->vceks > 0)
        printf("VCEK certificates: %zu\n", rows->vceks);
    return PL_OK;
}

int collateral_status(struct collateral_job *j, int64_t margin_s)
{
    struct rows rows = {0};
    bool all_valid = true;
    add_intel(&rows, j);
    for (size_t i = 0; i < AMD_PRODUCTS; i++) {
        const pl_err e = add_amd(&rows, j, amd_products[i]);
        if (e != PL_OK)
            return tool_fail(j->t, j->failed, e);
    }
    for (size_t i = 0; i < j->stored->endorsements; i++)
        rows.vceks += strcmp(j->stored->endorsement[i].name, "vcek.pem") == 0;
    for (struct row *r = rows.row; r < rows.row + rows.n; r++) {
        r->state = r->state ? r->state : state_of(r->valid, j->now_s, margin_s);
        all_valid &= r->state == valid;
    }
    const pl_err e = j->t->json ? print_json(j->t, &rows) : print_table(j->t, &rows);
    if (e != PL_OK)
        return tool_fail(j->t, "standard output", e);
    return all_valid ? TOOL_DONE : TOOL_REFUSED;
}
