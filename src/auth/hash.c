/*
 * Parses the password hashes of other servers (hash.h).
 */
#include "auth/hash.h"

#include "auth/hash_pbkdf2.h"
#include "base/text/base64.h"
#include "base/text/unicode.h"

#define DES_LEN 13
#define DES_PASSWORD_MAX 8
#define BCRYPT_PASSWORD_MAX 72
#define BCRYPT_SALT_LEN 22
#define BCRYPT_COST_MIN 4
#define BCRYPT_SHA256 "$bcrypt-sha256$"
#define SCHEME_NAME_MAX 24

#define DAMAGED "is incomplete or damaged"
#define TOO_COSTLY "needs too much time or memory for each login"
#define UNSUPPORTED "has a scheme that is not supported"

static const struct scheme {
	const char *name;
	enum auth_hash_kind kind;
	const char *algorithm;
	unsigned digest_len;
	bool salted;
} schemes[] = {
	{ "PLAIN", AUTH_HASH_PLAIN, NULL, 0, false },
	{ "CLEAR", AUTH_HASH_PLAIN, NULL, 0, false },
	{ "CLEARTEXT", AUTH_HASH_PLAIN, NULL, 0, false },
	{ "SCRAM-SHA-256", AUTH_HASH_SCRAM, NULL, 0, false },
	{ "CRYPT", AUTH_HASH_CRYPT, NULL, 0, false },
	{ "DES-CRYPT", AUTH_HASH_CRYPT, NULL, 0, false },
	{ "MD5-CRYPT", AUTH_HASH_CRYPT, NULL, 0, false },
	{ "BLF-CRYPT", AUTH_HASH_CRYPT, NULL, 0, false },
	{ "SHA256-CRYPT", AUTH_HASH_CRYPT, NULL, 0, false },
	{ "SHA512-CRYPT", AUTH_HASH_CRYPT, NULL, 0, false },
	{ "ARGON2", AUTH_HASH_ARGON2, NULL, 0, false },
	{ "ARGON2I", AUTH_HASH_ARGON2, NULL, 0, false },
	{ "ARGON2ID", AUTH_HASH_ARGON2, NULL, 0, false },
	{ "PBKDF2", AUTH_HASH_PBKDF2, "SHA1", 20, true },
	{ "PBKDF2-SHA1", AUTH_HASH_PBKDF2, "SHA1", 20, true },
	{ "PBKDF2-SHA256", AUTH_HASH_PBKDF2, "SHA256", 32, true },
	{ "PBKDF2_SHA256", AUTH_HASH_PBKDF2, "SHA256", 32, true },
	{ "PBKDF2-SHA512", AUTH_HASH_PBKDF2, "SHA512", 64, true },
	{ "BCRYPT-SHA256", AUTH_HASH_CRYPT, NULL, 0, false },
	{ "MD5", AUTH_HASH_DIGEST, "MD5", 16, false },
	{ "PLAIN-MD5", AUTH_HASH_DIGEST, "MD5", 16, false },
	{ "LDAP-MD5", AUTH_HASH_DIGEST, "MD5", 16, false },
	{ "SMD5", AUTH_HASH_DIGEST, "MD5", 16, true },
	{ "SHA", AUTH_HASH_DIGEST, "SHA1", 20, false },
	{ "SHA1", AUTH_HASH_DIGEST, "SHA1", 20, false },
	{ "SSHA", AUTH_HASH_DIGEST, "SHA1", 20, true },
	{ "SHA256", AUTH_HASH_DIGEST, "SHA256", 32, false },
	{ "SSHA256", AUTH_HASH_DIGEST, "SHA256", 32, true },
	{ "SHA384", AUTH_HASH_DIGEST, "SHA384", 48, false },
	{ "SSHA384", AUTH_HASH_DIGEST, "SHA384", 48, true },
	{ "SHA512", AUTH_HASH_DIGEST, "SHA512", 64, false },
	{ "SSHA512", AUTH_HASH_DIGEST, "SHA512", 64, true },
};

/* A decimal number above 0, up to the byte `end`. */
static bool take_number(struct slice *text, uint8_t end, uint64_t *value_r)
{
	return slice_to_u64(slice_cut(text, end), UINT32_MAX, value_r) &&
	       *value_r > 0;
}

/* ---- crypt(5) ---- */

/* The value of a character of crypt's base 64; 64: it is none. */
static unsigned crypt_digit(uint8_t c)
{
	return (unsigned)slice_find(SLICE_LIT("./0123456789"
					      "ABCDEFGHIJKLMNOPQRSTUVWXYZ"
					      "abcdefghijklmnopqrstuvwxyz"),
				    c);
}

static bool is_crypt_digits(struct slice text, size_t len)
{
	for (size_t i = 0; i < text.len; i++)
		if (crypt_digit(text.data[i]) == 64)
			return false;
	return text.len == len;
}

/* "salt$checksum"; crypt(3) would cut a longer salt, and never match. */
static const char *check_tail(struct slice text, size_t salt_max, size_t len)
{
	struct slice salt = slice_cut(&text, '$');

	for (size_t i = 0; i < salt.len; i++)
		if (salt.data[i] <= ' ' || salt.data[i] > '~' ||
		    strchr("!*:;\\", salt.data[i]))
			return DAMAGED;
	return salt.len <= salt_max && is_crypt_digits(text, len) ? NULL
								  : DAMAGED;
}

static const char *check_sha_crypt(struct slice text, size_t len)
{
	uint64_t rounds = 1;

	if (slice_cut_prefix(&text, SLICE_LIT("rounds=")) &&
	    !take_number(&text, '$', &rounds))
		return DAMAGED;
	return rounds > AUTH_HASH_ROUNDS_MAX ? TOO_COSTLY
					     : check_tail(text, 16, len);
}

static const char *check_bcrypt(struct slice text)
{
	uint64_t cost;

	if (!take_number(&text, '$', &cost) || !is_crypt_digits(text, 53))
		return DAMAGED;
	return cost > AUTH_HASH_BCRYPT_MAX ? TOO_COSTLY : NULL;
}

/* scrypt and yescrypt go through 2^log_n blocks of 128 * r bytes. */
static bool takes_too_much(unsigned log_n, uint64_t r)
{
	return log_n > 30 || r > (AUTH_HASH_MEMORY_MAX / 128) >> log_n;
}

/* Only the parameters that crypt_gensalt writes: flavour, N and r. */
static const char *check_yescrypt(struct slice text)
{
	struct slice cost = slice_cut(&text, '$');

	if (!is_crypt_digits(cost, 3) || crypt_digit(cost.data[2]) >= 48)
		return "has parameters that are not supported";
	if (takes_too_much(crypt_digit(cost.data[1]) + 1,
			   crypt_digit(cost.data[2]) + 1))
		return TOO_COSTLY;
	return check_tail(text, 86, 43);
}

/* One digit for N, then five each for r and p, the lowest first. */
static const char *check_scrypt(struct slice text)
{
	uint64_t r = 0;
	uint64_t p = 0;

	if (!is_crypt_digits(slice_first(text, 11), 11))
		return DAMAGED;
	for (size_t i = 5; i > 0; i--) {
		r = r << 6 | crypt_digit(text.data[i]);
		p = p << 6 | crypt_digit(text.data[5 + i]);
	}
	if (takes_too_much(crypt_digit(text.data[0]), r * p))
		return TOO_COSTLY;
	return check_tail(slice_from(text, 11), 86, 43);
}

static const char *check_crypt(struct slice text)
{
	if (slice_cut_prefix(&text, SLICE_LIT("$1$")))
		return check_tail(text, 8, 22);
	if (slice_cut_prefix(&text, SLICE_LIT("$2a$")) ||
	    slice_cut_prefix(&text, SLICE_LIT("$2b$")) ||
	    slice_cut_prefix(&text, SLICE_LIT("$2y$")))
		return check_bcrypt(text);
	if (slice_cut_prefix(&text, SLICE_LIT("$5$")))
		return check_sha_crypt(text, 43);
	if (slice_cut_prefix(&text, SLICE_LIT("$6$")))
		return check_sha_crypt(text, 86);
	if (slice_cut_prefix(&text, SLICE_LIT("$7$")))
		return check_scrypt(text);
	if (slice_cut_prefix(&text, SLICE_LIT("$y$")) ||
	    slice_cut_prefix(&text, SLICE_LIT("$gy$")))
		return check_yescrypt(text);
	if (slice_has_prefix(text, SLICE_LIT("$")))
		return UNSUPPORTED;
	return is_crypt_digits(text, DES_LEN)
		       ? NULL
		       : "does not start with a scheme such as {SSHA} or $6$";
}

/* ---- the other kinds ---- */

/* Base 64 without padding, of at least `least` characters. */
static bool is_argon2_field(struct slice text, size_t least)
{
	for (size_t i = 0; i < text.len; i++)
		if (text.data[i] == '.' ||
		    (text.data[i] != '+' && crypt_digit(text.data[i]) == 64))
			return false;
	return text.len >= least && text.len % 4 != 1;
}

static const char *check_argon2(struct slice text)
{
	uint64_t kib;
	uint64_t passes;
	uint64_t lanes;

	if (!slice_cut_prefix(&text, SLICE_LIT("$argon2i$")) &&
	    !slice_cut_prefix(&text, SLICE_LIT("$argon2id$")))
		return UNSUPPORTED;
	if (!slice_cut_prefix(&text, SLICE_LIT("v=19$")))
		(void)slice_cut_prefix(&text, SLICE_LIT("v=16$"));
	if (!slice_cut_prefix(&text, SLICE_LIT("m=")) ||
	    !take_number(&text, ',', &kib) ||
	    !slice_cut_prefix(&text, SLICE_LIT("t=")) ||
	    !take_number(&text, ',', &passes) ||
	    !slice_cut_prefix(&text, SLICE_LIT("p=")) ||
	    !take_number(&text, '$', &lanes) || kib < 8 * lanes ||
	    !is_argon2_field(slice_cut(&text, '$'), 11) ||
	    !is_argon2_field(text, 22))
		return DAMAGED;
	if (kib > AUTH_HASH_MEMORY_MAX / 1024 ||
	    passes > AUTH_HASH_PASSES_MAX || lanes > AUTH_HASH_PASSES_MAX)
		return TOO_COSTLY;
	return NULL;
}

/* Decodes the next field, which has `least` to `most` bytes, into `to`. */
static size_t take_base64(struct slice *text, uint8_t *to, size_t least,
			  size_t most)
{
	struct buf bytes = { 0 };
	size_t len = 0;

	if (!base64_decode(slice_cut(text, ','), &bytes) &&
	    bytes.len >= least && bytes.len <= most) {
		len = bytes.len;
		memcpy(to, bytes.data, len);
	}
	secret_fini(&bytes);
	return len;
}

/* Dovecot's form: "iterations,salt,stored key,server key". */
static const char *parse_scram(struct slice text, struct auth_keys *keys)
{
	uint64_t iterations;

	if (!take_number(&text, ',', &iterations))
		return DAMAGED;
	keys->iterations = (uint32_t)iterations;
	keys->salt_len = take_base64(&text, keys->salt, 1, AUTH_SALT_MAX);
	if (!keys->salt_len ||
	    !take_base64(&text, keys->stored_key.octets, SHA256_SIZE,
			 SHA256_SIZE) ||
	    !take_base64(&text, keys->server_key.octets, SHA256_SIZE,
			 SHA256_SIZE) ||
	    text.len > 0)
		return DAMAGED;
	return iterations > AUTH_ITERATIONS_MAX ? TOO_COSTLY : NULL;
}

/* Without a salt, the length tells hexadecimal from base 64. */
static const char *parse_digest(const struct scheme *scheme, bool hex,
				struct slice text, struct auth_hash *hash)
{
	hex |= !scheme->salted && text.len == 2 * (size_t)scheme->digest_len;
	if ((hex ? hex_decode(text, &hash->bytes)
		 : base64_decode(text, &hash->bytes)) ||
	    hash->bytes.len < scheme->digest_len ||
	    scheme->salted != (hash->bytes.len > scheme->digest_len))
		return DAMAGED;
	hash->algorithm = scheme->algorithm;
	hash->digest_len = scheme->digest_len;
	buf_printf(&hash->text, "{%s}", scheme->name);
	base64_encode(buf_slice(&hash->bytes), &hash->text);
	return hash->text.len > AUTH_HASH_MAX ? "is too long" : NULL;
}

/* Passlib's "v=2,t=2b,r=12$salt$checksum", or "2b,12$..." in version 1. */
static const char *parse_bcrypt_sha256(struct slice text,
				       struct auth_hash *hash)
{
	bool keyed = slice_cut_prefix(&text, SLICE_LIT("v=2,t=2b,r="));
	struct slice salt;
	uint64_t cost;
	size_t salt_at;

	if (!keyed && !slice_cut_prefix(&text, SLICE_LIT("2a,")) &&
	    !slice_cut_prefix(&text, SLICE_LIT("2b,")))
		return UNSUPPORTED;
	if (!take_number(&text, '$', &cost) || cost < BCRYPT_COST_MIN)
		return DAMAGED;
	salt = slice_cut(&text, '$');
	if (!is_crypt_digits(salt, BCRYPT_SALT_LEN) ||
	    !is_crypt_digits(text, 31))
		return DAMAGED;
	hash->kind = AUTH_HASH_BCRYPT_SHA256;
	buf_printf(&hash->bytes, "$2b$%02u$", (unsigned)cost);
	salt_at = hash->bytes.len;
	buf_add_slice(&hash->bytes, salt);
	buf_add_slice(&hash->bytes, text);
	if (keyed)
		hash->hmac_key = slice_of(hash->bytes.data + salt_at, salt.len);
	return cost > AUTH_HASH_BCRYPT_MAX ? TOO_COSTLY : NULL;
}

static const char *parse_pbkdf2(const struct scheme *scheme, struct slice text,
				struct auth_hash *hash)
{
	hash->kind = AUTH_HASH_PBKDF2;
	hash->algorithm = scheme->algorithm;
	hash->digest_len = scheme->digest_len;
	if (!auth_pbkdf2_parse(text, hash))
		return DAMAGED;
	return hash->iterations > AUTH_HASH_PBKDF2_MAX ? TOO_COSTLY : NULL;
}

/* ---- schemes ---- */

/* A digest's name may end with its encoding, as in "SSHA.HEX". */
static const struct scheme *find_scheme(struct slice name, bool *hex_r)
{
	struct slice base = slice_cut(&name, '.');

	*hex_r = slice_eq_nocase(name, SLICE_LIT("HEX"));
	if (name.len > 0 && !*hex_r &&
	    !slice_eq_nocase(name, SLICE_LIT("B64")) &&
	    !slice_eq_nocase(name, SLICE_LIT("BASE64")))
		return NULL;
	for (size_t i = 0; i < ARRAY_LEN(schemes); i++)
		if (slice_eq_nocase(base, slice_str(schemes[i].name)) &&
		    (name.len == 0 || schemes[i].kind == AUTH_HASH_DIGEST))
			return &schemes[i];
	return NULL;
}

bool auth_hash_is_scheme(struct slice name)
{
	bool hex;

	return find_scheme(name, &hex) != NULL;
}

bool auth_hash_is_marked(struct slice text)
{
	static const char *const ids[] = { "$1$",  "$2a$",   "$2b$",    "$2y$",
					   "$5$",  "$6$",    "$7$",     "$y$",
					   "$gy$", "$apr1$", "$argon2", "$P$" };
	struct slice head = slice_first(text, SCHEME_NAME_MAX);

	for (size_t i = 0; i < ARRAY_LEN(ids); i++)
		if (slice_has_prefix(text, slice_str(ids[i])))
			return true;
	if (slice_has_prefix(text, SLICE_LIT(BCRYPT_SHA256)) ||
	    auth_pbkdf2_is_marked(text))
		return true;
	return slice_cut_prefix(&head, SLICE_LIT("{")) && slice_has(head, '}');
}

const char *auth_hash_parse(struct slice text, struct slice scheme,
			    struct auth_hash *hash)
{
	const struct scheme *found;
	bool hex;

	if (auth_hash_is_marked(text) &&
	    slice_cut_prefix(&text, SLICE_LIT("{")))
		scheme = slice_cut(&text, '}');
	found = find_scheme(scheme.len ? scheme : SLICE_LIT("CRYPT"), &hex);
	if (!found)
		return UNSUPPORTED;
	hash->kind = found->kind;
	if (hash->kind != AUTH_HASH_PLAIN && text.len > AUTH_HASH_MAX)
		return "is too long";
	if (hash->kind == AUTH_HASH_PBKDF2 ||
	    (hash->kind != AUTH_HASH_PLAIN && auth_pbkdf2_is_marked(text)))
		return parse_pbkdf2(found, text, hash);
	/* Dovecot's {MD5} is MD5-CRYPT or a digest. */
	if (hash->kind != AUTH_HASH_PLAIN && auth_hash_is_marked(text))
		hash->kind = slice_has_prefix(text, SLICE_LIT("$argon2"))
				     ? AUTH_HASH_ARGON2
				     : AUTH_HASH_CRYPT;
	if (hash->kind == AUTH_HASH_SCRAM)
		return parse_scram(text, &hash->keys);
	if (hash->kind == AUTH_HASH_DIGEST)
		return parse_digest(found, hex, text, hash);
	buf_add_slice(&hash->text, text);
	if (hash->kind == AUTH_HASH_PLAIN)
		return NULL;
	if (slice_cut_prefix(&text, slice_str(BCRYPT_SHA256)))
		return parse_bcrypt_sha256(text, hash);
	return hash->kind == AUTH_HASH_CRYPT ? check_crypt(text)
					     : check_argon2(text);
}

void auth_hash_fini(struct auth_hash *hash)
{
	secret_fini(&hash->text);
	secret_fini(&hash->bytes);
	secret_wipe(hash, sizeof(*hash));
}

bool auth_hash_proves_all(const struct auth_hash *hash, struct slice password)
{
	struct slice text = buf_slice(&hash->text);

	if (hash->kind != AUTH_HASH_CRYPT)
		return true;
	if (slice_has_prefix(text, SLICE_LIT("$2")))
		return password.len < BCRYPT_PASSWORD_MAX;
	return slice_has_prefix(text, SLICE_LIT("$")) ||
	       (password.len < DES_PASSWORD_MAX && ascii_only(password));
}
