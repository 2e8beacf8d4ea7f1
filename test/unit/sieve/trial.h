/*
 * Runs scripts over a message, with a host that knows a few fixed things.
 */
#ifndef TEST_SIEVE_TRIAL_H
#define TEST_SIEVE_TRIAL_H

#include <criterion/criterion.h>

#include "sieve/sieve.h"

/* Requires every extension, and ends without a line end. */
#define ALL                                                                 \
	"require [\"body\", \"comparator-i;ascii-numeric\", \"copy\", "     \
	"\"date\", "                                                        \
	"\"duplicate\", \"encoded-character\", \"envelope\", \"ereject\", " \
	"\"fileinto\", "                                                    \
	"\"imap4flags\", \"include\", \"index\", \"mailbox\", \"regex\", "  \
	"\"reject\", "                                                      \
	"\"relational\", \"special-use\", \"subaddress\", "                 \
	"\"vacation-seconds\", \"variables\"];"

/* Message A of RFC 5228 section 1.2. */
#define MESSAGE_A                                        \
	"Date: Tue, 1 Apr 1997 09:06:31 -0800 (PST)\r\n" \
	"From: coyote@desert.example.org\r\n"            \
	"To: roadrunner@acme.example.com\r\n"            \
	"Subject: I have a present for you\r\n"          \
	"\r\n"                                           \
	"Look, I'm sorry about the whole anvil thing.\r\n"

#define TRIAL_SCRIPTS_MAX 4

/*
 * What a test may change before a run. In scripts ' stands for ". The host has
 * the mailboxes INBOX and Spam, of which Spam is \Junk.
 */
struct trial {
	const char *text; /* the message */
	struct sieve_message message;
	struct sieve_env env;
	const char *includes[TRIAL_SCRIPTS_MAX]
			    [2]; /* name, source; "g/x" is global */
	struct sha256 recorded;  /* the key that "duplicate" has seen */
	enum err host_err;       /* of each call to the host */
	unsigned reads;          /* of the message */
	bool tolerant;           /* of the compiler */

	enum err err;
	struct sieve_result result;
	struct buf out;
};

extern struct trial trial;

void trial_init(void);
void trial_fini(void);

enum err trial_compile(const char *name, const char *source,
		       struct sieve_script **script_r,
		       struct sieve_error *error_r);

/* Runs scripts, each after ALL. The description without places, joined by |. */
const char *trial_run(const char *const *sources, size_t count);

#define RUN(...)                                        \
	trial_run((const char *const[]){ __VA_ARGS__ }, \
		  ARRAY_LEN(((const char *const[]){ __VA_ARGS__ })))
#define GIVES(wanted, ...)                                     \
	do {                                                   \
		const char *got = RUN(__VA_ARGS__);            \
		cr_expect_str_eq(got, wanted, "got: %s", got); \
	} while (0)
#define HOLDS(test) GIVES("discard", "if " test " { discard; }")
#define FAILS(test) GIVES("keep", "if " test " { discard; }")

#endif
