#!/bin/sh
# folders.sh FOLDER...: prints the folders at or below these that have too many files.
# proto/kafka is a table: it has one schema for each message of Kafka's protocol.
find "$@" -path proto/kafka -prune -o -type f -printf '%h\n' | sort | uniq -c | awk -v max=60 '
	$1 > max { print "folders " $2 " " $1 ": more than " max " files; split the folder by subject" }
	END { if (NR == 0) print "folders: no files to check" }'
