/*
 * Tests and match types, mostly with the examples of their RFCs.
 */
#include "trial.h"

TestSuite(tests, .init = trial_init, .fini = trial_fini);

#define NUMERIC " :comparator 'i;ascii-numeric' "

Test(tests, rfc5228)
{
	GIVES("discard",
	      "if header :contains 'from' 'coyote' { discard; }"
	      "elsif header :contains ['subject'] ['$$$'] { discard; }"
	      "else { fileinto 'INBOX'; }");
	GIVES("file into 'c'|file into 'e'",
	      "if false { fileinto 'a'; } elsif false { fileinto 'b'; } else { "
	      "fileinto 'c'; }"
	      "if true { if false { stop; } } else { fileinto 'd'; } if true { "
	      "fileinto 'e'; stop; } keep;");
	HOLDS("address :is :all 'from' 'COYOTE@desert.example.org'");
	FAILS("address :comparator 'i;octet' :localpart 'from' 'COYOTE'");
	HOLDS("address :domain ['cc', 'to'] 'acme.example.com'");
	HOLDS("allof (true, not false, anyof (false, true))");
	FAILS("exists ['From', 'Cc']");
	HOLDS("exists ['From', 'date']");
	HOLDS("allof (size :under 1K, size :over 100)");
	trial.text = "X-Caffeine: C8H10N4O2\r\n\r\n";
	FAILS("header :is ['X-Caffeine'] ['']");
	HOLDS("header :contains ['X-Caffeine'] ['']");
	FAILS("header :contains 'Cc' ''");
	FAILS("anyof (size :over 25, size :under 25)");
}

Test(tests, header_values_are_decoded)
{
	trial.text = "Subject:  =?iso-8859-1?q?caf=E9?=\r\n\tau "
		     "=?utf-8?q?a=0D=0Ab?= \r\nA:\r\n\r\nB: c\r\n";
	HOLDS("header :is 'subject' 'caf\xc3\xa9 au a  b'");
	HOLDS("header :is 'a' ''");
	FAILS("exists 'b'");
}

Test(tests, addresses)
{
	trial.text =
		"To: Team: a+x+y@b.example (A), \"c d\"@e.example;, "
		"f+@g.example\r\n"
		"Cc: undisclosed-recipients:;\r\nFrom: \"x@y\" <z@w>\r\n\r\n";
	HOLDS("address :user 'to' 'a'");
	HOLDS("address :detail 'to' 'x+y'");
	HOLDS("address :detail 'to' ''");
	FAILS("address :detail :matches 'from' '*'");
	HOLDS("address :localpart 'to' 'c d'");
	HOLDS("address 'to' '\\'c d\\'@e.example'");
	FAILS("address :contains ['to', 'from'] ['Team', 'x@y']");
	FAILS("address :localpart :contains 'cc' ''");
	HOLDS("address :count 'eq' ['to', 'cc'] '3'");
}

Test(tests, malformed_addresses_have_no_parts)
{
	trial.text =
		"From: Big Bug bb@bug.example\r\nTo: a @ b.example\r\n\r\n";
	FAILS("address :domain :contains 'from' ''");
	HOLDS("address :all :contains 'from' 'bb@bug'");
	HOLDS("address :domain 'to' 'b.example'");
}

Test(tests, malformed_dates_do_not_match)
{
	trial.text = "A: Tue, 18 Sep 2001 23:9:53 +0800\r\n"
		     "B: Wed 29 May 2019 06:09:22 PM EDT\r\n"
		     "C: Thu, 22 Aug 0102 12:07:35 +0800\r\n"
		     "D: 22 Aug 02 2:07 EDT\r\n\r\n";
	FAILS("anyof (date :matches 'a' 'year' '*', date :matches 'b' 'year' "
	      "'*', date :matches 'c' 'year' '*')");
	HOLDS("date 'd' 'year' '2002'");
}

Test(tests, envelope)
{
	trial.message.recipient = SLICE_LIT("ken-mta+filters@example.com");
	HOLDS("envelope :detail 'to' 'filters'");
	HOLDS("envelope :domain ['to', 'from'] 'desert.example.org'");
	trial.env.separators = SLICE_LIT("-+");
	HOLDS("envelope :user 'to' 'ken'");
	trial.message.sender = SLICE_NONE;
	HOLDS("allof (envelope 'from' '', envelope :domain 'from' '')");
	HOLDS("envelope :count 'eq' 'from' '0'");
}

Test(tests, rfc5231)
{
	trial.text = "received: ...\r\nreceived: ...\r\nsubject: example\r\n"
		     "to: foo@example.com, baz@example.com\r\ncc: "
		     "qux@example.com\r\n\r\n";
	HOLDS("address :count 'ge'" NUMERIC "['to', 'cc'] ['3']");
	FAILS("anyof (address :count 'ge'" NUMERIC
	      "['to'] ['3'], address :count 'ge'" NUMERIC "['cc'] ['3'])");
	FAILS("header :count 'ge'" NUMERIC "['received'] ['3']");
	HOLDS("header :count 'ge'" NUMERIC "['received', 'subject'] ['3']");
	FAILS("header :count 'ge'" NUMERIC "['to', 'cc'] ['3']");
	HOLDS("string :is" NUMERIC "'007x' '7'");
	HOLDS("string :value 'lt'" NUMERIC
	      "'99999999999999999999998' '99999999999999999999999'");
	HOLDS("string :value 'gt'" NUMERIC "'-1' '1000'");
	HOLDS("string :is" NUMERIC "'a' ''");
	HOLDS("string :value 'lt' 'a' '_'"); /* compared in upper case */
	HOLDS("string :count 'eq' ['a', '', 'b'] '2'");
}

Test(tests, wildcards)
{
	HOLDS("string :matches 'frobnitzm' '*b?it*'");
	HOLDS("string :matches '' '**'");
	HOLDS("string :matches 'abab' '*ab'");
	FAILS("string :matches 'aba' 'ab*ba'");
	FAILS("string :matches 'a' 'a?'");
	HOLDS("string :matches 'a*?' 'a\\\\*\\\\?'");
	FAILS("string :matches 'abc' 'a\\\\*'");
	FAILS("string :matches "
	      "'aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa' "
	      "'*a*a*a*a*a*a*a*a*a*a*a*a*a*b'");
	cr_expect_lt(trial.result.work, 2000);
}

Test(tests, rfc5229)
{
	GIVES("file into '&%${}!|${doh!}||ACME|${BADACME|${President, ACME "
	      "Inc.}'",
	      "set 'company' 'ACME'; fileinto "
	      "'&%${}!|${doh!}|${full}|${company}|${BAD${Company}|"
	      "${President, ${Company} Inc.}';");
	GIVES("file into '15 jumbled letters JuMBlEd lETteRS Jumbled letters "
	      "Rock\\*'",
	      "set 'a' 'juMBlEd lETteRS'; set :length 'b' '${a}'; set :lower "
	      "'c' '${a}';"
	      "set :upperfirst 'd' '${a}'; set :upperfirst :lower 'e' '${a}';"
	      "set :quotewildcard 'f' 'Rock*'; fileinto '${b} ${c} ${d} ${e} "
	      "${f}';");
	trial.text = "Subject: [acme-users] [fwd] version 1.0 is out\r\nTo: "
		     "coyote@ACME.Example.COM\r\n\r\n";
	GIVES("file into 'acme-users,[fwd] version 1.0 is out,'",
	      "if header :matches 'Subject' '[*] *' { if header :matches 'to' "
	      "'x*' {} fileinto '${1},${02},${3}'; }");
	GIVES("file into 'coyote@ACME.Example.COM,,ACME.Example'",
	      "if address :matches ['To', 'Cc'] ['coyote@**.com', "
	      "'wile@**.com'] { fileinto '${0},${1},${2}'; }");
	GIVES("file into '2561'",
	      "set 'a' '\xc3\xa9\xc3\xa9\xc3\xa9\xc3\xa9\xc3\xa9'; set 'a' "
	      "'${a}${a}${a}${a}${a}${a}${a}${a}';"
	      "set 'a' '${a}${a}${a}${a}${a}${a}${a}${a}'; set 'a' "
	      "'x${a}${a}${a}${a}${a}${a}${a}${a}';"
	      "set :length 'a' '${a}'; fileinto '${a}';");
}

Test(tests, regex_is_posix)
{
	HOLDS("string :regex 'Re: ABC' '^(re|fwd): [[:alpha:]]{2,3}$'");
	FAILS("string :regex :comparator 'i;octet' 'ABC' 'abc'");
	HOLDS("string :regex 'a\\\\' '^a[\\\\]$'");
	HOLDS("string :regex ']-' '^[]a][a-]$'");
	HOLDS("string :regex 'b' '^a+?b'");
	HOLDS("string :regex 'aa' '^a*+a$'");
	HOLDS("string :regex 'a)' '^a{,2})'");
	HOLDS("string :regex 'a\nb' 'a..b'");
	FAILS("string :regex 'a${hex:0a}' 'a$'");
	HOLDS("string :regex 'a 12.' '\\\\<\\\\d+\\\\>\\\\.'");
	GIVES("file into 'fwd,fwd,'",
	      "if string :regex 'a fwd: x' '(fw|fwd)(y)?' { fileinto "
	      "'${0},${1},${2}'; }");
	GIVES("discard", "set :quoteregex 'a' '(a.b)'; if string :regex "
			 "'(a.b)' '^${a}$' { discard; }");
	GIVES("error: invalid regular expression '[': [ is not closed|keep",
	      "set 'a' '['; if string :regex 'a' '${a}' { discard; }");
}

Test(tests, rfc5260)
{
	trial.text = "Received: from a; b; Sat, 28 Feb 2004 23:59:01 +0000\r\n"
		     "Received: from c; Mon, 1 Jan 2001 01:00:00 "
		     "+0100\r\n" MESSAGE_A;
	HOLDS("date :originalzone 'date' 'iso8601' "
	      "'1997-04-01T09:06:31-08:00'");
	HOLDS("date :zone '+0000' 'date' 'iso8601' '1997-04-01T17:06:31Z'");
	HOLDS("date 'date' 'time' '19:06:31'");
	HOLDS("allof (date 'received' 'date' '2004-02-29', date 'received' "
	      "'weekday' '0')");
	FAILS("date 'received' 'year' '2001'");
	HOLDS("date :index 1 :last :zone '-0130' 'received' 'date' "
	      "'2000-12-31'");
	HOLDS("date :count 'eq' 'subject' 'year' '0'");
	HOLDS("allof (currentdate 'julian' '54282', currentdate 'zone' "
	      "'+0200', currentdate 'day' '01')");
	HOLDS("currentdate :matches 'std11' 'Sun, *1 Jul 2007 14:00:00 +0200'");
	HOLDS("allof (currentdate :value 'ge' 'date' '2007-06-30', currentdate "
	      ":value 'le' 'date' '2007-07-07')");
	HOLDS("header :index 2 :contains 'received' 'from c'");
	FAILS("header :index 3 :last :contains 'received' ''");
	HOLDS("address :index 2 :localpart ['to', 'from'] 'coyote'");
}

Test(tests, numeric_references_are_read_as_in_browsers)
{
	trial.text = "Content-Type: text/html\r\n\r\n"
		     "&#0000000097;&#x62&#99 &#;&#4294967393;&#";
	HOLDS("body 'abc &#;&#4294967393;&#'");
}

Test(tests, rfc5173)
{
	trial.text =
		"Content-Type: multipart/mixed; "
		"boundary=outer\r\n\r\nprologue\r\n"
		"--outer\r\nContent-Type: text/plain; charset=iso-8859-1\r\n"
		"Content-Transfer-Encoding: quoted-printable\r\n\r\ncaf=E9\r\n"
		"--outer\r\nContent-Type: text/html\r\n\r\n"
		"<style>p{}</style><p a='>'>1 < 2&amp;&#x33;&uuml;<!-- x "
		"--></p>\r\n"
		"--outer\r\nContent-Type: "
		"audio/mp3\r\nContent-Transfer-Encoding: "
		"base64\r\n\r\nbm9pc2U=\r\n"
		"--outer\r\nContent-Type: message/rfc822\r\n\r\nSubject: hello "
		"request\r\n\r\nPlease\r\n"
		"--outer--\r\nepilogue";
	HOLDS("allof (body :content 'multipart' 'prologue', body :content "
	      "'multipart' 'epilogue')");
	FAILS("body :content 'multipart' :contains 'Please'");
	HOLDS("allof (body 'caf\xc3\xa9', body 'please', body '1 < 2&3\xc3\xbc "
	      "')");
	FAILS("body :contains ['noise', 'request', 'style', 'prologue']");
	HOLDS("body :content 'text/html' :contains '<style>'");
	HOLDS("body :content ['audio/mp3'] 'noise'");
	FAILS("body :content ['audio/', '/mp3', 'audio/mp3/x'] :contains ''");
	HOLDS("body :content 'message/rfc822' :contains 'hello request'");
	FAILS("body :content 'message/rfc822' :contains 'Please'");
	HOLDS("body :raw :contains 'caf=E9'");
	FAILS("body :raw :contains 'boundary='");
	GIVES("file into 'x'", "if body :matches '*' { fileinto 'x${0}'; }");
	trial.text = "Subject: no body\r\n";
	FAILS("body :contains ''");
}

#define WRONG_BOUNDARY "Content-Type: multipart/mixed; boundary=wrong\r\n\r\n"

Test(tests, malformed_parts_hide_no_text)
{
	struct buf text = { 0 };

	trial.text = WRONG_BOUNDARY
		"first\r\n--b\r\n"
		"Content-Transfer-Encoding: \"base64\"\r\n\r\nbm9pc2U=\r\n"
		"--b\r\nContent-Type: image/png\r\n\r\npixels\r\n--b--\r\n";
	HOLDS("allof (body 'noise', body :contains 'first', body :count 'eq' "
	      "'1')");
	FAILS("body :contains 'pixels'");
	trial.text = WRONG_BOUNDARY "only";
	HOLDS("body 'only'");
	for (int i = 0; i < 20; i++)
		buf_printf(&text, WRONG_BOUNDARY "--%c\r\n", 'a' + i);
	trial.text = buf_cstr(&text);
	GIVES("error: the message has too many malformed MIME parts|keep",
	      "if not body 'x' { discard; }");
	buf_fini(&text);
}

Test(tests, an_unclosed_boundary_hides_no_text)
{
	trial.text = "Content-Type: multipart/mixed; boundary=\"b\r\n\r\n"
		     "--b\r\n\r\nneedle\r\n--b--\r\n";
	HOLDS("body :content 'multipart' :contains 'needle'");
}

Test(tests, unknown_references_are_read_both_ways)
{
	trial.text = "Content-Type: text/html\r\n\r\nR&D; nee&NoBreak;dle";
	HOLDS("allof (body :contains 'R&D;', body :contains 'needle', body "
	      ":count 'eq' '1')");
}

#define EACH_TEXT                                                  \
	"require ['foreverypart', 'extracttext']; foreverypart { " \
	"extracttext 't'; set 'a' '${a}<${t}>'; } "

Test(tests, loops_reread_malformed_parts)
{
	trial.text = WRONG_BOUNDARY
		"first\r\n--b\r\n"
		"Content-Transfer-Encoding: \"base64\"\r\n\r\nbm9pc2U=\r\n"
		"--b\r\nContent-Type: image/png\r\n\r\n\xff\r\n--b--\r\n";
	GIVES("discard", EACH_TEXT
	      "if string :matches '${a}' '<><first*><noise><>' { discard; }");
	GIVES("discard", "require 'mime'; if header :mime :anychild :type "
			 "'Content-Type' 'image' { discard; }");
	trial.text = "Content-Transfer-Encoding: base64\r\n"
		     "Content-Transfer-Encoding: 7bit\r\n\r\nbm9pc2U=";
	GIVES("discard", EACH_TEXT
	      "if string :matches '${a}' '<bm9pc2U=*noise>' { discard; }");
}

Test(tests, two_readings_do_not_double_the_extracted_text)
{
	trial.text = "Content-Transfer-Encoding: quoted-printable\r\n"
		     "Content-Transfer-Encoding: 7bit\r\n\r\none t=77o three";
	GIVES("discard", EACH_TEXT "if string '${a}' "
				   "'<one t=77o three two>' { discard; }");
	trial.text = "Content-Type: text/html\r\n\r\none t&bogus;wo three";
	GIVES("discard", EACH_TEXT "if string '${a}' "
				   "'<one t&bogus;wo three two>' { discard; }");
	trial.text = "Content-Type: text/html\r\n\r\none &bogus; two";
	GIVES("discard",
	      EACH_TEXT "if string '${a}' '<one &bogus; two>' { discard; }");
}

Test(tests, guessed_boundaries_do_not_multiply_the_depth)
{
	struct buf text = { 0 };

	for (int i = 0; i < 120; i++)
		buf_add_str(&text,
			    i == 60 ? WRONG_BOUNDARY "--b\r\n"
				    : "Content-Type: message/rfc822\r\n\r\n");
	trial.text = buf_cstr(&text);
	GIVES("error: the message has too many malformed MIME parts|keep",
	      "if not body 'x' { discard; }");
	buf_fini(&text);
}

Test(tests, a_repeated_type_with_too_many_parameters_keeps_the_message)
{
	struct buf text = { 0 };

	buf_add_str(&text, "Content-Type: a/b\r\nContent-Type: text/plain");
	for (int i = 0; i < 1000; i++)
		buf_add_str(&text, "; a=b");
	buf_add_str(&text, "\r\n\r\ny");
	trial.text = buf_cstr(&text);
	RUN("if not body 'x' { discard; }");
	cr_expect(trial.result.failed);
	buf_fini(&text);
}

Test(tests, the_body_is_read_once_and_only_if_needed)
{
	HOLDS("anyof (true, body 'a')");
	cr_expect_eq(trial.reads, 0);
	FAILS("anyof (body 'a', body :raw 'b')");
	cr_expect_eq(trial.reads, 1);
}

Test(tests, long_values_and_the_budget)
{
	struct buf text = { 0 };

	buf_add_str(&text, "\r\n");
	for (int i = 0; i < 20000; i++)
		buf_add_octet(&text, 'a');
	buf_add_str(&text, "Needle!b");
	trial.text = buf_cstr(&text);
	HOLDS("body :contains 'aneedle!B'");
	FAILS("body :contains :comparator 'i;octet' 'aneedle'");
	HOLDS("body :regex '.*needle.*'");
	GIVES("error: the script exceeds its limit of 500000000 steps for one "
	      "message|keep",
	      "fileinto 'a'; if not body :regex '(a+)+b' { discard; }");
	trial.env.work_trial = 500000;
	GIVES("BUSY", "if body :regex 'a*[bc]' { discard; }");
	GIVES("BUSY",
	      "if body :matches '*aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaab*' "
	      "{ discard; }");
	HOLDS("body :contains 'needle'");
	buf_fini(&text);
}

Test(tests, mailboxes)
{
	HOLDS("mailboxexists ['INBOX', 'Spam']");
	FAILS("mailboxexists ['Other', 'Spam']");
	HOLDS("allof (specialuse_exists '\\\\junk', specialuse_exists 'Spam' "
	      "'\\\\Junk')");
	FAILS("specialuse_exists 'INBOX' '\\\\Junk'");
	FAILS("specialuse_exists ['\\\\Junk', '\\\\Trash']");
	trial.host_err = ERR_UNAVAILABLE;
	GIVES("UNAVAILABLE", "if mailboxexists 'a' { discard; }");
	GIVES("UNAVAILABLE", "if body 'a' { discard; }");
	GIVES("UNAVAILABLE", "include :optional 'a';");
}

Test(tests, rfc7352)
{
	FAILS("duplicate");
	cr_expect_eq(trial.result.duplicate_count, 0);
	trial.text = "Message-ID: <1@a>\r\n\r\n";
	FAILS("anyof (duplicate :seconds 60, duplicate :seconds 60)");
	cr_assert_eq(trial.result.duplicate_count, 1);
	cr_expect_eq(trial.result.duplicates[0].seconds, 60);
	trial.recorded = trial.result.duplicates[0].key;
	HOLDS("allof (duplicate, duplicate :header 'message-id', duplicate "
	      ":uniqueid '<1@a>')");
	cr_expect_eq(trial.result.duplicate_count, 0);
	HOLDS("duplicate :last");
	cr_expect_eq(trial.result.duplicate_count, 1);
	FAILS("anyof (duplicate :handle 'h', duplicate :seconds 0, duplicate "
	      ":uniqueid '<1@A>')");
	RUN("if duplicate :handle 'h' {} include 'missing';");
	cr_expect(trial.result.failed);
	cr_expect_eq(trial.result.duplicate_count, 0);
}
