/*
 * uidls.put: stores a part of the POP3 UIDLs that an import has found.
 *
 *   {"name": user, "number": n, "part": base64}
 */
#include "base/text/base64.h"
#include "cluster/directory/accounts/uidls.h"
#include "server/admin/admin_call.h"

void admin_uidls_put(struct admin_call *call)
{
	struct directory_uidls_put put = {
		.owner = { .name = call->user.name, .id = call->user.id },
		.number = (uint32_t)field_number(call->args, "number"),
	};
	struct buf *part = admin_buf(call);
	enum err err = base64_decode(admin_text_or_none(call, "part"), part);

	put.part = buf_slice(part);
	if (!err)
		err = directory_uidls_put_encode(&put, admin_body(call));
	admin_propose(call, 0, DIRECTORY_UIDLS_PUT, err,
		      "cannot store the UIDLs of", admin_done);
}
