#include "operator.h"

#include <jansson.h>
#include <stdlib.h>
#include <string.h>

#include "../clients/chat.h"
#include "../fail.h"
#include "base/mem.h"

#define PAUSE_MS_MAX 1500 /* between two commands */
#define INSPECT_MS 60000
#define AGE_MS 2000 /* dates are in seconds */

static struct {
	struct world *world;
	struct random *random;
	struct talk talk;
	struct sim_event next;
	bool has_recalled;
} op;

static void command(struct sim_event *event);

static void go_on(struct talk *talk unused_arg)
{
	sim_set_in(NULL, &op.next,
		   random_range(op.random, 1, PAUSE_MS_MAX) * SIM_MS, command);
}

static void answered(struct talk *talk, struct slice line)
{
	if (slice_has_prefix(line, slice_str("{\"v\":1,\"progress\"")))
		return;
	trace("operator: %.*s", SLICE_FMT(line));
	talk_end(talk);
	go_on(talk);
}

static void command(struct sim_event *event unused_arg)
{
	static const struct talk_ops ops = { answered, go_on };
	static const char *const verbs[] = { "flush",  "flush",   "flush",
					     "recall", "inspect", "resume" };
	struct world *world = op.world;
	const struct world_node *node =
		&world->nodes[chat_any_node(world, op.random)];
	const char *verb =
		verbs[random_range(op.random, 0, ARRAY_LEN(verbs) - 1)];

	if (!node->is_up) {
		go_on(NULL);
		return;
	}
	if (op.has_recalled)
		verb = "resume";
	op.has_recalled = strcmp(verb, "recall") == 0;
	trace("operator: n%u: objects %s", node->number, verb);
	talk_begin(&op.talk, world->client_loop, node->settings.admin_socket,
		   &ops);
	talk_say(&op.talk, "{\"v\":1,\"cmd\":\"objects.%s\",\"args\":{}}\n",
		 verb);
}

void operator_begin(struct world *world, struct random *random)
{
	op.world = world;
	op.random = random;
	go_on(NULL);
}

void operator_stop(void)
{
	sim_cancel(&op.next);
	if (talk_is_open(&op.talk))
		talk_end(&op.talk);
}

void operator_expect(struct world *world, const char *cmd)
{
	unsigned node = chat_any_node(world, op.random);
	char *text = world_ask(world, node, cmd, "");
	json_t *answer = text ? json_loads(text, 0, NULL) : NULL;
	const json_t *result = json_object_get(answer, "result");

	if (!result || json_array_size(json_object_get(result, "problems")) > 0)
		fail("all is well, and yet %s fails on n%u: %.400s", cmd, node,
		     text ? text : "no answer");
	trace("operator: n%u: %s: %s", node, cmd, text);
	json_decref(answer);
	mem_free(text);
}

/* An answer whose result is the size of a document that follows it. */
struct page {
	struct talk talk;
	size_t size;
};

static void page_begins(struct talk *talk, struct slice line)
{
	json_t *answer = json_loadb((const char *)line.data, line.len, 0, NULL);
	json_int_t size = json_integer_value(
		json_object_get(json_object_get(answer, "result"), "size"));

	if (size == 0)
		fail("all is well, and yet objects.inspect fails: %.*s",
		     SLICE_FMT(line));
	container_of(talk, struct page, talk)->size = (size_t)size;
	json_decref(answer);
}

static void page_is_cut(struct talk *talk unused_arg)
{
	fail("objects.inspect ends without an answer");
}

static bool page_has_come(struct world *world unused_arg, void *arg)
{
	const struct page *page = arg;

	return page->size > 0 && talk_rest(&page->talk).len == page->size;
}

static json_t *inspect(struct world *world, unsigned node, const json_t *from)
{
	static const struct talk_ops ops = { page_begins, page_is_cut };
	char *args = json_dumps(from, 0);
	struct page page = { 0 };
	json_t *document;

	talk_begin(&page.talk, world->client_loop,
		   world->nodes[node].settings.admin_socket, &ops);
	talk_say(&page.talk,
		 "{\"v\":1,\"cmd\":\"objects.inspect\",\"args\":%s}\n", args);
	free(args);
	if (!world_await(world, INSPECT_MS, page_has_come, &page))
		fail("n%u does not answer objects.inspect", node);
	document = json_loadb((const char *)talk_rest(&page.talk).data,
			      page.size, 0, NULL);
	if (!document || json_object_get(document, "failure"))
		fail("n%u cannot check an object: %.*s", node,
		     SLICE_FMT(talk_rest(&page.talk)));
	talk_end(&page.talk);
	return document;
}

json_t *operator_verify(struct world *world)
{
	unsigned node = chat_any_node(world, op.random);
	json_t *messages = json_array();

	for (json_t *from = json_object(); from;) {
		json_t *page = inspect(world, node, from);

		json_decref(from);
		from = json_incref(json_object_get(page, "next"));
		(void)json_array_extend(messages,
					json_object_get(page, "messages"));
		json_decref(page);
	}
	return messages;
}

void operator_flush(struct world *world)
{
	sim_pass(AGE_MS * SIM_MS);
	operator_expect(world, "objects.flush");
}
