/*
 * murderctl import: mail in files goes into a mailbox and the folders below it.
 * import_plan.h has the stages.
 *
 * Failures: what cannot be imported is named, the rest goes on, and the exit
 * status is 1. An import that ends early can simply be run again.
 */
#include "base/mem.h"
#include "base/text/unicode.h"
#include "cmd/ctl_command.h"
#include "cmd/import/import_plan.h"
#include "cmd/import/import_uidls.h"

static bool is_text(const char *name)
{
	return !name || utf8_valid(slice_str(name)) ||
	       tell("the name of the user or mailbox is not UTF-8");
}

/* False: the paths were diverted, with the result *status_r. */
static bool make_plan(struct plan *plan, char *const *paths, int count,
		      enum ctl_status *status_r)
{
	const struct ctl_import_options *options = plan->options;
	struct source_file **roots = mem_zalloc((size_t)count, sizeof(*roots));
	bool mail;

	for (int i = 0; i < count; i++)
		roots[i] = source_scan(&plan->source, paths[i]);
	mail = !options->divert ||
	       !options->divert(plan->ctl, options->line, &plan->source, roots,
				status_r);
	for (int i = 0; mail && i < count; i++)
		import_walk(plan, roots[i]);
	for (int i = 0; mail && i < count; i++)
		import_cyrus_subscriptions(plan, roots[i]);
	import_drop_links(plan);
	mem_free(roots);
	return mail;
}

/* Refuses a wrong user or mailbox before a large archive is unpacked. */
static enum ctl_status check_target(struct ctl *ctl, const char *mailbox,
				    const struct ctl_import_options *options,
				    uint64_t *user_id_r)
{
	json_t *args = import_target_args(mailbox, options);
	enum ctl_status status;
	json_t *result;

	json_object_set_new(args, "dry", json_string("check"));
	status = ctl_call(ctl, "import.folder", args, &result);
	*user_id_r = ctl_number(result, "owner_id");
	json_decref(result);
	return status;
}

enum ctl_status ctl_import(struct ctl *ctl, const char *mailbox,
			   const struct ctl_import_options *options,
			   char *const *paths, int count)
{
	enum ctl_status status;
	uint64_t user_id;
	struct plan plan;

	if (mailbox && options->folder)
		return ctl_misuse("--folder needs --user");
	if (!is_text(mailbox) || !is_text(options->user) ||
	    !is_text(options->folder) || !import_uidls_check(options))
		return CTL_USAGE;
	status = check_target(ctl, mailbox, options, &user_id);
	if (status != CTL_DONE)
		return status;
	plan_init(&plan, ctl, mailbox, options);
	plan.user_id = user_id;
	if (!make_plan(&plan, paths, count, &status)) {
		plan_fini(&plan);
		return status;
	}
	PLAN_FOREACH (&plan, folder) {
		if (folder->wanted && status == CTL_DONE)
			status = import_send(&plan, folder);
		plan.failed |= folder->wanted && folder->refusal;
		if (folder->wanted && folder->lost_keywords > 0)
			ctl_shortfall(ctl, "some keywords were left out");
	}
	ctl_end_progress(ctl);
	if (status == CTL_DONE)
		import_uidls(&plan);
	if (status == CTL_DONE && plan.failed)
		ctl_shortfall(ctl, "not everything was imported");
	if (status == CTL_DONE || !ctl->json)
		import_report(&plan);
	if (status != CTL_DONE)
		(void)tell("the import is incomplete; run it again to add what "
			   "is missing");
	plan_fini(&plan);
	return status;
}

enum ctl_status ctl_import_mail(struct ctl *ctl,
				const struct ctl_invocation *line,
				ctl_import_divert *divert)
{
	struct ctl_import_options options = {
		.divert = line->options[OPT_USER] ? divert : NULL,
		.line = line,
		.no_folders = line->options[OPT_NO_FOLDERS] != NULL,
		.dry_run = line->options[OPT_DRY_RUN] != NULL,
		.reuse_uidvalidity = line->options[OPT_IMPORT_REUSE] != NULL,
		.user = line->options[OPT_USER],
		.folder = line->options[OPT_FOLDER],
		.owner = line->options[OPT_OWNER],
		.uidl_format = line->options[OPT_UIDL_FORMAT],
	};

	if (!ctl_format_parse(line->options[OPT_FORMAT], &options.format))
		return CTL_USAGE;
	if (options.user)
		return ctl_import(ctl, NULL, &options, line->args, line->count);
	return ctl_import(ctl, line->args[0], &options, line->args + 1,
			  line->count - 1);
}
