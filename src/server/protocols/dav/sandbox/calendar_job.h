/*
 * The job of the sandbox that interprets calendar objects and cards: one
 * function of vobject/ for each item of a batch. The host's side is
 * calendar_call.h.
 *
 *	input     the request, the setting, and the items
 *	question  a calendar_question, and a name or an address
 *	result    the progress, and the results of one or more of the items
 */
#ifndef SERVER_DAV_SANDBOX_CALENDAR_JOB_H
#define SERVER_DAV_SANDBOX_CALENDAR_JOB_H

#include "vobject/availability.h"
#include "vobject/personal.h"

#define CALENDAR_BATCH_MAX 64            /* items */
#define CALENDAR_RESULT_MAX (96UL << 20) /* bytes of a job's result */
#define CALENDAR_ADDRESS_MAX 4096        /* bytes; a longer one names no user */

extern const struct job_kind calendar_job;

enum calendar_question {
	CALENDAR_ASK_ZONE,  /* vzone_system_text */
	CALENDAR_ASK_PARTY, /* the context's look_up */
};

/* What each reads besides the item's text, and what its result has. */
enum calendar_op {
	CALENDAR_ACCEPT,     /* is_card -> text, summary */
	CALENDAR_CHECK_ZONE, /* -> only its error */
	CALENDAR_SUMMARIZE,  /* -> summary, busy */
	CALENDAR_BUSY_OF,    /* -> busy */
	CALENDAR_DESCRIBE,   /* -> text: title, other: start, kind */
	CALENDAR_IS_MEETING, /* -> yes */
	CALENDAR_READ,       /* -> text: the view, other: the data, yes */
	CALENDAR_EDIT,      /* sent -> text, other, change, yes: vobject_edit */
	CALENDAR_BUSY_TIME, /* range, timezone -> the state */
	CALENDAR_AVAILABILITY, /* -> availability */
	CALENDAR_PLAN, /* other: before -> text, role, messages, other: held */
	CALENDAR_MARK_UNSENT, /* writer, is_duplicate -> text */
	CALENDAR_MARK_ORPHAN, /* other: before -> text, yes: it had no role */
	CALENDAR_APPLY,       /* message, held -> text, outcome, messages */
	/* other: bookings, timezone -> yes: compared, other: collisions */
	CALENDAR_FITS,
	CALENDAR_ANSWER,     /* accepts, other: collisions -> text, messages */
	CALENDAR_SET_STATUS, /* other: packed addresses and statuses -> text */
	CALENDAR_WRITE_MAIL, /* message, made_s -> text */
	/* other: the structure -> text, other: the author, method, summary */
	CALENDAR_READ_MAIL,
	CALENDAR_KEYS, /* -> text: the UIDs, other: the names; vobject_keys */
};

#define CALENDAR_OP_LAST CALENDAR_KEYS

struct calendar_request {
	enum calendar_op op;
	bool is_card;
	struct slice timezone; /* of floating times */
	struct vobject_range range;

	/* READ and EDIT; an item's `other` is the viewer's personal data. */
	bool has_view;
	const struct vobject_filter *filter;
	const struct vobject_select *select;
	bool joins;
	struct slice sent;

	/* Of an itip_change. */
	bool merge, no_reply, has_returned;
	uint32_t attendees_max;
	uint64_t writer;
	struct slice owner_address;
	struct slice held;
	bool is_duplicate, accepts;
	struct itip_message message;
	int64_t made_s;
};

/* What one job of a report hands to the next. */
struct calendar_progress {
	uint64_t steps; /* of VOBJECT_QUERY_STEPS_MAX */
	/* A vobject_join_pack, or the vobject_freebusy_pack of this job. */
	struct slice state;
};

/* The part of the input by which a failed job is not recognized. */
struct calendar_setting {
	struct calendar_progress progress;
	bool has_owner;
	uint64_t owner;
	int64_t now_s;
	struct slice parties; /* addresses, each with its answer */
};

struct calendar_summary {
	enum vobject_kind kind;
	struct vobject_span span;
	struct slice uid;
};

struct calendar_result {
	/* ERR_INVALID, ERR_LIMIT or ERR_TOO_BIG, as from the function. */
	enum err err;
	struct vobject_problem problem;
	struct slice text; /* the item's own, if that is unaltered */
	struct slice other;
	bool yes, redacted;
	bool has_forgotten; /* PLAN and APPLY */
	struct calendar_summary summary;
	enum itip_busy busy;
	enum vobject_change change;
	enum itip_role role;
	enum itip_outcome outcome;
	enum itip_method method;
	struct itip_message *messages;
	size_t count;
	struct availability_request *availability;
};

struct calendar_item {
	struct slice text, other;
	bool is_filtered; /* READ: `yes` says whether it matches */

	/* These name it after a failure, and may be empty. */
	uint64_t mailbox;
	struct slice name;

	struct calendar_result result;
};

#endif
