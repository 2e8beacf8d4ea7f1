/*
 * Substrings under i;unicode-casemap (RFC 5051), in text that comes in pieces.
 *
 * A hit may lie across the borders of pieces. Letters of ASCII compare without
 * regard to case wherever they come from, so a ligature finds its letters too.
 */
#ifndef MAIL_MATCH_H
#define MAIL_MATCH_H

#include <stdbool.h>

#include "base/buf.h"
#include "base/slice.h"
#include "mail/fold.h"

/* Octets of a search key that count; imap/ refuses longer ones before. */
#define MAIL_NEEDLE_MAX 8192

/* Compiled, and constant then: any number of threads may use it. */
struct mail_needle;

/* From UTF-8; octets that are none stand for themselves. */
struct mail_needle *mail_needle_new(struct slice utf8);

/* The same for the fuzzy form of itself and of the text (fuzzy.h). */
struct mail_needle *mail_needle_new_fuzzy(struct slice utf8);
bool mail_needle_is_fuzzy(const struct mail_needle *needle);

void mail_needle_free(struct mail_needle **needlep);

/*
 * A needle that is never found. Instead, `tap` is shown all folded text in the
 * order in which it would be searched; ASCII letters are in either case.
 */
typedef void mail_needle_tap(void *arg, struct slice folded);
struct mail_needle *mail_needle_new_tap(mail_needle_tap *tap, void *arg,
					bool is_fuzzy);

/* The bytes that are searched for: folded, with ASCII in capitals. */
struct slice mail_needle_folded(const struct mail_needle *needle);

/* The most bytes that a needle made from `len` bytes of text takes. */
size_t mail_needle_size_max(size_t len);

/*
 * Octets of text outside ASCII that wait for their end, at most: characters
 * that combine must be folded together. Unicode knows no longer sequence in
 * real text (UAX #15 takes 30 characters for safe).
 */
#define MAIL_MATCH_WAIT_MAX 512

struct mail_matcher {
	const struct mail_needle *needle;
	bool hit;
	struct mail_fold fold;
	struct buf tail; /* folded; a hit may have begun in it */
	struct buf wait; /* outside ASCII, not folded: more may belong to it */
	struct buf folded; /* scratch */
	struct buf upper;  /* scratch */
	struct buf fuzzy;  /* scratch */
	bool after_space;  /* of the fuzzy form */
};

/* A matcher is zeroed once; init begins a text and keeps its memory. */
void mail_matcher_init(struct mail_matcher *matcher,
		       const struct mail_needle *needle);
void mail_matcher_fini(struct mail_matcher *matcher);

/* True: the needle was found, now or before; the rest need not be fed. */
bool mail_matcher_feed(struct mail_matcher *matcher, struct slice utf8);

/* End of the text; true likewise. */
bool mail_matcher_finish(struct mail_matcher *matcher);

#endif
