/*
 * cyrus.header and cyrus.index (cyrus.h).
 */
#include "formats/cyrus.h"

#include <zlib.h>

#define HEADER_MAGIC SLICE_LIT("\241\002\213\015Cyrus mailbox header\n")
#define HEADER_MAGIC_LINES 3 /* a motto follows the first */

/* The index: numbers are big-endian. */
#define INDEX_VERSION_AT 8
#define INDEX_START_AT 12
#define INDEX_RECORD_SIZE_AT 16
#define INDEX_COUNT_AT 20
#define INDEX_HEAD_MIN 24
#define INDEX_LAST_UID_AT 28
#define INDEX_UIDVALIDITY_AT 44
#define INDEX_WIDE_LAST_UID_AT 88
#define INDEX_WIDE_UIDVALIDITY_AT 92
#define RECORD_SIZE_MIN 52
#define RECORD_SIZE_MAX 4096

#define VERSION_UIDS 8  /* UIDVALIDITY was elsewhere in some older ones */
#define VERSION_SEEN 12 /* also has checksums and expunged records */
#define VERSION_WIDE 20 /* dates are nanoseconds; the flags have moved */

#define FLAG_ANSWERED (1u << 0)
#define FLAG_FLAGGED (1u << 1)
#define FLAG_DELETED (1u << 2)
#define FLAG_DRAFT (1u << 3)
#define FLAG_SEEN (1u << 4)
#define FLAG_UNLINKED (1u << 30)
#define FLAG_EXPUNGED (1u << 31)

/* ---- names ---- */

void cyrus_name_split(struct slice name, struct cyrus_name *name_r)
{
	*name_r = (struct cyrus_name){ 0 };
	if (slice_has(name, '!'))
		name_r->domain = slice_cut(&name, '!');
	name_r->deleted = slice_cut_prefix(&name, SLICE_LIT("DELETED."));
	name_r->personal = slice_cut_prefix(&name, SLICE_LIT("user."));
	name_r->top = slice_cut(&name, '.');
	name_r->folder = name;
}

uint32_t cyrus_file_uid(struct slice name)
{
	uint64_t uid;

	if (!slice_cut_end(&name, '.') || !slice_to_u64(name, UINT32_MAX, &uid))
		return 0;
	return (uint32_t)uid;
}

/* ---- cyrus.header ---- */

/* Since 3.6: %(T e N user.jane I id A %(jane lrs) U ($Junk Work)) */
struct list_reader {
	struct slice rest;
	struct arena *arena;
	bool bad;
};

static bool take(struct list_reader *in, struct slice text)
{
	while (slice_cut_prefix(&in->rest, SLICE_LIT(" ")))
		;
	in->bad |= in->rest.len == 0;
	return slice_cut_prefix(&in->rest, text);
}

static struct slice take_quoted(struct list_reader *in)
{
	struct buf text = { 0 };

	while (in->rest.len > 0 && in->rest.data[0] != '"') {
		if (in->rest.len > 1)
			slice_cut_prefix(&in->rest, SLICE_LIT("\\"));
		buf_add_octet(&text, in->rest.data[0]);
		in->rest = slice_from(in->rest, 1);
	}
	in->bad |= !slice_cut_prefix(&in->rest, SLICE_LIT("\""));
	return arena_take(in->arena, &text);
}

/* An atom, a quoted string or a literal; NIL is empty. */
static struct slice take_string(struct list_reader *in)
{
	struct slice text;
	uint64_t len = 0;

	if (take(in, SLICE_LIT("\"")))
		return take_quoted(in);
	if (take(in, SLICE_LIT("{"))) {
		text = slice_cut(&in->rest, '}');
		slice_cut_end(&text, '+');
		slice_cut(&in->rest, '\n');
		if (!slice_to_u64(text, in->rest.len, &len))
			len = 0;
	} else {
		while (len < in->rest.len && in->rest.data[len] > ' ' &&
		       in->rest.data[len] != ')')
			len++;
	}
	in->bad |= len == 0;
	text = slice_first(in->rest, (size_t)len);
	in->rest = slice_from(in->rest, text.len);
	if (slice_eq(text, SLICE_LIT("NIL")))
		return SLICE_NONE;
	return arena_slice(in->arena, text);
}

static void skip_value(struct list_reader *in)
{
	size_t depth = 0;

	do {
		if (take(in, SLICE_LIT("%(")) || take(in, SLICE_LIT("(")))
			depth++;
		else if (depth > 0 && take(in, SLICE_LIT(")")))
			depth--;
		else
			take_string(in);
	} while (depth > 0 && !in->bad);
}

static void take_keywords(struct list_reader *in, struct cyrus_header *header)
{
	for (size_t n = 0; !in->bad && !take(in, SLICE_LIT(")")); n++) {
		struct slice name = take_string(in);

		if (n < CYRUS_KEYWORDS)
			header->keywords[n] = name;
	}
}

static bool parse_list(struct list_reader *in, struct cyrus_header *header)
{
	while (!in->bad && !take(in, SLICE_LIT(")"))) {
		struct slice key = take_string(in);

		if (slice_eq(key, SLICE_LIT("N"))) {
			header->name = take_string(in);
		} else if (slice_eq(key, SLICE_LIT("I"))) {
			header->id = take_string(in);
		} else if (slice_eq(key, SLICE_LIT("T"))) {
			struct slice type = take_string(in);

			/* 'e' is email, 'n' netnews; other letters follow. */
			header->is_mail = type.len == 0 ||
					  !strchr("abcjps", type.data[0]);
		} else if (slice_eq(key, SLICE_LIT("U")) &&
			   take(in, SLICE_LIT("("))) {
			take_keywords(in, header);
		} else {
			skip_value(in);
		}
	}
	return !in->bad;
}

/* Before 3.6: a line with quota root and id, one of keywords, one of rights. */
static bool parse_lines(struct slice text, struct arena *arena,
			struct cyrus_header *header)
{
	struct slice names;

	slice_cut(&text, '\n');
	if (!slice_has(text, '\n'))
		return false;
	names = slice_cut(&text, '\n');
	for (size_t n = 0; n < CYRUS_KEYWORDS && names.len > 0; n++)
		header->keywords[n] =
			arena_slice(arena, slice_cut(&names, ' '));
	return true;
}

enum err cyrus_header_parse(struct slice text, struct arena *arena,
			    struct cyrus_header *header_r)
{
	struct list_reader in = { .rest = text, .arena = arena };
	bool good = slice_has_prefix(text, HEADER_MAGIC);

	*header_r = (struct cyrus_header){ .is_mail = true };
	for (unsigned i = 0; i < HEADER_MAGIC_LINES; i++)
		slice_cut(&in.rest, '\n');
	if (good && slice_cut_prefix(&in.rest, SLICE_LIT("%(")))
		good = parse_list(&in, header_r);
	else if (good)
		good = parse_lines(in.rest, arena, header_r);
	if (!good)
		*header_r = (struct cyrus_header){ .is_mail = true };
	return good ? ERR_NONE : ERR_CORRUPT;
}

/* ---- cyrus.index ---- */

static uint32_t number_at(struct slice bytes, size_t at)
{
	const uint8_t *p = bytes.data + at;

	return (uint32_t)p[0] << 24 | (uint32_t)p[1] << 16 |
	       (uint32_t)p[2] << 8 | p[3];
}

static void read_uids(struct slice head, struct cyrus_index *index)
{
	bool wide = index->version >= VERSION_WIDE;
	size_t at = wide ? INDEX_WIDE_UIDVALIDITY_AT : INDEX_UIDVALIDITY_AT;

	if (index->version < VERSION_UIDS || head.len < at + 4)
		return;
	if (index->version >= VERSION_SEEN &&
	    crc32_z(0, head.data, head.len - 4) !=
		    number_at(head, head.len - 4))
		return;
	index->uidvalidity = number_at(head, at);
	index->last_uid = number_at(head, wide ? INDEX_WIDE_LAST_UID_AT
					       : INDEX_LAST_UID_AT);
}

enum err cyrus_index_open(struct slice bytes, struct cyrus_index *index_r)
{
	size_t start;
	size_t count;
	size_t room;

	*index_r = (struct cyrus_index){ 0 };
	if (bytes.len < INDEX_HEAD_MIN)
		return ERR_CORRUPT;
	index_r->version = number_at(bytes, INDEX_VERSION_AT);
	index_r->record_size = number_at(bytes, INDEX_RECORD_SIZE_AT);
	start = number_at(bytes, INDEX_START_AT);
	count = number_at(bytes, INDEX_COUNT_AT);
	if (start < INDEX_HEAD_MIN || start > bytes.len ||
	    index_r->record_size <
		    RECORD_SIZE_MIN +
			    (index_r->version >= VERSION_WIDE ? 4u : 0u) ||
	    index_r->record_size > RECORD_SIZE_MAX)
		return ERR_CORRUPT;
	if (index_r->version > CYRUS_INDEX_VERSION_MAX)
		return ERR_VERSION;
	read_uids(slice_first(bytes, start), index_r);
	room = (bytes.len - start) / index_r->record_size;
	index_r->truncated = room < count;
	index_r->has_seen = index_r->version >= VERSION_SEEN;
	index_r->records = slice_first(slice_from(bytes, start),
				       (room < count ? room : count) *
					       index_r->record_size);
	return ERR_NONE;
}

static unsigned system_flags(uint32_t bits)
{
	return (bits & FLAG_ANSWERED ? FORMAT_ANSWERED : 0u) |
	       (bits & FLAG_FLAGGED ? FORMAT_FLAGGED : 0u) |
	       (bits & FLAG_DELETED ? FORMAT_DELETED : 0u) |
	       (bits & FLAG_DRAFT ? FORMAT_DRAFT : 0u) |
	       (bits & FLAG_SEEN ? FORMAT_SEEN : 0u);
}

bool cyrus_index_next(struct cyrus_index *index, struct cyrus_record *record_r)
{
	struct slice bytes = slice_first(index->records, index->record_size);
	size_t flags_at = index->version >= VERSION_WIDE ? 36 : 32;
	uint32_t bits;

	if (bytes.len == 0)
		return false;
	index->records = slice_from(index->records, bytes.len);
	*record_r = (struct cyrus_record){ 0 };
	if (index->version >= VERSION_SEEN &&
	    crc32_z(0, bytes.data, bytes.len - 4) !=
		    number_at(bytes, bytes.len - 4)) {
		record_r->damaged = true;
		return true;
	}
	record_r->uid = number_at(bytes, 0);
	record_r->date_s = number_at(bytes, 4);
	if (index->version >= VERSION_WIDE)
		record_r->date_s =
			(int64_t)(((uint64_t)number_at(bytes, 8) << 32 |
				   number_at(bytes, 12)) /
				  1000000000);
	bits = number_at(bytes, flags_at);
	record_r->system = system_flags(bits);
	record_r->expunged = bits & (FLAG_EXPUNGED | FLAG_UNLINKED);
	for (size_t i = 0; i < CYRUS_KEYWORDS / 32; i++)
		record_r->keywords[i] = number_at(bytes, flags_at + 4 + 4 * i);
	return true;
}

void cyrus_record_flags(const struct cyrus_record *record,
			const struct cyrus_header *header,
			struct format_flags *flags)
{
	flags->system |= record->system;
	for (unsigned n = 0; n < CYRUS_KEYWORDS; n++)
		if (record->keywords[n / 32] >> (n % 32) & 1)
			format_flags_add_keyword(flags, header->keywords[n]);
}
