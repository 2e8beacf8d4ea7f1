/*
 * Waits for an account's binding in an admin call (admin_bind.h).
 */
#include "server/admin/accounts/admin_bind.h"

#include "server/accounts/login/login_bind.h"

static void changed_is_bound(void *owner, enum err err, enum binding binding)
{
	struct admin_call *call = owner;
	const char *warning = NULL;

	if (binding == BINDING_ABSENT &&
	    admin_is(call, "reset_identity", "yes"))
		warning = "no account source has this user, so the account may "
			  "be reserved; repeat the command when a source has "
			  "the user";
	else if (err)
		warning = "an account source gave no answer or differs from "
			  "the majority's; the account is bound to its user "
			  "when the source is back";
	if (warning && call->warning.len == 0)
		admin_warn(call, "%s", warning);
	call->work(call);
}

void admin_bind_changed(struct admin_call *call, admin_step *next)
{
	call->work = next;
	if (admin_read_end(call))
		login_bind(call->node, admin_name(call), false,
			   changed_is_bound, call);
}

static void target_is_bound(void *owner, enum err err,
			    enum binding binding unused_arg)
{
	struct admin_call *call = owner;

	if (err)
		admin_fail(call, err, LOGIN_BIND_FAILED);
	else
		call->work(call);
}

void admin_bind_before_data(struct admin_call *call, struct slice name,
			    admin_step *next)
{
	call->work = next;
	if (admin_read_end(call))
		login_bind(call->node, name, true, target_is_bound, call);
}
