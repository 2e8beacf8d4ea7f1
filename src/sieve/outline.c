/*
 * Walks the commands of a script.
 */
#include "sieve/outline.h"

#include "base/pack.h"
#include "sieve/script.h"

static void add_argument(const struct sieve_node *node, struct buf *out)
{
	if (node->args[0].count != 1 || node->args[0].items[0].pieces)
		return;
	buf_add_slice(out, node->args[0].items[0].text);
	buf_add_octet(out, 0);
}

/* The compiler limits the depth to SIEVE_NESTING_MAX. */
static void walk(const struct sieve_node *node, struct buf *mailboxes,
		 struct buf *includes)
{
	for (; node; node = node->next) {
		if (node->op == SIEVE_OP_FILEINTO &&
		    !sieve_has(node, SIEVE_TAG_CREATE) &&
		    !sieve_has(node, SIEVE_TAG_SPECIALUSE))
			add_argument(node, mailboxes);
		else if (node->op == SIEVE_OP_INCLUDE &&
			 !sieve_has(node, SIEVE_TAG_GLOBAL))
			add_argument(node, includes);
		walk(node->block, mailboxes, includes);
	}
}

void sieve_outline(const struct sieve_script *script, struct buf *mailboxes,
		   struct buf *includes)
{
	walk(script->commands, mailboxes, includes);
}

bool sieve_outline_recipients(const struct sieve_script *script,
			      struct buf *out)
{
	struct unpack in = unpack_of(buf_slice(&script->recipients));

	while (in.rest.len > 0) {
		(void)unpack_u8(&in);
		buf_add_slice(out, unpack_bytes(&in, SIZE_MAX));
		buf_add_octet(out, 0);
	}
	return (script->powers &
		(SIEVE_MAY_REDIRECT_ANYWHERE | SIEVE_MAY_NOTIFY_ANYWHERE)) != 0;
}
