/*
 * A JWK set, a newline and an OAuth token. The seeds are tokens for jane that
 * their keys have signed, and no change of them logs in as another user.
 * The same input also serves as a provider's answer, as a Kerberos principal
 * with a map file, and as a GSSAPI response.
 */
#include "auth/principal.h"
#include "auth/ticket.h"
#include "base/panic.h"
#include "server/accounts/external/token.h"

#define NOW_S 1700000000

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	char issuer[] = "https://login.example.org";
	char audience[] = "imap";
	char claim[] = "email";
	const struct settings_oauth settings = {
		.issuer = issuer,
		.audience = { { audience }, 1 },
		.user_claim = claim,
	};
	struct slice token = slice_of(data, size);
	struct slice keys = slice_cut(&token, '\n');
	struct buf user = { 0 };
	struct slice name, realm;
	const char *why;

	if (token_check(&settings, keys, token, NOW_S, &user, &why))
		MUST(why);
	else
		MUST(slice_eq(buf_slice(&user), SLICE_LIT("jane")));
	if (token_check_answer(&settings, keys, NOW_S, &user, &why))
		MUST(why);
	if (principal_split_user(keys, &name, &realm))
		MUST(name.len + 1 + realm.len == keys.len);
	if (principal_map(token, keys, &name))
		MUST(name.len == 0);
	(void)token_is_plausible(&settings, token, NOW_S);
	(void)token_key_is_missing(keys, slice_cut(&token, '.'));
	name = ticket_find(slice_of(data, size));
	MUST(name.len == 0 || name.data + name.len <= data + size);
	buf_fini(&user);
	return 0;
}
