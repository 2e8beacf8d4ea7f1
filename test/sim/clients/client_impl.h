/*
 * What a client is made of, for the files of clients.
 */
#ifndef TEST_SIM_CLIENT_IMPL_H
#define TEST_SIM_CLIENT_IMPL_H

#include "base/timer.h"
#include "client.h"
#include "talk.h"

#define CLIENT_TEXT_MAX 256
#define CLIENT_DELETED 0x80 /* \Deleted among the flags of a fact */

struct sim_client;

/* The tagged answer has come: OK or NO, and what stands behind it. */
typedef void client_answered(struct sim_client *client, bool ok,
			     const char *text);

struct sim_client {
	struct talk talk;
	struct io_loop *loop;
	struct crowd *crowd;   /* NULL: a visitor (visitor.c) */
	struct ledger *ledger; /* NULL: there is none yet */
	unsigned number;
	unsigned user;
	unsigned node;
	struct timer think;
	struct timer patience;

	/* IMAP */
	bool greeted;
	unsigned tag;
	client_answered *answered;
	bool is_stale;        /* the mailbox may be out of date, and says so */
	uint8_t selected;     /* box, or BOX_NONE */
	uint64_t selected_us; /* when it was asked for */
	uint64_t looked_us;   /* when it was asked what is there */
	unsigned exists;      /* messages, as the answer says */
	uint64_t modseq;      /* the answer's HIGHESTMODSEQ; 0: it has none */
	uint32_t validity;    /* and its UIDVALIDITY */
	uint32_t copied_uid;  /* of COPYUID or APPENDUID */
	struct reading *reading; /* takes what FETCH says; or NULL */
	struct {                 /* the message that FETCH speaks of */
		uint32_t uid;
		uint8_t flags;
		unsigned lines; /* of its body */
	} fetched;

	/* LMTP */
	unsigned step;

	/* an operation with a folder, if names_run is the one below */
	struct {
		enum ledger_names what;
		uint8_t box;
		uint8_t other;
	} names;

	/* the operation */
	void (*run)(struct sim_client *client); /* NULL: none */
	unsigned message;
	struct fact next;
	bool sent; /* it may have happened */
};

/* The text of a message; its body tells whether it is whole. */
void client_text(unsigned message, struct buf *out);

/* The name of a mailbox as its user, or the one before him, sees it. */
void client_box_name(const struct sim_client *client, uint8_t box,
		     char out[CLIENT_TEXT_MAX]);

/* The connection has broken: nobody knows what became of what was sent. */
void client_lost(struct sim_client *client);

/* The operation has ended; the next one follows after a while. */
void client_end(struct sim_client *client, enum outcome outcome);

/* There was nothing to do, or only to read. */
void client_idle(struct sim_client *client);

/* ---- client_names.c ---- */

/* Makes a folder, drops it, or gives it another name. */
void names_run(struct sim_client *client);

/* ---- client_excess.c ---- */

/* Asks for what is too long. */
void excess_run(struct sim_client *client);

/* ---- client_imap.c ---- */

/* A session on the client's node; `answered` when the login has an answer. */
void imap_begin(struct sim_client *client, client_answered *answered);

/* Says "TAG command" and waits for the tagged answer. */
void imap_say(struct sim_client *client, client_answered *answered,
	      const char *fmt, ...) printf_like(3, 4);

/* SELECT or NOOP was answered with OK: is that no older than what is known? */
void imap_selected(struct sim_client *client);

/* Reads the selected mailbox into `reading`, whole messages if `whole`. */
void imap_read(struct sim_client *client, struct reading *reading, bool whole,
	       client_answered *answered);

/* ---- client_lmtp.c ---- */

/* Delivers client->message to the INBOX of its user; ends the operation. */
void lmtp_deliver(struct sim_client *client);

#endif
