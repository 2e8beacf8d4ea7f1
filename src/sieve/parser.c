/*
 * The grammar (RFC 5228 section 8.2). Each command and test is read by its row
 * in syntax.h, so an error can say what was expected.
 */
#include "base/mem.h"
#include "base/text/ascii.h"
#include "base/text/unicode.h"
#include "sieve/compiler.h"
#include "sieve/text.h"

bool sieve_refuse(struct sieve_compiler *c, uint32_t line, const char *fmt, ...)
{
	va_list args;

	va_start(args, fmt);
	sieve_error_set(c->error, line, fmt, args);
	va_end(args);
	c->err = ERR_SYNTAX;
	return false;
}

bool sieve_exceed(struct sieve_compiler *c, uint32_t line, const char *fmt, ...)
{
	va_list args;

	c->err = ERR_LIMIT;
	va_start(args, fmt);
	sieve_error_set(c->error, line, fmt, args);
	va_end(args);
	return false;
}

bool sieve_check_memory(struct sieve_compiler *c)
{
	if (sieve_script_memory(c->script) + c->items.len <= SIEVE_COMPILED_MAX)
		return true;
	return sieve_exceed(c, c->previous_line,
			    "the compiled script is larger than %d MiB",
			    SIEVE_COMPILED_MAX >> 20);
}

bool sieve_check_enabled(struct sieve_compiler *c, uint32_t line,
			 enum sieve_extension extension, const char *what)
{
	/* Without "variables", the strings so far were read as plain text. */
	return sieve_enabled(c, extension) ||
	       (c->tolerant && extension != SIEVE_EXT_VARIABLES) ||
	       sieve_refuse(c, line, "%s needs require \"%s\"", what,
			    sieve_extension_names[extension]);
}

/* Reports that the token is not `wanted`, which `owner` needs. */
static bool expected(struct sieve_compiler *c, const char *wanted,
		     const char *owner)
{
	const struct sieve_token *token = &c->token;

	if (token->kind == SIEVE_TOKEN_END)
		return sieve_refuse(c, token->line,
				    "%s: expected %s, but the script ends",
				    owner, wanted);
	return sieve_refuse(
		c, token->line, "%s: expected %s, but found %s%s%.*s\"", owner,
		wanted,
		token->kind == SIEVE_TOKEN_STRING ? "the string \"" : "\"",
		token->kind == SIEVE_TOKEN_TAG ? ":" : "",
		SIEVE_QUOTE(token->text));
}

static bool take(struct sieve_compiler *c, int kind, const char *wanted,
		 const char *owner)
{
	return c->token.kind == kind ? sieve_lex(c)
				     : expected(c, wanted, owner);
}

/* Arguments */

static bool parse_string(struct sieve_compiler *c, const char *owner)
{
	struct sieve_string string;

	if (c->token.kind != SIEVE_TOKEN_STRING)
		return expected(c, "a string", owner);
	if (!sieve_template_compile(c, &string))
		return false;
	buf_add(&c->items, &string, sizeof(string));
	return sieve_lex(c) && sieve_check_memory(c);
}

static bool parse_bracketed(struct sieve_compiler *c, const char *owner)
{
	do {
		if (!sieve_lex(c) || !parse_string(c, owner))
			return false;
	} while (c->token.kind == ',');
	return take(c, ']', "\",\" or \"]\"", owner);
}

/* `type` is a letter of syntax.h, in upper case. */
static bool parse_value(struct sieve_compiler *c, int type, const char *owner,
			struct sieve_list *list_r, uint64_t *number_r)
{
	if (type == 'N') {
		*number_r = c->token.number;
		return take(c, SIEVE_TOKEN_NUMBER, "a number", owner);
	}
	if (!(type == 'L' && c->token.kind == '[' ? parse_bracketed(c, owner)
						  : parse_string(c, owner)))
		return false;
	list_r->count = c->items.len / sizeof(struct sieve_string);
	list_r->items = arena_alloc(&c->script->arena, c->items.len);
	memcpy(list_r->items, c->items.data, c->items.len);
	buf_clear(&c->items);
	return true;
}

static bool check_tag(struct sieve_compiler *c, const struct sieve_node *node,
		      enum sieve_tag tag)
{
	const struct sieve_op_syntax *op = &sieve_ops[node->op];
	uint32_t line = c->token.line;

	c->unknown_name = tag == SIEVE_TAGS || (op->tags & SIEVE_BIT(tag)) == 0;
	if (c->unknown_name)
		return sieve_refuse(c, line, "%s: unknown argument :%.*s",
				    op->name, SIEVE_QUOTE(c->token.text));

	const struct sieve_tag_syntax *syntax = &sieve_tags[tag];
	uint64_t conflicts = node->tags & syntax->excludes;

	if (sieve_has(node, tag))
		return sieve_refuse(c, line, "%s: :%s is given twice", op->name,
				    syntax->name);
	if (conflicts != 0)
		return sieve_refuse(
			c, line, "%s: :%s cannot be combined with :%s",
			op->name, syntax->name,
			sieve_tags[__builtin_ctzll(conflicts)].name);
	/* RFC 5293 gives deleteheader an :index of its own. */
	return sieve_enabled(c, syntax->extension) || c->tolerant ||
	       (tag == SIEVE_TAG_INDEX && node->op == SIEVE_OP_DELETEHEADER) ||
	       sieve_refuse(c, line, ":%s needs require \"%s\"", syntax->name,
			    sieve_extension_names[syntax->extension]);
}

static bool parse_tag(struct sieve_compiler *c, struct sieve_node *node)
{
	enum sieve_tag tag = sieve_tag_find(c->token.text);

	if (!check_tag(c, node, tag) || !sieve_lex(c))
		return false;
	node->tags |= SIEVE_BIT(tag);
	if (sieve_tags[tag].value == 0)
		return true;

	struct sieve_option *option =
		ARENA_NEW(&c->script->arena, struct sieve_option);

	option->tag = tag;
	option->next = node->options;
	node->options = option;
	return parse_value(c, sieve_tags[tag].value, sieve_ops[node->op].name,
			   &option->list, &option->number);
}

/* Two arguments, of which the first may be left out. */
static bool parse_one_or_two(struct sieve_compiler *c, struct sieve_node *node)
{
	const struct sieve_op_syntax *op = &sieve_ops[node->op];
	bool bracketed = c->token.kind == '[';

	if (!parse_value(c, 'L', op->name, &node->args[1], &node->number))
		return false;
	if (c->token.kind != '[' && c->token.kind != SIEVE_TOKEN_STRING)
		return true;
	if (bracketed && op->args[0] == 's')
		return sieve_refuse(c, node->line,
				    "%s: the first of two arguments must be a "
				    "string, not a list",
				    op->name);
	node->args[0] = node->args[1];
	return parse_value(c, 'L', op->name, &node->args[1], &node->number);
}

static bool parse_tags(struct sieve_compiler *c, struct sieve_node *node)
{
	while (c->token.kind == SIEVE_TOKEN_TAG) {
		if (!parse_tag(c, node))
			return false;
	}
	return true;
}

static bool parse_arguments(struct sieve_compiler *c, struct sieve_node *node)
{
	const struct sieve_op_syntax *op = &sieve_ops[node->op];

	if (!parse_tags(c, node))
		return false;
	if (ascii_is_one_of((uint8_t)op->args[0], "sl") && op->args[1] != '\0')
		return parse_one_or_two(c, node);
	for (size_t i = 0; op->args[i] != '\0'; i++) {
		uint8_t type = (uint8_t)op->args[i];

		if (ascii_is_one_of(type, "sl") && c->token.kind != '[' &&
		    c->token.kind != SIEVE_TOKEN_STRING)
			break;
		if (!parse_value(c, ascii_upper(type), op->name, &node->args[i],
				 &node->number))
			return false;
	}
	/* Its priority follows the key. */
	return node->op != SIEVE_OP_DENOTIFY || parse_tags(c, node);
}

/* Commands and tests */

/* The name and the arguments of a command or a test; NULL after an error. */
static struct sieve_node *parse_known_head(struct sieve_compiler *c, bool test)
{
	const char *kind = test ? "test" : "command";
	enum sieve_op op = sieve_op_find(c->token.text);
	uint32_t line = c->token.line;

	c->unknown_name = op == SIEVE_OPS;
	if (op == SIEVE_OPS) {
		sieve_refuse(c, line, "unknown %s \"%.*s\"", kind,
			     SIEVE_QUOTE(c->token.text));
		return NULL;
	}
	if (sieve_ops[op].test != test) {
		sieve_refuse(c, line, "\"%s\" is not a %s", sieve_ops[op].name,
			     kind);
		return NULL;
	}

	struct sieve_node *node =
		ARENA_NEW(&c->script->arena, struct sieve_node);

	node->op = op;
	node->line = line;
	if (sieve_check_enabled(c, line, sieve_ops[op].extension,
				sieve_ops[op].name) &&
	    sieve_lex(c) && parse_arguments(c, node) && sieve_check(c, node) &&
	    sieve_check_memory(c))
		return node;
	return NULL;
}

static struct sieve_node *parse_head(struct sieve_compiler *c, bool test)
{
	const struct sieve_mark start = { c->rest, c->line, c->token };
	struct sieve_node *node = parse_known_head(c, test);

	return node != NULL ? node : sieve_recover(c, &start, test);
}

/* The test or the list of tests of `owner`, if it takes any. */
static bool parse_tests(struct sieve_compiler *c, struct sieve_node *owner,
			unsigned depth)
{
	const struct sieve_op_syntax *op = &sieve_ops[owner->op];
	struct sieve_node **tail = &owner->tests;
	bool list = op->then[0] == 'T';

	if (!list && op->then[0] != 't')
		return true;
	if (depth == SIEVE_NESTING_MAX)
		return sieve_exceed(c, owner->line,
				    "tests are nested more than %d deep",
				    SIEVE_NESTING_MAX);
	if (list && !take(c, '(', "\"(\"", op->name))
		return false;
	for (;;) {
		if (c->token.kind != SIEVE_TOKEN_WORD)
			return expected(c, "a test", op->name);
		*tail = parse_head(c, true);
		if (*tail == NULL || !parse_tests(c, *tail, depth + 1))
			return false;
		tail = &(*tail)->next;
		if (!list)
			return true;
		if (c->token.kind != ',')
			return take(c, ')', "\",\" or \")\"", op->name);
		if (!sieve_lex(c))
			return false;
	}
}

static bool parse_commands(struct sieve_compiler *c, struct sieve_node **tail,
			   unsigned depth);

static bool parse_block(struct sieve_compiler *c, struct sieve_node *node,
			unsigned depth)
{
	const char *name = sieve_ops[node->op].name;

	if (depth == SIEVE_NESTING_MAX)
		return sieve_exceed(c, node->line,
				    "blocks are nested more than %d deep",
				    SIEVE_NESTING_MAX);
	if (node->op == SIEVE_OP_FOREVERYPART)
		c->loops[c->loop_count++] = node;
	if (!take(c, '{', "\"{\"", name) ||
	    !parse_commands(c, &node->block, depth + 1))
		return false;
	if (node->op == SIEVE_OP_FOREVERYPART)
		c->loop_count--;
	if (c->token.kind == SIEVE_TOKEN_END)
		return sieve_refuse(c, node->line,
				    "%s: the block is not closed with \"}\"",
				    name);
	return take(c, '}', "a command or \"}\"", name);
}

static bool parse_semicolon(struct sieve_compiler *c,
			    const struct sieve_node *node)
{
	const char *name = sieve_ops[node->op].name;

	if (node->op == SIEVE_OP_BAD_COMMAND)
		return true; /* sieve_recover has passed it */
	if (c->token.kind != ';' && c->token.line > c->previous_line)
		return sieve_refuse(c, c->previous_line, "%s: \";\" is missing",
				    name);
	return take(c, ';', "\";\"", name);
}

static bool parse_commands(struct sieve_compiler *c, struct sieve_node **tail,
			   unsigned depth)
{
	bool after_if = false;

	while (c->token.kind == SIEVE_TOKEN_WORD) {
		struct sieve_node *node = parse_head(c, false);

		if (node == NULL)
			return false;

		const struct sieve_op_syntax *op = &sieve_ops[node->op];

		if (!after_if &&
		    (node->op == SIEVE_OP_ELSIF || node->op == SIEVE_OP_ELSE))
			return sieve_refuse(c, node->line,
					    "%s must follow if or elsif",
					    op->name);
		after_if =
			node->op == SIEVE_OP_IF || node->op == SIEVE_OP_ELSIF;
		if (!parse_tests(c, node, 0) ||
		    !(strchr(op->then, 'b') != NULL
			      ? parse_block(c, node, depth)
			      : parse_semicolon(c, node)))
			return false;
		*tail = node;
		tail = &node->next;
	}
	return true;
}

static bool parse_script(struct sieve_compiler *c)
{
	struct sieve_script *script = c->script;

	if (c->rest.len > SIEVE_SCRIPT_MAX)
		return sieve_exceed(c, 0, "the script is larger than %d bytes",
				    SIEVE_SCRIPT_MAX);
	c->rest = utf8_skip_bom(c->rest);
	if (!sieve_lex(c) || !parse_commands(c, &script->commands, 0))
		return false;
	if (c->token.kind != SIEVE_TOKEN_END)
		return expected(c, "a command", "script");
	script->variable_count = c->variable_count;
	script->variables =
		(void *)arena_dup(&script->arena, c->variables,
				  c->variable_count * sizeof(c->variables[0]));
	return true;
}

static enum err compile(struct slice name, struct slice source, bool tolerant,
			struct sieve_script **script_r,
			struct sieve_error *error_r)
{
	struct sieve_compiler c = {
		.script = mem_zalloc(1, sizeof(struct sieve_script)),
		.error = error_r,
		.rest = source,
		.line = 1,
		.tolerant = tolerant,
		.extensions = SIEVE_BIT(SIEVE_EXT_CORE) |
			      SIEVE_BIT(SIEVE_EXT_CASEMAP),
	};

	*error_r = (struct sieve_error){ .line = 0 };
	atomic_init(&c.script->refs, 1);
	c.script->name = arena_slice(&c.script->arena, name);
	if (parse_script(&c))
		sieve_script_seal(c.script, source);
	else
		sieve_script_unref(&c.script);
	buf_fini(&c.string);
	buf_fini(&c.decoded);
	buf_fini(&c.items);
	*script_r = c.script;
	return c.err;
}

enum err sieve_compile(struct slice name, struct slice source,
		       struct sieve_script **script_r,
		       struct sieve_error *error_r)
{
	return compile(name, source, false, script_r, error_r);
}

enum err sieve_compile_tolerant(struct slice name, struct slice source,
				struct sieve_script **script_r,
				struct sieve_error *error_r)
{
	return compile(name, source, true, script_r, error_r);
}
