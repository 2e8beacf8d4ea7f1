/*
 * The managers at work: the node that leads the directory looks twice a second
 * at what is recorded and reported, and does the next step of each group
 * (plan.h). It also looks as soon as a step is done or a report has news.
 * On every node: the group's leader carries out what it is asked to. All calls
 * are made on the main loop.
 */
#ifndef SERVER_MANAGER_H
#define SERVER_MANAGER_H

#include <stdbool.h>
#include <stdint.h>

#include "base/slice.h"

struct manager;
struct node;

/* A report or a record has changed. `news`: in more than its indexes. */
void manager_notify(struct manager *manager, bool news);

/*
 * An order has come from `node`, as its link proves. It is carried out if that
 * node votes in the directory, as far as this one knows; else it is lost, and
 * given again if it was right.
 */
void manager_order(struct manager *manager, uint32_t node, struct slice octets);

/* The handler of TOLD_LAST_COPY_READ. */
void manager_on_last_copy(struct node *node, uint32_t from,
			  struct slice payload);

#endif
