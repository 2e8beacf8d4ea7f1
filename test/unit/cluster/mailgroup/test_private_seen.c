/*
 * Who learns of a change of a private \Seen.
 */
#include <criterion/criterion.h>
#include <stdio.h>

#include "../group.h"
#include "base/feature/feature.h"
#include "cluster/mailgroup/mailgroup_changes.h"
#include "raft/apply/meta.h"

#define BOX 1
#define USERS 3
#define MESSAGES 4

static struct group g;

static void setup(void)
{
	group_open(&g);
	group_append(&g, BOX, MESSAGES, 0);
	machine_commit(&g.m);
}

static void teardown(void)
{
	group_close(&g);
}

TestSuite(private_seen, .init = setup, .fini = teardown);

static void set_level(uint32_t level)
{
	machine_begin(&g.m);
	meta_set_feature_level(g.m.write, level);
}

static uint64_t modseq(void)
{
	return group_status(&g, BOX, 1).highestmodseq;
}

static void store(uint64_t user, const char *uids,
		  enum mailgroup_store_mode mode, uint8_t flags)
{
	struct mailgroup_store_result result;

	cr_assert_eq(
		group_store(&g, BOX, user, uids, mode, flags, NULL, &result),
		ERR_NONE);
	group_store_done(&result);
}

static struct uidset changed(uint64_t user, uint64_t since)
{
	struct uidset uids = { 0 };

	cr_assert(mailgroup_try_changed_for(machine_ask(&g.m), BOX, user, since,
					    UINT64_MAX, &uids));
	return uids;
}

static void expect(uint64_t user, uint64_t since, const char *text)
{
	struct uidset uids = changed(user, since);

	group_expect(&uids, text);
}

Test(private_seen, only_its_user_learns_of_it)
{
	uint64_t since = modseq();

	set_level(feature_level(FEATURE_PRIVATE_SEEN));
	store(2, "1", MAILGROUP_STORE_ADD, MAILGROUP_SEEN);
	store(1, "2", MAILGROUP_STORE_ADD, MAILGROUP_SEEN);
	store(2, "2", MAILGROUP_STORE_ADD, MAILGROUP_SEEN);
	expect(1, since, "2");
	expect(2, since, "1:2");
	expect(3, since, "");
	group_expect_changed(&g, BOX, since, "1:2");
	machine_commit(&g.m);
	cr_assert_eq(g.published_count, 2);
	cr_assert(g.readers[0] == 1 && g.readers[1] == 2);
}

Test(private_seen, it_does_not_hide_an_earlier_change)
{
	uint64_t since = modseq();

	set_level(feature_level(FEATURE_PRIVATE_SEEN));
	store(1, "1", MAILGROUP_STORE_ADD, MAILGROUP_FLAGGED);
	store(1, "1:2", MAILGROUP_STORE_ADD, MAILGROUP_SEEN);
	store(2, "1:2", MAILGROUP_STORE_ADD, MAILGROUP_SEEN);
	expect(3, since, "1");
	expect(3, since + 1, "");
	machine_commit(&g.m);
	cr_assert(g.published_count == 1 && g.readers[0] == 0);
}

Test(private_seen, below_its_level_it_is_a_change_like_others)
{
	uint64_t since = modseq();

	set_level(feature_level(FEATURE_PRIVATE_SEEN) - 1);
	store(1, "1", MAILGROUP_STORE_ADD, MAILGROUP_SEEN);
	expect(2, since, "1");
	machine_commit(&g.m);
	cr_assert(g.published_count == 1 && g.readers[0] == 0);
}

static unsigned below(unsigned limit)
{
	static uint64_t seed = 1;

	seed = seed * UINT64_C(6364136223846793005) + 1;
	return (unsigned)(seed >> 33) % limit;
}

/* Each user has a session that looks now and then. */
Test(private_seen, no_change_of_a_users_flags_is_missed)
{
	static const uint8_t sets[] = { MAILGROUP_SEEN, MAILGROUP_SEEN, 0,
					MAILGROUP_SEEN | MAILGROUP_FLAGGED };
	static const enum mailgroup_store_mode modes[] = {
		MAILGROUP_STORE_ADD, MAILGROUP_STORE_REMOVE,
		MAILGROUP_STORE_REPLACE
	};
	uint8_t known[USERS + 1][MESSAGES + 1] = { { 0 } };
	uint64_t since[USERS + 1] = { 0 };

	set_level(feature_level(FEATURE_PRIVATE_SEEN));
	for (unsigned round = 0; round < 3000; round++) {
		unsigned user = 1 + below(USERS);
		unsigned first = 1 + below(MESSAGES);
		struct uidset uids;
		char text[16];

		snprintf(text, sizeof(text), "%u:%u", first,
			 first + below(2) * (MESSAGES - first));
		store(1 + below(USERS), text, modes[below(3)], sets[below(4)]);
		if (below(2))
			continue;
		uids = changed(user, since[user]);
		for (uint32_t uid = 1; uid <= MESSAGES; uid++) {
			uint8_t flags = group_row(&g, BOX, user, uid).flags;

			cr_assert(flags == known[user][uid] ||
				  uidset_has(&uids, uid));
			known[user][uid] = flags;
		}
		since[user] = modseq();
		uidset_fini(&uids);
	}
}
