/*
 * Whether a vacation reply is due (RFC 5230 sections 4.5 and 4.6, RFC 3834
 * section 2), and the key under which it is remembered.
 */
#include "base/text/ascii.h"
#include "base/text/idn.h"
#include "mail/lex.h"
#include "sieve/run.h"
#include "sieve/text.h"

#define DAY_S 86400
#define DAYS_DEFAULT 7
#define FROM_MAX 4096 /* bytes */

/* Who sent it */

static bool ends_with(struct slice text, const char *suffix)
{
	size_t len = strlen(suffix);

	return text.len >= len &&
	       slice_eq_nocase(slice_from(text, text.len - len),
			       slice_str(suffix));
}

static bool is_program_name(struct slice name)
{
	static const char *const names[] = { "mailer-daemon", "listserv",
					     "majordomo",     "noreply",
					     "no-reply",      "donotreply",
					     "do-not-reply" };

	return slice_index_nocase(name, names, ARRAY_LEN(names)) <
		       ARRAY_LEN(names) ||
	       ends_with(name, "-request") || ends_with(name, "-bounces");
}

/* The sender's site may separate details with "+", whatever this one does. */
static bool is_program(const struct sieve_run *run, struct slice local)
{
	for (size_t i = 0; i < local.len; i++) {
		if ((local.data[i] == '+' ||
		     sieve_is_separator(run, local.data[i])) &&
		    is_program_name(slice_first(local, i)))
			return true;
	}
	return is_program_name(local) ||
	       slice_has_prefix_nocase(local, SLICE_LIT("owner-"));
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
		if (slice_index_nocase(slice_trim(slice_cut(&value, ',')),
				       words,
				       ARRAY_LEN(words)) < ARRAY_LEN(words))
			return true;
	}
	return false;
}

bool sieve_is_auto_submitted(struct sieve_run *run)
{
	struct sieve_field *f = NULL;

	while ((f = sieve_field_next(run, SLICE_LIT("Auto-Submitted"), f)) !=
	       NULL) {
		if (!slice_eq_nocase(keyword(run, f), SLICE_LIT("no")))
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
	if (sieve_is_auto_submitted(run))
		return "the message was sent automatically";
	while ((f = sieve_field_next(run, SLICE_LIT("Precedence"), f)) !=
	       NULL) {
		if (slice_index_nocase(keyword(run, f), bulk, ARRAY_LEN(bulk)) <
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

/* How much of `local` is `name`, if a detail or nothing follows; or 0. */
static size_t prefix_length(const struct sieve_run *run, struct slice local,
			    struct slice name)
{
	if (!slice_has_prefix_nocase(local, name) ||
	    (local.len > name.len &&
	     !sieve_is_separator(run, local.data[name.len])))
		return 0;
	return name.len;
}

/*
 * If the address is one of `own`, the length of its local part without the
 * detail; or 0. ann-marie is not ann with a detail if the site has that name. A
 * recipient without a domain, as some MTAs send it, is in every domain.
 */
static size_t own_length(struct sieve_run *run, struct sieve_slices own,
			 struct slice local, struct slice domain,
			 bool any_domain)
{
	size_t best = 0;

	for (size_t i = 0;
	     i < own.count && sieve_spend(run, 20 + 4 * own.items[i].len);
	     i++) {
		struct slice own_domain;
		struct slice name =
			sieve_address_split(own.items[i], &own_domain);
		struct slice detail;

		if (own_domain.data == NULL ? !any_domain
					    : !idn_eq(own_domain, domain))
			continue;
		/* Other separators are common in names that the site lacks. */
		if (sieve_is_separator(run, '+'))
			name = sieve_split_detail(run, name, own_domain,
						  &detail);
		if (prefix_length(run, local, name) > best)
			best = name.len;
	}
	if (best > 0 && best < local.len &&
	    sieve_name_length(run, local, domain) > best)
		return 0;
	return best;
}

/* The addresses that the host knows, :addresses, and the recipient. */
static struct sieve_slices own_addresses(struct sieve_run *run,
					 const struct sieve_node *node)
{
	const struct sieve_option *option =
		sieve_option(node, SIEVE_TAG_ADDRESSES);
	size_t given = option != NULL ? option->list.count : 0;
	struct slice domain;
	struct slice local =
		sieve_address_split(run->message->recipient, &domain);
	struct sieve_slices own = {
		arena_zalloc(&run->scratch, 1 + run->env->address_count + given,
			     sizeof(struct slice)),
		0,
	};

	for (size_t i = 0; i < run->env->address_count; i++)
		own.items[own.count++] = run->env->addresses[i];
	for (size_t i = 0; i < given; i++) {
		if (sieve_address_parse(
			    sieve_expand(run, &option->list.items[i]),
			    &run->scratch, &own.items[own.count]))
			own.count++;
	}
	if (own_length(run, own, local, domain, false) == 0)
		own.items[own.count++] = run->message->recipient;
	return own;
}

/* The user's address without its detail, which is the sender's text; or NULL.
 */
static const struct mail_address *find_own(struct sieve_run *run,
					   struct sieve_slices own,
					   const struct mail_address *a)
{
	for (; a != NULL; a = a->next) {
		size_t len = sieve_address_complete(a)
				     ? own_length(run, own, a->mailbox, a->host,
						  true)
				     : 0;

		if (len > 0) {
			struct mail_address *plain =
				ARENA_NEW(&run->scratch, struct mail_address);

			plain->mailbox = slice_first(a->mailbox, len);
			plain->host = a->host;
			return plain;
		}
	}
	return NULL;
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
			const struct mail_address *a = find_own(
				run, own, sieve_field_addresses(run, field));

			if (a != NULL)
				return a;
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
	if (is_program(run, local))
		return "the sender is a program";
	if (own_length(run, own, local, domain, false) > 0)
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
		buf_add_octet(&run->text, ascii_lower(sender.data[i]));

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

	if (from.len <= FROM_MAX &&
	    sieve_mailbox_list(from, &run->scratch) != NULL)
		return from;
	buf_clear(&run->text);
	sieve_address_add(addressed, &run->text);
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
