/*
 * The labels that glibc does not know, or reads otherwise than mail programs.
 */
#include "mail/charset_labels.h"

#include "base/attr.h"

/* The most frequent come first. */
static const struct charset_rule rules[] = {
	{ "UTF-8", NULL, CHARSET_PLAIN, "utf-8 utf8" },
	/* Also the default, so it labels both of these. */
	{ "UTF-8", "CP1252", CHARSET_PLAIN,
	  "us-ascii ascii ansi_x3.4-1968 iso646-us x-user-defined" },
	{ "CP1252", "ISO-8859-1", CHARSET_PLAIN,
	  "iso-8859-1 windows-1252 cp1252 x-cp1252 cp819 csisolatin1 ibm819 "
	  "iso-ir-100 iso8859-1 iso88591 iso_8859-1 iso_8859-1:1987 l1 "
	  "latin1" },
	{ "CP1254", "ISO-8859-9", CHARSET_PLAIN,
	  "iso-8859-9 windows-1254 cp1254 x-cp1254 csisolatin5 iso-ir-148 "
	  "iso8859-9 iso88599 iso_8859-9 iso_8859-9:1989 l5 latin5" },
	{ "CP874", NULL, CHARSET_PLAIN,
	  "tis-620 windows-874 dos-874 iso-8859-11 iso8859-11 iso885911" },
	{ "GB18030", "GBK", CHARSET_DOUBLE_BYTE,
	  "gb2312 gbk gb18030 chinese csgb2312 csiso58gb231280 gb_2312 "
	  "gb_2312-80 iso-ir-58 x-gbk" },
	{ "BIG5-HKSCS", "BIG5", CHARSET_DOUBLE_BYTE,
	  "big5 big5-hkscs cn-big5 csbig5 x-big5 x-x-big5" },
	{ "CP949", "EUC-KR", CHARSET_DOUBLE_BYTE,
	  "euc-kr ks_c_5601-1987 ks_c_5601-1989 ks_c_5601 ksc5601 ksc_5601 "
	  "cseuckr csksc56011987 iso-ir-149 korean windows-949 x-windows-949 "
	  "cp949" },
	{ "CP932", NULL, CHARSET_DOUBLE_BYTE,
	  "shift_jis shift-jis sjis x-sjis csshiftjis ms_kanji ms932 "
	  "windows-31j cp932" },
	{ "CP932", "EUC-JP", CHARSET_EUC_JP,
	  "euc-jp x-euc-jp cseucpkdfmtjapanese cp51932" },
	{ "CP932", "EUC-JP", CHARSET_ISO_2022_JP,
	  "iso-2022-jp csiso2022jp iso-2022-jp-1 cp50220 cp50221" },
	{ "CP1250", NULL, CHARSET_PLAIN, "x-cp1250" },
	{ "CP1251", NULL, CHARSET_PLAIN, "x-cp1251" },
	{ "CP1253", NULL, CHARSET_PLAIN, "x-cp1253" },
	{ "CP1255", NULL, CHARSET_COMPOSING,
	  "windows-1255 cp1255 x-cp1255 ms-hebr" },
	{ "CP1256", NULL, CHARSET_PLAIN, "x-cp1256" },
	{ "CP1257", NULL, CHARSET_PLAIN, "x-cp1257" },
	{ "CP1258", NULL, CHARSET_COMPOSING, "windows-1258 cp1258 x-cp1258" },
	{ "TCVN", NULL, CHARSET_COMPOSING,
	  "tcvn tcvn-5712 tcvn5712-1 tcvn5712-1:1993" },
	{ "TSCII", NULL, CHARSET_COMPOSING, "tscii" },
	{ "CP850", NULL, CHARSET_PLAIN, "cp-850" },
	{ "ISO-8859-6", NULL, CHARSET_PLAIN,
	  "iso-8859-6-i iso-8859-6-e csiso88596i csiso88596e" },
	{ "ISO-8859-7", NULL, CHARSET_PLAIN, "sun_eu_greek" },
	{ "ISO-8859-8", NULL, CHARSET_PLAIN,
	  "iso-8859-8-i iso-8859-8-e csiso88598i csiso88598e logical visual" },
	{ "ISO-8859-15", NULL, CHARSET_PLAIN, "csisolatin9 l9" },
	{ "KOI8-R", NULL, CHARSET_PLAIN, "koi koi8 koi8_r" },
	{ "MACINTOSH", NULL, CHARSET_PLAIN, "x-mac-roman" },
	{ "MAC-CYRILLIC", NULL, CHARSET_PLAIN,
	  "x-mac-cyrillic x-mac-ukrainian" },
	{ "UTF-7", NULL, CHARSET_PLAIN,
	  "unicode-1-1-utf-7 x-unicode-2-0-utf-7" },
	{ "UTF-8", NULL, CHARSET_PLAIN,
	  "unicode-1-1-utf-8 unicode11utf8 unicode20utf8 x-unicode20utf8" },
	{ "UTF-16", NULL, CHARSET_PLAIN,
	  "unicode csunicode unicodefeff ucs-2 iso-10646-ucs-2" },
	{ "UTF-16BE", NULL, CHARSET_PLAIN, "unicodefffe" },
	/* For mailbox names and for memory. */
	{ NULL, NULL, CHARSET_PLAIN, "utf-7-imap internal wchar_t" },
};

const struct charset_rule *charset_rule_find(struct slice label)
{
	for (size_t i = 0; i < ARRAY_LEN(rules); i++) {
		struct slice labels = slice_str(rules[i].labels);

		while (labels.len > 0)
			if (slice_eq_nocase(slice_cut(&labels, ' '), label))
				return &rules[i];
	}
	return NULL;
}
