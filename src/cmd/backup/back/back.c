/*
 * `murderctl migrate back`: lists the accounts, copies each, perhaps switches
 * them, and reports.
 */
#include "cmd/backup/back/back.h"

#include "base/mem.h"
#include "cmd/ctl_printable.h"

/* ---- the accounts ---- */

static struct back_account *add_account(struct back *back)
{
	size_t count = back->count;

	if ((count & (count - 1)) == 0)
		back->accounts = mem_realloc(back->accounts,
					     (count ? 2 * count : 1) *
						     sizeof(*back->accounts));
	back->accounts[count] = (struct back_account){ .tops = json_array() };
	return &back->accounts[back->count++];
}

static struct back_account *find_public(struct back *back, struct slice domain)
{
	struct back_account *account;

	for (size_t i = back->count; i > 0 && !back->accounts[i - 1].user; i--)
		if (slice_eq(slice_str(back->accounts[i - 1].domain), domain))
			return &back->accounts[i - 1];
	account = add_account(back);
	account->domain = arena_printf(&back->arena, "%.*s", SLICE_FMT(domain));
	account->label =
		arena_printf(&back->arena, "public folders%s%s",
			     domain.len > 0 ? " of " : "", account->domain);
	return account;
}

/* `seen` has the names of the trees so far. */
static void add_tree(struct back *back, const json_t *tree, json_t *seen)
{
	const char *top = field_string(tree, "name");
	const char *user = field_string(tree, "user");
	const char *bang = strchr(top, '!');
	struct back_account *account;

	if (json_object_get(seen, top))
		return;
	field_set(seen, top, json_true());
	if (*user) {
		account = add_account(back);
		account->user = arena_printf(&back->arena, "%s", user);
		account->label = account->user;
	} else {
		account = find_public(
			back, slice_of(top, bang ? (size_t)(bang - top) : 0));
	}
	field_append(account->tops, top);
}

/* Takes over `args`, and follows the pages from there. */
static bool read_pages(struct back *back, json_t *args, json_t *seen)
{
	while (args) {
		bool is_cluster = field_is(args, "part", "cluster");
		const json_t *tree;
		json_t *page;

		if (request_document(back->ctl, "backup.directory", args,
				     &page))
			return false;
		if (is_cluster)
			back_list_cluster(back,
					  json_object_get(page, "records"));
		FIELD_EACH (json_object_get(page, "trees"), tree)
			add_tree(back, tree, seen);
		args = json_object_get(page, "next");
		args = json_is_object(args) ? json_incref(args) : NULL;
		json_decref(page);
		ctl_draw_progress(back->ctl, 0, 0, "listing the users");
	}
	return true;
}

static void forget_accounts(struct back *back)
{
	for (size_t i = 0; i < back->count; i++)
		json_decref(back->accounts[i].tops);
	mem_free(back->accounts);
	back->accounts = NULL;
	back->count = 0;
}

static bool list_accounts(struct back *back)
{
	const struct ctl_invocation *line = back->line;
	json_t *seen = json_object();
	bool good = true;

	forget_accounts(back);
	for (int i = 1; good && i < line->count; i++)
		good = read_pages(back,
				  FIELDS("part", "user", "user", line->args[i]),
				  seen);
	if (line->count == 1) {
		good = read_pages(back, FIELDS("part", "cluster"), seen);
		(void)find_public(back, SLICE_LIT(""));
	}
	json_decref(seen);
	return good && back_assign_homes(back);
}

/* ---- passes ---- */

static size_t count_failed(const struct back *back)
{
	size_t count = 0;

	for (size_t i = 0; i < back->count; i++)
		count += back->accounts[i].has_failed;
	return count;
}

static size_t count_at(const struct back *back, enum back_place place,
		       bool only_users)
{
	size_t count = 0;

	for (size_t i = 0; i < back->count; i++)
		count += back->accounts[i].place == place &&
			 (back->accounts[i].user || !only_users);
	return count;
}

static bool is_connected(struct back *back)
{
	return !request(back->ctl, "backup.info", json_object(), NULL);
}

static bool copy_all(struct back *back)
{
	for (size_t i = 0; i < back->count; i++) {
		struct back_account *account = &back->accounts[i];

		back->progress.step = i;
		back->progress.steps = back->count;
		progress_add(&back->progress, 0, account->label);
		if (back_copy(back, account))
			continue;
		account->has_failed =
			!tell("%s is not copied completely", account->label);
		if (!is_connected(back))
			return false;
	}
	return count_failed(back) == 0 &&
	       (back->line->count > 1 || back_check_old_homes(back));
}

static bool has_open_losses(const struct back *back)
{
	return json_object_size(back->losses) > 0 &&
	       !back->line->options[OPT_ACCEPT_LOSS];
}

/* The new list shows accounts and folders that were created meanwhile. */
static bool switch_all(struct back *back)
{
	back_switch(back);
	if (count_failed(back) > 0 || !list_accounts(back) || !copy_all(back))
		return false;
	return count_at(back, BACK_HERE, false) == 0 ||
	       tell("new accounts or public folders have appeared; run the "
		    "command again");
}

/* ---- the report ---- */

static const char copied[] =
	"{each set_up}set up in Dovecot: {value}\n{end}"
	"copied {#messages|message|messages}; "
	"{#here|user is|users are} here, {#away|is|are} on a backend\n"
	"{if switched}switched {#switched|account|accounts} to "
	"{backend}\n{end}";

static void report(const struct back *back)
{
	json_t *losses = json_array();
	json_t *set_up = json_array();
	json_t *failed = json_array();
	json_t *result;

	FIELD_EACH_KEY (back->losses, it)
		json_array_append(losses, json_object_iter_value(it));
	FIELD_EACH_KEY (back->set_up, it)
		field_append(set_up, json_object_iter_key(it));
	for (size_t i = 0; i < back->count; i++)
		if (back->accounts[i].has_failed)
			field_append(failed, back->accounts[i].label);
	result = FIELDS("messages", back->progress.done, "here",
			count_at(back, BACK_HERE, true), "away",
			count_at(back, BACK_AWAY, true), "closed",
			count_at(back, BACK_CLOSED, false), "switched",
			back->switched, "backend",
			back->line->options[OPT_SWITCH], "failed", failed,
			"not_carried", losses, "set_up", set_up);
	ctl_end_progress(back->ctl);
	ctl_show_result(back->ctl, result, copied);
	json_decref(result);
	(void)fflush(stdout);
}

static void note_shortfall(const struct back *back, bool is_complete)
{
	for (size_t i = 0; i < back->count; i++)
		if (back->accounts[i].place == BACK_CLOSED)
			is_complete = tell(
				"%s: a switch is unfinished, so neither side "
				"serves this account; repeat it with --switch",
				back->accounts[i].label);
	if (has_open_losses(back))
		ctl_shortfall(back->ctl,
			      "not everything can be carried%s; deal with what "
			      "is listed, and then use --accept-loss",
			      back->line->options[OPT_SWITCH] && !back->switched
				      ? ", so no user was switched"
				      : "");
	else if (!is_complete)
		ctl_shortfall(back->ctl,
			      "the %s is incomplete; fix what is reported, and "
			      "run the "
			      "command again",
			      back->line->options[OPT_SWITCH] ? "switch"
							      : "copy");
}

static bool run(struct back *back)
{
	bool switches = back->line->options[OPT_SWITCH] != NULL;
	json_t *info;
	bool good;

	if (request(back->ctl, "backup.info", json_object(), &info))
		return false;
	back->cluster =
		arena_printf(&back->arena, "%s", field_string(info, "cluster"));
	json_decref(info);
	if ((switches && !back_may_switch(back)) || !list_accounts(back))
		return false;
	good = copy_all(back);
	if (good && switches && !has_open_losses(back))
		good = switch_all(back);
	note_shortfall(back, good);
	report(back);
	return true;
}

enum ctl_status ctl_run_migrate_back(struct ctl *ctl,
				     const struct ctl_invocation *line)
{
	struct back back = { .ctl = ctl,
			     .line = line,
			     .progress.ctl = ctl,
			     .losses = json_object(),
			     .set_up = json_object() };
	enum ctl_status status = back_open_target(&back);

	if (status == CTL_DONE && !run(&back))
		status = CTL_NOT_DONE;
	forget_accounts(&back);
	export_dir_close(&back.top);
	json_decref(back.losses);
	json_decref(back.set_up);
	arena_fini(&back.arena);
	return status;
}
