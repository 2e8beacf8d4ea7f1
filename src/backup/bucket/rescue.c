/*
 * Copies blobs out of condemned packs (rescue.h).
 */
#include "backup/bucket/rescue.h"

#include "backup/bucket/remote.h"
#include "backup/check.h"

/* Fetches the marked blobs from `first` on, and returns where it stopped. */
static uint32_t fetch_marked(struct blobs *blobs, struct pack *pack,
			     uint32_t first, uint8_t marks)
{
	uint32_t n = first;
	struct blob blob;

	while (n < pack->count &&
	       (!(pack->marks[n] & marks) || !blob_at(blobs, pack, n, &blob) ||
		remote_want(blobs, &blob)))
		n++;
	remote_fetch(blobs);
	return n;
}

bool rescue_pack(struct blobs *blobs, struct pack *pack, uint8_t marks)
{
	uint32_t fetched = 0;
	struct blob blob;

	for (uint32_t n = 0; n < pack->count && !blobs->failed; n++) {
		if (!(pack->marks[n] & marks))
			continue;
		if (!blob_at(blobs, pack, n, &blob))
			return false;
		if (blob_has_safe_copy(blobs, &blob))
			continue;
		if (n >= fetched)
			fetched = fetch_marked(blobs, pack, n, marks);
		if (!check_copy_blob(blobs, &blob))
			return false;
	}
	return !blobs->failed;
}

bool rescue_blobs(struct blobs *blobs, uint8_t marks)
{
	bool again = true;

	/* Reading can show that further packs are gone. */
	while (again) {
		uint32_t gone = blobs_count_gone(blobs);

		for (uint32_t i = 0; i < blobs->pack_count; i++) {
			struct pack *pack = blobs->packs[i];

			if ((pack->condemned || pack->gone) &&
			    (marks != BLOB_NEEDED || pack->has_needed) &&
			    !rescue_pack(blobs, pack, marks))
				return false;
		}
		again = blobs_count_gone(blobs) > gone;
	}
	return blobs_seal(blobs);
}
