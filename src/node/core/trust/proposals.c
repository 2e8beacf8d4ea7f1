/*
 * Which commands a leader takes from which member (trust.h).
 *
 * A witness may propose only what is listed here, so a new command is closed
 * to it. Frontends and backends may propose all but what is listed. The
 * commands of `recover` and the planner do not come here while their node
 * leads.
 */
#include "cluster/access/actor.h"
#include "cluster/directory/accounts/api_token.h"
#include "cluster/directory/members/closed_group.h"
#include "cluster/directory/accounts/former_domain.h"
#include "cluster/directory/accounts/profile.h"
#include "cluster/directory/accounts/people.h"
#include "cluster/directory/members/roles.h"
#include "cluster/directory/secrets/dkim.h"
#include "cluster/directory/undo/erasure.h"
#include "cluster/directory/undo/lost_nodes.h"
#include "cluster/directory/undo/undo.h"
#include "cluster/mailgroup/mailgroup_command.h"
#include "cluster/plan/plan.h"
#include "cluster/plan/upgrade.h"
#include "node/core/node_peers.h"
#include "node/core/node_read.h"
#include "node/core/trust/certificate_settings.h"
#include "node/core/trust/copy_settings.h"
#include "node/core/trust/trust.h"

struct proposed {
	const struct node *node;
	uint32_t from;
	enum trust trust;
	struct slice body;
	struct store_txn *txn; /* of the directory, for a `rule` */
};

/* Is it allowed? A body that does not decode is not. */
typedef bool rule(const struct proposed *p);

/* ---- members and settings ---- */

/* A node may drain or leave, but cannot take back a `leave` or `replace`. */
static bool may_set_own_state(const struct proposed *p,
			      const struct directory_member *wanted)
{
	struct directory_member row;

	if (!directory_member_find(p->txn, p->from, &row))
		return false;
	return wanted->successor == row.successor &&
	       wanted->state != DIRECTORY_MEMBER_REMOVED &&
	       (row.state != DIRECTORY_MEMBER_LEAVING ||
		wanted->state == row.state);
}

static bool may_set_member(const struct proposed *p)
{
	const unsigned own = DIRECTORY_MEMBER_ADDRESSES |
			     DIRECTORY_MEMBER_FEATURE_LEVEL |
			     DIRECTORY_MEMBER_KEYS;
	struct directory_member_set set;

	if (directory_member_set_decode(p->body, &set))
		return false;
	if (set.fields != DIRECTORY_MEMBER_STATE)
		return set.member.node == p->from && (set.fields & ~own) == 0;
	if (set.member.node == p->from)
		return may_set_own_state(p, &set.member);
	/* `recover` must run where the mail group has survived. */
	return p->trust != TRUST_FRONTEND &&
	       set.member.state == DIRECTORY_MEMBER_REMOVED &&
	       set.member.node != p->node->identity.node &&
	       !peers_may_reach(p->node->peers, set.member.node);
}

/* A node writes its own report of settings, and clears a removed member's. */
static bool may_report(const struct proposed *p, struct slice name)
{
	struct directory_member row;
	uint64_t node;

	while (slice_find(name, '.') < name.len)
		(void)slice_cut(&name, '.');
	if (!slice_to_u64(name, NODE_ID_MAX, &node))
		return false;
	return node == p->from ||
	       (directory_member_find(p->txn, (uint32_t)node, &row) &&
		row.state == DIRECTORY_MEMBER_REMOVED);
}

static bool may_put_setting(const struct proposed *p)
{
	static const char *const of_masters[] = {
		API_TOKEN_SETTING,     ROLES_SETTING,
		PLAN_SETTING_GROUPS,   PLAN_SETTING_WANTED,
		PLAN_SETTING_ZONES,    PLAN_SETTING_WEIGHT,
		UPGRADE_HOLD_SETTING,  SECRETS_KEY_SETTING,
		DOMAIN_RENAME_SETTING, DKIM_SETTING_PREFIX,
	};
	struct directory_setting_put put;

	if (directory_setting_put_decode(p->body, &put))
		return false;
	if (slice_has_prefix(put.name, SLICE_LIT(DIRECTORY_REPORT_PREFIX)))
		return may_report(p, put.name);
	/* An ACME client's hook runs where port 80 is, so on a frontend. */
	if (slice_has_prefix(put.name, SLICE_LIT(CERTIFICATE_PREFIX)))
		return p->trust != TRUST_WITNESS && put.value.len > 0 &&
		       slice_eq(put.name, SLICE_LIT(CERTIFICATE_SETTING));
	for (size_t i = 0; i < ARRAY_LEN(of_masters); i++)
		if (slice_has_prefix(put.name, slice_str(of_masters[i])))
			return false;
	return p->trust != TRUST_WITNESS ||
	       slice_eq(put.name, SLICE_LIT(COPY_SETTING_ERA)) ||
	       slice_has_prefix(put.name, SLICE_LIT(CLOSED_GROUP_SETTING)) ||
	       slice_has_prefix(put.name, SLICE_LIT(LOST_NODE_PREFIX));
}

/* A node speaks only for itself, and a witness only gives the key up. */
static bool may_edit_secrets(const struct proposed *p)
{
	struct directory_secrets_edit edit;

	if (directory_secrets_edit_decode(p->body, &edit) ||
	    (edit.action < SECRETS_SEAL && edit.node != p->from))
		return false;
	return p->trust != TRUST_WITNESS || edit.action == SECRETS_LOSE ||
	       edit.action == SECRETS_RELEASE;
}

/* ---- administrators, proxies and MUPDATE accounts ---- */

static bool may_set_account(const struct proposed *p)
{
	struct directory_account_set set;
	struct directory_account now;

	if (directory_account_set_decode(p->body, &set))
		return false;
	directory_account_get(p->txn, set.account.user, &now);
	/* A foreign backend decides on its users' passwords. */
	if ((set.fields & DIRECTORY_ACCOUNT_BACKEND) &&
	    !slice_eq(set.account.backend, now.backend) &&
	    account_is_privileged(p->txn, set.account.user))
		return false;
	return (!(set.fields & DIRECTORY_ACCOUNT_ADMIN) ||
		set.account.admin == now.admin) &&
	       (!(set.fields & DIRECTORY_ACCOUNT_PROXY) ||
		set.account.proxy == now.proxy);
}

/* The location of an INBOX chooses a backend too. */
static bool may_load_foreign(const struct proposed *p)
{
	struct directory_foreign_load load;
	struct directory_foreign_row row;

	if (directory_foreign_load_decode(p->body, &load))
		return false;
	while (directory_foreign_row_next(&load.rows, &row))
		if (account_inbox_is_privileged(p->txn, row.name))
			return false;
	return true;
}

/* A login upgrades a hash, and takes the quota from an account source. */
static bool may_set_user(const struct proposed *p)
{
	unsigned harmless = DIRECTORY_USER_QUOTA;
	struct directory_user_set set;

	if (directory_user_set_decode(p->body, &set))
		return false;
	if (set.fields & DIRECTORY_USER_UPGRADE)
		harmless |= DIRECTORY_USER_UPGRADE | DIRECTORY_USER_KEYS;
	return (set.fields & ~harmless) == 0 ||
	       !account_is_privileged(p->txn, set.name);
}

static bool changes_logins(const struct directory_profile_edit *edit)
{
	if (edit->action == PROFILE_SET)
		return edit->sets_identity || edit->enable || edit->disable;
	if (edit->action == PROFILE_ADD)
		return !credential_is_session(&edit->credential);
	return edit->action == PROFILE_PASSWORD ||
	       edit->action == PROFILE_SEND_LIMIT ||
	       edit->action == PROFILE_FACTOR_ON ||
	       edit->action == PROFILE_FACTOR_RESET ||
	       edit->action == PROFILE_FACTOR_RENEW ||
	       edit->action == PROFILE_FACTOR_OFF;
}

/* With a session, the user acts on the account page. Apply checks that. */
static bool may_edit_profile(const struct proposed *p)
{
	struct directory_profile_edit edit;

	return !directory_profile_edit_decode(p->body, &edit) &&
	       (edit.session != 0 || !changes_logins(&edit) ||
		!account_is_privileged(p->txn, edit.owner.name));
}

static bool may_remove_user(const struct proposed *p)
{
	struct directory_user_remove command;

	return !directory_user_remove_decode(p->body, &command) &&
	       !account_is_privileged(p->txn, command.name);
}

static bool may_erase_user(const struct proposed *p)
{
	struct directory_user_erase command;

	return !directory_user_erase_decode(p->body, &command) &&
	       (command.action != ERASURE_BEGIN ||
		!account_is_privileged(p->txn, command.erasure.name));
}

static bool may_rename_user(const struct proposed *p)
{
	struct directory_user_rename command;

	return !directory_user_rename_decode(p->body, &command) &&
	       !account_is_privileged(p->txn, command.from);
}

static bool may_undelete_user(const struct proposed *p)
{
	struct directory_user_undelete command;

	return !directory_user_undelete_decode(p->body, &command) &&
	       (command.no_password ||
		!undo_keeps_privileges(p->txn, command.intent));
}

static bool may_edit_roster(const struct proposed *p)
{
	struct directory_roster_edit command;

	return !directory_roster_edit_decode(p->body, &command) &&
	       command.kind != ROSTER_DOMAIN;
}

static bool may_rejoin_roster(const struct proposed *p)
{
	struct directory_roster_rejoin command;

	return !directory_roster_rejoin_decode(p->body, &command) &&
	       command.entry.kind != ROSTER_DOMAIN;
}

/* A domain takes its administrators and tokens with it. */
static bool may_set_domain(const struct proposed *p)
{
	struct directory_domain_set command;

	return !directory_domain_set_decode(p->body, &command) && command.add;
}

/* ---- by kind ---- */

static bool never(const struct proposed *p unused_arg)
{
	return false;
}

/* JOIN has no rule: its token is the permission. */
static rule *const rules[DIRECTORY_COMMAND_COUNT] = {
	[DIRECTORY_ROW_MEMBER_ADD] = never,
	[DIRECTORY_ROW_MEMBER_SET] = may_set_member,
	[DIRECTORY_ROW_GROUP_PUT] = never,
	[DIRECTORY_ROW_FEATURE_RAISE] = never,
	[DIRECTORY_ROW_TOKEN_PUT] = never,
	[DIRECTORY_ROW_TOKEN_DROP] = never,
	[DIRECTORY_ROW_SETTING_PUT] = may_put_setting,
	[DIRECTORY_ROW_SECRETS_EDIT] = may_edit_secrets,
	[DIRECTORY_ROW_GRANT_PUT] = never,
	[DIRECTORY_ROW_GRANT_DROP] = never,
	[DIRECTORY_ROW_BACKEND_PUT] = never,
	[DIRECTORY_ROW_BACKEND_DROP] = never,
	[DIRECTORY_ROW_ACCOUNT_SET] = may_set_account,
	[DIRECTORY_ROW_FOREIGN_LOAD] = may_load_foreign,
	[DIRECTORY_ROW_USER_SET] = may_set_user,
	[DIRECTORY_ROW_PROFILE_EDIT] = may_edit_profile,
	[DIRECTORY_ROW_USER_REMOVE] = may_remove_user,
	[DIRECTORY_ROW_USER_ERASE] = may_erase_user,
	[DIRECTORY_ROW_USER_RENAME] = may_rename_user,
	[DIRECTORY_ROW_USER_UNDELETE] = may_undelete_user,
	[DIRECTORY_ROW_ROSTER_EDIT] = may_edit_roster,
	[DIRECTORY_ROW_ROSTER_REJOIN] = may_rejoin_roster,
	[DIRECTORY_ROW_DOMAIN_SET] = may_set_domain,
	[DIRECTORY_ROW_DOMAIN_RENAME] = never,
};

static enum err check_witness(uint32_t group, uint16_t kind)
{
	if (kind == COMMAND_REGISTER || kind == COMMAND_CANCEL ||
	    kind == COMMAND_SCRUB)
		return ERR_NONE;
	if (group == 0)
		return kind == DIRECTORY_MEMBER_SET ||
				       kind == DIRECTORY_SETTING_PUT ||
				       kind == DIRECTORY_SECRETS_EDIT ||
				       kind == DIRECTORY_LOGINS_NOTE
			       ? ERR_NONE
			       : ERR_DENIED;
	/* A delivery that began before the change of role must not bounce. */
	if (kind == MAILGROUP_DELIVER || kind == MAILGROUP_DELIVER_WINDOW ||
	    kind == MAILGROUP_FILTER)
		return ERR_UNAVAILABLE;
	return ERR_DENIED;
}

enum err trust_check_proposal(const struct node *node, uint32_t from,
			      uint32_t group, const struct command *command)
{
	struct proposed p = { node, from, trust_of(node, from), command->body,
			      NULL };
	uint16_t kind = command->kind;
	enum err err = p.trust == TRUST_WITNESS ? check_witness(group, kind)
						: ERR_NONE;
	size_t row;

	if (err || p.trust == TRUST_FULL || group != 0 ||
	    !directory_command_row(kind, &row) || !rules[row])
		return err;
	if (!node_read_begin(node, 0, &p.txn))
		return ERR_UNAVAILABLE;
	err = rules[row](&p) ? ERR_NONE : ERR_DENIED;
	return node_read_end(&p.txn) ? err : ERR_UNAVAILABLE;
}

enum err trust_check_own(const struct node *node, uint32_t group, uint16_t kind,
			 struct slice body)
{
	const struct command command = { .kind = kind, .body = body };
	struct store_txn *txn;
	bool restricts;

	if (!trust_only_votes(node))
		return ERR_NONE;
	if (!node_read_begin(node, 0, &txn))
		return ERR_UNAVAILABLE;
	restricts = trust_restricts_self(node, txn);
	if (!node_read_end(&txn))
		return ERR_UNAVAILABLE;
	return restricts ? trust_check_proposal(node, node->identity.node,
						group, &command)
			 : ERR_NONE;
}

static void refused(struct task *task)
{
	struct proposal *proposal = container_of(task, struct proposal, task);

	proposal->done(proposal);
}

void trust_propose(const struct node *node, uint32_t group,
		   struct proposer *proposer, struct proposal *proposal,
		   proposal_done *done)
{
	enum err err = trust_check_own(node, group, proposal->kind,
				       buf_slice(&proposal->body));

	if (!err) {
		proposer_propose(proposer, proposal, done);
		return;
	}
	proposal->err = err;
	proposal->done = done;
	task_post(proposal->home, &proposal->task, refused);
}
