/*
 * Makes and recognises application passwords (app_password.h).
 */
#include "auth/app_password.h"

#include "base/digest.h"

#define LETTERS 26
#define LENGTH 35
#define RANDOM_LENGTH 28 /* with its hyphens */

static uint8_t character_at(size_t position, uint64_t number)
{
	return (uint8_t)(position % 6 == 5 ? '-' : 'a' + number % LETTERS);
}

static void add_checksum(struct buf *out)
{
	struct sha256 sum;

	sha256(slice_from(buf_slice(out), out->len - RANDOM_LENGTH), &sum);
	for (size_t i = RANDOM_LENGTH; i < LENGTH; i++)
		buf_add_octet(out,
			      character_at(i, sum.octets[i - RANDOM_LENGTH]));
}

void app_password_make(struct random *random, struct buf *out)
{
	for (size_t i = 0; i < RANDOM_LENGTH; i++)
		buf_add_octet(out, character_at(i, random_range(random, 0,
								LETTERS - 1)));
	add_checksum(out);
}

/* The letters are not quite uniform, which costs less than one bit in all. */
void app_password_derive(struct slice secret, struct buf *out)
{
	struct sha256 hash;

	sha256(secret, &hash);
	for (size_t i = 0; i < RANDOM_LENGTH; i++)
		buf_add_octet(out, character_at(i, hash.octets[i]));
	secret_wipe(&hash, sizeof(hash));
	add_checksum(out);
}

bool app_password_has_form(struct slice text)
{
	bool matches = true;
	struct sha256 sum;

	if (text.len != LENGTH)
		return false;
	sha256(slice_first(text, RANDOM_LENGTH), &sum);
	for (size_t i = 0; i < LENGTH; i++) {
		uint8_t number = i < RANDOM_LENGTH
					 ? (uint8_t)(text.data[i] - 'a')
					 : sum.octets[i - RANDOM_LENGTH];

		matches &= text.data[i] == character_at(i, number);
	}
	return matches;
}
