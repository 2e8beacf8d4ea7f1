/*
 * mailbox list, create, delete, rename, acl, quarantine, restore: by internal
 * names (`user.john.Sent`, `shared.news`).
 */
#include "base/text/printable.h"
#include "base/text/unicode.h"
#include "cluster/access/access.h"
#include "cluster/directory/mailboxes/acl_lookup.h"
#include "cluster/directory/directory_command.h"
#include "cluster/directory/mailboxes/name_rules.h"
#include "cluster/directory/migration/way_back.h"
#include "node/settings/inheritance.h"
#include "node/core/node_read.h"
#include "node/flow/folder_move_wait.h"
#include "server/admin/admin_call.h"
#include "server/admin/admin_list.h"
#include "server/admin/mailboxes/admin_folder.h"
#include "node/settings/user_names.h"
#include "server/admin/admin_preview.h"
#include "server/accounts/login/login_bind.h"
#include "server/mail/mailbox/mail_log.h"
#include "server/mail/mailbox/ops/rename_trees.h"

static void done(struct admin_call *call)
{
	node_run_intents(call->node);
	admin_ok(call, NULL);
}

/* The argument in NFC, checked; false: the call has failed. */
static bool take_name(struct admin_call *call, const char *argument,
		      bool is_new, struct slice *name_r)
{
	struct buf *name = admin_buf(call);
	struct buf *why = admin_buf(call);
	struct slice text = admin_text_or_none(call, argument);
	enum err err;

	if (unicode_nfc(text, name))
		buf_add_slice(name, text);
	*name_r = buf_slice(name);
	err = is_new ? name_rules_mailbox(call->txn, *name_r, why)
		     : names_explain(*name_r, why);
	return !err || admin_fail(call, err,
				  "\"%.*s\" is not a valid mailbox name: it %s",
				  SLICE_FMT(text), buf_cstr(why));
}

/* False: the call has failed. */
static bool find_mailbox(struct admin_call *call, struct slice name,
			 struct directory_mailbox *mailbox_r)
{
	return directory_mailbox_find(call->txn, name, mailbox_r) ||
	       admin_fail(call, ERR_NOTFOUND, "no mailbox \"%.*s\"",
			  SLICE_FMT(name));
}

/* The same for one that must be stored in this cluster. */
static bool find_local(struct admin_call *call, struct slice name,
		       struct directory_mailbox *mailbox_r)
{
	return find_mailbox(call, name, mailbox_r) &&
	       (mailbox_r->group != 0 ||
		admin_fail(call, ERR_CANNOT, "\"%.*s\" is on a foreign server",
			   SLICE_FMT(name)));
}

static uint8_t privacy_of(const struct admin_call *call, struct slice name)
{
	return inheritance_privacy(call->node->settings, name,
				   INHERITANCE_REQUEST);
}

/* ---- create, delete ---- */

static const char no_rights[] =
	"the folder has an empty ACL, so no user can see it; grant rights with "
	"`murderctl mailbox acl`";

static const char no_domain[] =
	"the folder is in no domain, and each dot begins a subfolder; the "
	"folder news of example.org is named example.org!news";

/* Only for a warning, so a failed read does not fail the call. */
static bool has_empty_acl(const struct node *node, uint64_t id)
{
	struct directory_mailbox mailbox;
	struct store_txn *txn;
	bool is_empty;

	if (!node_read_begin(node, 0, &txn))
		return false;
	is_empty = directory_mailbox_find_id(txn, id, &mailbox) &&
		   mailbox.acl.len == 0;
	store_end(&txn);
	return is_empty;
}

static const char *warning_of(const struct admin_call *call, uint64_t id)
{
	struct slice name = admin_text_or_none(call, "name");

	if (slice_has(name, '@') && !names_is_personal(name) &&
	    names_domain(name).len == 0)
		return no_domain;
	return has_empty_acl(call->node, id) ? no_rights : NULL;
}

static void created(struct admin_call *call)
{
	struct directory_create_result result;

	if (directory_create_result(buf_slice(&call->proposal.result), &result))
		admin_fail(call, ERR_CORRUPT,
			   "the command's result cannot be decoded");
	else
		admin_ok(call, FIELDS("group", result.group, "uidvalidity",
				      result.uidvalidity, "warning",
				      warning_of(call, result.id)));
}

void admin_mailbox_create(struct admin_call *call)
{
	struct directory_create command = { 0 };

	if (!take_name(call, "name", true, &command.name))
		return;
	command.privacy = privacy_of(call, command.name);
	ADMIN_PROPOSE(call, CREATE, create, &command, "mailbox create",
		      created);
}

void admin_mailbox_delete(struct admin_call *call)
{
	struct directory_delete command = {
		.keep_ms = call->node->settings->keep_deleted_ms,
	};
	struct buf *deleter = admin_buf(call);
	struct directory_mailbox mailbox;

	if (!take_name(call, "name", false, &command.name))
		return;
	if (node_has(call->node, FEATURE_FOLDER_DELETERS))
		mail_log_caller_deleter(call->caller.name, SLICE_NONE,
					SLICE_NONE, deleter);
	command.deleter = buf_slice(deleter);
	if (!admin_is_preview(call)) {
		ADMIN_PROPOSE(call, DELETE, delete, &command, "mailbox delete",
			      done);
	} else if (find_local(call, command.name, &mailbox)) {
		admin_would_delete(call, "delete the mailbox \"%.*s\"",
				   SLICE_FMT(command.name));
		admin_preview_mailbox(call, NULL, mailbox.group, mailbox.id);
		admin_preview_end(call);
	}
}

/* ---- rename ---- */

static void renamed(struct admin_call *call)
{
	struct directory_rename_result result;

	node_run_intents(call->node);
	if (directory_rename_result(buf_slice(&call->proposal.result), &result))
		admin_fail(call, ERR_CORRUPT,
			   "the command's result cannot be decoded");
	else
		admin_ok(call, FIELDS("renamed", result.renamed));
}

struct rename_state {
	struct directory_move_folders command;
	struct folder_move_wait wait;
	size_t count; /* of the mailboxes */
};

static void rename_fini(struct admin_call *call)
{
	struct rename_state *state = call->state;

	folder_move_wait_fini(&state->wait);
}

static struct flow_next move_folders(struct flow *flow)
{
	struct rename_state *state = admin_state(flow);

	return folder_move_await(flow, &state->wait, &state->command, 1);
}

static struct flow_next folders_moved(struct flow *flow)
{
	if (flow->err == ERR_STALE)
		return admin_refuse(flow, ERR_STALE,
				    "cannot rename the mailbox: it has changed "
				    "meanwhile; try again");
	if (flow->err && err_outcome(flow->err) != OUTCOME_UNKNOWN)
		return admin_refuse(
			flow, flow->err, "cannot rename the mailbox: %s",
			flow->err == ERR_HELD ? ADMIN_ON_HOLD
					      : err_text(flow->err));
	return flow_end(flow, flow->err);
}

static void moved(struct admin_call *call)
{
	const struct rename_state *state = call->state;

	if (call->flow.err)
		admin_fail(call, call->flow.err,
			   "the outcome is unknown; `murderctl status` shows "
			   "whether the mailbox is still moving");
	else
		admin_ok(call, FIELDS("renamed", (uint64_t)state->count));
}

void admin_mailbox_rename(struct admin_call *call)
{
	static const struct flow_step steps[] = {
		{ "move it to another group", move_folders, THEN(1),
		  IF_MOVED(0), WAITS_LONG },
		{ "check the move", folders_moved, THEN_END, TAKES_ERRORS },
	};
	struct rename_state *state =
		admin_new_state(call, sizeof(*state), rename_fini);
	struct directory_rename *command = &state->command.rename;
	struct rename_trees trees = { 0 };
	const char *why;

	if (!take_name(call, "name", false, &command->from) ||
	    !take_name(call, "to", true, &command->to))
		return;
	why = rename_trees_refusal(call->txn, command->from, command->to);
	if (why) {
		admin_fail(call, ERR_CANNOT, "cannot rename the mailbox: %s",
			   why);
		return;
	}
	command->privacy = privacy_of(call, command->to) |
			   rename_trees_privacy(call->node, call->txn,
						command->from, command->to);
	rename_trees_find(&trees, call->node, call->txn, command->from,
			  command->to);
	rename_trees_fini(&trees);
	if (trees.source == trees.target) {
		ADMIN_PROPOSE(call, RENAME, rename, command, "mailbox rename",
			      renamed);
		return;
	}
	state->count = rename_trees_count(call->txn, command->from);
	admin_start(call, steps, ARRAY_LEN(steps), moved);
}

/* ---- acl ---- */

static json_t *acl_json(struct slice acl)
{
	json_t *entries = json_object();
	struct acl_entry entry;

	while (acl_next(&acl, &entry)) {
		struct buf key = { 0 };
		struct buf text = { 0 };

		if (entry.negative)
			buf_add_octet(&key, '-');
		if (utf8_valid(entry.identifier))
			buf_add_slice(&key, entry.identifier);
		else
			printable_add(entry.identifier, &key);
		rights_add_text(entry.rights, &text);
		field_set(entries, buf_cstr(&key), buf_cstr(&text));
		buf_fini(&key);
		buf_fini(&text);
	}
	return entries;
}

/* {identifier, rights} of the request; rights "" takes the entry away. */
static bool take_entry(struct admin_call *call, struct acl_entry *entry_r)
{
	struct slice identifier = admin_text_or_none(call, "identifier");
	struct slice rights = admin_text_or_none(call, "rights");

	entry_r->negative = slice_has_prefix(identifier, SLICE_LIT("-"));
	entry_r->identifier = slice_from(identifier, entry_r->negative);
	if (rights_of_text(rights, &entry_r->rights))
		return true;
	return admin_fail(call, ERR_INVALID, "unknown right in \"%.*s\"",
			  SLICE_FMT(rights));
}

struct acl_state {
	struct directory_set_acl typed;
	struct acl_edit edit;
	size_t proposed;
};

/* A future group or a user of another server is possible, but a typo is
 * likelier. */
static bool is_stranger(const struct admin_call *call, struct store_txn *txn,
			const struct acl_entry *entry)
{
	struct directory_user user;

	return entry->rights != 0 && acl_word(entry->identifier).len == 0 &&
	       !access_is_group(txn, entry->identifier) &&
	       !user_names_resolve(call->node->settings, txn, entry->identifier,
				   &user);
}

static void acl_propose(struct admin_call *call)
{
	struct acl_state *state = call->state;
	enum err err = directory_set_acl_encode(
		&state->edit.commands[state->proposed++], admin_body(call));

	admin_propose(call, 0, DIRECTORY_SET_ACL, err, "mailbox acl",
		      state->proposed < state->edit.count ? acl_propose
							  : admin_done);
}

static struct flow_next bind_grantee(struct flow *flow)
{
	const struct acl_state *state = admin_state(flow);

	return login_bind_grantee(flow, acl_edit_grantee(&state->edit),
				  FLOW_DONE);
}

static const struct flow_step grantee_steps[] = {
	{ "bind the user who gets rights", bind_grantee, THEN_END, WAITS_LONG },
};

static void check_grantee(struct admin_call *call)
{
	const struct acl_state *state = call->state;

	if (is_stranger(call, call->txn, &state->typed.entry))
		admin_warn(call,
			   "the entry is stored, but no user has this name");
	acl_propose(call);
}

static void grantee_bound(struct admin_call *call)
{
	admin_read(call, check_grantee);
}

static void change_acl(struct admin_call *call, struct slice name)
{
	struct acl_state *state = admin_new_state(call, sizeof(*state), NULL);
	struct directory_mailbox mailbox;
	struct buf *why = admin_buf(call);

	if (!take_entry(call, &state->typed.entry) ||
	    !find_local(call, name, &mailbox))
		return;
	if (way_back_has_left(call->txn, mailbox.name))
		admin_warn(call, "this changes only the frozen copy here; set "
				 "the rights on the backend too");
	state->typed.change = ACL_REPLACE;
	state->typed.id = mailbox.id;
	if (acl_edit_plan(call->txn, mailbox.acl, &state->typed,
			  user_names_default_domain(call->node->settings),
			  &call->arena, &state->edit, why))
		admin_fail(call, ERR_INVALID, "%s", buf_cstr(why));
	else
		admin_start(call, grantee_steps, ARRAY_LEN(grantee_steps),
			    grantee_bound);
}

void admin_mailbox_acl(struct admin_call *call)
{
	struct directory_mailbox mailbox;
	struct slice name;

	if (!take_name(call, "name", false, &name))
		return;
	if (admin_filled(call, "identifier"))
		change_acl(call, name);
	else if (find_mailbox(call, name, &mailbox))
		admin_ok(call, FIELDS("acl", acl_json(mailbox.acl)));
}

/* ---- quarantine, restore ---- */

static void set_quarantine(struct admin_call *call, bool on, const char *what)
{
	struct directory_quarantine command = {
		.how = on ? DIRECTORY_KEEP_AWAY : DIRECTORY_BRING_BACK,
	};
	struct directory_mailbox mailbox;
	struct slice name;

	if (!take_name(call, "name", false, &name) ||
	    !find_local(call, name, &mailbox))
		return;
	command.id = mailbox.id;
	ADMIN_PROPOSE(call, QUARANTINE, quarantine, &command, what, done);
}

void admin_mailbox_quarantine(struct admin_call *call)
{
	set_quarantine(call, true, "mailbox quarantine");
}

void admin_mailbox_restore(struct admin_call *call)
{
	set_quarantine(call, false, "mailbox release");
}

/* ---- list ---- */

static json_t *mailbox_json(const struct directory_mailbox *mailbox)
{
	bool quarantined = directory_is_quarantined(mailbox);

	return FIELDS("name", mailbox->name, "id", mailbox->id, "group",
		      mailbox->group, "location", mailbox->location,
		      "uidvalidity", mailbox->uidvalidity, "quarantined",
		      quarantined, "acl", acl_json(mailbox->acl));
}

static void list(struct admin_call *call, struct store_txn *txn,
		 struct admin_page *page)
{
	struct slice prefix = admin_text_or_none(call, "prefix");
	struct slice user = admin_text_or_none(call, "user");
	struct slice stem;
	struct directory_mailbox mailbox;
	struct directory_walk walk;
	struct buf inbox = { 0 };

	if (user.len) {
		names_add_inbox(user, &inbox);
		prefix = buf_slice(&inbox);
	}
	/* Not a subtree: `acme.` also lists the domain acme.com. */
	stem = prefix;
	while (slice_has_suffix(stem, SLICE_LIT(".")))
		stem.len--;
	directory_mailbox_walk(&walk, txn, stem, page->after);
	while (!page->is_full && directory_mailbox_next(&walk, &mailbox)) {
		json_t *item = mailbox_json(&mailbox);

		admin_page_visit(page, mailbox.name, mailbox.acl.len);
		if (slice_has_prefix(mailbox.name, prefix) &&
		    admin_folder_describe(call, mailbox.name, item))
			json_array_append(page->items, item);
		json_decref(item);
	}
	directory_walk_end(&walk);
	buf_fini(&inbox);
}

void admin_mailbox_list(struct admin_call *call)
{
	admin_list(call, "mailboxes", list);
}
