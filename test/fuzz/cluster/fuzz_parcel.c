/*
 * Any bytes: a parcel that can be stored again, or an error.
 */
#include "base/panic.h"
#include "server/protocols/dav/schedule/parcel.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct arena arena = { 0 };
	struct buf bytes = { 0 };
	struct parcel parcel;
	struct parcel again;

	if (!parcel_decode(slice_of(data, size), &arena, &parcel)) {
		MUST(!parcel_encode(&parcel, &bytes));
		MUST(!parcel_decode(buf_slice(&bytes), &arena, &again));
		MUST(again.count == parcel.count);
		for (size_t i = 0; i < parcel.count; i++)
			MUST(slice_eq(again.messages[i].itip.text,
				      parcel.messages[i].itip.text));
	}
	buf_fini(&bytes);
	arena_fini(&arena);
	return 0;
}
