/*
 * The flow of download.h. One request covers neighbouring records, or a part of
 * a large one.
 */
#include "server/objects/download.h"

#include <inttypes.h>

enum {
	BEGIN,
	REQUEST,
	RECEIVE
};

static void close_reader(struct object_download *download)
{
	if (download->taken > 0)
		object_reader_fini(&download->reader);
	download->taken = 0;
}

static void end_record(struct object_download *download, enum err loss)
{
	const struct mailgroup_place *record = &download->records[download->at];

	if (loss) {
		buf_add_slice(&download->lost, sha256_slice(&record->hash));
		download->loss = loss;
	}
	if (download->copy)
		object_draft_end(download->copy, !loss);
	close_reader(download);
	download->at++;
}

static enum err copy_frame(struct object_download *download, struct slice frame)
{
	if (!download->copy)
		return ERR_NONE;
	if (!download->copy->is_open)
		object_draft_begin(download->copy, &download->reader.hash,
				   download->reader.length, &download->id);
	return object_draft_add(download->copy, frame);
}

/* `in` continues the current record. */
static enum err read_record(struct object_download *download, struct slice in)
{
	const struct mailgroup_place *record = &download->records[download->at];
	enum object_read state = OBJECT_READ_FRAME;
	struct object_frame frame;
	enum err err = ERR_NONE;

	if (download->taken == 0)
		object_reader_init(&download->reader, download->cipher,
				   &record->hash, record->length);
	in = slice_first(in, record->length - download->taken);
	download->taken += in.len;
	while (state == OBJECT_READ_FRAME && !err) {
		state = object_reader_feed(&download->reader, download->codec,
					   &in, &frame);
		if (state == OBJECT_READ_FRAME || state == OBJECT_READ_LAST)
			err = copy_frame(download, frame.stored);
	}
	if (err)
		return err;
	if (state == OBJECT_READ_LAST)
		end_record(download, ERR_NONE);
	else if (state == OBJECT_READ_BAD || download->taken == record->length)
		end_record(download, ERR_CORRUPT);
	return ERR_NONE;
}

/* On a worker. */
static enum err read_range(struct flow *flow)
{
	struct object_download *download = flow->owner;
	const struct slice bytes = buf_slice(&download->job.call.result.body);
	const size_t first = download->at;
	const uint64_t start = download->records[first].offset;
	enum err err = ERR_NONE;

	for (size_t i = first; i < download->range_end && !err; i++)
		err = read_record(
			download,
			slice_from(bytes, download->records[i].offset - start));
	return err;
}

static struct flow_next begin(struct flow *flow)
{
	struct object_download *download = flow->owner;

	download->cipher =
		key_ring_find(objects_keys(flow->node->objects), download->key);
	if (!download->cipher && download->is_key_lost) {
		while (download->at < download->count)
			end_record(download, ERR_DENIED);
		return flow_end(flow, ERR_NONE);
	}
	if (!download->cipher)
		return bucket_job_fail(&download->job, ERR_DENIED,
				       "objects.key_file on %s lacks the key "
				       "%016" PRIx64,
				       flow->node->identity.name,
				       download->key);
	if (!download->codec)
		download->codec = body_codec_new();
	return flow_go(flow, REQUEST);
}

static struct flow_next request_range(struct flow *flow)
{
	struct object_download *download = flow->owner;
	const struct object_name name = object_name_of(&download->id);
	struct s3_request request = { .method = S3_GET, .key = name.text };
	const struct mailgroup_place *record;
	size_t end = download->at + 1;

	if (download->at == download->count)
		return flow_end(flow, ERR_NONE);
	record = &download->records[download->at];
	request.offset = record->offset + download->taken;
	request.length = record->length - download->taken;
	if (request.length > DOWNLOAD_RANGE_MAX)
		request.length = DOWNLOAD_RANGE_MAX;
	for (; download->taken == 0 && end < download->count &&
	       end - download->at < download->range_max;
	     end++) {
		record = &download->records[end];
		if (record->offset + record->length - request.offset >
		    DOWNLOAD_RANGE_MAX)
			break;
		request.length =
			record->offset + record->length - request.offset;
	}
	download->range_end = end;
	return bucket_job_request(&download->job, &request, RECEIVE);
}

static struct flow_next receive(struct flow *flow)
{
	struct object_download *download = flow->owner;
	const size_t asked = download->range_end - download->at;
	const enum err err = flow->err;

	if (!err)
		return flow_on_pool(flow, read_range, REQUEST);
	if (err != ERR_NOTFOUND && err != ERR_CORRUPT)
		return flow_end(flow, err);
	if (err == ERR_CORRUPT && asked > 1) {
		/* The object is cut short: find the record at which it ends. */
		download->range_max = asked / 2;
		return flow_go(flow, REQUEST);
	}
	while (download->at < download->count)
		end_record(download,
			   err == ERR_NOTFOUND ? ERR_MISSING_BODY : err);
	return flow_end(flow, ERR_NONE);
}

static const struct flow_step steps[] = {
	[BEGIN] = { "find the key", begin, THEN(REQUEST) },
	[REQUEST] = { "request a range", request_range, THEN(RECEIVE),
		      WAITS_LONG },
	[RECEIVE] = { "check its records", receive, THEN(REQUEST),
		      TAKES_ERRORS },
};

static const struct flow_table table = FLOW_TABLE("reading an object", steps);

struct flow_next object_download_run(struct flow *parent,
				     struct object_download *download,
				     unsigned next)
{
	close_reader(download);
	buf_clear(&download->lost);
	download->loss = ERR_NONE;
	download->at = 0;
	download->range_max = SIZE_MAX;
	return bucket_job_run(parent, &download->job, download, &table, next);
}

void object_download_fini(struct object_download *download)
{
	close_reader(download);
	if (download->codec)
		body_codec_free(&download->codec);
	buf_fini(&download->lost);
	bucket_job_fini(&download->job);
}
