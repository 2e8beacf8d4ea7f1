/*
 * What the settings of Sieve and the SMTP relay mean together (docs/sieve.md).
 */
#ifndef NODE_SIEVE_SETTINGS_H
#define NODE_SIEVE_SETTINGS_H

struct settings;
struct settings_smtp;

/* For settings_check. */
void sieve_settings_check(const struct settings *settings,
			  void (*fault)(void *arg, const char *key,
					const char *text),
			  void *arg);

/* An enum directory_backend_tls. The default is STARTTLS with a user or CA. */
unsigned smtp_settings_tls(const struct settings_smtp *smtp);

/* smtp.relay, which is set, as io_place_parse takes it. */
struct slice smtp_settings_relay(const struct settings_smtp *smtp);

#endif
