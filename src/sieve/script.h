/*
 * A compiled script: a tree of checked commands and tests. Internal to sieve/.
 */
#ifndef SIEVE_SCRIPT_H
#define SIEVE_SCRIPT_H

#include <stdatomic.h>

#include "sieve/compare.h"
#include "sieve/regex.h"
#include "sieve/sieve.h"
#include "sieve/syntax.h"

/* A part of a string that has references to variables. */
struct sieve_piece {
	struct sieve_piece *next;
	enum {
		SIEVE_LITERAL,
		SIEVE_VARIABLE,
		SIEVE_MATCH_VARIABLE
	} kind;
	uint32_t number;   /* of the variable */
	struct slice text; /* of a literal */
};

struct sieve_string {
	struct slice text;          /* with references not expanded */
	struct sieve_piece *pieces; /* NULL if it is constant */
	struct sieve_regex *regex;  /* of a constant key of :regex */
	uint32_t variable;          /* its number, if it names a variable */
	uint32_t line;
};

/* A single string is a list of one. An absent argument has count 0. */
struct sieve_list {
	struct sieve_string *items;
	size_t count;
};

/* The value of a tagged argument. */
struct sieve_option {
	struct sieve_option *next;
	enum sieve_tag tag;
	uint64_t number;
	struct sieve_list list;
};

/* What a run does when it reaches what could not be compiled. */
enum sieve_bad {
	SIEVE_BAD_SEND,   /* skips it; the message is not affected */
	SIEVE_BAD_SKIP,   /* likewise, but it might have stored the message */
	SIEVE_BAD_STEERS, /* likewise, and later rules depend on it */
	SIEVE_BAD_FAIL,   /* "ihave" should have kept the run from it */
};

/* A command or a test. */
struct sieve_node {
	struct sieve_node *next;
	enum sieve_op op;
	uint32_t line;
	uint64_t tags; /* SIEVE_BIT of each that is present */
	struct sieve_option *options;
	struct sieve_list args[SIEVE_ARGS_MAX];
	/*
	 * size: its argument. ihave: its result. break: the loops that it ends.
	 * A bad command or test: an enum sieve_bad; args[0] is the reason.
	 */
	uint64_t number;
	enum sieve_comparator comparator;
	enum sieve_relation relation;
	struct sieve_node *tests;
	struct sieve_node *block;
};

struct sieve_variable {
	struct slice name;
	bool global;
	bool prefixed; /* written as global.name */
};

/* What a script has a command for. */
enum sieve_power {
	SIEVE_MAY_FILE = 1 << 0,
	SIEVE_MAY_FLAG = 1 << 1,
	SIEVE_MAY_DISCARD = 1 << 2,
	SIEVE_MAY_REJECT = 1 << 3,
	SIEVE_MAY_REPLY = 1 << 4,
	SIEVE_MAY_NOTIFY_ANYWHERE = 1 << 5, /* as for a redirect */
	SIEVE_MAY_EDIT = 1 << 6,
	SIEVE_MAY_REDIRECT_ANYWHERE = 1 << 7, /* to an address with variables */
};

struct sieve_script {
	atomic_uint refs;
	struct arena arena;
	struct slice name;
	struct sieve_node *commands;
	struct sieve_variable *variables;
	size_t variable_count;
	bool match_variables; /* it refers to one */
	unsigned needs;
	struct sieve_error
		warning;    /* the first tolerated fault; line 0: none */
	struct buf regexes; /* pointers, to free them */
	size_t regex_memory;

	/* For the sandbox */
	struct slice source;
	struct sha256 digest; /* of the name and the source */
	unsigned powers;
	/* The constant addresses: each action's kind, and pack_bytes. */
	struct buf recipients;
};

/* Sets the members for the sandbox, once the script is compiled. */
void sieve_script_seal(struct sieve_script *script, struct slice source);

static inline bool sieve_has(const struct sieve_node *node, enum sieve_tag tag)
{
	return (node->tags & (UINT64_C(1) << tag)) != 0;
}

/* The value of a tag that takes one; NULL if the node does not have it. */
const struct sieve_option *sieve_option(const struct sieve_node *node,
					enum sieve_tag tag);

/* The command can change which of the later ones run, or what they do. */
bool sieve_op_steers(enum sieve_op op);

/* Sets the error. What is not printable in the text is escaped. */
void sieve_error_set(struct sieve_error *error, uint32_t line, const char *fmt,
		     va_list args) printf_like(3, 0);

/* printf("%.*s", SIEVE_QUOTE(s)): as much of a script's text as errors show. */
#define SIEVE_QUOTE(s) SLICE_FMT(slice_first(s, 60))

#endif
