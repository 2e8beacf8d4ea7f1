/*
 * Loads certificates and keys like OpenSSL's functions for files, but also from
 * files that only root may read (root_files.h). For this folder only.
 *
 * After a failure the reason is in OpenSSL's error queue.
 */
#ifndef IO_TLS_FILE_H
#define IO_TLS_FILE_H

#include <openssl/ssl.h>
#include <stdbool.h>

#include "base/slice.h"

/* Like SSL_CTX_use_certificate_chain_file. */
bool tls_file_use_chain(SSL_CTX *ctx, const char *path);

/* Like SSL_CTX_use_PrivateKey_file, for PEM. */
bool tls_file_use_key(SSL_CTX *ctx, const char *path);

/* Both, from one text in memory. */
bool tls_file_use_text(SSL_CTX *ctx, struct slice pem);

#endif
