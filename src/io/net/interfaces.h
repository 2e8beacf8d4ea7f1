/*
 * The networks to which this machine is attached.
 */
#ifndef IO_INTERFACES_H
#define IO_INTERFACES_H

#include "io/net/network.h"

typedef void io_network_cb(void *arg, const struct io_network *network);

/*
 * Calls `each` with networks that cover the subnets of the interfaces that are
 * up, loopback too. The default gateways are left out, as they may pass on
 * anyone's connection as their own, and so is fe80::/10, where they have a
 * further address.
 */
must_use enum err io_networks_attached(io_network_cb *each, void *arg);

#endif
