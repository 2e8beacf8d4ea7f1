/*
 * Asks one source after another (source_listing.h).
 */
#include "server/sources/source_listing.h"

#include "node/core/node.h"

static unsigned listed_sources(const struct settings *settings)
{
	return (settings->ldap.servers.count > 0 ? EXTERNAL_LDAP : 0U) |
	       (settings->sources.sql.iterate_query ? EXTERNAL_SQL : 0U) |
	       (settings->sources.passwd_file.path ? EXTERNAL_PASSWD_FILE : 0U);
}

const char *source_listing_obstacle(const struct settings *settings)
{
	const struct settings_sources *sources = &settings->sources;

	if (sources->sql.driver && !sources->sql.iterate_query)
		return "SQL needs sql.iterate_query to list its users";
	if (sources->http.user_urls.count > 0 || settings->pam.service)
		return "the users of HTTP and PAM cannot be listed";
	if (listed_sources(settings) == 0)
		return "this node has no account source that lists its users";
	return NULL;
}

static void ask_next(struct source_listing *listing)
{
	unsigned source = listing->unasked & -listing->unasked;

	listing->unasked &= ~source;
	listing->ask.question = (struct external_question){
		.lists = true,
		.is_mail = true, /* so that it waits behind no login */
		.skips = ~source,
	};
	external_ask(listing->flow->node, &listing->ask);
}

static void answered(struct task *task)
{
	struct source_listing *listing =
		container_of(task, struct source_listing, ask.task);
	struct external_answer *answer = &listing->ask.answer;
	enum err err = answer->err ? ERR_UNAVAILABLE : ERR_NONE;

	if (err)
		buf_add_str(&listing->why,
			    answer->why ? answer->why
					: "the settings have changed");
	buf_add_slice(&listing->names, answer->listed);
	arena_fini(&answer->arena);
	if (!err && listing->unasked != 0)
		ask_next(listing);
	else
		flow_resume(listing->flow, err);
}

struct flow_next source_listing_await(struct source_listing *listing,
				      struct flow *flow, unsigned next)
{
	listing->flow = flow;
	listing->unasked = listed_sources(flow->node->settings);
	listing->ask.home = flow->home;
	listing->ask.done = answered;
	ask_next(listing);
	return flow_wait(next);
}

void source_listing_fini(struct source_listing *listing)
{
	buf_fini(&listing->names);
	buf_fini(&listing->why);
}
