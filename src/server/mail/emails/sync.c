/*
 * The steps of a sync (sync.h). Each command names the version of the index
 * that it was planned from, so several nodes may sync one index at once.
 *
 * The folders of a command are read after that version was. They are therefore
 * never older than those that the index has.
 */
#include "server/mail/emails/sync.h"

#include "base/fault.h"
#include "io/loop.h"
#include "io/pool.h"
#include "node/core/node.h"
#include "node/flow/flow_directory.h"

#define FOLDER_NOTES_MAX 900   /* of one command */
#define POLL_LONG_FOLDERS 1000 /* then a poll gives up its worker's place */

enum {
	REFRESH,
	LIST,
	PLAN,
	JUDGE,
	LIST_AGAIN,
	NOTE_FOLDERS,
	POLL,
	APPLIED
};

static struct flow_next refresh(struct flow *flow)
{
	struct emails_sync *sync = flow->owner;
	bool is_refreshed = sync->is_refreshed;

	sync->is_refreshed = false;
	/* A folder has moved, and only its reader can list the folders anew. */
	if (sync->reader.user.len == 0 && sync->has_begun)
		return flow_end(flow, ERR_NOTFOUND);
	sync->has_begun = true;
	if (sync->reader.user.len == 0)
		return flow_go(flow, PLAN);
	return is_refreshed ? flow_go(flow, LIST)
			    : flow_read_index(flow, 0, LIST);
}

static enum err read_folders(struct flow *flow, struct store_txn *txn)
{
	struct emails_sync *sync = flow->owner;

	arena_clear(sync->arena);
	return emails_folders_read(flow->node, txn, &sync->reader, sync->arena,
				   &sync->folders);
}

static struct flow_next list(struct flow *flow)
{
	struct emails_sync *sync = flow->owner;

	return flow_read_on_worker(flow, sync->reader.key.reader, read_folders,
				   PLAN);
}

static struct flow_next plan(struct flow *flow)
{
	struct emails_sync *sync = flow->owner;
	struct emails_plan_request request = { .key = sync->reader.key,
					       .newest_of = sync->newest_of,
					       .mends = sync->mends,
					       .poll = sync->poll,
					       .first = sync->first };
	struct codec codec;

	if (sync->is_abandoned || flow_now_ms(flow) >= sync->until_ms)
		return flow_end(flow, ERR_BUSY);
	if (sync->folders.count > 0) {
		sync->group = sync->folders.group;
		request.anchor = sync->folders.listed[0].id;
		request.folders = sync->folders.digest;
	}
	buf_clear(&sync->query.request);
	buf_clear(&sync->query.answer);
	codec = codec_encoder(&sync->query.request, QUERY_REQUEST_MAX);
	emails_plan_request_fields(&codec, &request);
	if (codec_end(&codec))
		return flow_end(flow, ERR_INVALID);
	sync->query.handler = &emails_plan_query;
	sync->query.group = sync->group;
	sync->query.user = sync->reader.key.reader;
	return query_await(flow, &sync->query, JUDGE);
}

static struct flow_next propose(struct flow *flow, uint64_t anchor,
				struct slice notes)
{
	struct emails_sync *sync = flow->owner;
	const struct emails_target *target = &sync->plan.target;
	struct mailgroup_index_emails command = {
		.key = sync->reader.key,
		.anchor = anchor,
		.version = sync->header.version,
		.epoch = sync->header.version ? sync->header.epoch
					      : random_u64(flow->node->random),
		.notes = notes,
		.complete = sync->plan.complete,
		.modseq = sync->plan.modseq,
	};

	if (target->reader != 0) {
		command.key.reader = target->reader;
		command.version = target->version;
		command.epoch = target->epoch;
		command.reader = sync->reader.key.reader;
	}
	if (emails_is_common(command.key) && sync->first.epoch != target->epoch)
		sync->first = *target;
	return flow_propose(
		flow, sync->group, MAILGROUP_INDEX_EMAILS,
		mailgroup_index_emails_encode(&command, flow_command(flow)),
		APPLIED);
}

static struct flow_next join(struct flow *flow)
{
	struct emails_sync *sync = flow->owner;
	struct emails_note note = { .kind = EMAILS_NOTE_JOIN,
				    .copy.mailbox = sync->plan.anchor,
				    .join = sync->plan.join };

	note.join.user = slice_first(sync->reader.user, EMAILS_USER_MAX);
	note.join.epoch = random_u64(flow->node->random);
	buf_clear(&sync->notes);
	emails_note_add(&note, &sync->notes);
	return propose(flow, sync->plan.anchor, buf_slice(&sync->notes));
}

/* The command that creates the next index deletes the rest of this one. */
static struct flow_next drop(struct flow *flow)
{
	struct emails_sync *sync = flow->owner;
	const struct mailgroup_emails_step command = {
		.action = EMAILS_DROP,
		.key = sync->reader.key,
		.number = sync->header.version
	};

	sync->has_dropped = true;
	return flow_propose(
		flow, sync->group, MAILGROUP_EMAILS_STEP,
		mailgroup_emails_step_encode(&command, flow_command(flow)),
		APPLIED);
}

/* A thin index is cheap to complete, unless its common one lacks much. */
static bool leaves_unbuilt(const struct emails_sync *sync)
{
	const struct emails_plan_answer *plan = &sync->plan;

	if (plan->verdict == EMAILS_OTHER_FOLDERS && sync->has_dropped)
		return false;
	if (sync->header.version == 0)
		return sync->only_if_any || sync->only_if_complete;
	return sync->only_if_complete && sync->header.building &&
	       (plan->target.reader == 0 ||
		(plan->verdict == EMAILS_BEHIND && !plan->complete));
}

static struct flow_next judge(struct flow *flow)
{
	struct emails_sync *sync = flow->owner;
	struct codec codec =
		codec_decoder(buf_slice(&sync->query.answer), NULL);

	sync->plan = (struct emails_plan_answer){ .anchor = 0 };
	emails_plan_answer_fields(&codec, &sync->plan);
	if (codec_end(&codec))
		return flow_end(flow, ERR_UNAVAILABLE);
	sync->header = sync->plan.header;
	if (sync->plan.verdict == EMAILS_CURRENT || leaves_unbuilt(sync))
		return flow_end(flow, ERR_NONE);
	if (sync->plan.verdict == EMAILS_AHEAD) {
		sync->newest = arena_slice(sync->arena, sync->plan.newest);
		if (sync->plan.bytes.len == 0)
			return flow_end(flow, ERR_NONE);
	}
	if (sync->plan.verdict == EMAILS_BEHIND ||
	    sync->plan.verdict == EMAILS_AHEAD)
		return propose(flow, sync->plan.anchor, sync->plan.bytes);
	if (sync->reader.user.len == 0)
		return flow_end(flow, ERR_NOTFOUND);
	if (sync->plan.verdict == EMAILS_MUST_JOIN)
		return join(flow);
	if (sync->plan.verdict == EMAILS_MUST_DROP)
		return drop(flow);
	return flow_read_index(
		flow, 0,
		sync->plan.verdict == EMAILS_MUST_POLL ? POLL : LIST_AGAIN);
}

static struct flow_next list_again(struct flow *flow)
{
	struct emails_sync *sync = flow->owner;

	return flow_read_on_worker(flow, sync->reader.key.reader, read_folders,
				   NOTE_FOLDERS);
}

/* Both lists are sorted by id. */
static void add_folder_notes(const struct emails_folders *now,
			     struct slice indexed, struct buf *notes)
{
	struct unpack old = unpack_of(indexed);
	uint64_t id = unpack_u64(&old), digest = unpack_u64(&old);
	size_t at = 0;

	for (unsigned count = 0;
	     count < FOLDER_NOTES_MAX && (id || at < now->count);) {
		bool is_gone =
			id && (at == now->count || id < now->listed[at].id);
		struct emails_listed folder =
			is_gone ? (struct emails_listed){ .id = id }
				: now->listed[at++];

		if (is_gone || folder.id != id || folder.digest != digest) {
			emails_note_add(
				&(struct emails_note){
					.kind = EMAILS_NOTE_FOLDER,
					.copy.mailbox = folder.id,
					.digest = folder.digest,
					.traits = folder.traits },
				notes);
			count++;
		}
		if (folder.id == id) {
			id = unpack_u64(&old);
			digest = unpack_u64(&old);
		}
	}
}

static struct flow_next note_folders(struct flow *flow)
{
	struct emails_sync *sync = flow->owner;

	buf_clear(&sync->notes);
	add_folder_notes(&sync->folders, sync->plan.bytes, &sync->notes);
	if (sync->notes.len == 0 || sync->folders.group != sync->group)
		return flow_go(flow, PLAN);
	return propose(flow, sync->folders.listed[0].id,
		       buf_slice(&sync->notes));
}

/*
 * A common index gets this reader's folders if no other reader needs it as it
 * is, and at least half of all need the same.
 */
static enum err count_votes(struct flow *flow, struct store_txn *txn)
{
	struct emails_sync *sync = flow->owner;
	const struct emails_join *join = &sync->plan.join;
	struct unpack readers = unpack_of(sync->plan.bytes);
	uint64_t listed = sync->folders.digest;
	enum err err = read_folders(flow, txn);
	struct emails_reader other = sync->reader;
	struct emails_folders needs;
	struct arena arena = { 0 };
	bool is_needed = false;
	int lead = 1;

	if (err || sync->folders.digest != listed)
		return err;
	if (sync->folders.count >= POLL_LONG_FOLDERS)
		(void)io_pool_step_aside();
	while (readers.rest.len > 0 && unpack_ok(&readers) && !is_needed) {
		other.key.reader = unpack_u64(&readers);
		other.user = unpack_bytes(&readers, EMAILS_USER_MAX);
		arena_clear(&arena);
		if (other.user.len == 0 ||
		    emails_folders_read(flow->node, txn, &other, &arena,
					&needs))
			continue;
		is_needed = needs.readable == join->folders;
		lead += needs.readable == sync->folders.readable ? 1 : -1;
	}
	arena_fini(&arena);
	sync->poll = (struct emails_poll){ join->common, join->folders,
					   !is_needed && lead >= 0 };
	return ERR_NONE;
}

static struct flow_next poll_readers(struct flow *flow)
{
	struct emails_sync *sync = flow->owner;

	return flow_read_on_worker(flow, sync->reader.key.reader, count_votes,
				   PLAN);
}

static struct flow_next applied(struct flow *flow)
{
	struct emails_sync *sync = flow->owner;
	struct codec codec = codec_decoder(flow_result(flow), NULL);

	flow->unknown = ERR_NONE;
	if (flow->err == ERR_STALE || (!flow->err && !sync->plan.complete &&
				       sync->plan.verdict != EMAILS_AHEAD))
		return flow_go(flow, PLAN);
	if (flow->err)
		return flow_end(flow, flow->err);
	emails_header_fields(&codec, &sync->header);
	if (sync->plan.target.reader != 0 && sync->header.version == 0)
		return flow_go(flow, PLAN);
	return flow_end(flow, codec_end(&codec));
}

static const struct flow_step steps[] = {
	[REFRESH] = { "refresh the directory", refresh, THEN(LIST, PLAN) },
	[LIST] = { "list the folders", list, THEN(PLAN) },
	[PLAN] = { "compare the index", plan, THEN(JUDGE), IF_MOVED(REFRESH) },
	[JUDGE] = { "add changes", judge, THEN(LIST_AGAIN, POLL, APPLIED) },
	[LIST_AGAIN] = { "list the folders again", list_again,
			 THEN(NOTE_FOLDERS) },
	[NOTE_FOLDERS] = { "add folders", note_folders, THEN(PLAN, APPLIED) },
	[POLL] = { "read the rights of other readers", poll_readers,
		   THEN(PLAN) },
	[APPLIED] = { "read the result", applied, THEN(PLAN), TAKES_ERRORS,
		      IF_MOVED(REFRESH) },
};

static const struct flow_table table = FLOW_TABLE("an email index", steps);

static void ended(struct flow *flow)
{
	struct emails_sync *sync = flow->owner;

	query_fini(&sync->query);
	buf_fini(&sync->notes);
	flow_resume(sync->waiter, err_outcome(flow->err) == OUTCOME_UNKNOWN
					  ? ERR_UNAVAILABLE
					  : flow->err);
}

struct flow_next emails_sync_await(struct flow *flow, struct emails_sync *sync,
				   unsigned next)
{
	sync->waiter = flow;
	sync->folders = (struct emails_folders){ .count = 0 };
	sync->newest = SLICE_NONE;
	sync->poll = (struct emails_poll){ .common = 0 };
	sync->first = (struct emails_target){ .reader = 0 };
	sync->has_dropped = sync->has_begun = false;
	sync->until_ms =
		flow_now_ms(flow) + TUNED(emails_sync_ms, EMAILS_SYNC_MS);
	flow_init(&sync->flow, flow->node, flow->loop, sync);
	flow_start(&sync->flow, &table, ended);
	return flow_wait(next);
}
