/* A whole roster in few lines, for the summary of a founding or for a new administrator. Values
 * that grant nothing are left out, and every other field is shown as it is. */
#include "attest/tpm/personal.h"
#include "client/approvals/roster_page.h"

#include <stdio.h>
#include <string.h>

enum { HEX_SIZE = 65, SHORT_DIGITS = 32, CERTIFICATE_BYTES = 8192 };

struct pl_hex32 pl_display_digest(struct pl_wr *w, struct pl_crypto *c, struct pl_span bytes)
{
    uint8_t digest[32] = {0};
    w->bad |= pl_sha256_one(c, digest, bytes) != PL_OK;
    return pl_hex32(digest);
}

void pl_display_member(struct pl_wr *w, struct pl_crypto *c, const struct pl_roster *r, size_t i,
                       const char *role)
{
    const struct pl_api_team_member *m = &r->m.members.v[i];
    pl_display_line(w, "Add %s as %s", m->name, role);
    for (size_t g = 0; g < r->m.groups.n; g++) {
        const char *group = r->m.groups.v[g].name;
        const bool is_role = r->member[i].maintains && strcmp(group, PL_GROUP_MAINTAINERS) == 0;
        if (is_role || !pl_roster_in_group(r, &r->member[i], pl_span_str(group)))
            continue;
        pl_wr_str(w, ", group ");
        pl_display_text(w, pl_span_str(group));
    }
    if (m->has_key) {
        pl_wr_str(w, ": key ");
        pl_wr_str(w, pl_display_digest(w, c, m->key).text);
    }
}

void pl_display_vaults(struct pl_wr *w, const struct pl_roster *r)
{
    char id[HEX_SIZE];
    for (size_t i = 0; i < r->m.vaults.n; i++) {
        if (i == 0)
            pl_display_line(w, "Add the vaults at ");
        pl_wr_str(w, i ? ", " : "");
        pl_display_text(w, pl_span_str(r->m.vaults.v[i].endpoint));
        pl_hex(id, pl_span(r->m.vaults.v[i].vault_id, 8));
        pl_wr_all(w, (const char *const[]){" (", id, ")", NULL});
    }
}

/* ---- Documents ------------------------------------------------------------------------------- */

/* A field with this value needs no mention. NULL stands for any value. */
struct usual {
    const char *name, *value;
};

/* Appends the object's other fields. The list ends with a zeroed entry. */
static void put_fields(const struct page *p, struct pl_span object, const struct usual *usual)
{
    struct pl_wr *w = p->w;
    const char *before = " ";
    char name[PL_JSON_KEY_BYTES + 1];
    struct pl_span value;
    struct pl_json j;
    pl_json_init(&j, object);
    for (pl_json_object(&j); pl_json_key_copy(&j, name, sizeof(name));) {
        const struct usual *u = usual;
        if (!pl_json_raw(&j, &value))
            break;
        while (u->name && strcmp(u->name, name) != 0)
            u++;
        if (u->name && (!u->value || pl_span_is(value, u->value)))
            continue;
        pl_wr_str(w, before);
        pl_display_text(w, pl_span_str(name));
        if (!pl_is_plain(p)) {
            pl_wr_u8(w, '=');
            pl_display_text(w, value);
            continue;
        }
        const bool is_object = pl_span_starts(value, "{");
        pl_wr_str(w, is_object ? " (" : " ");
        pl_display_value(w, value);
        pl_wr_str(w, is_object ? ")" : "");
        before = "; ";
    }
    w->bad |= pl_json_end(&j) != PL_OK;
}

static size_t count_items(struct pl_span array)
{
    size_t n = 0;
    PL_EACH_ELEMENT(e, array)
        n++;
    return n;
}

/* The signer's command compares each new TPM with its host, so their number is enough. */
void pl_display_build(const struct page *p, struct pl_span profile, size_t new_tpms)
{
    const struct pl_roster *r = p->is;
    struct pl_wr *w = p->w;
    char config[HEX_SIZE + 4], count[HEX_SIZE];
    (void)snprintf(config, sizeof(config), "[\"%s\"]", pl_hex32(r->m.config).text);
    const size_t platforms = count_items(pl_json_member(profile, "platforms"));
    const bool counts = new_tpms && platforms == new_tpms && pl_profile_may_be_enrolled(profile);
    const struct usual usual[] = {
        {"config_root", config}, {counts ? "platforms" : NULL, NULL}, {0}};
    pl_display_line(w, "Accept a BUILD, which can then receive and read the team's keys");
    if (counts) {
        (void)snprintf(count, sizeof(count), ", on %zu listed TPMs", platforms);
        pl_wr_str(w, count);
    }
    pl_wr_u8(w, ':');
    pl_display_line(w, "   ");
    put_fields(p, profile, usual);
}

static bool is_witness(struct pl_span entry, const struct pl_api_team_vault *v)
{
    char text[512];
    (void)snprintf(text, sizeof(text), "\"pleiad/vault/%s+", pl_hex32(v->vault_id).text);
    const bool is_named = pl_span_contains(pl_json_member(entry, "key"), text) &&
                          pl_span_contains(pl_json_member(entry, "log"), text);
    (void)snprintf(text, sizeof(text), "\"https://%s/witness\"", v->endpoint);
    return is_named && pl_span_is(pl_json_member(entry, "url"), text);
}

bool pl_vaults_are_witnesses(const struct pl_roster *r, struct pl_span list)
{
    uint64_t found = 0;
    PL_EACH_ELEMENT(entry, list)
        for (size_t i = 0; i < r->m.vaults.n; i++)
            found |= (uint64_t)is_witness(entry.value, &r->m.vaults.v[i]) << i;
    return found && count_items(list) == r->m.vaults.n && pl_count_bits(found) == r->m.vaults.n;
}

/* A certificate appears as its digest. */
static void put_roots(const struct page *p, struct pl_span roots)
{
    struct pl_wr *w = p->w;
    uint8_t der[CERTIFICATE_BYTES];
    struct pl_span digits;
    struct pl_json cert;
    bool is_first = true;
    PL_EACH_ELEMENT(root, roots) {
        const bool is_plain = pl_json_plain(pl_json_at(&cert, root.value, "cert"), &digits);
        const size_t n = is_plain ? digits.n * 3 / 4 : 0;
        const bool is_read = n && n <= sizeof(der) && pl_unb64u_exact(der, n, digits) == PL_OK;
        if (is_first)
            pl_display_line(w, "    Trust the root certificate");
        pl_wr_str(w, is_first ? " " : "; and ");
        is_first = false;
        if (is_read)
            pl_wr_bytes(w, pl_span(pl_display_digest(w, p->c, pl_span(der, n)).text, SHORT_DIGITS));
        put_fields(p, root.value, (const struct usual[]){{is_read ? "cert" : NULL, NULL}, {0}});
    }
}

void pl_display_config(const struct page *p, struct pl_span config)
{
    const struct pl_roster *r = p->is;
    struct pl_wr *w = p->w;
    char authority[HEX_SIZE + 16];
    (void)snprintf(authority, sizeof(authority), "{\"team\":\"%s\"}", pl_hex32(r->team).text);
    const struct pl_span witnesses = pl_json_member(config, "witnesses");
    const bool is_mutual = pl_vaults_are_witnesses(r, pl_json_member(witnesses, "list"));
    const struct usual usual[] = {{"authority", authority},
                                  {"create", "{\"allow\":[]}"},
                                  {"labels", "[]"},
                                  {"pleiad_config", "1"},
                                  {"retired", "[]"},
                                  {"roots", NULL},
                                  {"serial", NULL},
                                  {"vault_witnesses", "\"rotating\""},
                                  {is_mutual ? "witnesses" : NULL, NULL},
                                  {0}};
    pl_display_line(w, "Configure the vaults with");
    put_fields(p, config, usual);
    if (is_mutual) {
        pl_wr_str(w, ", and as each other's witnesses with");
        put_fields(p, witnesses, (const struct usual[]){{"list", NULL}, {0}});
    }
    put_roots(p, pl_json_member(config, "roots"));
}
