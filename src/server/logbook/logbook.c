/*
 * Keeps lines of the log (logbook.h).
 *
 *   any thread: a buffer -> the history's thread: ids of accounts -> files
 */
#include "server/logbook/logbook_impl.h"

#include "base/compare.h"
#include "base/threads/mutex.h"
#include "base/time_units.h"
#include "cluster/access/actor.h"
#include "cluster/access/domains.h"
#include "cluster/directory/migration/backends.h"
#include "io/clock.h"
#include "io/disk.h"
#include "node/core/cluster_clock.h"
#include "node/core/node_read.h"
#include "server/logbook/search.h"

#define GATHER_MS 250
#define CHANGED_BYTES_MAX 65536
#define RETRY_MS 10000 /* after the disk has failed */

static void note_loss(struct logbook_loss *loss, struct logbook_loss more)
{
	if (!more.reason)
		return;
	if (!loss->reason)
		*loss = more;
	loss->since_ms = min_u64(loss->since_ms, more.since_ms);
	loss->until_ms = max_u64(loss->until_ms, more.until_ms);
}

/* ---- taking a line ---- */

static enum logbook_verdict count_repeat(struct logbook *logbook,
					 struct slice text, uint64_t now_ms)
{
	static const char *const keys[] = { "recipient", "user", "to" };
	struct slice name = SLICE_NONE;
	struct log_fields fields;

	if (!log_fields_read(text, &fields))
		return REPEAT_IS_DROPPED;
	for (size_t i = 0; i < ARRAY_LEN(keys) && name.len == 0; i++)
		name = log_fields_get(&fields, keys[i]);
	return logbook_repeats_count(&logbook->repeats, &fields, name, now_ms);
}

static void buffer_line(struct logbook *logbook, struct slice text,
			bool is_access, uint64_t now_ms)
{
	enum logbook_verdict verdict =
		is_access ? count_repeat(logbook, text, now_ms)
			  : REPEAT_IS_KEPT;

	if (verdict == REPEAT_IS_DROPPED)
		return;
	if (logbook->waiting.len >= LOGBOOK_BUFFER_MAX ||
	    (is_access && verdict != REPEAT_IS_LAST &&
	     logbook->access_bytes >= LOGBOOK_BUFFER_MAX / 2)) {
		note_loss(&logbook->overflow,
			  (struct logbook_loss){ "overload", now_ms, now_ms });
		return;
	}
	pack_u64(&logbook->waiting, now_ms);
	pack_u8(&logbook->waiting, verdict == REPEAT_IS_LAST);
	pack_bytes(&logbook->waiting, text);
	logbook->access_bytes += is_access ? text.len : 0;
}

void logbook_take(struct node *node, struct slice line)
{
	struct slice rest = slice_from(line, strlen("event="));
	enum logbook_class class = logbook_class_of(slice_cut(&rest, ' '));
	struct logbook *logbook = class == LOGBOOK_NOT_KEPT
					  ? NULL
					  : job_state(node, &logbook_job);
	uint64_t now_ms;

	if (!logbook || node->settings->log_history_ms == 0)
		return;
	now_ms = node_time_ms(node);
	mutex_lock(&logbook->lock);
	buffer_line(logbook, line, class == LOGBOOK_ACCESS, now_ms);
	mutex_unlock(&logbook->lock);
	job_wake(&logbook->job);
}

static void note_member(struct logbook *logbook, uint64_t node)
{
	mutex_lock(&logbook->lock);
	pack_u32(&logbook->members, (uint32_t)node);
	mutex_unlock(&logbook->lock);
	job_wake(&logbook->job);
}

/* On the applier. A line that waits may have a name that is gone now. */
static void note_changes(void *arg, const struct node_event *event)
{
	struct logbook *logbook = arg;

	for (size_t i = 0; i < event->directory.count; i++) {
		const struct directory_event *change =
			&event->directory.events[i];

		if (change->kind == DIRECTORY_EVENT_MEMBER)
			note_member(logbook, change->id);
		if (change->kind != DIRECTORY_EVENT_USER)
			continue;
		mutex_lock(&logbook->lock);
		if (logbook->waiting.len > 0 &&
		    logbook->changed.len < CHANGED_BYTES_MAX) {
			pack_u64(&logbook->changed, change->id);
			pack_bytes(&logbook->changed, change->name);
		}
		mutex_unlock(&logbook->lock);
	}
}

/* ---- making records ---- */

struct batch {
	struct logbook *logbook;
	const struct settings *settings;
	struct store_txn *txn; /* NULL: the directory cannot be read */
	struct buf changed;
	struct logbook_line line;
	struct log_event edited;
	struct buf ids;
	struct buf records;
};

/* Of a user who was renamed or removed since the line was written. */
static uint64_t find_former_id(const struct batch *batch, struct slice name,
			       bool *is_privileged)
{
	struct unpack in = unpack_of(buf_slice(&batch->changed));
	uint64_t found = 0;

	while (in.rest.len > 0) {
		uint64_t id = unpack_u64(&in);
		struct slice changed = unpack_bytes(&in, SIZE_MAX);

		if (found == 0 && slice_eq(changed, name))
			found = id;
		if (found == id)
			*is_privileged |=
				account_is_privileged(batch->txn, changed);
	}
	return found;
}

static uint64_t find_id(const struct batch *batch, struct slice name,
			bool *is_privileged)
{
	struct directory_user user;

	if (!batch->txn)
		return 0;
	if (!logbook_find_account(batch->settings, batch->txn, name, &user))
		return find_former_id(batch, name, is_privileged);
	*is_privileged |= account_is_privileged(batch->txn, user.name);
	return user.id;
}

static void find_accounts(struct batch *batch, struct logbook_record *record)
{
	const struct logbook_line *line = &batch->line;
	bool subject_is_privileged = false;
	bool actor_is_privileged = false;

	if (line->subject == SUBJECT_ACCOUNT)
		record->subject_id =
			find_id(batch, line->name, &subject_is_privileged);
	if (line->is_rename && record->subject_id == 0)
		record->subject_id =
			find_id(batch, log_fields_get(&line->fields, "to"),
				&subject_is_privileged);
	buf_clear(&batch->ids);
	for (size_t i = 0; i < line->fields.count; i++) {
		bool is_privileged = false;
		uint64_t id = record->subject_id;
		struct slice name;

		if (line->roles[i] != FIELD_IS_ACCOUNT)
			continue;
		name = logbook_line_account(line, i);
		if (line->subject != SUBJECT_ACCOUNT ||
		    !slice_eq(name, line->name))
			id = find_id(batch, name, &is_privileged);
		pack_var(&batch->ids, id);
		actor_is_privileged |=
			is_privileged && logbook_line_is_actor(line, i);
	}
	record->ids = buf_slice(&batch->ids);
	if (subject_is_privileged)
		record->flags |= RECORD_SUBJECT_IS_PRIVILEGED;
	if (actor_is_privileged)
		record->flags |= RECORD_ACTOR_IS_PRIVILEGED;
}

/*
 * No erasure could find what a search was for, and the line of an erasure is
 * written after it.
 */
static void censor_command(struct batch *batch, struct slice *text)
{
	struct log_fields fields;
	bool erases;

	if (!log_fields_read(*text, &fields))
		return;
	erases = slice_eq(log_fields_get(&fields, "command"),
			  SLICE_LIT("user.erase"));
	for (size_t i = 0; i < fields.count; i++) {
		struct log_field *field = &fields.at[i];

		if (slice_has_word(SLICE_LIT("query message-id"), field->key))
			field->key = SLICE_NONE;
		else if (erases && slice_eq(field->key, SLICE_LIT("name")))
			field->value = SLICE_LIT(LOGBOOK_ERASED);
	}
	log_fields_write(&fields, &batch->edited);
	*text = slice_of(batch->edited.text, batch->edited.len);
}

/* The subject's domain, if it is one of ours. */
static struct slice own_domain(const struct batch *batch)
{
	struct slice domain = logbook_line_domain(&batch->line);

	return batch->txn && domain.len > 0 && domain.len <= NAMES_USER_MAX &&
			       domain_is_in_use(batch->txn, domain)
		       ? domain
		       : SLICE_NONE;
}

/* Is it about a name that anyone can have made up? */
static bool is_of_stranger(const struct batch *batch,
			   const struct logbook_record *record)
{
	const struct logbook_line *line = &batch->line;
	struct directory_backend backend;
	enum directory_home home = DIRECTORY_HOME_NONE;

	if (line->class != LOGBOOK_ACCESS || record->subject_id != 0 ||
	    line->subject != SUBJECT_ACCOUNT ||
	    line->roles[line->subject_field] != FIELD_IS_ACCOUNT ||
	    slice_eq(line->event, SLICE_LIT("login")))
		return false;
	if (batch->txn && line->name.len <= NAMES_USER_MAX &&
	    !slice_has(line->name, 0))
		home = directory_user_home(batch->txn, line->name, &backend);
	return home != DIRECTORY_HOME_ASSIGNED &&
	       home != DIRECTORY_HOME_LOCATED;
}

/* People type their password in the place of the name. */
static void hide_name(struct batch *batch, struct logbook_record *record,
		      struct log_event *hidden)
{
	struct logbook_line *line = &batch->line;
	struct slice domain = own_domain(batch);
	struct buf name = { 0 };

	buf_printf(&name, LOGBOOK_UNKNOWN "%s%.*s", domain.len > 0 ? "@" : "",
		   SLICE_FMT(domain));
	for (size_t i = 0; i < line->fields.count; i++)
		if (logbook_line_has(line, i, "error") &&
		    slice_contains(line->fields.at[i].value, line->name))
			line->fields.at[i].key = SLICE_NONE;
	line->fields.at[line->subject_field].value = buf_slice(&name);
	log_fields_write(&line->fields, hidden);
	buf_fini(&name);
	record->text = slice_of(hidden->text, hidden->len);
	MUST(logbook_line_read(line, record->text,
			       (uint8_t)batch->settings->detail_separator));
}

static void add_record(struct batch *batch, struct logbook_record record,
		       bool is_last)
{
	uint8_t separator = (uint8_t)batch->settings->detail_separator;
	struct log_event *edited = &batch->edited;
	enum logbook_verdict verdict = REPEAT_IS_KEPT;
	struct log_event hidden;

	if (slice_has_prefix(record.text, SLICE_LIT("event=admin ")))
		censor_command(batch, &record.text);
	if (!logbook_line_read(&batch->line, record.text, separator))
		return;
	find_accounts(batch, &record);
	if (is_of_stranger(batch, &record)) {
		verdict = logbook_repeats_count(
			&batch->logbook->strangers, &batch->line.fields,
			own_domain(batch), record.time_ms);
		if (log_fields_get(&batch->line.fields, "mech").len > 0)
			hide_name(batch, &record, &hidden);
	}
	if (verdict == REPEAT_IS_DROPPED)
		return;
	if (is_last || verdict == REPEAT_IS_LAST) {
		log_fields_write(&batch->line.fields, edited);
		log_event_str(edited, "more", "yes");
		record.flags |= RECORD_HAS_MORE;
		record.text = slice_of(edited->text, edited->len);
	}
	logbook_record_add(&record, &batch->line, separator, &batch->records);
}

/* Returns their times, in case they cannot be written. */
static struct logbook_loss add_records(struct batch *batch, struct slice lines)
{
	struct unpack in = unpack_of(lines);
	struct logbook_loss times = { 0 };

	while (in.rest.len > 0) {
		struct logbook_record record = { .time_ms = unpack_u64(&in) };
		bool is_last = unpack_u8(&in) != 0;

		record.text = unpack_bytes(&in, LOG_EVENT_MAX);
		MUST(unpack_ok(&in));
		note_loss(&times, (struct logbook_loss){ "disk", record.time_ms,
							 record.time_ms });
		add_record(batch, record, is_last);
	}
	if (batch->txn)
		store_end(&batch->txn);
	return times;
}

/* ---- writing ---- */

static uint64_t before_ms(uint64_t time_ms, uint64_t age_ms)
{
	return time_ms > age_ms ? time_ms - age_ms : 0;
}

/* Mail comes first: the history gives way before the disk counts as full. */
static enum err write_records(struct batch *batch, struct slice *records)
{
	const struct node *node = batch->logbook->job.node;
	const struct settings *settings = batch->settings;
	struct logbook_files *files = batch->logbook->files;
	const struct logbook_bounds bounds = {
		.seal_before_ms =
			before_ms(node_time_ms(node),
				  min_u64(DAY_MS, settings->log_history_ms)),
		.drop_before_ms = before_ms(node_expiry_time_ms(node),
					    settings->log_history_ms),
		.bytes_max = LOGBOOK_BYTES_MAX,
		.free_min = 2 * settings->space_min,
	};
	uint64_t space;
	enum err err = logbook_files_trim(files, &bounds, &space);

	if (!err)
		err = logbook_files_mark(files);
	if (err || records->len == 0)
		return err;
	if (space < settings->space_min + settings->space_min / 2)
		return ERR_FULL;
	return logbook_files_append(files, records);
}

static enum err write_lines(struct batch *batch, struct slice lines)
{
	struct logbook *logbook = batch->logbook;
	struct logbook_loss *loss = &logbook->loss;
	struct logbook_loss times;
	struct slice records;
	enum err err = ERR_UNAVAILABLE;

	if (loss->reason)
		logbook_record_add_gap(loss->since_ms, loss->until_ms,
				       loss->reason, &batch->records);
	times = add_records(batch, lines);
	records = buf_slice(&batch->records);
	if (clock_mono_ms(io_clock()) >= logbook->retry_ms) {
		err = write_records(batch, &records);
		/* The directory may have been deleted. */
		if (err == ERR_NOTFOUND)
			err = write_records(batch, &records);
		if (err == ERR_IO)
			logbook->retry_ms =
				clock_mono_ms(io_clock()) + RETRY_MS;
	}
	if (err)
		note_loss(loss, times);
	else
		loss->reason = NULL;
	return err;
}

/* A node takes its history with it. One that joins replays older removals. */
static void note_removals(struct logbook *logbook, struct store_txn *txn)
{
	const struct node *node = logbook->job.node;
	struct unpack in = unpack_of(buf_slice(&logbook->unread));
	uint64_t now_ms = node_time_ms(node);
	struct directory_member self;
	struct directory_member other;

	while (in.rest.len > 0 &&
	       directory_member_find(txn, node->identity.node, &self))
		if (directory_member_find(txn, unpack_u32(&in), &other) &&
		    other.state == DIRECTORY_MEMBER_REMOVED &&
		    other.epoch > self.epoch)
			note_loss(
				&logbook->loss,
				(struct logbook_loss){
					"node_removed",
					before_ms(
						now_ms,
						node->settings->log_history_ms),
					now_ms });
	buf_fini(&logbook->unread);
}

enum err logbook_flush(struct logbook *logbook)
{
	struct batch batch = { .logbook = logbook,
			       .settings = logbook->job.node->settings };
	enum err err = ERR_NONE;
	struct buf lines;

	/* Before the transaction, which must show their changes. */
	mutex_lock(&logbook->lock);
	buf_add_slice(&logbook->unread, buf_slice(&logbook->members));
	buf_fini(&logbook->members);
	mutex_unlock(&logbook->lock);
	/* Before `changed`, so that this has the renames that it shows. */
	if (!node_read_begin(logbook->job.node, 0, &batch.txn))
		batch.txn = NULL;
	else
		note_removals(logbook, batch.txn);
	mutex_lock(&logbook->lock);
	lines = logbook->waiting;
	batch.changed = logbook->changed;
	logbook->waiting = logbook->changed = (struct buf){ 0 };
	logbook->access_bytes = 0;
	note_loss(&logbook->loss, logbook->overflow);
	logbook->overflow.reason = NULL;
	mutex_unlock(&logbook->lock);
	if (batch.settings->log_history_ms > 0)
		err = write_lines(&batch, buf_slice(&lines));
	else if (!logbook->is_dropped)
		err = logbook_files_drop(logbook->files);
	logbook->is_dropped = !err && batch.settings->log_history_ms == 0;
	if (batch.txn)
		store_end(&batch.txn);
	logbook_line_fini(&batch.line);
	buf_fini(&batch.changed);
	buf_fini(&batch.ids);
	buf_fini(&batch.records);
	buf_fini(&lines);
	return err;
}

/* ---- the job ---- */

static enum err flush_work(struct flow *flow)
{
	return logbook_flush(flow->owner);
}

static struct flow_next flush(struct flow *flow)
{
	const struct logbook *logbook = flow->owner;

	return flow_on(flow, io_pool_executor(logbook->thread), flush_work,
		       FLOW_DONE);
}

static const struct flow_step steps[] = {
	{ "write the history", flush, WAITS_LONG },
};

static const struct flow_table table = FLOW_TABLE("the history", steps);

static uint64_t mono_ms(struct clock *clock unused_arg)
{
	return clock_mono_ms(io_clock());
}

static uint64_t wall_ms(struct clock *clock)
{
	return node_time_ms(
		container_of(clock, struct logbook, clock)->job.node);
}

static void init(struct job *job)
{
	struct logbook *logbook = job->state;
	struct buf path = { 0 };

	/* tidy: allow mutex_init: any thread logs, and must not wait */
	mutex_init(&logbook->lock);
	logbook->clock = (struct clock){ mono_ms, wall_ms };
	buf_printf(&path, "%s/history", job->node->settings->data);
	logbook->files =
		logbook_files_new(io_disk(), &logbook->clock, buf_cstr(&path));
	if (!job->node->init && !job->node->join)
		logbook_files_expect(logbook->files);
	logbook->thread = io_pool_new("history", 1);
	node_subscribe(&job->node->events, NODE_EVENT_DIRECTORY_APPLIED,
		       note_changes, logbook);
	buf_fini(&path);
}

/* The log is the process's, so nodes that share one have no history. */
static bool is_wanted(struct job *job unused_arg)
{
	return log_event_has_tap();
}

static bool is_busy(struct job *job)
{
	const struct logbook *logbook = job->state;

	return logbook->erasures > 0 || logbook->pages > 0;
}

static void fini(struct job *job)
{
	struct logbook *logbook = job->state;

	io_pool_free(&logbook->thread);
	if (logbook->waiting.len > 0 || logbook->members.len > 0 ||
	    logbook->loss.reason)
		(void)logbook_flush(logbook);
	if (logbook_files_sync(logbook->files) || logbook->loss.reason ||
	    logbook_files_unmark(logbook->files))
		LOG_WARN("the last lines of the history may be lost");
	logbook_files_free(&logbook->files);
	buf_fini(&logbook->members);
	buf_fini(&logbook->unread);
	mutex_fini(&logbook->lock);
}

const struct job_type logbook_job = {
	.name = "history",
	JOB_STATE(struct logbook),
	.table = &table,
	.is_wanted = is_wanted,
	.first_ms = 1,
	.every_ms = HOUR_MS,
	.wakes = JOB_ON(RELOADED),
	.gather_ms = GATHER_MS,
	.retry_ms = RETRY_MS,
	.is_basic = true,
	.init = init,
	.is_busy = is_busy,
	.fini = fini,
};
