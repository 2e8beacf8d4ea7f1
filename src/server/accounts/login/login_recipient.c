/*
 * Recipients (login_recipient.h). The first of these that applies wins: an
 * alias or a user here unless a source gives the address to others, a shared
 * folder, a backend of a murder, an account source, the default backend, the
 * domain's catch-all alias. An alias domain is followed only if no account
 * source has the literal address.
 */
#include "server/accounts/login/login_recipient.h"

#include "base/log_event.h"
#include "base/mem.h"
#include "cluster/access/domains.h"
#include "cluster/access/actor.h"
#include "cluster/directory/accounts/alias_link.h"
#include "cluster/directory/accounts/people.h"
#include "node/core/node.h"
#include "server/core/conn/client.h"
#include "server/accounts/foreign/route.h"
#include "server/accounts/login/login_account.h"
#include "server/accounts/login/login_address.h"
#include "server/accounts/login/login_follower.h"
#include "server/accounts/login/login_identity.h"
#include "server/accounts/login/login_kept.h"
#include "server/accounts/login/login_request.h"
#include "server/accounts/recipient/alias_expand.h"
#include "server/accounts/recipient/recipient.h"
#include "server/accounts/recipient/senders.h"
#include "server/core/settings/majority.h"

struct lookup {
	struct flow flow;
	struct server_loop *loop;           /* NULL: no client waits */
	login_recipient_done *done;         /* one of the two is set */
	login_recipient_provided *provided; /* it creates accounts */
	void *owner;
	enum recipient_question question;
	bool needs_read_index;
	bool only_hosted;
	bool wants_owners;
	bool is_stuck;      /* ERR_UNAVAILABLE until an administrator acts */
	enum bounce bounce; /* the answer, unless a step fails */
	bool is_open;       /* the directory leaves it to the account sources */
	bool must_check_kept; /* it must first be known whose `kept` is */
	bool asks_literal;    /* for the address in its alias domain */

	struct arena arena;
	struct slice address;
	struct slice kept; /* a kept address that it has led to, once checked */
	bool is_released;  /* that one is another person's now */
	struct login_address names;
	bool is_accounts; /* the address stays with names.account */
	struct buf users;
	bool has_others; /* it is a list, or has members who are no users */
	struct external_ask ask;
};

static const struct node *node_of(const struct lookup *lookup)
{
	return lookup->flow.node;
}

static enum err refuse(struct lookup *lookup, enum bounce bounce)
{
	lookup->bounce = bounce;
	return ERR_NONE;
}

static enum err refuse_if_empty(struct lookup *lookup)
{
	return refuse(lookup, lookup->users.len > 0 || lookup->has_others
				      ? BOUNCE_NONE
				      : BOUNCE_DISABLED);
}

static enum err leave_open(struct lookup *lookup)
{
	lookup->is_open = true;
	return ERR_NONE;
}

static void note(struct lookup *lookup, const char *text, struct slice name)
{
	if (!lookup->ask.steps)
		return;
	buf_add_str(lookup->ask.steps, text);
	people_list_add(lookup->ask.steps, name);
}

/* ---- the directory ---- */

/* Adds a user who gets the mail, and who may have no account yet. */
static void add_user(struct lookup *lookup, struct store_txn *txn,
		     struct slice name)
{
	struct directory_user row;

	if (!login_find_user(node_of(lookup), txn, name, &row))
		people_list_add(&lookup->users, name);
	else if (account_is_able(txn, &row, ACCOUNT_RECEIVES) ||
		 lookup->wants_owners)
		people_list_add(&lookup->users, row.name);
	else
		note(lookup, "cluster: this account is disabled: ", row.name);
}

static enum err take_recipient(struct lookup *lookup, struct store_txn *txn,
			       const struct recipient *recipient)
{
	const struct settings *settings = node_of(lookup)->settings;
	bool is_list = alias_is_list(txn, recipient->alias);
	struct alias_members members = { 0 };
	enum err err = ERR_NONE;
	struct slice user;

	if (lookup->question == RECIPIENT_SENDERS)
		err = senders_of(settings, txn, recipient, &members.users);
	else if (recipient->alias.len == 0)
		add_user(lookup, txn, recipient->user.name);
	else if (!is_list)
		err = alias_expand(settings, txn, recipient->alias, &members);
	for (struct slice rest = buf_slice(&members.users);
	     people_list_next(&rest, &user);)
		add_user(lookup, txn, user);
	lookup->has_others =
		is_list || !alias_has_only_users(&members) ||
		(lookup->question == RECIPIENT_SENDERS &&
		 recipient->alias.len > 0 && members.users.len == 0);
	if (lookup->has_others)
		note(lookup,
		     is_list ? "cluster: it is a list, for its posters only"
			     : "cluster: it has outside members or folders",
		     SLICE_NONE);
	alias_members_fini(&members);
	if (err) {
		note(lookup,
		     err == ERR_CANNOT
			     ? "cluster: a list is included in "
			     : "cluster: too many users or aliases in ",
		     recipient->alias);
		lookup->is_stuck = true;
		return ERR_UNAVAILABLE;
	}
	return refuse_if_empty(lookup);
}

static bool is_on_backend(struct lookup *lookup, struct store_txn *txn)
{
	const struct external_question *question = &lookup->ask.question;
	struct directory_backend backend;
	struct buf user = { 0 };
	bool found = false;

	for (size_t i = 0; !found && i < question->count; i++) {
		buf_clear(&user);
		found = directory_has_backends(txn) &&
			foreign_route_user(node_of(lookup)->settings, txn,
					   question->names[i].text, &user,
					   &backend) == DIRECTORY_HOME_LOCATED;
	}
	buf_fini(&user);
	if (found)
		note(lookup, "cluster: a user of the backend ", backend.name);
	return found;
}

static bool needs_sources(const struct lookup *lookup, struct store_txn *txn,
			  const struct recipient *found)
{
	const struct settings *settings = node_of(lookup)->settings;

	return found->alias.len > 0
		       ? login_address_needs_records(settings, txn,
						     lookup->address, found)
		       : login_address_needs_ldap(settings, txn,
						  lookup->address, found);
}

/* Asking the sources for the other name would give its user a second account.
 */
static bool is_in_renamed_domain(struct store_txn *txn, struct slice address)
{
	struct slice local, domain;

	names_split_user(address, &local, &domain);
	return domain_other_name(txn, domain).len > 0;
}

/* If it leaves the address open, it has made the question for the sources. */
static enum err find_here(struct flow *flow, struct store_txn *txn)
{
	struct lookup *lookup = flow->owner;
	const struct settings *settings = node_of(lookup)->settings;
	struct directory_mailbox folder;
	struct recipient recipient;
	struct slice address = recipient_rewrite(settings, txn, lookup->address,
						 &lookup->arena);
	bool found = recipient_find(settings, txn, address, &recipient);

	lookup->asks_literal =
		!lookup->asks_literal && !slice_eq(address, lookup->address) &&
		login_settings_are_external(settings) &&
		!(found && is_in_renamed_domain(txn, lookup->address));
	if (lookup->asks_literal) {
		login_address_make_literal(settings, txn, lookup->address,
					   &lookup->arena, &lookup->names);
		lookup->ask.question = lookup->names.question;
		return leave_open(lookup);
	}
	if (!slice_eq(address, lookup->address))
		note(lookup, "cluster: the alias domain leads to ", address);
	lookup->address = address;
	if (found && login_address_is_kept(settings, txn, &recipient)) {
		if (lookup->kept.len == 0) {
			lookup->kept =
				arena_slice(&lookup->arena, recipient.alias);
			lookup->must_check_kept = true;
			return ERR_NONE;
		}
		found = !lookup->is_released;
	}
	if (!found)
		note(lookup, "cluster: no such account or alias", SLICE_NONE);
	else if (recipient.alias.len > 0)
		note(lookup, "cluster: the alias ", recipient.alias);
	else
		note(lookup, "cluster: the account ", recipient.user.name);
	if (found && !needs_sources(lookup, txn, &recipient))
		return lookup->provided
			       ? leave_open(lookup)
			       : take_recipient(lookup, txn, &recipient);
	login_address_make(settings, txn, lookup->address,
			   found ? &recipient : NULL, &lookup->arena,
			   &lookup->names);
	lookup->ask.question = lookup->names.question;
	lookup->ask.question.is_optional =
		lookup->names.only_checks_id ||
		(lookup->question == RECIPIENT_EXISTS && found &&
		 (lookup->names.is_alias ||
		  (account_is_able(txn, &recipient.user, ACCOUNT_RECEIVES) &&
		   recipient.user.mailboxes > 0)));
	if (found || lookup->provided)
		return leave_open(lookup);
	/* A foreign backend decides for itself, when the mail is forwarded. */
	if (recipient_find_shared(settings, txn, lookup->address,
				  &lookup->arena, &folder) &&
	    (folder.group == 0 || recipient_may_post(settings, txn, &folder))) {
		note(lookup, "cluster: the shared folder ", folder.name);
		return ERR_NONE;
	}
	return is_on_backend(lookup, txn) ? ERR_NONE : leave_open(lookup);
}

/* ---- LDAP and PAM ---- */

/*
 * ERR_UNAVAILABLE: an account could not be created. ERR_NOTFOUND: the users are
 * on a foreign backend, without a record; it knows their addresses itself.
 */
static enum err check_accounts(const struct lookup *lookup,
			       struct store_txn *txn)
{
	const struct external_answer *answer = &lookup->ask.answer;
	enum err err = ERR_NOTFOUND;

	for (size_t i = 0; err != ERR_UNAVAILABLE && i < answer->count; i++) {
		struct directory_backend backend;
		struct buf user = { 0 };
		enum directory_home home = foreign_route_user(
			node_of(lookup)->settings, txn, answer->users[i].name,
			&user, &backend);

		if (home == DIRECTORY_HOME_NONE && lookup->provided)
			err = ERR_UNAVAILABLE;
		else if (home != DIRECTORY_HOME_DEFAULT || answer->is_group ||
			 lookup->names.account.len > 0 || lookup->asks_literal)
			err = ERR_NONE;
		buf_fini(&user);
	}
	return err;
}

static enum err find_catch_all(struct flow *flow, struct store_txn *txn)
{
	struct lookup *lookup = flow->owner;
	struct recipient recipient;

	if (lookup->wants_owners ||
	    !recipient_find_catch_all(txn, lookup->address, &recipient))
		return refuse(lookup, BOUNCE_UNKNOWN_USER);
	note(lookup, "cluster: the catch-all alias ", recipient.alias);
	return take_recipient(lookup, txn, &recipient);
}

/*
 * The former owner's Sieve script must not forward the new owner's mail. One
 * member does not hold up a group.
 */
static bool is_for_new_owner(struct lookup *lookup, struct store_txn *txn)
{
	const struct external_answer *answer = &lookup->ask.answer;
	struct log_event event;

	if (answer->err || answer->is_group || answer->count != 1)
		return false;
	login_follower_notice(node_of(lookup), txn, answer->users);
	if (!login_follower_holds(node_of(lookup), txn, answer->users))
		return false;
	note(lookup, LOGIN_IDENTITY_CHANGED, SLICE_NONE);
	lookup->is_stuck = true;
	if (lookup->loop) {
		log_event_begin(&event, "refused");
		log_event_str(&event, "reason", "identity_changed");
		log_event_text(&event, "to", lookup->address);
		client_log_refusal(lookup->loop, &event);
	}
	return true;
}

static enum err take_answer(struct flow *flow, struct store_txn *txn)
{
	struct lookup *lookup = flow->owner;
	const struct external_answer *answer = &lookup->ask.answer;
	struct recipient owner = { .alias = SLICE_NONE };
	struct directory_backend backend;
	enum err err;

	if (is_for_new_owner(lookup, txn))
		return ERR_UNAVAILABLE;
	if (lookup->is_accounts) {
		struct recipient own = { .user.name = lookup->names.account };

		if (lookup->names.is_alias)
			own.alias = lookup->names.account;
		return lookup->provided ? refuse(lookup, BOUNCE_UNKNOWN_USER)
					: take_recipient(lookup, txn, &own);
	}
	err = check_accounts(lookup, txn);
	if (!err && lookup->question == RECIPIENT_SENDERS &&
	    !answer->is_group && answer->count == 1 &&
	    login_find_user(node_of(lookup), txn, answer->users->name,
			    &owner.user))
		return take_recipient(lookup, txn, &owner);
	if (!err) {
		for (size_t i = 0; i < answer->count; i++)
			add_user(lookup, txn, answer->users[i].name);
		return refuse_if_empty(lookup);
	}
	if (err != ERR_NOTFOUND)
		return err;
	if (lookup->provided && answer->count == 1)
		people_list_add(&lookup->users, answer->users->name);
	if (lookup->provided)
		return refuse(lookup, BOUNCE_UNKNOWN_USER);
	if (!directory_backend_default(txn, &backend))
		return find_catch_all(flow, txn);
	note(lookup,
	     "cluster: the default backend decides, before any catch-all "
	     "alias: ",
	     backend.name);
	return ERR_NONE;
}

static void log_refusal(const struct lookup *lookup)
{
	const struct external_answer *answer = &lookup->ask.answer;
	struct log_event event;

	if (!lookup->loop)
		return;
	log_event_begin(&event, "refused");
	log_event_str(&event, "reason",
		      answer->err == ERR_UNAVAILABLE ? "source_unavailable"
						     : "ldap_members");
	log_event_text(&event, "to", lookup->address);
	log_event_str(&event, "error", answer->why);
	client_log_refusal(lookup->loop, &event);
}

/* ---- the request ---- */

enum {
	BEGIN,
	ASK,
	RELEASED,
	PROVIDE,
	CONCLUDE
};

static struct flow_next begin(struct flow *flow)
{
	struct lookup *lookup = flow->owner;

	if (lookup->question == RECIPIENT_CATCH_ALL)
		return flow_end(flow, flow_read(flow, 0, find_catch_all));
	if (lookup->needs_read_index)
		return flow_read_index(flow, 0, ASK);
	return flow_go(flow, ASK);
}

static void answered(struct task *task)
{
	flow_resume(&container_of(task, struct lookup, ask.task)->flow,
		    ERR_NONE);
}

static enum err check_domain(struct flow *flow, struct store_txn *txn)
{
	struct lookup *lookup = flow->owner;
	struct slice domain;
	struct slice local;

	names_split_user(lookup->address, &local, &domain);
	return recipient_domain_exists(flow->node->settings, txn, domain)
		       ? ERR_NONE
		       : refuse(lookup, BOUNCE_UNKNOWN_USER);
}

static struct flow_next ask(struct flow *flow)
{
	struct lookup *lookup = flow->owner;
	enum err err = lookup->only_hosted ? flow_read(flow, 0, check_domain)
					   : ERR_NONE;

	if (err || lookup->bounce)
		return flow_end(flow, err);
	lookup->only_hosted = lookup->is_open = lookup->must_check_kept = false;
	err = flow_read(flow, 0, find_here);
	if (!err && lookup->must_check_kept)
		return login_kept_release(flow, lookup->kept,
					  lookup->ask.steps != NULL, RELEASED);
	if (err || !lookup->is_open)
		return flow_end(flow, err);
	if (lookup->ask.question.count == 0 ||
	    !login_settings_are_external(flow->node->settings))
		return flow_go(flow, PROVIDE);
	external_ask(flow->node, &lookup->ask);
	return flow_wait(PROVIDE);
}

/* While a source is down the address exists, whoever has it. */
static struct flow_next released(struct flow *flow)
{
	struct lookup *lookup = flow->owner;

	lookup->is_released = !flow->err;
	if (lookup->is_released)
		note(lookup, "a source has a new user of the kept address ",
		     lookup->kept);
	if (flow->err && flow->err != ERR_EXISTS &&
	    lookup->question != RECIPIENT_EXISTS)
		return flow_end(flow, flow->err);
	return flow_go(flow, ASK);
}

static void provided(void *flow)
{
	flow_resume(flow, ERR_NONE);
}

/* A wrong filter or attribute gives the address to another person. */
static enum err check_majority(struct flow *flow, struct store_txn *txn)
{
	const struct lookup *lookup = flow->owner;
	const struct external_answer *answer = &lookup->ask.answer;

	if (answer->count == 1 && !answer->is_group &&
	    !login_address_depends_on(txn, lookup->address,
				      answer->users->name))
		return ERR_NONE;
	return majority_agrees(flow->node, flow->node->settings, NULL,
			       CONFIG_BOUNCES, txn)
		       ? ERR_NONE
		       : ERR_STALE;
}

/* A source has found a group whose mail cannot be delivered, or has failed. */
static enum err take_refusal(struct lookup *lookup)
{
	enum err err = lookup->ask.answer.err;

	if (err == ERR_DISABLED)
		return refuse(lookup, BOUNCE_DISABLED);
	return err == ERR_LIMIT ? refuse(lookup, BOUNCE_TOO_MANY_MEMBERS) : err;
}

static struct flow_next provide(struct flow *flow)
{
	struct lookup *lookup = flow->owner;
	const struct external_answer *answer = &lookup->ask.answer;

	if (lookup->asks_literal && answer->err == ERR_NOTFOUND) {
		lookup->ask.question.count = 0;
		return lookup->provided
			       ? flow_end(flow,
					  refuse(lookup, BOUNCE_UNKNOWN_USER))
			       : flow_go(flow, ASK);
	}
	if (answer->err == ERR_UNAVAILABLE && !lookup->names.only_checks_id)
		lookup->is_accounts = lookup->ask.question.is_optional &&
				      !answer->has_entries;
	else
		lookup->is_accounts = login_address_is_accounts(
			node_of(lookup)->settings, &lookup->names, answer);
	if (answer->why)
		note(lookup, "", slice_str(answer->why));
	if (!lookup->is_accounts && answer->err &&
	    answer->err != ERR_NOTFOUND) {
		log_refusal(lookup);
		lookup->is_stuck = !external_is_outage(answer);
		return flow_end(flow, take_refusal(lookup));
	}
	if (answer->err == ERR_NOTFOUND && answer->source != 0 &&
	    lookup->names.must_be_found && !lookup->wants_owners) {
		note(lookup, "no account source has the account ",
		     lookup->names.account);
		return flow_end(flow, refuse(lookup, BOUNCE_DISABLED));
	}
	if (lookup->provided && !lookup->is_accounts && !answer->err) {
		enum err err = flow_read(flow, 0, check_majority);

		if (err)
			return flow_end(flow, err);
	}
	if (lookup->provided && !lookup->is_accounts)
		login_accounts_provide(lookup->loop, answer->users,
				       answer->count, NULL, provided, flow);
	else if (lookup->loop && !answer->err &&
		 answer->source != EXTERNAL_LDAP)
		login_account_update(lookup->loop, answer->users, NULL,
				     provided, flow); /* the quota */
	else
		return flow_go(flow, CONCLUDE);
	return flow_wait(CONCLUDE);
}

static struct flow_next conclude(struct flow *flow)
{
	return flow_end(flow, flow_read(flow, 0, take_answer));
}

static const struct flow_step lookup_steps[] = {
	[BEGIN] = { "refresh the directory", begin, THEN(ASK) },
	[ASK] = { "ask the account sources", ask, THEN(RELEASED, PROVIDE) },
	[RELEASED] = { "note whose a kept address is", released, THEN(ASK),
		       TAKES_ERRORS },
	[PROVIDE] = { "create the accounts", provide, THEN(ASK, CONCLUDE) },
	[CONCLUDE] = { "list the users", conclude, THEN_END },
};

static const struct flow_table table =
	FLOW_TABLE("an address lookup", lookup_steps);

static void finish(struct flow *flow)
{
	struct lookup *lookup = flow->owner;
	enum bounce bounce = flow->err ? BOUNCE_NONE : lookup->bounce;
	bool has_users = !flow->err && (!bounce || lookup->provided);
	struct slice users = has_users ? buf_slice(&lookup->users) : SLICE_NONE;

	if (has_users && users.len == 0 && lookup->has_others && lookup->loop)
		users = slice_of(RECIPIENT_NO_USER, sizeof(RECIPIENT_NO_USER));
	if (lookup->provided)
		lookup->provided(
			lookup->owner, flow->err, bounce, users,
			lookup->ask.answer.contacts,
			lookup->names.details[lookup->ask.answer.name]);
	else if (has_users && lookup->question == RECIPIENT_ALL &&
		 (lookup->has_others || (!lookup->is_accounts &&
					 lookup->ask.answer.contacts.len > 0)))
		lookup->done(lookup->owner, ERR_NONE, BOUNCE_TOO_MANY_MEMBERS,
			     SLICE_NONE);
	else if (lookup->wants_owners && lookup->is_stuck)
		lookup->done(lookup->owner, ERR_NONE, BOUNCE_UNKNOWN_USER,
			     SLICE_NONE);
	else
		lookup->done(lookup->owner, flow->err, bounce, users);
	arena_fini(&lookup->ask.answer.arena);
	arena_fini(&lookup->arena);
	buf_fini(&lookup->users);
	mem_free(lookup);
}

static struct lookup *lookup_on(struct node *node, struct io_loop *loop,
				struct slice address, void *owner)
{
	struct lookup *lookup = mem_zalloc(1, sizeof(*lookup));

	flow_init(&lookup->flow, node, loop, lookup);
	lookup->owner = owner;
	lookup->address = arena_slice(&lookup->arena, address);
	lookup->ask.home = lookup->flow.home;
	lookup->ask.done = answered;
	lookup->ask.answer.err = ERR_NOTFOUND; /* if nothing is asked */
	return lookup;
}

void login_recipient_ask(struct server_loop *loop,
			 enum recipient_question question, struct slice address,
			 login_recipient_done *done, void *owner)
{
	struct lookup *lookup = lookup_on(loop->node, loop->io, address, owner);

	lookup->loop = loop;
	lookup->done = done;
	lookup->question = question;
	lookup->needs_read_index = true;
	lookup->only_hosted = question == RECIPIENT_SENDERS;
	flow_start(&lookup->flow, &table, finish);
}

void login_recipient_explain(struct node *node, struct slice address,
			     struct buf *steps, login_recipient_done *done,
			     void *owner)
{
	struct lookup *lookup = lookup_on(node, node->main, address, owner);

	lookup->done = done;
	lookup->ask.steps = steps;
	flow_start(&lookup->flow, &table, finish);
}

void login_recipient_owners(struct node *node, struct io_loop *loop,
			    struct slice address, login_recipient_done *done,
			    void *owner)
{
	struct lookup *lookup = lookup_on(node, loop, address, owner);

	lookup->done = done;
	lookup->wants_owners = true;
	lookup->question = RECIPIENT_ALL;
	flow_start(&lookup->flow, &table, finish);
}

void login_recipient_provide(struct server_loop *loop, struct slice address,
			     login_recipient_provided *done, void *owner)
{
	struct lookup *lookup = lookup_on(loop->node, loop->io, address, owner);

	lookup->loop = loop;
	lookup->provided = done;
	flow_start(&lookup->flow, &table, finish);
}
