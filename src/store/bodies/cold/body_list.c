/*
 * The file has the first entries, and the buffer the rest.
 */
#include "store/bodies/cold/body_list.h"

#include <string.h>

#include "base/buf.h"
#include "base/fault.h"
#include "base/mem.h"
#include "store/tables/copy.h"

#define BUFFER_MAX ((size_t)1 << 20)

struct body_list {
	const char *directory;
	struct store_copy *file; /* NULL: all entries are in `buffer` */
	struct buf buffer;
	enum err err;
};

struct body_list *body_list_new(const char *directory)
{
	struct body_list *list = mem_zalloc(1, sizeof(*list));

	list->directory = directory;
	return list;
}

void body_list_free(struct body_list **listp)
{
	struct body_list *list = *listp;

	*listp = NULL;
	if (list->file)
		store_copy_close(&list->file);
	buf_fini(&list->buffer);
	mem_free(list);
}

void body_list_add(struct body_list *list, const struct body_list_entry *entry)
{
	if (list->err)
		return;
	buf_add(&list->buffer, entry, sizeof(*entry));
	if (list->buffer.len < TUNED(body_list_buffer, BUFFER_MAX))
		return;
	if (!list->file)
		list->err = store_copy_new(list->directory, &list->file);
	if (!list->err)
		list->err =
			store_copy_append(list->file, buf_slice(&list->buffer));
	if (list->err && list->file) /* the disk may be full */
		store_copy_close(&list->file);
	buf_clear(&list->buffer);
}

enum err body_list_read(struct body_list *list, uint64_t first,
			struct body_list_entry *entries_r, size_t max,
			size_t *count_r)
{
	uint64_t in_file = list->file ? store_copy_size(list->file) : 0;
	uint64_t offset = first * sizeof(*entries_r);
	size_t len = max * sizeof(*entries_r);
	enum err err = list->err;
	size_t got = 0;

	if (!err && offset < in_file) {
		err = store_copy_read(list->file, offset, entries_r, len, &got);
	} else if (!err && offset - in_file < list->buffer.len) {
		struct slice rest = slice_from(buf_slice(&list->buffer),
					       (size_t)(offset - in_file));

		got = rest.len < len ? rest.len : len;
		memcpy(entries_r, rest.data, got);
	}
	*count_r = err ? 0 : got / sizeof(*entries_r);
	return err;
}
