/*
 * From files with roles to folders with items (import_plan.h).
 *
 * Every file ends in one of three ways: as an item, as a counted skip, or as a
 * control file of a mail program, which is passed over in silence.
 */
#include "cmd/import/import_plan.h"

#include "cmd/import/import_layout.h"
#include "formats/maildir.h"

/* From this many files with one message each, they are no folders. */
#define SINGLES_MANY 20
#define SINGLES_PER_MBOX 10
#define SERIAL_DIGITS 5 /* in a row: more than a year has */

/* Where the walk is. */
struct place {
	struct slice path;           /* of the folder, in the source's arena */
	struct slice label;          /* the last file name that added to it */
	bool bad_name;               /* `path` is raw text, not a folder path */
	struct plan_folder *charged; /* counts what is skipped here */
	bool in_maildir;
	bool in_cyrus;
	bool in_mboxes;   /* among mbox files: an empty file is a folder */
	bool in_messages; /* among messages: an empty directory is a folder */
	bool by_server;   /* names of mbox files are exactly the folders' */
	bool hidden;      /* below a hidden directory */
	bool control;     /* below a directory of settings or indexes */
};

static void walk_file(struct plan *plan, struct source_file *file,
		      const struct place *outer);

/* ---- names ---- */

static bool cut_suffix(struct slice *name, const char *suffix)
{
	if (!import_has_suffix(*name, suffix))
		return false;
	name->len -= strlen(suffix);
	return true;
}

static struct slice without_packing(const struct source_file *file)
{
	static const char *const suffixes[] = {
		".gz",  ".bz2", ".xz",  ".zst",  ".lz4", ".lzma", ".lz", ".Z",
		".tar", ".tgz", ".tbz", ".tbz2", ".txz", ".zip",  ".7z",
	};
	struct slice name = file->name;

	for (size_t i = 0; file->packed && i < ARRAY_LEN(suffixes); i++)
		cut_suffix(&name, suffixes[i]);
	return name;
}

/* What the file adds to the folder's path, and how that is spelled. */
static enum folder_style folder_name(const struct source_file *file,
				     const struct place *outer,
				     struct slice *name_r)
{
	struct slice name = without_packing(file);
	bool dot = slice_has_prefix(name, SLICE_LIT("."));
	enum folder_style style = FOLDER_PLAIN;

	if (file->exported) {
		/* It marks a folder that has subfolders. */
		if (slice_has_suffix(name, SLICE_LIT(".mbox")))
			cut_suffix(&name, ".mbox");
	} else if (dot && !(file->role == ROLE_MAILDIR && outer->in_maildir) &&
		   cut_suffix(&name, ".directory")) { /* KMail */
		name = slice_from(name, 1);
	} else if (dot && file->type == SOURCE_DIRECTORY &&
		   (file->role == ROLE_MAILDIR || outer->in_maildir)) {
		name = slice_from(name, 1);
		style = FOLDER_DOTS;
	} else if (file->role == ROLE_MAILDIR) {
		if (slice_has_prefix(name,
				     SLICE_LIT("INBOX."))) /* OfflineIMAP */
			style = FOLDER_DOTS;
	} else if (file->role == ROLE_CYRUS || outer->in_cyrus) {
		style = FOLDER_CYRUS;
	} else if (file->type == SOURCE_DIRECTORY &&
		   cut_suffix(&name, ".sbd")) {
		/* Thunderbird */
	} else if (!outer->by_server && !cut_suffix(&name, ".mbox") &&
		   !cut_suffix(&name, ".imapmbox")) {
		cut_suffix(&name, ".mbx");
	}
	*name_r = name;
	return style;
}

/* Apple Mail exports "Sent.mbox/mbox". */
static bool adds_level(const struct source_file *file)
{
	return !file->transparent &&
	       !(slice_eq(file->name, SLICE_LIT("mbox")) &&
		 import_has_suffix(file->parent->name, ".mbox"));
}

static struct place descend(struct plan *plan, const struct source_file *file,
			    const struct place *outer)
{
	struct place place = *outer;
	struct buf path = { 0 };
	enum folder_style style;
	struct slice name;

	if (!adds_level(file))
		return place;
	style = folder_name(file, outer, &name);
	buf_add_slice(&path, outer->path);
	if (!folder_path_add(&path, name, style)) {
		place.bad_name = true;
		path.len = outer->path.len;
		buf_printf(&path, "%s%.*s", path.len ? "/" : "",
			   SLICE_FMT(file->name));
	}
	place.path = arena_slice(&plan->source.arena, buf_slice(&path));
	place.label = file->name;
	buf_fini(&path);
	return place;
}

/* `stored`: for a Maildir or a Cyrus mailbox, which --no-folders leaves out. */
static struct plan_folder *folder_at(struct plan *plan,
				     const struct place *place, bool stored)
{
	bool top = place->path.len == 0 ||
		   slice_eq_nocase(place->path, SLICE_LIT("INBOX"));

	if (plan->options->no_folders && stored && !top)
		return plan_folder_apart(plan, place->path, place->label, NULL);
	if (plan->options->no_folders)
		return plan_first(plan);
	if (place->bad_name)
		return plan_folder_apart(
			plan, place->path, place->label,
			"its name is not UTF-8, or has an empty level; import "
			"it separately and name the folder with --folder");
	return plan_folder(plan, place->path, place->label);
}

/* ---- files that are not mail ---- */

static void skip_file(struct plan *plan, const struct source_file *file,
		      const struct place *place)
{
	struct plan_folder *folder = place->charged;
	bool text = file->kind == SNIFF_TEXT || file->kind == SNIFF_FIELDS;
	bool expected = import_has_suffix(file->name, ".eml");

	if (place->control ||
	    (!expected && sniff_is_control_file(file->name)) ||
	    slice_has_prefix(file->name, SLICE_LIT("._")))
		return;
	if (file->kind == SNIFF_EMPTY)
		plan_skip(plan, folder, file, SKIP_EMPTY, NULL);
	else if (file->kind == SNIFF_UTF16)
		plan_skip(plan, folder, file, SKIP_UNKNOWN,
			  "UTF-16 text, not imported; convert it to UTF-8");
	else if (file->kind == SNIFF_CR_ONLY)
		plan_skip(plan, folder, file, SKIP_UNKNOWN,
			  "its lines end in CR alone, not imported; convert "
			  "them to LF");
	else if (file->kind == SNIFF_DBOX)
		plan_skip(
			plan, folder, file, SKIP_UNKNOWN,
			"Dovecot's dbox format, not imported; convert it with "
			"`doveadm backup -u USER maildir:DIR`");
	else if (file->kind == SNIFF_PST)
		plan_skip(plan, folder, file, SKIP_UNKNOWN,
			  "an Outlook data file, not imported; convert it to "
			  "mbox with readpst");
	else if (text && !place->in_maildir && !place->hidden &&
		 (import_has_suffix(file->name, ".ics") ||
		  import_has_suffix(file->name, ".vcf")))
		plan_skip(plan, folder, file, SKIP_UNKNOWN,
			  "a calendar or contacts, not imported with mail; use "
			  "--user NAME --format dav");
	else if (file->parent && !expected &&
		 (file->kind == SNIFF_NOT_MAIL ||
		  (text && (place->in_maildir || place->hidden))))
		plan_skip(plan, folder, file, SKIP_NOT_MAIL, NULL);
	else
		plan_skip(plan, folder, file, SKIP_UNKNOWN,
			  plan->options->format == CTL_FORMAT_MBOX
				  ? "not an mbox"
				  : NULL);
}

static void read_subscriptions(struct plan *plan,
			       const struct source_file *file,
			       const struct place *place)
{
	if (slice_eq(file->name, SLICE_LIT("courierimapsubscribed")))
		plan_subscribe(plan, file, FOLDER_LIST_COURIER, place->path);
	if (slice_eq(file->name, SLICE_LIT("subscriptions")) ||
	    slice_eq(file->name, SLICE_LIT(".subscriptions")) ||
	    slice_eq(file->name, SLICE_LIT(".mailboxlist")))
		plan_subscribe(plan, file, FOLDER_LIST_DOVECOT, place->path);
}

/* ---- messages and mbox files ---- */

static bool is_numbered(struct slice name)
{
	uint64_t number;

	return slice_to_u64(name, UINT32_MAX, &number);
}

/* "17", "00017.7c53.txt", "a.eml": no one names a folder like that. */
static bool is_message_name(struct slice name)
{
	size_t digits = 0;

	if (import_has_suffix(name, ".mbox"))
		return false;
	for (size_t i = 0; i < name.len && digits < SERIAL_DIGITS; i++)
		digits = name.data[i] >= '0' && name.data[i] <= '9' ? digits + 1
								    : 0;
	return digits == SERIAL_DIGITS || is_numbered(name) ||
	       import_has_suffix(name, ".eml") ||
	       import_has_suffix(name, ".msg") ||
	       import_has_suffix(name, ".patch");
}

/* An mbox of one message is that message if it stands among messages. */
static bool is_message(const struct source_file *file,
		       const struct place *place)
{
	if (file->role != ROLE_MBOX || !file->single)
		return file->role == ROLE_MESSAGE;
	return import_has_suffix(file->name, ".eml") ||
	       (!place->in_mboxes && !import_has_suffix(file->name, ".mbox"));
}

static void add_message(struct plan *plan, struct plan_folder *folder,
			struct source_file *file, enum item_kind kind)
{
	static const struct maildir_keywords none;
	struct format_flags flags = { 0 };
	struct plan_item *item;

	maildir_name_flags(file->name, &none, &flags);
	item = plan_add(plan, folder, file, file->emlx ? ITEM_EMLX : kind,
			&flags);
	if (item->date_s <= 0)
		item->date_s = file->header_date_s;
	item->order[0] = item->date_s;
	item->order[1] = file->header_date_s;
	format_flags_fini(&flags);
}

static void add_messages(struct plan *plan, struct source_file *directory,
			 struct place *place)
{
	struct plan_folder *folder = NULL;
	size_t first = 0;

	SOURCE_FOREACH (directory, file) {
		if (!is_message(file, place))
			continue;
		if (!folder) {
			folder = folder_at(plan, place, false);
			first = folder->count;
		}
		add_message(plan, folder, file,
			    file->role == ROLE_MBOX ? ITEM_MBOX : ITEM_LOOSE);
	}
	if (folder) {
		plan_sort(folder, first);
		import_mh(plan, folder, first, directory);
	}
}

static void add_mbox(struct plan *plan, struct source_file *file,
		     const struct place *outer)
{
	struct place place = descend(plan, file, outer);
	struct plan_folder *folder = folder_at(plan, &place, false);

	if (file->kind == SNIFF_EMPTY)
		folder->wanted = true;
	else
		plan_add(plan, plan_claim(plan, folder, file), file, ITEM_MBOX,
			 NULL);
}

/* ---- directories ---- */

/* Which kind of directory is it? Without mail of its own: as its parent. */
static void survey(const struct source_file *directory, struct place *place)
{
	size_t messages = 0;
	size_t singles = 0;
	size_t mboxes = 0;

	SOURCE_FOREACH (directory, file) {
		place->by_server |= slice_eq(file->name, SLICE_LIT(".imap")) ||
				    import_has_suffix(file->name, ".msf");
		place->control |=
			slice_eq(file->name, SLICE_LIT("mailboxes.db"));
		if (file->role == ROLE_MESSAGE ||
		    (file->single && is_message_name(file->name)))
			messages++;
		else if (file->single &&
			 !import_has_suffix(file->name, ".mbox"))
			singles++;
		else if (file->role == ROLE_MBOX)
			mboxes++;
	}
	if (singles >= SINGLES_MANY && singles > SINGLES_PER_MBOX * mboxes)
		messages += singles;
	else
		mboxes += singles;
	if (messages + mboxes > 0 || place->by_server) {
		place->in_mboxes = place->by_server || mboxes > messages;
		place->in_messages = !place->in_mboxes;
	}
	/* The second is Google Takeout's. */
	place->control |=
		slice_eq(directory->name, SLICE_LIT("courierimapkeywords")) ||
		(slice_eq(directory->name, SLICE_LIT("User Settings")) &&
		 directory->role == ROLE_NONE);
	place->in_maildir |= directory->role == ROLE_MAILDIR;
	place->in_cyrus |= directory->role == ROLE_CYRUS;
	place->hidden |= directory->role == ROLE_NONE && directory->parent &&
			 slice_has_prefix(directory->name, SLICE_LIT("."));
}

static void walk_children(struct plan *plan, struct source_file *directory,
			  const struct place *place)
{
	/* Apple Mail spreads one folder over the directories below "Data". */
	struct plan_folder *spread =
		directory->transparent && directory->role == ROLE_TREE &&
				slice_eq(directory->name, SLICE_LIT("Data"))
			? folder_at(plan, place, false)
			: NULL;
	size_t first = spread ? spread->count : 0;

	SOURCE_FOREACH (directory, file)
		if (!import_is_part(file) && !is_message(file, place))
			walk_file(plan, file, place);
	if (spread && first < spread->count &&
	    spread->items[first].kind == ITEM_EMLX)
		plan_sort(spread, first);
}

static void walk_directory(struct plan *plan, struct source_file *directory,
			   const struct place *outer)
{
	struct place place = descend(plan, directory, outer);
	bool stored = directory->role == ROLE_MAILDIR ||
		      (directory->role == ROLE_CYRUS && !directory->planned);

	survey(directory, &place);
	if (stored || (place.in_messages && directory->role == ROLE_TREE))
		place.charged = folder_at(plan, &place, stored);
	if (directory->error)
		plan_skip(plan, place.charged, directory, SKIP_UNREADABLE,
			  directory->error);
	if (stored && directory->role == ROLE_MAILDIR)
		import_maildir(plan, place.charged, directory);
	else if (stored)
		import_cyrus(plan, place.charged, directory);
	else if (!source_first(directory) && place.in_messages &&
		 !place.hidden && !place.in_maildir && !directory->packed)
		folder_at(plan, &place, false)->wanted = true;
	add_messages(plan, directory, &place);
	walk_children(plan, directory, &place);
}

static void walk_export(struct plan *plan, struct source_file *directory,
			const struct place *outer)
{
	struct place place = descend(plan, directory, outer);

	if (directory->error)
		plan_skip(plan, place.charged, directory, SKIP_UNREADABLE,
			  directory->error);
	SOURCE_FOREACH (directory, file) {
		if (file->type == SOURCE_DIRECTORY)
			walk_export(plan, file, &place);
		else if (file->role == ROLE_MBOX)
			add_mbox(plan, file, &place);
		else
			plan_subscribe(plan, file, FOLDER_LIST_MBOX,
				       place.path);
	}
}

static void walk_file(struct plan *plan, struct source_file *file,
		      const struct place *outer)
{
	bool control = outer->control || sniff_is_control_file(file->name);

	if (file->exported) {
		walk_export(plan, file, outer);
	} else if (slice_eq(file->name, SLICE_LIT("stage.")) ||
		   slice_eq(file->name, SLICE_LIT("sync."))) {
		outer->charged->skipped[SKIP_UNFINISHED] +=
			file->children.count;
	} else if (file->type == SOURCE_DIRECTORY) {
		walk_directory(plan, file, outer);
	} else if (file->type == SOURCE_BROKEN) {
		plan_skip(plan, outer->charged, file, SKIP_UNREADABLE,
			  file->error);
	} else if (file->type == SOURCE_SPECIAL && file->target) {
		plan_warn(plan, file, false,
			  "a second name of \"%.*s\", skipped",
			  SLICE_FMT(file->target->name));
	} else if (slice_eq(file->name, SLICE_LIT("dovecot-virtual")) &&
		   file->role == ROLE_NONE) {
		plan_warn(plan, file, false,
			  "the rules of a virtual folder, skipped");
	} else if (file->type == SOURCE_SPECIAL) {
		if (!control)
			plan_skip(plan, outer->charged, file, SKIP_NOT_MAIL,
				  "a special file or a loop of links, skipped");
	} else if (file->role == ROLE_MBOX ||
		   (file->kind == SNIFF_EMPTY && outer->in_mboxes &&
		    !outer->hidden && !outer->in_maildir && !control)) {
		add_mbox(plan, file, outer);
	} else if (file->role == ROLE_MESSAGE) {
		add_message(plan, outer->charged, file, ITEM_LOOSE);
	} else {
		read_subscriptions(plan, file, outer);
		skip_file(plan, file, outer);
	}
}

/* --format message: every file, as it is, in the order of the paths. */
static void walk_as_is(struct plan *plan, struct source_file *file)
{
	if (file->type == SOURCE_FILE)
		add_message(plan, plan_first(plan), file, ITEM_AS_IS);
	else if (file->error)
		plan_skip(plan, plan_first(plan), file, SKIP_UNREADABLE,
			  file->error);
	SOURCE_FOREACH (file, child)
		walk_as_is(plan, child);
}

/* One user must not get the mail of the others. --folder asks for just that. */
static bool refuse_other_users(struct plan *plan, struct source_file *root)
{
	const struct ctl_import_options *options = plan->options;
	const struct source_file *own =
		options->user && !options->folder
			? import_home_among_others(root, options->user)
			: NULL;
	struct buf path = { 0 };

	if (!own)
		return false;
	if (own == root)
		buf_add_str(&path, "one user's file");
	else
		source_path(own, &path);
	plan_warn(plan, root, true,
		  "it has the mail of several users, not imported; import "
		  "%s, or use --folder to give all of it to %s",
		  buf_cstr(&path), options->user);
	buf_fini(&path);
	return true;
}

void import_walk(struct plan *plan, struct source_file *root)
{
	struct place place = { .charged = plan_first(plan) };
	enum ctl_format format = plan->options->format;
	struct source_file *top;

	if (format == CTL_FORMAT_MESSAGE) {
		walk_as_is(plan, root);
		return;
	}
	/* The operator may merge folders by naming both. */
	PLAN_FOREACH (plan, folder)
		folder->filled_by = NULL;
	top = import_layout(plan, root);
	if (format == CTL_FORMAT_TAR && root->type == SOURCE_FILE) {
		plan_skip(plan, place.charged, root, SKIP_UNKNOWN,
			  "not an archive");
		return;
	}
	if (refuse_other_users(plan, root))
		return;
	if (top->role == ROLE_TREE)
		import_cyrus_spool(plan, top);
	walk_file(plan, root, &place);
}
