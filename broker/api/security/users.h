/* users.h - DescribeUserScramCredentials(50) and AlterUserScramCredentials(51). */
#pragma once
#include "broker/api/api.h"

enum api_ret handle_describe_users(struct req *);
enum api_ret handle_alter_users(struct req *);
