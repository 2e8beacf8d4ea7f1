/*
 * The start of a pass: which folders there are, and their state.
 *
 *   NAMESPACE, ENABLE -> leave the mailbox -> LIST of Cyrus's collections ->
 *   LIST -> LSUB -> STATUS, GETACL
 */
#include <stdlib.h>

#include "base/compare.h"
#include "base/mem.h"
#include "base/text/ascii.h"
#include "cluster/directory/accounts/user_lookup.h"
#include "proxy/backend_view.h"
#include "server/migration/migrate/compare/courier_acl.h"
#include "server/migration/migrate/compare/dovecot_acl.h"
#include "server/migration/migrate/pull_impl.h"

#define SPACES_MAX 64
#define COLLECTION_NAMES_MAX 65536 /* bytes of those that are reported */
#define WINDOW 100 /* folders whose commands are sent together */

/* A folder whose name cannot be kept. Those that can have the first choice. */
struct altered {
	struct list link;
	struct imap_listed listed;
	struct slice name;
};

static void leave_mailbox(struct pull *pull);
static void list_collections(struct pull *pull);
static void list_folders(struct pull *pull);
static void list_subscriptions(struct pull *pull);
static void begin_status(struct pull *pull);
static void ask_status(struct pull *pull);

/* ---- once for each connection ---- */

static void take_greeting(struct pull *pull,
			  const struct imap_response *response)
{
	const struct imap_space *sent;
	struct imap_space *spaces;
	size_t count;

	if (imap_response_is(response, "ENABLED"))
		pull->qresync |= imap_words_have(response->args, "QRESYNC");
	if (!imap_response_is(response, "NAMESPACE"))
		return;
	if (!imap_response_namespace(response, &pull->reader.arena, false,
				     &sent, &count) ||
	    count > SPACES_MAX) {
		pull_malformed(pull, response);
		return;
	}
	arena_clear(&pull->spaces);
	spaces = arena_zalloc(&pull->spaces, count + 1, sizeof(*spaces));
	for (size_t i = 0; i < count; i++) {
		struct imap_mailbox *prefix = &spaces[i].prefix;

		spaces[i] = sent[i];
		prefix->raw = arena_slice(&pull->spaces, prefix->raw);
		prefix->name = arena_slice(&pull->spaces, prefix->name);
	}
	pull->view.spaces = spaces;
	pull->view.space_count = count;
}

void pull_greet(struct pull *pull, struct slice user, pull_step *next)
{
	static const struct imap_space only = { .kind = IMAP_SPACE_PERSONAL };

	if (!pull->greeted) {
		pull->view = (struct source_view){
			.cyrus = pull->config.cyrus,
			.domain_level =
				namespace_has_domain_level(&pull->config.view),
			.spaces = &only,
			.space_count = 1,
		};
		if (pull_can(pull, "NAMESPACE")) {
			pull_command(pull, "NAMESPACE");
			pull_send(pull, "");
		}
		if (pull_can(pull, "QRESYNC")) {
			pull_command(pull, "ENABLE QRESYNC");
			pull_send(pull, "");
		}
	}
	pull->greeted = true;
	pull->view.user = user;
	pull_await(pull, take_greeting, next);
}

/* ---- the pass ---- */

static struct folder *folder_of(struct tree_node *by_raw)
{
	return by_raw ? TREE_ENTRY(by_raw, struct folder, by_raw) : NULL;
}

static struct slice raw_of(const struct imap_mailbox *mailbox)
{
	return slice_eq(mailbox->name, SLICE_LIT("INBOX")) ? mailbox->name
							   : mailbox->raw;
}

static struct folder *find_listed(const struct pull *pull,
				  const struct imap_mailbox *mailbox)
{
	struct buf key = { 0 };
	struct folder *folder;

	buf_add_slice(&key, raw_of(mailbox));
	folder = folder_of(tree_find(&pull->listed, &key));
	buf_fini(&key);
	return folder;
}

void pull_begin_pass(struct pull *pull)
{
	struct slice user = pull->config.user;
	struct slice domain = names_domain(pull->config.top);

	pull->counts.changes = 0;
	pull->counts.retries = 0;
	pull->counts.listed = 0;
	pull->counts.checked = 0;
	arena_clear(&pull->arena);
	list_init(&pull->altered);
	pull->altered_count = 0;
	tree_init(&pull->listed, compare_bufs,
		  TREE_KEY(struct folder, by_raw, raw));
	for (struct folder *folder = pull_folder_after(pull, NULL); folder;
	     folder = pull_folder_after(pull, folder)) {
		folder->listed = false;
		folder->omitted = OMIT_NOTHING;
		folder->subscribed = false;
		folder->has_twin = false;
		folder->has_acl = false;
		folder->special_use = 0;
		folder->status = (struct folder_state){ 0 };
		source_acl_fini(&folder->acl);
	}
	/* Of the user's name only the domain matters for a shared tree. */
	if (!names_is_personal(pull->config.top))
		user = slice_str(arena_printf(&pull->arena, "x%s%.*s",
					      domain.len > 0 ? "@" : "",
					      SLICE_FMT(domain)));
	pull_greet(pull, user, leave_mailbox);
}

/* STATUS of the selected mailbox may be stale. After EXAMINE, CLOSE is safe. */
static void leave_mailbox(struct pull *pull)
{
	if (pull->refused) {
		pull_fail(pull, "the server refused NAMESPACE or ENABLE: %s",
			  buf_cstr(&pull->text));
		return;
	}
	if (pull->selected) {
		pull_command(pull,
			     pull_can(pull, "UNSELECT") ? "UNSELECT" : "CLOSE");
		pull_send(pull, "");
	}
	pull->selected = false;
	pull_await(pull, NULL, list_collections);
}

/* ---- calendars and address books, which are only reported ---- */

static void take_collection(struct pull *pull,
			    const struct imap_response *response)
{
	struct imap_listed listed;
	struct buf name = { 0 };
	bool altered;

	if (imap_response_is(response, "LIST") &&
	    imap_response_list(response, &pull->reader.arena, false, &listed) &&
	    source_name_map(&pull->view, &listed, &name, &altered) &&
	    source_name_dav(buf_slice(&name)) == SOURCE_DAV_COLLECTION &&
	    pull->collections.len < COLLECTION_NAMES_MAX) {
		buf_add_slice(&pull->collections, buf_slice(&name));
		buf_add_octet(&pull->collections, 0);
	}
	buf_fini(&name);
}

/*
 * Cyrus lists them only on request, which an old version refuses. In a murder,
 * MUPDATE has their names.
 */
static void list_collections(struct pull *pull)
{
	bool wanted = !pull->config.cyrus && pull_is_cyrus(pull) &&
		      names_is_personal(pull->config.top);

	buf_clear(&pull->collections);
	for (size_t i = 0; wanted && i < pull->view.space_count; i++) {
		const struct imap_space *space = &pull->view.spaces[i];

		if (space->kind != IMAP_SPACE_PERSONAL)
			continue;
		pull_command(pull, "LIST (VENDOR.CMU-DAV) \"\" ");
		pull_add_string(pull, slice_str(arena_printf(
					      &pull->arena, "%.*s#*",
					      SLICE_FMT(space->prefix.raw))));
		pull_send(pull, "");
	}
	pull_await(pull, take_collection, list_folders);
}

/* ---- LIST ---- */

static bool has_room_for_folder(struct pull *pull)
{
	/* Renamed folders are in the table twice until the pass drops them. */
	if (pull->listed.count + pull->altered_count < DIRECTORY_STAGED_MAX &&
	    pull->folders.count < (size_t)3 * DIRECTORY_STAGED_MAX)
		return true;
	pull_fail(pull, "there are more than %d folders and subscriptions",
		  DIRECTORY_STAGED_MAX);
	return false;
}

static void add_listed(struct pull *pull, const struct imap_listed *listed,
		       struct slice name, bool altered)
{
	const struct imap_mailbox *mailbox = &listed->mailbox;
	struct folder *folder = pull_folder_get(pull, name);

	if (!slice_eq(buf_slice(&folder->raw), raw_of(mailbox))) {
		pull_folder_forget_messages(pull, folder);
		buf_set(&folder->raw, raw_of(mailbox));
		buf_set(&folder->shown,
			mailbox->valid ? mailbox->name : mailbox->raw);
	}
	folder->listed = true;
	folder->altered = altered;
	folder->separator = listed->separator;
	folder->special_use = (uint8_t)listed->special_use;
	(void)tree_insert(&pull->listed, &folder->by_raw);
}

static void defer_altered(struct pull *pull, const struct imap_listed *listed,
			  struct slice name)
{
	struct altered *altered = ARENA_NEW(&pull->arena, struct altered);
	struct imap_mailbox *mailbox = &altered->listed.mailbox;

	altered->listed = *listed;
	mailbox->raw = arena_slice(&pull->arena, mailbox->raw);
	mailbox->name = arena_slice(&pull->arena, mailbox->name);
	altered->name = arena_slice(&pull->arena, name);
	list_append(&pull->altered, &altered->link);
	pull->altered_count++;
}

static bool is_in_tree(const struct pull *pull, struct slice name)
{
	return slice_eq(name, pull->config.top) ||
	       names_is_below(name, pull->config.top);
}

static bool cut_domain(struct slice *name, struct slice domain)
{
	if (name->len <= domain.len ||
	    !slice_eq_nocase(slice_from(*name, name->len - domain.len), domain))
		return false;
	name->len -= domain.len;
	return slice_cut_end(name, '@');
}

/*
 * Cyrus shows its administrators `example.org!news.old` as
 * "news/old@example.org", beside "news/old" of the default domain. In the
 * default domain an '@' may also be part of a name, which only MUPDATE can
 * tell.
 */
static bool map_listed(struct pull *pull, const struct imap_listed *listed,
		       struct buf *name, bool *altered_r)
{
	struct slice domain = names_domain(pull->config.top);
	struct imap_listed local = *listed;
	struct buf acl = { 0 };
	bool ok;

	if (pull->config.all_domains && domain.len > 0 &&
	    !(cut_domain(&local.mailbox.raw, domain) &&
	      (!local.mailbox.valid ||
	       cut_domain(&local.mailbox.name, domain))))
		return false;
	ok = source_name_map(&pull->view, &local, name, altered_r);
	if (ok && pull->config.all_domains && domain.len == 0 &&
	    slice_find(local.mailbox.raw, '@') < local.mailbox.raw.len)
		ok = pull->port->known_acl(pull->port, buf_slice(name), &acl);
	buf_fini(&acl);
	return ok;
}

static void take_list(struct pull *pull, const struct imap_response *response)
{
	struct imap_listed listed;
	struct buf name = { 0 };
	bool altered;

	if (!imap_response_is(response, "LIST"))
		return;
	if (!imap_response_list(response, &pull->reader.arena, false,
				&listed)) {
		pull_malformed(pull, response);
		return;
	}
	if (listed.attrs & (IMAP_ATTR_NOSELECT | IMAP_ATTR_NONEXISTENT) ||
	    find_listed(pull, &listed.mailbox))
		return;
	if (map_listed(pull, &listed, &name, &altered) &&
	    is_in_tree(pull, buf_slice(&name)) && has_room_for_folder(pull)) {
		if (altered || pull_has_folder(pull, buf_slice(&name)))
			defer_altered(pull, &listed, buf_slice(&name));
		else
			add_listed(pull, &listed, buf_slice(&name), false);
	}
	buf_fini(&name);
}

static void name_altered(struct pull *pull)
{
	struct buf name = { 0 };

	LIST_FOREACH (&pull->altered, it) {
		const struct altered *altered =
			LIST_ENTRY(it, struct altered, link);

		if (find_listed(pull, &altered->listed.mailbox))
			continue;
		buf_set(&name, altered->name);
		for (struct slice seed = altered->listed.mailbox.raw;
		     pull_has_folder(pull, buf_slice(&name));
		     seed = arena_slice(&pull->arena, buf_slice(&name)))
			source_name_make_unique(&name, seed);
		add_listed(pull, &altered->listed, buf_slice(&name), true);
	}
	pull->altered_count = 0;
	buf_fini(&name);
}

void pull_send_list(struct pull *pull, struct slice prefix, struct slice more,
		    const char *wildcard)
{
	struct buf pattern = { 0 };
	bool uses = pull_can(pull, "SPECIAL-USE") &&
		    pull_can(pull, "LIST-EXTENDED");

	buf_add_slice(&pattern, prefix);
	buf_add_slice(&pattern, more);
	buf_add_str(&pattern, wildcard);
	pull_command(pull, "LIST \"\" ");
	pull_add_string(pull, buf_slice(&pattern));
	pull_send(pull, uses ? " RETURN (SPECIAL-USE)" : "");
	buf_fini(&pattern);
}

/* The start of a name that every server spells the same way. */
static struct slice plain_start(struct slice name)
{
	return ascii_cut(&name, ascii_is_alnum);
}

/*
 * Without a wildcard, Dovecot 2.3 also searches a hidden namespace with the
 * prefix "". That can drop INBOX from dovecot-acl-list, and so from the folder
 * lists of those who share it.
 */
static void list_inbox(struct pull *pull)
{
	bool has_prefix = pull->view.spaces[0].prefix.raw.len > 0;

	pull_send_list(pull, SLICE_LIT("INBOX"), SLICE_NONE,
		       has_prefix && pull_is_dovecot(pull) ? "%" : "");
}

/* Narrow patterns: an administrator's "*" would list every user's folders. */
static void list_folders(struct pull *pull)
{
	struct slice top = pull->config.top;
	bool personal = names_is_personal(top);

	if (personal)
		list_inbox(pull);
	for (size_t i = 0; i < pull->view.space_count; i++) {
		const struct imap_space *space = &pull->view.spaces[i];

		if (personal && space->kind == IMAP_SPACE_PERSONAL)
			pull_send_list(pull, space->prefix.raw, SLICE_NONE,
				       "*");
		else if (!personal && space->kind == IMAP_SPACE_SHARED)
			pull_send_list(pull, space->prefix.raw,
				       plain_start(names_local(top)), "*");
	}
	pull_await(pull, take_list, list_subscriptions);
}

/* ---- LSUB ---- */

static void take_lsub(struct pull *pull, const struct imap_response *response)
{
	struct imap_listed listed;
	struct buf name = { 0 };
	struct folder *folder;
	bool altered;

	if (!imap_response_is(response, "LSUB"))
		return;
	if (!imap_response_list(response, &pull->reader.arena, false,
				&listed)) {
		pull_malformed(pull, response);
		return;
	}
	folder = find_listed(pull, &listed.mailbox);
	/* \Noselect marks a parent that is not subscribed itself. */
	if (folder == NULL && !(listed.attrs & IMAP_ATTR_NOSELECT) &&
	    pull_map_name(pull, &listed, &name, &altered) &&
	    names_check(buf_slice(&name)) == ERR_NONE &&
	    has_room_for_folder(pull))
		folder = pull_folder_get(pull, buf_slice(&name));
	if (folder && !(listed.attrs & IMAP_ATTR_NOSELECT))
		folder->subscribed = true;
	buf_fini(&name);
}

/* "*" leaves out the namespaces that Dovecot has with `list = no`. */
void pull_send_lsub(struct pull *pull)
{
	pull_command(pull, "LSUB \"\" \"*\"");
	pull_send(pull, "");
	for (size_t i = 0; pull_is_dovecot(pull) && i < pull->view.space_count;
	     i++) {
		struct slice prefix = pull->view.spaces[i].prefix.raw;

		if (prefix.len == 0)
			continue;
		pull_command(pull, "LSUB \"\" ");
		pull_add_string(pull,
				slice_str(arena_printf(&pull->arena, "%.*s*",
						       SLICE_FMT(prefix))));
		pull_send(pull, "");
	}
}

static void list_subscriptions(struct pull *pull)
{
	bool personal = names_is_personal(pull->config.top);

	if (pull->refused) {
		pull_fail(pull, "the server refused LIST: %s",
			  buf_cstr(&pull->text));
		return;
	}
	name_altered(pull);
	if (pull->config.only_surveys &&
	    !pull_has_folder(pull, pull->config.top)) {
		pull_end_pass(pull);
		return;
	}
	if (personal && !pull_has_folder(pull, pull->config.top)) {
		pull_fail(pull, "the server lists no INBOX; the proxy user "
				"must have the rights of the user (in Dovecot, "
				"set acl_user)");
		return;
	}
	if (tree_empty(&pull->listed)) {
		pull_fail(pull, "the server lists no such shared folder; "
				"--user names a user who can read it");
		return;
	}
	if (personal)
		pull_send_lsub(pull);
	pull_await(pull, take_lsub, begin_status);
}

/* ---- STATUS and GETACL ---- */

static void take_status(struct pull *pull, const struct imap_response *response)
{
	struct imap_status_line values;
	struct imap_mailbox mailbox;
	struct folder *folder;

	/* Without its status a folder is examined, so nothing depends on it. */
	if (!imap_response_status(response, &pull->reader.arena, false,
				  &mailbox, &values))
		return;
	folder = find_listed(pull, &mailbox);
	if (folder == NULL || values.messages > UINT32_MAX)
		return;
	folder->status = (struct folder_state){
		.uidvalidity = values.uidvalidity,
		.uidnext = values.uidnext,
		.exists = (uint32_t)values.messages,
		.modseq = values.highestmodseq,
	};
}

bool pull_has_rfc4314_rights(const struct pull *pull)
{
	for (struct slice words = buf_slice(&pull->capabilities);
	     words.len > 0;) {
		if (slice_has_prefix_nocase(slice_cut(&words, ' '),
					    SLICE_LIT("RIGHTS=")))
			return true;
	}
	return false;
}

/* A second login name must not become a second account. */
static void check_owner(struct pull *pull, const struct imap_acl_data *acl)
{
	struct slice domain = pull->config.view.default_domain;
	struct slice user = pull->config.login.len > 0 ? pull->config.login
						       : pull->config.user;
	struct slice owner = backend_inbox_owner(acl, user);

	for (size_t i = 0; i < acl->count; i++)
		if (user_names_are_alike(acl->entries[i].identifier, user,
					 domain))
			return;
	if (owner.len > 0 && !pull_is_cyrus(pull) && !pull->config.late)
		pull_fail(
			pull,
			"this name opens the INBOX of %.*s; migrate that user, "
			"have the clients log in with that name (or set "
			"default_domain), and run `murderctl user remove %.*s`",
			SLICE_FMT(slice_first(owner, PULL_TEXT_MAX)),
			SLICE_FMT(user));
}

static void take_acl(struct pull *pull, const struct imap_response *response)
{
	bool rfc4314 = pull_has_rfc4314_rights(pull);
	struct imap_acl_data acl;
	struct folder *folder;

	if (!imap_response_acl(response, &pull->reader.arena, false, &acl))
		return;
	folder = find_listed(pull, &acl.mailbox);
	if (folder == NULL)
		return;
	if (pull->config.user.len > 0 && pull_is_top(pull, folder))
		check_owner(pull, &acl);
	folder->has_acl = true;
	if (pull_is_dovecot(pull) ||
	    (!pull_is_cyrus(pull) && dovecot_acl_has_marks(&acl))) {
		dovecot_acl_translate(&folder->acl, &acl, pull->config.user,
				      pull->config.view.default_domain);
		return;
	}
	for (size_t i = 0; i < acl.count; i++) {
		if (pull_is_cyrus(pull))
			source_acl_add_cyrus(&folder->acl, &acl.entries[i],
					     rfc4314);
		else
			source_acl_add(&folder->acl, &acl.entries[i], rfc4314);
	}
}

static void take_courier_acl(struct pull *pull,
			     const struct imap_response *response)
{
	struct imap_acl_data acl;
	struct folder *folder;

	if (!courier_acl_parse(response, &pull->reader.arena, &acl))
		return;
	folder = find_listed(pull, &acl.mailbox);
	if (folder == NULL)
		return;
	folder->has_acl = true;
	courier_acl_translate(&folder->acl, &acl);
}

static void take_state(struct pull *pull, const struct imap_response *response)
{
	if (imap_response_is(response, "STATUS"))
		take_status(pull, response);
	else if (imap_response_is(response, "ACL"))
		take_acl(pull, response);
	else if (imap_response_is(response, "LIST"))
		take_courier_acl(pull, response);
}

static void begin_status(struct pull *pull)
{
	if (pull->refused) {
		pull_fail(pull, "the server refused LSUB: %s",
			  buf_cstr(&pull->text));
		return;
	}
	/* An excluded folder may be the one that is unavailable. */
	if (pull->ever_put_off && !pull_omit_excluded(pull))
		return;
	pull->folder = folder_of(tree_first(&pull->listed));
	ask_status(pull);
}

static void ask_status(struct pull *pull)
{
	const char *items =
		pull_can(pull, "CONDSTORE")
			? " (MESSAGES UIDNEXT UIDVALIDITY HIGHESTMODSEQ)"
			: " (MESSAGES UIDNEXT UIDVALIDITY)";

	for (unsigned i = 0; i < WINDOW && pull->folder; i++) {
		struct slice raw = buf_slice(&pull->folder->raw);

		pull_command(pull, "STATUS ");
		pull_add_string(pull, raw);
		pull_send(pull, items);
		if (pull_can(pull, "ACL")) {
			pull_command(pull,
				     pull_can(pull, COURIER_ACL_CAPABILITY)
					     ? "LIST (ACL) \"\" "
					     : "GETACL ");
			pull_add_string(pull, raw);
			pull_send(pull, "");
		}
		pull->folder = folder_of(tree_next(&pull->folder->by_raw));
	}
	pull_await(pull, take_state,
		   pull->folder ? ask_status : pull_omit_folders);
}

/* ---- the result ---- */

/*
 * Folders with the same UIDVALIDITY can swap names without any sign in their
 * STATUS, so each pass lists all their messages.
 */
static void find_twins(struct pull *pull)
{
	uint32_t *values = mem_zalloc(pull->listed.count, sizeof(*values));
	struct uidset shared = { 0 };
	size_t count = 0;

	TREE_FOREACH (&pull->listed, it)
		values[count++] = folder_of(it)->status.uidvalidity;
	qsort(values, count, sizeof(*values), compare_u32);
	for (size_t i = 1; i < count; i++) {
		if (values[i] == values[i - 1] && values[i] != 0)
			uidset_add(&shared, values[i], values[i]);
	}
	TREE_FOREACH (&pull->listed, it) {
		struct folder *folder = folder_of(it);

		folder->has_twin =
			uidset_has(&shared, folder->status.uidvalidity);
	}
	uidset_fini(&shared);
	mem_free(values);
}

/*
 * A folder that has left its name may have replaced a twin, and nothing in
 * their lists need differ. Only the INBOX cannot be the target of a RENAME.
 */
static void find_suspects(struct pull *pull)
{
	struct slice top = pull->config.top;
	struct uidset departed = { 0 };

	for (struct folder *folder = pull_folder_after(pull, NULL); folder;
	     folder = pull_folder_after(pull, folder)) {
		uint32_t was = folder->staged.uidvalidity;
		uint32_t is = folder->status.uidvalidity;

		if (was != 0 && (!folder->listed || (is != 0 && is != was)))
			uidset_add(&departed, was, was);
	}
	TREE_FOREACH (&pull->listed, it) {
		struct folder *folder = folder_of(it);
		uint32_t was = folder->staged.uidvalidity;
		uint32_t is = folder->status.uidvalidity;

		folder->suspect = uidset_has(&departed, was) &&
				  (is == 0 || is == was) &&
				  !(names_is_personal(top) &&
				    slice_eq(buf_slice(&folder->name), top));
	}
	uidset_fini(&departed);
}

static void complete_acl(struct pull *pull, struct folder *folder)
{
	struct buf known = { 0 };

	if (folder->has_acl)
		return;
	folder->has_acl = pull->port->known_acl(
		pull->port, buf_slice(&folder->name), &known);
	source_acl_add_mupdate(&folder->acl, buf_slice(&known));
	buf_fini(&known);
	/* Without the extension, personal folders are the owner's alone. */
	if (!pull_can(pull, "ACL") && names_is_personal(pull->config.top))
		folder->has_acl = true;
}

/* Only one mailbox can have a special use here: the fullest one keeps it. */
static void settle_special_use(struct pull *pull)
{
	for (unsigned bit = 0; bit < DIRECTORY_USES; bit++) {
		uint8_t use = (uint8_t)(1U << bit);
		struct folder *best = NULL;

		TREE_FOREACH (&pull->listed, it) {
			struct folder *folder = folder_of(it);

			if (!(folder->special_use & use))
				continue;
			folder->special_use &= (uint8_t)~use;
			if (!best ||
			    folder->status.exists > best->status.exists)
				best = folder;
		}
		if (best && names_is_personal(pull->config.top))
			best->special_use |= use;
	}
}

void pull_finish_survey(struct pull *pull)
{
	if (!pull_omit_excluded(pull))
		return;
	if (pull->config.only_surveys) {
		pull_end_pass(pull);
		return;
	}
	TREE_FOREACH (&pull->listed, it) {
		complete_acl(pull, folder_of(it));
		source_acl_apply_correction(&folder_of(it)->acl,
					    &folder_of(it)->correction);
		pull->counts.listed += folder_of(it)->status.exists;
	}
	find_twins(pull);
	find_suspects(pull);
	pull_find_lookalikes(pull);
	settle_special_use(pull);
	pull_copy_folders(pull);
}
