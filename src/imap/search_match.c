/*
 * Running a bound search program over one message after the other.
 *
 * The tree is evaluated in three values, first with the row alone, then with
 * the structure, the header, the body, until it is decided: "OR SEEN BODY x"
 * reads no body of a seen message, wherever the keys stand. Headers and
 * structures are kept for the message at hand.
 *
 * An error of the reader ends the match of this message; the run is good for
 * the next one.
 */
#include "imap/search.h"

#include "base/mem.h"
#include "base/panic.h"
#include "imap/object_id.h"
#include "imap/search_program.h"
#include "mail/date.h"
#include "mail/listed_fields.h"
#include "mail/structure.h"
#include "mail/text.h"

#define NO_BIT UINT32_MAX /* no message has that keyword */
#define NO_DAY INT32_MIN  /* the message has no usable Date field */

enum verdict {
	VERDICT_UNKNOWN, /* a dearer grade must be looked at */
	VERDICT_NO,
	VERDICT_YES,
};

struct imap_search_run {
	const struct imap_search *search;
	struct imap_search_reader *reader;
	struct mail_needle **needles; /* by index; made at their first use */
	uint32_t *keywords;           /* by index: bit of a row, or NO_BIT */
	struct mail_text text;

	/* of the message at hand */
	const struct imap_row *row;
	struct arena arena;
	const struct mime_part *root; /* NULL: not decoded yet */
	bool cache_rejected;          /* `root` must come from the body */
	struct buf header;
	bool has_header;
	bool has_sent_day;
	int32_t sent_day;  /* or NO_DAY */
	uint8_t *verdicts; /* by index of a needle: enum verdict */
	size_t keys_left;
	enum err err;
};

static bool has_needle(const struct search_node *node)
{
	return node->key >= SEARCH_SUBJECT;
}

/* Depth: SEARCH_DEPTH_MAX. */
static size_t compiled_size_max(const struct search_node *node)
{
	size_t size = 0;

	if (has_needle(node))
		size = mail_needle_size_max(node->text.needle.len);
	for (node = node->child; node != NULL; node = node->next)
		size += compiled_size_max(node);
	return size;
}

size_t imap_search_run_size_max(const struct imap_search *search)
{
	return compiled_size_max(search->root);
}

struct imap_search_run *imap_search_run_new(const struct imap_search *search,
					    struct imap_search_reader *reader)
{
	struct imap_search_run *run =
		(struct imap_search_run *)mem_zalloc(1, sizeof(*run));

	MUST(search->bound);
	run->search = search;
	run->reader = reader;
	run->needles = (struct mail_needle **)mem_zalloc(
		search->needles, sizeof(struct mail_needle *));
	run->keywords = (uint32_t *)mem_zalloc(search->keywords,
					       sizeof(*run->keywords));
	run->verdicts = (uint8_t *)mem_zalloc(search->needles, 1);
	imap_search_run_keywords(run, NULL, 0);
	return run;
}

void imap_search_run_free(struct imap_search_run **runp)
{
	struct imap_search_run *run = *runp;

	*runp = NULL;
	if (run == NULL)
		return;
	for (size_t i = 0; i < run->search->needles; i++)
		mail_needle_free(&run->needles[i]);
	mem_free(run->needles);
	mem_free(run->keywords);
	mem_free(run->verdicts);
	mail_text_fini(&run->text);
	arena_fini(&run->arena);
	buf_fini(&run->header);
	mem_free(run);
}

static uint32_t find_bit(struct slice name, const struct slice *names,
			 size_t count)
{
	for (size_t i = 0; i < count; i++)
		if (slice_eq_nocase(names[i], name))
			return (uint32_t)i;
	return NO_BIT;
}

/* Depth: SEARCH_DEPTH_MAX. */
static void find_bits(struct imap_search_run *run,
		      const struct search_node *node, const struct slice *names,
		      size_t count)
{
	if (node->key == SEARCH_KEYWORD)
		run->keywords[node->keyword.index] =
			find_bit(node->keyword.name, names, count);
	for (node = node->child; node != NULL; node = node->next)
		find_bits(run, node, names, count);
}

void imap_search_run_documents(struct imap_search_run *run, struct slice text)
{
	run->text.documents = text;
}

void imap_search_run_keywords(struct imap_search_run *run,
			      const struct slice *names, size_t count)
{
	MUST(count <= IMAP_KEYWORDS_MAX);
	if (run->search->keywords > 0)
		find_bits(run, run->search->root, names, count);
}

/* ---- what a message holds, read when it is first asked for ---- */

static enum err read_octets(void *arg, uint64_t offset, size_t len,
			    struct buf *out)
{
	struct imap_search_run *run = (struct imap_search_run *)arg;

	return run->reader->read(run->reader, run->row, offset, len, out);
}

/* A cached structure of a later release, or a damaged one, is made anew. */
static enum err load_structure(struct imap_search_run *run)
{
	struct slice octets = run->row->structure;
	enum err err;

	if (octets.len > 0 && !run->cache_rejected &&
	    mail_structure_decode(octets, &run->arena, &run->root) == ERR_NONE)
		return ERR_NONE;
	run->root = NULL;
	arena_clear(&run->arena);
	err = run->reader->structure(run->reader, run->row, &octets);
	if (err != ERR_NONE)
		return err;
	return mail_structure_decode(octets, &run->arena, &run->root);
}

/* NULL: the match has failed. */
static const struct mime_part *structure(struct imap_search_run *run)
{
	if (run->root == NULL && run->err == ERR_NONE)
		run->err = load_structure(run);
	return run->err == ERR_NONE ? run->root : NULL;
}

/* The same for a key that needs all parts. */
static const struct mime_part *all_parts(struct imap_search_run *run)
{
	if (!run->cache_rejected && mail_structure_may_lack_parts(run->root)) {
		run->cache_rejected = true;
		run->root = NULL;
	}
	return structure(run);
}

static enum err load_header(struct imap_search_run *run)
{
	uint64_t offset = run->root->header_begin;
	uint64_t end = run->root->body_begin;

	if (end - offset > MIME_HEADER_MAX)
		end = offset + MIME_HEADER_MAX;
	buf_clear(&run->header);
	while (offset < end) {
		uint64_t len = end - offset;
		enum err err;

		if (len > MAIL_TEXT_READ)
			len = MAIL_TEXT_READ;
		err = read_octets(run, offset, (size_t)len, &run->header);
		if (err != ERR_NONE)
			return err;
		offset += len;
	}
	run->has_header = true;
	return ERR_NONE;
}

/* Leaves at least the fields with this name in run->header. */
static enum err load_fields(struct imap_search_run *run, struct slice name)
{
	if (run->has_header ||
	    mail_listed_get(run->root, &name, 1, &run->header))
		return ERR_NONE;
	if (slice_eq_nocase(name, SLICE_LIT("Message-ID")) &&
	    mail_envelope_id_header(run->root->envelope, &run->header))
		return ERR_NONE;
	return load_header(run);
}

/* ---- keys of the row ---- */

static int32_t internal_day(const struct imap_row *row)
{
	return mail_date_day((struct mail_date){
		.unix_s = row->internal_date_s,
		.zone_min = row->internal_zone_min,
	});
}

/* Save dates are shown in UTC. */
static int32_t save_day(const struct imap_row *row)
{
	return mail_date_day((struct mail_date){ .unix_s = row->save_date_s });
}

static bool has_keyword(const struct imap_search_run *run, size_t index)
{
	uint32_t bit = run->keywords[index];
	unsigned next = bit;

	return bit != NO_BIT && imap_row_next_keyword(run->row, &next) &&
	       next == bit;
}

/* Seconds since the internal date; RFC 5032 compares with the server's clock.
 */
static int64_t age_s(const struct imap_search_run *run)
{
	return run->search->now_s - run->row->internal_date_s;
}

static bool match_row(const struct imap_search_run *run,
		      const struct search_node *node)
{
	const struct imap_row *row = run->row;

	switch (node->key) {
	case SEARCH_TRUE:
		return true;
	case SEARCH_FLAG:
		return ((row->flags & node->flag.flag) != 0) == node->flag.set;
	case SEARCH_KEYWORD:
		return has_keyword(run, node->keyword.index) ==
		       node->keyword.set;
	case SEARCH_SEQS:
	case SEARCH_UIDS:
		return uidset_has(&node->set.uids, row->uid);
	case SEARCH_MODSEQ:
		return row->modseq >= node->number;
	case SEARCH_LARGER:
		return row->size > node->number;
	case SEARCH_SMALLER:
		return row->size < node->number;
	case SEARCH_BEFORE:
		return internal_day(row) < node->day;
	case SEARCH_ON:
		return internal_day(row) == node->day;
	case SEARCH_SINCE:
		return internal_day(row) >= node->day;
	case SEARCH_SAVEDBEFORE:
		return save_day(row) < node->day;
	case SEARCH_SAVEDON:
		return save_day(row) == node->day;
	case SEARCH_SAVEDSINCE:
		return save_day(row) >= node->day;
	case SEARCH_OLDER:
		return age_s(run) >= (int64_t)node->number;
	case SEARCH_YOUNGER:
		return age_s(run) <= (int64_t)node->number;
	case SEARCH_EMAILID:
		return imap_email_id_is(node->id, &row->body);
	case SEARCH_FALSE:
	case SEARCH_AND:
	case SEARCH_OR:
	case SEARCH_NOT:
	case SEARCH_SENTBEFORE:
	case SEARCH_SENTON:
	case SEARCH_SENTSINCE:
	case SEARCH_SUBJECT:
	case SEARCH_FROM:
	case SEARCH_TO:
	case SEARCH_CC:
	case SEARCH_BCC:
	case SEARCH_HEADER:
	case SEARCH_BODY:
	case SEARCH_TEXT:
		break;
	}
	return false;
}

/* ---- keys of the structure ---- */

static enum verdict verdict_of(bool match)
{
	return match ? VERDICT_YES : VERDICT_NO;
}

static int32_t sent_day(struct imap_search_run *run)
{
	struct slice value = run->root->envelope->date;
	struct mail_date date;

	if (run->has_sent_day)
		return run->sent_day;
	run->has_sent_day = true;
	run->sent_day = NO_DAY;
	if (value.data != NULL && mail_date_parse(value, &date) == ERR_NONE)
		run->sent_day = mail_date_day(date);
	return run->sent_day;
}

static bool match_sent(const struct search_node *node, int32_t day)
{
	if (day == NO_DAY)
		return false;
	if (node->key == SEARCH_SENTBEFORE)
		return day < node->day;
	return node->key == SEARCH_SENTON ? day == node->day : day >= node->day;
}

/* ---- keys with a text ---- */

static const struct mail_address *addresses_of(const struct mail_envelope *env,
					       enum search_key key)
{
	if (key == SEARCH_FROM)
		return env->from;
	if (key == SEARCH_TO)
		return env->to;
	if (key == SEARCH_CC)
		return env->cc;
	MUST(key == SEARCH_BCC);
	return env->bcc;
}

/* The empty string is in each value that exists, and in no other. */
static void begin_text(struct imap_search_run *run,
		       const struct search_node *node)
{
	const struct mail_needle *needle = run->needles[node->text.index];
	const struct mail_envelope *env = run->root->envelope;
	struct mail_text *text = &run->text;

	if (node->key == SEARCH_BODY)
		mail_text_begin_body(text, run->root, needle);
	else if (node->key == SEARCH_TEXT)
		mail_text_begin_all(text, run->root, needle);
	else if (node->key == SEARCH_HEADER)
		mail_text_begin_header(text, buf_slice(&run->header),
				       node->text.field, needle);
	else if (node->key == SEARCH_SUBJECT)
		mail_text_begin_value(text, env->subject, needle);
	else
		mail_text_begin_addresses(text, addresses_of(env, node->key),
					  needle);
}

static enum verdict match_text(struct imap_search_run *run,
			       const struct search_node *node)
{
	enum mail_text_result result = MAIL_TEXT_MORE;

	if (node->key == SEARCH_SUBJECT && !run->root->envelope->subject.data)
		return VERDICT_NO;
	if ((node->key == SEARCH_BODY || node->key == SEARCH_TEXT) &&
	    all_parts(run) == NULL)
		return VERDICT_UNKNOWN;
	if (!run->needles[node->text.index])
		run->needles[node->text.index] = search_needle_new(node);
	if (node->key == SEARCH_HEADER)
		run->err = load_fields(run, node->text.field);
	if (run->err == ERR_NONE)
		begin_text(run, node);
	while (run->err == ERR_NONE && result == MAIL_TEXT_MORE)
		run->err =
			mail_text_step(&run->text, read_octets, run, &result);
	return run->err ? VERDICT_UNKNOWN : verdict_of(result == MAIL_TEXT_HIT);
}

/* ---- the tree ---- */

static enum verdict match_leaf(struct imap_search_run *run,
			       const struct search_node *node)
{
	uint8_t *known;

	if (node->grade == SEARCH_GRADE_ROW)
		return verdict_of(match_row(run, node));
	if (structure(run) == NULL)
		return VERDICT_UNKNOWN;
	if (!has_needle(node))
		return verdict_of(match_sent(node, sent_day(run)));
	known = &run->verdicts[node->text.index];
	if (*known == VERDICT_UNKNOWN && run->keys_left-- == 0)
		run->err = ERR_BUSY;
	else if (*known == VERDICT_UNKNOWN)
		*known = (uint8_t)match_text(run, node);
	return (enum verdict)known[0];
}

static enum verdict eval(struct imap_search_run *run,
			 const struct search_node *node,
			 enum search_grade grade);

/* AND ends at the first NO, OR at the first YES. */
static enum verdict eval_operands(struct imap_search_run *run,
				  const struct search_node *node,
				  enum search_grade grade, enum verdict stop)
{
	enum verdict verdict = stop == VERDICT_NO ? VERDICT_YES : VERDICT_NO;

	for (node = node->child; node != NULL; node = node->next) {
		enum verdict one = eval(run, node, grade);

		if (one == stop)
			return one;
		if (one == VERDICT_UNKNOWN)
			verdict = one;
	}
	return verdict;
}

static enum verdict eval_not(struct imap_search_run *run,
			     const struct search_node *node,
			     enum search_grade grade)
{
	enum verdict verdict = eval(run, node->child, grade);

	if (verdict == VERDICT_UNKNOWN)
		return verdict;
	return verdict == VERDICT_NO ? VERDICT_YES : VERDICT_NO;
}

/* Depth: SEARCH_DEPTH_MAX. */
static enum verdict eval(struct imap_search_run *run,
			 const struct search_node *node,
			 enum search_grade grade)
{
	if (node->key == SEARCH_AND)
		return eval_operands(run, node, grade, VERDICT_NO);
	if (node->key == SEARCH_OR)
		return eval_operands(run, node, grade, VERDICT_YES);
	if (node->key == SEARCH_NOT)
		return eval_not(run, node, grade);
	if (node->grade > grade || run->err != ERR_NONE)
		return VERDICT_UNKNOWN;
	return match_leaf(run, node);
}

bool imap_search_match_row(struct imap_search_run *run,
			   const struct imap_row *row, bool *match_r)
{
	enum verdict verdict;

	run->row = row;
	run->err = ERR_NONE;
	verdict = eval(run, run->search->root, SEARCH_GRADE_ROW);
	*match_r = verdict == VERDICT_YES;
	return verdict != VERDICT_UNKNOWN;
}

enum err imap_search_match_some(struct imap_search_run *run,
				const struct imap_row *row, size_t keys,
				struct buf *verdicts, bool *match_r)
{
	const struct search_node *root = run->search->root;
	enum verdict verdict = VERDICT_UNKNOWN;

	arena_clear(&run->arena);
	memset(run->verdicts, VERDICT_UNKNOWN, run->search->needles);
	for (size_t i = 0; i < verdicts->len && i < run->search->needles; i++)
		run->verdicts[i] = verdicts->data[i] % (VERDICT_YES + 1);
	run->keys_left = keys;
	run->row = row;
	run->root = NULL;
	run->cache_rejected = false;
	run->has_header = false;
	run->has_sent_day = false;
	run->err = ERR_NONE;
	for (unsigned grade = 0; verdict == VERDICT_UNKNOWN && !run->err;
	     grade++) {
		MUST(grade <= root->grade);
		verdict = eval(run, root, (enum search_grade)grade);
	}
	*match_r = verdict == VERDICT_YES;
	buf_clear(verdicts);
	if (run->err == ERR_BUSY)
		buf_add(verdicts, run->verdicts, run->search->needles);
	return run->err;
}

enum err imap_search_match(struct imap_search_run *run,
			   const struct imap_row *row, bool *match_r)
{
	struct buf verdicts = { 0 };
	enum err err =
		imap_search_match_some(run, row, SIZE_MAX, &verdicts, match_r);

	buf_fini(&verdicts);
	return err;
}
