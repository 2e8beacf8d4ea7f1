/*
 * The requests that the DAV core makes of its driver, and their answers.
 *
 * The core does no I/O and does not parse iCalendar or vCard. It fills in a
 * request, passes it to the port and continues when the answer comes.
 * server/protocols/dav implements the port, and test/unit/dav does so in
 * memory.
 *
 * Rules for all requests:
 *   - A session has one request outstanding at most. The answer comes exactly
 *     once, never inside the call, also if the client has disconnected. The
 *     request and all that it points to live until then.
 *   - What the answer points to is allocated in `ask->arena`.
 *   - Each request sees all that was acknowledged before it, and checks the
 *     user's rights again. A user who has neither the lookup right nor the one
 *     that is needed gets ERR_NOTFOUND; one who has the lookup right,
 *     ERR_DENIED.
 *   - Names are percent-decoded, valid UTF-8, not empty, and have no control
 *     character and no '/'. Owners are spelled as in the URL.
 *   - After a write with an unknown outcome (base/err.h) the core closes the
 *     connection without a response.
 */
#ifndef DAV_PORT_H
#define DAV_PORT_H

#include <stdbool.h>
#include <stdint.h>

#include "base/arena.h"
#include "base/err.h"
#include "base/exhaustive.h"
#include "base/slice.h"

struct vobject_filter; /* which resources a query matches */
struct buf;
struct vobject_select; /* the parts to return, and expansion */

#define DAV_RESOURCE_MAX (10ul << 20) /* bytes of an event or a card */
#define DAV_NAME_MAX 255              /* bytes of a resource's name */
#define DAV_COLLECTION_MAX 200        /* bytes of a collection's name */
#define DAV_PROPERTIES_MAX 65536 /* bytes of all properties of a collection */
#define DAV_PAGE_COUNT 500       /* items in one answer */
/* A page ends with the resource that takes its data beyond this size. */
#define DAV_PAGE_BYTES ((size_t)1 << 20)

/*
 * In a home set, "jane~Work" is jane's collection "Work". No collection may
 * therefore have this character in its own name.
 */
#define DAV_SHARED_MARK '~'

/* The address book of the domain's users, in each user's own home set. */
#define DAV_USERS_BOOK "~users"

/* A calendar's link is this, its id, ".ics?key=" and the secret. */
#define DAV_PUBLISHED "/dav/published/"

/* The names of the scheduling collections (RFC 6638) in a dav_place. */
#define DAV_INBOX "~inbox"
#define DAV_OUTBOX "~outbox" /* never sent to the port */

/* name, whether it may change a resource or a collection */
#define DAV_ASK_TABLE(X)        \
	X(PRINCIPALS, false)    \
	X(HOME, false)          \
	X(COLLECTION, false)    \
	X(QUOTA, false)         \
	X(DELEGATES, false)     \
	X(GET, false)           \
	X(LIST, false)          \
	X(CHANGES, false)       \
	X(FREE_BUSY, false)     \
	X(AVAILABILITY, false)  \
	X(PUT, true)            \
	X(DELETE, true)         \
	X(COPY, true)           \
	X(CREATE, true)         \
	X(DESTROY, true)        \
	X(RENAME, true)         \
	X(LEAVE, true)          \
	X(PUBLISH, true)        \
	X(SET_PROPERTIES, true) \
	X(SET_ACL, true)

enum dav_ask_kind {
#define X(name, writes) DAV_ASK_##name,
	DAV_ASK_TABLE(X)
#undef X
};

enum dav_kind {
	DAV_CALENDAR,
	DAV_ADDRESSBOOK,
};

/* A collection, or with an empty name the home set of its owner. */
struct dav_place {
	enum dav_kind kind;
	struct slice owner;
	struct slice name;
};

static inline bool dav_is_users_book(const struct dav_place *place)
{
	return place->kind == DAV_ADDRESSBOOK &&
	       slice_eq(place->name, SLICE_LIT(DAV_USERS_BOOK));
}

/* Says more precisely why a request has failed. */
enum dav_refusal {
	DAV_REFUSED_NONE,
	DAV_REFUSED_CONDITION,   /* If-Match or If-None-Match */
	DAV_REFUSED_NO_RESOURCE, /* the collection exists, the resource not */
	DAV_REFUSED_NO_TARGET,   /* COPY: the target collection is missing */
	DAV_REFUSED_DATA,        /* not valid iCalendar or vCard */
	DAV_REFUSED_OBJECT,      /* breaks RFC 4791 section 4.1 */
	DAV_REFUSED_VERSION,     /* of iCalendar or vCard */
	DAV_REFUSED_COMPONENT,   /* the calendar does not take this type */
	DAV_REFUSED_UID,         /* `conflict` has the UID, or had another */
	DAV_REFUSED_INSTANCES,   /* a recurrence has too many instances */
	DAV_REFUSED_TIMEZONE,    /* `timezone` is not one valid VTIMEZONE */
	DAV_REFUSED_TOKEN,       /* unknown or too old */
	DAV_REFUSED_PRINCIPAL,   /* SET_ACL: no such user or group */
	DAV_REFUSED_SCHEDULING,  /* see `precondition` */
};

/* The head of every request. */
struct dav_ask {
	enum dav_ask_kind kind;
	struct arena *arena;
	struct dav_place place; /* not for PRINCIPALS */
	/*
	 * LIST, GET and the source of COPY, for the owner only: the resources
	 * that were deleted there. Their `modified_s` is the time of the
	 * deletion.
	 */
	bool deleted;
	/* answer */
	enum err err;
	enum dav_refusal refusal; /* only with an error, and any will do */
	const char *why;          /* a sentence for the user, or NULL */
	struct slice conflict;    /* a resource in the target collection */
	const char *precondition; /* an element in the CalDAV namespace */
};

/* ---- rights ---- */

/* The values are those of `enum right` in the directory. */
enum dav_right {
	DAV_RIGHT_LOOKUP = 1 << 0,  /* l: see the collection, and free-busy */
	DAV_RIGHT_READ = 1 << 1,    /* r: read resources */
	DAV_RIGHT_SEEN = 1 << 2,    /* s: unused, but granted with r */
	DAV_RIGHT_WRITE = 1 << 3,   /* w: replace resources, set properties */
	DAV_RIGHT_INSERT = 1 << 4,  /* i: add resources */
	DAV_RIGHT_DESTROY = 1 << 7, /* x: delete or rename the collection */
	DAV_RIGHT_DELETE = 1 << 8,  /* t: delete resources */
	DAV_RIGHT_EXPUNGE = 1 << 9, /* e: unused, but granted with t */
	DAV_RIGHT_ADMIN = 1 << 11,  /* a: read and change the ACL */
};

/* What users grant each other. */
#define DAV_SHARE_READ (DAV_RIGHT_LOOKUP | DAV_RIGHT_READ | DAV_RIGHT_SEEN)
#define DAV_SHARE_WRITE                                        \
	(DAV_SHARE_READ | DAV_RIGHT_WRITE | DAV_RIGHT_INSERT | \
	 DAV_RIGHT_DELETE | DAV_RIGHT_EXPUNGE)

/* An entry of a mailbox's ACL. */
struct dav_ace {
	struct slice identifier; /* "john", "group:staff", "anyone" */
	bool negative;
	uint32_t rights;
};

/* ---- principals ---- */

struct dav_principal {
	struct slice name; /* as stored; of a group without "group:" */
	bool is_group;
	/* Of a user: the main mail address, and for the caller the aliases. */
	const struct slice *addresses;
	size_t address_count;
	bool lacks_addresses;   /* an account source is down */
	struct slice full_name; /* only with scheduling; may be empty */
	struct slice user_type; /* "ROOM", "RESOURCE" or empty */
	/* Only with `exact`: a group's users, or the user's own groups. */
	const struct slice *related;
	size_t related_count;
};

/*
 * The users and ACL groups with whom the user may share. With `exact`, the one
 * called `text`, or ERR_NOTFOUND. Otherwise those whose name, main address or
 * full name contains `text` in any case, DAV_PAGE_COUNT at most.
 */
struct dav_ask_principals {
	struct dav_ask ask;
	struct slice text;
	bool exact;
	bool group; /* with `exact`: a group is meant */
	bool skips_addresses;
	/* answer */
	struct dav_principal *principals;
	size_t count;
};

/* ---- collections ---- */

/*
 * A stored property. `name` is "{namespace}local". `value` is XML content as
 * the core has written it: plain text is stored with &, < and > escaped.
 */
struct dav_property {
	struct slice name;
	struct slice value;
	bool remove; /* only in SET_PROPERTIES */
};

#define DAV_DISPLAYNAME "{DAV:}displayname"
/* Set by CREATE only: "VEVENT,VTODO". Without it, all types are allowed. */
#define DAV_COMPONENTS \
	"{urn:ietf:params:xml:ns:caldav}supported-calendar-component-set"
/* Of the inbox: the name of the calendar that receives invitations. */
#define DAV_DEFAULT_CALENDAR \
	"{urn:ietf:params:xml:ns:caldav}schedule-default-calendar-URL"

struct dav_collection {
	struct dav_place place; /* with the owner as stored */
	uint32_t rights;        /* the user's */
	struct slice token;     /* the sync token, a URI; also the ctag */
	const struct dav_property *properties;
	size_t property_count;
	/* Those that this user has set with `personal`. */
	const struct dav_property *personal;
	size_t personal_count;
	const struct dav_ace *acl; /* only with DAV_RIGHT_ADMIN */
	size_t ace_count;
	bool is_left;      /* the user has left this share, but keeps rights */
	bool is_published; /* it has a link; only for its owner */
};

/*
 * The collections in a home set for which the user has the lookup right. The
 * user's own home set also has those that others share with the user, and gets
 * its default collection on first use. ERR_NOTFOUND: no such owner.
 */
struct dav_ask_home {
	struct dav_ask ask;
	struct slice cursor; /* empty at first; the answer sets the next */
	/* answer */
	struct dav_collection *collections;
	size_t count;
	bool more;
};

/*
 * One collection; needs the lookup right. It too creates the user's defaults on
 * first use. For the user's own home set it returns the stored properties.
 */
struct dav_ask_collection {
	struct dav_ask ask;
	/* answer */
	struct dav_collection collection;
};

/* The storage quota of the place's owner, who is the user. */
struct dav_ask_quota {
	struct dav_ask ask;
	/* answer */
	uint64_t used;  /* bytes */
	uint64_t limit; /* UINT64_MAX: none */
};

/*
 * CREATE: a collection with these properties in the user's own home set; or
 * ERR_EXISTS, ERR_INVALID (the name), ERR_LIMIT.
 *
 * SET_PROPERTIES: all changes or none, also on the user's own home set. Each
 * name occurs once. ERR_LIMIT: above DAV_PROPERTIES_MAX. Needs the write right.
 * With `personal` it needs the lookup right, and only this user sees them.
 *
 * DESTROY, which is a bare `struct dav_ask`, deletes a collection.
 */
struct dav_ask_properties {
	struct dav_ask ask;
	const struct dav_property *properties;
	size_t count;
	bool personal;
	struct slice timezone; /* iCalendar text to validate first, or empty */
};

/* Renames a collection within its home set; ERR_EXISTS. */
struct dav_ask_rename {
	struct dav_ask ask;
	struct slice name;
};

/*
 * Replaces all entries but the owner's. Needs the admin right. The entries of
 * the user's own calendar home set are the delegates, and can only be edited.
 */
struct dav_ask_set_acl {
	struct dav_ask ask;
	const struct dav_ace *acl;
	size_t count;
	/*
	 * Replaces only the entries of these identifiers, which may be mail
	 * addresses; rights 0: none.
	 */
	bool edits;
};

/* Delegates have rights in all calendars of a user. Only about oneself. */
struct dav_ask_delegates {
	struct dav_ask ask;
	/* answer */
	const struct dav_ace *delegates; /* who act for the user */
	size_t delegate_count;
	const struct dav_ace *owners; /* for whom the user acts */
	size_t owner_count;
};

/*
 * Takes another's collection out of the user's home set, and gives up the
 * rights that were granted to the user by name.
 */
struct dav_ask_leave {
	struct dav_ask ask;
	bool returns; /* lists it again instead */
};

/* Gives the user's own calendar a new link. Its earlier one stops working. */
struct dav_ask_publish {
	struct dav_ask ask;
	bool revokes; /* makes no new one */
	/* answer */
	struct slice path; /* with the secret */
};

/* ---- reading resources: these need the read right ---- */

struct dav_resource {
	struct slice name;
	bool missing; /* GET: not found; CHANGES: deleted. No more is set. */
	struct slice uid;          /* of the iCalendar object or vCard */
	struct slice etag;         /* without quotes; differs if the bytes do */
	struct slice schedule_tag; /* without quotes; or empty */
	uint64_t size;
	int64_t modified_s; /* since 1970 */
	struct slice data;  /* if it was wanted */
	/* Not ERR_NONE: `data` is unavailable; ERR_LIMIT: too many instances.
	 */
	enum err data_err;
};

/* What is wanted of each resource, and one page of them. */
struct dav_page {
	bool with_data;
	const struct vobject_select *select; /* NULL: the stored bytes */
	/* Or: each one's part of one file. The port keeps its state here. */
	struct buf *join;
	/* iCalendar text with the zone of floating times; empty: UTC. */
	struct slice timezone;
	/* answer */
	struct dav_resource *resources;
	size_t count;
	bool more; /* LIST, CHANGES; a page may be empty and not the last */
};

/*
 * Resources by name, DAV_PAGE_COUNT at most. The answer has one for each of the
 * first `page.count` names, and at least one.
 */
struct dav_ask_get {
	struct dav_ask ask;
	const struct slice *names;
	size_t count;
	const struct vobject_filter *filter; /* no match counts as missing */
	struct dav_page page;
};

/* All resources, or those that match. No name is returned twice. */
struct dav_ask_list {
	struct dav_ask ask;
	const struct vobject_filter *filter; /* NULL: all */
	struct slice cursor; /* empty at first; the answer sets the next */
	struct dav_page page;
};

/*
 * What has changed from the token `since` until the first page was read, each
 * name once. Without a token: all resources, and no deleted ones.
 */
struct dav_ask_changes {
	struct dav_ask ask;
	struct slice since;  /* the same for all pages */
	struct slice cursor; /* empty at first; the answer sets the next */
	size_t max;          /* resources in this page: 1 to DAV_PAGE_COUNT */
	struct dav_page page;
	/* answer: covers exactly the pages so far, also if there are more */
	struct slice token;
};

/* Needs only the lookup right. */
struct dav_ask_free_busy {
	struct dav_ask ask;
	int64_t start_s, end_s;
	struct slice timezone; /* as in `struct dav_page` */
	/* answer */
	struct slice data; /* a VCALENDAR with one VFREEBUSY */
};

struct dav_availability {
	struct slice recipient; /* as in the request */
	const char *status;     /* "2.0;Success" and so on */
	struct slice data;      /* a VFREEBUSY reply; empty after a failure */
};

/* The busy time of colleagues. The place is the organizer's home set. */
struct dav_ask_availability {
	struct dav_ask ask;
	struct slice data; /* a VFREEBUSY request */
	/* answer */
	struct dav_availability *answers;
	size_t count;
};

/* ---- writing resources ---- */

#define DAV_ETAGS_MAX 16

/* If-Match or If-None-Match. The field is absent if all of this is zero. */
struct dav_etags {
	bool any;                  /* "*" */
	const struct slice *etags; /* without quotes; may be any text */
	size_t count;
};

/* Decided by the replicated command that writes. */
struct dav_condition {
	struct dav_etags match;
	struct dav_etags none_match;
	struct slice schedule_tag; /* If-Schedule-Tag-Match; NULL: absent */
};

/*
 * Validates and stores a resource. Needs the insert right for a new name, and
 * the write right for an existing one. ERR_OVERQUOTA, ERR_FULL, ERR_TOO_BIG.
 */
struct dav_ask_put {
	struct dav_ask ask;
	struct slice name;
	struct slice data;
	struct dav_condition condition;
	/* answer */
	bool created;
	struct slice schedule_tag; /* or empty */
	struct slice etag;
};

/* Needs the delete right. */
struct dav_ask_delete {
	struct dav_ask ask;
	struct slice name;
	struct dav_condition condition;
	bool no_reply; /* Schedule-Reply: F */
};

/*
 * Copies or moves a resource to a collection of the same kind, which may be the
 * same one or another owner's. The rights are those of GET, PUT and DELETE.
 */
struct dav_ask_copy {
	struct dav_ask ask;
	struct slice name;
	struct dav_condition condition; /* on the source */
	struct dav_place to;
	struct slice to_name;
	bool move;
	bool overwrite; /* false: DAV_REFUSED_CONDITION if the target exists */
	/* answer */
	bool created;
	struct slice schedule_tag; /* or empty */
};

#endif
