#include <criterion/criterion.h>

#include "../../cluster/dir.h"
#include "cluster/directory/accounts/user_lookup.h"
#include "cluster/directory/directory_row.h"
#include "node/core/read_set.h"
#include "raft/apply/meta.h"

#define OK(command) cr_assert_eq(command, ERR_NONE)

static struct dir d;
static struct read_set set;

static void begin(void)
{
	dir_open(&d);
	OK(dir_user(&d, "ann", 1));
	OK(dir_user(&d, "bob", 1));
}

static void end(void)
{
	read_set_fini(&set);
	dir_close(&d);
}

TestSuite(read_set, .init = begin, .fini = end);

/* With the log index, as an applier writes it. */
static struct store_txn *snapshot(void)
{
	machine_begin(&d.m);
	meta_put(d.m.write, &(struct meta){ .applied_index = d.m.index });
	return machine_ask(&d.m);
}

static void read_ann(struct store_txn *txn)
{
	struct directory_user user;

	read_set_begin(&set, txn, 0);
	(void)directory_has_children(txn, SLICE_LIT("user.ann"));
	(void)directory_user_resolve(txn, SLICE_LIT("eve"), SLICE_NONE, &user);
	read_set_end(&set, txn);
}

Test(read_set, it_holds_until_a_row_in_its_ranges_is_written)
{
	cr_assert(!read_set_holds(&set, snapshot()));
	read_ann(snapshot());
	cr_assert(read_set_holds(&set, snapshot()));
	OK(dir_create(&d, "user.bob.New"));
	OK(dir_user(&d, "anne", 1));
	cr_assert(read_set_holds(&set, snapshot()));
	OK(dir_create(&d, "user.ann.New"));
	cr_assert(!read_set_holds(&set, snapshot()));
	cr_assert(!read_set_holds(&set, snapshot()));
	read_ann(snapshot());
	OK(dir_user(&d, "EVE", 1));
	cr_assert(!read_set_holds(&set, snapshot()));
}

Test(read_set, it_holds_only_from_the_snapshot_of_its_reader_on)
{
	struct store_txn *old;

	(void)snapshot();
	OK(store_read_begin(d.m.env, &old));
	OK(dir_create(&d, "user.ann.New"));
	read_ann(snapshot());
	cr_assert(!read_set_holds(&set, old));
	cr_assert(read_set_holds(&set, snapshot()));
	read_ann(old);
	cr_assert(!read_set_holds(&set, snapshot()));
	store_end(&old);
}

Test(read_set, it_does_not_hold_for_other_tables)
{
	static struct dir other;

	read_ann(snapshot());
	dir_open(&other);
	machine_begin(&other.m);
	meta_put(other.m.write, &(struct meta){ .applied_index = d.m.index });
	cr_assert(!read_set_holds(&set, machine_ask(&other.m)));
	dir_close(&other);
}

Test(read_set, its_memory_is_bounded)
{
	struct store_txn *txn = snapshot();
	struct store_value value;

	read_set_begin(&set, txn, 0);
	for (uint32_t i = 0; i < 200000; i++)
		(void)store_get(txn, DIRECTORY_TABLE_USER,
				slice_of(&i, sizeof(i)), &value);
	read_set_end(&set, txn);
	cr_assert_leq(read_set_bytes(&set), 1u << 20);
	cr_assert(!read_set_holds(&set, txn));
}

Test(read_set, rows_outside_the_journal_are_compared)
{
	struct store_txn *txn = snapshot();
	struct directory_counters counters;

	read_set_begin(&set, txn, 0);
	directory_counters_get(txn, &counters);
	read_set_end(&set, txn);
	OK(dir_subscribe(&d, "bob", "user.bob.New", true));
	cr_assert(read_set_holds(&set, snapshot()));
	OK(dir_create(&d, "user.bob.New"));
	cr_assert(!read_set_holds(&set, snapshot()));
}
