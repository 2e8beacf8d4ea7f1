/*
 * The fake port's answers for METADATA and for the URLs of CATENATE.
 */
#ifndef TEST_IMAP_FAKE_EXTENSIONS_H
#define TEST_IMAP_FAKE_EXTENSIONS_H

#include "fake_port.h"

/* Answers GET_METADATA, SET_METADATA, LOCATE or STRETCH. */
enum err fake_extension(struct fake_port *port, struct imap_ask *ask);

#endif
