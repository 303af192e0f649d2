/* OpenPGP for a team's custodians, who are treated as the holders of a quorum are. */
#include "tools/custodian/custodian.h"
#include "integrations/locksmith/custodian.h"
#include "tools/secret/internal.h"

#include <stdlib.h>
#include <string.h>

enum { NAME_SIZE = PL_PGP_NAME_MAX, SIGNATURE_MAX = 16 * 1024 };

#define REPLACE_REVOKED "create a new OpenPGP key, reply to an invitation with `pleiad join --custodian`, and have an administrator add that and remove this one"

struct session {
    struct tool_pgp pgp; /* first, so that one pointer serves for both */
    const struct tool *t;
    struct pl_ls_holders holders;
    struct secret_gnupg gnupg;
    const char *keyrings;     /* what messages call the files of `holders` */
    struct pl_wr certificate; /* pruned, so that it fits into a request */
    char name[PL_CUSTODIANS_MAX][NAME_SIZE];
    bool is_for_revoked_subkey; /* the recovery key that was decrypted last */
};

/* ---- For libpleiad --------------------------------------------------------------------------- */

/* The certificate of the custodian at this computer is exported when it is first needed. Decrypting
 * does not need it, so nothing that it has gained can keep them from opening a backup or a vault.
 */
static pl_err find(const struct pl_ls_holder **out, struct session *s, const char *fingerprint)
{
    if (!s->holders.n && s->gnupg.key) {
        const pl_err e = secret_gnupg_export(&s->holders, &s->gnupg);
        if (e != PL_OK)
            pl_ls_holders_free(&s->holders);
        PL_TRY(e);
    }
    *out = pl_ls_holders_find(&s->holders, fingerprint);
    PL_ASSERT(*out);
    return PL_OK;
}

static pl_err check_usable(const struct session *s, const struct pl_ls_holder *h,
                           int64_t *out_now_s)
{
    PL_LS_REQUIRE(!h->cert.key[0].revoked && !secret_gnupg_is_revoked(&s->gnupg), HOLDER_CERT,
                  "%s is revoked; " REPLACE_REVOKED, h->name);
    PL_TRY(pl_clock_wall(out_now_s));
    const char *defect = pl_ls_holder_defect(h, *out_now_s);
    PL_LS_REQUIRE(!defect, HOLDER_CERT, "%s %s; renew the certificate with gpg", h->name, defect);
    return PL_OK;
}

static pl_err encrypt_seed(void *arg, const char *fingerprint, struct pl_bytes in, uint8_t *out,
                           size_t *n)
{
    const struct pl_ls_holder *h;
    PL_TRY(find(&h, arg, fingerprint));
    struct pl_pgp_encryption how = {.recipients = pl_wr_span(&h->bytes)};
    struct pl_wr w = pl_wr_fixed(out, *n);
    PL_TRY(check_usable(arg, h, &how.now_s));
    const pl_err e = pl_pgp_encrypt(&w, &how, pl_span(in.p, in.n));
    PL_LS_REQUIRE(!w.bad, HOLDER_CERT,
                  "%s has too many encryption keys for a roster; let the unused ones expire",
                  h->name);
    *n = w.n;
    return PL_LS_EXPLAIN(e, "%s", h->name);
}

static pl_err decrypt_seed(void *arg, const char *fingerprint, struct pl_bytes in, uint8_t *out,
                           size_t *n)
{
    struct session *s = arg;
    struct pl_wr w = pl_wr_fixed(out, *n);
    const pl_err e = secret_gnupg_decrypt(&w, &s->gnupg, pl_span(in.p, in.n));
    *n = w.n;
    s->is_for_revoked_subkey = e == PL_OK && secret_gnupg_was_for_revoked(&s->gnupg);
    return PL_LS_EXPLAIN(e, "decrypting as %s (%s)", s->gnupg.user_id, fingerprint);
}

static pl_err sign_entry(void *arg, const char *fingerprint, struct pl_bytes in, uint8_t *out,
                         size_t *n)
{
    struct session *s = arg;
    const struct pl_ls_holder *h;
    struct pl_wr armor PL_CLEANUP(pl_wr_free) = pl_wr_heap(SIGNATURE_MAX);
    struct pl_wr binary PL_CLEANUP(pl_wr_free) = {0};
    PL_TRY(find(&h, s, fingerprint));
    PL_TRY(secret_gnupg_sign(&armor, &s->gnupg, pl_span(in.p, in.n)));
    PL_TRY(pl_pgp_dearmor(&binary, pl_wr_span(&armor)));
    PL_LS_REQUIRE(binary.n <= *n, HOLDER_CERT,
                  "the signatures of %s are too long for a roster; sign with a shorter key",
                  h->name);
    memcpy(out, binary.p, binary.n);
    *n = binary.n;
    return PL_OK;
}

static pl_err verify_entry(void *arg, const char *fingerprint, struct pl_bytes text,
                           struct pl_bytes signature)
{
    const struct pl_ls_holder *h;
    PL_TRY(find(&h, arg, fingerprint));
    const struct pl_bytes certificate = {h->bytes.p, h->bytes.n};
    const pl_err e = pl_ls_custodian_verify(certificate, fingerprint, text, signature);
    if (h->cert.key[0].revoked)
        return PL_LS_EXPLAIN(
            e, "their OpenPGP key is revoked, so its signatures no longer count; " REPLACE_REVOKED);
    return e;
}

/* ---- For commands ---------------------------------------------------------------------------- */

static int fail(const struct tool_pgp *pgp, const char *what, pl_err e)
{
    const struct tool *t = ((const struct session *)pgp)->t;
    if (pl_err_code(e) != PL_E_HOLDER_CERT ||
        !*pl_failure_detail(e)) /* its text speaks of shards */
        return tool_use_fail(t, what, e);
    tool_fail_as(t, what, e, "%s", pl_failure_detail(e));
    return tool_exit_of(pl_err_code(e));
}

/* A roster is public, so the address is left out of a user id that also has a name. */
static void add_name(struct session *s, const char *id, const char *fingerprint)
{
    const char *address = strstr(id, " <");
    char *name = s->name[s->pgp.n];
    pl_ls_printable(name, NAME_SIZE, pl_span(id, address ? (size_t)(address - id) : strlen(id)));
    s->pgp.who[s->pgp.n++] = (struct pl_custodian_name){*name ? name : "(no name)", fingerprint};
}

static int read_keyrings(struct tool_pgp *pgp, const char *const *paths, size_t n)
{
    struct session *s = (struct session *)pgp;
    for (size_t i = 0; i < n; i++) {
        const pl_err e = secret_keyring_add(&s->holders, paths[i], SECRET_FLOODED_MAX);
        if (e != PL_OK)
            return fail(pgp, paths[i], e);
    }
    s->keyrings = n == 1 ? paths[0] : "the keyrings";
    if (s->holders.n > PL_CUSTODIANS_MAX)
        return tool_fail_with(s->t, s->keyrings, PL_FAIL(TEAM_CHANGE),
                              "%zu certificates, but a team has at most %d custodians",
                              s->holders.n, PL_CUSTODIANS_MAX);
    for (size_t i = 0; i < s->holders.n; i++)
        add_name(s, s->holders.at[i]->cert.user_id, s->holders.at[i]->cert.key[0].fingerprint);
    return -1;
}

static int qualify(struct tool_pgp *pgp, const struct pl_team *team)
{
    struct session *s = (struct session *)pgp;
    struct pl_custodian_info c;
    int64_t now_s;
    for (size_t i = 0; team && pl_custodian_at(team, i, &c) && !c.former; i++) {
        struct pl_ls_holder *h = pl_ls_holders_find(&s->holders, c.who.fingerprint);
        if (h)
            h->stays = true;
    }
    pl_err e = pl_clock_wall(&now_s);
    if (e == PL_OK)
        e = pl_ls_holders_qualify(&s->holders, 1, now_s);
    if (e != PL_OK)
        return fail(pgp, s->keyrings, e);
    for (size_t i = 0; i < s->holders.n; i++)
        if (pl_ls_holder_defect(s->holders.at[i], now_s))
            tool_note(s->t,
                      "a key of %s has expired. They stay a custodian and keep their recovery key, "
                      "but must extend the expired key with `gpg --quick-set-expire` before their "
                      "next `pleiad team custodians --renew`",
                      s->holders.at[i]->name);
    return -1;
}

/* Looks among the present custodians, or else among the former ones. */
static pl_err find_own(struct session *s, const struct pl_team *team, bool former)
{
    struct pl_custodian_info c;
    const char *fingerprints[PL_LS_HOLDERS_MAX];
    size_t n = 0;
    for (size_t i = 0; n < PL_LS_HOLDERS_MAX && pl_custodian_at(team, i, &c); i++)
        if (c.former == former)
            fingerprints[n++] = c.who.fingerprint;
    return secret_gnupg_choose(&s->gnupg, fingerprints, n, tool_text(s->t, "custodian"));
}

static int identify(struct tool_pgp *pgp, const struct pl_team *team)
{
    struct session *s = (struct session *)pgp;
    pl_err e = find_own(s, team, false);
    if (pl_err_code(e) == PL_E_HOLDER_UNKNOWN)
        e = find_own(s, team, true);
    if (pl_err_code(e) == PL_E_HOLDER_UNKNOWN)
        return tool_fail_with(s->t, "GnuPG", PL_FAIL(CUSTODIAN_UNKNOWN), "%s",
                              pl_failure_detail(e));
    if (e != PL_OK)
        return fail(pgp, "GnuPG", e);
    add_name(s, s->gnupg.user_id, s->gnupg.fingerprint);
    return -1;
}

static bool warn_if_revoked(const struct tool_pgp *pgp)
{
    const struct session *s = (const struct session *)pgp;
    const bool is_revoked = secret_gnupg_is_revoked(&s->gnupg);
    if (is_revoked)
        tool_note(s->t,
                  "your OpenPGP key %s is revoked, and whoever has a copy of it can decrypt your "
                  "recovery key; " REPLACE_REVOKED,
                  s->gnupg.fingerprint);
    else if (s->is_for_revoked_subkey)
        tool_note(s->t,
                  "your recovery key is encrypted to a subkey that is revoked, and whoever has "
                  "a copy of that subkey can decrypt it; once your certificate has a valid "
                  "encryption subkey, run `pleiad team custodians --renew`");
    return is_revoked || s->is_for_revoked_subkey;
}

static int export_own(struct tool_pgp *pgp)
{
    struct session *s = (struct session *)pgp;
    const struct pl_ls_holder *own;
    size_t unsupported;
    pl_err e = find(&own, s, s->gnupg.fingerprint);
    if (e == PL_OK)
        e = pl_pgp_cert_prune(&s->certificate, &unsupported, pl_wr_span(&own->bytes));
    if (e != PL_OK)
        return fail(pgp, "GnuPG", e);
    pgp->certificate = (struct pl_bytes){s->certificate.p, s->certificate.n};
    return -1;
}

static int choose_own(struct tool_pgp *pgp, const char *wanted)
{
    struct session *s = (struct session *)pgp;
    int64_t now_s;
    pl_err e = secret_gnupg_choose_own(&s->gnupg, wanted);
    if (e == PL_OK)
        e = secret_gnupg_export(&s->holders, &s->gnupg);
    if (e == PL_OK)
        e = pl_clock_wall(&now_s);
    if (e == PL_OK)
        e = pl_ls_holders_qualify(&s->holders, 1, now_s);
    if (e != PL_OK)
        return fail(pgp, "GnuPG", e);
    add_name(s, s->gnupg.user_id, s->gnupg.fingerprint);
    return export_own(pgp);
}

/* Checks only that the file consists of certificates. A signer needs few of them. */
static pl_err append_keyring(struct pl_wr *out, const char *path)
{
    struct pl_wr keyring PL_CLEANUP(pl_wr_free) = {0};
    PL_TRY(secret_keyring_read(&keyring, path, SECRET_FLOODED_MAX));
    for (struct pl_span rest = pl_wr_span(&keyring), cert; rest.n;)
        PL_TRY(pl_pgp_next_cert(&cert, &rest));
    pl_wr_bytes(out, pl_wr_span(&keyring));
    return pl_wr_end(out);
}

static int verify_request(struct tool_pgp *pgp, const struct pl_approval *request)
{
    const struct session *s = (struct session *)pgp;
    struct pl_wr keyring PL_CLEANUP(pl_wr_free) = pl_wr_heap(SECRET_FLOODED_MAX);
    const char *path;
    for (unsigned i = 0; (path = tool_nth(s->t, "custodians", i)); i++) {
        const pl_err e = append_keyring(&keyring, path);
        if (e != PL_OK)
            return fail(pgp, path, e);
    }
    const pl_err e = pl_custodian_verify_request(request, (struct pl_bytes){keyring.p, keyring.n},
                                                 pl_ls_custodian_verify);
    return e == PL_OK ? -1 : fail(pgp, "the request", e);
}

static void close_session(struct tool_pgp *pgp)
{
    struct session *s = (struct session *)pgp;
    secret_gnupg_close(&s->gnupg);
    pl_ls_holders_free(&s->holders);
    pl_wr_free(&s->certificate);
    free(s);
}

int tool_pgp_open(struct tool_pgp **out, struct tool *t)
{
    const pl_err e = pl_ls_protect_memory();
    struct session *s = e == PL_OK ? calloc(1, sizeof(*s)) : NULL;
    if (!s)
        return tool_fail(t, "this process", e == PL_OK ? PL_FAIL(NO_MEMORY) : e);
    s->t = t;
    s->pgp = (struct tool_pgp){.openpgp = {s, encrypt_seed, decrypt_seed, sign_entry, verify_entry},
                               .read_keyrings = read_keyrings,
                               .qualify = qualify,
                               .identify = identify,
                               .warn_if_revoked = warn_if_revoked,
                               .export_own = export_own,
                               .choose_own = choose_own,
                               .verify_with = pl_ls_custodian_verify,
                               .verify_request = verify_request,
                               .fail = fail,
                               .close = close_session};
    *out = &s->pgp;
    return -1;
}
