/*
 * Copies a body to a temporary file (body_spool.h): READ a piece at a replica,
 * WRITE it on a worker, and so on to the end.
 */
#include "server/protocols/lmtp/body_spool.h"

#include "base/mem.h"
#include "io/disk.h"
#include "server/core/conn/server.h"

struct body_spool {
	struct deliver *deliver;
	struct node *node;
	body_spool_done *done;
	struct deliver_piece piece;
	struct task task;
	uint64_t size;            /* so far */
	unsigned long long nonce; /* of the file's name, while it has one */
	int fd;                   /* or -1 */
	enum err err;
};

static void piece_read(struct bodies_read *read);

static void written(struct task *task)
{
	struct body_spool *spool = container_of(task, struct body_spool, task);

	if (spool->err || spool->size == spool->deliver->body.size)
		spool->done(spool->deliver);
	else
		deliver_read(spool->deliver, &spool->piece, spool->size, spool,
			     piece_read);
}

static enum err create_file(struct body_spool *spool, struct disk *disk)
{
	struct buf path = { 0 };
	enum err err;
	int fd;

	buf_printf(&path, "%s/sieve-%llx.tmp", spool->node->settings->data,
		   spool->nonce);
	err = disk->open(disk, buf_cstr(&path), DISK_NEW, &fd);
	if (!err) {
		spool->fd = fd;
		err = disk->unlink(disk, buf_cstr(&path));
	}
	buf_fini(&path);
	return err;
}

static void write_piece(struct task *task)
{
	struct body_spool *spool = container_of(task, struct body_spool, task);
	struct slice bytes = deliver_piece_bytes(&spool->piece);
	struct disk *disk = io_disk_nowait();

	if (bytes.len == 0)
		spool->err = ERR_UNAVAILABLE;
	else if (spool->fd < 0)
		spool->err = create_file(spool, disk);
	if (!spool->err)
		spool->err =
			disk->write(disk, spool->fd, spool->size, &bytes, 1);
	spool->size += bytes.len;
	task_post(spool->piece.read.home, task, written);
}

static void piece_read(struct bodies_read *read)
{
	struct body_spool *spool = read->owner;

	task_post(io_pool_executor(spool->node->pool), &spool->task,
		  write_piece);
}

struct body_spool *body_spool_new(struct deliver *deliver,
				  body_spool_done *done)
{
	struct body_spool *spool = mem_zalloc(1, sizeof(*spool));

	spool->deliver = deliver;
	spool->node = deliver->link->loop->node;
	spool->done = done;
	spool->fd = -1;
	spool->node->random->fill(spool->node->random, &spool->nonce,
				  sizeof(spool->nonce));
	deliver_read(deliver, &spool->piece, 0, spool, piece_read);
	return spool;
}

const int *body_spool_file(const struct body_spool *spool)
{
	return spool->err ? NULL : &spool->fd;
}

/* On a worker, because closing the file frees its blocks. */
static void destroy(struct task *task)
{
	struct body_spool *spool = container_of(task, struct body_spool, task);
	struct disk *disk = io_disk_nowait();

	if (spool->fd >= 0)
		disk->close(disk, spool->fd);
	buf_fini(&spool->piece.bytes);
	mem_free(spool);
}

void body_spool_free(struct body_spool **spoolp)
{
	struct body_spool *spool = *spoolp;

	*spoolp = NULL;
	if (spool)
		task_post(io_pool_executor(spool->node->pool), &spool->task,
			  destroy);
}
