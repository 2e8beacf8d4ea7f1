/*
 * log in -> ready -> one question -> its answer -> log out -> ended
 *                '-> the person talks .. logs out -> the master closes -> ended
 *
 * Failures: whatever ends the connection before it should ends the visit, and
 * is told. Input that is being waited for is given up first.
 */
#include "server/migration/federation/visit.h"

#include <unistd.h>

#include "base/text/json.h"
#include "base/panic.h"
#include "base/text/printable.h"
#include "cluster/directory/mailboxes/foreign_limits.h"
#include "mupdate/command.h"
#include "server/protocols/mupdate/mupdate_op.h"

#define SHOW_OCTETS (64 * 1024) /* of a list, at a time */

static struct visit *of_port(struct caller_port *port)
{
	return container_of(port, struct visit, link.port);
}

/* ---- the end ---- */

/* The first reason counts. */
static void leave(struct visit *visit, enum err err, struct slice why)
{
	if (!visit->err) {
		visit->err = err;
		buf_add_slice(&visit->why, why);
	}
	visit->left = true;
	caller_link_close(&visit->link);
}

static void end_if_over(struct visit *visit)
{
	if (visit->closed && !visit->reads)
		visit->ended(visit, visit->err, buf_cstr(&visit->why));
}

static void link_ended(struct caller_link *link, enum err err)
{
	struct visit *visit = container_of(link, struct visit, link);

	/* Who was asked to close does so as he likes. */
	if (err && (!visit->left || err == ERR_TIMEOUT)) {
		visit->err = err;
		buf_add_slice(&visit->why, buf_slice(&link->why));
	}
	visit->closed = true;
	if (visit->reads)
		io_input_stop(visit->input);
	end_if_over(visit);
}

static void show(struct visit *visit)
{
	if (visit->out.len > 0 && !visit->show(visit, buf_slice(&visit->out)))
		leave(visit, ERR_CLOSED, SLICE_LIT("the output was closed"));
	buf_clear(&visit->out);
}

/* ---- a question ---- */

static void write_text(const struct mupdate_record *record, struct slice name,
		       struct buf *out)
{
	static const char *const states[] = {
		[MUPDATE_GONE] = "deleted",
		[MUPDATE_RESERVED] = " reserved",
		[MUPDATE_ACTIVE] = "",
	};
	struct slice acl = record->acl;
	struct buf line = { 0 };

	buf_printf(&line, "%-40.*s  %.*s%s", SLICE_FMT(name),
		   SLICE_FMT(record->location), states[record->state]);
	while (acl.len > 0) {
		struct slice identifier = slice_cut(&acl, '\t');
		struct slice rights = slice_cut(&acl, '\t');

		buf_printf(&line, "  %.*s %.*s", SLICE_FMT(identifier),
			   SLICE_FMT(rights));
	}
	printable_add(buf_slice(&line), out);
	buf_fini(&line);
}

static void write_json(const struct mupdate_record *record, struct slice name,
		       struct buf *out)
{
	static const char *const states[] = {
		[MUPDATE_GONE] = "deleted",
		[MUPDATE_RESERVED] = "reserved",
		[MUPDATE_ACTIVE] = "active",
	};
	struct buf object = { 0 }; /* behind another there would be a comma */

	json_object_begin(&object, NULL);
	json_text(&object, "name", name);
	json_text(&object, "state", slice_str(states[record->state]));
	if (record->state != MUPDATE_GONE)
		json_text(&object, "location", record->location);
	if (record->state == MUPDATE_ACTIVE)
		json_text(&object, "acl", record->acl);
	json_object_end(&object);
	printable_add_json(buf_slice(&object), out);
	buf_fini(&object);
}

static void record(struct caller_port *port,
		   struct caller_call *call unused_arg, const void *data)
{
	const struct mupdate_record *record = data;
	struct visit *visit = of_port(port);
	struct arena arena = { 0 };
	struct slice name;

	visit->told++;
	if (visit->wish == VISIT_FOLLOW && !visit->whole)
		return;
	if (mupdate_name_in(record->name, &arena, &name) ||
	    slice_find(name, FOREIGN_NAME_SHIFT) < name.len)
		name = record->name; /* as he says it */
	if (visit->json)
		write_json(record, name, &visit->out);
	else
		write_text(record, name, &visit->out);
	buf_add_octet(&visit->out, '\n');
	arena_fini(&arena);
	if (visit->whole || visit->out.len >= SHOW_OCTETS)
		show(visit);
}

static void done(struct caller_port *port, struct caller_call *call,
		 struct slice text)
{
	struct visit *visit = of_port(port);
	struct buf line = { 0 };

	if (err_outcome(call->err) == OUTCOME_UNKNOWN)
		return; /* link_ended knows why */
	show(visit);
	if (call->err) {
		leave(visit, call->err, text);
	} else if (visit->wish == VISIT_FOLLOW) {
		visit->whole = true;
		buf_printf(&line, "%llu names; waiting for changes",
			   (unsigned long long)visit->told);
		visit->note(visit, buf_slice(&line));
		buf_fini(&line);
	} else if (visit->wish == VISIT_FIND && visit->told == 0) {
		leave(visit, ERR_NOTFOUND,
		      SLICE_LIT("the master does not know this mailbox"));
	} else {
		leave(visit, ERR_NONE, SLICE_NONE);
	}
}

/* ---- a person talks ---- */

static void overheard(struct caller_port *port, bool by_master,
		      struct slice line)
{
	struct visit *visit = of_port(port);
	struct buf text = { 0 };

	buf_add_str(&text, by_master ? "S: " : "C: ");
	buf_add_slice(&text, line);
	visit->note(visit, buf_slice(&text));
	buf_fini(&text);
}

static void relayed(struct caller_port *port, struct slice octets)
{
	struct visit *visit = of_port(port);

	buf_add_slice(&visit->out, octets);
	show(visit);
}

static bool is_logout(struct slice line)
{
	(void)slice_cut(&line, ' ');
	return slice_eq_nocase(slice_trim(line), SLICE_LIT("LOGOUT"));
}

/* Lines end as the protocol has it, whatever they ended in. */
static void pass_line(struct visit *visit, struct slice line)
{
	struct caller *caller = visit->link.caller;
	struct buf text = { 0 };

	(void)slice_cut_end(&line, '\r');
	buf_add_slice(&text, line);
	buf_add_str(&text, "\r\n");
	visit->left = is_logout(line);
	if (visit->left)
		caller_pass_last(caller, caller_link_now_ms(&visit->link),
				 buf_slice(&text));
	else
		caller_pass(caller, buf_slice(&text));
	buf_fini(&text);
}

static void read_on(struct visit *visit)
{
	visit->reads = true;
	io_input_read(visit->input);
}

/* No octets: the person has said all. */
static void typed(void *owner, struct slice octets)
{
	struct visit *visit = owner;
	struct slice rest;

	visit->reads = false;
	if (visit->closed) {
		end_if_over(visit);
		return;
	}
	if (visit->link.caller->phase == CALLER_CLOSED)
		return;
	buf_add_slice(&visit->typed, octets);
	if (octets.len == 0)
		buf_add_str(&visit->typed, visit->typed.len > 0
						   ? "\nQ01 LOGOUT\n"
						   : "Q01 LOGOUT\n");
	rest = buf_slice(&visit->typed);
	while (!visit->left && slice_find(rest, '\n') < rest.len)
		pass_line(visit, slice_cut(&rest, '\n'));
	buf_drop(&visit->typed, visit->typed.len - rest.len);
	if (visit->typed.len > MUPDATE_COMMAND_MAX)
		leave(visit, ERR_LIMIT, SLICE_LIT("the line is too long"));
	caller_link_settle(&visit->link);
	if (!visit->left && !visit->link.above)
		read_on(visit);
}

static void below(struct caller_link *link)
{
	struct visit *visit = container_of(link, struct visit, link);

	if (!visit->left && !visit->reads)
		read_on(visit);
}

/* ---- the way there ---- */

static void ready(struct caller_port *port)
{
	struct visit *visit = of_port(port);
	struct caller *caller = visit->link.caller;
	uint64_t now = caller_link_now_ms(&visit->link);

	switch (visit->wish) {
	case VISIT_TALK:
		caller_relay(caller);
		read_on(visit);
		break;
	case VISIT_FIND:
		mupdate_caller_find(
			caller, now, &visit->call,
			mupdate_name_out(visit->text, &visit->arena));
		break;
	case VISIT_LIST:
		mupdate_caller_list(caller, now, &visit->call, visit->text);
		break;
	case VISIT_FOLLOW:
		mupdate_caller_update(caller, now, &visit->call);
		break;
	}
}

enum err visit_init(struct visit *visit, const char *master)
{
	enum err err;

	*visit = (struct visit){ .fd = STDIN_FILENO };
	err = mupdate_url_read(slice_str(master), &visit->arena, &visit->url);
	if (!err)
		err = master_place(&visit->url, &visit->place);
	visit->text = visit->url.mailbox;
	visit->wish = visit->text.len > 0 ? VISIT_FIND : VISIT_TALK;
	return err;
}

bool visit_set_user(struct visit *visit, const char *user)
{
	if (user)
		visit->url.user = slice_str(user);
	return visit->url.user.len > 0;
}

void visit_name(const struct visit *visit, struct buf *out)
{
	struct mupdate_url url = visit->url;

	url.mailbox = SLICE_NONE;
	mupdate_url_write(&url, out);
}

void visit_start(struct visit *visit, struct io_loop *loop,
		 const char *password)
{
	if (visit->wish == VISIT_TALK) {
		visit->input = io_input_new(loop, visit->fd, typed, visit);
		visit->link.port.overheard = overheard;
	}
	visit->link.port.ready = ready;
	visit->link.port.record = record;
	visit->link.port.done = done;
	visit->link.port.relayed = relayed;
	visit->link.ended = link_ended;
	caller_link_open(&visit->link, &mupdate_caller_protocol, loop,
			 &visit->place, visit->url.user, slice_str(password),
			 visit->tls);
	visit->link.below = below;
}

void visit_fini(struct visit *visit)
{
	MUST(!visit->reads);
	if (visit->input)
		io_input_free(&visit->input);
	caller_link_fini(&visit->link);
	buf_fini(&visit->typed);
	buf_fini(&visit->out);
	buf_fini(&visit->why);
	arena_fini(&visit->arena);
}
