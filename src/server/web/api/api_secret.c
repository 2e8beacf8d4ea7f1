/*
 * Makes and checks the texts of API tokens (api_secret.h). They cannot be
 * guessed, so a fast hash is enough, and failures need no throttle.
 */
#include "server/web/api/api_secret.h"

#include "base/text/base64.h"
#include "base/random.h"

#define PREFIX "murder_"
#define RANDOM_BYTES 32
#define SUFFIX_LEN (1 + 2 * RANDOM_BYTES)

void api_secret_make(struct slice name, struct random *random, struct buf *out)
{
	uint8_t bytes[RANDOM_BYTES];

	random->fill(random, bytes, sizeof(bytes));
	buf_printf(out, PREFIX "%.*s_", SLICE_FMT(name));
	hex_encode(slice_of(bytes, sizeof(bytes)), out);
	secret_wipe(bytes, sizeof(bytes));
}

struct slice api_secret_of(const struct http_request *request)
{
	struct slice value;

	if (!http_request_field(request, "Authorization", &value) ||
	    !slice_eq_nocase(slice_cut(&value, ' '), SLICE_LIT("Bearer")))
		return SLICE_NONE;
	return slice_trim(value);
}

bool api_secret_verify(struct store_txn *txn, struct slice secret,
		       struct api_token *token_r)
{
	struct slice rest = slice_from(secret, strlen(PREFIX));
	struct sha256 hash;

	sha256(secret, &hash);
	return rest.len > SUFFIX_LEN &&
	       api_token_find(txn, slice_first(rest, rest.len - SUFFIX_LEN),
			      token_r) &&
	       secret_eq(sha256_slice(&hash), sha256_slice(&token_r->hash));
}
