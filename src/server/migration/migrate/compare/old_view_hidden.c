/*
 * Finds Dovecot's namespaces with `hidden = yes`. NAMESPACE omits them, so
 * their folders look like the user's own, or are not listed at all.
 *
 * Dovecot checks a name after it has cut off the prefix. It therefore refuses
 * "Public//x" in other words if "Public/" is a namespace than if it is a
 * folder.
 */
#include "base/slice_set.h"
#include "imap/utf7.h"
#include "server/migration/migrate/compare/old_view.h"
#include "server/migration/migrate/pull_impl.h"

#define PREFIX_LEVELS_MAX 2 /* as in "INBOX/Public/" */

#define REPLY_IN_FOLDER "Has adjacent hierarchy separators"
#define REPLY_IN_NAMESPACE "Begins with hierarchy separator"

static void try_next(struct pull *pull);

static bool is_announced(const struct source_view *source, struct slice prefix)
{
	for (size_t i = 0; i < source->space_count; i++) {
		const struct imap_space *space = &source->spaces[i];

		if (slice_has_prefix(space->prefix.raw, prefix) ||
		    (space->kind != IMAP_SPACE_PERSONAL &&
		     space->prefix.raw.len > 0 &&
		     slice_has_prefix(prefix, space->prefix.raw)))
			return true;
	}
	return false;
}

/* A hidden "INBOX/" is a second name of the personal namespace. */
static void add_parents(struct old_view *view, struct slice_set *added,
			struct slice raw)
{
	unsigned levels = 0;

	for (size_t i = 0; i < raw.len && levels < PREFIX_LEVELS_MAX; i++) {
		struct slice prefix = slice_first(raw, i + 1);

		if (raw.data[i] != (uint8_t)view->source.spaces[0].separator)
			continue;
		levels++;
		if (!slice_eq_nocase(slice_first(raw, i), SLICE_LIT("INBOX")) &&
		    !is_announced(&view->source, prefix) &&
		    slice_set_add(added, prefix)) {
			buf_add_slice(&view->prefixes, prefix);
			buf_add_octet(&view->prefixes, 0);
		}
	}
}

/* With `list = no`, only this cluster's settings give a hint. */
static void choose_prefixes(struct old_view *view,
			    const struct namespace_view *here)
{
	const struct slice configured[] = { here->others, here->shared };
	struct slice_set added = { 0 };
	struct buf raw = { 0 };

	for (size_t i = 0; i < ARRAY_LEN(configured); i++) {
		buf_clear(&raw);
		if (imap_utf7_encode(configured[i], &raw) != ERR_NONE)
			continue;
		buf_add_octet(&raw, (uint8_t)view->source.spaces[0].separator);
		add_parents(view, &added, buf_slice(&raw));
	}
	TREE_FOREACH (&view->by_raw, it) {
		if (old_folder_by_raw(it)->listed)
			add_parents(view, &added,
				    old_folder_by_raw(it)->raw.text);
	}
	view->untried = buf_slice(&view->prefixes);
	slice_set_fini(&added);
	buf_fini(&raw);
}

static void probe(struct pull *pull, struct slice prefix, pull_step *next)
{
	struct old_view *view = pull->old_view;
	const char *name =
		arena_printf(&view->arena, "%.*s%cx", SLICE_FMT(prefix),
			     view->source.spaces[0].separator);

	pull_command(pull, "STATUS ");
	pull_add_string(pull, slice_str(name));
	pull_send(pull, " (MESSAGES)");
	pull_await(pull, NULL, next);
}

/* With the prefix shared/%%d/%%n/, Dovecot takes "x" for an unknown owner. */
static void tried(struct pull *pull)
{
	struct old_view *view = pull->old_view;
	struct slice prefix = slice_cut(&view->untried, 0);
	const char *reply = buf_cstr(&pull->text);

	if (strstr(reply, REPLY_IN_NAMESPACE) ||
	    strstr(reply, DOVECOT_NO_MAILBOX)) {
		buf_add_slice(&view->hidden, prefix);
		buf_add_octet(&view->hidden, 0);
	} else if (!strstr(reply, REPLY_IN_FOLDER)) {
		view->hidden_unknown = true;
	}
	try_next(pull);
}

bool old_view_is_below_hidden(const struct old_view *view, struct slice prefix)
{
	for (struct slice rest = buf_slice(&view->hidden); rest.len > 0;) {
		if (slice_has_prefix(prefix, slice_cut(&rest, 0)))
			return true;
	}
	return false;
}

static void try_next(struct pull *pull)
{
	struct old_view *view = pull->old_view;

	while (view->untried.len > 0) {
		struct slice rest = view->untried;
		struct slice prefix = slice_cut(&rest, 0);

		if (!old_view_is_below_hidden(view, prefix)) {
			probe(pull, prefix, tried);
			return;
		}
		view->untried = rest;
	}
	old_view_find_denied(pull);
}

/* The replies mean something only if the one for a folder is as expected. */
static void folder_tried(struct pull *pull)
{
	struct old_view *view = pull->old_view;

	view->hidden_unknown = !strstr(buf_cstr(&pull->text), REPLY_IN_FOLDER);
	if (view->hidden_unknown)
		old_view_find_denied(pull);
	else
		try_next(pull);
}

void old_view_find_hidden(struct pull *pull)
{
	struct old_view *view = pull->old_view;
	const struct imap_space *personal = &view->source.spaces[0];
	const char *folder;

	if (view->with_hidden && view->dovecot && personal->separator != 0)
		choose_prefixes(view, &pull->config.view);
	if (view->untried.len == 0) {
		old_view_find_denied(pull);
		return;
	}
	folder = arena_printf(&view->arena, "%.*sx%c",
			      SLICE_FMT(personal->prefix.raw),
			      personal->separator);
	probe(pull, slice_str(folder), folder_tried);
}
