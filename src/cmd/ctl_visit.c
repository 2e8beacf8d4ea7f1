/*
 * mupdate MASTER: a look at a master, from here and without a daemon.
 *
 * What the master says goes to standard output, what is told of the way there
 * to standard error. Nothing is done to the terminal, and signals do as ever.
 */
#include <stdio.h>
#include <string.h>

#include "base/digest.h"
#include "cmd/ctl_command.h"
#include "cmd/ctl_printable.h"
#include "io/process.h"
#include "server/migration/federation/visit.h"

struct guest {
	struct visit visit;
	struct io_loop *loop;
	enum ctl_status status;
};

static bool show(struct visit *visit unused_arg, struct slice text)
{
	return fwrite(text.data, text.len, 1, stdout) == 1 &&
	       fflush(stdout) == 0;
}

static void note(struct visit *visit unused_arg, struct slice line)
{
	ctl_printable_put(line, stderr);
	fputc('\n', stderr);
}

static void ended(struct visit *visit, enum err err, const char *why)
{
	struct guest *guest = container_of(visit, struct guest, visit);
	struct buf name = { 0 };

	if (err) {
		visit_name(visit, &name);
		(void)tell("%s: %s", buf_cstr(&name),
			   *why ? why : err_text(err));
		buf_fini(&name);
		guest->status = CTL_NOT_DONE;
	}
	io_loop_stop(guest->loop);
}

/* ---- the words ---- */

/* Behind the master. */
static bool take_wish(struct visit *visit, int count, char *const *words)
{
	static const struct {
		const char *word;
		enum visit_wish wish;
		int min; /* words, with this one */
		int max;
	} known[] = {
		{ "find", VISIT_FIND, 2, 2 },
		{ "list", VISIT_LIST, 1, 2 },
		{ "follow", VISIT_FOLLOW, 1, 1 },
	};

	if (count == 0)
		return true;
	for (size_t i = 0; i < ARRAY_LEN(known); i++) {
		if (strcmp(words[0], known[i].word) != 0 ||
		    count < known[i].min || count > known[i].max)
			continue;
		visit->wish = known[i].wish;
		visit->text = slice_str(count == 2 ? words[1] : "");
		return true;
	}
	return tell("expected a query for the master: find NAME, list "
		    "[PREFIX], or follow");
}

static bool take_words(struct visit *visit, const struct ctl_invocation *line)
{
	char *const *words = line->args;

	if (visit_init(visit, words[0]))
		return tell("\"%s\" is not a valid MUPDATE master address",
			    words[0]);
	if (!visit_set_user(visit, line->options[OPT_USER])) {
		fprintf(stderr, "murderctl: no login name; use --user NAME or "
				"mupdate://NAME@HOST/\n"
				"(for this cluster: mupdate allow, deny, list, "
				"import or export)\n");
		return false;
	}
	return take_wish(visit, line->count - 1, words + 1);
}

/* ---- the command ---- */

/*
 * The arguments are MASTER [find NAME | list [PREFIX] | follow]: one question,
 * or else what a person types.
 */
enum ctl_status ctl_run_mupdate_query(struct ctl *ctl,
				      const struct ctl_invocation *line)
{
	char password[CTL_PASSWORD_SIZE];
	struct guest guest = { .status = CTL_DONE };

	if (!take_words(&guest.visit, line))
		guest.status = CTL_USAGE;
	else if (!ctl_read_password(password, false))
		guest.status = CTL_NOT_DONE;
	if (guest.status == CTL_DONE) {
		io_process_init();
		guest.loop = io_loop_new("visit");
		guest.visit.tls = line->options[OPT_TLS] != NULL;
		guest.visit.json = ctl->json;
		guest.visit.show = show;
		guest.visit.note = note;
		guest.visit.ended = ended;
		visit_start(&guest.visit, guest.loop, password);
		io_loop_run(guest.loop);
	}
	secret_wipe(password, sizeof(password));
	visit_fini(&guest.visit);
	if (guest.loop)
		io_loop_free(&guest.loop);
	return guest.status;
}
