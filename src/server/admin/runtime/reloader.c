/*
 * Reloads a running node (reloader.h).
 */
#include "server/admin/runtime/reloader.h"

#include <unistd.h>

#include "base/list.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/panic.h"
#include "node/core/node.h"
#include "server/core/json/json_fields.h"
#include "server/admin/runtime/named_files.h"
#include "server/certificate/served.h"
#include "server/core/conn/server.h"
#include "server/core/settings/settings_watch.h"

#define REPORT_POLL_MS 10
#define REPORT_WAIT_MS 2000

struct reloader {
	struct node *node;
	reload_source *source;
	reload_peek *peek;
	void *source_arg;
	json_t *files;       /* of named_files_read, as last loaded */
	struct list reloads; /* the first one runs */
};

struct reload {
	struct list link;
	struct task task;
	struct timer timer;
	uint64_t waited_ms; /* for the report to the other nodes */
	struct reloader *reloader;
	reload_done *done;
	void *owner;
	const struct settings *current;  /* as the file had them */
	const struct settings *settings; /* NULL: they stay */
	json_t *files;                   /* as this reload finds them */
	struct reload_report report;
};

static void read_run(struct task *task);
static void apply_run(struct task *task);

static void start_first(struct reloader *reloader)
{
	struct reload *first =
		LIST_ENTRY(reloader->reloads.next, struct reload, link);

	first->current =
		settings_watch_file(reloader->node->server->settings_watch);
	task_post(io_pool_executor(reloader->node->pool), &first->task,
		  read_run);
}

/* Signals that arrive during a reload share the next one. */
static bool has_waiting(const struct reloader *reloader)
{
	return reloader->reloads.next != reloader->reloads.prev;
}

void reloader_start(struct reloader *reloader, reload_done *done, void *owner)
{
	bool was_idle = list_empty(&reloader->reloads);
	struct reload *reload;

	if (!done && (has_waiting(reloader) || reloader->node->stopping))
		return;
	reload = mem_zalloc(1, sizeof(*reload));
	reload->reloader = reloader;
	reload->done = done;
	reload->owner = owner;
	list_append(&reloader->reloads, &reload->link);
	if (was_idle)
		start_first(reloader);
}

/* ---- READ ---- */

void reload_explain_denied(struct buf *text)
{
	buf_printf(text,
		   "; murderd runs as uid %u: let that user read the file",
		   (unsigned)geteuid());
}

static bool same_certificates(const struct settings *a,
			      const struct settings *b)
{
	return a->tls_certificate == b->tls_certificate &&
	       a->tls_key == b->tls_key && a->tls_more.at == b->tls_more.at;
}

static bool read_certificates(const struct server *server,
			      const struct settings *settings,
			      struct buf *problems)
{
	struct io_tls_pair pairs[IO_TLS_PAIRS_MAX];
	size_t count = settings_tls_pairs(settings, pairs);
	struct buf why = { 0 };
	enum err err = ERR_NONE;

	/* This one first: it has the client CAs besides, which may fail. */
	if (server->mupdate_tls != server->tls)
		err = io_tls_reload_pairs(server->mupdate_tls, pairs, count,
					  &why);
	if (!err)
		err = io_tls_reload_pairs(server->tls, pairs, count, &why);
	if (err == ERR_DENIED)
		reload_explain_denied(&why);
	if (err)
		buf_printf(problems, "certificates were not reloaded: %s\n",
			   buf_cstr(&why));
	else
		LOG_INFO("certificates reloaded");
	buf_fini(&why);
	return !err;
}

static void read_run(struct task *task)
{
	struct reload *reload = container_of(task, struct reload, task);
	const struct reloader *reloader = reload->reloader;
	const struct node *node = reloader->node;
	const struct settings *current = reload->current;
	struct reload_report *report = &reload->report;
	const struct settings *wanted = NULL;

	if (reloader->source)
		wanted =
			reloader->source(reloader->source_arg, current, report);
	reload->settings = wanted;
	if (!read_certificates(node->server, wanted ? wanted : current,
			       &report->problems) &&
	    wanted && !same_certificates(wanted, current)) {
		reload->settings = NULL;
		report->refused = true;
		buf_clear(&report->applied);
		buf_clear(&report->restart);
		(void)read_certificates(node->server, current,
					&report->problems);
	}
	certificate_log_served(node);
	if (reloader->source)
		reload->files = named_files_read(
			reload->settings ? reload->settings : current);
	task_post(io_loop_executor(node->main), task, apply_run);
}

/* ---- APPLY ---- */

static void log_report(const struct reload_report *report)
{
	struct slice problems = buf_slice(&report->problems);
	struct slice applied = buf_slice(&report->applied);
	struct slice restart = buf_slice(&report->restart);
	const json_t *file;
	struct slice line;

	while ((line = slice_cut(&problems, '\n')).len > 0)
		LOG_ERROR("%.*s", SLICE_FMT(line));
	while ((line = slice_cut(&applied, '\n')).len > 0)
		LOG_INFO("%.*s has changed", SLICE_FMT(line));
	FIELD_EACH (report->files, file)
		LOG_INFO("%s: %s was %s", field_string(file, "setting"),
			 field_string(file, "path"),
			 field_string(file, "change"));
	while ((line = slice_cut(&restart, '\n')).len > 0)
		LOG_WARN("%.*s keeps its old value until a restart",
			 SLICE_FMT(line));
	if (report->refused)
		LOG_ERROR("configuration not reloaded: no setting was changed");
	else
		LOG_INFO("configuration reloaded");
}

static void note_files(struct reload *reload)
{
	struct reloader *reloader = reload->reloader;
	struct reload_report *report = &reload->report;

	if (!reload->files)
		return;
	report->files = named_files_compare(reloader->files, reload->files);
	if (report->problems.len > 0)
		named_files_doubt(reload->files, report->files);
	json_decref(reloader->files);
	reloader->files = reload->files;
}

/* The next node's reload then finds this one's change in the directory. */
static void finish(struct timer *timer)
{
	struct reload *reload = container_of(timer, struct reload, timer);
	struct reloader *reloader = reload->reloader;
	struct reload_report *report = &reload->report;
	struct node *node = reloader->node;

	if (settings_watch_is_reporting(node->server->settings_watch) &&
	    !node->stopping && reload->waited_ms < REPORT_WAIT_MS) {
		reload->waited_ms += REPORT_POLL_MS;
		timer_set(io_loop_timers(node->main), timer, REPORT_POLL_MS);
		return;
	}
	note_files(reload);
	log_report(report);
	if (reload->settings && !report->refused)
		log_set_level((enum log_level)reload->settings->log_level);
	list_remove(&reload->link);
	if (!list_empty(&reloader->reloads))
		start_first(reloader);
	if (reload->done)
		reload->done(reload->owner, report);
	buf_fini(&report->applied);
	buf_fini(&report->restart);
	buf_fini(&report->problems);
	json_decref(report->files);
	mem_free(reload);
}

static void apply_run(struct task *task)
{
	struct reload *reload = container_of(task, struct reload, task);
	struct reload_report *report = &reload->report;
	struct node *node = reload->reloader->node;
	struct settings_watch *watch = node->server->settings_watch;
	const struct node_event event = {
		.kind = NODE_EVENT_RELOADED,
		.reload = { node->settings, &report->problems },
	};

	if (node->stopping) {
		report->refused = true;
		buf_clear(&report->applied);
		buf_add_str(&report->problems, "the node is stopping\n");
	} else {
		if (reload->settings)
			settings_watch_set_file(watch, reload->settings);
		node_publish(&node->events, &event);
		settings_watch_refresh(watch);
	}
	timer_init(&reload->timer, finish);
	finish(&reload->timer);
}

/* ---- life ---- */

struct reloader *reloader_new(struct node *node)
{
	struct reloader *reloader = mem_zalloc(1, sizeof(*reloader));

	reloader->node = node;
	list_init(&reloader->reloads);
	return reloader;
}

void reloader_set_source(struct reloader *reloader, reload_source *source,
			 reload_peek *peek, void *arg)
{
	reloader->source = source;
	reloader->peek = peek;
	reloader->source_arg = arg;
	reloader->files = named_files_read(
		settings_watch_file(reloader->node->server->settings_watch));
}

bool reloader_peek(const struct reloader *reloader, struct settings *settings,
		   struct buf *problems)
{
	return reloader->peek &&
	       !reloader->peek(reloader->source_arg, settings, problems);
}

bool reloader_is_busy(const struct reloader *reloader)
{
	return !list_empty(&reloader->reloads);
}

void reloader_free(struct reloader **reloaderp)
{
	MUST(!reloader_is_busy(*reloaderp));
	json_decref((*reloaderp)->files);
	mem_free(*reloaderp);
	*reloaderp = NULL;
}
