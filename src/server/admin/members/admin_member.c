/*
 * Members of the cluster: token create, list; join; and the changes of one
 * member's row (drain, leave, replace, remove, roles ..).
 *
 * A change reads the row, says what it shall be, and proposes it under the
 * row's epoch; if somebody was faster, it begins anew. What then happens the
 * managers do; those who want to wait for it go on in admin_wait.c.
 */
#include <string.h>

#include "base/text/base64.h"
#include "base/digest.h"
#include "base/mem.h"
#include "base/text/units.h"
#include "cluster/directory/directory_command.h"
#include "cluster/directory/members/roles.h"
#include "cluster/plan/welcome.h"
#include "io/loop.h"
#include "node/core/cluster_clock.h"
#include "server/admin/admin_list.h"
#include "server/admin/members/admin_address.h"
#include "server/admin/admin_call.h"
#include "server/admin/admin_preview.h"
#include "server/admin/members/token_target.h"

/* A token's life, unless told otherwise. */
#define TOKEN_LIFE_MS (3600ull * 1000)

/* So often a change begins anew before it is given up. */
#define CHANGE_TRIES 10

json_t *admin_roles_json(uint8_t roles)
{
	json_t *names = json_array();

	for (unsigned role = 1; role <= DIRECTORY_ROLE_WITNESS; role <<= 1)
		if (roles_shown(roles) & role)
			field_append(names, roles_name(role));
	return names;
}

/* The option, or `otherwise`; false: the call has failed. */
static bool take_roles(struct admin_call *call, uint8_t otherwise,
		       uint8_t *roles_r)
{
	struct slice text = admin_text_or_none(call, "roles");

	*roles_r = otherwise;
	if (text.len == 0 || roles_of_text(text, roles_r))
		return true;
	return admin_fail(call, ERR_INVALID,
			  "the roles must be a comma-separated list of master, "
			  "frontend and backend, or witness alone");
}

static bool take_zone(struct admin_call *call, struct slice otherwise,
		      struct slice *zone_r)
{
	struct slice text = admin_text_or_none(call, "zone");

	*zone_r = text.data ? text : otherwise;
	if (directory_zone_ok(*zone_r))
		return true;
	return admin_fail(
		call, ERR_INVALID,
		"a zone is one word without commas, of up to %d bytes",
		DIRECTORY_ZONE_MAX);
}

/* ---- token ---- */

struct token_state {
	struct welcome_token token;
	uint64_t expires_at_ms;
	bool name_taken;
};

static void token_fini(struct admin_call *call)
{
	secret_wipe(call->state, sizeof(struct token_state));
}

static void token_made(struct admin_call *call)
{
	struct token_state *state = call->state;
	struct buf text = { 0 };

	welcome_token_write(&state->token, &text);
	admin_ok(call,
		 FIELDS("token", buf_cstr(&text), "name", state->token.name,
			"address", state->token.address, "expires",
			state->expires_at_ms / 1000, "name_taken",
			state->name_taken));
	secret_wipe(text.data, text.len);
	buf_fini(&text);
}

static bool take_life(struct admin_call *call, uint64_t *life_ms_r)
{
	struct slice text = admin_text_or_none(call, "life");

	*life_ms_r = TOKEN_LIFE_MS;
	if (!text.data || (units_duration(text, life_ms_r) == ERR_NONE &&
			   *life_ms_r <= DIRECTORY_TOKEN_LIFE_MAX_MS))
		return true;
	return admin_fail(
		call, ERR_INVALID,
		"a token's lifetime must be like \"1h\" or \"30m\", and at "
		"most \"7d\"");
}

static void create_token(struct admin_call *call)
{
	struct token_state *state =
		admin_new_state(call, sizeof(*state), token_fini);
	struct node *node = call->node;
	struct directory_token_put command = { 0 };
	struct directory_token *token = &command.token;
	uint64_t life_ms;
	enum err err;

	token->name = admin_name(call);
	token->weight = (uint32_t)admin_number(call, "weight", 1);
	if (!take_roles(call, DIRECTORY_ROLES_ALL, &token->roles) ||
	    !take_zone(call, SLICE_NONE, &token->zone) ||
	    !take_life(call, &life_ms))
		return;
	if (!directory_node_name_ok(token->name)) {
		admin_fail(call, ERR_INVALID,
			   "a node name must have 1 to %d letters, digits and "
			   "hyphens",
			   DIRECTORY_NODE_NAME_MAX);
		return;
	}
	if (node->settings->cluster.count == 0) {
		admin_fail(call, ERR_INVALID,
			   "this node does not listen for other nodes: set "
			   "listen.cluster");
		return;
	}
	if (!token_target_find(call, token, &state->token, &state->name_taken))
		return;
	node->random->fill(node->random, state->token.secret,
			   sizeof(state->token.secret));
	memcpy(state->token.name, token->name.data, token->name.len);
	state->expires_at_ms = node_guarded_time_ms(node) + life_ms;
	token->expires_at_ms = state->expires_at_ms;
	sha256(slice_of(state->token.secret, sizeof(state->token.secret)),
	       &token->hash);
	err = directory_token_put_encode(&command, admin_body(call));
	call->proposal.time_ms = state->expires_at_ms - life_ms;
	admin_propose(call, 0, DIRECTORY_TOKEN_PUT, err, "token create",
		      token_made);
}

void admin_token_create(struct admin_call *call)
{
	admin_read(call, create_token);
}

static json_t *token_json(const struct directory_token *token)
{
	return FIELDS("name", token->name, "roles",
		      admin_roles_json(token->roles), "zone", token->zone,
		      "expires", token->expires_at_ms / 1000, "node",
		      token->node);
}

static void list_tokens(struct admin_call *call unused_arg,
			struct store_txn *txn, struct admin_page *page)
{
	struct directory_walk walk;
	struct directory_token token;

	directory_token_walk(&walk, txn);
	while (directory_token_next(&walk, &token))
		field_append(page->items, token_json(&token));
	directory_walk_end(&walk);
}

void admin_token_list(struct admin_call *call)
{
	admin_list(call, "tokens", list_tokens);
}

/* ---- join ---- */

static void join_done(void *arg, enum err err, const char *why)
{
	struct admin_call *call = arg;
	const struct identity_file *identity = &call->node->identity;

	if (err)
		admin_fail(call, err, "join: %s", why[0] ? why : err_text(err));
	else
		admin_ok(call, FIELDS("node", identity->node, "name",
				      identity->name));
}

void admin_join(struct admin_call *call)
{
	node_join(call->node, admin_text_or_none(call, "address"),
		  admin_text_or_none(call, "token"), join_done, call);
}

/* ---- changes of one member ---- */

static void change_row(struct admin_call *call);

static void changed(struct admin_call *call)
{
	struct admin_change *change = &call->change;

	if (call->flow.err == ERR_STALE && ++change->tries < CHANGE_TRIES)
		admin_read_directory(call, change_row);
	else if (call->flow.err)
		admin_fail(call, call->flow.err, "%s: %s", change->what,
			   err_text(call->flow.err));
	else
		change->next(call);
}

static void change_row(struct admin_call *call)
{
	const struct admin_change *change = &call->change;
	struct directory_member_set command = { 0 };

	if (!directory_member_find_name(call->txn, change->name,
					&command.member))
		admin_fail(call, ERR_NOTFOUND,
			   "%s: no member has the name %.*s", change->what,
			   SLICE_FMT(change->name));
	else if (change->edit(call, &command))
		admin_try_propose(
			call, 0, DIRECTORY_MEMBER_SET,
			directory_member_set_encode(&command, admin_body(call)),
			changed);
}

void admin_change_member(struct admin_call *call, const char *what,
			 admin_edit *edit, admin_step *next)
{
	call->change = (struct admin_change){
		.name = admin_name(call),
		.what = what,
		.edit = edit,
		.next = next,
	};
	if (call->change.name.len == 0)
		call->change.name = slice_str(call->node->identity.name);
	admin_read_directory(call, change_row);
}

/* ---- what ends the command ---- */

/* Nothing is on the node any more that could be elsewhere. */
static void then_empty(struct admin_call *call)
{
	admin_await_empty(call, call->change.name, false);
}

/* It is no member any more. */
static void then_gone(struct admin_call *call)
{
	admin_await_empty(call, call->change.name, true);
}

/* ---- the changes ---- */

static bool to_draining(struct admin_call *call unused_arg,
			struct directory_member_set *command)
{
	command->fields = DIRECTORY_MEMBER_STATE;
	command->member.state = DIRECTORY_MEMBER_DRAINING;
	return true;
}

static bool to_active(struct admin_call *call unused_arg,
		      struct directory_member_set *command)
{
	command->fields = DIRECTORY_MEMBER_STATE;
	command->member.state = DIRECTORY_MEMBER_ACTIVE;
	command->member.successor = 0;
	return true;
}

/* Somebody else must vote in the directory, and have the mail. */
static bool can_lose(struct admin_call *call,
		     const struct directory_member *member, uint8_t roles)
{
	uint8_t left = 0;
	struct directory_member other;
	struct directory_walk walk;

	directory_member_walk(&walk, call->txn);
	while (directory_member_next(&walk, &other))
		if (other.node != member->node &&
		    other.state == DIRECTORY_MEMBER_ACTIVE)
			left |= roles_shown(other.roles);
	directory_walk_end(&walk);
	roles &= (uint8_t)~left;
	if ((roles & (DIRECTORY_ROLE_MASTER | DIRECTORY_ROLE_BACKEND)) == 0)
		return true;
	return admin_fail(call, ERR_CANNOT, "%s: %.*s is the last active %s",
			  call->change.what, SLICE_FMT(member->name),
			  roles & DIRECTORY_ROLE_MASTER ? "master" : "backend");
}

/* `changed`: one of them as it will be; or NULL. */
static bool has_place(const struct plan_cluster *cluster, struct slice zones,
		      const struct directory_member *changed)
{
	for (unsigned i = 0; i < cluster->member_count; i++) {
		struct plan_member member = cluster->members[i];

		if (changed && changed->node == member.node) {
			member.state = changed->state;
			member.roles = changed->roles;
			member.zone = changed->zone;
		}
		if (member.state != DIRECTORY_MEMBER_LEAVING &&
		    member.state != DIRECTORY_MEMBER_REMOVED &&
		    (roles_shown(member.roles) & DIRECTORY_ROLE_BACKEND) &&
		    directory_zone_allowed(zones, member.zone))
			return true;
	}
	return false;
}

/*
 * Groups that are to be in some zones (`group set`) would lose all replicas but
 * one if no node were there any more.
 */
static bool leaves_places(struct admin_call *call,
			  const struct directory_member *changed)
{
	struct plan_cluster cluster = { .member_count = 0 };
	struct arena arena = { 0 };
	bool good = plan_load(&cluster, call->txn, &arena) == ERR_NONE;

	if (!good)
		admin_fail(call, ERR_UNAVAILABLE,
			   "the directory cannot be read");
	for (unsigned i = 0; i < cluster.group_count && good; i++) {
		const struct plan_group *group = &cluster.groups[i];

		good = group->zone.len == 0 ||
		       !has_place(&cluster, group->zone, NULL) ||
		       has_place(&cluster, group->zone, changed);
		if (!good)
			admin_fail(call, ERR_CANNOT,
				   "%s: no other node is in a zone of group %u "
				   "(%.*s): see `murderctl group set`",
				   call->change.what, group->group,
				   SLICE_FMT(group->zone));
	}
	arena_fini(&arena);
	return good;
}

static void describe_leaving(struct admin_call *call,
			     const struct directory_member *member)
{
	admin_would(call, ADMIN_FINAL, "take %.*s out of the cluster",
		    SLICE_FMT(member->name));
	admin_preview_note(call, "its mail moves to other nodes first; it can "
				 "return only with an empty data directory");
}

static bool to_leaving(struct admin_call *call,
		       struct directory_member_set *command)
{
	command->fields = DIRECTORY_MEMBER_STATE;
	command->member.state = DIRECTORY_MEMBER_LEAVING;
	describe_leaving(call, &command->member);
	return can_lose(call, &command->member, command->member.roles) &&
	       leaves_places(call, &command->member);
}

/* As leaving, but it is said who takes over. */
static bool to_replaced(struct admin_call *call,
			struct directory_member_set *command)
{
	struct slice by = admin_text_or_none(call, "by");
	struct directory_member next;

	if (!directory_member_find_name(call->txn, by, &next) ||
	    next.state != DIRECTORY_MEMBER_ACTIVE ||
	    next.node == command->member.node)
		return admin_fail(
			call, ERR_NOTFOUND,
			"replace: %.*s is not another active member; join "
			"the new node first",
			SLICE_FMT(by));
	if (next.roles == ROLES_WITNESS &&
	    command->member.roles != ROLES_WITNESS)
		return admin_fail(
			call, ERR_CANNOT,
			"replace: %.*s is a witness, and can only replace "
			"another witness",
			SLICE_FMT(by));
	command->fields = DIRECTORY_MEMBER_STATE;
	command->member.state = DIRECTORY_MEMBER_LEAVING;
	command->member.successor = next.node;
	describe_leaving(call, &command->member);
	return leaves_places(call, &command->member);
}

/* The full nodes in `zones`, other than `node`, that accept replicas. */
static unsigned count_other_backends(struct store_txn *txn, uint32_t node,
				     struct slice zones)
{
	struct directory_member other;
	struct directory_walk walk;
	unsigned backends = 0;

	directory_member_walk(&walk, txn);
	while (directory_member_next(&walk, &other))
		backends +=
			other.node != node && other.weight > 0 &&
			other.state == DIRECTORY_MEMBER_ACTIVE &&
			(roles_shown(other.roles) & DIRECTORY_ROLE_BACKEND) &&
			directory_zone_allowed(zones, other.zone);
	directory_walk_end(&walk);
	return backends;
}

/* A witness can release its mail only to two full nodes. */
static bool may_become_witness(struct admin_call *call,
			       const struct directory_member *member)
{
	unsigned backends =
		count_other_backends(call->txn, member->node, SLICE_NONE);
	struct directory_group group;
	struct directory_walk walk;

	if (backends < 2)
		return admin_fail(
			call, ERR_CANNOT,
			"%.*s cannot become a witness: that needs two other "
			"active backends with a weight above 0, and the "
			"cluster has %u",
			SLICE_FMT(member->name), backends);
	directory_group_walk(&walk, call->txn);
	while (backends >= 2 && directory_group_next(&walk, &group))
		if (group.zone.len > 0 && group.wanted != 1 &&
		    directory_zone_allowed(group.zone, member->zone))
			backends = count_other_backends(call->txn, member->node,
							group.zone);
	directory_walk_end(&walk);
	if (backends < 2)
		admin_fail(call, ERR_CANNOT,
			   "%.*s cannot become a witness: that needs two other "
			   "active backends in the zones of group %u; see "
			   "`murderctl group set`",
			   SLICE_FMT(member->name), group.group);
	return backends >= 2;
}

static bool set_fields(struct admin_call *call,
		       struct directory_member_set *command)
{
	struct directory_member *member = &command->member;
	struct slice address = admin_text_or_none(call, "address");
	uint8_t roles = member->roles;

	command->fields = DIRECTORY_MEMBER_ROLES | DIRECTORY_MEMBER_ZONE |
			  DIRECTORY_MEMBER_WEIGHT;
	member->weight = (uint32_t)admin_number(call, "weight", member->weight);
	if (address.data) {
		command->fields |= DIRECTORY_MEMBER_ADDRESSES;
		member->addresses[0] = address;
		member->address_count = 1;
	}
	return take_roles(call, roles, &member->roles) &&
	       take_zone(call, member->zone, &member->zone) &&
	       (member->roles != ROLES_WITNESS || roles == ROLES_WITNESS ||
		may_become_witness(call, member)) &&
	       can_lose(call, member,
			roles_shown(roles) &
				(uint8_t)~roles_shown(member->roles)) &&
	       leaves_places(call, member);
}

static bool to_master(struct admin_call *call unused_arg,
		      struct directory_member_set *command)
{
	command->fields = DIRECTORY_MEMBER_ROLES;
	command->member.roles |= DIRECTORY_ROLE_MASTER;
	return true;
}

static bool from_master(struct admin_call *call,
			struct directory_member_set *command)
{
	command->fields = DIRECTORY_MEMBER_ROLES;
	if (command->member.roles == ROLES_WITNESS)
		return admin_fail(
			call, ERR_CANNOT,
			"demote: a witness exists to vote; use `murderctl "
			"node drain` or `murderctl leave`");
	command->member.roles &= (uint8_t)~DIRECTORY_ROLE_MASTER;
	if (command->member.roles)
		return can_lose(call, &command->member, DIRECTORY_ROLE_MASTER);
	return admin_fail(call, ERR_CANNOT,
			  "demote: the node has no other role");
}

void admin_node_drain(struct admin_call *call)
{
	admin_change_member(call, "node drain", to_draining, then_empty);
}

void admin_node_undrain(struct admin_call *call)
{
	admin_change_member(call, "node undrain", to_active, admin_done);
}

void admin_node_leave(struct admin_call *call)
{
	admin_change_member(call, "leave", to_leaving, then_gone);
}

void admin_node_replace(struct admin_call *call)
{
	admin_change_member(call, "node replace", to_replaced, then_gone);
}

static void set_member(struct admin_call *call)
{
	admin_change_member(call, "node set", set_fields, admin_done);
}

void admin_node_set(struct admin_call *call)
{
	if (admin_given(call, "address"))
		admin_address_try(call, set_member);
	else if (admin_given(call, "roles") || admin_given(call, "zone") ||
		 admin_given(call, "weight"))
		set_member(call);
	else
		admin_fail(call, ERR_INVALID,
			   "nothing to set: give --roles, --zone, --weight or "
			   "--address");
}

void admin_node_promote(struct admin_call *call)
{
	admin_change_member(call, "node promote", to_master, admin_done);
}

void admin_node_demote(struct admin_call *call)
{
	admin_change_member(call, "node demote", from_master, admin_done);
}
