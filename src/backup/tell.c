/*
 * Messages and progress (tell.h).
 */
#include "backup/tell.h"

#include <inttypes.h>

#include "io/clock.h"

#define BEAT_MS 2000
#define DRAW_MS 200

/* tidy: allow globals: it belongs to standard output */
static uint64_t next_beat_ms; /* 0: none are printed */

void tell_start_beats(void)
{
	next_beat_ms = clock_mono_ms(io_clock()) + BEAT_MS;
}

void tell_beat(void)
{
	if (next_beat_ms == 0 || clock_mono_ms(io_clock()) < next_beat_ms)
		return;
	puts("{\"progress\":true}");
	fflush(stdout);
	tell_start_beats();
}

void progress_add(struct progress *progress, uint64_t messages,
		  const char *where)
{
	struct buf text = { 0 };
	uint64_t now_ms;

	progress->done += messages;
	tell_beat();
	if (!progress->ctl->terminal)
		return;
	now_ms = clock_mono_ms(io_clock());
	if (now_ms - progress->drawn_ms < DRAW_MS)
		return;
	progress->drawn_ms = now_ms;
	buf_printf(&text, "%" PRIu64 " messages; %s", progress->done, where);
	if (progress->steps > 0)
		ctl_draw_progress(progress->ctl, progress->step,
				  progress->steps, buf_cstr(&text));
	else
		ctl_draw_progress(progress->ctl, progress->done, progress->all,
				  buf_cstr(&text));
	buf_fini(&text);
}

void progress_draw(const struct ctl *ctl, uint64_t done, uint64_t all,
		   uint64_t count, const char *what)
{
	char text[64];

	(void)snprintf(text, sizeof(text), "%" PRIu64 " %s", count, what);
	ctl_draw_progress(ctl, done, all, text);
}
