/*
 * The messages of a mailbox in a snapshot (stored.h).
 */
#include "backup/stored.h"

#include "base/mem.h"

struct stored *stored_begin(struct blobs *blobs, const json_t *mail)
{
	struct stored *stored = mem_zalloc(1, sizeof(*stored));

	stored->blobs = blobs;
	stored->mail = mail;
	return stored;
}

void stored_end(struct stored **storedp)
{
	page_fini(&(*storedp)->page);
	rows_fini(&(*storedp)->rows);
	mem_free(*storedp);
	*storedp = NULL;
}

static bool next_page(struct stored *stored)
{
	const json_t *hash = json_array_get(
		json_object_get(stored->mail, "pages"), stored->pages_read);
	json_t *document;

	if (!hash)
		return false;
	stored->pages_read++;
	document = blobs_get(stored->blobs, hash);
	stored->damaged |= !page_decode(&stored->page, document);
	json_decref(document);
	return true;
}

static bool next_list(struct stored *stored)
{
	const json_t *list = json_array_get(
		json_object_get(stored->mail, "rows"), stored->lists_read);
	json_t *document;

	if (!list)
		return false;
	stored->lists_read++;
	stored->at = stored->expected = 0;
	document = blobs_get(stored->blobs, json_object_get(list, "blob"));
	stored->damaged |= !rows_decode(&stored->rows, document);
	json_decref(document);
	return true;
}

/* From the current row on. Rows of expunged messages may have no body. */
static void expect_bodies(struct stored *stored)
{
	size_t first = stored->at - 1;
	size_t count = stored->rows.count - first;
	struct sha256 *hashes;

	if (!stored->reads_bodies || first < stored->expected)
		return;
	hashes = mem_zalloc(count, sizeof(*hashes));
	for (size_t i = 0; i < count; i++)
		hashes[i] = stored->rows.at[first + i].hash;
	stored->expected = first + blobs_expect(stored->blobs, hashes, count);
	mem_free(hashes);
}

const struct row *stored_next(struct stored *stored)
{
	for (;;) {
		const struct row *row;

		while (stored->at >= stored->rows.count)
			if (!next_list(stored))
				return NULL;
		row = &stored->rows.at[stored->at++];
		while (page_last(&stored->page) < row->uid)
			if (!next_page(stored))
				return NULL;
		if (uidset_has(&stored->page.uids, row->uid)) {
			expect_bodies(stored);
			return row;
		}
	}
}
