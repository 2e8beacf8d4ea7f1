/*
 * The shared annotation that publishes a calendar: its mailbox id (u64) and the
 * SHA-256 of the link's secret. No client can see or set it. Backups leave it
 * out, so that a restore cannot revive a revoked link.
 */
#ifndef CLUSTER_CALENDAR_LINK_H
#define CLUSTER_CALENDAR_LINK_H

#define CALENDAR_LINK "link"

#endif
