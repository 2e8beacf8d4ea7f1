/*
 * The requests of `murderctl cutover` (cmd/cutover/). It keeps its notes in the
 * directory, so that any node can continue a move.
 */
#include "server/admin/backends/admin_cutover.h"

#include "cluster/directory/migration/migration.h"
#include "cluster/directory/migration/old_copy.h"
#include "node/core/node_read.h"
#include "node/mesh/peers.h"
#include "node/settings/user_names.h"
#include "server/accounts/foreign/move_guard.h"
#include "server/accounts/foreign/route.h"
#include "server/core/conn/server.h"
#include "server/health/troubles.h"
#include "server/sources/source_listing.h"

static bool has_setting(struct store_txn *txn, const char *name)
{
	struct slice value;

	return directory_setting_find(txn, slice_str(name), &value);
}

static bool is_under_way(const struct node *node, struct store_txn *txn)
{
	return move_guard_kind(node, txn) != SETTINGS_OLD_NONE ||
	       has_setting(txn, MOVE_SETTING_NOTE MOVE_NOTE_BEGUN);
}

/* ---- cutover.state ---- */

static json_t *notes_json(struct store_txn *txn)
{
	const struct slice prefix = SLICE_LIT(MOVE_SETTING_NOTE);
	json_t *notes = json_object();
	struct directory_walk walk;
	struct buf key = { 0 };
	struct slice value;
	struct slice name;

	directory_setting_walk(&walk, txn);
	while (directory_setting_next(&walk, &name, &value)) {
		if (!slice_has_prefix(name, prefix))
			continue;
		buf_set(&key, slice_from(name, prefix.len));
		field_set(notes, buf_cstr(&key), value);
	}
	directory_walk_end(&walk);
	buf_fini(&key);
	return notes;
}

static json_t *nodes_json(const struct node *node, struct store_txn *txn)
{
	json_t *nodes = json_array();
	struct directory_member member;
	struct directory_walk walk;

	directory_member_walk(&walk, txn);
	while (directory_member_next(&walk, &member)) {
		bool is_up = member.node == node->identity.node ||
			     peers_may_reach(node->peers, member.node);
		bool is_witness = (member.roles & DIRECTORY_ROLE_WITNESS) != 0;

		if (member.state != DIRECTORY_MEMBER_REMOVED)
			field_append(nodes,
				     FIELDS("name", member.name, "address",
					    member.addresses[0], "up", is_up,
					    "witness", is_witness));
	}
	directory_walk_end(&walk);
	return nodes;
}

/* A guess, by the words of the usual columns and attributes. */
static bool tests_state(const char *condition)
{
	static const char *const words[] = {
		"active", "enable",  "disable", "AccountControl",
		"lock",   "suspend", "expir",   "status",
	};

	for (size_t i = 0; condition && i < ARRAY_LEN(words); i++)
		if (strcasestr(condition, words[i]))
			return true;
	return false;
}

/* Has it an item that tests neither the name nor the kind of the entry? */
static bool filter_selects(const char *filter)
{
	struct slice rest = slice_str(filter ? filter : "");

	while (rest.len > 0) {
		struct slice item = slice_cut(&rest, '(');

		if (slice_find(item, '=') < item.len &&
		    slice_find(item, '%') == item.len &&
		    !slice_has_prefix_nocase(item, SLICE_LIT("objectC")))
			return true;
	}
	return false;
}

/* The setting with a condition that may leave users out; or NULL. */
static const char *selecting_setting(const struct settings *settings)
{
	const char *query = settings->sources.sql.iterate_query;

	if (query && (strcasestr(query, "where") || strcasestr(query, "join")))
		return "sql.iterate_query";
	return filter_selects(settings->ldap.filter) ? "ldap.filter" : NULL;
}

/* What the instructions need of this node's settings. */
static json_t *settings_json(const struct settings *settings)
{
	struct slice domain = user_names_default_domain(settings);
	json_t *lmtp = json_array();

	for (unsigned i = 0; i < settings->lmtp.count; i++)
		if (!(settings->lmtp.options[i] & SETTINGS_PROXY_PROTOCOL))
			field_append(lmtp, settings->lmtp.addresses[i]);
	if (domain.len == 0 && settings->lmtp_domains.count > 0)
		domain = slice_str(settings->lmtp_domains.at[0]);
	return FIELDS(
		"hostname", settings->hostname, "domain", domain, "lmtp", lmtp,
		"pop3",
		json_boolean(settings->pop3.count + settings->pop3s.count > 0),
		"sieve", json_boolean(settings->managesieve.count > 0),
		"has_source", login_settings_are_external(settings),
		"lists_users", json_boolean(!source_listing_obstacle(settings)),
		"omits_inactive",
		json_boolean(tests_state(settings->sources.sql.iterate_query)),
		"filters_inactive",
		json_boolean(tests_state(settings->ldap.filter)), "selects",
		selecting_setting(settings), "pam",
		json_boolean(settings->pam.service != NULL));
}

void admin_cutover_state(struct admin_call *call)
{
	const struct node *node = call->node;
	struct troubles *troubles = node->server->troubles;
	struct store_txn *txn = call->txn;
	json_t *settings = settings_json(node->settings);

	field_mark(settings, "any_pop3",
		   troubles_may_offer(troubles, NEED_POP3));
	field_mark(settings, "any_sieve",
		   troubles_may_offer(troubles, NEED_SIEVE));
	admin_ok(call,
		 FIELDS("old_server",
			move_guard_kind_name(move_guard_kind(node, txn)),
			"awaits_backend", move_guard_awaits_backend(node, txn),
			"ended", has_setting(txn, MOVE_SETTING_ENDED), "notes",
			notes_json(txn), "nodes", nodes_json(node, txn),
			"settings", settings));
}

/* ---- cutover.note ---- */

void admin_cutover_note(struct admin_call *call)
{
	const char *name = arena_printf(&call->arena, MOVE_SETTING_NOTE "%.*s",
					SLICE_FMT(admin_name(call)));

	admin_put_setting(call, name, admin_text_or_none(call, "value"),
			  "record the state of the move", admin_done);
}

/* ---- cutover.locate ---- */

/*
 * The place is "old" if a backend serves the user, "moved" if the mail came
 * from another server, "new" if there never was any, or else "unsettled".
 */
static json_t *locate_user(const struct admin_call *call, struct slice typed)
{
	const struct settings *settings = call->node->settings;
	struct store_txn *txn = call->txn;
	struct directory_backend backend;
	struct directory_user user;
	struct buf inbox = { 0 };
	struct buf name = { 0 };
	const char *place = "old";
	enum directory_home home;
	json_t *item;

	typed = foreign_route_present_name(settings, txn, SLICE_NONE, typed);
	home = foreign_route_user(settings, txn, typed, &name, &backend);
	if (home == DIRECTORY_HOME_LOCAL &&
	    directory_user_find(txn, buf_slice(&name), &user)) {
		names_add_inbox(user.name, &inbox);
		if (move_guard_is_unsettled(txn, &user))
			place = "unsettled";
		else if (directory_tree_is_adopted(txn, buf_slice(&inbox)))
			place = "moved";
		else
			place = "new";
	}
	item = FIELDS("name", buf_slice(&name), "place", place);
	if (home == DIRECTORY_HOME_DEFAULT)
		field_set(item, "default_backend", backend.name);
	buf_fini(&name);
	buf_fini(&inbox);
	return item;
}

/* Those whom the ACL in MUPDATE's list allows to read the folder. */
static json_t *readers_json(const struct admin_call *call, struct slice root)
{
	struct directory_mailbox mailbox = { 0 };
	json_t *readers = json_array();
	struct directory_user user;
	struct acl_entry entry;

	if (!directory_mailbox_find(call->txn, root, &mailbox))
		return readers;
	for (struct slice acl = mailbox.acl; acl_next(&acl, &entry);)
		if (!entry.negative && (entry.rights & RIGHT_READ) &&
		    user_names_resolve(call->node->settings, call->txn,
				       entry.identifier, &user))
			field_append(readers, user.name);
	return readers;
}

static json_t *locate_shared(const struct admin_call *call, struct slice root)
{
	bool is_valid = names_check(root) == ERR_NONE;
	bool moved = is_valid && directory_tree_is_adopted(call->txn, root);

	return FIELDS("name", root, "place", moved ? "moved" : "old", "readers",
		      is_valid ? readers_json(call, root) : NULL);
}

void admin_cutover_locate(struct admin_call *call)
{
	const json_t *names = json_object_get(call->args, "names");
	bool shared = field_flag(call->args, "shared");
	const json_t *name;
	json_t *items;

	if (json_array_size(names) > CUTOVER_LOCATE_MAX) {
		admin_fail(call, ERR_LIMIT, "a request takes at most %d names",
			   CUTOVER_LOCATE_MAX);
		return;
	}
	items = json_array();
	FIELD_EACH (names, name)
		field_append(items,
			     shared ? locate_shared(call, field_slice(name))
				    : locate_user(call, field_slice(name)));
	admin_ok(call, FIELDS("items", items));
}

/* ---- cutover.end ---- */

/* The mark of the end comes first: the guard reads the other settings. */
static void end_step(struct admin_call *call)
{
	struct buf *work = admin_buf(call);
	struct directory_walk walk;
	struct slice value;
	struct slice name;

	if (directory_has_backends(call->txn)) {
		admin_fail(call, ERR_INUSE,
			   "the cluster has an old server as a backend; finish "
			   "the move with `murderctl cutover --finish`, or run "
			   "`murderctl backend remove`");
		return;
	}
	if (!has_setting(call->txn, MOVE_SETTING_ENDED)) {
		admin_put_setting(call, MOVE_SETTING_ENDED, SLICE_LIT("yes"),
				  "end the move", admin_cutover_end);
		return;
	}
	directory_setting_walk(&walk, call->txn);
	while (work->len == 0 && directory_setting_next(&walk, &name, &value))
		if (slice_has_prefix(name, SLICE_LIT(MOVE_SETTING_WORK)))
			buf_add_slice(work, name);
	directory_walk_end(&walk);
	if (work->len == 0)
		admin_done(call);
	else
		admin_put_setting(call, buf_cstr(work), SLICE_NONE,
				  "delete the notes of the move",
				  admin_cutover_end);
}

void admin_cutover_end(struct admin_call *call)
{
	admin_read_directory(call, end_step);
}

/* ---- other commands ---- */

void admin_cutover_settle_user(struct admin_call *call, admin_step *next)
{
	struct buf *setting = admin_buf(call);
	struct directory_user user;
	struct store_txn *txn;

	if (node_read_begin(call->node, 0, &txn)) {
		if (is_under_way(call->node, txn) &&
		    user_names_resolve(call->node->settings, txn,
				       admin_name(call), &user) &&
		    move_guard_is_unsettled(txn, &user))
			move_guard_add_new_setting(user.id, setting);
		store_end(&txn);
	}
	if (setting->len == 0)
		next(call);
	else
		admin_put_setting(call, buf_cstr(setting), SLICE_LIT("yes"),
				  "record that the user is new", next);
}

/* A backend that was added by mistake has left no old copy. */
static bool has_old_copies(struct store_txn *txn)
{
	struct directory_walk walk;
	struct old_copy copy;
	bool found = false;

	old_copy_walk(&walk, txn);
	while (!found && old_copy_next(&walk, &copy))
		found = copy.switched != 0;
	directory_walk_end(&walk);
	return found;
}

void admin_cutover_backend_removed(struct admin_call *call, admin_step *next)
{
	struct store_txn *txn;
	bool ends = false;

	if (node_read_begin(call->node, 0, &txn)) {
		ends = is_under_way(call->node, txn) &&
		       !directory_has_backends(txn) &&
		       (admin_given(call, "all-moved") ||
			(!login_settings_are_external(call->node->settings) &&
			 has_old_copies(txn)));
		store_end(&txn);
	}
	if (ends)
		admin_put_setting(call, MOVE_SETTING_ENDED, SLICE_LIT("yes"),
				  "the backend is removed; end the move", next);
	else
		next(call);
}
