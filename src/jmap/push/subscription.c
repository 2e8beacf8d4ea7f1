/*
 * PushSubscription/get and /set (RFC 8620 section 7.2). They only read and
 * write notes (record.h); server/protocols/jmap/push/ sends the requests.
 */
#include <inttypes.h>

#include "base/text/base64.h"
#include "jmap/message/dates.h"
#include "jmap/push/record.h"
#include "jmap/push/url.h"
#include "jmap/standard/get.h"
#include "jmap/standard/set.h"

#define PROPERTIES "id deviceClientId verificationCode expires types"
#define CODE_SIZE 16 /* random bytes */
#define AUTH_SIZE 16 /* bytes: RFC 8291 section 3.2 */

struct subscriptions {
	struct jmap_ask_push port;
	json_t *records; /* of this login, by id */
	size_t count;    /* of all logins */
	int64_t rate_s;
	jmap_step *next;
	/* The current item of a /set. */
	const char *id;
	json_t *expected;
	json_t *record; /* NULL: it is destroyed */
};

/* ---- reading ---- */

static void add_note(struct jmap_job *job, const struct jmap_note *note)
{
	struct subscriptions *s = job->state;
	json_t *record =
		jmap_hold(job, jmap_push_record(note->name, note->value));
	uint64_t rate_s;

	if (slice_eq(note->name, SLICE_LIT(JMAP_PUSH_RATE_NOTE)) &&
	    slice_to_u64(note->value, INT64_MAX, &rate_s))
		s->rate_s = (int64_t)rate_s;
	if (!record || jmap_push_expiry_s(record) <= job->context->now_s)
		return;
	s->count++;
	if (s->port.login.len > 0 &&
	    slice_eq(jmap_slice(json_object_get(record, "login")),
		     s->port.login))
		json_object_set(
			s->records,
			arena_dup(&job->arena, note->name.data, note->name.len),
			record);
}

static void got_notes(struct jmap_job *job)
{
	const struct subscriptions *s = job->state;

	for (size_t i = 0; i < job->ask.notes.count; i++)
		add_note(job, &job->ask.notes.list[i]);
	jmap_go(job, s->next);
}

static void got_port(struct jmap_job *job)
{
	struct subscriptions *s = job->state;

	s->port = job->ask.push;
	job->ask.notes =
		(struct jmap_ask_notes){ .arena = &job->arena,
					 .prefix = SLICE_LIT(JMAP_PUSH_NOTES) };
	jmap_ask(job, JMAP_ASK_NOTES, got_notes);
}

static void read_all(struct jmap_job *job, jmap_step *next)
{
	struct subscriptions *s = job->state =
		JMAP_NEW(job, struct subscriptions);

	s->records = jmap_hold(job, json_object());
	s->next = next;
	job->ask.push = (struct jmap_ask_push){ .arena = &job->arena };
	jmap_ask(job, JMAP_ASK_PUSH, got_port);
}

/* What a client may see of it; held by the job. */
static json_t *shown(struct jmap_job *job, const char *id, const json_t *record)
{
	return jmap_hold(
		job,
		json_pack("{ss sO? sO? sO? sO?}", "id", id, "deviceClientId",
			  json_object_get(record, "deviceClientId"),
			  "verificationCode",
			  json_object_get(record, "verificationCode"),
			  "expires", json_object_get(record, "expires"),
			  "types", json_object_get(record, "types")));
}

static void get(struct jmap_job *job)
{
	const struct subscriptions *s = job->state;
	json_t *objects = jmap_hold(job, json_object()), *record;
	const char *id;

	JMAP_EACH_MEMBER (s->records, id, record)
		json_object_set(objects, id, shown(job, id, record));
	jmap_get_from(job, objects, PROPERTIES, NULL);
}

void jmap_push_get(struct jmap_job *job)
{
	json_t *name;

	JMAP_EACH (jmap_arg(job, "properties"), i, name)
		if (jmap_is_among("url keys", json_string_value(name))) {
			jmap_fail(job, "forbidden",
				  "url and keys are never returned");
			return;
		}
	read_all(job, get);
}

/* ---- checks; each returns a SetError, or NULL ---- */

static bool is_type_list(const json_t *types)
{
	const json_t *name;

	JMAP_EACH (types, i, name)
		if (!json_is_string(name))
			return false;
	return json_is_array(types);
}

/* Sets `types` and `expires` of the record. */
static json_t *take_settings(struct jmap_job *job)
{
	struct subscriptions *s = job->state;
	const json_t *expires = jmap_member(s->expected, "expires");
	json_t *types = jmap_member(s->expected, "types");
	int64_t max_s = job->context->now_s + (int64_t)JMAP_PUSH_LIFE_S;
	int64_t expiry_s = max_s;

	if (types && !is_type_list(types))
		return jmap_invalid("types", "it must be a list of strings");
	if (expires && !jmap_utc_date_parse(jmap_slice(expires), &expiry_s))
		return jmap_invalid("expires", "it must be a UTCDate");
	json_object_set(s->record, "types", types ? types : json_null());
	json_object_set_new(
		s->record, "expires",
		jmap_utc_date_json(expiry_s < max_s ? expiry_s : max_s));
	return NULL;
}

static bool has_good_keys(struct jmap_job *job)
{
	const struct subscriptions *s = job->state;
	struct buf *key = jmap_buf(job), *auth = jmap_buf(job);

	return jmap_push_key(s->expected, "p256dh", key) &&
	       s->port.is_key(buf_slice(key)) &&
	       jmap_push_key(s->expected, "auth", auth) &&
	       auth->len == AUTH_SIZE;
}

static json_t *check_creation(struct jmap_job *job)
{
	const struct subscriptions *s = job->state;

	if (s->port.login.len == 0)
		return jmap_set_error("forbidden", "a login for another user "
						   "cannot subscribe");
	if (s->port.host_count == 0)
		return jmap_set_error("forbidden",
				      "push subscriptions are turned off: the "
				      "server has no jmap.push_hosts");
	if (!json_is_string(json_object_get(s->expected, "deviceClientId")))
		return jmap_invalid("deviceClientId", "it must be a string");
	if (!jmap_push_host_of(jmap_slice(json_object_get(s->expected, "url")),
			       s->port.hosts, s->port.host_count))
		return jmap_invalid("url", "it must be an https URL of a host "
					   "in the server's jmap.push_hosts");
	if (jmap_member(s->expected, "keys") && !has_good_keys(job))
		return jmap_invalid("keys",
				    "p256dh must be a P-256 key and "
				    "auth 16 bytes, in URL-safe base64");
	if (s->count >= JMAP_PUSH_MAX)
		return jmap_set_error("overQuota",
				      "too many push subscriptions");
	if (s->rate_s - job->context->now_s >
	    (int64_t)(JMAP_PUSH_BURST - 1) * JMAP_PUSH_INTERVAL_S)
		return jmap_set_error("rateLimit",
				      "too many new push subscriptions; try "
				      "again in a minute");
	return take_settings(job);
}

static json_t *check_update(struct jmap_job *job)
{
	const struct subscriptions *s = job->state;
	json_t *code = jmap_member(s->expected, "verificationCode");

	if (code ? !secret_eq(jmap_slice(code),
			      jmap_slice(json_object_get(s->record, "code")))
		 : jmap_push_is_verified(s->record))
		return jmap_invalid("verificationCode",
				    "it is not the code that was pushed");
	if (code)
		json_object_set(s->record, "verificationCode", code);
	return take_settings(job);
}

/* ---- PushSubscription/set ---- */

static void set_note(struct jmap_job *job, const char *name, struct slice value,
		     jmap_step *next)
{
	job->ask.set_note.note = (struct jmap_note){
		slice_str(
			arena_printf(&job->arena, JMAP_PUSH_NOTES "%s", name)),
		value
	};
	jmap_ask(job, JMAP_ASK_SET_NOTE, next);
}

static void stored(struct jmap_job *job)
{
	struct subscriptions *s = job->state;
	enum jmap_verb verb = job->set->item->verb;

	if (verb == JMAP_DESTROY) {
		json_object_del(s->records, s->id);
		s->count--;
		jmap_set_accept(job, NULL);
		return;
	}
	s->count += verb == JMAP_CREATE;
	json_object_set(s->records, s->id, s->record);
	jmap_set_accept(job, jmap_differences(s->expected,
					      shown(job, s->id, s->record),
					      verb == JMAP_UPDATE));
}

static void store(struct jmap_job *job)
{
	const struct subscriptions *s = job->state;
	struct buf *text = jmap_buf(job);

	if (s->record)
		jmap_add_json(s->record, text);
	if (text->len > JMAP_PUSH_RECORD_MAX)
		jmap_set_refuse(job, jmap_set_error("tooLarge", NULL));
	else
		set_note(job, s->id, buf_slice(text), stored);
}

static json_t *new_code(struct jmap_job *job)
{
	struct random *random = job->context->random;
	struct buf *text = jmap_buf(job);
	uint8_t code[CODE_SIZE];

	random->fill(random, code, sizeof(code));
	hex_encode(slice_of(code, sizeof(code)), text);
	return jmap_text(buf_slice(text));
}

static void create(struct jmap_job *job)
{
	struct subscriptions *s = job->state;
	struct jmap_id id = jmap_number_id(
		JMAP_PUSH_LETTER,
		random_range(job->context->random, 1, INT64_MAX));
	json_t *error;

	s->expected = jmap_set_apply(job, NULL,
				     "deviceClientId url keys expires types");
	if (!s->expected)
		return;
	s->id = arena_printf(&job->arena, "%s", id.text);
	s->record = jmap_hold(job, json_copy(s->expected));
	error = check_creation(job);
	if (error) {
		jmap_set_refuse(job, error);
		return;
	}
	json_object_set_new(s->record, "user", jmap_text(job->context->user));
	json_object_set_new(s->record, "login", jmap_text(s->port.login));
	json_object_set_new(s->record, "code", new_code(job));
	if (s->rate_s < job->context->now_s)
		s->rate_s = job->context->now_s;
	s->rate_s += JMAP_PUSH_INTERVAL_S;
	set_note(job, JMAP_PUSH_RATE_NOTE,
		 slice_str(arena_printf(&job->arena, "%" PRId64, s->rate_s)),
		 store);
}

static void change_existing(struct jmap_job *job)
{
	struct subscriptions *s = job->state;
	const struct jmap_item *item = job->set->item;
	json_t *old = json_object_get(s->records, item->id), *error;

	s->id = item->id;
	s->record = NULL;
	if (!old) {
		jmap_set_refuse(job, jmap_set_error("notFound", NULL));
		return;
	}
	if (item->verb == JMAP_DESTROY) {
		store(job);
		return;
	}
	s->expected = jmap_set_apply(job, shown(job, s->id, old),
				     "verificationCode expires types");
	if (!s->expected)
		return;
	s->record = jmap_hold(job, json_copy(old));
	error = check_update(job);
	if (error)
		jmap_set_refuse(job, error);
	else
		store(job);
}

static void finish(struct jmap_job *job)
{
	jmap_set_report(job, json_null());
	json_object_del(job->result, "oldState");
	json_object_del(job->result, "newState");
	jmap_done(job);
}

static void begin_set(struct jmap_job *job)
{
	static const struct jmap_set_type type = {
		{ create, change_existing, change_existing }, NULL, finish
	};

	jmap_set_begin(job, &type, "create", json_null());
}

void jmap_push_set(struct jmap_job *job)
{
	read_all(job, begin_set);
}
