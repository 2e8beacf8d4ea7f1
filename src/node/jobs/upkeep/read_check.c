/*
 * The read check (read_check.h). Each run of the job is a pass. It lists the
 * group's bodies, and reads them in disk order. If the list cannot be sorted,
 * the next pass reads each body as it is listed.
 */
#include "node/jobs/upkeep/read_check.h"

#include "base/log.h"
#include "base/mem.h"
#include "cluster/mailgroup/mailgroup_refs.h"
#include "node/flow/job.h"
#include "node/jobs/upkeep/body_audit.h"
#include "node/jobs/upkeep/row_walk.h"
#include "store/bodies/body_bulk.h"
#include "store/bodies/sorter.h"

#define LIST_ROWS 4096 /* in one step */
#define READ_ROWS 32
#define LIST_PERMILLE 100 /* the share of the listing in the progress */
#define RETRY_MS 100

/*
 * A request that is not repeated ends after these times. An open one outlasts
 * the restart of other nodes, unless a newer one has taken its place.
 */
#define OPEN_KEPT_MS (600ull * 1000)
#define DONE_KEPT_MS 60000
#define REPLACED_KEPT_MS 5000

struct request {
	struct list link;
	struct node_group *group;
	uint64_t token;
	uint64_t expires_ms;
	uint64_t asked_ms;
	bool running;
	uint64_t index; /* once it is done */
};

/* The first two fields are big-endian. */
struct record {
	uint64_t segment;
	uint64_t offset;
	struct sha256 hash;
};

/* A worker's during a step. */
struct pass {
	uint64_t index;
	struct row_walk *rows;
	struct sorter
		*sorter; /* NULL: the bodies are read as they are listed */
	bool listing;
	bool more;
	bool lacks;
	bool sort_failed;
	struct buf unread; /* hashes; those of a failed step stay */
	struct sha256 last;
	uint64_t expected;
	uint64_t listed;
	uint64_t taken; /* from the sorter */
};

extern const struct job_type read_check_job;

struct read_check {
	struct job job;
	struct list requests;
	bool unsorted; /* the next pass */

	struct node_group *group; /* of the pass */
	unsigned permille;
	struct pass pass;
};

enum {
	CATCH_UP,
	BEGIN,
	WORK,
	WORKED
};

/* ---- requests ---- */

static bool is_live(const struct read_check *check,
		    const struct request *request)
{
	return job_now_ms(&check->job) < request->expires_ms &&
	       node_group_find(check->job.node, request->group->number) ==
		       request->group;
}

static void forget_expired(struct read_check *check)
{
	for (struct list *it = check->requests.next; it != &check->requests;) {
		struct request *request = LIST_ENTRY(it, struct request, link);

		it = it->next;
		if (!is_live(check, request)) {
			list_remove(&request->link);
			mem_free(request);
		}
	}
}

static bool pass_is_wanted(const struct read_check *check)
{
	LIST_FOREACH (&check->requests, it) {
		struct request *request = LIST_ENTRY(it, struct request, link);

		if (request->running && is_live(check, request))
			return true;
	}
	return false;
}

/* ---- on a worker ---- */

static void list_body(struct read_check *check, const struct sha256 *hash)
{
	struct pass *pass = &check->pass;
	struct body_location at;
	struct record record = { .hash = *hash };
	bool located;

	pass->listed++;
	located = body_find_location(check->job.node->bodies, hash, &at);
	pass->lacks |= !located;
	if (located && pass->sorter) {
		record.segment = sorter_big_endian(at.segment);
		record.offset = sorter_big_endian(at.offset);
		sorter_add(pass->sorter, &record);
	} else {
		buf_add(&pass->unread, hash, sizeof(*hash));
	}
}

static enum err list_some(struct read_check *check)
{
	struct pass *pass = &check->pass;
	struct walked_rows rows;
	enum err err = row_walk_step(
		pass->rows, pass->sorter ? LIST_ROWS : READ_ROWS, &rows);

	for (size_t i = 0; i < rows.count; i++)
		list_body(check, &rows.at[i].hash);
	pass->listing = rows.more;
	pass->more = pass->listing || pass->sorter;
	return err;
}

static enum err take_some(struct pass *pass)
{
	for (unsigned i = 0; i < READ_ROWS; i++) {
		struct record record;
		enum err err = sorter_next(pass->sorter, &record);

		if (err == ERR_END) {
			pass->more = false;
			break;
		}
		pass->sort_failed = err != ERR_NONE;
		if (err)
			return err;
		if (pass->taken++ == 0 || !sha256_eq(&record.hash, &pass->last))
			buf_add(&pass->unread, &record.hash, SHA256_SIZE);
		pass->last = record.hash;
	}
	return ERR_NONE;
}

/* The store reports damage itself. A body that is gone now has been swept. */
static void read_some(struct read_check *check)
{
	struct buf *unread = &check->pass.unread;
	struct sha256 *hashes = (void *)unread->data;
	size_t kept = 0;

	for (size_t i = 0; i < unread->len / SHA256_SIZE; i++) {
		enum err err = body_check(check->job.node->bodies, &hashes[i]);

		if (err && err != ERR_CORRUPT && err != ERR_MISSING_BODY)
			hashes[kept++] = hashes[i];
	}
	unread->len = kept * SHA256_SIZE;
}

static enum err work_some(struct flow *flow)
{
	struct read_check *check = flow->owner;
	struct pass *pass = &check->pass;
	enum err err = ERR_NONE;

	if (pass->unread.len == 0)
		err = pass->listing ? list_some(check) : take_some(pass);
	if (!err)
		read_some(check);
	return err;
}

static enum err count_rows(struct flow *flow, struct store_txn *txn)
{
	struct read_check *check = flow->owner;

	check->pass.expected = mailgroup_refs_status(txn).rows;
	return ERR_NONE;
}

/* ---- the steps ---- */

static struct flow_next catch_up(struct flow *flow)
{
	struct read_check *check = flow->owner;

	return flow_read_index(flow, check->group->number, BEGIN);
}

static struct flow_next begin(struct flow *flow)
{
	struct read_check *check = flow->owner;
	struct pass *pass = &check->pass;

	if (!pass_is_wanted(check))
		return flow_end(flow, ERR_CANCELLED);
	pass->index = replica_applied(check->group->replica);
	pass->index += pass->index == 0;
	pass->rows = row_walk_new(check->group);
	pass->listing = true;
	if (!check->unsorted)
		pass->sorter = sorter_new(flow->node->settings->data,
					  sizeof(struct record));
	return flow_check(
		flow, flow_read(flow, check->group->number, count_rows), WORK);
}

static struct flow_next work(struct flow *flow)
{
	return flow_on_pool(flow, work_some, WORKED);
}

static unsigned share_of(uint64_t part, uint64_t all, unsigned scale)
{
	return part < all ? (unsigned)(part * scale / all) : scale;
}

static unsigned permille_of(const struct pass *pass)
{
	if (!pass->sorter)
		return share_of(pass->listed, pass->expected, 1000);
	if (pass->listing)
		return share_of(pass->listed, pass->expected, LIST_PERMILLE);
	return LIST_PERMILLE +
	       share_of(pass->taken, pass->listed, 1000 - LIST_PERMILLE);
}

static struct flow_next worked(struct flow *flow)
{
	struct read_check *check = flow->owner;
	const struct pass *pass = &check->pass;

	if (!pass_is_wanted(check))
		return flow_end(flow, ERR_CANCELLED);
	check->permille = permille_of(pass);
	if (pass->unread.len > 0)
		return flow_delay(flow, RETRY_MS, WORK);
	return pass->more ? flow_go(flow, WORK) : flow_end(flow, ERR_NONE);
}

static const struct flow_step steps[] = {
	[CATCH_UP] = { "catch up", catch_up, THEN(BEGIN) },
	[BEGIN] = { "count the messages", begin, THEN(WORK) },
	[WORK] = { "list or read bodies", work, THEN(WORKED), WAITS_LONG },
	[WORKED] = { "note the progress", worked, THEN(WORK) },
};

static const struct flow_table table = FLOW_TABLE("the read check", steps);

/* ---- the job ---- */

/* A failure ends the requests. They go last when they are repeated. */
static void end_pass(struct job *job)
{
	struct read_check *check = job->state;
	struct pass *pass = &check->pass;

	LIST_FOREACH (&check->requests, it) {
		struct request *request = LIST_ENTRY(it, struct request, link);

		if (request->running && job->err)
			request->expires_ms = 0;
		else if (request->running)
			request->index = pass->index;
		request->running = false;
	}
	if (pass->sort_failed)
		LOG_WARN("group %u: cannot sort the bodies for the read check: "
			 "%s; it reads them in the order of the messages",
			 check->group->number, err_text(job->err));
	check->unsorted = pass->sort_failed;
	row_walk_free(&pass->rows);
	sorter_free(&pass->sorter);
	buf_fini(&pass->unread);
	if (!job->err)
		body_audit_reads_ended(check->group, pass->lacks);
	job_run_within(job, 0);
}

static bool choose_group(struct job *job)
{
	struct read_check *check = job->state;
	struct node_group *group = NULL;

	forget_expired(check);
	LIST_FOREACH (&check->requests, it) {
		struct request *request = LIST_ENTRY(it, struct request, link);

		if (request->index > 0 || (group && request->group != group))
			continue;
		group = request->group;
		request->running = true;
	}
	check->group = group;
	check->permille = 0;
	check->pass = (struct pass){ 0 };
	return group != NULL;
}

static void init(struct job *job)
{
	struct read_check *check = job->state;

	list_init(&check->requests);
}

static void fini(struct job *job)
{
	struct read_check *check = job->state;
	struct list *link;

	while ((link = list_take(&check->requests)))
		mem_free(LIST_ENTRY(link, struct request, link));
}

const struct job_type read_check_job = {
	.name = "read-check",
	JOB_STATE(struct read_check),
	.table = &table,
	.is_wanted = choose_group,
	.is_basic = true,
	.init = init,
	.end = end_pass,
	.fini = fini,
};

/* ---- for the audit ---- */

static struct request *request_get(struct read_check *check,
				   struct node_group *group, uint64_t token)
{
	struct request *request;

	LIST_FOREACH (&check->requests, it) {
		request = LIST_ENTRY(it, struct request, link);
		if (request->group == group && request->token == token)
			return request;
	}
	LIST_FOREACH (&check->requests, it) {
		request = LIST_ENTRY(it, struct request, link);
		if (request->group == group)
			request->expires_ms =
				request->asked_ms + REPLACED_KEPT_MS;
	}
	request = mem_zalloc(1, sizeof(*request));
	request->group = group;
	request->token = token;
	list_append(&check->requests, &request->link);
	return request;
}

uint64_t read_check_ask(struct node_group *group, uint64_t token)
{
	struct read_check *check = job_state(group->node, &read_check_job);
	struct request *request;
	uint64_t index;

	forget_expired(check);
	request = request_get(check, group, token);
	index = request->index;
	request->asked_ms = job_now_ms(&check->job);
	request->expires_ms =
		request->asked_ms + (index > 0 ? DONE_KEPT_MS : OPEN_KEPT_MS);
	if (index == 0)
		job_run_within(&check->job, 0);
	return index;
}

bool read_check_progress(const struct node_group *group, unsigned *permille_r)
{
	const struct read_check *check =
		job_state(group->node, &read_check_job);

	LIST_FOREACH (&check->requests, it) {
		struct request *request = LIST_ENTRY(it, struct request, link);

		if (request->group != group || request->index > 0 ||
		    !is_live(check, request))
			continue;
		*permille_r = request->running ? check->permille : 0;
		return true;
	}
	return false;
}
