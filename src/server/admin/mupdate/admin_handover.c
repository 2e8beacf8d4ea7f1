/*
 * migrate to-mupdate: tells another MUPDATE master what is known here of
 * foreign servers: the way back (admin_migrate.c is the way in).
 *
 *   request  {"cmd":"migrate.to-mupdate","args":{"address":"mu:3905",
 *            "user":"murder","password":"..","drop":"yes"}}
 *   answer   {"ok":true,"result":{"names":n,"changed":c,"refused":r,..}}
 *
 * LIST -> WRITE what differs, DROP what is only there -> answer
 *
 * Its list is compared as it comes; of each name that is known there a bit is
 * kept, by the id of the mailbox here. Then the directory is walked, and what
 * is not the same there is written, many commands at a time.
 *
 * Failures: what it refuses is told and left out. If the connection is lost,
 * some commands may have been done or not; the next run finds out.
 */
#include "base/pack.h"
#include "base/panic.h"
#include "cluster/directory/directory.h"
#include "mupdate/command.h"
#include "node/core/node_read.h"
#include "server/admin/admin_call.h"
#include "server/admin/mupdate/admin_migrate.h"
#include "server/admin/admin_tell.h"
#include "node/core/id_set.h"
#include "mupdate/caller.h"
#include "server/core/outbound/caller_link.h"
#include "server/protocols/mupdate/mupdate_op.h"
#include "server/migration/federation/tally.h"

#define LOOK_MAX 2000                 /* rows of the directory in one turn */
#define EXTRA_MAX (16u * 1024 * 1024) /* octets of names to drop */

/* One command. */
struct put {
	struct caller_call call;
	struct buf name;
	bool goes_on; /* the name has another command behind this one */
};

struct handover {
	struct admin_call *call;
	struct caller_link link;
	struct caller_call list;
	struct id_set same;  /* there as here */
	struct id_set other; /* there, but not so */
	struct buf extra;    /* names that are only there (base/pack.h) */
	bool drops;
	bool dry; /* it is only told what would be written */

	bool walked; /* all of the directory was looked at */
	struct buf after;
	struct put puts[MUPDATE_PIPELINE_MAX];
	struct list idle; /* of these */
	unsigned busy;

	struct tally tally; /* others: only that master has them */
	uint64_t unknown;   /* commands without an answer */
	struct admin_tell tell;
	bool listed; /* all that it has was compared */
	bool ending;
	enum err err;
	struct buf why;
};

static void handover_fini(struct admin_call *call)
{
	struct handover *handover = call->state;

	caller_link_fini(&handover->link);
	for (size_t i = 0; i < ARRAY_LEN(handover->puts); i++)
		buf_fini(&handover->puts[i].name);
	id_set_fini(&handover->same);
	id_set_fini(&handover->other);
	buf_fini(&handover->extra);
	buf_fini(&handover->after);
	tally_fini(&handover->tally);
	admin_tell_fini(&handover->tell);
	buf_fini(&handover->why);
}

/* The first reason counts; the answer follows when the link has ended. */
static void end(struct handover *handover, enum err err, const char *why)
{
	if (handover->ending)
		return;
	handover->ending = true;
	handover->err = err;
	buf_add_str(&handover->why, why);
	caller_link_close(&handover->link);
}

/* False: rows may have been missed, and the handover has failed. */
static bool read_end(struct handover *handover, struct store_txn **txnp)
{
	enum err err = store_txn_error(*txnp);

	store_end(txnp);
	if (err)
		end(handover, ERR_UNAVAILABLE, "the directory is damaged");
	return !err;
}

static struct store_txn *read_directory(struct handover *handover)
{
	struct store_txn *txn;

	if (node_read_begin(handover->call->node, 0, &txn))
		return txn;
	end(handover, ERR_UNAVAILABLE, "the directory cannot be read");
	return NULL;
}

/* ---- what is told ---- */

static void tell(struct handover *handover)
{
	struct buf text = { 0 };

	buf_printf(&text, "%llu names changed",
		   (unsigned long long)handover->tally.changed);
	admin_tell_step(&handover->tell, buf_slice(&text),
			handover->tally.changed);
	buf_fini(&text);
}

/* Of a dry run: what would become of a name there. */
static void tell_change(struct handover *handover,
			const struct mupdate_record *is,
			const struct mupdate_record *would_be)
{
	struct buf line = { 0 };

	handover->tally.changed++;
	tally_differ(is, would_be, &line);
	admin_tell_line(&handover->tell, buf_slice(&line));
	buf_fini(&line);
	tell(handover);
	if (admin_tell_is_full(&handover->tell))
		caller_link_pause(&handover->link);
}

/* ---- its list ---- */

static void compare(struct handover *handover,
		    const struct mupdate_record *record,
		    const struct directory_mailbox *mailbox)
{
	bool reserved = mailbox->state == DIRECTORY_RESERVED;
	bool same = (record->state == MUPDATE_RESERVED) == reserved &&
		    slice_eq(record->location, mailbox->location) &&
		    slice_eq(record->acl, mailbox->acl);

	id_set_add(same ? &handover->same : &handover->other, mailbox->id);
	if (!same && handover->dry && mailbox->group == 0) {
		struct arena arena = { 0 };
		struct mupdate_record ours = mupdate_record_of(mailbox, &arena);

		tell_change(handover, record, &ours);
		arena_fini(&arena);
	}
}

static void note_extra(struct handover *handover,
		       const struct mupdate_record *record)
{
	const struct mupdate_record gone = { .name = record->name };

	handover->tally.others++;
	if (handover->drops && handover->dry)
		tell_change(handover, record, &gone);
	else if (handover->drops && handover->extra.len < EXTRA_MAX)
		pack_bytes(&handover->extra, record->name);
}

static void record(struct caller_port *port,
		   struct caller_call *call unused_arg, const void *data)
{
	const struct mupdate_record *record = data;
	struct handover *handover =
		container_of(port, struct handover, link.port);
	struct store_txn *txn = read_directory(handover);
	struct directory_mailbox mailbox;
	struct arena arena = { 0 };
	struct slice name;

	if (!txn)
		return;
	if (mupdate_name_in(record->name, &arena, &name) == ERR_NONE &&
	    directory_mailbox_find(txn, name, &mailbox))
		compare(handover, record, &mailbox);
	else if (store_txn_error(txn) == ERR_NONE)
		note_extra(handover, record);
	arena_fini(&arena);
	(void)read_end(handover, &txn);
}

/* ---- writing ---- */

static struct put *say(struct handover *handover, enum mupdate_write write,
		       const struct mupdate_record *record)
{
	struct list *link = list_take(&handover->idle);
	struct put *put;

	MUST(link); /* has_room */
	put = LIST_ENTRY(link, struct put, call.link);
	handover->busy++;
	buf_set(&put->name, record->name);
	mupdate_caller_write(handover->link.caller,
			     admin_now_ms(handover->call), &put->call, write,
			     record->name, record->location, record->acl);
	put->goes_on = false;
	return put;
}

/* A name that is used there cannot be reserved: it is freed before. */
static void say_mailbox(struct handover *handover,
			const struct directory_mailbox *mailbox)
{
	struct arena arena = { 0 };
	const struct mupdate_record record = mupdate_record_of(mailbox, &arena);
	const struct mupdate_record none = { 0 };

	if (handover->dry) {
		if (!id_set_has(&handover->other, mailbox->id))
			tell_change(handover, &none, &record);
	} else if (mailbox->state != DIRECTORY_RESERVED) {
		say(handover, MUPDATE_ACTIVATE, &record);
	} else {
		if (id_set_has(&handover->other, mailbox->id))
			say(handover, MUPDATE_DELETE, &record)->goes_on = true;
		say(handover, MUPDATE_RESERVE, &record);
	}
	arena_fini(&arena);
}

/* For the two commands that a name may need, and for what is told. */
static bool has_room(const struct handover *handover)
{
	return handover->busy + 2 <= MUPDATE_PIPELINE_MAX &&
	       !admin_tell_is_full(&handover->tell);
}

static void walk(struct handover *handover, struct store_txn *txn)
{
	struct directory_mailbox mailbox;
	struct directory_walk walk;
	unsigned looked = 0;

	directory_mailbox_walk(&walk, txn, SLICE_NONE,
			       buf_slice(&handover->after));
	while (looked < LOOK_MAX && has_room(handover) && !handover->walked) {
		handover->walked = !directory_mailbox_next(&walk, &mailbox);
		looked++;
		if (handover->walked || mailbox.group != 0)
			continue;
		handover->tally.names++;
		if (!id_set_has(&handover->same, mailbox.id))
			say_mailbox(handover, &mailbox);
	}
	if (!handover->walked && looked > 0) {
		buf_set(&handover->after, mailbox.name);
	}
	directory_walk_end(&walk);
}

static void drop(struct handover *handover)
{
	struct unpack extra = unpack_of(buf_slice(&handover->extra));

	while (extra.rest.len > 0 && has_room(handover)) {
		const struct mupdate_record record = {
			.name = unpack_bytes(&extra, MUPDATE_COMMAND_MAX),
		};

		say(handover, MUPDATE_DELETE, &record);
	}
	buf_drop(&handover->extra, handover->extra.len - extra.rest.len);
}

static void look_further(struct admin_call *call);

/* Says what there is room for. */
static void go_on(struct handover *handover)
{
	struct store_txn *txn;

	if (!handover->walked) {
		txn = read_directory(handover);
		if (!txn)
			return;
		walk(handover, txn);
		if (!read_end(handover, &txn))
			return;
	}
	if (handover->walked)
		drop(handover);
	else if (has_room(handover))
		admin_after(handover->call, 0, look_further);
	if (handover->walked && handover->extra.len == 0 && handover->busy == 0)
		end(handover, ERR_NONE, "");
}

static void look_further(struct admin_call *call)
{
	struct handover *handover = call->state;

	if (handover->ending)
		return;
	go_on(handover);
	caller_link_settle(&handover->link);
}

/* ---- the other master ---- */

static void ready(struct caller_port *port)
{
	struct handover *handover =
		container_of(port, struct handover, link.port);

	mupdate_caller_list(handover->link.caller, admin_now_ms(handover->call),
			    &handover->list, SLICE_NONE);
}

static void take_answer(struct handover *handover, struct put *put)
{
	enum outcome outcome = err_outcome(put->call.err);

	list_append(&handover->idle, &put->call.link);
	handover->busy--;
	if (put->goes_on)
		return;
	handover->tally.changed += outcome == OUTCOME_DONE;
	handover->unknown += outcome == OUTCOME_UNKNOWN;
	if (outcome == OUTCOME_NOT_DONE)
		tally_refuse(&handover->tally, buf_slice(&put->name));
}

static void done(struct caller_port *port, struct caller_call *call,
		 struct slice text unused_arg)
{
	struct handover *handover =
		container_of(port, struct handover, link.port);

	if (call != &handover->list)
		take_answer(handover, container_of(call, struct put, call));
	else if (call->err)
		end(handover, call->err, err_text(call->err));
	else
		handover->listed = true;
	tell(handover);
	/* Many names at a time cost one look at the directory. */
	if (!handover->ending &&
	    handover->link.caller->phase != CALLER_CLOSED &&
	    handover->busy <= MUPDATE_PIPELINE_MAX / 2)
		go_on(handover);
}

static void link_ended(struct caller_link *link, enum err err)
{
	struct handover *handover = container_of(link, struct handover, link);

	if (err)
		end(handover, err, buf_cstr(&link->why));
	admin_tell_rest(&handover->tell);
	if (handover->err && handover->unknown > 0) {
		admin_outcome_unknown(handover->call);
		admin_fail(handover->call, handover->err,
			   "%s; whether %llu names were changed is unknown: "
			   "run it again",
			   buf_cstr(&handover->why),
			   (unsigned long long)handover->unknown);
		return;
	}
	if (handover->err) {
		admin_fail(handover->call, handover->err, "%s",
			   buf_cstr(&handover->why));
		return;
	}
	admin_shortfall(handover->call, "refused", handover->tally.refused,
			"the other master has refused some names");
	admin_ok(handover->call, tally_json(&handover->tally, handover->dry));
}

/* ---- the command ---- */

/* "more"; he hangs up when he has seen enough. */
static size_t take_word(struct admin_call *call, struct slice in)
{
	struct handover *handover = call->state;

	if (in.len == 0) {
		end(handover, ERR_CLOSED, "the client has disconnected");
		return 0;
	}
	admin_tell_taken(&handover->tell);
	caller_link_resume(&handover->link);
	if (handover->listed && !handover->ending)
		admin_after(call, 0, look_further);
	return in.len;
}

/* The copy here has all that was acknowledged: it can be compared. */
static void begin(struct admin_call *call)
{
	struct handover *handover;

	if (admin_is_gone(call)) {
		admin_fail(call, ERR_CLOSED, "the client has disconnected");
		return;
	}
	handover = admin_new_state(call, sizeof(*handover), handover_fini);
	handover->call = call;
	handover->tell.call = call;
	handover->dry = admin_filled(call, "dry");
	handover->drops = admin_filled(call, "drop");
	list_init(&handover->idle);
	for (size_t i = 0; i < ARRAY_LEN(handover->puts); i++)
		list_append(&handover->idle, &handover->puts[i].call.link);
	handover->link.port.ready = ready;
	handover->link.port.record = record;
	handover->link.port.done = done;
	handover->link.ended = link_ended;
	if (admin_open_master(call, &handover->link))
		admin_set_raw(call, take_word);
}

void admin_migrate_to(struct admin_call *call)
{
	admin_read_index(call, begin);
}
