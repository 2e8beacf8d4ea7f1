/*
 * The files of <data>/certificate, and the self-signed pair that the cluster's
 * certificate replaces. All of these functions block. After an error, `why`
 * names the file and the reason.
 */
#ifndef SERVER_CERTIFICATE_FILES_H
#define SERVER_CERTIFICATE_FILES_H

#include "io/tls/tls_bundle.h"
#include "node/core/node.h"

#define CERTIFICATE_FILE_CURRENT "current.pem"
#define CERTIFICATE_FILE_NEXT "next.pem" /* until the directory names it */
#define CERTIFICATE_FILE_ACCOUNT "account.pem" /* the key for ACME */

/* Appends a file. ERR_NOTFOUND. */
must_use enum err certificate_file_read(const struct node *node,
					const char *name, struct buf *why,
					struct buf *out);

/* Replaces a file, durably. Only this node's user can read it. */
must_use enum err certificate_file_write(const struct node *node,
					 const char *name, struct slice text,
					 struct buf *why);

/* Reads a file as a bundle. ERR_NOTFOUND. */
must_use enum err certificate_file_load(const struct node *node,
					const char *name, struct buf *why,
					struct io_tls_bundle *bundle_r);

/* Deletes the files whose names begin with `prefix`. */
must_use enum err certificate_files_delete(const struct node *node,
					   const char *prefix, struct buf *why);

/*
 * New handshakes get `pem` in place of the self-signed certificate, or that one
 * again if `pem` is empty.
 */
must_use enum err certificate_serve(const struct node *node, struct slice pem,
				    struct buf *why);

/* Creates `pair` in <data>/tls, unless its certificate exists. */
must_use enum err certificate_make_self_signed(const struct settings *settings,
					       const struct io_tls_pair *pair,
					       struct buf *why);

#endif
