/*
 * The ASCII and Unicode forms of domains.
 */
#include <criterion/criterion.h>

#include "base/text/idn.h"

/* `expected` is empty if there is no other form. */
static void expect_other(const char *domain, const char *expected)
{
	struct buf out = { 0 };

	cr_expect_eq(idn_add_other_form(slice_str(domain), &out),
		     *expected != 0, "%s", domain);
	cr_expect(slice_eq(buf_slice(&out), slice_str(expected)), "%s: %.*s",
		  domain, SLICE_FMT(buf_slice(&out)));
	buf_fini(&out);
}

Test(idn, each_form_converts_to_the_other)
{
	static const char *const forms[][2] = {
		{ "bücher.example", "xn--bcher-kva.example" },
		{ "почта.рф", "xn--80a1acny.xn--p1ai" },
		{ "straße.de", "xn--strae-oqa.de" },
		{ "σοφός.gr", "xn--0xagbn4a.gr" },
		{ "a-ü-b.例え.jp", "xn--a--b-1ra.xn--r8jz45g.jp" },
		{ "😀.example", "xn--e28h.example" },
		/* IDNA refuses or maps these, but they can be stored. */
		{ "😀ß", "xn--zca1967w" },
		{ "😀ς", "xn--3xa3126w" },
		{ "a\u200db", "xn--ab-m1t" },
		{ "a\u200cb", "xn--ab-j1t" },
		{ "ü_a", "xn--_a-wka" },
		{ "ü+", "xn--+-dha" },
		{ "-ü", "xn----eha" },
		{ "ü-", "xn----dha" },
		{ "ab--ü", "xn--ab---3ra" },
		{ "1\u05d0", "xn--1-0hc" },
		{ "üaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa",
		  "xn--aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa"
		  "-oxf" },
	};

	for (size_t i = 0; i < ARRAY_LEN(forms); i++) {
		expect_other(forms[i][0], forms[i][1]);
		expect_other(forms[i][1], forms[i][0]);
	}
}

Test(idn, case_and_composition_do_not_matter)
{
	expect_other("BÜCHER.Example", "xn--bcher-kva.example");
	expect_other("bu\u0308cher.example", "xn--bcher-kva.example");
	expect_other("XN--BCHER-KVA.example", "bücher.example");
}

Test(idn, plain_and_malformed_domains_have_no_other_form)
{
	static const char *const domains[] = {
		"",
		"example.org",
		"xn--.org",
		"xn--example-.org",
		"xn--bcher-kv.org",
		"xn--bcher-k_a.org",
		"xn--1-rgn+85.org",
		"xn--ba-h307,.org",
		"üaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa",
		"xn--99999999999999999999a.org",
		"xn--ib9b.org", /* a surrogate */
		"b\xfc.org",
		"ü12345678901234567890123456789012345678901234567890123456789",
	};

	for (size_t i = 0; i < ARRAY_LEN(domains); i++)
		expect_other(domains[i], "");
}

Test(idn, all_forms_are_equal_and_share_a_key)
{
	static const char *const forms[] = { "почта.рф", "ПОЧТА.xn--p1ai",
					     "XN--80A1ACNY.xn--p1ai" };
	struct buf key = { 0 };

	for (size_t i = 0; i < ARRAY_LEN(forms); i++) {
		buf_clear(&key);
		idn_add_key(slice_str(forms[i]), &key);
		cr_expect_str_eq(buf_cstr(&key), forms[0]);
		for (size_t j = 0; j < ARRAY_LEN(forms); j++)
			cr_expect(idn_eq(slice_str(forms[i]),
					 slice_str(forms[j])));
	}
	cr_expect(idn_eq(SLICE_LIT("ΣΟΦΌΣ.gr"), SLICE_LIT("xn--0xagbn4a.gr")));
	cr_expect(!idn_eq(SLICE_LIT("straße.de"), SLICE_LIT("strasse.de")));
	cr_expect(!idn_eq(SLICE_LIT("xn--example-.org"),
			  SLICE_LIT("example.org")));
	buf_fini(&key);
}
