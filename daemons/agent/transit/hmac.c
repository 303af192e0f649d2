/* In Vault, every version of every key also has an HMAC key. A restore imports each of them as a
 * key of its own, and NAME.transit lists their names by version under `hmac`. */
#include "daemons/agent/transit/transit.h"

static const json_t *names_of(const struct transit_exchange *x)
{
    return json_object_get(x->settings.file, "hmac");
}

bool transit_hmac_is_wanted(const struct transit_exchange *x)
{
    const json_t *body = x->request.body;
    const json_t *first = json_array_get(json_object_get(body, "batch_input"), 0);
    const bool has_tag = json_string_length(json_object_get(first ? first : body, "hmac")) > 0;
    return json_array_size(names_of(x)) &&
           (x->request.op == TRANSIT_HMAC || (x->request.op == TRANSIT_VERIFY && has_tag));
}

/* The vaults do not know that these keys belong together, so the agent asks about the main one. */
pl_err transit_hmac_check_state(struct agent_key *key)
{
    PL_TRY(agent_keys_refresh(&(struct agent_keys){.key = &key, .n = 1}, key->inactive));
    return agent_explain(key->inactive ? PL_FAIL(DENIED) : PL_OK,
                         "the key is frozen or deleted, and its HMAC keys are not used either");
}

void transit_hmac_warn(struct transit_exchange *x)
{
    if (json_array_size(names_of(x)))
        x->warning[2] =
            "the HMAC key of Vault's last version stays in use for hmac and verify, "
            "because later versions have none; to replace it, create a key of type hmac";
}

/* Later versions have no HMAC key that could replace the last one, so that is never retired. */
pl_err transit_hmac_choose(struct transit_item *item, const struct transit_exchange *x)
{
    const struct transit_settings *s = &x->settings;
    const uint32_t last = (uint32_t)json_array_size(names_of(x));
    if (item->version > last)
        return TRANSIT_INVALID("only the versions up to %u, which came from Vault, have HMAC keys",
                               last);
    if (!item->version || item->version == last) {
        item->version = last;
        return PL_OK;
    }
    if (x->request.op == TRANSIT_HMAC && item->version < s->min_encryption_version)
        return TRANSIT_INVALID("key_version is below the key's min_encryption_version");
    PL_REQUIRE(item->version >= s->min_decryption_version &&
                   json_is_string(json_array_get(names_of(x), item->version - 1)),
               KEY_VERSION_RETIRED);
    return PL_OK;
}

pl_err transit_hmac_key(struct agent_key **out, const struct transit_exchange *x, uint32_t version)
{
    char name[PL_HSM_NAME_MAX + 1];
    const char *listed = json_string_value(json_array_get(names_of(x), version - 1));
    PL_TRY(agent_name_read(name, pl_span_str(listed)));
    return agent_key_get_unchecked(out, x->client->agent, name);
}
