/*
 * Runs criterion's tests without criterion's runner, for ThreadSanitizer.
 *
 * The runner of libcriterion maps memory where ThreadSanitizer forbids it. The
 * tests themselves are plain functions in a section of the program, so this
 * main walks the section and forks once for each test, some of them at once.
 * What libcriterion would tell its runner by a socket is printed here; these
 * definitions come first when the program is linked. The last line is
 * criterion's.
 *
 * Parameterized tests and theories are not run: they count as failures.
 *
 * With an argument it runs those tests only whose "suite/name" has it within.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include <criterion/criterion.h>
#include <criterion/event.h>

#define STATUS_SKIP 77
#define AT_ONCE 3 /* they wait for timers and disks, half of the time */

extern struct criterion_test *__start_cr_tst[], *__stop_cr_tst[];
extern struct criterion_suite *__start_cr_sts[] __attribute__((weak));
extern struct criterion_suite *__stop_cr_sts[] __attribute__((weak));

/* What the child runs. */
static const struct criterion_test *running;

struct count {
	unsigned passing;
	unsigned failing;
	unsigned crashing;
};

void criterion_internal_test_setup(void)
{
}

void criterion_internal_test_main(void (*fn)(void))
{
	fn();
}

void criterion_internal_test_teardown(void)
{
}

void cri_asserts_passed_incr(void)
{
}

void criterion_send_assert(struct criterion_assert_stats *stats)
{
	if (!stats->passed)
		fprintf(stderr, "%s:%u: %s\n", stats->file, stats->line,
			stats->message);
}

void criterion_abort_test(void)
{
	_exit(1);
}

/* After a failed cr_expect: the test is lost, so nothing more is learnt. */
void criterion_continue_test(void)
{
	_exit(1);
}

void criterion_test_die(const char *msg, ...)
{
	fprintf(stderr, "%s\n", msg);
	_exit(1);
}

__attribute__((format(printf, 1, 2))) void
criterion_skip_test(const char *format, ...)
{
	va_list args;

	fprintf(stderr, "[SKIP] %s::%s: ", running->category, running->name);
	va_start(args, format);
	vfprintf(stderr, format, args);
	va_end(args);
	fputc('\n', stderr);
	_exit(STATUS_SKIP);
}

static const struct criterion_suite *suite_of(const struct criterion_test *test)
{
	for (struct criterion_suite **it = __start_cr_sts; it < __stop_cr_sts;
	     it++)
		if (*it != NULL && strcmp((*it)->name, test->category) == 0)
			return *it;
	return NULL;
}

static void call(void (*fn)(void))
{
	if (fn != NULL)
		fn();
}

/* In the child; exit() lets the sanitizer speak and set the status. */
static _Noreturn void child_run(const struct criterion_test *test)
{
	const struct criterion_suite *suite = suite_of(test);

	if (test->data->kind_ != CR_TEST_NORMAL)
		criterion_test_die("a parameterized test");
	running = test;
	fprintf(stderr, "[RUN ] %s::%s\n", test->category, test->name);
	if (suite != NULL)
		call(suite->data->init);
	call(test->data->init);
	test->test();
	call(test->data->fini);
	if (suite != NULL)
		call(suite->data->fini);
	exit(0);
}

static bool as_expected(const struct criterion_test_extra_data *data,
			int status)
{
	if (WIFSIGNALED(status))
		return WTERMSIG(status) == data->signal;
	return data->signal == 0 && WEXITSTATUS(status) == data->exit_code;
}

/* A test that runs; `test` is NULL if there is none. */
struct child {
	pid_t pid;
	const struct criterion_test *test;
};

static void child_start(struct child *child, const struct criterion_test *test)
{
	*child = (struct child){ .pid = fork(), .test = test };
	if (child->pid == 0)
		child_run(test);
	if (child->pid < 0) {
		perror("child_start");
		exit(2);
	}
}

static void count_test(struct count *count, const struct criterion_test *test,
		       int status)
{
	if (WIFEXITED(status) && WEXITSTATUS(status) == STATUS_SKIP)
		return;
	if (as_expected(test->data, status)) {
		fprintf(stderr, "[PASS] %s::%s\n", test->category, test->name);
		count->passing++;
		return;
	}
	if (WIFSIGNALED(status))
		fprintf(stderr, "%s:%u: %s\n", test->data->file_,
			test->data->line_, strsignal(WTERMSIG(status)));
	fprintf(stderr, "[FAIL] %s::%s\n", test->category, test->name);
	if (WIFSIGNALED(status))
		count->crashing++;
	else
		count->failing++;
}

/* Counts the next test that ends, and gives back its place; NULL if none runs.
 */
static struct child *child_end(struct child children[static AT_ONCE],
			       struct count *count)
{
	int status = 0;
	pid_t pid = wait(&status);

	for (unsigned i = 0; i < AT_ONCE; i++) {
		if (children[i].test != NULL && children[i].pid == pid) {
			count_test(count, children[i].test, status);
			children[i].test = NULL;
			return &children[i];
		}
	}
	return NULL;
}

static bool is_wanted(const struct criterion_test *test, const char *part)
{
	char name[256];

	snprintf(name, sizeof(name), "%s/%s", test->category, test->name);
	return part == NULL || strstr(name, part) != NULL;
}

int main(int argc, char **argv)
{
	const char *part = argc > 1 ? argv[1] : NULL;
	struct count count = { 0 };
	struct child children[AT_ONCE] = { 0 };
	unsigned started = 0;

	for (struct criterion_test **it = __start_cr_tst; it < __stop_cr_tst;
	     it++) {
		if (*it == NULL || (*it)->data->disabled ||
		    !is_wanted(*it, part))
			continue;
		child_start(started < AT_ONCE ? &children[started++]
					      : child_end(children, &count),
			    *it);
	}
	while (child_end(children, &count) != NULL)
		;
	fprintf(stderr,
		"[====] Synthesis: Tested: %u | Passing: %u | Failing: %u | "
		"Crashing: %u\n",
		count.passing + count.failing + count.crashing, count.passing,
		count.failing, count.crashing);
	return count.failing + count.crashing > 0;
}
