/*
 * A file is a header and then the table's buffers as they are in memory. The
 * header is written last, and its checksum covers everything.
 */
#include "server/mail/mailbox/sort_file.h"

#include <inttypes.h>

#include "base/digest.h"
#include "base/fault.h"
#include "base/mem.h"
#include "base/version.h"
#include "cluster/directory/directory.h"
#include "cluster/mailgroup/mailgroup.h"
#include "io/disk.h"
#include "node/core/node_read.h"
#include "node/flow/job.h"

#define CHUNK ((size_t)1024 * 1024)

/* Fewer new messages than this are quickly read again. */
#define UNSAVED_MIN TUNED(sort_save_min, 2048)

struct header {
	uint64_t origin; /* see origin_of */
	uint64_t messages;
	struct sort_secret secret;
	uint64_t sizes[SORT_KEYS_PARTS];
	uint64_t checksum;
};

struct sort_file {
	struct disk *disk;
	int fd;
	bool saves;
	bool complete;
	struct buf path;
	struct buf new_path; /* while it is written */
	struct sort_keys *keys;
	struct header header;
	struct buf *parts[SORT_KEYS_PARTS];
	size_t part;
	size_t at; /* in the part */
	uint64_t offset;
	uint64_t checksum;
};

/* Differs for another mailbox, cluster, format or kind of machine. */
static uint64_t origin_of(const struct node *node, struct sort_cache_name name)
{
	const uint64_t numbers[] = { SORT_KEYS_VERSION,
				     sizeof(struct sort_entry), name.mailbox,
				     name.uidvalidity };
	const struct slice pieces[] = { slice_of(numbers, sizeof(numbers)),
					slice_str(node->identity.cluster),
					slice_str(VERSION_UNNUMBERED) };

	return xxh3_pieces(pieces, ARRAY_LEN(pieces));
}

static void add_folder(const struct node *node, struct buf *path)
{
	buf_printf(path, "%s/sort", node->settings->data);
}

static void add_to_checksum(struct sort_file *file, struct slice bytes)
{
	const uint64_t both[] = { file->checksum, xxh3(bytes) };

	file->checksum = xxh3(slice_of(both, sizeof(both)));
}

static struct sort_file *file_new(const struct node *node,
				  struct sort_cache_name name)
{
	struct sort_file *file = mem_zalloc(1, sizeof(*file));

	file->disk = io_disk();
	file->fd = -1;
	file->offset = sizeof(file->header);
	add_folder(node, &file->path);
	buf_printf(&file->path, "/%" PRIu64 "-%" PRIu32, name.mailbox,
		   name.uidvalidity);
	return file;
}

struct sort_keys *sort_file_close(struct sort_file **filep)
{
	struct sort_file *file = *filep;
	struct sort_keys *keys = NULL;

	if (!file)
		return NULL;
	*filep = NULL;
	if (file->fd >= 0)
		file->disk->close(file->disk, file->fd);
	if (!file->saves && file->complete)
		keys = file->keys;
	else if (!file->saves)
		sort_keys_free(&file->keys);
	buf_fini(&file->path);
	buf_fini(&file->new_path);
	mem_free(file);
	return keys;
}

/* ---- loading ---- */

static bool read_header(struct sort_file *file, uint64_t origin)
{
	struct disk *disk = file->disk;
	struct header *header = &file->header;
	uint64_t left;

	if (disk->open(disk, buf_cstr(&file->path), DISK_READ, &file->fd) ||
	    disk->size(disk, file->fd, &left) || left < sizeof(*header) ||
	    left > 2 * SORT_KEYS_BYTES_MAX ||
	    disk->read(disk, file->fd, 0, header, sizeof(*header)))
		return false;
	left -= sizeof(*header);
	for (size_t i = 0; i < SORT_KEYS_PARTS; i++) {
		if (header->sizes[i] > left)
			return false;
		left -= header->sizes[i];
	}
	return header->origin == origin;
}

struct sort_file *sort_file_load(const struct node *node,
				 struct sort_cache_name name)
{
	struct sort_file *file = file_new(node, name);

	if (!read_header(file, origin_of(node, name))) {
		(void)sort_file_close(&file);
		return NULL;
	}
	file->keys = sort_keys_new(&file->header.secret);
	sort_keys_parts(file->keys, file->parts);
	for (size_t i = 0; i < SORT_KEYS_PARTS; i++) {
		(void)buf_reserve(file->parts[i],
				  (size_t)file->header.sizes[i]);
		file->parts[i]->len = (size_t)file->header.sizes[i];
	}
	return file;
}

/* ---- saving ---- */

bool sort_file_is_due(const struct sort_keys *keys)
{
	return keys->unsaved >= UNSAVED_MIN &&
	       keys->unsaved >= keys->uids.count / 16;
}

/* Mail has the first claim on the disk. */
static bool create(const struct node *node, struct sort_file *file)
{
	struct disk *disk = file->disk;
	uint64_t free_bytes = 0;
	enum err err;

	add_folder(node, &file->new_path);
	err = disk->mkdir(disk, buf_cstr(&file->new_path));
	if (!err || err == ERR_EXISTS)
		err = disk->free_space(disk, buf_cstr(&file->new_path),
				       &free_bytes);
	if (err || free_bytes / 2 < node->settings->space_min +
					    sort_keys_bytes(file->keys))
		return false;
	buf_clear(&file->new_path);
	buf_printf(&file->new_path, "%s.new", buf_cstr(&file->path));
	return !disk->open(disk, buf_cstr(&file->new_path), DISK_CREATE,
			   &file->fd) &&
	       !disk->truncate(disk, file->fd, 0);
}

struct sort_file *sort_file_save(const struct node *node,
				 struct sort_cache_name name,
				 struct sort_keys *keys)
{
	struct sort_file *file = file_new(node, name);

	keys->unsaved = 0; /* a failure is not repeated with each command */
	file->saves = true;
	file->keys = keys;
	file->header.origin = origin_of(node, name);
	file->header.messages = keys->uids.count;
	file->header.secret = keys->secret;
	sort_keys_parts(keys, file->parts);
	for (size_t i = 0; i < SORT_KEYS_PARTS; i++)
		file->header.sizes[i] = file->parts[i]->len;
	if (!create(node, file))
		(void)sort_file_close(&file);
	return file;
}

/* ---- both ---- */

static enum err finish(struct sort_file *file)
{
	struct slice header = slice_of(&file->header, sizeof(file->header));
	struct disk *disk = file->disk;
	enum err err;

	add_to_checksum(file,
			slice_first(header, offsetof(struct header, checksum)));
	if (!file->saves) {
		if (file->checksum != file->header.checksum)
			return ERR_CORRUPT;
		sort_keys_recount(file->keys);
		return ERR_NONE;
	}
	file->header.checksum = file->checksum;
	err = disk->write(disk, file->fd, 0, &header, 1);
	return err ? err
		   : disk->rename(disk, buf_cstr(&file->new_path),
				  buf_cstr(&file->path));
}

static enum err transfer(struct sort_file *file)
{
	struct buf *part = file->parts[file->part];
	struct slice chunk =
		slice_first(slice_from(buf_slice(part), file->at), CHUNK);
	struct disk *disk = file->disk;
	enum err err = ERR_NONE;

	if (chunk.len > 0 && file->saves)
		err = disk->write(disk, file->fd, file->offset, &chunk, 1);
	else if (chunk.len > 0)
		err = disk->read(disk, file->fd, file->offset,
				 part->data + file->at, chunk.len);
	if (err)
		return err;
	add_to_checksum(file, chunk);
	file->offset += chunk.len;
	file->at += chunk.len;
	if (file->at == part->len) {
		file->part++;
		file->at = 0;
	}
	return ERR_NONE;
}

/* What a failed save leaves behind goes with the next sweep. */
bool sort_file_step(struct sort_file *file)
{
	if (file->part < SORT_KEYS_PARTS)
		return transfer(file) != ERR_NONE;
	file->complete = finish(file) == ERR_NONE;
	return true;
}

/* ---- sweeping ---- */

static struct store_txn *read_group(struct node *node, uint32_t group)
{
	struct store_txn *txn;

	return node_read_begin(node, group, &txn) ? txn : NULL;
}

/* 0 also if the mailbox is not on this node. */
static uint64_t count_messages(struct node *node, struct sort_cache_name name)
{
	struct store_txn *txn = read_group(node, 0);
	struct directory_mailbox mailbox;
	struct mailgroup_status status;
	bool found;

	if (!txn)
		return 0;
	found = directory_mailbox_find_id(txn, name.mailbox, &mailbox) &&
		mailbox.uidvalidity == name.uidvalidity;
	store_end(&txn);
	txn = found ? read_group(node, mailbox.group) : NULL;
	if (!txn)
		return 0;
	mailgroup_status_get(txn, name.mailbox, 0, &status);
	store_end(&txn);
	return status.exists;
}

static bool is_useful(struct node *node, struct slice file_name)
{
	struct sort_cache_name name;
	struct sort_file *file;
	uint64_t uidvalidity;
	bool useful;

	if (!slice_to_u64(slice_cut(&file_name, '-'), UINT64_MAX,
			  &name.mailbox) ||
	    !slice_to_u64(file_name, UINT32_MAX, &uidvalidity))
		return false;
	name.uidvalidity = (uint32_t)uidvalidity;
	file = file_new(node, name);
	useful = read_header(file, origin_of(node, name)) &&
		 file->header.messages <= 2 * count_messages(node, name);
	(void)sort_file_close(&file);
	return useful;
}

struct removal {
	struct node *node;
	bool takes_all;
	enum err err;
};

static void sweep_file(void *arg, const char *name)
{
	struct removal *removal = arg;
	struct disk *disk = io_disk();
	struct buf path = { 0 };
	enum err err;

	if (!removal->takes_all && is_useful(removal->node, slice_str(name)))
		return;
	add_folder(removal->node, &path);
	buf_printf(&path, "/%s", name);
	err = disk->unlink(disk, buf_cstr(&path));
	if (!err)
		PROBE("sort: a file of keys was removed");
	else if (err != ERR_NOTFOUND)
		removal->err = err;
	buf_fini(&path);
}

static enum err remove_files(struct node *node, bool takes_all)
{
	struct removal removal = { node, takes_all, ERR_NONE };
	struct disk *disk = io_disk();
	struct buf folder = { 0 };
	enum err err;

	add_folder(node, &folder);
	err = disk->list(disk, buf_cstr(&folder), sweep_file, &removal);
	if (err)
		PROBE("sort: there are no files of keys");
	else if (takes_all)
		err = disk->sync_dir(disk, buf_cstr(&folder));
	buf_fini(&folder);
	return err && err != ERR_NOTFOUND ? err : removal.err;
}

enum err sort_file_remove_all(struct node *node)
{
	return remove_files(node, true);
}

static enum err sweep_folder(struct flow *flow)
{
	(void)remove_files(flow->node, false); /* the next sweep tries again */
	return ERR_NONE;
}

static struct flow_next sweep(struct flow *flow)
{
	return flow_on_pool(flow, sweep_folder, FLOW_DONE);
}

static const struct flow_step steps[] = {
	{ "remove unused files", sweep, THEN_END, WAITS_LONG },
};

static const struct flow_table sweep_table = FLOW_TABLE("sort keys", steps);

/* Removes the files of mailboxes that have gone or shrunk. */
const struct job_type sort_sweeper_job = {
	.name = "sort-keys",
	.table = &sweep_table,
	.every_ms = UINT64_C(10) * 60 * 1000,
	.knob = "sort_sweep_ms",
};
