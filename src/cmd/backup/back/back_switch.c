/*
 * The last pass (docs/design/way-back.md):
 *
 *   probe the backend -> close -> copy until nothing changes -> open
 *
 * An account that fails between close and open is served here again.
 */
#include <inttypes.h>
#include <signal.h>

#include "base/fault.h"
#include "base/mem.h"
#include "base/random.h"
#include "cmd/backup/back/back.h"

#define LAST_PASSES_MAX 6
#define FAILURES_IN_A_ROW_MAX 10 /* then the backend is taken to be wrong */
#define PROBE_USERS_MAX 5        /* who are tried for the public folders */

static const char *backend_of(const struct back *back)
{
	return back->line->options[OPT_SWITCH];
}

bool back_may_switch(struct back *back)
{
	return !request(back->ctl, "migrate.probe",
			FIELDS("backend", backend_of(back)), NULL);
}

/* ---- the probe: does the backend serve the directory that was written? ----
 */

static bool may_see(const struct back_account *user,
		    const struct back_account *public)
{
	const char *at = user->user ? strrchr(user->user, '@') : NULL;

	return user->user && user->place != BACK_NO_MAIL &&
	       (!*public->domain || (at && !strcmp(at + 1, public->domain)));
}

/* NULL: the request has failed. */
static json_t *ask_backend(struct back_pass *pass, const char *folder)
{
	struct back *back = pass->back;
	json_t *result = NULL;
	unsigned tries = 0;

	for (size_t i = 0; i < back->count && tries < PROBE_USERS_MAX; i++) {
		const struct back_account *user = pass->account->user
							  ? pass->account
							  : &back->accounts[i];

		if (user != pass->account && !may_see(user, pass->account))
			continue;
		json_decref(result);
		if (request(back->ctl, "migrate.probe",
			    FIELDS("name", user->user, "backend",
				   backend_of(back), "folder", folder),
			    &result))
			return NULL;
		tries++;
		if (user == pass->account || field_number(result, "listed") > 0)
			break;
	}
	return result ? result
		      : FIELDS("refused", (bool)true, "why",
			       "no user can see these folders");
}

static bool judge(const struct back_pass *pass, const json_t *result)
{
	const char *backend = backend_of(pass->back);
	const char *label = pass->account->label;
	const char *why = field_string(result, "why");
	bool is_refused = field_flag(result, "refused");

	if (is_refused && pass->back->line->options[OPT_ACCEPT_UNCHECKED])
		return true;
	if (*why)
		return tell("%s: cannot check what the backend %s serves: %s%s",
			    label, backend, why,
			    is_refused ? "; see --accept-unchecked" : "");
	if (field_number(result, "listed") == 0)
		return tell("%s: the backend %s does not serve %s; correct its "
			    "mail location, or the options of this command",
			    label, backend, pass->maildir.path);
	if (field_number(result, "listed") > 1 &&
	    !pass->back->line->options[OPT_ACCEPT_WIDER])
		return tell("%s: the backend %s ignores their ACLs; enable its "
			    "plugin acl, or use --accept-wider-rights",
			    label, backend);
	return !pass->account->user || field_flag(result, "subscribed") ||
	       tell("%s: the backend %s keeps UIDs and subscriptions outside "
		    "%s; remove CONTROL from its mail location",
		    label, backend, pass->maildir.path);
}

/* The next pass removes what an interruption leaves of such a folder. */
static bool add_folder(struct back_pass *pass, const char *directory,
		       const char *acl)
{
	json_t *state = back_folder_new_state(pass, 0);
	bool good = back_folder_store(pass, directory, state) &&
		    back_folder_put(pass, directory, "dovecot-acl",
				    slice_str(acl), NULL);

	json_decref(state);
	return good;
}

/* A user subscribes to it. A public one has a sibling that its ACL hides. */
static bool add_probe(struct back_pass *pass, const char *directory,
		      const char *hidden, struct slice subscriptions)
{
	struct buf text = { 0 };
	bool good = export_dir_remove(&pass->maildir, "dovecot-acl-list");

	if (!pass->account->user)
		return good && add_folder(pass, directory, "anyone l\n") &&
		       add_folder(pass, hidden, "anyone\n");
	buf_add_slice(&text, subscriptions);
	buf_printf(&text, "%s\n", directory + 1);
	good = good && add_folder(pass, directory, "") &&
	       export_dir_put(&pass->maildir, "subscriptions", buf_slice(&text),
			      NULL);
	buf_fini(&text);
	return good;
}

/*
 * The backend must list a new folder with a random name. That LIST also makes
 * Dovecot record the owner's shares in its acl_shared_dict.
 */
static bool probe(struct back *back, struct back_account *account)
{
	struct buf subscriptions = { 0 };
	json_t *result = NULL;
	struct back_pass pass;
	const char *directory;
	const char *hidden;
	bool good =
		back_pass_load(&pass, back, account) &&
		back_enter_home(&pass, EXPORT_CREATE) &&
		export_dir_read(&pass.maildir, "subscriptions", &subscriptions);

	directory = arena_printf(&pass.arena, ".murder-probe-%" PRIx64,
				 random_u64(random_secure()));
	hidden = arena_printf(&pass.arena, ".hidden-%s", directory + 1);
	if (good) {
		if (add_probe(&pass, directory, hidden,
			      buf_slice(&subscriptions)))
			result = ask_backend(&pass, directory + 1);
		good = back_folder_remove(&pass, directory) &&
		       back_folder_remove(&pass, hidden) &&
		       export_dir_put(&pass.maildir, "subscriptions",
				      buf_slice(&subscriptions), NULL) &&
		       result && judge(&pass, result);
	}
	account->acl_changed = false;
	json_decref(result);
	buf_fini(&subscriptions);
	back_pass_fini(&pass);
	return good;
}

/* ---- closing and opening ---- */

static bool request_for_trees(struct back *back,
			      const struct back_account *account,
			      const char *command)
{
	const json_t *top;

	FIELD_EACH (account->tops, top)
		if (request(back->ctl, command,
			    FIELDS("name", json_string_value(top), "backend",
				   backend_of(back)),
			    NULL))
			return false;
	return true;
}

static bool mark_served(struct back *back, struct back_account *account,
			struct slice text)
{
	struct back_pass pass = { .back = back, .account = account };
	bool good = back_enter_home(&pass, EXPORT_CREATE) &&
		    export_dir_put(&pass.maildir, BACK_SERVED, text, NULL) &&
		    export_sync(pass.maildir.path);

	back_pass_fini(&pass);
	return good;
}

static bool copy_rest(struct back *back, struct back_account *account)
{
	size_t losses = json_object_size(back->losses);

	for (int passes = 0; passes < LAST_PASSES_MAX; passes++) {
		/* A folder may have been created since the last freeze. */
		if (passes > 1 &&
		    !request_for_trees(back, account, "migrate.close"))
			return false;
		if (!back_copy(back, account))
			return false;
		if (account->place != BACK_CLOSED)
			return tell("%s was changed by another command",
				    account->label);
		if (json_object_size(back->losses) > losses &&
		    !back->line->options[OPT_ACCEPT_LOSS])
			return tell("%s is not switched; see --accept-loss",
				    account->label);
		if (account->is_final)
			return !account->acl_changed || probe(back, account);
	}
	return tell("%s keeps changing, here or in Dovecot's files",
		    account->label);
}

/* Only if the backend has not served it. */
static void serve_here(struct back *back, struct back_account *account)
{
	struct back_pass pass;
	bool is_closed = back_pass_load(&pass, back, account) &&
			 account->place == BACK_CLOSED;

	back_pass_fini(&pass);
	account->has_failed = true;
	if (!is_closed || !mark_served(back, account, SLICE_NONE))
		return;
	if (account->user
		    ? !request(back->ctl, "user.set",
			       FIELDS("name", account->user, "local", "yes"),
			       NULL)
		    : request_for_trees(back, account, "migrate.reopen"))
		account->place = BACK_HERE;
}

/* All are closed before any is opened, as Dovecot's users share folders. */
static void hand_over(struct back *back, struct back_account **batch,
		      size_t count)
{
	for (size_t i = 0; i < count; i++) {
		batch[i]->place = BACK_CLOSED;
		if (!request_for_trees(back, batch[i], "migrate.close"))
			serve_here(back, batch[i]);
	}
	CRASH_POINT("way_back_closed");
	for (size_t i = 0; i < count; i++)
		if (!batch[i]->has_failed &&
		    (!copy_rest(back, batch[i]) ||
		     !mark_served(back, batch[i], SLICE_LIT("\n"))))
			serve_here(back, batch[i]);
	for (size_t i = 0; i < count; i++) {
		if (batch[i]->has_failed)
			continue;
		batch[i]->has_failed =
			!request_for_trees(back, batch[i], "migrate.open");
		if (!batch[i]->has_failed) {
			batch[i]->place = BACK_AWAY;
			back->switched++;
		}
	}
}

/* Ctrl-C takes effect once these users are served again. */
static void hand_over_whole(struct back *back, struct back_account **batch,
			    size_t count)
{
	sigset_t signals;
	sigset_t before;

	sigemptyset(&signals);
	sigaddset(&signals, SIGINT);
	sigaddset(&signals, SIGTERM);
	sigaddset(&signals, SIGHUP);
	sigaddset(&signals, SIGPIPE);
	(void)sigprocmask(SIG_BLOCK, &signals, &before);
	hand_over(back, batch, count);
	(void)sigprocmask(SIG_SETMASK, &before, NULL);
}

/* ---- all accounts ---- */

static bool is_due(const struct back_account *account)
{
	return !account->has_failed &&
	       (account->place == BACK_HERE || account->place == BACK_CLOSED);
}

/* A pass right before the account is closed leaves little for the last one. */
static bool prepare(struct back *back, size_t number, unsigned *failures)
{
	struct back_account *account = &back->accounts[number];
	size_t losses = json_object_size(back->losses);

	ctl_draw_progress(back->ctl, back->switched, back->count,
			  account->label);
	account->has_failed = !back_copy(back, account) ||
			      (json_object_size(back->losses) > losses &&
			       !back->line->options[OPT_ACCEPT_LOSS]) ||
			      (is_due(account) && !probe(back, account));
	*failures = account->has_failed ? *failures + 1 : 0;
	return is_due(account);
}

void back_switch(struct back *back)
{
	struct back_account **batch =
		mem_zalloc(back->count + 1, sizeof(struct back_account *));
	unsigned failures = 0;
	bool all_ready = true;
	size_t count = 0;

	for (size_t i = 0; i < back->count; i++) {
		struct back_account *account = &back->accounts[i];

		if (!is_due(account) || failures >= FAILURES_IN_A_ROW_MAX ||
		    (!account->is_shared && account->place != BACK_CLOSED))
			continue;
		if (prepare(back, i, &failures))
			batch[count++] = account;
		all_ready &= !account->has_failed;
	}
	/* Their readers on Dovecot could change folders that are still here. */
	if (all_ready && count > 0)
		hand_over_whole(back, batch, count);
	for (size_t i = 0; i < count; i++)
		all_ready &= !batch[i]->has_failed;
	for (size_t i = 0; all_ready && i < back->count; i++) {
		batch[0] = &back->accounts[i];
		if (failures < FAILURES_IN_A_ROW_MAX && is_due(batch[0]) &&
		    prepare(back, i, &failures))
			hand_over_whole(back, batch, 1);
	}
	mem_free(batch);
}
