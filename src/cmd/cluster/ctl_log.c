/*
 * log dump: prints what the daemon reads off its log, a line a command.
 *
 * Happy path: a piece comes, its lines are printed, "more" is sent; the answer
 * becomes the last line. Failures: what cannot be printed ends it (a full disk
 * or a closed pipe); without the last line a dump is not whole.
 */
#include <inttypes.h>
#include <stdio.h>

#include "cmd/ctl_command.h"
#include "cmd/ctl_printable.h"

static bool print_piece(const json_t *progress)
{
	const json_t *line;

	FIELD_EACH (json_object_get(progress, "log"), line)
		if (!ctl_printable_json(line, stdout))
			return false;
	return true;
}

enum ctl_status ctl_run_log_dump(struct ctl *ctl,
				 const struct ctl_invocation *line unused_arg)
{
	json_t *answer;
	enum ctl_status status =
		ctl_stream(ctl, "log.dump", NULL, print_piece, "dump", &answer);

	if (status != CTL_DONE)
		return status;
	printf("{\"end\":%" PRIu64 "}\n",
	       ctl_number(json_object_get(answer, "result"), "commands"));
	json_decref(answer);
	return ctl_flush_output() ? CTL_DONE : CTL_NOT_DONE;
}
