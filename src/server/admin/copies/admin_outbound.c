/*
 * `murderctl outbound`.
 */
#include "node/core/node.h"
#include "node/core/trust/copy_settings.h"
#include "server/admin/admin_preview.h"

static void put_setting(struct admin_call *call, struct slice value)
{
	admin_put_setting(call, COPY_SETTING_OUTBOUND, value,
			  "cannot switch outbound connections", admin_done);
}

void admin_outbound_disable(struct admin_call *call)
{
	put_setting(call, SLICE_LIT(COPY_OUTBOUND_OFF));
}

void admin_outbound_enable(struct admin_call *call)
{
	if (call->node->identity.copy_of[0]) {
		admin_fail(call, ERR_BUSY,
			   "this copy is still being detached; see `murderctl "
			   "status`");
		return;
	}
	admin_would(call,
		    call->node->outbound_off ? ADMIN_FINAL : ADMIN_REVERSIBLE,
		    "connect to other servers, and send all queued mail and "
		    "events");
	admin_preview_note(call, "a copy would repeat what its original has "
				 "sent: see `murderctl queue list` and "
				 "`murderctl events list`");
	put_setting(call, SLICE_NONE);
}
