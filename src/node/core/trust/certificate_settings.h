/*
 * The directory's settings about the cluster's certificate
 * (docs/design/certificate.md). Backups leave them out.
 */
#ifndef NODE_CORE_TRUST_CERTIFICATE_SETTINGS_H
#define NODE_CORE_TRUST_CERTIFICATE_SETTINGS_H

#define CERTIFICATE_PREFIX "certificate."
#define CERTIFICATE_SETTING "certificate.current"
#define CERTIFICATE_SETTING_ACME "certificate.acme"     /* the last attempt */
#define CERTIFICATE_SETTING_ADVICE "certificate.advice" /* when to renew */

#endif
