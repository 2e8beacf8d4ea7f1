/*
 * The state of one compilation, shared by lexer.c, parser.c, template.c and
 * check.c. Their functions return false once they have set the error.
 */
#ifndef SIEVE_COMPILER_H
#define SIEVE_COMPILER_H

#include "sieve/script.h"

/* Punctuation stands for itself: ';', '{'. */
enum sieve_token_kind {
	SIEVE_TOKEN_END = 256,
	SIEVE_TOKEN_WORD,
	SIEVE_TOKEN_TAG,
	SIEVE_TOKEN_NUMBER,
	SIEVE_TOKEN_STRING,
};

struct sieve_token {
	int kind;
	uint32_t line;
	struct slice text; /* valid until the next token, if it is a string */
	uint64_t number;
};

struct sieve_compiler {
	struct sieve_script *script;
	struct sieve_error *error;
	enum err err;

	struct slice rest;
	uint32_t line;
	struct sieve_token token;
	uint32_t previous_line; /* where the token before it ended */
	struct buf string;      /* the text of a string token */
	struct buf decoded;     /* the same without encoded characters */
	struct buf items;       /* the strings of the list that is being read */

	uint64_t extensions; /* SIEVE_BIT of each that is required */
	bool past_require;
	bool tolerant;
	bool guarded;      /* an "ihave" so far is false */
	bool unknown_name; /* the error is one that an extension could explain
			    */
	const struct sieve_node *loops[SIEVE_NESTING_MAX]; /* that are open */
	size_t loop_count;
	struct sieve_variable variables[SIEVE_VARIABLES_MAX];
	size_t variable_count;
};

static inline bool sieve_enabled(const struct sieve_compiler *c,
				 enum sieve_extension extension)
{
	return (c->extensions & SIEVE_BIT(extension)) != 0;
}

/* Sets the error, ERR_SYNTAX or ERR_LIMIT, and returns false. */
bool sieve_refuse(struct sieve_compiler *c, uint32_t line, const char *fmt, ...)
	printf_like(3, 4);
bool sieve_exceed(struct sieve_compiler *c, uint32_t line, const char *fmt, ...)
	printf_like(3, 4);

/* A place to which the parser can go back. Its token is a word. */
struct sieve_mark {
	struct slice rest;
	uint32_t line;
	struct sieve_token token;
};

/*
 * After an error in an argument that a run can do without. True if the compiler
 * is tolerant: the error has become a warning, which ends with `effect`.
 */
bool sieve_tolerate(struct sieve_compiler *c, const char *effect);

/*
 * After an error in the command or test at `start`: passes all of it, and
 * returns a bad node in its place. NULL: the error stands.
 */
struct sieve_node *sieve_recover(struct sieve_compiler *c,
				 const struct sieve_mark *start, bool test);

/* The script is still within SIEVE_COMPILED_MAX. */
bool sieve_check_memory(struct sieve_compiler *c);

/* `what` needs the extension, and the script has required it. */
bool sieve_check_enabled(struct sieve_compiler *c, uint32_t line,
			 enum sieve_extension extension, const char *what);

/* Reads the next token into c->token. */
bool sieve_lex(struct sieve_compiler *c);

/* Compiles the string token: encoded characters, references to variables. */
bool sieve_template_compile(struct sieve_compiler *c,
			    struct sieve_string *string_r);

/* Sets name->variable for an argument that names a variable. */
bool sieve_variable_name(struct sieve_compiler *c, struct sieve_string *name);

/* Makes the variable global. */
bool sieve_variable_declare(struct sieve_compiler *c,
			    const struct sieve_string *name);

/* Checks what the tables of syntax.h cannot, and completes the node. */
bool sieve_check(struct sieve_compiler *c, struct sieve_node *node);

#endif
