/*
 * Poppler runs as a program: its library may be linked only under the GPL, and
 * it opens files for the fonts of East Asian scripts.
 */
#include "mail/documents/documents.h"

#include "mail/structure.h"

const struct job_kind mail_pdf_job = {
	.name = "reading a PDF",
	.program = (const char *const[]){ "/usr/bin/pdftotext", "-q", "-enc",
					  "UTF-8", "-", "-", NULL },
};

bool mail_may_be_document(const struct mime_part *part)
{
	static const char *const others[] = { "audio", "image", "message",
					      "text", "video" };

	if (part->kind != MIME_LEAF ||
	    slice_has_suffix(part->subtype, SLICE_LIT("-signature")))
		return false;
	if (slice_eq_nocase(part->subtype, SLICE_LIT("pdf")))
		return true;
	for (size_t i = 0; i < ARRAY_LEN(others); i++)
		if (slice_eq_nocase(part->type, slice_str(others[i])))
			return false;
	return true;
}

bool mail_may_have_documents(struct slice structure)
{
	struct arena arena = { 0 };
	const struct mime_part *part =
		mail_structure_all_parts(structure, &arena);
	bool may = !part;

	for (; !may && part; part = mime_part_next(part, NULL))
		may = mail_may_be_document(part);
	arena_fini(&arena);
	return may;
}

const struct job_kind *mail_document_job(struct slice start)
{
	if (slice_has_prefix(start, SLICE_LIT("PK\3\4")))
		return &mail_office_job;
	return slice_contains(slice_first(start, DOCUMENT_MARK_WITHIN),
			      SLICE_LIT("%PDF-"))
		       ? &mail_pdf_job
		       : NULL;
}
