/*
 * The query for usage (query_usage.h). It has the formats of the command USAGE.
 */
#include "server/mail/query/query_usage.h"

#include "base/fault.h"
#include "base/pack.h"
#include "cluster/mailgroup/emails/emails_command.h"
#include "cluster/mailgroup/mailgroup_deleted.h"
#include "cluster/mailgroup/move/mailgroup_move.h"
#include "node/jobs/kept_excess.h"

#define KEPT_PAGE_MAX 2000                      /* mailboxes */
#define ANSWER_MAX ((size_t)32 * KEPT_PAGE_MAX) /* bytes */

/* A request for usage does not continue after a 0. */
#define EXTRAS_PREFIX SLICE_LIT("\0\1")
#define KEPT_PREFIX SLICE_LIT("\0\2")
#define MAILBOXES_PREFIX SLICE_LIT("\0\3")
#define HOLD_PREFIX SLICE_LIT("\0\10")

static enum err list_kept(struct query_run *run)
{
	struct unpack in = unpack_of(slice_from(run->request, KEPT_PREFIX.len));
	struct replica *replica = node_replica(run->node, run->group);
	struct store_env *env = replica ? replica_env(replica) : NULL;
	uint64_t after = unpack_var(&in, INT64_MAX);
	const struct kept_excess *boxes;
	struct buf list = { 0 };

	if (!unpack_end(&in))
		return ERR_SYNTAX;
	if (!env)
		return ERR_UNAVAILABLE;
	if (after != 0 || kept_mail_is_large(run->node, env, run->txn))
		after = kept_mail_list(run->txn, after,
				       TUNED(kept_page, KEPT_PAGE_MAX), &list);
	pack_var(run->answer, after);
	boxes = (const void *)list.data;
	for (size_t i = 0; i < list.len / sizeof(*boxes); i++) {
		pack_var(run->answer, boxes[i].root);
		pack_var(run->answer, boxes[i].amount.octets);
		pack_var(run->answer, boxes[i].amount.messages);
	}
	buf_fini(&list);
	return ERR_NONE;
}

enum sum_of {
	SUM_OF_ROOTS,
	SUM_OF_EXTRAS,
	SUM_OF_MAILBOXES,
};

static struct mailgroup_usage usage_of(struct store_txn *txn, enum sum_of what,
				       uint64_t id)
{
	struct mailgroup_status status;
	struct mailgroup_usage usage;

	if (what == SUM_OF_EXTRAS)
		return deleted_mail_stored(txn, id);
	if (what == SUM_OF_ROOTS) {
		mailgroup_usage_get(txn, id, &usage);
		return usage;
	}
	mailgroup_status_get(txn, id, 0, &status);
	return (struct mailgroup_usage){ .octets = status.size,
					 .messages = status.exists };
}

static enum err add_up(struct query_run *run, enum sum_of what,
		       struct slice prefix)
{
	struct mailgroup_usage total = { 0 };
	struct mailgroup_read_usage request;
	struct arena arena = { 0 };
	uint64_t uploaded = 0;
	enum err err = mailgroup_read_usage_decode(
		slice_from(run->request, prefix.len), &arena, &request);

	for (size_t i = 0; !err && i < request.count; i++) {
		uint64_t id = request.roots[i];
		struct mailgroup_usage usage = usage_of(run->txn, what, id);

		total.octets += usage.octets;
		total.messages += usage.messages;
		if (what == SUM_OF_EXTRAS)
			uploaded += emails_uploaded_bytes(run->txn, id);
		if (what == SUM_OF_MAILBOXES &&
		    mailgroup_is_absent(run->txn, id))
			err = ERR_MOVED;
	}
	arena_fini(&arena);
	pack_var(run->answer, total.octets);
	pack_var(run->answer, total.messages);
	if (what == SUM_OF_EXTRAS)
		pack_var(run->answer, uploaded);
	return err;
}

static enum err read_hold(struct query_run *run)
{
	struct unpack in = unpack_of(slice_from(run->request, HOLD_PREFIX.len));
	uint64_t root = unpack_var(&in, INT64_MAX);
	uint64_t mailbox = unpack_var(&in, INT64_MAX);
	struct mailgroup_hold hold = mailgroup_hold_get(run->txn, root);
	struct mailgroup_usage size =
		usage_of(run->txn, SUM_OF_MAILBOXES, mailbox);

	if (!unpack_end(&in))
		return ERR_SYNTAX;
	pack_var(run->answer, hold.on);
	pack_var(run->answer, hold.limit);
	pack_var(run->answer, hold.used);
	pack_var(run->answer,
		 mailgroup_hold_weight(size.octets, size.messages));
	return mailgroup_is_absent(run->txn, mailbox) ? ERR_MOVED : ERR_NONE;
}

static enum err run_query(struct query_run *run)
{
	if (slice_has_prefix(run->request, HOLD_PREFIX))
		return read_hold(run);
	if (slice_has_prefix(run->request, KEPT_PREFIX))
		return list_kept(run);
	if (slice_has_prefix(run->request, MAILBOXES_PREFIX))
		return add_up(run, SUM_OF_MAILBOXES, MAILBOXES_PREFIX);
	if (slice_has_prefix(run->request, EXTRAS_PREFIX))
		return add_up(run, SUM_OF_EXTRAS, EXTRAS_PREFIX);
	return add_up(run, SUM_OF_ROOTS, SLICE_NONE);
}

const struct query_handler usage_query = {
	.kind = QUERY_USAGE,
	.answer_max = ANSWER_MAX,
	.run = run_query,
};

void usage_sum_fini(struct usage_sum *sum)
{
	query_fini(&sum->query);
}

static struct flow_next ask(struct flow *flow, struct usage_sum *sum,
			    uint32_t group, unsigned next)
{
	buf_clear(&sum->query.answer);
	sum->query.handler = &usage_query;
	sum->query.group = group;
	return query_await(flow, &sum->query, next);
}

struct flow_next usage_sum_await(struct flow *flow, struct usage_sum *sum,
				 uint32_t group,
				 const struct mailgroup_read_usage *roots,
				 unsigned next)
{
	enum err err;

	buf_clear(&sum->query.request);
	if (sum->of_extras)
		buf_add_slice(&sum->query.request, EXTRAS_PREFIX);
	else if (sum->of_mailboxes)
		buf_add_slice(&sum->query.request, MAILBOXES_PREFIX);
	err = mailgroup_read_usage_encode(roots, &sum->query.request);
	if (err)
		return flow_check(flow, err, next);
	return ask(flow, sum, group, next);
}

enum err usage_sum_result(const struct usage_sum *sum,
			  struct mailgroup_usage *total_r)
{
	return mailgroup_read_usage_result(buf_slice(&sum->query.answer),
					   total_r, 1);
}

enum err usage_sum_add_extras(const struct usage_sum *sum,
			      struct usage_extras *total)
{
	struct unpack in = unpack_of(buf_slice(&sum->query.answer));

	total->deleted.octets += unpack_var(&in, UINT64_MAX);
	total->deleted.messages += unpack_var(&in, UINT64_MAX);
	total->uploaded += unpack_var(&in, UINT64_MAX);
	return unpack_end(&in) ? ERR_NONE : ERR_SYNTAX;
}

struct flow_next usage_sum_await_kept(struct flow *flow, struct usage_sum *sum,
				      uint32_t group, uint64_t after,
				      unsigned next)
{
	buf_set(&sum->query.request, KEPT_PREFIX);
	pack_var(&sum->query.request, after);
	return ask(flow, sum, group, next);
}

enum err usage_sum_each_kept(const struct usage_sum *sum,
			     usage_kept_visit *visit, void *arg,
			     uint64_t *after_r)
{
	struct unpack in = unpack_of(buf_slice(&sum->query.answer));

	*after_r = unpack_var(&in, INT64_MAX);
	while (unpack_ok(&in) && in.rest.len > 0) {
		uint64_t root = unpack_var(&in, UINT64_MAX);
		struct mailgroup_usage kept;

		kept.octets = unpack_var(&in, UINT64_MAX);
		kept.messages = unpack_var(&in, UINT64_MAX);
		if (unpack_ok(&in) && kept.messages > 0)
			visit(arg, root, kept);
	}
	return unpack_end(&in) ? ERR_NONE : ERR_SYNTAX;
}

struct flow_next usage_sum_await_hold(struct flow *flow, struct usage_sum *sum,
				      uint32_t group, uint64_t root,
				      uint64_t mailbox, unsigned next)
{
	buf_set(&sum->query.request, HOLD_PREFIX);
	pack_var(&sum->query.request, root);
	pack_var(&sum->query.request, mailbox);
	return ask(flow, sum, group, next);
}

enum err usage_sum_hold(const struct usage_sum *sum,
			struct mailgroup_hold *hold_r)
{
	struct unpack in = unpack_of(buf_slice(&sum->query.answer));
	uint64_t weight;

	*hold_r = (struct mailgroup_hold){ .on = unpack_var(&in, 1) != 0 };
	hold_r->limit = unpack_var(&in, UINT64_MAX);
	hold_r->used = unpack_var(&in, UINT64_MAX);
	weight = unpack_var(&in, UINT64_MAX);
	if (!unpack_end(&in))
		return ERR_SYNTAX;
	return mailgroup_hold_has_room(hold_r, weight) ? ERR_NONE : ERR_HELD;
}
