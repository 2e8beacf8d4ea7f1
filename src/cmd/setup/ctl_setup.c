/*
 * `murderctl setup`: asks, checks the result as murderd would, writes it, and
 * prints the next commands. The old file is kept, and stays in place if any
 * step fails.
 */
#include "cmd/setup/ctl_setup.h"

#include <errno.h>
#include <fcntl.h>
#include <pwd.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/mem.h"
#include "cmd/config.h"
#include "cmd/config_probe.h"
#include "cmd/setup/ctl_import_config.h"

#define SERVICE_USER "murder"
#define OLD_FILES_MAX 1000
#define HEADER                                                             \
	"# Written by `murderctl setup`. murderd.conf(5) describes every " \
	"setting;\n# `murderd --check` tests this file.\n\n"

struct setup {
	const struct ctl_invocation *line;
	const char *path;
	bool asks;
	bool json;
	const char *imports; /* the files of --import; or NULL */
	struct conversion conversion;
	struct arena arena;
	struct answers answers;
	struct buf text;
	const char *old_path; /* where the old file was kept; or NULL */
};

/* ---- checking ---- */

static void on_fault(void *arg, const char *key, const char *text)
{
	bool *ok = arg;

	(void)tell("%s: %s", key, text);
	*ok = false;
}

static void on_warning(void *arg unused_arg, const char *key, const char *text)
{
	(void)tell("warning: %s: %s", key, text);
}

/* With `probes`, also against this machine's files and addresses. */
static bool is_valid(struct slice text, bool probes)
{
	struct buf problems = { 0 };
	struct settings settings;
	struct slice rest;
	bool ok;

	settings_init(&settings);
	ok = config_string_read("", text, &settings, &problems) == ERR_NONE;
	for (rest = buf_slice(&problems); rest.len > 0;) {
		struct slice problem = slice_cut(&rest, '\n');

		(void)slice_cut(&problem, ' '); /* the line of no file */
		(void)tell("%.*s", SLICE_FMT(problem));
	}
	if (ok && probes) {
		/* The probe would become that user, who cannot write here. */
		mem_free(settings.user);
		settings.user = NULL;
		settings_complete(&settings);
		config_probe(&settings, on_fault, on_warning, &ok);
	}
	settings_fini(&settings);
	buf_fini(&problems);
	return ok;
}

/* ---- writing ---- */

/* It has no secrets, and murderd reads it again as its user. */
static bool write_file(const char *path, struct slice text)
{
	int fd = open(path,
		      O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC | O_NOFOLLOW,
		      0644);
	bool ok;

	if (fd < 0)
		return tell_errno("write", path);
	errno = ENOSPC; /* the cause of a short write */
	ok = fchmod(fd, 0644) == 0 &&
	     write(fd, text.data, text.len) == (ssize_t)text.len &&
	     fsync(fd) == 0;
	if (!ok)
		(void)tell_errno("write", path);
	(void)close(fd);
	return ok;
}

/* As FILE.old, or FILE.old.2 and so on: no earlier copy is replaced. */
static bool keep_old_file(struct setup *setup)
{
	const char *name = arena_printf(&setup->arena, "%s.old", setup->path);

	for (unsigned i = 2; link(setup->path, name) != 0; i++) {
		if (errno == ENOENT)
			return true;
		if (errno != EEXIST || i > OLD_FILES_MAX)
			return tell_errno("keep the old file as", name);
		name = arena_printf(&setup->arena, "%s.old.%u", setup->path, i);
	}
	setup->old_path = name;
	return true;
}

static bool install(struct setup *setup)
{
	const char *fresh = arena_printf(&setup->arena, "%s.new", setup->path);
	const char *slash = strrchr(setup->path, '/');
	const char *folder =
		arena_dup(&setup->arena, setup->path,
			  slash ? (size_t)(slash - setup->path) : 0);
	bool ok;

	if (mkdir(folder, 0755) == 0)
		(void)chmod(folder, 0755);
	ok = write_file(fresh, buf_slice(&setup->text)) &&
	     keep_old_file(setup) &&
	     (rename(fresh, setup->path) == 0 ||
	      tell_errno("replace", setup->path));
	if (!ok)
		(void)unlink(fresh);
	return ok;
}

static bool may_replace(struct setup *setup)
{
	if (setup->line->options[OPT_YES] || access(setup->path, F_OK) != 0)
		return true;
	if (setup->asks)
		return ctl_setup_confirm(arena_printf(
			&setup->arena, "Replace %s, and keep a copy of it",
			setup->path));
	return tell("%s exists; --yes replaces it and keeps a copy",
		    setup->path);
}

/* ---- what comes next ---- */

static void print_next_steps(struct setup *setup)
{
	const struct answers *answers = &setup->answers;
	struct slice host = slice_str(answers->hostname);
	struct slice name = slice_cut(&host, '.');
	const char *config = "";
	struct buf options = { 0 };

	printf("Wrote %s.\n", setup->path);
	if (setup->old_path)
		printf("The old file is now %s.\n", setup->old_path);
	if (strcmp(setup->path, CTL_DEFAULT_CONFIG) == 0) {
		puts("\nStart the node:\n    systemctl enable murderd\n"
		     "    systemctl restart murderd");
	} else {
		draft_add_shell_quoted(slice_str(setup->path), &options);
		config = arena_printf(&setup->arena, " --config %s",
				      buf_cstr(&options));
		buf_fini(&options);
		printf("\nStart the node:\n    murderd%s\n", config);
	}
	if (strcmp(answers->cluster, "join") == 0 ||
	    answers_are_for_witness(answers)) {
		printf("On a node of the cluster, run:\n"
		       "    murderctl token create %.*s%s\n"
		       "Then run the `murderctl join` line that it prints "
		       "here.\n",
		       SLICE_FMT(name),
		       answers_are_for_witness(answers) ? " --roles witness"
							: "");
		return;
	}
	printf("Unless it has mail already, create its cluster:\n"
	       "    murderctl%s init %.*s\n",
	       config, SLICE_FMT(name));
	ctl_setup_shared_options(answers, &options);
	if (setup->imports) {
		buf_add_str(&options, " --import ");
		draft_add_shell_quoted(slice_str(setup->imports), &options);
	}
	if (answers_have_cluster(answers))
		printf("On each of the other machines, %srun:\n"
		       "    murderctl setup --cluster join%s\n",
		       setup->imports ? "copy the imported files and " : "",
		       buf_cstr(&options));
	if (setup->imports)
		printf("Then move the mail; until then, logins and mail are "
		       "deferred:\n    murderctl%s cutover\n",
		       config);
	buf_fini(&options);
}

static void print_result(struct setup *setup)
{
	bool written = !setup->line->options[OPT_DRY_RUN];
	json_t *result;

	if (!setup->json) {
		if (written)
			print_next_steps(setup);
		else
			fputs(buf_cstr(&setup->text), stdout);
		return;
	}
	result = json_pack("{s:s, s:b}", "config", buf_cstr(&setup->text),
			   "written", written);
	if (setup->imports)
		conversion_report(&setup->conversion, result);
	ctl_print_json(result);
	json_decref(result);
}

static bool import_files(struct setup *setup)
{
	struct slice rest = slice_str(setup->imports);

	while (rest.len > 0) {
		struct slice path = slice_cut(&rest, ',');

		if (!conversion_add_file(
			    &setup->conversion,
			    arena_dup(&setup->arena, path.data, path.len)))
			return false;
	}
	if (setup->asks)
		fputs("An empty answer keeps the old server's certificate, "
		      "domain or LDAP servers.\n",
		      stderr);
	return conversion_run(&setup->conversion);
}

/* False: the answers do not fit the imported settings. */
static bool merge_answers(struct setup *setup)
{
	struct draft *draft = &setup->conversion.draft;
	const struct draft_setting *filter = draft_find(draft, "ldap.filter");
	struct answers answers = setup->answers;

	/* A single node keeps the old server's name unless it is given one. */
	if (!setup->asks && !setup->line->options[OPT_SETUP_HOSTNAME] &&
	    !answers_have_cluster(&answers))
		answers.hostname = "";
	answers_merge(&answers, draft);
	if (!setup->json)
		conversion_print(&setup->conversion);
	if (!answers.ldap[0] || !filter || !filter->withdrawn)
		return true;
	return tell(
		"the old LDAP filter cannot be converted, and the default may "
		"admit more users; leave out --ldap and correct the result");
}

static bool carry_out(struct setup *setup)
{
	const char *data = setup->line->options[OPT_DATA];
	bool dry = setup->line->options[OPT_DRY_RUN] != NULL;
	struct draft *draft = &setup->conversion.draft;
	bool ok = true;

	setup->answers.data = data ? data : "";
	setup->answers.user =
		geteuid() == 0 && getpwnam(SERVICE_USER) ? SERVICE_USER : "";
	setup->answers.has_postfix = setup->answers.user[0] &&
				     getpwnam("postfix") &&
				     access(ANSWERS_POSTFIX_FOLDER, F_OK) == 0;
	setup->answers.pop3 = setup->line->options[OPT_SETUP_POP3] != NULL;
	setup->answers.sieve = setup->line->options[OPT_SETUP_SIEVE] != NULL;
	setup->answers.dav = setup->line->options[OPT_SETUP_DAV] != NULL;
	if (setup->imports)
		ok = merge_answers(setup);
	else
		answers_draft(&setup->answers, draft);
	buf_add_str(&setup->text, HEADER);
	draft_write(draft, &setup->text);
	if (ok && is_valid(buf_slice(&setup->text), !dry) &&
	    (dry || (may_replace(setup) && install(setup))))
		return true;
	return tell("nothing was changed");
}

enum ctl_status ctl_run_setup(struct ctl *ctl,
			      const struct ctl_invocation *line)
{
	const char *config = line->options[OPT_CONFIG];
	struct setup setup = {
		.line = line,
		.path = config ? config : CTL_DEFAULT_CONFIG,
		.asks = isatty(STDIN_FILENO) && !line->options[OPT_YES],
		.json = ctl->json,
		.imports = line->options[OPT_SETUP_IMPORT],
	};
	enum ctl_status status = CTL_NOT_DONE;

	if (!setup.imports || import_files(&setup))
		status = ctl_setup_ask(line, setup.asks, &setup.arena,
				       &setup.answers);
	if (status == CTL_DONE && !carry_out(&setup))
		status = CTL_NOT_DONE;
	if (status == CTL_DONE)
		print_result(&setup);
	conversion_fini(&setup.conversion);
	buf_fini(&setup.text);
	arena_fini(&setup.arena);
	return status;
}
