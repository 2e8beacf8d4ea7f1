/*
 * The checks of authors.h. They judge the actions, and not the script.
 */
#include "server/mail/sieve/authors.h"

#include "base/text/idn.h"
#include "base/text/letter_case.h"
#include "cluster/directory/accounts/alias_link.h"
#include "cluster/directory/accounts/people.h"
#include "mail/addresses/plain.h"
#include "mail/header.h"
#include "server/accounts/recipient/senders.h"
#include "sieve/text.h"

/* ---- account sources ---- */

void authors_take_answer(struct authors_verdicts *verdicts, struct slice user,
			 enum err err, struct slice senders)
{
	bool is_own = !err && people_list_has(senders, user);

	if (err)
		verdicts->source_is_down = true;
	else
		people_list_add(is_own ? &verdicts->own : &verdicts->foreign,
				buf_slice(&verdicts->question));
	verdicts->count++;
	buf_clear(&verdicts->question);
}

void authors_verdicts_fini(struct authors_verdicts *verdicts)
{
	buf_fini(&verdicts->question);
	buf_fini(&verdicts->own);
	buf_fini(&verdicts->foreign);
}

/* ---- the user's addresses ---- */

static bool may_use(const struct authors *a, const struct recipient *found)
{
	struct buf users = { 0 };
	bool is_sender;

	is_sender =
		!senders_of(a->run->node->settings, a->txn, found, &users) &&
		people_list_has(buf_slice(&users), a->run->user);
	buf_fini(&users);
	return is_sender;
}

/*
 * As the map `senders`, but no account source is asked. One may know another
 * owner of what only a catch-all or a name without a domain matches here.
 */
static bool is_own_here(const struct authors *a, struct slice address,
			struct slice domain)
{
	const struct settings *settings = a->run->node->settings;
	bool has_source = login_settings_are_external(settings);
	struct recipient found;
	struct slice name;

	if (!recipient_find(settings, a->txn, address, &found))
		return !has_source &&
		       recipient_find_catch_all(a->txn, address, &found) &&
		       may_use(a, &found);
	if (!may_use(a, &found))
		return false;
	name = found.alias.len > 0 ? found.alias : found.user.name;
	if (slice_has(name, '@'))
		return true;
	if (has_source && !recipient_is_main_domain(settings, domain))
		return false;
	/* "jane" matches in any domain, also in those of other sites. */
	name = user_run_address(a->run, a->arena);
	(void)slice_cut(&name, '@');
	return idn_eq(domain, name) ||
	       recipient_domain_exists(settings, a->txn, domain);
}

/* The address that the message came to, unless that is a list's. */
static struct slice own_recipient(const struct authors *a)
{
	struct slice address = a->run->message.recipient;
	struct recipient found;

	return recipient_find(a->run->node->settings, a->txn, address,
			      &found) &&
			       alias_is_list(a->txn, found.alias)
		       ? SLICE_NONE
		       : address;
}

static bool is_own(const struct authors *a, struct slice address,
		   struct slice domain)
{
	const struct settings *settings = a->run->node->settings;
	struct authors_verdicts *verdicts = a->verdicts;

	if (letter_case_eq(address, own_recipient(a)) ||
	    letter_case_eq(address, a->run->user) ||
	    people_list_has(buf_slice(&verdicts->own), address))
		return true;
	if (people_list_has(buf_slice(&verdicts->foreign), address) ||
	    slice_has(address, '\0') || verdicts->count == AUTHORS_ASKED_MAX)
		return false;
	if (verdicts->source_is_down ||
	    !login_settings_are_external(settings) ||
	    !recipient_domain_exists(settings, a->txn, domain))
		return is_own_here(a, address, domain);
	if (verdicts->question.len == 0)
		buf_add_slice(&verdicts->question, address);
	return true;
}

/* NULL unless the text is exactly one mailbox. */
static const struct mail_address *only_mailbox(const struct authors *a,
					       struct slice text)
{
	const struct mail_address *list = sieve_plain_mailboxes(text, a->arena);

	return list && !list->next ? list : NULL;
}

static bool names_user(const struct authors *a, struct slice text)
{
	const struct mail_address *mailbox = only_mailbox(a, text);
	struct buf address = { 0 };
	bool own;

	if (!mailbox)
		return false;
	sieve_address_add(mailbox, &address);
	own = is_own(a, buf_slice(&address), mailbox->host);
	buf_fini(&address);
	return own;
}

struct slice authors_choose(const struct authors *authors, struct slice wanted)
{
	const struct user_run *run = authors->run;
	struct slice own;

	if (!run->node->settings->sieve.restrict_from ||
	    names_user(authors, wanted))
		return wanted;
	own = user_run_address(run, authors->arena);
	if (names_user(authors, own) ||
	    !only_mailbox(authors, own_recipient(authors)))
		return own;
	return run->message.recipient;
}

/* ---- edited headers ---- */

/* The unfolded values of all fields with this name, separated by commas. */
static struct slice values_of(const struct authors *a, struct slice header,
			      const char *name)
{
	struct mail_header_field field;
	struct buf all = { 0 };
	struct slice values;

	while (mail_header_next(&header, &field)) {
		if (!slice_eq_nocase(field.name, slice_str(name)))
			continue;
		buf_add_octet(&all, ',');
		while (field.value.len > 0) {
			struct slice line = slice_cut_line(&field.value);

			buf_add_slice(&all, line);
		}
	}
	values = arena_slice(a->arena, slice_from(buf_slice(&all), 1));
	buf_fini(&all);
	return values;
}

static bool is_edited(const struct authors *a, struct slice header,
		      const char *name)
{
	return !slice_eq(values_of(a, header, name),
			 values_of(a, a->run->message.header, name));
}

/* Might the relay sign the message for another person? */
static bool is_from_neighbour(const struct authors *a,
			      const struct sieve_action *redirect)
{
	struct slice from = values_of(a, redirect->header, "From");
	struct mail_address *author = NULL;

	if (!mail_address_parse_plain(from, a->arena, &author)) {
		from = redirect->redirect.author;
		(void)mail_address_parse_plain(from, a->arena, &author);
	}
	if (!author || author->next || !sieve_address_complete(author))
		return true;
	return recipient_domain_exists(a->run->node->settings, a->txn,
				       author->host) &&
	       !names_user(a, from);
}

const char *authors_find_forged(const struct authors *authors,
				const struct sieve_action *redirect)
{
	static const char *const senders[] = { "From", "Sender", "Resent-From",
					       "Resent-Sender" };
	static const char *const statements[] = { "Subject", "Reply-To" };
	struct slice header = redirect->header;

	if (!authors->run->node->settings->sieve.restrict_from ||
	    header.len == 0)
		return NULL;
	for (size_t i = 0; i < ARRAY_LEN(senders); i++) {
		struct slice now = values_of(authors, header, senders[i]);

		/* All but From may be deleted: a relay would make one up. */
		if ((now.len > 0 || i == 0) &&
		    is_edited(authors, header, senders[i]) &&
		    !names_user(authors, now))
			return senders[i];
	}
	for (size_t i = 0; i < ARRAY_LEN(statements); i++)
		if (is_edited(authors, header, statements[i]) &&
		    is_from_neighbour(authors, redirect))
			return statements[i];
	return NULL;
}
