/*
 * Imported hashes, computed by libxcrypt, libargon2 and OpenSSL.
 */
#include "server/accounts/login/login_hash.h"

#include <argon2.h>
#include <crypt.h>

#include "auth/hash.h"
#include "base/text/base64.h"
#include "base/hash_digest.h"
#include "base/mem.h"

static enum err check_crypt(struct buf *hash, struct slice password)
{
	struct crypt_data *data = mem_zalloc(1, sizeof(*data));
	char *phrase = mem_dup(password.data, password.len);
	const char *result =
		crypt_rn(phrase, buf_cstr(hash), data, (int)sizeof(*data));
	enum err err = ERR_AUTH;

	if (result && secret_eq(slice_str(result), buf_slice(hash)))
		err = ERR_NONE;
	else if (!result && password.len < CRYPT_MAX_PASSPHRASE_SIZE)
		err = ERR_UNAVAILABLE;
	secret_wipe(phrase, password.len);
	secret_wipe(data, sizeof(*data));
	mem_free(phrase);
	mem_free(data);
	return err;
}

/* bcrypt of the password's digest in base 64, so its whole length counts. */
static enum err check_bcrypt_sha256(struct auth_hash *hash,
				    struct slice password)
{
	struct buf text = { 0 };
	struct sha256 digest;
	enum err err;

	if (hash->hmac_key.len > 0)
		hmac_sha256(hash->hmac_key, password, &digest);
	else
		sha256(password, &digest);
	base64_encode(slice_of(digest.octets, SHA256_SIZE), &text);
	err = check_crypt(&hash->bytes, buf_slice(&text));
	secret_wipe(&digest, sizeof(digest));
	secret_fini(&text);
	return err;
}

static enum err check_argon2(struct auth_hash *hash, struct slice password)
{
	bool is_id = slice_has_prefix(buf_slice(&hash->text),
				      SLICE_LIT("$argon2id$"));
	int rc = argon2_verify(buf_cstr(&hash->text), password.data,
			       password.len, is_id ? Argon2_id : Argon2_i);

	if (rc == ARGON2_OK)
		return ERR_NONE;
	return rc == ARGON2_VERIFY_MISMATCH ? ERR_AUTH : ERR_UNAVAILABLE;
}

static enum err check_digest(const struct auth_hash *hash,
			     struct slice password)
{
	struct slice bytes = buf_slice(&hash->bytes);
	struct slice salt = slice_from(bytes, hash->digest_len);
	struct buf digest = { 0 };
	enum err err = ERR_UNAVAILABLE;

	if (hash->kind == AUTH_HASH_PBKDF2
		    ? hash_pbkdf2(hash->algorithm, password, salt,
				  hash->iterations, hash->digest_len, &digest)
		    : hash_digest(hash->algorithm, password, salt, &digest))
		err = secret_eq(buf_slice(&digest),
				slice_first(bytes, hash->digest_len))
			      ? ERR_NONE
			      : ERR_AUTH;
	secret_fini(&digest);
	return err;
}

static enum err check(struct auth_hash *hash, struct slice password)
{
	if (password.len == 0 || slice_has(password, '\0'))
		return ERR_AUTH;
	switch (hash->kind) {
	case AUTH_HASH_CRYPT:
		return check_crypt(&hash->text, password);
	case AUTH_HASH_BCRYPT_SHA256:
		return check_bcrypt_sha256(hash, password);
	case AUTH_HASH_ARGON2:
		return check_argon2(hash, password);
	case AUTH_HASH_DIGEST:
	case AUTH_HASH_PBKDF2:
		return check_digest(hash, password);
	case AUTH_HASH_PLAIN:
		return secret_eq(buf_slice(&hash->text), password) ? ERR_NONE
								   : ERR_AUTH;
	case AUTH_HASH_SCRAM:
		return auth_keys_check(&hash->keys, password);
	}
	return ERR_UNAVAILABLE;
}

enum err login_hash_check(struct slice stored, struct slice password,
			  struct random *random, struct auth_keys *keys_r)
{
	struct auth_hash hash = { 0 };
	enum err err = auth_hash_parse(stored, SLICE_NONE, &hash)
			       ? ERR_UNAVAILABLE
			       : check(&hash, password);

	/* Made for a wrong password too: a fast hash must not stand out. */
	if (keys_r && (auth_keys_make(keys_r, password, random) || err ||
		       !auth_hash_proves_all(&hash, password)))
		*keys_r = (struct auth_keys){ 0 };
	auth_hash_fini(&hash);
	return err;
}
