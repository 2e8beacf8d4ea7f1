/*
 * The flow of repacker.h. After a user's move, several groups share an object.
 * It is mostly dead only if it is so by the sum of their live bytes.
 */
#include "server/objects/repacker.h"

enum {
	LIST,
	SELECT,
	ASK_OTHER,
	ADD_OTHER,
	NEXT,
	COPY,
	COPIED
};

static bool is_wanted(const struct repacker *repacker,
		      const struct mailgroup_object *object)
{
	const uint64_t key = cipher_key_id(repacker->upload->draft.cipher);

	return object->live_bodies > 0 &&
	       (object->live_bytes * (repacker->wipes ? 1 : 2) < object->size ||
		(repacker->replaces_keys && object->key != key));
}

static void keep_wanted(struct repacker *repacker)
{
	struct object_query *page = &repacker->page;
	size_t count = 0;

	for (size_t i = 0; i < page->object_count; i++)
		if (is_wanted(repacker, &page->objects[i]))
			page->objects[count++] = page->objects[i];
	page->object_count = count;
}

static struct flow_next list(struct flow *flow)
{
	struct repacker *repacker = flow->owner;

	return object_query_list(flow, &repacker->page, repacker->upload->group,
				 &repacker->after, OBJECT_QUERY_ROWS, SELECT);
}

static struct flow_next select_objects(struct flow *flow)
{
	struct repacker *repacker = flow->owner;
	const struct object_query *page = &repacker->page;

	if (page->object_count > 0)
		repacker->after = page->objects[page->object_count - 1].id;
	repacker->other = 0;
	repacker->at = 0;
	return flow_go(flow, ASK_OTHER);
}

static struct flow_next ask_other(struct flow *flow)
{
	struct repacker *repacker = flow->owner;
	const struct object_query *page = &repacker->page;
	uint32_t group;

	keep_wanted(repacker);
	/* A body that is live in two groups would hide a dead record. */
	if (page->object_count == 0 || repacker->wipes ||
	    repacker->other == repacker->groups->count)
		return flow_go(flow, NEXT);
	group = repacker->groups->at[repacker->other++];
	if (group == repacker->upload->group)
		return flow_go(flow, ASK_OTHER);
	return object_query_find(flow, &repacker->query, group, page->objects,
				 page->object_count, ADD_OTHER);
}

static struct flow_next add_other(struct flow *flow)
{
	struct repacker *repacker = flow->owner;
	const struct object_query *found = &repacker->query;
	size_t n = 0;

	for (size_t i = 0;
	     i < repacker->page.object_count && n < found->object_count; i++) {
		struct mailgroup_object *object = &repacker->page.objects[i];

		if (object_id_eq(&object->id, &found->objects[n].id))
			object->live_bytes += found->objects[n++].live_bytes;
	}
	return flow_go(flow, ASK_OTHER);
}

static struct flow_next choose(struct flow *flow)
{
	struct repacker *repacker = flow->owner;
	struct object_upload *upload = repacker->upload;
	const struct object_query *page = &repacker->page;

	if (flow->node->stopping || (repacker->yields && *repacker->yields) ||
	    repacker->failures == UPLOAD_FAILURES_MAX)
		return flow_end(flow, ERR_CANCELLED);
	if (object_draft_is_full(&upload->draft))
		return object_upload_run(flow, upload, NEXT);
	if (repacker->at < page->object_count)
		return object_query_records(flow, &repacker->query,
					    upload->group,
					    &page->objects[repacker->at].id,
					    repacker->offset, COPY);
	if (page->more)
		return flow_go(flow, LIST);
	return object_upload_run(flow, upload, FLOW_DONE);
}

static struct flow_next copy(struct flow *flow)
{
	struct repacker *repacker = flow->owner;
	struct object_download *download = &repacker->download;

	download->id = repacker->page.objects[repacker->at].id;
	download->key = repacker->page.objects[repacker->at].key;
	download->records = repacker->query.records;
	download->count = repacker->query.record_count;
	download->copy = &repacker->upload->draft;
	return object_download_run(flow, download, COPIED);
}

static struct flow_next copied(struct flow *flow)
{
	struct repacker *repacker = flow->owner;
	struct object_upload *upload = repacker->upload;
	struct object_download *download = &repacker->download;
	const bool goes_on = !flow->err && repacker->query.more;

	object_draft_end(&upload->draft, false);
	/* A missing key concerns only some objects. */
	if (flow->err != ERR_DENIED)
		repacker->failures = flow->err ? repacker->failures + 1 : 0;
	if (download->loss)
		objects_note_lost(flow->node->objects,
				  &(struct objects_lost){ upload->group,
							  download->id,
							  download->loss });
	if ((flow->err || download->loss) && !flow->node->stopping)
		bucket_report_problem(
			upload->report,
			"group %u: cannot repack the object %s: %s",
			upload->group, object_name_of(&download->id).text,
			flow->err ? bucket_job_why(&download->job)
				  : "it is missing or altered; see "
				    "`murderctl objects verify`");
	repacker->offset = goes_on ? repacker->query.next_offset : 0;
	repacker->at += !goes_on;
	return flow_go(flow, NEXT);
}

static const struct flow_step steps[] = {
	[LIST] = { "list objects", list, THEN(SELECT) },
	[SELECT] = { "select some", select_objects, THEN(ASK_OTHER) },
	[ASK_OTHER] = { "ask another group", ask_other,
			THEN(ASK_OTHER, ADD_OTHER, NEXT) },
	[ADD_OTHER] = { "add its live bytes", add_other, THEN(ASK_OTHER) },
	[NEXT] = { "list records or upload", choose, THEN(LIST, NEXT, COPY),
		   WAITS_LONG },
	[COPY] = { "copy the records", copy, THEN(COPIED), WAITS_LONG },
	[COPIED] = { "note the result", copied, THEN(NEXT), TAKES_ERRORS },
};

static const struct flow_table table = FLOW_TABLE("repacking objects", steps);

struct flow_next repacker_run(struct flow *parent, struct repacker *repacker,
			      unsigned next)
{
	return bucket_job_run(parent, &repacker->job, repacker, &table, next);
}

void repacker_fini(struct repacker *repacker)
{
	object_query_fini(&repacker->page);
	object_query_fini(&repacker->query);
	object_download_fini(&repacker->download);
	bucket_job_fini(&repacker->job);
}
