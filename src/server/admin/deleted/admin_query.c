/*
 * The handler of the administrator's query (admin_query.h).
 */
#include "server/admin/deleted/admin_query.h"

#include "cluster/mailgroup/mailgroup_kept.h"
#include "cluster/mailgroup/move/mailgroup_move.h"
#include "node/core/restart/shown.h"
#include "server/core/json/json_fields.h"
#include "server/admin/admin_list.h"
#include "server/admin/admin_mail.h"
#include "server/admin/deleted/envelopes.h"

#define ANSWER_MAX (16u << 20)  /* bytes */
#define KEEPING_VISITS_MAX 2000 /* mailboxes of one request */
#define KEEPING_ROWS_MAX 20000  /* after which it begins no mailbox */

/* ---- kept messages ---- */

static void set_part(json_t *item, const char *key, struct slice text)
{
	if (text.len > 0)
		field_set(item, key, text);
}

void admin_query_add_deleter(json_t *item, struct slice text)
{
	struct mailgroup_deleter deleter = mailgroup_deleter_parse(text);

	set_part(item, "deleted_via", deleter.via);
	set_part(item, "deleted_from", deleter.ip);
	set_part(item, "deleted_by", deleter.name);
	set_part(item, "deleted_actor", deleter.actor);
	set_part(item, "deleted_within", deleter.domain);
	set_part(item, "pull", deleter.pull);
}

void admin_query_hide_outsiders(const struct admin_call *call, json_t *item)
{
	const json_t *actor = json_object_get(item, "deleted_actor");

	if (admin_is_within(call,
			    field_slice(json_object_get(item, "deleted_by"))) &&
	    (!actor || admin_is_within(call, field_slice(actor))))
		return;
	json_object_del(item, "deleted_by");
	json_object_del(item, "deleted_actor");
	json_object_del(item, "deleted_from");
}

static bool is_of_pull(const struct mailgroup_row *row, const json_t *request)
{
	struct slice wanted = field_slice(json_object_get(request, "pull"));
	struct slice pull;

	if (wanted.len == 0)
		return true;
	pull = mailgroup_deleter_parse(row->removal.deleter).pull;
	return field_is(request, "pull", ADMIN_QUERY_ANY_PULL)
		       ? pull.len > 0
		       : slice_eq(pull, wanted);
}

/* Is it the first of its pull, which stands for the others? */
static bool begins_pull(const json_t *item, const json_t *before)
{
	return !json_equal(
		json_object_get(item, "pull"),
		json_object_get(
			json_array_get(before, json_array_size(before) - 1),
			"pull"));
}

/* Returns the UID up to which it has looked. */
static uint32_t add_messages(struct mailgroup_walk *walk, uint32_t last,
			     const json_t *request, json_t *messages)
{
	bool envelopes = field_flag(request, "envelopes");
	bool samples = field_is(request, "pull", ADMIN_QUERY_ANY_PULL);
	uint64_t mailbox = field_number(request, "kept");
	uint64_t since_ms = field_number(request, "since_ms");
	struct admin_envelopes subjects = { 0 };
	struct mailgroup_row row = { 0 };
	unsigned rows = 0;

	for (; rows < MAILGROUP_ROWS_MAX && mailgroup_walk_next(walk, &row);
	     rows++) {
		json_t *item;

		if (row.saved_ms < since_ms || !is_of_pull(&row, request))
			continue;
		item = FIELDS("id", row.uid, "expunged_ms", row.saved_ms,
			      "bytes", row.size);
		field_set(item, "cause",
			  mailgroup_cause_name(row.removal.cause));
		if (row.removal.keep_ms > 0)
			field_set(item, "kept_until_ms",
				  (json_int_t)row.saved_ms +
					  (json_int_t)row.removal.keep_ms);
		admin_query_add_deleter(item, row.removal.deleter);
		if (samples ? begins_pull(item, messages) : envelopes)
			admin_envelopes_add(
				&subjects,
				(struct excerpt){ .bytes = row.structure,
						  .hash = row.hash,
						  .mailbox = mailbox },
				item);
		field_append(messages, item);
	}
	admin_envelopes_finish(&subjects);
	return rows == MAILGROUP_ROWS_MAX ? row.uid : last;
}

static enum err read_kept(struct query_run *run, const json_t *request)
{
	uint64_t mailbox = field_number(request, "kept");
	uint64_t kept = mailgroup_kept_id(mailbox);
	uint32_t after = (uint32_t)field_number(request, "after");
	uint32_t last = (uint32_t)field_number(request, "last");
	struct mailgroup_status status;
	struct mailgroup_walk walk;
	json_t *messages;
	uint32_t reached;

	if (mailgroup_is_absent(run->txn, mailbox))
		return ERR_MOVED;
	mailgroup_status_get(run->txn, kept, 0, &status);
	if (last == 0)
		last = status.uidnext - 1;
	reached = last;
	messages = json_array();
	if (status.exists > 0 && after < last) {
		mailgroup_walk_begin(&walk, run->txn, kept, 0, after + 1, last,
				     MAILGROUP_FIXED);
		reached = add_messages(&walk, last, request, messages);
		mailgroup_walk_end(&walk);
	}
	admin_mail_encode(
		FIELDS("last", last, "reached", reached, "messages", messages),
		run->answer);
	return ERR_NONE;
}

static bool has_pull(struct store_txn *txn, uint64_t kept,
		     const json_t *request, size_t *rows)
{
	struct mailgroup_row row = { 0 };
	struct mailgroup_walk walk;
	bool found = false;

	if (!json_object_get(request, "pull"))
		return true;
	mailgroup_walk_begin(&walk, txn, kept, 0, 1, UINT32_MAX,
			     MAILGROUP_FIXED);
	for (; !found && mailgroup_walk_next(&walk, &row); ++*rows)
		found = is_of_pull(&row, request);
	mailgroup_walk_end(&walk);
	return found;
}

static enum err read_keeping(struct query_run *run, const json_t *request)
{
	uint64_t after = field_number(request, "keeping_after");
	size_t rows = 0;
	uint64_t kept = mailgroup_kept_id(after);
	json_t *ids = json_array();

	for (unsigned i = 0; i < KEEPING_VISITS_MAX && rows < KEEPING_ROWS_MAX;
	     i++) {
		struct mailgroup_status status;

		kept = mailgroup_mailbox_next(run->txn, kept);
		after = mailgroup_is_kept_id(kept) ? kept & ~MAILGROUP_KEPT_BIT
						   : 0;
		if (after == 0)
			break;
		mailgroup_status_get(run->txn, kept, 0, &status);
		if (status.exists > 0 &&
		    has_pull(run->txn, kept, request, &rows))
			field_append(ids, after);
	}
	admin_mail_encode(FIELDS("mailboxes", ids, "next", after), run->answer);
	return ERR_NONE;
}

/* ---- sizes ---- */

void admin_query_add_size(json_t *item, const char *key, const json_t *term)
{
	json_t *sum = json_object_get(item, key);

	if (sum && term)
		json_integer_set(sum, json_integer_value(sum) +
					      json_integer_value(term));
	else
		json_object_del(item, key);
}

static json_t *size_of(struct query_run *run, uint64_t mailbox, bool stale)
{
	struct store_txn *txn = run->txn;
	struct mailgroup_status status;

	if (stale && !shown_allows_mailbox(run->node, txn, mailbox))
		return json_false();
	if (mailgroup_is_absent(txn, mailbox))
		return json_null();
	mailgroup_status_get(txn, mailbox, 0, &status);
	return json_pack("[I, I]", (json_int_t)status.exists,
			 (json_int_t)status.size);
}

static enum err read_sizes(struct query_run *run, const json_t *ids, bool stale)
{
	json_t *sizes;

	if (json_array_size(ids) > ADMIN_QUERY_SIZES_MAX)
		return ERR_LIMIT;
	sizes = json_array();
	for (size_t i = 0; i < json_array_size(ids); i++) {
		json_int_t id = json_integer_value(json_array_get(ids, i));

		field_append(sizes, size_of(run, (uint64_t)id, stale));
	}
	admin_mail_encode(sizes, run->answer);
	return ERR_NONE;
}

/* ---- the handler ---- */

static json_t *parse(struct slice text)
{
	return json_loadb((const char *)text.data, text.len, 0, NULL);
}

static bool skips_index(struct slice text)
{
	json_t *request = parse(text);
	bool stale = field_flag(request, "stale");

	json_decref(request);
	return stale;
}

static enum err run_request(struct query_run *run)
{
	json_t *request = parse(run->request);
	const json_t *ids = json_object_get(request, "sizes");
	enum err err = ERR_SYNTAX;

	if (ids)
		err = read_sizes(run, ids, field_flag(request, "stale"));
	else if (json_object_get(request, "keeping_after"))
		err = read_keeping(run, request);
	else if (field_number(request, "kept") != 0)
		err = read_kept(run, request);
	json_decref(request);
	return err;
}

const struct query_handler admin_query = {
	.kind = QUERY_ADMIN,
	.answer_max = ANSWER_MAX,
	.run = run_request,
	.skips_index = skips_index,
};
