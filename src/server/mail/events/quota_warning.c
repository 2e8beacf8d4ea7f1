/*
 * Stores a quota warning in a user's INBOX. It is a delivery whose key names
 * the user and the threshold, so a repeated attempt stores no second copy.
 */
#include <inttypes.h>

#include "base/log_event.h"
#include "base/text/units.h"
#include "mail/date.h"
#include "server/mail/events/event_job.h"
#include "server/mail/mailbox/mail_find.h"
#include "server/mail/mailbox/mail_save.h"
#include "sieve/plain_message.h"

/* A user whose usage goes up and down gets the same warning no more often. */
#define REPEAT_MS (24ULL * 3600 * 1000)

static const char default_text[] =
	"Your mailbox is ${percent}% full\n"
	"\n"
	"The mailbox of ${user} uses ${used} of ${limit}.\n"
	"When it is full, you cannot receive new mail.\n"
	"\n"
	"Please delete mail that you no longer need, and empty Trash and "
	"Junk.\n";

struct warning {
	struct slice user;
	struct mailgroup_delivery delivery;
	uint32_t group;
	struct save_body *body;
};

/* ---- the message ---- */

static void add_amount(const struct queued_event *event, uint64_t amount,
		       struct buf *out)
{
	if (event->counts_messages)
		buf_printf(out, "%" PRIu64 " messages", amount);
	else
		units_format_size(amount, out);
}

static void expand(const struct event_job *job, struct slice text,
		   struct buf *out)
{
	const struct warning *warning = job->state;
	const struct queued_event *event = job->events;

	while (text.len > 0) {
		if (slice_cut_prefix(&text, SLICE_LIT("${user}"))) {
			buf_add_slice(out, warning->user);
		} else if (slice_cut_prefix(&text, SLICE_LIT("${percent}"))) {
			buf_add_u64(out, event->percent);
		} else if (slice_cut_prefix(&text, SLICE_LIT("${used}"))) {
			add_amount(event, event->used, out);
		} else if (slice_cut_prefix(&text, SLICE_LIT("${limit}"))) {
			add_amount(event, event->limit, out);
		} else {
			buf_add_octet(out, text.data[0]);
			text = slice_from(text, 1);
		}
	}
}

static enum err compose_message(struct flow *flow)
{
	struct event_job *job = flow->owner;
	const struct warning *warning = job->state;
	const struct settings *settings = job->receiver.settings;
	const char *from = settings->quota.warning_from
				   ? settings->quota.warning_from
				   : settings->sieve.postmaster;
	const struct sieve_reply_env env = {
		.now = { (int64_t)(job->events->time_ms / 1000), 0 },
		.host = slice_str(settings->hostname),
		.unique =
			slice_str(arena_printf(&job->arena, "quota.%s",
					       event_job_id(job, job->events))),
		.postmaster = from ? slice_str(from) : SLICE_NONE,
	};
	struct slice to = warning->user;
	struct buf text = { 0 };
	struct slice subject;
	struct slice body;

	if (event_job_read_file(job, "quota.warning_file",
				settings->quota.warning_file))
		return ERR_INVALID;
	if (!slice_has(to, '@'))
		to = slice_str(arena_printf(
			&job->arena, "%.*s@%s", SLICE_FMT(to),
			settings->default_domain ? settings->default_domain
						 : settings->hostname));
	expand(job,
	       job->file.len > 0 ? buf_slice(&job->file)
				 : slice_str(default_text),
	       &text);
	body = buf_slice(&text);
	subject = slice_trim(slice_cut(&body, '\n'));
	sieve_compose_plain(to, subject, slice_trim(body), &env, &job->text);
	buf_fini(&text);
	return ERR_NONE;
}

/* ---- its delivery ---- */

enum {
	FIND,
	COMPOSE,
	UPLOAD,
	SAVE,
	REPORT
};

/* ERR_END: it is a shared folder, or was deleted. */
static enum err find_inbox(struct flow *flow, struct store_txn *txn)
{
	struct event_job *job = flow->owner;
	struct warning *warning = job->state;
	const struct queued_event *event = job->events;
	struct directory_mailbox mailbox;

	if (!event_job_find(job, txn, event, &mailbox, &warning->user) ||
	    warning->user.len == 0 ||
	    !directory_mailbox_find(txn, names_root(mailbox.name), &mailbox))
		return ERR_END;
	warning->group = mailbox.group;
	warning->delivery.user = event->root;
	warning->delivery.target =
		mail_target(flow->node->settings, txn, &mailbox);
	warning->delivery.target.purpose = MAILGROUP_WARNING;
	sha256(slice_str(arena_printf(
		       &job->arena, "quota warning %" PRIu64 " %u %" PRIu64,
		       event->root, event->percent, event->limit)),
	       &warning->delivery.key);
	return ERR_NONE;
}

static struct flow_next find(struct flow *flow)
{
	struct event_job *job = flow->owner;

	job->state = ARENA_NEW(&job->arena, struct warning);
	return flow_check(flow, flow_read(flow, 0, find_inbox), COMPOSE);
}

static struct flow_next compose(struct flow *flow)
{
	if (flow->err)
		return flow_end(flow,
				flow->err == ERR_END ? ERR_NONE : flow->err);
	return flow_on_pool(flow, compose_message, UPLOAD);
}

static struct flow_next upload(struct flow *flow)
{
	struct event_job *job = flow->owner;
	struct warning *warning = job->state;

	job->save = mail_save_new(flow->node, flow->loop);
	save_add_group(job->save, warning->group);
	warning->body = save_begin(job->save, job->text.len);
	(void)save_add(warning->body, buf_slice(&job->text));
	save_end(warning->body);
	return mail_save_await_ready(flow, job->save, SAVE);
}

static enum err encode(void *owner, struct save_command *command)
{
	const struct warning *warning = ((struct event_job *)owner)->state;
	const struct mailgroup_message message = save_message(warning->body);
	const struct mailgroup_deliver_window deliver = {
		.window_ms = REPEAT_MS,
		.deliver = {
			.holders = command->holders,
			.hash = message.hash,
			.size = message.size,
			.date_s = message.date_s,
			.structure = message.structure,
			.deliveries = &warning->delivery,
			.count = 1,
		},
	};

	command->kind = MAILGROUP_DELIVER_WINDOW;
	return mailgroup_deliver_window_encode(&deliver, command->out);
}

static struct flow_next save(struct flow *flow)
{
	struct event_job *job = flow->owner;
	const struct warning *warning = job->state;

	return mail_save_commit(flow, job->save, warning->group, encode,
				REPORT);
}

/* After a refusal, as during a user move, the next job looks the INBOX up. */
static struct flow_next report(struct flow *flow)
{
	struct event_job *job = flow->owner;
	const struct warning *warning = job->state;
	struct mailgroup_deliver_result result;
	struct log_event event;
	enum err err =
		mailgroup_deliver_result(mail_save_result(job->save), &result);

	if (!err)
		err = result.deliveries[0].err;
	job->suspects = err == ERR_LIMIT;
	if (err || result.deliveries[0].duplicate)
		return flow_end(flow, err);
	log_event_begin(&event, "quota_warning");
	log_event_text(&event, "user", warning->user);
	log_event_number(&event, "percent", job->events->percent);
	log_event_write(&event, LOG_LEVEL_INFO);
	return flow_end(flow, ERR_NONE);
}

static const struct flow_step steps[] = {
	[FIND] = { "find the INBOX", find, THEN(COMPOSE) },
	[COMPOSE] = { "compose the warning", compose, THEN(UPLOAD),
		      TAKES_ERRORS },
	[UPLOAD] = { "store its body", upload, THEN(SAVE) },
	[SAVE] = { "deliver it", save, THEN(REPORT) },
	[REPORT] = { "read the result", report, THEN_END },
};

const struct flow_table quota_warning_table =
	FLOW_TABLE("a quota warning", steps);
