/*
 * The order of a listing whose row has USE_SORT (admin_commands.def).
 *
 * Handlers send their items in any order. murderctl and the REST API sort them,
 * so the daemon never holds a whole list.
 */
#ifndef SERVER_ADMIN_ADMIN_ORDER_H
#define SERVER_ADMIN_ADMIN_ORDER_H

#include <jansson.h>

#include "base/attr.h"
#include "base/buf.h"
#include "server/admin/admin_arg.h"

#define ADMIN_ORDER_TEXT_MAX 128 /* bytes of a text that are compared */

/* Keys of the items. After a '-', larger numbers come first. */
struct admin_order {
	struct slice key; /* empty: the order is the handler's */
	struct slice tie; /* decides between items with the same value */
	bool is_reversed;
};

/*
 * The order that a request asks for with "sort" and "reverse". `declared` are
 * the arguments of its row. False: the row has no such column.
 */
must_use bool admin_order_read(const struct admin_arg *declared,
			       const json_t *args, struct admin_order *order_r);

/* Appends the item's place in the order, as UTF-8. Null is the least value. */
void admin_order_key(const struct admin_order *order, const json_t *item,
		     struct buf *out);

/* Compares two such keys. */
int admin_order_cmp(const struct admin_order *order, struct slice a,
		    struct slice b);

#endif
