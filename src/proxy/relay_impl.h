/*
 * The state of a relay, shared by the relay*.c files.
 */
#ifndef PROXY_RELAY_IMPL_H
#define PROXY_RELAY_IMPL_H

#include "base/list.h"
#include "imap/response.h"
#include "proxy/relay.h"

#define RELAY_VERB_MAX 15 /* bytes of a command's name that the log gets */

#define RELAY_MOVED_TEXT \
	"the mailbox has moved, and is read-only until this account follows"

/* What the end of a command means to the relay. */
enum relay_effect {
	RELAY_EFFECT_NONE,
	RELAY_EFFECT_SELECT,
	RELAY_EFFECT_EXAMINE,
	RELAY_EFFECT_UNSELECT,
	RELAY_EFFECT_IDLE,
	RELAY_EFFECT_LOGOUT,
	RELAY_EFFECT_EXTENSION,    /* a command that local sessions lack */
	RELAY_EFFECT_SAVED_SEARCH, /* its result stays on the backend */
	/* The relay's own commands (relay_move.c). */
	RELAY_EFFECT_OWN_VIEW,
	RELAY_EFFECT_OWN_NAMESPACE,
};

/* A command that was sent, in whole or in part, and has no reply yet. */
struct relay_command {
	struct list link;
	enum relay_effect effect;
	bool is_doubtful;   /* it came while the relay had `may_be_lost` */
	bool reads;         /* it changes nothing */
	bool condstore;     /* it enables CONDSTORE (RFC 7162 section 3.1) */
	struct buf mailbox; /* SELECT and EXAMINE: the arguments as sent */
	char verb[RELAY_VERB_MAX + 1]; /* empty: it may be any text */
	uint8_t tag_len;
	uint8_t tag[RELAY_TAG_MAX];
};

/* What the client sends next. */
enum relay_input {
	RELAY_INPUT_COMMAND,  /* the first line of a command */
	RELAY_INPUT_GO_AHEAD, /* nothing before the backend's "+" */
	RELAY_INPUT_LITERAL,
	RELAY_INPUT_REST, /* the line after a literal */
	RELAY_INPUT_DONE, /* the end of IDLE */
};

/* What happens to the response that the backend is sending. */
enum relay_fate {
	RELAY_FATE_OPEN,    /* too little has come to decide; it is held */
	RELAY_FATE_PASS,    /* it goes to the client as it comes */
	RELAY_FATE_COLLECT, /* it is held until its end */
};

enum relay_stage {
	RELAY_STAGE_OPEN,
	RELAY_STAGE_STOPPING, /* BYE after the last reply */
	RELAY_STAGE_MOVING,   /* the move begins after the last reply */
	RELAY_STAGE_END_IDLE, /* the relay has sent its own DONE */
	RELAY_STAGE_PROBING,  /* responses are for the relay, not the client */
	RELAY_STAGE_MOVED,
	RELAY_STAGE_CLOSED,
};

/* The selected mailbox as the client knows it. */
struct relay_mailbox {
	bool open;
	bool examined;
	bool untracked;  /* a local session could not continue in it */
	struct buf name; /* the arguments of SELECT as sent */
	uint32_t uidvalidity;
	uint32_t exists;
};

/* What the relay has read from the backend for a move. */
struct relay_probe {
	struct uidset uids;
	uint32_t count;
	uint64_t modseq;       /* the highest of any message */
	uint64_t known_modseq; /* the client may not know of later changes */
	bool same_namespace;
	struct buf idle_tag; /* empty: the client is not in IDLE */
};

struct relay {
	const struct relay_config *config;
	struct relay_port *port;
	enum relay_stage stage;
	const char *why; /* STOPPING: for the BYE */
	struct buf to_client;
	struct buf to_backend;

	/* from the client */
	enum relay_input input;
	struct buf line; /* the current one, without its LF */
	uint64_t literal_left;
	struct relay_command *current; /* being sent; NULL: it has its reply */
	bool dropping;                 /* the current command is not sent */
	bool blocked;                  /* `line` is whole and waits */
	bool refuse;
	bool logging_out;
	bool may_be_lost;  /* the client may have lost step (trace/shown.h) */
	bool awaits_quiet; /* `line` waits for the earlier commands */
	bool feed_ends;    /* the following bytes are compressed */
	unsigned bad;      /* commands in a row that the relay has rejected */
	struct list pending;
	unsigned pending_count;

	relay_fence *fence;    /* may be NULL */
	unsigned fenced_names; /* not 0: some of them come as literals */
	struct buf fenced;     /* the arguments so far, from the first name */

	/* from the backend */
	struct imap_framer framer;
	enum relay_fate fate;
	struct buf held;
	struct buf own; /* the relay's responses, until a boundary */
	bool said_bye;
	bool backend_has_condstore;

	/* the session, for a move */
	struct imap_enabled enabled;
	bool untracked; /* it has used something that a local session lacks */
	struct relay_mailbox mailbox;
	struct relay_probe *probe; /* from END_IDLE on */

	uint64_t now_ms;
	uint64_t client_ms;  /* the last input, or the last reply */
	uint64_t backend_ms; /* the last bytes from or to the backend */
	uint64_t notify_ms;  /* the last bytes for the client */
};

static inline struct slice relay_command_tag(const struct relay_command *cmd)
{
	return slice_of(cmd->tag, cmd->tag_len);
}

/* ---- relay.c ---- */

/* Adds a pending command. `tag` has at most RELAY_TAG_MAX bytes. */
struct relay_command *relay_command_add(struct relay *relay, struct slice tag);
void relay_command_remove(struct relay *relay, struct relay_command *command);

/* Call it after every event: sends `own`, and goes on with a stop or a move. */
void relay_advance(struct relay *relay);

/* As relay_backend_lost, with this text. */
void relay_fail(struct relay *relay, const char *why);

/* Closes without a word. */
void relay_close(struct relay *relay, const char *why);

/* ---- relay_client.c ---- */

/* The tag of the first line of a command; empty if it has no valid one. */
struct slice relay_line_tag(struct slice line);

/* The backend has sent a "+", or has ended the command that is being sent. */
void relay_client_go_ahead(struct relay *relay);
void relay_client_answered(struct relay *relay);

/* ---- relay_fence.c ---- */

/* For the first line. RELAY_WAIT sets `blocked` or `awaits_quiet`. */
enum relay_verdict relay_fence_command(struct relay *relay, struct slice verb,
				       struct slice args);
bool relay_fence_selects_old_copy(struct relay *relay, struct slice verb,
				  struct slice args);

/* For a literal, and for the line after it. False: the relay has failed. */
void relay_fence_collect(struct relay *relay, struct slice bytes);
bool relay_fence_rest(struct relay *relay, struct slice line);

/* At the end of a command. */
void relay_fence_reset(struct relay *relay);

/* ---- relay_track.c ---- */

/* Fills `command` from its name and the rest of its first line. */
void relay_track_command(struct relay *relay, struct relay_command *command,
			 struct slice verb, struct slice args);
void relay_track_literal(struct relay_command *command, struct slice bytes);
void relay_track_untagged(struct relay *relay,
			  const struct imap_response *response);
void relay_track_tagged(struct relay *relay, struct relay_command *command,
			enum imap_status_word status);

/* ---- relay_move.c ---- */

/* Nothing but a running IDLE is under way. */
void relay_move_begin(struct relay *relay);

/* From END_IDLE on: a response that the client does not get. */
void relay_move_untagged(struct relay *relay,
			 const struct imap_response *response);
void relay_move_tagged(struct relay *relay, enum relay_effect effect,
		       enum imap_status_word status);
void relay_probe_free(struct relay *relay);

#endif
