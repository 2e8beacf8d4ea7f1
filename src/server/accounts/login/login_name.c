/*
 * The questions of login_name.h. None is marked as one for mail, as those are
 * answered from a cache and also find the addresses of groups.
 */
#include "server/accounts/login/login_name.h"

#include "base/digest.h"
#include "base/mem.h"
#include "base/panic.h"
#include "cluster/directory/accounts/user_lookup.h"
#include "node/core/node.h"
#include "node/settings/user_names.h"
#include "server/accounts/external/account_id.h"
#include "server/accounts/external/external_job.h"
#include "server/accounts/login/login_external.h"
#include "server/accounts/login/login_identity.h"

/* They are asked in this order, until one finds the user. */
static const struct external_question questions[] = {
	{ .names[0].match = EXTERNAL_ACCOUNT,
	  .origin.service = "lmtp",
	  .skips = EXTERNAL_PAM },
	/* A query may find a user for logins, and not for mail. */
	{ .names[0].match = EXTERNAL_ACCOUNT,
	  .origin = { .service = "imap", .secured = "TLS" },
	  .skips = EXTERNAL_LDAP | EXTERNAL_PAM,
	  .by_proxy = true },
	{ .names[0].match = EXTERNAL_NAME,
	  .skips = ~(unsigned)EXTERNAL_PAM,
	  .wants_identity = true },
	{ .names[0].match = EXTERNAL_ACCOUNT,
	  .origin = { .service = "smtp", .secured = "secured" },
	  .skips = EXTERNAL_LDAP | EXTERNAL_PAM,
	  .by_proxy = true },
};

static const struct external_question inactive_question = {
	.names[0].match = EXTERNAL_ACCOUNT,
	.skips = ~(unsigned)EXTERNAL_SQL,
	.finds_inactive = true,
};

/* The last one finds a user who only sends. A site's query need not suit it. */
#define USUAL_QUESTIONS (ARRAY_LEN(questions) - 1)
#define LOGIN_QUESTION 1 /* whose answer has the hash */
#define HASH_MIN 13 /* bytes; a shorter value, such as "*", proves nothing */

struct search {
	const struct node *node;
	struct slice name;
	struct buf other_name;
	login_name_done *done;
	void *owner;
	struct login_name_found *found_r; /* may be NULL */
	size_t asked;                     /* questions */
	size_t asked_max;
	bool wants_stamp;
	bool wants_inactive; /* after the other questions */
	bool is_found;       /* only the stamp is missing */
	struct external_ask ask;
};

static void ask_next(struct search *search)
{
	struct external_question *question = &search->ask.question;

	*question = search->asked < search->asked_max ? questions[search->asked]
						      : inactive_question;
	search->asked++;
	question->skips_groups = true;
	question->from_anywhere = true;
	login_external_names(search->node->settings, search->name,
			     question->names[0].match, &search->other_name,
			     question);
	external_ask(search->node, &search->ask);
}

/* An answer with an error may have the user too, as for a lock. */
static enum err read_answer(const struct search *search)
{
	const struct external_answer *answer = &search->ask.answer;
	struct slice domain = user_names_default_domain(search->node->settings);
	bool is_inactive = search->ask.question.finds_inactive;

	if (answer->is_ambiguous ||
	    (answer->count > 0 &&
	     user_names_are_alike(answer->users->name, search->name, domain)))
		return is_inactive && login_identity_shown(answer) == 0
			       ? ERR_NOTFOUND
			       : ERR_NONE;
	return answer->err == ERR_UNAVAILABLE &&
			       (is_inactive || search->asked <= USUAL_QUESTIONS)
		       ? ERR_UNAVAILABLE
		       : ERR_NOTFOUND;
}

/* It is short, so that it is of little use for guessing the password. */
static uint32_t stamp_of(const struct external_answer *answer)
{
	struct buf text = { 0 };
	uint32_t stamp;

	/* Without an id it proves no rename, and {PLAIN} may be short. */
	if (answer->password_version.len < HASH_MIN &&
	    (answer->account_id.len > 0 ||
	     !slice_has_prefix(answer->password_version, SLICE_LIT("{"))))
		return 0;
	buf_add_slice(&text, answer->account_id);
	buf_add_slice(&text, answer->password_version);
	stamp = (uint32_t)(external_identity(buf_slice(&text)) >> 1);
	secret_fini(&text);
	return stamp;
}

static void copy_user(const struct external_answer *answer,
		      struct login_name_found *found_r)
{
	const struct external_user *user = answer->users;

	MUST(user->name.len <= sizeof(found_r->name));
	memcpy(found_r->name, user->name.data, user->name.len);
	found_r->user.name = slice_of(found_r->name, user->name.len);
	found_r->user.identity = user->identity;
	found_r->user.is_in_ldap = user->is_in_ldap;
	found_r->user.is_shared = user->is_shared;
	found_r->has_unique_id =
		user->is_in_ldap || account_id_is_uuid(answer->account_id);
	found_r->stamp = found_r->has_unique_id ? 0 : stamp_of(answer);
}

static bool lacks_stamp(const struct search *search)
{
	const struct login_name_found *found = search->found_r;

	return search->wants_stamp && search->asked <= LOGIN_QUESTION &&
	       !found->has_unique_id;
}

/* A user who cannot log in to IMAP has none. */
static enum err take_stamp(const struct search *search, enum err err)
{
	const struct external_answer *answer = &search->ask.answer;

	if (!err &&
	    login_identity_shown(answer) == search->found_r->user.identity)
		search->found_r->stamp = stamp_of(answer);
	return external_is_outage(answer) ? ERR_UNAVAILABLE : ERR_NONE;
}

static void answered(struct task *task)
{
	struct search *search = container_of(task, struct search, ask.task);
	const struct external_answer *answer = &search->ask.answer;
	enum err err = read_answer(search);

	if (search->is_found) {
		err = take_stamp(search, err);
	} else if (!err && search->found_r && answer->count == 1) {
		copy_user(answer, search->found_r);
		search->found_r->user.is_inactive =
			search->ask.question.finds_inactive;
		search->is_found = true;
	}
	if ((err == ERR_NOTFOUND &&
	     search->asked < search->asked_max + search->wants_inactive) ||
	    (search->is_found && lacks_stamp(search))) {
		ask_next(search);
		return;
	}
	search->done(search->owner, err);
	arena_fini(&search->ask.answer.arena);
	buf_fini(&search->other_name);
	mem_free(search);
}

static void start(const struct node *node, struct executor *home,
		  struct slice name, size_t asked_max, bool wants_stamp,
		  struct login_name_found *found_r, login_name_done *done,
		  void *owner)
{
	struct search *search = mem_zalloc(1, sizeof(*search));
	struct buf account = { 0 };

	search->node = node;
	search->name = name;
	search->asked_max = asked_max;
	search->wants_stamp = wants_stamp;
	search->wants_inactive = node->settings->sources.sql.identity_query &&
				 (wants_stamp || asked_max > USUAL_QUESTIONS);
	search->done = done;
	search->owner = owner;
	search->found_r = found_r;
	search->ask.home = home;
	search->ask.done = answered;
	if (external_account_name(name, &account)) {
		ask_next(search);
	} else {
		search->asked = asked_max;
		search->wants_inactive = false;
		task_post(search->ask.home, &search->ask.task, answered);
	}
	buf_fini(&account);
}

void login_name_find(const struct node *node, struct slice name,
		     login_name_done *done, void *owner)
{
	start(node, io_loop_executor(node->main), name, USUAL_QUESTIONS, false,
	      NULL, done, owner);
}

static void resume(void *flow, enum err err)
{
	flow_resume(flow, err);
}

static struct flow_next await(struct flow *flow, struct slice name,
			      size_t asked_max, bool wants_stamp,
			      struct login_name_found *found_r, unsigned next)
{
	*found_r = (struct login_name_found){ .stamp = 0 };
	start(flow->node, flow->home, name, asked_max, wants_stamp, found_r,
	      resume, flow);
	return flow_wait(next);
}

struct flow_next login_name_await(struct flow *flow, struct slice name,
				  struct login_name_found *found_r,
				  unsigned next)
{
	return await(flow, name, USUAL_QUESTIONS, false, found_r, next);
}

struct flow_next login_name_await_any(struct flow *flow, struct slice name,
				      struct login_name_found *found_r,
				      unsigned next)
{
	return await(flow, name, ARRAY_LEN(questions), false, found_r, next);
}

struct flow_next login_name_await_stamp(struct flow *flow, struct slice name,
					bool any,
					struct login_name_found *found_r,
					unsigned next)
{
	return await(flow, name, any ? ARRAY_LEN(questions) : USUAL_QUESTIONS,
		     true, found_r, next);
}
