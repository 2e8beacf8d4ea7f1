/*
 * The search for mailboxes with kept messages (kept_search.h).
 *
 * It goes through the groups twice. A user who moves meanwhile to a group that
 * was already asked is then found the second time.
 */
#include "server/admin/helpdesk/kept_search.h"

#include <stdlib.h>

#include "base/compare.h"
#include "server/core/json/json_fields.h"
#include "server/admin/deleted/admin_query.h"

enum {
	PROBE,
	READ,
	NOTE
};

static struct kept_search *search_of(struct flow *flow)
{
	return container_of(flow, struct kept_search, flow);
}

static uint32_t present_group(const struct kept_search *search)
{
	return (uint32_t)json_integer_value(json_array_get(search->groups, 0));
}

static struct flow_next probe(struct flow *flow)
{
	struct kept_search *search = search_of(flow);
	json_t *again;

	search->groups_err =
		group_probe_ask_all(flow, &search->probe, search->groups);
	again = json_copy(search->groups);
	json_array_extend(search->groups, again);
	json_decref(again);
	return group_probe_await(flow, &search->probe, READ);
}

static struct flow_next read_page(struct flow *flow)
{
	struct kept_search *search = search_of(flow);
	uint32_t group = present_group(search);

	if (search->groups_err || group == 0)
		return flow_end(flow, search->groups_err);
	if (id_set_has(&search->probe.unavailable, group))
		return flow_check(flow, ERR_UNAVAILABLE, NOTE);
	return admin_mail_read(
		flow, &search->mail, group,
		FIELDS("keeping_after", search->after, "pull", search->pull),
		NOTE);
}

static void note_unavailable(struct kept_search *search)
{
	json_t *group = json_array_get(search->groups, 0);

	id_set_add(&search->probe.unavailable, present_group(search));
	for (size_t i = 0; i < json_array_size(search->unavailable); i++)
		if (json_equal(json_array_get(search->unavailable, i), group))
			return;
	json_array_append(search->unavailable, group);
}

static struct flow_next note(struct flow *flow)
{
	struct kept_search *search = search_of(flow);
	const json_t *answer = flow->err ? NULL : search->mail.answer;
	const json_t *ids = json_object_get(answer, "mailboxes");

	if (flow->err)
		note_unavailable(search);
	for (size_t i = 0; i < json_array_size(ids); i++) {
		uint64_t id =
			(uint64_t)json_integer_value(json_array_get(ids, i));

		buf_add(&search->ids, &id, sizeof(id));
	}
	search->after = field_number(answer, "next");
	if (search->after == 0)
		json_array_remove(search->groups, 0);
	return flow_go(flow, READ);
}

static const struct flow_step steps[] = {
	[PROBE] = { "probe the groups", probe, THEN(READ) },
	[READ] = { "ask a group", read_page, THEN(NOTE) },
	[NOTE] = { "note its mailboxes", note, THEN(READ), TAKES_ERRORS },
};

static const struct flow_table table =
	FLOW_TABLE("the search for kept messages", steps);

static void ended(struct flow *flow)
{
	struct kept_search *search = search_of(flow);
	uint64_t *ids = (void *)search->ids.data;
	size_t count = search->ids.len / sizeof(*ids);
	size_t distinct = 0;

	if (count > 0)
		qsort(ids, count, sizeof(*ids), compare_u64);
	for (size_t i = 0; i < count; i++)
		if (distinct == 0 || ids[distinct - 1] != ids[i])
			ids[distinct++] = ids[i];
	search->ids.len = distinct * sizeof(*ids);
	flow_resume(search->caller, flow->err);
}

struct flow_next kept_search_run(struct flow *flow, struct kept_search *search,
				 unsigned next)
{
	search->caller = flow;
	search->groups = json_array();
	search->unavailable = json_array();
	search->mail.query.handler = &admin_query;
	flow_init(&search->flow, flow->node, flow->loop, flow->owner);
	flow_start(&search->flow, &table, ended);
	return flow_wait(next);
}

bool kept_search_has(const struct kept_search *search, uint64_t mailbox)
{
	return search->ids.len > 0 && bsearch(&mailbox, search->ids.data,
					      search->ids.len / sizeof(mailbox),
					      sizeof(mailbox), compare_u64);
}

void kept_search_fini(struct kept_search *search)
{
	buf_fini(&search->ids);
	json_decref(search->unavailable);
	json_decref(search->groups);
	admin_mail_fini(&search->mail);
	group_probe_fini(&search->probe);
}
