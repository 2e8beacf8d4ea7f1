/*
 * The networks to which this machine is attached.
 */
#ifndef IO_INTERFACES_H
#define IO_INTERFACES_H

#include "io/net/network.h"

typedef void io_network_cb(void *arg, const struct io_network *network);

/* Calls `each` for every subnet of an interface that is up, loopback too. */
must_use enum err io_networks_attached(io_network_cb *each, void *arg);

#endif
