/*
 * mupdate import, export: Cyrus's list of mailboxes, from and to a file.
 *
 * Happy path: the file goes to the daemon piece by piece, as it is; the daemon
 * reads it and says in the end what it has made of it. An export comes in
 * pieces, too. Failures: what the daemon could not read or take is printed; an
 * export without its end is told from a whole one by the exit status.
 */
#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>

#include "cmd/ctl_command.h"
#include "cmd/ctl_printable.h"

#define PIECE_OCTETS (64 * 1024)

/* ---- import ---- */

struct sending {
	struct ctl *ctl;
	FILE *file;
	uint64_t all; /* octets of the file; 0: not known */
	uint64_t done;
	json_t *answer;
	enum err err;
};

/* Reads what has been said so far; false: it was the answer, or the end. */
static bool listen_to_daemon(struct sending *sending, bool wait)
{
	json_t *line = NULL;
	enum err err;

	while (!(err = admin_client_read(&sending->ctl->client, wait, &line))) {
		if (!json_object_get(line, "progress")) {
			sending->answer = line;
			return false;
		}
		json_decref(line);
	}
	if (err != ERR_END)
		sending->err = err;
	return err == ERR_END;
}

static bool send_piece(struct sending *sending, struct slice piece)
{
	struct buf text = { 0 };

	buf_printf(&text, "%zu\n", piece.len);
	buf_add_slice(&text, piece);
	sending->err =
		admin_client_send(&sending->ctl->client, buf_slice(&text));
	buf_fini(&text);
	sending->done += piece.len;
	ctl_draw_progress(sending->ctl, sending->done, sending->all,
			  "reading names");
	/* A refusal closes the other end: it is read even if sending fails. */
	return listen_to_daemon(sending, piece.len == 0) && !sending->err;
}

static void send_file(struct sending *sending)
{
	struct buf piece = { 0 };

	do {
		buf_clear(&piece);
		piece.len = fread(buf_reserve(&piece, PIECE_OCTETS), 1,
				  PIECE_OCTETS, sending->file);
	} while (send_piece(sending, buf_slice(&piece)) && piece.len > 0);
	buf_fini(&piece);
}

/* The daemon lists the first ones only. */
static void print_lines(const json_t *result, const char *count,
			const char *lines, const char *form)
{
	if (ctl_number(result, count) == 0)
		return;
	ctl_show_on(stderr, result, form);
	if (ctl_number(result, count) > field_length(result, lines))
		fputs("  ...\n", stderr);
}

void ctl_print_loaded(const json_t *result)
{
	ctl_show(result, "{#names} names, {#changed} "
			 "{if has:dry}would change{else}changed{end}\n");
	print_lines(result, "bad", "bad_lines",
		    "{#bad} lines could not be read:\n"
		    "{each bad_lines}  {value}\n{end}");
	print_lines(result, "refused", "refused_names",
		    "{#refused} names were refused (owned by this cluster, not "
		    "available, or the INBOX of one of its administrators):\n"
		    "{each refused_names}  {value}\n{end}");
	ctl_show(result,
		 "{if others}{#others} names exist on one side only\n{end}");
}

static enum ctl_status finish(const struct sending *sending)
{
	const json_t *result = json_object_get(sending->answer, "result");

	if (!sending->answer) {
		(void)tell("lost the connection to murderd; an unknown number "
			   "of names were imported; run the command again");
		return CTL_UNKNOWN;
	}
	if (!field_flag(sending->answer, "ok")) {
		ctl_print_failure(sending->ctl, sending->answer);
		return CTL_NOT_DONE;
	}
	ctl_take_shortfall(sending->ctl, result);
	ctl_print_result(sending->ctl, result, ctl_print_loaded);
	return CTL_DONE;
}

enum ctl_status ctl_run_mupdate_import(struct ctl *ctl,
				       const struct ctl_invocation *line)
{
	const char *server = line->options[OPT_SERVER];
	const char *path = line->args[0];
	bool is_stdin = strcmp(path, "-") == 0;
	struct sending sending = {
		.ctl = ctl,
		.file = is_stdin ? stdin : fopen(path, "rb"),
	};
	enum ctl_status status;
	struct stat file;

	if (!sending.file) {
		(void)tell("%s: %s", path, strerror(errno));
		return CTL_NOT_DONE;
	}
	if (fstat(fileno(sending.file), &file) == 0 && S_ISREG(file.st_mode))
		sending.all = (uint64_t)file.st_size;
	sending.err = admin_client_request(
		&ctl->client, "mupdate.import",
		server ? json_pack("{s:s}", "server", server) : NULL);
	if (!sending.err)
		send_file(&sending);
	ctl_end_progress(ctl);
	status = finish(&sending);
	json_decref(sending.answer);
	if (!is_stdin)
		fclose(sending.file);
	return status;
}

/* ---- export ---- */

static bool print_piece(const json_t *progress)
{
	const json_t *text = json_object_get(progress, "text");
	size_t len = json_string_length(text);

	return fwrite(json_string_value(text), 1, len, stdout) == len;
}

enum ctl_status ctl_run_mupdate_export(struct ctl *ctl,
				       const struct ctl_invocation *line)
{
	const char *text = line->options[OPT_TEXT];
	json_t *answer;
	enum ctl_status status = ctl_stream(ctl, "mupdate.export",
					    text ? FIELDS("text", text) : NULL,
					    print_piece, "list", &answer);

	json_decref(answer);
	return status == CTL_UNKNOWN || ctl_flush_output() ? status
							   : CTL_NOT_DONE;
}
