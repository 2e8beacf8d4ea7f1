/*
 * Any octets to the reader of MUPDATE commands: in any split the same commands,
 * and no string that does not stand in the text.
 *
 * The first octet is the seed of the split and chooses the limit.
 */
#include <stddef.h>
#include <stdint.h>

#include "base/panic.h"
#include "base/random.h"
#include "mupdate/command.h"
#include "../../support/drivers.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void write_string(struct buf *out, struct slice string)
{
	buf_printf(out, " %zu:", string.len);
	buf_add_slice(out, string);
}

static void read_command(struct slice text, struct buf *out)
{
	struct arena arena = { 0 };
	struct mupdate_command command;
	size_t len = 0;

	mupdate_command_read(text, &arena, &command);
	MUST(command.tag.len <= MUPDATE_TAG_MAX);
	MUST(command.count <= MUPDATE_STRINGS_MAX);
	MUST(!command.atom || command.count > 0);
	write_string(out, command.tag);
	write_string(out, command.word);
	for (unsigned i = 0; i < command.count; i++) {
		write_string(out, command.strings[i]);
		len += command.strings[i].len;
	}
	MUST(len + command.tag.len + command.word.len <= text.len);
	write_string(out, mupdate_answer_read(text, &arena));
	buf_printf(out, "%d%d\n", command.atom, command.broken);
	arena_fini(&arena);
}

/* False: it was too long. */
static bool read_piece(struct literal_frame *frame, struct slice piece,
		       size_t max, struct buf *out)
{
	while (piece.len) {
		enum literal_feed event =
			literal_frame_feed(frame, &piece, max);

		MUST(frame->text.len <= max + 1);
		buf_printf(out, "%d", (int)event);
		if (event == LITERAL_FEED_MORE)
			out->len--; /* as many as there are pieces */
		if (event == LITERAL_FEED_TOO_LONG)
			return false;
		if (event != LITERAL_FEED_DONE)
			continue;
		read_command(buf_slice(&frame->text), out);
		literal_frame_clear(frame);
	}
	return true;
}

/* `len` 0: random pieces. */
static void read_all(struct slice text, size_t len, uint8_t seed,
		     struct buf *out)
{
	struct literal_frame frame = { 0 };
	struct random_seeded random;
	size_t max = seed & 1 ? 40 : MUPDATE_COMMAND_MAX;

	random_seeded_init(&random, seed);
	while (text.len) {
		size_t now =
			len ? len : (size_t)random_range(&random.random, 1, 20);

		if (!read_piece(&frame, slice_first(text, now), max, out))
			break;
		text = slice_from(text, now);
	}
	literal_frame_fini(&frame);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct slice text = slice_of(data + 1, size - 1);
	struct buf octets = { 0 };
	struct buf random = { 0 };
	struct buf whole = { 0 };

	if (size < 2)
		return 0;
	read_all(text, text.len, data[0], &whole);
	read_all(text, 1, data[0], &octets);
	read_all(text, 0, data[0], &random);
	MUST(slice_eq(buf_slice(&whole), buf_slice(&octets)));
	MUST(slice_eq(buf_slice(&whole), buf_slice(&random)));
	buf_fini(&octets);
	buf_fini(&random);
	buf_fini(&whole);
	return 0;
}
