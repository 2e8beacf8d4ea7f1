/*
 * Finds the user's own folders that a Dovecot ACL hides from LIST. IMAP gives
 * away such a name only as a subscription, or as the parent of a listed folder.
 *
 * For a name that does not exist, Dovecot answers MYRIGHTS with the owner's
 * default rights. For a hidden folder it omits the right l or, if no right is
 * left, replies that the mailbox does not exist.
 */
#include "base/slice_set.h"
#include "server/migration/migrate/compare/old_view.h"
#include "server/migration/migrate/pull_impl.h"

#define ABSENT_FOLDER "murder-no-such-folder"

static void try_next(struct pull *pull);

static bool is_own_folder(const struct old_view *view, struct slice name)
{
	return name.len > 0 && names_is_owner(name, view->source.user) &&
	       !names_is_root(name);
}

static struct slice parent_of(struct slice name, char separator)
{
	while (name.len > 0 && name.data[--name.len] != (uint8_t)separator)
		continue;
	return name;
}

/* A parent that is no mailbox is among the `levels`. */
static void add_parents(struct pull *pull, const struct slice_set *levels,
			const struct old_folder *child)
{
	struct old_view *view = pull->old_view;
	char separator = view->source.spaces[0].separator;
	struct imap_mailbox mailbox = { child->raw.text, child->shown, true };

	for (struct slice name = parent_of(child->name.text, '.');
	     is_own_folder(view, name); name = parent_of(name, '.')) {
		struct old_folder *parent;

		mailbox.raw = parent_of(mailbox.raw, separator);
		mailbox.name = parent_of(mailbox.name, separator);
		if (mailbox.raw.len == 0 ||
		    view->by_raw.count >= OLD_VIEW_FOLDERS_MAX)
			return;
		if (slice_set_has(levels, mailbox.raw) ||
		    pull_leaves_out(pull, name) ||
		    old_view_find_raw(view, &mailbox))
			continue;
		parent = old_view_get_raw(view, &mailbox);
		parent->name.text = name;
	}
}

static void add_unlisted_parents(struct pull *pull)
{
	struct old_view *view = pull->old_view;
	struct slice_set levels = { 0 };

	for (struct slice rest = buf_slice(&view->levels); rest.len > 0;) {
		struct slice prefix = slice_cut(&rest, 0);

		(void)slice_set_add(&levels,
				    slice_first(prefix, prefix.len - 1));
	}
	TREE_FOREACH (&view->by_name, it)
		add_parents(pull, &levels, old_folder_by_name(it));
	slice_set_fini(&levels);
}

static void ask_rights(struct pull *pull, struct slice raw, pull_step *next)
{
	pull_command(pull, "MYRIGHTS ");
	pull_add_string(pull, raw);
	pull_send(pull, "");
	pull_await(pull, old_view_take_state, next);
}

/* A refusal means something only if an absent name gets none. */
static void absent_tried(struct pull *pull)
{
	pull->old_view->current->denied = !pull->refused;
	try_next(pull);
}

static void tried(struct pull *pull)
{
	struct old_view *view = pull->old_view;
	struct old_folder *folder = view->current;

	if (strstr(buf_cstr(&pull->text), DOVECOT_NO_MAILBOX)) {
		const char *absent = arena_printf(
			&view->arena, "%.*s" ABSENT_FOLDER,
			SLICE_FMT(view->source.spaces[0].prefix.raw));

		ask_rights(pull, slice_str(absent), absent_tried);
		return;
	}
	folder->denied = folder->has_rights && !(folder->rights & RIGHT_LOOKUP);
	try_next(pull);
}

static void try_next(struct pull *pull)
{
	struct old_view *view = pull->old_view;

	while (view->next) {
		struct old_folder *folder = view->next;

		view->next = old_folder_by_raw(tree_next(&folder->raw.node));
		if (!folder->listed && is_own_folder(view, folder->name.text) &&
		    !old_view_find(view, folder->name.text) &&
		    !old_view_may_be_phantom(view, folder) &&
		    !old_view_is_below_hidden(view, folder->raw.text)) {
			view->current = folder;
			ask_rights(pull, folder->raw.text, tried);
			return;
		}
	}
	pull_end_pass(pull);
}

void old_view_find_denied(struct pull *pull)
{
	struct old_view *view = pull->old_view;

	view->next = NULL;
	if (view->with_hidden && view->dovecot && view->has_acl) {
		add_unlisted_parents(pull);
		view->next = old_folder_by_raw(tree_first(&view->by_raw));
	}
	try_next(pull);
}
