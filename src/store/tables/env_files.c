/*
 * The files of an open environment (env_files.h).
 */
#include "store/tables/env_files.h"

#include <errno.h>
#include <sys/stat.h>

#include "base/threads/mutex.h"
#include "store/tables/compaction_impl.h"
#include "store/tables/env_impl.h"

static bool is_other_file(int fd, const char *path)
{
	struct stat opened;
	struct stat named;

	if (stat(path, &named) != 0)
		return errno == ENOENT || errno == ENOTDIR;
	return fstat(fd, &opened) == 0 &&
	       (opened.st_dev != named.st_dev || opened.st_ino != named.st_ino);
}

bool store_env_map_is_lost(struct store_env *env)
{
	struct buf path = { 0 };
	bool lost;
	int fd = -1;

	buf_printf(&path, "%s/data.mdb", env->path);
	mutex_lock(&env->write_lock);
	MUST(!env->mdb || mdb_env_get_fd(env->mdb, &fd) == 0);
	/* A compaction renames its copy before it uses it. */
	lost = !store_compaction_holds_flushes(env) &&
	       !atomic_load(&env->failed) && is_other_file(fd, buf_cstr(&path));
	mutex_unlock(&env->write_lock);
	buf_fini(&path);
	return lost;
}

bool store_env_checkpoint_is_lost(struct store_env *env)
{
	enum err err = store_checkpoint_check(env);

	/* On a full disk, the file that was opened may have become the spare.
	 */
	if (err)
		err = store_checkpoint_check(env);
	return err == ERR_NOTFOUND || err == ERR_CORRUPT;
}

void store_env_report_loss(struct store_env *env)
{
	(void)!store_env_make_directory(env->disk, env->path);
	store_env_error(env, MDB_INVALID, "a file was deleted or overwritten");
}
