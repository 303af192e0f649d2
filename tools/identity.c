/* pleiad identity: a person's key, the owner's root key, and the anchor that names it to apps. */
#include "platform/platform.h"
#include "private/customers.h"
#include "private/key.h"
#include "tools/cli/passphrase.h"
#include "tools/client.h"
#include "tools/cli/input.h"
#include "tools/constellation/vault_list.h"
#include "tools/team/team.h"

#include <stdio.h>
#include <string.h>
#include <unistd.h>

enum { PROFILES_MAX = 8, PROFILE_MAX = 16384 };

static void free_crypto(struct pl_crypto **c) { pl_crypto_free(*c); }

static pl_err make_owner(const struct tool_home *h, bool encrypted)
{
    char path[PATH_MAX];
    tool_path(path, h, "owner.pem");
    PL_REQUIRE(!tool_exists(path), FILE_EXISTS);
    PL_TRY(tool_instance_ensure(h));
    return tool_key_file_new(path, encrypted, false);
}

static pl_err tell_owner(const struct tool *t, const struct tool_home *h)
{
    struct pl_crypto *c PL_CLEANUP(free_crypto) = NULL;
    uint8_t spki[PL_SPKI_MAX], digest[32], instance[32];
    size_t n;
    char path[PATH_MAX], owner[65], id[65];
    tool_path(path, h, "owner.pem");
    PL_TRY(pl_crypto_new(&c));
    PL_TRY(tool_key_public(c, spki, &n, path));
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

static int tell_key(const struct tool *t, const char *name)
{
    uint8_t digest[32];
    char hex[65];
    const pl_err e = tool_key_digest(digest, name);
    if (e != PL_OK)
        return tool_fail(t, name, e);
    pl_hex(hex, PL_ARR(digest));
    printf(t->json ? "{\"spki_sha256\":\"%s\"}\n" : "key  %s\n", hex);
    return TOOL_DONE;
}

static int new_(struct tool *t)
{
    struct tool_home h;
    const char *path = tool_text(t, "out");
    const bool encrypt = tool_flag(t, "encrypt"), plain = tool_flag(t, "no-passphrase");
    if (encrypt && plain)
        return tool_usage(t, "give either --encrypt or --no-passphrase");
    if (path && tool_text(t, "dir"))
        return tool_usage(t, "give --out for a person's key, or --dir for an owner's folder");
    if (path) {
        const pl_err e =
            encrypt ? tool_key_file_new(path, true, true) : tool_person_key_new(path, plain);
        return e == PL_OK ? tell_key(t, path) : tool_fail(t, path, e);
    }
    if (pl_team_is_folder(tool_home_name(t)))
        return tool_not_for_team(t,
                                 "it has no owner's key; give --out for a person's or job's key");
    pl_err e = tool_home(&h, t, true);
    if (e == PL_OK)
        e = make_owner(&h, encrypt || tool_encrypts_new_key(plain));
    if (e == PL_OK)
        e = tell_owner(t, &h);
    return e == PL_OK ? TOOL_DONE : tool_fail(t, tool_home_name(t), e);
}

static int tell_certificate(struct tool *t)
{
    struct pl_app *app PL_CLEANUP(tool_app_close) = NULL;
    char *pem PL_CLEANUP(tool_text_free) = NULL;
    const char *path = tool_text(t, "identity");
    const struct pl_app_config cfg = {.no_tee = true, .client_key = path};
    if (!path)
        return tool_usage(t, "--certificate needs the private key, as --identity");
    pl_err e = pl_app_open(&app, &cfg);
    if (e == PL_OK)
        e = pl_app_certificate(&pem, app);
    if (e != PL_OK)
        return tool_app_fail(t, app, path, e);
    printf("%s", pem);
    return TOOL_DONE;
}

static int show(struct tool *t)
{
    struct tool_home h;
    if (tool_flag(t, "certificate"))
        return tell_certificate(t);
    if (tool_text(t, "identity"))
        return tell_key(t, tool_text(t, "identity"));
    if (pl_team_is_folder(tool_home_name(t))) {
        tool_note(t, "this is the member's key; `pleiad team show` shows the team");
        return tell_key(t, tool_home_name(t));
    }
    pl_err e = tool_home(&h, t, false);
    if (e == PL_OK)
        e = tell_owner(t, &h);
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
    if (tool_flag(t, "follow"))
        return tool_print_following_anchor(t);
    if (tool_text(t, "source") || tool_text(t, "min-serial"))
        return tool_usage(t, "--source and --min-serial go with --follow");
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
    if (e == PL_OK && pl_customer_is_folder(h.dir))
        tool_note(t, "put this anchor inside the measured initramfs; a machine from which the "
                     "operator can withhold it would ask the operator for a passphrase");
    return e == PL_OK ? tool_deliver(t, json) : tool_app_fail(t, app, "anchor", e);
}

static const struct tool_opt new_opts[] = {
    TOOL_HOME_OPT,
    {.name = "out",
     .arg = TOOL_FILE,
     .meta = "FILE",
     .help = "instead, write a person's or job's key to FILE, and its public key to FILE.pub"},
    {.name = "encrypt",
     .arg = TOOL_FLAG,
     .help = "encrypt the key with a passphrase (default: on a terminal)"},
    TOOL_NO_PASSPHRASE_OPT,
    {0},
};
static const struct tool_opt show_opts[] = {
    TOOL_HOME_OPT,
    {.name = "identity",
     .arg = TOOL_FILE,
     .meta = "KEY",
     .help = "instead, print the hash of this public or private key"},
    {.name = "certificate",
     .arg = TOOL_FLAG,
     .help = "print that key's one-day certificate, to which an issuer can bind tokens"},
    {0},
};
static const struct tool_opt anchor_opts[] = {
    TOOL_HOME_OPT,
    {.name = "profile",
     .arg = TOOL_FILE,
     .meta = "FILE",
     .repeats = true,
     .help = "a profile of acceptable vaults (default: DIR/vaults*.profile)"},
    {.name = "follow",
     .arg = TOOL_FLAG,
     .help = "instead of pinning profiles, follow the owner's signed vault list"},
    {.name = "source",
     .arg = TOOL_TEXT,
     .meta = "HOST:PORT",
     .repeats = true,
     .help = "an address at which to ask for the list (default: those of the vaults)"},
    {.name = "min-serial",
     .arg = TOOL_NUMBER,
     .meta = "N",
     .min = 1,
     .max = UINT32_MAX,
     .help = "refuse lists with a lower serial"},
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

const struct tool_cmd tool_identity[] = {
    {.verb = "new",
     .summary = "generate the owner's root key and an instance id, or a person's key",
     .args = "",
     .opts = new_opts,
     .example = "pleiad identity new --dir me",
     .run = new_},
    {.verb = "show",
     .summary = "print the owner's key hash and the instance id, or a key's hash or certificate",
     .args = "",
     .opts = show_opts,
     .example = "pleiad identity show",
     .run = show},
    {.verb = "anchor",
     .summary = "print an anchor that names the owner, and pins profiles or follows the vault list",
     .args = "",
     .opts = anchor_opts,
     .example = "pleiad identity anchor > anchor.json",
     .run = anchor},
    {0},
};
