/*
 * A message is a row of trigram words. FTS5's own trigram tokenizer is not
 * used: it ends a text at NUL and reinterprets invalid UTF-8.
 *
 * Queries read through a VFS that takes its pages from the segment, so SQLite
 * never sees a byte that has not been verified.
 */
#include "server/mail/search/trigram_table.h"

#include <sqlite3.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/compare.h"
#include "base/log.h"
#include "base/mem.h"

/* The only word of a message that has too many trigrams. */
#define OVERFLOW_WORD "x"

/*
 * With this hash size FTS5 writes once, at the commit, and merges nothing.
 * Small FTS5 pages let a query skip most of a common trigram's UIDs.
 */
static const char schema[] =
	"PRAGMA page_size = 4096;"
	"PRAGMA journal_mode = OFF;"
	"PRAGMA temp_store = MEMORY;"
	"CREATE VIRTUAL TABLE t USING fts5(words, content = '', detail = none,"
	" columnsize = 0, tokenize = ascii);"
	"INSERT INTO t(t, rank) VALUES ('hashsize', 268435456);"
	"INSERT INTO t(t, rank) VALUES ('pgsz', 490);"
	"BEGIN;";

struct trigram_table {
	sqlite3 *db;
	sqlite3_stmt *insert;
	unsigned char *image;
	struct buf words;
	size_t entries;
	size_t terms;
	uint8_t known[TRIGRAMS_POSSIBLE / 8];
};

static enum err failed(sqlite3 *db)
{
	LOG_WARN("search index: SQLite has failed: %s", sqlite3_errmsg(db));
	return ERR_IO;
}

/* ---- building ---- */

enum err trigram_table_new(struct trigram_table **table_r)
{
	struct trigram_table *table = mem_zalloc(1, sizeof(*table));

	*table_r = table;
	if (sqlite3_open_v2(":memory:", &table->db,
			    SQLITE_OPEN_READWRITE | SQLITE_OPEN_NOMUTEX,
			    NULL) ||
	    sqlite3_exec(table->db, schema, NULL, NULL, NULL) ||
	    sqlite3_prepare_v2(table->db,
			       "INSERT INTO t(rowid, words) VALUES (?, ?)", -1,
			       &table->insert, NULL))
		return failed(table->db);
	return ERR_NONE;
}

void trigram_table_free(struct trigram_table **tablep)
{
	struct trigram_table *table = *tablep;

	*tablep = NULL;
	if (!table)
		return;
	(void)sqlite3_finalize(table->insert);
	(void)sqlite3_close(table->db);
	sqlite3_free(table->image);
	buf_fini(&table->words);
	mem_free(table);
}

static void add_words(struct trigram_table *table, struct trigram_list trigrams)
{
	size_t len = trigrams.count * (TRIGRAM_WORD_LEN + 1);
	uint8_t *out = buf_reserve(&table->words, len);

	for (size_t i = 0; i < trigrams.count; i++) {
		uint32_t trigram = trigrams.at[i];
		uint8_t bit = (uint8_t)(1U << trigram % 8);

		table->terms += !(table->known[trigram / 8] & bit);
		table->known[trigram / 8] |= bit;
		trigram_word(trigram, out);
		out += TRIGRAM_WORD_LEN;
		*out++ = ' ';
	}
	table->words.len += len;
	table->entries += trigrams.count;
}

static enum err insert_words(struct trigram_table *table, uint32_t uid)
{
	if (sqlite3_bind_int64(table->insert, 1, uid) ||
	    sqlite3_bind_text(table->insert, 2, buf_cstr(&table->words),
			      (int)table->words.len, SQLITE_STATIC) ||
	    sqlite3_step(table->insert) != SQLITE_DONE ||
	    sqlite3_reset(table->insert))
		return failed(table->db);
	return ERR_NONE;
}

enum err trigram_table_add(struct trigram_table *table, uint32_t uid,
			   struct trigram_list trigrams)
{
	buf_clear(&table->words);
	if (trigrams.overflow)
		buf_add_str(&table->words, OVERFLOW_WORD);
	else if (trigrams.count > 0)
		add_words(table, trigrams);
	return insert_words(table, uid);
}

bool trigram_table_is_full(const struct trigram_table *table)
{
	return table->entries >= TRIGRAM_TABLE_ENTRIES_MAX ||
	       table->terms >= TRIGRAM_TABLE_TERMS_MAX;
}

enum err trigram_table_finish(struct trigram_table *table,
			      struct slice *image_r)
{
	sqlite3_int64 size;

	if (sqlite3_exec(table->db, "COMMIT", NULL, NULL, NULL))
		return failed(table->db);
	table->image = sqlite3_serialize(table->db, "main", &size, 0);
	if (!table->image)
		return failed(table->db);
	*image_r = slice_of(table->image, (size_t)size);
	return ERR_NONE;
}

/* ---- a VFS whose one file is the image in a segment ---- */

struct image_vfs {
	sqlite3_vfs vfs;
	char name[40];
	const struct segment *segment;
	bool damaged;
};

struct image_file {
	sqlite3_file file;
	struct image_vfs *owner;
};

static int image_close(sqlite3_file *file unused_arg)
{
	return SQLITE_OK;
}

static int image_read(sqlite3_file *file, void *out, int len,
		      sqlite3_int64 offset)
{
	struct image_vfs *owner = ((struct image_file *)file)->owner;

	if (segment_read_image(owner->segment, (uint64_t)offset, out,
			       (size_t)len))
		owner->damaged = true;
	return owner->damaged ? SQLITE_IOERR_READ : SQLITE_OK;
}

static int image_size(sqlite3_file *file, sqlite3_int64 *size_r)
{
	const struct image_vfs *owner = ((struct image_file *)file)->owner;

	*size_r = (sqlite3_int64)owner->segment->image_bytes;
	return SQLITE_OK;
}

static int image_lock(sqlite3_file *file unused_arg, int level unused_arg)
{
	return SQLITE_OK;
}

static int image_control(sqlite3_file *file unused_arg, int op unused_arg,
			 void *arg unused_arg)
{
	return SQLITE_NOTFOUND;
}

static int image_sector_size(sqlite3_file *file unused_arg)
{
	return SEGMENT_BLOCK;
}

/* For an immutable file SQLite takes no locks and looks for no journal. */
static int image_characteristics(sqlite3_file *file unused_arg)
{
	return SQLITE_IOCAP_IMMUTABLE;
}

static int image_open(sqlite3_vfs *vfs, const char *name unused_arg,
		      sqlite3_file *file, int flags, int *flags_r)
{
	static const sqlite3_io_methods methods = {
		.iVersion = 1,
		.xClose = image_close,
		.xRead = image_read,
		.xFileSize = image_size,
		.xLock = image_lock,
		.xUnlock = image_lock,
		.xFileControl = image_control,
		.xSectorSize = image_sector_size,
		.xDeviceCharacteristics = image_characteristics,
	};

	file->pMethods = NULL;
	if (!(flags & SQLITE_OPEN_MAIN_DB))
		return SQLITE_CANTOPEN;
	*(struct image_file *)file = (struct image_file){
		.file.pMethods = &methods,
		.owner = container_of(vfs, struct image_vfs, vfs),
	};
	if (flags_r)
		*flags_r = flags;
	return SQLITE_OK;
}

static int image_access(sqlite3_vfs *vfs unused_arg,
			const char *name unused_arg, int flags unused_arg,
			int *exists_r)
{
	*exists_r = 0;
	return SQLITE_OK;
}

static int image_path(sqlite3_vfs *vfs unused_arg, const char *name, int size,
		      char *out)
{
	(void)snprintf(out, (size_t)size, "%s", name);
	return SQLITE_OK;
}

static int register_vfs(struct image_vfs *image, const struct segment *segment)
{
	const sqlite3_vfs *system = sqlite3_vfs_find(NULL);

	if (!system)
		return SQLITE_ERROR;
	*image = (struct image_vfs){
		.vfs = { .iVersion = 1,
			 .szOsFile = sizeof(struct image_file),
			 .mxPathname = sizeof(image->name),
			 .zName = image->name,
			 .xOpen = image_open,
			 .xAccess = image_access,
			 .xFullPathname = image_path,
			 .xRandomness = system->xRandomness,
			 .xSleep = system->xSleep,
			 .xCurrentTime = system->xCurrentTime },
		.segment = segment,
	};
	(void)snprintf(image->name, sizeof(image->name), "segment-%p",
		       (void *)image);
	return sqlite3_vfs_register(&image->vfs, 0);
}

/* False: SQLite has failed. */
typedef bool image_reader(sqlite3 *db, void *arg);

static enum err read_image(const struct segment *segment, image_reader *reader,
			   void *arg)
{
	struct image_vfs image;
	sqlite3 *db = NULL;
	enum err err = ERR_NONE;
	bool complete;

	if (register_vfs(&image, segment))
		return failed(NULL);
	complete = !sqlite3_open_v2("image", &db,
				    SQLITE_OPEN_READONLY | SQLITE_OPEN_NOMUTEX,
				    image.name) &&
		   reader(db, arg);
	if (image.damaged)
		err = ERR_CORRUPT;
	else if (!complete)
		err = failed(db);
	(void)sqlite3_close(db);
	(void)sqlite3_vfs_unregister(&image.vfs);
	return err;
}

/* ---- querying ---- */

struct image_query {
	struct slice expression;
	struct uidset *uids;
};

static bool run_query(sqlite3 *db, void *arg)
{
	const struct image_query *query = arg;
	sqlite3_stmt *select = NULL;
	struct buf match = { 0 };
	int rc = sqlite3_prepare_v2(db, "SELECT rowid FROM t WHERE t MATCH ?",
				    -1, &select, NULL);

	buf_add_str(&match, OVERFLOW_WORD " OR ");
	buf_add_slice(&match, query->expression);
	if (rc == SQLITE_OK)
		rc = sqlite3_bind_text(select, 1, buf_cstr(&match), -1,
				       SQLITE_STATIC);
	while (rc == SQLITE_OK && (rc = sqlite3_step(select)) == SQLITE_ROW) {
		uint32_t uid = (uint32_t)sqlite3_column_int64(select, 0);

		uidset_add(query->uids, uid, uid);
		rc = SQLITE_OK;
	}
	(void)sqlite3_finalize(select);
	buf_fini(&match);
	return rc == SQLITE_DONE;
}

enum err trigram_table_query(const struct segment *segment,
			     struct slice expression, struct uidset *uids_r)
{
	return read_image(segment, run_query,
			  &(struct image_query){ expression, uids_r });
}

/* ---- copying ---- */

/* Padded with spaces. */
struct word {
	char text[TRIGRAM_WORD_LEN + 1];
};

struct table_copy {
	const atomic_bool *stop;
	size_t count;
	uint32_t *uids;      /* rising */
	struct buf *numbers; /* for each of those: its words, as uint32_t */
	struct buf words;    /* struct word */
};

/* The rows come in the order of their words. */
static bool take_entry(struct table_copy *copy, sqlite3_stmt *select)
{
	uint32_t uid = (uint32_t)sqlite3_column_int64(select, 1);
	const uint32_t *at = bsearch(&uid, copy->uids, copy->count, sizeof(uid),
				     compare_u32);
	const unsigned char *text = sqlite3_column_text(select, 0);
	size_t len = (size_t)sqlite3_column_bytes(select, 0);
	struct buf *words = &copy->words;
	struct word word;
	uint32_t number;

	if (!text || len > TRIGRAM_WORD_LEN)
		return false;
	if (!at)
		return true;
	memset(&word, ' ', sizeof(word));
	memcpy(&word, text, len);
	if (!slice_has_suffix(buf_slice(words), slice_of(&word, sizeof(word))))
		buf_add(words, &word, sizeof(word));
	number = (uint32_t)(words->len / sizeof(word) - 1);
	buf_add(&copy->numbers[at - copy->uids], &number, sizeof(number));
	return true;
}

static bool read_entries(sqlite3 *db, void *arg)
{
	struct table_copy *copy = arg;
	sqlite3_stmt *select = NULL;
	int rc = sqlite3_exec(db,
			      "PRAGMA temp_store = MEMORY;"
			      "CREATE VIRTUAL TABLE temp.entries"
			      " USING fts5vocab(main, t, instance)",
			      NULL, NULL, NULL);

	if (rc == SQLITE_OK)
		rc = sqlite3_prepare_v2(db, "SELECT term, doc FROM entries", -1,
					&select, NULL);
	while (rc == SQLITE_OK && !*copy->stop &&
	       (rc = sqlite3_step(select)) == SQLITE_ROW)
		rc = take_entry(copy, select) ? SQLITE_OK : SQLITE_ERROR;
	(void)sqlite3_finalize(select);
	return rc == SQLITE_DONE || *copy->stop;
}

static enum err insert_copy(struct trigram_table *table,
			    const struct table_copy *copy, size_t index)
{
	const struct word *words = (const void *)copy->words.data;
	const uint32_t *numbers = (const void *)copy->numbers[index].data;

	buf_clear(&table->words);
	for (size_t i = 0; i < copy->numbers[index].len / sizeof(*numbers); i++)
		buf_add(&table->words, &words[numbers[i]], sizeof(*words));
	return insert_words(table, copy->uids[index]);
}

enum err trigram_table_copy(struct trigram_table *table,
			    const struct segment *segment,
			    const struct uidset *uids, const atomic_bool *stop)
{
	struct table_copy copy = { .stop = stop };
	size_t count = (size_t)uidset_size(uids);
	enum err err;

	copy.uids = mem_zalloc(count, sizeof(*copy.uids));
	copy.numbers = mem_zalloc(count, sizeof(*copy.numbers));
	for (size_t i = 0; i < uids->count; i++)
		for (uint64_t uid = uids->ranges[i].first;
		     uid <= uids->ranges[i].last; uid++)
			copy.uids[copy.count++] = (uint32_t)uid;
	err = read_image(segment, read_entries, &copy);
	for (size_t i = 0; i < count; i++) {
		if (!err)
			err = *stop ? ERR_CANCELLED
				    : insert_copy(table, &copy, i);
		buf_fini(&copy.numbers[i]);
	}
	buf_fini(&copy.words);
	mem_free(copy.numbers);
	mem_free(copy.uids);
	return err;
}
