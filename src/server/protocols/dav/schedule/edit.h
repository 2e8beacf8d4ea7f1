/*
 * An edit changes the copies that some users of one mail group have of an
 * event. It reads them in one query, plans a change of each on a worker, and
 * commits all in one SCHEDULE. It starts again for a copy that has changed
 * meanwhile, and after it has asked the account sources about addresses. All
 * writes of scheduling are edits.
 */
#ifndef SERVER_DAV_SCHEDULE_EDIT_H
#define SERVER_DAV_SCHEDULE_EDIT_H

#include "server/protocols/dav/address_owners.h"
#include "server/protocols/dav/sandbox/calendar_call.h"
#include "server/protocols/dav/schedule/calendar_user.h"
#include "server/protocols/dav/schedule/copy_query.h"
#include "server/protocols/dav/schedule/parcel.h"
#include "server/protocols/dav/schedule_address.h"

struct edit;

struct edit_item {
	struct outbox_owner who;
	struct copy_request request; /* the edit adds `calendars` and `uid` */
	/* Its addresses keep their users, who may have been renamed since. */
	const struct itip_message *message;
	struct outbox_owner sender; /* the id 0: it has come by mail */
	struct sha256 key;          /* of its receipt */
	uint32_t index;             /* in its parcel */

	/* What the planner reads, and the change that it fills in. */
	struct calendar_user user;
	struct copy copy;
	bool has_records;    /* the user's inbox can keep those of meetings */
	struct copy held;    /* with `reads_record`: the meeting's hidden row */
	unsigned conflicts;  /* so far */
	bool name_is_taken;  /* that of a new copy, in an earlier attempt */
	bool job_has_failed; /* in the sandbox */
	bool has_forgotten;  /* the record of the meeting was full */
	struct schedule_change change;

	/*
	 * Its error may also be the planner's, or that of the whole edit.
	 * ERR_NONEXISTENT_PARENT: no such user. ERR_STALE: too many conflicts.
	 */
	struct schedule_outcome outcome;
	enum edit_stage {
		EDIT_OPEN,
		EDIT_PLANNED,
		EDIT_DONE
	} stage;
};

/*
 * On a worker; it may run again for an item. After an error the item is done;
 * ERR_END: it needs no change.
 */
typedef enum err edit_planner(struct edit *edit, struct edit_item *item);

/* It may free the edit. */
typedef void edit_done(struct edit *edit);

struct edit {
	void *owner;
	edit_planner *plan;
	struct resource_record event; /* its UID, kind and span */
	uint64_t share;               /* whose share of the workers it uses */
	bool delivers;                /* it creates missing collections */
	bool skips_copies;
	bool reads_record; /* only with a single item */
	bool is_current;   /* the caller has just read the newest directory */
	/* Of a duty: the user need not be there. 0: that of the first user. */
	uint32_t duty_group;

	/* For the planner. The arena is cleared when the edit starts again. */
	struct arena arena;
	struct schedule_scope scope;
	struct itip_context context;

	struct address_owners owners; /* open at the end: a source is down */

	struct flow flow;
	uint32_t group;

	/* private */
	edit_done *done;
	struct flow *caller;
	struct edit_item *planning;
	struct slice unplanned; /* the rest of the query's answer */
	bool has_paused;        /* its slice of time has ended first */
	struct buf asked;       /* of calendar_call */
	struct party_cache *parties;
	struct query query;
	struct buf bodies; /* struct slice */
	size_t uploaded;
	struct slice rest;
	struct save *save;
	struct save_body *body;
	struct slice missing;
	bool cannot_create;

	size_t count;
	struct edit_item items[];
};

/* With room for `max` items, SCHEDULE_CHANGES_MAX at most. */
struct edit *edit_new(size_t max, edit_planner *plan, void *owner);
struct edit_item *edit_add(struct edit *edit, struct outbox_owner who);
void edit_free(struct edit **editp);

void edit_start(struct edit *edit, struct node *node, struct io_loop *loop,
		edit_done *done);

/* The same as a wait of `flow`, with the error of the first item. */
must_use struct flow_next edit_await(struct flow *flow, struct edit *edit,
				     unsigned next);

/* ---- for planners (edit_plan.c); texts must live as long as the arena ---- */

/* calendar_run, for the item that is being planned. */
must_use struct calendar_result
edit_interpret(struct edit *edit, const struct calendar_request *request,
	       struct slice text, struct slice other);

/* Has the body stored with the command. */
struct sha256 edit_add_body(struct edit *edit, struct slice text);

/* Encodes a RESOURCE_PUT of `text`, whose hash and size it fills in. */
must_use enum err edit_encode_put(struct edit *edit,
				  struct mailgroup_resource_put *put,
				  struct slice text, struct slice *encoded_r);

/* The condition that the item's copy is still as it was read. */
struct resource_condition edit_unchanged(const struct edit_item *item);

/* A write in place of the copy, with its record and without a quota. */
struct mailgroup_resource_put edit_replacement(const struct edit_item *item);

/*
 * Stores a meeting's record with the change, in place of a notice. If the edit
 * has read one, that must still be the same, or this one is left out.
 */
must_use enum err edit_hold(struct edit *edit, struct edit_item *item,
			    struct slice uid, struct slice record);

/* Validates `text`, and sets all of the record but its name and its tag. */
must_use enum err edit_summarize(struct edit *edit, struct slice text,
				 struct resource_record *record);

/* Random, and never 0. */
uint64_t edit_new_tag(void);

/* Gives the item's change the duty to deliver these, if there are any. */
must_use enum err edit_send(struct edit *edit, struct edit_item *item,
			    const struct resource_record *event,
			    const struct itip_message *messages);

/* Logs that the change of the item's copy reaches nobody. */
void edit_log_unsent(const struct edit_item *item, const char *status,
		     const char *reason);

#define EDIT_RECORD_FULL "it is full, so its earliest instance is forgotten"

/* Logs that the record of a meeting's mail lacks something. */
void edit_log_forgotten(const struct edit_item *item, struct slice uid,
			const char *reason);

/* The duty that the item's change has added. */
bool edit_added_duty(const struct edit_item *item, struct duty_id *id_r);

#endif
