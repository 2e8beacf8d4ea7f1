/*
 * Which read index a command may share. The test answers the requests itself.
 */
#include <criterion/criterion.h>

#include "base/attr.h"
#include "server/core/conn/shared_reads.h"
#include "../../../support/drivers.h"

struct command {
	struct shared_read wait;
	bool ended;
};

static struct task_queue queue;
static struct clock_manual manual;
static struct shared_reads reads;
static struct read_index *requests[4];
static size_t request_count;

static void request(unused_arg void *arg, struct read_index *read,
		    read_index_done *done)
{
	cr_assert_lt(request_count, ARRAY_LEN(requests));
	read->done = done;
	requests[request_count++] = read;
}

static void answer(size_t number, enum err err)
{
	requests[number]->err = err;
	requests[number]->done(requests[number]);
}

static void ended(struct task *task)
{
	container_of(task, struct command, wait.task)->ended = true;
}

static void await(struct command *command, uint64_t mark)
{
	*command = (struct command){ .wait.err = ERR_INVALID };
	shared_reads_await(&reads, mark, &command->wait, ended);
	cr_assert_not(command->ended);
	(void)task_queue_drain(&queue);
}

static void begin(void)
{
	task_queue_init(&queue);
	clock_manual_init(&manual, 1000, 0);
	reads = (struct shared_reads){
		.home = &queue.executor,
		.clock = &manual.clock,
		.request = request,
	};
}

TestSuite(shared_reads, .init = begin);

Test(shared_reads, a_request_serves_all_commands_that_began_before_it)
{
	uint64_t mark = shared_reads_mark(&reads);
	struct command first, during, after;

	await(&first, mark);
	await(&during, mark);
	cr_expect_not(first.ended || during.ended);
	answer(0, ERR_NONE);
	await(&after, mark);
	cr_expect(first.ended && during.ended && after.ended);
	cr_expect_not(first.wait.err || during.wait.err || after.wait.err);
	cr_expect_eq(request_count, 1);
}

Test(shared_reads, a_request_serves_no_command_that_began_after_it)
{
	struct command first, during, after;

	await(&first, shared_reads_mark(&reads));
	await(&during, shared_reads_mark(&reads));
	answer(0, ERR_NONE);
	cr_expect_not(during.ended);
	answer(1, ERR_NONE);
	cr_expect(during.ended);
	await(&after, shared_reads_mark(&reads));
	cr_expect_not(after.ended);
	answer(2, ERR_NONE);
	cr_expect(after.ended);
}

Test(shared_reads, a_failure_reaches_its_commands_and_no_later_one)
{
	uint64_t mark = shared_reads_mark(&reads);
	struct command first, during, after;

	await(&first, mark);
	await(&during, mark);
	answer(0, ERR_TIMEOUT);
	cr_expect_eq(first.wait.err, ERR_TIMEOUT);
	cr_expect_eq(during.wait.err, ERR_TIMEOUT);
	await(&after, mark);
	cr_expect_not(after.ended);
	answer(1, ERR_NONE);
	cr_expect_eq(after.wait.err, ERR_NONE);
}

Test(shared_reads, an_old_request_is_not_shared)
{
	uint64_t mark = shared_reads_mark(&reads);
	struct command first, during, after;

	await(&first, mark);
	manual.mono += SHARED_READ_AGE_MS + 1;
	await(&during, mark);
	answer(0, ERR_NONE);
	cr_expect_not(during.ended);
	answer(1, ERR_NONE);
	manual.mono += SHARED_READ_AGE_MS + 1;
	await(&after, mark);
	cr_expect_not(after.ended);
	answer(2, ERR_NONE);
	cr_expect(after.ended);
}
