/*
 * Builds the result of a preview, and reads the sizes in it (admin_preview.h).
 */
#include "server/admin/admin_preview.h"

#include <inttypes.h>
#include <stdlib.h>

#include "base/mem.h"
#include "base/panic.h"
#include "base/text/units.h"
#include "node/core/id_set.h"
#include "server/admin/admin_list.h"
#include "server/admin/admin_mail.h"
#include "server/admin/deleted/admin_query.h"

struct part {
	json_t *object; /* may be NULL */
	uint64_t mailbox;
	uint32_t group;
};

struct admin_preview {
	enum admin_finality finality;
	struct buf action;
	const char *unit; /* of its count */
	struct buf note;
	json_t *objects;
	uint64_t unlisted;
	json_t *outside; /* NULL: there are none */
	json_t *limits;

	struct buf parts; /* struct part */
	size_t at;        /* the first one of the request */
	size_t count;     /* of the request */
	struct admin_mail mail;
	struct id_set unreadable; /* groups */
	uint64_t messages;
	uint64_t bytes;
	bool lacks_sizes;
};

struct admin_preview *admin_preview_new(void)
{
	struct admin_preview *preview = mem_zalloc(1, sizeof(*preview));

	preview->unit = "message";
	preview->objects = json_array();
	preview->limits = json_object();
	preview->mail.query.handler = &admin_query;
	return preview;
}

void admin_preview_free(struct admin_preview **previewp)
{
	struct admin_preview *preview = *previewp;

	*previewp = NULL;
	buf_fini(&preview->action);
	buf_fini(&preview->note);
	json_decref(preview->objects);
	json_decref(preview->outside);
	json_decref(preview->limits);
	buf_fini(&preview->parts);
	admin_mail_fini(&preview->mail);
	id_set_fini(&preview->unreadable);
	mem_free(preview);
}

/* ---- describing ---- */

static printf_like(3, 0) void set_action(struct admin_preview *preview,
					 enum admin_finality finality,
					 const char *fmt, va_list args)
{
	preview->finality = finality;
	buf_clear(&preview->action);
	buf_vprintf(&preview->action, fmt, args);
}

void admin_would(struct admin_call *call, enum admin_finality finality,
		 const char *fmt, ...)
{
	va_list args;

	if (!call->preview)
		return;
	va_start(args, fmt);
	set_action(call->preview, finality, fmt, args);
	va_end(args);
}

void admin_would_lose(struct admin_call *call, uint64_t messages,
		      uint64_t bytes)
{
	if (!call->preview)
		return;
	buf_printf(&call->preview->action, " with %" PRIu64 " %s%s (", messages,
		   call->preview->unit, messages == 1 ? "" : "s");
	units_format_size(bytes, &call->preview->action);
	buf_add_octet(&call->preview->action, ')');
}

void admin_would_delete(struct admin_call *call, const char *fmt, ...)
{
	uint64_t keep_ms = call->node->settings->keep_deleted_ms;
	struct buf period = { 0 };
	va_list args;

	if (!call->preview)
		return;
	va_start(args, fmt);
	set_action(call->preview, keep_ms > 0 ? ADMIN_REVERSIBLE : ADMIN_FINAL,
		   fmt, args);
	va_end(args);
	units_format_duration(keep_ms, &period);
	if (keep_ms > 0)
		admin_preview_note(call,
				   "this can be undone for %s; see `murderctl "
				   "mailbox undelete`",
				   buf_cstr(&period));
	else
		admin_preview_note(call, "store.keep_deleted is off");
	buf_fini(&period);
}

void admin_preview_note(struct admin_call *call, const char *fmt, ...)
{
	va_list args;

	if (!call->preview)
		return;
	if (call->preview->note.len > 0)
		buf_add_str(&call->preview->note, "; ");
	va_start(args, fmt);
	buf_vprintf(&call->preview->note, fmt, args);
	va_end(args);
}

void admin_preview_limit(struct admin_call *call, const char *argument,
			 uint64_t value)
{
	if (call->preview)
		field_set(call->preview->limits, argument, value);
}

static json_t *add_object(struct admin_preview *preview, struct slice name,
			  const char *text)
{
	json_t *object;

	if (json_array_size(preview->objects) == ADMIN_PREVIEW_OBJECTS_MAX) {
		preview->unlisted++;
		return NULL;
	}
	object = FIELDS("name", name, "text",
			text ? admin_string(slice_str(text)) : NULL);
	field_append(preview->objects, object);
	return object;
}

json_t *admin_preview_object(struct admin_call *call, struct slice name,
			     const char *text)
{
	return call->preview && admin_within(call).len == 0
		       ? add_object(call->preview, name, text)
		       : NULL;
}

void admin_preview_name(struct admin_call *call, struct slice name,
			const char *text)
{
	struct admin_preview *preview = call->preview;

	if (!preview)
		return;
	if (admin_is_within(call, name)) {
		(void)add_object(preview, name, text);
		return;
	}
	if (!preview->outside)
		preview->outside = json_object();
	field_set(preview->outside, text,
		  field_number(preview->outside, text) + 1);
}

void admin_preview_mailbox(struct admin_call *call, json_t *object,
			   uint32_t group, uint64_t mailbox)
{
	const struct part part = { object, mailbox, group };

	if (!call->preview)
		return;
	if (object)
		json_object_update_new(
			object,
			json_pack("{s:i, s:i}", "messages", 0, "bytes", 0));
	buf_add(&call->preview->parts, &part, sizeof(part));
}

void admin_preview_collection(struct admin_call *call, uint32_t group,
			      uint64_t mailbox)
{
	if (call->preview)
		call->preview->unit = "item";
	admin_preview_mailbox(call, NULL, group, mailbox);
}

/* ---- sizes ---- */

enum {
	READ,
	ADD
};

static size_t part_count(const struct admin_preview *preview)
{
	return preview->parts.len / sizeof(struct part);
}

static struct part *part_at(const struct admin_preview *preview, size_t n)
{
	return (struct part *)(void *)preview->parts.data + n;
}

static struct flow_next read_sizes(struct flow *flow)
{
	struct admin_preview *preview =
		((struct admin_call *)flow->owner)->preview;
	size_t left = part_count(preview) - preview->at;
	const struct part *parts;
	json_t *ids;

	if (left == 0)
		return flow_end(flow, ERR_NONE);
	parts = part_at(preview, preview->at);
	preview->count = 1;
	while (preview->count < left &&
	       preview->count < ADMIN_QUERY_SIZES_MAX &&
	       parts[preview->count].group == parts->group)
		preview->count++;
	if (id_set_has(&preview->unreadable, parts->group))
		return flow_check(flow, ERR_UNAVAILABLE, ADD);
	ids = json_array();
	for (size_t i = 0; i < preview->count; i++)
		field_append(ids, parts[i].mailbox);
	return admin_mail_read(flow, &preview->mail, parts->group,
			       FIELDS("sizes", ids), ADD);
}

static struct flow_next add_sizes(struct flow *flow)
{
	struct admin_preview *preview =
		((struct admin_call *)flow->owner)->preview;
	const struct part *parts = part_at(preview, preview->at);
	const json_t *sizes = flow->err ? NULL : preview->mail.answer;

	if (flow->err)
		id_set_add(&preview->unreadable, parts->group);
	for (size_t i = 0; i < preview->count; i++) {
		const json_t *size = json_array_get(sizes, i);
		const json_t *messages = json_array_get(size, 0);
		const json_t *bytes = json_array_get(size, 1);

		admin_query_add_size(parts[i].object, "messages", messages);
		admin_query_add_size(parts[i].object, "bytes", bytes);
		preview->messages += (uint64_t)json_integer_value(messages);
		preview->bytes += (uint64_t)json_integer_value(bytes);
		preview->lacks_sizes |= !json_is_array(size);
	}
	preview->at += preview->count;
	return flow_go(flow, READ);
}

static const struct flow_step steps[] = {
	[READ] = { "read the sizes of mailboxes", read_sizes, THEN(ADD) },
	[ADD] = { "add them up", add_sizes, THEN(READ), TAKES_ERRORS },
};

static int compare_groups(const void *left, const void *right)
{
	const struct part *a = left;
	const struct part *b = right;

	return (a->group > b->group) - (a->group < b->group);
}

/* ---- the result ---- */

static void reply(struct admin_call *call)
{
	struct admin_preview *preview = call->preview;

	if (preview->lacks_sizes)
		admin_preview_note(call,
				   "the messages are not counted, because "
				   "a mail group cannot be read");
	else if (part_count(preview) > 0)
		admin_would_lose(call, preview->messages, preview->bytes);
	admin_ok(call,
		 json_pack("{s:b, s:b, s:[o], s:O, s:I, s:o*, s:O, s:O*}",
			   "dry_run", 1, "final",
			   preview->finality == ADMIN_FINAL, "actions",
			   admin_string(buf_slice(&preview->action)), "objects",
			   preview->objects, "unlisted",
			   (json_int_t)preview->unlisted, "note",
			   preview->note.len > 0
				   ? admin_string(buf_slice(&preview->note))
				   : NULL,
			   "limits", preview->limits, "outside_counts",
			   preview->outside));
}

void admin_preview_end(struct admin_call *call)
{
	struct admin_preview *preview = call->preview;

	MUST(preview && preview->action.len > 0);
	if (part_count(preview) > 0)
		qsort(preview->parts.data, part_count(preview),
		      sizeof(struct part), compare_groups);
	admin_start(call, steps, ARRAY_LEN(steps), reply);
}
