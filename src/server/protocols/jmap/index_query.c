/*
 * Answers reads of an email index at a replica (index_query.h).
 */
#include "server/protocols/jmap/index_query.h"

#include "cluster/mailgroup/emails/emails_command.h"
#include "cluster/mailgroup/emails/emails_thin.h"
#include "cluster/mailgroup/mailgroup_row.h"
#include "cluster/mailgroup/move/mailgroup_move.h"
#include "io/pool.h"
#include "mail/structure.h"
#include "node/bodies/inspection.h"
#include "node/objects/object_heads.h"
#include "raft/apply/row.h"

#define PAGE_BYTES \
	((size_t)1024 * 1024) /* then an answer takes no more items */
#define ANSWER_MAX (MAIL_STRUCTURE_MAX + 8 * PAGE_BYTES)
#define PARSED_MAX \
	((uint64_t)16 * 1024 * 1024) /* bytes of bodies, for a page */
#define LONG_COPIES 20000 /* then a read gives up its worker's place */

_Static_assert(JMAP_EMAIL_ID_SIZE == EMAIL_ID_SIZE &&
		       (int)JMAP_TYPES == (int)EMAILS_TYPES &&
		       (int)JMAP_TYPE_EMAIL == (int)EMAILS_OF_EMAIL &&
		       (int)JMAP_RECOUNTED == (int)EMAILS_RECOUNTED,
	       "both sides number alike");

struct answerer {
	struct query_run *run;
	struct store_txn *txn;
	struct buf *out;
	struct index_request request;
	struct emails_source source;
	struct emails_viewer viewer;
	struct buf moved;
	struct buf mailboxes;
	struct buf keywords;
	struct buf structure;
	struct buf previewed;
	struct arena arena;
	uint64_t parsed;
	uint64_t copies; /* whose \Seen it may have read */
	enum err err;
};

void index_request_add(const struct index_request *request, struct buf *out)
{
	pack_u8(out, request->skips_index);
	pack_var(out, request->key.root);
	pack_var(out, request->key.reader);
	pack_u64(out, request->epoch);
	pack_var(out, request->version);
	jmap_read_add(&request->read, out);
}

static bool take_request(struct slice bytes, struct index_request *request_r)
{
	struct unpack in = unpack_of(bytes);

	request_r->skips_index = unpack_u8(&in) != 0;
	request_r->key.root = unpack_var(&in, UINT64_MAX);
	request_r->key.reader = unpack_var(&in, UINT64_MAX);
	request_r->epoch = unpack_u64(&in);
	request_r->version = unpack_var(&in, UINT64_MAX);
	return jmap_read_take(&in, &request_r->read) && unpack_end(&in);
}

struct jmap_states jmap_states_of(const struct emails_header *header)
{
	struct jmap_states states = { .epoch = header->epoch,
				      .deliveries = header->deliveries };

	for (size_t i = 0; i < JMAP_TYPES; i++)
		states.numbers[i] = header->states[i];
	return states;
}

static bool has_room(const struct answerer *r)
{
	return r->out->len < PAGE_BYTES && r->parsed < PARSED_MAX && !r->err;
}

/* Before a common index looks up the \Seen of so many copies. */
static void expect_copies(struct answerer *r, uint32_t copies)
{
	if (!emails_is_common(r->source.key))
		return;
	r->copies += copies;
	if (r->copies >= LONG_COPIES)
		(void)io_pool_step_aside();
}

/* ---- emails ---- */

static enum err read_body(void *run, const struct inspected *message,
			  uint64_t offset, size_t len, struct buf *out)
{
	return query_read_body(run, &message->hash, offset, len, out);
}

/* For a message that has no stored structure. Empty: its body is lost. */
static struct slice parse_body(struct answerer *r,
			       const struct inspected *message)
{
	const struct inspection how = { .read = read_body, .arg = r->run };
	enum err err;

	buf_clear(&r->structure);
	err = inspection_parse(&how, message, &r->structure);
	r->parsed += message->size;
	if (err == ERR_CANNOT) {
		r->parsed = PARSED_MAX; /* it may have taken long */
		return JMAP_UNPARSABLE;
	}
	if (err && err != ERR_MISSING_BODY && err != ERR_CORRUPT)
		r->err = ERR_UNAVAILABLE;
	return buf_slice(&r->structure);
}

static struct slice structure_of(struct answerer *r,
				 const struct emails_email *email)
{
	struct mailgroup_fixed fixed = { .size = 0 };
	struct emails_walk walk;
	struct inspected copy = { .hash = email->hash, .size = email->size };
	bool found = false;

	emails_copy_walk(&walk, r->txn, r->source.key,
			 emails_id_of(&email->hash));
	while (!found && emails_walk_next(&walk) &&
	       mailgroup_take_message_key(r->txn, walk.rest, &copy.mailbox,
					  &copy.uid))
		found = mailgroup_fixed_get(r->txn, copy.mailbox, copy.uid,
					    &fixed) &&
			sha256_eq(&fixed.hash, &email->hash);
	emails_walk_end(&walk);
	arena_clear(&r->arena);
	return found && mail_structure_all_parts(fixed.structure, &r->arena)
		       ? fixed.structure
		       : parse_body(r, &copy);
}

static void add_email(struct answerer *r, struct slice id)
{
	struct jmap_email out = { .id = id };
	struct emails_email email;
	uint64_t mailbox;

	out.exists = emails_email_get(r->txn, r->source.key, id, &email) &&
		     email.live > 0;
	out.date_s = email.date_s;
	out.thread = email.thread;
	out.has_row = out.exists && r->request.read.details != 0;
	if (out.has_row) {
		buf_clear(&r->mailboxes);
		buf_clear(&r->keywords);
		while (emails_mailbox_next(&email.mailboxes, &mailbox))
			pack_u64(&r->mailboxes, mailbox);
		expect_copies(r, email.copies);
		if (!emails_keywords_for(&r->viewer, &email, &r->keywords))
			r->err = ERR_STALE;
		out.hash = email.hash;
		out.size = email.size;
		out.mailboxes = buf_slice(&r->mailboxes);
		out.keywords = buf_slice(&r->keywords);
		if (r->request.read.details & JMAP_DETAIL_STRUCTURE)
			out.structure = structure_of(r, &email);
		if ((r->request.read.details & JMAP_DETAIL_PREVIEW) &&
		    !slice_eq(out.structure, JMAP_UNPARSABLE))
			out.structure = object_heads_add_preview(
				r->txn, &email.hash, out.structure,
				&r->previewed);
	}
	jmap_email_add(&out, r->out);
}

static void read_emails(struct answerer *r)
{
	for (struct slice ids = r->request.read.list;
	     ids.len >= EMAIL_ID_SIZE && has_room(r);
	     ids = slice_from(ids, EMAIL_ID_SIZE))
		add_email(r, slice_first(ids, EMAIL_ID_SIZE));
}

static void add_counts(struct answerer *r, const struct emails_folder *folder)
{
	const struct emails_counts *c = &folder->counts;

	jmap_counts_add(&(struct jmap_counts){ folder->mailbox, c->emails,
					       c->unread_emails, c->threads,
					       c->unread_threads },
			r->out);
}

static void scan(struct answerer *r)
{
	const struct jmap_read *read = &r->request.read;
	struct emails_key key = r->source.key;
	struct store_key prefix =
		emails_number_key(key, EMAILS_ROW_DATE, read->number);
	struct store_key last = emails_dated_key(
		key, EMAILS_ROW_DATE, read->number, read->date_s,
		slice_first(read->list, EMAIL_ID_SIZE));
	struct slice after =
		read->list.len > 0
			? slice_from(store_key_slice(&last), prefix.len)
			: SLICE_NONE;
	struct jmap_email email = { .exists = true };
	struct emails_folder folder;
	struct emails_walk walk;
	struct codec codec;

	(void)emails_folder_get(r->txn, key, read->number, &folder);
	add_counts(r, &folder);
	(read->descending ? emails_walk_begin_backwards
			  : emails_walk_begin)(&walk, r->txn, prefix, after);
	for (uint32_t n = 0;
	     n < read->limit && has_room(r) && emails_walk_next(&walk) &&
	     row_want(r->txn,
		      emails_take_dated(walk.rest, &email.date_s, &email.id));
	     n++)
		if (read->details) {
			add_email(r, email.id);
		} else if (row_of_value(r->txn, &walk.cursor.value, &codec)) {
			codec_u64(&codec, &email.thread);
			(void)row_end(r->txn, &codec);
			jmap_email_add(&email, r->out);
		}
	emails_walk_end(&walk);
}

/* ---- other reads ---- */

static void read_common_counts(struct answerer *r)
{
	struct emails_folder folder, *folders;
	struct emails_walk walk;
	size_t count = 0;

	emails_folder_walk(&walk, r->txn, r->source.key);
	for (; emails_folder_next(&walk, &folder); count++) {
		if (mailgroup_is_absent(r->txn, folder.mailbox))
			r->err = ERR_STALE;
		expect_copies(r, folder.copies);
		buf_add(&r->mailboxes, &folder, sizeof(folder));
	}
	emails_walk_end(&walk);
	folders = (struct emails_folder *)(void *)r->mailboxes.data;
	emails_count_unread(r->txn, r->source.key, r->request.key.reader,
			    folders, count);
	for (size_t i = 0; i < count; i++)
		add_counts(r, &folders[i]);
}

static void read_counts(struct answerer *r)
{
	struct emails_folder folder;
	struct emails_walk walk;

	if (emails_is_common(r->source.key)) {
		read_common_counts(r);
		return;
	}
	emails_walk_begin(&walk, r->txn,
			  emails_row_key(r->source.key, EMAILS_ROW_FOLDER),
			  SLICE_NONE);
	while (emails_folder_next(&walk, &folder))
		add_counts(r, &folder);
	emails_walk_end(&walk);
}

static void read_threads(struct answerer *r)
{
	struct unpack threads = unpack_of(r->request.read.list);
	struct emails_walk walk;
	struct slice id;
	int64_t date_s;

	while (threads.rest.len >= sizeof(uint64_t) && has_room(r)) {
		buf_clear(&r->mailboxes);
		emails_walk_begin(&walk, r->txn,
				  emails_number_key(r->source.key,
						    EMAILS_ROW_THREAD,
						    unpack_u64(&threads)),
				  SLICE_NONE);
		while (emails_walk_next(&walk) &&
		       row_want(r->txn,
				emails_take_dated(walk.rest, &date_s, &id)))
			buf_add_slice(&r->mailboxes, id);
		emails_walk_end(&walk);
		pack_bytes(r->out, buf_slice(&r->mailboxes));
	}
}

static void read_changes(struct answerer *r)
{
	const struct jmap_read *read = &r->request.read;
	enum emails_type type = (enum emails_type)read->type;
	struct emails_key key =
		type == EMAILS_OF_THREAD || type == EMAILS_OF_EMAIL
			? r->source.key
			: r->request.key;
	uint64_t last = r->source.header.states[type];
	bool is_known = read->number >= r->source.header.floors[type] &&
			read->number <= last;
	struct emails_change change;

	pack_u8(r->out, is_known);
	for (uint64_t n = read->number + 1;
	     is_known && n <= last && n - read->number <= read->limit &&
	     has_room(r) &&
	     row_want(r->txn, emails_change_get(r->txn, key, type, n, &change));
	     n++)
		jmap_change_add(
			&(struct jmap_change){ (enum jmap_event)change.event,
					       change.email, change.number },
			r->out);
}

static void read_uids(struct answerer *r)
{
	struct unpack uids = unpack_of(r->request.read.list);
	struct emails_copy copy;

	while (uids.rest.len >= sizeof(uint32_t))
		if (emails_copy_get(r->txn, r->source.key,
				    r->request.read.number, unpack_u32(&uids),
				    &copy))
			buf_add_slice(r->out, copy.id);
}

static void read_submissions(struct answerer *r)
{
	struct emails_walk walk;
	uint64_t number;

	emails_walk_begin(&walk, r->txn,
			  emails_row_key(r->request.key, EMAILS_ROW_SUBMISSION),
			  SLICE_NONE);
	while (emails_walk_next(&walk) &&
	       row_want(r->txn, store_key_take_u64(&walk.rest, &number))) {
		pack_var(r->out, number);
		pack_bytes(r->out, walk.cursor.value.fields);
	}
	emails_walk_end(&walk);
}

static void read_upload(struct answerer *r)
{
	struct jmap_email email = { .id = r->request.read.list,
				    .has_row = true };
	struct emails_upload upload;

	if (email.id.len != EMAIL_ID_SIZE) {
		r->err = ERR_INVALID;
		return;
	}
	email.exists = emails_upload_get(r->txn, r->request.key.reader,
					 email.id, &upload);
	email.hash = upload.hash;
	email.size = upload.size;
	jmap_email_add(&email, r->out);
}

static void read_sizes(struct answerer *r)
{
	struct unpack ids = unpack_of(r->request.read.list);
	struct buf changes = { 0 }, counts = { 0 };

	while (ids.rest.len >= sizeof(uint64_t) && !r->err) {
		uint64_t id = unpack_u64(&ids);
		struct mailgroup_status status;
		uint32_t all, unread;

		if (mailgroup_is_absent(r->txn, id))
			r->err = ERR_MOVED;
		mailgroup_status_get(r->txn, id, r->request.key.reader,
				     &status);
		all = status.exists - status.deleted;
		unread = status.unseen < all ? status.unseen : all;
		pack_var(&changes, status.highestmodseq);
		jmap_counts_add(
			&(struct jmap_counts){ id, all, unread, all, unread },
			&counts);
	}
	pack_u64(r->out, xxh3(buf_slice(&changes)));
	buf_add_slice(r->out, buf_slice(&counts));
	buf_fini(&changes);
	buf_fini(&counts);
}

/* ---- the query ---- */

static enum err run_read(struct query_run *run)
{
	static void (*const reads[])(struct answerer * r) = {
		[JMAP_READ_COUNTS] = read_counts,
		[JMAP_READ_EMAILS] = read_emails,
		[JMAP_READ_SCAN] = scan,
		[JMAP_READ_THREADS] = read_threads,
		[JMAP_READ_CHANGES] = read_changes,
		[JMAP_READ_UIDS] = read_uids,
		[JMAP_READ_SUBMISSIONS] = read_submissions,
		[JMAP_READ_UPLOAD] = read_upload,
		[JMAP_READ_SIZES] = read_sizes,
	};
	struct answerer r = { .run = run, .txn = run->txn, .out = run->answer };
	struct jmap_states states;

	if (!take_request(run->request, &r.request))
		return ERR_INVALID;
	if (r.request.read.kind < JMAP_READ_UPLOAD &&
	    (!emails_source_get(r.txn, r.request.key, &r.source) ||
	     r.source.header.epoch != r.request.epoch ||
	     r.source.header.version < r.request.version))
		return ERR_STALE;
	states = jmap_states_of(&r.source.header);
	jmap_states_add(&states, r.out);
	r.viewer = (struct emails_viewer){ .txn = r.txn,
					   .key = r.source.key,
					   .user = r.request.key.reader,
					   .moved = &r.moved };
	reads[r.request.read.kind](&r);
	buf_fini(&r.moved);
	buf_fini(&r.mailboxes);
	buf_fini(&r.keywords);
	buf_fini(&r.structure);
	buf_fini(&r.previewed);
	arena_fini(&r.arena);
	return r.err;
}

static bool skips_index(struct slice request)
{
	return request.len > 0 && request.data[0] != 0;
}

const struct query_handler jmap_index_query = {
	.kind = QUERY_JMAP,
	.answer_max = ANSWER_MAX,
	.run = run_read,
	.skips_index = skips_index,
};
