/*
 * The end of a survey: takes the folders that are not to be copied off the
 * list.
 *
 *   second names of a folder -> views (pull_views.c) -> --exclude
 *
 * Two names with the same STATUS are one folder if the server gives them one
 * id: Dovecot's X-GUID, or the MAILBOXID of RFC 8474.
 */
#include <stdlib.h>

#include "base/digest.h"
#include "base/mem.h"
#include "imap/list_match.h"
#include "server/migration/migrate/pull_impl.h"

static void ask_id(struct pull *pull);

bool pull_is_top(const struct pull *pull, const struct folder *folder)
{
	return slice_eq(buf_slice(&folder->name), pull->config.top);
}

void pull_omit(struct pull *pull, struct folder *folder, enum omission why)
{
	tree_remove(&pull->listed, &folder->by_raw);
	folder->listed = false;
	folder->subscribed = false;
	folder->omitted = why;
}

bool pull_leaves_out(const struct pull *pull, struct slice name)
{
	const struct folder *folder = pull_folder_find(pull, name);

	return folder && folder->omitted != OMIT_NOTHING;
}

/* ---- folders that are alike ---- */

/* Of folders with one key, the first is the one that clients need most. */
static int order_alike(const void *left, const void *right)
{
	const struct folder *a = *(struct folder *const *)left;
	const struct folder *b = *(struct folder *const *)right;
	bool a_is_root = names_is_root(buf_slice(&a->name));

	if (a->key != b->key)
		return a->key < b->key ? -1 : 1;
	if (a_is_root != names_is_root(buf_slice(&b->name)))
		return a_is_root ? -1 : 1;
	if ((a->special_use != 0) != (b->special_use != 0))
		return a->special_use != 0 ? -1 : 1;
	if (a->subscribed != b->subscribed)
		return a->subscribed ? -1 : 1;
	return slice_cmp(buf_slice(&a->name), buf_slice(&b->name));
}

void pull_each_alike(struct pull *pull, pull_alike_visit *visit)
{
	struct folder **all =
		mem_zalloc(pull->listed.count + 1, sizeof(struct folder *));
	size_t count = 0;

	PULL_FOREACH (pull, folder)
		if (folder->listed && folder->key != 0)
			all[count++] = folder;
	qsort(all, count, sizeof(struct folder *), order_alike);
	for (size_t first = 0, i = 1; i < count; i++) {
		if (all[i]->key == all[first]->key)
			visit(pull, all[first], all[i]);
		else
			first = i;
	}
	mem_free(all);
}

/* ---- second names ---- */

static uint64_t status_key(const struct folder *folder)
{
	const struct folder_state *state = &folder->status;
	const uint32_t values[] = { state->uidvalidity, state->uidnext,
				    state->exists };

	return state->exists > 0 ? xxh3(slice_of(values, sizeof(values))) : 0;
}

static void want_ids(struct pull *pull unused_arg, struct folder *first,
		     struct folder *other)
{
	first->needs_id = true;
	other->needs_id = true;
}

void pull_omit_folders(struct pull *pull)
{
	if (pull->config.late) {
		pull_find_late_mail(pull);
		return;
	}
	PULL_FOREACH (pull, folder) {
		folder->key = status_key(folder);
		folder->needs_id = false;
	}
	if (!pull_is_cyrus(pull))
		pull_each_alike(pull, want_ids);
	PULL_FOREACH (pull, folder)
		folder->key = 0;
	pull->folder = NULL;
	ask_id(pull);
}

static const char *id_item(const struct pull *pull)
{
	return pull_can(pull, "OBJECTID") ? " (MAILBOXID" : " (X-GUID";
}

static void take_id(struct pull *pull, const struct imap_response *response)
{
	struct folder *folder = pull->folder;

	if (!imap_response_is(response, "STATUS"))
		return;
	for (struct slice rest = response->args; rest.len > 0;
	     rest = slice_from(rest, 1)) {
		if (!slice_has_prefix_nocase(rest, slice_str(id_item(pull))))
			continue;
		folder->key = xxh3(rest) ^ status_key(folder);
		folder->needs_id = false;
	}
}

static void omit_link(struct pull *pull, struct folder *first,
		      struct folder *other)
{
	first->subscribed |= other->subscribed;
	first->special_use |= other->special_use;
	buf_set(&other->same_as, buf_slice(&first->shown));
	pull_omit(pull, other, OMIT_LINK);
}

/* One at a time: servers hang up after some commands that they do not know. */
static void ask_id(struct pull *pull)
{
	bool unanswered = pull->folder && pull->folder->needs_id;

	pull->lacks_ids |= unanswered && !pull_can(pull, "SNIPPET=FUZZY");
	do
		pull->folder = pull_folder_after(pull, pull->folder);
	while (pull->folder && (pull->lacks_ids || !pull->folder->needs_id));
	if (pull->folder == NULL) {
		pull_each_alike(pull, omit_link);
		pull_omit_views(pull);
		return;
	}
	pull_command(pull, "STATUS ");
	pull_add_string(pull, buf_slice(&pull->folder->raw));
	buf_add_str(&pull->out, id_item(pull));
	pull_send(pull, ")");
	pull_await(pull, take_id, ask_id);
}

/* ---- --exclude ---- */

bool pull_excludes_name(const struct pull *pull, struct slice name,
			char separator)
{
	struct slice patterns = pull->config.exclude;
	struct arena arena = { 0 };
	bool matches = false;

	while (!matches && patterns.len > 0) {
		const struct imap_pattern *pattern =
			imap_pattern_new(&arena, SLICE_NONE,
					 slice_cut(&patterns, '\n'), separator);

		for (size_t len = 1; !matches && len <= name.len; len++)
			matches = (len == name.len ||
				   name.data[len] == (uint8_t)separator) &&
				  imap_pattern_match(pattern,
						     slice_first(name, len));
	}
	arena_fini(&arena);
	return matches;
}

bool pull_excludes(const struct pull *pull, const struct folder *folder)
{
	return pull_excludes_name(pull, buf_slice(&folder->shown),
				  folder->separator);
}

bool pull_omit_excluded(struct pull *pull)
{
	PULL_FOREACH (pull, folder) {
		if (!folder->listed || !pull_excludes(pull, folder))
			continue;
		if (pull_is_top(pull, folder) || pull->listed.count == 1 ||
		    (pull->config.cyrus &&
		     !names_is_personal(pull->config.top))) {
			pull_fail(pull,
				  "--exclude cannot leave out \"%s\": the "
				  "switch needs this folder",
				  buf_cstr(&folder->shown));
			return false;
		}
		pull_omit(pull, folder, OMIT_EXCLUDED);
	}
	return true;
}

/* ---- the report ---- */

bool pull_describe_omission(const struct folder *folder, struct buf *text)
{
	struct slice other = buf_slice(&folder->same_as);

	if (folder->omitted == OMIT_EXCLUDED && folder->status.exists == 0)
		buf_add_str(text, "left out by --exclude");
	else if (folder->omitted == OMIT_EXCLUDED)
		buf_printf(text, "left out by --exclude, with %u messages",
			   folder->status.exists);
	else if (folder->omitted == OMIT_LINK)
		buf_printf(text, "left out: it is a second name of \"%.*s\"",
			   SLICE_FMT(other));
	else if (folder->omitted == OMIT_VIEW)
		buf_printf(text,
			   "left out: it is a view, and other folders have all "
			   "of its %u messages",
			   folder->status.exists);
	else if (folder->listed && folder->view.misses > 0)
		buf_printf(
			text,
			"it is a view, but %zu of its messages were found in "
			"no other folder; all are copied and count to the "
			"quota, unless you use --exclude",
			folder->view.unique);
	else if (folder->listed && folder->needs_id && other.len > 0)
		buf_printf(text,
			   "it may be a second name of \"%.*s\"; both are "
			   "copied, unless you use --exclude",
			   SLICE_FMT(other));
	return text->len > 0;
}
