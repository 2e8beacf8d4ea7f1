/*
 * Splits ISO-2022-JP and EUC-JP into characters that iconv can convert.
 *
 * Windows adds circled digits, half-width kana and kanji for names to both.
 * glibc knows these only in CP932, so characters are respelled in that charset:
 * each of its ISO-2022-JP variants refuses the digits and the kanji, and
 * EUC-JP-MS reads those kanji as private use.
 */
#ifndef MAIL_JIS_H
#define MAIL_JIS_H

#include "base/slice.h"

enum jis_set {
	JIS_ASCII,
	JIS_ROMAN,
	JIS_KANA,
	JIS_X0208,
	JIS_X0212
};

/* Of ISO-2022-JP; zeroed at the start of a text. */
struct jis_state {
	enum jis_set set;
	bool shifted; /* to kana, by SO */
};

enum jis_spelling {
	JIS_AS_UTF8,
	JIS_AS_CP932,
	JIS_AS_EUC_JP
};

/* An escape sequence gives no bytes, and an invalid character U+FFFD. */
struct jis_char {
	size_t used; /* bytes of input; 0: the character is incomplete */
	enum jis_spelling spelling;
	size_t len;
	uint8_t bytes[3];
};

/* Each reads the first character of `in`, which is not empty. */
struct jis_char jis_read_2022(struct jis_state *state, struct slice in);
struct jis_char jis_read_euc(struct slice in);

#endif
