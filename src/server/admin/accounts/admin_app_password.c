/*
 * app-password add, list and remove.
 */
#include "base/mem.h"
#include "base/panic.h"
#include "io/net/network.h"
#include "server/admin/accounts/admin_profile.h"
#include "server/admin/accounts/admin_user_name.h"
#include "server/admin/admin_preview.h"
#include "server/accounts/login/login_external.h"
#include "server/accounts/login/login_profile.h"

struct job {
	struct directory_profile_edit edit;
	bool is_local;
	bool has_source; /* an outside source checks the user's password */
	struct admin_call *call;
	struct external_ask ask;
	struct buf other_name;
	struct buf secret;
	json_t *list;
};

static void job_fini(struct admin_call *call)
{
	struct job *job = call->state;

	secret_fini(&job->secret);
	arena_fini(&job->ask.answer.arena);
	buf_fini(&job->other_name);
	json_decref(job->list);
	mem_free(job);
}

/* NULL: the call has failed. */
static struct job *job_load(struct admin_call *call)
{
	struct job *job = mem_zalloc(1, sizeof(*job));
	struct directory_profile_edit *edit = &job->edit;
	struct directory_backend backend;
	struct directory_user user;
	struct credential row;
	struct store_txn *txn;

	call->state = job;
	call->fini = job_fini;
	edit->owner.name = admin_text_or_none(call, "name");
	edit->credential.name = admin_text_or_none(call, "label");
	/* The account page must not outrun a reset of the user's password. */
	edit->session = (uint64_t)json_integer_value(
		json_object_get(call->args, "page_session"));
	if (!admin_read(call, 0, &txn))
		return NULL;
	if (directory_user_find(txn, edit->owner.name, &user)) {
		edit->owner.id = user.id;
		job->has_source =
			login_settings_are_external(call->node->settings) &&
			!login_has_password(call->node, txn, &user);
	}
	job->is_local = directory_user_home(txn, edit->owner.name, &backend) ==
			DIRECTORY_HOME_LOCAL;
	job->list = admin_app_passwords_json(txn, edit->owner.id);
	if (credential_find_name(txn, edit->owner.id, edit->credential.name,
				 &row))
		edit->id = credential_id(&row.hash);
	return admin_read_end(call, &txn) ? job : NULL;
}

static const char *explain_refusal(enum err err)
{
	_Static_assert(APP_PASSWORDS_MAX == 50, "the text names the limit");

	if (err == ERR_LIMIT)
		return "a user has at most 50; remove one first";
	if (err == ERR_NONEXISTENT_PARENT)
		return "the user was just removed or renamed";
	return err == ERR_EXISTS ? "the user already has one with this label"
				 : NULL;
}

static void report(struct admin_call *call)
{
	const struct job *job = call->state;
	const struct credential *added = &job->edit.credential;

	if (job->edit.action != PROFILE_ADD) {
		admin_ok(call, NULL);
		return;
	}
	admin_ok(call,
		 json_pack("{s:o, s:o, s:o}", "label",
			   admin_string(added->name), "protocols",
			   admin_protocols_json(added->protocols), "password",
			   admin_string(buf_slice(&job->secret))));
}

static void propose(struct admin_call *call, enum profile_action action)
{
	struct job *job = call->state;

	job->edit.action = action;
	call->explain = explain_refusal;
	admin_propose(
		call, 0, DIRECTORY_PROFILE_EDIT,
		directory_profile_edit_encode(&job->edit, admin_body(call)),
		"application password", report);
}

static void source_answered(struct task *task)
{
	struct job *job = container_of(task, struct job, ask.task);
	const struct external_answer *answer = &job->ask.answer;

	if (answer->err == ERR_UNAVAILABLE) {
		admin_fail(job->call, ERR_UNAVAILABLE,
			   "cannot look the user up in the account source; see "
			   "`murderctl status`");
		return;
	}
	job->edit.credential.stamp = login_credential_stamp(
		login_source_state(answer, false), buf_slice(&job->secret));
	if (job->edit.credential.stamp != 0)
		propose(job->call, PROFILE_ADD);
	else if (answer->err)
		admin_fail(job->call, ERR_INVALID,
			   "the account source does not let this user log in");
	else
		admin_fail(job->call, ERR_INVALID,
			   "the account source shows neither an id nor a "
			   "password hash for this user, and application "
			   "passwords need one of them");
}

/* As for a login on the loopback, with the first of the protocols. */
static void ask_source(struct admin_call *call)
{
	struct job *job = call->state;
	struct external_question *question = &job->ask.question;
	unsigned protocols = job->edit.credential.protocols;

	job->call = call;
	job->ask.home = io_loop_executor(call->node->main);
	job->ask.done = source_answered;
	*question = (struct external_question){
		.origin.service = protocols == PROTOCOL_DAV
					  ? "imap"
					  : protocol_name(protocols),
		.origin.secured = "secured",
		.skips_groups = true,
		.wants_identity = true,
		.enabled_at_s = job->edit.credential.created_s,
	};
	MUST(io_addr_parse(SLICE_LIT("127.0.0.1"), &question->origin.addr));
	question->origin.real_addr = question->origin.addr;
	login_external_names(call->node->settings, job->edit.owner.name,
			     EXTERNAL_NAME, &job->other_name, question);
	external_ask(call->node, &job->ask);
}

static void add(struct admin_call *call)
{
	struct job *job = job_load(call);
	struct directory_profile_edit *edit;

	if (!job || !admin_protocols(call, PROTOCOLS_OF_APPS, &job->edit))
		return;
	edit = &job->edit;
	edit->credential.protocols =
		(uint8_t)((edit->enable ? edit->enable : PROTOCOLS_OF_APPS) &
			  ~edit->disable);
	login_make_credential(call->node, &edit->credential, &job->secret);
	if (edit->credential.name.len == 0)
		admin_fail(call, ERR_INVALID,
			   "the label is empty; name the device or program");
	else if (edit->credential.protocols == 0)
		admin_fail(call, ERR_INVALID, "protocols: give at least one");
	else if (edit->id != 0)
		admin_fail(call, ERR_EXISTS,
			   "the account already has one named \"%.*s\"",
			   SLICE_FMT(edit->credential.name));
	else if (!job->is_local)
		admin_fail(call, ERR_CANNOT,
			   "a foreign backend checks the passwords of user "
			   "\"%.*s\"; migrate the user first",
			   SLICE_FMT(edit->owner.name));
	else if (job->has_source)
		ask_source(call);
	else
		propose(call, PROFILE_ADD);
}

void admin_app_password_add(struct admin_call *call)
{
	if (admin_all_know(call, DIRECTORY_PROFILE_EDIT) &&
	    admin_printable(call, "label", "the label", CREDENTIAL_NAME_MAX))
		admin_user_name_find(call, add);
}

static void describe_removal(struct admin_call *call, bool all)
{
	const struct job *job = call->state;
	size_t count = json_array_size(job->list);

	if (!all) {
		admin_would(call, ADMIN_FINAL,
			    "revoke the application password \"%.*s\" of %.*s",
			    SLICE_FMT(job->edit.credential.name),
			    SLICE_FMT(job->edit.owner.name));
		return;
	}
	admin_would(call, count > 0 ? ADMIN_FINAL : ADMIN_REVERSIBLE,
		    "revoke %zu application password%s of %.*s", count,
		    count == 1 ? "" : "s", SLICE_FMT(job->edit.owner.name));
	for (size_t i = 0; i < count; i++)
		(void)admin_preview_object(
			call,
			slice_str(json_string_value(json_object_get(
				json_array_get(job->list, i), "label"))),
			NULL);
}

static void remove_named(struct admin_call *call)
{
	struct slice label = admin_text_or_none(call, "label");
	bool all = slice_eq(admin_text_or_none(call, "all"), SLICE_LIT("yes"));
	const struct job *job = job_load(call);

	if (!job)
		return;
	describe_removal(call, all);
	if (all == (label.data != NULL))
		admin_fail(call, ERR_INVALID, "give either a label or --all");
	else if (!all && job->edit.id == 0)
		admin_fail(call, ERR_NOTFOUND,
			   "user \"%.*s\" has no application password \"%.*s\"",
			   SLICE_FMT(job->edit.owner.name), SLICE_FMT(label));
	else
		propose(call, all ? PROFILE_REVOKE_ALL : PROFILE_REVOKE);
}

void admin_app_password_remove(struct admin_call *call)
{
	if (admin_all_know(call, DIRECTORY_PROFILE_EDIT))
		admin_user_name_find(call, remove_named);
}

static void list(struct admin_call *call)
{
	const struct job *job = job_load(call);

	if (job)
		admin_ok(call, json_pack("{s:O}", "app_passwords", job->list));
}

void admin_app_password_list(struct admin_call *call)
{
	admin_user_name_find(call, list);
}
