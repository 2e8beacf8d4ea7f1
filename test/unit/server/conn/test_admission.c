/*
 * Which connection is admitted, and which one makes room for it.
 */
#include <criterion/criterion.h>

#include "base/mem.h"
#include "server/core/conn/admission.h"

#define CLIENTS_MAX 2000

struct client {
	struct admission_ticket ticket;
	enum admission_verdict verdict; /* of its arrival or its eviction */
};

static struct admission *admission;
static struct client *clients;
static size_t count;
static uint64_t now_ms;

static void given(unsigned connections, unsigned lmtp, unsigned per_address,
		  unsigned per_user)
{
	admission = admission_new(&(struct admission_limits){
		connections, lmtp, per_address, per_user });
	clients = mem_zalloc(CLIENTS_MAX, sizeof(*clients));
	count = 0;
}

static void done(void)
{
	for (size_t i = 0; i < count; i++)
		admission_leave(admission, &clients[i].ticket);
	admission_free(&admission);
	mem_free(clients);
}

static void evicted(struct admission_ticket *ticket, enum admission_verdict why)
{
	struct client *client = container_of(ticket, struct client, ticket);

	cr_assert_eq(client->verdict, ADMISSION_OK);
	client->verdict = why;
}

static struct client *arrive(enum admission_kind kind, unsigned host,
			     bool trusted)
{
	struct io_addr addr = {
		.kind = IO_ADDR_IPV4,
		.ip = { 10, 0, (uint8_t)(host >> 8), (uint8_t)host },
	};
	struct client *client = &clients[count++];

	cr_assert_leq(count, CLIENTS_MAX);
	client->ticket.kind = kind;
	client->ticket.trusted = trusted;
	client->ticket.evict = evicted;
	client->verdict =
		admission_enter(admission, &client->ticket, &addr, now_ms);
	return client;
}

static struct client *imap(unsigned host)
{
	return arrive(ADMISSION_LOGIN, host, false);
}

static struct client *lmtp(unsigned host)
{
	return arrive(ADMISSION_LMTP, host, false);
}

static struct client *talks(struct client *client)
{
	admission_touch(admission, &client->ticket, now_ms);
	return client;
}

static enum admission_verdict login(struct client *client, uint64_t user)
{
	return admission_login(admission, &client->ticket, user);
}

static unsigned admitted(void)
{
	unsigned sum = 0;

	for (size_t i = 0; i < count; i++)
		sum += clients[i].verdict == ADMISSION_OK;
	return sum;
}

Test(admission, a_flood_evicts_its_own_connections)
{
	struct client *other, *neighbour, *first;

	given(10, 2, 100, 100);
	other = imap(1);
	neighbour = talks(imap(2));
	first = imap(2);
	for (unsigned i = 0; i < 1000; i++)
		cr_assert_eq(imap(2)->verdict, ADMISSION_OK);
	cr_assert_eq(admitted(), 10);
	cr_assert_eq(login(first, 1), ADMISSION_NODE_FULL);
	cr_assert_eq(login(other, 1), ADMISSION_OK);
	cr_assert_eq(login(neighbour, 1), ADMISSION_OK);
	done();
}

Test(admission, a_flood_from_many_addresses_spares_lmtp_and_trusted_networks)
{
	struct client *kept[4];

	given(10, 2, 100, 100);
	for (unsigned i = 0; i < 2; i++) {
		kept[i] = lmtp(1);
		kept[2 + i] = arrive(ADMISSION_LOGIN, 2, true);
	}
	for (unsigned i = 0; i < 1000; i++)
		imap(10 + i);
	for (size_t i = 0; i < ARRAY_LEN(kept); i++)
		cr_assert_eq(kept[i]->verdict, ADMISSION_OK);
	cr_assert_eq(lmtp(1)->verdict, ADMISSION_OK);
	cr_assert_eq(admitted(), 12);
	done();
}

Test(admission, lmtp_borrows_free_connections_and_gives_them_back)
{
	struct client *mta;

	given(10, 2, 100, 100);
	mta = lmtp(1);
	for (unsigned i = 0; i < 100; i++) {
		talks(mta);
		talks(lmtp(1));
	}
	cr_assert_eq(admitted(), 12);
	cr_assert_eq(mta->verdict, ADMISSION_OK);
	for (unsigned i = 0; i < 10; i++)
		cr_assert_eq(login(imap(2), i + 1), ADMISSION_OK);
	cr_assert_eq(imap(2)->verdict, ADMISSION_NODE_FULL);
	cr_assert_eq(lmtp(1)->verdict, ADMISSION_OK);
	cr_assert_eq(admitted(), 12);
	done();
}

Test(admission, an_address_at_its_limit_loses_only_what_has_waited_long)
{
	struct client *user, *silent;

	given(10, 2, 2, 100);
	user = imap(1);
	cr_assert_eq(login(user, 1), ADMISSION_OK);
	silent = imap(1);
	cr_assert_eq(imap(1)->verdict, ADMISSION_ADDRESS_FULL);
	cr_assert_eq(lmtp(1)->verdict, ADMISSION_OK);
	now_ms += ADMISSION_GRACE_MS;
	cr_assert_eq(imap(1)->verdict, ADMISSION_OK);
	cr_assert_eq(silent->verdict, ADMISSION_ADDRESS_FULL);
	cr_assert_eq(user->verdict, ADMISSION_OK);
	done();
}

Test(admission, a_user_leaves_as_many_connections_as_it_takes)
{
	given(100, 2, 1000, 1000);
	for (unsigned i = 0; i < 50; i++)
		cr_assert_eq(login(imap(1), 1), ADMISSION_OK);
	cr_assert_eq(login(imap(1), 1), ADMISSION_USER_FULL);
	admission_leave(admission, &clients[0].ticket);
	cr_assert_eq(login(imap(1), 1), ADMISSION_OK);
	for (unsigned i = 0; i < 25; i++)
		cr_assert_eq(login(imap(1), 2), ADMISSION_OK);
	cr_assert_eq(login(imap(1), 2), ADMISSION_USER_FULL);
	done();
}

Test(admission, a_lower_limit_evicts_only_waiting_connections)
{
	given(10, 2, 100, 100);
	for (unsigned i = 0; i < 5; i++) {
		cr_assert_eq(login(imap(1), 1), ADMISSION_OK);
		imap(1);
	}
	admission_set_limits(admission,
			     &(struct admission_limits){ 2, 1, 100, 100 });
	cr_assert_eq(admitted(), 5);
	cr_assert_eq(imap(1)->verdict, ADMISSION_NODE_FULL);
	cr_assert_eq(lmtp(1)->verdict, ADMISSION_OK);
	done();
}
