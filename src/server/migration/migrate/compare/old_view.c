/*
 * The folders of a view, and the names of those that LIST does not show.
 */
#include "server/migration/migrate/compare/old_view.h"

#include "base/compare.h"
#include "base/mem.h"
#include "imap/utf7.h"

#define INBOX SLICE_LIT("INBOX")

struct old_folder *old_folder_by_name(struct tree_node *node)
{
	return node ? TREE_ENTRY(node, struct old_folder, name.node) : NULL;
}

struct old_folder *old_folder_by_raw(struct tree_node *node)
{
	return node ? TREE_ENTRY(node, struct old_folder, raw.node) : NULL;
}

struct old_view *old_view_new(struct slice user)
{
	struct old_view *view = mem_zalloc(1, sizeof(*view));

	view->source.user = arena_slice(&view->arena, user);
	tree_init(&view->by_name, compare_slices,
		  TREE_KEY(struct old_name, node, text));
	tree_init(&view->by_raw, compare_slices,
		  TREE_KEY(struct old_name, node, text));
	tree_init(&view->owners, compare_slices,
		  TREE_KEY(struct old_name, node, text));
	return view;
}

void old_view_free(struct old_view **viewp)
{
	struct old_view *view = *viewp;

	if (!view)
		return;
	*viewp = NULL;
	TREE_FOREACH (&view->by_raw, it)
		buf_fini(&old_folder_by_raw(it)->messages);
	buf_fini(&view->expected);
	buf_fini(&view->placeholders);
	buf_fini(&view->shared_placeholders);
	buf_fini(&view->levels);
	buf_fini(&view->hidden);
	buf_fini(&view->prefixes);
	arena_fini(&view->arena);
	mem_free(view);
}

const struct old_folder *old_view_find(const struct old_view *view,
				       struct slice name)
{
	return old_folder_by_name(tree_find(&view->by_name, &name));
}

bool old_view_has_children(const struct old_view *view, struct slice name)
{
	const struct old_folder *first;
	struct buf prefix = { 0 };
	struct slice start;

	buf_add_slice(&prefix, name);
	buf_add_octet(&prefix, '.');
	start = buf_slice(&prefix);
	first = old_folder_by_name(tree_lower(&view->by_name, &start));
	while (first && slice_has_prefix(first->name.text, start) &&
	       !names_is_below(first->name.text, name))
		first = old_folder_by_name(tree_next(&first->name.node));
	buf_fini(&prefix);
	return first && names_is_below(first->name.text, name);
}

bool old_view_lists_below(const struct old_view *view, struct slice prefix)
{
	struct tree_node *node = tree_lower(&view->by_raw, &prefix);

	for (const struct old_folder *it = old_folder_by_raw(node);
	     it && slice_has_prefix(it->raw.text, prefix);
	     it = old_folder_by_raw(tree_next(&it->raw.node))) {
		if (it->listed)
			return true;
	}
	return false;
}

struct old_folder *old_view_find_raw(const struct old_view *view,
				     const struct imap_mailbox *mailbox)
{
	struct slice raw =
		slice_eq(mailbox->name, INBOX) ? INBOX : mailbox->raw;

	return old_folder_by_raw(tree_find(&view->by_raw, &raw));
}

struct old_folder *old_view_get_raw(struct old_view *view,
				    const struct imap_mailbox *mailbox)
{
	struct old_folder *folder = old_view_find_raw(view, mailbox);

	if (folder)
		return folder;
	folder = ARENA_NEW(&view->arena, struct old_folder);
	folder->raw.text = slice_eq(mailbox->name, INBOX)
				   ? INBOX
				   : arena_slice(&view->arena, mailbox->raw);
	folder->shown = mailbox->valid
				? arena_slice(&view->arena, mailbox->name)
				: folder->raw.text;
	(void)tree_insert(&view->by_raw, &folder->raw.node);
	return folder;
}

static bool holds(const struct imap_space *space, struct slice name)
{
	return space->kind == (names_is_personal(name) ? IMAP_SPACE_OTHERS
						       : IMAP_SPACE_SHARED);
}

bool old_view_has_namespace(const struct old_view *view, struct slice name)
{
	for (size_t i = 0; i < view->source.space_count; i++) {
		if (holds(&view->source.spaces[i], name))
			return true;
	}
	return false;
}

/* ---- guesses ---- */

struct guess {
	struct old_view *view;
	const struct imap_space *space;
	struct slice name;
	struct slice path; /* after the owner, with '/' as the separator */
};

static void add_levels(const struct imap_space *space, struct slice path,
		       struct buf *out)
{
	for (size_t i = 0; i < path.len; i++) {
		uint8_t byte = path.data[i];

		if (byte == '/')
			byte = (uint8_t)space->separator;
		else if (byte == '.' && space->separator == '.')
			byte = '^';
		buf_add_octet(out, byte);
	}
}

static struct old_owner *get_owner(const struct guess *guess,
				   struct slice shown)
{
	struct old_view *view = guess->view;
	struct tree_node *node = tree_find(&view->owners, &shown);
	struct old_owner *owner;
	struct buf raw = { 0 };

	if (node)
		return TREE_ENTRY(node, struct old_owner, prefix.node);
	owner = ARENA_NEW(&view->arena, struct old_owner);
	owner->prefix.text = arena_slice(&view->arena, shown);
	owner->exists = guess->space->kind == IMAP_SPACE_SHARED;
	(void)tree_insert(&view->owners, &owner->prefix.node);
	if (imap_utf7_encode(shown, &raw) == ERR_NONE) {
		buf_add_octet(&raw, (uint8_t)guess->space->separator);
		owner->exists |= old_view_lists_below(view, buf_slice(&raw));
	}
	buf_fini(&raw);
	return owner;
}

/* "Shared/example.net/jane" was taken for a folder of the user example.net. */
static void rename_listed(struct old_view *view, struct old_folder *folder,
			  struct slice name)
{
	if (old_view_find(view, folder->name.text) == folder)
		tree_remove(&view->by_name, &folder->name.node);
	folder->name.text = name;
	(void)tree_insert(&view->by_name, &folder->name.node);
}

/* Returns whether the server is known to spell the owner so. */
static bool add_guess(const struct guess *guess, struct slice spelling)
{
	struct old_owner *owner;
	struct buf shown = { 0 };
	struct buf raw = { 0 };

	buf_add_slice(&shown, guess->space->prefix.name);
	add_levels(guess->space, spelling, &shown);
	owner = get_owner(guess, buf_slice(&shown));
	owner->in_full = names_is_owner(guess->name, spelling);
	guess->view->spells_owners_in_full |=
		guess->view->dovecot && owner->exists &&
		slice_find(spelling, '@') < spelling.len;
	add_levels(guess->space, guess->path, &shown);
	if (imap_utf7_encode(buf_slice(&shown), &raw) == ERR_NONE) {
		const struct imap_mailbox mailbox = { buf_slice(&raw),
						      buf_slice(&shown), true };
		struct old_folder *folder =
			old_view_get_raw(guess->view, &mailbox);

		if (!folder->listed) {
			folder->guessed = owner;
			folder->name.text = guess->name;
		} else if (slice_find(spelling, '/') < spelling.len &&
			   !old_view_find(guess->view, guess->name)) {
			rename_listed(guess->view, folder, guess->name);
		}
	}
	buf_fini(&shown);
	buf_fini(&raw);
	return owner->exists;
}

/* Servers write an owner as user@domain, as user, or as domain/user. */
static void guess_owners(const struct guess *guess, struct slice owner)
{
	struct old_view *view = guess->view;
	struct slice own_domain;
	struct slice domain;
	struct slice local;

	names_split_user(view->source.user, &local, &own_domain);
	names_split_user(owner, &local, &domain);
	if (add_guess(guess, owner) || domain.len == 0 ||
	    view->spells_owners_in_full)
		return;
	if (slice_eq_nocase(domain, own_domain) && add_guess(guess, local))
		return;
	if (view->dovecot)
		(void)add_guess(
			guess, slice_str(arena_printf(&view->arena, "%.*s/%.*s",
						      SLICE_FMT(domain),
						      SLICE_FMT(local))));
}

void old_view_guess(struct old_view *view, struct slice name)
{
	struct guess guess = { .view = view, .name = name };
	struct namespace_view standard;
	struct buf owner = { 0 };
	struct buf path = { 0 };
	bool personal = names_add_owner(name, &owner);
	bool named;

	namespace_init(&standard,
		       personal ? buf_slice(&owner) : SLICE_LIT("x"));
	standard.alternate = false;
	named = namespace_to_client(&standard,
				    personal ? name : names_local(name), &path);
	guess.path = slice_from(buf_slice(&path), personal ? INBOX.len : 0);
	if (guess.path.len == 0 && view->dovecot)
		guess.path = SLICE_LIT("/INBOX");
	for (size_t i = 0; named && i < view->source.space_count; i++) {
		guess.space = &view->source.spaces[i];
		if (holds(guess.space, name))
			guess_owners(&guess, buf_slice(&owner));
	}
	buf_fini(&owner);
	buf_fini(&path);
}
