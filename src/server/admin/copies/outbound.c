/*
 * The switch for outbound connections (outbound.h), and `murderctl outbound`.
 */
#include "server/admin/copies/outbound.h"

#include "base/log.h"
#include "base/mem.h"
#include "cluster/directory/directory_command.h"
#include "node/core/trust/copy_settings.h"
#include "node/core/node_read.h"
#include "server/admin/admin_preview.h"
#include "server/core/outbound/cutoff.h"

#define LOOK_MS 500 /* while it is off: the directory may have caught up */

struct outbound {
	struct node *node;
	struct timer timer;
	struct task wake;
	atomic_bool woken;
	bool stopped;
	bool writing;
	struct keeper_write write;
};

static void written(struct keeper_write *write)
{
	struct outbound *outbound = write->owner;

	outbound->writing = false;
	if (write->err)
		LOG_WARN("cannot write %s/node: %s",
			 outbound->node->settings->data, err_text(write->err));
}

static void set_state(struct node *node, bool off)
{
	atomic_store(&node->outbound_off, off);
	cutoff_set(off);
	LOG_INFO("outbound connections are %s", off ? "off" : "on");
	node_announce(&node->events, NODE_EVENT_OUTBOUND_CHANGED);
}

/* Only a current directory turns it on, and none of an unfinished copy. */
static bool is_wanted_off(const struct node *node)
{
	bool is_current = !node->identity.copy_of[0] &&
			  replica_is_fresh(node_directory(node), UINT32_MAX);
	struct store_txn *txn;
	struct slice value;
	bool off;

	if (!node_read_begin(node, 0, &txn))
		return node->outbound_off;
	off = directory_setting_find(txn, SLICE_LIT(COPY_SETTING_OUTBOUND),
				     &value);
	if (!node_read_end(&txn))
		return node->outbound_off;
	return off || (node->outbound_off && !is_current);
}

static void look(struct timer *timer)
{
	struct outbound *outbound = container_of(timer, struct outbound, timer);
	struct node *node = outbound->node;
	bool off = is_wanted_off(node);

	if (off != node->outbound_off)
		set_state(node, off);
	if (off != node->identity.outbound_off && !outbound->writing) {
		node->identity.outbound_off = off;
		outbound->writing = true;
		keeper_write(node->keeper, &outbound->write, written);
	}
	if (off || node->identity.outbound_off)
		timer_set(io_loop_timers(node->main), timer, LOOK_MS);
}

static void woken(struct task *task)
{
	struct outbound *outbound = container_of(task, struct outbound, wake);

	atomic_store(&outbound->woken, false);
	if (!outbound->stopped)
		look(&outbound->timer);
}

static void on_applied(void *arg, const struct node_event *event)
{
	struct outbound *outbound = arg;
	bool changed = false;

	for (size_t i = 0; i < event->directory.count; i++)
		changed |=
			event->directory.events[i].kind ==
				DIRECTORY_EVENT_SETTING ||
			event->directory.events[i].kind == DIRECTORY_EVENT_MANY;
	if (changed && !atomic_exchange(&outbound->woken, true))
		task_post(io_loop_executor(outbound->node->main),
			  &outbound->wake, woken);
}

/* ---- life ---- */

struct outbound *outbound_new(struct node *node)
{
	struct outbound *outbound = mem_zalloc(1, sizeof(*outbound));

	outbound->node = node;
	outbound->write.owner = outbound;
	timer_init(&outbound->timer, look);
	if (node->identity.outbound_off)
		set_state(node, true);
	timer_set(io_loop_timers(node->main), &outbound->timer, 0);
	node_subscribe(&node->events, NODE_EVENT_DIRECTORY_APPLIED, on_applied,
		       outbound);
	return outbound;
}

void outbound_stop(struct outbound *outbound)
{
	outbound->stopped = true;
	timer_stop(io_loop_timers(outbound->node->main), &outbound->timer);
}

bool outbound_is_busy(const struct outbound *outbound)
{
	return outbound->writing || atomic_load(&outbound->woken);
}

void outbound_free(struct outbound **outboundp)
{
	mem_free(*outboundp);
	*outboundp = NULL;
}

/* ---- the commands ---- */

static void put_setting(struct admin_call *call, struct slice value)
{
	admin_put_setting(call, COPY_SETTING_OUTBOUND, value,
			  "cannot switch outbound connections", admin_done);
}

void admin_outbound_disable(struct admin_call *call)
{
	put_setting(call, SLICE_LIT(COPY_OUTBOUND_OFF));
}

void admin_outbound_enable(struct admin_call *call)
{
	if (call->node->identity.copy_of[0]) {
		admin_fail(call, ERR_BUSY,
			   "this copy is still being detached; see `murderctl "
			   "status`");
		return;
	}
	admin_would(call,
		    call->node->outbound_off ? ADMIN_FINAL : ADMIN_REVERSIBLE,
		    "connect to other servers, and send all queued mail and "
		    "events");
	admin_preview_note(call, "a copy would repeat what its original has "
				 "sent: see `murderctl queue list` and "
				 "`murderctl events list`");
	put_setting(call, SLICE_NONE);
}
