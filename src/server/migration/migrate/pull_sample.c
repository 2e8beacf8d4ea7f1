/*
 * Checks a copy by its bytes, where UIDs and sizes cannot show that it is of
 * the right folder. Some stored messages are fetched and stored again, which
 * the mail group refuses if a UID has another body (pull_copy_differs).
 *
 * Two folders with one UIDVALIDITY may have swapped names. Their lists have
 * then changed, or are equal. And if the server only estimates sizes, as
 * Exchange does, those of an earlier run do not add up.
 */
#include "base/digest.h"
#include "server/migration/migrate/pull_impl.h"

#define SAMPLE_MESSAGES_MAX 8
#define SAMPLE_BYTES                                             \
	((uint64_t)1024 * 1024) /* after which no more are taken \
				 */

void pull_choose_sample(struct folder *folder)
{
	const struct message_list *list = &folder->messages;
	uint64_t bytes = 0;
	size_t stored = 0;
	size_t step;

	for (size_t i = 0; i < list->count; i++)
		stored += list->items[i].state == MESSAGE_STORED;
	step = stored / SAMPLE_MESSAGES_MAX + 1;
	stored = 0;
	/* From the newest: a folder and its copy differ there first. */
	for (size_t i = list->count; i > 0 && bytes < SAMPLE_BYTES; i--) {
		struct listed_message *message = &list->items[i - 1];

		if (message->state != MESSAGE_STORED || stored++ % step != 0)
			continue;
		message->sample = true;
		bytes += message->stored_size;
	}
}

static uint64_t list_key(const struct folder *folder)
{
	uint64_t key = folder->status.uidvalidity;

	if (!folder->has_twin || folder->messages.count == 0)
		return 0;
	for (size_t i = 0; i < folder->messages.count; i++) {
		const struct listed_message *message =
			&folder->messages.items[i];
		const uint64_t values[] = { key, message->uid, message->size };

		key = xxh3(slice_of(values, sizeof(values)));
	}
	return key;
}

static void mark_lookalikes(struct pull *pull unused_arg, struct folder *first,
			    struct folder *other)
{
	first->needs_sample = true;
	other->needs_sample = true;
	buf_add_slice(&other->same_as, buf_slice(&first->shown));
}

void pull_find_lookalikes(struct pull *pull)
{
	PULL_FOREACH (pull, folder) {
		folder->key = list_key(folder);
		if (folder->listed)
			buf_clear(&folder->same_as);
	}
	pull_each_alike(pull, mark_lookalikes);
}

bool pull_copy_differs(struct pull *pull, uint64_t mailbox)
{
	PULL_FOREACH (pull, folder) {
		if (folder->staged.id != mailbox)
			continue;
		folder->differs = true;
		return ++folder->differences <= PULL_DIFFERENCES_MAX;
	}
	return false;
}
