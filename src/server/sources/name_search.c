/*
 * list the users -> search the listing on a worker -> wake those it served
 */
#include "server/sources/name_search.h"

#include "cluster/directory/accounts/people.h"
#include "cluster/directory/accounts/user_lookup.h"
#include "node/core/node.h"
#include "node/settings/user_names.h"

enum {
	LIST,
	SEARCH
};

static struct flow_next list(struct flow *flow)
{
	struct name_searcher *searcher = flow->owner;

	list_splice(&searcher->served, &searcher->waiting);
	if (source_listing_obstacle(flow->node->settings))
		return flow_end(flow, ERR_UNAVAILABLE);
	buf_add_slice(&searcher->domain,
		      user_names_default_domain(flow->node->settings));
	return source_listing_await(&searcher->listing, flow, SEARCH);
}

static void note_name(struct name_searcher *searcher, struct slice name)
{
	LIST_FOREACH (&searcher->served, link) {
		struct name_search *search =
			LIST_ENTRY(link, struct name_search, link);

		for (size_t i = 0; i < NAME_SEARCH_NAMES; i++)
			search->names[i].is_listed |= user_names_are_alike(
				name, search->names[i].name,
				buf_slice(&searcher->domain));
	}
}

static enum err search_listing(struct flow *flow)
{
	struct name_searcher *searcher = flow->owner;
	struct slice rest = buf_slice(&searcher->listing.names);
	struct slice name;

	while (people_list_next(&rest, &name))
		note_name(searcher, name);
	return ERR_NONE;
}

static struct flow_next search(struct flow *flow)
{
	return flow_on_pool(flow, search_listing, FLOW_DONE);
}

static const struct flow_step steps[] = {
	[LIST] = { "list the users", list, THEN(SEARCH), WAITS_LONG },
	[SEARCH] = { "search the listing", search, THEN_END, WAITS_LONG },
};

static const struct flow_table table = FLOW_TABLE("searching for names", steps);

static void finish(struct flow *flow)
{
	struct name_searcher *searcher = flow->owner;
	struct list served = LIST_INIT(served);
	enum err err = flow->err;
	struct list *link;

	list_splice(&served, &searcher->served);
	source_listing_fini(&searcher->listing);
	searcher->listing = (struct source_listing){ 0 };
	buf_fini(&searcher->domain);
	if (!list_empty(&searcher->waiting))
		flow_start(flow, &table, finish);
	while ((link = list_take(&served)))
		flow_resume(LIST_ENTRY(link, struct name_search, link)->waiter,
			    err);
}

void name_searcher_init(struct name_searcher *searcher, struct node *node)
{
	*searcher = (struct name_searcher){ 0 };
	flow_init(&searcher->flow, node, node->main, searcher);
	list_init(&searcher->waiting);
	list_init(&searcher->served);
}

struct flow_next name_search_await(struct name_searcher *searcher,
				   struct name_search *search,
				   struct flow *flow, unsigned next)
{
	search->waiter = flow;
	list_append(&searcher->waiting, &search->link);
	if (!flow_is_active(&searcher->flow))
		flow_start(&searcher->flow, &table, finish);
	return flow_wait(next);
}
