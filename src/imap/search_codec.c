/*
 * Search programs on the wire.
 *
 *   program  now_s u64, node
 *   node     key u8, what belongs to the key
 *            AND, OR, NOT: count var, so many nodes
 *
 * Operands keep their order, which is that of their cost; what a key costs and
 * what its rows must carry follows from the key.
 */
#include "imap/search_codec.h"

#include "base/codec/codec.h"
#include "base/panic.h"
#include "imap/search_program.h"
#include "mail/text.h"

#define WIRE_FUZZY 33 /* before a text key */

/* What follows a key. */
enum wire_form {
	FORM_NOTHING,
	FORM_NODES,
	FORM_FLAG,
	FORM_KEYWORD,
	FORM_UIDS,
	FORM_NUMBER,
	FORM_DAY,
	FORM_ID,
	FORM_TEXT,
	FORM_HEADER,
};

/* A number is never used again: 7 was a keyword by its number. */
static const struct {
	uint8_t wire;
	enum search_key key;
	enum wire_form form;
} forms[] = {
	{ 1, SEARCH_TRUE, FORM_NOTHING },
	{ 2, SEARCH_FALSE, FORM_NOTHING },
	{ 3, SEARCH_AND, FORM_NODES },
	{ 4, SEARCH_OR, FORM_NODES },
	{ 5, SEARCH_NOT, FORM_NODES },
	{ 6, SEARCH_FLAG, FORM_FLAG },
	{ 29, SEARCH_KEYWORD, FORM_KEYWORD },
	{ 8, SEARCH_UIDS, FORM_UIDS },
	{ 8, SEARCH_SEQS, FORM_UIDS },
	{ 9, SEARCH_MODSEQ, FORM_NUMBER },
	{ 10, SEARCH_LARGER, FORM_NUMBER },
	{ 11, SEARCH_SMALLER, FORM_NUMBER },
	{ 12, SEARCH_BEFORE, FORM_DAY },
	{ 13, SEARCH_ON, FORM_DAY },
	{ 14, SEARCH_SINCE, FORM_DAY },
	{ 15, SEARCH_OLDER, FORM_NUMBER },
	{ 16, SEARCH_YOUNGER, FORM_NUMBER },
	{ 17, SEARCH_EMAILID, FORM_ID },
	{ 18, SEARCH_SENTBEFORE, FORM_DAY },
	{ 19, SEARCH_SENTON, FORM_DAY },
	{ 20, SEARCH_SENTSINCE, FORM_DAY },
	{ 21, SEARCH_SUBJECT, FORM_TEXT },
	{ 22, SEARCH_FROM, FORM_TEXT },
	{ 23, SEARCH_TO, FORM_TEXT },
	{ 24, SEARCH_CC, FORM_TEXT },
	{ 25, SEARCH_BCC, FORM_TEXT },
	{ 26, SEARCH_HEADER, FORM_HEADER },
	{ 27, SEARCH_BODY, FORM_TEXT },
	{ 28, SEARCH_TEXT, FORM_TEXT },
	{ 30, SEARCH_SAVEDBEFORE, FORM_DAY },
	{ 31, SEARCH_SAVEDON, FORM_DAY },
	{ 32, SEARCH_SAVEDSINCE, FORM_DAY },
};

/*
 * The parser counts levels of the text; a list of keys at the top is one level
 * more in the tree.
 */
#define CODEC_DEPTH_MAX (SEARCH_DEPTH_MAX + 1)

/* Seconds since 1970 that may be meant: there is room to subtract dates. */
#define CODEC_NOW_MAX (INT64_C(1) << 48)

/* Texts and ids come from a line or a literal of the parser. */
#define CODEC_TEXT_MAX (64 * 1024) /* octets */

struct walk {
	struct codec codec;
	struct imap_search *decoded; /* NULL: encoding */
	unsigned depth;
};

static size_t form_of(enum search_key key)
{
	for (size_t i = 0; i < ARRAY_LEN(forms); i++)
		if (forms[i].key == key)
			return i;
	PANIC("search key %d", (int)key);
}

static enum wire_form encode_key(struct codec *codec,
				 const struct search_node *node)
{
	size_t at = form_of(node->key);

	if (forms[at].form == FORM_TEXT && node->text.is_fuzzy)
		pack_u8(codec->out, WIRE_FUZZY);
	pack_u8(codec->out, forms[at].wire);
	return forms[at].form;
}

/* It also sets what follows from the key, in the node and in the program. */
static enum wire_form decode_key(struct walk *walk, struct search_node *node)
{
	struct imap_search *search = walk->decoded;
	uint8_t wire = unpack_u8(&walk->codec.in);
	bool is_fuzzy = wire == WIRE_FUZZY;
	size_t at = 0;

	if (search->keys++ == IMAP_SEARCH_KEYS_MAX)
		codec_fail(&walk->codec, ERR_LIMIT);
	if (is_fuzzy)
		wire = unpack_u8(&walk->codec.in);
	while (at < ARRAY_LEN(forms) && forms[at].wire != wire)
		at++;
	if (at == ARRAY_LEN(forms) ||
	    (is_fuzzy && forms[at].form != FORM_TEXT)) {
		codec_fail(&walk->codec, ERR_SYNTAX);
		return FORM_NOTHING;
	}
	node->key = forms[at].key;
	node->grade = search_grade_of(node->key);
	search->wants |= search_wants_of(node->key);
	search->has_modseq |= node->key == SEARCH_MODSEQ;
	if (forms[at].form == FORM_KEYWORD)
		node->keyword.index = search->keywords++;
	if (forms[at].form == FORM_TEXT || forms[at].form == FORM_HEADER) {
		node->text.index = search->needles++;
		node->text.is_fuzzy = is_fuzzy;
	}
	return forms[at].form;
}

static void node_fields(struct walk *walk, struct search_node **nodep);

static void operand_fields(struct walk *walk, struct search_node *parent)
{
	struct search_node **next = &parent->child;
	size_t count = 0;

	for (const struct search_node *node = *next; node; node = node->next)
		count++;
	count = codec_count(&walk->codec, count, IMAP_SEARCH_KEYS_MAX);
	codec_want(&walk->codec, parent->key != SEARCH_NOT || count == 1);
	if (++walk->depth == CODEC_DEPTH_MAX && count > 0)
		codec_fail(&walk->codec, ERR_LIMIT);
	for (; count > 0 && codec_is_ok(&walk->codec); count--) {
		node_fields(walk, next);
		if (walk->decoded && (*next)->grade > parent->grade)
			parent->grade = (*next)->grade;
		next = &(*next)->next;
	}
	walk->depth--;
}

/* Recursion ends at CODEC_DEPTH_MAX. */
static void node_fields(struct walk *walk, struct search_node **nodep)
{
	struct codec *codec = &walk->codec;
	struct search_node *node;

	if (walk->decoded)
		*nodep = ARENA_NEW(codec->arena, struct search_node);
	node = *nodep;
	switch (walk->decoded ? decode_key(walk, node)
			      : encode_key(codec, node)) {
	case FORM_NOTHING:
		break;
	case FORM_NODES:
		operand_fields(walk, node);
		break;
	case FORM_FLAG:
		codec_bool(codec, &node->flag.set);
		codec_u32(codec, &node->flag.flag);
		break;
	case FORM_KEYWORD:
		codec_bool(codec, &node->keyword.set);
		codec_bytes(codec, &node->keyword.name, CODEC_TEXT_MAX);
		break;
	case FORM_UIDS:
		codec_uids_any(codec, &node->set.uids, UINT32_MAX);
		break;
	case FORM_NUMBER:
		codec_u64(codec, &node->number);
		codec_want(codec, node->number <= INT64_MAX);
		break;
	case FORM_DAY:
		codec_u32(codec, (uint32_t *)&node->day);
		break;
	case FORM_ID:
		codec_bytes(codec, &node->id, CODEC_TEXT_MAX);
		break;
	case FORM_HEADER:
		codec_bytes(codec, &node->text.field, CODEC_TEXT_MAX);
		codec_bytes(codec, &node->text.needle, MAIL_NEEDLE_MAX);
		break;
	case FORM_TEXT:
		codec_bytes(codec, &node->text.needle, MAIL_NEEDLE_MAX);
		break;
	}
}

static enum err program_fields(struct walk *walk, struct imap_search *search)
{
	codec_u64(&walk->codec, (uint64_t *)&search->now_s);
	codec_want(&walk->codec,
		   search->now_s >= 0 && search->now_s <= CODEC_NOW_MAX);
	node_fields(walk, &search->root);
	return codec_end(&walk->codec);
}

void imap_search_encode(const struct imap_search *search, struct buf *out)
{
	struct walk walk = { .codec = codec_encoder(out, SIZE_MAX) };
	struct imap_search copy = *search;

	MUST(search->bound);
	(void)program_fields(&walk, &copy);
}

enum err imap_search_decode(struct slice in, struct arena *arena,
			    struct imap_search **search_r)
{
	struct walk walk = { .codec = codec_decoder(in, arena),
			     .decoded = ARENA_NEW(arena, struct imap_search) };
	enum err err = program_fields(&walk, walk.decoded);

	if (err)
		return err == ERR_LIMIT ? err : ERR_SYNTAX;
	walk.decoded->bound = true;
	*search_r = walk.decoded;
	return ERR_NONE;
}
