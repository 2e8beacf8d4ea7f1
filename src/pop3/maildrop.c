/*
 * The list of messages (maildrop.h).
 */
#include "pop3/maildrop.h"

#include <inttypes.h>

#include "base/text/base64.h"
#include "base/mem.h"
#include "pop3/twins.h"

/* The first message with a certain body and date. */
struct pop3_original {
	struct tree_node node; /* first */
	struct pop3_message *message;
	uint32_t twins; /* the highest number so far */
};

static int by_content(const void *left, const void *right)
{
	const struct pop3_original *a = left;
	const struct pop3_original *b = right;

	return pop3_twins_compare(a->message, b->message);
}

/* Returns the original of a twin. Any other message becomes one, in `slot`. */
static struct pop3_original *enter(struct pop3_maildrop *maildrop, size_t slot,
				   struct pop3_message *message)
{
	struct pop3_original *original = &maildrop->originals[slot];

	original->message = message;
	original->twins = message->twins;
	return (struct pop3_original *)tree_insert(&maildrop->by_content,
						   &original->node);
}

enum err pop3_maildrop_reserve(struct pop3_maildrop *maildrop, uint64_t count)
{
	if (count > POP3_MESSAGES_MAX)
		return ERR_LIMIT;
	maildrop->room = (size_t)count;
	maildrop->messages =
		mem_zalloc(maildrop->room, sizeof(*maildrop->messages));
	maildrop->originals = mem_zalloc(maildrop->room + maildrop->saved_count,
					 sizeof(*maildrop->originals));
	tree_init(&maildrop->by_content, by_content,
		  TREE_WHOLE(struct pop3_original, node));
	for (size_t i = 0; i < maildrop->saved_count; i++) {
		struct pop3_message *saved = &maildrop->saved[i];
		struct pop3_original *first =
			enter(maildrop, maildrop->room + i, saved);

		if (first && first->twins < saved->twins)
			first->twins = saved->twins;
	}
	return ERR_NONE;
}

static bool is_carried(const struct pop3_maildrop *maildrop,
		       const struct pop3_message *message)
{
	struct buf uidl = { 0 };
	bool found = uidl_map_find(&maildrop->carried, maildrop->uidvalidity,
				   message->uid, message->date_s, &uidl);

	buf_fini(&uidl);
	return found;
}

/* A twin keeps its saved number, or gets the next one that was never used. */
void pop3_maildrop_add(struct pop3_maildrop *maildrop,
		       const struct pop3_message *message)
{
	struct pop3_original *first;
	struct pop3_message *added;
	struct pop3_message *saved;

	if (maildrop->count == maildrop->room)
		return;
	added = &maildrop->messages[maildrop->count++];
	*added = *message;
	if (is_carried(maildrop, added))
		return;
	first = enter(maildrop, maildrop->count - 1, added);
	if (!first)
		return;
	first->message->is_twin = added->is_twin = true;
	saved = pop3_twins_find(maildrop, added);
	added->twins = saved ? saved->twins : ++first->twins;
	if (saved)
		saved->deleted = false;
}

void pop3_maildrop_end(struct pop3_maildrop *maildrop)
{
	mem_free(maildrop->originals);
	maildrop->originals = NULL;
	tree_init(&maildrop->by_content, by_content,
		  TREE_WHOLE(struct pop3_original, node));
}

/* Clients store these: the form must never change. */
void pop3_maildrop_uidl(const struct pop3_maildrop *maildrop,
			const struct pop3_message *message, struct buf *out)
{
	if (uidl_map_find(&maildrop->carried, maildrop->uidvalidity,
			  message->uid, message->date_s, out))
		return;
	hex_encode(slice_of(message->body.octets, POP3_UIDL_HASH_BYTES), out);
	buf_printf(out, ".%" PRIx64, (uint64_t)message->date_s);
	if (message->twins > 0)
		buf_printf(out, ".%" PRIu32, message->twins + 1);
}

size_t pop3_maildrop_memory(const struct pop3_maildrop *maildrop)
{
	size_t each = sizeof(*maildrop->messages) +
		      (maildrop->originals ? sizeof(*maildrop->originals) : 0);

	return (maildrop->room + maildrop->saved_count) * each +
	       uidl_map_memory(&maildrop->carried);
}

void pop3_maildrop_fini(struct pop3_maildrop *maildrop)
{
	mem_free(maildrop->messages);
	mem_free(maildrop->originals);
	mem_free(maildrop->saved);
	uidl_map_fini(&maildrop->carried);
	*maildrop = (struct pop3_maildrop){ 0 };
}
