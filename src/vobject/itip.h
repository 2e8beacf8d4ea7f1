/*
 * Scheduling (RFC 5546, RFC 6638): the messages that a change of a calendar
 * object causes, and what a message does to its recipient's copy.
 *
 * These functions do no I/O and belong on a worker (see vobject.h). An empty
 * text means that there is no object. Results are in the context's arena, or
 * are one of the arguments. An address is a mail address in lower case, without
 * "mailto:", or else the URI as it was written.
 */
#ifndef VOBJECT_ITIP_H
#define VOBJECT_ITIP_H

#include "base/arena.h"
#include "vobject/vobject.h"

#define ITIP_ATTENDEES_MAX 1000      /* addresses in one object */
#define ITIP_COMPONENTS_MAX 2000     /* instances that one call handles */
#define ITIP_OUTPUT_MAX (32ul << 20) /* bytes that one call generates */
#define ITIP_REFRESHED_MAX 100 /* attendees who see each other's answers */
#define ITIP_HISTORY_DAYS 7    /* after its end, an event causes no more mail */
#define ITIP_RECORD_MAX 500    /* entries of the record of one meeting */
#define ITIP_TEAM_MAX 500      /* members; a larger team gets mail */

/* ATTENDEE lines, in all copies, that only show others' answers to dates. */
#define ITIP_ABSENCE_LINES_MAX 100000

/* Values of SCHEDULE-STATUS. */
#define ITIP_PENDING "1.0"
#define ITIP_SENT "1.1"
#define ITIP_DELIVERED "1.2"
#define ITIP_NO_SUCH_USER "3.7"
#define ITIP_NO_PRIVILEGE "3.8"
#define ITIP_FAILED "5.1"
#define ITIP_NO_ROUTE "5.2"

/* The numbers are stored: do not change them. */
enum itip_method {
	ITIP_REQUEST = 1,
	ITIP_REPLY = 2,
	ITIP_CANCEL = 3,
};

/* "REQUEST" and so on. */
const char *itip_method_name(enum itip_method method);

/* The address in the value of an ORGANIZER or ATTENDEE. */
struct slice itip_address(struct arena *arena, struct slice uri);

/* Whom an address names. */
struct itip_party {
	uint64_t user;      /* the id of a user of this cluster, else 0 */
	const char *status; /* to record; only with 1.x is a message made */
	bool is_hosted;     /* its domain is one of this cluster's */
	/*
	 * Of a team address: a pack_var of the id and a pack_bytes of the
	 * address for each user.
	 */
	struct slice members;
	bool has_all_members; /* so its invitations need no mail */
	/*
	 * A number for each user of a team or an alias, between blanks; or
	 * ITIP_NO_ROLL. Empty for the address that is a user's name.
	 */
	struct slice roll;
};

#define ITIP_NO_ROLL SLICE_LIT("?") /* it is not known who has left */

/*
 * look_up also takes this character, which no address has, with a number from
 * an earlier `roll`. `members` then has that user, if it still exists.
 */
#define ITIP_BY_NUMBER '\n'

struct itip_context {
	struct arena *arena;
	int64_t now_s;
	uint64_t owner; /* the user whose calendar has the object */
	struct itip_party (*look_up)(void *arg, struct slice address);
	void *arg;
};

struct itip_message {
	struct itip_message *next;
	enum itip_method method;
	struct slice from, to; /* addresses */
	uint64_t user;         /* of `to`; 0: it goes by mail */
	struct slice text;     /* equal texts have the same `data` */
	/*
	 * REQUEST: only the answers of others have changed. REPLY: the sender's
	 * copy may be outdated, and needs a REQUEST or a CANCEL.
	 */
	bool refresh;
};

/*
 * The text as its recipient sees it. The members of a team share one in which
 * the recipient's address is left open.
 */
struct slice itip_text_for(const struct itip_message *message,
			   struct arena *arena);

enum itip_role {
	ITIP_NO_ROLE, /* not a scheduling object resource */
	ITIP_ORGANIZER,
	ITIP_ATTENDEE,
};

/* ---- a user's change ---- */

struct itip_change {
	struct slice before, after; /* `after` has been validated */
	bool merge;    /* If-Schedule-Tag-Match: stored answers of others win */
	bool no_reply; /* Schedule-Reply: F */
	/* Both texts are one that was undeleted: the others must learn of it.
	 */
	bool has_returned;
	unsigned attendees_max;     /* to which an event may grow; 0: any */
	uint64_t writer;            /* the owner or a sharee */
	struct slice owner_address; /* a mail address; may be empty */
	struct slice held; /* the record that was kept without the object */
};

struct itip_plan {
	enum itip_role role; /* the owner's, in `text` */
	struct slice text;   /* to store; `after` itself if that is unaltered */
	struct itip_message *messages; /* to deliver in this order */
	size_t count;
	struct slice held;  /* the record of a deleted object; may be empty */
	bool has_forgotten; /* the record was full, and has dropped an entry */
};

/* False: the text has no ORGANIZER. It reads every byte, so not on a loop. */
bool itip_may_schedule(struct slice text);

/*
 * PUT or DELETE. ERR_INVALID, with same-organizer-in-all-components,
 * allowed-attendee-scheduling-object-change, max-attendees-per-instance,
 * max-instances or max-resource-size.
 */
must_use enum err itip_plan(const struct itip_context *context,
			    const struct itip_change *change,
			    struct itip_plan *plan_r,
			    struct vobject_problem *problem_r);

/*
 * A room's answer to `copy`. It declines `collisions` (booking.h), and all
 * other instances too unless it `accepts`. The plan has a REPLY if that changes
 * anything.
 */
must_use enum err itip_answer(const struct itip_context *context,
			      struct slice copy, bool accepts,
			      struct slice collisions, struct itip_plan *plan_r,
			      struct vobject_problem *problem_r);

/*
 * `text` with SCHEDULE-STATUS 3.8 for those whom the user `writer` expects to
 * reach; `text` itself if there are none. That applies if a sharee is the
 * organizer, or if the owner's meeting is a duplicate of another calendar's.
 */
struct slice itip_mark_unsent(const struct itip_context *context,
			      struct slice text, uint64_t writer,
			      bool is_duplicate);

/* Whether the owner is the organizer of `text`, or one of its attendees. */
bool itip_has_role(const struct itip_context *context, struct slice text);

/* The same marks for a meeting that names its owner by a former address. */
struct slice itip_mark_orphan(const struct itip_context *context,
			      struct slice text);

/* ---- a message's arrival ---- */

enum itip_outcome {
	ITIP_CHANGED,  /* store `text` with a new Schedule-Tag */
	ITIP_ANSWERED, /* store `text`, and keep the Schedule-Tag */
	ITIP_IGNORED,  /* a repetition, outdated, or about no stored object */
	ITIP_REFUSED,  /* malformed, or the sender may not do this */
	ITIP_HELD,     /* there is no object: keep `text` as its record */
};

struct itip_applied {
	enum itip_outcome outcome;
	const char *why;   /* it was ignored or refused */
	struct slice text; /* a valid resource; a cancelled event stays */
	/*
	 * To deliver like those of a plan: refreshes after a REPLY, or the
	 * owner's REPLY again if a REQUEST lacks that answer. An ignored REPLY
	 * can have them too.
	 */
	struct itip_message *messages;
	size_t count;
	bool has_forgotten; /* as in struct itip_plan */
};

/*
 * Applies a message to the owner's object with the same UID. It reads `from`,
 * which the caller has authenticated, `text`, which may be anything, and
 * `refresh`. The owner's alarms, transparency and answer are kept.
 *
 * `held` is the last record that was kept for the UID without an object. Mail
 * with `refresh` applies only the cancellations in that.
 */
void itip_apply(const struct itip_context *context,
		const struct itip_message *message, struct slice copy,
		struct slice held, struct itip_applied *applied_r);

struct itip_status {
	struct slice address;
	const char *status;
};

/*
 * Records the results of deliveries in the sender's copy, where the status is
 * still 1.x. Returns `copy` itself if nothing changes. The Schedule-Tag stays.
 */
struct slice itip_set_status(const struct itip_context *context,
			     struct slice copy,
			     const struct itip_status *statuses, size_t count);

/* Validates a message, and summarises it like a resource. */
must_use enum err itip_check_message(struct slice text,
				     enum itip_method *method_r,
				     struct vobject_summary *summary_r,
				     struct vobject_problem *problem_r);

/* ---- availability ---- */

/* What an object's span means for its owner. The numbers are stored. */
enum itip_busy {
	ITIP_BUSY_UNKNOWN = 0, /* only the body can tell */
	ITIP_FREE = 1,         /* transparent, cancelled, declined, no event */
	ITIP_BUSY = 2,         /* during the span, if that is exact */
	ITIP_BUSY_TENTATIVE = 3,
};

/* An invitation that the owner has not accepted is tentative. */
enum itip_busy itip_busy_of(const struct itip_context *context,
			    struct slice text);

struct vcomp;

/* The same for one VEVENT. Without a context, answers do not count. */
enum itip_busy itip_busy_in(const struct itip_context *context,
			    const struct vcomp *event);

#endif
