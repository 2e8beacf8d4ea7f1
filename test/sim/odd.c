#include "odd.h"

#include "base/digest.h"
#include "base/fault.h"
#include "machine/disk.h"
#include "sim.h"

#define ACTIVE_IN 4 /* of so many seeds, one */
#define ACTS_PERCENT 10

static uint64_t odd_seed;

/* The name decides, not the order of questions: seeds are to last. */
static bool is_active(const char *name)
{
	uint64_t mix = xxh3(slice_str(name)) ^ odd_seed;

	return (mix * 0x9e3779b97f4a7c15u >> 33) % ACTIVE_IN == 0;
}

static bool buggify(const char *name)
{
	if (!sim_here() || !is_active(name) ||
	    !sim_percent(SIM_ODD, ACTS_PERCENT))
		return false;
	fault_probe(name);
	return true;
}

/* The name of the point is a probe: has anybody been there? */
static void crash_point(const char *name)
{
	fault_probe(name);
	disk_pass(name);
}

static const struct fault_driver driver = { crash_point, buggify };

void odd_begin(uint64_t seed)
{
	odd_seed = seed;
	fault_set_driver(&driver);
}

void odd_end(void)
{
	fault_set_driver(NULL);
}
