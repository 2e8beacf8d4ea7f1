/*
 * What a loop is made of, for the files of this folder that put handles of
 * libuv on it. No other folder includes this.
 */
#ifndef IO_LOOP_UV_H
#define IO_LOOP_UV_H

#include <pthread.h>
#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>

#include <uv.h>

#include "io/handoff.h"
#include "io/loop.h"
#include "io/spin.h"

/* One read: a turn's share of a connection, and the most of `input`. */
#define LOOP_READ_SIZE (64 * 1024) /* octets */

/* The time for the input of one party in a turn; the rest waits. */
#define LOOP_SHARE_US 2000

/* After a longer step the party rests as long: others need several turns. */
#define LOOP_STEP_US 10000
#define LOOP_REST_MAX_MS 200

/* Parties that are equal modulo this have one share. Twice a prime. */
#define LOOP_SHARES 502

struct loop_share;

struct loop_signal {
	uv_signal_t uv;
	io_signal *handler;
	void *arg;
};

struct io_loop {
	uv_loop_t uv;
	uv_poll_t wakeup; /* keeps the loop alive as well */
	int wakeup_fd;    /* eventfd */
	uv_timer_t alarm; /* stands at the earliest deadline of `timers` */
	uint64_t alarm_at_ms;
	struct executor executor;
	struct clock clock;
	struct timers timers;
	struct list turn_end;  /* hooks of this turn */
	struct list turn_next; /* hooks that make the next turn not wait */
	uint8_t *read_buf;     /* LOOP_READ_SIZE octets; of one callback */
	uint64_t turns;
	struct loop_share *shares[LOOP_SHARES]; /* made when first used */
	struct task stop_task;
	bool stopping;    /* on the loop's thread */
	unsigned closing; /* streams that end without their owner's help */
	struct loop_signal signals[IO_SIGNALS_MAX];
	size_t signal_count;
	struct spin spin; /* of its own thread */
	char name[16];
	pthread_t thread; /* of io_loop_start */

	/* from any thread */
	atomic_uintptr_t runner; /* pthread_self of who turns it; 0: nobody */
	atomic_bool stop_asked;
	atomic_uint load; /* connections; for the listener's choice */
	struct io_sleeper sleeper;
	pthread_mutex_t baton; /* of the thread that runs the loop's code */
	bool hosting;          /* it runs and admits guests; under `baton` */
	bool vacant;           /* its own thread waits; under `baton` */
	pthread_mutex_t lock;
	struct list posted; /* tasks; under `lock` */
	bool sleeps;        /* it has found none, and waits; under `lock` */
};

/* Runs the hook at the start of the next turn, which does not wait. */
void loop_at_next_turn(struct io_loop *loop, struct io_hook *hook);

/*
 * Runs the hook at once, or in order in a later turn if the party has used its
 * share. Party 0 never waits. Nothing happens if the hook is set.
 */
void loop_run_for(struct io_loop *loop, uint64_t party, struct io_hook *hook);

#endif
