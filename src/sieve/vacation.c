/*
 * Whether a vacation reply is due (RFC 5230 sections 4.5 and 4.6, RFC 3834
 * section 2), and the key under which it is remembered.
 */
#include "mail/lex.h"
#include "sieve/run.h"
#include "sieve/text.h"

#define DAY_S 86400
#define DAYS_DEFAULT 7

/* Who sent it */

static bool ends_with(struct slice text, const char *suffix)
{
	size_t len = strlen(suffix);

	return text.len >= len &&
	       slice_eq_nocase(slice_from(text, text.len - len),
			       slice_str(suffix));
}

static bool is_program(const struct sieve_run *run, struct slice sender)
{
	static const char *const names[] = { "mailer-daemon", "listserv",
					     "majordomo",     "noreply",
					     "no-reply",      "donotreply",
					     "do-not-reply" };
	struct slice rest;
	struct slice local = sieve_address_split(sender, &rest);
	struct slice user = sieve_split_detail(run, local, &rest);

	return sieve_lookup(local, names, ARRAY_LEN(names)) <
		       ARRAY_LEN(names) ||
	       sieve_lookup(user, names, ARRAY_LEN(names)) < ARRAY_LEN(names) ||
	       slice_has_prefix_nocase(local, SLICE_LIT("owner-")) ||
	       ends_with(local, "-request") || ends_with(user, "-request") ||
	       ends_with(user, "-bounces");
}

/* The first word of a field, without comments and parameters. */
static struct slice keyword(struct sieve_run *run,
			    const struct sieve_field *field)
{
	struct mail_lex lex = { .rest = field->raw };

	buf_clear(&run->text);
	mail_lex_skip(&lex);
	mail_lex_run(&lex, mail_lex_is_token, &run->text);
	return buf_slice(&run->text);
}

static bool suppresses_replies(struct slice value)
{
	static const char *const words[] = { "All", "OOF" };

	while (value.len > 0) {
		if (sieve_lookup(slice_trim(slice_cut(&value, ',')), words,
				 ARRAY_LEN(words)) < ARRAY_LEN(words))
			return true;
	}
	return false;
}

/* Why the header forbids a reply, or NULL. */
static const char *automatic_mail(struct sieve_run *run)
{
	static const char *const lists[] = {
		"List-Id",   "List-Help",  "List-Subscribe", "List-Unsubscribe",
		"List-Post", "List-Owner", "List-Archive"
	};
	static const char *const bulk[] = { "bulk", "junk", "list" };
	struct sieve_field *f = NULL;

	for (size_t i = 0; i < ARRAY_LEN(lists); i++) {
		if (sieve_field_next(run, slice_str(lists[i]), NULL) != NULL)
			return "the message is from a mailing list";
	}
	while ((f = sieve_field_next(run, SLICE_LIT("Auto-Submitted"), f)) !=
	       NULL) {
		if (!slice_eq_nocase(keyword(run, f), SLICE_LIT("no")))
			return "the message was sent automatically";
	}
	while ((f = sieve_field_next(run, SLICE_LIT("Precedence"), f)) !=
	       NULL) {
		if (sieve_lookup(keyword(run, f), bulk, ARRAY_LEN(bulk)) <
		    ARRAY_LEN(bulk))
			return "the message is bulk mail";
	}
	while ((f = sieve_field_next(run, SLICE_LIT("X-Auto-Response-Suppress"),
				     f)) != NULL) {
		if (suppresses_replies(f->raw))
			return "the message asks for no automatic replies";
	}
	return NULL;
}

/* To whom it was sent */

/* The recipient, the addresses that the host knows, and :addresses. */
static struct sieve_slices own_addresses(struct sieve_run *run,
					 const struct sieve_node *node)
{
	const struct sieve_option *option =
		sieve_option(node, SIEVE_TAG_ADDRESSES);
	size_t given = option != NULL ? option->list.count : 0;
	struct sieve_slices own = {
		arena_zalloc(&run->scratch, 1 + run->env->address_count + given,
			     sizeof(struct slice)),
		0,
	};

	own.items[own.count++] = run->message->recipient;
	for (size_t i = 0; i < run->env->address_count; i++)
		own.items[own.count++] = run->env->addresses[i];
	for (size_t i = 0; i < given; i++) {
		if (sieve_address_extract(
			    sieve_expand(run, &option->list.items[i]),
			    &own.items[own.count]))
			own.count++;
	}
	return own;
}

/*
 * Whether the address is one of `own`, apart from a +detail. A recipient
 * without a domain, as some MTAs send it, has that name in every domain.
 */
static bool is_own(struct sieve_run *run, struct sieve_slices own,
		   struct slice local, struct slice domain, bool any_domain)
{
	struct slice detail;
	struct slice user = sieve_split_detail(run, local, &detail);

	for (size_t i = 0;
	     i < own.count && sieve_spend(run, 20 + 4 * own.items[i].len);
	     i++) {
		struct slice own_domain;
		struct slice own_local =
			sieve_address_split(own.items[i], &own_domain);

		if (slice_eq_nocase(sieve_split_detail(run, own_local, &detail),
				    user) &&
		    (own_domain.data == NULL
			     ? any_domain
			     : slice_eq_nocase(own_domain, domain)))
			return true;
	}
	return false;
}

/* The user's address among the recipients in the header, or NULL. */
static const struct mail_address *addressed_as(struct sieve_run *run,
					       struct sieve_slices own)
{
	static const char *const names[] = { "To",        "Cc",
					     "Bcc",       "Resent-To",
					     "Resent-Cc", "Resent-Bcc" };

	for (size_t i = 0; i < ARRAY_LEN(names); i++) {
		struct sieve_field *field = NULL;

		while ((field = sieve_field_next(run, slice_str(names[i]),
						 field)) != NULL) {
			const struct mail_address *a =
				sieve_field_addresses(run, field);

			for (; a != NULL; a = a->next) {
				if (sieve_address_complete(a) &&
				    is_own(run, own, a->mailbox, a->host, true))
					return a;
			}
		}
	}
	return NULL;
}

/* Why the sender gets no reply, or NULL. */
static const char *unfit_sender(struct sieve_run *run, struct sieve_slices own)
{
	struct slice sender = run->message->sender;
	struct slice domain;
	struct slice local = sieve_address_split(sender, &domain);

	if (!sieve_address_valid(sender))
		return "the message has no sender to reply to";
	if (is_program(run, sender))
		return "the sender is a program";
	if (is_own(run, own, local, domain, false))
		return "the sender is the user";
	return NULL;
}

/* The reply */

static uint32_t period(const struct sieve_node *node)
{
	const struct sieve_option *days = sieve_option(node, SIEVE_TAG_DAYS);
	const struct sieve_option *seconds =
		sieve_option(node, SIEVE_TAG_SECONDS);

	if (seconds != NULL)
		return seconds->number < SIEVE_VACATION_SECONDS_MAX
			       ? (uint32_t)seconds->number
			       : SIEVE_VACATION_SECONDS_MAX;
	if (days == NULL)
		return DAYS_DEFAULT * DAY_S;
	if (days->number > SIEVE_VACATION_SECONDS_MAX / DAY_S)
		return SIEVE_VACATION_SECONDS_MAX;
	return days->number == 0 ? DAY_S : (uint32_t)days->number * DAY_S;
}

static struct slice unexpanded(const struct sieve_node *node,
			       enum sieve_tag tag)
{
	const struct sieve_option *option = sieve_option(node, tag);

	return option != NULL ? option->list.items->text : SLICE_NONE;
}

/* RFC 5230 section 4.2: without a handle, the arguments before expansion. */
static void make_key(struct sieve_run *run, const struct sieve_node *node,
		     struct sha256 *key_r)
{
	struct slice handle = sieve_expand_option(run, node, SIEVE_TAG_HANDLE);
	struct slice sender = run->message->sender;

	buf_clear(&run->text);
	for (size_t i = 0; i < sender.len; i++)
		buf_add_octet(&run->text, sieve_lower(sender.data[i]));

	const struct slice parts[] = {
		SLICE_LIT("vacation"),
		buf_slice(&run->text),
		handle.data != NULL ? handle : node->args[0].items->text,
		unexpanded(node, SIEVE_TAG_SUBJECT),
		unexpanded(node, SIEVE_TAG_FROM),
		sieve_has(node, SIEVE_TAG_MIME) ? SLICE_LIT("mime")
						: SLICE_NONE,
	};

	sieve_digest(parts, handle.data != NULL ? 3 : ARRAY_LEN(parts), key_r);
}

/* :from if it is valid, or else the address that the sender wrote to. */
static struct slice reply_from(struct sieve_run *run,
			       const struct sieve_node *node,
			       const struct mail_address *addressed)
{
	struct slice from = sieve_expand_option(run, node, SIEVE_TAG_FROM);

	if (from.len <= SIEVE_VALUE_MAX &&
	    sieve_mailbox_list(from, &run->scratch) != NULL)
		return from;

	struct mail_address plain = *addressed;
	struct slice detail;

	/* The detail is the sender's text. */
	plain.mailbox = sieve_split_detail(run, plain.mailbox, &detail);
	buf_clear(&run->text);
	sieve_address_add(&plain, &run->text);
	return buf_slice(&run->text);
}

static void add_reply(struct sieve_run *run, const struct sieve_node *node,
		      const struct mail_address *addressed)
{
	struct sieve_vacation vacation = {
		.seconds = period(node),
		.to = sieve_retain(run, run->message->sender),
		.from = sieve_retain(run, reply_from(run, node, addressed)),
		.subject = sieve_retain(
			run, sieve_expand_option(run, node, SIEVE_TAG_SUBJECT)),
		.reason = sieve_retain(run,
				       sieve_expand(run, node->args[0].items)),
		.mime = sieve_has(node, SIEVE_TAG_MIME),
	};

	make_key(run, node, &vacation.key);

	struct sieve_action *action = sieve_action_add(run, SIEVE_VACATION);

	if (action != NULL)
		action->vacation = vacation;
}

void sieve_vacation(struct sieve_run *run, const struct sieve_node *node)
{
	if (run->stage.vacation)
		sieve_fail(run, "vacation can be run only once for a message");
	if (run->stage.rejected)
		sieve_fail(run, "vacation cannot be combined with reject");
	run->stage.vacation = true;
	if (!sieve_running(run) ||
	    sieve_actions_of_kind(run, SIEVE_VACATION) > 0)
		return;

	struct sieve_slices own = own_addresses(run, node);
	const char *why_not = unfit_sender(run, own);
	const struct mail_address *addressed = NULL;

	if (why_not == NULL)
		why_not = automatic_mail(run);
	if (why_not == NULL)
		addressed = addressed_as(run, own);
	if (addressed != NULL)
		add_reply(run, node, addressed);
	else if (why_not == NULL)
		why_not = "the user's address is not in To, Cc or Bcc";
	run->result->no_reply = why_not;
}
