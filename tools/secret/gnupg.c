/* The holder's GnuPG, through GPGME. Nothing is imported, and dirmngr is never used. */
#include "tools/secret/internal.h"

#include <gpgme.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

enum { NAMES_MAX = 700, SIGNED_SHARE_MAX = 16 * 1024 };

static pl_err status_of(gpgme_error_t error)
{
    char text[128] = "";
    if (error)
        gpgme_strerror_r(error, text, sizeof(text));
    PL_LS_REQUIRE(!error, GNUPG, "%s", text);
    return PL_OK;
}
#define GPG_TRY(call) PL_TRY(status_of(call))

static void free_key(gpgme_key_t *key) { gpgme_key_unref(*key); }
static void free_data(gpgme_data_t *data) { gpgme_data_release(*data); }

static ssize_t append(void *writer, const void *bytes, size_t n)
{
    struct pl_wr *w = writer;
    pl_wr_bytes(w, pl_span(bytes, n));
    return w->bad ? -1 : (ssize_t)n;
}

static pl_err open_sink(gpgme_data_t *sink, struct pl_wr *out)
{
    static struct gpgme_data_cbs callbacks = {.write = append};
    return status_of(gpgme_data_new_from_cbs(sink, &callbacks, out));
}

static pl_err open_streams(gpgme_data_t *source, gpgme_data_t *sink, struct pl_wr *out,
                           struct pl_span in)
{
    GPG_TRY(gpgme_data_new_from_mem(source, (const char *)in.p, in.n, 0));
    return open_sink(sink, out);
}

static void add_name(struct pl_wr *names, const char *name)
{
    if (names->n + strlen(name) + 2 >= NAMES_MAX)
        return;
    pl_wr_str(names, names->n ? ", " : "");
    pl_wr_str(names, name);
}

/* What the listing of GnuPG's secret keys showed. */
struct listing {
    const char *wanted;
    size_t matches;
    struct pl_wr holders, others; /* names, for messages */
};

static void listing_free(struct listing *l)
{
    pl_wr_free(&l->holders);
    pl_wr_free(&l->others);
}

static void consider_key(struct secret_gnupg *g, struct listing *l, gpgme_key_t key)
{
    const struct pl_ls_holders *holders = g->holders;
    char name[256];
    for (size_t i = 0; key->fpr && i < holders->n; i++) {
        const struct pl_ls_holder *h = holders->at[i];
        if (strcmp(h->cert.key[0].fingerprint, key->fpr) != 0)
            continue;
        if (!l->wanted || strcasestr(h->name, l->wanted)) {
            g->holder = i;
            l->matches++;
            add_name(&l->holders, h->name);
        }
        return;
    }
    snprintf(name, sizeof(name), "%.128s (%.40s)", key->uids ? key->uids->uid : "",
             key->fpr ? key->fpr : "");
    add_name(&l->others, name);
}

static pl_err new_context(struct secret_gnupg *g)
{
    char terminal[64];
    if (g->context)
        return PL_OK;
    /* GPGME finds the terminal for the PIN prompt only through standard output. */
    if (ttyname_r(STDERR_FILENO, terminal, sizeof(terminal)) == 0)
        (void)setenv("GPG_TTY", terminal, 0);
    (void)gpgme_check_version(NULL);
    PL_TRY(PL_LS_EXPLAIN(status_of(gpgme_engine_check_version(GPGME_PROTOCOL_OpenPGP)),
                         "install GnuPG"));
    GPG_TRY(gpgme_new(&g->context));
    gpgme_set_offline(g->context, 1);
    return PL_OK;
}

static pl_err export_as(struct pl_ls_holders *holders, struct secret_gnupg *g,
                        const char *fingerprint, gpgme_export_mode_t mode)
{
    struct pl_wr cert PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_LS_KEYRING_MAX);
    gpgme_data_t sink PL_CLEANUP(free_data) = NULL;
    PL_TRY(new_context(g));
    PL_TRY(open_sink(&sink, &cert));
    GPG_TRY(gpgme_op_export(g->context, fingerprint, mode, sink));
    PL_TRY(pl_wr_end(&cert));
    return cert.n ? pl_ls_holders_add(holders, pl_wr_span(&cert)) : PL_OK;
}

pl_err secret_gnupg_export(struct pl_ls_holders *holders, struct secret_gnupg *g,
                           const char *fingerprint)
{
    return export_as(holders, g, fingerprint, 0);
}

static bool is_candidate(gpgme_key_t key, const char *wanted)
{
    bool matches = !wanted || (key->fpr && strcasestr(key->fpr, wanted));
    for (gpgme_user_id_t id = key->uids; id && !matches; id = id->next)
        matches = id->uid && strcasestr(id->uid, wanted);
    return matches && key->fpr && !key->revoked && !key->expired && !key->disabled;
}

pl_err secret_gnupg_export_own(struct pl_ls_holders *holders, struct secret_gnupg *g,
                               const char *wanted)
{
    struct pl_wr names PL_CLEANUP(pl_wr_free) = pl_wr_heap(NAMES_MAX);
    char fingerprint[PL_PGP_FINGERPRINT_TEXT] = "", name[256];
    gpgme_key_t key = NULL;
    gpgme_error_t error;
    size_t n = 0;
    PL_TRY(new_context(g));
    GPG_TRY(gpgme_op_keylist_start(g->context, NULL, 1));
    while (!(error = gpgme_op_keylist_next(g->context, &key))) {
        if (is_candidate(key, wanted)) {
            snprintf(fingerprint, sizeof(fingerprint), "%s", key->fpr);
            snprintf(name, sizeof(name), "%.128s (%.64s)", key->uids ? key->uids->uid : "",
                     key->fpr);
            add_name(&names, name);
            n++;
        }
        gpgme_key_unref(key);
    }
    GPG_TRY(gpgme_err_code(error) == GPG_ERR_EOF ? 0 : error);
    PL_LS_REQUIRE(n < 2, GNUPG, "it has several secret keys: %.*s; choose one with --openpgp",
                  (int)names.n, (const char *)names.p);
    PL_LS_REQUIRE(n, GNUPG,
                  "it has no valid secret key%s%s; see `gpg --list-secret-keys`, or create one "
                  "with `gpg --quick-generate-key NAME`",
                  wanted ? " that matches " : "", wanted ? wanted : "");
    return export_as(holders, g, fingerprint, GPGME_EXPORT_MODE_MINIMAL);
}

pl_err secret_gnupg_open(struct secret_gnupg *g, const struct pl_ls_holders *holders,
                         const char *role, const char *wanted)
{
    struct listing l PL_CLEANUP(listing_free) = {wanted, 0, pl_wr_heap(NAMES_MAX),
                                                 pl_wr_heap(NAMES_MAX)};
    gpgme_key_t key = NULL;
    gpgme_error_t error;
    g->holders = holders;
    PL_TRY(new_context(g));
    GPG_TRY(gpgme_op_keylist_start(g->context, NULL, 1));
    while (!(error = gpgme_op_keylist_next(g->context, &key))) {
        consider_key(g, &l, key);
        gpgme_key_unref(key);
    }
    GPG_TRY(gpgme_err_code(error) == GPG_ERR_EOF ? 0 : error);
    PL_LS_REQUIRE(l.matches < 2, GNUPG, "several keys match: %.*s; choose one with --%s",
                  (int)l.holders.n, (const char *)l.holders.p, role);
    PL_LS_REQUIRE(l.matches || !wanted, HOLDER_UNKNOWN,
                  "GnuPG has no secret key of a %s that matches %s", role, wanted);
    PL_LS_REQUIRE(l.matches || l.others.n, HOLDER_UNKNOWN,
                  "GnuPG has no secret key; check GNUPGHOME, or run `gpg --card-status`");
    PL_LS_REQUIRE(l.matches, HOLDER_UNKNOWN, "%.*s", (int)l.others.n, (const char *)l.others.p);
    return PL_OK;
}

void secret_gnupg_close(struct secret_gnupg *g)
{
    if (g->context)
        gpgme_release(g->context);
    g->context = NULL;
}

static pl_err decrypt(struct pl_wr *out, const struct secret_gnupg *g, struct pl_span message,
                      gpgme_decrypt_flags_t flags)
{
    gpgme_data_t source PL_CLEANUP(free_data) = NULL, sink PL_CLEANUP(free_data) = NULL;
    PL_TRY(open_streams(&source, &sink, out, message));
    GPG_TRY(gpgme_op_decrypt_ext(g->context, flags, source, sink));
    return pl_wr_end(out);
}

pl_err secret_gnupg_decrypt(struct pl_wr *out, const struct secret_gnupg *g, struct pl_span message)
{
    return decrypt(out, g, message, 0);
}

/* Addresses a private copy of the message to the holder's keys, so that gpg does not try, and ask
 * the PIN of, every other key. Message 0 lists its recipients in the holders' order. */
static pl_err decrypt_hidden(struct pl_wr *out, const struct secret_gnupg *g,
                             const struct pl_ls_bundle *bundle, size_t number,
                             gpgme_decrypt_flags_t flags)
{
    const struct pl_pgp_cert *cert = &g->holders->at[g->holder]->cert;
    struct pl_wr addressed PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_LIMIT_BUNDLE_BYTES);
    struct pl_pgp_key_id ids[PL_PGP_KEYS_MAX];
    size_t n = 0;
    for (size_t i = 0; i < cert->keys; i++)
        if (cert->key[i].encrypts)
            ids[n++] = cert->key[i].id;
    PL_TRY(pl_pgp_name_recipients(&addressed, bundle->shardfile.message[number], ids, n,
                                  number ? 0 : g->holder));
    return PL_LS_EXPLAIN(decrypt(out, g, pl_wr_span(&addressed), flags),
                         "decrypting message %zu of the shardfile", number);
}

pl_err secret_gnupg_shard(struct pl_ls_shard *out, const struct secret_gnupg *g,
                          const struct pl_ls_bundle *bundle)
{
    struct pl_wr metadata PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_LIMIT_BUNDLE_BYTES);
    struct pl_wr signed_share PL_CLEANUP(pl_wr_free) = pl_wr_heap(SIGNED_SHARE_MAX);
    struct pl_wr share = pl_wr_fixed(out->share.bytes, sizeof(out->share.bytes));
    struct pl_span signer;
    PL_TRY(decrypt_hidden(&metadata, g, bundle, 0, 0));
    PL_TRY(pl_ls_shardfile_metadata(&out->threshold, &signer, pl_wr_span(&metadata)));
    PL_LS_REQUIRE(!bundle->threshold || bundle->threshold == out->threshold, BUNDLE_FORMAT,
                  "it states the threshold %zu, but its shards were made for %zu",
                  bundle->threshold, out->threshold);
    PL_TRY(decrypt_hidden(&signed_share, g, bundle, 1 + g->holder, GPGME_DECRYPT_UNWRAP));
    PL_TRY(pl_pgp_verify_inline(&share, signer, pl_wr_span(&signed_share)));
    PL_LS_REQUIRE(share.n == sizeof(out->share.bytes) && out->share.bytes[0] == 1 + g->holder,
                  SHARD_CORRUPT, "message %zu of the shardfile holds another shard", 1 + g->holder);
    return PL_OK;
}

/* The newest usable signing key in our certificate. gpg would prefer a subkey added since, which
 * the enclave does not know. NULL if there is none. */
static const char *known_signing_key(gpgme_key_t key, const struct pl_pgp_cert *cert)
{
    const char *found = NULL;
    for (gpgme_subkey_t sub = key->subkeys; sub; sub = sub->next) {
        if (!sub->can_sign || !sub->secret || sub->expired || sub->revoked || !sub->fpr)
            continue;
        for (size_t i = 0; i < cert->keys; i++)
            if (strcmp(cert->key[i].fingerprint, sub->fpr) == 0 &&
                pl_pgp_key_valid(cert, i, pl_clock_about(0).latest_s))
                found = sub->fpr;
    }
    return found;
}

pl_err secret_gnupg_sign(struct pl_wr *out, const struct secret_gnupg *g, struct pl_span text)
{
    gpgme_data_t source PL_CLEANUP(free_data) = NULL, sink PL_CLEANUP(free_data) = NULL;
    gpgme_key_t key PL_CLEANUP(free_key) = NULL;
    const struct pl_ls_holder *holder = g->holders->at[g->holder];
    GPG_TRY(gpgme_get_key(g->context, holder->cert.key[0].fingerprint, &key, 1));
    gpgme_signers_clear(g->context);
    GPG_TRY(gpgme_signers_add(g->context, key));
    gpgme_set_armor(g->context, 1);
    PL_TRY(open_streams(&source, &sink, out, text));
    /* GPGME 1.18 cannot select a subkey, but passes this field to gpg, where "!" selects one. */
    const char *subkey = known_signing_key(key, &holder->cert);
    char exact[PL_PGP_FINGERPRINT_TEXT + 1], *key_id = key->subkeys->keyid;
    if (subkey) {
        snprintf(exact, sizeof(exact), "%s!", subkey);
        key->subkeys->keyid = exact;
    }
    gpgme_error_t error = gpgme_op_sign(g->context, source, sink, GPGME_SIG_MODE_DETACH);
    key->subkeys->keyid = key_id;
    PL_TRY(PL_LS_EXPLAIN(status_of(error), "signing as %s", holder->name));
    return pl_wr_end(out);
}
