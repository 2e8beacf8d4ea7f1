/*
 * The flow of bucket_check.h. It reads one byte of a few objects. If all are
 * absent, any object under the cluster's prefix will do.
 */
#include "server/objects/bucket_check.h"

#include "server/objects/standing.h"

enum {
	BEGIN,
	NEXT,
	PAGE_READ,
	PROBED,
	LISTED
};

static enum err read_directory(struct flow *flow, struct store_txn *txn)
{
	struct bucket_check *check = flow->owner;
	struct standing standing;

	standing_read(flow->node, txn, &standing);
	check->prefix = standing.prefix;
	group_numbers_read(&check->groups, txn);
	return ERR_NONE;
}

static struct flow_next begin(struct flow *flow)
{
	struct bucket_check *check = flow->owner;

	check->group_at = 0;
	check->page.object_count = 0;
	check->page.more = false;
	check->at = 0;
	check->probes = 0;
	check->group_err = ERR_NONE;
	return flow_read_directory(flow, read_directory, NEXT);
}

static struct flow_next next_page(struct flow *flow)
{
	struct bucket_check *check = flow->owner;
	struct object_query *page = &check->page;
	struct object_id after = { 0 };

	if (page->more && page->object_count > 0)
		after = page->objects[page->object_count - 1].id;
	else
		check->group_at++;
	check->at = 0;
	return object_query_list(flow, page,
				 check->groups.at[check->group_at - 1], &after,
				 OBJECT_QUERY_ROWS / 16, PAGE_READ);
}

/* Another group's objects will do. */
static struct flow_next page_read(struct flow *flow)
{
	struct bucket_check *check = flow->owner;

	if (flow->err) {
		check->group_err = flow->err;
		check->page.object_count = 0;
		check->page.more = false;
	}
	return flow_go(flow, NEXT);
}

static struct flow_next probe_next(struct flow *flow)
{
	struct bucket_check *check = flow->owner;
	const struct object_query *page = &check->page;
	struct s3_request request = { .method = S3_GET, .length = 1 };
	const bool may_probe = check->probes < BUCKET_CHECK_PROBES;
	struct object_name name;

	request.key = name.text;
	while (check->at < page->object_count &&
	       page->objects[check->at].live_bodies == 0)
		check->at++;
	if (may_probe && check->at < page->object_count) {
		name = object_name_of(&page->objects[check->at++].id);
		check->probes++;
		return bucket_job_request(&check->job, &request, PROBED);
	}
	if (may_probe && (page->more || check->group_at < check->groups.count))
		return next_page(flow);
	if (check->probes == 0)
		return flow_end(flow, check->group_err);
	name = object_name_of(&(struct object_id){ .owner = check->prefix });
	name.text[OBJECT_FOLDER_LEN] = '\0';
	request = (struct s3_request){ .method = S3_LIST,
				       .key = name.text,
				       .count_max = 1 };
	return bucket_job_request(&check->job, &request, LISTED);
}

static struct flow_next probed(struct flow *flow)
{
	const struct bucket_check *check = flow->owner;

	if (flow->err == ERR_NOTFOUND)
		return flow_go(flow, NEXT);
	return flow_end(flow, flow->err == ERR_CORRUPT ||
					      check->job.call.result.is_archived
				      ? ERR_NONE
				      : flow->err);
}

static struct flow_next listed(struct flow *flow)
{
	struct bucket_check *check = flow->owner;

	if (check->job.call.result.count > 0)
		return flow_end(flow, ERR_NONE);
	return bucket_job_fail(
		&check->job, ERR_NOTFOUND,
		"the bucket of objects.url has none of this cluster's "
		"objects, so old mail cannot be read, and no more is "
		"moved there");
}

static const struct flow_step steps[] = {
	[BEGIN] = { "read the directory", begin, THEN(NEXT) },
	[NEXT] = { "look for an object", probe_next,
		   THEN(PAGE_READ, PROBED, LISTED), WAITS_LONG },
	[PAGE_READ] = { "pass over a failed group", page_read, THEN(NEXT),
			TAKES_ERRORS },
	[PROBED] = { "judge the answer", probed, THEN(NEXT), TAKES_ERRORS },
	[LISTED] = { "judge the listing", listed, THEN_END },
};

static const struct flow_table table = FLOW_TABLE("checking the bucket", steps);

struct flow_next bucket_check_run(struct flow *parent,
				  struct bucket_check *check, unsigned next)
{
	return bucket_job_run(parent, &check->job, check, &table, next);
}

void bucket_check_fini(struct bucket_check *check)
{
	bucket_job_fini(&check->job);
	group_numbers_fini(&check->groups);
	object_query_fini(&check->page);
}
