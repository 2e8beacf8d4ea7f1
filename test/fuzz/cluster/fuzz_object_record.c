/*
 * Records of objects. The input is a mode, the size of the pieces that are fed,
 * and bytes:
 *
 *   B  a body, which is written and must be read back
 *   C  the content of a record, which is sealed here to get past the cipher
 *   otherwise a record, which must be refused
 *
 * In each mode, the bytes are also read as a head.
 */
#include "base/panic.h"
#include "store/objects/object_head.h"
#include "store/objects/object_record.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

struct bench {
	struct cipher *cipher;
	struct body_codec *codec;
	struct sha256 hash;
	struct buf record;
	struct buf body;
};

static void write_body(struct bench *bench, struct slice body)
{
	struct object_writer writer;

	object_writer_init(&writer, bench->cipher, random_secure(),
			   &bench->hash, body.len);
	while (!writer.is_done) {
		struct slice raw = slice_first(
			slice_from(body, (size_t)writer.offset), BODY_CHUNK);

		object_writer_add(&writer, body_split_encode(bench->codec, raw),
				  &bench->record);
	}
	object_writer_fini(&writer);
	MUST(bench->record.len <= object_record_size_max(body.len));
}

/* As the only chunk: number 0, and the last. */
static void seal_content(struct bench *bench, struct slice content)
{
	uint8_t bound[SHA256_SIZE + 9] = { [SHA256_SIZE + 8] = 1 };

	content = slice_first(content, OBJECT_CHUNK);
	memcpy(bound, bench->hash.octets, SHA256_SIZE);
	cipher_seal(bench->cipher, random_secure(),
		    slice_of(bound, sizeof(bound)), content,
		    buf_reserve(&bench->record, content.len + CIPHER_OVERHEAD));
	bench->record.len = content.len + CIPHER_OVERHEAD;
}

static bool read_record(struct bench *bench, size_t step)
{
	struct slice rest = buf_slice(&bench->record);
	struct slice in = SLICE_NONE;
	struct object_reader reader;
	enum object_read result;

	object_reader_init(&reader, bench->cipher, &bench->hash, rest.len);
	do {
		struct object_frame frame;

		result = object_reader_feed(&reader, bench->codec, &in, &frame);
		if (result == OBJECT_READ_MORE) {
			MUST(in.len == 0 && rest.len > 0);
			in = slice_first(rest, step);
			rest = slice_from(rest, in.len);
		} else if (result != OBJECT_READ_BAD) {
			buf_add_slice(&bench->body, frame.bytes);
		}
	} while (result == OBJECT_READ_MORE || result == OBJECT_READ_FRAME);
	object_reader_fini(&reader);
	return result == OBJECT_READ_LAST;
}

static void read_head(struct bench *bench, struct slice bytes)
{
	struct object_head head;
	size_t len;

	if (!object_head_decode(bytes, &head))
		return;
	len = object_head_header(&head, bench->codec).len;
	MUST(len == 0 || len == head.header_len);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	static const uint8_t key[CIPHER_KEY_SIZE] = { 1 };
	struct bench bench = { 0 };
	struct slice bytes;
	struct slice body;
	bool is_read;

	if (size < 2)
		return 0;
	bytes = slice_of(data + 2, size - 2);
	body = data[0] == 'B' ? bytes : SLICE_LIT("hello");
	bench.cipher = cipher_new(CIPHER_OBJECTS, key);
	bench.codec = body_codec_new();
	read_head(&bench, bytes);
	sha256(body, &bench.hash);
	if (data[0] == 'B')
		write_body(&bench, body);
	else if (data[0] == 'C')
		seal_content(&bench, bytes);
	else
		buf_add_slice(&bench.record, bytes);
	is_read = read_record(&bench, data[1] ? data[1] : SIZE_MAX);
	MUST(data[0] == 'C' || is_read == (data[0] == 'B'));
	MUST(!is_read || slice_eq(buf_slice(&bench.body), body));
	buf_fini(&bench.body);
	buf_fini(&bench.record);
	body_codec_free(&bench.codec);
	cipher_free(&bench.cipher);
	return 0;
}
