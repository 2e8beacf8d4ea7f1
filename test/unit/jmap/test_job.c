/*
 * Jobs on the port of fake_port.h. JSON is written with ' in place of ".
 */
#include <criterion/criterion.h>
#include <glob.h>
#include <stdio.h>

#include "fake_port.h"
#include "jmap/limits.h"

#define EMAIL_1 "M0101010101010101010101010101010101010101"
#define EMAIL_3 "M0303030303030303030303030303030303030303"
#define IDENTITY "Ibff8d1a5d9a25a3c" /* of john@example.org */
#define SEED_MAX 8192                /* bytes */

/* The makefile gives the full path. */
#ifndef JMAP_SEEDS
#define JMAP_SEEDS "test/fuzz/corpus/jmap_job"
#endif

static struct fake_port port;
static struct buf text;

static void setup(void)
{
	fake_port_init(&port);
}

static void teardown(void)
{
	fake_port_fini(&port);
	buf_fini(&text);
}

TestSuite(job, .init = setup, .fini = teardown);

static struct slice quoted(const char *from)
{
	struct buf out = { 0 };
	struct slice kept;

	for (; *from; from++)
		buf_add_octet(&out, *from == '\'' ? '"' : (uint8_t)*from);
	kept = arena_slice(&port.arena, buf_slice(&out));
	buf_fini(&out);
	return kept;
}

static bool has(const char *part)
{
	const char *body = buf_cstr(&port.body);
	struct slice wanted = quoted(part);

	return memmem(body, port.body.len, wanted.data, wanted.len) != NULL;
}

static void expect(const char *input, unsigned status, const char *part)
{
	fake_port_run(&port, quoted(input));
	cr_expect(port.status == status && has(part), "%.300s: %u %.600s",
		  input, port.status, buf_cstr(&port.body));
}

Test(job, request_errors)
{
	expect("{", 400, "error:notJSON");
	expect("{'using':[],'using':[],'methodCalls':[]}", 400,
	       "error:notJSON");
	expect("{'using':[]}", 400, "error:notRequest");
	expect("[['Core/echo',{}]]", 400, "error:notRequest");
	expect("{'using':['x'],'methodCalls':[]}", 400, "unknownCapability");
}

Test(job, method_errors)
{
	expect("[['Email/burn',{},'a']]", 200, "unknownMethod");
	expect("{'using':['urn:ietf:params:jmap:core'],"
	       "'methodCalls':[['Mailbox/get',{'accountId':'A1'},'a']]}",
	       200, "unknownMethod");
	expect("[['Email/get',{'accountId':'A3'},'a']]", 200,
	       "accountNotFound");
	expect("[['Email/get',{'accountId':'A1','ids':1},'a']]", 200,
	       "invalidArguments");
	expect("[['Email/set',{'accountId':'A1','ifInState':'e-2',"
	       "'destroy':['" EMAIL_1 "']},'a']]",
	       200, "stateMismatch");
	expect("[['Email/changes',{'accountId':'A1','sinceState':'f-1'},'a']]",
	       200, "cannotCalculateChanges");
	cr_expect_neq(port.emails[1].mailboxes, 0);
}

Test(job, the_state_of_a_get_is_that_of_its_emails)
{
	port.races = true;
	expect("[['Email/get',{'accountId':'A1','ids':['" EMAIL_1 "']},'a'],"
	       "['Email/set',{'accountId':'A1','destroy':['" EMAIL_1 "'],"
	       "'#ifInState':{'resultOf':'a','name':'Email/get',"
	       "'path':'/state'}},'b']]",
	       200, "'state':'e-4'");
	cr_expect_eq(port.emails[1].mailboxes, 0);
}

/* At e-2, email 3 is still to come. */
Test(job, an_email_that_came_and_went_is_reported_as_destroyed)
{
	expect("[['Email/set',{'accountId':'A1','destroy':['" EMAIL_3 "']},"
	       "'a'],['Email/changes',{'accountId':'A1','sinceState':'e-2'},"
	       "'b']]",
	       200, "'created':[],'updated':[],'destroyed':['" EMAIL_3 "']");
}

static void expect_reference(const char *name, const char *path,
			     const char *part)
{
	buf_clear(&text);
	buf_printf(&text,
		   "[['Core/echo',{'l':[{'x':[1,2]},{'x':[3]}],'a/~':4},'a'],"
		   "['Core/echo',{'#r':{'resultOf':'a','name':'%s',"
		   "'path':'%s'}},'b']]",
		   name, path);
	expect(buf_cstr(&text), 200, part);
}

Test(job, back_references)
{
	expect_reference("Core/echo", "/l/*/x", "{'r':[1,2,3]}");
	expect_reference("Core/echo", "/l/1/x/0", "{'r':3}");
	expect_reference("Core/echo", "/a~1~0", "{'r':4}");
	expect_reference("Core/echo", "/l/2", "invalidResultReference");
	expect_reference("Core/echo", "/l/01", "invalidResultReference");
	expect_reference("Email/get", "/l", "invalidResultReference");
}

static void expect_patch(const char *patch, const char *part)
{
	buf_clear(&text);
	buf_printf(&text,
		   "[['Email/set',{'accountId':'A1','update':{'" EMAIL_1
		   "':%s}},'a']]",
		   patch);
	expect(buf_cstr(&text), 200, part);
}

Test(job, patches)
{
	expect_patch("{'keywords':{},'keywords/a':true}", "invalidPatch");
	expect_patch("{'keywords/a b':true}", "invalidProperties");
	expect_patch("{'subject':'x'}", "invalidProperties");
	expect_patch("{'mailboxIds/M1':null}", "invalidProperties");
	cr_expect(slice_eq(port.emails[1].keywords, SLICE_LIT("$seen ")));
	expect_patch("{'keywords/A~1b':true,'keywords/$seen':null,"
		     "'mailboxIds/M3':true}",
		     "'newState':'e-4'");
	cr_expect(slice_eq(port.emails[1].keywords, SLICE_LIT("a/b ")));
	cr_expect_eq(port.emails[1].mailboxes, 1 << 1 | 1 << 3);
}

Test(job, a_submission_loses_bcc_and_needs_the_users_address)
{
	expect("[['EmailSubmission/set',{'accountId':'A1','create':{'s':"
	       "{'identityId':'" IDENTITY "','emailId':'" EMAIL_1 "'}}},'a']]",
	       200, "forbiddenFrom");
	cr_expect_eq(port.writes, 0);
	expect("[['EmailSubmission/set',{'accountId':'A1','create':{'s':"
	       "{'identityId':'" IDENTITY "','emailId':'" EMAIL_3 "'}}},'a']]",
	       200, "'id':'S1'");
	cr_expect(slice_eq(port.sent, SLICE_LIT("From: john@example.org\r\n"
						"To: ann@example.org\r\n"
						"Subject: hi\r\n\r\nhi\r\n")));
}

/* `count` items, separated by commas. NULL stands for distinct ids. */
static const char *list(const char *before, const char *item, size_t count,
			const char *after)
{
	buf_clear(&text);
	buf_printf(&text, "%s", before);
	for (size_t i = 0; i < count; i++)
		buf_printf(&text, "%s%s", i > 0 ? "," : "",
			   item ? item
				: arena_printf(&port.arena, "'x%zu'", i));
	buf_printf(&text, "%s", after);
	return buf_cstr(&text);
}

Test(job, limits)
{
	const char *echo = "['Core/echo',{},'a']";

	expect(list("[", echo, JMAP_CALLS_MAX, "]"), 200, "methodResponses");
	expect(list("[", echo, JMAP_CALLS_MAX + 1, "]"), 400,
	       "maxCallsInRequest");
	expect(list("[['Email/get',{'accountId':'A1','ids':[", NULL,
		    JMAP_GET_MAX + 1, "]},'a']]"),
	       200, "requestTooLarge");
	expect(list("[['Email/set',{'accountId':'A1','destroy':[", NULL,
		    JMAP_SET_MAX + 1, "]},'a']]"),
	       200, "requestTooLarge");
	expect(list("[['Core/echo',{'a':[", "0", JMAP_VALUES_MAX, "]},'a']]"),
	       400, "error:limit");
	cr_expect_eq(port.writes, 0);
}

Test(job, downloads)
{
	expect("GET "
	       "/jmap/download/A1/G0101010101010101010101010101010101010101/a",
	       200, "Soup at noon?");
	expect("GET "
	       "/jmap/download/A1/G0404040404040404040404040404040404040404/a",
	       404, "'status':404");
	expect("GET "
	       "/jmap/download/A3/G0101010101010101010101010101010101010101/a",
	       404, "'status':404");
}

/* ---- the seeds of fuzz_jmap_job ---- */

/* Appends the responses if no request fails. */
static void fail_each_request(const char *path, struct slice input,
			      struct buf *responses)
{
	static const enum err errors[] = { ERR_UNAVAILABLE, ERR_NOTFOUND,
					   ERR_DENIED, ERR_OVERQUOTA,
					   ERR_MISSING_BODY };
	unsigned asks;

	fake_port_fini(&port);
	fake_port_init(&port);
	fake_port_run(&port, input);
	cr_expect(port.status / 100 == 2 && !has("['error'") &&
			  !has("'type':'inv") && !has("'type':'notFound"),
		  "%s: %s", path, buf_cstr(&port.body));
	buf_add_slice(responses, buf_slice(&port.body));
	for (asks = port.asks; asks > 0; asks--)
		for (size_t i = 0; i < ARRAY_LEN(errors); i++) {
			fake_port_fini(&port);
			fake_port_init(&port);
			port.fail_at = asks;
			port.failure = errors[i];
			fake_port_run(&port, input);
			cr_assert_geq(port.asks, asks);
		}
}

/* The port checks each response, and the sanitizer finds leaks. */
Test(job, every_method_survives_the_failure_of_each_request)
{
	char seed[SEED_MAX];
	glob_t found;

	cr_assert_eq(glob(JMAP_SEEDS "/*", 0, NULL, &found), 0);
	for (size_t i = 0; i < found.gl_pathc; i++) {
		FILE *file = fopen(found.gl_pathv[i], "r");
		size_t len;

		cr_assert_not_null(file);
		len = fread(seed, 1, sizeof(seed), file);
		cr_assert_eq(fclose(file), 0);
		fail_each_request(found.gl_pathv[i],
				  slice_from(slice_of(seed, len), 2), &text);
	}
	globfree(&found);
	buf_clear(&port.body);
	buf_add_slice(&port.body, buf_slice(&text));
	for (unsigned i = 0; i < JMAP_METHOD_UNKNOWN; i++) {
		const char *name = jmap_method_name((enum jmap_method)i);

		cr_expect(has(arena_printf(&port.arena, "['%s',", name)),
			  "no seed calls %s", name);
	}
}
