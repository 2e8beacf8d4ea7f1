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
 *
 * `migrate late` adds marks that are ranges of numbers (enum late_set), under
 * the folder's name plus a NUL, its UIDVALIDITY and the set.
 */
#include "server/migration/migrate/pull_late.h"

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

/* The marks from the first one with this key on; empty: there is none. */
static struct unpack seek_mark(struct slice marks, uint64_t key)
{
	struct buf packed = { 0 };
	const uint8_t *found = NULL;

	pack_u64(&packed, key);
	if (marks.len > 0)
		found = bsearch(packed.data, marks.data,
				marks.len / OLD_COPY_MARK_BYTES,
				OLD_COPY_MARK_BYTES, order_marks);
	while (found && found > marks.data &&
	       order_marks(found - OLD_COPY_MARK_BYTES, packed.data) == 0)
		found -= OLD_COPY_MARK_BYTES;
	buf_fini(&packed);
	return unpack_of(found ? slice_from(marks, (size_t)(found - marks.data))
			       : SLICE_NONE);
}

static uint64_t take_mark(struct unpack *in, struct mark *mark_r)
{
	uint64_t key = unpack_u64(in);

	mark_r->uidvalidity = unpack_u32(in);
	mark_r->uidnext = unpack_u32(in);
	return key;
}

static bool find_mark(struct slice marks, uint64_t key, struct mark *mark_r)
{
	struct unpack in = seek_mark(marks, key);

	return in.rest.len > 0 && take_mark(&in, mark_r) == key;
}

uint32_t late_marked_uidvalidity(struct slice marks, struct slice raw)
{
	struct mark mark;

	return find_mark(marks, xxh3(raw), &mark) ? mark.uidvalidity : 0;
}

static uint64_t set_key(struct late_source source, enum late_set set)
{
	struct buf name = { 0 };
	uint64_t key;

	buf_add_slice(&name, source.raw);
	buf_add_octet(&name, 0);
	pack_u32(&name, source.uidvalidity);
	pack_u8(&name, (uint8_t)set);
	key = xxh3(buf_slice(&name));
	buf_fini(&name);
	return key;
}

void late_set_add(struct buf *marks, struct late_source source,
		  enum late_set set, uint32_t first, uint32_t last)
{
	add_mark(marks, set_key(source, set), first, last);
	qsort(marks->data, marks->len / OLD_COPY_MARK_BYTES,
	      OLD_COPY_MARK_BYTES, order_marks);
}

void late_set_get(struct slice marks, struct late_source source,
		  enum late_set set, struct uidset *numbers)
{
	uint64_t key = set_key(source, set);
	struct unpack in = seek_mark(marks, key);

	uidset_clear(numbers);
	while (in.rest.len > 0 && unpack_u64(&in) == key) {
		uint32_t first = unpack_u32(&in);
		uint32_t last = unpack_u32(&in);

		if (first > 0 && first <= last)
			uidset_add(numbers, first, last);
	}
}

uint32_t pull_marked_scripts(struct slice marks)
{
	struct mark mark;

	return find_mark(marks, SCRIPTS_KEY, &mark) ? mark.uidnext : 0;
}

static bool is_watched(const struct pull *pull, const struct folder *folder)
{
	struct mark mark;

	return !pull->config.fetches_late &&
	       find_mark(pull->config.marks, checksum_key(folder), &mark);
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

static void load_fetched(struct pull *pull, uint32_t uidvalidity)
{
	const struct late_source source = { buf_slice(&pull->folder->raw),
					    uidvalidity };

	late_set_get(pull->config.marks, source, LATE_FETCHED, &pull->fetched);
}

/* The lowest UID from `uid` on that is not in `fetched`. */
static uint32_t skip_fetched(const struct pull *pull, uint32_t uid)
{
	for (size_t i = 0; i < pull->fetched.count; i++) {
		struct uid_range range = pull->fetched.ranges[i];

		if (range.first <= uid && uid <= range.last &&
		    range.last < UINT32_MAX)
			uid = range.last + 1;
	}
	return uid;
}

static bool is_wanted(const struct pull *pull, uint32_t uid)
{
	return uid >= pull->first_late && !uidset_has(&pull->fetched, uid);
}

bool pull_late_may_repeat(const struct pull *pull)
{
	struct unpack in = unpack_of(pull->config.marks);
	uint32_t uidvalidity = pull->examined.uidvalidity;
	struct mark mark;

	if (find_mark(pull->config.marks, folder_key(pull->folder), &mark))
		return mark.uidvalidity != uidvalidity && mark.uidnext > 1;
	while (in.rest.len > 0) {
		(void)take_mark(&in, &mark);
		if (mark.uidvalidity == uidvalidity && mark.uidnext > 1 &&
		    mark.uidnext <= pull->examined.uidnext)
			return true;
	}
	return false;
}

bool pull_late_may_be_copy(const struct pull *pull, uint32_t uid)
{
	return pull_is_dovecot(pull) && uid > pull->last_guid_uid;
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
		 is_wanted(pull, fetched.uid))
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
		finding.cure = LATE_MAIL_CURE;
		finding_set_add(pull->config.late, finding,
				"%zu message%s reached the old server after "
				"the switch, from UID %u on",
				pull->late_count,
				pull->late_count == 1 ? "" : "s",
				skip_fetched(pull, pull->first_late));
	} else if (pull->refused) {
		finding.cure = "repair the folder there, or give its reader "
			       "the right r; then run `murderctl migrate late`";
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
	for (size_t i = 0; i < list->count; i++)
		pull->late_count += is_wanted(pull, list->items[i].uid);
	if (!pull->refused && !refilled &&
	    find_mark(pull->config.marks, checksum_key(folder), &sum) &&
	    sum.uidnext != checksum(folder, pull->first_late))
		pull_report_change(pull->config.late, buf_slice(&folder->name),
				   "messages were deleted, or flags or the "
				   "subscription were changed");
	message_list_fini(list);
	report_folder(pull);
}

/* Pauses the pass if the folder has mail to fetch. */
static void offer_messages(struct pull *pull)
{
	struct message_list *list = &pull->folder->messages;
	bool has_some = false;

	(void)message_list_merge(list, &pull->rows, NULL);
	for (size_t i = 0; i < list->count; i++) {
		bool wanted = is_wanted(pull, list->items[i].uid);

		list->items[i].state =
			wanted ? MESSAGE_UNKNOWN : MESSAGE_STORED;
		has_some |= wanted;
	}
	if (has_some && !pull->refused) {
		pull_end_pass(pull);
		return;
	}
	message_list_fini(list);
	report_folder(pull);
}

void pull_late_resume(struct pull *pull)
{
	message_list_fini(&pull->folder->messages);
	next_folder(pull);
}

static void list_messages(struct pull *pull)
{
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
	pull->first_late = skip_fetched(pull, pull->first_late);
	buf_add_u64(&pull->out, pull->first_late);
	if (pull->config.fetches_late) {
		pull_send(pull, ":* (UID FLAGS)");
		pull_await(pull, pull_take_row, offer_messages);
	} else {
		pull_send(pull, ":* (UID)");
		pull_await(pull, take_uid, report_folder);
	}
}

/* The GUID is the file's name, which export_maildir.c builds from these. */
static void take_guid(struct pull *pull, const struct imap_response *response)
{
	struct imap_fetched fetched;
	struct buf place = { 0 };

	if (!imap_response_is(response, "FETCH") ||
	    !imap_response_fetch(response, &pull->reader.arena, &fetched) ||
	    fetched.uid == 0 || fetched.guid.len == 0)
		return;
	if (fetched.uid > pull->last_guid_uid)
		pull->last_guid_uid = fetched.uid;
	buf_printf(&place, ".U%uV%uH", fetched.uid, pull->examined.uidvalidity);
	if (memmem(fetched.guid.data, fetched.guid.len, place.data, place.len))
		uidset_add(&pull->fetched, fetched.uid, fetched.uid);
	buf_fini(&place);
}

static void guids_read(struct pull *pull)
{
	pull->awaits_guids = false;
	if (pull->refused)
		pull->last_guid_uid = 0;
	pull->refused = false;
	list_messages(pull);
}

static void examined(struct pull *pull)
{
	const struct folder_state *now = &pull->examined;
	uint32_t first;

	pull->late_count = 0;
	pull->last_guid_uid = 0;
	pull->first_late = first_late_uid(pull, now->uidvalidity);
	load_fetched(pull, now->uidvalidity);
	first = skip_fetched(pull, pull->first_late);
	if (pull->refused || now->exists == 0 || first == 0 ||
	    first >= now->uidnext || !pull->config.reads_guids ||
	    !pull_is_dovecot(pull)) {
		list_messages(pull);
		return;
	}
	pull_command(pull, "UID FETCH ");
	buf_add_u64(&pull->out, first);
	pull_send(pull, ":* (UID X-GUID)");
	pull->awaits_guids = true;
	pull_await(pull, take_guid, guids_read);
}

static bool may_have_late_mail(struct pull *pull)
{
	const struct folder_state *now = &pull->folder->status;
	uint32_t first = first_late_uid(pull, now->uidvalidity);

	load_fetched(pull, now->uidvalidity);
	return first != 0 &&
	       (now->uidnext == 0 ||
		(now->uidnext > skip_fetched(pull, first) && now->exists > 0));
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

static bool has_marked_inbox(const struct pull *pull)
{
	const struct folder *top = pull_folder_find(pull, pull->config.top);
	struct mark mark;

	return top && find_mark(pull->config.marks, folder_key(top), &mark) &&
	       mark.uidvalidity == top->status.uidvalidity &&
	       mark.uidnext <= top->status.uidnext;
}

void pull_find_late_mail(struct pull *pull)
{
	pull->folder = NULL;
	if (pull->config.checks_inbox && !has_marked_inbox(pull)) {
		pull->inbox_differs = true;
		pull_end_pass(pull);
		return;
	}
	if (!pull->config.fetches_late)
		compare_folder_list(pull);
	next_folder(pull);
}
