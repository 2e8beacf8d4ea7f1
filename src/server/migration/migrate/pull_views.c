/*
 * Leaves out views: folders that only show the mail of the others.
 *
 *   PROBE    a folder may be a view if it has \All or \Flagged (RFC 6154), or
 *            if Dovecot says that one of its messages is in another mailbox
 *   DIGEST   if there is such a folder, hash the header and the size of each
 *            message of the tree; a later pass reads only the new ones
 *   JUDGE    leave a view out if ordinary folders have each of its messages
 *
 * The attribute alone is no proof: Gmail keeps archived mail only in \All.
 */
#include <stdlib.h>

#include "base/array.h"
#include "base/compare.h"
#include "base/digest.h"
#include "base/mem.h"
#include "imap/scan.h"
#include "server/migration/migrate/pull_impl.h"

/* Passes in a row in which a view has other mail, after which it is copied. */
#define MISSES_MAX 3

#define HEADER_MAX 1048576 /* bytes; with more, a message equals no other */

static void probe_next(struct pull *pull);
static void begin_digests(struct pull *pull);
static void digest_next(struct pull *pull);
static void judge(struct pull *pull);

static bool is_view(const struct pull *pull, const struct folder *folder)
{
	return folder->listed && folder->status.exists > 0 &&
	       !pull_is_top(pull, folder) && folder->view.misses < MISSES_MAX &&
	       (folder->view.is_virtual ||
		(folder->special_use & (IMAP_USE_ALL | IMAP_USE_FLAGGED)));
}

/* ---- PROBE ---- */

void pull_omit_views(struct pull *pull)
{
	pull->folder = NULL;
	/* These show a Dovecot, whatever its plugins. */
	if (pull_can(pull, "URL-PARTIAL") || pull_can(pull, "SNIPPET=FUZZY"))
		probe_next(pull);
	else
		begin_digests(pull);
}

static void take_origin(struct pull *pull, const struct imap_response *response)
{
	struct slice start = SLICE_LIT("(X-MAILBOX ");
	struct folder *folder = pull->folder;
	struct imap_scan scan = { .arena = &pull->reader.arena };
	struct slice name;

	if (!imap_response_is(response, "FETCH") ||
	    !slice_has_prefix_nocase(response->args, start))
		return;
	scan.pos = response->args.data + start.len;
	scan.end = response->args.data + response->args.len;
	folder->view.is_virtual = imap_scan_astring(&scan, &name) &&
				  !slice_eq(name, buf_slice(&folder->raw)) &&
				  !slice_eq(name, buf_slice(&folder->shown));
}

static void ask_origin(struct pull *pull)
{
	pull->folder->view.probed = true;
	if (!pull->refused && pull->examined.exists > 0) {
		pull_command(pull, "FETCH 1 (X-MAILBOX)");
		pull_send(pull, "");
	}
	pull_await(pull, take_origin, probe_next);
}

static void probe_next(struct pull *pull)
{
	while ((pull->folder = pull_folder_after(pull, pull->folder))) {
		const struct folder *folder = pull->folder;

		if (folder->listed && folder->status.exists > 0 &&
		    !folder->view.probed && !pull_is_top(pull, folder) &&
		    !pull_excludes(pull, folder)) {
			pull_examine(pull, buf_slice(&folder->raw), ask_origin);
			return;
		}
	}
	begin_digests(pull);
}

/* ---- DIGEST ---- */

/* The views come first, so that new mail cannot be in them alone. */
static void begin_digests(struct pull *pull)
{
	pull->digests_views = false;
	PULL_FOREACH (pull, folder) {
		if (is_view(pull, folder) && pull_excludes(pull, folder))
			pull_omit(pull, folder, OMIT_EXCLUDED);
		pull->digests_views |= is_view(pull, folder);
	}
	if (pull->digests_views)
		digest_next(pull);
	else
		pull_finish_survey(pull);
}

static void take_header(struct pull *pull, const struct imap_response *response)
{
	struct folder_view *view = &pull->folder->view;
	struct slice header = buf_slice(&pull->header);
	struct imap_fetched items;

	if (imap_response_is(response, "FETCH") && header.len > 0 &&
	    header.len < HEADER_MAX && view->count < PULL_MESSAGES_MAX &&
	    imap_response_fetch(response, &pull->reader.arena, &items) &&
	    items.uid > view->last_uid) {
		ARRAY_RESERVE(view->digests, view->room, view->count + 1);
		view->digests[view->count++] = (struct message_digest){
			.uid = items.uid,
			.hash = xxh3(header) + items.size,
		};
		pull->counts.progress++;
	}
	buf_clear(&pull->header);
}

void pull_header_data(struct pull *pull, struct slice data)
{
	if (pull->untagged == take_header)
		buf_add_slice(&pull->header,
			      slice_first(data, HEADER_MAX - pull->header.len));
}

static void take_uid(struct pull *pull, const struct imap_response *response)
{
	struct imap_fetched items;

	if (imap_response_is(response, "FETCH") &&
	    imap_response_fetch(response, &pull->reader.arena, &items) &&
	    items.uid != 0 && pull->uids.count < PULL_MESSAGES_MAX)
		uidset_add(&pull->uids, items.uid, items.uid);
}

/* A damaged message may end the connection each time. */
static void headers_interrupted(struct pull *pull)
{
	pull->folder->view.interruptions++;
}

static void headers_read(struct pull *pull)
{
	if (!pull->refused)
		pull->folder->view.state = pull->examined;
	digest_next(pull);
}

static void ask_headers(struct pull *pull)
{
	struct folder_view *view = &pull->folder->view;
	size_t kept = 0;

	view->last_uid = 0;
	for (size_t i = 0; i < view->count; i++) {
		struct message_digest digest = view->digests[i];

		if (!uidset_has(&pull->uids, digest.uid))
			continue;
		view->digests[kept++] = digest;
		if (digest.uid > view->last_uid)
			view->last_uid = digest.uid;
	}
	view->count = kept;
	view->wanted = pull->refused ? 0 : uidset_size(&pull->uids);
	if (kept < view->wanted && view->interruptions < PULL_FAILURES_MAX) {
		buf_clear(&pull->header);
		pull_command(pull, "UID FETCH ");
		buf_add_u64(&pull->out, (uint64_t)view->last_uid + 1);
		buf_printf(&pull->out, ":%u",
			   pull->uids.ranges[pull->uids.count - 1].last);
		pull_send(pull, " (UID RFC822.SIZE BODY.PEEK[HEADER])");
		pull->interrupted = headers_interrupted;
	}
	pull_await(pull, take_header, headers_read);
}

static void ask_uids(struct pull *pull)
{
	struct folder_view *view = &pull->folder->view;

	if (view->state.uidvalidity != pull->examined.uidvalidity)
		view->count = 0;
	view->state = (struct folder_state){
		.uidvalidity = pull->examined.uidvalidity,
	};
	uidset_clear(&pull->uids);
	if (!pull->refused && pull->examined.exists > 0) {
		pull_command(pull, "UID FETCH 1:* (UID)");
		pull_send(pull, "");
	}
	pull_await(pull, take_uid, ask_headers);
}

static bool needs_digests(const struct pull *pull, const struct folder *folder)
{
	const struct folder_state *then = &folder->view.state;
	const struct folder_state *now = &folder->status;

	return folder->listed && is_view(pull, folder) == pull->digests_views &&
	       (now->uidnext == 0 || now->uidnext != then->uidnext ||
		now->uidvalidity != then->uidvalidity ||
		now->exists != then->exists);
}

static void digest_next(struct pull *pull)
{
	do {
		pull->folder = pull_folder_after(pull, pull->folder);
		if (pull->folder == NULL && !pull->digests_views) {
			judge(pull);
			return;
		}
		if (pull->folder == NULL)
			pull->digests_views = false;
	} while (pull->folder == NULL || !needs_digests(pull, pull->folder));
	pull_examine(pull, buf_slice(&pull->folder->raw), ask_uids);
}

/* ---- JUDGE ---- */

/* A miss may be a message that was just expunged, so the next pass decides. */
static void judge_view(struct pull *pull, struct folder *folder,
		       const uint64_t *hashes, size_t count)
{
	struct folder_view *view = &folder->view;
	size_t all = view->wanted > 0 ? view->wanted : folder->status.exists;

	view->unique = all > view->count ? all - view->count : 0;
	for (size_t i = 0; i < view->count; i++)
		view->unique += !bsearch(&view->digests[i].hash, hashes, count,
					 sizeof(*hashes), compare_u64);
	view->misses = view->unique > 0 ? view->misses + 1 : 0;
	/* A doubt drops no earlier copy, and may have no next pass. */
	if (view->misses > 0 &&
	    (folder->staged.uidvalidity != 0 || pull->config.only_surveys))
		view->misses = MISSES_MAX;
	if (view->misses == MISSES_MAX)
		return;
	pull->counts.changes += view->misses > 0;
	pull->counts.retries += view->misses > 0;
	pull_omit(pull, folder, OMIT_VIEW);
}

static void judge(struct pull *pull)
{
	uint64_t *hashes;
	size_t count = 0;

	PULL_FOREACH (pull, folder)
		count += folder->view.count;
	hashes = mem_zalloc(count + 1, sizeof(*hashes));
	count = 0;
	PULL_FOREACH (pull, folder) {
		if (!folder->listed || is_view(pull, folder))
			continue;
		for (size_t i = 0; i < folder->view.count; i++)
			hashes[count++] = folder->view.digests[i].hash;
	}
	qsort(hashes, count, sizeof(*hashes), compare_u64);
	PULL_FOREACH (pull, folder)
		if (is_view(pull, folder))
			judge_view(pull, folder, hashes, count);
	mem_free(hashes);
	pull_finish_survey(pull);
}
