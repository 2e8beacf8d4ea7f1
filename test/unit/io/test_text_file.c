/*
 * Files as editors save them.
 */
#include <criterion/criterion.h>
#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#include "io/key_file.h"
#include "io/s3/credentials.h"
#include "io/text_file.h"

#define MARK "\xef\xbb\xbf"

struct saved {
	char path[32];
};

static struct saved save(struct slice bytes)
{
	int fd = memfd_create("typed", 0);
	struct saved file;

	cr_assert_eq(write(fd, bytes.data, bytes.len), (ssize_t)bytes.len);
	(void)snprintf(file.path, sizeof(file.path), "/proc/self/fd/%d", fd);
	return file;
}

/* `expected` is the text, or why there is none. */
static void expect(struct slice bytes, size_t max, const char *expected)
{
	struct saved file = save(bytes);
	struct buf text = { 0 };
	struct text_fault fault = text_file_read(file.path, max, &text);

	cr_expect_str_eq(fault.errnum ? fault.why : buf_cstr(&text), expected);
	buf_fini(&text);
}

Test(text_file, the_mark_names_the_charset)
{
	expect(SLICE_LIT(MARK "\xc3\xa9\n"), 99, "\xc3\xa9\n");
	expect(SLICE_LIT("\xff\xfe\xe9\0\n\0"), 99, "\xc3\xa9\n");
	expect(SLICE_LIT("\xfe\xff\x20\xac\xd8\x3d\xde\x00"), 99,
	       "\xe2\x82\xac\xf0\x9f\x98\x80");
	expect(SLICE_LIT("\xff\xfe"), 99, "");
}

Test(text_file, without_a_mark_nothing_changes)
{
	expect(SLICE_LIT(""), 99, "");
	expect(SLICE_LIT("# caf\xe9\r\n"), 99, "# caf\xe9\r\n");
	expect(SLICE_LIT("+/v8AAAA"), 99, "+/v8AAAA"); /* no UTF-7 */
}

Test(text_file, damage_is_named_by_its_line)
{
	expect(SLICE_LIT("\xff\xfe\n\0\x3d\xd8\n\0"), 99,
	       "line 2 has damaged text; save it as UTF-8");
	expect(SLICE_LIT("\xff\xfex"), 99,
	       "line 1 has damaged text; save it as UTF-8");
}

Test(text_file, the_limit_is_exact)
{
	expect(SLICE_LIT("1234"), 4, "1234");
	expect(SLICE_LIT("12345"), 4, strerror(EFBIG));
}

Test(text_file, a_secret_is_the_first_line)
{
	struct saved good = save(SLICE_LIT(MARK " a b \r\nnote\n"));
	struct saved empty = save(SLICE_LIT(MARK "\r\nsecret\n"));
	struct buf secret = { 0 };

	cr_assert_eq(text_file_read_secret(good.path, &secret).errnum, 0);
	cr_assert_str_eq(buf_cstr(&secret), " a b ");
	buf_clear(&secret);
	cr_assert_eq(text_file_read_secret(empty.path, &secret).errnum,
		     ENODATA);
	buf_fini(&secret);
}

Test(text_file, keys_and_credentials_may_have_a_mark)
{
	struct saved key =
		save(SLICE_LIT(MARK "00112233445566778899aabbccddeeff"
				    "0123456789abcdef0f1e2d3c4b5a6978\r\n"));
	struct saved aws =
		save(SLICE_LIT(MARK "aws_access_key_id = a\r\n"
				    "aws_secret_access_key = b\r\n"));
	struct s3_credentials credentials = { 0 };
	struct key_ring ring = { 0 };
	struct buf why = { 0 };

	cr_assert(key_file_read(&ring, CIPHER_OBJECTS, key.path, &why), "%s",
		  buf_cstr(&why));
	cr_assert(s3_credentials_read(&credentials, aws.path, &why), "%s",
		  buf_cstr(&why));
	key_ring_fini(&ring);
	s3_credentials_fini(&credentials);
}
