/*
 * What a migration reports and logs at its end.
 */
#include "base/log_event.h"
#include "server/migration/migrate/migrator_impl.h"

void migrator_report(struct migrator *migrator)
{
	struct store_txn *txn;

	migrator->result.totals = pull_report(
		migrator->pull, migrator->events->finding, migrator->owner);
	migrator->result.totals.losses +=
		comparison_report(migrator->comparison,
				  migrator->events->finding, migrator->owner);
	if (migrator->extras)
		migrator->result.totals.losses += extras_report(
			migrator->extras, migrator->events->finding,
			migrator->owner);
	if (migrator_read(migrator, &txn)) {
		migrator_report_directory(migrator, txn);
		(void)migrator_read_end(migrator, &txn);
	}
	if (migrator->too_many_readers)
		migrator_finding(migrator, FINDING_SEEN, PULL_NOTE, SLICE_NONE,
				 "\\Seen flags are copied for only %d readers",
				 MIGRATOR_READERS_MAX);
	if (migrator->readers_failed > 0)
		migrator_finding(
			migrator, FINDING_SEEN, PULL_NOTE, SLICE_NONE,
			"the \\Seen flags of %zu other readers are not "
			"copied; the first is %s",
			migrator->readers_failed,
			buf_cstr(&migrator->reader_failure));
}

void migrator_log_switch(const struct migrator_result *result)
{
	struct log_event event;

	log_event_begin(&event, "migrated");
	log_event_text(&event, "name", result->name);
	log_event_text(&event, "from", result->backend);
	log_event_number(&event, "folders", result->totals.folders);
	log_event_number(&event, "messages", result->totals.messages);
	log_event_number(&event, "bytes", result->totals.bytes);
	log_event_number(&event, "losses", result->totals.losses);
	log_event_number(&event, "held_ms", result->held_ms);
	log_event_write(&event, LOG_LEVEL_INFO);
}
