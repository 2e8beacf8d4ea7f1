/*
 * The rules for the cluster's time (cluster_time.h).
 */
#include "cluster/plan/cluster_time.h"

#include <inttypes.h>
#include <stdlib.h>

#include "base/clock.h"
#include "base/compare.h"
#include "base/panic.h"
#include "raft/apply/codec.h"

/* From this many members on, a majority outweighs the guard against jumps. */
#define OUTVOTING_MEMBERS 3

/* The largest time that is decoded; sums and differences cannot overflow. */
#define TIME_MAX_MS (UINT64_C(1) << 60)

/* The largest set of clocks that agree. */
struct agreement {
	unsigned count;
	uint64_t time_ms; /* this node's clock if it is one, else the median */
	uint64_t median_ms;
	uint64_t earliest_ms; /* which all of them have reached */
};

static struct agreement find_agreement(uint64_t *clocks_ms, unsigned count)
{
	uint64_t own_ms = clocks_ms[0];
	struct agreement best = { 0 };
	unsigned first = 0;

	qsort(clocks_ms, count, sizeof(*clocks_ms), compare_u64);
	for (unsigned last = 0; last < count; last++) {
		while (clocks_ms[last] - clocks_ms[first] > TIME_TOLERANCE_MS)
			first++;
		if (last - first < best.count)
			continue;
		best.count = last - first + 1;
		best.earliest_ms = clocks_ms[first];
		best.median_ms = clocks_ms[(first + last) / 2];
		best.time_ms = best.median_ms;
		if (own_ms >= clocks_ms[first] && own_ms <= clocks_ms[last])
			best.time_ms = own_ms;
	}
	return best;
}

/* Carries the steady time forward, or takes it from a peer that is surer. */
static void advance(struct cluster_time *time,
		    const struct time_readings *readings)
{
	uint64_t elapsed_ms = readings->elapsed_ms;

	if (elapsed_ms > TIME_STEP_MAX_MS) {
		elapsed_ms = 0;
		time->confirmed = false;
	}
	time->uptime_ms += elapsed_ms;
	if (time->steady_ms != 0)
		time->steady_ms += elapsed_ms;
	if (time->jump_ms != 0)
		time->held_ms += elapsed_ms;
	if (!time->confirmed && readings->peer_steady_ms != 0) {
		time->steady_ms = readings->peer_steady_ms;
		time->confirmed = true;
		time->was_confirmed = true;
	}
}

/* The other members are down, and no clock objects. */
static bool is_unopposed(const struct cluster_time *time,
			 const struct time_readings *readings,
			 const struct agreement *agreement)
{
	return readings->members > 0 && time->uptime_ms >= TIME_GRACE_MS &&
	       agreement->count == readings->count && readings->count > 1;
}

static bool passes_guard(const struct cluster_time *time,
			 const struct time_readings *readings, uint64_t time_ms)
{
	uint64_t jump_ms = clock_apart_ms(time_ms, time->steady_ms);

	if (time->steady_ms == 0 || jump_ms <= TIME_TOLERANCE_MS)
		return true;
	if (!time->was_confirmed && time_ms > time->steady_ms &&
	    jump_ms <= TIME_RESTART_MS)
		return true;
	if (readings->needs_accept) /* even if it looks like downtime */
		return readings->accept;
	return readings->accept ||
	       time->held_ms >= min_u64(jump_ms, readings->hold_max_ms);
}

/*
 * With no agreement and no confirmed time: the earliest clock that has not gone
 * back, or the latest if there is nothing to compare with.
 */
static uint64_t guess(const struct cluster_time *time,
		      const struct time_readings *readings)
{
	if (time->steady_ms == 0)
		return readings->clocks_ms[readings->count - 1];
	for (unsigned i = 0; i < readings->count; i++)
		if (readings->clocks_ms[i] + TIME_TOLERANCE_MS >=
		    time->steady_ms)
			return readings->clocks_ms[i];
	return time->steady_ms;
}

void cluster_time_update(struct cluster_time *time,
			 const struct time_readings *readings)
{
	struct agreement best;
	bool majority;

	MUST(readings->count > 0);
	advance(time, readings);
	best = find_agreement(readings->clocks_ms, readings->count);
	majority = readings->members > 0 && best.count * 2 > readings->members;
	time->agreed = majority || is_unopposed(time, readings, &best);
	if (!time->agreed) {
		time->jump_ms = 0;
		time->now_ms = time->confirmed ? time->steady_ms
					       : guess(time, readings);
		time->median_ms = time->now_ms;
		time->expiry_ms = time->confirmed
					  ? time->steady_ms
					  : min_u64(time->steady_ms,
						    readings->clocks_ms[0]);
		return;
	}
	time->confirmed =
		(majority && readings->members >= OUTVOTING_MEMBERS) ||
		passes_guard(time, readings, best.time_ms);
	if (time->confirmed) {
		time->steady_ms = best.time_ms;
		time->held_ms = 0;
		time->was_confirmed = true;
	}
	time->jump_ms = (int64_t)best.time_ms - (int64_t)time->steady_ms;
	time->now_ms = time->jump_ms > 0 ? best.time_ms : time->steady_ms;
	time->median_ms = best.median_ms;
	time->expiry_ms = min_u64(time->steady_ms, best.earliest_ms);
}

bool cluster_time_has_jumped(const struct cluster_time *time)
{
	return time->jump_ms < 0 ||
	       time->jump_ms >
		       (time->was_confirmed ? 0 : (int64_t)TIME_DOWNTIME_MS);
}

/* ---- formats ---- */

static void message_fields(struct codec *codec, struct time_message *message)
{
	codec_bool(codec, &message->is_reply);
	codec_var64(codec, &message->asked_ms);
	codec_var(codec, &message->clock_ms, TIME_MAX_MS);
	codec_var(codec, &message->steady_ms, TIME_MAX_MS);
}

void time_message_encode(const struct time_message *message, struct buf *out)
{
	struct codec codec = codec_encoder(out, SIZE_MAX);
	struct time_message fields = *message;

	fields.clock_ms = min_u64(fields.clock_ms, TIME_MAX_MS);
	fields.steady_ms = min_u64(fields.steady_ms, TIME_MAX_MS);
	message_fields(&codec, &fields);
	MUST(codec_end(&codec) == ERR_NONE);
}

enum err time_message_decode(struct slice in, struct time_message *message_r)
{
	struct codec codec = codec_decoder(in, NULL);

	*message_r = (struct time_message){ 0 };
	message_fields(&codec, message_r);
	return codec_end(&codec);
}

void cluster_time_encode(const struct cluster_time *time, struct buf *out)
{
	buf_printf(out, "%" PRIu64 " %" PRIu64 "\n", time->steady_ms,
		   time->held_ms);
}

enum err cluster_time_decode(struct slice in, struct cluster_time *time_r)
{
	struct cluster_time time = { 0 };

	if (!slice_has_suffix(in, SLICE_LIT("\n")))
		return ERR_SYNTAX;
	in.len--;
	if (!slice_to_u64(slice_cut(&in, ' '), TIME_MAX_MS, &time.steady_ms) ||
	    !slice_to_u64(in, TIME_MAX_MS, &time.held_ms))
		return ERR_SYNTAX;
	*time_r = time;
	return ERR_NONE;
}
