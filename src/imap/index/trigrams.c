/*
 * Runs each kind of text search over the message with a needle that never
 * matches, and collects the text that the needle is shown.
 *
 * A fuzzy search of plain ASCII sees no other words, so the index leaves out
 * its trigrams with a space (expression.c).
 *
 * Trigrams that span two texts are collected too. They can only add candidates.
 */
#include "imap/index/trigrams.h"

#include "base/mem.h"
#include "base/text/unicode.h"
#include "mail/header.h"

/* The searches, in the order in which they run. */
enum source {
	SOURCE_TEXT, /* includes all that BODY sees */
	SOURCE_SUBJECT,
	SOURCE_FROM,
	SOURCE_TO,
	SOURCE_CC,
	SOURCE_BCC,
	SOURCE_FIELDS, /* each value, as HEADER decodes it */
	SOURCE_FUZZY,  /* FUZZY TEXT, which includes all other fuzzy keys */
};

struct trigrams {
	struct mail_needle *tap;
	struct mail_needle *fuzzy_tap;
	bool is_ascii; /* all text so far */
	struct mail_text text;
	const struct mime_part *root;
	enum source source;
	struct buf header;
	struct slice fields; /* the rest of the header */
	uint32_t window;     /* the last three bytes */
	size_t count;
	bool overflow;
	uint32_t list[TRIGRAMS_MESSAGE_MAX];
	uint8_t present[TRIGRAMS_POSSIBLE / 8];
};

static void collect(void *arg, struct slice folded)
{
	struct trigrams *trigrams = arg;
	uint32_t window = trigrams->window;
	size_t count = trigrams->count;

	trigrams->is_ascii = trigrams->is_ascii && ascii_only(folded);
	for (size_t i = 0; i < folded.len; i++) {
		uint8_t byte = folded.data[i];
		uint8_t bit;

		if (byte >= 'a' && byte <= 'z')
			byte -= 'a' - 'A';
		window = (window << 8 | byte) % TRIGRAMS_POSSIBLE;
		bit = (uint8_t)(1U << window % 8);
		if (trigrams->present[window / 8] & bit)
			continue;
		if (count == TRIGRAMS_MESSAGE_MAX) {
			trigrams->overflow = true;
			break;
		}
		trigrams->present[window / 8] |= bit;
		trigrams->list[count++] = window;
	}
	trigrams->window = window;
	trigrams->count = count;
}

struct trigrams *trigrams_new(void)
{
	struct trigrams *trigrams = mem_zalloc(1, sizeof(*trigrams));

	trigrams->tap = mail_needle_new_tap(collect, trigrams, false);
	trigrams->fuzzy_tap = mail_needle_new_tap(collect, trigrams, true);
	return trigrams;
}

void trigrams_free(struct trigrams **trigramsp)
{
	struct trigrams *trigrams = *trigramsp;

	*trigramsp = NULL;
	if (!trigrams)
		return;
	mail_text_fini(&trigrams->text);
	mail_needle_free(&trigrams->tap);
	mail_needle_free(&trigrams->fuzzy_tap);
	buf_fini(&trigrams->header);
	mem_free(trigrams);
}

void trigrams_begin(struct trigrams *trigrams, const struct mime_part *root,
		    struct slice documents)
{
	for (size_t i = 0; i < trigrams->count; i++)
		trigrams->present[trigrams->list[i] / 8] = 0;
	trigrams->count = 0;
	trigrams->overflow = false;
	trigrams->window = 0;
	trigrams->is_ascii = true;
	trigrams->root = root;
	trigrams->text.documents = documents;
	trigrams->source = SOURCE_TEXT;
	trigrams->fields = SLICE_NONE;
	mail_text_begin_all(&trigrams->text, root, trigrams->tap);
}

/* Whether the searches so far have seen all words that a fuzzy one can see. */
static bool is_plain(const struct trigrams *trigrams)
{
	const struct mime_part *root = trigrams->root;
	enum mail_visible_form form = mail_visible_form_of(root);

	return trigrams->is_ascii && trigrams->text.documents.len == 0 &&
	       root->kind == MIME_LEAF &&
	       (form == MAIL_VISIBLE_AS_IS || form == MAIL_VISIBLE_FLOWED) &&
	       root->disposition_params.count == 0 &&
	       !mail_param_find(&root->params, SLICE_LIT("name")) &&
	       !mail_param_find(&root->params, SLICE_LIT("name*"));
}

static bool begin_fuzzy(struct trigrams *trigrams)
{
	if (trigrams->source == SOURCE_FUZZY || is_plain(trigrams))
		return false;
	trigrams->source = SOURCE_FUZZY;
	trigrams->fields = SLICE_NONE;
	mail_text_begin_all(&trigrams->text, trigrams->root,
			    trigrams->fuzzy_tap);
	return true;
}

/* False: all searches have run. */
static bool begin_next(struct trigrams *trigrams)
{
	const struct mail_envelope *envelope = trigrams->root->envelope;
	const struct mail_address *const lists[] = { envelope->from,
						     envelope->to, envelope->cc,
						     envelope->bcc };
	struct mail_text *text = &trigrams->text;
	struct mail_header_field field;

	if (trigrams->source < SOURCE_FIELDS)
		trigrams->source++;
	if (trigrams->source == SOURCE_SUBJECT)
		mail_text_begin_value(text, envelope->subject, trigrams->tap);
	else if (trigrams->source < SOURCE_FIELDS)
		mail_text_begin_addresses(text,
					  lists[trigrams->source - SOURCE_FROM],
					  trigrams->tap);
	else if (mail_header_next(&trigrams->fields, &field))
		mail_text_begin_value(text, field.value, trigrams->tap);
	else
		return begin_fuzzy(trigrams);
	return true;
}

enum err trigrams_step(struct trigrams *trigrams, mail_text_read *read,
		       void *arg, bool *done_r)
{
	const struct mail_text_cursor *at = &trigrams->text.at;
	bool reads_header =
		at->stage == MAIL_TEXT_HEADER && at->part == trigrams->root;
	enum mail_text_result result;
	enum err err = mail_text_step(&trigrams->text, read, arg, &result);

	*done_r = false;
	if (err)
		return err;
	if (reads_header) {
		buf_set(&trigrams->header, at->header);
		trigrams->fields = buf_slice(&trigrams->header);
	}
	*done_r = trigrams->overflow ||
		  (result != MAIL_TEXT_MORE && !begin_next(trigrams));
	return ERR_NONE;
}

struct trigram_list trigrams_result(const struct trigrams *trigrams)
{
	return (struct trigram_list){ trigrams->list, trigrams->count,
				      trigrams->overflow };
}

void trigram_word(uint32_t trigram, uint8_t *out)
{
	static const uint8_t digits[] = "0123456789abcdefghijklmnopqrstuv";

	/* A permutation. Similar words would collide in FTS5's hash table. */
	trigram = trigram * 0x3779b1U % TRIGRAMS_POSSIBLE;
	trigram ^= trigram >> 12;
	for (size_t i = TRIGRAM_WORD_LEN; i > 0; i--) {
		out[i - 1] = digits[trigram % 32];
		trigram /= 32;
	}
}
