/*
 * A read is only counted at first. If it was long, the next one records its
 * read set, so a node without large accounts runs no journal.
 */
#include "server/mail/mailbox/memo.h"

#include "base/fault.h"
#include "base/mem.h"
#include "node/core/node.h"
#include "node/core/read_set.h"
#include "server/mail/mailbox/mail_service.h"
#include "server/mail/mailbox/sort_cache.h"

#define MEMO_READS_MIN 256 /* about a hundred folders */

struct kept {
	const struct settings *settings;
	struct buf input;
	struct buf result;
	struct read_set set;
};

static void kept_free(void *data)
{
	struct kept *kept = data;

	buf_fini(&kept->input);
	buf_fini(&kept->result);
	read_set_fini(&kept->set);
	mem_free(kept);
}

static void count_read(void *reads, const struct store_range *range unused_arg)
{
	++*(size_t *)reads;
}

static enum err count(struct memo *memo, struct store_txn *txn,
		      struct kept *kept, struct buf *out)
{
	enum err err;

	store_trace(txn, count_read, &kept->set.reads);
	err = memo->read(memo, txn, out);
	store_trace(txn, NULL, NULL);
	return err;
}

static enum err record(struct memo *memo, struct store_txn *txn,
		       struct kept *kept, struct buf *out)
{
	const struct settings *settings = memo->node->settings;
	enum err err;

	read_set_begin(&kept->set, txn, memo->group);
	err = memo->read(memo, txn, out);
	read_set_end(&kept->set, txn);
	kept->settings = err || memo->is_unique ? NULL : settings;
	buf_set(&kept->input, memo->input);
	buf_set(&kept->result, kept->settings ? buf_slice(out) : SLICE_NONE);
	return err;
}

static bool is_current(const struct memo *memo, struct store_txn *txn,
		       struct kept *kept)
{
	return kept->settings == memo->node->settings &&
	       slice_eq(buf_slice(&kept->input), memo->input) &&
	       read_set_holds(&kept->set, txn);
}

enum err memo_read(struct memo *memo, struct store_txn *txn, struct buf *out)
{
	const struct sort_cache_name name = { memo->subject, memo->kind,
					      memo->user };
	struct sort_cache *cache = memo->node->server->mail->sort_cache;
	struct sort_cache_table table = { .free = kept_free };
	enum err err = ERR_NONE;
	struct kept *kept;

	/* Another read set, or a backup, has to see the reads. */
	if (memo->user == 0 || store_is_traced(txn) ||
	    !sort_cache_take(cache, name, &table.data))
		return memo->read(memo, txn, out);
	kept = table.data ? table.data : mem_zalloc(1, sizeof(*kept));
	if (!table.data) {
		err = count(memo, txn, kept, out);
	} else if (is_current(memo, txn, kept)) {
		buf_add_slice(out, buf_slice(&kept->result));
	} else {
		err = record(memo, txn, kept, out);
	}
	table.data = kept;
	table.bytes = sizeof(*kept) + kept->input.cap + kept->result.cap +
		      read_set_bytes(&kept->set);
	if (kept->set.reads < TUNED(memo_reads, MEMO_READS_MIN)) {
		kept_free(kept);
		table = (struct sort_cache_table){ .data = NULL };
	}
	sort_cache_put(cache, name, table);
	return err;
}
