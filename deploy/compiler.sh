#!/bin/sh
# compiler.sh: prints the default C compiler.  Weir is written in C23 for GCC 16.  Debian 12 and 13
# have an older GCC, so there it is built with their clang 19.
version=$(gcc -dumpversion 2>/dev/null) || version=0
if [ "${version%%.*}" -ge 16 ]; then echo gcc; else echo clang-19; fi
