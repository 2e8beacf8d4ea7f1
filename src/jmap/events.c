/*
 * Push by EventSource (RFC 8620 section 7.3).
 *
 * Each round reads the states of the accounts that may have changed, sends
 * those that have, and waits. An account of others is followed once the user
 * has opened it, so that a stream builds no index that nobody reads.
 */
#include <inttypes.h>

#include "base/fault.h"
#include "base/mem.h"
#include "jmap/personal.h"
#include "jmap/standard/changes.h"

/* What wakes no stream, such as a new share or a new limit, waits this long. */
#define POLL_MS 30000
#define PING_MAX_S 3600

struct jmap_events {
	json_t *states; /* by account and type */
	json_t *changed;
	uint64_t ping_ms; /* 0: never */
	uint64_t ping_at_ms;
	uint64_t poll_at_ms;
	bool is_polling;
	bool has_begun;
	size_t account;          /* the next one of this round */
	uint64_t identity_notes; /* a digest */
};

static bool is_wanted(const struct jmap_job *job, const char *type)
{
	for (struct slice rest = job->route.types; rest.len > 0;) {
		struct slice name = slice_trim(slice_cut(&rest, ','));

		if (slice_eq(name, SLICE_LIT("*")) ||
		    slice_eq(name, slice_str(type)))
			return true;
	}
	return job->route.types.len == 0;
}

static json_t *of_account(json_t *all, const struct jmap_job *job)
{
	struct jmap_id id =
		jmap_number_id(JMAP_ACCOUNT_LETTER, job->account->root);

	if (!json_object_get(all, id.text))
		json_object_set_new(all, id.text, json_object());
	return json_object_get(all, id.text);
}

/* Takes the reference. */
static void note(struct jmap_job *job, const char *type, json_t *state)
{
	json_t *known = of_account(job->events->states, job);

	if (is_wanted(job, type) &&
	    !json_equal(json_object_get(known, type), state)) {
		json_object_set(known, type, state);
		json_object_set(of_account(job->events->changed, job), type,
				state);
	}
	json_decref(state);
}

/* ---- sending and waiting ---- */

static void begin_round(struct jmap_job *job);
static void wait_for_news(struct jmap_job *job);

static void end_stream(struct jmap_job *job)
{
	if (job->ask.err != ERR_CLOSED || !job->events->has_begun)
		jmap_refuse(job, job->ask.err == ERR_CANNOT ? 403 : 503, NULL,
			    jmap_ask_text(job));
}

static void close_stream(struct jmap_job *job unused_arg)
{
}

static void send_text(struct jmap_job *job, jmap_step *next)
{
	struct jmap_events *events = job->events;

	job->ask.send = (struct jmap_ask_send){
		events->has_begun ? NULL : &job->response, buf_slice(&job->out)
	};
	events->has_begun = true;
	events->ping_at_ms = job->context->mono_ms + events->ping_ms;
	jmap_ask(job, JMAP_ASK_SEND,
		 job->route.head_only ? close_stream : next);
}

static void woken(struct jmap_job *job)
{
	struct jmap_events *events = job->events;

	buf_clear(&job->out);
	if (events->ping_ms == 0 ||
	    job->context->mono_ms < events->ping_at_ms) {
		jmap_go(job, begin_round);
		return;
	}
	buf_printf(&job->out,
		   "event: ping\ndata: {\"interval\":%" PRIu64 "}\n\n",
		   events->ping_ms / 1000);
	send_text(job, begin_round);
}

static void wait_for_news(struct jmap_job *job)
{
	const struct jmap_events *events = job->events;
	uint64_t now_ms = job->context->mono_ms, until_ms = events->poll_at_ms;

	if (events->ping_ms > 0 && events->ping_at_ms < until_ms)
		until_ms = events->ping_at_ms;
	job->ask.wait = (struct jmap_ask_wait){
		job->opens, until_ms > now_ms ? until_ms - now_ms : 0
	};
	jmap_ask(job, JMAP_ASK_WAIT, woken);
}

/* The id of an event stands for all states. */
static struct jmap_id event_id(struct jmap_job *job)
{
	struct buf *text = jmap_buf(job);

	jmap_add_json(job->events->states, text);
	return jmap_number_id('E', xxh3(buf_slice(text)));
}

static void end_round(struct jmap_job *job)
{
	struct jmap_events *events = job->events;
	struct slice last = job->route.last_event;
	bool has_news = json_object_size(events->changed) > 0;
	struct jmap_id id = event_id(job);

	buf_clear(&job->out);
	if (job->route.only_states) {
		jmap_respond(job, 200, json_incref(events->states));
		return;
	}
	if (!events->has_begun) {
		has_news &= last.len > 0 && !slice_eq(last, slice_str(id.text));
		job->response.status = 200;
		job->response.type = "text/event-stream";
		jmap_add_field(job, "Cache-Control", SLICE_LIT("no-store"));
		jmap_add_field(job, "X-Accel-Buffering", SLICE_LIT("no"));
	}
	if (has_news) {
		buf_printf(&job->out,
			   "event: state\nid: %s\n"
			   "data: {\"@type\":\"StateChange\",\"changed\":",
			   id.text);
		jmap_add_json(events->changed, &job->out);
		buf_add_str(&job->out, "}\n\n");
	}
	json_object_clear(events->changed);
	if (has_news && slice_eq(job->route.close_after, SLICE_LIT("state")))
		send_text(job, close_stream);
	else if (has_news || !events->has_begun)
		send_text(job, wait_for_news);
	else
		wait_for_news(job);
}

/* ---- a round ---- */

static void next_account(struct jmap_job *job);

static void got_identities(struct jmap_job *job)
{
	note(job, "Identity", jmap_listing_state(job->personal->objects));
	jmap_go(job, next_account);
}

/* The addresses may come from LDAP, so they are read only with new notes. */
static void got_identity_notes(struct jmap_job *job)
{
	const struct jmap_ask_notes *notes = &job->ask.notes;
	uint64_t before = job->events->identity_notes;

	job->events->identity_notes = 1;
	for (size_t i = 0; i < notes->count; i++)
		job->events->identity_notes += xxh3(notes->list[i].value);
	if (job->events->identity_notes != before && is_wanted(job, "Identity"))
		jmap_identities_read(job, got_identities);
	else
		jmap_go(job, next_account);
}

static void got_vacation(struct jmap_job *job)
{
	note(job, "VacationResponse",
	     jmap_listing_state(job->personal->objects));
	job->ask.notes = (struct jmap_ask_notes){
		.arena = &job->arena, .prefix = SLICE_LIT(JMAP_IDENTITY_NOTES)
	};
	jmap_ask(job, JMAP_ASK_NOTES, got_identity_notes);
}

static void got_quotas(struct jmap_job *job)
{
	note(job, "Quota", jmap_listing_state(job->personal->objects));
	if (job->events->is_polling)
		jmap_vacation_read(job, got_vacation);
	else
		jmap_go(job, next_account);
}

static void opened(struct jmap_job *job)
{
	const struct jmap_states *states = &job->opening->states;

	if (job->opening->has_index || job->opening->is_early)
		note(job, "Mailbox", jmap_state(states, JMAP_TYPE_MAILBOX));
	if (job->opening->has_index) {
		note(job, "Thread", jmap_state(states, JMAP_TYPE_THREAD));
		note(job, "Email", jmap_state(states, JMAP_TYPE_EMAIL));
		note(job, "EmailDelivery",
		     jmap_state_json(states->epoch, states->deliveries));
	}
	if (!job->account->is_own) {
		jmap_go(job, next_account);
		return;
	}
	note(job, "EmailSubmission", jmap_state(states, JMAP_TYPE_SUBMISSION));
	jmap_quotas_read(job, got_quotas);
}

/* An account of others that is down must not end the stream of the user's own.
 */
static void skip_account(struct jmap_job *job)
{
	job->opening->is_stale = false;
	job->opening->folder_count = 0;
	jmap_go(job, next_account);
}

static void next_account(struct jmap_job *job)
{
	struct jmap_events *events = job->events;

	while (events->account < job->account_count) {
		const struct jmap_account *account =
			&job->accounts[events->account++];
		struct jmap_open *open = jmap_open_of(job, account);

		if (!open->is_stale)
			continue;
		job->account = account;
		job->failed = account->is_own ? end_stream : skip_account;
		open->only_if_any = !account->is_own;
		if (account->is_own)
			jmap_open(job, account, opened);
		else
			jmap_open_early(job, account, 0, opened);
		return;
	}
	job->failed = end_stream;
	end_round(job);
}

static void begin_round(struct jmap_job *job)
{
	struct jmap_events *events = job->events;

	jmap_release(job);
	events->account = 0;
	events->is_polling = job->context->mono_ms >= events->poll_at_ms;
	if (!events->is_polling) {
		jmap_go(job, next_account);
		return;
	}
	events->poll_at_ms =
		job->context->mono_ms + TUNED(jmap_poll_ms, POLL_MS);
	jmap_close_all(job);
	jmap_list_accounts(job, next_account);
}

void jmap_serve_events(struct jmap_job *job)
{
	const struct jmap_route *route = &job->route;
	uint64_t ping_s = 0;

	if ((route->ping.len > 0 &&
	     !slice_to_u64(route->ping, UINT64_MAX, &ping_s)) ||
	    (route->close_after.len > 0 &&
	     !slice_eq(route->close_after, SLICE_LIT("state")) &&
	     !slice_eq(route->close_after, SLICE_LIT("no")))) {
		jmap_refuse(job, 400, NULL,
			    "ping must be a number, and closeafter \"state\" "
			    "or \"no\".");
		return;
	}
	job->events = mem_zalloc(1, sizeof(*job->events));
	job->events->states = json_object();
	job->events->changed = json_object();
	job->events->ping_ms =
		(ping_s < PING_MAX_S ? ping_s : PING_MAX_S) * 1000;
	job->failed = end_stream;
	begin_round(job);
}

void jmap_events_free(struct jmap_job *job)
{
	if (!job->events)
		return;
	json_decref(job->events->states);
	json_decref(job->events->changed);
	mem_free(job->events);
}
