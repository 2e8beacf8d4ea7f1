/*
 * One-time passwords, their secret's spellings, and recovery codes.
 */
#include <criterion/criterion.h>

#include "auth/totp.h"

#define SECRET SLICE_LIT("12345678901234567890")
#define ENCODED "GEZDGNBVGY3TQOJQGEZDGNBVGY3TQOJQ"

/* The last six digits of the SHA-1 rows of RFC 6238, appendix B. */
Test(totp, the_vectors_of_rfc_6238_match)
{
	static const struct {
		uint64_t time_s;
		const char *code;
	} vectors[] = {
		{ 59, "287082" },         { 1111111109, "081804" },
		{ 1111111111, "050471" }, { 1234567890, "005924" },
		{ 2000000000, "279037" }, { 20000000000, "353130" },
	};

	for (size_t i = 0; i < ARRAY_LEN(vectors); i++)
		cr_assert_eq(totp_match(SECRET, vectors[i].time_s,
					slice_str(vectors[i].code)),
			     vectors[i].time_s / TOTP_STEP_S);
}

Test(totp, a_code_holds_one_step_before_and_after_its_own)
{
	const uint64_t step = 1234567890 / TOTP_STEP_S;
	const uint64_t first_s = (step - 1) * TOTP_STEP_S;
	const uint64_t end_s = (step + 2) * TOTP_STEP_S;
	const struct slice code = SLICE_LIT("005 924");

	cr_assert_eq(totp_match(SECRET, first_s - 1, code), 0);
	cr_assert_eq(totp_match(SECRET, first_s, code), step);
	cr_assert_eq(totp_match(SECRET, end_s - 1, code), step);
	cr_assert_eq(totp_match(SECRET, end_s, code), 0);
}

Test(totp, a_part_of_a_code_or_more_is_wrong)
{
	static const char *const codes[] = { "", "5924", "00592", "0059240",
					     "89005924" };

	for (size_t i = 0; i < ARRAY_LEN(codes); i++)
		cr_assert_eq(
			totp_match(SECRET, 1234567890, slice_str(codes[i])), 0);
}

Test(totp, only_a_whole_secret_is_decoded)
{
	static const char *const bad[] = { "", "GEZDGNBV", ENCODED "GEZDGNBV",
					   "GEZDGNBVGY3TQOJQGEZDGNBVGY======",
					   "GEZDGNBVGY3TQOJQ        GY3TQOJQ" };
	struct buf out = { 0 };

	for (size_t i = 0; i < ARRAY_LEN(bad); i++)
		cr_assert_not(totp_secret_decode(slice_str(bad[i]), &out));
	cr_assert(totp_secret_decode(SLICE_LIT(ENCODED), &out));
	cr_assert(slice_eq(buf_slice(&out), SECRET));
	buf_fini(&out);
}

Test(totp, names_stay_text_in_the_uri)
{
	struct buf uri = { 0 };

	totp_uri(SECRET, SLICE_LIT("a.test"), SLICE_LIT("j&?:\xc3\xa9@a.test"),
		 &uri);
	cr_assert_str_eq(buf_cstr(&uri),
			 "otpauth://totp/a.test:j%26%3F%3A%C3%A9%40a.test"
			 "?secret=" ENCODED "&issuer=a.test");
	buf_fini(&uri);
}

Test(totp, a_recovery_code_may_be_typed_in_any_way)
{
	struct sha256 hashes[3];

	totp_recovery_hash(SLICE_LIT("abcd-efgh-2345-wxyz"), &hashes[0]);
	totp_recovery_hash(SLICE_LIT(" ABCD efgh2345wxyz"), &hashes[1]);
	totp_recovery_hash(SLICE_LIT("abcd-efgh-2345-wxy2"), &hashes[2]);
	cr_assert(sha256_eq(&hashes[0], &hashes[1]));
	cr_assert_not(sha256_eq(&hashes[0], &hashes[2]));
}
