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
	struct buf secret;
};

static void job_fini(struct admin_call *call)
{
	struct job *job = call->state;

	secret_fini(&job->secret);
	arena_fini(&job->ask.answer.arena);
}

/* For call->user, in call->txn. */
static struct job *job_load(struct admin_call *call)
{
	struct job *job = admin_new_state(call, sizeof(*job), job_fini);
	struct directory_profile_edit *edit = &job->edit;
	struct directory_backend backend;
	struct credential row;

	edit->owner.name = call->user.name;
	edit->owner.id = call->user.id;
	edit->credential.name = admin_text_or_none(call, "label");
	/* The account page must not outrun a reset of the user's password. */
	edit->session = field_number(call->args, "page_session");
	job->has_source =
		login_settings_are_external(call->node->settings) &&
		!login_has_password(call->node, call->txn, &call->user);
	job->is_local = directory_user_home(call->txn, edit->owner.name,
					    &backend) == DIRECTORY_HOME_LOCAL;
	if (credential_find_name(call->txn, edit->owner.id,
				 edit->credential.name, &row))
		edit->id = credential_id(&row.hash);
	return job;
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
	admin_ok(call, FIELDS("label", added->name, "protocols",
			      admin_protocols_json(added->protocols),
			      "password", buf_slice(&job->secret)));
}

static void propose(struct admin_call *call, enum profile_action action)
{
	struct job *job = call->state;

	job->edit.action = action;
	call->explain = explain_refusal;
	ADMIN_PROPOSE(call, PROFILE_EDIT, profile_edit, &job->edit,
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
			     EXTERNAL_NAME, admin_buf(call), question);
	if (admin_read_end(call))
		external_ask(call->node, &job->ask);
}

static void add(struct admin_call *call)
{
	struct job *job = job_load(call);
	struct directory_profile_edit *edit = &job->edit;

	if (!admin_protocols(call, PROTOCOLS_OF_APPS, edit))
		return;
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
	if (admin_printable(call, "label", "the label", CREDENTIAL_NAME_MAX))
		admin_user_name_find(call, add);
}

static void describe_removal(struct admin_call *call, bool all)
{
	const struct job *job = call->state;
	json_t *list = admin_keep(
		call, admin_app_passwords_json(call->txn, call->user.id));
	size_t count = json_array_size(list);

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
			slice_str(
				field_string(json_array_get(list, i), "label")),
			NULL);
}

void admin_app_password_remove(struct admin_call *call)
{
	struct slice label = admin_text_or_none(call, "label");
	bool all = admin_is(call, "all", "yes");
	const struct job *job = job_load(call);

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

void admin_app_password_list(struct admin_call *call)
{
	admin_ok(call,
		 FIELDS("app_passwords",
			admin_app_passwords_json(call->txn, call->user.id)));
}
