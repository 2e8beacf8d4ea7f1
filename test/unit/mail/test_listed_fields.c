/*
 * Listed fields: the same answers as from the message, their limits, and their
 * stored form.
 */
#include <criterion/criterion.h>

#include "base/digest.h"
#include "base/text/base64.h"
#include "listed_check.h"
#include "mail/field_codec.h"

#define USUAL                                                             \
	"Received: from a by b\r\n"                                       \
	"Date: Mon, 1 Mar 2027 09:00:00 +0000\r\n"                        \
	"From: \"Ada L.\" <ada@example.org>\r\n"                          \
	"Sender: list@example.org\r\nReply-To: ada@example.net\r\n"       \
	"To: Bob <bob@example.org>, carl@example.org\r\n"                 \
	"Cc: dora@example.org\r\nSubject: Re: the report\r\n"             \
	"Message-ID: <2@example.org>\r\nIn-Reply-To: <1@example.org>\r\n" \
	"References: <1@example.org>\r\n"                                 \
	"Content-Type: text/plain; charset=utf-8; x=\"a/b\"\r\n"          \
	"Content-Transfer-Encoding: 8bit\r\n"

static struct arena arena;
static struct buf structure;
static struct buf text;
static struct buf out;
static uint64_t seed = 1;

static void teardown(void)
{
	arena_fini(&arena);
	buf_fini(&structure);
	buf_fini(&text);
	buf_fini(&out);
}

TestSuite(listed_fields, .fini = teardown);

static size_t below(size_t limit)
{
	seed = seed * UINT64_C(6364136223846793005) + 1;
	return (size_t)(seed >> 33) % limit;
}

static void add_noise(size_t len)
{
	for (size_t i = 0; i < len; i++)
		buf_add_octet(&text, (uint8_t)('0' + below(10)));
}

static const struct mime_part *upload(struct slice message)
{
	const struct mime_part *root;

	buf_clear(&structure);
	listed_upload(message, 4096, &structure);
	cr_assert_eq(
		mail_structure_decode(buf_slice(&structure), &arena, &root),
		ERR_NONE);
	return root;
}

static bool has(const struct mime_part *root, const char *name)
{
	const struct slice names[] = { SLICE_LIT("To"), slice_str(name) };

	return mail_listed_has(root, names, ARRAY_LEN(names));
}

Test(listed_fields, any_header_gives_the_answers_of_its_message)
{
	static const char *const pieces[] = {
		"Subject:",
		"subject :",
		"To: ",
		"TO:",
		"Cc: ",
		"From: ",
		"References: ",
		"Message-Id: ",
		"Content-Type: ",
		"X-Other: ",
		"Authentication-Results: ",
		"Subject",
		"\r\n",
		"\r\n",
		"\r\n",
		"\r\n",
		"\n",
		"\r",
		"\r\n ",
		"\r\n\t",
		"\n ",
		" ",
		"\t",
		":",
		"a@b",
		", ",
		"Ann <ann@example.org>",
		"\"Doe, J.\" <j@d>",
		"<1@mail.gmail.com>",
		"group: ;",
		"(comment)",
		"\xff\x7f\x01",
		"text/plain; charset=x",
		"multipart/mixed; boundary=b",
		"--b",
		"=?utf-8?q?x?=",
		"dkim=pass header.d=",
		"aaaaaaaaaaaaaaaaaaaa",
	};

	for (unsigned round = 0; round < 5000; round++) {
		buf_clear(&text);
		for (size_t left = below(60); left > 0; left--) {
			buf_add_str(&text, pieces[below(ARRAY_LEN(pieces))]);
			if (below(50) == 0)
				buf_add_octet(&text, 0);
			if (below(200) == 0)
				add_noise(below(400));
		}
		cr_assert(listed_check(buf_slice(&text), 1 + below(40)));
	}
}

Test(listed_fields, a_name_with_very_many_blanks_is_searched_and_not_fetched)
{
	buf_printf(&text, "To: a\r\nSubject%*s: x\r\n y\r\nCc: b\r\n\r\n",
		   MAIL_HEADER_NAME_MAX, "");
	cr_assert(listed_check(buf_slice(&text), 7));
}

Test(listed_fields, what_the_envelope_has_takes_a_byte_for_each_field)
{
	const struct mime_part *root = upload(SLICE_LIT(USUAL "\r\ntext"));

	cr_assert_eq(root->envelope->listed_fields.len, 1 + 12 + 1);
}

Test(listed_fields, other_names_and_bulky_fields_need_the_message)
{
	const struct mime_part *root =
		upload(SLICE_LIT(USUAL "dkim-signature: b=x\r\n\r\n"));

	cr_assert(has(root, "x-priority") && has(root, "Autocrypt"));
	cr_assert(!has(root, "DKIM-Signature") && !has(root, "Received"));
	cr_assert(!has(root, "") && !has(root, "To "));
	cr_assert(has(upload(SLICE_LIT(USUAL "\r\n")), "DKIM-Signature"));
}

Test(listed_fields, large_headers_and_large_fields_need_the_message)
{
	static const struct {
		const char *name;
		size_t len;
		bool is_kept;
	} cases[] = {
		{ "X-Other", MAIL_LISTED_HEADER_MAX - 13, true },
		{ "X-Other", MAIL_LISTED_HEADER_MAX - 12, false },
		{ "References", MAIL_LISTED_PACKED_MAX / 2, true },
		{ "References", MAIL_LISTED_PACKED_MAX * 2, false },
		{ "References", FIELD_CODEC_TEXT_MAX, false },
		{ "Subject", 20000, true },
		{ "Subject", MAIL_STRUCTURE_CACHED_MAX - 100, false },
	};

	for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
		buf_clear(&text);
		buf_printf(&text, "%s: ", cases[i].name);
		add_noise(cases[i].len);
		buf_add_str(&text, "\r\n\r\ntext");
		(void)upload(buf_slice(&text));
		cr_assert_leq(structure.len, MAIL_STRUCTURE_CACHED_MAX);
		cr_assert_eq(listed_check(buf_slice(&text), 4096),
			     cases[i].is_kept, "case %zu", i);
	}
}

Test(listed_fields, malformed_bytes_stay_within_bounds)
{
	const struct mime_part *root = upload(SLICE_LIT(USUAL "\r\n"));
	unsigned valid = 0;

	for (unsigned round = 0; round < 20000; round++) {
		buf_clear(&text);
		for (size_t left = below(12); left > 0; left--)
			buf_add_octet(&text, (uint8_t)below(256));
		valid += field_codec_unpack(root, buf_slice(&text), &out);
	}
	cr_assert(valid > 0 && valid < 20000);
	buf_clear(&text);
	for (unsigned i = 0; i < FIELD_CODEC_TEXT_MAX + 3; i++)
		buf_add_octet(&text, 'x');
	cr_assert(!field_codec_unpack(root, buf_slice(&text), &out));
}

/* If this fails, stored fields would be read as other bytes. */
Test(listed_fields, each_code_keeps_its_meaning)
{
	const struct mime_part *root = upload(SLICE_LIT(USUAL "\r\n"));
	struct sha256 hash;

	for (unsigned code = 0; code < 256; code++)
		for (unsigned next = 0; next < 256; next += 51) {
			const uint8_t packed[] = {
				0xb4, 9, (uint8_t)code, (uint8_t)next, 255,
				40,   40
			};

			buf_add_octet(&text,
				      field_codec_unpack(
					      root,
					      slice_of(packed, sizeof(packed)),
					      &out));
			buf_add_slice(&text, buf_slice(&out));
		}
	sha256(buf_slice(&text), &hash);
	buf_clear(&out);
	hex_encode(slice_first(sha256_slice(&hash), 8), &out);
	cr_assert_str_eq(buf_cstr(&out), "e378a3d0c54837f2");
}
