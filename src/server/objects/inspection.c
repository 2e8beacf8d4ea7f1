/*
 * The flow of inspection.h, one page of records at a time.
 */
#include "server/objects/inspection.h"

#include "base/fault.h"
#include "server/core/json/json_fields.h"

enum {
	LIST,
	READ,
	COUNT,
	NAME,
	ADD_NAMES
};

static struct flow_next list(struct flow *flow)
{
	struct object_inspection *inspection = flow->owner;

	return object_query_records(flow, &inspection->records,
				    inspection->group, &inspection->object.id,
				    inspection->records.next_offset, READ);
}

static struct flow_next read_records(struct flow *flow)
{
	struct object_inspection *inspection = flow->owner;
	struct object_download *download = &inspection->download;

	download->id = inspection->object.id;
	download->key = inspection->object.key;
	download->is_key_lost = inspection->is_key_lost;
	download->records = inspection->records.records;
	download->count = inspection->records.record_count;
	return object_download_run(flow, download, COUNT);
}

static struct flow_next count(struct flow *flow)
{
	struct object_inspection *inspection = flow->owner;
	struct object_download *download = &inspection->download;

	if (flow->err)
		return bucket_job_fail(&inspection->job, flow->err, "%s",
				       bucket_job_why(&download->job));
	inspection->bodies += download->count;
	inspection->named = 0;
	if (download->loss)
		inspection->loss = download->loss;
	for (size_t at = 0; at < download->lost.len; at += SHA256_SIZE)
		slice_set_add(&inspection->lost,
			      slice_of(download->lost.data + at, SHA256_SIZE));
	return flow_go(flow, NAME);
}

static struct flow_next name(struct flow *flow)
{
	struct object_inspection *inspection = flow->owner;
	const struct slice hashes =
		slice_first(slice_from(buf_slice(&inspection->download.lost),
				       inspection->named),
			    (size_t)OBJECT_QUERY_HASHES * SHA256_SIZE);
	const struct objects_lost lost = { inspection->group,
					   inspection->object.id,
					   inspection->loss };

	inspection->named += hashes.len;
	inspection->is_cut |= hashes.len > 0 &&
			      json_array_size(inspection->messages) >=
				      TUNED(object_named, INSPECTION_NAMED_MAX);
	if (hashes.len > 0 && inspection->messages && !inspection->is_cut)
		return object_query_messages(
			flow, &inspection->names, inspection->group,
			(const struct sha256 *)hashes.data,
			hashes.len / SHA256_SIZE, ADD_NAMES);
	if (inspection->records.more)
		return flow_go(flow, LIST);
	/* A missing key is a trouble of its own. */
	if (!lost.err)
		objects_clear_lost(flow->node->objects, lost.group, &lost.id);
	else if (lost.err != ERR_DENIED)
		objects_note_lost(flow->node->objects, &lost);
	return flow_end(flow, ERR_NONE);
}

static const char *loss_text(enum err loss)
{
	if (loss == ERR_DENIED)
		return "encrypted with a key that no node has";
	return loss == ERR_CORRUPT ? "altered" : "missing";
}

static struct flow_next add_names(struct flow *flow)
{
	struct object_inspection *inspection = flow->owner;
	json_t *message;

	FIELD_EACH (inspection->names.messages, message) {
		field_set(
			message, "object",
			slice_str(object_name_of(&inspection->object.id).text));
		field_set(message, "loss", loss_text(inspection->loss));
		json_array_append(inspection->messages, message);
	}
	return flow_go(flow, NAME);
}

static const struct flow_step steps[] = {
	[LIST] = { "list its records", list, THEN(READ) },
	[READ] = { "read them", read_records, THEN(COUNT), WAITS_LONG },
	[COUNT] = { "count the lost ones", count, THEN(NAME), TAKES_ERRORS },
	[NAME] = { "find their messages", name, THEN(LIST, ADD_NAMES) },
	[ADD_NAMES] = { "add those", add_names, THEN(NAME) },
};

static const struct flow_table table = FLOW_TABLE("verifying an object", steps);

struct flow_next object_inspection_run(struct flow *parent,
				       struct object_inspection *inspection,
				       unsigned next)
{
	inspection->bodies = 0;
	inspection->is_cut = false;
	inspection->loss = ERR_NONE;
	inspection->records.next_offset = 0;
	slice_set_fini(&inspection->lost);
	return bucket_job_run(parent, &inspection->job, inspection, &table,
			      next);
}

void object_inspection_fini(struct object_inspection *inspection)
{
	slice_set_fini(&inspection->lost);
	object_query_fini(&inspection->records);
	object_query_fini(&inspection->names);
	object_download_fini(&inspection->download);
	bucket_job_fini(&inspection->job);
}
