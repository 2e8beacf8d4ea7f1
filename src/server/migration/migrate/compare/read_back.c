/*
 * Reads \Seen and subscriptions back before the switch (read_back.h).
 */
#include "server/migration/migrate/compare/read_back.h"

#include "base/mem.h"
#include "base/pack.h"
#include "server/migration/migrate/compare/comparison_impl.h"
#include "server/migration/migrate/compare/seen_query.h"

#define CURE_AGAIN "run the command again, or use --accept-loss"

struct read_back {
	struct migrator *migrator;
	struct migrator_reader user;
	bool is_reader;
	bool differs;

	const struct folder *next;
	const struct folder *batch[SEEN_QUERY_MAX];
	size_t count;
	struct query query;
};

static void report(struct read_back *check, enum finding_kind kind,
		   const struct folder *folder, const char *why)
{
	struct slice user = check->user.name;
	const struct finding finding = {
		.kind = kind,
		.severity = PULL_LOSS,
		.folder = buf_slice(&folder->name),
		.user = user,
		.cure = CURE_AGAIN,
	};

	check->differs = true;
	finding_set_add(&check->migrator->findings, finding,
			"the %s%s%.*s are not copied: %s",
			kind == FINDING_SEEN ? "\\Seen flags" : "subscriptions",
			user.len > 0 ? " of " : "", SLICE_FMT(user), why);
}

static void check_subscriptions(struct read_back *check)
{
	struct migrator *migrator = check->migrator;
	struct directory_staged staged;
	struct store_txn *txn;

	if (!migrator_read(migrator, &txn))
		return;
	PULL_FOREACH (migrator->pull, it) {
		bool stored =
			directory_staged_find(txn, migrator->begun.migration,
					      buf_slice(&it->name), &staged) &&
			staged.subscribed;

		if (stored != it->subscribed)
			report(check, FINDING_SUBSCRIPTIONS, it,
			       "the copy differs from the old server");
	}
	(void)migrator_read_end(migrator, &txn);
}

static uint64_t expected_digest(const struct read_back *check,
				const struct folder *folder)
{
	struct uidset seen = { 0 };
	uint64_t digest;

	for (size_t i = 0; i < folder->messages.count; i++) {
		const struct listed_message *one = &folder->messages.items[i];

		if (one->state == MESSAGE_STORED &&
		    (check->is_reader
			     ? uidset_has(&folder->reader_seen, one->uid)
			     : (one->flags & MAILGROUP_SEEN) != 0))
			uidset_add(&seen, one->uid, one->uid);
	}
	digest = seen_digest(&seen);
	uidset_fini(&seen);
	return digest;
}

/* ---- the steps ---- */

enum {
	QUERY_BATCH,
	COMPARE_BATCH,
	CONCLUDE
};

static struct flow_next query_batch(struct flow *flow)
{
	struct migrator *migrator = flow->owner;
	struct read_back *check = migrator->read_back;

	check->count = 0;
	buf_clear(&check->query.request);
	pack_u64(&check->query.request, check->user.id);
	while (check->next && check->count < SEEN_QUERY_MAX) {
		const struct folder *folder = check->next;

		check->next = comparison_next_folder(migrator->pull, folder);
		if (folder->staged.id == 0 || folder->messages.count == 0)
			continue;
		if (!check->is_reader || folder->reader_searched) {
			check->batch[check->count++] = folder;
			pack_u64(&check->query.request, folder->staged.id);
		} else if (folder->reader_expected && !folder->shares_seen) {
			report(check, FINDING_SEEN, folder,
			       "the old server does not open the folder for "
			       "that user");
		}
	}
	if (check->count == 0 || migrator->ending)
		return flow_go(flow, CONCLUDE);
	return query_await(flow, &check->query, COMPARE_BATCH);
}

static struct flow_next compare_batch(struct flow *flow)
{
	struct migrator *migrator = flow->owner;
	struct read_back *check = migrator->read_back;
	struct unpack in = unpack_of(buf_slice(&check->query.answer));

	if (flow->err)
		migrator_store_failed(migrator, flow->err,
				      "cannot read the \\Seen flags back");
	for (size_t i = 0; !flow->err && i < check->count; i++) {
		if (unpack_u64(&in) != expected_digest(check, check->batch[i]))
			report(check, FINDING_SEEN, check->batch[i],
			       "the copy differs from the old server");
	}
	buf_fini(&check->query.answer);
	return flow_go(flow, flow->err ? CONCLUDE : QUERY_BATCH);
}

static struct flow_next conclude(struct flow *flow)
{
	struct migrator *migrator = flow->owner;
	struct read_back *check = migrator->read_back;

	if (check->differs && !migrator->request.accept_loss &&
	    !migrator_is_halted(migrator))
		migrator_fail(
			migrator, ERR_CANNOT,
			"\\Seen flags or subscriptions would be lost; run "
			"the command again, or use --accept-loss");
	query_fini(&check->query);
	mem_free(check);
	migrator->read_back = NULL;
	return migrator_go(migrator, FLOW_DONE);
}

static const struct flow_step steps[] = {
	[QUERY_BATCH] = { "read \\Seen flags back", query_batch,
			  THEN(COMPARE_BATCH, CONCLUDE) },
	[COMPARE_BATCH] = { "compare them", compare_batch,
			    THEN(QUERY_BATCH, CONCLUDE), TAKES_ERRORS },
	[CONCLUDE] = { "conclude", conclude, THEN_END },
};

static const struct flow_table table = FLOW_TABLE("a migration", steps);

void read_back_report_failure(struct migrator *migrator, struct slice reader,
			      const char *why)
{
	const struct finding finding = { .kind = FINDING_SEEN,
					 .severity = PULL_LOSS,
					 .user = reader,
					 .cure = CURE_AGAIN };
	struct slice rest = comparison_readers(migrator->comparison);
	bool reads = false;

	while (!reads && rest.len > 0)
		reads = slice_eq(slice_cut(&rest, 0), reader);
	if (!reads)
		return;
	finding_set_add(&migrator->findings, finding,
			"the \\Seen flags of %.*s are not copied: %s",
			SLICE_FMT(reader), why);
	if (!migrator->request.accept_loss)
		migrator_fail(migrator, ERR_UNAVAILABLE,
			      "\\Seen flags would be lost; " CURE_AGAIN);
}

struct flow_next read_back_run(struct migrator *migrator,
			       const struct migrator_reader *reader,
			       unsigned next)
{
	const struct migrator_reader owner = { .name = migrator->user,
					       .id = migrator->begun.user };
	struct read_back *check = mem_zalloc(1, sizeof(*check));

	migrator->read_back = check;
	check->migrator = migrator;
	check->user = reader ? *reader : owner;
	check->is_reader = reader != NULL;
	check->next = comparison_next_folder(migrator->pull, NULL);
	check->query.handler = &seen_query;
	check->query.group = migrator->begun.group;
	if (!reader)
		check_subscriptions(check);
	return flow_call(&migrator->flow, &table, next);
}
