/*
 * The requests that clients have made on one object, and the rule that some
 * order of them explains all responses (linearizability).
 *
 * A request takes effect at one instant between its start and its response. One
 * without a response may take effect at any later time, or never. The object's
 * state is a number, and 0 means that it does not exist.
 */
#ifndef TEST_SIM_WEB_HISTORY_H
#define TEST_SIM_WEB_HISTORY_H

#include <stdbool.h>
#include <stdint.h>

#include "base/buf.h"
#include "base/err.h"

#define HISTORY_NAME_MAX 32
#define HISTORY_SLOTS 64 /* requests that are open or have no response */

struct call;

/* Applies a write to `state`. False: its condition does not hold. */
typedef bool call_apply(const struct call *call, uint32_t *state);

struct call {
	const char *verb;
	call_apply *apply; /* NULL: a read */
	uint32_t expected; /* for `apply` */
	uint32_t value;    /* for `apply`; of a read, the state that it saw */
	bool refused;      /* the response says that the condition has failed */

	/* Set by the history. */
	struct history *history;
	enum outcome outcome;
	bool is_over;
	unsigned slot;
	uint64_t began_us;
};

/* Zeroed, with a name. */
struct history {
	char name[HISTORY_NAME_MAX];
	struct buf events; /* starts and ends that are not checked yet */
	struct buf orders; /* the outcomes of all orders that are possible */
	struct call *slots[HISTORY_SLOTS];
	unsigned unknown; /* writes without a response */
};

/* Before the request is sent. The copy that it returns is never freed. */
struct call *history_begin(struct history *history, struct call call);

/*
 * OUTCOME_DONE needs `value` of a read and `refused` of a write. The run fails
 * if no order explains the responses; that is checked as soon as all requests
 * that began earlier have ended.
 */
void history_end(struct call *call, enum outcome outcome);

/* False: so many writes have no response that clients should only read. */
bool history_has_room(const struct history *history);

#endif
