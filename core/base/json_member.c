/* Writing a member of an object in one call. */
#include "base/json.h"

void pl_jw_put_str(struct pl_jw *j, const char *key, struct pl_span s)
{
    pl_jw_key(j, key);
    pl_jw_str(j, s);
}

void pl_jw_put_text(struct pl_jw *j, const char *key, const char *s)
{
    pl_jw_key(j, key);
    pl_jw_text(j, s);
}

void pl_jw_put_u64(struct pl_jw *j, const char *key, uint64_t v)
{
    pl_jw_key(j, key);
    pl_jw_u64(j, v);
}

void pl_jw_put_i64(struct pl_jw *j, const char *key, int64_t v)
{
    pl_jw_key(j, key);
    pl_jw_i64(j, v);
}

void pl_jw_put_bool(struct pl_jw *j, const char *key, bool v)
{
    pl_jw_key(j, key);
    pl_jw_bool(j, v);
}

void pl_jw_put_b64u(struct pl_jw *j, const char *key, struct pl_span s)
{
    pl_jw_key(j, key);
    pl_jw_b64u(j, s);
}

void pl_jw_put_hex(struct pl_jw *j, const char *key, struct pl_span s)
{
    pl_jw_key(j, key);
    pl_jw_hex(j, s);
}

void pl_jw_put_time(struct pl_jw *j, const char *key, int64_t s)
{
    pl_jw_key(j, key);
    pl_jw_time(j, s);
}

void pl_jw_put_raw(struct pl_jw *j, const char *key, struct pl_span json)
{
    pl_jw_key(j, key);
    pl_jw_raw(j, json);
}

void pl_jw_put_open(struct pl_jw *j, const char *key, char bracket)
{
    pl_jw_key(j, key);
    pl_jw_open(j, bracket);
}

void pl_jw_put_hex_list(struct pl_jw *w, const char *key, struct pl_span value)
{
    pl_jw_put_open(w, key, '[');
    pl_jw_hex(w, value);
    pl_jw_close(w, ']');
}

struct pl_json *pl_json_at(struct pl_json *j, struct pl_span object, const char *name)
{
    pl_json_init(j, pl_json_member(object, name));
    return j;
}
