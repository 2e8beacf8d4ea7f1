/*
 * The program of a SEARCH command (RFC 9051 section 6.4.4, RFC 3501, 5032,
 * 5182, 7162, 8474) and its evaluation, message by message.
 *
 * The parser makes the program; the session binds it to its view and saved
 * result; workers then match rows, each with a run of its own. A bound program
 * is only read and may be shared between threads.
 *
 * Matching is in three grades of cost: what the row holds, what the cached
 * structure holds (sent date, addresses and subject of the envelope), and what
 * must be read from the body. A dearer key is looked at only if the cheaper
 * ones have not decided.
 */
#ifndef IMAP_SEARCH_H
#define IMAP_SEARCH_H

#include <stdbool.h>
#include <stdint.h>

#include "base/arena.h"
#include "base/buf.h"
#include "base/err.h"
#include "base/slice.h"
#include "base/uidset.h"
#include "imap/request/ask.h"

/* Keys of one program; a line of 64 KiB cannot hold many more. */
#define IMAP_SEARCH_KEYS_MAX 4096

/*
 * Ranges in all sets of a bound program: 8 MiB. A command cannot spell out so
 * many; only repeating a large "$" gets there.
 */
#define IMAP_SEARCH_RANGES_MAX (1024 * 1024)

struct imap_search;

/*
 * Makes a program in `arena`; it borrows from `text`. ERR_SYNTAX, ERR_CHARSET.
 */
must_use enum err imap_search_parse(const struct imap_search_text *text,
				    struct arena *arena,
				    struct imap_search **search_r);

/* What the symbols of a program mean at the moment of the command. */
struct imap_search_bind {
	const struct uidset *view;  /* UIDs in the order of the session */
	const struct uidset *saved; /* "$"; NULL or empty: nothing */
	int64_t now_s; /* seconds since 1970 UTC, for YOUNGER and OLDER */
	const struct uidset *recent; /* for RECENT, NEW and OLD; may be NULL */
};

/*
 * Gives the symbols their meaning; what it allocates lives in `arena`. Must be
 * done before the first match, and may be done again with another binding.
 * Numbers that name no message match nothing. A bound set is exact only for
 * UIDs of the view. ERR_LIMIT: above IMAP_SEARCH_RANGES_MAX.
 */
must_use enum err imap_search_bind(struct imap_search *search,
				   struct arena *arena,
				   const struct imap_search_bind *bind);

/*
 * Binds the time, \Recent and the UID keys again. Sequence numbers and "$" keep
 * their meaning (RFC 5267 section 4.3). What an earlier call has put into
 * `arena` may have been freed.
 */
void imap_search_advance(struct imap_search *search, struct arena *arena,
			 const struct imap_search_bind *bind);

/* Whether it has YOUNGER or OLDER; a UID key with "*". */
bool imap_search_has_age(const struct imap_search *search);
bool imap_search_has_last_uid(const struct imap_search *search);

bool imap_search_has_fuzzy(const struct imap_search *search);

/* Gives the name of each KEYWORD and UNKEYWORD key. */
void imap_search_each_keyword(const struct imap_search *search,
			      void (*visit)(void *arg, struct slice name),
			      void *arg);

/* The program is just ALL. */
bool imap_search_is_all(const struct imap_search *search);

/* What rows must carry: enum imap_rows_want. */
uint32_t imap_search_wants(const struct imap_search *search);

/* Some message may have to be read. */
bool imap_search_reads_bodies(const struct imap_search *search);

/* MODSEQ is among the keys: the answer carries the highest one (RFC 7162). */
bool imap_search_has_modseq(const struct imap_search *search);

/* Removes the candidates that its keys of UIDs rule out. After bind. */
void imap_search_narrow(const struct imap_search *search,
			struct uidset *candidates);

/* Where the octets of messages come from; filled by the caller of match. */
struct imap_search_reader {
	/*
	 * Appends octets [offset, offset + len) of the row's message, all of
	 * them (the structure says that they are there). ERR_MISSING_BODY,
	 * ERR_CORRUPT, ERR_IO end the match with that error.
	 */
	must_use enum err (*read)(struct imap_search_reader *reader,
				  const struct imap_row *row, uint64_t offset,
				  size_t len, struct buf *out);
	/*
	 * The structure of a row that has none cached; borrowed until the next
	 * call.
	 */
	must_use enum err (*structure)(struct imap_search_reader *reader,
				       const struct imap_row *row,
				       struct slice *structure_r);
};

/* Scratch memory of one worker; kept from message to message. */
struct imap_search_run;

struct imap_search_run *imap_search_run_new(const struct imap_search *search,
					    struct imap_search_reader *reader);
void imap_search_run_free(struct imap_search_run **runp);

/* The most bytes that a run takes for the text keys of `search`. */
size_t imap_search_run_size_max(const struct imap_search *search);

/*
 * From now on bit n of a row is names[n]: to be said with each transaction
 * that rows are read from, as numbers may be given away between two. Before
 * that no row has a keyword. At most IMAP_KEYWORDS_MAX names; none is kept.
 */
void imap_search_run_keywords(struct imap_search_run *run,
			      const struct slice *names, size_t count);

/* The text of the next message's documents. It is borrowed. */
void imap_search_run_documents(struct imap_search_run *run, struct slice text);

/* False: that takes more than the row. It calls no reader. */
bool imap_search_match_row(struct imap_search_run *run,
			   const struct imap_row *row, bool *match_r);

/* Does the row's message match? Errors are the reader's. */
must_use enum err imap_search_match(struct imap_search_run *run,
				    const struct imap_row *row, bool *match_r);

/*
 * The same, but it tries at most `keys` text keys. ERR_BUSY: call it again,
 * also with another run. `verdicts` is empty at first, then a byte for each
 * text key.
 */
must_use enum err imap_search_match_some(struct imap_search_run *run,
					 const struct imap_row *row,
					 size_t keys, struct buf *verdicts,
					 bool *match_r);

#endif
