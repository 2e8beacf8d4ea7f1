/*
 * Time-based one-time passwords (RFC 6238) as authenticator apps make them:
 * HMAC-SHA-1, six digits, a step of 30 seconds. Also recovery codes, which
 * stand in for one.
 */
#ifndef AUTH_TOTP_H
#define AUTH_TOTP_H

#include "base/buf.h"
#include "base/digest.h"
#include "base/random.h"

#define TOTP_SECRET_SIZE 20 /* bytes */
#define TOTP_STEP_S 30
#define TOTP_DIGITS 6
#define TOTP_SKEW_STEPS 1 /* before and after the current step */

/*
 * The latest step near `now_s` that has this code; 0: there is none. Spaces in
 * the code are ignored.
 */
uint64_t totp_match(struct slice secret, uint64_t now_s, struct slice code);

/* Appends the secret as users type it: in base 32. */
void totp_secret_encode(struct slice secret, struct buf *out);

/* Appends its bytes. False: it is not TOTP_SECRET_SIZE bytes in base 32. */
must_use bool totp_secret_decode(struct slice text, struct buf *out);

/* Appends the otpauth URI that an authenticator app reads. */
void totp_uri(struct slice secret, struct slice issuer, struct slice user,
	      struct buf *out);

/*
 * Appends the rows of a QR code, each as '1' for dark and '0' for light, and
 * returns its width. 0: the text is too long.
 */
size_t totp_qr_code(const char *uri, struct buf *out);

/*
 * Appends a new recovery code: four groups of four characters. It has 80 random
 * bits, so a plain SHA-256 is enough to store one.
 */
void totp_recovery_make(struct random *random, struct buf *out);

/* Spaces, hyphens and letter case make no difference. */
void totp_recovery_hash(struct slice code, struct sha256 *hash_r);

#endif
