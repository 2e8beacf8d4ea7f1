/*
 * `murderctl placement on|off|pause|resume|leaders`. Each writes settings of
 * the directory, and can be repeated.
 */
#include "cluster/directory/directory_command.h"
#include "cluster/plan/balance/placement_settings.h"
#include "server/admin/admin_call.h"

static void put(struct admin_call *call, const char *name, const char *value,
		admin_step *next)
{
	admin_propose(call, 0, DIRECTORY_SETTING_PUT,
		      placement_setting_encode(name, value, admin_body(call)),
		      "cannot change placement", next);
}

void admin_placement_on(struct admin_call *call)
{
	put(call, PLACEMENT_AUTOMATIC, "yes", admin_done);
}

static void cancel_request(struct admin_call *call)
{
	put(call, PLACEMENT_REQUESTED, "no", admin_done);
}

void admin_placement_off(struct admin_call *call)
{
	put(call, PLACEMENT_AUTOMATIC, "no", cancel_request);
}

void admin_placement_pause(struct admin_call *call)
{
	put(call, PLACEMENT_PAUSED, "yes", admin_done);
}

void admin_placement_resume(struct admin_call *call)
{
	put(call, PLACEMENT_PAUSED, "", admin_done);
}

static bool can_lead_in(struct store_txn *txn, struct slice zone)
{
	struct directory_member member;
	struct directory_walk walk;
	bool found = false;

	directory_member_walk(&walk, txn);
	while (!found && directory_member_next(&walk, &member))
		found = member.state != DIRECTORY_MEMBER_REMOVED &&
			member.roles != DIRECTORY_ROLE_FRONTEND &&
			(member.roles & DIRECTORY_ROLE_WITNESS) == 0 &&
			slice_eq(member.zone, zone);
	directory_walk_end(&walk);
	return found;
}

void admin_placement_leaders(struct admin_call *call)
{
	struct slice zone = admin_text_or_none(call, "zone");

	if (!zone.data && !admin_text(call, "zone", &zone))
		return;
	if (zone.len == 0 || can_lead_in(call->txn, zone))
		put(call, PLACEMENT_LEADER_ZONE,
		    json_string_value(json_object_get(call->args, "zone")),
		    admin_done);
	else
		admin_fail(call, ERR_NOTFOUND,
			   "no node in zone \"%.*s\" can lead; `murderctl "
			   "status` lists "
			   "the zones and roles",
			   SLICE_FMT(zone));
}
