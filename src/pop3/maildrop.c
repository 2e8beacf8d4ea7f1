/*
 * The list of messages (maildrop.h).
 */
#include "pop3/maildrop.h"

#include <inttypes.h>

#include "base/base64.h"
#include "base/mem.h"

#define UIDL_HASH_BYTES 10

/* The first message with a certain body and date. */
struct pop3_original {
	struct tree_node node; /* first */
	const struct pop3_message *message;
	uint32_t twins;
};

static int by_content(const struct tree_node *one,
		      const struct tree_node *other)
{
	const struct pop3_message *a =
		((const struct pop3_original *)one)->message;
	const struct pop3_message *b =
		((const struct pop3_original *)other)->message;

	if (a->date_s != b->date_s)
		return a->date_s > b->date_s ? 1 : -1;
	return memcmp(a->body.octets, b->body.octets, UIDL_HASH_BYTES);
}

enum err pop3_maildrop_reserve(struct pop3_maildrop *maildrop, uint64_t count)
{
	if (count > POP3_MESSAGES_MAX)
		return ERR_LIMIT;
	maildrop->room = (size_t)count;
	maildrop->messages =
		mem_zalloc(maildrop->room, sizeof(*maildrop->messages));
	maildrop->originals =
		mem_zalloc(maildrop->room, sizeof(*maildrop->originals));
	tree_init(&maildrop->by_content, by_content);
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

/*
 * Twins are numbered by rank and not by UID. When one is deleted, the others
 * then have UIDLs that the client knows already.
 */
void pop3_maildrop_add(struct pop3_maildrop *maildrop,
		       const struct pop3_message *message)
{
	struct pop3_original *original;
	struct pop3_message *added;
	struct tree_node *first;

	if (maildrop->count == maildrop->room)
		return;
	original = &maildrop->originals[maildrop->count];
	added = &maildrop->messages[maildrop->count++];
	*added = *message;
	if (is_carried(maildrop, added))
		return;
	original->message = added;
	first = tree_insert(&maildrop->by_content, &original->node);
	if (first)
		added->twins =
			++TREE_ENTRY(first, struct pop3_original, node)->twins;
}

void pop3_maildrop_end(struct pop3_maildrop *maildrop)
{
	mem_free(maildrop->originals);
	maildrop->originals = NULL;
	tree_init(&maildrop->by_content, by_content);
}

/* Clients store these: the form must never change. */
void pop3_maildrop_uidl(const struct pop3_maildrop *maildrop,
			const struct pop3_message *message, struct buf *out)
{
	if (uidl_map_find(&maildrop->carried, maildrop->uidvalidity,
			  message->uid, message->date_s, out))
		return;
	hex_encode(slice_of(message->body.octets, UIDL_HASH_BYTES), out);
	buf_printf(out, ".%" PRIx64, (uint64_t)message->date_s);
	if (message->twins > 0)
		buf_printf(out, ".%" PRIu32, message->twins + 1);
}

size_t pop3_maildrop_memory(const struct pop3_maildrop *maildrop)
{
	size_t each = sizeof(*maildrop->messages) +
		      (maildrop->originals ? sizeof(*maildrop->originals) : 0);

	return maildrop->room * each + uidl_map_memory(&maildrop->carried);
}

void pop3_maildrop_fini(struct pop3_maildrop *maildrop)
{
	mem_free(maildrop->messages);
	mem_free(maildrop->originals);
	uidl_map_fini(&maildrop->carried);
	*maildrop = (struct pop3_maildrop){ 0 };
}
