/*
 * Looks up the user and the folder of the command line (restore_choice.h).
 */
#include "cmd/backup/restore/restore_choice.h"

#include "base/text/idn.h"
#include "base/text/unicode.h"
#include "cluster/directory/accounts/user_lookup.h"

bool choice_is_partial(const struct choice *choice)
{
	return choice->user || choice->folder;
}

/* Twins differ in spelling, so the closest one wins. 0: another user. */
static unsigned likeness(const struct restore *restore, struct slice user,
			 struct slice typed)
{
	const char *domain = field_string(restore->info, "default_domain");

	return (unsigned)slice_eq(user, typed) + slice_eq_nocase(user, typed) +
	       user_names_are_alike(user, typed, slice_str(domain));
}

static bool choose_user(struct restore *restore, struct choice *choice)
{
	const struct tree_entry *found = NULL;
	unsigned best = 0;

	for (size_t i = 0; i < restore->trees.count; i++) {
		struct slice user = slice_str(restore->trees.at[i].user);
		unsigned rank =
			likeness(restore, user, slice_str(choice->user));

		if (user.len > 0 && rank > best) {
			found = &restore->trees.at[i];
			best = rank;
		}
	}
	if (!found)
		return tell("snapshot %s has no user \"%s\"; --at chooses an "
			    "earlier one",
			    restore->snapshot, choice->user);
	choice->user = found->user;
	choice->trees = found;
	return true;
}

/* The internal name `typed`, with the domain as the tree spells it. */
static void spell_for(const struct tree_entry *tree, struct slice typed,
		      struct buf *name)
{
	struct slice domain = names_domain(slice_str(tree->name));

	buf_clear(name);
	if (idn_eq(names_domain(typed), domain)) {
		buf_add_slice(name, domain);
		typed = slice_from(typed, names_domain(typed).len);
	}
	buf_add_slice(name, typed);
}

/* The tree of an internal name, and the name there. The typed spelling wins. */
static void choose_root(struct restore *restore, struct choice *choice,
			struct buf *name)
{
	struct slice typed = slice_str(choice->folder);

	for (size_t i = 0; i < restore->trees.count; i++) {
		const struct tree_entry *tree = &restore->trees.at[i];

		spell_for(tree, typed, name);
		if (restore_is_in_tree(buf_slice(name),
				       slice_str(tree->name)) &&
		    (!choice->trees || slice_eq(buf_slice(name), typed)))
			choice->trees = tree;
	}
	if (choice->trees)
		spell_for(choice->trees, typed, name);
}

static bool is_called(const json_t *record, struct slice name)
{
	struct slice folder = slice_str(field_string(record, "folder"));

	return slice_eq(slice_str(field_string(record, "name")), name) ||
	       (folder.len > 0 && slice_eq(folder, name)) ||
	       (slice_eq(folder, SLICE_LIT("INBOX")) &&
		slice_eq_nocase(folder, name));
}

/* The internal form of `top`, if the record is a mail folder below that. */
static struct slice name_above(const json_t *record, struct slice top)
{
	struct slice name = slice_str(field_string(record, "name"));
	struct slice folder = slice_str(field_string(record, "folder"));
	struct slice tail;
	size_t levels = 0;

	if (top.len == 0 || slice_find(name, '/') < name.len)
		return SLICE_NONE;
	if (restore_is_in_tree(name, top))
		return top;
	if (folder.len <= top.len || !slice_has_prefix(folder, top))
		return SLICE_NONE;
	/* A dot is the separator only if the internal name has it too. */
	tail = slice_from(folder, top.len);
	if (tail.data[0] != '/' &&
	    !(tail.data[0] == '.' && slice_has_suffix(name, tail)))
		return SLICE_NONE;
	for (size_t i = 0; i < tail.len; i++)
		levels += tail.data[i] == tail.data[0];
	while (levels > 0 && name.len > 0)
		levels -= name.data[--name.len] == '.';
	return name;
}

/* A record with only a name, for a level that has subfolders but no mailbox. */
static json_t *find_level(const json_t *tree, struct slice top)
{
	struct slice root = slice_str(field_string(tree, "name"));
	json_t *record;

	FIELD_EACH (json_object_get(tree, "mailboxes"), record) {
		struct slice name = name_above(record, top);

		if (restore_is_in_tree(name, root))
			return json_pack("{s:o}", "name", field_of_text(name));
	}
	return NULL;
}

static bool choose_mailbox(struct restore *restore, struct choice *choice,
			   struct check *check)
{
	struct buf folder = { 0 };
	struct buf name = { 0 };
	json_t *record;
	json_t *tree;
	enum err err;

	buf_add_str(&folder, choice->folder);
	if (!choice->user)
		choose_root(restore, choice, &folder);
	err = unicode_nfc(buf_slice(&folder), &name);
	buf_fini(&folder);
	tree = choice->trees ? check_get_tree(check, choice->trees) : NULL;
	if (choice->trees && !tree) {
		buf_fini(&name);
		return false;
	}
	if (!err)
		FIELD_EACH (json_object_get(tree, "mailboxes"), record)
			if (!choice->mailbox &&
			    !json_object_get(record, "held") &&
			    is_called(record, buf_slice(&name)))
				choice->mailbox = json_incref(record);
	if (!choice->mailbox && choice->subfolders)
		choice->mailbox = find_level(tree, buf_slice(&name));
	buf_fini(&name);
	json_decref(tree);
	return choice->mailbox ||
	       tell("snapshot %s has no mailbox \"%s\"; %s", restore->snapshot,
		    choice->folder,
		    choice->user ? "--at chooses an earlier one"
				 : "for a user's folder, add --user");
}

bool choice_includes(const struct choice *choice, const json_t *record)
{
	const char *name = field_string(record, "name");
	const char *top = field_string(choice->mailbox, "name");

	if (!choice->mailbox ||
	    field_number(record, "id") == field_number(choice->mailbox, "id"))
		return true;
	return choice->subfolders && !strchr(name, '/') &&
	       !json_object_get(record, "held") &&
	       restore_is_in_tree(slice_str(name), slice_str(top));
}

/* False: one of them is damaged. */
static bool check_mailboxes(struct restore *restore,
			    const struct choice *choice, struct check *check)
{
	json_t *tree = archive_tree(&restore->archive, choice->trees);
	bool good = tree != NULL;
	json_t *record;

	restore->progress.all = 0;
	FIELD_EACH (json_object_get(tree, "mailboxes"), record) {
		if (!choice_includes(choice, record))
			continue;
		restore->progress.all += field_number(
			json_object_get(record, "mail"), "messages");
		good &= check_mailbox(check, record);
	}
	json_decref(tree);
	return good;
}

bool choice_make(struct restore *restore, struct choice *choice)
{
	struct check check = { .archive = &restore->archive,
			       .snapshot = restore->snapshot,
			       .reads = true,
			       .progress.ctl = restore->ctl };

	if (choice->user && !choose_user(restore, choice))
		return false;
	if (choice->folder && !choose_mailbox(restore, choice, &check))
		return false;
	if (choice->trees && restore_is_erased(restore, choice->trees->id)) {
		restore_tell_erased(restore, choice->trees, "cannot restore");
		return false;
	}
	if (!choice_is_partial(choice))
		choice->trees = restore->trees.at;
	choice->count = choice_is_partial(choice) ? 1 : restore->trees.count;
	for (size_t i = 0; i < choice->count; i++)
		restore->progress.all += choice->trees[i].messages;
	if (choice->mailbox) {
		choice->damaged = !check_mailboxes(restore, choice, &check);
	} else if (choice->user) {
		choice->damaged = !check_tree(&check, choice->trees);
	} else {
		choice->damaged = !check_snapshot(&check, restore->snapshot);
	}
	return !choice->damaged || restore->skips_damaged ||
	       tell("the backup is damaged or incomplete; nothing was changed. "
		    "Use another copy, an earlier snapshot (--at), or "
		    "--skip-damaged");
}
