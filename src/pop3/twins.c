/*
 * The saved numbers of twins (twins.h).
 */
#include "pop3/twins.h"

#include <stdlib.h>

#include "base/mem.h"
#include "base/pack.h"

#define TWIN_BYTES_MIN (POP3_UIDL_HASH_BYTES + 4)
#define TWIN_BYTES_MAX (POP3_UIDL_HASH_BYTES + 21)

int pop3_twins_compare(const struct pop3_message *a,
		       const struct pop3_message *b)
{
	if (a->date_s != b->date_s)
		return a->date_s > b->date_s ? 1 : -1;
	return memcmp(a->body.octets, b->body.octets, POP3_UIDL_HASH_BYTES);
}

static int newest_first(const void *one, const void *other)
{
	const struct pop3_message *a = one;
	const struct pop3_message *b = other;

	if (a->uid != b->uid)
		return a->uid < b->uid ? 1 : -1;
	return pop3_twins_compare(a, b);
}

/* No run begins with the UID 0. */
static bool take_head(struct unpack *in)
{
	(void)unpack_var(in, UINT32_MAX);
	(void)unpack_var(in, INT64_MAX);
	return unpack_var(in, UINT32_MAX) == 0 && unpack_ok(in);
}

bool pop3_part_is_twins(struct slice part)
{
	struct unpack in = unpack_of(part);

	return take_head(&in);
}

enum err pop3_twins_read(struct pop3_maildrop *maildrop, struct slice part)
{
	struct pop3_message twin = { .deleted = true };
	struct unpack in = unpack_of(part);
	size_t count = 0;

	if (!take_head(&in))
		return ERR_CORRUPT;
	maildrop->saved_count = 0;
	maildrop->saved =
		mem_realloc(maildrop->saved,
			    (part.len / TWIN_BYTES_MIN + 1) * sizeof(twin));
	while (in.rest.len > 0) {
		struct slice hash;

		twin.uid = (uint32_t)unpack_var(&in, UINT32_MAX);
		twin.twins = (uint32_t)unpack_var(&in, UINT32_MAX);
		twin.date_s = (int64_t)unpack_var(&in, UINT64_MAX);
		hash = unpack_bytes(&in, POP3_UIDL_HASH_BYTES);
		if (!unpack_ok(&in) || hash.len != POP3_UIDL_HASH_BYTES)
			return ERR_CORRUPT;
		memcpy(twin.body.octets, hash.data, hash.len);
		maildrop->saved[count++] = twin;
	}
	qsort(maildrop->saved, count, sizeof(twin), newest_first);
	maildrop->saved_count = count;
	return ERR_NONE;
}

struct pop3_message *pop3_twins_find(const struct pop3_maildrop *maildrop,
				     const struct pop3_message *message)
{
	if (maildrop->saved_count == 0)
		return NULL;
	return bsearch(message, maildrop->saved, maildrop->saved_count,
		       sizeof(*message), newest_first);
}

/* False: the part is full. */
static bool add_twin(const struct pop3_message *twin, size_t max,
		     struct buf *out)
{
	if (out->len + TWIN_BYTES_MAX > max)
		return false;
	pack_var(out, twin->uid);
	pack_var(out, twin->twins);
	pack_var(out, (uint64_t)twin->date_s);
	pack_bytes(out, slice_of(twin->body.octets, POP3_UIDL_HASH_BYTES));
	return true;
}

bool pop3_twins_write(const struct pop3_maildrop *maildrop, size_t max,
		      struct buf *out)
{
	bool has_new = false;

	pack_var(out, maildrop->uidvalidity);
	pack_var(out, 0);
	pack_var(out, 0);
	for (size_t i = 0; i < maildrop->count; i++) {
		const struct pop3_message *message = &maildrop->messages[i];

		if (message->is_twin && add_twin(message, max, out))
			has_new |= !pop3_twins_find(maildrop, message);
	}
	for (size_t i = 0; i < maildrop->saved_count; i++)
		if (maildrop->saved[i].deleted)
			(void)add_twin(&maildrop->saved[i], max, out);
	return has_new;
}
