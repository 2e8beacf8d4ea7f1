/*
 * The rows of more_keywords.h.
 */
#include "cluster/mailgroup/keywords/more_keywords.h"

#include "base/text/ascii.h"
#include "cluster/mailgroup/mailgroup_row.h"
#include "raft/apply/row.h"

#define TABLE MAILGROUP_TABLE_KEYWORD

static struct store_key key_of(uint64_t mailbox, uint8_t letter)
{
	struct store_key key = mailgroup_number_key(mailbox);

	store_key_u8(&key, letter);
	return key;
}

static struct store_key number_key(uint64_t mailbox, unsigned number)
{
	struct store_key key = key_of(mailbox, 'N');

	store_key_u32(&key, number);
	return key;
}

static struct store_key name_key(uint64_t mailbox, struct slice name)
{
	struct store_key key = key_of(mailbox, 'W');

	for (size_t i = 0; i < name.len; i++)
		store_key_u8(&key, ascii_lower(name.data[i]));
	return key;
}

static void keyword_fields(struct codec *codec, struct more_keyword *keyword)
{
	codec_bytes(codec, &keyword->name, MAILGROUP_KEYWORD_NAME_MAX);
	codec_var32(codec, &keyword->messages);
	if (keyword->name.len == 0 || keyword->messages == 0)
		codec_fail(codec, ERR_INVALID);
}

/* ---- reading ---- */

bool more_keyword_get(struct store_txn *txn, uint64_t mailbox, unsigned number,
		      struct more_keyword *keyword_r)
{
	struct store_key key = number_key(mailbox, number);

	*keyword_r = (struct more_keyword){ .number = number };
	return ROW_GET(txn, TABLE, store_key_slice(&key), keyword_fields,
		       keyword_r);
}

bool more_keyword_find(struct store_txn *txn, uint64_t mailbox,
		       struct slice name, unsigned *number_r)
{
	struct store_key key;
	uint64_t number;

	if (name.len > MAILGROUP_KEYWORD_NAME_MAX)
		return false;
	key = name_key(mailbox, name);
	number = row_number(txn, TABLE, store_key_slice(&key));
	*number_r = (unsigned)number;
	return number != 0 &&
	       row_want(txn, number >= MAILGROUP_KEYWORDS_MAX &&
				     number < MAILBOX_KEYWORDS_MAX);
}

static size_t trimmed_len(const struct more_keywords_used *used)
{
	size_t len = sizeof(used->bits);

	while (len > 0 && used->bits[len - 1] == 0)
		len--;
	return len;
}

unsigned more_keywords_used(struct store_txn *txn, uint64_t mailbox,
			    struct more_keywords_used *used_r)
{
	struct store_key key = key_of(mailbox, 'B');
	struct store_value value;
	struct slice bits;

	*used_r = (struct more_keywords_used){ { 0 } };
	if (!store_get(txn, TABLE, store_key_slice(&key), &value))
		return 0;
	bits = value.fields;
	if (!row_want(txn, bits.len > 0 && bits.len <= sizeof(used_r->bits) &&
				   bits.data[bits.len - 1] != 0))
		return 0;
	memcpy(used_r->bits, bits.data, bits.len);
	return MAILGROUP_KEYWORDS_MAX + 8 * ((unsigned)bits.len - 1) + 32 -
	       (unsigned)__builtin_clz(bits.data[bits.len - 1]);
}

void more_keywords_each(struct store_txn *txn, uint64_t mailbox, unsigned first,
			unsigned end, more_keyword_visit *visit, void *arg)
{
	struct store_key prefix = key_of(mailbox, 'N');
	struct store_key from = number_key(mailbox, first);
	struct store_cursor cursor;

	store_cursor_init(&cursor, txn, TABLE);
	store_cursor_bound(&cursor, store_key_slice(&prefix));
	for (store_cursor_seek(&cursor, store_key_slice(&from));
	     store_cursor_in(&cursor, store_key_slice(&prefix));
	     store_cursor_next(&cursor)) {
		struct slice rest = slice_from(cursor.key, prefix.len);
		struct more_keyword keyword = { 0 };
		uint32_t number;

		if (!row_want(txn, store_key_take_u32(&rest, &number)) ||
		    number >= end ||
		    !ROW_READ(txn, &cursor.value, keyword_fields, &keyword))
			break;
		keyword.number = number;
		visit(arg, &keyword);
	}
	store_cursor_fini(&cursor);
}

/* ---- writing ---- */

static void flip_used(struct store_txn *txn, uint64_t mailbox, unsigned number)
{
	struct store_key key = key_of(mailbox, 'B');
	unsigned bit = number - MAILGROUP_KEYWORDS_MAX;
	struct more_keywords_used used;

	(void)more_keywords_used(txn, mailbox, &used);
	used.bits[bit / 8] ^= (uint8_t)(1u << (bit % 8));
	if (trimmed_len(&used) == 0)
		store_del(txn, TABLE, store_key_slice(&key));
	else
		store_put(txn, TABLE, store_key_slice(&key), ROW_VERSION,
			  slice_of(used.bits, trimmed_len(&used)));
}

/* During a move, a page that came earlier may have given the name away. */
static void forget_name(struct store_txn *txn, uint64_t mailbox,
			const struct more_keyword *old)
{
	struct store_key key = name_key(mailbox, old->name);

	if (row_number(txn, TABLE, store_key_slice(&key)) == old->number)
		store_del(txn, TABLE, store_key_slice(&key));
}

void more_keyword_put(struct store_txn *txn, struct buf *scratch,
		      uint64_t mailbox, const struct more_keyword *keyword)
{
	struct store_key key = number_key(mailbox, keyword->number);
	struct more_keyword old;
	bool existed = more_keyword_get(txn, mailbox, keyword->number, &old);
	bool exists = keyword->messages > 0;
	unsigned number;

	if (existed && (!exists || !slice_eq(old.name, keyword->name)))
		forget_name(txn, mailbox, &old);
	if (existed != exists)
		flip_used(txn, mailbox, keyword->number);
	if (!exists) {
		store_del(txn, TABLE, store_key_slice(&key));
		return;
	}
	ROW_PUT(txn, scratch, TABLE, store_key_slice(&key), keyword_fields,
		*keyword);
	if (more_keyword_find(txn, mailbox, keyword->name, &number) &&
	    number == keyword->number)
		return;
	key = name_key(mailbox, keyword->name);
	row_put_number(txn, scratch, TABLE, store_key_slice(&key),
		       keyword->number);
}

/* ---- pages ---- */

static unsigned first_of(unsigned page)
{
	return MAILGROUP_KEYWORDS_MAX + page * MORE_KEYWORDS_PAGE;
}

static void entry_fields(struct codec *codec, struct more_keyword *keyword)
{
	uint32_t number = keyword->number;

	codec_var32(codec, &number);
	keyword->number = number;
	keyword_fields(codec, keyword);
}

static void add_entry(void *codec, const struct more_keyword *keyword)
{
	struct more_keyword fields = *keyword;

	entry_fields(codec, &fields);
}

void more_keywords_page_get(struct store_txn *txn, uint64_t mailbox,
			    unsigned page, struct buf *out)
{
	struct codec codec = codec_encoder(out, ROW_MAX);

	more_keywords_each(txn, mailbox, first_of(page), first_of(page + 1),
			   add_entry, &codec);
	row_want(txn, !codec_end(&codec));
}

/* False: none is left, or it is malformed. */
static bool next_entry(struct codec *codec, struct more_keyword *keyword_r)
{
	*keyword_r = (struct more_keyword){ 0 };
	if (codec->err || codec->in.rest.len == 0)
		return false;
	entry_fields(codec, keyword_r);
	return !codec->err && unpack_ok(&codec->in);
}

bool more_keywords_page_is_valid(unsigned page, struct slice bytes)
{
	struct codec codec = codec_decoder(bytes, NULL);
	struct more_keyword keyword;
	unsigned lowest = first_of(page);

	while (next_entry(&codec, &keyword)) {
		if (keyword.number < lowest ||
		    keyword.number >= first_of(page + 1))
			return false;
		lowest = keyword.number + 1;
	}
	return page < MORE_KEYWORDS_PAGES && !codec_end(&codec);
}

void more_keywords_page_put(struct store_txn *txn, struct buf *scratch,
			    uint64_t mailbox, unsigned page, struct slice bytes)
{
	struct codec codec = codec_decoder(bytes, NULL);
	struct more_keyword next;
	bool has_next = next_entry(&codec, &next);

	for (unsigned n = first_of(page); n < first_of(page + 1); n++) {
		const struct more_keyword unused = { .number = n };
		bool is_used = has_next && next.number == n;

		more_keyword_put(txn, scratch, mailbox,
				 is_used ? &next : &unused);
		if (is_used)
			has_next = next_entry(&codec, &next);
	}
}

/* ---- verify ---- */

struct comparison {
	struct store_txn *txn;
	uint64_t mailbox;
	struct more_keywords_used seen;
	unsigned count;
	bool differs;
};

static void compare_one(void *arg, const struct more_keyword *keyword)
{
	struct comparison *c = arg;
	unsigned bit = keyword->number - MAILGROUP_KEYWORDS_MAX;
	unsigned number;

	c->count++;
	c->seen.bits[bit / 8] |= (uint8_t)(1u << (bit % 8));
	c->differs |= !more_keyword_find(c->txn, c->mailbox, keyword->name,
					 &number) ||
		      number != keyword->number;
}

static unsigned count_names(struct store_txn *txn, uint64_t mailbox)
{
	struct store_key prefix = key_of(mailbox, 'W');
	struct store_cursor cursor;
	unsigned count = 0;

	store_cursor_init(&cursor, txn, TABLE);
	store_cursor_bound(&cursor, store_key_slice(&prefix));
	for (store_cursor_seek(&cursor, store_key_slice(&prefix));
	     store_cursor_in(&cursor, store_key_slice(&prefix));
	     store_cursor_next(&cursor))
		count++;
	store_cursor_fini(&cursor);
	return count;
}

bool more_keywords_agree(struct store_txn *txn, uint64_t mailbox)
{
	struct comparison c = { .txn = txn, .mailbox = mailbox };
	struct more_keywords_used used;

	more_keywords_each(txn, mailbox, MAILGROUP_KEYWORDS_MAX,
			   MAILBOX_KEYWORDS_MAX, compare_one, &c);
	(void)more_keywords_used(txn, mailbox, &used);
	return !c.differs && c.count == count_names(txn, mailbox) &&
	       memcmp(&used, &c.seen, sizeof(used)) == 0;
}
