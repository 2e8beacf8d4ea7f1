/*
 * Notifications by mail: enotify (RFC 5435, RFC 5436), and the draft before it,
 * which Cyrus calls "notify". One that cannot be sent is reported, and never
 * changes where the message goes.
 */
#include "base/text/percent.h"
#include "sieve/mailto.h"
#include "sieve/parts.h"
#include "sieve/text.h"

#define URI_WORK 50 /* for each byte */

/* Users' filters look for the subject that Cyrus and Dovecot send. */
#define OLD_SUBJECT "[SIEVE] New mail notification"
#define OLD_MESSAGE "$from$: $subject$"

/* 1 to 3, or `otherwise` if the command names none. */
static unsigned importance(struct sieve_run *run, const struct sieve_node *node,
			   unsigned otherwise)
{
	struct slice given =
		sieve_expand_option(run, node, SIEVE_TAG_IMPORTANCE);

	if (sieve_has(node, SIEVE_TAG_HIGH) || slice_eq(given, SLICE_LIT("1")))
		return 1;
	if (sieve_has(node, SIEVE_TAG_LOW) || slice_eq(given, SLICE_LIT("3")))
		return 3;
	return sieve_has(node, SIEVE_TAG_NORMAL) ? 2 : otherwise;
}

/* The draft */

static struct slice first_text(struct sieve_run *run, uint64_t characters)
{
	const struct mime_part *part = sieve_parts(run);

	while (part != NULL && sieve_spend(run, SIEVE_PART_WORK) &&
	       !mime_part_is_text(part))
		part = mime_part_next(part, NULL);
	if (characters == 0 || characters > SIEVE_NOTIFY_TEXT_MAX)
		characters = SIEVE_NOTIFY_TEXT_MAX;
	return part != NULL ? sieve_part_text(run, part, characters, false)
			    : SLICE_NONE;
}

/* Appends the value of $name$. False: there is no such name. */
static bool add_item(struct sieve_run *run, struct slice name, struct buf *out)
{
	uint64_t count = 0;

	if (slice_eq_nocase(name, SLICE_LIT("from")) ||
	    slice_eq_nocase(name, SLICE_LIT("subject"))) {
		struct sieve_field *field = sieve_field_next(run, name, NULL);

		if (field != NULL)
			buf_add_slice(out, sieve_field_text(run, field));
		return true;
	}
	if (slice_eq_nocase(name, SLICE_LIT("env-from"))) {
		buf_add_slice(out, run->message->sender);
		return true;
	}
	if (!slice_eq_nocase(slice_cut(&name, '['), SLICE_LIT("text")) ||
	    (name.len > 0 && !(slice_cut_end(&name, ']') &&
			       slice_to_u64(name, UINT32_MAX, &count))))
		return false;
	buf_add_slice(out, first_text(run, count));
	return true;
}

static struct slice old_body(struct sieve_run *run, struct slice format)
{
	struct buf text = { 0 };

	while (format.len > 0 && text.len < SIEVE_NOTIFY_TEXT_MAX) {
		struct slice rest = slice_from(format, 1);
		size_t len = format.data[0] == '$' ? slice_find(rest, '$')
						   : rest.len;

		if (len < rest.len &&
		    add_item(run, slice_first(rest, len), &text)) {
			format = slice_from(rest, len + 1);
		} else {
			buf_add_octet(&text, format.data[0]);
			format = rest;
		}
	}
	format = arena_take(&run->scratch, &text);
	return format;
}

static struct slice old_uri(struct sieve_run *run,
			    const struct sieve_node *node)
{
	const struct sieve_option *options =
		sieve_option(node, SIEVE_TAG_OPTIONS);
	struct slice method = sieve_expand_option(run, node, SIEVE_TAG_METHOD);

	if (options == NULL || !sieve_mailto_is_named(method))
		return method;
	buf_clear(&run->text);
	for (size_t i = 0; i < options->list.count; i++) {
		struct slice given = sieve_expand(run, &options->list.items[i]);
		struct slice address;

		if (!sieve_spend(run, URI_WORK * given.len) ||
		    !sieve_address_parse(given, &run->scratch, &address))
			return given;
		buf_add_str(&run->text, i == 0 ? "mailto:" : ",");
		percent_encode(address, PERCENT_UNRESERVED, &run->text);
	}
	return arena_slice(&run->scratch, buf_slice(&run->text));
}

static bool is_cancelled(struct sieve_run *run, const struct sieve_node *node,
			 const struct sieve_notify *notify)
{
	if (importance(run, node, notify->importance) != notify->importance)
		return false;
	if (node->args[0].count == 0)
		return true;

	struct sieve_matcher matcher = sieve_matcher(run, node, &node->args[0]);

	if (notify->id.data != NULL)
		sieve_matcher_feed(&matcher, notify->id);
	return sieve_matcher_result(&matcher);
}

void sieve_denotify(struct sieve_run *run, const struct sieve_node *node)
{
	for (size_t i = sieve_action_count(run); i > run->stage.first_action;
	     i--) {
		struct sieve_action *action = sieve_action_at(run, i - 1);

		if (action->kind != SIEVE_NOTIFY ||
		    !is_cancelled(run, node, &action->notify))
			continue;
		memmove(action, action + 1,
			(sieve_action_count(run) - i) * sizeof(*action));
		run->actions.len -= sizeof(*action);
		if (run->stage.keep_position >= i)
			run->stage.keep_position--;
	}
}

/* Both forms */

static struct slice retain(struct sieve_run *run, struct slice text)
{
	if (text.data == NULL ||
	    !sieve_spend(run, SIEVE_RETAIN_WORK * text.len))
		return SLICE_NONE;
	return sieve_retain(run, text);
}

/* Each address gets one notification of a message. */
static void add_action(struct sieve_run *run, const struct sieve_notify *notify,
		       struct slice recipient)
{
	struct sieve_action *action;

	for (size_t i = 0; i < sieve_action_count(run); i++) {
		action = sieve_action_at(run, i);
		if (action->kind == SIEVE_NOTIFY &&
		    slice_eq_nocase(action->notify.recipient, recipient))
			return;
	}
	if (sieve_actions_of_kind(run, SIEVE_NOTIFY) ==
	    SIEVE_NOTIFICATIONS_MAX) {
		sieve_skip(run,
			   "notify: only %d notifications are sent for one "
			   "message",
			   SIEVE_NOTIFICATIONS_MAX);
		return;
	}
	action = sieve_action_add(run, SIEVE_NOTIFY);
	if (action != NULL) {
		action->notify = *notify;
		action->notify.recipient = sieve_retain(run, recipient);
	}
}

void sieve_notify(struct sieve_run *run, const struct sieve_node *node)
{
	bool old = node->args[0].count == 0;
	struct slice uri = old ? old_uri(run, node)
			       : sieve_expand(run, node->args[0].items);
	struct slice text = sieve_expand_option(run, node, SIEVE_TAG_MESSAGE);
	struct sieve_mailto mailto;

	if (!sieve_spend(run, URI_WORK * (uri.len + text.len)) ||
	    run->doubtful || sieve_is_auto_submitted(run))
		return;
	/* A notification can carry the text of the message out as well. */
	if (run->env->redirects_max == 0) {
		sieve_skip(run, "notify is not allowed on this server");
		return;
	}
	if (!sieve_mailto_parse(uri, &run->scratch, &mailto)) {
		sieve_skip(run, "notify: \"%.*s\" is not a valid mailto: URI",
			   SIEVE_QUOTE(uri));
		return;
	}

	struct sieve_notify notify = {
		.id = retain(run, sieve_expand_option(run, node, SIEVE_TAG_ID)),
		.importance = importance(run, node, 2),
		.from = retain(run,
			       sieve_expand_option(run, node, SIEVE_TAG_FROM)),
		.uri = retain(run, uri),
		.subject = old ? SLICE_LIT(OLD_SUBJECT) : retain(run, text),
	};

	if (text.data == NULL)
		text = SLICE_LIT(OLD_MESSAGE);
	if (old)
		notify.body = retain(run, old_body(run, text));
	for (size_t i = 0; i < mailto.recipient_count; i++)
		add_action(run, &notify, mailto.recipients[i].address);
}

bool sieve_test_method(struct sieve_run *run, const struct sieve_node *node)
{
	struct sieve_slices uris = sieve_expand_list(run, &node->args[0]);

	for (size_t i = 0; i < uris.count; i++) {
		if (!sieve_spend(run, URI_WORK * uris.items[i].len) ||
		    !sieve_mailto_valid(uris.items[i]))
			return false;
	}
	if (node->op == SIEVE_OP_VALID_METHOD)
		return true;
	if (!slice_eq_nocase(sieve_expand(run, node->args[1].items),
			     SLICE_LIT("online")))
		return false;

	struct sieve_matcher matcher = sieve_matcher(run, node, &node->args[2]);

	sieve_matcher_feed(&matcher, SLICE_LIT("maybe"));
	return sieve_matcher_result(&matcher);
}
