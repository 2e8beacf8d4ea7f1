/*
 * Compression of streams: begun in the middle of a talk, fed whole and in
 * pieces, with octets that are none.
 */
#include <criterion/criterion.h>
#include <string.h>
#include <zlib.h>

#include "peer.h"

/* Both ends begin behind this word of the client, and "OK" of the server. */
#define WORD "compress"

static void client_hears(struct peer *peer)
{
	peer->on_input = NULL;
	io_stream_compress(peer->stream);
}

static void server_hears(struct peer *peer)
{
	peer->on_input = NULL;
	peer->take = 0;
	peer_say(peer, "OK");
	io_stream_compress(peer->stream);
}

static void listen_for_word(struct talk *t)
{
	t->server.take = strlen(WORD);
	t->server.on_input = server_hears;
	t->client.on_input = client_hears;
}

static void compress_both(struct talk *t)
{
	listen_for_word(t);
	peer_say(&t->client, WORD);
	expect_text(t, &t->server, WORD);
	expect_text(t, &t->client, "OK");
}

static void talk_compressed(struct talk *t)
{
	struct buf data = { 0 };

	compress_both(t);
	peer_say(&t->client, "a NOOP\r\n");
	expect_text(t, &t->server, "a NOOP\r\n");
	peer_say(&t->server, "a OK\r\n");
	expect_text(t, &t->client, "a OK\r\n");
	pattern_fill(&data, 0, 3 << 20);
	io_stream_write(t->client.stream, buf_slice(&data));
	io_stream_write_buf(t->server.stream, &data);
	TURN_UNTIL(t->loop,
		   t->server.in.len == 3 << 20 && t->client.in.len == 3 << 20);
	cr_assert(pattern_is(buf_slice(&t->server.in), 0));
	cr_assert(pattern_is(buf_slice(&t->client.in), 0));
	buf_clear(&t->client.in);
	peer_say(&t->server, "* BYE\r\n");
	io_stream_close(t->server.stream);
	expect_text(t, &t->client, "* BYE\r\n");
	TURN_UNTIL(t->loop, t->client.ended);
}

Test(stream_zip, both_ends_talk)
{
	struct talk t;

	talk_init(&t);
	talk_open_pair(&t);
	talk_compressed(&t);
	talk_fini(&t);
}

Test(stream_zip, an_empty_write_sends_nothing)
{
	struct talk t;

	talk_init(&t);
	talk_open_pair(&t);
	listen_for_word(&t);
	t.client.on_input = NULL; /* it sees the bytes as they are sent */
	peer_say(&t.client, WORD);
	expect_text(&t, &t.client, "OK");
	io_stream_write(t.server.stream, SLICE_NONE);
	io_stream_close(t.server.stream);
	TURN_UNTIL(t.loop, t.client.ended);
	cr_assert_eq(t.client.in.len, 0);
	talk_fini(&t);
}

Test(stream_zip, the_same_under_tls)
{
	struct place place;
	struct talk t;

	place_init(&place);
	talk_init(&t);
	talk_use_tls(&t, &place);
	talk_open(&t);
	talk_compressed(&t);
	talk_fini(&t);
	place_fini(&place);
}

/* What a client sends that does not wait for "OK". */
static void add_deflated(struct buf *out, struct slice data)
{
	size_t size = data.len + 1000;
	z_stream zip = { 0 };

	cr_assert(deflateInit2(&zip, 9, Z_DEFLATED, -MAX_WBITS, 9,
			       Z_DEFAULT_STRATEGY) == Z_OK);
	zip.next_in = (Bytef *)(uintptr_t)data.data;
	zip.avail_in = (uInt)data.len;
	zip.next_out = buf_reserve(out, size);
	zip.avail_out = (uInt)size;
	cr_assert(deflate(&zip, Z_SYNC_FLUSH) == Z_OK);
	cr_assert(zip.avail_in == 0 && zip.avail_out > 0);
	out->len += size - zip.avail_out;
	(void)deflateEnd(&zip);
}

Test(stream_zip, what_came_with_the_word_is_inflated)
{
	struct buf said = { 0 };
	struct talk t;

	talk_init(&t);
	talk_open_pair(&t);
	listen_for_word(&t);
	buf_add_str(&said, WORD);
	add_deflated(&said, SLICE_LIT("b NOOP\r\n"));
	io_stream_write_buf(t.client.stream, &said);
	expect_text(&t, &t.server, WORD "b NOOP\r\n");
	talk_fini(&t);
}

/* 16 MiB in 16 KiB: they come as fast as the owner takes them. */
Test(stream_zip, what_grows_without_measure_comes_in_pieces)
{
	struct buf zeros = { 0 };
	struct buf said = { 0 };
	struct talk t;
	size_t len = 16 << 20;
	size_t came;

	talk_init(&t);
	talk_open_pair(&t);
	listen_for_word(&t);
	memset(buf_reserve(&zeros, len), 0, len);
	zeros.len = len;
	buf_add_str(&said, WORD);
	add_deflated(&said, buf_slice(&zeros));
	cr_assert(said.len < 32 << 10);
	io_stream_write_buf(t.client.stream, &said);
	TURN_UNTIL(t.loop, t.server.inputs > 1);
	io_stream_pause(t.server.stream);
	came = t.server.in.len;
	cr_assert(came < len);
	peer_say(&t.server, " and wait"); /* time for some turns */
	expect_text(&t, &t.client, "OK and wait");
	cr_assert(t.server.in.len == came);
	io_stream_resume(t.server.stream);
	TURN_UNTIL(t.loop, t.server.in.len == strlen(WORD) + len);
	buf_fini(&zeros);
	talk_fini(&t);
}

Test(stream_zip, other_octets_end_the_connection)
{
	struct talk t;

	talk_init(&t);
	talk_open_pair(&t);
	listen_for_word(&t);
	peer_say(&t.client, WORD "c NOOP\r\n");
	TURN_UNTIL(t.loop, t.server.closed);
	cr_assert(t.server.err == ERR_IO);
	talk_fini(&t);
}
