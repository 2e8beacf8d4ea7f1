/*
 * The OpenAPI 3.1 description of the routes.
 */
#ifndef SERVER_API_OPENAPI_H
#define SERVER_API_OPENAPI_H

#include <jansson.h>

/* A new document. */
json_t *api_openapi(void);

#endif
