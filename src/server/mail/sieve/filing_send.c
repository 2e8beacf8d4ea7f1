/*
 * The actions that send mail: redirect, vacation, notify and reject (filing.h).
 */
#include "base/text/base64.h"
#include "base/log_event.h"
#include "cluster/access/actor.h"
#include "cluster/directory/accounts/alias_link.h"
#include "cluster/directory/accounts/scripts.h"
#include "mail/header.h"
#include "server/accounts/recipient/senders.h"
#include "server/mail/sieve/authors.h"
#include "server/mail/sieve/filing.h"
#include "server/mail/sieve/sender.h"
#include "server/mail/sieve/site.h"
#include "sieve/text.h"

/* Dovecot adds the same field, so loops through both servers are found. */
#define REDIRECTED_FROM "X-Sieve-Redirected-From"

#define NO_RELAY "smtp.relay is not set"

static bool has_relay(const struct filing *filing)
{
	return filing->run.node->settings->smtp.relay != NULL;
}

/*
 * What a setting such as sieve.redirect_sender means, or `fallback` if it is
 * not set. A bounce must cause no bounce, so its empty sender is always kept.
 */
static struct slice envelope_sender(struct filing *filing, const char *setting,
				    const char *fallback)
{
	const struct settings *settings = filing->run.node->settings;
	const char *word = setting ? setting : fallback;
	struct slice address = slice_str(word);

	if (filing->return_path.len == 0 || strcmp(word, "sender") == 0)
		return filing->return_path;
	if (strcmp(word, "recipient") == 0 &&
	    sieve_address_valid(filing->run.message.recipient))
		address = filing->run.message.recipient;
	else if (strcmp(word, "recipient") == 0 || strcmp(word, "user") == 0)
		address = user_run_address(&filing->run, &filing->step_arena);
	else if (strcmp(word, "postmaster") == 0)
		address = slice_str(settings->sieve.postmaster
					    ? settings->sieve.postmaster
					    : arena_printf(&filing->step_arena,
							   "postmaster@%s",
							   settings->hostname));
	return sieve_address_valid(address)
		       ? arena_slice(&filing->step_arena, address)
		       : SLICE_NONE;
}

static const struct settings_sieve *settings_of(const struct filing *filing)
{
	return &filing->run.node->settings->sieve;
}

/* ---- redirect ---- */

/* Why the message is in a loop; NULL if it is not. */
static const char *find_loop(struct slice header, struct slice address)
{
	struct mail_header_field field;
	unsigned hops = 0;

	while (mail_header_next(&header, &field)) {
		if (slice_eq_nocase(field.name, SLICE_LIT(REDIRECTED_FROM)) &&
		    slice_eq_nocase(slice_trim(field.value), address))
			return "this user has redirected the message before "
			       "(a mail loop)";
		if (slice_eq_nocase(field.name, SLICE_LIT("Received")) &&
		    ++hops == FILING_HOPS_MAX)
			return "the message has too many Received fields (a "
			       "mail loop)";
	}
	return NULL;
}

/* An alias's own address would spread each bounce among its members. */
static const char *redirect_sender(const struct filing *filing)
{
	const char *word = settings_of(filing)->redirect_sender;

	if (filing->forward_to.len > 0 && word &&
	    (strcmp(word, "recipient") == 0 || strcmp(word, "user") == 0))
		return "postmaster";
	return word;
}

/* Returns why it cannot be sent, or NULL. */
static const char *make_redirect(struct filing *filing, struct slice to,
				 struct outbox_mail *mail_r)
{
	struct slice own = user_run_address(&filing->run, &filing->step_arena);
	const char *why = has_relay(filing)
				  ? find_loop(filing->run.message.header, own)
				  : NO_RELAY;

	if (!why && ((to.len > OUTBOX_ADDRESS_MAX && !filing->is_for_list) ||
		     filing->return_path.len > OUTBOX_ADDRESS_MAX))
		why = "an address is too long";
	if (why)
		return why;
	*mail_r = (struct outbox_mail){
		.kind = filing->is_for_list ? OUTBOX_LIST : OUTBOX_REDIRECT,
		.sender = envelope_sender(filing, redirect_sender(filing),
					  "sender"),
		.recipient = to,
		.text = slice_str(arena_printf(&filing->step_arena,
					       REDIRECTED_FROM ": %.*s\r\n",
					       SLICE_FMT(own))),
	};
	return NULL;
}

static bool prepare_redirect(struct filing *filing,
			     const struct authors *authors, size_t action,
			     struct outbox_mail *mail_r)
{
	struct slice to = filing->run.result.actions[action].redirect.address;
	const char *forged = authors_find_forged(
		authors, &filing->run.result.actions[action]);
	const char *why = make_redirect(filing, to, mail_r);

	if (!why && forged)
		why = arena_printf(&filing->step_arena,
				   "the edited field %s would speak for "
				   "another person (sieve.restrict_from)",
				   forged);
	if (why)
		filing_fail(filing, action, "cannot redirect to %.*s: %s",
			    SLICE_FMT(to), why);
	return !why;
}

void filing_prepare_forward(struct filing *filing, struct outbox_mail *mail_r)
{
	const char *why = make_redirect(filing, filing->forward_to, mail_r);
	struct log_event event;

	if (!why)
		return;
	log_event_begin(&event, "forward_failed");
	log_event_text(&event, "recipient", filing->run.user);
	sender_log_recipient(&event, &(struct outbox_mail){
					     .recipient = filing->forward_to });
	log_event_str(&event, "reason", why);
	log_event_write(&event, LOG_LEVEL_WARN);
	filing_end(filing, ERR_CANNOT);
	if (has_relay(filing)) /* it is a loop, or past a limit */
		filing->bounce = BOUNCE_DISABLED;
}

/* ---- replies ---- */

/* False: there is nothing to send, or it is too large. */
static bool compose(struct filing *filing, const struct sieve_action *action,
		    struct slice from, struct outbox_mail *mail)
{
	const struct settings *settings = filing->run.node->settings;
	struct sieve_reply_env env = {
		.now = user_run_now(filing->run.node),
		.host = slice_str(settings->hostname),
		.subject = action->subject,
	};
	struct sieve_message edited = filing->run.message;
	struct sieve_action sent = *action;
	struct buf unique = { 0 };
	struct buf text = { 0 };

	buf_printf(&unique, "sieve.%lld.", (long long)env.now.unix_s);
	hex_encode(slice_of(filing->home_key.octets, SHA256_SIZE / 2), &unique);
	if (action->kind == SIEVE_NOTIFY)
		buf_printf(&unique, ".%td",
			   action - filing->run.result.actions);
	if (action->header.len > 0)
		edited.header = action->header;
	env.unique = buf_slice(&unique);
	if (settings->sieve.postmaster)
		env.postmaster = slice_str(settings->sieve.postmaster);
	if (action->kind == SIEVE_VACATION) {
		sent.vacation.from = from;
		sieve_compose_vacation(&sent.vacation, &edited, &env, &text);
	} else if (action->kind == SIEVE_NOTIFY) {
		sent.notify.from = from;
		sieve_compose_notify(
			&sent.notify,
			user_run_address(&filing->run, &filing->step_arena),
			&env, &text);
	} else {
		(void)sieve_compose_reject(&action->reject,
					   &filing->run.message, &env, &text);
	}
	if (text.len <= OUTBOX_TEXT_MAX &&
	    mail->recipient.len <= OUTBOX_ADDRESS_MAX)
		mail->text = arena_slice(&filing->step_arena, buf_slice(&text));
	buf_fini(&unique);
	buf_fini(&text);
	return mail->text.len > 0;
}

static bool prepare_vacation(struct filing *filing,
			     const struct authors *authors, size_t action,
			     struct mailgroup_send *send_r)
{
	const struct sieve_action *vacation =
		&filing->run.result.actions[action];

	*send_r = (struct mailgroup_send){
		.mail = { .kind = OUTBOX_VACATION,
			  .sender = envelope_sender(
				  filing, settings_of(filing)->vacation_sender,
				  "empty"),
			  .recipient = vacation->vacation.to },
		.key = vacation->vacation.key,
		.seconds = vacation->vacation.seconds,
	};
	if (!has_relay(filing))
		filing_fail(filing, action,
			    "cannot send a vacation reply: " NO_RELAY);
	else if (!compose(filing, vacation,
			  authors_choose(authors, vacation->vacation.from),
			  &send_r->mail))
		filing_fail(filing, action,
			    "cannot send a vacation reply: it is larger than "
			    "%d bytes",
			    OUTBOX_TEXT_MAX);
	return send_r->mail.text.len > 0;
}

static bool prepare_notify(struct filing *filing, const struct authors *authors,
			   size_t action, struct outbox_mail *mail_r)
{
	const struct sieve_action *notify = &filing->run.result.actions[action];

	*mail_r = (struct outbox_mail){
		.kind = OUTBOX_NOTIFY,
		.sender = envelope_sender(
			filing, settings_of(filing)->notify_sender, "user"),
		.recipient = notify->notify.recipient,
	};
	if (!has_relay(filing))
		filing_fail(filing, action,
			    "cannot send a notification: " NO_RELAY);
	else if (!compose(filing, notify,
			  authors_choose(authors, notify->notify.from), mail_r))
		filing_fail(filing, action,
			    "cannot send a notification: it is larger than %d "
			    "bytes",
			    OUTBOX_TEXT_MAX);
	return mail_r->text.len > 0;
}

/*
 * A refusal in LMTP is preferred (RFC 5429). But it cannot carry every reason,
 * is lost if another member of an alias takes the message, and is untrue if an
 * earlier script has stored it.
 */
static bool prepare_reject(struct filing *filing, size_t action,
			   struct outbox_mail *mail_r)
{
	const struct sieve_action *reject = &filing->run.result.actions[action];
	struct buf text = { 0 };
	bool fits = sieve_reject_text(&reject->reject, &text) ||
		    reject->reject.extended;

	*mail_r = (struct outbox_mail){ .kind = OUTBOX_NOTICE,
					.recipient = filing->return_path };
	if ((fits && !filing->is_member &&
	     filing->run.result.action_count == 1) ||
	    !has_relay(filing) || !compose(filing, reject, SLICE_NONE, mail_r))
		filing->refusal = arena_printf(&filing->step_arena,
					       "550 5.7.1 %s", buf_cstr(&text));
	buf_fini(&text);
	return !filing->refusal;
}

static bool has_script(const struct site_scripts *scripts, struct slice name)
{
	for (size_t i = 0; i < scripts->count; i++)
		if (slice_eq(scripts->at[i].name, name))
			return true;
	return false;
}

/* A reply speaks for the user, whichever script has made it. */
static bool is_of_site(const struct filing *filing, struct store_txn *txn,
		       const struct sieve_action *action)
{
	const struct user_run *run = &filing->run;
	struct script namesake;

	return (action->kind == SIEVE_REDIRECT ||
		action->kind == SIEVE_REJECT) &&
	       node_has(run->node, FEATURE_DORMANT) &&
	       (has_script(&run->site->before, action->script) ||
		has_script(&run->site->after, action->script)) &&
	       !script_find(txn, run->user_id, action->script, &namesake);
}

static bool is_able(const struct filing *filing, struct store_txn *txn,
		    enum account_ability ability)
{
	struct directory_user user;

	return !directory_user_find(txn, filing->run.user, &user) ||
	       account_is_able(txn, &user, ability);
}

static bool stores_message(const struct sieve_result *result)
{
	for (size_t i = 0; i < result->action_count; i++)
		if (result->actions[i].kind == SIEVE_STORE)
			return true;
	return false;
}

/* A redirect keeps its sender, by whom a list would take it for a poster's. */
static bool is_closed_list(struct filing *filing, struct store_txn *txn,
			   struct slice address)
{
	const struct settings *settings = filing->run.node->settings;
	struct recipient found;
	struct slice domain;
	struct slice local;

	names_split_user(address, &local, &domain);
	return recipient_domain_exists(settings, txn, domain) &&
	       recipient_find(settings, txn, address, &found) &&
	       alias_is_list(txn, found.alias) &&
	       !list_takes_sender(
		       settings, txn, found.alias,
		       user_run_address(&filing->run, &filing->step_arena));
}

/* Without quotes and a final dot, which an MTA takes away. */
static struct slice plain_address(struct slice address, struct arena *arena)
{
	uint8_t *plain = arena_zalloc(arena, address.len + 1, 1);
	size_t len = 0;

	for (size_t i = 0; i < address.len; i++)
		if (address.data[i] != '"' && address.data[i] != '\\')
			plain[len++] = address.data[i];
	return slice_of(plain, len - (len > 0 && plain[len - 1] == '.'));
}

/* Where an MTA sends "a@b", "b!a" or "a%b" at its own domain; else empty. */
static struct slice next_hop(struct slice address, struct arena *arena)
{
	struct slice domain;
	struct slice local = sieve_address_split(address, &domain);
	size_t end = local.len;

	if (slice_has(local, '@'))
		return local;
	if (slice_has(local, '!')) {
		domain = slice_cut(&local, '!');
	} else {
		while (end > 0 && local.data[end - 1] != '%')
			end--;
		if (end == 0)
			return SLICE_NONE;
		domain = slice_from(local, end);
		local = slice_first(local, end - 1);
	}
	return slice_str(arena_printf(arena, "%.*s@%.*s", SLICE_FMT(local),
				      SLICE_FMT(domain)));
}

static bool reaches_closed_list(struct filing *filing, struct store_txn *txn,
				struct slice address)
{
	while (address.len > 0) {
		address = plain_address(address, &filing->step_arena);
		if (is_closed_list(filing, txn, address))
			return true;
		address = next_hop(address, &filing->step_arena);
	}
	return false;
}

static bool prepare(struct filing *filing, struct store_txn *txn, size_t action,
		    struct mailgroup_send *send_r)
{
	const struct authors authors = { &filing->run, txn, &filing->step_arena,
					 &filing->senders };

	switch (filing->run.result.actions[action].kind) {
	case SIEVE_REDIRECT:
		return prepare_redirect(filing, &authors, action,
					&send_r->mail);
	case SIEVE_VACATION:
		return prepare_vacation(filing, &authors, action, send_r);
	case SIEVE_NOTIFY:
		return prepare_notify(filing, &authors, action, &send_r->mail);
	case SIEVE_REJECT:
		return prepare_reject(filing, action, &send_r->mail);
	case SIEVE_STORE:
		break;
	}
	return false;
}

bool filing_prepare_send(struct filing *filing, struct store_txn *txn,
			 size_t action, struct mailgroup_send *send_r)
{
	bool of_site =
		is_of_site(filing, txn, &filing->run.result.actions[action]);

	*send_r = (struct mailgroup_send){ .seconds = 0 };
	if (!of_site && !is_able(filing, txn, ACCOUNT_QUEUES)) {
		filing_fail(filing, action,
			    "cannot send mail: " SENDER_NOT_ABLE);
		return false;
	}
	if (!prepare(filing, txn, action, send_r))
		return false;
	if (!of_site && send_r->mail.kind == OUTBOX_REDIRECT &&
	    reaches_closed_list(filing, txn, send_r->mail.recipient)) {
		filing_fail(filing, action,
			    "cannot redirect to %.*s: you may not send to this "
			    "list",
			    SLICE_FMT(send_r->mail.recipient));
		return false;
	}
	send_r->mail.of_site = of_site;
	/* The redirect will wait, and must not keep the message from INBOX. */
	if (!of_site && send_r->mail.kind == OUTBOX_REDIRECT &&
	    !stores_message(&filing->run.result) &&
	    !is_able(filing, txn, ACCOUNT_SENDS))
		filing->falls_back = true;
	return true;
}
