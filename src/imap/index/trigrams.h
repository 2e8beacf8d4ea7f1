/*
 * The trigrams of a message: each run of three bytes in the folded text that a
 * text key of SEARCH can be matched against.
 *
 * The text comes from the code that matches (mail/text.h). A message can
 * therefore match a key only if it has all trigrams of the key's string.
 */
#ifndef IMAP_INDEX_TRIGRAMS_H
#define IMAP_INDEX_TRIGRAMS_H

#include "mail/text.h"

/* Distinct trigrams of one message. One with more is always a candidate. */
#define TRIGRAMS_MESSAGE_MAX 131072

/* How many trigrams there are. The first byte is the most significant. */
#define TRIGRAMS_POSSIBLE (1U << 24)

/* The length of a trigram as a word of digits and lower-case letters. */
#define TRIGRAM_WORD_LEN 5

struct trigram_list {
	const uint32_t *at; /* distinct, in no order */
	size_t count;
	bool overflow; /* there are more than TRIGRAMS_MESSAGE_MAX */
};

/* Collects for one message after another. Takes about 3 MiB. */
struct trigrams;

struct trigrams *trigrams_new(void);
void trigrams_free(struct trigrams **trigramsp);

/* Abandons the previous message. Both are borrowed until the last step. */
void trigrams_begin(struct trigrams *trigrams, const struct mime_part *root,
		    struct slice documents);

/* One short step, as mail_text_step. Errors are those of `read`. */
must_use enum err trigrams_step(struct trigrams *trigrams, mail_text_read *read,
				void *arg, bool *done_r);

/* After the last step. Valid until the next message begins. */
struct trigram_list trigrams_result(const struct trigrams *trigrams);

/* Writes TRIGRAM_WORD_LEN bytes. */
void trigram_word(uint32_t trigram, uint8_t *out);

#endif
