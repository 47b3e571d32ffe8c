#!/bin/sh
# Checks that each of the first $SEEDS seeds gives the same trace in $NATIVE_SIM and $ARM64_SIM.

# print_hash SIMULATOR SEED: the hash of the run's trace; nothing if the run failed.
print_hash() { text=$("$1" "$2") && echo "$text" | grep -o 'hash [0-9a-f]*'; }

status=0
for seed in $(seq "${SEEDS:-30}"); do
	native=$(print_hash "$NATIVE_SIM" "$seed")
	arm64=$(print_hash "$ARM64_SIM" "$seed")
	if [ -n "$native" ] && [ "$native" = "$arm64" ]; then
		echo "PASS seed_$seed"
	else
		echo "FAIL seed_$seed native: ${native:-the run failed}; arm64: ${arm64:-the run failed}"
		status=1
	fi
done
exit $status
