/*
 * Any bytes as a pack's index, the file `lookup`, a root, a page and a list of
 * rows. What is accepted can be encoded and decoded again.
 */
#include <sys/mman.h>
#include <unistd.h>

#include "base/mem.h"
#include "base/pack.h"
#include "base/panic.h"
#include "backup/lookup.h"
#include "backup/pack_index.h"
#include "backup/pages.h"
#include "backup/tree_list.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

/* The encoder makes the checksum, so that the checks behind it are reached. */
static void try_index(struct slice bytes)
{
	struct unpack in = unpack_of(bytes);
	uint64_t before = unpack_u32(&in);
	struct pack_index index = { .content = unpack_u32(&in) };
	struct pack_index again;
	struct buf out = { 0 };

	MUST(!pack_index_decode(bytes, before, &again) ||
	     pack_index_size(slice_from(bytes, bytes.len - PACK_FOOTER_SIZE)));
	index.frames = unpack_raw(&in, (size_t)unpack_u8(&in) % 4 * 4);
	index.entries = slice_first(in.rest, in.rest.len / PACK_ENTRY_SIZE *
						     PACK_ENTRY_SIZE);
	pack_index_encode(&index, &out);
	if (pack_index_decode(buf_slice(&out), before, &again)) {
		MUST(slice_eq(again.entries, index.entries));
		MUST(again.content <= again.frames.len / 4 * PACK_BLOCK);
	}
	buf_fini(&out);
}

static void try_document(const json_t *document)
{
	struct rows *rows = mem_zalloc(1, sizeof(*rows));
	struct page page = { 0 };

	if (page_decode(&page, document))
		json_decref(page_flags(&page, page_last(&page), 1));
	if (rows_decode(rows, document)) {
		json_t *again = rows_encode(rows);

		MUST(rows_decode(rows, again));
		MUST(rows->count == json_array_size(document));
		json_decref(again);
	}
	page_fini(&page);
	rows_fini(rows);
	mem_free(rows);
}

static void try_root(struct slice text)
{
	struct tree_list list = { 0 };
	struct tree_list again = { 0 };
	json_t *root = tree_list_decode(&list, text);
	struct buf out = { 0 };

	if (root) {
		tree_list_encode(&list, root, true, &out);
		json_decref(tree_list_decode(&again, buf_slice(&out)));
	}
	for (size_t i = 0; i < list.count; i++) {
		const char *name = list.at[i].name;
		const struct tree_entry *copy = tree_list_find(&again, name);

		MUST(copy && sha256_eq(&copy->blob,
				       &tree_list_find(&list, name)->blob));
	}
	buf_fini(&out);
	json_decref(root);
	tree_list_fini(&list);
	tree_list_fini(&again);
}

/* The last bytes are also the hash. No name may lead out of packs/. */
static void try_lookup(struct slice bytes)
{
	int fd = memfd_create("lookup", MFD_CLOEXEC);
	struct sha256 hash = { 0 };
	struct buf path = { 0 };
	struct lookup *lookup;
	const json_t *name;
	json_t *names;

	MUST(write(fd, bytes.data, bytes.len) == (ssize_t)bytes.len);
	if (bytes.len >= SHA256_SIZE)
		memcpy(hash.octets, bytes.data + bytes.len - SHA256_SIZE,
		       SHA256_SIZE);
	buf_printf(&path, "/proc/self/fd/%d", fd);
	lookup = lookup_open(buf_cstr(&path));
	names = lookup ? lookup_packs(lookup, &hash) : NULL;
	FIELD_EACH (names, name)
		MUST(!strchr(json_string_value(name), '/'));
	json_decref(names);
	lookup_close(&lookup);
	buf_fini(&path);
	close(fd);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	json_t *document = field_parse(slice_of(data, size));

	try_index(slice_of(data, size));
	try_root(slice_of(data, size));
	try_lookup(slice_of(data, size));
	try_document(document);
	json_decref(document);
	return 0;
}
