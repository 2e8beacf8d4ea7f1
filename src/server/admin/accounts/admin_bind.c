/*
 * Waits for an account's binding in an admin call (admin_bind.h).
 */
#include "server/admin/accounts/admin_bind.h"

#include "server/accounts/login/login_bind.h"

/* The result travels in the request, which lives as long as the call. */
#define UNBOUND_KEY "unbound"
#define ABSENT_KEY "absent"

static void changed_is_bound(void *owner, enum err err, enum binding binding)
{
	struct admin_call *call = owner;

	json_object_set_new(call->args, UNBOUND_KEY, json_boolean(err));
	json_object_set_new(call->args, ABSENT_KEY,
			    json_boolean(binding == BINDING_ABSENT));
	call->work(call);
}

void admin_bind_changed(struct admin_call *call, admin_step *next)
{
	call->work = next;
	login_bind(call->node, admin_text_or_none(call, "name"), false,
		   changed_is_bound, call);
}

const char *admin_bind_warning(const struct admin_call *call)
{
	if (slice_eq(admin_text_or_none(call, "reset_identity"),
		     SLICE_LIT("yes")) &&
	    json_is_true(json_object_get(call->args, ABSENT_KEY)))
		return "no account source has this user, so the account may be "
		       "reserved; repeat the command when a source has the "
		       "user";
	return json_is_true(json_object_get(call->args, UNBOUND_KEY))
		       ? "an account source gave no answer or differs from the "
			 "majority's; the account is bound to its user when "
			 "the source is back"
		       : NULL;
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
	login_bind(call->node, name, true, target_is_bound, call);
}
