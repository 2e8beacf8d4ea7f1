/*
 * Only subjects with encoded words go to the sandbox.
 */
#include "server/admin/deleted/envelopes.h"

#include "base/text/printable.h"
#include "mail/header.h"
#include "mail/word.h"
#include "node/bodies/excerpts.h"
#include "node/core/admin_string.h"

#define UNEXPUNGE_TEXT_MAX 500 /* bytes of a listed subject or address */

static bool decode_one(void *charsets, struct slice subject, struct buf *result)
{
	mail_word_decode(subject, charsets, result);
	if (result->len > UNEXPUNGE_TEXT_MAX)
		result->len = UNEXPUNGE_TEXT_MAX;
	return true;
}

static bool decode_all(struct sandbox_job *job, struct buf *result)
{
	struct mail_charsets charsets = { 0 };
	bool succeeded = excerpts_serve(job, decode_one, &charsets, result);

	mail_charsets_fini(&charsets);
	return succeeded;
}

const struct job_kind admin_subject_job = { .name = "listing",
					    .run = decode_all };

/* Headers may have any bytes, and JSON needs UTF-8. */
static void set_text(json_t *item, const char *key, struct slice text)
{
	struct buf shown = { 0 };

	printable_add(slice_first(text, UNEXPUNGE_TEXT_MAX), &shown);
	json_object_set_new(item, key, admin_string(buf_slice(&shown)));
	buf_fini(&shown);
}

void admin_envelopes_add_subject(struct admin_envelopes *all,
				 struct excerpt subject, json_t *item)
{
	struct buf text = { 0 };

	mail_header_unfold(subject.bytes, &text);
	set_text(item, "subject", buf_slice(&text));
	buf_fini(&text);
	if (subject.bytes.len == 0 ||
	    !memmem(subject.bytes.data, subject.bytes.len, "=?", 2))
		return;
	subject.bytes = arena_slice(&all->arena, subject.bytes);
	buf_add(&all->excerpts, &subject, sizeof(subject));
	if (!all->items)
		all->items = json_array();
	json_array_append(all->items, item);
}

static void set_from(json_t *item, const struct mail_envelope *envelope)
{
	struct buf text = { 0 };

	if (envelope->from) {
		buf_add_slice(&text, envelope->from->mailbox);
		buf_add_octet(&text, '@');
		buf_add_slice(&text, envelope->from->host);
	}
	set_text(item, "from", buf_slice(&text));
	buf_fini(&text);
}

void admin_envelopes_add(struct admin_envelopes *all, struct excerpt message,
			 json_t *item)
{
	const struct mime_part *root;
	struct arena arena = { 0 };

	if (message.bytes.len > 0 &&
	    !mail_structure_decode(message.bytes, &arena, &root)) {
		set_from(item, root->envelope);
		message.bytes = root->envelope->subject;
		admin_envelopes_add_subject(all, message, item);
		set_text(item, "message_id", root->envelope->message_id);
	}
	arena_fini(&arena);
}

static bool take(void *items, size_t index, struct slice subject)
{
	set_text(json_array_get(items, index), "subject", subject);
	return true;
}

void admin_envelopes_finish(struct admin_envelopes *all)
{
	struct excerpts batch = {
		.kind = &admin_subject_job,
		.list = (struct excerpt *)(void *)all->excerpts.data,
		.count = json_array_size(all->items),
		.result_max = (size_t)INSPECT_MESSAGES_MAX * UNEXPUNGE_TEXT_MAX,
		.take = take,
		.arg = all->items,
	};
	enum err err = ERR_NONE;

	while (!err && batch.done < batch.count)
		err = excerpts_run(&batch, 0);
	buf_fini(&all->excerpts);
	json_decref(all->items);
	arena_fini(&all->arena);
}
