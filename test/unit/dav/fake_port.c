/*
 * The made-up answers of fake_port.h.
 */
#include "fake_port.h"

#include <stdlib.h>

#include "base/panic.h"
#include "dav/xml.h"

#define ASK(type, head) container_of(head, struct dav_ask_##type, ask)

static struct fake *fake_of(struct dav_port *port)
{
	return container_of(port, struct fake, port);
}

static bool on_login(struct dav_port *port unused_arg, struct dav_login *login)
{
	struct slice value;

	if (!http_request_field(login->http.request, "Authorization", &value))
		login->http.err = ERR_AUTH;
	login->http.user = SLICE_LIT("john");
	return true;
}

static void on_ask(struct dav_port *port, struct dav_ask *ask)
{
	MUST(!fake_of(port)->pending);
	fake_of(port)->pending = ask;
	fake_of(port)->writes += dav_ask_writes(ask->kind);
	fake_of(port)->last_ask = ask->kind;
}

static void on_ended(struct dav_port *port, const struct dav_outcome *outcome)
{
	fake_of(port)->status = outcome->status;
}

static bool on_schedules(struct dav_port *port)
{
	return fake_of(port)->schedules;
}

static void *on_open(struct http_host *host)
{
	return container_of(host, struct fake, host)->session;
}

static const struct http_service_ops ops = { .http = &dav_session_http,
					     .open = on_open };
static const struct http_service service = { .ops = &ops };
static const struct http_service *const services[] = { &service, NULL };

static void on_gone(struct http_host *host)
{
	dav_session_free(&container_of(host, struct fake, host)->session);
}

void fake_init(struct fake *fake)
{
	*fake = (struct fake){
		.port = { on_login, on_ask, on_ended, on_schedules },
		.count = 3,
		.bytes = SLICE_LIT("text"),
	};
	xml_init();
	clock_manual_init(&fake->clock, 0, 0);
	http_host_open(&fake->host, services, &fake->clock.clock);
	fake->session = dav_session_new(&fake->port, fake->host.exchange);
}

void fake_fini(struct fake *fake)
{
	http_host_close(&fake->host, on_gone);
	buf_fini(&fake->acl);
	buf_fini(&fake->out);
}

/* ---- answers ---- */

static struct dav_collection collection_at(const struct fake *fake,
					   struct dav_place place)
{
	static const struct dav_ace acl[] = {
		{ { (const uint8_t *)"group:<a>", 9 }, false, 0x7 },
		{ { (const uint8_t *)"anyone", 6 }, true, 0x118 },
	};
	struct arena *arena = fake->pending->arena;
	struct dav_property *stored = arena_zalloc(arena, 3, sizeof(*stored));

	stored[0].name = SLICE_LIT(DAV_DISPLAYNAME);
	stored[1].name = SLICE_LIT("{urn:x}y");
	stored[2].name = fake->bytes;
	for (size_t i = 0; i < 3; i++)
		stored[i].value = fake->bytes;
	return (struct dav_collection){
		.place = place,
		.rights =
			slice_eq(place.owner, SLICE_LIT("john")) ? 0xfff : 0x7,
		.token = SLICE_LIT("data:,1"),
		.properties = stored,
		.property_count = 3,
		.acl = acl,
		.ace_count = ARRAY_LEN(acl),
	};
}

static void answer_home(const struct fake *fake, struct dav_ask_home *ask)
{
	struct dav_place place = ask->ask.place;

	ask->more = ask->cursor.len == 0;
	ask->cursor = arena_slice(ask->ask.arena, SLICE_LIT("next"));
	place.name = SLICE_LIT("Default");
	if (!ask->more)
		place.owner = SLICE_LIT("jane");
	ask->collections = ARENA_NEW(ask->ask.arena, struct dav_collection);
	*ask->collections = collection_at(fake, place);
	ask->count = 1;
}

static struct dav_resource resource_of(const struct fake *fake,
				       struct slice name)
{
	uint64_t number;

	return (struct dav_resource){
		.name = name,
		.missing = !slice_to_u64(name, UINT32_MAX, &number) ||
			   number >= fake->count,
		.etag = SLICE_LIT("tag"),
		.size = fake->bytes.len,
		.data = fake->bytes,
	};
}

/* The cursor is the number of the next resource. */
static void fill_page(const struct fake *fake, struct slice *cursor, size_t max,
		      struct dav_page *page)
{
	struct arena *arena = fake->pending->arena;
	uint64_t next = 0;

	MUST(cursor->len == 0 || slice_to_u64(*cursor, UINT32_MAX, &next));
	MUST(max > 0 && max <= DAV_PAGE_COUNT && page->count == 0);
	page->resources = arena_zalloc(arena, max, sizeof(*page->resources));
	for (; next < fake->count && page->count < max; next++)
		page->resources[page->count++] = resource_of(
			fake,
			slice_str(arena_printf(arena, "%u", (unsigned)next)));
	page->more = next < fake->count;
	*cursor = slice_str(arena_printf(arena, "%u", (unsigned)next));
}

/* Only some of the names, as when a page is full. */
static void answer_get(const struct fake *fake, struct dav_ask_get *ask)
{
	struct dav_page *page = &ask->page;

	MUST(ask->count > 0 && ask->count <= DAV_PAGE_COUNT);
	page->count = (ask->count + 1) / 2;
	page->resources = arena_zalloc(ask->ask.arena, page->count,
				       sizeof(*page->resources));
	for (size_t i = 0; i < page->count; i++)
		page->resources[i] = resource_of(fake, ask->names[i]);
}

static void answer_principals(const struct fake *fake,
			      struct dav_ask_principals *ask)
{
	ask->principals = ARENA_NEW(ask->ask.arena, struct dav_principal);
	*ask->principals = (struct dav_principal){
		.name = SLICE_LIT("jane"),
		.is_group = ask->group,
		.addresses = &fake->bytes,
		.address_count = 1,
		.full_name = fake->schedules ? fake->bytes : SLICE_NONE,
		.related = &fake->bytes,
		.related_count = 1,
	};
	ask->count = 1;
}

static void answer_availability(const struct fake *fake,
				struct dav_ask_availability *ask)
{
	ask->answers = ARENA_NEW(ask->ask.arena, struct dav_availability);
	*ask->answers =
		(struct dav_availability){ fake->bytes, "2.0", ask->data };
	ask->count = 1;
}

static void note_acl(struct fake *fake, const struct dav_ask_set_acl *ask)
{
	buf_clear(&fake->acl);
	for (size_t i = 0; i < ask->count; i++)
		buf_printf(&fake->acl, "%s%.*s=%x ",
			   ask->acl[i].negative ? "-" : "",
			   SLICE_FMT(ask->acl[i].identifier),
			   ask->acl[i].rights);
}

static void fill(struct fake *fake, struct dav_ask *ask)
{
	struct dav_ask_changes *changes = ASK(changes, ask);

	if (ask->kind == DAV_ASK_PRINCIPALS)
		answer_principals(fake, ASK(principals, ask));
	if (ask->kind == DAV_ASK_HOME)
		answer_home(fake, ASK(home, ask));
	if (ask->kind == DAV_ASK_COLLECTION)
		ASK(collection, ask)->collection =
			collection_at(fake, ask->place);
	if (ask->kind == DAV_ASK_GET)
		answer_get(fake, ASK(get, ask));
	if (ask->kind == DAV_ASK_LIST)
		fill_page(fake, &ASK(list, ask)->cursor, DAV_PAGE_COUNT,
			  &ASK(list, ask)->page);
	if (ask->kind == DAV_ASK_CHANGES) {
		fill_page(fake, &changes->cursor, changes->max, &changes->page);
		changes->token = changes->cursor;
	}
	if (ask->kind == DAV_ASK_AVAILABILITY)
		answer_availability(fake, ASK(availability, ask));
	if (ask->kind == DAV_ASK_PUT)
		ASK(put, ask)->etag = SLICE_LIT("new");
	if (ask->kind == DAV_ASK_SET_ACL)
		note_acl(fake, ASK(set_acl, ask));
}

void fake_answer(struct fake *fake)
{
	if (fake->asks++ >= fake->good_asks)
		fake->pending->err = fake->err;
	if (!fake->pending->err)
		fill(fake, fake->pending);
	fake->pending = NULL;
	dav_session_answer(fake->session);
}

/* ---- driving ---- */

void fake_settle(struct fake *fake)
{
	struct buf *out = http_exchange_output(fake->host.exchange);

	while (fake->pending || out->len > 0) {
		size_t memory = dav_session_memory(fake->session) + out->cap;

		if (memory > fake->most_memory)
			fake->most_memory = memory;
		if (fake->pending) {
			fake_answer(fake);
			continue;
		}
		buf_add_slice(&fake->out, buf_slice(out));
		buf_clear(out);
		dav_session_sent(fake->session);
	}
}

void fake_end(struct fake *fake)
{
	http_host_stop(&fake->host, false);
	dav_session_end(fake->session);
}

void fake_feed(struct fake *fake, struct slice in, size_t step)
{
	while (in.len > 0 && http_exchange_wants_input(fake->host.exchange)) {
		size_t taken = http_exchange_feed(fake->host.exchange,
						  slice_first(in, step));

		MUST(taken > 0);
		in = slice_from(in, taken);
		fake_settle(fake);
	}
}

void fake_request(const char *method_and_path, const char *fields,
		  struct slice body, struct buf *out)
{
	buf_printf(out,
		   "%s HTTP/1.1\r\nHost: a\r\nAuthorization: a\r\n%s"
		   "Content-Length: %zu\r\n\r\n",
		   method_and_path, fields, body.len);
	buf_add_slice(out, body);
}

/* ---- responses ---- */

static size_t find(struct slice text, const char *part)
{
	size_t at = 0;

	while (at < text.len &&
	       !slice_has_prefix(slice_from(text, at), slice_str(part)))
		at++;
	return at;
}

bool fake_has(struct slice text, const char *part)
{
	return find(text, part) < text.len;
}

bool fake_take_response(struct slice *out, struct slice *head_r,
			struct buf *body)
{
	static const char length[] = "\nContent-Length: ";
	size_t len = 0;

	*head_r = slice_first(*out, find(*out, "\r\n\r\n") + 4);
	*out = slice_from(*out, head_r->len);
	if (!fake_has(*head_r, "\nTransfer-Encoding: chunked")) {
		if (fake_has(*head_r, length))
			len = strtoul((const char *)head_r->data +
					      find(*head_r, length) +
					      strlen(length),
				      NULL, 10);
		buf_add_slice(body, slice_first(*out, len));
		*out = slice_from(*out, len);
		return head_r->len > 0;
	}
	while (out->len > 0) {
		len = strtoul((const char *)slice_cut(out, '\n').data, NULL,
			      16);
		buf_add_slice(body, slice_first(*out, len));
		*out = slice_from(*out, len + 2);
		if (len == 0)
			return true;
	}
	return false;
}
