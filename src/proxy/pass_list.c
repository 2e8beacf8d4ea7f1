/*
 * What LIST needs from backends. The names come from the directory, but
 * subscriptions and special use come from the user's home backend, and
 * RETURN (STATUS) from the backend of each mailbox.
 */
#include <stdlib.h>

#include "base/array.h"
#include "base/mem.h"
#include "proxy/pass_internal.h"

/* STATUS commands that are sent to a backend without waiting. */
#define PASS_STATUS_WINDOW 64

/* ---- subscriptions and special use ---- */

void pass_marks_fini(struct marks *marks)
{
	arena_fini(&marks->arena);
	mem_free(marks->items);
	*marks = (struct marks){ 0 };
}

size_t pass_marks(const struct pass *pass, const struct pass_mark **marks_r)
{
	*marks_r = pass->marks.items;
	return pass->marks.count;
}

void pass_forget_marks(struct pass *pass)
{
	pass_marks_fini(&pass->marks);
	pass->has_marks = false;
	pass->marks_tried = false;
}

static void add_mark(struct marks *marks, struct slice name,
		     const struct imap_listed *listed)
{
	ARRAY_RESERVE(marks->items, marks->cap, marks->count + 1);
	marks->items[marks->count++] = (struct pass_mark){
		.name = arena_slice(&marks->arena, name),
		.subscribed = listed->attrs & IMAP_ATTR_SUBSCRIBED,
		.special_use = listed->special_use,
	};
}

static bool hear_mark(struct pass *pass, const struct imap_response *response)
{
	struct wire *wire = pass->wire;
	struct imap_listed listed;
	struct buf name = { 0 };

	if (!imap_response_is(response, "LIST"))
		return false;
	if (pass->new_marks.count < PASS_MARKS_MAX &&
	    imap_response_list(response, &wire->reader.arena, false, &listed) &&
	    listed.mailbox.valid &&
	    pass->port->name_in(pass->port, &wire->space, listed.mailbox.name,
				&name))
		add_mark(&pass->new_marks, buf_slice(&name), &listed);
	buf_fini(&name);
	return true;
}

static bool selects_subscribed(const struct imap_command *command)
{
	return command->kind == IMAP_LSUB ||
	       (command->list.select & IMAP_LIST_SUBSCRIBED);
}

/*
 * Without the backend, LIST goes on with the marks from before. A list of
 * subscriptions that lacks them all would make the client drop its folders.
 */
static enum imap_pass_next marks_answered(struct pass *pass)
{
	pass->marks_tried = true;
	if (pass_reply_ok(pass)) {
		pass_marks_fini(&pass->marks);
		pass->marks = pass->new_marks;
		pass->new_marks = (struct marks){ 0 };
		pass->has_marks = true;
	}
	if (!pass->has_marks && selects_subscribed(pass->hook.command))
		return pass_no(pass, IMAP_CODE_UNAVAILABLE,
			       "the server with the subscriptions is not "
			       "available");
	return IMAP_PASS_LOCAL;
}

static enum imap_pass_next marks_send(struct pass *pass)
{
	if (!pass->wire)
		return pass_go(pass, marks_answered);
	wire_command_str(pass, pass->wire, "LIST (SPECIAL-USE) \"\" \"*\"");
	wire_command_str(pass, pass->wire, "LIST (SUBSCRIBED) \"\" \"*\"");
	return pass_await(pass, pass->wire, hear_mark, marks_answered);
}

enum imap_pass_next pass_list(struct pass *pass)
{
	const struct imap_command *command = pass->hook.command;
	const struct imap_list *list = &command->list;
	bool asks = selects_subscribed(command) ||
		    (list->select & IMAP_LIST_SPECIAL_USE) ||
		    (list->returns & (IMAP_LIST_RETURN_SUBSCRIBED |
				      IMAP_LIST_RETURN_SPECIAL_USE));

	if (pass_locate(pass, SLICE_LIT("INBOX"), PASS_GATE_NONE, &pass->place))
		return IMAP_PASS_LOCAL;
	if (!pass->place.backend.len) {
		pass_forget_marks(pass);
		return IMAP_PASS_LOCAL;
	}
	if (pass->marks_tried && !asks)
		return IMAP_PASS_LOCAL;
	return pass_dial(pass, pass->place.backend, marks_send);
}

/* ---- RETURN (STATUS) ---- */

/* Lookups between two chances for other sessions to run. */
#define PASS_LOOKUPS_PER_TURN 256

struct status_name {
	struct slice name; /* the client's */
	struct pass_place place;
};

/* In the command's arena. */
struct pass_statuses {
	struct status_name *names; /* sorted by backend once all are there */
	size_t count;
	size_t sent; /* those from here to `next` await their response */
	size_t next;
};

static enum imap_pass_next statuses_next(struct pass *pass);

static bool hear_status(struct pass *pass, const struct imap_response *response)
{
	const struct pass_statuses *statuses = pass->statuses;
	struct wire *wire = pass->wire;
	struct imap_status_line line;
	struct imap_mailbox theirs;
	struct buf name = { 0 };

	if (!imap_response_is(response, "STATUS"))
		return false;
	if (imap_response_status(response, &wire->reader.arena, false, &theirs,
				 &line) &&
	    pass->port->name_in(pass->port, &wire->space, theirs.name, &name))
		for (size_t i = statuses->sent; i < statuses->next; i++)
			if (slice_eq(statuses->names[i].place.name,
				     buf_slice(&name)))
				pass_write_status(
					pass, &line, statuses->names[i].name,
					pass->hook.command->list.status);
	buf_fini(&name);
	return true;
}

static bool is_next_on(const struct pass_statuses *statuses,
		       struct slice backend)
{
	return statuses->next < statuses->count &&
	       slice_eq(statuses->names[statuses->next].place.backend, backend);
}

/* A mailbox without a STATUS response is allowed (RFC 5819 section 2). */
static enum imap_pass_next statuses_answered(struct pass *pass)
{
	struct pass_statuses *statuses = pass->statuses;
	struct slice backend = statuses->names[statuses->sent].place.backend;

	while (!pass->wire && is_next_on(statuses, backend))
		statuses->next++;
	return pass_go(pass, statuses_next);
}

static enum imap_pass_next statuses_send(struct pass *pass)
{
	struct pass_statuses *statuses = pass->statuses;
	struct slice backend = statuses->names[statuses->sent].place.backend;

	while (pass->wire && is_next_on(statuses, backend) &&
	       statuses->next - statuses->sent < PASS_STATUS_WINDOW)
		(void)pass_send_status(
			pass, statuses->names[statuses->next++].place.name,
			pass->hook.command->list.status);
	if (!pass->wire || !pass->wire->busy)
		return pass_go(pass, statuses_answered);
	return pass_await(pass, pass->wire, hear_status, statuses_answered);
}

static enum imap_pass_next statuses_next(struct pass *pass)
{
	struct pass_statuses *statuses = pass->statuses;

	statuses->sent = statuses->next;
	if (statuses->next == statuses->count)
		return pass_ok(pass);
	return pass_dial(pass, statuses->names[statuses->next].place.backend,
			 statuses_send);
}

static int by_backend(const void *a, const void *b)
{
	const struct status_name *left = a;
	const struct status_name *right = b;
	int order = slice_cmp(left->place.backend, right->place.backend);

	return order ? order : slice_cmp(left->name, right->name);
}

static enum imap_pass_next statuses_locate(struct pass *pass)
{
	struct pass_statuses *statuses = pass->statuses;

	for (unsigned i = 0; pass->hook.names; i++) {
		struct status_name *status = &statuses->names[statuses->count];

		if (i == PASS_LOOKUPS_PER_TURN) {
			pass->port->alarm(pass->port, 0);
			return IMAP_PASS_WAIT;
		}
		status->name = pass->hook.names->name;
		pass->hook.names = pass->hook.names->next;
		if (!pass_locate(pass, status->name, PASS_GATE_NONE,
				 &status->place) &&
		    status->place.backend.len > 0 &&
		    !pass_check(&status->place, PASS_MAY_READ))
			statuses->count++;
	}
	qsort(statuses->names, statuses->count, sizeof(*statuses->names),
	      by_backend);
	return pass_go(pass, statuses_next);
}

enum imap_pass_next pass_statuses(struct pass *pass)
{
	struct arena *arena = pass->hook.arena;
	size_t count = 0;

	for (const struct imap_pass_name *it = pass->hook.names; it;
	     it = it->next)
		count++;
	pass->statuses = ARENA_NEW(arena, struct pass_statuses);
	pass->statuses->names =
		arena_zalloc(arena, count, sizeof(struct status_name));
	return pass_go(pass, statuses_locate);
}
