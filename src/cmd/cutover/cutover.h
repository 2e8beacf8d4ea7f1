/*
 * murderctl cutover: what its files share. ctl_cutover.c has the list of steps.
 */
#ifndef CMD_CUTOVER_CUTOVER_H
#define CMD_CUTOVER_CUTOVER_H

#include "base/arena.h"
#include "cmd/ctl_command.h"
#include "cmd/migrate/summary.h"

enum cutover_state {
	CUTOVER_LATER, /* an earlier step is not done */
	CUTOVER_DONE,
	CUTOVER_WARNING, /* it is incomplete, but the next step may run */
	CUTOVER_TO_DO,   /* the administrator must act */
	CUTOVER_FAILED,
};

/* One run. It owns all JSON values. */
struct cutover {
	struct ctl *ctl;
	const struct ctl_invocation *line;
	struct arena arena;

	json_t *state;          /* the result of cutover.state */
	json_t *backends;       /* as backend.list has them */
	json_t *given;          /* the names of --users; or NULL */
	bool is_given_outdated; /* at the start of the run */
	/* Each user's place by its name, as cutover.locate has them. */
	json_t *users;
	json_t *unrecorded;    /* the default backend, by the names it serves */
	json_t *located;       /* names of shared folders that MUPDATE lists */
	const char *unlisted;  /* why `users` may be incomplete; or NULL */
	bool has_listed_users; /* `users` and `unlisted` are set */

	const char *text;     /* of the current step */
	const char *error;    /* of the last request or command that failed */
	const char *next;     /* the options of the next run; or NULL */
	json_t *instructions; /* each has a "text" and "lines" */
	json_t *warnings;     /* strings */
	json_t *migrations;   /* those that have failed or have findings */
	json_t *reported;     /* keys: warnings that were printed */
	struct migrate_summary summary;
	bool has_unknown;       /* the outcome of a command */
	bool has_refused_users; /* who have moved, and cannot be checked */
};

typedef enum cutover_state cutover_step(struct cutover *run);

cutover_step cutover_check_nodes;
cutover_step cutover_add_old_server;
cutover_step cutover_assign_users;
cutover_step cutover_probe_mail;
cutover_step cutover_confirm_clients;
cutover_step cutover_move_users;
cutover_step cutover_move_shared;
cutover_step cutover_fetch_late_mail;
cutover_step cutover_verify;
cutover_step cutover_remove_backends;

static inline const char *cutover_option(const struct cutover *run,
					 enum ctl_option_id id)
{
	return run->line->options[id];
}

static inline bool cutover_is_dry(const struct cutover *run)
{
	return cutover_option(run, OPT_DRY_RUN) != NULL;
}

static inline bool cutover_may_move(const struct cutover *run)
{
	return cutover_option(run, OPT_CUTOVER_MOVE) ||
	       cutover_option(run, OPT_CUTOVER_FINISH);
}

static inline const json_t *cutover_settings(const struct cutover *run)
{
	return json_object_get(run->state, "settings");
}

/* ---- ctl_cutover.c ---- */

/* Sets the text of the current step, and returns `state`. */
enum cutover_state cutover_say(struct cutover *run, enum cutover_state state,
			       const char *fmt, ...) printf_like(3, 4);

/* The step has failed with `run->error`. */
enum cutover_state cutover_fail(struct cutover *run);

/* Adds to the warnings, unless they have this text. */
void cutover_warn(struct cutover *run, const char *fmt, ...) printf_like(2, 3);

/* A line on standard error, about work that takes long. */
void cutover_progress(const struct cutover *run, const char *fmt, ...)
	printf_like(2, 3);

/* ---- requests.c: after NULL or false, `run->error` is set ---- */

/* Takes over `args`. The caller frees the result. */
json_t *cutover_request(struct cutover *run, const char *command, json_t *args);

/* The same for a request whose result does not matter. */
bool cutover_do(struct cutover *run, const char *command, json_t *args);

/* Reads `state` and `backends` again. */
must_use bool cutover_refresh(struct cutover *run);

/* The value as of the last refresh; "" if there is none. */
const char *cutover_note(const struct cutover *run, const char *name);

/* An empty value deletes the note. A dry run changes only its own copy. */
must_use bool cutover_set_note(struct cutover *run, const char *name,
			       const char *value);

/*
 * Runs murderctl with the strings of `words`, which it takes over, and with the
 * strings of `names` as the lines of its input. The caller frees the result.
 */
json_t *cutover_run_command(struct cutover *run, json_t *words,
			    const json_t *names);

/* ---- user_list.c ---- */

/* Reads the file of --users. False: the error was printed. */
must_use bool cutover_read_users(struct cutover *run);

/* Unknown users then live on the old server. */
bool cutover_has_default_backend(const struct cutover *run);

/* Sets `users`, `located` and `unlisted`, unless they are set. */
must_use bool cutover_list_users(struct cutover *run);

/* Asks for the places of `names`, and sets them in the object `places`. */
must_use bool cutover_locate(struct cutover *run, const json_t *names,
			     bool shared, json_t *places);

/* A new array of the names that have one of two places. */
json_t *cutover_names_at(json_t *places, const char *one, const char *other);

/*
 * Assigns the users whom only the default backend knows to it. Their \Seen
 * flags in shared folders are then copied, and no later run can overlook them.
 */
void cutover_record_users(struct cutover *run);

/* Asks for the list of users, because of `run->unlisted`. */
enum cutover_state cutover_ask_for_users(struct cutover *run);

/* ---- step_move.c ---- */

/* Runs `murderctl migrate VERB` for the users; counts those that fail. */
must_use bool cutover_migrate(struct cutover *run, const char *verb,
			      const json_t *names, size_t *failed_r);

/* ---- instructions.c ---- */

/* Begins an instruction, and adds a line to copy to the last one. */
void cutover_instruct(struct cutover *run, const char *fmt, ...)
	printf_like(2, 3);
void cutover_add_line(struct cutover *run, const char *fmt, ...)
	printf_like(2, 3);

/* The word in a shell's quotes. It lives as long as the run. */
const char *cutover_shell_word(struct cutover *run, struct slice word);

/* Also sets `run->next`. */
void cutover_instruct_old_server(struct cutover *run);

/* The keys of `domains` are the mail domains. */
void cutover_instruct_postfix(struct cutover *run, json_t *domains);

void cutover_instruct_clients(struct cutover *run);

#endif
