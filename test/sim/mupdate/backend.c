#include "backend.h"

#include "base/mem.h"
#include "base/text/base64.h"
#include "base/text/literal.h"
#include "mupdate/response.h"
#include "../fail.h"

#define RESPONSE_MAX 65536 /* bytes */
#define LOGIN_TAG "login"

struct backend {
	struct literal_frame frame;
	struct buf command; /* waits for the login */
	json_t *records;
	uint64_t record_count;
};

static struct backend backends[TEAM_MAX];
static const char *refusal;

static void must_ask(struct world *world, const char *command, const char *more,
		     unsigned number)
{
	struct buf args = { 0 };
	char *answer;

	buf_printf(&args, "\"name\":\"be%u\",%s", number, more);
	answer = world_ask(world, 1, command, buf_cstr(&args));
	if (!answer || !strstr(answer, "\"ok\":true"))
		fail("mupdate: %s fails: %s", command, answer ? answer : "");
	mem_free(answer);
	buf_fini(&args);
}

void backends_allow(struct world *world)
{
	struct buf servers = { 0 };

	for (unsigned i = 0; i < BACKENDS; i++) {
		buf_printf(&servers, "\"servers\":\"be%u\"", i);
		must_ask(world, "user.add", "\"password\":\"secret\"", i);
		must_ask(world, "mupdate.allow", buf_cstr(&servers), i);
		buf_fini(&servers);
	}
}

json_t *backend_records(const struct member *member)
{
	struct backend *backend = &backends[member->number];

	if (!backend->records)
		backend->records = json_object();
	return backend->records;
}

uint64_t backend_record_count(const struct member *member)
{
	return backends[member->number].record_count;
}

const char *backend_refusal(void)
{
	return refusal;
}

/* ---- commands ---- */

static void send_command(struct member *member)
{
	member_send(member, "c %s\r\n",
		    buf_cstr(&backends[member->number].command));
}

static void log_in(struct member *member)
{
	struct buf plain = { 0 };
	struct buf encoded = { 0 };

	literal_frame_clear(&backends[member->number].frame);
	buf_printf(&plain, "%cbe%u%csecret", 0, backend_of(member), 0);
	base64_encode(buf_slice(&plain), &encoded);
	member_send(member, LOGIN_TAG " AUTHENTICATE \"PLAIN\" \"%s\"\r\n",
		    buf_cstr(&encoded));
	buf_fini(&plain);
	buf_fini(&encoded);
}

void backend_send(struct member *member, member_step *then, const char *fmt,
		  ...)
{
	struct buf *command = &backends[member->number].command;
	va_list args;

	buf_clear(command);
	va_start(args, fmt);
	buf_vprintf(command, fmt, args);
	va_end(args);
	member->then = then;
	if (member->is_fresh)
		log_in(member);
	else
		send_command(member);
}

/* ---- responses ---- */

static void take_record(struct member *member,
			const struct mupdate_record *record,
			struct arena *arena)
{
	const char *name = arena_printf(arena, "%.*s", SLICE_FMT(record->name));
	json_t *records = backend_records(member);
	struct buf text = { 0 };

	backends[member->number].record_count++;
	if (record->state == MUPDATE_GONE) {
		json_object_del(records, name);
		return;
	}
	buf_add_slice(&text, record->location);
	if (record->state == MUPDATE_ACTIVE) {
		buf_add_octet(&text, ' ');
		buf_add_slice(&text, record->acl);
	}
	json_object_set_new(records, name, json_string(buf_cstr(&text)));
	buf_fini(&text);
}

static void take_result(struct member *member,
			const struct mupdate_response *response,
			struct arena *arena)
{
	bool is_ok = response->said == MUPDATE_SAID_OK;

	if (!member->is_busy || response->said == MUPDATE_SAID_BAD)
		fail("mupdate: n%u sends an unexpected %.*s %.*s", member->node,
		     SLICE_FMT(response->word), SLICE_FMT(response->text));
	if (!slice_eq(response->tag, SLICE_LIT(LOGIN_TAG))) {
		refusal = is_ok ? NULL
				: arena_printf(arena, "%.*s",
					       SLICE_FMT(response->text));
		member->then(member);
	} else if (is_ok) {
		send_command(member);
	} else {
		member_end(member, OUTCOME_NOT_DONE, response->text);
		member_close(member);
	}
}

static void take_response(struct member *member, struct slice text)
{
	struct mupdate_response response;
	struct arena arena = { 0 };

	if (mupdate_response_read(text, &arena, &response))
		fail("mupdate: n%u sends %.*s", member->node, SLICE_FMT(text));
	if (response.said == MUPDATE_SAID_RECORD)
		take_record(member, &response.record, &arena);
	else if (response.said == MUPDATE_SAID_BYE)
		member_close(member);
	else if (!slice_eq(response.tag, SLICE_LIT("*")))
		take_result(member, &response, &arena);
	arena_fini(&arena);
}

/* Closing the connection empties member->in, which ends the loop. */
void backend_input(struct member *member)
{
	struct literal_frame *frame = &backends[member->number].frame;

	while (member->in.len > 0) {
		struct slice in = buf_slice(&member->in);
		enum literal_feed fed =
			literal_frame_feed(frame, &in, RESPONSE_MAX);

		buf_drop(&member->in, member->in.len - in.len);
		if (fed == LITERAL_FEED_TOO_LONG)
			fail("mupdate: n%u sends too long a line",
			     member->node);
		if (fed != LITERAL_FEED_DONE)
			continue;
		take_response(member, buf_slice(&frame->text));
		literal_frame_clear(frame);
	}
}
