/*
 * `murderctl recover bodies`: after a disaster some messages may have no text
 * any more. Until the group has given it up, no replica counts as whole, so
 * none begins to vote.
 *
 * HUNT -> with "declare": LOST for each that nobody has -> the answer
 */
#include "base/mem.h"
#include "server/admin/repair/admin_hunt.h"

static void hunt_fini(struct admin_call *call)
{
	struct admin_hunt *hunt = call->state;

	admin_hunt_fini(hunt);
	mem_free(hunt);
}

static void answer(struct admin_call *call)
{
	const struct admin_hunt *hunt = call->state;

	admin_ok(call, json_pack("{s:I, s:I, s:I, s:I, s:I, s:I, s:I}",
				 "missing", (json_int_t)hunt->missing,
				 "waiting", (json_int_t)hunt->waiting,
				 "brought", (json_int_t)hunt->brought,
				 "unasked", (json_int_t)hunt->unasked, "lost",
				 (json_int_t)hunt->lost, "declared",
				 (json_int_t)hunt->declared, "unchecked_groups",
				 (json_int_t)hunt->unchecked_groups));
}

static void hunted(struct admin_call *call)
{
	if (json_is_true(json_object_get(call->args, "declare")))
		admin_hunt_declare(call, call->state, "recover bodies", answer);
	else
		answer(call);
}

void admin_recover_bodies(struct admin_call *call)
{
	struct admin_hunt *hunt = mem_zalloc(1, sizeof(*hunt));

	call->state = hunt;
	call->fini = hunt_fini;
	if (call->node->is_witness)
		admin_fail(call, ERR_CANNOT,
			   "recover bodies: a witness does not track missing "
			   "bodies; run the command on a full node");
	else
		admin_hunt_begin(call, hunt, 0, hunted);
}
