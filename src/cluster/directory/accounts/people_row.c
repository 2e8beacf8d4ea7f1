/*
 * Keys, layouts and walks of the tables of rosters, domains and histories. A
 * damaged row fails the transaction and reads as absent.
 *
 * An entry is stored twice, with the same value: by roster and by user.
 */
#include "cluster/directory/accounts/people_row.h"

#include "cluster/directory/accounts/alias_link.h"
#include "cluster/directory/accounts/sending.h"
#include "cluster/directory/directory_row.h"
#include "raft/apply/row.h"

/* ---- keys ---- */

static bool fits_key(struct slice text)
{
	return text.len <= ROSTER_NAME_MAX && slice_find(text, 0) == text.len;
}

bool roster_name_ok(struct slice name)
{
	for (size_t i = 0; i < name.len; i++)
		if (name.data[i] < 0x20 || name.data[i] == 0x7f)
			return false;
	return name.len > 0 && name.len <= ROSTER_NAME_MAX;
}

static struct store_key kind_key(enum roster_kind kind)
{
	struct store_key key;

	store_key_init(&key);
	store_key_u8(&key, (uint8_t)kind);
	return key;
}

/* The domain is first, so that one seek finds the aliases of a domain. */
static struct store_key roster_key(enum roster_kind kind, struct slice name)
{
	struct store_key key = kind_key(kind);
	struct slice local;
	struct slice domain;

	names_split_user(name, &local, &domain);
	store_key_str(&key, domain);
	store_key_str(&key, domain.len > 0 ? local : name);
	return key;
}

static struct store_key user_key(enum roster_kind kind, struct slice user)
{
	struct store_key key = kind_key(kind);

	store_key_str(&key, user);
	return key;
}

static struct store_key entry_key(unsigned table,
				  const struct roster_entry *entry)
{
	bool by_user = table == DIRECTORY_TABLE_BY_USER;
	struct store_key key = by_user ? user_key(entry->kind, entry->user)
				       : roster_key(entry->kind, entry->name);

	store_key_str(&key, by_user ? entry->name : entry->user);
	return key;
}

/* ---- entries ---- */

const char *roster_kind_name(enum roster_kind kind)
{
	static const char *const names[] = {
		[ROSTER_ALIAS] = "alias",     [ROSTER_GROUP] = "group",
		[ROSTER_DOMAIN] = "domain",   [ROSTER_POSTER] = "list",
		[ROSTER_SEND_AS] = "account",
	};

	return names[kind];
}

void roster_entry_fields(struct codec *codec, struct roster_entry *entry)
{
	entry->kind =
		codec_enum(codec, entry->kind, ROSTER_ALIAS, ROSTER_KIND_LAST);
	codec_bytes(codec, &entry->name, ROSTER_NAME_MAX);
	codec_bytes(codec, &entry->user, NAMES_USER_MAX);
	codec_bits(codec, &entry->sources, ROSTER_BY_HAND | ROSTER_BY_SYNC);
	if (!roster_name_ok(entry->name) || !roster_name_ok(entry->user) ||
	    entry->sources == 0)
		codec_fail(codec, ERR_INVALID);
}

static uint8_t sources_in(struct store_txn *txn, unsigned table,
			  const struct roster_entry *wanted)
{
	struct roster_entry entry = *wanted;
	struct store_key key;

	if (!fits_key(entry.name) || !fits_key(entry.user))
		return 0;
	key = entry_key(table, &entry);
	return ROW_GET(txn, table, store_key_slice(&key), roster_entry_fields,
		       &entry)
		       ? entry.sources
		       : 0;
}

uint8_t roster_sources(struct store_txn *txn, enum roster_kind kind,
		       struct slice name, struct slice user)
{
	const struct roster_entry entry = { kind, name, user, 0 };

	return sources_in(txn, DIRECTORY_TABLE_ROSTER, &entry);
}

bool roster_row_is_indexed(struct store_txn *txn,
			   const struct roster_entry *entry)
{
	return sources_in(txn, DIRECTORY_TABLE_BY_USER, entry) ==
	       entry->sources;
}

static void put_in(struct store_txn *txn, struct buf *scratch, unsigned table,
		   const struct roster_entry *entry)
{
	struct store_key key = entry_key(table, entry);

	if (entry->sources == 0) {
		store_del(txn, table, store_key_slice(&key));
		return;
	}
	ROW_PUT(txn, scratch, table, store_key_slice(&key), roster_entry_fields,
		*entry);
}

void roster_row_put(struct store_txn *txn, struct buf *scratch,
		    const struct roster_entry *entry)
{
	put_in(txn, scratch, DIRECTORY_TABLE_ROSTER, entry);
	put_in(txn, scratch, DIRECTORY_TABLE_BY_USER, entry);
}

/* ---- walks ---- */

static void walk_prefix(struct directory_walk *walk, struct store_txn *txn,
			unsigned table, const struct store_key *prefix)
{
	directory_walk_begin(walk, txn, table, store_key_slice(prefix),
			     store_key_slice(prefix));
}

void roster_walk(struct directory_walk *walk, struct store_txn *txn,
		 enum roster_kind kind, const struct roster_entry *after)
{
	struct store_key prefix = kind_key(kind);
	struct store_key from = prefix;

	if (after && fits_key(after->name) && fits_key(after->user)) {
		from = entry_key(DIRECTORY_TABLE_ROSTER, after);
		store_key_u8(&from, 0);
	}
	directory_walk_begin(walk, txn, DIRECTORY_TABLE_ROSTER,
			     store_key_slice(&prefix), store_key_slice(&from));
}

/* No entry has an empty name or user, so these walks are then empty. */
static struct slice or_empty(struct slice name)
{
	return fits_key(name) ? name : SLICE_NONE;
}

void roster_walk_domain(struct directory_walk *walk, struct store_txn *txn,
			enum roster_kind kind, struct slice domain)
{
	struct store_key key = kind_key(kind);

	store_key_str(&key, domain);
	directory_walk_begin(walk, txn, DIRECTORY_TABLE_ROSTER,
			     store_key_slice(&key), store_key_slice(&key));
}

void roster_walk_members(struct directory_walk *walk, struct store_txn *txn,
			 enum roster_kind kind, struct slice name)
{
	struct store_key prefix = roster_key(kind, or_empty(name));

	walk_prefix(walk, txn, DIRECTORY_TABLE_ROSTER, &prefix);
}

void roster_walk_user(struct directory_walk *walk, struct store_txn *txn,
		      enum roster_kind kind, struct slice user)
{
	struct store_key prefix = user_key(kind, or_empty(user));

	walk_prefix(walk, txn, DIRECTORY_TABLE_BY_USER, &prefix);
}

bool roster_next(struct directory_walk *walk, struct roster_entry *entry_r)
{
	struct store_key key;

	if (!directory_walk_step(walk))
		return false;
	*entry_r = (struct roster_entry){ .kind = ROSTER_ALIAS };
	if (!ROW_READ(walk->txn, &walk->cursor.value, roster_entry_fields,
		      entry_r))
		return false;
	key = entry_key(walk->cursor.table, entry_r);
	return row_want(walk->txn,
			slice_eq(store_key_slice(&key), walk->cursor.key));
}

static bool has_row(struct directory_walk *walk)
{
	bool found = directory_walk_step(walk);

	directory_walk_end(walk);
	return found;
}

bool roster_exists(struct store_txn *txn, enum roster_kind kind,
		   struct slice name)
{
	struct directory_walk walk;

	roster_walk_members(&walk, txn, kind, name);
	return has_row(&walk);
}

bool roster_domain_has_alias(struct store_txn *txn, struct slice domain)
{
	struct store_key prefix = kind_key(ROSTER_ALIAS);
	struct directory_walk walk;

	if (!roster_name_ok(domain))
		return false;
	store_key_str(&prefix, domain);
	walk_prefix(&walk, txn, DIRECTORY_TABLE_ROSTER, &prefix);
	return has_row(&walk);
}

/* ---- domains ---- */

bool directory_domain_is_added(struct store_txn *txn, struct slice name)
{
	struct store_key key = directory_name_key(or_empty(name));
	struct store_value value;

	return store_get(txn, DIRECTORY_TABLE_DOMAIN, store_key_slice(&key),
			 &value);
}

bool directory_has_domains(struct store_txn *txn)
{
	return store_count(txn, DIRECTORY_TABLE_DOMAIN) > 0;
}

void directory_domain_row_set(struct store_txn *txn, struct slice name,
			      bool added)
{
	struct store_key key = directory_name_key(name);

	if (added)
		store_put(txn, DIRECTORY_TABLE_DOMAIN, store_key_slice(&key),
			  ROW_VERSION, SLICE_NONE);
	else
		store_del(txn, DIRECTORY_TABLE_DOMAIN, store_key_slice(&key));
}

void directory_domain_walk(struct directory_walk *walk, struct store_txn *txn,
			   struct slice after)
{
	struct store_key from = directory_name_key(or_empty(after));

	store_key_u8(&from, 0);
	directory_walk_begin(walk, txn, DIRECTORY_TABLE_DOMAIN, SLICE_NONE,
			     store_key_slice(&from));
}

bool directory_domain_next(struct directory_walk *walk, struct slice *name_r)
{
	struct slice key;

	if (!directory_walk_step(walk))
		return false;
	key = walk->cursor.key;
	return row_want(walk->txn, store_key_take_str(&key, name_r) &&
					   key.len == 0 &&
					   roster_name_ok(*name_r));
}

/* ---- histories ---- */

void directory_history_fields(struct codec *codec,
			      struct directory_history *history)
{
	codec_var64(codec, &history->login_s);
	codec_bytes(codec, &history->former_name, NAMES_USER_MAX);
	if (!codec_has_more(codec, history->ended_s != 0))
		return;
	codec_var64(codec, &history->ended_s);
	codec_bytes(codec, &history->smtp_clients,
		    SMTP_CLIENTS_MAX * sizeof(struct smtp_client));
}

void directory_history_get(struct store_txn *txn, uint64_t user_id,
			   struct directory_history *history_r)
{
	struct store_key key = directory_number_key(user_id);
	struct directory_history history = { 0 };

	*history_r = history;
	if (ROW_GET(txn, DIRECTORY_TABLE_HISTORY, store_key_slice(&key),
		    directory_history_fields, &history))
		*history_r = history;
}

void directory_history_put(struct store_txn *txn, struct buf *scratch,
			   uint64_t user_id,
			   const struct directory_history *history)
{
	struct store_key key = directory_number_key(user_id);

	ROW_PUT(txn, scratch, DIRECTORY_TABLE_HISTORY, store_key_slice(&key),
		directory_history_fields, *history);
}

/* ---- verify ---- */

static void verify_entry(struct store_txn *txn, struct findings *findings,
			 const struct roster_entry *entry)
{
	const char *kind = roster_kind_name(entry->kind);

	FINDINGS_WANT(findings, !roster_member_check(txn, entry, true),
		      "%s %.*s: there is no user %.*s", kind,
		      SLICE_FMT(entry->name), SLICE_FMT(entry->user));
	FINDINGS_WANT(findings, roster_row_is_indexed(txn, entry),
		      "%s %.*s: user %.*s is not indexed", kind,
		      SLICE_FMT(entry->name), SLICE_FMT(entry->user));
	FINDINGS_WANT(findings,
		      entry->kind != ROSTER_DOMAIN ||
			      directory_domain_is_added(txn, entry->name),
		      "domain %.*s has an administrator but was not added",
		      SLICE_FMT(entry->name));
}

static void verify_rosters(struct store_txn *txn, struct findings *findings)
{
	struct roster_entry entry;
	struct directory_walk walk;
	uint64_t entries = 0;

	for (unsigned kind = ROSTER_ALIAS; kind <= ROSTER_KIND_LAST; kind++) {
		roster_walk(&walk, txn, (enum roster_kind)kind, NULL);
		for (; roster_next(&walk, &entry); entries++)
			verify_entry(txn, findings, &entry);
		directory_walk_end(&walk);
	}
	FINDINGS_WANT(findings,
		      store_count(txn, DIRECTORY_TABLE_BY_USER) == entries,
		      "the index of aliases and groups does not match them");
}

static void verify_domains(struct store_txn *txn, struct findings *findings)
{
	struct directory_walk walk;
	struct slice name;
	uint64_t count = 0;

	directory_domain_walk(&walk, txn, SLICE_NONE);
	while (directory_domain_next(&walk, &name))
		count++;
	directory_walk_end(&walk);
	FINDINGS_WANT(findings,
		      store_count(txn, DIRECTORY_TABLE_DOMAIN) == count,
		      "a domain has an invalid name");
}

static void verify_histories(struct store_txn *txn, struct findings *findings)
{
	struct directory_history history;
	struct directory_user user;
	struct directory_walk walk;
	uint64_t count = sending_count_rows(txn);

	directory_user_walk(&walk, txn, SLICE_NONE);
	while (directory_user_next(&walk, &user)) {
		directory_history_get(txn, user.id, &history);
		if (history.login_s > 0 || history.former_name.len > 0 ||
		    history.ended_s > 0)
			count++;
	}
	directory_walk_end(&walk);
	FINDINGS_WANT(findings,
		      store_count(txn, DIRECTORY_TABLE_HISTORY) == count,
		      "a last login is recorded for a removed user");
}

void directory_verify_people(struct store_txn *txn, struct findings *findings)
{
	verify_rosters(txn, findings);
	verify_domains(txn, findings);
	verify_histories(txn, findings);
}
