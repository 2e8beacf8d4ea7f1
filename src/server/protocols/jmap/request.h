/*
 * A JMAP request from its head to its response, and the port of its job
 * (jmap/port.h). For this folder only.
 */
#ifndef SERVER_JMAP_REQUEST_H
#define SERVER_JMAP_REQUEST_H

#include "http/exchange.h"
#include "jmap/job.h"
#include "node/jobs/save.h"
#include "server/core/conn/dialog.h"
#include "server/protocols/dav/address_owners.h"
#include "server/protocols/http/http_link.h"
#include "server/mail/emails/sync.h"
#include "server/accounts/login/ldap_addresses.h"
#include "server/mail/mailbox/mail_access.h"
#include "server/mail/query/query_bodies.h"
#include "server/mail/query/query_usage.h"

/* What lasts as long as the connection. */
struct jmap_link {
	struct http_host *host;
	struct http_gate *gate;
	struct dialog *dialog;
	struct http_exchange *exchange;
	struct jmap_request *request; /* NULL: none is under way */
	struct mail_access access;
	struct mail_handle handle;
	struct { /* as of this log index of the directory */
		uint64_t index;
		uint64_t user;
		struct arena arena;
		struct buf list; /* struct jmap_account */
	} accounts;
};

/* The `port` of a struct jmap_open. */
struct opened {
	struct emails_header header;
	uint64_t anchor;
	struct mailgroup_target quota;
	struct permit permit; /* as in struct emails_folders */
};

struct jmap_request {
	struct jmap_link *link;
	struct flow flow;
	const struct http_request *http; /* until the response is complete */
	struct arena arena;
	struct slice path;
	struct jmap_route route;
	struct http_login login;
	struct buf body;
	uint64_t began_us;
	struct memory_read turn;
	bool has_turn;
	struct task task;

	struct jmap_context context;
	uint64_t credential; /* of the login, as in struct client */
	bool has_actor;      /* another user has logged in for this one */
	bool by_oauth;
	uint32_t key_version;
	struct jmap_job *job;
	size_t memory;  /* of the job, after its last step */
	size_t counted; /* its calls that the meters have */
	bool has_written;
	bool is_streaming;
	bool is_ending;  /* the node stops: streams end, and others finish */
	bool is_cut_off; /* nothing more may be done or said */
	bool is_asleep;  /* in SEND or WAIT, until jmap_request_wake */

	/* Of the job's current request. */
	struct jmap_ask *ask;
	unsigned tries;
	struct permit permit; /* for its folder, or the user's account */
	struct arena scratch;
	struct buf bytes;
	struct jmap_ask_read read;
	struct query query;
	struct emails_sync sync;
	struct bodies_read bodies;
	struct usage_sum usage;
	struct ldap_addresses claimed;
	struct address_owners owners;
	uint32_t group;
	struct uidset uids;
	struct slice rest;
	union {
		struct imap_ask head;
		struct imap_ask_search search;
		struct imap_ask_create create;
		struct imap_ask_rename rename;
		struct imap_ask_delete remove;
		struct imap_ask_subscribe subscribe;
	} imap;

	/* The bodies that were staged, and the last of them. */
	struct save *save;
	struct save_body *staged;
	bool awaits_room; /* an upload's client must wait */

	struct jmap_watch *watch; /* ask_stream.c */
};

static inline struct client *client_of(const struct jmap_request *request)
{
	return &request->link->dialog->head.client;
}

static inline struct opened *opened_of(const struct jmap_open *open)
{
	return open->port;
}

static inline struct emails_key key_of(const struct jmap_request *request,
				       const struct jmap_open *open)
{
	return (struct emails_key){ open ? open->account.root : 0,
				    request->context.user_id };
}

/* Runs the job to its end (run.c). An error means that it has no response. */
extern const struct flow_table jmap_run;

/*
 * How each request of the port is carried out: by a table of steps, or on the
 * job's worker in a transaction of the directory.
 */
extern const struct flow_table jmap_port_open, jmap_port_read, jmap_port_search,
	jmap_port_bodies, jmap_port_quota, jmap_port_addresses, jmap_port_stage,
	jmap_port_edit, jmap_port_upload, jmap_port_submit, jmap_port_forget,
	jmap_port_folder, jmap_port_annotate, jmap_port_send, jmap_port_wait,
	jmap_port_excerpts, jmap_port_sender;

flow_reader jmap_port_accounts, jmap_port_notes, jmap_port_vacation;
flow_reader jmap_port_push;

/* ---- for those steps ---- */

/* Syncs the account's index. Step `next` calls jmap_take_sync first. */
must_use struct flow_next
jmap_await_sync(struct flow *flow, struct jmap_open *open, unsigned next);
void jmap_take_sync(struct jmap_request *request, struct jmap_open *open);

/* The index has this header after a command of the request. */
void jmap_take_header(struct jmap_open *open,
		      const struct emails_header *header);

/* Runs `request->imap`, whose own members are set. */
must_use struct flow_next
jmap_await_imap(struct flow *flow, enum imap_ask_kind kind, unsigned next);

/* flow_propose, which fails as permit_needs does. */
must_use struct flow_next
jmap_propose(struct flow *flow, const struct permit *permit, enum action action,
	     uint32_t group, uint16_t kind, enum err encoded, unsigned next);

/* Sets `request->permit` to that for the user's account. */
flow_reader jmap_permit_account;

/* Begins a body in `request->save`, which is made if there is none. */
void jmap_begin_body(struct jmap_request *request, uint32_t group,
		     uint64_t size);

/* The ANNOTATE for the current request, in the flow's command (ask_user.c). */
must_use enum err jmap_encode_annotation(struct flow *flow, uint64_t mailbox,
					 struct slice name, struct slice value);

/* Adds CORS and starts the response, or sends all of it (jmap_link.c). */
void jmap_request_respond(struct jmap_request *request,
			  const struct http_response *response, bool streams);

/* Ends the sleep in a later turn. Nothing happens if it is not asleep. */
void jmap_request_wake(struct jmap_request *request);
void jmap_watch_free(struct jmap_request *request);

/* For the mail_hooks of the link. */
void jmap_imap_answered(struct mail_handle *handle, struct imap_ask *ask);

extern const struct jmap_shelf jmap_port_shelf; /* shelf.c */

#endif
