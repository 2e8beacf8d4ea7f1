/*
 * The watch for lost files (file_watch.h). A round is:
 *
 *   BEGIN (log loop) -> CHECK (own thread) -> END (log loop) -> DONE (main)
 *
 * A lost database is rebuilt like a damaged one (damage_watch.h), and the
 * identity is written again. The rest can only be reported.
 */
#include "node/core/health/file_watch.h"

#include "base/log.h"
#include "base/mem.h"
#include "io/disk.h"
#include "io/thread.h"
#include "node/core/keeper.h"
#include "node/core/node.h"
#include "node/core/secrets_file.h"
#include "raft/wal/wal_check.h"
#include "raft/wal/wal_segment.h"
#include "store/tables/env_files.h"

#define ROUND_MS 5000
#define NAMED_MAX 5 /* files in the report */

struct file_watch {
	struct node *node;
	struct io_thread *thread;
	uint64_t due_at_ms;
	uint64_t begun; /* rounds */
	uint64_t finished;
	bool deep_wanted;
	struct buf problem;

	/* The current round's. */
	struct task task;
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

/* ---- CHECK ---- */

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
	    node_group_find(watch->node, group->number) != group)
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
	enum err err = identity_read(
		io_disk_nowait(), watch->node->settings->data, &identity, &why);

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

	buf_printf(&path, "%s/%s", watch->node->settings->data, name);
	err = disk->open(disk, buf_cstr(&path), DISK_READ, &fd);
	buf_fini(&path);
	if (!err) {
		err = disk->size(disk, fd, &size);
		disk->close(disk, fd);
	}
	if (err == ERR_NOTFOUND || (!err && size == 0))
		add_lost(watch, "", name);
}

/* ---- a round ---- */

static void publish(struct file_watch *watch)
{
	bool is_new = watch->problem.len == 0;

	watch->finished++;
	buf_clear(&watch->problem);
	if (watch->lost == 0)
		return;
	buf_printf(&watch->problem,
		   "files that the next start needs are missing or damaged (in "
		   "%s: %s%s)",
		   watch->node->settings->data, buf_cstr(&watch->names),
		   watch->lost > NAMED_MAX ? " and more" : "");
	if (is_new)
		LOG_ERROR("%s", buf_cstr(&watch->problem));
}

static void identity_written(struct keeper_write *write)
{
	if (write->err)
		add_lost(write->owner, "", "node");
	publish(write->owner);
}

static void round_done(struct task *task)
{
	struct file_watch *watch = container_of(task, struct file_watch, task);

	if (!watch->identity_lost || watch->node->stopping) {
		publish(watch);
		return;
	}
	LOG_ERROR("%s/node is missing or damaged; writing it again",
		  watch->node->settings->data);
	watch->write.owner = watch;
	keeper_write(watch->node->keeper, &watch->write, identity_written);
}

static void round_end(struct task *task)
{
	struct file_watch *watch = container_of(task, struct file_watch, task);
	char name[WAL_SEGMENT_NAME_SIZE];

	wal_check_end(&watch->log);
	if (watch->log.damaged) {
		wal_segment_name(watch->log.damaged, name);
		add_lost(watch, "wal/", name);
	}
	task_post(io_loop_executor(watch->node->main), task, round_done);
}

static void round_check(struct task *task)
{
	struct file_watch *watch = container_of(task, struct file_watch, task);
	struct node *node = watch->node;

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
	task_post(io_loop_executor(node->log), task, round_end);
}

static void round_begin(struct task *task)
{
	struct file_watch *watch = container_of(task, struct file_watch, task);

	wal_check_begin(&watch->log, watch->node->wal);
	task_post(io_thread_executor(watch->thread), task, round_check);
}

void file_watch_poll(struct file_watch *watch)
{
	struct node *node = watch->node;
	uint64_t now_ms = clock_mono_ms(io_loop_clock(node->main));

	if (file_watch_is_busy(watch) || node->stopping ||
	    (now_ms < watch->due_at_ms && !watch->deep_wanted))
		return;
	watch->begun++;
	watch->due_at_ms = now_ms + ROUND_MS;
	watch->deep = watch->deep_wanted;
	watch->deep_wanted = false;
	watch->has_key = node->peers != NULL;
	watch->lost = 0;
	buf_clear(&watch->names);
	task_post(io_loop_executor(node->log), &watch->task, round_begin);
}

uint64_t file_watch_request(struct file_watch *watch)
{
	uint64_t round = watch->begun + 1;

	watch->deep_wanted = true;
	file_watch_poll(watch);
	return round;
}

bool file_watch_has_finished(const struct file_watch *watch, uint64_t round)
{
	return watch->finished >= round;
}

struct slice file_watch_problem(const struct file_watch *watch)
{
	return buf_slice(&watch->problem);
}

/* ---- life ---- */

struct file_watch *file_watch_new(struct node *node)
{
	struct file_watch *watch = mem_zalloc(1, sizeof(*watch));

	watch->node = node;
	watch->thread = io_thread_new("file-watch");
	watch->due_at_ms = clock_mono_ms(io_loop_clock(node->main)) + ROUND_MS;
	return watch;
}

bool file_watch_is_busy(const struct file_watch *watch)
{
	return watch->finished != watch->begun;
}

void file_watch_free(struct file_watch **watchp)
{
	struct file_watch *watch = *watchp;

	*watchp = NULL;
	io_thread_free(&watch->thread);
	buf_fini(&watch->log.heads);
	buf_fini(&watch->names);
	buf_fini(&watch->problem);
	mem_free(watch);
}
