/*
 * Address lists: nothing that IMAP cannot show comes out, groups are closed,
 * and what is shown of a list read again is a list of as many. The plain reader
 * agrees with the parser, and any bytes are safe as the result of its job.
 */
#include "base/panic.h"
#include "mail/addresses/job.h"
#include "mail/addresses/plain.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void check_string(struct slice s)
{
	MUST(slice_find(s, 0) == s.len);
	MUST(slice_find(s, '\n') == s.len);
}

static void check_list(const struct mail_address *list)
{
	bool in_group = false;
	unsigned count = 0;

	for (const struct mail_address *a = list; a; a = a->next) {
		check_string(a->name);
		check_string(a->route);
		check_string(a->mailbox);
		check_string(a->host);
		MUST(++count <= MAIL_ADDRESSES_MAX + 1);
		if (a->host.data) {
			MUST(a->mailbox.data);
			continue;
		}
		MUST(!a->name.data && !a->route.data);
		MUST(in_group == (a->mailbox.data == NULL));
		in_group = !in_group;
	}
	MUST(!in_group);
}

static void check_plain(struct slice value, const struct mail_address *list,
			struct arena *arena)
{
	struct mail_address *plain = NULL;
	struct buf both[2] = { 0 };

	if (!mail_address_parse_plain(value, arena, &plain)) {
		MUST(!plain);
		return;
	}
	mail_structure_encode_list(list, &both[0]);
	mail_structure_encode_list(plain, &both[1]);
	MUST(slice_eq(buf_slice(&both[0]), buf_slice(&both[1])));
	buf_fini(&both[0]);
	buf_fini(&both[1]);
}

static void take_as_result(struct slice result, struct arena *arena)
{
	struct mail_deferred deferred = { 0 };
	const struct mime_part *root = mime_split(
		SLICE_LIT("From: a\r\nTo: b\r\n\r\n"), arena, &deferred);
	struct buf encoded = { 0 };

	if (mail_address_job_take(&deferred, arena, result) &&
	    !mail_structure_encode(root, MAIL_STRUCTURE_CACHED_MAX, &encoded))
		MUST(!mail_structure_decode(buf_slice(&encoded), arena, &root));
	buf_fini(&encoded);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct arena arena = { 0 };
	struct mail_address *list = NULL;
	struct mail_address **tail =
		mail_address_parse(slice_of(data, size), &arena, &list);

	MUST(*tail == NULL);
	check_list(list);
	check_plain(slice_of(data, size), list, &arena);
	take_as_result(slice_of(data, size), &arena);
	arena_fini(&arena);
	return 0;
}
