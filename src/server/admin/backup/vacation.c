/*
 * Reads vacation records for a backup (vacation.h), and restore.vacation:
 *
 *   {"name": mailbox, "records": [...]}
 */
#include "server/admin/backup/vacation.h"

#include <inttypes.h>

#include "base/text/base64.h"
#include "cluster/mailgroup/mailgroup_record.h"
#include "server/admin/admin_call.h"
#include "server/admin/backup/fields.h"

_Static_assert(BACKUP_VACATION_MAX <= MAILGROUP_RECORDS_BATCH_MAX,
	       "a request is one command");

bool vacation_records_exist(struct store_txn *txn, uint64_t mailbox)
{
	struct mailgroup_record record;
	uint64_t serial = 0;

	return mailgroup_record_next(txn, mailbox, MAILGROUP_RECORD_VACATION,
				     &serial, &record);
}

void vacation_records_dump(struct store_txn *txn, uint64_t mailbox,
			   struct buf *out)
{
	struct mailgroup_record record;
	const char *comma = "";
	uint64_t serial = 0;

	buf_add_octet(out, '[');
	while (mailgroup_record_next(txn, mailbox, MAILGROUP_RECORD_VACATION,
				     &serial, &record)) {
		buf_printf(out, "%s[\"", comma);
		hex_encode(sha256_slice(&record.key), out);
		buf_printf(out, "\",%" PRIu64 "]", record.expires_ms);
		comma = ",";
	}
	buf_add_octet(out, ']');
}

/* ---- restore.vacation ---- */

static void finish(struct admin_call *call, enum err err)
{
	if (err)
		admin_fail(call, err,
			   "cannot restore the vacation records of %s: %s",
			   field_string(call->args, "name"), err_text(err));
	else
		admin_ok(call, NULL);
}

static void restored(struct admin_call *call)
{
	finish(call, call->flow.err);
}

static enum err encode(struct admin_call *call, uint64_t mailbox)
{
	const json_t *pairs = json_object_get(call->args, "records");
	struct mailgroup_record records[BACKUP_VACATION_MAX];
	const struct mailgroup_records command = { mailbox, records,
						   json_array_size(pairs) };

	if (command.count > BACKUP_VACATION_MAX)
		return ERR_LIMIT;
	for (size_t i = 0; i < command.count; i++) {
		const json_t *pair = json_array_get(pairs, i);

		records[i].kind = MAILGROUP_RECORD_VACATION;
		records[i].expires_ms =
			(uint64_t)json_integer_value(json_array_get(pair, 1));
		if (!field_to_hash(json_array_get(pair, 0), &records[i].key))
			return ERR_SYNTAX;
	}
	return mailgroup_records_encode(&command, admin_body(call));
}

static void find_mailbox(struct admin_call *call)
{
	struct directory_mailbox mailbox;

	/* The restore has skipped such a mailbox, with a warning. */
	if (!directory_mailbox_find(call->txn,
				    slice_str(field_string(call->args, "name")),
				    &mailbox) ||
	    mailbox.group == 0) {
		finish(call, ERR_NONE);
		return;
	}
	admin_try_propose(call, mailbox.group, MAILGROUP_RECORDS,
			  encode(call, mailbox.id), restored);
}

void admin_restore_vacation(struct admin_call *call)
{
	admin_read_directory(call, find_mailbox);
}
