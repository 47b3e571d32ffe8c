/* alter_tls.h - config changes that concern key stores and trust stores.
 *
 *   try the new stores here  ->  the controller stores the change  ->  switch  ->  respond */
#pragma once
#include "broker/api/forward.h"

/* As forward_go, for a request with AlterConfigs. */
enum api_ret alter_tls_forward(struct forward *, void (*answer)(struct forward *));
