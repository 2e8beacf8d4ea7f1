/*
 * Deliveries over LMTP: op_deliver.c.
 */
#ifndef SERVER_OP_DELIVER_H
#define SERVER_OP_DELIVER_H

#include "cluster/directory/directory.h"
#include "cluster/mailgroup/mailgroup_command.h"
#include "node/settings/settings.h"
#include "server/protocols/lmtp/lmtp_link.h"

/* The port's functions (lmtp/session.h). */
void deliver_ask(struct lmtp_port *port, struct lmtp_ask *ask);
must_use enum err deliver_upload_begin(struct lmtp_port *port,
				       struct lmtp_upload **upload_r);
bool deliver_upload_add(struct lmtp_port *port, struct lmtp_upload *upload,
			struct slice octets, bool trace);
void deliver_upload_abort(struct lmtp_port *port, struct lmtp_upload *upload);
struct slice deliver_date(struct lmtp_port *port, struct arena *arena);

/* The link goes: what was not proposed is thrown away. */
void deliver_abandon(struct lmtp_link *link);

/* A recipient that may receive: lmtp_ask_recipient.target. */
struct deliver_target {
	struct slice user; /* normalised; empty for a shared folder */
	uint64_t user_id;
	struct mailgroup_target to;
	uint32_t group;    /* 0: on a foreign backend (forward.h) */
	bool has_scripts;  /* Sieve applies */
	bool is_member;    /* of an alias */
	uint64_t member;   /* the user id for receipts; 0: it gets none */
	uint64_t envelope; /* of struct receipt_key */
	struct slice return_path; /* MAIL FROM as it was written */
	struct slice forward_to;  /* as in struct filing; mostly empty */
	uint32_t bucket; /* not 0: which part of a list `forward_to` is */
};

/* The ask RECIPIENT, on its own (op_recipient.c). */
void deliver_recipient(struct lmtp_link *link, struct lmtp_ask *ask);

#endif
