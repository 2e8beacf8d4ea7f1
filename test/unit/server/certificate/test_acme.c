/*
 * An order whose authority misbehaves. interop/pebble has one that does not.
 */
#include <criterion/criterion.h>

#include "base/digest.h"
#include "io/tls/tls_key.h"
#include "server/certificate/acme.h"

#define CA "https://ca.test/"
#define BAD_NONCE "{\"type\":\"urn:ietf:params:acme:error:badNonce\"}"

static char name[] = "imap.example.test", directory[] = CA;
static char *names[] = { name };
static const struct settings_acme settings = { .directory = directory,
					       .names = { names, 1 } };
static struct acme_order order;
static struct buf key;

static void reply(const char *url, unsigned status, const char *body)
{
	cr_assert_eq(order.outcome, ACME_SEND, "%s", buf_cstr(&order.problem));
	cr_assert_str_eq(buf_cstr(&order.request.url), url);
	acme_order_feed(&order, &(struct acme_response){
					.status = status,
					.why = "no route",
					.body = slice_str(body),
					.nonce = status ? "nonce" : "",
					.location = CA "it",
				});
}

static void expect_failure(const char *text)
{
	cr_assert_eq(order.outcome, ACME_FAILED);
	cr_assert(strstr(buf_cstr(&order.problem), text), "%s",
		  buf_cstr(&order.problem));
}

static void open_account(void)
{
	io_tls_key_make(&key);
	acme_order_init(&order, &settings, buf_slice(&key), buf_slice(&key),
			"");
	reply(CA, 200,
	      "{\"newNonce\":\"" CA "nonce\",\"newAccount\":\"" CA "account\","
	      "\"newOrder\":\"" CA "order\"}");
	reply(CA "account", 201, "{}");
}

static void clean_up(void)
{
	acme_order_fini(&order);
	secret_fini(&key);
}

TestSuite(acme, .init = open_account, .fini = clean_up);

Test(acme, a_url_without_tls_is_not_followed)
{
	reply(CA "order", 201, "{\"authorizations\":[\"http://ca.test/\"]}");
	expect_failure("lacks an https:// URL");
}

Test(acme, a_token_with_other_characters_is_not_published)
{
	reply(CA "order", 201, "{\"authorizations\":[\"" CA "a\"]}");
	reply(CA "a", 200,
	      "{\"status\":\"pending\",\"challenges\":[{\"type\":\"http-01\","
	      "\"token\":\"<b>\"}]}");
	expect_failure("no valid HTTP-01 challenge");
	cr_assert(!order.request.publishes);
}

Test(acme, refused_nonces_are_retried_but_not_for_ever)
{
	for (int i = 0; i < 11; i++)
		reply(CA "order", 400, BAD_NONCE);
	expect_failure("cannot place the order: badNonce");
}

Test(acme, a_certificate_that_may_exist_is_not_given_up)
{
	reply(CA "order", 201, "{\"authorizations\":[]}");
	reply(CA "it", 200, "{\"status\":\"ready\",\"finalize\":\"" CA "f\"}");
	reply(CA "f", 0, "");
	cr_assert_gt(order.request.delay_ms, 0);
	reply(CA "nonce", 204, "");
	reply(CA "it", 200,
	      "{\"status\":\"valid\",\"certificate\":\"" CA "c\"}");
	reply(CA "c", 503, "busy");
	reply(CA "c", 200, "chain");
	cr_assert_eq(order.outcome, ACME_ISSUED);
	cr_assert_str_eq(buf_cstr(&order.chain), "chain");
}
