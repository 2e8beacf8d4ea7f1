/*
 * mupdate allow, deny, list: who speaks for which servers of a Cyrus murder.
 */
#include "cluster/directory/directory_command.h"
#include "server/admin/accounts/admin_password.h"
#include "server/admin/admin_call.h"
#include "server/admin/admin_list.h"

void admin_mupdate_allow(struct admin_call *call)
{
	const struct directory_grant_put command = {
		.grant.user = call->user.name,
		.grant.servers = admin_text_or_none(call, "servers"),
		.grant.authoritative = admin_filled(call, "authoritative"),
	};

	if (admin_is(call, "servers", "*"))
		admin_warn(call, "anyone with this password can move the "
				 "mailboxes of all servers");
	admin_password_warn(call, &call->user);
	ADMIN_PROPOSE(call, GRANT_PUT, grant_put, &command, "mupdate allow",
		      admin_done);
}

void admin_mupdate_deny(struct admin_call *call)
{
	const struct directory_grant_drop command = { call->user.name };

	ADMIN_PROPOSE(call, GRANT_DROP, grant_drop, &command,
		      "mupdate deny: the grant of", admin_done);
}

static void list(struct admin_call *call unused_arg, struct store_txn *txn,
		 struct admin_page *page)
{
	struct directory_grant grant;
	struct directory_walk walk;

	directory_grant_walk(&walk, txn);
	while (directory_grant_next(&walk, &grant))
		field_append(page->items, FIELDS("name", grant.user, "servers",
						 grant.servers, "authoritative",
						 grant.authoritative));
	directory_walk_end(&walk);
}

void admin_mupdate_list(struct admin_call *call)
{
	admin_list(call, "grants", list);
}
