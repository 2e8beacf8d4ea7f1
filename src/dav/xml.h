/*
 * The XML of DAV: its limit and its namespaces.
 */
#ifndef DAV_XML_H
#define DAV_XML_H

#include "base/text/xml.h"

#define XML_BODY_MAX (8u << 20) /* bytes; a multiget of 50,000 resources */

#define NS_DAV "DAV:"
#define NS_CALDAV "urn:ietf:params:xml:ns:caldav"
#define NS_CARDDAV "urn:ietf:params:xml:ns:carddav"
#define NS_CALENDARSERVER "http://calendarserver.org/ns/"

#endif
