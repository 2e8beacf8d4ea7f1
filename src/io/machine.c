/*
 * Reads the identity of the machine from /etc, /proc and /sys (machine.h).
 */
#include "io/machine.h"

#include <dirent.h>
#include <fcntl.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/digest.h"
#include "base/fault.h"
#include "base/random.h"

#define ID_MAX 64 /* bytes of a file with an id */
#define CARDS "/sys/class/net"
#define PERMANENT "0\n" /* addr_assign_type of an address from the hardware */

/* 0: it cannot be read. */
static uint64_t hash_file(int directory, const char *path)
{
	int fd = openat(directory, path, O_RDONLY | O_CLOEXEC);
	char text[ID_MAX];
	ssize_t len;

	if (fd < 0)
		return 0;
	len = read(fd, text, sizeof(text));
	(void)close(fd);
	return len > 0 ? xxh3(slice_of(text, (size_t)len)) : 0;
}

/* Bridges and the like get new addresses with each boot, and do not count. */
static uint64_t hash_card(int cards, const char *name)
{
	int fd = openat(cards, name, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	uint64_t hash = 0;

	if (fd < 0)
		return 0;
	if (faccessat(fd, "device", F_OK, 0) == 0 &&
	    hash_file(fd, "addr_assign_type") == xxh3(SLICE_LIT(PERMANENT)))
		hash = hash_file(fd, "address");
	(void)close(fd);
	return hash;
}

/* A sum, so that names and order do not matter. */
static uint64_t hash_cards(void)
{
	DIR *cards = opendir(CARDS);
	const struct dirent *entry;
	uint64_t sum = 0;

	if (!cards)
		return 0;
	while ((entry = readdir(cards)))
		sum += hash_card(dirfd(cards), entry->d_name);
	(void)closedir(cards);
	return sum;
}

bool io_machine_locate(const char *path, struct io_spot *spot_r)
{
	struct stat st;

	*spot_r = (struct io_spot){
		.machine =
			hash_file(AT_FDCWD, "/etc/machine-id") + hash_cards(),
		.boot = hash_file(AT_FDCWD, "/proc/sys/kernel/random/boot_id"),
	};
	spot_r->machine += TUNED(other_machine, 0);
	spot_r->boot += TUNED(other_machine, 0) + TUNED(other_boot, 0);
	if (spot_r->boot == 0)
		spot_r->boot = random_u64(random_secure());
	if (stat("/proc/self/ns/net", &st) == 0)
		spot_r->network = st.st_ino;
	if (stat(path, &st) != 0)
		return false;
	spot_r->device = st.st_dev;
	spot_r->inode = st.st_ino;
	return true;
}
