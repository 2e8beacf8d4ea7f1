/*
 * The pure core of a migration: it copies one tree, a user's or a shared one,
 * from an IMAP server into staged mailboxes (docs/design/migration.md).
 *
 * A pass lists the folders and brings each up to date. The driver runs passes
 * until one finds little or nothing. The core sends no command that changes the
 * old server.
 *
 * In: bytes from the server, results of the port. Out: bytes, port calls.
 */
#ifndef SERVER_MIGRATE_PULL_H
#define SERVER_MIGRATE_PULL_H

#include "cluster/directory/migration/migration.h"
#include "cluster/directory/mailboxes/namespace.h"
#include "node/jobs/adopt_writer.h"
#include "server/migration/migrate/compare/finding.h"

/* Messages in one tree. Each takes 40 bytes of memory, twice while listed. */
#define PULL_MESSAGES_MAX 5000000

/* Bytes of one response without its message: a SEARCH result can be long. */
#define PULL_RESPONSE_MAX ((size_t)64 * 1024 * 1024)

struct pull;
struct message_list;

/* The slices must outlive the core. */
struct pull_config {
	struct slice top;  /* `user.john`, `news` */
	struct slice user; /* as whom it is logged in; empty: the proxy user */
	struct slice exclude; /* patterns of LIST in UTF-8, each ended by LF */
	bool cyrus;           /* a backend of a Cyrus murder */
	bool all_domains;  /* it lists other domains' folders as NAME@DOMAIN */
	bool dry_run;      /* only the port's `pass_done` and `known_acl` run */
	bool accept_loss;  /* unreadable folders are left out */
	bool only_surveys; /* a pass ends when pull_leaves_out is known */
	bool copies_metadata;
	uint64_t message_max;
	struct namespace_view view; /* of clients here, to report new names */
	bool shared_seen; /* a common \Seen in all folders that others read */

	/* Not NULL: a pass only reports the mail that is newer than `marks`. */
	struct finding_set *late;
	struct slice marks;
	bool fetches_late;  /* see pull_late.h */
	bool checks_inbox;  /* likewise */
	bool reads_guids;   /* likewise */
	struct slice login; /* the user's name there, if it differs */

	/* Gives a name of another tree its stored spelling. May be NULL. */
	void (*respell)(void *arg, struct buf *name);
	void *respell_arg;
};

/* Nothing may call the core from inside these. */
struct pull_port {
	/* Each is answered by pull_stored. The driver completes `target`. */
	void (*stage)(struct pull_port *port,
		      const struct directory_staged *staged);
	void (*sync)(struct pull_port *port, struct mailgroup_adopt_sync *sync);
	/* It waits until the messages so far are committed. */
	void (*mark)(struct pull_port *port, struct mailgroup_adopt_mark *mark);

	/* One message, as in adopt_writer.h. `message` NULL: drop it. */
	void (*message_begin)(struct pull_port *port, uint64_t mailbox);
	void (*message_add)(struct pull_port *port, struct slice bytes);
	void (*message_end)(struct pull_port *port,
			    const struct adopt_message *message);
	bool (*has_room)(struct pull_port *port);

	/*
	 * Makes `entries`, a list of annotation.h, the METADATA of a staged
	 * mailbox, or the user's private entries of the server. ERR_BUSY: call
	 * it again after pull_stored. After other errors they are incomplete.
	 */
	enum err (*annotate)(struct pull_port *port, uint64_t mailbox,
			     struct slice name, struct slice entries);

	/* Appends the ACL that MUPDATE has for a mailbox; false: none. */
	bool (*known_acl)(struct pull_port *port, struct slice name,
			  struct buf *acl);

	/* The pass has ended. With `error` the migration cannot go on. */
	void (*pass_done)(struct pull_port *port, const char *error);
};

/* Copies `config`; `port` must outlive the core. */
struct pull *pull_new(const struct pull_config *config, struct pull_port *port);

/* At any time; *pullp becomes NULL, or may be. */
void pull_free(struct pull **pullp);

/* A name that an earlier run has staged; before the first pass. */
void pull_add_staged(struct pull *pull, const struct directory_staged *staged);

/* ---- the connection ---- */

/* A connection is logged in. */
void pull_connected(struct pull *pull, struct slice capabilities);

/*
 * The connection is gone, and so is the pass, without `pass_done`. A port call
 * under way must not be answered.
 */
void pull_disconnected(struct pull *pull);

/* Before pull_disconnected: appends the folder and the server's last words. */
void pull_explain_loss(const struct pull *pull, struct buf *out);

/* Takes a prefix of `in`. It stops when the port has no room. */
size_t pull_feed(struct pull *pull, struct slice in);

/* The driver sends and clears it after each call. */
struct buf *pull_output(struct pull *pull);

/* Whether a command is unanswered, so that silence means trouble. */
bool pull_awaits_server(const struct pull *pull);

/* ---- passes ---- */

/* After pull_connected or the last pass. It ends with `pass_done`. */
void pull_begin_pass(struct pull *pull);

/*
 * Copies the \Seen flags of another user who reads folders of the tree, on a
 * connection of that user. `reader` must outlive the pass.
 */
void pull_begin_seen_pass(struct pull *pull, struct slice reader,
			  uint64_t reader_id);

/* A port call has succeeded: `mailbox` after stage, otherwise `mail`. */
void pull_stored(struct pull *pull, uint64_t mailbox,
		 const struct mailgroup_adopt_result *mail);

/*
 * The error of `pass_done` is a temporary refusal, such as NO [UNAVAILABLE]. A
 * pass on another connection may follow.
 */
bool pull_was_put_off(const struct pull *pull);

/*
 * After pull_disconnected: the staged mailbox has another body under a UID, so
 * the next pass copies it again. False: that has happened too often.
 */
bool pull_copy_differs(struct pull *pull, uint64_t mailbox);

struct pull_counts {
	/* Of the current or last pass. */
	uint64_t changes; /* 0: the copy equals the source */
	uint64_t retries; /* failures that the next pass tries again */
	uint64_t listed;  /* messages that the old server has */
	uint64_t checked; /* of those, the ones that are done */

	/* Since pull_new. */
	uint64_t copied;
	uint64_t copied_bytes;
	uint64_t progress; /* grows whenever anything is achieved */
};

/* Valid as long as the core, and always current. */
const struct pull_counts *pull_counts(const struct pull *pull);

/* ---- results, between passes ---- */

struct pull_totals {
	uint64_t folders;
	uint64_t messages;
	uint64_t bytes;
	uint64_t losses; /* findings with PULL_LOSS */
};

/* `finding` may be NULL. */
struct pull_totals pull_report(const struct pull *pull, pull_finding *finding,
			       void *arg);

/* Whether the old server has listed a mailbox with this internal name. */
bool pull_has_folder(const struct pull *pull, struct slice name);

/* Whether it is left out on purpose: excluded, a view, or a second name. */
bool pull_leaves_out(const struct pull *pull, struct slice name);

/* The old server's list of the top folder, with its UIDVALIDITY; or NULL. */
const struct message_list *pull_top_messages(const struct pull *pull,
					     uint32_t *uidvalidity_r);

/*
 * The next staged mailbox whose shared \Seen must be turned on or off before
 * the switch; 0: none. `after` is empty at first, and keeps the position.
 */
uint64_t pull_next_shared_seen(struct pull *pull, struct buf *after);

/* In which folders of the old copy any change is found, not only new mail. */
enum pull_watch {
	PULL_WATCH_NONE,
	PULL_WATCH_INBOX,
	PULL_WATCH_ALL,
};

/* Replaces `marks` by those of all folders, for old_copy.h. */
void pull_make_marks(const struct pull *pull, enum pull_watch watch,
		     uint32_t script_checksum, struct buf *marks);

/* The `script_checksum` of these marks; 0: scripts are not watched. */
uint32_t pull_marked_scripts(struct slice marks);

/* After a pass with `late`: whether the INBOX was compared with a checksum. */
bool pull_watches_top(const struct pull *pull);

/* Whether the old server's capabilities are Dovecot's. */
bool pull_is_dovecot(const struct pull *pull);

/* Adds the error that `what` has happened in the old copy. */
void pull_report_change(struct finding_set *findings, struct slice folder,
			const char *what);

/* Calls `visit` with the name and ACL of each copied mailbox. */
typedef void pull_acl_visit(void *arg, struct slice name, struct slice acl);
void pull_each_acl(const struct pull *pull, pull_acl_visit *visit, void *arg);

#endif
