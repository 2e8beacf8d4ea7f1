/*
 * A worker is the running program, also after an upgrade has replaced its file.
 * It inherits no descriptor, and no variable that could hold a secret.
 */
#include "io/sandbox/workers.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <spawn.h>
#include <stdio.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/fault.h"
#include "base/mem.h"
#include "base/panic.h"
#include "base/threads/mutex.h"
#include "io/clock.h"
#include "io/sandbox/sandbox.h"
#include "io/sandbox/serve.h"

#define SELF "/proc/self/exe"
#define WORDS_MAX 8192
#define VARIABLE_SIZE 64
#define NICER_BY 10
#define BUFFER_KEPT_MAX ((size_t)512 * 1024)

/* A worker that a message has taken over sees other mail for so long. */
#define LIFE_MS TUNED(sandbox_life_ms, 300000)
#define SURPLUS_IDLE_MS 30000 /* of all but the one that was used last */

/* tidy: allow globals: child processes belong to the process */
static struct {
	bool exist;
	pthread_mutex_t lock;
	struct list idle; /* the one that was used last is at the end */
} workers = { .lock = PTHREAD_MUTEX_INITIALIZER };

static const char *const inherited[] = { "LD_LIBRARY_PATH=", "MURDER_TUNE=",
					 "MURDER_MUTANT=" };

/* Returns 0 or an errno. */
static int spawn(const posix_spawn_file_actions_t *files, char *variable,
		 pid_t *pid_r)
{
	char name[] = SANDBOX_PROGRAM;
	/* free() overwrites, except what it would put into the tcache. */
	char heap[] = "GLIBC_TUNABLES=glibc.malloc.mmap_threshold=1048576:"
		      "glibc.malloc.trim_threshold=2097152:"
		      "glibc.malloc.perturb=255:glibc.malloc.tcache_count=0";
	char asan[] = "ASAN_OPTIONS=symbolize=0:quarantine_size_mb=16:"
		      "max_free_fill_size=1073741824";
	char *variables[ARRAY_LEN(inherited) + 4] = { heap, asan };
	char *arguments[] = { name, NULL };
	posix_spawnattr_t attributes;
	size_t count = 2;
	sigset_t blocked;
	int status;

	for (size_t i = 0; i < ARRAY_LEN(inherited); i++) {
		for (char **at = environ; *at; at++)
			if (!strncmp(*at, inherited[i], strlen(inherited[i])))
				variables[count] = *at;
		count += variables[count] != NULL;
	}
	variables[count] = variable;
	/* These reach the whole group, while the node still needs workers. */
	MUST(!sigemptyset(&blocked) && !sigaddset(&blocked, SIGTERM) &&
	     !sigaddset(&blocked, SIGINT) && !sigaddset(&blocked, SIGHUP));
	MUST(!posix_spawnattr_init(&attributes) &&
	     !posix_spawnattr_setsigmask(&attributes, &blocked) &&
	     !posix_spawnattr_setflags(&attributes, POSIX_SPAWN_SETSIGMASK));
	status = posix_spawn(pid_r, SELF, files, &attributes, arguments,
			     variables);
	if (status == ENOENT) /* a chroot without /proc */
		status = posix_spawnp(pid_r, program_invocation_name, files,
				      &attributes, arguments, variables);
	(void)posix_spawnattr_destroy(&attributes);
	return status;
}

static int spawn_with(int socket, int errors, char *variable, pid_t *pid_r)
{
	posix_spawn_file_actions_t files;
	int status = 0;

	MUST(posix_spawn_file_actions_init(&files) == 0);
	for (int fd = 0; status == 0 && fd <= STDERR_FILENO; fd++)
		status = posix_spawn_file_actions_adddup2(
			&files, fd == STDIN_FILENO ? socket : errors, fd);
	if (status == 0)
		status = posix_spawn_file_actions_addclosefrom_np(
			&files, STDERR_FILENO + 1);
	if (status == 0)
		status = spawn(&files, variable, pid_r);
	(void)posix_spawn_file_actions_destroy(&files);
	return status;
}

static void close_both(int one, int other)
{
	if (one >= 0)
		(void)close(one);
	if (other >= 0)
		(void)close(other);
}

struct worker *worker_start(const char *name, const char *value)
{
	const struct timeval wait = { .tv_usec = WORKER_WATCH_MS * 1000L };
	int pair[2] = { -1, -1 };
	int errors[2] = { -1, -1 };
	char variable[VARIABLE_SIZE] = "";
	struct worker *worker;
	pid_t pid = 0;
	int status;

	if (name)
		(void)snprintf(variable, sizeof(variable), "%s=%s", name,
			       value);
	if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, pair) ||
	    setsockopt(pair[0], SOL_SOCKET, SO_RCVTIMEO, &wait, sizeof(wait)) ||
	    setsockopt(pair[0], SOL_SOCKET, SO_SNDTIMEO, &wait, sizeof(wait)) ||
	    pipe2(errors, O_CLOEXEC | O_NONBLOCK))
		status = errno;
	else
		status = spawn_with(pair[1], errors[1], name ? variable : NULL,
				    &pid);
	close_both(pair[1], errors[1]);
	if (status != 0) {
		close_both(pair[0], errors[0]);
		errno = status;
		return NULL;
	}
	worker = mem_zalloc(1, sizeof(*worker));
	worker->pid = pid;
	worker->nice = getpriority(PRIO_PROCESS, 0);
	worker->socket = pair[0];
	worker->errors = errors[0];
	worker->born_ms = clock_mono_ms(io_clock());
	return worker;
}

int worker_end(struct worker *worker, struct buf *words)
{
	ssize_t len = 0;
	int status = 0;

	(void)kill(worker->pid, SIGKILL);
	while (waitpid(worker->pid, &status, 0) < 0 && errno == EINTR)
		continue;
	if (words)
		len = read(worker->errors, buf_reserve(words, WORDS_MAX),
			   WORDS_MAX);
	if (len > 0)
		words->len += (size_t)len;
	close_both(worker->socket, worker->errors);
	buf_fini(&worker->heard);
	buf_fini(&worker->answer);
	mem_free(worker);
	return status;
}

uint64_t worker_cpu_ns(const struct worker *worker)
{
	struct timespec used = { 0 };
	clockid_t id;

	if (clock_getcpuclockid(worker->pid, &id) == 0)
		(void)clock_gettime(id, &used);
	return (uint64_t)used.tv_sec * 1000000000 + (uint64_t)used.tv_nsec;
}

void worker_demote(struct worker *worker)
{
	worker->is_demoted = true;
	(void)setpriority(PRIO_PROCESS, (id_t)worker->pid,
			  worker->nice + NICER_BY);
}

/* ---- the idle ones ---- */

bool workers_exist(void)
{
	return workers.exist;
}

struct worker *worker_take(bool is_demoted)
{
	int nice = getpriority(PRIO_PROCESS, 0);
	struct worker *worker = NULL;

	mutex_lock(&workers.lock);
	for (struct list *at = workers.idle.prev;
	     !worker && at != &workers.idle; at = at->prev) {
		struct worker *idle = LIST_ENTRY(at, struct worker, link);

		if (idle->nice == nice && idle->is_demoted == is_demoted)
			worker = idle;
	}
	if (worker)
		list_remove(&worker->link);
	mutex_unlock(&workers.lock);
	return worker;
}

static void recycle(struct buf *buf)
{
	if (buf->cap > BUFFER_KEPT_MAX)
		buf_fini(buf);
	buf_clear(buf);
}

void worker_put(struct worker *worker)
{
	worker->used_ms = clock_mono_ms(io_clock());
	if (worker->used_ms >= worker->born_ms + LIFE_MS) {
		(void)worker_end(worker, NULL);
		return;
	}
	recycle(&worker->heard);
	recycle(&worker->answer);
	mutex_lock(&workers.lock);
	list_append(&workers.idle, &worker->link);
	mutex_unlock(&workers.lock);
}

/* The one that has been idle longest, if its time is over. */
static struct worker *take_expired(uint64_t now_ms)
{
	struct worker *worker = NULL;

	mutex_lock(&workers.lock);
	if (!list_empty(&workers.idle)) {
		worker = LIST_ENTRY(workers.idle.next, struct worker, link);
		if (now_ms >= worker->born_ms + LIFE_MS ||
		    ((workers.idle.prev != &worker->link ||
		      worker->is_demoted) &&
		     now_ms >= worker->used_ms + SURPLUS_IDLE_MS))
			list_remove(&worker->link);
		else
			worker = NULL;
	}
	mutex_unlock(&workers.lock);
	return worker;
}

static void end_expired(uint64_t now_ms)
{
	struct worker *worker;

	while (workers.exist && (worker = take_expired(now_ms)))
		(void)worker_end(worker, NULL);
}

void sandbox_start(void)
{
	/* If it is ignored, a dead worker's number may go to another process.
	 */
	(void)signal(SIGCHLD, SIG_DFL);
	list_init(&workers.idle);
	workers.exist = true;
}

void sandbox_trim(void)
{
	end_expired(clock_mono_ms(io_clock()));
}

void sandbox_stop(void)
{
	end_expired(UINT64_MAX);
}
