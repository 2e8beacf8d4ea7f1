/*
 * Answers a backup's request for a cut (cut.h).
 */
#include "server/admin/backup/cut.h"

#include <inttypes.h>

#include "cluster/mailgroup/mailgroup_backup.h"
#include "cluster/mailgroup/mailgroup_hold.h"
#include "cluster/mailgroup/move/mailgroup_move.h"
#include "server/admin/backup/fields.h"
#include "server/admin/backup/mail_read.h"

#define CUT_UIDS_MAX 200000 /* some 20 MB of rows */

static void add_sources(struct store_txn *txn, uint64_t since, uint64_t end,
			struct buf *out)
{
	const char *comma = "";

	if (end - since > MAILGROUP_DEPARTURES_KEPT) {
		buf_add_str(out, ",\"forgotten\":true");
		return;
	}
	buf_add_str(out, ",\"sources\":[");
	for (uint64_t number = since; number < end; number++) {
		struct mailgroup_departure one =
			mailgroup_departure_at(txn, number);

		if (one.source == 0)
			continue;
		buf_printf(out, "%s[%" PRIu64 ",%s,%" PRIu64 "]", comma,
			   one.source, one.at_target ? "true" : "false",
			   number);
		comma = ",";
	}
	buf_add_octet(out, ']');
}

void cut_answer_departures(struct store_txn *txn, const json_t *request,
			   struct buf *out)
{
	uint64_t end = mailgroup_departures(txn);

	buf_printf(out, "{\"departures\":%" PRIu64, end);
	if (json_object_get(request, "since"))
		add_sources(txn, field_number(request, "since"), end, out);
	buf_add_octet(out, '}');
}

static uint64_t number_at(const json_t *pair, size_t n)
{
	return (uint64_t)json_integer_value(json_array_get(pair, n));
}

/* The root's usage is exact, so it reveals mail in an unlisted mailbox. */
static const char *refusal(struct store_txn *txn, const json_t *request)
{
	uint64_t root = field_number(request, "root");
	struct mailgroup_usage usage;
	uint64_t messages = 0;
	uint64_t uids = 0;
	const json_t *pair;

	if (mailgroup_has_departures(txn, root,
				     field_number(request, "departures")))
		return "departed";
	FIELD_EACH (json_object_get(request, "mailboxes"), pair) {
		uint64_t mailbox = number_at(pair, 0);
		uint64_t first = number_at(pair, 1);
		struct mailgroup_status status;

		mailgroup_status_get(txn, mailbox, 0, &status);
		if (mailgroup_is_absent(txn, mailbox))
			return "changed";
		if (status.sealed && !mailgroup_holds_sealed(txn, mailbox))
			continue;
		if (first == 0 || first > status.uidnext)
			return "changed";
		uids += status.uidnext - first;
		/* Held mail is in no root's usage. */
		if (status.sealed || mailgroup_is_kept_id(mailbox))
			continue;
		if ((status.exists > 0 || first < status.uidnext) &&
		    mailgroup_counted_root(txn, mailbox) != root)
			return "changed";
		messages += status.exists;
	}
	mailgroup_usage_get(txn, root, &usage);
	if (uids > CUT_UIDS_MAX)
		return "large";
	return messages == usage.messages ? NULL : "changed";
}

/* Appends the answer to the request `what`, under that key. */
static enum err add_answer(struct store_txn *txn, const char *what,
			   uint64_t mailbox, uint64_t first, struct buf *out)
{
	json_t *request = json_pack("{s:s}", "what", what);
	enum err err;

	field_set_number(request, "mailbox", mailbox);
	field_set_number(request, "first", first);
	field_set_number(request, "last", first + BACKUP_ROWS_MAX - 1);
	buf_printf(out, "\"%s\":", what);
	err = mail_read_tables(txn, request, out);
	json_decref(request);
	return err;
}

static enum err add_mailbox(struct store_txn *txn, uint64_t mailbox,
			    uint64_t first, struct buf *out)
{
	struct mailgroup_status status;
	enum err err;

	mailgroup_status_get(txn, mailbox, 0, &status);
	if (status.sealed && !mailgroup_holds_sealed(txn, mailbox)) {
		buf_add_str(out, "null");
		return ERR_NONE;
	}
	buf_add_str(out, "[{");
	do {
		err = add_answer(txn, "state", mailbox, first, out);
		buf_add_octet(out, ',');
		if (!err)
			err = add_answer(txn, "rows", mailbox, first, out);
		first += BACKUP_ROWS_MAX;
		buf_add_str(out, first < status.uidnext ? "},{" : "}]");
	} while (!err && first < status.uidnext);
	return err;
}

enum err cut_answer(struct store_txn *txn, const json_t *request,
		    struct buf *out)
{
	const json_t *pairs = json_object_get(request, "mailboxes");
	const json_t *pair;
	const char *why;

	if (json_array_size(pairs) > BACKUP_CUT_MAILBOXES_MAX)
		return ERR_LIMIT;
	why = refusal(txn, request);
	if (why) {
		buf_printf(out, "{\"refused\":\"%s\"}", why);
		return ERR_NONE;
	}
	buf_add_str(out, "{\"mailboxes\":[");
	FIELD_EACH (pairs, pair) {
		enum err err;

		if (pair_at > 0)
			buf_add_octet(out, ',');
		err = add_mailbox(txn, number_at(pair, 0), number_at(pair, 1),
				  out);
		if (err)
			return err;
	}
	buf_add_str(out, "]}");
	return ERR_NONE;
}
