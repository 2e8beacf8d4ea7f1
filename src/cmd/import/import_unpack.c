/*
 * Archives and compressed files (import_unpack.h).
 */
#include "cmd/import/import_unpack.h"

#include <archive.h>
#include <archive_entry.h>
#include <locale.h>

#include "base/panic.h"
#include "cmd/import/import_inflate.h"
#include "formats/mbox_date.h"

#define NESTING_MAX 4 /* archives in archives; one may contain itself */
#define PIECE_SIZE 65536
#define TAR_BLOCK 512

#define TRUNCATED "it is truncated"
#define DAMAGED "it is damaged"

struct unpacking {
	struct source *source;
	struct source_file *top;
	struct archive *archive;
	struct inflater *inflater; /* of a tar */
	struct buf links;          /* struct link */
};

struct link {
	struct source_file *file;
	struct source_file *from; /* where `target` starts */
	struct slice target;
};

static const char *keep(struct source *source, const char *text)
{
	return arena_printf(&source->arena, "%s", text ? text : DAMAGED);
}

static void set_broken(struct source_file *file, const char *error)
{
	file->type = SOURCE_BROKEN;
	file->error = error;
}

/* ---- members ---- */

/* Follows a path within the archive. NULL: it is not there. */
static struct source_file *find(const struct unpacking *unpacking,
				struct source_file *at, struct slice path)
{
	while (at && path.len > 0) {
		struct slice name = slice_cut(&path, '/');

		if (slice_eq(name, SLICE_LIT("..")))
			at = at == unpacking->top ? NULL : at->parent;
		else if (name.len > 0 && !slice_eq(name, SLICE_LIT(".")))
			at = source_child(at, name);
	}
	return at;
}

/* Makes it, as a directory, with its parents. NULL: a file is in the way. */
static struct source_file *make(struct unpacking *unpacking, struct slice path)
{
	struct source_file *at = unpacking->top;

	while (path.len > 0) {
		struct slice name = slice_cut(&path, '/');
		struct source_file *child = source_child(at, name);

		if (name.len == 0 || slice_eq(name, SLICE_LIT(".")) ||
		    slice_eq(name, SLICE_LIT("..")))
			continue;
		if (at->type != SOURCE_DIRECTORY ||
		    at->depth >= SOURCE_DEPTH_MAX)
			return NULL;
		if (!child) {
			child = source_add(unpacking->source, at, name);
			child->type = SOURCE_DIRECTORY;
			child->implied = true;
		}
		at = child;
	}
	return at;
}

/* False: the spool takes no more. */
static bool take_data(struct unpacking *unpacking, struct source_file *file)
{
	struct source *source = unpacking->source;
	const char *error = NULL;
	uint8_t piece[PIECE_SIZE];
	la_ssize_t got = 0;

	file->type = SOURCE_FILE;
	file->spooled = true;
	file->offset = source->spool_size;
	while (!error && (got = archive_read_data(unpacking->archive, piece,
						  sizeof(piece))) > 0)
		error = source_spool(source, slice_of(piece, (size_t)got));
	file->size = source->spool_size - file->offset;
	if (error) {
		set_broken(file, error);
		unpacking->top->error = error;
	} else if (got < 0) {
		set_broken(file, keep(source, archive_error_string(
						      unpacking->archive)));
	}
	return !error && got != ARCHIVE_FATAL;
}

static void take_link(struct unpacking *unpacking, struct source_file *file,
		      struct source_file *from, const char *target)
{
	struct link link = {
		.file = file,
		.from = from,
		.target = arena_slice(&unpacking->source->arena,
				      slice_str(target)),
	};

	set_broken(file,
		   "it links to something that is not a file in the archive");
	buf_add(&unpacking->links, &link, sizeof(link));
}

/* A later member of the same name replaces the earlier one, as in tar(1). */
static bool take_member(struct unpacking *unpacking,
			struct archive_entry *entry)
{
	const char *path = archive_entry_pathname(entry);
	const char *symbolic = archive_entry_symlink(entry);
	struct source_file *file =
		path ? make(unpacking, slice_str(path)) : NULL;

	if (file)
		file->implied = false;
	if (file && archive_entry_filetype(entry) == AE_IFDIR)
		return true;
	if (!file || file == unpacking->top || source_first(file)) {
		unpacking->top->error = arena_printf(
			&unpacking->source->arena,
			"the name of its member \"%s\" is unusable",
			path ? path : "");
		return true;
	}
	file->error = NULL;
	file->modified_s = archive_entry_mtime(entry);
	file->is_link = symbolic != NULL;
	if (archive_entry_hardlink(entry) && archive_entry_size(entry) == 0)
		take_link(unpacking, file, unpacking->top,
			  archive_entry_hardlink(entry));
	else if (symbolic)
		take_link(unpacking, file,
			  symbolic[0] == '/' ? NULL : file->parent, symbolic);
	else if (archive_entry_filetype(entry) == AE_IFREG ||
		 archive_entry_hardlink(entry))
		return take_data(unpacking, file);
	else
		file->type = SOURCE_SPECIAL;
	return true;
}

static bool is_above(const struct source_file *top,
		     const struct source_file *file)
{
	while (file && file != top)
		file = file->parent;
	return file != NULL;
}

static void resolve_links(struct unpacking *unpacking)
{
	struct link link;

	for (size_t at = 0; at < unpacking->links.len; at += sizeof(link)) {
		const struct source_file *target;

		memcpy(&link, unpacking->links.data + at, sizeof(link));
		target = find(unpacking, link.from, link.target);
		if (!target || target == link.file ||
		    link.file->type != SOURCE_BROKEN)
			continue;
		if (link.file->is_link && !is_above(target, link.file))
			link.file->target =
				target->target ? target->target : target;
		if (target->type == SOURCE_DIRECTORY ||
		    target->type == SOURCE_SPECIAL ||
		    is_above(target, link.file)) {
			link.file->type = SOURCE_SPECIAL;
			link.file->error = NULL;
		} else if (target->type == SOURCE_FILE) {
			link.file->type = SOURCE_FILE;
			link.file->error = NULL;
			link.file->spooled = true;
			link.file->offset = target->offset;
			link.file->size = target->size;
			link.file->modified_s = target->modified_s;
		}
	}
}

/* ---- archives ---- */

static la_ssize_t feed(struct archive *archive unused_arg, void *arg,
		       const void **data_r)
{
	struct slice piece = inflater_next(arg);

	*data_r = piece.data;
	return (la_ssize_t)piece.len;
}

/* A warning, such as one about a name that is not UTF-8, stops nothing. */
static void take_members(struct unpacking *unpacking)
{
	struct archive *archive = unpacking->archive;
	struct archive_entry *entry;
	int rc;

	while ((rc = archive_read_next_header(archive, &entry)) == ARCHIVE_OK ||
	       rc == ARCHIVE_WARN)
		if (!take_member(unpacking, entry))
			break;
	if (unpacking->top->error)
		return;
	if (rc != ARCHIVE_EOF)
		unpacking->top->error =
			keep(unpacking->source, archive_error_string(archive));
	else if (unpacking->inflater &&
		 archive_filter_bytes(archive, 0) <
			 archive_read_header_position(archive) + TAR_BLOCK)
		unpacking->top->error = TRUNCATED; /* between two members */
}

static int open_archive(struct unpacking *unpacking, struct slice bytes,
			enum sniff_kind kind)
{
	struct archive *archive = archive_read_new();

	MUST(archive);
	unpacking->archive = archive;
	if (kind == SNIFF_ZIP) {
		archive_read_support_format_zip(archive);
		archive_read_support_format_7zip(archive);
		return archive_read_open_memory(archive, bytes.data, bytes.len);
	}
	archive_read_support_format_tar(archive);
	unpacking->inflater = inflater_new(bytes);
	return archive_read_open(archive, unpacking->inflater, NULL, feed,
				 NULL);
}

/* The checksum of a compression comes after the end of the tar. */
static void finish_tar(struct unpacking *unpacking)
{
	struct source_file *top = unpacking->top;
	bool more = false;
	struct slice piece;

	while ((piece = inflater_next(unpacking->inflater)).len > 0)
		for (size_t i = 0; i < piece.len && !more; i++)
			more = piece.data[i] != 0;
	if (inflater_error(unpacking->inflater) == ERR_CORRUPT) {
		tree_init(&top->children, top->children.compare,
			  top->children.key_offset);
		set_broken(top, DAMAGED);
	} else if (inflater_error(unpacking->inflater)) {
		top->error = TRUNCATED;
	} else if (more && !top->error) {
		top->error = "there is more data after its end";
	}
	inflater_free(&unpacking->inflater);
}

/* libarchive converts names to the locale's encoding; in "C" it cannot. */
static void unpack(struct source *source, struct source_file *file,
		   struct slice bytes, enum sniff_kind kind)
{
	struct unpacking unpacking = { .source = source, .top = file };
	locale_t utf8 = newlocale(LC_CTYPE_MASK, "C.UTF-8", (locale_t)0);
	locale_t before = uselocale(utf8);

	file->type = SOURCE_DIRECTORY;
	if (open_archive(&unpacking, bytes, kind) == ARCHIVE_OK)
		take_members(&unpacking);
	else
		file->error =
			keep(source, archive_error_string(unpacking.archive));
	resolve_links(&unpacking);
	archive_read_free(unpacking.archive);
	if (unpacking.inflater)
		finish_tar(&unpacking);
	buf_fini(&unpacking.links);
	uselocale(before);
	if (utf8)
		freelocale(utf8);
}

/* ---- compressed files ---- */

static void expand(struct source *source, struct source_file *file,
		   struct slice bytes, enum sniff_kind inner)
{
	struct inflater *inflater = inflater_new(bytes);
	const char *error = NULL;
	struct slice piece;
	enum err err;

	file->spooled = true;
	file->offset = source->spool_size;
	while (!error && (piece = inflater_next(inflater)).len > 0)
		error = source_spool(source, piece);
	file->size = source->spool_size - file->offset;
	err = inflater_error(inflater);
	inflater_free(&inflater);
	if (error || err == ERR_CORRUPT)
		set_broken(file, error ? error : DAMAGED);
	else if (err && inner == SNIFF_MBOX)
		file->error = TRUNCATED "; its last message is left out";
	else if (err)
		set_broken(file, TRUNCATED);
}

static bool is_packed(enum sniff_kind kind)
{
	return kind == SNIFF_GZIP || kind == SNIFF_COMPRESSED ||
	       kind == SNIFF_TAR || kind == SNIFF_ZIP;
}

/* Removes one layer. True: the file has a new content, to be looked at. */
static bool open_packed(struct source *source, struct source_file *file,
			struct slice bytes)
{
	enum sniff_kind inner = file->kind;
	struct buf head = { 0 };
	enum err err = ERR_NONE;

	if (inner == SNIFF_GZIP || inner == SNIFF_COMPRESSED) {
		err = inflate_all(bytes, SNIFF_SIZE, &head);
		inner = sniff(buf_slice(&head));
		buf_fini(&head);
	}
	file->packed = true;
	if (inner == SNIFF_TAR || file->kind == SNIFF_ZIP) {
		unpack(source, file, bytes, inner);
	} else if (is_packed(inner) || inner == SNIFF_MBOX ||
		   inner == SNIFF_MESSAGE || inner == SNIFF_FIELDS) {
		expand(source, file, bytes, inner);
		return file->type == SOURCE_FILE;
	} else if (err && err != ERR_TOO_BIG) {
		set_broken(file, err == ERR_END ? TRUNCATED : DAMAGED);
	} else {
		file->kind = inner;
	}
	return false;
}

void source_inspect(struct source *source, struct source_file *file)
{
	struct source_view view = { 0 };
	const char *error = NULL;
	unsigned nesting = 0;

	for (const struct source_file *up = file->parent; up; up = up->parent)
		nesting += up->packed;
	while (file->type == SOURCE_FILE &&
	       !(error = source_read(source, file, SNIFF_SIZE, &view))) {
		file->kind = sniff(view.bytes);
		if (file->kind == SNIFF_MESSAGE || file->kind == SNIFF_MBOX)
			file->header_date_s = mbox_date_of_header(
				sniff_skip_preamble(view.bytes));
		if (!is_packed(file->kind))
			break;
		error = nesting++ == NESTING_MAX
				? "archives are nested too deeply"
				: source_read(source, file, SIZE_MAX, &view);
		if (error || !open_packed(source, file, view.bytes))
			break;
	}
	if (error)
		set_broken(file, keep(source, error));
	source_view_fini(&view);
}
