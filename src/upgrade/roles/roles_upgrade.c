/*
 * The converter of roles_upgrade.h.
 */
#include "upgrade/roles/roles_upgrade.h"

#include <string.h>

#include "base/log.h"
#include "cluster/access/actor.h"
#include "cluster/directory/accounts/roster.h"
#include "cluster/directory/directory_command.h"
#include "cluster/directory/members/roles.h"
#include "cluster/directory/migration/backends.h"
#include "cluster/plan/needs.h"
#include "node/core/node_read.h"
#include "node/flow/job.h"
#include "server/health/troubles.h"
#include "server/core/conn/server.h"
#include "server/core/settings/majority.h"
#include "upgrade/defaults/created.h"

#define REASONS_MAX 3000 /* bytes; further reasons are left out */

/* From these levels on, `init` wrote "on" or "strict", and its own level. */
#define CREATED_ON 11
#define CREATED_STRICT 22

#define LISTENERS_OF_USERS                                      \
	(1U << NEED_IMAP | 1U << NEED_POP3 | 1U << NEED_SIEVE | \
	 1U << NEED_DAV | 1U << NEED_JMAP)

struct roles_upgrade {
	struct job job;
	struct buf reasons; /* to wait: a line for each */
	struct buf change;  /* what the proposed command does, for the log */
	uint16_t kind;      /* of that command */
};

static void add_reason(struct roles_upgrade *upgrade, struct slice name,
		       const char *text)
{
	if (upgrade->reasons.len < REASONS_MAX)
		buf_printf(&upgrade->reasons, "  %.*s %s\n", SLICE_FMT(name),
			   text);
}

/* ---- privileged users of foreign backends ---- */

/* Strict roles change who decides on this password: see distrusts_backend. */
static void check_user(struct roles_upgrade *upgrade, struct store_txn *txn,
		       struct slice user)
{
	struct directory_backend backend;
	struct buf line = { 0 };

	buf_printf(&line, "  %.*s is ", SLICE_FMT(user));
	if (!strstr(buf_cstr(&upgrade->reasons), buf_cstr(&line)) &&
	    directory_user_home(txn, user, &backend) == DIRECTORY_HOME_LOCATED)
		add_reason(upgrade, user,
			   "is a privileged user whose foreign backend may no "
			   "longer decide on the password; to keep that, use "
			   "`murderctl user set --backend`");
	buf_fini(&line);
}

/* On a worker: a site that is migrating has an account row for each user. */
static enum err check_users(struct flow *flow, struct store_txn *txn)
{
	struct directory_account account;
	struct directory_grant grant;
	struct directory_walk walk;
	struct roster_entry entry;

	directory_account_walk(&walk, txn, SLICE_NONE);
	while (directory_account_next(&walk, &account))
		if (account_is_privileged(txn, account.user))
			check_user(flow->owner, txn, account.user);
	directory_walk_end(&walk);
	directory_grant_walk(&walk, txn);
	while (directory_grant_next(&walk, &grant))
		check_user(flow->owner, txn, grant.user);
	directory_walk_end(&walk);
	roster_walk(&walk, txn, ROSTER_DOMAIN, NULL);
	while (roster_next(&walk, &entry))
		check_user(flow->owner, txn, entry.user);
	directory_walk_end(&walk);
	return ERR_NONE;
}

/* ---- members ---- */

static bool has_mupdate_accounts(struct store_txn *txn)
{
	struct directory_grant grant;
	struct directory_walk walk;
	bool found;

	directory_grant_walk(&walk, txn);
	found = directory_grant_next(&walk, &grant);
	directory_walk_end(&walk);
	return found;
}

/* These listeners need to write, or to read a mail group. */
static void check_witness(struct roles_upgrade *upgrade, struct store_txn *txn,
			  struct slice name, uint64_t offers)
{
	static const enum need needs[] = { NEED_LMTP, NEED_AUTH, NEED_POLICY,
					   NEED_MUPDATE };
	struct buf text = { 0 };

	for (size_t i = 0; i < ARRAY_LEN(needs); i++) {
		if (!(offers >> needs[i] & 1) ||
		    (needs[i] == NEED_MUPDATE && !has_mupdate_accounts(txn)))
			continue;
		buf_clear(&text);
		buf_printf(&text,
			   "is a witness, so its %s would stop serving; move "
			   "the clients to another node, and remove it",
			   need_name(needs[i]));
		add_reason(upgrade, name, buf_cstr(&text));
	}
	buf_fini(&text);
}

/* Has a node that uses the setting reported another value than `digests`? */
static bool differs(const struct electorate *electorate, struct slice digests,
		    const struct config_row *row)
{
	uint64_t own;
	uint64_t other;

	if (!config_report_digest(digests, row, &own))
		return false;
	for (unsigned i = 0; i < electorate->count; i++) {
		const struct voter *voter = &electorate->voters[i];

		if ((voter->uses & row->scope) &&
		    config_report_digest(voter->parts[CONFIG_DIGESTS], row,
					 &other) &&
		    other != own)
			return true;
	}
	return false;
}

/*
 * A frontend votes on the settings of logins and deliveries. Nodes with a
 * minimal file could outvote the real frontends, which would then defer mail.
 * Adds the reason if it returns false.
 */
static bool may_become_frontend(struct roles_upgrade *upgrade,
				struct store_txn *txn,
				const struct directory_member *member)
{
	struct slice digests = SLICE_NONE;
	struct electorate electorate;
	struct buf text = { 0 };
	unsigned before;
	unsigned after;
	uint8_t listeners;
	bool is_alike = true;

	electorate_read(&electorate, upgrade->job.node,
			upgrade->job.node->settings, txn);
	for (unsigned i = 0; i < electorate.count; i++)
		if (electorate.voters[i].node == member->node)
			digests = electorate.voters[i].parts[CONFIG_DIGESTS];
	if (!config_report_listeners(digests, &listeners)) {
		add_reason(upgrade, member->name,
			   "has not reported its settings");
		return false;
	}
	before = config_uses(member->roles, listeners);
	after = config_uses(member->roles | DIRECTORY_ROLE_FRONTEND, listeners);
	for (size_t i = 0; i < config_schema_count && is_alike; i++) {
		const struct config_row *row = &config_schema[i];

		is_alike = (row->scope & before) || !(row->scope & after) ||
			   !differs(&electorate, digests, row);
		if (!is_alike)
			buf_printf(&text,
				   "would refuse users, as it is no frontend "
				   "and its %s differs from other nodes'; if "
				   "users log in there, make that the same",
				   row->key);
	}
	if (!is_alike)
		add_reason(upgrade, member->name, buf_cstr(&text));
	buf_fini(&text);
	return is_alike;
}

/* Is it to get the role frontend now? Adds its reasons to wait. */
static bool check_member(struct roles_upgrade *upgrade, struct store_txn *txn,
			 const struct directory_member *member)
{
	bool is_witness = member->roles == ROLES_WITNESS;
	struct trouble_list report;

	if (member->state == DIRECTORY_MEMBER_REMOVED ||
	    (member->roles & DIRECTORY_ROLE_FRONTEND) ||
	    (!is_witness && roles_are_enforced(txn)))
		return false;
	troubles_get(upgrade->job.node->server->troubles, member->node,
		     &report);
	if (report.offers == 0)
		add_reason(upgrade, member->name,
			   "has not reported its listeners; if it is down, "
			   "start or remove it");
	else if (is_witness)
		check_witness(upgrade, txn, member->name, report.offers);
	else if (report.offers & LISTENERS_OF_USERS)
		return may_become_frontend(upgrade, txn, member);
	return false;
}

/* ---- the next command ---- */

static enum err put_setting(struct roles_upgrade *upgrade, const char *name,
			    struct slice value)
{
	const struct directory_setting_put put = { slice_str(name), value };

	upgrade->kind = DIRECTORY_SETTING_PUT;
	return directory_setting_put_encode(&put,
					    flow_command(&upgrade->job.flow));
}

/* ERR_END: the directory has these reasons already. */
static enum err put_reasons(struct roles_upgrade *upgrade,
			    struct store_txn *txn, struct slice reasons)
{
	if (slice_eq(roles_upgrade_reasons(txn), reasons))
		return ERR_END;
	return put_setting(upgrade, ROLES_SETTING_REASONS, reasons);
}

/* The row's epoch keeps this from undoing an operator's change. */
static enum err put_frontend(struct roles_upgrade *upgrade,
			     const struct directory_member *member)
{
	struct directory_member_set set = { DIRECTORY_MEMBER_ROLES, *member };

	set.member.roles |= DIRECTORY_ROLE_FRONTEND;
	buf_printf(&upgrade->change,
		   "%.*s has the role frontend now, as users can log in there",
		   SLICE_FMT(member->name));
	upgrade->kind = DIRECTORY_MEMBER_SET;
	return directory_member_set_encode(&set,
					   flow_command(&upgrade->job.flow));
}

static bool is_settled(struct store_txn *txn)
{
	struct slice value;

	return roles_are_strict(txn) ||
	       directory_setting_find(txn, SLICE_LIT(ROLES_SETTING_CHOSEN),
				      &value);
}

/* Only an operator makes the roles weaker than `init` has made them. */
static bool was_weakened(struct store_txn *txn)
{
	return upgrade_created_level(txn) >=
	       (roles_are_enforced(txn) ? CREATED_STRICT : CREATED_ON);
}

bool roles_upgrade_is_due(struct store_txn *txn)
{
	return !is_settled(txn) && !was_weakened(txn);
}

/* Encodes it. ERR_END: there is none for now. */
static enum err plan(struct flow *flow, struct store_txn *txn)
{
	struct roles_upgrade *upgrade = flow->owner;
	struct directory_member member;
	struct directory_walk walk;
	enum err err = ERR_END;

	if (is_settled(txn))
		return put_reasons(upgrade, txn, SLICE_NONE);
	if (was_weakened(txn)) {
		buf_add_str(&upgrade->change,
			    "the roles stay as `murderctl node enforce-roles` "
			    "has set them, and are not strict");
		return put_setting(upgrade, ROLES_SETTING_CHOSEN,
				   SLICE_LIT(ROLES_SETTING_ON));
	}
	directory_member_walk(&walk, txn);
	while (err == ERR_END && directory_member_next(&walk, &member))
		if (check_member(upgrade, txn, &member))
			err = put_frontend(upgrade, &member);
	directory_walk_end(&walk);
	if (err != ERR_END)
		return err;
	if (upgrade->reasons.len > 0)
		return put_reasons(upgrade, txn, buf_slice(&upgrade->reasons));
	buf_add_str(&upgrade->change,
		    "the roles are strict now: only masters change members, "
		    "tokens and administrators, and a witness makes no backup");
	return put_setting(upgrade, ROLES_SETTING,
			   SLICE_LIT(ROLES_SETTING_STRICT));
}

/* ---- a round ---- */

enum {
	REFRESH,
	CHECK_USERS,
	PROPOSE,
	REPORT
};

static struct flow_next refresh(struct flow *flow)
{
	struct roles_upgrade *upgrade = flow->owner;

	buf_clear(&upgrade->reasons);
	buf_clear(&upgrade->change);
	return flow_read_index(flow, 0, CHECK_USERS);
}

static struct flow_next check_users_on_pool(struct flow *flow)
{
	return flow_read_on_pool(flow, 0, check_users, PROPOSE);
}

/*
 * The leader reads and proposes in one step. An operator's choice takes two
 * commits, so the choice is either seen here or lands after this command.
 */
static struct flow_next propose(struct flow *flow)
{
	struct roles_upgrade *upgrade = flow->owner;
	enum err err = flow_read(flow, 0, plan);

	if (err)
		return flow_end(flow, err);
	return flow_propose(flow, 0, upgrade->kind, ERR_NONE, REPORT);
}

static struct flow_next report(struct flow *flow)
{
	struct roles_upgrade *upgrade = flow->owner;

	if (upgrade->change.len > 0)
		LOG_INFO("upgrade: %s", buf_cstr(&upgrade->change));
	return flow_go(flow, REFRESH);
}

static const struct flow_step steps[] = {
	[REFRESH] = { "refresh the directory", refresh, THEN(CHECK_USERS) },
	[CHECK_USERS] = { "check the privileged users", check_users_on_pool,
			  THEN(PROPOSE) },
	[PROPOSE] = { "commit the next change", propose, THEN(REPORT) },
	[REPORT] = { "log it", report, THEN(REFRESH) },
};

static const struct flow_table table = FLOW_TABLE("making roles strict", steps);

/* Nodes report their listeners from a level that no older release has. */
static bool has_work(struct job *job)
{
	const struct node *node = job->node;
	struct store_txn *txn;
	bool is_done;

	if (!node->identity.ready || !node_has(node, FEATURE_STOP_LEASES))
		return false;
	if (!node_read_begin(node, 0, &txn))
		return true;
	is_done = is_settled(txn) && roles_upgrade_reasons(txn).len == 0;
	return !node_read_end(&txn) || !is_done;
}

static void forget_texts(struct job *job)
{
	struct roles_upgrade *upgrade = job->state;

	buf_fini(&upgrade->reasons);
	buf_fini(&upgrade->change);
}

/* While it waits, reports can change without the directory. */
const struct job_type roles_upgrade_job = {
	.name = "strict-roles",
	JOB_STATE(struct roles_upgrade),
	.table = &table,
	.scope = JOB_ON_DIRECTORY_LEADER,
	.is_wanted = has_work,
	.every_ms = 1000,
	.wakes = JOB_ON(DIRECTORY_ADVANCED),
	.gather_ms = 1000,
	.end = forget_texts,
};
