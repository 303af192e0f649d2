/* The keys that clients of the native protocol create in the vaults, with their attributes. */
#include "daemons/agent/native/native.h"
#include "private/cleanup.h"

#include <stdio.h>
#include <unistd.h>

static pl_err read_attributes(struct agent_labels *out, const struct pl_agent_key *wanted,
                              const char *name)
{
    *out = (struct agent_labels){.n = 1, .restrictions = wanted->restrictions};
    PL_TRY(agent_label_copy(out->label, wanted->label.n ? wanted->label : pl_span_str(name)));
    PL_TRY(agent_label_copy(&out->public_key, wanted->public_label));
    PL_TRY(agent_label_copy(&out->subject, wanted->subject));
    return agent_label_copy(&out->mechanisms, wanted->mechanisms);
}

static struct agent_key_order order_of(const struct pl_agent_key *wanted, const char *name,
                                       bool decrypts)
{
    const struct pl_type_row *type = pl_type_row_of_agent(wanted->type);
    enum { RSA_PKCS = 1 }; /* CKM_RSA_PKCS */
    return (struct agent_key_order){
        name, type,
        .custody =
            wanted->flags & PL_AGENT_KEY_EXPORTABLE ? AGENT_EXPORTABLE : AGENT_DEFAULT_CUSTODY,
        .why_whole = type == pl_type_row(PL_KEY_AES256_GCM)
                         ? AGENT_WHOLE("PKCS#11 encrypts in ways that a threshold key cannot")
                         : NULL,
        .unwrap_pkcs1 =
            decrypts && type->family == PL_FAMILY_RSA && pl_agent_key_lists(wanted, RSA_PKCS)};
}

static pl_err make(struct agent_key **out, const struct agent_client *c,
                   const struct agent_key_order *order, struct pl_span raw)
{
    struct pl_import_key *material PL_CLEANUP(pl_import_key_cleanup) = NULL;
    if (raw.n == 0)
        return agent_key_generate(out, c, order);
    PL_TRY(agent_key_check_manager(c, order->name));
    PL_TRY(agent_sdk(pl_import_key_read(&material, order->type->word, agent_bytes(raw),
                                        &(struct pl_import_options){.format = PL_IMPORT_RAW})));
    PL_TRY(agent_key_import(c, order, material));
    return agent_key_get(out, c, order->name);
}

/* systemd-cryptenroll encrypts to the key without trying to decrypt, so nothing fails in time. */
static pl_err warn_unless_pkcs1(struct agent_key *key)
{
    PL_TRY(agent_keys_refresh(&(struct agent_keys){&key, 1}, true));
    if (!key->decrypts_pkcs1)
        pl_event(PL_LOG_WARN, "key-padding", "key", key->name, "text",
                 "the agent's policy does not let it decrypt with PKCS#1 v1.5, which "
                 "systemd-cryptenroll and OpenSSL use; the key's owners can allow `unwrap_pkcs1` "
                 "with `pleiad policy set`",
                 NULL);
    return PL_OK;
}

/* The file reaches the team's record together with the key, which is therefore never without its
 * restrictions. It stays after a failure unless the key is sure not to exist. */
static pl_err make_restricted(struct agent_key **out, const struct agent_client *c,
                              const struct agent_key_order *order,
                              const struct agent_labels *labels, struct pl_span raw)
{
    char path[PATH_MAX], pending[PATH_MAX];
    PL_TRY(agent_key_check_manager(c, order->name));
    PL_TRY(agent_key_fetch(c->agent, order->name));
    PL_TRY(agent_sdk(pl_hsm_folder_new_key(path, c->agent->config->hsm.folder, order->name)));
    PL_TRY(agent_file_path(pending, c->agent, order->name, "key.pending"));
    if (access(pending, F_OK) == 0) /* the file is that of an interrupted creation */
        return make(out, c, order, raw);
    PL_TRY(agent_labels_write(c->agent, order->name, labels));
    const pl_err e = make(out, c, order, raw);
    if (e != PL_OK && pl_err_outlook(e) == PL_OUTLOOK_FINAL && agent_status(e) != PL_AGENT_EXISTS &&
        access(path, F_OK) != 0 && access(pending, F_OK) != 0)
        PL_TRY(agent_file_write(c->agent, order->name, "labels", PL_LIT("")));
    return e;
}

static pl_err create(struct agent_key **out, const struct agent_client *c,
                     struct agent_key_order order, const struct pl_agent_key *wanted,
                     struct pl_span raw)
{
    const char *name = order.name;
    struct agent_labels labels;
    PL_TRY(read_attributes(&labels, wanted, name));
    const bool restricted = labels.restrictions || labels.mechanisms.n;
    PL_TRY(restricted ? make_restricted(out, c, &order, &labels, raw) : make(out, c, &order, raw));
    PL_TRY(agent_labels_write(c->agent, name, &labels));
    (*out)->restrictions_due_ms = 0;
    PL_TRY(agent_id_store(c->agent, name, wanted->id));
    return order.unwrap_pkcs1 ? warn_unless_pkcs1(*out) : PL_OK;
}

pl_err agent_object_create(struct agent_key **out, const struct agent_client *c,
                           const struct pl_agent_key *wanted, bool decrypts, struct pl_span raw)
{
    struct pl_wr exported PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_AGENT_SEALED_MAX);
    char label[PL_AGENT_LABEL_MAX + 1] = "", chosen[PL_HSM_NAME_MAX + 1];
    /* Two clients that use one label must not both take it as their key's name. */
    struct agent_name_lock naming PL_CLEANUP(agent_name_unlock) = {.name = label,
                                                                   .purpose = AGENT_CONFIGURING};
    if (wanted->label.n) {
        snprintf(label, sizeof(label), "%.*s", (int)wanted->label.n, (const char *)wanted->label.p);
        agent_name_lock(&naming);
    }
    PL_TRY(agent_label_check(c, wanted->label));
    PL_TRY(agent_label_check(c, wanted->public_label));
    PL_TRY(agent_name_choose(chosen, c, wanted->label));
    PL_TRY(wanted->sealed.n ? agent_session_key_export(&exported, c, wanted) : PL_OK);
    return create(out, c, order_of(wanted, chosen, decrypts), wanted,
                  wanted->sealed.n ? pl_wr_span(&exported) : raw);
}
