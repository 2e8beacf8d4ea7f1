/*
 * What a TLS connection keeps after its handshake and while it is not in use.
 */
#include <criterion/criterion.h>
#include <sys/mman.h>
#include <unistd.h>

#include "io/stream_uv.h"
#include "io/tls_rest.h"
#include "peer.h"

/* Before main, where Criterion's libraries use OpenSSL. */
__attribute__((constructor)) static void install_allocator(void)
{
	tls_rest_init();
}

static bool is_resident(const struct peer *peer)
{
	unsigned char resident;

	cr_assert_eq(mincore(peer->stream->ssl, 1, &resident), 0);
	return resident & 1;
}

Test(tls_rest, an_unused_connection_gives_its_pages_back_and_goes_on)
{
	struct io_tls_info before, after;
	struct place place;
	struct talk talk;
	struct talk *t = &talk;

	if (sysconf(_SC_PAGESIZE) > 8192)
		return; /* nothing is packed */
	place_init(&place);
	talk_init(t);
	talk_use_tls(t, &place);
	talk_open(t); /* the first connection shows the object's size */
	talk_hang_up(t);
	talk_open(t);
	cr_assert(io_stream_tls(t->server.stream, &before));
	io_stream_set_idle(t->server.stream, 50); /* keeps the loop turning */
	for (int i = 0; i < 2; i++) {
		peer_say(&t->client, "a NOOP\r\n");
		expect_text(t, &t->server, "a NOOP\r\n");
		cr_expect(is_resident(&t->server));
		TURN_UNTIL(t->loop, !is_resident(&t->server) &&
					    !is_resident(&t->client));
	}
	cr_assert(io_stream_tls(t->server.stream, &after));
	cr_expect_not(is_resident(&t->server));
	cr_expect_str_eq(after.group, before.group);
	cr_expect_arr_eq(after.exporter, before.exporter,
			 sizeof(after.exporter));
	io_stream_close(t->server.stream);
	TURN_UNTIL(t->loop, t->client.ended);
	talk_fini(t);
	place_fini(&place);
}

Test(tls_rest, the_keys_of_the_key_exchange_are_not_kept)
{
	struct place place;
	struct talk talk;
	struct talk *t = &talk;
	EVP_PKEY *key = NULL;

	place_init(&place);
	talk_init(t);
	talk_use_tls(t, &place);
	talk_open(t);
	(void)SSL_get_tmp_key(t->server.stream->ssl, &key);
	cr_expect(key == NULL || EVP_PKEY_get0_provider(key) == NULL);
	EVP_PKEY_free(key);
	talk_fini(t);
	place_fini(&place);
}
