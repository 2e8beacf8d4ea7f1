/*
 * Reads and writes the events and cards of a migrating collection. They keep
 * their names and bytes, so a client finds them unchanged. Each is fetched by
 * GET: one bad character would spoil the XML of a whole multiget.
 */
#include "base/digest.h"
#include "base/pack.h"
#include "base/text/printable.h"
#include "cmd/dav/migrate.h"
#include "server/admin/dav/batch.h"
#include "vobject/accept.h"

/* ---- the old server ---- */

/* Appends a `struct dav_href` for each member. */
static bool list_members(struct dav_transfer *transfer, struct buf *hrefs,
			 uint64_t *digest_r)
{
	struct dav_migration *migration = transfer->migration;
	const struct xml_node *list = remote_find(
		&migration->remote, transfer->href.path, true, "<D:getetag/>");
	bool whole = false;

	*digest_r = 0;
	if (!list)
		return dav_migration_unreadable(migration);
	XML_FOREACH (list, response) {
		struct dav_href href =
			multistatus_href(migration->remote.arena, response);
		const struct xml_node *etag =
			multistatus_prop(response, NS_DAV, "getetag");
		bool is_self = slice_eq(href.plain, transfer->href.plain);

		if (!xml_is(response, NS_DAV, "response"))
			continue;
		/* A status for the collection itself marks a truncated list. */
		whole = href.name.len > 0 &&
			!(is_self && xml_child(response, NS_DAV, "status"));
		if (!whole)
			break;
		if (is_self)
			continue;
		buf_add(hrefs, &href, sizeof(href));
		*digest_r +=
			xxh3(href.name) ^ (etag ? 3 * xxh3(etag->text) : 0);
	}
	return whole ||
	       dav_migration_note(
		       migration, SEVERITY_FAILURE,
		       "the old server's list of its entries is incomplete");
}

static json_t *name_here(enum dav_kind kind, struct slice name)
{
	json_t *kept = NULL;

	if (name.len <= DAV_NAME_MAX && printable_span(name) == name.len &&
	    slice_find(name, '/') == name.len &&
	    !slice_has_prefix(SLICE_LIT(".."), name))
		kept = json_stringn((const char *)name.data, name.len);
	return kept ? kept : ctl_dav_resource_name(kind, name);
}

/* Returns NULL, or why the object cannot be stored here. */
static const char *take_object(struct dav_transfer *transfer, json_t *name,
			       struct slice body)
{
	struct dav_migration *migration = transfer->migration;
	struct arena *arena = migration->remote.arena;
	struct vobject_summary summary;
	struct vobject_problem problem;
	struct slice text = body;

	if (vobject_accept(arena, migration->kind == DAV_ADDRESSBOOK, &text,
			   &summary, &problem))
		return arena_printf(arena, "line %u: %s", problem.line,
				    problem.text);
	if (text.len > DAV_RESOURCE_MAX)
		return "it is larger than 10 MiB";
	if (json_object_get(transfer->old_names, summary.uid))
		return arena_printf(arena, "%s has the same UID",
				    ctl_text(transfer->old_names, summary.uid));
	if (field_set(transfer->old[PART_OBJECTS], summary.uid,
		      json_stringn((const char *)text.data, text.len)))
		return "it is not UTF-8";
	json_object_set(transfer->old_names, summary.uid, name);
	transfer->bytes += text.len;
	if (text.data != body.data)
		dav_migration_note(migration, SEVERITY_WARNING,
				   "%s is not valid, and its copy is repaired",
				   json_string_value(name));
	if (vobject_has_managed_attachment(text))
		dav_migration_note(migration, SEVERITY_LOSS,
				   "%s links to an attachment that stays on "
				   "the old server",
				   json_string_value(name));
	return NULL;
}

/* False: the old server fails, and not just for this object. */
static bool take_response(struct dav_transfer *transfer, struct dav_href href,
			  const struct io_http_response *response)
{
	json_t *name = name_here(transfer->migration->kind, href.name);
	const char *why = response->status == 200
				  ? take_object(transfer, name,
						buf_slice(&response->body))
				  : response->why;
	bool fails = (response->err && !response->too_large) ||
		     response->status == 401 || response->status == 429 ||
		     response->status > 501;

	if (why) {
		slice_set_add(&transfer->skipped, ctl_dav_slice(name));
		dav_migration_note(transfer->migration,
				   fails ? SEVERITY_FAILURE : SEVERITY_LOSS,
				   "cannot copy %.*s: %s", SLICE_FMT(href.name),
				   why);
	}
	json_decref(name);
	return !fails;
}

bool dav_transfer_fetch(struct dav_transfer *transfer)
{
	struct dav_migration *migration = transfer->migration;
	struct io_http_call calls[REMOTE_GETS_MAX];
	struct buf list = { 0 };
	bool good = list_members(transfer, &list, &transfer->listing);
	const struct dav_href *hrefs = (const void *)list.data;
	size_t total = list.len / sizeof(*hrefs);

	for (size_t at = 0; good && at < total; at += REMOTE_GETS_MAX) {
		size_t count = total - at < REMOTE_GETS_MAX ? total - at
							    : REMOTE_GETS_MAX;

		ctl_draw_progress(migration->options->ctl, at, total,
				  migration->user);
		remote_get(&migration->remote, hrefs + at, count, calls);
		for (size_t i = 0; i < count; i++) {
			good = good && take_response(transfer, hrefs[at + i],
						     &calls[i].response);
			buf_fini(&calls[i].response.body);
		}
		if (transfer->bytes > CTL_DAV_FILE_MAX)
			good = dav_migration_note(migration, SEVERITY_FAILURE,
						  "it is larger than 1 GiB; "
						  "import it from files");
	}
	buf_fini(&list);
	return good;
}

void dav_transfer_check_source(struct dav_transfer *transfer)
{
	struct buf list = { 0 };
	uint64_t digest;

	if (list_members(transfer, &list, &digest) &&
	    digest != transfer->listing)
		dav_migration_note(transfer->migration, SEVERITY_FAILURE,
				   "it has changed on the old server "
				   "meanwhile; run the command again");
	buf_fini(&list);
}

/* ---- this cluster ---- */

static bool take_page(struct dav_transfer *transfer, const json_t *page)
{
	const char *lost =
		json_string_value(ctl_dav_item(page, "unreadable", 0));

	for (size_t i = 0; ctl_dav_item(page, "objects", i); i++) {
		const char *uid =
			json_string_value(ctl_dav_item(page, "uids", i));

		json_object_set(transfer->here[PART_OBJECTS], uid,
				ctl_dav_item(page, "objects", i));
		json_object_set(transfer->names, uid,
				ctl_dav_item(page, "names", i));
		json_object_set(transfer->etags, uid,
				ctl_dav_item(page, "etags", i));
	}
	return !lost ||
	       dav_migration_note(transfer->migration, SEVERITY_FAILURE,
				  "no node can read %s; see `murderctl status`",
				  lost);
}

bool dav_transfer_load(struct dav_transfer *transfer)
{
	json_t *page = NULL;
	bool good;

	json_object_clear(transfer->here[PART_OBJECTS]);
	do {
		json_t *args = FIELDS(
			"cursor", json_incref(json_object_get(page, "cursor")));

		json_decref(page);
		page = dav_migration_call(transfer->migration, "dav.read", args,
					  SLICE_NONE);
		good = page && take_page(transfer, page);
	} while (good && json_object_get(page, "cursor"));
	json_decref(page);
	return good;
}

struct batch {
	struct dav_transfer *transfer;
	json_t *names, *etags;
	struct buf data;
	bool failed;
};

static void send_batch(struct batch *batch)
{
	struct dav_migration *migration = batch->transfer->migration;
	json_t *result = NULL, *outcome;

	if (!batch->failed && batch->data.len > 0) {
		result = dav_migration_call(
			migration, "dav.put",
			json_pack("{s:O, s:O, s:I}", "names", batch->names,
				  "etags", batch->etags, "size",
				  (json_int_t)batch->data.len),
			buf_slice(&batch->data));
		batch->failed = !result;
	}
	for (size_t i = 0; (outcome = ctl_dav_item(result, "results", i));
	     i++) {
		const char *why =
			slice_eq(ctl_dav_slice(outcome), SLICE_LIT("present"))
				? "another entry here has its name or UID"
				: ctl_text(outcome, "refused");

		if (*why)
			dav_migration_note(migration, SEVERITY_LOSS,
					   "cannot write %s: %s",
					   json_string_value(json_array_get(
						   batch->names, i)),
					   why);
	}
	json_decref(result);
	json_array_clear(batch->names);
	json_array_clear(batch->etags);
	buf_clear(&batch->data);
}

/* The ETag protects what a client has written here since it was read. */
static void add(struct batch *batch, const char *uid, const json_t *text)
{
	const struct dav_transfer *transfer = batch->transfer;
	json_t *name = json_object_get(transfer->names, uid);

	json_array_append(batch->names,
			  name ? name
			       : json_object_get(transfer->old_names, uid));
	field_append(batch->etags, json_string(ctl_text(transfer->etags, uid)));
	pack_bytes(&batch->data, ctl_dav_slice(text));
	if (json_array_size(batch->names) == ADMIN_DAV_BATCH_COUNT ||
	    batch->data.len >= ADMIN_DAV_BATCH_BYTES)
		send_batch(batch);
}

bool dav_transfer_store(struct dav_transfer *transfer, json_t *wanted)
{
	struct batch batch = { .transfer = transfer,
			       .names = json_array(),
			       .etags = json_array() };
	json_t *here = transfer->here[PART_OBJECTS], *text;
	const char *uid;

	json_object_foreach(here, uid, text)
	{
		if (!json_object_get(wanted, uid) &&
		    !slice_set_has(&transfer->skipped,
				   slice_str(ctl_text(transfer->names, uid))))
			add(&batch, uid, NULL);
	}
	send_batch(&batch);
	json_object_foreach(wanted, uid, text)
	{
		if (!json_equal(text, json_object_get(here, uid)))
			add(&batch, uid, text);
	}
	send_batch(&batch);
	json_decref(batch.names);
	json_decref(batch.etags);
	buf_fini(&batch.data);
	return !batch.failed;
}
