/*
 * What an IMAP server sends (RFC 9051 section 7), read incrementally. No I/O.
 *
 * Three levels, each built on the one before:
 *
 *   imap_framer     finds the ends of responses and literals. It copies and
 *                   allocates nothing, so it suits a relay.
 *   imap_reader     collects one response at a time. The literals of FETCH
 *                   responses are streamed and never held whole.
 *   imap_response_* parse the data of one collected response.
 */
#ifndef IMAP_RESPONSE_H
#define IMAP_RESPONSE_H

#include <stdbool.h>
#include <stdint.h>

#include "base/arena.h"
#include "base/buf.h"
#include "base/text/literal.h"
#include "base/slice.h"
#include "base/uidset.h"
#include "imap/command.h"
#include "imap/writer.h"

/* Bytes that the framer keeps from the start of each response. */
#define IMAP_FRAMER_HEAD_MAX 96

/* Flags, ACL entries or namespaces in one response. */
#define IMAP_RESPONSE_ITEMS_MAX 65536

enum imap_response_kind {
	IMAP_RESPONSE_TAGGED,
	IMAP_RESPONSE_UNTAGGED,
	IMAP_RESPONSE_CONTINUE,
};

/* One response, split into its first words. The slices point into its text. */
struct imap_response {
	enum imap_response_kind kind;
	struct slice raw; /* all of it, without the last CRLF */
	struct slice tag;
	bool numbered; /* "* 12 EXISTS" */
	uint32_t number;
	struct slice name; /* "OK", "LIST", "EXISTS"; empty for a "+" */
	struct slice args; /* everything after the name, or after the "+" */

	/* OK, NO, BAD, BYE and PREAUTH: */
	bool has_status;
	enum imap_status_word status;
	struct slice code;      /* "UIDNEXT" of "[UIDNEXT 5]"; empty: none */
	struct slice code_args; /* "5" */
	struct slice text;      /* for people */
};

/*
 * Splits `text`, which may also be only the start of a response. False: it is
 * empty, has no name, or is tagged without OK, NO or BAD.
 */
bool imap_response_split(struct slice text, struct imap_response *response_r);

/* Compare without regard to case. */
bool imap_response_is(const struct imap_response *response, const char *name);
bool imap_response_has_code(const struct imap_response *response,
			    const char *code);

/* ---- boundaries only ---- */

enum imap_frame {
	IMAP_FRAME_TEXT,     /* part of a line; the input is used up */
	IMAP_FRAME_ANNOUNCE, /* the end of a line that announces a literal */
	IMAP_FRAME_LITERAL,  /* bytes of a literal */
	IMAP_FRAME_END,      /* the end of a response, with its line end */
};

/* Zeroed: expects a response. Owns no memory. */
struct imap_framer {
	uint64_t literal_left; /* bytes of the current literal still to come */
	bool inside;           /* a response has begun and not ended */
	bool continued;        /* its first line has ended */
	uint8_t head_len;
	uint8_t head[IMAP_FRAMER_HEAD_MAX];
	struct literal_tail tail;
};

/*
 * Cuts the next piece from the front of `*in`, which must not be empty. The
 * pieces add up to the input exactly. A "{5}" at the end of the text of a
 * status response or a "+" is text, not a literal.
 */
enum imap_frame imap_framer_next(struct imap_framer *framer, struct slice *in,
				 struct slice *piece_r);

/* Between two responses: the only place where a proxy may add its own. */
static inline bool imap_framer_at_boundary(const struct imap_framer *framer)
{
	return !framer->inside;
}

/*
 * The start of the first line of the current response, or of the one that has
 * just ended, without the line end. Pass it to imap_response_split.
 */
struct slice imap_framer_head(const struct imap_framer *framer);

/* ---- whole responses ---- */

enum imap_read {
	IMAP_READ_MORE,     /* the input is used up */
	IMAP_READ_RESPONSE, /* `response` is complete */

	/*
	 * A literal of `literal_size` bytes begins in a FETCH response, and
	 * `response` has the text before it. In the complete response, the
	 * literal is replaced by "{}".
	 */
	IMAP_READ_LITERAL,
	IMAP_READ_DATA, /* `data` is the next part of that literal */

	/* There is no way on after these: close the connection. */
	IMAP_READ_TOO_LONG,
	IMAP_READ_MALFORMED,
};

/* Zeroed: expects a response. */
struct imap_reader {
	/* Results; valid until the next call. */
	struct imap_response response;
	uint64_t literal_size;
	struct slice data; /* points into the input */
	struct arena
		arena; /* for the parsers below; cleared for each response */

	struct imap_framer framer;
	struct buf text;
	bool streaming;
};

void imap_reader_fini(struct imap_reader *reader);

/*
 * Takes bytes from the front of `*in` up to the next event. `max` limits the
 * bytes held for one response; streamed literals do not count.
 */
enum imap_read imap_reader_next(struct imap_reader *reader, struct slice *in,
				size_t max);

/* ---- the data of a response ---- */

/*
 * Each parser returns false if the response is malformed, and skips extensions
 * that it does not know. Results point into the response or into `arena`.
 * `utf8`: UTF8=ACCEPT or IMAP4rev2 is enabled, so names are not modified UTF-7.
 */

/* Whether `word` is among space-separated `words`, such as capabilities. */
bool imap_words_have(struct slice words, const char *word);

/* The capabilities of a CAPABILITY response or code; false: it has none. */
bool imap_response_capabilities(const struct imap_response *response,
				struct slice *words_r);

/* The number of a code such as "[UIDNEXT 5]"; false: not that code. */
bool imap_response_code_number(const struct imap_response *response,
			       const char *code, uint64_t max,
			       uint64_t *number_r);

/* LIST and LSUB. */
struct imap_listed {
	struct imap_mailbox mailbox;
	char separator;          /* 0: NIL */
	uint32_t attrs;          /* enum imap_list_attr */
	uint32_t special_use;    /* enum imap_special_use */
	struct slice attr_words; /* as sent, without the parentheses */
};

bool imap_response_list(const struct imap_response *response,
			struct arena *arena, bool utf8,
			struct imap_listed *listed_r);

/* STATUS. `values_r->items` says which values were sent. */
bool imap_response_status(const struct imap_response *response,
			  struct arena *arena, bool utf8,
			  struct imap_mailbox *mailbox_r,
			  struct imap_status_line *values_r);

enum imap_fetched_item {
	IMAP_FETCHED_UID = 1 << 0,
	IMAP_FETCHED_FLAGS = 1 << 1,
	IMAP_FETCHED_DATE = 1 << 2,
	IMAP_FETCHED_SIZE = 1 << 3,
	IMAP_FETCHED_MODSEQ = 1 << 4,
	IMAP_FETCHED_BODY = 1 << 5, /* BODY[] or RFC822 */
};

enum imap_fetched_body {
	IMAP_BODY_NIL,
	IMAP_BODY_QUOTED,   /* the bytes are in `quoted` */
	IMAP_BODY_STREAMED, /* a literal */
};

struct imap_fetched {
	uint32_t items; /* enum imap_fetched_item: those that were sent */
	uint32_t uid;
	/* Unknown system flags are among the keywords, with their backslash. */
	struct imap_flag_list flags;
	int64_t date_unix_s;
	int32_t date_zone_min;
	uint64_t size;
	uint64_t modseq;
	enum imap_fetched_body body;
	struct slice quoted;
	struct slice guid; /* Dovecot's X-GUID; empty: none */
};

/*
 * FETCH. At IMAP_READ_LITERAL it gives the items so far, and `body` says
 * whether the literal is the message. Servers send items in any order. An
 * INTERNALDATE that is no date is left out of `items`.
 */
bool imap_response_fetch(const struct imap_response *response,
			 struct arena *arena, struct imap_fetched *fetched_r);

struct imap_granted {
	struct slice identifier;
	struct slice rights; /* letters as sent; servers have their own */
};

struct imap_acl_data {
	struct imap_mailbox mailbox;
	const struct imap_granted *entries;
	size_t count;
};

bool imap_response_acl(const struct imap_response *response,
		       struct arena *arena, bool utf8,
		       struct imap_acl_data *acl_r);

/* VANISHED. Replaces the content of `uids`. */
bool imap_response_vanished(const struct imap_response *response,
			    bool *earlier_r, struct uidset *uids);

/* SEARCH, or the ALL of ESEARCH. Replaces the content of `numbers`. */
bool imap_response_search(const struct imap_response *response,
			  struct arena *arena, struct uidset *numbers);

enum imap_space_kind {
	IMAP_SPACE_PERSONAL,
	IMAP_SPACE_OTHERS,
	IMAP_SPACE_SHARED,
};

struct imap_space {
	enum imap_space_kind kind;
	struct imap_mailbox prefix;
	char separator; /* 0: NIL */
};

/* NAMESPACE (RFC 2342), in the order of the response. */
bool imap_response_namespace(const struct imap_response *response,
			     struct arena *arena, bool utf8,
			     const struct imap_space **spaces_r,
			     size_t *count_r);

#endif
