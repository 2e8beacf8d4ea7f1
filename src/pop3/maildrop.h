/*
 * The messages of a POP3 session, and their UIDLs.
 */
#ifndef POP3_MAILDROP_H
#define POP3_MAILDROP_H

#include "base/digest.h"
#include "base/tree.h"
#include "pop3/uidl.h"

/* Each takes 56 bytes of the user's memory while a session lasts. */
#define POP3_MESSAGES_MAX 1000000

#define POP3_UIDL_HASH_BYTES 10

struct pop3_message {
	struct sha256 body;
	int64_t date_s; /* INTERNALDATE */
	uint32_t uid;
	uint32_t size;
	uint32_t twins; /* earlier messages with the same body and date */
	bool is_twin;   /* there is or was another with that body and date */
	bool deleted;   /* by DELE */
	bool retrieved; /* by RETR */
};

/* Zeroed: empty. */
struct pop3_maildrop {
	struct pop3_message *messages; /* in the order of their UIDs */
	size_t count;
	size_t room;
	uint32_t uidvalidity;
	struct uidl_map carried;
	struct pop3_message *saved; /* twins.h; `deleted`: not in `messages` */
	size_t saved_count;

	/* private: finds twins until pop3_maildrop_end */
	struct pop3_original *originals;
	struct tree by_content;
};

/* Makes room for `count` messages, once. ERR_LIMIT: POP3_MESSAGES_MAX. */
must_use enum err pop3_maildrop_reserve(struct pop3_maildrop *maildrop,
					uint64_t count);

/* Appends a copy, if there is room. `uidvalidity` and `carried` must be set. */
void pop3_maildrop_add(struct pop3_maildrop *maildrop,
		       const struct pop3_message *message);

/* After the last pop3_maildrop_add. */
void pop3_maildrop_end(struct pop3_maildrop *maildrop);

/*
 * Appends the UIDL that the former server gave the message. Without one it is
 * made of the body's hash and the date, which no move or restore changes.
 * Twins are numbered, because getmail fetches nothing if a UIDL repeats.
 */
void pop3_maildrop_uidl(const struct pop3_maildrop *maildrop,
			const struct pop3_message *message, struct buf *out);

/* The bytes that it occupies. */
size_t pop3_maildrop_memory(const struct pop3_maildrop *maildrop);

/* Frees its memory and leaves it empty. */
void pop3_maildrop_fini(struct pop3_maildrop *maildrop);

#endif
