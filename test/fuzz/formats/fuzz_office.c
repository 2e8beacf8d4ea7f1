/*
 * The text of office files. The input is the XML of one member, which is put
 * into a ZIP file, as random bytes would seldom get past its checksums.
 */
#include <archive.h>
#include <archive_entry.h>

#include "base/panic.h"
#include "mail/documents/documents.h"

#define OVERHEAD 4096

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void zip_up(struct slice xml, struct buf *out)
{
	struct archive *zip = archive_write_new();
	struct archive_entry *entry = archive_entry_new();
	size_t room = 2 * xml.len + OVERHEAD;

	archive_entry_set_pathname(entry, "content.xml");
	archive_entry_set_filetype(entry, AE_IFREG);
	MUST(!archive_write_set_format_zip(zip));
	MUST(!archive_write_open_memory(zip, buf_reserve(out, room), room,
					&out->len));
	MUST(!archive_write_header(zip, entry));
	MUST(archive_write_data(zip, xml.data, xml.len) >= 0);
	MUST(!archive_write_free(zip));
	archive_entry_free(entry);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct sandbox_job job = { .input = SLICE_NONE };
	struct buf file = { 0 };
	struct buf text = { 0 };

	zip_up(slice_of(data, size), &file);
	job.input = buf_slice(&file);
	MUST(mail_document_job(job.input) == &mail_office_job);
	(void)mail_office_job.run(&job, &text);
	MUST(text.len <= DOCUMENTS_TEXT_MAX);
	buf_fini(&text);
	buf_fini(&file);
	return 0;
}
