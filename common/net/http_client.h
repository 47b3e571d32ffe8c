/* http_client.h - common/env/http_client.h, implemented with libcurl. */
#pragma once
#include "common/env/http_client.h"

http_client_create_fn net_http_client_create;
