/*
 * mailbox list, create, delete, rename, acl, quarantine, restore: by internal
 * names (`user.john.Sent`, `shared.news`).
 */
#include "base/mem.h"
#include "base/text/printable.h"
#include "base/text/unicode.h"
#include "cluster/access/access.h"
#include "cluster/directory/mailboxes/acl_lookup.h"
#include "cluster/directory/directory_command.h"
#include "cluster/directory/mailboxes/name_rules.h"
#include "node/settings/inheritance.h"
#include "node/core/node_read.h"
#include "server/admin/admin_call.h"
#include "server/admin/admin_list.h"
#include "server/admin/mailboxes/admin_folder.h"
#include "node/settings/user_names.h"
#include "server/admin/admin_preview.h"
#include "server/accounts/login/login_bind.h"

static void done(struct admin_call *call)
{
	node_run_intents(call->node);
	admin_ok(call, NULL);
}

static void free_name(struct admin_call *call)
{
	struct buf *name = call->state;

	buf_fini(name);
	mem_free(name);
}

/* The argument in NFC, checked; false: the call has failed. */
static bool take_checked(struct admin_call *call, const char *argument,
			 bool is_new, struct buf *out)
{
	struct store_txn *txn = NULL;
	struct buf why = { 0 };
	struct slice text;
	enum err err;

	if (!admin_text(call, argument, &text) ||
	    (is_new && !admin_read(call, 0, &txn)))
		return false;
	if (unicode_nfc(text, out))
		buf_add_slice(out, text);
	if (is_new) {
		err = name_rules_mailbox(txn, buf_slice(out), &why);
		store_end(&txn);
	} else {
		err = names_explain(buf_slice(out), &why);
	}
	if (err)
		admin_fail(call, err,
			   "\"%.*s\" is not a valid mailbox name: it %s",
			   SLICE_FMT(text), buf_cstr(&why));
	buf_fini(&why);
	return err == ERR_NONE;
}

static bool take_name(struct admin_call *call, const char *argument,
		      struct buf *out)
{
	return take_checked(call, argument, false, out);
}

static void fail_absent(struct admin_call *call)
{
	admin_fail(call, ERR_NOTFOUND, "no mailbox \"%s\"",
		   buf_cstr(call->state));
}

static void fail_foreign(struct admin_call *call)
{
	admin_fail(call, ERR_CANNOT, "\"%s\" is on a foreign server",
		   buf_cstr(call->state));
}

static struct buf *name_new(struct admin_call *call)
{
	struct buf *name = mem_zalloc(1, sizeof(*name));

	call->state = name;
	call->fini = free_name;
	return name;
}

/* False: the call has failed. */
static bool read_privacy(struct admin_call *call, struct slice name,
			 uint8_t *privacy_r)
{
	struct store_txn *txn;

	if (!admin_read(call, 0, &txn))
		return false;
	*privacy_r = inheritance_privacy(call->node->settings, txn, name,
					 INHERITANCE_REQUEST);
	return admin_read_end(call, &txn);
}

/* ---- create, delete ---- */

/* All users can read the first folder of a public tree. */
#define PUBLIC_ACL "anyone\tlrs\t"

static const char public_parents[] =
	"the missing parent folders were created too, with the same ACL; to "
	"restrict this folder, also check theirs with `murderctl mailbox acl`";
static const char private_parents[] =
	"the missing parent folders were created too, with an empty ACL, which "
	"later folders in them inherit; see `murderctl mailbox acl`";
static const char no_rights[] =
	"the folder inherits an empty ACL; grant rights with `murderctl "
	"mailbox acl`";

struct create_state {
	struct buf name;          /* first: call->state is read as the name */
	bool has_private_parents; /* if it begins a public tree */
	struct directory_create_result result;
};

static void create_answer(struct admin_call *call, const char *warning)
{
	const struct create_state *state = call->state;

	admin_ok(call, json_pack("{s:I, s:I, s:s*}", "group",
				 (json_int_t)state->result.group, "uidvalidity",
				 (json_int_t)state->result.uidvalidity,
				 "warning", warning));
}

static void published(struct admin_call *call)
{
	create_answer(call, private_parents);
}

/* CREATE gives a folder and its parents one ACL, so this is a second step. */
static void publish(struct admin_call *call, uint64_t id)
{
	struct directory_set_acl command = { .id = id, .change = ACL_REPLACE };
	struct slice acl = SLICE_LIT(PUBLIC_ACL);
	enum err err =
		acl_next(&acl, &command.entry)
			? directory_set_acl_encode(&command, admin_body(call))
			: ERR_INVALID;

	admin_propose(call, 0, DIRECTORY_SET_ACL, err,
		      "the mailbox was created; granting `anyone lrs` on it",
		      published);
}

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

static void created(struct admin_call *call)
{
	struct create_state *state = call->state;
	struct directory_create_result *result = &state->result;

	if (directory_create_result(buf_slice(&call->proposal.result), result))
		admin_fail(call, ERR_CORRUPT,
			   "the command's result cannot be decoded");
	else if (names_is_personal(buf_slice(&state->name)))
		create_answer(call, NULL);
	else if (result->made > 1 && state->has_private_parents)
		publish(call, result->id);
	else if (has_empty_acl(call->node, result->id))
		create_answer(call, no_rights);
	else
		create_answer(call, result->made > 1 ? public_parents : NULL);
}

void admin_mailbox_create(struct admin_call *call)
{
	struct create_state *state = mem_zalloc(1, sizeof(*state));
	struct directory_create command = { 0 };
	enum err err;

	call->state = state;
	call->fini = free_name;
	if (!take_checked(call, "name", true, &state->name))
		return;
	command.name = buf_slice(&state->name);
	if (!read_privacy(call, command.name, &command.privacy))
		return;
	/* With this bit, CREATE makes parents only if none exists. */
	state->has_private_parents =
		(command.privacy & DIRECTORY_NO_SUPERIORS) &&
		!names_is_root(command.name);
	if (!names_is_personal(command.name) && !state->has_private_parents)
		command.acl = SLICE_LIT(PUBLIC_ACL);
	err = directory_create_encode(&command, admin_body(call));
	admin_propose(call, 0, DIRECTORY_CREATE, err, "mailbox create",
		      created);
}

static void preview_deletion(struct admin_call *call, struct buf *name)
{
	struct directory_mailbox mailbox;
	struct store_txn *txn;
	bool found;

	if (!admin_read(call, 0, &txn))
		return;
	found = directory_mailbox_find(txn, buf_slice(name), &mailbox);
	if (!admin_read_end(call, &txn))
		return;
	if (!found) {
		fail_absent(call);
	} else if (mailbox.group == 0) {
		fail_foreign(call);
	} else {
		admin_would_delete(call, "delete the mailbox \"%s\"",
				   buf_cstr(name));
		admin_preview_mailbox(call, NULL, mailbox.group, mailbox.id);
		admin_preview_end(call);
	}
}

void admin_mailbox_delete(struct admin_call *call)
{
	struct directory_delete command = {
		.keep_ms = call->node->settings->keep_deleted_ms,
	};
	struct buf *name = name_new(call);
	enum err err;

	if (!take_name(call, "name", name))
		return;
	if (admin_is_preview(call)) {
		preview_deletion(call, name);
		return;
	}
	command.name = buf_slice(name);
	err = directory_delete_encode(&command, admin_body(call));
	admin_propose(call, 0, DIRECTORY_DELETE, err, "mailbox delete", done);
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
		admin_ok(call, json_pack("{s:I}", "renamed",
					 (json_int_t)result.renamed));
}

void admin_mailbox_rename(struct admin_call *call)
{
	struct directory_rename command = { 0 };
	struct buf *names = name_new(call);
	struct buf to = { 0 };
	size_t from_len;
	enum err err;

	if (!take_name(call, "name", names))
		return;
	from_len = names->len;
	if (!take_checked(call, "to", true, &to)) {
		buf_fini(&to);
		return;
	}
	buf_add_slice(names, buf_slice(&to));
	buf_fini(&to);
	command.from = slice_first(buf_slice(names), from_len);
	command.to = slice_from(buf_slice(names), from_len);
	if (!read_privacy(call, command.to, &command.privacy))
		return;
	err = directory_rename_encode(&command, admin_body(call));
	admin_propose(call, 0, DIRECTORY_RENAME, err, "mailbox rename",
		      renamed);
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
		json_object_set_new(entries, buf_cstr(&key),
				    json_string(buf_cstr(&text)));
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
	admin_fail(call, ERR_INVALID, "unknown right in \"%.*s\"",
		   SLICE_FMT(rights));
	return false;
}

struct acl_state {
	struct buf name; /* first: call->state is read as the name */
	struct arena arena;
	struct directory_set_acl typed;
	struct acl_edit edit;
	size_t proposed;
	bool stranger; /* rights go to a name that no user has */
};

static void acl_fini(struct admin_call *call)
{
	struct acl_state *state = call->state;

	buf_fini(&state->name);
	arena_fini(&state->arena);
	mem_free(state);
}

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

static void acl_done(struct admin_call *call)
{
	const struct acl_state *state = call->state;

	admin_ok(call, json_pack("{s:s*}", "warning",
				 state->stranger ? "the entry is stored, but "
						   "no user has this name"
						 : NULL));
}

static void acl_propose(struct admin_call *call)
{
	struct acl_state *state = call->state;
	enum err err = directory_set_acl_encode(
		&state->edit.commands[state->proposed++], admin_body(call));

	admin_propose(call, 0, DIRECTORY_SET_ACL, err, "mailbox acl",
		      state->proposed < state->edit.count ? acl_propose
							  : acl_done);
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

static void grantee_bound(struct admin_call *call)
{
	struct acl_state *state = call->state;
	struct store_txn *txn;

	if (!admin_read(call, 0, &txn))
		return;
	state->stranger = is_stranger(call, txn, &state->typed.entry);
	if (admin_read_end(call, &txn))
		acl_propose(call);
}

static void acl_found(struct admin_call *call)
{
	struct acl_state *state = call->state;
	bool changes = admin_text_or_none(call, "identifier").len > 0;
	struct directory_mailbox mailbox;
	struct buf why = { 0 };
	json_t *acl = NULL;
	struct store_txn *txn;
	enum err err = ERR_NONE;
	bool found;

	if ((changes && !take_entry(call, &state->typed.entry)) ||
	    !admin_read(call, 0, &txn))
		return;
	found = directory_mailbox_find(txn, buf_slice(&state->name), &mailbox);
	if (found && !changes) {
		acl = acl_json(mailbox.acl);
	} else if (found) {
		state->typed.id = mailbox.id;
		err = acl_edit_plan(
			txn, mailbox.acl, &state->typed,
			user_names_default_domain(call->node->settings),
			&state->arena, &state->edit, &why);
	}
	if (!admin_read_end(call, &txn)) {
		json_decref(acl);
		buf_fini(&why);
		return;
	}
	if (!found)
		fail_absent(call);
	else if (!changes)
		admin_ok(call, json_pack("{s:o}", "acl", acl));
	else if (mailbox.group == 0)
		fail_foreign(call);
	else if (err)
		admin_fail(call, ERR_INVALID, "%s", buf_cstr(&why));
	else
		admin_start(call, grantee_steps, ARRAY_LEN(grantee_steps),
			    grantee_bound);
	buf_fini(&why);
}

void admin_mailbox_acl(struct admin_call *call)
{
	struct acl_state *state = mem_zalloc(1, sizeof(*state));

	state->typed.change = ACL_REPLACE;
	call->state = state;
	call->fini = acl_fini;
	if (take_name(call, "name", &state->name))
		admin_read_index(call, 0, acl_found);
}

/* ---- quarantine, restore ---- */

static void set_quarantine(struct admin_call *call, bool on, const char *what)
{
	struct directory_mailbox mailbox = { .id = 0 };
	struct directory_quarantine command = {
		.how = on ? DIRECTORY_KEEP_AWAY : DIRECTORY_BRING_BACK,
	};
	struct buf *name = call->state;
	struct store_txn *txn;
	enum err err;

	if (!admin_read(call, 0, &txn))
		return;
	if (directory_mailbox_find(txn, buf_slice(name), &mailbox))
		command.id = mailbox.id;
	if (!admin_read_end(call, &txn))
		return;
	if (command.id == 0) {
		fail_absent(call);
	} else if (mailbox.group == 0) {
		fail_foreign(call);
	} else {
		err = directory_quarantine_encode(&command, admin_body(call));
		admin_propose(call, 0, DIRECTORY_QUARANTINE, err, what, done);
	}
}

static void quarantine(struct admin_call *call)
{
	set_quarantine(call, true, "mailbox quarantine");
}

static void restore(struct admin_call *call)
{
	set_quarantine(call, false, "mailbox restore");
}

void admin_mailbox_quarantine(struct admin_call *call)
{
	if (admin_all_know(call, DIRECTORY_QUARANTINE) &&
	    take_name(call, "name", name_new(call)))
		admin_read_index(call, 0, quarantine);
}

void admin_mailbox_restore(struct admin_call *call)
{
	if (admin_all_know(call, DIRECTORY_QUARANTINE) &&
	    take_name(call, "name", name_new(call)))
		admin_read_index(call, 0, restore);
}

/* ---- list ---- */

static json_t *mailbox_json(const struct directory_mailbox *mailbox)
{
	bool quarantined = directory_is_quarantined(mailbox);

	return json_pack("{s:o, s:I, s:I, s:o, s:I, s:b, s:o}", "name",
			 admin_string(mailbox->name), "id",
			 (json_int_t)mailbox->id, "group",
			 (json_int_t)mailbox->group, "location",
			 admin_string(mailbox->location), "uidvalidity",
			 (json_int_t)mailbox->uidvalidity, "quarantined",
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
