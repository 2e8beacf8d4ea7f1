/*
 * Parses and writes paths (url.h).
 */
#include "dav/url.h"

#include "base/text/ascii.h"
#include "base/text/percent.h"
#include "base/text/unicode.h"
#include "http/request.h"

#define SEGMENTS_MAX 6
#define OWNER_MAX 200

enum {
	USERS,
	GROUPS,
	CALENDARS,
	ADDRESSBOOKS,
};

/* The first four have principals or home sets in them. */
static const char *const folders[] = {
	[USERS] = DAV_PRINCIPALS "user/",
	[GROUPS] = DAV_PRINCIPALS "group/",
	[CALENDARS] = DAV_ROOT "calendars/user/",
	[ADDRESSBOOKS] = DAV_ROOT "addressbooks/user/",
	"/",
	DAV_ROOT,
	DAV_PRINCIPALS,
	DAV_ROOT "calendars/",
	DAV_ROOT "addressbooks/",
};

struct dav_url dav_url_principal(struct slice name, bool is_group)
{
	return (struct dav_url){
		.type = is_group ? DAV_GROUP : DAV_USER,
		.folder = folders[is_group ? GROUPS : USERS],
		.user = name,
	};
}

struct dav_url dav_url_home(enum dav_kind kind, struct slice user)
{
	return (struct dav_url){
		.type = DAV_HOME,
		.folder = folders[kind == DAV_CALENDAR ? CALENDARS
						       : ADDRESSBOOKS],
		.user = user,
		.place = { .kind = kind, .owner = user },
	};
}

struct dav_url dav_url_proxy(struct slice user, bool writes)
{
	struct dav_url url = dav_url_principal(user, false);

	url.type = DAV_PROXY;
	url.proxy_writes = writes;
	return url;
}

const char *dav_url_proxy_name(bool writes)
{
	return writes ? "calendar-proxy-write" : "calendar-proxy-read";
}

struct dav_url dav_url_calendar(struct slice user, struct slice name)
{
	struct dav_url url = dav_url_home(DAV_CALENDAR, user);

	url.type = DAV_COLLECTION;
	url.place.name = name;
	return url;
}

bool dav_url_is(const struct dav_url *url, const char *box)
{
	return url->place.kind == DAV_CALENDAR &&
	       slice_eq(url->place.name, slice_str(box));
}

bool dav_url_is_box(const struct dav_url *url)
{
	return dav_url_is(url, DAV_INBOX) || dav_url_is(url, DAV_OUTBOX);
}

const char *dav_url_subfolder(const char *folder, size_t index)
{
	for (size_t i = 0; i < ARRAY_LEN(folders); i++) {
		struct slice path = slice_str(folders[i]);

		if (!slice_cut_prefix(&path, slice_str(folder)))
			continue;
		if (slice_find(path, '/') + 1 == path.len && index-- == 0)
			return folders[i];
	}
	return NULL;
}

bool dav_place_eq(const struct dav_place *a, const struct dav_place *b)
{
	return a->kind == b->kind && slice_eq(a->owner, b->owner) &&
	       slice_eq(a->name, b->name);
}

/* ---- parsing ---- */

static bool is_name(struct slice name)
{
	return !ascii_has_control(name) && !slice_has(name, '/') &&
	       utf8_valid(name) && !slice_eq(name, SLICE_LIT(".")) &&
	       !slice_eq(name, SLICE_LIT(".."));
}

/* Returns the number of segments, or SIZE_MAX if one is not a valid name. */
static size_t split(struct slice path, struct arena *arena,
		    struct slice segments[SEGMENTS_MAX])
{
	struct buf name = { 0 };
	size_t count = 0;

	while (path.len > 0 && count <= SEGMENTS_MAX) {
		struct slice raw = slice_cut(&path, '/');

		buf_clear(&name);
		if (raw.len == 0)
			continue;
		if (!percent_decode(raw, &name) || !is_name(buf_slice(&name)))
			count = SIZE_MAX;
		else if (count++ < SEGMENTS_MAX)
			segments[count - 1] =
				arena_slice(arena, buf_slice(&name));
	}
	buf_fini(&name);
	return count;
}

/* Returns ARRAY_LEN(folders) if there is none. */
static size_t find_folder(const struct slice *segments, size_t count)
{
	size_t i;

	for (i = 0; i < ARRAY_LEN(folders); i++) {
		struct slice rest = slice_str(folders[i] + 1);
		size_t same = 0;

		while (same < count &&
		       slice_eq(segments[same], slice_cut(&rest, '/')))
			same++;
		if (same == count && rest.len == 0)
			break;
	}
	return i;
}

static struct dav_url nowhere(const char *fault)
{
	return (struct dav_url){ .fault = fault };
}

static struct dav_url in_home(struct dav_url url, const struct slice *names,
			      size_t count)
{
	struct slice name = names[0];
	size_t mark = name.len;

	while (mark > 0 && name.data[mark - 1] != DAV_SHARED_MARK)
		mark--;
	url.place.name = name;
	if (dav_is_users_book(&url.place) || dav_url_is_box(&url))
		mark = 0;
	url.type = count == 1 ? DAV_COLLECTION : DAV_RESOURCE;
	url.is_alias = mark > 0;
	if (url.is_alias)
		url.place.owner = slice_first(name, mark - 1);
	url.place.name = slice_from(name, mark);
	url.name = count == 1 ? SLICE_NONE : names[1];
	if (url.place.owner.len == 0 || url.place.name.len == 0)
		return nowhere("A collection's name cannot contain '~'.");
	if (url.place.owner.len > OWNER_MAX ||
	    url.place.name.len > DAV_COLLECTION_MAX ||
	    url.name.len > DAV_NAME_MAX)
		return nowhere("A name in the URL is too long.");
	return url;
}

static struct dav_url in_principal(struct slice user, struct slice name)
{
	for (int writes = 0; writes < 2; writes++)
		if (slice_eq(name, slice_str(dav_url_proxy_name(writes))))
			return dav_url_proxy(user, writes);
	return nowhere(NULL);
}

static struct slice path_of(struct slice text)
{
	text = slice_first(text, slice_find(text, '?'));
	if (!slice_has_prefix_nocase(text, SLICE_LIT("http://")) &&
	    !slice_has_prefix_nocase(text, SLICE_LIT("https://")))
		return text;
	text = slice_from(text, slice_find(text, '/') + 2);
	return slice_from(text, slice_find(text, '/'));
}

struct dav_url dav_url_parse(struct slice text, struct arena *arena)
{
	struct slice segments[SEGMENTS_MAX];
	struct dav_url url;
	size_t folder;
	size_t count;

	if (text.len > HTTP_TARGET_MAX)
		return nowhere("The URL is too long.");
	count = split(path_of(text), arena, segments);
	if (count == SIZE_MAX)
		return nowhere(
			"A name in the URL is not UTF-8, or contains '/' "
			"or a control character.");
	folder = find_folder(segments, count < 3 ? count : 3);
	if (folder == ARRAY_LEN(folders) || count > SEGMENTS_MAX)
		return nowhere(NULL);
	if (count <= 3)
		return (struct dav_url){ .type = DAV_FOLDER,
					 .folder = folders[folder] };
	if (segments[3].len > OWNER_MAX)
		return nowhere(NULL);
	if (folder == USERS && count == 5)
		return in_principal(segments[3], segments[4]);
	if (folder == USERS || folder == GROUPS)
		return count == 4 ? dav_url_principal(segments[3],
						      folder == GROUPS)
				  : nowhere(NULL);
	url = dav_url_home(folder == CALENDARS ? DAV_CALENDAR : DAV_ADDRESSBOOK,
			   segments[3]);
	return count == 4 ? url : in_home(url, &segments[4], count - 4);
}

/* ---- writing ---- */

static void add_name(struct slice name, struct buf *out)
{
	percent_encode(name, PERCENT_UNRESERVED "@", out);
}

void dav_url_add(const struct dav_url *url, struct buf *out)
{
	buf_add_str(out, url->folder);
	if (url->type == DAV_FOLDER)
		return;
	add_name(url->user, out);
	buf_add_octet(out, '/');
	if (url->type == DAV_PROXY)
		buf_printf(out, "%s/", dav_url_proxy_name(url->proxy_writes));
	if (!(url->type & (DAV_COLLECTION | DAV_RESOURCE)))
		return;
	if (url->is_alias) {
		add_name(url->place.owner, out);
		buf_add_octet(out, DAV_SHARED_MARK);
	}
	add_name(url->place.name, out);
	buf_add_octet(out, '/');
	if (url->type == DAV_RESOURCE)
		add_name(url->name, out);
}
