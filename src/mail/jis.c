/*
 * ISO-2022-JP (RFC 1468, RFC 2237) and EUC-JP. Both name a character by its row
 * and cell, each from 0x21 to 0x7e; EUC-JP sets the high bits.
 */
#include "mail/jis.h"

#include "base/attr.h"

#define ESCAPE 0x1b
#define SHIFT_OUT 0x0e
#define SHIFT_IN 0x0f
#define EUC_KANA 0x8e
#define EUC_X0212 0x8f
#define HIGH_BIT 0x80U

static const struct jis_char incomplete = { .used = 0 };
static const struct jis_char invalid = {
	1, JIS_AS_UTF8, 3, { 0xef, 0xbf, 0xbd }
};
static const struct jis_char yen = { 1, JIS_AS_UTF8, 2, { 0xc2, 0xa5 } };
static const struct jis_char overline = {
	1, JIS_AS_UTF8, 3, { 0xe2, 0x80, 0xbe }
};

static bool is_graphic(unsigned byte)
{
	return byte >= 0x21 && byte <= 0x7e;
}

static struct jis_char ascii(uint8_t byte)
{
	return (struct jis_char){ 1, JIS_AS_UTF8, 1, { byte } };
}

static struct jis_char kana(size_t used, unsigned byte)
{
	if (byte < 0xa1 || byte > 0xdf)
		return invalid;
	return (struct jis_char){ used, JIS_AS_CP932, 1, { (uint8_t)byte } };
}

/* CP932 has two rows for each lead byte, and gaps in both bytes. */
static struct jis_char x0208(unsigned row, unsigned cell)
{
	struct jis_char result = { 2, JIS_AS_CP932, 2, { 0 } };
	unsigned lead;
	unsigned trail;

	if (!is_graphic(row) || !is_graphic(cell))
		return invalid;
	lead = (row - 0x21) / 2;
	trail = (row - 0x21) % 2 * 94 + cell - 0x21;
	result.bytes[0] = (uint8_t)(lead + (lead < 0x1f ? 0x81 : 0xc1));
	result.bytes[1] = (uint8_t)(trail + (trail < 0x3f ? 0x40 : 0x41));
	return result;
}

static struct jis_char x0212(size_t used, unsigned row, unsigned cell)
{
	struct jis_char result = { used, JIS_AS_EUC_JP, 3, { EUC_X0212 } };

	if (!is_graphic(row) || !is_graphic(cell))
		return invalid;
	result.bytes[1] = (uint8_t)(row | HIGH_BIT);
	result.bytes[2] = (uint8_t)(cell | HIGH_BIT);
	return result;
}

static struct jis_char read_escape(struct jis_state *state, struct slice in)
{
	static const struct {
		const char *bytes;
		enum jis_set set;
	} escapes[] = {
		{ "\033(B", JIS_ASCII }, { "\033$B", JIS_X0208 },
		{ "\033(J", JIS_ROMAN }, { "\033$@", JIS_X0208 },
		{ "\033(I", JIS_KANA },  { "\033$(D", JIS_X0212 },
	};

	for (size_t i = 0; i < ARRAY_LEN(escapes); i++) {
		struct slice escape = slice_str(escapes[i].bytes);

		if (slice_has_prefix(in, escape)) {
			*state = (struct jis_state){ .set = escapes[i].set };
			return (struct jis_char){ .used = escape.len };
		}
		if (slice_has_prefix(escape, in))
			return incomplete;
	}
	return invalid;
}

struct jis_char jis_read_2022(struct jis_state *state, struct slice in)
{
	uint8_t first = in.data[0];

	if (first == ESCAPE)
		return read_escape(state, in);
	if (first == SHIFT_OUT || first == SHIFT_IN) {
		state->shifted = first == SHIFT_OUT;
		return (struct jis_char){ .used = 1 };
	}
	if (!is_graphic(first))
		return first < HIGH_BIT ? ascii(first) : kana(1, first);
	if (state->shifted || state->set == JIS_KANA)
		return kana(1, first | HIGH_BIT);
	if (state->set == JIS_ROMAN && (first == '\\' || first == '~'))
		return first == '~' ? overline : yen;
	if (state->set == JIS_ASCII || state->set == JIS_ROMAN)
		return ascii(first);
	if (in.len < 2)
		return incomplete;
	return state->set == JIS_X0208 ? x0208(first, in.data[1])
				       : x0212(2, first, in.data[1]);
}

struct jis_char jis_read_euc(struct slice in)
{
	uint8_t first = in.data[0];

	if (first < HIGH_BIT)
		return ascii(first);
	if (in.len < (first == EUC_X0212 ? 3U : 2U))
		return incomplete;
	if (first == EUC_KANA)
		return kana(2, in.data[1]);
	if (first == EUC_X0212)
		return x0212(3, in.data[1] ^ HIGH_BIT, in.data[2] ^ HIGH_BIT);
	return x0208(first ^ HIGH_BIT, in.data[1] ^ HIGH_BIT);
}
