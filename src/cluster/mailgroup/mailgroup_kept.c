/*
 * The rows of kept messages that are not rows of a mailbox (mailgroup_kept.h).
 */
#include "cluster/mailgroup/mailgroup_kept.h"

#include <string.h>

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

/* A part has room for the longest name of a user. One is always empty. */
#define DELETER_PARTS 6
#define DELETER_PARTS_MIN 4
#define DELETER_PART_MAX (MAILGROUP_DELETER_MAX / (DELETER_PARTS - 1) - 1)
#define CUT_MARK "..."

static void add_deleter_part(struct slice part, struct buf *out)
{
	size_t len = DELETER_PART_MAX - strlen(CUT_MARK);

	if (part.len <= DELETER_PART_MAX) {
		buf_add_slice(out, part);
		return;
	}
	while (len > 0 && (part.data[len] & 0xc0) == 0x80) /* in a character */
		len--;
	buf_printf(out, "%.*s" CUT_MARK, SLICE_FMT(slice_first(part, len)));
}

void mailgroup_deleter_format(const struct mailgroup_deleter *deleter,
			      struct buf *out)
{
	const struct slice parts[DELETER_PARTS] = {
		deleter->via,   deleter->ip,     deleter->name,
		deleter->actor, deleter->domain, deleter->pull
	};
	size_t count = DELETER_PARTS;

	MUST(deleter->ip.len == 0 || deleter->pull.len == 0);
	while (count > DELETER_PARTS_MIN && parts[count - 1].len == 0)
		count--;
	for (size_t i = 0; i < count; i++) {
		if (i > 0)
			buf_add_octet(out, '\n');
		add_deleter_part(parts[i], out);
	}
}

struct mailgroup_deleter mailgroup_deleter_parse(struct slice text)
{
	struct mailgroup_deleter deleter;

	deleter.via = slice_cut(&text, '\n');
	deleter.ip = slice_cut(&text, '\n');
	deleter.name = slice_cut(&text, '\n');
	deleter.actor = slice_cut(&text, '\n');
	deleter.domain = slice_cut(&text, '\n');
	deleter.pull = slice_cut(&text, '\n');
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
