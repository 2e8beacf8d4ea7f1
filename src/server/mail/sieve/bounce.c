/*
 * Gathers what a bounce says (bounce.h).
 */
#include "server/mail/sieve/bounce.h"

#include <inttypes.h>

#include "io/sandbox/sandbox.h"
#include "server/mail/sieve/user_run.h"
#include "sieve/job/job.h"
#include "store/bodies/body.h"

#define HEADER_MAX 65536 /* bytes that are read */

static bool take_subject(void *arg, struct slice result)
{
	buf_add_slice(arg, result);
	return true;
}

static struct slice find_subject(struct slice header, uint64_t mailbox,
				 struct buf *memory)
{
	const struct sandbox_call call = {
		.kind = &sieve_subject_job,
		.input = header,
		.result_max = SIEVE_SUBJECT_MAX,
		.subject.mailbox = mailbox,
		.take = take_subject,
		.arg = memory,
	};

	return sandbox_run(&call) ? SLICE_NONE : buf_slice(memory);
}

void bounce_compose(const struct node *node, const struct outbox_entry *entry,
		    const struct sha256 *body, const char *reason,
		    struct buf *out)
{
	const struct settings *settings = node->settings;
	struct sieve_message message = {
		.sender = entry->mail.sender,
		.recipient = entry->owner.name,
	};
	struct sieve_reply_env env = {
		.now = user_run_now(node),
		.host = slice_str(settings->hostname),
	};
	struct slice others = entry->mail.recipient;
	struct slice member = slice_cut(&others, 0);
	struct buf why = { 0 };
	size_t count = 0;
	struct buf header = { 0 };
	struct buf subject = { 0 };
	struct buf unique = { 0 };

	if (entry->mail.kind == OUTBOX_INVITATION ||
	    entry->mail.kind == OUTBOX_SUBMISSION)
		message.recipient = entry->mail.recipient;
	/* A bounce without the header is better than none. */
	if (!body_read(node->bodies, body, 0, buf_reserve(&header, HEADER_MAX),
		       HEADER_MAX, &header.len))
		message.header = buf_slice(&header);
	env.subject =
		find_subject(message.header, entry->owner.inbox, &subject);
	buf_printf(&unique, "bounce.%" PRIu64 ".%" PRIu64 ".%" PRIu64,
		   entry->queued_ms, entry->owner.inbox, entry->id);
	env.unique = buf_slice(&unique);
	if (settings->sieve.postmaster)
		env.postmaster = slice_str(settings->sieve.postmaster);
	/* Whoever may post is not shown a list's members by the hundred. */
	for (; others.len > 0; count++)
		(void)slice_cut(&others, 0);
	buf_add_str(&why, reason);
	if (count > 0)
		buf_printf(&why, " (%zu more of its members were not reached)",
			   count);
	sieve_compose_bounce(member, buf_slice(&why), &message, &env, out);
	buf_fini(&why);
	buf_fini(&subject);
	buf_fini(&unique);
	buf_fini(&header);
}
