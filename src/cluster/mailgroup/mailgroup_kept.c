/*
 * Keeps expunged messages, and records who deleted them (mailgroup_kept.h).
 */
#include "cluster/mailgroup/mailgroup_kept.h"

#include <string.h>

#include "base/slice_set.h"
#include "cluster/mailgroup/mailgroup_copying.h"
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
#define ERASED_MARK SLICE_LIT("(an erased user)")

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

/* The IP address is the actor's, if any. Tokens and uids are no users. */
bool mailgroup_deleter_erase(struct slice text, const struct slice_set *names,
			     struct buf *out)
{
	struct mailgroup_deleter deleter = mailgroup_deleter_parse(text);
	bool is_actor = slice_set_has(names, deleter.actor);
	bool is_user = slice_set_has(names, deleter.name) &&
		       !slice_eq(deleter.via, SLICE_LIT("api")) &&
		       !slice_eq(deleter.via, SLICE_LIT("unix"));

	if (!is_user && !is_actor)
		return false;
	if (is_actor || deleter.actor.len == 0 || deleter.pull.len > 0)
		deleter.ip = SLICE_NONE;
	if (is_user)
		deleter.name = ERASED_MARK;
	if (is_actor)
		deleter.actor = ERASED_MARK;
	mailgroup_deleter_format(&deleter, out);
	return true;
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

static enum err keep_copies(struct mailgroup_apply *a, uint64_t mailbox,
			    const struct uidset *uids,
			    struct mailgroup_removal removal)
{
	const struct mailgroup_target kept = {
		.mailbox = mailgroup_kept_id(mailbox),
		.root = MAILGROUP_KEPT_ROOT,
	};
	struct copying *c = ARENA_NEW(a->arena, struct copying);
	struct mailgroup_copy_result result = { 0 };
	enum err err = copying_open(a, c, mailbox, &kept);

	if (err)
		return err;
	c->removal = removal;
	copying_choose(a, c, uids);
	err = mailgroup_hold_admit(a, c->source.row.root, copying_weight(c));
	if (!err)
		err = copying_keep_look(a, c);
	if (!err && c->count > 0) {
		copying_write(a, false, c, &result);
		mailgroup_hold_charge(a, c->source.row.root, copying_weight(c));
	}
	uidset_fini(&result.copied);
	return err;
}

enum err mailgroup_keep(struct mailgroup_apply *a, uint64_t mailbox,
			const struct uidset *uids,
			struct mailgroup_removal removal)
{
	bool is_held = mailgroup_held_root(a->txn, mailbox) != 0;
	enum err err;

	if (uids->count == 0 || (removal.keep_ms == 0 && !is_held))
		return ERR_NONE;
	if (is_held && mailgroup_is_kept_id(mailbox))
		return ERR_HELD;
	if (removal.cause != MAILGROUP_BY_CLIENT)
		return keep_copies(a, mailbox, uids, removal);
	err = keep_copies(
		a, mailbox, uids,
		(struct mailgroup_removal){ .deleter = removal.deleter });
	if (err && is_held)
		return err;
	if (removal.keep_ms > 0)
		mailgroup_kept_period_put(a, removal.keep_ms);
	return ERR_NONE;
}
