/*
 * The pass that reads a view:
 *
 *   NAMESPACE -> LIST, LSUB -> STATUS of doubtful names -> MYRIGHTS, STATUS
 *   -> GETQUOTAROOT -> for each folder: EXAMINE -> UID FETCH -> hidden
 *   namespaces -> hidden folders
 */
#include "base/pack.h"
#include "imap/scan.h"
#include "server/migration/migrate/compare/old_view.h"
#include "server/migration/migrate/pull_impl.h"

#define STATUS_ITEMS " (MESSAGES UNSEEN UIDVALIDITY)"
#define WINDOW 100 /* folders whose commands are sent together */

static void list_folders(struct pull *pull);
static void folders_listed(struct pull *pull);
static void try_listed(struct pull *pull);
static void name_folders(struct pull *pull);
static void try_guess(struct pull *pull);
static void ask_rights(struct pull *pull);
static void name_guesses(struct pull *pull);
static void ask_quotas(struct pull *pull);
static void examine_next(struct pull *pull);

void old_view_read(struct old_view *view, struct pull *pull)
{
	pull->old_view = view;
	view->cyrus = pull_is_cyrus(pull);
	view->dovecot = pull_is_dovecot(pull);
	view->has_acl = pull_can(pull, "ACL");
	pull_greet(pull, view->source.user, list_folders);
}

static bool is_in_tree(const struct pull *pull, struct slice name)
{
	return slice_eq(names_root(name), pull->config.top);
}

static struct imap_scan scan_args(struct pull *pull,
				  const struct imap_response *response)
{
	return (struct imap_scan){
		.arena = &pull->reader.arena,
		.pos = response->args.data,
		.end = response->args.data + response->args.len,
	};
}

static void ask(struct pull *pull, const char *command,
		const struct old_folder *folder, const char *last_words)
{
	pull_command(pull, command);
	pull_add_string(pull, folder->raw.text);
	pull_send(pull, last_words);
}

/* ---- LIST and LSUB ---- */

static void add_as_prefix(const struct imap_listed *listed, struct buf *out)
{
	uint8_t separator =
		listed->separator ? (uint8_t)listed->separator : '/';
	struct slice raw = listed->mailbox.raw;

	(void)slice_cut_end(&raw, separator);
	buf_printf(out, "%.*s%c", SLICE_FMT(raw), separator);
	buf_add_octet(out, 0);
}

/* With shared/%%n/, an owner in another domain may have the user's name. */
static bool is_of_namesake(const struct old_view *view, struct slice raw,
			   struct slice name)
{
	for (size_t i = 0; i < view->source.space_count; i++) {
		const struct imap_space *space = &view->source.spaces[i];

		if (space->kind == IMAP_SPACE_OTHERS &&
		    space->prefix.raw.len > 0 &&
		    slice_has_prefix(raw, space->prefix.raw))
			return names_is_owner(name, view->source.user);
	}
	return false;
}

static void take_placeholder(struct pull *pull,
			     const struct imap_listed *listed)
{
	struct old_view *view = pull->old_view;
	struct buf name = { 0 };
	bool altered;
	bool in_tree =
		pull_map_name(pull, listed, &name, &altered) &&
		names_check(buf_slice(&name)) == ERR_NONE &&
		is_in_tree(pull, buf_slice(&name)) &&
		!is_of_namesake(view, listed->mailbox.raw, buf_slice(&name));

	if (view->only_tree && !in_tree) {
		/* It belongs to another migration. */
	} else if (++view->placeholder_count > OLD_VIEW_FOLDERS_MAX) {
		pull_fail(pull, "the user sees more than %d folders",
			  OLD_VIEW_FOLDERS_MAX);
	} else if (in_tree) {
		add_as_prefix(listed, &view->levels);
		buf_add_slice(&view->placeholders, buf_slice(&name));
		buf_add_octet(&view->placeholders, 0);
	} else {
		add_as_prefix(listed, &view->levels);
		add_as_prefix(listed, &view->shared_placeholders);
	}
	buf_fini(&name);
}

static void take_listed(struct pull *pull, const struct imap_response *response)
{
	struct old_view *view = pull->old_view;
	bool subscribed = imap_response_is(response, "LSUB");
	struct imap_listed listed;
	struct buf name = { 0 };
	bool altered = false;

	if (!subscribed && !imap_response_is(response, "LIST"))
		return;
	if (!imap_response_list(response, &pull->reader.arena, false,
				&listed)) {
		pull_malformed(pull, response);
		return;
	}
	if (listed.attrs & (IMAP_ATTR_NOSELECT | IMAP_ATTR_NONEXISTENT)) {
		if (!subscribed)
			take_placeholder(pull, &listed);
		return;
	}
	if (!pull_map_name(pull, &listed, &name, &altered) ||
	    names_check(buf_slice(&name)))
		buf_clear(&name);
	if (view->by_raw.count >= OLD_VIEW_FOLDERS_MAX) {
		pull_fail(pull, "the user sees more than %d folders",
			  OLD_VIEW_FOLDERS_MAX);
	} else if (pull_leaves_out(pull, buf_slice(&name))) {
		/* It is not expected here. */
	} else if (!view->only_tree ||
		   (name.len > 0 && is_in_tree(pull, buf_slice(&name)))) {
		struct old_folder *folder =
			old_view_get_raw(view, &listed.mailbox);

		if (!folder->listed && !folder->subscribed)
			folder->name.text =
				arena_slice(&view->arena, buf_slice(&name));
		folder->altered = altered;
		folder->listed |= !subscribed;
		folder->subscribed |= subscribed;
		folder->special_use |= (uint8_t)listed.special_use;
	}
	buf_fini(&name);
}

static void keep_namespaces(struct old_view *view,
			    const struct source_view *source)
{
	struct imap_space *spaces = arena_zalloc(
		&view->arena, source->space_count + 1, sizeof(*spaces));

	for (size_t i = 0; i < source->space_count; i++) {
		struct imap_mailbox *prefix = &spaces[i].prefix;

		spaces[i] = source->spaces[i];
		prefix->raw = arena_slice(&view->arena, prefix->raw);
		prefix->name = arena_slice(&view->arena, prefix->name);
	}
	view->source.cyrus = source->cyrus;
	view->source.spaces = spaces;
	view->source.space_count = source->space_count;
}

/*
 * "*" leaves out the namespaces that Dovecot has with `list = no`. Its first
 * LIST of other users' folders may lack names that every later one shows: see
 * try_listed.
 */
static void list_folders(struct pull *pull)
{
	struct old_view *view = pull->old_view;
	struct slice top = pull->config.top;
	bool all = !view->only_tree || names_is_owner(top, view->source.user);
	enum imap_space_kind kind =
		names_is_personal(top) ? IMAP_SPACE_OTHERS : IMAP_SPACE_SHARED;

	if (pull->refused) {
		pull_fail(pull, "the server refused NAMESPACE: %s",
			  buf_cstr(&pull->text));
		return;
	}
	keep_namespaces(view, &pull->view);
	if (all) {
		pull_send_list(pull, SLICE_NONE, SLICE_NONE, "*");
		pull_send_lsub(pull);
	}
	for (size_t i = 0; i < view->source.space_count; i++) {
		const struct imap_space *space = &view->source.spaces[i];

		if (!view->only_tree && view->dovecot &&
		    space->kind == IMAP_SPACE_OTHERS)
			pull_send_list(pull, space->prefix.raw, SLICE_NONE,
				       "*");
		if (all ? space->prefix.raw.len > 0 && !view->cyrus
			: space->kind == kind)
			pull_send_list(pull, space->prefix.raw, SLICE_NONE,
				       "*");
	}
	pull_await(pull, take_listed, folders_listed);
}

static void folders_listed(struct pull *pull)
{
	struct old_view *view = pull->old_view;

	if (pull->refused) {
		pull_fail(pull, "the server refused LIST or LSUB: %s",
			  buf_cstr(&pull->text));
		return;
	}
	if (view->dovecot)
		view->next = old_folder_by_raw(tree_first(&view->by_raw));
	try_listed(pull);
}

bool old_view_may_be_phantom(const struct old_view *view,
			     const struct old_folder *folder)
{
	bool has_domain =
		slice_find(view->source.user, '@') < view->source.user.len;
	struct slice raw = folder->raw.text;

	for (size_t i = 0; i < view->source.space_count; i++) {
		const struct imap_space *space = &view->source.spaces[i];
		struct slice rest = slice_from(raw, space->prefix.raw.len);
		struct slice owner =
			slice_cut(&rest, (uint8_t)space->separator);

		if (space->kind == IMAP_SPACE_OTHERS &&
		    space->prefix.raw.len > 0 &&
		    slice_has_prefix(raw, space->prefix.raw))
			return names_is_root(folder->name.text) ||
			       (has_domain &&
				slice_find(owner, '@') == owner.len);
	}
	return false;
}

static void listed_tried(struct pull *pull)
{
	struct old_view *view = pull->old_view;
	struct old_folder *folder = view->current;

	folder->phantom =
		names_is_owner(folder->name.text, view->source.user) ||
		slice_has_prefix(buf_slice(&pull->text),
				 SLICE_LIT(DOVECOT_NO_MAILBOX));
	folder->listed = !folder->phantom;
	try_listed(pull);
}

/*
 * Dovecot may list an INBOX for an owner who does not exist, and then crashes
 * on MYRIGHTS. A stale subscription causes that. So does the prefix
 * shared/%%n/, which takes an owner of another domain for a namesake in the
 * user's own.
 */
static void try_listed(struct pull *pull)
{
	struct old_view *view = pull->old_view;

	while (view->next) {
		struct old_folder *folder = view->next;

		view->next = old_folder_by_raw(tree_next(&folder->raw.node));
		if (folder->listed && folder->name.text.len > 0 &&
		    old_view_may_be_phantom(view, folder)) {
			view->current = folder;
			ask(pull, "STATUS ", folder, " (UIDVALIDITY)");
			pull_await(pull, NULL, listed_tried);
			return;
		}
	}
	name_folders(pull);
}

/* As the survey does. Dovecot has two names for another user's INBOX. */
static void index_by_name(struct old_view *view, struct old_folder *folder)
{
	struct slice seed = folder->raw.text;
	struct buf name = { 0 };

	buf_add_slice(&name, folder->name.text);
	while (tree_insert(&view->by_name, &folder->name.node) &&
	       !names_is_root(folder->name.text)) {
		source_name_make_unique(&name, seed);
		seed = arena_slice(&view->arena, buf_slice(&name));
		folder->name.text = seed;
		folder->altered = true;
	}
	buf_fini(&name);
}

static void index_listed(struct old_view *view, bool altered)
{
	TREE_FOREACH (&view->by_raw, it) {
		struct old_folder *folder = old_folder_by_raw(it);

		if (folder->listed && folder->name.text.len > 0 &&
		    folder->altered == altered &&
		    old_view_find(view, folder->name.text) != folder)
			index_by_name(view, folder);
	}
}

static void name_folders(struct pull *pull)
{
	struct old_view *view = pull->old_view;

	index_listed(view, false);
	index_listed(view, true);
	for (struct slice rest = buf_slice(&view->expected); rest.len > 0;) {
		struct slice name = slice_cut(&rest, 0);

		if (!old_view_find(view, name))
			old_view_guess(view, name);
	}
	view->next = old_folder_by_raw(tree_first(&view->by_raw));
	try_guess(pull);
}

/* ---- MYRIGHTS and STATUS ---- */

static void take_rights(struct pull *pull, const struct imap_response *response)
{
	struct imap_scan scan = scan_args(pull, response);
	struct imap_mailbox mailbox;
	struct old_folder *folder;
	struct slice letters = SLICE_NONE;

	if (!imap_scan_mailbox(&scan, &mailbox) ||
	    (imap_scan_try(&scan, ' ') && !imap_scan_at_end(&scan) &&
	     !imap_scan_astring(&scan, &letters))) {
		pull_malformed(pull, response);
		return;
	}
	folder = old_view_find_raw(pull->old_view, &mailbox);
	if (!folder)
		return;
	folder->has_rights = true;
	folder->rights =
		source_acl_rights(letters, pull_has_rfc4314_rights(pull));
}

void old_view_take_state(struct pull *pull,
			 const struct imap_response *response)
{
	struct imap_status_line values;
	struct imap_mailbox mailbox;
	struct old_folder *folder;

	if (imap_response_is(response, "MYRIGHTS") && response->args.len > 0)
		take_rights(pull, response);
	if (!imap_response_is(response, "STATUS") ||
	    !imap_response_status(response, &pull->reader.arena, false,
				  &mailbox, &values))
		return;
	folder = old_view_find_raw(pull->old_view, &mailbox);
	if (!folder)
		return;
	folder->uidvalidity = values.uidvalidity;
	folder->exists = values.messages;
	folder->unseen = values.unseen;
}

static void guess_tried(struct pull *pull)
{
	struct old_view *view = pull->old_view;
	struct old_owner *owner = view->current->guessed;

	owner->exists = !pull->refused ||
			slice_has_prefix(buf_slice(&pull->text),
					 SLICE_LIT("Permission denied"));
	view->spells_owners_in_full |= owner->exists && owner->in_full;
	try_guess(pull);
}

/*
 * Dovecot 2.3 crashes on MYRIGHTS if the owner does not exist, so STATUS must
 * find the owner first. Each miss is an error in its log, so the usual spelling
 * is tried before the others.
 */
static void try_guess(struct pull *pull)
{
	struct old_view *view = pull->old_view;

	while (view->dovecot && view->next) {
		const struct old_owner *owner = view->next->guessed;
		bool wanted = owner && !owner->exists &&
			      owner->in_full != view->tries_short_owners;

		view->current = view->next;
		view->next =
			old_folder_by_raw(tree_next(&view->next->raw.node));
		if (wanted) {
			ask(pull, "STATUS ", view->current, STATUS_ITEMS);
			pull_await(pull, NULL, guess_tried);
			return;
		}
	}
	view->next = old_folder_by_raw(tree_first(&view->by_raw));
	view->tries_short_owners =
		!view->tries_short_owners && !view->spells_owners_in_full;
	pull_await(pull, NULL,
		   view->tries_short_owners ? try_guess : ask_rights);
}

/* Only in Dovecot can an owner have other rights than GETACL shows. */
static void ask_rights(struct pull *pull)
{
	struct old_view *view = pull->old_view;

	for (; view->next && pull->pending < WINDOW;
	     view->next = old_folder_by_raw(tree_next(&view->next->raw.node))) {
		const struct old_folder *folder = view->next;
		struct slice name = folder->name.text;
		bool own =
			name.len > 0 && names_is_owner(name, view->source.user);

		if (name.len == 0 ||
		    (folder->guessed ? view->dovecot && !folder->guessed->exists
				     : !folder->listed))
			continue;
		if (view->has_acl &&
		    (!own || view->dovecot || view->with_messages))
			ask(pull, "MYRIGHTS ", folder, "");
		if (folder->guessed || (!own && is_in_tree(pull, name)))
			ask(pull, "STATUS ", folder, STATUS_ITEMS);
	}
	pull_await(pull, old_view_take_state,
		   view->next ? ask_rights : name_guesses);
}

/*
 * Dovecot may answer MYRIGHTS for a mailbox that does not exist, and STATUS for
 * one that the user cannot read.
 */
static void name_guesses(struct pull *pull)
{
	struct old_view *view = pull->old_view;

	TREE_FOREACH (&view->by_raw, it) {
		struct old_folder *folder = old_folder_by_raw(it);

		if (view->dovecot && view->has_acl &&
		    !(folder->rights & RIGHT_READ) &&
		    (folder->guessed || folder->has_rights))
			folder->uidvalidity = 0;
		if (folder->guessed &&
		    (folder->uidvalidity != 0 ||
		     (folder->rights != 0 && !(folder->rights & RIGHT_READ))))
			(void)tree_insert(&view->by_name, &folder->name.node);
	}
	if (view->with_quota && pull_can(pull, "QUOTA"))
		view->next = old_folder_by_name(tree_first(&view->by_name));
	ask_quotas(pull);
}

/* ---- GETQUOTAROOT ---- */

/* Old versions of Cyrus write -1 for no limit. */
static uint64_t amount_of(struct slice digits, uint64_t unit)
{
	uint64_t number;

	return slice_to_u64(digits, QUOTA_MAX / unit, &number)
		       ? number * unit
		       : QUOTA_UNLIMITED;
}

static bool scan_quota(struct imap_scan *scan, struct old_quota *quota)
{
	struct slice resource;
	struct slice limit;
	struct slice used;

	if (!imap_scan_astring(scan, &quota->root))
		return false;
	if (imap_scan_at_end(scan)) /* Courier, without a limit */
		return true;
	if (!imap_scan_sp(scan) || !imap_scan_try(scan, '('))
		return false;
	for (bool first = true; !imap_scan_try(scan, ')'); first = false) {
		if (!imap_scan_gap(scan, first) ||
		    !imap_scan_atom(scan, &resource) || !imap_scan_sp(scan) ||
		    !imap_scan_atom(scan, &used) || !imap_scan_sp(scan) ||
		    !imap_scan_atom(scan, &limit))
			return false;
		if (slice_eq_nocase(resource, SLICE_LIT("STORAGE"))) {
			quota->limits.bytes = amount_of(limit, 1024);
		} else if (slice_eq_nocase(resource, SLICE_LIT("MESSAGE"))) {
			quota->limits.messages = amount_of(limit, 1);
		}
	}
	return true;
}

static void add_quota(struct pull *pull, struct old_quota quota)
{
	struct old_view *view = pull->old_view;
	struct old_quota **link = &view->quotas;
	size_t count = 0;

	for (; *link; link = &(*link)->next, count++) {
		if (slice_eq((*link)->root, quota.root))
			return;
	}
	if (count == OLD_VIEW_QUOTAS_MAX) {
		pull_fail(pull, "there are more than %d quota roots",
			  OLD_VIEW_QUOTAS_MAX);
		return;
	}
	quota.root = arena_slice(&view->arena, quota.root);
	*link = ARENA_NEW(&view->arena, struct old_quota);
	**link = quota;
}

static void take_quota(struct pull *pull, const struct imap_response *response)
{
	struct old_quota quota = {
		.folder = pull->old_view->current,
		.limits = { QUOTA_UNLIMITED, QUOTA_UNLIMITED },
	};
	struct imap_scan scan;

	if (!imap_response_is(response, "QUOTA") || response->args.len == 0)
		return;
	scan = scan_args(pull, response);
	if (scan_quota(&scan, &quota))
		add_quota(pull, quota);
	else
		pull_malformed(pull, response);
}

/* Only Cyrus has a quota root for a single folder. */
static void quota_answered(struct pull *pull)
{
	struct old_view *view = pull->old_view;

	if (!view->has_quota && !view->quota_refused) {
		view->has_quota = !pull->refused;
		view->quota_refused = pull->refused;
	}
	if (!view->cyrus)
		view->next = NULL;
	ask_quotas(pull);
}

static void advance(struct old_view *view)
{
	view->current = view->next;
	view->next = old_folder_by_name(tree_next(&view->next->name.node));
}

static void ask_quotas(struct pull *pull)
{
	struct old_view *view = pull->old_view;

	while (view->next) {
		advance(view);
		if (is_in_tree(pull, view->current->name.text)) {
			ask(pull, "GETQUOTAROOT ", view->current, "");
			pull_await(pull, take_quota, quota_answered);
			return;
		}
	}
	if (view->with_messages)
		view->next = old_folder_by_name(tree_first(&view->by_name));
	examine_next(pull);
}

/* ---- messages ---- */

static void take_message(struct pull *pull,
			 const struct imap_response *response)
{
	const uint32_t needed = IMAP_FETCHED_UID | IMAP_FETCHED_SIZE;
	struct old_view *view = pull->old_view;
	struct buf *out = &view->current->messages;
	struct imap_fetched fetched;

	if (!imap_response_is(response, "FETCH"))
		return;
	if (!imap_response_fetch(response, &pull->reader.arena, &fetched)) {
		pull_malformed(pull, response);
		return;
	}
	if ((fetched.items & needed) != needed || fetched.uid == 0)
		return;
	if (++view->message_count > PULL_MESSAGES_MAX) {
		pull_fail(pull, "the user sees more than %d messages",
			  PULL_MESSAGES_MAX);
		return;
	}
	pack_u32(out, fetched.uid);
	pack_u64(out, fetched.items & IMAP_FETCHED_DATE
			      ? (uint64_t)fetched.date_unix_s
			      : 0);
	pack_u64(out, fetched.size);
	pack_u8(out, (fetched.flags.flags & IMAP_FLAG_SEEN) != 0);
}

static void fetched_all(struct pull *pull)
{
	struct old_folder *folder = pull->old_view->current;

	folder->unreadable =
		pull->refused ||
		folder->messages.len / OLD_MESSAGE_BYTES < folder->exists;
	examine_next(pull);
}

static void examined(struct pull *pull)
{
	struct old_folder *folder = pull->old_view->current;

	folder->uidvalidity = pull->examined.uidvalidity;
	folder->exists = pull->examined.exists;
	if (pull->refused || folder->exists == 0) {
		fetched_all(pull);
		return;
	}
	pull_command(pull, "UID FETCH 1:* (FLAGS INTERNALDATE RFC822.SIZE)");
	pull_send(pull, "");
	pull_await(pull, take_message, fetched_all);
}

static void examine_next(struct pull *pull)
{
	struct old_view *view = pull->old_view;

	while (view->next) {
		advance(view);
		if (!view->current->has_rights ||
		    view->current->rights & RIGHT_READ ||
		    is_in_tree(pull, view->current->name.text)) {
			pull_examine(pull, view->current->raw.text, examined);
			return;
		}
	}
	old_view_find_hidden(pull);
}
