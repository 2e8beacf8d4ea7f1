/*
 * murderctl message fetch: writes messages, which arrive in pieces, to standard
 * output or to files.
 */
#include <inttypes.h>
#include <unistd.h>

#include "base/text/base64.h"
#include "cmd/backup/export.h"
#include "backup/files.h"
#include "cmd/ctl_printable.h"
#include "cmd/helpdesk/ctl_helpdesk.h"

struct output {
	const char *directory; /* NULL: standard output */
	bool is_terminal;
	bool failed;

	/* of the current message */
	struct buf path;
	FILE *file;
	uint64_t left; /* bytes */
};

/* A file stays only if it has the whole message. */
static void end_message(struct output *output)
{
	bool is_whole = output->left == 0;

	if (output->file) {
		is_whole &=
			export_close(&output->file, buf_cstr(&output->path));
		if (!is_whole)
			(void)unlink(buf_cstr(&output->path));
	}
	if (output->left > 0)
		(void)tell("that message was cut short");
	output->failed |= !is_whole;
}

static void begin_message(struct output *output, const json_t *item)
{
	FILE *log = output->directory ? stdout : stderr;

	(void)fflush(stdout);
	end_message(output);
	output->left = ctl_number(item, "bytes");
	if (output->directory) {
		buf_clear(&output->path);
		buf_printf(&output->path, "%s/M%" PRIx64 "-%" PRIu64 ".eml",
			   output->directory, ctl_number(item, "mailbox_id"),
			   ctl_number(item, "uid"));
		output->file = export_create(buf_cstr(&output->path));
		output->failed |= !output->file;
		if (!output->file)
			return;
	}
	fprintf(log, "%s ",
		output->directory ? buf_cstr(&output->path) : "==>");
	ctl_show_on(log, item, CTL_MAILBOX ", UID {#uid}\n");
}

static void take_piece(void *state, const json_t *item)
{
	struct output *output = state;
	struct buf bytes = { 0 };
	FILE *to;

	if (ctl_number(item, "offset") == 0)
		begin_message(output, item);
	to = output->directory ? output->file : stdout;
	if (!base64_decode(slice_str(ctl_text(item, "base64")), &bytes) &&
	    bytes.len > 0) {
		output->left -= bytes.len;
		if (to == stdout && output->is_terminal)
			ctl_put_text(buf_slice(&bytes), stdout);
		else if (to)
			(void)fwrite(bytes.data, 1, bytes.len, to);
	}
	buf_fini(&bytes);
}

static void report_none(const json_t *result unused_arg, uint64_t count)
{
	if (count == 0)
		(void)tell("no messages were found");
}

enum ctl_status ctl_run_fetch(struct ctl *ctl,
			      const struct ctl_invocation *line)
{
	struct output output = { .directory = line->options[OPT_FETCH_OUTPUT],
				 .is_terminal = isatty(STDOUT_FILENO) };
	const struct ctl_listing listing = { .key = "pieces",
					     .take = take_piece,
					     .state = &output,
					     .end = report_none };
	enum ctl_status status;

	if (output.directory && ctl->json)
		return ctl_misuse("give either --output or --json, not both");
	if (output.directory && !directory_make(output.directory))
		return CTL_NOT_DONE;
	status = ctl_helpdesk_read(ctl, line, &listing);
	end_message(&output);
	buf_fini(&output.path);
	return status == CTL_DONE && output.failed ? CTL_NOT_DONE : status;
}
