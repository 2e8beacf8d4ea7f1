/*
 * Any bytes of a server to the login at a foreign backend.
 *
 * The first byte chooses the configuration. The result must be the same in any
 * split, and with STARTTLS nothing about the user may be sent before TLS.
 */
#include <stddef.h>
#include <stdint.h>

#include "base/panic.h"
#include "proxy/backend_login.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void check_before_tls(struct backend_login *login)
{
	const char *said = buf_cstr(&login->out);

	MUST(login->state != BACKEND_LOGIN_DONE);
	MUST(!strstr(said, "LOGIN") && !strstr(said, "AUTHENTICATE") &&
	     !strstr(said, "ID"));
}

static void check_printable(const struct buf *text)
{
	for (size_t i = 0; i < text->len; i++)
		MUST(text->data[i] >= ' ' && text->data[i] <= '~');
}

static struct buf run(uint8_t choice, struct slice in, size_t piece)
{
	static const struct backend_login_field id = { "x-proxy-ttl", "4" };
	const struct backend_login_config config = {
		.starttls = choice & 1,
		.authzid = slice_str(choice & 2 ? "jane" : ""),
		.user = slice_str(choice & 4 ? "j\xc3\xb6rg" : "john"),
		.password = slice_str(choice & 8 ? "a\r\nb" : "a\"b"),
		.id = &id,
		.id_count = choice & 16 ? 1 : 0,
		.dialect = (enum backend_login_dialect)(
			choice & 128 ? 1 + (choice >> 6 & 1) : 0),
	};
	bool needs_tls = config.starttls;
	struct backend_login login;
	struct buf result = { 0 };

	backend_login_init(&login, &config);
	while (in.len > 0 && login.state == BACKEND_LOGIN_BUSY) {
		in = slice_from(
			in, backend_login_feed(&login, slice_first(in, piece)));
		if (needs_tls)
			check_before_tls(&login);
		if (login.state == BACKEND_LOGIN_TLS) {
			needs_tls = false;
			backend_login_tls_up(&login);
		}
	}
	MUST((login.state == BACKEND_LOGIN_FAILED) == (login.why != NULL));
	check_printable(&login.code);
	check_printable(&login.text);
	check_printable(&login.capabilities);
	buf_printf(&result, "%d %d %s %s %s", (int)login.state, (int)login.err,
		   buf_cstr(&login.out), buf_cstr(&login.text),
		   buf_cstr(&login.capabilities));
	backend_login_fini(&login);
	return result;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct buf whole;
	struct buf split;

	if (size == 0)
		return 0;
	whole = run(data[0], slice_of(data + 1, size - 1), size);
	split = run(data[0], slice_of(data + 1, size - 1), 1 + data[0] / 32U);
	MUST(slice_eq(buf_slice(&whole), buf_slice(&split)));
	buf_fini(&whole);
	buf_fini(&split);
	return 0;
}
