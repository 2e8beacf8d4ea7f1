/*
 * Passwords: typed at the terminal, where nobody sees them, or a line of
 * standard input.
 *
 * Failures: who is interrupted at the prompt gives the terminal back as it was,
 * as not every shell looks after that.
 */
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <termios.h>
#include <unistd.h>

#include "base/digest.h"
#include "base/text/unicode.h"
#include "cmd/ctl.h"

/* Never takes a part of the line: that would be another password. */
static bool read_line(char *line)
{
	size_t len = 0;
	int c;

	while ((c = getchar()) != EOF && c != '\n') {
		if (len == CTL_PASSWORD_SIZE - 1)
			return tell("the password is too long: the limit "
				    "is 1024 bytes");
		line[len++] = (char)c;
	}
	if (c == EOF && len == 0)
		return tell("no password was given");
	if (len > 0 && line[len - 1] == '\r')
		len--;
	line[len] = '\0';
	if (strlen(line) < len)
		return tell("the password contains a NUL byte; if it is "
			    "UTF-16, convert it to UTF-8");
	if (!utf8_valid(slice_of(line, len)))
		return tell("the password is not UTF-8; if it is Latin-1, "
			    "convert it with `iconv -f latin1 -t utf-8`");
	return len > 0 || tell("the password is empty");
}

/* ---- the terminal ---- */

static const int deadly[] = { SIGINT, SIGTERM, SIGHUP, SIGQUIT };

/* For `die`. */
static struct termios as_it_was; /* tidy: allow globals: a signal finds it */

static void die(int signum)
{
	(void)tcsetattr(STDIN_FILENO, TCSAFLUSH, &as_it_was);
	(void)raise(signum);
}

static void set_echo(bool echo, struct sigaction before[ARRAY_LEN(deadly)])
{
	/* The second time it is deadly again. */
	const struct sigaction action = {
		.sa_handler = die, .sa_flags = (int)SA_RESETHAND | SA_NODEFER
	};
	struct termios quiet = as_it_was;

	quiet.c_lflag &= ~(tcflag_t)ECHO;
	for (size_t i = 0; !echo && i < ARRAY_LEN(deadly); i++) {
		(void)sigaction(deadly[i], &action, &before[i]);
		if (before[i].sa_handler == SIG_IGN)
			(void)sigaction(deadly[i], &before[i], NULL);
	}
	(void)tcsetattr(STDIN_FILENO, TCSAFLUSH, echo ? &as_it_was : &quiet);
	for (size_t i = 0; echo && i < ARRAY_LEN(deadly); i++)
		(void)sigaction(deadly[i], &before[i], NULL);
}

static bool ask(char *password, bool twice)
{
	char again[CTL_PASSWORD_SIZE];
	bool ok;

	fprintf(stderr, "Password: ");
	ok = read_line(password);
	if (ok && twice) {
		fprintf(stderr, "\nAgain: ");
		ok = read_line(again) && (strcmp(password, again) == 0 ||
					  tell("the passwords do not match"));
		secret_wipe(again, sizeof(again));
	}
	fprintf(stderr, "\n");
	return ok;
}

bool ctl_read_password(char password[static CTL_PASSWORD_SIZE], bool twice)
{
	struct sigaction before[ARRAY_LEN(deadly)];
	bool ok;

	/* What stands behind it may be for somebody who reads by himself. */
	(void)setvbuf(stdin, NULL, _IONBF, 0);
	if (!isatty(STDIN_FILENO) || tcgetattr(STDIN_FILENO, &as_it_was) != 0)
		return read_line(password);
	set_echo(false, before);
	ok = ask(password, twice);
	set_echo(true, before);
	return ok;
}
