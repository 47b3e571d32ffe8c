#include "common/client/kerberos_login.h"

const char *kerberos_login_read(const struct jaas *j, struct str service,
				struct kerberos_login *out)
{
	*out = (struct kerberos_login){ .principal = jaas_get(j, STR("principal")),
					.service = jaas_get(j, STR("serviceName")),
					.ticket_cache = jaas_get(j, STR("ticketCache")) };
	if (out->service.n == 0)
		out->service = service;
	else if (service.n > 0 && !str_eq(service, out->service))
		return "serviceName in the JAAS entry differs from sasl.kerberos.service.name";
	if (!str_same(jaas_get(j, STR("useKeyTab")), STR("true")))
		return NULL;
	out->keytab_path = jaas_get(j, STR("keyTab"));
	(void)(str_skip_prefix(&out->keytab_path, STR("file:")) ||
	       str_skip_prefix(&out->keytab_path, STR("FILE:")));
	if (out->keytab_path.n == 0 || out->principal.n == 0)
		return "useKeyTab=true in the JAAS entry needs a keyTab and a principal";
	return NULL;
}
