/*
 * read index of the directory -> look the name up -> the handler
 *
 * Failures end the call before anything is proposed.
 */
#include "server/admin/accounts/admin_user_name.h"

#include "auth/keys.h"
#include "base/text/printable.h"
#include "cluster/access/roster_name.h"
#include "cluster/directory/mailboxes/name_rules.h"
#include "cluster/directory/accounts/user_lookup.h"
#include "node/core/node_read.h"
#include "node/settings/user_names.h"

/* Sets `stored`, or appends a sentence to `why`. */
typedef enum err name_lookup(const struct settings *settings,
			     struct store_txn *txn, struct slice typed,
			     struct buf *stored, struct buf *why);

static void look_up(struct admin_call *call, name_lookup *lookup)
{
	struct buf stored = { 0 };
	struct buf why = { 0 };
	struct store_txn *txn;
	enum err err;

	if (!admin_read(call, 0, &txn))
		return;
	err = lookup(call->node->settings, txn,
		     admin_text_or_none(call, "name"), &stored, &why);
	if (store_txn_error(txn)) {
		err = ERR_UNAVAILABLE;
		buf_clear(&why);
		buf_add_str(&why, "the directory cannot be read");
	}
	store_end(&txn);
	if (err) {
		admin_fail(call, err, "%s", buf_cstr(&why));
	} else {
		json_object_set_new(call->args, "name",
				    admin_string(buf_slice(&stored)));
		call->work(call);
	}
	buf_fini(&stored);
	buf_fini(&why);
}

static void begin(struct admin_call *call, admin_step *step, admin_step *next)
{
	struct slice name;

	if (!admin_text(call, "name", &name))
		return;
	call->work = next;
	admin_read_index(call, 0, step);
}

/* ---- a user who exists ---- */

static enum err find_user(const struct settings *settings,
			  struct store_txn *txn, struct slice typed,
			  struct buf *stored, struct buf *why)
{
	struct directory_user user;
	struct directory_user twin;
	struct buf prepared = { 0 };
	enum err err = ERR_NONE;

	if (!directory_user_find(txn, typed, &user) &&
	    !auth_user_prepare(typed, &prepared))
		typed = buf_slice(&prepared);
	if (!user_names_resolve(settings, txn, typed, &user)) {
		err = ERR_NOTFOUND;
		buf_printf(why, "user \"%.*s\" does not exist",
			   SLICE_FMT(typed));
	} else if (!slice_eq(user.name, typed) &&
		   directory_user_find_twin(txn, user.name, &twin)) {
		err = ERR_INVALID;
		buf_printf(
			why,
			"\"%.*s\" may be \"%.*s\" or \"%.*s\": use the exact "
			"spelling",
			SLICE_FMT(typed), SLICE_FMT(user.name),
			SLICE_FMT(twin.name));
	} else {
		buf_add_slice(stored, user.name);
	}
	buf_fini(&prepared);
	return err;
}

static void find_step(struct admin_call *call)
{
	look_up(call, find_user);
}

void admin_user_name_find(struct admin_call *call, admin_step *next)
{
	begin(call, find_step, next);
}

/* ---- a new one ---- */

/* The rules judge the prepared name: SASLprep may turn it into "anyone". */
enum err admin_user_name_prepare(struct slice typed, struct buf *prepared,
				 struct buf *why)
{
	if (printable_span(typed) == typed.len &&
	    !auth_user_prepare(typed, prepared))
		return name_rules_user(buf_slice(prepared), why);
	if (!name_rules_user(typed, why))
		buf_add_str(why, "has a character that SASLprep (RFC 4013) "
				 "forbids, or mixes writing directions");
	return ERR_INVALID;
}

static enum err check_new(const struct settings *settings,
			  struct store_txn *txn, struct slice typed,
			  struct buf *stored, struct buf *why)
{
	struct directory_user user;

	buf_printf(why, "cannot add user \"%.*s\": ", SLICE_FMT(typed));
	buf_add_str(why, "the name ");
	if (admin_user_name_prepare(typed, stored, why))
		return ERR_INVALID;
	if (!user_names_resolve(settings, txn, buf_slice(stored), &user))
		return ERR_NONE;
	buf_add_str(why, "already exists");
	if (!slice_eq(user.name, typed))
		buf_printf(why, " as \"%.*s\"", SLICE_FMT(user.name));
	return ERR_EXISTS;
}

static void new_step(struct admin_call *call)
{
	look_up(call, check_new);
}

void admin_user_name_new(struct admin_call *call, admin_step *next)
{
	begin(call, new_step, next);
}

const char *admin_user_name_warning(const struct node *node, struct slice name)
{
	struct store_txn *txn;
	bool hides;

	if (!node_read_begin(node, 0, &txn))
		return NULL;
	hides = roster_name_hides_alias(
		txn, name, user_names_default_domain(node->settings), name);
	store_end(&txn);
	return hides ? "an alias has the same name; its mail now goes only to "
		       "this user"
		     : NULL;
}
