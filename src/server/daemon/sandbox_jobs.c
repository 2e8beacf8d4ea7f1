/*
 * The list of all kinds of jobs (docs/design/sandbox.md).
 */
#include "server/daemon/sandbox_jobs.h"

#include "imap/jobs/index_job.h"
#include "imap/jobs/preview_job.h"
#include "imap/jobs/search_job.h"
#include "imap/sort/extract.h"
#include "io/sandbox/serve.h"
#include "jmap/email/sort.h"
#include "jmap/jobs/reading_job.h"
#include "jmap/jobs/snippet_job.h"
#include "jmap/links.h"
#include "mail/addresses/job.h"
#include "mail/charset.h"
#include "mail/documents/documents.h"
#include "mail/inspect.h"
#include "server/admin/deleted/envelopes.h"
#include "server/protocols/dav/sandbox/calendar_job.h"
#include "server/web/autoconfig/discover_job.h"
#include "sieve/job/job.h"

static const struct job_kind *const kinds[] = {
	/* clang-format off */
	&admin_subject_job,
	&autoconfig_discover_job,
	&calendar_job,
	&imap_index_job,
	&imap_preview_job,
	&imap_search_job,
	&jmap_links_job,
	&jmap_reading_job,
	&jmap_snippet_job,
	&jmap_sort_job,
	&mail_address_job,
	&mail_office_job,
	&mail_pdf_job,
	&mail_structure_job,
	&sieve_job,
	&sieve_subject_job,
	&sort_extract_job,
	/* clang-format on */
};

int sandbox_jobs_serve(void)
{
	struct mail_charsets charsets = { 0 };
	struct buf warning = { 0 };

	sandbox_become(kinds, ARRAY_LEN(kinds));
	if (mail_charsets_known(&charsets, SLICE_LIT("windows-1252")))
		sandbox_load_charsets(&warning);
	else
		buf_add_str(&warning,
			    "the C library has no charset modules (gconv)");
	mail_charsets_fini(&charsets);
	return sandbox_serve(kinds, ARRAY_LEN(kinds), &warning);
}
