/*
 * Late mail: messages that have reached the old copy after the switch.
 *
 *   survey -> for each folder that differs from its mark: EXAMINE -> UID FETCH
 *
 * A mark has a hash of the folder's name on the old server, its UIDVALIDITY and
 * its UIDNEXT. Marks are sorted. UIDVALIDITY 0: the folder was left out.
 *
 * A watched folder is always listed, and compared with a checksum. That is
 * stored as the UIDNEXT of a left-out mark, under the folder's name plus a NUL.
 * If all folders are watched, the empty name has one too: their number.
 */
#include <stdlib.h>

#include "base/digest.h"
#include "base/pack.h"
#include "cluster/directory/migration/old_copy.h"
#include "server/migration/migrate/pull_impl.h"

#define SCRIPTS_KEY xxh3(SLICE_LIT("\0sieve"))

struct mark {
	uint32_t uidvalidity;
	uint32_t uidnext;
};

static void next_folder(struct pull *pull);

static int order_marks(const void *left, const void *right)
{
	return memcmp(left, right, sizeof(uint64_t));
}

static uint32_t next_uid(const struct folder *folder)
{
	const struct message_list *list = &folder->messages;
	uint32_t last = list->count > 0 ? list->items[list->count - 1].uid : 0;

	return folder->merged.uidnext > last ? folder->merged.uidnext
					     : last + 1;
}

/* Of the subscription, and the UIDs and flags below `uidnext`. */
static uint32_t checksum(const struct folder *folder, uint32_t uidnext)
{
	size_t count = message_list_rank(&folder->messages, uidnext);
	struct slice names[MAILGROUP_KEYWORDS_MAX];
	uint64_t sum = folder->subscribed;
	struct buf row = { 0 };

	for (size_t i = 0; i < count; i++) {
		const struct listed_message *one = &folder->messages.items[i];
		size_t keywords =
			keyword_table_names(&folder->keywords, one, names);
		uint64_t flags = one->flags;

		while (keywords > 0)
			flags += xxh3(names[--keywords]);
		buf_clear(&row);
		pack_u32(&row, one->uid);
		pack_u64(&row, flags);
		sum += xxh3(buf_slice(&row));
	}
	buf_fini(&row);
	return (uint32_t)sum;
}

static uint64_t folder_key(const struct folder *folder)
{
	return xxh3(buf_slice(&folder->raw));
}

/* With NULL, that of the whole tree. */
static uint64_t checksum_key(const struct folder *folder)
{
	struct buf name = { 0 };
	uint64_t key;

	if (folder)
		buf_add_slice(&name, buf_slice(&folder->raw));
	buf_add_octet(&name, 0);
	key = xxh3(buf_slice(&name));
	buf_fini(&name);
	return key;
}

static void add_mark(struct buf *marks, uint64_t key, uint32_t uidvalidity,
		     uint32_t uidnext)
{
	pack_u64(marks, key);
	pack_u32(marks, uidvalidity);
	pack_u32(marks, uidnext);
}

static bool exists_there(const struct folder *folder)
{
	return folder->listed || folder->omitted != OMIT_NOTHING;
}

void pull_make_marks(const struct pull *pull, enum pull_watch watch,
		     uint32_t script_checksum, struct buf *marks)
{
	uint32_t watched = 0;

	buf_clear(marks);
	PULL_FOREACH (pull, folder) {
		uint32_t uidvalidity =
			folder->listed ? folder->staged.uidvalidity : 0;

		if (exists_there(folder))
			add_mark(marks, folder_key(folder), uidvalidity,
				 next_uid(folder));
		if (uidvalidity == 0 || watch == PULL_WATCH_NONE ||
		    (watch == PULL_WATCH_INBOX && !pull_is_top(pull, folder)))
			continue;
		add_mark(marks, checksum_key(folder), 0,
			 checksum(folder, next_uid(folder)));
		watched++;
	}
	if (watch == PULL_WATCH_ALL)
		add_mark(marks, checksum_key(NULL), 0, watched);
	if (script_checksum != 0)
		add_mark(marks, SCRIPTS_KEY, 0, script_checksum);
	if (marks->len > 0)
		qsort(marks->data, marks->len / OLD_COPY_MARK_BYTES,
		      OLD_COPY_MARK_BYTES, order_marks);
}

static bool find_mark(struct slice marks, uint64_t key, struct mark *mark_r)
{
	struct buf packed = { 0 };
	const void *found;
	struct unpack in;

	if (marks.len == 0)
		return false;
	pack_u64(&packed, key);
	found = bsearch(packed.data, marks.data,
			marks.len / OLD_COPY_MARK_BYTES, OLD_COPY_MARK_BYTES,
			order_marks);
	buf_fini(&packed);
	if (!found)
		return false;
	in = unpack_of(slice_of(found, OLD_COPY_MARK_BYTES));
	(void)unpack_u64(&in);
	mark_r->uidvalidity = unpack_u32(&in);
	mark_r->uidnext = unpack_u32(&in);
	return true;
}

uint32_t pull_marked_scripts(struct slice marks)
{
	struct mark mark;

	return find_mark(marks, SCRIPTS_KEY, &mark) ? mark.uidnext : 0;
}

static bool is_watched(const struct pull *pull, const struct folder *folder)
{
	struct mark mark;

	return find_mark(pull->config.marks, checksum_key(folder), &mark);
}

bool pull_watches_top(const struct pull *pull)
{
	const struct folder *top = pull_folder_find(pull, pull->config.top);

	return top && is_watched(pull, top);
}

/* The lowest UID of the current folder that is late; 0: none can be. */
static uint32_t first_late_uid(const struct pull *pull, uint32_t uidvalidity)
{
	struct mark mark;

	if (!find_mark(pull->config.marks, folder_key(pull->folder), &mark))
		return 1;
	if (mark.uidvalidity == 0)
		return 0;
	return mark.uidvalidity == uidvalidity ? mark.uidnext : 1;
}

void pull_report_change(struct finding_set *findings, struct slice folder,
			const char *what)
{
	const struct finding finding = {
		.kind = FINDING_MESSAGES,
		.severity = PULL_LOSS,
		.folder = folder,
		.cure = "stop the client that uses the old copy (\"Second "
			"login names\" in migration.md), and repeat its "
			"changes here",
	};

	finding_set_add(findings, finding,
			"%s on the old server since the migration", what);
}

/* "N:*" also returns the last message if its UID is below N. */
static void take_uid(struct pull *pull, const struct imap_response *response)
{
	struct imap_fetched fetched;

	if (!imap_response_is(response, "FETCH"))
		return;
	if (!imap_response_fetch(response, &pull->reader.arena, &fetched))
		pull_malformed(pull, response);
	else if (fetched.items & IMAP_FETCHED_UID &&
		 fetched.uid >= pull->first_late)
		pull->late_count++;
}

static void report_folder(struct pull *pull)
{
	const struct folder *folder = pull->folder;
	struct finding finding = { .kind = FINDING_UNCHECKED,
				   .severity = PULL_LOSS,
				   .folder = buf_slice(&folder->name) };

	if (pull->late_count > 0) {
		finding.kind = FINDING_MAIL_LEFT;
		finding.cure = "fetch it (\"Late mail\" in migration.md), and "
			       "stop what delivers to the old server";
		finding_set_add(pull->config.late, finding,
				"%zu message%s reached the old server after "
				"the switch, from UID %u on",
				pull->late_count,
				pull->late_count == 1 ? "" : "s",
				pull->first_late);
	} else if (pull->refused) {
		finding_set_add(
			pull->config.late, finding,
			"cannot look for newer mail on the old server: %s",
			buf_cstr(&pull->text));
	}
	next_folder(pull);
}

/* A folder that was created again and got mail is reported for that mail. */
static void compare_watched(struct pull *pull)
{
	struct folder *folder = pull->folder;
	struct message_list *list = &folder->messages;
	bool refilled = pull->first_late == 1 && pull->examined.uidnext > 1;
	struct mark sum;

	(void)message_list_merge(list, &pull->rows, NULL);
	pull->late_count =
		list->count - message_list_rank(list, pull->first_late);
	if (!pull->refused && !refilled &&
	    find_mark(pull->config.marks, checksum_key(folder), &sum) &&
	    sum.uidnext != checksum(folder, pull->first_late))
		pull_report_change(pull->config.late, buf_slice(&folder->name),
				   "messages were deleted, or flags or the "
				   "subscription were changed");
	message_list_fini(list);
	report_folder(pull);
}

static void examined(struct pull *pull)
{
	pull->late_count = 0;
	pull->first_late = first_late_uid(pull, pull->examined.uidvalidity);
	if (!pull->refused && is_watched(pull, pull->folder)) {
		if (pull->examined.exists > 0) {
			pull_command(pull, "UID FETCH 1:* ");
			pull_send(pull, "(UID FLAGS)");
		}
		pull_await(pull, pull_take_row, compare_watched);
		return;
	}
	if (pull->refused || pull->examined.exists == 0) {
		report_folder(pull);
		return;
	}
	pull_command(pull, "UID FETCH ");
	buf_add_u64(&pull->out, pull->first_late);
	pull_send(pull, ":* (UID)");
	pull_await(pull, take_uid, report_folder);
}

static bool may_have_late_mail(const struct pull *pull)
{
	const struct folder_state *now = &pull->folder->status;
	uint32_t first = first_late_uid(pull, now->uidvalidity);

	return first != 0 &&
	       (now->uidnext == 0 || (now->uidnext > first && now->exists > 0));
}

static void next_folder(struct pull *pull)
{
	do
		pull->folder = pull_folder_after(pull, pull->folder);
	while (pull->folder &&
	       !(pull->folder->listed &&
		 (may_have_late_mail(pull) || is_watched(pull, pull->folder))));
	if (pull->folder)
		pull_examine(pull, buf_slice(&pull->folder->raw), examined);
	else
		pull_end_pass(pull);
}

/* A new folder that has had mail is reported for that mail. */
static void compare_folder_list(struct pull *pull)
{
	uint32_t watched = 0;
	struct mark tree;
	struct mark mark;

	if (!find_mark(pull->config.marks, checksum_key(NULL), &tree))
		return;
	PULL_FOREACH (pull, folder) {
		watched += exists_there(folder) && is_watched(pull, folder);
		if (folder->listed && folder->status.uidnext == 1 &&
		    !find_mark(pull->config.marks, folder_key(folder), &mark))
			pull_report_change(pull->config.late,
					   buf_slice(&folder->name),
					   "the folder was created");
	}
	if (watched < tree.uidnext)
		pull_report_change(pull->config.late, SLICE_NONE,
				   "folders were deleted or renamed");
}

void pull_find_late_mail(struct pull *pull)
{
	compare_folder_list(pull);
	pull->folder = NULL;
	next_folder(pull);
}
