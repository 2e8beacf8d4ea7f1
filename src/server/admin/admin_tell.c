/*
 * One piece of lines is on its way at a time; what comes meanwhile waits for
 * the next.
 */
#include "server/admin/admin_tell.h"

#include "base/text/printable.h"
#include "server/core/json/json_fields.h"

void admin_tell_fini(struct admin_tell *tell)
{
	buf_fini(&tell->text);
}

static void send_text(struct admin_tell *tell, const char *key)
{
	if (tell->text.len == 0)
		return;
	admin_progress(tell->call, FIELDS(key, buf_slice(&tell->text)));
	buf_clear(&tell->text);
}

void admin_tell_now(struct admin_tell *tell)
{
	if (tell->waits)
		return;
	tell->waits = tell->text.len > 0;
	send_text(tell, "text");
}

void admin_tell_line(struct admin_tell *tell, struct slice line)
{
	printable_add(line, &tell->text);
	buf_add_octet(&tell->text, '\n');
	/* Who pauses then goes on when he says "more": so he must have some. */
	if (admin_tell_is_full(tell))
		admin_tell_now(tell);
}

void admin_tell_step(struct admin_tell *tell, struct slice step, uint64_t done)
{
	uint64_t now = clock_mono_ms(io_loop_clock(tell->call->node->main));

	if (tell->waits || now - tell->told_ms < ADMIN_TELL_MS)
		return;
	tell->told_ms = now;
	if (tell->text.len > 0)
		admin_tell_now(tell);
	else
		admin_progress_step(tell->call, step, done, 0);
}

void admin_tell_taken(struct admin_tell *tell)
{
	tell->waits = false;
	admin_tell_now(tell);
}

void admin_tell_rest(struct admin_tell *tell)
{
	send_text(tell, "rest");
}
