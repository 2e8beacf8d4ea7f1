/*
 * NOT is pushed down to the keys. A key that is negated, has no text, or has
 * fewer than three bytes is true of any message. An AND omits such an operand,
 * and an OR that has one is itself true of any message.
 */
#include "imap/index/expression.h"

#include "imap/index/trigrams.h"
#include "imap/search_program.h"

/* Where a node is written. */
struct position {
	bool negated;
	bool in_and;
	unsigned depth;
};

/* The index lacks some trigrams of fuzzy text that have a space. */
static bool write_text(const struct search_node *node, struct buf *out)
{
	struct mail_needle *needle = search_needle_new(node);
	struct slice folded = mail_needle_folded(needle);
	size_t all = folded.len < 3 ? 0 : folded.len - 2;
	size_t count = all < EXPRESSION_KEY_TRIGRAMS_MAX
			       ? all
			       : EXPRESSION_KEY_TRIGRAMS_MAX;
	bool any = false;

	for (size_t i = 0; i < count; i++) {
		const uint8_t *at = folded.data + i * all / count;

		if (node->text.is_fuzzy && memchr(at, ' ', 3))
			continue;
		if (any)
			buf_add_str(out, " AND ");
		trigram_word((uint32_t)(at[0] << 16 | at[1] << 8 | at[2]),
			     buf_reserve(out, TRIGRAM_WORD_LEN));
		out->len += TRIGRAM_WORD_LEN;
		any = true;
	}
	mail_needle_free(&needle);
	return any;
}

static bool write_node(const struct search_node *node, struct position position,
		       struct buf *out);

static bool write_and(const struct search_node *node, struct position position,
		      struct buf *out)
{
	bool any = false;

	position.in_and = true;
	for (node = node->child; node; node = node->next) {
		size_t before = out->len;

		if (any)
			buf_add_str(out, " AND ");
		if (write_node(node, position, out))
			any = true;
		else
			out->len = before;
	}
	return any;
}

static bool write_or(const struct search_node *node, struct position position,
		     struct buf *out)
{
	bool enclosed = position.in_and;

	position.in_and = false;
	position.depth += enclosed;
	if (!node->child || position.depth > EXPRESSION_DEPTH_MAX)
		return false;
	if (enclosed)
		buf_add_octet(out, '(');
	for (node = node->child; node; node = node->next) {
		if (!write_node(node, position, out))
			return false;
		if (node->next)
			buf_add_str(out, " OR ");
	}
	if (enclosed)
		buf_add_octet(out, ')');
	return true;
}

/* False: the caller removes what was written. Depth: SEARCH_DEPTH_MAX. */
static bool write_node(const struct search_node *node, struct position position,
		       struct buf *out)
{
	if (node->key == SEARCH_NOT) {
		position.negated = !position.negated;
		return write_node(node->child, position, out);
	}
	if (node->key == (position.negated ? SEARCH_OR : SEARCH_AND))
		return write_and(node, position, out);
	if (node->key == (position.negated ? SEARCH_AND : SEARCH_OR))
		return write_or(node, position, out);
	return node->key >= SEARCH_SUBJECT && !position.negated &&
	       out->len < EXPRESSION_BYTES_MAX && write_text(node, out);
}

bool imap_search_expression(const struct imap_search *search, struct buf *out)
{
	size_t before = out->len;

	if (write_node(search->root, (struct position){ .depth = 0 }, out))
		return true;
	out->len = before;
	return false;
}
