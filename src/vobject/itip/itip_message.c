/*
 * Writes scheduling messages (RFC 5546 3.2). Recipients who get the same
 * instances share one text.
 */
#include <inttypes.h>

#include "vobject/imip.h"
#include "vobject/itip/itip_object.h"
#include "vobject/personal.h"

/* A reply does not reveal what the attendee has noted in the event. */
#define IN_REPLY                                                      \
	"UID RECURRENCE-ID DTSTART DTEND DURATION DUE SUMMARY CLASS " \
	"PERCENT-COMPLETE COMPLETED"

/* These are written separately. */
#define REPLACED "DTSTAMP SEQUENCE ORGANIZER ATTENDEE REQUEST-STATUS"

/* A continuation line that stands for the address of a team's member. */
#define OPEN_ADDRESS " urn:x-murder:recipient\r"

struct itip_text {
	struct itip_text *next;
	struct itip_draft draft;
	struct slice text;
};

const char *itip_method_name(enum itip_method method)
{
	static const char *const names[] = { [ITIP_REQUEST] = "REQUEST",
					     [ITIP_REPLY] = "REPLY",
					     [ITIP_CANCEL] = "CANCEL" };

	return names[method];
}

static void write_person(const struct vprop *prop, struct buf *out)
{
	struct buf line = { 0 };

	itip_write_head(prop, ITIP_SERVER_PARAMS, &line);
	buf_add_octet(&line, ':');
	buf_add_slice(&line, prop->value);
	vline_write(buf_slice(&line), out);
	buf_fini(&line);
}

static bool is_copied(const struct itip_draft *draft, struct slice name)
{
	if (draft->method == ITIP_REPLY)
		return vname_in(name, IN_REPLY);
	return !vname_in(name, REPLACED " " ITIP_PERSONAL) &&
	       !(draft->method == ITIP_CANCEL && VNAME_IS(name, "STATUS"));
}

/* Whether its parts are private by a mark that the message does not carry. */
static bool needs_class(const struct itip_draft *draft)
{
	const struct itip_part *master = draft->object->master;

	if (draft->method == ITIP_REPLY)
		return false;
	return vobject_is_private(draft->object->root) ||
	       (master != NULL && vobject_is_private(master->comp) &&
		draft->choices[master->index] != ITIP_INCLUDE);
}

/* Mail orders equal SEQUENCEs by DTSTAMP, so two changes never share one. */
static int64_t stamp_of(const struct itip_call *call)
{
	int64_t now_s = call->context->now_s;
	int64_t last_s = call->mailed.stamp_s;

	return last_s >= now_s && last_s < now_s + VDAY / 2 ? last_s + 1
							    : now_s;
}

/* The recipient's line, if the object does not list it. */
static const struct vprop *hidden_line(const struct itip_draft *draft,
				       const struct itip_part *part)
{
	const struct itip_attendee *own =
		itip_attendee(part, draft->attendee->person);

	return own != NULL && own->is_hidden ? own->prop : NULL;
}

/* A hidden member's line leaves the address open, so that all share a text. */
static void write_own(const struct itip_attendee *own, struct buf *out)
{
	struct slice line = own->prop->text;

	if (!own->is_hidden) {
		write_person(own->prop, out);
		return;
	}
	vline_write(slice_first(line, line.len - own->prop->value.len), out);
	buf_add_str(out, OPEN_ADDRESS "\n");
}

struct slice itip_text_for(const struct itip_message *message,
			   struct arena *arena)
{
	struct slice rest = message->text, unwritten = rest, text;
	struct buf out = { 0 };

	for (unsigned count = 0; rest.len > 0 && count < ITIP_COMPONENTS_MAX;) {
		size_t before = unwritten.len - rest.len;

		if (!slice_eq(slice_cut(&rest, '\n'), SLICE_LIT(OPEN_ADDRESS)))
			continue;
		buf_add_slice(&out, slice_first(unwritten, before));
		vline_write(slice_str(arena_printf(arena, " mailto:%.*s",
						   SLICE_FMT(message->to))),
			    &out);
		unwritten = rest;
		count++;
	}
	if (out.len == 0)
		return message->text;
	buf_add_slice(&out, unwritten);
	text = arena_take(arena, &out);
	return text;
}

static void write_part(const struct itip_draft *draft,
		       const struct itip_part *part, bool makes_private,
		       struct buf *out)
{
	const struct itip_object *object = draft->object;
	const struct vcomp *comp = part->comp;

	vcomp_write_begin(comp, out);
	buf_add_str(out, "DTSTAMP:");
	vtime_write(VTIME_UTC, stamp_of(object->call), out);
	buf_printf(out, "\r\nSEQUENCE:%" PRIu64 "\r\n",
		   part->sequence + draft->raise);
	write_person(object->organizer_prop, out);
	if (makes_private)
		buf_add_str(out, "CLASS:PRIVATE\r\n");
	for (const struct vprop *p = comp->props; p != NULL; p = p->next) {
		if (!draft->alone && VNAME_IS(p->name, "ATTENDEE"))
			write_person(p, out);
		else if (is_copied(draft, p->name) &&
			 !(makes_private && VNAME_IS(p->name, "CLASS")))
			vline_write(p->text, out);
		itip_spend(object->call, 4);
	}
	if (draft->alone || hidden_line(draft, part))
		write_own(itip_attendee(part, draft->attendee->person), out);
	if (!draft->alone && draft->method == ITIP_CANCEL)
		buf_add_str(out, "STATUS:CANCELLED\r\n");
	for (const struct itip_part *other = object->parts;
	     part == object->master && other != NULL; other = other->next) {
		if (draft->choices[other->index] == ITIP_EXCLUDE)
			vline_write(itip_exdate(other), out);
	}
	for (const struct vcomp *c = comp->comps; c != NULL; c = c->next) {
		if (is_copied(draft, c->name))
			vcomp_write(c, out);
	}
	vcomp_write_end(comp, out);
}

static struct slice write_text(const struct itip_draft *draft)
{
	const struct itip_object *object = draft->object;
	bool makes_private = needs_class(draft);
	struct buf out = { 0 };

	buf_printf(&out,
		   "BEGIN:VCALENDAR\r\nVERSION:2.0\r\nPRODID:" VOBJECT_PRODID
		   "\r\nMETHOD:%s\r\n",
		   itip_method_name(draft->method));
	for (const struct vcomp *c = object->root->comps; c; c = c->next) {
		if (VNAME_IS(c->name, "VTIMEZONE"))
			vcomp_write(c, &out);
	}
	TREE_FOREACH (&object->by_key, node) {
		const struct itip_part *part = (const struct itip_part *)node;

		if (draft->choices[part->index] == ITIP_INCLUDE &&
		    out.len <= ITIP_OUTPUT_MAX)
			write_part(draft, part, makes_private, &out);
	}
	buf_add_str(&out, "END:VCALENDAR\r\n");
	itip_spend(object->call, out.len);
	return arena_take(object->call->context->arena, &out);
}

static bool have_same_text(const struct itip_draft *a,
			   const struct itip_draft *b)
{
	if (a->object != b->object || a->method != b->method ||
	    a->alone != b->alone ||
	    memcmp(a->choices, b->choices, a->object->part_count) != 0)
		return false;
	ITIP_EACH_PART (a->object, part) {
		const struct vprop *one, *other;

		if (a->choices[part->index] != ITIP_INCLUDE)
			continue;
		one = hidden_line(a, part);
		other = hidden_line(b, part);
		if (one && other ? !slice_eq(one->params, other->params)
				 : one || other || a->alone)
			return false;
	}
	return true;
}

static struct slice text_of(const struct itip_draft *draft)
{
	struct itip_call *call = draft->object->call;
	struct itip_text *known;

	if (draft->alone && !draft->attendee->is_hidden)
		return write_text(draft);
	for (known = call->texts; known != NULL; known = known->next) {
		if (have_same_text(&known->draft, draft))
			return known->text;
	}
	known = ARENA_NEW(&call->arena, struct itip_text);
	*known = (struct itip_text){ call->texts, *draft, write_text(draft) };
	call->texts = known;
	return known->text;
}

static void note_mail(const struct itip_draft *draft)
{
	struct itip_call *call = draft->object->call;
	struct itip_entry entry = {
		.fact = ITIP_MAILED,
		.key = ITIP_MASTER,
		.version = { call->mailed.sequence, stamp_of(call) },
	};

	ITIP_EACH_PART (draft->object, part) {
		uint64_t sequence = part->sequence + draft->raise;

		if (draft->method == ITIP_CANCEL &&
		    draft->choices[part->index] == ITIP_INCLUDE &&
		    sequence >= entry.version.sequence && sequence < INT32_MAX)
			entry.version.sequence = sequence + 1;
	}
	(void)itip_record_note(&call->record, entry);
}

const char *itip_send(const struct itip_draft *draft)
{
	const struct itip_object *object = draft->object;
	struct itip_call *call = object->call;
	struct arena *arena = call->context->arena;
	bool replies = draft->method == ITIP_REPLY;
	struct slice organizer = object->organizer_prop->value;
	struct slice attendee = draft->attendee->prop->value;
	const struct itip_person *to =
		replies ? object->organizer : draft->attendee->person;
	bool by_mail = to->party.user == 0;
	struct itip_message *message;

	if ((by_mail && call->is_history && !to->forced) ||
	    !itip_spend(call, organizer.len + attendee.len))
		return NULL;
	if (to->party.has_all_members && !replies)
		return ITIP_PENDING;
	if (to->party.status[0] != '1')
		return to->party.status;
	message = ARENA_NEW(arena, struct itip_message);
	*message = (struct itip_message){
		.method = draft->method,
		.from = itip_address(arena, replies ? attendee : organizer),
		.to = itip_address(arena, replies ? organizer : attendee),
		.user = to->party.user,
		.refresh = draft->refresh,
	};
	if (by_mail &&
	    !(imip_is_address(message->from) && imip_is_address(message->to)))
		return ITIP_NO_ROUTE;
	if (by_mail)
		note_mail(draft);
	if (!replies && !draft->refresh)
		draft->attendee->person->is_notified = true;
	message->text = text_of(draft);
	*call->messages_end = message;
	call->messages_end = &message->next;
	call->message_count++;
	return to->party.status;
}
