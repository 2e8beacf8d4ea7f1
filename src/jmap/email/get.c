/*
 * Email/get, Email/changes and Email/parse (RFC 8621 sections 4.2, 4.3, 4.9).
 *
 * One request for bodies covers the ranges of many emails. Only the last of
 * them can need more than that request brings.
 */
#include "jmap/blob.h"
#include "jmap/email/list.h"
#include "jmap/message/dates.h"
#include "jmap/message/reading.h"
#include "jmap/standard/changes.h"
#include "jmap/standard/get.h"

/* An email whose ranges are being read. */
struct slot {
	json_t *object;
	struct jmap_reading *reading;
	struct sha256 hash;
	size_t range;    /* the first that was not asked for completely */
	uint64_t offset; /* within that */
};

struct getting {
	const struct jmap_wants *wants;
	struct jmap_pages pages;
	bool takes_state; /* from the next page */
	json_t *list;
	json_t *missing;
	struct arena *structures;
	struct slot slots[JMAP_PIECES_MAX];
	size_t count;
	struct jmap_piece pieces[JMAP_PIECES_MAX];
	struct {
		struct jmap_reading *reading;
		size_t range;
	} targets[JMAP_PIECES_MAX];
	size_t piece_count;
	size_t bytes; /* of the pieces */
	struct buf *read;
};

static void getting_fini(void *arg)
{
	struct getting *g = arg;

	for (size_t i = 0; i < g->count; i++) {
		jmap_reading_free(&g->slots[i].reading);
		json_decref(g->slots[i].object);
	}
}

static void put_if(const struct jmap_wants *wants, json_t *object,
		   const char *name, json_t *value)
{
	if (jmap_wants_has(wants, name))
		json_object_set(object, name, value);
	json_decref(value);
}

static json_t *metadata(const struct jmap_wants *wants,
			const struct jmap_email *email)
{
	json_t *object = json_object();

	put_if(wants, object, "id", jmap_id_json(jmap_email_id(email->id)));
	put_if(wants, object, "threadId",
	       jmap_id_json(jmap_number_id(JMAP_THREAD_LETTER, email->thread)));
	put_if(wants, object, "blobId",
	       jmap_id_json(jmap_blob_id(0, email->id)));
	put_if(wants, object, "size", json_integer((json_int_t)email->size));
	if (jmap_wants_has(wants, "mailboxIds"))
		json_object_set_new(object, "mailboxIds",
				    jmap_mailboxes_json(email));
	if (jmap_wants_has(wants, "keywords"))
		json_object_set_new(object, "keywords",
				    jmap_keywords_json(email->keywords));
	if (jmap_wants_has(wants, "receivedAt"))
		json_object_set_new(object, "receivedAt",
				    jmap_utc_date_json(email->date_s));
	return object;
}

/* ---- Email/get ---- */

/* False: the request is full before the slot has all its ranges. */
static bool add_pieces(struct getting *g, struct slot *slot)
{
	while (slot->reading &&
	       slot->range < jmap_reading_count(slot->reading)) {
		struct mail_range range =
			jmap_reading_range(slot->reading, slot->range);
		uint64_t len = range.len - slot->offset;

		if (len > JMAP_PIECES_BYTES_MAX - g->bytes)
			len = JMAP_PIECES_BYTES_MAX - g->bytes;
		if (len == 0 || g->piece_count == JMAP_PIECES_MAX)
			return false;
		g->targets[g->piece_count].reading = slot->reading;
		g->targets[g->piece_count].range = slot->range;
		g->pieces[g->piece_count++] = (struct jmap_piece){
			slot->hash, range.offset + slot->offset, (size_t)len
		};
		g->bytes += (size_t)len;
		slot->offset += len;
		if (slot->offset == range.len) {
			slot->range++;
			slot->offset = 0;
		}
	}
	return true;
}

/* False: the call has ended. */
static bool add_slot(struct jmap_job *job, const struct jmap_email *email)
{
	struct getting *g = job->state;
	struct slot *slot = &g->slots[g->count++];
	const struct mime_part *root;
	struct jmap_id blob;

	*slot = (struct slot){ .object = metadata(g->wants, email),
			       .hash = email->hash };
	if (!jmap_wants_message(g->wants))
		return true;
	root = jmap_email_root(email, g->structures);
	if (!root) {
		jmap_give_up(job, ERR_MISSING_BODY);
		return false;
	}
	blob = jmap_blob_id(0, email->id);
	slot->reading = jmap_reading_new(
		g->wants, root,
		arena_slice(g->structures, slice_str(blob.text)),
		jmap_bytes_left(job));
	return true;
}

/* Moves the complete emails to the list. False: the call has ended. */
static bool finish_slots(struct jmap_job *job)
{
	struct getting *g = job->state;
	size_t count = g->count;

	for (size_t i = 0; i < count; i++) {
		struct slot slot = g->slots[i];

		if (slot.reading &&
		    slot.range < jmap_reading_count(slot.reading)) {
			g->slots[0] = slot;
			g->count = 1;
			return true;
		}
		if (slot.reading &&
		    !jmap_reading_finish(slot.reading, slot.object)) {
			jmap_fail_too_large(job);
			return false;
		}
		if (!jmap_spend(job, slot.object))
			return false;
		json_array_append_new(g->list, slot.object);
		jmap_reading_free(&slot.reading);
		g->slots[i] = (struct slot){ .object = NULL };
	}
	g->count = 0;
	arena_clear(g->structures);
	return true;
}

static void get_more(struct jmap_job *job);

static void got_bodies(struct jmap_job *job)
{
	struct getting *g = job->state;
	struct slice rest = buf_slice(g->read);

	for (size_t i = 0; i < g->piece_count; i++) {
		jmap_reading_feed(g->targets[i].reading, g->targets[i].range,
				  slice_first(rest, g->pieces[i].len));
		rest = slice_from(rest, g->pieces[i].len);
	}
	g->piece_count = g->bytes = 0;
	if (finish_slots(job))
		jmap_go(job, get_more);
}

/* The index may have changed since the account was opened. */
static void take_state(struct jmap_job *job)
{
	struct getting *g = job->state;
	struct jmap_states states = job->open->states;

	g->takes_state = false;
	(void)jmap_answer(g->pages.answer, &states);
	jmap_put(job, "state", jmap_state(&states, JMAP_TYPE_EMAIL));
	job->open->is_stale |= states.numbers[JMAP_TYPE_EMAIL] !=
			       job->open->states.numbers[JMAP_TYPE_EMAIL];
}

/* The page is turned only when no slot borrows from it. */
static void get_more(struct jmap_job *job)
{
	struct getting *g = job->state;
	bool has_room = g->count == 0 || add_pieces(g, &g->slots[0]);
	struct jmap_email email;

	if (g->takes_state && g->pages.is_unread)
		take_state(job);
	while (has_room && g->count < JMAP_PIECES_MAX &&
	       jmap_pages_next(&g->pages, &email)) {
		if (!email.exists)
			json_array_append_new(
				g->missing,
				jmap_id_json(jmap_email_id(email.id)));
		else if (!add_slot(job, &email))
			return;
		else
			has_room = add_pieces(g, &g->slots[g->count - 1]);
	}
	job->ask.bodies = (struct jmap_ask_bodies){ job->open->group, g->pieces,
						    g->piece_count, g->read };
	if (g->piece_count > 0)
		jmap_ask(job, JMAP_ASK_BODIES, got_bodies);
	else if (g->count > 0)
		jmap_go(job, got_bodies);
	else if (!jmap_pages_turn(job, &g->pages, get_more))
		jmap_done(job);
}

static void begin_get(struct jmap_job *job)
{
	struct getting *g = job->state;
	json_t *ids = jmap_distinct_ids(job, "ids");
	struct buf *bytes = jmap_buf(job);

	if (!ids)
		return;
	g->list = json_array();
	g->missing = json_array();
	g->structures = jmap_scratch(job);
	g->read = jmap_buf(job);
	jmap_defer(job, getting_fini, g);
	jmap_put(job, "state", jmap_state(&job->open->states, JMAP_TYPE_EMAIL));
	jmap_put(job, "list", g->list);
	jmap_put(job, "notFound", g->missing);
	jmap_add_email_ids(ids, bytes, g->missing);
	jmap_pages_of_ids(job, &g->pages, buf_slice(bytes),
			  jmap_wants_message(g->wants)
				  ? JMAP_DETAIL_ROW | JMAP_DETAIL_STRUCTURE
				  : JMAP_DETAIL_ROW);
	get_more(job);
}

/* NULL: the call has ended. */
static const struct jmap_wants *parse_wants(struct jmap_job *job, bool is_parse)
{
	const char *why;
	const struct jmap_wants *wants =
		jmap_wants_parse(job->args, is_parse, &job->arena, &why);

	if (!wants)
		jmap_fail(job, "invalidArguments", why);
	return wants;
}

void jmap_email_get(struct jmap_job *job)
{
	struct getting *g = job->state = JMAP_NEW(job, struct getting);

	/* A list of all ids is read earlier, and may lack newer emails. */
	g->takes_state = jmap_arg(job, "ids") != NULL;
	g->wants = parse_wants(job, false);
	if (g->wants)
		jmap_default_ids(job, JMAP_TYPE_EMAIL, begin_get);
}

void jmap_email_changes(struct jmap_job *job)
{
	jmap_changes_of(job, JMAP_TYPE_EMAIL);
}

/* ---- Email/parse ---- */

struct parsing {
	const struct jmap_wants *wants;
	json_t *ids;
	size_t next;
	json_t *id;
	json_t *parsed;
	json_t *not_parsable;
	json_t *missing;
	struct arena *arena;
};

/* NULL: it is too large. */
static json_t *parsed_email(struct jmap_job *job, struct slice message)
{
	static const char *const nulls[] = { "id", "threadId", "mailboxIds",
					     "keywords", "receivedAt" };
	struct parsing *p = job->state;
	struct jmap_reading *reading =
		jmap_reading_new(p->wants, mime_parse(message, p->arena),
				 jmap_slice(p->id), jmap_bytes_left(job));
	json_t *object = json_object();

	for (size_t i = 0; i < ARRAY_LEN(nulls); i++)
		put_if(p->wants, object, nulls[i], json_null());
	put_if(p->wants, object, "blobId", json_incref(p->id));
	put_if(p->wants, object, "size", json_integer((json_int_t)message.len));
	for (size_t i = 0; i < jmap_reading_count(reading); i++) {
		struct mail_range range = jmap_reading_range(reading, i);

		jmap_reading_feed(reading, i,
				  slice_of(message.data + range.offset,
					   (size_t)range.len));
	}
	if (!jmap_reading_finish(reading, object)) {
		json_decref(object);
		object = NULL;
	}
	jmap_reading_free(&reading);
	arena_clear(p->arena);
	return object;
}

static void parse_next(struct jmap_job *job);

static void parse_blob(struct jmap_job *job)
{
	struct slice message = buf_slice(&job->blob->bytes);
	struct parsing *p = job->state;
	json_t *object;

	if (!job->blob->exists) {
		json_array_append(p->missing, p->id);
	} else if (job->blob->is_too_large || !jmap_is_message(message)) {
		json_array_append(p->not_parsable, p->id);
	} else {
		object = parsed_email(job, message);
		json_object_set_new(p->parsed, json_string_value(p->id),
				    object);
		if (!object)
			jmap_fail_too_large(job);
		if (!object || !jmap_spend(job, object))
			return;
	}
	jmap_go(job, parse_next);
}

static void parse_next(struct jmap_job *job)
{
	struct parsing *p = job->state;

	p->id = json_array_get(p->ids, p->next++);
	if (p->id) {
		jmap_blob_load(job, job->open, jmap_slice(p->id),
			       job->context->message_max, parse_blob);
		return;
	}
	jmap_put_or_null(job, "parsed", p->parsed);
	jmap_put_or_null(job, "notParsable", p->not_parsable);
	jmap_put_or_null(job, "notFound", p->missing);
	jmap_done(job);
}

void jmap_email_parse(struct jmap_job *job)
{
	struct parsing *p = job->state = JMAP_NEW(job, struct parsing);

	p->wants = parse_wants(job, true);
	p->ids = p->wants ? jmap_distinct_ids(job, "blobIds") : NULL;
	if (!p->ids)
		return;
	p->parsed = jmap_hold(job, json_object());
	p->not_parsable = jmap_hold(job, json_array());
	p->missing = jmap_hold(job, json_array());
	p->arena = jmap_scratch(job);
	parse_next(job);
}
