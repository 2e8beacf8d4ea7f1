/*
 * The port's requests that read mail: OPEN, READ, SEARCH and BODIES.
 */
#include "base/fault.h"
#include "jmap/ids.h"
#include "server/protocols/jmap/index_query.h"
#include "server/protocols/jmap/request.h"

#define READ_TRIES_MAX 4 /* without a read index, with one, and after syncs */

/* Messages of an account whose index takes about a second to build. */
#define EARLY_MESSAGES_MIN 5000

/* ---- OPEN ---- */

static struct flow_next await_sync(struct flow *flow, struct jmap_open *open,
				   bool is_early, unsigned next)
{
	struct jmap_request *request = flow->owner;
	struct emails_sync *sync = &request->sync;

	/* The sync clears the arena, and may then fail. */
	open->folder_count = 0;
	open->is_stale = true;
	open->is_early = false;
	open->counts = open->newest = SLICE_NONE;
	sync->reader = (struct emails_reader){ key_of(request, open),
					       request->context.user,
					       open->account.internal };
	sync->arena = &open->arena;
	sync->only_if_any = open->only_if_any;
	sync->only_if_complete = is_early && open->newest_of == 0;
	sync->newest_of = is_early ? open->newest_of : 0;
	sync->is_refreshed = request->link->gate &&
			     http_gate_take_refresh(request->link->gate) &&
			     !request->has_written;
	return emails_sync_await(flow, sync, next);
}

struct flow_next jmap_await_sync(struct flow *flow, struct jmap_open *open,
				 unsigned next)
{
	return await_sync(flow, open, false, next);
}

/*
 * The index does not log that a renamed INBOX has another id for clients. So
 * each such folder changes the epoch that they see, and they reload.
 */
static struct jmap_states shown_states(const struct jmap_open *open,
				       const struct emails_header *header)
{
	struct jmap_states states = jmap_states_of(header);

	for (size_t i = 0; i < open->folder_count; i++) {
		const struct jmap_folder *folder = &open->folders[i];

		if (folder->was_inbox)
			states.epoch ^= xxh3(slice_str(
				jmap_number_id(JMAP_MAILBOX_LETTER, folder->id)
					.text));
	}
	return states;
}

void jmap_take_sync(struct jmap_request *request, struct jmap_open *open)
{
	const struct emails_sync *sync = &request->sync;
	struct opened *opened = ARENA_NEW(&open->arena, struct opened);

	*opened = (struct opened){ sync->header, sync->folders.listed[0].id,
				   sync->folders.quota, sync->folders.permit };
	open->port = opened;
	open->is_stale = false;
	open->has_index = sync->header.version != 0;
	open->folders = sync->folders.shown;
	open->folder_count = open->has_index ? sync->folders.count : 0;
	open->top = sync->folders.top;
	open->states = shown_states(open, &sync->header);
	open->group = sync->group;
}

void jmap_take_header(struct jmap_open *open,
		      const struct emails_header *header)
{
	open->is_stale |= header->folders != opened_of(open)->header.folders;
	opened_of(open)->header = *header;
	open->states = shown_states(open, header);
}

enum {
	SYNC,
	SYNCED,
	MEASURED
};

static struct flow_next sync_index(struct flow *flow)
{
	struct jmap_open *open =
		((struct jmap_request *)flow->owner)->ask->open.open;

	return await_sync(flow, open, open->may_be_early, SYNCED);
}

static struct flow_next measure(struct flow *flow)
{
	struct jmap_request *request = flow->owner;
	const struct emails_folders *folders = &request->sync.folders;
	struct index_request asked = { .key = request->sync.reader.key,
				       .read.kind = JMAP_READ_SIZES };
	struct buf ids = { 0 };

	for (size_t i = 0; i < folders->count; i++)
		if (folders->listed[i].traits & EMAILS_READ)
			pack_u64(&ids, folders->listed[i].id);
	asked.read.list = buf_slice(&ids);
	buf_clear(&request->query.request);
	buf_clear(&request->query.answer);
	index_request_add(&asked, &request->query.request);
	buf_fini(&ids);
	request->query.handler = &jmap_index_query;
	request->query.group = request->sync.group;
	request->query.user = request->context.user_id;
	return query_await(flow, &request->query, MEASURED);
}

static struct flow_next synced(struct flow *flow)
{
	struct jmap_request *request = flow->owner;
	const struct emails_header *header = &request->sync.header;

	if (flow->err == ERR_BUSY)
		request->ask->why =
			"the account is being indexed; try again shortly";
	if (flow->err)
		return flow_end(flow, flow->err);
	if (request->ask->open.open->may_be_early &&
	    (header->version == 0 || header->building))
		return measure(flow);
	jmap_take_sync(request, request->ask->open.open);
	return flow_end(flow, ERR_NONE);
}

static uint64_t count_messages(struct unpack in)
{
	struct jmap_counts counts;
	uint64_t messages = 0;

	while (in.rest.len > 0 && jmap_counts_take(&in, &counts))
		messages += counts.emails;
	return messages;
}

/* A small account waits for its index, and so does one that has no sizes. */
static struct flow_next measured(struct flow *flow)
{
	struct jmap_request *request = flow->owner;
	struct jmap_open *open = request->ask->open.open;
	struct unpack in = unpack_of(buf_slice(&request->query.answer));
	struct jmap_states states;
	bool is_large = !flow->err && jmap_states_take(&in, &states);
	uint64_t changes = unpack_u64(&in);

	is_large = is_large &&
		   count_messages(in) >= TUNED(jmap_early, EARLY_MESSAGES_MIN);
	if (!is_large &&
	    !(open->only_if_any && request->sync.header.version == 0)) {
		open->may_be_early = false;
		return flow_go(flow, SYNC);
	}
	jmap_take_sync(request, open);
	if (!is_large)
		return flow_end(flow, ERR_NONE);
	open->is_early = true;
	open->has_index = false;
	open->folder_count = request->sync.folders.count;
	open->counts = arena_slice(&open->arena, in.rest);
	open->newest = request->sync.newest;
	open->states =
		(struct jmap_states){ .epoch = changes ^
					       request->sync.folders.digest };
	return flow_end(flow, ERR_NONE);
}

static const struct flow_step open_steps[] = {
	[SYNC] = { "sync the index", sync_index, THEN(SYNCED), WAITS_LONG },
	[SYNCED] = { "take the result", synced, THEN(MEASURED), TAKES_ERRORS },
	[MEASURED] = { "take the sizes", measured, THEN(SYNC), TAKES_ERRORS },
};

const struct flow_table jmap_port_open =
	FLOW_TABLE("a JMAP account", open_steps);

/* ---- a read of the index, into `request->query.answer` ---- */

enum {
	QUERY,
	CHECK,
	FOLLOW
};

static struct flow_next query_index(struct flow *flow)
{
	struct jmap_request *request = flow->owner;
	const struct jmap_ask_read *ask = &request->read;
	struct index_request asked = { .key = key_of(request, ask->open),
				       .read = ask->read };

	if (ask->open && ask->open->folder_count == 0)
		return flow_end(flow, ERR_UNAVAILABLE);
	if (ask->open) {
		asked.skips_index = request->tries == 0;
		asked.epoch = opened_of(ask->open)->header.epoch;
		asked.version = opened_of(ask->open)->header.version;
	}
	buf_clear(&request->query.request);
	buf_clear(&request->query.answer);
	index_request_add(&asked, &request->query.request);
	request->query.handler = &jmap_index_query;
	request->query.group = ask->open ? ask->open->group : ask->group;
	request->query.user = request->context.user_id;
	return query_await(flow, &request->query, CHECK);
}

/* The replica is behind, or the user has moved. */
static struct flow_next check_answer(struct flow *flow)
{
	struct jmap_request *request = flow->owner;

	if (flow->err != ERR_STALE)
		return flow_end(flow, flow->err);
	if (++request->tries == READ_TRIES_MAX)
		return flow_end(flow, ERR_UNAVAILABLE);
	return request->tries == 1
		       ? flow_go(flow, QUERY)
		       : jmap_await_sync(flow, request->read.open, FOLLOW);
}

static struct flow_next follow(struct flow *flow)
{
	struct jmap_request *request = flow->owner;
	struct jmap_open *open = request->read.open;
	/* Early states have an epoch of their own. */
	uint64_t epoch = shown_states(open, &opened_of(open)->header).epoch;

	jmap_take_sync(request, open);
	return open->states.epoch == epoch ? flow_go(flow, QUERY)
					   : flow_end(flow, ERR_UNAVAILABLE);
}

static const struct flow_step index_steps[] = {
	[QUERY] = { "read the index", query_index, THEN(CHECK) },
	[CHECK] = { "check the answer", check_answer, THEN(QUERY, FOLLOW),
		    TAKES_ERRORS },
	[FOLLOW] = { "follow the index", follow, THEN(QUERY) },
};

static const struct flow_table index_table =
	FLOW_TABLE("a read of an email index", index_steps);

/* ---- READ ---- */

enum {
	READ,
	HAND_OVER
};

/* The group of an upload is the client's word, so it may not exist. */
static enum err find_group(struct flow *flow, struct store_txn *txn)
{
	struct jmap_request *request = flow->owner;
	struct directory_group *group =
		ARENA_NEW(&request->scratch, struct directory_group);

	return directory_group_find(txn, request->read.group, group)
		       ? ERR_NONE
		       : ERR_NOTFOUND;
}

static struct flow_next read_index(struct flow *flow)
{
	struct jmap_request *request = flow->owner;
	struct jmap_ask_read *ask = &request->read;

	*ask = request->ask->read;
	if (ask->open || flow_read(flow, 0, find_group) != ERR_NOTFOUND)
		return flow_call(flow, &index_table, HAND_OVER);
	buf_clear(ask->answer);
	return flow_end(flow, ERR_NONE);
}

static struct flow_next hand_over(struct flow *flow)
{
	struct jmap_request *request = flow->owner;
	const struct jmap_open *open = request->read.open;
	struct buf before = *request->read.answer;
	struct unpack in = unpack_of(buf_slice(&request->query.answer));
	struct jmap_states states;

	if (open && jmap_states_take(&in, &states) &&
	    (open->is_early ||
	     (states.epoch != 0 && states.epoch != open->states.epoch))) {
		states.epoch = open->states.epoch;
		buf_clear(request->read.answer);
		jmap_states_add(open->is_early ? &open->states : &states,
				request->read.answer);
		buf_add_slice(request->read.answer, in.rest);
		return flow_end(flow, ERR_NONE);
	}
	*request->read.answer = request->query.answer;
	request->query.answer = before;
	return flow_end(flow, ERR_NONE);
}

static const struct flow_step read_steps[] = {
	[READ] = { "read", read_index, THEN(HAND_OVER) },
	[HAND_OVER] = { "hand the answer over", hand_over, THEN_END },
};

const struct flow_table jmap_port_read = FLOW_TABLE("a JMAP read", read_steps);

/* ---- SEARCH ---- */

enum {
	SEARCH,
	SEARCHED,
	NAME,
	NAMED
};

static struct flow_next search(struct flow *flow)
{
	struct jmap_request *request = flow->owner;

	request->imap.search = (struct imap_ask_search){
		.ask.by_id = request->ask->search.mailbox,
		.text.keys = request->ask->search.keys,
		.now_s = request->context.now_s,
	};
	return jmap_await_imap(flow, IMAP_ASK_SEARCH_IN, SEARCHED);
}

/* A folder that has just gone has no matches. */
static struct flow_next searched(struct flow *flow)
{
	struct jmap_request *request = flow->owner;
	enum err err = flow->err;

	request->uids = request->imap.search.matches;
	if (err == ERR_NOTFOUND || err == ERR_GONE || err == ERR_DENIED)
		return flow_end(flow, ERR_NONE);
	return flow_check(flow, err, NAME);
}

static struct flow_next name_matches(struct flow *flow)
{
	struct jmap_request *request = flow->owner;
	const struct uidset *uids = &request->uids;
	struct buf list = { 0 };
	uint32_t last = 0;

	if (uids->count == 0)
		return flow_end(flow, ERR_NONE);
	for (size_t i = 0; i < uids->count; i++)
		for (uint64_t uid = uids->ranges[i].first;
		     uid <= uids->ranges[i].last &&
		     list.len < JMAP_READ_LIST_MAX;
		     uid++)
			pack_u32(&list, last = (uint32_t)uid);
	uidset_remove(&request->uids, 1, last);
	request->tries = 0;
	request->read = (struct jmap_ask_read){
		.open = request->ask->search.open,
		.read = { .kind = JMAP_READ_UIDS,
			  .number = request->ask->search.mailbox,
			  .list = arena_slice(&request->scratch,
					      buf_slice(&list)) },
	};
	buf_fini(&list);
	return flow_call(flow, &index_table, NAMED);
}

static struct flow_next named(struct flow *flow)
{
	struct jmap_request *request = flow->owner;
	struct unpack in = unpack_of(buf_slice(&request->query.answer));
	struct jmap_states states;

	if (!jmap_states_take(&in, &states) ||
	    in.rest.len % JMAP_EMAIL_ID_SIZE != 0)
		return flow_end(flow, ERR_UNAVAILABLE);
	buf_add_slice(request->ask->search.ids, in.rest);
	return flow_go(flow, NAME);
}

static const struct flow_step search_steps[] = {
	[SEARCH] = { "search the mailbox", search, THEN(SEARCHED), WAITS_LONG },
	[SEARCHED] = { "take the matches", searched, THEN(NAME), TAKES_ERRORS },
	[NAME] = { "find their emails", name_matches, THEN(NAMED) },
	[NAMED] = { "take the ids", named, THEN(NAME) },
};

const struct flow_table jmap_port_search =
	FLOW_TABLE("a JMAP search", search_steps);

/* ---- BODIES ---- */

static void bodies_are_read(struct bodies_read *read)
{
	struct jmap_request *request = read->owner;
	enum err err = read->err;

	for (size_t i = 0; i < read->count && !err; i++)
		err = read->pieces[i].err;
	flow_resume(&request->flow, err);
}

static struct flow_next read_bodies(struct flow *flow)
{
	struct jmap_request *request = flow->owner;
	const struct jmap_ask_bodies *ask = &request->ask->bodies;
	struct body_piece *pieces =
		arena_zalloc(&request->scratch, ask->count, sizeof(*pieces));
	size_t total = 0;
	uint8_t *out;

	for (size_t i = 0; i < ask->count; i++)
		total += ask->pieces[i].len;
	buf_clear(ask->bytes);
	out = buf_reserve(ask->bytes, total);
	ask->bytes->len = total;
	for (size_t i = 0; i < ask->count; out += pieces[i++].len)
		pieces[i] =
			(struct body_piece){ .hash = ask->pieces[i].hash,
					     .offset = ask->pieces[i].offset,
					     .len = ask->pieces[i].len,
					     .out = out };
	request->bodies =
		(struct bodies_read){ .node = flow->node,
				      .home = flow->home,
				      .owner = request,
				      .group = ask->group,
				      .user = request->context.user_id,
				      .pieces = pieces,
				      .count = ask->count };
	bodies_read_start(&request->bodies, bodies_are_read);
	return flow_wait(FLOW_DONE);
}

static const struct flow_step bodies_steps[] = {
	{ "read bodies", read_bodies, THEN_END },
};

const struct flow_table jmap_port_bodies =
	FLOW_TABLE("JMAP bodies", bodies_steps);
