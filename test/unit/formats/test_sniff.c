/*
 * What a file is taken for.
 */
#include <criterion/criterion.h>

#include "formats/sniff.h"

#define EXPECT(text, kind) cr_expect_eq(sniff(SLICE_LIT(text)), kind)

Test(sniff, mail_is_known_by_its_header)
{
	EXPECT("From: a\n\nx", SNIFF_MESSAGE);
	EXPECT("From : a\n\nx", SNIFF_MESSAGE);
	EXPECT("\xef\xbb\xbf\r\nSubject: a\r\n\r\n\0", SNIFF_MESSAGE);
	EXPECT(">From a\nTo: b\nSubject: c\n", SNIFF_MESSAGE);
	EXPECT("From a\nTo: b\n", SNIFF_MBOX);
	EXPECT("unseen: 1-3\n", SNIFF_FIELDS);
	EXPECT("BEGIN:VCALENDAR\nX-WR-CALNAME:a\n", SNIFF_FIELDS);
}

Test(sniff, other_files_are_not_mail)
{
	EXPECT("", SNIFF_EMPTY);
	EXPECT("\n\n", SNIFF_EMPTY);
	EXPECT("From here on it is prose.\nMore.\n", SNIFF_TEXT);
	EXPECT("3 V1583323200 N2\n1 :1583323200.M1P1.host\n", SNIFF_TEXT);
	EXPECT("\0\0\0\1Bud1\nFrom: a\nTo: b\n", SNIFF_BINARY);
	EXPECT("From: a\rTo: b\r\rx\r", SNIFF_CR_ONLY);
	EXPECT("\377\376F\0r\0", SNIFF_UTF16);
	EXPECT("%PDF-1.4", SNIFF_NOT_MAIL);
	EXPECT("\x1f\x8b\x08", SNIFF_GZIP);
	EXPECT("PK\3\4", SNIFF_ZIP);
}
