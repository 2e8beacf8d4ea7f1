/*
 * Strands on shared threads, and loops that admit guests (crew.h).
 */
#include "io/crew.h"

#include <criterion/criterion.h>
#include <pthread.h>
#include <semaphore.h>
#include <stdatomic.h>

#include "base/attr.h"

#define STRANDS 6

struct bench {
	struct io_crew *crew;
	struct io_strand *strands[STRANDS]; /* the first one blocks */
	struct io_loop *loop;               /* admits guests */
	struct io_loop *client;             /* shares wake-ups */
	sem_t done;
};

static void bench_init(struct bench *b)
{
	b->crew = io_crew_new("crew");
	for (unsigned i = 0; i < STRANDS; i++)
		b->strands[i] = io_strand_new(
			b->crew, i == 0 ? IO_STRAND_BLOCKS : IO_STRAND_QUICK);
	b->loop = io_loop_new("host");
	b->client = io_loop_new("client");
	io_loop_share(b->loop, IO_SHARE_THREAD);
	io_loop_share(b->client, IO_SHARE_WAKEUPS);
	io_loop_allow_spin(b->loop, SPIN_LONG);
	io_loop_allow_spin(b->client, SPIN_BRIEFLY);
	io_loop_start(b->loop);
	io_loop_start(b->client);
	cr_assert_eq(sem_init(&b->done, 0, 0), 0);
}

static void loop_end(struct io_loop **loop)
{
	io_loop_stop(*loop);
	io_loop_join(*loop);
	io_loop_free(loop);
}

static void bench_fini(struct bench *b)
{
	for (unsigned i = 0; i < STRANDS; i++)
		io_strand_free(&b->strands[i]);
	loop_end(&b->client);
	loop_end(&b->loop);
	io_crew_free(&b->crew);
	cr_assert_eq(sem_destroy(&b->done), 0);
}

static struct executor *strand(struct bench *b, unsigned i)
{
	return io_strand_executor(b->strands[i]);
}

static void await(sem_t *sem)
{
	while (sem_wait(sem) != 0)
		continue;
}

/* ---- order ---- */

struct job {
	struct task task;
	unsigned *count; /* of its strand, without a lock */
	unsigned seen;
};

static void job_run(struct task *task)
{
	struct job *job = container_of(task, struct job, task);

	job->seen = (*job->count)++;
}

Test(crew, each_strand_keeps_its_order)
{
	static struct job jobs[1000][STRANDS];
	unsigned counts[STRANDS] = { 0 };
	struct bench b;

	bench_init(&b);
	for (unsigned i = 0; i < ARRAY_LEN(jobs); i++)
		for (unsigned k = 0; k < STRANDS; k++) {
			jobs[i][k].count = &counts[k];
			task_post(strand(&b, k), &jobs[i][k].task, job_run);
		}
	bench_fini(&b);
	for (unsigned i = 0; i < ARRAY_LEN(jobs); i++)
		for (unsigned k = 0; k < STRANDS; k++)
			cr_assert_eq(jobs[i][k].seen, i);
}

/* ---- slow tasks ---- */

struct gate {
	struct task task;
	struct bench *bench;
	sem_t open;
};

static void gate_run(struct task *task)
{
	struct gate *gate = container_of(task, struct gate, task);

	(void)sem_post(&gate->bench->done);
	await(&gate->open);
}

static void gate_post(struct gate *gate, struct bench *b, unsigned i)
{
	gate->bench = b;
	(void)sem_init(&gate->open, 0, 0);
	task_post(strand(b, i), &gate->task, gate_run);
}

Test(crew, all_strands_may_be_stuck_at_once)
{
	struct gate gates[STRANDS];
	struct bench b;

	bench_init(&b);
	for (unsigned i = 0; i < STRANDS; i++)
		gate_post(&gates[i], &b, i);
	for (unsigned i = 0; i < STRANDS; i++)
		await(&b.done);
	for (unsigned i = 0; i < STRANDS; i++)
		cr_assert_eq(sem_post(&gates[i].open), 0);
	bench_fini(&b);
}

struct result {
	struct task task;
	struct gate gate;
	struct bench *bench;
};

static void result_arrives(struct task *task)
{
	(void)sem_post(&container_of(task, struct result, task)->bench->done);
}

/* Its worker goes on with the gate, and still owes the loop a wake-up. */
static void result_run(struct task *task)
{
	struct result *result = container_of(task, struct result, task);

	gate_post(&result->gate, result->bench, 2);
	task_post(io_loop_executor(result->bench->loop), task, result_arrives);
}

Test(crew, a_result_does_not_wait_for_the_next_task)
{
	for (unsigned i = 0; i < 10; i++) {
		struct bench b;
		struct result result = { .bench = &b };

		bench_init(&b);
		task_post(strand(&b, 1), &result.task, result_run);
		await(&b.done);
		await(&b.done);
		cr_assert_eq(sem_post(&result.gate.open), 0);
		bench_fini(&b);
	}
}

/* ---- guests ---- */

/* The way of a write: client, loop, strand 0, loop, a strand, loop. */
struct trip {
	struct task task;
	struct bench *bench;
	unsigned strand;
	unsigned step;
	unsigned *on_loop; /* shared by all trips, without a lock */
};

#define TRIP_STEPS (6 * 500)

static void trip_run(struct task *task)
{
	struct trip *trip = container_of(task, struct trip, task);
	struct bench *b = trip->bench;
	struct executor *loop = io_loop_executor(b->loop);
	struct executor *way[] = {
		io_loop_executor(b->client), loop, strand(b, 0), loop,
		strand(b, trip->strand),     loop,
	};

	if (way[trip->step % 6] == loop && io_loop_here(b->loop))
		++*trip->on_loop;
	if (++trip->step == TRIP_STEPS)
		(void)sem_post(&b->done);
	else
		task_post(way[trip->step % 6], task, trip_run);
}

/* No timer runs, so a lost wake-up hangs. */
Test(crew, no_wakeup_is_lost_and_a_loop_has_one_runner)
{
	for (unsigned count = 1; count <= 8; count *= 2) {
		struct trip trips[8];
		unsigned on_loop = 0;
		struct bench b;

		bench_init(&b);
		for (unsigned i = 0; i < count; i++) {
			trips[i] = (struct trip){
				.bench = &b,
				.strand = 1 + i % (STRANDS - 1),
				.on_loop = &on_loop,
			};
			task_post(io_loop_executor(b.client), &trips[i].task,
				  trip_run);
		}
		for (unsigned i = 0; i < count; i++)
			await(&b.done);
		bench_fini(&b);
		cr_assert_eq(on_loop, count * TRIP_STEPS / 2);
	}
}

struct alarm {
	struct task task;
	struct timer timer;
	struct bench *bench;
	pthread_t setter;
	bool by_guest;
};

static void alarm_fire(struct timer *timer)
{
	struct alarm *alarm = container_of(timer, struct alarm, timer);

	alarm->by_guest = !pthread_equal(alarm->setter, pthread_self());
	(void)sem_post(&alarm->bench->done);
}

static void alarm_set(struct task *task)
{
	struct alarm *alarm = container_of(task, struct alarm, task);

	alarm->setter = pthread_self();
	timer_set(io_loop_timers(alarm->bench->loop), &alarm->timer, 1);
}

static void alarm_begin(struct task *task)
{
	struct alarm *alarm = container_of(task, struct alarm, task);

	task_post(io_loop_executor(alarm->bench->loop), task, alarm_set);
}

Test(crew, a_timer_that_a_guest_sets_fires_on_the_loop)
{
	struct bench b;
	struct alarm alarm = { .bench = &b };

	bench_init(&b);
	timer_init(&alarm.timer, alarm_fire);
	while (!alarm.by_guest) { /* the loop may not have been asleep */
		task_post(strand(&b, 1), &alarm.task, alarm_begin);
		await(&b.done);
	}
	bench_fini(&b);
}

struct errand {
	struct task task;
	struct bench *bench;
	struct io_loop *other;
	pthread_t sender;
	unsigned sent;
	bool by_sender;
};

static void errand_arrive(struct task *task)
{
	struct errand *errand = container_of(task, struct errand, task);

	errand->by_sender |= pthread_equal(errand->sender, pthread_self()) != 0;
	(void)sem_post(&errand->bench->done);
}

static void errand_send(struct task *task)
{
	struct errand *errand = container_of(task, struct errand, task);
	bool early = ++errand->sent % 2 == 0;

	errand->sender = pthread_self();
	task_post(io_loop_executor(errand->other), task, errand_arrive);
	if (early)
		io_hand_over();
}

/* Else the work of the bulk loop could delay the log loop's heartbeats. */
Test(crew, the_thread_of_a_host_visits_no_other_loop)
{
	struct bench b;
	struct errand errand = { .bench = &b, .other = io_loop_new("other") };

	bench_init(&b);
	io_loop_share(errand.other, IO_SHARE_THREAD);
	io_loop_start(errand.other);
	for (unsigned i = 0; i < 1000; i++) {
		task_post(io_loop_executor(b.loop), &errand.task, errand_send);
		await(&b.done);
	}
	bench_fini(&b);
	loop_end(&errand.other);
	cr_assert_not(errand.by_sender);
}

/* ---- before the end of a turn ---- */

struct parcel {
	struct task send;
	struct task arrive;
	struct bench *bench;
	struct executor *to;
	sem_t arrived;
	unsigned count;
};

static void parcel_arrive(struct task *task)
{
	struct parcel *parcel = container_of(task, struct parcel, arrive);

	parcel->count++;
	io_hand_over(); /* perhaps as a guest, inside the sender's call */
	(void)sem_post(&parcel->arrived);
}

static void parcel_send(struct task *task)
{
	struct parcel *parcel = container_of(task, struct parcel, send);

	task_post(parcel->to, &parcel->arrive, parcel_arrive);
	io_hand_over();
	await(&parcel->arrived);
	(void)sem_post(&parcel->bench->done);
}

Test(crew, work_that_is_handed_over_starts_within_the_turn)
{
	struct bench b;
	struct parcel parcel = { .bench = &b };

	bench_init(&b);
	cr_assert_eq(sem_init(&parcel.arrived, 0, 0), 0);
	for (unsigned i = 0; i < 1000; i++) {
		parcel.to = i % 2 ? strand(&b, 1) : io_loop_executor(b.loop);
		task_post(io_loop_executor(b.client), &parcel.send,
			  parcel_send);
		await(&b.done);
	}
	bench_fini(&b);
	cr_assert_eq(parcel.count, 1000);
}
