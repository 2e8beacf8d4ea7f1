/*
 * Which changes of its surroundings make a data directory look for an original.
 */
#include <criterion/criterion.h>

#include "node/clones/home.h"

static const struct home was = {
	.spot = { .machine = 1,
		  .boot = 2,
		  .network = 3,
		  .device = 4,
		  .inode = 5 },
	.address = "n1:2005",
};

Test(home, the_same_directory_may_change_its_address_and_container)
{
	struct home now = was;

	now.spot.network++;
	now.address[0] = 'm';
	cr_assert(home_compare(&was, &now, NULL) == HOME_SAME);
}

Test(home, a_reboot_keeps_machine_inode_and_address)
{
	struct home rebooted = was;
	struct home now;

	rebooted.spot.boot++;
	rebooted.spot.device++;
	cr_assert(home_compare(&was, &rebooted, NULL) == HOME_SAME);
	now = rebooted;
	now.spot.machine++;
	cr_assert(home_compare(&was, &now, NULL) == HOME_OTHER);
	now = rebooted;
	now.spot.inode++;
	cr_assert(home_compare(&was, &now, NULL) == HOME_OTHER);
	now = rebooted;
	now.address[0] = 'm';
	cr_assert(home_compare(&was, &now, NULL) == HOME_OTHER);
}

Test(home, a_copy_replaces_only_an_original_that_it_can_see_to_be_gone)
{
	struct home now = was;

	now.spot.inode++;
	cr_assert(home_compare(&was, &now, NULL) == HOME_REPLACED);
	cr_assert(home_compare(&was, &now, &now.spot) == HOME_REPLACED);
	cr_assert(home_compare(&was, &now, &was.spot) == HOME_OTHER);
	now.spot.network++;
	cr_assert(home_compare(&was, &now, &now.spot) == HOME_OTHER);
}

Test(home, ids_rise_although_the_clock_goes_back)
{
	uint64_t first = home_next_id(PEER_HOME_FIRST, 5000, random_secure());

	cr_assert(home_id_ms(first) == 5000);
	cr_assert(home_next_id(first, 10, random_secure()) > first);
}

Test(home, a_full_list_forgets_the_oldest_member)
{
	struct home home = { .id = PEER_HOME_FIRST };

	for (uint32_t node = 1; node <= PEERS_MAX + 1; node++)
		home_set_member(&home, node, 100 + node);
	cr_assert(home_of_member(&home, 1) == PEER_HOME_FIRST);
	cr_assert(home_of_member(&home, 2) == 102);
	cr_assert(home_of_member(&home, PEERS_MAX + 1) == 101 + PEERS_MAX);
}
