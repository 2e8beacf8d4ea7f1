/*
 * Lookups that share a query, and are cancelled while its thread runs.
 */
#include <criterion/criterion.h>

#include "base/attr.h"
#include "io/loop.h"
#include "io/net/lookup.h"

#define ROUNDS 50
#define CALLERS 12

struct caller {
	struct lookup lookup;
	bool is_pending;
};

static void found(struct task *task)
{
	struct caller *caller = container_of(task, struct caller, lookup.task);

	cr_assert(caller->is_pending);
	cr_assert_not_null(caller->lookup.list, "%s", caller->lookup.why);
	caller->is_pending = false;
}

Test(lookup, each_ends_once_unless_it_was_cancelled)
{
	static const struct io_place places[] = {
		{ .host = "localhost", .port = 1 },
		{ .host = "127.0.0.1", .port = 1 },
		{ .host = "localhost", .port = 2 },
	};
	struct io_loop *loop = io_loop_new("test");
	struct caller callers[CALLERS];

	for (unsigned round = 0; round < ROUNDS; round++) {
		for (unsigned i = 0; i < CALLERS; i++) {
			callers[i].is_pending = true;
			lookup_start(&callers[i].lookup,
				     &places[i % ARRAY_LEN(places)],
				     io_loop_executor(loop), found);
			cr_assert(callers[i].is_pending);
		}
		for (unsigned i = round % 2; i < CALLERS; i += 2)
			if (lookup_cancel(&callers[i].lookup))
				callers[i].is_pending = false;
		for (unsigned i = 0; i < CALLERS; i++) {
			while (callers[i].is_pending)
				io_loop_turn(loop);
			lookup_fini(&callers[i].lookup);
		}
	}
	io_loop_free(&loop);
}
