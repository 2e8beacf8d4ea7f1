/*
 * Uploads: octets go to the body writer, to the other replicas if there are
 * any (courier_spread.h), and through the MIME parser.
 *
 * Happy path: octets wait until the hold is known, then flow to body_write as
 * far as it has room; at the end the structure is encoded and the body is
 * asked to be durable. Unusual address fields first go to the sandbox.
 *
 * Failures: a body that cannot be stored shows at the end, in the result. An
 * upload that nobody wants any more aborts its write and frees itself when
 * the store has let go of it. With other replicas the own disk is one of many:
 * if it fails, or falls too far behind, a majority of the others will do.
 */
#include "node/bodies/upload.h"

#include "base/arena.h"
#include "base/mem.h"
#include "base/panic.h"
#include "io/crash/crashes.h"
#include "io/pool.h"
#include "io/sandbox/sandbox.h"
#include "mail/addresses/job.h"
#include "mail/listed_fields.h"
#include "mail/mime.h"
#include "mail/structure.h"
#include "io/crash/watchdog.h"
#include "node/bodies/courier_spread.h"
#include "store/bodies/body_transit.h"

/*
 * Bytes that the MIME parser may hold while the client takes its time. The
 * structure of a message that needs more is made from the body when asked for.
 */
#define UPLOAD_PARSER_MAX (256u * 1024)

/* Bytes parsed between two checks of that: 5 bytes make a part of 250. */
#define UPLOAD_PARSER_STEP 4096

/* Bytes taken in one go, however little is left of them after compression. */
#define UPLOAD_BURST_MAX ((size_t)2 * SPREAD_ROOM)

/* A message has no hash yet, so all share one key. */
static const struct in_hand splitting = {
	.task = "splitting new mail into parts",
	.subject.key = CRASHES_KEY_OF_ALL
};

struct upload {
	struct body_store *bodies;
	unsigned *live;
	struct executor *home;
	upload_event *event;
	void *arg;
	struct body_write write;
	bool begun;         /* the hold is known */
	bool writing;       /* body_write_begin was called */
	bool ending;        /* finish or abort was called */
	bool finished;      /* the writer has answered */
	bool orphan;        /* upload_free was called: nobody listens */
	bool starved;       /* upload_add has said false */
	bool last;          /* upload_finish was called */
	struct buf waiting; /* octets that the writer has not taken */
	size_t given;       /* except for these, at most half of them */
	struct arena arena;
	struct mime_parser *mime; /* NULL: finished, or given up */
	struct buf start;         /* of the message, for its listed fields */
	bool has_header;          /* `start` has all that matters */
	struct buf structure;
	struct io_pool *pool; /* NULL: no job can run */
	struct mail_deferred deferred;
	const struct mime_part *root; /* while `arena` is with the job */
	size_t structure_guess;       /* bytes, likewise */
	struct task task;
	bool has_addresses;      /* the job has completed the envelopes */
	bool is_doomed;          /* only the job keeps it alive */
	size_t keep_max;         /* 0: it is not kept */
	struct sha256 kept_hash; /* from upload_finish on */

	struct courier *courier; /* NULL: this node is the only one */
	uint64_t alone_id;       /* then: its raft id */
	struct courier_targets *targets;
	struct spread *spread;       /* from upload_set_hold on */
	bool elsewhere;              /* this node has no replica */
	struct sha256_state *sha;    /* then: what the others must say */
	struct body_transit transit; /* of `waiting` too, if it is spread */
	size_t burst;                /* bytes since the replicas last moved */
	uint64_t size;
	uint64_t user;
	bool decided;
	struct spread_verdict verdict;
};

struct upload *upload_new(struct body_store *bodies, unsigned *live,
			  struct executor *home, upload_event *event, void *arg)
{
	struct upload *upload = mem_zalloc(1, sizeof(*upload));

	__atomic_add_fetch(live, 1, __ATOMIC_SEQ_CST);
	upload->live = live;
	upload->bodies = bodies;
	upload->home = home;
	upload->event = event;
	upload->arg = arg;
	if (crashes_set_aside(&splitting))
		return upload;
	upload->mime = mime_parser_new(&upload->arena);
	mime_parser_defer(upload->mime, &upload->deferred);
	return upload;
}

void upload_set_pool(struct upload *upload, struct io_pool *pool)
{
	upload->pool = pool;
}

void upload_set_user(struct upload *upload, uint64_t user)
{
	upload->user = user;
}

static void destroy(struct upload *upload)
{
	upload->is_doomed = true;
	if (upload->root)
		return;
	__atomic_sub_fetch(upload->live, 1, __ATOMIC_SEQ_CST);
	if (upload->mime)
		mime_parser_free(&upload->mime);
	if (upload->sha)
		sha256_free(&upload->sha);
	arena_fini(&upload->arena);
	buf_fini(&upload->waiting);
	buf_fini(&upload->start);
	buf_fini(&upload->structure);
	mem_free(upload->targets);
	body_transit_fini(&upload->transit);
	mem_free(upload);
}

static struct slice unwritten(const struct upload *upload)
{
	return slice_from(buf_slice(&upload->waiting), upload->given);
}

/* ---- many replicas ---- */

/* A majority has it, or never will: the end, which is told once. */
static void decide(struct upload *upload)
{
	struct sha256 own;

	upload->decided = spread_decide(upload->spread, &upload->verdict);
	if (!upload->decided || !upload->elsewhere || upload->verdict.err)
		return;
	sha256_finish(&upload->sha, &own);
	/* They agree, but on something else than what was sent. */
	if (!sha256_eq(&own, &upload->verdict.hash))
		upload->verdict.err = ERR_UNAVAILABLE;
}

static void spread_moved(void *arg)
{
	struct upload *upload = arg;

	upload->burst = 0;
	if (upload->last && !upload->decided) {
		decide(upload);
		if (upload->decided)
			upload->event(upload, upload->arg);
		return;
	}
	if (!upload->starved || spread_lag(upload->spread) > SPREAD_ROOM)
		return;
	upload->starved = false;
	upload->event(upload, upload->arg);
}

static void tell_local(struct upload *upload)
{
	struct spread_local *local = spread_local(upload->spread);

	if (local->state == SPREAD_FAILED)
		return; /* it was left behind */
	local->lag = unwritten(upload).len;
	if (!upload->finished)
		return;
	local->state = upload->write.err ? SPREAD_FAILED : SPREAD_DURABLE;
	local->err = upload->write.err;
	local->hash = upload->write.hash;
}

/* ---- this node's disk ---- */

static void write_done(struct body_write *write)
{
	struct upload *upload = write->owner;

	upload->finished = true;
	if (upload->courier && !write->err)
		courier_tell_came(upload->courier, &write->hash);
	if (upload->orphan) {
		destroy(upload);
	} else if (upload->spread) {
		tell_local(upload);
		spread_moved(upload);
	} else {
		upload->event(upload, upload->arg);
	}
}

/* It would cost too much memory to wait for it: the others have to do. */
static void leave_local(struct upload *upload)
{
	struct spread_local *local = spread_local(upload->spread);

	local->state = SPREAD_FAILED;
	local->err = ERR_BUSY;
	upload->given = 0;
	buf_fini(&upload->waiting);
	upload->ending = true;
	body_write_abort(&upload->write, write_done);
}

/* Gives the writer what it takes; ends the body when all was given. */
static void pump(struct upload *upload)
{
	size_t room;

	if (!upload->writing || upload->ending)
		return;
	while (upload->waiting.len &&
	       (room = body_write_room(&upload->write)) > 0) {
		struct slice piece = slice_first(unwritten(upload), room);

		body_write_add(&upload->write, piece);
		upload->given += piece.len;
		if (upload->given > upload->waiting.len / 2) {
			buf_drop(&upload->waiting, upload->given);
			upload->given = 0;
		}
	}
	if (upload->spread &&
	    unwritten(upload).len > spread_behind_max(upload->spread))
		leave_local(upload);
	if (upload->waiting.len || !upload->last || upload->ending)
		return;
	buf_fini(&upload->waiting);
	upload->ending = true;
	body_write_finish(&upload->write, write_done);
}

static void write_ready(struct body_write *write)
{
	struct upload *upload = write->owner;

	pump(upload);
	if (upload->orphan)
		return;
	if (upload->spread) {
		tell_local(upload);
		spread_moved(upload);
		return;
	}
	if (!upload->starved || upload->waiting.len)
		return;
	upload->starved = false;
	upload->event(upload, upload->arg);
}

/* ---- what the owner calls ---- */

void upload_keep(struct upload *upload, size_t max)
{
	MUST(upload->size == 0 && max <= COMMAND_INLINE_MAX);
	upload->keep_max = max;
}

/* An empty inline body means that there is none. */
bool upload_is_kept(const struct upload *upload)
{
	return upload->keep_max > 0 && !upload->begun &&
	       upload->size <= upload->keep_max &&
	       (upload->size > 0 || !upload->last);
}

struct slice upload_kept_bytes(const struct upload *upload)
{
	MUST(upload->last && upload_is_kept(upload));
	return buf_slice(&upload->waiting);
}

void upload_spread(struct upload *upload, struct courier *courier,
		   const struct courier_targets *targets)
{
	MUST(!upload->begun && !upload->courier);
	if (courier_is_alone(targets)) {
		upload->alone_id = targets->at[0].raft_id;
		return;
	}
	upload->courier = courier;
	upload->targets = mem_zalloc(1, sizeof(*targets));
	*upload->targets = *targets;
	upload->elsewhere = true;
	for (unsigned i = 0; i < targets->count; i++)
		upload->elsewhere &= !targets->at[i].local;
}

/* To the other replicas and this node's disk, or to wait for the hold. */
static void pass_on(struct upload *upload, struct slice octets)
{
	if (upload->spread)
		spread_add(upload->spread, octets);
	if (!upload->begun || (!upload->elsewhere && !upload->ending))
		buf_add_slice(&upload->waiting, octets);
}

static void take(struct upload *upload, struct slice octets)
{
	struct buf compressed = { 0 };

	if (upload->sha)
		sha256_add(upload->sha, octets);
	if (upload->spread) {
		upload->burst += octets.len;
		body_transit_add(&upload->transit, upload->bodies, octets,
				 &compressed);
		octets = buf_slice(&compressed);
	}
	pass_on(upload, octets);
	buf_fini(&compressed);
}

static void spread_end(struct upload *upload)
{
	struct buf rest = { 0 };

	body_transit_end(&upload->transit, upload->bodies, &rest);
	pass_on(upload, buf_slice(&rest));
	buf_fini(&rest);
	spread_finish(upload->spread);
}

static void spread_begin(struct upload *upload, const struct body_hold *hold)
{
	struct buf early = upload->waiting;

	upload->waiting = (struct buf){ 0 };
	upload->spread =
		spread_new(upload->courier, hold, upload->user, upload->targets,
			   upload->live, upload->home, spread_moved, upload);
	if (upload->elsewhere)
		upload->sha = sha256_new();
	take(upload, buf_slice(&early));
	buf_fini(&early);
	if (upload->last)
		spread_end(upload);
}

/* With any lag an event will come. */
static bool is_starved(struct upload *upload)
{
	if (upload->spread)
		return spread_lag(upload->spread) >
		       (upload->burst > UPLOAD_BURST_MAX ? 0 : SPREAD_ROOM);
	return upload->waiting.len > 0 && !upload_is_kept(upload);
}

/* The owner stands in a callback of its own: it is not called from here. */
void upload_set_hold(struct upload *upload, const struct body_hold *hold)
{
	MUST(!upload->begun);
	upload->begun = true;
	if (upload->courier)
		spread_begin(upload, hold);
	if (upload->elsewhere) {
		upload->starved = false;
		return;
	}
	upload->writing = true;
	upload->write.home = upload->home;
	upload->write.owner = upload;
	upload->write.hold = *hold;
	body_write_begin(upload->bodies, &upload->write, write_ready);
	if (upload->spread)
		body_write_expect_transit(&upload->write);
	pump(upload);
	if (upload->spread)
		tell_local(upload);
	if (!is_starved(upload))
		upload->starved = false;
}

static void parser_end(struct upload *upload)
{
	if (upload->mime)
		mime_parser_free(&upload->mime);
	arena_fini(&upload->arena);
	buf_fini(&upload->start);
}

static void parser_feed(struct upload *upload, struct slice octets)
{
	struct in_hand outer = in_hand_set(splitting);

	while (upload->mime && octets.len > 0) {
		struct slice step = slice_first(octets, UPLOAD_PARSER_STEP);

		watchdog_set();
		mime_parser_feed(upload->mime, step);
		if (!upload->has_header)
			upload->has_header =
				mail_listed_collect(&upload->start, step);
		if (mime_parser_memory(upload->mime) + upload->start.len >
		    UPLOAD_PARSER_MAX)
			parser_end(upload);
		octets = slice_from(octets, step.len);
	}
	watchdog_clear();
	(void)in_hand_set(outer);
}

static void encode_structure(struct upload *upload,
			     const struct mime_part *root)
{
	/* A larger one is made from the body whenever it is asked for. */
	if (mail_structure_encode(root, MAIL_STRUCTURE_CACHED_MAX,
				  &upload->structure) != ERR_NONE)
		buf_fini(&upload->structure);
	else
		mail_structure_set_id_form(&upload->structure,
					   root->envelope->id_form);
	if (mail_structure_lacks_fields(buf_slice(&upload->structure)))
		mail_listed_add(&upload->structure, root,
				buf_slice(&upload->start));
}

static bool take_addresses(void *arg, struct slice result)
{
	struct upload *upload = arg;

	upload->has_addresses = mail_address_job_take(&upload->deferred,
						      &upload->arena, result);
	return upload->has_addresses || result.len == 0;
}

/* If the job has failed, the message is stored without a structure. */
static void addresses_parsed(struct task *task)
{
	struct upload *upload = container_of(task, struct upload, task);
	struct in_hand outer = in_hand_set(splitting);
	struct upload_result result;

	if (upload->has_addresses)
		encode_structure(upload, upload->root);
	upload->root = NULL;
	parser_end(upload);
	(void)in_hand_set(outer);
	if (upload->is_doomed)
		destroy(upload);
	else if (!upload->orphan && upload_done(upload, &result))
		upload->event(upload, upload->arg);
}

static void parse_addresses(struct task *task)
{
	struct upload *upload = container_of(task, struct upload, task);
	struct sandbox_call call = { .kind = &mail_address_job,
				     .result_max = MAIL_ADDRESS_JOB_RESULT_MAX,
				     .take = take_addresses,
				     .arg = upload };
	struct buf input = { 0 };

	mail_address_job_begin(&upload->deferred, &input);
	call.input = buf_slice(&input);
	(void)!sandbox_run(&call);
	buf_fini(&input);
	task_post(upload->home, task, addresses_parsed);
}

static void parser_finish(struct upload *upload)
{
	struct in_hand outer = in_hand_set(splitting);
	const struct mime_part *root;

	watchdog_set();
	root = mime_parser_finish(upload->mime);
	if (!upload->deferred.first)
		encode_structure(upload, root);
	if (upload->deferred.first && upload->pool) {
		upload->root = root;
		upload->structure_guess = arena_used(&upload->arena);
		/* A delivery's share, so it waits for no search of the user. */
		io_pool_post_bulk(upload->pool, ~upload->user, &upload->task,
				  parse_addresses);
	} else {
		parser_end(upload);
	}
	watchdog_clear();
	(void)in_hand_set(outer);
}

bool upload_add(struct upload *upload, struct slice octets)
{
	MUST(!upload->last);
	parser_feed(upload, octets);
	upload->size += octets.len;
	take(upload, octets);
	pump(upload);
	if (upload->spread)
		tell_local(upload);
	upload->starved = is_starved(upload);
	return !upload->starved;
}

bool upload_is_starved(const struct upload *upload)
{
	return upload->starved;
}

void upload_finish(struct upload *upload)
{
	MUST(!upload->last);
	upload->last = true;
	upload->starved = false; /* or an event for room could follow the end */
	if (upload->mime)
		parser_finish(upload);
	if (upload->spread)
		spread_end(upload);
	if (upload_is_kept(upload))
		sha256(buf_slice(&upload->waiting), &upload->kept_hash);
	pump(upload);
}

struct upload *upload_again(const struct upload *kept, upload_event *event,
			    void *arg)
{
	struct upload *upload =
		upload_new(kept->bodies, kept->live, kept->home, event, arg);

	upload->user = kept->user;
	parser_end(upload);
	(void)upload_add(upload, upload_kept_bytes(kept));
	upload_finish(upload);
	return upload;
}

static struct upload_result result_of(const struct upload *upload)
{
	struct slice structure = buf_slice(&upload->structure);

	if (upload_is_kept(upload))
		return (struct upload_result){
			.hash = upload->kept_hash,
			.size = upload->size,
			.structure = structure,
		};
	if (upload->spread)
		return (struct upload_result){
			.err = upload->verdict.err,
			.hash = upload->verdict.hash,
			.size = upload->size,
			.structure = structure,
		};
	return (struct upload_result){
		.err = upload->write.err,
		.hash = upload->write.hash,
		.size = upload->write.length,
		.structure = structure,
	};
}

bool upload_done(const struct upload *upload, struct upload_result *result_r)
{
	bool done = upload->spread ? upload->decided : upload->finished;

	if (upload->root || (upload_is_kept(upload) ? !upload->last : !done))
		return false;
	*result_r = result_of(upload);
	return true;
}

size_t upload_structure_size(const struct upload *upload)
{
	return upload->root ? upload->structure_guess : upload->structure.len;
}

void upload_drop_structure(struct upload *upload)
{
	buf_fini(&upload->structure);
}

void upload_holders(struct upload *upload, struct courier_holders *holders_r)
{
	struct spread_verdict now;

	*holders_r = (struct courier_holders){ 0 };
	if (!upload->spread) {
		courier_holders_add(holders_r, upload->alone_id);
		return;
	}
	MUST(upload->decided && !upload->verdict.err);
	/* More may have come since. */
	*holders_r = spread_decide(upload->spread, &now) &&
				     sha256_eq(&now.hash, &upload->verdict.hash)
			     ? now.holders
			     : upload->verdict.holders;
}

void upload_free(struct upload **uploadp)
{
	struct upload *upload = *uploadp;
	bool goes_on = upload->spread && upload->last;

	*uploadp = NULL;
	if (goes_on && unwritten(upload).len > SPREAD_BEHIND_MAX)
		leave_local(upload);
	if (upload->spread)
		spread_free(&upload->spread);
	if (!upload->writing || upload->finished) {
		destroy(upload);
		return;
	}
	upload->orphan = true;
	/* The others may have been enough, and this disk is only slower. */
	if (upload->ending || goes_on)
		return;
	upload->ending = true;
	body_write_abort(&upload->write, write_done);
}
