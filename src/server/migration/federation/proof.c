/*
 * question -> (close -> ended) -> open -> ready -> three LISTs -> answer
 *
 * Failures: a server that cannot be reached, does not let us in, refuses or
 * falls silent gives no answer, and is not asked again.
 */
#include "server/migration/federation/proof.h"

#include "base/log.h"
#include "base/pack.h"
#include "base/panic.h"
#include "cluster/directory/mailboxes/namespace.h"
#include "server/protocols/mupdate/mupdate_op.h"

/* Places in `asks`. */
enum {
	ASK_NAME,
	ASK_HIDDEN,
	ASK_OURS,
	ASKS,
};

static void go(struct proof *proof);

/* The last thing that is done with it. */
static void check_over(struct proof *proof)
{
	if (proof->stopped && !proof->open && !proof->question)
		proof->over(proof);
}

static struct slice server_of(const struct proof *proof)
{
	return proof->question->server;
}

/* ---- servers that could not be asked ---- */

static bool is_silent(const struct proof *proof)
{
	struct unpack servers = unpack_of(buf_slice(&proof->silent));

	while (servers.rest.len > 0)
		if (slice_eq(unpack_bytes(&servers, IO_HOST_MAX),
			     server_of(proof)))
			return true;
	return false;
}

static void note_silent(struct proof *proof)
{
	if (!proof->stopped && !is_silent(proof))
		pack_bytes(&proof->silent, server_of(proof));
}

/* ---- answers ---- */

static void answer(struct proof *proof, enum reconcile_proof answer)
{
	proof->question = NULL;
	proof->done(proof, answer);
}

static void all_told(struct proof *proof)
{
	const struct proof_ask *ours = &proof->asks[ASK_OURS];
	const struct reconcile_word word = {
		.has_it = proof->asks[ASK_NAME].call.found,
		.shows_hidden = proof->asks[ASK_HIDDEN].call.found,
		.shows_ours = ours->call.found || ours->name.len == 0,
	};

	if (proof->failed)
		note_silent(proof);
	answer(proof,
	       proof->failed ? RECONCILE_NO_ANSWER : reconcile_weigh(&word));
}

static void done(struct caller_port *port, struct caller_call *call,
		 struct slice text unused_arg)
{
	struct proof *proof = container_of(port, struct proof, link.port);

	proof->failed |= call->err != ERR_NONE;
	if (--proof->waits == 0)
		all_told(proof);
}

/* ---- questions ---- */

/* `user/` is what administrators see, and whose namespace is like theirs. */
static struct namespace_view view_of(const struct proof *proof)
{
	const struct imap_caller_space *space =
		imap_caller_space(proof->link.caller);
	struct namespace_view view;

	namespace_init(&view, proof->user);
	view.separator = space->separator;
	view.others = space->others;
	view.shared = space->shared;
	(void)slice_cut_end(&view.others, (uint8_t)space->separator);
	(void)slice_cut_end(&view.shared, (uint8_t)space->separator);
	view.admin = slice_eq(view.others, SLICE_LIT("user"));
	return view;
}

/* Left empty: there is none, or this server cannot show it. */
static void write_name(const struct proof *proof, struct slice wire,
		       struct buf *out)
{
	struct namespace_view view = view_of(proof);
	struct arena arena = { 0 };
	struct slice name;

	buf_clear(out);
	if (wire.len > 0 && !mupdate_name_in(wire, &arena, &name) &&
	    !namespace_to_client(&view, name, out))
		buf_clear(out);
	arena_fini(&arena);
}

static void unanswered(struct task *task)
{
	struct proof *proof = container_of(task, struct proof, task);

	if (proof->question)
		answer(proof, RECONCILE_NO_ANSWER);
	check_over(proof);
}

static void give_no_answer(struct proof *proof)
{
	task_post(io_loop_executor(proof->loop), &proof->task, unanswered);
}

static void ask(struct proof *proof)
{
	const struct slice names[ASKS] = {
		[ASK_NAME] = proof->question->name,
		[ASK_HIDDEN] = proof->question->hidden,
		[ASK_OURS] = proof->question->ours,
	};

	proof->failed = false;
	for (size_t i = 0; i < ASKS; i++) {
		struct proof_ask *one = &proof->asks[i];

		write_name(proof, names[i], &one->name);
		one->call.found = false;
		proof->waits += one->name.len > 0;
	}
	if (proof->asks[ASK_NAME].name.len == 0) {
		proof->waits = 0;
		give_no_answer(proof);
		return;
	}
	for (size_t i = 0; i < ASKS; i++)
		if (proof->asks[i].name.len > 0)
			imap_caller_look(proof->link.caller,
					 caller_link_now_ms(&proof->link),
					 &proof->asks[i].call,
					 buf_slice(&proof->asks[i].name));
	caller_link_settle(&proof->link);
}

/* ---- the connection ---- */

static void ready(struct caller_port *port)
{
	struct proof *proof = container_of(port, struct proof, link.port);

	proof->ready = true;
	ask(proof);
}

static void ended(struct caller_link *link, enum err err unused_arg)
{
	struct proof *proof = container_of(link, struct proof, link);

	if (!proof->ready && !proof->stopped)
		LOG_INFO("cannot list the mailboxes of %s: %s",
			 buf_cstr(&proof->server), buf_cstr(&link->why));
	proof->open = false;
	caller_link_fini(link);
	if (proof->held) {
		proof->held = false;
		go(proof);
	} else if (!proof->ready && proof->question) {
		note_silent(proof);
		answer(proof, RECONCILE_NO_ANSWER);
	}
	check_over(proof);
}

static void connect(struct proof *proof)
{
	struct io_place place = { .port = proof->port };
	struct slice host = server_of(proof);

	if (host.len == 0 || host.len > IO_HOST_MAX) {
		give_no_answer(proof);
		return;
	}
	memcpy(place.host, host.data, host.len);
	buf_set(&proof->server, host);
	proof->open = true;
	proof->ready = false;
	proof->link.port.ready = ready;
	proof->link.port.done = done;
	proof->link.ended = ended;
	caller_link_open(&proof->link, &imap_caller_protocol, proof->loop,
			 &place, proof->user, proof->password, proof->tls);
}

static void go(struct proof *proof)
{
	bool same = proof->open &&
		    slice_eq(buf_slice(&proof->server), server_of(proof));

	if (proof->stopped || is_silent(proof)) {
		give_no_answer(proof);
	} else if (!proof->open) {
		connect(proof);
	} else if (same && caller_takes(proof->link.caller)) {
		ask(proof);
	} else {
		proof->held = true;
		caller_link_close(&proof->link);
	}
}

void proof_ask(struct proof *proof, const struct proof_question *question)
{
	MUST(!proof->question);
	proof->question = question;
	go(proof);
}

/* ---- the end ---- */

void proof_stop(struct proof *proof)
{
	proof->stopped = true;
	if (proof->open)
		caller_link_close(&proof->link);
	else if (!proof->question)
		give_no_answer(proof);
}

void proof_fini(struct proof *proof)
{
	MUST(!proof->open && !proof->question);
	for (size_t i = 0; i < ASKS; i++)
		buf_fini(&proof->asks[i].name);
	buf_fini(&proof->server);
	buf_fini(&proof->silent);
}
