#include <criterion/criterion.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <termios.h>
#include <unistd.h>

#include "base/log.h"
#include "io/log_backlog.h"

#define PADDING 1000
#define TOO_MANY (LOG_BACKLOG_MAX / PADDING + 1000)

/* fds[1] becomes the log; returns the other end. */
static FILE *log_to(const int fds[2])
{
	cr_assert_eq(dup2(fds[1], STDERR_FILENO), STDERR_FILENO);
	(void)close(fds[1]);
	log_backlog_install();
	return fdopen(fds[0], "r");
}

static FILE *log_to_pipe(int flags)
{
	int fds[2];

	cr_assert_eq(pipe(fds), 0);
	cr_assert_eq(fcntl(fds[1], F_SETFL, flags), 0);
	return log_to(fds);
}

static void log_lines(size_t first, size_t count)
{
	for (size_t i = first; i < first + count; i++)
		LOG_INFO("%zu %0*d", i, PADDING, 0);
}

/* The text behind the time. */
static const char *read_line(FILE *in, char line[LOG_LINE_MAX])
{
	cr_assert_not_null(fgets(line, LOG_LINE_MAX, in));
	cr_assert_not_null(strchr(line, '\n'));
	return strchr(line, ' ') + 1;
}

static bool is_line(const char *text, size_t number)
{
	char want[LOG_LINE_MAX];

	(void)snprintf(want, sizeof(want), "INFO %zu %0*d\n", number, PADDING,
		       0);
	return strcmp(text, want) == 0;
}

static void expect_lines(FILE *in, size_t first, size_t count)
{
	char line[LOG_LINE_MAX];

	for (size_t i = first; i < first + count; i++)
		cr_assert(is_line(read_line(in, line), i), "line %zu", i);
}

/* The backlog never empties, so it passes the end of the ring. */
static void expect_order(FILE *in)
{
	const size_t step = TOO_MANY / 4;

	log_lines(0, step);
	for (size_t first = 0; first < 6 * step; first += step) {
		log_lines(first + step, step);
		expect_lines(in, first, step);
	}
	expect_lines(in, 6 * step, step);
	log_flush();
	(void)fclose(in);
}

Test(log_backlog, lines_wait_for_a_pipe)
{
	expect_order(log_to_pipe(0));
}

Test(log_backlog, lines_wait_for_a_pipe_that_does_not_block)
{
	expect_order(log_to_pipe(O_NONBLOCK));
}

Test(log_backlog, lines_wait_for_a_socket)
{
	int fds[2];

	cr_assert_eq(socketpair(AF_UNIX, SOCK_STREAM, 0, fds), 0);
	expect_order(log_to(fds));
}

Test(log_backlog, lines_wait_for_a_terminal)
{
	int fds[2] = { posix_openpt(O_RDWR | O_NOCTTY) };
	struct termios raw;
	char name[64];

	cr_assert_eq(unlockpt(fds[0]), 0);
	cr_assert_eq(ptsname_r(fds[0], name, sizeof(name)), 0);
	fds[1] = open(name, O_WRONLY | O_NOCTTY);
	cr_assert_eq(tcgetattr(fds[1], &raw), 0);
	cfmakeraw(&raw);
	cr_assert_eq(tcsetattr(fds[1], TCSANOW, &raw), 0);
	expect_order(log_to(fds));
}

Test(log_backlog, dropped_lines_are_counted_and_an_error_is_kept)
{
	FILE *in = log_to_pipe(0);
	char line[LOG_LINE_MAX];
	const char *text;
	size_t kept = 0;

	log_lines(0, TOO_MANY);
	LOG_ERROR("%0*d", PADDING + 100, 7);
	log_flush(); /* it gives up */
	while (strncmp(text = read_line(in, line), "INFO ", 5) == 0)
		kept++;
	cr_assert_gt(kept, LOG_BACKLOG_MAX / PADDING * 9 / 10);
	cr_assert_eq(strtoul(text + strlen("ERROR "), NULL, 10), 7);
	text = read_line(in, line);
	cr_assert_not_null(strstr(text, " lines of this log were dropped"));
	cr_assert_eq(strtoul(text + strlen("ERROR "), NULL, 10),
		     TOO_MANY - kept);
	log_lines(0, 1);
	expect_lines(in, 0, 1);
	log_flush();
	(void)fclose(in);
}
