/*
 * Reads the rows of quarantined replicas for the sweep (quarantine_bodies.h).
 *
 * A replica that merely moved to another node keeps nothing, or draining would
 * free no space. Beside a diverged one it does: it may have been replaced while
 * the node was away, without ever being compared with its leader.
 */
#include "node/jobs/upkeep/quarantine_bodies.h"

#include "base/log.h"
#include "cluster/mailgroup/mailgroup_row.h"
#include "cluster/mailgroup/mailgroup_salvage.h"
#include "node/core/node.h"
#include "node/core/quarantine.h"
#include "node/jobs/quarantine_watch.h"
#include "raft/apply/tables.h"

struct scan {
	struct node *node;
	mailgroup_body *keep;
	void *arg;
	bool any_diverged;
};

static void keep_if_stored(void *arg, const struct sha256 *hash,
			   uint64_t mailbox, uint32_t uid)
{
	struct scan *scan = arg;
	uint64_t length;

	if (body_length(scan->node->bodies, hash, &length) != ERR_MISSING_BODY)
		scan->keep(scan->arg, hash, mailbox, uid);
}

static enum err scan_replica(void *arg, const struct quarantine_entry *entry)
{
	struct scan *scan = arg;
	struct store_env *env;
	enum err err;

	if (entry->group == 0 || !(entry->parked || scan->any_diverged))
		return ERR_NONE;
	if (entry->partial) {
		LOG_WARN("sweep: deleting nothing while %s exists; save its "
			 "mail with `murderctl salvage --quarantine`, then "
			 "delete it",
			 entry->path);
		return ERR_UNAVAILABLE;
	}
	LOG_INFO("sweep: keeping the messages of %s until it is deleted",
		 entry->path);
	err = tables_open_read_only(entry->path, mailgroup_table_names,
				    MAILGROUP_TABLES, &env);
	if (!err) {
		err = mailgroup_salvage(env, keep_if_stored, NULL, scan);
		store_env_close(&env);
	}
	/* A damaged replica was rebuilt from others, which have all its mail.
	 */
	if (!entry->diverged && (err == ERR_CORRUPT || err == ERR_NOTFOUND))
		return ERR_NONE;
	if (err)
		LOG_ERROR("sweep: cannot read %s: %s; save its mail with "
			  "`murderctl salvage`, then delete it",
			  entry->path, err_text(err));
	return err;
}

static enum err note_diverged(void *arg, const struct quarantine_entry *entry)
{
	struct scan *scan = arg;

	scan->any_diverged |= entry->diverged;
	return ERR_NONE;
}

enum err quarantine_bodies(struct node *node, mailgroup_body *keep, void *arg)
{
	struct scan scan = { .node = node, .keep = keep, .arg = arg };
	const char *data = node->settings->data;
	enum err err;

	if (quarantine_is_moving(node->quarantine))
		return ERR_UNAVAILABLE;
	err = quarantine_list(data, note_diverged, &scan);
	return err ? err : quarantine_list(data, scan_replica, &scan);
}
