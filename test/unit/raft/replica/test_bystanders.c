/*
 * Real processes end while two threads have watched work under way.
 */
#include <criterion/criterion.h>
#include <pthread.h>
#include <signal.h>
#include <stdlib.h>
#include <sys/resource.h>
#include <sys/wait.h>
#include <unistd.h>

#include "../scratch.h"
#include "base/buf.h"
#include "base/panic.h"
#include "io/crash/crashes.h"
#include "io/disk.h"
#include "store/tables/deaths.h"

#define PLACE 7
#define OLD_FILE_SIZE 24 /* without the thread */

static char *dir;

static void setup(void)
{
	dir = scratch_new();
}

static void teardown(void)
{
	scratch_free(&dir);
}

TestSuite(bystanders, .init = setup, .fini = teardown);

static void *enter(void *name)
{
	struct deaths deaths;

	MUST(deaths_open(&deaths, io_disk(), dir, name) == ERR_NONE);
	MUST(deaths_enter(&deaths, PLACE) == ERR_NONE);
	return NULL;
}

static void run(const char *own, const char *other, void (*end)(void))
{
	pid_t child = fork();
	pthread_t thread;
	int status;

	if (child == 0) {
		(void)setrlimit(RLIMIT_CORE, &(struct rlimit){ 0, 0 });
		(void)signal(SIGABRT, SIG_DFL);
		crashes_watch(dir);
		MUST(!pthread_create(&thread, NULL, enter, strdupa(other)));
		MUST(!pthread_join(thread, NULL));
		enter(strdupa(own));
		end();
	}
	cr_assert_eq(waitpid(child, &status, 0), child);
	cr_assert(WIFSIGNALED(status));
}

static unsigned count_of(const char *name)
{
	struct deaths deaths;

	cr_assert_eq(deaths_open(&deaths, io_disk(), dir, name), ERR_NONE);
	deaths_close(&deaths);
	cr_expect_eq(deaths.place, deaths.count > 0 ? PLACE : 0);
	return deaths.count;
}

static void expect_counts(unsigned of_a, unsigned of_b)
{
	crashes_watch(dir);
	cr_expect_eq(count_of("a"), of_a);
	cr_expect_eq(count_of("b"), of_b);
}

static void stop_for_the_disk(void)
{
	fail_stop("a test");
}

static void be_killed(void)
{
	(void)raise(SIGKILL);
}

Test(bystanders, are_not_blamed_for_a_crash_or_a_disk_error)
{
	run("a", "b", abort);
	run("a", "b", stop_for_the_disk);
	run("a", "b", abort);
	expect_counts(3, 0);
	cr_expect_eq(crashes_count_recent(), 2);
}

Test(bystanders, keep_their_own_crashes)
{
	run("b", "a", abort);
	run("a", "b", abort);
	run("a", "c", abort);
	expect_counts(2, 1);
}

Test(bystanders, count_if_the_thread_is_unknown)
{
	run("a", "b", abort);
	run("a", "b", be_killed);
	expect_counts(2, 1);
}

Test(bystanders, count_in_the_file_of_an_older_release)
{
	struct buf path = { 0 };

	run("a", "b", abort);
	buf_printf(&path, "%s/b", dir);
	cr_assert_eq(truncate(buf_cstr(&path), OLD_FILE_SIZE), 0);
	buf_fini(&path);
	expect_counts(1, 1);
}
