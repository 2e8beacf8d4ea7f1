/*
 * What an IMAP session needs from its driver.
 *
 * The session core does no I/O: it fills a request (imap/request/ask.h), hands
 * it to the port and goes on when imap_session_answer gives it back.
 * server/protocols/imap/ fills the port in production, test/unit/imap with a
 * mailbox store in memory.
 */
#ifndef IMAP_PORT_H
#define IMAP_PORT_H

#include "base/text/command_report.h"
#include "imap/request/ask.h"
#include "imap/writer.h"

struct imap_pass; /* imap/session/pass.h */
struct imap_id;
struct notify_reader; /* imap/notify/notify_port.h */

struct imap_port {
	/* Starts it; imap_session_answer(session, ask) gives it back. */
	void (*ask)(struct imap_port *port, struct imap_ask *ask);

	/*
	 * Returns the lowest UID of a mailbox that is still \Recent: `stored`,
	 * or more if a session has just taken some. Unless `takes_below` is 0,
	 * this session takes those below it, in its selected mailbox. May be
	 * NULL.
	 */
	uint32_t (*take_recent)(struct imap_port *port, uint64_t mailbox_id,
				uint32_t stored, uint32_t takes_below);

	/* The selected mailbox is left: stop watching it. */
	void (*close)(struct imap_port *port, uint64_t mailbox_id);

	/*
	 * Before the literal of an APPEND to `name` is taken: an early check
	 * of size and of a name that can be seen to be wrong from the local
	 * copy. ERR_NONE: *upload_r takes octets; else the literal is refused
	 * (ERR_TOO_BIG, ERR_FULL, ERR_BUSY), but for ERR_NOTFOUND and
	 * ERR_DENIED only when the copy has caught up (IMAP_ASK_RIGHTS). A
	 * `size` of 0 is not known yet.
	 */
	must_use enum err (*upload_begin)(struct imap_port *port,
					  struct slice name, uint64_t size,
					  struct imap_upload **upload_r);

	/*
	 * Takes all of `octets` (a copy). False: enough for now; ask
	 * IMAP_ASK_UPLOAD and give the next ones after its answer. In all they
	 * are up to twice the announced size: a bare LF becomes CRLF.
	 */
	bool (*upload_add)(struct imap_port *port, struct imap_upload *upload,
			   struct slice octets);

	/* Throws away an upload that no append will end. */
	void (*upload_abort)(struct imap_port *port,
			     struct imap_upload *upload);

	/*
	 * Before a FETCH loads a structure that is not in its row, and when it
	 * holds no large one any more. False: the user's other commands hold
	 * too many; try again after IMAP_STRUCTURE_RETRY_MS. Either may be
	 * called twice in a row. Both may be NULL.
	 */
	bool (*structure_enter)(struct imap_port *port);
	void (*structure_leave)(struct imap_port *port);

	/*
	 * The bytes that one READ of the selected mailbox should return to fill
	 * the link to its replica, or the queue of a cold disk. 0: the replica
	 * is local, and its mail in memory. May be NULL.
	 */
	size_t (*window)(struct imap_port *port);

	/*
	 * Reserves memory for a READ, beyond IMAP_READ_OCTETS_MAX and in place
	 * of the last reservation. Returns how much it got. Needed with
	 * `window`.
	 */
	size_t (*reserve_read)(struct imap_port *port, size_t bytes);

	/* Seconds since 1970 UTC: SEARCH YOUNGER and OLDER. */
	int64_t (*now_s)(struct imap_port *port);

	/*
	 * The session's pass, if `command` is NULL or names a mailbox that may
	 * be on another server; else NULL. It outlives the session. May be
	 * NULL.
	 */
	struct imap_pass *(*passes)(struct imap_port *port,
				    const struct imap_command *command);

	/*
	 * After login: whether another server that has mailboxes lacks the
	 * capability. May be NULL.
	 */
	bool (*withholds)(struct imap_port *port, const char *capability);

	/*
	 * After IMAP_ASK_NOTIFY has started a watch: appends the responses that
	 * are due (false: they end with an overflow), or ends the watch. Both
	 * may be NULL.
	 */
	bool (*notify_take)(struct imap_port *port,
			    const struct notify_reader *reader,
			    struct buf *out);
	void (*notify_stop)(struct imap_port *port);

	/* Octet stream: TLS handshake after the output so far was sent. */
	void (*starttls)(struct imap_port *port);

	/*
	 * Within a feed. The first takes the memory for compression, unless the
	 * user has too much. The second begins it, behind the output so far.
	 */
	bool (*reserve_compression)(struct imap_port *port);
	void (*compress)(struct imap_port *port);

	/*
	 * Within a feed: forgets the user, and ends compression behind the
	 * output so far. No mailbox is selected.
	 */
	void (*unauthenticate)(struct imap_port *port);

	/*
	 * For the log; both may be NULL. A command has ended: its refusal is
	 * the rest of its NO or BAD line. The session ends, and why.
	 */
	void (*finished)(struct imap_port *port,
			 const struct command_report *report);
	void (*bye)(struct imap_port *port, const char *why);

	/* Both or neither may be NULL. `line` shows a command as it begins. */
	bool (*is_traced)(struct imap_port *port);
	void (*trace)(struct imap_port *port, struct slice line);

	/*
	 * For metrics; both may be NULL. A whole command has been read. A
	 * command gets its tagged response; a refused APPEND was never whole.
	 */
	void (*began)(struct imap_port *port);
	void (*responded)(struct imap_port *port, enum imap_kind kind,
			  enum imap_status_word word);

	/*
	 * The session has taken input that it had not been offered at the last
	 * such call. Until the next call, it runs only commands that have
	 * arrived by now. May be NULL.
	 */
	void (*arrived)(struct imap_port *port);

	/* An ID command; borrowed. May be NULL. */
	void (*id)(struct imap_port *port, const struct imap_id *id);
};

#endif
