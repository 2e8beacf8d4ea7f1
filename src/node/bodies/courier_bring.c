/*
 * A hold on bodies of this node's store, and the other end of HAVE.
 *
 * for each body: HAVE -> (missing: FETCH -> HAVE again) -> its answer
 *
 * "Have it" makes the hold durable before it is said (model step B1), and
 * crosses no sweep (B8): both happen on the store's writer. A body that is
 * swept between FETCH and HAVE is fetched no third time.
 *
 * Under strict roles, a witness gets a body only from a replica that has the
 * same hold, and only until the hold's command is resolved.
 */
#include "node/bodies/courier_impl.h"

#include <string.h>

#include "base/mem.h"
#include "base/pools/fixed_pool.h"

struct bring_item {
	struct bring *bring;
	struct body_have have;
	struct courier_fetch fetch;
	bool fetched;
	bool unreadable;
};

static void item_end(struct bring_item *item, enum err err)
{
	struct bring *bring = item->bring;

	bring->errs[item - bring->items] = err;
	if (--bring->left > 0)
		return;
	timer_stop(bring->courier->config.timers, &bring->watch);
	bring->done(bring);
}

static void item_have(struct bring_item *item);

static void item_fetched(struct courier_fetch *fetch)
{
	struct bring_item *item = fetch->owner;

	item->fetched = true;
	if (fetch->err)
		item_end(item, courier_can_fetch(fetch->err) ? ERR_MISSING_BODY
							     : fetch->err);
	else
		item_have(item);
}

/* Fetches that stay refused would hold up those of the next command. */
static void watch_hold(struct timer *timer)
{
	struct bring *bring = container_of(timer, struct bring, watch);

	if (!courier_awaits(bring->courier, &bring->hold))
		for (size_t i = 0; i < bring->count; i++)
			bring->items[i].fetch.deadline_at_ms = 0;
	timer_set(bring->courier->config.timers, timer, COURIER_TICK_MS);
}

static void item_is_placed(struct courier_fetch *fetch)
{
	struct bring *bring = ((struct bring_item *)fetch->owner)->bring;

	if (bring->may_wait && !bring->may_wait(bring))
		fetch->deadline_at_ms = 0;
}

static void item_fetch(struct bring_item *item)
{
	struct bring *bring = item->bring;

	item->fetch = (struct courier_fetch){
		.home = bring->courier->config.loop,
		.owner = item,
		.hash = item->have.hash,
		.group =
			bring->from_holders ? bring->hold.group : bring->source,
		.hint = bring->hint,
		.deadline_ms = bring->deadline_ms,
		.on_placed = item_is_placed,
	};
	courier_fetch(bring->courier, &item->fetch, item_fetched);
}

static void item_held(struct body_have *have)
{
	struct bring_item *item = have->owner;

	if (have->err == ERR_MISSING_BODY && !item->fetched)
		item_fetch(item);
	else
		item_end(item, have->err);
}

static void item_have(struct bring_item *item)
{
	struct courier *courier = item->bring->courier;

	body_have(courier->config.bodies, &item->have, item_held);
}

static void start_items(struct task *task)
{
	struct bring *bring = container_of(task, struct bring, task);
	size_t count = bring->count; /* the last item may end the bring */

	for (size_t i = 0; i < count; i++)
		if (bring->items[i].unreadable)
			item_end(&bring->items[i], ERR_UNAVAILABLE);
		else
			item_have(&bring->items[i]);
}

static bool has_all_nodes(const struct courier_targets *to,
			  const struct courier_targets *from)
{
	for (unsigned i = 0; i < from->count; i++) {
		bool found = from->at[i].witness;

		for (unsigned n = 0; n < to->count; n++)
			found |= to->at[n].node == from->at[i].node;
		if (!found)
			return false;
	}
	return true;
}

static bool has_bucket(const struct courier *courier)
{
	return courier->objects && courier->objects->has_bucket;
}

static bool is_placed(const struct bring *bring, const struct sha256 *hash)
{
	return has_bucket(bring->courier) &&
	       courier_placement(bring->courier, bring->source, hash) ==
		       PLACEMENT_PLACED;
}

/*
 * If a node of the source is not in the target, it may give up the only good
 * copy, so this one is read first. The same holds for a source's place in
 * an object. The next try fetches one that is damaged.
 */
static void check_only_copies(struct task *task)
{
	struct bring *bring = container_of(task, struct bring, task);
	struct courier *courier = bring->courier;
	struct courier_targets from;
	struct courier_targets to;
	bool reads =
		bring->source != bring->hold.group &&
		(courier_find_targets(courier, bring->source, &from) ||
		 courier_find_targets(courier, bring->hold.group, &to) ||
		 (courier_majority(&to) == 1 && !courier_is_alone(&from)) ||
		 !has_all_nodes(&to, &from));

	for (size_t i = 0; i < bring->count; i++) {
		struct bring_item *item = &bring->items[i];
		const struct sha256 *hash = &item->have.hash;
		enum err err = ERR_NONE;

		if (reads || is_placed(bring, hash))
			err = body_check(courier->config.bodies, hash);
		item->unreadable = err && err != ERR_MISSING_BODY;
	}
	task_post(courier->config.loop, task, start_items);
}

void bring_start(struct courier *courier, struct bring *bring, bring_done *done)
{
	const struct courier_config *config = &courier->config;

	MUST(bring->count > 0);
	bring->from_holders = config->ops->reads_only_held &&
			      config->ops->reads_only_held(config->arg);
	timer_init(&bring->watch, watch_hold);
	if (bring->from_holders)
		timer_set(config->timers, &bring->watch, COURIER_TICK_MS);
	bring->courier = courier;
	bring->done = done;
	bring->left = bring->count;
	bring->errs = mem_zalloc(bring->count, sizeof(*bring->errs));
	bring->items = mem_zalloc(bring->count, sizeof(*bring->items));
	for (size_t i = 0; i < bring->count; i++) {
		struct bring_item *item = &bring->items[i];

		item->bring = bring;
		item->have = (struct body_have){
			.home = courier->config.loop,
			.owner = item,
			.hold = bring->hold,
			.hash = bring->hashes[i],
		};
	}
	if (bring->source == bring->hold.group && !has_bucket(courier))
		start_items(&bring->task);
	else
		task_post(courier->config.pool, &bring->task,
			  check_only_copies);
}

void bring_fini(struct bring *bring)
{
	mem_free(bring->errs);
	mem_free(bring->items);
}

/* ---- the other end of HAVE ---- */

struct have_stream {
	struct courier *courier;
	struct peer_stream *stream; /* NULL: it is gone */
	struct courier_have_head head;
	struct buf hashes; /* as they came */
	struct bring bring;
	bool bringing;
	bool over;
	bool is_placed; /* it counts in `bringing_placed` instead */
};

static void have_free_if_over(struct have_stream *have)
{
	struct courier *courier = have->courier;

	if (have->stream || (have->bringing && !have->over))
		return;
	if (have->is_placed)
		courier->bringing_placed--;
	else
		courier->bringing--;
	if (have->bringing)
		bring_fini(&have->bring);
	buf_fini(&have->hashes);
	mem_free(have);
	courier_end(courier);
}

static void have_refuse(struct have_stream *have, enum err err)
{
	struct peer_stream *stream = have->stream;

	have->stream = NULL;
	peer_stream_close(stream, err, err_text(err));
	have_free_if_over(have);
}

static void have_brought(struct bring *bring)
{
	struct have_stream *have = bring->owner;
	struct buf answer = { 0 };

	have->over = true;
	if (!have->stream) {
		have_free_if_over(have);
		return;
	}
	for (size_t i = 0; i < bring->count; i++)
		buf_add_octet(&answer, bring->errs[i] == ERR_NONE);
	MUST(peer_stream_write(have->stream, buf_slice(&answer)) ==
	     bring->count);
	buf_fini(&answer);
	peer_stream_finish(have->stream);
}

/* A slow object store must not take the streams that new mail needs. */
static bool have_may_wait(struct bring *bring)
{
	struct have_stream *have = bring->owner;
	struct courier *courier = have->courier;

	if (!have->is_placed && courier->bringing_placed < COURIER_BRING_MAX) {
		have->is_placed = true;
		courier->bringing_placed++;
		courier->bringing--;
	}
	return have->is_placed;
}

static size_t have_octets(struct peer_stream *stream, struct slice in)
{
	struct have_stream *have = peer_stream_owner(stream);

	if (have->hashes.len + in.len > have->head.count * SHA256_SIZE) {
		have_refuse(have, ERR_SYNTAX);
		return 0;
	}
	buf_add_slice(&have->hashes, in);
	return in.len;
}

static void have_finished(struct peer_stream *stream)
{
	struct have_stream *have = peer_stream_owner(stream);

	if (have->hashes.len != have->head.count * SHA256_SIZE) {
		have_refuse(have, ERR_SYNTAX);
		return;
	}
	have->bringing = true;
	have->bring = (struct bring){
		.owner = have,
		.hold = have->head.hold,
		.source = have->head.source,
		.hint = peer_stream_node(stream),
		.hashes = (const void *)have->hashes.data,
		.count = have->head.count,
		.may_wait = have_may_wait,
	};
	bring_start(have->courier, &have->bring, have_brought);
}

static void have_closed(struct peer_stream *stream, enum err err unused_arg,
			struct slice text unused_arg)
{
	struct have_stream *have = peer_stream_owner(stream);

	have->stream = NULL;
	have_free_if_over(have);
}

static const struct peer_stream_ops have_ops = {
	.octets = have_octets,
	.finished = have_finished,
	.closed = have_closed,
};

void courier_accept_have(void *arg, struct peer_stream *stream,
			 struct slice octets)
{
	struct courier *courier = arg;
	struct courier_have_head head;
	enum err err = courier_have_head_decode(octets, &head);
	struct have_stream *have;

	if (!err && !fixed_pool_admits(POOL_BODY_HOLDS, courier->bringing,
				       COURIER_BRING_MAX))
		err = ERR_BUSY;
	if (err) {
		peer_stream_close(stream, err, err_text(err));
		return;
	}
	if (!courier_lets_in(courier, stream, head.to, &head.hold))
		return;
	courier_begin(courier);
	courier->bringing++;
	have = mem_zalloc(1, sizeof(*have));
	have->courier = courier;
	have->stream = stream;
	have->head = head;
	peer_stream_adopt(stream, &have_ops, have);
}
