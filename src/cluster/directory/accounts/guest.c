/*
 * The marks of guest.h.
 */
#include "cluster/directory/accounts/guest.h"

#include "base/digest.h"
#include "base/feature/feature.h"
#include "cluster/directory/directory_apply.h"
#include "cluster/directory/directory_row.h"

#define MARK_HASH_BYTES 16 /* a domain may be longer than a setting's name */

static void add_mark_name(struct slice domain, struct buf *name)
{
	struct buf lower = { 0 };
	struct sha256 hash;

	for (size_t i = 0; i < domain.len; i++) {
		uint8_t c = domain.data[i];

		buf_add_octet(&lower,
			      (uint8_t)(c >= 'A' && c <= 'Z' ? c | 0x20 : c));
	}
	sha256(buf_slice(&lower), &hash);
	buf_fini(&lower);
	buf_add_str(name, "guests.");
	for (size_t i = 0; i < MARK_HASH_BYTES; i++)
		buf_printf(name, "%02x", hash.octets[i]);
}

static struct slice domain_of(struct slice user)
{
	struct slice local;
	struct slice domain;

	names_split_user(user, &local, &domain);
	return domain;
}

bool guest_domain_is_marked(struct store_txn *txn, struct slice domain)
{
	struct buf name = { 0 };
	struct slice value;
	bool marked;

	if (domain.len == 0)
		return false;
	add_mark_name(domain, &name);
	marked = directory_setting_find(txn, buf_slice(&name), &value);
	buf_fini(&name);
	return marked;
}

bool guest_is_user(struct store_txn *txn, struct slice user)
{
	return guest_domain_is_marked(txn, domain_of(user));
}

void guest_note_new_user(struct directory_apply *a, struct slice user)
{
	bool marks = a->command->kind == DIRECTORY_GUEST_ADD;
	bool hosts = a->command->kind == DIRECTORY_USER_ADD ||
		     a->command->kind == DIRECTORY_MIGRATION_BEGIN;
	struct slice domain = domain_of(user);
	struct buf name = { 0 };
	struct store_key key;

	if (!level_has(a->counters.feature_level, FEATURE_GUESTS) ||
	    domain.len == 0)
		return;
	add_mark_name(domain, &name);
	key = directory_name_key(buf_slice(&name));
	if (marks)
		row_put_bytes(a->txn, a->scratch, DIRECTORY_TABLE_SETTING,
			      store_key_slice(&key),
			      DIRECTORY_SETTING_VALUE_MAX, domain);
	else if (hosts && guest_domain_is_marked(a->txn, domain))
		store_del(a->txn, DIRECTORY_TABLE_SETTING,
			  store_key_slice(&key));
	buf_fini(&name);
}

void guest_copy_mark(struct directory_apply *a, struct slice from,
		     struct slice to)
{
	struct buf name = { 0 };

	if (!guest_domain_is_marked(a->txn, from))
		return;
	add_mark_name(to, &name);
	directory_setting_write(a, arena_take(a->arena, &name), to);
}
