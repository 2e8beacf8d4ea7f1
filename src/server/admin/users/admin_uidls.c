/*
 * uidls.put: stores a part of the POP3 UIDLs that an import has found.
 *
 *   {"name": user, "number": n, "part": base64}
 */
#include "base/text/base64.h"
#include "cluster/directory/accounts/uidls.h"
#include "server/admin/accounts/admin_user_name.h"

static void stored(struct admin_call *call)
{
	admin_ok(call, NULL);
}

static void user_found(struct admin_call *call)
{
	struct directory_uidls_put put = {
		.owner.name = admin_text_or_none(call, "name"),
		.number = (uint32_t)json_integer_value(
			json_object_get(call->args, "number")),
	};
	struct directory_user user;
	struct buf part = { 0 };
	struct store_txn *txn;
	enum err err;

	if (!admin_read(call, 0, &txn))
		return;
	if (directory_user_find(txn, put.owner.name, &user))
		put.owner.id = user.id;
	if (!admin_read_end(call, &txn))
		return;
	err = base64_decode(admin_text_or_none(call, "part"), &part);
	put.part = buf_slice(&part);
	if (!err)
		err = directory_uidls_put_encode(&put, admin_body(call));
	buf_fini(&part);
	admin_propose(call, 0, DIRECTORY_UIDLS_PUT, err,
		      "cannot store the UIDLs of", stored);
}

void admin_uidls_put(struct admin_call *call)
{
	if (admin_all_know(call, DIRECTORY_UIDLS_PUT))
		admin_user_name_find(call, user_found);
}
