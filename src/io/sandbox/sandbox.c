/*
 * One call (sandbox.h). The calling thread talks to the worker, and watches its
 * CPU time: a slow or stopped machine makes no job fail.
 */
#include "io/sandbox/sandbox.h"

#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <sys/mman.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/fault.h"
#include "base/log_event.h"
#include "base/panic.h"
#include "base/time_units.h"
#include "io/clock.h"
#include "io/pool.h"
#include "io/sandbox/failures.h"
#include "io/sandbox/jail.h"
#include "io/sandbox/serve.h"
#include "io/sandbox/wire.h"
#include "io/sandbox/workers.h"
#include "io/sys.h"

/* Builds for tests are that much slower. */
#ifdef ENABLE_FAULTS
#define CPU_PERCENT TUNED(sandbox_cpu_percent, 2000)
#else
#define CPU_PERCENT 100
#endif

#define ASIDE_CPU_MS 10
#define CROWDED_CPU_MS 200 /* on the last thread for users' work */
#define DEMOTE_CPU_MS 500
#define ASIDE_STALLED_MS 500
#define STALLED_MS TUNED(sandbox_stalled_ms, 60000) /* without any CPU time */

enum ending {
	ENDED_WELL,
	ENDED_CRASHED,
	ENDED_KILLED,
	ENDED_STARVED,
	ENDED_OVERRUN,
	ENDED_STALLED,
	ENDED_MALFORMED,
	ENDED_REFUSED,
	ENDED_LACKING,
	ENDED_UNWANTED,
	ENDED_CROWDED,
	ENDED_UNSTARTED,
};

static const struct {
	enum err err;
	const char *reason; /* NULL: the job is not to blame */
} endings[] = {
	[ENDED_WELL] = { ERR_NONE, NULL },
	[ENDED_CRASHED] = { ERR_CANNOT, "crashed or ran out of memory" },
	[ENDED_KILLED] = { ERR_UNAVAILABLE, "was killed" },
	[ENDED_STARVED] = { ERR_UNAVAILABLE, "may have lacked memory" },
	[ENDED_OVERRUN] = { ERR_CANNOT, "took too much CPU time" },
	[ENDED_STALLED] = { ERR_UNAVAILABLE, "stood still" },
	[ENDED_MALFORMED] = { ERR_CANNOT, "gave an invalid result" },
	[ENDED_REFUSED] = { ERR_CANNOT, "refused its input" },
	[ENDED_LACKING] = { ERR_CANNOT, "needed a file" },
	[ENDED_UNWANTED] = { ERR_CANCELLED, NULL },
	[ENDED_CROWDED] = { ERR_UNAVAILABLE, NULL },
	[ENDED_UNSTARTED] = { ERR_UNAVAILABLE, NULL },
};

struct attempt {
	const struct sandbox_call *call;
	enum err host_err;      /* of call->answer */
	struct sandbox_job job; /* without a worker */

	struct worker *worker;
	struct wire wire;
	enum ending broken; /* what it means if the wire fails */
	uint64_t watched_ms;
	uint64_t first_cpu_ns; /* at the first look; 0: none yet */
	uint64_t last_cpu_ns;
	uint64_t used_ms; /* of CPU time */
	uint64_t stalled_ms;
	bool is_last; /* of its worker, which a long job may leave large */
};

static bool ask_host(struct sandbox_job *job, struct slice question,
		     struct buf *answer)
{
	struct attempt *a = container_of(job, struct attempt, job);
	const struct sandbox_call *call = a->call;

	buf_clear(answer);
	if (!a->host_err)
		a->host_err =
			call->answer && question.len <= SANDBOX_QUESTION_MAX
				? call->answer(call->arg, question, answer)
				: ERR_SYNTAX;
	return !a->host_err;
}

static enum ending take(struct attempt *a, bool succeeded, struct slice result)
{
	const struct sandbox_call *call = a->call;

	if (a->host_err)
		return a->host_err == ERR_SYNTAX ? ENDED_MALFORMED : ENDED_WELL;
	if (!succeeded)
		return ENDED_REFUSED;
	return result.len <= call->result_max && call->take(call->arg, result)
		       ? ENDED_WELL
		       : ENDED_MALFORMED;
}

static enum ending run_here(struct attempt *a)
{
	const struct job_kind *kind = a->call->kind;
	struct buf result = { 0 };
	enum ending ending;
	bool succeeded;

	a->job = (struct sandbox_job){ .input = a->call->input,
				       .ask = ask_host };
	succeeded = kind->run(&a->job, &result);
	ending = take(a, succeeded, buf_slice(&result));
	buf_fini(&result);
	return ending;
}

/* ---- in a worker ---- */

static void judge_progress(struct attempt *a)
{
	uint64_t cpu_ns = worker_cpu_ns(a->worker);
	uint64_t used_ms;

	if (cpu_ns > a->last_cpu_ns) {
		a->last_cpu_ns = cpu_ns;
		a->stalled_ms = 0;
	}
	if (a->first_cpu_ns == 0)
		a->first_cpu_ns = cpu_ns;
	a->stalled_ms += WORKER_WATCH_MS;
	used_ms = (a->last_cpu_ns - a->first_cpu_ns) / NS_PER_MS;
	/* Waiting for a CPU is no reason for more workers. */
	if ((used_ms >= ASIDE_CPU_MS || a->stalled_ms > ASIDE_STALLED_MS) &&
	    !io_pool_step_aside() && used_ms > CROWDED_CPU_MS)
		a->broken = ENDED_CROWDED;
	if (used_ms > DEMOTE_CPU_MS && !a->is_last) {
		a->is_last = true;
		worker_demote(a->worker);
	}
	a->used_ms = used_ms * 100 / CPU_PERCENT;
	if (a->used_ms > SANDBOX_CPU_MS + a->call->more_cpu_ms)
		a->broken = ENDED_OVERRUN;
	else if (a->stalled_ms > STALLED_MS)
		a->broken = ENDED_STALLED;
}

static bool goes_on(struct wire *wire)
{
	struct attempt *a = container_of(wire, struct attempt, wire);
	uint64_t now_ms = clock_mono_ms(io_clock());

	if (now_ms < a->watched_ms + WORKER_WATCH_MS / 2)
		return true;
	a->watched_ms = now_ms;
	judge_progress(a);
	if (a->call->is_unwanted && a->call->is_unwanted(a->call->arg))
		a->broken = ENDED_UNWANTED;
	return a->broken == ENDED_CRASHED;
}

static enum ending converse(struct attempt *a)
{
	const struct sandbox_call *call = a->call;
	struct wire_head head = { .type = WIRE_JOB };
	struct buf *heard = &a->worker->heard;
	struct buf *answer = &a->worker->answer;
	struct slice bytes = call->input;

	MUST(strlen(call->kind->name) < sizeof(head.kind));
	memcpy(head.kind, call->kind->name, strlen(call->kind->name));
	while (sandbox_send(&a->wire, head, bytes) &&
	       sandbox_receive(&a->wire,
			       call->result_max + SANDBOX_QUESTION_MAX, &head,
			       heard)) {
		if (head.type == WIRE_LACKING)
			return ENDED_LACKING;
		if (head.type != WIRE_QUESTION)
			return take(a, head.type == WIRE_RESULT,
				    buf_slice(heard));
		head.type = ask_host(&a->job, buf_slice(heard), answer)
				    ? WIRE_ANSWER
				    : WIRE_GIVE_UP;
		bytes = a->host_err ? SLICE_NONE : buf_slice(answer);
	}
	return a->wire.is_garbled ? ENDED_MALFORMED : a->broken;
}

static bool is_killed(int status)
{
	return WIFSIGNALED(status) && WTERMSIG(status) == SIGKILL;
}

/* Logs its last words, and returns its wait status. */
static int bury(struct worker *worker)
{
	struct buf words = { 0 };
	int status = worker_end(worker, &words);

	for (struct slice rest = buf_slice(&words); rest.len > 0;) {
		struct slice line = slice_cut(&rest, '\n');
		struct log_event event;

		log_event_begin(&event, "sandbox_output");
		log_event_text(&event, "line", line);
		if (line.len > 0)
			log_event_write(&event, LOG_LEVEL_ERROR);
	}
	buf_fini(&words);
	return status;
}

static void begin_in(struct worker *worker, struct attempt *a)
{
	*a = (struct attempt){
		.call = a->call,
		.worker = worker,
		.wire = { .fd = worker->socket, .goes_on = goes_on },
		.broken = ENDED_CRASHED,
		.watched_ms = clock_mono_ms(io_clock()),
	};
}

static enum ending run_in(struct worker *worker, struct attempt *a)
{
	enum ending ending;

	begin_in(worker, a);
	ending = converse(a);
	if (ending == ENDED_WELL && !a->is_last)
		worker_put(worker);
	else if (is_killed(bury(worker)) && ending == ENDED_CRASHED)
		ending = ENDED_KILLED;
	return ending;
}

static bool awaits_start(struct wire *wire)
{
	struct attempt *a = container_of(wire, struct attempt, wire);

	a->stalled_ms += WORKER_WATCH_MS;
	return a->stalled_ms <= STALLED_MS;
}

/* NULL: the fault has been reported. Else `heard` has its warning, if any. */
static struct worker *start(bool is_lean, bool is_demoted)
{
	struct worker *worker =
		worker_start(is_lean ? SANDBOX_LEAN : NULL, "1");
	struct attempt a = { .wire.goes_on = awaits_start };
	char fault[JOB_FAULT_SIZE];
	struct wire_head head;

	if (!worker) {
		(void)snprintf(fault, sizeof(fault),
			       "cannot start a worker: %s", sys_text(errno));
		job_failures_set_fault(slice_str(fault));
		return NULL;
	}
	if (is_demoted)
		worker_demote(worker);
	a.wire.fd = worker->socket;
	if (sandbox_receive(&a.wire, JOB_FAULT_SIZE, &head, &worker->heard)) {
		job_failures_set_fault(buf_slice(&worker->heard));
		return worker;
	}
	(void)bury(worker);
	job_failures_set_fault(SLICE_LIT("a worker has died at its start"));
	return NULL;
}

/*
 * Only seccomp tells a lean worker that it lacks a charset. And only a full one
 * can show that a fault is over.
 */
static struct worker *start_lean(bool is_demoted)
{
	bool is_lean = job_failures_get().fault[0] == '\0';
	struct worker *worker = start(is_lean, is_demoted);

	if (!worker || !is_lean || worker->heard.len == 0)
		return worker;
	(void)worker_end(worker, NULL);
	return start(false, is_demoted);
}

/* An earlier job may have damaged a worker, so only a new one proves a crash.
 */
static bool may_be_damage(const struct attempt *a, enum ending ending)
{
	return ending == ENDED_KILLED || ending == ENDED_STALLED ||
	       (ending == ENDED_CRASHED && !a->call->is_trial);
}

static enum ending run_outside(struct attempt *a)
{
	bool is_demoted = io_pool_user_is_busy() && io_pool_step_aside();
	struct worker *used = worker_take(is_demoted);
	struct worker *worker = used ? used : start_lean(is_demoted);
	bool is_new = !used;
	enum ending ending = worker ? run_in(worker, a) : ENDED_UNSTARTED;

	if (ending != ENDED_LACKING && (is_new || !may_be_damage(a, ending)))
		return ending;
	(void)io_pool_step_aside();
	worker = start(false, is_demoted);
	return worker ? run_in(worker, a) : ENDED_UNSTARTED;
}

/* ---- a program ---- */

bool sandbox_can_run(const struct job_kind *kind)
{
	return workers_exist() && access(kind->program[0], X_OK) == 0 &&
	       jail_holds_programs();
}

static enum ending judge_exit(int status)
{
	if (WIFSIGNALED(status))
		return is_killed(status) ? ENDED_KILLED : ENDED_CRASHED;
	if (WEXITSTATUS(status) == JAIL_EXIT_UNSTARTED)
		return ENDED_UNSTARTED;
	return WEXITSTATUS(status) == 0 ? ENDED_WELL : ENDED_REFUSED;
}

/* The socket closes only when the process ends, so its status is known then. */
static enum ending run_program(struct attempt *a)
{
	const struct sandbox_call *call = a->call;
	struct worker *worker = worker_start(SANDBOX_BECOME, call->kind->name);
	struct buf output = { 0 };
	enum ending ending;

	if (!worker)
		return ENDED_UNSTARTED;
	(void)io_pool_step_aside();
	begin_in(worker, a);
	sandbox_filter(&a->wire, call->input, call->result_max, &output);
	ending = judge_exit(bury(worker));
	if (a->broken != ENDED_CRASHED)
		ending = a->broken;
	else if (ending == ENDED_WELL || output.len == call->result_max)
		ending = take(a, true, buf_slice(&output));
	buf_fini(&output);
	return ending;
}

/* Would the machine refuse a worker the memory that it may use? */
static bool is_short_of_memory(void)
{
	void *probe = mmap(NULL, SANDBOX_MEMORY_MAX, PROT_READ | PROT_WRITE,
			   MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);

	return probe == MAP_FAILED || munmap(probe, SANDBOX_MEMORY_MAX) != 0;
}

enum err sandbox_run(const struct sandbox_call *call)
{
	const struct in_hand work = { .task = call->kind->name,
				      .subject = call->subject };
	struct attempt attempt = { .call = call };
	struct in_hand outer;
	enum ending ending;

	if (job_failures_forbid(&work))
		return ERR_CANNOT;
	io_pool_step_aside_for(call->input.len);
	outer = in_hand_set(work);
	if (call->kind->program)
		ending = run_program(&attempt);
	else
		ending = workers_exist() ? run_outside(&attempt)
					 : run_here(&attempt);
	(void)in_hand_set(outer);
	/* Such a caller keeps the verdict for good. */
	if (call->outcome &&
	    (ending == ENDED_CRASHED || ending == ENDED_REFUSED) &&
	    is_short_of_memory())
		ending = ENDED_STARVED;
	if (ending == ENDED_CROWDED)
		LOG_WARN("sandbox: too many long jobs; one for %s is refused",
			 work.task);
	if (call->outcome)
		call->outcome->cpu_ms = attempt.used_ms;
	if (call->outcome && endings[ending].err == ERR_CANNOT) {
		call->outcome->reason = endings[ending].reason;
		return ERR_CANNOT;
	}
	if (endings[ending].reason && call->is_trial)
		return ERR_CANNOT;
	if (endings[ending].reason)
		job_failures_add(&work, endings[ending].reason,
				 endings[ending].err != ERR_CANNOT);
	return ending == ENDED_WELL ? attempt.host_err : endings[ending].err;
}
