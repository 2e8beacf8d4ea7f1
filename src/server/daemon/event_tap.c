/*
 * Gives the events of the log to a node's history and traces.
 */
#include "base/log_event.h"
#include "server/core/conn/trace.h"
#include "server/daemon/daemon.h"
#include "server/logbook/logbook.h"

static void take_event(void *node, struct slice line)
{
	logbook_take(node, line);
	traces_take(node, line);
}

void node_tap_events(struct node *node)
{
	log_event_set_tap(node ? take_event : NULL, node);
}
