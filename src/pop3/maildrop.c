/*
 * The list of messages (maildrop.h).
 */
#include "pop3/maildrop.h"

#include <inttypes.h>

#include "base/base64.h"
#include "base/mem.h"

#define UIDL_HASH_BYTES 10

enum err pop3_maildrop_reserve(struct pop3_maildrop *maildrop, uint64_t count)
{
	if (count > POP3_MESSAGES_MAX)
		return ERR_LIMIT;
	maildrop->room = (size_t)count;
	maildrop->messages =
		mem_zalloc(maildrop->room, sizeof(*maildrop->messages));
	return ERR_NONE;
}

void pop3_maildrop_add(struct pop3_maildrop *maildrop,
		       const struct pop3_message *message)
{
	if (maildrop->count < maildrop->room)
		maildrop->messages[maildrop->count++] = *message;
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
}

size_t pop3_maildrop_memory(const struct pop3_maildrop *maildrop)
{
	return maildrop->room * sizeof(*maildrop->messages) +
	       uidl_map_memory(&maildrop->carried);
}

void pop3_maildrop_fini(struct pop3_maildrop *maildrop)
{
	mem_free(maildrop->messages);
	uidl_map_fini(&maildrop->carried);
	*maildrop = (struct pop3_maildrop){ 0 };
}
