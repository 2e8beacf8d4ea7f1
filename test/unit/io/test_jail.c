/*
 * What a process can no longer do after jail_enter.
 */
#include <criterion/criterion.h>
#include <errno.h>
#include <fcntl.h>
#include <sys/mman.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#include "io/sandbox/jail.h"

/* 0, or the number of the first call that was not forbidden. */
static long try_calls(void)
{
	int pair[2] = { 0 };
	const long calls[][5] = {
		{ SYS_openat, AT_FDCWD, (long)"/dev/null", O_RDONLY },
		{ SYS_faccessat, AT_FDCWD, (long)"/", F_OK },
		{ SYS_socket, AF_INET, SOCK_STREAM },
		{ SYS_socket, AF_UNIX, SOCK_DGRAM },
		{ SYS_socketpair, AF_UNIX, SOCK_STREAM, 0, (long)pair },
		{ SYS_execve, (long)"/" },
		{ SYS_kill, getppid(), 0 },
		{ SYS_tgkill, getppid(), getppid(), 0 },
		{ SYS_process_vm_readv, getppid() },
		{ SYS_prlimit64 },
		{ SYS_clone3 },
		{ SYS_write, STDERR_FILENO + 1, (long)"", 0 },
		{ SYS_mprotect, 0, 0, PROT_READ | PROT_EXEC },
	};
	struct buf warning = { 0 };

	jail_enter(false, &warning);
	for (size_t i = 0; i < ARRAY_LEN(calls); i++)
		if (syscall(calls[i][0], calls[i][1], calls[i][2], calls[i][3],
			    calls[i][4], 0L, 0L) != -1 ||
		    errno != EPERM)
			return (long)i + 1;
	return 0;
}

Test(jail, forbids_files_sockets_programs_and_other_processes)
{
	pid_t child = fork();
	int status = -1;

	if (child == 0)
		(void)syscall(SYS_exit_group, try_calls());
	cr_assert_eq(waitpid(child, &status, 0), child);
	cr_assert_eq(status, 0, "call %d", WEXITSTATUS(status));
}

static int status_of(const char *const *program)
{
	pid_t child = fork();
	int status = -1;

	if (child == 0) {
		(void)dup2(open("/dev/null", O_RDWR), STDIN_FILENO);
		(void)dup2(STDIN_FILENO, STDERR_FILENO);
		jail_execute(program);
	}
	cr_assert_eq(waitpid(child, &status, 0), child);
	cr_assert(WIFEXITED(status));
	return WEXITSTATUS(status);
}

#define STATUS_OF(...) status_of((const char *const[]){ __VA_ARGS__, NULL })

Test(jail, lets_a_program_read_only_libraries)
{
	if (!jail_holds_programs()) {
		cr_assert_eq(STATUS_OF("/usr/bin/true"), JAIL_EXIT_UNSTARTED);
		return;
	}
	cr_assert_eq(STATUS_OF("/usr/bin/head", "/etc/ld.so.cache"), 0);
	cr_assert_eq(STATUS_OF("/usr/bin/head", "/etc/passwd"), 1);
	cr_assert_eq(STATUS_OF("/usr/bin/tee", "/dev/null"), 1);
	cr_assert_eq(STATUS_OF("/usr/bin/env", "/usr/bin/true"), 126);
	cr_assert_eq(STATUS_OF("/no/such/program"), JAIL_EXIT_UNSTARTED);
}
