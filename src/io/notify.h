/*
 * The protocol of the service manager: sd_notify(3).
 *
 * Without a service manager everything here does nothing.
 */
#ifndef IO_NOTIFY_H
#define IO_NOTIFY_H

#define IO_NOTIFY_READY "READY=1"
#define IO_NOTIFY_STOPPING "STOPPING=1"

/* Sends lines "NAME=value" to $NOTIFY_SOCKET; a failure is logged. */
void io_notify(const char *state);

#endif
