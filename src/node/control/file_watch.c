/*
 * The job that watches for lost files (file_watch.h).
 *
 * A lost database is rebuilt like a damaged one (damage_watch.h), and the
 * identity is written again. The rest can only be reported.
 */
#include "node/control/file_watch.h"

#include "base/log.h"
#include "io/disk.h"
#include "io/thread.h"
#include "node/core/keeper.h"
#include "node/core/secrets_file.h"
#include "node/flow/job.h"
#include "raft/wal/wal_check.h"
#include "raft/wal/wal_segment.h"
#include "store/tables/env_files.h"

#define ROUND_MS 5000
#define NAMED_MAX 5 /* files in the report */

extern const struct job_type file_watch_job;

struct file_watch {
	struct job job;
	struct io_thread *thread;
	bool deep_wanted;
	struct buf problem;

	/* The current round's. */
	bool deep;
	bool has_key;
	bool identity_lost;
	unsigned lost;
	struct buf names;
	struct wal_check log;
	struct keeper_write write;
};

static void add_lost(struct file_watch *watch, const char *folder,
		     const char *name)
{
	if (watch->lost++ < NAMED_MAX)
		buf_printf(&watch->names, "%s%s%s", watch->lost > 1 ? ", " : "",
			   folder, name);
}

/* ---- on its own thread ---- */

static void check_group(struct file_watch *watch, struct node_group *group)
{
	struct replica *replica = atomic_load(&group->replica);
	struct store_env *env = replica ? replica_env(replica) : NULL;
	bool map_lost = env && store_env_map_is_lost(env);
	struct buf folder = { 0 };

	if (!env || (!map_lost && !store_env_checkpoint_is_lost(env)))
		return;
	/* The node itself moves the files of what it has taken out of use. */
	if (replica_env(replica) != env ||
	    node_group_find(watch->job.node, group->number) != group)
		return;
	if (group->number == 0)
		buf_add_str(&folder, "directory/");
	else
		buf_printf(&folder, "g%u/", group->number);
	add_lost(watch, buf_cstr(&folder),
		 map_lost ? "data.mdb" : "checkpoint");
	buf_fini(&folder);
	store_env_report_loss(env);
}

static void check_identity(struct file_watch *watch)
{
	struct identity_file identity;
	struct buf why = { 0 };
	enum err err =
		identity_read(io_disk_nowait(), watch->job.node->settings->data,
			      &identity, &why);

	watch->identity_lost = err == ERR_NOTFOUND || err == ERR_CORRUPT;
	if (!err)
		identity_fini(&identity);
	buf_fini(&why);
}

static void check_present(struct file_watch *watch, const char *name)
{
	struct disk *disk = io_disk_nowait();
	struct buf path = { 0 };
	uint64_t size = 0;
	enum err err;
	int fd;

	buf_printf(&path, "%s/%s", watch->job.node->settings->data, name);
	err = disk->open(disk, buf_cstr(&path), DISK_READ, &fd);
	buf_fini(&path);
	if (!err) {
		err = disk->size(disk, fd, &size);
		disk->close(disk, fd);
	}
	if (err == ERR_NOTFOUND || (!err && size == 0))
		add_lost(watch, "", name);
}

static enum err check_files(struct flow *flow)
{
	struct file_watch *watch = flow->owner;
	struct node *node = flow->node;

	check_identity(watch);
	if (watch->has_key) {
		check_present(watch, "key.pem");
		check_present(watch, "cert.pem");
	}
	/* A witness deletes it. */
	if (sealer_key(&node->sealer) && !atomic_load(&node->is_witness))
		check_present(watch, SECRETS_FILE);
	for (unsigned i = 0; i < node->group_count; i++)
		check_group(watch, node_group(node, i));
	wal_check_run(&watch->log, watch->deep);
	return ERR_NONE;
}

/* ---- on the log loop ---- */

static enum err begin_log_check(struct flow *flow)
{
	struct file_watch *watch = flow->owner;

	wal_check_begin(&watch->log, flow->node->wal);
	return ERR_NONE;
}

static enum err end_log_check(struct flow *flow)
{
	struct file_watch *watch = flow->owner;
	char name[WAL_SEGMENT_NAME_SIZE];

	wal_check_end(&watch->log);
	if (watch->log.damaged) {
		wal_segment_name(watch->log.damaged, name);
		add_lost(watch, "wal/", name);
	}
	return ERR_NONE;
}

/* ---- the job ---- */

enum {
	BEGIN,
	CHECK,
	END,
	REWRITE,
	PUBLISH
};

static struct flow_next begin(struct flow *flow)
{
	struct file_watch *watch = flow->owner;

	watch->deep = watch->deep_wanted;
	watch->deep_wanted = false;
	watch->has_key = flow->node->peers != NULL;
	watch->lost = 0;
	buf_clear(&watch->names);
	return flow_on(flow, io_loop_executor(flow->node->log), begin_log_check,
		       CHECK);
}

static struct flow_next check(struct flow *flow)
{
	const struct file_watch *watch = flow->owner;

	return flow_on(flow, io_thread_executor(watch->thread), check_files,
		       END);
}

static struct flow_next end(struct flow *flow)
{
	return flow_on(flow, io_loop_executor(flow->node->log), end_log_check,
		       REWRITE);
}

static void identity_written(struct keeper_write *write)
{
	flow_resume(write->owner, write->err);
}

static struct flow_next rewrite_identity(struct flow *flow)
{
	struct file_watch *watch = flow->owner;

	if (!watch->identity_lost || flow->node->stopping)
		return flow_go(flow, PUBLISH);
	LOG_ERROR("%s/node is missing or damaged; writing it again",
		  flow->node->settings->data);
	watch->write.owner = flow;
	keeper_write(flow->node->keeper, &watch->write, identity_written);
	return flow_wait(PUBLISH);
}

static struct flow_next publish(struct flow *flow)
{
	struct file_watch *watch = flow->owner;
	bool is_new = watch->problem.len == 0;

	if (flow->err)
		add_lost(watch, "", "node");
	buf_clear(&watch->problem);
	if (watch->lost == 0)
		return flow_end(flow, ERR_NONE);
	buf_printf(&watch->problem,
		   "files that the next start needs are missing or damaged (in "
		   "%s: %s%s)",
		   flow->node->settings->data, buf_cstr(&watch->names),
		   watch->lost > NAMED_MAX ? " and more" : "");
	if (is_new)
		LOG_ERROR("%s", buf_cstr(&watch->problem));
	return flow_end(flow, ERR_NONE);
}

static const struct flow_step steps[] = {
	[BEGIN] = { "list the log's files", begin, THEN(CHECK) },
	[CHECK] = { "check the files", check, THEN(END), WAITS_LONG },
	[END] = { "judge the log", end, THEN(REWRITE) },
	[REWRITE] = { "write the identity", rewrite_identity, THEN(PUBLISH) },
	[PUBLISH] = { "report", publish, THEN_END, TAKES_ERRORS },
};

static const struct flow_table table = FLOW_TABLE("the file watch", steps);

static void init(struct job *job)
{
	struct file_watch *watch = job->state;

	watch->thread = io_thread_new("file-watch");
}

static void fini(struct job *job)
{
	struct file_watch *watch = job->state;

	io_thread_free(&watch->thread);
	buf_fini(&watch->log.heads);
	buf_fini(&watch->names);
	buf_fini(&watch->problem);
}

const struct job_type file_watch_job = {
	.name = "lost-files",
	JOB_STATE(struct file_watch),
	.table = &table,
	.every_ms = ROUND_MS,
	.is_basic = true,
	.finishes_run = true,
	.init = init,
	.fini = fini,
};

uint64_t file_watch_request(struct node *node)
{
	struct job *job = job_find(node, &file_watch_job);
	struct file_watch *watch = job->state;

	watch->deep_wanted = true;
	job_run_within(job, 0);
	return job->runs + (job->phase == JOB_RUNNING) + 1;
}

bool file_watch_has_finished(const struct node *node, uint64_t round)
{
	return job_find(node, &file_watch_job)->runs >= round;
}

struct slice file_watch_problem(const struct node *node)
{
	const struct file_watch *watch = job_state(node, &file_watch_job);

	return buf_slice(&watch->problem);
}
