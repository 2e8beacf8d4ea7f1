/*
 * Keeps the rows of an index in step when a copy comes, changes or goes
 * (emails_write.h).
 */
#include "cluster/mailgroup/emails/emails_write.h"

#include <stdlib.h>

#include "base/compare.h"
#include "base/fault.h"
#include "base/panic.h"
#include "cluster/mailgroup/emails/emails_keywords.h"
#include "raft/apply/row.h"

/* ---- rows ---- */

struct codec emails_row_begin(struct mailgroup_apply *a)
{
	buf_clear(a->scratch);
	return codec_encoder(a->scratch, STORE_VALUE_MAX);
}

void emails_row_put(struct mailgroup_apply *a, struct store_key key,
		    struct codec *codec)
{
	row_put(a->txn, MAILGROUP_TABLE_EMAILS, store_key_slice(&key), codec);
}

bool emails_row_del(struct mailgroup_apply *a, struct store_key key)
{
	return store_del(a->txn, MAILGROUP_TABLE_EMAILS, store_key_slice(&key));
}

static void set_mark(struct mailgroup_apply *a, struct store_key key, bool on)
{
	if (on)
		mailgroup_mark(a->txn, MAILGROUP_TABLE_EMAILS, &key);
	else
		(void)emails_row_del(a, key);
}

static void pair_put(struct mailgroup_apply *a, const struct store_key *key,
		     struct emails_pair pair)
{
	struct codec codec = emails_row_begin(a);

	emails_pair_fields(&codec, &pair);
	if (pair.emails > 0)
		emails_row_put(a, *key, &codec);
	else
		(void)emails_row_del(a, *key);
}

static struct store_key building_key(struct emails_key key)
{
	struct store_key made = emails_number_key(
		(struct emails_key){ 0, 0 }, EMAILS_ROW_BUILDING, key.root);

	store_key_u64(&made, key.reader);
	return made;
}

void emails_header_put(struct mailgroup_apply *a, struct emails_key key,
		       struct emails_header *header)
{
	struct codec codec = emails_row_begin(a);

	emails_header_fields(&codec, header);
	emails_row_put(a, emails_row_key(key, EMAILS_ROW_HEADER), &codec);
	set_mark(a, building_key(key), header->building);
}

bool emails_drop(struct mailgroup_apply *a, struct emails_key key)
{
	struct emails_walk walk;
	unsigned rows = 0;

	(void)emails_row_del(a, emails_row_key(key, EMAILS_ROW_HEADER));
	set_mark(a, building_key(key), false);
	emails_walk_begin(&walk, a->txn, emails_prefix(key), SLICE_NONE);
	for (; rows < MAILGROUP_ROWS_MAX && emails_walk_next(&walk); rows++)
		store_cursor_del(&walk.cursor);
	emails_walk_end(&walk);
	return rows == MAILGROUP_ROWS_MAX;
}

void emails_folder_put(struct emails_writer *w, struct emails_folder *folder)
{
	struct store_key key =
		emails_number_key(w->key, EMAILS_ROW_FOLDER, folder->mailbox);
	struct codec codec = emails_row_begin(w->a);

	emails_folder_fields(&codec, folder);
	if (folder->traits || folder->copies > 0 || folder->counts.emails > 0)
		emails_row_put(w->a, key, &codec);
	else if (emails_row_del(w->a, key) && emails_is_common(w->key))
		emails_common_lost(w, folder->mailbox);
}

/* ---- the log ---- */

/* Up to two old rows go, so that rows from before a recovery go too. */
static void trim_log(struct emails_writer *w, enum emails_type type)
{
	struct store_key prefix = emails_row_key(w->key, EMAILS_ROW_CHANGE);
	uint64_t kept = MUTANT("changes_forgotten")
				? 1
				: TUNED(email_changes, EMAILS_CHANGES_MAX);
	struct emails_header *header = &w->header;
	struct emails_walk walk;
	uint64_t number;

	if (header->states[type] <= kept)
		return;
	if (header->floors[type] < header->states[type] - kept)
		header->floors[type] = header->states[type] - kept;
	store_key_u8(&prefix, (uint8_t)type);
	if (emails_row_del(w->a, emails_change_key(w->key, type,
						   header->floors[type])))
		return;
	emails_walk_begin(&walk, w->a->txn, prefix, SLICE_NONE);
	for (int i = 0; i < 2 && emails_walk_next(&walk) &&
			store_key_take_u64(&walk.rest, &number) &&
			number <= header->floors[type];
	     i++)
		store_cursor_del(&walk.cursor);
	emails_walk_end(&walk);
}

uint64_t emails_log(struct emails_writer *w, enum emails_type type,
		    struct emails_change change)
{
	struct codec codec = emails_row_begin(w->a);
	uint64_t number;

	if (w->header.building)
		return 0;
	number = ++w->header.states[type];
	emails_change_fields(&codec, &change);
	emails_row_put(w->a, emails_change_key(w->key, type, number), &codec);
	trim_log(w, type);
	return number;
}

void emails_log_unknown(struct emails_writer *w, enum emails_type type)
{
	w->header.floors[type] = ++w->header.states[type];
}

bool emails_writer_open(struct emails_writer *w, struct mailgroup_apply *a,
			struct emails_key key)
{
	*w = (struct emails_writer){ .a = a, .key = key };
	return emails_header_get(a->txn, key, &w->header);
}

void emails_writer_close(struct emails_writer *w)
{
	uint64_t *ids = (uint64_t *)(void *)w->recounted.data;
	size_t count = w->recounted.len / sizeof(*ids);

	if (count > 0)
		qsort(ids, count, sizeof(*ids), compare_u64);
	for (size_t i = 0; i < count; i++)
		if (i == 0 || ids[i] != ids[i - 1])
			(void)emails_log(w, EMAILS_OF_MAILBOX,
					 (struct emails_change){
						 .event = EMAILS_RECOUNTED,
						 .number = ids[i] });
	w->header.version++;
	w->header.used_ms = w->a->command->proposed_at_ms;
	emails_header_put(w->a, w->key, &w->header);
	buf_fini(&w->recounted);
	arena_fini(&w->arena);
}

/* ---- tallies ---- */

/* `change` is 1 or -1. A tally with `max` names takes no new one. */
static void tally_add(struct buf *tally, struct slice name, int change,
		      size_t max)
{
	struct slice rest = buf_slice(tally), other;
	struct buf out = { 0 };
	size_t names = 0;
	bool found = false;
	uint32_t count;

	for (; emails_tally_next(&rest, &other, &count); names++) {
		if (slice_eq(other, name)) {
			found = true;
			count += (uint32_t)change;
		}
		if (count == 0)
			continue;
		pack_bytes(&out, other);
		pack_var(&out, count);
	}
	if (!found && change > 0 && names < max) {
		pack_bytes(&out, name);
		pack_var(&out, 1);
	}
	buf_fini(tally);
	*tally = out;
}

static void count_copy(struct emails_writer *w, struct emails_email *email,
		       const struct emails_copy *copy, int change)
{
	struct store_key mailbox = mailgroup_number_key(copy->mailbox);
	struct buf tally = { 0 };

	email->copies += (uint32_t)change;
	if (copy->deleted)
		return;
	email->live += (uint32_t)change;
	buf_add_slice(&tally, email->mailboxes);
	tally_add(&tally, store_key_slice(&mailbox), change, SIZE_MAX);
	email->mailboxes = arena_slice(&w->arena, buf_slice(&tally));
	buf_set(&tally, email->keywords);
	for (struct slice rest = copy->keywords; rest.len > 0;)
		tally_add(&tally, slice_cut(&rest, ' '), change,
			  EMAIL_KEYWORDS_MAX);
	email->keywords = arena_take(&w->arena, &tally);
}

/* ---- what follows from an email's row ---- */

/* What an email adds to the counts of one folder: 0 or 1 each. */
struct share {
	int present;
	int unread;
};

static struct share share_of(const struct emails_email *email, uint64_t mailbox)
{
	struct store_key name = mailgroup_number_key(mailbox);
	bool present = mailbox == EMAILS_ALL
			       ? email->live > 0
			       : emails_tally_of(email->mailboxes,
						 store_key_slice(&name)) > 0;

	return (struct share){
		present,
		present &&
			emails_tally_of(email->keywords, EMAILS_SEEN) <
				email->live &&
			emails_tally_of(email->keywords, EMAILS_DRAFT) == 0,
	};
}

static void list_by_date(struct emails_writer *w, uint64_t mailbox,
			 const struct emails_email *email, bool present)
{
	struct store_key key =
		emails_dated_key(w->key, EMAILS_ROW_DATE, mailbox,
				 email->date_s, emails_id_of(&email->hash));
	struct codec codec = emails_row_begin(w->a);
	uint64_t thread = email->thread;

	codec_u64(&codec, &thread);
	if (present)
		emails_row_put(w->a, key, &codec);
	else
		(void)emails_row_del(w->a, key);
}

/* `had` and `has` are the emails of the thread before and after. */
static void change_thread(struct emails_writer *w,
			  const struct emails_email *email, uint64_t had,
			  uint64_t has)
{
	struct emails_change change = { .event = EMAILS_UPDATED,
					.number = email->thread };

	set_mark(w->a,
		 emails_dated_key(w->key, EMAILS_ROW_THREAD, email->thread,
				  email->date_s, emails_id_of(&email->hash)),
		 has > had);
	if (had == 0 || has == 0)
		change.event = had == 0 ? EMAILS_CREATED : EMAILS_DESTROYED;
	(void)emails_log(w, EMAILS_OF_THREAD, change);
}

static void recount(struct emails_writer *w, uint64_t mailbox,
		    const struct emails_email *old,
		    const struct emails_email *now)
{
	struct share before = share_of(old, mailbox);
	struct share after = share_of(now, mailbox);
	int present = after.present - before.present;
	int unread = after.unread - before.unread;
	struct emails_folder folder;
	struct store_key key;
	struct emails_pair had, has;

	if (present == 0 && unread == 0)
		return;
	key = emails_presence_key(w->key, now->thread, mailbox);
	had = emails_pair_get(w->a->txn, &key);
	has = (struct emails_pair){ had.emails + (uint64_t)present,
				    had.other + (uint64_t)unread };
	pair_put(w->a, &key, has);
	(void)emails_folder_get(w->a->txn, w->key, mailbox, &folder);
	folder.counts.emails += (uint32_t)present;
	folder.counts.unread_emails += (uint32_t)unread;
	folder.counts.threads +=
		(uint32_t)((has.emails > 0) - (had.emails > 0));
	folder.counts.unread_threads +=
		(uint32_t)((has.other > 0) - (had.other > 0));
	emails_folder_put(w, &folder);
	if (present != 0)
		list_by_date(w, mailbox, now, after.present);
	if (mailbox == EMAILS_ALL && present != 0)
		change_thread(w, now, had.emails, has.emails);
	if (folder.traits & EMAILS_LISTED)
		buf_add(&w->recounted, &mailbox, sizeof(mailbox));
}

static bool keywords_differ(const struct emails_email *old,
			    const struct emails_email *now)
{
	struct buf before = { 0 }, after = { 0 };
	bool differ;

	emails_keywords_of_email(old, &before);
	emails_keywords_of_email(now, &after);
	differ = !emails_keywords_eq(buf_slice(&before), buf_slice(&after));
	buf_fini(&before);
	buf_fini(&after);
	return differ;
}

/* A common index cannot tell whose \Seen has changed, so it reports to all. */
static void recount_for_readers(struct emails_writer *w,
				const struct emails_email *email)
{
	struct slice mailboxes = email->mailboxes;
	uint64_t mailbox;

	while (emails_mailbox_next(&mailboxes, &mailbox))
		buf_add(&w->recounted, &mailbox, sizeof(mailbox));
}

/* A copy in `mailbox` has changed the email from `old` to `now`. */
static void follow(struct emails_writer *w, uint64_t mailbox,
		   const struct emails_email *old,
		   const struct emails_email *now)
{
	struct emails_change change = { EMAILS_UPDATED,
					emails_id_of(&now->hash), now->thread };
	struct slice others = now->mailboxes;
	uint64_t other;

	recount(w, EMAILS_ALL, old, now);
	recount(w, mailbox, old, now);
	if (share_of(old, EMAILS_ALL).unread !=
	    share_of(now, EMAILS_ALL).unread)
		while (emails_mailbox_next(&others, &other))
			if (other != mailbox)
				recount(w, other, old, now);
	if ((old->live > 0) != (now->live > 0))
		change.event = now->live ? EMAILS_CREATED : EMAILS_DESTROYED;
	else if (emails_is_common(w->key) && now->live > 0)
		recount_for_readers(w, now);
	else if (share_of(old, mailbox).present ==
			 share_of(now, mailbox).present &&
		 (!keywords_differ(old, now) || MUTANT("keywords_unlogged")))
		return;
	if (w->a->command->kind == MAILGROUP_INDEX_EMAILS &&
	    MUTANT("imap_unlogged"))
		return;
	w->header.deliveries += change.event == EMAILS_CREATED;
	(void)emails_log(w, EMAILS_OF_EMAIL, change);
}

/* ---- threads ---- */

/* Threads never merge, so the first link that is known decides. */
static uint64_t find_thread(struct emails_writer *w,
			    const struct emails_body *body)
{
	struct slice links = body->links;
	struct slice first = links.len > 0 ? links : emails_id_of(&body->hash);
	uint64_t link = 0;

	while (store_key_take_u64(&links, &link)) {
		struct store_key key =
			emails_number_key(w->key, EMAILS_ROW_LINK, link);
		struct emails_pair known = emails_pair_get(w->a->txn, &key);

		if (known.emails > 0)
			return known.other;
	}
	MUST(store_key_take_u64(&first, &link));
	return link;
}

static void count_links(struct emails_writer *w,
			const struct emails_email *email, int change)
{
	struct slice links = email->links;
	uint64_t link;

	while (store_key_take_u64(&links, &link)) {
		struct store_key key =
			emails_number_key(w->key, EMAILS_ROW_LINK, link);
		struct emails_pair pair = emails_pair_get(w->a->txn, &key);

		if (pair.emails == 0)
			pair.other = email->thread;
		pair.emails += (uint64_t)change;
		pair_put(w->a, &key, pair);
	}
}

/* ---- copies ---- */

static bool load_email(struct emails_writer *w, struct slice id,
		       struct emails_email *email_r)
{
	if (!emails_email_get(w->a->txn, w->key, id, email_r))
		return false;
	email_r->links = arena_slice(&w->arena, email_r->links);
	email_r->mailboxes = arena_slice(&w->arena, email_r->mailboxes);
	email_r->keywords = arena_slice(&w->arena, email_r->keywords);
	return true;
}

static void store_email(struct emails_writer *w, struct emails_email *email)
{
	struct store_key key = emails_id_key(w->key, EMAILS_ROW_EMAIL,
					     emails_id_of(&email->hash));
	struct codec codec;

	if (email->copies == 0) {
		count_links(w, email, -1);
		(void)emails_row_del(w->a, key);
		return;
	}
	codec = emails_row_begin(w->a);
	emails_email_fields(&codec, email);
	emails_row_put(w->a, key, &codec);
}

static bool load_copy(struct emails_writer *w, uint64_t mailbox, uint32_t uid,
		      struct emails_copy *copy_r)
{
	arena_clear(&w->arena);
	if (!emails_copy_get(w->a->txn, w->key, mailbox, uid, copy_r))
		return false;
	copy_r->id = arena_slice(&w->arena, copy_r->id);
	copy_r->keywords = arena_slice(&w->arena, copy_r->keywords);
	return true;
}

static void place_copy(struct emails_writer *w, const struct emails_copy *copy,
		       int change)
{
	struct store_key key =
		emails_id_key(w->key, EMAILS_ROW_PLACE, copy->id);
	struct emails_folder folder;

	store_key_u64(&key, copy->mailbox);
	store_key_u32(&key, copy->uid);
	set_mark(w->a, key, change > 0);
	(void)emails_folder_get(w->a->txn, w->key, copy->mailbox, &folder);
	if (change > 0 && emails_is_common(w->key))
		emails_common_filled(w, copy->mailbox);
	folder.copies += (uint32_t)change;
	emails_folder_put(w, &folder);
}

static void store_copy(struct emails_writer *w, struct emails_copy *copy)
{
	struct codec codec = emails_row_begin(w->a);

	emails_copy_fields(&codec, copy);
	emails_row_put(w->a, emails_copy_key(w->key, copy->mailbox, copy->uid),
		       &codec);
}

/* Sets the `sole_thread` of an email's copy, if it has just one. */
static void mark_sole(struct emails_writer *w, const struct emails_email *email,
		      uint64_t thread)
{
	struct emails_walk walk;
	struct emails_copy only;
	bool found;

	if (email->copies != 1 || !emails_is_common(w->key))
		return;
	emails_copy_walk(&walk, w->a->txn, w->key, emails_id_of(&email->hash));
	found = emails_copy_next(&walk, w->key, &only);
	emails_walk_end(&walk);
	only.sole_thread = thread;
	if (found)
		store_copy(w, &only);
}

void emails_copy_remove(struct emails_writer *w, uint64_t mailbox, uint32_t uid)
{
	struct emails_email old, now;
	struct emails_copy copy;

	if (!load_copy(w, mailbox, uid, &copy) ||
	    !row_want(w->a->txn, load_email(w, copy.id, &old)))
		return;
	now = old;
	count_copy(w, &now, &copy, -1);
	follow(w, mailbox, &old, &now);
	store_email(w, &now);
	place_copy(w, &copy, -1);
	(void)emails_row_del(w->a, emails_copy_key(w->key, mailbox, uid));
	mark_sole(w, &now, now.thread);
}

static struct slice without_seen(struct emails_writer *w, struct slice keywords)
{
	struct buf rest = { 0 };

	emails_keywords_add_except(keywords, EMAILS_SEEN, &rest);
	keywords = arena_take(&w->arena, &rest);
	return keywords;
}

void emails_copy_put(struct emails_writer *w, struct emails_copy copy,
		     const struct emails_body *body)
{
	struct emails_copy before;
	bool is_known = load_copy(w, copy.mailbox, copy.uid, &before);
	struct emails_email old, now;

	copy.id = emails_id_of(&body->hash);
	if (is_known && !slice_eq(before.id, copy.id)) {
		emails_copy_remove(w, copy.mailbox, copy.uid);
		is_known = false;
	}
	if (!load_email(w, copy.id, &old)) {
		old = (struct emails_email){ .hash = body->hash,
					     .size = body->size,
					     .date_s = body->date_s,
					     .thread = find_thread(w, body),
					     .links = body->links };
		count_links(w, &old, 1);
	}
	if (emails_is_common(w->key))
		copy.keywords = without_seen(w, copy.keywords);
	else
		copy.modseq = 0;
	if (!is_known)
		mark_sole(w, &old, 0);
	now = old;
	count_copy(w, &now, &copy, 1);
	if (is_known)
		count_copy(w, &now, &before, -1);
	else
		place_copy(w, &copy, 1);
	follow(w, copy.mailbox, &old, &now);
	store_email(w, &now);
	copy.sole_thread = now.copies == 1 ? now.thread : 0;
	store_copy(w, &copy);
}

/* ---- mending threads ---- */

static bool has_link(struct slice links, uint64_t wanted)
{
	uint64_t link;

	while (store_key_take_u64(&links, &link))
		if (link == wanted)
			return true;
	return false;
}

/* Makes the email appear or vanish in all lists and counts. */
static void show(struct emails_writer *w, const struct emails_email *email,
		 bool is_shown)
{
	struct emails_email hidden = *email;
	const struct emails_email *old = is_shown ? &hidden : email;
	const struct emails_email *now = is_shown ? email : &hidden;
	struct slice mailboxes = email->mailboxes;
	uint64_t mailbox;

	hidden.live = 0;
	hidden.mailboxes = hidden.keywords = SLICE_NONE;
	recount(w, EMAILS_ALL, old, now);
	while (emails_mailbox_next(&mailboxes, &mailbox))
		recount(w, mailbox, old, now);
	(void)emails_log(w, EMAILS_OF_EMAIL,
			 (struct emails_change){
				 is_shown ? EMAILS_CREATED : EMAILS_DESTROYED,
				 emails_id_of(&email->hash), email->thread });
}

/* Later replies must follow the email into its new thread. */
static void redirect_links(struct emails_writer *w,
			   const struct emails_email *email, uint64_t from)
{
	struct slice links = email->links;
	uint64_t link;

	while (store_key_take_u64(&links, &link)) {
		struct store_key key =
			emails_number_key(w->key, EMAILS_ROW_LINK, link);
		struct emails_pair pair = emails_pair_get(w->a->txn, &key);

		if (pair.other == from)
			pair_put(w->a, &key,
				 (struct emails_pair){ pair.emails,
						       email->thread });
	}
}

void emails_relink(struct emails_writer *w, const struct emails_body *body)
{
	struct slice links = body->links;
	struct emails_email old, now;
	struct emails_pair known = { 0 };
	uint64_t link;

	arena_clear(&w->arena);
	if (!load_email(w, emails_id_of(&body->hash), &old) || old.live == 0)
		return;
	while (known.emails == 0 && store_key_take_u64(&links, &link)) {
		struct store_key key =
			emails_number_key(w->key, EMAILS_ROW_LINK, link);

		if (!has_link(old.links, link))
			known = emails_pair_get(w->a->txn, &key);
	}
	now = old;
	now.links = body->links;
	/* Its first link leads to another thread only if a parent has moved. */
	if (known.emails > 0)
		now.thread = known.other;
	else if (slice_eq(now.links, old.links))
		now.thread = find_thread(w, body);
	if (now.thread == old.thread && slice_eq(now.links, old.links))
		return;
	count_links(w, &now, 1);
	count_links(w, &old, -1);
	if (now.thread != old.thread) {
		show(w, &old, false);
		show(w, &now, true);
		redirect_links(w, &now, old.thread);
	}
	store_email(w, &now);
}
