/*
 * Restores one mailbox, in one of two ways. Neither removes a message.
 *
 * replace  The mailbox is missing or was never used. It gets the UIDVALIDITY
 *          and the UIDs of the snapshot, and appears whole or not at all.
 * merge    It is in use. The messages that it lacks are added under new UIDs,
 *          as IMAP never lets a UID return.
 *
 * The way is chosen from what the cluster has, so a restore can be repeated.
 */
#include "base/fault.h"
#include "base/mem.h"
#include "base/pack.h"
#include "base/uid_floor.h"
#include "backup/moment.h"
#include "cmd/backup/restore/restore.h"
#include "cmd/backup/restore/restore_bodies.h"
#include "backup/stored.h"
#include "server/admin/backup/sharee.h"

/*
 * Clients may know UIDs that were given out after the snapshot. UIDNEXT skips
 * at least this many, and one more for each second of the snapshot's age.
 */
#define UID_GAP 10000

/* A MODSEQ from another server below this has room for the floor. */
#define MODSEQ_RAISED_MAX (UINT64_C(1) << 62)

#define SEEN_LINE_MAX 1000 /* UIDs: the rows of one command */
#define CONFLICTS_MAX 1000 /* times that a delivery takes a UID of a merge */
#define IDENTITY_BYTES 16  /* of a hash: enough to tell messages apart */

/* The restore of one mailbox. */
struct transfer {
	struct restore *restore;
	const json_t *tree;
	const json_t *record;
	const json_t *mail;
	const char *name;
	struct uidset skipped; /* by restore_twins_find */
	uint32_t uidvalidity;  /* that a replacement asks for */

	/* of the mailbox in the cluster */
	uint64_t id; /* 0: there is none */
	uint32_t uidnext;
	bool is_behind; /* it has the UIDVALIDITY, but a lower UIDNEXT */
	bool merges;
	struct uidset missing; /* merge: by their UIDs in the snapshot */

	/* sending */
	struct request_input input;
	uint64_t sent;
	json_t *meetings;    /* the names of those among them */
	json_t *readers;     /* of the current page */
	struct uidset *seen; /* by each of them, and not sent yet */

	struct row personal; /* the current row, if it has a sharee's alarms */
	struct buf personal_record;
	struct row plain; /* the current row of held mail (restore_held.c) */
};

/* ---- the alarms of sharees ---- */

/* No request can be sent while messages are. Only collections have a '/'. */
static enum err find_sharees(struct transfer *job)
{
	struct stored *stored;
	enum err err = ERR_NONE;
	const struct row *row;
	uint64_t today;

	if (!strchr(job->name, '/'))
		return ERR_NONE;
	stored = stored_begin(&job->restore->archive.blobs, job->mail);
	while (!err && (row = stored_next(stored)))
		if (backup_sharee_of(row->name) != 0)
			err = restore_id_of(job->restore,
					    backup_sharee_of(row->name),
					    &today);
	stored_end(&stored);
	return err;
}

static const struct row *next_wanted(struct transfer *job,
				     struct stored *stored)
{
	bool is_held = field_flag(job->record, "held");
	const struct row *row = stored_next(stored);

	while (row && (uidset_has(&job->skipped, row->uid) ||
		       (is_held && backup_sharee_of(row->name))))
		row = stored_next(stored);
	if (!row || !is_held)
		return row;
	job->plain = *row;
	job->plain.name = job->plain.record = SLICE_NONE;
	return &job->plain;
}

/* next_wanted with today's user ids, and without the rows of removed users. */
static const struct row *next_row(struct transfer *job, struct stored *stored)
{
	const struct row *row;
	uint64_t today;

	while ((row = next_wanted(job, stored)) &&
	       backup_sharee_of(row->name)) {
		/* find_sharees has asked, so this sends no request. */
		if (restore_id_of(job->restore, backup_sharee_of(row->name),
				  &today) ||
		    today == 0)
			continue;
		job->personal = *row;
		job->personal.name = backup_sharee_record(
			row->name, row->record, today, &job->personal_record);
		job->personal.record = buf_slice(&job->personal_record);
		return &job->personal;
	}
	return row;
}

/* ---- which messages are missing ---- */

/* Each message in the mailbox stands for one equal message of the snapshot. */
static enum err find_missing(struct transfer *job)
{
	struct stored *stored =
		stored_begin(&job->restore->archive.blobs, job->mail);
	struct multiset held = { .key_size = IDENTITY_BYTES };
	enum err err = request_identities(
		job->restore->ctl, job->id,
		(struct uid_range){ 1, job->uidnext - 1 }, &held);
	const struct row *row;

	multiset_sort(&held);
	uidset_clear(&job->missing);
	while (!err && (row = next_row(job, stored))) {
		const struct sha256 identity = row_identity(row);

		if (!multiset_take(&held, &identity))
			uidset_add(&job->missing, row->uid, row->uid);
	}
	stored_end(&stored);
	multiset_fini(&held);
	return err;
}

/* ---- sending (server/admin/import/restore_mail.c) ---- */

static void send_seen(struct transfer *job, size_t reader)
{
	if (job->seen[reader].count > 0)
		request_input_line(
			&job->input,
			json_pack("{s:O, s:o}", "seen",
				  json_array_get(job->readers, reader), "uids",
				  field_of_uids(&job->seen[reader])));
	uidset_fini(&job->seen[reader]);
}

static void end_page(struct transfer *job)
{
	for (size_t i = 0; i < json_array_size(job->readers); i++)
		send_seen(job, i);
	json_array_clear(job->readers);
	mem_free(job->seen);
	job->seen = NULL;
}

/* No request can be sent while messages are. */
static enum err find_readers(struct transfer *job)
{
	enum err err = ERR_NONE;
	const json_t *hash;

	FIELD_EACH (json_object_get(job->mail, "pages"), hash) {
		json_t *page = blobs_get(&job->restore->archive.blobs, hash);
		const json_t *seen;
		json_t *name;

		FIELD_EACH (json_object_get(page, "seen"), seen)
			if (!err)
				err = restore_name_of(
					job->restore,
					(uint64_t)json_integer_value(
						json_array_get(seen, 0)),
					&name);
		json_decref(page);
	}
	return err;
}

/* A reader's name is null for the owner, and for users who were removed. */
static void begin_page(struct transfer *job, const struct page *page)
{
	end_page(job);
	job->seen = mem_zalloc(page->reader_count + 1, sizeof(*job->seen));
	for (size_t i = 0; i < page->reader_count; i++) {
		uint64_t id =
			(uint64_t)json_integer_value(page->readers[i].name);
		json_t *name;

		/* find_readers has asked, so this sends no request. */
		if (restore_name_of(job->restore, id, &name) || !name ||
		    id == field_number(job->tree, "id"))
			name = json_null();
		json_array_append(job->readers, name);
	}
}

static bool has_seen(const struct transfer *job, const struct page *page,
		     size_t reader, uint32_t uid)
{
	return !json_is_null(json_array_get(job->readers, reader)) &&
	       uidset_has(&page->readers[reader].uids, uid);
}

static void send_readers(struct transfer *job, const struct page *page,
			 uint32_t uid)
{
	for (size_t i = 0; i < page->reader_count; i++)
		if (has_seen(job, page, i, uid))
			request_input_line(
				&job->input,
				json_pack("{s:O}", "reader",
					  json_array_get(job->readers, i)));
}

static void note_seen(struct transfer *job, const struct page *page,
		      uint32_t uid, uint32_t new_uid)
{
	for (size_t i = 0; i < page->reader_count; i++) {
		if (!has_seen(job, page, i, uid))
			continue;
		uidset_add(&job->seen[i], new_uid, new_uid);
		if (uidset_size(&job->seen[i]) == SEEN_LINE_MAX)
			send_seen(job, i);
	}
}

/* A damaged message gets here only with --skip-damaged. */
static bool send_message(struct transfer *job, const struct page *page,
			 const struct row *row)
{
	struct blobs *blobs = &job->restore->archive.blobs;
	uint32_t uid =
		job->merges ? job->uidnext + (uint32_t)job->sent : row->uid;
	struct blob blob;
	json_t *line;

	if (!check_body(blobs, row, &blob))
		return true;
	line = json_pack(
		"{s:I, s:I, s:I, s:i, s:o}", "uid", (json_int_t)uid, "size",
		(json_int_t)row->size, "date", (json_int_t)row->date_s, "zone",
		(int)row->zone_min, "flags",
		page_flags(page, row->uid, field_number(job->tree, "id")));
	if (row->record.len > 0)
		field_set(line, "resource", field_of_hex(row->record));
	if (row == &job->personal)
		field_set_number(line, "sharee", backup_sharee_of(row->name));
	/* A daemon of 0.26 refuses these lines, and knows only "seen". */
	if (job->merges && field_flag(job->restore->info, "takes_readers"))
		send_readers(job, page, row->uid);
	request_input_line(&job->input, line);
	if (!restore_send_blob(blobs, &blob, &job->input))
		return false;
	note_seen(job, page, row->uid, uid);
	job->sent++;
	if (backup_is_meeting(row->record))
		field_append(job->meetings, row->name);
	CRASH_POINT("restore_message_sent");
	return true;
}

static bool send_messages(struct request_input *input)
{
	struct transfer *job = input->arg;
	struct restore *restore = job->restore;
	struct stored *stored =
		stored_begin(&restore->archive.blobs, job->mail);
	const struct row *row;
	size_t page = 0;
	bool good = true;

	job->sent = 0;
	stored->reads_bodies = true;
	while (good && !input->err && (row = next_row(job, stored))) {
		if (page != stored->pages_read)
			begin_page(job, &stored->page);
		page = stored->pages_read;
		if (!job->merges || uidset_has(&job->missing, row->uid))
			good = send_message(job, &stored->page, row);
		progress_add(&restore->progress, 1, job->name);
	}
	stored_end(&stored);
	if (!good)
		input->err = ERR_CORRUPT; /* sends no more */
	end_page(job);
	request_input_line(&job->input, FIELDS("end", json_true()));
	return good;
}

/* Is the floor above all UIDs that the mailbox can have given out? */
static bool floor_suffices(const struct transfer *job)
{
	const struct restore *restore = job->restore;
	uint64_t gap = UID_GAP;
	uint64_t time_ms;

	if (moment_of_name(restore->snapshot, &time_ms) &&
	    restore->began_ms > time_ms)
		gap += (restore->began_ms - time_ms) / 1000;
	return restore->uid_floor <= INT32_MAX &&
	       field_number(job->mail, "uidnext") + gap <= restore->uid_floor;
}

static uint32_t choose_uidvalidity(const struct transfer *job)
{
	uint32_t old = (uint32_t)field_number(job->record, "uidvalidity");
	uint32_t now_s = (uint32_t)(job->restore->began_ms / 1000);

	/* A synchroniser must not take unknown mail for deleted. */
	if (old == 0 ||
	    (floor_suffices(job) && !field_flag(job->record, "is_unknown")))
		return old;
	return now_s == old ? now_s - 1 : now_s;
}

static uint32_t next_uid(const struct transfer *job)
{
	return (uint32_t)(floor_suffices(job)
				  ? job->restore->uid_floor
				  : field_number(job->mail, "uidnext"));
}

/* Above what clients know, so that they fetch all flags again. */
static uint64_t next_modseq(const struct transfer *job)
{
	uint64_t floor = job->restore->uid_floor;
	uint64_t old =
		field_number(json_object_get(job->mail, "status"), "modseq");

	floor = uid_floor_modseq(floor < INT32_MAX ? floor : INT32_MAX);
	if (old < floor)
		return floor;
	return old < MODSEQ_RAISED_MAX ? old + floor : old + 1;
}

static json_t *mail_args(const struct transfer *job)
{
	json_t *args = job->merges ? FIELDS("merge", job->id)
				   : FIELDS("uidvalidity", job->uidvalidity);

	json_object_set(args, "name", json_object_get(job->record, "name"));
	if (!job->merges || job->is_behind) {
		field_set_number(args, "uidnext", next_uid(job));
		field_set_number(args, "modseq", next_modseq(job));
	}
	return args;
}

/* ---- choosing the way ---- */

enum way {
	WAY_REPLACE,
	WAY_MERGE,
	WAY_NONE
};

static enum way way_for(const struct transfer *job, const json_t *now)
{
	bool used = job->uidnext > 1;
	bool same = field_number(now, "uidvalidity") == job->uidvalidity &&
		    job->uidnext >= field_number(job->mail, "uidnext");

	if (job->id == 0)
		return WAY_REPLACE;
	if (!field_flag(now, "served"))
		return WAY_NONE;
	if (job->restore->to)
		return WAY_MERGE;
	if (!job->restore->whole)
		return same || used ? WAY_MERGE : WAY_REPLACE;
	/*
	 * Only a finished replacement has used the value. Mail that was
	 * delivered before moves into it.
	 */
	if (!used || !field_flag(now, "value_used"))
		return WAY_REPLACE;
	return same ? WAY_NONE : WAY_MERGE;
}

static enum err look(struct transfer *job, enum way *way_r)
{
	struct ctl *ctl = job->restore->ctl;
	json_t *status = NULL;
	json_t *now;
	enum err err =
		request(ctl, "restore.look",
			json_pack("{s:s, s:I}", "name", job->name,
				  "uidvalidity", (json_int_t)job->uidvalidity),
			&now);

	job->id = field_number(now, "id");
	if (field_flag(now, "served"))
		err = request_state(ctl, job->id, (struct uid_range){ 0, 0 }, 0,
				    &status);
	job->uidnext = (uint32_t)field_number(status, "uidnext");
	*way_r = way_for(job, now);
	job->is_behind = field_number(now, "uidvalidity") ==
				 field_number(job->record, "uidvalidity") &&
			 job->uidnext < field_number(job->mail, "uidnext");
	if (*way_r == WAY_NONE && !field_flag(now, "served") &&
	    !field_flag(job->record, "quarantined"))
		ctl_shortfall(ctl, "%s is %s, and was skipped", job->name,
			      field_flag(now, "foreign") ? "on another server"
							 : "in quarantine");
	json_decref(status);
	json_decref(now);
	return err;
}

/* POP3's UIDLs begin with the UIDVALIDITY for whose UIDs they are. */
static json_t *uidls_for(const struct transfer *job, json_t *record)
{
	json_t *copy = json_copy(record);
	struct arena arena = { 0 };
	struct unpack in = unpack_of(field_text(record, "part", &arena));
	struct buf part = { 0 };

	field_set(copy, "replaces", json_true());
	if (unpack_var(&in, UINT32_MAX) ==
	    field_number(job->record, "uidvalidity")) {
		pack_var(&part, job->uidvalidity);
		buf_add_slice(&part, in.rest);
		field_set_text(copy, "part", buf_slice(&part));
	}
	buf_fini(&part);
	arena_fini(&arena);
	return copy;
}

/* The name with its ACL and special use, and the owner's subscription. UIDLs go
 * with the UIDs of INBOX. */
static enum err create(struct transfer *job)
{
	json_t *records = json_pack("[o]", json_deep_copy(job->record));
	json_t *record;
	enum err err = ERR_NONE;

	json_object_del(json_array_get(records, 0), "mail");
	json_object_del(json_array_get(records, 0), "annotations");
	json_object_del(json_array_get(records, 0), "vacation");
	FIELD_EACH (json_object_get(job->tree, "records"), record)
		if (field_is(record, "kind", "subscription") &&
		    field_is(record, "name", job->name) && !job->restore->whole)
			json_array_append(records, record);
		else if (field_is(record, "kind", "uidls") &&
			 field_is(job->tree, "name", job->name))
			field_append(records, uidls_for(job, record));
	/* Another account's folder keeps its ACL, even if it is empty. */
	if (job->restore->into_other && job->id != 0)
		json_array_remove(records, 0);
	else
		err = restore_rename_acl(job->restore,
					 json_array_get(records, 0));
	if (!err)
		err = restore_records(job->restore, json_incref(records), true);
	json_decref(records);
	return err;
}

/* Adds the missing ones. Those of users who are unknown are left out. */
static enum err annotate(struct transfer *job)
{
	json_t *records = json_array();
	json_t *record;
	enum err err = ERR_NONE;

	FIELD_EACH (json_object_get(job->record, "annotations"), record) {
		uint64_t id = field_number(record, "user_id");
		json_t *user = NULL;

		if (!err)
			err = restore_name_of(job->restore, id, &user);
		if (id != 0 && !user)
			continue;
		field_set(record, "mailbox", json_string(job->name));
		if (id != 0)
			json_object_set(record, "user", user);
		json_array_append(records, record);
	}
	if (!err)
		err = restore_records(job->restore, json_incref(records),
				      false);
	json_decref(records);
	return err;
}

static enum err restore_vacation(struct transfer *job)
{
	const json_t *all = json_object_get(job->record, "vacation");
	enum err err = ERR_NONE;

	for (size_t at = 0; !err && at < json_array_size(all);) {
		json_t *some = json_array();

		while (at < json_array_size(all) &&
		       json_array_size(some) < BACKUP_VACATION_MAX)
			json_array_append(some, json_array_get(all, at++));
		err = request(job->restore->ctl, "restore.vacation",
			      json_pack("{s:s, s:o}", "name", job->name,
					"records", some),
			      NULL);
	}
	return err;
}

/* Prepares the sending. ERR_END: there is nothing to send. */
static enum err prepare(struct transfer *job)
{
	enum way way = WAY_NONE;
	enum err err = look(job, &way);

	if (!err && way == WAY_REPLACE && job->restore->to) {
		if (field_number(job->mail, "messages") == 0)
			return ERR_END;
		err = restore_create_target(job->restore, job->tree, job->name);
		if (err || job->restore->dry)
			return err;
		err = look(job, &way);
		if (!err && way == WAY_REPLACE)
			return ERR_GONE;
	}
	if (!err && way == WAY_NONE && job->restore->to)
		return ERR_CANNOT;
	job->merges = way == WAY_MERGE;
	if (err || way == WAY_NONE)
		return err ? err : ERR_END;
	if (!job->merges)
		return create(job);
	err = find_missing(job);
	if (job->is_behind)
		job->uidnext = next_uid(job);
	return !err && job->missing.count == 0 && !job->is_behind ? ERR_END
								  : err;
}

static void count(struct transfer *job, uint64_t messages, const json_t *answer)
{
	struct restore *restore = job->restore;

	restore->mailboxes++;
	restore->messages += messages;
	if (job->merges || restore->to)
		restore->renumbered += messages;
	restore->renewed +=
		field_flag(json_object_get(answer, "result"), "renewed") ||
		(!job->merges &&
		 job->uidvalidity != field_number(job->record, "uidvalidity"));
}

static enum err send_mail(struct transfer *job)
{
	struct restore *restore = job->restore;
	uint64_t first_missing = 0; /* a merge may take several tries */
	uint64_t done = restore->progress.done;
	uint64_t since_ms = 0;
	unsigned conflicts = 0;
	bool again = true;
	enum err err;

	while (again) {
		json_t *answer = NULL;

		restore->progress.done = done;
		err = prepare(job);
		if (!err)
			err = find_readers(job);
		if (err)
			break;
		if (first_missing == 0)
			first_missing = uidset_size(&job->missing);
		err = request_once(restore->ctl, "restore.mail", mail_args(job),
				   &job->input, &answer);
		if (!err)
			count(job,
			      job->sent + first_missing -
				      uidset_size(&job->missing),
			      answer);
		again = err && !job->input.has_failed &&
			((err == ERR_EXISTS && ++conflicts < CONFLICTS_MAX) ||
			 request_may_repeat(restore->ctl, err, answer,
					    &since_ms));
		json_decref(answer);
	}
	restore->progress.done = done + field_number(job->mail, "messages");
	return err == ERR_END ? ERR_NONE : err;
}

/* In place of send_mail. restore_records sends nothing in a dry run. */
static enum err preview(struct transfer *job)
{
	struct restore *restore = job->restore;
	enum err err = prepare(job);
	struct stored *stored;
	const struct row *row;
	uint64_t messages = 0;
	struct blob blob;

	progress_add(&restore->progress, field_number(job->mail, "messages"),
		     job->name);
	if (err)
		return err == ERR_END ? ERR_NONE : err;
	stored = stored_begin(&restore->archive.blobs, job->mail);
	while ((row = next_row(job, stored)))
		if (!job->merges || uidset_has(&job->missing, row->uid))
			messages +=
				check_body(&restore->archive.blobs, row, &blob);
	stored_end(&stored);
	count(job, messages, NULL);
	restore_note_plan(restore,
			  json_pack("{s:s, s:I, s:b}", "mailbox", job->name,
				    "messages", (json_int_t)messages, "exists",
				    job->id != 0));
	return ERR_NONE;
}

enum err restore_mailbox(struct restore *restore, const json_t *tree,
			 const json_t *record)
{
	struct transfer job = { .restore = restore,
				.tree = tree,
				.record = record,
				.input = { .write = send_messages,
					   .arg = &job },
				.mail = json_object_get(record, "mail"),
				.name = field_string(record, "name"),
				.meetings = json_array(),
				.readers = json_array() };
	enum err err = find_sharees(&job);

	job.uidvalidity = choose_uidvalidity(&job);
	if (!err)
		err = restore_twins_find(restore, tree, record, &job.skipped);
	if (!err)
		err = restore->dry ? preview(&job) : send_mail(&job);
	/* Last, because an added message may share a damaged body. */
	if (!err && !restore->whole && !restore->dry)
		err = restore_bodies(restore, job.name);
	if (!err)
		err = annotate(&job);
	if (!err && !restore->dry)
		err = restore_vacation(&job);
	if (!err && !job.merges && field_flag(record, "quarantined"))
		err = restore_records(restore,
				      json_pack("[{s:s, s:s}]", "kind",
						"quarantine", "name", job.name),
				      true);
	if (!err && field_number(job.mail, "lost") > 0)
		restore_note_loss(
			restore,
			"%s: %llu message(s) that the backup could not read; "
			"an earlier snapshot (--at) may have them",
			job.name,
			(unsigned long long)field_number(job.mail, "lost"));
	restore_announce(restore, job.name, job.meetings);
	if (err == ERR_GONE)
		(void)tell("%s was deleted during the restore", job.name);
	uidset_fini(&job.missing);
	uidset_fini(&job.skipped);
	buf_fini(&job.personal_record);
	json_decref(job.readers);
	json_decref(job.meetings);
	return err;
}
