/*
 * The steps of user_move_emails.h.
 *
 * Several runners may work on one move. Each copy begins with an EXPECT that
 * has a new token, so the target never mixes the rows of two copies. The header
 * is the last row of an index, and the first that DROP deletes, so an index
 * that arrives with its header is whole.
 */
#include "node/jobs/user_move/user_move_emails.h"

#include "base/fault.h"
#include "base/log.h"
#include "cluster/mailgroup/move/mailgroup_move.h"
#include "cluster/mailgroup/mailgroup_command.h"
#include "node/core/node.h"

enum {
	CATCH_UP,
	EXPECT,
	FIND,
	CLEAR,
	CLEARED,
	READ,
	SEND,
	SENT,
	RELEASE,
	FIND_OLD,
	DROP,
	DROPPED
};

static struct flow_next propose(struct flow *flow, uint32_t group,
				enum emails_action action, unsigned next)
{
	const struct user_move_emails *emails = flow->owner;
	const struct mailgroup_emails_step command = {
		.action = action,
		.key = emails->key,
		.anchor = emails->anchor,
		.number = action == EMAILS_DROP ? emails->version
						: emails->move->id,
		.token = emails->token,
		.rows = buf_slice(&emails->rows),
	};

	if (emails->stopped)
		return flow_end(flow, ERR_CANCELLED);
	return flow_propose(
		flow, group,
		command.rows.len > 0 ? MAILGROUP_MOVE_EMAILS
				     : MAILGROUP_EMAILS_STEP,
		mailgroup_emails_step_encode(&command, flow_command(flow)),
		next);
}

static bool has_more(const struct flow *flow)
{
	struct mailgroup_more_result result;

	return !flow->err &&
	       !mailgroup_more_result(flow_result(flow), &result) &&
	       result.more;
}

static void rewind_indexes(struct user_move_emails *emails)
{
	emails->key = (struct emails_key){ emails->move->user_id, 0 };
}

/* ---- reading the source ---- */

static enum err read_any(struct flow *flow, struct store_txn *txn)
{
	struct user_move_emails *emails = flow->owner;
	struct emails_key key = { emails->move->user_id, 0 };

	emails->may_have_any =
		emails_key_next(txn, &key) && key.root == emails->move->user_id;
	return ERR_NONE;
}

/* A runner may be so late that the root has come back since. */
static uint64_t find_anchor(const struct user_move_emails *emails,
			    struct store_txn *txn)
{
	struct emails_folder folder;
	struct emails_walk walk;
	uint64_t anchor = 0;

	emails_folder_walk(&walk, txn, emails->key);
	while (anchor == 0 && emails_folder_next(&walk, &folder)) {
		struct mailgroup_marker marker =
			mailgroup_marker_get(txn, folder.mailbox);

		if (marker.state == MAILGROUP_MARKER_LEFT &&
		    marker.move == emails->move->id)
			anchor = folder.mailbox;
	}
	emails_walk_end(&walk);
	return anchor;
}

/* Leaves `anchor` 0 if no index follows. Upkeep removes those it skips. */
static enum err read_next(struct flow *flow, struct store_txn *txn)
{
	struct user_move_emails *emails = flow->owner;
	struct emails_key key = emails->key;
	struct emails_header header;

	emails->anchor = 0;
	emails->export = (struct emails_export){ .offset = 0 };
	while (emails->anchor == 0 && emails_key_next(txn, &key) &&
	       key.root == emails->key.root) {
		emails->key = key;
		(void)emails_header_get(txn, key, &header);
		emails->version = header.version;
		emails->anchor = find_anchor(emails, txn);
	}
	return ERR_NONE;
}

static enum err read_rows(struct flow *flow, struct store_txn *txn)
{
	struct user_move_emails *emails = flow->owner;
	struct emails_header header;

	(void)emails_header_get(txn, emails->key, &header);
	if (header.version != emails->version)
		return ERR_STALE;
	(void)emails_export_next(txn, emails->key, &emails->export,
				 &emails->rows);
	return ERR_NONE;
}

static struct flow_next read_source(struct flow *flow, flow_reader *reader,
				    unsigned next)
{
	const struct user_move_emails *emails = flow->owner;

	return flow_read_on_pool(flow, emails->move->source, reader, next);
}

/* ---- copying ---- */

static struct flow_next catch_up(struct flow *flow)
{
	const struct user_move_emails *emails = flow->owner;

	return flow_read_index(flow, emails->move->source, EXPECT);
}

static struct flow_next expect(struct flow *flow)
{
	struct user_move_emails *emails = flow->owner;

	emails->token = random_u64(flow->node->random);
	return propose(flow, emails->move->target, EMAILS_EXPECT, FIND);
}

static struct flow_next find(struct flow *flow)
{
	return read_source(flow, read_next, CLEAR);
}

static struct flow_next clear(struct flow *flow)
{
	const struct user_move_emails *emails = flow->owner;

	if (emails->anchor == 0)
		return flow_go(flow, RELEASE);
	if (emails->version == 0)
		return flow_go(flow, FIND);
	return propose(flow, emails->move->target, EMAILS_RECEIVE, CLEARED);
}

/* Unless the same copy may succeed later, the index is given up. */
static struct flow_next refused(struct flow *flow)
{
	struct user_move_emails *emails = flow->owner;
	enum err err = flow->err;

	buf_clear(&emails->rows);
	if (err_outcome(err) == OUTCOME_UNKNOWN || err == ERR_UNAVAILABLE ||
	    err == ERR_BUSY || err == ERR_NOT_LEADER || err == ERR_CANCELLED ||
	    err == ERR_STALE)
		return flow_end(flow, err);
	if (err == ERR_EXISTS)
		return flow_go(flow, FIND);
	if (err == ERR_FULL)
		PROBE("user move: no room for an email index");
	LOG_WARN("cannot copy an email index of %s %s to group %u: %s; it will "
		 "be rebuilt, and JMAP clients will resync",
		 directory_move_noun(emails->move), emails->move->user,
		 emails->move->target, err_text(err));
	return flow_go(flow, FIND);
}

static struct flow_next cleared(struct flow *flow)
{
	if (flow->err)
		return refused(flow);
	return flow_go(flow, has_more(flow) ? CLEAR : READ);
}

static struct flow_next read_batch(struct flow *flow)
{
	return read_source(flow, read_rows, SEND);
}

static struct flow_next send_batch(struct flow *flow)
{
	const struct user_move_emails *emails = flow->owner;

	if (emails->rows.len == 0)
		return flow_go(flow, FIND);
	return propose(flow, emails->move->target, EMAILS_RECEIVE, SENT);
}

static struct flow_next sent(struct flow *flow)
{
	struct user_move_emails *emails = flow->owner;

	if (flow->err)
		return refused(flow);
	CRASH_POINT("user_move_emails_rows");
	buf_clear(&emails->rows);
	return flow_go(flow, READ);
}

static struct flow_next release(struct flow *flow)
{
	struct user_move_emails *emails = flow->owner;

	rewind_indexes(emails);
	return propose(flow, emails->move->target, EMAILS_RECEIVED, FIND_OLD);
}

/* ---- deleting at the source ---- */

static struct flow_next find_old(struct flow *flow)
{
	CRASH_POINT("user_move_emails_copied");
	return read_source(flow, read_next, DROP);
}

static struct flow_next drop(struct flow *flow)
{
	const struct user_move_emails *emails = flow->owner;

	if (emails->anchor == 0)
		return flow_end(flow, ERR_NONE);
	return propose(flow, emails->move->source, EMAILS_DROP, DROPPED);
}

static struct flow_next dropped(struct flow *flow)
{
	return flow_go(flow, has_more(flow) ? DROP : FIND_OLD);
}

static const struct flow_step steps[] = {
	[CATCH_UP] = { "catch up", catch_up, THEN(EXPECT) },
	[EXPECT] = { "announce them", expect, THEN(FIND) },
	[FIND] = { "find an index", find, THEN(CLEAR) },
	[CLEAR] = { "clear the target", clear, THEN(FIND, CLEARED, RELEASE) },
	[CLEARED] = { "read the result", cleared, THEN(FIND, CLEAR, READ),
		      TAKES_ERRORS },
	[READ] = { "read rows", read_batch, THEN(SEND) },
	[SEND] = { "send rows", send_batch, THEN(FIND, SENT) },
	[SENT] = { "read the result", sent, THEN(FIND, READ), TAKES_ERRORS },
	[RELEASE] = { "release the root", release, THEN(FIND_OLD) },
	[FIND_OLD] = { "find an old index", find_old, THEN(DROP) },
	[DROP] = { "delete it", drop, THEN(DROPPED) },
	[DROPPED] = { "read the result", dropped, THEN(DROP, FIND_OLD) },
};

static const struct flow_table copying =
	FLOW_TABLE("moving email indexes", steps);

static void copied(struct flow *flow)
{
	struct user_move_emails *emails = flow->owner;

	buf_fini(&emails->rows);
	emails->done(emails->arg, flow->err);
}

void user_move_emails_copy(struct user_move_emails *emails)
{
	if (emails->may_have_any)
		flow_start(&emails->flow, &copying, copied);
	else
		emails->done(emails->arg, ERR_NONE);
}

/* ---- announcing ---- */

static struct flow_next announce(struct flow *flow)
{
	const struct user_move_emails *emails = flow->owner;

	return propose(flow, emails->move->target, EMAILS_EXPECT, FLOW_DONE);
}

static const struct flow_step announce_steps[] = {
	{ "propose", announce, THEN_END },
};

static const struct flow_table announcing =
	FLOW_TABLE("announcing email indexes", announce_steps);

/* Mail waits for ARRIVE. At worst JMAP builds a new index at the target. */
static void announced(struct flow *flow)
{
	struct user_move_emails *emails = flow->owner;

	CRASH_POINT("user_move_emails_announced");
	emails->done(emails->arg, ERR_NONE);
}

void user_move_emails_announce(struct user_move_emails *emails,
			       uint64_t leave_index)
{
	struct flow *flow = &emails->flow;
	struct replica *source = node_replica(flow->node, emails->move->source);

	rewind_indexes(emails);
	/* A replica that is behind cannot rule an index out. */
	if (directory_move_is_partial(emails->move))
		emails->may_have_any = false;
	else if (!source || replica_applied(source) < leave_index ||
		 flow_read(flow, emails->move->source, read_any))
		emails->may_have_any = true;
	if (emails->may_have_any)
		flow_start(flow, &announcing, announced);
	else
		emails->done(emails->arg, ERR_NONE);
}

void user_move_emails_init(struct user_move_emails *emails, struct node *node,
			   const struct directory_move *move,
			   user_move_emails_done *done, void *arg)
{
	*emails = (struct user_move_emails){ .move = move,
					     .done = done,
					     .arg = arg };
	flow_init(&emails->flow, node, node->main, emails);
}
