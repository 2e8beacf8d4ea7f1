/*
 * Mailbox arguments of admin requests (admin_folder.h).
 *
 * read index of the directory -> translate or check each name -> the handler
 */
#include "server/admin/mailboxes/admin_folder.h"

#include <string.h>

#include "base/text/unicode.h"
#include "cluster/directory/directory.h"
#include "cluster/directory/mailboxes/namespace.h"
#include "cluster/directory/accounts/domain_form.h"
#include "cluster/directory/accounts/user_lookup.h"
#include "node/settings/user_names.h"
#include "server/admin/admin_list.h"

/* The view that the user's IMAP sessions have. */
static struct namespace_view view_of(const struct admin_call *call,
				     struct slice user)
{
	struct namespace_view view;

	user_names_view(call->node->settings, user, &view);
	return view;
}

/* ---- with --user ---- */

/* Sets the argument `to` to the internal name of the argument `from`. */
static enum err translate(struct admin_call *call, struct store_txn *txn,
			  const char *from, const char *to, struct buf *why)
{
	struct slice user = admin_text_or_none(call, "user");
	struct slice folder = admin_text_or_none(call, from);
	struct namespace_view view = view_of(call, user);
	struct buf reason = { 0 };
	struct buf name = { 0 };
	enum err err;

	if (!folder.len)
		return ERR_NONE;
	err = user_names_folder(&view, txn, folder, &name, &reason);
	if (admin_within(call).len > 0 && name.len > 0 &&
	    !names_is_owner(buf_slice(&name), user)) {
		buf_clear(&reason);
		buf_add_str(&reason, "names no folder that the user owns");
		err = ERR_INVALID;
	}
	if (err)
		buf_printf(why, "the folder name \"%.*s\" %s",
			   SLICE_FMT(folder), buf_cstr(&reason));
	else
		field_set(call->args, to, buf_slice(&name));
	buf_fini(&reason);
	buf_fini(&name);
	return err == ERR_NOTFOUND ? ERR_INVALID : err;
}

static bool means_removed_user(const struct admin_call *call)
{
	return strcmp(call->what, "mailbox.undelete") == 0 &&
	       admin_filled(call, "user") && !admin_given(call, "folder") &&
	       !admin_given(call, "name") && !admin_given(call, "to") &&
	       !admin_given(call, "id");
}

static enum err translate_all(struct admin_call *call, struct store_txn *txn,
			      struct buf *why)
{
	struct slice name = admin_text_or_none(call, "user");
	struct directory_user user;
	enum err err;

	if (!name.len ||
	    !user_names_resolve(call->node->settings, txn, name, &user)) {
		if (means_removed_user(call)) {
			field_set(call->args, "removed_user", name);
			json_object_del(call->args, "user");
			return ERR_NONE;
		}
		buf_printf(why, "no user \"%.*s\"", SLICE_FMT(name));
		if (strcmp(call->what, "mailbox.deleted") == 0 ||
		    strcmp(call->what, "mailbox.undelete") == 0 ||
		    strcmp(call->what, "mailbox.purge") == 0)
			buf_add_str(why, "; for a removed user, see `murderctl "
					 "mailbox deleted --removed-users`");
		return ERR_NOTFOUND;
	}
	if (!admin_may_reach(&call->caller, txn, user.name)) {
		buf_printf(why, ADMIN_OUT_OF_REACH, SLICE_FMT(name));
		return ERR_DENIED;
	}
	field_set(call->args, "user", user.name);
	if (field_number(call->args, "user_id") == 0)
		field_set(call->args, "user_id", user.id);
	err = translate(call, txn, "folder", "name", why);
	json_object_del(call->args, "folder");
	return err ? err : translate(call, txn, "to", "to", why);
}

/* ---- without it ---- */

/*
 * A shared mailbox may be called like a user. One that nobody has rights in can
 * still be renamed or deleted, but takes no more mail.
 */
static bool is_in_use(struct store_txn *txn, struct slice name, bool fills)
{
	struct directory_mailbox mailbox;

	if (directory_mailbox_find(txn, name, &mailbox) ||
	    directory_mailbox_find(txn, names_root(name), &mailbox))
		return !fills || mailbox.acl.len > 0;
	return false;
}

/* "jane", "jane@example.org", "jane.Sent" or "jane/Sent". */
static bool names_a_user(const struct settings *settings, struct store_txn *txn,
			 struct slice name, struct directory_user *user_r)
{
	struct slice head = slice_first(name, slice_find(name, '/'));

	for (size_t len = head.len; len > 0; len--)
		if ((len == head.len || head.data[len] == '.') &&
		    user_names_resolve(settings, txn, slice_first(head, len),
				       user_r))
			return true;
	return false;
}

/* Gives the argument the stored spelling of its owner or domain. */
static struct slice respell(struct admin_call *call, struct store_txn *txn,
			    const char *argument)
{
	struct slice typed = admin_text_or_none(call, argument);
	struct buf name = { 0 };

	if (!typed.len)
		return typed;
	buf_add_slice(&name, typed);
	directory_mailbox_resolve(
		txn, user_names_default_domain(call->node->settings), &name);
	field_set(call->args, argument, buf_slice(&name));
	buf_fini(&name);
	return admin_text_or_none(call, argument);
}

static void respell_prefix(struct admin_call *call, struct store_txn *txn)
{
	struct buf *prefix = admin_buf(call);

	buf_add_slice(prefix, admin_text_or_none(call, "prefix"));
	if (prefix->len == 0)
		return;
	domain_respell_mailbox(txn, SLICE_NONE, prefix);
	field_set(call->args, "prefix", buf_slice(prefix));
}

static enum err check_internal(struct admin_call *call, struct store_txn *txn,
			       const char *argument, struct buf *why)
{
	struct slice name = respell(call, txn, argument);
	bool fills = strncmp(call->what, "import", strlen("import")) == 0;
	struct directory_user user;
	struct slice root;

	if (!name.len || name.len > NAMES_MAILBOX_MAX ||
	    names_is_personal(name) || is_in_use(txn, name, fills))
		return ERR_NONE;
	if (names_a_user(call->node->settings, txn, name, &user)) {
		buf_printf(why,
			   "\"%.*s\" names a user, not a mailbox; use --user "
			   "%.*s",
			   SLICE_FMT(name), SLICE_FMT(user.name));
		return ERR_INVALID;
	}
	root = slice_first(name, slice_find(name, '/'));
	if (fills && slice_find(root, '@') < root.len &&
	    !is_in_use(txn, name, false) &&
	    !slice_has_prefix(names_local(name), SLICE_LIT("shared."))) {
		buf_printf(why,
			   "\"%.*s\" is neither a mailbox nor a user; add the "
			   "user and use --user, or run `mailbox create` first",
			   SLICE_FMT(name));
		return ERR_INVALID;
	}
	return ERR_NONE;
}

static void resolve(struct admin_call *call)
{
	struct buf *why = admin_buf(call);
	enum err err;

	if (json_object_get(call->args, "user")) {
		err = translate_all(call, call->txn, why);
	} else {
		respell_prefix(call, call->txn);
		err = check_internal(call, call->txn, "name", why);
		if (!err)
			err = check_internal(call, call->txn, "to", why);
	}
	if (err)
		admin_fail(call, err, "%s", buf_cstr(why));
	else
		call->work(call);
}

/* Names are stored in NFC. */
static void normalise(struct admin_call *call, const char *argument)
{
	struct slice typed = admin_text_or_none(call, argument);
	struct buf text = { 0 };

	if (typed.len > 0 && !unicode_nfc(typed, &text))
		field_set(call->args, argument, buf_slice(&text));
	buf_fini(&text);
}

void admin_folder_resolve(struct admin_call *call, admin_step *next)
{
	normalise(call, "name");
	normalise(call, "prefix");
	call->work = next;
	admin_read_directory(call, resolve);
}

/* ---- lists and subfolders ---- */

bool admin_folder_describe(const struct admin_call *call, struct slice name,
			   json_t *item)
{
	struct slice user = admin_text_or_none(call, "user");
	struct namespace_view view = view_of(call, user);
	struct buf folder = { 0 };
	bool wanted;

	if (!user.len)
		return true;
	wanted = names_is_owner(name, user) &&
		 namespace_to_client(&view, name, &folder) &&
		 slice_has_prefix(buf_slice(&folder),
				  admin_text_or_none(call, "prefix"));
	if (wanted)
		field_set(item, "folder", buf_slice(&folder));
	buf_fini(&folder);
	return wanted;
}

static void add_collection_title(struct slice name, struct buf *out)
{
	struct slice last = slice_from(name, slice_find(name, '/'));

	buf_add_str(out, names_collection_of(name) == NAMES_CALENDAR
				 ? "Calendar"
				 : "Address book");
	if (last.len > 1)
		buf_printf(out, " %.*s", SLICE_FMT(slice_from(last, 1)));
	else
		buf_add_str(out, " settings");
}

void admin_folder_add_title(const struct settings *settings, struct slice name,
			    struct buf *out)
{
	struct slice domain = names_domain(name);
	struct buf viewer = { 0 };
	bool is_shared = !names_add_owner(name, &viewer);
	struct namespace_view view;

	if (is_shared)
		buf_printf(&viewer, "anyone%s%.*s", domain.len > 0 ? "@" : "",
			   SLICE_FMT(domain));
	user_names_view(settings, buf_slice(&viewer), &view);
	view.shared_by_all = false;
	if (names_is_collection(name))
		add_collection_title(name, out);
	else if (!namespace_to_client(&view, name, out))
		buf_add_slice(out, names_local(name));
	if (is_shared && domain.len > 0)
		buf_printf(out, " (%.*s)", SLICE_FMT(domain));
	buf_fini(&viewer);
}

void admin_folder_set_title(const struct settings *settings, struct slice name,
			    json_t *item)
{
	struct buf title = { 0 };

	admin_folder_add_title(settings, name, &title);
	field_set(item, "title", buf_slice(&title));
	buf_fini(&title);
}

void admin_folder_add_label(const struct admin_call *call, struct slice name,
			    struct buf *out)
{
	if (call->caller.actor.kind == ACTOR_OPERATOR) {
		buf_add_slice(out, name);
		return;
	}
	if (names_add_owner(name, out))
		buf_add_str(out, ": ");
	admin_folder_add_title(call->node->settings, name, out);
}

/*
 * Components translate the same below every mailbox, so they are translated
 * below an arbitrary INBOX, where no name is a namespace prefix.
 */
enum err admin_folder_below(struct slice top, const json_t *path,
			    struct buf *out)
{
	struct namespace_view view;
	struct buf client = { 0 };
	struct buf name = { 0 };
	const json_t *component;
	enum err err = ERR_NONE;

	namespace_init(&view, SLICE_LIT("x"));
	view.alternate = false;
	buf_add_str(&client, "INBOX");
	FIELD_EACH (path, component) {
		const char *text = json_string_value(component);

		if (!text || !*text || strchr(text, '/'))
			err = ERR_INVALID;
		else
			buf_printf(&client, "/%s", text);
	}
	if (!err)
		err = namespace_to_internal(&view, buf_slice(&client), &name);
	if (!err) {
		buf_add_slice(out, top);
		buf_add_slice(out,
			      slice_from(buf_slice(&name),
					 names_root(buf_slice(&name)).len));
	}
	buf_fini(&client);
	buf_fini(&name);
	return err;
}
