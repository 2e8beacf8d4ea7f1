/*
 * The page of a challenge (challenge.h). The answer is in the directory. The
 * authority asks right after it was written, so a miss needs a read index.
 */
#include "server/certificate/challenge.h"

#include "base/mem.h"
#include "server/certificate/schedule.h"

#define PATH SLICE_LIT("/.well-known/acme-challenge/")

struct lookup {
	struct flow flow;
	struct http_page_request *request;
	struct slice token;
	struct acme_attempt attempt;
};

static bool has_path(struct http_host *host unused_arg, struct slice path)
{
	return slice_has_prefix(path, PATH);
}

static enum err find_answer(struct flow *flow, struct store_txn *txn)
{
	struct lookup *lookup = flow->owner;
	enum err err = acme_attempt_read(txn, &lookup->attempt);
	struct slice answer = slice_str(lookup->attempt.challenge);

	if (!err && !slice_eq(slice_cut(&answer, '.'), lookup->token))
		err = ERR_NOTFOUND;
	return err;
}

static struct flow_next find(struct flow *flow)
{
	if (flow_read(flow, 0, find_answer) == ERR_NONE)
		return flow_end(flow, ERR_NONE);
	return flow_read_directory(flow, find_answer, FLOW_DONE);
}

static const struct flow_step steps[] = {
	{ "find the answer", find, THEN_END },
};

static const struct flow_table table = FLOW_TABLE("a challenge", steps);

static void found(struct flow *flow)
{
	struct lookup *lookup = flow->owner;
	struct http_response response = { .status = 200 };

	if (flow->err)
		response.status = flow->err == ERR_NOTFOUND ? 404 : 503;
	else
		response.body = slice_str(lookup->attempt.challenge);
	http_page_respond(lookup->request, &response);
	mem_free(lookup);
}

static void serve(struct http_page_request *request)
{
	const struct server_loop *loop = request->gate->dialog->head.loop;
	const struct http_field allow = { SLICE_LIT("Allow"),
					  SLICE_LIT("GET, HEAD") };
	const struct http_request *http = request->http;
	struct slice token = slice_from(http->path, PATH.len);
	struct lookup *lookup;

	if (!has_path(NULL, http->path) || !acme_is_token(token)) {
		http_page_respond(request,
				  &(struct http_response){ .status = 404 });
		return;
	}
	if (!slice_eq(http->method, SLICE_LIT("GET")) &&
	    !slice_eq(http->method, SLICE_LIT("HEAD"))) {
		http_page_respond(request,
				  &(struct http_response){ .status = 405,
							   .fields = &allow,
							   .field_count = 1 });
		return;
	}
	lookup = mem_zalloc(1, sizeof(*lookup));
	lookup->request = request;
	lookup->token = token;
	flow_init(&lookup->flow, loop->node, loop->io, lookup);
	flow_start(&lookup->flow, &table, found);
}

const struct http_page acme_challenge_page = {
	{ &http_page_ops, has_path, "acme" },
	serve,
};
