/*
 * A line of a passwd-file: no field takes an earlier nologin back. The
 * input is also taken as an id.
 */
#include "base/panic.h"
#include "server/accounts/external/account_id.h"
#include "server/accounts/external/external.h"
#include "server/accounts/external/record.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	const struct io_addr addr = { .kind = IO_ADDR_IPV4 };
	const struct slice text = slice_of(data, size);
	struct arena arena = { 0 };
	struct buf id = { 0 };
	struct record record = { .arena = &arena,
				 .user = SLICE_LIT("jane@example.org") };

	MUST(record_add_field(&record, SLICE_LIT("nologin"), SLICE_LIT("")));
	record_add_passwd_line(&record, text);
	(void)record_allows(record.allow_nets, &addr);
	MUST(record.refusal);
	MUST(slice_find(record.user, 0) == record.user.len);
	MUST(record.hash.len <= RECORD_FIELD_MAX);
	if (account_id_respell(text, external_identity(text), &id))
		MUST(slice_eq(buf_slice(&id), text));
	buf_fini(&id);
	arena_fini(&arena);
	return 0;
}
