#include "team.h"

#include <inttypes.h>
#include <stdio.h>

#include "base/mem.h"
#include "base/panic.h"
#include "io/net/stream.h"
#include "../fail.h"

#define PLACE_MAX 16
#define WHY_MAX 300         /* bytes of a response that are logged */
#define PATIENCE_MS_MIN 300 /* for an operation, while there are faults */
#define PATIENCE_MS_MAX 5000
#define WHOLE_PATIENCE_MS 30000
#define STAY_PERCENT 60    /* of operations leave the connection open */
#define AT_ONCE_PERCENT 25 /* of them are followed by the next at once */
#define READ_PERCENT 50    /* of the writes are read at once */
#define SAME_PERCENT 70    /* of them are on the object of their beat */

/* A stream outlives member_close for a moment, so it has its own owner. */
struct member_stream {
	struct io_stream *stream;
	struct member *member; /* NULL: closed */
	bool is_up;
};

static struct timers *timers_of(const struct member *member)
{
	return io_loop_timers(member->team->world->client_loop);
}

/* ---- chance ---- */

unsigned team_draw(const struct team *team, unsigned min, unsigned max)
{
	return (unsigned)random_range(team->random, min, max);
}

bool team_percent(const struct team *team, unsigned percent)
{
	return team_draw(team, 1, 100) <= percent;
}

unsigned team_pick(const struct team *team, unsigned count)
{
	uint64_t beat = sim_now_us() / SIM_MS / team->beat_ms;

	return team_percent(team, SAME_PERCENT) ? (unsigned)(beat % count)
						: team_draw(team, 0, count - 1);
}

/* ---- the connection ---- */

static void flush(struct member *member)
{
	if (!member->stream || !member->stream->is_up || member->out.len == 0)
		return;
	io_stream_write_buf(member->stream->stream, &member->out);
	member->has_sent = true;
}

static void up(struct io_stream *stream)
{
	struct member_stream *own = io_stream_owner(stream);

	own->is_up = true;
	if (own->member)
		flush(own->member);
}

static size_t input(struct io_stream *stream, struct slice in)
{
	struct member_stream *own = io_stream_owner(stream);

	if (own->member) {
		buf_add_slice(&own->member->in, in);
		own->member->team->input(own->member);
	}
	return in.len;
}

static void closed(struct io_stream *stream, enum err err unused_arg)
{
	struct member_stream *own = io_stream_owner(stream);
	struct member *member = own->member;

	mem_free(own);
	if (!member)
		return;
	member->stream = NULL;
	member_close(member);
}

static void connect_to(struct member *member, unsigned node)
{
	static const struct io_stream_ops ops = { .up = up,
						  .input = input,
						  .closed = closed };
	struct member_stream *own = mem_zalloc(1, sizeof(*own));
	struct team *team = member->team;
	char text[PLACE_MAX];
	struct io_place place;

	(void)snprintf(text, sizeof(text), "n%u:%u", node, team->port);
	MUST(io_place_parse(slice_str(text), &place) == ERR_NONE);
	own->member = member;
	own->stream = io_stream_connect(team->world->client_loop, &place, NULL,
					NULL, &ops, own);
	member->stream = own;
	member->node = node;
	member->is_fresh = true;
}

static void disconnect(struct member *member)
{
	struct member_stream *own = member->stream;

	member->stream = NULL;
	buf_clear(&member->in);
	buf_clear(&member->out);
	if (!own)
		return;
	own->member = NULL;
	io_stream_abort(own->stream, ERR_CANCELLED);
}

void member_close(struct member *member)
{
	disconnect(member);
	if (member->is_busy)
		member_end(member,
			   member->has_sent ? OUTCOME_UNKNOWN
					    : OUTCOME_NOT_DONE,
			   SLICE_LIT("no response"));
}

void member_send(struct member *member, const char *fmt, ...)
{
	va_list args;

	va_start(args, fmt);
	buf_vprintf(&member->out, fmt, args);
	va_end(args);
	member->is_fresh = false;
	flush(member);
}

/* ---- operations ---- */

struct call *member_call(struct member *member, struct history *history,
			 struct call call)
{
	MUST(member->call_count < TEAM_CALLS_MAX);
	member->calls[member->call_count] = history_begin(history, call);
	return member->calls[member->call_count++];
}

static void rest(struct member *member)
{
	const struct team *team = member->team;
	uint64_t past_ms = sim_now_us() / SIM_MS % team->beat_ms;

	timer_set(timers_of(member), &member->think,
		  team_percent(team, AT_ONCE_PERCENT)
			  ? 0
			  : team->beat_ms - past_ms);
}

/* A new connection would take too long to find a replica that lags. */
static void have_read(const struct member *writer, const struct call *call)
{
	struct team *team = writer->team;

	if (team->only_writes || team->left == 0 || !call->apply ||
	    call->refused || !team_percent(team, READ_PERCENT))
		return;
	for (unsigned i = 0; i < TEAM_MAX; i++) {
		struct member *reader = &team->members[i];

		if (reader->is_busy || !reader->stream ||
		    reader->node == writer->node)
			continue;
		reader->to_read = call->history;
		timer_set(timers_of(reader), &reader->think, 0);
	}
}

static void log_end(const struct member *member, struct slice why)
{
	static const char *const outcomes[] = {
		[OUTCOME_DONE] = "done",
		[OUTCOME_NOT_DONE] = "not done",
		[OUTCOME_UNKNOWN] = "unknown",
	};
	struct buf text = { 0 };

	for (unsigned i = 0; i < member->call_count; i++) {
		const struct call *call = member->calls[i];

		if (i == 0)
			buf_printf(&text, "%s ", call->verb);
		buf_printf(&text, "%s=%" PRIu32 "%s ", call->history->name,
			   call->value, call->refused ? " refused" : "");
	}
	trace("%s client %u at n%u: %s: %s%.*s", member->team->name,
	      member->number, member->node, outcomes[member->outcome],
	      buf_cstr(&text), SLICE_FMT(slice_first(why, WHY_MAX)));
	buf_fini(&text);
}

void member_end(struct member *member, enum outcome outcome, struct slice why)
{
	MUST(member->is_busy);
	member->is_busy = false;
	member->outcome = outcome;
	timer_stop(timers_of(member), &member->patience);
	log_end(member, why);
	for (unsigned i = 0; i < member->call_count; i++)
		history_end(member->calls[i], outcome);
	if (outcome == OUTCOME_DONE && member->call_count == 1)
		have_read(member, member->calls[0]);
	member->call_count = 0;
	if (member->team->left > 0)
		rest(member);
}

static void start(struct member *member, member_step *operation, unsigned node,
		  uint64_t patience_ms)
{
	if (node != 0) {
		disconnect(member);
		connect_to(member, node);
	}
	member->is_busy = true;
	member->has_sent = false;
	timer_set(timers_of(member), &member->patience, patience_ms);
	operation(member);
	member->to_read = NULL;
}

static void lose_patience(struct timer *timer)
{
	member_close(container_of(timer, struct member, patience));
}

static void start_any(struct timer *timer)
{
	struct member *member = container_of(timer, struct member, think);
	struct team *team = member->team;
	unsigned node = 0;

	if (team->left == 0)
		return;
	team->left -= !member->to_read;
	if (!member->stream ||
	    (!member->to_read && !team_percent(team, STAY_PERCENT)))
		do
			node = team_draw(team, 1, team->world->count);
		while (node == team->world->witness);
	start(member, team->choose, node,
	      team_draw(team, PATIENCE_MS_MIN, PATIENCE_MS_MAX));
}

static bool is_done(struct world *world unused_arg, void *arg)
{
	return team_is_done(arg);
}

bool member_try(struct member *member, member_step *operation, unsigned node)
{
	struct team *team = member->team;

	if (node == 0 && !member->stream)
		return false;
	start(member, operation, node, WHOLE_PATIENCE_MS);
	MUST(world_await(team->world, 2 * WHOLE_PATIENCE_MS, is_done, team));
	return member->outcome == OUTCOME_DONE;
}

void member_must(struct member *member, member_step *operation, unsigned node)
{
	if (!member_try(member, operation, node))
		fail("%s: the cluster is whole, but a request fails at n%u",
		     member->team->name, member->node);
}

/* ---- the team ---- */

void team_configure(struct team *team, struct world *world,
		    struct random *random, size_t listen_offset)
{
	char address[PLACE_MAX];
	int len = snprintf(address, sizeof(address), "*:%u", team->port);

	team->world = world;
	team->random = random;
	team->beat_ms = 1;
	for (unsigned i = 1; i <= world->count; i++) {
		struct settings_listen *listen =
			(void *)((char *)&world->nodes[i].settings +
				 listen_offset);

		listen->addresses[listen->count++] =
			mem_dup(address, (size_t)len);
	}
	for (unsigned i = 0; i < TEAM_MAX; i++) {
		team->members[i].team = team;
		team->members[i].number = i;
		timer_init(&team->members[i].think, start_any);
		timer_init(&team->members[i].patience, lose_patience);
	}
}

void team_begin(struct team *team, unsigned operations, uint32_t ms)
{
	team->left = operations;
	team->beat_ms = 1 + (uint64_t)ms * TEAM_MAX * 100 /
				    (100 - AT_ONCE_PERCENT) / operations;
	for (unsigned i = 0; i < TEAM_MAX; i++)
		rest(&team->members[i]);
}

void team_stop(struct team *team)
{
	team->left = 0;
}

bool team_is_done(const struct team *team)
{
	for (unsigned i = 0; i < TEAM_MAX; i++)
		if (team->members[i].is_busy)
			return false;
	return true;
}

unsigned team_next_node(const struct team *team, unsigned node)
{
	node += node + 1 == team->world->witness ? 2 : 1;
	return node <= team->world->count ? node : 0;
}
