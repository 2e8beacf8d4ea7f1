/*
 * Stands for code that runs inside murderd. Under LD_PRELOAD it tries a few
 * things when the process exits, and logs the errno of each. Its files are in
 * the directory MURDER_CONFINE_DIR.
 */
#include <errno.h>
#include <fcntl.h>
#include <sched.h>
#include <spawn.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/wait.h>
#include <unistd.h>

static void report(const char *what, int result)
{
	(void)dprintf(STDERR_FILENO, "tried %s: %d\n", what,
		      result < 0 ? errno : 0);
}

static int run_itself(void)
{
	char *words[] = { (char[]){ "murderd" }, (char[]){ "--version" },
			  NULL };
	char *none[] = { NULL };
	int status = -1;
	pid_t pid;

	errno = posix_spawn(&pid, "/proc/self/exe", NULL, NULL, words, none);
	if (errno || waitpid(pid, &status, 0) != pid)
		return -1;
	errno = ECHILD;
	return status == 0 ? 0 : -1;
}

__attribute__((destructor)) static void try_all(void)
{
	const char *directory = getenv("MURDER_CONFINE_DIR");

	if (!directory || chdir(directory) != 0)
		return;
	report("read", open("murderd.conf", O_RDONLY));
	report("write", open("murderd.conf", O_WRONLY));
	report("create", creat("new", 0600));
	report("data", creat("data/new", 0600));
	report("link", symlink("..", "data/link"));
	report("unshare", unshare(0));
	report("spawn", run_itself());
}
