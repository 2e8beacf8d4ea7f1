/*
 * Brings the staged copy of each folder up to date.
 *
 *   EXAMINE -> stage -> list its messages -> sync flags and expunges
 *   -> fetch what is missing (pull_fetch.c) -> mark, and compare
 *
 * A folder whose STATUS is that of its last comparison is only staged, and only
 * if its ACL, special use or subscription has changed.
 */
#include "server/migration/migrate/pull_impl.h"

/* Of one sync command: an estimate, well below COMMAND_MAX. */
#define SYNC_BYTES_MAX (COMMAND_MAX * 3 / 4)
#define SYNC_ROW_BYTES 24

static void next_folder(struct pull *pull);
static void examined(struct pull *pull);
static void staged(struct pull *pull);
static void list_messages(struct pull *pull);
static void listed(struct pull *pull);
static void sync_next(struct pull *pull);
static void synced(struct pull *pull);
static void marked(struct pull *pull);
static void dropped_for_recopy(struct pull *pull);

static bool same_state(const struct folder_state *a,
		       const struct folder_state *b)
{
	return a->uidvalidity == b->uidvalidity && a->uidnext == b->uidnext &&
	       a->exists == b->exists && a->modseq == b->modseq;
}

/* ---- staging ---- */

static void remember_staged(struct pull *pull)
{
	pull->folder->staged.id = pull->stored_id;
	pull->counts.progress++;
}

static void staged_then_next(struct pull *pull)
{
	remember_staged(pull);
	next_folder(pull);
}

/* False: the directory already has this, and `next` is not called. */
static bool stage(struct pull *pull, uint32_t uidvalidity, pull_step *next)
{
	struct folder *folder = pull->folder;
	struct directory_staged *old = &folder->staged;
	struct directory_staged wanted = {
		.name = buf_slice(&folder->name),
		.uidvalidity = uidvalidity,
		.subscribed = folder->subscribed,
	};

	if (uidvalidity != 0) {
		wanted.acl = buf_slice(&folder->acl.text);
		wanted.special_use = folder->special_use;
	}
	if (!folder->inherited && old->uidvalidity == uidvalidity &&
	    (old->id != 0 || uidvalidity == 0 || pull->config.dry_run) &&
	    old->subscribed == wanted.subscribed &&
	    old->special_use == wanted.special_use &&
	    slice_eq(buf_slice(&folder->staged_acl), wanted.acl))
		return false;
	if (old->uidvalidity != uidvalidity)
		pull_folder_forget_messages(pull, folder);
	/* Without an id it is staged again if the pass is interrupted. */
	*old = (struct directory_staged){
		.uidvalidity = uidvalidity,
		.subscribed = wanted.subscribed,
		.special_use = wanted.special_use,
	};
	folder->inherited = false;
	buf_set(&folder->staged_acl, wanted.acl);
	pull->counts.changes++;
	if (pull->config.dry_run)
		return false;
	pull_await_store(pull, next);
	pull->port->stage(pull->port, &wanted);
	return true;
}

/* ---- from folder to folder ---- */

static bool is_current(const struct folder *folder)
{
	return folder->status.modseq != 0 && !folder->has_twin &&
	       folder->failures == 0 &&
	       same_state(&folder->status, &folder->compared);
}

/* False: there is nothing to do for it. */
static bool begin_folder(struct pull *pull)
{
	struct folder *folder = pull->folder;

	pull->checked_before = pull->counts.checked;
	if (!folder->listed)
		return stage(pull, 0, staged_then_next);
	if (is_current(folder))
		return stage(pull, folder->status.uidvalidity,
			     staged_then_next);
	pull_examine(pull, buf_slice(&folder->raw), examined);
	return true;
}

static void advance(struct pull *pull)
{
	struct folder *folder = pull->folder;

	pull->counts.checked = pull->checked_before +
			       (folder->listed ? folder->status.exists : 0);
	pull->folder = pull_folder_after(pull, folder);
	if (!folder->listed && !folder->subscribed &&
	    folder->omitted == OMIT_NOTHING)
		pull_folder_remove(pull, folder);
}

static void continue_pass(struct pull *pull)
{
	while (pull->folder) {
		if (begin_folder(pull))
			return;
		advance(pull);
	}
	pull_copy_metadata(pull);
}

/* First of all: once a departed folder is dropped, a crash loses the clue. */
static void drop_suspects(struct pull *pull)
{
	while ((pull->folder = pull_folder_after(pull, pull->folder))) {
		if (pull->folder->listed &&
		    (pull->folder->suspect || pull->folder->differs) &&
		    stage(pull, 0, drop_suspects))
			return;
	}
	pull->folder = pull_folder_after(pull, NULL);
	continue_pass(pull);
}

void pull_copy_folders(struct pull *pull)
{
	pull->folder = NULL;
	drop_suspects(pull);
}

static void next_folder(struct pull *pull)
{
	advance(pull);
	continue_pass(pull);
}

/* It may just have been deleted, which the next pass will see. */
static void folder_failed(struct pull *pull)
{
	struct folder *folder = pull->folder;

	buf_set(&folder->why, buf_slice(&pull->text));
	folder->compared = (struct folder_state){ 0 };
	if (++folder->failures < PULL_FAILURES_MAX) {
		pull->counts.changes++;
		pull->counts.retries++;
	} else if (names_is_personal(pull->config.top) &&
		   slice_eq(buf_slice(&folder->name), pull->config.top)) {
		pull_fail(pull, "cannot read the INBOX: %s",
			  buf_cstr(&folder->why));
		return;
	} else if (pull->config.accept_loss &&
		   stage(pull, 0, staged_then_next)) {
		return;
	}
	next_folder(pull);
}

/* ---- one folder ---- */

static void examined(struct pull *pull)
{
	const struct folder *folder = pull->folder;

	if (!pull->refused && pull->examined.uidvalidity == 0) {
		pull->refused = true;
		buf_add_str(&pull->text, "it has no UIDVALIDITY");
	}
	if (pull->refused) {
		folder_failed(pull);
		return;
	}
	/* It was replaced just now. The next survey looks for suspects. */
	if (folder->has_twin &&
	    folder->staged.uidvalidity == folder->status.uidvalidity &&
	    folder->staged.uidvalidity != pull->examined.uidvalidity) {
		pull->counts.changes++;
		pull->counts.retries++;
		next_folder(pull);
		return;
	}
	pull->incremental = true;
	if (!stage(pull, pull->examined.uidvalidity, staged))
		list_messages(pull);
}

static void staged(struct pull *pull)
{
	remember_staged(pull);
	list_messages(pull);
}

static void take_fetched_row(struct pull *pull,
			     const struct imap_response *response)
{
	const uint32_t needed = IMAP_FETCHED_UID | IMAP_FETCHED_FLAGS;
	struct listed_message row = { .size = MESSAGE_SIZE_UNKNOWN };
	struct imap_fetched fetched;

	if (!imap_response_fetch(response, &pull->reader.arena, &fetched) ||
	    fetched.uid > MAILGROUP_ADOPT_UID_MAX) {
		pull_malformed(pull, response);
		return;
	}
	if ((fetched.items & needed) != needed)
		return;
	if (pull->message_count - pull->folder->messages.count +
		    pull->rows.count >=
	    PULL_MESSAGES_MAX) {
		pull_fail(pull, "there are more than %d messages",
			  PULL_MESSAGES_MAX);
		return;
	}
	row.uid = fetched.uid;
	if (fetched.modseq <= MAILGROUP_ADOPT_MODSEQ_MAX)
		row.modseq = fetched.modseq;
	if (fetched.items & IMAP_FETCHED_SIZE)
		row.size = fetched.size < MESSAGE_SIZE_UNKNOWN
				   ? (uint32_t)fetched.size
				   : MESSAGE_SIZE_UNKNOWN - 1;
	keyword_table_apply(&pull->folder->keywords, &fetched.flags, &row);
	message_list_add(&pull->rows, &row);
}

void pull_take_row(struct pull *pull, const struct imap_response *response)
{
	struct uidset uids = { 0 };
	bool earlier;

	if (imap_response_is(response, "FETCH"))
		take_fetched_row(pull, response);
	/* If it is malformed, the count is wrong, and all are listed. */
	else if (imap_response_is(response, "VANISHED") &&
		 imap_response_vanished(response, &earlier, &uids))
		uidset_add_set(&pull->uids, &uids);
	uidset_fini(&uids);
}

/* Dovecot hangs up if it has to read a damaged file for its size. */
static void listing_interrupted(struct pull *pull)
{
	pull->folder->sizeless |= pull->text.len > 0;
}

static void list_messages(struct pull *pull)
{
	const struct folder *folder = pull->folder;
	const struct folder_state *now = &pull->examined;

	pull->incremental = pull->incremental && !folder->has_twin &&
			    now->exists > 0 && now->uidnext != 0 &&
			    now->uidnext >= folder->merged.uidnext &&
			    folder->merged.modseq != 0 &&
			    now->modseq >= folder->merged.modseq;
	uidset_clear(&pull->uids);
	if (now->exists > 0) {
		pull_command(pull, "UID FETCH 1:* (UID FLAGS");
		buf_printf(&pull->out, "%s%s)",
			   folder->sizeless ? "" : " RFC822.SIZE",
			   now->modseq != 0 ? " MODSEQ" : "");
		if (pull->incremental)
			buf_printf(&pull->out, " (CHANGEDSINCE %llu%s)",
				   (unsigned long long)folder->merged.modseq,
				   pull->qresync ? " VANISHED" : "");
		pull_send(pull, "");
		pull->interrupted = listing_interrupted;
	}
	pull_await(pull, pull_take_row, listed);
}

/* Whether the list has as many messages as EXAMINE announced. */
static bool count_matches(const struct pull *pull)
{
	const struct message_list *list = &pull->folder->messages;
	const struct folder_state *now = &pull->examined;

	return now->exists == (now->uidnext != 0
				       ? message_list_rank(list, now->uidnext)
				       : list->count);
}

/* A mismatch usually means that a client has expunged meanwhile. */
static void note_miscount(struct pull *pull)
{
	struct folder *folder = pull->folder;

	if (!same_state(&folder->merged, &pull->examined))
		folder->miscounts = 0;
	if (++folder->miscounts < PULL_FAILURES_MAX) {
		pull->counts.changes++;
		pull->counts.retries++;
	}
}

static void listed(struct pull *pull)
{
	struct folder *folder = pull->folder;
	struct message_list *list = &folder->messages;
	size_t changes;

	if (pull->refused) {
		message_list_fini(&pull->rows);
		if (folder->sizeless) {
			folder_failed(pull);
			return;
		}
		folder->sizeless = true;
		pull->incremental = false;
		list_messages(pull);
		return;
	}
	pull->message_count -= list->count;
	changes = message_list_merge(list, &pull->rows,
				     pull->incremental ? &pull->uids : NULL);
	pull->counts.changes += changes;
	folder->needs_sample |= folder->has_twin && changes > 0;
	pull->message_count += list->count;
	if (count_matches(pull)) {
		folder->miscounts = 0;
	} else if (pull->incremental) {
		pull->incremental = false;
		list_messages(pull);
		return;
	} else {
		note_miscount(pull);
	}
	folder->failures = 0;
	folder->merged = pull->examined;
	pull->to = 0;
	if (pull->config.dry_run)
		next_folder(pull);
	else
		sync_next(pull);
}

/* ---- flags and expunges ---- */

/* Sets pull->to after the last dirty message that fits into one command. */
static struct mailgroup_adopt_flags *fill_rows(struct pull *pull,
					       struct arena *arena)
{
	const struct folder *folder = pull->folder;
	struct mailgroup_adopt_flags *rows =
		arena_zalloc(arena, MAILGROUP_ROWS_MAX, sizeof(*rows));
	struct slice names[MAILGROUP_KEYWORDS_MAX];
	size_t bytes = 0;

	pull->to = pull->from;
	for (size_t i = pull->from;
	     i < folder->messages.count &&
	     i - pull->from < MAILGROUP_ROWS_MAX && bytes < SYNC_BYTES_MAX;
	     i++) {
		const struct listed_message *message =
			&folder->messages.items[i];
		size_t count =
			keyword_table_names(&folder->keywords, message, names);
		struct slice *kept = arena_zalloc(arena, count, sizeof(*kept));

		bytes += SYNC_ROW_BYTES;
		for (size_t n = 0; n < count; n++) {
			kept[n] = names[n];
			bytes += names[n].len + 1;
		}
		rows[i - pull->from] = (struct mailgroup_adopt_flags){
			.uid = message->uid,
			.modseq = message->modseq,
			.flags = message->flags,
			.keywords = { kept, count },
		};
		if (message->dirty)
			pull->to = i + 1;
	}
	return rows;
}

static void sync_next(struct pull *pull)
{
	struct folder *folder = pull->folder;
	const struct message_list *list = &folder->messages;
	struct mailgroup_adopt_sync sync = { .first = 1 };
	struct arena arena = { 0 };

	pull->from = pull->to;
	while (pull->from < list->count && !list->items[pull->from].dirty)
		pull->from++;
	if (pull->from > 0)
		sync.first = list->items[pull->from - 1].uid + 1;
	if (pull->from == list->count &&
	    (!list->tail_dirty || sync.first > MAILGROUP_ADOPT_UID_MAX)) {
		pull_fetch_missing(pull);
		return;
	}
	sync.target.mailbox = folder->staged.id;
	sync.messages = fill_rows(pull, &arena);
	sync.count = pull->to - pull->from;
	sync.last = pull->to == list->count ? MAILGROUP_ADOPT_UID_MAX
					    : list->items[pull->to - 1].uid;
	folder->compared = (struct folder_state){ 0 };
	pull_await_store(pull, synced);
	pull->port->sync(pull->port, &sync);
	arena_fini(&arena);
}

static void synced(struct pull *pull)
{
	struct message_list *list = &pull->folder->messages;

	for (size_t i = pull->from; i < pull->to; i++) {
		struct listed_message *message = &list->items[i];
		bool missing = uidset_has(&pull->stored->missing, message->uid);

		message->dirty = false;
		if (!missing && message->state != MESSAGE_STORED) {
			message->state = MESSAGE_STORED;
			message->stored_size = message->size;
		} else if (missing && (message->state == MESSAGE_UNKNOWN ||
				       message->state == MESSAGE_STORED)) {
			message->state = MESSAGE_MISSING;
		}
	}
	if (pull->to == list->count)
		list->tail_dirty = false;
	pull->counts.progress++;
	sync_next(pull);
}

/* ---- the comparison ---- */

static uint32_t uidnext_of(const struct pull *pull)
{
	const struct message_list *list = &pull->folder->messages;
	uint32_t uidnext = pull->examined.uidnext;

	if (uidnext == 0)
		uidnext = pull->folder->status.uidnext;
	if (list->count > 0 && list->items[list->count - 1].uid >= uidnext)
		uidnext = list->items[list->count - 1].uid + 1;
	return uidnext > 0 ? uidnext : 1;
}

static bool lacks_messages(const struct folder *folder)
{
	for (size_t i = 0; i < folder->messages.count; i++) {
		if (folder->messages.items[i].state != MESSAGE_STORED)
			return true;
	}
	return false;
}

void pull_compare_folder(struct pull *pull)
{
	struct mailgroup_adopt_mark mark = {
		.target.mailbox = pull->folder->staged.id,
		.uidnext = uidnext_of(pull),
		.modseq = pull->examined.modseq,
	};

	if (same_state(&pull->folder->compared, &pull->examined)) {
		next_folder(pull);
		return;
	}
	/* QRESYNC then reports what is left out, even to a current client. */
	if (mark.modseq != 0 && lacks_messages(pull->folder))
		mark.modseq++;
	pull_await_store(pull, marked);
	pull->port->mark(pull->port, &mark);
}

static void marked(struct pull *pull)
{
	const struct mailgroup_adopt_result *ours = pull->stored;
	struct folder *folder = pull->folder;
	bool complete = folder->miscounts == 0;
	/* A higher UIDNEXT here: the folder was replaced or restored there. */
	bool replaced =
		pull->examined.uidnext != 0 && ours->uidnext > uidnext_of(pull);
	uint64_t count = 0;
	uint64_t size = 0;

	for (size_t i = 0; i < folder->messages.count; i++) {
		const struct listed_message *message =
			&folder->messages.items[i];

		complete = complete && message->state != MESSAGE_MISSING;
		if (message->state == MESSAGE_STORED) {
			count++;
			size += message->stored_size;
			replaced = replaced || message->stored_size == 0;
		}
	}
	replaced = replaced || ours->exists != count;
	if (!replaced && (ours->size == size || folder->estimated)) {
		folder->recopied = false;
		if (complete)
			folder->compared = pull->examined;
		next_folder(pull);
	} else if (!replaced && !folder->sizes_sampled) {
		folder->sizes_sampled = true;
		folder->needs_sample = true;
		pull_fetch_missing(pull);
	} else if (!folder->recopied) {
		folder->recopied = true;
		(void)stage(pull, 0, dropped_for_recopy);
	} else {
		pull_fail(pull,
			  "the copy of %s has %u messages of %llu bytes, but "
			  "should have %llu of %llu bytes",
			  buf_cstr(&folder->name), ours->exists,
			  (unsigned long long)ours->size,
			  (unsigned long long)count, (unsigned long long)size);
	}
}

static void dropped_for_recopy(struct pull *pull)
{
	remember_staged(pull);
	pull_examine(pull, buf_slice(&pull->folder->raw), examined);
}
