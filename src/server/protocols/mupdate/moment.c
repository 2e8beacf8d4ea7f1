/*
 * Who reads at which moment of the directory.
 *
 * take -> a young moment that has the index, or a new one -> give
 *    '- all are taken, or too many read: waits until one gives
 *
 * The environment may be replaced meanwhile (replica_env), as damaged or not
 * that of the others: who reads the old one reads on, as it is closed after the
 * loops; nobody joins him.
 */
#include "server/protocols/mupdate/moment.h"

#include "base/fault.h"
#include "base/mem.h"
#include "base/panic.h"
#include "server/core/conn/loop.h"
#include "server/protocols/mupdate/mupdate_service.h"
#include "server/protocols/mupdate/name_order.h"
#include "node/core/node.h"

struct moment {
	struct list link; /* in moments->open; the youngest is the first */
	struct server_loop *loop;
	const struct store_env *env;
	struct store_txn *txn;
	uint64_t index;      /* the log is in it up to here, or further */
	uint64_t since_ms;   /* monotonic */
	struct list readers; /* struct moment_reader */
	struct name_order order;
	struct timer end;
};

static struct moment_reader *reader_of(struct list *link)
{
	return link ? LIST_ENTRY(link, struct moment_reader, link) : NULL;
}

static uint64_t now_ms(const struct server_loop *loop)
{
	return clock_mono_ms(io_loop_clock(loop->io));
}

void moments_init(struct moments *moments, struct server_loop *loop)
{
	*moments = (struct moments){ .loop = loop };
	list_init(&moments->open);
	list_init(&moments->waiting);
}

struct moments *moments_of(const struct server_loop *loop)
{
	return &loop->node->server->mupdate->moments[loop->number];
}

/* ---- one begins ---- */

static void time_is_over(struct timer *timer);

/* NULL: the directory cannot be read. */
static struct moment *moment_new(struct server_loop *loop)
{
	struct replica *directory = node_directory(loop->node);
	uint64_t index = replica_applied(directory); /* first: it only grows */
	struct store_env *env = replica_env(directory);
	struct store_txn *txn;
	struct moment *moment;

	if (!env || store_read_begin(env, &txn))
		return NULL;
	moment = mem_zalloc(1, sizeof(*moment));
	moment->loop = loop;
	moment->env = env;
	moment->txn = txn;
	moment->index = index;
	moment->since_ms = now_ms(loop);
	list_init(&moment->readers);
	name_order_init(&moment->order);
	list_prepend(&moments_of(loop)->open, &moment->link);
	moments_of(loop)->count++;
	timer_init(&moment->end, time_is_over);
	timer_set(io_loop_timers(loop->io), &moment->end,
		  TUNED(moment_ms, MOMENT_MS));
	return moment;
}

/* One that others have begun, and that has all that the reader must see. */
static struct moment *find(struct server_loop *loop, uint64_t index)
{
	struct moment *moment;

	if (list_empty(&moments_of(loop)->open))
		return NULL;
	moment = LIST_ENTRY(moments_of(loop)->open.next, struct moment, link);
	return moment->index >= index &&
			       moment->env == replica_env(node_directory(
						      loop->node)) &&
			       now_ms(loop) - moment->since_ms < MOMENT_YOUNG_MS
		       ? moment
		       : NULL;
}

static void take(struct server_loop *loop, struct moment_reader *reader)
{
	struct moments *moments = moments_of(loop);
	struct moment *moment = find(loop, reader->index);

	if (moments->readers == MOMENT_READERS_MAX ||
	    (!moment && moments->count == MOMENTS_MAX)) {
		list_append(&moments->waiting, &reader->link);
		return;
	}
	if (!moment)
		moment = moment_new(loop);
	reader->moment = moment;
	if (moment) {
		list_append(&moment->readers, &reader->link);
		moments->readers++;
	}
	reader->ready(reader);
}

void moment_take(struct server_loop *loop, struct moment_reader *reader,
		 uint64_t index, moment_done *ready)
{
	MUST(!reader->moment);
	reader->index = index;
	reader->ready = ready;
	take(loop, reader);
}

struct store_txn *moment_txn(const struct moment_reader *reader)
{
	return reader->moment ? reader->moment->txn : NULL;
}

struct name_order *moment_order(const struct moment_reader *reader)
{
	return reader->moment ? &reader->moment->order : NULL;
}

/* ---- one ends ---- */

static void serve(struct task *task)
{
	struct server_loop *loop =
		container_of(task, struct moments, task)->loop;
	struct moment_reader *reader;
	struct list waiting;

	moments_of(loop)->serving = false;
	list_init(&waiting);
	list_splice(&waiting, &moments_of(loop)->waiting);
	while ((reader = reader_of(list_take(&waiting))))
		take(loop, reader);
}

/* Of one that has no reader left. */
static void moment_free(struct moment *moment)
{
	struct server_loop *loop = moment->loop;

	timer_stop(io_loop_timers(loop->io), &moment->end);
	store_end(&moment->txn);
	name_order_fini(&moment->order);
	list_remove(&moment->link);
	mem_free(moment);
	moments_of(loop)->count--;
}

/* The reader is in no list any more. */
static void leave(struct moment_reader *reader)
{
	struct server_loop *loop = reader->moment->loop;
	struct moments *moments = moments_of(loop);

	reader->moment = NULL;
	moments->readers--;
	if (moments->serving || list_empty(&moments->waiting))
		return;
	moments->serving = true;
	task_post(loop->executor, &moments->task, serve);
}

static void time_is_over(struct timer *timer)
{
	struct moment *moment = container_of(timer, struct moment, end);
	struct moment_reader *reader;

	while ((reader = reader_of(list_take(&moment->readers)))) {
		leave(reader);
		reader->over(reader);
	}
	moment_free(moment);
}

void moment_give(struct moment_reader *reader)
{
	struct moment *moment = reader->moment;

	if (!moment)
		return;
	list_remove(&reader->link);
	leave(reader);
	if (list_empty(&moment->readers))
		moment_free(moment);
}
