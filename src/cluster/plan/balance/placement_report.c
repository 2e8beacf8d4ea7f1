/*
 * The encoding of a placement report (placement_report.h).
 */
#include "cluster/plan/balance/placement_report.h"

#include "base/panic.h"
#include "cluster/directory/directory.h"
#include "raft/apply/codec.h"

#define REPORT_VERSION 1

static void report_codec(struct codec *codec, struct placement_report *report)
{
	void *sizes = report->sizes;
	size_t count;

	codec_version(codec, REPORT_VERSION);
	codec_var64(codec, &report->used_bytes);
	codec_var64(codec, &report->free_bytes);
	report->progress.state =
		codec_enum(codec, report->progress.state, PLACEMENT_UNKNOWN,
			   PLACEMENT_ABANDONED);
	codec_var32(codec, &report->progress.moves);
	codec_var32(codec, &report->progress.under_way);
	codec_var64(codec, &report->progress.bytes);
	count = codec_array(codec, &report->size_count, DIRECTORY_GROUPS_MAX,
			    sizeof(*report->sizes), &sizes);
	report->sizes = sizes;
	for (size_t i = 0; i < count; i++) {
		codec_var32(codec, &report->sizes[i].group);
		codec_var64(codec, &report->sizes[i].bytes);
		if (report->sizes[i].group > DIRECTORY_GROUPS_MAX)
			codec_fail(codec, ERR_LIMIT);
	}
}

void placement_report_encode(const struct placement_report *report,
			     struct buf *out)
{
	struct codec codec = codec_encoder(out, SIZE_MAX);
	struct placement_report fields = *report;

	report_codec(&codec, &fields);
	MUST(codec_end(&codec) == ERR_NONE);
}

enum err placement_report_decode(struct slice in, struct arena *arena,
				 struct placement_report *report_r)
{
	struct codec codec = codec_decoder(in, arena);

	*report_r = (struct placement_report){ 0 };
	report_codec(&codec, report_r);
	return codec_end(&codec);
}
