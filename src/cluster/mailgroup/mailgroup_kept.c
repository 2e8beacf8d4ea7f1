/*
 * The rows of kept messages that are not rows of a mailbox (mailgroup_kept.h).
 */
#include "cluster/mailgroup/mailgroup_kept.h"

#include "cluster/mailgroup/mailgroup_apply.h"
#include "cluster/mailgroup/move/mailgroup_move.h"

/* In the table TIME, beside the keys of mailgroup_row.c. */
#define PERIOD_KEY SLICE_LIT("\3")

bool mailgroup_kept_exists(struct store_txn *txn, uint64_t mailbox)
{
	uint64_t kept = mailgroup_kept_id(mailbox);
	struct mailgroup_mailbox row;

	return mailgroup_mailbox_get(txn, kept, &row) &&
	       !mailgroup_is_absent(txn, kept);
}

const char *mailgroup_cause_name(enum mailgroup_cause cause)
{
	static const char *const names[MAILGROUP_CAUSES] = {
		[MAILGROUP_BY_CLIENT] = "client",
		[MAILGROUP_BY_EXPIRY] = "expiry",
		[MAILGROUP_BY_ADMIN] = "admin",
	};

	return names[cause];
}

void mailgroup_deleter_format(const struct mailgroup_deleter *deleter,
			      struct buf *out)
{
	size_t start = out->len;

	buf_printf(out, "%.*s\n%.*s\n%.*s\n%.*s", SLICE_FMT(deleter->via),
		   SLICE_FMT(deleter->ip), SLICE_FMT(deleter->name),
		   SLICE_FMT(deleter->actor));
	if (deleter->domain.len > 0)
		buf_printf(out, "\n%.*s", SLICE_FMT(deleter->domain));
	if (out->len - start > MAILGROUP_DELETER_MAX)
		out->len = start;
}

struct mailgroup_deleter mailgroup_deleter_parse(struct slice text)
{
	struct mailgroup_deleter deleter;

	deleter.via = slice_cut(&text, '\n');
	deleter.ip = slice_cut(&text, '\n');
	deleter.name = slice_cut(&text, '\n');
	deleter.actor = slice_cut(&text, '\n');
	deleter.domain = slice_cut(&text, '\n');
	return deleter;
}

/* An empty text takes no bytes, and any other at least two. */
void mailgroup_deleter_field(struct codec *codec, struct slice *text)
{
	if (codec_decodes(codec))
		*text = SLICE_NONE;
	if (codec_decodes(codec) ? codec->in.rest.len < 2 : text->len == 0)
		return;
	codec_bytes(codec, text, MAILGROUP_DELETER_MAX);
	if (text->len == 0)
		codec_fail(codec, ERR_SYNTAX);
}

uint64_t mailgroup_kept_period(struct store_txn *txn)
{
	return row_number(txn, MAILGROUP_TABLE_TIME, PERIOD_KEY);
}

void mailgroup_kept_period_put(struct mailgroup_apply *a, uint64_t keep_ms)
{
	if (mailgroup_kept_period(a->txn) == keep_ms)
		return;
	row_put_number(a->txn, a->scratch, MAILGROUP_TABLE_TIME, PERIOD_KEY,
		       keep_ms);
}
