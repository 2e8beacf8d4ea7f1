/*
 * `murderctl copy detach DATA [NAME=ADDRESS...]`, on a stopped node.
 *
 *   check -> the file `detach` -> the file `node`
 *
 * The second write is the switch. murderd does the rest at its next start
 * (server/copies/detacher.h).
 */
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/fault.h"
#include "base/mem.h"
#include "backup/tell.h"
#include "cmd/confirm/ctl_confirm.h"
#include "io/disk.h"
#include "io/lock.h"
#include "node/clones/detach.h"
#include "node/clones/home.h"

struct detaching {
	const char *data;
	bool dry;
	int lock;
	struct identity_file identity;
	struct detach_plan plan;
	struct detach_plan earlier;
	struct home home;
	bool ran_here; /* this very directory, and not its original */
};

/* ---- checks ---- */

static bool read_members(struct detaching *op,
			 const struct ctl_invocation *line)
{
	for (int i = 1; i < line->count; i++) {
		const char *fault =
			detach_plan_add(&op->plan, slice_str(line->args[i]));

		if (fault)
			return tell("\"%s\": %s", line->args[i], fault);
	}
	return true;
}

/* murderd must be able to read the files that root writes. */
static bool act_as_owner(const char *data)
{
	struct buf path = { 0 };
	struct stat st;
	bool good;

	buf_printf(&path, "%s/node", data);
	good = stat(buf_cstr(&path), &st) == 0 ||
	       tell_errno("use the data directory", buf_cstr(&path));
	buf_fini(&path);
	if (!good || geteuid() != 0)
		return good;
	return (setegid(st.st_gid) == 0 && seteuid(st.st_uid) == 0) ||
	       tell_errno("act as the owner of", data);
}

static bool take_lock(struct detaching *op)
{
	struct buf path = { 0 };
	bool good = true;

	buf_printf(&path, "%s/lock", op->data);
	if (io_lock_is_held(buf_cstr(&path)))
		good = tell("murderd is using %s; stop it first", op->data);
	else if (!op->dry && io_lock_take(buf_cstr(&path), &op->lock))
		good = tell("cannot lock %s; nothing was changed", op->data);
	buf_fini(&path);
	return good;
}

static bool read_identity(struct detaching *op)
{
	const struct identity_file *identity = &op->identity;
	struct buf why = { 0 };
	enum err err = identity_read(io_disk(), op->data, &op->identity, &why);

	if (err)
		(void)tell("%s", why.len ? buf_cstr(&why) : err_text(err));
	buf_fini(&why);
	if (err)
		return false;
	if (!identity->ready || identity->removed)
		return tell("%s is not that of a member of a cluster",
			    op->data);
	if (op->plan.count > 0 &&
	    !detach_plan_find(&op->plan, slice_str(identity->name)))
		return tell("%s is a copy of %s; name that among the members",
			    op->data, identity->name);
	if (op->plan.count < 2 && identity->replica_count == 1)
		return tell("%s has no mail; also copy nodes that have, and "
			    "name all copies",
			    identity->name);
	return true;
}

static bool has_run_here(struct detaching *op)
{
	struct home *was = &op->home;
	struct home *now = mem_alloc(sizeof(*now));
	bool here = home_read(op->data, was);

	*now = *was;
	here = here && io_machine_locate(op->data, &now->spot) &&
	       home_compare(was, now, NULL) == HOME_SAME;
	mem_free(now);
	return here;
}

/* A copy of a detached cluster is to be detached in its turn. */
static bool is_done(struct detaching *op)
{
	return !detach_plan_read(op->data, &op->earlier) &&
	       strcmp(op->earlier.cluster, op->identity.cluster) == 0 &&
	       detach_plan_eq(&op->earlier, &op->plan) &&
	       (op->identity.copy_of[0] || op->ran_here);
}

/* ---- the change ---- */

static bool switch_identity(struct detaching *op)
{
	struct identity_file *identity = &op->identity;
	enum err err;

	if (!identity->copy_of[0])
		memcpy(identity->copy_of, identity->cluster,
		       sizeof(identity->copy_of));
	detach_plan_choose_id(&op->plan, identity->copy_of, random_secure());
	memcpy(identity->cluster, op->plan.cluster, sizeof(identity->cluster));
	identity->outbound_off = true;
	err = detach_plan_write(op->data, &op->plan);
	CRASH_POINT("detach_planned");
	if (!err)
		err = identity_write(io_disk(), op->data, identity);
	return !err || tell("cannot write to %s: %s; run the command again "
			    "before you start murderd",
			    op->data, err_text(err));
}

static void print_plan(const struct detaching *op)
{
	printf("%s %s (%s) %s a new cluster, with outbound connections off\n",
	       op->dry ? "would make" : "made", op->data, op->identity.name,
	       op->plan.count < 2 ? "the only node of" : "a node of");
	for (unsigned i = 0; i < op->plan.count; i++)
		printf("  %s at %s\n", op->plan.members[i].name,
		       op->plan.members[i].address);
	printf("any other member %s removed from it\n",
	       op->dry ? "would be" : "will be");
	if (!op->dry)
		puts("start murderd to finish; `murderctl status` shows the "
		     "progress");
}

static void report(const struct ctl *ctl, const struct detaching *op,
		   bool was_done)
{
	json_t *result =
		json_pack("{s:s, s:b, s:b}", "name", op->identity.name,
			  "changed", !was_done && !op->dry, "dry_run", op->dry);

	if (!op->dry)
		json_object_set_new(result, "cluster",
				    json_string(op->identity.cluster));
	if (ctl->json)
		ctl_print_json(result);
	else if (was_done)
		printf("%s is already detached\n", op->data);
	else
		print_plan(op);
	json_decref(result);
}

static bool run(struct ctl *ctl, struct detaching *op)
{
	if (!act_as_owner(op->data) || !take_lock(op) || !read_identity(op))
		return false;
	op->ran_here = has_run_here(op);
	if (is_done(op)) {
		report(ctl, op, true);
		ctl_would_keep_all(ctl);
		return true;
	}
	if (op->dry && op->ran_here)
		(void)tell("warning: %s has run in this very directory; make "
			   "sure that it is the copy, and not the original",
			   op->identity.name);
	if (!op->dry && !switch_identity(op))
		return false;
	report(ctl, op, false);
	ctl_would(ctl, "take %s out of its cluster for good", op->data);
	return true;
}

enum ctl_status ctl_run_copy_detach(struct ctl *ctl,
				    const struct ctl_invocation *line)
{
	struct detaching *op = mem_zalloc(1, sizeof(*op));
	enum ctl_status status = CTL_USAGE;

	op->data = line->args[0];
	op->dry = line->options[OPT_DRY_RUN] != NULL;
	op->lock = -1;
	if (read_members(op, line))
		status = run(ctl, op) ? CTL_DONE : CTL_NOT_DONE;
	if (op->lock >= 0)
		io_lock_release(op->lock);
	if (seteuid(getuid()) != 0 || setegid(getgid()) != 0)
		(void)tell_errno("stop acting as the owner of", op->data);
	identity_fini(&op->identity);
	mem_free(op);
	return status;
}
