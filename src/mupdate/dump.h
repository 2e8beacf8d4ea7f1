/*
 * Cyrus's list of mailboxes as a file: what `ctl_mboxlist -d` writes.
 *
 * It is an object of JSON since Cyrus 3.6, a mailbox a line; before, lines of
 *
 *   user.john<TAB>0 be1.example.org!default john<TAB>lrs<TAB>
 *
 * without the server on a backend. Up to Cyrus 2.2 and early 2.3 there is no
 * number, and a tab follows the partition. A reader takes all of them and holds
 * one mailbox at a time.
 */
#ifndef MUPDATE_DUMP_H
#define MUPDATE_DUMP_H

#include <stdbool.h>
#include <stdint.h>

#include "base/arena.h"
#include "base/buf.h"
#include "base/slice.h"
#include "mupdate/port.h"

/* Octets of one mailbox: an access list has up to 128 KiB. */
#define MUPDATE_DUMP_ENTRY_MAX (256 * 1024)

/* ---- reading ---- */

enum mupdate_dump_read {
	MUPDATE_DUMP_MORE,  /* all octets were taken */
	MUPDATE_DUMP_ENTRY, /* `record` is a mailbox */
	MUPDATE_DUMP_BAD,   /* see `error`; the next call goes on behind it */
};

enum mupdate_dump_state {
	MUPDATE_DUMP_START,  /* expects the first octet: '{' is JSON */
	MUPDATE_DUMP_LINE,   /* text: expects the rest of a line */
	MUPDATE_DUMP_NAME,   /* JSON: expects a name, or the end */
	MUPDATE_DUMP_MEMBER, /* expects the rest of a mailbox */
	MUPDATE_DUMP_CLOSED, /* expects nothing but white space */
	MUPDATE_DUMP_LOST,   /* it is no JSON: the rest is not looked at */
};

/* Zeroed: expects the beginning. */
struct mupdate_dump {
	/*
	 * Of ENTRY, until the next call. GONE: Cyrus knows the name, but there
	 * is no mailbox. The location of a backend's own has no server.
	 */
	struct mupdate_record record;
	const char *error; /* of BAD; static */
	uint64_t line;     /* of both, from 1: where it begins */

	/* the reader's own */
	enum mupdate_dump_state state;
	uint64_t lines; /* that have ended */
	struct buf text;
	struct arena arena;
	bool is_long; /* the text is cut off */
	bool in_string;
	bool escaped;
	unsigned depth; /* of braces and brackets */
};

/* Takes octets from the front of `*in` up to the end of a mailbox. */
enum mupdate_dump_read mupdate_dump_feed(struct mupdate_dump *dump,
					 struct slice *in);

/*
 * Behind the last octet. A last line without its end is an ENTRY, too: then
 * call it again. MORE: it was whole.
 */
enum mupdate_dump_read mupdate_dump_end(struct mupdate_dump *dump);

void mupdate_dump_fini(struct mupdate_dump *dump);

/* ---- writing ---- */

enum mupdate_dump_form {
	MUPDATE_DUMP_JSON, /* Cyrus 3.6 and later */
	MUPDATE_DUMP_TEXT, /* 2.4 to 3.4 */
};

struct mupdate_dump_writer {
	enum mupdate_dump_form form;
	bool any; /* mailboxes so far */
};

/* Appends the beginning, a mailbox, the end. */
void mupdate_dump_write_begin(struct mupdate_dump_writer *writer,
			      enum mupdate_dump_form form, struct buf *out);

/* `record` is not GONE. `id`: not another's; Cyrus takes none without. */
void mupdate_dump_write(struct mupdate_dump_writer *writer,
			const struct mupdate_record *record, uint64_t id,
			struct buf *out);
void mupdate_dump_write_end(struct mupdate_dump_writer *writer,
			    struct buf *out);

#endif
