/*
 * `murderctl salvage`: writes the mail in the files of a stopped node as
 * Maildirs. It needs neither the log nor other nodes, and changes nothing in
 * the data directory. This file chooses the replicas; folders.c writes them.
 */
#include "cmd/salvage/salvage.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/arena.h"
#include "base/mem.h"
#include "cluster/directory/directory_row.h"
#include "cluster/directory/mailboxes/names.h"
#include "cluster/directory/members/roles.h"
#include "cluster/mailgroup/mailgroup_row.h"
#include "cluster/mailgroup/mailgroup_salvage.h"
#include "cmd/backup/export.h"
#include "backup/files.h"
#include "io/disk.h"
#include "node/core/identity.h"
#include "node/core/quarantine.h"
#include "node/core/restart/shown.h"
#include "node/core/secrets_file.h"
#include "raft/apply/meta.h"
#include "raft/apply/tables.h"
#include "raft/replica/divergence/divergence.h"
#include "store/tables/check.h"

struct replica_files {
	const char *path;
	const char *name;
	uint32_t group;
	bool quarantined;
	bool diverged;
	int64_t diverged_s; /* when */
};

struct run {
	struct ctl *ctl;
	struct salvage salvage;
	struct arena arena;
	const char *data;
	const char *out;
	bool quarantine; /* --quarantine */
	bool partial;    /* a replica that is written has PARTIAL_FILE */
	struct replica_files *replicas;
	size_t count;
	struct identity_file identity;
	struct buf shown; /* shown.h */
};

/* ---- finding the replicas ---- */

static const char *path_in(struct run *run, const char *parent,
			   const char *name)
{
	return arena_printf(&run->arena, "%s/%s", parent, name);
}

static void add_replica(struct run *run, const char *name, uint32_t group,
			bool quarantined)
{
	const char *parent = quarantined
				     ? path_in(run, run->data, QUARANTINE_NAME)
				     : run->data;
	struct replica_files files = {
		.path = path_in(run, parent, name),
		.name = arena_printf(&run->arena, "%s", name),
		.group = group,
		.quarantined = quarantined,
	};
	struct stat flag;

	files.diverged =
		stat(path_in(run, files.path, DIVERGED_FILE), &flag) == 0;
	files.diverged_s = files.diverged ? flag.st_mtime : 0;
	run->replicas =
		mem_realloc(run->replicas, (run->count + 1) * sizeof(files));
	run->replicas[run->count++] = files;
}

static enum err add_quarantined(void *arg, const struct quarantine_entry *entry)
{
	add_replica(arg, entry->name, entry->group, true);
	return ERR_NONE;
}

static void add_in_place(void *arg, const char *name)
{
	uint64_t group;

	if (strcmp(name, "directory") == 0)
		add_replica(arg, name, 0, false);
	else if (name[0] == 'g' &&
		 slice_to_u64(slice_str(name + 1), UINT32_MAX, &group))
		add_replica(arg, name, (uint32_t)group, false);
}

static bool is_wanted(const struct run *run, const struct replica_files *files)
{
	if (files->group == 0)
		return false;
	return run->quarantine ? files->quarantined || files->diverged
			       : !files->quarantined;
}

static bool find_replicas(struct run *run)
{
	enum err err = io_disk()->list(io_disk(), run->data, add_in_place, run);

	if (!err)
		err = quarantine_list(run->data, add_quarantined, run);
	if (err)
		return tell("cannot list %s: %s", run->data, err_text(err));
	if (run->count == 0)
		return tell(
			"%s has no replicas; give the node's data directory",
			run->data);
	for (size_t i = 0; i < run->count; i++)
		if (is_wanted(run, &run->replicas[i]))
			return true;
	return !run->quarantine ||
	       tell("%s has no mail in quarantine", run->data);
}

/*
 * After a divergence the cluster may give a mailbox id to another user. So a
 * diverged replica takes its names from the directory that diverged with it.
 */
static const char *directory_of(struct run *run,
				const struct replica_files *mail)
{
	const struct replica_files *best = NULL;

	for (size_t i = 0; mail->diverged && i < run->count; i++) {
		const struct replica_files *it = &run->replicas[i];

		if (it->group == 0 && it->diverged &&
		    (!best ||
		     llabs(it->diverged_s - mail->diverged_s) <
			     llabs(best->diverged_s - mail->diverged_s)))
			best = it;
	}
	return best ? best->path : path_in(run, run->data, "directory");
}

/* ---- writing ---- */

/* NULL after a reported failure. */
static struct store_env *open_replica(struct run *run, const char *path,
				      uint32_t group)
{
	struct store_env *env;
	enum err err = tables_open_read_only(
		path, group ? mailgroup_table_names : directory_table_names,
		group ? MAILGROUP_TABLES : DIRECTORY_TABLES, &env);

	if (err)
		SALVAGE_PROBLEM(&run->salvage, "cannot open %s/data.mdb: %s",
				path, err_text(err));
	return env;
}

/* Rows that have vanished leave no gap in a walk. */
static void check_whole(struct run *run, const struct salvage_source *source)
{
	struct meta meta = { 0 };
	struct store_txn *txn;

	if (store_read_begin(source->mail, &txn) == ERR_NONE) {
		meta_get(txn, &meta);
		store_end(&txn);
	}
	if (store_env_check(source->mail, NULL) != ERR_NONE)
		SALVAGE_PROBLEM(
			&run->salvage,
			"%s/data.mdb is damaged; messages may be missing",
			source->path);
	else if (meta.applied_index == 0 && !run->quarantine)
		SALVAGE_PROBLEM(&run->salvage,
				"%s/data.mdb is empty; messages may be missing",
				source->path);
	else if (!run->quarantine &&
		 shown_find(buf_slice(&run->shown), source->group) >
			 meta.applied_index)
		SALVAGE_PROBLEM(&run->salvage,
				"%s may lack the last changes before a crash",
				source->path);
}

static void write_replica(struct run *run, const struct replica_files *files)
{
	struct salvage_source source = {
		.path = files->path,
		.group = files->group,
		.mail = open_replica(run, files->path, files->group),
		/* Several may be of the same group. */
		.out = run->quarantine ? path_in(run, run->out, files->name)
				       : run->out,
	};

	if (access(path_in(run, files->path, PARTIAL_FILE), F_OK) == 0) {
		run->partial = true;
		SALVAGE_PROBLEM(&run->salvage, "%s lacks its latest changes",
				files->path);
	}
	if (source.mail == NULL)
		return;
	source.directory = open_replica(run, directory_of(run, files), 0);
	check_whole(run, &source);
	if (directory_make(source.out))
		salvage_folders(&run->salvage, &source);
	else
		run->salvage.cannot_write = true;
	if (source.directory != NULL)
		store_env_close(&source.directory);
	store_env_close(&source.mail);
}

static void mark_body(void *arg, const struct sha256 *hash,
		      uint64_t mailbox unused_arg, uint32_t uid unused_arg)
{
	segments_mark(arg, hash);
}

/* The bodies of lost rows are still in the segments. */
static void write_unreferenced(struct run *run)
{
	for (size_t i = 0; i < run->count; i++) {
		const struct replica_files *files = &run->replicas[i];
		struct store_env *env;

		if (files->group == 0 ||
		    (files->quarantined && !run->quarantine) ||
		    tables_open_read_only(files->path, mailgroup_table_names,
					  MAILGROUP_TABLES, &env))
			continue;
		(void)!mailgroup_salvage(env, mark_body, NULL,
					 run->salvage.segments);
		store_env_close(&env);
	}
	salvage_unreferenced(&run->salvage, run->out);
}

/* Are the tables in place all that the node had? */
static void check_node(struct run *run)
{
	struct salvage *salvage = &run->salvage;
	struct identity_file *identity = &run->identity;
	struct buf why = { 0 };
	bool saved = true; /* each has applied its whole log */

	for (size_t i = 0; i < run->count; i++)
		saved &= run->replicas[i].quarantined ||
			 run->replicas[i].diverged;
	salvage->is_current = file_read(path_in(run, run->data, SHOWN_FILE),
					SHOWN_FILE_MAX, &run->shown);
	if (!salvage->is_current && !saved)
		SALVAGE_PROBLEM(
			salvage,
			"the node was not stopped cleanly, so the changes of "
			"about its last minute may be missing; if it still has "
			"its log, start and stop it first");
	if (identity_read(io_disk(), run->data, identity, &why) != ERR_NONE)
		SALVAGE_PROBLEM(
			salvage,
			"cannot read %s/node; whole groups may be missing",
			run->data);
	for (unsigned i = 1; i < identity->replica_count; i++) {
		const char *path =
			arena_printf(&run->arena, "%s/g%" PRIu32, run->data,
				     identity->replicas[i].group);

		if (access(path, F_OK) != 0)
			SALVAGE_PROBLEM(salvage, "%s is missing", path);
	}
	buf_fini(&why);
}

/* That of the first mail group. NULL: write_replica reports why. */
static struct store_env *open_directory(struct run *run)
{
	struct store_env *env = NULL;

	for (size_t i = 0; i < run->count; i++)
		if (is_wanted(run, &run->replicas[i]))
			return tables_open_read_only(
				       directory_of(run, &run->replicas[i]),
				       directory_table_names, DIRECTORY_TABLES,
				       &env)
				       ? NULL
				       : env;
	return NULL;
}

static void check_role(struct run *run)
{
	struct store_env *directory = open_directory(run);
	struct store_txn *txn;

	if (directory == NULL)
		return;
	if (store_read_begin(directory, &txn) == ERR_NONE) {
		run->salvage.is_witness =
			roles_is_witness(txn, run->identity.node);
		store_end(&txn);
	}
	store_env_close(&directory);
}

static void write_accounts(struct run *run)
{
	struct store_env *directory = open_directory(run);
	struct buf why = { 0 };

	if (secrets_file_load(run->data, &run->salvage.sealer, &why))
		SALVAGE_PROBLEM(&run->salvage, "%s", buf_cstr(&why));
	buf_fini(&why);
	if (!salvage_accounts(&run->salvage, directory, run->identity.cluster,
			      run->out))
		run->salvage.cannot_write = true;
	sealer_fini(&run->salvage.sealer);
	if (directory != NULL)
		store_env_close(&directory);
}

/* ---- the command ---- */

static void report(const struct run *run)
{
	const struct salvage *salvage = &run->salvage;

	export_report(run->ctl, FIELDS("mailboxes", salvage->mailboxes,
				       "messages", salvage->progress.done,
				       "deleted", salvage->deleted,
				       "unreferenced", salvage->unreferenced,
				       "problems", salvage->problems));
	if (salvage->deleted > 0)
		(void)tell("left out, because they were deleted: %" PRIu64
			   " messages",
			   salvage->deleted);
	if (salvage->released > 0)
		(void)tell("left out, because this witness gave them to the "
			   "full nodes: %" PRIu64 " messages",
			   salvage->released);
	if (salvage->unreferenced > 0)
		(void)tell("%s/other/unreferenced has %" PRIu64
			   " messages of no known mailbox; some may have been "
			   "expunged",
			   run->out, salvage->unreferenced);
}

static bool write_all(struct run *run)
{
	struct salvage *salvage = &run->salvage;

	if (!export_make_top(run->out))
		return false;
	salvage->segments = segments_open(salvage->progress.ctl, run->data);
	if (!run->quarantine) {
		check_node(run);
		check_role(run);
	}
	for (size_t i = 0; i < run->count && !salvage->cannot_write; i++)
		if (is_wanted(run, &run->replicas[i]))
			write_replica(run, &run->replicas[i]);
	if ((run->partial || (salvage->problems > 0 && !run->quarantine)) &&
	    !salvage->user)
		write_unreferenced(run);
	if (!run->quarantine && !salvage->cannot_write)
		write_accounts(run);
	segments_close(&salvage->segments);
	if (salvage->cannot_write || !export_sync(run->out))
		return tell("cannot write all files; delete %s and try again",
			    run->out);
	if (salvage->user && salvage->mailboxes == 0)
		SALVAGE_PROBLEM(salvage, "no mailbox of %s was found",
				salvage->user);
	if (salvage->problems > 0)
		ctl_shortfall(run->ctl,
			      "the result may be incomplete; see above");
	report(run);
	return true;
}

/* A shared lock, so that it also works on a read-only mount. */
static bool lock_data(struct run *run, int *fd_r)
{
	const char *path = path_in(run, run->data, "lock");
	struct flock whole = { .l_type = F_RDLCK, .l_whence = SEEK_SET };

	*fd_r = open(path, O_RDONLY | O_CLOEXEC);
	if (*fd_r < 0)
		return errno == ENOENT || tell_errno("open", path);
	return fcntl(*fd_r, F_OFD_SETLK, &whole) == 0 ||
	       tell("murderd is using %s; stop it first", run->data);
}

enum ctl_status ctl_run_salvage(struct ctl *ctl,
				const struct ctl_invocation *line)
{
	const char *user = line->options[OPT_USER];
	struct run run = {
		.ctl = ctl,
		.salvage = { .user = user, .progress.ctl = ctl },
		.data = line->args[0],
		.out = line->args[1],
		.quarantine = line->options[OPT_SALVAGE_QUARANTINE] != NULL,
	};
	bool good;
	int lock;

	if (user != NULL && names_check_user(slice_str(user)) != ERR_NONE)
		return ctl_misuse("%s is not a valid user name", user);
	run.salvage.bucket = salvage_bucket_new(line->options[OPT_CONFIG]);
	good = lock_data(&run, &lock) && find_replicas(&run) && write_all(&run);
	if (lock >= 0)
		close(lock);
	salvage_bucket_free(&run.salvage.bucket);
	mem_free(run.replicas);
	identity_fini(&run.identity);
	buf_fini(&run.shown);
	arena_fini(&run.arena);
	return good ? CTL_DONE : CTL_NOT_DONE;
}
