/*
 * Recipients (login_recipient.h). The first of these that applies wins: a user
 * or an alias here, a shared folder, a foreign backend, LDAP, PAM, the domain's
 * catch-all alias.
 */
#include "server/login/login_recipient.h"

#include "base/log_event.h"
#include "base/mem.h"
#include "cluster/directory/people.h"
#include "cluster/directory/user_lookup.h"
#include "node/core/node.h"
#include "node/core/user_names.h"
#include "server/conn/client.h"
#include "server/external/external_job.h"
#include "server/foreign/route.h"
#include "server/login/login_account.h"
#include "server/login/login_request.h"
#include "server/recipient/recipient.h"

struct lookup {
	struct server_loop *loop;
	login_recipient_done *done;         /* one of the two is set */
	login_recipient_provided *provided; /* it creates accounts */
	void *owner;

	struct arena arena;
	struct slice address;
	struct slice detail; /* after the first separator */
	size_t whole_names;  /* how many of the question's include the detail */
	struct buf users;
	enum err err;
	struct read_index read;
	struct external_ask ask;
};

static const struct node *node_of(const struct lookup *lookup)
{
	return lookup->loop->node;
}

static void finish(struct task *task)
{
	struct lookup *lookup = container_of(task, struct lookup, ask.task);
	struct slice users =
		lookup->err ? SLICE_NONE : buf_slice(&lookup->users);
	bool has_detail = lookup->ask.answer.name >= lookup->whole_names;

	if (lookup->provided)
		lookup->provided(lookup->owner, lookup->err, users,
				 has_detail ? lookup->detail : SLICE_NONE);
	else
		lookup->done(lookup->owner, lookup->err, users);
	arena_fini(&lookup->ask.answer.arena);
	arena_fini(&lookup->arena);
	buf_fini(&lookup->users);
	mem_free(lookup);
}

static void end(struct lookup *lookup, enum err err)
{
	lookup->err = err;
	task_post(lookup->loop->executor, &lookup->ask.task, finish);
}

/* ---- the names that an address may stand for ---- */

static void add_name(struct lookup *lookup, struct slice text, bool is_alias)
{
	struct external_question *question = &lookup->ask.question;
	struct buf prepared = { 0 };

	if (is_alias || external_account_name(text, &prepared))
		question->names[question->count++] =
			(struct external_name){ text, is_alias };
	buf_fini(&prepared);
}

static void add_names(struct lookup *lookup, struct store_txn *txn,
		      struct slice local, struct slice domain)
{
	const struct settings *settings = node_of(lookup)->settings;
	struct slice qualified;

	if (local.len == 0 || slice_find(local, '@') < local.len)
		return;
	if (domain.len == 0) {
		add_name(lookup, local, false);
		return;
	}
	qualified =
		slice_str(arena_printf(&lookup->arena, "%.*s@%.*s",
				       SLICE_FMT(local), SLICE_FMT(domain)));
	add_name(lookup, qualified, false);
	if (recipient_accepts_domain(settings, txn, domain) ||
	    user_names_are_alike(local, qualified,
				 user_names_default_domain(settings)))
		add_name(lookup, local, false);
	/* Last, as a name also wins once its account exists here. */
	add_name(lookup, qualified, true);
}

static void make_question(struct lookup *lookup, struct store_txn *txn)
{
	uint8_t separator =
		(uint8_t)node_of(lookup)->settings->detail_separator;
	struct slice local;
	struct slice domain;
	struct slice name;

	names_split_user(lookup->address, &local, &domain);
	if (domain.len > 1)
		(void)slice_cut_end(&domain, '.');
	add_names(lookup, txn, local, domain);
	lookup->whole_names = lookup->ask.question.count;
	lookup->detail = local;
	name = slice_cut(&lookup->detail, separator);
	if (name.len < local.len)
		add_names(lookup, txn, name, domain);
}

/* ---- the directory ---- */

/* Adds a user who gets the mail, and who may have no account yet. */
static void add_user(struct lookup *lookup, struct store_txn *txn,
		     struct slice name)
{
	struct directory_user row;

	if (!login_find_user(node_of(lookup), txn, name, &row))
		people_list_add(&lookup->users, name);
	else if (row.enabled)
		people_list_add(&lookup->users, row.name);
}

static enum err take_recipient(struct lookup *lookup, struct store_txn *txn,
			       const struct recipient *recipient)
{
	struct directory_walk walk;
	struct roster_entry entry;

	if (recipient->alias.len == 0) {
		add_user(lookup, txn, recipient->user.name);
	} else {
		roster_walk_members(&walk, txn, ROSTER_ALIAS, recipient->alias);
		while (roster_next(&walk, &entry))
			add_user(lookup, txn, entry.user);
		directory_walk_end(&walk);
	}
	return lookup->users.len > 0 ? ERR_NONE : ERR_DISABLED;
}

/* A foreign backend decides for itself, when the mail is forwarded. */
static bool takes_mail(const struct directory_mailbox *folder)
{
	const struct identity anonymous = { .user = SLICE_NONE };

	return folder->group == 0 ||
	       (directory_rights(folder, &anonymous) & RIGHT_POST);
}

static bool is_on_backend(const struct lookup *lookup, struct store_txn *txn)
{
	const struct external_question *question = &lookup->ask.question;
	struct directory_backend backend;
	struct buf user = { 0 };
	bool found = directory_backend_default(txn, &backend);

	for (size_t i = 0; !found && i < question->count; i++) {
		buf_clear(&user);
		found = directory_has_backends(txn) &&
			foreign_route_user(node_of(lookup)->settings, txn,
					   question->names[i].text, &user,
					   &backend) == DIRECTORY_HOME_LOCATED;
	}
	buf_fini(&user);
	return found;
}

static enum err find_here(struct lookup *lookup, struct store_txn *txn)
{
	const struct settings *settings = node_of(lookup)->settings;
	struct directory_mailbox folder;
	struct recipient recipient;

	if (recipient_find(settings, txn, lookup->address, &recipient))
		return take_recipient(lookup, txn, &recipient);
	if (recipient_find_shared(settings, txn, lookup->address,
				  &lookup->arena, &folder) &&
	    takes_mail(&folder))
		return ERR_NONE;
	return is_on_backend(lookup, txn) ? ERR_NONE : ERR_NOTFOUND;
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

		if (home == DIRECTORY_HOME_NONE)
			err = ERR_UNAVAILABLE;
		else if (home != DIRECTORY_HOME_DEFAULT)
			err = ERR_NONE;
		buf_fini(&user);
	}
	return err;
}

static enum err take_answer(struct lookup *lookup, struct store_txn *txn)
{
	const struct external_answer *answer = &lookup->ask.answer;
	enum err err =
		lookup->provided ? check_accounts(lookup, txn) : ERR_NONE;
	struct recipient recipient;

	if (err)
		return err;
	for (size_t i = 0; i < answer->count; i++)
		add_user(lookup, txn, answer->users[i].name);
	if (answer->count > 0)
		return lookup->users.len > 0 ? ERR_NONE : ERR_DISABLED;
	if (recipient_find_catch_all(txn, lookup->address, &recipient))
		return take_recipient(lookup, txn, &recipient);
	return ERR_NOTFOUND;
}

static void conclude(void *owner)
{
	struct lookup *lookup = owner;
	struct store_txn *txn;
	enum err err = ERR_UNAVAILABLE;

	if (login_read_begin(node_of(lookup), &txn)) {
		err = take_answer(lookup, txn);
		if (!login_read_end(&txn))
			err = ERR_UNAVAILABLE;
	}
	end(lookup, err);
}

static void answered(struct task *task)
{
	struct lookup *lookup = container_of(task, struct lookup, ask.task);
	const struct external_answer *answer = &lookup->ask.answer;
	struct log_event event;

	if (answer->err == ERR_UNAVAILABLE) {
		log_event_begin(&event, "refused");
		log_event_str(&event, "reason", "source_unavailable");
		log_event_text(&event, "to", lookup->address);
		log_event_str(&event, "error", answer->why);
		client_log_refusal(lookup->loop, &event);
		end(lookup, ERR_UNAVAILABLE);
	} else if (lookup->provided) {
		login_accounts_provide(lookup->loop, answer->users,
				       answer->count, conclude, lookup);
	} else {
		conclude(lookup);
	}
}

/* ---- the start ---- */

static void begin(struct lookup *lookup)
{
	const struct node *node = node_of(lookup);
	struct store_txn *txn;
	enum err err;

	if (!login_read_begin(node, &txn)) {
		end(lookup, ERR_UNAVAILABLE);
		return;
	}
	make_question(lookup, txn);
	err = lookup->provided ? ERR_NOTFOUND : find_here(lookup, txn);
	if (!login_read_end(&txn))
		end(lookup, ERR_UNAVAILABLE);
	else if (err != ERR_NOTFOUND)
		end(lookup, err);
	else if (lookup->ask.question.count > 0 &&
		 login_settings_are_external(node->settings))
		external_ask(node, &lookup->ask);
	else
		conclude(lookup);
}

static void refreshed(struct read_index *read)
{
	if (read->err)
		end(read->owner, ERR_UNAVAILABLE);
	else
		begin(read->owner);
}

static struct lookup *lookup_new(struct server_loop *loop, struct slice address,
				 void *owner)
{
	struct lookup *lookup = mem_zalloc(1, sizeof(*lookup));

	lookup->loop = loop;
	lookup->owner = owner;
	lookup->address = arena_slice(&lookup->arena, address);
	lookup->ask.home = loop->executor;
	lookup->ask.done = answered;
	return lookup;
}

void login_recipient_exists(struct server_loop *loop, struct slice address,
			    login_recipient_done *done, void *owner)
{
	struct lookup *lookup = lookup_new(loop, address, owner);

	lookup->done = done;
	lookup->read.home = loop->executor;
	lookup->read.owner = lookup;
	replica_read_index(node_directory(loop->node), &lookup->read,
			   refreshed);
}

void login_recipient_provide(struct server_loop *loop, struct slice address,
			     login_recipient_provided *done, void *owner)
{
	struct lookup *lookup = lookup_new(loop, address, owner);

	lookup->provided = done;
	begin(lookup);
}
