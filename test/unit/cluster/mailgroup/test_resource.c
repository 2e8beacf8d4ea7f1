/*
 * Resources: conditional writes, the indexes, and the changes since a position.
 * group_close verifies the indexes after each test.
 */
#include <criterion/criterion.h>
#include <stdio.h>

#include "../group.h"
#include "base/feature/feature.h"
#include "cluster/mailgroup/mailgroup_kept.h"
#include "cluster/mailgroup/mailgroup_row.h"
#include "cluster/mailgroup/resource/resource.h"

#define BOX 1
#define OTHER 2
#define NAMES 12

static struct group g;
static uint64_t state = 1;

static uint32_t level_8(void *arg unused_arg)
{
	return feature_level(FEATURE_COLLECTIONS);
}

static void setup(void)
{
	group_open(&g);
	g.fsm.cluster_level = level_8;
}

static void teardown(void)
{
	group_close(&g);
}

TestSuite(resource, .init = setup, .fini = teardown);

static unsigned draw(unsigned below)
{
	state = state * 6364136223846793005u + 1442695040888963407u;
	return (unsigned)(state >> 33) % below;
}

/* The body of a version has that many bytes. */
static struct mailgroup_resource_put put_of(uint64_t box, const char *name,
					    const char *uid, unsigned version)
{
	return (struct mailgroup_resource_put){
		.target = { .mailbox = group_target(box),
			    .may_add = true,
			    .may_replace = true,
			    .kinds = UINT8_MAX },
		.record = { .name = slice_str(name),
			    .uid = slice_str(uid),
			    .kind = 1 },
		.hash = group_hash(version),
		.size = version,
	};
}

/* The outcome, or the negated error if there is none. */
static int outcome(enum err encoded, uint16_t kind)
{
	enum err err = group_apply(&g, encoded, kind);
	struct mailgroup_resource_result result;

	if (mailgroup_resource_result(machine_payload(&g.m), &result))
		return -(int)err;
	cr_assert_eq(err,
		     result.outcome < RESOURCE_MISSING ? ERR_NONE : ERR_CANNOT);
	return (int)result.outcome;
}

static int put(struct mailgroup_resource_put command)
{
	return outcome(mailgroup_resource_put_encode(&command, &g.m.body),
		       MAILGROUP_RESOURCE_PUT);
}

static int delete_name(const char *name)
{
	struct mailgroup_resource_delete command = { .mailbox = BOX,
						     .name = slice_str(name) };

	return outcome(mailgroup_resource_delete_encode(&command, &g.m.body),
		       MAILGROUP_RESOURCE_DELETE);
}

static int copy(const char *from, uint64_t box, const char *to, bool move)
{
	struct mailgroup_resource_copy command = {
		.source = { .mailbox = BOX, .name = slice_str(from) },
		.target = put_of(box, to, "", 0).target,
		.name = slice_str(to),
		.move = move,
	};

	return outcome(mailgroup_resource_copy_encode(&command, &g.m.body),
		       MAILGROUP_RESOURCE_COPY);
}

/* 0: there is no such resource. */
static uint64_t version_of(uint64_t box, const char *name)
{
	struct resource found;

	return resource_find(machine_ask(&g.m), box, slice_str(name), &found)
		       ? found.size
		       : 0;
}

static void expect_conflict(int got, const char *name)
{
	struct mailgroup_resource_result result;

	cr_assert_eq(got, RESOURCE_UID_CONFLICT);
	cr_assert_eq(mailgroup_resource_result(machine_payload(&g.m), &result),
		     ERR_NONE);
	cr_assert(slice_eq(result.conflict, slice_str(name)));
}

Test(resource, of_two_conditional_writes_one_wins)
{
	struct mailgroup_resource_put command = put_of(BOX, "a", "x", 1);
	struct resource_condition *condition = &command.target.condition;
	struct sha256 first = group_hash(1);

	condition->match = (struct resource_tags){ .given = true, .any = true };
	cr_assert_eq(put(command), RESOURCE_CONDITION_FAILED);
	*condition =
		(struct resource_condition){ .none_match = condition->match };
	cr_assert_eq(put(command), RESOURCE_CREATED);
	cr_assert_eq(put(command), RESOURCE_CONDITION_FAILED);

	command = put_of(BOX, "a", "x", 2);
	condition->match.given = true;
	cr_assert_eq(put(command), RESOURCE_CONDITION_FAILED);
	condition->match.tags = slice_of(first.octets, RESOURCE_TAG_SIZE);
	cr_assert_eq(put(command), RESOURCE_REPLACED);
	cr_assert_eq(put(command), RESOURCE_CONDITION_FAILED);
	cr_assert_eq(group_usage(&g, group_target(BOX).root).octets, 2);
	cr_assert_not(mailgroup_kept_exists(machine_ask(&g.m), BOX));
}

Test(resource, a_uid_has_one_name_in_a_collection)
{
	cr_assert_eq(put(put_of(BOX, "a", "x", 1)), RESOURCE_CREATED);
	cr_assert_eq(put(put_of(BOX, "b", "y", 2)), RESOURCE_CREATED);
	expect_conflict(put(put_of(BOX, "c", "x", 3)), "a");
	expect_conflict(put(put_of(BOX, "b", "z", 3)), "b");
	expect_conflict(copy("a", BOX, "c", false), "a");
	expect_conflict(copy("a", BOX, "b", true), "b");
	expect_conflict(copy("a", BOX, "a", true), "a");
	cr_assert_eq(copy("a", BOX, "c", true), RESOURCE_CREATED);
	cr_assert_eq(copy("c", OTHER, "c", false), RESOURCE_CREATED);
	cr_assert_eq(copy("c", OTHER, "c", true), RESOURCE_REPLACED);
	cr_assert_eq(copy("c", OTHER, "c", true), RESOURCE_MISSING);
	cr_assert_eq(version_of(OTHER, "c"), 1);
}

Test(resource, rights_kinds_and_quota_are_decided_by_the_command)
{
	struct mailgroup_resource_put command = put_of(BOX, "a", "x", 100);

	command.target.may_add = false;
	cr_assert_eq(put(command), -ERR_DENIED);
	command.target.may_add = true;
	command.target.may_replace = false;
	cr_assert_eq(put(command), RESOURCE_CREATED);
	cr_assert_eq(put(command), -ERR_DENIED);
	command.target.may_replace = true;
	command.target.kinds = 1 << 2;
	cr_assert_eq(put(command), RESOURCE_WRONG_KIND);

	command = put_of(BOX, "a", "x", 151);
	command.target.mailbox.quota_octets = 150;
	command.target.mailbox.quota_messages = 1;
	cr_assert_eq(put(command), -ERR_OVERQUOTA);
	command.size = 150;
	cr_assert_eq(put(command), RESOURCE_REPLACED);
	command.target.mailbox.quota_octets = 10;
	command.size = 149;
	cr_assert_eq(put(command), RESOURCE_REPLACED);
}

Test(resource, an_undelete_keeps_the_newer_of_two_versions)
{
	struct mailgroup_restore restore = { OTHER, BOX,
					     group_target(BOX).root };
	uint64_t before;

	g.m.now_ms = 1000;
	cr_assert_eq(put(put_of(BOX, "older", "w", 1)), RESOURCE_CREATED);
	g.m.now_ms = 2000;
	cr_assert_eq(put(put_of(OTHER, "a", "x", 2)), RESOURCE_CREATED);
	cr_assert_eq(put(put_of(OTHER, "b", "w", 3)), RESOURCE_CREATED);
	g.m.now_ms = 3000;
	cr_assert_eq(put(put_of(BOX, "a", "y", 4)), RESOURCE_CREATED);
	before = resource_history_get(machine_ask(&g.m), BOX).newest;
	cr_assert_eq(group_seal(&g, OTHER), ERR_NONE);
	cr_assert_eq(group_apply(&g,
				 mailgroup_restore_encode(&restore, &g.m.body),
				 MAILGROUP_RESTORE),
		     ERR_NONE);
	cr_assert_eq(version_of(BOX, "a"), 4);
	cr_assert_eq(version_of(BOX, "b"), 3);
	cr_assert_eq(group_status(&g, BOX, 0).exists, 2);
	cr_assert_gt(resource_history_get(machine_ask(&g.m), BOX).oldest,
		     before);
}

/* ---- against a model ---- */

static bool count_one(void *arg, const struct resource *resource unused_arg)
{
	++*(unsigned *)arg;
	return true;
}

static void draw_range(int64_t *start_r, int64_t *end_r)
{
	int64_t start = (int64_t)draw(1u << draw(31)) * (draw(2) ? 1 : -1);

	*start_r = draw(20) ? start : INT64_MIN;
	*end_r = draw(20) ? start + 1 + draw(1u << draw(31)) : INT64_MAX;
}

Test(resource, the_time_index_finds_exactly_what_overlaps)
{
	struct resource_record all[300];

	for (unsigned i = 0; i < ARRAY_LEN(all); i++) {
		char name[16];
		struct mailgroup_resource_put command;

		(void)snprintf(name, sizeof(name), "%u", i);
		command = put_of(BOX, name, name, 1);
		draw_range(&command.record.start_s, &command.record.end_s);
		all[i] = command.record;
		cr_assert_eq(put(command), RESOURCE_CREATED);
	}
	for (unsigned round = 0; round < 300; round++) {
		unsigned found = 0;
		unsigned wanted = 0;
		int64_t start;
		int64_t end;

		draw_range(&start, &end);
		for (unsigned i = 0; i < ARRAY_LEN(all); i++)
			wanted += all[i].start_s < end && all[i].end_s > start;
		resource_walk_span(machine_ask(&g.m), BOX, start, end,
				   count_one, &found);
		cr_assert_eq(found, wanted);
	}
}

struct syncing {
	uint64_t versions[NAMES]; /* by the name's letter */
	unsigned reported;        /* a bit for each */
	unsigned room;
	struct resource_position at;
};

static bool take_change(void *arg, struct resource_position at,
			const struct resource *resource)
{
	struct syncing *client = arg;
	unsigned n = resource->record.name.data[0] - 'a';

	if (client->room == 0)
		return false;
	client->room--;
	cr_assert_not(client->reported >> n & 1);
	client->reported |= 1u << n;
	client->versions[n] = resource->size;
	client->at = at;
	return true;
}

/* Returns a bit for each name that has changed. */
static unsigned change_something(unsigned version)
{
	char name[] = { (char)('a' + draw(NAMES)), 0 };
	char other[] = { (char)('a' + draw(NAMES)), 0 };
	unsigned bit = 1u << (name[0] - 'a');

	switch (draw(4)) {
	case 0:
		return delete_name(name) == RESOURCE_DELETED ? bit : 0;
	case 1:
		return copy(name, BOX, other, true) == RESOURCE_CREATED
			       ? bit | 1u << (other[0] - 'a')
			       : 0;
	default:
		return put(put_of(BOX, name, name, version)) < RESOURCE_MISSING
			       ? bit
			       : 0;
	}
}

Test(resource, a_sync_in_pages_reports_each_changed_name_once)
{
	struct syncing client = { .at = { 1, RESOURCE_ALL } };
	unsigned version = 0;

	for (unsigned round = 0; round < 200; round++) {
		struct resource_changes changes = { .mailbox = BOX };
		unsigned changed = 0;

		for (unsigned n = draw(12); n > 0; n--)
			changed |= change_something(++version);
		changes.until =
			resource_history_get(machine_ask(&g.m), BOX).newest;
		client.reported = 0;
		do {
			changes.after = client.at;
			client.room = 1 + draw(3);
			resource_walk_changes(machine_ask(&g.m), &changes,
					      take_change, &client);
		} while (client.room == 0);
		client.at = (struct resource_position){ changes.until,
							RESOURCE_ALL };
		cr_assert_eq(client.reported, changed);
		for (unsigned n = 0; n < NAMES; n++)
			cr_assert_eq(client.versions[n],
				     version_of(BOX, (char[]){ (char)('a' + n),
							       0 }));
	}
}

/* As if so many resources had come and gone, 1,000 in a command. */
static void given_deletions(uint32_t count)
{
	struct mailgroup_mailbox row;
	struct buf scratch = { 0 };

	cr_assert(mailgroup_mailbox_get(machine_ask(&g.m), BOX, &row));
	machine_begin(&g.m);
	row.vanished += count;
	while (count > 0) {
		uint32_t some = count < 1000 ? count : 1000;
		struct uidset uids = { 0 };

		uidset_add(&uids, row.uidnext, row.uidnext + some - 1);
		mailgroup_vanished_named_put(g.m.write, &scratch, BOX,
					     ++row.highestmodseq, &uids,
					     SLICE_NONE);
		uidset_fini(&uids);
		row.uidnext += some;
		count -= some;
	}
	mailgroup_mailbox_put(g.m.write, &scratch, BOX, &row);
	buf_fini(&scratch);
}

static uint64_t newest(void)
{
	return resource_history_get(machine_ask(&g.m), BOX).newest;
}

/* A bit for each name that has changed; -1: the token is invalid. */
static int sync_from(uint64_t modseq)
{
	struct resource_changes changes = { .mailbox = BOX,
					    .after = { modseq, RESOURCE_ALL },
					    .until = newest() };
	struct syncing client = { .room = NAMES };

	if (!resource_changes_are_known(machine_ask(&g.m), &changes))
		return -1;
	resource_walk_changes(machine_ask(&g.m), &changes, take_change,
			      &client);
	return (int)client.reported;
}

Test(resource, a_token_expires_when_a_later_deletion_is_forgotten)
{
	const int a = 1 << 0, b = 1 << 1;
	uint64_t before, after;

	cr_assert_eq(put(put_of(BOX, "a", "x", 1)), RESOURCE_CREATED);
	cr_assert_eq(put(put_of(BOX, "b", "y", 2)), RESOURCE_CREATED);
	before = newest();
	cr_assert_eq(delete_name("a"), RESOURCE_DELETED);
	after = newest();
	given_deletions(MAILGROUP_VANISHED_MAX - 1);
	cr_assert_eq(sync_from(before), a);

	cr_assert_eq(put(put_of(BOX, "b", "y", 3)), RESOURCE_REPLACED);
	cr_assert_eq(sync_from(before), -1);
	cr_assert_eq(sync_from(after), b);
	cr_assert_eq(sync_from(newest()), 0);
	cr_assert_eq(sync_from(newest() + 1), -1);
}
