/*
 * Writes this node's report (settings_report.h). A round that finds nothing to
 * change involves no other node.
 */
#include "server/core/settings/settings_report.h"

#include "base/panic.h"
#include "cluster/directory/directory_command.h"
#include "io/disk.h"
#include "node/core/node.h"
#include "node/core/small_file.h"
#include "server/core/conn/server.h"
#include "server/core/settings/settings_watch.h"

#define POLLED_FILE_MAX (256u << 20) /* bytes */
#define UNREADABLE_DIGEST 2

enum {
	BEGIN,
	LOOK,
	WRITE
};

/* ---- files that are read at each use ---- */

static bool is_unchanged(const struct stat *a, const struct stat *b)
{
	return a->st_dev == b->st_dev && a->st_ino == b->st_ino &&
	       a->st_size == b->st_size &&
	       a->st_ctim.tv_sec == b->st_ctim.tv_sec &&
	       a->st_ctim.tv_nsec == b->st_ctim.tv_nsec;
}

static void poll_file(struct polled_file *file, enum config_file which)
{
	struct buf text = { 0 };
	struct stat status;
	bool exists = stat(file->path, &status) == 0 && S_ISREG(status.st_mode);

	if (exists && file->digest != UNREADABLE_DIGEST &&
	    is_unchanged(&status, &file->status))
		return;
	file->digest = UNREADABLE_DIGEST;
	if (exists && !small_file_read(io_disk(), "", file->path + 1,
				       POLLED_FILE_MAX, &text)) {
		file->status = status;
		file->digest = config_file_digest(which, buf_slice(&text));
	}
	secret_fini(&text);
}

/* On a worker. */
static enum err poll_files(struct flow *flow)
{
	struct settings_report *report = flow->owner;

	for (unsigned i = CONFIG_PASSWD_FILE; i < CONFIG_FILES; i++)
		if (report->files[i].path)
			poll_file(&report->files[i], (enum config_file)i);
	return ERR_NONE;
}

static struct flow_next begin(struct flow *flow)
{
	struct settings_report *report = flow->owner;

	report->again = false;
	for (unsigned i = CONFIG_PASSWD_FILE; i < CONFIG_FILES; i++) {
		const char *path = *(char *const *)config_member(
			report->settings, config_file_row((enum config_file)i));

		if (path != report->files[i].path)
			report->files[i] = (struct polled_file){ .path = path };
	}
	return settings_report_polls(report)
		       ? flow_on_pool(flow, poll_files, LOOK)
		       : flow_go(flow, LOOK);
}

/* ---- the directory ---- */

/* Encodes the command if the part is not `wanted`. */
static bool plan_part(struct flow *flow, struct store_txn *txn, uint32_t node,
		      enum config_part part, struct slice wanted)
{
	struct directory_setting_put put = { .value = wanted };
	struct slice stored;
	struct buf name = { 0 };
	bool differs;

	config_report_name(part, node, &name);
	put.name = buf_slice(&name);
	differs = directory_setting_find(txn, put.name, &stored)
			  ? !slice_eq(stored, wanted)
			  : wanted.len > 0;
	if (differs)
		MUST(!directory_setting_put_encode(&put, flow_command(flow)));
	buf_fini(&name);
	return differs;
}

static bool plan_own(struct flow *flow, struct store_txn *txn)
{
	struct settings_report *report = flow->owner;
	const struct config_files files =
		settings_watch_files(flow->node->server->settings_watch);
	uint32_t self = flow->node->identity.node;
	struct buf digests = { 0 };
	struct buf values = { 0 };
	bool differs;

	report->is_cut = !config_report_values(report->settings, &values);
	config_report_digests(report->settings, &files, &digests);
	differs =
		plan_part(flow, txn, self, CONFIG_VALUES, buf_slice(&values)) ||
		plan_part(flow, txn, self, CONFIG_DIGESTS, buf_slice(&digests));
	report->is_current = !differs;
	buf_fini(&digests);
	buf_fini(&values);
	return differs;
}

/* Encodes the next command. ERR_END: there is none. */
static enum err plan(struct flow *flow, struct store_txn *txn)
{
	struct directory_member member;
	struct directory_walk walk;
	bool found;

	if (!directory_member_find(txn, flow->node->identity.node, &member) ||
	    member.state == DIRECTORY_MEMBER_REMOVED)
		return ERR_END;
	found = plan_own(flow, txn);
	directory_member_walk(&walk, txn);
	while (!found && directory_member_next(&walk, &member))
		found = member.state == DIRECTORY_MEMBER_REMOVED &&
			(plan_part(flow, txn, member.node, CONFIG_DIGESTS,
				   SLICE_NONE) ||
			 plan_part(flow, txn, member.node, CONFIG_VALUES,
				   SLICE_NONE));
	directory_walk_end(&walk);
	return found ? ERR_NONE : ERR_END;
}

static struct flow_next look(struct flow *flow)
{
	struct settings_report *report = flow->owner;
	struct node *node = flow->node;

	for (unsigned i = CONFIG_PASSWD_FILE; i < CONFIG_FILES; i++)
		settings_watch_note_file(node->server->settings_watch,
					 (enum config_file)i,
					 report->files[i].digest);
	if (node->stopping || flow_read(flow, 0, plan))
		return flow_end(flow, ERR_NONE);
	return flow_read_directory(flow, plan, WRITE);
}

static struct flow_next write_part(struct flow *flow)
{
	return flow_propose(flow, 0, DIRECTORY_SETTING_PUT, ERR_NONE, BEGIN);
}

static const struct flow_step steps[] = {
	[BEGIN] = { "read changed files", begin, THEN(LOOK), WAITS_LONG },
	[LOOK] = { "compare the report", look, THEN(WRITE), WAITS_LONG },
	[WRITE] = { "write a part of it", write_part, THEN(BEGIN), WAITS_LONG },
};

static const struct flow_table table =
	FLOW_TABLE("the report of settings", steps);

static void ended(struct flow *flow)
{
	struct settings_report *report = flow->owner;

	if (report->again && !flow->node->stopping)
		flow_start(flow, &table, ended);
}

void settings_report_start(struct settings_report *report)
{
	report->again = true;
	if (!flow_is_active(&report->flow))
		flow_start(&report->flow, &table, ended);
}

bool settings_report_polls(const struct settings_report *report)
{
	for (unsigned i = CONFIG_PASSWD_FILE; i < CONFIG_FILES; i++)
		if (report->files[i].path)
			return true;
	return false;
}

void settings_report_init(struct settings_report *report, struct node *node,
			  const struct settings *settings)
{
	report->settings = settings;
	flow_init(&report->flow, node, node->main, report);
}
