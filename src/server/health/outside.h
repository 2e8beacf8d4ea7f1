/*
 * Probes the outside services that are configured, every
 * monitor.probe_interval and after a reload, whether or not a client needs
 * them (docs/design/health.md). On the main loop.
 */
#ifndef SERVER_HEALTH_OUTSIDE_H
#define SERVER_HEALTH_OUTSIDE_H

#include "server/health/trouble_checks.h"

extern const struct job_type outside_job;

/*
 * The kind of trouble of the next account source that has no working server; or
 * NULL. `*at` is 0 at first.
 */
const char *outside_next_down(const struct node *node, size_t *at);

/* What the last probe of each service has found. */
trouble_check_fn outside_check_ldap;
trouble_check_fn outside_check_sql;
trouble_check_fn outside_check_passwd_file;
trouble_check_fn outside_check_http_lookup;
trouble_check_fn outside_check_pam;
trouble_check_fn outside_check_oauth;
trouble_check_fn outside_check_kerberos;
trouble_check_fn outside_check_relay;
trouble_check_fn outside_check_master;
trouble_check_fn outside_check_backends;

#endif
