/*
 * Sends requests to the port, and finds out what a URL names (request.h).
 */
#include "dav/request.h"
#include "dav/scheduling.h"

struct slice dav_field(const struct dav_request *request, const char *name)
{
	for (size_t i = 0; i < request->http->field_count; i++)
		if (slice_eq_nocase(request->http->fields[i].name,
				    slice_str(name)))
			return request->http->fields[i].value;
	return SLICE_LIT("");
}

bool dav_is_thunderbird(const struct dav_request *request)
{
	struct slice products = dav_field(request, "User-Agent");

	while (products.len > 0)
		if (slice_has_prefix(slice_cut(&products, ' '),
				     SLICE_LIT("Thunderbird/")))
			return true;
	return false;
}

/* A session that is ending sends none, and then replies with 503. */
static void send_ask(struct dav_request *request, const struct dav_ask *head,
		     dav_step *next)
{
	if (request->ending)
		return;
	request->ask.head = *head;
	request->next = next;
	request->index = 0;
	request->busy = true;
	request->port->ask(request->port, &request->ask.head);
}

void dav_ask(struct dav_request *request, enum dav_ask_kind kind,
	     const struct dav_place *place, dav_step *next)
{
	const struct dav_ask head = {
		.kind = kind,
		.arena = &request->arena,
		.place = *place,
	};

	send_ask(request, &head, next);
}

void dav_ask_page(struct dav_request *request, enum dav_ask_kind kind,
		  const struct dav_place *place, dav_step *next)
{
	const struct dav_ask head = {
		.kind = kind,
		.arena = &request->page,
		.place = *place,
	};

	arena_clear(&request->page);
	send_ask(request, &head, next);
}

struct slice dav_keep_cursor(struct dav_request *request, struct slice cursor)
{
	struct buf copy = { 0 };

	buf_add_slice(&copy, cursor);
	buf_fini(&request->cursor);
	request->cursor = copy;
	return buf_slice(&copy);
}

/* ---- the target ---- */

struct slice dav_stored_text(struct dav_request *request, const char *name)
{
	const struct dav_property *stored =
		dav_stored(request->target.collection, slice_str(name));
	struct buf text = { 0 };
	struct slice result;

	if (stored)
		xml_unescape(stored->value, &text);
	result = arena_slice(&request->arena, slice_trim(buf_slice(&text)));
	buf_fini(&text);
	return result;
}

static void got_principal(struct dav_request *request)
{
	if (dav_failed(request))
		return;
	request->target.principal = request->ask.principals.principals;
	request->resolved(request);
}

static void ask_principal(struct dav_request *request)
{
	request->ask.principals = (struct dav_ask_principals){
		.text = request->url.user,
		.exact = true,
		.group = request->url.type == DAV_GROUP,
		.skips_addresses = request->url.type != DAV_USER,
	};
	dav_ask(request, DAV_ASK_PRINCIPALS, &request->url.place,
		got_principal);
}

static void got_collection(struct dav_request *request)
{
	struct dav_collection *copy;

	if (dav_failed(request))
		return;
	copy = ARENA_NEW(&request->arena, struct dav_collection);
	*copy = request->ask.collection.collection;
	if (dav_url_is_box(&request->url))
		dav_box_hide_acl(copy);
	request->target.collection = copy;
	if (request->url.is_alias && copy->is_left) {
		dav_refuse(request, 404, "You have left this share.");
		return;
	}
	/* Another's home set is as visible as its owner. */
	if (request->url.type == DAV_HOME && !dav_is_own(copy, request->user))
		ask_principal(request);
	else
		request->resolved(request);
}

void dav_resolve(struct dav_request *request, dav_step *next)
{
	const struct dav_url *url = &request->url;

	request->target = (struct dav_subject){ .url = *url };
	request->resolved = next;
	if (url->type == DAV_FOLDER) {
		next(request);
	} else if (url->type & (DAV_PRINCIPAL | DAV_PROXY)) {
		ask_principal(request);
	} else {
		struct dav_place place = url->place;

		/* The outbox exists for the user who has the inbox. */
		if (dav_url_is(url, DAV_OUTBOX))
			place.name = SLICE_LIT(DAV_INBOX);
		request->ask.collection = (struct dav_ask_collection){ 0 };
		dav_ask(request, DAV_ASK_COLLECTION, &place, got_collection);
	}
}
