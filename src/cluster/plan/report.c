/*
 * Reports of nodes as octets (report.h): the layout of one group is one
 * function for both directions (codec.h).
 */
#include "cluster/plan/report.h"

#include "base/mem.h"
#include "raft/apply/codec.h"

#define REPORT_VERSION 1
#define REPORT_FLAGS_ALL 255

/* Octets of a group without servers, and of a server, at most. */
#define GROUP_OCTETS_MAX 160
#define SERVER_OCTETS_MAX 16

static void server_codec(struct codec *codec, struct report_server *server)
{
	codec_var64(codec, &server->raft_id);
	server->vote = codec_enum(codec, server->vote, REPORT_VOTE_SPARE,
				  REPORT_VOTE_VOTER);
}

static void leader_codec(struct codec *codec, struct report_group *group)
{
	codec_var64(codec, &group->config_index);
	codec_var64(codec, &group->voters_index);
	codec_var32(codec, &group->feature_level);
	CODEC_ARRAY(codec, struct report_server, group->servers,
		    group->server_count, REPORT_SERVERS_MAX, server_codec);
}

static void group_codec(struct codec *codec, struct report_group *group)
{
	codec_var32(codec, &group->group);
	codec_var64(codec, &group->raft_id);
	codec_bits(codec, &group->flags, REPORT_FLAGS_ALL);
	codec_var64(codec, &group->applied_index);
	codec_var64(codec, &group->frontier);
	codec_var64(codec, &group->missing_bodies);
	codec_var32(codec, &group->permille);
	codec_var64(codec, &group->term);
	codec_var64(codec, &group->last_index);
	codec_var64(codec, &group->last_term);
	/* Only where all members know the command do they hear of it. */
	if (group->flags & REPORT_SCRUBBED) {
		codec_var64(codec, &group->scrub_index);
		codec_u64(codec, &group->scrub_hash);
	}
	if (group->flags & REPORT_LEADS)
		leader_codec(codec, group);
}

static void report_codec(struct codec *codec, struct report *report)
{
	codec_version(codec, REPORT_VERSION);
	codec_var32(codec, &report->node);
	codec_var32(codec, &report->feature_level);
	CODEC_ARRAY(codec, struct report_group, report->groups,
		    report->group_count, REPORT_GROUPS_MAX, group_codec);
}

/* How many groups from `first` on are sure to fit. */
static size_t take_count(const struct report *report, size_t first)
{
	size_t octets = GROUP_OCTETS_MAX; /* and the head */
	size_t count = 0;

	while (first + count < report->group_count &&
	       count < REPORT_GROUPS_MAX) {
		const struct report_group *group =
			&report->groups[first + count];

		octets += GROUP_OCTETS_MAX +
			  group->server_count * SERVER_OCTETS_MAX;
		if (octets > REPORT_MAX)
			break;
		count++;
	}
	return count;
}

size_t report_encode(const struct report *report, size_t first, struct buf *out)
{
	struct codec codec = codec_encoder(out, REPORT_MAX);
	struct report some = *report;

	some.group_count = take_count(report, first);
	some.groups = some.group_count ? report->groups + first : NULL;
	report_codec(&codec, &some);
	return codec_end(&codec) == ERR_NONE ? some.group_count : 0;
}

enum err report_decode(struct slice octets, struct arena *arena,
		       struct report *report_r)
{
	struct codec codec = codec_decoder(octets, arena);

	*report_r = (struct report){ 0 };
	report_codec(&codec, report_r);
	return codec_end(&codec);
}
