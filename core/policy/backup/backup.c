#include "policy/backup/backup.h"

#include <stdlib.h>
#include <string.h>

enum { HEADER_SCRATCH = 1024 };

static pl_err read_header(struct pl_page *out, struct pl_crypto *c, struct pl_pub *out_signer,
                          struct pl_span header)
{
    alignas(max_align_t) uint8_t memory[HEADER_SCRATCH];
    struct pl_arena scratch = pl_arena(memory, sizeof(memory));
    struct pl_api_in in = {.scratch = &scratch};
    out->header = header;
    PL_REQUIRE(pl_signed_read(c, &in.body, out_signer, PL_BACKUP_PAGE_TYP, header) == PL_OK &&
                   pl_api_read_backup_header(&out->m, &in) == PL_OK,
               BACKUP_DAMAGED);
    return pl_sha256_one(c, out->sha256, in.body);
}

static bool is_vault(const struct pl_pub *signer, const struct pl_vault_self *vault)
{
    const struct pl_pub *key = &vault->use[PL_USE_ATTESTATION];
    return signer->type == key->type && memcmp(signer->raw, key->raw, sizeof(key->raw)) == 0;
}

pl_err pl_page_header_read(struct pl_page *out, struct pl_crypto *c,
                           const struct pl_vault_self *vault, struct pl_span header)
{
    struct pl_pub signer;
    *out = (struct pl_page){0};
    PL_TRY(read_header(out, c, &signer, header));
    PL_REQUIRE(is_vault(&signer, vault), BACKUP_DAMAGED);
    return PL_OK;
}

pl_err pl_page_load(struct pl_page *out, struct pl_crypto *c, const struct pl_parts *parts,
                    struct pl_span text)
{
    const size_t size = pl_api_scratch(PL_API_backup_page);
    struct pl_api_backup_page m;
    struct pl_pub signer;
    uint8_t digest[32];
    *out = (struct pl_page){.memory = malloc(size)};
    PL_REQUIRE(out->memory, NO_MEMORY);
    struct pl_arena scratch = pl_arena(out->memory, size);
    struct pl_api_in in = {.body = text, .scratch = &scratch};
    PL_REQUIRE(pl_api_read_backup_page(&m, &in) == PL_OK, BACKUP_DAMAGED);
    PL_TRY(read_header(out, c, &signer, m.header));
    PL_TRY(pl_sha256_one(c, digest, m.data));
    PL_REQUIRE(memcmp(digest, out->m.data, sizeof(digest)) == 0, BACKUP_DAMAGED);
    PL_REQUIRE(is_vault(&signer, &parts->self) &&
                   memcmp(out->m.parts, parts->sha256, sizeof(parts->sha256)) == 0,
               BACKUP_MIXED);
    out->data = m.data;
    return PL_OK;
}

void pl_page_free(struct pl_page *page)
{
    free(page->memory);
    *page = (struct pl_page){0};
}

pl_err pl_page_chain_add(struct pl_page_chain *chain, const struct pl_page *page)
{
    PL_REQUIRE(chain->complete || page->m.number <= chain->pages + 1, BACKUP_PARTIAL);
    PL_REQUIRE(!chain->complete && page->m.number == chain->pages + 1 &&
                   memcmp(page->m.previous, chain->sha256, sizeof(chain->sha256)) == 0,
               BACKUP_MIXED);
    chain->pages++;
    chain->complete = page->m.last;
    memcpy(chain->sha256, page->sha256, sizeof(chain->sha256));
    return PL_OK;
}

bool pl_parts_are_backup(const struct pl_parts *parts, const uint8_t team[static 32])
{
    const struct pl_api_root_parts *m = &parts->m;
    return !m->has_machine && m->peers.n == 0 && m->log_size > 0 && m->custodian_quorum >= 2 &&
           memcmp(m->team, team, sizeof(m->team)) == 0;
}

static const struct pl_api_team_restore *find_restore(const struct pl_roster *roster,
                                                      const uint8_t *vault_id, bool is_listed)
{
    for (size_t i = 0; roster && i < roster->m.restored.n; i++) {
        const struct pl_api_team_restore *entry = &roster->m.restored.v[i];
        if (memcmp(entry->vault_id, vault_id, 32) == 0 && pl_restore_is_listed(entry) == is_listed)
            return entry;
    }
    return NULL;
}

const struct pl_api_team_restore *pl_roster_restored(const struct pl_roster *roster,
                                                     const uint8_t vault_id[static 32])
{
    return find_restore(roster, vault_id, false);
}

uint64_t pl_roster_listed_size(const struct pl_roster *roster, const uint8_t vault_id[static 32])
{
    const struct pl_api_team_restore *entry = find_restore(roster, vault_id, true);
    return entry ? entry->log_size : 0;
}

bool pl_roster_may_have_restored(const struct pl_roster *roster, const uint8_t vault_id[static 32],
                                 bool is_at_successor)
{
    return pl_roster_restored(roster, vault_id) ||
           (is_at_successor && pl_roster_listed_size(roster, vault_id));
}

bool pl_roster_has_restore(const struct pl_roster *roster, const struct pl_api_team_restore *entry)
{
    const struct pl_api_team_restore *own =
        find_restore(roster, entry->vault_id, pl_restore_is_listed(entry));
    return own && own->date == entry->date && own->log_size == entry->log_size;
}
