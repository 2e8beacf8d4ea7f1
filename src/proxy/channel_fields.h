/*
 * What asks and answers of a channel have in common: kinds, sets and views.
 */
#ifndef PROXY_CHANNEL_FIELDS_H
#define PROXY_CHANNEL_FIELDS_H

#include "base/codec/codec.h"
#include "imap/request/ask.h"

/* On the wire; numbers are never used again. */
enum channel_kind {
	CHANNEL_OPEN = 1,
	CHANNEL_SYNC = 2,
	CHANNEL_STATUS = 3,
	CHANNEL_ROWS = 4,
	CHANNEL_READ = 5,
	CHANNEL_STRUCTURE = 6,
	CHANNEL_SEARCH = 7,
	CHANNEL_CHANGES = 8,
	CHANNEL_QUOTA = 9,
	CHANNEL_SORT = 10,
	CHANNEL_SEARCH_IN = 11,
	CHANNEL_STATUSES = 12,
};

/* Octets of a keyword's name and of MAILBOXID's text; both are far shorter. */
#define CHANNEL_TEXT_MAX 1024

/* Only asks that read a copy (proxy/routes.h). */
enum channel_kind channel_kind_of(enum imap_ask_kind kind);

/* False: there is no such number. */
must_use bool channel_kind_find(uint8_t number, enum imap_ask_kind *kind_r);

/* The field in which the answer returns a view, or NULL if it has none. */
struct imap_view **channel_answer_view(struct imap_ask *ask);

/* Whether the serving end reports changes to the mailbox after this request. */
bool channel_ask_watches(enum imap_ask_kind kind);

/* A decoded set is not in the arena: the caller frees it, after an error too.
 */
void channel_owned_uids(struct codec *codec, struct uidset *uids);

/* Decoding makes a view of `mailbox`, after an error too. */
void channel_view(struct codec *codec, struct imap_view **view,
		  uint64_t mailbox);

/* Frees the view or the set that an answer owns. */
void channel_answer_fini(struct imap_ask *ask);

#endif
