/*
 * Finding out what a file of an import is, and unpacking it if it is packed.
 */
#ifndef CMD_IMPORT_UNPACK_H
#define CMD_IMPORT_UNPACK_H

#include "cmd/import/import_source.h"

/*
 * Sets the `kind` of a SOURCE_FILE. An archive becomes a directory, compressed
 * mail its content, and what cannot be read SOURCE_BROKEN.
 *
 * A truncated archive keeps its complete members and a truncated mbox its
 * beginning; both get an `error`. Nothing is kept after a wrong checksum.
 */
void source_inspect(struct source *source, struct source_file *file);

#endif
