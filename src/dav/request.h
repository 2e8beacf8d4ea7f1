/*
 * One request of a session, and what the methods use to serve it. Private to
 * this folder.
 *
 * A method is a chain of steps. Each step ends by replying, by calling dav_ask,
 * or by pausing until the client has read the output.
 */
#ifndef DAV_REQUEST_H
#define DAV_REQUEST_H

#include "dav/properties.h"
#include "dav/session.h"
#include "dav/xml_write.h"
#include "http/exchange.h"

#define DAV_CHUNK 65536  /* bytes of output that are sent together */
#define DAV_FIELDS_MAX 6 /* that a method adds to its response */
#define DAV_ACES_MAX 256 /* entries of an ACL request */
#define DAV_TERMS_MAX 8  /* of a principal search */
#define DAV_XML_TYPE "application/xml; charset=utf-8"

struct dav_request;

typedef void dav_step(struct dav_request *request);

struct dav_request {
	struct dav_port *port;
	struct http_exchange *exchange;
	const struct http_request *http;
	enum dav_method method;
	struct slice path; /* as sent */
	struct dav_url url;
	const struct dav_url *destination; /* of COPY and MOVE, else NULL */
	struct dav_login login;
	struct slice user;

	struct arena arena; /* until the end of the request */
	struct arena page;  /* until the next dav_ask_page */
	struct arena names; /* of one batch of a multiget */
	struct xml_parser *parser;
	const struct xml_node *xml; /* NULL: the body is empty */
	struct buf data;            /* the body, unless it is XML */

	union {
		struct dav_ask head;
		struct dav_ask_principals principals;
		struct dav_ask_home home;
		struct dav_ask_collection collection;
		struct dav_ask_quota quota;
		struct dav_ask_properties properties;
		struct dav_ask_rename rename;
		struct dav_ask_set_acl set_acl;
		struct dav_ask_delegates delegates;
		struct dav_ask_leave leave;
		struct dav_ask_get get;
		struct dav_ask_list list;
		struct dav_ask_changes changes;
		struct dav_ask_free_busy free_busy;
		struct dav_ask_availability availability;
		struct dav_ask_put put;
		struct dav_ask_delete delete;
		struct dav_ask_copy copy;
	} ask;
	dav_step *next;
	dav_step *resolved; /* runs after dav_resolve */
	bool busy;          /* the port has `ask` or `login` */
	bool paused;        /* `next` runs when the output is sent */
	bool ending;        /* dav_session_end: do no more work */

	struct http_field fields[DAV_FIELDS_MAX];
	size_t field_count;
	struct buf body;           /* of the response, not sent yet */
	struct http_response head; /* of dav_stream_begin */
	bool streaming;            /* it is sent */
	bool finished;

	/* for listings */
	struct dav_subject target; /* what the URL names */
	struct dav_selection selection;
	bool with_members;
	struct dav_page wanted;
	const struct vobject_filter *filter;
	struct buf cursor;
	struct slice unwritten; /* the rest of a resource's data */
	struct buf after_data;  /* and the XML that follows it */
	size_t index;           /* of the next item in the answer */
	uint64_t room;          /* items that the client still accepts */
	void *state;            /* the method's own, in `arena` */
};

/* ---- request.c ---- */

/* Sends `request->ask`, which is filled in but for its head. */
void dav_ask(struct dav_request *request, enum dav_ask_kind kind,
	     const struct dav_place *place, dav_step *next);

/* The same for an answer that is needed only until the next such call. */
void dav_ask_page(struct dav_request *request, enum dav_ask_kind kind,
		  const struct dav_place *place, dav_step *next);

/* Copies a cursor out of the page that is about to be replaced. */
struct slice dav_keep_cursor(struct dav_request *request, struct slice cursor);

/*
 * Fills in `request->target` and runs `next`, or replies with an error. For the
 * URL of a resource it finds only the collection.
 */
void dav_resolve(struct dav_request *request, dav_step *next);

/* A header field of the request; empty if it is missing. */
struct slice dav_field(const struct dav_request *request, const char *name);

/* A stored property of the resolved target, as plain text; may be empty. */
struct slice dav_stored_text(struct dav_request *request, const char *name);

/* By the User-Agent. Its address book needs two workarounds. */
bool dav_is_thunderbird(const struct dav_request *request);

/* ---- reply.c ---- */

/* Adds a header field to the response; `value` is copied. */
void dav_add_field(struct dav_request *request, const char *name,
		   struct slice value);

/* Replies with `request->body`, which may be empty. */
void dav_reply(struct dav_request *request, unsigned status, const char *type);

/*
 * Replies with an error; `why` may be NULL. If a response has begun, these
 * close the connection instead.
 */
void dav_refuse(struct dav_request *request, unsigned status, const char *why);

/* The same with a precondition, an empty element such as "D:no-invert". */
void dav_refuse_for(struct dav_request *request, unsigned status,
		    const char *element, const char *why);

/* If the port has answered with an error: replies so, and returns true. */
must_use bool dav_failed(struct dav_request *request);

/* "C:" + `calendar` or "CR:" + `addressbook`, by the kind of the URL. */
const char *dav_element(struct dav_request *request, const char *calendar,
			const char *addressbook);

/* Closes the connection without completing the response. */
void dav_abandon(struct dav_request *request, const char *why);

/* A response of any size: between these two, append to `request->body`. */
void dav_stream_begin(struct dav_request *request, unsigned status,
		      const char *type);
void dav_stream_end(struct dav_request *request);

/* For HEAD, in place of dav_stream_end: no length is sent. */
void dav_stream_head(struct dav_request *request);

/* Begin and end a 207 response in that way. */
void dav_multistatus_begin(struct dav_request *request);
void dav_multistatus_end(struct dav_request *request);

/* Call it before each item. True: return now; `again` runs later. */
must_use bool dav_pause(struct dav_request *request, dav_step *again);

/* ---- methods, each in the file of its name unless noted ---- */

void dav_propfind(struct dav_request *request);
void dav_proppatch(struct dav_request *request);
void dav_mkcol(struct dav_request *request); /* proppatch.c */
void dav_report(struct dav_request *request);
void dav_acl(struct dav_request *request);

/* propfind.c. Reads which properties `request->xml` wants; false: refused. */
must_use bool dav_read_selection(struct dav_request *request);

/* Replies with the selected properties of the target, and of its members. */
void dav_describe(struct dav_request *request, bool with_members);

/* resource.c. dav_put_check runs before the body is read; false: refused. */
must_use bool dav_put_check(struct dav_request *request);
void dav_put(struct dav_request *request);
void dav_get(struct dav_request *request);
void dav_delete(struct dav_request *request);
void dav_copy(struct dav_request *request);

/* Adds the ETag to a GET's response. False: it was answered with 304 or 412. */
must_use bool dav_check_weak_etag(struct dav_request *request,
				  struct slice etag);

/* download.c */
void dav_get_collection(struct dav_request *request);

/* ---- listing.c: they complete a 207 response that has begun ---- */

/* The target, or its resources, if they match `request->filter`. */
void dav_list_resources(struct dav_request *request);

/* What has changed in the target since this sync token. */
void dav_list_changes(struct dav_request *request, struct slice since);

/* The resources that the href elements of the request name. */
void dav_list_hrefs(struct dav_request *request);

/* Appends the response which says that there were more results. */
void dav_add_truncation(struct dav_request *request);

/* ---- report_principals.c ---- */

void dav_report_principal_search(struct dav_request *request);
void dav_report_searchable(struct dav_request *request);
void dav_report_principal_match(struct dav_request *request);
void dav_report_acl_principals(struct dav_request *request);

#endif
