/*
 * LISTSCRIPTS, and then GETSCRIPT for each name (download.h).
 */
#include "managesieve/download.h"

void download_start(struct download *download)
{
	buf_add_str(&download->out, "LISTSCRIPTS\r\n");
}

void download_fini(struct download *download)
{
	buf_fini(&download->out);
	arena_fini(&download->arena);
	literal_frame_fini(&download->frame);
}

static void fail(struct download *download, const char *error)
{
	download->error = error;
	download->done = true;
}

static void ask_next(struct download *download)
{
	download->done = download->asked == download->count;
	if (download->done) {
		buf_add_str(&download->out, "LOGOUT\r\n");
		return;
	}
	buf_add_str(&download->out, "GETSCRIPT ");
	managesieve_add_string(&download->out,
			       download->scripts[download->asked++].name, true);
	buf_add_str(&download->out, "\r\n");
}

static void take_status(struct download *download, struct slice word)
{
	bool ok = slice_eq_nocase(word, SLICE_LIT("OK"));

	if (slice_eq_nocase(word, SLICE_LIT("BYE"))) {
		fail(download, "it has ended the session");
	} else if (download->asked == 0 && !ok) {
		fail(download, "it refuses LISTSCRIPTS");
	} else {
		if (!ok)
			download->scripts[download->asked - 1].refused = true;
		ask_next(download);
	}
}

static void take_data(struct download *download, struct slice text)
{
	struct downloaded_script *script;
	struct slice string;

	if (!managesieve_take_string(&text, &download->arena, &string)) {
		fail(download, "its reply is malformed");
		return;
	}
	if (arena_used(&download->arena) > DOWNLOAD_BYTES_MAX ||
	    (download->asked == 0 && download->count == DOWNLOAD_SCRIPTS_MAX)) {
		fail(download, "the user has too many scripts");
		return;
	}
	string = arena_slice(&download->arena, string);
	if (download->asked > 0) {
		script = &download->scripts[download->asked - 1];
		script->text = string;
		script->refused = false;
		return;
	}
	download->scripts[download->count++] = (struct downloaded_script){
		.name = string,
		.active = slice_eq_nocase(text, SLICE_LIT("ACTIVE")),
		.refused = true,
	};
}

void download_feed(struct download *download, struct slice in)
{
	while (in.len > 0 && !download->done) {
		enum literal_feed event = literal_frame_feed(
			&download->frame, &in, MANAGESIEVE_TEXT_MAX);
		struct slice text = buf_slice(&download->frame.text);

		if (event == LITERAL_FEED_TOO_LONG)
			fail(download, "a script is larger than 1 MiB");
		if (event != LITERAL_FEED_DONE)
			continue;
		if (managesieve_is_status(text))
			take_status(download, managesieve_take_word(&text));
		else
			take_data(download, text);
		literal_frame_clear(&download->frame);
	}
}
