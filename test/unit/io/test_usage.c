/*
 * The CPUs and the memory that the process may use.
 */
#include <criterion/criterion.h>
#include <sched.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/attr.h"
#include "io/usage.h"

/* A folder has no text. */
static const char *const tree[][2] = {
	{ "slice", NULL },
	{ "slice/cpu.max", "250000 100000\n" },
	{ "slice/memory.max", "900\n" },
	{ "slice/unit", NULL },
	{ "slice/unit/cpu.max", "max 100000\n" },
	{ "slice/unit/memory.max", "max\n" },
	{ "slice/unit/memory.high", "700\n" },
	{ "memory", NULL },
	{ "memory/memory.limit_in_bytes", "800\n" },
	{ "cpu,cpuacct", NULL },
	{ "cpu,cpuacct/cpu.cfs_quota_us", "-1\n" },
	{ "cpu,cpuacct/cpu.cfs_period_us", "100000\n" },
	{ "cpu,cpuacct/a", NULL },
	{ "cpu,cpuacct/a/cpu.cfs_quota_us", "5000\n" },
	{ "cpu,cpuacct/a/cpu.cfs_period_us", "100000\n" },
};

static void make_entry(const char *path, const char *text)
{
	FILE *file;

	if (!text) {
		cr_assert_eq(mkdir(path, 0700), 0);
		return;
	}
	file = fopen(path, "w");
	cr_assert(file && fputs(text, file) >= 0 && fclose(file) == 0);
}

static void expect(const char *root, const char *memberships, uint64_t cpus,
		   uint64_t bytes)
{
	struct io_allowance allowance = { 64, 1000 };

	io_usage_apply_cgroups(root, slice_str(memberships), &allowance);
	cr_expect_eq(allowance.cpus, cpus, "%s", memberships);
	cr_expect_eq(allowance.memory_bytes, bytes, "%s", memberships);
}

Test(usage, the_lowest_limit_of_all_control_groups_counts)
{
	char root[] = "/tmp/murder-cgroups-XXXXXX";

	cr_assert(mkdtemp(root) && chdir(root) == 0);
	for (size_t i = 0; i < ARRAY_LEN(tree); i++)
		make_entry(tree[i][0], tree[i][1]);
	expect(".", "", 64, 1000);
	expect(".", "0::/slice/unit\n", 3, 700);
	expect("slice", "0::/\n", 3, 900);
	expect(".", "2:cpu,cpuacct:/\n", 64, 1000);
	expect(".", "4:memory:/docker/f\n2:cpu,cpuacct:/a\n0::/\n", 1, 800);
	for (size_t i = ARRAY_LEN(tree); i-- > 0;)
		cr_expect_eq(remove(tree[i][0]), 0);
	cr_expect(chdir("/") == 0 && rmdir(root) == 0);
}

Test(usage, the_affinity_counts)
{
	cpu_set_t one;

	CPU_ZERO(&one);
	CPU_SET((size_t)sched_getcpu(), &one);
	cr_assert_eq(sched_setaffinity(0, sizeof(one), &one), 0);
	cr_expect_eq(io_usage_allowance().cpus, 1);
}
