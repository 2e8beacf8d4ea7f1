/*
 * The formats of index.h.
 */
#include "jmap/index.h"

void jmap_read_add(const struct jmap_read *read, struct buf *out)
{
	pack_var(out, read->kind);
	pack_u8(out, read->details);
	pack_u8(out, read->descending);
	pack_var(out, read->type);
	pack_var(out, read->number);
	pack_u64(out, (uint64_t)read->date_s);
	pack_var(out, read->limit);
	pack_bytes(out, read->list);
}

bool jmap_read_take(struct unpack *in, struct jmap_read *read_r)
{
	read_r->kind = (enum jmap_read_kind)unpack_var(in, JMAP_READ_SIZES);
	read_r->details = unpack_u8(in);
	read_r->descending = unpack_u8(in) != 0;
	read_r->type = (enum jmap_type)unpack_var(in, JMAP_TYPES - 1);
	read_r->number = unpack_var(in, UINT64_MAX);
	read_r->date_s = (int64_t)unpack_u64(in);
	read_r->limit = (uint32_t)unpack_var(in, UINT32_MAX);
	read_r->list = unpack_bytes(in, JMAP_READ_LIST_MAX);
	return unpack_ok(in) && read_r->kind != 0;
}

void jmap_states_add(const struct jmap_states *states, struct buf *out)
{
	pack_u64(out, states->epoch);
	for (size_t i = 0; i < JMAP_TYPES; i++)
		pack_var(out, states->numbers[i]);
	pack_var(out, states->deliveries);
}

bool jmap_states_take(struct unpack *in, struct jmap_states *states_r)
{
	states_r->epoch = unpack_u64(in);
	for (size_t i = 0; i < JMAP_TYPES; i++)
		states_r->numbers[i] = unpack_var(in, UINT64_MAX);
	states_r->deliveries = unpack_var(in, UINT64_MAX);
	return unpack_ok(in);
}

void jmap_counts_add(const struct jmap_counts *counts, struct buf *out)
{
	pack_var(out, counts->mailbox);
	pack_var(out, counts->emails);
	pack_var(out, counts->unread_emails);
	pack_var(out, counts->threads);
	pack_var(out, counts->unread_threads);
}

bool jmap_counts_take(struct unpack *in, struct jmap_counts *counts_r)
{
	counts_r->mailbox = unpack_var(in, UINT64_MAX);
	counts_r->emails = (uint32_t)unpack_var(in, UINT32_MAX);
	counts_r->unread_emails = (uint32_t)unpack_var(in, UINT32_MAX);
	counts_r->threads = (uint32_t)unpack_var(in, UINT32_MAX);
	counts_r->unread_threads = (uint32_t)unpack_var(in, UINT32_MAX);
	return unpack_ok(in);
}

void jmap_email_add(const struct jmap_email *email, struct buf *out)
{
	buf_add_slice(out, email->id);
	pack_u8(out, email->exists);
	if (!email->exists)
		return;
	pack_u64(out, (uint64_t)email->date_s);
	pack_u64(out, email->thread);
	pack_u8(out, email->has_row);
	if (!email->has_row)
		return;
	buf_add_slice(out, sha256_slice(&email->hash));
	pack_var(out, email->size);
	pack_bytes(out, email->mailboxes);
	pack_bytes(out, email->keywords);
	pack_bytes(out, email->structure);
}

bool jmap_email_take(struct unpack *in, struct jmap_email *email_r)
{
	struct slice hash;

	*email_r = (struct jmap_email){
		.id = unpack_raw(in, JMAP_EMAIL_ID_SIZE),
	};
	email_r->exists = unpack_u8(in) != 0;
	if (!email_r->exists)
		return unpack_ok(in);
	email_r->date_s = (int64_t)unpack_u64(in);
	email_r->thread = unpack_u64(in);
	email_r->has_row = unpack_u8(in) != 0;
	if (!email_r->has_row)
		return unpack_ok(in);
	hash = unpack_raw(in, SHA256_SIZE);
	if (hash.len == SHA256_SIZE)
		memcpy(email_r->hash.octets, hash.data, SHA256_SIZE);
	email_r->size = unpack_var(in, INT64_MAX);
	email_r->mailboxes = unpack_bytes(in, SIZE_MAX);
	email_r->keywords = unpack_bytes(in, SIZE_MAX);
	email_r->structure = unpack_bytes(in, SIZE_MAX);
	return unpack_ok(in);
}

void jmap_change_add(const struct jmap_change *change, struct buf *out)
{
	pack_var(out, change->event);
	pack_bytes(out, change->email);
	pack_var(out, change->number);
}

bool jmap_change_take(struct unpack *in, struct jmap_change *change_r)
{
	change_r->event = (enum jmap_event)unpack_var(in, JMAP_RECOUNTED);
	change_r->email = unpack_bytes(in, JMAP_EMAIL_ID_SIZE);
	change_r->number = unpack_var(in, UINT64_MAX);
	return unpack_ok(in);
}
