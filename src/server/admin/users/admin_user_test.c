/*
 * user test: each step of looking up a name, as a login and as a recipient.
 */
#include "base/mem.h"
#include "cluster/directory/accounts/people.h"
#include "server/admin/admin_call.h"
#include "server/accounts/login/login_explain.h"
#include "server/accounts/login/login_recipient.h"
#include "server/accounts/recipient/recipient.h"

struct user_test {
	struct admin_call *call;
	struct slice name;
	struct login_explanation login;
	struct buf mail_steps;
};

static json_t *list_json(struct slice list)
{
	json_t *array = json_array();
	struct slice item;

	while (people_list_next(&list, &item))
		json_array_append_new(array, admin_string(item));
	return array;
}

/* `users` is empty if the last step names a backend or a shared folder. */
static const char *result_of(enum err err, struct slice users)
{
	if (!err)
		return users.len > 0 ? "found" : "passed_on";
	if (err == ERR_NOTFOUND)
		return "unknown";
	return err == ERR_UNAVAILABLE ? "unavailable" : "refused";
}

static json_t *login_json(const struct login_explanation *login)
{
	struct slice account =
		login->err ? SLICE_NONE : buf_slice(&login->account);

	return json_pack("{s:s, s:o, s:o, s:o}", "result",
			 result_of(login->err, account), "steps",
			 list_json(buf_slice(&login->steps)), "users",
			 list_json(account), "groups",
			 list_json(buf_slice(&login->groups)));
}

static void mail_explained(void *owner, enum err err, struct slice users)
{
	struct user_test *test = owner;
	bool failed = (err && test->login.err) || err == ERR_UNAVAILABLE ||
		      test->login.err == ERR_UNAVAILABLE;
	json_t *mail =
		json_pack("{s:s, s:o, s:o}", "result", result_of(err, users),
			  "steps", list_json(buf_slice(&test->mail_steps)),
			  "users", list_json(users));

	admin_ok(test->call, json_pack("{s:o, s:o, s:o, s:i}", "name",
				       admin_string(test->name), "login",
				       login_json(&test->login), "mail", mail,
				       "failed", (int)failed));
}

static void login_done(struct login_explanation *login)
{
	struct user_test *test = container_of(login, struct user_test, login);

	login_recipient_explain(test->call->node, test->name, &test->mail_steps,
				mail_explained, test);
}

static void begin(struct admin_call *call)
{
	struct user_test *test = call->state;
	struct store_txn *txn;
	struct slice local;
	struct slice domain;

	if (!admin_read(call, 0, &txn))
		return;
	names_split_user(test->name, &local, &domain);
	if (domain.len > 0 &&
	    !recipient_domain_exists(call->node->settings, txn, domain))
		people_list_add(&test->mail_steps,
				SLICE_LIT("cluster: the domain is not in the "
					  "MTA's table of hosted domains"));
	if (admin_read_end(call, &txn))
		login_explain(call->node, test->name, &test->login, login_done);
}

static void fini(struct admin_call *call)
{
	struct user_test *test = call->state;

	login_explanation_fini(&test->login);
	buf_fini(&test->mail_steps);
	mem_free(test);
}

void admin_user_test(struct admin_call *call)
{
	struct user_test *test = mem_zalloc(1, sizeof(*test));

	test->call = call;
	call->state = test;
	call->fini = fini;
	if (admin_text(call, "name", &test->name))
		admin_read_index(call, 0, begin);
}
