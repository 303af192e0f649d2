/* pleiad identity: the owner's root key, and the anchor that names it to apps. */
#include "platform/platform.h"
#include "pleiad/key.h"
#include "tools/client.h"

#include <stdio.h>
#include <string.h>
#include <unistd.h>

enum { PROFILES_MAX = 8, PROFILE_MAX = 16384 };

static void free_crypto(struct pl_crypto **c) { pl_crypto_free(*c); }

static pl_err owner_public(struct pl_crypto *c, const struct tool_home *h, uint8_t *spki, size_t *n)
{
    char path[PATH_MAX];
    tool_path(path, h, "owner.pem");
    return tool_key_public(c, spki, n, path);
}

static pl_err make(struct pl_crypto *c, const struct tool_home *h)
{
    char path[PATH_MAX], owner[PATH_MAX], hex[66];
    uint8_t id[PL_ID_BYTES];
    tool_path(owner, h, "owner.pem");
    tool_path(path, h, "instance");
    PL_REQUIRE(access(owner, F_OK) != 0, FILE_EXISTS);
    PL_TRY(pl_entropy(id, sizeof(id)));
    pl_hex(hex, PL_ARR(id));
    hex[64] = '\n';
    pl_err e = pl_file_write(path, pl_span(hex, 65), 0600, PL_FILE_NEW);
    if (pl_err_code(e) != PL_E_FILE_EXISTS) /* of one that did not come to its end */
        PL_TRY(e);
    return tool_key_new(c, owner);
}

static pl_err tell(struct tool *t, struct pl_crypto *c, const struct tool_home *h)
{
    uint8_t spki[PL_SPKI_MAX], digest[32], instance[32];
    size_t n;
    char owner[65], id[65];
    PL_TRY(owner_public(c, h, spki, &n));
    PL_TRY(pl_sha256_one(c, digest, pl_span(spki, n)));
    PL_TRY(tool_instance(h, instance));
    pl_hex(owner, PL_ARR(digest));
    pl_hex(id, PL_ARR(instance));
    if (t->json)
        printf("{\"instance_id\":\"%s\",\"owner_spki_sha256\":\"%s\"}\n", id, owner);
    else
        printf("owner     %s\ninstance  %s\n", owner, id);
    return PL_OK;
}

static int new_(struct tool *t)
{
    struct tool_home h;
    struct pl_crypto *c PL_CLEANUP(free_crypto) = NULL;
    pl_err e = tool_home(&h, t, true);
    if (e == PL_OK)
        e = pl_crypto_new(&c);
    if (e == PL_OK)
        e = make(c, &h);
    if (e == PL_OK)
        e = tell(t, c, &h);
    return e == PL_OK ? TOOL_DONE : tool_fail(t, tool_home_name(t), e);
}

static int show(struct tool *t)
{
    struct tool_home h;
    struct pl_crypto *c PL_CLEANUP(free_crypto) = NULL;
    pl_err e = tool_home(&h, t, false);
    if (e == PL_OK)
        e = pl_crypto_new(&c);
    if (e == PL_OK)
        e = tell(t, c, &h);
    return e == PL_OK ? TOOL_DONE : tool_fail(t, tool_home_name(t), e);
}

/* ---- anchor ---- */

static void free_profiles(struct pl_wr (*w)[PROFILES_MAX])
{
    for (size_t i = 0; i < PROFILES_MAX; i++)
        pl_wr_free(&(*w)[i]);
}

static int anchor(struct tool *t)
{
    struct tool_home h;
    struct pl_wr text[PROFILES_MAX] PL_CLEANUP(free_profiles) = {{0}};
    struct pl_app *app PL_CLEANUP(tool_app_close) = NULL;
    char *json PL_CLEANUP(tool_text_free) = NULL;
    const char *profile[PROFILES_MAX], *name;
    unsigned n = 0;
    pl_err e = tool_home(&h, t, false);
    if (e != PL_OK)
        return tool_fail(t, tool_home_name(t), e);
    for (; (name = tool_nth(t, "profile", n)); n++) {
        if (n == PROFILES_MAX)
            return tool_usage(t, "at most %d times --profile", (int)PROFILES_MAX);
        e = tool_read(&text[n], name, PROFILE_MAX);
        if (e != PL_OK)
            return tool_fail(t, name, e);
        while (text[n].n && text[n].p[text[n].n - 1] == '\n')
            text[n].p[--text[n].n] = '\0';
        profile[n] = (const char *)text[n].p;
    }
    const struct pl_anchor_order terms = {
        .vault_profile = profile, .vault_profiles = n, .k = (unsigned)tool_number(t, "k", 0)};
    e = tool_app(&app, &h, false);
    if (e == PL_OK)
        e = pl_hsm_folder_anchor_make(&json, app, h.dir, &terms);
    return e == PL_OK ? tool_deliver(t, json) : tool_app_fail(t, app, "anchor", e);
}

/* ---- certificate ---- */

static int certificate(struct tool *t)
{
    struct pl_app *app PL_CLEANUP(tool_app_close) = NULL;
    char *pem PL_CLEANUP(tool_text_free) = NULL;
    const char *path = tool_text(t, "identity");
    const struct pl_app_config cfg = {.no_tee = true, .client_key = path};
    pl_err e = pl_app_open(&app, &cfg);
    if (e == PL_OK)
        e = pl_app_certificate(&pem, app);
    if (e != PL_OK)
        return tool_app_fail(t, app, path, e);
    printf("%s", pem);
    return TOOL_DONE;
}

static const struct tool_opt show_opts[] = {TOOL_HOME_OPT, {0}};
static const struct tool_opt anchor_opts[] = {
    TOOL_HOME_OPT,
    {.name = "profile",
     .arg = TOOL_FILE,
     .meta = "FILE",
     .repeats = true,
     .help = "a profile of acceptable vaults (default: DIR/vaults*.profile)"},
    {.name = "k",
     .letter = 'k',
     .arg = TOOL_NUMBER,
     .meta = "K",
     .min = 2,
     .max = PL_VAULTS_MAX,
     .help = "the lowest threshold that apps accept for a split key (default: 2)"},
    {.name = "out", .arg = TOOL_FILE, .meta = "FILE", .help = "write to a new file"},
    {0},
};

static const struct tool_opt certificate_opts[] = {
    {.name = "identity",
     .arg = TOOL_FILE,
     .meta = "FILE",
     .help = "the key (P-256, PEM)",
     .required = true},
    {0},
};

const struct tool_cmd tool_identity[] = {
    {.verb = "new",
     .summary = "generate the owner's root key and an instance id",
     .args = "",
     .opts = show_opts,
     .example = "pleiad identity new --dir me",
     .run = new_},
    {.verb = "show",
     .summary = "print the owner's key hash and the instance id",
     .args = "",
     .opts = show_opts,
     .example = "pleiad identity show",
     .run = show},
    {.verb = "anchor",
     .summary = "print an anchor that pins the owner, the instance and the vault profiles",
     .args = "",
     .opts = anchor_opts,
     .example = "pleiad identity anchor > anchor.json",
     .run = anchor},
    {.verb = "certificate",
     .summary = "print a one-day certificate for a key, to which an issuer can bind tokens",
     .args = "",
     .opts = certificate_opts,
     .example = "pleiad identity certificate --identity me.pem >> me.pem",
     .run = certificate},
    {0},
};
