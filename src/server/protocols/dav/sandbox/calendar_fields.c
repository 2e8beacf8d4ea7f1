/*
 * All functions share one layout, in which an unused field takes a byte.
 */
#include "server/protocols/dav/sandbox/calendar_fields.h"

#include "base/text/printable.h"
#include "server/protocols/dav/schedule/parcel.h"
#include "vobject/imip.h"

#define WORD_MAX 64 /* bytes of a status or a precondition */

static unsigned choice(struct codec *codec, unsigned value, unsigned last)
{
	return codec_enum(codec, value, 0, last);
}

/* Returns `node`, which may be NULL; when decoding, a zeroed one or NULL. */
static void *optional(struct codec *codec, const void *node, size_t size)
{
	union {
		const void *given;
		void *fields;
	} same = { node };

	if (!codec_flag(codec, node != NULL))
		return NULL;
	return codec_decodes(codec) ? arena_zalloc(codec->arena, 1, size)
				    : same.fields;
}

static void word_field(struct codec *codec, const char **word)
{
	struct slice text = *word ? slice_str(*word) : SLICE_NONE;

	codec_bytes(codec, &text, WORD_MAX);
	if (codec_decodes(codec))
		*word = arena_dup(codec->arena, text.data, text.len);
}

static void range_fields(struct codec *codec, struct vobject_range *range)
{
	codec_signed(codec, &range->start);
	codec_signed(codec, &range->end);
}

/* ---- from the node ---- */

static struct vobject_text_match *texts_fields(struct codec *codec,
					       struct vobject_text_match *text)
{
	text = optional(codec, text, sizeof(*text));
	if (!text)
		return NULL;
	codec_bytes(codec, &text->text, SIZE_MAX);
	text->collation =
		choice(codec, text->collation, VOBJECT_COLLATE_UNICODE);
	text->type = choice(codec, text->type, VOBJECT_ENDS_WITH);
	codec_bool(codec, &text->negate);
	text->next = texts_fields(codec, text->next);
	return text;
}

/* VOBJECT_FILTER_NODES_MAX bounds the recursion, also for parts. */
static struct vobject_filter *filter_fields(struct codec *codec,
					    const struct vobject_filter *given)
{
	struct vobject_filter *filter = optional(codec, given, sizeof(*given));

	if (!filter)
		return NULL;
	codec_bytes(codec, &filter->name, SIZE_MAX);
	codec_bool(codec, &filter->not_defined);
	codec_bool(codec, &filter->any_of);
	codec_bool(codec, &filter->has_range);
	range_fields(codec, &filter->range);
	filter->texts = texts_fields(codec, filter->texts);
	filter->comps = filter_fields(codec, filter->comps);
	filter->props = filter_fields(codec, filter->props);
	filter->params = filter_fields(codec, filter->params);
	filter->next = filter_fields(codec, filter->next);
	return filter;
}

static struct vobject_part *part_fields(struct codec *codec,
					struct vobject_part *part)
{
	part = optional(codec, part, sizeof(*part));
	if (!part)
		return NULL;
	codec_bytes(codec, &part->name, SIZE_MAX);
	codec_bool(codec, &part->no_value);
	codec_bool(codec, &part->all_props);
	codec_bool(codec, &part->all_comps);
	part->props = part_fields(codec, part->props);
	part->comps = part_fields(codec, part->comps);
	part->next = part_fields(codec, part->next);
	return part;
}

static struct vobject_select *select_fields(struct codec *codec,
					    const struct vobject_select *given)
{
	struct vobject_select *select = optional(codec, given, sizeof(*given));

	if (!select)
		return NULL;
	select->part = part_fields(codec, select->part);
	codec_bool(codec, &select->expand);
	codec_bool(codec, &select->limit_recurrences);
	range_fields(codec, &select->range);
	codec_bool(codec, &select->limit_freebusy);
	range_fields(codec, &select->freebusy_range);
	codec_var32(codec, &select->card_version);
	return select;
}

void calendar_request_fields(struct codec *codec,
			     struct calendar_request *request)
{
	struct itip_message *message = &request->message;

	request->op = choice(codec, request->op, CALENDAR_OP_LAST);
	codec_bool(codec, &request->is_card);
	codec_bytes(codec, &request->timezone, SIZE_MAX);
	range_fields(codec, &request->range);
	codec_bool(codec, &request->has_view);
	request->filter = filter_fields(codec, request->filter);
	request->select = select_fields(codec, request->select);
	codec_bool(codec, &request->joins);
	codec_bytes(codec, &request->sent, SIZE_MAX);
	codec_bool(codec, &request->merge);
	codec_bool(codec, &request->no_reply);
	codec_bool(codec, &request->has_returned);
	codec_var32(codec, &request->attendees_max);
	codec_var64(codec, &request->writer);
	codec_bytes(codec, &request->owner_address, SIZE_MAX);
	codec_bytes(codec, &request->held, SIZE_MAX);
	codec_bool(codec, &request->is_duplicate);
	codec_bool(codec, &request->accepts);
	message->method = choice(codec, message->method, ITIP_CANCEL);
	codec_bytes(codec, &message->from, SIZE_MAX);
	codec_bytes(codec, &message->to, SIZE_MAX);
	codec_bytes(codec, &message->text, SIZE_MAX);
	codec_bool(codec, &message->refresh);
	codec_signed(codec, &request->made_s);
}

static void progress_fields(struct codec *codec,
			    struct calendar_progress *progress)
{
	codec_var(codec, &progress->steps, VOBJECT_QUERY_STEPS_MAX + 1);
	codec_bytes(codec, &progress->state, SIZE_MAX);
}

void calendar_setting_fields(struct codec *codec,
			     struct calendar_setting *setting)
{
	progress_fields(codec, &setting->progress);
	codec_bool(codec, &setting->has_owner);
	codec_var64(codec, &setting->owner);
	codec_signed(codec, &setting->now_s);
	codec_bytes(codec, &setting->parties, SIZE_MAX);
}

void calendar_item_fields(struct codec *codec, struct calendar_item *item)
{
	codec_bytes(codec, &item->text, SIZE_MAX);
	codec_bytes(codec, &item->other, SIZE_MAX);
	codec_bool(codec, &item->is_filtered);
}

void calendar_party_fields(struct codec *codec, struct itip_party *party)
{
	codec_var64(codec, &party->user);
	word_field(codec, &party->status);
	codec_bool(codec, &party->is_hosted);
	codec_bytes(codec, &party->members, SIZE_MAX);
	codec_bool(codec, &party->has_all_members);
	codec_bytes(codec, &party->roll, SIZE_MAX);
}

/* ---- from the worker ---- */

/* The precondition becomes the name of an XML element. */
static void problem_fields(struct codec *codec, struct vobject_problem *problem)
{
	struct slice text = slice_str(problem->text);
	const char *name;

	word_field(codec, &problem->precondition);
	codec_var32(codec, &problem->line);
	codec_bytes(codec, &text, sizeof(problem->text) - 1);
	if (!codec_decodes(codec))
		return;
	name = problem->precondition;
	if (name[0] < 'a' ||
	    name[strspn(name, "abcdefghijklmnopqrstuvwxyz-")] != '\0' ||
	    printable_span(text) < text.len)
		codec_fail(codec, ERR_INVALID);
	else if (text.len > 0)
		memcpy(problem->text, text.data, text.len);
}

static void messages_fields(struct codec *codec, struct calendar_result *result)
{
	const struct itip_message *next = result->messages;
	struct parcel parcel = { .count = result->count };

	if (next)
		parcel.messages = arena_zalloc(codec->arena, parcel.count,
					       sizeof(*parcel.messages));
	for (size_t i = 0; next; next = next->next)
		parcel.messages[i++].itip = *next;
	parcel_messages_fields(codec, &parcel);
	result->count = parcel.count;
	result->messages = NULL;
	for (size_t i = parcel.count; i > 0; i--) {
		parcel.messages[i - 1].itip.next = result->messages;
		result->messages = &parcel.messages[i - 1].itip;
	}
}

static struct availability_request *
availability_fields(struct codec *codec, struct availability_request *request)
{
	uint64_t count;

	request = optional(codec, request, sizeof(*request));
	if (!request)
		return NULL;
	range_fields(codec, &request->range);
	codec_bytes(codec, &request->uid, VOBJECT_UID_MAX);
	codec_bytes(codec, &request->organizer, SIZE_MAX);
	count = request->count;
	codec_var(codec, &count, AVAILABILITY_ATTENDEES_MAX);
	request->count = (size_t)count;
	for (size_t i = 0; i < request->count; i++)
		codec_bytes(codec, &request->attendees[i], SIZE_MAX);
	return request;
}

static void result_fields(struct codec *codec, struct calendar_item *item)
{
	struct calendar_result *result = &item->result;
	struct calendar_summary *summary = &result->summary;

	if (codec_decodes(codec))
		*result = (struct calendar_result){ 0 };
	result->err = choice(codec, result->err, ERR_TOO_BIG);
	if (result->err)
		problem_fields(codec, &result->problem);
	if (codec_flag(codec, slice_eq(result->text, item->text)))
		result->text = item->text;
	else
		codec_bytes(codec, &result->text, SIZE_MAX);
	codec_bytes(codec, &result->other, SIZE_MAX);
	codec_bool(codec, &result->yes);
	codec_bool(codec, &result->redacted);
	codec_bool(codec, &result->has_forgotten);
	summary->kind = choice(codec, summary->kind, VOBJECT_CARD);
	range_fields(codec, &summary->span.range);
	codec_bool(codec, &summary->span.exact);
	codec_bytes(codec, &summary->uid, VOBJECT_UID_MAX);
	result->busy = choice(codec, result->busy, ITIP_BUSY_TENTATIVE);
	result->change = choice(codec, result->change, VOBJECT_CHANGED);
	result->role = choice(codec, result->role, ITIP_ATTENDEE);
	result->outcome = choice(codec, result->outcome, ITIP_HELD);
	result->method = choice(codec, result->method, ITIP_CANCEL);
	messages_fields(codec, result);
	result->availability = availability_fields(codec, result->availability);
}

void calendar_results_fields(struct codec *codec,
			     struct calendar_results *results)
{
	uint64_t count = results->count;

	progress_fields(codec, &results->progress);
	codec_var(codec, &count, results->count);
	results->count = (size_t)count;
	for (size_t i = 0; i < results->count; i++)
		result_fields(codec, &results->items[i]);
}

/* ---- what the node relies on ---- */

/* It is the owner's, and only the owner's own change causes mail. */
static bool may_send(enum calendar_op op, const struct itip_context *context,
		     const struct itip_message *message)
{
	struct itip_party to;

	if (!context || message->text.len == 0 ||
	    context->look_up(context->arg, message->from).user !=
		    context->owner)
		return false;
	to = context->look_up(context->arg, message->to);
	if (to.user != message->user || to.status[0] != '1')
		return false;
	return to.user != 0 ||
	       (op == CALENDAR_PLAN && imip_is_address(message->from) &&
		imip_is_address(message->to));
}

static bool is_resource(const struct calendar_result *result, bool is_card)
{
	return result->text.len > 0 && result->summary.uid.len > 0 &&
	       result->summary.kind != VOBJECT_NONE &&
	       (result->summary.kind == VOBJECT_CARD) == is_card;
}

static bool is_complete(const struct calendar_request *request,
			const struct calendar_item *item)
{
	const struct calendar_result *result = &item->result;

	switch (request->op) {
	case CALENDAR_ACCEPT:
	case CALENDAR_SUMMARIZE:
		return is_resource(result, request->is_card);
	case CALENDAR_READ_MAIL:
		return is_resource(result, false) &&
		       result->method >= ITIP_REQUEST &&
		       imip_is_address(result->other);
	case CALENDAR_AVAILABILITY:
		return result->availability && result->availability->count > 0;
	case CALENDAR_EDIT:
		return result->other.len > 0;
	case CALENDAR_APPLY:
		return result->text.len > 0 ||
		       result->outcome == ITIP_IGNORED ||
		       result->outcome == ITIP_REFUSED;
	case CALENDAR_WRITE_MAIL:
		return result->text.len > 0;
	case CALENDAR_PLAN:
	case CALENDAR_MARK_UNSENT:
	case CALENDAR_MARK_ORPHAN:
	case CALENDAR_ANSWER:
	case CALENDAR_SET_STATUS:
		return result->text.len > 0 || item->text.len == 0;
	case CALENDAR_CHECK_ZONE:
	case CALENDAR_BUSY_OF:
	case CALENDAR_DESCRIBE:
	case CALENDAR_IS_MEETING:
	case CALENDAR_READ:
	case CALENDAR_BUSY_TIME:
	case CALENDAR_FITS:
	case CALENDAR_KEYS:
		break;
	}
	return true;
}

bool calendar_results_take(struct codec *codec,
			   const struct calendar_request *request,
			   const struct itip_context *context,
			   struct calendar_results *results)
{
	calendar_results_fields(codec, results);
	if (codec_end(codec))
		return false;
	for (size_t i = 0; i < results->count; i++) {
		const struct calendar_item *item = &results->items[i];
		const struct calendar_result *result = &item->result;

		if (result->err ? result->err < ERR_INVALID || result->messages
				: !is_complete(request, item))
			return false;
		for (const struct itip_message *m = result->messages; m;
		     m = m->next)
			if (!may_send(request->op, context, m))
				return false;
	}
	return results->count > 0;
}
