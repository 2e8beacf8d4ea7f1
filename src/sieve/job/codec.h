/*
 * The bytes of a Sieve job. One function both writes and reads each structure.
 *
 *	input     the message, the environment, the scripts, the epilogue
 *	script    its name and its source
 *	question  enum sieve_question, two numbers and two strings
 *	answer    an error, a number, and bytes up to the end
 */
#ifndef SIEVE_JOB_CODEC_H
#define SIEVE_JOB_CODEC_H

#include "base/pack.h"
#include "sieve/sieve.h"

/* Those of struct sieve_host. */
enum sieve_question {
	SIEVE_ASK_READ,
	SIEVE_ASK_INCLUDE,
	SIEVE_ASK_MAILBOX,
	SIEVE_ASK_SPECIAL_USE,
	SIEVE_ASK_DUPLICATE,
	SIEVE_ASK_METADATA,
	SIEVE_ASK_NAME_LENGTH,
};

struct sieve_asked {
	uint64_t what;
	uint64_t numbers[2];
	struct slice texts[2];
};

struct sieve_named {
	struct slice name;
	struct slice source; /* its data is NULL if there is no script */
};

struct sieve_coder {
	struct buf *out;     /* NULL: it reads, into zeroed structures */
	struct unpack in;    /* strings are borrowed from it */
	struct arena *arena; /* for arrays */
};

/* After reading, check `in`. */
void sieve_code_asked(struct sieve_coder *c, struct sieve_asked *asked);
void sieve_code_named(struct sieve_coder *c, struct sieve_named *named);
void sieve_code_message(struct sieve_coder *c, struct sieve_message *message);
void sieve_code_env(struct sieve_coder *c, struct sieve_env *env);
void sieve_code_result(struct sieve_coder *c, struct sieve_result *result);

#endif
