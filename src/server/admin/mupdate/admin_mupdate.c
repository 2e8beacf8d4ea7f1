/*
 * mupdate allow, deny, list: who speaks for which servers of a Cyrus murder.
 */
#include "cluster/directory/directory_command.h"
#include "server/admin/admin_call.h"
#include "server/admin/accounts/admin_user_name.h"
#include "server/admin/admin_list.h"

static void done(struct admin_call *call)
{
	admin_ok(call, NULL);
}

static void allowed(struct admin_call *call)
{
	bool any =
		slice_eq(admin_text_or_none(call, "servers"), SLICE_LIT("*"));

	admin_ok(call, any ? json_pack("{s:s}", "warning",
				       "anyone with this password can move the "
				       "mailboxes of all servers")
			   : NULL);
}

static void allow(struct admin_call *call)
{
	struct directory_grant_put command = {
		.grant = {
			.servers = admin_text_or_none(call, "servers"),
			.authoritative =
				admin_text_or_none(call, "authoritative").len >
				0,
		},
	};
	enum err err;

	if (!admin_text(call, "name", &command.grant.user))
		return;
	err = directory_grant_put_encode(&command, admin_body(call));
	admin_propose(call, 0, DIRECTORY_GRANT_PUT, err, "mupdate allow",
		      allowed);
}

void admin_mupdate_allow(struct admin_call *call)
{
	if (admin_all_know(call, DIRECTORY_GRANT_PUT))
		admin_user_name_find(call, allow);
}

static void deny(struct admin_call *call)
{
	struct directory_grant_drop command;
	enum err err;

	if (!admin_text(call, "name", &command.user))
		return;
	err = directory_grant_drop_encode(&command, admin_body(call));
	admin_propose(call, 0, DIRECTORY_GRANT_DROP, err,
		      "mupdate deny: the grant of", done);
}

void admin_mupdate_deny(struct admin_call *call)
{
	if (admin_all_know(call, DIRECTORY_GRANT_DROP))
		admin_user_name_find(call, deny);
}

static void list(struct admin_call *call unused_arg, struct store_txn *txn,
		 struct admin_page *page)
{
	struct directory_grant grant;
	struct directory_walk walk;

	directory_grant_walk(&walk, txn);
	while (directory_grant_next(&walk, &grant))
		json_array_append_new(
			page->items,
			json_pack("{s:o, s:o, s:b}", "name",
				  admin_string(grant.user), "servers",
				  admin_string(grant.servers), "authoritative",
				  (int)grant.authoritative));
	directory_walk_end(&walk);
}

void admin_mupdate_list(struct admin_call *call)
{
	admin_list(call, "grants", list);
}
