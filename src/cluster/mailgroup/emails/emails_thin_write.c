/*
 * Ties a thin index to a common one, and follows that (emails_write.h).
 *
 * Which common index a reader joins affects only the cost. Access depends on
 * one check, may_use, which any change of folders makes necessary.
 */
#include "cluster/mailgroup/emails/emails_write.h"
#include "raft/apply/row.h"

#define JOIN_FOLDERS_MAX 900   /* that one command adds or removes */
#define FOLLOW_CHANGES_MAX 900 /* after more, all folders count as changed */

void emails_sharing_put(struct emails_writer *w, struct emails_sharing sharing)
{
	struct codec codec = emails_row_begin(w->a);

	emails_sharing_fields(&codec, &sharing);
	emails_row_put(w->a, emails_row_key(w->key, EMAILS_ROW_SHARING),
		       &codec);
}

static void filled_put(struct emails_writer *w, uint64_t mailbox,
		       uint64_t version)
{
	struct codec codec = emails_row_begin(w->a);

	codec_var64(&codec, &version);
	emails_row_put(w->a,
		       emails_number_key(w->key, EMAILS_ROW_FILLED, mailbox),
		       &codec);
}

void emails_common_filled(struct emails_writer *w, uint64_t mailbox)
{
	if (w->filled != mailbox)
		filled_put(w, mailbox, w->header.version + 1);
	w->filled = mailbox;
}

/* The log may name mail that arrived there after a reader lost the right. */
void emails_common_lost(struct emails_writer *w, uint64_t mailbox)
{
	uint64_t version = emails_filled_at(w->a->txn, w->key, mailbox);

	if (mailbox == EMAILS_ALL || version == 0)
		return;
	(void)emails_row_del(
		w->a, emails_number_key(w->key, EMAILS_ROW_FILLED, mailbox));
	if (version > emails_filled_at(w->a->txn, w->key, EMAILS_ALL))
		filled_put(w, EMAILS_ALL, version);
	emails_log_unknown(w, EMAILS_OF_THREAD);
	emails_log_unknown(w, EMAILS_OF_EMAIL);
}

/* ---- joining ---- */

/* Lists the readable folders of `key` that are not readable in `other`. */
static void list_extra(struct store_txn *txn, struct emails_key key,
		       struct emails_key other, struct buf *ids)
{
	struct emails_folder folder;
	struct emails_walk walk;

	emails_folder_walk(&walk, txn, key);
	while (ids->len < JOIN_FOLDERS_MAX * sizeof(uint64_t) &&
	       emails_folder_next(&walk, &folder))
		if ((folder.traits & EMAILS_READ) &&
		    !emails_is_readable(txn, other, folder.mailbox))
			pack_u64(ids, folder.mailbox);
	emails_walk_end(&walk);
}

static void take_folders(struct emails_writer *common, struct emails_key thin)
{
	struct store_txn *txn = common->a->txn;
	struct emails_sharing sharing;
	struct buf ids = { 0 };

	list_extra(txn, thin, common->key, &ids);
	list_extra(txn, common->key, thin, &ids);
	if (emails_sharing_get(txn, common->key, &sharing) && ids.len == 0)
		return;
	for (struct unpack in = unpack_of(buf_slice(&ids)); in.rest.len > 0;) {
		uint64_t id = unpack_u64(&in);

		emails_folder_change(common, id, emails_common_digest(id),
				     emails_is_readable(txn, thin, id)
					     ? EMAILS_LISTED | EMAILS_READ
					     : 0);
	}
	emails_sharing_put(common, (struct emails_sharing){
					   .generation = sharing.generation + 1,
				   });
	emails_writer_close(common);
	buf_fini(&ids);
}

void emails_thin_join(struct emails_writer *w, const struct emails_join *join)
{
	const struct emails_key key = { w->key.root, join->common };
	struct store_key name = emails_row_key(w->key, EMAILS_ROW_NAME);
	struct emails_writer common;
	struct emails_sharing thin;
	bool exists = emails_writer_open(&common, w->a, key);

	if (emails_is_common(w->key) ||
	    !emails_sharing_get(w->a->txn, w->key, &thin) ||
	    emails_has_copies(w->a->txn, w->key) ||
	    common.header.folders != join->folders)
		return;
	if (!exists && emails_incoming(w->a->txn, key.root))
		return;
	if ((!exists || join->replaces == common.header.version) &&
	    !emails_create(&common, join->epoch))
		return;
	if (join->replaces != 0 && common.header.version != 0)
		return;
	take_folders(&common, w->key);
	if (join->user.len > 0)
		store_put(w->a->txn, MAILGROUP_TABLE_EMAILS,
			  store_key_slice(&name), ROW_VERSION, join->user);
	if (thin.common == key.reader && thin.epoch == common.header.epoch)
		return;
	emails_sharing_put(
		w, (struct emails_sharing){ .common = key.reader,
					    .epoch = common.header.epoch });
	w->header.epoch = join->epoch;
	w->header.building = true;
}

/* ---- following ---- */

/* A folder that has been taken away has its row until its copies are gone. */
static bool may_use(struct store_txn *txn, struct emails_key thin,
		    struct emails_key common)
{
	struct emails_folder folder;
	struct emails_walk walk;
	struct buf missing = { 0 };
	bool same;

	list_extra(txn, thin, common, &missing);
	same = missing.len == 0;
	buf_fini(&missing);
	emails_folder_walk(&walk, txn, common);
	while (same && emails_folder_next(&walk, &folder))
		same = emails_is_readable(txn, thin, folder.mailbox);
	emails_walk_end(&walk);
	return same && emails_may_inherit(txn, thin, common);
}

static void recount_all(struct emails_writer *w, struct emails_key common)
{
	struct emails_folder folder;
	struct emails_walk walk;

	emails_folder_walk(&walk, w->a->txn, common);
	while (emails_folder_next(&walk, &folder))
		buf_add(&w->recounted, &folder.mailbox, sizeof(folder.mailbox));
	emails_walk_end(&walk);
	if (w->recounted.len <= FOLLOW_CHANGES_MAX * sizeof(uint64_t))
		return;
	buf_clear(&w->recounted);
	emails_log_unknown(w, EMAILS_OF_MAILBOX);
}

static void recount_since(struct emails_writer *w,
			  const struct emails_source *common, uint64_t number)
{
	uint64_t last = common->header.states[EMAILS_OF_MAILBOX];
	struct emails_change change;

	while (number != last && last - number <= FOLLOW_CHANGES_MAX &&
	       emails_change_get(w->a->txn, common->key, EMAILS_OF_MAILBOX,
				 number + 1, &change)) {
		if (emails_is_readable(w->a->txn, w->key, change.number))
			buf_add(&w->recounted, &change.number,
				sizeof(change.number));
		number++;
	}
	if (number != last)
		recount_all(w, common->key);
}

/* The reader learns nothing of the mail that came and went before. */
static void begin_log(struct emails_header *thin,
		      const struct emails_header *common)
{
	thin->building = false;
	thin->deliveries = common->deliveries;
	thin->floors[EMAILS_OF_THREAD] = common->states[EMAILS_OF_THREAD];
	thin->floors[EMAILS_OF_EMAIL] = common->states[EMAILS_OF_EMAIL];
}

bool emails_thin_follow(struct emails_writer *w, bool completes)
{
	struct store_txn *txn = w->a->txn;
	struct emails_sharing thin, shared;
	struct emails_source common;

	(void)emails_sharing_get(txn, w->key, &thin);
	common.key = (struct emails_key){ w->key.root, thin.common };
	if (!emails_header_get(txn, common.key, &common.header) ||
	    common.header.epoch != thin.epoch ||
	    !emails_sharing_get(txn, common.key, &shared) ||
	    (completes && shared.completed == 0) ||
	    (thin.generation != shared.generation &&
	     !may_use(txn, w->key, common.key)))
		return false;
	if (!w->header.building)
		recount_since(w, &common, thin.followed);
	else if (completes)
		begin_log(&w->header, &common.header);
	thin.generation = shared.generation;
	thin.known = common.header.version;
	thin.followed = common.header.states[EMAILS_OF_MAILBOX];
	emails_sharing_put(w, thin);
	return true;
}

bool emails_common_close(struct emails_writer *common, uint64_t reader,
			 bool completes)
{
	const struct emails_key key = { common->key.root, reader };
	struct emails_sharing thin;
	struct emails_writer w;

	emails_writer_close(common);
	if (!emails_writer_open(&w, common->a, key) ||
	    !emails_sharing_get(w.a->txn, key, &thin) ||
	    thin.common != common->key.reader ||
	    !emails_thin_follow(&w, completes))
		return false;
	emails_writer_close(&w);
	return true;
}
