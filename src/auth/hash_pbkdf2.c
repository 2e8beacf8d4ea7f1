/*
 * Parses PBKDF2 hashes (hash_pbkdf2.h). All are stored in LDAP's spelling.
 */
#include "auth/hash_pbkdf2.h"

#include "base/text/base64.h"

#define SALT_MAX 128  /* bytes */
#define DIGEST_MIN 16 /* bytes */

/* The fields of the older form of 389 DS, in bytes. */
#define PACKED_ITERATIONS 4
#define PACKED_SALT 64
#define PACKED_DIGEST 256

static const struct mark {
	const char *prefix;
	const char *algorithm;
	unsigned digest_len;
	bool salt_is_text;
} marks[] = {
	{ "$pbkdf2$", "SHA1", 20, false },
	{ "$pbkdf2-sha256$", "SHA256", 32, false },
	{ "$pbkdf2-sha512$", "SHA512", 64, false },
	{ "pbkdf2_sha1$", "SHA1", 20, true },
	{ "pbkdf2_sha256$", "SHA256", 32, true },
};

struct fields {
	uint64_t iterations;
	struct buf salt;
	struct buf digest;
};

static const struct mark *find_mark(struct slice text)
{
	for (size_t i = 0; i < ARRAY_LEN(marks); i++)
		if (slice_has_prefix(text, slice_str(marks[i].prefix)))
			return &marks[i];
	return NULL;
}

bool auth_pbkdf2_is_marked(struct slice text)
{
	return find_mark(text) != NULL;
}

/* Base 64, also without padding and with '.' for '+'. */
static bool decode(struct slice text, struct buf *out)
{
	struct buf padded = { 0 };
	bool valid;

	for (size_t i = 0; i < text.len; i++)
		buf_add_octet(&padded,
			      text.data[i] == '.' ? '+' : text.data[i]);
	while (padded.len % 4 != 0)
		buf_add_octet(&padded, '=');
	valid = !base64_decode(buf_slice(&padded), out);
	secret_fini(&padded);
	return valid;
}

static bool take_iterations(struct slice *text, struct fields *fields)
{
	return slice_to_u64(slice_cut(text, '$'), UINT32_MAX,
			    &fields->iterations);
}

static bool read_usual(struct slice text, bool salt_is_text,
		       struct fields *fields)
{
	if (!take_iterations(&text, fields))
		return false;
	if (salt_is_text)
		buf_add_slice(&fields->salt, slice_cut(&text, '$'));
	else if (!decode(slice_cut(&text, '$'), &fields->salt))
		return false;
	return decode(text, &fields->digest);
}

static bool read_dovecot(struct slice text, struct fields *fields)
{
	buf_add_slice(&fields->salt, slice_cut(&text, '$'));
	return take_iterations(&text, fields) &&
	       !hex_decode(text, &fields->digest);
}

static bool read_packed(struct slice text, struct fields *fields)
{
	struct buf *all = &fields->digest;

	if (!decode(text, all) ||
	    all->len != PACKED_ITERATIONS + PACKED_SALT + PACKED_DIGEST)
		return false;
	for (size_t i = 0; i < PACKED_ITERATIONS; i++)
		fields->iterations = fields->iterations << 8 | all->data[i];
	buf_add(&fields->salt, all->data + PACKED_ITERATIONS, PACKED_SALT);
	buf_drop(all, PACKED_ITERATIONS + PACKED_SALT);
	return true;
}

/* The first block of a longer digest proves the password as well. */
static void keep(const struct fields *fields, struct auth_hash *hash)
{
	struct slice digest =
		slice_first(buf_slice(&fields->digest), hash->digest_len);

	hash->iterations = (uint32_t)fields->iterations;
	hash->digest_len = digest.len;
	buf_add_slice(&hash->bytes, digest);
	buf_add_slice(&hash->bytes, buf_slice(&fields->salt));
	buf_printf(&hash->text, "{PBKDF2-%s}%u$", hash->algorithm,
		   hash->iterations);
	base64_encode(buf_slice(&fields->salt), &hash->text);
	buf_add_octet(&hash->text, '$');
	base64_encode(digest, &hash->text);
}

bool auth_pbkdf2_parse(struct slice text, struct auth_hash *hash)
{
	const struct slice dovecot = SLICE_LIT("$1$");
	const struct mark *mark = find_mark(text);
	struct fields fields = { 0 };
	bool valid;

	if (mark) {
		hash->algorithm = mark->algorithm;
		hash->digest_len = mark->digest_len;
		valid = read_usual(slice_from(text, strlen(mark->prefix)),
				   mark->salt_is_text, &fields);
	} else if (slice_has_prefix(text, dovecot)) {
		valid = read_dovecot(slice_from(text, dovecot.len), &fields);
	} else if (slice_has(text, '$')) {
		valid = read_usual(text, false, &fields);
	} else {
		valid = read_packed(text, &fields);
	}
	valid = valid && fields.iterations > 0 && fields.salt.len > 0 &&
		fields.salt.len <= SALT_MAX && fields.digest.len >= DIGEST_MIN;
	if (valid)
		keep(&fields, hash);
	secret_fini(&fields.salt);
	secret_fini(&fields.digest);
	return valid;
}
