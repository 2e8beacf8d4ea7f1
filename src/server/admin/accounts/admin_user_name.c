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

static void begin(struct admin_call *call, admin_step *step, admin_step *next)
{
	struct slice name;

	if (!admin_text(call, "name", &name))
		return;
	call->work = next;
	admin_read_directory(call, step);
}

/* ---- a user who exists ---- */

static void find_user(struct admin_call *call)
{
	struct directory_user *user = &call->user;
	struct buf *prepared = admin_buf(call);
	struct slice typed = admin_name(call);
	struct directory_user twin;

	if (!directory_user_find(call->txn, typed, user) &&
	    !auth_user_prepare(typed, prepared))
		typed = buf_slice(prepared);
	if (!user_names_resolve(call->node->settings, call->txn, typed, user)) {
		admin_fail(call, ERR_NOTFOUND, "user \"%.*s\" does not exist",
			   SLICE_FMT(typed));
	} else if (!slice_eq(user->name, typed) &&
		   directory_user_find_twin(call->txn, user->name, &twin)) {
		admin_fail(call, ERR_INVALID,
			   "\"%.*s\" may be \"%.*s\" or \"%.*s\": use the "
			   "exact spelling",
			   SLICE_FMT(typed), SLICE_FMT(user->name),
			   SLICE_FMT(twin.name));
	} else {
		user->name = arena_slice(&call->arena, user->name);
		field_set(call->args, "name", user->name);
		call->work(call);
	}
}

void admin_user_name_find(struct admin_call *call, admin_step *next)
{
	begin(call, find_user, next);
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

static void check_new(struct admin_call *call)
{
	struct slice typed = admin_name(call);
	struct buf *stored = admin_buf(call);
	struct buf *why = admin_buf(call);
	struct directory_user user;

	buf_printf(why, "cannot add user \"%.*s\": the name ",
		   SLICE_FMT(typed));
	if (admin_user_name_prepare(typed, stored, why)) {
		admin_fail(call, ERR_INVALID, "%s", buf_cstr(why));
	} else if (user_names_resolve(call->node->settings, call->txn,
				      buf_slice(stored), &user)) {
		buf_add_str(why, "already exists");
		if (!slice_eq(user.name, typed))
			buf_printf(why, " as \"%.*s\"", SLICE_FMT(user.name));
		admin_fail(call, ERR_EXISTS, "%s", buf_cstr(why));
	} else {
		field_set(call->args, "name", buf_slice(stored));
		call->work(call);
	}
}

void admin_user_name_new(struct admin_call *call, admin_step *next)
{
	begin(call, check_new, next);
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
