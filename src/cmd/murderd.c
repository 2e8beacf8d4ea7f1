/*
 * murderd: the daemon. Reads the configuration, starts a node, runs the main
 * loop until a signal or `murderctl stop` ends it.
 */
#include <getopt.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/buf.h"
#include "base/log.h"
#include "base/mem.h"
#include "cmd/config.h"
#include "cmd/config_probe.h"
#include "cmd/settings/config_mta.h"
#include "cmd/settings/config_reload.h"
#include "cmd/settings/config_retired.h"
#include "cmd/settings/confinement.h"
#include "cmd/privileges.h"
#include "cmd/upgrade_check.h"
#include "io/confine/confine.h"
#include "io/crash/crashes.h"
#include "io/crash/oom.h"
#include "io/disk.h"
#include "io/log_backlog.h"
#include "io/loop.h"
#include "io/notify.h"
#include "io/process.h"
#include "io/sandbox/sandbox.h"
#include "io/sandbox/serve.h"
#include "node/clones/older.h"
#include "node/core/node.h"
#include "node/settings/config_schema.h"
#include "server/core/conn/server.h"
#include "server/daemon/daemon.h"
#include "server/daemon/sandbox_jobs.h"
#include "upgrade/check/check.h"

#define DEFAULT_CONFIG "/etc/murder/murderd.conf"

/* Another process runs as this node. The service manager must not restart. */
#define EXIT_DUPLICATE 78

struct options {
	const char *config; /* NULL: the default, which may be absent */
	const char *data;
	const char *user;
	bool has_file; /* a reload must find it too */
	bool check;    /* only check the configuration */
	bool core_dumps;
};

static void usage(FILE *to)
{
	fputs("usage: murderd [--config FILE] [--data DIR] [--user NAME] "
	      "[--check]\n"
	      "               [--core-dumps]\n"
	      "       murderd --version | --help\n",
	      to);
}

/* Exit status of --version and --help, 2 for wrong usage, -1: go on. */
static int read_options(int argc, char **argv, struct options *options)
{
	static const struct option known[] = {
		{ "config", required_argument, NULL, 'c' },
		{ "data", required_argument, NULL, 'd' },
		{ "user", required_argument, NULL, 'u' },
		{ "check", no_argument, NULL, 'k' },
		{ "core-dumps", no_argument, NULL, 'D' },
		{ "version", no_argument, NULL, 'V' },
		{ "help", no_argument, NULL, 'h' },
		{ NULL, 0, NULL, 0 },
	};
	int option;

	while ((option = getopt_long(argc, argv, "c:d:h", known, NULL)) != -1) {
		switch (option) {
		case 'c':
			options->config = optarg;
			break;
		case 'd':
			if (optarg[0] != '/') {
				fprintf(stderr, "murderd: --data needs an "
						"absolute path\n");
				return 2;
			}
			options->data = optarg;
			break;
		case 'u':
			options->user = optarg;
			break;
		case 'k':
			options->check = true;
			break;
		case 'D':
			options->core_dumps = true;
			break;
		case 'V':
			printf("murderd %s\n", PACKAGE_VERSION);
			return EXIT_SUCCESS;
		case 'h':
			usage(stdout);
			return EXIT_SUCCESS;
		default:
			usage(stderr);
			return 2;
		}
	}
	if (optind == argc)
		return -1;
	usage(stderr);
	return 2;
}

/* Without any listener: the standard ports. */
static void default_listeners(struct settings *settings)
{
	static const char *const addresses[] = { "*:143", "*:993",
						 "127.0.0.1:24", "*:3905" };
	struct settings_listen *listens[] = { &settings->imap, &settings->imaps,
					      &settings->lmtp,
					      &settings->mupdate };

	if (settings->imap.count || settings->imaps.count ||
	    settings->lmtp.count || settings->mupdate.count)
		return;
	for (size_t i = 0; i < ARRAY_LEN(listens); i++)
		listens[i]->addresses[listens[i]->count++] =
			mem_dup(addresses[i], strlen(addresses[i]));
}

static const char *config_path(const struct options *options)
{
	return options->config ? options->config : DEFAULT_CONFIG;
}

/* A config_load; `arg` are the options. */
static enum err read_settings(const void *arg, struct settings *settings,
			      struct buf *problems)
{
	const struct options *options = arg;
	enum err err = config_file_read(config_path(options),
					!options->has_file, settings, problems);

	if (options->data) {
		mem_free(settings->data);
		settings->data = mem_dup(options->data, strlen(options->data));
		config_set_origin(settings, config_row_find("data"),
				  SETTINGS_FROM_OPTION);
	}
	if (options->user && !settings->user) {
		settings->user = mem_dup(options->user, strlen(options->user));
		config_set_origin(settings, config_row_find("user"),
				  SETTINGS_FROM_OPTION);
	}
	settings_complete(settings);
	default_listeners(settings);
	return err;
}

static bool load(struct options *options, struct settings *settings)
{
	struct buf problems = { 0 };
	enum err err;

	options->has_file =
		options->config || access(DEFAULT_CONFIG, F_OK) == 0;
	err = read_settings(options, settings, &problems);
	if (err)
		fputs(buf_cstr(&problems), stderr);
	buf_fini(&problems);
	log_set_level((enum log_level)settings->log_level);
	return err == ERR_NONE;
}

struct check {
	const char *path;
	int status;
};

static void on_check_fault(void *arg, const char *key, const char *text)
{
	struct check *check = arg;

	fprintf(stderr, "%s: %s: %s\n", check->path, key, text);
	check->status = EXIT_FAILURE;
}

static void on_check_warning(void *arg, const char *key, const char *text)
{
	const struct check *check = arg;

	fprintf(stderr, "%s: warning: %s: %s\n", check->path, key, text);
}

static int run_check(const struct options *options,
		     const struct settings *settings)
{
	struct check check = { config_path(options), EXIT_SUCCESS };
	struct buf why = { 0 };

	config_probe(settings, on_check_fault, on_check_warning, &check);
	config_check_mta(settings, on_check_fault, on_check_warning, &check);
	config_find_retired(settings, on_check_warning, &check);
	upgrade_check_node(settings, on_check_fault, on_check_warning, &check);
	upgrade_check_cluster(settings, &why);
	if (why.len > 0)
		on_check_fault(&check, "upgrade", buf_cstr(&why));
	buf_fini(&why);
	return check.status;
}

static void on_signal(void *arg, int signum)
{
	LOG_INFO("%s", signum == SIGINT ? "interrupted"
					: "received a request to stop");
	node_stop(arg);
}

static void on_hangup(void *arg, int signum unused_arg)
{
	struct node *node = arg;

	if (!node->start_failed)
		reloader_start(node->server->reloader, NULL, NULL);
}

static int serve(const struct options *options, const struct settings *settings)
{
	struct config_reload reload = {
		.load = read_settings,
		.arg = options,
		.path = config_path(options),
		.first = settings,
	};
	struct io_loop *loop = io_loop_new("main");
	struct node *node = mem_zalloc(1, sizeof(*node));
	struct buf why = { 0 };
	bool displaced = false;
	enum err err;

	io_loop_on_signal(loop, SIGTERM, on_signal, node);
	io_loop_on_signal(loop, SIGINT, on_signal, node);
	io_loop_on_signal(loop, SIGHUP, on_hangup, node);
	sandbox_start();
	err = node_start(node, settings, loop, &why);
	if (err) {
		LOG_ERROR("cannot start: %s",
			  why.len ? buf_cstr(&why) : err_text(err));
	} else {
		oom_mark(settings->data);
		node_tap_events(node);
		reloader_set_source(node->server->reloader, config_reload_read,
				    config_reload_peek, &reload);
		io_disk_wait_for_descriptors();
		/* Also without a cluster: init and join come after the start.
		 */
		io_notify(IO_NOTIFY_READY);
		io_loop_run(loop);
		/* The level may show only once the log has been replayed. */
		if (node->serving &&
		    node_feature_level(node) > own_feature_level())
			err = ERR_VERSION;
		displaced = node->displaced && !node->identity.removed;
		node_tap_events(NULL);
		node_fini(node);
		oom_unmark(settings->data);
	}
	sandbox_stop();
	io_loop_free(&loop);
	mem_free(node);
	config_reload_fini(&reload);
	buf_fini(&why);
	if (displaced)
		return EXIT_DUPLICATE;
	return err ? EXIT_FAILURE : EXIT_SUCCESS;
}

/* Signals have no handlers yet, so they end the search at once. */
static int serve_unless_copy(const struct options *options,
			     const struct settings *settings)
{
	struct buf why = { 0 };
	struct buf who = { 0 };
	enum err err = ERR_VERSION;

	if (older_find_lowest(settings->data, &who) < SERVING_FLOOR) {
		buf_printf(&why, OLDER_REFUSAL, buf_cstr(&who));
	} else {
		crashes_watch(settings->data);
		err = node_check_original(settings, &why);
	}
	buf_fini(&who);
	if (err)
		LOG_ERROR("cannot start: %s", buf_cstr(&why));
	buf_fini(&why);
	if (err)
		return err == ERR_EXISTS ? EXIT_DUPLICATE : EXIT_FAILURE;
	return serve(options, settings);
}

static bool change_user(const struct settings *settings)
{
	struct buf why = { 0 };
	enum err err = privileges_use(settings, &why);

	if (!err)
		err = privileges_drop(settings, &why);
	if (err)
		LOG_ERROR("cannot start: %s", buf_cstr(&why));
	buf_fini(&why);
	return !err;
}

static int run_daemon(const struct options *options,
		      const struct settings *settings)
{
	config_log_retired(config_path(options), settings);
	if (!options->core_dumps)
		confine_forbid_core_dumps();
	if (!change_user(settings))
		return EXIT_FAILURE;
	if (options->core_dumps)
		confine_permit_core_dumps();
	if (!confinement_begin(settings, read_settings, options))
		return EXIT_FAILURE;
	log_backlog_install();
	return serve_unless_copy(options, settings);
}

int main(int argc, char **argv)
{
	struct options options = { 0 };
	struct settings settings;
	int status = read_options(argc, argv, &options);

	if (argc == 1 && strcmp(argv[0], SANDBOX_PROGRAM) == 0)
		return sandbox_jobs_serve();
	if (status >= 0)
		return status;
	mem_tune();
	io_process_init();
	io_process_raise_files();
	settings_init(&settings);
	if (!load(&options, &settings))
		status = EXIT_FAILURE;
	else if (options.check)
		status = run_check(&options, &settings);
	else
		status = run_daemon(&options, &settings);
	settings_fini(&settings);
	log_flush();
	return status;
}
