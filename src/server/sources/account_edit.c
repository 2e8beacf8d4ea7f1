/*
 * The commands of account_edit.h.
 */
#include "server/sources/account_edit.h"

#include "base/log_event.h"
#include "cluster/access/actor.h"
#include "cluster/directory/accounts/people.h"
#include "cluster/directory/accounts/profile.h"
#include "node/core/cluster_clock.h"
#include "node/core/node.h"
#include "node/settings/source_settings.h"
#include "server/accounts/login/login_identity.h"
#include "server/accounts/login/login_owner.h"
#include "server/core/conn/own_command.h"
#include "server/core/json/json_fields.h"

const char *standing_name(enum standing_state state)
{
	static const char *const names[] = {
		[STANDING_PRESENT] = "present",
		[STANDING_GONE] = "gone",
		[STANDING_REPLACED] = "replaced",
		[STANDING_RENAMED] = "renamed",
	};

	return names[state];
}

void account_edit_load(struct account_edit *edit, const struct node *node,
		       struct store_txn *txn, const struct directory_user *user)
{
	struct standing *standing = &edit->standing;
	struct directory_history history;
	struct profile profile;
	bool is_local_user = login_is_judged_by_source(node, txn, user);

	buf_set(&edit->name, user->name);
	edit->id = user->id;
	edit->bound = login_identity_bound(node, txn, user->name);
	edit->is_judged = is_local_user || edit->bound != 0;
	edit->is_kept = !is_local_user ||
			!account_is_able(txn, user, ACCOUNT_LAPSES) ||
			account_is_privileged(txn, user->name);
	edit->has_standing = standing_find(txn, user->id, standing);
	standing->state = standing_state(txn, standing);
	buf_set(&edit->successor, standing->successor);
	standing->successor = buf_slice(&edit->successor);
	directory_history_get(txn, user->id, &history);
	/* A principal of the map needs no user in a source. */
	edit->was_used = !node->settings->kerberos.map_file &&
			 ((history.login_s != 0 && user->mailboxes > 0) ||
			  standing->stamp != 0 || edit->bound != 0);
	if (edit->has_standing)
		return;
	(void)profile_find(txn, user->id, &profile);
	standing->identity = profile.identity;
	/* An administrator who has renamed it may want to keep it. */
	standing->was_shown = profile.identity != 0 &&
			      profile.identity != LOGIN_IDENTITY_NOBODY &&
			      history.former_name.len == 0;
}

void account_edit_fini(struct account_edit *edit)
{
	buf_fini(&edit->name);
	buf_fini(&edit->successor);
}

struct standing account_edit_plan(const struct account_edit *edit,
				  const struct node *node,
				  enum standing_state state)
{
	struct standing standing = edit->standing;

	if (state == STANDING_PRESENT)
		standing.since_s = 0;
	else if (state != standing.state || standing.since_s == 0)
		standing.since_s = node_time_ms(node) / 1000;
	if (state != STANDING_RENAMED)
		standing.successor = SLICE_NONE;
	if (state != STANDING_PRESENT && edit->was_used)
		standing.has_left = true;
	standing.has_left =
		(standing.has_left || standing_has_left(&edit->standing)) &&
		node_has(node, FEATURE_DORMANT);
	standing.state = state;
	standing.is_listed &= state == STANDING_GONE;
	standing.hides_shares = state != STANDING_PRESENT &&
				standing.was_shown && !edit->is_kept &&
				source_settings_follow(node->settings);
	return standing;
}

static void log_state(const struct account_edit *edit,
		      const struct standing *standing)
{
	struct log_event event;

	log_event_begin(&event, "account");
	log_event_str(&event, "change", standing_name(standing->state));
	log_event_text(&event, "user", buf_slice(&edit->name));
	if (standing->state == STANDING_RENAMED)
		log_event_text(&event, "perhaps_to", standing->successor);
	log_event_write(&event, LOG_LEVEL_INFO);
}

struct flow_next account_edit_store(struct account_edit *edit,
				    struct flow *flow,
				    const struct standing *standing,
				    unsigned next)
{
	const struct directory_profile_edit command = {
		.owner = { buf_slice(&edit->name), edit->id },
		.action = PROFILE_STANDING,
		.sets_identity = standing->identity != edit->standing.identity,
		.standing = *standing,
	};

	if (standing->state != edit->standing.state)
		log_state(edit, standing);
	return flow_propose(
		flow, 0, DIRECTORY_PROFILE_EDIT,
		directory_profile_edit_encode(&command, flow_command(flow)),
		next);
}

static struct flow_next run(struct account_edit *edit, struct flow *flow,
			    const char *command, json_t *args, unsigned next)
{
	field_set(args, "name", buf_slice(&edit->name));
	field_set(args, "user_id", edit->id);
	return own_command_await(
		flow, (struct own_command){ "source", command, args, NULL },
		next);
}

struct flow_next account_edit_rename(struct account_edit *edit,
				     struct flow *flow, struct slice to,
				     unsigned next)
{
	return run(edit, flow, "user.rename", FIELDS("to", to), next);
}

struct flow_next account_edit_remove(struct account_edit *edit,
				     struct flow *flow, unsigned next)
{
	return run(edit, flow, "user.remove", json_object(), next);
}
