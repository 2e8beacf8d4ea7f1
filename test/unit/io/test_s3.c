/*
 * The pure parts of io/s3. test/scenario/buckets/s3_client.py has the rest.
 */
#include <criterion/criterion.h>
#include <stdio.h>

#include "io/s3/credentials.h"
#include "io/s3/reply.h"
#include "io/s3/signature.h"

#define KEYS "aws_access_key_id = id\naws_secret_access_key = hidden\n"
#define FAULT(code) "<Error><Code>" code "</Code></Error>"
#define ENTRY(key)                                                 \
	"<Contents><Key>" key "</Key><Size>7</Size><LastModified>" \
	"2009-02-13T23:31:30.000Z</LastModified></Contents>"
#define PAGE(truncated, rest)                                                \
	"<?xml version=\"1.0\"?>\n<ListBucketResult xmlns=\"a/b\"><Prefix/>" \
	"<IsTruncated>" truncated "</IsTruncated>" rest "</ListBucketResult>"

static const struct s3_request get = { .method = S3_GET, .key = "k" };
static const struct s3_request list = { .method = S3_LIST, .key = "" };

static struct s3_address address_of(const char *url)
{
	struct s3_address address;

	cr_assert_null(s3_address_parse(url, &address), "%s", url);
	return address;
}

Test(s3_address, bad_ones_are_refused)
{
	static const char *const bad[] = {
		"",
		"bucket",
		"s3://bucket/path",
		"https://host",
		"https://host/",
		"https://host//b",
		"http://host/b",
		"https://u:p@host/b",
		"https://host/b?x",
		"https://host?x/b",
		"https://host/b/../c",
		"https://host/b/p//",
		"https://host/b/p//q",
		"https://host/b/%41",
		"https://s3.eu-west-1.amazonaws.com",
		"https://fsn1.your-objectstorage.com",
		"https://s3.example.org/",
		"http://127.0.0.1:9000",
		"https://b.example.org//",
		"https://b.example.org?x",
	};

	for (size_t i = 0; i < ARRAY_LEN(bad); i++)
		cr_assert_not_null(s3_url_fault(bad[i]), "%s", bad[i]);
	cr_assert_null(s3_url_fault("http://[::1]:9000/b/"));
}

Test(s3_address, the_host_may_name_the_bucket_and_the_region)
{
	static const struct {
		const char *host, *region;
		bool is_hosted;
	} cases[] = {
		{ "s3.eu-west-1.amazonaws.com:443", "eu-west-1", false },
		{ "s3.amazonaws.com", "", false },
		{ "s3-external-1.amazonaws.com", "", false },
		{ "a-b-c.s3.amazonaws.com", "", true },
		{ "s3.b.s3.dualstack.eu-west-1.amazonaws.com", "eu-west-1",
		  true },
		{ "b.s3-eu-west-1.amazonaws.com", "eu-west-1", true },
		{ "b.s3.cn-north-1.amazonaws.com.cn", "cn-north-1", true },
		{ "bucket.vpce-1-a.s3.eu-west-1.vpce.amazonaws.com",
		  "eu-west-1", false },
		{ "b.s3.us-west-004.backblazeb2.com", "us-west-004", true },
		{ "s3.nl-1.wasabisys.com", "", false },
		{ "b.s3.eu-central-1.wasabisys.com", "eu-central-1", true },
		{ "fsn1.your-objectstorage.com", "fsn1", false },
		{ "b.fsn1.your-objectstorage.com", "fsn1", true },
		{ "a.s3.eu-west-1.example.org", "", false },
	};

	for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
		struct s3_address address;
		char url[100];

		(void)snprintf(url, sizeof(url), "https://%s/x/y",
			       cases[i].host);
		address = address_of(url);
		cr_assert(slice_eq(address.region, slice_str(cases[i].region)),
			  "%s", url);
		cr_assert(slice_eq(address.prefix,
				   slice_str(cases[i].is_hosted ? "x/y" : "y")),
			  "%s", url);
	}
	cr_assert(address_of("https://b.example.org").is_hosted);
}

/* The example "GET Object" of Amazon's reference. */
Test(s3_signature, is_that_of_amazons_example)
{
	const char *empty = "e3b0c44298fc1c149afbf4c8996fb924"
			    "27ae41e4649b934ca495991b7852b855";
	char date[S3_DATE_SIZE];
	const struct io_http_header headers[IO_HTTP_HEADERS_MAX] = {
		{ "content-md5", NULL },
		{ "host", "examplebucket.s3.amazonaws.com" },
		{ "range", "bytes=0-9" },
		{ "x-amz-content-sha256", empty },
		{ "x-amz-date", date },
	};
	const struct s3_signed request = {
		.method = "GET",
		.url = "https://examplebucket.s3.amazonaws.com/test.txt",
		.headers = headers,
		.date = date,
		.sha256 = empty,
		.region = SLICE_LIT("us-east-1"),
	};
	struct s3_credentials credentials = { 0 };
	struct buf out = { 0 };

	s3_signature_date(1369353600, date);
	buf_add_str(&credentials.key_id, "id");
	buf_add_str(&credentials.secret,
		    "wJalrXUtnFEMI/K7MDENG/bPxRfiCYEXAMPLEKEY");
	s3_signature_add(&request, &credentials, &out);
	cr_assert_str_eq(
		buf_cstr(&out),
		"AWS4-HMAC-SHA256 "
		"Credential=id/20130524/us-east-1/s3/aws4_request, "
		"SignedHeaders=host;range;x-amz-content-sha256;x-amz-date, "
		"Signature=f0e8bdb87c964420e857bd35b5d6ed31"
		"0bd44f0170aba48dd91039c6036bdb41");
	s3_credentials_fini(&credentials);
	buf_fini(&out);
}

Test(s3_address, a_query_is_canonical)
{
	const struct s3_address address = address_of("https://h/b/p/");
	struct s3_request request = { .method = S3_LIST,
				      .key = "d/",
				      .after = "d/1" };
	struct buf url = { 0 };

	s3_address_add_url(&address, &request, &url);
	cr_assert_str_eq(buf_cstr(&url),
			 "https://h/b?list-type=2&max-keys=1000"
			 "&prefix=p%2Fd%2F&start-after=p%2Fd%2F1");
	buf_clear(&url);
	request.page = "ta=";
	s3_address_add_url(&address, &request, &url);
	cr_assert_str_eq(buf_cstr(&url),
			 "https://h/b?continuation-token=a%3D&"
			 "list-type=2&max-keys=1000&prefix=p%2Fd%2F");
	buf_fini(&url);
}

/* `expected` is the four values, or the error. */
static void expect_credentials(const char *text, const char *expected)
{
	struct s3_credentials found = { 0 };
	struct buf out = { 0 };

	if (s3_credentials_parse(&found, "file", slice_str(text), &out))
		buf_printf(&out, "%s,%s,%s,%s", buf_cstr(&found.key_id),
			   buf_cstr(&found.secret), buf_cstr(&found.token),
			   buf_cstr(&found.region));
	cr_assert_str_eq(buf_cstr(&out), expected);
	s3_credentials_fini(&found);
	buf_fini(&out);
}

Test(s3_credentials, ordinary_files_work)
{
	expect_credentials(KEYS, "id,hidden,,");
	expect_credentials("[default]\nregion=x\n[mail]\n" KEYS, "id,hidden,,");
	expect_credentials("; note\r\n[other]\r\n" KEYS
			   "[ default ] # ours\r\nAWS_ACCESS_KEY_ID=a\r\n"
			   "aws_secret_access_key = \"b#=\" # note\r\n"
			   "aws_session_token = c==\r\noutput = json\r\n"
			   "region = eu-west-1\r\n[last]\r\n" KEYS,
			   "a,b#=,c==,eu-west-1");
}

Test(s3_credentials, a_mistake_is_named_and_not_quoted)
{
	expect_credentials("credential_process = /bin/true",
			   "file lacks aws_access_key_id");
	expect_credentials("aws_access_key_id = id",
			   "file lacks aws_secret_access_key");
	expect_credentials(KEYS "hidden",
			   "file:3: expected [profile] or name = value");
	expect_credentials(KEYS KEYS,
			   "file:3: the profile already has this setting");
	expect_credentials(KEYS "region = a:b",
			   "file:3: expected a region like eu-west-1");
	expect_credentials(KEYS "aws_session_token = a\rb",
			   "file:3: the value must be ASCII without spaces");
	expect_credentials("[a]\n" KEYS "[b]\n" KEYS,
			   "file has several profiles: name one [default]");
}

static struct s3_result read_reply(const struct s3_request *request,
				   struct io_http_response response,
				   struct slice body)
{
	const struct s3_address address = address_of("https://h/b/p");
	struct s3_result result = { 0 };
	struct buf why = { 0 };

	buf_add_slice(&response.body, body);
	result.err = s3_reply_read(&address, request, &response, &result, &why);
	cr_assert_eq(why.len > 0, result.err != ERR_NONE);
	buf_fini(&why);
	buf_fini(&response.body);
	return result;
}

static enum err err_of(const struct s3_request *request, unsigned status,
		       const char *body)
{
	struct s3_result result = read_reply(
		request, (struct io_http_response){ .status = status },
		slice_str(body));

	s3_result_fini(&result);
	return result.err;
}

Test(s3_reply, only_the_store_says_that_an_object_is_lost)
{
	cr_assert_eq(err_of(&get, 404, FAULT("NoSuchKey")), ERR_NOTFOUND);
	cr_assert_eq(err_of(&get, 404, FAULT("NoSuchBucket")), ERR_INVALID);
	cr_assert_eq(err_of(&get, 404, "<html>no</html>"), ERR_INVALID);
	cr_assert_eq(err_of(&get, 404, ""), ERR_INVALID);
	cr_assert_eq(err_of(&get, 403, FAULT("NoSuchKey")), ERR_DENIED);
	cr_assert_eq(err_of(&get, 200, FAULT("NoSuchKey")), ERR_IO);
	cr_assert_eq(err_of(&get, 416, ""), ERR_INVALID);
	cr_assert_eq(err_of(&get, 301, FAULT("PermanentRedirect")),
		     ERR_INVALID);
	cr_assert_eq(err_of(&get, 400, FAULT("RequestTimeout")), ERR_IO);
	cr_assert_eq(err_of(&list, 404, FAULT("NoSuchKey")), ERR_INVALID);
}

Test(s3_reply, a_web_servers_200_is_no_success)
{
	for (enum s3_method method = S3_GET; method <= S3_DELETE; method++) {
		const struct s3_request request = { .method = method,
						    .key = "k" };

		cr_assert_eq(err_of(&request, 200, "<html>hi</html>"), ERR_IO);
	}
}

static enum err err_of_range(unsigned status, const char *range,
			     const char *body)
{
	const struct s3_request request = {
		.method = S3_GET, .key = "k", .offset = 2, .length = 3
	};
	struct io_http_response response = {
		.status = status,
		.headers = { [S3_ETAG] = "x", [S3_CONTENT_LENGTH] = "3" },
	};
	struct s3_result result;

	(void)snprintf(response.headers[S3_CONTENT_RANGE], IO_HTTP_VALUE_SIZE,
		       "%s", range);
	result = read_reply(&request, response, slice_str(body));
	s3_result_fini(&result);
	return result.err;
}

Test(s3_reply, a_range_is_exact)
{
	cr_assert_eq(err_of_range(206, "bytes 2-4/9", "abc"), ERR_NONE);
	cr_assert_eq(err_of_range(206, "bytes 2-3/4", "ab"), ERR_CORRUPT);
	cr_assert_eq(err_of_range(206, "bytes 2-3/9", "ab"), ERR_IO);
	cr_assert_eq(err_of_range(206, "bytes 2-4/9", "ab"), ERR_IO);
	cr_assert_eq(err_of_range(206, "bytes 1-3/9", "abc"), ERR_IO);
	cr_assert_eq(err_of_range(206, "", "abc"), ERR_IO);
	cr_assert_eq(err_of_range(200, "", "abc"), ERR_IO);
	cr_assert_eq(err_of_range(200, "", "abcdefgh"), ERR_IO);
}

Test(s3_reply, a_listing_is_whole_or_refused)
{
	const struct io_http_response ok = { .status = 200 };
	const struct slice page = SLICE_LIT(PAGE(
		"true", ENTRY("p/a") "<!-- x -->" ENTRY("p/&lt;&#xE4;&#65;")));
	struct s3_result result = read_reply(&list, ok, page);

	cr_assert_eq(result.count, 2);
	cr_assert_str_eq(result.entries[1].key, "<\303\244A");
	cr_assert_eq(result.entries[0].size, 7);
	cr_assert_eq(result.entries[0].modified_s, 1234567890);
	cr_assert_str_eq(result.next + 1, result.entries[1].key);
	s3_result_fini(&result);
	for (size_t len = 0; len < page.len; len++)
		cr_assert_eq(read_reply(&list, ok, slice_first(page, len)).err,
			     ERR_IO);
	cr_assert_eq(err_of(&list, 200, PAGE("false", "")), ERR_NONE);
	cr_assert_eq(err_of(&list, 200, PAGE("", "")), ERR_IO);
	cr_assert_eq(err_of(&list, 200, PAGE("false", ENTRY("q/a"))), ERR_IO);
	cr_assert_eq(err_of(&list, 200, PAGE("false", ENTRY("p/&#0;"))),
		     ERR_IO);
	cr_assert_eq(err_of(&list, 200, PAGE("false", FAULT("InternalError"))),
		     ERR_IO);
}

Test(s3_reply, a_key_may_have_what_xml_forbids)
{
	const struct io_http_response ok = { .status = 200 };
	const struct slice page = SLICE_LIT(
		PAGE("true", ENTRY("p/&#x1;&#27;&#xFFFF;") ENTRY("p/\002\377")
				     ENTRY("p/%41&#37;41&amp;#1; %")));
	struct s3_result result = read_reply(&list, ok, page);

	cr_assert_eq(result.count, 3);
	cr_assert_str_eq(result.entries[0].key, "\001\033\357\277\277");
	cr_assert_str_eq(result.entries[1].key, "\002\377");
	cr_assert_str_eq(result.entries[2].key, "%41%41&#1; %");
	s3_result_fini(&result);
}

Test(s3_reply, an_empty_page_continues_by_a_new_token)
{
	const char *page = PAGE(
		"true", "<NextContinuationToken>x</NextContinuationToken>");
	struct s3_request again = list;

	cr_assert_eq(err_of(&list, 200, PAGE("true", "")), ERR_IO);
	cr_assert_eq(err_of(&list, 200, page), ERR_NONE);
	again.page = "tx";
	cr_assert_eq(err_of(&again, 200, page), ERR_IO);
}

Test(s3_reply, throttling_is_temporary_with_any_status)
{
	cr_assert_eq(err_of(&get, 403, FAULT("RequestRateLimitExceeded")),
		     ERR_IO);
	cr_assert_eq(err_of(&get, 410, FAULT("ConnectionClosed")), ERR_IO);
	cr_assert_eq(err_of(&get, 400, FAULT("ThrottlingException")), ERR_IO);
	cr_assert_eq(err_of(&get, 503, FAULT("SlowDownRead")), ERR_IO);
	cr_assert_eq(err_of(&get, 429, ""), ERR_IO);
	cr_assert_eq(err_of(&get, 403, FAULT("AccessDenied")), ERR_DENIED);
}

static bool forbids(const char *server, const char *version_id)
{
	struct io_http_response response = { 0 };

	(void)snprintf(response.headers[S3_SERVER], IO_HTTP_VALUE_SIZE, "%s",
		       server);
	(void)snprintf(response.headers[S3_VERSION_ID], IO_HTTP_VALUE_SIZE,
		       "%s", version_id);
	return s3_reply_forbids_deleting(&response);
}

Test(s3_reply, only_old_versioned_seaweedfs_forbids_deleting)
{
	cr_assert(forbids("SeaweedFS 30GB 4.38", "1"));
	cr_assert(forbids("SeaweedFS 8000GB 3.99", "1"));
	cr_assert_not(forbids("SeaweedFS 30GB 4.39", "1"));
	cr_assert_not(forbids("SeaweedFS 30GB 5.00", "1"));
	cr_assert_not(forbids("SeaweedFS 30GB 4.18", ""));
	cr_assert_not(forbids("AmazonS3", "1"));
}
