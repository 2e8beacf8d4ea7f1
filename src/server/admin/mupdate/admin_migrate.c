/*
 * migrate from-mupdate: takes over what another MUPDATE master knows.
 *
 *   request  {"cmd":"migrate.from-mupdate","args":{"address":"mu:3905",
 *            "user":"murder","password":"..","follow":"yes","drop":"yes",
 *            "dry":"yes"}}
 *   answer   lines for people (admin_tell.h)
 *   answer   {"ok":true,"result":{"names":n,"changed":c,"refused":r,..}}
 *
 * LIST -> SYNC -> LOAD -> OTHERS -> answer
 *  |               |         |
 *  |               |         '- follow: FOLLOW, until the peer hangs up
 *  |               '------------------'   |
 *  '------------------- AWAY -------------'
 *
 * The list of UPDATE is read while it is written into the directory; a NOOP
 * behind it brings what has changed meanwhile. So a second run that has nothing
 * to change proves that both masters say the same.
 *
 * Failures: a connection that is lost, or a command that is not done, ends it.
 * What was done stays, and the whole can be run again. Who follows a master
 * does not give up once it has let him in: Cyrus's dies of some commands, and
 * comes back. He reads its list anew, for what it says otherwise than before
 * (heard.h), and believes no master that has lost its names.
 */
#include "server/admin/mupdate/admin_migrate.h"

#include "base/panic.h"
#include "mupdate/reconcile.h"
#include "server/admin/admin_tell.h"
#include "server/migration/federation/heard.h"
#include "server/migration/federation/intake.h"

/* Between attempts: the first one follows within half a second. */
#define AGAIN_MIN_MS 500
#define AGAIN_MAX_MS 10000

enum migrate_step {
	MIGRATE_LIST,   /* the list comes */
	MIGRATE_SYNC,   /* what has changed since its beginning comes */
	MIGRATE_LOAD,   /* all has come; some is on its way */
	MIGRATE_OTHERS, /* looks for names that did not come */
	MIGRATE_FOLLOW, /* changes come */
	MIGRATE_AWAY,   /* the master is; waits to try again */
	MIGRATE_END,    /* waits for what is under way */
};

struct migrate {
	struct admin_call *call;
	enum migrate_step step;
	struct caller_link link;
	struct intake intake;
	struct caller_call update;
	struct caller_call sync;
	bool follows;
	bool drops;
	bool closed;  /* the link */
	enum err err; /* why it has ended */
	struct buf why;
	struct admin_tell tell;

	/* of who follows */
	struct heard heard;
	bool known;    /* the master has let us in */
	bool whole;    /* others were looked for */
	enum err away; /* why the master is, as it was told; else ERR_NONE */
	uint32_t again_ms;
};

static void migrate_fini(struct admin_call *call)
{
	struct migrate *migrate = call->state;

	caller_link_fini(&migrate->link);
	heard_fini(&migrate->heard);
	admin_tell_fini(&migrate->tell);
	intake_fini(&migrate->intake);
	buf_fini(&migrate->why);
}

/* ---- the end ---- */

static void answer(struct migrate *migrate)
{
	const struct intake *intake = &migrate->intake;

	admin_tell_rest(&migrate->tell);
	if (err_outcome(intake->err) == OUTCOME_UNKNOWN)
		admin_outcome_unknown(migrate->call);
	admin_shortfall(migrate->call, "refused", intake->tally.refused,
			"some names were refused");
	if (!migrate->err)
		admin_ok(migrate->call,
			 tally_json(&intake->tally, intake->dry != NULL));
	else if (intake->tally.changed > 0)
		admin_fail(migrate->call, migrate->err,
			   "%s; %llu names were already changed",
			   buf_cstr(&migrate->why),
			   (unsigned long long)intake->tally.changed);
	else
		admin_fail(migrate->call, migrate->err, "%s",
			   buf_cstr(&migrate->why));
}

/* The first reason counts. The answer follows when nothing is under way. */
static void end(struct migrate *migrate, enum err err, const char *why)
{
	if (migrate->step == MIGRATE_END)
		return;
	migrate->step = MIGRATE_END;
	migrate->err = err;
	buf_add_str(&migrate->why, why);
	caller_link_close(&migrate->link);
}

static void tell(struct migrate *migrate)
{
	const struct intake *intake = &migrate->intake;
	struct buf text = { 0 };

	buf_printf(&text, "%llu names, %llu changed%s",
		   (unsigned long long)intake->tally.names,
		   (unsigned long long)intake->tally.changed,
		   migrate->step == MIGRATE_FOLLOW ? "; following" : "");
	admin_tell_step(&migrate->tell, buf_slice(&text), intake->tally.names);
	buf_fini(&text);
}

static void follow(struct migrate *migrate)
{
	migrate->step = MIGRATE_FOLLOW;
	migrate->again_ms = 0;
	intake_flush(&migrate->intake); /* what has come meanwhile */
}

/* Goes on when all that has come is in the directory. */
static void look(struct migrate *migrate)
{
	struct intake *intake = &migrate->intake;

	if (intake->err)
		end(migrate, intake->err, err_text(intake->err));
	if (intake_is_busy(intake))
		return;
	if (migrate->step == MIGRATE_LOAD && !migrate->whole) {
		migrate->step = MIGRATE_OTHERS;
		migrate->whole = true;
		intake_others(intake, migrate->drops);
	} else if (migrate->step == MIGRATE_LOAD ||
		   (migrate->step == MIGRATE_OTHERS && migrate->follows)) {
		follow(migrate);
	} else if (migrate->step == MIGRATE_OTHERS) {
		end(migrate, ERR_NONE, "");
	} else if (migrate->step == MIGRATE_END && migrate->closed) {
		answer(migrate);
	}
}

static void moved(struct intake *intake)
{
	struct migrate *migrate = intake->owner;

	tell(migrate);
	if (intake_has_room(intake))
		caller_link_resume(&migrate->link);
	look(migrate);
}

static void dry_line(struct intake *intake, struct slice line)
{
	struct migrate *migrate = intake->owner;

	admin_tell_line(&migrate->tell, line);
}

static bool dry_is_full(const struct intake *intake)
{
	const struct migrate *migrate = intake->owner;

	return admin_tell_is_full(&migrate->tell);
}

static const struct intake_report dry_report = {
	.line = dry_line,
	.is_full = dry_is_full,
};

/* ---- the other master ---- */

static struct migrate *of_port(struct caller_port *port)
{
	return container_of(port, struct migrate, link.port);
}

static void ready(struct caller_port *port)
{
	struct migrate *migrate = of_port(port);

	migrate->known = true;
	migrate->step = MIGRATE_LIST;
	heard_list(&migrate->heard);
	mupdate_caller_update(migrate->link.caller, admin_now_ms(migrate->call),
			      &migrate->update);
}

static void record(struct caller_port *port,
		   struct caller_call *call unused_arg, const void *data)
{
	const struct mupdate_record *record = data;
	struct migrate *migrate = of_port(port);

	if (migrate->follows && !heard_take(&migrate->heard, record))
		return;
	intake_add(&migrate->intake, record);
	if (!intake_has_room(&migrate->intake))
		caller_link_pause(&migrate->link);
	if (migrate->step == MIGRATE_FOLLOW)
		intake_flush(&migrate->intake);
}

static void add_gone(void *owner, struct slice name)
{
	const struct mupdate_record record = { .state = MUPDATE_GONE,
					       .name = name };

	intake_add(owner, &record);
}

/* The list is whole, with what has changed since it began. */
static void load(struct migrate *migrate)
{
	const struct reconcile_count count = {
		.names = migrate->heard.names.count,
		.removals = heard_missing(&migrate->heard),
	};
	struct buf text = { 0 };

	if (reconcile_is_much(&count)) {
		buf_printf(&text,
			   "the master has come back without %llu of %llu "
			   "names; they are kept here in case it lost them",
			   (unsigned long long)count.removals,
			   (unsigned long long)count.names);
		end(migrate, ERR_LIMIT, buf_cstr(&text));
		buf_fini(&text);
		return;
	}
	heard_forget(&migrate->heard, add_gone, &migrate->intake);
	if (migrate->away) {
		admin_tell_line(&migrate->tell,
				SLICE_LIT("the master is back: following"));
		admin_tell_now(&migrate->tell);
	}
	migrate->away = ERR_NONE;
	migrate->step = MIGRATE_LOAD;
	intake_flush(&migrate->intake);
}

static void done(struct caller_port *port, struct caller_call *call,
		 struct slice text unused_arg)
{
	struct migrate *migrate = of_port(port);

	if (err_outcome(call->err) == OUTCOME_UNKNOWN) {
		return; /* the connection is lost: link_ended knows why */
	} else if (call->err) {
		end(migrate, call->err, err_text(call->err));
	} else if (migrate->step == MIGRATE_LIST) {
		migrate->step = MIGRATE_SYNC;
		mupdate_caller_sync(migrate->link.caller,
				    admin_now_ms(migrate->call),
				    &migrate->sync);
	} else if (migrate->step == MIGRATE_SYNC) {
		load(migrate);
	}
}

static void again(struct admin_call *call);

static void try_again(struct migrate *migrate, enum err err, const char *why)
{
	uint32_t wait_ms = migrate->again_ms ? migrate->again_ms : AGAIN_MIN_MS;
	struct node *node = migrate->call->node;
	struct buf text = { 0 };

	migrate->step = MIGRATE_AWAY;
	migrate->again_ms =
		wait_ms < AGAIN_MAX_MS / 2 ? 2 * wait_ms : AGAIN_MAX_MS;
	admin_after(migrate->call,
		    random_range(node->random, wait_ms / 2, wait_ms), again);
	if (migrate->away == err)
		return;
	migrate->away = err;
	buf_printf(&text, "the master %s, trying again: %s",
		   err == ERR_AUTH ? "refused the login" : "is unreachable",
		   why);
	admin_tell_line(&migrate->tell, buf_slice(&text));
	admin_tell_now(&migrate->tell);
	buf_fini(&text);
}

static void link_ended(struct caller_link *link, enum err err)
{
	struct migrate *migrate = container_of(link, struct migrate, link);
	const char *why = link->why.len ? buf_cstr(&link->why) : err_text(err);

	migrate->closed = true;
	if (err && migrate->follows && migrate->known &&
	    migrate->step != MIGRATE_END) {
		try_again(migrate, err, why);
		return;
	}
	if (err)
		end(migrate, err, why);
	look(migrate);
}

static void again(struct admin_call *call)
{
	struct migrate *migrate = call->state;

	if (migrate->step == MIGRATE_END)
		return;
	caller_link_fini(&migrate->link);
	migrate->closed = false;
	MUST(admin_open_master(migrate->call, &migrate->link)); /* as before */
}

/* ---- the command ---- */

/* "more"; he hangs up when he has seen enough. */
static size_t take_word(struct admin_call *call, struct slice in)
{
	struct migrate *migrate = call->state;

	if (in.len > 0) {
		admin_tell_taken(&migrate->tell);
		if (intake_has_room(&migrate->intake))
			caller_link_resume(&migrate->link);
		return in.len;
	}
	end(migrate, ERR_CLOSED, "the client has disconnected");
	if (migrate->closed)
		look(migrate);
	return 0;
}

/* Who logs in may stand in the address: then he becomes the argument. */
static enum err read_address(struct admin_call *call, struct slice address,
			     struct io_place *place_r)
{
	struct arena arena = { 0 };
	struct mupdate_url url;
	enum err err = mupdate_url_read(address, &arena, &url);

	if (!err)
		err = url.mailbox.len > 0 ? ERR_SYNTAX
					  : master_place(&url, place_r);
	if (!err && url.user.len > 0 && !json_object_get(call->args, "user"))
		field_set(call->args, "user",
			  json_stringn((const char *)url.user.data,
				       url.user.len));
	arena_fini(&arena);
	return err;
}

bool admin_take_master(struct admin_call *call, struct io_place *place_r,
		       struct slice *user_r, struct slice *password_r)
{
	struct slice address;
	enum err err;

	if (!admin_text(call, "address", &address))
		return false;
	err = read_address(call, address, place_r);
	if (err)
		return admin_fail(
			call, err,
			"\"%.*s\" is not a valid MUPDATE master address",
			SLICE_FMT(address));
	return admin_text(call, "user", user_r) &&
	       admin_text(call, "password", password_r);
}

bool admin_open_master(struct admin_call *call, struct caller_link *link)
{
	struct io_place place;
	struct slice password;
	struct slice user;

	if (!admin_take_master(call, &place, &user, &password))
		return false;
	caller_link_open(link, &mupdate_caller_protocol, call->node->main,
			 &place, user, password, admin_filled(call, "tls"));
	return true;
}

/* The copy here has all that was acknowledged: it can be compared. */
static void begin(struct admin_call *call)
{
	struct migrate *migrate;

	if (admin_is_gone(call)) {
		admin_fail(call, ERR_CLOSED, "the client has disconnected");
		return;
	}
	migrate = admin_new_state(call, sizeof(*migrate), migrate_fini);
	migrate->call = call;
	migrate->tell.call = call;
	heard_init(&migrate->heard);
	migrate->follows = admin_filled(call, "follow");
	migrate->drops = admin_filled(call, "drop");
	migrate->link.port.ready = ready;
	migrate->link.port.record = record;
	migrate->link.port.done = done;
	migrate->link.ended = link_ended;
	intake_init(&migrate->intake, call->node, moved, migrate);
	migrate->intake.is_from_master = true;
	if (admin_filled(call, "dry"))
		migrate->intake.dry = &dry_report;
	if (admin_open_master(call, &migrate->link))
		admin_set_raw(call, take_word);
}

void admin_migrate_from(struct admin_call *call)
{
	admin_read_index(call, begin);
}
