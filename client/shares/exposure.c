#include "client/shares/exposure.h"
#include "client/split.h"

static unsigned recorded_provider(const struct pl_hosts *hosts, const uint8_t *vault_id)
{
    const struct pl_host *host = pl_hosts_find(hosts, vault_id);
    return host ? 1U << host->provider : 0;
}

void pl_exposure_of(struct pl_exposure *out, const struct pl_hosts *hosts,
                    const struct pl_descriptor *d)
{
    *out = (struct pl_exposure){.k = d->m.k};
    for (; out->n < d->m.vaults.n && out->n < PL_VAULTS_MAX; out->n++)
        out->had[out->n] = recorded_provider(hosts, d->origin[out->n].vault_id) |
                           recorded_provider(hosts, d->m.vaults.v[out->n].vault_id);
}

pl_err pl_exposure_read(struct pl_exposure *out, struct pl_hsm *hsm, const struct pl_descriptor *d)
{
    struct pl_hosts hosts;
    PL_TRY(pl_hosts_read(&hosts, hsm));
    pl_exposure_of(out, &hosts, d);
    return PL_OK;
}

void pl_exposure_add(struct pl_exposure *x, size_t entry, const char *vendor)
{
    if (vendor && entry < x->n)
        x->had[entry] |= 1U << pl_provider_parse(pl_span_str(vendor));
}

bool pl_exposure_has(const struct pl_exposure *x, size_t entry, const char *vendor)
{
    return entry < x->n && (x->had[entry] >> pl_provider_parse(pl_span_str(vendor)) & 1);
}

static size_t count_entries(const struct pl_exposure *x, enum pl_provider provider)
{
    size_t n = 0;
    for (size_t i = 0; i < x->n; i++)
        n += x->had[i] >> provider & 1;
    return n;
}

unsigned pl_exposure_tolerated(const struct pl_exposure *x)
{
    unsigned providers = 0;
    for (enum pl_provider one = PL_PROVIDER_NONE + 1; one < PL_PROVIDER_COUNT; one++)
        if (count_entries(x, one) >= x->k)
            providers |= 1U << one;
    for (size_t i = 0; providers && i < x->n; i++)
        if (!x->had[i])
            return ~0U;
    return providers;
}

bool pl_exposure_grows(const struct pl_exposure *x, size_t entry, const char *vendor)
{
    if (!pl_is_provider(vendor) || entry >= x->n)
        return false;
    const enum pl_provider provider = pl_provider_parse(pl_span_str(vendor));
    if ((x->had[entry] | pl_exposure_tolerated(x)) >> provider & 1)
        return false;
    return count_entries(x, provider) + 1 >= x->k;
}
