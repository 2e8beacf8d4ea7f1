/*
 * One Maildir in the plan of an import (import_plan.h).
 *
 * Messages keep the order of the server's UID list, or of the UIDs in their
 * names. Others follow in the order of their arrival, whether they are in cur
 * or in new.
 */
#include "cmd/import/import_plan.h"

#include "base/uidset.h"
#include "cmd/import/import_unpack.h"
#include "formats/maildir.h"

#define UNLISTED ((int64_t)UINT32_MAX + 1) /* sorts after every UID */

/* So many files, each a day newer than its name says, are a careless copy. */
#define TOUCHED_MIN 10
#define TOUCHED_S 86400

struct maildir {
	struct plan *plan;
	struct plan_folder *folder;
	struct maildir_keywords keywords;
	json_t *uids;           /* by the base of the file name */
	struct uidset doubtful; /* UIDs that the list gives to several files */
	bool has_list;
	uint32_t uidvalidity;
	uint64_t uidnext;
	json_t *courier; /* by the same: keywords, one on a line */
	bool thunderbird;
	size_t timed;   /* messages with a time in their name */
	size_t touched; /* those of them whose file is much newer */
	struct format_flags flags;
};

/* ---- detection ---- */

/* A folder may be called "new", too: then it has its own cur, or .eml files. */
bool import_is_maildir_part(const struct source_file *file)
{
	const struct source_file *cur;

	if (file->type != SOURCE_DIRECTORY || file->packed ||
	    (!slice_eq(file->name, SLICE_LIT("cur")) &&
	     !slice_eq(file->name, SLICE_LIT("new")) &&
	     !slice_eq(file->name, SLICE_LIT("tmp"))))
		return false;
	cur = source_child(file, SLICE_LIT("cur"));
	return !cur || cur->type != SOURCE_DIRECTORY;
}

static const struct source_file *part(const struct source_file *directory,
				      const char *name)
{
	const struct source_file *file =
		source_child(directory, slice_str(name));

	return file && import_is_maildir_part(file) ? file : NULL;
}

static bool has_typical_name(const struct source_file *directory)
{
	SOURCE_FOREACH (directory, file)
		if (maildir_name_is_typical(file->name) &&
		    !slice_has_suffix(file->name, SLICE_LIT(".eml")))
			return true;
	return false;
}

bool import_is_maildir(const struct source_file *directory)
{
	const struct source_file *cur = part(directory, "cur");
	const struct source_file *fresh = part(directory, "new");

	if (source_child(directory, SLICE_LIT("maildirfolder")) ||
	    source_child(directory, SLICE_LIT("dovecot-uidlist")) || cur)
		return true;
	if (!fresh)
		return false;
	if (has_typical_name(fresh))
		return true;
	return slice_has_prefix(directory->name, SLICE_LIT(".")) &&
	       directory->parent;
}

/* ---- messages ---- */

/* Empty if the Maildir has no such file. */
static void read_control(struct plan *plan, const struct source_file *directory,
			 const char *name, struct source_view *view)
{
	const struct source_file *file =
		source_child(directory, slice_str(name));
	const char *error =
		file ? source_read(&plan->source, file, SIZE_MAX, view) : NULL;

	if (error)
		plan_warn(plan, file, true, "%s", error);
}

/* Of two lines for one file the later counts, as in Dovecot. */
static void add_uid(struct maildir *maildir, struct uidset *taken, uint32_t uid,
		    struct slice base)
{
	const char *key = (const char *)base.data;

	if (json_integer_value(
		    json_object_getn(maildir->uids, key, base.len)) == uid &&
	    uid != 0)
		return;
	json_object_setn_new_nocheck(maildir->uids, key, base.len,
				     json_integer(uid));
	if (uid != 0)
		uidset_add(uidset_has(taken, uid) ? &maildir->doubtful : taken,
			   uid, uid);
	/* Dovecot appends lines without raising the first line's UIDNEXT. */
	if (uid >= maildir->uidnext)
		maildir->uidnext = (uint64_t)uid + 1;
}

static void read_uids(struct maildir *maildir,
		      const struct source_file *directory)
{
	struct source_view view = { 0 };
	struct uidset taken = { 0 };
	struct slice base;
	struct slice rest;
	uint32_t uid;

	read_control(maildir->plan, directory, "dovecot-uidlist", &view);
	if (view.bytes.len == 0)
		read_control(maildir->plan, directory, "courierimapuiddb",
			     &view);
	rest = view.bytes;
	maildir->has_list = rest.len > 0;
	if (maildir_uidlist_head(&rest, &maildir->uidvalidity, &uid))
		maildir->uidnext = uid;
	else
		maildir->uidvalidity = 0;
	while (maildir_uidlist_next(&rest, &uid, &base))
		if (base.len > 0)
			add_uid(maildir, &taken, uid, base);
	uidset_fini(&taken);
	source_view_fini(&view);
}

static void set_courier_keywords(void *arg, struct slice base,
				 struct slice keywords)
{
	if (base.len > 0)
		json_object_setn_new_nocheck(
			arg, (const char *)base.data, base.len,
			json_stringn_nocheck(
				keywords.len ? (const char *)keywords.data : "",
				keywords.len));
}

/*
 * The file ":list" has all messages. Files named ".N.base" replace its entries,
 * and "base" is the newest: that is also the order of their names.
 */
static json_t *read_courier_keywords(struct plan *plan,
				     const struct source_file *maildir)
{
	const struct source_file *directory =
		source_child(maildir, SLICE_LIT("courierimapkeywords"));
	json_t *keywords = json_object();
	struct source_view view = { 0 };

	if (!directory)
		return keywords;
	read_control(plan, directory, ":list", &view);
	maildir_courier_list(view.bytes, set_courier_keywords, keywords);
	SOURCE_FOREACH (directory, file) {
		struct slice base = file->name;

		if (slice_eq(base, SLICE_LIT(":list")))
			continue;
		if (slice_has_prefix(base, SLICE_LIT("."))) {
			base = slice_from(base, 1);
			slice_cut(&base, '.');
		}
		read_control(plan, directory, (const char *)file->name.data,
			     &view);
		set_courier_keywords(keywords, base, view.bytes);
	}
	source_view_fini(&view);
	return keywords;
}

static void add_courier_keywords(struct maildir *maildir, struct slice base)
{
	const json_t *lines = json_object_getn(
		maildir->courier, (const char *)base.data, base.len);
	struct slice rest =
		slice_of(json_string_value(lines), json_string_length(lines));

	while (rest.len > 0)
		format_flags_add_keyword(&maildir->flags,
					 slice_trim(slice_cut(&rest, '\n')));
}

/* Thunderbird keeps the index of the folder "Sent" in "Sent.msf". */
static bool is_thunderbirds(const struct source_file *directory)
{
	struct buf name = { 0 };
	bool found;

	buf_printf(&name, "%.*s.msf", SLICE_FMT(directory->name));
	found = directory->parent &&
		source_child(directory->parent, buf_slice(&name));
	buf_fini(&name);
	return found;
}

/* Servers ignore hidden files; one that holds mail is named all the same. */
static void skip_hidden(struct maildir *maildir, struct source_file *file)
{
	source_inspect(&maildir->plan->source, file);
	if (file->kind == SNIFF_MESSAGE || file->kind == SNIFF_MBOX)
		plan_skip(maildir->plan, maildir->folder, file, SKIP_UNKNOWN,
			  "a hidden file, not imported");
}

static void add_message(struct maildir *maildir, struct source_file *file)
{
	struct slice base = maildir_name_base(file->name);
	const json_t *uid = json_object_getn(maildir->uids,
					     (const char *)base.data, base.len);
	int64_t arrival_s = maildir_name_time(file->name);
	uint32_t synced_uid = maildir_name_uid(file->name);
	enum item_kind kind = uid ? ITEM_LISTED : ITEM_STORED;
	struct plan_item *item;

	if (!uid && base.len == file->name.len &&
	    (maildir->thunderbird || slice_has_suffix(base, SLICE_LIT(".eml"))))
		kind = ITEM_THUNDERBIRD;
	format_flags_clear(&maildir->flags);
	maildir_name_flags(file->name, &maildir->keywords, &maildir->flags);
	add_courier_keywords(maildir, base);
	item = plan_add(maildir->plan, maildir->folder, file, kind,
			&maildir->flags);
	if (item->date_s <= 0)
		item->date_s = arrival_s;
	item->order[0] = uid ? json_integer_value(uid) : UNLISTED;
	item->uid = (uint32_t)json_integer_value(uid);
	if (uidset_has(&maildir->doubtful, item->uid)) {
		item->uid = 0;
		plan_warn(maildir->plan, file, false,
			  "the UID list gives its UID to another file too; it "
			  "gets a new one");
	}
	if (synced_uid && json_object_size(maildir->uids) == 0)
		item->order[0] = synced_uid;
	item->order[1] = arrival_s ? arrival_s : item->date_s;
	item->order[2] = item->date_s;
	maildir->timed += arrival_s != 0;
	maildir->touched += arrival_s && item->date_s - arrival_s > TOUCHED_S;
}

static void add_part(struct maildir *maildir, const struct source_file *files)
{
	bool unfinished = slice_eq(files->name, SLICE_LIT("tmp"));
	struct plan *plan = maildir->plan;

	if (files->error)
		plan_skip(plan, maildir->folder, files, SKIP_UNREADABLE,
			  files->error);
	SOURCE_FOREACH (files, file) {
		if (file->type == SOURCE_SPECIAL)
			plan_skip(plan, maildir->folder, file, SKIP_NOT_MAIL,
				  NULL);
		else if (file->type == SOURCE_DIRECTORY)
			plan_skip(plan, maildir->folder, file, SKIP_UNKNOWN,
				  "a directory among the messages of a "
				  "Maildir, not imported");
		else if (unfinished)
			plan_skip(plan, maildir->folder, file, SKIP_UNFINISHED,
				  NULL);
		else if (file->name.data[0] == '.')
			skip_hidden(maildir, file);
		else
			add_message(maildir, file);
	}
}

static bool has_messages(const struct source_file *directory)
{
	const struct source_file *cur = part(directory, "cur");
	const struct source_file *fresh = part(directory, "new");

	return (cur && source_first(cur)) || (fresh && source_first(fresh));
}

/* A second import does not correct dates, so --dry-run should show this. */
static void check_dates(const struct maildir *maildir,
			const struct source_file *directory)
{
	if (maildir->plan->dates_doubted || maildir->touched < TOUCHED_MIN ||
	    maildir->touched < maildir->timed)
		return;
	maildir->plan->dates_doubted = true;
	plan_warn(maildir->plan, directory, false,
		  "its files are newer than their names say, so the messages "
		  "get the date of the copy; copy with `cp -a` or `rsync -a`");
}

void import_maildir(struct plan *plan, struct plan_folder *folder,
		    struct source_file *directory)
{
	struct source_view keywords = { 0 };
	struct maildir maildir = {
		.plan = plan,
		.folder = has_messages(directory)
				  ? plan_claim(plan, folder, directory)
				  : folder,
		.uids = json_object(),
		.courier = read_courier_keywords(plan, directory),
		.thunderbird = is_thunderbirds(directory),
	};
	size_t first = maildir.folder->count;

	maildir.folder->wanted = true;
	read_uids(&maildir, directory);
	read_control(plan, directory, "dovecot-keywords", &keywords);
	maildir_keywords_parse(keywords.bytes, &maildir.keywords);
	SOURCE_FOREACH (directory, child)
		if (import_is_maildir_part(child))
			add_part(&maildir, child);
	plan_sort(maildir.folder, first);
	if (maildir.has_list)
		plan_number(maildir.folder, first, maildir.uidvalidity,
			    maildir.uidnext);
	check_dates(&maildir, directory);
	format_flags_fini(&maildir.flags);
	json_decref(maildir.uids);
	uidset_fini(&maildir.doubtful);
	json_decref(maildir.courier);
	source_view_fini(&keywords);
}
