/*
 * A node's report on the off-site backup has printable texts, and encodes to
 * the same report.
 */
#include "base/panic.h"
#include "base/text/printable.h"
#include "server/offsite/offsite_impl.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct offsite_report report = { 0 };
	struct buf first = { 0 };
	struct buf second = { 0 };

	if (!offsite_report_decode(slice_of(data, size), &report))
		return 0;
	MUST(report.state <= OFFSITE_RUNNING);
	MUST(report.pruning <= OFFSITE_PRUNING_FAILS);
	MUST(printable_span(slice_str(report.name)) == strlen(report.name));
	MUST(printable_span(slice_str(report.problem)) ==
	     strlen(report.problem));
	offsite_report_encode(&report, &first);
	MUST(offsite_report_decode(buf_slice(&first), &report));
	offsite_report_encode(&report, &second);
	MUST(slice_eq(buf_slice(&first), buf_slice(&second)));
	buf_fini(&first);
	buf_fini(&second);
	return 0;
}
