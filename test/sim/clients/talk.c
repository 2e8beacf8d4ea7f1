/*
 * The stream may live on for a moment after talk_end: so it has an owner of its
 * own, which forgets the talk.
 */
#include "talk.h"

#include "base/mem.h"
#include "base/panic.h"

struct talk_stream {
	struct io_stream *stream;
	struct talk *talk; /* NULL: ended */
	struct buf line;
};

static void take_line(struct talk_stream *own)
{
	struct slice line = buf_slice(&own->line);

	if (line.len > 0 && line.data[line.len - 1] == '\r')
		line.len--;
	own->talk->ops->line(own->talk, line);
	buf_clear(&own->line);
}

static size_t input(struct io_stream *stream, struct slice in)
{
	struct talk_stream *own = io_stream_owner(stream);

	for (struct slice rest = in; rest.len > 0 && own->talk;) {
		size_t left = rest.len;
		struct slice piece = slice_cut(&rest, '\n');

		buf_add_slice(&own->line, piece);
		if (piece.len < left)
			take_line(own);
	}
	return in.len;
}

static void up(struct io_stream *stream unused_arg)
{
}

static void closed(struct io_stream *stream, enum err err unused_arg)
{
	struct talk_stream *own = io_stream_owner(stream);
	struct talk *talk = own->talk;

	buf_fini(&own->line);
	mem_free(own);
	if (!talk)
		return;
	talk->stream = NULL;
	talk->ops->closed(talk);
}

static const struct io_stream_ops stream_ops = {
	.up = up,
	.input = input,
	.closed = closed,
};

void talk_begin(struct talk *talk, struct io_loop *loop, const char *place,
		const struct talk_ops *ops)
{
	struct talk_stream *own = mem_zalloc(1, sizeof(*own));
	struct io_place where;

	MUST(!talk->stream);
	MUST(io_place_parse(slice_str(place), &where) == ERR_NONE);
	own->talk = talk;
	own->stream =
		io_stream_connect(loop, &where, NULL, NULL, &stream_ops, own);
	talk->stream = own;
	talk->ops = ops;
}

void talk_say(struct talk *talk, const char *fmt, ...)
{
	struct buf text = { 0 };
	va_list args;

	if (!talk->stream)
		return;
	va_start(args, fmt);
	buf_vprintf(&text, fmt, args);
	va_end(args);
	io_stream_write(talk->stream->stream, buf_slice(&text));
	buf_fini(&text);
}

struct slice talk_rest(const struct talk *talk)
{
	return buf_slice(&talk->stream->line);
}

void talk_end(struct talk *talk)
{
	struct talk_stream *own = talk->stream;

	if (!own)
		return;
	talk->stream = NULL;
	own->talk = NULL;
	io_stream_abort(own->stream, ERR_CANCELLED);
}
