/* acls.h - DescribeAcls(29), CreateAcls(30), DeleteAcls(31); see acls.c. */
#pragma once
#include "broker/api/api.h"

enum api_ret handle_describe_acls(struct req *);
enum api_ret handle_create_acls(struct req *);
enum api_ret handle_delete_acls(struct req *);
