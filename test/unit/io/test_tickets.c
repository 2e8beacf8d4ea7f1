/*
 * The keys of session tickets as servers exchange them. test/scenario/
 * certificates.py resumes sessions with them.
 */
#include <criterion/criterion.h>

#include "base/pack.h"
#include "io/clock.h"
#include "io/tls/tls_ssl.h"

#define KEY_SIZE 80
#define KEY_MS (12U * 3600 * 1000)

struct exported {
	struct buf bytes;
	uint32_t left_ms[2];
	struct slice key[2];
};

static struct exported export_at(struct tls_tickets *tickets, uint64_t now_ms)
{
	struct exported made = { 0 };
	struct unpack in;

	tls_tickets_export(tickets, now_ms, &made.bytes);
	in = unpack_of(slice_from(buf_slice(&made.bytes), 1));
	for (size_t i = 0; i < 2; i++) {
		made.left_ms[i] = unpack_u32(&in);
		made.key[i] = unpack_raw(&in, KEY_SIZE);
	}
	cr_assert(unpack_end(&in));
	return made;
}

Test(tickets, keys_rotate_without_any_handshake)
{
	struct tls_tickets *tickets = tls_tickets_new();
	uint64_t start_ms = clock_mono_ms(io_clock()) + KEY_MS;
	struct exported first = export_at(tickets, start_ms);
	struct exported same = export_at(tickets, start_ms + KEY_MS - 1);
	struct exported next = export_at(tickets, start_ms + KEY_MS);

	cr_assert_eq(first.left_ms[0], 2 * KEY_MS);
	cr_assert(slice_eq(same.key[0], first.key[0]));
	cr_assert_eq(same.left_ms[1], 1);
	cr_assert(!slice_eq(next.key[0], first.key[0]));
	cr_assert(slice_eq(next.key[1], first.key[0]));
	cr_assert_eq(next.left_ms[1], KEY_MS);
	buf_fini(&first.bytes);
	buf_fini(&same.bytes);
	buf_fini(&next.bytes);
	tls_tickets_unref(&tickets);
}

Test(tickets, imported_keys_are_checked_and_not_passed_on)
{
	struct tls_tickets *ours = tls_tickets_new();
	struct tls_tickets *theirs = tls_tickets_new();
	uint64_t now_ms = clock_mono_ms(io_clock());
	struct exported before = export_at(ours, now_ms);
	struct exported sent = export_at(theirs, now_ms);
	struct slice keys = buf_slice(&sent.bytes);
	struct exported after;

	cr_assert_eq(tls_tickets_import(ours, now_ms, keys), ERR_NONE);
	cr_assert_eq(tls_tickets_import(ours, now_ms, slice_first(keys, 100)),
		     ERR_SYNTAX);
	cr_assert_eq(tls_tickets_import(ours, now_ms, SLICE_LIT("\2")),
		     ERR_VERSION);
	after = export_at(ours, now_ms);
	cr_assert(slice_eq(buf_slice(&after.bytes), buf_slice(&before.bytes)));
	buf_fini(&before.bytes);
	buf_fini(&sent.bytes);
	buf_fini(&after.bytes);
	tls_tickets_unref(&ours);
	tls_tickets_unref(&theirs);
}
