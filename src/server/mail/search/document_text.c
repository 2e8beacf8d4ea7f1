/*
 * A file has the text, and then a checksum. That also covers the message's
 * hash, so a file that is torn, outdated or for a reused UID counts as absent.
 */
#include "server/mail/search/document_text.h"

#include <inttypes.h>
#include <pthread.h>
#include <unistd.h>

#include "base/log_event.h"
#include "base/panic.h"
#include "io/disk.h"
#include "io/sandbox/sandbox.h"
#include "mail/decode.h"
#include "mail/documents/documents.h"
#include "server/mail/search/index_impl.h"

/* U+FFFC stands between two documents, so that no phrase spans them. */
#define SEPARATOR "\n\xef\xbf\xbc\n"

/* Without them, pdftotext silently leaves out East Asian text. */
#define POPPLER_CMAPS "/usr/share/poppler/cMap"

#define PIECE ((size_t)256 * 1024)

/* tidy: allow globals: the machine's programs are the same for all nodes */
static struct {
	pthread_once_t once;
	bool is_read;
	bool has_cmaps;
} pdf = { .once = PTHREAD_ONCE_INIT };

static void look_for_pdftotext(void)
{
	pdf.is_read = sandbox_can_run(&mail_pdf_job);
	pdf.has_cmaps = access(POPPLER_CMAPS, F_OK) == 0;
}

bool document_text_reads_pdf(void)
{
	(void)pthread_once(&pdf.once, look_for_pdftotext);
	return pdf.is_read;
}

int document_text_origin(void)
{
	return document_text_reads_pdf() ? 1 + pdf.has_cmaps : 0;
}

bool document_text_is_searched(const struct search_index *index)
{
	return index && index_is_enabled(index);
}

/* ---- extracting ---- */

struct extraction {
	struct search_index *index;
	const struct inspection *how;
	const struct inspected *message;
	struct buf *text;
	struct buf file;
	unsigned count;
	uint64_t cpu_ms;
	const char *unread; /* why the first that is not whole is so */
};

/* Replaces x->file with the part's first `len` bytes, decoded. */
static enum err read_file(struct extraction *x, const struct mime_part *part,
			  uint64_t len)
{
	struct mail_decoder decoder = { .digits = 0 };
	struct buf piece = { 0 };
	enum err err = ERR_NONE;

	buf_clear(&x->file);
	mail_decoder_init(&decoder, mail_encoding_of(part->encoding));
	for (uint64_t at = 0; !err && at < len; at += PIECE) {
		buf_clear(&piece);
		err = inspection_read(x->how, x->message, part->body_begin + at,
				      len - at < PIECE ? len - at : PIECE,
				      &piece);
		if (!err)
			mail_decoder_feed(&decoder, buf_slice(&piece),
					  &x->file);
	}
	mail_decoder_finish(&decoder, &x->file);
	mail_decoder_fini(&decoder);
	buf_fini(&piece);
	return err;
}

static enum err leave_unread(struct extraction *x, const char *why)
{
	if (!x->unread)
		x->unread = why;
	return ERR_NONE;
}

static bool take_text(void *arg, struct slice result)
{
	struct extraction *x = arg;
	const struct slice pieces[] = { result, SLICE_LIT(SEPARATOR) };

	for (size_t i = 0; i < ARRAY_LEN(pieces); i++)
		buf_add_slice(x->text,
			      slice_first(pieces[i],
					  DOCUMENTS_TEXT_MAX - x->text->len));
	if (x->text->len == DOCUMENTS_TEXT_MAX)
		(void)leave_unread(x, "above DOCUMENTS_TEXT_MAX");
	return true;
}

static bool is_unwanted(void *arg)
{
	const struct inspection *how = ((const struct extraction *)arg)->how;

	return how->is_unwanted && how->is_unwanted(how->arg);
}

static enum err run_job(struct extraction *x, const struct job_kind *kind)
{
	struct sandbox_outcome outcome = { .reason = NULL };
	enum err err = sandbox_run(&(struct sandbox_call){
		.kind = kind,
		.input = buf_slice(&x->file),
		.result_max = DOCUMENTS_TEXT_MAX,
		.more_cpu_ms = DOCUMENTS_CPU_MS,
		.subject = { .mailbox = x->message->mailbox,
			     .uid = x->message->uid },
		.outcome = &outcome,
		.take = take_text,
		.is_unwanted = is_unwanted,
		.arg = x,
	});

	x->cpu_ms += outcome.cpu_ms;
	return outcome.reason ? leave_unread(x, outcome.reason) : err;
}

static enum err add_part(struct extraction *x, const struct mime_part *part)
{
	const uint64_t start = (uint64_t)4 * DOCUMENT_MARK_WITHIN; /* encoded */
	uint64_t size = mime_part_size(part);
	enum err err = read_file(x, part, size < start ? size : start);
	const struct job_kind *kind =
		err ? NULL : mail_document_job(buf_slice(&x->file));

	if (!kind || x->text->len == DOCUMENTS_TEXT_MAX)
		return err;
	if (kind == &mail_pdf_job && !document_text_reads_pdf())
		return leave_unread(x, "this node cannot read PDF files");
	if (size > DOCUMENT_BYTES_MAX)
		return leave_unread(x, "above DOCUMENT_BYTES_MAX");
	if (++x->count > DOCUMENTS_MAX)
		return leave_unread(x, "above DOCUMENTS_MAX");
	if (x->cpu_ms > DOCUMENTS_CPU_MS)
		return leave_unread(x, "above DOCUMENTS_CPU_MS");
	if (is_unwanted(x))
		return ERR_CANCELLED;
	err = read_file(x, part, size);
	return err ? err : run_job(x, kind);
}

static void report_unread(const struct extraction *x)
{
	struct log_event event;

	x->index->unread++;
	log_event_begin(&event, "document_unread");
	log_event_number(&event, "mailbox_id", x->message->mailbox);
	log_event_number(&event, "uid", x->message->uid);
	log_event_str(&event, "reason", x->unread);
	log_event_write(&event, LOG_LEVEL_INFO);
}

static enum err extract(struct extraction *x)
{
	struct arena arena = { 0 };
	const struct mime_part *part =
		mail_structure_all_parts(x->message->structure, &arena);
	struct buf made = { 0 };
	enum err err = ERR_NONE;

	if (!part) {
		err = inspection_parse(x->how, x->message, &made);
		if (!err)
			err = mail_structure_decode(buf_slice(&made), &arena,
						    &part);
	}
	for (; !err && part; part = mime_part_next(part, NULL))
		if (mail_may_be_document(part))
			err = add_part(x, part);
	if (!err && x->unread)
		report_unread(x);
	arena_fini(&arena);
	buf_fini(&made);
	buf_fini(&x->file);
	return err;
}

/* ---- the files ---- */

static void add_folder_path(const struct search_index *index, uint64_t mailbox,
			    struct buf *out)
{
	segment_folder_path(
		&(struct segment_folder){ NULL, index->root, mailbox }, out);
	buf_add_str(out, "/" SEGMENT_TEXT_FOLDER);
}

static uint64_t checksum(const struct inspected *message, struct slice text)
{
	const uint64_t origin = segment_origin();
	const struct slice pieces[] = { slice_of(&origin, sizeof(origin)),
					sha256_slice(&message->hash), text };

	return xxh3_pieces(pieces, ARRAY_LEN(pieces));
}

/* 0 if it is absent. Reads it into `out`, unless that is NULL. */
static uint64_t read_stored(const char *path, struct buf *out)
{
	struct disk *disk = io_disk_nowait();
	uint64_t size = 0;
	int fd;

	if (disk->open(disk, path, DISK_READ, &fd))
		return 0;
	if (disk->size(disk, fd, &size) ||
	    size > DOCUMENTS_TEXT_MAX + sizeof(uint64_t) ||
	    (out && disk->read(disk, fd, 0, buf_reserve(out, size), size)))
		size = 0;
	disk->close(disk, fd);
	return size;
}

static bool load(const char *path, const struct inspected *message,
		 struct buf *text)
{
	uint64_t size = read_stored(path, text);
	uint64_t sum;

	if (size < sizeof(sum))
		return false;
	size -= sizeof(sum);
	memcpy(&sum, text->data + size, sizeof(sum));
	if (sum != checksum(message, slice_of(text->data, size)))
		return false;
	text->len = size;
	return true;
}

static enum err remove_stored(struct search_index *index, const char *path)
{
	struct disk *disk = io_disk_nowait();
	uint64_t size = read_stored(path, NULL);
	enum err err = disk->unlink(disk, path);

	if (!err)
		index->totals.bytes -= (int64_t)size;
	return err == ERR_NOTFOUND ? ERR_NONE : err;
}

/* Makes the last `count` folders of the path. */
static void make_folders(struct disk *disk, struct slice path, unsigned count)
{
	const uint8_t *slash = memrchr(path.data, '/', path.len);
	struct buf folder = { 0 };

	buf_add(&folder, path.data, (size_t)(slash - path.data));
	if (count > 1)
		make_folders(disk, buf_slice(&folder), count - 1);
	(void)!disk->mkdir(disk, buf_cstr(&folder));
	buf_fini(&folder);
}

/* A failure only means that the text is extracted again. */
static void store(struct search_index *index, const char *path,
		  const struct inspected *message, struct slice text)
{
	const uint64_t sum = checksum(message, text);
	const struct slice pieces[] = { text, slice_of(&sum, sizeof(sum)) };
	struct disk *disk = io_disk_nowait();
	int fd;

	if (index_check_space(index) || remove_stored(index, path))
		return;
	make_folders(disk, slice_str(path), 3);
	if (disk->open(disk, path, DISK_NEW, &fd))
		return;
	if (!disk->write(disk, fd, 0, pieces, ARRAY_LEN(pieces)))
		index->totals.bytes += (int64_t)(text.len + sizeof(sum));
	disk->close(disk, fd);
	/* The message or the whole index may have gone meanwhile. */
	index_note_change(index, message->mailbox);
	if (!index_is_enabled(index))
		(void)remove_stored(index, path);
}

enum err document_text_get(struct search_index *index,
			   const struct inspection *how,
			   const struct inspected *message, struct buf *text)
{
	struct buf path = { 0 };
	enum err err = ERR_NONE;

	MUST(text->len == 0);
	add_folder_path(index, message->mailbox, &path);
	buf_printf(&path, "/%" PRIu32, message->uid);
	if (!load(buf_cstr(&path), message, text)) {
		err = extract(&(struct extraction){ .index = index,
						    .how = how,
						    .message = message,
						    .text = text });
		if (!err)
			store(index, buf_cstr(&path), message, buf_slice(text));
	}
	buf_fini(&path);
	return err;
}

struct pruning {
	struct search_index *index;
	const struct uidset *uids;
	struct index_totals *found;
	const char *folder;
	enum err err;
};

static void prune_one(void *arg, const char *name)
{
	struct pruning *p = arg;
	enum err err = ERR_NONE;
	struct buf path = { 0 };
	uint64_t uid;

	buf_printf(&path, "%s/%s", p->folder, name);
	if (!slice_to_u64(slice_str(name), UINT32_MAX, &uid) ||
	    !uidset_has(p->uids, (uint32_t)uid))
		err = remove_stored(p->index, buf_cstr(&path));
	else if (p->found)
		p->found->bytes += (int64_t)read_stored(buf_cstr(&path), NULL);
	if (err)
		p->err = err;
	buf_fini(&path);
}

enum err index_prune_text(struct search_index *index, uint64_t mailbox,
			  const struct uidset *uids, struct index_totals *found)
{
	struct disk *disk = io_disk_nowait();
	struct pruning pruning = { .index = index,
				   .uids = uids,
				   .found = found };
	struct buf folder = { 0 };
	enum err err;

	add_folder_path(index, mailbox, &folder);
	pruning.folder = buf_cstr(&folder);
	err = disk->list(disk, pruning.folder, prune_one, &pruning);
	if (!err) {
		/* tidy: allow rmdir: the disk table cannot remove folders */
		(void)rmdir(pruning.folder);
	}
	buf_fini(&folder);
	return err && err != ERR_NOTFOUND ? err : pruning.err;
}
