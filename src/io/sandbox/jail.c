/*
 * A system call that is not listed fails with EPERM. Killing for it would turn
 * a harmless new call of a library into lost filtering.
 */
#include "io/sandbox/jail.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/futex.h>
#include <seccomp.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <unistd.h>

#include "base/fault.h"
#include "base/panic.h"
#include "io/confine/confine.h"
#include "io/sandbox/sandbox.h"
#include "io/sys.h"

#define PROGRAM_FILES_MAX TUNED(sandbox_program_files, 16)

static const int harmless[] = {
	SCMP_SYS(alarm),         SCMP_SYS(brk),
	SCMP_SYS(clock_gettime), SCMP_SYS(exit_group),
	SCMP_SYS(getpid),        SCMP_SYS(getrandom),
	SCMP_SYS(gettid),        SCMP_SYS(mremap),
	SCMP_SYS(munmap),        SCMP_SYS(restart_syscall),
	SCMP_SYS(rt_sigaction),  SCMP_SYS(rt_sigprocmask),
	SCMP_SYS(rt_sigreturn),  SCMP_SYS(sched_yield),
	SCMP_SYS(sigaltstack),
};

/* What the dynamic loader needs. Landlock decides on the files. */
static const int loading[] = {
	SCMP_SYS(arch_prctl),
	SCMP_SYS(close),
	SCMP_SYS(execve),
	SCMP_SYS(fstat),
	SCMP_SYS(fstat64),
	SCMP_SYS(getdents64),
	SCMP_SYS(_llseek),
	SCMP_SYS(lseek),
	SCMP_SYS(mmap),
	SCMP_SYS(mmap2),
	SCMP_SYS(mprotect),
	SCMP_SYS(newfstatat),
	SCMP_SYS(pread64),
	SCMP_SYS(read),
	SCMP_SYS(set_thread_area),
	SCMP_SYS(set_tid_address),
	SCMP_SYS(set_tls),
	SCMP_SYS(statx),
};

enum opening {
	OPENING_FAILS,
	OPENING_TRAPS,
	OPENING_READS, /* for a program */
};

static int allow_loading(scmp_filter_ctx filter)
{
	int status = seccomp_rule_add(
		filter, SCMP_ACT_ALLOW, SCMP_SYS(openat), 1,
		SCMP_A2(SCMP_CMP_MASKED_EQ, O_ACCMODE | O_CREAT | O_TRUNC, 0));

	if (status == 0)
		status = seccomp_rule_add(filter, SCMP_ACT_ALLOW,
					  SCMP_SYS(prlimit64), 1,
					  SCMP_A0(SCMP_CMP_EQ, 0, 0));
	for (size_t i = 0; status == 0 && i < ARRAY_LEN(loading); i++)
		status =
			seccomp_rule_add(filter, SCMP_ACT_ALLOW, loading[i], 0);
	return status;
}

/* Returns 0 or a negative errno. */
static int filter_calls(enum opening opening)
{
	const struct scmp_arg_cmp no_code =
		SCMP_A2(SCMP_CMP_MASKED_EQ, PROT_EXEC, 0);
	const struct {
		int call;
		struct scmp_arg_cmp test;
	} limited[] = {
		{ SCMP_SYS(readv), SCMP_A0(SCMP_CMP_EQ, STDIN_FILENO, 0) },
		{ SCMP_SYS(write), SCMP_A0(SCMP_CMP_LE, STDERR_FILENO, 0) },
		{ SCMP_SYS(writev), SCMP_A0(SCMP_CMP_LE, STDERR_FILENO, 0) },
		{ SCMP_SYS(mmap), no_code },
		{ SCMP_SYS(mmap2), no_code },
		{ SCMP_SYS(mprotect), no_code },
		{ SCMP_SYS(madvise), SCMP_A2(SCMP_CMP_EQ, MADV_DONTNEED, 0) },
		{ SCMP_SYS(futex),
		  SCMP_A1(SCMP_CMP_EQ, FUTEX_WAKE_PRIVATE, 0) },
		{ SCMP_SYS(tgkill),
		  SCMP_A0(SCMP_CMP_EQ, (scmp_datum_t)getpid(), 0) },
	};
	scmp_filter_ctx filter = seccomp_init(SCMP_ACT_ERRNO(EPERM));
	int status = filter ? 0 : -ENOSYS;

	for (size_t i = 0; status == 0 && i < ARRAY_LEN(harmless); i++)
		status = seccomp_rule_add(filter, SCMP_ACT_ALLOW, harmless[i],
					  0);
	for (size_t i = 0; status == 0 && i < ARRAY_LEN(limited); i++)
		status = seccomp_rule_add(filter, SCMP_ACT_ALLOW,
					  limited[i].call, 1, limited[i].test);
	if (status == 0 && opening == OPENING_READS)
		status = allow_loading(filter);
	if (status == 0 && opening == OPENING_TRAPS)
		status = seccomp_rule_add(filter, SCMP_ACT_TRAP,
					  SCMP_SYS(openat), 0);
	if (status == 0)
		status = seccomp_load(filter);
	seccomp_release(filter);
	return status;
}

static void lower_limit(__rlimit_resource_t resource, uint64_t value)
{
	struct rlimit limit;

	MUST(getrlimit(resource, &limit) == 0);
	if (limit.rlim_cur > value)
		limit.rlim_cur = value;
	limit.rlim_max = limit.rlim_cur;
	MUST(setrlimit(resource, &limit) == 0);
}

/* The libraries, and the terabytes that a sanitizer reserves. 0: unknown. */
static uint64_t mapped_bytes(void)
{
	int fd = open("/proc/self/statm", O_RDONLY | O_CLOEXEC);
	char text[32] = "";

	if (fd >= 0) {
		(void)!read(fd, text, sizeof(text) - 1);
		(void)close(fd);
	}
	return (uint64_t)strtoul(text, NULL, 10) * (unsigned)getpagesize();
}

static void go_before_the_node(void)
{
	int fd = open("/proc/self/oom_score_adj", O_WRONLY | O_CLOEXEC);

	if (fd >= 0) {
		(void)!write(fd, "1000", 4);
		(void)close(fd);
	}
	MUST(prctl(PR_SET_PDEATHSIG, SIGKILL) == 0);
}

void jail_enter(bool traps_open, struct buf *warning)
{
	int status;

	go_before_the_node();
	lower_limit(RLIMIT_AS, mapped_bytes() + SANDBOX_MEMORY_MAX);
	lower_limit(RLIMIT_CORE, 0);
	lower_limit(RLIMIT_NOFILE, 0);
	MUST(prctl(PR_SET_DUMPABLE, 0) == 0);
	status = TUNED(sandbox_no_seccomp, 0)
			 ? -ENOSYS
			 : filter_calls(traps_open ? OPENING_TRAPS
						   : OPENING_FAILS);
	if (status == 0)
		return;
	buf_clear(warning);
	buf_printf(warning, "cannot load a seccomp filter: %s",
		   sys_text(-status));
}

bool jail_holds_programs(void)
{
	return confine_has_landlock() && prctl(PR_GET_SECCOMP) >= 0 &&
	       !TUNED(sandbox_no_seccomp, 0);
}

void jail_execute(const char *const *program)
{
	const char *const readable[] = {
		program[0],
		"/etc/ld.so.cache",
		"/lib",
		"/lib64",
		"/usr/lib",
		"/usr/lib64",
		"/usr/share/poppler",
		NULL,
	};
	union {
		const char *const *constant;
		char *const *list;
	} arguments = { program };
	char *const no_variables[] = { NULL };

	go_before_the_node();
	lower_limit(RLIMIT_CORE, 0);
	/* The third copy keeps the socket open until the process ends. */
	MUST(dup2(STDIN_FILENO, STDOUT_FILENO) >= 0 && dup(STDIN_FILENO) >= 0);
	errno = confine_reads(readable);
	if (errno == 0)
		errno = -filter_calls(OPENING_READS);
	if (errno == 0) {
		lower_limit(RLIMIT_NOFILE, PROGRAM_FILES_MAX);
		lower_limit(RLIMIT_AS, SANDBOX_MEMORY_MAX);
		(void)execve(program[0], arguments.list, no_variables);
	}
	(void)dprintf(STDERR_FILENO, "cannot run %s: %s\n", program[0],
		      sys_text(errno));
	/* tidy: allow _exit: handlers at exit would meet the filter */
	_exit(JAIL_EXIT_UNSTARTED);
}
