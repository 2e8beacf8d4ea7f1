/*
 * Cyrus spools in the plan of an import (import_plan.h).
 *
 * Before 3.6 directories are named like their mailboxes. Since then they are
 * named by id, all users are mixed, and cyrus.header has the name.
 *
 * Failures: a message without a usable index record is imported without flags,
 * and the exit status says so.
 */
#include "cmd/import/import_plan.h"

#include <inttypes.h>

#include "base/text/letter_case.h"
#include "formats/cyrus.h"

#define HEADER SLICE_LIT("cyrus.header")
#define INDEX SLICE_LIT("cyrus.index")

bool import_is_cyrus_part(const struct source_file *file)
{
	return file->type != SOURCE_DIRECTORY &&
	       (cyrus_file_uid(file->name) ||
		slice_has_prefix(file->name, SLICE_LIT("cyrus.")));
}

/* With a metapartition the directory has only the messages. */
bool import_is_cyrus(const struct source_file *directory)
{
	bool messages = false;

	if (source_child(directory, HEADER) || source_child(directory, INDEX))
		return true;
	SOURCE_FOREACH (directory, file) {
		if (file->type == SOURCE_FILE && !import_is_cyrus_part(file))
			return false;
		messages |=
			file->type == SOURCE_FILE && cyrus_file_uid(file->name);
	}
	return messages;
}

/* False: there is none, or it is damaged. */
static bool read_header(struct plan *plan, const struct source_file *mailbox,
			struct arena *arena, struct cyrus_header *header_r)
{
	const struct source_file *file = source_child(mailbox, HEADER);
	struct source_view view = { 0 };
	bool good;

	if (file && source_read(&plan->source, file, SIZE_MAX, &view))
		view.bytes = SLICE_NONE;
	good = cyrus_header_parse(view.bytes, arena, header_r) == ERR_NONE;
	source_view_fini(&view);
	return good;
}

/* ---- one mailbox ---- */

struct mailbox {
	struct plan *plan;
	struct plan_folder *folder;
	struct source_file *directory;
	struct cyrus_header header;
	struct format_flags flags;
	uint32_t uidvalidity;
	uint32_t last_uid;
};

static void add_record(struct mailbox *mailbox,
		       const struct cyrus_record *record)
{
	struct buf name = { 0 };
	struct source_file *file;
	struct plan_item *item;

	buf_printf(&name, "%" PRIu32 ".", record->uid);
	file = source_child(mailbox->directory, buf_slice(&name));
	if (file && !file->planned && record->expunged) {
		plan_skip(mailbox->plan, mailbox->folder, file, SKIP_EXPUNGED,
			  NULL);
	} else if (file && !file->planned) {
		format_flags_clear(&mailbox->flags);
		cyrus_record_flags(record, &mailbox->header, &mailbox->flags);
		item = plan_add(mailbox->plan, mailbox->folder, file,
				ITEM_LISTED, &mailbox->flags);
		item->date_s = record->date_s;
		item->order[0] = record->uid;
		item->uid = record->uid;
	} else if (!file && !record->expunged) {
		buf_add_str(&name, " is in cyrus.index but not here; it may be "
				   "on an archive partition");
		plan_skip(mailbox->plan, mailbox->folder, mailbox->directory,
			  SKIP_MISSING, buf_cstr(&name));
	}
	if (file)
		file->planned = true;
	buf_fini(&name);
}

/* Returns what is wrong with the index, or NULL. */
static const char *add_records(struct mailbox *mailbox)
{
	const struct source_file *file =
		source_child(mailbox->directory, INDEX);
	struct source_view view = { 0 };
	struct cyrus_record record;
	struct cyrus_index index;
	const char *fault = NULL;
	enum err err;

	if (!file)
		return "is missing";
	if (source_read(&mailbox->plan->source, file, SIZE_MAX, &view))
		view.bytes = SLICE_NONE;
	err = cyrus_index_open(view.bytes, &index);
	mailbox->uidvalidity = index.uidvalidity;
	mailbox->last_uid = index.last_uid;
	if (err == ERR_VERSION)
		fault = "is of an unknown version";
	else if (err || index.truncated)
		fault = "is damaged or unreadable";
	if (!err && !index.has_seen && index.records.len > 0)
		plan_warn(mailbox->plan, file, true,
			  "Cyrus before 2.4 keeps \\Seen elsewhere; these "
			  "messages are imported as unread");
	while (!err && cyrus_index_next(&index, &record))
		if (record.damaged)
			fault = "is damaged";
		else
			add_record(mailbox, &record);
	source_view_fini(&view);
	return fault;
}

static size_t add_unindexed(struct mailbox *mailbox)
{
	size_t count = 0;

	SOURCE_FOREACH (mailbox->directory, file) {
		struct plan_item *item;

		if (file->planned || !import_is_cyrus_part(file) ||
		    !cyrus_file_uid(file->name))
			continue;
		item = plan_add(mailbox->plan, mailbox->folder, file,
				ITEM_STORED, NULL);
		item->uid = cyrus_file_uid(file->name);
		item->order[0] = item->uid;
		count++;
	}
	return count;
}

/* Older headers have no type, but such collections have reserved names. */
static bool is_mail(const struct source_file *directory,
		    const struct cyrus_header *header)
{
	static const char *const collections[] = {
		"#calendars", "#addressbooks", "#notifications",
		"#drive",     "#jmap",         "#sieve",
	};
	struct cyrus_name name;

	cyrus_name_split(header->name, &name);
	name.folder = slice_cut(&name.folder, '.');
	for (size_t i = 0; i < ARRAY_LEN(collections); i++) {
		struct slice reserved = slice_str(collections[i]);

		if (slice_eq(name.folder, reserved) ||
		    slice_eq(directory->name, reserved) ||
		    (directory->parent &&
		     slice_eq(directory->parent->name, reserved)))
			return false;
	}
	return header->is_mail;
}

static bool has_messages(const struct source_file *directory)
{
	SOURCE_FOREACH (directory, file)
		if (cyrus_file_uid(file->name))
			return true;
	return false;
}

static void note_inbox(const struct mailbox *mailbox)
{
	struct plan *plan = mailbox->plan;
	struct cyrus_name name;

	cyrus_name_split(mailbox->header.name, &name);
	plan->cyrus_user =
		arena_slice(&plan->source.arena,
			    name.top.len ? name.top : mailbox->directory->name);
	plan->cyrus_inbox_id =
		arena_slice(&plan->source.arena, mailbox->header.id);
}

void import_cyrus(struct plan *plan, struct plan_folder *folder,
		  struct source_file *directory)
{
	struct mailbox mailbox = {
		.plan = plan,
		.folder = folder,
		.directory = directory,
		.header = { .is_mail = true },
	};
	struct arena arena = { 0 };
	const char *fault;
	size_t unindexed;
	size_t first;

	read_header(plan, directory, &arena, &mailbox.header);
	if (!is_mail(directory, &mailbox.header)) {
		plan_skip(plan, folder, directory, SKIP_NOT_MAIL, NULL);
		arena_fini(&arena);
		return;
	}
	if (folder == plan_first(plan))
		note_inbox(&mailbox);
	if (has_messages(directory))
		mailbox.folder = plan_claim(plan, folder, directory);
	mailbox.folder->wanted = true;
	first = mailbox.folder->count;
	fault = add_records(&mailbox);
	unindexed = add_unindexed(&mailbox);
	if (unindexed > 0)
		plan_warn(plan, directory, true,
			  "cyrus.index %s; messages without their flags, dated "
			  "by their files: %zu",
			  fault ? fault : "does not list every file",
			  unindexed);
	plan_sort(mailbox.folder, first);
	plan_number(mailbox.folder, first, mailbox.uidvalidity,
		    (uint64_t)mailbox.last_uid + 1);
	format_flags_fini(&mailbox.flags);
	arena_fini(&arena);
}

/* ---- a spool of many users ---- */

struct named {
	struct source_file *directory;
	struct cyrus_name name;
};

struct spool {
	struct plan *plan;
	struct buf named; /* struct named */
	struct arena arena;
};

/*
 * The name of ".../[domain/e/example.org/j/]user/jane/Sent", or of one below
 * DELETED. False: the path is not of this form.
 */
static bool add_path_name(const struct source_file *directory, struct buf *out)
{
	const struct source_file *up = directory->parent;

	if (!up)
		return false;
	if (up->role == ROLE_CYRUS || !slice_eq(up->name, SLICE_LIT("user"))) {
		if (!add_path_name(up, out))
			return false;
		buf_printf(out, ".%.*s", SLICE_FMT(directory->name));
		return true;
	}
	for (const struct source_file *at = up; at->parent; at = at->parent) {
		const struct source_file *above = at->parent;

		if (above->name.len == 1 && above->parent)
			above = above->parent;
		if (at->name.len > 1 &&
		    slice_eq(above->name, SLICE_LIT("domain"))) {
			buf_printf(out, "%.*s!", SLICE_FMT(at->name));
			break;
		}
	}
	if (up->parent && slice_eq(up->parent->name, SLICE_LIT("DELETED")))
		buf_add_str(out, "DELETED.");
	buf_printf(out, "user.%.*s", SLICE_FMT(directory->name));
	return true;
}

static void collect(struct spool *spool, struct source_file *directory)
{
	struct named named = { .directory = directory };
	struct cyrus_header header;
	struct buf name = { 0 };

	if (directory->role == ROLE_CYRUS) {
		read_header(spool->plan, directory, &spool->arena, &header);
		/* In a directory by name, a rename leaves the header as it was.
		 */
		if (!slice_eq(directory->name, header.id))
			header.name = SLICE_NONE;
		if (!header.name.len && add_path_name(directory, &name))
			header.name =
				arena_slice(&spool->arena, buf_slice(&name));
		buf_fini(&name);
		cyrus_name_split(header.name, &named.name);
		directory->planned = header.name.len > 0;
	}
	if (directory->planned)
		buf_add(&spool->named, &named, sizeof(named));
	SOURCE_FOREACH (directory, child)
		if (child->role == ROLE_TREE || child->role == ROLE_CYRUS)
			collect(spool, child);
}

/* Beside users' mailboxes, those without a known name are shared ones. */
static size_t leave_out_unnamed(struct source_file *directory)
{
	size_t count = directory->role == ROLE_CYRUS && !directory->planned;

	directory->planned |= directory->role == ROLE_CYRUS;
	SOURCE_FOREACH (directory, child)
		if (child->role == ROLE_TREE || child->role == ROLE_CYRUS)
			count += leave_out_unnamed(child);
	return count;
}

static bool same_top(const struct cyrus_name *a, const struct cyrus_name *b)
{
	return a->personal == b->personal && slice_eq(a->top, b->top) &&
	       slice_eq(a->domain, b->domain);
}

/* Appends "first.last@example.org". */
static void add_owner(const struct cyrus_name *name, struct buf *out)
{
	for (size_t i = 0; i < name->top.len; i++)
		buf_add_octet(out, name->top.data[i] == '^'
					   ? '.'
					   : name->top.data[i]);
	if (name->domain.len)
		buf_printf(out, "@%.*s", SLICE_FMT(name->domain));
}

static void add_wanted(const struct plan *plan, struct buf *out)
{
	struct cyrus_name name;

	if (plan->options->owner || plan->options->user) {
		buf_add_str(out, plan->options->owner ? plan->options->owner
						      : plan->options->user);
		return;
	}
	cyrus_name_split(slice_str(plan->mailbox), &name);
	add_owner(&name, out);
}

/* 0: no match. A user beats a shared folder; a domain beats none. */
static unsigned match(const struct cyrus_name *name, struct slice wanted)
{
	struct slice local = slice_first(wanted, slice_find(wanted, '@'));
	struct buf owner = { 0 };
	unsigned score = 0;

	add_owner(name, &owner);
	if (letter_case_eq(buf_slice(&owner), wanted))
		score = 4u + name->personal;
	else if (letter_case_eq(buf_slice(&owner), local))
		score = 2u + name->personal;
	buf_fini(&owner);
	return score;
}

/* The one that is named, else the only user, else the only shared folder. */
static const struct cyrus_name *choose(const struct plan *plan,
				       const struct named *all, size_t count,
				       struct slice wanted)
{
	const struct cyrus_name *best = NULL;
	const struct cyrus_name *only = NULL;
	unsigned best_score = 0;
	bool several = false;

	for (size_t i = 0; i < count; i++) {
		const struct cyrus_name *name = &all[i].name;
		unsigned score = match(name, wanted);

		if (name->deleted)
			continue;
		if (score > best_score) {
			best_score = score;
			best = name;
		}
		if (!only || (name->personal && !only->personal)) {
			only = name;
			several = false;
		} else if (name->personal == only->personal) {
			several |= !same_top(name, only);
		}
	}
	return best || several || plan->options->owner ? best : only;
}

static void add_named(struct plan *plan, const struct named *named)
{
	struct slice name = named->name.folder;
	struct plan_folder *folder;
	struct buf path = { 0 };

	if (name.len && !folder_path_add(&path, name, FOLDER_CYRUS))
		folder = plan_folder_apart(plan, name, name,
					   "its name is not valid");
	else if (name.len && plan->options->no_folders)
		folder = plan_folder_apart(plan, buf_slice(&path), name, NULL);
	else
		folder = plan_folder(plan, buf_slice(&path), name);
	import_cyrus(plan, folder, named->directory);
	buf_fini(&path);
}

void import_cyrus_spool(struct plan *plan, struct source_file *top)
{
	struct spool spool = { .plan = plan };
	const struct cyrus_name *chosen;
	struct buf wanted = { 0 };
	const struct named *all;
	size_t others = 0;
	size_t count;

	collect(&spool, top);
	all = (const void *)spool.named.data;
	count = spool.named.len / sizeof(*all);
	if (count > 0)
		others = leave_out_unnamed(top);
	add_wanted(plan, &wanted);
	chosen = choose(plan, all, count, buf_slice(&wanted));
	for (size_t i = 0; i < count; i++) {
		if (all[i].name.deleted)
			continue;
		if (chosen && same_top(&all[i].name, chosen))
			add_named(plan, &all[i]);
		else
			others++;
	}
	if (others > 0 && !chosen)
		plan_warn(plan, top, true,
			  "this Cyrus spool has no mailbox of \"%s\"; choose "
			  "the user to import with --owner",
			  buf_cstr(&wanted));
	else if (others > 0)
		plan_warn(plan, top, false,
			  "shared and other users' mailboxes are left out: %zu",
			  others);
	buf_fini(&wanted);
	buf_fini(&spool.named);
	arena_fini(&spool.arena);
}

/* ---- subscriptions: user/uuid/x/y/ID/sub.db, or user/j/jane.sub ---- */

void import_cyrus_subscriptions(struct plan *plan, struct source_file *top)
{
	struct slice suffix = SLICE_LIT(".sub");
	bool by_id = slice_eq(top->name, SLICE_LIT("sub.db")) &&
		     (!top->parent ||
		      slice_eq(top->parent->name, plan->cyrus_inbox_id));
	bool by_name = top->name.len == plan->cyrus_user.len + suffix.len &&
		       slice_has_prefix(top->name, plan->cyrus_user) &&
		       slice_has_suffix(top->name, suffix);

	if (plan->cyrus_user.len == 0)
		return;
	if (top->type == SOURCE_FILE && (by_id || by_name))
		plan_subscribe(plan, top, FOLDER_LIST_CYRUS, SLICE_NONE);
	SOURCE_FOREACH (top, child)
		import_cyrus_subscriptions(plan, child);
}
