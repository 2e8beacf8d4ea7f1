/*
 * Logs and counts what scripts have done (filter_log.h).
 */
#include "server/protocols/lmtp/filter_log.h"

#include "server/protocols/lmtp/deliver_log.h"
#include "server/mail/sieve/sender.h"
#include "server/mail/sieve/sieve_service.h"

struct logging {
	const struct lmtp_link *link;
	const struct lmtp_ask_deliver *ask;
	size_t n;
	const struct filing *filing;
	const struct mailgroup_outcome_result *result;
};

static void begin(const struct logging *l, const char *name,
		  struct log_event *event_r)
{
	client_event(&l->link->dialog.head.client, name, event_r);
	log_event_text(event_r, "recipient", l->ask->deliveries[l->n].address);
	log_event_text(event_r, "user", l->filing->run.user);
}

static void add_message(const struct logging *l, struct log_event *event)
{
	log_event_text(event, "message_id", l->ask->message_id);
	log_event_text(event, "sender", l->ask->mail_from);
}

/* `rule` may be NULL. */
static void end(const struct logging *l, struct log_event *event,
		const struct sieve_action *rule)
{
	add_message(l, event);
	if (rule)
		deliver_log_rule(event, rule->script, rule->line);
	log_event_write(event, LOG_LEVEL_INFO);
}

/* With `skipped`, the action has had no effect for that reason. */
static void log_action(const struct logging *l, enum sieve_count action,
		       const struct sieve_action *rule, struct slice to,
		       const char *skipped)
{
	struct log_event event;

	begin(l, "sieve", &event);
	log_event_str(&event, "action", sieve_count_name(action));
	if (to.len > 0)
		log_event_text(&event, "to", to);
	if (skipped)
		log_event_str(&event, "skipped", skipped);
	else
		sieve_count(l->link->loop->node, action);
	end(l, &event, rule);
}

static void log_forward(const struct logging *l)
{
	struct log_event event;

	begin(l, "forward_queued", &event);
	sender_log_recipient(&event, &l->filing->outcome.sends[0].mail);
	end(l, &event, NULL);
}

static void log_copy(const struct logging *l, size_t i)
{
	const struct filing *filing = l->filing;
	size_t action = filing->copy_actions[i];
	struct deliver_copy copy = {
		.mailbox = filing->outcome.copies[i].target.mailbox,
		.uid = l->result->uids[i],
		.size = filing->run.message.size,
	};
	enum sieve_count kind =
		action == FILING_FALLBACK ||
				filing->run.result.actions[action].store.keep
			? SIEVE_COUNT_KEEP
			: SIEVE_COUNT_FILEINTO;

	if (filing->header.len > 0)
		copy.size = copy.size + filing->header.len -
			    filing->run.result.header_size;
	if (filing->has_scripts) {
		copy.action = sieve_count_name(kind);
		sieve_count(l->link->loop->node, kind);
	}
	if (action != FILING_FALLBACK) {
		copy.script = filing->run.result.actions[action].script;
		copy.line = filing->run.result.actions[action].line;
	}
	deliver_log(l->link, l->ask, l->n, &copy);
}

static enum sieve_action_kind kind_of_send(const struct filing *filing,
					   size_t i)
{
	return filing->run.result.actions[filing->send_actions[i]].kind;
}

static void log_sends(const struct logging *l)
{
	static const enum sieve_count kinds[] = {
		[SIEVE_REDIRECT] = SIEVE_COUNT_REDIRECT,
		[SIEVE_VACATION] = SIEVE_COUNT_VACATION,
		[SIEVE_REJECT] = SIEVE_COUNT_REJECT,
		[SIEVE_NOTIFY] = SIEVE_COUNT_NOTIFY,
	};
	const struct mailgroup_outcome *outcome = &l->filing->outcome;
	const char *no_reply = l->filing->run.result.no_reply;

	for (size_t i = 0; i < outcome->send_count; i++)
		log_action(l, kinds[kind_of_send(l->filing, i)],
			   &l->filing->run.result
				    .actions[l->filing->send_actions[i]],
			   outcome->sends[i].mail.recipient,
			   l->result->queued >> i & 1
				   ? NULL
				   : "the sender has had a reply");
	if (no_reply && l->filing->step != FILING_SHARED)
		log_action(l, SIEVE_COUNT_VACATION, NULL, SLICE_NONE, no_reply);
}

/* What a reason quotes may come from the message, and may have quotes. */
static void hide_quoted(struct slice reason, struct buf *out)
{
	size_t first = slice_find(reason, '"');
	size_t end = reason.len;
	/* A text that was cut has lost its closing quote. */
	bool is_whole = reason.len < SIEVE_ERROR_MAX - sizeof("\U0010ffff");

	buf_add_slice(out, slice_first(reason, first));
	if (first == reason.len)
		return;
	while (is_whole && reason.data[end - 1] != '"')
		end--;
	buf_add_str(out, "\"...\"");
	buf_add_slice(out, slice_from(reason, end));
}

/* Double quotes would be escaped, which is hard to read. */
static void describe_problem(const struct logging *l,
			     const struct filing_problem *problem,
			     struct buf *reason, struct log_event *event_r)
{
	for (size_t i = 0; i < reason->len; i++)
		if (reason->data[i] == '"')
			reason->data[i] = '\'';
	begin(l, "sieve_error", event_r);
	log_event_text(event_r, "script", problem->script);
	log_event_number(event_r, "line", problem->line);
	log_event_text(event_r, "reason", buf_slice(reason));
	add_message(l, event_r);
	buf_fini(reason);
}

/* The history and traces are for the help desk, which may not read mail. */
static void log_problems(const struct logging *l)
{
	for (size_t i = 0; i < l->filing->problem_count; i++) {
		const struct filing_problem *problem = &l->filing->problems[i];
		struct buf hidden = { 0 };
		struct buf whole = { 0 };
		struct log_event event;

		hide_quoted(slice_str(problem->reason), &hidden);
		describe_problem(l, problem, &hidden, &event);
		log_event_tap(&event);
		buf_add_str(&whole, problem->reason);
		describe_problem(l, problem, &whole, &event);
		LOG_WARN("%s", event.text);
		sieve_count(l->link->loop->node, SIEVE_COUNT_ERROR);
	}
}

static const struct sieve_action *find_reject(const struct filing *filing)
{
	const struct sieve_result *result = &filing->run.result;

	for (size_t i = 0; i < result->action_count; i++)
		if (result->actions[i].kind == SIEVE_REJECT)
			return &result->actions[i];
	return NULL;
}

static bool is_discarded(const struct filing *filing)
{
	const struct mailgroup_outcome *outcome = &filing->outcome;

	for (size_t i = 0; i < outcome->send_count; i++)
		if (kind_of_send(filing, i) == SIEVE_REDIRECT ||
		    kind_of_send(filing, i) == SIEVE_REJECT)
			return false;
	return outcome->copy_count == 0 && !outcome->has_copy &&
	       filing->sent == 0;
}

void filter_log_stale_groups(const struct lmtp_link *link,
			     const struct filing *filing, const char *why)
{
	struct log_event event;

	client_event(&link->dialog.head.client, "refused", &event);
	log_event_str(&event, "reason", "source_unavailable");
	log_event_text(&event, "user", filing->run.user);
	log_event_str(&event, "error", why);
	client_log_refusal(link->loop, &event);
}

void filter_log(const struct lmtp_link *link,
		const struct lmtp_ask_deliver *ask, size_t n,
		const struct filing *filing,
		const struct mailgroup_outcome_result *result)
{
	const struct logging l = { link, ask, n, filing, result };
	const struct deliver_copy first = {
		.mailbox = result->first_mailbox,
		.uid = result->uids[0],
		.size = filing->run.message.size,
		.duplicate = true,
	};
	const struct sieve_action discard = {
		.script = filing->run.result.discard_script,
		.line = filing->run.result.discard_line,
	};

	if (result->verdict == MAILGROUP_OUTCOME_RETRY)
		deliver_log(link, ask, n, &first);
	if (result->verdict != MAILGROUP_OUTCOME_DONE)
		return;
	if (filing->forward_to.len > 0) {
		log_forward(&l);
		return;
	}
	for (size_t i = 0; i < filing->outcome.copy_count; i++)
		log_copy(&l, i);
	if (filing->step == FILING_SHARED)
		log_sends(&l);
	if (filing->step != FILING_HOME && !filing_only_refuses(filing))
		return;
	log_problems(&l);
	log_sends(&l);
	if (filing->refusal)
		log_action(&l, SIEVE_COUNT_REJECT, find_reject(filing),
			   SLICE_NONE, NULL);
	else if (is_discarded(filing))
		log_action(&l, SIEVE_COUNT_DISCARD, &discard, SLICE_NONE, NULL);
}
