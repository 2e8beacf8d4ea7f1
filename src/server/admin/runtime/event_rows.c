/*
 * Lines of the history and of traces for administrators (event_rows.h).
 */
#include "server/admin/runtime/event_rows.h"

#include <stdlib.h>

#include "base/array.h"
#include "base/compare.h"
#include "base/text/unicode.h"
#include "cluster/access/domains.h"
#include "server/logbook/search.h"

/* They describe the cluster's own machines. */
#define CLUSTER_KEYS "via backend error pid peer_uid"
#define CONNECTION_KEYS "conn ip port client app_password"

/* ---- what a domain sees ---- */

struct event_viewer event_viewer_of(const struct admin_call *call,
				    struct store_txn *txn)
{
	struct permit permit = permit_for_cluster(txn, &call->caller.actor);

	return (struct event_viewer){
		.caller = &call->caller,
		.settings = call->node->settings,
		.txn = txn,
		.is_cluster = permit_allows(&permit, call->caller.action),
	};
}

static struct slice stored_name(const struct event_viewer *viewer,
				struct slice name)
{
	struct directory_user user;

	return logbook_find_account(viewer->settings, viewer->txn, name, &user)
		       ? user.name
		       : name;
}

/* After `domain rename`, lines have the former name. */
static struct slice present_domain(const struct event_viewer *viewer,
				   struct slice domain)
{
	struct slice successor = domain_successor(viewer->txn, domain);

	return successor.len > 0 ? successor : domain;
}

static bool reaches_domain(const struct event_viewer *viewer,
			   struct slice domain)
{
	struct permit permit;

	if (domain.len > NAMES_USER_MAX)
		return false;
	permit = permit_for_domain(viewer->txn, &viewer->caller->actor,
				   present_domain(viewer, domain));
	return permit_allows(&permit, viewer->caller->action);
}

static bool reaches(const struct event_viewer *viewer, struct slice name)
{
	struct directory_user user;
	struct slice domain;
	struct slice local;

	if (logbook_find_account(viewer->settings, viewer->txn, name, &user))
		return admin_may_reach(viewer->caller, viewer->txn, user.name);
	names_split_user(name, &local, &domain);
	return name.len <= NAMES_USER_MAX && reaches_domain(viewer, domain);
}

static bool is_viewer(const struct event_viewer *viewer, struct slice name)
{
	const struct actor *actor = &viewer->caller->actor;

	return actor->kind == ACTOR_USER && slice_eq(name, actor->name);
}

static void hide(struct log_fields *fields, const char *keys)
{
	for (size_t i = 0; i < fields->count; i++)
		if (slice_has_word(slice_str(keys), fields->at[i].key))
			fields->at[i].key = SLICE_NONE;
}

static bool reaches_shared(const struct event_viewer *viewer,
			   struct slice folder)
{
	struct permit permit;

	if (names_domain(folder).len > 0)
		return reaches_domain(viewer, names_domain(folder));
	permit = permit_for_name(viewer->txn, &viewer->caller->actor, folder);
	return permit_allows(&permit, viewer->caller->action);
}

static bool reaches_subject(const struct event_viewer *viewer,
			    const struct logbook_record *record,
			    const struct logbook_line *line)
{
	if (record->flags & RECORD_SUBJECT_IS_PRIVILEGED)
		return false;
	if (line->subject == SUBJECT_ACCOUNT)
		return (viewer->user_id &&
			record->subject_id == viewer->user_id) ||
		       reaches(viewer, line->name);
	if (line->subject == SUBJECT_SHARED_FOLDER)
		return reaches_shared(viewer, line->name);
	return line->subject == SUBJECT_DOMAIN &&
	       reaches_domain(viewer, line->name);
}

/* Has the viewer made this request, for the same domain? */
static bool is_own_command(const struct event_viewer *viewer,
			   const struct logbook_line *line)
{
	return slice_eq(log_fields_get(&line->fields, "caller"),
			slice_str(viewer->caller->name)) &&
	       slice_eq(log_fields_get(&line->fields, "within"),
			viewer->caller->actor.domain);
}

/*
 * The arguments of another's command can name other domains. The flags that
 * change its meaning stay.
 */
static void hide_arguments(struct logbook_line *line)
{
	for (size_t i = 0; i < line->fields.count; i++) {
		struct log_field *field = &line->fields.at[i];

		if (i != line->subject_field &&
		    !slice_has_word(SLICE_LIT("event command result outcome "
					      "dry end list purge"),
				    field->key) &&
		    !(line->roles[i] == FIELD_IS_FOLDER &&
		      names_is_owner(field->value, line->name)))
			field->key = SLICE_NONE;
	}
}

static bool may_name(const struct event_viewer *viewer,
		     const struct logbook_record *record,
		     const struct logbook_line *line, size_t i)
{
	struct slice name = logbook_line_account(line, i);

	if (line->class == LOGBOOK_FOLDER && logbook_line_has(line, i, "to"))
		return logbook_line_has(line, i - 1, "to_owner") ||
		       reaches_shared(viewer, name);
	if (line->roles[i] != FIELD_IS_ACCOUNT)
		return !logbook_line_has(line, i, "caller");
	if (is_viewer(viewer, name) ||
	    (line->subject == SUBJECT_ACCOUNT && slice_eq(name, line->name)))
		return true;
	return !((record->flags & RECORD_ACTOR_IS_PRIVILEGED) &&
		 logbook_line_is_actor(line, i)) &&
	       reaches(viewer, name);
}

bool event_censor_record(const struct event_viewer *viewer,
			 const struct logbook_record *record,
			 struct logbook_line *line)
{
	struct log_fields *fields = &line->fields;

	if (viewer->is_cluster || (record->flags & RECORD_IS_GAP))
		return true;
	if (!reaches_subject(viewer, record, line))
		return false;
	hide(fields, CLUSTER_KEYS);
	if (slice_eq(line->event, SLICE_LIT("migrated")))
		hide(fields, "from"); /* a backend */
	if (slice_eq(line->event, SLICE_LIT("admin"))) {
		if (!is_own_command(viewer, line))
			hide_arguments(line);
		return true;
	}
	for (size_t i = 0; i < fields->count; i++) {
		if (may_name(viewer, record, line, i))
			continue;
		if (logbook_line_is_actor(line, i))
			hide(fields, CONNECTION_KEYS);
		if (logbook_line_has(line, i, "to_owner") ||
		    logbook_line_has(line, i, "to"))
			hide(fields, "to to_uid");
		fields->at[i].key = SLICE_NONE;
	}
	return true;
}

bool event_censor_traced(const struct event_viewer *viewer,
			 struct log_fields *fields)
{
	struct slice actor = log_fields_get(fields, "by");

	if (viewer->is_cluster)
		return true;
	if (!reaches(viewer, log_fields_get(fields, "user")) ||
	    (actor.len > 0 && account_administers_cluster(
				      viewer->txn, stored_name(viewer, actor))))
		return false;
	hide(fields, CLUSTER_KEYS " caller for");
	if (actor.len > 0 && !is_viewer(viewer, actor) &&
	    !reaches(viewer, actor))
		hide(fields, "by ip port client app_password");
	return true;
}

/* ---- rows ---- */

void event_rows_add(struct event_rows *rows, uint64_t time_ms, json_t *node,
		    const struct log_fields *fields)
{
	struct log_event event;

	log_fields_write(fields, &event);
	ARRAY_RESERVE(rows->at, rows->cap, rows->count + 1);
	rows->at[rows->count++] =
		(struct event_row){ time_ms, rows->added++, node,
				    mem_dup(event.text, event.len) };
}

static int by_time(const void *a, const void *b)
{
	const struct event_row *left = a;
	const struct event_row *right = b;

	return left->time_ms != right->time_ms
		       ? compare_numbers(left->time_ms, right->time_ms)
		       : compare_numbers(left->serial, right->serial);
}

static int by_age(const void *a, const void *b)
{
	const struct event_row *left = a;
	const struct event_row *right = b;

	return left->time_ms != right->time_ms ? -by_time(a, b) : by_time(a, b);
}

void event_rows_sort(struct event_rows *rows, bool newest_first)
{
	if (rows->count > 0)
		qsort(rows->at, rows->count, sizeof(*rows->at),
		      newest_first ? by_age : by_time);
}

void event_rows_cut(struct event_rows *rows, size_t count)
{
	while (rows->count > count)
		mem_free(rows->at[--rows->count].text);
}

void event_rows_fini(struct event_rows *rows)
{
	event_rows_cut(rows, 0);
	mem_free(rows->at);
}

/* A client's bytes need not be UTF-8. */
static json_t *text_json(struct slice value)
{
	struct buf text = { 0 };
	json_t *string;

	while (value.len > 0) {
		struct slice good = slice_first(value, utf8_span(value));

		good.len = slice_find(good, 0);
		buf_add_slice(&text, good);
		if (good.len < value.len)
			buf_add_str(&text, "\xef\xbf\xbd");
		value = slice_from(value, good.len + 1);
	}
	string = admin_string(buf_slice(&text));
	buf_fini(&text);
	return string;
}

json_t *event_row_json(const struct event_row *row)
{
	json_t *values = json_object();
	struct log_fields fields;
	json_t *item;

	MUST(log_fields_read(slice_str(row->text), &fields));
	for (size_t i = 1; i < fields.count; i++)
		json_object_setn_new(
			values, (const char *)fields.at[i].key.data,
			fields.at[i].key.len, text_json(fields.at[i].value));
	item = FIELDS("time_ms", row->time_ms, "node", json_incref(row->node),
		      "event", fields.at[0].value, "user",
		      json_incref(json_object_get(values, "user")));
	field_set(item, "fields", values);
	return item;
}
