/*
 * The roles of files (import_layout.h).
 *
 * Content decides what is mail; names decide only which directories are mere
 * wrapping, such as a home directory or the top of an archive.
 */
#include "cmd/import/import_layout.h"

#include "cmd/import/import_unpack.h"
#include "formats/emlx.h"
#include "formats/mbox.h"

#define FILES_PER_DRAW 256
#define UUID_LEN 36

struct layout {
	struct plan *plan;
	uint64_t inspected;
};

static bool is_named(const struct source_file *file, const char *name)
{
	return slice_eq(file->name, slice_str(name));
}

bool import_has_suffix(struct slice name, const char *suffix)
{
	size_t len = strlen(suffix);

	return name.len > len &&
	       slice_eq_nocase(slice_from(name, name.len - len),
			       slice_str(suffix));
}

/* Apple Mail's directory of .emlx files. */
static bool is_emlx_directory(const struct source_file *directory)
{
	if (!directory || !is_named(directory, "Messages"))
		return false;
	SOURCE_FOREACH (directory, file)
		if (import_has_suffix(file->name, ".emlx"))
			return true;
	return false;
}

bool import_is_part(const struct source_file *file)
{
	enum source_role role = file->parent ? file->parent->role : ROLE_NONE;

	if (file->parent && is_named(file, "Attachments") &&
	    is_emlx_directory(
		    source_child(file->parent, SLICE_LIT("Messages"))))
		return true;
	return (role == ROLE_MAILDIR && import_is_maildir_part(file)) ||
	       (role == ROLE_CYRUS && import_is_cyrus_part(file));
}

/* ---- roles ---- */

/* With --format mbox any first line that begins with "From " will do. */
static void classify_mbox(struct plan *plan, struct source_file *file)
{
	struct format_flags flags = { 0 };
	struct source_view view = { 0 };
	struct mbox_message message;
	struct mbox mbox;

	if (source_read(&plan->source, file, SIZE_MAX, &view)) {
		file->role = ROLE_MBOX; /* reported when it is read again */
	} else if (mbox_open(view.bytes, &mbox)) {
		file->role = ROLE_MBOX;
		file->single = !mbox.from_server &&
			       mbox_next(&mbox, &flags, &message) &&
			       mbox.rest.len == 0;
	}
	format_flags_fini(&flags);
	source_view_fini(&view);
}

/* Its date is needed for the order. Errors come when it is read again. */
static void classify_emlx(struct plan *plan, struct source_file *file)
{
	struct source_view view = { 0 };
	struct emlx emlx;
	enum err err = source_read(&plan->source, file, SIZE_MAX, &view)
			       ? ERR_END
			       : emlx_parse(view.bytes, &emlx);

	file->role = ROLE_MESSAGE;
	file->emlx = err != ERR_SYNTAX;
	if (!err && emlx.date_s)
		file->modified_s = emlx.date_s;
	source_view_fini(&view);
}

static void classify_file(struct plan *plan, struct source_file *file)
{
	bool forced = plan->options->format == CTL_FORMAT_MBOX;
	bool expected = !file->parent || import_has_suffix(file->name, ".eml");

	if (file->kind == SNIFF_MBOX ||
	    (forced &&
	     (file->kind == SNIFF_TEXT || file->kind == SNIFF_MESSAGE)))
		classify_mbox(plan, file);
	else if (file->kind == SNIFF_MESSAGE &&
		 import_has_suffix(file->name, ".emlx"))
		classify_emlx(plan, file);
	else if (!forced && (file->kind == SNIFF_MESSAGE ||
			     (file->kind == SNIFF_FIELDS && expected)))
		file->role = ROLE_MESSAGE;
}

/* What an export has besides its folders. */
static bool is_beside_mboxes(const struct source_file *file)
{
	return is_named(file, ".subscriptions") || is_named(file, ".imap");
}

static bool has_only_mboxes(struct plan *plan, struct source_file *file)
{
	source_inspect(&plan->source, file);
	SOURCE_FOREACH (file, child)
		if (!is_beside_mboxes(child) &&
		    (slice_has_prefix(child->name, SLICE_LIT(".")) ||
		     !has_only_mboxes(plan, child)))
			return false;
	return file->type == SOURCE_DIRECTORY ||
	       (file->type == SOURCE_FILE && !file->packed &&
		(file->kind == SNIFF_MBOX || file->kind == SNIFF_EMPTY));
}

/* As `murderctl export --format mbox` writes it. */
static bool is_mbox_export(struct plan *plan, struct source_file *directory)
{
	return source_child(directory, SLICE_LIT("inbox")) &&
	       source_child(directory, SLICE_LIT(".subscriptions")) &&
	       has_only_mboxes(plan, directory);
}

static void classify_export(struct source_file *file)
{
	file->exported = true;
	if (is_beside_mboxes(file))
		return;
	file->role = file->type == SOURCE_DIRECTORY ? ROLE_TREE : ROLE_MBOX;
	SOURCE_FOREACH (file, child)
		classify_export(child);
}

static void classify(struct layout *layout, struct source_file *file)
{
	struct plan *plan = layout->plan;

	source_inspect(&plan->source, file);
	if (++layout->inspected % FILES_PER_DRAW == 0)
		progress_draw(plan->ctl, 0, 0, layout->inspected,
			      "files examined");
	if (file->type == SOURCE_FILE)
		classify_file(plan, file);
	/* Cyrus keeps what it is receiving in these two. */
	if (file->type != SOURCE_DIRECTORY || is_named(file, "stage.") ||
	    is_named(file, "sync."))
		return;
	if (is_mbox_export(plan, file)) {
		classify_export(file);
		return;
	}
	if (plan->options->format != CTL_FORMAT_MBOX) {
		if (import_is_cyrus(file))
			file->role = ROLE_CYRUS;
		else if (import_is_maildir(file))
			file->role = ROLE_MAILDIR;
	}
	SOURCE_FOREACH (file, child) {
		if (import_is_part(child))
			continue;
		classify(layout, child);
		if (file->role == ROLE_NONE && child->role != ROLE_NONE)
			file->role = ROLE_TREE;
	}
}

/* ---- wrapping ---- */

static bool is_maildir_name(const struct source_file *file)
{
	return is_named(file, "Maildir") || is_named(file, ".maildir");
}

/* ".Sent" */
static bool is_dot_folder(const struct source_file *file)
{
	return file->role == ROLE_MAILDIR && !is_maildir_name(file) &&
	       slice_has_prefix(file->name, SLICE_LIT("."));
}

/* Is it the top of one user's folders? */
static bool is_store(const struct source_file *directory)
{
	bool mail = slice_eq_nocase(directory->name, SLICE_LIT("mail")) ||
		    is_named(directory, "Local Folders");

	if (directory->type != SOURCE_DIRECTORY || is_dot_folder(directory))
		return false;
	if (directory->role == ROLE_CYRUS || is_maildir_name(directory))
		return true;
	SOURCE_FOREACH (directory, child) {
		if (is_dot_folder(child) || (mail && child->role == ROLE_MBOX))
			return true;
		if (child->role != ROLE_NONE
			    ? slice_eq_nocase(child->name, SLICE_LIT("inbox"))
			    : (is_named(child, "dovecot-uidvalidity") ||
			       is_named(child, "subscriptions") ||
			       is_named(child, ".subscriptions") ||
			       is_named(child, "maildirsize")))
			return true;
	}
	return false;
}

/* The only child with mail; if `alone`, the others must be control files. */
static struct source_file *only_child(const struct source_file *directory,
				      bool alone)
{
	struct source_file *only = NULL;

	if (directory->role != ROLE_TREE)
		return NULL;
	SOURCE_FOREACH (directory, child) {
		if (child->role != ROLE_NONE && only)
			return NULL;
		if (child->role != ROLE_NONE)
			only = child;
		else if (alone && !sniff_is_control_file(child->name) &&
			 !is_named(child, "__MACOSX"))
			return NULL;
	}
	return only;
}

/* An archive of one directory or file stands for that. */
static struct source_file *unwrap_archive(struct source_file *file)
{
	struct source_file *only;

	while (file->packed && (only = only_child(file, true)) &&
	       !is_dot_folder(only)) {
		only->transparent = true;
		file = only;
	}
	return file;
}

/* `tar cf x.tar a/b/c` has no members for a and b: it stands for c. */
static void unwrap_implied(struct source_file *top)
{
	struct source_file *at = top;

	while (at && at->implied)
		at = only_child(at, true);
	if (!at || at->type != SOURCE_DIRECTORY || at->packed ||
	    at->role == ROLE_CYRUS || is_dot_folder(at))
		return;
	for (; at != top; at = at->parent)
		at->transparent = true;
}

/* The folder of "Sent.mbox/UUID/Data/4/1/Messages" is Sent. */
static void unwrap_emlx(struct source_file *messages)
{
	struct source_file *data = messages->parent;

	messages->transparent = true;
	while (data && data->name.len == 1)
		data = data->parent;
	if (!data || !is_named(data, "Data"))
		return;
	for (struct source_file *at = messages; at != data; at = at->parent)
		at->parent->transparent = true;
	if (data->parent && data->parent->name.len == UUID_LEN &&
	    slice_find(data->parent->name, '.') == UUID_LEN)
		data->parent->transparent = true;
}

static void unwrap_all(struct source_file *directory, bool in_maildir)
{
	if (directory->exported)
		return;
	in_maildir |= directory->role == ROLE_MAILDIR;
	unwrap_archive(directory);
	if (is_emlx_directory(directory))
		unwrap_emlx(directory);
	SOURCE_FOREACH (directory, child) {
		if (child->type != SOURCE_DIRECTORY || child->role == ROLE_NONE)
			continue;
		child->transparent |= !in_maildir && is_maildir_name(child);
		unwrap_all(child, in_maildir);
	}
}

/* Directories that lead to one store, and to no other mail, are no folders. */
static void unwrap_store(struct source_file *top)
{
	struct source_file *at = top;

	while (at && !is_store(at))
		at = only_child(at, false);
	for (; at && at != top; at = at->parent)
		at->transparent = true;
}

/* ---- several users ---- */

static bool has_users_name(const struct source_file *file, struct slice user)
{
	return slice_eq_nocase(file->name, user) ||
	       slice_eq_nocase(file->name,
			       slice_first(user, slice_find(user, '@')));
}

/* Would only one user's own directory of folders have this file? */
static bool is_personal(const struct source_file *file)
{
	static const char *const names[] = {
		"inbox",         "sent",           "trash",
		"drafts",        "sent-mail",      "saved-messages",
		"subscriptions", ".subscriptions", ".mailboxlist",
		".imap",
	};

	for (size_t i = 0; i < ARRAY_LEN(names); i++)
		if (slice_eq_nocase(file->name, slice_str(names[i])))
			return true;
	return import_has_suffix(file->name, ".msf");
}

static bool is_system_spool(const struct source_file *directory)
{
	struct buf path = { 0 };
	struct slice text;
	bool is;

	source_path(directory, &path);
	text = buf_slice(&path);
	while (slice_cut_end(&text, '/'))
		;
	is = slice_has_suffix(text, SLICE_LIT("var/mail")) ||
	     slice_has_suffix(text, SLICE_LIT("spool/mail"));
	buf_fini(&path);
	return is;
}

/*
 * Counts the inboxes of other users, if the directory is like /var/mail: one
 * mbox for each user. `*own_r` becomes the user's, or else the directory.
 */
static size_t find_inboxes(struct source_file *directory, struct slice user,
			   struct source_file **own_r)
{
	bool system = is_system_spool(directory);
	struct source_file *own = NULL;
	size_t others = 0;

	SOURCE_FOREACH (directory, file) {
		if (!system && is_personal(file))
			return 0;
		if (file->type == SOURCE_FILE && has_users_name(file, user) &&
		    (file->role == ROLE_MBOX || file->kind == SNIFF_EMPTY))
			own = file;
		else
			others += file->role == ROLE_MBOX;
	}
	if (own ? others == 0 : !system || others < 2)
		return 0;
	*own_r = own ? own : directory;
	return others;
}

/* Counts the stores, and finds the one that has the user's name. */
static size_t find_homes(struct source_file *directory, struct slice user,
			 struct source_file **own_r)
{
	size_t count;

	if (directory->type != SOURCE_DIRECTORY || directory->role == ROLE_NONE)
		return 0;
	count = directory->role == ROLE_TREE
			? find_inboxes(directory, user, own_r)
			: 0;
	if (count > 0) {
		/* Each is a store. */
	} else if (is_store(directory)) {
		count = directory->role != ROLE_CYRUS;
	} else {
		SOURCE_FOREACH (directory, child)
			count += find_homes(child, user, own_r);
	}
	if (count > 0 && has_users_name(directory, user))
		*own_r = directory;
	return count;
}

struct source_file *import_home_among_others(struct source_file *top,
					     const char *user)
{
	struct source_file *own = NULL;
	struct source_file *same = NULL;
	size_t all = find_homes(top, slice_str(user), &own);

	if (own && !has_users_name(own, slice_str(user)))
		return top;
	return own && find_homes(own, slice_str(user), &same) < all ? own
								    : NULL;
}

struct source_file *import_layout(struct plan *plan, struct source_file *root)
{
	struct layout layout = { .plan = plan };
	struct source_file *top;

	classify(&layout, root);
	root->transparent = true;
	unwrap_all(root, false);
	top = unwrap_archive(root);
	unwrap_implied(top);
	unwrap_store(top);
	return top;
}
