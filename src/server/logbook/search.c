/*
 * Reads a page of this node's history (search.h).
 */
#include "server/logbook/search.h"

#include "base/compare.h"
#include "cluster/access/domains.h"
#include "cluster/access/kept_address.h"
#include "cluster/directory/accounts/former_domain.h"
#include "node/core/cluster_clock.h"
#include "node/settings/user_names.h"
#include "server/logbook/logbook_impl.h"

#define CLOCKS_APART_MS 600000 /* the asker's and ours */

static bool find_in_successor(const struct settings *settings,
			      struct store_txn *txn, struct slice name,
			      struct directory_user *user_r)
{
	struct arena arena = { 0 };
	struct slice domain;
	struct slice local;
	bool found;

	names_split_user(name, &local, &domain);
	domain = domain_successor(txn, domain);
	found = domain.len > 0 &&
		user_names_resolve(settings, txn,
				   name_in_domain(name, domain, &arena),
				   user_r);
	arena_fini(&arena);
	return found;
}

bool logbook_find_account(const struct settings *settings,
			  struct store_txn *txn, struct slice name,
			  struct directory_user *user_r)
{
	struct roster_entry kept;

	if (name.len > NAMES_USER_MAX)
		return false;
	if (user_names_resolve(settings, txn, name, user_r))
		return true;
	if (kept_address_find(txn, name, user_names_default_domain(settings),
			      &kept))
		return directory_user_find(txn, kept.user, user_r);
	return find_in_successor(settings, txn, name, user_r);
}

/*
 * Leaves out what is past keeping, and returns whether such a time was named.
 * "--since 30d" is a moment past, and the files know whether they have that.
 */
static bool cut_range(struct logbook_query *query, uint64_t oldest_ms)
{
	uint64_t named_ms = query->since_ms ? query->since_ms : query->until_ms;
	bool has_expired =
		named_ms < oldest_ms - min_u64(oldest_ms, CLOCKS_APART_MS);

	if (query->since_ms == 0 || has_expired)
		query->since_ms = oldest_ms;
	return has_expired || query->until_ms < oldest_ms;
}

static enum err read_page(struct logbook *logbook,
			  struct logbook_search *search)
{
	uint64_t keep_ms = search->node->settings->log_history_ms;
	uint64_t now_ms = node_time_ms(search->node);
	uint64_t oldest_ms = now_ms - min_u64(keep_ms, now_ms);
	const struct logbook_loss *loss = &logbook->loss;
	struct logbook_page *page = &search->page;
	bool is_first = page->cursor.segment == UINT32_MAX;
	bool has_expired = cut_range(&search->query, oldest_ms);
	enum err err;

	if (is_first)
		(void)logbook_flush(logbook);
	if (keep_ms == 0 || logbook->is_dropped)
		return ERR_DISABLED;
	if (is_first && loss->reason)
		logbook_record_add_gap(loss->since_ms, loss->until_ms,
				       loss->reason, &page->records);
	page->time_max_ms = LOGBOOK_PAGE_MS;
	err = logbook_files_search(logbook->files, &search->query, page);
	page->since_ms = max_u64(page->since_ms, oldest_ms);
	page->has_lost |= has_expired;
	return err;
}

static void searched(struct task *task)
{
	struct logbook_search *search =
		container_of(task, struct logbook_search, task);
	struct logbook *logbook = job_state(search->node, &logbook_job);

	logbook->pages--;
	search->done(search);
}

static void search_on_thread(struct task *task)
{
	struct logbook_search *search =
		container_of(task, struct logbook_search, task);

	search->err = read_page(job_state(search->node, &logbook_job), search);
	task_post(io_loop_executor(search->node->main), task, searched);
}

bool logbook_search_start(struct logbook_search *search)
{
	struct logbook *logbook = job_state(search->node, &logbook_job);

	if (logbook->pages == LOGBOOK_SEARCHES_MAX)
		return false;
	logbook->pages++;
	task_post(io_pool_executor(logbook->thread), &search->task,
		  search_on_thread);
	return true;
}
