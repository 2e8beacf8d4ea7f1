/*
 * Identities (RFC 8621 section 6).
 *
 * Each of the user's addresses has one that cannot be deleted. What a client
 * changes in it, and each further identity, is a note with its JSON.
 */
#include <inttypes.h>

#include "base/text/letter_case.h"
#include "jmap/outgoing.h"
#include "jmap/personal.h"
#include "jmap/standard/changes.h"
#include "jmap/standard/get.h"
#include "jmap/standard/set.h"

#define SETTABLE "name replyTo bcc textSignature htmlSignature"
#define PROPERTIES "id email mayDelete " SETTABLE

/* ---- reading ---- */

bool jmap_is_own_address(const struct jmap_job *job, struct slice address)
{
	const struct jmap_ask_addresses *own = &job->personal->addresses;

	for (size_t i = 0; i < own->count; i++)
		if (letter_case_eq(own->list[i], address))
			return true;
	return json_is_true(json_object_getn(job->personal->verdicts,
					     (const char *)address.data,
					     address.len));
}

static void check_next_sender(struct jmap_job *job);

static void got_verdict(struct jmap_job *job)
{
	struct slice address = job->ask.sender.address;

	json_object_setn(job->personal->verdicts, (const char *)address.data,
			 address.len, json_boolean(job->ask.sender.is_allowed));
	check_next_sender(job);
}

/* An address above the limit has no verdict, so it is refused. */
static void check_next_sender(struct jmap_job *job)
{
	struct jmap_personal *p = job->personal;
	json_t *address;

	JMAP_EACH (p->senders, i, address) {
		if (i == JMAP_SENDERS_MAX)
			break;
		if (!jmap_is_mail_address(jmap_slice(address)) ||
		    jmap_is_own_address(job, jmap_slice(address)) ||
		    json_object_get(p->verdicts, json_string_value(address)))
			continue;
		job->ask.sender =
			(struct jmap_ask_sender){ .address =
							  jmap_slice(address) };
		jmap_ask(job, JMAP_ASK_SENDER, got_verdict);
		return;
	}
	jmap_go(job, p->after_check);
}

void jmap_check_senders(struct jmap_job *job, json_t *addresses,
			jmap_step *next)
{
	struct jmap_personal *p = job->personal;

	if (!p->verdicts)
		p->verdicts = jmap_hold(job, json_object());
	p->senders = addresses;
	p->after_check = next;
	check_next_sender(job);
}

/* `given` has the properties that differ from the defaults. */
static json_t *identity(const struct jmap_job *job, const char *id,
			json_t *email, bool may_delete, json_t *given)
{
	json_t *object = json_pack(
		"{ss so sO sn sn ss ss sb}", "id", id, "name",
		jmap_text(may_delete ? SLICE_NONE
				     : job->personal->addresses.full_name),
		"email", email, "replyTo", "bcc", "textSignature", "",
		"htmlSignature", "", "mayDelete", may_delete);
	const char *name;
	json_t *value;

	JMAP_EACH_MEMBER (given, name, value)
		if (jmap_is_among(SETTABLE, name) && !json_is_null(value))
			json_object_set(object, name, value);
	return object;
}

static void add_stored(struct jmap_job *job, const struct jmap_note *note)
{
	json_t *objects = job->personal->objects;
	const char *id =
		arena_dup(&job->arena, note->name.data, note->name.len);
	json_t *stored =
		jmap_hold(job, json_loadb((const char *)note->value.data,
					  note->value.len, 0, NULL));
	const json_t *automatic = json_object_get(objects, id);
	json_t *email =
		json_object_get(automatic ? automatic : stored, "email");

	/* Without its own address, the note is of one that the user has lost.
	 */
	if (json_is_string(email) && jmap_is_id(note->name))
		json_object_set_new(
			objects, id,
			identity(job, id, email, !automatic, stored));
}

static void got_notes(struct jmap_job *job)
{
	struct jmap_personal *p = job->personal;
	struct buf *folded = jmap_buf(job);

	for (size_t i = 0; i < p->addresses.count; i++) {
		json_t *email = jmap_hold(job, jmap_text(p->addresses.list[i]));
		struct jmap_id id;

		buf_clear(folded);
		letter_case_fold(p->addresses.list[i], folded);
		id = jmap_number_id('I', xxh3(buf_slice(folded)));
		json_object_set_new(p->objects, id.text,
				    identity(job, id.text, email, false, NULL));
	}
	p->stored = job->ask.notes.count;
	for (size_t i = 0; i < p->stored; i++)
		add_stored(job, &job->ask.notes.list[i]);
	jmap_go(job, p->next);
}

static void got_addresses(struct jmap_job *job)
{
	job->personal->addresses = job->ask.addresses;
	job->ask.notes = (struct jmap_ask_notes){
		.arena = &job->arena, .prefix = SLICE_LIT(JMAP_IDENTITY_NOTES)
	};
	jmap_ask(job, JMAP_ASK_NOTES, got_notes);
}

void jmap_identities_read(struct jmap_job *job, jmap_step *next)
{
	jmap_personal_begin(job, next);
	job->ask.addresses =
		(struct jmap_ask_addresses){ .arena = &job->arena };
	jmap_ask(job, JMAP_ASK_ADDRESSES, got_addresses);
}

static void get(struct jmap_job *job)
{
	json_t *objects = job->personal->objects;

	jmap_get_from(job, objects, PROPERTIES, jmap_listing_state(objects));
}

void jmap_identity_get(struct jmap_job *job)
{
	jmap_identities_read(job, get);
}

static void changes(struct jmap_job *job)
{
	jmap_changes_from(job, job->personal->objects);
}

void jmap_identity_changes(struct jmap_job *job)
{
	jmap_identities_read(job, changes);
}

/* ---- Identity/set ---- */

struct change {
	json_t *expected;
	json_t *made; /* NULL: it is destroyed */
	const char *id;
};

static bool is_address_list(json_t *list)
{
	json_t *address;

	JMAP_EACH (list, i, address) {
		const json_t *name = jmap_member(address, "name");

		if (!json_is_string(json_object_get(address, "email")) ||
		    (name && !json_is_string(name)))
			return false;
	}
	return json_is_array(list);
}

static void stored(struct jmap_job *job)
{
	json_t *objects = job->personal->objects;
	struct change *c = job->state;

	if (!c->made) {
		json_object_del(objects, c->id);
		job->personal->stored--;
		jmap_set_accept(job, NULL);
		return;
	}
	job->personal->stored += job->set->item->verb == JMAP_CREATE;
	json_object_set(objects, c->id, c->made);
	jmap_set_accept(job,
			jmap_differences(c->expected, c->made,
					 job->set->item->verb == JMAP_UPDATE));
}

static void store(struct jmap_job *job, const char *id, json_t *made)
{
	struct change *c = job->state;
	struct buf *text = jmap_buf(job);
	json_t *note = jmap_hold(job, json_copy(made));

	c->id = id;
	c->made = jmap_hold(job, made);
	if (json_is_false(json_object_get(note, "mayDelete")))
		json_object_del(note, "email");
	if (note)
		jmap_add_json(note, text);
	job->ask.set_note.note = (struct jmap_note){
		slice_str(arena_printf(&job->arena, JMAP_IDENTITY_NOTES "%s",
				       id)),
		buf_slice(text)
	};
	if (job->personal->addresses.login_refusal)
		jmap_set_refuse(
			job,
			jmap_set_error("forbidden",
				       job->personal->addresses.login_refusal));
	else
		jmap_ask(job, JMAP_ASK_SET_NOTE, stored);
}

/* False: the item was refused. */
static bool read_item(struct jmap_job *job, json_t *base)
{
	struct change *c = job->state;
	json_t *invalid = jmap_hold(job, json_array()), *value;
	const char *name;

	c->expected =
		jmap_set_apply(job, base, base ? SETTABLE : "email " SETTABLE);
	if (!c->expected)
		return false;
	JMAP_EACH_MEMBER (c->expected, name, value)
		if (jmap_is_among("replyTo bcc", name)
			    ? !json_is_null(value) && !is_address_list(value)
			    : !json_is_string(value) &&
				      strcmp(name, "mayDelete") != 0)
			json_array_append_new(invalid, json_string(name));
	if (!json_object_get(c->expected, "email"))
		json_array_append_new(invalid, json_string("email"));
	if (json_array_size(invalid) > 0)
		jmap_set_refuse(job, jmap_invalid_list(json_incref(invalid)));
	return json_array_size(invalid) == 0;
}

static void create_checked(struct jmap_job *job)
{
	const struct change *c = job->state;
	const char *id = arena_printf(&job->arena, "J%" PRIx64,
				      random_u64(job->context->random));
	json_t *email = json_object_get(c->expected, "email");

	if (!jmap_is_own_address(job, jmap_slice(email)))
		jmap_set_refuse(job, jmap_set_error("forbiddenFrom", NULL));
	else if (job->personal->stored >= JMAP_IDENTITIES_MAX)
		jmap_set_refuse(job, jmap_set_error("overQuota",
						    "too many identities"));
	else
		store(job, id, identity(job, id, email, true, c->expected));
}

static void create(struct jmap_job *job)
{
	const struct change *c = job->state;

	if (read_item(job, NULL))
		jmap_check_senders(
			job,
			jmap_hold(job,
				  json_pack("[O]", json_object_get(c->expected,
								   "email"))),
			create_checked);
}

static void change_existing(struct jmap_job *job)
{
	const struct jmap_item *item = job->set->item;
	json_t *old = json_object_get(job->personal->objects, item->id);
	bool may_delete = json_is_true(json_object_get(old, "mayDelete"));
	const struct change *c = job->state;

	if (!old)
		jmap_set_refuse(job, jmap_set_error("notFound", NULL));
	else if (item->verb == JMAP_DESTROY && !may_delete)
		jmap_set_refuse(job, jmap_set_error("forbidden", NULL));
	else if (item->verb == JMAP_DESTROY)
		store(job, item->id, NULL);
	else if (read_item(job, old))
		store(job, item->id,
		      identity(job, item->id, json_object_get(old, "email"),
			       may_delete, c->expected));
}

static void finish(struct jmap_job *job)
{
	jmap_set_report(job, jmap_listing_state(job->personal->objects));
	jmap_done(job);
}

static void begin_set(struct jmap_job *job)
{
	static const struct jmap_set_type type = {
		{ create, change_existing, change_existing }, NULL, finish
	};

	job->state = JMAP_NEW(job, struct change);
	jmap_set_begin(job, &type, "create",
		       jmap_listing_state(job->personal->objects));
}

void jmap_identity_set(struct jmap_job *job)
{
	jmap_identities_read(job, begin_set);
	job->ask.addresses.sends = true;
}
