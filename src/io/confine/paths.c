/*
 * Landlock (confine.h). Its numbers are defined here, because the kernel may be
 * newer than the headers of the build.
 */
#include "io/confine/confine.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdint.h>
#include <sys/prctl.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "base/log.h"
#include "io/sys.h"

#define QUERY_ABI 1
#define RULE_PATH_BENEATH 1
#define SCOPE_SIGNAL 2

/* Before ABI_REFER, no file could be moved to another directory. */
#define ABI_REFER 2
#define ABI_TRUNCATE 3
#define ABI_SCOPES 6

enum right {
	EXECUTE = 1 << 0,
	WRITE_FILE = 1 << 1,
	READ_FILE = 1 << 2,
	READ_DIR = 1 << 3,
	REMOVE_DIR = 1 << 4,
	REMOVE_FILE = 1 << 5,
	MAKE_CHAR = 1 << 6,
	MAKE_DIR = 1 << 7,
	MAKE_REG = 1 << 8,
	MAKE_FIFO = 1 << 10,
	MAKE_BLOCK = 1 << 11,
	MAKE_SYM = 1 << 12,
	REFER = 1 << 13,
	TRUNCATE = 1 << 14,

	FOR_ONE_FILE = WRITE_FILE | TRUNCATE,
	FOR_FILES = FOR_ONE_FILE | MAKE_REG | REMOVE_FILE,
	FOR_ALL = FOR_FILES | MAKE_DIR | REMOVE_DIR | REFER,
	FOR_READING = EXECUTE | READ_FILE | READ_DIR,
	/* No links: the next start would allow their targets. */
	HANDLED = FOR_ALL | MAKE_SYM | MAKE_CHAR | MAKE_BLOCK | MAKE_FIFO,
};

struct ruleset {
	uint64_t files;
	uint64_t network;
	uint64_t scopes;
};

struct path_rule {
	uint64_t rights;
	int32_t fd;
};

static uint64_t supported(const struct confine_paths *paths, uint64_t rights)
{
	return paths->abi < ABI_TRUNCATE ? rights & ~(uint64_t)TRUNCATE
					 : rights;
}

static long query_abi(void)
{
	return syscall(SYS_landlock_create_ruleset, NULL, 0L, QUERY_ABI);
}

bool confine_has_landlock(void)
{
	return query_abi() >= ABI_REFER;
}

static void begin(struct confine_paths *paths, uint64_t handled)
{
	struct ruleset ruleset = { 0 };

	*paths = (struct confine_paths){
		.ruleset = -1,
		.abi = query_abi(),
	};
	if (paths->abi < ABI_REFER) {
		paths->errnum = paths->abi < 0 ? errno : EOPNOTSUPP;
		return;
	}
	ruleset.files = supported(paths, handled);
	ruleset.scopes = paths->abi < ABI_SCOPES ? 0 : SCOPE_SIGNAL;
	paths->ruleset = (int)syscall(SYS_landlock_create_ruleset, &ruleset,
				      sizeof(ruleset), 0);
	if (paths->ruleset < 0)
		paths->errnum = errno;
}

void confine_paths_init(struct confine_paths *paths)
{
	begin(paths, HANDLED);
}

static void allow_at(struct confine_paths *paths, int directory,
		     const char *path, uint64_t rights)
{
	struct path_rule rule = { .rights = supported(paths, rights) };
	struct stat file;

	if (paths->errnum || !path)
		return;
	rule.fd = openat(directory, path, O_PATH | O_CLOEXEC);
	if (rule.fd < 0)
		return;
	if (fstat(rule.fd, &file) == 0 && !S_ISDIR(file.st_mode))
		rule.rights &= FOR_ONE_FILE | EXECUTE | READ_FILE;
	/* EBADFD: a pipe or socket, which Landlock does not restrict. */
	if (rule.rights &&
	    syscall(SYS_landlock_add_rule, paths->ruleset, RULE_PATH_BENEATH,
		    &rule, 0) != 0 &&
	    errno != EBADFD)
		paths->errnum = errno;
	(void)close(rule.fd);
}

void confine_paths_allow(struct confine_paths *paths, const char *path,
			 enum confine_access access)
{
	static const uint64_t rights[] = {
		[CONFINE_REMOVE] = REMOVE_FILE,
		[CONFINE_FILES] = FOR_FILES,
		[CONFINE_ALL] = FOR_ALL,
	};

	allow_at(paths, AT_FDCWD, path, rights[access]);
}

void confine_paths_allow_linked(struct confine_paths *paths, const char *path)
{
	DIR *directory = path ? opendir(path) : NULL;
	const struct dirent *entry;
	struct stat file;

	if (!directory)
		return;
	confine_paths_allow(paths, path, CONFINE_ALL);
	while ((entry = readdir(directory)) != NULL)
		if (fstatat(dirfd(directory), entry->d_name, &file,
			    AT_SYMLINK_NOFOLLOW) == 0 &&
		    S_ISLNK(file.st_mode))
			allow_at(paths, dirfd(directory), entry->d_name,
				 FOR_ALL);
	(void)closedir(directory);
}

/* tidy: allow globals: confinement belongs to the process */
static bool is_enforced;

bool confine_limits_writes(void)
{
	return is_enforced;
}

static void restrict_self(struct confine_paths *paths)
{
	if (!paths->errnum &&
	    (prctl(PR_SET_NO_NEW_PRIVS, 1L, 0L, 0L, 0L) != 0 ||
	     syscall(SYS_landlock_restrict_self, paths->ruleset, 0) != 0))
		paths->errnum = errno;
	if (paths->ruleset >= 0)
		(void)close(paths->ruleset);
	paths->ruleset = -1;
}

int confine_reads(const char *const *paths)
{
	struct confine_paths rules;

	begin(&rules, HANDLED | FOR_READING);
	for (; *paths; paths++)
		allow_at(&rules, AT_FDCWD, *paths, FOR_READING);
	restrict_self(&rules);
	return rules.errnum;
}

void confine_paths_enforce(struct confine_paths *paths)
{
	restrict_self(paths);
	if (paths->errnum)
		LOG_INFO("writes to files are not confined: Landlock of Linux "
			 "5.19 or later is not available: %s",
			 sys_text(paths->errnum));
	is_enforced = !paths->errnum;
}
