/*
 * GET and HEAD of a collection: all its resources as one .ics or .vcf file,
 * streamed a page at a time (request.h).
 */
#include <inttypes.h>

#include "base/digest.h"
#include "base/text/unicode.h"
#include "dav/request.h"
#include "vobject/file.h"

static void ask_page(struct dav_request *request, struct slice cursor);

static void write_page(struct dav_request *request)
{
	const struct dav_ask_list *ask = &request->ask.list;

	for (; request->index < ask->page.count; request->index++) {
		struct slice data = ask->page.resources[request->index].data;

		if (dav_pause(request, write_page))
			return;
		data = utf8_skip_bom(data);
		buf_add_slice(&request->body, data);
		if (!slice_has_suffix(data, SLICE_LIT("\n")))
			buf_add_str(&request->body, "\r\n");
	}
	if (ask->page.more) {
		ask_page(request, ask->cursor);
		return;
	}
	if (request->wanted.join)
		buf_add_str(&request->body, "END:VCALENDAR\r\n");
	dav_stream_end(request);
}

/* A subscriber would take a missing resource for a deleted one. */
static void got_page(struct dav_request *request)
{
	const struct dav_page *page = &request->ask.list.page;
	size_t field_count = request->field_count;

	request->field_count = 0; /* an error has no ETag */
	if (dav_failed(request))
		return;
	for (size_t i = 0; i < page->count; i++) {
		const struct dav_resource *resource = &page->resources[i];

		if (!resource->data_err)
			continue;
		dav_refuse(request, 503,
			   arena_printf(&request->arena,
					"Cannot read %.*s: %s.",
					SLICE_FMT(resource->name),
					err_text(resource->data_err)));
		return;
	}
	request->field_count = field_count;
	write_page(request);
}

static void ask_page(struct dav_request *request, struct slice cursor)
{
	request->ask.list = (struct dav_ask_list){
		.cursor = dav_keep_cursor(request, cursor),
		.page = request->wanted,
	};
	dav_ask_page(request, DAV_ASK_LIST, &request->url.place, got_page);
}

static void begin_calendar(struct dav_request *request)
{
	struct slice title = dav_stored_text(request, DAV_DISPLAYNAME);
	struct vobject_join *head = vobject_join_new();

	request->wanted.join = ARENA_NEW(&request->arena, struct buf);
	vobject_join_begin(head,
			   title.len > 0 ? title : request->url.place.name,
			   &request->body);
	vobject_join_free(&head);
}

/*
 * The ETag covers the sync token and the head of the file. It is weak, because
 * later pages may have later changes. False: the request has been answered.
 */
static bool check_etag(struct dav_request *request)
{
	const struct slice pieces[] = { request->target.collection->token,
					buf_slice(&request->body) };
	const char *etag = arena_printf(&request->arena, "%016" PRIx64,
					xxh3_pieces(pieces, ARRAY_LEN(pieces)));

	return dav_check_weak_etag(request, slice_str(etag));
}

static void resolved(struct dav_request *request)
{
	const struct dav_collection *collection = request->target.collection;
	enum dav_kind kind = request->url.place.kind;

	if (!(collection->rights & DAV_RIGHT_READ))
		request->ask.head.err = ERR_DENIED;
	if (dav_failed(request))
		return;
	if (kind == DAV_CALENDAR)
		begin_calendar(request);
	if (collection->token.len > 0 && !check_etag(request))
		return;
	dav_add_field(request, "X-Content-Type-Options", SLICE_LIT("nosniff"));
	dav_stream_begin(request, 200, dav_media_type(kind));
	request->wanted.with_data = true;
	if (request->method == DAV_HEAD)
		dav_stream_head(request);
	else
		ask_page(request, SLICE_NONE);
}

void dav_get_collection(struct dav_request *request)
{
	dav_resolve(request, resolved);
}
