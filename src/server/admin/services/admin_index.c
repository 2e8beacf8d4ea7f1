/*
 * `murderctl index status`, `index update` and `index rebuild`. The last two
 * request a pass and watch it. The pass goes on if the caller disconnects.
 */
#include "server/admin/services/admin_index.h"

#include "server/admin/admin_call.h"
#include "server/mail/mailbox/mail_service.h"
#include "server/mail/search/document_text.h"
#include "server/mail/search/search_index.h"

#define WATCH_MS 100

json_t *admin_index_json(const struct node *node)
{
	static const char *const states[] = {
		[SEARCH_INDEX_OFF] = "off",
		[SEARCH_INDEX_UPDATING] = "updating",
		[SEARCH_INDEX_CURRENT] = "current",
		[SEARCH_INDEX_NO_SPACE] = "no_space",
		[SEARCH_INDEX_FAILING] = "failing",
	};
	struct search_index_status status = { .state = SEARCH_INDEX_OFF };
	json_t *result;

	if (search_index_of(node))
		search_index_get_status(search_index_of(node), &status);
	result = FIELDS("state", states[status.state], "messages",
			status.messages, "bytes", status.bytes, "files",
			status.files, "searches", status.searches, "ruled_out",
			status.ruled_out, "discarded", status.discarded,
			"unread_documents", status.unread, "reads_pdf",
			document_text_reads_pdf());
	if (status.state == SEARCH_INDEX_UPDATING)
		field_set(result, "progress",
			  FIELDS("done", status.pass_done, "of",
				 status.pass_total));
	return result;
}

void admin_index_status(struct admin_call *call)
{
	admin_ok(call, admin_index_json(call->node));
}

static void refuse_off(struct admin_call *call)
{
	admin_fail(call, ERR_INVALID,
		   "the search index is off on this node; set search.index = "
		   "true and run `murderctl reload`");
}

static void watch_stop(struct admin_call *call)
{
	admin_fail(call, ERR_UNAVAILABLE,
		   "this node is shutting down; indexing continues after the "
		   "next start");
}

static void watch_look(struct admin_call *call)
{
	const uint64_t *ticket = call->state;
	struct search_index *index = search_index_of(call->node);
	bool served = search_index_has_served(index, *ticket);
	struct search_index_status status;

	search_index_get_status(index, &status);
	if (status.state == SEARCH_INDEX_OFF) {
		refuse_off(call);
	} else if (status.state == SEARCH_INDEX_NO_SPACE) {
		admin_fail(call, ERR_FULL,
			   "the search index is incomplete: less than twice "
			   "store.space_min is free on the disk");
	} else if (status.state == SEARCH_INDEX_FAILING) {
		admin_fail(call, ERR_IO,
			   "the search index is incomplete: it cannot be "
			   "written; see the log of murderd");
	} else if (served && status.skipped) {
		admin_fail(call, ERR_UNAVAILABLE,
			   "the search index is incomplete: a replica on this "
			   "node cannot be read; see `murderctl status`");
	} else if (served || admin_is_gone(call)) {
		admin_index_status(call);
	} else {
		admin_progress_step(call, SLICE_LIT("indexing messages"),
				    status.pass_done, status.pass_total);
		admin_after(call, WATCH_MS, watch_look);
	}
}

static void request(struct admin_call *call, bool rebuild)
{
	uint64_t *ticket = admin_new_state(call, sizeof(*ticket), NULL);

	if (call->node->is_witness) {
		admin_fail(call, ERR_CANNOT,
			   "a witness has no search index; run the command on "
			   "a full node");
		return;
	}
	if (!call->node->settings->search_index ||
	    !search_index_of(call->node)) {
		refuse_off(call);
		return;
	}
	*ticket = search_index_request(search_index_of(call->node), rebuild);
	if (admin_is(call, "wait", "no")) {
		admin_index_status(call);
		return;
	}
	call->stop = watch_stop;
	watch_look(call);
}

void admin_index_update(struct admin_call *call)
{
	request(call, false);
}

void admin_index_rebuild(struct admin_call *call)
{
	request(call, true);
}
