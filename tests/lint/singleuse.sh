#!/bin/sh
# singleuse.sh OBJDIR: prints `singleuse path name` for an export that no other object uses, and
# `testonly path name` for one that tests use, but neither other product code nor its own file.
# `twice path name` is an export that another object has too: the order of the libraries would choose.
top=$PWD
cd "$1" || exit 1
objs=$(find common broker controller -name '*.o' 2>/dev/null)
[ -n "$objs" ] || exit 1
nm -A -g --defined-only ../lib*.a | awk '$2 ~ /^[TDRB]$/ {
	sub(/^\.\.\//, "", $1)
	sub(/:[0-9a-f]+$/, "", $1)
	if ($3 in owner)
		print "twice " $1 " " $3 ": " owner[$3] " exports the same name: rename one of them"
	owner[$3] = $1
}'
{
	find common broker controller build/gen -name '*.o' -exec nm -A -u {} + | awk '{ print "U", $NF }'
	find tests -name '*.o' -exec nm -A -u {} + | awk '{ print "T", $NF }'
	nm -A --defined-only $objs | awk '$2 ~ /^[TDRB]$/ { sub(/\.o:.*/, ".c", $1); print "D", $1, $NF }'
} | awk -v top="$top" '
# An inlined call leaves no trace in the object, so the source is read.
function count_mentions(path, name,   line, n) {
	while ((getline line <path) > 0) {
		sub(/\/\*.*|^[ \t]*\* .*/, "", line)
		n += line ~ "(^|[^a-z0-9_])" name "[^a-z0-9_]"
	}
	close(path)
	return n
}
$1 == "U" { used[$2] = 1; next }
$1 == "T" { tested[$2] = 1; next }
$3 == "main" || $3 in used { next }
!($3 in tested) {
	print "singleuse " $2 " " $3 ": exported and used nowhere else: make it static or remove it"
	next
}
count_mentions(top "/" $2, $3) < 2 {
	print "testonly " $2 " " $3 ": only tests use it: move it into tests, or remove it"
}'
