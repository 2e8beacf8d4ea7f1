/*
 * The files of the quarantine (quarantine.h).
 */
#include "node/core/quarantine.h"

#include <inttypes.h>

#include "io/disk.h"
#include "node/core/log_end.h"
#include "node/core/node.h"
#include "node/core/node_groups.h"
#include "raft/replica/divergence/divergence.h"
#include "raft/replica/replica_discard.h"
#include "store/flag_file.h"

struct listing {
	const char *parent;
	quarantine_visit *visit;
	void *arg;
	enum err err;
};

static bool has_flag(struct listing *listing, const char *path,
		     const char *name)
{
	enum err err = flag_file_find(io_disk(), path, name);

	if (err != ERR_NONE && err != ERR_NOTFOUND)
		listing->err = err;
	return err == ERR_NONE;
}

/* Takes only the names that quarantine_place makes, and not "g1-2.tar". */
static bool parse_name(const char *name, uint64_t *group_r)
{
	struct slice rest = slice_from(slice_str(name), 1);

	return name[0] == 'g' &&
	       strspn(name + 1, "0123456789abcdef-.") == rest.len &&
	       slice_to_u64(slice_cut(&rest, '-'), UINT32_MAX, group_r);
}

static void list_name(void *arg, const char *name)
{
	struct listing *listing = arg;
	struct quarantine_entry entry = { .name = name };
	struct buf path = { 0 };
	uint64_t group;

	if (listing->err || !parse_name(name, &group))
		return;
	buf_printf(&path, "%s/%s", listing->parent, name);
	entry.path = buf_cstr(&path);
	entry.group = (uint32_t)group;
	entry.parked = has_flag(listing, entry.path, QUARANTINE_PARKED_FILE);
	entry.diverged = has_flag(listing, entry.path, DIVERGED_FILE);
	entry.partial = has_flag(listing, entry.path, PARTIAL_FILE);
	if (!listing->err)
		listing->err = listing->visit(listing->arg, &entry);
	buf_fini(&path);
}

enum err quarantine_list(const char *data, quarantine_visit *visit, void *arg)
{
	struct listing listing = { .visit = visit, .arg = arg };
	struct disk *disk = io_disk();
	struct buf parent = { 0 };
	enum err err;

	buf_printf(&parent, "%s/" QUARANTINE_NAME, data);
	listing.parent = buf_cstr(&parent);
	err = disk->list(disk, listing.parent, list_name, &listing);
	buf_fini(&parent);
	return err && err != ERR_NOTFOUND ? err : listing.err;
}

static void ignore(void *arg unused_arg, const char *name unused_arg)
{
}

/* A crash just after the move leaves an empty replica of the same name. */
enum err quarantine_place(const char *data, uint32_t group, uint64_t raft_id,
			  struct buf *parent, struct buf *path)
{
	struct disk *disk = io_disk();
	enum err err;
	size_t len;

	buf_clear(parent);
	buf_printf(parent, "%s/" QUARANTINE_NAME, data);
	err = disk->mkdir(disk, buf_cstr(parent));
	if (err && err != ERR_EXISTS)
		return err;
	buf_clear(path);
	buf_printf(path, "%s/g%" PRIu32 "-%" PRIx64, buf_cstr(parent), group,
		   raft_id);
	len = path->len;
	for (unsigned n = 2;; n++) {
		err = disk->list(disk, buf_cstr(path), ignore, NULL);
		if (err)
			return err == ERR_NOTFOUND ? ERR_NONE : err;
		path->len = len;
		buf_printf(path, ".%u", n);
	}
}

/* ---- a diverged directory ---- */

struct directory_discard {
	struct replica_discard discard;
	struct task task;
	bool done;
};

static void discard_done(struct replica_discard *discard)
{
	container_of(discard, struct directory_discard, discard)->done = true;
}

static void discard_run(struct task *task)
{
	replica_discard(
		&container_of(task, struct directory_discard, task)->discard,
		discard_done);
}

static enum err discard_directory(struct node *node, const char *path)
{
	const char *data = node->settings->data;
	struct directory_discard op = { 0 };
	struct buf parent = { 0 };
	struct buf to = { 0 };
	enum err err = quarantine_place(
		data, 0, node->identity.replicas[0].raft_id, &parent, &to);

	if (!err)
		err = log_end_set_lost(
			node->log_end,
			"the log of the diverged directory was discarded",
			true);
	if (!err) {
		op.discard = (struct replica_discard){
			.path = path,
			.quarantine = buf_cstr(&to),
			.parents = { data, buf_cstr(&parent) },
			.disk = io_disk(),
			.wal = node->wal,
			.log_loop = io_loop_executor(node->log),
			.pool = io_pool_executor(node->pool),
		};
		task_post(op.discard.log_loop, &op.task, discard_run);
		while (!op.done)
			io_loop_turn(node->log);
		err = op.discard.err;
	}
	buf_fini(&parent);
	buf_fini(&to);
	return err;
}

enum err quarantine_directory(struct node *node, struct buf *why)
{
	struct buf path = { 0 };
	enum err err = ERR_NONE;

	node_group_path(node, 0, &path);
	if (!node->init && !node->join &&
	    flag_file_find(io_disk(), buf_cstr(&path), DIVERGED_FILE) ==
		    ERR_NONE)
		err = discard_directory(node, buf_cstr(&path));
	if (err)
		buf_printf(why,
			   "%s: cannot move the diverged replica "
			   "to " QUARANTINE_NAME "/: %s",
			   buf_cstr(&path), err_text(err));
	buf_fini(&path);
	return err;
}
