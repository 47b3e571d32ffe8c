#!/bin/sh
# discard.sh OBJDIR TABLE: only the files that TABLE names call the functions that remove data.
cd "$1" || exit 1
{
	sed -n 's/^\([a-z_]*\):/rule \1/p' "$2"
	find broker -name '*.o' -exec nm -A {} + | awk '{ sub(/\.o:.*/, ".c", $1); print $(NF - 1), $NF, $1 }'
} | awk '
$1 == "rule" { listed[$2] = 1; for (i = 3; i <= NF; i++) allowed[$2 " " $i] = 1; next }
$1 == "T" { defined[$2] = 1 }
$1 == "U" && $2 in listed && !(($2 " " $3) in allowed) {
	print "discard " $3 " " $2 ": removes data past the gate; call broker/shard/partition/discard.h"
}
END {
	for (name in listed)
		if (!(name in defined))
			print "discard tests/lint/discard.txt " name ": there is no such function"
}'
