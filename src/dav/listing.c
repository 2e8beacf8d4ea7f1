/*
 * Streams the resources of a collection as a 207 response, a page at a time
 * (request.h).
 */
#include "base/panic.h"
#include "dav/request.h"

#define TOO_MANY "D:number-of-matches-within-limits"

static void add_bare_response(struct dav_request *request,
			      const struct dav_url *url, struct slice href,
			      unsigned status)
{
	struct buf *out = &request->body;

	XML_ADD(out, "<D:response><D:href>");
	if (url)
		dav_url_add(url, out);
	else
		xml_add_text(href, out);
	XML_ADD(out, "</D:href>");
	dav_add_status(status, out);
	if (status == 507)
		XML_ADD(out, "<D:error><" TOO_MANY "/></D:error>");
	XML_ADD(out, "</D:response>\n");
}

/* RFC 6578 section 3.6, RFC 6352 section 8.6.2 */
void dav_add_truncation(struct dav_request *request)
{
	add_bare_response(request, &request->url, SLICE_NONE, 507);
}

/* The caller must finish it with pause_in_data. */
static void begin_response(struct dav_request *request,
			   struct dav_subject subject, struct slice href)
{
	struct buf *out = &request->body;
	struct dav_gap gap = { 0 };

	subject.gap = &gap;
	dav_add_response(&request->selection, &subject, href, out);
	if (gap.text.len == 0)
		return;
	request->unwritten = gap.text;
	buf_add_slice(&request->after_data, slice_from(buf_slice(out), gap.at));
	out->len = gap.at;
}

/*
 * Escapes the data a chunk at a time, since a large event would block the loop.
 * True: it has paused, like dav_pause.
 */
static bool pause_in_data(struct dav_request *request, dav_step *again)
{
	xml_add_some_text(&request->unwritten, DAV_CHUNK, &request->body);
	if (request->unwritten.len > 0) {
		MUST(dav_pause(request, again));
		return true;
	}
	buf_add_slice(&request->body, buf_slice(&request->after_data));
	buf_clear(&request->after_data);
	return false;
}

static void add_resource(struct dav_request *request,
			 const struct dav_resource *resource)
{
	struct dav_subject subject = {
		.url = request->url,
		.collection = request->target.collection,
		.resource = resource,
	};

	subject.url.type = DAV_RESOURCE;
	subject.url.name = resource->name;
	if (resource->missing)
		add_bare_response(request, &subject.url, SLICE_NONE, 404);
	else
		begin_response(request, subject, SLICE_NONE);
}

/*
 * A client must not take a listing without some data for complete. Once the
 * response has begun, the property's own status has to say so.
 */
static bool page_failed(struct dav_request *request,
			const struct dav_page *page)
{
	if (dav_failed(request))
		return true;
	for (size_t i = 0; i < page->count && !request->streaming; i++) {
		if (page->resources[i].data_err != ERR_LIMIT)
			continue;
		dav_refuse_for(request, 403, TOO_MANY,
			       "A recurrence has too many instances in this "
			       "time range.");
		return true;
	}
	return false;
}

/* ---- all, or those that match ---- */

static void ask_list(struct dav_request *request, struct slice cursor);

static void write_list(struct dav_request *request)
{
	const struct dav_ask_list *ask = &request->ask.list;

	for (; request->index < ask->page.count; request->index++) {
		if (pause_in_data(request, write_list) ||
		    dav_pause(request, write_list))
			return;
		if (request->room-- == 0) {
			dav_add_truncation(request);
			dav_multistatus_end(request);
			return;
		}
		add_resource(request, &ask->page.resources[request->index]);
	}
	if (pause_in_data(request, write_list))
		return;
	if (ask->page.more)
		ask_list(request, ask->cursor);
	else
		dav_multistatus_end(request);
}

static void listed(struct dav_request *request)
{
	if (!page_failed(request, &request->ask.list.page))
		write_list(request);
}

static void ask_list(struct dav_request *request, struct slice cursor)
{
	request->ask.list = (struct dav_ask_list){
		.filter = request->filter,
		.cursor = dav_keep_cursor(request, cursor),
		.page = request->wanted,
	};
	dav_ask_page(request, DAV_ASK_LIST, &request->url.place, listed);
}

static void end_one(struct dav_request *request)
{
	if (!pause_in_data(request, end_one))
		dav_multistatus_end(request);
}

static void got_one(struct dav_request *request)
{
	const struct dav_page *page = &request->ask.get.page;

	if (page_failed(request, page))
		return;
	if (page->resources->missing && !request->filter) {
		dav_refuse(request, 404, NULL);
		return;
	}
	if (!page->resources->missing)
		add_resource(request, page->resources);
	end_one(request);
}

void dav_list_resources(struct dav_request *request)
{
	if (request->url.type == DAV_COLLECTION) {
		ask_list(request, SLICE_NONE);
		return;
	}
	request->ask.get = (struct dav_ask_get){
		.names = &request->url.name,
		.count = 1,
		.filter = request->filter,
		.page = request->wanted,
	};
	dav_ask_page(request, DAV_ASK_GET, &request->url.place, got_one);
}

/* ---- changes ---- */

static void ask_changes(struct dav_request *request, struct slice since,
			struct slice cursor);

static void write_changes(struct dav_request *request)
{
	const struct dav_ask_changes *ask = &request->ask.changes;

	for (; request->index < ask->page.count; request->index++) {
		if (pause_in_data(request, write_changes) ||
		    dav_pause(request, write_changes))
			return;
		request->room -= request->room > 0;
		add_resource(request, &ask->page.resources[request->index]);
	}
	if (pause_in_data(request, write_changes))
		return;
	if (ask->page.more && request->room > 0) {
		ask_changes(request, ask->since, ask->cursor);
		return;
	}
	if (ask->page.more)
		dav_add_truncation(request);
	XML_ADD(&request->body, "<D:sync-token>");
	xml_add_text(ask->token, &request->body);
	XML_ADD(&request->body, "</D:sync-token>\n");
	dav_multistatus_end(request);
}

static void changed(struct dav_request *request)
{
	if (!page_failed(request, &request->ask.changes.page))
		write_changes(request);
}

static void ask_changes(struct dav_request *request, struct slice since,
			struct slice cursor)
{
	request->ask.changes = (struct dav_ask_changes){
		.since = since,
		.cursor = dav_keep_cursor(request, cursor),
		.max = request->room < DAV_PAGE_COUNT ? (size_t)request->room
						      : DAV_PAGE_COUNT,
		.page = request->wanted,
	};
	dav_ask_page(request, DAV_ASK_CHANGES, &request->url.place, changed);
}

void dav_list_changes(struct dav_request *request, struct slice since)
{
	ask_changes(request, since, SLICE_NONE);
}

/* ---- multiget ---- */

/* Hrefs that follow each other and are in one collection form a batch. */
struct multiget {
	const struct xml_node *next; /* the first that is in no batch yet */
	struct dav_url url;          /* of the batch's first href */
	struct slice hrefs[DAV_PAGE_COUNT];
	struct slice names[DAV_PAGE_COUNT];
	size_t count;
	size_t done;
};

static void next_batch(struct dav_request *request);

/*
 * A multiget repeats each href as the client has encoded it. Thunderbird's
 * address book stores that text and compares it with the hrefs of later sync
 * reports, so it gets the encoding of those.
 */
static void add_found(struct dav_request *request, struct dav_subject *subject,
		      struct slice href)
{
	subject->url.name = subject->resource->name;
	if (subject->url.place.kind == DAV_ADDRESSBOOK &&
	    dav_is_thunderbird(request))
		href = SLICE_NONE;
	begin_response(request, *subject, href);
}

static void write_batch(struct dav_request *request)
{
	const struct dav_ask_get *ask = &request->ask.get;
	struct multiget *batch = request->state;
	size_t count = ask->ask.err ? ask->count : ask->page.count;
	struct dav_subject subject = { .url = batch->url };

	if (dav_place_eq(&batch->url.place, &request->url.place))
		subject.collection = request->target.collection;
	for (; request->index < count; request->index++, batch->done++) {
		struct slice href = batch->hrefs[batch->done];

		if (pause_in_data(request, write_batch) ||
		    dav_pause(request, write_batch))
			return;
		if (!ask->ask.err)
			subject.resource = &ask->page.resources[request->index];
		if (subject.resource && !subject.resource->missing)
			add_found(request, &subject, href);
		else
			add_bare_response(request, NULL, href,
					  ask->ask.err == ERR_DENIED ? 403
								     : 404);
	}
	if (!pause_in_data(request, write_batch))
		next_batch(request);
}

static void got_batch(struct dav_request *request)
{
	enum err err = request->ask.head.err;
	const struct multiget *batch = request->state;
	bool is_elsewhere =
		!dav_place_eq(&batch->url.place, &request->url.place);

	if ((is_elsewhere && (err == ERR_NOTFOUND || err == ERR_DENIED)) ||
	    !page_failed(request, &request->ask.get.page))
		write_batch(request);
}

/* A relative reference is a name in the target. */
static struct dav_url parse_href(struct dav_request *request, struct slice href)
{
	struct arena *arena = &request->names;
	struct buf path = { 0 };
	struct dav_url url;

	if (slice_has(href, '/') || href.len > HTTP_TARGET_MAX)
		return dav_url_parse(href, arena);
	url = request->url;
	if (url.type == DAV_RESOURCE)
		url.type = DAV_COLLECTION;
	dav_url_add(&url, &path);
	buf_add_slice(&path, href);
	url = dav_url_parse(buf_slice(&path), arena);
	buf_fini(&path);
	return url;
}

/* False: the href belongs to the next batch. */
static bool take_href(struct dav_request *request, struct slice href)
{
	struct multiget *batch = request->state;
	struct dav_url url = parse_href(request, href);
	bool is_valid = url.type == DAV_RESOURCE &&
			url.place.kind == request->url.place.kind;

	if (batch->count > 0 &&
	    (!is_valid || !dav_place_eq(&url.place, &batch->url.place)))
		return false;
	if (!is_valid) {
		add_bare_response(request, NULL, href, 404);
		return true;
	}
	batch->url = url;
	batch->hrefs[batch->count] = href;
	batch->names[batch->count++] = url.name;
	return true;
}

static void next_batch(struct dav_request *request)
{
	struct multiget *batch = request->state;

	if (batch->done == batch->count) {
		batch->done = batch->count = 0;
		arena_clear(&request->names);
	}
	for (; batch->next && batch->done == 0 && batch->count < DAV_PAGE_COUNT;
	     batch->next = batch->next->next) {
		if (batch->count == 0 && dav_pause(request, next_batch))
			return;
		if (xml_is(batch->next, NS_DAV, "href") &&
		    !take_href(request, slice_trim(batch->next->text)))
			break;
	}
	if (batch->count == 0) {
		dav_multistatus_end(request);
		return;
	}
	request->ask.get = (struct dav_ask_get){
		.names = &batch->names[batch->done],
		.count = batch->count - batch->done,
		.page = request->wanted,
	};
	dav_ask_page(request, DAV_ASK_GET, &batch->url.place, got_batch);
}

void dav_list_hrefs(struct dav_request *request)
{
	struct multiget *batch = ARENA_NEW(&request->arena, struct multiget);

	batch->next = request->xml->children;
	request->state = batch;
	next_batch(request);
}
