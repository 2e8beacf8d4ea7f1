/*
 * Variables (RFC 5229), and the global ones of include (RFC 6609 section 3.4).
 */
#include "base/mem.h"
#include "base/text/ascii.h"
#include "base/text/percent.h"
#include "sieve/salvage.h"
#include "sieve/text.h"

/* NULL: there are too many. */
static struct buf *global_value(struct sieve_run *run, struct slice name)
{
	struct sieve_stage *stage = &run->stage;
	struct sieve_global *global = stage->globals;

	if (!sieve_spend(run, (stage->global_count + 1) * (4 + name.len)))
		return NULL;
	while (global != NULL && !slice_eq_nocase(global->name, name))
		global = global->next;
	if (global != NULL)
		return &global->value;
	if (++stage->global_count > SIEVE_VARIABLES_MAX) {
		sieve_fail(run,
			   "the scripts have more than %d global variables",
			   SIEVE_VARIABLES_MAX);
		return NULL;
	}
	global = ARENA_NEW(&run->arena, struct sieve_global);
	global->name = arena_slice(&run->arena, name);
	global->next = stage->globals;
	stage->globals = global;
	return &global->value;
}

void sieve_frame_enter(struct sieve_run *run, struct sieve_frame *frame)
{
	const struct sieve_script *script = frame->script;

	frame->parent = run->frame;
	frame->depth = run->frame != NULL ? run->frame->depth + 1 : 0;
	run->frame = frame;
	run->line = 0;
	if (script->variable_count == 0)
		return;
	frame->locals = mem_zalloc(script->variable_count, sizeof(struct buf));
	frame->variables = mem_zalloc(script->variable_count, sizeof(void *));
	for (size_t i = 0; i < script->variable_count; i++)
		frame->variables[i] =
			script->variables[i].global
				? global_value(run, script->variables[i].name)
				: &frame->locals[i];
}

void sieve_frame_leave(struct sieve_run *run)
{
	struct sieve_frame *frame = run->frame;

	for (size_t i = 0; i < frame->script->variable_count; i++)
		buf_fini(&frame->locals[i]);
	mem_free(frame->locals);
	mem_free(frame->variables);
	buf_fini(&frame->matched);
	run->frame = frame->parent;
}

/* Expansion */

static struct slice piece_value(const struct sieve_frame *frame,
				const struct sieve_piece *piece)
{
	size_t n = piece->number;

	if (piece->kind == SIEVE_LITERAL)
		return piece->text;
	if (piece->kind == SIEVE_VARIABLE)
		return buf_slice(frame->variables[n]);
	if (n >= frame->match_count)
		return SLICE_NONE;
	return slice_from(
		slice_first(buf_slice(&frame->matched), frame->match_ends[n]),
		n > 0 ? frame->match_ends[n - 1] : 0);
}

struct slice sieve_expand(struct sieve_run *run,
			  const struct sieve_string *string)
{
	const struct sieve_piece *piece;
	size_t pieces = 0;
	size_t len = 0;

	if (string->pieces == NULL)
		return string->text;
	for (piece = string->pieces; piece != NULL;
	     piece = piece->next, pieces++)
		len += piece_value(run->frame, piece).len;
	if (arena_used(&run->scratch) + len > SIEVE_EXPANDED_MAX)
		sieve_fail(run,
			   "the arguments exceed %d MiB once variables are "
			   "expanded",
			   SIEVE_EXPANDED_MAX >> 20);
	if (!sieve_spend(run, 10 * pieces + len))
		return SLICE_LIT("");

	uint8_t *text = arena_alloc(&run->scratch, len + 1);

	len = 0;
	for (piece = string->pieces; piece != NULL; piece = piece->next) {
		struct slice value = piece_value(run->frame, piece);

		if (value.len > 0)
			memcpy(text + len, value.data, value.len);
		len += value.len;
	}
	return slice_of(text, len);
}

struct sieve_slices sieve_expand_list(struct sieve_run *run,
				      const struct sieve_list *list)
{
	struct slice *items =
		arena_alloc(&run->scratch, list->count * sizeof(*items));

	sieve_spend(run, 4 * list->count);
	for (size_t i = 0; i < list->count; i++)
		items[i] = sieve_expand(run, &list->items[i]);
	return (struct sieve_slices){ items, list->count };
}

struct slice sieve_expand_option(struct sieve_run *run,
				 const struct sieve_node *node,
				 enum sieve_tag tag)
{
	const struct sieve_option *option = sieve_option(node, tag);

	return option != NULL ? sieve_expand(run, option->list.items)
			      : SLICE_NONE;
}

/* Assignment */

static uint8_t change_case(const struct sieve_node *node, uint8_t c, bool first)
{
	if (first && sieve_has(node, SIEVE_TAG_LOWERFIRST))
		return ascii_lower(c);
	if (first && sieve_has(node, SIEVE_TAG_UPPERFIRST))
		return ascii_upper(c);
	if (sieve_has(node, SIEVE_TAG_LOWER))
		return ascii_lower(c);
	return sieve_has(node, SIEVE_TAG_UPPER) ? ascii_upper(c) : c;
}

static void add_modified(const struct sieve_node *node, struct slice value,
			 struct buf *out)
{
	const char *quoted = "";

	if (sieve_has(node, SIEVE_TAG_QUOTEWILDCARD))
		quoted = "*?\\";
	else if (sieve_has(node, SIEVE_TAG_QUOTEREGEX))
		quoted = "\\.[]{}()*+?^$|";
	for (size_t i = 0; i < value.len; i++) {
		if (ascii_is_one_of(value.data[i], quoted))
			buf_add_octet(out, '\\');
		buf_add_octet(out, change_case(node, value.data[i], i == 0));
	}
}

/* A value that was cut off could change the result of a later test. */
static void add_value(struct sieve_run *run, struct buf *out,
		      struct slice value)
{
	if (value.len > SIEVE_VALUE_MAX)
		sieve_fail(run, "a variable is larger than %d bytes",
			   SIEVE_VALUE_MAX);
	if (sieve_spend(run, 10 * value.len))
		buf_add_slice(out, value);
}

static struct slice given_value(struct sieve_run *run,
				const struct sieve_node *node)
{
	const struct sieve_option *first = sieve_option(node, SIEVE_TAG_FIRST);

	if (node->op == SIEVE_OP_SET)
		return sieve_expand(run, node->args[1].items);
	return sieve_salvage_text(run, run->part,
				  first != NULL ? first->number : UINT64_MAX);
}

void sieve_set(struct sieve_run *run, const struct sieve_node *node)
{
	struct buf *variable =
		run->frame->variables[node->args[0].items->variable];
	struct slice value = given_value(run, node);
	size_t characters = 0;

	if (!sieve_spend(run, 10 * value.len))
		return;
	if (node->tags != 0) {
		buf_clear(&run->text);
		add_modified(node, value, &run->text);
		value = buf_slice(&run->text);
	}
	if (sieve_has(node, SIEVE_TAG_ENCODEURL) &&
	    sieve_spend(run, 50 * value.len)) {
		value = arena_slice(&run->scratch, value);
		buf_clear(&run->text);
		percent_encode(value, PERCENT_UNRESERVED, &run->text);
		value = buf_slice(&run->text);
	}
	buf_clear(variable);
	if (!sieve_has(node, SIEVE_TAG_LENGTH)) {
		add_value(run, variable, value);
		return;
	}
	for (size_t i = 0; i < value.len; i++)
		characters += (value.data[i] & 0xc0) != 0x80;
	buf_add_u64(variable, characters);
}

void sieve_set_matched(struct sieve_run *run,
		       const struct sieve_captures *captures)
{
	struct sieve_frame *frame = run->frame;

	buf_clear(&frame->matched);
	frame->match_count = captures->count;
	for (size_t i = 0; i < captures->count; i++) {
		add_value(run, &frame->matched, captures->parts[i]);
		frame->match_ends[i] = frame->matched.len;
	}
}
