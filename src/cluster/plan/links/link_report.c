/*
 * Reports on links, and their wire format (link_report.h).
 */
#include "cluster/plan/links/link_report.h"

#include "base/panic.h"
#include "raft/apply/codec.h"

#define REPORT_VERSION 1

const struct link_entry *link_report_find(const struct link_report *report,
					  uint32_t node)
{
	for (size_t i = 0; report && i < report->count; i++)
		if (report->links[i].node == node)
			return &report->links[i];
	return NULL;
}

bool link_report_is_needed(const struct link_report *report)
{
	for (size_t i = 0; i < report->count; i++)
		if (report->links[i].state != LINK_WORKS)
			return true;
	return report->unserved > 0;
}

static void report_codec(struct codec *codec, struct link_report *report)
{
	codec_version(codec, REPORT_VERSION);
	codec_var32(codec, &report->unserved);
	codec_var(codec, &report->count, WIRING_LINKS_MAX);
	for (size_t i = 0; codec->err == ERR_NONE && i < report->count; i++) {
		struct link_entry *link = &report->links[i];

		codec_var32(codec, &link->node);
		link->state =
			codec_enum(codec, link->state, 0, LINK_RECOVERING);
	}
}

void link_report_encode(const struct link_report *report, struct buf *out)
{
	struct codec codec = codec_encoder(out, SIZE_MAX);
	struct link_report fields = *report;

	report_codec(&codec, &fields);
	MUST(codec_end(&codec) == ERR_NONE);
}

enum err link_report_decode(struct slice in, struct link_report *report_r)
{
	struct codec codec = codec_decoder(in, NULL);

	*report_r = (struct link_report){ 0 };
	report_codec(&codec, report_r);
	return codec_end(&codec);
}
