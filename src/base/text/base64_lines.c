/*
 * Base64 with AVX2, by the method of Muła and Lemire (arXiv:1704.00605). Other
 * processors use OpenSSL, which is about as fast as zstd.
 *
 * The decoders do not validate. A line is encoded again and compared instead,
 * so no input can be stored as anything but itself.
 */
#include "base/text/base64_lines.h"

#include <openssl/evp.h>

#include "base/panic.h"
#include "base/text/base64.h"

/* Converts one line. An encoder may write one byte past it. */
typedef void line_coder(const uint8_t *in, size_t width, uint8_t *out);

struct coders {
	line_coder *encode;
	line_coder *decode;
};

static void portable_encode(const uint8_t *in, size_t width, uint8_t *out)
{
	(void)EVP_EncodeBlock(out, in, (int)base64_line_bytes(width));
}

static void portable_decode(const uint8_t *in, size_t width, uint8_t *out)
{
	memset(out, 0, base64_line_bytes(width));
	(void)EVP_DecodeBlock(out, in, (int)width);
}

#ifdef __x86_64__
#include <immintrin.h>

#define AVX2 __attribute__((target("avx2")))
#define BOTH_LANES(...) _mm256_setr_epi8(__VA_ARGS__, __VA_ARGS__)

/* Characters in a register. The last block of a line overlaps the previous. */
#define BLOCK 32

AVX2 static inline void block_encode(const uint8_t *in, uint8_t *out)
{
	/* The bytes a, b, c of each group become the word b, a, c, b. */
	__m256i words = _mm256_shuffle_epi8(
		_mm256_loadu2_m128i((const void *)(in + 8), (const void *)in),
		_mm256_setr_epi8(1, 0, 2, 1, 4, 3, 5, 4, 7, 6, 8, 7, 10, 9, 11,
				 10, 5, 4, 6, 5, 8, 7, 9, 8, 11, 10, 12, 11, 14,
				 13, 15, 14));
	/* Multiplications shift each 6 bits into a byte of their own. */
	__m256i digits =
		_mm256_mulhi_epu16(words & _mm256_set1_epi32(0x0fc0fc00),
				   _mm256_set1_epi32(0x04000040)) |
		_mm256_mullo_epi16(words & _mm256_set1_epi32(0x003f03f0),
				   _mm256_set1_epi32(0x01000010));
	/* 0 for A to Z, 1 for a to z, and 2 to 13 for the others. */
	__m256i ranges = _mm256_sub_epi8(
		_mm256_subs_epu8(digits, _mm256_set1_epi8(51)),
		_mm256_cmpgt_epi8(digits, _mm256_set1_epi8(25)));
	__m256i offsets = _mm256_shuffle_epi8(
		BOTH_LANES('A', 'a' - 26, -4, -4, -4, -4, -4, -4, -4, -4, -4,
			   -4, '+' - 62, '/' - 63, 0, 0),
		ranges);

	_mm256_storeu_si256((void *)out, _mm256_add_epi8(digits, offsets));
}

AVX2 static inline void block_decode(const uint8_t *in, uint8_t *out)
{
	__m256i text = _mm256_loadu_si256((const void *)in);
	/* The high half of each byte, and one less for a slash. */
	__m256i ranges = _mm256_add_epi8(
		_mm256_srli_epi32(text, 4) & _mm256_set1_epi8(15),
		_mm256_cmpeq_epi8(text, _mm256_set1_epi8('/')));
	__m256i offsets = _mm256_shuffle_epi8(
		BOTH_LANES(0, 63 - '/', 62 - '+', 52 - '0', -'A', -'A',
			   26 - 'a', 26 - 'a', 0, 0, 0, 0, 0, 0, 0, 0),
		ranges);
	/* Four digits become two numbers of 12 bits, and then one of 24. */
	__m256i words = _mm256_madd_epi16(
		_mm256_maddubs_epi16(_mm256_add_epi8(text, offsets),
				     _mm256_set1_epi16(0x0140)),
		_mm256_set1_epi32(0x00011000));
	__m256i lanes = _mm256_shuffle_epi8(
		words, BOTH_LANES(2, 1, 0, 6, 5, 4, 10, 9, 8, 14, 13, 12, -1,
				  -1, -1, -1));
	__m256i bytes = _mm256_permutevar8x32_epi32(
		lanes, _mm256_setr_epi32(0, 1, 2, 4, 5, 6, 3, 7));

	_mm_storeu_si128((void *)out, _mm256_castsi256_si128(bytes));
	_mm_storeu_si64(out + 16, _mm256_extracti128_si256(bytes, 1));
}

AVX2 static void avx2_encode(const uint8_t *in, size_t width, uint8_t *out)
{
	size_t last = width - BLOCK;

	for (size_t at = 0; at < last; at += BLOCK)
		block_encode(in + base64_line_bytes(at), out + at);
	block_encode(in + base64_line_bytes(last), out + last);
}

AVX2 static void avx2_decode(const uint8_t *in, size_t width, uint8_t *out)
{
	size_t last = width - BLOCK;

	for (size_t at = 0; at < last; at += BLOCK)
		block_decode(in + at, out + base64_line_bytes(at));
	block_decode(in + last, out + base64_line_bytes(last));
}
#endif

static struct coders best_coders(void)
{
#ifdef __x86_64__
	if (__builtin_cpu_supports("avx2"))
		return (struct coders){ avx2_encode, avx2_decode };
#endif
	return (struct coders){ portable_encode, portable_decode };
}

void base64_lines_encode(const uint8_t *bytes, size_t width, size_t count,
			 uint8_t *text)
{
	line_coder *encode = best_coders().encode;

	MUST(base64_width_is_valid(width));
	for (size_t i = 0; i < count; i++) {
		encode(bytes, width, text);
		text[width] = '\r';
		text[width + 1] = '\n';
		bytes += base64_line_bytes(width);
		text += width + 2;
	}
}

/* Lines that are converted before they are compared. */
#define BATCH 16

/* base64_lines_decode for up to BATCH lines. */
static size_t batch_decode(const uint8_t *text, size_t width, size_t count,
			   uint8_t *bytes)
{
	uint8_t again[BATCH * (BASE64_WIDTH_MAX + 2)];
	line_coder *decode = best_coders().decode;
	size_t line = width + 2;
	size_t same = 0;

	for (size_t i = 0; i < count; i++)
		decode(text + i * line, width,
		       bytes + i * base64_line_bytes(width));
	base64_lines_encode(bytes, width, count, again);
	if (memcmp(text, again, count * line) == 0)
		return count;
	while (memcmp(text + same * line, again + same * line, line) == 0)
		same++;
	return same;
}

size_t base64_lines_decode(struct slice text, size_t width, uint8_t *bytes)
{
	size_t total = text.len / (width + 2);
	size_t step = 1; /* other text fails at once */
	size_t done = 0;

	MUST(base64_width_is_valid(width));
	for (; done < total; step = BATCH) {
		size_t count = total - done < step ? total - done : step;
		size_t good = batch_decode(
			text.data + done * (width + 2), width, count,
			bytes + done * base64_line_bytes(width));

		done += good;
		if (good < count)
			break;
	}
	return done;
}

void base64_lines_add(struct slice bytes, struct buf *out)
{
	const size_t width = 76;
	size_t lines = bytes.len / base64_line_bytes(width);
	size_t len = lines * (width + 2);

	if (lines > 0) {
		base64_lines_encode(bytes.data, width, lines,
				    buf_reserve(out, len));
		out->len += len;
	}
	bytes = slice_from(bytes, lines * base64_line_bytes(width));
	if (bytes.len > 0) {
		base64_encode(bytes, out);
		buf_add_str(out, "\r\n");
	}
}
